//! What the verdict on a system means for a failover to one of its nodes.
//!
//! Invariant: no fault of the source speaks against a failover, which may be its remedy. Only its set-up counts, because a boot guard
//! protects the target too.

use super::SystemState;
use crate::Situation;
use crate::situation::{Alarm, Role};
use hawiz_core::plan::Reach;

#[derive(Debug, Default, PartialEq)]
pub struct Readiness {
    /// The node is not ready.
    pub faults: Vec<String>,
    /// The other faults for which `status` fails.
    pub elsewhere: Vec<String>,
}

impl Situation {
    pub fn readiness_of(&self, target: &str) -> Readiness {
        let mut result = Readiness::default();
        let Some(node) = self.node(target).filter(|_| self.state().0 != SystemState::Ok) else { return result };
        // Otherwise the target only shows the consequences of an outage.
        let is_quiet = self.active_node().is_some() && self.serves() != Some(Reach::No) && self.unknown().is_empty();
        let further = self.faults.iter().filter(|fault| is_quiet && !self.alarms.contains(fault));
        for Alarm { node, text, is_of_setup } in self.alarms.iter().chain(further) {
            let counts = *is_of_setup || node.as_deref() == Some(target);
            let text = node.as_ref().map_or(text.clone(), |node| format!("{node}: {text}"));
            if counts { &mut result.faults } else { &mut result.elsewhere }.push(text);
        }
        if is_quiet && self.record.is_some() {
            let is_no_standby = matches!(node.role, Role::NoStandby { .. });
            result.faults.extend(is_no_standby.then(|| format!("{target} is not a standby: {}", node.evidence)));
            result.faults.extend(node.lag.as_ref().and_then(|lag| lag.problem.clone()));
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use crate::advice::tests::situation;
    use crate::situation::Alarm;

    #[test]
    fn a_fault_counts_if_it_is_of_the_target_or_of_the_setup() {
        for (state, node, is_of_setup, expected) in [
            ("AS", "b", false, (1, 0)),
            ("AS", "a", false, (0, 1)),
            ("AS", "a", true, (1, 0)),
            ("NS", "b", false, (0, 0)),
            ("AN", "a", false, (1, 1)),
        ] {
            let mut it = situation(state);
            it.faults = vec![Alarm { node: Some(node.into()), text: "fault".into(), is_of_setup }];
            if state == "AS" {
                it.alarms = it.faults.clone();
            }
            let found = it.readiness_of("b");
            assert_eq!((found.faults.len(), found.elsewhere.len()), expected, "{state} {node}");
        }
    }
}
