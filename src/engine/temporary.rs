//! Temporary changes: those that last only for the run, such as a silenced alert.
//!
//! Invariant: a temporary change is pending clean-up from before its command until its undo has succeeded. So it is not
//! forgotten, however the run ends.
//! Invariant: when an invocation ends, every temporary change is undone whose command has ended. After a crash, `resume` and
//! `rollback` do it.
//! Invariant: a resumed run makes the change again.

use super::{Engine, EngineResult, Halt};
use crate::node_client::ClaimStatus;
use crate::plan::{LookPurpose, Step};
use crate::records::event::{Event, Outcome};
use crate::signal::StopRequest;

impl<'a> Engine<'a> {
    /// Undoes the temporary changes that are still in place, the last one first. A failure becomes
    /// pending clean-up and does not change how the run ends.
    pub(super) fn undo_temporary_changes(&mut self, halt: Option<&Halt>) {
        let is_over = matches!(halt, Some(Halt::Taken(_) | Halt::Locked(_) | Halt::Journal(_)));
        if is_over || self.pending() == Some(StopRequest::Leave) {
            return;
        }
        let temporary = self.temporary_changes();
        if !temporary.is_empty() && self.check_failed_changes().is_err() {
            return;
        }
        for step in temporary {
            if let Err(Halt::Stopped(why) | Halt::NotReady(why) | Halt::Unknown(why) | Halt::Failed(why)) =
                self.undo_temporary(step)
            {
                let text = format!("`{}` is still in place: {why}", self.title(step));
                let _ = self.record(Event::Noted { text });
            }
        }
    }

    /// Records which failed changes have had their effect. Their checks may need a temporary change, such as a login, which
    /// a later rollback does not have.
    fn check_failed_changes(&mut self) -> EngineResult {
        for step in self.steps_to_undo() {
            let state = &self.state.steps[&step.instance];
            let (node, is_open) = (state.node.clone(), !state.has_succeeded && !state.had_effect && !step.temporary);
            let answers = !self.silent.contains(&node)
                && !self.unreachable.contains(&node)
                && self.plan.lost_node() != Some(&node);
            if let Some(done) = step.done().filter(|done| is_open && answers && done.kind.is_script()) {
                self.look(step, &node, done, LookPurpose::After)?;
            }
        }
        Ok(())
    }

    fn undo_temporary(&mut self, step: &Step) -> EngineResult {
        let node = self.state.steps.get(&step.instance).map(|s| s.node.clone()).unwrap_or_default();
        if self.plan.lost_node() == Some(&node) {
            return Err(Halt::NotReady(format!("{node} is treated as lost")));
        }
        self.greet(&node)?.map_err(|why| Halt::NotReady(format!("cannot reach {node}: {why}")))?;
        self.lock(&node)?;
        // An undo before the end of the command would find nothing to do.
        let open = self.locks.open_commands().iter().find(|command| command.claim.step == step.instance);
        if let Some(claim) = open.map(|command| command.claim.clone()) {
            match self.client.claim_status(&node, &claim) {
                Ok(ClaimStatus::Running) => return Err(Halt::Stopped("its command still runs".into())),
                Ok(_) => self.locks.remove_ended(&claim),
                Err(unreachable) => return Err(Halt::NotReady(format!("cannot reach {node}: {}", unreachable.why()))),
            }
        }
        self.undo_step(step)
    }

    /// The temporary changes that are in place, the last one first.
    pub(super) fn temporary_changes(&self) -> Vec<&'a Step> {
        let mut steps = self.steps_to_undo();
        steps.retain(|step| step.temporary);
        if !steps.is_empty() {
            let ended = self.history().ended_steps();
            steps.retain(|step| !ended.contains(&step.instance));
        }
        steps
    }

    /// Whether an earlier invocation has undone this temporary change, so that its turn comes again.
    pub(super) fn is_to_be_repeated(&self, step: &Step) -> bool {
        let undone = self.state.steps.get(&step.instance).and_then(|s| s.undone.as_ref());
        step.temporary && matches!(undone, Some(Outcome::Undone | Outcome::Skipped(_)))
    }
}
