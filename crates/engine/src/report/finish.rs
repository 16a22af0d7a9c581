//! The end of an invocation: verdict, exit code and final report, computed from outcomes.
//!
//! Invariant: a run that changed anything never ends *declined* or *not ready*. A run that changed
//! nothing never ends *stopped* or *failed*. An attempt that never began on its node changed
//! nothing.
//! Invariant: if a rollback does not start, the finished run keeps its verdict.

use super::{advice, unchanged};
use crate::command::remaining;
use crate::observe::outage::{self, Activity, ServiceState};
use crate::recheck::final_checks;
use crate::run::Run;
use crate::undo::temporary;
use crate::{Context, Halt, RunResult};
use hawiz_core::plan::Procedure;
use hawiz_core::problem::Exit;
use hawiz_core::records::event::{Event, Outcome, Verdict};
use hawiz_core::records::run_state::StepState;

/// Why a run is degraded.
const DEGRADED: &str = "steps failed or were skipped";

pub(crate) fn finish_run(cx: &mut Context, halt: Option<Halt>) -> RunResult {
    let halt = if matches!(halt, Some(Halt::Taken(_))) { halt } else { cx.nodes.takeover(cx.run).or(halt) };
    temporary::undo_temporary_changes(cx, halt.as_ref());
    let is_foreign = matches!(halt, Some(Halt::Taken(_) | Halt::Locked(_))) || cx.nodes.locks.is_superseded;
    let earlier_verdict = cx.run.state.finished.map(|(verdict, _)| verdict);
    let already_finished = matches!(earlier_verdict, Some(Verdict::Completed | Verdict::Degraded));
    let reports_service = cx.run.can_cause_outage() && !already_finished && (halt.is_some() || cx.run.state.undoing);
    let service = if reports_service { outage::service_state(cx) } else { ServiceState::default() };
    let halt = halt.or_else(|| source_not_restored(cx, &service));
    let changed = cx.run.state.has_changed_anything() && !already_finished;
    let steps = || cx.run.state.steps.values();
    let degraded = steps().any(|s| matches!(s.outcome, Some(Outcome::Failed(_) | Outcome::LeftOut(_))));
    let unknown = steps().any(|s| matches!(s.outcome, Some(Outcome::Unknown(_))) && s.is_still_changed());
    let has_failed = |s: &StepState| matches!(s.undone, Some(Outcome::UndoFailed(_) | Outcome::Unknown(_)));
    let temporary = cx.run.temporary_changes();
    let is_temporary = |instance: &String| temporary.iter().any(|s| s.instance == *instance);
    let undo_failed =
        cx.run.state.steps.iter().any(|(i, s)| has_failed(s) && (cx.run.state.undoing || !is_temporary(i)));
    let degraded = degraded || !temporary.is_empty();
    let unverified = final_checks::unverified(cx);
    let steps_text = || match unverified.as_slice() {
        [] => None,
        [one] => Some(format!("1 step not verified: {one}")),
        many => {
            // A step on many nodes is named once.
            let mut titles = many.to_vec();
            titles.dedup();
            Some(format!("{} steps not verified: {}", many.len(), titles.join(", ")))
        }
    };
    let doubt = cx.run.position.service_doubt.clone();
    let join = |parts: [Option<String>; 2]| parts.into_iter().flatten().reduce(|one, other| format!("{one}; {other}"));
    let unverified_text = || join([steps_text(), doubt.clone()]);
    let by_change =
        |after: Verdict, before: Verdict, exit: Exit| if changed { (after, Exit::Stopped) } else { (before, exit) };
    let ((mut verdict, mut exit), why) = match halt {
        None if cx.run.state.undoing => {
            ((Verdict::RolledBack, Exit::RolledBack), join([cx.run.limit.cause.clone(), doubt.clone()]))
        }
        None if degraded => ((Verdict::Degraded, Exit::Degraded), unverified_text()),
        None => ((Verdict::Completed, Exit::Ok), unverified_text()),
        Some(Halt::Dry) => {
            let why = "switched to a dry run; nothing was changed after that".to_string();
            ((Verdict::Dry, if changed { Exit::Stopped } else { Exit::Ok }), Some(why))
        }
        Some(Halt::Undo) => ((Verdict::Stopped, Exit::Stopped), None),
        Some(Halt::Unplanned(w)) => (by_change(Verdict::Stopped, Verdict::NotReady, Exit::NotReady), Some(w)),
        Some(Halt::Stopped(w)) => (by_change(Verdict::Stopped, Verdict::Declined, Exit::Declined), Some(w)),
        Some(Halt::NotReady(w)) => (by_change(Verdict::Stopped, Verdict::NotReady, Exit::NotReady), Some(w)),
        Some(Halt::Failed(w)) => (by_change(Verdict::Failed, Verdict::NotReady, Exit::NotReady), Some(w)),
        Some(Halt::Locked(w)) => (by_change(Verdict::Stopped, Verdict::Locked, Exit::Locked), Some(w)),
        // The exit code says that another control host has the run, whatever was changed
        // before.
        Some(Halt::Taken(w)) => ((by_change(Verdict::Stopped, Verdict::Locked, Exit::Locked).0, Exit::Locked), Some(w)),
        Some(Halt::Unknown(w)) => ((Verdict::Unknown, Exit::Unknown), Some(w)),
        Some(Halt::Journal(w)) => (by_change(Verdict::Stopped, Verdict::NotReady, Exit::NotReady), Some(w)),
    };
    if unknown && !already_finished {
        (verdict, exit) = (Verdict::Unknown, exit.most_severe(Exit::Unknown));
    }
    if undo_failed {
        (verdict, exit) = (Verdict::Stuck, exit.most_severe(Exit::Stuck));
    }
    let unchanged = verdict == Verdict::Failed && !is_foreign && unchanged::has_left_nothing(cx, &service);
    cx.run.state.has_left_nothing = unchanged;
    if !already_finished && !is_foreign {
        cx.keeper.update_system_record(cx.run, cx.nodes, cx.prover, verdict, &service);
    }
    // An error of the journal shows at the last record.
    let _ = cx.nodes.observe_service(cx.run);
    cx.nodes.client.stop_watching();
    let advice = if reports_service { advice::service_advice(cx, &service, verdict) } else { Vec::new() };
    cx.nodes.unlock_all(cx.run);
    let skipped = steps_skipped(cx.run);
    let nodes = node_summaries(
        cx,
        earlier_verdict.filter(|_| already_finished).unwrap_or(verdict),
        &service,
        is_foreign && changed,
    );
    let next = advice.into_iter().chain(advice::next_steps(cx, verdict, exit, &service)).collect();
    let (code, why_) = (exit.code(), why.clone());
    let loss = cx.run.state.accepted_loss(cx.run.plan);
    // The sink adds the times: it knows those of earlier invocations, too.
    let event = Event::RunFinished {
        verdict,
        exit: code,
        why: why_,
        nodes,
        skipped,
        next,
        service: None,
        loss,
        unchanged,
        all_undone: matches!(verdict, Verdict::Failed | Verdict::Stopped)
            && cx.run.state.undoing
            && cx.run.state.steps_to_undo().is_empty(),
        changed: Some(changed && !unchanged),
    };
    // The last record. If it cannot be written, the screen and the exit code still report the
    // result.
    if already_finished || cx.run.sink.record(event.clone()).is_err() {
        cx.run.sink.show(event);
    }
    cx.nodes.log_run_end(cx.run, verdict);
    let has_answered = cx.run.position.has_target_answered && doubt.is_none();
    let is_source_active = cx.run.plan.source().is_some_and(|source| service.of(source) == Activity::Active);
    let is_back = verdict == Verdict::RolledBack || cx.run.state.undoing && is_source_active;
    RunResult { verdict, exit, why, has_answered, is_back, is_unfit: false, node: cx.run.observed_node() }
}

/// The planned source of a failover whose rollback has begun.
fn restored_source<'a>(cx: &Context<'_, 'a>) -> Option<&'a str> {
    cx.run
        .plan
        .source()
        .filter(|source| cx.run.plan.is_source(source) && cx.run.state.undoing && cx.run.can_cause_outage())
}

/// Why a rollback that has undone everything has not made the source active again.
fn source_not_restored(cx: &Context, service: &ServiceState) -> Option<Halt> {
    let source = restored_source(cx)?;
    let state = match service.of(source) {
        Activity::Active | Activity::PerhapsPartly if service.is_split_brain() => "is not the only active node",
        Activity::Active | Activity::PerhapsPartly => return None,
        Activity::Partly => "is active only in part",
        Activity::Inactive => "is not active",
        Activity::Unknown => {
            return Some(Halt::Unknown(format!(
                "everything was undone, but it is not known whether {source} is active"
            )));
        }
    };
    Some(Halt::Failed(format!("everything was undone, but {source} {state}")))
}

/// Describes the state of each node. `is_foreign`: another run or control host has worked on the nodes since.
fn node_summaries(cx: &Context, verdict: Verdict, service: &ServiceState, is_foreign: bool) -> Vec<(String, String)> {
    let plan = cx.run.plan;
    let mut out = Vec::new();
    for n in &plan.nodes {
        let steps: Vec<_> = cx.run.state.steps.values().filter(|s| s.node == n.name).collect();
        let is_target = plan.target.as_deref() == Some(n.name.as_str());
        let words = match (&plan.procedure, verdict, is_target) {
            (Procedure::Activate, Verdict::Completed, true) => "active".to_string(),
            (Procedure::Activate, Verdict::Degraded, true) => format!("active, but {DEGRADED}"),
            (Procedure::Failover, Verdict::Completed, true) if plan.exclusive => "active".to_string(),
            (Procedure::Failover, Verdict::Degraded, true) if plan.exclusive => {
                format!("active, but {DEGRADED}")
            }
            (Procedure::Failover, Verdict::Completed | Verdict::Degraded, false)
                if cx.prover.status.contains_key(&n.name) =>
            {
                cx.prover
                    .describe_proof(cx.run, &n.name)
                    .expect("its proof was found just now")
                    .replace("; not changed", "")
            }
            (Procedure::Failover, _, false)
                if restored_source(cx) == Some(&n.name)
                    && service.of(&n.name) == Activity::Active
                    && !steps.iter().any(|s| s.is_still_changed()) =>
            {
                match steps.iter().any(|s| s.undone.is_some()) {
                    true => format!("active again; {}", remaining::describe_rollback(cx, &n.name)),
                    false => "active again; everything was undone".to_string(),
                }
            }
            (Procedure::Deactivate, Verdict::Completed, true) if plan.exclusive => "inactive".to_string(),
            (Procedure::Deactivate, Verdict::Degraded, true) if plan.exclusive => {
                format!("inactive; {DEGRADED}")
            }
            (Procedure::Rejoin | Procedure::Clone, Verdict::Completed, true) if plan.closing_standby().is_some() => {
                "now a standby".to_string()
            }
            (Procedure::Rejoin | Procedure::Clone, Verdict::Degraded, true) if plan.closing_standby().is_some() => {
                format!("now a standby, but {DEGRADED}")
            }
            _ if steps.iter().any(|s| s.is_still_changed()) => changes_on_node(cx, &n.name),
            _ if steps.iter().any(|s| s.undone.is_some()) => remaining::describe_rollback(cx, &n.name),
            _ if cx.run.position.active_before.as_ref() == Some(&n.name) => "active; not changed".to_string(),
            _ if is_target && is_foreign => "not changed from here".to_string(),
            // The tools of a cluster change one node by a command on another.
            (Procedure::Other(_), _, true)
                if !plan.exclusive && cx.run.state.steps.values().any(|s| s.is_still_changed()) =>
            {
                "the changes of this run were made from other nodes".to_string()
            }
            _ if is_target => "not changed".to_string(),
            _ => match cx.prover.describe_proof(cx.run, &n.name) {
                Some(words) => words,
                None if cx.nodes.unreachable.contains(&n.name) => "not known: it cannot be reached".to_string(),
                None => continue,
            },
        };
        out.push((n.name.clone(), words));
    }
    out
}

/// Lists the steps of this run on a node: changed, failed, unknown.
fn changes_on_node(cx: &Context, node: &str) -> String {
    let steps = cx.run.state.order.iter().filter_map(|i| cx.run.state.steps.get(i));
    let (mut changed, mut failed, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
    for step in steps.filter(|s| s.node == node && s.is_still_changed()) {
        match step.outcome {
            Some(Outcome::Failed(_)) => failed.push(step.title.as_str()),
            // Its last attempt failed, and the run stopped there.
            None if step.unfinished_attempt().is_none() => failed.push(step.title.as_str()),
            Some(Outcome::Unknown(_)) | None => unknown.push(step.title.as_str()),
            _ => changed.push(step.title.as_str()),
        }
    }
    let groups = [("changed", changed), ("failed", failed), ("outcome not known", unknown)];
    let groups = groups.into_iter().filter(|(_, titles)| !titles.is_empty());
    groups.map(|(what, titles)| format!("{what}: {}", titles.join(", "))).collect::<Vec<_>>().join("; ")
}

pub(crate) fn steps_skipped(run: &Run) -> Vec<(String, String)> {
    let why = |s: &StepState| match &s.outcome {
        Some(Outcome::Skipped(why) | Outcome::LeftOut(why)) => Some((format!("{} ({})", s.title, s.node), why.clone())),
        _ => None,
    };
    // Nothing is missing if another step has done the work.
    // The verdict names a check of the service.
    let implied = run.plan.steps().filter(|s| s.implied_by.is_some()).chain(run.plan.service_steps());
    let implied: Vec<&String> = implied.map(|s| &s.instance).collect();
    let is_implied = |instance: &String, s: &StepState| {
        implied.contains(&instance) && matches!(s.outcome, Some(Outcome::Skipped(_)))
    };
    run.state.steps.iter().filter(|(instance, s)| !is_implied(instance, s)).filter_map(|(_, s)| why(s)).collect()
}
