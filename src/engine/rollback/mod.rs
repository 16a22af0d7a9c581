//! Rollback: undoes what this run changed, the last change first.
//!
//! Invariant: a step that may still be running is ended first.
//! Invariant: a change that changed nothing has no undo ([`remaining`]).
//! Invariant: a failed undo does not stop the others. The run ends *stuck* and lists the remaining
//! commands.
//!
//! A failover is undone in one go: first the changes on the target, then those on the source, which
//! activate it again. Between the two, every other node is proven inactive, the target first.

mod commands;
mod gate;
mod remaining;
mod undo;
mod unfinished;

use crate::plan::{ExitMeaning, Look, Step, StepKind, Undo};
use crate::records::event::{Event, Outcome, PeerStatus};
use crate::records::next_step::NextStep;
use crate::{Engine, EngineResult, Halt};
use gate::is_source_step;
pub use gate::{activates_again, rollback_gate};
use remaining::{Remains, nothing_to_undo};
use std::collections::BTreeSet;
use std::time::Duration;

/// How long a node may take to become inactive after the last undo.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);

/// The undo of a step and its `done`.
fn undo_and_check(step: &Step) -> Option<(&Undo, Option<&Look>)> {
    match &step.what {
        StepKind::Change(c) => Some((&c.undo, c.done.as_ref())),
        StepKind::Manual(m) => Some((&m.undo, m.done.as_ref())),
        StepKind::Check(_) => None,
    }
}

impl<'a> Engine<'a> {
    /// Greets and locks only the nodes that a rollback needs. A node that this run never changed
    /// may be down.
    pub(crate) fn prepare_rollback(&mut self) -> EngineResult {
        let mut nodes: Vec<String> = Vec::new();
        for step in self.steps_to_undo() {
            let node = &self.state.steps[&step.instance].node;
            if !nodes.contains(node) {
                nodes.push(node.clone());
            }
        }
        self.greet_nodes(&nodes)?;
        nodes.retain(|node| !self.unreachable.contains(node) || self.needs_node(node));
        self.greet_required(&nodes)?;
        // An invocation that was killed may have left locks on the other nodes without recording
        // them. They are released at the end if possible. A lock of another run is left alone.
        let plan = self.plan;
        let changed = plan.steps().filter(|s| s.is_change()).filter_map(|s| self.resolve_location(&s.place));
        let others: Vec<String> =
            changed.chain(self.state.locked.iter().cloned()).filter(|n| !nodes.contains(n)).collect();
        let greetings = self.greet_nodes(&others)?;
        self.lock_nodes(nodes)?;
        let hints = self.hints.len();
        for (node, _) in others.into_iter().zip(greetings).filter(|(_, greeting)| greeting.is_ok()) {
            match self.lock(&node) {
                Err(Halt::Locked(_) | Halt::NotReady(_)) => {
                    self.locks.locked_elsewhere = None;
                    self.hints.truncate(hints);
                }
                other => other?,
            }
        }
        Ok(())
    }

    /// The steps to undo, the last change first.
    pub(crate) fn steps_to_undo(&self) -> Vec<&'a Step> {
        let plan = self.plan;
        // What was done on a lost node stays, but a temporary change there must not be forgotten.
        let is_open = |step: &&Step| {
            step.temporary || self.state.steps.get(&step.instance).is_some_and(|s| plan.lost_node() != Some(&s.node))
        };
        let abandoned = || self.abandoned.iter().flat_map(|plan| plan.steps()).filter(is_open);
        self.state
            .steps_to_undo()
            .iter()
            .filter_map(|i| plan.steps().chain(abandoned()).find(|s| s.instance == **i))
            .collect()
    }

    /// Whether a rollback could undo anything now.
    pub(crate) fn can_undo(&self) -> bool {
        !self.remaining_undo_commands().is_empty()
    }

    pub(crate) fn roll_back_steps(&mut self) -> EngineResult {
        self.finish_open_steps()?;
        let all = self.steps_to_undo();
        if all.is_empty() {
            self.report_lost_changes()?;
        }
        if all.is_empty() && self.state.undoing {
            return Ok(());
        }
        let ineffective = self.steps_without_effect(&all)?;
        let (steps, source) = self.without(&all, &ineffective);
        if !self.may_undo(&steps, source)? {
            return Err(Halt::Stopped("the rollback was declined".into()));
        }
        let nothing = steps.is_empty() && !self.state.undoing;
        let (run, hawiz) = (self.state.run.clone(), env!("CARGO_PKG_VERSION").to_string());
        self.record(Event::RunResumed { run, purpose: "rollback".into(), hawiz, taken: None })?;
        if nothing {
            self.record(Event::Noted { text: "this run has changed nothing: there is nothing to undo".into() })?;
        }
        self.undo_each(&all, &ineffective, source)?;
        self.report_failed_undos(&all)?;
        self.report_lost_changes()?;
        let doubtful = self.doubtful_steps(&all, &ineffective);
        self.prove_rolled_back(nothing, &doubtful)
    }

    /// A failover that has become unplanned cannot undo what it did on its source.
    fn report_lost_changes(&self) -> EngineResult {
        let is_changed =
            |node: &&str| self.state.steps.values().any(|step| step.node == *node && step.is_still_changed());
        match self.plan.lost_node().filter(is_changed) {
            Some(node) => {
                Err(Halt::Stopped(format!("what was done on {node} is not undone: this run treats the node as lost")))
            }
            None => Ok(()),
        }
    }

    /// The steps that remain without the spared ones, and the source of the failover if one of them
    /// belongs to it.
    pub(super) fn without<'s>(&self, all: &[&'s Step], ineffective: &[String]) -> (Vec<&'s Step>, Option<&'a str>) {
        let plan = self.plan;
        let steps: Vec<&Step> = all.iter().filter(|s| !ineffective.contains(&s.instance)).copied().collect();
        let source = plan.source().filter(|from| steps.iter().any(|s| is_source_step(plan, s, from)));
        (steps, source)
    }

    /// Undoes the steps one by one. A failed undo does not stop the others.
    fn undo_each(&mut self, steps: &[&Step], ineffective: &[String], source: Option<&str>) -> EngineResult {
        let plan = self.plan;
        let mut handed_back = source.is_none();
        let mut unreachable: BTreeSet<String> = BTreeSet::new();
        let mut unknown = None;
        for step in steps {
            self.stop_if_interrupted()?;
            if ineffective.contains(&step.instance) {
                self.finish_undo(step, nothing_to_undo(), String::new())?;
                continue;
            }
            if let Some(source) = source.filter(|from| !handed_back && is_source_step(plan, step, from)) {
                handed_back = true;
                self.hand_back(source, steps, ineffective)?;
            }
            let node = self.state.steps.get(&step.instance).map(|s| s.node.clone()).unwrap_or_default();
            if unreachable.contains(&node) {
                continue;
            }
            let is_absent = self.skip_if_unreachable(step).is_some() || plan.lost_node() == Some(&node);
            if is_absent && matches!(step.undo(), Some(Undo::Run(_) | Undo::Manual(_))) {
                self.finish_undo(step, Outcome::UndoFailed(format!("{node} cannot be reached")), String::new())?;
                continue;
            }
            match self.undo_step(step) {
                // The next rollback of this run learns its end.
                Err(Halt::Unknown(why)) => {
                    unreachable.insert(node);
                    unknown.get_or_insert(why);
                    continue;
                }
                other => other?,
            }
            let failed = matches!(self.undone_of(step), Some(Outcome::UndoFailed(_)));
            if failed && node != "here" && self.client.greet(&node).is_err() {
                unreachable.insert(node);
            }
        }
        unknown.map_or(Ok(()), |why| Err(Halt::Unknown(why)))
    }

    /// Before the source becomes active again, the target must be inactive. If it is not, a failed
    /// step has started something that its check does not see. Then the undo of that step runs,
    /// too.
    fn hand_back(&mut self, source: &str, steps: &[&Step], ineffective: &[String]) -> EngineResult {
        let halt = match self.prove_all_except(source) {
            Err(Halt::NotReady(why)) => Halt::NotReady(why),
            other => return other.map(drop),
        };
        let doubtful = self.doubtful_steps(steps, ineffective);
        let doubtful: Vec<&Step> = doubtful.into_iter().filter(|s| !is_source_step(self.plan, s, source)).collect();
        if doubtful.is_empty() {
            return Err(halt);
        }
        for step in doubtful {
            let text = format!("{}: it had failed, but its node is not inactive; its undo runs now", self.title(step));
            self.record(Event::Noted { text })?;
            self.run_undo(step, Remains::Unclear)?;
        }
        self.prove_all_except(source).map(drop)
    }

    /// Failed steps that were spared because a check of the playbook's own found nothing of them.
    /// The check may not see everything.
    fn doubtful_steps<'s>(&self, steps: &[&'s Step], ineffective: &[String]) -> Vec<&'s Step> {
        let has_own_check = |s: &Step| {
            undo_and_check(s).and_then(|(_, done)| done).is_some_and(|done| done.reading == ExitMeaning::Script)
        };
        let has_command = |s: &Step| matches!(undo_and_check(s), Some((Undo::Run(_), _)));
        steps
            .iter()
            .copied()
            .filter(|s| ineffective.contains(&s.instance) && has_own_check(s) && has_command(s))
            .collect()
    }

    fn undone_of(&self, step: &Step) -> Option<&Outcome> {
        self.state.steps.get(&step.instance)?.undone.as_ref()
    }

    /// What remains after every undo has had its turn.
    fn report_failed_undos(&mut self, steps: &[&Step]) -> EngineResult {
        let failed = |s: &&&Step| matches!(self.undone_of(s), Some(Outcome::UndoFailed(_) | Outcome::Unknown(_)));
        let failed: Vec<String> = steps.iter().filter(failed).map(|s| format!("`{}`", self.title(s))).collect();
        match failed.as_slice() {
            [] => Ok(()),
            [one] => Err(Halt::Stopped(format!("the undo of {one} failed"))),
            more => Err(Halt::Stopped(format!("these undos failed: {}", more.join(", ")))),
        }
    }

    /// Whether the node had an exclusive resource before this run, so that its undo stops nothing;
    /// and whether a service ran there.
    pub(super) fn active_before(&self) -> (bool, bool) {
        let was_done = |s: &&Step| matches!(self.state.outcome(&s.instance), Some(Outcome::Already));
        let starts_service = |s: &Step| matches!(&s.what, StepKind::Change(c) if c.kind.starts_service());
        let steps = || self.plan.steps().filter(was_done);
        (steps().any(|s| s.exclusive), steps().any(starts_service))
    }

    /// Proves the target inactive after the rollback of an activation, as after a deactivation.
    /// What was running there before this run is only reported. `nothing`: the checks say that this
    /// run changed nothing. `doubted`: steps that may have left something active all the same.
    fn prove_rolled_back(&mut self, unchanged: bool, doubtful: &[&Step]) -> EngineResult {
        let plan = self.plan;
        let Some(proof) = plan.undone.as_ref().filter(|proof| !self.unreachable.contains(&proof.node)) else {
            return Ok(());
        };
        let unchanged = unchanged && doubtful.is_empty();
        let (had_it, ran) = self.active_before();
        let was_active = unchanged || had_it;
        let before = was_active || ran;
        let since = self.clock.now();
        let status = loop {
            let status = self.run_proof(proof)?;
            // A service that stops slowly gets the time that a change has to take effect.
            if status == PeerStatus::LookedAt
                || was_active
                || self.clock.now().saturating_sub(since) > SETTLE_TIMEOUT
                || self.pending().is_some()
            {
                break status;
            }
            self.clock.sleep(Duration::from_secs(1));
        };
        self.record(Event::ProofTaken { node: proof.node.clone(), proven: status.clone(), again: false })?;
        self.peers.status.insert(proof.node.clone(), status.clone());
        let (PeerStatus::Active(why) | PeerStatus::CannotTell(why)) = status else { return Ok(()) };
        let undone = if unchanged { "this run changed nothing" } else { "everything was undone" };
        let why = format!("{undone}, but {} is not inactive: {why}", proof.node);
        if before {
            return self.record(Event::Noted { text: why });
        }
        for step in doubtful {
            if let Some((Undo::Run(command), _)) = undo_and_check(step) {
                let text = String::from_utf8_lossy(&command.typed(self.visible_values(step))).into_owned();
                let title = self.title(step);
                self.add_hint(format!(
                    "`{title}` had failed, and its check sees nothing of it; if that is what is active:"
                ));
                self.hints.push(NextStep::command(format!("on {}", proof.node), text));
            }
        }
        Err(Halt::Stopped(why))
    }
}
