//! The final checks: is everything that the run changed, or found done, still as it should be?
//!
//! Invariant: before the verdict, the checks of all finished changes are repeated in parallel. So are those of changes and
//! stages that were skipped as unnecessary.
//! Invariant: a change that a later step reversed is not checked, and neither is one that only waits.
//! Invariant: a change without a check is never reported as verified.
//!
//! A service can die seconds after its step was verified.

use super::handover;
use crate::command::finished;
use crate::run::lasting::reversed_steps;
use crate::run::preview::PRECONDITION_DEADLINE;
use crate::run::reply::{LookRequest, LookResult, undecided_reason};
use crate::{Context, EngineResult, Halt};
use hawiz_core::plan::{Look, LookAnswer, LookPurpose, OnFailure, Phase, Stage, Step};
use hawiz_core::records::event::{Event, Outcome};
use std::collections::BTreeSet;
use std::time::Duration;

/// A failed check is repeated for this long: a later step may have just reloaded the service.
const AT_MOST: Duration = Duration::from_secs(10);

/// The looks that must be true for a step with this outcome.
pub(crate) fn expected<'p>(step: &'p Step, outcome: Option<&Outcome>) -> Vec<(&'p Look, LookPurpose)> {
    let done = |purpose: LookPurpose| step.done().into_iter().map(move |look| (look, purpose));
    match outcome {
        Some(Outcome::Done) => {
            done(LookPurpose::After).chain(step.verify().iter().map(|l| (l, LookPurpose::Verify))).collect()
        }
        Some(Outcome::Already) => done(LookPurpose::Before).collect(),
        Some(Outcome::Skipped(_)) if step.implied_by.is_some() => done(LookPurpose::Before).collect(),
        _ => Vec::new(),
    }
}

/// A check of a finished step that is not true.
struct Difference<'a> {
    step: &'a Step,
    node: String,
    result: LookResult,
}

/// Repeats the checks of all finished changes. A step whose check is now false is recorded as
/// failed, so that a resume repeats it.
pub(crate) fn recheck_changes(cx: &mut Context) -> EngineResult {
    if !cx.run.state.has_changed_anything() {
        return Ok(());
    }
    let since = cx.run.working_time();
    let differences = find_differences(cx)?;
    if !differences.is_empty() {
        // The wait was interrupted, so the results do not count.
        cx.run.stop_if_interrupted()?;
    }
    let (mut failures, mut doubts): (Vec<String>, Vec<String>) = (Vec::new(), Vec::new());
    let mut once = BTreeSet::new();
    for Difference { step, node, result } in differences {
        // A step with two false checks fails once.
        if !once.insert(&step.instance) || explains(cx, step, &node, &result)? {
            continue;
        }
        let title = cx.run.title(step);
        if result.answer == LookAnswer::No {
            let why = format!("it was done, but is no longer in effect: {}", result.summary());
            finished::finish_step(cx, step, &node, Outcome::Failed(why), result.reply.code, String::new(), since)?;
            let failure = format!("`{title}` was done on {node}, but is no longer in effect: {}", result.summary());
            failures.extend((step.on_failure != OnFailure::Continue).then_some(failure));
            continue;
        }
        let text = format!("cannot tell whether `{title}` is still in effect on {node}: {}", undecided_reason(&result));
        match step.on_failure {
            OnFailure::Continue => {
                cx.run.position.unverified.insert(step.instance.clone());
                cx.run.record(Event::Noted { text })?
            }
            _ => doubts.push(text),
        }
    }
    failures.extend(recheck_skipped_stages(cx)?.into_iter().map(|(_, text)| text));
    let why = [&doubts[..], &failures[..]].concat().join("; ");
    match (doubts.is_empty(), failures.is_empty()) {
        (true, true) => Ok(()),
        (true, false) => Err(Halt::Failed(why)),
        (false, _) => Err(Halt::Unknown(why)),
    }
}

/// Takes the looks of all lasting changes until they are true or their time is over.
fn find_differences<'a>(cx: &mut Context<'_, 'a>) -> EngineResult<Vec<Difference<'a>>> {
    let mut remaining = Vec::new();
    for step in lasting_changes(cx).into_iter().filter(|step| !step.only_waits()) {
        let Some(node) = cx.run.resolve_location(&step.place) else { continue };
        let looks = expected(step, cx.run.state.outcome(&step.instance));
        remaining.extend(looks.into_iter().map(|(look, purpose)| (step, node.clone(), look, purpose)));
    }
    let started_at = cx.run.clock.now();
    let mut differences = Vec::new();
    while !remaining.is_empty() {
        let asked_at = cx.run.clock.now();
        let requests =
            remaining.iter().map(|(step, node, look, purpose)| cx.run.look_request(step, node, look, *purpose));
        let requests = requests.collect();
        let results = cx.nodes.look_all(cx.run, requests)?;
        let [spent, took] = cx.run.elapsed([started_at, asked_at]);
        let mut again = Vec::new();
        let mut wait = AT_MOST;
        for ((step, node, look, purpose), result) in remaining.into_iter().zip(results) {
            let within = if result.answer == LookAnswer::Unsettled { step.within } else { step.within.min(AT_MOST) };
            let history = cx.run.history();
            let is_worth_waiting = || !history.is_handed_over(step) && history.probable_ender(step).is_none();
            match result
                .next_retry(step, within, spent, took)
                .filter(|_| cx.run.pending().is_none() && is_worth_waiting())
            {
                Some(more) => {
                    wait = wait.min(more);
                    again.push((step, node, look, purpose));
                }
                None if result.answer == LookAnswer::Yes => {}
                None => differences.push(Difference { step, node, result }),
            }
        }
        remaining = again;
        if !remaining.is_empty() {
            cx.run.clock.sleep(wait);
        }
    }
    Ok(differences)
}

/// Whether a check of a finished step is not true for a reason that does not stop the run. Records that reason.
pub(super) fn explains(cx: &mut Context, step: &Step, node: &str, result: &LookResult) -> EngineResult<bool> {
    let (title, summary) = (cx.run.title(step), result.summary());
    if result.answer == LookAnswer::CouldNotLook && is_gone_and_not_needed(cx, step, node)? {
        if !cx.run.plan.is_source(node) {
            return leave_out(cx, step, node, format!("it was done, but {node} cannot be reached to check it again"));
        }
        // The source is proven inactive or attested, so what it still has does not matter now.
        let text = format!("cannot tell whether `{title}` is still in effect on {node}: {summary}");
        return cx.run.record(Event::Noted { text }).map(|()| true);
    }
    if let (Some(Outcome::Skipped(_)), Some(when)) = (cx.run.state.outcome(&step.instance), &step.when)
        && cx.nodes.look(cx.run, step, node, when, LookPurpose::When)?.answer == LookAnswer::No
    {
        return Ok(true);
    }
    // Its check may need a temporary change that is made again first. Then its turn decides.
    let mut earlier = cx.run.plan.steps().take_while(|other| other.instance != step.instance);
    let lacks_temporary = earlier.any(|other| crate::is_to_be_repeated(other, &cx.run.state));
    let is_open = result.answer == LookAnswer::No
        && !lacks_temporary
        && !cx.run.history().is_handed_over(step)
        && cx.run.history().may_be_handed_over(step);
    if is_open {
        handover::require_known_direction(cx, step)?;
    }
    let history = cx.run.history();
    let target = cx.run.plan.target.clone().unwrap_or_default();
    let text = if is_open || history.is_handed_over(step) {
        // Then it is not the service that has changed it.
        if cx.run.state.was_rebooted_since(&step.instance)
            || matches!(cx.run.state.outcome(&step.instance), Some(Outcome::Skipped(_)))
        {
            return leave_out(
                cx,
                step,
                node,
                format!("it is no longer in effect, and is not repeated, because {target} has been active"),
            );
        }
        format!(
            "`{title}` is no longer in effect on {node}. It is not repeated, because {target} has been active since"
        )
    } else if let Some(later) = history.probable_ender(step) {
        let later = cx.run.title(later);
        format!(
            "`{title}` is no longer in effect on {node}, probably because of `{later}`. \
             If so, give that step `reverses`"
        )
    } else {
        return Ok(false);
    };
    let is_new = cx.run.position.unverified.insert(step.instance.clone());
    if is_new { cx.run.record(Event::Noted { text }).map(|()| true) } else { Ok(true) }
}

fn leave_out(cx: &mut Context, step: &Step, node: &str, why: String) -> EngineResult<bool> {
    finished::finish_step(cx, step, node, Outcome::LeftOut(why), None, String::new(), cx.run.working_time())
        .map(|()| true)
}

/// A node on which only finished steps are left is needed once: a first run says that it cannot check them.
fn is_gone_and_not_needed(cx: &mut Context, step: &Step, node: &str) -> EngineResult<bool> {
    let is_spare = cx.nodes.unreachable.contains(node) && !cx.run.needs_node(node);
    let has_given_up = cx.run.plan.is_source(node) && cx.prover.status.contains_key(node) && cx.run.has_source_ended();
    Ok(is_spare || (has_given_up || cx.run.can_do_without(step, node)) && !cx.nodes.node_answers(cx.run, node)?)
}

/// The stages that were skipped as already done and are not any more, each with a description.
pub(super) fn recheck_skipped_stages<'a>(cx: &mut Context<'_, 'a>) -> EngineResult<Vec<(&'a Stage, String)>> {
    let plan = cx.run.plan;
    let mut lost = Vec::new();
    let lasts =
        |stage: &&Stage| cx.run.state.done_stages.contains(&stage.id) && stage.phase != Some(Phase::Preparation);
    for stage in plan.stages.iter().filter(lasts).collect::<Vec<_>>() {
        let Some((look, place, purpose)) = stage.preconditions().last() else { continue };
        let Some(node) = cx.run.resolve_location(place).filter(|node| !cx.nodes.unreachable.contains(node)) else {
            continue;
        };
        let (title, deadline) = (stage.title.clone(), PRECONDITION_DEADLINE);
        let request = LookRequest { id: &stage.id, title, deadline, node: node.clone(), look, purpose };
        let result = cx.nodes.look_all(cx.run, vec![request])?.pop().expect("one look was asked for");
        if result.answer == LookAnswer::No && !is_ended_by_later_step(cx, stage, look) {
            lost.push((
                stage,
                format!(
                    "`{}` was already done on {node}, but is no longer in effect: {}",
                    stage.title,
                    result.summary()
                ),
            ));
        }
    }
    Ok(lost)
}

fn is_ended_by_later_step(cx: &Context, stage: &Stage, done: &Look) -> bool {
    let (history, reversed) = (cx.run.history(), reversed_steps(cx.run.plan, &cx.run.state));
    let later =
        cx.run.plan.stages.iter().skip_while(|other| other.id != stage.id).skip(1).flat_map(|stage| &stage.steps);
    let mut later = later.filter(|step| cx.run.state.was_tried(step));
    let is_ended = |step: &Step| {
        reversed.contains(&step.instance) || history.is_handed_over(step) || history.probable_ender(step).is_some()
    };
    later.any(|step| step.done().is_some_and(|other| other.is_opposite_of(done)))
        || stage.steps.iter().filter(|s| s.is_change()).any(is_ended)
}

/// Steps whose effect must last to the end of the run. Fencing is left out: the proof covers it. So are a preparation, and what
/// was handed over to a service that runs now.
pub(super) fn lasting_changes<'a>(cx: &Context<'_, 'a>) -> Vec<&'a Step> {
    let (history, reversed) = (cx.run.history(), reversed_steps(cx.run.plan, &cx.run.state));
    let has_served = |s: &Step| match history.phase_of(s).filter(|_| !s.temporary) {
        Some(Phase::Preparation) => true,
        Some(Phase::Handover) => history.is_handed_over(s) || cx.run.is_activation_finished(),
        None => s.is_transfer() && history.is_handed_over(s),
    };
    let lasts = |s: &&Step| {
        s.is_change() && !reversed.contains(&s.instance) && cx.run.fenced_node(s).is_none() && !has_served(s)
    };
    cx.run.plan.steps().filter(lasts).collect()
}

/// Titles of changes that no check verifies at the end.
pub(crate) fn unverified(cx: &Context) -> Vec<String> {
    let has_no_check = |s: &Step| {
        cx.run.state.outcome(&s.instance) == Some(&Outcome::Done) && expected(s, Some(&Outcome::Done)).is_empty()
    };
    let is_unverified = |s: &&&Step| has_no_check(s) || cx.run.position.unverified.contains(&s.instance);
    lasting_changes(cx).iter().filter(is_unverified).map(|s| cx.run.title(s)).collect()
}
