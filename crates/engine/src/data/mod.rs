//! The proof about the data: the target has all that a reachable node has, or the operator has accepted the loss.

pub(crate) mod captures;
pub(crate) mod deactivation;
pub(crate) mod examine;
pub(crate) mod proof;
pub(crate) mod rollback;
