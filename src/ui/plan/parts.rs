//! Divides a plan into parts. A part is a sequence of steps on one node, so that it can be pasted there.
//!
//! Invariant: the parts in their order are the plan in its order, with each step once (a check on several nodes once a node).
//! As in a run, preflight checks and guards come before them, and the undo of temporary changes after them.

use super::status::{proof_before, proofs};
use crate::ui::labels::node_name;
use hawiz_core::plan::{Check, Location, Look, OnFailure, Plan, Stage, Step, StepKind, TrueOn, Undo, brings};
use hawiz_core::shell::{ShellCommand, variable_name};
use hawiz_core::terms::Terms;
use std::collections::HashMap;

/// Each guard is compared with all earlier changes. The guards of later steps are asked only at their turn.
const MOST_GUARDED_STEPS: usize = 300;

pub(crate) enum PartItem<'a> {
    Stage(usize, &'a Stage),
    Step(&'a Step),
    /// A check on several nodes, as it is made on one of them.
    Report(&'a Step, &'a Check, &'a Location, &'a Look),
    Remark(String),
    /// The begin of steps that belong to no stage.
    Heading(String),
    /// The guard of a change, and whether an earlier change may bring what it finds missing.
    Guard(&'a Step, &'a Look, bool),
    /// The undo of a temporary change.
    Undo(&'a Step),
    /// A stage with a condition continues in another part, which does not know the result of the condition.
    Continued(usize),
}

pub(crate) struct PlanPart<'a> {
    pub(crate) place: &'a Location,
    pub(crate) items: Vec<PartItem<'a>>,
}

/// Begins a new part when the node changes. Headings and remarks belong to the step after them.
struct PartBuilder<'a> {
    plan: &'a Plan,
    parts: Vec<PlanPart<'a>>,
    /// Headings and remarks for the next step.
    waiting: Vec<PartItem<'a>>,
    /// Number of the stage whose condition was checked in an earlier part.
    conditional: Option<usize>,
    /// The answers of several nodes have to be combined before the next step.
    needs_decision: bool,
}

impl<'a> PartBuilder<'a> {
    fn append(&mut self, place: &'a Location, item: PartItem<'a>) {
        let fits = self.parts.last().is_some_and(|p| {
            p.place == place || login_name(self.plan, place).is_some_and(|l| login_name(self.plan, p.place) == Some(l))
        });
        if !fits || std::mem::take(&mut self.needs_decision) {
            let items = self.conditional.map(PartItem::Continued).into_iter().collect();
            self.parts.push(PlanPart { place, items });
        }
        let items = &mut self.parts.last_mut().expect("one was pushed if none fitted").items;
        items.append(&mut self.waiting);
        items.push(item);
    }
    fn heading(&mut self, text: String) {
        self.conditional = None;
        self.waiting.push(PartItem::Heading(text));
    }
    fn stage(&mut self, number: usize, stage: &'a Stage, steps: impl Iterator<Item = &'a Step>) {
        self.conditional = None;
        match stage.preconditions().next() {
            Some((_, place, _)) => {
                self.append(place, PartItem::Stage(number, stage));
                self.conditional = Some(number);
            }
            None => self.waiting.push(PartItem::Stage(number, stage)),
        }
        steps.for_each(|step| self.step(step));
    }
    /// The guards that can be asked before the first change. Those of one node stand together, so that there are few parts.
    fn guards(&mut self) {
        let plan = self.plan;
        let steps: Vec<(&Stage, &Step)> =
            plan.stages.iter().flat_map(|s| s.steps.iter().map(move |step| (s, step))).collect();
        let mut guards: Vec<(&Step, &Look, bool)> = Vec::new();
        let by_step: HashMap<&str, &Look> =
            plan.guards.iter().map(|guard| (guard.step.as_str(), &guard.look)).collect();
        for (at, (stage, step)) in steps.iter().enumerate().take(MOST_GUARDED_STEPS) {
            let Some(guard) = by_step.get(step.instance.as_str()) else { continue };
            let is_certain = stage.preconditions().next().is_none() && step.when.is_none() && !step.if_reachable;
            let can_refuse = step.early != Some(false) && step.on_failure != OnFailure::Continue;
            let is_known = node_name(&step.place).is_some() && step.runtime_vars().is_empty();
            let is_elsewhere = |other: &Step| matches!(other.place, Location::Node(_)) && other.place != step.place;
            let mut earlier = steps[..at].iter().map(|(_, s)| *s).filter(|s| s.is_change() && !is_elsewhere(s));
            if is_certain && can_refuse && is_known && !earlier.clone().any(|earlier| plan.prepares(earlier, step)) {
                guards.push((step, guard, earlier.any(|earlier| brings(earlier, step))));
            }
        }
        let (current, next) = (self.parts.last().map(|part| part.place), plan.steps().next().map(|step| &step.place));
        guards.sort_by_key(|(step, ..)| {
            (Some(&step.place) != current, Some(&step.place) == next, node_name(&step.place))
        });
        if !guards.is_empty() {
            self.heading("Before the first change: would a change be refused?".into());
        }
        guards
            .into_iter()
            .for_each(|(step, look, may_come)| self.append(&step.place, PartItem::Guard(step, look, may_come)));
    }
    fn undo_temporary_changes(&mut self) {
        let temporary: Vec<&Step> = self.plan.steps().filter(|step| step.temporary).collect();
        if temporary.is_empty() {
            return;
        }
        self.heading("Finally, undo the temporary changes".into());
        // After a failure the reader runs these parts alone.
        self.needs_decision = self.parts.len() > 1;
        temporary.into_iter().rev().for_each(|step| self.append(&step.place, PartItem::Undo(step)));
    }
    fn step(&mut self, step: &'a Step) {
        match &step.what {
            StepKind::Check(check)
                if check.looks.len() > 1
                    || check.comparison.is_some()
                    || check.true_on == TrueOn::None
                    || check.lost > 0 =>
            {
                for (place, look) in &check.looks {
                    self.append(place, PartItem::Report(step, check, place, look));
                }
                let is_decided_locally = matches!(check.true_on, TrueOn::All | TrueOn::None) && !check.same;
                self.needs_decision = !is_decided_locally || check.role.is_some() || !step.capture.is_empty();
            }
            StepKind::Check(check) => {
                let place = check.looks.first().map_or(&step.place, |(p, _)| p);
                self.append(place, PartItem::Step(step));
            }
            _ => {
                if step.exclusive && self.plan.exclusive && !self.plan.proof.is_empty() {
                    let all: Vec<&str> = self.plan.proof.iter().map(|p| p.node.as_str()).collect();
                    let text =
                        format!("Before the next change: is every other node inactive, still? ({})", all.join(", "));
                    self.waiting.push(PartItem::Remark(text));
                }
                self.append(&step.place, PartItem::Step(step));
            }
        }
    }
}

/// The node of a place. `here` is the same as the node that is this machine, if that needs no `become`.
fn login_name<'a>(plan: &'a Plan, place: &'a Location) -> Option<&'a str> {
    match place {
        Location::Here => plan.here.as_deref().filter(|n| plan.node(n).is_some_and(|n| n.become_root.is_none())),
        place => node_name(place),
    }
}

/// The parts of the plan, in order.
pub(crate) fn parts(plan: &Plan) -> Vec<PlanPart<'_>> {
    let mut builder =
        PartBuilder { plan, parts: Vec::new(), waiting: Vec::new(), conditional: None, needs_decision: false };
    let terms = Terms::of(plan);
    for proof in proofs(plan) {
        builder.heading(format!("Verify that {} is {}", proof.node, terms.inactive()));
        proof.steps.iter().for_each(|s| builder.step(s));
    }
    let early = plan.preflight_set();
    for (i, stage) in plan.stages.iter().enumerate().filter(|(_, stage)| stage.steps.iter().any(|s| early.has(s))) {
        builder.heading(format!("Before the first change: the preflight checks of stage {}", i + 1));
        builder.stage(i + 1, stage, stage.steps.iter().filter(|s| early.has(s)));
    }
    builder.guards();
    for (i, stage) in plan.stages.iter().enumerate() {
        if let Some(proof) = proof_before(plan, i) {
            builder.heading(format!("Verify that {} is {}", proof.node, terms.no_longer_active()));
            proof.steps.iter().for_each(|s| builder.step(s));
        }
        // A condition may have been false when the check was to be made early.
        let is_certain = |step: &Step| stage.preconditions().next().is_none() && step.when.is_none();
        builder.stage(i + 1, stage, stage.steps.iter().filter(|s| !(s.only_early && early.has(s) && is_certain(s))));
    }
    if let Some(closing) = &plan.closing {
        builder.heading(format!("Finally, verify that {} is {}", closing.node, terms.inactive()));
        closing.steps.iter().for_each(|s| builder.step(s));
    }
    if let Some(standby) = plan.closing_standby() {
        builder.heading(format!("Finally, verify that {} is a standby", standby.node));
        standby.steps.iter().for_each(|s| builder.step(s));
    }
    builder.undo_temporary_changes();
    builder.parts
}

/// The shell variables that an item sets.
pub(crate) fn sets_variables(item: &PartItem<'_>) -> Vec<String> {
    match item {
        PartItem::Step(step) => {
            let role = match &step.what {
                StepKind::Check(c) => c.role.as_deref(),
                _ => None,
            };
            step.capture.iter().map(|(_, key)| key.as_str()).chain(role).map(variable_name).collect()
        }
        _ => Vec::new(),
    }
}

/// Calls `each` for every command of an item.
pub(crate) fn for_commands<'a>(item: &PartItem<'a>, mut each: impl FnMut(&'a ShellCommand)) {
    match item {
        PartItem::Remark(_) | PartItem::Heading(_) | PartItem::Continued(_) => {}
        PartItem::Guard(step, look, _) => {
            each(&look.command);
            done_of(step).iter().for_each(|l| each(&l.command));
        }
        PartItem::Undo(step) => {
            done_of(step).iter().for_each(|l| each(&l.command));
            undo_of(step).into_iter().for_each(each);
        }
        PartItem::Stage(_, stage) => stage.preconditions().for_each(|(l, ..)| each(&l.command)),
        PartItem::Report(step, .., look) => {
            step.when.iter().for_each(|l| each(&l.command));
            each(&look.command);
        }
        PartItem::Step(step) => {
            step.when.iter().for_each(|l| each(&l.command));
            match &step.what {
                StepKind::Check(c) => c.looks.iter().for_each(|(_, l)| each(&l.command)),
                StepKind::Change(c) => {
                    c.done.iter().chain(&c.verify).for_each(|l| each(&l.command));
                    each(&c.run);
                    undo_of(step).filter(|_| step.temporary).into_iter().for_each(each);
                }
                StepKind::Manual(m) => m.done.iter().chain(&m.verify).for_each(|l| each(&l.command)),
            }
        }
    }
}

pub(crate) fn done_of(step: &Step) -> Option<&Look> {
    match &step.what {
        StepKind::Change(change) => change.done.as_ref(),
        StepKind::Manual(manual) => manual.done.as_ref(),
        StepKind::Check(_) => None,
    }
}

pub(crate) fn undo_of(step: &Step) -> Option<&ShellCommand> {
    if let Some(Undo::Run(command)) = step.undo() { Some(command) } else { None }
}
