//! The text of all questions but gates: failures, undo, attestations, manual steps, deadlines, unknown outcomes.
//!
//! Invariant: a point of no return and a missing proof always have a line of their own.

use super::QuestionRenderer;
use crate::ui::labels::{location, source, title};
use crate::ui::layout::{count, duration, with_right_note, wrap, wrap_indented};
use crate::ui::shell_wrap::wrap_command;
use crate::ui::short::Known;
use crate::ui::{Observations, plain};
use hawiz_core::escape::{escape_block, escape_line as harmless, exact, truncate};
use hawiz_core::plan::{LookPurpose, Plan, Step, StepKind, Undo};
use hawiz_core::records::event::PeerStatus;
use hawiz_core::terms::Terms;
use std::time::Duration;

/// A failed step, for the failure menu.
#[derive(Clone, Copy, Debug)]
pub struct FailedStep<'a> {
    pub step: &'a Step,
    pub node: &'a str,
    pub attempt: u32,
    pub code: Option<i32>,
    pub why: &'a str,
    /// The recorded output. The menu shows its last lines.
    pub output: &'a str,
    /// The failure and its output were printed just above.
    pub told: bool,
    /// Steps that this run has changed or tried to change, oldest first. Includes the failed step.
    pub changed: &'a [&'a Step],
    pub looks: Option<&'a Observations>,
}

impl QuestionRenderer {
    /// The failure, the end of its output, and the changes that remain in place.
    pub fn failure(&self, plan: &Plan, f: &FailedStep<'_>) -> Vec<String> {
        let m = self.marks();
        let mut right: Vec<String> = vec![harmless(f.node).into_owned()];
        if f.step.tries > 1 {
            right.push(format!("attempt {} of {}", f.attempt, f.step.tries));
        }
        let code = f.code.map(|c| format!("exit {c}"));
        right.extend(code.clone());
        let right = right.join(&format!(" {} ", m.dot));
        let mut out = Vec::new();
        if !f.told {
            out = with_right_note(&format!("{} {}", m.no, title(&f.step.title, plan, f.looks)), &right, self.width);
            if !f.why.is_empty() && Some(f.why) != code.as_deref() {
                out.extend(wrap_indented(&format!("    {}", harmless(f.why)), self.width));
            }
        }
        out.extend(self.short_command(plan, f.step, f.looks));
        if !f.told {
            out.extend(self.output(f.output, 4, "; o shows all"));
        }
        out.extend(self.changed(plan, f));
        out
    }

    /// The last `keep` lines of an output, and the number of lines before them.
    fn output(&self, text: &str, keep: usize, hint: &str) -> Vec<String> {
        let text = escape_block(text.trim_end_matches('\n'));
        let all: Vec<&str> = text.lines().collect();
        let hidden = all.len().saturating_sub(keep);
        let mut out = Vec::new();
        if hidden > 0 {
            out.push(format!("    | ({}{hint})", count(hidden, "line before these", "lines before these")));
        }
        let width = self.width.saturating_sub(6);
        out.extend(all[hidden..].iter().map(|l| format!("    | {}", truncate(l, width, self.marks().more))));
        out
    }

    /// The changes that remain in place.
    fn changed(&self, plan: &Plan, f: &FailedStep<'_>) -> Vec<String> {
        let (attempted, before): (Vec<&Step>, Vec<&Step>) =
            f.changed.iter().copied().partition(|s| s.instance == f.step.instance);
        let mut shown: Vec<String> = before.iter().map(|s| title(&s.title, plan, f.looks)).collect();
        if shown.len() > 6 {
            shown = vec![format!("{} changes, the last ones: {}", shown.len(), shown[shown.len() - 3..].join("; "))];
        }
        let text = match (shown.is_empty(), attempted.is_empty()) {
            (true, true) => return vec!["  Nothing has been changed.".to_string()],
            (true, false) => "This step may have changed something; nothing else has been changed.".to_string(),
            (false, true) => format!("Changes made or attempted: {}.", shown.join("; ")),
            (false, false) => {
                format!("Changes made or attempted: {}. This step may have changed something, too.", shown.join("; "))
            }
        };
        wrap_indented(&format!("  {text}"), self.width)
    }

    /// The changes to be undone, in that order. `steps` are step instances; `active` is the node that the undo makes active again.
    pub fn undo(
        &self,
        plan: &Plan,
        steps: &[String],
        looks: Option<&Observations>,
        active: Option<&str>,
    ) -> Vec<String> {
        let m = self.marks();
        let by_instance: std::collections::HashMap<&str, &Step> =
            plan.steps().map(|s| (s.instance.as_str(), s)).collect();
        let what = harmless(&plan.describe()).into_owned();
        let site = plan.sources.iter().find(|s| s.what == "site").map(|s| format!("site {}", s.path));
        let nodes = plan.nodes.iter().map(|n| n.name.as_str()).collect::<Vec<_>>().join(", ");
        let system = [Some(plan.heading()), site, Some(format!("nodes {nodes}"))];
        let system = system.into_iter().flatten().collect::<Vec<_>>().join("; ");
        let heading = format!("Undo {} of `{what}`, in this order:", count(steps.len(), "change", "changes"));
        let mut out = wrap_indented(&heading, self.width);
        out.extend(wrap_indented(&format!("  {}", harmless(&system)), self.width));
        for (i, instance) in steps.iter().enumerate() {
            let Some(step) = by_instance.get(instance.as_str()) else {
                out.push(format!("  {}. {}", i + 1, harmless(instance)));
                continue;
            };
            let (at, name) = (harmless(&location(&step.place, looks)).into_owned(), title(&step.title, plan, looks));
            let (number, undoes) = (i + 1, format!("undoes: {name}"));
            if let Some(Undo::NoReturn(why)) = step.undo() {
                let text = format!(
                    "  {number}. {at}: {} {name} CANNOT BE UNDONE: {}; the rollback ends here",
                    m.no,
                    harmless(why)
                );
                out.extend(wrap_indented(&text, self.width));
                continue;
            }
            match Known::new(plan, step, looks).undo(step) {
                Some(command) => {
                    out.extend(with_right_note(&format!("  {number}. {at}: {command}"), &undoes, self.width))
                }
                None => out.extend(wrap_indented(&format!("  {number}. {at}: a script that {undoes}"), self.width)),
            }
        }
        if let (Some(node), Some(looks)) = (active, looks) {
            out.push(format!("  This makes {} {} again.", harmless(node), Terms::of(plan).active()));
            for proof in plan.proof.iter().filter(|p| p.node != node) {
                out.extend(self.proof(plan, &proof.node, looks));
            }
        }
        out
    }

    /// Asks the operator to attest that a node is inactive which cannot be checked.
    pub fn attest(&self, plan: &Plan, node: &str, looks: &Observations) -> Vec<String> {
        let m = self.marks();
        let is_lost = plan.lost_node() == Some(node);
        let reason = if is_lost { "treats it as lost, and does not contact it in this run" } else { "cannot check it" };
        let mut out = wrap_indented(&format!("Is {} inactive? hawiz {reason}.", harmless(node)), self.width);
        let why = match (looks.unreachable.get(node), looks.proofs.get(node)) {
            (Some(why), _) => format!("it cannot be reached: {why}"),
            (None, Some((p @ (PeerStatus::CannotTell(_) | PeerStatus::Alive(_) | PeerStatus::Active(_)), _))) => {
                plain::proven(p)
            }
            _ => "it could not be checked".to_string(),
        };
        if !is_lost {
            out.extend(wrap_indented(&format!("  {} {}", m.doubt, harmless(&why)), self.width));
        }
        if let Some(proof) = plan.proof.iter().find(|p| p.node == node) {
            let titles: Vec<String> = proof.steps.iter().map(|s| title(&s.title, plan, None)).collect();
            // The operator attests all of them, so none is left out.
            out.extend(wrap_indented(&format!("  These must be true on {node}: {}", titles.join("; ")), self.width));
        }
        if plan.identity.as_ref().is_some_and(|identity| identity.part.is_some()) {
            let others = "The answer covers all systems of this run. None of their services may run there, \
                          and none of their addresses may be assigned.";
            out.extend(wrap(others, self.width.saturating_sub(2)).iter().map(|l| format!("  {l}")));
        }
        let warning = "If it is active, two nodes will write the same data. Power it off, or check on its console. \
                       The attestation is valid for this run and at most ten minutes.";
        out.extend(wrap(warning, self.width.saturating_sub(2)).iter().map(|l| format!("  {l}")));
        out
    }

    /// Announces a program that runs on the operator's terminal.
    pub fn passthrough(&self, plan: &Plan, step: &Step, node: &str, looks: &Observations) -> Vec<String> {
        let m = self.marks();
        let right = format!("{} {} your terminal, until it ends", harmless(node), m.dot);
        let mut out =
            with_right_note(&format!("{} {}", m.change, title(&step.title, plan, Some(looks))), &right, self.width);
        if !step.about.is_empty() {
            out.extend(escape_block(&step.about).lines().flat_map(|l| wrap_indented(&format!("  {l}"), self.width)));
        }
        if let StepKind::Change(c) = &step.what {
            out.extend(self.command(plan, &c.run, Some(looks), 4, 12));
        }
        out
    }

    /// A manual step, or a change that needs a terminal on a node that none reaches.
    pub fn manual(&self, plan: &Plan, step: &Step, looks: Option<&Observations>) -> Vec<String> {
        let m = self.marks();
        let at = location(&step.place, looks);
        let mut out = with_right_note(
            &format!("{} {}", m.change, title(&step.title, plan, looks)),
            &format!("by hand {} {at}", m.dot),
            self.width,
        );
        if !step.about.is_empty() {
            out.extend(escape_block(&step.about).lines().flat_map(|l| wrap_indented(&format!("  {l}"), self.width)));
        }
        let text = match &step.what {
            StepKind::Manual(man) => title(&man.text, plan, looks),
            StepKind::Change(c) => source(&c.run),
            StepKind::Check(_) => String::new(),
        };
        if matches!(step.what, StepKind::Change(_)) {
            out.extend(wrap_indented(
                "  Run this in a terminal on that node; hawiz cannot open one there:",
                self.width,
            ));
            out.extend(wrap_command(&exact(&text), self.width.saturating_sub(4)).iter().map(|l| format!("    {l}")));
        } else {
            out.extend(text.lines().flat_map(|l| wrap_indented(&format!("  {l}"), self.width)));
        }
        out
    }

    /// An undo by hand.
    pub fn undo_by_hand(&self, plan: &Plan, step: &Step, looks: Option<&Observations>) -> Vec<String> {
        let m = self.marks();
        let Some(undo) = step.undo() else { return Vec::new() };
        let left = format!("{} undo: {}", m.change, title(&step.title, plan, looks));
        let mut out =
            with_right_note(&left, &format!("by hand {} {}", m.dot, location(&step.place, looks)), self.width);
        if let Undo::Manual(text) = undo {
            out.extend(title(text, plan, looks).lines().flat_map(|l| wrap_indented(&format!("  {l}"), self.width)));
        }
        out
    }

    /// A change that runs longer than its deadline.
    pub fn overdue(
        &self,
        plan: &Plan,
        step: &Step,
        node: &str,
        after: Duration,
        output: &str,
        looks: &Observations,
    ) -> Vec<String> {
        let m = self.marks();
        let right = format!("{node} {} running for {}", m.dot, duration(after));
        let mut out =
            with_right_note(&format!("{} {}", m.doubt, title(&step.title, plan, Some(looks))), &right, self.width);
        out.extend(wrap_indented("  It is still running; its deadline has passed.", self.width));
        out.extend(self.output(output, 4, ""));
        out
    }

    /// A change of unknown outcome.
    pub fn unknown(
        &self,
        plan: &Plan,
        step: &Step,
        node: &str,
        why: &str,
        looks: Option<&Observations>,
    ) -> Vec<String> {
        let m = self.marks();
        let mut out = with_right_note(
            &format!("{} {}", m.doubt, title(&step.title, plan, looks)),
            &format!("{node} {} outcome unknown", m.dot),
            self.width,
        );
        out.extend(wrap_indented(&format!("    {}", harmless(why)), self.width));
        let c = match &step.what {
            StepKind::Change(c) => c,
            _ => return out,
        };
        out.extend(self.command(plan, &c.run, looks, 4, usize::MAX));
        if let Some(s) = looks.and_then(|l| l.one(&step.instance, LookPurpose::After)) {
            out.push(format!("  Its check afterwards: {}.", plain::answer(s.looked.answer)));
        }
        out.extend(wrap_indented(
            "  Check on the node before you answer: the step is run again only if you say that it did not happen.",
            self.width,
        ));
        out
    }
}
