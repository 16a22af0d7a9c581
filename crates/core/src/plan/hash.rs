//! The hash by which a stored plan is verified. The first record of its run has it.
//!
//! Invariant: it covers every field, except what a takeover replaces by the settings of its own control host.
//! Invariant: a plan has the same hash in every version. So a new field is not stored while it has its default.

use super::{Connection, Plan};
use crate::digest;

impl Plan {
    pub fn content_hash(&self) -> String {
        let mut plan = self.clone();
        remove_connections(&mut plan);
        digest::json(&plan)
    }
}

fn remove_connections(plan: &mut Plan) {
    plan.here = None;
    for node in &mut plan.nodes {
        node.how = Connection::Ssh;
        (node.login, node.address, node.become_root, node.state) = Default::default();
    }
    for secret in &mut plan.secrets {
        secret.argv = None;
    }
    for source in &mut plan.sources {
        source.path.clear();
    }
    if let Some(unplanned) = plan.failover.as_mut().and_then(|failover| failover.instead.as_mut()) {
        remove_connections(unplanned);
    }
}
