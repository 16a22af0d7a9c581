//! A story: an order, up to three faults, and what the operator does afterwards.

use super::checker::{self, Violation};
use super::site::{Manner, Order, Site, System};
use hawiz_core::records::event::{Event, Outcome};
use hawiz_core::records::next_step::NextStep;
use hawiz_core::signal::StopRequest;
use hawiz_model::{Behaviour, Device, Effect, Fault, Link, Moment};
use proptest::prelude::*;
use serde::{Deserialize, Serialize};
use std::rc::Rc;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Start {
    Planned,
    /// The source has lost its power.
    Unplanned,
    /// The source runs, but nothing reaches it.
    CutOff,
    Activate,
    Deactivate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recovery {
    Resume,
    Rollback,
    ResumeElsewhere,
    NewRun,
    Settle,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "StopRequest")]
enum StoredRequest {
    AfterStep,
    BreakOff,
    Leave,
}

/// A fault, before its node is known.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Mishap {
    Commands(Behaviour, usize),
    Kill,
    Signal(#[serde(with = "StoredRequest")] StopRequest),
    /// With `true`, somebody starts the service on the node meanwhile.
    Suspend(u64, bool),
    LinkLost(u64),
    LinkSlow,
    Reboot(u64),
    StaysDown,
    /// The source boots and starts its service. With `true` it stays cut off, and its device falls silent.
    SourceComesBack(bool),
    Device(Device),
    ClockBack,
    SecondFailover,
    SecondActivation,
    StartedByHand,
    ServiceDies,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Story {
    start: Start,
    /// Each with its moment and the number of its node.
    mishaps: Vec<(Moment, Mishap, usize)>,
    pub manner: Manner,
    pub recoveries: Vec<(Recovery, Manner)>,
}

pub struct Played {
    pub site: Rc<Site>,
    pub violations: Vec<Violation>,
}

const fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn manners() -> impl Strategy<Value = Manner> {
    let choices = prop::collection::vec(0..16u8, 0..6);
    (any::<bool>(), prop::bool::weighted(0.7), choices).prop_map(|(has_terminal, attests, choices)| Manner {
        closes: false,
        has_terminal,
        attests,
        choices,
        limit: None,
    })
}

pub fn stories() -> impl Strategy<Value = Story> {
    use {Behaviour::*, Mishap::*, Recovery::*, Start::*};
    let start = prop::sample::select(vec![
        Planned, Planned, Planned, Planned, Unplanned, Unplanned, CutOff, Activate, Deactivate,
    ]);
    let mishap = prop::sample::select(vec![
        Commands(FailsBeforeEffect, 1),
        Commands(FailsBeforeEffect, 1),
        Commands(FailsBeforeEffect, 3),
        Commands(FailsAfterEffect, 1),
        Commands(LacksResult, 2),
        Commands(Hangs, 1),
        Commands(EndsLate(secs(3)), 1),
        Commands(EndsLate(secs(400)), 1),
        Commands(Unstoppable(secs(400)), 1),
        Kill,
        Kill,
        Signal(StopRequest::AfterStep),
        Signal(StopRequest::BreakOff),
        Signal(StopRequest::Leave),
        Suspend(6, true),
        Suspend(400, false),
        LinkLost(5),
        LinkLost(200),
        LinkSlow,
        Reboot(1),
        Reboot(100),
        StaysDown,
        StaysDown,
        SourceComesBack(false),
        SourceComesBack(true),
        Mishap::Device(self::Device::FailsToSwitch),
        Mishap::Device(self::Device::Silent),
        ClockBack,
        SecondFailover,
        SecondActivation,
        StartedByHand,
        ServiceDies,
    ]);
    let requests = prop_oneof![2 => 0..8usize, 1 => 0..40usize];
    let moment = (0..7usize, requests).prop_map(|(commands, requests)| Moment { commands, requests });
    let mishaps = prop::collection::vec((moment, mishap, 0..6usize), 0..=3);
    let recovery = prop::sample::select(vec![Resume, Resume, Rollback, Rollback, ResumeElsewhere, NewRun, Settle]);
    let recoveries = prop::collection::vec((recovery, manners()), 0..=3);
    (start, mishaps, manners(), recoveries).prop_map(|(start, mishaps, manner, recoveries)| Story {
        start,
        mishaps,
        manner,
        recoveries,
    })
}

fn failover(from: &str, to: &str, unplanned: bool) -> Order {
    Order::Failover { from: from.into(), to: to.into(), unplanned }
}

fn starts_service(node: &str) -> Fault {
    Fault::ByHand(node.into(), vec![("addr".into(), Effect::On), ("svc".into(), Effect::On)])
}

impl Story {
    pub fn without_faults(self) -> Story {
        let manner = Manner { attests: true, ..Manner::default() };
        Story { mishaps: Vec::new(), recoveries: Vec::new(), manner, ..self }
    }

    /// Whether the nodes, their links and the operator behave, so that only commands and hawiz itself can fail.
    pub fn has_only_own_faults(&self) -> bool {
        let is_own = |mishap: &Mishap| {
            matches!(mishap, Mishap::Kill | Mishap::Signal(_) | Mishap::Commands(Behaviour::FailsBeforeEffect, _))
        };
        self.start == Start::Planned && self.mishaps.iter().all(|(_, mishap, _)| is_own(mishap))
    }

    /// The faults come later, because two systems have twice as many commands.
    pub fn stretched(mut self, commands: usize) -> Story {
        self.mishaps.iter_mut().for_each(|(moment, ..)| moment.commands += commands);
        self
    }

    /// The same faults in a planned failover without a terminal that returns by itself.
    pub fn with_limit(self, limit: Duration) -> Story {
        let manner = Manner { has_terminal: false, limit: Some(limit), ..self.manner };
        Story { start: Start::Planned, manner, ..self }
    }

    pub fn play(&self, system: &Rc<System>) -> Played {
        let site = Rc::new(Site::new(system));
        let order = self.prepare(&site);
        site.order(&order, &self.manner);
        for (recovery, manner) in &self.recoveries {
            site.model.write().advance(secs(10));
            if *recovery == Recovery::ResumeElsewhere {
                site.change_control_host();
            }
            let next = match recovery {
                Recovery::Resume | Recovery::ResumeElsewhere => &Order::Resume,
                Recovery::Rollback => &Order::Rollback,
                Recovery::NewRun => &order,
                Recovery::Settle => &Order::Settle,
            };
            site.order(next, manner);
        }
        let mut violations = follow_advice(&site);
        violations.splice(0..0, checker::check(&site));
        Played { site, violations }
    }

    /// Sets up the nodes and the faults. Returns the first order.
    pub fn prepare(&self, site: &Rc<Site>) -> Order {
        let nodes = site.system.shape.all_nodes();
        let mut cluster = site.model.write();
        for machine in cluster.machines.values_mut() {
            machine.facts.insert("fit".into(), 1);
        }
        cluster.apply(Fault::ByHand("b".into(), vec![("chief".into(), Effect::On)]));
        cluster.apply(Fault::ByHand("a".into(), vec![("data".into(), Effect::Write)]));
        if self.start != Start::Activate {
            cluster.apply(starts_service("a"));
        }
        match self.start {
            Start::Unplanned => cluster.apply(Fault::PowerOff("a".into())),
            Start::CutOff => cluster.apply(Fault::Link("a".into(), Link::Down)),
            _ => {}
        }
        cluster.advance(secs(60));
        for (moment, mishap, number) in &self.mishaps {
            // The source and the target come more often.
            let node = &nodes[if *number < nodes.len() { *number } else { number % 2 }];
            cluster.faults.extend(faults(site, *mishap, node).into_iter().map(|fault| (*moment, fault)));
        }
        match self.start {
            Start::Planned => failover("a", "b", false),
            Start::Unplanned | Start::CutOff => failover("a", "b", true),
            Start::Activate => Order::Activate("b".into()),
            Start::Deactivate => Order::Deactivate("a".into()),
        }
    }
}

fn faults(site: &Rc<Site>, mishap: Mishap, node: &str) -> Vec<Fault> {
    let members = site.system.shape.members();
    let member = if node == "r" { "a" } else { node };
    let later = |seconds: u64, fault: Fault| Fault::After(secs(seconds), Box::new(fault));
    let second_operator = |order: Order| {
        let site = Rc::downgrade(site);
        let call = move |_: &_| {
            site.upgrade().expect("it plays").order_elsewhere(&order, &Manner { attests: true, ..Manner::default() })
        };
        Fault::Call("a second operator starts", Rc::new(call))
    };
    match mishap {
        Mishap::Commands(behaviour, count) => vec![Fault::Commands(behaviour, count)],
        Mishap::Kill => vec![Fault::Kill],
        Mishap::Signal(request) => vec![Fault::Signal(request)],
        Mishap::Suspend(time, by_hand) => {
            vec![Fault::Suspend(secs(time), by_hand.then(|| starts_service(member)).into_iter().collect())]
        }
        Mishap::LinkLost(time) => {
            vec![Fault::Link(node.into(), Link::Down), later(time, Fault::Link(node.into(), Link::Up))]
        }
        Mishap::LinkSlow => vec![Fault::Link(node.into(), Link::Slow(Duration::from_millis(400)))],
        Mishap::Reboot(time) => vec![Fault::PowerOff(node.into()), later(time, Fault::PowerOn(node.into()))],
        Mishap::StaysDown => vec![Fault::PowerOff(node.into())],
        Mishap::SourceComesBack(false) => {
            vec![Fault::Link("a".into(), Link::Up), Fault::PowerOn("a".into()), starts_service("a")]
        }
        Mishap::SourceComesBack(true) => {
            vec![
                Fault::Link("a".into(), Link::Down),
                Fault::Device(Device::Silent),
                Fault::PowerOn("a".into()),
                starts_service("a"),
            ]
        }
        Mishap::Device(state) => vec![Fault::Device(state)],
        Mishap::ClockBack => vec![Fault::ClockBack(secs(3600))],
        Mishap::SecondFailover => vec![second_operator(failover("a", &members[members.len() - 1], false))],
        Mishap::SecondActivation => vec![second_operator(Order::Activate(member.into()))],
        Mishap::StartedByHand => vec![starts_service(member)],
        Mishap::ServiceDies => vec![Fault::ByHand(member.into(), vec![("svc".into(), Effect::Off)])],
    }
}

/// The faults are over, except that some nodes stay down. If the last run has left the service down or on two nodes, the
/// operator tries the commands that hawiz suggests. They must lead to one active node.
fn follow_advice(site: &Site) -> Vec<Violation> {
    {
        let mut cluster = site.model.write();
        cluster.faults.clear();
        cluster.behaviours.clear();
        cluster.end_hanging_commands();
        cluster.advance(secs(1000));
        cluster.apply(Fault::Device(Device::Works));
        site.system.shape.all_nodes().into_iter().for_each(|node| cluster.apply(Fault::Link(node, Link::Up)));
    }
    if !checker::expects_advice(site) {
        return Vec::new();
    }
    let mut tried: Vec<Suggestion> = Vec::new();
    let mut advice: Vec<Suggestion> = Vec::new();
    let mut followed = Vec::new();
    for _ in 0..16 {
        if checker::serves(&site.model.read().machines) {
            return Vec::new();
        }
        advice.splice(0..0, suggestions(site));
        let last_report = format!("{:?}", site.invocations.borrow().last().and_then(|last| last.output.last()));
        if site.fetch_suggested_run(&last_report) {
            // What was tried concerned another run.
            tried.clear();
        }
        // Without a terminal, a resume first names what has changed since the run, and a login that it has lost.
        let is_worth_trying = |order: &Suggestion| tried.iter().filter(|other| *other == order).count() < 3;
        let Some(order) = advice.iter().find(|order| is_worth_trying(order)).cloned() else { break };
        let mut manner =
            Manner { has_terminal: last_report.contains("on a terminal"), attests: true, ..Manner::default() };
        if undo_by_hand(site) {
            manner = Manner { has_terminal: true, choices: vec![super::operator::UNDONE_BY_HAND; 4], ..manner };
        }
        follow_manual_advice(site, &last_report);
        match &order {
            Suggestion::Order(order) => drop(site.order(order, &manner)),
            Suggestion::Status => {
                let commands = site.advice().into_iter().map(|advice| advice.command);
                // `status` is asked again after each command, until it has nothing new.
                if let Some(command) = commands.into_iter().find(|command| !followed.contains(command)) {
                    site.follow(&command, &manner);
                    followed.push(command);
                    continue;
                }
            }
        }
        tried.push(order);
    }
    if checker::serves(&site.model.read().machines) {
        return Vec::new();
    }
    vec![Violation {
        rule: "advice-restores-service",
        text: format!("the service is not back after {tried:?} and {followed:?}"),
    }]
}

/// Removes the changes whose undo needs a login that has ended. Returns whether hawiz has asked for that.
fn undo_by_hand(site: &Site) -> bool {
    let (invocations, mut is_asked) = (site.invocations.borrow(), false);
    for (_, event) in invocations.last().iter().flat_map(|last| &last.output) {
        if let Event::UndoFinished { step, node, outcome: Outcome::UndoFailed(why), .. } = event
            && why.contains("If the change is gone")
            && let Some(number) = (0..10).find(|number| step.contains(&format!("/step{number}@")))
        {
            site.model.write().apply(Fault::ByHand(node.clone(), vec![(format!("x{number}"), Effect::Off)]));
            is_asked = true;
        }
    }
    is_asked
}

/// Does what hawiz asks the operator to do without a run.
fn follow_manual_advice(site: &Site, report: &str) {
    let mut cluster = site.model.write();
    for node in site.system.shape.members() {
        if report.contains(&format!("on {node} by hand")) {
            cluster.apply(Fault::ByHand(node, vec![("addr".into(), Effect::Off), ("svc".into(), Effect::Off)]));
        }
    }
    for (node, number) in site.system.shape.all_nodes().iter().flat_map(|node| (0..10).map(move |n| (node, n))) {
        for (item, in_title) in [("", ""), ("p", " p"), ("q", " q")] {
            if report.contains(&format!("step{number}{in_title} ({node}): it was already done")) {
                cluster.apply(Fault::ByHand(node.clone(), vec![(format!("x{number}{item}"), Effect::Off)]));
            }
        }
    }
    if report.contains("hawiz unlock") {
        cluster.machines.values_mut().for_each(|machine| machine.locks.clear());
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Suggestion {
    Order(Order),
    /// Do what `hawiz status` advises.
    Status,
}

/// The commands that the last invocation suggests. One that was killed is resumed.
fn suggestions(site: &Site) -> Vec<Suggestion> {
    let invocations = site.invocations.borrow();
    let Some((_, Event::RunFinished { next, .. })) = invocations.last().and_then(|last| last.output.last()) else {
        return vec![Suggestion::Order(Order::Resume)];
    };
    let machines = &site.model.read().machines;
    // Where hawiz leaves the choice to the operator, the node that has least is deactivated.
    let having = machines.iter().filter(|(_, m)| checker::resources(m) > 0).min_by_key(|(_, m)| checker::resources(m));
    let read = |step: &NextStep| {
        let (NextStep::Command { command, .. } | NextStep::Outage { command, .. }) = step else { return None };
        let words: Vec<&str> = command.split(' ').collect();
        let after = |flag: &str| words.iter().position(|word| *word == flag).map(|at| words[at + 1].to_string());
        Some(Suggestion::Order(match *words.get(1)? {
            "status" => return Some(Suggestion::Status),
            "resume" => Order::Resume,
            "rollback" => Order::Rollback,
            "settle" => Order::Settle,
            "activate" => Order::Activate(after("--on").filter(|node| node != "NODE").unwrap_or("b".into())),
            "deactivate" => {
                Order::Deactivate(after("--on").filter(|node| node != "NODE").or(having.map(|(node, _)| node.clone()))?)
            }
            "failover" => {
                let from = after("--from").or(having.map(|(node, _)| node.clone())).unwrap_or("a".into());
                let to = after("--to").unwrap_or("b".into());
                (from != to && to != "NODE").then(|| failover(&from, &to, words.contains(&"--unplanned")))?
            }
            _ => return None,
        }))
    };
    let mut all = Vec::from_iter(next.iter().filter_map(read));
    all.sort_by_key(|suggestion| *suggestion == Suggestion::Status);
    all
}
