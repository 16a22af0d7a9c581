//! Events as finished lines, for the terminal, a log of it and `hawiz show`.
//!
//! Invariant: a line that was returned is never changed. The results of a loop become one line, so the last result may be held
//! back until the next event shows that the loop is over ([`Transcript::flush`]).
//!
//! `steps` draws the results of steps, and `summary` the end; this file has all other events.

mod fold;
mod steps;
mod summary;

use self::fold::Fold;
use self::steps::{LoopResults, PrintedFailure};
use super::labels::{node_of_event, peer_mark, peer_status};
use super::layout::{with_right_note, wrap_indented};
use super::plain;
use super::waiting::waiting_text;
use super::{Emphasis, Series, Style, Symbols};
use hawiz_core::escape::{display_width, escape_line as harmless};
use hawiz_core::plan::{LookAnswer, LookPurpose, Plan};
use hawiz_core::records::event::{AnsweredBy, Event, LookTaken, Outcome, PeerStatus, READY, Record, UNRECORDED};
use hawiz_core::terms::Terms;
use std::collections::{BTreeMap, BTreeSet};

pub struct Transcript {
    style: Style,
    /// Print the start of each step, too: no progress bar shows it.
    progress: bool,
    /// On a terminal there are lines for what needs attention, but none for stages and true checks.
    fold: Option<Fold>,
    /// The result of the last step has no line.
    is_folded: bool,
    /// Procedure and node.
    subject: String,
    pub identity: Option<hawiz_core::plan::Identity>,
    pub terms: Terms,
    /// The beginning and the end are shown once for all systems of an application.
    pub is_part: bool,
    /// Comparisons and outputs that a failover has shown. It repeats its checks after the question.
    shown: BTreeSet<String>,
    /// Results of a loop that may continue.
    pending: Option<LoopResults>,
    /// The heading of the stage, until another line of the stage is printed.
    heading: Vec<String>,
    /// The heading of the current stage, to print it again.
    stage_heading: Vec<String>,
    /// Values that the running step has captured.
    captured: Vec<String>,
    /// The results of the running step's checks, by node.
    answers: Vec<(String, LookAnswer)>,
    printed_failure: Option<PrintedFailure>,
    /// The printed reasons why nodes are active that must not be. The final summary does not repeat them.
    active_reasons: Vec<String>,
    /// The nodes whose last printed proof was a check that passed.
    shown_inactive: BTreeSet<String>,
    /// Unreachable nodes with the reason that was printed last.
    unreachable: BTreeMap<String, String>,
    /// Title and node of the running step.
    pub current: Option<(String, String)>,
}

impl Transcript {
    pub fn new(style: Style) -> Self {
        Transcript {
            style,
            progress: !style.live,
            fold: None,
            is_folded: false,
            subject: String::new(),
            identity: None,
            terms: Terms::default(),
            is_part: false,
            shown: Default::default(),
            pending: None,
            heading: Vec::new(),
            stage_heading: Vec::new(),
            captured: Vec::new(),
            answers: Vec::new(),
            printed_failure: None,
            active_reasons: Vec::new(),
            shown_inactive: BTreeSet::new(),
            unreachable: BTreeMap::new(),
            current: None,
        }
    }
    /// For `hawiz show`: results only.
    pub fn for_report(style: Style) -> Self {
        Transcript { progress: false, ..Transcript::new(Style { live: false, ..style }) }
    }

    pub fn fold(&mut self, plan: &Plan, series: Series) {
        self.fold = Some(Fold::new(plan, series, self.style.live));
    }

    pub(super) fn is_brief(&self) -> bool {
        self.fold.is_some()
    }

    fn is_agreed(&self) -> bool {
        self.fold.as_ref().is_some_and(|fold| fold.series.is_agreed)
    }

    fn is_in_wizard(&self) -> bool {
        self.fold.as_ref().is_some_and(|fold| fold.series.is_in_wizard)
    }

    /// Whether a line that is neither a note nor a warning may be one. The scripts of a shipped playbook mark theirs.
    pub(super) fn shows_other_output(&self) -> bool {
        !self.fold.as_ref().is_some_and(|fold| fold.is_shipped)
    }

    /// The line of the last step, if it has none yet and needs one for its notes.
    pub(super) fn unfold(&mut self, title: &str, outcome: &Outcome) -> Vec<String> {
        if !self.is_folded {
            return self.flush_loop();
        }
        self.fold.iter_mut().for_each(|fold| fold.forget(title));
        let mut out = self.flush_loop();
        let earlier = self.fold.as_mut().map(Fold::take_noticed).unwrap_or_default();
        out.extend(self.ticked(&earlier));
        out.extend(match outcome {
            // A tick would say that the title is true.
            Outcome::Skipped(_) => {
                let line = format!("  {} Not applicable: {}", self.style.symbols().not_yet, harmless(title));
                wrap_indented(&line, self.style.width)
            }
            _ => self.ticked(&[title.into()]),
        });
        out
    }

    /// Takes the heading of the stage, if no line of the stage was printed yet.
    pub fn heading(&mut self) -> Vec<String> {
        std::mem::take(&mut self.heading)
    }

    /// Prints the heading of the stage again with its next line: there was a question about another stage.
    pub fn repeat_heading(&mut self) {
        self.heading.clone_from(&self.stage_heading);
    }

    pub fn event(&mut self, record: &Record) -> Vec<String> {
        self.fold.iter_mut().for_each(|fold| fold.note(&record.event));
        if let Event::StepFinished { .. } = record.event {
            return self.step_finished(record);
        }
        // An event without a line must not end a loop.
        if self.is_silent(&record.event) {
            return Vec::new();
        }
        let is_turn = matches!(
            record.event,
            Event::AttemptFailed { .. }
                | Event::LinkLost { .. }
                | Event::Interrupted { .. }
                | Event::WentUnplanned { .. }
        );
        let mut out = if is_turn { self.flush() } else { self.flush_loop() };
        if !matches!(record.event, Event::StageStarted { .. } | Event::StageSkipped { .. }) {
            out.extend(self.heading());
        }
        out.extend(self.lines(record));
        out
    }

    /// Updates the state of the running step. Returns whether the event has no line at this verbosity.
    fn is_silent(&mut self, event: &Event) -> bool {
        let quiet = self.style.verbose < 0;
        let verbose = self.style.verbose > 0;
        let (is_brief, is_listed) = (self.is_brief(), self.fold.as_ref().is_some_and(Fold::is_listed));
        let is_target = |node: &String| self.fold.as_ref().is_some_and(|fold| fold.target.as_ref() == Some(node));
        match event {
            Event::StepStarted { title, node, .. } => {
                self.current = Some((harmless(title).into_owned(), node_of_event(node)));
                self.answers.clear();
                true
            }
            Event::Looked(look) if look.purpose == LookPurpose::Check => {
                self.answers.retain(|(node, _)| *node != look.node);
                self.answers.push((look.node.clone(), look.answer));
                !verbose
            }
            Event::Captured { .. } if !verbose => true,
            Event::StageStarted { .. } | Event::StageSkipped { .. } if is_brief => true,
            Event::ProofTaken { proven: PeerStatus::LookedAt, node, .. }
                if is_listed || is_brief && is_target(node) =>
            {
                true
            }
            Event::Owed { .. } if self.is_in_wizard() => true,
            Event::RunStarted { .. } | Event::RunResumed { .. } if self.is_part && !verbose => true,
            Event::GateAnswered { .. } if self.is_part && is_brief => true,
            Event::StepIntent { .. } | Event::GateAnswered { by: AnsweredBy::YesFlag, .. } if self.is_agreed() => true,
            Event::RunStarted { procedure, target, .. } if self.is_agreed() => {
                self.subject = hawiz_core::plan::describe(procedure, None, target.as_deref(), false);
                true
            }
            Event::Confirmed { text } if is_brief && text.contains(READY) => true,
            Event::Captured { key, value, .. } if self.current.is_some() => {
                self.captured.push(self.captured_value(key, &value.to_display()));
                true
            }
            Event::Compared(comparison) => {
                let lines = super::comparison::lines(comparison, &self.style);
                lines.is_empty() || is_brief && !self.shown.insert(lines.concat())
            }
            Event::Looked(_) | Event::NodeLocked { .. } | Event::Output { .. } => !verbose,
            Event::StepIntent { .. } | Event::UndoIntent { .. } => !self.progress || quiet,
            Event::NodeSeen { node, unrecorded, .. } => {
                self.unreachable.remove(node);
                unrecorded.is_none() && !verbose
            }
            Event::NodeUnreachable { node, why } => {
                self.unreachable.insert(node.clone(), why.clone()).as_ref() == Some(why)
            }
            Event::ProofTaken { proven: PeerStatus::LookedAt, node, again } => {
                let is_repeated = !self.shown_inactive.insert(node.clone());
                quiet || (*again || is_repeated) && !verbose
            }
            Event::ProofTaken { proven: PeerStatus::Fenced(_) | PeerStatus::Attested, again: true, .. } => !verbose,
            Event::StageStarted { .. } | Event::StageSkipped { .. } => quiet,
            Event::Captured { .. } => false,
            Event::RunStarted { .. } | Event::RunResumed { .. } | Event::Chosen { .. } => quiet,
            // The answer is still on the screen.
            Event::GateAnswered { by, .. } => quiet || ((self.style.live || is_brief) && *by == AnsweredBy::Operator),
            Event::ServiceTried { .. } | Event::ServiceSeen { .. } | Event::DataCompared(_) => true,
            Event::GateAsked { .. } | Event::GateAnsweredEarly { .. } | Event::OperatorTime { .. } | Event::Other => {
                true
            }
            _ => false,
        }
    }

    fn lines(&mut self, record: &Record) -> Vec<String> {
        let m = self.style.symbols();
        let width = self.style.width;
        match &record.event {
            Event::RunStarted { .. } => self.run_started(&record.event),
            Event::RunResumed { run, purpose, .. } => {
                let text = format!("Continuing run {run}: {}", harmless(purpose));
                self.paint(Emphasis::Strong, wrap_indented(&text, width))
            }
            Event::NodeSeen { node, unrecorded: Some(why), .. } => {
                self.note(Emphasis::Doubt, m.doubt, &format!("{node} keeps no record of steps and no lock: {why}"))
            }
            Event::NodeSeen { node, .. } => self.plain_note(m.yes, &format!("{node} answers")),
            Event::NodeUnreachable { node, why } => {
                self.note(Emphasis::Doubt, m.doubt, &format!("{node} cannot be reached: {why}"))
            }
            Event::NodeLocked { node, .. } => self.plain_note(m.yes, &format!("{node} is locked for this run")),
            Event::NodeHeld { node, holder } => self.note(Emphasis::Bad, m.no, &format!("{node} is held by {holder}")),
            Event::ProofTaken { node, proven, .. } => self.proof_taken(node, proven, m),
            Event::StageStarted { title, number, of, .. } => {
                let heading = wrap_indented(&format!("{number}/{of}  {}", harmless(title)), width);
                self.heading = vec![String::new()];
                self.heading.extend(self.paint(Emphasis::Strong, heading));
                self.stage_heading.clone_from(&self.heading);
                Vec::new()
            }
            Event::StageSkipped { title, reason, already, .. } => {
                let (mark, how) = if *already { (m.already, "already done") } else { (m.not_yet, "skipped") };
                let why = if reason.is_empty() { String::new() } else { format!(": {reason}") };
                let mut out = vec![String::new()];
                out.extend(self.plain_note(mark, &format!("{title}: {how}{why}")));
                out
            }
            Event::DataCompared(_) => Vec::new(),
            Event::Looked(look) => self.looked(look, m),
            Event::Compared(comparison) => super::comparison::lines(comparison, &self.style),
            Event::GateAnswered { answer, by, .. } => {
                let by = match by {
                    AnsweredBy::YesFlag => "--yes",
                    AnsweredBy::Answers => "--answers",
                    AnsweredBy::Operator => "operator",
                    AnsweredBy::Nobody => "nobody",
                    AnsweredBy::Other(by) => by,
                };
                wrap_indented(&format!("  answered: {} ({})", harmless(answer), harmless(by)), width)
            }
            Event::StepIntent { title, node, attempt, .. } => {
                self.current = Some((harmless(title).into_owned(), node_of_event(node)));
                let attempt = if *attempt > 1 { format!(" {} attempt {attempt}", m.dot) } else { String::new() };
                self.step_started(&harmless(title), &format!("{}{attempt}", node_of_event(node)))
            }
            Event::UndoIntent { title, node, .. } => {
                self.step_started(&format!("undo: {}", harmless(title)), &node_of_event(node))
            }
            Event::AttemptFailed { .. } => self.attempt_failed(record),
            Event::UndoFinished { .. } => self.undo_finished(record),
            Event::Output { text, .. } => self.output_tail(text, usize::MAX),
            Event::LinkLost { step, node, why } => {
                let title = self.current.as_ref().map_or(step.as_str(), |(title, _)| title.as_str());
                let lost = if UNRECORDED.contains(&why.as_str()) {
                    why.clone()
                } else {
                    format!("lost contact with {node}: {why}")
                };
                let text = format!("  {} {lost}; checking on {node} how `{title}` ended", m.doubt);
                self.paint(Emphasis::Doubt, wrap_indented(&harmless(&text), width))
            }
            Event::Captured { key, value, .. } => {
                let text = format!("  captured: {}", self.captured_value(key, &value.to_display()));
                self.paint(Emphasis::Dim, wrap_indented(&harmless(&text), width))
            }
            Event::Chosen { step, choice, reason } => {
                self.failure_was_shown(step);
                let reason = reason.as_deref().map(|r| format!("; reason: {r}")).unwrap_or_default();
                wrap_indented(&harmless(&format!("  chosen: {choice}{reason}")), width)
            }
            Event::WentUnplanned { node, why } => {
                self.note(Emphasis::Bad, "!", &format!("Unplanned from here on: {node} is treated as lost ({why})"))
            }
            Event::Owed { clean_ups } => {
                let clean_ups = Vec::from_iter(
                    clean_ups.iter().filter(|clean_up| !self.fold.as_ref().is_some_and(|fold| fold.settles(clean_up))),
                );
                if clean_ups.is_empty() {
                    return Vec::new();
                }
                let mut out =
                    self.note(Emphasis::Doubt, "!", "Pending clean-up of earlier runs (`hawiz settle` finishes it):");
                for clean_up in clean_ups {
                    let text = format!("    {}", harmless(&clean_up.describe()));
                    out.extend(self.paint(Emphasis::Doubt, wrap_indented(&text, width)));
                }
                out
            }
            Event::Registered { register, nodes, missed } => {
                let mut out = Vec::new();
                if self.style.verbose > 0 || !missed.is_empty() {
                    let text = format!("recorded on {}: {}", nodes.join(", "), register.describe());
                    out = self.plain_note(m.yes, &text);
                }
                for (node, why) in missed {
                    let text = format!("the system record on {node} is out of date: {why}");
                    out.extend(self.note(Emphasis::Doubt, m.doubt, &text));
                }
                out
            }
            Event::Noted { text } | Event::TargetUsed { text } => self.note(Emphasis::Doubt, "!", text),
            Event::Confirmed { text } => self.note(Emphasis::Good, m.yes, text),
            Event::Interrupted { signal, then } => self.note(Emphasis::Doubt, "!", &format!("{signal}: {then}")),
            Event::RunFinished { .. } => self.summary(&record.event),
            // On a terminal the progress lines show it.
            Event::Waiting { nodes, next: None } if !self.style.live && !nodes.is_empty() => {
                self.note(Emphasis::Doubt, m.doubt, &waiting_text(nodes))
            }
            Event::Waiting { .. }
            | Event::ServiceTried { .. }
            | Event::ServiceSeen { .. }
            | Event::GateAsked { .. }
            | Event::GateAnsweredEarly { .. }
            | Event::StepStarted { .. }
            | Event::StepFinished { .. }
            | Event::OperatorTime { .. }
            | Event::Other => Vec::new(),
        }
    }

    fn paint(&self, emphasis: Emphasis, lines: Vec<String>) -> Vec<String> {
        lines.iter().map(|line| self.style.paint(emphasis, line)).collect()
    }
    fn plain_note(&self, mark: &str, text: &str) -> Vec<String> {
        wrap_indented(&format!("{mark} {}", harmless(text)), self.style.width)
    }
    fn note(&self, emphasis: Emphasis, mark: &str, text: &str) -> Vec<String> {
        self.paint(emphasis, self.plain_note(mark, text))
    }

    /// Title and procedure. The run's id and the files that were read appear with `-v`.
    fn run_started(&mut self, event: &Event) -> Vec<String> {
        let Event::RunStarted { run, procedure, target, from, unplanned, title, sources, comment, .. } = event else {
            return Vec::new();
        };
        let width = self.style.width;
        let title = hawiz_core::plan::identity::heading(self.identity.as_ref(), title);
        let mut what = hawiz_core::plan::describe(procedure, from.as_deref(), target.as_deref(), *unplanned);
        if self.fold.as_ref().is_some_and(Fold::has_subject_in_question) {
            // Like the heading of a stage, it is printed only if something else comes before the question.
            self.heading = wrap_indented(&harmless(&std::mem::take(&mut what)), width);
        }
        let name = self.identity.as_ref().and_then(|identity| identity.name.clone());
        let is_long = self.is_brief() && display_width(&title) + display_width(&what) + 2 > width;
        let title = name.filter(|_| is_long).unwrap_or(title);
        let mut out = self.paint(Emphasis::Strong, with_right_note(&harmless(&title), &harmless(&what), width));
        if self.style.verbose > 0 {
            out.extend(wrap_indented(&format!("Run {run}. Read: {}", harmless(&sources.join(", "))), width));
        }
        out.extend(
            comment
                .iter()
                .filter(|_| !self.is_in_wizard())
                .flat_map(|c| wrap_indented(&format!("Comment: {}", harmless(c)), width)),
        );
        out
    }

    fn proof_taken(&mut self, node: &str, status: &PeerStatus, symbols: &Symbols) -> Vec<String> {
        let emphasis = match status {
            PeerStatus::LookedAt | PeerStatus::Attested | PeerStatus::Fenced(_) => Emphasis::Good,
            PeerStatus::CannotTell(_) => Emphasis::Doubt,
            PeerStatus::Active(_) | PeerStatus::Alive(_) => Emphasis::Bad,
        };
        if *status != PeerStatus::LookedAt {
            self.shown_inactive.remove(node);
        }
        if let PeerStatus::Active(why) = status {
            // After an undo a part may be left. The next line or the summary says so.
            if self.fold.as_ref().is_some_and(|fold| fold.has_undone) {
                return Vec::new();
            }
            self.active_reasons.push(format!(": {why}"));
        }
        self.note(emphasis, peer_mark(status, symbols), &peer_status(node, status, "", self.terms))
    }

    fn looked(&self, look: &LookTaken, symbols: &Symbols) -> Vec<String> {
        let mark = match look.answer {
            LookAnswer::Yes => symbols.yes,
            LookAnswer::No => symbols.no,
            _ => symbols.doubt,
        };
        let left = format!("    {mark} {}: {}", plain::purpose(look.purpose), harmless(&look.title));
        let mut out = self.paint(Emphasis::Dim, with_right_note(&left, &node_of_event(&look.node), self.style.width));
        out.extend(self.output_tail(&look.evidence, 4));
        out
    }
}
