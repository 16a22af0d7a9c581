//! `hawiz setup all` on a terminal, or with `--finish`: from the nodes as they are to a site that can fail over.
//!
//! Invariant: it starts only ordinary runs, and follows the advice of the situation.
//! Invariant: the one question answers no typed gate, no repair of a server, and no run that disturbs the active node.

use crate::cli::{AnswerArgs, FailoverArgs, InputArgs, RunArgs};
use crate::console::{CommandResult, is_interactive, print_wrapped, warn};
use crate::runner::preview::{self, Preview, on, print_changes, print_list, print_obstacles, print_warnings};
use crate::runner::series::{Runs, has_ended_well, print_system};
use crate::runner::situation::present;
use crate::runner::start::run_procedure;
use hawiz_control::Situation;
use hawiz_control::situation::Role;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_playbook::playbook::Playbook;

/// The procedure of a shipped playbook that makes the repairs which `setup` demands.
const REPAIR: &str = "setup-server";

/// The one that takes the place of `setup` while the system runs.
const ADOPTION: &str = "adopt";

/// What one system needs.
struct Proposal<'a> {
    runs: Runs<'a>,
    nodes: Vec<String>,
    situation: Situation,
    procedure: &'static str,
    previews: Vec<Preview>,
    has_repair: bool,
    is_blocked: bool,
}

/// `systems`: each with its nodes, in the order in which they start.
pub(super) fn set_up(
    systems: Vec<(Runs, Playbook, Vec<String>)>,
    args: &RunArgs,
    check: impl Fn(&FailoverArgs, &InputArgs) -> CommandResult,
) -> CommandResult {
    let is_alone = systems.len() == 1;
    let turn = |runs: &Runs| {
        if let Some(name) = runs.common.only.as_deref().filter(|_| !is_alone) {
            print_system(runs.common, name);
        }
    };
    let mut all = Vec::new();
    for (runs, playbook, nodes) in systems {
        all.push(Proposal::of(runs, &playbook, nodes, args)?);
    }
    if all.iter().any(|proposal| proposal.is_blocked) {
        all.iter().for_each(|proposal| print_warnings(proposal.runs.common, &proposal.previews));
        let hint = Hint::command("remove them, and then", SuggestedCommand::Other("setup all".into()));
        return Err(Fatal::new(Exit::NotReady, "no node was set up, because of these obstacles").hint(hint));
    }
    let Some(mut actives) = active_nodes(&all)? else { return Ok(Exit::Declined) };
    let mut needs = Vec::new();
    for (proposal, active) in all.iter_mut().zip(&actives) {
        turn(&proposal.runs);
        needs.push(proposal.show(active, args)?);
    }
    let mut exit = Exit::Ok;
    if needs.contains(&true) {
        let Some(agreed) = preview::ask(all[0].runs.common, args, "setup all")? else { return Ok(Exit::Declined) };
        for ((proposal, active), _) in all.iter().zip(&mut actives).zip(needs).filter(|(_, is_needed)| *is_needed) {
            turn(&proposal.runs);
            exit = exit.most_severe(proposal.carry_out(active, args, &agreed)?);
            if !has_ended_well(exit) {
                return Ok(exit);
            }
        }
    }
    let mut checked = Vec::new();
    for (proposal, active) in all.iter().zip(&actives) {
        for node in proposal.nodes.iter().filter(|node| *node != active) {
            if !checked.contains(&node) {
                checked.push(node);
                proposal.runs.common()?;
                let roles = FailoverArgs { to: Some(node.clone()), ..FailoverArgs::default() };
                exit = exit.most_severe(check(&roles, &InputArgs { on: None, ..args.set.clone() })?);
            }
        }
    }
    Ok(exit)
}

/// After the runs of `setup` alone, whose "done" is not about the site.
pub(super) fn say_what_is_left(runs: &Runs, args: &RunArgs) {
    let set = InputArgs { on: None, ..args.set.clone() };
    let Ok(situation) = runs.common().and_then(|common| present(common, &set)) else { return };
    if situation.active_node().is_none() || !situation.advice_for_standbys().is_empty() {
        let command = SuggestedCommand::Other("setup all --finish".into());
        warn(&format!("the site cannot fail over yet. To activate a node and to make the standbys: {command}"));
    }
}

/// A system that has no active node gets that of another one. `None` if the operator declines.
fn active_nodes(all: &[Proposal]) -> Result<Option<Vec<String>>, Fatal> {
    let known = |it: &Proposal| only_holder(&it.situation).or(it.situation.last_active().map(String::from));
    let mut actives: Vec<String> = Vec::new();
    for proposal in all {
        let mut others = actives.iter().cloned().chain(all.iter().filter_map(known));
        let active = known(proposal).or_else(|| others.find(|node| proposal.nodes.contains(node)));
        match active.map_or_else(|| choose(&proposal.runs, &proposal.nodes), |node| Ok(Some(node)))? {
            Some(node) => actives.push(node),
            None => return Ok(None),
        }
    }
    Ok(Some(actives))
}

impl<'a> Proposal<'a> {
    /// Prints the obstacles, and offers their repairs.
    fn of(runs: Runs<'a>, playbook: &Playbook, mut nodes: Vec<String>, args: &RunArgs) -> Result<Proposal<'a>, Fatal> {
        let mut situation = present(runs.common()?, &args.set)?;
        if situation.work.is_in_progress() || situation.work.is_moving_elsewhere {
            let hint = Hint::command("see what it needs", SuggestedCommand::Status);
            return Err(
                Fatal::new(Exit::NotReady, "a run has begun to move the service, and is not finished").hint(hint)
            );
        }
        let mut holder = only_holder(&situation);
        nodes.sort_by_key(|node| Some(node) != holder.as_ref());
        // A site that was built by hand needs no `setup` that would stop it.
        let is_adoptable = holder.is_some() && playbook.has_shipped(ADOPTION.into());
        let adoption = is_adoptable.then(|| preview(&runs, ADOPTION, &nodes, args)).transpose()?;
        let (procedure, mut previews) = match adoption.filter(|all| all[0].obstacles.is_empty()) {
            Some(previews) => (ADOPTION, previews),
            None => ("setup", preview(&runs, "setup", &nodes, args)?),
        };
        let mut is_blocked = print_obstacles(runs.common, &previews);
        let has_repair = playbook.has_shipped(REPAIR.into());
        if has_repair && repair(&runs, &nodes, holder.as_deref(), args)? {
            situation = present(runs.common()?, &args.set)?;
            holder = only_holder(&situation);
            nodes.sort_by_key(|node| Some(node) != holder.as_ref());
            previews = preview(&runs, "setup", &nodes, args)?;
            is_blocked = print_obstacles(runs.common, &previews);
        }
        Ok(Proposal { runs, nodes, situation, procedure, previews, has_repair, is_blocked })
    }

    /// Prints what would be done. Returns whether there is anything.
    fn show(&mut self, active: &str, args: &RunArgs) -> Result<bool, Fatal> {
        // A standby's setup may need that of the active node.
        self.previews.sort_by_key(|preview| preview.node != active);
        print_changes(self.runs.common, &self.previews);
        let later = later_runs(&self.runs, &self.situation, active, args)?;
        print_list(self.runs.common, "Then:", &later);
        let is_needed = !later.is_empty() || self.previews.iter().any(|preview| !preview.changes.is_empty());
        // An adoption asks for less than `setup`, so the check afterwards may still miss something.
        match (is_needed, self.procedure) {
            (true, _) => {}
            (false, ADOPTION) => print_wrapped("the nodes are adopted already"),
            (false, _) => print_wrapped("the nodes are set up as the site file says"),
        }
        Ok(is_needed)
    }

    /// `agreed`: the arguments of the runs that the one question has answered. The operator may correct `active`.
    fn carry_out(&self, active: &mut String, args: &RunArgs, agreed: &RunArgs) -> CommandResult {
        let Proposal { runs, previews, .. } = self;
        let disturbs = |node: &str| {
            node == active.as_str() && previews.iter().any(|p| p.node == node && (p.stops || p.is_doubtful))
        };
        let changed = previews.iter().filter(|preview| !preview.changes.is_empty()).map(|preview| preview.node.clone());
        let args_of = |node: &str| if disturbs(node) { args } else { agreed }.clone();
        let mut exit = runs.each(self.procedure, &Vec::from_iter(changed), args_of)?;
        let Some(node) = self.still_active(active, exit, args)? else { return Ok(Exit::Declined) };
        *active = node;
        let active = active.as_str();
        if has_ended_well(exit) {
            exit = exit.most_severe(give_roles(runs, active, &rivals(&self.situation, active), agreed)?);
        }
        // The settings of a server that was down are known only now.
        let started = self.situation.with_role(|role| !matches!(role, Role::Active | Role::Standby));
        if self.has_repair && has_ended_well(exit) {
            let started = Vec::from_iter(started.into_iter().filter(|node| *node != active).map(String::from));
            repair(runs, &started, Some(active), args)?;
        }
        Ok(exit)
    }

    /// The only server that ran may have been a new one, which `setup` has made a standby. The data may be on a node that is down.
    fn still_active(&self, active: &str, exit: Exit, args: &RunArgs) -> Result<Option<String>, Fatal> {
        let is_guess = self.situation.last_active().is_none() && only_holder(&self.situation).is_some();
        if is_guess && is_interactive() && has_ended_well(exit) {
            let now = present(self.runs.common()?, &args.set)?;
            if now.holders() != [active] && now.with_role(|role| *role == Role::Standby).contains(&active) {
                print_wrapped(&format!("{active} has no data."));
                return choose(&self.runs, &self.nodes);
            }
        }
        Ok(Some(active.into()))
    }
}

fn preview(runs: &Runs, procedure: &str, nodes: &[String], args: &RunArgs) -> Result<Vec<Preview>, Fatal> {
    nodes.iter().map(|node| Preview::of(runs.common()?, procedure, node, args)).collect()
}

/// New servers may all count as active until they are set up.
fn only_holder(situation: &Situation) -> Option<String> {
    Some(situation.holders()).filter(|all| all.len() == 1).map(|all| all[0].to_string())
}

/// Offers the repairs, the first node last. Returns whether one was made.
fn repair(runs: &Runs, nodes: &[String], active: Option<&str>, args: &RunArgs) -> Result<bool, Fatal> {
    let mut previews = preview(runs, REPAIR, nodes, args)?;
    previews.retain(|preview| preview.obstacles.is_empty() && !preview.changes.is_empty());
    previews.reverse();
    // If each node could be the one that stops, the operator says which one stays.
    if active.is_none() && previews.len() == nodes.len() && previews.iter().all(|preview| preview.stops) {
        let stays = if is_interactive() { choose(runs, nodes)? } else { None };
        previews.retain(|preview| stays.as_ref().is_some_and(|node| *node != preview.node));
    }
    let command = |node: &str| SuggestedCommand::run(REPAIR.into(), node, runs.common.only.as_deref());
    let offer = |preview: &Preview| format!("{}: {}", command(&preview.node), preview.changes.join("; "));
    print_list(runs.common, "hawiz can make these repairs:", &Vec::from_iter(previews.iter().map(offer)));
    let args = RunArgs { answer: AnswerArgs { yes: false, ..args.answer.clone() }, ..args.clone() };
    let mut is_made = false;
    for preview in previews.iter().filter(|_| is_interactive()) {
        match run_procedure(runs.common()?, REPAIR, &on(&preview.node, &args))? {
            Exit::Ok => is_made = true,
            Exit::Declined => {}
            exit => {
                return Err(Fatal::new(exit, format!("the repair of {} is not complete", preview.node)));
            }
        }
    }
    Ok(is_made)
}

/// Only the operator knows which node has the data of a system that runs nowhere.
fn choose(runs: &Runs, nodes: &[String]) -> Result<Option<String>, Fatal> {
    if !is_interactive() {
        let hint =
            format!("`setup all` without --finish prepares the nodes. Then: {}", SuggestedCommand::activate("NODE"));
        return Err(Fatal::new(Exit::NotReady, "hawiz cannot tell which node is to be active").hint(hint));
    }
    let known = |text: &str| {
        nodes.iter().find(|node| *node == text).cloned().ok_or(format!("type one of: {}", nodes.join(", ")))
    };
    // The first of `nodes` may be one that has turned out to be empty.
    let mut names = nodes.to_vec();
    names.sort();
    let prompt = format!("Which node has the data, and becomes active? ({})", names.join(", "));
    Ok(preview::terminal(runs.common)?.ask_line(&prompt, None, known).ok())
}

/// The boot guard gives a node its service back only if the record names it.
fn needs_activation(situation: &Situation, active: &str) -> bool {
    situation.active_node() != Some(active) || situation.last_active() != Some(active)
}

/// The standbys that `rejoin` would change: they may replicate from a node's own address, and must follow the one that moves.
fn astray(runs: &Runs, situation: &Situation, args: &RunArgs) -> Result<Vec<String>, Fatal> {
    let standbys = Vec::from_iter(situation.with_role(|role| *role == Role::Standby).into_iter().map(String::from));
    let previews = preview(runs, "rejoin", &standbys, args)?.into_iter();
    Ok(previews.filter(|preview| preview.is_needed).map(|preview| preview.node).collect())
}

fn later_runs(runs: &Runs, situation: &Situation, active: &str, args: &RunArgs) -> Result<Vec<String>, Fatal> {
    let others = situation.with_role(|role| *role != Role::Standby && situation.is_replicated);
    let others = others.into_iter().map(String::from).chain(astray(runs, situation, args)?);
    let standbys = others.filter(|node| node != active).map(|node| format!("Make {node} a standby of {active}"));
    let activation =
        needs_activation(situation, active).then(|| format!("Activate {active}, as far as it is not active"));
    let stops =
        rivals(situation, active).into_iter().map(|node| format!("Deactivate {node}, if it still takes writes"));
    Ok(stops.chain(activation).chain(standbys).collect())
}

/// Before the first activation each node may count as active, for example if a package has made its database on each one.
/// Later that is a split brain, which only the operator may end.
fn rivals(situation: &Situation, active: &str) -> Vec<String> {
    let holders = situation.holders().into_iter().filter(|node| *node != active && situation.last_active().is_none());
    holders.map(String::from).collect()
}

/// Activates the node, and makes each other one a standby by the first procedure of the advice that has no obstacle.
fn give_roles(runs: &Runs, active: &str, rivals: &[String], args: &RunArgs) -> CommandResult {
    let mut situation = present(runs.common()?, &args.set)?;
    let left = Vec::from_iter(rivals.iter().filter(|node| situation.holders().contains(&node.as_str())).cloned());
    let mut worst = runs.each("deactivate", &left, |_| args.clone())?;
    if has_ended_well(worst) && (!left.is_empty() || needs_activation(&situation, active)) {
        worst = run_procedure(runs.common()?, "activate", &on(active, args))?;
        situation = present(runs.common()?, &args.set)?;
    }
    let mut wanted = Vec::from_iter(astray(runs, &situation, args)?.into_iter().map(|node| (node, "rejoin".into())));
    for advice in situation.advice_for_standbys() {
        if let SuggestedCommand::Run { procedure, node, .. } = advice.command {
            wanted.push((node, procedure.to_string()));
        }
    }
    while has_ended_well(worst) && !wanted.is_empty() {
        let (node, procedure) = wanted.remove(0);
        let has_another = wanted.iter().any(|(other, _)| *other == node);
        if !has_another || Preview::of(runs.common()?, &procedure, &node, args)?.obstacles.is_empty() {
            wanted.retain(|(other, _)| *other != node);
            worst = worst.most_severe(run_procedure(runs.common()?, &procedure, &on(&node, args))?);
        }
    }
    Ok(worst)
}
