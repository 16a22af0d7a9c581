//! Which systems a command concerns, and the plan of each. [`hawiz_control::application`] selects them.

use super::login_prompts::LoginPrompter;
use super::roles::{self, Contact, connect, requested_roles};
use super::{data_gap, readiness};
use crate::cli::{FailoverArgs, InputArgs, RunArgs};
use crate::load::{LoadedFiles, LoadedPlan, LoadedSite};
use hawiz_control::application::{Order, Placement, active_elsewhere, in_order, order_by_name, select, shared_target};
use hawiz_core::plan::{Identity, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::system_record::SystemRecord;
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_nodes::session::Fleet;
use hawiz_playbook::planner::FailoverRequest;

/// What one system has to do.
pub(crate) struct SystemPlan {
    pub files: LoadedFiles,
    pub loaded: LoadedPlan,
    /// The connections that were opened to make the plan.
    pub fleet: Option<Fleet<LoginPrompter>>,
}

#[derive(Default)]
pub(crate) struct RunPlan {
    /// In the order of the run. There is at least one.
    pub systems: Vec<SystemPlan>,
    /// What the operator must know before the question.
    pub notes: Vec<String>,
    /// Those that the nodes had while the systems were selected.
    pub records: Vec<SystemRecord>,
    /// Of a drill.
    pub objector: Option<hawiz_engine::Objector>,
}

impl From<SystemPlan> for RunPlan {
    fn from(system: SystemPlan) -> RunPlan {
        RunPlan { systems: vec![system], ..RunPlan::default() }
    }
}

impl RunPlan {
    pub fn plans(&self) -> Vec<&LoadedPlan> {
        self.systems.iter().map(|system| &system.loaded).collect()
    }

    pub fn identities(&self) -> Vec<Identity> {
        self.systems.iter().map(|system| system.files.identity().clone()).collect()
    }

    /// Makes it a joint run if it is for an application: each plan knows the others.
    pub fn joined(mut self, site: &LoadedSite) -> RunPlan {
        let all = if site.is_application() { self.identities() } else { Vec::new() };
        for plan in self.systems.iter_mut().map(|system| &mut system.loaded.plan) {
            plan.together.clone_from(&all);
            if let Some(unplanned) = plan.failover.as_mut().and_then(|failover| failover.instead.as_mut()) {
                unplanned.together.clone_from(&all);
            }
        }
        self
    }
}

pub(crate) struct Planning<'a> {
    site: &'a LoadedSite,
    contact: Contact,
    attest: &'a [String],
    /// The nodes that are not asked where a system is, such as those that have not answered for another one.
    pub silent: Vec<String>,
    result: RunPlan,
}

impl<'a> Planning<'a> {
    pub fn new(site: &'a LoadedSite, contact: Contact) -> Planning<'a> {
        Planning { site, contact, attest: &[], silent: Vec::new(), result: RunPlan::default() }
    }

    pub fn for_run(site: &'a LoadedSite, args: &'a RunArgs) -> Result<Planning<'a>, Fatal> {
        Ok(Planning { attest: &args.answer.attest, ..Planning::new(site, Contact::for_run(&site.common, args)?) })
    }

    /// Only a procedure that moves the service is a joint run. For any other, each system has a plan of its own.
    pub fn plan(mut self, procedure: &Procedure, roles: &FailoverArgs, inputs: &InputArgs) -> Result<RunPlan, Fatal> {
        let (site, on) = (self.site, inputs.on.as_deref());
        match procedure {
            Procedure::Failover => self.failover(&requested_roles(roles, inputs)?)?,
            Procedure::Activate | Procedure::Deactivate => self.on_one_node(procedure, on)?,
            _ => {
                for system in site.with_procedure(procedure, on)? {
                    let plan =
                        roles::plan_procedure(&site.common, system.files()?, (procedure, on), &self.contact, &[])?;
                    self.result.systems.push(plan);
                }
                return Ok(self.result);
            }
        }
        Ok(self.result.joined(site))
    }

    /// Asks the nodes where a system is.
    pub fn placement(&mut self, files: &LoadedFiles) -> Result<Placement, Fatal> {
        let (contact, mut plan) =
            (self.contact.clone().leaving_drills(), files.make_plan(Procedure::Status, None, None)?);
        (plan.stages, plan.standby, plan.service) = Default::default();
        plan.proof.retain(|proof| !self.silent.contains(&proof.node));
        plan.nodes.retain(|node| !self.silent.contains(&node.name) && plan.all.contains(&node.name));
        let mut fleet = connect(&self.site.common, files, &plan, self.attest, &contact)?;
        let inspection = contact.inspect(&plan, &mut fleet);
        self.silent.extend(inspection.unreachable.keys().cloned());
        let nodes = &mut readiness::nodes(&mut fleet);
        self.result.records.extend(nodes.records(&hawiz_control::reachable_nodes(&plan, &inspection)));
        Ok(Placement::of_proofs(&plan, &inspection, nodes))
    }

    fn placements(&mut self) -> Result<Vec<Placement>, Fatal> {
        self.site.systems.iter().map(|system| self.placement(&system.files()?)).collect()
    }

    /// The systems that a failover moves, each with its index. A single system needs no selection.
    fn orders(&mut self, request: &FailoverRequest) -> Result<Vec<(usize, Order)>, Fatal> {
        if self.site.is_application() && self.contact.nodes {
            return select(&self.placements()?, request);
        }
        self.site.on(request.to.as_deref())?;
        self.site.on(request.from.as_deref())?;
        let systems = self.site.systems.iter().enumerate();
        Ok(systems
            .filter_map(|(at, system)| Some((at, order_by_name(request, |node| system.concerns(node))?)))
            .collect())
    }

    fn failover(&mut self, request: &FailoverRequest) -> Result<(), Fatal> {
        let (site, lost) = (self.site, Vec::from_iter(request.from.clone().filter(|_| request.unplanned)));
        self.silent.clone_from(&lost);
        let mut orders = self.orders(request)?;
        let outermost = orders.last().map(|(at, _)| *at);
        // The first failover chooses the target for all systems with its nodes.
        orders.sort_by_key(|(at, order)| (matches!(order, Order::Activate(_)), *at));
        let mut planned: Vec<(usize, SystemPlan)> = Vec::new();
        for (at, order) in orders {
            let (system, mut chosen) = (&site.systems[at], None);
            let files = if outermost == Some(at) { site.files_as_outermost(system)? } else { system.files()? };
            if !planned.is_empty() {
                let nodes = files.make_plan(Procedure::Status, None, None)?.all;
                chosen = shared_target(&nodes, planned.iter().map(|(_, other)| &other.loaded.plan));
            }
            let plan = match order {
                Order::Failover { from, to, unplanned } => {
                    let roles = FailoverRequest { from, to: to.or(chosen), unplanned };
                    roles::plan_failover(&site.common, files, roles, &self.contact, &system.own_nodes(self.attest))?
                }
                Order::Activate(node) => {
                    let Some(node) = node.or(chosen) else {
                        let text = format!("no node of {} is active, so a failover has no source", system.name());
                        return Err(Fatal::new(Exit::NotReady, text)
                            .hint(Hint::command("to see the next steps", SuggestedCommand::Status)));
                    };
                    let off = system.own_nodes(&[self.attest, &lost].concat());
                    roles::plan_procedure(
                        &site.common,
                        files,
                        (&Procedure::Activate, Some(&node)),
                        &self.contact,
                        &off,
                    )?
                }
            };
            planned.push((at, plan));
        }
        planned.sort_by_key(|(at, _)| *at);
        self.result.systems.extend(planned.into_iter().map(|(_, plan)| plan));
        if self.contact.nodes && self.result.systems.len() > 1 {
            self.result.notes.extend(data_gap::note(&site.common, &self.result.systems, &self.contact)?);
        }
        Ok(())
    }

    /// `activate` or `deactivate`.
    fn on_one_node(&mut self, procedure: &Procedure, on: Option<&str>) -> Result<(), Fatal> {
        let site = self.site;
        // This machine may be a node of only some systems.
        let targets = site.systems.iter().map(|system| system.files()?.target(procedure, on));
        let node = targets.min_by_key(Result::is_err).expect("a site has a system")?.unwrap_or_default();
        let mut systems = in_order(procedure, site.on(Some(&node))?);
        if *procedure == Procedure::Activate && self.contact.nodes && systems.len() > 1 {
            let all = self.placements()?;
            let elsewhere = active_elsewhere(&all, &node);
            let stays = |name: &str| elsewhere.iter().any(|placement| placement.system == name);
            if !systems.iter().all(|system| stays(system.name())) {
                let of_node = elsewhere.iter().filter(|placement| placement.nodes.contains(&node));
                self.result.notes.extend(of_node.map(|placement| placement.describe() + ", and stays"));
                systems.retain(|system| !stays(system.name()));
            }
        }
        for system in systems {
            let (files, attest) = (system.files()?, system.own_nodes(self.attest));
            let plan = roles::plan_procedure(&site.common, files, (procedure, Some(&node)), &self.contact, &attest)?;
            self.result.systems.push(plan);
        }
        Ok(())
    }
}
