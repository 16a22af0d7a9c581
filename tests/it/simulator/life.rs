//! The life of two systems on the same nodes: incidents, and an operator who knows only what `status` says.
//!
//! | rule | meaning |
//! |---|---|
//! | `headline-is-true` | what `status` says is so, and it reports each outage |
//! | `no-write-is-lost-unannounced` | the active node has the last acknowledged write, unless a run has named the loss |
//! | `systems-are-apart` | a command changes nothing of the other system but by a fencing that names it, and is not refused by it |
//! | `advice-leads-to-service`, `advice-leads-to-redundancy` | first with the nodes that are left, then with all |

use super::checker::{self, Violation};
use super::site::{Manner, Order, Site, System};
use hawiz_control::verdict::SystemState;
use hawiz_core::plan::{DOWN, Reach};
use hawiz_core::suggestion::SuggestedCommand;
use hawiz_model::{Behaviour, Effect, Fault, Machine, Moment};
use proptest::prelude::*;
use std::rc::Rc;
use std::time::Duration;

#[derive(Clone, Copy, Debug)]
pub enum Mishap {
    None,
    Fails(Moment),
    Killed(Moment),
}

#[derive(Clone, Copy, Debug)]
pub enum Incident {
    /// With `true` the standbys get it.
    ClientWrites(bool),
    ServiceDies,
    PowerOff(usize),
    PowerOn(usize),
    Failover(Mishap),
    /// From another control host.
    FailoverOfColleague(Mishap),
    FailoverOfNeighbour(Mishap),
    Unlock,
    /// The operator types the first command of `status`.
    Advice(Mishap),
}

pub fn lives() -> impl Strategy<Value = Vec<Incident>> {
    let moment = || (0..6usize, 0..40usize).prop_map(|(commands, requests)| Moment { commands, requests });
    let mishap =
        || prop_oneof![Just(Mishap::None), moment().prop_map(Mishap::Fails), moment().prop_map(Mishap::Killed)];
    let incident = prop_oneof![
        2 => any::<bool>().prop_map(Incident::ClientWrites),
        1 => Just(Incident::ServiceDies),
        2 => (0..3usize).prop_map(Incident::PowerOff),
        1 => (0..3usize).prop_map(Incident::PowerOn),
        2 => mishap().prop_map(Incident::Failover),
        2 => mishap().prop_map(Incident::FailoverOfColleague),
        2 => mishap().prop_map(Incident::FailoverOfNeighbour),
        2 => Just(Incident::Unlock),
        2 => mishap().prop_map(Incident::Advice),
    ];
    prop::collection::vec(incident, 1..7)
}

pub struct Life {
    pub site: Site,
    neighbour: Site,
    /// The version of the data after the last acknowledged write, until its loss is announced.
    acknowledged: Option<u64>,
    pub log: Vec<String>,
    pub violations: Vec<Violation>,
}

fn manner() -> Manner {
    Manner { has_terminal: true, attests: true, closes: true, ..Manner::default() }
}

impl Life {
    pub fn play(system: &Rc<System>, neighbour: &Rc<System>, incidents: &[Incident]) -> Life {
        let model = Site::new(system).model;
        model.write().volatile.extend(["naddr".into(), "nsvc".into()]);
        for (node, machine) in &mut model.write().machines {
            let of_standby = ["follows", "nfollows"].into_iter().filter(|_| node != "a");
            machine.facts.extend(["fit", "data", "ndata"].into_iter().chain(of_standby).map(|fact| (fact.into(), 1)));
        }
        let (site, neighbour) =
            (Site::on(model.clone(), system, Some("own")), Site::on(model, neighbour, Some("other")));
        for site in [&neighbour, &site] {
            site.order(&Order::Activate("a".into()), &manner());
        }
        let mut life = Life { site, neighbour, acknowledged: None, log: Vec::new(), violations: Vec::new() };
        for incident in incidents {
            life.log.push(format!("{incident:?}"));
            life.happen(*incident);
            life.judge_status();
        }
        if life.can_serve() && !life.follow_advice(|life| life.server().is_some()) {
            life.broken("advice-leads-to-service", "clients still get no service".into());
        }
        // A run that is continued may cut the power again. Only a person can switch a node on.
        let is_ok = |life: &Life| {
            life.nodes_that(|machine| !machine.has_power).into_iter().for_each(|node| life.apply(Fault::PowerOn(node)));
            life.site.situation().state().0 == SystemState::Ok
        };
        if !life.follow_advice(is_ok) {
            life.broken("advice-leads-to-redundancy", "the state does not become `ok`".into());
        }
        life.violations.extend(checker::second_active_nodes(&life.site));
        life
    }

    fn broken(&mut self, rule: &'static str, text: String) {
        self.log.push(format!("BROKEN {rule}"));
        self.violations.push(Violation { rule, text });
    }
    fn apply(&self, fault: Fault) {
        self.site.model.write().apply(fault);
    }
    fn nodes_that(&self, is_wanted: impl Fn(&Machine) -> bool) -> Vec<String> {
        self.site
            .system
            .shape
            .members()
            .into_iter()
            .filter(|node| is_wanted(self.site.model.read().machine(node)))
            .collect()
    }
    fn server(&self) -> Option<String> {
        self.nodes_that(|machine| checker::resources(machine) == 2).pop()
    }

    /// A node that is neither a standby nor was active last may have old data. Only a person can decide to use it.
    fn can_serve(&self) -> bool {
        let last = self.site.situation().last_active().map(|last| self.site.model.read().machine(last).has_power);
        let is_fit =
            |m: &Machine| m.has_power && (!self.site.system.shape.replicates || m.facts.contains_key("follows"));
        last == Some(true) || !self.nodes_that(is_fit).is_empty()
    }

    fn happen(&mut self, incident: Incident) {
        let members = self.site.system.shape.members();
        let planned = SuggestedCommand::failover(None, None, false);
        match (incident, self.server()) {
            (Incident::ClientWrites(is_replicated), Some(server)) => {
                self.apply(Fault::ByHand(server.clone(), vec![("data".into(), Effect::Write)]));
                self.acknowledged = self.site.model.read().machine(&server).facts.get("data").copied();
                for standby in self.nodes_that(|machine| is_replicated && machine.facts.contains_key("follows")) {
                    self.apply(Fault::ByHand(standby, vec![("data".into(), Effect::CopyFrom(server.clone()))]));
                }
            }
            (Incident::ServiceDies, Some(server)) => {
                self.apply(Fault::ByHand(server, vec![("svc".into(), Effect::Off)]))
            }
            (Incident::PowerOff(node), _) => self.apply(Fault::PowerOff(members[node % members.len()].clone())),
            (Incident::PowerOn(node), _) => self.apply(Fault::PowerOn(members[node % members.len()].clone())),
            (Incident::Failover(mishap), _) => self.command(mishap, |site| site.follow(&planned, &manner())),
            (Incident::FailoverOfColleague(mishap), Some(from)) => {
                let to = members.into_iter().find(|node| *node != from).expect("there are two nodes");
                self.command(mishap, |site| {
                    site.order_elsewhere(&Order::Failover { from, to, unplanned: false }, &manner())
                });
            }
            (Incident::FailoverOfNeighbour(mishap), _) => {
                let before = self.view_of(&self.site);
                self.with_mishap(mishap, || self.neighbour.follow(&planned, &manner()));
                self.judge_apart(before, self.view_of(&self.site));
            }
            (Incident::Unlock, _) => {
                for node in members {
                    self.command(Mishap::None, |site| site.follow(&SuggestedCommand::Unlock(node), &manner()));
                }
            }
            (Incident::Advice(mishap), _) => {
                for advice in self.site.advice().into_iter().take(1) {
                    self.log.push(format!("  {}", advice.command));
                    self.command(mishap, |site| site.follow(&advice.command, &manner()));
                }
            }
            (_, None) => {}
        }
    }

    fn with_mishap(&self, mishap: Mishap, work: impl FnOnce()) {
        let model = &self.site.model;
        match mishap {
            Mishap::None => {}
            Mishap::Fails(moment) => model.write().schedule(moment, Fault::Commands(Behaviour::FailsBeforeEffect, 3)),
            Mishap::Killed(moment) => model.write().schedule(moment, Fault::Kill),
        }
        work();
        let mut cluster = model.write();
        (cluster.faults, cluster.behaviours) = Default::default();
        cluster.advance(Duration::from_secs(30));
    }

    /// What the operator of a system sees.
    fn view_of(&self, site: &Site) -> String {
        let situation = site.situation();
        format!(
            "{:?}",
            (situation.state(), situation.advice(), situation.record.map(|record| (record.active, record.clean_ups)))
        )
    }

    fn judge_apart(&mut self, before: String, after: String) {
        if before != after {
            self.broken("systems-are-apart", format!("the other system had {before}, and has {after}"));
        }
    }

    /// A command for the first system.
    fn command(&mut self, mishap: Mishap, work: impl FnOnce(&Site)) {
        let (before, first) = (self.view_of(&self.neighbour), self.site.invocations.borrow().len());
        let had_power = self.nodes_that(|machine| machine.has_power);
        self.with_mishap(mishap, || work(&self.site));
        let said: String =
            self.site.invocations.borrow()[first..].iter().map(|run| format!("{:?}", run.output)).collect();
        if said.contains("-other") {
            self.broken("systems-are-apart", "a run of the other system is in the way".into());
        }
        if had_power == self.nodes_that(|machine| machine.has_power) {
            self.judge_apart(before, self.view_of(&self.neighbour));
        } else if before != self.view_of(&self.neighbour) && before.contains("Ok") && !said.contains("also stops") {
            self.broken("systems-are-apart", "a fencing has not named the other system".into());
        }
        let is_unplanned = |order: &Order| matches!(order, Order::Failover { unplanned: true, .. });
        let has_named_loss = self.site.invocations.borrow()[first..].iter().any(|run| is_unplanned(&run.run_order));
        if has_named_loss
            || said.contains("WentUnplanned")
            || said.contains("is lost")
            || said.contains("what clients wrote")
        {
            self.acknowledged = None;
        }
        let served = self.server().map(|server| self.site.model.read().machine(&server).facts["data"]);
        if let (Some(has), Some(wanted), true) = (served, self.acknowledged, self.site.system.shape.replicates)
            && has != wanted
        {
            self.acknowledged = None;
            self.broken("no-write-is-lost-unannounced", format!("the active node has {has} instead of {wanted}"));
        }
    }

    fn judge_status(&mut self) {
        let situation = self.site.situation();
        let (state, headline) = (situation.state().0, situation.headline(&|time| time.into()));
        self.log.push(format!("    {state:?}: {headline}; {:?}", situation.remarks));
        let (server, holders) = (self.server(), self.nodes_that(|machine| checker::resources(machine) > 0));
        let is_ready = |m: &Machine| {
            m.has_power
                && checker::resources(m) == 0
                && (!self.site.system.shape.replicates || m.facts.contains_key("follows"))
        };
        let has_temporary = |machine: &Machine| machine.facts.keys().any(|fact| fact.starts_with('t'));
        let says_down = headline.contains(DOWN) || headline.contains("NO SERVICE");
        // The check of the service runs only on the node that should have it.
        let can_ask = !situation.holders().is_empty() || situation.unknown().is_empty();
        let claims = [
            (says_down && server.is_some(), "the service runs"),
            (!says_down && server.is_none() && can_ask, "the service is down"),
            (headline.contains("SPLIT BRAIN") != (holders.len() > 1), "that is not the number of active nodes"),
            ((situation.serves() == Some(Reach::Yes)) != server.is_some(), "the answer of the service is wrong"),
            ((situation.can_take_over() == Some(true)) == self.nodes_that(is_ready).is_empty(), "the standbys differ"),
            (state == SystemState::Ok && !self.nodes_that(has_temporary).is_empty(), "a temporary change is left"),
        ];
        for (_, truth) in claims.into_iter().filter(|(is_false, _)| *is_false) {
            self.broken("headline-is-true", format!("`{headline}`, but {truth}"));
        }
    }

    /// Types the first command that has not been tried in this situation, until the goal is reached.
    fn follow_advice(&mut self, is_reached: fn(&Life) -> bool) -> bool {
        let mut tried: Vec<(String, SuggestedCommand)> = Vec::new();
        for _ in 0..20 {
            if is_reached(self) {
                return true;
            }
            let view = self.view_of(&self.site);
            let mut commands = self.site.advice().into_iter().map(|advice| (view.clone(), advice.command));
            let Some((view, command)) = commands.find(|pair| !tried.contains(pair)) else { break };
            self.log.push(format!("  {command}"));
            self.command(Mishap::None, |site| site.follow(&command, &manner()));
            self.judge_status();
            tried.push((view, command));
        }
        false
    }
}
