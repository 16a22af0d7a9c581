//! Evidence that a node is off, if it cannot be checked: its fence devices, or an operator's attestation.
//!
//! Invariant: a sign of life overrides both. A device that cannot tell proves nothing.

use super::answers::MAX_PROOF_AGE;
use super::{Engine, EngineResult};
use crate::plan::{Fence, LookAnswer, LookPurpose, StepKind};
use crate::question::{Answer, Question};
use crate::records::event::PeerStatus;
use std::time::Duration;

/// What the fence devices of a node say, with the answer that decides.
pub(super) enum Power {
    Off,
    On(String),
    Unknown(String),
}

impl Engine<'_> {
    /// Proves the lost node of an unplanned failover inactive: it was fenced in this run, or it is
    /// attested. Also returns when the evidence was asked for.
    pub(super) fn prove_lost_node(&mut self, node: &str, again: bool) -> EngineResult<(PeerStatus, Duration)> {
        let plan = self.plan;
        let attested = |engine: &mut Self, why: &str| Ok((engine.require_attestation(node, why)?, engine.clock.now()));
        let fence = match plan.fence_of(node) {
            Some(fence) if self.is_fenced(fence) => fence,
            Some(_) => return attested(self, "its power is not known to be off"),
            None => return attested(self, "it is treated as lost, and no fence device is known for it"),
        };
        // Its power may have been switched on again since. A device may need seconds for its answer, so it is asked while
        // the probes go on, and again if they took much longer.
        let ask = again || self.position.last_changed_step.is_some();
        let mut asked = self.clock.now();
        let mut power = if ask { self.power(fence)? } else { Power::Off };
        let answered_at = self.clock.now();
        if let Some(sign) = self.sign_of_life(node)? {
            return Ok((PeerStatus::Alive(sign), asked));
        }
        if ask && matches!(power, Power::Off) && self.clock.now().saturating_sub(answered_at) >= MAX_PROOF_AGE {
            asked = self.clock.now();
            power = self.power(fence)?;
        }
        match power {
            Power::Off => Ok((PeerStatus::Fenced(fence.by.clone()), asked)),
            Power::On(on) => Ok((PeerStatus::Active(format!("its power is on again: {on}")), asked)),
            Power::Unknown(why) => {
                attested(self, &format!("its fence device cannot tell whether the power is still off ({why})"))
            }
        }
    }

    /// Asks the fence devices. The power is off only if each of them says so.
    pub(super) fn power(&mut self, fence: &Fence) -> EngineResult<Power> {
        let plan = self.plan;
        let mut power = Power::Off;
        for step in plan.steps().filter(|s| fence.steps.contains(&s.instance)) {
            let (StepKind::Check(check), Some(at)) = (&step.what, self.resolve_location(&step.place)) else { continue };
            for (_, look) in &check.looks {
                let result = self.look(step, &at, look, LookPurpose::Proof)?;
                match result.answer {
                    LookAnswer::Yes => {}
                    LookAnswer::No => return Ok(Power::On(result.summary())),
                    LookAnswer::Unsettled | LookAnswer::CouldNotLook => power = Power::Unknown(result.summary()),
                }
            }
        }
        Ok(power)
    }

    /// An attestation on the command line counts from the start of the invocation.
    pub(super) fn has_valid_attestation(&self, node: &str) -> bool {
        let by_flag = self.options.attest.iter().any(|attested| attested == node).then_some(self.time.started_at);
        let at = self.peers.attested.get(node).copied().or(by_flag);
        at.is_some_and(|at| self.clock.now().saturating_sub(at) < self.options.attestation_lifetime)
    }

    /// For a peer that cannot be checked: it must be attested, and must not show a sign of life.
    pub(super) fn require_attestation(&mut self, node: &str, why: &str) -> EngineResult<PeerStatus> {
        if let Some(sign) = self.sign_of_life(node)? {
            return Ok(PeerStatus::Alive(sign));
        }
        if self.has_valid_attestation(node) {
            return Ok(PeerStatus::Attested);
        }
        if !self.prompter.is_interactive() && self.is_attested(node) {
            let long = self.options.attestation_lifetime.as_secs();
            return Ok(PeerStatus::CannotTell(format!("its attestation is older than {long}s and no longer counts")));
        }
        let is_lost = self.plan.lost_node() == Some(node);
        let cannot = if is_lost { why.to_string() } else { format!("it cannot be reached ({why})") };
        if !self.prompter.is_interactive() {
            if is_lost {
                let hint = format!(
                    "name a fence device in the site file (`[nodes.{node}.fence]`), or attest that it is off: --attest {node}"
                );
                self.add_hint(hint);
            }
            return Ok(PeerStatus::CannotTell(format!("{cannot}; attest that it is off with --attest {node}")));
        }
        loop {
            let lines = vec![format!("{node} cannot be checked: {why}")];
            let reply = self.prompter.ask(&Question::Attest { node: node.into(), lines });
            let name_typed = matches!(&reply.answer, Answer::Text(name) if name.to_display() == node);
            match reply.answer {
                Answer::Again => continue,
                _ if name_typed || reply.answer == Answer::Yes => {
                    self.peers.attested.insert(node.to_string(), self.clock.now());
                    // It may have started while the operator typed its name.
                    return Ok(match self.sign_of_life(node)? {
                        Some(sign) => PeerStatus::Alive(sign),
                        None => PeerStatus::Attested,
                    });
                }
                _ => return Ok(PeerStatus::CannotTell(format!("{cannot}, and it was not attested"))),
            }
        }
    }

    /// Whether a node that was fenced or attested is still off. A device that cannot tell any more proves nothing.
    pub(super) fn power_now(&mut self, node: &str) -> EngineResult<Power> {
        let plan = self.plan;
        let fence = plan.fence_of(node).filter(|fence| self.is_fenced(fence));
        let power = fence.map_or(Ok(Power::Off), |fence| self.power(fence))?;
        Ok(match power {
            Power::On(on) => Power::On(format!("its power is on again: {on}")),
            other => match (self.sign_of_life(node)?, other) {
                (Some(sign), _) => Power::On(sign),
                (None, Power::Unknown(_)) if self.has_valid_attestation(node) => Power::Off,
                (None, other) => other,
            },
        })
    }
}
