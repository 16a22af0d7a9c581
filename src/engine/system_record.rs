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

use super::{Engine, EngineResult, Halt};
use crate::plan::{Plan, Procedure, Step, StepKind};
use crate::records::event::{Event, Outcome, PeerStatus, Verdict};
use crate::records::system_record::{Debt, DebtKind, SystemRecord, Tested};

const REPLACED: &str = "before ";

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
        let is_written = before.epoch > 0 && (!activates || before.run == self.state.run);
        if record.has_same_state(&before) && is_written {
            return Ok(());
        }
        let ours = activates || record.active != before.active;
        self.keep_replaced(node, before);
        self.write_record(record, Some(node), ours)
    }

    /// Keeps the record that this invocation replaced. It is stored beside the records of the
    /// nodes, under a name that no system has.
    fn keep_replaced(&mut self, node: &str, before: SystemRecord) {
        let is_kept = self.replaced().is_some();
        if let Some(g) = self.greeted.get_mut(node).filter(|_| !is_kept) {
            g.registers.push(SystemRecord { system: format!("{REPLACED}{}", before.system), ..before });
        }
    }

    fn replaced(&self) -> Option<SystemRecord> {
        let mut all = self.greeted.values().flat_map(|g| &g.registers);
        let kept = all.find_map(|r| Some((r, r.system.strip_prefix(REPLACED)?)));
        kept.map(|(r, system)| SystemRecord { system: system.into(), ..r.clone() })
    }

    /// Nodes that were only attested as inactive. Services may still be enabled there, and data
    /// mounted.
    fn deactivation_debts(&self) -> Vec<Debt> {
        let run = &self.state.run;
        let owes = |(node, why): (&String, &str)| Debt {
            node: node.clone(),
            owes: DebtKind::Deactivation,
            run: run.clone(),
            why: why.into(),
        };
        let unchecked = self.peers.status.iter().filter_map(|(node, proven)| match proven {
            PeerStatus::Attested => Some((node, "an operator attested that it is off")),
            PeerStatus::Fenced(_) => Some((node, "its power was cut")),
            _ => None,
        });
        unchecked.map(owes).collect()
    }

    /// Steps that were skipped although they were required, that failed and were ignored, or whose
    /// outcome is unknown.
    fn step_debts(&self) -> Vec<Debt> {
        let h = &self.state;
        let why = |step: &crate::records::run_state::StepState| match &step.outcome {
            _ if matches!(step.undone, Some(Outcome::UndoFailed(_) | Outcome::Unknown(_))) && !h.undoing => {
                Some(format!("`{}` is still in place: its undo failed", step.title))
            }
            Some(Outcome::Unknown(why)) if step.is_still_changed() => {
                Some(format!("what became of `{}` is not known: {why}", step.title))
            }
            Some(Outcome::Failed(why)) => Some(format!("`{}` failed: {why}", step.title)),
            Some(Outcome::LeftOut(why)) => Some(format!("`{}` was skipped: {why}", step.title)),
            _ => None,
        };
        let debt = |(id, step): (&String, &crate::records::run_state::StepState)| {
            let (node, why) = (step.node.clone(), why(step)?);
            Some(Debt { node, owes: DebtKind::Step(id.clone()), run: h.run.clone(), why })
        };
        h.steps.iter().filter_map(debt).collect()
    }

    /// Updates the record at the end of an invocation, while the nodes are locked.
    pub(super) fn update_system_record(&mut self, verdict: Verdict) {
        // A journal that cannot be written shows with the last record.
        let _ = self.share_record();
        let finished = matches!(verdict, Verdict::Completed | Verdict::Degraded);
        if let Some(before) = self.replaced().filter(|_| !finished && !self.state.has_changed_anything()) {
            // The change that would have made the node active was refused, so the old record is
            // restored.
            if let Err(Halt::NotReady(why)) = self.write_record(before, None, false) {
                let _ = self.record(Event::Noted { text: why });
            }
            return;
        }
        let (Some((before, mut after)), Some(target)) = (self.updated_record(verdict), self.plan.target.clone()) else {
            return;
        };
        // A run that found everything done writes nothing, unless that settles a debt.
        let settles_debt = before.debts.iter().any(|d| d.node == target && !after.debts.contains(d));
        // Work that is missing on a node that does not answer is recorded even if nothing was left to do elsewhere.
        let is_missing =
            |s: &Step| s.if_reachable && matches!(self.state.outcome(&s.instance), Some(Outcome::LeftOut(_)));
        let settles_debt = settles_debt || self.plan.steps().any(is_missing);
        if after.has_same_state(&before) || !(self.state.has_changed_anything() || settles_debt) {
            return self.update_late_nodes(&before);
        }
        let mut locked = Ok(());
        if self.locks.owned.is_empty() {
            locked = self.lock_nodes(vec![target]);
            // The record was read before the lock was taken, so it may be out of date.
            after = self.updated_record(verdict).map_or(after, |(_, after)| after);
        }
        let ours = after.active != before.active;
        if let Err(Halt::NotReady(why) | Halt::Locked(why)) = locked.and_then(|()| self.write_record(after, None, ours))
        {
            // The run's own record has the reason, too.
            let _ = self.record(Event::Noted { text: why });
        }
    }

    /// The current record, and the record after this run.
    fn updated_record(&self, verdict: Verdict) -> Option<(SystemRecord, SystemRecord)> {
        let plan = self.plan;
        let (before, target) = (self.system_record()?, plan.target.as_deref()?);
        let mut record = before.clone();
        let finished = matches!(verdict, Verdict::Completed | Verdict::Degraded);
        let from = plan.source().filter(|from| plan.is_source(from));
        match (&plan.procedure, verdict) {
            (Procedure::Failover, _) if finished => {
                from.into_iter().for_each(|from| record.deactivated(from));
                record.activated(target);
            }
            (Procedure::Activate, _) if finished => record.activated(target),
            // It was active before this run, and the rollback has left it active.
            (Procedure::Activate, Verdict::RolledBack) if self.last_known_active(target) => {}
            (Procedure::Failover, Verdict::RolledBack) => {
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
        if finished && plan.procedure.activates() {
            // Usually they are recorded before the first exclusive change. A playbook may have none.
            for debt in self.deactivation_debts() {
                record.add_debt(debt);
            }
        }
        if finished || matches!(verdict, Verdict::Unknown) {
            for debt in self.step_debts() {
                record.add_debt(debt);
            }
        }
        if verdict == Verdict::RolledBack {
            let run = &self.state.run;
            record.debts.retain(|d| d.run != *run);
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
        let is_other = |n: &&String| *n != "here" && !results.iter().any(|(first, _)| first == *n);
        let others = self.locks.owned.iter().filter(is_other).cloned().collect();
        results.extend(self.write_on_nodes(others, &record));
        let (mut written, mut missed) = (Vec::new(), Vec::new());
        for (node, result) in results {
            match result {
                Ok(()) => written.push(node),
                Err(why) => missed.push((node, why)),
            }
        }
        self.record(Event::Registered { register: record, nodes: written, missed })
    }
}
