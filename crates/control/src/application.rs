//! Finds the node on which each system of an application is active, checks that this placement works, and selects the
//! systems that a command moves.
//!
//! Systems with the same set of nodes share one failover target. If one of them has no route, such as a database
//! without a virtual IP, the others can reach it only locally, so all of them must be active on the same node.

use crate::advice::Advice;
use crate::situation::{Apart, HeldLock, WaysOn};
use crate::verdict::SystemState;
use crate::{Nodes, Situation, reachable_nodes};
use hawiz_core::plan::application::whole_run;
use hawiz_core::plan::{LookAnswer, Plan, Procedure, Step};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::event::PeerStatus;
use hawiz_core::suggestion::{Hint, SuggestedCommand as Command};
use hawiz_engine::inspect::Inspection;
use hawiz_playbook::planner::FailoverRequest;
use std::cmp::Reverse;

/// One system, as far as the others must know it.
#[derive(Clone, Debug, Default)]
pub struct Placement {
    pub system: String,
    /// Those that can be active.
    pub nodes: Vec<String>,
    pub has_route: bool,
    pub is_replicated: bool,
    /// The nodes that have the service, or a part of it.
    pub holders: Vec<String>,
    /// Its only holder lacks nothing.
    pub is_whole: bool,
    pub unknown: Vec<String>,
    /// The node that hawiz made active last.
    pub last: Option<String>,
}

/// What a failover does with one system. A target that is left open is that of the systems with the same nodes.
#[derive(Clone, Debug, PartialEq)]
pub enum Order {
    Failover {
        from: Option<String>,
        to: Option<String>,
        unplanned: bool,
    },
    /// No other node has anything to hand over.
    Activate(Option<String>),
}

impl Placement {
    /// `plan`: any plan of the system.
    pub fn of(plan: &Plan, situation: &Situation) -> Placement {
        let names = |nodes: Vec<&str>| nodes.into_iter().map(String::from).collect();
        Placement {
            system: plan.system_name().into(),
            nodes: plan.all.clone(),
            has_route: plan.inputs.iter().any(|(name, value)| name == "route" && value.to_display() != "none"),
            is_replicated: situation.is_replicated,
            holders: names(situation.holders()),
            is_whole: situation.active_node().is_some(),
            unknown: names(situation.unknown()),
            last: situation.last_active().map(String::from),
        }
    }

    /// The same by the checks of `inactive` alone. `plan`: that of `status`.
    pub fn of_proofs(plan: &Plan, inspection: &Inspection, nodes: &mut Nodes) -> Placement {
        let status = |node: &String| inspection.proof.iter().find(|(name, _)| name == node).map(|(_, status)| status);
        let (holders, others): (Vec<String>, Vec<String>) =
            plan.all.iter().cloned().partition(|node| matches!(status(node), Some(PeerStatus::Active(_))));
        let record = nodes.record(plan, &reachable_nodes(plan, inspection)).unwrap_or_default();
        let checks = plan.proof.iter().filter(|proof| holders.contains(&proof.node)).flat_map(|proof| &proof.steps);
        let is_false =
            |step: &Step| inspection.looks.iter().any(|l| l.step == step.instance && l.answer == LookAnswer::No);
        Placement {
            is_replicated: plan.is_replicated(),
            is_whole: holders.len() == 1 && record.unfinished.is_none() && checks.into_iter().all(is_false),
            unknown: others.into_iter().filter(|node| status(node) != Some(&PeerStatus::LookedAt)).collect(),
            last: record.active.filter(|node| plan.all.contains(node)),
            holders,
            ..Placement::of(plan, &Situation::default())
        }
    }

    /// The node that has the service, or had it last.
    pub fn place(&self) -> Option<&String> {
        match (&self.holders[..], &self.unknown[..]) {
            ([only], _) => Some(only),
            ([], [only]) if self.last.is_none() => Some(only),
            _ => self.last.as_ref(),
        }
    }

    pub fn has_nodes_of(&self, other: &Placement) -> bool {
        self.nodes.len() == other.nodes.len() && self.nodes.iter().all(|node| other.nodes.contains(node))
    }

    fn is_lost(&self) -> bool {
        self.holders.is_empty() && self.place().is_some_and(|node| self.unknown.contains(node))
    }

    pub fn describe(&self) -> String {
        match self.place() {
            Some(node) if self.holders.is_empty() => format!("{} was last on {node}", self.system),
            Some(node) => format!("{} is on {node}", self.system),
            None => format!("{} is not active on any node", self.system),
        }
    }
}

/// The indexes of the systems with the same nodes.
pub fn groups(all: &[Placement]) -> Vec<Vec<usize>> {
    let group_of = |one: &Placement| Vec::from_iter((0..all.len()).filter(|at| all[*at].has_nodes_of(one)));
    all.iter().map(group_of).enumerate().filter(|(at, group)| group[0] == *at).map(|(_, group)| group).collect()
}

/// Whether these systems must be on one node.
pub fn are_colocated(all: &[Placement], group: &[usize]) -> bool {
    group.iter().any(|at| !all[*at].has_route)
}

fn places<'p>(all: &'p [Placement], group: &[usize]) -> Vec<&'p String> {
    let mut places = Vec::new();
    for place in group.iter().filter_map(|at| all[*at].place()) {
        if !places.contains(&place) {
            places.push(place);
        }
    }
    places
}

fn describe(all: &[Placement], group: &[usize]) -> String {
    Vec::from_iter(group.iter().map(|at| all[*at].describe())).join(", ")
}

/// A split brain comes first, so its system is left to its own advice.
pub fn apart(all: &[Placement]) -> Option<Apart> {
    let is_clear = |group: &Vec<usize>| are_colocated(all, group) && group.iter().all(|at| all[*at].holders.len() < 2);
    let group = groups(all).into_iter().filter(is_clear).find(|group| places(all, group).len() > 1)?;
    let is_known = group.iter().all(|at| all[*at].unknown.is_empty());
    let places = places(all, &group).into_iter().filter(|_| is_known).cloned().collect();
    Some(Apart { text: describe(all, &group), places })
}

/// Lets the situation of each system know what follows from the others. Returns the index of the one that is to be helped first.
pub fn join(situations: &mut [Situation], all: &[Placement]) -> usize {
    let moved = situations.iter().filter_map(|it| it.work.run.clone()).find(|run| run.way_back.is_some());
    for (run, moved) in situations.iter_mut().filter_map(|it| it.work.run.as_mut()).zip(moved.iter().cycle()) {
        if whole_run(&run.id) == whole_run(&moved.id) {
            run.way_back.clone_from(&moved.way_back);
            run.ways_on = if run.ways_on == WaysOn::Both { WaysOn::Resume } else { run.ways_on };
        }
    }
    // A system is down if one that it needs is down, so the first one has the cause.
    let urgency = |(at, situation): &(usize, &Situation)| match situation.state().0 {
        SystemState::SplitBrain => (6, 0, Reverse(*at)),
        SystemState::RunInProgress => (5, *at, Reverse(0)),
        _ if situation.work.run.as_ref().is_some_and(|run| run.ways_on != WaysOn::NewRun) => (4, *at, Reverse(0)),
        state if state >= SystemState::Unknown => (3, 0, Reverse(*at)),
        state if !situation.is_healthy() => (2, state as usize, Reverse(*at)),
        _ => (1, *at, Reverse(0)),
    };
    let first = situations.iter().enumerate().max_by_key(urgency).map_or(0, |(at, _)| at);
    situations[first].apart = apart(all);
    share_locks(situations, first);
    share_refusals(situations, first);
    first
}

/// The state of the whole site, and the exit code of `status`.
pub fn overall_state(situations: &[Situation]) -> (SystemState, Exit) {
    let states = || situations.iter().map(Situation::state);
    let worst = states().map(|(state, _)| state).max().unwrap_or(SystemState::Unknown);
    let is_running = worst != SystemState::SplitBrain && states().any(|(state, _)| state == SystemState::RunInProgress);
    let exit = states().fold(Exit::Ok, |worst, (_, exit)| worst.most_severe(exit));
    (if is_running { SystemState::RunInProgress } else { worst }, exit)
}

/// `first`: the result of [`join`]. While that system is down or has a run, the commands for the others would fail, or are the same.
pub fn overall_advice(situations: &[Situation], first: usize) -> Vec<Advice> {
    let mut all = situations[first].candidates();
    if situations[first].state().0 < SystemState::Unknown && situations[first].work.run.is_none() {
        for advice in situations.iter().flat_map(Situation::candidates) {
            if all.iter().all(|known| known.command.to_string() != advice.command.to_string()) {
                all.push(advice);
            }
        }
    }
    all
}

/// A failover moves all systems of its source, so each of them can refuse it.
fn share_refusals(situations: &mut [Situation], first: usize) {
    let mut all = Vec::from_iter(situations.iter().rev().flat_map(|it| it.outlooks.clone()));
    all.retain(|(command, outlook)| matches!(command, Command::Failover { .. }) && outlook.refusal.is_some());
    situations[first].outlooks.extend(all);
}

/// A takeover of a run and a failover of all systems meet the locks of each system. So these come first in the advice.
fn share_locks(situations: &mut [Situation], first: usize) {
    let Situation { work, apart, .. } = &situations[first];
    let stopped = work.stopped.as_ref().map(|(run, _)| whole_run(run));
    let is_in_the_way = |lock: &&HeldLock| {
        !lock.is_own && (apart.is_some() || lock.run.as_deref().is_some_and(|run| Some(whole_run(run)) == stopped))
    };
    let found = Vec::from_iter(situations.iter().flat_map(|it| &it.work.locks).filter(is_in_the_way).cloned());
    let work = &mut situations[first].work;
    for lock in found {
        if work.locks.iter().all(|known| known.node != lock.node) {
            work.locks.push(lock);
            work.stopped = None;
        }
    }
}

/// Puts the systems of the site file in the order of a procedure. What stops or removes them begins with the outermost one.
pub fn in_order<T>(procedure: &Procedure, mut systems: Vec<T>) -> Vec<T> {
    if matches!(procedure, Procedure::Deactivate | Procedure::Rejoin | Procedure::Uninstall | Procedure::Settle) {
        systems.reverse();
    }
    systems
}

/// The systems that an activation of this node leaves where they are, because they have a route.
pub fn active_elsewhere<'p>(all: &'p [Placement], node: &String) -> Vec<&'p Placement> {
    let routed = groups(all).into_iter().filter(|group| !are_colocated(all, group)).flatten().map(|at| &all[at]);
    routed.filter(|system| system.is_whole && system.place() != Some(node)).collect()
}

/// The target that an earlier plan has chosen for a system with the same nodes.
pub fn shared_target<'p>(nodes: &[String], mut earlier: impl Iterator<Item = &'p Plan>) -> Option<String> {
    earlier
        .find(|plan| plan.all.len() == nodes.len() && plan.all.iter().all(|node| nodes.contains(node)))?
        .target
        .clone()
}

/// What a failover does with a system if no node is asked: it moves if it has the nodes of the request.
pub fn order_by_name(request: &FailoverRequest, has_node: impl Fn(&str) -> bool) -> Option<Order> {
    let to = request.to.clone().filter(|to| has_node(to));
    let is_selected = request.from.as_deref().map_or(to == request.to, has_node);
    is_selected.then(|| Order::Failover { from: request.from.clone(), to, unplanned: request.unplanned })
}

/// The systems that a failover moves, in their order, each with its index.
pub fn select(all: &[Placement], request: &FailoverRequest) -> Result<Vec<(usize, Order)>, Fatal> {
    for node in request.from.iter().chain(&request.to) {
        if all.iter().all(|system| !system.nodes.contains(node)) {
            return Err(Fatal::new(Exit::Usage, format!("no system can be active on a node `{node}`")));
        }
    }
    let mut orders = Vec::new();
    for group in groups(all) {
        orders.extend(select_in(all, &group, request)?);
    }
    orders.sort_by_key(|(at, _)| *at);
    if orders.is_empty() {
        let text = format!("there is nothing to move: {}", describe(all, &Vec::from_iter(0..all.len())));
        return Err(Fatal::new(Exit::NotReady, text).hint(Hint::command("to see the next steps", Command::Status)));
    }
    Ok(orders)
}

fn select_in(all: &[Placement], group: &[usize], request: &FailoverRequest) -> Result<Vec<(usize, Order)>, Fatal> {
    let FailoverRequest { from, unplanned, .. } = request;
    let nodes = &all[group[0]].nodes;
    let mut to = request.to.clone().filter(|to| nodes.contains(to));
    if from.as_ref().map_or(request.to != to, |from| !nodes.contains(from)) {
        return Ok(Vec::new());
    }
    let is_any_lost = all.iter().any(Placement::is_lost);
    let is_selected = |system: &Placement| match from {
        Some(from) => {
            system.holders.contains(from) || system.holders.is_empty() && system.place().is_none_or(|p| p == from)
        }
        None if *unplanned && is_any_lost => system.is_lost(),
        None => !system.is_whole || system.place() != to.as_ref(),
    };
    let (selected, others): (Vec<usize>, Vec<usize>) = group.iter().partition(|at| is_selected(&all[**at]));
    if selected.is_empty() {
        return Ok(Vec::new());
    }
    if to.is_none() && from.is_none() && places(all, &selected).len() > 1 {
        let text = format!("the systems are on different nodes: {}", describe(all, group));
        return Err(Fatal::new(Exit::NotReady, text).hint("name the node to move all of them to: --to NODE"));
    }
    let followers = if are_colocated(all, group) { others } else { Vec::new() };
    to = to.or_else(|| followers.iter().find_map(|at| all[*at].place().cloned()));
    // Without any holder or record, the failover of the first system says what is missing.
    let is_known = group.iter().any(|at| all[*at].place().is_some());
    let order = |at: usize| {
        let (system, is_selected) = (&all[at], selected.contains(&at));
        let is_there = to.is_some() && system.place() == to.as_ref() && system.holders.len() < 2;
        let has_source = !system.holders.is_empty()
            || !system.unknown.is_empty()
            || system.is_replicated && system.last.is_some()
            || !is_known;
        let order = match is_there {
            true if system.is_whole => return None,
            false if has_source => Order::Failover {
                // With two holders, its own failover says what is wrong.
                from: from
                    .as_ref()
                    .filter(|_| is_selected)
                    .or(system.place().filter(|_| system.holders.len() < 2))
                    .cloned(),
                to: to.clone(),
                unplanned: *unplanned && is_selected,
            },
            _ => Order::Activate(to.clone()),
        };
        Some((at, order))
    };
    Ok(selected.iter().chain(&followers).copied().filter_map(order).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::advice::tests::situation;

    /// `db:a` is active on a, `db:a?` is lost there, `db:a-` is down there, `db:a+` has a part. The nodes of `c` and `d` are
    /// others than those of `a` and `b`. Names in capitals have no route.
    fn systems(text: &str) -> Vec<Placement> {
        let one = |word: &str| {
            let (name, state) = word.split_once(':').unwrap();
            let (node, how) = state.split_at(1);
            let only_if = |is: bool| Vec::from_iter(is.then(|| node.to_string()));
            Placement {
                system: name.to_lowercase(),
                nodes: if node < "c" { ["a", "b"] } else { ["c", "d"] }.map(String::from).into(),
                has_route: name == name.to_lowercase(),
                is_replicated: name != "proxy",
                holders: only_if(how.is_empty() || how == "+"),
                is_whole: how.is_empty(),
                unknown: only_if(how == "?"),
                last: Some(node.into()),
            }
        };
        text.split(' ').map(one).collect()
    }

    #[test]
    fn a_failover_moves_what_is_meant_and_what_must_stay_with_it() {
        for (state, from, to, unplanned, expected) in [
            ("DB:a web:a", "", "", false, "db a>; web a>"),
            ("DB:a web:a", "", "b", false, "db a>b; web a>b"),
            ("DB:a web:a", "", "a", false, "there is nothing to move"),
            ("DB:b web:a", "", "", false, "the systems are on different nodes"),
            ("DB:b web:a", "", "b", false, "web a>b"),
            ("DB:b web:a", "a", "", false, "web a>b"),
            ("DB:b web:a-", "", "a", false, "db b>a; web on a"),
            ("DB:b web:a-", "", "b", false, "web a>b"),
            ("DB:b proxy:a-", "", "b", false, "proxy on b"),
            ("DB:b web:b+", "", "b", false, "web on b"),
            ("DB:b web:b+", "", "a", false, "db b>a; web b>a"),
            ("db:b web:a", "a", "", false, "web a>"),
            ("DB:a? web:a?", "", "", true, "db !a>; web !a>"),
            ("DB:b web:a?", "a", "", true, "web !a>b"),
            ("DB:a? web:b+", "a", "", true, "db !a>b; web on b"),
            ("db:c? web:a", "", "", true, "db !c>"),
            ("db:c web:a", "c", "", false, "db c>"),
            ("db:c web:a", "d", "", false, "there is nothing to move"),
            ("db:c web:a", "", "b", false, "web a>b"),
            ("db:c web:a", "", "", false, "db c>; web a>"),
            ("db:c web:a", "x", "", false, "no system can be active"),
        ] {
            let (all, node) = (systems(state), |name: &str| Some(name.to_string()).filter(|name| !name.is_empty()));
            let words = |(at, order): (usize, Order)| match order {
                Order::Activate(node) => format!("{} on {}", all[at].system, node.unwrap_or_default()),
                Order::Failover { from, to, unplanned } => {
                    let (from, to) = (from.unwrap_or_default(), to.unwrap_or_default());
                    format!("{} {}{from}>{to}", all[at].system, if unplanned { "!" } else { "" })
                }
            };
            match select(&all, &FailoverRequest { from: node(from), to: node(to), unplanned }) {
                Ok(orders) => assert_eq!(Vec::from_iter(orders.into_iter().map(words)).join("; "), expected, "{state}"),
                Err(refusal) => assert!(refusal.message.starts_with(expected), "{state}: {}", refusal.message),
            }
        }
    }

    #[test]
    fn a_lock_of_another_system_is_released_before_a_run_that_would_meet_it() {
        let advice = |state: &str, holder: &str| {
            let mut all = [situation("-A"), situation("--")];
            all[0].work.locks.push(HeldLock { node: "a".into(), run: Some(holder.into()), ..HeldLock::default() });
            all[1].work.stopped = Some(("1.web".into(), "b".into()));
            assert_eq!(join(&mut all, &systems(state)), 1);
            Vec::from_iter(all[1].advice().into_iter().map(|advice| advice.command))
        };
        for (state, holder) in [("DB:b web:a-", "1.db"), ("DB:b web:a-", "2.db"), ("db:b web:a-", "1.db")] {
            assert_eq!(advice(state, holder), [Command::Unlock("a".into())], "{state}, locked by {holder}");
        }
        assert_eq!(advice("db:b web:a-", "2.db")[0], Command::take_over("1.web", "b"));
    }

    #[test]
    fn only_systems_that_need_one_node_can_be_apart() {
        for (state, expected) in [
            ("DB:a web:a", None),
            ("db:b web:a", None),
            ("DB:c web:a", None),
            ("DB:b web:a", Some(("db is on b, web is on a", 2))),
            ("DB:b web:a-", Some(("db is on b, web was last on a", 2))),
            ("DB:b web:a?", Some(("db is on b, web was last on a", 0))),
        ] {
            let found = apart(&systems(state));
            assert_eq!(found.as_ref().map(|it| (it.text.as_str(), it.places.len())), expected, "{state}");
        }
    }
}
