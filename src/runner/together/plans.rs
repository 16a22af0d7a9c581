//! Which systems of an application a command concerns, and the plan of each.

use super::Member;
use crate::cli::{FailoverArgs, GlobalArgs, InputArgs, RunArgs};
use crate::console::is_interactive;
use crate::load::application::{Application, System};
use crate::load::{self, LoadedFiles, LoadedPlan};
use crate::runner::roles::{self, Contact, attested_off, connect, requested_roles};
use crate::runner::{fencing, readiness};
use crate::ui::layout::time_span;
use hawiz_control::application::{Order, Placement, groups, is_tied, select};
use hawiz_control::diagnosis::time_of_data;
use hawiz_core::plan::{Identity, Plan, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::run_state::RunState;
use hawiz_core::records::system_record::SystemRecord;
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_playbook::planner::FailoverRequest;
use std::time::Duration;

/// What one system has to do.
pub(crate) struct Share {
    pub common: GlobalArgs,
    pub files: LoadedFiles,
    pub loaded: LoadedPlan,
}

#[derive(Default)]
pub(crate) struct Moves {
    /// In the order of the run. There is at least one.
    pub shares: Vec<Share>,
    /// What the operator must know before the question.
    pub notes: Vec<String>,
    /// Those of all systems on the nodes, before the run.
    pub records: Vec<SystemRecord>,
}

impl Share {
    pub(crate) fn member<'a>(&'a self, state: &'a RunState) -> Member<'a> {
        let LoadedPlan { plan, answers, way_back, site_folder, .. } = &self.loaded;
        Member { common: &self.common, plan, state, answers, way_back: way_back.as_ref(), site_folder }
    }
}

impl Moves {
    /// Lets each plan know the others.
    pub(crate) fn joined(mut self) -> Moves {
        let all: Vec<Identity> = self.shares.iter().map(|share| share.files.identity().clone()).collect();
        for plan in self.shares.iter_mut().map(|share| &mut share.loaded.plan) {
            plan.together.clone_from(&all);
            let instead = plan.failover.iter_mut().filter_map(|failover| failover.instead.as_mut());
            instead.for_each(|plan| plan.together.clone_from(&all));
        }
        self
    }
}

/// Where a system is. A node in `silent` is not asked, and one that does not answer is added.
pub(crate) fn place(
    (common, files): (&GlobalArgs, &mut LoadedFiles),
    args: &RunArgs,
    silent: &mut Vec<String>,
    records: &mut Vec<SystemRecord>,
) -> Result<Placement, Fatal> {
    let (contact, mut plan) =
        (Contact::for_run(common, args)?.leaving_drills(), files.make_plan(Procedure::Status, None, None)?);
    (plan.stages, plan.standby, plan.service) = Default::default();
    plan.proof.retain(|proof| !silent.contains(&proof.node));
    plan.nodes.retain(|node| !silent.contains(&node.name) && plan.all.contains(&node.name));
    let mut fleet = connect(common, files, &plan, &args.answer.attest, &contact)?;
    let inspection = contact.inspect(&plan, &mut fleet);
    silent.extend(inspection.unreachable.keys().cloned());
    let nodes = &mut readiness::nodes(&mut fleet);
    records.extend(nodes.records(&hawiz_control::reachable_nodes(&plan, &inspection)));
    Ok(Placement::of_proofs(&plan, &inspection, nodes))
}

fn places(
    application: &Application,
    args: &RunArgs,
    lost: Option<String>,
    moves: &mut Moves,
) -> Result<Vec<Placement>, Fatal> {
    let mut silent = Vec::from_iter(lost);
    let place = |system: &System| {
        let mut files = load::files(system.turn(), &args.set)?;
        place((system.turn(), &mut files), args, &mut silent, &mut moves.records)
    };
    application.systems.iter().map(place).collect()
}

pub(crate) fn plan_failover(application: &Application, roles: &FailoverArgs, args: &RunArgs) -> Result<Moves, Fatal> {
    let (request, mut moves) = (requested_roles(roles, &args.set)?, Moves::default());
    let args = &RunArgs { set: InputArgs { on: None, ..application.inputs(&args.set)? }, ..args.clone() };
    let mut orders = match args.offline {
        true => orders_by_files(application, &request)?,
        false => {
            let lost = request.from.clone().filter(|_| request.unplanned);
            select(&places(application, args, lost, &mut moves)?, &request)?
        }
    };
    let outermost = orders.last().map(|(at, _)| application.systems[*at].name.clone());
    // The first failover chooses the target for all systems with its nodes.
    orders.sort_by_key(|(at, order)| (matches!(order, Order::Activate(_)), *at));
    let mut shares: Vec<(usize, Share)> = Vec::new();
    for (at, order) in orders {
        let system = &application.systems[at];
        let common = GlobalArgs { outermost: outermost.clone(), ..system.turn().clone() };
        let (mut files, contact) = (load::files(&common, &args.set)?, Contact::for_run(&common, args)?);
        let attest = Vec::from_iter(args.answer.attest.iter().filter(|node| system.has_node(node)).cloned());
        let mut own = files.make_plan(Procedure::Status, None, None)?.all;
        own.sort();
        let has_its_nodes =
            |plan: &&Plan| plan.all.len() == own.len() && plan.all.iter().all(|node| own.contains(node));
        let chosen =
            shares.iter().map(|(_, share)| &share.loaded.plan).find(has_its_nodes).and_then(|it| it.target.clone());
        let loaded = match order {
            Order::Failover { from, to, unplanned } => {
                let roles = FailoverArgs { from, to: to.or(chosen), unplanned };
                let mut loaded = roles::make_plan(&common, &mut files, &roles, &args.set, &contact, &attest)?.0;
                if !args.dryrun && !args.answer.yes && !is_interactive() {
                    loaded.way_back = roles::way_back(&mut files, &loaded.plan);
                }
                let is_tested = |(_, other): &(usize, Share)| other.loaded.plan.describe() == loaded.plan.describe();
                if !args.dryrun && (unplanned || !shares.iter().any(is_tested)) {
                    fencing::ask_devices(&common, &files, &mut loaded, &attest)?;
                }
                loaded
            }
            Order::Activate(node) => {
                let Some(node) = node.or(chosen) else {
                    let text = format!("no node of {} is active, so a failover has no source", system.name);
                    return Err(Fatal::new(Exit::NotReady, text)
                        .hint(Hint::command("see what helps", SuggestedCommand::Status)));
                };
                let lost = request.from.iter().filter(|node| request.unplanned && system.has_node(node)).cloned();
                let attest = Vec::from_iter(attest.into_iter().chain(lost));
                files.off =
                    attested_off(&common, &mut files, (&Procedure::Activate, Some(&node), None), &attest, &contact)?;
                files.load_plan(Procedure::Activate, Some(node), None)?
            }
        };
        shares.push((at, Share { common, files, loaded }));
    }
    shares.sort_by_key(|(at, _)| *at);
    moves.shares = shares.into_iter().map(|(_, share)| share).collect();
    if !args.offline {
        moves.notes.extend(gap(&mut moves.shares, args)?);
    }
    Ok(moves.joined())
}

/// Without the nodes, each system moves that has those of the command line.
fn orders_by_files(application: &Application, request: &FailoverRequest) -> Result<Vec<(usize, Order)>, Fatal> {
    let FailoverRequest { from, to, unplanned } = request.clone();
    application.on(to.as_deref())?;
    application.on(from.as_deref())?;
    let order = |(at, system): (usize, &System)| {
        let to = to.clone().filter(|to| system.has_node(to));
        let is_meant = from.as_ref().map_or(to == request.to, |from| system.has_node(from));
        is_meant.then(|| (at, Order::Failover { from: from.clone(), to, unplanned }))
    };
    Ok(application.systems.iter().enumerate().filter_map(order).collect())
}

/// Each system is copied in its own way, so their data are of different times.
fn gap(shares: &mut [Share], args: &RunArgs) -> Result<Option<String>, Fatal> {
    let mut times = Vec::new();
    for Share { common, files, loaded } in shares.iter_mut().filter(|share| share.loaded.plan.lost_node().is_some()) {
        let (plan, contact) = (&loaded.plan, Contact::for_run(common, args)?.leaving_drills());
        let mut fleet = connect(common, files, plan, &[], &contact)?;
        let time = time_of_data(files, plan.target.as_deref().unwrap_or_default(), &mut readiness::nodes(&mut fleet));
        times.extend(time.map(|time| (plan.system_name(), time)));
    }
    Ok(describe_gap(&times))
}

fn describe_gap(times: &[(&str, Option<i64>)]) -> Option<String> {
    times.get(1)?;
    let moment = |time: i64| {
        let time = chrono::DateTime::from_timestamp(time, 0).unwrap_or_default().with_timezone(&chrono::Local);
        time.format("%Y-%m-%d %H:%M:%S").to_string()
    };
    let of_system =
        |(system, time): &(&str, Option<i64>)| format!("{system} {}", time.map_or("unknown".into(), moment));
    let each = Vec::from_iter(times.iter().map(of_system)).join(", ");
    let gap = match times.iter().map(|(_, time)| *time).collect::<Option<Vec<i64>>>() {
        Some(known) => {
            let (oldest, newest) = (*known.iter().min()?, *known.iter().max()?);
            let span = time_span(Duration::from_secs(newest.abs_diff(oldest)));
            format!("GAP of {span}: what was written after {}", moment(oldest))
        }
        None => "The GAP is not known: what was written last".into(),
    };
    Some(format!("The newest data that has arrived: {each}. {gap} may be in one system and missing in another."))
}

/// `activate` in the order of the site file, and `deactivate` in the reverse one.
pub(crate) fn plan_procedure(application: &Application, procedure: &Procedure, args: &RunArgs) -> Result<Moves, Fatal> {
    let (args, mut moves) = (&RunArgs { set: application.inputs(&args.set)?, ..args.clone() }, Moves::default());
    let target = |system: &System| load::target(&load::files(system.turn(), &args.set)?, procedure, &args.set);
    let targets = Vec::from_iter(application.systems.iter().map(target));
    let node = match targets.iter().flatten().flatten().next() {
        Some(node) => node.clone(),
        None => return targets.into_iter().collect::<Result<Vec<_>, _>>().map(|_| moves),
    };
    let mut systems = application.on(Some(&node))?;
    if *procedure == Procedure::Deactivate {
        systems.reverse();
    } else if !args.offline && systems.len() > 1 {
        // Each system with a route may be where it is.
        let all = places(application, args, None, &mut moves)?;
        let free = groups(&all).into_iter().filter(|group| !is_tied(&all, group)).flatten().map(|at| &all[at]);
        let away = Vec::from_iter(free.filter(|system| system.is_whole && system.place() != Some(&node)));
        let is_away = |system: &&System| away.iter().any(|away| away.system == system.name);
        if !systems.iter().all(is_away) {
            moves
                .notes
                .extend(away.iter().filter(|it| it.nodes.contains(&node)).map(|it| it.describe() + ", and stays"));
            systems.retain(|system| !is_away(system));
        }
    }
    for system in systems {
        let common = system.turn().clone();
        let (mut files, contact) = (load::files(&common, &args.set)?, Contact::for_run(&common, args)?);
        let attest = Vec::from_iter(args.answer.attest.iter().filter(|node| system.has_node(node)).cloned());
        files.off = attested_off(&common, &mut files, (procedure, Some(&node), None), &attest, &contact)?;
        let loaded = files.load_plan(procedure.clone(), Some(node.clone()), None)?;
        moves.shares.push(Share { common, files, loaded });
    }
    Ok(moves.joined())
}

#[cfg(test)]
mod tests {
    use super::describe_gap;

    #[test]
    fn the_gap_begins_with_the_oldest_data_and_is_unknown_if_one_time_is() {
        let text = describe_gap(&[("db", Some(1_800_000_019)), ("wiki", Some(1_800_000_000))]).unwrap();
        assert!(text.contains(":19, wiki ") && text.contains("GAP of 19 s") && text.contains(":00 may be"), "{text}");
        assert!(describe_gap(&[("db", None), ("wiki", Some(1))]).unwrap().contains("GAP is not known"));
        assert_eq!(describe_gap(&[("db", Some(1))]), None);
    }
}
