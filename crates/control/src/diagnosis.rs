//! The facts for a decision: why the service has died, and who has which writes in a split brain. The procedure `diagnose`
//! of a shipped playbook finds them.
//!
//! Invariant: only looks are sent, and only in such a situation, because they may take long.

use crate::state::SystemState;
use crate::{Nodes, Plans, Situation};
use hawiz_core::plan::{LookAnswer, Procedure};
use hawiz_core::records::event::Remark;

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

impl Situation {
    /// The lines of each stage, with their node.
    pub fn diagnose(&self, files: &dyn Plans, nodes: &mut Nodes) -> Vec<(String, Vec<String>)> {
        let (stages, asked): (&[&str], _) = match self.state().0 {
            _ if !files.playbook().has_shipped(Procedure::Diagnose) => return Vec::new(),
            SystemState::SplitBrain => (&[WRITES], self.holders()),
            SystemState::NoService | SystemState::PartlyActive if !self.awaits_its_address() => {
                (&[BOOT, LOG], self.holders())
            }
            SystemState::NoActiveNode => (&[BOOT, LOG], Vec::from_iter(self.last_active())),
            SystemState::StandbyMissing | SystemState::CheckFailed => (&[BOOT], self.holders()),
            _ => return Vec::new(),
        };
        let mut all = Vec::new();
        for node in asked {
            let Ok(mut plan) = files.plan(Procedure::Diagnose, Some(node.into())) else { continue };
            plan.stages.retain(|known| stages.contains(&known.id.as_str()));
            let looks = nodes.inspect(&plan, false).looks;
            for stage in &plan.stages {
                let shown = Vec::from_iter(stage.steps.iter().filter(|step| step.show).map(|step| &step.instance));
                let looks = looks.iter().filter(|look| look.answer == LookAnswer::Yes && shown.contains(&&look.step));
                let lines = looks
                    .flat_map(|look| look.lines())
                    .map(|line| Remark::of(line).map_or(line, |(_, text)| text).to_string());
                all.push((node.to_string(), Vec::from_iter(lines)));
            }
        }
        all.retain(|(_, lines)| !lines.is_empty());
        all
    }
}
