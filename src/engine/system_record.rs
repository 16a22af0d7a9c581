//! The system record in a run: read first, written before a node becomes active, updated at the
//! end.
//!
//! Invariant: in an exclusive system, the target's record names it as active, with the debts of the
//! others, before it gets an exclusive resource. If the record cannot be written there, the run
//! stops before that change.
//! Invariant: the other nodes get the record while that change runs or right after it, if they
//! can be reached. If not, that is reported.
//!
//! The debts of a run must be known to the next operator, on any control host.

use super::outage::{Activity, ServiceState};
use super::{Engine, EngineResult, Halt};
use crate::plan::{Plan, Procedure, Step, StepKind};
use crate::records::event::{Event, Outcome, PeerStatus, Verdict};
use crate::records::system_record::{Debt, DebtKind, SystemRecord, Tested};
use crate::signal::StopRequest;

/// A node, and why the record could not be written there.
pub(super) type WriteResult = (String, Result<(), String>);

impl Engine<'_> {
    /// The newest record of this system on the nodes that were greeted.
    pub(super) fn system_record(&self) -> Option<SystemRecord> {
        let system = self.plan.system_name()?;
        // Records on this machine as a control host belong to other systems.
        let nodes = self.greeted.iter().filter(|(node, _)| *node != "here").map(|(_, g)| g);
        let all = nodes.flat_map(|g| &g.registers).filter(|r| r.system == system);
        Some(SystemRecord::newest(all).unwrap_or_else(|| SystemRecord::new(&system)))
    }

    /// Reports the debts of earlier runs before anything else.
    pub(super) fn report_debts(&mut self) -> EngineResult {
        if self.plan.system_name().is_none() {
            return Ok(());
        }
        // Only the newest record counts, and any node may have it. A lost node is never contacted.
        let lost_node = self.plan.lost_node().map(String::from);
        let peers = self.plan.proof.iter().map(|p| p.node.clone()).filter(|n| Some(n) != lost_node.as_ref());
        // The answers of the fence devices to this control host are written to the nodes as well.
        let has_fencing =
            |plan: &Plan| plan.steps().any(|s| matches!(&s.what, StepKind::Change(c) if c.kind.is_fence()));
        let instead = self.plan.failover.as_ref().and_then(|f| f.instead.as_deref());
        let uses_devices = [Some(self.plan), instead].into_iter().flatten().any(has_fencing);
        let peers: Vec<String> = peers.chain(uses_devices.then(|| "here".to_string())).collect();
        self.greet_nodes(&peers)?;
        let Some(record) = self.system_record() else { return Ok(()) };
        if let Some(run) =
            record.unfinished.as_ref().filter(|run| **run != self.state.run && self.plan.procedure.activates())
        {
            self.record(Event::Noted {
                text: format!("run {run} has begun to move the service, and is not finished"),
            })?;
        }
        let is_ours = |d: &Debt| d.run == self.state.run;
        let debts: Vec<Debt> = record.debts.iter().filter(|d| !is_ours(d)).cloned().collect();
        if debts.is_empty() { Ok(()) } else { self.record(Event::Owed { debts }) }
    }

    /// Writes the record right before a change that gives the target an exclusive resource.
    pub(super) fn record_new_active_node(&mut self, node: &str) -> EngineResult {
        let Some(mut record) = self.system_record() else { return Ok(()) };
        let before = record.clone();
        record.activated(node);
        for debt in self.deactivation_debts() {
            record.add_debt(debt);
        }
        // The source may have such a change as well, but it makes no node active.
        let activates = self.plan.procedure.activates() && self.plan.target.as_deref() == Some(node);
        if activates {
            record.unfinished = Some(self.state.run.clone());
        }
        let is_written = before.epoch > 0 && (!activates || before.run == self.state.run);
        if record.has_same_state(&before) && is_written {
            return Ok(());
        }
        let ours = activates || record.active != before.active;
        self.peers.replaced_record.get_or_insert(before);
        self.write_record(record, Some(node), ours)
    }

    /// Enters a temporary change as pending clean-up before it is made. It is not reported: usually this run undoes it.
    pub(super) fn record_temporary_change(&mut self, step: &Step, node: &str) -> EngineResult {
        let Some(before) = self.system_record() else { return Ok(()) };
        let mut record = before.clone();
        record.add_debt(self.temporary_debt(step, node));
        if !record.has_same_state(&before) {
            record.epoch += 1;
            self.peers.replaced_record.get_or_insert(before);
            self.write_on_nodes(self.record_keepers(), &record);
        }
        Ok(())
    }

    /// The locked nodes that answer.
    fn record_keepers(&self) -> Vec<String> {
        self.locks.owned.iter().filter(|node| *node != "here" && !self.unreachable.contains(*node)).cloned().collect()
    }

    /// Whether another run had begun to move the service, and had not finished, when this one began.
    pub(super) fn follows_unfinished_run(&self) -> bool {
        let record = self.peers.replaced_record.clone().or_else(|| self.system_record());
        record.and_then(|record| record.unfinished).is_some_and(|run| run != self.state.run)
    }

    /// Updates the record at the end of an invocation, while the nodes are locked.
    pub(super) fn update_system_record(&mut self, verdict: Verdict, service: &ServiceState) {
        // A journal that cannot be written shows with the last record.
        let _ = self.share_record();
        let finished = matches!(verdict, Verdict::Completed | Verdict::Degraded);
        if let Some(before) =
            self.peers.replaced_record.clone().filter(|_| !finished && !self.state.has_changed_anything())
        {
            // The change that would have made the node active was refused, so the old record is
            // restored.
            if let Err(Halt::NotReady(why)) = self.write_record(before, None, false) {
                let _ = self.record(Event::Noted { text: why });
            }
            return;
        }
        let Some((before, mut after)) = self.updated_record(verdict, service) else { return };
        // A run that found everything done writes nothing, unless that settles a debt.
        let settles_debt =
            before.debts.iter().any(|d| !after.debts.contains(d)) || before.unfinished != after.unfinished;
        // Work that is missing on a node that does not answer is recorded even if nothing was left to do elsewhere.
        let is_missing =
            |s: &Step| s.if_reachable && matches!(self.state.outcome(&s.instance), Some(Outcome::LeftOut(_)));
        let settles_debt = settles_debt || self.plan.steps().any(is_missing);
        if after.has_same_state(&before) || !(self.state.has_changed_anything() || settles_debt) {
            return self.update_late_nodes(&before);
        }
        let mut locked = Ok(());
        if self.locks.owned.is_empty() {
            locked = self.lock_nodes(self.plan.target.iter().cloned().collect());
            // The record was read before the lock was taken, so it may be out of date.
            after = self.updated_record(verdict, service).map_or(after, |(_, after)| after);
        }
        let is_own = |debt: &&Debt| debt.run == self.state.run && debt.owes != DebtKind::Deactivation;
        let others: Vec<Debt> = before.debts.iter().filter(|debt| !is_own(debt)).cloned().collect();
        let is_reported = self.state.finished.is_some() || self.position.last_changed_step.is_some();
        if after.active == before.active && (after.debts == before.debts || after.debts == others && !is_reported) {
            // Who sends TERM does not want to wait for a node. The locks that stay tell of the run.
            if locked.is_err() || self.pending() == Some(StopRequest::Leave) && !self.locks.open_commands().is_empty() {
                return;
            }
            // The final report itself says whether the run is finished, and what it has undone.
            after.epoch += 1;
            return drop(self.write_on_nodes(self.record_keepers(), &after));
        }
        let ours = after.active != before.active;
        if let Err(Halt::NotReady(why) | Halt::Locked(why)) = locked.and_then(|()| self.write_record(after, None, ours))
        {
            // The run's own record has the reason, too.
            let _ = self.record(Event::Noted { text: why });
        }
    }

    /// The current record, and the record after this run.
    fn updated_record(&self, verdict: Verdict, service: &ServiceState) -> Option<(SystemRecord, SystemRecord)> {
        let plan = self.plan;
        let (before, target) = (self.system_record()?, plan.target.as_deref().unwrap_or_default());
        let mut record = before.clone();
        let finished = matches!(verdict, Verdict::Completed | Verdict::Degraded);
        let from = plan.source().filter(|from| plan.is_source(from));
        // Undos may be left on a node that does not answer.
        let is_back = self.state.undoing && from.is_some() && service.active_node() == from;
        match (&plan.procedure, verdict) {
            (Procedure::Failover, _) if finished => {
                from.into_iter().for_each(|from| record.deactivated(from));
                record.activated(target);
            }
            (Procedure::Activate, _) if finished => record.activated(target),
            // It was active before this run, and the rollback has left it active.
            (Procedure::Activate, Verdict::RolledBack) if self.last_known_active(target) => {}
            (Procedure::Failover, _) if verdict == Verdict::RolledBack || is_back => {
                record.deactivated(target);
                from.into_iter().for_each(|from| record.activated(from));
            }
            // The run has checked at its end that the target is a standby.
            (Procedure::Rejoin, Verdict::Completed | Verdict::Degraded) if plan.closing_standby().is_some() => {
                record.deactivated(target);
                record.debts.retain(|debt| debt.node != target);
            }
            (Procedure::Activate, Verdict::RolledBack)
            | (Procedure::Deactivate, Verdict::Completed | Verdict::Degraded) => {
                record.deactivated(target);
            }
            (Procedure::Deactivate, Verdict::RolledBack) if before.active.is_none() => record.activated(target),
            _ => {}
        }
        let run = &self.state.run;
        // The debts of this run are computed anew, because a later invocation may have paid them.
        record.debts.retain(|debt| {
            !(finished && self.settles(debt))
                && (debt.run != *run || debt.owes == DebtKind::Deactivation && verdict != Verdict::RolledBack)
        });
        if finished && plan.procedure.activates() || is_back {
            // Usually they are recorded before the first exclusive change. A playbook may have none.
            self.deactivation_debts().into_iter().for_each(|debt| record.add_debt(debt));
        }
        self.step_debts(verdict).into_iter().for_each(|debt| record.add_debt(debt));
        let serves = service.of(target) == Activity::Active && !self.state.undoing && self.is_activation_finished();
        let has_deactivated = plan.closing.is_some() && record.active.is_none();
        if finished && (plan.procedure.activates() || has_deactivated) || is_back || serves {
            record.unfinished = None;
        } else if verdict == Verdict::RolledBack {
            // A rollback does not repair what an earlier run has left.
            let is_whole =
                service.active_node().is_some() || service.of(target) == Activity::Inactive && from.is_none();
            record.unfinished = record.unfinished.filter(|other| other != run || !is_whole);
        } else if self.can_cause_outage() && !finished {
            record.unfinished = Some(run.clone());
        }
        Some((before, record))
    }

    /// Whether the last proof found the node active.
    fn last_known_active(&self, node: &str) -> bool {
        matches!(self.peers.status.get(node), Some(PeerStatus::Active(_) | PeerStatus::CannotTell(_)))
    }

    /// Updates the record on a node that could not be reached when it was written.
    fn update_late_nodes(&mut self, newest: &SystemRecord) {
        let is_current = |r: &SystemRecord| r.system == newest.system && r.epoch >= newest.epoch;
        let is_up_to_date = |n: &&String| {
            self.greeted.get(*n).is_none_or(|g| g.unrecorded.is_some() || g.registers.iter().any(is_current))
        };
        let outdated: Vec<String> = self.locks.owned.iter().filter(|n| !is_up_to_date(n)).cloned().collect();
        if newest.epoch > 0 {
            // An error does no harm: readers ask all nodes.
            let _ = self.client.write_system_records(&outdated, newest);
        }
    }

    /// Writes the record on these nodes in parallel.
    fn write_on_nodes(&mut self, nodes: Vec<String>, record: &SystemRecord) -> Vec<WriteResult> {
        // A node that keeps no records was reported before. It cannot keep this one either.
        let why_not = |node: &String| self.greeted.get(node).and_then(|g| g.unrecorded.clone());
        let able: Vec<String> = nodes.iter().filter(|node| why_not(node).is_none()).cloned().collect();
        let mut replies = self.client.write_system_records(&able, record).into_iter();
        let result = |node: &String| match why_not(node) {
            Some(why) => Err(why),
            None => replies.next().expect("each node has a reply"),
        };
        let results: Vec<Result<(), String>> = nodes.iter().map(result).collect();
        for node in nodes.iter().zip(&results).filter_map(|(node, result)| result.is_ok().then_some(node)) {
            if let Some(greeting) = self.greeted.get_mut(node) {
                greeting.registers.retain(|r| r.system != record.system);
                greeting.registers.push(record.clone());
            }
        }
        nodes.into_iter().zip(results).collect()
    }

    /// Writes the record. If `first` names a node, the others get it with [`Engine::share_record`]. `ours`: this run made the node active, or
    /// left none active. Otherwise only debts change.
    fn write_record(&mut self, mut record: SystemRecord, first: Option<&str>, ours: bool) -> EngineResult {
        // Another run may have written since this record was read.
        let newest = self.system_record().map_or(0, |r| r.epoch);
        if ours || record.epoch == 0 {
            record.since = self.clock.utc();
            record.run.clone_from(&self.state.run);
            record.by.clone_from(&self.options.holder);
        }
        record.epoch = newest.max(record.epoch);
        record.epoch = record.next_epoch(!self.deactivation_debts().is_empty(), &self.clock.utc());
        let tests = self.greeted.values().flat_map(|g| &g.registers).flat_map(|r| &r.devices);
        let tests: Vec<Tested> = tests.filter(|t| self.plan.node(&t.node).is_some()).cloned().collect();
        tests.iter().for_each(|t| record.test(t));
        let results = self.write_on_nodes(first.map(String::from).into_iter().collect(), &record);
        if let [(node, Err(why))] = &results[..]
            && self.locks.owned.contains(node)
        {
            return Err(Halt::NotReady(format!("it cannot be written on {node} that it becomes active: {why}")));
        }
        self.peers.unshared_record = Some((record, results));
        if first.is_some() { Ok(()) } else { self.share_record() }
    }

    /// Writes the newest record on the nodes that do not have it yet. No service waits for them.
    pub(super) fn share_record(&mut self) -> EngineResult {
        let Some((record, mut results)) = self.peers.unshared_record.take() else { return Ok(()) };
        let mut others = self.record_keepers();
        others.retain(|node| results.iter().all(|(first, _)| first != node));
        results.extend(self.write_on_nodes(others, &record));
        let (mut written, mut missed) = (Vec::new(), Vec::new());
        for (node, result) in results {
            match result {
                Ok(()) => written.push(node),
                Err(why) => missed.push((node, why)),
            }
        }
        let mut record = record;
        if record.unfinished.as_ref() == Some(&self.state.run) {
            // The run itself tells what becomes of its steps.
            record.debts.retain(|debt| debt.run != self.state.run || debt.owes == DebtKind::Deactivation);
        }
        self.record(Event::Registered { register: record, nodes: written, missed })
    }
}
