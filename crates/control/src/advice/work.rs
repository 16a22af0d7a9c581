//! Candidate commands that resolve a split brain, or that resume or roll back an unfinished run.

use super::{Advice, Rank, advice, wait};
use crate::Situation;
use crate::situation::Refusal;
use crate::situation::{OwnRun, Role, WaysOn};
use hawiz_core::plan::Procedure;
use hawiz_core::suggestion::{SuggestedCommand as Command, if_off};

impl Situation {
    pub(super) fn end_split_brain(&self) -> Vec<Advice> {
        let (mut holders, last) = (self.holders(), self.last_active());
        holders.sort_by_key(|node| last != Some(*node));
        let keep =
            |node: &&str| {
                let note = if last == Some(*node) { " (activated last)" } else { "" };
                let others = self.holders().into_iter().filter(|other| other != node);
                Vec::from_iter(others.map(|other| {
                    advice(format!("Keep {node}{note}"), Command::deactivate(other, self.system.as_deref()))
                }))
            };
        holders.iter().flat_map(keep).collect()
    }

    /// Whether a lock or an unfinished run has a candidate.
    pub(super) fn has_work(&self) -> bool {
        !self.finish_runs().is_empty()
    }

    /// A run that makes a standby needs an active node first.
    pub(super) fn can_work_wait(&self) -> bool {
        let makes_standby = self.work.run.as_ref().is_some_and(|run| run.makes_standby.is_some());
        makes_standby && self.active_node().is_none() && self.work.locks.is_empty()
    }

    /// A run that needs a silent node may never end, nor may a rollback that has stopped. The plan of another control host's run is
    /// not known here.
    pub(super) fn may_work_never_end(&self) -> bool {
        let is_foreign = self.work.run.is_none() && self.holders().is_empty();
        let is_stalled = self.work.run.as_ref().is_some_and(|run| run.is_undoing) && self.active_node().is_none();
        self.work.locks.is_empty() && (!self.unknown().is_empty() || is_foreign || is_stalled)
    }

    /// For an application whose systems are on different nodes.
    pub(super) fn bring_together(&self) -> Vec<Advice> {
        // A run is not undone after another system has moved. A new run would meet the locks.
        let mut all = self.finish_runs();
        all.retain(|advice| !matches!(advice.command, Command::Rollback { .. }));
        let places = self.apart.iter().filter(|_| self.work.locks.is_empty()).flat_map(|apart| &apart.places);
        let move_to =
            |node: &String| advice(format!("Move all systems to {node}"), Command::failover(None, Some(node), false));
        all.extend(places.map(move_to));
        all
    }

    /// Ends the unfinished run with the node that has the service.
    pub(super) fn keep(&self, node: &str) -> Vec<Advice> {
        let is_rolled_back = self.work.run.as_ref().is_some_and(|run| run.is_undoing)
            && self.active_node().is_some_and(|active| self.last_active() == Some(active));
        vec![self.activate(format!("Keep {node}"), node).recommended_if(!is_rolled_back)]
    }

    pub(super) fn finish_activation(&self, node: &str) -> Vec<Advice> {
        let verb = if self.work.stopped.is_some() { "Or finish activating" } else { "Finish activating" };
        vec![self.activate(format!("{verb} {node}"), node)]
    }

    pub(super) fn finish_runs(&self) -> Vec<Advice> {
        let (work, mut all) = (&self.work, Vec::new());
        if let Some(lock) = work.locks.iter().find(|lock| lock.is_of_boot_guard) {
            all.push(wait(format!("Wait for the boot guard of {}", lock.node)));
        }
        // A run that goes on releases its own locks.
        let goes_on = work.run.as_ref().is_some_and(|run| run.ways_on != WaysOn::NewRun);
        for node in work.locks.iter().filter(|lock| !lock.is_own || !goes_on).map(|lock| &lock.node) {
            all.push(advice(
                format!("If the run that has locked {node} has ended, unlock it"),
                Command::Unlock(node.clone()),
            ));
        }
        if let Some(run) = work.run.as_ref().filter(|run| run.ways_on != WaysOn::NewRun) {
            let mut ways = self.ways_of(run);
            match run.refused_source.as_deref().filter(|source| self.inactive().contains(source)) {
                Some(source) if run.has_begun_promotion && work.locks.is_empty() && self.holders().is_empty() => {
                    ways.insert(0, self.activate(format!("Keep the data of {source}"), source))
                }
                Some(_) if !run.has_begun_promotion => ways.reverse(),
                None if ways[0].rank == Rank::Possible => ways.reverse(),
                _ => {}
            }
            all.extend(ways);
        }
        let source = work.run.as_ref().and_then(|run| run.way_back.as_deref()).filter(|_| work.locks.is_empty());
        let can_return = self.apart.is_none() && !self.may_have_lost_target();
        if let Some(source) = source.filter(|source| can_return && self.inactive().contains(source)) {
            all.push(advice("Move all systems back", Command::failover(None, Some(source), false)));
        }
        if self.may_have_lost_target() {
            let release = |node: &String| {
                advice(format!("If a node that the run needs is lost, unlock {node}"), Command::Unlock(node.clone()))
            };
            all.extend(work.locks.iter().filter(|lock| lock.is_own).map(|lock| release(&lock.node)));
        }
        let stopped = work.stopped.iter().filter(|_| work.run.is_none());
        all.extend(stopped.map(|(run, node)| advice("Continue the stopped run", Command::take_over(run, node))));
        all
    }

    /// `resume`, and `rollback` if the run can be undone.
    fn ways_of(&self, run: &OwnRun) -> Vec<Advice> {
        // `resume` only warns of a precondition that is no longer true, and would begin the outage.
        let is_refused = self.repeated_failover().is_some_and(|way| way.refusal().is_some());
        let is_refused = is_refused || self.refusal_of_repeated_rejoin().is_some() || self.has_rejoin_failed_to_start();
        let is_doubtful = self.outlooks.get(&Command::resume(&run.id)).is_some_and(|it| it.doubt.is_some());
        let resume = self.candidate("Continue", Command::resume(&run.id)).blocked_by(self.obstacle_of(run));
        if run.ways_on != WaysOn::Both {
            return vec![resume];
        }
        let is_silent = |node: &&String| self.silent().contains(&node.as_str());
        // A `rejoin` has all its undos on the target. A failover may have only those left.
        let is_away = run.makes_standby.iter().any(|node| is_silent(&node))
            || self.active_node().is_some() && run.failed_undos.iter().any(|node| is_silent(&node));
        let attest = Vec::from_iter(run.moves_to.iter().filter(is_silent).filter(|_| self.is_exclusive()).cloned());
        // A target that was promoted may have taken writes.
        let keeps_data = attest.is_empty() || !run.has_begun_promotion;
        let purpose = match &run.makes_standby {
            _ if run.is_undoing => "Finish the rollback",
            // No activation could begin beside it.
            Some(_) if self.active_node().is_none() && !self.work.locks.is_empty() => "First release the run's locks",
            _ => "Undo",
        };
        let purpose = format!("{purpose}{}", if_off(&attest));
        let undo = self.candidate(purpose, Command::Rollback { run: Some(run.id.clone()), attest });
        let undo = undo.blocked_by(self.obstacle_of(run).filter(|_| is_away)).recommended_if(keeps_data);
        // `resume` would only continue the rollback.
        if run.is_undoing { vec![undo] } else { vec![resume.recommended_if(!is_refused && !is_doubtful), undo] }
    }

    /// The planned failover that the unfinished run would be if it began now, as long as its source has the whole service.
    pub(crate) fn repeated_failover(&self) -> Option<Advice> {
        let run = self.work.run.as_ref().filter(|run| run.holder.is_none() && run.ways_on == WaysOn::Both)?;
        let from = run.moves_from.as_deref().filter(|_| !run.has_begun_promotion && !run.is_undoing)?;
        let (to, is_untouched) = match self.is_exclusive() {
            true => (run.moves_to.as_deref()?, self.active_node() == Some(from)),
            // A cluster may choose the target by itself.
            false => {
                (run.moves_to.as_deref().or(self.targets(from).first().copied())?, self.serving_members() == [from])
            }
        };
        (is_untouched && self.silent().is_empty()).then(|| self.planned_failover_between(from, to))
    }

    /// Whether only undos are left that have failed on a node which must become a standby anyway. That ends the run too.
    pub(super) fn is_undo_needless(&self) -> bool {
        let is_down = |node: &String| self.node(node).is_some_and(|node| matches!(node.role, Role::NoStandby { .. }));
        let has_failed_there = |run: &OwnRun| !run.failed_undos.is_empty() && run.failed_undos.iter().all(is_down);
        self.work.run.as_ref().is_some_and(has_failed_there)
            && self.work.locks.is_empty()
            && self.active_node().is_some()
    }

    /// Whether the server that an unfinished `rejoin` has started has failed. `resume` would start it again.
    pub(super) fn has_rejoin_failed_to_start(&self) -> bool {
        let run = self.work.run.as_ref().filter(|run| run.is_rejoin && self.work.locks.is_empty());
        let node = run.and_then(|run| self.node(run.makes_standby.as_deref()?));
        node.is_some_and(|node| node.failed_start.is_some()) && self.active_node().is_some()
    }

    /// Why an unfinished `rejoin` would be refused if it began now. `resume` does not repeat the checks that have passed.
    pub(super) fn refusal_of_repeated_rejoin(&self) -> Option<&Refusal> {
        let run = self.work.run.as_ref().filter(|run| run.is_rejoin && self.work.locks.is_empty())?;
        let node = run.makes_standby.as_deref().filter(|_| self.active_node().is_some())?;
        let is_owed = self.work.clean_ups.iter().all(|it| it.node == node);
        let commands = [self.command(Procedure::Rejoin, node)].into_iter().chain(is_owed.then_some(Command::Settle));
        commands.filter_map(|command| self.outlooks.get(&command)?.refusal.as_ref()).next()
    }

    /// Why a run cannot be continued now.
    fn obstacle_of(&self, run: &OwnRun) -> Option<String> {
        let target = run.moves_to.as_ref().or(run.makes_standby.as_ref())?;
        if self.silent().contains(&target.as_str()) {
            return Some(format!("{target} cannot be reached"));
        }
        (run.makes_standby.is_some() && self.active_node().is_none())
            .then(|| format!("{target} has no active node to replicate from"))
    }
}
