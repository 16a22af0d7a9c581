//! `hawiz setup all` on a terminal, or with `--finish`: from the nodes as they are to a site that can fail over.
//!
//! Invariant: it starts only ordinary runs, those that [`hawiz_control::setup`] proposes.
//! Invariant: the one question answers no typed gate and no repair of a server. It says so if a run interrupts the service.

use crate::cli::{AnswerArgs, FailoverArgs, OutputArg, RunArgs};
use crate::console::{CommandResult, is_interactive, print_wrapped, warn};
use crate::load::System;
use crate::runner::preview::{
    self, print_changes, print_list, print_obstacles, print_unlikely_changes, print_warnings,
};
use crate::runner::series::{each_node, has_ended_well, print_heading, run_on};
use crate::runner::situation::present;
use hawiz_control::setup::{self, ListedChange, Preview, Proposal};
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};

pub(super) const ALREADY_SET_UP: &str = "the nodes are already set up";

/// `nodes`: those of each system.
pub(super) fn set_up(
    systems: &[&System],
    nodes: Vec<Vec<String>>,
    args: &RunArgs,
    check: impl Fn(&FailoverArgs, &[String]) -> CommandResult,
) -> CommandResult {
    let (common, mut all) = (&systems[0].common, Vec::new());
    let mut accepted = super::files::Accepted::new(common)?;
    for (system, nodes) in systems.iter().zip(nodes) {
        all.push(propose(system, nodes, args)?);
    }
    if all.iter().any(Proposal::is_blocked) {
        all.iter().for_each(|proposal| print_warnings(common, &proposal.previews));
        let hint = Hint::command("fix them, and then run", SuggestedCommand::Other("setup all".into()));
        return Err(Fatal::new(Exit::NotReady, "no node was set up, because of the problems above").hint(hint));
    }
    let mut actives = Vec::new();
    for (system, proposal) in systems.iter().zip(&all) {
        // Without a terminal, the activation refuses a node that lacks writes.
        let is_open =
            is_interactive() && proposal.nodes.iter().any(|node| proposal.situation.is_rival_of_first_primary(node));
        let active = match proposal.active_node(&actives, &all).filter(|_| !is_open) {
            Some(node) => Some(node.to_string()),
            None if args.dryrun && is_interactive() => {
                let first = &proposal.nodes[0];
                warn(&format!("the run will ask which node has the data. This dry run assumes {first}"));
                Some(first.clone())
            }
            None => choose(system, &proposal.nodes)?,
        };
        let Some(active) = active else { return Ok(Exit::Declined) };
        actives.push(active);
    }
    if args.dryrun {
        return dry_run(systems, &mut all, &actives, args);
    }
    let (mut with_work, mut exit) = (Vec::new(), Exit::Ok);
    for (at, system) in systems.iter().enumerate() {
        if show(system, &mut all[at], &actives[at], args)? {
            with_work.push(at);
        }
    }
    if !with_work.is_empty() {
        let Some(agreed) = preview::ask(common, args, "setup all")? else { return Ok(Exit::Declined) };
        for at in with_work {
            exit = exit.most_severe(carry_out(systems[at], &all[at], &mut actives[at], args, &agreed)?);
            if !has_ended_well(exit) {
                return Ok(exit);
            }
        }
    }
    for ((system, proposal), active) in systems.iter().zip(&all).zip(&actives) {
        for standby in proposal.nodes.iter().filter(|node| *node != active) {
            exit = exit.most_severe(super::files::repair(system, active, standby, args, &mut accepted)?);
            if !has_ended_well(exit) {
                return Ok(exit);
            }
        }
    }
    let mut checked = Vec::new();
    for (proposal, active) in all.iter().zip(&actives) {
        for node in &proposal.nodes {
            if node != active && !checked.contains(&node) {
                checked.push(node);
                exit = exit.most_severe(check(
                    &FailoverArgs { to: Some(node.clone()), ..FailoverArgs::default() },
                    &accepted.names,
                )?);
            }
        }
    }
    Ok(exit)
}

/// The list that the question would have, and the plans of the first runs. The later runs depend on their results.
fn dry_run(systems: &[&System], all: &mut [Proposal], actives: &[String], args: &RunArgs) -> CommandResult {
    let mut exit = Exit::Ok;
    for ((system, proposal), active) in systems.iter().zip(all).zip(actives) {
        proposal.previews.sort_by_key(|preview| preview.node != *active);
        // The proposal has judged the obstacles: the setup of one node may remove that of the next.
        for node in proposal.changed_nodes() {
            let own = run_on(system, &proposal.procedure, Some(&node), args)?;
            exit = exit.most_severe(if own == Exit::NotReady { Exit::Ok } else { own });
        }
        if args.format.is_none() && system.common.output != Some(OutputArg::Json) {
            show(system, proposal, active, args)?;
        }
    }
    Ok(exit)
}

/// After the runs of `setup` alone, whose "done" is not about the site.
pub(super) fn say_what_is_left(system: &System) {
    if present(system).is_ok_and(|now| now.active_node().is_none() || !now.advice_for_standbys().is_empty()) {
        let command = SuggestedCommand::Other("setup all --finish".into());
        warn(&format!("the site cannot fail over yet. To activate a node and set up the standbys: {command}"));
    }
}

fn previewer(system: &System, args: &RunArgs) -> impl Fn(Procedure, &[String]) -> Result<Vec<Preview>, Fatal> {
    move |procedure, nodes| preview::of_nodes(system, procedure, nodes, args)
}

/// Prints the obstacles, and offers their repairs.
fn propose(system: &System, nodes: Vec<String>, args: &RunArgs) -> Result<Proposal, Fatal> {
    let examine = |nodes: Vec<String>| -> Result<Proposal, Fatal> {
        let proposal = Proposal::new(present(system)?, &system.files()?.playbook, nodes, &previewer(system, args))?;
        print_obstacles(system, &proposal.previews);
        Ok(proposal)
    };
    let proposal = examine(nodes)?;
    let now = &proposal.situation;
    let active = now.only_holder().or(now.last_active().filter(|node| now.holders().contains(node)));
    let is_repaired = repair(system, &proposal.nodes, active, args)?;
    if is_repaired { examine(proposal.nodes) } else { Ok(proposal) }
}

/// Prints what would be done. Returns whether there is anything.
fn show(system: &System, proposal: &mut Proposal, active: &str, args: &RunArgs) -> Result<bool, Fatal> {
    print_heading(system);
    // A standby's setup may need that of the active node.
    proposal.previews.sort_by_key(|preview| preview.node != active);
    print_changes(&system.common, &proposal.previews);
    let roles = proposal.role_changes(active, &previewer(system, args))?;
    let mut later =
        Vec::from_iter(roles.deactivate.iter().map(|node| format!("Deactivate {node}, if it still takes writes")));
    let mut activation = None;
    if roles.activate {
        later.push(format!("Activate {active}, so that it serves the clients (finished steps are skipped)"));
        // The node serves already, so its present state tells what the activation will change.
        if proposal.procedure == Procedure::Adopt {
            let mut preview = previewer(system, args)(Procedure::Activate, &[active.into()])?.remove(0);
            preview.changes.retain(|change| proposal.previews.iter().all(|it| !it.changes.contains(change)));
            later.extend(preview.likely_changes().map(|change| format!("- {change}")));
            activation = Some(preview);
        }
    }
    later.extend(
        roles
            .make_standby
            .iter()
            .map(|node| format!("Make {node} a standby of {active}, which may replace the data on {node}")),
    );
    print_list(&system.common, "Then:", &later);
    print_unlikely_changes(&system.common, proposal.previews.iter().chain(&activation));
    if proposal.interrupts(active) {
        print_wrapped(&format!("warning: these changes interrupt the service on {active}"));
    }
    let is_needed = !later.is_empty() || proposal.previews.iter().any(|preview| !preview.changes.is_empty());
    // An adoption asks for less than `setup`, so the check afterwards may still miss something.
    match proposal.procedure {
        _ if is_needed => {}
        Procedure::Adopt => print_wrapped("the nodes are already managed by hawiz"),
        _ => print_wrapped(ALREADY_SET_UP),
    }
    Ok(is_needed)
}

/// `agreed`: the arguments of the runs that the one question has answered. The operator may correct `active`.
fn carry_out(
    system: &System,
    proposal: &Proposal,
    active: &mut String,
    args: &RunArgs,
    agreed: &RunArgs,
) -> CommandResult {
    print_heading(system);
    let mut exit = each_node(system, &proposal.procedure, &proposal.changed_nodes(), agreed)?;
    if !has_ended_well(exit) {
        return Ok(exit);
    }
    if proposal.is_guess() && is_interactive() && present(system)?.standbys().contains(&active.as_str()) {
        print_wrapped(&format!("{active} has no data."));
        let Some(node) = choose(system, &proposal.nodes)? else { return Ok(Exit::Declined) };
        *active = node;
    }
    exit = exit.most_severe(give_roles(system, proposal, active, agreed)?);
    if has_ended_well(exit) {
        repair(system, &proposal.started_servers(active), Some(active), args)?;
    }
    Ok(exit)
}

/// Activates the node, and makes each other one a standby.
fn give_roles(system: &System, proposal: &Proposal, active: &str, args: &RunArgs) -> CommandResult {
    let (mut situation, preview) = (present(system)?, &previewer(system, args));
    let others = proposal.to_deactivate(active, &situation);
    let mut worst = each_node(system, &Procedure::Deactivate, &others, args)?;
    if has_ended_well(worst) && situation.needs_activation(active) {
        worst = run_on(system, &Procedure::Activate, Some(active), args)?;
        situation = present(system)?;
    }
    let mut ways = situation.ways_to_standbys(preview)?;
    while has_ended_well(worst)
        && let Some((node, procedure)) = setup::next_standby_run(&mut ways, preview)?
    {
        worst = worst.most_severe(run_on(system, &procedure, Some(&node), args)?);
    }
    Ok(worst)
}

/// Offers the repairs of a shipped playbook. Returns whether one was made.
fn repair(system: &System, nodes: &[String], active: Option<&str>, args: &RunArgs) -> Result<bool, Fatal> {
    if !system.files()?.playbook.has_shipped(Procedure::SetupServer) {
        return Ok(false);
    }
    let can_ask = is_interactive() && !args.dryrun;
    let keeper = || if can_ask { choose(system, nodes) } else { Ok(None) };
    let repairs = setup::repairs(nodes, active, &previewer(system, args), keeper)?;
    let command = |node: &str| SuggestedCommand::run(Procedure::SetupServer, node, system.heading());
    let offer = |it: &Preview| {
        format!("{}: {}", command(&it.node), Vec::from_iter(it.changes.iter().map(ListedChange::describe)).join("; "))
    };
    print_list(&system.common, "hawiz can make these repairs:", &Vec::from_iter(repairs.iter().map(offer)));
    if !can_ask {
        return Ok(false);
    }
    let args = RunArgs { answer: AnswerArgs { yes: false, ..args.answer.clone() }, ..args.clone() };
    let mut is_made = false;
    for Preview { node, .. } in &repairs {
        match run_on(system, &Procedure::SetupServer, Some(node), &args)? {
            Exit::Ok => is_made = true,
            Exit::Declined => {}
            exit => return Err(Fatal::new(exit, format!("the repair of {node} is not complete"))),
        }
    }
    Ok(is_made)
}

/// Only the operator knows which node has the data of a system that runs nowhere.
fn choose(system: &System, nodes: &[String]) -> Result<Option<String>, Fatal> {
    if !is_interactive() {
        let hint =
            format!("`setup all` without --finish prepares the nodes. Then: {}", SuggestedCommand::activate("NODE"));
        return Err(Fatal::new(Exit::NotReady, "hawiz cannot tell which node should be active").hint(hint));
    }
    let known = |text: &str| {
        nodes.iter().find(|node| *node == text).cloned().ok_or(format!("type one of: {}", nodes.join(", ")))
    };
    // The first of `nodes` may be one that has turned out to be empty.
    let mut names = nodes.to_vec();
    names.sort();
    let prompt = format!("Which node has the data, and becomes active? ({})", names.join(", "));
    Ok(preview::terminal(&system.common)?.ask_line(&prompt, None, known).ok())
}
