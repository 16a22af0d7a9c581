//! How long a failover left the system without service, computed from its plan and its events.
//!
//! The time is measured if the run has repeated the checks of the service ([`super::measurement`]). Otherwise it is an
//! estimate: from the first change on the source to the last change of the target's activation, or to the last check there
//! that waits.
//!
//! Invariant: the same records always give the same times. No clock is read here.

use super::measurement::Measurement;
use crate::plan::{LookAnswer, Plan, Reach};
use crate::records::event::{Event, Outcome, Record, Verdict};
use crate::records::next_step::NextStep;
use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

/// The times of a failover, as the last event of an invocation has them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceTime {
    /// From the first change to the end of the invocation.
    pub took_ms: u64,
    /// The time without service.
    pub down_ms: u64,
    /// The service is still down.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub still_down: bool,
    /// The source was lost before the run, or a check of the service was false then. So the outage may have been longer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub at_least: bool,
    /// The service may have answered for a part of that time: hawiz did not run then, or the stop of the source had failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub at_most: bool,
    /// The checks of the service have seen the outage. Otherwise its time is an estimate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub measured: bool,
    /// If the source was lost: the time from its last write that the target has to the end of the outage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_last_write_ms: Option<u64>,
    /// The target time (`rto` in the site file).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target_ms: Option<u64>,
}

impl ServiceTime {
    /// Whether the service was down for longer than the target time. `None` without a target time.
    pub fn is_late(&self) -> Option<bool> {
        self.target_ms.map(|target| self.down_ms > target)
    }
}

/// Whether the nodes themselves showed an outage at the end of an invocation. The engine has asked them and reports it in the first
/// next step. A source whose deactivation failed may still be active.
pub fn is_outage_confirmed(next: &[NextStep]) -> bool {
    next.first().is_some_and(NextStep::is_confirmed_outage)
}

/// An outage that has not ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outage {
    pub since: DateTime<Utc>,
    /// Time without service before `since`, in this run.
    pub earlier: Duration,
    pub at_least: bool,
    /// Only the operator has said that the source is lost. It may still serve.
    pub is_assumed: bool,
    pub target: Option<Duration>,
}

/// Follows the events of a failover in an exclusive system.
#[derive(Clone, Debug)]
pub struct ServiceClock {
    rto: Option<Duration>,
    /// The changes with which the source gives up.
    of_source: BTreeSet<String>,
    of_target: BTreeSet<String>,
    /// Stages of the target with their changes: a skipped stage has no events of its steps.
    stages: Vec<(String, Vec<String>)>,
    /// `of_target` and `stages` if the failover becomes unplanned.
    instead: Option<Box<ServiceClock>>,
    /// Changes of the source that are in place.
    given_up: BTreeSet<String>,
    /// Those that have succeeded.
    finished: BTreeSet<String>,
    /// Changes of the target that have not finished.
    pending: BTreeSet<String>,
    /// Otherwise an undo only ends a temporary change.
    rolling_back: bool,
    first_change: Option<DateTime<Utc>>,
    /// The end of the last change.
    last_change: Option<DateTime<Utc>>,
    last_record: Option<DateTime<Utc>>,
    down_since: Option<DateTime<Utc>>,
    /// Outages that have ended.
    ended: Vec<Span>,
    /// Since when the service is known to be down, if it was lost before the run.
    lost_at: Option<DateTime<Utc>>,
    target: Option<String>,
    /// The time of the newest data on the target, when the run first saw it.
    last_write: Option<DateTime<Utc>>,
    is_unplanned: bool,
    /// A check of the service was false before the failover, so some clients may have had none for longer.
    was_impaired: bool,
    /// The last attempt was a change of the source, and has failed.
    has_stop_failed: bool,
    /// Some change of the source has failed, so it may have served while the estimate counted.
    may_have_served: bool,
    measurement: Measurement,
    /// The last invocation has ended with a service.
    is_finished: bool,
    /// The run was resumed in an outage, and no check has found the service down since.
    is_unseen: bool,
    has_target_begun: bool,
    /// The changes of the source that a resumed run checks again, until it makes its next change.
    to_recheck: BTreeSet<String>,
    /// The source has served again at an unknown time while hawiz did not run.
    was_reopened: bool,
}

/// A part of a run, from and to.
pub type Span = (DateTime<Utc>, DateTime<Utc>);

/// The time of a record.
pub fn time_of(record: &Record) -> Option<DateTime<Utc>> {
    DateTime::parse_from_rfc3339(&record.utc).ok().map(|t| t.with_timezone(&Utc))
}

/// The time between two records. The clock may have been set back.
pub fn between(from: DateTime<Utc>, to: DateTime<Utc>) -> Duration {
    (to - from).to_std().unwrap_or_default()
}

impl ServiceClock {
    /// `None` if the plan is no failover, or if several nodes may be active.
    pub fn new(plan: &Plan) -> Option<ServiceClock> {
        let failover = plan.failover.as_ref().filter(|_| plan.exclusive)?;
        let of = |stages: &[crate::plan::Stage], node: Option<&str>| {
            let counts =
                |s: &&crate::plan::Step| s.is_change() || !s.within.is_zero() && node == plan.target.as_deref();
            let stages = stages.iter().filter(|s| node.is_some() && s.of.as_deref() == node);
            let changes =
                |s: &crate::plan::Stage| s.steps.iter().filter(counts).map(|s| s.instance.clone()).collect::<Vec<_>>();
            stages.map(|s| (s.id.clone(), changes(s))).collect::<Vec<_>>()
        };
        let stages = of(&plan.stages, plan.target.as_deref());
        // A source that becomes a standby after the target has taken over stops nothing.
        let takes_over = plan.stages.iter().position(|s| s.of.is_some() && s.of == plan.target);
        let until = takes_over.filter(|at| *at > 0).unwrap_or(plan.stages.len());
        let of_target: BTreeSet<String> = stages.iter().flat_map(|(_, steps)| steps.clone()).collect();
        Some(ServiceClock {
            rto: plan.rto,
            of_source: of(&plan.stages[..until], plan.source()).into_iter().flat_map(|(_, steps)| steps).collect(),
            pending: of_target.clone(),
            of_target,
            stages,
            instead: failover.instead.as_deref().and_then(ServiceClock::new).map(Box::new),
            given_up: BTreeSet::new(),
            finished: BTreeSet::new(),
            rolling_back: false,
            first_change: None,
            last_change: None,
            last_record: None,
            down_since: None,
            ended: Vec::new(),
            lost_at: None,
            target: plan.target.clone(),
            last_write: None,
            has_stop_failed: false,
            may_have_served: false,
            was_impaired: false,
            is_unplanned: plan.lost_node().is_some(),
            measurement: Measurement::default(),
            is_finished: false,
            is_unseen: false,
            has_target_begun: false,
            to_recheck: BTreeSet::new(),
            was_reopened: false,
        })
    }

    pub fn record(&mut self, record: &Record) {
        let Some(now) = time_of(record) else { return };
        let previous = self.last_record.replace(now);
        match &record.event {
            Event::RunStarted { unplanned: true, .. } => self.source_was_lost(now),
            Event::ServiceTried { is_down: true, .. } => self.source_was_lost(now),
            Event::ServiceTried { results, .. } => self.was_impaired = results.values().any(|it| *it == Reach::No),
            Event::ServiceSeen { answers, ago_ms, after_gap, .. } => {
                let ago =
                    chrono::TimeDelta::try_milliseconds(*ago_ms as i64).and_then(|ago| now.checked_sub_signed(ago));
                self.is_unseen &= *answers;
                self.measurement.record(*answers, ago.unwrap_or(now), *after_gap, self.lost_at);
                if *answers && self.has_stop_failed {
                    self.service_is_back(ago.unwrap_or(now));
                }
            }
            Event::DataCompared(comparison) if self.last_write.is_none() => {
                let age = self.target.as_ref().and_then(|target| comparison.of(target)?.last_write);
                self.last_write = age.map(|seconds| now - Duration::from_secs(seconds));
            }
            Event::WentUnplanned { .. } => {
                if let Some(instead) = self.instead.take() {
                    let finished = |step: &String| self.of_target.contains(step) && !self.pending.contains(step);
                    self.pending = instead.of_target.iter().filter(|s| !finished(s)).cloned().collect();
                    (self.of_target, self.stages) = (instead.of_target, instead.stages);
                }
                if self.down_since.is_none() {
                    self.source_was_lost(now);
                }
            }
            Event::StepIntent { step, .. } => {
                self.first_change.get_or_insert(now);
                self.has_stop_failed = false;
                self.to_recheck.clear();
                self.has_target_begun |= self.of_target.contains(step);
                if self.of_source.contains(step) {
                    self.given_up.insert(step.clone());
                    self.down_since.get_or_insert(now);
                }
            }
            Event::RunResumed { purpose, .. } => {
                self.rolling_back |= purpose == "rollback";
                self.is_finished = false;
                // The estimate must include what the checks have seen, also if all changes were made.
                if let Some(seen) = self.measurement.down_since.filter(|_| self.down_since.is_none()) {
                    self.down_since = Some(self.ended.pop().map_or(seen, |(since, _)| since.min(seen)));
                    self.last_change = previous;
                }
                self.is_unseen |= self.down_since.is_some() && !self.rolling_back;
                self.to_recheck =
                    if self.is_unseen && !self.has_target_begun { self.given_up.clone() } else { BTreeSet::new() };
            }
            Event::Looked(look) if look.answer == LookAnswer::No => self.found_without_effect(&look.step, now),
            Event::AttemptFailed { step, never: true, .. } => self.not_given_up(step),
            Event::AttemptFailed { step, .. } => {
                self.has_stop_failed = self.of_source.contains(step);
                self.may_have_served |= self.has_stop_failed;
            }
            Event::StepFinished { step, outcome, attempts, .. } => {
                if *attempts == 0 {
                    self.not_given_up(step);
                }
                self.finished
                    .extend((*outcome == Outcome::Done && self.of_source.contains(step)).then(|| step.clone()));
                if *attempts > 0 || self.pending.contains(step) && *outcome == Outcome::Passed {
                    self.last_change = Some(now);
                }
                if !matches!(outcome, Outcome::Failed(_) | Outcome::Unknown(_)) && self.pending.remove(step) {
                    self.target_went_on(now);
                }
            }
            Event::StageSkipped { stage, .. } => {
                let steps = self.stages.iter().find(|(id, _)| id == stage).map(|(_, steps)| steps.clone());
                let before = self.pending.len();
                self.pending.retain(|step| !steps.iter().flatten().any(|skipped| skipped == step));
                if self.pending.len() < before {
                    self.target_went_on(now);
                }
            }
            // The target gives up what it had taken over.
            Event::UndoIntent { step, .. }
                if self.rolling_back && self.of_target.contains(step) && !self.given_up.is_empty() =>
            {
                self.down_since.get_or_insert(now);
            }
            Event::UndoFinished { step, outcome: Outcome::Undone | Outcome::Skipped(_), .. } => {
                self.last_change = Some(now);
                if self.given_up.remove(step) && self.given_up.is_empty() {
                    self.service_is_back(now);
                }
            }
            Event::RunFinished { verdict: Verdict::Completed | Verdict::Degraded | Verdict::RolledBack, .. } => {
                self.finish(now);
            }
            _ => {}
        }
    }

    /// If a resumed run finds none of the source's changes in effect, somebody has started the service there again.
    fn found_without_effect(&mut self, step: &str, now: DateTime<Utc>) {
        if self.finished.contains(step)
            && self.to_recheck.remove(step)
            && self.to_recheck.is_empty()
            && !self.at_least()
        {
            (self.given_up, self.finished, self.was_reopened) = (BTreeSet::new(), BTreeSet::new(), true);
            self.service_is_back(now);
        }
    }

    fn source_was_lost(&mut self, now: DateTime<Utc>) {
        self.lost_at = Some(*self.down_since.get_or_insert(now));
    }

    fn finish(&mut self, now: DateTime<Utc>) {
        self.service_is_back(self.last_change.unwrap_or(now));
        self.measurement.finish();
        self.is_finished = true;
    }

    pub fn is_measured(&self) -> bool {
        self.measurement.is_valid(self.is_finished)
    }

    /// The outages that have ended, and the beginning of the present one.
    fn spans(&self) -> (&[Span], Option<DateTime<Utc>>) {
        match self.is_measured() {
            true => (&self.measurement.ended, self.measurement.down_since),
            false => (&self.ended, self.down_since),
        }
    }

    /// A change of the source did not begin after all.
    fn not_given_up(&mut self, step: &str) {
        if self.given_up.remove(step) && self.given_up.is_empty() && !self.at_least() {
            self.down_since = None;
        }
    }

    fn target_went_on(&mut self, now: DateTime<Utc>) {
        if self.pending.is_empty() {
            self.service_is_back(now);
        }
    }

    fn service_is_back(&mut self, now: DateTime<Utc>) {
        if let Some(since) = self.down_since.take() {
            self.ended.push((since, now));
        }
    }

    /// Whether the source was lost before the run, so that the outage was longer.
    pub fn at_least(&self) -> bool {
        self.lost_at.is_some()
    }

    /// The duration of all outages that have ended.
    fn down_before(&self) -> Duration {
        self.spans().0.iter().map(|(from, to)| between(*from, *to)).sum()
    }

    /// All outages. One that has not ended lasts until `now`.
    pub fn outages(&self, now: DateTime<Utc>) -> Vec<Span> {
        let (ended, since) = self.spans();
        ended.iter().copied().chain(since.map(|since| (since, now))).collect()
    }

    /// The outage at this point of the run.
    pub fn outage(&self) -> Option<Outage> {
        let (earlier, at_least, target) = (self.down_before(), self.at_least(), self.rto);
        let is_assumed = self.is_unplanned && self.first_change.is_none() && !self.is_measured();
        self.spans().1.map(|since| Outage { since, earlier, at_least, is_assumed, target })
    }

    /// Like [`Self::outage`], unless the target's changes may have ended it while hawiz did not run.
    pub fn known_outage(&self) -> Option<Outage> {
        self.outage().filter(|_| !(self.is_unseen && self.has_target_begun))
    }

    /// The times for the last event of an invocation. `None` if the service was never stopped.
    pub fn at_end(&self, verdict: Verdict, now: DateTime<Utc>) -> Option<ServiceTime> {
        let first_change = self.first_change?;
        let mut clock = self.clone();
        let is_back = matches!(verdict, Verdict::Completed | Verdict::Degraded | Verdict::RolledBack);
        if is_back {
            clock.finish(now);
        }
        let down = clock.down_before() + clock.spans().1.map_or(Duration::ZERO, |since| between(since, now));
        let ms = |d: Duration| d.as_millis() as u64;
        let at_least = clock.at_least() || clock.was_impaired;
        let end = clock.outages(now).last().map(|(_, end)| *end).filter(|_| clock.at_least());
        let since_last_write = clock.last_write.zip(end).map(|(write, end)| between(write, end));
        (!down.is_zero() || clock.is_measured()).then(|| ServiceTime {
            took_ms: ms(between(first_change, now)),
            down_ms: ms(down),
            still_down: clock.spans().1.is_some(),
            at_least,
            at_most: clock.is_unseen
                || clock.was_reopened
                || clock.may_have_served && !clock.is_measured() && !at_least,
            measured: clock.is_measured() && !clock.is_unseen && !clock.was_reopened,
            since_last_write_ms: since_last_write.filter(|longest| *longest > down).map(ms),
            target_ms: clock.rto.map(ms),
        })
    }
}
