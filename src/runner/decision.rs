//! A failover is one decision: the operator sees all changes once, and that answer passes the plain gates of its stages.
//!
//! Invariant: the answer counts only for the gates that the engine asks with it, before the next change, and once for each. A
//! gate that is asked later or again has a result that the operator has not seen.
//! Invariant: a typed word is always asked, and so is the gate of a stage without changes, which asks about its checks.

use hawiz_core::plan::drill::Drill;
use hawiz_core::plan::{Gate, Plan, Procedure, Stage, Step};
use hawiz_core::records::event::{Event, Verdict};
use hawiz_core::records::service_time::ServiceTime;
use hawiz_journal::journal::{self, Journal, RunSummary, System};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

/// The expected outage is the median of this many runs.
const RECENT_RUNS: usize = 5;

pub(crate) struct Decision {
    /// The outages of earlier failovers of this kind, the newest first.
    pub earlier: Vec<Duration>,
    /// How many changes the run had begun when the operator agreed.
    agreed_at: Option<usize>,
    passed: BTreeSet<String>,
    /// The changes that were on the screen.
    shown: BTreeSet<String>,
    /// The way back of a live drill, to which the operator has agreed with its first failover.
    is_way_back: bool,
}

/// How a gate is answered.
#[derive(Debug, PartialEq)]
pub(crate) enum Asking {
    WholeFailover,
    AgreedAlready,
    OnlyStage,
}

fn answering_ms(state_dir: &Path, run: &str) -> u64 {
    let records = Journal::load(state_dir, run).map(|(_, records)| records).unwrap_or_default();
    records.iter().map(|record| if let Event::OperatorTime { took_ms } = record.event { took_ms } else { 0 }).sum()
}

impl Decision {
    pub fn new(plan: &Plan, system: &System, state_dir: &Path) -> Decision {
        let is_alike = |run: &RunSummary| {
            run.procedure == Procedure::Failover
                && run.verdict == Some(Verdict::Completed)
                && run.system.belongs_to(system)
        };
        // Without the list there is only no expected outage.
        let runs = journal::runs(state_dir).unwrap_or_default().into_iter().filter(is_alike);
        let times = runs.filter_map(|run| Some((run.id, run.service?)));
        let times = times.filter(|(_, time)| time.at_least == plan.lost_node().is_some()).take(RECENT_RUNS);
        // The outage of an unplanned failover includes its questions.
        let outage = |(run, time): (String, ServiceTime)| {
            let answering = if time.at_least { answering_ms(state_dir, &run) } else { 0 };
            Duration::from_millis(time.down_ms.saturating_sub(answering))
        };
        let earlier = times.map(outage).collect();
        let is_way_back = matches!(plan.drill, Some(Drill::Back(_)));
        Decision { earlier, is_way_back, agreed_at: None, passed: BTreeSet::new(), shown: BTreeSet::new() }
    }

    /// A failover that becomes unplanned has other changes, so it is another decision.
    pub fn begin_anew(&mut self) {
        (self.agreed_at, self.passed, self.shown, self.earlier, self.is_way_back) = Default::default();
    }

    /// `changes`: how many the run has begun. `remaining`: those that it may still make.
    pub fn asking(&self, stage: &Stage, changes: usize, remaining: &BTreeSet<String>) -> Asking {
        if self.is_way_back && changes == 0 {
            // A failover without a gate asks at its first stage.
            let is_plain =
                stage.gate == Gate::Open || stage.gate == Gate::Ask && stage.steps.iter().any(Step::is_change);
            return if is_plain && !self.passed.contains(&stage.id) {
                Asking::AgreedAlready
            } else {
                Asking::OnlyStage
            };
        }
        let Some(agreed_at) = self.agreed_at else { return Asking::WholeFailover };
        let is_unseen = |step: &Step| remaining.contains(&step.instance) && !self.shown.contains(&step.instance);
        let is_covered = stage.steps.iter().any(Step::is_change) && !stage.steps.iter().any(is_unseen);
        match agreed_at == changes && stage.gate == Gate::Ask && is_covered && !self.passed.contains(&stage.id) {
            true => Asking::AgreedAlready,
            false => Asking::OnlyStage,
        }
    }

    /// The gate of this stage was answered with yes.
    pub fn agree(&mut self, stage: &str, asking: &Asking, changes: usize, remaining: BTreeSet<String>) {
        self.passed.insert(stage.into());
        if *asking == Asking::WholeFailover {
            (self.agreed_at, self.shown) = (Some(changes), remaining);
        }
    }
}
