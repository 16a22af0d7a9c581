//! What runs have begun and not finished.

use hawiz_core::plan::{Plan, Procedure, Step, Undo};
use hawiz_core::records::event::Outcome;
use hawiz_core::records::run_state::RunState;
use hawiz_core::records::system_record::PendingCleanUp;
use std::sync::Arc;

/// What can be done with an unfinished run.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum WaysOn {
    #[default]
    Both,
    /// Its last change cannot be undone.
    Resume,
    /// Its rollback has undone all that can be undone, or its lost node is back.
    NewRun,
}

impl WaysOn {
    /// `is_inactive`: whether a node answers, and is proven inactive.
    pub(crate) fn of(plan: &Plan, state: &RunState, is_inactive: impl Fn(&str) -> bool) -> WaysOn {
        let plan = plan.in_force(state.unplanned.is_some());
        let is_on_lost_node = |step: &&str| state.steps.get(*step).is_some_and(|s| plan.lost_node() == Some(&s.node));
        match hawiz_engine::point_of_no_return(plan, state) {
            // The run would refuse its sign of life, or cut its power for nothing.
            _ if plan.lost_node().is_some_and(is_inactive) => WaysOn::NewRun,
            None if state.undoing && state.steps_to_undo().iter().all(is_on_lost_node) => WaysOn::NewRun,
            None if way_back(plan, state).is_some() || has_replaced_data(plan, state) => WaysOn::Resume,
            None => WaysOn::Both,
            Some(_) if state.undoing => WaysOn::NewRun,
            Some(_) => WaysOn::Resume,
        }
    }
}

/// Whether a run has rewound or replaced the data of a standby. Its rollback would end there, and restore nothing.
fn has_replaced_data(plan: &Plan, state: &RunState) -> bool {
    let is_final = |step: &Step| {
        matches!(step.undo(), Some(Undo::NoReturn(_))) && state.outcome(&step.instance) == Some(&Outcome::Done)
    };
    matches!(plan.procedure, Procedure::Rejoin | Procedure::Clone) && !state.undoing && plan.steps().any(is_final)
}

/// The source of a system that has moved together with others. Only a failover of all leads back there.
pub(crate) fn way_back<'p>(plan: &'p Plan, state: &RunState) -> Option<&'p str> {
    plan.source().filter(|_| plan.is_joint() && hawiz_engine::has_moved(plan, state))
}

/// A run of this control host that can be resumed, or is in progress.
#[derive(Clone, Debug, Default)]
pub struct OwnRun {
    pub id: String,
    /// Its procedure and its target.
    pub subject: String,
    /// Who works on it now.
    pub holder: Option<String>,
    pub ways_on: WaysOn,
    /// See [`way_back`].
    pub way_back: Option<String>,
    /// When it began to take the service from the active node.
    pub gave_up_at: Option<String>,
    /// The target, if it is a failover.
    pub moves_to: Option<String>,
    /// The source, if it is a planned failover.
    pub moves_from: Option<String>,
    /// Its rollback has begun.
    pub is_undoing: bool,
    /// The nodes on which an undo has failed.
    pub failed_undos: Vec<String>,
    pub is_setup: bool,
    pub is_rejoin: bool,
    /// The target, if it is a `rejoin` or a `clone`.
    pub makes_standby: Option<String>,
    /// See [`hawiz_engine::begun_promotion`].
    pub has_begun_promotion: bool,
    /// The source, if [`hawiz_engine::is_takeover_refused`].
    pub refused_source: Option<String>,
    /// The plan in force and what the run has done, if the checks of `resume` and `rollback` can be asked.
    pub recorded: Option<Arc<(Plan, RunState)>>,
}

#[derive(Clone, Debug, Default)]
pub struct HeldLock {
    pub node: String,
    pub holder: String,
    pub run: Option<String>,
    /// It belongs to [`Work::run`].
    pub is_own: bool,
    /// A boot guard holds the lock only while it starts the service.
    pub is_of_boot_guard: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Work {
    pub run: Option<OwnRun>,
    pub locks: Vec<HeldLock>,
    /// A run of another control host that has changed something and has stopped, and a node with its replica.
    pub stopped: Option<(String, String)>,
    /// By the system record, a run of another control host has begun to move the service.
    pub is_moving_elsewhere: bool,
    /// The active node is locked and seems to lack a part. A run that was killed has left nothing else.
    pub is_half_done: bool,
    pub clean_ups: Vec<PendingCleanUp>,
}

impl Work {
    pub fn is_in_progress(&self) -> bool {
        self.run.as_ref().is_some_and(|run| run.holder.is_some())
    }
    pub fn is_unfinished(&self) -> bool {
        self.run.is_some()
            || self.stopped.is_some()
            || self.is_moving_elsewhere
            || !self.locks.is_empty()
            || !self.clean_ups.is_empty()
    }
}
