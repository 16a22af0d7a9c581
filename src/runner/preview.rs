//! One question for the runs of a procedure on several nodes: all obstacles and all changes come first.
//!
//! Invariant: only looks are sent. Each run still makes its own checks.

use crate::cli::{GlobalArgs, RunArgs};
use crate::console::{color_mode, ends_with, is_interactive, print, verbosity};
use crate::load::System;
use crate::prompt::terminal::Terminal;
use crate::runner::answer_flags::parse_overrides;
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::{readiness, reading::Reading};
use crate::ui::Style;
use crate::ui::bookkeeping::lacks_unit;
use crate::ui::labels::title;
use crate::ui::layout::wrap_indented;
use crate::ui::plan::status::{StepStatus, step_status};
use crate::ui::short::Known;
use anyhow::Context;
use hawiz_control::certainty::Certainty;
use hawiz_control::refusals::{node_refusals, of_neighbours, refusals};
use hawiz_control::setup::{ListedChange, Preview};
use hawiz_core::escape::escape_line;
use hawiz_core::plan::{LookAnswer, LookPurpose, Plan, Procedure, Step, StepKind};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_engine::inspect::{InspectOptions, Inspection};
use hawiz_nodes::session::Fleet;

/// A check with this id warns if a later script will restart the server.
const RESTART_CHECK: &str = "restart";

/// Checks what a procedure would do on each of these nodes.
pub(crate) fn of_nodes(
    system: &System,
    procedure: Procedure,
    nodes: &[String],
    args: &RunArgs,
) -> Result<Vec<Preview>, Fatal> {
    let reading = Reading::new(&system.common, None, true)?;
    // The plans have many checks in common, and need only one login to each node.
    let (mut shared, mut previews) = (None, Vec::new());
    for node in nodes {
        let loaded = system.files()?.load_plan(procedure.clone(), Some(node.clone()), None)?;
        let fleet = match &mut shared {
            Some(fleet) => fleet,
            None => shared.insert(reading.prepare(readiness::read_only_fleet(&system.common, &loaded)?)),
        };
        previews.push(of_node(&loaded.plan, node, (reading, fleet), args)?);
    }
    Ok(previews)
}

fn of_node(
    plan: &Plan,
    node: &str,
    (reading, fleet): (Reading, &mut Fleet<LoginPrompter>),
    args: &RunArgs,
) -> Result<Preview, Fatal> {
    let overrides = parse_overrides(&args.answer.overrides)?;
    let inspection = reading.inspect_with(plan, fleet, InspectOptions { overrides: &overrides, ..Default::default() });
    let mut obstacles = node_refusals(plan, &inspection, &mut readiness::nodes(fleet));
    // The checks of a silent node add nothing.
    if obstacles.is_empty() {
        obstacles = refusals(plan, &inspection);
    }
    let (conflicts, mut warnings) = of_neighbours(plan, &inspection, &mut readiness::nodes(fleet));
    let is_of_script = |text: &&String| plan.doubtful_scripts.iter().any(|script| text.starts_with(&script.name));
    warnings.extend(inspection.warned.iter().filter(is_of_script).chain(&inspection.cut_connections).cloned());
    obstacles.extend(conflicts.into_iter().chain(readiness::lock_holder(plan, &inspection, fleet, None).0));
    let seen = readiness::observations(&inspection, fleet, plan);
    let is_unwanted = |id: &String| {
        inspection.looks.iter().any(|l| l.step == *id && l.purpose == LookPurpose::When && l.answer == LookAnswer::No)
    };
    let late_obstacles = late_obstacles(plan, &inspection);
    let mut preview = Preview { node: node.into(), obstacles, late_obstacles, warnings, ..Preview::default() };
    let refusing = inspection.looks.iter().filter(|look| inspection.refusing_steps.values().any(|it| *it == look.step));
    preview.causes.extend(refusing.map(|look| look.evidence.clone()));
    // The setup of an earlier node will change the values that this one reads.
    let has_final_values = !is_waiting(plan, &inspection);
    let stages = plan.stages.iter().filter(|stage| !inspection.skipped.contains_key(&stage.id));
    for (stage, step) in stages.flat_map(|stage| stage.steps.iter().map(move |step| (stage, step))) {
        let said = inspection.looks.iter().filter(|look| look.step == step.instance && !step.is_change());
        for warning in said.flat_map(|look| look.warnings()) {
            preview.interrupts_service |= step.id.rsplit('/').next() == Some(RESTART_CHECK);
            preview.warnings.push(warning.into());
        }
        let status = step_status(step, Some(&seen), !preview.changes.is_empty());
        let is_due = !matches!(status, StepStatus::Already | StepStatus::Skipped);
        if step.is_change() && is_due && !lacks_unit(plan, step, Some(&seen)) {
            let is_likely = !is_unwanted(&stage.id) && !is_unwanted(&step.instance);
            // A change that is skipped now runs only after its values have changed.
            let is_final = is_likely && (has_final_values || step.runtime_vars().into_iter().next().is_none());
            let title = title(&step.title, plan, is_final.then_some(&seen));
            let command = Known::new(plan, step, Some(&seen)).change(step).filter(|_| is_final);
            let before = seen.one(&step.instance, LookPurpose::Before).map(|look| &look.looked);
            let is_lacking = before.filter(|look| look.answer == LookAnswer::No);
            let has_check = matches!(&step.what, StepKind::Change(change) if change.done.is_some());
            let is_open = step.when.is_some() && seen.one(&step.instance, LookPurpose::When).is_none();
            let certainty = match is_likely {
                true if is_lacking.is_some() || !has_check && !is_open => Certainty::Certain,
                true => Certainty::IfNeeded,
                false => Certainty::IfApplicable,
            };
            preview.changes.push(ListedChange { title, command, certainty });
            preview.is_needed |= is_likely && is_lacking.is_some_and(|look| look.node == node);
            let is_done_for_now = [&stage.id, &step.instance].into_iter().any(|id| seen.is_done_for_now(id));
            preview.stops |= is_likely && !is_done_for_now && stops_something(step);
            preview.interrupts_service |= is_likely && !is_done_for_now && plan.interrupts_service(step);
        }
    }
    Ok(preview)
}

/// While such a check is false, the values that a guard reads are not yet those of the run either.
fn late_obstacles(plan: &Plan, inspection: &Inspection) -> Vec<String> {
    let with_step = |(why, instance): (&String, &String)| {
        Some((why.clone(), plan.steps().find(|step| step.instance == *instance)?))
    };
    let mut all = Vec::from_iter(inspection.refusing_steps.iter().filter_map(with_step));
    let is_waiting = is_waiting(plan, inspection);
    all.retain(|(_, step)| {
        is_late_check(step) || is_waiting && step.is_change() && step.runtime_vars().into_iter().next().is_some()
    });
    all.into_iter().map(|(why, _)| why).collect()
}

/// Whether a check with `early = false` is still false.
fn is_waiting(plan: &Plan, inspection: &Inspection) -> bool {
    let refuses = |step: &Step| inspection.refusing_steps.values().any(|instance| *instance == step.instance);
    plan.steps().any(|step| step.early == Some(false) && refuses(step))
}

fn is_late_check(step: &Step) -> bool {
    let StepKind::Check(check) = &step.what else { return false };
    step.early.map_or(check.looks.iter().all(|(_, look)| look.kind.checks_address()), |is_early| !is_early)
}

fn stops_something(step: &Step) -> bool {
    matches!(&step.what, StepKind::Change(change) if change.kind.takes_away())
}

/// Prints a list under its title, unless it is empty.
pub(crate) fn print_list<'t>(common: &GlobalArgs, title: &str, items: impl IntoIterator<Item = &'t String>) {
    let width = Style::stdout(color_mode(common), verbosity(common)).width;
    let mut unique: Vec<&String> = Vec::new();
    for item in items {
        if !unique.contains(&item) {
            unique.push(item);
        }
    }
    let lines =
        Vec::from_iter(unique.iter().flat_map(|item| wrap_indented(&format!("  {}", escape_line(item)), width)));
    if !lines.is_empty() {
        print(&format!("{}\n{}\n", wrap_indented(&escape_line(title), width).join("\n"), lines.join("\n")));
    }
}

/// Prints the obstacles of all nodes. Returns whether there is one.
pub(crate) fn print_obstacles(system: &System, previews: &[Preview]) -> bool {
    let title = system.heading().map_or("Problems:".into(), |name| format!("Problems of {name}:"));
    print_list(&system.common, &title, previews.iter().flat_map(|preview| &preview.obstacles));
    previews.iter().any(|preview| !preview.obstacles.is_empty())
}

/// What all nodes have in common is listed once.
pub(crate) fn print_changes(common: &GlobalArgs, previews: &[Preview]) {
    let general = |preview: &Preview, change: &String| {
        Vec::from_iter(change.split(' ').map(|word| if word == preview.node { "the node" } else { word })).join(" ")
    };
    let is_common = |change: &String| {
        previews.len() > 1
            && previews.iter().all(|other| other.likely_changes().any(|its| general(other, &its) == *change))
    };
    let of_first =
        previews.iter().take(1).flat_map(|first| first.likely_changes().map(|change| general(first, &change)));
    print_list(common, "For each node:", &Vec::from_iter(of_first.filter(is_common)));
    for preview in previews {
        let own = preview.likely_changes().filter(|change| !is_common(&general(preview, change)));
        print_list(common, &format!("For {}:", preview.node), &Vec::from_iter(own));
    }
    print_warnings(common, previews);
}

/// The question covers these changes too, so they are listed, but apart from those that will be made.
pub(crate) fn print_unlikely_changes<'p>(common: &GlobalArgs, previews: impl Iterator<Item = &'p Preview>) {
    let mut all: Vec<(&String, Vec<&str>)> = Vec::new();
    let of_node = |preview: &'p Preview| {
        preview.changes.iter().filter(|it| !it.is_likely()).map(|change| (preview.node.as_str(), &change.title))
    };
    for (node, text) in previews.flat_map(of_node) {
        match all.iter_mut().find(|(known, _)| *known == text) {
            Some((_, nodes)) if nodes.contains(&node) => {}
            Some((_, nodes)) => nodes.push(node),
            None => all.push((text, vec![node])),
        }
    }
    let lines = Vec::from_iter(all.iter().map(|(text, nodes)| format!("{}: {text}", nodes.join(", "))));
    print_list(common, "Skipped, unless another change makes them necessary:", &lines);
}

/// Leaves out those that an obstacle repeats.
pub(crate) fn print_warnings(common: &GlobalArgs, previews: &[Preview]) {
    let is_new = |text: &&String| previews.iter().all(|preview| !preview.causes.contains(text));
    print_list(common, "Warnings:", previews.iter().flat_map(|preview| &preview.warnings).filter(is_new));
}

pub(crate) fn terminal(common: &GlobalArgs) -> Result<Terminal, Fatal> {
    let terminal = Terminal::for_form(Style::stderr(color_mode(common), 0).colours);
    terminal.context("cannot ask on this terminal").map_err(ends_with(Exit::Internal))
}

pub(crate) fn confirm(common: &GlobalArgs) -> Result<bool, Fatal> {
    let is_yes = |text: &str| match text.to_lowercase().as_str() {
        "y" | "yes" => Ok(true),
        "n" | "no" | "q" => Ok(false),
        _ => Err("type y or n".to_string()),
    };
    Ok(terminal(common)?.ask_line("Continue? [y]es [n]o", None, is_yes).unwrap_or(false))
}

/// Asks the one question. Returns the arguments for the runs, whose plain gates it answers, or `None` if the operator declines.
pub(crate) fn ask(common: &GlobalArgs, args: &RunArgs, command: &str) -> Result<Option<RunArgs>, Fatal> {
    let mut args = args.clone();
    if is_interactive() && !args.answer.yes {
        if !confirm(common)? {
            print("nothing was changed\n");
            return Ok(None);
        }
        (args.answer.yes, args.answer.is_agreed) = (true, true);
        args.comment.get_or_insert_with(|| format!("part of `hawiz {command}`"));
    }
    Ok(Some(args))
}
