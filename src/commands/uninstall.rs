//! `hawiz uninstall`: the playbook's procedure `uninstall` on each node, and then the end of its records.
//!
//! Invariant: the active node is the last one, and never loses its boot guard while hawiz could still activate another node.

use crate::cli::{GlobalArgs, RunArgs};
use crate::console::{CommandResult, print_wrapped};
use crate::load::application::{Application, System};
use crate::load::{self, LoadedPlan};
use crate::runner::preview::{self, Preview, print_changes, print_list, print_obstacles};
use crate::runner::readiness::{self, read_only_fleet};
use crate::runner::series::{Runs, each_system, has_ended_well};
use crate::runner::situation::present;
use hawiz_control::Situation;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};

const PROCEDURE: &str = "uninstall";

pub(super) fn run(common: &GlobalArgs, named: &[String], args: &RunArgs) -> CommandResult {
    let (runs, mut files) = (Runs::new(common)?, load::files(common, &args.set)?);
    let loaded = files.load_plan(Procedure::Status, None, None)?;
    let all = &loaded.plan.all;
    let mut nodes = if named.is_empty() || named == ["all"] { all.clone() } else { named.to_vec() };
    let has_procedure = files.playbook.procedure(PROCEDURE).is_some();
    if let Some(unknown) = nodes.iter().find(|node| !all.contains(node)) {
        let error = Fatal::new(Exit::Usage, format!("the site has no node `{unknown}` that can be active"));
        return Err(error.hint(format!("it has: {}", all.join(", "))));
    }
    if !has_procedure {
        let text = "the playbook has no procedure `uninstall`, so hawiz does not know what to remove";
        return Err(Fatal::new(Exit::Usage, text).hint("write that procedure, or undo its `setup` by hand"));
    }
    let situation = present(common, &args.set)?;
    let is_whole = all.iter().all(|node| nodes.contains(node));
    refuse_if_unsafe(&situation, &nodes, is_whole)?;
    nodes.sort_by_key(|node| (situation.holders().contains(&node.as_str()), node.clone()));
    nodes.dedup();
    let records = [format!("Remove the record of the system and those of its runs from {}", nodes.join(", "))];
    if args.dryrun {
        let exit = runs.each(PROCEDURE, &nodes, |_| args.clone());
        print_list(common, "Then:", &records);
        return exit;
    }
    let previews: Result<Vec<_>, _> = nodes.iter().map(|node| Preview::of(common, PROCEDURE, node, args)).collect();
    let previews = previews?;
    if print_obstacles(common, &previews) {
        return Err(Fatal::new(Exit::NotReady, "nothing was removed, because of these obstacles"));
    }
    print_changes(common, &previews);
    print_list(common, "Then:", &records);
    let Some(agreed) = preview::ask(common, args, PROCEDURE)? else { return Ok(Exit::Declined) };
    let exit = runs.each(PROCEDURE, &nodes, |_| agreed.clone())?;
    if !has_ended_well(exit) {
        return Ok(exit);
    }
    remove_records(runs.common()?, &loaded, &nodes)?;
    print_wrapped(&format!("hawiz is removed from {}", nodes.join(", ")));
    let rest = format!("Take that out of the site file, and then: {}", SuggestedCommand::Other("setup all".into()));
    let to_do = previews.iter().flat_map(|preview| &preview.warnings).chain((!is_whole).then_some(&rest));
    print_list(common, "Left to do:", to_do);
    Ok(exit)
}

/// The same for an application: the outermost system first.
pub(super) fn run_together(application: &Application, named: &[String], args: &RunArgs) -> CommandResult {
    let named = Vec::from_iter(named.iter().filter(|_| named != ["all"]).cloned());
    named.iter().try_for_each(|node| application.on(Some(node)).map(drop))?;
    let own = |system: &System| Vec::from_iter(named.iter().filter(|node| system.has_node(node)).cloned());
    let systems = application.systems.iter().rev().filter(|system| named.is_empty() || !own(system).is_empty());
    each_system(&Vec::from_iter(systems), false, |common, system| run(common, &own(system), args))
}

fn refuse_if_unsafe(situation: &Situation, nodes: &[String], is_whole: bool) -> Result<(), Fatal> {
    let refuse = |text: String, hint: Hint| Err(Fatal::new(Exit::NotReady, text).hint(hint));
    let status = || Hint::command("see what helps", SuggestedCommand::Status);
    let active = situation.holders().first().copied().or(situation.last_active());
    match active.filter(|active| nodes.iter().any(|node| node == active)) {
        _ if situation.holders().len() > 1 => refuse("several nodes are active".into(), status()),
        _ if situation.work.is_moving_elsewhere => {
            refuse("a run has begun to move the service, and is not finished".into(), status())
        }
        Some(node) if !is_whole => refuse(
            format!("{node} is the active node, and would start beside another one without its boot guard"),
            Hint::command(
                "name no node to remove hawiz from all, or first",
                SuggestedCommand::failover(Some(node), None, false),
            ),
        ),
        // It would be taken for a standby, and never start again.
        Some(node) if situation.holders().is_empty() => {
            refuse(format!("{node} was active last, and is not active now"), status())
        }
        _ => Ok(()),
    }
}

fn remove_records(common: &GlobalArgs, loaded: &LoadedPlan, nodes: &[String]) -> Result<(), Fatal> {
    let mut fleet = read_only_fleet(common, loaded)?;
    let record = readiness::nodes(&mut fleet).record(&loaded.plan, nodes).map(|record| record.system);
    for node in nodes {
        fleet.forget(node, record.as_deref().unwrap_or_default()).map_err(|why| {
            let again =
                Hint::command("to try again", SuggestedCommand::Other(format!("uninstall {}", nodes.join(" "))));
            Fatal::new(Exit::Stopped, format!("the records on {node} cannot be removed: {why}")).hint(again)
        })?;
    }
    Ok(())
}
