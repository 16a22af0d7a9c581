//! The one way to start changes and undos.
//!
//! Invariant: nothing is started without a [`Permit`]. That of an exclusive change holds a [`Proven`], which only a proof
//! can produce.
//! Invariant: the age of the proof is checked last, when the intent is on disk. An old proof is repeated.
//! Invariant: a started command counts as running until its end is known ([`super::locks`]).

use super::answers::{Freshness, Subject};
use super::proof::Proven;
use super::{Engine, EngineResult, Halt};
use crate::node_client::{Refusal, StartResult, StepStart};
use crate::plan::Step;
use crate::records::event::Event;

/// Allows one start of these steps.
pub(super) struct Permit<'a> {
    proven: Option<Proven<'a>>,
}

impl<'a> Engine<'a> {
    /// Does all that must come before changes that start together, each on its node.
    pub(super) fn permit(&mut self, changes: &[(&Step, &str)]) -> EngineResult<Permit<'a>> {
        self.require_target(changes)?;
        for (step, node) in changes.iter().filter(|(step, _)| step.temporary) {
            self.record_temporary_change(step, node)?;
        }
        let exclusive = changes.iter().find(|(step, _)| step.exclusive && self.plan.exclusive);
        let proven = exclusive.map(|(_, node)| self.before_exclusive_change(node)).transpose()?;
        // The node of a single change reports a lost lock itself.
        self.ensure_all_locked(if let [(_, node)] = changes { node } else { "" })?;
        Ok(Permit { proven })
    }

    /// The same for an undo. `activates`: it may make its node active again.
    pub(super) fn permit_undo(&mut self, node: &str, activates: bool) -> EngineResult<Permit<'a>> {
        let proven = (activates && self.plan.exclusive).then(|| self.prove_all_except(node)).transpose()?;
        Ok(Permit { proven })
    }

    /// The source of a failover gives up nothing for a target that is gone, or was rebooted after its checks.
    fn require_target(&mut self, changes: &[(&Step, &str)]) -> EngineResult {
        let plan = self.plan;
        let stage = &plan.stages[self.position.stage];
        let (Some(source), Some(target)) = (plan.source(), plan.target.as_deref()) else { return Ok(()) };
        let is_on_source = changes.iter().any(|(_, node)| *node == source);
        let is_of_source = (is_on_source || stage.of.as_deref() == Some(source)) && !self.peers.target_started;
        let Some(boot) = self.greeted.get(target).map(|g| g.boot.clone()).filter(|_| is_of_source) else {
            return Ok(());
        };
        // A session that has ended is noticed without a request, so that the outage has none.
        let now = self.clock.now();
        if self.answers.get(&Subject::TargetAnswers, Freshness::Moment, now).is_none() {
            self.node_answers(target)?;
            self.answers.put(Subject::TargetAnswers, Vec::new(), now);
        }
        let why = match (!self.unreachable.contains(target)).then(|| self.client.greet(target)) {
            Some(Ok(greeting)) if greeting.boot == boot => return Ok(()),
            Some(Ok(_)) => "was rebooted after its checks",
            Some(Err(_)) | None => {
                self.unreachable.insert(target.into());
                "does not answer any more"
            }
        };
        let title = changes.first().map(|(step, _)| self.title(step)).unwrap_or_default();
        Err(Halt::NotReady(format!("the target {target} {why}, so `{title}` was not started")))
    }

    /// Starts commands whose intents are on disk. The results have their order.
    pub(super) fn launch(&mut self, permit: Permit<'a>, starts: &[StepStart]) -> EngineResult<Vec<StartResult>> {
        self.use_permit_for(permit, starts)?;
        Ok(match starts {
            [one] => vec![self.client.start(&one.node, &one.claim, &one.sent)],
            several => self.client.start_all(several),
        })
    }

    /// The same for a command that gets the terminal: writes its script to the node, and returns the path.
    pub(super) fn launch_on_terminal(
        &mut self,
        permit: Permit<'a>,
        start: &StepStart,
    ) -> EngineResult<Result<String, Refusal>> {
        self.use_permit_for(permit, std::slice::from_ref(start))?;
        Ok(self.client.stage_script(&start.node, &start.claim, &start.sent))
    }

    /// Uses a permit for what an operator does.
    pub(super) fn use_permit(&mut self, permit: Permit<'a>) -> EngineResult {
        permit.proven.map_or(Ok(()), |proven| self.renew(proven))
    }

    fn use_permit_for(&mut self, permit: Permit<'a>, starts: &[StepStart]) -> EngineResult {
        if let Err(halt) = self.use_permit(permit) {
            // The node tells of an undo that it never began.
            for StepStart { node, claim, .. } in
                starts.iter().filter(|start| self.state.steps.contains_key(&start.claim.step)).collect::<Vec<_>>()
            {
                let (step, node, attempt) = (claim.step.clone(), node.clone(), claim.attempt);
                let why = "it was not started: its proof had to be repeated, and failed".into();
                self.record(Event::AttemptFailed {
                    step,
                    node,
                    attempt,
                    of: attempt,
                    code: None,
                    why,
                    tail: String::new(),
                    never: true,
                })?;
            }
            return Err(halt);
        }
        starts.iter().for_each(|start| self.locks.add_running(&start.node, &start.claim));
        Ok(())
    }
}
