//! Handles a failed step, according to the playbook's `on_failure` or the operator's choice in the failure menu.
//!
//! Invariant: in an unattended run, hawiz takes only the actions that the playbook specifies.
//! Invariant: a choice is recorded before it is carried out.

use super::check::refusal_text;
use crate::command::failed::{CheckFailure, Failure};
use crate::observe::outage;
use crate::undo::consent::agrees_to_undo;
use crate::{Context, EngineResult, Halt};
use hawiz_core::plan::{DATA, OnFailure, Step, StepKind};
use hawiz_core::question::{Answer, Choice, Question};
use hawiz_core::records::event::{Event, Outcome};
use std::time::Duration;

/// The chosen reaction to a failure.
pub(crate) enum FailureAction {
    Retry,
    /// Check again, for this long.
    Look(Duration),
    /// Go on without the step and record this outcome.
    EndWith(Outcome),
    /// The playbook says that the run continues.
    Continue,
}

/// Whether the step has a check that can be repeated.
fn can_look_again(step: &Step) -> bool {
    match &step.what {
        StepKind::Check(_) => true,
        StepKind::Change(c) => c.done.is_some() || !c.verify.is_empty(),
        StepKind::Manual(m) => m.done.is_some() || m.verify.is_some(),
    }
}

/// Whether a node of the step did not answer when it was last asked.
fn is_silent(cx: &Context, step: &Step, node: &str) -> bool {
    let places = match &step.what {
        StepKind::Check(check) => check.looks.iter().map(|(place, _)| place).collect(),
        StepKind::Change(_) | StepKind::Manual(_) => Vec::new(),
    };
    let nodes = places.into_iter().filter_map(|place| cx.run.resolve_location(place));
    nodes.chain([node.to_string()]).any(|node| cx.nodes.silent.contains(&node))
}

/// The reason of an `--override` for this step, masked. It applies to a change only before its first
/// attempt. After that the operator must judge the result.
fn override_reason(cx: &Context, step: &Step) -> Option<String> {
    let is_untried = cx.run.state.steps.get(&step.instance).is_none_or(|s| s.started_attempts() == 0);
    let is_check = matches!(step.what, StepKind::Check(_));
    if step.on_failure != OnFailure::Ask || !(is_check || is_untried && cx.run.plan.guard(step).is_some()) {
        return None;
    }
    let mut overrides = cx.run.options.overrides.iter();
    let (_, reason) = overrides.find(|(s, _)| *s == step.id || *s == step.instance)?;
    Some(cx.run.secrets.mask_text(reason))
}

/// The end of the run if nothing else is chosen.
pub(crate) fn halt_after_failure(cx: &Context, step: &Step, node: &str, failed: &Failure) -> Halt {
    let why = match &failed.check {
        Some(failure) => refusal_text(&cx.run.title(step), node, failure),
        None => format!("{} ({node}): {}", cx.run.title(step), failed.why),
    };
    // If the fence device cannot tell, the node may still be running.
    let is_undecided = cx.run.fenced_node(step).is_some() && matches!(failed.check, Some(CheckFailure::CannotTell(_)));
    if is_undecided && cx.run.state.has_changed_anything() { Halt::Unknown(why) } else { Halt::Failed(why) }
}

fn failure_choices(cx: &Context, step: &Step, node: &str) -> Vec<Choice> {
    let mut offers = vec![Choice::Retry];
    if can_look_again(step) {
        offers.extend([Choice::LookAgain, Choice::Extend]);
    }
    if step.on_failure == OnFailure::Ask {
        offers.push(Choice::Skip);
    }
    if cx.run.fenced_node(step).is_some() {
        offers.push(Choice::Attest);
    }
    if cx.run.can_switch_to_unplanned(node) {
        offers.push(Choice::Unplanned);
    }
    let others = &cx.run.position.others;
    if !cx.run.steps_to_undo().is_empty() && others.has_moved.is_none() && !others.cannot_return {
        offers.push(Choice::Undo);
    }
    offers.push(Choice::Quit);
    offers
}

fn record_choice(cx: &mut Context, step: &Step, choice: &str, reason: Option<String>) -> EngineResult {
    cx.run.record(Event::Chosen { step: step.instance.clone(), choice: choice.into(), reason })
}

pub(crate) fn decide_after_failure(
    cx: &mut Context,
    step: &Step,
    node: &str,
    failed: &Failure,
) -> EngineResult<FailureAction> {
    if step.on_failure == OnFailure::Continue {
        return Ok(FailureAction::Continue);
    }
    if let Some(reason) = override_reason(cx, step) {
        record_choice(cx, step, "override", Some(reason.clone()))?;
        return Ok(FailureAction::EndWith(Outcome::LeftOut(format!("overridden: {reason}"))));
    }
    let halt = halt_after_failure(cx, step, node, failed);
    // A check that refuses before anything was changed ends the run without a question.
    // Starting again costs nothing.
    let just_refuses = !cx.run.state.has_changed_anything()
        && matches!(step.what, StepKind::Check(_))
        && step.on_failure != OnFailure::Ask;
    if just_refuses || !cx.run.prompter.is_interactive() || cx.run.returns_by_itself() {
        if let Some(node) = cx.run.fenced_node(step).filter(|_| !just_refuses) {
            cx.run
                .add_hint(format!("if the device does not work: on a terminal `hawiz resume` offers to attest {node}"));
        }
        // The comparison of the data is no step of the plan, and names its own override.
        let is_planned = step.id.split_once('@').is_none_or(|(id, _)| id != DATA);
        if is_planned && !just_refuses && !step.is_change() && !cx.run.state.has_changed_anything() {
            cx.run.add_hint(format!("to go on in spite of this check, add --override {}=REASON", step.id));
        }
        return Err(halt);
    }
    // The question about an outage would wait for the node that has just stopped answering.
    if !is_silent(cx, step, node) {
        cx.nodes.observe_service(cx.run)?;
        outage::report_outage(cx)?;
    }
    if let Some(why) = cx.run.time_left().and_then(|_| cx.run.reason_to_stay(&[])) {
        cx.run.report_staying(&why)?;
    }
    let offers = failure_choices(cx, step, node);
    let output = if failed.output.is_empty() { failed.tail.clone() } else { failed.output.clone() };
    let lines = failed.describe();
    let (id, changed) = (step.instance.clone(), cx.run.changed_steps());
    let question = Question::Failure { step: id, lines, output, changed, offers: offers.clone() };
    loop {
        let reply = cx.run.ask(&question);
        let (choice, reason) = match reply.answer {
            Answer::Choice(c, reason) if offers.contains(&c) => (c, reason.map(|r| cx.run.secrets.mask_text(&r))),
            // A closed terminal or a signal is no answer of the operator.
            Answer::Stop(why) => (Choice::Quit, Some(format!("no answer: {why}"))),
            Answer::Quit | Answer::No => (Choice::Quit, None),
            Answer::Again | Answer::Yes | Answer::Dry | Answer::Text(_) | Answer::Ran(_) | Answer::Choice(..) => {
                continue;
            }
        };
        record_choice(cx, step, recorded_name(choice), reason.clone())?;
        cx.run.position.has_quit_at_menu = choice == Choice::Quit;
        return match choice {
            Choice::Retry => Ok(FailureAction::Retry),
            Choice::LookAgain => Ok(FailureAction::Look(Duration::ZERO)),
            Choice::Extend => Ok(FailureAction::Look(step.within.max(Duration::from_secs(60)))),
            Choice::Skip => {
                Ok(FailureAction::EndWith(Outcome::LeftOut(reason.unwrap_or_else(|| "no reason given".into()))))
            }
            Choice::Attest => {
                let Some(node) = cx.run.fenced_node(step).map(String::from) else { return Err(halt) };
                match cx.run.attest_after_failed_fencing(&node)? {
                    Some(why) => Ok(FailureAction::EndWith(Outcome::Skipped(why))),
                    None => continue,
                }
            }
            Choice::Undo if !agrees_to_undo(cx)? => continue,
            Choice::Undo => Err(Halt::Undo),
            Choice::Unplanned => Err(Halt::Unplanned(format!("{}: {}", cx.run.title(step), failed.why))),
            _ => Err(halt),
        };
    }
}

/// The name of a choice in the journal.
fn recorded_name(choice: Choice) -> &'static str {
    match choice {
        Choice::Retry => "retry",
        Choice::LookAgain => "look-again",
        Choice::Extend => "extend",
        Choice::Skip => "skip",
        Choice::Undo => "undo",
        Choice::Unplanned => "unplanned",
        Choice::Attest => "vouch",
        _ => "quit",
    }
}
