//! The decision table for the advice. For each goal, the first matching rule supplies the commands.
//!
//! Invariant: `docs/reference/wizard.md` has the same rules in the same order.

use super::{Advice, CORRECT, Rank, advice, ranked, wait};
use crate::Situation;
use crate::verdict::SystemState::{self, *};
use hawiz_core::plan::Procedure;
use hawiz_core::suggestion::SuggestedCommand as Command;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Goal {
    /// Nothing else may be done, so the list ends with this rule.
    Only,
    /// To finish what a run has begun.
    Work,
    Service,
    Diagnosis,
    Redundancy,
    /// To make the records on the nodes true.
    Record,
}

pub(super) struct Rule {
    #[cfg_attr(not(test), expect(dead_code, reason = "the manual and the tests refer to a rule by its name"))]
    pub name: &'static str,
    pub goal: Goal,
    applies: fn(&Situation) -> bool,
    pub candidates: fn(&Situation) -> Vec<Advice>,
}

const fn rule(
    name: &'static str,
    goal: Goal,
    applies: fn(&Situation) -> bool,
    candidates: fn(&Situation) -> Vec<Advice>,
) -> Rule {
    Rule { name, goal, applies, candidates }
}

#[rustfmt::skip]
pub(super) const RULES: &[Rule] = {
    use Goal::*;
    &[
        rule("run in progress", Only,
            |it| it.is(RunInProgress),
            |it| Vec::from_iter(it.work.run.iter().map(|run| advice("Watch the run", Command::Follow(run.id.clone()))))),
        // The other node may have the address for the other system.
        rule("address of another system", Only,
            |it| it.is(SplitBrain) && it.has_conflict,
            |_| vec![wait("Correct the site file")]),
        // The locks of the set-up would refuse a deactivation.
        rule("first setup", Only,
            |it| it.is(SplitBrain) && it.is_in_first_setup(),
            |it| [it.finish_runs(), it.end_split_brain()].concat()),
        rule("split brain", Only,
            |it| it.is(SplitBrain),
            Situation::end_split_brain),
        rule("application apart", Only,
            |it| it.apart.as_ref().is_some_and(|apart| !apart.places.is_empty()),
            Situation::bring_together),
        rule("name of another system", Only,
            |it| it.has_conflict && it.record.is_none() && !it.is(Ok) && !it.has_work(),
            |_| vec![wait("Correct the site file")]),

        rule("standby instead of its run", Service,
            |it| it.is_undo_needless()
                || it.has_rejoin_failed_to_start()
                || it.refusal_of_repeated_rejoin().is_some_and(|no| no.remedy.is_some()),
            |it| recommended(it.restore_redundancy())),
        rule("unfinished work", Work,
            |it| it.has_work() && !it.can_work_wait(),
            Situation::finish_runs),
        // Another run would refuse.
        rule("service waits for the work", Service,
            |it| it.has_work() && !it.can_work_wait() && !it.may_work_never_end(),
            |_| Vec::new()),
        rule("system of an application", Service,
            |it| it.apart.is_some(),
            |it| Situation { apart: None, ..it.clone() }.candidates()),
        rule("cluster", Service,
            |it| !it.is_exclusive(),
            Situation::restore_cluster),
        rule("failed storage", Service,
            |it| it.source().is_some_and(|node| node.has_failed_storage && it.is_replicated),
            |it| it.with_source(Situation::leave_failed_storage)),
        rule("outdated setup", Service,
            |it| it.is(CheckFailed) && it.needs_setup() && it.nodes.iter().all(|node| !node.has_obstacle),
            |_| vec![super::prepare_failover()]),
        rule("failed check", Service,
            |it| it.is(ServiceUnknown) || it.is(CheckFailed),
            |it| ranked(it.remedies_of_checks(), CORRECT)),
        rule("node of a stopped run", Service,
            |it| (it.is(UnfinishedRun) || it.is(PeerUnknown))
                && it.source().is_some()
                && it.work.run.as_ref().is_some_and(|run| run.makes_standby.is_none()),
            |it| it.with_source(Situation::keep)),
        rule("service runs", Service,
            |it| it.state().0 < Unknown,
            |_| Vec::new()),
        rule("nothing known", Service,
            |it| it.is(Unknown) && it.source().is_none(),
            Situation::replace_any),
        rule("no former active node", Service,
            |it| it.source().is_none(),
            Situation::activate_any),
        rule("lost node", Service,
            |it| it.source().is_some_and(|node| it.unknown().contains(&node.name.as_str())),
            |it| it.with_source(Situation::replace)),
        // Its commits may wait for a standby.
        rule("no answer from a complete node", Service,
            |it| it.lacks_nothing,
            |it| [it.standbys_for_commits(), it.with_source(Situation::unblock_or_leave)].concat()),
        rule("failed start", Service,
            |it| it.source().is_some_and(|node| node.failed_start.is_some()),
            |it| it.with_source(Situation::leave_after_failed_start)),
        rule("dead service", Service,
            |_| true,
            |it| it.with_source(Situation::repair_or_leave)),
        rule("standby's run after the service", Work,
            Situation::has_work,
            Situation::finish_runs),

        rule("unknown node", Diagnosis,
            |it| it.is(Unknown) || it.is(PeerUnknown) || !it.unknown().is_empty(),
            |_| vec![advice("Find the cause", Command::Nodes)]),
        rule("missing standby or clean-up", Redundancy,
            |it| !it.restore_redundancy().is_empty(),
            Situation::restore_redundancy),
        rule("unrecorded active node", Record,
            |it| it.is(Ok) && it.unrecorded_active_node().is_some(),
            |it| it.with_source(|it, node| vec![it.activate(format!("Record that {node} is active"), node)])),
        // That run cannot be continued if another one has changed the nodes since.
        rule("run of another control host", Record,
            |it| it.work.is_moving_elsewhere
                && it.work.locks.is_empty()
                && it.holders().len() == 1
                && it.has_procedure(Procedure::Activate),
            |it| it.with_source(Situation::finish_activation)),
    ]
};

pub(super) fn recommended(mut all: Vec<Advice>) -> Vec<Advice> {
    all.retain(|advice| advice.rank == Rank::Recommended);
    all
}

impl Situation {
    /// The rules that decide, in the order of the table.
    pub(super) fn rules(&self) -> Vec<&'static Rule> {
        let mut deciding: Vec<&Rule> = Vec::new();
        for rule in RULES {
            let is_decided = deciding.iter().any(|earlier| earlier.goal == rule.goal || earlier.goal == Goal::Only);
            if !is_decided && (rule.applies)(self) {
                deciding.push(rule);
            }
        }
        deciding
    }

    fn is(&self, state: SystemState) -> bool {
        self.state().0 == state
    }

    /// The node that has the service, or had it last.
    fn source(&self) -> Option<&crate::situation::Node> {
        self.node(self.node_with_newest_data()?)
    }

    fn with_source(&self, candidates: fn(&Situation, &str) -> Vec<Advice>) -> Vec<Advice> {
        self.node_with_newest_data().map_or(Vec::new(), |node| candidates(self, node))
    }
}
