//! Prepares a run and executes it: nodes, operator, journal and views around the engine.
//!
//! [`plans`] makes the plan of each system, [`start`] begins their runs, and [`execution`] hands them to the engine. The systems
//! of an application have a joint run: one id, one screen, one question, and a journal each.
//!
//! A [`PreparedRun`] can still refuse: nothing is recorded yet. An [`ActiveRun`] has an open journal.

pub(crate) mod answer_flags;
pub(crate) mod check_results;
mod clock;
pub(crate) mod data;
mod data_gap;
mod decision;
pub(crate) mod devices;
pub(crate) mod dry_run;
pub(crate) mod execution;
pub(crate) mod failed_tests;
pub(crate) mod fencing;
pub mod fleet;
pub mod invocation;
pub(crate) mod last_check;
pub(crate) mod last_proof;
pub(crate) mod locks;
pub mod login_prompts;
pub mod notify;
mod operator;
pub(crate) mod plans;
pub(crate) mod preview;
pub mod readiness;
pub mod reading;
mod reason;
mod recorder;
pub(crate) mod roles;
pub mod run_selection;
pub mod secret_values;
pub(crate) mod series;
pub(crate) mod shared_screen;
pub(crate) mod situation;
pub(crate) mod start;
mod summary;
pub(crate) mod takeover;
pub(crate) mod target;
pub mod unattended;

use crate::cli::{AnswerArgs, GlobalArgs};
use crate::console::{color_mode, ends_with, is_interactive, output_format, verbosity, warn};
use crate::load::LoadedPlan;
use crate::prompt::answers::{PreparedAnswers, for_plan};
use crate::prompt::terminal::Terminal;
use crate::prompt::{Prompter, lost_terminal};
use crate::ui::questions::QuestionRenderer;
use crate::ui::{self, OutputFormat, StdoutKind, Style, View};
use answer_flags::parse_overrides;
use anyhow::Context;
use clock::BootClock;
use hawiz_core::mask::Masker;
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::Plan;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::actor::Actor;
use hawiz_core::records::event::{Event, Record};
use hawiz_core::records::run_state::RunState;
use hawiz_core::records::service_time::ServiceClock;
use hawiz_core::shell::Value;
use hawiz_core::signal::{Interrupts, Signals};
use hawiz_engine::{Clock, Engine, EngineParts, EventSink, RunOptions};
use hawiz_journal::journal::Journal;
use hawiz_nodes::session::{Drills, Fleet, Logins};
use hawiz_playbook::site::{AnswersFile, NotifyEvent};
use hawiz_playbook::translate::EventTranslator;
use login_prompts::LoginPrompter;
use notify::{Delivery, Notifier};
use operator::{Operator, SharedOperator};
use recorder::{Recorder, RunScreen};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

/// How long a node that is attested as off gets to show a sign of life.
pub(crate) const LIVENESS_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest time that an attestation counts.
const ATTESTATION_LIFETIME: Duration = Duration::from_secs(600);

/// Everything that a run needs before its journal is open. Its creation fails if something is missing.
pub(crate) struct PreparedRun {
    plan: Rc<Plan>,
    screen: Rc<RefCell<RunScreen>>,
    operator: Option<SharedOperator>,
    signals: Rc<Signals>,
    fleet: Fleet<LoginPrompter>,
    answer: AnswerArgs,
    always_asks: bool,
    secrets: BTreeMap<String, Value>,
    overrides: Vec<(String, String)>,
    own_record: Option<hawiz_core::records::system_record::SystemRecord>,
    pub actor: String,
}

impl PreparedRun {
    /// The runs of one command. They share the signals, and a joint run its screen too. `logins`: those that the planning has
    /// left open, in the order of the plans.
    pub fn prepare(
        common: &GlobalArgs,
        plans: &[&LoadedPlan],
        answer: &AnswerArgs,
        logins: Vec<Option<Logins>>,
    ) -> Result<Vec<PreparedRun>, Fatal> {
        let mut logins = logins.into_iter();
        let answers = answer_flags::for_each(plans, answer)?;
        let (signals, last_shown, mut all) = (install_signals()?, Rc::default(), Vec::new());
        for (loaded, answer) in plans.iter().zip(answers) {
            let prepared = PreparedRun::new(common, loaded, answer, Rc::clone(&signals), logins.next().flatten())?;
            if loaded.plan.is_joint() {
                let part = ui::Part { system: loaded.plan.system_name().into(), last_shown: Rc::clone(&last_shown) };
                prepared.screen.borrow_mut().views.is_part(&part);
            }
            all.push(prepared);
        }
        Ok(all)
    }

    fn new(
        common: &GlobalArgs,
        loaded: &LoadedPlan,
        answer: AnswerArgs,
        signals: Rc<Signals>,
        logins: Option<Logins>,
    ) -> Result<PreparedRun, Fatal> {
        let (site_folder, state_dir) = (&*loaded.site_folder, &common.state_dir()?);
        let overrides = parse_overrides(&answer.overrides)?;
        let style = Style::stderr(color_mode(common), verbosity(common));
        let format = output_format(common);
        let plan = Rc::new(loaded.plan.clone());
        // Only the terminal view is translated. Logs have one language.
        let translated =
            (format == OutputFormat::Term && loaded.translation.is_some()).then(|| loaded.shown().into_owned());
        let translator = translated.clone().map(EventTranslator::new);
        let shown = translated.map_or_else(|| Rc::clone(&plan), Rc::new);
        let remaining = (format != OutputFormat::Json).then(|| (Rc::clone(&shown), style));
        let mut views = ui::open_views(format, style, StdoutKind::current());
        views.belongs_to(ui::Series {
            is_agreed: answer.is_agreed,
            is_in_wizard: common.in_wizard,
            names_standbys: loaded.names_standbys,
        });
        let screen = RunScreen::new(views, remaining, translator);
        let mut operator = None;
        if is_interactive() {
            let renderer = QuestionRenderer { width: style.width, ascii: style.ascii };
            let is_one_decision = plan.failover.is_some() && !answer.ask_each_stage;
            let views_on_terminal = format == OutputFormat::Term && StdoutKind::current() != StdoutKind::Pipe;
            operator = Some(SharedOperator(Rc::new(RefCell::new(Operator {
                terminal: open_terminal(&signals, style.colours)?,
                screen: Rc::clone(&screen),
                plan: shown,
                renderer,
                views_on_terminal,
                asked: (style.verbose <= 0 || !views_on_terminal).then(Vec::new),
                signals: Rc::clone(&signals),
                site_folder: site_folder.to_path_buf(),
                decision: is_one_decision.then(|| decision::Decision::new(&plan, &common.system_of(&plan), state_dir)),
            }))));
        }
        let prompter = login_prompts::login_prompter(operator.clone());
        let drills = if plan.sandbox().is_some() { Drills::Own } else { Drills::End };
        let mut fleet =
            fleet::connect_fleet(&plan, site_folder, state_dir, prompter).with_logins(logins).with_drills(drills);
        // The sessions open while the operator reads and answers.
        fleet.preconnect(&plan.required_nodes(true));
        let secrets = secret_values::load(&plan, site_folder, operator.as_ref())?;
        fleet.mask_secrets(Masker::new(secrets.values().map(|value| &value.0)));
        let actor = Actor::current().to_string();
        let always_asks = common.in_wizard && !answer.yes;
        let own_record = data::own_record(common, &plan);
        Ok(PreparedRun {
            own_record,
            plan,
            screen,
            operator,
            signals,
            fleet,
            answer,
            always_asks,
            secrets,
            overrides,
            actor,
        })
    }

    /// The values that no record may contain.
    pub fn secrets(&self) -> impl Iterator<Item = &Vec<u8>> {
        self.secrets.values().map(|value| &value.0)
    }

    /// Adds the open journal. `control_hosts`: the hosts that have worked on this run before. `is_last`: of its systems.
    pub fn attach_journal(
        mut self,
        journal: Journal,
        loaded: &LoadedPlan,
        control_hosts: &[String],
        is_last: bool,
    ) -> ActiveRun {
        let (answers, receivers) = (loaded.answers.clone(), receivers(loaded.receivers.clone(), is_last));
        self.fleet.replicate_run(journal.run_files(), control_hosts);
        let options = RunOptions {
            holder: self.actor.clone(),
            attest: self.answer.attest.clone(),
            overrides: self.overrides.clone(),
            probe: LIVENESS_TIMEOUT,
            attestation_lifetime: attestation_lifetime(),
            ask_each_stage: self.answer.ask_each_stage,
            always_asks: self.always_asks,
            rollback_after: None,
            own_record: self.own_record.take(),
            objector: None,
        };
        let (screen, actor) = (Rc::clone(&self.screen), self.actor.clone());
        let notifier = (!receivers.is_empty())
            .then(|| Notifier::new(receivers, &self.plan, journal.run_id(), &actor, is_interactive()));
        screen.borrow_mut().notifier = notifier;
        screen.borrow_mut().views.begin(&self.plan, &[]);
        let recorder = Recorder { journal, screen, actor, service: ServiceClock::new(&self.plan) };
        ActiveRun { prepared: self, recorder, answers, options, state: RunState::default(), first_plan: None }
    }
}

/// A run with an open journal, in one process. A resumed run has several of these.
pub(crate) struct ActiveRun {
    prepared: PreparedRun,
    recorder: Recorder,
    answers: AnswersFile,
    options: RunOptions,
    state: RunState,
    /// The plan with which a failover has begun that became unplanned in an earlier process.
    first_plan: Option<Plan>,
}

impl ActiveRun {
    /// Records the event with which this process begins its work on the run.
    pub fn record_start(&mut self, event: Event) -> Result<(), Fatal> {
        let exit = if self.state.has_changed_anything() { Exit::Stopped } else { Exit::NotReady };
        self.recorder.record(event.clone()).map_err(|e| Fatal::new(exit, e))?;
        self.state.apply(&event);
        Ok(())
    }

    pub fn record_note(&mut self, text: String) -> Result<(), Fatal> {
        self.record_start(Event::Noted { text })
    }

    /// Lets a planned failover return to its source by itself. A resumed run never does, because an operator has it.
    pub fn set_limit(&mut self, limit: Duration) -> Result<(), Fatal> {
        self.options.rollback_after = Some(limit);
        if limit == hawiz_engine::NO_TIME_LIMIT {
            return Ok(());
        }
        self.record_start(Event::Confirmed { text: start::limit_text(limit) })
    }

    /// Takes over what the run did before this process.
    pub fn restore(&mut self, state: RunState, records: &[Record]) {
        let mut screen = self.recorder.screen.borrow_mut();
        records.iter().for_each(|record| screen.observations.record(record));
        screen.notifier.iter_mut().for_each(|notifier| records.iter().for_each(|record| notifier.remember(record)));
        screen.unplanned = state.unplanned.is_some();
        screen.views.begin(&self.prepared.plan, records);
        drop(screen);
        if let Some(service) = &mut self.recorder.service {
            records.iter().for_each(|record| service.record(record));
        }
        self.state = state;
    }

    /// Names the plan that the run has abandoned. Its changes may have to be undone.
    pub fn set_first_plan(&mut self, mut plan: Plan) {
        if let Some(failover) = &mut plan.failover {
            failover.instead = Some(Box::new(Plan::clone(&self.prepared.plan)));
        }
        self.first_plan = Some(plan);
    }

    fn clock(&self) -> BootClock {
        BootClock { signals: Rc::clone(&self.prepared.signals) }
    }

    fn prompter<'o>(&mut self, operator: &'o mut Option<SharedOperator>) -> PreparedAnswers<'o> {
        let person = operator.as_mut().map(|operator| operator as &mut dyn Prompter);
        let answers = for_plan(std::mem::take(&mut self.answers), &self.prepared.plan);
        PreparedAnswers { answers, yes: self.prepared.answer.yes, person }
    }

    fn engine<'a>(&'a mut self, prompter: &'a mut dyn Prompter, clock: &'a dyn Clock) -> Engine<'a> {
        let prepared = &mut self.prepared;
        Engine::new(EngineParts {
            plan: self.first_plan.as_ref().unwrap_or(&prepared.plan),
            state: std::mem::take(&mut self.state),
            client: &mut prepared.fleet,
            prompter,
            sink: &mut self.recorder,
            clock,
            interrupts: &*prepared.signals,
            secrets: &prepared.secrets,
            options: self.options.clone(),
        })
    }

    /// Ends the views, and sends the last messages.
    fn close(self) -> Fleet<LoginPrompter> {
        self.recorder.screen.borrow_mut().views.finish();
        let notifier = self.recorder.screen.borrow_mut().notifier.take();
        for why in notifier.map(Notifier::finish).unwrap_or_default() {
            warn(&format!("warning: {why}"));
        }
        self.prepared.fleet
    }
}

/// The last system begins and ends the run, so the others send only what needs attention.
fn receivers(mut all: Vec<Delivery>, is_last: bool) -> Vec<Delivery> {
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

/// How long an attestation counts. `$HAWIZ_VOUCHED` (seconds) can only shorten it.
fn attestation_lifetime() -> Duration {
    let seconds = std::env::var("HAWIZ_VOUCHED").ok().and_then(|s| s.parse().ok());
    seconds.map_or(ATTESTATION_LIFETIME, |s| Duration::from_secs(s).min(ATTESTATION_LIFETIME))
}

pub(crate) fn install_signals() -> Result<Rc<Signals>, Fatal> {
    let signals = Signals::install().context("cannot take over signals").map_err(ends_with(Exit::Internal))?;
    // The first call notes the address, before a run can remove it.
    lost_terminal::lost_address();
    Ok(Rc::new(signals.ignoring_hangup_if(|| lost_terminal::lost_address().is_some())))
}

/// The terminal for questions. A signal interrupts a question.
fn open_terminal(signals: &Rc<Signals>, colours: bool) -> Result<Terminal, Fatal> {
    let wake = rustix::io::fcntl_dupfd_cloexec(signals.wake_fd(), 3).ok();
    let signals = Rc::clone(signals);
    let pending_signal = Box::new(move || {
        signals.drain();
        if signals.take_suspend_request() {
            return Some("SIGTSTP".to_string());
        }
        signals.pending().map(|_| signals.name().to_string())
    });
    Terminal::new(wake, pending_signal, colours)
        .context("cannot ask on this terminal")
        .map_err(ends_with(Exit::Internal))
}
