//! A story with two systems that move as one: a database, and an application that needs it on its own node.

use super::checker::{self, Violation};
use super::operator::Operator;
use super::site::{Manner, Order, Process, Run, Site, System, decide};
use super::story::{Recovery, Story};
use super::transcript;
use hawiz_control::application::{self, in_order, select};
use hawiz_control::resume::require_active;
use hawiz_core::plan::application::Part;
use hawiz_core::plan::{Gate, Identity, Phase, Plan, StepKind};
use hawiz_core::question::{AnswerRecord, Prompter, Question};
use hawiz_core::records::event::Verdict;
use hawiz_engine::{Coordinator, has_moved, roll_back_together, run_together};
use hawiz_model::{Cause, Client, Command, Device, Effect, Entry, Fault, Happening};
use hawiz_playbook::planner::FailoverRequest;
use std::rc::Rc;
use std::time::Duration;

pub struct Application {
    /// The database first.
    sites: [Rc<Site>; 2],
    /// The fact that says that each one runs.
    services: [&'static str; 2],
    runs: Vec<Rc<Run>>,
    pub violations: Vec<Violation>,
    pub has_rolled_back: bool,
}

impl Coordinator for Operator {
    fn turn(&mut self, _: usize) {}
    fn decide(&mut self, _: &[(usize, Question)]) -> AnswerRecord {
        let (stage, digest, lines, view) = Default::default();
        self.ask(&Question::Gate { stage, gate: Gate::Ask, digest, lines, view })
    }
}

impl Application {
    /// The checker knows the facts of `system`, which is the database or the application.
    pub fn play(story: &Story, system: &Rc<System>, neighbour: &Rc<System>, is_database: bool) -> Application {
        let site = Rc::new(Site::new(system));
        let (order, model) = (story.prepare(&site), site.model.clone());
        model.write().volatile.extend(["naddr".into(), "nsvc".into()]);
        for machine in model.write().machines.values_mut() {
            let same = ["addr", "svc", "data"].map(|fact| Some((format!("n{fact}"), *machine.facts.get(fact)?)));
            machine.facts.extend(same.into_iter().flatten());
        }
        let (mut sites, mut services) =
            ([Rc::clone(&site), Rc::new(Site::on(model, neighbour, Some("n")))], ["svc", "nsvc"]);
        if !is_database {
            sites.reverse();
            services.reverse();
        }
        let mut all = Application { sites, services, runs: Vec::new(), violations: Vec::new(), has_rolled_back: false };
        all.begin(&order, &story.manner);
        for (recovery, manner) in &story.recoveries {
            site.model.write().advance(Duration::from_secs(10));
            all.go_on(if *recovery == Recovery::Rollback { Order::Rollback } else { Order::Resume }, manner);
        }
        // After the choice to go on without a source that runs, the remedy is to stop it.
        if story.has_only_own_faults() && all.runs.iter().all(|run| run.state().unplanned.is_none()) {
            all.restore_service();
        }
        all.violations.extend(checker::promises_of_a_part(&site));
        all.check_order();
        all
    }

    pub fn transcript(&self) -> String {
        format!("== database\n{}== application\n{}", transcript::of(&self.sites[0]), transcript::of(&self.sites[1]))
    }

    /// What the command makes of an order for each system. Both are on one node, so a failover must select both.
    fn orders(&self, order: &Order) -> Vec<Order> {
        let Order::Failover { from, to, unplanned } = order.clone() else { return vec![order.clone(); 2] };
        let request = FailoverRequest { from: Some(from), to: Some(to), unplanned };
        let selected = select(&self.sites.each_ref().map(|site| site.placement()), &request).expect("both can move");
        assert_eq!(selected.len(), 2, "{selected:?}");
        let own = |(_, order)| match order {
            application::Order::Failover { from: Some(from), to: Some(to), unplanned } => {
                Order::Failover { from, to, unplanned }
            }
            other => panic!("{request:?} has become {other:?}"),
        };
        selected.into_iter().map(own).collect()
    }

    fn begin(&mut self, order: &Order, manner: &Manner) {
        let identity = |site: &Rc<Site>, name: &str| {
            let part = Some(Part { name: name.into(), application: "one".into(), needs: Vec::new() });
            Identity { part, ..site.system.identity.clone() }
        };
        let together = vec![identity(&self.sites[0], "db"), identity(&self.sites[1], "app")];
        let run = |((site, own), order): ((&Rc<Site>, &Identity), &Order)| {
            let plan = Plan::clone(&site.new_run(order, manner)?.plan);
            let mut plan = Plan { identity: Some(own.clone()), together: together.clone(), ..plan };
            // The model reads only scripts. As an operation, the copy runs while the next system stops.
            let handover = plan.stages.iter_mut().filter(|stage| stage.phase == Some(Phase::Handover));
            for step in handover.flat_map(|stage| &mut stage.steps) {
                if let StepKind::Change(change) = &mut step.what {
                    change.kind = "folder-send".into();
                }
            }
            for instead in plan.failover.iter_mut().filter_map(|failover| failover.instead.as_mut()) {
                (instead.identity, instead.together) = (Some(own.clone()), together.clone());
            }
            Some(site.run_of(order, Rc::new(plan)))
        };
        self.runs = self
            .sites
            .iter()
            .zip(&together)
            .zip(&self.orders(order))
            .map(run)
            .collect::<Option<_>>()
            .unwrap_or_default();
        if let Some(first) = self.runs.first() {
            self.invoke(&in_order(&first.plan.procedure, vec![0, 1]), order, manner, None);
        }
    }

    /// `resume` or `rollback`.
    fn go_on(&mut self, order: Order, manner: &Manner) {
        let Some(first) = self.runs.first() else { return };
        let members = in_order(&first.plan.procedure, vec![0, 1]);
        let runs = Vec::from_iter(members.iter().map(|at| Rc::clone(&self.runs[*at])));
        let Some(next) = decide(&runs, &order) else { return };
        if next
            .must_be_active
            .iter()
            .all(|at| require_active(&runs[*at].plan, &self.sites[members[*at]].placement()).is_ok())
        {
            let moved = next.moved.map(|at| runs[at].plan.system_name().into());
            let members = Vec::from_iter(next.systems.iter().map(|at| members[*at]));
            self.invoke(&members, if next.is_undo { &Order::Rollback } else { &Order::Resume }, manner, moved);
        }
    }

    fn invoke(&mut self, members: &[usize], order: &Order, manner: &Manner, moved: Option<String>) {
        let (model, Manner { has_terminal, choices, .. }) = (self.sites[0].model.clone(), manner.clone());
        let client = Client::new(&model);
        let process = |at: &usize| Process::new(&self.sites[*at], &self.runs[*at], order, manner, client.beside());
        let mut processes = Vec::from_iter(members.iter().map(process));
        let mut coordinator = Operator { model, client: client.clone(), has_terminal, choices, asked: 0 };
        let engines = processes.iter_mut().map(Process::engine).collect();
        let results = match order {
            Order::Rollback => roll_back_together(engines, &mut coordinator),
            _ => run_together(engines, moved, &mut coordinator).into_iter().map(Some).collect(),
        };
        processes.into_iter().zip(results).for_each(|(process, result)| process.end(result));
        let is_undone = self.runs.iter().any(|run| matches!(run.state().finished, Some((Verdict::RolledBack, _))));
        self.has_rolled_back |= is_undone && *order != Order::Rollback;
        if is_undone && self.runs.iter().any(|run| run.plan.failover.is_some() && has_moved(&run.plan, &run.state())) {
            self.violations.push(Violation { rule: "undone-for-all-or-none", text: format!("after {order:?}") });
        }
    }

    /// Without further faults, `resume` ends with both systems on one node, unless a step cannot be undone.
    fn restore_service(&mut self) {
        let model = self.sites[0].model.clone();
        model.write().faults.clear();
        model.write().behaviours.clear();
        model.write().apply(Fault::Device(Device::Works));
        let serves = || {
            let has_all = |node: &&str| {
                ["addr", "svc", "naddr", "nsvc"].iter().all(|it| model.read().machine(node).facts.contains_key(*it))
            };
            ["a", "b"].iter().any(has_all)
        };
        for _ in 0..2 {
            self.go_on(Order::Resume, &Manner { has_terminal: true, ..Manner::default() });
        }
        if !serves() {
            self.violations.push(Violation { rule: "resume-restores-service", text: "no node has both".into() });
        }
    }

    /// hawiz starts the application only on a node with the database, and stops the database only on a node without the
    /// application. It need not know what a fault has changed.
    fn check_order(&mut self) {
        let (cluster, [database, application]) = (self.sites[0].model.read(), self.services);
        let ids = Vec::from_iter(self.runs.iter().map(|run| run.state().run));
        let is_own = |run: &String| ids.contains(run);
        for (at, Entry { node, what, .. }) in cluster.history.iter().enumerate() {
            let Happening::Started { claim, command: Command::Change { effects, .. }, .. } = what else { continue };
            let left_by_hawiz = |fact: &str| {
                let last = cluster.history[..at].iter().rev().find_map(|entry| match &entry.what {
                    Happening::Changed { fact: name, value, by } if name == fact && entry.node == *node => {
                        Some((value, by))
                    }
                    _ => None,
                });
                let had_it = self.sites[0].invocations.borrow()[0].before[node].facts.contains_key(fact);
                match last {
                    Some((value, Cause::Step(claim))) => is_own(&claim.run).then_some(value.is_some()),
                    Some((value, _)) => (value.is_some() == had_it)
                        .then_some(had_it)
                        .filter(|_| at_start_only(&cluster.history[..at], node, fact)),
                    None => Some(had_it),
                }
            };
            let does = |fact: &str, effect: Effect| is_own(&claim.run) && effects.contains(&(fact.into(), effect));
            let broken = if does(application, Effect::On) && left_by_hawiz(database) == Some(false) {
                "nothing-starts-before-what-it-needs"
            } else if does(database, Effect::Off) && left_by_hawiz(application) == Some(true) {
                "nothing-stops-before-what-needs-it"
            } else {
                continue;
            };
            self.violations.push(Violation { rule: broken, text: format!("{} on {node}", claim.step) });
        }
    }
}

/// Whether only the beginning of the story has changed the fact.
fn at_start_only(history: &[Entry], node: &str, fact: &str) -> bool {
    let changes = |entry: &&Entry| matches!(&entry.what, Happening::Changed { fact: name, .. } if name == fact && entry.node == node);
    history.iter().filter(changes).all(|entry| entry.at.is_zero())
}
