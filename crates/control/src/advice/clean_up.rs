//! What `settle` would do about a pending clean-up.

use super::Advice;
use crate::Situation;
use crate::situation::{Role, WaysOn};
use hawiz_core::plan::Procedure;
use hawiz_core::records::system_record::{CleanUpKind, PendingCleanUp, procedure_on_return};
use hawiz_core::shell::quote_text;
use hawiz_core::suggestion::SuggestedCommand;

pub(crate) const NOTHING: &str = "Changes nothing.";

#[derive(Debug, PartialEq)]
pub enum Remedy {
    /// This procedure on the node ends it.
    Run(Procedure),
    /// Nothing is left to do, for this reason.
    Close(&'static str),
    /// A plan with its undo may end it. Otherwise the operator says how it was settled.
    Step,
    /// Why it must stay, with what to do.
    Obstacle(String),
}

impl Situation {
    pub fn remedy(&self, clean_up: &PendingCleanUp) -> Remedy {
        let name = &clean_up.node;
        if clean_up.owes != CleanUpKind::Deactivation {
            // An undo is a run of its own, after which the one that brings the service back could not be continued.
            let is_down = clean_up.is_temporary && self.is_exclusive() && self.active_node().is_none();
            return match self.work.run.as_ref().filter(|run| is_down && run.ways_on != WaysOn::NewRun) {
                Some(run) => Remedy::Obstacle(format!(
                    "a temporary change on {name} stays until a node is active. First:  {}",
                    SuggestedCommand::resume(&run.id)
                )),
                None => Remedy::Step,
            };
        }
        let Some(node) = self.nodes.iter().find(|node| node.name == *name) else {
            let close = SuggestedCommand::Other(format!("settle --close {} --reason TEXT", quote_text(name)));
            return Remedy::Obstacle(format!("{name} is no longer in the site file; to close this:  {close}"));
        };
        // The other node may have failed since, or the record was written without knowing this node's last activation.
        let has_successor =
            self.record.as_ref().and_then(|record| record.active.as_ref()).is_some_and(|last| last != name);
        match node.role {
            Role::Standby => Remedy::Close("it is a standby now"),
            _ if node.is_silent => {
                Remedy::Obstacle(format!("{name} cannot be reached: its deactivation remains pending"))
            }
            _ if has_successor && self.holders() == [name] => Remedy::Obstacle(format!(
                "{name} is not deactivated: it is the only active node, although the record says that another one took over; \
                 to deactivate it anyway:  {}",
                SuggestedCommand::deactivate(name, self.system.as_deref())
            )),
            // The operator has kept it at the end of a split brain. An activation checks it, and records that.
            _ if self.holders() == [name] => match self.rejoins_before(clean_up) {
                Some(first) => Remedy::Obstacle(format!("{name} is the only active node. First:  {}", first.command)),
                None => Remedy::Run(Procedure::Activate),
            },
            _ => Remedy::Run(procedure_on_return(self.is_replicated)),
        }
    }

    /// The procedures of [`Remedy::Run`]. A `rejoin` may refuse or fail, and must not leave two active nodes then.
    pub fn procedures_for(&self, node: &str, remedy: Procedure) -> Vec<Procedure> {
        let is_second = self.holders().contains(&node) && self.has_procedure(Procedure::Deactivate);
        (is_second && remedy == Procedure::Rejoin)
            .then_some(Procedure::Deactivate)
            .into_iter()
            .chain([remedy])
            .collect()
    }

    /// What must come before the clean-up of the only active node. Its activation would find newer data on the node that
    /// was given up, until that one is a standby.
    pub(crate) fn rejoins_before(&self, clean_up: &PendingCleanUp) -> Option<Advice> {
        if clean_up.owes != CleanUpKind::Deactivation || self.holders() != [&clean_up.node] {
            return None;
        }
        self.advice_for_standbys().into_iter().find(|advice| matches!(advice.command, SuggestedCommand::Run { .. }))
    }

    /// Describes the first item that `settle` can finish. It begins with the deactivations.
    pub(crate) fn effect_and_cost_of_clean_up(&self) -> (String, String) {
        let mut clean_ups = Vec::from_iter(&self.work.clean_ups);
        clean_ups.sort_by_key(|clean_up| clean_up.owes != CleanUpKind::Deactivation);
        let describe = |clean_up: &PendingCleanUp| {
            let node = &clean_up.node;
            Some(match self.remedy(clean_up) {
                Remedy::Run(Procedure::Activate) => (format!("keep {node}"), "No outage.".into()),
                Remedy::Run(Procedure::Rejoin) => (format!("make {node} a standby"), self.follows(node)),
                Remedy::Run(_) => (
                    format!("deactivate {node}"),
                    format!("Runs the steps that stop the service on {node}. Changes no other node."),
                ),
                Remedy::Close(_) => (format!("record that {node} is a standby"), "Changes only the record.".into()),
                Remedy::Step => (
                    "resolve an unfinished step".into(),
                    "Repeats a check, undoes a temporary change, or records your manual fix.".into(),
                ),
                Remedy::Obstacle(_) => return None,
            })
        };
        clean_ups.into_iter().find_map(describe).unwrap_or(("see what it needs".into(), NOTHING.into()))
    }

    pub(crate) fn follows(&self, node: &str) -> String {
        let outage = if self.state().0.is_outage() { "Does not end the outage." } else { "No outage." };
        format!("{outage} If {node} has writes that the active node lacks, they are not merged, and may be discarded.")
    }
}
