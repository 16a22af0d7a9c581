//! The one verdict on a system, [`Situation::state`]. The exit code and the metrics of `status`, the wizard's headline, and the last
//! line of `check failover` and of `setup all` follow from it.
//!
//! Invariant: the words and their exit codes do not change, because monitoring uses them.

pub mod readiness;
mod statements;

use crate::Situation;
use crate::situation::Role;
use hawiz_core::plan::{LookAnswer, Procedure, Reach};
use hawiz_core::problem::Exit;
use serde::Serialize;

/// The states, the least severe first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SystemState {
    /// Exactly one node is active, and nothing is left to do. In a system in which several nodes may be
    /// active: every check is true.
    Ok,
    /// One node is active. An earlier run has left something to do.
    PendingCleanUp,
    /// One node is active, and a run has stopped before its end.
    UnfinishedRun,
    /// A run of this control host is working now.
    RunInProgress,
    /// One node is active, but a standby is missing, or another node has a stray part of the service. If several nodes may be
    /// active: a failover would be refused.
    StandbyMissing,
    /// One node is active. Another one does not answer, or cannot be checked.
    PeerUnknown,
    /// The nodes are in order, but it cannot be told whether clients get an answer.
    ServiceUnknown,
    /// An alarm is false. If several nodes may be active: any check.
    CheckFailed,
    /// It cannot be told which node is active.
    Unknown,
    /// A check of the service is false.
    NoService,
    /// One node is active only in part, or the systems of an application are apart.
    PartlyActive,
    NoActiveNode,
    SplitBrain,
}

impl SystemState {
    /// The exit code for `--exit-code-per-state`. None of them is one of [`Exit`], except 0.
    pub fn exit_code(self) -> u8 {
        match self {
            SystemState::Ok => 0,
            SystemState::PendingCleanUp => 20,
            SystemState::UnfinishedRun => 21,
            SystemState::RunInProgress => 22,
            SystemState::StandbyMissing => 23,
            SystemState::PeerUnknown => 24,
            SystemState::CheckFailed => 25,
            SystemState::Unknown => 26,
            SystemState::PartlyActive => 27,
            SystemState::NoActiveNode => 28,
            SystemState::SplitBrain => 29,
            SystemState::NoService => 30,
            SystemState::ServiceUnknown => 31,
        }
    }

    /// Whether the service is not available, or may be in danger.
    pub fn is_outage(self) -> bool {
        matches!(
            self,
            SystemState::NoService | SystemState::PartlyActive | SystemState::NoActiveNode | SystemState::SplitBrain
        )
    }
}

impl Situation {
    /// The state of the system, and the exit code of `status`.
    pub fn state(&self) -> (SystemState, Exit) {
        let (state, exit) = match self.checks {
            None => self.state_of_nodes(),
            Some(LookAnswer::No) => (SystemState::CheckFailed, Exit::NotReady),
            Some(LookAnswer::Yes) if self.is_unreadable || self.has_roles && !self.silent().is_empty() => {
                (SystemState::PeerUnknown, Exit::Unknown)
            }
            Some(LookAnswer::Yes) if self.can_take_over() == Some(false) => {
                (SystemState::StandbyMissing, Exit::NotReady)
            }
            Some(LookAnswer::Yes) => (SystemState::Ok, Exit::Ok),
            Some(_) => (SystemState::Unknown, Exit::Unknown),
        };
        let exit = if self.is_unreadable { exit.most_severe(Exit::Unknown) } else { exit };
        // A silent node may serve in another way than the checks for it can see.
        let reach = self
            .service
            .as_ref()
            .map(|answer| answer.reach)
            .filter(|_| !self.is_exclusive() || self.holders().len() == 1);
        match reach {
            // During a run the nodes are between two states. Two active nodes are never right.
            _ if self.is_exclusive() && self.work.is_in_progress() && state != SystemState::SplitBrain => {
                (SystemState::RunInProgress, exit)
            }
            _ if self.apart.is_some() => (state.max(SystemState::PartlyActive), exit.most_severe(Exit::NotReady)),
            Some(Reach::No) if exit == Exit::Ok => (SystemState::NoService, Exit::NotReady),
            Some(Reach::No) => (state.max(SystemState::NoService), exit),
            Some(Reach::Local | Reach::Unknown) if exit == Exit::Ok => (SystemState::ServiceUnknown, Exit::Unknown),
            _ => (state, exit),
        }
    }

    /// Whether the wizard has nothing to recommend.
    pub fn is_healthy(&self) -> bool {
        let is_due = self.work.is_unfinished() || self.needs_setup() || self.unrecorded_active_node().is_some();
        self.state().0 == SystemState::Ok && !is_due && self.cluster.iter().all(|node| node.remedy.is_none())
    }

    pub(crate) fn needs_setup(&self) -> bool {
        let is_due = match self.record {
            None => self.is_replicated || self.node_in_service().is_some(),
            // The first set-up has not come to its activation. The only server that runs may be a new one.
            Some(ref record) if self.is_replicated && record.since.is_empty() => true,
            Some(_) => self.has_other_setup && !self.state().0.is_outage(),
        };
        let is_quiet = self.unknown().is_empty() && !self.work.is_unfinished() && !self.has_conflict;
        is_due && is_quiet && self.is_exclusive() && self.has_procedure(Procedure::Setup)
    }

    /// Whether a cluster serves, and has no fault besides the nodes that an operator has taken out.
    pub fn is_only_in_maintenance(&self) -> bool {
        let is_served = self.state().0 < SystemState::Unknown && !self.serving_members().is_empty();
        is_served && !self.has_findings && !self.in_maintenance().is_empty() && self.silent().is_empty()
    }

    fn state_of_nodes(&self) -> (SystemState, Exit) {
        let work = &self.work;
        let lacks_standby = self.has_no_standby()
            || !self.with_role(|role| matches!(role, Role::NoStandby { .. } | Role::Stray { .. })).is_empty()
            || self.bad_lag().is_some();
        match (self.holders().len(), self.unknown().len()) {
            (2.., _) => (SystemState::SplitBrain, Exit::NotReady),
            (1, _) if self.partly_active().is_some() => (SystemState::PartlyActive, Exit::NotReady),
            (1, 0) if !work.clean_ups.is_empty() => (SystemState::PendingCleanUp, Exit::NotReady),
            (1, 0) if work.run.is_some() || work.is_moving_elsewhere || work.is_half_done => {
                (SystemState::UnfinishedRun, Exit::NotReady)
            }
            (1, 0) if !self.alarms.is_empty() => (SystemState::CheckFailed, Exit::NotReady),
            (1, 0) if lacks_standby => (SystemState::StandbyMissing, Exit::NotReady),
            (1, 0) if !self.is_unreadable => (SystemState::Ok, Exit::Ok),
            (0, 0) => (SystemState::NoActiveNode, Exit::NotReady),
            (1, _) => (SystemState::PeerUnknown, Exit::Unknown),
            (0, _) => (SystemState::Unknown, Exit::Unknown),
        }
    }
}
