//! The whole plan in Markdown: boxes to tick, commands in code blocks, lines for names and values. It is for a failover without
//! hawiz; [`super::checklist`] is the short form.
//!
//! Invariant: the order is that of a run. No command is shortened or wrapped, and Markdown's special characters are escaped.

use super::printed_values::{PrintedValues, captures};
use super::status::{proof_before, proofs, stage_done, stage_skipped};
use crate::ui::Observations;
use crate::ui::labels::{
    TERMINAL, assignment, location, node_name, places, quorum_label, source, stage_note, stdin, step_notes,
    title_with_names,
};
use crate::ui::layout::duration;
use hawiz_core::escape::{escape_line as harmless, markdown as md};
use hawiz_core::plan::{ExitMeaning, Gate, Look, LookAnswer, LookPurpose, Plan, Stage, Step, StepKind, TrueOn, Undo};
use hawiz_core::shell::{BEFORE_VAR, ShellCommand, Word};
use hawiz_core::terms::Terms;

pub fn render(plan: &Plan, looks: Option<&Observations>) -> String {
    let mut out = MarkdownWriter { plan, looks, known: PrintedValues::from_plan(plan), out: String::new() };
    out.out = super::checklist::head(plan);
    out.line("");
    out.out += &super::checklist::sources(plan);
    for s in &plan.secrets {
        let typed = format!("`stty -echo; read -r {}; stty echo`", s.name);
        out.line(&format!(
            "- secret {}: {}; never on paper, but in each shell that uses it: {typed}",
            code(&s.name),
            md(&s.prompt)
        ));
    }
    for step in plan.steps() {
        for (name, _) in captures(step) {
            out.line(&format!("- `${name}`: from {} ____________________", md(&step.id)));
        }
    }
    let chosen: Vec<String> = out.known.chosen.iter().map(|(name, how)| format!("- `${name}`: {}", md(how))).collect();
    chosen.iter().for_each(|choice| out.line(&format!("{choice} ____________________")));
    let mut head: Vec<String> = plan.env.iter().map(|(k, v)| format!("{}; export {k}", assignment(k, &v.0))).collect();
    for (name, body) in &plan.functions {
        head.push(format!("{name}() {{\n{}\n}}", body.to_display().trim_matches('\n')));
    }
    out.line("");
    if !head.is_empty() {
        out.line("The commands need the definitions at the end of this page.");
        out.line("");
    }
    out.line("Below, a block of commands is true, or done, when it ends with 0 (`echo $?`); 126 and more: it could not be told.");
    let terms = Terms::of(plan);
    for proof in proofs(plan) {
        out.line("");
        out.line(&format!("## Verify that {} is {}", md(&proof.node), terms.inactive()));
        out.location_note(&proof.node);
        proof.steps.iter().for_each(|s| out.step(s, false));
    }
    for (i, stage) in plan.stages.iter().enumerate() {
        if let Some(proof) = proof_before(plan, i) {
            out.line("");
            out.line(&format!("## Verify that {} is {}", md(&proof.node), terms.no_longer_active()));
            out.location_note(&proof.node);
            proof.steps.iter().for_each(|s| out.step(s, false));
        }
        out.stage(i + 1, stage);
    }
    let closing = plan.closing.iter().map(|proof| (terms.inactive(), proof));
    for (state, proof) in closing.chain(plan.closing_standby().map(|proof| ("a standby", proof))) {
        out.line("");
        out.line(&format!("## Finally, verify that {} is {state}", md(&proof.node)));
        out.location_note(&proof.node);
        proof.steps.iter().for_each(|s| out.step(s, false));
    }
    for address in plan.ipv4_addresses().into_iter().filter(|_| plan.closing.is_some()) {
        out.line("");
        out.line(&format!("If two nodes had {address}, announce it on the one that keeps it (`arping -U`)."));
    }
    if let Some(checks) = plan.service_of(plan.target.as_deref()).filter(|_| plan.procedure.activates()) {
        out.line("");
        out.line("## Finally, verify that the service answers clients");
        checks.steps.iter().for_each(|s| out.step(s, true));
    }
    if !head.is_empty() {
        out.line("\n## Definitions\n");
        out.line("First, in every shell that is used (start it with `sh`):");
        out.fence(&head.join("\n"), "");
    }
    out.out
}

/// Whether the condition was true when the plan was printed. With `not`, its command says the opposite.
fn expected_answer(answer: LookAnswer) -> &'static str {
    match answer {
        LookAnswer::Yes => "it was",
        LookAnswer::No => "it was not",
        LookAnswer::Unsettled => "it had not settled",
        LookAnswer::CouldNotLook => "it could not be told",
    }
}

/// A name or path as code. It may contain backquotes.
pub(super) fn code(text: &str) -> String {
    let text = harmless(text);
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let (fence, room) = ("`".repeat(longest + 1), if longest > 0 { " " } else { "" });
    format!("{fence}{room}{text}{room}{fence}")
}

struct MarkdownWriter<'a> {
    plan: &'a Plan,
    looks: Option<&'a Observations>,
    known: PrintedValues<'a>,
    out: String,
}

impl MarkdownWriter<'_> {
    fn line(&mut self, text: &str) {
        self.out.push_str(text.trim_end());
        self.out.push('\n');
    }

    /// Writes a text of several lines. Two spaces at the end of a line keep Markdown from joining it with the next one.
    fn lines(&mut self, text: &str, indent: &str) {
        let lines: Vec<String> = text.trim_end().lines().map(md).collect();
        for (i, line) in lines.iter().enumerate() {
            let is_continued = !line.is_empty() && lines.get(i + 1).is_some_and(|next| !next.is_empty());
            let end = if is_continued { "  " } else { "" };
            self.out.push_str(&format!("{}{end}\n", format!("{indent}{line}").trim_end()));
        }
    }

    /// The node of the following checks, as below a stage's heading.
    fn location_note(&mut self, node: &str) {
        self.line("");
        self.line(&format!("*{}*", md(node)));
    }

    fn stage(&mut self, number: usize, stage: &Stage) {
        self.line("");
        self.line(&format!("## {number}. {}", md(&stage.title)));
        let note = stage_note(stage, self.looks, "·");
        if !note.is_empty() {
            self.line("");
            self.line(&format!("*{}*", md(&note)));
        }
        if !stage.about.is_empty() {
            self.line("");
            self.lines(&stage.about, "");
        }
        for (look, at, purpose) in stage.preconditions() {
            let at = location(at, self.looks);
            let on =
                if places(stage, self.looks) == [at.as_str()] { String::new() } else { format!(" on {}", md(&at)) };
            self.line("");
            self.line(&match purpose {
                LookPurpose::When => format!("Only when this is true{on}, else skip the whole stage:"),
                _ => format!("Nothing to do when this is true{on}: the whole stage is already done:"),
            });
            self.look(look, "");
        }
        if stage_skipped(stage, self.looks) {
            self.line("");
            self.line("Skipped when this was printed: its condition was false.");
        }
        if stage_done(stage, self.looks) {
            self.line("");
            self.line("So already when this was printed.");
        }
        match &stage.gate {
            Gate::Open => {}
            Gate::Ask => self.line("\n- [ ] **Go on?**"),
            Gate::Type(word) => self.line(&format!("\n- [ ] **Go on? Say aloud: {}**", md(word))),
        }
        let several = places(stage, self.looks).len() > 1;
        stage.steps.iter().for_each(|s| self.step(s, several));
    }

    fn step(&mut self, step: &Step, several: bool) {
        let notes = step_notes(step, TERMINAL);
        let mut extra: Vec<String> = Vec::new();
        let of_one = !matches!(&step.what, StepKind::Check(c) if c.looks.len() > 1);
        if several && of_one {
            extra.push(format!("on {}", md(&location(&step.place, self.looks))));
        }
        if !notes.is_empty() {
            extra.push(md(&notes));
        }
        let extra = if extra.is_empty() { String::new() } else { format!(" ({})", extra.join("; ")) };
        self.line("");
        self.line(&format!("- [ ] **{}**{extra}", md(&title_with_names(&step.title, self.plan, self.looks))));
        if !step.about.is_empty() {
            self.lines(&step.about, "  ");
        }
        if let Some(when) = &step.when {
            self.indented("only when:");
            self.look(when, "  ");
        }
        match &step.what {
            StepKind::Check(c) => {
                let one = c.looks.len() < 2;
                let all = c.true_on == TrueOn::All || one && c.true_on != TrueOn::None;
                if (!all || c.same)
                    && let Some(rule) = quorum_label(c)
                {
                    self.indented(&format!("must be true {}", md(&rule)));
                }
                for (p, look) in &c.looks {
                    let on =
                        if c.looks.len() > 1 { format!(" on {}", md(&location(p, self.looks))) } else { String::new() };
                    let seen = self.looks.and_then(|l| {
                        let node = node_name(p).unwrap_or_default();
                        l.of(&step.instance, LookPurpose::Check).find(|s| c.looks.len() < 2 || s.looked.node == node)
                    });
                    let now = seen.map(|s| format!(", {}", expected_answer(s.looked.answer))).unwrap_or_default();
                    let must = if all { "must be true" } else { "true" };
                    self.indented(&format!("{must}{on}{now}:"));
                    self.look(look, "  ");
                }
                if let Some(role) = &c.role {
                    self.indented(&format!("`${role}` = ____________________ (the node where it is true)"));
                }
            }
            StepKind::Change(c) => {
                if let Some(done) = &c.done {
                    let seen = self.looks.and_then(|l| l.one(&step.instance, LookPurpose::Before));
                    let now = seen.map(|s| format!(" ({})", expected_answer(s.looked.answer))).unwrap_or_default();
                    self.indented(&format!("nothing to do when this is true{now}; true afterwards:"));
                    self.look(done, "  ");
                }
                self.indented("change:");
                self.command(&c.run, "  ");
                for v in &c.verify {
                    self.indented(&format!("then true, within {}:", duration(step.within)));
                    self.look(v, "  ");
                }
                self.undo(&c.undo);
            }
            StepKind::Manual(m) => {
                if let Some(done) = &m.done {
                    self.indented("nothing to do when this is true:");
                    self.look(done, "  ");
                }
                self.by_hand("by hand", &m.text);
                if let Some(v) = &m.verify {
                    self.indented("then true:");
                    self.look(v, "  ");
                }
                self.undo(&m.undo);
            }
        }
        for (name, node) in captures(step) {
            let on = node.map(|n| format!(" on {n}")).unwrap_or_default();
            self.indented(&format!("`${name}` = ____________________ (from its first line{on})"));
        }
    }

    fn undo(&mut self, undo: &Undo) {
        match undo {
            Undo::Run(c) => {
                let before = c.wants.iter().any(|w| w.key == BEFORE_VAR);
                let what = if before {
                    format!(" (`${BEFORE_VAR}`: what the first look printed before the change)")
                } else {
                    String::new()
                };
                self.indented(&format!("undo{what}:"));
                self.command(c, "  ");
            }
            Undo::Manual(text) => self.by_hand("undo by hand", text),
            Undo::None(why) => self.indented(&format!("no undo needed: {}", md(why))),
            Undo::NoReturn(why) => self.indented(&format!("**POINT OF NO RETURN:** {}", md(why))),
        }
    }

    /// Instructions for the operator, with their line breaks.
    fn by_hand(&mut self, lead: &str, text: &Word) {
        let text = text.render_with(|key| self.plan.value(&self.looks?.values, key));
        let lead = if text.trim_end().contains('\n') { format!("{lead}:\n") } else { format!("{lead}: ") };
        self.lines(&format!("{lead}{text}"), "  ");
    }

    fn look(&mut self, look: &Look, indent: &str) {
        if look.not {
            self.line(&format!("{indent}(the opposite of)"));
        }
        // Exit code 3 of the catalogue counts as true: there is nothing to change, such as a missing unit that should be stopped.
        let first = if look.reading == ExitMeaning::Catalog { "trap '[ $? -ne 3 ] || exit 0' EXIT\n" } else { "" };
        self.block(&look.command, first, indent);
    }
    fn command(&mut self, command: &ShellCommand, indent: &str) {
        self.block(command, "", indent);
    }
    fn block(&mut self, command: &ShellCommand, first: &str, indent: &str) {
        let known = String::from_utf8_lossy(&self.known.assigned(command)).into_owned();
        let mut text = source(command);
        if let Some(input) = stdin(command) {
            text = format!("{input} | (\n{}\n)", text.trim_end_matches('\n'));
        }
        // In a subshell, as the engine sends it, so that a failure does not end the reader's shell.
        text = format!("(set -eu\n{first}{known}{}\n)", text.trim_end_matches('\n'));
        self.fence(&text, indent);
    }
    fn indented(&mut self, text: &str) {
        for l in text.lines() {
            self.line(&format!("  {l}"));
        }
    }
    /// Writes a code block. Its fence is longer than any sequence of backquotes in the text.
    fn fence(&mut self, text: &str, indent: &str) {
        let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
        let fence = "`".repeat(longest.max(2) + 1);
        self.line(&format!("{indent}{fence}sh"));
        for l in hawiz_core::escape::pasted(text).lines() {
            self.line(&format!("{indent}{l}"));
        }
        self.line(&format!("{indent}{fence}"));
    }
}
