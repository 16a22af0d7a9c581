//! Says what has changed since an answers file was written.
//!
//! The file has only digests. They tell which kinds of decision differ. The earlier commands are known only if a run with that digest
//! is recorded on this machine; otherwise the present ones are shown.

use crate::cli::GlobalArgs;
use crate::prompt::answers::recorded_digest;
use crate::ui::Style;
use crate::ui::layout::wrap_indented;
use crate::ui::plan::stage_commands;
use hawiz_core::digest::{self, Part};
use hawiz_core::escape::escape_line;
use hawiz_core::plan::{Gate, Plan, Stage, Step, StepKind, Undo};
use hawiz_core::shell::{ShellCommand, StdinPart};
use hawiz_journal::journal::{self, Journal, System};
use hawiz_playbook::site::AnswersFile;
use std::collections::BTreeSet;

/// So many of the newest runs are searched for an earlier plan.
const MOST_RUNS: usize = 100;

/// Begins the name of the section with the keys of a step. It is shown only for a step that both plans have.
const KEYS: &str = "keys of ";

/// A part of a plan that is compared: its name and its lines.
type Section = (String, Vec<String>);

pub(super) fn describe(common: &GlobalArgs, plan: &Plan, answers: &AnswersFile, style: &Style) -> String {
    let earlier = recorded_plans(common, plan);
    let text = |text: String| wrap_indented(&escape_line(&text), style.width).join("\n") + "\n";
    let mut out = String::new();
    let mut shown = BTreeSet::new();
    for stage in plan.stages.iter().filter(|stage| stage.gate != Gate::Open) {
        let Some(old) = recorded_digest(answers, &stage.id) else { continue };
        if stage.has_digest(old) {
            out += &text(format!("gate {}: unchanged", stage.id));
            continue;
        }
        out += &text(format!("gate {}: {}", stage.id, summary(old, stage.answers_digest())));
        let found = earlier.iter().find_map(|(run, plan)| {
            Some((run, plan, plan.stages.iter().find(|s| s.id == stage.id && s.has_digest(old))?))
        });
        match found {
            Some((run, old_plan, old_stage)) => {
                out += &text(format!("  compared with run {run}:"));
                out += &differences(&sections(old_plan, [old_stage]), &sections(plan, [stage]), &mut shown);
            }
            None => {
                out += &text("  no recorded run has the earlier commands; the current ones are:".into());
                out += &format!("\n{}", stage_commands(plan, stage, style));
            }
        }
        out.push('\n');
    }
    match &answers.plan {
        Some(old) if plan.has_digest(old) => out += "plan: unchanged\n",
        Some(old) => {
            out += &text(format!("plan: {}", summary(old, plan.answers_digest())));
            match earlier.iter().find(|(_, plan)| plan.has_digest(old)) {
                Some((run, old)) => {
                    out += &text(format!("  compared with run {run}, besides what is shown above:"));
                    let (old, new) = (plan_sections(old), plan_sections(plan));
                    out += &differences(&old, &new, &mut shown);
                }
                None => {
                    let why = "  no recorded run has the earlier plan; the digest also covers the stages without a \
                               gate, the proof and the logins. `hawiz plan` prints all of it";
                    out += &text(why.into());
                }
            }
        }
        None => {}
    }
    out + "\n"
}

fn summary(old: &str, new: &str) -> String {
    let name = |part| match part {
        Part::Nodes => "nodes",
        Part::Values => "inputs or parameters",
        Part::Steps => "steps",
        Part::Scripts => "your own scripts",
    };
    let parts: Vec<&str> = digest::changed_parts(old, new).into_iter().map(name).collect();
    let parts = if parts.is_empty() { String::new() } else { format!(": {}", parts.join(", ")) };
    format!("changed{parts} (was {old})")
}

/// The plans of earlier runs, those of this system first. Runs that cannot be read are left out: they only add details.
fn recorded_plans(common: &GlobalArgs, plan: &Plan) -> Vec<(String, Plan)> {
    let Ok(state) = common.state_dir() else { return Vec::new() };
    let mut runs = journal::runs(&state).unwrap_or_default();
    // The nodes may be what has changed, so the runs of other systems count too.
    let system = System::of(plan);
    runs.sort_by_key(|run| (!run.system.belongs_to(&system), run.procedure != plan.procedure));
    let mut plans = Vec::new();
    for run in runs.into_iter().take(MOST_RUNS) {
        let Ok((mut plan, _)) = Journal::load(&state, &run.id) else { continue };
        let instead = plan.failover.as_mut().and_then(|failover| failover.instead.take());
        plans.extend([plan].into_iter().chain(instead.map(|plan| *plan)).map(|plan| (run.id.clone(), plan)));
    }
    plans
}

fn plan_sections(plan: &Plan) -> Vec<Section> {
    let proofs = plan.proof.iter().chain(&plan.closing).chain(&plan.alive).chain(&plan.standby);
    let proofs = Stage::new("", "", Gate::Open, proofs.flat_map(|proof| proof.steps.clone()).collect());
    sections(plan, plan.stages.iter().chain([&proofs]))
}

/// The stages with all that they depend on, as text.
fn sections<'p>(plan: &Plan, stages: impl IntoIterator<Item = &'p Stage>) -> Vec<Section> {
    let lines = |text: String| text.lines().map(|line| line.trim_end().to_string()).collect::<Vec<_>>();
    let mut all: Vec<Section> = vec![("procedure".into(), vec![plan.describe()])];
    all.extend(plan.nodes.iter().map(|node| (format!("node {}", node.name), fields(node))));
    all.extend(plan.inputs.iter().map(|(name, value)| (format!("input {name}"), lines(value.to_display()))));
    all.extend(plan.env.iter().map(|(name, value)| (format!("env {name}"), lines(value.to_display()))));
    let mut called = BTreeSet::new();
    for stage in stages {
        stage.for_commands(|command| called.extend(&*command.functions));
        let conditions = stage.preconditions().flat_map(|(look, ..)| command_lines(&look.command));
        all.push((format!("conditions of {}", stage.id), conditions.collect()));
        for step in &stage.steps {
            all.push((format!("step {}", step.instance), step_lines(step)));
            all.push((format!("{KEYS}{}", step.instance), step_keys(step)));
        }
    }
    let functions = plan.functions.iter().filter(|(name, _)| called.contains(name));
    all.extend(functions.map(|(name, body)| (format!("function {name}"), lines(body.to_display()))));
    all.retain(|(_, lines)| !lines.is_empty());
    all
}

fn command_lines(command: &ShellCommand) -> Vec<String> {
    let mut lines: Vec<String> = String::from_utf8_lossy(&command.source()).lines().map(String::from).collect();
    let text = |part: &StdinPart| match part {
        StdinPart::Text(text) => text.to_display(),
        StdinPart::Name(name) | StdinPart::Secret(name) | StdinPart::Output { name, .. } => format!("{{{name}}}"),
    };
    let stdin: String = command.stdin.iter().flat_map(|stdin| &stdin.0).map(text).collect();
    lines.extend(stdin.lines().map(|line| format!("stdin: {line}")));
    lines
}

fn step_lines(step: &Step) -> Vec<String> {
    let mut lines = vec![step.title.render()];
    if let StepKind::Manual(manual) = &step.what {
        lines.extend(manual.text.render().lines().map(String::from));
    }
    step.for_commands(|command| lines.extend(command_lines(command)));
    if let Some(Undo::Manual(text)) = step.undo() {
        lines.extend(text.render().lines().map(|line| format!("undo: {line}")));
    }
    lines
}

/// The keys of a step, such as its time limits.
fn step_keys(step: &Step) -> Vec<String> {
    let shown_otherwise = ["id ", "instance ", "items ", "title ", "about ", "place ", "what ", "when "];
    fields(step).into_iter().filter(|line| !shown_otherwise.iter().any(|name| line.starts_with(name))).collect()
}

/// The fields of a step or a node, one a line.
fn fields(data: &impl serde::Serialize) -> Vec<String> {
    let Ok(serde_json::Value::Object(fields)) = serde_json::to_value(data) else { return Vec::new() };
    fields.into_iter().map(|(name, value)| format!("{name} = {value}")).collect()
}

/// The lines of `one` that `other` does not have as often.
fn only_in<'l>(one: &'l [String], other: &[String]) -> Vec<&'l String> {
    let mut other: Vec<&String> = other.iter().collect();
    let mut is_missing = |line: &&String| other.iter().position(|o| o == line).map(|at| other.remove(at)).is_none();
    one.iter().filter(|line| is_missing(line)).collect()
}

/// Lists what is new, changed and removed. `shown`: the changes that were printed before; they are not repeated.
fn differences(old: &[Section], new: &[Section], shown: &mut BTreeSet<String>) -> String {
    let find = |all: &'_ [Section], name: &str| all.iter().find(|(known, _)| known == name).map(|(_, l)| l.clone());
    let removed = old.iter().filter(|(name, _)| find(new, name).is_none());
    let mut out = String::new();
    for (name, _) in new.iter().chain(removed) {
        let (word, before, after) = match (find(old, name), find(new, name)) {
            (Some(before), Some(after)) if before == after => continue,
            (Some(before), Some(after)) => ("changed", before, after),
            (None, _) | (_, None) if name.starts_with(KEYS) => continue,
            (None, after) => ("new", Vec::new(), after.unwrap_or_default()),
            (_, None) => ("removed", Vec::new(), Vec::new()),
        };
        let (gone, added) = (only_in(&before, &after), only_in(&after, &before));
        let word =
            if word == "changed" && gone.is_empty() && added.is_empty() { "lines in another order" } else { word };
        let mut text = format!("  {}: {word}\n", escape_line(name));
        for (sign, lines) in [('-', gone), ('+', added)] {
            text.extend(lines.iter().map(|line| format!("    {sign} {}\n", escape_line(line.trim()))));
        }
        if shown.insert(text.clone()) {
            out += &text;
        }
    }
    if out.is_empty() { "  no other command differs\n".into() } else { out }
}
