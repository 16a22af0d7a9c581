//! Changes that start at the same time, on several nodes or on one, if the playbook allows it (`parallel`).
//!
//! Invariant: all their intents are on disk before the first command is sent.
//! Invariant: results are read, verified and recorded one after the other, in the order of the plan.
//! Invariant: exclusive changes share a proof only if no other node is changed at the same time.
//! Invariant: a failure on one node ends the run only after the results of the others are recorded.
//!
//! A run that is interrupted meanwhile resumes as usual: it asks each node for the result of its command.

use super::change;
use crate::checks::groups::{MAX_ON_NODE, group};
use crate::checks::look_ahead;
use crate::command::attempt::{self, Attempt, AttemptEnd};
use crate::command::launch;
use crate::data;
use crate::run::answers::{Freshness, Subject};
use crate::run::questions::GateState;
use crate::run::reply::LookResult;
use crate::{Context, EngineResult, Halt};
use hawiz_core::node_client::{StartResult, StepStart};
use hawiz_core::plan::drill::COPY_STEP;
use hawiz_core::plan::{Change, Look, LookAnswer, LookPurpose, Step, StepKind};
use hawiz_core::records::claim::Claim;
use hawiz_core::shell::{Stdin, StdinPart};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The changes that were started together.
#[derive(Default)]
pub(crate) struct Together {
    /// Commands whose end was not read yet, by step instance.
    started: BTreeMap<String, StartResult>,
    /// Chained commands that have ended, with the working time at their start. Their turn comes next.
    ended: BTreeMap<String, (Attempt, Duration)>,
    /// Those of `started` that are not the first one on their node. Their checks were not sent with them.
    in_other_session: BTreeSet<String>,
    /// When they were started: by the clock, and in working time.
    at: Duration,
    working_time: Duration,
    /// Steps whose turn was together with another one.
    finished: BTreeSet<String>,
    /// The run ends as soon as all results are known. Until then nothing is started or asked.
    stopping: bool,
}

impl Together {
    pub(crate) fn is_started(&self, step: &Step) -> bool {
        self.started.contains_key(&step.instance) || self.ended.contains_key(&step.instance)
    }
    /// Whether the end of a command that was started together with others was not read yet.
    pub(crate) fn has_unread(&self) -> bool {
        !self.started.is_empty()
    }

    pub(crate) fn is_finished(&self, step: &Step) -> bool {
        self.finished.contains(&step.instance)
    }
    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping
    }
    /// The working time at the start of a step whose end was not read yet.
    pub(crate) fn began(&self, step: &Step) -> Option<Duration> {
        let chained = self.ended.get(&step.instance).map(|(_, since)| *since);
        chained.or(self.is_started(step).then_some(self.working_time))
    }

    /// Keeps the attempt of a chained change until its turn.
    pub(crate) fn keep_for_turn(&mut self, step: &Step, attempt: Attempt, since: Duration) {
        self.ended.insert(step.instance.clone(), (attempt, since));
    }
}

/// A step that is to be started together with others.
struct Candidate<'a> {
    /// Its position after the first of them.
    offset: u32,
    step: &'a Step,
    change: &'a Change,
    node: String,
    /// The result of its check before the change.
    before: Option<LookResult>,
}

impl<'a> Candidate<'a> {
    fn look(&self, purpose: LookPurpose) -> Option<&'a Look> {
        if purpose == LookPurpose::When { self.step.when.as_ref() } else { self.change.done.as_ref() }
    }
}

/// The turn of a change. If the playbook allows it, the same change on the nodes that follow has
/// its turn, too.
pub(crate) fn change_steps<'a>(cx: &mut Context<'_, 'a>, steps: &'a [Step]) -> EngineResult {
    let started = start_together(cx, steps, 2)?;
    let is_first_started = started.first().is_some_and(|(offset, _)| *offset == 0);
    take_turns(cx, started, Ok(()))?;
    if is_first_started {
        return Ok(());
    }
    let result = change::change_step(cx, &steps[0]);
    // Otherwise each resume would stop at one more failure of the same attempt.
    let others = if matches!(result, Err(Halt::Failed(_))) { group(steps).count() } else { 0 };
    let has_turn = |(offset, step): &(u32, &Step)| {
        cx.together.ended.contains_key(&step.instance) || (1..others).contains(&(*offset as usize)) && is_open(cx, step)
    };
    let started = (0..).zip(steps).filter(has_turn).collect();
    take_turns(cx, started, result)
}

fn keeps_records(cx: &Context, node: &str) -> bool {
    cx.nodes.greeted.get(node).is_some_and(|greeting| greeting.unrecorded.is_none())
}

/// Starts a change, if nothing is special about it, and does not wait for it. Its turn must be the next thing in this run.
pub(crate) fn start_ahead<'a>(cx: &mut Context<'_, 'a>, step: &'a Step) -> EngineResult<bool> {
    let is_possible = cx.run.resolve_location(&step.place).is_some_and(|node| keeps_records(cx, &node));
    Ok(is_possible && !start_together(cx, std::slice::from_ref(step), 1)?.is_empty())
}

/// The turn of a change that was started ahead. `is_stopping`: nothing is to be tried again or asked.
pub(crate) fn finish_started(cx: &mut Context, is_stopping: bool) -> EngineResult {
    let started = cx.run.plan.steps().filter(|step| cx.together.is_started(step)).map(|step| (0, step)).collect();
    match is_stopping {
        true => take_turns(cx, started, Err(Halt::Undo)).or(Ok(())),
        false => take_turns(cx, started, Ok(())),
    }
}

/// Whether an earlier invocation has started this step, and its node can be asked for the end.
fn is_open(cx: &Context, step: &Step) -> bool {
    cx.run.state.unfinished_claim(&step.instance).is_some()
        && cx.run.state.outcome(&step.instance).is_none()
        && cx.run.skip_if_attested(step).is_none()
        && cx.nodes.skip_if_unreachable(cx.run, step).is_none()
}

/// Records the results of steps that were started before their turn, each with its distance from the current step. Returns
/// the first halt, beginning with `result`.
fn take_turns(cx: &mut Context, steps: Vec<(u32, &Step)>, mut result: EngineResult) -> EngineResult {
    let first = cx.run.position.step_number;
    for (offset, step) in steps {
        cx.together.stopping = result.is_err();
        cx.run.position.step_number = first + offset;
        let ended = change::change_step(cx, step);
        cx.together.finished.insert(step.instance.clone());
        result = result.and(ended);
    }
    cx.run.position.step_number = first;
    cx.together.stopping = false;
    result
}

/// Starts the first of these steps together with those that may start with it. Returns the steps
/// that were started. There are none, or at least `least`.
fn start_together<'a>(cx: &mut Context<'_, 'a>, steps: &'a [Step], least: usize) -> EngineResult<Vec<(u32, &'a Step)>> {
    let mut candidates = candidates(cx, steps);
    if candidates.len() < least {
        return Ok(Vec::new());
    }
    keep_true(cx, &mut candidates, LookPurpose::When)?;
    keep_true(cx, &mut candidates, LookPurpose::Before)?;
    cx.run.stop_if_interrupted()?;
    if candidates.len() < least {
        for Candidate { step, node, before, .. } in candidates {
            before.into_iter().for_each(|result| keep_answer(cx, step, &node, LookPurpose::Before, result));
        }
        return Ok(Vec::new());
    }
    let changes: Vec<(&Step, &str)> = candidates.iter().map(|c| (c.step, c.node.as_str())).collect();
    let data = data::proof::before_changes(cx, &changes)?;
    let permit = launch::permit(cx, &changes, data)?;
    let batch = cx.run.begin_batch();
    let recorded = record_intents(cx, candidates);
    let (started, starts): (Vec<_>, Vec<_>) = cx.run.write_batch(batch).and(recorded)?.into_iter().unzip();
    (cx.together.at, cx.together.working_time) = (cx.run.clock.now(), cx.run.working_time());
    let results = launch::launch(cx, permit, &starts)?;
    let instances = started.iter().map(|(_, step)| step.instance.clone());
    cx.together.started = instances.zip(results).collect();
    Ok(started)
}

/// Returns the steps whose intents were recorded, each with its offset and what is to be sent.
fn record_intents<'a>(
    cx: &mut Context,
    candidates: Vec<Candidate<'a>>,
) -> EngineResult<Vec<((u32, &'a Step), StepStart)>> {
    let mut recorded: Vec<((u32, &Step), StepStart)> = Vec::new();
    for Candidate { offset, step, change, node, before } in candidates {
        let before = before.map(|result| (result.output, result.answer));
        // Its own turn tells why it cannot be run.
        let Ok(start) = change::record_intent(cx, step, change, &node, before)? else { continue };
        if recorded.iter().any(|(_, start)| start.node == node) {
            cx.together.in_other_session.insert(step.instance.clone());
        } else {
            look_ahead::look_ahead_of_changes(cx, &[step], &node);
        }
        recorded.push(((offset, step), start));
    }
    Ok(recorded)
}

/// The first step and those that may start with it, as far as they can be started now.
fn candidates<'a>(cx: &Context<'_, 'a>, steps: &'a [Step]) -> Vec<Candidate<'a>> {
    let mut candidates: Vec<Candidate> = Vec::new();
    let is_on_one_node = group(steps).all(|step| step.place == steps[0].place);
    for (offset, step) in group(steps).enumerate() {
        let (StepKind::Change(change), Some(node)) = (&step.what, cx.run.resolve_location(&step.place)) else {
            break;
        };
        // The others start when these have ended. Without a record of its steps, a node runs them in the session itself.
        let most = if keeps_records(cx, &node) { MAX_ON_NODE } else { 1 };
        if candidates.iter().filter(|c| c.node == node).count() == most {
            break;
        }
        let needs_own_proof = step.exclusive && cx.run.plan.exclusive && !is_on_one_node;
        if !needs_own_proof && can_start(cx, step, change, &node) {
            candidates.push(Candidate { offset: offset as u32, step, change, node, before: None });
        }
    }
    candidates
}

/// Whether nothing is special about this step. Otherwise it has a turn of its own.
pub(super) fn can_start(cx: &Context, step: &Step, change: &Change, node: &str) -> bool {
    let reads_others = |part: &StdinPart| matches!(part, StdinPart::Output { .. });
    let is_answered = |purpose| cx.run.knows(Subject::BeforeTurn(step.instance.clone(), purpose), Freshness::Any);
    cx.run.position.gate == GateState::Passed
        // A drill takes no lock.
        && (cx.nodes.locks.requested.contains(node) || step.id == COPY_STEP && cx.run.plan.sandbox().is_some())
        && cx.run.state.steps.get(&step.instance).is_none_or(|s| s.intents.is_empty() && s.outcome.is_none())
        && !cx.run.position.skipped.contains(&step.instance)
        && ![LookPurpose::When, LookPurpose::Before].into_iter().any(is_answered)
        && !change.tty
        && !step.is_repeated_restart()
        && !(cx.run.position.last_changed_step.is_some() && cx.run.history().is_handover(step))
        && cx.run.implying_step(step).is_none()
        && cx.run.fenced_node(step).is_none()
        && cx.nodes.skip_if_unreachable(cx.run, step).is_none()
        && step.runtime_vars().iter().all(|var| cx.run.runtime_value(&var.key).is_some())
        && !change.run.stdin.iter().flat_map(|Stdin(parts)| parts).any(reads_others)
}

/// Checks on all nodes at the same time whether the change is to be made, and leaves out the others.
fn keep_true<'a>(cx: &mut Context<'_, 'a>, candidates: &mut Vec<Candidate<'a>>, purpose: LookPurpose) -> EngineResult {
    let needed = if purpose == LookPurpose::When { LookAnswer::Yes } else { LookAnswer::No };
    let requests =
        candidates.iter().filter_map(|c| Some(cx.run.look_request(c.step, &c.node, c.look(purpose)?, purpose)));
    let requests = requests.collect();
    let mut results = cx.nodes.look_all(cx.run, requests)?.into_iter();
    for mut candidate in std::mem::take(candidates) {
        if candidate.look(purpose).is_some() {
            let result = results.next().expect("each look has a result");
            if result.answer != needed {
                // An undecided answer is asked for again.
                if matches!(result.answer, LookAnswer::Yes | LookAnswer::No) {
                    keep_answer(cx, candidate.step, &candidate.node, purpose, result);
                }
                continue;
            }
            candidate.before = (purpose == LookPurpose::Before).then_some(result);
        }
        candidates.push(candidate);
    }
    Ok(())
}

/// Keeps the answer that tells at its turn why a step was not started with the others.
fn keep_answer(cx: &mut Context, step: &Step, node: &str, purpose: LookPurpose, result: LookResult) {
    cx.run.answers.put(
        Subject::BeforeTurn(step.instance.clone(), purpose),
        vec![(node.into(), result)],
        cx.run.clock.now(),
    );
}

/// Follows a command that was started together with others.
pub(super) fn follow_started(cx: &mut Context, step: &Step, node: &str, claim: &Claim) -> EngineResult<Attempt> {
    if let Some((attempt, _)) = cx.together.ended.remove(&step.instance) {
        return Ok(attempt);
    }
    let result = cx.together.started.remove(&step.instance).expect("the caller has seen it");
    let attempt = attempt::follow_from_start(cx, step, node, claim, result, cx.together.at)?;
    if cx.together.in_other_session.remove(&step.instance) && matches!(attempt.end, AttemptEnd::Exit(0)) {
        look_ahead::look_ahead_of_changes(cx, &[step], node);
        cx.nodes.client.send_looks_ahead(node);
    }
    Ok(attempt)
}
