//! Runs a check step on one or more nodes, and stores the values that it captures.
//!
//! Invariant: a capture or role is stored once per run. If a later check yields another value, the difference is
//! reported and the first value is kept, because gates were confirmed with it. There are two exceptions: the values of
//! [`crate::data::captures`], and, until a failover's first change, values that no change's command uses.

use super::failure::{self, FailureAction};
use crate::command::failed::{CheckFailure, Failure};
use crate::command::finished;
use crate::observe::restart_loop::UnitWatch;
use crate::run::answers::{Freshness, Subject};
use crate::run::reply::{LookResult, NodeResults, pause, why_not_applicable};
use crate::{Context, EngineResult};
use hawiz_core::catalog::COPIED;
use hawiz_core::plan::{Check, Location, Look, LookAnswer, LookPurpose, Step, StepKind, TrueOn};
use hawiz_core::records::comparison::{Comparison, NodeOutput};
use hawiz_core::records::event::{Event, NOT_APPLICABLE, Outcome};
use hawiz_core::shell::Value;
use hawiz_core::time_span::time_span;
use std::time::Duration;

/// After this time the operator is told why a check waits, unless the wait is half over.
const EXPLAINED_AFTER: Duration = Duration::from_secs(15);

pub(crate) fn check(cx: &mut Context, step: &Step) -> EngineResult {
    let StepKind::Check(check) = &step.what else { unreachable!("only checks come here") };
    let since = cx.run.working_time();
    let node = cx.run.resolve_location(&step.place).unwrap_or_default();
    let (title, number, of) = (cx.run.title(step), cx.run.position.step_number, cx.run.plan.steps().count() as u32);
    cx.run.record(Event::StepStarted { step: step.instance.clone(), title, node: node.clone(), number, of })?;
    let mut within = step.within;
    loop {
        let (results, refused) =
            match cx.run.answers.take(&Subject::Early(step.instance.clone()), Freshness::Any, cx.run.clock.now()) {
                Some(results) => (results, None),
                None => check_until(cx, step, check, within)?,
            };
        let failure = match refused {
            None => match store_answers(cx, step, check, &results)? {
                Ok(()) => {
                    cx.run.remember(Subject::Passed(step.instance.clone()));
                    let (outcome, tail) = match why_not_applicable(&results) {
                        Some(why) => (Outcome::Skipped(NOT_APPLICABLE.into()), why),
                        None => (Outcome::Passed, evidence_summary(step, &results)),
                    };
                    return finished::finish_step(cx, step, &node, outcome, Some(0), tail, since);
                }
                Err(why) => CheckFailure::False(why),
            },
            Some(failure) => failure,
        };
        // The wait was interrupted, so the result does not count.
        cx.run.stop_if_interrupted()?;
        if let Some(why) = cx.nodes.give_up_if_gone(cx.run, step)? {
            return finished::finish_step(cx, step, &node, Outcome::LeftOut(why), None, String::new(), since);
        }
        // A node that the run can do without has gone during the check.
        if present_looks(cx, step, check).len() < results.len() {
            continue;
        }
        let of_each = |text: fn(&LookResult, &Look) -> Option<String>| {
            let of = |result: &LookResult| text(result, &check.looks[0].1).filter(|_| result.answer != LookAnswer::Yes);
            Vec::from_iter(results.iter().map(|(_, result)| of(result).unwrap_or_else(|| result.summary()))).join("\n")
        };
        let why = failure.to_string();
        let failed =
            Failure { tail: of_each(LookResult::tail), output: of_each(LookResult::printed), ..Failure::from(failure) };
        match failure::decide_after_failure(cx, step, &node, &failed) {
            Ok(FailureAction::Retry) => within = step.within,
            Ok(FailureAction::Look(longer)) => within = longer,
            Ok(FailureAction::EndWith(outcome)) => {
                return finished::finish_step(cx, step, &node, outcome, None, failed.tail, since);
            }
            Ok(FailureAction::Continue) => {
                return finished::finish_step(cx, step, &node, Outcome::Failed(why), None, failed.tail, since);
            }
            Err(halt) => {
                finished::finish_step(cx, step, &node, Outcome::Failed(why), None, failed.tail, since)?;
                return Err(halt);
            }
        }
    }
}

/// Repeats a check until it is true, for `within`. An unsettled answer is waited for even if
/// the playbook sets no time.
pub(crate) fn check_until(
    cx: &mut Context,
    step: &Step,
    check: &Check,
    within: Duration,
) -> EngineResult<(NodeResults, Option<CheckFailure>)> {
    let (started_at, mut units, mut is_explained) = (cx.run.clock.now(), UnitWatch::default(), false);
    loop {
        let tried_at = cx.run.clock.now();
        let results = check_once(cx, step, check)?;
        let comparison = compare(step, &cx.run.title(step), &results, &|text| cx.run.secrets.mask_text(text));
        let refusal = comparison.as_ref().map_or_else(|| failure_reason(check, &results), comparison_failure);
        let [spent, took] = cx.run.elapsed([started_at, tried_at]);
        let unsettled = results.iter().any(|(_, s)| s.answer == LookAnswer::Unsettled);
        let limit = if unsettled { within.max(Duration::from_secs(10)) } else { within };
        if refusal.is_none() || spent >= limit || cx.run.pending().is_some() {
            comparison.map_or(Ok(()), |comparison| cx.run.record(Event::Compared(comparison)))?;
            return Ok((results, refusal));
        }
        if let Some(why) = units.failure(cx, spent)? {
            return Ok((results, Some(CheckFailure::False(why))));
        }
        if let Some(why) = refusal.filter(|_| !is_explained && spent >= EXPLAINED_AFTER && spent < limit / 2) {
            is_explained = true;
            let text =
                format!("`{}` is not true yet: {why}. hawiz waits for up to {}", cx.run.title(step), time_span(limit));
            cx.run.record(Event::Noted { text })?;
        }
        cx.run.answers.count_wait();
        cx.run.clock.sleep(pause(step, limit, spent, took));
    }
}

/// Runs the looks of a check once, on all its nodes in parallel.
pub(crate) fn check_once(cx: &mut Context, step: &Step, check: &Check) -> EngineResult<NodeResults> {
    let mut nodes = Vec::new();
    let present = present_looks(cx, step, check);
    for (place, _) in &present {
        cx.nodes.choose_node(cx.run, place)?;
        nodes.push(match (place, cx.run.resolve_location(place)) {
            (_, Some(n)) => n,
            (Location::Role(key) | Location::OneOf { key, .. }, None) => key.clone(),
            (_, None) => String::new(),
        });
    }
    let looks = present.iter().map(|(_, look)| look).zip(&nodes);
    let requests = looks.map(|(look, node)| cx.run.look_request(step, node, look, LookPurpose::Check)).collect();
    let results = cx.nodes.look_all(cx.run, requests)?;
    Ok(nodes.into_iter().zip(results).collect())
}

/// The looks of a check without those on silent nodes that the run can do without. For `any` and `majority` such a node
/// counts as not true.
fn present_looks<'c>(cx: &Context, step: &Step, check: &'c Check) -> Vec<&'c (Location, Look)> {
    let is_absent = |place: &Location| {
        cx.run
            .resolve_location(place)
            .is_some_and(|node| cx.nodes.unreachable.contains(&node) && cx.run.can_do_without(step, &node))
    };
    let counts_all = matches!(check.true_on, TrueOn::Any | TrueOn::Majority)
        || check.looks.iter().all(|(place, _)| is_absent(place));
    check.looks.iter().filter(|(place, _)| counts_all || !is_absent(place)).collect()
}

/// Reads the state of a copy's source again, which may have changed since its own step.
pub(crate) fn refresh_copy_source(cx: &mut Context, step: &Step) -> EngineResult {
    let plan = cx.run.plan;
    let Some(key) = step.runtime_vars().into_iter().find(|var| var.var == COPIED).map(|var| &var.key) else {
        return Ok(());
    };
    let Some(source) = plan.steps().find(|source| source.capture.iter().any(|(_, captured)| captured == key)) else {
        return Ok(());
    };
    let StepKind::Check(check) = &source.what else { return Ok(()) };
    for (_, result) in check_once(cx, source, check)? {
        let values = crate::nodes::look::captured_values(source, &result.output, None).unwrap_or_default();
        for (key, value) in values.into_iter().filter(|_| result.answer == LookAnswer::Yes) {
            if cx.run.state.values.get(&key) != Some(&value) {
                cx.run.record(Event::Captured { key, value, named: None })?;
            }
        }
    }
    Ok(())
}

/// Stores the captures and the role of a check that is true.
pub(crate) fn store_answers(
    cx: &mut Context,
    step: &Step,
    check: &Check,
    results: &[(String, LookResult)],
) -> EngineResult<Result<(), String>> {
    let several = check.looks.len() > 1 && check.role.is_none();
    for (node, s) in results.iter().filter(|(_, s)| s.answer == LookAnswer::Yes) {
        for (key, value) in match crate::nodes::look::captured_values(step, &s.output, several.then_some(node.as_str()))
        {
            Ok(words) => words,
            Err(why) => return Ok(Err(why)),
        } {
            let differs = cx.run.state.values.get(&key).is_some_and(|before| *before != value);
            match differs && (may_be_replaced(cx, &key) || cx.run.history().reads_source(step)) {
                true => cx.run.record(Event::Captured { key, value, named: None })?,
                false => store_once(cx, step, key, value)?,
            }
        }
    }
    if let Some(role) = &check.role
        && let Some((node, _)) = results.iter().find(|(_, s)| s.answer == LookAnswer::Yes)
    {
        store_once(cx, step, role.clone(), Value::from(node.as_str()))?;
    }
    Ok(Ok(()))
}

/// The checks that a failover repeats after its question must judge by what is so now. A value in the command of a change stays,
/// because the operator has agreed to that command.
fn may_be_replaced(cx: &Context, key: &str) -> bool {
    let name = |key: &str| key.split('@').next().and_then(|key| key.rsplit('.').next()).map(String::from);
    let is_in_command = |step: &Step| match &step.what {
        StepKind::Change(change) => change.run.wants.iter().any(|want| name(&want.key) == name(key)),
        StepKind::Manual(_) | StepKind::Check(_) => false,
    };
    cx.run.plan.failover.is_some() && !cx.run.state.has_changed_anything() && !cx.run.plan.steps().any(is_in_command)
}

/// Stores a value once. A value that the run knows already is not replaced.
fn store_once(cx: &mut Context, step: &Step, key: String, value: Value) -> EngineResult {
    match cx.run.state.values.get(&key) {
        Some(before) if *before == value => Ok(()),
        Some(before) => {
            let text = format!(
                "`{}` reported {key} = {}, and now reports {}; this run keeps the first value",
                cx.run.title(step),
                cx.run.visible(before.clone()).to_display(),
                cx.run.visible(value).to_display()
            );
            cx.run.record(Event::Noted { text })
        }
        None => cx.run.record(Event::Captured { key, value, named: None }),
    }
}

fn evidence_summary(step: &Step, results: &[(String, LookResult)]) -> String {
    if step.show {
        return results.iter().map(|(_, s)| s.reply.out.to_display()).collect::<Vec<_>>().join("\n");
    }
    match results {
        [(_, one)] => one.summary(),
        many => many.iter().map(|(n, s)| format!("{n}: {}", s.summary())).collect::<Vec<_>>().join("; "),
    }
}

/// Describes a check that refuses. Its title says what should be true.
pub(crate) fn refusal_text(title: &str, node: &str, failure: &CheckFailure) -> String {
    let (how, why) = match failure {
        CheckFailure::False(why) => ("check failed", why),
        CheckFailure::CannotTell(why) => ("cannot tell", why),
    };
    format!("{how}: `{title}` ({node}): {why}").trim_end_matches([':', ' ']).to_string()
}

/// Compares the facts of the nodes. Returns `None` if the step is another kind of check.
pub(crate) fn compare(
    step: &Step,
    title: &str,
    results: &[(String, LookResult)],
    mask: &dyn Fn(&str) -> String,
) -> Option<Comparison> {
    let StepKind::Check(Check { comparison: Some(rules), .. }) = &step.what else { return None };
    let outputs = results.iter().map(|(node, result)| match (result.answer, result.reply.code) {
        (LookAnswer::Yes, _) => (node.as_str(), NodeOutput::Printed(&result.output.0)),
        (_, Some(_)) => (node.as_str(), NodeOutput::Failed(result.summary())),
        (_, None) => (node.as_str(), NodeOutput::Silent(result.summary())),
    });
    let comparison = Comparison::new((&step.instance, title), rules, &outputs.collect::<Vec<_>>(), mask);
    let can_override = step.on_failure == hawiz_core::plan::OnFailure::Ask && comparison.answer != LookAnswer::Yes;
    Some(Comparison { override_id: can_override.then(|| step.id.clone()), ..comparison })
}

fn comparison_failure(comparison: &Comparison) -> Option<CheckFailure> {
    match comparison.answer {
        LookAnswer::Yes => None,
        LookAnswer::No => Some(CheckFailure::False(comparison.reason())),
        _ => Some(CheckFailure::CannotTell(comparison.reason())),
    }
}

/// Why a check is not true. Returns `None` if it is true. `results` has each node that counts ([`present_looks`]).
pub(crate) fn failure_reason(check: &Check, results: &[(String, LookResult)]) -> Option<CheckFailure> {
    let answers: Vec<LookAnswer> = results.iter().map(|(_, s)| s.answer).collect();
    let (yes, all) = (answers.iter().filter(|a| **a == LookAnswer::Yes).count(), results.len());
    let words = |pick: fn(&LookResult) -> bool| -> String {
        let one = |(n, s): &(String, LookResult)| if all == 1 { s.summary() } else { format!("{n}: {}", s.summary()) };
        results.iter().filter(|(_, s)| pick(s)).map(one).collect::<Vec<_>>().join("; ")
    };
    let every = all + check.lost;
    let on = |required: &str| format!("true on {yes} of {every} nodes, expected {required}; {}", words(|_| true));
    match check.combine_among(&answers, all) {
        LookAnswer::Yes if check.same && !results.windows(2).all(|w| w[0].1.output == w[1].1.output) => {
            Some(CheckFailure::False(format!("the output differs between nodes: {}", words(|_| true))))
        }
        LookAnswer::Yes => None,
        LookAnswer::No => Some(CheckFailure::False(match check.true_on {
            TrueOn::All => words(|s| s.answer == LookAnswer::No),
            TrueOn::None => on("none"),
            TrueOn::One => on("exactly one"),
            TrueOn::Any => on("at least one"),
            TrueOn::Majority => on("more than half"),
        })),
        _ => Some(CheckFailure::CannotTell(words(|s| !matches!(s.answer, LookAnswer::Yes | LookAnswer::No)))),
    }
}
