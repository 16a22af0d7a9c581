//! The progress of an invocation: its locks, the state of the other nodes, times, and its position
//! in the plan. The journal has what must last longer ([`RunState`]).

use super::early_gates::EarlyQuestions;
use super::gate::GateState;
use super::look::LookResult;
use super::silence::ProbeLog;
use super::system_record::WriteResult;
use crate::node_client::LookCall;
use crate::plan::{Look, Plan, Step};
use crate::records::event::PeerStatus;
use crate::records::run_state::RunState;
use crate::records::system_record::SystemRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The locks of the nodes.
#[derive(Default)]
pub(super) struct Locks {
    /// Nodes that have answered a request for their lock. Some cannot keep one.
    pub requested: BTreeSet<String>,
    /// Nodes that this run has locked.
    pub owned: Vec<String>,
    /// Nodes that get a replica of the journal.
    pub replicas: Vec<String>,
    /// The node that another run has locked.
    pub locked_elsewhere: Option<String>,
    /// A step may still be running, so the locks are not released.
    pub keep: bool,
}

/// What is known about the other nodes of the system.
#[derive(Default)]
pub(super) struct Peers {
    /// The last proof of each node.
    pub status: BTreeMap<String, PeerStatus>,
    /// When the checks of all peers were last true, under this run's locks and without a change or a
    /// question since.
    pub checked_at: Option<Duration>,
    /// When the last command has ended, and the checks that were true after it. A proof uses them instead of asking the same again.
    pub verified: Option<(Duration, Vec<Verified>)>,
    /// The first checks of the target were sent after the last change.
    pub is_target_asked: bool,
    /// A system record that only the target has so far, with the result of that write.
    pub unshared_record: Option<(SystemRecord, Vec<WriteResult>)>,
    /// The source of the failover, if it was active before the first change.
    pub active_before: Option<String>,
    /// Checks of `inactive` that were false before the first change. Together they show that a node
    /// is active.
    pub active_signs: BTreeSet<String>,
    /// Attestations of this invocation: node → time.
    pub attested: BTreeMap<String, Duration>,
    /// Nodes that were attested because their fencing failed.
    pub attested_after_failed_fencing: BTreeSet<String>,
    /// When the last step of a node's fencing has ended in this invocation. That step asks the
    /// device whether the power is off.
    pub fenced_at: BTreeMap<String, Duration>,
    /// The probes for signs of life of each node.
    pub probes: BTreeMap<String, NodeProbes>,
    /// The activation of the target has begun. From here on, the source must be proven inactive,
    /// too.
    pub target_started: bool,
}

impl Peers {
    /// A change begins or time has passed, so earlier checks prove nothing.
    pub(super) fn forget_checks(&mut self) {
        (self.checked_at, self.verified, self.is_target_asked) = (None, None, false);
    }
}

/// A check that was true after a change.
pub(super) struct Verified {
    pub node: String,
    pub look: Look,
    pub result: LookResult,
}

/// The probes for a node's signs of life.
#[derive(Default)]
pub(super) struct NodeProbes {
    /// What is sent in each round.
    pub asks: Vec<LookCall>,
    pub log: ProbeLog,
}

/// The times of an invocation.
pub(super) struct Timing {
    /// The start of the invocation. Attestations of the command line count from here.
    pub started_at: Duration,
    /// The total time that questions took.
    pub asking: Duration,
}

/// The position in the plan.
pub(super) struct Position {
    pub stage: usize,
    pub gate: GateState,
    /// The number of the current step, from 1; 0 before the first one.
    pub step_number: u32,
    /// Checks that were true, with no change after them. They are repeated if an answer took long.
    pub recent_checks: Vec<String>,
    /// Steps that the operator or an override has skipped before their turn.
    pub skipped: BTreeSet<String>,
    /// Finished steps whose effect is gone. Their turn comes again.
    pub repeated: BTreeSet<String>,
    /// Changes whose command has succeeded in this invocation, with the time.
    pub succeeded: BTreeMap<String, Duration>,
    /// The index of the last step that an earlier invocation tried. Checks before it are finished.
    pub last_changed_step: Option<usize>,
    pub early: EarlyQuestions,
}

impl Position {
    /// The beginning of a plan that earlier invocations may have worked on.
    pub(super) fn new(plan: &Plan, state: &RunState) -> Position {
        Position {
            stage: 0,
            gate: GateState::NotAsked,
            step_number: 0,
            recent_checks: Vec::new(),
            skipped: BTreeSet::new(),
            repeated: BTreeSet::new(),
            succeeded: BTreeMap::new(),
            last_changed_step: last_changed_step(plan, state),
            early: EarlyQuestions::default(),
        }
    }
}

/// The index of the last step with a recorded intent.
pub(super) fn last_changed_step(plan: &Plan, state: &RunState) -> Option<usize> {
    let was_tried = |s: &Step| state.steps.get(&s.instance).is_some_and(|s| !s.intents.is_empty());
    plan.steps().enumerate().filter(|(_, s)| was_tried(s)).map(|(at, _)| at).last()
}
