//! `hawiz check`: runs the checks of a procedure and prints them as a table. Changes nothing.

mod readiness;

use crate::cli::{FailoverArgs, GlobalArgs, InputArgs, OutputArg, WaitArgs};
use crate::console::{CommandResult, color_mode, print, print_bytes, verbosity, warn};
use crate::load::{self, LoadedSite, System};
use crate::runner::check_results::{check_table, comparisons, warnings_of};
use crate::runner::data;
use crate::runner::devices::Devices;
use crate::runner::failed_tests;
use crate::runner::last_check::LastCheck;
use crate::runner::plans::{Planning, SystemPlan};
use crate::runner::readiness::{nodes, observations, read_only_fleet};
use crate::runner::reading::Reading;
use crate::runner::roles::Contact;
use crate::runner::series::print_heading;
use crate::ui::layout::{count, wrap_indented};
use crate::ui::plan::summarize;
use crate::ui::plan::{PlanFormat, render};
use crate::ui::{Emphasis, Observations, Style};
use hawiz_control::needs::Lacks;
use hawiz_control::refusals::{node_refusals, of_new_run, refusals};
use hawiz_core::escape::escape_line;
use hawiz_core::plan::{Plan, Procedure, Step, StepKind};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_engine::inspect::{InspectOptions, Inspection};
use readiness::Examination;
use std::path::Path;

pub(super) fn run(
    site: &LoadedSite,
    procedure: &Procedure,
    roles: &FailoverArgs,
    inputs: &InputArgs,
    wait: WaitArgs,
    is_strict: bool,
) -> CommandResult {
    let (common, mut unready) = (&site.common, Vec::new());
    let (reading, state_dir) = (Reading::new(common, wait.timeout, true)?, common.state_dir()?);
    let planning = Planning::new(site, Contact::read_only(common, Some(reading)).with_any_roles());
    let run = planning.plan(procedure, roles, inputs).inspect_err(|error| {
        // A node on the command line may select only some systems of an application.
        let is_for_all =
            !site.is_application() || [&roles.from, &roles.to, &inputs.on].iter().all(|node| node.is_none());
        if *procedure == Procedure::Failover && error.exit == Exit::NotReady && is_for_all {
            site.systems.iter().for_each(|system| note_no_roles(system, &state_dir));
        }
    })?;
    for plan in run.systems {
        let system = site.system(plan.loaded.plan.part_name());
        print_heading(system);
        if !examine(common, plan, reading, is_strict)? {
            unready.push(system.name());
        }
    }
    let (verdict, exit) = match unready.is_empty() {
        true => ("ready".into(), Exit::Ok),
        false if site.is_application() => (format!("not ready: {}", unready.join(", ")), Exit::NotReady),
        false => ("not ready".into(), Exit::NotReady),
    };
    print_lines(common, run.notes.into_iter().chain([verdict]));
    Ok(exit)
}

fn print_lines(common: &GlobalArgs, texts: impl IntoIterator<Item = String>) {
    let width = Style::stdout(color_mode(common), verbosity(common)).width;
    for line in texts.into_iter().flat_map(|text| wrap_indented(&escape_line(&text), width)) {
        // Standard output has only the JSON document, so that a program can parse it.
        if common.output == Some(OutputArg::Json) { warn(&line) } else { print(&format!("{line}\n")) }
    }
}

/// Prints the results and what is wrong. Returns whether the procedure could run.
fn examine(common: &GlobalArgs, system: SystemPlan, reading: Reading, is_strict: bool) -> Result<bool, Fatal> {
    let (SystemPlan { files, mut loaded, fleet }, state_dir) = (system, common.state_dir()?);
    let is_failover = loaded.plan.procedure == Procedure::Failover;
    if loaded.plan.lost_node().is_some() {
        leave_out_address_checks(&mut loaded.plan);
    }
    let plan = &loaded.plan;
    let devices = Devices::of(&files, &plan.inputs);
    let mut fleet = match fleet {
        Some(fleet) => fleet,
        None => reading.prepare(read_only_fleet(common, &loaded)?),
    };
    load::leave_current_folder();
    let style = Style::stdout(color_mode(common), verbosity(common));
    // The summary does not show which changes are done.
    let previews = common.output == Some(OutputArg::Json) || style.verbose > 0;
    let options = InspectOptions { proofs: plan.activates, previews, ..InspectOptions::default() };
    let mut inspection = reading.inspect_with(plan, &mut fleet, options);
    inspection.warned.extend(hawiz_core::records::active_node::possible_loss(plan, &inspection.proof));
    let mut problems = node_refusals(plan, &inspection, &mut nodes(&mut fleet));
    let (conflicts, neighbours) = of_new_run(plan, &inspection, &mut nodes(&mut fleet));
    problems.extend(conflicts);
    inspection.warned.extend(neighbours);
    let mut notes = data::forecast(
        data::own_record(common, plan),
        (plan, &Default::default()),
        (&[], false),
        &mut inspection,
        &mut nodes(&mut fleet),
    );
    notes.extend(plan.warnings().chain(inspection.cut_connections.clone()));
    problems.extend(refusals(plan, &inspection));
    // An unplanned failover depends on the devices of its source.
    let (of_lost, others) = devices.nodes().into_iter().partition(|node| plan.lost_node() == Some(node));
    problems.extend(devices.warnings(&state_dir, of_lost, &mut fleet));
    let mut warnings = inspection.warned.clone();
    warnings.extend(devices.warnings(&state_dir, others, &mut fleet));
    if is_failover {
        let mut examination = Examination { files: &files, plan, inspection: &inspection, fleet: &mut fleet };
        problems.extend(examination.lag());
        let mut lacks = examination.lacks();
        let is_surveyed = problems.is_empty() || plan.is_replicated_failover();
        let mut surveyed = if is_surveyed { examination.situation(common)? } else { None };
        failed_tests::edit(&state_dir, &files, |tests| {
            tests.note_checks(plan, &inspection);
            let former_filter = tests.gap_of(plan, &files.site).filter(|_| problems.is_empty());
            surveyed.iter().for_each(|(situation, _)| tests.note_filters(situation));
            if let Some((lacks, target)) = lacks.as_mut().zip(plan.target.as_ref()) {
                lacks.faults.retain(|fault| !files.site.accepts_warning(fault));
                tests.note_lacks(target, &lacks.faults);
            }
            let found = former_filter.into_iter().chain(tests.drill_of(plan));
            if plan.lost_node().is_some() { &mut warnings } else { &mut problems }.extend(found);
        });
        let Lacks { faults, doubts, notes: harmless } = lacks.unwrap_or_default();
        // The faults of a node that is refused anyway would mostly repeat the cause.
        surveyed.take_if(|_| !problems.is_empty());
        if let Some(((situation, _), target)) = surveyed.as_ref().zip(plan.target.as_ref()) {
            let readiness = situation.readiness_of(target);
            problems.extend(readiness.faults);
            // The comparison of the nodes may have found the same.
            let compared = warnings_of(&inspection.comparisons).into_iter().collect::<String>();
            let is_new = |text: &String| !text.splitn(3, ": ").nth(2).is_some_and(|cause| compared.contains(cause));
            warnings.extend(readiness.elsewhere.into_iter().filter(is_new));
        }
        problems.extend(faults);
        let is_setup_tested = surveyed.is_some_and(|(_, is_tested)| is_tested);
        warnings.extend(examination.warnings(!is_setup_tested || is_strict || style.verbose > 0));
        warnings.extend(doubts);
        notes.extend(harmless.into_iter().filter(|_| style.verbose > 0));
        if let Some(planned) = examination.as_planned() {
            let others = planned.refused.iter().filter(|why| !problems.contains(why));
            warnings.extend(others.map(|why| format!("a planned failover would be refused: {why}")));
            inspection.comparisons.extend(planned.comparisons);
        }
    }
    warnings.extend(warnings_of(&inspection.comparisons));
    warnings.retain(|warning| !files.site.accepts_warning(warning));
    if is_strict {
        problems.append(&mut warnings);
    }
    // The service may not start at boot at all, so `--strict` does not count this.
    warnings.extend(files.playbook.unguarded().filter(|text| is_failover && !files.site.accepts_warning(text)));
    let ready = problems.is_empty();
    if is_failover && let Err(error) = LastCheck::store(&state_dir, plan, ready) {
        warn(&format!("note: cannot save this result for `status`: `{}`: {error}", state_dir.display()));
    }
    let observations = observations(&inspection, &mut fleet, plan);
    if common.output == Some(OutputArg::Json) {
        print_bytes(&render(plan, Some(&observations), PlanFormat::Json, &style));
    } else {
        let shown = &*loaded.shown();
        // The checks of a procedure without changes are all that it has.
        match style.verbose > 0 || !plan.steps().any(Step::is_change) {
            true => print(&check_table(shown, &inspection, &style)),
            false => print(&summary(shown, &inspection, &observations, &style)),
        }
        print(&comparisons(&inspection, &style));
    }
    print_lines(common, notes.iter().map(|text| format!("note: {text}")));
    let warnings = warnings.iter().map(|text| format!("warning: {text}"));
    print_lines(common, warnings.chain(problems.iter().map(|text| format!("not ready: {text}"))));
    Ok(ready)
}

/// An unplanned failover is checked while its source still runs and has the addresses.
fn leave_out_address_checks(plan: &mut Plan) {
    let is_of_address = |step: &Step| match &step.what {
        StepKind::Check(check) => check.looks.iter().all(|(_, look)| look.kind.checks_address()),
        StepKind::Change(_) | StepKind::Manual(_) => false,
    };
    plan.stages.iter_mut().for_each(|stage| stage.steps.retain(|step| !is_of_address(step)));
}

/// Stores that no failover is possible, if the nodes have shown no source or no target.
fn note_no_roles(system: &System, state_dir: &Path) {
    if let Ok(plan) = system.files().and_then(|files| files.make_plan(Procedure::Failover, None, None)) {
        // The operator needs the refusal more than an error about this file.
        let _ = LastCheck::store(state_dir, &plan, false);
    }
}

/// The checks of a plan with changes, in a few lines: how many are true, and how many are possible only during
/// the run. The others are named with the verdict.
fn summary(plan: &Plan, inspection: &Inspection, observations: &Observations, style: &Style) -> String {
    let symbols = style.symbols();
    let roles = match (plan.source(), plan.target.as_deref()) {
        (Some(from), Some(to)) if plan.failover.is_some() => format!(" {from} {} {to}", symbols.change),
        (_, Some(target)) => format!(" {target}"),
        _ => String::new(),
    };
    let mut lines =
        vec![format!("Checks for {}{roles}: {}", escape_line(plan.procedure.as_str()), escape_line(&plan.heading()))];
    if inspection.passed > 0 {
        let passed = count(inspection.passed as usize, "check passed", "checks passed");
        lines.push(format!("  {} {passed}", style.paint(Emphasis::Good, symbols.yes)));
    }
    let later = summarize(plan, Some(observations)).not_yet;
    let run = if plan.failover.is_some() { "failover" } else { "run" };
    if later > 0 {
        lines.push(format!("  {} The {run} will make {}", symbols.not_yet, count(later, "more check", "more checks")));
    }
    lines.iter().flat_map(|line| wrap_indented(line, style.line_width())).map(|line| line + "\n").collect()
}
