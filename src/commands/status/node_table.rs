//! The table of nodes in `status`. A database also has the upstream, the positions and the age of each node's data.
//!
//! Invariant: each cell is what a check or the probe has just seen. The records of hawiz stand below the table.

use super::SystemStatus;
use crate::ui::Style;
use crate::ui::labels::describe_no_standby;
use crate::ui::layout::without_numbers;
use crate::ui::table::{Overflow, table};
use hawiz_control::situation::{Node, Role};
use hawiz_core::data::{self, LinkState, NodeData, Position};
use hawiz_core::plan::Reach;
use hawiz_core::terms::Terms;
use hawiz_core::time_span::time_span;
use std::time::Duration;

/// More inactive nodes share one row.
const MAX_INACTIVE_ROWS: usize = 5;

impl SystemStatus {
    pub(super) fn node_table(&self, style: &Style, width: usize) -> Vec<String> {
        let (situation, inactive) = (&self.situation, self.situation.inactive());
        let counted = if inactive.len() > MAX_INACTIVE_ROWS { &inactive[..] } else { &[] };
        let has_applied = self.data.iter().any(|data| data.applied.is_some());
        let has_primary = situation.holders().len() == 1;
        let headings = [
            "NODE",
            "ROLE",
            "STATE",
            if has_applied { "RECEIVED" } else { "POSITION" },
            "APPLIED",
            if has_primary { "LAG" } else { "DATA AGE" },
        ];
        let mut rows = vec![headings.map(String::from).to_vec()];
        let common = common_logs(&self.data);
        for node in situation.nodes.iter().filter(|node| !counted.contains(&node.name.as_str())) {
            let (role, state) = self.role_and_state(node, style);
            let [received, applied] = self.data_of(node).map(|data| positions(data, &common)).unwrap_or_default();
            rows.push(vec![
                node.name.clone(),
                role.into(),
                state,
                received,
                applied,
                self.lag_or_age(node, has_primary),
            ]);
        }
        if !counted.is_empty() {
            let mut row = vec![format!("{} nodes", counted.len()), "inactive".into()];
            row.resize(headings.len(), String::new());
            rows.push(row);
        }
        table(&rows, 2, Overflow::Wrap, width)
    }

    /// Whether its probe says so.
    pub(super) fn is_down(&self, node: &Node) -> bool {
        self.data_of(node).is_some_and(|data| data.is(data::Role::Down))
    }

    fn data_of(&self, node: &Node) -> Option<&NodeData> {
        self.data.iter().find(|data| data.node == node.name && data.problem.is_none())
    }

    /// The columns of a database leave little room, so a long cause stands among the problems.
    pub(super) fn has_cause_below(&self, node: &Node) -> bool {
        let is_faulty = !matches!(node.role, Role::Active | Role::Standby);
        is_faulty && !self.data.is_empty() && node.evidence != "down" && node.evidence != "reachable"
    }

    fn role_and_state(&self, node: &Node, style: &Style) -> (&'static str, String) {
        let (situation, data) = (&self.situation, self.data_of(node));
        let is_down = self.is_down(node);
        let role = match node.role {
            Role::Active => Terms::new(situation.has_probe).role(),
            Role::PartlyActive { .. } => "partly active",
            Role::Stray { .. } => "not inactive",
            Role::Standby => "standby",
            Role::NoStandby { .. } if is_down => "down",
            Role::NoStandby { .. } => "not a standby",
            Role::Inactive => "inactive",
            Role::Unknown => "unknown",
        };
        let link = data.and_then(|data| self.describe_link(data));
        let state = match node.role {
            _ if node.has_failed_storage => "storage has failed".into(),
            Role::Active if situation.active_node().is_none() && data.is_some() => "accepts writes".into(),
            Role::Active if situation.active_node().is_none() || style.verbose > 0 => node.evidence.clone(),
            Role::Active => match situation.serves() {
                Some(Reach::Yes) => "serves clients",
                Some(Reach::No) => "service down",
                Some(Reach::Local | Reach::Unknown) => "unknown whether clients reach it",
                None => "service not checked",
            }
            .into(),
            Role::Standby => link.filter(|_| style.verbose == 0).unwrap_or_else(|| without_numbers(&node.evidence)),
            _ if is_down && node.failed_start.is_some() => "start has failed".into(),
            _ if is_down => "server is stopped".into(),
            _ if self.has_cause_below(node) && node.is_silent => "cannot be reached".into(),
            _ if self.has_cause_below(node) => link.unwrap_or("see below".into()),
            Role::NoStandby { .. } => describe_no_standby(&node.evidence).into(),
            _ => node.evidence.clone(),
        };
        match data.and_then(|data| data.mode.as_ref()) {
            Some(mode) if !state.is_empty() => (role, format!("{state}, {mode}")),
            _ => (role, state),
        }
    }

    fn describe_link(&self, data: &NodeData) -> Option<String> {
        let upstream = data.upstream.as_deref().map(|address| self.name_of(address));
        let with = |text: &str, preposition: &str| match upstream {
            Some(upstream) => format!("{text} {preposition} {upstream}"),
            None => text.into(),
        };
        Some(match data.link.as_ref()?.state {
            // A server notices the loss of its primary only after a time-out.
            LinkState::Up if self.situation.holders().is_empty() => with("last streamed", "from"),
            LinkState::Up => with("streams", "from"),
            LinkState::Down => with("not connected", "to"),
            LinkState::Restarted => with("not yet connected", "to"),
            LinkState::Unreachable => format!("cannot reach {}", upstream.unwrap_or("its upstream")),
            LinkState::Stopped => "replication stopped".into(),
            LinkState::Denied => with("login refused", "by"),
            LinkState::LogGone => with("log is gone", "on"),
            LinkState::Copying => with("copies the data", "from"),
        })
    }

    /// The node that has this address in the site file, or holds it as the virtual IP.
    fn name_of<'a>(&'a self, address: &'a str) -> &'a str {
        let plan = &self.loaded.plan;
        let own = plan.nodes.iter().find(|node| node.address.as_deref() == Some(address)).map(|node| &node.name);
        let is_virtual = plan.inputs.iter().any(|(name, value)| name == "vip" && value.to_display() == address);
        let holders = Vec::from_iter(self.situation.nodes.iter().filter(|node| is_virtual && node.has_address));
        own.or(if let [holder] = holders[..] { Some(&holder.name) } else { None }).map_or(address, String::as_str)
    }

    fn lag_or_age(&self, node: &Node, has_primary: bool) -> String {
        let data = self.data_of(node).filter(|_| node.role != Role::Active);
        let age = data.and_then(|data| data.last_write).map(|seconds| time_span(Duration::from_secs(seconds)));
        match (&node.lag, age) {
            (Some(lag), _) => lag.text.clone(),
            (None, Some(age)) if has_primary => format!("{age} old"),
            (None, Some(age)) => age,
            (None, None) if data.is_some_and(|data| data.is(data::Role::Standby)) => "unknown".into(),
            (None, None) => String::new(),
        }
    }
}

fn logs(position: &Position) -> Vec<String> {
    position.abbreviated().split(", ").map(String::from).collect()
}

/// The logs in which all nodes are equal. A GTID set has one for each former primary. One log is always left to be shown.
fn common_logs(all: &[NodeData]) -> Vec<String> {
    let known = all.iter().flat_map(|data| data.applied.iter().chain([&data.position])).filter(|it| !it.is_unknown());
    let all = Vec::from_iter(known.map(logs));
    let mut common = all.first().cloned().unwrap_or_default();
    common.retain(|log| all.iter().all(|logs| logs.contains(log)));
    if all.iter().any(|logs| logs.len() == common.len()) {
        common.pop();
    }
    common
}

/// What a node has received or written, and what it has applied.
fn positions(data: &NodeData, common: &[String]) -> [String; 2] {
    let cell = |position: &Position| {
        let mut own = logs(position);
        let is_cut = own.extract_if(.., |log| common.contains(log)).count() > 0;
        format!("{}{}", if is_cut { "..., " } else { "" }, own.join(", "))
    };
    let received = cell(&data.position);
    let applied = data.applied.as_ref().map(|applied| match cell(applied) {
        text if text == received && !applied.is_unknown() => "all".into(),
        // The history is that of the column before.
        text => match (text.rsplit_once(" ("), received.rsplit_once(" (")) {
            (Some((number, history)), Some((_, same))) if history == same => number.into(),
            _ => text,
        },
    });
    [received, applied.unwrap_or_default()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_columns_have_what_differs_between_the_nodes() {
        let cells = |facts: &[&str]| {
            let all = Vec::from_iter(facts.iter().map(|facts| NodeData::read("n", facts)));
            Vec::from_iter(all.iter().map(|data| positions(data, &common_logs(&all)).join(" | ")))
        };
        assert_eq!(
            cells(&["position a:1-9,b:1-5", "position a:1-9,b:1-5\napplied a:1-9,b:1-3", "role down"]),
            ["..., b:1-5 | ", "..., b:1-5 | ..., b:1-3", "unknown | "]
        );
        assert_eq!(cells(&["position a:1-9,b:1-5\napplied a:1-9,b:1-5"]), ["..., b:1-5 | all"]);
        assert_eq!(cells(&["position 7:1-32@1,slack=0\napplied 7:1-16@1,slack=0"]), ["0/20 (TL 1) | 0/10"]);
    }
}
