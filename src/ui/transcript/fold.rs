//! What a terminal only counts without `-v`: true checks, and changes that a question has listed.
//!
//! Invariant: the result names each change that has moved a part of the service. Whatever fails has its own lines.

use crate::ui::Series;
use crate::ui::labels::node_of_event;
use crate::ui::layout::{count, merge_titles};
use crate::ui::node_rows::label_width;
use hawiz_core::catalog::Subject;
use hawiz_core::plan::{Plan, Procedure, Step, StepKind};
use hawiz_core::records::event::{AnsweredBy, Event, Outcome};
use hawiz_core::records::system_record::{CleanUpKind, PendingCleanUp};
use std::collections::BTreeSet;

struct Made {
    node: String,
    title: String,
    is_noticed: bool,
}

#[derive(Default)]
pub(super) struct Fold {
    pub series: Series,
    /// One question lists the changes of all stages.
    is_one_decision: bool,
    /// The summary tells the role of each node, and not only its changes.
    pub has_roles: bool,
    pub is_shipped: bool,
    /// Its sandbox is removed by an undo, which is no news.
    pub is_drill: bool,
    pub has_undone: bool,
    /// The node whose pending deactivation this run makes up for.
    cleans: Option<String>,
    /// The result tells its role.
    pub target: Option<String>,
    /// The source of a planned failover, if its role is told after the result.
    pub told_later: Option<String>,
    /// The other nodes whose role is told after the result. Their row is left out if it says only "inactive".
    pub bystanders: Vec<String>,
    /// The rows of the standbys, which follow the result, have this column of names.
    pub name_width: usize,
    /// Progress lines show each change while it runs.
    has_progress: bool,
    /// The operator has agreed to the changes that are made now.
    is_listed: bool,
    checks: BTreeSet<String>,
    /// All changes that were made, also those that have had a line.
    done: BTreeSet<String>,
    /// The instances of the changes that clients notice.
    noticed: BTreeSet<String>,
    /// The instances of the changes that a question lists or counts.
    announced: BTreeSet<String>,
    /// One of them was already done, or had a false condition, after the operator had agreed to it.
    has_left_out: bool,
    /// Title and node of each step that was done or not needed.
    ended: BTreeSet<(String, String)>,
    /// The changes that no line has counted yet.
    changes: Vec<Made>,
    /// Steps that were not required, as the summary calls them.
    pub unneeded: BTreeSet<String>,
}

impl Fold {
    pub fn new(plan: &Plan, series: Series, has_progress: bool) -> Fold {
        let deactivates = matches!(plan.procedure, Procedure::Deactivate | Procedure::Rejoin | Procedure::Clone);
        let is_drill = plan.sandbox().is_some();
        let plans = [Some(plan), plan.failover.as_ref().and_then(|failover| failover.instead.as_deref())];
        let moving = plans.into_iter().flatten().filter(|plan| plan.moves_service() && !is_drill);
        let noticed = moving.flat_map(|plan| plan.steps().filter(|step| is_noticed(plan, step)));
        let noticed: BTreeSet<String> = noticed.map(|step| step.instance.clone()).collect();
        let is_one_decision = plan.failover.is_some() || is_drill;
        let changes = plan.steps().filter(|step| step.is_change()).map(|step| step.instance.clone());
        Fold {
            announced: if is_one_decision { noticed.clone() } else { changes.collect() },
            noticed,
            series,
            is_one_decision,
            has_roles: (plan.procedure.activates() || deactivates) && plan.exclusive || is_drill,
            is_shipped: plan.is_shipped(),
            is_drill,
            cleans: plan.target.clone().filter(|_| deactivates),
            target: plan.target.clone(),
            told_later: plan.source().filter(|node| series.names_standbys && plan.is_source(node)).map(String::from),
            bystanders: (plan.nodes.iter().map(|node| node.name.clone()))
                .filter(|node| series.names_standbys && plan.source() != Some(node))
                .collect(),
            name_width: if series.names_standbys { label_width(plan) } else { 0 },
            has_progress,
            ..Fold::default()
        }
    }

    /// Whether the run is a failover on a terminal. Its question names the source and the target.
    pub fn has_subject_in_question(&self) -> bool {
        self.is_one_decision && !self.is_drill && self.has_progress
    }

    /// Whether this run is the clean-up.
    pub fn settles(&self, clean_up: &PendingCleanUp) -> bool {
        clean_up.owes == CleanUpKind::Deactivation && self.cleans.as_ref() == Some(&clean_up.node)
    }

    pub fn note(&mut self, event: &Event) {
        if let Event::StepFinished { step, title, node, outcome, .. } = event
            && matches!(outcome, Outcome::Done | Outcome::Already | Outcome::Skipped(_))
        {
            // The question lists a change once, also if the plan has it twice.
            let is_first = self.ended.insert((title.clone(), node.clone()));
            let is_listed = self.is_listed && self.announced.contains(step);
            self.has_left_out |= is_first && is_listed && *outcome != Outcome::Done;
        }
        match event {
            Event::GateAnswered { by, .. } | Event::GateAnsweredEarly { by, .. } => {
                self.is_listed |= *by == AnsweredBy::Operator
            }
            Event::StageStarted { .. } => self.is_listed &= self.is_one_decision,
            Event::WentUnplanned { .. } => (self.is_listed, self.told_later) = (false, None),
            Event::UndoFinished { .. } => self.has_undone = true,
            Event::StepFinished { step, outcome: Outcome::Passed, .. } => drop(self.checks.insert(step.clone())),
            Event::StepFinished { step, outcome: Outcome::Done, .. } => drop(self.done.insert(step.clone())),
            Event::StepFinished { title, node, outcome: Outcome::Skipped(_), .. } => {
                self.unneeded.insert(format!("{title} ({node})"));
            }
            _ => {}
        }
    }

    pub fn is_listed(&self) -> bool {
        self.series.is_agreed || self.is_listed && self.has_progress
    }

    /// Counts a result instead of a line for it. Returns `false` if it needs the line.
    pub fn takes(&mut self, outcome: &Outcome, step: &str, node: &str, title: &str) -> bool {
        let is_counted = *outcome == Outcome::Done && self.is_listed();
        let is_noticed = self.noticed.contains(step);
        self.changes.extend(is_counted.then(|| Made { node: node.into(), title: title.into(), is_noticed }));
        is_counted || matches!(outcome, Outcome::Passed | Outcome::Already | Outcome::Skipped(_))
    }

    /// The last step has got a line after all.
    pub fn forget(&mut self, title: &str) {
        self.changes.pop_if(|last| last.title == title);
    }

    /// The changes that clients notice, a line for each node: `a: Stop named, xcatd; Remove 10.0.0.7`. The totals still count them.
    pub fn take_noticed(&mut self) -> Vec<String> {
        let noticed = Vec::from_iter(self.changes.iter().filter(|made| made.is_noticed));
        let line = |of_node: &[&Made]| {
            let titles = Vec::from_iter(of_node.iter().map(|made| made.title.as_str()));
            let node = node_of_event(&of_node[0].node);
            let groups = titles.chunk_by(|one, other| verb(one).is_some() && verb(one) == verb(other));
            format!("{}: {}", node, Vec::from_iter(groups.map(merge_titles)).join("; "))
        };
        let lines = noticed.chunk_by(|one, other| one.node == other.node).map(line).collect();
        self.changes.iter_mut().for_each(|made| made.is_noticed = false);
        lines
    }

    /// How far the run has come, before a question or a failure.
    pub fn progress(&mut self) -> Vec<String> {
        let noticed = self.take_noticed();
        match &std::mem::take(&mut self.changes)[..] {
            [] => Vec::new(),
            [one] => vec![one.title.clone()],
            all @ [.., last] if noticed.is_empty() => {
                vec![format!("{} changes made. The last one: {}", all.len(), last.title)]
            }
            _ => noticed,
        }
    }

    /// The numbers at the end of a run that has succeeded.
    pub fn totals(&mut self) -> Option<String> {
        let (checks, changes) = (std::mem::take(&mut self.checks).len(), std::mem::take(&mut self.done).len());
        let has_uncounted = !std::mem::take(&mut self.changes).is_empty();
        // The question has listed changes that got no line, which must not look as if they were forgotten.
        let has_left_out = std::mem::take(&mut self.has_left_out);
        if !has_uncounted && !has_left_out {
            return (checks > 0).then(|| count(checks, "check passed", "checks passed"));
        }
        let left_out = if has_left_out { " (no others were needed)" } else { "" };
        let checks = if checks > 0 { format!(", {}", count(checks, "check", "checks")) } else { String::new() };
        Some(format!("{}{left_out}{checks}", count(changes, "change", "changes")))
    }
}

/// Whether clients notice a change.
fn is_noticed(plan: &Plan, step: &Step) -> bool {
    let StepKind::Change(change) = &step.what else { return step.is_change() };
    let is_setting = change.kind.concerns(&[Subject::UnitAtBoot, Subject::Hostname, Subject::Nameserver]);
    !plan.is_minor(step) && (step.exclusive || !is_setting)
}

/// The first word of a title that has two. Only such titles read well as a list.
fn verb(title: &str) -> Option<&str> {
    title.split_once(' ').filter(|(_, object)| !object.contains(' ')).map(|(verb, _)| verb)
}
