//! Decides whether a stage may begin: preflight checks, guards, and the questions to the operator.

pub(crate) mod early;
pub(crate) mod failover;
pub(crate) mod forecast;
pub(crate) mod gate;
pub(crate) mod guards;
pub(crate) mod preflight;
pub(crate) mod scripts;
