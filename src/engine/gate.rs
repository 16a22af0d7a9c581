//! The gate: the question before a stage's changes.
//!
//! Invariant: no change of a stage starts before its gate was passed in this invocation.
//! Invariant: a stage with nothing left to change has no question.
//! Invariant: the checks are repeated if the answers took long, or if hawiz was suspended meanwhile.
//! The operator must decide with results that are seconds old.
//!
//! A failover asks the gates of later stages, too, before its first change: see [`super::early_gates`].

use super::answers::{Freshness, MAX_ANSWER_AGE, Subject};
use super::early_gates::{GateResults, gate_question};
use super::{Engine, EngineResult, Halt};
use crate::plan::{Gate, LookAnswer, LookPurpose, Stage, Step};
use crate::question::{Answer, AnswerRecord};
use crate::records::event::{AnsweredBy, Event, Outcome};
use crate::shell::Value;
use std::time::Duration;

/// The state of a stage's gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GateState {
    NotAsked,
    /// The checks found nothing left to change. If a change is needed after all, the gate is asked
    /// first.
    NothingLeft,
    Passed,
}

impl Engine<'_> {
    /// Checks the steps from `from` on, and asks the gate if one of them has something to change.
    pub(super) fn ask_if_needed(&mut self, from: usize) -> EngineResult {
        if self.position.gate != GateState::NotAsked {
            return Ok(());
        }
        let (pending, results) = match self.is_gate_settled(&self.plan.stages[self.position.stage]) {
            true => (true, GateResults::new()),
            false => self.forecast_changes(self.position.stage, from)?,
        };
        self.position.early.results = results;
        if pending {
            self.lock_and_ask()?;
        } else {
            self.position.gate = GateState::NothingLeft;
        }
        Ok(())
    }

    /// Checks which changes of a stage are still to be made, from the step `from` on. Returns whether
    /// there may be any, and the results that are known.
    pub(super) fn forecast_changes(&mut self, number: usize, from: usize) -> EngineResult<(bool, GateResults)> {
        let steps = &self.plan.stages[number].steps[from..];
        let current = std::mem::replace(&mut self.position.stage, number);
        // All of them in one message.
        self.look_ahead_from(&steps[0].place, from, 1);
        self.position.stage = current;
        let (mut pending, mut results) = (false, GateResults::new());
        for step in steps.iter().filter(|s| s.is_change()) {
            // The node of a later stage is chosen when the stage begins.
            let is_known = number == current || self.resolve_location(&step.place).is_some();
            let done = if is_known { self.is_already_done(step)? } else { None };
            pending |= done != Some(true);
            results.extend(done.map(|done| (step.instance.clone(), super::early_gates::state_word(done).into())));
        }
        Ok((pending, results))
    }

    /// Takes the locks and asks the gate, once a stage, right before a change starts. Before the
    /// first change of a failover it asks the later gates, too. Returns `true` if an operator was
    /// asked, because time has passed then.
    pub(super) fn lock_and_ask(&mut self) -> EngineResult<bool> {
        if self.position.gate == GateState::Passed {
            return Ok(false);
        }
        self.check_source_alive()?;
        let is_first_lock = self.locks.requested.is_empty();
        self.lock_all()?;
        if is_first_lock {
            self.recheck_roles()?;
        }
        self.prepare_groups();
        let later = self.find_later_gates()?;
        let mut took = self.pass_gate()?;
        for (number, results) in later {
            took = Some(took.unwrap_or_default() + self.ask_later_gate(number, results)?);
        }
        self.position.early.asked = true;
        self.overview_was_read();
        self.refresh_if_old(took)?;
        self.position.gate = GateState::Passed;
        Ok(took.is_some())
    }

    /// Repeats the checks if the answers took long.
    pub(super) fn refresh_if_old(&mut self, took: Option<Duration>) -> EngineResult {
        if took.is_some_and(|took| took > MAX_ANSWER_AGE) { self.refresh_looks() } else { Ok(()) }
    }

    /// Asks the gate of the current stage. `lines` are shown with it. Returns how long the answer took.
    pub(super) fn ask_gate(&mut self, lines: Vec<String>) -> EngineResult<Duration> {
        let stage = &self.plan.stages[self.position.stage];
        loop {
            self.record(Event::GateAsked { stage: stage.id.clone() })?;
            let reply = self.ask(&gate_question(stage, [self.overview(), lines.clone()].concat()));
            if reply.answer == Answer::Again {
                self.refresh_looks()?;
                continue;
            }
            let took = reply.took;
            let (answer, by, halt) = self.read_gate_answer(stage, reply);
            self.record(Event::GateAnswered { stage: stage.id.clone(), answer, by })?;
            return halt.map_or(Ok(took), Err);
        }
    }

    /// The answer to a gate, for the records, and why the run ends with it.
    pub(super) fn read_gate_answer(
        &mut self,
        stage: &Stage,
        reply: AnswerRecord,
    ) -> (String, AnsweredBy, Option<Halt>) {
        if reply.by == AnsweredBy::Operator {
            self.overview_was_read();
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
    pub(super) fn refresh_looks(&mut self) -> EngineResult {
        let plan = self.plan;
        if plan.activates {
            self.prove_peers(true)?;
        }
        self.stop_if_refused(true)?;
        let number = self.position.step_number;
        let recent = self.answers.fresh(Freshness::Unchanged, self.clock.now());
        let passed = recent
            .filter_map(|answer| if let Subject::Passed(step) = &answer.subject { Some(step.clone()) } else { None });
        for instance in passed.collect::<Vec<_>>() {
            let Some(at) = plan.steps().position(|s| s.instance == instance) else { continue };
            let step = plan.steps().nth(at).expect("its position was found just now");
            if matches!(self.state.outcome(&instance), Some(Outcome::Passed)) {
                self.position.step_number = at as u32 + 1;
                self.check(step)?;
            }
        }
        self.position.step_number = number;
        for step in plan.stages[self.position.stage].steps.iter().filter(|s| s.is_change()) {
            self.is_already_done(step)?;
        }
        Ok(())
    }

    /// Whether the state that a change creates exists already, or the change is not to be made. `None`
    /// if that is not known before its turn.
    fn is_already_done(&mut self, step: &Step) -> EngineResult<Option<bool>> {
        if self.skip_if_unreachable(step).is_some() {
            return Ok(Some(true));
        }
        let is_repeated = self.position.repeated.contains(&step.instance) || self.is_to_be_repeated(step);
        if !is_repeated
            && matches!(
                self.state.outcome(&step.instance),
                Some(Outcome::Done | Outcome::Already | Outcome::Skipped(_) | Outcome::LeftOut(_))
            )
        {
            return Ok(Some(true));
        }
        // Another attempt may be running. Then the step is never *already done*.
        let earlier = self.state.steps.get(&step.instance);
        if earlier.is_some_and(|s| s.unfinished_attempt().is_some()) {
            return Ok(Some(false));
        }
        let was_tried = earlier.is_some_and(|s| s.started_attempts() > 0);
        self.choose_node(&step.place)?;
        let Some(node) = self.resolve_location(&step.place) else { return Ok(None) };
        if let Some(when) = step.when.as_ref().filter(|_| !was_tried) {
            if when.command.wants.iter().any(|w| self.runtime_value(&w.key).is_none()) {
                return Ok(None);
            }
            match self.look(step, &node, when, LookPurpose::When)?.answer {
                LookAnswer::No => return Ok(Some(true)),
                LookAnswer::Yes => {}
                _ => return Ok(None),
            }
        }
        let Some(done) = step.done() else { return Ok(Some(!step.is_change())) };
        if done.command.wants.iter().any(|w| self.runtime_value(&w.key).is_none()) {
            return Ok(None);
        }
        Ok(match self.look(step, &node, done, LookPurpose::Before)?.answer {
            LookAnswer::Yes => Some(true),
            LookAnswer::No => Some(false),
            _ => None,
        })
    }
}
