//! Which data each node has, and whether a promotion would lose any.
//!
//! | module | task |
//! |---|---|
//! | `position` | a set of writes, and the comparison of two |
//! | `probe` | the facts that a node prints |
//! | `verdict` | what refuses a promotion, and which loss is only stated; start here |
//! | `rollback` | the same for a node that a rollback makes active again |

mod position;
mod probe;
mod rollback;
mod verdict;

pub use position::{Position, Relation};
pub use probe::{Accept, Link, LinkState, NodeData, Role, Source, writable_standbys};
pub use verdict::{DataComparison, Finding, Moment, Promotion};
