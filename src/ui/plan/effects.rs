//! Which changes of a plan end the effect of earlier ones. A run learns this as it goes; a printed script must know it beforehand.

use crate::plan::{Change, Plan, Step, StepKind, Undo};
use std::collections::HashMap;

pub(crate) struct Effects<'p> {
    /// The number of each step, by instance. The script's variables are named after it.
    numbers: HashMap<&'p str, usize>,
    /// By instance: the later changes on the same node that reverse it.
    reversed_by: HashMap<&'p str, Vec<&'p str>>,
}

impl<'p> Effects<'p> {
    pub(crate) fn of(plan: &'p Plan) -> Self {
        let changes: Vec<&Step> = plan.steps().filter(|step| step.is_change()).collect();
        let reversed_by = changes.iter().enumerate().map(|(at, step)| {
            let later = changes[at + 1..].iter().filter(|later| reverses(plan, later, step));
            (step.instance.as_str(), later.map(|later| later.instance.as_str()).collect())
        });
        let numbers = plan.steps().map(|step| step.instance.as_str()).zip(1..).collect();
        Effects { numbers, reversed_by: reversed_by.collect() }
    }

    /// 0 for a check of a proof.
    pub(crate) fn number(&self, step: &Step) -> usize {
        self.numbers.get(step.instance.as_str()).copied().unwrap_or(0)
    }

    pub(crate) fn is_reversed_by(&self, step: &Step, later: &Step) -> bool {
        self.reversed_by.get(step.instance.as_str()).is_some_and(|all| all.contains(&later.instance.as_str()))
    }

    /// Whether a step is a change that no later one reverses.
    pub(crate) fn lasts(&self, step: &Step) -> bool {
        self.reversed_by.get(step.instance.as_str()).is_some_and(Vec::is_empty)
    }
}

fn reverses(plan: &Plan, later: &Step, earlier: &Step) -> bool {
    let by_commands = match (&later.what, &earlier.what) {
        (StepKind::Change(later), StepKind::Change(earlier)) => {
            matches!(&earlier.undo, Undo::Run(undo) if *undo == later.run) || have_opposite_checks(later, earlier)
        }
        _ => false,
    };
    later.place == earlier.place && (by_commands || later.reverses.contains(&earlier.id) || plan.ends(later, earlier))
}

fn have_opposite_checks(one: &Change, other: &Change) -> bool {
    one.done.as_ref().zip(other.done.as_ref()).is_some_and(|(a, b)| a.command == b.command && a.not != b.not)
}
