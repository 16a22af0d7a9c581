//! `resume` and `rollback` of a run that moves several systems. Its position follows from their journals.
//!
//! Invariant: no system is resumed or undone alone, and none is undone after one has moved.

use super::dry_run::ResumeDryRun;
use super::{ResumeRequest, refuse_if_superseded, refuse_irreversible, refuse_unconfirmed_takeover, reopen};
use super::{print_heading, require_rollback_answer, site_folder};
use crate::cli::{AnswerArgs, GlobalArgs, RunArgs};
use crate::console::{CommandResult, is_interactive};
use crate::load;
use crate::runner::preview::{self, print_list};
use crate::runner::takeover::{self, FoundRun, nothing_to_undo_error};
use crate::runner::together::{self, Member};
use crate::runner::{Direction, last_proof, run_selection};
use hawiz_core::plan::Plan;
use hawiz_core::plan::application::run_of_system;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::actor::Actor;
use hawiz_core::records::event::{Event, Record, Verdict};
use hawiz_core::records::run_state::RunState;
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_engine::{final_change, has_moved};
use hawiz_journal::journal::{self, Journal, System};
use hawiz_playbook::site::AnswersFile;
use std::path::{Path, PathBuf};

/// The run of one system.
struct Stored {
    common: GlobalArgs,
    id: String,
    /// The one in force.
    plan: Plan,
    state: RunState,
    /// That of its last end. A takeover does not change it.
    verdict: Option<Verdict>,
    replica: Option<FoundRun>,
    answers: AnswersFile,
    site_folder: PathBuf,
}

impl Stored {
    fn is_done(&self) -> bool {
        matches!(self.verdict, Some(Verdict::Completed | Verdict::Degraded)) && !self.state.undoing
    }

    /// One that was killed may have locks.
    fn needs_undo(&self) -> bool {
        !self.state.steps_to_undo().is_empty() || self.state.finished.is_none()
    }
}

/// `plan`: that of any one of the systems.
pub(super) fn run(common: &GlobalArgs, request: ResumeRequest, run: &str, plan: &Plan) -> CommandResult {
    let common = &load::with_absolute_paths(&GlobalArgs { only: None, ..common.clone() });
    let state_dir = &journal::state_dir(common.state_dir.as_deref())?;
    if !request.sets.is_empty() {
        return Err(Fatal::new(Exit::Usage, "a resumed run keeps its values").hint("leave out --set"));
    }
    let mut all = read(common, &request, state_dir, run, plan)?;
    let is_undo = matches!(request.direction, Direction::RollBack) || all.iter().any(|one| one.state.undoing);
    let is_failover = all.iter().any(|one| one.plan.failover.is_some());
    let moved = all.iter().find(|one| is_failover && has_moved(&one.plan, &one.state));
    if let Some(moved) = moved.filter(|_| is_undo) {
        return Err(refuse_undo(&all, moved, run));
    }
    let has_begun_undo = all.iter().any(|one| one.state.undoing);
    if let Some(step) =
        all.iter().find_map(|one| final_change(&one.plan, &one.state)).filter(|_| is_undo && !has_begun_undo)
    {
        let text = format!("`{}` cannot be undone, so no system is undone; nothing was changed", step.title.render());
        return Err(
            Fatal::new(Exit::NotReady, text).hint(Hint::command("finish the run", SuggestedCommand::resume(run)))
        );
    }
    let moved = all.iter().find(|one| is_failover && one.is_done()).map(|one| one.plan.clone());
    if !is_undo && all.iter().all(|one| !one.state.resumable()) && !all.iter().any(Stored::is_done)
        || !is_undo && all.iter().all(Stored::is_done)
    {
        return Err(takeover::finished_error(run, &all[all.len() - 1].state));
    }
    for done in all.iter().filter(|one| !is_undo && one.is_done() && one.plan.activates) {
        require_service(done, &request)?;
    }
    all.retain(|one| if is_undo { one.needs_undo() } else { !one.is_done() });
    if all.is_empty() {
        return Err(nothing_to_undo_error(run));
    }
    for one in &all {
        refuse_if_superseded(state_dir, &one.id, &one.plan)?;
        if is_undo {
            refuse_irreversible(&one.id, &one.plan, &one.state)?;
        }
    }
    if request.dryrun {
        return dry_run(&all, request.answer, is_undo);
    }
    let before = format!("{} run {run}. ", if is_undo { "Undoing" } else { "Continuing" });
    together::print_heading(common, &Vec::from_iter(all.iter().map(|one| &one.plan)), &before);
    let answer = if is_undo { agree_to_undo(common, &all, request.answer)? } else { Some(request.answer.clone()) };
    let Some(answer) = answer else { return Ok(Exit::Declined) };
    let direction = if is_undo { Direction::RollBack } else { Direction::Run };
    execute(common, all, (direction, &answer), moved.as_ref(), state_dir)
}

fn read(
    common: &GlobalArgs,
    request: &ResumeRequest,
    state_dir: &Path,
    run: &str,
    plan: &Plan,
) -> Result<Vec<Stored>, Fatal> {
    let names = Vec::from_iter(plan.together.iter().map(|system| system.short_name()));
    let answers = load::answers(request.answers)?;
    let read = |name: &&str| {
        let outermost = names.last().map(|last| last.to_string());
        let common = GlobalArgs { only: Some(name.to_string()), outermost, ..common.clone() };
        let id = run_of_system(run, name);
        let replica = request.from.map(|node| find_replica(&common, node, &id)).transpose()?;
        let (plan, records): (Plan, Vec<Record>) = match &replica {
            Some(found) => (found.replica.plan.clone(), found.replica.records.clone()),
            None => Journal::load(state_dir, &id).map_err(|error| {
                error.hint("the systems have their journals before the first change; start a new run")
            })?,
        };
        let (state, mut ends) = (RunState::from_records(&records), records.iter().rev());
        let verdict =
            ends.find_map(|it| if let Event::RunFinished { verdict, .. } = it.event { Some(verdict) } else { None });
        let plan = run_selection::with_current_nodes(&common, plan.in_force(state.unplanned.is_some()))?;
        let (answers, site_folder) = (answers.clone().of_system(name, &names), site_folder(&plan));
        let stored = Stored { common, id, plan, state, verdict, replica, answers, site_folder };
        if stored.replica.is_none() && !stored.is_done() {
            refuse_unconfirmed_takeover(&stored.id, &records)?;
        }
        Ok(stored)
    };
    names.iter().map(read).collect()
}

/// A system with other nodes has its replicas there.
fn find_replica(common: &GlobalArgs, named: &str, run: &str) -> Result<FoundRun, Fatal> {
    let mut nodes = Vec::from_iter(load::site_nodes(common)?.nodes.into_iter().map(|node| node.name));
    nodes.sort_by_key(|node| node != named);
    let mut attempts = nodes.iter().map(|node| takeover::find(common, node, Some(run.into()), true));
    match attempts.next().expect("a system has nodes") {
        Err(error) if error.exit == Exit::NotReady => attempts.find(Result::is_ok).unwrap_or(Err(error)),
        first => first,
    }
}

fn refuse_undo(all: &[Stored], moved: &Stored, run: &str) -> Fatal {
    let (system, target) = (moved.plan.system_name(), moved.plan.target.as_deref().unwrap_or_default());
    let text = format!("{system} has begun to take over on {target}, so no system is undone; nothing was changed");
    let hint = match moved.plan.source().filter(|source| moved.plan.is_source(source)) {
        Some(source)
            if all.iter().all(|one| one.verdict.is_some() && (one.is_done() || one.state.finished.is_some())) =>
        {
            Hint::command("to move all back", SuggestedCommand::failover(None, Some(source), false))
        }
        _ => Hint::command("finish the run; then another failover leads back", SuggestedCommand::resume(run)),
    };
    Fatal::new(Exit::NotReady, text).hint(hint)
}

/// The systems that are left must not start without one that the run has finished.
fn require_service(done: &Stored, request: &ResumeRequest) -> Result<(), Fatal> {
    let Ok(mut files) = load::files(&done.common, &Default::default()) else { return Ok(()) };
    let Some(target) = &done.plan.target else { return Ok(()) };
    let mut others = Vec::from_iter(done.plan.all.iter().filter(|node| *node != target).cloned());
    let args = RunArgs { dryrun: request.dryrun, ..RunArgs::default() };
    if together::place((&done.common, &mut files), &args, &mut others, &mut Vec::new())?.holders.contains(target) {
        return Ok(());
    }
    let text = format!("this run has made {} active on {target}, and it is not so now", done.plan.system_name());
    Err(Fatal::new(Exit::NotReady, text).hint(Hint::command("see what helps", SuggestedCommand::Status)))
}

fn dry_run(all: &[Stored], answer: &AnswerArgs, is_undo: bool) -> CommandResult {
    let answers = together::answers_of(&Vec::from_iter(all.iter().map(|one| &one.plan)), answer)?;
    let mut worst = Exit::Ok;
    for (Stored { common, id, plan, state, site_folder, .. }, answer) in all.iter().zip(&answers) {
        print_heading(common, &format!("dry run: how to {} run {id}", if is_undo { "undo" } else { "continue" }));
        let dry_run = ResumeDryRun { plan, state, run: id, site_folder, answer };
        worst = worst.most_severe(if is_undo { dry_run.roll_back(common) } else { dry_run.resume(common) }?);
    }
    Ok(worst)
}

/// One question for all systems. A word that one of them wants is still asked. `None` if the operator declines.
fn agree_to_undo(common: &GlobalArgs, all: &[Stored], answer: &AnswerArgs) -> Result<Option<AnswerArgs>, Fatal> {
    if !is_interactive() {
        all.iter().try_for_each(|one| require_rollback_answer(&one.plan, &one.state, &one.answers, answer.yes))?;
        return Ok(Some(answer.clone()));
    }
    for Stored { plan, state, .. } in all.iter().filter(|_| !answer.yes) {
        let steps = state.steps_to_undo().into_iter().map(|step| &state.steps[step]);
        let lines = Vec::from_iter(steps.map(|step| format!("{}  {}", step.node, step.title)));
        print_list(common, &format!("To undo in {}:", plan.system_name()), &lines);
    }
    let args = RunArgs { answer: answer.clone(), ..RunArgs::default() };
    Ok(preview::ask(common, &args, "rollback")?.map(|args| AnswerArgs { is_agreed: false, ..args.answer }))
}

fn execute(
    common: &GlobalArgs,
    mut all: Vec<Stored>,
    (direction, answer): (Direction, &AnswerArgs),
    moved: Option<&Plan>,
    state_dir: &Path,
) -> CommandResult {
    let is_resumed = matches!(direction, Direction::Run);
    let members = Vec::from_iter(all.iter().map(|Stored { common, plan, state, answers, site_folder, .. }| Member {
        common,
        plan,
        state,
        answers,
        way_back: None,
        site_folder,
    }));
    if is_resumed {
        together::require_answers(&members, answer, state_dir)?;
    }
    let prepared = together::prepare(&members, answer, state_dir)?;
    let (count, mut runs, mut files) = (all.len(), Vec::new(), Vec::new());
    for (at, (one, prepared)) in all.iter_mut().zip(prepared).enumerate() {
        let notes = one.replica.take().map(|found| found.adopt(state_dir)).transpose()?;
        let (journal, plan, records) = Journal::open(state_dir, &one.id, &Actor::current().to_string())?;
        if RunState::from_records(&records).order != one.state.order {
            let text = format!("run `{}` has gone on meanwhile; nothing was changed", one.id);
            return Err(Fatal::new(Exit::NotReady, text).hint(Hint::command("see its state", SuggestedCommand::Status)));
        }
        // Only the site file of this machine may name a receiver, and only for its own runs.
        let site = run_selection::current_system(&one.common).ok().flatten();
        let is_own = site.is_some_and(|site| System::of(&one.plan).belongs_to(&site));
        let receivers =
            together::receivers(if is_own { load::receivers(&one.common) } else { Vec::new() }, at + 1 == count);
        let proves = is_own && is_resumed && one.plan.failover.is_some();
        files.push(proves.then(|| load::files(&one.common, &Default::default()).ok()).flatten());
        let (is_announced, answers) = (is_resumed && notes.is_none(), one.answers.clone());
        runs.push(reopen(
            prepared,
            (journal, plan, &records),
            (answers, receivers),
            is_announced,
            notes.unwrap_or_default(),
        )?);
    }
    let (exit, ended) = together::execute(common, runs, direction, moved, &[]);
    for ((files, ended), one) in files.iter().zip(ended).zip(&all) {
        if let Some((files, mut ended)) = files.as_ref().zip(ended) {
            last_proof::record_resumed(files, &mut ended, super::changes_since_start(&one.plan).is_empty());
        }
    }
    Ok(exit)
}
