//! The steps of a plan in short: a line for each change, with its short form. `-v` adds hawiz's records, the checks and the undos.
//!
//! Invariant: a change is only counted if it is done already or is a [record](crate::ui::bookkeeping), and a check if it has
//! passed without a remark or has no result yet.

use super::status::StepStatus;
use super::text::TextWriter;
use crate::ui::Emphasis;
use crate::ui::bookkeeping::has_no_object;
use crate::ui::change_lines::ChangeLine;
use crate::ui::labels::{location, terminal_note, title};
use crate::ui::layout::{merge_titles, wrap_indented};
use crate::ui::short::{Known, beside_or_below};
use hawiz_control::certainty::Certainty;
use hawiz_core::escape::escape_line as harmless;
use hawiz_core::plan::{Step, StepKind, Undo};

/// The commands begin in this column, if there is room.
const COMMANDS: usize = 40;
/// More lines of one kind are counted.
const MOST_LINES: usize = 3;

impl<'a> TextWriter<'a> {
    /// `lists_checks`: the checks are what the operator is to read, so they get lines even if they need no attention.
    pub(crate) fn overview(
        &mut self,
        steps: &'a [Step],
        states: &[StepStatus],
        of_stage: &[String],
        lists_checks: bool,
    ) {
        let is_quiet = |step: &Step, state: &StepStatus| match state {
            StepStatus::Passed | StepStatus::Already => !step.show,
            StepStatus::Skipped => true,
            StepStatus::Planned | StepStatus::NotYet => !step.is_change(),
            StepStatus::Refused | StepStatus::Doubt(_) | StepStatus::Change => false,
        };
        let (plan, looks, is_verbose) = (self.plan, self.looks, self.style.verbose > 0);
        let is_due = |step: &Step, state: &StepStatus| {
            step.is_change() && matches!(state, StepStatus::Planned | StepStatus::NotYet | StepStatus::Change)
        };
        let mut all: Vec<(&Step, &StepStatus)> = steps.iter().zip(states).collect();
        all.retain(|(step, _)| !has_no_object(plan, step, looks));
        let is_record = |(step, state): &mut (&Step, &StepStatus)| {
            !is_verbose && is_due(step, state) && plan.is_minor(step) && !self.has_remark(step)
        };
        let records = all.extract_if(.., is_record).count();
        self.records += records;
        all.retain(|(step, state)| !is_quiet(step, state) || lists_checks || is_verbose || self.has_remark(step));
        for neighbours in all.chunk_by(|a, b| is_quiet(a.0, a.1) && is_quiet(b.0, b.1)) {
            match neighbours[0] {
                (step, state) if is_quiet(step, state) => self.quiet_steps(neighbours),
                (step, state) if is_due(step, state) => {
                    let certainty = self.uncertain.get(step.instance.as_str()).copied().unwrap_or(Certainty::Certain);
                    self.change(&ChangeLine::new(plan, step, looks, certainty), of_stage)
                }
                (step, state) => self.step(step, state, of_stage),
            }
        }
    }

    /// Neighbours that need no attention. Those of one loop share a line.
    fn quiet_steps(&mut self, steps: &[(&Step, &StepStatus)]) {
        for (kind, note, counted) in [
            (StepStatus::Passed, "", "checks passed"),
            (StepStatus::Already, "already done", "changes are already done"),
            (StepStatus::Skipped, "not needed", "steps are not needed"),
            (StepStatus::NotYet, "checked during the run", "checks during the run"),
            (StepStatus::Planned, "", "checks"),
        ] {
            let of_kind: Vec<&Step> =
                steps.iter().filter(|(_, state)| **state == kind).map(|(step, _)| *step).collect();
            let loops: Vec<&[&Step]> = of_kind.chunk_by(|a, b| a.id == b.id).collect();
            if loops.len() > MOST_LINES && self.style.verbose <= 0 {
                self.title(&kind, &format!("{} {counted}", of_kind.len()), "");
                of_kind.iter().for_each(|step| self.evidence(step, false));
                continue;
            }
            for items in loops {
                let titles: Vec<String> = items.iter().map(|s| title(&s.title, self.plan, self.looks)).collect();
                self.title(&kind, &merge_titles(&titles.iter().map(String::as_str).collect::<Vec<_>>()), note);
                items.iter().for_each(|step| self.evidence(step, false));
            }
        }
    }

    fn change(&mut self, line: &ChangeLine<'a>, of_stage: &[String]) {
        let step = line.step;
        let (mark, width) = (self.marks.change, self.style.width);
        // The heading names the node of a stage that has only one.
        let node = match of_stage {
            [_] => String::new(),
            _ => format!("{}: ", harmless(&location(&step.place, self.looks))),
        };
        let mut condition = String::from(line.certainty.mark());
        if matches!(&step.what, StepKind::Change(change) if change.tty) {
            condition += &format!(" ({})", terminal_note(self.plan, step));
        }
        let left = format!("  {mark} {node}{}{condition}", line.title);
        let mut lines = beside_or_below(&left, line.command.as_deref(), COMMANDS, width, self.marks.more);
        lines[0] = lines[0].replacen(mark, &self.style.paint(Emphasis::Change, mark), 1);
        if let Some(Undo::NoReturn(why)) = step.undo() {
            let text = wrap_indented(&format!("    POINT OF NO RETURN: {}", harmless(why)), width);
            lines.extend(text.iter().map(|line| self.style.paint(Emphasis::Bad, line)));
        } else if let Some(undo) = Known::new(self.plan, step, self.looks).undo(step).filter(|_| self.style.verbose > 0)
        {
            lines.extend(wrap_indented(&format!("      undo: {undo}"), width));
        }
        lines.iter().for_each(|line| self.line(line));
        self.evidence(step, step.show);
    }
}
