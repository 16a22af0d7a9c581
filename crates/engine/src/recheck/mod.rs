//! Checks again what was done: before a resumed run goes on, and at the end of each run.

mod announcement;
pub(crate) mod final_checks;
pub(crate) mod final_proofs;
pub(crate) mod handover;
pub(crate) mod promotion;
pub(crate) mod resume;
