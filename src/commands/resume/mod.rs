//! `hawiz resume` and `hawiz rollback`: continue a recorded run, or undo it.
//!
//! Invariant: the plan is the one that the run began with. A changed playbook has no effect on it.

mod dry_run;
mod together;

use crate::cli::{AnswerArgs, GlobalArgs, OutputArg};
use crate::console::{CommandResult, color_mode, is_interactive};
use crate::load;
use crate::load::application::Application;
use crate::prompt::answers::accepts_rollback;
use crate::runner::notify::Delivery;
use crate::runner::start::{EndedRun, run_started_event};
use crate::runner::takeover::{self, finished_error, nothing_to_undo_error};
use crate::runner::{ActiveRun, Direction, Folders, PreparedRun, last_proof, run_selection, unattended};
use crate::ui::{Style, layout};
use dry_run::ResumeDryRun;
use hawiz_core::plan::application::whole_run;
use hawiz_core::plan::{Gate, Plan};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::question::ROLLBACK_GATE;
use hawiz_core::records::actor::Actor;
use hawiz_core::records::event::{Event, Record};
use hawiz_core::records::run_state::RunState;
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_core::{digest, escape};
use hawiz_engine as engine;
use hawiz_journal::journal::{self, Journal, System};
use hawiz_playbook::site::AnswersFile;
use std::ffi::OsString;
use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};

/// The command line of `resume` or `rollback`.
pub(super) struct ResumeRequest<'a> {
    pub direction: Direction,
    pub run: Option<String>,
    /// Take the run over from the replica on this node.
    pub from: Option<&'a str>,
    pub dryrun: bool,
    pub answer: &'a AnswerArgs,
    pub answers: Option<&'a Path>,
    pub sets: &'a [OsString],
}

/// A recorded run.
struct RecordedRun<'a> {
    id: &'a str,
    plan: &'a Plan,
    records: &'a [Record],
    state: &'a RunState,
}

pub(super) fn run(common: &GlobalArgs, request: ResumeRequest) -> CommandResult {
    let state_dir = &journal::state_dir(common.state_dir.as_deref())?;
    let application =
        request.from.and_then(|_| Application::of(&GlobalArgs { only: None, ..common.clone() }).transpose());
    let found = match (request.from, application.transpose()?) {
        (Some(node), Some(application)) => Some(takeover::find_in(&application, node, request.run.clone())?),
        (Some(_), None) => None,
        (None, _) => {
            let will_ask = is_interactive() && !request.answer.yes;
            let run =
                run_selection::select(common, state_dir, request.direction, request.run.as_deref(), will_ask)?.run;
            let is_of_application = whole_run(&run) != run || Application::of(common).is_ok_and(|it| it.is_some());
            is_of_application.then(|| Journal::load(state_dir, &run)).transpose()?.map(|(plan, _)| (run, plan))
        }
    };
    match found {
        Some((run, plan)) if !plan.together.is_empty() => together::run(common, request, whole_run(&run), &plan),
        Some((run, plan)) => {
            let only = plan.identity.and_then(|identity| identity.part).map(|part| part.name);
            run_alone(&GlobalArgs { only, ..common.clone() }, ResumeRequest { run: Some(run), ..request })
        }
        None => run_alone(common, request),
    }
}

fn run_alone(common: &GlobalArgs, request: ResumeRequest) -> CommandResult {
    let ResumeRequest { direction, run, from, dryrun, answer, answers, sets } = request;
    let state_dir = &journal::state_dir(common.state_dir.as_deref())?;
    let answers = load::answers(answers)?;
    let can_be_finished = matches!(direction, Direction::RollBack);
    let replica = from.map(|node| takeover::find(common, node, run.clone(), can_be_finished)).transpose()?;
    let will_ask = is_interactive() && !answer.yes;
    if dryrun {
        let (run, plan, records) = match replica {
            Some(found) => (found.run, found.replica.plan, found.replica.records),
            None => {
                let run = run_selection::select(common, state_dir, direction, run.as_deref(), will_ask)?.run;
                let (plan, records) = Journal::load(state_dir, &run)?;
                (run, plan, records)
            }
        };
        return dry_run(common, state_dir, direction, (&run, &plan, &records), answer, sets);
    }
    let (run, takeover_notes, selection_note) = match replica {
        Some(found) => (found.run.clone(), Some(found.adopt(state_dir)?), None),
        None => {
            let selected = run_selection::select(common, state_dir, direction, run.as_deref(), will_ask)?;
            (selected.run, None, selected.note)
        }
    };
    let run = run.as_str();
    let (journal, first_plan, records) = Journal::open(state_dir, run, &Actor::current().to_string())?;
    let is_takeover = takeover_notes.is_some();
    if !is_takeover {
        refuse_unconfirmed_takeover(run, &records)?;
    }
    let state = RunState::from_records(&records);
    // A failover that became unplanned has another plan since then.
    let plan = run_selection::with_current_nodes(common, first_plan.in_force(state.unplanned.is_some()))?;
    let recorded = RecordedRun { id: run, plan: &plan, records: &records, state: &state };
    let undo = check_resumable(state_dir, direction, &recorded, sets).map_err(|mut refusal| {
        // The operator probably meant the newest run.
        refusal.message.extend(selection_note.iter().map(|note| format!("; {note}")));
        refusal
    })?;
    let site_folder = site_folder(&plan);
    let folders = Folders { site: &site_folder, state: state_dir };
    let interactive = is_interactive();
    if !interactive && undo {
        require_rollback_answer(&plan, &state, &answers, answer.yes)?;
    } else if !interactive {
        unattended::require_answers(common, &plan, &state, (&answers, answer.yes), (None, None), folders)?;
    }
    // The state directory has runs of all systems. The question before a rollback names the system itself.
    if !(undo && interactive) {
        print_heading(common, &format!("{}: {}", plan.describe(), System::of(&plan).description()));
    }
    let prepared = PreparedRun::prepare(common, &plan, interactive, answer, folders)?;
    // Only the site file of this machine may name a receiver, and only for its own runs.
    let is_own =
        || run_selection::current_system(common).ok().flatten().is_some_and(|s| System::of(&plan).belongs_to(&s));
    let receivers = Some(load::receivers(common)).filter(|all| !all.is_empty() && is_own()).unwrap_or_default();
    let notes = takeover_notes.into_iter().flatten().chain(selection_note).collect();
    let is_announced = matches!(direction, Direction::Run) && !is_takeover;
    let active = reopen(prepared, (journal, first_plan, &records), (answers, receivers), is_announced, notes)?;
    // The run changes to `/`.
    let files = (!undo && plan.failover.is_some() && is_own()).then(|| load::files(common, &Default::default()).ok());
    let (state_dir, is_current) =
        (std::path::absolute(state_dir).unwrap_or(state_dir.clone()), changes_since_start(&plan).is_empty());
    let (result, fleet) = active.execute(direction);
    let mut ended = EndedRun { run: run.into(), target: plan.target.clone(), result, state_dir, fleet };
    files.flatten().iter().for_each(|files| last_proof::record_resumed(files, &mut ended, is_current));
    Ok(ended.result.exit)
}

/// Lets this process go on with a journal. `is_announced`: it records that it resumes the run.
fn reopen(
    prepared: PreparedRun,
    (journal, first_plan, records): (Journal, Plan, &[Record]),
    (answers, receivers): (AnswersFile, Vec<Delivery>),
    is_announced: bool,
    mut notes: Vec<String>,
) -> Result<ActiveRun, Fatal> {
    let (run, state) = (journal.run_id().to_string(), RunState::from_records(records));
    notes.extend(journal.repair_note().map(String::from).into_iter().chain(changes_since_start(&first_plan)));
    let started = run_started_event(&first_plan, &run, None);
    let mut active = prepared.attach_journal(journal, answers, &journal::control_hosts(records), receivers);
    if state.unplanned.is_some() {
        active.set_first_plan(first_plan);
    }
    active.restore(state, records);
    if records.is_empty() {
        // The first process ended before it wrote its first record.
        active.record_start(started)?;
    } else if is_announced {
        let hawiz = env!("CARGO_PKG_VERSION").into();
        active.record_start(Event::RunResumed { run, purpose: "resume".into(), hawiz, taken: None })?;
    }
    notes.into_iter().try_for_each(|text| active.record_note(text))?;
    Ok(active)
}

/// The dry run of `resume` and `rollback`, with the exit codes of every dry run.
fn dry_run(
    common: &GlobalArgs,
    state_dir: &Path,
    direction: Direction,
    (run, plan, records): (&str, &Plan, &[Record]),
    answer: &AnswerArgs,
    sets: &[OsString],
) -> CommandResult {
    if let Some(holder) = Journal::holder(state_dir, run)? {
        return Err(Fatal::new(Exit::Locked, format!("another hawiz works on run `{run}`: {holder}"))
            .hint(Hint::command("to watch it", SuggestedCommand::Follow(run.to_string()))));
    }
    refuse_unconfirmed_takeover(run, records)?;
    let state = RunState::from_records(records);
    let plan = &run_selection::with_current_nodes(common, plan.in_force(state.unplanned.is_some()))?;
    let recorded = RecordedRun { id: run, plan, records, state: &state };
    let undo = check_resumable(state_dir, direction, &recorded, sets)?;
    let verb = if undo { "undo" } else { "continue" };
    let system = System::of(plan);
    print_heading(common, &format!("dry run: how to {verb} run {run}, {}: {}", plan.describe(), system.description()));
    changes_since_start(plan).iter().for_each(|text| print_heading(common, text));
    let site_folder = site_folder(plan);
    let dry_run = ResumeDryRun { plan, state: &state, run, site_folder: &site_folder, answer };
    if undo { dry_run.roll_back(common) } else { dry_run.resume(common) }
}

/// Prints a line for the operator. Standard output is left to the plan.
fn print_heading(common: &GlobalArgs, text: &str) {
    if common.output == Some(OutputArg::Json) {
        return;
    }
    let width = std::io::stderr().is_terminal().then(|| Style::stderr(color_mode(common), 0).width);
    let text = escape::escape_line(text).into_owned();
    let lines = width.map_or_else(|| vec![text.clone()], |width| layout::wrap_indented(&text, width));
    let _ = writeln!(std::io::stderr(), "{}", lines.join("\n"));
}

/// Without a terminal, the gate of a rollback must be answered by `--yes` or the answers file.
fn require_rollback_answer(plan: &Plan, state: &RunState, answers: &AnswersFile, yes: bool) -> Result<(), Fatal> {
    let gate = engine::undo_gate(plan, state);
    if accepts_rollback(&gate, answers, yes) {
        return Ok(());
    }
    let hint = match gate {
        Gate::Type(word) => {
            let why = engine::loss_by_rollback(plan, state).map_or_else(
                || "it makes a node active again, so it needs the answer of an activation".into(),
                |loss| format!("{loss}. To undo all the same"),
            );
            format!("{why}: give --answers FILE with\n  [gates]\n  \"rollback\" = \"{word}\"")
        }
        _ if answers.gates.iter().any(|(id, _)| id.value == ROLLBACK_GATE) => {
            "the answers file does not accept it: write `\"rollback\" = \"yes\"` under [gates]".to_string()
        }
        _ => "`--yes` accepts it".to_string(),
    };
    Err(Fatal::new(Exit::NotReady, "there is no terminal to confirm the rollback; nothing was run").hint(hint))
}

/// Refuses a run that was taken over but has not locked a node from here: another host may have continued
/// it since.
fn refuse_unconfirmed_takeover(run: &str, records: &[Record]) -> Result<(), Fatal> {
    if journal::is_takeover_confirmed(records) {
        return Ok(());
    }
    let text = format!(
        "run `{run}` was taken over, but has not locked a node from this host; another host may have changed it since"
    );
    Err(Fatal::new(Exit::NotReady, text)
        .hint(Hint::command("take it over again", SuggestedCommand::take_over(run, "NODE"))))
}

/// Refuses a run that cannot be continued or undone. Returns whether it is undone: a rollback that has
/// begun is always continued as a rollback.
fn check_resumable(
    state_dir: &Path,
    direction: Direction,
    run: &RecordedRun,
    sets: &[OsString],
) -> Result<bool, Fatal> {
    let RecordedRun { id, plan, records, state } = run;
    if plan.sandbox().is_some() {
        let hint = Hint::command("to remove a sandbox that it has left", SuggestedCommand::Settle);
        return Err(Fatal::new(Exit::Usage, format!("run `{id}` is a drill, which has changed no node")).hint(hint));
    }
    let is_rollback = matches!(direction, Direction::RollBack);
    let undo = is_rollback || state.undoing;
    if !is_rollback && !state.resumable() && !records.is_empty() {
        return Err(finished_error(id, state)
            .hint(Hint::command("start a new one, or see what it did", SuggestedCommand::Show(id.to_string()))));
    }
    let is_interrupted_rollback = state.undoing && state.finished.is_none();
    if undo && !is_interrupted_rollback && state.steps_to_undo().is_empty() && !state.refused() {
        return Err(nothing_to_undo_error(id));
    }
    if undo {
        refuse_irreversible(id, plan, state)?;
    }
    refuse_if_superseded(state_dir, id, plan)?;
    check_inputs(plan, sets)?;
    Ok(undo)
}

fn refuse_if_superseded(state_dir: &Path, id: &str, plan: &Plan) -> Result<(), Fatal> {
    let nodes: Vec<String> = plan.nodes.iter().map(|node| node.name.clone()).collect();
    let Some(later) = journal::later_run_touching(state_dir, id, &nodes)? else { return Ok(()) };
    let text = format!("run `{later}` has changed the same nodes since; `{id}` can neither be resumed nor rolled back");
    Err(Fatal::new(Exit::NotReady, text).hint(Hint::command("see what it did", SuggestedCommand::Show(later))))
}

fn refuse_irreversible(run: &str, plan: &Plan, state: &RunState) -> Result<(), Fatal> {
    let Some((step, why)) = hawiz_engine::point_of_no_return(plan, state) else { return Ok(()) };
    let text = format!("`{}` was the last change of run `{run}`, and cannot be undone: {why}", step.title.render());
    Err(Fatal::new(Exit::Usage, text))
}

/// `--set` cannot change a recorded run; it only states what the operator expects.
fn check_inputs(plan: &Plan, sets: &[OsString]) -> Result<(), Fatal> {
    for (name, value) in load::parse_set_flags(sets)? {
        let Some((_, recorded)) = plan.inputs.iter().find(|(input, _)| *input == name) else {
            return Err(Fatal::new(Exit::Usage, format!("the run has no input `{name}`")));
        };
        if *recorded != value {
            let (value, recorded) = (value.to_display(), recorded.to_display());
            let text = format!("`--set {name}={value}` differs from the run's own value, `{recorded}`");
            return Err(
                Fatal::new(Exit::Usage, text).hint("a resumed run keeps its values; start a new run for others")
            );
        }
    }
    Ok(())
}

/// The folder of the run's site file: `via` programs with relative paths start there.
fn site_folder(plan: &Plan) -> PathBuf {
    let site = plan.sources.iter().find(|s| s.what == "site").and_then(|s| std::path::absolute(&s.path).ok());
    site.and_then(|p| p.parent().map(Path::to_path_buf)).unwrap_or_default()
}

/// Notes about files and versions that have changed since the run began.
fn changes_since_start(plan: &Plan) -> Vec<String> {
    let mut notes = Vec::new();
    for source in &plan.sources {
        let current = std::fs::read(&source.path).ok().map(|text| digest::bytes(&text));
        if current.is_some_and(|digest| digest != source.digest) {
            let (what, path) = (&source.what, &source.path);
            notes.push(format!("{what} `{path}` has changed since this run began; the run keeps its own plan"));
        }
    }
    let version = env!("CARGO_PKG_VERSION");
    if plan.hawiz != version {
        notes.push(format!("this run was planned by hawiz {}, this is {version}", plan.hawiz));
    }
    notes
}
