//! Preflight: finds reasons to refuse a run before anything is changed, and before a failover stops its source.
//!
//! If the target turns out to be unfit after the source was fenced, two nodes are down. So the
//! checks at the head of the activation ([`hawiz_core::plan::Plan::preflight_checks`]) and the guards of
//! all changes ([`crate::gates::guards`]) are asked first, and again at their turn.
//!
//! Invariant: no values are captured here, because they may change when the source stops.
//! Invariant: a check that cannot run counts as a refusal. The checks are repeated if the operator took long to
//! confirm.

use super::early;
use super::guards::{Refusal, is_unneeded, refusals};
use crate::checks::at_once;
use crate::checks::check::{self, refusal_text};
use crate::checks::failure::{self, FailureAction};
use crate::command::failed::Failure;
use crate::command::finished;
use crate::run::reply::printed_by;
use crate::{Context, EngineResult, Halt};
use hawiz_core::plan::{Check, OnFailure, Step, StepKind};
use hawiz_core::records::event::{Event, Outcome, READY};

/// Stops the run if a check or a guard refuses. `again`: the operator took long to answer.
pub(crate) fn stop_if_refused(cx: &mut Context, again: bool) -> EngineResult {
    let plan = cx.run.plan;
    let checks = if is_source_untouched(cx) { plan.preflight_checks() } else { Vec::new() };
    let source = plan.source().filter(|_| is_source_untouched(cx));
    let (mut refused, mut check_count) = (Vec::new(), 0);
    if !again {
        at_once::ask_with_preflight(cx, &checks);
    }
    for step in checks {
        let StepKind::Check(check) = &step.what else { continue };
        if !cx.run.position.skipped.contains(&step.instance) && !is_unneeded(plan, step, cx)? {
            refused.extend(run_preflight_check(cx, step, check)?);
            check_count += 1;
        }
    }
    let is_own = !plan.is_shipped();
    if !refused.is_empty()
        && is_own
        && let Some(from) = source
    {
        let what =
            format!("a check that can only be true after {from} was deactivated needs `early = false` in the playbook");
        cx.run.add_hint(what);
    }
    // After the source has given up, a resumed run is not stopped here. Each change reports at
    // its turn.
    if again || source.is_some() || !cx.run.state.has_changed_anything() {
        let (guards, refusals) = refusals(plan, cx)?;
        check_count += guards;
        let before = refused.len();
        for refusal in refusals {
            refused.extend(handle_refusal(cx, refusal)?);
        }
        if refused.len() > before && is_own {
            let what = "a check that an earlier step of the run makes true needs `early = false` in the playbook";
            cx.run.add_hint(what);
        }
    }
    let (Some(from), Some(to)) = (source, plan.target.as_deref()) else {
        return if refused.is_empty() { Ok(()) } else { Err(Halt::NotReady(refused.join("; "))) };
    };
    if refused.is_empty() {
        let checks = if check_count == 1 { "1 check".to_string() } else { format!("{check_count} checks") };
        let text = format!("{to} {READY}: {checks} made before {from} is changed");
        return if check_count == 0 { Ok(()) } else { cx.run.record(Event::Confirmed { text }) };
    }
    let source_state = match plan.lost_node().and_then(|lost| plan.fence_of(lost)) {
        Some(_) => format!("{from} is not powered off"),
        None => format!("{from} is not changed"),
    };
    Err(Halt::NotReady(format!("{to} cannot take over, so {source_state}: {}", refused.join("; "))))
}

/// Whether the failover has not taken anything from its source yet. After that, each check is
/// asked only at its turn.
fn is_source_untouched(cx: &Context) -> bool {
    let plan = cx.run.plan;
    let of_target = |stage: &&hawiz_core::plan::Stage| stage.of.is_some() && stage.of == plan.target;
    let before = plan
        .stages
        .iter()
        .take_while(|s| !of_target(s))
        .flat_map(|stage| stage.steps.iter().map(move |step| (stage, step)))
        .enumerate();
    plan.source().is_some()
        && !cx.run.has_source_ended()
        && before
            .filter(|(_, (stage, step))| step.is_change() && plan.is_of_source(stage, step))
            .any(|(at, (_, step))| !cx.run.is_finished(at, step))
}

/// Why a check at the head of the target's activation refuses. If the check may be skipped, the
/// operator is asked now, and not again at its turn.
fn run_preflight_check(cx: &mut Context, step: &Step, check: &Check) -> EngineResult<Option<String>> {
    loop {
        let (results, failure) = check::check_until(cx, step, check, step.within)?;
        cx.run.stop_if_interrupted()?;
        let Some(failure) = failure else {
            early::remember_early_check(cx, step, check, &results);
            return Ok(None);
        };
        let nodes: Vec<&str> = results.iter().map(|(node, _)| node.as_str()).collect();
        let nodes = nodes.join(", ");
        if step.on_failure != OnFailure::Ask {
            let printed = printed_by(cx.run.plan, check, &results);
            return Ok(Some(refusal_text(&cx.run.title(step), &nodes, &failure) + &printed));
        }
        if skip_after_refusal(cx, step, &nodes, failure.into())? {
            return Ok(None);
        }
    }
}

/// Why a guard's refusal ends the run. Returns `None` if it does not.
fn handle_refusal(cx: &mut Context, refusal: Refusal<'_>) -> EngineResult<Option<String>> {
    let step = refusal.step;
    let text = refusal.words(&cx.run.title(step));
    match step.on_failure {
        _ if refusal.undecided => cx.run.record(Event::Noted { text }).map(|()| None),
        OnFailure::Stop => Ok(Some(text)),
        OnFailure::Continue => {
            let text = format!("{text}; the run continues without it");
            cx.run.record(Event::Noted { text }).map(|()| None)
        }
        OnFailure::Ask => {
            match skip_after_refusal(cx, step, &refusal.node, Failure { why: refusal.why, ..Failure::default() })? {
                true => Ok(None),
                // If it is still refused, the question comes again at its turn.
                false => stop_if_refused(cx, true).map(|()| None),
            }
        }
    }
}

/// Asks whether to skip a step. Returns `false` if it is to be checked again.
fn skip_after_refusal(cx: &mut Context, step: &Step, node: &str, failed: Failure) -> EngineResult<bool> {
    let since = cx.run.working_time();
    let outcome = match failure::decide_after_failure(cx, step, node, &failed)? {
        FailureAction::EndWith(outcome @ (Outcome::LeftOut(_) | Outcome::Skipped(_))) => outcome,
        FailureAction::EndWith(_) | FailureAction::Continue => Outcome::LeftOut(failed.why),
        FailureAction::Retry | FailureAction::Look(_) => return Ok(false),
    };
    finished::finish_step(cx, step, node, outcome, None, String::new(), since)?;
    cx.run.position.skipped.insert(step.instance.clone());
    Ok(true)
}
