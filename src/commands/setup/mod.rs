//! `hawiz setup`: one run for each node, in the given order. [`site`] does more for `setup all`.
//!
//! Invariant: a wrong name is refused before the first run.
//! Invariant: `setup all` stops a node that serves only if it will activate a node afterwards.
//! Invariant: `--dryrun` selects no other work than the same command line without it.

mod file_state;
mod files;
mod serving;
mod site;

use crate::cli::{FailoverArgs, GlobalArgs, OutputArg, RunArgs};
use crate::console::{CommandResult, is_interactive, print_wrapped};
use crate::load::{LoadedSite, System};
use crate::runner::preview;
use crate::runner::series::{each_node, each_system, in_turn, run_on};
use hawiz_control::setup::Preview;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_playbook::planner::candidate_nodes;
use hawiz_playbook::playbook::Playbook;

/// `check` is `hawiz check failover`, with which `setup all` ends.
pub(super) fn run(
    site: &LoadedSite,
    named: &[String],
    finish: bool,
    args: &RunArgs,
    check: impl Fn(&LoadedSite, &FailoverArgs) -> CommandResult,
) -> CommandResult {
    let named: Vec<&str> = named.iter().chain(&args.set.on).flat_map(|names| names.split(',')).collect();
    if finish && (named != ["all"] || args.set.answers.is_some()) {
        let text = "`--finish` works only with `setup all`, and without --answers";
        return Err(
            Fatal::new(Exit::Usage, text).hint("write `setup all --finish`, with --yes if there is no terminal")
        );
    }
    let steps = site.outermost().playbook().map(Playbook::setup_of_cluster).unwrap_or_default();
    if named == ["all"] && !site.is_application() && !steps.is_empty() {
        return set_up_cluster(site.outermost(), &steps, args);
    }
    let (common, mut systems) = (&site.common, site.with_procedure(&Procedure::Setup, None)?);
    let is_exclusive = systems.iter().filter_map(|system| system.playbook()).all(Playbook::is_exclusive);
    if is_exclusive && leads_to_failover(common, &named, finish, args) {
        let nodes = systems.iter().map(|system| nodes(system, &named)).collect::<Result<_, _>>()?;
        return site::set_up(&systems, nodes, args, |roles, accepted| check(&site.accepting(accepted), roles));
    }
    for node in named.iter().filter(|name| **name != "all") {
        site.on(Some(node))?;
    }
    let is_for_all = named.contains(&"all");
    systems.retain(|system| named.is_empty() || is_for_all || named.iter().any(|node| system.concerns(node)));
    each_system(&systems, args.dryrun, |system| {
        if named.len() < 2 && !is_for_all {
            return run_on(system, &Procedure::Setup, named.first().copied(), args);
        }
        let mut nodes = nodes(system, &named)?;
        if is_for_all && is_exclusive && !args.offline {
            let previews = preview::of_nodes(system, Procedure::Setup, &nodes, args)?;
            serving::spare(system, &mut nodes, &previews, args)?;
            if previews.iter().all(Preview::is_idle) && !wants_each_run(common, args) {
                preview::print_warnings(common, &previews);
                print_wrapped(site::ALREADY_SET_UP);
                nodes.clear();
            }
        }
        let exit = each_node(system, &Procedure::Setup, &nodes, args)?;
        if exit == Exit::Ok && is_for_all && is_exclusive && !args.dryrun && common.output != Some(OutputArg::Json) {
            site::say_what_is_left(system);
        }
        Ok(exit)
    })
}

/// Whether the output or the answers are about the runs, so that even one without a change is needed.
fn wants_each_run(common: &GlobalArgs, args: &RunArgs) -> bool {
    args.dryrun || args.set.answers.is_some() || common.output == Some(OutputArg::Json)
}

/// Each of these procedures works on all nodes.
fn set_up_cluster(system: &System, steps: &[Procedure], args: &RunArgs) -> CommandResult {
    let files = system.files()?;
    let first = candidate_nodes(&files.playbook, &files.site).into_iter().next();
    for procedure in steps {
        files.make_plan(procedure.clone(), first.clone(), None)?;
    }
    let names = Vec::from_iter(steps.iter().map(Procedure::to_string));
    in_turn(&names, "not begun", args.dryrun, |at| run_on(system, &steps[at], first.as_deref(), args))
}

fn nodes(system: &System, named: &[&str]) -> Result<Vec<String>, Fatal> {
    let files = system.files()?;
    let all = candidate_nodes(&files.playbook, &files.site);
    let mut nodes: Vec<String> = Vec::new();
    for node in named.iter().flat_map(|name| if *name == "all" { all.clone() } else { vec![name.to_string()] }) {
        if system.concerns(&node) && !nodes.contains(&node) {
            files.make_plan(Procedure::Setup, Some(node.clone()), None)?;
            nodes.push(node);
        }
    }
    Ok(nodes)
}

/// Whether [`site`] is meant. A runbook gets only the runs that it has always got.
fn leads_to_failover(common: &GlobalArgs, named: &[&str], finish: bool, args: &RunArgs) -> bool {
    let is_attended =
        is_interactive() && !args.answer.yes && args.set.answers.is_none() && common.output != Some(OutputArg::Json);
    named == ["all"] && (finish || is_attended) && !args.offline
}
