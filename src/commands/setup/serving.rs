//! Keeps an unattended `setup all` from stopping the node that serves. Without `--finish`, nothing would start it again.

use crate::cli::RunArgs;
use crate::console::warn;
use crate::load::System;
use crate::runner::preview;
use crate::runner::situation::present;
use hawiz_control::setup::Preview;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};

/// Removes each such node from `nodes` if its `setup` would interrupt the service, and says so. `previews`: those of `setup`.
pub(super) fn spare(
    system: &System,
    nodes: &mut Vec<String>,
    previews: &[Preview],
    args: &RunArgs,
) -> Result<(), Fatal> {
    let interrupting = Vec::from_iter(previews.iter().filter(|it| it.interrupts_service).map(|it| it.node.as_str()));
    if interrupting.is_empty() {
        return Ok(());
    }
    let now = present(system)?;
    let mut serving = now.serving_nodes().into_iter().filter(|node| interrupting.contains(node));
    serving.try_for_each(|node| spare_node(system, node.into(), nodes, args))
}

fn spare_node(system: &System, node: String, nodes: &mut Vec<String>, args: &RunArgs) -> Result<(), Fatal> {
    let can_be_adopted = || -> Result<bool, Fatal> {
        Ok(preview::of_nodes(system, Procedure::Adopt, std::slice::from_ref(&node), args)?[0].obstacles.is_empty())
    };
    let finish = SuggestedCommand::Other("setup all --finish".into());
    // The setup of another node would put that node's data on the shared storage.
    if system.files()?.playbook.has_shipped(Procedure::Adopt) && !can_be_adopted()? {
        let text =
            format!("no node was set up: {node} serves and must be set up first, and that would stop its service");
        return Err(
            Fatal::new(Exit::NotReady, text).hint(Hint::command("to do that, and to start the service again", finish))
        );
    }
    warn(&format!("{node} is skipped: it serves, and its setup would interrupt the service. To include it: {finish}"));
    nodes.retain(|other| *other != node);
    Ok(())
}
