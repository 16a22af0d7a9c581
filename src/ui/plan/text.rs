//! The plan as text: dry runs, `hawiz plan`, and the view of a gate.
//!
//! Invariant: in the [whole](TextWriter::is_whole) text each command is shown with a label, and is wrapped only where that does not change it. Otherwise
//! [`super::overview`] draws the steps.

use super::certainty::uncertain_changes;
use super::status::{
    PlanSummary, StepStatus, does_not_apply, dry_run_status, proof_state, stage_done, stage_skipped, summarize,
};
use crate::ui::labels::{
    location, node_name, places, quorum_label, source, stage_note, stdin, step_notes, terminal_note, title,
    title_with_names,
};
use crate::ui::layout::{duration, with_right_note, wrap, wrap_indented};
use crate::ui::shell_wrap::wrap_command;
use crate::ui::{Emphasis, Observations, Style, Symbols, plain};
use hawiz_control::certainty::Certainty;
use hawiz_core::catalog;
use hawiz_core::escape::{display_width, escape_block, escape_line as harmless, exact};
use hawiz_core::plan::{Gate, Look, LookAnswer, LookPurpose, Plan, PreflightSet, Stage, Step, StepKind, Undo};
use hawiz_core::shell::{BEFORE_VAR, ShellCommand, Word};
use hawiz_core::terms::Terms;
use std::collections::HashMap;

/// One stage as a dry run prints it, for the view of its gate.
pub fn stage_text(plan: &Plan, stage: &Stage, looks: &Observations, style: &Style) -> String {
    let mut text = TextWriter::new(plan, Some(looks), style);
    text.stage(None, stage);
    text.meanings();
    text.out.trim_start_matches('\n').to_string()
}

/// One stage as `plan -v` prints it.
pub fn stage_commands(plan: &Plan, stage: &Stage, style: &Style) -> String {
    let style = &Style { verbose: 1, ..*style };
    let mut text = TextWriter::new(plan, None, style);
    text.stage(plan.stages.iter().position(|s| s.id == stage.id).map(|i| i + 1), stage);
    text.out.trim_start_matches('\n').to_string()
}

/// The stages from index `from` on, for a run that continues as a dry run.
pub fn remaining_text(plan: &Plan, from: usize, looks: &Observations, style: &Style) -> String {
    let mut text = TextWriter::new(plan, Some(looks), style);
    for stage in plan.stages.iter().skip(from) {
        text.stage(None, stage);
    }
    text.out
}

/// Columns of a label. Four more are before it.
const LABEL: usize = 8;
/// The checks whose output is shown.
const PURPOSES: [LookPurpose; 3] = [LookPurpose::Check, LookPurpose::Before, LookPurpose::Proof];

pub(crate) struct TextWriter<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) looks: Option<&'a Observations>,
    pub(crate) style: &'a Style,
    pub(crate) marks: &'static Symbols,
    out: String,
    pub(crate) early: PreflightSet<'a>,
    /// If nothing is left to do, the plan lists why.
    has_changes: bool,
    changed: bool,
    pub(crate) tally: PlanSummary,
    /// The functions that the printed commands call, with what they do.
    called: Vec<(String, &'a str)>,
    /// How many records of hawiz have got no line.
    pub(crate) records: usize,
    pub(crate) uncertain: HashMap<&'a str, Certainty>,
}

impl<'a> TextWriter<'a> {
    pub(crate) fn new(plan: &'a Plan, looks: Option<&'a Observations>, style: &'a Style) -> Self {
        let tally = PlanSummary::new(plan, looks);
        let out = String::with_capacity(4096 + plan.stages.iter().map(|s| s.steps.len() * 256).sum::<usize>());
        let early = plan.preflight_set();
        let (marks, called) = (style.symbols(), Vec::new());
        let has_changes = summarize(plan, looks).changes > 0;
        TextWriter {
            plan,
            looks,
            style,
            marks,
            out,
            early,
            has_changes,
            changed: false,
            tally,
            called,
            records: 0,
            uncertain: uncertain_changes(plan, looks),
        }
    }

    pub(crate) fn print(mut self) -> String {
        self.header();
        self.proof();
        for (i, stage) in self.plan.stages.iter().enumerate() {
            self.source_proof_lines(i);
            // Where stages are left out, numbers would have gaps.
            self.stage(self.is_whole().then_some(i + 1), stage);
        }
        self.closing_checks();
        self.functions();
        self.footer();
        self.out
    }

    pub(crate) fn line(&mut self, text: &str) {
        self.out.push_str(text.trim_end());
        self.out.push('\n');
    }
    pub(crate) fn prose(&mut self, indent: usize, text: &str) {
        for l in wrap(&escape_block(text), self.style.width.saturating_sub(indent)) {
            self.line(&format!("{}{l}", " ".repeat(indent)));
        }
    }
    pub(crate) fn beside(&mut self, left: &str, right: &str, ink: Emphasis) {
        for (i, l) in with_right_note(left, right, self.style.width).into_iter().enumerate() {
            match l.strip_prefix(left) {
                Some(rest) if i == 0 => {
                    let text = format!("{}{}", self.style.paint(ink, left), self.style.paint(Emphasis::Dim, rest));
                    self.line(&text);
                }
                _ => self.line(&l),
            }
        }
    }

    /// The checks that follow the last stage.
    fn closing_checks(&mut self) {
        let plan = self.plan;
        let inactive =
            plan.closing.iter().map(|proof| (format!("{} is {}", proof.node, Terms::of(plan).inactive()), proof));
        let standby = plan.closing_standby().map(|proof| (format!("{} is a standby", proof.node), proof));
        let mut goals: Vec<(String, &[Step], &[String])> = Vec::new();
        goals.extend(inactive.chain(standby).map(|(goal, p)| (goal, &p.steps[..], std::slice::from_ref(&p.node))));
        let service = plan.service_of(plan.target.as_deref()).filter(|_| plan.procedure.activates());
        goals.extend(service.map(|checks| ("the service answers clients".into(), &checks.steps[..], &[][..])));
        if !self.is_whole() && !goals.is_empty() {
            let goals = Vec::from_iter(goals.drain(..).map(|(goal, ..)| goal)).join(", and that ");
            self.line("");
            self.prose(0, &format!("Finally, verify that {goals}."));
        }
        for (goal, steps, nodes) in goals {
            self.line("");
            self.beside(&harmless(&format!("Finally, verify that {goal}")), "", Emphasis::Strong);
            self.steps(steps, nodes, true, true);
        }
        for address in plan.ipv4_addresses().into_iter().filter(|_| plan.closing.is_some()) {
            self.prose(2, &format!("If another node also has {address}, hawiz directs clients there by ARP."));
        }
    }

    fn stage(&mut self, number: Option<usize>, stage: &'a Stage) {
        let before = self.out.len();
        self.line("");
        let number = number.map(|number| format!("{number} {} ", self.marks.dot)).unwrap_or_default();
        let left = format!("{number}{}", harmless(&stage.title));
        self.beside(&left, &stage_note(stage, self.looks, self.marks.dot), Emphasis::Strong);
        if !stage.about.is_empty() {
            self.prose(2, &stage.about);
        }
        if self.is_whole() {
            self.preflight_lines(stage);
        }
        let is_whole = self.is_whole();
        for (look, _, purpose) in stage.preconditions().filter(|_| is_whole) {
            let word = if purpose == LookPurpose::When { "when" } else { "done" };
            let now = self.looks.and_then(|l| l.one(&stage.id, purpose)).map(|s| s.looked.answer);
            self.command(word, &source(&look.command), &look_note(look, &current_value(look, now)), 2);
        }
        let after_heading = self.out.len();
        if stage_skipped(stage, self.looks) {
            self.verbose_line(&format!("  {} the whole stage is skipped: its `when` is false", self.marks.dot));
        } else if stage_done(stage, self.looks) {
            self.tally.already += stage.steps.len();
            self.verbose_line(&format!("  {} the whole stage is already done", self.marks.already));
        } else {
            // A question about checks is not expected if its condition is false now.
            let condition = self.looks.and_then(|looks| looks.one(&stage.id, LookPurpose::When));
            let is_expected = condition.is_none_or(|it| it.looked.answer != LookAnswer::Unsettled);
            let is_decision = stage.gate != Gate::Open && !stage.steps.iter().any(Step::is_change) && is_expected;
            let lists_checks = is_decision || !self.has_changes || self.looks.is_none();
            self.steps(&stage.steps, &places(stage, self.looks), false, lists_checks);
        }
        if self.out.len() == after_heading && !is_whole {
            self.out.truncate(before);
        }
    }

    fn verbose_line(&mut self, text: &str) {
        if self.is_whole() {
            self.line(text);
        }
    }

    /// Steps in order. Without `-v` and `lists_checks`, checks that need no attention are only counted.
    pub(crate) fn steps(&mut self, steps: &'a [Step], of_stage: &[String], proof: bool, lists_checks: bool) {
        let states: Vec<StepStatus> = steps
            .iter()
            .map(|step| {
                let looks = if proof && self.looks.is_some_and(|l| l.one(&step.instance, LookPurpose::Proof).is_some())
                {
                    return proof_state(step, self.looks);
                } else {
                    self.looks
                };
                let s = dry_run_status(self.plan, step, looks, self.changed && !self.early.has(step));
                if !proof {
                    self.tally.count(step, &s, &mut self.changed);
                }
                s
            })
            .collect();
        match self.is_whole() {
            true => steps.iter().zip(&states).for_each(|(step, state)| self.step(step, state, of_stage)),
            false => self.overview(steps, &states, of_stage, lists_checks),
        }
    }

    /// Whether all commands are printed as they are sent. In a dry run, the first `-v` only adds lines to the overview.
    pub(crate) fn is_whole(&self) -> bool {
        self.style.verbose > i8::from(self.looks.is_some())
    }

    /// Names a value that is not known yet only where the step that provides it is shown too.
    fn words(&self, word: &Word) -> String {
        if self.is_whole() { title_with_names(word, self.plan, self.looks) } else { title(word, self.plan, self.looks) }
    }

    pub(crate) fn title(&mut self, state: &StepStatus, title: &str, right: &str) {
        let m = self.marks;
        let (mark, ink) = match state {
            StepStatus::Passed => (m.yes, Emphasis::Good),
            StepStatus::Refused => (m.no, Emphasis::Bad),
            StepStatus::Doubt(_) => (m.doubt, Emphasis::Doubt),
            StepStatus::Change => (m.change, Emphasis::Change),
            StepStatus::Already => (m.already, Emphasis::Good),
            StepStatus::NotYet | StepStatus::Skipped | StepStatus::Planned => (m.not_yet, Emphasis::Dim),
        };
        for (i, l) in with_right_note(&format!("  {mark} {title}"), right, self.style.width).into_iter().enumerate() {
            let text = match l.split_once(mark) {
                Some((lead, rest)) if i == 0 => format!("{lead}{}{rest}", self.style.paint(ink, mark)),
                _ => l,
            };
            self.line(&text);
        }
    }

    pub(crate) fn step(&mut self, step: &Step, state: &StepStatus, of_stage: &[String]) {
        let mut right: Vec<String> = vec![step_notes(step, terminal_note(self.plan, step))];
        let at = location(&step.place, self.looks);
        let nodes = if let StepKind::Check(c) = &step.what { c.looks.len() } else { 1 };
        if of_stage.len() > 1 && nodes < 2 {
            right.push(at);
        }
        match state {
            StepStatus::NotYet => right.push("during the run".to_string()),
            StepStatus::Skipped if self.looks.is_some_and(|looks| does_not_apply(step, looks)) => {
                right.push("not applicable".to_string())
            }
            StepStatus::Skipped if step.when.is_none() => right.push("there is no such unit".to_string()),
            StepStatus::Skipped => right.push("skipped: its `when` is false".to_string()),
            StepStatus::Doubt(why) => right.push(why.clone()),
            _ => {}
        }
        right.retain(|r| !r.is_empty());
        let mark = match (state, &step.what) {
            (StepStatus::Planned | StepStatus::NotYet, StepKind::Change(_) | StepKind::Manual(_)) => StepStatus::Change,
            _ => state.clone(),
        };
        let right = right.join(&format!(" {} ", self.marks.dot));
        self.title(&mark, &self.words(&step.title), &right);
        let quiet = matches!(state, StepStatus::Passed | StepStatus::Already | StepStatus::Skipped);
        if !step.about.is_empty() && !quiet {
            self.prose(4, &step.about);
        }
        self.evidence(step, step.show || matches!(state, StepStatus::Refused | StepStatus::Doubt(_)));
        if !self.is_whole() {
            return;
        }
        if let Some(when) = &step.when {
            self.look("when", when, step, LookPurpose::When);
        }
        match &step.what {
            StepKind::Check(c) => {
                for (i, (p, look)) in c.looks.iter().enumerate() {
                    let same = i > 0 && c.looks[i - 1].1.command.source() == look.command.source();
                    if c.looks.len() > 1 {
                        let on = format!("on {}", harmless(&location(p, self.looks)));
                        let node = node_name(p).unwrap_or_default().to_string();
                        let now = self
                            .looks
                            .and_then(|l| l.of(&step.instance, LookPurpose::Check).find(|s| s.looked.node == node))
                            .map(|s| s.looked.answer);
                        self.beside(&format!("    {on}"), &current_value(look, now), Emphasis::Dim);
                    }
                    if !same {
                        self.command("check", &source(&look.command), &look_note(look, ""), 4);
                        self.reads(&look.command);
                    }
                }
                if let Some(rule) = quorum_label(c) {
                    self.labelled("true", &rule);
                }
            }
            StepKind::Change(c) => {
                if let Some(done) = &c.done {
                    self.look("done?", done, step, LookPurpose::Before);
                }
                self.command("run", &source(&c.run), "", 4);
                self.reads(&c.run);
                if c.exits != [0] {
                    let all: Vec<String> = c.exits.iter().map(i32::to_string).collect();
                    self.labelled("exits", &format!("{} also mean success", all.join(", ")));
                }
                for v in &c.verify {
                    let right = look_note(v, &format!("up to {}", duration(step.within)));
                    self.command("verify", &source(&v.command), &right, 4);
                    self.reads(&v.command);
                }
                self.undo(&c.undo);
            }
            StepKind::Manual(m) => {
                if let Some(done) = &m.done {
                    self.look("done?", done, step, LookPurpose::Before);
                }
                self.labelled("do", &self.words(&m.text));
                if let Some(v) = &m.verify {
                    let right = look_note(v, &format!("up to {}", duration(step.within)));
                    self.command("verify", &source(&v.command), &right, 4);
                }
                self.undo(&m.undo);
            }
        }
        if !step.capture.is_empty() {
            let names: Vec<String> = step.capture.iter().map(|(n, _)| format!("${n}")).collect();
            self.labelled("gives", &format!("{} (the words of the first line)", names.join(" ")));
        }
    }

    /// Whether a check of the step has printed a note or a warning.
    pub(crate) fn has_remark(&self, step: &Step) -> bool {
        let looks = self.looks.iter().flat_map(|looks| PURPOSES.map(|purpose| looks.of(&step.instance, purpose)));
        looks.flatten().flat_map(|seen| seen.looked.lines()).any(crate::ui::notes::speaks)
    }

    /// The output of the step's checks; without `all`, only notes and warnings.
    pub(crate) fn evidence(&mut self, step: &Step, all: bool) {
        let Some(looks) = self.looks else { return };
        let is_shown = |line: &&str| all || crate::ui::notes::speaks(line);
        for p in PURPOSES {
            // `show` in the playbook asks for the whole output.
            let most = if step.show || !all { usize::MAX } else { 4 };
            for l in looks.of(&step.instance, p).flat_map(|s| s.looked.lines()).filter(is_shown).take(most) {
                if !all {
                    self.prose(4, l);
                    continue;
                }
                let text =
                    hawiz_core::escape::truncate(&harmless(l), self.style.width.saturating_sub(6), self.marks.more)
                        .into_owned();
                let text = format!("    | {text}");
                let text = self.style.paint(Emphasis::Dim, &text);
                self.line(&text);
            }
        }
    }

    fn look(&mut self, label: &str, look: &Look, step: &Step, purpose: LookPurpose) {
        let now = self.looks.and_then(|l| l.one(&step.instance, purpose)).map(|s| s.looked.answer);
        let right = match now {
            None if self.looks.is_some() => "now: not known yet".to_string(),
            now => current_value(look, now),
        };
        self.command(label, &source(&look.command), &look_note(look, &right), 4);
        self.reads(&look.command);
    }

    fn undo(&mut self, undo: &Undo) {
        match undo {
            Undo::Run(c) => {
                self.command("undo", &source(c), "", 4);
                self.reads(c);
                if c.wants.iter().any(|w| w.key == BEFORE_VAR) {
                    self.prose(4 + LABEL, &format!("(${BEFORE_VAR}: the output of the check before the change)"));
                }
            }
            Undo::Manual(text) => self.labelled("undo", &format!("by hand: {}", self.words(text))),
            Undo::None(why) => self.labelled("undo", &format!("none needed: {}", harmless(why))),
            Undo::NoReturn(why) => {
                self.labelled("undo", "none");
                for l in wrap_indented(&format!("    POINT OF NO RETURN: {}", harmless(why)), self.style.width) {
                    let text = self.style.paint(Emphasis::Bad, &l);
                    self.line(&text);
                }
            }
        }
    }

    /// The standard input, if there is one.
    fn reads(&mut self, command: &ShellCommand) {
        if let Some(text) = stdin(command) {
            self.command("stdin", &text, "", 4);
        }
    }

    fn labelled(&mut self, label: &str, text: &str) {
        let width = self.style.width.saturating_sub(4 + LABEL);
        for (i, l) in wrap(&escape_block(text), width).into_iter().enumerate() {
            let label = if i == 0 { label } else { "" };
            self.line(&format!("    {label:<LABEL$}{l}"));
        }
    }

    /// What the functions do that the printed commands call.
    fn meanings(&mut self) {
        let called = std::mem::take(&mut self.called);
        if called.is_empty() {
            return;
        }
        self.line("");
        self.table(
            "  Functions in these commands (their text: hawiz explain NAME)",
            called.iter().map(|(name, meaning)| (name.as_str(), meaning.to_string())),
        );
    }

    /// A command under its label, with a note at the right of its last line.
    pub(crate) fn command(&mut self, label: &str, text: &str, right: &str, indent: usize) {
        let plan = self.plan;
        for word in text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_') {
            let own = plan.descriptions.iter().find(|(name, _)| name == word).map(|(_, text)| text.as_str());
            let meaning = own.or_else(|| word.contains('_').then(|| catalog::meaning(word))?);
            if let Some(meaning) = meaning.filter(|_| !self.called.iter().any(|(name, _)| name == word)) {
                self.called.push((word.to_string(), meaning));
            }
        }
        let width = self.style.width;
        let pad = " ".repeat(indent);
        let mut lines = wrap_command(&exact(text), width.saturating_sub(indent + LABEL));
        if lines.is_empty() {
            lines.push(String::new());
        }
        let last = lines.len() - 1;
        for (i, l) in lines.iter().enumerate() {
            let label = if i == 0 { label } else { "" };
            let left = format!("{pad}{label:<LABEL$}{l}");
            let used = display_width(&left);
            if i < last || right.is_empty() {
                self.line(&left);
            } else if used + 2 + right.len() <= width {
                let gap = " ".repeat(width - used - right.len());
                let right = self.style.paint(Emphasis::Dim, right);
                self.line(&format!("{left}{gap}{right}"));
            } else {
                self.line(&left);
                self.line(&format!("{pad}{:<LABEL$}({right})", ""));
            }
        }
    }
}

/// The answer of the command itself: for a check with `not`, the opposite of the check's.
fn current_value(look: &Look, answer: Option<LookAnswer>) -> String {
    answer.map(|a| format!("now: {}", plain::answer(look.raw_answer(a)))).unwrap_or_default()
}

/// The note of a check: `must be no` where that is required, and the present answer.
fn look_note(look: &Look, now: &str) -> String {
    let parts = [if look.not { "must be no" } else { "" }, now];
    parts.into_iter().filter(|p| !p.is_empty()).collect::<Vec<_>>().join(", ")
}
