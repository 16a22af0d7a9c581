//! Resuming: checks finished steps again before anything is changed.
//!
//! Invariant: a finished step is repeated only if a check shows that its effect is gone.
//! Invariant: one resume finds all such steps.
//! Invariant: captured values stay as they are.
//! Invariant: differences are reported before the first change.
//!
//! The decision uses the step's instance and the journal, never its position or title.

use super::power::Power;
use super::{Engine, EngineResult, Halt, LookResult};
use crate::node_client::LookReply;
use crate::plan::{Check, Look, LookAnswer, LookPurpose, OnFailure, Step, StepKind};
use crate::records::event::{Event, Outcome};
use crate::shell::Value;
use std::time::Duration;

impl Engine<'_> {
    /// Whether a step is finished for good. `at`: its index in the plan.
    pub(super) fn is_finished(&self, at: usize, step: &Step) -> bool {
        if self.position.repeated.contains(&step.instance) || self.is_to_be_repeated(step) {
            return false;
        }
        if self.position.skipped.contains(&step.instance) {
            return true;
        }
        match (self.state.outcome(&step.instance), step.is_change()) {
            (None, _) => false,
            // A check that passed before a change is finished, because that change may have made it
            // false. Later checks still protect what is to come.
            (Some(_), false) => self.position.last_changed_step.is_some_and(|last| at < last),
            (Some(Outcome::Done | Outcome::Already | Outcome::Skipped(_) | Outcome::LeftOut(_)), true) => true,
            // The run continued without it.
            (Some(Outcome::Failed(_)), true) => step.on_failure == OnFailure::Continue,
            (Some(_), true) => false,
        }
    }

    /// Whether a later stage has begun.
    pub(super) fn has_later_stage_started(&self, n: usize) -> bool {
        self.plan.stages[n + 1..].iter().any(|later| self.state.has_started(later))
    }

    /// Before a resumed run changes anything, all finished steps are checked again, and differences
    /// are reported.
    pub(super) fn recheck_finished_steps(&mut self) -> EngineResult {
        let plan = self.plan;
        let lasting = self.lasting_changes();
        let mut lost = Vec::new();
        for (at, step) in plan.steps().enumerate() {
            match (&step.what, self.state.outcome(&step.instance)) {
                (StepKind::Check(check), Some(Outcome::Passed)) if self.is_finished(at, step) => {
                    self.recheck_guard(step, check)?
                }
                _ if self.is_to_be_repeated(step) || !lasting.iter().any(|other| other.instance == step.instance) => {}
                _ => lost.extend(self.recheck_change(step)?),
            }
        }
        for (stage, text) in self.recheck_skipped_stages()? {
            self.position.repeated.insert(stage.id.clone());
            self.record(Event::Noted { text })?;
        }
        // Their turn comes again after the gates, which need an operator who has seen this. An operator who resumes the run
        // once more has read it.
        if lost.is_empty() || self.prompter.is_interactive() { Ok(()) } else { Err(Halt::Stopped(lost.join("; "))) }
    }

    /// Checks a finished change again. Returns a description if its effect is gone; then its turn comes again.
    fn recheck_change(&mut self, step: &Step) -> EngineResult<Option<String>> {
        let outcome = self.state.outcome(&step.instance).cloned();
        let Some(node) = self.resolve_location(&step.place) else { return Ok(None) };
        if matches!(outcome, Some(Outcome::Skipped(_))) && self.state.was_rebooted_since(&step.instance) {
            // The reason for which it was not needed may have gone with the reboot. Its turn decides anew.
            self.position.repeated.insert(step.instance.clone());
            return Ok(None);
        }
        for (look, purpose) in super::final_checks::expected(step, outcome.as_ref()) {
            let result = match self.unreachable.contains(&node) {
                true => self.unanswered_look(step, &node, look, purpose),
                false => self.look_until(step, &node, look, purpose, Duration::ZERO)?,
            };
            if result.answer == LookAnswer::Yes {
                continue;
            }
            if self.explains(step, &node, &result)? {
                return Ok(None);
            }
            let (title, summary) = (self.title(step), result.summary());
            if result.answer != LookAnswer::No {
                return Err(Halt::Stopped(format!("cannot tell whether `{title}` is still so on {node}: {summary}")));
            }
            let text = format!("`{title}` was true on {node}, but is no longer: {summary}");
            self.record(Event::Noted { text: text.clone() })?;
            if !self.prompter.is_interactive() {
                let failed = Outcome::Failed(format!("it is no longer so: {summary}"));
                self.finish_step(step, &node, failed, result.reply.code, String::new(), self.working_time())?;
            }
            self.position.repeated.insert(step.instance.clone());
            return Ok(Some(text));
        }
        Ok(None)
    }

    /// The result of a look on a node that has just failed to answer. Another request would only prolong the outage.
    fn unanswered_look(&self, step: &Step, node: &str, look: &Look, purpose: LookPurpose) -> LookResult {
        let reply = LookReply { problem: Some(format!("cannot reach {node}")), ..LookReply::default() };
        self.look_request(step, node, look, purpose).into_result(reply, Value::default()).0
    }

    /// The outcome of a step whose effect is gone, but that must not run again.
    pub(super) fn refuse_repeat(&self, step: &Step) -> Option<Outcome> {
        let was_finished = self.state.steps.get(&step.instance).is_some_and(|s| s.has_succeeded)
            || self.position.repeated.contains(&self.plan.stages[self.position.stage].id);
        let target = self.plan.target.as_deref().unwrap_or_default();
        let is_refused = was_finished && self.history().forbids_repeat(step, &self.position.repeated);
        is_refused.then(|| {
            Outcome::LeftOut(format!("it is no longer so, and is not repeated, because {target} has been active"))
        })
    }

    /// Repeats the fencing of an earlier invocation if it does not hold: the power is on again, or
    /// the node shows a sign of life. The earlier answer *off* is no proof now, so all of its steps
    /// are repeated.
    pub(super) fn recheck_fencing(&mut self) -> EngineResult {
        let plan = self.plan;
        let Some((lost_node, fence)) =
            plan.lost_node().and_then(|lost_node| Some((lost_node, plan.fence_of(lost_node)?)))
        else {
            return Ok(());
        };
        let off: Vec<&Step> = plan.steps().filter(|s| s.is_change() && fence.steps.contains(&s.instance)).collect();
        let was_sent = |s: &&Step| matches!(self.state.outcome(&s.instance), Some(Outcome::Done));
        if off.is_empty() || !off.iter().all(was_sent) || self.has_target_started() {
            return Ok(());
        }
        let on = match self.power(fence)? {
            Power::On(on) => Some(format!("its power is on: {on}")),
            // The proof does not accept a device that cannot tell.
            Power::Off | Power::Unknown(_) => {
                self.sign_of_life(lost_node)?.map(|sign| format!("it shows a sign of life: {sign}"))
            }
        };
        let Some(why) = on else { return Ok(()) };
        let why = format!("{lost_node} was fenced in this run, but {why}");
        self.record(Event::Noted { text: why.clone() })?;
        // The gate of the stage needs an operator who has seen this.
        if !self.prompter.is_interactive() {
            self.add_hint(format!("on a terminal `hawiz resume` cuts the power of {lost_node} again"));
            return Err(Halt::Stopped(why));
        }
        self.position.repeated.extend(off.iter().map(|s| s.instance.clone()));
        Ok(())
    }

    /// Checks a precondition again. The changes of this run may have made it false, so a difference
    /// is only reported.
    fn recheck_guard(&mut self, step: &Step, check: &Check) -> EngineResult {
        if self.nodes_of(step).iter().any(|node| self.unreachable.contains(node)) {
            return Ok(());
        }
        let results = self.check_once(step, check)?;
        if let Some(why) = super::check::failure_reason(check, &results) {
            let text = format!("`{}` was true before this run's changes; now: {why}", self.title(step));
            self.record(Event::Noted { text })?;
        }
        Ok(())
    }
}
