//! Uses a step's own check to find out whether the step left anything to undo, and whether its undo worked.
//!
//! A failed change may have changed nothing. Its undo would then change something that this run
//! never touched.
//!
//! Invariant: a change that is known to have changed something is undone.
//! Invariant: a failed change is undone unless its check gives the same answer as before it.
//! Invariant: *as it was before* is reported only if the check prints the same as before the
//! change.

use super::attempt::Attempt;
use crate::run::reply::LookResult;
use crate::{Context, EngineResult};
use hawiz_core::catalog::Note;
use hawiz_core::plan::{ExitMeaning, Look, LookAnswer, LookPurpose, Plan, Step, StepKind, Undo};
use hawiz_core::records::event::{Outcome, PeerStatus};
use hawiz_core::records::run_state::{RunState, StepState, notes};
use hawiz_core::shell::Value;
use std::time::Duration;

/// How many missing lines are listed.
const SHOWN: usize = 3;
/// The answer of a step's check before its undo.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Remains {
    /// The change is there, or its check cannot tell.
    Effect,
    /// The change is not there, but other effects of it may be.
    Unclear,
    Nothing,
}

/// Whether the check prints everything that the undo must restore, one item a line.
fn prints_full_state(step: &Step) -> bool {
    matches!(&step.what, StepKind::Change(c) if c.kind.prints_full_state())
}

/// Whether the check says *no* with the same output as before the change.
pub(crate) fn as_before(cx: &Context, step: &Step, result: &LookResult) -> bool {
    result.answer == LookAnswer::No && prints_as_before(&cx.run.state, step, &result.output)
}

pub(crate) fn prints_as_before(state: &RunState, step: &Step, output: &Value) -> bool {
    // Old records of manual steps hold no output.
    state.steps.get(&step.instance).and_then(|s| s.state_before()).is_none_or(|before| before == output)
}

/// Finds out whether a step has left anything to undo.
pub(crate) fn left(cx: &mut Context, step: &Step, node: &str) -> EngineResult<Remains> {
    let Some((_, Some(done))) = undo_and_check(cx, step) else { return Ok(Remains::Effect) };
    // A reload that has failed may have stopped the service, and its check is then as false as before.
    if cx.run.state.is_to_be_refreshed(step) {
        return Ok(Remains::Unclear);
    }
    // With a time limit, a unit that is still starting is not waited for: it needs its undo.
    let result = match cx.run.options.rollback_after {
        Some(_) => cx.nodes.look(cx.run, step, node, done, LookPurpose::Undone)?,
        None => cx.nodes.look_until(cx.run, step, node, done, LookPurpose::Undone, Duration::ZERO)?,
    };
    if result.answer != LookAnswer::No {
        return Ok(Remains::Effect);
    }
    if !as_before(cx, step, &result) {
        return Ok(Remains::Unclear);
    }
    let is_trusted = cx.run.state.steps.get(&step.instance).is_none_or(|s| can_check_spare_undo(cx.run.plan, step, s));
    Ok(if is_trusted { Remains::Nothing } else { Remains::Unclear })
}

/// Whether the undo of a step is left out if its check answers as it did before the change.
///
/// A playbook's own check may not see everything that its change does. It is trusted only if
/// the change itself reported a failure. It is not trusted after a success, after an exit
/// code 0 without effect, after an abort, or after a rollback has seen the change, unless it has seen
/// the change go after an undo.
pub fn can_check_spare_undo(plan: &Plan, step: &Step, s: &StepState) -> bool {
    let is_by_hand = s.undo.iter().any(|undo| undo.ended && undo.claim.is_none());
    // A temporary change, such as a login, may be what the check needs.
    let mut earlier = plan.steps().take_while(|other| other.instance != step.instance);
    let may_be_blind = earlier.any(|other| other.temporary);
    let has_gone = s.was_seen_by_rollback && s.undo.iter().any(|undo| undo.ended) && !may_be_blind;
    let is_of_catalog = step.done().is_some_and(|done| done.reading == ExitMeaning::Catalog);
    is_of_catalog || is_by_hand || has_gone || !(s.was_seen() || s.halfway)
}

/// Failed steps that left nothing behind. Their undo needs no question.
pub(crate) fn steps_without_effect(cx: &mut Context, steps: &[&Step]) -> EngineResult<Vec<String>> {
    let mut ineffective = Vec::new();
    for step in steps {
        let Some(s) = cx.run.state.steps.get(&step.instance) else { continue };
        let node = s.node.clone();
        let needs = !matches!(undo_and_check(cx, step), Some((Undo::None(_), _)) | None);
        if needs
            && cx.nodes.skip_if_unreachable(cx.run, step).is_none()
            && cx.run.plan.lost_node() != Some(&node)
            && !s.was_done()
            && s.unfinished_undo().is_none()
            && left(cx, step, &node)? == Remains::Nothing
        {
            ineffective.push(step.instance.clone());
        }
    }
    Ok(ineffective)
}

/// After a successful undo: the change must be gone, and the state before it must be restored.
pub(crate) fn verify_restored(
    cx: &mut Context,
    step: &Step,
    node: &str,
    done: &Look,
    undo: &Attempt,
) -> EngineResult<Outcome> {
    let since = cx.run.clock.now();
    // Something else has changed it since. The undo left that alone and printed a note.
    let noted = notes(&undo.tail()).next().is_some();
    loop {
        let time_left = step.within.saturating_sub(cx.run.clock.now().saturating_sub(since));
        let result = look_until_false(cx, step, node, done, time_left)?;
        if result.answer != LookAnswer::No {
            return Ok(match result.nothing_to_do {
                true => Outcome::Undone,
                false => {
                    Outcome::UndoFailed(format!("the undo ran, but the change is still in place: {}", result.summary()))
                }
            });
        }
        let missing = if noted { Vec::new() } else { missing_lines(cx, step, &result) };
        if missing.is_empty() {
            return Ok(Outcome::Undone);
        }
        if cx.run.clock.now().saturating_sub(since) >= step.within || cx.run.stop_now_requested() {
            let why = format!("the undo ran, but did not restore everything; missing: {}", list_missing(&missing));
            return Ok(Outcome::UndoFailed(why));
        }
        cx.run.clock.sleep(step.every.max(Duration::from_millis(50)));
    }
}

/// After a repeated restart: the unit must run.
pub(crate) fn verify_restarted(cx: &mut Context, step: &Step, node: &str) -> EngineResult<Outcome> {
    let Some(runs) = unit_runs(step) else { return Ok(Outcome::Undone) };
    let result = cx.nodes.look_until(cx.run, step, node, runs, LookPurpose::Verify, step.within)?;
    Ok(match result.answer {
        LookAnswer::Yes => Outcome::Undone,
        _ => Outcome::UndoFailed(format!("the restart ran, but the unit does not run: {}", result.summary())),
    })
}

/// The check that the unit of a repeated restart runs.
pub(crate) fn unit_runs(step: &Step) -> Option<&Look> {
    step.verify().first().filter(|_| step.is_repeated_restart())
}

/// Records a failed undo. `remaining`: the answer of the step's check before it.
pub(crate) fn judge_failed_undo(
    cx: &mut Context,
    step: &Step,
    node: &str,
    remains: Remains,
    why: String,
) -> EngineResult<Outcome> {
    let done = undo_and_check(cx, step).and_then(|(_, done)| done);
    let failed = !cx.run.state.steps.get(&step.instance).is_some_and(StepState::was_seen);
    let (result, missing) = match done.filter(|_| remains == Remains::Unclear) {
        Some(done) => {
            let result = cx.nodes.look(cx.run, step, node, done, LookPurpose::Undone)?;
            let missing = missing_lines(cx, step, &result);
            (Some(result), missing)
        }
        None => (None, Vec::new()),
    };
    let is_repeated = cx.run.state.steps.get(&step.instance).is_some_and(|s| s.undo.len() > 1);
    Ok(match result {
        _ if cx.run.state.is_to_be_refreshed(step) && done.is_some() => Outcome::UndoFailed(why),
        // No check can see that the operator has undone it by hand, and the earlier steps wait for that.
        None if done.is_none() && is_repeated && cx.run.prompter.is_interactive() => ask_about_undo(cx, step, why)?,
        Some(result) if failed && as_before(cx, step, &result) => nothing_to_undo(),
        Some(result) if as_before(cx, step, &result) => judge_vanished_change(cx, step, &why)?,
        Some(result) if failed && result.answer == LookAnswer::No && missing.is_empty() => undecided_undo(&why),
        Some(_) if !missing.is_empty() => {
            Outcome::UndoFailed(format!("{why}; not fully restored: {} is missing", list_missing(&missing)))
        }
        None if failed && done.is_none() => undecided_undo(&why),
        _ => Outcome::UndoFailed(why),
    })
}

/// The undo of a change that had succeeded has failed, and its check finds nothing of it. Somebody may have removed it,
/// or the check fails for the same reason as the undo. Only an operator can tell.
fn judge_vanished_change(cx: &mut Context, step: &Step, why: &str) -> EngineResult<Outcome> {
    let why = format!("{why}; its check no longer finds the change, but may be failing for the same reason");
    if !cx.run.prompter.is_interactive() {
        return Ok(Outcome::UndoFailed(format!(
            "{why}. If the change is gone, run the rollback on a terminal and confirm that"
        )));
    }
    ask_about_undo(cx, step, why)
}

fn ask_about_undo(cx: &mut Context, step: &Step, why: String) -> EngineResult<Outcome> {
    Ok(match cx.run.ask_whether_it_happened(step, &format!("its undo: {why}"))? {
        Some(true) => Outcome::Undone,
        Some(false) | None => Outcome::UndoFailed(why),
    })
}

/// Lines that the check printed before the change and does not print now, masked.
fn missing_lines(cx: &Context, step: &Step, result: &LookResult) -> Vec<String> {
    let before = cx.run.state.steps.get(&step.instance).and_then(|s| s.state_before());
    let Some(before) = before.filter(|_| prints_full_state(step)) else { return Vec::new() };
    let lines = |text: &[u8]| text.split(|b| *b == b'\n').map(<[u8]>::to_vec).collect::<Vec<_>>();
    let now = lines(&result.output.0);
    let missing = lines(&before.0).into_iter().filter(|line| !line.is_empty() && !now.contains(line));
    missing.map(|line| cx.run.secrets.mask_text(&String::from_utf8_lossy(&line))).collect()
}

/// The final report for a node on which all changes of this run were undone.
pub(crate) fn describe_rollback(cx: &Context, node: &str) -> String {
    // The proof at the end of a rollback sees more than a check of the playbook's own.
    let has_own_check = |s: &Step| {
        undo_and_check(cx, s).and_then(|(_, done)| done).is_none_or(|done| done.reading == ExitMeaning::Script)
    };
    let undone = |s: &Step| cx.run.state.steps.get(&s.instance).is_some_and(|s| s.node == node && s.undone.is_some());
    let is_target = cx.run.plan.undone.as_ref().is_some_and(|has_own_check| has_own_check.node == node);
    if let Some(PeerStatus::Active(why)) = cx.prover.status.get(node)
        && is_target
        && active_before(cx) == (false, false)
        && cx.run.plan.steps().any(|s| undone(s) && has_own_check(s))
    {
        return format!("undone, but not inactive: {why}");
    }
    let unseen = |step: &&Step| {
        let s = cx.run.state.steps.get(&step.instance).filter(|s| s.node == node);
        let undone = s.is_some_and(|s| s.undone == Some(Outcome::Undone));
        undone && step.done().is_none() && !step.is_repeated_restart()
    };
    let unseen: Vec<String> = cx.run.plan.steps().filter(unseen).map(|s| format!("`{}`", cx.run.title(s))).collect();
    // A host that has not heard that an address is back will learn it soon. All other notes of
    // an undo are lasting differences.
    let steps = cx.run.state.steps.values().filter(|s| s.node == node && s.undone == Some(Outcome::Undone));
    let differences: Vec<&str> = steps.flat_map(|s| &s.noted).filter_map(|line| Note::read(line)?.lasting()).collect();
    let was_kept = |step: &Step| matches!(cx.run.state.undo_of(step), Some(Undo::None(_))) && cx.run.was_tried(step);
    let has_own_data = is_target && cx.run.history().transfers().any(was_kept);
    let has_run_here = |step: &&Step| {
        // A command that has failed may have made a part of its change.
        let has_run =
            |s: &StepState| s.started_attempts() > 0 && matches!(s.outcome, Some(Outcome::Done | Outcome::Failed(_)));
        cx.run.state.steps.get(&step.instance).is_some_and(|s| s.node == node && has_run(s))
    };
    // A reload or a wait leaves nothing behind. A script may, and a restart may have failed or have read other files.
    let may_last = |step: &Step| match &step.what {
        StepKind::Change(change) if change.kind.is_script() || change.kind.restarts_service() => true,
        StepKind::Change(change) if change.kind.only_waits() => false,
        _ => step.done().is_some(),
    };
    let kept = cx.run.plan.steps().filter(has_run_here).filter(|step| was_kept(step) && may_last(step));
    let kept: Vec<String> = kept.map(|step| format!("`{}`", cx.run.title(step))).collect();
    match unseen.as_slice() {
        [] if cx.run.position.may_lack_data.as_deref() == Some(node) => "undone, but it may have lost data".into(),
        [] if !differences.is_empty() => {
            format!("undone, but not fully restored: {}", differences.join("; "))
        }
        [] if is_target && cx.run.history().has_promoted_standby() => {
            "undone, except for what clients may have written there".into()
        }
        [] if has_own_data => "undone; it keeps the data that it got in this run".into(),
        [] if !kept.is_empty() => format!("undone, except for what has no undo: {}", kept.join(", ")),
        [] => "as it was before this run".into(),
        [one] => format!("undone; not verified, because {one} has no `done` check"),
        more => format!("undone; not verified, because these have no `done` check: {}", more.join(", ")),
    }
}

/// The outcome of an undo that is not needed.
pub(crate) fn nothing_to_undo() -> Outcome {
    Outcome::Skipped("there is nothing to undo; its check gives the same result as before the change".into())
}

/// The outcome if it is unknown whether a step has left anything behind.
fn undecided_undo(why: &str) -> Outcome {
    Outcome::UndoFailed(format!("the step had failed; its undo failed too ({why}): check by hand"))
}

fn list_missing(lines: &[String]) -> String {
    let more = lines.len().saturating_sub(SHOWN);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    format!("{}{more}", lines[..lines.len().min(SHOWN)].iter().map(|l| format!("`{l}`")).collect::<Vec<_>>().join(", "))
}

/// Repeats a check until it is false, for as long as a change has to take effect.
pub(crate) fn look_until_false(
    cx: &mut Context,
    step: &Step,
    node: &str,
    done: &Look,
    within: Duration,
) -> EngineResult<LookResult> {
    let since = cx.run.clock.now();
    loop {
        let result = cx.nodes.look(cx.run, step, node, done, LookPurpose::Undone)?;
        let spent = cx.run.clock.now().saturating_sub(since);
        if result.answer == LookAnswer::No || result.nothing_to_do || spent >= within || cx.run.stop_now_requested() {
            return Ok(result);
        }
        cx.run.clock.sleep(step.every.min(within.saturating_sub(spent).max(Duration::from_millis(50))));
    }
}

/// Whether the node had an exclusive resource before this run, so that its undo stops nothing;
/// and whether a service ran there.
pub(crate) fn active_before(cx: &Context) -> (bool, bool) {
    let was_done = |s: &&Step| matches!(cx.run.state.outcome(&s.instance), Some(Outcome::Already));
    let starts_service = |s: &Step| matches!(&s.what, StepKind::Change(c) if c.kind.starts_service());
    let steps = || cx.run.plan.steps().filter(was_done);
    (steps().any(|s| s.exclusive), steps().any(starts_service))
}

/// The undo of a step in this run, and the check that must be false after it. A repeated restart has none.
pub(crate) fn undo_and_check<'s>(cx: &Context, step: &'s Step) -> Option<(&'s Undo, Option<&'s Look>)> {
    Some((cx.run.state.undo_of(step)?, step.done().filter(|_| !step.is_repeated_restart())))
}

pub(crate) fn undone_of<'c>(cx: &'c Context, step: &Step) -> Option<&'c Outcome> {
    cx.run.state.steps.get(&step.instance)?.undone.as_ref()
}
