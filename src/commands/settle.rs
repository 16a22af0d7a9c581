//! `hawiz settle`: finishes what earlier runs could not.
//!
//! A fenced node comes back with its services enabled and its data mounted, perhaps days later. The
//! system record on the nodes keeps such pending clean-ups.
//!
//! [`hawiz_control::advice::clean_up`] decides what is done about each.

use crate::cli::{AnswerArgs, GlobalArgs, RunArgs};
use crate::console::{CommandResult, color_mode, ends_with, is_interactive, print, print_wrapped, warn};
use crate::load::{LoadedPlan, LoadedSite, System};
use crate::prompt::answers::missing_answers;
use crate::prompt::terminal::Terminal;
use crate::prompt::{Answer, Prompter, Question};
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::plans::{RunPlan, SystemPlan};
use crate::runner::readiness::{self, read_only_fleet};
use crate::runner::series::{each_system, has_ended_well, run_on};
use crate::runner::situation::{self, newest_replica};
use crate::runner::{preview, takeover};
use crate::ui::Style;
use anyhow::Context;
use hawiz_control::Situation;
use hawiz_control::advice::clean_up::Remedy;
use hawiz_control::application::in_order;
use hawiz_control::clean_up::{self, Closing};
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::application::whole_run;
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::actor::Actor;
use hawiz_core::records::run_state::RunState;
use hawiz_core::records::system_record::{CleanUpKind, PendingCleanUp};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_journal::journal::Journal;
use hawiz_nodes::session::Fleet;

/// The shortest text that counts as a reason, in characters: longer than `yes`, `no` or `?`.
const MIN_REASON: usize = 4;

pub(super) fn run(site: &LoadedSite, node: Option<&str>, args: &RunArgs, reason: Option<&str>) -> CommandResult {
    // A node that has left the site may still have a pending clean-up.
    let systems = in_order(&Procedure::Settle, site.on(node).or_else(|_| site.on(None))?);
    let first =
        if systems.len() > 1 && !args.dryrun { deactivate_jointly(site, &systems, node, args)? } else { Exit::Ok };
    if !has_ended_well(first) {
        return Ok(first);
    }
    Ok(first.most_severe(each_system(&systems, true, |system| settle(system, node, args, reason))?))
}

/// If several systems have a node to deactivate, their runs have one question.
fn deactivate_jointly(site: &LoadedSite, systems: &[&System], node: Option<&str>, args: &RunArgs) -> CommandResult {
    let (mut run, mut args) = (RunPlan::default(), args.clone());
    for system in systems {
        let (situation, files) = (situation::present(system)?, system.files()?);
        let is_selected = |clean_up: &&PendingCleanUp| {
            clean_up.owes == CleanUpKind::Deactivation && node.is_none_or(|node| clean_up.node == node)
        };
        if let Some(clean_up) = situation.work.clean_ups.iter().find(is_selected)
            && let Remedy::Run(procedure) = situation.remedy(clean_up)
            && situation.procedures_for(&clean_up.node, procedure.clone()).len() == 1
        {
            let loaded = files.load_plan(procedure, Some(clean_up.node.clone()), None)?;
            args.comment = Some(format!("clean-up after run {}", whole_run(&clean_up.run)));
            run.systems.push(SystemPlan { files, loaded, fleet: None });
        }
    }
    let exit = if run.systems.len() > 1 { run.joined(site).carry_out(&site.common, &args)? } else { Exit::Ok };
    // A system that is not ready must not keep the others from their clean-up.
    Ok(if exit == Exit::NotReady { Exit::Ok } else { exit })
}

fn status_plan(system: &System) -> Result<LoadedPlan, Fatal> {
    system.files()?.without_answers().load_plan(Procedure::Status, None, None)
}

fn settle(system: &System, node: Option<&str>, args: &RunArgs, reason: Option<&str>) -> CommandResult {
    let (common, loaded) = (&system.common, status_plan(system)?);
    let mut fleet = read_only_fleet(common, &loaded)?;
    let reachable = greet(&loaded.plan, &mut fleet);
    let selected = reachable.iter().filter(|name| node.is_none_or(|node| node == *name));
    let had_sandbox = remove_sandboxes(common, selected, &mut fleet, args.dryrun)?;
    if loaded.plan.system().is_none() {
        if had_sandbox {
            return Ok(Exit::Ok);
        }
        let text = "several nodes of this system may be active, so no clean-up is ever pending";
        return Err(Fatal::new(Exit::Usage, text));
    }
    let mut clean_ups = load_clean_ups(&loaded, &reachable, fleet)?;
    let place = node.filter(|_| !clean_ups.is_empty()).map(|node| format!(" on {node}")).unwrap_or_default();
    clean_ups.retain(|clean_up| node.is_none_or(|node| clean_up.node == *node));
    if clean_ups.is_empty() {
        // A node that has left the site may still have pending clean-ups.
        node.map_or(Ok(()), |node| check_node_exists(&loaded.plan, node))?;
        print(&format!("no clean-up is pending{place}\n"));
        return Ok(Exit::Ok);
    }
    // On a terminal, the run that deactivates a node names its clean-up.
    let is_named_later = |clean_up: &&PendingCleanUp| {
        is_interactive() && clean_up.owes == CleanUpKind::Deactivation && reachable.contains(&clean_up.node)
    };
    for clean_up in clean_ups.iter().filter(|clean_up| !is_named_later(clean_up)) {
        let text = format!("pending clean-up: {}", clean_up.describe());
        // Without a terminal, stdout may become the answers file of a run.
        if is_interactive() { print_wrapped(&text) } else { warn(&text) }
    }
    clean_ups.sort_by_key(|clean_up| clean_up.owes != CleanUpKind::Deactivation);
    let files = system.files()?.without_answers();
    let (mut worst, mut to_close, mut is_declined) = (Exit::Ok, Vec::new(), false);
    for clean_up in clean_ups {
        // The clean-up before it may have changed the situation, or have ended this one too.
        let situation = &situation::present(system)?;
        if !situation.work.clean_ups.contains(&clean_up) {
            continue;
        }
        let comment = Some(format!("clean-up after run {}", clean_up.run));
        let args = RunArgs { comment, ..args.clone() };
        let is_back = reason.is_none() && reachable.contains(&clean_up.node);
        if let Some(active) =
            situation.active_node().filter(|active| is_back && clean_up::is_missed_by_router(&files, &clean_up, active))
        {
            worst = worst.most_severe(run_on(system, &Procedure::Activate, Some(active), &args)?);
            continue;
        }
        let exit = match (situation.remedy(&clean_up), reason) {
            (Remedy::Run(procedure), _) => {
                run_in_turn(system, situation.procedures_for(&clean_up.node, procedure), &clean_up.node, &args)?
            }
            (Remedy::Obstacle(text), _) => {
                print_wrapped(&text);
                Exit::NotReady
            }
            (Remedy::Close(reason), _) | (Remedy::Step, Some(reason)) => {
                confirm_in_wizard(common, &format!("Record that this is settled: {reason}"))?;
                to_close.push((clean_up, reason.to_string()));
                continue;
            }
            (Remedy::Step, None) => match examine_step(system, &clean_up, situation)? {
                PendingStep::Passes => {
                    confirm_in_wizard(common, &format!("Record that this check passes now: {}", clean_up.describe()))?;
                    to_close.push((clean_up, "the check passes now".into()));
                    continue;
                }
                PendingStep::Undo(loaded) => {
                    let loaded = *loaded;
                    RunPlan::from(SystemPlan { files: files.clone(), loaded, fleet: None }).carry_out(common, &args)?
                }
                PendingStep::Open if args.dryrun => {
                    warn(&format!("would ask how this was settled: {}", clean_up.describe()));
                    Exit::Ok
                }
                PendingStep::Open => {
                    let reason = ask_how_settled(common, &clean_up)?;
                    let exit = if reason.is_some() { Exit::Ok } else { Exit::Declined };
                    match reason {
                        Some(reason) => to_close.push((clean_up, reason)),
                        None => print_wrapped(&format!("remains pending: {}", clean_up.describe())),
                    }
                    exit
                }
            },
        };
        worst = worst.most_severe(exit);
        is_declined |= exit == Exit::Declined;
    }
    close_clean_ups(common, &loaded, &to_close, args.dryrun)?;
    // The wizard would take a node that is still away for a failure of the procedure that the operator has declined.
    Ok(if is_declined && worst == Exit::NotReady && common.in_wizard { Exit::Declined } else { worst })
}

/// An answers file may have been written for the last procedure alone. Then only that one runs.
fn run_in_turn(system: &System, mut procedures: Vec<Procedure>, node: &str, args: &RunArgs) -> CommandResult {
    let last = procedures.pop().expect("a remedy has a procedure");
    for procedure in procedures {
        let loaded = system.files()?.load_plan(procedure.clone(), Some(node.into()), None);
        let is_answered =
            |it: &LoadedPlan| missing_answers(&it.plan, &it.answers, args.answer.yes, &Default::default()).is_empty();
        if !loaded.is_ok_and(|loaded| args.dryrun || is_interactive() || is_answered(&loaded)) {
            warn(&format!("{node} is still active, but answers for `{procedure}` are missing: only `{last}` is run"));
            continue;
        }
        let answer = AnswerArgs { overrides: Vec::new(), ..args.answer.clone() };
        let exit = run_on(system, &procedure, Some(node), &RunArgs { answer, ..args.clone() })?;
        if !has_ended_well(exit) && exit != Exit::NotReady {
            return Ok(exit);
        }
    }
    run_on(system, &last, Some(node), args)
}

/// What is no run has no question, but a choice of the wizard must not change anything by itself.
fn confirm_in_wizard(common: &GlobalArgs, change: &str) -> Result<(), Fatal> {
    if !common.in_wizard {
        return Ok(());
    }
    print_wrapped(change);
    preview::confirm(common)?.then_some(()).ok_or_else(|| Fatal::new(Exit::Declined, "it remains pending"))
}

enum PendingStep {
    /// It is a check, and true now.
    Passes,
    /// It is a temporary change, which this plan undoes.
    Undo(Box<LoadedPlan>),
    /// Only the operator can say how it ended.
    Open,
}

/// Reads the step from the journal of its run, or from a replica.
fn examine_step(system: &System, clean_up: &PendingCleanUp, situation: &Situation) -> Result<PendingStep, Fatal> {
    if situation.work.run.as_ref().is_some_and(|run| run.id == clean_up.run && run.holder.is_some()) {
        return Err(Fatal::new(
            Exit::Locked,
            format!("run {} is in progress, and undoes its temporary changes itself", clean_up.run),
        ));
    }
    let (common, loaded) = (&system.common, status_plan(system)?);
    let own = Journal::load_verified(&common.state_dir()?, &clean_up.run).ok();
    let mut fleet = read_only_fleet(common, &loaded)?;
    let stored = match (own, greet(&loaded.plan, &mut fleet)) {
        (Some(own), _) => Some(own),
        (None, reachable) => newest_replica(&clean_up.run, &reachable, &mut fleet).and_then(|mut replica| {
            takeover::make_safe(system, &mut replica.plan, &clean_up.run).ok().map(|()| (replica.plan, replica.records))
        }),
    };
    let Some((plan, records)) = stored else { return Ok(PendingStep::Open) };
    let state = RunState::from_records(&records);
    if clean_up::passes_now(&plan, &state, clean_up, &mut readiness::nodes(&mut fleet)) {
        return Ok(PendingStep::Passes);
    }
    let undo = |plan| PendingStep::Undo(Box::new(LoadedPlan { plan, ..loaded }));
    Ok(clean_up::undo_plan(&plan, &state, clean_up).map_or(PendingStep::Open, undo))
}

/// `--close NODE`: closes the pending clean-ups of a node that has left the site. The record keeps who closed them,
/// when and why.
pub(super) fn close(site: &LoadedSite, node: &str, reason: &str, is_dry: bool) -> CommandResult {
    each_system(&site.on(None)?, true, |system| close_in(system, node, reason, is_dry))
}

fn close_in(system: &System, node: &str, reason: &str, is_dry: bool) -> CommandResult {
    let (common, loaded) = (&system.common, status_plan(system)?);
    if reason.trim().is_empty() {
        return Err(Fatal::new(Exit::Usage, "`--reason` is empty").hint("say why this is closed: --reason TEXT"));
    }
    if loaded.plan.node(node).is_some() {
        return Err(Fatal::new(
            Exit::Usage,
            format!("`{node}` is still in the site file, so its clean-up cannot be closed"),
        )
        .hint(Hint::command(
            "remove the node from the site file first, or do the clean-up",
            SuggestedCommand::Other(format!("settle {node}")),
        )));
    }
    let mut fleet = read_only_fleet(common, &loaded)?;
    let clean_ups = load_clean_ups(&loaded, &greet(&loaded.plan, &mut fleet), fleet)?;
    let clean_ups: Vec<_> = clean_ups
        .into_iter()
        .filter(|clean_up| clean_up.node == node)
        .map(|clean_up| (clean_up, reason.to_string()))
        .collect();
    if clean_ups.is_empty() {
        print(&format!("no clean-up is pending on {node}\n"));
    }
    close_clean_ups(common, &loaded, &clean_ups, is_dry).map(|()| Exit::Ok)
}

fn check_node_exists(plan: &Plan, node: &str) -> Result<(), Fatal> {
    if plan.node(node).is_some() {
        return Ok(());
    }
    let names: Vec<&str> = plan.nodes.iter().map(|n| n.name.as_str()).collect();
    let error = Fatal::new(Exit::Usage, format!("the site has no node `{node}`"));
    Err(error.hint(format!("it has: {}", names.join(", "))))
}

/// Returns the nodes that can be reached.
fn greet(plan: &Plan, fleet: &mut Fleet<LoginPrompter>) -> Vec<String> {
    let nodes: Vec<String> = plan.nodes.iter().map(|n| n.name.clone()).collect();
    fleet.preconnect(&nodes);
    let greetings = fleet.greet_all(&nodes);
    nodes.into_iter().zip(greetings).filter_map(|(node, greeting)| greeting.is_ok().then_some(node)).collect()
}

/// Ends the drills on these nodes. Returns whether there was one.
fn remove_sandboxes<'n>(
    common: &GlobalArgs,
    nodes: impl Iterator<Item = &'n String>,
    fleet: &mut Fleet<LoginPrompter>,
    is_dry: bool,
) -> Result<bool, Fatal> {
    let nodes: Vec<&String> =
        nodes.filter(|node| fleet.greet(node).is_ok_and(|greeting| greeting.has_sandbox)).collect();
    for node in &nodes {
        if is_dry {
            warn(&format!("would remove the sandbox of a drill from {node}"));
            continue;
        }
        confirm_in_wizard(common, &format!("Remove the sandbox of a drill from {node}"))?;
        let stays =
            |why| Fatal::new(Exit::NotReady, format!("the sandbox of a drill on {node} cannot be removed: {why}"));
        fleet.remove_sandbox(node).map_err(stays)?;
        print(&format!("removed the sandbox of a drill from {node}\n"));
    }
    Ok(!nodes.is_empty())
}

/// The pending clean-ups in the newest system record.
fn load_clean_ups(
    loaded: &LoadedPlan,
    reachable: &[String],
    mut fleet: Fleet<LoginPrompter>,
) -> Result<Vec<PendingCleanUp>, Fatal> {
    if reachable.is_empty() {
        return Err(Fatal::new(Exit::NotReady, "no node can be reached, and only the nodes record pending clean-ups")
            .hint(Hint::command("find the cause", SuggestedCommand::Nodes)));
    }
    let clean_ups =
        readiness::nodes(&mut fleet).record(&loaded.plan, reachable).map(|record| record.clean_ups).unwrap_or_default();
    for node in loaded.plan.nodes.iter().filter(|node| clean_ups.is_empty() && !reachable.contains(&node.name)) {
        print_wrapped(&format!(
            "{} cannot be reached, and may have a newer record. According to the other nodes:",
            node.name
        ));
    }
    Ok(clean_ups)
}

fn close_clean_ups(
    common: &GlobalArgs,
    loaded: &LoadedPlan,
    settled: &[(PendingCleanUp, String)],
    is_dry: bool,
) -> Result<(), Fatal> {
    if is_dry || settled.is_empty() {
        settled.iter().for_each(|(clean_up, reason)| {
            warn(&format!("would record as settled: {}: {reason}", clean_up.describe()))
        });
        return Ok(());
    }
    let mut fleet = read_only_fleet(common, loaded)?;
    let reachable = greet(&loaded.plan, &mut fleet);
    let (actor, at) =
        (Actor::current().to_string(), chrono::Utc::now().to_rfc3339_opts(chrono::SecondsFormat::Secs, true));
    let by = Closing { actor: &actor, at: &at, note: &mut |text| print(&format!("{text}\n")) };
    clean_up::close(&loaded.plan, &reachable, settled, &mut readiness::nodes(&mut fleet), by)?;
    settled.iter().for_each(|(clean_up, reason)| print_wrapped(&format!("settled: {}: {reason}", clean_up.describe())));
    Ok(())
}

/// Asks how an open step was settled. Returns `None` if it stays owed.
fn ask_how_settled(common: &GlobalArgs, clean_up: &PendingCleanUp) -> Result<Option<String>, Fatal> {
    if !is_interactive() {
        let text = format!(
            "the clean-up of a step is pending, and there is no terminal to ask how it was settled: {}",
            clean_up.describe()
        );
        return Err(Fatal::new(Exit::NotReady, text).hint("say it with --reason TEXT"));
    }
    let colours = Style::stderr(color_mode(common), 0).colours;
    let mut terminal = Terminal::new(None, Box::new(|| None), colours)
        .context("cannot ask on this terminal")
        .map_err(ends_with(Exit::Internal))?;
    let prompt = format!("{}; how was it settled? Describe it briefly (Esc leaves it pending)", clean_up.describe());
    let question = Question::Input { name: "reason".into(), prompt, choices: Vec::new() };
    loop {
        match terminal.ask(&question).answer {
            Answer::Again => {}
            Answer::Text(text) => match text.to_display().trim() {
                "" => return Ok(None),
                short if short.chars().count() < MIN_REASON => {
                    print_wrapped("say what was done about it, such as `started by hand`; Esc leaves it pending");
                }
                reason => return Ok(Some(reason.to_string())),
            },
            _ => return Ok(None),
        }
    }
}
