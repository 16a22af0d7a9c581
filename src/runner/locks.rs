//! Reads the lock of one node, outside a run.

use crate::console::{color_mode, is_interactive};
use crate::load::{SiteNodes, System};
use crate::runner::login_prompts::{LoginPrompter, answers_from_environment, terminal_prompter};
use crate::ui::Style;
use hawiz_core::node_client::{Unreachable, closed};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_nodes::session::{Fleet, LockStatus};

/// The nodes of the system; fails if this one is not among them. A run with a step `on = "here"` locks the control host, too.
pub fn nodes_with(system: &System, node: &str) -> Result<SiteNodes, Fatal> {
    let mut site = system.nodes()?;
    if node == "here" {
        site.nodes.push(super::fleet::control_host(&system.common.state_dir()?));
    }
    if site.nodes.iter().any(|n| n.name == node) {
        return Ok(site);
    }
    let names: Vec<&str> = site.nodes.iter().map(|n| n.name.as_str()).collect();
    Err(Fatal::new(Exit::Usage, format!("the site has no node `{node}`")).hint(format!("it has: {}", names.join(", "))))
}

pub fn connect_fleet(system: &System, site: &SiteNodes) -> Result<Fleet<LoginPrompter>, Fatal> {
    let colours = Style::stderr(color_mode(&system.common), 0).colours;
    let prompter = if is_interactive() { terminal_prompter(colours)? } else { answers_from_environment() };
    // Without a playbook that can be read, the lock of any system counts.
    let keys = system.files().map(|files| files.identity().keys()).unwrap_or_default();
    Ok(Fleet::new(site.nodes.clone(), site.folder.clone()).with_prompter(prompter).with_keys(&keys))
}

pub fn unreachable_error(u: Unreachable) -> Fatal {
    Fatal::new(Exit::NotReady, format!("cannot reach {}: {}", u.node, u.why()))
}

/// The lock of a node. Fails if the node's records cannot be read, because then the holder is unknown.
pub fn lock_status(fleet: &mut Fleet<LoginPrompter>, node: &str, run: Option<&str>) -> Result<LockStatus, Fatal> {
    let status = fleet.lock_status(node, run).map_err(unreachable_error)?;
    match &status.closed {
        Some(why) => {
            let (text, hint) = closed(node, why);
            Err(Fatal::new(Exit::NotReady, text).hint(hint))
        }
        None => Ok(status),
    }
}
