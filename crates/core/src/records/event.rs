//! Events: everything that happens in a run, as versioned data.
//!
//! The journal stores an event before any view sees it. Views draw from events, and a resumed run
//! rebuilds its state from them ([`crate::records::run_state`]).
//!
//! Invariant: events hold no presentation and no secrets.
//! Invariant: field names do not change. `--output json` prints them, and stored journals have
//! them. New fields get `#[serde(default)]`.

use super::comparison::Comparison;
use super::next_step::NextStep;
use crate::plan::{LookAnswer, LookPurpose, Reach};
use crate::records::claim::Claim;
use crate::records::service_time::ServiceTime;
use crate::records::system_record::{PendingCleanUp, SystemRecord};
use crate::shell::{Value, Word};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The format of the journal and of `--output json`.
pub const FORMAT: u32 = 1;

/// One line of the journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// From 1, without gaps.
    pub seq: u64,
    /// UTC, RFC 3339 with milliseconds.
    pub utc: String,
    /// The actor: login, sudo user, SSH client and tty, in one line.
    pub who: String,
    pub event: Event,
}

/// A node that has not answered yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentNode {
    pub node: String,
    pub waited_ms: u64,
    /// The longest wait.
    pub limit_ms: u64,
}

/// A look and its answer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LookTaken {
    /// The instance of the step, or the id of the stage for its `when`.
    pub step: String,
    pub title: String,
    pub node: String,
    pub purpose: LookPurpose,
    pub answer: LookAnswer,
    /// `None`: killed, deadline or disconnected.
    pub code: Option<i32>,
    /// The relevant line of its output.
    pub evidence: String,
    /// The notes and warnings on standard error before that line.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

impl LookTaken {
    /// Its notes, then its evidence.
    pub fn lines(&self) -> impl Iterator<Item = &str> {
        self.notes.iter().map(String::as_str).chain(self.evidence.lines())
    }

    /// Whether its script has ended with 0 because there is nothing to check.
    pub fn does_not_apply(&self) -> bool {
        self.answer == LookAnswer::Yes && Remark::is_skip(&self.evidence)
    }

    /// Whether an inspection has found its change done, but an earlier change may end that.
    pub fn is_done_for_now(&self) -> bool {
        self.answer == LookAnswer::Unsettled && self.evidence == IF_NEEDED
    }

    /// A script warns by a line that begins with `warning:`.
    pub fn warnings(&self) -> impl Iterator<Item = &str> {
        self.lines().filter_map(Remark::of).filter(|(kind, _)| *kind == Remark::Warning).map(|(_, text)| text)
    }
}

/// A line of a script that is meant for the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remark {
    Note,
    Warning,
    /// As the last line on standard error, it makes a true check a skipped one.
    NotApplicable,
}

impl Remark {
    /// Its kind and its text.
    pub fn of(line: &str) -> Option<(Remark, &str)> {
        let kinds =
            [("note:", Remark::Note), ("warning:", Remark::Warning), ("not applicable:", Remark::NotApplicable)];
        kinds.into_iter().find_map(|(start, kind)| Some((kind, line.strip_prefix(start)?.trim())))
    }

    pub fn is_skip(line: &str) -> bool {
        matches!(Remark::of(line), Some((Remark::NotApplicable, _)))
    }
}

/// Why a step is skipped if its `when` is false and prints no reason.
pub const NOT_NEEDED: &str = "its condition is not true";

/// See [`LookTaken::is_done_for_now`].
pub const IF_NEEDED: &str = "if needed after the earlier steps";

/// Why a check is skipped that has found nothing to check. The script's own reason is the output of the step.
pub const NOT_APPLICABLE: &str = "it does not apply";

/// The outcome of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "is", content = "why")]
pub enum Outcome {
    /// Changed and verified.
    Done,
    /// Done before this run. Nothing was changed, so nothing is undone.
    Already,
    /// A check that is true.
    Passed,
    /// Not required: its condition is false, there is nothing to do, or another step replaces it.
    Skipped(String),
    /// Required but left out: the operator chose so, or a value that it needs is unknown.
    LeftOut(String),
    Failed(String),
    Unknown(String),
    Undone,
    UndoFailed(String),
}

impl Outcome {
    /// Whether a check has run and has found no obstacle. Unlike a check that its condition has skipped, it is repeated when its
    /// answer is too old: it may apply by then.
    pub fn found_no_obstacle(&self) -> bool {
        matches!(self, Outcome::Passed) || matches!(self, Outcome::Skipped(why) if why == NOT_APPLICABLE)
    }
}

/// The verdict of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Completed,
    Degraded,
    Declined,
    NotReady,
    /// Another run or control host has a node's lock. This invocation changed nothing.
    Locked,
    Stopped,
    Failed,
    Unknown,
    RolledBack,
    Stuck,
    /// The operator chose a dry run from here on. Nothing was changed after that.
    Dry,
}

impl Verdict {
    pub fn describe(self) -> &'static str {
        match self {
            Verdict::Completed => "done and verified",
            Verdict::Degraded => "done, but steps failed or were skipped",
            Verdict::Declined => "declined; nothing was changed",
            Verdict::NotReady => "not ready; nothing was changed",
            Verdict::Locked => "another run holds the lock",
            Verdict::Stopped => "stopped; changes made so far are still in place",
            Verdict::Failed => "failed; changes made so far are still in place",
            Verdict::Unknown => "the outcome of a step is unknown",
            Verdict::RolledBack => "rolled back",
            Verdict::Stuck => "stuck: an undo failed",
            Verdict::Dry => "continued as a dry run; no further changes",
        }
    }

    /// `unchanged` and `all_undone`: see [`Event::RunFinished`].
    pub fn describe_end(self, unchanged: bool, all_undone: bool) -> &'static str {
        match self {
            _ if unchanged => "failed; nothing was changed",
            Verdict::Stopped | Verdict::Failed if all_undone => "the rollback did not restore the former state",
            _ => self.describe(),
        }
    }
}

/// The lines of an output that the journal keeps.
pub const TAIL_LINES: usize = 12;

/// How a node was proven inactive, or why it was not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PeerStatus {
    /// Every check of `inactive` was true.
    LookedAt,
    /// An operator attested it. Counts for this run and at most ten minutes.
    Attested,
    /// A check was false: the node is active, with this evidence.
    Active(String),
    /// The node could not be checked and is not attested, for this reason.
    CannotTell(String),
    /// The node was attested or fenced, but shows this sign of life.
    Alive(String),
    /// Its power was cut in this run, by this device.
    Fenced(String),
}

/// Reasons in [`Event::LinkLost`] if no link was lost: an earlier invocation ended before it
/// recorded the step's end.
pub const UNRECORDED: [&str; 3] =
    ["hawiz ended in this step", "this step's end is not recorded", "this undo's end is not recorded"];

/// In the [`Event::Confirmed`] after the preflight checks. Other checks may still refuse the failover.
pub const READY: &str = "is ready to take over";

/// The source of an answer. Stored as its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum AnsweredBy {
    /// The operator at the terminal.
    Operator,
    /// The answers file.
    Answers,
    /// `--yes`
    YesFlag,
    /// There was no answer.
    Nobody,
    /// Written by another version.
    Other(String),
}

impl From<&str> for AnsweredBy {
    fn from(name: &str) -> Self {
        match name {
            "person" => AnsweredBy::Operator,
            "answers" => AnsweredBy::Answers,
            "yes-flag" => AnsweredBy::YesFlag,
            "nobody" => AnsweredBy::Nobody,
            name => AnsweredBy::Other(name.into()),
        }
    }
}

impl From<String> for AnsweredBy {
    fn from(name: String) -> Self {
        AnsweredBy::from(name.as_str())
    }
}

impl From<AnsweredBy> for String {
    fn from(by: AnsweredBy) -> String {
        by.to_string()
    }
}

impl std::fmt::Display for AnsweredBy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            AnsweredBy::Operator => "person",
            AnsweredBy::Answers => "answers",
            AnsweredBy::YesFlag => "yes-flag",
            AnsweredBy::Nobody => "nobody",
            AnsweredBy::Other(name) => name,
        })
    }
}

/// Everything that can happen in a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "type")]
pub enum Event {
    /// The first event of a run. The plan is stored beside the journal; `plan` is its digest.
    RunStarted {
        run: String,
        format: u32,
        hawiz: String,
        procedure: String,
        #[serde(default)]
        target: Option<String>,
        /// `failover`: the source.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<String>,
        /// `failover`: the source is lost.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        unplanned: bool,
        plan: String,
        /// [`crate::plan::Plan::content_hash`]. Runs of older versions have none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        plan_hash: Option<String>,
        /// The digest of `plan.json` as it was first stored. It also covers the connections, which a takeover replaces.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        file_hash: Option<String>,
        title: String,
        /// The files that were read.
        sources: Vec<String>,
        stages: Vec<String>,
        #[serde(default)]
        comment: Option<String>,
        /// The run's random marker (see [`crate::records::claim::Claim`]).
        marker: String,
    },
    /// The run is continued (`resume`) or undone (`rollback`). `taken`: another control host has
    /// continued it from a replica, under this name.
    RunResumed {
        run: String,
        purpose: String,
        hawiz: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        taken: Option<String>,
    },
    /// The greeting of a node, or the reason why it cannot be reached.
    NodeSeen {
        node: String,
        boot: String,
        identity: Option<String>,
        #[serde(default)]
        unrecorded: Option<String>,
    },
    NodeUnreachable {
        node: String,
        why: String,
    },
    /// hawiz waits for the first answer of these nodes. None: it no longer waits. Only for views.
    Waiting {
        nodes: Vec<SilentNode>,
        /// What the operator can do if the node is lost.
        next: Option<NextStep>,
    },
    /// This run has locked the node.
    NodeLocked {
        node: String,
        /// The lock's generation. It identifies a stale lock of this invocation.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        generation: Option<String>,
    },
    /// Another run has locked the node.
    NodeHeld {
        node: String,
        holder: String,
    },
    /// The proof of a node. `again`: repeated right before an exclusive change.
    ProofTaken {
        node: String,
        proven: PeerStatus,
        again: bool,
    },
    StageStarted {
        stage: String,
        title: String,
        number: u32,
        of: u32,
    },
    StageSkipped {
        stage: String,
        title: String,
        reason: String,
        /// All of its steps are done already. Otherwise its condition is false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        already: bool,
    },
    Looked(LookTaken),
    /// The facts of the nodes were compared.
    Compared(Comparison),
    /// The data of the nodes was examined for a promotion.
    DataCompared(crate::data::DataComparison),
    /// The checks of the service were tried before a planned failover.
    ServiceTried {
        /// By the id of the step.
        results: BTreeMap<String, Reach>,
        /// The service had died on the source. There are no results then.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_down: bool,
    },
    /// The service has stopped or begun to answer, this long before the record.
    ServiceSeen {
        answers: bool,
        ago_ms: u64,
        /// It is the first result after a time in which no hawiz has watched.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        after_gap: bool,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        evidence: String,
    },
    /// The start on the target of a failover has failed, but clients may have written there before.
    TargetUsed {
        text: String,
    },
    /// A gate is asked. Views show it from the plan and the looks before it.
    GateAsked {
        stage: String,
    },
    /// `yes`, `no`, `dry`, `quit`, or the typed word.
    GateAnswered {
        stage: String,
        answer: String,
        by: AnsweredBy,
    },
    /// The gate of a stage was answered before the first change of a failover. When the stage begins,
    /// `gate-asked` and `gate-answered` follow with this answer, or with a new one if something differs.
    GateAnsweredEarly {
        stage: String,
        answer: String,
        by: AnsweredBy,
        /// The digest of the stage's commands.
        digest: String,
        /// The results behind the question: by step, whether it is to be done or true; by `$name`, a value.
        results: BTreeMap<String, String>,
    },
    /// The turn of a step begins. Only for views; it does not change the run's state.
    StepStarted {
        step: String,
        title: String,
        node: String,
        number: u32,
        of: u32,
    },
    /// On disk before the command is sent.
    StepIntent {
        step: String,
        title: String,
        node: String,
        attempt: u32,
        claim: Option<Claim>,
        before: Option<Value>,
        was: Option<LookAnswer>,
        /// The unit that it restarts was running.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        was_running: bool,
        /// `before` with references to its secrets, if it holds masked ones.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        named: Option<Word>,
    },
    /// One attempt has failed. Another one may follow.
    AttemptFailed {
        step: String,
        node: String,
        attempt: u32,
        of: u32,
        code: Option<i32>,
        why: String,
        tail: String,
        /// It changed nothing. Either the node reported that it never began, or, with a `code`, the
        /// change's own guard refused it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        never: bool,
    },
    /// Live output of a step. Only for views; the journal has the end of it.
    Output {
        step: String,
        node: String,
        stderr: bool,
        text: String,
    },
    /// The link was lost during a step, or hawiz ended ([`UNRECORDED`]). hawiz is finding out the
    /// result.
    LinkLost {
        step: String,
        node: String,
        why: String,
    },
    Captured {
        key: String,
        value: Value,
        /// The value with references to its secrets, if it holds masked ones. A resumed run
        /// restores them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        named: Option<Word>,
    },
    StepFinished {
        step: String,
        title: String,
        node: String,
        outcome: Outcome,
        attempts: u32,
        #[serde(default)]
        code: Option<i32>,
        /// The last lines of output, masked.
        #[serde(default)]
        tail: String,
        /// The playbook shows the output even after a success.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        show: bool,
        /// Milliseconds from the beginning of the step's turn to its end.
        took_ms: u64,
    },
    /// The operator's choice at the failure menu.
    Chosen {
        step: String,
        choice: String,
        reason: Option<String>,
    },
    /// A planned failover continues without its source, which must be fenced or attested.
    WentUnplanned {
        node: String,
        why: String,
    },
    /// An undo is about to run.
    UndoIntent {
        step: String,
        title: String,
        node: String,
        attempt: u32,
        claim: Option<Claim>,
    },
    UndoFinished {
        step: String,
        title: String,
        node: String,
        outcome: Outcome,
        #[serde(default)]
        tail: String,
    },
    /// The pending clean-ups of earlier runs, from the system record. Reported before anything is done.
    Owed {
        #[serde(rename = "debts")]
        clean_ups: Vec<PendingCleanUp>,
    },
    /// The system record was written on these nodes, but not on those, with the reasons.
    Registered {
        register: SystemRecord,
        nodes: Vec<String>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        missed: Vec<(String, String)>,
    },
    /// A message that belongs to no step: an override, a warning, a difference since the run began.
    Noted {
        text: String,
    },
    /// A successful check that belongs to no step.
    Confirmed {
        text: String,
    },
    /// The operator's answers since the last record took this long together.
    OperatorTime {
        took_ms: u64,
    },
    /// ^C, SIGTERM or SIGHUP, and the reaction to it.
    Interrupted {
        signal: String,
        then: String,
    },
    /// The last event of an invocation. `why`: why it ended early; `nodes`: the state of each node;
    /// `next`: the commands to continue.
    RunFinished {
        verdict: Verdict,
        exit: u8,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        why: Option<String>,
        nodes: Vec<(String, String)>,
        skipped: Vec<(String, String)>,
        next: Vec<NextStep>,
        /// `failover`: how long it took, and how long the service was down.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        service: Option<ServiceTime>,
        /// The writes that the run has given up, or may have: one statement for each node.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        loss: Vec<String>,
        /// Each change that the run has tried has failed, and its check has shown that nothing is left of it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        unchanged: bool,
        /// A rollback has left no change in place, and has failed all the same.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        all_undone: bool,
        /// Whether the run has changed a node, or may have. `None` in the journal of an earlier release.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        changed: Option<bool>,
    },
    /// An event of a newer hawiz with the same format. It is kept, but has no effect.
    #[serde(other)]
    Other,
}

impl Event {
    /// Whether nothing outside the journal happens before the next record. Then one sync to disk is
    /// enough for both: after a power failure of the control host, the nodes still know the results of
    /// their steps.
    pub fn is_synced_with_next(&self) -> bool {
        matches!(
            self,
            Event::NodeSeen { .. }
                | Event::ProofTaken { .. }
                | Event::StageStarted { .. }
                | Event::StageSkipped { .. }
                | Event::Looked(_)
                | Event::Compared(_)
                | Event::DataCompared(_)
                | Event::ServiceTried { .. }
                | Event::ServiceSeen { .. }
                | Event::Captured { .. }
                | Event::GateAnswered { .. }
                | Event::StepStarted { .. }
                | Event::StepFinished { .. }
                | Event::Confirmed { .. }
        )
    }
}
