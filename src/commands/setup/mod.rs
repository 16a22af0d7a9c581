//! `hawiz setup`: one run for each node, in the given order. [`site`] does more for `setup all`.
//!
//! Invariant: a wrong name is refused before the first run.

mod site;

use crate::cli::{FailoverArgs, GlobalArgs, InputArgs, OutputArg, RunArgs};
use crate::console::{CommandResult, is_interactive};
use crate::load;
use crate::load::LoadedFiles;
use crate::load::application::{Application, System};
use crate::runner::series::{Runs, each_system};
use crate::runner::start::run_procedure;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};

/// `check` is `hawiz check failover`, with which `setup all` ends.
pub(super) fn run(
    common: &GlobalArgs,
    named: &[String],
    finish: bool,
    args: &RunArgs,
    check: impl Fn(&FailoverArgs, &InputArgs) -> CommandResult,
) -> CommandResult {
    let named = names(named, finish, args)?;
    if named.len() < 2 && named != ["all"] {
        let set = InputArgs { on: named.first().map(|node| node.to_string()), ..args.set.clone() };
        return run_procedure(common, "setup", &RunArgs { set, ..args.clone() });
    }
    let mut files = load::files(common, &args.set)?;
    let (nodes, runs) = (nodes(&mut files, &named)?, Runs::new(common)?);
    if leads_to_failover(common, &named, finish, args) && files.playbook.is_exclusive() {
        return site::set_up(vec![(runs, files.playbook, nodes)], args, check);
    }
    let exit = runs.each("setup", &nodes, |_| args.clone())?;
    let is_read = !args.dryrun && common.output != Some(OutputArg::Json);
    if exit == Exit::Ok && is_read && named.contains(&"all") && files.playbook.is_exclusive() {
        site::say_what_is_left(&runs, args);
    }
    Ok(exit)
}

/// The same for an application.
pub(super) fn run_together(
    application: &Application,
    named: &[String],
    finish: bool,
    args: &RunArgs,
    check: impl Fn(&FailoverArgs, &InputArgs) -> CommandResult,
) -> CommandResult {
    let (named, mut systems) = (names(named, finish, args)?, application.with_procedure("setup", None)?);
    let args = &RunArgs { set: InputArgs { on: None, ..application.inputs(&args.set)? }, ..args.clone() };
    if leads_to_failover(&application.common, &named, finish, args) {
        let mut all = Vec::new();
        for common in systems.iter().map(|system| system.turn()) {
            let mut files = load::files(common, &args.set)?;
            let nodes = nodes(&mut files, &named)?;
            all.push((Runs::new(common)?, files.playbook, nodes));
        }
        return site::set_up(all, args, check);
    }
    named.iter().filter(|name| **name != "all").try_for_each(|node| application.on(Some(node)).map(drop))?;
    let own = |system: &System| {
        Vec::from_iter(
            named.iter().filter(|name| **name == "all" || system.has_node(name)).map(|name| name.to_string()),
        )
    };
    systems.retain(|system| named.is_empty() || !own(system).is_empty());
    each_system(&systems, args.dryrun, |common, system| run(common, &own(system), false, args, &check))
}

fn names<'a>(named: &'a [String], finish: bool, args: &'a RunArgs) -> Result<Vec<&'a str>, Fatal> {
    let named: Vec<&str> = named.iter().chain(&args.set.on).flat_map(|names| names.split(',')).collect();
    if finish && (named != ["all"] || args.set.answers.is_some()) {
        let text = "`--finish` is for the whole site, and takes no answers file";
        return Err(
            Fatal::new(Exit::Usage, text).hint("write `setup all --finish`, with --yes if there is no terminal")
        );
    }
    Ok(named)
}

fn nodes(files: &mut LoadedFiles, named: &[&str]) -> Result<Vec<String>, Fatal> {
    let first_group = files.playbook.groups.first().map(|group| group.as_str());
    let members =
        files.site.nodes.iter().filter(|(_, node)| node.group.as_ref().is_none_or(|g| Some(g.as_str()) == first_group));
    let all: Vec<String> = members.map(|(name, _)| name.value.clone()).collect();
    let mut nodes: Vec<String> = Vec::new();
    for node in named.iter().flat_map(|name| if *name == "all" { all.clone() } else { vec![name.to_string()] }) {
        files.make_plan(Procedure::Setup, Some(node.clone()), None)?;
        nodes.extend((!nodes.contains(&node)).then_some(node));
    }
    Ok(nodes)
}

/// Whether [`site`] is meant. A runbook gets only the runs that it has always got.
fn leads_to_failover(common: &GlobalArgs, named: &[&str], finish: bool, args: &RunArgs) -> bool {
    let is_attended =
        is_interactive() && !args.answer.yes && args.set.answers.is_none() && common.output != Some(OutputArg::Json);
    named == ["all"] && (finish || is_attended) && !args.dryrun
}
