//! The candidates that finish pending clean-ups, and make each other node a standby of the active one.

use super::{Advice, CORRECT, Rank, advice, ranked, wait};
use crate::Situation;
use crate::situation::{Node, Role};
use hawiz_core::plan::Procedure;
use hawiz_core::records::system_record::{CleanUpKind, clean_up_on_return};
use hawiz_core::suggestion::SuggestedCommand as Command;

impl Situation {
    pub(crate) fn restore_redundancy(&self) -> Vec<Advice> {
        let (clean_ups, silent) = (&self.work.clean_ups, self.silent());
        let is_owed = |node: &str| clean_ups.iter().any(|it| it.is_deactivation_of(node));
        // `settle` does the same.
        let is_settled = |advice: &Advice| matches!(&advice.command, Command::Run { procedure: Procedure::Rejoin, node, .. } if is_owed(node));
        let mut all = Vec::new();
        if clean_ups.iter().any(|clean_up| self.rejoins_before(clean_up).is_none()) {
            let is_away = clean_ups.iter().all(|clean_up| silent.contains(&clean_up.node.as_str()));
            let node = &clean_ups[0].node;
            let purpose = match is_away {
                true => format!("When {node} is back, {}", clean_up_on_return(clean_ups, node, self.is_replicated)),
                false => format!("To finish the clean-up, {}", self.effect_and_cost_of_clean_up().0),
            };
            let settle = self.candidate(purpose, Command::Settle);
            let is_hindered =
                clean_ups.iter().any(|it| is_owed(&it.node) && self.is_replicated && self.has_obstacle(&it.node));
            all.extend(self.with_remedies(settle).into_iter().map(|way| way.recommended_if(!is_hindered)));
        }
        // A node that becomes a standby loses its pending steps, for which `settle` might have to ask a person.
        let at = if clean_ups.iter().any(|it| it.owes == CleanUpKind::Deactivation || it.is_temporary) {
            all.len()
        } else {
            0
        };
        all.splice(at..at, self.advice_for_standbys().into_iter().filter(|advice| !is_settled(advice)));
        if all.is_empty() || all.iter().any(|advice| advice.rank == Rank::Wait) {
            all.sort_by_key(|advice| advice.rank.clone().min(Rank::Possible));
            return all;
        }
        let mut all = ranked(all, CORRECT);
        // These candidates may only lack the active node.
        all.retain(|advice| self.active_node().is_some() || matches!(advice.rank, Rank::Recommended | Rank::Possible));
        all
    }

    pub fn advice_for_standbys(&self) -> Vec<Advice> {
        self.nodes.iter().filter(|_| self.holders().len() == 1).flat_map(|node| self.restore_standby(node)).collect()
    }

    pub(super) fn stop_stray(&self, node: &Node) -> Command {
        match node.role {
            Role::Stray { follows: true } if self.has_procedure(Procedure::Setup) => {
                self.command(Procedure::Setup, &node.name)
            }
            _ => self.command(Procedure::Deactivate, &node.name),
        }
    }

    fn restore_standby(&self, node: &Node) -> Vec<Advice> {
        let (name, has_setup) = (&node.name, self.has_procedure(Procedure::Setup));
        let set_up = || self.candidate(format!("Set up {name}"), self.command(Procedure::Setup, name));
        let is_rival = self.is_rival_of_first_primary(name);
        let make = |procedure: Procedure| {
            let ways =
                self.with_remedies(self.candidate(format!("Make {name} a standby"), self.command(procedure, name)));
            Vec::from_iter(ways.into_iter().map(|way| way.recommended_if(!node.has_obstacle && !is_rival)))
        };
        match (&node.role, &node.lag) {
            (Role::NoStandby { procedure }, _) if is_rival && has_setup => {
                let choose = advice("Choose the node with the right data", crate::choices::set_up_all());
                [vec![choose], make(procedure.clone())].concat()
            }
            (Role::Stray { follows: true }, _) if has_setup => vec![set_up()],
            (Role::Stray { follows: true }, _) => make(Procedure::Rejoin),
            (Role::Stray { follows: false }, _) => {
                vec![self.candidate(format!("Stop the service on {name}"), self.stop_stray(node))]
            }
            (Role::NoStandby { procedure }, _) if node.is_new && has_setup => {
                [vec![set_up()], make(procedure.clone())].concat()
            }
            (Role::NoStandby { procedure }, _) => {
                let mut ways = make(procedure.clone());
                // A playbook may have `clone` without naming it as a remedy.
                let is_blocked = ways[0].refusal().is_some();
                ways.extend(self.new_copy(name).filter(|_| is_blocked).map(|copy| copy.recommended_if(false)));
                ways
            }
            (_, Some(lag)) if lag.problem.is_some() && self.failover_needs_rejoin_of(name) => make(Procedure::Rejoin),
            (_, Some(lag)) if lag.exceeds_rpo => vec![wait(format!("Let {name} catch up"))],
            (_, Some(lag)) if lag.problem.is_some() && !self.state().0.is_outage() => vec![wait(CORRECT)],
            _ => Vec::new(),
        }
    }

    /// Whether `rejoin` is the remedy of the check that refuses a failover to this standby, and would change something.
    fn failover_needs_rejoin_of(&self, node: &str) -> bool {
        let rejoin = self.command(Procedure::Rejoin, node);
        let failover = self.active_node().map(|active| self.planned_failover_between(active, node));
        failover.is_some_and(|way| way.refusal().is_some_and(|refusal| refusal.remedy.as_ref() == Some(&rejoin)))
            && self.verdicts.get(&rejoin).is_none_or(|verdict| !verdict.changes_nothing)
    }

    pub(crate) fn new_copy(&self, node: &str) -> Option<Advice> {
        let copy = || self.candidate(format!("If {node} needs a new copy"), self.command(Procedure::Clone, node));
        self.has_procedure(Procedure::Clone).then(copy)
    }
}
