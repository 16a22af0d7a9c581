//! Finds the shipped stages that a plan leaves out because they are newer than its answers file.
//!
//! Invariant: only a stage that `playbooks/revisions.txt` marks as added is left out, and only if no other stage needs it.

use super::Planner;
use super::plan_checks::value_needed_from;
use crate::playbook::Stage;
use hawiz_core::plan::{self, Gate};

impl Planner<'_> {
    /// Whether the answers file lacks the gate of this stage, and may have been written before the stage was added.
    pub(super) fn is_newer_than_answers(&self, procedure: &str, written: &Stage, stage: &plan::Stage) -> bool {
        let lacks_gate = self.req.known_gates.as_ref().is_some_and(|gates| !gates.contains(&stage.id));
        let mark = || format!("{procedure}/{}.added", written.ident().unwrap_or_default());
        lacks_gate
            && stage.gate != Gate::Open
            && self.pb.shipped_at(&written.span).is_some_and(|file| file.revision(&mark()).is_some())
    }
}

/// Those of the `newer` stages that no remaining stage needs, in the order of the plan.
pub(super) fn unneeded(stages: &[plan::Stage], newer: &[String]) -> Vec<String> {
    let mut unneeded = Vec::new();
    // From the end, because a stage that is left out needs nothing.
    for (at, stage) in stages.iter().enumerate().rev().filter(|(_, stage)| newer.contains(&stage.id)) {
        let mut remaining = stages[at + 1..].iter().filter(|later| !unneeded.contains(&later.id));
        if !remaining.any(|later| value_needed_from(stage, &stages[..at], later).is_some() || refers_to(later, stage)) {
            unneeded.insert(0, stage.id.clone());
        }
    }
    unneeded
}

fn refers_to(later: &plan::Stage, stage: &plan::Stage) -> bool {
    let mut named = later.steps.iter().flat_map(|step| step.implied_by.iter().chain(&step.reverses));
    named.any(|id| stage.steps.iter().any(|step| step.id == *id))
}
