//! `hawiz report`: what an auditor or a post-mortem needs of a run, as Markdown, HTML, JSON or JUnit XML.
//!
//! Invariant: a report is made from the plan and the records alone, so every stored run has one.
//! Invariant: all formats are written from one [`RunReport`]. Text of nodes and playbooks is escaped by each format.

mod build;
mod html;
mod junit;
mod markdown;
mod period;
mod several;
mod svg;

pub use period::PeriodReport;

use super::layout::count;
use hawiz_core::records::actor::user_of;
use hawiz_core::records::event::Verdict;
use hawiz_core::terms::Terms;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportFormat {
    Markdown,
    Html,
    Json,
    Junit,
}

/// A report as plain data. `--format json` prints it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunReport {
    pub format: u32,
    pub run: String,
    /// The playbook's title.
    pub title: String,
    /// `failover from alpha to beta`
    pub procedure: String,
    /// The reason that the operator gave (`--comment`).
    pub comment: Option<String>,
    /// Everyone who worked on the run.
    pub who: Vec<String>,
    /// The files from which the plan was made.
    pub sources: Vec<String>,
    pub started: String,
    pub ended: String,
    /// `None`: the run has no end.
    pub verdict: Option<Verdict>,
    pub result: String,
    pub exit: Option<u8>,
    pub why: Option<String>,
    /// The writes that the run has given up, or may have.
    #[serde(default)]
    pub loss: Vec<String>,
    pub times: Times,
    pub nodes: Vec<NodeState>,
    #[serde(skip)]
    pub terms: Terms,
    pub steps: Vec<StepReport>,
    pub skipped: Vec<Skipped>,
    /// What is left to do.
    pub open: Vec<String>,
    pub attestations: Vec<Statement>,
    /// Answers to gates and menus.
    pub answers: Vec<Statement>,
    pub spans: Vec<ReportSpan>,
    /// The result with what it must not hide: changed records, failures, a missed target.
    pub headline: String,
    /// Failed attempts, also those that a later one has made good.
    pub failures: usize,
    /// When another node was proven inactive, and how.
    pub proofs: Vec<Statement>,
    /// The notes and warnings of steps that succeeded, such as the data that a lost source had alone.
    pub notes: Vec<String>,
    pub evidence: Evidence,
    pub rpo_ms: Option<u64>,
    /// The second failover of a live drill.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub way_back: Option<Box<RunReport>>,
    /// Markdown has the whole text of the commands.
    #[serde(skip)]
    pub is_whole: bool,
}

/// What shows that the report is about this run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Evidence {
    /// The versions of hawiz that have worked on the run.
    pub hawiz: Vec<String>,
    pub plan_digest: String,
    /// Each file with its digest.
    pub sources: Vec<String>,
    pub records: usize,
    /// That of the last record, if it covers all of them, and they fit it.
    pub journal_digest: Option<String>,
    /// What was changed in the records.
    pub problem: Option<String>,
}

/// Milliseconds. Operator, machine and idle time add up to `wall_ms`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Times {
    pub wall_ms: u64,
    /// hawiz and the nodes worked.
    pub machine_ms: u64,
    /// An operator answered questions or did something by hand.
    pub operator_ms: u64,
    /// hawiz was not running.
    pub idle_ms: u64,
    /// The time without service; `None` if the run did not stop the service.
    pub down_ms: Option<u64>,
    pub still_down: bool,
    /// The source was lost before the run, so the outage was longer.
    pub at_least: bool,
    /// The checks of the service have seen the outage. Otherwise its time is an estimate.
    #[serde(default)]
    pub measured: bool,
    pub target_ms: Option<u64>,
    /// Whether the target time was met.
    pub target_met: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeState {
    pub node: String,
    pub state: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StepReport {
    pub number: usize,
    pub step: String,
    pub title: String,
    pub node: String,
    /// `check`, `change`, `manual` or `undo`.
    pub kind: String,
    /// `done`, `already`, `passed`, `skipped`, `failed`, `unknown` or `undone`.
    pub outcome: String,
    pub why: Option<String>,
    pub attempts: u32,
    /// From the beginning of the run.
    pub start_ms: u64,
    pub took_ms: u64,
    /// The shell text that ran, or what the operator was to do.
    pub command: String,
    /// Its short form; empty if it has none.
    pub short: String,
    pub utc: String,
    /// The end of the output, if the step failed or the playbook wants it shown.
    pub output: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Skipped {
    pub what: String,
    pub why: String,
}

/// What somebody said, with the time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Statement {
    pub utc: String,
    pub who: String,
    pub text: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReportSpan {
    pub what: SpanKind,
    pub start_ms: u64,
    pub end_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SpanKind {
    Operator,
    Idle,
    Outage,
}

impl RunReport {
    pub fn render(&self, format: ReportFormat) -> String {
        if let Some(text) = self.way_back.as_ref().and_then(|back| several::live_drill([self, back], format)) {
            return text;
        }
        match format {
            ReportFormat::Markdown => markdown::render(self),
            ReportFormat::Html => html::render(self),
            ReportFormat::Json => serde_json::to_string_pretty(self).expect("plain data") + "\n",
            ReportFormat::Junit => junit::render(self),
        }
    }
}

/// A rough name of what an outcome means: good, neutral or bad.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Tone {
    Good,
    Neutral,
    Bad,
}

impl StepReport {
    fn tone(&self) -> Tone {
        match self.outcome.as_str() {
            "failed" | "unknown" => Tone::Bad,
            "skipped" | "already" => Tone::Neutral,
            _ => Tone::Good,
        }
    }
}

impl RunReport {
    fn tone(&self) -> Tone {
        match self.verdict {
            _ if self.evidence.problem.is_some() => Tone::Bad,
            Some(Verdict::Completed) if self.failures > 0 || self.times.target_met == Some(false) => Tone::Neutral,
            Some(Verdict::Completed) if self.loss.is_empty() => Tone::Good,
            Some(Verdict::Completed) => Tone::Neutral,
            Some(Verdict::Declined | Verdict::Dry | Verdict::RolledBack | Verdict::Degraded) => Tone::Neutral,
            _ => Tone::Bad,
        }
    }

    fn outcome(&self) -> String {
        let changed =
            self.evidence.problem.as_ref().map(|problem| format!("THE RECORDS WERE CHANGED ({problem}). They say: "));
        let is_done = matches!(self.verdict, Some(Verdict::Completed | Verdict::Degraded | Verdict::RolledBack));
        let after =
            (is_done && self.failures > 0).then(|| format!(", after {}", count(self.failures, "failure", "failures")));
        let (verdict, details) = self.result.split_at(self.result.find("; ").unwrap_or(self.result.len()));
        format!("{}{verdict}{}{details}", changed.unwrap_or_default(), after.unwrap_or_default())
    }

    pub fn compose_headline(&self) -> String {
        let times = &self.times;
        let at_least = if times.at_least || times.still_down { "at least " } else { "" };
        let down = times.down_ms.map(|down| format!(". Down {at_least}{}", span(down))).unwrap_or_default();
        let missed = times.target_ms.filter(|_| times.is_late());
        let missed = missed.map(|target| format!("; target of {} missed", span(target))).unwrap_or_default();
        let loss = if self.loss.is_empty() { "" } else { ". A possible data loss was accepted" };
        format!("{}{down}{missed}{loss}", self.outcome())
    }

    /// The first table, as pairs of label and text.
    fn rows(&self) -> Vec<(&str, String)> {
        let mut rows = vec![
            ("Run", self.run.clone()),
            ("Who", self.who.join("; ")),
            ("Why", self.comment.clone().unwrap_or_else(|| "no reason was given".into())),
            ("Started", local(&self.started)),
            ("Ended", local(&self.ended)),
        ];
        rows.extend(self.why.iter().map(|why| ("Ended because", why.clone())));
        rows.extend(self.time_rows());
        rows.extend(self.nodes.iter().map(|n| (n.node.as_str(), self.terms.state(&n.state))));
        rows
    }

    /// The lists that are not empty, each with its title.
    fn lists(&self) -> Vec<(&'static str, Vec<String>)> {
        let said = |all: &[Statement]| {
            all.iter().map(|s| format!("{}: {} ({})", local(&s.utc), s.text, user_of(&s.who))).collect()
        };
        let lists = [
            (super::report::ACCEPTED_LOSS, self.loss.clone()),
            ("Open items", self.open.clone()),
            ("Notes", self.notes.clone()),
            ("Skipped", self.skipped.iter().map(|s| format!("{}: {}", s.what, s.why)).collect()),
            ("Attested by an operator", said(&self.attestations)),
            ("Answers", said(&self.answers)),
            ("Proofs", self.proofs.iter().map(|s| format!("{}: {}", local(&s.utc), s.text)).collect()),
            ("Evidence", self.evidence.lines()),
        ];
        lists.into_iter().filter(|(_, items)| !items.is_empty()).collect()
    }

    /// The times as pairs of label and text, for tables.
    fn time_rows(&self) -> Vec<(&'static str, String)> {
        let times = &self.times;
        let mut rows = Vec::new();
        if let Some(down) = times.down_ms {
            let at_least = if times.at_least { "at least " } else { "" };
            // Another run, also one of another control host, may have brought the service back.
            let still = if times.still_down { ", not back at the last record" } else { "" };
            let how = if times.measured { "measured" } else { "estimate" };
            rows.push(("Without service", format!("{at_least}{}{still} ({how})", span(down))));
        }
        if let Some(target) = times.target_ms {
            let met = match times.target_met {
                Some(true) => " (met)",
                Some(false) if times.is_late() => " (missed)",
                Some(false) => " (open)",
                None => " (unknown: the outage began before the run)",
            };
            rows.push(("Target", format!("{}{met}", span(target))));
        }
        rows.push(("Whole run", span(times.wall_ms)));
        rows.push(("hawiz and nodes", span(times.machine_ms)));
        rows.push(("Operator", span(times.operator_ms)));
        rows.push(("hawiz not running", span(times.idle_ms)));
        rows
    }
}

impl Times {
    fn is_late(&self) -> bool {
        self.down_ms.zip(self.target_ms).is_some_and(|(down, target)| down > target)
    }
}

impl Evidence {
    fn lines(&self) -> Vec<String> {
        let records = count(self.records, "record", "records");
        let journal = match (&self.problem, &self.journal_digest) {
            (Some(problem), _) => format!("The journal is NOT verified: {problem}"),
            (None, Some(digest)) => {
                format!("The journal is verified: {records}, none was changed. Last digest {digest}")
            }
            (None, None) => format!("The journal is not verified: some of its {records} have no digest"),
        };
        let plan = format!("hawiz {}; digest of the plan {}", self.hawiz.join(" and "), self.plan_digest);
        [journal, plan].into_iter().chain(self.sources.iter().cloned()).collect()
    }
}

impl StepReport {
    fn name(&self) -> String {
        format!("{}{}", if self.kind == "undo" { "undo: " } else { "" }, self.title)
    }
}

/// A time in the report. It is rounded, and precise enough that the parts add up to the whole run.
fn span(ms: u64) -> String {
    let tenths = (ms + 50) / 100;
    let seconds = match tenths % 10 {
        0 => format!("{} s", tenths / 10 % 60),
        tenth => format!("{}.{tenth} s", tenths / 10 % 60),
    };
    match tenths / 600 {
        0 => seconds,
        minutes @ 1..10 if seconds == "0 s" => format!("{minutes} min"),
        minutes @ 1..10 => format!("{minutes} min {seconds}"),
        _ => super::layout::time_span(std::time::Duration::from_millis(ms)),
    }
}

/// A time of day with its zone, or the text as it is.
fn local(utc: &str) -> String {
    let local = super::parse_time(utc).map(|t| t.with_timezone(&chrono::Local));
    local.map_or(utc.to_string(), |t| t.format("%Y-%m-%d %H:%M:%S %:z").to_string())
}

#[cfg(test)]
mod tests {
    #[test]
    fn times_are_rounded_so_that_they_add_up() {
        let times = [0, 49, 2_050, 15_800, 59_960, 70_400, 660_900].map(super::span);
        assert_eq!(times, ["0 s", "0 s", "2.1 s", "15.8 s", "1 min", "1 min 10.4 s", "11 min 1 s"]);
    }
}
