//! Resuming: checks finished steps again before anything is changed.
//!
//! Invariant: a finished step is repeated only if a check shows that its effect is gone.
//! Invariant: captured values stay as they are.
//! Invariant: differences are reported before the first change.
//!
//! The decision uses the step's instance and the journal, never its position or title.

use super::{Engine, EngineResult, Halt};
use crate::plan::{Check, Location, LookAnswer, OnFailure, Plan, Step, StepKind, Undo};
use crate::records::event::{Event, Outcome};
use crate::records::run_state::RunState;
use crate::shell::{ShellCommand, Value};
use std::collections::{BTreeSet, HashMap};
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
        let reversed = reversed_steps(plan, &self.state);
        for (at, step) in plan.steps().enumerate() {
            let Some(outcome) = self.state.outcome(&step.instance).cloned() else { continue };
            if reversed.contains(&step.instance) || self.is_to_be_repeated(step) {
                continue;
            }
            if let (StepKind::Check(check), Outcome::Passed) = (&step.what, &outcome) {
                if self.is_finished(at, step) {
                    self.recheck_guard(step, check)?;
                }
                continue;
            }
            let looks = super::final_checks::expected(step, Some(&outcome));
            let Some(node) = self.resolve_location(&step.place) else { continue };
            for (look, purpose) in looks {
                let result = self.look_until(step, &node, look, purpose, Duration::ZERO)?;
                let title = self.title(step);
                match result.answer {
                    LookAnswer::Yes => {}
                    LookAnswer::No => {
                        let why = format!("`{title}` was true on {node}, but is no longer: {}", result.summary());
                        self.record(Event::Noted { text: why.clone() })?;
                        // Its turn comes again after its stage's gate, which needs an operator who
                        // has seen this.
                        if !self.prompter.is_interactive() {
                            // An operator who resumes the run once more has read this.
                            let failed = Outcome::Failed(format!("it is no longer so: {}", result.summary()));
                            self.finish_step(
                                step,
                                &node,
                                failed,
                                result.reply.code,
                                String::new(),
                                self.working_time(),
                            )?;
                            return Err(Halt::Stopped(why));
                        }
                        self.position.repeated.insert(step.instance.clone());
                        break;
                    }
                    _ => {
                        let why = format!("cannot tell whether `{title}` is still so on {node}: {}", result.summary());
                        return Err(Halt::Stopped(why));
                    }
                }
            }
        }
        Ok(())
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
        let on = match self.power_is_on(fence)? {
            Some(on) => Some(format!("its power is on: {on}")),
            None => self.sign_of_life(lost_node)?.map(|sign| format!("it shows a sign of life: {sign}")),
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
        let results = self.check_once(step, check)?;
        if let Some(why) = super::check::failure_reason(check, &results) {
            let text = format!("`{}` was true before this run's changes; now: {why}", self.title(step));
            self.record(Event::Noted { text })?;
        }
        Ok(())
    }
}

/// Instances whose effect a later step of this run has begun to reverse on the same node. The later
/// step names the earlier one in `reverses`, runs its undo command, or has the opposite kind. For
/// example, a service that was stopped and started again is not expected to be stopped.
pub fn reversed_steps(plan: &Plan, state: &RunState) -> BTreeSet<String> {
    let node_of = |place: &Location| match place {
        Location::Node(n) => Some(n.clone()),
        Location::Here => Some("here".into()),
        Location::Role(key) | Location::OneOf { key, .. } => state.values.get(key).map(Value::to_display),
    };
    let has_begun = |later: &Step| {
        let done = matches!(state.outcome(&later.instance), Some(Outcome::Done | Outcome::Already));
        done || state.steps.get(&later.instance).is_some_and(|s| s.started_attempts() > 0)
    };
    // From the last step to the first: the reversing commands so far, by node.
    let mut undone: HashMap<(&[u8], Option<String>), Vec<&ShellCommand>> = HashMap::new();
    let mut later: HashMap<Option<String>, Vec<&Step>> = HashMap::new();
    let mut named_ids = BTreeSet::new();
    let mut reversed = BTreeSet::new();
    let all: Vec<&Step> = plan.steps().filter(|s| s.is_change()).collect();
    for step in all.into_iter().rev() {
        let node = node_of(&step.place);
        let undo = match &step.what {
            StepKind::Change(change) => match &change.undo {
                Undo::Run(undo) => Some(undo),
                _ => None,
            },
            _ => None,
        };
        let is_undone = |undo: &ShellCommand| {
            undone.get(&(&undo.text.0[..], node.clone())).is_some_and(|later| later.contains(&undo))
        };
        let is_ended = || later.get(&node).is_some_and(|later| later.iter().any(|l| plan.ends(l, step)));
        if undo.is_some_and(is_undone) || named_ids.contains(&(step.id.as_str(), node.clone())) || is_ended() {
            reversed.insert(step.instance.clone());
        }
        if has_begun(step) {
            later.entry(node.clone()).or_default().push(step);
            named_ids.extend(step.reverses.iter().map(|id| (id.as_str(), node.clone())));
            if let StepKind::Change(change) = &step.what {
                undone.entry((&change.run.text.0[..], node)).or_default().push(&change.run);
            }
        }
    }
    reversed
}
