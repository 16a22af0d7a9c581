//! What follows from the roles and the records together: which node clients use, and which one has the newest data.

use super::{Role, Situation};
use hawiz_core::data::{self, Relation};
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::records::event::LookTaken;

impl Situation {
    /// If several nodes may be active: those that an operator has taken out of service, and that answer.
    pub fn in_maintenance(&self) -> Vec<&str> {
        let members = self.cluster.iter().filter(|node| node.is_in_maintenance && !node.is_silent);
        members.map(|node| node.name.as_str()).collect()
    }

    /// Whether this check of `status` is about such a node: it has run there or for it, or names it.
    pub fn is_due_to_maintenance(&self, status: &Plan, look: &LookTaken) -> bool {
        let items = status.steps().filter(|step| step.instance == look.step).flat_map(|step| &step.items);
        let items = Vec::from_iter(items.map(|(_, item)| item.to_display()));
        let words = look.evidence.split([' ', ',', ':', ';', '(', ')']);
        let mut names = words.chain(items.iter().chain([&look.node]).map(String::as_str));
        let nodes = self.in_maintenance();
        names.any(|name| nodes.contains(&name))
    }

    pub fn only_holder(&self) -> Option<&str> {
        if let [only] = self.holders()[..] { Some(only) } else { None }
    }

    pub fn standbys(&self) -> Vec<&str> {
        self.with_role(|role| *role == Role::Standby)
    }

    /// Before the first activation a package may run the service on each node. Clients use the one with the address.
    pub(crate) fn node_in_service(&self) -> Option<&str> {
        match Vec::from_iter(self.nodes.iter().filter(|node| node.has_address))[..] {
            [only] if self.last_active().is_none() && !self.is_replicated => Some(&only.name),
            _ => self.only_holder().filter(|node| !self.is_newly_installed(node)),
        }
    }

    /// The nodes that clients may use now. Until a database has its virtual IP, they use the address of a primary itself.
    pub fn serving_nodes(&self) -> Vec<&str> {
        match self.serving_node() {
            None if self.is_replicated => self.holders(),
            node => Vec::from_iter(node),
        }
    }

    /// The node that is active, and has the address if the system moves one.
    fn serving_node(&self) -> Option<&str> {
        let is_used = |name: &&str| !self.moves_address || self.node(name).is_some_and(|node| node.has_address);
        let mut holders = self.holders().into_iter().filter(is_used);
        let last = self.last_active().filter(|last| self.holders().contains(last)).filter(is_used);
        last.or(holders.next().filter(|_| holders.next().is_none()))
    }

    /// Whether a node has joined a site that hawiz has activated, and lacks the address of that site. Its package may have started
    /// the service. With a copy of its own, a node could take writes even so.
    pub(crate) fn is_newly_installed(&self, name: &str) -> bool {
        let has_history = self.record.as_ref().and_then(|record| record.last_active()).is_some_and(|last| last != name);
        self.node(name).is_some_and(|node| node.is_new && !node.has_address)
            && has_history
            && self.moves_address
            && !self.is_replicated
    }

    /// Whether this node may have the right data, and the only primary may be a new installation: hawiz has activated no node yet,
    /// and no address shows that clients use that primary.
    pub fn is_rival_of_first_primary(&self, name: &str) -> bool {
        let is_first = self.record.as_ref().is_none_or(|record| record.since.is_empty());
        let primary = self.only_holder().and_then(|holder| self.node(holder));
        let primary = primary.filter(|node| is_first && !(self.moves_address && node.has_address));
        let rival = self.data_of(name).filter(|data| !data.is(data::Role::Standby));
        let Some((primary, rival)) = primary.and_then(|node| self.data_of(&node.name)).zip(rival) else { return false };
        match primary.position.relation_to(&rival.position) {
            // A package makes such data on each new node.
            Relation::Foreign => self.node(name).is_some_and(|node| !node.is_new),
            relation => relation.lacks_writes(),
        }
    }

    /// The node that has the service, or had it last.
    pub(crate) fn node_with_newest_data(&self) -> Option<&str> {
        let recorded = self.record.as_ref().and_then(|record| record.last_active());
        let down = self.with_role(|role| matches!(role, Role::NoStandby { .. }));
        let likely = match (&self.unknown()[..], &down[..]) {
            ([only], _) => Some(*only),
            ([], [only]) if self.has_successor() => Some(*only),
            _ => None,
        };
        self.only_holder().or(recorded.filter(|node| self.node(node).is_some())).or(likely)
    }

    /// Whether the only node that could take over is a standby that takes writes.
    pub(crate) fn has_writable_successor(&self) -> bool {
        let standbys = data::writable_standbys(&self.data, self.last_active());
        standbys.len() == 1 && standbys == self.strays()
    }

    /// A node that was kept after a split brain, or started by hand. Its boot guard would keep the service down.
    pub(crate) fn unrecorded_active_node(&self) -> Option<&str> {
        let has_history = self.record.as_ref().is_some_and(|record| !record.since.is_empty());
        let is_due = has_history && !self.work.is_unfinished() && self.has_procedure(Procedure::Activate);
        self.active_node().filter(|node| is_due && self.last_active() != Some(node))
    }

    /// Two new servers are both primaries until the first set-up has ended.
    pub(crate) fn is_in_first_setup(&self) -> bool {
        self.work.run.as_ref().is_some_and(|run| run.is_setup) && self.last_active().is_none()
    }
}
