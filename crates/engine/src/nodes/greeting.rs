//! The greeting is a run's first exchange with a node. It identifies the machine and reads its system records.
//!
//! Invariant: a run is refused if two node names refer to the same machine.

use super::Nodes;
use super::needed::needed_nodes;
use crate::run::Run;
use crate::{EngineResult, Halt};
use hawiz_core::moving_address::Work;
use hawiz_core::node_client::{Greeting, StateDirProblem, Unreachable, cuts_itself_off};
use hawiz_core::plan::{Location, Step};
use hawiz_core::records::event::Event;
use hawiz_core::records::system_record::SystemRecord;
use hawiz_core::suggestion::Hint;
use std::collections::BTreeMap;
use std::time::Duration;

/// The time in which a node that has just failed to answer is not tried again.
const FAILURE_MAX_AGE: Duration = Duration::from_secs(2);

/// Says which two nodes are one machine, if any are. `identities`: pairs of a node and its identity.
pub fn same_machine_error<'a>(identities: impl IntoIterator<Item = (&'a String, Option<String>)>) -> Option<String> {
    let mut names: BTreeMap<String, &String> = BTreeMap::new();
    let (one, other) =
        identities.into_iter().find_map(|(node, identity)| Some((names.insert(identity?, node)?, node)))?;
    Some(format!(
        "{one} and {other} are one machine (same identity): two names, `local` in a copied site file, a floating address, a shared \
         `state` directory or a clone. Each node of the site file, also a router, must be a machine of its own"
    ))
}

impl Nodes<'_> {
    /// Greets every node on which a step of this plan may run.
    pub(crate) fn greet_all(&mut self, run: &mut Run) -> EngineResult {
        let plan = run.plan;
        let named = needed_nodes(plan);
        let places = plan
            .steps()
            .filter(|step| step.place != Location::Here)
            .filter_map(|step| run.resolve_location(&step.place));
        // In the order of the plan.
        let (mut needed, mut optional): (Vec<String>, Vec<String>) = (Vec::new(), Vec::new());
        for node in places.chain(named.iter().map(|node| node.to_string())).collect::<Vec<_>>() {
            if !needed.contains(&node) && !optional.contains(&node) {
                let is_needed = named.contains(node.as_str()) && run.needs_node(&node);
                if is_needed { needed.push(node) } else { optional.push(node) }
            }
        }
        self.greet_required(run, &needed)?;
        self.greet_nodes(run, &optional).map(drop)
    }

    /// Names the logins and sessions that these steps, or their undos, would cut.
    pub(crate) fn report_cut_connections(&self, run: &mut Run, steps: Vec<&Step>) -> EngineResult {
        let nodes = Vec::from_iter(self.greeted.iter().map(|(node, greeting)| (node.as_str(), greeting)));
        let found = Work { plan: run.plan, steps, is_rollback: run.is_rollback() }.cut_connections(&nodes);
        if !found.refusals.is_empty() {
            return Err(Halt::NotReady(found.refusals.join("; ")));
        }
        // The question of a failover fills the screen.
        run.position.early.reminder = found.reminder.filter(|_| run.plan.failover.is_some());
        run.with_one_write(|run| found.warnings.into_iter().try_for_each(|text| run.record(Event::Noted { text })))
    }

    /// Nodes attested as off are left out unless they answer. A sign of life overrides an
    /// attestation.
    pub(crate) fn check_attested_off(&mut self, run: &mut Run) -> EngineResult {
        let off = run.plan.off.clone();
        let greetings = self.greet_nodes(run, &off)?;
        for (node, greeting) in off.iter().zip(greetings) {
            let Err(why) = greeting else {
                if run.plan.exclusive && run.state.has_changed_anything() {
                    // Stopping here could leave the system without an active node. The proof covers
                    // this node like any other.
                    let text = format!(
                        "{node} was attested as off when this run began, but it answers: it is proven inactive like the \
                         others, and no step of this run is done there"
                    );
                    run.record(Event::Noted { text })?;
                    continue;
                }
                // The attestations from the start of a run are part of its plan.
                let way = if run.state.has_changed_anything() {
                    "roll this run back, or start a new one without `--attest`"
                } else {
                    "start again without `--attest`"
                };
                return Err(Halt::NotReady(format!("{node} was attested as off, but it answers: {way}")));
            };
            let text = format!("{node} is attested as off and counts as lost: {why}");
            run.record(Event::Noted { text })?;
        }
        Ok(())
    }

    pub(crate) fn greet_required(&mut self, run: &mut Run, nodes: &[String]) -> EngineResult {
        let mut greetings = self.greet_nodes(run, nodes)?;
        let unreachable =
            nodes.iter().zip(&greetings).find_map(|(n, greeting)| Some((n.clone(), greeting.as_ref().err()?.clone())));
        if let Some((node, why)) = unreachable {
            if let Some(command) = self.unplanned_failover_from(run, &node) {
                run.add_hint(Hint::command(format!("if {node} is lost"), command));
            } else if run.can_switch_to_unplanned(&node) {
                self.ask_about_silent_source(run, &node, &why)?;
                greetings = self.greet_nodes(run, nodes)?;
            }
        }
        let unreachable: Vec<(&String, String)> =
            nodes.iter().zip(greetings).filter_map(|(n, greeting)| Some((n, greeting.err()?))).collect();
        if !unreachable.is_empty() {
            let about = |n: &str| n == "here" || run.plan.target.as_deref() == Some(n) || run.plan.source() == Some(n);
            if !run.plan.exclusive && !run.state.has_changed_anything() && !unreachable.iter().any(|(n, _)| about(n)) {
                let off: Vec<String> = unreachable.iter().map(|(n, _)| format!("--attest {n}")).collect();
                run.add_hint(format!("if it is off, and its steps can be skipped: {}", off.join(" ")));
            }
            let errors: Vec<String> = unreachable.iter().map(|(n, why)| format!("cannot reach {n}: {why}")).collect();
            return Err(Halt::NotReady(errors.join("; ")));
        }
        self.refuse_duplicate_nodes()
    }

    /// Greets a node, once an invocation. The inner error: why it cannot be reached.
    pub(crate) fn greet(&mut self, run: &mut Run, node: &str) -> EngineResult<Result<(), String>> {
        if self.greeted.contains_key(node) {
            return Ok(Ok(()));
        }
        self.await_first_answers(run, &[node.to_string()])?;
        let greeting = self.client.greet(node);
        self.record_greeting(run, node, greeting)
    }

    /// Greets nodes in parallel. Nodes that were greeted already are not asked again.
    pub(crate) fn greet_nodes(&mut self, run: &mut Run, nodes: &[String]) -> EngineResult<Vec<Result<(), String>>> {
        let mut new: Vec<String> = Vec::new();
        let mut errors: BTreeMap<String, String> = BTreeMap::new();
        for node in nodes.iter().filter(|n| !self.greeted.contains_key(*n)) {
            match self.unanswered.get(node) {
                Some((at, questions, why))
                    if run.clock.now().saturating_sub(*at) < FAILURE_MAX_AGE
                        && *questions == run.answers.questions() =>
                {
                    errors.insert(node.clone(), why.clone());
                }
                _ if !new.contains(node) => new.push(node.clone()),
                _ => {}
            }
        }
        self.await_first_answers(run, &new)?;
        let greetings = self.client.greet_all(&new);
        run.with_one_write(|run| {
            for (node, greeting) in new.into_iter().zip(greetings) {
                if let Err(error) = self.record_greeting(run, &node, greeting)? {
                    self.unanswered.insert(node.clone(), (run.clock.now(), run.answers.questions(), error.clone()));
                    errors.insert(node, error);
                }
            }
            Ok(())
        })?;
        Ok(nodes.iter().map(|n| errors.get(n).map_or(Ok(()), |w| Err(w.clone()))).collect())
    }

    fn record_greeting(
        &mut self,
        run: &mut Run,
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
                if let Some((Some(before), _)) = run.state.seen.get(node)
                    && g.identity.as_ref().is_some_and(|now| now != before)
                {
                    return Err(Halt::NotReady(format!(
                        "{node} is not the machine it was when this run began (its identity differs)"
                    )));
                }
                if let Some(why) = cuts_itself_off(run.plan, node, &self.client.reached(node)) {
                    return Err(Halt::NotReady(why));
                }
                if let Some(why) = lacks_lock(run.plan, node, &g).filter(|_| !run.state.has_changed_anything()) {
                    return Err(Halt::NotReady(why));
                }
                let unrecorded = g.unrecorded.clone().filter(|_| is_changed_by_plan(run, node));
                self.record_seen(run, node, g, unrecorded)?;
                Ok(Ok(()))
            }
            Err(u) => {
                run.record(Event::NodeUnreachable { node: node.into(), why: u.why() })?;
                Ok(Err(u.why()))
            }
        }
    }

    pub(super) fn record_seen(
        &mut self,
        run: &mut Run,
        node: &str,
        g: Greeting,
        unrecorded: Option<String>,
    ) -> EngineResult {
        run.record(Event::NodeSeen {
            node: node.into(),
            boot: g.boot.clone(),
            identity: g.identity.clone(),
            unrecorded,
        })?;
        self.greeted.insert(node.to_string(), g);
        Ok(())
    }

    pub(super) fn refuse_duplicate_nodes(&self) -> EngineResult {
        let nodes = self.greeted.iter().filter(|(node, _)| *node != "here");
        let error = same_machine_error(nodes.map(|(node, greeting)| (node, greeting.identity.clone())));
        error.map_or(Ok(()), |error| Err(Halt::NotReady(error)))
    }

    /// The newest record of this system on the nodes that were greeted.
    pub(crate) fn system_record(&self, run: &Run) -> Option<SystemRecord> {
        Some(run.plan.system()?.record(&self.records()))
    }

    /// The records of all systems on these nodes. Those of this machine as a control host belong to other nodes.
    pub(crate) fn records(&self) -> Vec<&SystemRecord> {
        self.greeted.iter().filter(|(node, _)| *node != "here").flat_map(|(_, greeting)| &greeting.registers).collect()
    }
}

fn is_changed_by_plan(run: &Run, node: &str) -> bool {
    run.plan.steps().any(|s| s.is_change() && run.resolve_location(&s.place).as_deref() == Some(node))
}

/// Why the plan must not make this node active: it has no place for a lock, so two runs could each activate a node. A disk that
/// is full or has failed is no reason, because that is when a failover is needed.
pub(crate) fn lacks_lock(plan: &hawiz_core::plan::Plan, node: &str, greeting: &Greeting) -> Option<String> {
    let remedy = match greeting.state_problem.filter(|_| plan.activates && plan.target.as_deref() == Some(node))? {
        StateDirProblem::ReadOnly => return None,
        StateDirProblem::NotWritable if greeting.uid == 0 => return None,
        StateDirProblem::NoSetsid => "Install util-linux there",
        StateDirProblem::NoProc => "Mount /proc there",
        _ => "Set `state` of that node in the site file to a folder on its own disk",
    };
    Some(format!("{node} cannot keep the lock that an activation needs: {}. {remedy}", greeting.unrecorded.as_ref()?))
}
