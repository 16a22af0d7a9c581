//! Walks a plan: prepares the nodes, runs stage after stage, and makes the final checks.

use super::answers::{Freshness, Subject};
use super::gate::GateState;
use super::{Engine, EngineResult, Halt, RunResult};
use crate::plan::{Gate, LookPurpose, Stage, Step};
use crate::records::event::{Event, Outcome};

impl Engine<'_> {
    /// Runs the plan from its current state to its end, or until it must stop. If a rollback has
    /// begun, the run continues to roll back.
    pub fn run(mut self) -> RunResult {
        self.client.limit_wait(&self.options.attest, self.options.probe);
        self.client.preconnect(&self.plan.required_nodes(true));
        if self.state.undoing {
            return self.roll_back();
        }
        let mut result = self.walk();
        if let Err(Halt::Unplanned(why)) = &result {
            let why = why.clone();
            result = self.switch_to_unplanned(why).and_then(|()| self.walk());
        }
        let halt = match result {
            Err(Halt::Undo) => {
                self.is_rollback = true;
                self.roll_back_steps().err()
            }
            other => other.err(),
        };
        self.finish_run(halt)
    }

    /// Undoes what this run changed, the last change first.
    pub fn roll_back(mut self) -> RunResult {
        self.client.limit_wait(&self.options.attest, self.options.probe);
        self.is_rollback = true;
        let halt = self.prepare_rollback().and_then(|()| self.roll_back_steps()).err();
        self.finish_run(halt)
    }

    fn walk(&mut self) -> EngineResult {
        let plan = self.plan;
        // A session that becomes root may need a password first.
        if plan.nodes.iter().all(|node| node.become_root.is_none()) {
            self.watch_lost_node();
        }
        let watched_since = self.clock.now();
        self.check_attested_off()?;
        self.greet_all()?;
        self.restart_late_probes(watched_since);
        self.report_debts()?;
        let resumed = self.state.has_changed_anything();
        if resumed {
            self.lock_all()?;
        } else {
            self.relock()?;
        }
        self.resolve_units()?;
        self.watch_lost_node();
        self.peers.target_started = self.has_target_started();
        if plan.failover.is_some() && !resumed {
            self.check_roles()?;
        }
        if plan.activates {
            self.prove_peers(false)?;
        }
        // From here on each node is tried anew.
        self.unanswered.clear();
        // If the lost node cannot be fenced, it is attested already.
        self.peers.target_started |= plan.lost_node().is_some_and(|n| plan.fence_of(n).is_none());
        if resumed {
            self.recheck_finished_steps()?;
            self.recheck_fencing()?;
        }
        self.stop_if_refused(false)?;
        for n in 0..plan.stages.len() {
            self.walk_stage(n)?;
        }
        self.recheck_changes()?;
        self.prove_peers_at_end()?;
        self.prove_target_state()
    }

    fn walk_stage(&mut self, n: usize) -> EngineResult {
        let plan = self.plan;
        let stage = &plan.stages[n];
        let first: usize = plan.stages[..n].iter().map(|s| s.steps.len()).sum();
        self.position.step_number = first as u32;
        let is_skipped =
            self.state.skipped_stages.contains_key(&stage.id) && !self.position.repeated.contains(&stage.id);
        if is_skipped && self.has_later_stage_started(n) {
            return Ok(());
        }
        let is_pending: Vec<bool> =
            stage.steps.iter().enumerate().map(|(i, s)| !self.is_finished(first + i, s)).collect();
        if !is_pending.contains(&true) {
            return Ok(());
        }
        self.before_target_activation(stage)?;
        if self.skip_stage_if_unneeded(stage)? {
            return Ok(());
        }
        let has_gate = stage.gate != Gate::Open && !self.state.early_answers.contains_key(&stage.id);
        if has_gate && stage.steps.iter().any(Step::is_change) {
            self.report_outage()?;
        }
        let (number, of) = (n as u32 + 1, plan.stages.len() as u32);
        self.record(Event::StageStarted { stage: stage.id.clone(), title: stage.title.clone(), number, of })?;
        (self.position.stage, self.position.gate) = (n, GateState::NotAsked);
        for (i, step) in stage.steps.iter().enumerate() {
            self.position.step_number = (first + i) as u32 + 1;
            if !is_pending[i] || self.together.is_finished(step) {
                continue;
            }
            self.stop_if_interrupted()?;
            if let Some(why) = self.skip_if_attested(step) {
                self.skip_step(step, Outcome::Skipped(why))?;
                continue;
            }
            if let Some(why) = self.skip_if_unreachable(step) {
                self.skip_step(step, Outcome::LeftOut(why))?;
                continue;
            }
            if !step.is_change() {
                match self.skip_reason(step)? {
                    Some(outcome) => self.skip_step(step, outcome)?,
                    None => {
                        if !self.knows(Subject::Early(step.instance.clone()), Freshness::Any) {
                            self.look_ahead_from(&step.place, i + 1, 0);
                        }
                        self.check(step)?
                    }
                }
                continue;
            }
            // A step that is already running needs no gate. The gate is asked before anything else
            // starts.
            let is_running = self
                .state
                .steps
                .get(&step.instance)
                .and_then(|s| s.unfinished_attempt())
                .is_some_and(|i| i.claim.is_some());
            if !is_running {
                self.ask_if_needed(i)?;
            }
            self.change_steps(&stage.steps[i..])?;
        }
        // The gate of a stage without changes is asked last, with the results of its checks.
        if stage.gate != Gate::Open
            && !stage.steps.iter().any(Step::is_change)
            && !self.state.gates.contains_key(&stage.id)
        {
            let took = self.pass_gate()?;
            self.refresh_if_old(took)?;
        }
        Ok(())
    }

    /// Checks the conditions before a stage's gate. Returns `true` if the stage was skipped.
    fn skip_stage_if_unneeded(&mut self, stage: &Stage) -> EngineResult<bool> {
        // For a stage that has begun, the journal decides.
        if self.state.has_started(stage) {
            return Ok(false);
        }
        for (look, place, purpose) in stage.preconditions() {
            self.choose_node(place)?;
            let Some(node) = self.resolve_location(place) else {
                if purpose == LookPurpose::Before {
                    // Each step checks for itself whether it is already done.
                    continue;
                }
                let outcome = || Outcome::LeftOut("the node that tells whether it is to be done is not known".into());
                stage.steps.iter().try_for_each(|step| self.skip_step(step, outcome()))?;
                return Ok(true);
            };
            if let Some(reason) = self.stage_skip_reason(stage, look, node, purpose)? {
                let (stage, title, already) = (stage.id.clone(), stage.title.clone(), purpose == LookPurpose::Before);
                self.record(Event::StageSkipped { stage, title, reason, already })?;
                return Ok(true);
            }
        }
        Ok(false)
    }
}
