//! The changes that get no line in a question or a dry run: hawiz's own records, and those that have no object.
//!
//! Invariant: every other change has a line.

use super::Observations;
use super::layout::count;
use hawiz_core::catalog::Subject;
use hawiz_core::plan::{LookPurpose, Plan, Step, StepKind};

/// The exit code of the catalogue's check before a stop or a disabling, if there is nothing to stop or to disable.
const NO_SUCH_UNIT: i32 = 3;

/// Whether the node lacks what the change is for, as far as that is known before its turn: its unit does not exist, or its condition
/// skips `none`, which a playbook captures if the node has no such unit or name.
pub fn has_no_object(plan: &Plan, step: &Step, looks: Option<&Observations>) -> bool {
    let (StepKind::Change(change), Some(looks)) = (&step.what, looks) else { return false };
    let is_none = |key: &str| plan.value(&looks.values, key) == Some("none".into());
    let is_for_none = match plan.short_forms.get(&step.instance) {
        Some(short) => short.variables().any(is_none),
        None => !change.kind.is_script() && change.run.wants.iter().any(|want| is_none(&want.key)),
    };
    let before = looks.one(&step.instance, LookPurpose::Before);
    let lacks_unit = change.kind.concerns(&[Subject::Unit, Subject::UnitAtBoot])
        && before.is_some_and(|it| it.looked.code == Some(NO_SUCH_UNIT));
    step.when.is_some() && (is_for_none || step.title.variables().any(is_none)) || lacks_unit && plan.moves_service()
}

/// The line for so many [records](Plan::is_minor). `key` is what the operator types to see them.
pub fn summary(records: usize, key: &str) -> Option<String> {
    let them = if records == 1 { "it" } else { "them" };
    (records > 0).then(|| format!("Also {} of hawiz ({key} shows {them})", count(records, "record", "records")))
}
