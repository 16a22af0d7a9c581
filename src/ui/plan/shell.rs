//! The plan as a script for `sh`: `--format sh`.
//!
//! Invariant: every command is printed byte for byte as the engine sends it ([`ShellCommand::source`]), in a subshell with
//! `set -eu` and without input. Nothing is wrapped. The order is that of a run: `when`, `done`, change, `done` again, `verify`.
//! [`super::shell_ending`] writes the final checks and the undo of temporary changes.
//!
//! The script is for a site where hawiz itself cannot run. Tests also run it, to compare a dry run with a real one.
//!
//! # Format
//!
//! A *part* is a sequence of steps on one node. A plan with one part is a script that runs as it is. If there are several,
//! `hawiz_part` selects one, so that no node runs the commands of another: `hawiz_part=2 sh FILE` on the node of part 2. A part
//! begins with `: "${name:?…}"` for each secret and each value from another part; the part that provides a value prints
//! `learnt: name=value`. The reader combines the answers of a check on several nodes, unless one node can refuse alone. Gates
//! are comments, and deadlines are ignored.
//!
//! Each part has hawiz's exit codes: 0; 4 nothing was changed; 6 something was changed; 7 a change cannot be checked at the
//! end; 8 optional steps failed, or a temporary change stays.

use super::effects::Effects;
use super::parts::{PartItem, PlanPart, done_of, for_commands, parts, sets_variables};
use super::printed_values::{PrintedValues, captures};
use crate::ui::labels::{
    TERMINAL, assignment, location, node_name, quorum_label, stage_note, stdin_as_printf, step_notes,
};
use hawiz_core::catalog::Library;
use hawiz_core::plan::{
    Check, ExitMeaning, Gate, Location, Look, OnFailure, Plan, Stage, Step, StepKind, TrueOn, Undo,
};
use hawiz_core::shell::{self, BEFORE_VAR, ShellCommand, StdinPart, Word, quote, variable_name};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The check that prints the facts of `hawiz_f`. A line that is no fact may be a part of a secret.
const FACTS_WITHOUT_SECRETS: &str = r#"hawiz_c() {
  hawiz_facts=$(hawiz_f) || return 126
  printf '%s\n' "$hawiz_facts" | awk -F '\t' '
    NF > 2 && $1 ~ /^(own|required|other|note)$/ { print; next }
    NF > 2 && $1 ~ /^(own|required|other|note) secret$/ { print $1 "\t" $2 "\t(not shown)"; next }
    NF { print "(a line that is no fact)"; wrong = 126 }
    END { exit wrong }'
}"#;

/// The shell functions that the parts call.
const PRELUDE: &str = include_str!("prelude.sh");

pub fn render(plan: &Plan) -> Vec<u8> {
    let parts = parts(plan);
    let of_parts = parts.iter().flat_map(|p| &p.items);
    let continued = of_parts.filter_map(|i| if let PartItem::Continued(n) = i { Some(*n) } else { None }).collect();
    let (known, effects, library) = (PrintedValues::from_plan(plan), Effects::of(plan), Library::read());
    let has_temporary = plan.steps().any(|step| step.temporary);
    let mut sh = ScriptWriter { plan, known, effects, library, has_temporary, continued, out: Vec::new() };
    sh.head(parts.len());
    let several = parts.len() > 1;
    (0..parts.len()).for_each(|at| sh.part(at, &parts));
    if several {
        sh.line("( exit \"${hawiz_status-0}\" )");
    }
    sh.out
}

pub(super) struct ScriptWriter<'a> {
    plan: &'a Plan,
    known: PrintedValues<'a>,
    pub(super) effects: Effects<'a>,
    library: Library,
    has_temporary: bool,
    /// Numbers of the stages that continue in another part than that of their condition.
    continued: BTreeSet<usize>,
    out: Vec<u8>,
}

impl<'a> ScriptWriter<'a> {
    pub(super) fn line(&mut self, text: &str) {
        self.out.extend_from_slice(text.as_bytes());
        self.out.push(b'\n');
    }
    pub(super) fn bytes(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }
    /// Writes a text as comments. None of its lines can become a command.
    pub(super) fn remark(&mut self, lead: &str, text: &[u8]) {
        for l in text.split(|b| *b == b'\n') {
            self.bytes(b"# ");
            self.bytes(lead.as_bytes());
            self.bytes(l);
            self.out.push(b'\n');
        }
    }

    fn head(&mut self, parts: usize) {
        let plan = self.plan;
        self.line("#!/bin/sh");
        self.remark("", format!("{}: {}", plan.heading(), plan.describe()).as_bytes());
        let digest = plan.digest.get(..12).unwrap_or(&plan.digest);
        self.remark("", format!("Printed by hawiz {}, plan {digest}.", plan.hawiz).as_bytes());
        if parts > 1 {
            let text = format!(
                "{parts} parts, to be run one after the other, each on its node: hawiz_part=1 sh FILE, then 2, …\n\
                 To paste instead: type hawiz_part=1, paste all, and so on. Without hawiz_part nothing runs.\n\
                 Where one says \"learnt: name=value\", set that for the parts after it: name=value hawiz_part=2 sh FILE"
            );
            self.remark("", text.as_bytes());
        }
        self.remark(
            "",
            b"Each step: check, change, check again. Stops at the first failure; your shell is not changed.",
        );
        self.remark("", b"Gates are comments: read them. Deadlines are ignored here.");
        if plan.steps().any(|step| step.with_previous) {
            self.remark("", b"Changes that a run starts at the same time run one after the other here.");
        }
        if parts > 1 {
            self.bytes(PRELUDE.as_bytes());
        }
    }

    fn part(&mut self, at: usize, parts: &[PlanPart<'a>]) {
        let (plan, part, number, several) = (self.plan, &parts[at], at + 1, parts.len() > 1);
        let on = location(part.place, None);
        let as_root = node_name(part.place).and_then(|n| plan.node(n)).and_then(|n| n.become_root.clone());
        let user = match (&as_root, part.place) {
            (Some(how), _) => format!(", as root ({how})"),
            (None, Location::Here) => ", as yourself".to_string(),
            _ => String::new(),
        };
        self.line("");
        self.remark("", format!("--- on {on}{user}: paste there").as_bytes());
        let changes = || part.items.iter().filter_map(|i| if let PartItem::Step(step) = i { Some(step) } else { None });
        if changes().any(|step| step.if_reachable) && changes().all(|step| step.if_reachable) {
            self.remark("", b"If the node does not answer, leave this part out, and run it when the node is back.");
        }
        if several {
            self.line(&format!("if [ \"${{hawiz_part-}}\" = {number} ]; then"));
        }
        self.line("(");
        self.required_values(part);
        self.line("cd /");
        self.line("LC_ALL=C; export LC_ALL");
        for (name, value) in &plan.env {
            self.line(&format!("{}; export {name}", assignment(name, &value.0)));
        }
        if !several {
            self.bytes(PRELUDE.as_bytes());
        }
        let mut used: BTreeSet<&str> = BTreeSet::new();
        let mut switches = false;
        let mut called = |c: &'a ShellCommand| {
            used.extend(c.functions.iter().map(String::as_str));
            switches |= c.user.is_some();
        };
        for item in &part.items {
            match item {
                PartItem::Step(step) => step.for_commands(&mut called),
                item => for_commands(item, &mut called),
            }
        }
        if switches {
            self.bytes(shell::RUN_AS.as_bytes());
        }
        let used = plan.functions.iter().filter(|(name, _)| used.contains(name.as_str()));
        let (of_library, own): (Vec<_>, Vec<_>) = used.partition(|(name, _)| self.library.has(name));
        of_library.iter().for_each(|(name, body)| self.bytes(&shell::function_definition(name, body)));
        // As in a run, only the playbook's scripts see its functions. One may have the name of a program.
        if !own.is_empty() {
            self.line("hawiz_functions() {");
            own.iter().for_each(|(name, body)| self.bytes(&shell::function_definition(name, body)));
            self.line("}");
        }
        if self.has_temporary {
            self.announce_temporary_changes(at, parts);
        }
        self.line("hawiz_begin");
        let provided: BTreeSet<String> = part.items.iter().flat_map(sets_variables).collect();
        // The heading of the undos stands before the first one.
        let first_undo = part.items.iter().position(|item| matches!(item, PartItem::Undo(_)));
        let undos = first_undo.map_or(part.items.len(), |at| at.saturating_sub(1));
        part.items[..undos].iter().for_each(|item| self.item(item, &provided));
        self.final_checks(part);
        part.items[undos..].iter().for_each(|item| self.item(item, &provided));
        self.line("hawiz_end");
        self.line(")");
        if several {
            self.line("hawiz_status=$?");
            self.line("fi");
        }
    }

    /// Requires the secrets and the values from other parts.
    fn required_values(&mut self, part: &PlanPart<'_>) {
        let mut secrets: BTreeSet<&str> = BTreeSet::new();
        let mut outputs: BTreeSet<(&str, String)> = BTreeSet::new();
        // By name: the source, and the stage that continues here, if no other one needs the value. That stage may be skipped.
        let mut required: BTreeMap<String, (String, Option<usize>)> = BTreeMap::new();
        let mut within = None;
        let mut by_node: BTreeSet<String> = BTreeSet::new();
        let mut provided: BTreeSet<String> = BTreeSet::new();
        for item in &part.items {
            match item {
                PartItem::Continued(number) => within = Some(*number),
                PartItem::Stage(..) | PartItem::Heading(_) => within = None,
                _ => {}
            }
            for_commands(item, |c| {
                for part in c.stdin.iter().flat_map(|s| &s.0) {
                    if let StdinPart::Secret(s) = part {
                        secrets.insert(s);
                    }
                    if let StdinPart::Output { name, node, command } = part {
                        let text = command.text.to_display();
                        let last = text.lines().last().unwrap_or_default();
                        outputs.insert((name, format!("output of {last} on {node}")));
                    }
                }
                for w in c.wants.iter().filter(|w| w.key != BEFORE_VAR) {
                    for name in self.known.values_to_note(w).into_iter().filter(|name| !provided.contains(name)) {
                        let from = self.known.where_from(&name, w);
                        let by = &mut required.entry(name).or_insert((from, within)).1;
                        *by = by.filter(|by| within == Some(*by));
                    }
                    if let Some((role, values)) =
                        self.known.variable_by_node(w).filter(|(role, _)| !provided.contains(role))
                    {
                        let values = values.into_iter().filter(|(_, name)| !provided.contains(name));
                        let case = |(node, name): (&str, String)| {
                            format!(" {node}) {} ;;", require_values(&name, &self.known.where_from(&name, w)))
                        };
                        let cases: String = values.map(case).collect();
                        by_node.extend((!cases.is_empty()).then(|| format!("case ${role} in{cases} esac")));
                    }
                }
            });
            provided.extend(sets_variables(item));
        }
        for s in secrets {
            self.line(&require_values(s, "secret"));
        }
        for (name, what) in outputs {
            self.line(&require_values(name, &what));
        }
        for (name, (from, within)) in required {
            let unless = within.map(|n| format!("[ \"${{hawiz_stage_{n}-}}\" = no ] || ")).unwrap_or_default();
            self.line(&format!("{unless}{}", require_values(&name, &from)));
        }
        by_node.iter().for_each(|line| self.line(line));
    }

    fn item(&mut self, item: &PartItem<'_>, provided: &BTreeSet<String>) {
        match item {
            PartItem::Remark(text) => {
                self.line("");
                self.remark("", text.as_bytes());
            }
            PartItem::Heading(text) => {
                self.line("");
                self.remark("", text.as_bytes());
                self.line("hawiz_stage_go=yes");
            }
            PartItem::Guard(step, guard, may_come) => {
                self.function("hawiz_c", &guard.command, "</dev/null");
                let (done, _) = self.looks(done_of(step), std::iter::empty());
                self.bytes(format!("hawiz_guard {done} {} ", if *may_come { "no" } else { "unsettled" }).as_bytes());
                self.bytes(&text_with_values(&step.title));
                self.line("");
            }
            PartItem::Undo(step) => {
                self.define_undo(step);
                self.line(&format!("hawiz_undo_{}", self.effects.number(step)));
            }
            PartItem::Stage(number, stage) => self.stage(*number, stage),
            PartItem::Continued(number) => {
                self.line("");
                let name = format!("hawiz_stage_{number}");
                self.line(&require_values(&name, &format!("yes or no: is stage {number} still to be done")));
                self.line(&format!("hawiz_continued \"${name}\""));
            }
            PartItem::Step(step) => self.step(step, provided),
            PartItem::Report(step, check, at, look) => {
                self.begin(step, provided);
                if let Some(rule) = quorum_label(check) {
                    self.remark("", format!("several nodes decide: must be true {rule}").as_bytes());
                }
                match check.comparison {
                    Some(_) => {
                        self.function("hawiz_f", &look.command, "</dev/null");
                        self.line(FACTS_WITHOUT_SECRETS);
                    }
                    None => self.function("hawiz_c", &look.command, "</dev/null"),
                }
                let expected = match check.true_on {
                    TrueOn::All => "yes",
                    TrueOn::None => "no",
                    TrueOn::One | TrueOn::Any | TrueOn::Majority => "settled",
                };
                let here = |(name, of): (String, Option<&str>)| {
                    let is_provided = of.is_none() || of == node_name(at);
                    is_provided.then(|| format!(" {name}"))
                };
                let names: String = captures(step).into_iter().filter_map(here).collect();
                let (within, every) = (seconds(step.within), poll_seconds(step));
                self.line(&format!("hawiz_report {} {within} {every} {expected}{names}", exit_meaning(look)));
                self.assign_role(check, at);
            }
        }
    }

    fn stage(&mut self, number: usize, stage: &Stage) {
        self.line("");
        let note = stage_note(stage, None, "·");
        self.remark("", format!("=== {number} · {}   {note}", stage.title).as_bytes());
        if !stage.about.is_empty() {
            self.remark("    ", stage.about.trim_end().as_bytes());
        }
        match &stage.gate {
            Gate::Open => {}
            Gate::Ask => self.remark("gate: ", b"continue?"),
            Gate::Type(word) => self.remark("gate: ", format!("continue? the answer is: {word}").as_bytes()),
        }
        self.out.extend_from_slice(b"hawiz_stage ");
        self.bytes(&quote(stage.title.as_bytes()));
        self.out.push(b'\n');
        if let Some(when) = &stage.when {
            self.function("hawiz_w", &when.command, "</dev/null");
            self.line(&format!("hawiz_when {} 0 1", exit_meaning(when)));
            self.line("hawiz_stage_go=$hawiz_go");
        }
        if let Some(done) = &stage.done {
            self.function("hawiz_d", &done.command, "</dev/null");
            self.line(&format!("hawiz_stage_done {}", exit_meaning(done)));
            self.line("hawiz_stage_go=$hawiz_go");
        }
        if self.continued.contains(&number) {
            self.line(&format!("hawiz_say \"   learnt: hawiz_stage_{number}=$hawiz_go\""));
        }
    }

    fn begin(&mut self, step: &Step, provided: &BTreeSet<String>) {
        self.line("");
        let notes = step_notes(step, TERMINAL);
        if !notes.is_empty() {
            self.remark("", notes.as_bytes());
        }
        self.bytes(format!("hawiz_step {} ", on_failure(step)).as_bytes());
        self.bytes(&text_with_values(&step.title));
        let needs: BTreeSet<String> = step
            .runtime_vars()
            .iter()
            .flat_map(|w| self.known.values_to_note(w))
            .filter(|v| provided.contains(v))
            .collect();
        for name in needs {
            self.bytes(format!(" {name}").as_bytes());
        }
        self.out.push(b'\n');
        for number in step.implied_by.as_ref().map(|id| self.effects.implying(id)).unwrap_or_default() {
            self.line(&format!("hawiz_implied {number}"));
        }
        if let Some(when) = &step.when {
            self.function("hawiz_w", &when.command, "</dev/null");
            self.line(&format!("hawiz_when {} {} {}", exit_meaning(when), seconds(step.within), poll_seconds(step)));
        }
    }

    fn step(&mut self, step: &Step, provided: &BTreeSet<String>) {
        self.begin(step, provided);
        let names: String = step.capture.iter().map(|(_, key)| format!(" {}", variable_name(key))).collect();
        let (within, every) = (seconds(step.within), poll_seconds(step));
        match &step.what {
            StepKind::Check(check) => {
                let Some((_, look)) = check.looks.first() else { return };
                self.function("hawiz_c", &look.command, "</dev/null");
                self.line(&format!("hawiz_check {} {within} {every}{names}", exit_meaning(look)));
                if step.show {
                    self.line("hawiz_show");
                }
                self.assign_role(check, &step.place);
            }
            StepKind::Change(c) => {
                if step.temporary {
                    self.define_undo(step);
                    self.line(&format!("hawiz_temporary={}", self.effects.number(step)));
                }
                let (done, verify) = self.looks(c.done.as_ref(), c.verify.iter());
                self.function("hawiz_r", &c.run, if c.tty { "</dev/tty" } else { "</dev/null" });
                let exits: Vec<String> = c.exits.iter().map(i32::to_string).collect();
                let (tries, wait) = (step.tries, seconds(step.wait));
                self.undo(&c.undo);
                let exits = exits.join(" ");
                if tries > 1 && !c.kind.is_script() {
                    self.line(&format!("hawiz_final={}", hawiz_core::catalog::NO_RETRY));
                }
                self.line(&format!("hawiz_change {done} '{verify}' {within} {every} {tries} {wait} '{exits}'{names}"));
            }
            StepKind::Manual(m) => {
                let (done, verify) = self.looks(m.done.as_ref(), m.verify.iter());
                self.undo(&m.undo);
                self.bytes(format!("hawiz_manual {done} '{verify}' {within} {every} ").as_bytes());
                self.bytes(&text_with_values(&m.text));
                self.line(&names);
            }
        }
        if step.is_change() {
            self.after_change(step);
        }
    }

    /// Keeps the result of a change for later steps, and tells which temporary changes it has ended.
    fn after_change(&mut self, step: &Step) {
        let number = self.effects.number(step);
        self.line(&format!("hawiz_result_{number}=$hawiz_result"));
        if !self.effects.implying(&step.id).is_empty() {
            self.line(&format!("hawiz_time_{number}=$(date +%s)"));
        }
        for number in self.effects.ended_by(step) {
            self.line(&format!("hawiz_reversed {number}"));
        }
    }

    /// Assigns a role to the node if the check is true there.
    fn assign_role(&mut self, check: &Check, at: &Location) {
        if let Some(role) = &check.role {
            let node = quote(node_name(at).unwrap_or("here").as_bytes());
            self.line(&format!("hawiz_found {} {}", variable_name(role), String::from_utf8_lossy(&node)));
        }
    }

    /// Defines the checks of a change. Returns how their exit codes are read.
    pub(super) fn looks<'l>(
        &mut self,
        done: Option<&Look>,
        verify: impl Iterator<Item = &'l Look>,
    ) -> (String, String) {
        if let Some(done) = done {
            self.function("hawiz_d", &done.command, "</dev/null");
        }
        let mut all = Vec::new();
        for (i, v) in verify.enumerate() {
            self.function(&format!("hawiz_v{}", i + 1), &v.command, "</dev/null");
            all.push(exit_meaning(v));
        }
        (done.map_or("-".to_string(), exit_meaning), all.join(" "))
    }

    fn undo(&mut self, undo: &Undo) {
        match undo {
            Undo::Run(c) => {
                if needs_before(c) {
                    self.remark(
                        "undo ",
                        format!("(${BEFORE_VAR}: the output of the check before the change):").as_bytes(),
                    );
                }
                let mut text = c.source();
                while text.last() == Some(&b'\n') {
                    text.pop();
                }
                self.remark("undo  ", &text);
            }
            Undo::Manual(text) => self.remark("undo  ", format!("by hand: {}", text.render()).as_bytes()),
            Undo::None(why) => self.remark("undo  ", format!("none needed: {why}").as_bytes()),
            Undo::NoReturn(why) => self.remark("", format!("POINT OF NO RETURN: {why}").as_bytes()),
        }
    }

    /// Defines a command as a function with its own subshell and input.
    pub(super) fn function(&mut self, name: &str, command: &ShellCommand, input: &str) {
        self.bytes(format!("{name}() {{ ").as_bytes());
        let value = |n: &str| {
            let bound = command.binds.iter().find(|(name, _)| name == n);
            match bound {
                Some((_, value)) => quote(&value.0),
                None => format!("\"${n}\"").into_bytes(),
            }
        };
        let known = self.known.assigned(command);
        if let Some(input) = stdin_as_printf(command, value) {
            if !known.is_empty() {
                self.out.push(b'\n');
                self.bytes(&known);
            }
            self.bytes(&input);
            self.bytes(b" | ");
        }
        self.line("(");
        self.line("set -eu");
        self.bytes(&known);
        if needs_before(command) {
            self.line(&format!("{BEFORE_VAR}=${{hawiz_was:+$hawiz_was$hawiz_newline}}"));
        }
        if command.user.is_none() && command.functions.iter().any(|name| !self.library.has(name)) {
            self.line("hawiz_functions");
        }
        match command.switched(&self.plan.env, &self.plan.functions) {
            Some(text) => self.bytes(&text),
            None => self.bytes(&command.source()),
        }
        if self.out.last() != Some(&b'\n') {
            self.out.push(b'\n');
        }
        let end = if command.stdin.is_some() { "); }".to_string() } else { format!(") {input}; }}") };
        self.line(&end);
    }
}

pub(super) fn needs_before(command: &ShellCommand) -> bool {
    command.wants.iter().any(|want| want.key == BEFORE_VAR)
}

pub(super) fn on_failure(step: &Step) -> &'static str {
    match step.on_failure {
        OnFailure::Stop => "stop",
        OnFailure::Ask => "ask",
        OnFailure::Continue => "continue",
    }
}

/// A text for the reader, with the values that are known by then. Others are shown as `$name`.
pub(super) fn text_with_values(text: &Word) -> Vec<u8> {
    let (mut out, mut plain) = (Vec::new(), Vec::new());
    for part in &text.0 {
        match part {
            shell::WordPart::Text(text) => plain.extend_from_slice(&text.0),
            shell::WordPart::Name(key) => {
                if !plain.is_empty() {
                    out.extend(quote(&std::mem::take(&mut plain)));
                }
                let name = variable_name(key);
                out.extend(format!("\"${{{name}-\\${name}}}\"").into_bytes());
            }
        }
    }
    if !plain.is_empty() || out.is_empty() {
        out.extend(quote(&plain));
    }
    out
}

/// A line that ends the part if a value is not set, with a description of the value.
fn require_values(name: &str, what: &str) -> String {
    let safe = |c: char| c.is_alphanumeric() || " /@[]=._:,-".contains(c);
    let what: String = what.chars().map(|c| if safe(c) { c } else { '_' }).collect();
    format!(": \"${{{name}:?{what}}}\"")
}

pub(super) fn exit_meaning(look: &Look) -> String {
    let how = match look.reading {
        ExitMeaning::Script | ExitMeaning::Facts => "script",
        ExitMeaning::Catalog => "catalog",
    };
    format!("{how}:{}", if look.not { "not" } else { "plain" })
}

/// Whole seconds, rounded up, because POSIX `sleep` accepts no fractions.
pub(super) fn seconds(d: Duration) -> u64 {
    d.as_secs() + u64::from(d.subsec_nanos() > 0)
}

pub(super) fn poll_seconds(step: &Step) -> u64 {
    seconds(step.every).max(1)
}
