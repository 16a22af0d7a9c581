//! The text of a gate: the proofs, the changes with their commands, and whether they can be undone.
//!
//! Invariant: each change has a line, in the order in which they run. hawiz's own records have one only if there is nothing else.
//! Invariant: so have a point of no return, a missing proof and a node that keeps no record. The operator decides on these lines alone.

use super::QuestionRenderer;
use crate::ui::bookkeeping::{self, has_no_object};
use crate::ui::change_lines::{ChangeLine, shared};
use crate::ui::labels::{location, places, stage_places, terminal_note, title};
use crate::ui::layout::{count, merge_titles, with_right_note, wrap_indented};
use crate::ui::plan::status::NOT_CHECKED;
use crate::ui::plan::status::proofs;
use crate::ui::plan::status::with_early_values;
use crate::ui::plan::{StepStatus, stage_text, step_status};
use crate::ui::short::{Known, beside_or_below};
use crate::ui::{Observations, Style};
use hawiz_control::certainty::Certainty;
use hawiz_core::escape::escape_line as harmless;
use hawiz_core::plan::{Gate, LookAnswer, LookPurpose, Plan, Proof, Stage, Step, StepKind, Undo};
use hawiz_core::records::event::PeerStatus;

/// The descriptions of the steps are left out if a gate would have more lines.
const MAX_LINES: usize = 16;
/// The commands begin in this column, if there is room.
const COMMANDS: usize = 40;
/// More checks of a stage without changes are counted.
const MAX_CHECKS: usize = 4;

/// The lines of a gate, and the details for `v`.
#[derive(Clone, Debug, PartialEq)]
pub struct GateText {
    pub short: Vec<String>,
    pub view: Vec<String>,
}

/// A stage with the results of its checks.
struct GateStage<'a> {
    plan: &'a Plan,
    stage: &'a Stage,
    looks: &'a Observations,
    steps: Vec<(&'a Step, StepStatus)>,
}

impl<'a> GateStage<'a> {
    fn new(plan: &'a Plan, stage: &'a Stage, looks: &'a Observations) -> Self {
        // After the first change, a *no* of a later check means *not yet*.
        let mut changes: Vec<&Step> = Vec::new();
        let status = |step: &'a Step| {
            let may_be_due = !looks.is_finished(&step.instance) && changes.iter().any(|it| !plan.stays_done(step, it));
            let status = match step_status(step, Some(looks), !changes.is_empty()) {
                _ if has_no_object(plan, step, Some(looks)) => StepStatus::Skipped,
                StepStatus::Already if may_be_due => StepStatus::NotYet,
                status => status,
            };
            let is_pending = step.is_change() && !matches!(status, StepStatus::Already | StepStatus::Skipped);
            changes.extend(is_pending.then_some(step));
            (step, status)
        };
        GateStage { plan, stage, looks, steps: stage.steps.iter().map(status).collect() }
    }
    /// Those that the run is expected to make.
    fn changes(&self) -> Vec<&'a Step> {
        let is_planned = |(step, status): &&(&Step, StepStatus)| {
            *status == StepStatus::Change
                || (step.is_change() && matches!(status, StepStatus::NotYet | StepStatus::Planned))
        };
        self.steps.iter().filter(is_planned).map(|(step, _)| *step).collect()
    }
    /// Whether the change is only counted.
    fn is_record(&self, step: &Step) -> bool {
        self.plan.is_minor(step) && self.changes().iter().any(|other| !self.plan.is_minor(other))
    }
    /// Whether it has nothing to do now, but an earlier change may make it necessary.
    fn is_unlikely(&self, step: &Step) -> bool {
        self.steps.iter().any(|(other, status)| other.instance == step.instance && *status == StepStatus::NotYet)
    }
    /// Unlike a plan, a gate relies on the answer to a condition, because the stage is about to run.
    fn certainty(&self, step: &Step) -> Certainty {
        let condition = self.looks.one(&step.instance, LookPurpose::When);
        let applies = step.when.is_none() || condition.is_some_and(|it| it.looked.answer == LookAnswer::Yes);
        let before = self.looks.one(&step.instance, LookPurpose::Before);
        let is_open = !step.exclusive && before.is_some_and(|it| it.looked.answer == LookAnswer::CouldNotLook);
        if applies && !is_open && !self.is_unlikely(step) { Certainty::Certain } else { Certainty::IfNeeded }
    }
    fn title(&self, step: &Step) -> String {
        title(&step.title, self.plan, Some(self.looks))
    }
}

impl QuestionRenderer {
    /// What a stage without changes asks, below the changes of a failover.
    pub fn checks_of_gate(&self, plan: &Plan, stage: &Stage, looks: &Observations) -> Vec<String> {
        let mut out = wrap_indented(&harmless(&stage.title), self.width);
        out.extend(self.description(&stage.about, 2, 3));
        out.extend(self.steps(&GateStage::new(plan, stage, looks), MAX_LINES));
        out
    }

    /// Draws the gate of a stage. `number` precedes its title.
    pub fn gate(&self, plan: &Plan, (number, stage): (&str, &Stage), looks: &Observations) -> GateText {
        let looks = &with_early_values(plan, looks);
        let gate = GateStage::new(plan, stage, looks);
        let mut short = self.gate_head(&gate, number);
        let mut remarks = self.remarks(&gate);
        // All changes of a drill go with its sandbox.
        let (final_changes, total) = if plan.sandbox().is_none() { self.totals(&gate) } else { Default::default() };
        remarks.extend(final_changes);
        let room = MAX_LINES.saturating_sub(short.len() + remarks.len() + total.iter().len());
        let mut steps = self.steps(&gate, room);
        // A point of no return has named its change already, and there is no command to show.
        let is_told = |step: &Step| {
            matches!(step.undo(), Some(Undo::NoReturn(_))) && Known::new(plan, step, Some(looks)).change(step).is_none()
        };
        if steps.len() == 1 && plan.sandbox().is_none() && matches!(gate.changes()[..], [only] if is_told(only)) {
            steps.clear();
        }
        // A long list would push the remarks off the screen.
        let is_long = steps.len() > room;
        let list = Vec::from_iter(total.into_iter().chain(steps));
        short.extend(if is_long { [list, remarks] } else { [remarks, list] }.concat());
        let view = stage_text(plan, stage, looks, &Style { verbose: 2, ..self.style() });
        GateText { short, view: view.lines().map(String::from).collect() }
    }

    /// Title and description.
    fn gate_head(&self, gate: &GateStage<'_>, number: &str) -> Vec<String> {
        let GateStage { stage, looks, .. } = gate;
        let heading = format!("{number}{}", harmless(&stage.title));
        let mut out = with_right_note(&heading, &stage_places(stage, Some(looks), self.marks().dot), self.width);
        // It may explain why the stage has no gate.
        out.extend(self.description(&stage.about, 2, 3).into_iter().filter(|_| stage.gate != Gate::Open));
        out
    }

    /// Missing proofs, and nodes without records.
    fn remarks(&self, gate: &GateStage<'_>) -> Vec<String> {
        let GateStage { plan, looks, .. } = gate;
        let (mut out, required) = (Vec::new(), proofs(plan));
        // The source of a failover is proven inactive when the target takes over.
        let of_source = plan.proof.iter().filter(|p| {
            Some(p.node.as_str()) == plan.source()
                && !required.iter().any(|r| r.node == p.node)
                && looks.proofs.contains_key(&p.node)
        });
        // A proof by checks is on the screen already.
        let is_remarkable = |proof: &&Proof| !matches!(looks.proofs.get(&proof.node), Some((PeerStatus::LookedAt, _)));
        for proof in required.iter().copied().chain(of_source).filter(is_remarkable) {
            out.extend(self.proof(plan, &proof.node, looks));
        }
        out.extend(self.unrecorded_nodes(plan, looks));
        out
    }

    /// The steps that refuse, then the changes with their commands, and with their descriptions if there is room.
    fn steps(&self, gate: &GateStage<'_>, room: usize) -> Vec<String> {
        let refusals = self.refusals(gate);
        let changes = gate.changes();
        if changes.is_empty() && refusals.is_empty() {
            return self.checks(gate);
        }
        let (records, listed): (Vec<&Step>, Vec<&Step>) = changes.iter().partition(|step| gate.is_record(step));
        let line = |step| ChangeLine::new(gate.plan, step, Some(gate.looks), gate.certainty(step));
        let lines = shared(&Vec::from_iter(listed.into_iter().map(line)));
        let text = |about: bool| {
            let changes = lines.iter().flat_map(|line| self.change(gate, line, about));
            let records = bookkeeping::summary(records.len(), "v").map(|text| format!("  {text}"));
            Vec::from_iter(refusals.concat().into_iter().chain(changes).chain(records))
        };
        Some(text(true)).filter(|all| all.len() + 2 <= room).unwrap_or_else(|| text(false))
    }

    /// Steps whose checks refuse or could not be made.
    fn refusals(&self, gate: &GateStage<'_>) -> Vec<Vec<String>> {
        let m = self.marks();
        let line = |(step, status): &(&Step, StepStatus)| {
            let (mark, why) = match status {
                StepStatus::Refused => (m.no, "failed".to_string()),
                // It is checked at its turn.
                StepStatus::Doubt(why) if why != NOT_CHECKED => (m.doubt, why.clone()),
                _ => return None,
            };
            Some(with_right_note(&format!("  {mark} {}", gate.title(step)), &why, self.width))
        };
        gate.steps.iter().filter_map(line).collect()
    }

    /// The checks of a stage that changes nothing: a line for each, one for all items of a loop, or their number.
    fn checks(&self, gate: &GateStage<'_>) -> Vec<String> {
        let m = self.marks();
        let is_true = |(_, s): &&(&Step, StepStatus)| matches!(s, StepStatus::Passed | StepStatus::Already);
        let checks: Vec<&(&Step, StepStatus)> = gate.steps.iter().filter(is_true).collect();
        let same_loop = |a: &&(&Step, StepStatus), b: &&(&Step, StepStatus)| a.0.id == b.0.id && a.1 == b.1;
        let line = |items: &[&(&Step, StepStatus)]| {
            let mark = if items[0].1 == StepStatus::Passed { m.yes } else { m.already };
            let titles: Vec<String> = items.iter().map(|(step, _)| gate.title(step)).collect();
            let titles: Vec<&str> = titles.iter().map(String::as_str).collect();
            wrap_indented(&format!("  {mark} {}", merge_titles(&titles)), self.width)
        };
        if checks.chunk_by(same_loop).count() > MAX_CHECKS {
            return vec![format!("  {} {} checks passed: v shows them", m.yes, checks.len())];
        }
        checks.chunk_by(same_loop).flat_map(line).collect()
    }

    /// A change with its command; with `about`, its description, too.
    fn change(&self, gate: &GateStage<'_>, line: &ChangeLine, about: bool) -> Vec<String> {
        let (GateStage { plan, stage, looks, .. }, step) = (gate, line.step);
        let m = self.marks();
        // The heading names the node of a stage that has only one.
        let has_several_nodes = places(stage, Some(looks)).len() > 1;
        let node = if has_several_nodes {
            format!("{}: ", harmless(&location(&step.place, Some(looks))))
        } else {
            String::new()
        };
        let mut left = format!("  {} {node}{}{}", m.change, line.title, line.certainty.mark());
        if matches!(&step.what, StepKind::Change(change) if change.tty) {
            left += &format!(" ({})", terminal_note(plan, step));
        }
        let mut out = beside_or_below(&left, line.command.as_deref(), COMMANDS, self.width, m.more);
        if about {
            out.extend(self.description(&step.about, 4, 2));
        }
        out
    }

    /// Each point of no return, and a line with the number of changes and how many can be undone.
    fn totals(&self, gate: &GateStage<'_>) -> (Vec<String>, Option<String>) {
        let is_done = |s: &StepStatus| matches!(s, StepStatus::Already | StepStatus::Skipped);
        let open = gate.steps.iter().filter(|(step, s)| step.is_change() && !is_done(s) && !gate.is_record(step));
        let changes: Vec<&Step> = open.map(|(step, _)| *step).collect();
        let mut final_changes: Vec<String> = Vec::new();
        let (mut by_hand, mut staying) = (0, Vec::new());
        for step in &changes {
            match step.undo() {
                Some(Undo::NoReturn(why)) => {
                    let mark = gate.certainty(step).mark();
                    final_changes.push(format!("  POINT OF NO RETURN: {}{mark}: {}", gate.title(step), harmless(why)));
                }
                Some(Undo::Manual(_)) if step.exclusive && gate.plan.is_replicated() => {
                    final_changes.push(format!("  {}: only another failover reverses this.", gate.title(step)));
                }
                Some(Undo::Manual(_)) => by_hand += 1,
                Some(Undo::None(_)) => staying.push(gate.title(step)),
                _ => {}
            }
        }
        let is_certain = changes.iter().all(|step| gate.certainty(step) == Certainty::Certain);
        let at_most = if is_certain { "" } else { "At most " };
        let number = format!("{at_most}{}", count(changes.len(), "change", "changes"));
        let text = match (changes.len(), final_changes.len() + staying.len()) {
            (0, _) => return Default::default(),
            (_, 0) if by_hand > 0 => format!("  {number}, can be undone, partly by hand:"),
            (_, 0) => format!("  {number}, can be undone:"),
            (all, last) if all > last => format!("  {number}, {} can be undone:", all - last),
            _ if final_changes.is_empty() => format!("  {number}, without an undo:"),
            _ => format!("  {number}, cannot be undone:"),
        };
        if (1..changes.len()).contains(&staying.len()) {
            staying.dedup();
            let more = staying.split_off(staying.len().min(2)).len();
            let more = if more > 0 { format!(", and {more} more") } else { String::new() };
            final_changes.push(format!("  Not undone by a rollback: {}{more}", staying.join("; ")));
        }
        let out: Vec<String> = final_changes.iter().flat_map(|l| wrap_indented(l, self.width)).collect();
        // The point of no return of a single change says it all.
        let total = (changes.len() > 1 || out.is_empty()).then_some(text);
        (out, total)
    }
}
