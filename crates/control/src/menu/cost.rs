//! Describes what a command would do in a situation, and its cost: downtime, data loss and irreversible changes.
//!
//! Invariant: the descriptions state only what is true for every playbook. The plan shows the details.

use crate::Situation;
use crate::advice::{clean_up::NOTHING, drill, set_up_all};
use crate::situation::Role;
use hawiz_core::plan::{Procedure, Reach};
use hawiz_core::suggestion::SuggestedCommand as Command;

impl Situation {
    /// The first text is `None` if the purpose of its advice says enough.
    pub(crate) fn effect_and_cost(&self, command: &Command) -> (Option<String>, String) {
        let says = |does: String, cost: String| (Some(does), cost);
        match command {
            Command::Activate { node, .. } if !self.is_exclusive() => {
                says("activate".into(), format!("The plan shows what changes on {node}."))
            }
            Command::Activate { node, attest } => {
                says(format!("activate {node}"), self.cost_of_activation(node, attest))
            }
            Command::Deactivate { node, .. } => says(format!("deactivate {node}"), self.cost_of_deactivation(node)),
            Command::Failover { to: Some(_), .. } if self.apart.is_some() => {
                (None, "A planned failover of the systems that are on other nodes.".into())
            }
            Command::Failover { from, to, unplanned, .. } => {
                let mut others = self.inactive();
                others.retain(|node| Some(*node) != from.as_deref());
                others = to.as_deref().map_or(others, |to| vec![to]);
                let source = from
                    .as_ref()
                    .filter(|_| !self.is_exclusive() && !unplanned)
                    .map(|from| format!(" from {from}"))
                    .unwrap_or_default();
                let to = if let [only] = others[..] { format!(" to {only}") } else { String::new() };
                let from = from.as_deref().unwrap_or(if *unplanned && self.is_exclusive() {
                    "That node"
                } else {
                    "the active node"
                });
                says(format!("fail over{source}{to}"), self.cost_of_failover(from, *unplanned))
            }
            Command::Resume(_) | Command::TakeOver { rolls_back: false, .. } => {
                says("resume it".into(), "Runs the remaining steps, which may cause an outage.".into())
            }
            Command::Rollback { .. } | Command::TakeOver { .. } => {
                says("roll it back".into(), "Undoes the run's changes. Shows any data loss before it starts.".into())
            }
            Command::Unlock(_) => {
                (None, "If that run is still going, this interrupts it. Ask its operator first.".into())
            }
            // The advice names the effect, because `status` shows it too.
            Command::Settle => (None, self.effect_and_cost_of_clean_up().1),
            Command::Run { procedure, node, sets, .. } => {
                let cost = match procedure {
                    Procedure::Rejoin => self.follows(node),
                    Procedure::Clone => format!("No outage. Replaces all data of {node}. Cannot be undone."),
                    _ if node.is_empty() => "Asks for the values that it needs.".into(),
                    _ => format!("The plan shows what changes on {node}."),
                };
                says(sets.iter().fold(procedure.to_string(), |all, set| format!("{all} {set}")), cost)
            }
            Command::Setup { .. } => (None, SETUP.into()),
            other if *other == set_up_all() => says("set up all nodes".into(), SETUP.into()),
            other if *other == drill() => {
                says("drill".into(), "No outage. Activates a copy of the standby in a sandbox.".into())
            }
            Command::Nodes => says("test the connections".into(), NOTHING.into()),
            Command::Status | Command::Show(_) | Command::Follow(_) | Command::Report(_) | Command::Other(_) => {
                (None, NOTHING.into())
            }
        }
    }

    fn cost_of_activation(&self, node: &str, attest: &[String]) -> String {
        let starts = match self.holders() == [node] {
            true if self.serves() == Some(Reach::Yes) => format!("Runs only the steps that are missing on {node}."),
            true => format!("Starts the missing parts of the service on {node}."),
            false if self.is_replicated => format!("Starts the service with the data on {node}."),
            false => format!("Starts the service on {node}."),
        };
        let takes_over = self.holders() != [node] && self.last_active().is_some_and(|last| last != node);
        let loss = match attest {
            _ if !self.is_replicated => String::new(),
            [] if takes_over => format!(" Any write that {node} has not received is lost."),
            [] => String::new(),
            nodes => format!(" Any write that exists only on {} is lost.", nodes.join(" or ")),
        };
        let is_promotion = self.with_role(|role| *role == Role::Standby).contains(&node);
        starts + &loss + if is_promotion { " Cannot be undone." } else { "" }
    }

    fn cost_of_deactivation(&self, node: &str) -> String {
        match self.holders().len() {
            _ if !self.holders().contains(&node) => format!("Stops the service on {node}. Deletes nothing."),
            1 => "The service is down until a node is activated.".into(),
            _ if self.is_replicated => format!("Clients lose writes that exist only on {node}; nothing is merged."),
            _ => format!("Its clients lose their connections. Check the data that {node} has written."),
        }
    }

    fn cost_of_failover(&self, from: &str, is_unplanned: bool) -> String {
        match (is_unplanned, self.active_node()) {
            (true, _) if !self.is_exclusive() => {
                format!("Treats {from} as lost. If it ran the service, another node takes over.")
            }
            _ if !self.is_exclusive() => format!("Takes the service off {from}. The plan shows the steps."),
            (true, _) if self.is_replicated && self.silent().len() > 1 => {
                format!("{from} must be off. Any write that the target lacks is lost. Cannot be undone.")
            }
            (true, _) if self.is_replicated => {
                format!("{from} must be off. Any unreplicated write is lost. Cannot be undone.")
            }
            (true, _) => format!("{from} must be off. Data in its memory is lost. Cannot be undone."),
            (false, None) if self.is_replicated => {
                format!("Writes that exist only on {from} may be lost; see the plan.")
            }
            _ if self.serves() == Some(Reach::No) => {
                format!("Stops the rest of the service on {from}, and activates the other node.")
            }
            _ => "Causes a short outage. To move back, fail over again.".into(),
        }
    }
}

const SETUP: &str = "Changes settings on the nodes. The plan lists all changes and restarts.";
