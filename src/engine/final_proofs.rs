//! The proofs at the end of a run: no other node has become active, and a deactivated one is inactive.
//!
//! Invariant: a node that is found active or alive ends the run with an error. One that has gone silent since its last proof
//! does not: it was inactive when the target took over.

use super::power::Power;
use super::{Engine, EngineResult, Halt};
use crate::plan::Proof;
use crate::records::event::{Event, PeerStatus};

impl Engine<'_> {
    /// Looks at all peers once more. Only a difference is reported.
    pub(super) fn prove_peers_at_end(&mut self) -> EngineResult {
        let plan = self.plan;
        if !plan.activates || !self.state.has_changed_anything() {
            return Ok(());
        }
        let peers = plan.proof.iter().filter(|proof| Some(&proof.node) != plan.target.as_ref());
        let is_off = |proof: &&Proof| {
            matches!(self.peers.status.get(&proof.node), Some(PeerStatus::Attested | PeerStatus::Fenced(_)))
        };
        let (off, mut checked): (Vec<&Proof>, Vec<&Proof>) = peers.partition(is_off);
        let mut differences = Vec::new();
        for proof in off {
            match self.power_now(&proof.node)? {
                // A node that was only attested is checked if it answers.
                Power::On(_) if plan.lost_node() != Some(&proof.node) && self.greet(&proof.node)?.is_ok() => {
                    checked.push(proof)
                }
                Power::On(sign) => differences.push((proof.node.clone(), PeerStatus::Alive(sign))),
                Power::Unknown(why) => {
                    let text =
                        format!("the fence device of {} cannot tell whether its power is still off: {why}", proof.node);
                    self.record(Event::Noted { text })?
                }
                Power::Off => {}
            }
        }
        for (proof, status) in checked.iter().zip(self.run_proofs(&checked)?) {
            let has_gone = matches!(status, PeerStatus::CannotTell(_)) && !self.node_answers(&proof.node)?;
            if status != PeerStatus::LookedAt && !has_gone {
                differences.push((proof.node.clone(), status));
            }
        }
        let (mut reasons, mut is_certain) = (Vec::new(), false);
        for (node, proven) in differences {
            self.record(Event::ProofTaken { node: node.clone(), proven: proven.clone(), again: true })?;
            is_certain |= matches!(proven, PeerStatus::Active(_));
            reasons.extend(match &proven {
                PeerStatus::Active(why) => Some(format!("{node} is active again: {why}")),
                PeerStatus::CannotTell(why) => Some(format!("{node} is no longer proven inactive: {why}")),
                PeerStatus::Alive(sign) => Some(format!("{node} was off, but it shows a sign of life: {sign}")),
                PeerStatus::LookedAt | PeerStatus::Attested | PeerStatus::Fenced(_) => None,
            });
            self.peers.status.insert(node, proven);
        }
        match reasons.join("; ") {
            why if why.is_empty() => Ok(()),
            why if is_certain => Err(Halt::Failed(why)),
            why => Err(Halt::Unknown(why)),
        }
    }

    /// After `deactivate` and `rejoin`, the target must be inactive by the same checks that other nodes
    /// would use. After `rejoin` it must also be a standby.
    pub(super) fn prove_target_state(&mut self) -> EngineResult {
        let plan = self.plan;
        let Some(closing) = &plan.closing else { return Ok(()) };
        let proven = self.run_proof(closing)?;
        self.record(Event::ProofTaken { node: closing.node.clone(), proven: proven.clone(), again: false })?;
        let (node, standby) = (&closing.node, plan.closing_standby());
        if let PeerStatus::Active(why) | PeerStatus::CannotTell(why) = proven {
            let went_through = if standby.is_some() { "`rejoin`" } else { "its deactivation" };
            return Err(Halt::Failed(format!("{node} went through {went_through}, but is not inactive: {why}")));
        }
        let Some(standby) = standby else { return Ok(()) };
        match self.run_proof(standby)? {
            PeerStatus::Active(why) | PeerStatus::CannotTell(why) => {
                Err(Halt::Failed(format!("{node} went through `rejoin`, but is no standby: {why}")))
            }
            _ => Ok(()),
        }
    }
}
