//! The rows of the nodes in the result of a run.

use super::layout::wrap;
use super::{Emphasis, Style};
use hawiz_core::escape::{display_width, escape_line as harmless};
use hawiz_core::plan::Plan;

/// A longer name of a node does not move the column of the other rows.
const MAX_NAME: usize = 20;

/// The name of a node in a result. The result of an application has a row for each system on it.
pub fn node_label(plan: &Plan, node: &str) -> String {
    if plan.is_joint() { format!("{} on {node}", plan.system_name()) } else { node.into() }
}

/// The [`name_width`] that fits each node of the plan.
pub fn label_width(plan: &Plan) -> usize {
    name_width(plan.nodes.iter().map(|node| node_label(plan, &node.name)))
}

/// The width of the column of names.
pub fn name_width(names: impl IntoIterator<Item = impl AsRef<str>>) -> usize {
    names.into_iter().map(|name| display_width(&harmless(name.as_ref()))).max().unwrap_or(0).min(MAX_NAME)
}

/// One node of a result. `column` is a [`name_width`].
pub fn node_row(name: &str, state: &str, column: usize, emphasis: Option<Emphasis>, style: &Style) -> Vec<String> {
    let name = harmless(name);
    let indent = column.max(display_width(&name)) + 4;
    let lines = wrap(&harmless(state), style.width.saturating_sub(indent)).into_iter().enumerate();
    let row = |(number, line): (usize, String)| {
        let name = if number == 0 { name.as_ref() } else { "" };
        let line = emphasis.map_or(line.clone(), |emphasis| style.paint(emphasis, &line));
        format!("  {name}{}{line}", " ".repeat(indent - 2 - display_width(name)))
    };
    lines.map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_state_continues_in_its_column() {
        let rows = node_row("a", "standby: follows bbb", name_width(["a", "bbb"]), None, &Style::plain(23, false));
        assert_eq!(rows, ["  a    standby: follows", "       bbb"]);
    }
}
