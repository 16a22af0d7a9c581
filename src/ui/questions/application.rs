//! The one question for the systems of an application: all their changes, in the order in which they are made.

use super::QuestionRenderer;
use super::failover::{Row, downtime, drill_notice, own_questions, remaining_changes, rows_of, without_repeats};
use super::gate::GateText;
use crate::ui::change_lines::shared;
use crate::ui::layout::wrap_indented;
use crate::ui::plan::remaining_text;
use crate::ui::plan::status::with_early_values;
use crate::ui::{Observations, Style};
use hawiz_core::escape::escape_line as harmless;
use hawiz_core::plan::{Gate, Plan, Stage, Step, StepKind, Undo};
use std::time::Duration;

/// One system at the time of the question.
pub struct Asked<'a> {
    pub plan: &'a Plan,
    /// The index of its current stage.
    pub stage: usize,
    pub looks: &'a Observations,
    /// The stages whose gates the answer passes.
    pub gates: Vec<&'a Stage>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    Prepare,
    Stop,
    Start,
    Finish,
}

fn turn(plan: &Plan, step: &Step, is_last: bool) -> Turn {
    let index =
        |is_it: &dyn Fn(&Step) -> bool| plan.steps().enumerate().filter(|(_, s)| is_it(s)).map(|(at, _)| at).last();
    let at = index(&|other| other.instance == step.instance).unwrap_or(0);
    let starts = plan.stages.iter().rfind(|stage| stage.steps.iter().any(|step| step.exclusive));
    let last_start =
        index(&|other| starts.is_none_or(|stage| stage.steps.iter().any(|s| s.instance == other.instance)));
    match at {
        _ if at < plan.release_begins() => Turn::Prepare,
        _ if at < plan.takeover_begins() => Turn::Stop,
        _ if is_last || !plan.activates || Some(at) <= last_start => Turn::Start,
        _ => Turn::Finish,
    }
}

/// `a`, `a and b`, `a, b and c`.
pub fn listed(names: &[&str]) -> String {
    match names {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

/// What the plans do, with one part for the systems that do the same: `db and wiki: failover from a to b`.
pub fn subject(plans: &[&Plan]) -> String {
    let mut parts: Vec<(Vec<&str>, String)> = Vec::new();
    for plan in plans {
        match parts.iter_mut().find(|(_, what)| *what == plan.describe()) {
            Some((names, _)) => names.push(plan.system_name()),
            None => parts.push((vec![plan.system_name()], plan.describe())),
        }
    }
    Vec::from_iter(parts.iter().map(|(names, what)| format!("{}: {what}", listed(names)))).join("; ")
}

impl QuestionRenderer {
    /// `earlier`: the outages of the last system in earlier failovers.
    pub fn application(&self, systems: &[Asked], earlier: &[Duration]) -> GateText {
        let plans = Vec::from_iter(systems.iter().map(|system| system.plan));
        let last = systems.iter().rfind(|system| system.plan.failover.is_some());
        let asked = systems.iter().flat_map(|system| own_questions(system.plan, system.looks));
        let back = last.map(|system| drill_notice(system.plan, asked)).unwrap_or_default();
        let outage = last.map(|system| downtime(system.plan, system.looks.was_down, earlier)).unwrap_or_default();
        let mut short = wrap_indented(&harmless(&format!("{}{back}.{outage}", subject(&plans))), self.width);
        let looks = Vec::from_iter(systems.iter().map(|system| with_early_values(system.plan, system.looks)));
        let (mut rows, mut view, mut records) = (Vec::new(), Vec::new(), 0);
        for (at, (Asked { plan, stage, .. }, looks)) in systems.iter().zip(&looks).enumerate() {
            short.extend(self.doubts(plan, looks));
            let (lines, of_system) =
                rows_of(plan, looks, &without_repeats(plan, remaining_changes(plan, *stage, looks)));
            records += of_system.len();
            for line in shared(&lines) {
                let turn = turn(plan, line.step, at + 1 == systems.len());
                let order = if turn < Turn::Start { systems.len() - at } else { at };
                rows.push(((turn, order), Row { system: plan.system_name(), looks, line }));
            }
            view.push(format!("{}:", plan.system_name()));
            view.extend(
                remaining_text(plan, *stage, looks, &Style { verbose: 2, ..self.style() }).lines().map(String::from),
            );
        }
        rows.sort_by_key(|(order, _)| *order);
        // The first system cuts the power for all.
        let cuts_power = |row: &Row| matches!(&row.line.step.what, StepKind::Change(change) if change.kind.is_fence());
        let mut cut = Vec::new();
        rows.retain(|(_, row)| {
            let is_new = !cuts_power(row) || !cut.contains(&&row.line.step.instance);
            cut.push(&row.line.step.instance);
            is_new
        });
        let (turns, rows): (Vec<_>, Vec<_>) = rows.into_iter().map(|((turn, _), row)| (turn, row)).unzip();
        short.extend(self.numbered(&rows, records));
        let mut notes = way_back(&plans, &rows, turns.iter().position(|turn| *turn >= Turn::Start));
        for (system, stage) in systems.iter().flat_map(|system| system.gates.iter().map(move |stage| (system, *stage)))
        {
            let is_special = matches!(stage.gate, Gate::Type(_)) || !stage.steps.iter().any(Step::is_change);
            if is_special && !stage.about.is_empty() && !notes.iter().any(|note| note.ends_with(&stage.about)) {
                notes.push(format!("{}: {}", system.plan.system_name(), stage.about));
            }
        }
        notes.extend(systems.iter().filter_map(|system| crate::ui::comparison::reminder(&system.looks.comparisons)));
        short.extend(self.notes(&notes));
        GateText { short, view }
    }
}

fn way_back(plans: &[&Plan], rows: &[Row], first_start: Option<usize>) -> Vec<String> {
    let final_step = |(row, number): (&Row, usize)| match row.line.step.undo()? {
        Undo::NoReturn(why) => Some(format!("POINT OF NO RETURN at step {number}: {why}")),
        _ => None,
    };
    let mut lines = Vec::from_iter(rows.iter().zip(1..).filter_map(final_step));
    let is_planned = plans.iter().all(|plan| plan.lost_node().is_none());
    if let Some(at) = first_start.filter(|at| *at > 0 && is_planned && plans.iter().any(|plan| plan.failover.is_some()))
    {
        lines.push(format!("A rollback is possible up to step {at}. To return after that, fail over again."));
    }
    lines
}
