//! The forms in which the releases have stored plans and records, one module for each release. The forms of their playbooks and
//! answers files are in `hawiz_playbook::compat`.
//!
//! Invariant: these modules are frozen. A change of the catalogue or of a playbook needs no change here.

mod release_6ea3ec7;
pub mod release_c092caba;
pub mod release_c39c871;
pub mod release_f96a6bc;
