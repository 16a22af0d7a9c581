//! Surveys a system: its nodes, and the runs of this control host.

use super::clock::PlainClock;
use super::login_prompts::{LoginPrompter, answers_from_environment};
use super::{failed_tests, readiness};
use crate::load::{self, LoadedFiles};
use crate::runner::reading::OnAnswer;
use hawiz_control::precheck::{Precheck, Wanted, commands_of_advice};
use hawiz_control::survey::{StoredRun, Survey};
use hawiz_control::{Situation, reachable_nodes};
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::event::Record;
use hawiz_core::records::run_state::RunState;
use hawiz_engine::inspect::Inspection;
use hawiz_journal::journal::{self, Journal, Replica, RunSummary, System};
use hawiz_nodes::session::Fleet;
use std::path::Path;
use std::time::Duration;

/// What the wizard knows about a site.
pub(crate) struct Overview {
    pub text: String,
    /// Those that the text has.
    pub causes: Vec<String>,
    /// That of the system which is to be helped first.
    pub situation: Situation,
    /// That of `status`.
    pub exit: Exit,
    pub is_proven: bool,
    pub lacks_slow_checks: bool,
}

/// What a command adds to a survey.
pub(crate) struct Inquiry<'a> {
    /// They may ask the operator.
    pub logins: &'a dyn Fn() -> LoginPrompter,
    pub wanted: Wanted<'a>,
    pub progress: &'a dyn Fn(&Plan),
    pub on_answer: OnAnswer<'a>,
    pub is_for_first_menu: bool,
}

impl Inquiry<'_> {
    /// That of `status`.
    pub const PLAIN: Inquiry<'static> = Inquiry {
        logins: &answers_from_environment,
        wanted: &commands_of_advice,
        progress: &|_| {},
        on_answer: &|_, _| {},
        is_for_first_menu: false,
    };

    /// Asks the checks of the wanted commands. `seen`: the inspection of the survey.
    pub fn examine(
        &self,
        situation: &mut Situation,
        (files, state_dir): (&LoadedFiles, &Path),
        (seen, deadline): (&Inspection, Option<Duration>),
        fleet: &mut dyn NodeClient,
    ) {
        situation.labels.iter_mut().for_each(|(procedure, label)| *label = files.label(procedure.as_str(), label));
        let mut files = files.clone();
        files.is_only_shown = true;
        let nodes = &mut readiness::nodes(fleet);
        failed_tests::edit(state_dir, &files, |failed| {
            Precheck { files: &files, nodes, seen, clock: &PlainClock, progress: self.progress, deadline, failed }
                .examine(situation, self.wanted)
        });
    }
}

/// The situation of a system now.
pub(crate) fn present(system: &load::System) -> Result<Situation, Fatal> {
    let (common, files) = (&system.common, system.files()?.without_answers());
    let loaded = files.load_plan(Procedure::Status, None, None)?;
    let inspect = |client: &mut dyn NodeClient| readiness::inspect(&loaded.plan, client, true);
    let mut fleet = readiness::read_only_fleet(common, &loaded)?;
    let surveyed = (&files, &loaded.plan, &common.system_of(&loaded.plan));
    Ok(survey(surveyed, &common.state_dir()?, &mut fleet, None, inspect).0)
}

/// `plan`: that of `status`. `inspect` takes its looks. `if_lost`: the plan from which the fleet has its peer checks.
pub(crate) fn survey(
    (files, plan, system): (&LoadedFiles, &Plan, &System),
    state_dir: &Path,
    fleet: &mut Fleet<LoginPrompter>,
    if_lost: Option<&Plan>,
    inspect: impl FnOnce(&mut dyn NodeClient) -> Inspection,
) -> (Situation, Inspection) {
    let find_unfinished = || journal::unfinished_of(state_dir, system);
    // Thousands of stored runs take as long as the nodes, so both are read at the same time.
    let (inspection, all_finished) = std::thread::scope(|scope| {
        let runs = std::thread::Builder::new().spawn_scoped(scope, || matches!(find_unfinished(), Ok(None)));
        (inspect(fleet), runs.is_ok_and(|runs| runs.join().unwrap_or(false)))
    });
    let reachable = reachable_nodes(plan, &inspection);
    let locks = fleet.lock_state(&reachable);
    let is_locked = locks.iter().any(|lock| lock.held.is_some());
    // A run may have begun or ended while the nodes answered.
    let unfinished = if all_finished && !is_locked { Ok(None) } else { find_unfinished().map_err(|e| e.message) };
    let run = unfinished.map(|run| {
        let run = stored_run(state_dir, run?);
        let records = run.journal.as_ref().map(|(_, records)| records).filter(|_| run.holder.is_none() && !is_locked);
        (!records.is_some_and(|own| is_finished_elsewhere(&run.id, own, &reachable, fleet))).then_some(run)
    });
    let own_record = (plan.exclusive && !inspection.unreachable.is_empty())
        .then(|| journal::last_record_of(state_dir, system))
        .flatten();
    let lost = if_lost.map(|plan| (fleet.lost_nodes(), plan));
    let survey = Survey { plan, inspection: &inspection, locks, run, own_record, lost };
    (survey.situation(files, &mut readiness::nodes(fleet)), inspection)
}

fn stored_run(state_dir: &Path, run: RunSummary) -> StoredRun {
    StoredRun {
        subject: hawiz_core::plan::describe(run.procedure.as_str(), None, run.target.as_deref(), false),
        holder: Journal::holder(state_dir, &run.id).ok().flatten(),
        journal: Journal::load(state_dir, &run.id).ok(),
        started: run.started,
        id: run.id,
    }
}

/// The replica with the most control hosts, and of those the longest one.
pub(crate) fn newest_replica(run: &str, nodes: &[String], fleet: &mut Fleet<LoginPrompter>) -> Option<Replica> {
    let fetched = fleet.fetch_replicas(nodes, run).into_iter().flatten().flatten();
    let replicas = fetched.filter_map(|replica| Replica::read(run, &replica.plan, &replica.journals).ok());
    replicas.max_by_key(|replica| (journal::control_hosts(&replica.records).len(), replica.records.len()))
}

/// Whether another control host has taken this run over and finished it. Only the replicas on the nodes have these records.
fn is_finished_elsewhere(run: &str, own: &[Record], nodes: &[String], fleet: &mut Fleet<LoginPrompter>) -> bool {
    let hosts = |records: &[Record]| journal::control_hosts(records).len();
    newest_replica(run, nodes, fleet).is_some_and(|Replica { records, .. }| {
        hosts(&records) > hosts(own) && !RunState::from_records(&records).resumable()
    })
}
