//! The plan as a checklist for a change request: a box for each step, with the short form of its command and of its undo.
//!
//! Invariant: the order is that of a run, and Markdown's special characters are escaped.

use super::certainty::uncertain_changes;
use super::markdown::code;
use super::status::{StepStatus, dry_run_status, proof_before, proofs, stage_done, stage_skipped};
use crate::ui::Observations;
use crate::ui::change_lines::ChangeLine;
use crate::ui::labels::{known_text, location, places, stage_note, title};
use crate::ui::layout::merge_titles;
use crate::ui::short::Known;
use hawiz_control::certainty::Certainty;
use hawiz_core::escape::markdown as md;
use hawiz_core::plan::{Plan, Proof, Stage, Step, StepKind, Undo};
use hawiz_core::shell::Word;
use hawiz_core::terms::Terms;
use std::collections::HashMap;

/// The title, the description, and the line for the operator's name.
pub(super) fn head(plan: &Plan) -> String {
    let about = if plan.about.is_empty() { String::new() } else { format!("{}\n\n", paragraph(&plan.about, "")) };
    let title = format!("# {}: {}", md(&plan.heading()), md(&plan.describe()));
    format!("{title}\n\n{about}Who: ____________________  When: ____________________\n")
}

/// The files and the plan, with their digests.
pub(super) fn sources(plan: &Plan) -> String {
    let short = |digest: &str| digest.get(..12).unwrap_or(digest).to_string();
    let files =
        plan.sources.iter().map(|it| format!("- {}: {} ({})\n", md(&it.what), code(&it.path), short(&it.digest)));
    files.chain([format!("- plan: {}\n", short(&plan.digest))]).collect()
}

/// Two spaces at the end of a line keep Markdown from joining it with the next one.
fn paragraph(text: &str, indent: &str) -> String {
    Vec::from_iter(text.trim_end().lines().map(md)).join(&format!("  \n{indent}"))
}

pub(super) fn render(plan: &Plan, looks: Option<&Observations>) -> String {
    let mut page = Checklist { plan, looks, uncertain: uncertain_changes(plan, looks), out: head(plan), sections: 0 };
    let terms = Terms::of(plan);
    proofs(plan).into_iter().for_each(|proof| page.proof(proof, terms.inactive()));
    for (at, stage) in plan.stages.iter().enumerate() {
        proof_before(plan, at).into_iter().for_each(|proof| page.proof(proof, terms.no_longer_active()));
        page.stage(stage);
    }
    plan.closing.iter().for_each(|proof| page.proof(proof, terms.inactive()));
    plan.closing_standby().into_iter().for_each(|proof| page.proof(proof, "a standby"));
    if let Some(checks) = plan.service_of(plan.target.as_deref()).filter(|_| plan.procedure.activates()) {
        page.section("Verify that the service answers clients", "", page.boxes(&checks.steps, false));
    }
    let digest = plan.digest.get(..12).unwrap_or(&plan.digest);
    page.out + &format!("\nPlan {digest}. With `-v`, this page has each command in full, for a run without hawiz.\n")
}

struct Checklist<'a> {
    plan: &'a Plan,
    looks: Option<&'a Observations>,
    uncertain: HashMap<&'a str, Certainty>,
    out: String,
    sections: usize,
}

impl Checklist<'_> {
    fn section(&mut self, title: &str, note: &str, text: String) {
        if !text.is_empty() {
            self.sections += 1;
            let note = if note.is_empty() { String::new() } else { format!(" ({})", md(note)) };
            self.out += &format!("\n## {}. {}{note}\n\n{text}", self.sections, md(title));
        }
    }

    fn proof(&mut self, proof: &Proof, state: &str) {
        self.section(&format!("Verify that {} is {state}", proof.node), "", self.boxes(&proof.steps, false));
    }

    fn stage(&mut self, stage: &Stage) {
        if stage_skipped(stage, self.looks) || stage_done(stage, self.looks) {
            return;
        }
        let mut text = self.boxes(&stage.steps, places(stage, self.looks).len() > 1);
        if !stage.about.is_empty() && !text.is_empty() {
            text.insert_str(0, &format!("{}\n\n", paragraph(&stage.about, "")));
        }
        self.section(&stage.title, &stage_note(stage, self.looks, "·"), text);
    }

    /// The checks of one loop share a box.
    fn boxes(&self, steps: &[Step], names_node: bool) -> String {
        let Checklist { plan, looks, .. } = *self;
        let is_due = |step: &&Step| {
            let status = dry_run_status(plan, step, looks, true);
            !matches!(status, StepStatus::Skipped | StepStatus::Already) && !plan.is_minor(step)
        };
        let steps = Vec::from_iter(steps.iter().filter(is_due));
        let text = |same: &[&Step]| match same {
            [change] if change.is_change() => self.change(change, names_node),
            checks => {
                let titles = Vec::from_iter(checks.iter().map(|check| title(&check.title, plan, looks)));
                let titles = Vec::from_iter(titles.iter().map(String::as_str));
                format!("- [ ] Check: {}\n", md(&merge_titles(&titles)))
            }
        };
        steps.chunk_by(|one, other| !one.is_change() && one.id == other.id).map(text).collect()
    }

    fn change(&self, step: &Step, names_node: bool) -> String {
        let Checklist { plan, looks, .. } = *self;
        let certainty = self.uncertain.get(step.instance.as_str()).copied().unwrap_or(Certainty::Certain);
        let line = ChangeLine::new(plan, step, looks, certainty);
        let node = if names_node { format!(" on {}", md(&location(&step.place, looks))) } else { String::new() };
        let by_hand = |text: &Word| paragraph(&known_text(text, |key| plan.value(&looks?.values, key)), "    ");
        let command = match &step.what {
            StepKind::Manual(manual) => format!(". By hand: {}", by_hand(&manual.text)),
            _ => line.command.map(|command| format!(": {}", code(&command))).unwrap_or_default(),
        };
        let undo = match step.undo() {
            Some(Undo::NoReturn(why)) => format!("  - **POINT OF NO RETURN:** {}\n", md(why)),
            Some(Undo::Manual(text)) => format!("  - Undo by hand: {}\n", by_hand(text)),
            Some(Undo::None(why)) => format!("  - No undo: {}\n", md(why)),
            _ => {
                let undo = Known::new(plan, step, looks).undo(step);
                format!("  - Undo: {}\n", code(undo.as_deref().unwrap_or("hawiz rollback")))
            }
        };
        format!("- [ ] **{}**{node}{}{command}\n{undo}", md(&line.title), certainty.mark())
    }
}
