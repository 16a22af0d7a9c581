//! Finds the connections that a run would cut, because they use an address that it takes from a node: the operator's login, and
//! the sessions of hawiz.
//!
//! Invariant: only an operation of the catalogue makes it certain. For a script or a cluster manager, the text says "may".

use crate::catalog::Subject;
use crate::node_client::Greeting;
use crate::plan::{Location, ObjectKind, Plan, Procedure, Step, StepKind};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// What is known of the addresses of a node, and of the session with it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddressUse {
    /// The addresses of this node at which the operator is logged in.
    pub logins: Vec<IpAddr>,
    /// Its IPv4 addresses that are not the first one of their interface, as a virtual IP usually is.
    pub secondary: Vec<IpAddr>,
    /// The addresses of the jump hosts on the way to it.
    pub jumps: Vec<IpAddr>,
    /// Both ends of the session.
    pub ends: Vec<IpAddr>,
}

/// Reads an address, also with a prefix length, a zone or brackets.
pub fn parse(text: &str) -> Option<IpAddr> {
    let text = text.split(['/', '%']).next()?.trim_matches(['[', ']']);
    text.parse::<IpAddr>().ok().map(|ip| ip.to_canonical())
}

#[derive(Debug, Default, PartialEq)]
pub struct CutConnections {
    /// The run could not reach its nodes any more.
    pub refusals: Vec<String>,
    pub warnings: Vec<String>,
    /// One line about the login, for a question that is far below the warning.
    pub reminder: Option<String>,
}

/// What an invocation is going to do.
pub struct Work<'p> {
    pub plan: &'p Plan,
    /// The steps that are left.
    pub steps: Vec<&'p Step>,
    /// They are undone.
    pub is_rollback: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Removal {
    Certain,
    Possible,
}

impl Work<'_> {
    /// `nodes`: those that have answered.
    pub fn cut_connections(&self, nodes: &[(&str, &Greeting)]) -> CutConnections {
        let mut found = CutConnections::default();
        // By address, the nodes whose sessions have a jump host there, and an end.
        let mut users: [BTreeMap<IpAddr, Vec<&str>>; 2] = Default::default();
        for (node, greeting) in nodes {
            for (users, used) in users.iter_mut().zip([&greeting.uses.jumps, &greeting.uses.ends]) {
                BTreeSet::from_iter(used).into_iter().for_each(|address| users.entry(*address).or_default().push(node));
            }
        }
        // Nodes that share an interface see each other's addresses. Such an address belongs to the node whose `address` it is.
        let owners = BTreeMap::from_iter(nodes.iter().filter_map(|(node, greeting)| {
            let own = parse(&site_address(self.plan, node)?)?;
            greeting.addresses.iter().any(|held| parse(held) == Some(own)).then_some((own, *node))
        }));
        for (holder, greeting) in nodes.iter().filter(|(node, _)| self.plan.node(node).is_some()) {
            let held = greeting.addresses.iter().filter_map(|address| parse(address)).filter(|it| !it.is_loopback());
            for address in BTreeSet::from_iter(held.chain(greeting.uses.logins.iter().copied())) {
                let is_login = greeting.uses.logins.contains(&address);
                let is_moved = || self.plan.addresses.iter().any(|it| parse(&it.to_display()) == Some(address));
                if owners.get(&address).is_some_and(|owner| owner != holder) && !is_moved() {
                    continue;
                }
                let [jumps, ends] = users.each_ref().map(|users| users.get(&address).map(|nodes| nodes.join(", ")));
                if !is_login && jumps.is_none() && ends.is_none() {
                    continue;
                }
                let Some(removal) = self.removal(holder, greeting, address) else { continue };
                let (removes, will) =
                    if removal == Removal::Certain { ("removes", "will") } else { ("may remove", "may") };
                let cause = format!("{address}, which this run {removes} from {holder}");
                let own = own_address(self.plan, holder, greeting, address);
                let own = own.map_or(format!("{holder}'s own address"), |own| format!("{own} ({holder})"));
                if is_login {
                    found.warnings.push(format!(
                        "your login uses {cause}. This terminal {will} then freeze, and show neither questions nor the result. \
                         Log in at {own} instead, and run hawiz there"
                    ));
                    found.reminder = Some(format!("! Your login at {address} {will} be cut off. Use {own}."));
                }
                if let Some(nodes) = jumps {
                    let list = if removal == Removal::Certain { &mut found.refusals } else { &mut found.warnings };
                    list.push(format!(
                        "hawiz reaches {nodes} through the jump host {cause}. Use {own} as the jump host"
                    ));
                } else if let Some(nodes) = ends {
                    found.warnings.push(format!(
                        "hawiz's SSH connection to {nodes} uses {cause}. The connection {will} then break. Use {own} instead: \
                         as the node's `address`, or as `BindAddress` in ssh_config if hawiz runs on {holder}"
                    ));
                }
            }
        }
        found
    }

    /// `node` has the address now.
    fn removal(&self, node: &str, greeting: &Greeting, address: IpAddr) -> Option<Removal> {
        let plan = self.plan;
        let changes = || self.steps.iter().filter(|step| step.is_change());
        let is_here = |step: &Step| !matches!(&step.place, Location::Node(other) if other != node);
        let names = |step: &Step| is_here(step) && plan.names(step).iter().any(|name| parse(name) == Some(address));
        if plan.addresses.iter().any(|moved| parse(&moved.to_display()) == Some(address)) {
            let removes = |step: &&Step| {
                let StepKind::Change(change) = &step.what else { return false };
                (self.is_rollback || change.kind.releases_resource())
                    && (names(step) || is_here(step) && change.kind.concerns(&[Subject::Resource]))
            };
            if changes().any(removes) {
                return Some(Removal::Certain);
            }
        }
        let owned = plan.identity.iter().flat_map(|it| &it.owns).filter(|owned| owned.kind == ObjectKind::Address);
        let owned = Vec::from_iter(owned.filter_map(|owned| parse(&owned.name)));
        let is_nodes_own = site_address(plan, node).is_some_and(|own| parse(&own) == Some(address));
        let is_likely = || {
            owned.is_empty() && plan.addresses.is_empty() && greeting.uses.secondary.contains(&address)
                || !is_nodes_own && changes().any(|step| names(step))
        };
        let is_target = plan.target.as_deref() == Some(node);
        let may_lose = match &plan.procedure {
            _ if plan.sandbox().is_some() || changes().next().is_none() => false,
            procedure if self.is_rollback => {
                procedure.activates() && plan.source() != Some(node) && (owned.contains(&address) || is_likely())
            }
            Procedure::Failover => {
                plan.source().map_or(!is_target, |source| source == node) && (owned.contains(&address) || is_likely())
            }
            Procedure::Deactivate => is_target && (owned.contains(&address) || is_likely()),
            // If the playbook moves the address by operations, its other scripts only read it.
            Procedure::Other(_) => {
                (is_target || plan.target.is_none()) && owned.is_empty() && plan.addresses.is_empty() && is_likely()
            }
            _ => false,
        };
        may_lose.then_some(Removal::Possible)
    }
}

fn site_address(plan: &Plan, node: &str) -> Option<String> {
    plan.node(node)?.variable("address").map(|address| address.to_display())
}

/// An address that stays with the node: that of the site file, else its first one of the same family.
fn own_address(plan: &Plan, node: &str, greeting: &Greeting, moving: IpAddr) -> Option<String> {
    let stays = |address: &IpAddr| {
        let is_moved = *address == moving || plan.addresses.iter().any(|it| parse(&it.to_display()) == Some(*address));
        !is_moved && !address.is_loopback() && !matches!(address, IpAddr::V6(v6) if v6.is_unicast_link_local())
    };
    // A name by which the session has reached the moving address is no remedy.
    let is_usable = |own: &String| parse(own).map_or(!greeting.uses.ends.contains(&moving), |own| stays(&own));
    site_address(plan, node).filter(is_usable).or_else(|| {
        let own = greeting.addresses.iter().filter_map(|address| parse(address)).filter(stays);
        // The longest common prefix is most likely in the network of the login.
        let distance = |own: &IpAddr| match (own, moving) {
            (IpAddr::V4(own), IpAddr::V4(moving)) => u128::from(own.to_bits() ^ moving.to_bits()),
            (IpAddr::V6(own), IpAddr::V6(moving)) => own.to_bits() ^ moving.to_bits(),
            _ => u128::MAX,
        };
        own.min_by_key(|own| (greeting.uses.secondary.contains(own), distance(own))).map(|own| own.to_string())
    })
}
