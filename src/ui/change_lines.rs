//! The lines of the changes in a question, a dry run or a checklist. A question should fit on one screen, so there
//! the neighbours that do the same to several units share a line.

use super::Observations;
use super::labels::title;
use super::short::Known;
use hawiz_control::certainty::Certainty;
use hawiz_core::catalog::Subject;
use hawiz_core::plan::{Plan, Step, StepKind};
use std::mem::discriminant;

/// Two lines are easier to read than one that names no unit in its title.
const FEWEST_SHARING: usize = 3;

#[derive(Clone)]
pub struct ChangeLine<'p> {
    pub plan: &'p Plan,
    /// The first one, if several share the line.
    pub step: &'p Step,
    pub certainty: Certainty,
    pub title: String,
    pub command: Option<String>,
}

impl<'p> ChangeLine<'p> {
    pub fn new(plan: &'p Plan, step: &'p Step, looks: Option<&Observations>, certainty: Certainty) -> Self {
        let title = title(&step.title, plan, looks);
        // Some titles have their command.
        let command = Known::new(plan, step, looks).change(step).filter(|command| !title.ends_with(command));
        ChangeLine { plan, step, certainty, title, command }
    }

    /// The command without its unit, and the title before and after the unit.
    fn pattern(&self) -> Option<(&str, (&str, &str))> {
        let StepKind::Change(change) = &self.step.what else { return None };
        let (command, unit) = self.command.as_ref()?.rsplit_once(' ')?;
        let is_of_unit = change.kind.concerns(&[Subject::Unit, Subject::UnitAtBoot]);
        is_of_unit.then_some((command, self.title.rsplit_once(unit)?))
    }

    fn is_like(&self, other: &Self) -> bool {
        std::ptr::eq(self.plan, other.plan)
            && (&self.step.place, self.certainty) == (&other.step.place, other.certainty)
            && self.step.undo().map(discriminant) == other.step.undo().map(discriminant)
            && self.pattern().is_some_and(|pattern| Some(pattern) == other.pattern())
    }
}

/// Joins the neighbours that differ only in their unit.
pub fn shared<'p>(lines: &[ChangeLine<'p>]) -> Vec<ChangeLine<'p>> {
    let join = |alike: &[ChangeLine<'p>]| match alike[0].pattern().filter(|_| alike.len() >= FEWEST_SHARING) {
        Some((command, (before, after))) => {
            let units = Vec::from_iter(alike.iter().filter_map(|line| line.command.as_ref()?.rsplit(' ').next()));
            let title = format!("{before}{} units{after}", units.len());
            vec![ChangeLine { title, command: Some(format!("{command} {}", units.join(" "))), ..alike[0].clone() }]
        }
        None => alike.to_vec(),
    };
    lines.chunk_by(ChangeLine::is_like).flat_map(join).collect()
}
