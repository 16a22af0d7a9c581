//! Runs of a procedure on several nodes, or commands for several systems, one after the other.
//!
//! Invariant: no run follows one that has not ended well.

use super::preview::on;
use super::start::run_procedure;
use crate::cli::{GlobalArgs, OutputArg, RunArgs};
use crate::console::{CommandResult, color_mode, ends_with, print, warn};
use crate::load::application::System;
use crate::ui::{Emphasis, Style};
use anyhow::Context;
use hawiz_core::problem::{Exit, Fatal};
use std::path::PathBuf;

/// A run works in `/`, but the paths of the command line begin here.
pub(crate) struct Runs<'a> {
    pub common: &'a GlobalArgs,
    folder: PathBuf,
}

impl<'a> Runs<'a> {
    pub fn new(common: &'a GlobalArgs) -> Result<Runs<'a>, Fatal> {
        let folder = std::env::current_dir().context("the current folder is gone").map_err(ends_with(Exit::Usage))?;
        Ok(Runs { common, folder })
    }

    /// The flags, for a command that is to read the files.
    pub fn common(&self) -> Result<&'a GlobalArgs, Fatal> {
        std::env::set_current_dir(&self.folder)
            .context("the current folder is gone")
            .map_err(ends_with(Exit::Usage))?;
        Ok(self.common)
    }

    /// Runs the procedure on each node, until a run does not end well. Returns the worst exit code.
    pub fn each(&self, procedure: &str, nodes: &[String], args_of: impl Fn(&str) -> RunArgs) -> CommandResult {
        let mut worst = Exit::Ok;
        for (at, node) in nodes.iter().enumerate() {
            let args = on(node, &args_of(node));
            let result = run_procedure(self.common()?, procedure, &args);
            if !(result.as_ref().is_ok_and(|exit| has_ended_well(*exit) || args.dryrun)) {
                let left = if procedure == "setup" { "not set up yet" } else { "not begun" };
                nodes.get(at + 1).into_iter().for_each(|_| warn(&format!("{left}: {}", nodes[at + 1..].join(", "))));
                return result;
            }
            worst = worst.most_severe(result?);
        }
        Ok(worst)
    }
}

/// Names the system that the next lines are about. A program finds it in the JSON.
pub(crate) fn print_system(common: &GlobalArgs, name: &str) {
    if common.output != Some(OutputArg::Json) {
        print(&format!("{}\n", Style::stdout(color_mode(common), 0).paint(Emphasis::Strong, &format!("== {name}"))));
    }
}

/// Gives each system its turn, until one does not end well. `goes_on`: also after that. Returns the worst exit code.
pub(crate) fn each_system(
    systems: &[&System],
    goes_on: bool,
    mut command: impl FnMut(&GlobalArgs, &System) -> CommandResult,
) -> CommandResult {
    let mut worst = Exit::Ok;
    for (at, system) in systems.iter().enumerate() {
        print_system(system.turn(), &system.name);
        let result = command(system.turn(), system);
        if !result.as_ref().is_ok_and(|exit| goes_on || has_ended_well(*exit)) {
            let left = Vec::from_iter(systems[at + 1..].iter().map(|system| system.name.as_str()));
            left.first().into_iter().for_each(|_| warn(&format!("not begun: {}", left.join(", "))));
            return result;
        }
        worst = worst.most_severe(result?);
    }
    Ok(worst)
}

pub(crate) fn has_ended_well(exit: Exit) -> bool {
    matches!(exit, Exit::Ok | Exit::Degraded)
}
