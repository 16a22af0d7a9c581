//! Which node of a failover may have served clients, and so may have the newest data.
//!
//! Invariant: a node that the run has seen active counts as having served, also after it has stopped again.
//! Invariant: the result depends only on the plan and the journal.

use super::lasting::History;
use hawiz_core::plan::{Look, Operation, Phase, Plan, Step, StepKind, Undo};
use hawiz_core::records::active_node::FailoverRefusal;
use hawiz_core::records::event::Outcome;
use hawiz_core::records::run_state::{RunState, StepState};
use hawiz_core::suggestion::{Hint, SuggestedCommand};

/// Says what clients would lose by the rollback of this run. `None`: nothing.
pub fn loss_by_rollback(plan: &Plan, state: &RunState) -> Option<String> {
    if state.undoing || !(History { plan, state }).may_target_have_own_writes() {
        return None;
    }
    let (source, target) = (plan.source()?, plan.target.as_ref()?);
    Some(format!(
        "{target} has been active. A rollback does not copy what clients wrote there to {source}; a failover back does"
    ))
}

/// A failover does not pass on the data of a node that was started without hawiz. That of the node that was active `last` may be
/// newer.
pub fn refuse_older_source(plan: &Plan, last: Option<&str>) -> Result<(), FailoverRefusal> {
    let state = &RunState::default();
    let history = History { plan, state };
    let is_other = |last: &&str| plan.source() != Some(last) && plan.node(last).is_some();
    let (Some(from), Some(last), Some(copy)) = (plan.source(), last.filter(is_other), history.transfers().next())
    else {
        return Ok(());
    };
    let title = copy.title.render();
    let purpose =
        format!("compare the data. If {last} has the newest, deactivate {from} and activate {last}. If {from} has it");
    Err(FailoverRefusal {
        why: format!("hawiz last activated {last}, not {from}, so `{title}` may copy old data"),
        hint: Hint::command(purpose, SuggestedCommand::activate(from)),
    })
}

impl<'p> History<'p, '_> {
    /// Whether clients may have written to the target's own copy of the data.
    fn may_target_have_own_writes(&self) -> bool {
        let History { plan, state } = *self;
        let has_served = self.transfers().any(|step| self.is_handed_over(step) || self.was_target_seen_active(step));
        let is_unused = self.has_only_failed_starts() && !state.was_target_used;
        // A manual undo has a question of its own.
        let is_by_hand = plan.promotions().iter().any(|step| matches!(step.undo(), Some(Undo::Manual(_))));
        has_served && !is_unused || self.has_promoted_standby() && !is_by_hand
    }

    pub(crate) fn has_promoted_standby(&self) -> bool {
        let is_replicated =
            self.plan.data.as_ref().is_some_and(|data| data.probe.is_some() || !data.standby.is_empty());
        let was_done = |step: &&Step| self.state.steps.get(&step.instance).is_some_and(StepState::was_done);
        is_replicated && self.plan.promotions().iter().any(was_done)
    }

    /// Whether the target has taken copied folders, and no start has succeeded there. What a failed one wrote is kept aside.
    pub(crate) fn has_only_failed_starts(&self) -> bool {
        let is_tried_on_target =
            |step: &&Step| self.node_of(&step.place) == self.plan.target && self.state.was_tried(step);
        // What a preparation has set up for the run, and the end of that, start nothing.
        let for_run = |step: &&Step| step.temporary && self.phase_of(step) == Some(Phase::Preparation);
        let is_passing =
            |step: &&Step| for_run(step) || self.plan.steps().filter(for_run).any(|it| self.plan.reverses(step, it));
        let tried: Vec<&Step> = self.plan.steps().filter(is_tried_on_target).filter(|step| !is_passing(step)).collect();
        let is = |step: &Step, kind: fn(&Operation) -> bool| matches!(&step.what, StepKind::Change(c) if kind(&c.kind));
        // A start that succeeded at first counts as failed too, if the service dies before the end of the run.
        let has_failed = |step: &Step| {
            let state = &self.state.steps[&step.instance];
            // At the menu, a step whose attempt has failed has no outcome yet.
            let is_open = state.outcome.is_none() && state.unfinished_attempt().is_none();
            (is_open || matches!(state.outcome, Some(Outcome::Failed(_)))) && !state.has_succeeded
        };
        tried.iter().any(|step| is(step, Operation::takes_folders))
            && tried.iter().all(|step| is(step, Operation::only_equips) || has_failed(step))
    }

    /// Whether a step may bring the last data of the source to the target.
    fn is_last_handover(&self, step: &Step) -> bool {
        let follows = |release: &Step| self.after(release).any(|later| later.instance == step.instance);
        self.is_handover(step) && self.plan.releases().last().is_some_and(follows)
    }

    /// The steps that bring data to the target and that no undo takes back. The nodes then have a copy each.
    pub(crate) fn transfers(&self) -> impl Iterator<Item = &'p Step> {
        let is_one_way = |step: &Step| step.is_transfer() || matches!(step.undo(), Some(Undo::None(_)));
        self.plan.steps().filter(move |step| is_one_way(step) && self.is_last_handover(step))
    }

    /// Whether the run has seen a part of the service on the target that no step before this one has put there.
    pub(crate) fn was_target_seen_active(&self, step: &Step) -> bool {
        let is_prepared = |look: &Look| {
            let mut earlier = self.plan.steps().take_while(|other| other.instance != step.instance);
            earlier.any(|other| {
                self.node_of(&other.place) == self.plan.target
                    && other.done().is_some_and(|done| done.is_opposite_of(look))
            })
        };
        let mut checks = self.plan.undone.iter().flat_map(|proof| &proof.steps);
        checks.any(|check| {
            let StepKind::Check(inner) = &check.what else { return false };
            self.state.seen_false.contains_key(&check.instance)
                && !inner.looks.iter().all(|(_, look)| is_prepared(look))
        })
    }

    /// Whether the target has had a part of the service in this run, or that is not known.
    pub(crate) fn may_target_have_served(&self) -> bool {
        let is_on_target = |step: &&Step| self.node_of(&step.place) == self.plan.target && self.provides_service(step);
        let mut states = self.plan.steps().filter(is_on_target).filter_map(|step| self.state.steps.get(&step.instance));
        let mut checks = self.plan.undone.iter().flat_map(|proof| &proof.steps);
        states.any(|s| s.has_succeeded || s.had_effect || s.halfway || s.unfinished_attempt().is_some())
            || checks.any(|check| self.state.seen_false.contains_key(&check.instance))
    }

    /// Whether the target has booted after this step had brought its data. It may have started the service by itself.
    pub(crate) fn has_target_booted_after(&self, step: &Step) -> bool {
        let Some(s) = self.state.steps.get(&step.instance).filter(|s| Some(&s.node) == self.plan.target.as_ref())
        else {
            return false;
        };
        let boots = s.intents.last().and_then(|intent| intent.claim.as_ref()).zip(self.state.seen.get(&s.node));
        let has_booted = boots.is_some_and(|(claim, (_, boot))| claim.boot != *boot);
        has_booted && (s.has_succeeded || s.halfway) && self.transfers().any(|other| other.instance == step.instance)
    }

    /// Whether the source has had the service again since the last attempt of this step began to take its data.
    pub(crate) fn is_outdated(&self, step: &Step) -> bool {
        let state = self.state;
        let Some(began) = state.steps.get(&step.instance).filter(|s| s.started_attempts() > 0).map(|s| s.began_at)
        else {
            return false;
        };
        self.is_last_handover(step) && !self.is_handed_over(step) && self.was_source_active_since(began)
    }

    /// `began`: the number of an event.
    pub(crate) fn was_source_active_since(&self, began: u64) -> bool {
        let state = self.state;
        let was_lost = |release: &Step| state.steps.get(&release.instance).is_some_and(|s| s.lost_at > began);
        let was_seen = self.plan.proof.iter().filter(|proof| self.plan.is_source(&proof.node)).any(|proof| {
            // Before its proof, a later step may still have to take something from it.
            let Some(inactive) = state.seen_inactive.get(&proof.node) else { return false };
            proof
                .steps
                .iter()
                .filter_map(|check| state.seen_false.get(&check.instance))
                .any(|at| *at > began.max(*inactive))
        });
        let is_lost = |release: &Step| was_lost(release) && self.probable_ender(release).is_none();
        was_seen || self.plan.releases().any(is_lost)
    }
}
