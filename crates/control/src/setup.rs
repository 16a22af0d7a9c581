//! Decides what `setup all` does: which node becomes active, and which runs follow.
//!
//! Invariant: once hawiz has activated a node, `setup all` leaves the resolution of a split brain to the operator.

use crate::Situation;
use crate::certainty::Certainty;
use crate::situation::Role;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_playbook::playbook::Playbook;

/// A change that a run may make.
#[derive(PartialEq)]
pub struct ListedChange {
    pub title: String,
    pub command: Option<String>,
    /// `IfApplicable`: its condition is false now, but an earlier change may still make it true.
    pub certainty: Certainty,
}

impl ListedChange {
    pub fn is_likely(&self) -> bool {
        self.certainty != Certainty::IfApplicable
    }

    pub fn describe(&self) -> String {
        let command = self.command.as_ref().map(|command| format!(": {command}"));
        format!("{}{}{}", self.title, self.certainty.mark(), command.unwrap_or_default())
    }
}

/// What the run of a procedure on one node would do.
#[derive(Default)]
pub struct Preview {
    pub node: String,
    pub obstacles: Vec<String>,
    /// Those of them that come from a check with `early = false`.
    pub late_obstacles: Vec<String>,
    /// What the checks behind the obstacles have printed.
    pub causes: Vec<String>,
    pub changes: Vec<ListedChange>,
    pub warnings: Vec<String>,
    /// A check has shown that the node itself needs one of the changes.
    pub is_needed: bool,
    /// It would stop something.
    pub stops: bool,
    /// It would stop or restart a part of the service itself.
    pub interrupts_service: bool,
}

/// Checks what a procedure would do on each of these nodes.
pub type Previewer<'a> = &'a dyn Fn(Procedure, &[String]) -> Result<Vec<Preview>, Fatal>;

impl Preview {
    /// Whether the run would only repeat these checks.
    pub fn is_idle(&self) -> bool {
        self.changes.is_empty() && self.obstacles.is_empty()
    }

    pub fn likely_changes(&self) -> impl Iterator<Item = String> {
        self.changes.iter().filter(|change| change.is_likely()).map(ListedChange::describe)
    }
}

/// What one system needs.
pub struct Proposal {
    pub situation: Situation,
    /// The one with the service comes first.
    pub nodes: Vec<String>,
    /// `setup` or `adopt`.
    pub procedure: Procedure,
    pub previews: Vec<Preview>,
}

/// The runs that follow those of the set-up.
#[derive(Debug, PartialEq)]
pub struct RoleChanges {
    pub deactivate: Vec<String>,
    pub activate: bool,
    pub make_standby: Vec<String>,
}

impl Proposal {
    pub fn new(
        situation: Situation,
        playbook: &Playbook,
        mut nodes: Vec<String>,
        preview: Previewer,
    ) -> Result<Proposal, Fatal> {
        if situation.work.is_in_progress() || situation.work.is_moving_elsewhere {
            let hint = Hint::command("see what it needs", SuggestedCommand::Status);
            return Err(Fatal::new(Exit::NotReady, "a failover or an activation is not finished").hint(hint));
        }
        let holder = situation.node_in_service();
        nodes.sort_by_key(|node| Some(node.as_str()) != holder);
        // A site that was built by hand needs no `setup` that would stop it.
        if holder.is_some() && playbook.has_shipped(Procedure::Adopt) {
            let previews = preview(Procedure::Adopt, &nodes)?;
            let new = Vec::from_iter(previews.iter().filter(|it| !it.obstacles.is_empty()).map(|it| it.node.clone()));
            if previews[0].obstacles.is_empty() && !new.is_empty() && situation.last_active() == holder {
                let previews = preview(Procedure::Setup, &new)?;
                return Ok(Proposal { situation, nodes, procedure: Procedure::Setup, previews });
            }
            if previews[0].obstacles.is_empty() {
                return Ok(Proposal { situation, nodes, procedure: Procedure::Adopt, previews });
            }
        }
        let mut previews = preview(Procedure::Setup, &nodes)?;
        // The set-up of an earlier node may make such a check true, for example by giving up the address.
        for later in previews.iter_mut().skip_while(|preview| preview.changes.is_empty()).skip(1) {
            later.obstacles.retain(|obstacle| !later.late_obstacles.contains(obstacle));
        }
        Ok(Proposal { situation, procedure: Procedure::Setup, previews, nodes })
    }

    pub fn is_blocked(&self) -> bool {
        self.previews.iter().any(|preview| !preview.obstacles.is_empty())
    }

    pub fn changed_nodes(&self) -> Vec<String> {
        self.previews.iter().filter(|preview| !preview.changes.is_empty()).map(|preview| preview.node.clone()).collect()
    }

    /// The node that is to be active: its own, else that of another system. `chosen`: those of the systems before it.
    /// `None` if only the operator knows which node has the data.
    pub fn active_node<'a>(&'a self, chosen: &'a [String], all: &'a [Proposal]) -> Option<&'a str> {
        let known = |proposal: &'a Proposal| {
            let now = &proposal.situation;
            let former =
                now.record.as_ref().and_then(|record| record.last_active()).filter(|node| now.node(node).is_some());
            now.node_in_service().or(now.last_active()).or(former.filter(|_| now.only_holder().is_some()))
        };
        let mut of_others = chosen.iter().map(String::as_str).chain(all.iter().filter_map(known));
        known(self).or_else(|| of_others.find(|node| self.nodes.iter().any(|own| own == node)))
    }

    /// Whether the run on this node would stop or restart a service that it has now.
    pub fn interrupts(&self, active: &str) -> bool {
        self.situation.holders().contains(&active)
            && self.previews.iter().any(|it| it.node == active && (it.stops || it.interrupts_service))
    }

    pub fn role_changes(&self, active: &str, preview: Previewer) -> Result<RoleChanges, Fatal> {
        let situation = &self.situation;
        let mut make_standby = owned(situation.with_role(|role| *role != Role::Standby && situation.is_replicated));
        make_standby.extend(situation.standbys_with_wrong_upstream(preview)?);
        make_standby.retain(|node| node != active);
        Ok(RoleChanges {
            deactivate: self.to_deactivate(active, situation),
            activate: situation.needs_activation(active),
            make_standby,
        })
    }

    /// Before the first activation each node may count as active, for example if a package has made its database on each one.
    pub fn to_deactivate(&self, active: &str, now: &Situation) -> Vec<String> {
        let mut nodes = if self.situation.last_active().is_none() { self.situation.holders() } else { Vec::new() };
        nodes.retain(|node| *node != active && now.holders().contains(node));
        owned(nodes)
    }

    /// Whether the active node was chosen only because its server ran. It may be a new one, and the data on a node that is down.
    pub fn is_guess(&self) -> bool {
        self.situation.last_active().is_none() && self.situation.only_holder().is_some()
    }

    /// The standbys whose server was down. Their settings are known only after the set-up.
    pub fn started_servers(&self, active: &str) -> Vec<String> {
        let mut nodes = self.situation.with_role(|role| !matches!(role, Role::Active | Role::Standby));
        nodes.retain(|node| *node != active);
        owned(nodes)
    }
}

/// The repairs to offer, that of the first node last. `keeper` is asked which node stays, if each could be the one that stops.
pub fn repairs(
    nodes: &[String],
    active: Option<&str>,
    preview: Previewer,
    keeper: impl FnOnce() -> Result<Option<String>, Fatal>,
) -> Result<Vec<Preview>, Fatal> {
    let mut previews = preview(Procedure::SetupServer, nodes)?;
    previews.retain(|preview| preview.obstacles.is_empty() && !preview.changes.is_empty());
    previews.retain(|preview| !preview.stops || active != Some(&preview.node));
    previews.reverse();
    if active.is_none() && previews.len() == nodes.len() && previews.iter().all(|preview| preview.stops) {
        let stays = keeper()?;
        previews.retain(|preview| stays.as_ref().is_some_and(|node| *node != preview.node));
    }
    Ok(previews)
}

/// Takes the next run from [`Situation::ways_to_standbys`]: a node's first procedure without an obstacle, or else its last one.
pub fn next_standby_run(
    ways: &mut Vec<(String, Procedure)>,
    preview: Previewer,
) -> Result<Option<(String, Procedure)>, Fatal> {
    while !ways.is_empty() {
        let (node, procedure) = ways.remove(0);
        let is_last = ways.iter().all(|(other, _)| *other != node);
        if is_last || preview(procedure.clone(), std::slice::from_ref(&node))?[0].obstacles.is_empty() {
            ways.retain(|(other, _)| *other != node);
            return Ok(Some((node, procedure)));
        }
    }
    Ok(None)
}

fn owned(nodes: Vec<&str>) -> Vec<String> {
    nodes.into_iter().map(String::from).collect()
}

impl Situation {
    /// The boot guard gives a node its service back only if the record names it.
    pub fn needs_activation(&self, active: &str) -> bool {
        self.active_node() != Some(active) || self.last_active() != Some(active)
    }

    /// A standby may replicate from a node's own address, and must follow the one that moves.
    fn standbys_with_wrong_upstream(&self, preview: Previewer) -> Result<Vec<String>, Fatal> {
        let previews = preview(Procedure::Rejoin, &owned(self.standbys()))?;
        Ok(previews.into_iter().filter(|preview| preview.is_needed).map(|preview| preview.node).collect())
    }

    /// Each node that is no proper standby, with each procedure that may make it one.
    pub fn ways_to_standbys(&self, preview: Previewer) -> Result<Vec<(String, Procedure)>, Fatal> {
        let mut ways = Vec::from_iter(
            self.standbys_with_wrong_upstream(preview)?.into_iter().map(|node| (node, Procedure::Rejoin)),
        );
        for advice in self.advice_for_standbys() {
            if let SuggestedCommand::Run { procedure, node, .. } = advice.command {
                let has_copy = procedure == Procedure::Rejoin && self.has_procedure(Procedure::Clone);
                let needs_data = self.node(&node).is_some_and(|node| matches!(node.role, Role::NoStandby { .. }));
                ways.push((node.clone(), procedure));
                ways.extend((has_copy && needs_data).then_some((node, Procedure::Clone)));
            }
        }
        Ok(ways)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::advice::tests::situation;

    /// `rejoin` has an obstacle on each node.
    fn preview(procedure: Procedure, nodes: &[String]) -> Result<Vec<Preview>, Fatal> {
        let obstacles = Vec::from_iter((procedure == Procedure::Rejoin).then(String::new));
        Ok(nodes
            .iter()
            .map(|node| Preview { node: node.clone(), obstacles: obstacles.clone(), ..Preview::default() })
            .collect())
    }

    fn proposal(state: &str, has_record: bool) -> Proposal {
        let mut situation = situation(state);
        situation.record.take_if(|_| !has_record);
        Proposal::new(situation, &Playbook::default(), owned(vec!["a", "b"]), &preview).unwrap()
    }

    #[test]
    fn the_active_node_is_the_holder_the_last_one_or_that_of_another_system() {
        let other = [proposal("-A", false)];
        assert_eq!(proposal("A-", false).active_node(&[], &other), Some("a"));
        assert_eq!(proposal("--", true).active_node(&[], &other), Some("a"));
        assert_eq!(proposal("AA", false).active_node(&[], &other), Some("b"));
        assert_eq!(proposal("AA", false).active_node(&["c".into()], &[]), None);
    }

    #[test]
    fn only_a_node_that_serves_is_interrupted() {
        let mut it = proposal("A-", true);
        it.previews[0].warnings.push("the project listens only at 127.0.0.1".into());
        assert!(!it.interrupts("a"));
        it.previews.iter_mut().for_each(|preview| preview.interrupts_service = true);
        assert_eq!(["a", "b"].map(|node| it.interrupts(node)), [true, false]);
    }

    #[test]
    fn a_node_that_a_package_has_started_does_not_replace_the_last_active_one() {
        let mut it = proposal("-A", true);
        assert_eq!(it.active_node(&[], &[]), Some("b"));
        (it.situation.nodes[1].is_new, it.situation.moves_address) = (true, true);
        assert_eq!(it.active_node(&[], &[]), Some("a"));
    }

    #[test]
    fn a_second_holder_is_deactivated_only_before_the_first_activation() {
        assert_eq!(proposal("AA", false).to_deactivate("a", &situation("AA")), ["b"]);
        assert_eq!(proposal("AA", false).to_deactivate("a", &situation("AS")), [""; 0]);
        assert_eq!(proposal("AA", true).to_deactivate("a", &situation("AA")), [""; 0]);
    }

    #[test]
    fn only_a_later_node_may_wait_for_the_set_up_of_another() {
        let late = |node: &String| {
            let obstacles = owned(vec!["address", "package"]);
            let changes = vec![ListedChange { title: "stop".into(), command: None, certainty: Certainty::Certain }];
            Preview {
                node: node.clone(),
                obstacles,
                late_obstacles: owned(vec!["address"]),
                changes,
                ..Preview::default()
            }
        };
        let mut situation = situation("AA new");
        situation.nodes[1].has_address = true;
        let preview: Previewer = &|_, nodes| Ok(nodes.iter().map(late).collect());
        let proposal = Proposal::new(situation, &Playbook::default(), owned(vec!["a", "b"]), preview).unwrap();
        let left =
            Vec::from_iter(proposal.previews.iter().map(|it| format!("{}: {}", it.node, it.obstacles.join(", "))));
        assert_eq!(left, ["b: address, package", "a: package"]);
    }

    #[test]
    fn a_standby_is_cloned_if_it_cannot_rejoin() {
        let mut ways = situation("AN clone").ways_to_standbys(&preview).unwrap();
        assert_eq!(next_standby_run(&mut ways, &preview).unwrap(), Some(("b".into(), Procedure::Clone)));
        assert_eq!(ways, []);
    }
}
