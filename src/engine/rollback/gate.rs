//! The gate of a rollback: which node does it make active again, and does the operator agree.
//!
//! An undo with an exclusive effect is an activation, so it needs the same proof and the same gate.
//! That gate is the one before the exclusive changes of the playbook's `activate`
//! ([`Plan::reactivation`]), so `--yes` answers it exactly if it answers the gate of an activation.
//! Plans without one need the node's name typed. Answers files use the gate id `rollback`.

use crate::answers::MAX_ANSWER_AGE;
use crate::plan::{Gate, Plan, Procedure, Step, StepKind};
use crate::question::ROLLBACK_GATE;
use crate::question::{Answer, Question};
use crate::records::event::{Event, PeerStatus};
use crate::records::run_state::RunState;
use crate::suggestion::{Hint, SuggestedCommand};
use crate::{Engine, EngineResult, Halt};

/// Whether the undo of a step makes a node active or gives it an exclusive resource.
pub(super) fn undo_activates(step: &Step) -> bool {
    matches!(&step.what, StepKind::Change(c) if c.kind.releases_resource())
}

/// Whether a step of a failover belongs to its source.
pub(super) fn is_source_step(plan: &Plan, step: &Step, from: &str) -> bool {
    let belongs_to_source = |s: &crate::plan::Stage| s.of.as_deref() == Some(from);
    plan.is_source(from)
        && plan.stages.iter().any(|s| belongs_to_source(s) && s.steps.iter().any(|x| x.instance == step.instance))
}

/// The node that undoing these steps makes active again, if any. That happens if a deactivation is
/// undone, or a change that took away an exclusive resource.
fn reactivated_node(plan: &Plan, state: &RunState, steps: &[&Step]) -> Option<String> {
    // Undoing the steps on the source of a failover makes it active again.
    let from = plan.source().filter(|from| steps.iter().any(|s| is_source_step(plan, s, from)));
    if let Some(from) = from.filter(|_| plan.exclusive) {
        return Some(from.to_string());
    }
    let released = steps.iter().find(|s| undo_activates(s)).and_then(|s| state.steps.get(&s.instance));
    let target = plan.target.clone().filter(|_| plan.procedure == Procedure::Deactivate);
    target.or_else(|| released.map(|s| s.node.clone())).filter(|_| plan.exclusive)
}

/// The node that the rollback of this run makes active again, if any.
pub fn activates_again(plan: &Plan, state: &RunState) -> Option<String> {
    let steps: Vec<&Step> =
        state.steps_to_undo().iter().filter_map(|i| plan.steps().find(|s| s.instance == **i)).collect();
    reactivated_node(plan, state, &steps)
}

/// The gate of this run's rollback.
pub fn rollback_gate(plan: &Plan, state: &RunState) -> Gate {
    match activates_again(plan, state) {
        Some(node) => activation_gate(plan, &node),
        None => Gate::Ask,
    }
}

fn activation_gate(plan: &Plan, node: &str) -> Gate {
    match &plan.reactivation {
        Some(Gate::Ask | Gate::Open) => Gate::Ask,
        // A word of the playbook's own stays. A node's name is replaced by the name of the node
        // that becomes active.
        Some(Gate::Type(word)) if plan.target.as_ref() != Some(word) => Gate::Type(word.clone()),
        Some(Gate::Type(_)) | None => Gate::Type(node.to_string()),
    }
}

impl Engine<'_> {
    /// Whether these steps may be undone: proves the other nodes inactive, and asks the operator.
    pub(super) fn may_undo(&mut self, steps: &[&Step], source: Option<&str>) -> EngineResult<bool> {
        let active = reactivated_node(self.plan, &self.state, steps);
        // The operator has agreed at the failure menu just now.
        if steps.is_empty() || std::mem::take(&mut self.undo_agreed) {
            return Ok(true);
        }
        match (&active, source) {
            (Some(node), None) => {
                self.prove_peers(false).map(drop).inspect_err(|_| self.advise_on_active_peers(node))?
            }
            // The target is proven inactive after its changes are undone.
            (Some(_), Some(_)) => self.prove_bystanders()?,
            (None, _) => {}
        }
        self.warn_of_newer_data()?;
        self.ask_rollback_gate(steps, active)
    }

    /// Says what must stop before the rollback can make `node` active again.
    fn advise_on_active_peers(&mut self, node: &str) {
        let is_active = |(_, status): &(&String, &PeerStatus)| matches!(status, PeerStatus::Active(_));
        let peers: Vec<String> = self.peers.status.iter().filter(is_active).map(|(peer, _)| peer.clone()).collect();
        for peer in &peers {
            let first = format!("the rollback makes {node} active again. If {peer} may stop");
            // After any other run, a deactivation would supersede the one that is to be undone.
            if self.plan.procedure == Procedure::Setup {
                self.add_hint(Hint::command(first, SuggestedCommand::for_site(format!("deactivate --on {peer}"))));
            } else {
                self.add_hint(format!("{first}, end by hand what was found there"));
            }
        }
        if !peers.is_empty() {
            self.add_hint(Hint::command("and then", SuggestedCommand::for_run("rollback", &self.state.run)));
        }
    }

    /// Asks from the failure menu whether to undo. If the operator declines, the menu is shown
    /// again and nothing was undone.
    pub(crate) fn agrees_to_undo(&mut self) -> EngineResult<bool> {
        self.finish_open_steps()?;
        let all = self.steps_to_undo();
        let ineffective = self.steps_without_effect(&all)?;
        let (steps, source) = self.without(&all, &ineffective);
        self.undo_agreed = self.may_undo(&steps, source)?;
        if !self.undo_agreed {
            self.record(Event::Noted { text: "nothing was undone; all that this run changed remains".into() })?;
        }
        Ok(self.undo_agreed)
    }

    /// Asks the gate of a rollback. Returns `false` if the operator declines.
    fn ask_rollback_gate(&mut self, steps: &[&Step], active: Option<String>) -> EngineResult<bool> {
        let gate = active.as_ref().map_or(Gate::Ask, |node| activation_gate(self.plan, node));
        let question = Question::Undo {
            steps: steps.iter().map(|s| s.instance.clone()).collect(),
            lines: self.undo_preview(steps),
            gate: gate.clone(),
            active: active.clone(),
        };
        let yes = match &gate {
            Gate::Type(word) => word.clone(),
            _ => "yes".to_string(),
        };
        loop {
            if active.is_some() {
                self.record(Event::GateAsked { stage: ROLLBACK_GATE.into() })?;
            }
            // With a current step, the operator has chosen the undo at the failure menu and sees
            // now what it includes.
            let reply = match self.position.step_number {
                0 => self.prompter.ask(&question),
                _ => self.prompter.ask_person(&question),
            };
            let typed =
                matches!((&gate, &reply.answer), (Gate::Type(word), Answer::Text(t)) if t.to_display() == *word);
            let (answer, agreed) = match reply.answer {
                Answer::Again => {
                    self.reprove(active.as_deref())?;
                    continue;
                }
                Answer::Yes => (yes.as_str(), Ok(true)),
                _ if typed => (yes.as_str(), Ok(true)),
                Answer::Stop(why) => ("stop", Err(Halt::Stopped(why))),
                _ => ("no", Ok(false)),
            };
            if active.is_some() {
                let (stage, answer, by) = (ROLLBACK_GATE.into(), answer.to_string(), reply.by);
                self.record(Event::GateAnswered { stage, answer, by })?;
            }
            let agreed = agreed?;
            if agreed && reply.took > MAX_ANSWER_AGE {
                self.reprove(active.as_deref())?;
            }
            return Ok(agreed);
        }
    }

    /// Repeats the proof after the gate of a rollback.
    fn reprove(&mut self, active: Option<&str>) -> EngineResult {
        match active {
            Some(node) if self.plan.source() == Some(node) => self.prove_bystanders(),
            Some(_) => self.prove_peers(true).map(drop),
            None => Ok(()),
        }
    }
}
