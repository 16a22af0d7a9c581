//! Tracks which gates an invocation has asked, and the check results on which the answers were based.

use crate::Context;
use hawiz_core::plan::{Gate, Stage};
use hawiz_core::question::Question;
use hawiz_core::shell::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The state of a stage's gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GateState {
    NotAsked,
    /// The checks found the next changes done. The gate is asked before the first one that is needed.
    Deferred,
    Passed,
}

/// The results behind a question: by step instance, one of the words below; by `$name`, a value.
pub(crate) type GateResults = BTreeMap<String, String>;

/// What this invocation knows about the gates of later stages.
#[derive(Default)]
pub(crate) struct EarlyQuestions {
    /// They were asked.
    pub asked: bool,
    /// A gate was answered in this invocation.
    pub has_answer: bool,
    /// Stages with an answer that counts in this invocation.
    pub answered: BTreeSet<String>,
    /// Minor changes that the operator has agreed to at the gate of a later stage.
    pub agreed: BTreeSet<String>,
    /// Checks of later stages that were true before the first change.
    pub checks: BTreeSet<String>,
    /// The values that these checks printed. The run captures them at their turn, when they may differ.
    pub values: BTreeMap<String, Value>,
    /// The results behind the gate of the current stage.
    pub results: GateResults,
    /// A preview has met its deadline: see [`super::preview`].
    pub was_preview_late: bool,
    pub forecast: super::preview::Forecast,
    /// What the fence devices said last: a note if the power is off already.
    pub power_off: Option<String>,
    /// What the first question that an operator answers says about the others.
    pub overview: Vec<String>,
    /// That question also says if the run cuts the operator's login.
    pub reminder: Option<String>,
}

/// The question about a stage. The view adds the text.
pub(crate) fn gate_question(stage: &Stage, lines: Vec<String>) -> Question {
    let gate = if stage.gate == Gate::Open { Gate::Ask } else { stage.gate.clone() };
    Question::Gate { stage: stage.id.clone(), gate, digest: stage.digest.clone(), lines, view: Vec::new() }
}

/// Whether a stage of a failover that has begun passes its gate whatever its checks say: it has no
/// question, or `--yes` or the answers file would answer it again. Checks for that gate would only
/// prolong the outage.
pub(crate) fn is_gate_settled(cx: &Context, stage: &Stage) -> bool {
    let early = &cx.run.position.early;
    let is_prepared =
        || early.answered.contains(&stage.id) && cx.run.prompter.has_prepared(&gate_question(stage, Vec::new()));
    cx.run.plan.failover.is_some() && early.asked && (stage.gate == Gate::Open || is_prepared())
}
