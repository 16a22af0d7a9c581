//! Connects to the nodes of a plan. `here` is this machine, for steps that run as the operator.

use super::login_prompts::LoginPrompter;
use hawiz_core::plan::{Connection, Node, Plan};
use hawiz_nodes::session::Fleet;
use std::path::Path;

/// A node of the plan, or `here`.
pub(crate) fn node_or_here(plan: &Plan, name: &str) -> Option<Node> {
    if name == "here" { Some(here_node()) } else { plan.node(name).cloned() }
}

/// This machine, used as the operator and not as one of the nodes.
pub(crate) fn here_node() -> Node {
    Node {
        name: "here".into(),
        how: Connection::Local,
        login: Default::default(),
        address: None,
        become_root: None,
        state: None,
        group: None,
        vars: Vec::new(),
    }
}

/// Connects to the plan's nodes and to `here`. `site_folder`: programs with relative paths start there.
pub(crate) fn connect_fleet(
    plan: &Plan,
    site_folder: &Path,
    state_dir: &Path,
    prompter: LoginPrompter,
) -> Fleet<LoginPrompter> {
    let mut nodes = plan.nodes.clone();
    nodes.push(control_host(state_dir));
    Fleet::new(nodes, site_folder.to_path_buf()).with_prompter(prompter).with_records(state_dir).with_keys(&plan.keys())
}

/// This machine as the node `here`.
pub(crate) fn control_host(state_dir: &Path) -> Node {
    Node { state: Some(state_dir.join("here").to_string_lossy().into_owned()), ..here_node() }
}
