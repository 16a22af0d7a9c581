//! `hawiz uninstall`: the playbook's procedure `uninstall` on each node, and then the end of its records.
//!
//! [`hawiz_control::removal`] decides whether that is safe.

use crate::cli::{GlobalArgs, RunArgs};
use crate::console::{CommandResult, print_wrapped};
use crate::load::{LoadedFiles, LoadedPlan, LoadedSite, System};
use crate::runner::preview::{self, print_changes, print_list, print_obstacles, print_unlikely_changes};
use crate::runner::readiness::{self, read_only_fleet};
use crate::runner::series::{each_node, each_system, has_ended_well};
use crate::runner::situation::present;
use hawiz_control::application::in_order;
use hawiz_control::removal;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_playbook::planner::inputs::site_node;

pub(super) fn run(site: &LoadedSite, named: &[String], args: &RunArgs) -> CommandResult {
    let named = if named == ["all"] { &[] } else { named };
    for node in named {
        site.on(Some(node))?;
    }
    let mut systems = in_order(&Procedure::Uninstall, site.on(None)?);
    systems.retain(|system| named.is_empty() || !system.own_nodes(named).is_empty());
    each_system(&systems, false, |system| remove(system, &system.own_nodes(named), args))
}

fn remove(system: &System, named: &[String], args: &RunArgs) -> CommandResult {
    let (common, files) = (&system.common, system.files()?);
    let loaded = files.load_plan(Procedure::Status, None, None)?;
    let all = &loaded.plan.all;
    if let Some(unknown) = named.iter().find(|node| !all.contains(node)) {
        let error = Fatal::new(Exit::Usage, format!("the site has no node `{unknown}` that can be active"));
        return Err(error.hint(format!("it has: {}", all.join(", "))));
    }
    if !files.playbook.has(Procedure::Uninstall) {
        let text = "the playbook has no procedure `uninstall`, so hawiz does not know what to remove";
        return Err(Fatal::new(Exit::Usage, text).hint("write that procedure, or undo its `setup` by hand"));
    }
    let nodes = removal::nodes_in_order(&present(system)?, all, named)?;
    let records = [format!("Remove hawiz's state files and run history from {}", nodes.join(", "))];
    if args.dryrun {
        let exit = each_node(system, &Procedure::Uninstall, &nodes, args);
        print_list(common, "Then:", &records);
        return exit;
    }
    let previews = preview::of_nodes(system, Procedure::Uninstall, &nodes, args)?;
    if print_obstacles(system, &previews) {
        return Err(Fatal::new(Exit::NotReady, "nothing was removed, because of the problems above"));
    }
    print_changes(common, &previews);
    print_list(common, "Then:", &records);
    print_unlikely_changes(common, previews.iter());
    let Some(agreed) = preview::ask(common, args, "uninstall")? else { return Ok(Exit::Declined) };
    let exit = each_node(system, &Procedure::Uninstall, &nodes, &agreed)?;
    if !has_ended_well(exit) {
        return Ok(exit);
    }
    let record = remove_records(common, &loaded, &nodes)?;
    let others = if nodes.len() == all.len() { remove_from_other_groups(common, &files, &record)? } else { Vec::new() };
    print_wrapped(&format!("hawiz is removed from {}", nodes.join(", ")));
    let rest = format!(
        "Delete the uninstalled nodes from the site file (`init --remove-node`), and then run: {}",
        SuggestedCommand::Other("setup all".into())
    );
    let to_do = previews.iter().flat_map(|preview| &preview.warnings).chain((nodes.len() < all.len()).then_some(&rest));
    print_list(common, "Left to do:", to_do.chain(&others));
    Ok(exit)
}

/// Runs have records on load balancers and clients too. Returns a line for each node that keeps them.
fn remove_from_other_groups(common: &GlobalArgs, files: &LoadedFiles, record: &str) -> Result<Vec<String>, Fatal> {
    let mut loaded = files.load_plan(Procedure::Status, None, None)?;
    let others = files.site.nodes.iter().filter(|(name, _)| !loaded.plan.all.contains(name));
    loaded.plan.nodes =
        others.map(|(name, node)| site_node(&files.site, name, node, files.this_machine.as_deref())).collect();
    let mut fleet = read_only_fleet(common, &loaded)?;
    let failures =
        loaded.plan.nodes.iter().filter_map(|node| Some((&node.name, fleet.forget(&node.name, record).err()?)));
    Ok(failures.map(|(node, why)| format!("Remove the records of hawiz from {node}: {why}")).collect())
}

/// Returns the name of the system's record.
fn remove_records(common: &GlobalArgs, loaded: &LoadedPlan, nodes: &[String]) -> Result<String, Fatal> {
    let mut fleet = read_only_fleet(common, loaded)?;
    let record = readiness::nodes(&mut fleet).record(&loaded.plan, nodes).map(|record| record.system);
    for node in nodes {
        fleet.forget(node, record.as_deref().unwrap_or_default()).map_err(|why| {
            let again =
                Hint::command("to try again", SuggestedCommand::Other(format!("uninstall {}", nodes.join(" "))));
            Fatal::new(Exit::Stopped, format!("the records on {node} cannot be removed: {why}")).hint(again)
        })?;
    }
    Ok(record.unwrap_or_default())
}
