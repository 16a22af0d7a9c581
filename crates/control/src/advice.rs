//! The commands that help in a situation, the recommended one first.
//!
//! Invariant: every state but *ok* has one.
//! Invariant: following them leads to service and redundancy. The simulator checks that.

use crate::Situation;
use crate::situation::{Node, Role, WaysOn};
use crate::state::SystemState;
use hawiz_core::plan::{Procedure, Reach};
use hawiz_core::records::system_record::CleanUpKind;
use hawiz_core::suggestion::{SuggestedCommand as Command, if_off};

/// With more inactive nodes the operator chooses one.
const MAX_NODES: usize = 5;

#[derive(Clone, Debug, PartialEq)]
pub struct Advice {
    /// What it is for, and what must be true or be done before.
    pub purpose: String,
    pub command: Command,
}

fn advice(purpose: impl Into<String>, command: Command) -> Advice {
    Advice { purpose: purpose.into(), command }
}

impl Situation {
    pub fn advice(&self) -> Vec<Advice> {
        let mut all: Vec<Advice> = Vec::new();
        for advice in self.advice_with_repetitions() {
            let is_new = all.iter().all(|known| *known != advice);
            all.extend(is_new.then_some(advice));
        }
        all
    }

    fn advice_with_repetitions(&self) -> Vec<Advice> {
        let (state, work) = (self.state().0, &self.work);
        match (state, &work.run) {
            (SystemState::RunInProgress, Some(run)) => {
                return vec![advice("Watch it", Command::Follow(run.id.clone()))];
            }
            // The other node may have the address for the other system.
            (SystemState::SplitBrain, _) if self.has_conflict => {
                return vec![advice("Correct the site file, then check again", Command::Status)];
            }
            // Two new servers are both primaries until the first set-up has ended. Its locks would refuse a deactivation.
            (SystemState::SplitBrain, Some(run)) if run.is_setup && self.last_active().is_none() => {
                return self.finish_runs().into_iter().chain(self.end_split_brain()).collect();
            }
            (SystemState::SplitBrain, _) => return self.end_split_brain(),
            _ => {}
        }
        let mut all = self.finish_runs();
        if let Some(apart) = self.apart.as_ref().filter(|apart| !apart.advice.is_empty()) {
            // A new run would meet the locks. A run is not undone after another system has moved.
            all.retain(|advice| !matches!(advice.command, Command::Rollback { .. }));
            all.extend(apart.advice.iter().filter(|_| work.locks.is_empty()).cloned());
            return all;
        }
        if self.has_conflict && self.record.is_none() && state != SystemState::Ok && all.is_empty() {
            return vec![advice("Correct the site file, then check again", Command::Status)];
        }
        // Another run would refuse, or has to be continued first. A run that needs a silent node may never end, and the plan of
        // another control host's run is not known here.
        let may_never_end = !self.unknown().is_empty() || work.run.is_none() && self.holders().is_empty();
        if all.is_empty() || work.locks.is_empty() && may_never_end {
            all.extend(self.restore_service(state));
        }
        if matches!(state, SystemState::Unknown | SystemState::PeerUnknown) || !self.unknown().is_empty() {
            all.push(advice("See why", Command::Nodes));
        }
        if work.clean_ups.iter().any(|clean_up| self.rejoins_before(clean_up).is_none()) {
            let purpose =
                if self.nodes.iter().any(|node| node.is_silent) { "When the node is back" } else { "Finish it" };
            all.push(advice(purpose, Command::Settle));
        }
        // `settle` does the same.
        let is_owed = |node: &str| {
            work.clean_ups.iter().any(|clean_up| clean_up.node == node && clean_up.owes == CleanUpKind::Deactivation)
        };
        let is_settled = |advice: &Advice| matches!(&advice.command, Command::Run { procedure: Procedure::Rejoin, node, .. } if is_owed(node));
        all.extend(self.advice_for_standbys().into_iter().filter(|advice| !is_settled(advice)));
        if let Some(node) = self.unrecorded_active_node().filter(|_| all.is_empty()) {
            all.push(self.activate(format!("Record that {node} is active"), node));
        }
        // That run cannot be continued if another one has changed the nodes since.
        if let [node] = self.holders()[..]
            && work.is_moving_elsewhere
            && work.locks.is_empty()
            && self.has_procedure(Procedure::Activate)
        {
            let verb = if work.stopped.is_some() { "Or complete" } else { "Complete" };
            all.push(self.activate(format!("{verb} {node}"), node));
        }
        all
    }

    /// A node that was kept after a split brain, or started by hand. Its boot guard would keep the service down.
    pub(crate) fn unrecorded_active_node(&self) -> Option<&str> {
        let has_history = self.record.as_ref().is_some_and(|record| !record.since.is_empty());
        let is_due = has_history && !self.work.is_unfinished() && self.has_procedure(Procedure::Activate);
        self.active_node().filter(|node| is_due && self.last_active() != Some(node))
    }

    fn end_split_brain(&self) -> Vec<Advice> {
        let (mut holders, last) = (self.holders(), self.last_active());
        holders.sort_by_key(|node| last != Some(*node));
        let keep =
            |node: &&str| {
                let note = if last == Some(*node) { " (made active last)" } else { "" };
                let others = self.holders().into_iter().filter(|other| other != node);
                Vec::from_iter(others.map(|other| {
                    advice(format!("Keep {node}{note}"), Command::deactivate(other, self.system.as_deref()))
                }))
            };
        holders.iter().flat_map(keep).collect()
    }

    fn finish_runs(&self) -> Vec<Advice> {
        let (work, mut all) = (&self.work, Vec::new());
        if let Some(lock) = work.locks.iter().find(|lock| lock.is_of_boot_guard) {
            all.push(advice(format!("Wait for the boot guard of {}, then check again", lock.node), Command::Status));
        }
        // A run that goes on releases its own locks.
        let goes_on = work.run.as_ref().is_some_and(|run| run.ways_on != WaysOn::NewRun);
        for node in work.locks.iter().filter(|lock| !lock.is_own || !goes_on).map(|lock| &lock.node) {
            all.push(advice(format!("If that run has ended, release {node}"), Command::Unlock(node.clone())));
        }
        if let Some(run) = work.run.as_ref().filter(|run| run.ways_on != WaysOn::NewRun) {
            let mut ways = vec![advice("Continue", Command::resume(&run.id))];
            ways.extend((run.ways_on == WaysOn::Both).then(|| advice("Undo", Command::rollback(&run.id))));
            match run.refused_source.as_deref().filter(|source| self.inactive().contains(source)) {
                Some(source) if run.has_begun_promotion && work.locks.is_empty() && self.holders().is_empty() => {
                    ways.insert(0, self.activate(format!("Keep the data of {source}"), source))
                }
                Some(_) if !run.has_begun_promotion => ways.reverse(),
                _ => {}
            }
            all.extend(ways);
        }
        let source = work.run.as_ref().and_then(|run| run.way_back.as_deref()).filter(|_| work.locks.is_empty());
        let can_return = self.apart.is_none() && !self.may_have_lost_target();
        if let Some(source) = source.filter(|source| can_return && self.inactive().contains(source)) {
            all.push(advice("Move all back", Command::failover(None, Some(source), false)));
        }
        if self.may_have_lost_target() {
            let release =
                |node: &String| advice(format!("If its target is lost, release {node}"), Command::Unlock(node.clone()));
            all.extend(work.locks.iter().filter(|lock| lock.is_own).map(|lock| release(&lock.node)));
        }
        let stopped = work.stopped.iter().filter(|_| work.run.is_none());
        all.extend(stopped.map(|(run, node)| advice("Continue the stopped run", Command::take_over(run, node))));
        all
    }

    /// The nodes that a run cannot prove inactive, unless the operator attests that they are off.
    fn silent_besides(&self, node: &str) -> Vec<String> {
        self.nodes
            .iter()
            .filter(|other| other.is_silent && other.name != node)
            .map(|other| other.name.clone())
            .collect()
    }

    fn activate(&self, purpose: impl Into<String>, node: &str) -> Advice {
        let attest = self.silent_besides(node);
        advice(purpose.into() + &if_off(&attest), Command::Activate { node: node.into(), attest })
    }

    fn fail_over(&self, purpose: String, from: &str, unplanned: bool) -> Option<Advice> {
        let attest = self.silent_besides(from);
        let has_target = self.inactive().iter().any(|node| *node != from) || !self.strays().is_empty();
        let purpose = purpose + &if_off(&attest);
        has_target.then(|| advice(purpose, Command::Failover { from: Some(from.into()), to: None, unplanned, attest }))
    }

    fn restore_service(&self, state: SystemState) -> Vec<Advice> {
        if self.apart.is_some() {
            return Situation { apart: None, ..self.clone() }.advice();
        }
        let (holder, last) = (self.holders().first().copied(), self.last_active());
        let check_again = || advice("Correct the cause, then check again", Command::Status);
        let has_run = self.work.run.is_some();
        let mut all = match (state, holder, last) {
            // A server that has crashed may have lost writes that its standby has.
            (SystemState::NoActiveNode, _, Some(last)) if self.dead_source(state).is_some() => {
                vec![self.activate("Unless a standby has newer data", last)]
            }
            (SystemState::NoActiveNode, _, Some(last)) => vec![self.activate("Make it active again", last)],
            (SystemState::NoActiveNode, ..) => {
                // The node that was deactivated is no standby. It has the newest data, and needs no promotion.
                let standbys = self.with_role(|role| *role == Role::Standby);
                let mut nodes = self.inactive();
                let former = self.record.as_ref().and_then(|record| record.last_active());
                nodes.sort_by_key(|node| (former != Some(*node), standbys.contains(node)));
                nodes.into_iter().take(MAX_NODES).map(|n| self.activate(format!("Make {n} active"), n)).collect()
            }
            (SystemState::PartlyActive, Some(node), _) => vec![self.activate("Start what is missing", node)],
            (SystemState::NoService, Some(node), _) => {
                let away = self.fail_over(format!("If {node} cannot be repaired"), node, false);
                let repair = match self.lacks_nothing {
                    true => advice(
                        format!("Find out why {node} does not serve, correct that, then check again"),
                        Command::Status,
                    ),
                    false => self.activate("If its address or route is gone", node),
                };
                [repair].into_iter().chain(away).collect()
            }
            (SystemState::NoService | SystemState::ServiceUnknown, ..) => vec![check_again()],
            (SystemState::UnfinishedRun | SystemState::PeerUnknown, Some(node), _) if has_run => {
                vec![self.activate(format!("Keep {node}"), node)]
            }
            (SystemState::Unknown, ..) if self.is_exclusive() => self.replace_silent_node(),
            (SystemState::CheckFailed, ..) if !self.is_exclusive() && self.has_procedure(Procedure::Activate) => {
                vec![advice("See what is missing", Command::Other("activate --dryrun".into()))]
            }
            (SystemState::CheckFailed, ..) => vec![check_again()],
            _ => Vec::new(),
        };
        let or_behind = if self.is_replicated { ", or is behind" } else { "" };
        let away = |node| self.fail_over(format!("If {node} does not start{or_behind}"), node, false);
        all.extend(self.dead_source(state).and_then(away));
        all
    }

    /// No node that answers is active.
    fn replace_silent_node(&self) -> Vec<Advice> {
        // A node that was deactivated has the newest data, too.
        let recorded = self.record.as_ref().and_then(|record| record.last_active());
        let last = self.last_active().or(recorded.filter(|node| self.inactive().contains(node)));
        let lost = match (last, &self.unknown()[..]) {
            (Some(last), _) if self.inactive().contains(&last) => {
                return vec![self.activate("Unless another node has taken over and has newer data", last)];
            }
            (Some(last), unknown) if unknown.contains(&last) => last,
            (None, [only]) => only,
            _ => return Vec::new(),
        };
        if let Some(outdated) = self.outdated_nodes() {
            let wait =
                advice(format!("Bring {lost} back, which has the newest data, then check again"), Command::Status);
            let give_up = |node| self.activate(format!("To give up all that {lost} has written"), node);
            let others = outdated.into_iter().filter(|_| self.serves() != Some(Reach::Yes)).map(give_up);
            return [wait].into_iter().chain(others).collect();
        }
        // The proof would refuse a stray part, except on the target.
        let strays =
            self.nodes.iter().filter(|node| matches!(node.role, Role::Stray { .. }) && !self.has_writable_successor());
        let correct = |node: &Node| match node.role {
            Role::Stray { follows: true } if self.has_procedure(Procedure::Setup) => {
                Command::setup(&node.name, self.system.as_deref())
            }
            _ => Command::deactivate(&node.name, self.system.as_deref()),
        };
        let first = strays.map(|node| advice(format!("If {lost} is lost, first"), correct(node)));
        let failover = self.fail_over(format!("If {lost} is lost"), lost, true);
        // Clients would lose a service that works.
        first.chain(failover).filter(|_| self.serves() != Some(Reach::Yes)).collect()
    }

    /// The nodes that answer, if each of them has missed a takeover and is no standby.
    fn outdated_nodes(&self) -> Option<Vec<&str>> {
        let record = self.record.as_ref().filter(|_| self.is_replicated)?;
        let answering = Vec::from_iter(self.nodes.iter().filter(|node| node.role != Role::Unknown));
        let is_outdated = |node: &&Node| matches!(node.role, Role::NoStandby { .. }) && record.is_replaced(&node.name);
        (!answering.is_empty() && answering.iter().all(is_outdated)).then(|| self.inactive())
    }

    /// Whether the only node that could take over is a standby that takes writes.
    pub(crate) fn has_writable_successor(&self) -> bool {
        let standbys = hawiz_core::data::writable_standbys(&self.data, self.last_active());
        standbys.len() == 1 && standbys == self.strays()
    }

    /// The node whose service has died while its host answers, if another one can take over.
    fn dead_source(&self, state: SystemState) -> Option<&str> {
        let has_standby = self.has_successor();
        match (state, self.partly_active()) {
            (SystemState::NoActiveNode, _) => {
                let mut down = self.with_role(|role| matches!(role, Role::NoStandby { .. }));
                down.retain(|node| self.last_active().is_none_or(|last| last == *node));
                down.first().copied().filter(|_| has_standby && down.len() == 1)
            }
            (SystemState::PartlyActive, Some(node)) if self.is_replicated => {
                (has_standby && node.role == Role::PartlyActive { lacks_only_addresses: false }).then_some(&node.name)
            }
            (SystemState::PartlyActive, Some(node)) if self.work.run.is_none() => Some(&node.name),
            _ => None,
        }
    }

    /// The commands that make each other node a standby of the active one.
    pub fn advice_for_standbys(&self) -> Vec<Advice> {
        self.nodes.iter().filter(|_| self.holders().len() == 1).flat_map(|node| self.restore_standby(node)).collect()
    }

    fn restore_standby(&self, node: &Node) -> Vec<Advice> {
        let name = &node.name;
        let set_up = advice(format!("Set up {name}"), Command::setup(name, self.system.as_deref()));
        let make = |procedure: Procedure| {
            advice(format!("Make {name} a standby"), Command::run(procedure, name, self.system.as_deref()))
        };
        // Only the checks of `rejoin` tell whether the node's data can follow.
        let clone = Command::run(Procedure::Clone, name, self.system.as_deref());
        let or_clone =
            self.has_procedure(Procedure::Clone).then(|| advice(format!("If {name} needs a new copy"), clone));
        match &node.role {
            Role::Stray { follows: true } if self.has_procedure(Procedure::Setup) => vec![set_up],
            Role::Stray { follows: true } => vec![make(Procedure::Rejoin)],
            Role::Stray { follows: false } => {
                vec![advice(format!("Stop it on {name}"), Command::deactivate(name, self.system.as_deref()))]
            }
            Role::NoStandby { procedure } if node.is_new && self.has_procedure(Procedure::Setup) => {
                vec![set_up, make(procedure.clone())]
            }
            Role::NoStandby { procedure } if *procedure == Procedure::Rejoin => {
                [make(procedure.clone())].into_iter().chain(or_clone).collect()
            }
            Role::NoStandby { procedure } => vec![make(procedure.clone())],
            _ if node.lag.as_ref().is_some_and(|lag| lag.exceeds_rpo) => {
                vec![advice(format!("Let {name} catch up, then check again"), Command::Status)]
            }
            _ if node.lag.as_ref().is_some_and(|lag| lag.problem.is_some()) && !self.state().0.is_outage() => {
                vec![advice("Correct the cause, then check again", Command::Status)]
            }
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::situation::{HeldLock, OwnRun};
    use hawiz_core::plan::{LookAnswer, ServiceAnswer};
    use hawiz_core::records::system_record::{PendingCleanUp, SystemRecord};

    /// The roles of `a` and `b` as letters, then words for the rest. The record names `a`.
    pub(crate) fn situation(text: &str) -> Situation {
        let (roles, words) = text.split_at(2);
        let node = |(name, role): (&str, char)| Node {
            name: name.into(),
            is_silent: role == '?',
            role: match role {
                'A' => Role::Active,
                'P' => Role::PartlyActive { lacks_only_addresses: false },
                'S' => Role::Standby,
                'N' => Role::NoStandby { procedure: Procedure::Rejoin },
                'W' => Role::Stray { follows: true },
                '-' => Role::Inactive,
                _ => Role::Unknown,
            },
            ..Node::default()
        };
        let record =
            |node: &str| Some(SystemRecord { active: Some(node.into()), since: "T".into(), ..SystemRecord::new("s") });
        let mut it = Situation {
            nodes: ["a", "b"].into_iter().zip(roles.chars()).map(node).collect(),
            is_replicated: roles.contains(['S', 'N', 'W']),
            procedures: vec![Procedure::Activate],
            record: record("a"),
            ..Situation::default()
        };
        let run = |ways_on, holder| Some(OwnRun { id: "R".into(), ways_on, holder, ..OwnRun::default() });
        let clean_up = PendingCleanUp {
            node: "b".into(),
            owes: CleanUpKind::Deactivation,
            run: "R".into(),
            why: String::new(),
            is_temporary: false,
        };
        for word in words.split_whitespace() {
            match word {
                "run" => it.work.run = run(WaysOn::Both, None),
                "no-undo" => it.work.run = run(WaysOn::Resume, None),
                "undone" => it.work.run = run(WaysOn::NewRun, None),
                "working" => it.work.run = run(WaysOn::Both, Some("root".into())),
                "locked" => it.work.locks.push(HeldLock { node: "b".into(), ..HeldLock::default() }),
                "booting" => {
                    it.work.locks.push(HeldLock { node: "a".into(), is_of_boot_guard: true, ..HeldLock::default() })
                }
                "promoted" => it.work.run.as_mut().expect("it has a run").has_begun_promotion = true,
                "refused-b" => it.work.run.as_mut().expect("it has a run").refused_source = Some("b".into()),
                "of-setup" => it.work.run.as_mut().expect("it has a run").is_setup = true,
                "own-lock" => it.work.locks.push(HeldLock { node: "b".into(), is_own: true, ..HeldLock::default() }),
                "to-a" => it.work.run.as_mut().expect("it has a run").moves_to = Some("a".into()),
                "stopped" => it.work.stopped = Some(("R".into(), "b".into())),
                "debt" => it.work.clean_ups.push(clean_up.clone()),
                "down" => it.service = Some(ServiceAnswer { reach: Reach::No, evidence: String::new() }),
                "whole" => it.lacks_nothing = true,
                "unreadable" => it.is_unreadable = true,
                "conflict" => it.has_conflict = true,
                "full" => it.alarms.push("/srv on a is full".into()),
                "finding" => it.has_findings = true,
                "clone" => it.procedures.push(Procedure::Clone),
                "setup" => it.procedures.push(Procedure::Setup),
                "begun" => it.record = Some(SystemRecord::new("s")),
                "new" => it.record = None,
                "last-b" => it.record = record("b"),
                "check-false" => (it.checks, it.nodes) = (Some(LookAnswer::No), Vec::new()),
                _ => panic!("{word}"),
            }
        }
        it
    }

    #[test]
    fn each_situation_has_its_state_its_exit_code_and_its_commands() {
        use SystemState::*;
        for (text, state, exit, commands) in [
            ("A-", Ok, 0, ""),
            ("AS new", Ok, 0, ""),
            ("-A", Ok, 0, "activate --on b"),
            ("NA", StandbyMissing, 4, "run rejoin --on a"),
            ("NA debt", PendingCleanUp, 4, "run rejoin --on a"),
            ("SA debt", PendingCleanUp, 4, "settle"),
            ("A- debt", PendingCleanUp, 4, "settle"),
            ("A- run", UnfinishedRun, 4, "resume R; rollback R"),
            ("A- working", RunInProgress, 4, "show --follow R"),
            ("AN", StandbyMissing, 4, "run rejoin --on b"),
            ("AN clone", StandbyMissing, 4, "run rejoin --on b; run clone --on b"),
            ("AN clone debt", PendingCleanUp, 4, "settle; run clone --on b"),
            ("AN conflict new", StandbyMissing, 4, "status"),
            ("?W", Unknown, 7, "deactivate --on b; failover --from a --unplanned; nodes"),
            ("AW", StandbyMissing, 4, "run rejoin --on b"),
            ("A- unreadable", PeerUnknown, 7, "nodes"),
            ("A? debt", PeerUnknown, 7, "nodes; settle"),
            ("A? down", NoService, 7, "activate --on a --attest b; nodes"),
            ("AS down whole", NoService, 4, "status; failover --from a"),
            ("-- check-false", CheckFailed, 4, "activate --dryrun"),
            ("?-", Unknown, 7, "failover --from a --unplanned; nodes"),
            ("?S new", Unknown, 7, "failover --from a --unplanned; nodes"),
            ("?- last-b", Unknown, 7, "activate --on b --attest a; nodes"),
            ("??", Unknown, 7, "nodes"),
            ("P- run", PartlyActive, 4, "resume R; rollback R"),
            ("PS", PartlyActive, 4, "activate --on a; failover --from a"),
            ("--", NoActiveNode, 4, "activate --on a"),
            ("-- new", NoActiveNode, 4, "activate --on a; activate --on b"),
            ("SN new", NoActiveNode, 4, "activate --on b; activate --on a; failover --from b"),
            ("-- no-undo", NoActiveNode, 4, "resume R"),
            ("NS run promoted refused-b", NoActiveNode, 4, "activate --on b; resume R; rollback R"),
            ("SN run refused-b", NoActiveNode, 4, "rollback R; resume R"),
            ("?S no-undo to-a own-lock", Unknown, 7, "resume R; unlock b --reason TEXT; nodes"),
            ("-- undone", NoActiveNode, 4, "activate --on a"),
            ("-- locked", NoActiveNode, 4, "unlock b --reason TEXT"),
            ("-- stopped", NoActiveNode, 4, "resume R --from b; activate --on a"),
            ("AS full", CheckFailed, 4, "status"),
            ("AN full", CheckFailed, 4, "status; run rejoin --on b"),
            ("AA conflict", SplitBrain, 4, "status"),
            ("AA working", SplitBrain, 4, "deactivate --on b; deactivate --on a"),
        ] {
            let it = situation(text);
            let found: Vec<_> = it.advice().iter().map(|a| a.command.to_string().replace("hawiz ", "")).collect();
            assert_eq!((it.state().0, it.state().1.code(), found.join("; ")), (state, exit, commands.into()), "{text}");
        }
    }
}
