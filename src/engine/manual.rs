//! Manual steps: shown to the operator, confirmed, then checked.
//!
//! Invariant: if a manual step has a check, the check decides, not the confirmation.

use super::failure::{Failure, FailureAction};
use super::look::undecided_reason;
use super::outcome::{StepEnd, StepResult};
use super::{Engine, Halt};
use crate::plan::{Look, LookAnswer, LookPurpose, Manual, Step};
use crate::question::{Answer, Question};
use crate::records::event::{AnsweredBy, Event, Outcome};
use std::time::Duration;

impl Engine<'_> {
    pub(super) fn do_manual_step(&mut self, step: &Step, manual: &Manual, node: &str) -> StepResult {
        let (mut ask, mut before) = (true, None);
        if let Some(done) = &manual.done {
            let result = self.look_until(step, node, done, LookPurpose::Before, Duration::ZERO)?;
            match result.answer {
                // It was shown in an earlier invocation and has been done since.
                LookAnswer::Yes if self.state.steps.get(&step.instance).is_some_and(|s| s.started_attempts() > 0) => {
                    ask = false
                }
                LookAnswer::Yes => {
                    return Ok(StepEnd::of(match self.store_captures(step, &result.output)? {
                        Ok(()) => Outcome::Already,
                        Err(why) => Outcome::Failed(why),
                    }));
                }
                LookAnswer::No => before = Some(result.output),
                _ => {
                    let why = undecided_reason(&result);
                    let halt = Halt::Failed(format!("{} ({node}): {why}", self.title(step)));
                    return Err((Some(StepEnd::of(Outcome::Failed(why))), halt));
                }
            }
        }
        if ask {
            if let Some(outcome) = self.refuse_repeat(step) {
                return Ok(StepEnd::of(outcome));
            }
            if self.lock_and_ask()? {
                return self.do_manual_step(step, manual, node);
            }
            self.require_idle_target(step)?;
            let permit = self.permit(&[(step, node)])?;
            self.use_permit(permit)?;
            self.share_record()?;
            let earlier = self.state.steps.get(&step.instance);
            let attempt = earlier.map_or(0, |s| s.intents.len() as u32) + 1;
            let first = earlier.and_then(|s| s.state_before().cloned());
            let answer_before = before.is_some().then_some(LookAnswer::No);
            let (id, title, node) = (step.instance.clone(), self.title(step), node.to_string());
            self.record(Event::StepIntent {
                step: id,
                title,
                node,
                attempt,
                claim: None,
                before: first.or(before),
                was: answer_before,
                named: None,
            })?;
        }
        let text = manual.text.render_with(|key| self.runtime_value(key).map(|v| self.visible(v)));
        let lines: Vec<String> = text.lines().map(String::from).collect();
        let mut within = step.within;
        loop {
            if ask && let Err(halt) = self.wait_for_confirmation(step, &lines)? {
                return Err((Some(StepEnd::of(Outcome::Failed("not confirmed".into()))), halt));
            }
            ask = true;
            let looks = manual
                .done
                .iter()
                .map(|l| (l, LookPurpose::After))
                .chain(manual.verify.iter().map(|l| (l, LookPurpose::Verify)));
            let Some(evidence) = self.first_false_look(step, node, looks, within)? else {
                return Ok(StepEnd::of(Outcome::Done));
            };
            let why = format!("confirmed, but its check is false: {evidence}");
            let failed = Failure { why: why.clone(), tail: evidence, ..Failure::default() };
            match self.decide_after_failure(step, node, &failed) {
                Ok(FailureAction::EndWith(outcome)) => return Ok(StepEnd::of(outcome)),
                Ok(FailureAction::Continue) => return Ok(StepEnd::of(Outcome::Failed(why))),
                Ok(FailureAction::Retry) => within = step.within,
                Ok(FailureAction::Look(longer)) => (ask, within) = (false, longer),
                Err(halt) => return Err((Some(StepEnd::of(Outcome::Failed(why))), halt)),
            }
        }
    }

    /// Asks until the operator confirms the step and has typed the required word. The inner error:
    /// the step was not confirmed.
    fn wait_for_confirmation(&mut self, step: &Step, lines: &[String]) -> Result<Result<(), Halt>, Halt> {
        loop {
            let capture = step.capture.first().map(|(n, _)| n.clone());
            let (step_id, lines) = (step.instance.clone(), lines.to_vec());
            let question = Question::Manual { step: step_id, undo: false, lines, capture };
            let reply = self.prompter.ask(&question);
            if reply.by == AnsweredBy::Nobody {
                // The step was not shown to an operator, so it was not done.
                self.state.mark_not_started(&step.instance);
            }
            match reply.answer {
                Answer::Yes => return Ok(Ok(())),
                Answer::Text(v) => match self.store_captures(step, &v)? {
                    Ok(()) => return Ok(Ok(())),
                    Err(why) => self.record(Event::Noted { text: why })?,
                },
                Answer::Again => {}
                Answer::Stop(why) => return Ok(Err(Halt::from_missing_answer(why, &reply.by))),
                _ => return Ok(Err(Halt::from_missing_answer("not confirmed".into(), &reply.by))),
            }
        }
    }

    fn first_false_look<'l>(
        &mut self,
        step: &Step,
        node: &str,
        looks: impl Iterator<Item = (&'l Look, LookPurpose)>,
        within: Duration,
    ) -> Result<Option<String>, Halt> {
        for (look, purpose) in looks {
            let result = self.look_until(step, node, look, purpose, within)?;
            if result.answer != LookAnswer::Yes {
                return Ok(Some(result.summary()));
            }
        }
        Ok(None)
    }
}
