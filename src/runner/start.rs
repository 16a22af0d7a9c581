//! Plans one procedure and starts its run.

use super::dry_run::DryRun;
use super::reason::require_reason;
use super::roles::{Contact, attested_off};
use crate::cli::{GlobalArgs, RunArgs};
use crate::console::{CommandResult, is_interactive, warn};
use crate::load::{self, LoadedPlan};
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::{
    ActiveRun, Direction, Folders, PreparedRun, check_node_and_step_names, parse_overrides, unattended,
};
use crate::ui::layout::time_span;
use hawiz_core::mask::Masker;
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::event::{self, Event};
use hawiz_core::records::run_state::RunState;
use hawiz_engine::RunResult;
use hawiz_journal::journal::{self, Journal};
use hawiz_nodes::session::Fleet;
use hawiz_nodes::session::random_hex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub fn run_procedure(common: &GlobalArgs, name: &str, args: &RunArgs) -> CommandResult {
    let procedure = &Procedure::from(name);
    let mut files = load::files(common, &args.set)?;
    let target = load::target(&files, procedure, &args.set)?;
    let contact = Contact::for_run(common, args)?;
    let request = (procedure, target.as_ref(), None);
    files.off = attested_off(common, &mut files, request, &args.answer.attest, &contact)?;
    start(common, files.into_plan(procedure.clone(), target, None)?, args, None)
}

/// Runs a plan, or does its dry run. `fleet`: connections that a dry run can use again.
pub fn start(
    common: &GlobalArgs,
    loaded: LoadedPlan,
    args: &RunArgs,
    fleet: Option<Fleet<LoginPrompter>>,
) -> CommandResult {
    if !args.dryrun {
        // A run opens its own connections.
        drop(fleet);
        return run(common, loaded, args).map(|ended| ended.result.exit);
    }
    let (plan, site_folder, answer) = (&loaded.plan, &*loaded.site_folder, &args.answer);
    check_node_and_step_names(plan, &answer.attest, &parse_overrides(&answer.overrides)?)?;
    loaded.rollback_after.filter(|_| can_return(plan)).into_iter().for_each(|limit| warn(&limit_text(limit)));
    DryRun { plan, site_folder, answer, values: BTreeMap::new(), run: None, fleet }.run(
        common,
        args.offline,
        args.format,
    )
}

pub(crate) struct EndedRun {
    pub run: String,
    pub target: Option<String>,
    pub result: RunResult,
    /// An absolute path.
    pub state_dir: PathBuf,
    /// Its connections, which are still open.
    pub fleet: Fleet<LoginPrompter>,
}

pub(crate) fn run(common: &GlobalArgs, loaded: LoadedPlan, args: &RunArgs) -> Result<EndedRun, Fatal> {
    let plan = &loaded.plan;
    check_node_and_step_names(plan, &args.answer.attest, &parse_overrides(&args.answer.overrides)?)?;
    let interactive = is_interactive();
    let state_dir = journal::state_dir(common.state_dir.as_deref())?;
    let folders = Folders { site: &loaded.site_folder, state: &state_dir };
    if !interactive {
        let answers = (&loaded.answers, args.answer.yes);
        unattended::require_answers(
            common,
            plan,
            &RunState::default(),
            answers,
            (loaded.renewal.clone(), loaded.way_back.as_ref()),
            folders,
        )?;
    }
    check_state_dirs(plan, &state_dir)?;
    let comment = require_reason(&loaded, &state_dir, args, interactive)?;
    let prepared = PreparedRun::prepare(common, plan, interactive, &args.answer, folders)?;
    let run = journal::new_run_id(plan.procedure.as_str(), plan.target.as_deref(), chrono::Utc::now());
    let active = begin(prepared, &loaded, (&state_dir, &run), comment)?;
    let state_dir = std::path::absolute(&state_dir).unwrap_or(state_dir);
    let (result, fleet) = active.execute(Direction::Run);
    Ok(EndedRun { run, target: plan.target.clone(), result, state_dir, fleet })
}

/// Creates the journal of a run, with its first records.
pub(super) fn begin(
    prepared: PreparedRun,
    loaded: &LoadedPlan,
    (state_dir, run): (&Path, &str),
    comment: Option<String>,
) -> Result<ActiveRun, Fatal> {
    let plan = &loaded.plan;
    // The operator may have typed a secret.
    let comment = comment.map(|text| Masker::new(prepared.secrets()).mask_all(&text));
    let comment = comment.map(|text| hawiz_nodes::secrets::environment_masker().mask_all(&text));
    let mut journal = Journal::create(state_dir, &with_absolute_sources(plan), run, &prepared.actor)?;
    journal.reserve(journal_size_estimate(plan))?;
    let size_problem = journal.run_files().size_problem();
    let mut active = prepared.attach_journal(journal, loaded.answers.clone(), &[], loaded.receivers.clone());
    active.record_start(run_started_event(plan, run, comment))?;
    if let Some(text) = size_problem {
        active.record_note(text)?;
    }
    loaded.rollback_after.filter(|_| can_return(plan)).map_or(Ok(()), |limit| active.set_limit(limit))?;
    Ok(active)
}

/// Whether a time limit can roll the plan back.
pub(crate) fn can_return(plan: &Plan) -> bool {
    plan.exclusive && plan.source().is_some_and(|source| plan.is_source(source))
}

pub(super) fn limit_text(limit: Duration) -> String {
    format!("rolls back by itself after a failure, or after {} without service", time_span(limit))
}

/// The plan as it is stored. A resume may be started in another folder, so its sources get absolute paths.
fn with_absolute_sources(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    for source in &mut plan.sources {
        if let Ok(path) = std::path::absolute(&source.path)
            && path.exists()
        {
            source.path = path.display().to_string();
        }
    }
    plan
}

/// The first record of a run.
pub fn run_started_event(plan: &Plan, run: &str, comment: Option<String>) -> Event {
    let relative = |path: &str| load::relative_to_cwd(Path::new(path)).display().to_string();
    Event::RunStarted {
        run: run.into(),
        format: event::FORMAT,
        hawiz: env!("CARGO_PKG_VERSION").into(),
        procedure: plan.procedure.to_string(),
        target: plan.target.clone(),
        from: plan.source().map(String::from),
        unplanned: plan.lost_node().is_some(),
        plan: plan.digest.clone(),
        plan_hash: Some(plan.content_hash()),
        title: plan.title.clone(),
        sources: plan.sources.iter().map(|s| relative(&s.path)).collect(),
        stages: plan.stages.iter().map(|s| s.title.clone()).collect(),
        comment,
        marker: random_hex(8),
    }
}

/// Refuses a plan that mounts, unmounts, links or copies a folder with records in it, here or on a node.
pub(super) fn check_state_dirs(plan: &Plan, state_dir: &Path) -> Result<(), Fatal> {
    let resolve = |path: &Path| {
        let mut existing = path.to_path_buf();
        // A path that does not exist yet is resolved up to its nearest existing folder.
        while !existing.exists() && existing.pop() {}
        let rest = path.strip_prefix(&existing).unwrap_or(Path::new(""));
        existing.canonicalize().unwrap_or(existing.clone()).join(rest)
    };
    let mut state_dirs: Vec<(String, PathBuf)> = vec![("hawiz's state directory".into(), state_dir.to_path_buf())];
    for node in &plan.nodes {
        let path = node.state.clone().unwrap_or_else(|| "/var/lib/hawiz".into());
        state_dirs.push((format!("the state directory of node `{}`", node.name), PathBuf::from(path)));
    }
    for moved in plan.paths.iter().map(|path| PathBuf::from(path.to_display())) {
        for (name, dir) in &state_dirs {
            let is_below = |dir: &Path, folder: &Path| dir.starts_with(folder) && folder != Path::new("/");
            if is_below(dir, &moved) || is_below(&resolve(dir), &resolve(&moved)) {
                return Err(Fatal::new(
                    Exit::Usage,
                    format!("{name}, `{}`, lies below `{}`, which this plan moves", dir.display(), moved.display()),
                )
                .hint("name another with --state-dir, or `state` of the node in the site file"));
            }
        }
    }
    Ok(())
}

/// Disk space to reserve for the journal: a few records with output for each step.
fn journal_size_estimate(plan: &Plan) -> u64 {
    (64 * 1024 + plan.steps().count() as u64 * 8 * 1024).min(64 * 1024 * 1024)
}
