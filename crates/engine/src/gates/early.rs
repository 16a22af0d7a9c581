//! Early questions: a failover asks for the confirmation of all stages before its first change, so that the operator's
//! reading time does not add to the downtime.
//!
//! Invariant: a gate is asked again if its commands get different values, or if its stage has more to do than was shown
//! although the run has changed nothing since the answer. The answer stays valid if there is less to do, or if the
//! run's own changes caused the extra work.
//! Invariant: a gate's events are recorded when its stage begins. An early answer is recorded separately, so that a
//! resumed run can use it.
//! Invariant: proofs do not depend on answers. They run at their usual points, no matter when the gate was asked.

use super::{failover, forecast, gate};
use crate::nodes::look::captured_values;
use crate::observe::outage;
use crate::run::answers::Subject;
use crate::run::preview::PRECONDITION_DEADLINE;
use crate::run::questions::{GateResults, gate_question};
use crate::run::reply::{LookRequest, LookResult};
use crate::{Context, EngineResult};
use hawiz_core::catalog::COPIED;
use hawiz_core::plan::{Check, Gate, Location, LookAnswer, LookPurpose, Plan, Stage, Step, StepKind};
use hawiz_core::question::{Answer, AnswerRecord};
use hawiz_core::records::event::Event;
use hawiz_core::records::run_state::EarlyAnswer;
use std::time::Duration;

const TO_DO: &str = "to-do";
const DONE: &str = "done";
const TRUE: &str = "true";
const SKIPPED: &str = "skipped";
/// The key for the power of a node that is to be fenced.
const POWER: &str = "power";

/// What is known about the gate of a later stage.
enum LaterGate {
    /// There is nothing to ask.
    Nothing,
    Ask(GateResults),
    /// It depends on a result that an earlier step of this run gives.
    Wait,
}

/// The word for the state of a change.
pub(crate) fn state_word(done: bool) -> &'static str {
    if done { DONE } else { TO_DO }
}

/// Whether a run is about to make its first change, although its operator was asked nothing. In a failover that happens if the
/// stages with a gate have nothing left to do, for example because the source was deactivated by hand. The activation of a
/// database has no gate, because it is a part of each failover's outage.
pub(super) fn lacks_question(cx: &Context) -> bool {
    let (plan, position) = (cx.run.plan, &cx.run.position);
    if position.early.asked || position.early.has_answer || !cx.run.prompter.is_interactive() {
        return false;
    }
    let stage = &plan.stages[position.stage];
    let gated = || plan.stages.iter().filter(|stage| stage.gate != Gate::Open);
    let is_prepared = |stage: &Stage| cx.run.prompter.has_prepared(&gate_question(stage, Vec::new()));
    let needs_question = match plan.failover {
        Some(_) if cx.run.options.ask_each_stage => false,
        Some(_) if gated().next().is_some() => true,
        _ => plan.activates && plan.is_replicated() && !is_prepared(stage),
    };
    cx.run.options.always_asks
        || needs_question && !position.is_resumed && stage.gate == Gate::Open && !gated().any(is_prepared)
}

/// Whether an operator does a part of the step.
fn is_by_hand(step: &Step) -> bool {
    match &step.what {
        StepKind::Manual(_) => true,
        StepKind::Change(change) => change.tty,
        StepKind::Check(_) => false,
    }
}

/// Passes the gate of the current stage: uses its early answer, or asks. Returns how long the
/// operator took, or `None` if the operator was not asked.
pub(crate) fn pass_gate(cx: &mut Context) -> EngineResult<Option<Duration>> {
    let stage = &cx.run.plan.stages[cx.run.position.stage];
    if stage.gate == Gate::Open {
        return Ok(None);
    }
    let mut lines = Vec::new();
    if let Some(early) = cx.run.state.early_answers.get(&stage.id).cloned() {
        let results = match stage.steps.iter().any(Step::is_change) {
            true => with_power_state(cx, stage, cx.run.position.early.results.clone()),
            false => check_results(cx, stage).unwrap_or_default(),
        };
        let differences = differences(cx, stage, &early, &results);
        if differences.is_empty()
            && (cx.run.position.early.answered.contains(&stage.id) || keeps_recorded_answers(cx, stage))
        {
            let (stage, answer, by) = (stage.id.clone(), early.answer, early.by);
            cx.run.record(Event::GateAsked { stage: stage.clone() })?;
            cx.run.record(Event::GateAnswered { stage, answer, by })?;
            return Ok(None);
        }
        if !differences.is_empty() {
            lines.push(describe_differences(&differences));
        }
        outage::report_outage(cx)?;
    }
    gate::ask_gate(cx, lines).map(Some)
}

/// Before the first change of a failover: finds out which later gates can be asked now.
pub(super) fn find_later_gates(cx: &mut Context) -> EngineResult<Vec<(usize, GateResults)>> {
    let plan = cx.run.plan;
    if plan.failover.is_none() || cx.run.options.ask_each_stage || cx.run.position.early.asked {
        return Ok(Vec::new());
    }
    forecast::take(cx)?;
    let gates = find_gates(cx, cx.run.position.stage + 1);
    cx.run.position.early.forecast = Default::default();
    gates
}

/// The gates that can be asked now, from this stage on.
pub(crate) fn find_gates(cx: &mut Context, first_stage: usize) -> EngineResult<Vec<(usize, GateResults)>> {
    let plan = cx.run.plan;
    let (mut gates, mut waits) = (Vec::new(), Vec::new());
    for (n, stage) in plan.stages.iter().enumerate().skip(first_stage) {
        if stage.gate == Gate::Open && cx.run.prompter.is_interactive() {
            gate::look_for_units(cx, stage)?;
        }
        match foresee_gate(cx, n)? {
            LaterGate::Nothing => {}
            LaterGate::Ask(results) if keeps_early_answer(cx, stage, &results) => {}
            LaterGate::Ask(results) => gates.push((n, results)),
            // A recorded answer is compared when the stage begins.
            LaterGate::Wait if cx.run.state.early_answers.contains_key(&stage.id) => {}
            LaterGate::Wait => waits.push(stage.title.clone()),
        }
    }
    let first: usize = plan.stages[..cx.run.position.stage].iter().map(|s| s.steps.len()).sum();
    let by_hand = plan.steps().enumerate().skip(first).filter(|(at, s)| is_by_hand(s) && !cx.run.is_finished(*at, s));
    waits.extend(by_hand.map(|(_, step)| format!("{} (by hand)", cx.run.title(step))));
    cx.run.position.early.overview = describe_questions(&waits);
    Ok(gates)
}

/// The results behind the gate of a later stage, if it has changes to make and can be asked now.
pub(super) fn foresee_changes(cx: &mut Context, number: usize) -> EngineResult<Option<GateResults>> {
    if !cx.run.plan.stages[number].steps.iter().any(Step::is_change) {
        return Ok(None);
    }
    Ok(if let LaterGate::Ask(results) = foresee_gate(cx, number)? { Some(results) } else { None })
}

fn describe_questions(waits: &[String]) -> Vec<String> {
    let line = (!waits.is_empty()).then(|| format!("Later hawiz may wait for you at: {}.", waits.join("; ")));
    line.into_iter().collect()
}

pub(super) fn overview(cx: &Context) -> Vec<String> {
    let early = &cx.run.position.early;
    early.overview.iter().chain(&early.reminder).cloned().collect()
}

/// Called when an operator has answered a gate.
pub(super) fn overview_was_read(cx: &mut Context) {
    cx.run.position.early.overview.clear();
    cx.run.position.early.reminder = None;
}

/// Asks the gate of a later stage. Returns how long the answer took.
pub(super) fn ask_later_gate(
    cx: &mut Context,
    number: usize,
    mut results: GateResults,
    lines: Vec<String>,
) -> EngineResult<Duration> {
    let stage = &cx.run.plan.stages[number];
    loop {
        let reply = cx.run.ask(&gate_question(stage, [overview(cx), lines.clone()].concat()));
        if reply.answer == Answer::Again {
            gate::refresh_looks(cx)?;
            if let LaterGate::Ask(now) = foresee_gate(cx, number)? {
                results = now;
            }
            continue;
        }
        let took = reply.took;
        return record_answer(cx, stage, results, reply).map(|()| took);
    }
}

/// Asks again where something has changed while the operator read. The service still runs now.
pub(super) fn ask_changed_gates(cx: &mut Context) -> EngineResult<Duration> {
    let mut took = Duration::ZERO;
    for (number, stage) in cx.run.plan.stages.iter().enumerate().skip(cx.run.position.stage + 1) {
        let early = cx.run.state.early_answers.get(&stage.id).filter(|it| it.results.values().any(|word| word == DONE));
        let Some(early) = early.cloned() else { continue };
        let LaterGate::Ask(results) = foresee_gate(cx, number)? else { continue };
        let differences = differences(cx, stage, &early, &results);
        if !differences.is_empty() {
            took += ask_later_gate(cx, number, results, vec![describe_differences(&differences)])?;
        }
    }
    Ok(took)
}

fn describe_differences(differences: &[String]) -> String {
    format!("Changed since you answered: {}.", differences.join("; "))
}

/// Records the answer to a gate before its turn. Any other answer than yes ends the run.
pub(crate) fn record_answer(
    cx: &mut Context,
    stage: &Stage,
    results: GateResults,
    reply: AnswerRecord,
) -> EngineResult {
    let (answer, by, halt) = gate::read_gate_answer(cx, stage, reply);
    let stage_id = stage.id.clone();
    if let Some(halt) = halt {
        cx.run.record(Event::GateAsked { stage: stage_id.clone() })?;
        cx.run.record(Event::GateAnswered { stage: stage_id, answer, by })?;
        return Err(halt);
    }
    let digest = stage.digest.clone();
    cx.run.position.early.answered.insert(stage_id.clone());
    cx.run.record(Event::GateAnsweredEarly { stage: stage_id, answer, by, digest, results })
}

/// Whether an earlier invocation has recorded an answer that is still valid.
fn keeps_early_answer(cx: &Context, stage: &Stage, now: &GateResults) -> bool {
    let is_valid = |recorded| differences(cx, stage, recorded, now).is_empty();
    cx.run.state.early_answers.get(&stage.id).is_some_and(is_valid) && keeps_recorded_answers(cx, stage)
}

/// Whether the answer of an earlier invocation is used. An answers file or `--yes` of this one
/// comes first, and without an operator all answers come from there.
fn keeps_recorded_answers(cx: &Context, stage: &Stage) -> bool {
    !cx.run.options.ask_each_stage
        && cx.run.prompter.is_interactive()
        && !cx.run.prompter.has_prepared(&gate_question(stage, Vec::new()))
}

/// What differs from the results behind an early answer. A result that is not known now is no
/// difference: the step itself decides about it.
fn differences(cx: &Context, stage: &Stage, early: &EarlyAnswer, now: &GateResults) -> Vec<String> {
    let mut differences = Vec::new();
    if early.digest != stage.digest {
        differences.push("its commands".to_string());
    }
    for (key, before) in &early.results {
        let now = match key.strip_prefix('$') {
            Some(name) => cx.run.runtime_value(name).map(|v| cx.run.visible(v).to_display()),
            None => now.get(key).cloned(),
        };
        let Some(now) = now.filter(|now| now != before) else { continue };
        let step = stage.steps.iter().find(|s| s.instance == *key);
        let title = step.map_or_else(|| key.clone(), |step| format!("`{}`", cx.run.title(step)));
        differences.push(match now.as_str() {
            value if key.starts_with('$') => format!("its commands get {value}, not {before}"),
            TO_DO if cx.run.answers.has_changed() => continue,
            TO_DO => format!("{title} is now needed"),
            DONE => continue,
            TRUE => format!("{title} is true"),
            SKIPPED => format!("{title} was skipped"),
            value => format!("{title} is {value}"),
        });
    }
    differences
}

fn foresee_gate(cx: &mut Context, number: usize) -> EngineResult<LaterGate> {
    let plan = cx.run.plan;
    let stage = &plan.stages[number];
    let first: usize = plan.stages[..number].iter().map(|s| s.steps.len()).sum();
    let is_finished = |(i, step): (usize, &Step)| cx.run.is_finished(first + i, step);
    if stage.gate == Gate::Open || stage.steps.iter().enumerate().all(is_finished) {
        return Ok(LaterGate::Nothing);
    }
    // Such a stage is agreed to "if needed". Only a gate that must be typed, or that is about results, waits for its turn.
    let is_in_outage = stage.gate == Gate::Ask
        && stage.steps.iter().any(Step::is_change)
        && cx.run.prompter.is_interactive()
        && plan.failover.is_some()
        && (plan.lost_node().is_some() || first > plan.release_begins() || !plan.exclusive);
    if !cx.run.state.has_started(stage)
        && let Some(gate) = foresee_conditions(cx, number)?
    {
        return Ok(if is_in_outage { LaterGate::Ask(GateResults::new()) } else { gate });
    }
    let Some(first_change) = stage.steps.iter().position(Step::is_change) else {
        // The question is about the results of the checks.
        return Ok(match check_results(cx, stage) {
            _ if cx.run.state.gates.contains_key(&stage.id) => LaterGate::Nothing,
            Some(results) => LaterGate::Ask(results),
            None => LaterGate::Wait,
        });
    };
    let values = early_values(cx, stage, first + first_change).or(is_in_outage.then(GateResults::new));
    let Some(values) = values else { return Ok(LaterGate::Wait) };
    let (pending, mut results) = gate::forecast_changes(cx, number, first_change)?;
    if !pending && !is_in_outage {
        return Ok(LaterGate::Nothing);
    }
    let is_needed = results.values().any(|word| word == TO_DO);
    if !is_needed && cx.run.position.early.was_preview_late && lacks_answer(cx, stage) {
        return Ok(LaterGate::Wait);
    }
    // What the fence device says belongs to the question whether to cut the power.
    failover::report_power_state(cx, stage)?;
    results.extend(values);
    Ok(LaterGate::Ask(with_power_state(cx, stage, results)))
}

/// Whether nobody would answer the gate. Then a stage that may have nothing to do must not stop the run before its turn.
fn lacks_answer(cx: &Context, stage: &Stage) -> bool {
    !cx.run.prompter.is_interactive() && !cx.run.prompter.has_prepared(&gate_question(stage, Vec::new()))
}

/// The conditions of a stage: `None` if nothing speaks against it.
fn foresee_conditions(cx: &mut Context, number: usize) -> EngineResult<Option<LaterGate>> {
    let (stage, is_preview) = (&cx.run.plan.stages[number], gate::has_change_before(cx, number));
    for (look, place, purpose) in stage.preconditions() {
        let is_known = look.command.wants.iter().all(|want| cx.run.runtime_value(&want.key).is_some());
        let Some(node) = cx.run.resolve_location(place).filter(|_| is_known) else {
            return Ok(Some(LaterGate::Wait));
        };
        let (title, deadline) = (stage.title.clone(), PRECONDITION_DEADLINE);
        let request = LookRequest { id: &stage.id, title, deadline, node, look, purpose };
        match (purpose, gate::look_early(cx, request, is_preview)?) {
            (_, None) if lacks_answer(cx, stage) => return Ok(Some(LaterGate::Wait)),
            // It would ask about results that its condition has just found.
            (LookPurpose::When, Some(LookAnswer::No)) if !stage.steps.iter().any(Step::is_change) => {
                return Ok(Some(LaterGate::Nothing));
            }
            // An earlier stage may make it true.
            (LookPurpose::When, Some(LookAnswer::No)) => return Ok(Some(LaterGate::Wait)),
            (LookPurpose::Before, Some(LookAnswer::Yes)) => return Ok(Some(LaterGate::Nothing)),
            _ => {}
        }
    }
    Ok(None)
}

/// The results of a stage's checks. `None` if one of them is not known yet.
fn check_results(cx: &Context, stage: &Stage) -> Option<GateResults> {
    let result = |step: &Step| match cx.run.state.outcome(&step.instance) {
        Some(outcome) if outcome.found_no_obstacle() => Some(TRUE),
        Some(_) => Some(SKIPPED),
        None => cx.run.position.early.checks.contains(&step.instance).then_some(TRUE),
    };
    stage.steps.iter().map(|step| Some((step.instance.clone(), result(step)?.to_string()))).collect()
}

/// The values that the question about a stage would show, but that are not captured yet.
/// `first_change`: its index in the plan; later steps give their values after the question.
/// `None` if one of them is not known.
fn early_values(cx: &Context, stage: &Stage, first_change: usize) -> Option<GateResults> {
    let plan = cx.run.plan;
    let mut keys: Vec<String> = Vec::new();
    for step in stage.steps.iter().filter(|s| s.is_change()) {
        let when = step.when.iter().flat_map(|look| &look.command.wants);
        let wants = step.runtime_vars().into_iter().chain(when);
        // The state of a file that is copied is in no question.
        keys.extend(wants.filter(|want| want.var != COPIED).map(|want| want.key.clone()));
        keys.extend(match &step.place {
            Location::Role(key) => Some(key.clone()),
            _ => None,
        });
    }
    let mut values = GateResults::new();
    for key in keys.into_iter().filter(|key| cx.run.runtime_value(key).is_none()) {
        if !plan.steps().take(first_change).any(|step| gives(step, &key)) {
            continue;
        }
        let value = plan.value(&cx.run.position.early.values, &key)?;
        values.insert(format!("${key}"), cx.run.visible(value).to_display());
    }
    Some(values)
}

/// Remembers a check that was true before the first change, with the values that it printed.
pub(super) fn remember_early_check(cx: &mut Context, step: &Step, check: &Check, results: &[(String, LookResult)]) {
    if step.only_early {
        cx.run.answers.put(Subject::Early(step.instance.clone()), results.to_vec(), cx.run.clock.now());
    }
    let early = &mut cx.run.position.early;
    early.checks.insert(step.instance.clone());
    let several = check.looks.len() > 1 && check.role.is_none();
    for (node, result) in results.iter().filter(|(_, result)| result.answer == LookAnswer::Yes) {
        let values = captured_values(step, &result.output, several.then_some(node.as_str()));
        early.values.extend(values.unwrap_or_default());
        if let Some(role) = &check.role {
            early.values.entry(role.clone()).or_insert_with(|| node.as_str().into());
        }
    }
}

/// Adds what the fence devices say, if the stage cuts the power of a node.
fn with_power_state(cx: &Context, stage: &Stage, mut results: GateResults) -> GateResults {
    if cuts_power(cx.run.plan, stage) {
        let state = if cx.run.position.early.power_off.is_some() { "off" } else { "on" };
        results.insert(POWER.into(), state.into());
    }
    results
}

/// Whether the step captures this run-time value, or finds this role.
fn gives(step: &Step, key: &str) -> bool {
    // `all.wal` and `wal@beta` are values of the capture `wal`, `primary.vip` is one of the role `primary`.
    let names = |name: &String| key.split(['.', '@']).any(|part| part == name);
    let finds = matches!(&step.what, StepKind::Check(Check { role: Some(role), .. }) if names(role));
    finds || step.capture.iter().any(|(name, _)| names(name))
}

/// Whether a step of the stage switches off a node that the plan fences.
fn cuts_power(plan: &Plan, stage: &Stage) -> bool {
    let is_fencing = |s: &Step| plan.fences.iter().any(|f| f.steps.contains(&s.instance));
    stage.steps.iter().any(|s| s.is_change() && is_fencing(s))
}
