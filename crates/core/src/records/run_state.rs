//! The state of a run, computed from its events alone.
//!
//! Resume, rollback, status and report use this one state.
//!
//! Invariant: `apply` accepts every event and has no side effects. The same journal always gives
//! the same state.

use crate::plan::{LookAnswer, LookPurpose, Stage};
use crate::records::claim::Claim;
use crate::records::event::{AnsweredBy, Event, LookTaken, Outcome, PeerStatus, Record, Verdict};
use crate::shell::{Value, Word};
use std::collections::{BTreeMap, BTreeSet};

/// One recorded intent.
#[derive(Clone, Debug, PartialEq)]
pub struct Intent {
    pub node: String,
    pub attempt: u32,
    pub claim: Option<Claim>,
    /// The output of the step's check before the change.
    pub before: Option<Value>,
    /// `before` with references to its secrets, if the journal has masked them.
    pub named: Option<Word>,
    /// The answer of the step's check before the change.
    pub was: Option<LookAnswer>,
    /// The unit that it restarts was running.
    pub was_running: bool,
    /// The attempt is known to have ended.
    pub ended: bool,
    /// The attempt may have begun on the node. False only if the node reported that it never did.
    pub started: bool,
}

impl Intent {
    fn new(node: &str, attempt: u32, claim: &Option<Claim>) -> Intent {
        Intent {
            node: node.into(),
            attempt,
            claim: claim.clone(),
            before: None,
            named: None,
            was: None,
            was_running: false,
            ended: false,
            started: true,
        }
    }
}

/// The notes in the output of a catalogue operation.
pub fn notes(tail: &str) -> impl Iterator<Item = &str> {
    tail.lines().filter(|line| line.starts_with("note:"))
}

/// The name of a check of `inactive`, without its node.
pub fn check_name(instance: &str, node: &str) -> String {
    instance.replacen(&format!("@{node}"), "", 1)
}

/// Whether a failed attempt may have changed something, by its exit code: it reported success, or a
/// signal ended it.
pub fn halfway(code: i32) -> bool {
    !(1..128).contains(&code)
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct StepState {
    pub title: String,
    pub node: String,
    pub intents: Vec<Intent>,
    pub outcome: Option<Outcome>,
    pub undo: Vec<Intent>,
    pub undone: Option<Outcome>,
    /// Notes of an undo that ended well: `note: …`.
    pub noted: Vec<String>,
    /// An attempt reported success without effect, or was aborted. It may have changed more than
    /// its check sees.
    pub halfway: bool,
    /// The change's own guard refused the last attempt, which changed nothing.
    pub refused: bool,
    /// It was done, found done or not needed at some time, whatever its outcome is now.
    pub has_succeeded: bool,
    /// Its check was true after an attempt, even if the attempt has failed.
    pub had_effect: bool,
    /// A rollback has seen the change by its check.
    pub was_seen_by_rollback: bool,
    /// The boot of its node at that time.
    pub boot: Option<String>,
    /// The number of the event with which its last attempt began.
    pub began_at: u64,
    /// The number of the last event in which its check was false although it had succeeded.
    pub lost_at: u64,
    /// The number of the event with which it has last ended.
    pub finished_at: u64,
}

impl StepState {
    fn begin(&mut self, title: &str, intent: Intent) {
        self.title = title.into();
        self.node.clone_from(&intent.node);
        // A temporary change is undone when a run stops, and made again when it continues.
        (self.outcome, self.undone, self.refused) = (None, None, false);
        self.intents.push(intent);
    }

    fn attempt_failed(&mut self, never_began: bool, code: Option<i32>) {
        // It ended with an exit code but changed nothing.
        self.refused = never_began && code.is_some();
        self.halfway |= !never_began && code.is_some_and(halfway);
        if let Some(intent) = self.intents.last_mut() {
            intent.ended = true;
            intent.started &= !never_began;
        }
    }

    fn finish(&mut self, outcome: &Outcome, attempts: u32) {
        self.outcome = Some(outcome.clone());
        end_last(&mut self.intents, outcome);
        // No attempt ever began on the node.
        if attempts == 0 {
            self.intents.iter_mut().for_each(|intent| intent.started = false);
        }
    }

    fn finish_undo(&mut self, outcome: &Outcome, tail: &str) {
        self.undone = Some(outcome.clone());
        self.noted = notes(tail).map(String::from).collect();
        end_last(&mut self.undo, outcome);
    }

    /// The attempt whose end is not known. The step may also be recorded as *unknown*.
    pub fn unfinished_attempt(&self) -> Option<&Intent> {
        self.intents.last().filter(|i| !i.ended)
    }
    /// The undo whose end is not known.
    pub fn unfinished_undo(&self) -> Option<&Intent> {
        self.undo.last().filter(|i| !i.ended)
    }
    /// The state before this run: the output of the check before the first attempt that may have
    /// begun.
    pub fn state_before(&self) -> Option<&Value> {
        self.intents.iter().find(|i| i.started)?.before.as_ref()
    }
    /// The number of attempts that may have begun on the node.
    pub fn started_attempts(&self) -> usize {
        self.intents.iter().filter(|i| i.started).count()
    }
    /// Whether a command of this run was seen to take effect.
    pub fn was_done(&self) -> bool {
        (self.has_succeeded || self.had_effect) && self.started_attempts() > 0
    }
    /// The same, or a rollback has found the change of a command whose end was not known.
    pub fn was_seen(&self) -> bool {
        self.was_done() || self.was_seen_by_rollback
    }
    /// Whether this run may have changed something here that was not undone.
    pub fn is_still_changed(&self) -> bool {
        self.started_attempts() > 0
            && !matches!(self.undone, Some(Outcome::Undone | Outcome::Skipped(_)))
            && !matches!(self.outcome, Some(Outcome::Already))
    }
}

/// Marks the last attempt as ended, unless its end is still unknown.
fn end_last(intents: &mut [Intent], outcome: &Outcome) {
    if let (false, Some(intent)) = (matches!(outcome, Outcome::Unknown(_)), intents.last_mut()) {
        intent.ended = true;
    }
}

/// The answer to the gate of a stage that has not begun.
#[derive(Clone, Debug, PartialEq)]
pub struct EarlyAnswer {
    pub answer: String,
    pub by: AnsweredBy,
    pub digest: String,
    pub results: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct RunState {
    pub run: String,
    pub marker: String,
    pub procedure: String,
    pub target: Option<String>,
    pub started: String,
    pub plan: String,
    /// By instance.
    pub steps: BTreeMap<String, StepState>,
    /// Instances in the order of their first intent.
    pub order: Vec<String>,
    /// The results of the checks of the service before the failover, by the id of the step.
    pub service_before: BTreeMap<String, crate::plan::Reach>,
    /// See [`Event::TargetUsed`].
    pub was_target_used: bool,
    /// Passed gates: stage → answer.
    pub gates: BTreeMap<String, String>,
    /// Answers for stages that have not begun, by stage.
    pub early_answers: BTreeMap<String, EarlyAnswer>,
    pub skipped_stages: BTreeMap<String, String>,
    /// Those of them that were skipped as already done.
    pub done_stages: BTreeSet<String>,
    /// The checks of `inactive` that were false before the first change ([`check_name`]). An active node has these signs.
    pub active_signs: BTreeSet<String>,
    /// The checks of proofs that were false after the first change, by instance, with the number of the last such event.
    pub seen_false: BTreeMap<String, u64>,
    /// The nodes that were checked and found inactive, with the number of the first such event.
    pub seen_inactive: BTreeMap<String, u64>,
    /// How many events were applied.
    pub events: u64,
    /// Nodes that this run has locked.
    pub locked: BTreeSet<String>,
    /// Captures, roles, and the choices of `one of`.
    pub values: BTreeMap<String, Value>,
    /// The captures that have got another value, with the number of the last such event.
    pub replaced_at: BTreeMap<String, u64>,
    /// Each examination of the data.
    pub data: Vec<crate::data::DataComparison>,
    /// The values in which the journal has masked secrets, with references to them.
    pub named: BTreeMap<String, Word>,
    /// node → (identity, boot id), from the last greeting.
    pub seen: BTreeMap<String, (Option<String>, String)>,
    /// Nodes on which steps run without claims, with the reason.
    pub unrecorded: BTreeMap<String, String>,
    pub finished: Option<(Verdict, u8)>,
    /// It has failed, and has left nothing to undo. It can still be resumed.
    pub has_left_nothing: bool,
    pub was_resumed: bool,
    /// A rollback of this run has begun.
    pub undoing: bool,
    /// Why a planned failover became unplanned.
    pub unplanned: Option<String>,
    pub last_seq: u64,
}

impl RunState {
    pub fn from_records<'a>(records: impl IntoIterator<Item = &'a Record>) -> RunState {
        let mut h = RunState::default();
        for r in records {
            if h.started.is_empty() {
                h.started = r.utc.clone();
            }
            h.last_seq = r.seq;
            h.apply(&r.event);
        }
        h
    }

    pub fn apply(&mut self, event: &Event) {
        self.events += 1;
        match event {
            Event::RunStarted { run, procedure, target, plan, marker, .. } => {
                self.run.clone_from(run);
                self.procedure.clone_from(procedure);
                self.target.clone_from(target);
                self.plan.clone_from(plan);
                self.marker.clone_from(marker);
            }
            Event::RunResumed { purpose, .. } => {
                (self.finished, self.was_resumed, self.has_left_nothing) = (None, true, false);
                self.undoing |= purpose == "rollback";
            }
            Event::NodeSeen { node, boot, identity, unrecorded } => {
                self.seen.insert(node.clone(), (identity.clone(), boot.clone()));
                match unrecorded {
                    Some(why) => drop(self.unrecorded.insert(node.clone(), why.clone())),
                    None => drop(self.unrecorded.remove(node)),
                }
            }
            Event::GateAnswered { stage, answer, .. } => {
                self.early_answers.remove(stage);
                if !["no", "dry", "quit", "stop"].contains(&answer.as_str()) {
                    self.gates.insert(stage.clone(), answer.clone());
                }
            }
            Event::GateAnsweredEarly { stage, answer, by, digest, results } => {
                let (answer, by, digest, results) = (answer.clone(), by.clone(), digest.clone(), results.clone());
                self.early_answers.insert(stage.clone(), EarlyAnswer { answer, by, digest, results });
            }
            Event::StageSkipped { stage, reason, already, .. } => {
                self.skipped_stages.insert(stage.clone(), reason.clone());
                self.done_stages.extend(already.then(|| stage.clone()));
            }
            Event::StageStarted { stage, .. } => {
                self.skipped_stages.remove(stage);
                self.done_stages.remove(stage);
            }
            Event::Looked(look) => self.apply_look(look),
            Event::ProofTaken { node, proven: PeerStatus::LookedAt, .. } => {
                self.seen_inactive.entry(node.clone()).or_insert(self.events);
            }
            Event::Captured { key, value, named } => {
                if self.values.insert(key.clone(), value.clone()).is_some_and(|before| before != *value) {
                    self.replaced_at.insert(key.clone(), self.events);
                }
                match named {
                    Some(named) => drop(self.named.insert(key.clone(), named.clone())),
                    None => drop(self.named.remove(key)),
                }
            }
            Event::StepIntent { step, title, node, attempt, claim, before, was, was_running, named } => {
                if !self.order.contains(step) {
                    self.order.push(step.clone());
                }
                let (before, named, was, was_running) = (before.clone(), named.clone(), *was, *was_running);
                let intent = Intent { before, named, was, was_running, ..Intent::new(node, *attempt, claim) };
                let s = self.steps.entry(step.clone()).or_default();
                s.begin(title, intent);
                s.began_at = self.events;
            }
            Event::AttemptFailed { step, never, code, .. } => {
                if let Some(s) = self.steps.get_mut(step) {
                    s.attempt_failed(*never, *code);
                }
            }
            Event::StepFinished { step, title, node, outcome, attempts, .. } => {
                let s = self.steps.entry(step.clone()).or_default();
                s.title.clone_from(title);
                s.node.clone_from(node);
                s.finish(outcome, *attempts);
                s.finished_at = self.events;
                if matches!(outcome, Outcome::Done | Outcome::Already | Outcome::Skipped(_)) {
                    (s.has_succeeded, s.boot) = (true, self.seen.get(node).map(|(_, boot)| boot.clone()));
                }
            }
            Event::UndoIntent { step, node, attempt, claim, .. } => {
                let s = self.steps.entry(step.clone()).or_default();
                s.undone = None;
                s.undo.push(Intent::new(node, *attempt, claim));
            }
            Event::UndoFinished { step, outcome, tail, .. } => {
                self.steps.entry(step.clone()).or_default().finish_undo(outcome, tail);
            }
            Event::RunFinished { verdict, exit, unchanged, .. } => {
                (self.finished, self.has_left_nothing) = (Some((*verdict, *exit)), *unchanged)
            }
            Event::WentUnplanned { why, .. } => {
                self.unplanned = Some(why.clone());
                // They were given for another plan.
                self.early_answers.clear();
            }
            Event::NodeLocked { node, .. } => drop(self.locked.insert(node.clone())),
            Event::NodeUnreachable { .. }
            | Event::Waiting { .. }
            | Event::NodeHeld { .. }
            | Event::ProofTaken { .. }
            | Event::GateAsked { .. }
            | Event::StepStarted { .. }
            | Event::Output { .. }
            | Event::LinkLost { .. }
            | Event::Owed { .. }
            | Event::Registered { .. }
            | Event::Chosen { .. }
            | Event::Compared(_)
            | Event::ServiceSeen { .. }
            | Event::Noted { .. }
            | Event::Confirmed { .. }
            | Event::OperatorTime { .. }
            | Event::Interrupted { .. }
            | Event::Other => {}
            Event::DataCompared(comparison) => self.data.push(comparison.clone()),
            Event::TargetUsed { .. } => self.was_target_used = true,
            Event::ServiceTried { results, .. } => self.service_before.clone_from(results),
        }
    }

    fn apply_look(&mut self, look: &LookTaken) {
        if let Some(s) = self.steps.get_mut(&look.step) {
            let is_true = look.answer == LookAnswer::Yes;
            s.had_effect |= is_true && look.purpose == LookPurpose::After && s.started_attempts() > 0;
            s.was_seen_by_rollback |= is_true && look.purpose == LookPurpose::Undone && self.undoing;
            let is_own_check = matches!(look.purpose, LookPurpose::Before | LookPurpose::After);
            if look.answer == LookAnswer::No && is_own_check && s.has_succeeded {
                s.lost_at = self.events;
            }
        }
        if look.purpose == LookPurpose::Proof && look.answer == LookAnswer::No {
            match self.has_changed_anything() {
                true => drop(self.seen_false.insert(look.step.clone(), self.events)),
                false => drop(self.active_signs.insert(check_name(&look.step, &look.node))),
            }
        }
    }

    /// Whether a change of this stage was tried or its gate answered.
    pub fn has_started(&self, stage: &Stage) -> bool {
        let tried = |instance: &String| self.steps.get(instance).is_some_and(|s| !s.intents.is_empty());
        self.gates.contains_key(&stage.id) || stage.steps.iter().any(|s| tried(&s.instance))
    }
    /// See [`StepState::has_succeeded`].
    pub fn has_succeeded(&self, step: &crate::plan::Step) -> bool {
        self.steps.get(&step.instance).is_some_and(|s| s.has_succeeded)
    }
    /// Whether a command of this step may have begun.
    pub fn was_tried(&self, step: &crate::plan::Step) -> bool {
        self.steps.get(&step.instance).is_some_and(|s| s.started_attempts() > 0)
    }
    pub fn has_tried_promotion(&self, plan: &crate::plan::Plan) -> bool {
        plan.promotions().iter().any(|step| self.was_tried(step))
    }
    /// Whether this run changed anything on a node, or may have.
    pub fn has_changed_anything(&self) -> bool {
        self.steps.values().any(|s| s.started_attempts() > 0)
    }
    /// Whether every change that this run tried was refused by its own guard, so that nothing was
    /// changed.
    pub fn refused(&self) -> bool {
        !self.has_changed_anything() && self.steps.values().any(|s| s.refused)
    }
    /// Notes that the last attempt never began, by the node's report. The journal gets it with the
    /// step's end.
    pub fn mark_not_started(&mut self, instance: &str) {
        if let Some(i) = self.steps.get_mut(instance).and_then(|s| s.intents.last_mut()) {
            (i.started, i.ended) = (false, true);
        }
    }
    /// Whether the node of a step has booted since the step has succeeded.
    pub fn was_rebooted_since(&self, instance: &str) -> bool {
        let boots = self.steps.get(instance).and_then(|s| Some((s.boot.as_ref()?, &self.seen.get(&s.node)?.1)));
        boots.is_some_and(|(then, now)| then != now)
    }
    /// Whether the node of an attempt has booted since the attempt was claimed there.
    pub fn has_booted_after(&self, intent: &Intent) -> bool {
        let boots = intent.claim.as_ref().zip(self.seen.get(&intent.node));
        boots.is_some_and(|(claim, (_, boot))| !claim.boot.is_empty() && claim.boot != *boot)
    }
    /// Whether some changes of this run are still in place.
    pub fn changed_still(&self) -> bool {
        self.steps.values().any(StepState::is_still_changed)
    }
    /// The claim of a step's attempt whose end is not known.
    pub fn unfinished_claim(&self, instance: &str) -> Option<&Claim> {
        self.steps.get(instance)?.unfinished_attempt()?.claim.as_ref()
    }
    pub fn outcome(&self, instance: &str) -> Option<&Outcome> {
        self.steps.get(instance)?.outcome.as_ref()
    }
    /// Whether the run can be resumed.
    pub fn resumable(&self) -> bool {
        match &self.finished {
            None => true,
            Some((v, _)) => {
                matches!(v, Verdict::Stopped | Verdict::Failed | Verdict::Unknown | Verdict::Stuck | Verdict::Dry)
                    && self.has_changed_anything()
            }
        }
    }
    /// Instances to undo, the last change first.
    pub fn steps_to_undo(&self) -> Vec<&str> {
        self.order
            .iter()
            .rev()
            .filter(|i| self.steps.get(*i).is_some_and(StepState::is_still_changed))
            .map(String::as_str)
            .collect()
    }
}
