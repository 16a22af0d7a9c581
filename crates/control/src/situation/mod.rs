//! A snapshot of a system's state: is the service available, could another node take over, and is any work unfinished?
//!
//! Invariant: the checks on the nodes decide the roles. The system record only adds history.
//! Invariant: an unreachable node is never reported as down or inactive.

mod node;
mod outlook;
mod roles;
mod work;

pub use node::{ClusterNode, FailedStart, Lag, Node, Role};
pub use outlook::{Outlook, Refusal};
pub(crate) use work::way_back;
pub use work::{HeldLock, OwnRun, WaysOn, Work};

use hawiz_core::data::NodeData;
use hawiz_core::plan::{LookAnswer, Procedure, Reach, ServiceAnswer};
use hawiz_core::records::system_record::SystemRecord;
use hawiz_core::suggestion::SuggestedCommand;
use hawiz_playbook::playbook::Remedy;
use std::collections::BTreeMap;

/// The systems of an application are not where they need each other.
#[derive(Clone, Debug, PartialEq)]
pub struct Apart {
    pub text: String,
    /// The nodes to which all of them could move. Empty while a node is unknown.
    pub places: Vec<String>,
}

/// A fault that `status` has found, and that no role shows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Alarm {
    /// `None` if the text names the node.
    pub node: Option<String>,
    pub text: String,
    /// Its remedy is `setup`, as for a boot guard.
    pub is_of_setup: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Situation {
    /// Empty if several nodes may be active.
    pub nodes: Vec<Node>,
    /// Takes their place then.
    pub cluster: Vec<ClusterNode>,
    /// What repairs a fault of the cluster that belongs to none of its members.
    pub remedy_of_site: Option<Remedy>,
    /// The playbook has `roles`.
    pub has_roles: bool,
    /// If several nodes may be active: the checks of `status` together.
    pub checks: Option<LookAnswer>,
    /// `None` if neither playbook nor site file has a check.
    pub service: Option<ServiceAnswer>,
    /// The service does not answer, although an activation of the active node would change nothing.
    pub lacks_nothing: bool,
    /// The checks of the service that need no silent node are true.
    pub answers_in_part: bool,
    /// The one that a failover would choose.
    pub best_standby: Option<String>,
    /// A suggested failover has `--to`.
    pub names_target: bool,
    /// Empty until a precheck has examined the situation.
    pub outlooks: BTreeMap<SuggestedCommand, Outlook>,
    /// If several nodes may be active: whether the checks of a planned failover have passed.
    pub can_cluster_fail_over: Option<bool>,
    /// What the probe says of each node that answers. Empty if all nodes have their roles.
    pub data: Vec<NodeData>,
    pub work: Work,
    pub record: Option<SystemRecord>,
    pub alarms: Vec<Alarm>,
    /// The false alarms with `on-failure = "continue"`. They become alarms unless another fault may explain them.
    pub faults: Vec<Alarm>,
    /// The remedies of the false checks of `status`, each with its node. `setup` is not among them.
    pub repairs: Vec<(Remedy, String)>,
    /// A node was set up for another site file, or not at all.
    pub has_other_setup: bool,
    /// A check of `status` is false, whether or not that changes the state.
    pub has_findings: bool,
    /// The servers have different limits or logins, so a comparison of their facts may refuse a failover.
    pub differs_for_clients: bool,
    /// The nodes with a replication filter, or all if the primary does not log everything.
    pub filtered: Vec<String>,
    /// The nodes whose configuration would stop the next start.
    pub misconfigured: Vec<String>,
    /// Other findings, a line each.
    pub remarks: Vec<String>,
    /// Another system has its name, or something that it owns.
    pub has_conflict: bool,
    /// Locks or runs could not be read.
    pub is_unreadable: bool,
    /// Of a replicated system, as the checks of `standby` and the data show them.
    pub members: Vec<hawiz_core::records::redundancy::Member>,
    /// `inactive` forbids an address.
    pub moves_address: bool,
    /// The playbook has a probe, so its active node is a primary.
    pub has_probe: bool,
    /// The playbook has `standby`.
    pub is_replicated: bool,
    pub procedures: Vec<Procedure>,
    /// From the playbook's menu.
    pub labels: BTreeMap<Procedure, String>,
    pub setup_order: Vec<Procedure>,
    /// The entries of the menu before those of the set-up that need no node. They create the nodes.
    pub preparations: Vec<Procedure>,
    /// Its name, if it is a system of an application.
    pub system: Option<String>,
    /// Only the survey of a whole application sets it.
    pub apart: Option<Apart>,
}

impl Situation {
    pub fn is_exclusive(&self) -> bool {
        self.checks.is_none()
    }

    pub fn with_role(&self, is_wanted: impl Fn(&Role) -> bool) -> Vec<&str> {
        self.nodes.iter().filter(|node| is_wanted(&node.role)).map(|node| node.name.as_str()).collect()
    }
    /// The nodes that have the service, or an essential part of it.
    pub fn holders(&self) -> Vec<&str> {
        self.with_role(|role| matches!(role, Role::Active | Role::PartlyActive { .. }))
    }
    pub fn unknown(&self) -> Vec<&str> {
        self.with_role(|role| *role == Role::Unknown)
    }
    pub fn strays(&self) -> Vec<&str> {
        self.with_role(|role| matches!(role, Role::Stray { .. }))
    }
    /// The nodes that are proven inactive.
    pub fn inactive(&self) -> Vec<&str> {
        self.with_role(|role| matches!(role, Role::Standby | Role::NoStandby { .. } | Role::Inactive))
    }
    /// The only node that has the service, if it has all of it.
    pub fn active_node(&self) -> Option<&str> {
        self.with_role(|role| *role == Role::Active).pop().filter(|_| self.holders().len() == 1)
    }
    pub fn partly_active(&self) -> Option<&Node> {
        self.nodes.iter().find(|node| matches!(node.role, Role::PartlyActive { .. }))
    }
    /// The node of the site that hawiz made active last.
    pub fn last_active(&self) -> Option<&str> {
        self.record.as_ref()?.active.as_deref().filter(|last| self.nodes.iter().any(|node| node.name == *last))
    }
    pub(crate) fn has_procedure(&self, procedure: Procedure) -> bool {
        self.procedures.contains(&procedure)
    }

    pub fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|node| node.name == name)
    }
    pub fn silent(&self) -> Vec<&str> {
        let members = self.cluster.iter().filter(|node| node.is_silent).map(|node| node.name.as_str());
        self.nodes.iter().filter(|node| node.is_silent).map(|node| node.name.as_str()).chain(members).collect()
    }
    /// If several nodes may be active: those that serve clients, and answer.
    pub fn serving_members(&self) -> Vec<&str> {
        self.cluster.iter().filter(|node| node.serves && !node.is_silent).map(|node| node.name.as_str()).collect()
    }
    pub(crate) fn has_obstacle(&self, name: &str) -> bool {
        self.node(name).is_some_and(|node| node.has_obstacle)
    }
    pub(crate) fn data_of(&self, node: &str) -> Option<&NodeData> {
        self.data.iter().find(|data| data.node == node)
    }

    /// The command that runs a procedure of this system on a node.
    pub fn command(&self, procedure: Procedure, node: &str) -> SuggestedCommand {
        let system = self.system.as_deref();
        match procedure {
            Procedure::Activate => SuggestedCommand::activate(node),
            Procedure::Deactivate => SuggestedCommand::deactivate(node, system),
            Procedure::Setup => SuggestedCommand::setup(node, system),
            other => SuggestedCommand::run(other, node, system),
        }
    }

    pub(crate) fn command_of_remedy(&self, remedy: Remedy, node: &str) -> SuggestedCommand {
        let Remedy { procedure, inputs } = remedy;
        if inputs.is_empty() {
            return self.command(procedure, node);
        }
        let sets = inputs.iter().map(|(name, value)| format!("{name}={value}")).collect();
        SuggestedCommand::Run { procedure, node: node.into(), sets, system: self.system.clone() }
    }

    /// Whether the system was built without hawiz, and serves its clients in another way so far.
    pub fn awaits_its_address(&self) -> bool {
        let is_new = self.record.as_ref().is_none_or(|record| record.since.is_empty() && record.unfinished.is_none());
        let lacks_address = |node: &Node| node.role == Role::PartlyActive { lacks_only_addresses: true };
        is_new && self.work.run.is_none() && self.is_replicated && self.partly_active().is_some_and(lacks_address)
    }

    /// Do clients get service? Without a check, only the roles can tell that they do not.
    pub fn serves(&self) -> Option<Reach> {
        let is_down = self.partly_active().is_some() || self.holders().is_empty() && self.unknown().is_empty();
        let by_roles = (self.is_exclusive() && is_down).then_some(Reach::No);
        let by_check = self.service.as_ref().map(|answer| answer.reach).filter(|reach| *reach != Reach::Unknown);
        let unknown = self.service.as_ref().map(|_| Reach::Unknown);
        by_check.or(by_roles).or(unknown).filter(|_| !self.awaits_its_address())
    }

    /// Could another node take over? `None` if that is not known.
    pub fn can_take_over(&self) -> Option<bool> {
        let wanted = if self.is_replicated { Role::Standby } else { Role::Inactive };
        // No standby can follow a node that does not serve.
        let is_down = self.partly_active().is_some() || self.serves() == Some(Reach::No);
        let keeps_up = |lag: &Lag| lag.problem.is_none() || is_down && !lag.exceeds_rpo;
        let is_ready = |node: &Node| node.role == wanted && node.lag.as_ref().is_none_or(keeps_up);
        // The proof before an activation refuses both.
        let is_barred = self.holders().len() > 1 || !self.strays().is_empty();
        let is_known = self.with_role(|role| matches!(role, Role::Unknown | Role::Inactive)).is_empty();
        match self.nodes.iter().any(is_ready) {
            _ if !self.is_exclusive() => self.can_cluster_fail_over,
            _ if is_barred => Some(false),
            true => Some(true),
            false => is_known.then_some(false),
        }
    }

    /// Whether a stopped run can go only one way, and needs a silent node for that: its target, a second node beside the lost one,
    /// or the source to which its rollback leads.
    pub(crate) fn may_have_lost_target(&self) -> bool {
        let (Some(run), unknown) = (&self.work.run, self.unknown()) else { return false };
        let is_silent = |node: &Option<String>| node.as_deref().is_some_and(|node| unknown.contains(&node));
        run.ways_on == WaysOn::Resume && (unknown.len() > 1 || is_silent(&run.moves_to))
            || run.is_undoing && is_silent(&run.moves_from) && self.holders().is_empty()
    }

    /// Whether one node has the service, and no standby is there.
    pub fn has_no_standby(&self) -> bool {
        self.is_replicated && self.holders().len() == 1 && !self.has_successor()
    }

    pub(crate) fn has_successor(&self) -> bool {
        !self.with_role(|role| *role == Role::Standby).is_empty() || self.has_writable_successor()
    }

    /// The first standby that has a problem with its lag.
    pub(crate) fn bad_lag(&self) -> Option<(&str, &Lag)> {
        let mut lags = self.nodes.iter().filter_map(|node| Some((node.name.as_str(), node.lag.as_ref()?)));
        lags.find(|(_, lag)| lag.problem.is_some())
    }
}
