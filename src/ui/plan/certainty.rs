//! Finds the [`Certainty`] of the changes of a plan.
//!
//! Invariant: the totals say "at most" if any change that they count has a mark.

use super::status::{StepStatus, dry_run_status, stage_applies, stage_done, stage_skipped};
use crate::ui::Observations;
use crate::ui::bookkeeping::fixed_answer;
use hawiz_control::certainty::Certainty;
use hawiz_core::plan::{LookAnswer, LookPurpose, Plan, Stage, Step, StepKind};
use std::collections::HashMap;

/// `may_be_done`: it is in effect now, or an earlier step makes the same change.
pub(crate) fn certainty_of(stage: &Stage, step: &Step, looks: Option<&Observations>, may_be_done: bool) -> Certainty {
    let condition = looks.and_then(|looks| looks.one(&stage.id, LookPurpose::When));
    let applies =
        condition.is_some_and(|it| it.looked.answer == LookAnswer::Yes) || stage_applies(stage, looks) == Some(true);
    if stage.when.is_some() && !applies {
        return Certainty::IfApplicable;
    }
    if may_be_done || is_conditional(step, looks) { Certainty::IfNeeded } else { Certainty::Certain }
}

/// Whether only the run can tell if the change is needed: it has a condition, or its `done` needs a value of the run, or is true now
/// but may not be after the earlier changes. A change that makes a node active is what the run is for.
fn is_conditional(step: &Step, looks: Option<&Observations>) -> bool {
    let is_script = matches!(&step.what, StepKind::Change(change) if change.kind.is_script());
    let is_open = looks.is_some_and(|looks| match looks.one(&step.instance, LookPurpose::Before) {
        Some(before) if before.looked.answer == LookAnswer::CouldNotLook => true,
        Some(before) => before.looked.answer == LookAnswer::Unsettled && step.reverses.is_empty(),
        None => step.done().is_some_and(|done| !done.command.wants.is_empty()),
    });
    step.when.is_some() && fixed_answer(step.when.as_ref(), looks) != Some(true)
        || is_script && is_open && !step.exclusive
}

/// Whether one of the steps, once it has run, leaves nothing to do for the other.
pub(crate) fn is_same_change(one: &Step, other: &Step) -> bool {
    one.place == other.place && one.title == other.title && one.done().is_some() && one.done() == other.done()
}

/// The changes of a plan that are still to be made but are not certain, by instance.
pub(crate) fn uncertain_changes<'p>(plan: &'p Plan, looks: Option<&Observations>) -> HashMap<&'p str, Certainty> {
    // So that the time for a large plan stays linear.
    const NEAR: usize = 64;
    let is_open = |step: &&Step| {
        step.is_change()
            && !matches!(dry_run_status(plan, step, looks, true), StepStatus::Already | StepStatus::Skipped)
    };
    let (mut earlier, mut uncertain) = (Vec::<&Step>::new(), HashMap::new());
    for stage in plan.stages.iter().filter(|stage| !stage_skipped(stage, looks) && !stage_done(stage, looks)) {
        for step in stage.steps.iter().filter(is_open) {
            let is_repeated = earlier.iter().rev().take(NEAR).any(|other| is_same_change(other, step));
            let is_reversed = || {
                let reverses = |other: &&Step| {
                    other.place == step.place && (plan.reverses(other, step) || plan.reverses(step, other))
                };
                earlier.iter().rev().take(NEAR).any(reverses)
            };
            let is_done_now =
                [&stage.id, &step.instance].into_iter().any(|id| looks.is_some_and(|it| it.is_done_for_now(id)));
            match certainty_of(stage, step, looks, is_repeated || is_done_now && !is_reversed()) {
                Certainty::Certain => {}
                certainty => _ = uncertain.insert(step.instance.as_str(), certainty),
            }
            earlier.push(step);
        }
    }
    uncertain
}
