//! The progress of an invocation: the state of the other nodes, times, and its position
//! in the plan. The journal has what must last longer ([`RunState`]).

use super::early_gates::EarlyQuestions;
use super::gate::GateState;
use super::silence::ProbeLog;
use super::system_record::WriteResult;
use crate::node_client::LookCall;
use crate::plan::{Plan, Step};
use crate::records::event::PeerStatus;
use crate::records::run_state::RunState;
use crate::records::system_record::SystemRecord;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// What is known about the other nodes of the system.
#[derive(Default)]
pub(super) struct Peers {
    /// The last proof of each node.
    pub status: BTreeMap<String, PeerStatus>,
    /// How long the last proofs took, by their nodes.
    pub proof_times: BTreeMap<Vec<String>, Vec<Duration>>,
    /// The system record before this invocation has written one.
    pub replaced_record: Option<SystemRecord>,
    /// A system record that only the target has so far, with the result of that write.
    pub unshared_record: Option<(SystemRecord, Vec<WriteResult>)>,
    /// The source of the failover, if it was active before the first change.
    pub active_before: Option<String>,
    /// Attestations that the operator has typed: node → time.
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
    /// Steps that the operator or an override has skipped before their turn.
    pub skipped: BTreeSet<String>,
    /// Finished steps and skipped stages whose effect is gone. Their turn comes again.
    pub repeated: BTreeSet<String>,
    /// Finished steps whose check is not true any more, for a reason that does not stop the run.
    pub unverified: BTreeSet<String>,
    /// The index of the last step that an earlier invocation tried. Checks before it are finished.
    pub last_changed_step: Option<usize>,
    /// The operator must decide which node has the newest data. The hints have the choices.
    pub needs_decision: bool,
    pub early: EarlyQuestions,
}

impl Position {
    /// The beginning of a plan that earlier invocations may have worked on.
    pub(super) fn new(plan: &Plan, state: &RunState) -> Position {
        Position {
            stage: 0,
            gate: GateState::NotAsked,
            step_number: 0,
            skipped: BTreeSet::new(),
            repeated: BTreeSet::new(),
            unverified: BTreeSet::new(),
            last_changed_step: last_changed_step(plan, state),
            needs_decision: false,
            early: EarlyQuestions::default(),
        }
    }
}

/// The index of the last step with a recorded intent.
pub(super) fn last_changed_step(plan: &Plan, state: &RunState) -> Option<usize> {
    let was_tried = |s: &Step| state.steps.get(&s.instance).is_some_and(|s| !s.intents.is_empty());
    plan.steps().enumerate().filter(|(_, s)| was_tried(s)).map(|(at, _)| at).last()
}
