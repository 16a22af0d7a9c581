//! Walks one stage: its conditions, its steps and its gate.

use crate::checks::{at_once, check, look_ahead, skip};
use crate::command::finished;
use crate::data;
use crate::gates::{early, failover, gate};
use crate::observe::outage;
use crate::run::answers::{Freshness, Subject};
use crate::run::questions::GateState;
use crate::step::together;
use crate::{Context, EngineResult};
use hawiz_core::plan::{Gate, LookPurpose, Stage, Step};
use hawiz_core::records::event::{Event, Outcome};

/// A stage that has begun.
pub(super) struct OpenStage {
    is_pending: Vec<bool>,
    next_step: usize,
}

pub(super) fn walk_stage(cx: &mut Context, n: usize) -> EngineResult {
    open_stage(cx, n)?.map_or(Ok(()), |mut open| walk_steps(cx, n, &mut open, usize::MAX, None).map(drop))
}

/// `None` if nothing of the stage is to be done.
pub(super) fn open_stage(cx: &mut Context, n: usize) -> EngineResult<Option<OpenStage>> {
    let plan = cx.run.plan;
    let stage = &plan.stages[n];
    let first: usize = plan.stages[..n].iter().map(|s| s.steps.len()).sum();
    cx.run.position.step_number = first as u32;
    let is_skipped =
        cx.run.state.skipped_stages.contains_key(&stage.id) && !cx.run.position.repeated.contains(&stage.id);
    if is_skipped && cx.run.has_later_stage_started(n) {
        return Ok(None);
    }
    let is_pending: Vec<bool> =
        stage.steps.iter().enumerate().map(|(i, s)| !cx.run.is_finished(first + i, s)).collect();
    if !is_pending.contains(&true) {
        return Ok(None);
    }
    failover::before_target_activation(cx, stage)?;
    if skip_stage_if_unneeded(cx, stage)? {
        return Ok(None);
    }
    let has_gate = stage.gate != Gate::Open && !cx.run.state.early_answers.contains_key(&stage.id);
    if has_gate && stage.steps.iter().any(Step::is_change) {
        outage::report_outage(cx)?;
    }
    let (number, of) = (n as u32 + 1, plan.stages.len() as u32);
    cx.run.record(Event::StageStarted { stage: stage.id.clone(), title: stage.title.clone(), number, of })?;
    (cx.run.position.stage, cx.run.position.gate) = (n, GateState::NotAsked);
    Ok(Some(OpenStage { is_pending, next_step: 0 }))
}

/// Returns `false` before a change or a gate whose index in the plan is `first_held` or more, and while the change with the
/// index `in_background` runs.
pub(super) fn walk_steps(
    cx: &mut Context,
    n: usize,
    open: &mut OpenStage,
    first_held: usize,
    in_background: Option<usize>,
) -> EngineResult<bool> {
    let plan = cx.run.plan;
    let stage = &plan.stages[n];
    let first: usize = plan.stages[..n].iter().map(|s| s.steps.len()).sum();
    for (i, step) in stage.steps.iter().enumerate().skip(open.next_step) {
        open.next_step = i;
        cx.run.position.step_number = (first + i) as u32 + 1;
        if !open.is_pending[i] || cx.together.is_finished(step) {
            continue;
        }
        cx.run.stop_if_interrupted()?;
        if let Some(why) = cx.run.skip_if_attested(step) {
            finished::skip_step(cx, step, Outcome::Skipped(why))?;
            continue;
        }
        if let Some(why) = cx.nodes.skip_if_unreachable(cx.run, step) {
            finished::skip_step(cx, step, Outcome::LeftOut(why))?;
            continue;
        }
        if !step.is_change() {
            match skip::skip_reason(cx, step)? {
                Some(outcome) => finished::skip_step(cx, step, outcome)?,
                None => {
                    if !cx.run.knows(Subject::Early(step.instance.clone()), Freshness::Any) && !at_once::ask(cx, i) {
                        look_ahead::look_ahead_from(cx, &step.place, i + 1, 0);
                    }
                    check::check(cx, step)?
                }
            }
            continue;
        }
        data::proof::before_questions(cx)?;
        if first + i >= first_held {
            return Ok(false);
        }
        if is_power_cut_already(cx, step) {
            finished::skip_step(cx, step, Outcome::Already)?;
            continue;
        }
        // A step that is already running needs no gate. The gate is asked before anything else
        // starts.
        let is_running = cx.run.state.unfinished_claim(&step.instance).is_some();
        if !is_running {
            gate::ask_if_needed(cx, i)?;
        }
        if in_background == Some(first + i) && together::start_ahead(cx, step)? {
            return Ok(false);
        }
        together::change_steps(cx, &stage.steps[i..])?;
    }
    open.next_step = stage.steps.len();
    // The gate of a stage without changes is asked last, with the results of its checks.
    if stage.gate != Gate::Open
        && !stage.steps.iter().any(Step::is_change)
        && !cx.run.state.gates.contains_key(&stage.id)
    {
        data::proof::before_questions(cx)?;
        if first_held == 0 {
            return Ok(false);
        }
        let took = early::pass_gate(cx)?;
        gate::refresh_if_old(cx, took)?;
    }
    Ok(true)
}

/// Whether another system has made this change of the fencing a moment ago. The checks of the fence device still follow.
fn is_power_cut_already(cx: &Context, step: &Step) -> bool {
    let (plan, position) = (cx.run.plan, &cx.run.position);
    let Some(fence) = plan.lost_node().and_then(|lost| plan.fence_of(lost)) else { return false };
    let is_checked = plan.steps().any(|other| !other.is_change() && fence.steps.last() == Some(&other.instance));
    position.others.have_fenced && !position.is_resumed && is_checked && fence.steps.contains(&step.instance)
}

/// Checks the conditions before a stage's gate. Returns `true` if the stage was skipped.
fn skip_stage_if_unneeded(cx: &mut Context, stage: &Stage) -> EngineResult<bool> {
    // For a stage that has begun, the journal decides.
    if cx.run.state.has_started(stage) {
        return Ok(false);
    }
    for (look, place, purpose) in stage.preconditions() {
        cx.nodes.choose_node(cx.run, place)?;
        let Some(node) = cx.run.resolve_location(place) else {
            if purpose == LookPurpose::Before {
                // Each step checks for itself whether it is already done.
                continue;
            }
            let outcome = || Outcome::LeftOut("the node on which to check its condition is not known".into());
            stage.steps.iter().try_for_each(|step| finished::skip_step(cx, step, outcome()))?;
            return Ok(true);
        };
        if let Some(reason) = skip::stage_skip_reason(cx, stage, look, node, purpose)? {
            let (stage, title, already) = (stage.id.clone(), stage.title.clone(), purpose == LookPurpose::Before);
            cx.run.record(Event::StageSkipped { stage, title, reason, already })?;
            return Ok(true);
        }
    }
    Ok(false)
}
