//! Runs of several systems as one: one id, one screen, one question. The engine decides whose turn it is.
//!
//! | module | task |
//! |---|---|
//! | `plans` | which systems a command concerns, and the plan of each |
//! | `lead` | the screen and the question |
//! | `summary` | one result for all |

mod lead;
mod plans;
mod summary;

pub(crate) use plans::{Moves, Share, place, plan_failover, plan_procedure};

use super::last_proof::{self, Means};
use super::reason::require_reason;
use super::series::each_system;
use super::start::{self, EndedRun, check_state_dirs};
use super::{ActiveRun, Direction, Folders, PreparedRun, check_node_and_step_names, install_signals};
use super::{parse_overrides, unattended};
use crate::cli::{AnswerArgs, GlobalArgs, PlanFormat, RunArgs};
use crate::console::{CommandResult, is_interactive, output_format, print_wrapped};
use crate::load::application::Application;
use crate::prompt::answers::template_of_systems;
use crate::ui::questions::application::listed;
use crate::ui::{OutputFormat, Part, View};
use hawiz_core::plan::application::{run_of_system, whole_run};
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::run_state::RunState;
use hawiz_engine::{RunResult, roll_back_together, run_together};
use hawiz_journal::journal;
use hawiz_playbook::site::{AnswersFile, NotifyEvent, name_in};
use lead::SharedScreen;
use std::path::Path;
use std::rc::Rc;

/// The run of one system before its journal is open.
pub(crate) struct Member<'a> {
    pub common: &'a GlobalArgs,
    pub plan: &'a Plan,
    pub state: &'a RunState,
    pub answers: &'a AnswersFile,
    pub way_back: Option<&'a Plan>,
    pub site_folder: &'a Path,
}

pub(crate) struct Ended {
    /// The id that all systems share.
    pub run: String,
    pub exit: Exit,
}

/// A procedure of the playbooks. Only those that each playbook has with the same meaning are for several systems.
pub(crate) fn run_procedure(application: &Application, name: &str, args: &RunArgs) -> CommandResult {
    let procedure = Procedure::from(name);
    if matches!(procedure, Procedure::Activate | Procedure::Deactivate) {
        let mut moves = plan_procedure(application, &procedure, args)?;
        return if args.dryrun {
            dry_run(moves, args)
        } else {
            Ok(start(application, &mut moves, args, Means::Failover)?.exit)
        };
    }
    let mut systems = application.with_procedure(name, args.set.on.as_deref())?;
    match procedure {
        Procedure::Rejoin => systems.reverse(),
        _ if !procedure.is_reserved() && systems.len() > 1 => {
            let names = Vec::from_iter(systems.iter().map(|system| system.name.as_str()));
            let text = format!("{} each have a procedure `{name}`", listed(&names));
            return Err(Fatal::new(Exit::Usage, text).hint("name one with --only NAME"));
        }
        _ => {}
    }
    let args = RunArgs { set: application.inputs(&args.set)?, ..args.clone() };
    each_system(&systems, args.dryrun, |common, _| start::run_procedure(common, name, &args))
}

/// Starts the runs. `means`: what a failover among them proves.
pub(crate) fn start(
    application: &Application,
    moves: &mut Moves,
    args: &RunArgs,
    means: Means,
) -> Result<Ended, Fatal> {
    let state_dir = journal::state_dir(application.common.state_dir.as_deref())?;
    let (state, mut args) = (RunState::default(), args.clone());
    for share in &moves.shares {
        check_state_dirs(&share.loaded.plan, &state_dir)?;
        args.comment = require_reason(&share.loaded, &state_dir, &args, is_interactive())?;
    }
    let members = Vec::from_iter(moves.shares.iter().map(|share| share.member(&state)));
    require_answers(&members, &args.answer, &state_dir)?;
    let prepared = prepare(&members, &args.answer, &state_dir)?;
    let plans = Vec::from_iter(members.iter().map(|member| member.plan));
    let main = plans.iter().rfind(|plan| plan.failover.is_some()).unwrap_or(&plans[0]);
    let run = journal::new_run_id(main.procedure.as_str(), main.target.as_deref(), chrono::Utc::now());
    lead::print_heading(&application.common, &plans, "");
    let mut runs = Vec::new();
    for (at, (share, prepared)) in moves.shares.iter().zip(prepared).enumerate() {
        let (mut loaded, id) = (share.loaded.clone(), run_of_system(&run, share.loaded.plan.system_name()));
        loaded.receivers = receivers(loaded.receivers, at + 1 == plans.len());
        runs.push(start::begin(prepared, &loaded, (&state_dir, &id), args.comment.clone())?);
    }
    if let Some(last) = runs.last_mut() {
        moves.notes.iter().try_for_each(|note| last.record_note(note.clone()))?;
    }
    let (exit, ended) = execute(&application.common, runs, Direction::Run, None, &moves.notes);
    for (share, ended) in moves.shares.iter().zip(ended) {
        if let Some(mut ended) = ended.filter(|_| share.loaded.plan.failover.is_some()) {
            last_proof::record(&share.files, &mut ended, means);
        }
    }
    Ok(Ended { run, exit })
}

/// The last system begins and ends the run, so the others send only what needs attention.
pub(crate) fn receivers(mut all: Vec<super::Delivery>, is_last: bool) -> Vec<super::Delivery> {
    all.retain_mut(|receiver| {
        if !is_last {
            let on = &mut receiver.notify.on;
            *on = [NotifyEvent::Question, NotifyEvent::Failure]
                .into_iter()
                .filter(|e| on.is_empty() || on.contains(e))
                .collect();
        }
        is_last || !receiver.notify.on.is_empty()
    });
    all
}

/// Without a terminal, refuses runs with a question that has no answer.
pub(crate) fn require_answers(members: &[Member], answer: &AnswerArgs, state_dir: &Path) -> Result<(), Fatal> {
    let (mut remaining, mut missing) = (Vec::new(), Vec::new());
    for member in members.iter().filter(|_| !is_interactive()) {
        let folders = Folders { site: member.site_folder, state: state_dir };
        let (plan, own) = unattended::unanswered(member.plan, member.state, (member.answers, answer.yes), folders);
        missing.extend(own.iter().map(|line| format!("{}: {line}", plan.system_name())));
        remaining.push(plan);
    }
    if missing.is_empty() {
        return Ok(());
    }
    let plans = Vec::from_iter(remaining.iter().zip(members).map(|(plan, member)| (plan, member.way_back)));
    Err(unattended::refusal(members[0].common, &missing, &template_of_systems(&plans)).hint(unattended::FILL_IN))
}

/// The flags for each plan. An attestation or an override must fit one of them.
pub(crate) fn answers_of(plans: &[&Plan], answer: &AnswerArgs) -> Result<Vec<AnswerArgs>, Fatal> {
    let names = Vec::from_iter(plans.iter().flat_map(|plan| &plan.together).map(|system| system.short_name()));
    let own_override = |plan: &Plan, text: &String| {
        let own = name_in(text, plan.system_name(), &names)?;
        let step = own.split('=').next().unwrap_or_default();
        plan.steps().any(|known| known.id == step || known.instance == step).then(|| own.to_string())
    };
    let mut all = Vec::from_iter(plans.iter().map(|plan| AnswerArgs {
        attest: answer.attest.iter().filter(|node| plan.node(node).is_some()).cloned().collect(),
        overrides: answer.overrides.iter().filter_map(|text| own_override(plan, text)).collect(),
        ..answer.clone()
    }));
    // The first system reports what fits none.
    all[0]
        .attest
        .extend(answer.attest.iter().filter(|node| plans.iter().all(|plan| plan.node(node).is_none())).cloned());
    let fits_none = |text: &&String| plans.iter().all(|plan| own_override(plan, text).is_none());
    all[0].overrides.extend(answer.overrides.iter().filter(fits_none).cloned());
    for (plan, own) in plans.iter().zip(&all) {
        check_node_and_step_names(plan, &own.attest, &parse_overrides(&own.overrides)?)?;
    }
    Ok(all)
}

pub(crate) fn prepare(members: &[Member], answer: &AnswerArgs, state_dir: &Path) -> Result<Vec<PreparedRun>, Fatal> {
    let answers = answers_of(&Vec::from_iter(members.iter().map(|member| member.plan)), answer)?;
    let (signals, last_shown) = (install_signals()?, Rc::default());
    let prepare = |(member, answer): (&Member, AnswerArgs)| {
        let (folders, signals) = (Folders { site: member.site_folder, state: state_dir }, Rc::clone(&signals));
        let prepared =
            PreparedRun::with_signals(member.common, member.plan, is_interactive(), &answer, folders, signals)?;
        let part = Part { system: member.plan.system_name().into(), last_shown: Rc::clone(&last_shown) };
        prepared.screen.borrow_mut().views.is_part(&part);
        Ok(prepared)
    };
    members.iter().zip(answers).map(prepare).collect()
}

/// Runs the engines, and shows one result. `moved`: a system that has moved in an earlier invocation. `notes` are repeated
/// with the question.
pub(crate) fn execute(
    common: &GlobalArgs,
    mut runs: Vec<ActiveRun>,
    direction: Direction,
    moved: Option<&Plan>,
    notes: &[String],
) -> (Exit, Vec<Option<EndedRun>>) {
    let state_dir = journal::state_dir(common.state_dir.as_deref()).unwrap_or_default();
    let state_dir = std::path::absolute(&state_dir).unwrap_or(state_dir);
    let _ = std::env::set_current_dir("/");
    let (clock, mut lead) = (runs[0].clock(), SharedScreen::new(&runs, notes));
    let mut operators = Vec::from_iter(runs.iter().map(|run| run.prepared.operator.clone()));
    let mut prompters =
        Vec::from_iter(runs.iter_mut().zip(&mut operators).map(|(run, operator)| run.prompter(operator)));
    let engines = runs.iter_mut().zip(&mut prompters).map(|(run, prompter)| run.engine(prompter, &clock)).collect();
    let results: Vec<Option<RunResult>> = match direction {
        Direction::Run => {
            let moved = moved.map(|plan| plan.system_name().into());
            run_together(engines, moved, &mut lead).into_iter().map(Some).collect()
        }
        Direction::RollBack => roll_back_together(engines, &mut lead),
    };
    lead.finish();
    let run = whole_run(runs[0].recorder.journal.run_id()).to_string();
    let exit = summary::show(common, (&runs, &lead.followers), moved, (&state_dir, &run));
    let end = |(run, result): (ActiveRun, Option<RunResult>)| {
        let (id, target) = (run.recorder.journal.run_id().to_string(), run.prepared.plan.target.clone());
        let fleet = run.close();
        Some(EndedRun { run: id, target, result: result?, state_dir: state_dir.clone(), fleet })
    };
    (exit, runs.into_iter().zip(results).map(end).collect())
}

pub(crate) use lead::print_heading;

/// The dry run of each system, after the order of all.
pub(crate) fn dry_run(moves: Moves, args: &RunArgs) -> CommandResult {
    let plans = Vec::from_iter(moves.shares.iter().map(|share| &share.loaded.plan));
    let answers = answers_of(&plans, &args.answer)?;
    print_order(&moves, args.format)?;
    let mut worst = Exit::Ok;
    for (share, answer) in moves.shares.into_iter().zip(answers) {
        let args = RunArgs { answer, ..args.clone() };
        worst = worst.most_severe(start::start(&share.common, share.loaded, &args, None)?);
    }
    Ok(worst)
}

/// Says how the plans that follow fit together. A checklist or a script would be followed from its first line to its last.
pub(crate) fn print_order(moves: &Moves, format: Option<PlanFormat>) -> Result<(), Fatal> {
    if matches!(format, Some(PlanFormat::Md | PlanFormat::Sh)) {
        let text = "a checklist or a script has the steps of one system, and those of an application alternate";
        return Err(Fatal::new(Exit::Usage, text).hint("name one with --only NAME"));
    }
    if format == Some(PlanFormat::Json) || output_format(&moves.shares[0].common) == OutputFormat::Json {
        return Ok(());
    }
    let plans = Vec::from_iter(moves.shares.iter().map(|share| &share.loaded.plan));
    let names = Vec::from_iter(plans.iter().map(|plan| plan.system_name()));
    let stopped =
        Vec::from_iter(plans.iter().rev().filter(|plan| plan.failover.is_some()).map(|plan| plan.system_name()));
    let order = match stopped.is_empty() {
        true => format!("Order: check {}; change {}.", listed(&names), names.join(", then ")),
        false => format!(
            "Order: check and prepare {}; stop {}; start {}; verify; then what is left of each plan.",
            listed(&names),
            stopped.join(", then "),
            names.join(", then ")
        ),
    };
    [&order].into_iter().chain(&moves.notes).for_each(|line| print_wrapped(line));
    Ok(())
}
