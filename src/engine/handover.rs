//! Steps that bring data to the target, in a run that is resumed or rolled back.
//!
//! Invariant: no such step runs beside a service on the target, whoever has started it.
//! Invariant: if it is not known which node has the newer data, the operator decides.

use super::{Engine, EngineResult, Halt};
use crate::plan::Step;
use crate::records::event::{Event, PeerStatus};
use crate::suggestion::{Hint, SuggestedCommand};

impl Engine<'_> {
    /// What shows that the target has a part of the service, or why that is not known. `None`: it is inactive.
    fn target_activity(&mut self) -> EngineResult<Option<String>> {
        let plan = self.plan;
        let Some(proof) = plan.undone.as_ref().filter(|_| plan.failover.is_some()) else { return Ok(None) };
        Ok(match self.run_proof(proof)? {
            PeerStatus::Active(why) | PeerStatus::CannotTell(why) => Some(why),
            _ => None,
        })
    }

    /// Stops a resumed run before a step that may change the data under a running service.
    pub(super) fn require_idle_target(&mut self, step: &Step) -> EngineResult {
        let history = self.history();
        let is_resumed = self.position.last_changed_step.is_some();
        if !is_resumed || !history.is_handover(step) || history.is_handed_over(step) {
            return Ok(());
        }
        let Some(why) = self.target_activity()? else { return Ok(()) };
        let (title, target) = (self.title(step), self.plan.target.clone().unwrap_or_default());
        self.offer_choice(&target, format!("if not, stop the service on {target} by hand, and then"), "resume");
        Err(Halt::NotReady(format!("{target} is not inactive ({why}), so `{title}` was not started")))
    }

    /// The check of such a step is false, and the activation has begun without a known success. Returns if the target
    /// runs: then its service has changed the data.
    pub(super) fn require_known_direction(&mut self, step: &Step) -> EngineResult {
        if self.target_activity()?.is_some() {
            return Ok(());
        }
        let (title, target) = (self.title(step), self.plan.target.clone().unwrap_or_default());
        self.offer_choice(&target, "if not, go back".into(), "rollback");
        Err(Halt::NotReady(format!(
            "`{title}` is no longer so, and {target} may have been active since: compare the data of the nodes"
        )))
    }

    fn offer_choice(&mut self, target: &str, otherwise: String, subcommand: &str) {
        self.position.needs_decision = true;
        let keep = SuggestedCommand::for_site(format!("activate --on {target}"));
        self.add_hint(Hint::command(format!("if {target} has the newest data"), keep));
        self.add_hint(Hint::command(otherwise, SuggestedCommand::for_run(subcommand, &self.state.run)));
    }

    /// A rollback undoes steps. It does not bring back to the source what clients have written on the target.
    pub(super) fn warn_of_newer_data(&mut self) -> EngineResult {
        let plan = self.plan;
        let history = self.history();
        let was_made = |step: &&Step| self.state.steps.get(&step.instance).is_some_and(|s| s.has_succeeded);
        let has_served = plan.steps().filter(was_made).any(|step| history.is_handed_over(step));
        let (Some(source), Some(target), true) = (plan.source(), &plan.target, has_served && !self.state.undoing)
        else {
            return Ok(());
        };
        let text = format!(
            "{target} has been active. No undo takes what clients wrote there to {source}; a failover back does"
        );
        self.record(Event::Noted { text })
    }
}
