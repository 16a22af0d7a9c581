//! Collects the facts that an operator needs for a decision: why the service is down, and which node has which writes
//! in a split brain. They come from the `diagnose` procedure of a shipped playbook.
//!
//! Invariant: only read-only commands are sent. They can be slow, so they run only when something has failed.

use crate::situation::{FailedStart, Node, Role};
use crate::verdict::SystemState;
use crate::{Nodes, Plans, Situation};
use hawiz_core::data::{self, NodeData};
use hawiz_core::plan::{LookAnswer, Plan, Procedure};
use hawiz_core::records::event::{LookTaken, Remark};
use hawiz_engine::inspect::Inspection;

/// Stages of `diagnose`. While a node boots, the answers of the nodes are of different moments and may contradict each other.
const BOOT: &str = "diagnose/boot";
const LOG: &str = "diagnose/log";
const WRITES: &str = "diagnose/writes";

/// The time of the newest data on a node, in seconds since 1970. `None` if the system has no copy there. `Some(None)` if that
/// time is not known.
pub fn time_of_data(files: &dyn Plans, node: &str, nodes: &mut Nodes) -> Option<Option<i64>> {
    files.playbook().standby()?;
    if !files.playbook().has_shipped(Procedure::Diagnose) {
        return Some(None);
    }
    let mut plan = files.plan(Procedure::Diagnose, Some(node.into())).ok()?;
    plan.stages.retain(|stage| stage.id == "diagnose/time");
    plan.steps().next()?;
    let look = nodes.inspect(&plan, false).looks.pop().filter(|look| look.answer == LookAnswer::Yes);
    Some(look.and_then(|look| look.evidence.split_whitespace().next()?.parse().ok()))
}

/// What the shown steps of a stage have printed on a node.
fn looks_of(stage: &str, node: &str, files: &dyn Plans, nodes: &mut Nodes) -> Vec<LookTaken> {
    let has_stage = files.playbook().has_shipped(Procedure::Diagnose);
    let Some(Ok(mut plan)) = has_stage.then(|| files.plan(Procedure::Diagnose, Some(node.into()))) else {
        return Vec::new();
    };
    plan.stages.retain(|known| known.id == stage);
    let mut looks = if plan.stages.is_empty() { Vec::new() } else { nodes.inspect(&plan, false).looks };
    looks.retain(|look| look.answer == LookAnswer::Yes && plan.steps().any(|it| it.show && it.instance == look.step));
    looks
}

fn plain(line: &str) -> String {
    Remark::of(line).map_or(line, |(_, text)| text).to_string()
}

impl FailedStart {
    /// From the last line of `_node_last_log`.
    fn read(output: &str) -> Option<FailedStart> {
        match Vec::from_iter(output.split_whitespace())[..] {
            ["failed-start", "settings"] => Some(FailedStart::Settings),
            ["failed-start"] => Some(FailedStart::Other),
            _ => None,
        }
    }
}

impl Situation {
    /// The nodes that should have the service, and do not serve.
    fn failed_nodes(&self) -> Vec<&str> {
        match self.state().0 {
            SystemState::NoService | SystemState::PartlyActive if !self.awaits_its_address() => self.holders(),
            SystemState::NoActiveNode => Vec::from_iter(self.last_active()),
            _ => Vec::new(),
        }
    }

    /// Asks why the service is down on the node that should have it, and whether the start of a standby has failed.
    pub(crate) fn read_logs(&mut self, files: &dyn Plans, nodes: &mut Nodes) {
        let failed = Vec::from_iter(self.failed_nodes().into_iter().map(String::from));
        let is_asked = |node: &&mut Node| failed.contains(&node.name) || matches!(node.role, Role::NoStandby { .. });
        for node in self.nodes.iter_mut().filter(is_asked) {
            let looks = looks_of(LOG, &node.name, files, nodes);
            node.failed_start = looks.iter().find_map(|look| FailedStart::read(&look.evidence));
            if failed.contains(&node.name) || node.failed_start.is_some() {
                let lines = looks.iter().flat_map(LookTaken::lines);
                node.log =
                    lines.filter(|line| Remark::of(line).is_some() && !Remark::is_skip(line)).map(plain).collect();
            }
        }
    }

    /// The facts of the probe, which the survey of a healthy system has not asked for. `now`: seconds since 1970.
    pub fn data_for_screen(
        &self,
        files: &dyn Plans,
        (plan, seen): (&Plan, &Inspection),
        now: i64,
        nodes: &mut Nodes,
    ) -> Vec<NodeData> {
        let mut all = if self.data.is_empty() { nodes.probe(plan, seen) } else { self.data.clone() };
        let lacks_age = |data: &&mut NodeData| data.is(data::Role::Standby) && data.last_write.is_none();
        for data in all.iter_mut().filter(|_| self.holders().is_empty()).filter(lacks_age) {
            let time = time_of_data(files, &data.node, nodes).flatten();
            data.last_write = time.and_then(|time| u64::try_from(now - time).ok());
        }
        all
    }

    /// The lines of each stage, with their node.
    pub fn diagnose(&self, files: &dyn Plans, nodes: &mut Nodes) -> Vec<(String, Vec<String>)> {
        let (stage, asked) = match self.state().0 {
            SystemState::SplitBrain => (WRITES, self.holders()),
            SystemState::StandbyMissing | SystemState::CheckFailed => (BOOT, self.holders()),
            _ => (BOOT, self.failed_nodes()),
        };
        let mut all: Vec<(String, Vec<String>)> = Vec::new();
        for node in asked {
            let looks = looks_of(stage, node, files, nodes);
            all.push((node.to_string(), looks.iter().flat_map(LookTaken::lines).map(plain).collect()));
        }
        all.retain(|(_, lines)| !lines.is_empty());
        all
    }
}
