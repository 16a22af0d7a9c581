//! `hawiz drill --live`: a planned failover and the way back. Each is a run of its own, so `resume` and `rollback` work as ever.
//!
//! Invariant: the way back begins only after a failover that has ended well, and with all checks of a failover.
//! Invariant: the one answer covers only plain gates of stages with changes. A gate about a loss is never passed by it.

use super::members::Members;
use super::objections;
use crate::cli::{FailoverArgs, GlobalArgs, RunArgs};
use crate::console::{CommandResult, warn};
use crate::load::{LoadedPlan, LoadedSite};
use crate::runner::last_proof::TestKind;
use crate::runner::plans::{Planning, RunPlan, SystemPlan};
use crate::runner::series::has_ended_well;
use crate::runner::{answer_flags, fencing, install_signals, readiness, start};
use hawiz_core::plan::drill::Drill;
use hawiz_core::plan::{Procedure, Reach};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::active_node::possible_loss;
use hawiz_core::records::event::Verdict;
use hawiz_core::signal::Interrupts;
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_engine::inspect::service_answer;
use hawiz_playbook::planner::FailoverRequest;
use std::time::{Duration, Instant};

/// How long the former source gets to catch up.
const CATCH_UP: Duration = Duration::from_secs(30);

pub(super) fn run(site: &LoadedSite, roles: &FailoverArgs, args: &RunArgs) -> CommandResult {
    let (common, members, mut roles) = (&site.common, Members::read(site)?, roles.clone());
    members.choose(&mut roles)?;
    let mut there = Planning::for_run(site, args)?.plan(&Procedure::Failover, &roles, &args.set)?;
    let plan = &there.plans()[0].plan;
    let (source, returns) = (plan.source().unwrap_or_default().to_string(), members.plans(plan)?);
    let stays = plan.target.is_none() && there.systems[0].files.playbook.roles().is_some();
    let systems = there.systems.iter_mut().filter(|_| !stays).map(plan_way_back).collect::<Result<_, _>>()?;
    let back = RunPlan { systems, ..RunPlan::default() }.joined(site);
    if stays {
        warn("The cluster chooses the target, and the service stays there.");
    }
    // In a healthy cluster, a check of the return that is false may only wait for the failover.
    for way_in in returns.iter().filter(|_| !stays && members.has_fault) {
        refuse_blocked_return(common, way_in, args)?;
    }
    if args.dryrun {
        let exit = there.dry_run_and_back(common, args, &back.plans(), &returns)?;
        if !stays {
            warn("The drill then fails back without asking again.");
        }
        return Ok(exit);
    }
    if !stays {
        back.require_answers(common, args)?;
    }
    fencing::ask_devices(common, &mut there, &[])?;
    there.plans().into_iter().try_for_each(|loaded| refuse_loss(common, loaded))?;
    there.plans().into_iter().try_for_each(|loaded| refuse_outage(common, loaded))?;
    if let Some(way_in) = returns.first() {
        let procedure = &way_in.plan.procedure;
        warn(&format!(
            "If a failover leaves its source out, the drill returns it with `{procedure}`, which asks first."
        ));
    }
    let (exit, last_source) = match there.plans()[0].plan.named_target().filter(|_| !stays) {
        Some(target) => (there_and_back(site, [there, back], args, || members.restore(&source, args))?, target),
        None => (there.carry_out(common, args)?, source),
    };
    Ok(if has_ended_well(exit) { exit.most_severe(members.restore(&last_source, args)?) } else { exit })
}

/// `between` prepares the way back.
fn there_and_back(
    site: &LoadedSite,
    [mut there, mut back]: [RunPlan; 2],
    args: &RunArgs,
    between: impl FnOnce() -> CommandResult,
) -> CommandResult {
    let common = &site.common;
    let [away, home] = [&there, &back].map(|run| run.plans()[0].plan.named_target().unwrap_or_default());
    let first = there.start(common, args, TestKind::Failover)?;
    if !first
        .systems
        .into_iter()
        .flatten()
        .all(|run| matches!(run.result.verdict, Verdict::Completed | Verdict::Degraded))
    {
        return Ok(first.exit);
    }
    let so_far = first.exit.most_severe(between()?);
    let stays = |why: String| {
        let (state, from) = match site.is_application() {
            true => (format!("{} stays where it is now", site.name()), None),
            false => (format!("{away} stays active"), Some(away.as_str())),
        };
        let hint = Hint::command("to go back", SuggestedCommand::failover(from, Some(&home), false));
        Fatal::new(Exit::Stopped, format!("{state}: {why}")).hint(hint)
    };
    let answers = answer_flags::for_each(&back.plans(), &args.answer).map_err(|error| stays(error.message))?;
    for (SystemPlan { loaded, .. }, answer) in back.systems.iter_mut().zip(answers) {
        loaded.plan.drill = Some(Drill::Back(start::id_of(&loaded.plan, &first.run)));
        await_readiness(common, loaded, &answer.overrides).map_err(|error| stays(error.message))?;
    }
    let second = back.start(common, args, TestKind::LiveDrill).map_err(|error| stays(error.message))?;
    warn(&format!("The report of both failovers: {}", SuggestedCommand::Report(second.run)));
    match second.exit {
        Exit::Declined | Exit::NotReady | Exit::Locked => Err(stays("the failback has not started".into())),
        exit => Ok(so_far.most_severe(exit)),
    }
}

/// Each of the two plans knows the other one, because one answers file serves for both.
fn plan_way_back(SystemPlan { files, loaded: there, .. }: &mut SystemPlan) -> Result<SystemPlan, Fatal> {
    if there.plan.failover.is_none() {
        let status = Hint::command("a drill needs a running service; see", SuggestedCommand::Status);
        return Err(Fatal::new(Exit::NotReady, format!("{} has no active node", there.plan.system_name())).hint(status));
    }
    let (to @ Some(_), from @ Some(_)) = (there.plan.source().map(String::from), there.plan.named_target()) else {
        return Err(Fatal::new(Exit::Usage, "the source and the target must be known to fail back")
            .hint("name them: --from NODE --to NODE"));
    };
    let back = files.load_plan(Procedure::Failover, None, Some(FailoverRequest { from, to, unplanned: false }))?;
    (there.plan.drill, there.way_back) = (Some(Drill::There), Some(back.plan.clone()));
    let loaded = LoadedPlan { min_interval: None, way_back: Some(there.plan.clone()), ..back };
    Ok(SystemPlan { files: files.clone(), loaded, fleet: None })
}

/// The drill would leave this node out.
fn refuse_blocked_return(common: &GlobalArgs, way_in: &LoadedPlan, args: &RunArgs) -> Result<(), Fatal> {
    let refusals =
        objections::refusals(&way_in.plan, &mut readiness::read_only_fleet(common, way_in)?, &args.answer.overrides)?;
    let (Some(why), Some(node)) = (refusals.first(), &way_in.plan.target) else { return Ok(()) };
    let text = format!("the drill could not return {node} with `{}`: {why}", way_in.plan.procedure);
    Err(Fatal::new(Exit::NotReady, text).hint(Hint::command("nothing was changed; see", SuggestedCommand::Status)))
}

/// A failover from a dead service may lose data. That is no drill.
fn refuse_loss(common: &GlobalArgs, failover: &LoadedPlan) -> Result<(), Fatal> {
    let mut plan = failover.plan.clone();
    plan.stages.clear();
    let inspection = readiness::inspect(&plan, &mut readiness::read_only_fleet(common, failover)?, true);
    let status = Hint::command("a drill needs a running service; see", SuggestedCommand::Status);
    possible_loss(&failover.plan, &inspection.proof)
        .map_or(Ok(()), |loss| Err(Fatal::new(Exit::NotReady, loss).hint(status)))
}

/// The drill would start a service that somebody has stopped.
fn refuse_outage(common: &GlobalArgs, failover: &LoadedPlan) -> Result<(), Fatal> {
    let plan = &failover.plan;
    let Some(checks) = plan.service_of(plan.source()) else { return Ok(()) };
    let mut fleet = readiness::read_only_fleet(common, failover)?;
    let nodes = readiness::nodes(&mut fleet);
    if service_answer(plan, checks, &[], nodes.client, nodes.masker).reach != Reach::No {
        return Ok(());
    }
    let status = Hint::command("a drill needs a running service; see", SuggestedCommand::Status);
    Err(Fatal::new(Exit::NotReady, "clients get no answer from the service").hint(status))
}

/// Waits until the way back would not be refused. After that time its run gives the reason, and records it.
fn await_readiness(common: &GlobalArgs, back: &LoadedPlan, overrides: &[String]) -> Result<(), Fatal> {
    let (signals, began) = (install_signals()?, Instant::now());
    let mut fleet = readiness::read_only_fleet(common, back)?;
    let mut is_told = false;
    while let Some(why) = objections::refusals(&back.plan, &mut fleet, overrides)?.first() {
        if signals.pending().is_some() || began.elapsed() > CATCH_UP {
            break;
        }
        if !std::mem::replace(&mut is_told, true) {
            warn(&format!("waiting for up to {} s: {why}", CATCH_UP.as_secs()));
        }
        std::thread::sleep(Duration::from_secs(1));
    }
    refuse_loss(common, back)?;
    signals.pending().map_or(Ok(()), |_| Err(Fatal::new(Exit::Stopped, format!("stopped by {}", signals.name()))))
}
