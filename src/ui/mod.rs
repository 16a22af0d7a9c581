//! Views of a run: terminal, log and JSON. All are drawn from the [`Record`]s of the journal.
//!
//! Invariant: a view decides nothing and never stops a run. If its output fails (a closed pipe, a full disk), [`QuietWriter`]
//! drops the rest. Nothing here imports the engine or a transport.
//!
//! [`open_views`] returns the views for `--output`. Before a question is asked, [`View::pause`] is called, and
//! [`View::resume`] after it, so that no progress line is drawn into the question.

pub mod bookkeeping;
pub mod change_lines;
pub mod comparison;
pub(crate) mod diff;
pub mod json;
pub(crate) mod labels;
pub mod layout;
pub mod node_rows;
pub mod nodes;
pub mod notes;
pub mod plain;
pub mod plan;
pub mod questions;
pub mod report;
pub mod run_report;
pub mod service;
pub mod shell_wrap;
pub mod short;
pub mod table;
pub mod term;
pub mod transcript;
pub mod waiting;

use chrono::{DateTime, Utc};
use hawiz_core::escape;
use hawiz_core::plan::{LookAnswer, LookPurpose, Plan};
use hawiz_core::records::comparison::Comparison;
use hawiz_core::records::event::{LookTaken, Outcome, PeerStatus, Record};
use hawiz_core::shell::Value;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::io::{IsTerminal, Write};

/// Shows the events of a run.
pub trait View {
    fn event(&mut self, record: &Record);
    /// Called before the first event, with the plan and the records of earlier invocations.
    fn begin(&mut self, _plan: &Plan, _earlier: &[Record]) {}
    /// Called before that, if the run is one of several.
    fn belongs_to(&mut self, _series: Series) {}
    /// The same, if it shares the screen with the runs of other systems.
    fn is_part(&mut self, _part: &Part) {}
    /// Called after the last event. Restores the terminal.
    fn finish(&mut self);
    /// Called before a question is drawn: no progress lines until [`View::resume`].
    fn pause(&mut self) {}
    /// The same before a gate, whose text includes the heading of its stage.
    fn gate(&mut self) {
        self.pause();
    }
    fn resume(&mut self) {}
}

/// What the screen has before and after a run, so that the run need not repeat it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Series {
    /// One question has listed the changes of this run and of others.
    pub is_agreed: bool,
    /// The wizard offers the next commands.
    pub is_in_wizard: bool,
    /// The lines after the result tell which nodes are standbys.
    pub names_standbys: bool,
}

/// One system on a screen that has those of a whole application.
#[derive(Clone, Debug, Default)]
pub struct Part {
    pub system: String,
    /// The system whose lines were printed last.
    pub last_shown: std::rc::Rc<std::cell::RefCell<String>>,
}

/// Several views of one run.
#[derive(Default)]
pub struct Views(pub Vec<Box<dyn View>>);

impl View for Views {
    fn event(&mut self, record: &Record) {
        self.0.iter_mut().for_each(|v| v.event(record));
    }
    fn begin(&mut self, plan: &Plan, earlier: &[Record]) {
        self.0.iter_mut().for_each(|v| v.begin(plan, earlier));
    }
    fn belongs_to(&mut self, series: Series) {
        self.0.iter_mut().for_each(|v| v.belongs_to(series));
    }
    fn is_part(&mut self, part: &Part) {
        self.0.iter_mut().for_each(|v| v.is_part(part));
    }
    fn finish(&mut self) {
        self.0.iter_mut().for_each(|v| v.finish());
    }
    fn pause(&mut self) {
        self.0.iter_mut().for_each(|v| v.pause());
    }
    fn gate(&mut self) {
        self.0.iter_mut().for_each(|v| v.gate());
    }
    fn resume(&mut self) {
        self.0.iter_mut().for_each(|v| v.resume());
    }
}

/// `--output`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutputFormat {
    Term,
    Plain,
    Json,
}

/// The kind of stdout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StdoutKind {
    Terminal,
    /// A pipe, while stderr is a terminal.
    Pipe,
    /// Anything else.
    File,
}

impl StdoutKind {
    /// The stdout of this process.
    pub fn current() -> StdoutKind {
        let fifo = |s: rustix::fs::Stat| rustix::fs::FileType::from_raw_mode(s.st_mode).is_fifo();
        match std::io::stdout().is_terminal() {
            true => StdoutKind::Terminal,
            false if std::io::stderr().is_terminal() && rustix::fs::fstat(std::io::stdout()).is_ok_and(fifo) => {
                StdoutKind::Pipe
            }
            false => StdoutKind::File,
        }
    }
}

/// The views for `--output`. With `term`, a file gets the log, too. A pipe usually ends on the same terminal (`| tee`), so it gets
/// the finished lines, and the terminal gets no others.
pub fn open_views(output: OutputFormat, style: Style, stdout: StdoutKind) -> Views {
    Views(match (output, stdout) {
        (OutputFormat::Plain, _) => vec![Box::new(plain::PlainView::stdout(style.verbose))],
        (OutputFormat::Json, _) => vec![Box::new(json::JsonView::stdout())],
        (OutputFormat::Term, StdoutKind::Terminal) => vec![Box::new(term::TermView::stderr(style))],
        (OutputFormat::Term, StdoutKind::Pipe) => {
            vec![Box::new(term::TermView::record(Style { colours: false, ..style }))]
        }
        (OutputFormat::Term, StdoutKind::File) => {
            vec![Box::new(term::TermView::stderr(style)), Box::new(plain::PlainView::stdout(style.verbose))]
        }
    })
}

/// Width, characters and colours of the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Style {
    pub width: usize,
    /// Print ASCII only.
    pub ascii: bool,
    pub colours: bool,
    /// -1 for `-q`, 1 for `-v`.
    pub verbose: i8,
    /// Lines may be redrawn: a terminal that is not `TERM=dumb`, without a screen reader.
    pub live: bool,
}

/// `--color`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ColorMode {
    Auto,
    Always,
    Never,
}

impl Style {
    /// For a log or a golden file: `width` columns, no colours, no progress lines.
    pub fn plain(width: usize, ascii: bool) -> Style {
        Style { width, ascii, colours: false, verbose: 0, live: false }
    }
    /// The width for lines on stdout that programs may read: these are wrapped only on a terminal.
    pub fn line_width(&self) -> usize {
        if std::io::stdout().is_terminal() { self.width } else { usize::MAX }
    }
    /// The abilities of this process's stderr. `NO_COLOR`, `TERM=dumb`, the locale and `ACCESSIBLE` (no progress lines, for
    /// screen readers) restrict them.
    pub fn stderr(colour: ColorMode, verbose: i8) -> Style {
        Style::of(&console::Term::stderr(), colour, verbose)
    }
    /// The same for stdout, where dry runs, plans and reports are printed.
    pub fn stdout(colour: ColorMode, verbose: i8) -> Style {
        Style::of(&console::Term::stdout(), colour, verbose)
    }
    fn of(term: &console::Term, colour: ColorMode, verbose: i8) -> Style {
        let env = |name: &str| std::env::var(name).ok().filter(|v| !v.is_empty());
        let dumb = env("TERM").is_none_or(|t| t == "dumb");
        let locale = env("LC_ALL").or_else(|| env("LC_CTYPE")).or_else(|| env("LANG")).unwrap_or_default();
        let utf8 = locale.to_ascii_lowercase().replace('-', "").ends_with("utf8");
        let terminal = term.is_term();
        let colours = match colour {
            ColorMode::Always => true,
            ColorMode::Never => false,
            ColorMode::Auto => terminal && !dumb && env("NO_COLOR").is_none(),
        };
        let width = term.size_checked().map(|(_, w)| w as usize).filter(|w| *w > 0).unwrap_or(80);
        Style {
            width: width.clamp(20, 120),
            ascii: !utf8 || (terminal && dumb),
            colours,
            verbose,
            live: terminal && !dumb && env("ACCESSIBLE").is_none(),
        }
    }
    pub fn symbols(&self) -> &'static Symbols {
        if self.ascii { &ASCII } else { &UTF8 }
    }
    pub fn paint(&self, ink: Emphasis, text: &str) -> String {
        if !self.colours || text.is_empty() {
            return text.to_string();
        }
        let style = console::Style::new().force_styling(true);
        match ink {
            Emphasis::Good => style.green(),
            Emphasis::Bad => style.red().bold(),
            Emphasis::Doubt => style.yellow(),
            Emphasis::Change => style.cyan(),
            Emphasis::Strong => style.bold(),
            Emphasis::Dim => style.dim(),
        }
        .apply_to(text)
        .to_string()
    }
}

/// The meaning of a colour. Colours only repeat what a sign or a word says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Emphasis {
    Good,
    Bad,
    Doubt,
    Change,
    Strong,
    Dim,
}

/// The signs in front of lines. The ASCII set uses two characters, and words where possible, for braille and speech.
#[derive(Debug)]
pub struct Symbols {
    pub yes: &'static str,
    pub no: &'static str,
    pub doubt: &'static str,
    pub change: &'static str,
    pub already: &'static str,
    pub not_yet: &'static str,
    pub dot: &'static str,
    pub more: &'static str,
    pub bar: &'static str,
}
pub const UTF8: Symbols =
    Symbols {
        yes: "✓", no: "✗", doubt: "?", change: "→", already: "=", not_yet: "·", dot: "·", more: "…", bar: "│"
    };
pub const ASCII: Symbols = Symbols {
    yes: "ok",
    no: "NO",
    doubt: "??",
    change: "->",
    already: "==",
    not_yet: "..",
    dot: "-",
    more: "...",
    bar: "|",
};
impl Symbols {
    /// The width of each sign of a set, in columns.
    pub fn width(&self) -> usize {
        escape::display_width(self.yes)
    }
}

/// A writer that ignores errors and drops all output after the first one.
pub struct QuietWriter {
    out: Option<Box<dyn Write + Send>>,
}
impl QuietWriter {
    pub fn new(out: impl Write + Send + 'static) -> Self {
        QuietWriter { out: Some(Box::new(out)) }
    }
    pub fn write(&mut self, text: &str) {
        if let Some(out) = &mut self.out
            && (out.write_all(text.as_bytes()).is_err() || out.flush().is_err())
        {
            self.out = None;
        }
    }
    pub fn line(&mut self, text: &str) {
        self.write(&format!("{text}\n"));
    }
}

/// The result of a check, with its time.
#[derive(Clone, Debug, PartialEq)]
pub struct Observation {
    pub looked: LookTaken,
    pub at: Option<DateTime<Utc>>,
}

/// The results of checks and the state of the nodes, which dry runs and gates show with the plan.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    /// By step instance or stage id. Only the newest result for each purpose and node.
    results: HashMap<String, Vec<Observation>>,
    /// Changes that are done, in this or an earlier invocation.
    finished: HashSet<String>,
    /// Nodes that cannot be reached, with the reason.
    pub unreachable: BTreeMap<String, String>,
    /// Whether each peer is inactive, with the time of the proof.
    pub proofs: BTreeMap<String, (PeerStatus, Option<DateTime<Utc>>)>,
    /// The run-time values that are known.
    pub values: BTreeMap<String, Value>,
    /// Nodes that answered.
    pub nodes: Vec<String>,
    /// Nodes that keep no claims and no lock, with the reason.
    pub unrecorded: BTreeMap<String, String>,
    /// A description of the other run that holds the lock of a node.
    pub held: Option<String>,
    /// Whether a run would refuse, if an inspection has judged that. The results of checks do not show every reason.
    pub refuses: Option<bool>,
    /// The second failover of a live drill.
    pub way_back: Option<hawiz_core::plan::Plan>,
    /// The runs with which that drill may return a node.
    pub returns: Vec<hawiz_core::plan::Plan>,
    /// Checks that a run would wait for; see [`hawiz_engine::inspect::Inspection::awaited`].
    pub awaited: BTreeSet<String>,
    /// The newest comparison of each step with `same = "facts"`.
    pub comparisons: Vec<Comparison>,
    /// The service was already down when the failover began.
    pub was_down: bool,
    /// The present time, for the age of results.
    pub now: Option<DateTime<Utc>>,
}

impl Observations {
    /// Applies an event.
    pub fn record(&mut self, record: &Record) {
        use hawiz_core::records::event::Event;
        let at = parse_time(&record.utc);
        match &record.event {
            Event::Looked(looked) => {
                if looked.purpose == LookPurpose::After && looked.answer != LookAnswer::Yes {
                    self.finished.remove(&looked.step);
                }
                self.add(looked.clone(), at);
            }
            Event::Compared(comparison) => {
                self.comparisons.retain(|known| known.step != comparison.step);
                self.comparisons.push(comparison.clone());
            }
            Event::StepFinished { step, outcome: Outcome::Done | Outcome::Already, .. } => {
                self.finished.insert(step.clone());
            }
            Event::StepIntent { step, .. } => {
                self.finished.remove(step);
            }
            Event::NodeSeen { node, unrecorded, .. } => {
                self.unreachable.remove(node);
                match unrecorded {
                    Some(why) => self.unrecorded.insert(node.clone(), why.clone()),
                    None => self.unrecorded.remove(node),
                };
                if !self.nodes.contains(node) {
                    self.nodes.push(node.clone());
                }
            }
            Event::NodeUnreachable { node, why } => {
                self.unreachable.insert(node.clone(), why.clone());
            }
            Event::ProofTaken { node, proven, .. } => {
                self.proofs.insert(node.clone(), (proven.clone(), at));
            }
            Event::ServiceTried { is_down, .. } => self.was_down = *is_down,
            Event::Captured { key, value, .. } => {
                self.values.insert(key.clone(), value.clone());
            }
            _ => {}
        }
    }
    pub fn add(&mut self, looked: LookTaken, at: Option<DateTime<Utc>>) {
        if !self.nodes.contains(&looked.node) {
            self.nodes.push(looked.node.clone());
        }
        let all = self.results.entry(looked.step.clone()).or_default();
        all.retain(|s| s.looked.purpose != looked.purpose || s.looked.node != looked.node);
        all.push(Observation { looked, at });
    }
    /// The results of a step for a purpose, one a node.
    pub fn of<'a>(&'a self, step: &str, purpose: LookPurpose) -> impl Iterator<Item = &'a Observation> + use<'a> {
        self.results.get(step).into_iter().flatten().filter(move |s| s.looked.purpose == purpose)
    }
    pub fn one(&self, step: &str, purpose: LookPurpose) -> Option<&Observation> {
        self.of(step, purpose).next()
    }
    /// All results by step, for `--format json`.
    pub fn all(&self) -> Vec<&Observation> {
        let mut all: Vec<&Observation> = self.results.values().flatten().collect();
        all.sort_by(|a, b| (&a.looked.step, &a.looked.node, a.at).cmp(&(&b.looked.step, &b.looked.node, b.at)));
        all
    }
    /// Whether a change is done. Results from before it are outdated.
    pub fn is_done_for_now(&self, id: &str) -> bool {
        self.one(id, LookPurpose::Before).is_some_and(|it| it.looked.is_done_for_now())
    }
    pub fn is_finished(&self, step: &str) -> bool {
        self.finished.contains(step)
    }
    pub fn is_empty(&self) -> bool {
        self.results.is_empty()
    }
    /// Seconds since `at`, if both times are known.
    pub fn age(&self, at: Option<DateTime<Utc>>) -> Option<i64> {
        Some((self.now? - at?).num_seconds().max(0))
    }
}

/// Parses the time of a record.
pub fn parse_time(utc: &str) -> Option<DateTime<Utc>> {
    DateTime::parse_from_rfc3339(utc).ok().map(|t| t.with_timezone(&Utc))
}
