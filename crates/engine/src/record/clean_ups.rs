//! Computes the pending clean-ups that a run leaves behind, and the earlier ones that it settles.
//!
//! Invariant: the list is recomputed from the run's state at the end of each invocation.

use crate::prover::Prover;
use crate::run::Run;
use hawiz_core::plan::{Phase, Step, StepKind};
use hawiz_core::records::event::{Outcome, PeerStatus, Verdict};
use hawiz_core::records::run_state::StepState;
use hawiz_core::records::system_record::{CleanUpKind, PendingCleanUp};

pub(super) fn temporary_clean_up(run: &Run, step: &Step, node: &str) -> PendingCleanUp {
    let why = format!("`{}` is temporary, and was not undone", run.title(step));
    PendingCleanUp {
        node: node.into(),
        owes: CleanUpKind::Step(step.instance.clone()),
        run: run.state.run.clone(),
        why,
        is_temporary: true,
    }
}

/// Nodes that were only attested as inactive. Services may still be enabled there, and data
/// mounted.
pub(super) fn deactivation_clean_ups(run: &Run, prover: &Prover) -> Vec<PendingCleanUp> {
    let run_id = &run.state.run;
    let owes = |(node, why): (&String, &str)| PendingCleanUp {
        node: node.clone(),
        owes: CleanUpKind::Deactivation,
        run: run_id.clone(),
        why: why.into(),
        is_temporary: false,
    };
    let unchecked = prover.status.iter().filter_map(|(node, proven)| match proven {
        PeerStatus::Attested => Some((node, "an operator attested that it was inactive")),
        PeerStatus::Fenced(_) => Some((node, "its power was cut")),
        _ => None,
    });
    unchecked.map(owes).collect()
}

/// What this run leaves open. An unfinished run has only what another run would not notice: a temporary change, a failed
/// undo, and a change that is done but not verified.
pub(super) fn step_clean_ups(run: &Run, verdict: Verdict) -> Vec<PendingCleanUp> {
    let is_over = matches!(verdict, Verdict::Completed | Verdict::Degraded | Verdict::Unknown) && !run.state.undoing;
    let has_both_checks = |instance: &String| {
        let step = run.plan.steps().find(|step| step.instance == *instance);
        step.is_some_and(|step| matches!(&step.what, StepKind::Change(c) if c.done.is_some() && !c.verify.is_empty()))
    };
    let is_preparatory_check = |instance: &String| {
        let preparation = run.plan.stages.iter().filter(|stage| stage.phase == Some(Phase::Preparation));
        let first = run.plan.steps().take_while(|step| !step.is_change());
        preparation
            .flat_map(|stage| &stage.steps)
            .chain(first)
            .any(|step| step.instance == *instance && !step.is_change())
    };
    // Nobody has to repair the cluster's choice of another node.
    let has_unused_target = run.plan.failover.as_ref().is_some_and(|failover| failover.unused_target.is_some());
    let check_of_target = run.plan.steps().last().filter(|step| has_unused_target && !step.is_change());
    let why = |instance: &String, step: &StepState| match &step.outcome {
        _ if matches!(step.undone, Some(Outcome::UndoFailed(_) | Outcome::Unknown(_))) => {
            Some(format!("`{}` is still in place: its undo failed", step.title))
        }
        Some(Outcome::Unknown(why)) if is_over && step.is_still_changed() => {
            Some(format!("the outcome of `{}` is unknown: {why}", step.title))
        }
        _ if check_of_target.is_some_and(|check| check.instance == *instance) => None,
        // Each `status` asks it again.
        Some(Outcome::Failed(_)) if run.plan.service_steps().any(|check| check.instance == *instance) => None,
        Some(Outcome::Failed(why)) if is_over => Some(format!("`{}` failed: {why}", step.title)),
        // It could only have refused the changes after it. The journal has the operator's reason.
        Some(Outcome::LeftOut(_)) if is_preparatory_check(instance) => None,
        Some(Outcome::LeftOut(why)) if is_over => Some(format!("`{}` was skipped: {why}", step.title)),
        Some(Outcome::Failed(_) | Outcome::Unknown(_)) | None
            if step.is_still_changed() && has_both_checks(instance) =>
        {
            Some(format!("`{}` is not verified", step.title))
        }
        _ => None,
    };
    let clean_up = |(instance, step): (&String, &StepState)| {
        let (node, why) = (step.node.clone(), why(instance, step)?);
        let is_temporary = run.temporary_changes().iter().any(|step| step.instance == *instance);
        Some(PendingCleanUp {
            node,
            owes: CleanUpKind::Step(instance.clone()),
            run: run.state.run.clone(),
            why,
            is_temporary,
        })
    };
    let temporary = run
        .temporary_changes()
        .into_iter()
        .map(|step| temporary_clean_up(run, step, &run.state.steps[&step.instance].node));
    run.state.steps.iter().filter_map(clean_up).chain(temporary).collect()
}

/// Whether this run has done or passed the step that another one had left open, or has made it needless.
pub(super) fn settles(run: &Run, clean_up: &PendingCleanUp) -> bool {
    let CleanUpKind::Step(instance) = &clean_up.owes else { return false };
    let step = run.plan.steps().chain(run.plan.service_steps()).find(|step| step.instance == *instance);
    // An activation has this step only for the other nodes, and the node is the active one now.
    let is_for_others = |other: &Step| *instance == format!("{}@{}", other.id, clean_up.node);
    let is_activated = run.plan.procedure.activates() && run.plan.target.as_ref() == Some(&clean_up.node);
    if step.is_none() && is_activated && !clean_up.is_temporary && run.plan.data.is_some() {
        return run.plan.steps().filter(|other| other.is_change()).any(is_for_others);
    }
    let (Some(step), Some(state)) = (step, run.state.steps.get(instance)) else {
        return false;
    };
    match (&state.outcome, &state.undone) {
        (Some(Outcome::Done), Some(Outcome::Undone)) => step.temporary,
        (Some(outcome), _) if outcome.found_no_obstacle() => true,
        (Some(Outcome::Done | Outcome::Already), None) => !step.temporary,
        _ => false,
    }
}
