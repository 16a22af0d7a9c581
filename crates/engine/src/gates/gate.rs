//! The gate: the confirmation that hawiz asks for before a stage's changes.
//!
//! Invariant: no change of a stage starts before its gate was passed in this invocation.
//! Invariant: a stage with nothing left to change needs no confirmation. A stage with only minor changes left is
//! confirmed together with a later stage.
//! Invariant: the checks are repeated if the answers took long, or if hawiz was suspended meanwhile.
//! The operator must decide with results that are seconds old.
//!
//! A failover asks the gates of later stages, too, before its first change: see [`crate::gates::early`].

use super::{early, failover, preflight};
use crate::checks::{check, groups, look_ahead};
use crate::run::answers::{Freshness, MAX_ANSWER_AGE, MAX_PROOF_AGE, Subject};
use crate::run::preview;
use crate::run::questions::{self, GateResults, GateState, gate_question};
use crate::run::reply::LookRequest;
use crate::{Context, EngineResult, Halt, is_to_be_repeated};
use hawiz_core::catalog;
use hawiz_core::plan::{Gate, Location, LookAnswer, LookPurpose, Stage, Step, StepKind};
use hawiz_core::question::{Answer, AnswerRecord};
use hawiz_core::records::event::{AnsweredBy, Event, Outcome};
use hawiz_core::records::run_state::EarlyAnswer;
use hawiz_core::shell::Value;
use std::time::Duration;

/// Checks the steps from `from` on, and asks the gate if one of them has something to change.
pub(crate) fn ask_if_needed(cx: &mut Context, from: usize) -> EngineResult {
    if cx.run.position.gate != GateState::NotAsked {
        return Ok(());
    }
    let is_settled = questions::is_gate_settled(cx, &cx.run.plan.stages[cx.run.position.stage]);
    let (pending, results) = match is_settled {
        true => (true, GateResults::new()),
        false => forecast_changes(cx, cx.run.position.stage, from)?,
    };
    // Those steps are checked again at their turn. So the question comes after them, before the first change.
    let is_deferred = cx.run.plan.stages[cx.run.position.stage]
        .needs_no_word(|step| results.get(&step.instance).is_some_and(|word| word == early::state_word(true)));
    // A step that cannot be checked fails before it needs an answer.
    let stage = &cx.run.plan.stages[cx.run.position.stage];
    let is_left = |step: &&Step| results.get(&step.instance).is_none_or(|word| word != early::state_word(true));
    let first = stage.steps[from..].iter().filter(|step| step.is_change()).find(is_left);
    let is_unchecked = first.is_some_and(|step| step.done().is_some() && !results.contains_key(&step.instance));
    let is_deferred = is_deferred || is_unchecked && !is_settled && cx.run.plan.failover.is_none();
    cx.run.position.early.results = results;
    if pending && !is_deferred && !ask_later_gate_instead(cx, from)? {
        lock_and_ask(cx)?;
    } else {
        cx.run.position.gate = GateState::Deferred;
    }
    Ok(())
}

/// If only [minor](hawiz_core::plan::Plan::shares_next_question) changes of the current stage are left, asks the next gate now, and names them
/// there. Returns whether it has. A failover has one question anyway, and a prepared answer costs nobody a question.
fn ask_later_gate_instead(cx: &mut Context, from: usize) -> EngineResult<bool> {
    let (plan, number) = (cx.run.plan, cx.run.position.stage);
    let stage = &plan.stages[number];
    let results = &cx.run.position.early.results;
    let is_left = |step: &&Step| {
        step.is_change() && results.get(&step.instance).is_none_or(|word| word != early::state_word(true))
    };
    let left = Vec::from_iter(stage.steps[from..].iter().filter(is_left));
    let is_asked = |cx: &Context, stage: &Stage| {
        stage.gate == Gate::Ask && !cx.run.prompter.has_prepared(&gate_question(stage, Vec::new()))
    };
    let is_alone = plan.failover.is_none() && !plan.is_joint() && !cx.run.options.ask_each_stage;
    if !is_alone
        || !cx.run.prompter.is_interactive()
        || !is_asked(cx, stage)
        || !left.iter().all(|step| plan.shares_next_question(step))
    {
        return Ok(false);
    }
    // The checks of a stage in between could refuse after the answer.
    let Some(next) = plan.stages.get(number + 1).filter(|next| is_asked(cx, next)) else { return Ok(false) };
    lock(cx)?;
    let Some(results) = early::foresee_changes(cx, number + 1)? else { return Ok(false) };
    let titles = Vec::from_iter(left.iter().map(|step| cx.run.title(step)));
    let took = early::ask_later_gate(cx, number + 1, results, vec![format!("Before that: {}.", titles.join("; "))])?;
    refresh_if_old(cx, Some(took))?;
    let EarlyAnswer { answer, by, .. } = cx.run.state.early_answers[&next.id].clone();
    cx.run.record(Event::GateAsked { stage: stage.id.clone() })?;
    cx.run.record(Event::GateAnswered { stage: stage.id.clone(), answer, by })?;
    cx.run.position.early.agreed = left.iter().map(|step| step.instance.clone()).collect();
    Ok(true)
}

/// Checks which changes of a stage are still to be made, from the step `from` on. Returns whether
/// there may be any, and the results that are known.
pub(super) fn forecast_changes(cx: &mut Context, number: usize, from: usize) -> EngineResult<(bool, GateResults)> {
    let steps = &cx.run.plan.stages[number].steps[from..];
    let current = std::mem::replace(&mut cx.run.position.stage, number);
    // All of them in one message.
    if cx.run.position.early.forecast.is_empty() {
        look_ahead::look_ahead_from(cx, &steps[0].place, from, 1);
    }
    cx.run.position.stage = current;
    let (mut pending, mut results) = (false, GateResults::new());
    let is_after_change = number != current && has_change_before(cx, number);
    for step in steps.iter().filter(|s| s.is_change()) {
        // The node of a later stage is chosen when the stage begins.
        let is_known = number == current || cx.run.resolve_location(&step.place).is_some();
        let done = if is_known { is_already_done(cx, step, pending || is_after_change)? } else { None };
        pending |= done != Some(true);
        results.extend(done.map(|done| (step.instance.clone(), crate::gates::early::state_word(done).into())));
    }
    Ok((pending, results))
}

/// Asks for the units that a stage would disable, because a question leaves out those that the node does not have.
pub(super) fn look_for_units(cx: &mut Context, stage: &Stage) -> EngineResult {
    let is_at_boot =
        |step: &&Step| matches!(&step.what, StepKind::Change(it) if it.kind.concerns(&[catalog::Subject::UnitAtBoot]));
    for step in stage.steps.iter().filter(is_at_boot).filter(|step| matches!(step.place, Location::Node(_))) {
        is_already_done(cx, step, true)?;
    }
    Ok(())
}

/// Whether a change may still be made between the current stage and the one with this number.
pub(super) fn has_change_before(cx: &Context, number: usize) -> bool {
    let stages = &cx.run.plan.stages;
    let [begin, end] =
        [cx.run.position.stage, number].map(|n| stages[..n].iter().map(|s| s.steps.len()).sum::<usize>());
    let mut steps = cx.run.plan.steps().enumerate().take(end).skip(begin);
    steps.any(|(at, step)| step.is_change() && !cx.run.is_finished(at, step))
}

/// Takes a look before its turn. `is_preview`: see [`preview`]. `None` if it was cut short, or left out.
pub(super) fn look_early(cx: &mut Context, request: LookRequest, is_preview: bool) -> EngineResult<Option<LookAnswer>> {
    if let Some(answer) = cx.run.position.early.forecast.take(&request) {
        return Ok(answer);
    }
    if !is_preview || !preview::is_bounded(cx.run.plan, request.look) {
        return Ok(Some(cx.nodes.take_look(cx.run, request)?.answer));
    }
    if cx.run.position.early.was_preview_late {
        return Ok(None);
    }
    let deadline = request.deadline.min(preview::DEADLINE);
    let result = cx.nodes.take_look(cx.run, LookRequest { deadline, ..request })?;
    cx.run.position.early.was_preview_late = result.reply.is_late();
    Ok((!result.reply.is_late()).then_some(result.answer))
}

pub(crate) fn lock(cx: &mut Context) -> EngineResult {
    cx.nodes.check_source_alive(cx.run)?;
    let is_first_lock = cx.nodes.locks.requested.is_empty();
    cx.nodes.lock_all(cx.run)?;
    if is_first_lock {
        failover::recheck_roles(cx)?;
    }
    groups::prepare_groups(cx);
    Ok(())
}

/// Takes the locks and asks the gate, once a stage, right before a change starts. Before the
/// first change of a failover it asks the later gates, too. Returns `true` if an operator was
/// asked, because time has passed then.
pub(crate) fn lock_and_ask(cx: &mut Context) -> EngineResult<bool> {
    if cx.run.position.gate == GateState::Passed {
        return Ok(false);
    }
    lock(cx)?;
    let later = early::find_later_gates(cx)?;
    let mut took = early::pass_gate(cx)?;
    for (number, results) in later {
        took = Some(took.unwrap_or_default() + early::ask_later_gate(cx, number, results, Vec::new())?);
    }
    if took.is_some_and(|took| !took.is_zero()) && !cx.run.position.early.asked {
        took = Some(took.unwrap_or_default() + early::ask_changed_gates(cx)?);
    }
    if early::lacks_question(cx) {
        took = Some(ask_gate(cx, Vec::new())?);
    }
    cx.run.position.early.asked = true;
    early::overview_was_read(cx);
    if took.is_some_and(|took| !took.is_zero()) {
        failover::recheck_source(cx)?;
        // A lost node that has come back meanwhile has data that the operator has not agreed to lose.
        let stage = &cx.run.plan.stages[cx.run.position.stage];
        if stage.gate == Gate::Open {
            failover::report_power_state(cx, stage)?;
        }
    }
    refresh_if_old(cx, took)?;
    cx.run.position.gate = GateState::Passed;
    Ok(took.is_some())
}

/// Repeats the checks if the answers took long.
pub(crate) fn refresh_if_old(cx: &mut Context, took: Option<Duration>) -> EngineResult {
    // The checks before a failover decide which data is kept. A restart of the target ends their truth within seconds.
    let is_before_failover = cx.run.plan.failover.is_some() && !cx.run.state.has_changed_anything();
    let limit = if is_before_failover { MAX_PROOF_AGE } else { MAX_ANSWER_AGE };
    match took {
        Some(took) if took > MAX_ANSWER_AGE => refresh_looks(cx),
        // Settings and installed files do not change that fast, and their comparison is the slowest check.
        Some(took) if took > limit => refresh_looks_but(cx, &cx.run.plan.steps_of_comparisons()),
        _ => Ok(()),
    }
}

/// A preparation may take hours, and the target must still be fit when the source gives up.
pub(crate) fn refresh_after_preparation(cx: &mut Context, began: Duration) -> EngineResult {
    let has_prepared = cx.run.state.has_changed_anything() || !cx.run.plan.together.is_empty();
    let is_old = cx.run.clock.now().saturating_sub(began) > MAX_PROOF_AGE && has_prepared;
    if is_old { preflight::stop_if_refused(cx, false) } else { Ok(()) }
}

/// Asks the gate of the current stage. `lines` are shown with it. Returns how long the answer took.
pub(super) fn ask_gate(cx: &mut Context, lines: Vec<String>) -> EngineResult<Duration> {
    let stage = &cx.run.plan.stages[cx.run.position.stage];
    let is_done = |step: &Step| {
        matches!(cx.run.state.outcome(&step.instance), Some(Outcome::Already | Outcome::Skipped(_)))
            && !cx.run.position.repeated.contains(&step.instance)
    };
    // An answers file may have the word.
    let is_plain = stage.needs_no_word(is_done) && !cx.run.prompter.has_prepared(&gate_question(stage, Vec::new()));
    let plain = is_plain.then(|| Stage { gate: Gate::Ask, ..stage.clone() });
    let stage = plain.as_ref().unwrap_or(stage);
    loop {
        cx.run.record(Event::GateAsked { stage: stage.id.clone() })?;
        let reply = cx.run.ask(&gate_question(stage, [early::overview(cx), lines.clone()].concat()));
        if reply.answer == Answer::Again {
            refresh_looks(cx)?;
            continue;
        }
        let took = reply.took;
        let (answer, by, halt) = read_gate_answer(cx, stage, reply);
        cx.run.record(Event::GateAnswered { stage: stage.id.clone(), answer, by })?;
        return halt.map_or(Ok(took), Err);
    }
}

/// The answer to a gate, for the records, and why the run ends with it.
pub(super) fn read_gate_answer(
    cx: &mut Context,
    stage: &Stage,
    reply: AnswerRecord,
) -> (String, AnsweredBy, Option<Halt>) {
    cx.run.position.early.has_answer = true;
    if reply.by == AnsweredBy::Operator {
        early::overview_was_read(cx);
    }
    let yes = match &stage.gate {
        Gate::Type(word) => word.as_str(),
        _ => "yes",
    };
    let (answer, halt) = match reply.answer {
        Answer::Yes => (yes, None),
        Answer::Text(word) if matches!(stage.gate, Gate::Type(_)) && word == Value::from(yes) => (yes, None),
        Answer::No => ("no", Some(Halt::Stopped("answered no".into()))),
        Answer::Dry => ("dry", Some(Halt::Dry)),
        Answer::Stop(why) => ("stop", Some(Halt::from_missing_answer(why, &reply.by))),
        _ => ("quit", Some(Halt::Stopped("quit".into()))),
    };
    (answer.to_string(), reply.by, halt)
}

/// Repeats what the gate has shown: the proof, the checks with no change after them, and the
/// steps that are already done.
pub(super) fn refresh_looks(cx: &mut Context) -> EngineResult {
    refresh_looks_but(cx, &[])
}

fn refresh_looks_but(cx: &mut Context, kept: &[&Step]) -> EngineResult {
    let plan = cx.run.plan;
    if plan.activates {
        cx.prover.prove_peers(cx.run, cx.nodes, true)?;
    }
    preflight::stop_if_refused(cx, true)?;
    let number = cx.run.position.step_number;
    let recent = cx.run.answers.fresh(Freshness::Unchanged, cx.run.clock.now());
    let passed =
        recent.filter_map(|answer| if let Subject::Passed(step) = &answer.subject { Some(step.clone()) } else { None });
    for instance in passed.collect::<Vec<_>>() {
        let Some(at) = plan.steps().position(|s| s.instance == instance) else { continue };
        let step = plan.steps().nth(at).expect("its position was found just now");
        let is_kept = kept.iter().any(|step| step.instance == instance);
        if !is_kept && cx.run.state.outcome(&instance).is_some_and(Outcome::found_no_obstacle) {
            cx.run.position.step_number = at as u32 + 1;
            check::check(cx, step)?;
        }
    }
    cx.run.position.step_number = number;
    crate::data::proof::after_questions(cx)?;
    let mut pending = false;
    for step in plan.stages[cx.run.position.stage].steps.iter().filter(|s| s.is_change()) {
        pending |= is_already_done(cx, step, pending)? != Some(true);
    }
    Ok(())
}

/// Whether the state that a change creates exists already, or the change is not to be made. `None`
/// if that is not known before its turn. `is_preview`: an earlier change may still be made.
fn is_already_done(cx: &mut Context, step: &Step, is_preview: bool) -> EngineResult<Option<bool>> {
    if cx.nodes.skip_if_unreachable(cx.run, step).is_some() {
        return Ok(Some(true));
    }
    let is_repeated = cx.run.position.repeated.contains(&step.instance) || is_to_be_repeated(step, &cx.run.state);
    if !is_repeated
        && matches!(
            cx.run.state.outcome(&step.instance),
            Some(Outcome::Done | Outcome::Already | Outcome::Skipped(_) | Outcome::LeftOut(_))
        )
    {
        return Ok(Some(true));
    }
    // Another attempt may be running. Then the step is never *already done*.
    let earlier = cx.run.state.steps.get(&step.instance);
    if earlier.is_some_and(|s| s.unfinished_attempt().is_some()) {
        return Ok(Some(false));
    }
    let was_tried = earlier.is_some_and(|s| s.started_attempts() > 0);
    cx.nodes.choose_node(cx.run, &step.place)?;
    let Some(node) = cx.run.resolve_location(&step.place) else { return Ok(None) };
    if let Some(when) = step.when.as_ref().filter(|_| !was_tried) {
        if when.command.wants.iter().any(|w| cx.run.runtime_value(&w.key).is_none()) {
            return Ok(None);
        }
        match look_early(cx, cx.run.look_request(step, &node, when, LookPurpose::When), is_preview)? {
            Some(LookAnswer::No) => return Ok(Some(true)),
            Some(LookAnswer::Yes) => {}
            _ => return Ok(None),
        }
    }
    let Some(done) = step.done() else { return Ok(Some(!step.is_change())) };
    if done.command.wants.iter().any(|w| cx.run.runtime_value(&w.key).is_none()) {
        return Ok(None);
    }
    Ok(match look_early(cx, cx.run.look_request(step, &node, done, LookPurpose::Before), is_preview)? {
        Some(LookAnswer::Yes) => Some(true),
        Some(LookAnswer::No) => Some(false),
        _ => None,
    })
}
