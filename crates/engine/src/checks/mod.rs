//! Runs checks, prefetches the next ones, and handles failures.

pub(crate) mod at_once;
pub(crate) mod check;
pub(crate) mod failure;
pub(crate) mod groups;
pub(crate) mod look_ahead;
pub(crate) mod skip;
