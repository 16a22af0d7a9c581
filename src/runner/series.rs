//! Runs of a procedure on several nodes, or commands for several systems, one after the other.
//!
//! Invariant: no run follows one that has not ended well.

use super::plans::RunPlan;
use super::roles::{Contact, plan_procedure};
use crate::cli::{GlobalArgs, OutputArg, RunArgs};
use crate::console::{CommandResult, color_mode, print, warn};
use crate::load::System;
use crate::ui::{Emphasis, Style};
use hawiz_core::plan::Procedure;
use hawiz_core::problem::Exit;

/// Runs a procedure of one system on a node, or else on this machine.
pub(crate) fn run_on(system: &System, procedure: &Procedure, node: Option<&str>, args: &RunArgs) -> CommandResult {
    let (common, files) = (&system.common, system.files()?);
    let plan = plan_procedure(common, files, (procedure, node), &Contact::for_run(common, args)?, &args.answer.attest)?;
    RunPlan::from(plan).carry_out(common, args)
}

/// Runs the procedure on each node, until a run does not end well. Returns the worst exit code.
pub(crate) fn each_node(system: &System, procedure: &Procedure, nodes: &[String], args: &RunArgs) -> CommandResult {
    let left = if *procedure == Procedure::Setup { "not set up yet" } else { "not begun" };
    in_turn(nodes, left, args.dryrun, |at| run_on(system, procedure, Some(&nodes[at]), args))
}

/// The same with a command for each system. `goes_on`: also after one that has not ended well.
pub(crate) fn each_system(
    systems: &[&System],
    goes_on: bool,
    mut command: impl FnMut(&System) -> CommandResult,
) -> CommandResult {
    let names = Vec::from_iter(systems.iter().map(|system| system.name().to_string()));
    in_turn(&names, "not begun", goes_on, |at| {
        print_heading(systems[at]);
        command(systems[at])
    })
}

/// `left`: the words before the names of those that have not run.
pub(crate) fn in_turn(
    names: &[String],
    left: &str,
    goes_on: bool,
    mut run: impl FnMut(usize) -> CommandResult,
) -> CommandResult {
    let mut worst = Exit::Ok;
    for at in 0..names.len() {
        let result = run(at);
        if !result.as_ref().is_ok_and(|exit| goes_on || has_ended_well(*exit)) {
            if at + 1 < names.len() {
                warn(&format!("{left}: {}", names[at + 1..].join(", ")));
            }
            return result;
        }
        worst = worst.most_severe(result?);
    }
    Ok(worst)
}

pub(crate) fn print_heading(system: &System) {
    if let Some(name) = system.heading() {
        print_system(&system.common, name);
    }
}

/// Names the system that the next lines are about. A program finds it in the JSON.
pub(crate) fn print_system(common: &GlobalArgs, name: &str) {
    if common.output != Some(OutputArg::Json) {
        print(&format!("{}\n", Style::stdout(color_mode(common), 0).paint(Emphasis::Strong, &format!("== {name}"))));
    }
}

pub(crate) fn has_ended_well(exit: Exit) -> bool {
    matches!(exit, Exit::Ok | Exit::Degraded)
}
