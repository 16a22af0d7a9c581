//! Changes of one node that follow each other without checks between them, if the playbook allows it (`chain`).
//!
//! Invariant: each of them is checked before the first command, and verified after the last one.
//! Invariant: a command is sent only if the one before it has succeeded, and after its own intent is on disk.
//! Invariant: if anything is unusual, the chain ends, and the remaining changes have their turns like any other.
//!
//! A run that ends in between is resumed like any other: it asks the node for the end of each command.

use super::answers::{MAX_ANSWER_AGE, Subject};
use super::attempt::{Attempt, AttemptEnd};
use super::launch::Permit;
use super::{Engine, EngineResult, LookResult};
use crate::node_client::StepStart;
use crate::plan::{Change, LookAnswer, LookPurpose, Step, StepKind};

/// A change that is needed, and that is to start right after the command before it.
pub(super) struct Chained<'a> {
    step: &'a Step,
    change: &'a Change,
    /// The result of its check before the first command.
    before: Option<LookResult>,
}

impl<'a> Engine<'a> {
    /// Checks which of the changes after this step can be chained to it.
    pub(super) fn check_chain(&mut self, step: &Step, node: &str) -> EngineResult<Vec<Chained<'a>>> {
        let mut chain = Vec::new();
        let later = self.steps_from(step).iter().skip(1).take_while(|next| next.chain);
        for step in later {
            let StepKind::Change(change) = &step.what else { break };
            let is_here = self.resolve_location(&step.place).as_deref() == Some(node);
            // An exclusive change needs a proof that is newer than the command before it.
            if !is_here || step.exclusive || !self.can_start(step, change, node) {
                break;
            }
            let before = change.done.as_ref().map(|done| self.look(step, node, done, LookPurpose::Before));
            let before = before.transpose()?;
            if before.as_ref().is_some_and(|result| result.answer != LookAnswer::No) {
                break;
            }
            chain.push(Chained { step, change, before });
        }
        Ok(chain)
    }

    /// Runs the command of a step whose intent is recorded, and then those of its chain. Returns the attempt of the first one.
    /// The others are kept for their turns.
    pub(super) fn execute_chain(
        &mut self,
        (step, change): (&Step, &Change),
        (permit, start): (Permit<'a>, StepStart),
        chain: Vec<Chained<'a>>,
    ) -> EngineResult<Attempt> {
        let (began, node) = (self.clock.now(), &start.node.clone());
        let mut members: Vec<&'a Step> = self.steps_from(step).iter().take(1).collect();
        let length = chain.len() + 1;
        if chain.is_empty() {
            self.look_ahead_of_changes(&members, node);
        }
        let first = self.execute(step, permit, start)?;
        let mut has_succeeded = self.note_end(step, change, &first);
        for Chained { step, change, before } in chain {
            let is_recent = self.clock.now().saturating_sub(began) < MAX_ANSWER_AGE;
            if !has_succeeded || !is_recent || self.pending().is_some() {
                break;
            }
            let before = before.map(|result| (result.output, result.answer));
            // Its own turn tells why it cannot be run.
            let Ok(permit) = self.permit(&[(step, node)]) else { break };
            let Ok(start) = self.record_intent(step, change, node, before)? else { break };
            members.push(step);
            if members.len() == length {
                self.look_ahead_of_changes(&members, node);
            }
            let since = self.working_time();
            let attempt = self.execute(step, permit, start)?;
            has_succeeded = self.note_end(step, change, &attempt);
            self.together.keep_for_turn(step, attempt, since);
        }
        if let Some(last) = members.last().filter(|_| has_succeeded && members.len() == length) {
            self.look_ahead_on_peers(last, node);
        }
        Ok(first)
    }

    /// Returns whether a command has succeeded. If so, the steps that it implies are not needed.
    fn note_end(&mut self, step: &Step, change: &Change, attempt: &Attempt) -> bool {
        let has_succeeded = matches!(attempt.end, AttemptEnd::Exit(code) if change.exits.contains(&code));
        if has_succeeded {
            self.remember(Subject::Succeeded(step.instance.clone()));
        }
        has_succeeded
    }
}
