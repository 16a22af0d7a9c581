//! Before a rollback: finds out how the steps ended whose end was not recorded.

use super::undo_and_check;
use crate::attempt::AttemptEnd;
use crate::catalog::NO_RETRY;
use crate::look::LookResult;
use crate::node_client::ClaimStatus;
use crate::plan::{LookAnswer, LookPurpose, Step, StepKind};
use crate::records::event::{Outcome, UNRECORDED};
use crate::records::run_state::halfway;
use crate::shell::Value;
use crate::{Engine, EngineResult, Halt};

impl Engine<'_> {
    /// Before anything is undone: ends what may still be running, and finds out what never began.
    pub(super) fn finish_open_steps(&mut self) -> EngineResult {
        for step in self.steps_to_undo().into_iter().rev() {
            let Some(s) = self
                .state
                .steps
                .get(&step.instance)
                .filter(|s| s.is_still_changed() && s.undone.is_none() && s.unfinished_undo().is_none())
            else {
                continue;
            };
            // An attempt that is recorded as failed has ended, even if hawiz was stopped before the
            // next one.
            let (node, claim) = (s.node.clone(), s.unfinished_attempt().and_then(|i| i.claim.clone()));
            let is_absent = self.skip_if_unreachable(step).is_some() || self.plan.lost_node() == Some(&node);
            let Some(claim) = claim.filter(|_| !is_absent) else { continue };
            let title = self.title(step);
            let attempt = self.recover_end(step, &node, Some(&claim), UNRECORDED[1])?;
            match attempt.end {
                AttemptEnd::Exit(code) | AttemptEnd::Aborted(_, ClaimStatus::Done(code)) => {
                    self.recover_captures(step, &node, &attempt.first_line)?;
                    self.record_exit(step, &node, code)?;
                }
                AttemptEnd::NotStarted(why)
                | AttemptEnd::LockTaken(why)
                | AttemptEnd::LinkLostBeforeStart(why)
                | AttemptEnd::Aborted(why, ClaimStatus::Never) => {
                    self.state.mark_not_started(&step.instance);
                    let why = format!("it was not started: {why}");
                    self.finish_step(step, &node, Outcome::Failed(why), None, String::new(), self.working_time())?;
                }
                AttemptEnd::Detached(why) => return Err(Halt::Stopped(why)),
                AttemptEnd::NodeUnreachable(why) => return Err(Halt::Unknown(why)),
                AttemptEnd::Aborted(why, ClaimStatus::Running) => {
                    return Err(Halt::Unknown(format!("{title} ({node}): {why}; it still runs")));
                }
                AttemptEnd::Aborted(why, ClaimStatus::Unknown(w)) => {
                    self.resolve_unknown_undo(step, &node, format!("{why}; {w}"))?
                }
                AttemptEnd::Unknown(why) => self.resolve_unknown_undo(step, &node, why)?,
            }
        }
        Ok(())
    }

    /// Records the outcome of a step from its exit code.
    fn record_exit(&mut self, step: &Step, node: &str, code: i32) -> EngineResult {
        let StepKind::Change(change) = &step.what else { return Ok(()) };
        if code == NO_RETRY && !change.kind.is_script() && self.changed_nothing(step, change, node)? {
            self.state.mark_not_started(&step.instance);
            let why = Outcome::Failed(format!("exit {code}"));
            return self.finish_step(step, node, why, Some(code), String::new(), self.working_time());
        }
        if let Some(s) = self.state.steps.get_mut(&step.instance) {
            s.halfway |= halfway(code);
        }
        Ok(())
    }

    /// Stores the captures of a step, which its undo may need. hawiz ended before they were
    /// recorded.
    fn recover_captures(&mut self, step: &Step, node: &str, first_line: &[u8]) -> EngineResult {
        if step.capture.iter().all(|(_, key)| self.runtime_value(key).is_some()) {
            return Ok(());
        }
        let output = match undo_and_check(step) {
            Some((_, Some(done))) => match self.look(step, node, done, LookPurpose::After)? {
                LookResult { answer: LookAnswer::Yes, output, .. } => output,
                _ => return Ok(()),
            },
            _ => Value::new(first_line),
        };
        // If there are none, the error appears where the value is needed.
        self.store_captures(step, &output).map(drop)
    }

    /// If the step has a `done` check, the undo will be verified by it. Otherwise the operator
    /// decides.
    fn resolve_unknown_undo(&mut self, step: &Step, node: &str, why: String) -> EngineResult {
        if undo_and_check(step).is_some_and(|(_, done)| done.is_some()) {
            return Ok(());
        }
        let halt = Halt::Unknown(format!("{} ({node}): its outcome is not known: {why}", self.title(step)));
        if !self.prompter.is_interactive() {
            return Err(halt);
        }
        match self.ask_whether_it_happened(step, &why)? {
            Some(true) => Ok(()),
            Some(false) => {
                self.state.mark_not_started(&step.instance);
                self.finish_step(
                    step,
                    node,
                    Outcome::Failed("it did not happen".into()),
                    None,
                    String::new(),
                    self.working_time(),
                )
            }
            None => Err(halt),
        }
    }
}
