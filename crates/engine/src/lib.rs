//! The engine: check → record the intent → change → check again → record the result.
//!
//! It executes a plan in the same way for an operator, an answers file, a resumed run and a test. It asks questions
//! through a [`Prompter`], reaches nodes through a [`NodeClient`] and records events through an [`EventSink`]. It has
//! no access to the terminal, files or processes.
//!
//! Two terms recur in this crate. A *look* is one read-only command on one node; a check consists of one or more looks.
//! An *invocation* is the part of a run that one hawiz process executes; each resume starts a new one.
//!
//! Invariant: an event is recorded before the next action. If it cannot be recorded, the run stops
//! before the next change.
//! Invariant: only commands of the plan are sent.
//! Invariant: a run's verdict is computed from the outcomes of its steps.
//!
//! There is no dry-run flag: a dry run prints the plan and calls [`crate::inspect`].
//!
//! Four structs hold the state of an invocation. Each part in this table may use only the parts above it, and receives
//! them as arguments.
//!
//! | part | task |
//! |---|---|
//! | `run::Run` | holds the plan and the run's progress, and talks to the operator |
//! | `nodes::Nodes` | connects to the nodes, locks them, and runs looks on them |
//! | `prover::Prover` | proves that nodes are inactive |
//! | `observe` | queries the current state of the service; has no state of its own |
//! | `record::RecordKeeper` | writes the system record on the nodes |
//!
//! The other modules consist of functions that receive these parts in a `Context`. They too may use only the modules
//! above them.
//!
//! | module | task |
//! |---|---|
//! | `command` | runs one command to its end; `command::launch` starts all changes and undos |
//! | `undo` | undoes single steps |
//! | `checks` | runs checks, and handles failures |
//! | `data` | proves that a promotion loses no data; `command::launch` requires this proof |
//! | `recheck` | verifies finished steps again, on resume and at the end of a run |
//! | `gates` | decides whether a stage may begin |
//! | `step` | executes a change or a manual step |
//! | `verify` | checks the service as a client would |
//! | `rollback` | rolls a run back, on request or automatically after a time limit |
//! | `report` | ends an invocation with its verdict and advice |
//! | `walk` | executes a plan stage by stage, or several systems' plans in lockstep; start here |

mod checks;
mod command;
mod data;
mod gates;
pub mod inspect;
mod nodes;
mod observe;
mod prover;
mod recheck;
mod record;
mod report;
mod rollback;
mod run;
mod step;
#[cfg(test)]
mod stories;
mod undo;
mod verify;
mod walk;

pub(crate) use checks::check::compare;
pub(crate) use checks::check::refusal_text;
pub(crate) use command::failed::CheckFailure;
pub use command::remaining::can_check_spare_undo;
pub(crate) use command::remaining::prints_as_before;
pub(crate) use gates::guards::GuardContext;
pub(crate) use gates::guards::refusals;
pub use nodes::greeting::same_machine_error;
pub(crate) use nodes::look::captured_values;
pub use nodes::waiting::FirstAnswers;
pub(crate) use prover::proof::combine_checks;
pub use recheck::promotion::{begun_promotion, is_takeover_refused};
pub use run::lasting::settled_steps;
pub use run::position::{finished_checks, is_to_be_repeated};
pub(crate) use run::reply::LookRequest;
pub(crate) use run::reply::LookResult;
pub use run::reply::evidence;
pub use run::served::loss_by_rollback;
pub use run::served::refuse_older_source;
pub(crate) use run::unit_names::resolved as unit_names;
pub use undo::consent::activates_again as undo_activates;
pub use undo::consent::point_of_no_return;
pub use undo::consent::rollback_gate as undo_gate;
pub use walk::application::{Coordinator, final_change, has_moved, roll_back_together, run_together};
pub use walk::drill::{Objections, Objector};

use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::Plan;
use hawiz_core::problem::Exit;
use hawiz_core::question::Prompter;
use hawiz_core::records::event::{AnsweredBy, Event, Verdict};
use hawiz_core::records::run_state::RunState;
use hawiz_core::shell::Value;
use hawiz_core::signal::Interrupts;
use nodes::Nodes;
use prover::Prover;
use record::RecordKeeper;
use run::Run;
use std::collections::BTreeMap;
use std::time::Duration;
use step::together::Together;
use walk::stages;

/// Receives the events, without secrets. `record` returns when the event is on disk.
pub trait EventSink {
    fn record(&mut self, event: Event) -> Result<(), String>;
    /// Does the same for several events, which may need only one write.
    fn record_all(&mut self, events: Vec<Event>) -> Result<(), String> {
        events.into_iter().try_for_each(|event| self.record(event))
    }
    /// Only for the screen (live output).
    fn show(&mut self, event: Event);
    /// Whether this control host has the journal of another run.
    fn has_journal_of(&self, _run: &str) -> bool {
        true
    }
}

/// The clock of a run. It includes the time that the machine was suspended.
pub trait Clock {
    fn now(&self) -> Duration;
    /// The wall clock: UTC, RFC 3339, whole seconds.
    fn utc(&self) -> String;
    /// Sleeps. A signal ends it early.
    fn sleep(&self, time: Duration);
}

/// The options of the command line.
#[derive(Clone, Debug, Default)]
pub struct RunOptions {
    /// Describes this run as lock holder.
    pub holder: String,
    /// `--attest NODE`
    pub attest: Vec<String>,
    /// `--override STEP=REASON`
    pub overrides: Vec<(String, String)>,
    /// The longest time for probes of a node's signs of life.
    pub probe: Duration,
    /// How long an attestation counts.
    pub attestation_lifetime: Duration,
    /// `--ask-each-stage`: a failover asks each gate when its stage begins.
    pub ask_each_stage: bool,
    /// The operator is asked before the first change, also if no gate comes before it.
    pub always_asks: bool,
    /// `--rollback-after`: a planned failover that fails, or has no service after this time, is rolled back.
    pub rollback_after: Option<Duration>,
    /// The last system record that a run of this control host has written.
    pub own_record: Option<hawiz_core::records::system_record::SystemRecord>,
    /// For a drill.
    pub objector: Option<Objector>,
}

/// As [`RunOptions::rollback_after`]: only a failure leads to the rollback.
pub const NO_TIME_LIMIT: Duration = Duration::from_secs(u32::MAX as u64);

/// The result of an invocation.
#[derive(Clone, Debug, PartialEq)]
pub struct RunResult {
    pub verdict: Verdict,
    pub exit: Exit,
    pub why: Option<String>,
    /// The checks of the service were true at its end.
    pub has_answered: bool,
    /// A rollback has ended with an active source, also if the undo of another step has failed.
    pub is_back: bool,
    /// A drill has shown that its standby would not serve. Its sandbox was in order.
    pub is_unfit: bool,
    /// The target, or without one the node that the last checks have found.
    pub node: Option<String>,
}

/// Why the walk stops before the end of the plan. `finish` turns it into a verdict and an exit
/// code, which also depend on whether anything was changed.
#[derive(Clone, Debug)]
pub(crate) enum Halt {
    /// By the operator or a signal.
    Stopped(String),
    /// A precondition is not met.
    NotReady(String),
    /// A required step failed.
    Failed(String),
    /// Another run has locked a node.
    Locked(String),
    /// Another control host has taken over this run's lock. This one changes nothing more.
    Taken(String),
    Unknown(String),
    Dry,
    /// The operator chose to undo this run.
    Undo,
    /// The operator chose to continue without the source, for this reason.
    Unplanned(String),
    /// The journal cannot be written.
    Journal(String),
}

impl Halt {
    /// For a question without an answer: an operator stops the run, a missing answer makes it not
    /// ready.
    fn from_missing_answer(why: String, by: &AnsweredBy) -> Halt {
        if *by == AnsweredBy::Operator { Halt::Stopped(why) } else { Halt::NotReady(why) }
    }
}

pub(crate) type EngineResult<T = ()> = Result<T, Halt>;

/// The parts of one invocation.
pub(crate) struct Context<'e, 'a> {
    pub run: &'e mut Run<'a>,
    pub nodes: &'e mut Nodes<'a>,
    pub prover: &'e mut Prover,
    pub keeper: &'e mut RecordKeeper,
    /// The changes that were started before their turn.
    pub together: &'e mut Together,
}

/// The owner of these parts.
pub(crate) struct Invocation<'a> {
    pub run: Run<'a>,
    nodes: Nodes<'a>,
    prover: Prover,
    keeper: RecordKeeper,
    together: Together,
}

impl<'a> Invocation<'a> {
    fn new(engine: Engine<'a>) -> Self {
        let (run, client) = Run::new(engine.0);
        let nodes = Nodes::new(client, &run.state);
        Invocation {
            run,
            nodes,
            prover: Prover::default(),
            keeper: RecordKeeper::default(),
            together: Together::default(),
        }
    }

    fn context(&mut self) -> Context<'_, 'a> {
        let Invocation { run, nodes, prover, keeper, together } = self;
        Context { run, nodes, prover, keeper, together }
    }
}

/// Everything that an engine works with.
pub struct EngineParts<'a> {
    /// The plan with which the run has begun.
    pub plan: &'a Plan,
    /// What earlier invocations have done.
    pub state: RunState,
    pub client: &'a mut dyn NodeClient,
    pub prompter: &'a mut dyn Prompter,
    pub sink: &'a mut dyn EventSink,
    pub clock: &'a dyn Clock,
    pub interrupts: &'a dyn Interrupts,
    /// The values of the plan's secrets.
    pub secrets: &'a BTreeMap<String, Value>,
    pub options: RunOptions,
}

/// One invocation of a run.
pub struct Engine<'a>(EngineParts<'a>);

impl<'a> Engine<'a> {
    pub fn new(parts: EngineParts<'a>) -> Self {
        Engine(parts)
    }

    /// Runs the plan from its current state to its end, or until it must stop. If a rollback has begun, the run continues to
    /// roll back.
    pub fn run(self) -> RunResult {
        self.invoke(stages::run_plan)
    }

    /// Undoes what this run changed, the last change first.
    pub fn roll_back(self) -> RunResult {
        self.invoke(stages::roll_back)
    }

    fn invoke(self, work: fn(&mut Context) -> RunResult) -> RunResult {
        work(&mut Invocation::new(self).context())
    }
}
