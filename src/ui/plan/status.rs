//! The state of each step of a plan according to the results of checks, and their totals.
//!
//! Invariant: a step refuses only if its check is false and no change comes before it. An unknown result is never taken for a no.
//! Dry runs, gates and the exit code of a dry run use the same states.

use crate::ui::Observations;
use crate::ui::bookkeeping::{fixed_answer, has_no_object};
use crate::ui::labels::node_name;
use hawiz_core::plan::{Check, LookAnswer, LookPurpose, OnFailure, Plan, Proof, Stage, Step, StepKind};
use hawiz_core::records::active_node::{self, FailoverRefusal};
use hawiz_core::records::event::PeerStatus;
use serde::Serialize;

pub const NOT_CHECKED: &str = "not checked";

/// The totals of a dry run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct PlanSummary {
    pub stages: usize,
    /// Changes and manual steps that would be made.
    pub changes: usize,
    /// Changes that are already done.
    pub already: usize,
    /// Checks that are true.
    pub passed: usize,
    /// Checks that are false before any change: these refuse the run.
    pub refused: usize,
    /// Checks with an unknown result.
    pub unknown: usize,
    /// Checks that can be made only during the run.
    pub not_yet: usize,
    /// Peers that are not proven inactive.
    pub unproven: usize,
    /// Unreachable nodes that have steps.
    pub gone: usize,
    /// The failover's source is not the active node.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub misfit: bool,
}
impl PlanSummary {
    /// Whether nothing refuses: exit code 0 instead of 4.
    pub fn ready(&self) -> bool {
        self.refused == 0 && self.unproven == 0 && self.gone == 0 && !self.misfit
    }
}

/// The state of a step.
#[derive(Clone, Debug, PartialEq)]
pub enum StepStatus {
    /// No checks were made: `hawiz plan`.
    Planned,
    Passed,
    Refused,
    Doubt(String),
    Change,
    Already,
    NotYet,
    /// The condition of the step or its stage is false, or the check does not apply.
    Skipped,
}

/// The state of a step. `changed`: an earlier step would change something, so that *no* means only *not yet*.
pub fn step_status(step: &Step, looks: Option<&Observations>, changed: bool) -> StepStatus {
    let Some(looks) = looks else { return StepStatus::Planned };
    if looks.one(&step.instance, LookPurpose::When).is_some_and(|s| s.looked.answer == LookAnswer::No) {
        return if changed { StepStatus::NotYet } else { StepStatus::Skipped };
    }
    let done = match &step.what {
        StepKind::Check(check) => return check_state(step, check, looks, changed),
        StepKind::Change(c) => &c.done,
        StepKind::Manual(m) => &m.done,
    };
    if looks.is_finished(&step.instance) {
        return StepStatus::Already;
    }
    // A guard refuses. Its result is recorded only if no earlier step would change it.
    if looks.one(&step.instance, LookPurpose::Check).is_some_and(|s| s.looked.answer == LookAnswer::No) {
        return StepStatus::Refused;
    }
    match looks.one(&step.instance, LookPurpose::Before).map(|s| s.looked.answer) {
        Some(LookAnswer::Yes) => StepStatus::Already,
        Some(LookAnswer::CouldNotLook) if done.is_some() && !changed => {
            StepStatus::Doubt("could not be checked".into())
        }
        _ if node_name(&step.place).is_some_and(|n| looks.unreachable.contains_key(n)) => {
            StepStatus::Doubt("cannot be reached".into())
        }
        _ => StepStatus::Change,
    }
}

/// Like [`step_status`], but a check that is true now says nothing about the state after a change.
pub(crate) fn dry_run_status(plan: &Plan, step: &Step, looks: Option<&Observations>, changed: bool) -> StepStatus {
    match step_status(step, looks, changed) {
        _ if has_no_object(plan, step, looks) => StepStatus::Skipped,
        StepStatus::Passed if changed => StepStatus::NotYet,
        status => status,
    }
}

fn check_state(step: &Step, check: &Check, looks: &Observations, changed: bool) -> StepStatus {
    let all: Vec<LookAnswer> = looks.of(&step.instance, LookPurpose::Check).map(|s| s.looked.answer).collect();
    if all.is_empty() {
        if changed {
            return StepStatus::NotYet;
        }
        let gone = node_name(&step.place).is_some_and(|n| looks.unreachable.contains_key(n));
        return StepStatus::Doubt(if gone { "cannot be reached" } else { NOT_CHECKED }.into());
    }
    let comparison = looks.comparisons.iter().find(|comparison| comparison.step == step.instance);
    match comparison.map_or_else(|| check.combine(&all), |comparison| comparison.answer) {
        LookAnswer::Yes if !changed && does_not_apply(step, looks) => StepStatus::Skipped,
        LookAnswer::Yes => StepStatus::Passed,
        _ if changed || looks.awaited.contains(&step.instance) => StepStatus::NotYet,
        LookAnswer::No => StepStatus::Refused,
        LookAnswer::Unsettled => StepStatus::Doubt("not settled yet".into()),
        LookAnswer::CouldNotLook => StepStatus::Doubt("could not be checked".into()),
    }
}

/// Whether a check has found nothing to check on each node where it is true.
pub(crate) fn does_not_apply(step: &Step, looks: &Observations) -> bool {
    let mut true_ones =
        looks.of(&step.instance, LookPurpose::Check).filter(|it| it.looked.answer == LookAnswer::Yes).peekable();
    true_ones.peek().is_some() && true_ones.all(|it| it.looked.does_not_apply())
}

/// Counts the steps of a plan without printing it, for the exit code.
pub fn summarize(plan: &Plan, looks: Option<&Observations>) -> PlanSummary {
    let mut tally = PlanSummary::new(plan, looks);
    let early = plan.preflight_set();
    let mut changed = false;
    for stage in &plan.stages {
        if stage_skipped(stage, looks) {
            continue;
        }
        if stage_done(stage, looks) {
            tally.already += stage.steps.len();
            continue;
        }
        for step in &stage.steps {
            tally.count(step, &dry_run_status(plan, step, looks, changed && !early.has(step)), &mut changed);
        }
    }
    tally
}

impl PlanSummary {
    /// The totals before the first step.
    pub(crate) fn new(plan: &Plan, looks: Option<&Observations>) -> PlanSummary {
        let has_steps = |n: &str| plan.steps().any(|s| !s.if_reachable && node_name(&s.place).is_some_and(|m| m == n));
        let gone = looks.map_or(0, |l| l.unreachable.keys().filter(|n| has_steps(n)).count());
        let misfit = looks.is_some_and(|l| role_mismatch(plan, l).is_some());
        PlanSummary {
            stages: plan.stages.len(),
            unproven: unproven_peers(plan, looks),
            gone,
            misfit,
            ..PlanSummary::default()
        }
    }
    pub(crate) fn count(&mut self, step: &Step, state: &StepStatus, changed: &mut bool) {
        match state {
            StepStatus::Planned if step.is_change() => self.changes += 1,
            StepStatus::Planned => self.not_yet += 1,
            StepStatus::Passed => self.passed += 1,
            StepStatus::Refused if step.on_failure == OnFailure::Continue => self.unknown += 1,
            StepStatus::Refused => {
                self.refused += 1;
                *changed |= step.is_change();
            }
            StepStatus::Doubt(_) => {
                self.unknown += 1;
                self.changes += usize::from(step.is_change());
            }
            StepStatus::Change => {
                self.changes += 1;
                *changed = true;
            }
            StepStatus::Already => self.already += 1,
            StepStatus::NotYet if step.is_change() => self.changes += 1,
            StepStatus::NotYet => self.not_yet += 1,
            StepStatus::Skipped => {}
        }
    }
}

/// The number of peers that are not proven inactive.
pub(crate) fn unproven_peers(plan: &Plan, looks: Option<&Observations>) -> usize {
    let Some(looks) = looks else { return 0 };
    let proven = |node: &str| {
        matches!(looks.proofs.get(node), Some((PeerStatus::LookedAt | PeerStatus::Attested | PeerStatus::Fenced(_), _)))
    };
    proofs(plan).iter().filter(|p| !proven(&p.node)).count()
}

/// The proofs that are needed before the first change. None if no node is made active.
pub(crate) fn proofs(plan: &Plan) -> Vec<&Proof> {
    plan.initial_proofs()
}

/// The proof of a failover's source, if it comes before this stage: the first one of the target's activation.
pub(crate) fn proof_before(plan: &Plan, stage: usize) -> Option<&Proof> {
    let of = |s: &Stage| s.of.is_some() && s.of == plan.target;
    let first = plan.stages.iter().position(of) == Some(stage);
    plan.proof.iter().find(|p| first && plan.activates && plan.is_source(&p.node))
}

/// Why the failover does not fit the state of its nodes, with the remedy.
pub(crate) fn role_mismatch(plan: &Plan, looks: &Observations) -> Option<FailoverRefusal> {
    let seen: Vec<(String, PeerStatus)> = plan
        .role_proofs()
        .iter()
        .filter_map(|p| Some((p.node.clone(), looks.proofs.get(&p.node)?.0.clone())))
        .collect();
    if seen.is_empty() { None } else { active_node::check_failover(plan, &seen, None).err() }
}

pub(crate) fn stage_skipped(stage: &Stage, looks: Option<&Observations>) -> bool {
    let condition = looks.and_then(|l| l.one(&stage.id, LookPurpose::When));
    condition.is_some_and(|s| s.looked.answer == LookAnswer::No) || stage_applies(stage, looks) == Some(false)
}

/// The [`fixed_answer`] of its condition.
pub(crate) fn stage_applies(stage: &Stage, looks: Option<&Observations>) -> Option<bool> {
    let condition = stage.preconditions().find(|(.., purpose)| *purpose == LookPurpose::When);
    fixed_answer(condition.map(|(look, ..)| look), looks)
}

/// Whether the check `done` of the stage is true.
pub(crate) fn stage_done(stage: &Stage, looks: Option<&Observations>) -> bool {
    looks.and_then(|l| l.one(&stage.id, LookPurpose::Before)).is_some_and(|s| s.looked.answer == LookAnswer::Yes)
}

/// The state of a check that proves a peer inactive.
pub(crate) fn proof_state(step: &Step, looks: Option<&Observations>) -> StepStatus {
    match looks.and_then(|l| l.one(&step.instance, LookPurpose::Proof)).map(|s| s.looked.answer) {
        Some(LookAnswer::Yes) => StepStatus::Passed,
        Some(LookAnswer::No) => StepStatus::Refused,
        Some(LookAnswer::Unsettled) => StepStatus::Doubt("not settled yet".into()),
        _ => StepStatus::Doubt("could not be checked".into()),
    }
}

/// The answer of an early check has the values that the run will capture at its turn. Otherwise it asks again.
pub(crate) fn with_early_values(plan: &Plan, looks: &Observations) -> Observations {
    let mut looks = looks.clone();
    let early = plan.preflight_set();
    for step in plan.steps().filter(|step| (step.only_early || early.has(step)) && !step.capture.is_empty()) {
        let answers: Vec<_> = looks.of(&step.instance, LookPurpose::Check).map(|look| look.looked.clone()).collect();
        let [answer] = answers.as_slice() else { continue };
        let words: Vec<&str> = answer.evidence.split_whitespace().collect();
        if answer.answer == LookAnswer::Yes && words.len() == step.capture.len() {
            for ((_, key), word) in step.capture.iter().zip(words) {
                looks.values.entry(key.clone()).or_insert_with(|| word.into());
            }
        }
    }
    looks
}
