//! The engine: check → record the intent → change → check again → record the result.
//!
//! It walks a plan the same way for an operator, an answers file, a resumed run and a test. It asks
//! a [`Prompter`], reaches nodes through a [`NodeClient`] and records through an [`EventSink`]. It
//! has no access to terminal, files or processes.
//!
//! Invariant: an event is recorded before the next action. If it cannot be recorded, the run stops
//! before the next change.
//! Invariant: only commands of the plan are sent.
//! Invariant: the verdict is computed from outcomes.
//!
//! There is no dry-run flag: a dry run prints the plan and calls [`crate::inspect`].
//!
//! The modules, in the order of a run:
//!
//! - `nodes` greets and locks the nodes, `locks` knows which locks must stay, `waiting` shows which nodes do not answer, and
//!   `absent` whether the run can do without them. `system_record` reads and writes that record, `debts` computes its
//!   pending clean-up.
//! - `proof` proves the other nodes inactive, `power` those that cannot be checked. `liveness` looks for signs of life,
//!   `silence` tells whether their absence was long enough.
//! - `failover` watches the source. `preflight` and `guards` find refusals before the first change.
//! - `resume` checks finished steps again. `lasting` tells which effects must last, and which steps may be repeated.
//!   `handover` protects the target's data meanwhile.
//! - `gate` asks before a stage's changes, `early_gates` before the first change of a failover. `check`, `change` and
//!   `manual` run the steps, with `attempt` and `passthrough`. `together` groups changes that start at the
//!   same time, `chain` those that follow each other at once; `launch` starts them all. `implied` finds steps that are not
//!   needed. `failure` has the failure menu.
//! - `rollback` undoes changes, `temporary` those that last only for the run.
//! - `final_checks` and `final_proofs` look at the nodes once more. `finish` ends the run, with `outage` and `advice`.
//! - `look`, `look_ahead`, `answers` and `redact` are used by all of them.

mod absent;
mod advice;
mod answers;
mod attempt;
mod chain;
mod change;
mod check;
mod debts;
mod early_gates;
mod failover;
mod failure;
mod final_checks;
mod final_proofs;
mod finish;
mod gate;
mod guards;
mod handover;
mod implied;
pub mod inspect;
mod lasting;
mod launch;
mod liveness;
mod locks;
mod look;
mod look_ahead;
mod manual;
mod nodes;
mod outage;
mod outcome;
mod passthrough;
mod power;
mod preflight;
mod progress;
mod proof;
mod redact;
mod resume;
mod rollback;
mod silence;
#[cfg(test)]
mod stories;
mod system_record;
mod temporary;
mod together;
mod units;
mod waiting;
mod walk;

pub(crate) use check::{CheckFailure, refusal_text};
pub(crate) use guards::{GuardContext, refusals};
pub use lasting::settled_steps;
pub use look::evidence;
pub(crate) use look::{LookRequest, LookResult, captured_values};
pub use nodes::same_machine_error;
pub(crate) use proof::combine_checks;
pub use rollback::activates_again as undo_activates;
pub use rollback::rollback_gate as undo_gate;
pub(crate) use units::resolved as unit_names;
pub use waiting::FirstAnswers;

use crate::node_client::{Greeting, NodeClient};
use crate::plan::{Location, Plan, Step};
use crate::problem::Exit;
use crate::question::{AnswerRecord, Prompter, Question};
use crate::records::event::{AnsweredBy, Event, Outcome, Verdict};
use crate::records::next_step::NextStep;
use crate::records::run_state::RunState;
use crate::shell::Value;
use crate::signal::{Interrupts, StopRequest};
use crate::suggestion::Hint;
use answers::{Answers, Freshness, Subject};
use hawiz_base::{catalog, mask, node_client, plan, problem, question, records, shell, signal, spelling, suggestion};
use locks::Locks;
use progress::{Peers, Position, Timing};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Receives the events, without secrets. `record` returns when the event is on disk.
pub trait EventSink {
    fn record(&mut self, event: Event) -> Result<(), String>;
    /// Does the same for several events, which may need only one write.
    fn record_all(&mut self, events: Vec<Event>) -> Result<(), String> {
        events.into_iter().try_for_each(|event| self.record(event))
    }
    /// Only for the screen (live output).
    fn show(&mut self, event: Event);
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
}

/// The result of an invocation.
#[derive(Clone, Debug, PartialEq)]
pub struct RunResult {
    pub verdict: Verdict,
    pub exit: Exit,
    pub why: Option<String>,
}

/// Why the walk stops before the end of the plan. `finish` turns it into a verdict and an exit
/// code, which also depend on whether anything was changed.
#[derive(Debug)]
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

pub struct Engine<'a> {
    plan: &'a Plan,
    /// The plan of a failover before it became unplanned. Its changes may have to be undone.
    abandoned: Option<&'a Plan>,
    /// This invocation undoes the run.
    is_rollback: bool,
    client: &'a mut dyn NodeClient,
    prompter: &'a mut dyn Prompter,
    sink: &'a mut dyn EventSink,
    clock: &'a dyn Clock,
    interrupts: &'a dyn Interrupts,
    secrets: redact::Redactor,
    options: RunOptions,
    state: RunState,
    greeted: BTreeMap<String, Greeting>,
    /// Nodes that could not be reached by the last greeting.
    unreachable: BTreeSet<String>,
    /// When a node failed to answer its greeting, and why. Only for the beginning of the walk, where several parts greet the
    /// same nodes one after the other. Empty after each question.
    unanswered: BTreeMap<String, (Duration, String)>,
    /// Nodes that did not answer when they were last asked for something.
    silent: BTreeSet<String>,
    answers: Answers,
    locks: Locks,
    peers: Peers,
    time: Timing,
    position: Position,
    together: together::Together,
    /// Events that are recorded with one write ([`Engine::with_one_write`]).
    batch: Option<Vec<Event>>,
    /// The first ^C was reported.
    interrupt_reported: bool,
    /// The operator has agreed at a failure menu to the undo.
    undo_agreed: bool,
    /// Remedies for the final report.
    hints: Vec<NextStep>,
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

impl<'a> Engine<'a> {
    pub fn new(parts: EngineParts<'a>) -> Self {
        let EngineParts { plan, mut state, client, prompter, sink, clock, interrupts, secrets, options } = parts;
        // A run that became an unplanned failover continues with that plan.
        let (plan, abandoned) = (plan.in_force(state.unplanned.is_some()), state.unplanned.as_ref().map(|_| plan));
        let secrets = redact::Redactor::new(secrets.clone());
        secrets.restore(&mut state);
        Engine {
            plan,
            abandoned,
            is_rollback: false,
            client,
            prompter,
            sink,
            clock,
            interrupts,
            secrets,
            options,
            greeted: BTreeMap::new(),
            unreachable: BTreeSet::new(),
            unanswered: BTreeMap::new(),
            silent: BTreeSet::new(),
            answers: Answers::default(),
            locks: Locks::new(&state),
            peers: Peers::default(),
            time: Timing { started_at: clock.now(), asking: Duration::ZERO },
            position: Position::new(plan, &state),
            together: together::Together::default(),
            batch: None,
            state,
            interrupt_reported: false,
            undo_agreed: false,
            hints: Vec::new(),
        }
    }
}

impl<'a> Engine<'a> {
    /// A step of the current stage and those after it.
    fn steps_from(&self, step: &Step) -> &'a [Step] {
        let steps = &self.plan.stages[self.position.stage].steps;
        &steps[steps.iter().position(|s| s.instance == step.instance).unwrap_or(steps.len())..]
    }

    fn history(&self) -> lasting::History<'a, '_> {
        lasting::History { plan: self.plan, state: &self.state }
    }

    /// Whether there is an answer about this subject that is fresh enough.
    fn knows(&self, subject: Subject, freshness: Freshness) -> bool {
        self.answers.get(&subject, freshness, self.clock.now()).is_some()
    }

    /// Stores a fact that has no results, as of now.
    fn remember(&mut self, subject: Subject) {
        self.answers.put(subject, Vec::new(), self.clock.now());
    }

    /// The current node of a location, or `None` if a role is not known yet.
    fn resolve_location(&self, place: &Location) -> Option<String> {
        match place {
            Location::Node(n) => Some(n.clone()),
            Location::Here => Some("here".into()),
            Location::Role(key) | Location::OneOf { key, .. } => self.state.values.get(key).map(Value::to_display),
        }
    }

    /// Records an event and applies it to the run's state.
    fn record(&mut self, event: Event) -> EngineResult {
        let for_journal = self.for_journal(event.clone());
        match &mut self.batch {
            Some(batch) => batch.push(for_journal),
            None => self.sink.record(for_journal).map_err(Halt::Journal)?,
        }
        match &event {
            Event::StepIntent { .. } | Event::UndoIntent { .. } => self.answers.count_change(),
            // Its command has succeeded, but not its verification.
            Event::StepFinished { step, outcome, .. } if *outcome != Outcome::Done => {
                self.answers.take(&Subject::Succeeded(step.clone()), Freshness::Any, self.clock.now());
            }
            _ => {}
        }
        self.state.apply(&event);
        Ok(())
    }

    /// Records all events of `work` with one write at its end. `work` changes nothing on a node.
    fn with_one_write<T>(&mut self, work: impl FnOnce(&mut Self) -> EngineResult<T>) -> EngineResult<T> {
        if self.batch.is_some() {
            return work(self);
        }
        self.batch = Some(Vec::new());
        let result = work(self);
        let events = self.batch.take().unwrap_or_default();
        if !events.is_empty() {
            self.sink.record_all(events).map_err(Halt::Journal)?;
        }
        result
    }

    /// Records a step that has no turn.
    fn skip_step(&mut self, step: &Step, outcome: Outcome) -> EngineResult {
        let node = self.resolve_location(&step.place).unwrap_or_default();
        self.finish_step(step, &node, outcome, None, String::new(), self.working_time())
    }

    fn finish_step(
        &mut self,
        step: &Step,
        node: &str,
        outcome: Outcome,
        code: Option<i32>,
        tail: String,
        since: Duration,
    ) -> EngineResult {
        let took_ms = self.working_time().saturating_sub(since).as_millis() as u64;
        let attempts = self.state.steps.get(&step.instance).map_or(0, |s| s.started_attempts() as u32);
        let is_logged = attempts > 0 && self.locks.owned.iter().any(|n| n == node);
        let line = format!("run {}: {} [{}]", self.state.run, step.title.render(), finish::outcome_label(&outcome));
        if let Some(off) = self.fenced_node(step).map(String::from) {
            self.peers.fenced_at.insert(off, self.clock.now());
        }
        let (step, title, show) = (step.instance.clone(), self.title(step), step.show);
        let node_ = node.to_string();
        self.record(Event::StepFinished { step, title, node: node_, outcome, attempts, code, tail, show, took_ms })?;
        // After the record, so that the node's replica includes it.
        if is_logged {
            self.client.syslog(node, &line);
        }
        self.ensure_locked(node)
    }

    /// Adds a remedy to the final report.
    fn add_hint(&mut self, hint: impl Into<Hint>) {
        self.hints.push(hint.into().into());
    }

    fn ask(&mut self, question: &Question) -> AnswerRecord {
        let reply = self.prompter.ask(question);
        self.answers.count_question();
        self.unanswered.clear();
        self.time.asking += reply.took;
        reply
    }

    /// The time of the run without the time spent on questions. The duration of a step must not
    /// include the operator's thinking.
    fn working_time(&self) -> Duration {
        self.clock.now().saturating_sub(self.time.asking)
    }

    /// A step's title with the run-time values filled in.
    fn title(&self, step: &Step) -> String {
        step.title.render_with(|key| self.runtime_value(key).map(|v| self.visible(v)))
    }

    /// Stops between steps if a signal has arrived.
    fn stop_if_interrupted(&mut self) -> EngineResult {
        if self.pending().is_none() {
            self.interrupt_reported = false;
            return Ok(());
        }
        let signal = self.interrupts.name().to_string();
        self.record(Event::Interrupted { signal, then: "stops here; nothing is running".into() })?;
        Err(self.interrupted_halt())
    }

    fn interrupted_halt(&self) -> Halt {
        Halt::Stopped(format!("stopped by {}", self.interrupts.name()))
    }

    /// Reports the first ^C once.
    fn report_interrupt(&mut self, then: &str) -> EngineResult {
        if !std::mem::replace(&mut self.interrupt_reported, true) {
            let signal = self.interrupts.name().to_string();
            self.record(Event::Interrupted { signal, then: then.into() })?;
        }
        Ok(())
    }

    fn pending(&self) -> Option<StopRequest> {
        self.interrupts.pending()
    }

    /// Whether to stop now, not only after this step.
    fn stop_now_requested(&self) -> bool {
        matches!(self.pending(), Some(StopRequest::BreakOff | StopRequest::Leave))
    }
}
