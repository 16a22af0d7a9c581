//! The changes that get no line in a question or a dry run: hawiz's own records, and those that have no object.
//!
//! Invariant: every other change has a line.

use super::Observations;
use super::layout::count;
use hawiz_core::catalog::Subject;
use hawiz_core::plan::{Look, LookPurpose, Plan, Step, StepKind};

/// The exit code of the catalogue's check before a stop or a disabling, if there is nothing to stop or to disable.
const NO_SUCH_UNIT: i32 = 3;

/// The answer of a condition that only compares a value, such as `[ "$unit" != none ]`. No change can alter it.
pub fn fixed_answer(condition: Option<&Look>, looks: Option<&Observations>) -> Option<bool> {
    let (look, text) = condition.map(|look| (look, look.command.text.to_display()))?;
    let ["[", variable, operator @ ("=" | "!="), word, "]"] = Vec::from_iter(text.split_whitespace())[..] else {
        return None;
    };
    let name = variable.strip_prefix("\"$")?.strip_suffix('"')?;
    let value = looks?.values.get(&look.command.wants.iter().find(|want| want.var == name)?.key)?;
    let is_plain = word.chars().all(|c| c.is_alphanumeric() || ",-_".contains(c));
    is_plain.then(|| (value.to_display() == word) ^ (operator == "!=") ^ look.not)
}

/// Whether the node lacks what the change is for, as far as that is known before its turn: its unit, or the value that its condition
/// asks for.
pub fn has_no_object(plan: &Plan, step: &Step, looks: Option<&Observations>) -> bool {
    step.is_change() && fixed_answer(step.when.as_ref(), looks) == Some(false) || lacks_unit(plan, step, looks)
}

/// Whether the unit of the change does not exist, and the plan does not install it. Neither a move of the service does, nor the set-up
/// of a shipped exclusive system.
pub fn lacks_unit(plan: &Plan, step: &Step, looks: Option<&Observations>) -> bool {
    let before = looks.and_then(|looks| looks.one(&step.instance, LookPurpose::Before));
    matches!(&step.what, StepKind::Change(change) if change.kind.concerns(&[Subject::Unit, Subject::UnitAtBoot]))
        && before.is_some_and(|it| it.looked.code == Some(NO_SUCH_UNIT))
        && (plan.moves_service() || plan.is_shipped() && plan.exclusive)
}

/// The line for so many [records](Plan::is_minor). `key` is what the operator types to see them.
pub fn summary(records: usize, key: &str) -> Option<String> {
    let them = if records == 1 { "it" } else { "them" };
    (records > 0).then(|| format!("Also {} of hawiz ({key} shows {them})", count(records, "record", "records")))
}
