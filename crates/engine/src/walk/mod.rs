//! Takes a plan from its first stage to its last.

pub(crate) mod application;
pub(crate) mod drill;
pub(crate) mod stages;
mod steps;
