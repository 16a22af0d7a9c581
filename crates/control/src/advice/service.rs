//! Candidate commands that restore or move the service: a repair, an activation or a failover for each possible node,
//! ranked by how much data they preserve.

use super::{Advice, CORRECT, Rank, ranked};
use crate::Situation;
use crate::situation::Outlook;
use crate::situation::Role;
use hawiz_core::data::{self, LinkState, Relation};
use hawiz_core::plan::{Procedure, Reach};
use hawiz_playbook::playbook::Remedy;

/// More nodes are not examined as targets.
const MAX_TARGETS: usize = 5;

impl Situation {
    pub(super) fn activate_any(&self) -> Vec<Advice> {
        let mut nodes = self.inactive();
        // A node that was deactivated is no standby, and needs no promotion.
        nodes.sort_by_key(|node| self.standbys().contains(node));
        let activate = |node| self.activate(format!("Make {node} active"), node);
        ranked(nodes.into_iter().take(MAX_TARGETS).map(activate).collect(), CORRECT)
    }

    pub(super) fn repair_or_leave(&self, node: &str) -> Vec<Advice> {
        let all = self.repair_and_ways(node, !self.has_obstacle(node));
        let has_choice = all.iter().filter_map(Advice::refusal).any(|refusal| refusal.override_id.is_some());
        ranked(all, if has_choice { format!("{CORRECT} or override a blocked choice") } else { CORRECT.into() })
    }

    pub(super) fn leave_after_failed_start(&self, node: &str) -> Vec<Advice> {
        ranked(self.repair_and_ways(node, false), format!("Correct the cause that the log of {node} names"))
    }

    /// An activation would change nothing. A server that runs may only be overloaded.
    pub(super) fn unblock_or_leave(&self, node: &str) -> Vec<Advice> {
        let ways = self.ways_from(node, &format!("If {node} cannot be repaired"));
        let ways = self.remedies_of_checks().into_iter().chain(ways.into_iter().map(|way| way.recommended_if(false)));
        ranked(ways.collect(), format!("Correct what makes the check of the service fail on {node}"))
    }

    pub(super) fn remedies_of_checks(&self) -> Vec<Advice> {
        let candidate = |(remedy, node): &(Remedy, String)| {
            let purpose = self.labels.get(&remedy.procedure).map_or(format!("Repair {node}"), String::clone);
            self.candidate(purpose, self.command_of_remedy(remedy.clone(), node))
        };
        self.repairs.iter().map(candidate).collect()
    }

    /// No start can succeed there. The failover stops what is left of the server, and needs none of its files.
    pub(super) fn leave_failed_storage(&self, node: &str) -> Vec<Advice> {
        let purpose = format!("Continue without {node}");
        let mut all = if self.unknown().contains(&node) { Vec::new() } else { self.ways_from(node, &purpose) };
        // The checks of a failover may need a server that runs but cannot work.
        let has_standby = self.targets(node).iter().any(|it| self.standbys().contains(it) && self.has_followed(it));
        let may_run = !self.inactive().contains(&node) && self.serves() != Some(Reach::Yes);
        if has_standby && may_run && all.iter().all(|way| way.refusal().is_some()) {
            all.push(self.candidate(format!("{purpose}, first"), self.command(Procedure::Deactivate, node)));
        }
        let task = match has_standby && !self.inactive().contains(&node) {
            true => format!("Repair the storage of {node}, or switch {node} off or fence it"),
            false => format!("Repair the storage of {node}"),
        };
        ranked(all, task)
    }

    /// `may_start`: nothing is known that keeps the service from starting on the node.
    fn repair_and_ways(&self, node: &str, may_start: bool) -> Vec<Advice> {
        let is_whole = self.active_node().is_some();
        let purpose = match self.only_holder() {
            Some(_) if is_whole => "If a part of the service is missing".into(),
            Some(_) => "Start the missing parts".into(),
            None if !self.unknown().is_empty() => "If no other node has newer data".into(),
            None if self.last_active().is_some() => "Make it active again".into(),
            None => format!("Make {node} active"),
        };
        let repair = self.activate(purpose, node).recommended_if(may_start);
        let purpose = match repair.rank {
            _ if is_whole => format!("If {node} cannot be repaired"),
            Rank::Recommended => format!("If {node} does not start"),
            _ => format!("Continue without {node}"),
        };
        // A remedy may start the server too.
        let mut all = Vec::from_iter(self.with_remedies(repair).into_iter().map(|way| way.recommended_if(may_start)));
        // The set-up adds the address too, and the boot guard.
        if self.awaits_its_address() && self.has_procedure(Procedure::Setup) {
            all.insert(0, super::prepare_failover());
        }
        if !self.awaits_its_address() {
            // A server that runs may only be overloaded.
            all.extend(self.ways_from(node, &purpose).into_iter().map(|way| way.recommended_if(!is_whole)));
        }
        all
    }

    pub(super) fn replace(&self, lost: &str) -> Vec<Advice> {
        // Clients would lose a service that works.
        if self.serves() == Some(Reach::Yes) || self.targets(lost).is_empty() {
            return Vec::new();
        }
        let mut all = self.ways_from(lost, &format!("If {lost} is lost"));
        // The proof would refuse a stray part, except on the target.
        let strays =
            self.nodes.iter().filter(|node| matches!(node.role, Role::Stray { .. }) && !self.has_writable_successor());
        all.splice(0..0, strays.map(|node| self.candidate(format!("If {lost} is lost, first"), self.stop_stray(node))));
        let is_down = !self.answers_in_part && !self.has_obstacle(lost);
        // Another silent standby may have received more than the target, unless it has missed a failover.
        let is_replaced = |node: &String| self.record.as_ref().is_some_and(|record| record.is_replaced(node));
        let rivals = Vec::from_iter(
            self.silent_besides(lost).into_iter().filter(|node| self.is_replicated && !is_replaced(node)),
        );
        let task = match &rivals[..] {
            _ if all.iter().all(|way| way.refusal().is_some()) => {
                format!("Bring {lost} back, or correct what blocks the failover")
            }
            [] if self.is_replicated => format!("Bring {lost} back (it may have newer data)"),
            [] => format!("Bring {lost} back (it may still be active)"),
            nodes => format!("Bring {lost} or {} back (they may have newer data)", nodes.join(" or ")),
        };
        ranked(all.into_iter().map(|way| way.recommended_if(is_down && rivals.is_empty())).collect(), task)
    }

    /// Any of the silent nodes may be the active one, so nothing is recommended.
    pub(super) fn replace_any(&self) -> Vec<Advice> {
        let (lost, nodes) = (self.unknown(), self.inactive());
        if lost.is_empty() || nodes.is_empty() || self.serves() == Some(Reach::Yes) {
            return Vec::new();
        }
        let activate = |node| self.activate(format!("If {} are lost", lost.join(" and ")), node).recommended_if(false);
        let task = format!("Bring {} back (one of them may still be active)", lost.join(" and "));
        ranked(nodes.into_iter().take(MAX_TARGETS).map(activate).collect(), task)
    }

    /// The nodes that could take over, the most promising one first.
    pub(super) fn targets(&self, source: &str) -> Vec<&str> {
        let members = self.cluster.iter().filter(|node| !node.is_silent).map(|node| node.name.as_str());
        let mut all = Vec::from_iter(self.inactive().into_iter().chain(self.strays()).chain(members));
        all.retain(|node| *node != source);
        all.sort_by_key(|node| {
            (self.has_obstacle(node), !self.has_followed(node), self.best_standby.as_deref() != Some(node))
        });
        all.truncate(MAX_TARGETS);
        all
    }

    /// The first way to another node that can be recommended. Without one, the best way to each.
    fn ways_from(&self, source: &str, purpose: &str) -> Vec<Advice> {
        let (is_lost, mut all) = (self.unknown().contains(&source), Vec::new());
        for target in self.targets(source) {
            let mut ways =
                Vec::from_iter(self.can_fail_over_to(target).then(|| self.fail_over(purpose, source, target, is_lost)));
            if self.holders().is_empty() {
                let purpose = if is_lost { format!("To continue with the data of {target}") } else { purpose.into() };
                let has_handover =
                    is_lost || self.standbys().contains(&target) || self.is_replicated && self.has_followed(target);
                let at = if has_handover { ways.len() } else { 0 };
                ways.insert(at, self.activate(purpose, target).recommended_if(!is_lost));
            }
            if ways.is_empty() {
                continue;
            }
            let way = ways.swap_remove(ways.iter().position(|way| way.refusal().is_none()).unwrap_or(0));
            let is_safe = self.keeps_data(&way, source, target) && !self.has_obstacle(target);
            let ways = Vec::from_iter(self.with_remedies(way).into_iter().map(|way| way.recommended_if(is_safe)));
            if ways[0].rank == Rank::Recommended {
                return ways;
            }
            all.extend(ways);
        }
        all
    }

    /// Without `--to`, a failover takes the best standby. Its outlook then says nothing about another node.
    pub(crate) fn can_fail_over_to(&self, target: &str) -> bool {
        self.names_target || self.nodes.len() <= 2 || self.best_standby.as_deref().is_none_or(|best| best == target)
    }

    /// Whether at most the writes of the last moments are lost.
    fn keeps_data(&self, way: &Advice, source: &str, target: &str) -> bool {
        let outlook = self.outlooks.get(&way.command);
        let position = |node| self.data_of(node).map(|data| &data.position);
        let stated = outlook.and_then(|outlook| outlook.loss.as_ref()?.relation);
        match stated.or(position(target).zip(position(source)).map(|(kept, other)| kept.relation_to(other))) {
            Some(relation) if relation.has_all() => true,
            // Without a stated loss, the handover brings the rest.
            Some(relation) if relation != Relation::Unknown && stated.is_some() => false,
            // Nothing tells where such a system has its data.
            _ if !self.is_replicated => !self.inactive().contains(&source),
            _ => {
                let age = |node| self.data_of(node).filter(|data| data.is(data::Role::Down))?.last_write;
                let is_refused =
                    |it: &Outlook| it.refusal.as_ref().is_some_and(|refusal| refusal.override_id.is_some());
                // The playbook's own comparison has refused the source, and accepted a standby or newer files.
                let is_preferred = self.outlooks.get(&self.activate("", source).command).is_some_and(is_refused);
                self.has_followed(target)
                    || is_preferred
                        && (self.standbys().contains(&target)
                            || age(target).zip(age(source)).is_some_and(|(kept, other)| kept < other))
            }
        }
    }

    /// Whether a node has received the data until the active node failed. That failure itself only breaks the connection.
    fn has_followed(&self, node: &str) -> bool {
        let data = self.data_of(node);
        let link = data.and_then(|data| data.link.as_ref()).map(|link| link.state);
        let is_standby = match self.node(node).map(|node| &node.role) {
            Some(Role::NoStandby { .. }) => data.is_some_and(data::NodeData::is_standby_of_known_age),
            _ => true,
        };
        is_standby && matches!(link, None | Some(LinkState::Up | LinkState::Down | LinkState::Unreachable))
    }

    /// A planned failover to the first node that can take over.
    pub fn planned_failover(&self) -> Option<Advice> {
        self.planned_failovers().into_iter().min_by_key(|way| way.refusal().is_some())
    }

    /// One for each target that can be named.
    pub fn planned_failovers(&self) -> Vec<Advice> {
        let Some(source) = self.active_node().or(self.serving_members().first().copied()) else { return Vec::new() };
        let mut ways =
            Vec::from_iter(self.targets(source).into_iter().map(|to| self.planned_failover_between(source, to)));
        ways.dedup();
        ways
    }

    pub(crate) fn planned_failover_between(&self, source: &str, target: &str) -> Advice {
        self.fail_over("Move the service", source, target, false)
    }
}
