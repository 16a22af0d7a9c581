//! The outcome of a change: interprets how its command ended, and checks whether it took effect.
//!
//! Invariant: if the end of an attempt is unknown, the check decides. Without a check the operator
//! does. The attempt is never repeated to find out.

use super::answers::Subject;
use super::attempt::{Attempt, AttemptEnd};
use super::failure::Failure;
use super::look::undecided_reason;
use super::{Engine, EngineResult, Halt};
use crate::catalog::NO_RETRY;
use crate::node_client::ClaimStatus;
use crate::plan::{Change, LookAnswer, LookPurpose, Step};
use crate::question::{Answer, Choice, Question};
use crate::records::event::{Event, Outcome};
use crate::shell::Value;
use std::time::Duration;

/// How the turn of a step ended.
pub(super) struct StepEnd {
    pub outcome: Outcome,
    pub code: Option<i32>,
    pub tail: String,
}

impl StepEnd {
    pub(super) fn of(outcome: Outcome) -> StepEnd {
        StepEnd { outcome, code: None, tail: String::new() }
    }
}

/// The end of a step, or a halt of the run, with the step's end if there is one.
pub(super) type StepResult<T = StepEnd> = Result<T, (Option<StepEnd>, Halt)>;

impl From<Halt> for (Option<StepEnd>, Halt) {
    fn from(halt: Halt) -> Self {
        (None, halt)
    }
}

impl Engine<'_> {
    /// Interprets the end of an attempt: the end of the step, or a failure to decide about.
    pub(super) fn interpret_exit(
        &mut self,
        step: &Step,
        change: &Change,
        node: &str,
        attempt: Attempt,
    ) -> StepResult<Result<StepEnd, Failure>> {
        let tail = attempt.tail();
        let output = String::from_utf8_lossy(&attempt.output).into_owned();
        let failure = |why: String, code, no_retry| Failure {
            why,
            code,
            tail: tail.clone(),
            output: output.clone(),
            no_retry,
            not_started: false,
            check: None,
        };
        let as_result = |end: StepEnd, no_retry| match end.outcome {
            Outcome::Failed(why) => Err(failure(why, end.code, no_retry)),
            _ => Ok(end),
        };
        Ok(match attempt.end {
            AttemptEnd::Exit(code) if change.exits.contains(&code) => {
                if change.done.is_none()
                    && let Err(why) = self.store_captures(step, &Value(attempt.first_line.clone()))?
                {
                    return Ok(Err(failure(why, Some(code), false)));
                }
                as_result(self.verify_change(step, change, node, step.within, Some(code), tail.clone())?, false)
            }
            AttemptEnd::Exit(code) => {
                let refused = code == NO_RETRY && !change.kind.is_script();
                let not_started = refused && self.changed_nothing(step, change, node)?;
                Err(Failure { not_started, ..failure(format!("exit {code}"), Some(code), refused) })
            }
            AttemptEnd::LockTaken(why) => {
                self.state.mark_not_started(&step.instance);
                let why = format!("it was not started: {why}");
                let halt = format!("{} ({node}): {why}; nothing further was done", self.title(step));
                return Err((Some(StepEnd { outcome: Outcome::Failed(why), code: None, tail }), Halt::Taken(halt)));
            }
            AttemptEnd::NotStarted(why) | AttemptEnd::LinkLostBeforeStart(why) => {
                self.state.mark_not_started(&step.instance);
                let why = format!("it was not started: {why}");
                Err(Failure { not_started: true, ..failure(why, None, false) })
            }
            // hawiz aborted it, so the check decides. Without a check, a successful exit code may
            // only be the program's reaction to the signal.
            AttemptEnd::Aborted(why, ClaimStatus::Done(code))
                if change.done.is_some() || !change.exits.contains(&code) =>
            {
                let why = format!("{why} (exit {code})");
                match self.is_done_now(step, change, node)? {
                    Some(LookAnswer::Yes) => {
                        as_result(self.verify_change(step, change, node, step.within, Some(code), tail.clone())?, true)
                    }
                    _ => Err(failure(why, Some(code), true)),
                }
            }
            AttemptEnd::Aborted(why, ClaimStatus::Done(_)) => {
                as_result(self.resolve_unknown(step, change, node, why, tail.clone())?, true)
            }
            AttemptEnd::Aborted(why, ClaimStatus::Never) => {
                self.state.mark_not_started(&step.instance);
                Err(Failure { not_started: true, ..failure(format!("{why}; it had not started"), None, true) })
            }
            AttemptEnd::Aborted(why, ClaimStatus::Running) => {
                let why = format!("{why}; it does not end, and still runs");
                let halt = Halt::Unknown(format!("{} ({node}): {why}", self.title(step)));
                return Err((Some(StepEnd { outcome: Outcome::Unknown(why), code: None, tail }), halt));
            }
            AttemptEnd::Aborted(why, ClaimStatus::Unknown(w)) => {
                as_result(self.resolve_unknown(step, change, node, format!("{why}; {w}"), tail.clone())?, true)
            }
            AttemptEnd::Unknown(why) => as_result(self.resolve_unknown(step, change, node, why, tail.clone())?, true),
            AttemptEnd::Detached(why) => return Err((None, Halt::Stopped(why))),
            AttemptEnd::NodeUnreachable(why) => {
                if let Some(gone) = self.give_up_if_gone(step)? {
                    let outcome = Outcome::LeftOut(format!("{gone}; its command may have run"));
                    return Ok(Ok(StepEnd { outcome, code: None, tail }));
                }
                if self.can_switch_to_unplanned(node) && self.prompter.is_interactive() {
                    self.ask_about_silent_source(node, &why)?;
                    // The node may answer now. Continues as after a resume.
                    let claim = self
                        .state
                        .steps
                        .get(&step.instance)
                        .and_then(|s| s.unfinished_attempt())
                        .and_then(|i| i.claim.clone());
                    let attempt = self.recover_end(step, node, claim.as_ref(), &why)?;
                    return self.interpret_exit(step, change, node, attempt);
                }
                return Err((None, Halt::Unknown(format!("{} ({node}): {why}", self.title(step)))));
            }
        })
    }

    /// Whether a change that its own guard refused has left everything as it was: its check prints
    /// the same as before. The check may also be true; then something else made the change.
    pub(super) fn changed_nothing(&mut self, step: &Step, change: &Change, node: &str) -> EngineResult<bool> {
        let Some(done) = &change.done else { return Ok(!change.kind.is_fence()) };
        let result = self.look(step, node, done, LookPurpose::After)?;
        Ok(result.answer == LookAnswer::Yes || self.as_before(step, &result))
    }

    /// Checks after a change: `done` and every `verify` must be true.
    pub(super) fn verify_change(
        &mut self,
        step: &Step,
        change: &Change,
        node: &str,
        within: Duration,
        code: Option<i32>,
        tail: String,
    ) -> StepResult {
        let since = self.clock.now();
        let after = change.done.iter().map(|l| (l, LookPurpose::After));
        for (look, purpose) in after.chain(change.verify.iter().map(|l| (l, LookPurpose::Verify))) {
            let remaining = within.saturating_sub(self.clock.now().saturating_sub(since));
            let asked = self.clock.now();
            let result = self.look_until(step, node, look, purpose, remaining)?;
            if result.answer != LookAnswer::Yes && self.stop_now_requested() {
                let (signal, then) = (self.interrupts.name().to_string(), "stops here; a resume checks the result");
                self.record(Event::Interrupted { signal, then: then.into() })?;
                return Err((None, self.interrupted_halt()));
            }
            // A command that still runs may change the answer.
            if result.answer == LookAnswer::Yes && self.locks.open_commands().is_empty() {
                let subject = Subject::Verification(node.into(), Box::new(look.clone()));
                self.answers.put(subject, vec![(node.into(), result.clone())], asked);
            }
            let why = match (result.answer, purpose) {
                (LookAnswer::Yes, LookPurpose::After) => match self.store_captures(step, &result.output)? {
                    Ok(()) => continue,
                    Err(why) => why,
                },
                (LookAnswer::Yes, _) => continue,
                (LookAnswer::No, LookPurpose::After) => format!("it ran, but its check is false: {}", result.summary()),
                (LookAnswer::No, _) => format!("it ran, but its verification is false: {}", result.summary()),
                _ => format!("it ran, but {}", undecided_reason(&result)),
            };
            return Ok(StepEnd { outcome: Outcome::Failed(why), code, tail });
        }
        Ok(StepEnd { outcome: Outcome::Done, code, tail })
    }

    /// The answer of `done` now. Returns `None` if the step has no `done`, because a `verify` may
    /// have been true before the change. With terminal passthrough the first `verify` is used: the
    /// playbook promises that it tells.
    fn is_done_now(&mut self, step: &Step, change: &Change, node: &str) -> EngineResult<Option<LookAnswer>> {
        let verify = change.verify.first().filter(|_| change.tty).map(|l| (l, LookPurpose::Verify));
        let Some((look, purpose)) = change.done.as_ref().map(|l| (l, LookPurpose::After)).or(verify) else {
            return Ok(None);
        };
        Ok(Some(self.look_until(step, node, look, purpose, Duration::ZERO)?.answer))
    }

    /// Resolves an attempt whose outcome is unknown: repeats the check or, without one, asks the
    /// operator. Returns `Failed` only if the change is known not to have happened.
    fn resolve_unknown(&mut self, step: &Step, change: &Change, node: &str, why: String, tail: String) -> StepResult {
        if change.kind.is_fence() {
            // Fencing can be repeated without harm. The device's final answer counts.
            return Ok(StepEnd { outcome: Outcome::Failed(format!("its end is not known ({why})")), code: None, tail });
        }
        match self.is_done_now(step, change, node)? {
            // Its check was false before and is true now: this run did it.
            Some(LookAnswer::Yes) => return self.verify_change(step, change, node, step.within, None, tail),
            Some(LookAnswer::No) => {
                let why = format!("its end is not known ({why}), and its check is false now");
                return Ok(StepEnd { outcome: Outcome::Failed(why), code: None, tail });
            }
            _ => {}
        }
        let halt = Halt::Unknown(format!("{} ({node}): its outcome is not known: {why}", self.title(step)));
        if !self.prompter.is_interactive() || self.stop_now_requested() {
            self.add_hint("on a terminal `hawiz resume` asks whether it has happened");
            return Err((Some(StepEnd { outcome: Outcome::Unknown(why), code: None, tail }), halt));
        }
        match self.ask_whether_it_happened(step, &why)? {
            Some(true) => self.verify_change(step, change, node, step.within, None, tail),
            Some(false) => {
                Ok(StepEnd { outcome: Outcome::Failed(format!("{why}; it did not happen")), code: None, tail })
            }
            None => Err((Some(StepEnd { outcome: Outcome::Unknown(why), code: None, tail }), halt)),
        }
    }

    /// Asks the operator whether the change happened. Returns `None` if the operator does not know.
    pub(super) fn ask_whether_it_happened(&mut self, step: &Step, why: &str) -> EngineResult<Option<bool>> {
        let question = Question::Unknown { step: step.instance.clone(), lines: vec![why.to_string()] };
        let (choice, happened) = loop {
            match self.ask(&question).answer {
                Answer::Again => {}
                Answer::Choice(Choice::Happened, _) => break ("happened", true),
                Answer::Choice(Choice::DidNot, _) => break ("did-not", false),
                _ => return Ok(None),
            }
        };
        self.record(Event::Chosen { step: step.instance.clone(), choice: choice.into(), reason: None })?;
        Ok(Some(happened))
    }
}
