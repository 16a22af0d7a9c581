//! The commands of hawiz on the model: plans them with the planner, runs them with the engine, and keeps their journals.

use super::operator::Operator;
use super::playbook::Shape;
use hawiz_control::advice::Advice;
use hawiz_control::advice::clean_up::Remedy;
use hawiz_control::application::Placement;
use hawiz_control::clean_up::{self, Closing};
use hawiz_control::precheck::{Precheck, commands_of_advice};
use hawiz_control::resume::{self, Continuation, Direction, RecordedRun};
use hawiz_control::survey::{StoredRun, Survey};
use hawiz_control::{Nodes, Situation, reachable_nodes, source_and_target};
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Identity, Plan, Procedure, SourceFile};
use hawiz_core::problem::{Fatal, Problems};
use hawiz_core::records::event::{Event, Record};
use hawiz_core::records::run_state::RunState;
use hawiz_core::records::system_record::SystemRecord;
use hawiz_core::suggestion::SuggestedCommand;
use hawiz_engine::{Engine, EngineParts, EventSink, RunOptions, RunResult};
use hawiz_model::{Client, Machine, Model};
use hawiz_playbook::planner::{FailoverRequest, FileIndexes, PlanRequest, identify, make_plan};
use hawiz_playbook::playbook::Playbook;
use serde::{Deserialize, Serialize};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    Failover {
        from: String,
        to: String,
        unplanned: bool,
    },
    Activate(String),
    Deactivate(String),
    Rejoin(String),
    /// The undo of a temporary change, by `settle`.
    Undo,
    Resume,
    Rollback,
    Settle,
}

/// By their requests.
type Plans = BTreeMap<String, Option<Rc<Plan>>>;

/// A playbook with its site file, and the plans that were made of them.
pub struct System {
    pub shape: Shape,
    pub playbook_text: String,
    playbook: Playbook,
    site: hawiz_playbook::site::Site,
    files: FileIndexes,
    pub identity: Identity,
    problems: RefCell<Problems>,
    plans: RefCell<Plans>,
}

impl System {
    pub fn new(shape: Shape) -> Rc<System> {
        System::with_text(shape, "")
    }

    /// The same with a check of the service.
    pub fn checked(shape: Shape) -> Rc<System> {
        let step = "[[status.step]]\nname = 'answers'\non = 'target'\ncheck.sh = 'op is addr svc'\n";
        System::with_text(shape, &format!("[[status]]\nstage = 'clients'\nservice = true\n{step}"))
    }

    /// Another system for the same nodes. Its playbook has the same file name, and its facts begin with `n`.
    pub fn neighbour(&self) -> Rc<System> {
        let shape = Shape { extras: Vec::new(), ..self.shape.clone() };
        let text = System::checked(shape.clone()).playbook_text.replace("'System'", "'Neighbour'");
        let own = |text: String, fact: &str| {
            [" ", " +", " -", " ~"]
                .iter()
                .fold(text, |text, sign| text.replace(&format!("{sign}{fact}"), &format!("{sign}n{fact}")))
        };
        System::parse(shape, ["addr", "svc", "data", "follows"].into_iter().fold(text, own))
    }

    fn with_text(shape: Shape, more: &str) -> Rc<System> {
        System::parse(shape.clone(), shape.playbook() + more)
    }

    pub fn parse(shape: Shape, playbook_text: String) -> Rc<System> {
        let mut problems = Problems::default();
        let playbook = Playbook::parse("system.toml", &playbook_text, &mut problems);
        let site = hawiz_playbook::site::Site::parse("hawiz.toml", shape.site(), "/".as_ref(), &mut problems);
        let (Some((playbook, playbook_file)), Some((site, site_file))) = (playbook, site) else { panic!("{problems}") };
        let files = FileIndexes { playbook: playbook_file, site: site_file };
        let identity = identify(&playbook, &site, &request(Procedure::Status, None), &playbook.title);
        Rc::new(System {
            identity,
            shape,
            playbook_text,
            playbook,
            site,
            files,
            problems: problems.into(),
            plans: RefCell::default(),
        })
    }

    /// `None`: the plan needs a node that is off.
    fn plan(&self, order: &Order, off: &[String]) -> Option<Rc<Plan>> {
        let (procedure, target, roles) = match order.clone() {
            Order::Failover { from, to, unplanned } => {
                ("failover", None, Some(FailoverRequest { from: Some(from), to: Some(to), unplanned }))
            }
            Order::Activate(node) => ("activate", Some(node), None),
            Order::Deactivate(node) => ("deactivate", Some(node), None),
            Order::Rejoin(node) => ("rejoin", Some(node), None),
            other => unreachable!("{other:?} has no plan"),
        };
        self.plan_of(PlanRequest { roles, off: off.to_vec(), ..request(procedure.into(), target) })
    }

    fn plan_of(&self, request: PlanRequest) -> Option<Rc<Plan>> {
        let key = format!("{:?}", (&request.procedure, &request.target, &request.roles, &request.off));
        let request = PlanRequest { identity: Some(self.identity.clone()), ..request };
        let make = || {
            let problems = &mut self.problems.borrow_mut();
            let plan = make_plan(&self.playbook, &self.site, &request, self.files, problems);
            assert!(plan.is_some() || !request.off.is_empty(), "{request:?}: {problems}");
            problems.list.clear();
            plan.map(Rc::new)
        };
        self.plans.borrow_mut().entry(key).or_insert_with(make).clone()
    }
}

fn request(procedure: Procedure, target: Option<String>) -> PlanRequest {
    let sources = vec![SourceFile { what: "playbook".into(), path: "system.toml".into(), digest: String::new() }];
    PlanRequest { procedure, target, sources, ..PlanRequest::default() }
}

impl hawiz_control::Plans for &System {
    fn playbook(&self) -> &Playbook {
        &self.playbook
    }
    fn site(&self) -> &hawiz_playbook::site::Site {
        &self.site
    }
    fn plan_with(
        &self,
        procedure: Procedure,
        target: Option<String>,
        roles: Option<FailoverRequest>,
        off: &[String],
    ) -> Result<Plan, Fatal> {
        let plan = self.plan_of(PlanRequest { roles, off: off.to_vec(), ..request(procedure, target) });
        plan.map(|plan| Plan::clone(&plan)).ok_or_else(|| Fatal::new(hawiz_core::problem::Exit::Usage, "a node is off"))
    }
}

/// How an operator gives an order.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Manner {
    pub has_terminal: bool,
    /// `--attest` for each node without power.
    pub attests: bool,
    /// The operator tells `settle` that a step was done by hand.
    #[serde(default)]
    pub closes: bool,
    pub choices: Vec<u8>,
    /// `--rollback-after`, for a new run.
    pub limit: Option<Duration>,
}

pub struct Run {
    order: Order,
    pub plan: Rc<Plan>,
    journal: Rc<RefCell<Vec<Event>>>,
    started: String,
}

impl Run {
    pub fn state(&self) -> RunState {
        let mut state = RunState::default();
        self.journal.borrow().iter().for_each(|event| state.apply(event));
        state
    }
}

/// One process of hawiz, as the checker sees it.
pub struct Invocation {
    /// Its number in the model.
    pub number: usize,
    pub order: Order,
    pub run: String,
    /// The order with which the run has begun.
    pub run_order: Order,
    pub attested: Vec<String>,
    /// What it has printed, each event with the length of the model's history at that time.
    pub output: Vec<(usize, Event)>,
    /// `None`: it was killed.
    pub exit: Option<u8>,
    /// Its part of the model's history.
    pub history: std::ops::Range<usize>,
    pub before: BTreeMap<String, Machine>,
    pub after: BTreeMap<String, Machine>,
}

struct Journal {
    model: Model,
    client: Client,
    events: Rc<RefCell<Vec<Event>>>,
    output: Vec<(usize, Event)>,
}

impl EventSink for Journal {
    fn record(&mut self, event: Event) -> Result<(), String> {
        if self.client.is_killed() {
            return Err("hawiz was killed".into());
        }
        self.events.borrow_mut().push(event.clone());
        let is_last = matches!(event, Event::RunFinished { .. });
        let waits_for_disk = !event.is_synced_with_next();
        self.show(event);
        if is_last {
            self.client.mark_ended();
        } else if waits_for_disk {
            self.client.tick();
        }
        Ok(())
    }
    fn show(&mut self, event: Event) {
        if !self.client.is_killed() {
            self.output.push((self.model.read().history.len(), event));
        }
    }
}

/// A system in the model with all its control hosts.
pub struct Site {
    pub system: Rc<System>,
    pub model: Model,
    /// In the order of their ends.
    pub invocations: RefCell<Vec<Invocation>>,
    /// The runs of the first operator.
    runs: RefCell<Vec<Rc<Run>>>,
    /// Those of the second operator.
    foreign_runs: RefCell<Vec<Rc<Run>>>,
    run_count: Cell<usize>,
    /// With one, the ids of its runs have the order of their times, like real ones.
    name: Option<&'static str>,
}

/// What `resume` or `rollback` does with the runs of these systems. `None` if it refuses.
pub fn decide(runs: &[Rc<Run>], order: &Order) -> Option<Continuation> {
    let states = Vec::from_iter(runs.iter().map(|run| run.state()));
    // The operator names no run that a later one has superseded.
    let recorded = runs.iter().zip(&states).map(|(run, state)| RecordedRun {
        id: &state.run,
        plan: run.plan.in_force(state.unplanned.is_some()),
        state,
        verdict: resume::last_verdict(run.journal.borrow().iter()),
        holder: None,
        is_unconfirmed: false,
        superseded_by: None,
    });
    let direction = if *order == Order::Rollback { Direction::RollBack } else { Direction::Run };
    resume::decide(&Vec::from_iter(recorded), direction).ok()
}

fn is_accepted(run: &Rc<Run>, order: &Order) -> bool {
    decide(std::slice::from_ref(run), order).is_some()
}

impl Site {
    pub fn new(system: &Rc<System>) -> Site {
        let model = Model::new(&system.shape.all_nodes(), Rc::new(super::scripts::read));
        model.write().volatile = system.shape.volatile().into_iter().collect();
        Site::on(model, system, None)
    }

    pub fn on(model: Model, system: &Rc<System>, name: Option<&'static str>) -> Site {
        Site {
            name,
            system: Rc::clone(system),
            model,
            invocations: RefCell::default(),
            runs: RefCell::default(),
            foreign_runs: RefCell::default(),
            run_count: Cell::new(1),
        }
    }

    /// Carries out an order of the first operator. Returns `false` if hawiz refuses it before it contacts a node.
    pub fn order(&self, order: &Order, manner: &Manner) -> bool {
        let run = match order {
            Order::Settle => return self.settle(manner),
            Order::Resume | Order::Rollback => self.recorded_run(order),
            _ => self.new_run(order, manner).inspect(|run| self.runs.borrow_mut().push(Rc::clone(run))),
        };
        run.map(|run| self.invoke(&run, order, manner)).is_some()
    }

    /// An order of a second operator, on a control host that does not know the other runs.
    pub fn order_elsewhere(&self, order: &Order, manner: &Manner) {
        if let Some(run) = self.new_run(order, manner) {
            self.invoke(&run, order, manner);
            self.foreign_runs.borrow_mut().push(run);
        }
    }

    /// If the report suggests `resume RUN --from NODE` for a run of the second operator, that run becomes the last one.
    pub fn fetch_suggested_run(&self, report: &str) -> bool {
        let mut foreign = self.foreign_runs.borrow_mut();
        let at = foreign.iter().position(|run| report.contains(&format!("hawiz resume {} --from ", run.state().run)));
        at.map(|at| self.runs.borrow_mut().push(foreign.remove(at))).is_some()
    }

    /// Another control host continues the last run. The nodes' replicas lack the records since the last request.
    pub fn change_control_host(&self) {
        let runs = self.runs.borrow();
        let Some(mut journal) = runs.last().map(|run| run.journal.borrow_mut()) else { return };
        let is_unsent =
            |event: &Event| matches!(event, Event::StepFinished { .. } | Event::UndoFinished { .. } | Event::Looked(_));
        while journal.pop_if(|event| is_unsent(event)).is_some() {}
    }

    fn nodes_without_power(&self, manner: &Manner) -> Vec<String> {
        let is_off = |node: &String| manner.attests && !self.model.read().machine(node).has_power;
        self.system.shape.all_nodes().into_iter().filter(is_off).collect()
    }

    pub fn new_run(&self, order: &Order, manner: &Manner) -> Option<Rc<Run>> {
        let whole = self.system.plan(order, &[])?;
        let off = source_and_target::can_be_left_out(&whole, &self.nodes_without_power(manner));
        // The operator does not attest a node that the plan cannot do without.
        Some(self.run_of(order, self.system.plan(order, &off).unwrap_or(whole)))
    }

    pub fn run_of(&self, order: &Order, plan: Rc<Plan>) -> Rc<Run> {
        let number = self.run_count.replace(self.run_count.get() + 1);
        let time = self.model.read().now.as_millis();
        // The advice compares runs by the time in their ids.
        let run = format!("{time:015}-{}{number}", self.name.unwrap_or("run"));
        let started = Event::RunStarted {
            run: run.clone(),
            format: 1,
            hawiz: String::new(),
            procedure: plan.procedure.to_string(),
            target: plan.target.clone(),
            from: plan.source().map(String::from),
            unplanned: plan.lost_node().is_some(),
            plan: plan.digest.clone(),
            plan_hash: None,
            file_hash: None,
            title: String::new(),
            sources: Vec::new(),
            stages: Vec::new(),
            comment: None,
            marker: run,
        };
        Rc::new(Run {
            order: order.clone(),
            plan,
            journal: Rc::new(vec![started].into()),
            started: self.model.read().utc(),
        })
    }

    /// The run that the operator names: the last one that has changed something or was killed.
    fn recorded_run(&self, order: &Order) -> Option<Rc<Run>> {
        let runs = self.runs.borrow();
        let is_candidate = |run: &&Rc<Run>| run.state().has_changed_anything() || run.state().finished.is_none();
        runs.iter().rev().find(is_candidate).filter(|run| is_accepted(run, order)).cloned()
    }

    fn client(&self) -> Client {
        Client::new(&self.model).with_keys(self.system.identity.keys())
    }

    /// A command that is no run. The faults wait for the next run.
    fn outside_a_run<T>(&self, work: impl FnOnce(&Plan, &mut Nodes) -> T) -> T {
        let faults = std::mem::take(&mut self.model.write().faults);
        let plan = self.system.plan_of(request(Procedure::Status, None)).expect("no node is left out");
        let result = work(&plan, &mut Nodes { client: &mut self.client(), masker: Default::default() });
        self.model.write().faults = faults;
        result
    }

    pub fn placement(&self) -> Placement {
        self.outside_a_run(|plan, nodes| Placement::of_proofs(plan, &nodes.inspect(plan, true), nodes))
    }

    /// What `status` prints.
    pub fn advice(&self) -> Vec<Advice> {
        let mut situation = self.situation();
        self.outside_a_run(|plan, nodes| {
            let (seen, clock) = (&nodes.inspect(plan, true), &self.client());
            Precheck {
                files: &&*self.system,
                nodes,
                seen,
                clock,
                progress: &|_| {},
                deadline: None,
                failed: &mut Default::default(),
            }
            .examine(&mut situation, &commands_of_advice)
        });
        situation.advice()
    }

    pub fn situation(&self) -> Situation {
        let last = self.runs.borrow().iter().rfind(|run| run.state().has_changed_anything()).cloned();
        let run = last.filter(|run| run.state().resumable()).map(|run| {
            let record =
                |event: &Event| Record { seq: 0, utc: run.started.clone(), who: String::new(), event: event.clone() };
            let journal = Some((Plan::clone(&run.plan), run.journal.borrow().iter().map(record).collect()));
            StoredRun {
                id: run.state().run,
                subject: String::new(),
                started: run.started.clone(),
                holder: None,
                journal,
            }
        });
        self.outside_a_run(|plan, nodes| {
            let inspection = &nodes.inspect(plan, true);
            let locks = nodes.client.lock_state(&reachable_nodes(plan, inspection));
            Survey { plan, inspection, locks, run: Ok(run), own_record: self.own_record(), lost: None }
                .situation(&&*self.system, nodes)
        })
    }

    /// The last record in the journals of the first operator.
    fn own_record(&self) -> Option<SystemRecord> {
        let record_in = |event: &Event| match event {
            Event::Registered { register, .. } => Some(register.clone()),
            _ => None,
        };
        self.runs.borrow().iter().rev().find_map(|run| run.journal.borrow().iter().rev().find_map(record_in))
    }

    fn run_named(&self, id: &str) -> Option<Rc<Run>> {
        self.runs.borrow().iter().chain(self.foreign_runs.borrow().iter()).find(|run| run.state().run == id).cloned()
    }

    /// The operator closes what no run can do.
    fn settle(&self, manner: &Manner) -> bool {
        let (clean_ups, mut to_close) = (self.situation().work.clean_ups, Vec::new());
        for clean_up in &clean_ups {
            let undo =
                || self.run_named(&clean_up.run).and_then(|run| clean_up::undo_plan(&run.plan, &run.state(), clean_up));
            let situation = self.situation();
            match situation.remedy(clean_up) {
                Remedy::Run(remedy) => {
                    for procedure in situation.procedures_for(&clean_up.node, remedy) {
                        let order = match procedure {
                            Procedure::Rejoin => Order::Rejoin,
                            Procedure::Activate => Order::Activate,
                            _ => Order::Deactivate,
                        };
                        self.order(&order(clean_up.node.clone()), manner);
                    }
                }
                Remedy::Obstacle(_) => {}
                Remedy::Close(reason) => to_close.push((clean_up.clone(), reason.to_string())),
                Remedy::Step => match undo() {
                    Some(plan) => {
                        let run = self.run_of(&Order::Undo, Rc::new(plan));
                        self.runs.borrow_mut().push(Rc::clone(&run));
                        self.invoke(&run, &Order::Undo, manner);
                    }
                    None if manner.closes => to_close.push((clean_up.clone(), "by hand".into())),
                    None => {}
                },
            }
        }
        let at = self.model.read().utc();
        let close = |plan: &Plan, nodes: &mut Nodes| {
            let reachable = reachable_nodes(plan, &nodes.inspect(plan, true));
            clean_up::close(plan, &reachable, &to_close, nodes, Closing { actor: "operator", at: &at, note: &mut drop })
        };
        !clean_ups.is_empty() && (to_close.is_empty() || self.outside_a_run(close).is_ok())
    }

    /// Types a command. Where the choice is the operator's, the target is the first node that answers.
    pub fn follow(&self, command: &SuggestedCommand, manner: &Manner) {
        let order = match command.clone() {
            SuggestedCommand::Activate { node, .. } => Order::Activate(node),
            SuggestedCommand::Deactivate { node, .. } => Order::Deactivate(node),
            SuggestedCommand::Run { node, .. } => Order::Rejoin(node),
            SuggestedCommand::Settle => Order::Settle,
            SuggestedCommand::Resume(run) => {
                let run = run.and_then(|run| self.run_named(&run)).filter(|run| is_accepted(run, &Order::Resume));
                return run.into_iter().for_each(|run| self.invoke(&run, &Order::Resume, manner));
            }
            SuggestedCommand::Rollback { run, .. } => {
                let run = run.and_then(|run| self.run_named(&run)).filter(|run| is_accepted(run, &Order::Rollback));
                return run.into_iter().for_each(|run| self.invoke(&run, &Order::Rollback, manner));
            }
            SuggestedCommand::Failover { from, to, unplanned, attest } => {
                let search = |_: &Plan, nodes: &mut Nodes| {
                    let (files, request) = (&&*self.system, FailoverRequest { from, to, unplanned });
                    let plan = &source_and_target::plan_of_search(files)?;
                    let inspect =
                        &|plan: &Plan, client: &mut dyn NodeClient| hawiz_engine::inspect::inspect(plan, client, true);
                    let search = source_and_target::Search { files, plan, nodes, inspect, attest: &attest };
                    source_and_target::choose(files, request, Some(search), false)
                };
                let Ok((request, _)) = self.outside_a_run(search) else { return };
                let Some(from) = request.from else { return };
                let answers = |node: &String| *node != from && self.model.read().machine(node).answers();
                let Some(to) = request.to.or_else(|| self.system.shape.members().into_iter().find(answers)) else {
                    return;
                };
                Order::Failover { from, to, unplanned }
            }
            SuggestedCommand::Unlock(node) => {
                return drop(self.outside_a_run(|_, nodes| nodes.client.break_lock(&node, "")));
            }
            SuggestedCommand::TakeOver { run, .. } => {
                let Some(run) = self.run_named(&run).filter(|run| is_accepted(run, &Order::Resume)) else { return };
                self.runs.borrow_mut().push(Rc::clone(&run));
                return self.invoke(&run, &Order::Resume, manner);
            }
            _ => return,
        };
        self.order(&order, manner);
    }

    fn invoke(&self, run: &Run, order: &Order, manner: &Manner) {
        let mut process = Process::new(self, run, order, manner, Client::new(&self.model));
        let engine = process.engine();
        let result = if *order == Order::Rollback { engine.roll_back() } else { engine.run() };
        process.end(Some(result));
    }
}

/// What an engine needs for one invocation.
pub struct Process<'a> {
    site: &'a Site,
    run: &'a Run,
    client: Client,
    nodes: Client,
    operator: Operator,
    journal: Journal,
    secrets: BTreeMap<String, hawiz_core::shell::Value>,
    limit: Option<Duration>,
    invocation: Invocation,
}

impl<'a> Process<'a> {
    pub fn new(site: &'a Site, run: &'a Run, order: &Order, manner: &Manner, client: Client) -> Process<'a> {
        let (model, client, id) = (&site.model, client.with_keys(site.system.identity.keys()), run.state().run);
        if *order == Order::Resume {
            let resumed =
                Event::RunResumed { run: id.clone(), purpose: "resume".into(), hawiz: String::new(), taken: None };
            run.journal.borrow_mut().push(resumed);
        }
        let (Manner { has_terminal, choices, limit, .. }, first) = (manner.clone(), model.read().history.len());
        let events = Rc::clone(&run.journal);
        Process {
            invocation: Invocation {
                number: client.invocation(),
                order: order.clone(),
                run: id,
                run_order: run.order.clone(),
                attested: site.nodes_without_power(manner),
                output: Vec::new(),
                exit: None,
                history: first..first,
                before: model.read().machines.clone(),
                after: BTreeMap::new(),
            },
            journal: Journal { model: model.clone(), client: client.clone(), events, output: Vec::new() },
            operator: Operator { model: model.clone(), client: client.clone(), has_terminal, choices, asked: 0 },
            nodes: client.clone(),
            secrets: BTreeMap::new(),
            site,
            run,
            client,
            limit,
        }
    }

    pub fn engine(&mut self) -> Engine<'_> {
        Engine::new(EngineParts {
            plan: &self.run.plan,
            state: self.run.state(),
            client: &mut self.nodes,
            prompter: &mut self.operator,
            sink: &mut self.journal,
            clock: &self.client,
            interrupts: &self.client,
            secrets: &self.secrets,
            options: RunOptions {
                holder: "operator".into(),
                attest: self.invocation.attested.clone(),
                probe: Duration::from_secs(2),
                attestation_lifetime: Duration::from_secs(600),
                rollback_after: self.limit,
                own_record: self.site.own_record(),
                ..RunOptions::default()
            },
        })
    }

    pub fn end(self, result: Option<RunResult>) {
        let (cluster, output) = (self.site.model.read(), self.journal.output);
        let has_ended = output.iter().any(|(_, event)| matches!(event, Event::RunFinished { .. }));
        self.site.invocations.borrow_mut().push(Invocation {
            output,
            exit: result.filter(|_| has_ended).map(|result| result.exit.code()),
            history: self.invocation.history.start..cluster.history.len(),
            after: cluster.machines.clone(),
            ..self.invocation
        });
    }
}
