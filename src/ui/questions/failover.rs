//! The one question of a failover: what moves from where to where, each change in order, and what cannot be undone.
//!
//! Invariant: every change that the answer allows has a line or is a record of hawiz, also those of stages without a gate.

use super::QuestionRenderer;
use crate::ui::bookkeeping::{self, has_no_object};
use crate::ui::change_lines::{ChangeLine, shared};
use crate::ui::labels::location;
use crate::ui::layout::{count, time_span, wrap_indented};
use crate::ui::plan::certainty::{certainty_of, is_same_change};
use crate::ui::plan::status::{stage_applies, stage_done, stage_skipped, with_early_values};
use crate::ui::plan::{StepStatus, remaining_text, step_status};
use crate::ui::questions::gate::GateText;
use crate::ui::short::in_columns;
use crate::ui::{Observations, Style};
use hawiz_control::certainty::Certainty;
use hawiz_core::escape::{display_width, escape_line as harmless};
use hawiz_core::plan::drill::Drill;
use hawiz_core::plan::{Gate, Plan, Stage, Step, Undo};
use hawiz_core::records::event::PeerStatus;
use std::time::Duration;

impl QuestionRenderer {
    /// `from`: the index of the current stage. `earlier`: the outages of earlier failovers of this kind, the newest first.
    pub fn failover(&self, plan: &Plan, from: usize, looks: &Observations, earlier: &[Duration]) -> GateText {
        let looks = &with_early_values(plan, looks);
        let mut short = wrap_indented(&harmless(&headline(plan, looks, earlier)), self.width);
        short.extend(self.doubts(plan, looks));
        let changes = without_repeats(plan, remaining_changes(plan, from, looks));
        let (rows, records) = rows_of(plan, looks, &changes);
        let rows = Vec::from_iter(shared(&rows).into_iter().map(|line| Row { system: "", looks, line }));
        short.extend(self.numbered(&rows, records.len()));
        short
            .extend(way_back(plan, &rows, &records).iter().flat_map(|line| wrap_indented(&harmless(line), self.width)));
        short.extend(self.notes(crate::ui::comparison::reminder(&looks.comparisons).as_slice()));
        let view = remaining_text(plan, from, looks, &Style { verbose: 2, ..self.style() });
        GateText { short, view: view.trim_start_matches('\n').lines().map(String::from).collect() }
    }

    /// The nodes that are not as they should be. A proof is on the screen already.
    pub(super) fn doubts(&self, plan: &Plan, looks: &Observations) -> Vec<String> {
        let is_remarkable = |node: &&String| {
            looks.proofs.get(*node).is_some_and(|(status, _)| match status {
                PeerStatus::LookedAt | PeerStatus::Attested | PeerStatus::Fenced(_) => false,
                PeerStatus::Active(_) => plan.source() != Some(node),
                _ => true,
            })
        };
        let proofs =
            plan.proof.iter().map(|p| &p.node).filter(is_remarkable).flat_map(|node| self.proof(plan, node, looks));
        proofs.chain(self.unrecorded_nodes(plan, looks)).collect()
    }

    /// A line for each of `rows` and one for so many records of hawiz, between empty lines.
    pub(super) fn numbered(&self, rows: &[Row], records: usize) -> Vec<String> {
        let systems = rows.iter().map(|row| row.system.len()).max().filter(|wide| *wide > 0).map_or(0, |wide| wide + 1);
        let places = Vec::from_iter(rows.iter().map(|row| location(&row.line.step.place, Some(row.looks))));
        let places = Vec::from_iter(places.iter().map(|place| harmless(place)));
        let wide = places.iter().map(|place| display_width(place)).max().unwrap_or(0).min(self.width / 4);
        let (digits, mut changes) = (rows.len().to_string().len(), Vec::new());
        for ((Row { system, line, .. }, place), number) in rows.iter().zip(&places).zip(1..) {
            let gap = " ".repeat(wide.saturating_sub(display_width(place)));
            let (title, condition) = (&line.title, line.certainty.mark());
            let left = format!("  {number:>digits$} {system:<systems$}{place}{gap}  {title}{condition}");
            changes.push((left, line.command.clone()));
        }
        let mut lines = vec![String::new()];
        lines.extend(in_columns(&changes, self.width, self.marks().more));
        let summary = bookkeeping::summary(records, "v");
        lines.extend(summary.iter().flat_map(|text| wrap_indented(&format!("  {text}"), self.width)));
        lines.extend((lines.len() > 1).then(String::new));
        lines
    }
}

/// One change in the list.
pub(super) struct Row<'r> {
    /// Empty if there is only one.
    pub system: &'r str,
    pub looks: &'r Observations,
    pub line: ChangeLine<'r>,
}

/// The lines of these changes, and apart from them hawiz's records.
pub(super) fn rows_of<'p>(
    plan: &'p Plan,
    looks: &Observations,
    changes: &[(&'p Step, Certainty)],
) -> (Vec<ChangeLine<'p>>, Vec<ChangeLine<'p>>) {
    let changes = changes.iter().filter(|(step, _)| !has_no_object(plan, step, Some(looks)));
    let lines = changes.map(|(step, certainty)| ChangeLine::new(plan, step, Some(looks), *certainty));
    lines.partition(|line| !plan.is_minor(line.step))
}

fn headline(plan: &Plan, looks: &Observations, earlier: &[Duration]) -> String {
    let (from, to) = (plan.source().unwrap_or_default(), plan.target.as_deref().unwrap_or("another node"));
    let lost = if plan.lost_node().is_some() { format!(", with {from} treated as lost") } else { String::new() };
    let back = drill_notice(plan, own_questions(plan, looks));
    format!("Fail over from {from} to {to}{lost}{back}.{}", downtime(plan, looks.was_down, earlier))
}

/// The stages whose gates are asked whatever the operator has answered before.
pub(super) fn own_questions<'p>(plan: &'p Plan, looks: &Observations) -> impl Iterator<Item = &'p Stage> {
    plan.stages.iter().filter(move |stage| !stage_skipped(stage, Some(looks))).filter(|stage| match stage.gate {
        Gate::Open => false,
        Gate::Ask => !stage.steps.iter().any(Step::is_change),
        _ => true,
    })
}

/// What a live drill adds to the headline, without the last full stop. `asked` are the [`own_questions`].
pub(super) fn drill_notice<'p>(plan: &Plan, asked: impl Iterator<Item = &'p Stage>) -> String {
    if plan.drill != Some(Drill::There) {
        return String::new();
    }
    let is_conditional = |stage: &Stage| stage.when.is_some() || stage.done.is_some();
    // The first question that is certain, or else the first one.
    let questions = match asked.min_by_key(|stage| is_conditional(stage)) {
        Some(stage) if is_conditional(stage) => format!("`{}` may be asked each time", stage.title),
        Some(stage) => format!("`{}` is asked both times", stage.title),
        None => "This answer covers both failovers".into(),
    };
    let cost = if plan.exclusive { ": two outages" } else { "" };
    format!(", AND BACK{cost}. {questions}")
}

/// The last sentence of the headline, with a leading space. Empty if several nodes may be active.
pub(super) fn downtime(plan: &Plan, is_down: bool, earlier: &[Duration]) -> String {
    let mut sorted = earlier.to_vec();
    sorted.sort();
    let target = plan.rto.map(|rto| format!("target {}", time_span(rto)));
    let last = earlier.first().filter(|_| earlier.len() > 1).map(|last| format!("last time {}", time_span(*last)));
    let notes: Vec<String> = last.into_iter().chain(target).collect();
    let notes = if notes.is_empty() { String::new() } else { format!(" ({})", notes.join("; ")) };
    match sorted.get(sorted.len() / 2) {
        _ if !plan.exclusive => String::new(),
        // The earlier times begin with the stop of the service, so they would understate an outage that has already begun.
        _ if is_down && plan.lost_node().is_none() => " The service is already down.".into(),
        Some(usual) if plan.lost_node().is_none() => format!(" Expected downtime: {}{notes}.", time_span(*usual)),
        Some(usual) => format!(" Expected further downtime: {}{notes}.", time_span(*usual)),
        None => format!(" Expected downtime: not measured yet{notes}."),
    }
}

/// The changes that the run may still make, and how certain each is.
pub fn remaining_changes<'p>(plan: &'p Plan, from: usize, looks: &Observations) -> Vec<(&'p Step, Certainty)> {
    let of_stage = |stage: &'p Stage| {
        let is_open = !stage_skipped(stage, Some(looks)) && !stage_done(stage, Some(looks));
        let steps = stage.steps.iter().filter(|step| step.is_change() && !looks.is_finished(&step.instance));
        steps.map(move |step| (stage, step, is_open))
    };
    let mut changes: Vec<(&Step, Certainty)> = Vec::new();
    let stages = plan.stages.iter().skip(from).filter(|stage| stage_applies(stage, Some(looks)) != Some(false));
    for (stage, step, is_open) in stages.flat_map(of_stage) {
        let may_change = changes.iter().any(|(earlier, _)| !plan.stays_done(step, earlier));
        match step_status(step, Some(looks), !changes.is_empty()) {
            StepStatus::Skipped => {}
            StepStatus::Already if !may_change => {}
            status => {
                let is_done = !is_open || status == StepStatus::Already;
                changes.push((step, certainty_of(stage, step, Some(looks), is_done)));
            }
        }
    }
    changes
}

/// A procedure that is used twice finds its change done the second time, unless another one has ended its effect.
pub(super) fn without_repeats<'p>(plan: &Plan, changes: Vec<(&'p Step, Certainty)>) -> Vec<(&'p Step, Certainty)> {
    let mut kept: Vec<(&Step, Certainty)> = Vec::new();
    for (step, certainty) in changes {
        let is_same = |other: &Step| is_same_change(other, step);
        let last = kept.iter().rfind(|(earlier, _)| is_same(earlier) || plan.reverses(earlier, step));
        if !last.is_some_and(|(last, certainty)| *certainty == Certainty::Certain && is_same(last)) {
            kept.push((step, certainty));
        }
    }
    kept
}

fn way_back(plan: &Plan, rows: &[Row], records: &[ChangeLine]) -> Vec<String> {
    let numbered = || rows.iter().map(|row| row.line.step).zip(1..);
    let mut lines = Vec::new();
    let promotion =
        numbered().find(|(step, _)| step.exclusive && plan.is_replicated_failover()).map(|(_, number)| number);
    for (step, number) in numbered() {
        match step.undo() {
            Some(Undo::NoReturn(why)) => lines.push(format!("POINT OF NO RETURN at step {number}: {why}")),
            _ if promotion == Some(number) => lines
                .push(format!("After step {number} a rollback would lose new writes. To move back, fail over again.")),
            Some(Undo::Manual(_)) => lines.push(format!("Step {number} can only be undone by hand.")),
            _ => {}
        }
    }
    if !lines.is_empty() {
        return lines;
    }
    let stays = |step: &Step| matches!(step.undo(), Some(Undo::None(_)));
    let (numbers, undone): (Vec<usize>, Vec<usize>) =
        (1..=rows.len()).partition(|number| stays(rows[number - 1].line.step));
    let others = records.iter().filter(|record| stays(record.step)).count();
    let steps = |numbers: &[usize]| {
        let list = Vec::from_iter(numbers.iter().map(usize::to_string)).join(", ");
        format!("{} {list}", if numbers.len() > 1 { "steps" } else { "step" })
    };
    let mut staying: Vec<String> = Vec::new();
    staying.extend((!numbers.is_empty()).then(|| steps(&numbers)));
    staying.extend((others > 0).then(|| count(others, "record", "records")));
    vec![match numbers.len() + others {
        0 => "All steps can be rolled back.".into(),
        all if all == rows.len() + records.len() => "A rollback would undo none of these steps.".into(),
        _ if others == records.len() && undone.len() < numbers.len() => {
            format!("A rollback would undo only {} (v shows why).", steps(&undone))
        }
        _ => format!("A rollback would undo all but {} (v shows why).", staying.join(" and ")),
    }]
}
