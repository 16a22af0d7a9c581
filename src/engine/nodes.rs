//! The nodes of a run: greets, identifies, locks and unlocks them.
//!
//! Invariant: one machine has one name.
//! Invariant: all runs take the lock that is the first by name before any other.

use super::inspect::needed_nodes;
use super::locks::OpenCommand;
use super::{Engine, EngineResult, Halt};
use crate::node_client::{ClaimStatus, Greeting, LockResult, Unreachable, closed, cuts_itself_off};
use crate::plan::{Location, Procedure};
use crate::records::event::{Event, Outcome, PeerStatus, Verdict};
use crate::shell::quote_text;
use crate::suggestion::{Hint, SuggestedCommand};
use std::collections::BTreeMap;
use std::time::Duration;

/// The time in which a node that has just failed to answer is not tried again.
const FAILURE_MAX_AGE: Duration = Duration::from_secs(2);
/// More nodes do not get a replica of the journal: each record would be sent to all of them.
const MAX_REPLICAS: usize = 5;

/// The message for two names with one identity.
pub fn same_machine_error(one: &str, other: &str) -> String {
    format!(
        "{one} and {other} are one machine (same identity): two names, a floating address, a shared `state` directory or a clone"
    )
}

impl Engine<'_> {
    /// Greets every node on which a step of this plan may run.
    pub(super) fn greet_all(&mut self) -> EngineResult {
        let plan = self.plan;
        let named = needed_nodes(plan);
        let places = plan
            .steps()
            .filter(|step| step.place != Location::Here)
            .filter_map(|step| self.resolve_location(&step.place));
        // In the order of the plan.
        let (mut needed, mut optional): (Vec<String>, Vec<String>) = (Vec::new(), Vec::new());
        for node in places.chain(named.iter().map(|node| node.to_string())).collect::<Vec<_>>() {
            if !needed.contains(&node) && !optional.contains(&node) {
                let is_needed = named.contains(node.as_str()) && self.needs_node(&node);
                if is_needed { needed.push(node) } else { optional.push(node) }
            }
        }
        self.greet_required(&needed)?;
        self.greet_nodes(&optional).map(drop)
    }

    /// Nodes attested as off are left out unless they answer. A sign of life overrides an
    /// attestation.
    pub(super) fn check_attested_off(&mut self) -> EngineResult {
        let off = self.plan.off.clone();
        let greetings = self.greet_nodes(&off)?;
        for (node, greeting) in off.iter().zip(greetings) {
            let Err(why) = greeting else {
                if self.plan.exclusive && self.state.has_changed_anything() {
                    // Stopping here could leave the system without an active node. The proof covers
                    // this node like any other.
                    let text = format!(
                        "{node} was attested as off when this run began, but it answers: it is proven inactive like the \
                         others, and no step of this run is done there"
                    );
                    self.record(Event::Noted { text })?;
                    continue;
                }
                // The attestations from the start of a run are part of its plan.
                let way = if self.state.has_changed_anything() {
                    "take this run back, or begin a new one without `--attest`"
                } else {
                    "start again without `--attest`"
                };
                return Err(Halt::NotReady(format!("{node} was attested as off, but it answers: {way}")));
            };
            let text = format!("{node} is attested as off and counts as lost: {why}");
            self.record(Event::Noted { text })?;
        }
        Ok(())
    }

    pub(super) fn greet_required(&mut self, nodes: &[String]) -> EngineResult {
        let mut greetings = self.greet_nodes(nodes)?;
        let unreachable =
            nodes.iter().zip(&greetings).find_map(|(n, greeting)| Some((n.clone(), greeting.as_ref().err()?.clone())));
        if let Some((node, why)) = unreachable {
            if let Some(command) = self.unplanned_failover_from(&node) {
                self.add_hint(Hint::command("if it is gone", command));
            } else if self.can_switch_to_unplanned(&node) {
                self.ask_about_silent_source(&node, &why)?;
                greetings = self.greet_nodes(nodes)?;
            }
        }
        let unreachable: Vec<(&String, String)> =
            nodes.iter().zip(greetings).filter_map(|(n, greeting)| Some((n, greeting.err()?))).collect();
        if !unreachable.is_empty() {
            let about =
                |n: &str| n == "here" || self.plan.target.as_deref() == Some(n) || self.plan.source() == Some(n);
            if !self.plan.exclusive && !self.state.has_changed_anything() && !unreachable.iter().any(|(n, _)| about(n))
            {
                let off: Vec<String> = unreachable.iter().map(|(n, _)| format!("--attest {n}")).collect();
                self.add_hint(format!("if it is off, and nothing is to be done there: {}", off.join(" ")));
            }
            let errors: Vec<String> = unreachable.iter().map(|(n, why)| format!("cannot reach {n}: {why}")).collect();
            return Err(Halt::NotReady(errors.join("; ")));
        }
        self.refuse_duplicate_nodes()
    }

    /// Greets a node, once an invocation. The inner error: why it cannot be reached.
    pub(super) fn greet(&mut self, node: &str) -> EngineResult<Result<(), String>> {
        if self.greeted.contains_key(node) {
            return Ok(Ok(()));
        }
        self.await_first_answers(&[node.to_string()])?;
        let greeting = self.client.greet(node);
        self.record_greeting(node, greeting)
    }

    /// Greets nodes in parallel. Nodes that were greeted already are not asked again.
    pub(super) fn greet_nodes(&mut self, nodes: &[String]) -> EngineResult<Vec<Result<(), String>>> {
        let mut new: Vec<String> = Vec::new();
        let mut errors: BTreeMap<String, String> = BTreeMap::new();
        for node in nodes.iter().filter(|n| !self.greeted.contains_key(*n)) {
            match self.unanswered.get(node) {
                Some((at, why)) if self.clock.now().saturating_sub(*at) < FAILURE_MAX_AGE => {
                    errors.insert(node.clone(), why.clone());
                }
                _ if !new.contains(node) => new.push(node.clone()),
                _ => {}
            }
        }
        self.await_first_answers(&new)?;
        let greetings = self.client.greet_all(&new);
        self.with_one_write(|engine| {
            for (node, greeting) in new.into_iter().zip(greetings) {
                if let Err(error) = engine.record_greeting(&node, greeting)? {
                    engine.unanswered.insert(node.clone(), (engine.clock.now(), error.clone()));
                    errors.insert(node, error);
                }
            }
            Ok(())
        })?;
        Ok(nodes.iter().map(|n| errors.get(n).map_or(Ok(()), |w| Err(w.clone()))).collect())
    }

    fn record_greeting(
        &mut self,
        node: &str,
        greeting: Result<Greeting, Unreachable>,
    ) -> EngineResult<Result<(), String>> {
        if greeting.is_err() {
            self.unreachable.insert(node.to_string());
        } else {
            self.unreachable.remove(node);
        }
        match greeting {
            Ok(g) => {
                if let Some((Some(before), _)) = self.state.seen.get(node)
                    && g.identity.as_ref().is_some_and(|now| now != before)
                {
                    return Err(Halt::NotReady(format!(
                        "{node} is not the machine it was when this run began (its identity differs)"
                    )));
                }
                if let Some(why) = cuts_itself_off(self.plan, node, &self.client.reached(node)) {
                    return Err(Halt::NotReady(why));
                }
                let unrecorded = g.unrecorded.clone().filter(|_| self.is_changed_by_plan(node));
                self.record_seen(node, g, unrecorded)?;
                Ok(Ok(()))
            }
            Err(u) => {
                self.record(Event::NodeUnreachable { node: node.into(), why: u.why() })?;
                Ok(Err(u.why()))
            }
        }
    }

    fn record_seen(&mut self, node: &str, g: Greeting, unrecorded: Option<String>) -> EngineResult {
        self.record(Event::NodeSeen {
            node: node.into(),
            boot: g.boot.clone(),
            identity: g.identity.clone(),
            unrecorded,
        })?;
        self.greeted.insert(node.to_string(), g);
        Ok(())
    }

    fn is_changed_by_plan(&self, node: &str) -> bool {
        self.plan.steps().any(|s| s.is_change() && self.resolve_location(&s.place).as_deref() == Some(node))
    }

    fn refuse_duplicate_nodes(&self) -> EngineResult {
        let mut by_id: BTreeMap<&str, &str> = BTreeMap::new();
        for (node, g) in &self.greeted {
            if let Some(id) = &g.identity
                && node != "here"
                && let Some(other) = by_id.insert(id, node)
            {
                return Err(Halt::NotReady(same_machine_error(other, node)));
            }
        }
        Ok(())
    }

    /// Locks all nodes that this run may change. In an exclusive system it also locks the other
    /// nodes that can be reached, so that two activations on two nodes exclude each other.
    pub(super) fn lock_all(&mut self) -> EngineResult {
        let plan = self.plan;
        let changed = plan.steps().filter(|s| s.is_change()).filter_map(|s| self.resolve_location(&s.place));
        let nodes = changed.filter(|node| !self.unreachable.contains(node) || self.needs_node(node)).collect();
        self.lock_nodes(nodes)
    }

    /// Takes back the locks of a run that ended before its first change, where possible. If another
    /// control host has taken over the run meanwhile, this one must stop, even if nothing is left
    /// to do.
    pub(super) fn relock(&mut self) -> EngineResult {
        let had: Vec<String> = self.state.locked.iter().filter(|n| self.greeted.contains_key(*n)).cloned().collect();
        if had.is_empty() { Ok(()) } else { self.lock_nodes(had) }
    }

    pub(super) fn lock_nodes(&mut self, mut nodes: Vec<String>) -> EngineResult {
        let plan = self.plan;
        if plan.exclusive {
            let lost = plan.lost_node();
            let peers: Vec<String> = plan.proof.iter().map(|p| p.node.clone()).filter(|n| lost != Some(n)).collect();
            let greetings = self.greet_nodes(&peers)?;
            nodes.extend(peers.into_iter().zip(greetings).filter_map(|(n, greeting)| greeting.is_ok().then_some(n)));
        }
        nodes.sort();
        nodes.dedup();
        nodes.retain(|n| !self.locks.requested.contains(n));
        let greetings = self.greet_nodes(&nodes)?;
        let mut unreachable = nodes.iter().zip(greetings).filter_map(|(n, greeting)| Some((n, greeting.err()?)));
        if let Some((node, why)) = unreachable.find(|(node, _)| self.needs_node(node)) {
            return Err(Halt::NotReady(format!("cannot reach {node}: {why}")));
        }
        nodes.retain(|node| self.greeted.contains_key(node));
        self.choose_replicas(&nodes);
        // The first lock decides which of two competing runs gets all its nodes. So the others can be
        // requested in parallel. There is no waiting: a run that meets a foreign lock releases its own.
        let (first, others) = nodes.split_at(nodes.len().min(1));
        self.request_locks(first)?;
        self.request_locks(others)?;
        self.refuse_duplicate_nodes()
    }

    /// Requests a node's lock, once an invocation.
    pub(super) fn lock(&mut self, node: &str) -> EngineResult {
        if self.locks.requested.contains(node) {
            return Ok(());
        }
        self.greet(node)?.map_err(|why| Halt::NotReady(format!("cannot reach {node}: {why}")))?;
        self.choose_replicas(&[node.to_string()]);
        self.request_locks(&[node.to_string()])
    }

    /// Chooses the nodes that keep a replica of the journal: all, or the source, the target and the
    /// first others in the order of the site file.
    fn choose_replicas(&mut self, new: &[String]) {
        let plan = self.plan;
        let keeps_records = |n: &&str| self.greeted.get(*n).is_some_and(|g| g.unrecorded.is_none());
        let is_locked = |n: &&str| self.locks.requested.contains(*n) || new.iter().any(|new| new == n);
        let ends = plan.source().into_iter().chain(plan.target.as_deref());
        let ends: Vec<&str> = ends.filter(is_locked).filter(keeps_records).collect();
        let mut chosen = self.locks.replicas.clone();
        for node in ends.iter().copied().chain(plan.nodes.iter().map(|n| n.name.as_str()).filter(is_locked)) {
            let has_room = chosen.len() < MAX_REPLICAS || ends.contains(&node);
            if has_room && keeps_records(&node) && !chosen.iter().any(|n| n == node) {
                chosen.push(node.to_string());
            }
        }
        self.client.replicate_to(&chosen);
        self.locks.replicas = chosen;
    }

    /// Requests the locks of nodes in parallel. All answers are recorded, in this order, before the
    /// first refusal ends the run.
    fn request_locks(&mut self, nodes: &[String]) -> EngineResult {
        let (run, marker, holder) = (self.state.run.clone(), self.state.marker.clone(), self.options.holder.clone());
        let results = self.client.lock_all(nodes, &run, &marker, &holder);
        self.with_one_write(|engine| {
            let mut result = Ok(());
            for (node, lock_result) in nodes.iter().zip(results) {
                let (hints, locked_elsewhere) = (engine.hints.len(), engine.locks.locked_elsewhere.clone());
                let recorded = engine.record_lock(node, lock_result);
                if result.is_err() {
                    // The remedies are those for the first refusal.
                    engine.hints.truncate(hints);
                    engine.locks.locked_elsewhere = locked_elsewhere;
                }
                result = result.and(recorded);
            }
            result
        })
    }

    /// Whether a later run only deactivated a peer of this setup, which its rollback may need. The node
    /// knows only the run's id: `DATE-TIME-PROCEDURE-TARGET-RANDOM`.
    fn makes_way(&self, node: &str, later: &str) -> bool {
        let is_peer = self.plan.procedure == Procedure::Setup && self.plan.target.as_deref() != Some(node);
        is_peer && later.split('-').nth(2) == Some(Procedure::Deactivate.as_str())
    }

    fn record_lock(&mut self, node: &str, mut lock_result: Result<LockResult, Unreachable>) -> EngineResult {
        let (run, holder) = (self.state.run.clone(), self.options.holder.clone());
        if let Ok(LockResult::Held(_)) = lock_result {
            let others: Vec<String> = self.greeted.keys().filter(|n| *n != node).cloned().collect();
            if let Some(lock_holder) = self.client.release_stale_lock(node, &others) {
                let text = format!("{node} was still locked by {lock_holder}; that lock was given back");
                self.record(Event::Noted { text })?;
                lock_result = self.client.lock(node, &run, &self.state.marker, &holder);
            }
        }
        match lock_result {
            Ok(LockResult::Ours) => {
                self.locks.requested.insert(node.to_string());
                self.locks.owned.push(node.to_string());
                if let Ok(g) = self.client.greet(node) {
                    let unrecorded = g.unrecorded.clone();
                    self.record_seen(node, g, unrecorded)?;
                }
                let generation = self.client.lock_generation(node);
                self.record(Event::NodeLocked { node: node.into(), generation })?;
                // This machine may belong to many systems.
                let is_concerned = node != "here" && self.state.has_changed_anything();
                let mut later_runs = self.client.later_runs(node);
                later_runs.retain(|later| is_concerned && !self.makes_way(node, later));
                if let Some(later) = later_runs.pop() {
                    self.locks.is_superseded = true;
                    let later = quote_text(&later);
                    let command = SuggestedCommand::for_site(format!("resume {later} --from {node}"));
                    self.add_hint(Hint::command("to continue that run from here", command));
                    return Err(Halt::NotReady(format!(
                        "run `{later}` has changed {node} since; `{run}` can neither be resumed nor rolled back"
                    )));
                }
                self.client.syslog(node, &format!("run {run}: {} begins, {holder}", self.plan.procedure));
                Ok(())
            }
            Ok(LockResult::Held(lock_holder)) => {
                self.record(Event::NodeHeld { node: node.into(), holder: lock_holder.clone() })?;
                self.locks.locked_elsewhere = Some(node.to_string());
                Err(Halt::Locked(format!("{node} is held by another run: {lock_holder}")))
            }
            Ok(LockResult::Taken(lock_holder)) => {
                self.record(Event::NodeHeld { node: node.into(), holder: lock_holder.clone() })?;
                Err(Halt::Taken(format!(
                    "another control host has taken this run over on {node}: {lock_holder}; nothing further was done"
                )))
            }
            Ok(LockResult::Closed(why)) => {
                let (text, help) = closed(node, &why);
                self.add_hint(help);
                Err(Halt::NotReady(text))
            }
            Ok(LockResult::Impossible(why)) => {
                self.locks.requested.insert(node.to_string());
                self.record(Event::Noted { text: format!("{node} keeps no lock and no record of steps: {why}") })
            }
            Err(u) => {
                // The reply was lost, but the lock may exist. It is released later, if the node can
                // be asked.
                self.locks.owned.push(node.to_string());
                // A node of an exclusive system without this run's lock could be activated by another run.
                if self.needs_node(node) || self.plan.proof.iter().any(|proof| proof.node == node) {
                    return Err(Halt::NotReady(format!("cannot reach {node}: {}", u.why())));
                }
                self.locks.requested.insert(node.to_string());
                self.unreachable.insert(node.to_string());
                self.record(Event::NodeUnreachable { node: node.into(), why: u.why() })
            }
        }
    }

    /// Stops the run if its lock was taken, even if nothing is left to do.
    pub(super) fn ensure_locked(&mut self, node: &str) -> EngineResult {
        match self.client.lock_taken_by(node) {
            Some(why) => Err(Halt::Taken(format!("{node}: {why}; nothing further was done"))),
            None => Ok(()),
        }
    }

    /// Does the same for all nodes before a change. Nodes without a recent confirmation are asked.
    pub(super) fn ensure_all_locked(&mut self, node: &str) -> EngineResult {
        let others: Vec<String> = self.locks.owned.iter().filter(|n| *n != node).cloned().collect();
        self.client.check_locks(&others, self.options.probe);
        others.iter().try_for_each(|n| self.ensure_locked(n))
    }

    /// Releases the locks that no command needs any more.
    pub(super) fn unlock_all(&mut self) {
        let inherited = self.locks.open_commands().iter().filter(|command| command.is_inherited).cloned();
        for OpenCommand { node, claim, .. } in inherited.collect::<Vec<_>>() {
            let can_ask = self.locks.owned.contains(&node) && !self.stop_now_requested();
            if can_ask && self.client.claim_status(&node, &claim).is_ok_and(|status| status != ClaimStatus::Running) {
                self.locks.remove_ended(&claim);
            }
        }
        let is_given_up = |OpenCommand { node, claim, .. }: &OpenCommand| {
            let step = self.state.steps.get(claim.step.trim_end_matches("#undo"));
            let is_left_out = step.is_some_and(|s| matches!(s.outcome, Some(Outcome::LeftOut(_))));
            let is_off = matches!(self.peers.status.get(node), Some(PeerStatus::Attested | PeerStatus::Fenced(_)));
            self.plan.lost_node() == Some(node)
                || is_off
                || self.unreachable.contains(node) && (is_left_out || self.is_attested(node))
        };
        // If a lock cannot be released, the next run finds it and says how to remove it.
        let _ = self.client.unlock_all(&self.locks.releasable(is_given_up), &self.state.run);
    }

    /// After the last record, so that the replicas on the nodes include it.
    pub(super) fn log_run_end(&mut self, verdict: Verdict) {
        for node in std::mem::take(&mut self.locks.owned) {
            let words = format!("run {}: {} ends: {verdict:?}", self.state.run, self.plan.procedure);
            self.client.syslog(&node, &words);
        }
    }
}
