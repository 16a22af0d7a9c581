//! Lists the reasons why a run of a plan would be refused now, based on an inspection of its nodes. Changes nothing.

use crate::{Nodes, reachable_nodes};
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Plan, Procedure, Reach, StepKind};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::event::PeerStatus;
use hawiz_core::records::{active_node, neighbours};
use hawiz_core::suggestion::SuggestedCommand;
use hawiz_engine::inspect::{Inspection, needed_nodes, service_answer};

/// The reasons why a run of this plan would refuse now.
pub fn refusals(plan: &Plan, inspection: &Inspection) -> Vec<String> {
    let mut refusals = without_consequences(plan, inspection);
    if plan.activates {
        for (node, status) in &inspection.proof {
            match status {
                // The two nodes of a failover are judged together, below.
                _ if plan.failover.is_some() && (plan.is_source(node) || plan.target.as_ref() == Some(node)) => {}
                PeerStatus::LookedAt | PeerStatus::Attested | PeerStatus::Fenced(_) => {}
                PeerStatus::Active(why) => {
                    let target = plan.target.as_deref().filter(|_| plan.procedure == Procedure::Activate);
                    let command = |to| SuggestedCommand::failover(None, Some(to), false);
                    let next = target.map(|to| format!("; to let {to} take over: {}", command(to)));
                    refusals.insert(0, format!("{node} is active: {why}{}", next.unwrap_or_default()));
                }
                PeerStatus::CannotTell(why) | PeerStatus::Alive(why) => {
                    refusals.insert(0, format!("{node} is not proven inactive: {why}"))
                }
            }
        }
    }
    if plan.exclusive
        && let Err(refusal) = active_node::check_failover(plan, &inspection.proof, None)
    {
        refusals.insert(0, format!("{}; {}", refusal.why, refusal.hint));
    }
    refusals
}

/// The later checks of a node that lacks a mount may only miss the files in it.
fn without_consequences(plan: &Plan, inspection: &Inspection) -> Vec<String> {
    let (mut unmounted, mut all) = (Vec::new(), inspection.refused.clone());
    all.retain(|why| {
        let step = plan.steps().find(|step| inspection.refusing_steps.get(why) == Some(&step.instance));
        let Some(step) = step else { return true };
        let is_cause = !unmounted.contains(&&step.place);
        if let StepKind::Check(check) = &step.what
            && let [(_, look)] = &check.looks[..]
            && look.kind.checks_mount()
            && !look.not
        {
            unmounted.push(&step.place);
        }
        is_cause
    });
    all
}

/// Why a run would not begin with these nodes, whatever their checks say.
pub fn node_refusals(plan: &Plan, inspection: &Inspection, nodes: &mut Nodes) -> Vec<String> {
    let needed = needed_nodes(plan);
    let silent = inspection.unreachable.iter().filter(|(node, _)| needed.contains(node.as_str()));
    let mut refusals: Vec<String> = silent.map(|(node, why)| format!("{node} cannot be reached: {why}")).collect();
    let is_used = |node: &String| needed.contains(node.as_str()) || plan.locks(node);
    let used = Vec::from_iter(reachable_nodes(plan, inspection).into_iter().filter(is_used));
    refusals.extend(refuse_duplicate_nodes(&used, nodes.client).err().map(|error| error.message));
    refusals
}

/// What refuses only a run that has not begun, and what it would merely name.
pub fn of_new_run(plan: &Plan, inspection: &Inspection, nodes: &mut Nodes) -> (Vec<String>, Vec<String>) {
    let mut refused = wrong_attestations(plan, inspection);
    refused.extend(older_source(plan, inspection, nodes));
    let (conflicts, named) = of_neighbours(plan, inspection, nodes);
    ([refused, conflicts].concat(), named)
}

/// Why a new failover would not take the data of its source.
pub fn older_source(plan: &Plan, inspection: &Inspection, nodes: &mut Nodes) -> Option<String> {
    plan.failover.as_ref()?;
    let last = nodes.record(plan, &reachable_nodes(plan, inspection))?.active;
    // Only the record tells whether a source that is not active was the active node. [`refusals`] has all other causes.
    let check = |last| active_node::check_failover(plan, &inspection.proof, last);
    let was_not_active =
        check(last.as_deref().filter(|node| plan.node(node).is_some())).err().filter(|_| check(None).is_ok());
    let refusal = was_not_active.or_else(|| hawiz_engine::refuse_older_source(plan, last.as_deref()).err());
    refusal.map(|no| format!("{}; {}", no.why, no.hint))
}

/// A check of the service that fails before a failover would leave it unverified.
pub fn service_warning(plan: &Plan, inspection: &Inspection, nodes: &mut Nodes) -> Option<String> {
    let checks = plan.service_of(plan.source()).filter(|_| plan.failover.is_some() && plan.lost_node().is_none())?;
    let silent: Vec<&String> = inspection.unreachable.keys().collect();
    let answer = service_answer(plan, checks, &silent, nodes.client, nodes.masker.clone());
    (answer.reach != Reach::Yes).then(|| answer.describe())
}

/// What other systems on the nodes would refuse, and what a run would only name.
pub fn of_neighbours(plan: &Plan, inspection: &Inspection, nodes: &mut Nodes) -> (Vec<String>, Vec<String>) {
    let mut reachable = reachable_nodes(plan, inspection);
    reachable.retain(|node| plan.lost_node() != Some(node) && plan.exclusive);
    let records = nodes.records(&reachable);
    let records: Vec<_> = records.iter().collect();
    let conflicts = neighbours::conflicts(plan, &records).into_iter().map(|no| format!("{}; {}", no.why, no.hint));
    let stopped = neighbours::stopped_by_fencing(plan, &records);
    match neighbours::is_refused_by_conflict(plan, &records) {
        true => (conflicts.collect(), stopped),
        false => (Vec::new(), conflicts.chain(stopped).collect()),
    }
}

/// Why a new run would not accept its attestations.
fn wrong_attestations(plan: &Plan, inspection: &Inspection) -> Vec<String> {
    let alive = reachable_nodes(plan, inspection).into_iter().filter(|node| plan.off.contains(node));
    alive.map(|node| format!("{node} was attested as off, but it answers: start again without `--attest`")).collect()
}

/// Applies `--attest` to an inspection, as a run would.
pub fn apply_attestations(plan: &Plan, inspection: &mut Inspection, attest: &[String]) {
    for proof in plan.initial_proofs() {
        let node = proof.node.clone();
        let is_attested = attest.contains(&node);
        if plan.lost_node() == Some(&node) {
            let why = format!(
                "it is treated as lost, and no fence device is known for it; attest that it is off: --attest {node}"
            );
            let status = if is_attested { PeerStatus::Attested } else { PeerStatus::CannotTell(why) };
            inspection.proof.push((node, status));
        } else if is_attested && inspection.unreachable.contains_key(&node) {
            let statuses = inspection.proof.iter_mut().filter(|(name, _)| *name == node);
            statuses.for_each(|(_, status)| *status = PeerStatus::Attested);
        }
    }
}

/// Fails if two node names refer to the same machine, which would look like two active nodes.
pub fn refuse_duplicate_nodes(nodes: &[String], fleet: &mut dyn NodeClient) -> Result<(), Fatal> {
    let identities = fleet.greet_all(nodes).into_iter().map(|greeting| greeting.ok()?.identity);
    let error = hawiz_engine::same_machine_error(nodes.iter().zip(identities));
    error.map_or(Ok(()), |error| Err(Fatal::new(Exit::NotReady, error)))
}
