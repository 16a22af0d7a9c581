//! Chooses the source and the target of a failover when the operator has not named them.
//!
//! The choice is based on the nodes' current state. The run verifies it again before its first change.

use crate::refusals::refuse_duplicate_nodes;
use crate::survey::open_roles::{can_choose_target, needs_target};
use crate::{Nodes, Plans, reachable_nodes};
use hawiz_core::data::writable_standbys;
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Location, Plan, Procedure, Step, StepKind};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::active_node::{self, FailoverRefusal};
use hawiz_core::records::event::PeerStatus;
use hawiz_core::records::redundancy::{self, MemberState};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_engine::inspect::Inspection;
use hawiz_playbook::planner::{FailoverRequest, candidate_nodes, known_source};

fn refused(refusal: FailoverRefusal) -> Fatal {
    Fatal::new(Exit::NotReady, refusal.why).hint(refusal.hint)
}

/// Whether the nodes must be queried for a source or target that neither the files nor the request specify.
pub fn needs_nodes(files: &dyn Plans, roles: &FailoverRequest) -> bool {
    let can_tell = files.playbook().is_exclusive() || files.playbook().roles().is_some();
    can_tell && (known_source(files.playbook(), files.site(), roles).is_none() || can_choose_target(files, roles))
}

/// The plan whose nodes a [`Search`] asks.
pub fn plan_of_search(files: &dyn Plans) -> Result<Plan, Fatal> {
    files.plan(if files.playbook().is_exclusive() { Procedure::Failover } else { Procedure::Status }, None)
}

/// Returns the roles of a failover, and why its target was chosen. Without a search, only the files and the request count.
/// `takes_any`: the failover is only checked, so any source and target will do if there are several.
pub fn choose(
    files: &dyn Plans,
    mut roles: FailoverRequest,
    search: Option<Search>,
    takes_any: bool,
) -> Result<(FailoverRequest, Option<String>), Fatal> {
    let mut reason = None;
    match search {
        Some(search) if files.playbook().is_exclusive() => reason = search.complete(&mut roles)?,
        Some(search) => roles.from = search.source_in_cluster(&roles, takes_any)?,
        None => {}
    }
    if takes_any && roles.from.is_some() && needs_target(files, &roles) {
        let mut nodes = candidate_nodes(files.playbook(), files.site()).into_iter();
        roles.to = nodes.find(|node| roles.from.as_ref() != Some(node));
    }
    Ok((roles, reason))
}

pub struct Search<'a, 'n> {
    pub files: &'a dyn Plans,
    /// See [`plan_of_search`].
    pub plan: &'a Plan,
    pub nodes: &'a mut Nodes<'n>,
    /// Inspects a plan, including its proofs. It may display which nodes it is waiting for.
    pub inspect: &'a dyn Fn(&Plan, &mut dyn NodeClient) -> Inspection,
    pub attest: &'a [String],
}

impl Search<'_, '_> {
    /// Fills in the missing source and target of an exclusive system. If a target was chosen, returns why.
    fn complete(mut self, roles: &mut FailoverRequest) -> Result<Option<String>, Fatal> {
        if known_source(self.files.playbook(), self.files.site(), roles).is_none() {
            roles.from = Some(self.source(self.plan, roles)?);
        }
        if !can_choose_target(self.files, roles) {
            return Ok(None);
        }
        let status = self.files.plan(Procedure::Status, None)?;
        // The check that ranks the standbys may be conditional, and left out for this site.
        if status.probe().is_none()
            && !status.standby.iter().flat_map(|proof| &proof.steps).any(|step| step.prefer.is_some())
        {
            return Ok(None);
        }
        let mut inspection = (self.inspect)(&status, self.nodes.client);
        let data = self.nodes.probe(&status, &inspection);
        // A site's own `standby` checks may require a connection to the primary, which is lost. Use the probe's result
        // instead.
        if roles.unplanned && self.files.playbook().own_standby().is_some() {
            let is_standby = |node: &str| data.iter().any(|it| it.node == node && it.is_standby_of_known_age());
            for member in inspection.members.iter_mut().filter(|it| is_standby(&it.node)) {
                if !matches!(member.state, MemberState::Active | MemberState::Unknown) {
                    member.state = MemberState::Standby;
                }
            }
        }
        redundancy::exclude_diverged(&mut inspection.members, &data);
        let (node, why) = redundancy::choose_target(&inspection.members, &data, roles.from.as_deref(), self.attest)
            .map_err(refused)?;
        let mut text = format!("{node} takes over: {why}");
        for other in inspection.members.iter().filter(|it| roles.from.as_ref() != Some(&it.node)) {
            if other.state == MemberState::Down {
                text += &format!("; {} is no candidate: {}", other.node, other.evidence);
            }
        }
        roles.to = Some(node);
        Ok(Some(text))
    }

    /// Finds the source in a system that allows several active nodes: the unreachable node for an unplanned failover,
    /// otherwise the node that serves clients.
    ///
    /// If several nodes qualify, returns `None`, or the first one with `takes_any`.
    fn source_in_cluster(self, roles: &FailoverRequest, takes_any: bool) -> Result<Option<String>, Fatal> {
        let plan = self.plan;
        let mut seen = Inspection::default();
        let greetings = self.nodes.client.greet_all(&plan.all);
        seen.unreachable =
            greetings.into_iter().filter_map(Result::err).map(|silent| (silent.node.clone(), silent.why())).collect();
        let is_lost = roles.unplanned && !(takes_any && seen.unreachable.is_empty());
        let mut all = crate::survey::cluster::read(plan, &seen, self.files, self.nodes);
        all.retain(|node| roles.to.as_ref() != Some(&node.name) && if is_lost { node.is_silent } else { node.serves });
        if all.is_empty() {
            let why = if is_lost {
                "all nodes answer, so none is known to be lost"
            } else {
                "no node was found to serve clients"
            };
            return Err(Fatal::new(Exit::NotReady, why)
                .hint(Hint::command("name the source with --from NODE, or see the roles", SuggestedCommand::Status)));
        }
        Ok((all.len() == 1 || takes_any).then(|| all.remove(0).name))
    }

    /// Finds the source in an exclusive system. An unreachable node that is attested as off counts as inactive.
    fn source(&mut self, plan: &Plan, roles: &FailoverRequest) -> Result<String, Fatal> {
        let mut inspection = (self.inspect)(plan, self.nodes.client);
        let reachable = reachable_nodes(plan, &inspection);
        refuse_duplicate_nodes(&reachable, self.nodes.client)?;
        let mut statuses = std::mem::take(&mut inspection.proof);
        // Apply attestations only if some node is seen active. Otherwise the attested node may have been the active
        // one, and its status must remain unknown.
        let has_active = statuses.iter().any(|(_, status)| matches!(status, PeerStatus::Active(_)));
        for (node, status) in statuses.iter_mut().filter(|_| has_active) {
            let is_off = self.attest.contains(node) && inspection.unreachable.contains_key(node);
            if is_off && matches!(status, PeerStatus::CannotTell(_)) {
                *status = PeerStatus::Attested;
            }
        }
        let last = self.nodes.record(plan, &reachable).and_then(|record| record.active);
        let is_unexpected = |(node, status): &(String, PeerStatus)| {
            matches!(status, PeerStatus::Active(_)) && last.as_ref() != Some(node)
        };
        if statuses.iter().any(is_unexpected) {
            let data = self.nodes.probe(plan, &inspection);
            let standbys = writable_standbys(&data, last.as_deref());
            statuses.retain(|(node, _)| !standbys.contains(&node.as_str()));
            if let ([(dead, PeerStatus::LookedAt)], false) = (&statuses[..], standbys.is_empty()) {
                return Ok(dead.clone());
            }
        }
        if self.files.playbook().standby().is_some()
            && statuses.iter().all(|(_, status)| *status == PeerStatus::LookedAt)
        {
            let members = (self.inspect)(&self.files.plan(Procedure::Status, None)?, self.nodes.client).members;
            let source = redundancy::dead_source(&members, last.as_deref());
            if let Some(source) = source.filter(|source| roles.to.as_deref() != Some(source)) {
                return Ok(source.into());
            }
        }
        let found = active_node::refuse_two_active(plan, &statuses).and_then(|()| {
            active_node::find_active_node(&statuses, roles.to.as_deref(), roles.unplanned, last.as_deref())
        });
        found.map_err(|refusal| refused(has_active.then(|| self.stray_refusal()).flatten().unwrap_or(refusal)))
    }

    /// Builds a more precise refusal for a node that runs only a stray part of the service. That blocks a failover too,
    /// but should not be reported as a split brain or as an active node.
    fn stray_refusal(&mut self) -> Option<FailoverRefusal> {
        let plan = &self.files.plan(Procedure::Status, None).ok()?;
        let inspection = &(self.inspect)(plan, self.nodes.client);
        let survey =
            crate::survey::Survey { plan, inspection, locks: Vec::new(), run: Ok(None), own_record: None, lost: None };
        let situation = survey.situation(self.files, self.nodes);
        let stray = situation.nodes.iter().find(|node| situation.strays().contains(&node.name.as_str()))?;
        let advice = situation.advice().into_iter().next()?;
        let why = format!("{} is not fully inactive: {}", stray.name, stray.evidence);
        Some(FailoverRefusal { why, hint: Hint::command(advice.purpose, advice.command) })
    }
}

/// The attested nodes that have steps in the plan but are neither its source nor its target, and so can be left out.
pub fn can_be_left_out(plan: &Plan, attest: &[String]) -> Vec<String> {
    let has_role = |node: &String| plan.source() == Some(node) || plan.target.as_ref() == Some(node);
    let has_steps = |node: &String| plan.steps().any(|step| runs_on(step, node));
    attest.iter().filter(|node| plan.node(node).is_some() && !has_role(node) && has_steps(node)).cloned().collect()
}

/// Whether a step, or any command of its check, runs on this node.
fn runs_on(step: &Step, node: &str) -> bool {
    let is_node = |place: &Location| matches!(place, Location::Node(n) if n == node);
    is_node(&step.place) || matches!(&step.what, StepKind::Check(c) if c.looks.iter().any(|(place, _)| is_node(place)))
}
