//! Builds a [`Situation`]. It starts from an inspection of the `status` plan, and adds the system record, locks,
//! unfinished runs and service checks.
//!
//! Invariant: only read-only commands are sent.
//! Invariant: the service is checked regardless of what the nodes report.

mod checks;
pub(crate) mod cluster;
pub mod diagnosis;
mod for_advice;
pub mod lag;
pub(crate) mod open_roles;
mod own_run;

use crate::situation::Lag;
use crate::situation::{Alarm, HeldLock, Node, Role, WaysOn, Work};
use crate::verdict::SystemState;
use crate::{Nodes, Plans, Situation, reachable_nodes};
use hawiz_core::node_client::{Lock, closed};
use hawiz_core::plan::{
    Location, Look, LookAnswer, Plan, Procedure, Reach, ServiceAnswer, ServiceChecks, Step, StepKind,
};
use hawiz_core::records::event::{LookTaken, Outcome, PeerStatus, Record};
use hawiz_core::records::neighbours;
use hawiz_core::records::redundancy::{MemberState, exclude_diverged};
use hawiz_core::records::run_state::{RunState, check_name};
use hawiz_core::records::system_record::SystemRecord;
use hawiz_engine::inspect::{self, Inspection};
use hawiz_playbook::playbook::Playbook;
use own_run::own_run;

/// More standbys are not asked for their lag.
const MAX_LAGS: usize = 5;

/// The last run of this control host, if it is not finished.
pub struct StoredRun {
    pub id: String,
    pub subject: String,
    /// UTC, RFC 3339.
    pub started: String,
    pub holder: Option<String>,
    /// `None` if it cannot be read.
    pub journal: Option<(Plan, Vec<Record>)>,
}

pub struct Survey<'a> {
    /// Of `status`.
    pub plan: &'a Plan,
    pub inspection: &'a Inspection,
    /// Of the [`reachable_nodes`].
    pub locks: Vec<Lock>,
    /// The error: why the runs cannot be read.
    pub run: Result<Option<StoredRun>, String>,
    /// The last record that a run of this control host has written. It is needed only if a node is silent.
    pub own_record: Option<SystemRecord>,
    /// The nodes that their peers do not reach either, and the plan for their service: see [`inspect::with_connect_limit`].
    pub lost: Option<(Vec<String>, &'a Plan)>,
}

impl Survey<'_> {
    pub fn situation(mut self, files: &dyn Plans, nodes: &mut Nodes) -> Situation {
        let (plan, reachable) = (self.plan, reachable_nodes(self.plan, self.inspection));
        let greetings = reachable.iter().zip(nodes.client.greet_all(&reachable));
        let greetings: Vec<_> = greetings.filter_map(|(node, greeting)| Some((node, greeting.ok()?))).collect();
        let records: Vec<_> = greetings.iter().flat_map(|(_, greeting)| &greeting.registers).collect();
        // Then the record and the standby's copy are those of the other system.
        let has_namesake = plan.system().is_some_and(|system| neighbours::namesake(&system, &records).is_some());
        let record = plan.system().map(|system| system.record(&records));
        let mut situation = Situation {
            checks: (!plan.exclusive).then(|| self.checks()),
            record: record.filter(|record| record.epoch > 0 && !has_namesake),
            is_replicated: plan.is_replicated(),
            has_probe: plan.probe().is_some(),
            moves_address: plan
                .proof
                .iter()
                .flat_map(|proof| &proof.steps)
                .any(|step| all_looks(step, |look| look.kind.checks_address())),
            has_other_setup: self.has_other_setup(files.playbook()),
            has_findings: !self.false_checks(files.playbook(), |_| true).is_empty(),
            differs_for_clients: self.differs_for_clients(files.playbook()),
            filtered: match self.nodes_with_fault(files.playbook(), "logs-all").is_empty() {
                true => self.nodes_with_fault(files.playbook(), "unfiltered"),
                false => Vec::from_iter(self.plan.nodes.iter().map(|node| node.name.clone())),
            },
            misconfigured: self.nodes_with_fault(files.playbook(), "next-start"),
            alarms: self.alarms(files.playbook()),
            repairs: self.repairs(files.playbook()),
            procedures: files.playbook().procedures.iter().map(|(name, _)| name.as_str().into()).collect(),
            has_roles: files.playbook().roles().is_some(),
            system: plan.part_name().map(String::from),
            ..Situation::default()
        };
        self.find_work(&mut situation, &reachable);
        self.add_own_record(&mut situation);
        situation.nodes =
            self.inspection.proof.iter().map(|(name, status)| self.node(name, status, files.playbook())).collect();
        // A run that fences locks the control host too. Its own lock matters only if it must be given up.
        if files.site().nodes.iter().any(|(_, node)| !node.fence.is_empty()) {
            let (here, run) = (["here".to_string()], situation.work.run.as_ref().map(|run| &run.id));
            let mut locks = held_locks(&here, &nodes.client.lock_state(&here), run);
            locks.retain(|lock| !lock.is_own || situation.may_have_lost_target());
            situation.work.locks.extend(locks);
        }
        for node in &mut situation.nodes {
            node.is_new = greetings.iter().any(|(name, greeting)| **name == node.name && greeting.identity.is_none());
            if has_namesake && matches!(node.role, Role::Standby | Role::NoStandby { .. }) {
                (node.role, node.evidence) = (Role::Inactive, "reachable".into());
            }
        }
        // The checks have said all about a healthy system, and monitoring asks for that often.
        if situation.state().0 != SystemState::Ok {
            situation.data = nodes.probe(plan, self.inspection);
        }
        self.find_members(&mut situation);
        self.find_strays(&mut situation, nodes);
        // If no node has the service, the one that should have it is asked for.
        let last = situation.last_active().filter(|_| situation.holders().len() != 1);
        let asked = last.or(situation.holders().first().copied()).or(situation.unknown().first().copied());
        situation.service = self.ask_service(asked.or(plan.all.first().map(String::as_str)), nodes);
        self.find_missing_parts(&mut situation, files, nodes);
        if let (SystemState::NoService, Some(node)) = (situation.state().0, situation.active_node()) {
            let plan = files.plan(Procedure::Activate, Some(node.into()));
            let can_help = |step: &Step| can_help_clients(step, &situation);
            situation.lacks_nothing =
                plan.is_ok_and(|plan| inspect::is_in_effect(&plan, can_help, nodes.client, nodes.masker.clone()));
            // A router that is lost looks like a fault of the active node.
            for other in self.plan.nodes.iter().map(|node| &node.name).filter(|name| !self.plan.all.contains(name)) {
                let is_silent = other != "here" && nodes.client.greet(other).is_err();
                let text = format!("{other} cannot be reached, and clients may need it");
                situation.alarms.extend(is_silent.then_some(Alarm { text, ..Alarm::default() }));
            }
        }
        if let ([active], Some(last), false) =
            (&situation.holders()[..], situation.last_active(), situation.work.is_in_progress())
            && *active != last
        {
            let text = format!(
                "hawiz last activated {last}. If {active} was started without hawiz, {last} may have newer data"
            );
            situation.remarks.push(text);
        }
        let may_be_installed = situation.is_replicated || situation.node_in_service().is_some();
        if situation.holders().len() > 1 && may_be_installed && situation.nodes.iter().all(|node| node.is_new) {
            let text = "hawiz has not set these nodes up. After an installation, each runs a server of its own";
            situation.remarks.push(text.into());
        }
        let has_one_holder = situation.holders().len() == 1;
        for node in
            situation.nodes.iter_mut().filter(|node| node.role == Role::Standby && has_one_holder).take(MAX_LAGS)
        {
            node.lag = Lag::of(files, &node.name, nodes);
            if let Some(lag) = node.lag.as_mut().filter(|_| situation.record.is_some() && plan.probe().is_some()) {
                lag.problem = lag.problem.take().or(lag.doubt.take());
            }
            situation.remarks.extend(node.lag.as_ref().and_then(|lag| lag.problem.clone()));
        }
        // The link of a standby may tell why it is not ready.
        if situation.data.is_empty() && situation.bad_lag().is_some() {
            situation.data = nodes.probe(plan, self.inspection);
        }
        for (name, _) in greetings.iter().filter(|(_, greeting)| greeting.has_sandbox) {
            situation.remarks.push(format!("{name} has the sandbox of a drill; `hawiz settle` removes it"));
        }
        let conflicts = neighbours::conflicts(plan, &records);
        situation.has_conflict = !conflicts.is_empty();
        situation.remarks.extend(conflicts.into_iter().map(|conflict| conflict.why));
        situation.remarks.extend(neighbours::left_behind(plan, &records));
        // Before the first setup, much is still missing.
        if plan.exclusive && situation.record.is_some() {
            situation.faults = self.faults(files);
            if situation.state().0 == SystemState::Ok {
                situation.alarms.extend(situation.faults.clone());
            }
        }
        if plan.exclusive && situation.state().0 == SystemState::Ok {
            self.find_unchecked(&mut situation, files.playbook());
        }
        self.prepare_advice(&mut situation, files, nodes);
        situation
    }

    /// A node that was off has missed the failover, and its successor may be the one that is silent now.
    fn add_own_record(&self, situation: &mut Situation) {
        let mut record = situation.record.clone().unwrap_or_default();
        record.add_own(self.own_record.as_ref(), |node| self.inspection.unreachable.contains_key(node));
        if let Some(node) =
            record.last_active().filter(|node| situation.record.as_ref().and_then(|it| it.last_active()) != Some(node))
        {
            situation.remarks.push(format!(
                "{node} was activated last, according to hawiz's records on this machine (run {})",
                record.run
            ));
            situation.record = Some(record);
        }
    }

    fn find_members(&self, situation: &mut Situation) {
        situation.members = self.inspection.members.clone();
        exclude_diverged(&mut situation.members, &situation.data);
        for member in situation.members.iter().filter(|member| member.state == MemberState::Down) {
            for node in situation.nodes.iter_mut().filter(|node| node.name == member.node && node.role == Role::Standby)
            {
                (node.role, node.evidence) =
                    (Role::NoStandby { procedure: Procedure::Rejoin }, member.evidence.clone());
            }
        }
    }

    fn find_work(&mut self, situation: &mut Situation, reachable: &[String]) {
        let record = situation.record.as_ref();
        let is_locked = self.locks.iter().any(|lock| lock.held.is_some());
        // Only the run that has begun a step last can be continued. One that has begun none has left nothing.
        let broken = self.locks.iter().flat_map(|lock| &lock.broken).filter(|lock| lock.has_begun_step);
        let open = broken.map(|lock| &lock.run).chain(record.and_then(|record| record.unfinished.as_ref()));
        let newest = self.locks.iter().filter_map(|lock| lock.last_run.as_ref()).chain(open.clone()).max();
        let is_followed = |id: &str| newest.is_some_and(|newest| is_later(newest, id));
        let mut last = open.filter(|id| !is_superseded(id, record) && !is_followed(id)).max();
        let proof = &self.inspection.proof;
        let is_inactive = |node: &str| proof.contains(&(node.into(), PeerStatus::LookedAt));
        let ways_on = |run: &StoredRun| {
            let of = |(plan, all): &(Plan, Vec<Record>)| WaysOn::of(plan, &RunState::from_records(all), is_inactive);
            run.journal.as_ref().map_or(WaysOn::Both, of)
        };
        if let Ok(run) = &mut self.run {
            // It was killed after the nodes had recorded its end, and no command could end it now.
            let has_ended = |run: &mut StoredRun| {
                record.is_some_and(|record| record.run == run.id && record.unfinished.is_none())
                    && !is_locked
                    && ways_on(run) == WaysOn::NewRun
            };
            if let Some(ended) = run.take_if(has_ended) {
                last = last.filter(|id| **id != ended.id);
            }
            // A run that has left nothing behind needs neither a resume nor a rollback.
            run.take_if(|run| {
                let state = run.journal.as_ref().map(|(_, records)| RunState::from_records(records));
                run.holder.is_none() && state.is_some_and(|state| state.has_left_nothing)
            });
            // The rollback of a `setup` may need a later run first.
            let moves =
                |run: &StoredRun| run.journal.as_ref().is_some_and(|(plan, _)| plan.procedure != Procedure::Setup);
            run.take_if(|run| {
                !is_locked && is_overtaken(run, record) || run.holder.is_none() && moves(run) && is_followed(&run.id)
            });
        }
        let run = self.run.as_ref().ok().and_then(Option::as_ref);
        let mut work = Work { clean_ups: record.map(|r| r.clean_ups.clone()).unwrap_or_default(), ..Work::default() };
        let unknown = reachable.iter().zip(&self.locks).filter(|(_, lock)| !lock.silent);
        situation.remarks.extend(unknown.filter_map(|(node, lock)| Some(closed(node, lock.unknown.as_ref()?).0)));
        let unread =
            self.run.as_ref().err().map(|why| format!("cannot tell whether a run of this host is unfinished: {why}"));
        situation.remarks.extend(unread);
        situation.is_unreadable = !situation.remarks.is_empty();
        work.locks = held_locks(reachable, &self.locks, run.map(|run| &run.id));
        for (node, lock) in reachable.iter().zip(&self.locks) {
            for broken in lock.broken.iter().filter(|broken| Some(&broken.run) == last) {
                situation
                    .remarks
                    .push(format!("run {} was stopped on {node} and not resumed: {}", broken.run, broken.why));
                work.stopped.get_or_insert_with(|| (broken.run.clone(), node.clone()));
            }
        }
        let moving = record.and_then(|record| record.unfinished.as_ref()).filter(|_| run.is_none());
        work.is_moving_elsewhere = moving.is_some();
        if let (Some(id), Some(node), false, None) = (moving, reachable.first(), is_locked, &work.stopped) {
            situation.remarks.push(format!("run {id} is not finished"));
            work.stopped = last.map(|id| (id.clone(), node.clone()));
        }
        work.run = run.map(|run| own_run(run, ways_on(run), self.plan));
        situation.work = work;
    }

    fn node(&self, name: &str, status: &PeerStatus, playbook: &Playbook) -> Node {
        let silence = self.inspection.unreachable.get(name).map(|why| format!("cannot be reached: {why}"));
        let member = self.inspection.members.iter().find(|member| member.node == name);
        let (role, evidence) = match (status, member.map(|member| (member.state, &member.evidence))) {
            (PeerStatus::Active(why), _) => (Role::Active, why.as_str()),
            (PeerStatus::CannotTell(why) | PeerStatus::Alive(why), _) => {
                (Role::Unknown, silence.as_deref().unwrap_or(why))
            }
            (_, Some((MemberState::Standby, evidence))) => (Role::Standby, evidence.as_str()),
            (_, Some((MemberState::Down, evidence))) => {
                let failed = self.checks_with(&self.plan.standby, name, LookAnswer::No);
                // Older playbooks give the check the id of its remedy.
                let id = failed
                    .first()
                    .and_then(|step| step.id.rsplit('/').next())
                    .filter(|id| playbook.procedure(id).is_some());
                let remedy = failed
                    .iter()
                    .find_map(|step| Some(playbook.remedy_of(&step.id)?.procedure))
                    .or(id.map(Procedure::from));
                let procedure = remedy.unwrap_or(Procedure::Rejoin);
                (Role::NoStandby { procedure }, evidence.as_str())
            }
            (_, Some((_, evidence))) => (Role::Inactive, evidence.as_str()),
            (_, None) => (Role::Inactive, "reachable"),
        };
        // The evidence begins with the title of a check, which would read as a finding.
        let is_undecided = matches!(status, PeerStatus::CannotTell(_))
            || role == Role::Inactive && member.is_some_and(|member| member.state == MemberState::Unknown);
        let lead = if is_undecided && silence.is_none() && !evidence.is_empty() { "could not check: " } else { "" };
        let failed = self.checks_with(&self.plan.proof, name, LookAnswer::No);
        let has_address = failed.iter().any(|step| all_looks(step, |look| look.kind.checks_address()));
        Node {
            name: name.into(),
            role,
            has_address,
            has_obstacle: self.has_obstacle(playbook, name),
            has_failed_storage: self.has_failed_storage(playbook, name),
            evidence: format!("{lead}{evidence}"),
            is_silent: silence.is_some(),
            ..Node::default()
        }
    }

    /// The checks of `inactive` or `standby` that have this answer on a node.
    fn checks_with<'p>(&self, all: &'p [hawiz_core::plan::Proof], node: &str, answer: LookAnswer) -> Vec<&'p Step> {
        let has_it = |step: &&Step| self.inspection.looks.iter().any(|l| l.step == step.instance && l.answer == answer);
        all.iter().filter(|proof| proof.node == node).flat_map(|proof| &proof.steps).filter(has_it).collect()
    }

    /// The role of a node that fails `inactive`, if another one has the service. With its evidence, if that differs.
    fn as_stray(&self, node: &str) -> Option<(Role, Option<String>)> {
        let failed = self.checks_with(&self.plan.proof, node, LookAnswer::No);
        let lesser = &self.plan.identity.as_ref()?.lesser;
        if failed.iter().all(|step| step.checks_survivors() || lesser.contains(&check_name(&step.instance, node))) {
            return Some((Role::Stray { follows: false }, None));
        }
        let standby = &self.plan.standby.iter().find(|proof| proof.node == node)?.steps;
        let follows = self.checks_with(&self.plan.standby, node, LookAnswer::Yes).len() == standby.len();
        let said =
            self.inspection.looks.iter().find(|look| standby.first().is_some_and(|step| look.step == step.instance));
        let evidence = said.map(|look| look.evidence.clone()).filter(|text| !text.is_empty());
        // Packages start their units on each node. Some units of a list are not yet the service.
        let stopped = self.checks_with(&self.plan.proof, node, LookAnswer::Yes);
        if follows && failed.iter().all(|step| step.checks_unit() && stopped.iter().any(|other| other.id == step.id)) {
            return Some((Role::Stray { follows: false }, None));
        }
        (follows && failed.iter().all(|step| all_looks(step, |look| look.kind.is_script())))
            .then_some((Role::Stray { follows }, evidence))
    }

    fn find_strays(&self, situation: &mut Situation, nodes: &mut Nodes) {
        let holders: Vec<String> = situation.holders().into_iter().map(String::from).collect();
        let as_stray = |node: &String| match situation.is_newly_installed(node) {
            true => Some((Role::Stray { follows: false }, Some("it runs the service, but was never set up".into()))),
            false => self.as_stray(node),
        };
        let strays: Vec<_> = holders.iter().filter_map(|node| Some((node, as_stray(node)?))).collect();
        // A node may also be what is left of the active one.
        let mut has_served = |node: &String| {
            situation.last_active() == Some(node)
                || self.ask_service(Some(node), nodes).is_none_or(|answer| answer.reach != Reach::No)
        };
        let standbys = hawiz_core::data::writable_standbys(&situation.data, situation.last_active());
        let is_other_active = match holders.len() - strays.len() {
            0 if holders.iter().all(|node| standbys.contains(&node.as_str())) => true,
            0 => !situation.unknown().is_empty() && !holders.iter().any(&mut has_served),
            others => others == 1,
        };
        for (name, (role, evidence)) in strays.into_iter().filter(|_| is_other_active) {
            let node = situation.nodes.iter_mut().find(|node| node.name == *name).expect("it is a holder");
            (node.role, node.evidence) = (role, evidence.unwrap_or_else(|| node.evidence.clone()));
        }
    }

    fn ask_service(&self, node: Option<&str>, nodes: &mut Nodes) -> Option<ServiceAnswer> {
        let silent: Vec<&String> = self.inspection.unreachable.keys().collect();
        let checks = self.plan.service_of(node)?;
        let lost = self.lost.as_ref().filter(|(lost, _)| checks.node.as_ref().is_some_and(|node| lost.contains(node)));
        let plan = lost.map_or(self.plan, |(_, plan)| plan);
        Some(inspect::service_answer(plan, checks, &silent, nodes.client, nodes.masker.clone()))
    }

    /// A check of `inactive` that is true on the active node may be one for what a crash leaves behind. So without standbys
    /// the changes of `activate` tell what is missing.
    fn find_missing_parts(&self, situation: &mut Situation, files: &dyn Plans, nodes: &mut Nodes) {
        let [name] = situation.holders()[..] else { return };
        let (name, work) = (name.to_string(), &situation.work);
        let mut lacking = self.checks_with(&self.plan.proof, &name, LookAnswer::Yes);
        lacking.retain(|step| {
            !self.inspection.looks.iter().any(|look| look.step == step.instance && look.does_not_apply())
        });
        let serves = situation.service.as_ref().is_some_and(|answer| answer.reach == Reach::Yes);
        let journal = self.run.as_ref().ok().and_then(|run| run.as_ref()?.journal.as_ref());
        let is_between =
            work.is_moving_elsewhere || journal.is_some_and(|(plan, all)| is_half_changed(&name, plan, all));
        let mut is_partly = !lacking.is_empty() && (situation.is_replicated || is_between && !serves);
        // An activation may need inputs that `status` does not have.
        if !is_partly
            && !situation.is_replicated
            && !work.is_in_progress()
            && let Ok(plan) = files.plan(Procedure::Activate, Some(name.clone()))
        {
            let is_bookkeeping = |look: &LookTaken| {
                let step = plan.steps().find(|step| step.instance == look.step);
                matches!(step.map(|step| &step.what), Some(StepKind::Change(change)) if change.kind.is_bookkeeping())
            };
            // While the service answers, a script that only may start something is no part of it.
            for look in
                inspect::missing_parts(&plan, !lacking.is_empty() && !serves, nodes.client, nodes.masker.clone())
            {
                is_partly |= !is_bookkeeping(&look);
                let text = format!("{}: `{}` is not in effect: {}", look.node, look.title, look.evidence);
                situation.remarks.push(text.trim_end_matches([':', ' ']).into());
            }
        }
        situation.work.is_half_done = !situation.work.locks.is_empty() && !lacking.is_empty();
        let lacks_only_addresses =
            !lacking.is_empty() && lacking.iter().all(|step| all_looks(step, |look| look.kind.checks_address()));
        let partly = situation.nodes.iter_mut().filter(|node| is_partly && node.name == name);
        partly.for_each(|node| node.role = Role::PartlyActive { lacks_only_addresses });
    }
}

/// `own`: the unfinished run of this control host.
fn held_locks(nodes: &[String], locks: &[Lock], own: Option<&String>) -> Vec<HeldLock> {
    let held = |(node, lock): (&String, &Lock)| {
        let is_own = own.is_some() && lock.run.as_ref() == own;
        Some(HeldLock {
            node: node.clone(),
            holder: lock.held.clone()?,
            run: lock.run.clone(),
            is_own,
            is_of_boot_guard: lock.is_of_boot_guard(),
        })
    };
    nodes.iter().zip(locks).filter_map(held).collect()
}

/// An activation leaves out a silent node. Its scripts on or for a standby that is down do not restore the service either.
fn can_help_clients(step: &Step, situation: &Situation) -> bool {
    let is_script = matches!(&step.what, StepKind::Change(change) if change.kind.is_script());
    let is_absent = |node: &&Node| node.is_silent || is_script && matches!(node.role, Role::NoStandby { .. });
    let is_concerned = |node: &Node| {
        matches!(&step.place, Location::Node(name) if *name == node.name)
            || is_script && step.items.iter().any(|(_, item)| item.to_display() == node.name)
    };
    !situation.nodes.iter().filter(is_absent).any(is_concerned)
}

fn all_looks(check: &Step, is_wanted: impl Fn(&Look) -> bool) -> bool {
    ServiceChecks::looks(check).all(|(_, look)| is_wanted(look))
}

/// Whether another control host has moved the service since. Then the run can neither be resumed nor rolled back.
fn is_overtaken(run: &StoredRun, record: Option<&SystemRecord>) -> bool {
    let is_newer = |record: &SystemRecord| {
        record.unfinished.as_ref() != Some(&run.id)
            && !record.run.is_empty()
            && record.run != run.id
            && record.since >= run.started
    };
    run.holder.is_none()
        && run.journal.as_ref().is_some_and(|(plan, _)| plan.procedure.activates())
        && record.is_some_and(is_newer)
}

/// Whether a later run has finished moving the service.
fn is_superseded(run: &str, record: Option<&SystemRecord>) -> bool {
    record.is_some_and(|record| record.unfinished.is_none() && is_later(&record.run, run))
}

/// The id of a run begins with its time.
fn is_later(run: &str, other: &str) -> bool {
    run.get(..15) > other.get(..15)
}

/// Whether an unfinished run has made only some of its changes on a node.
fn is_half_changed(node: &str, plan: &Plan, records: &[Record]) -> bool {
    let state = RunState::from_records(records);
    let changes: Vec<&Step> =
        plan.steps().filter(|s| s.is_change() && s.place == Location::Node(node.into())).collect();
    let has_started = |s: &&Step| state.steps.get(&s.instance).is_some_and(|s| s.started_attempts() > 0);
    let is_complete = |outcome: &Outcome| !matches!(outcome, Outcome::Failed(_) | Outcome::Unknown(_));
    let all_complete = changes.iter().all(|s| state.outcome(&s.instance).is_some_and(is_complete)) && !state.undoing;
    changes.iter().any(has_started) && !all_complete
}
