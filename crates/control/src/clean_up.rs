//! Checks, undoes and closes pending clean-ups, for `settle`.
//!
//! Invariant: a node is changed only by an ordinary run, with its gate and its journal.
//! Invariant: the clean-up for a skipped step is closed only if the operator gives a reason, or if the step is a check
//! that now passes.

use crate::{Nodes, Plans};
use hawiz_core::node_client::{LockResult, NodeClient, closed};
use hawiz_core::plan::{self, Change, Gate, Location, Look, OnFailure, Plan, Procedure, Stage, Step, StepKind, Undo};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::run_state::RunState;
use hawiz_core::records::system_record::{CleanUpKind, PendingCleanUp};
use hawiz_core::shell::{BEFORE_VAR, ShellCommand, Word};
use hawiz_engine::inspect;

/// Whether it is a step of the activation on a node that cannot be active itself. Another activation then makes it.
pub fn is_missed_by_router(files: &dyn Plans, clean_up: &PendingCleanUp, active: &str) -> bool {
    let CleanUpKind::Step(instance) = &clean_up.owes else { return false };
    files.plan(Procedure::Activate, Some(active.into())).is_ok_and(|plan| {
        !clean_up.is_temporary
            && !plan.all.contains(&clean_up.node)
            && plan.steps().any(|step| step.instance == *instance)
    })
}

/// Whether it is a check that has failed in its run, and is true now.
pub fn passes_now(first: &Plan, state: &RunState, clean_up: &PendingCleanUp, nodes: &mut Nodes) -> bool {
    let CleanUpKind::Step(instance) = &clean_up.owes else { return false };
    let plan = first.in_force(state.unplanned.is_some());
    let check = plan.steps().chain(plan.service_steps()).find(|step| step.instance == *instance && !step.is_change());
    check.is_some_and(|check| inspect::passes_now(plan, check, state, nodes.client, nodes.masker.clone()))
}

/// The plan that undoes a temporary change which a run has left. `None` for any other pending clean-up, and if the undo is no command.
pub fn undo_plan(first: &Plan, state: &RunState, clean_up: &PendingCleanUp) -> Option<Plan> {
    let CleanUpKind::Step(instance) = &clean_up.owes else { return None };
    let plans = [first.in_force(state.unplanned.is_some()), first];
    let (plan, step) =
        plans.into_iter().find_map(|plan| Some((plan, plan.steps().find(|s| s.instance == *instance)?)))?;
    let StepKind::Change(change) = &step.what else { return None };
    let (Undo::Run(undo), true) = (&change.undo, step.temporary) else { return None };
    let before = state.steps.get(instance).and_then(|step| step.state_before());
    // The new run has captured nothing.
    let with_values = |command: &ShellCommand| {
        let mut command = command.clone();
        for want in std::mem::take(&mut command.wants) {
            let value = if want.key == BEFORE_VAR { before.cloned() } else { plan.value(&state.values, &want.key) };
            command.binds.push((want.var, value?.into()));
        }
        Some(command)
    };
    let done = change
        .done
        .as_ref()
        .and_then(|done| Some(Look { command: with_values(&done.command)?, not: !done.not, ..done.clone() }));
    let (run, verify) = (with_values(undo)?, Vec::new());
    let undo = Undo::None("the change was temporary".into());
    let change = Change {
        undo_order: None,
        done,
        run,
        verify,
        undo,
        exits: vec![0],
        tty: false,
        kind: "sh".into(),
        unused: None,
    };
    let title = format!("Undo `{}`", step.title.render_with(|key| plan.value(&state.values, key)));
    let step = Step {
        title: Word::literal(title.as_str()),
        place: if clean_up.node == "here" { Location::Here } else { Location::Node(clean_up.node.clone()) },
        what: StepKind::Change(Box::new(change)),
        on_failure: OnFailure::Stop,
        when: None,
        implied_by: None,
        capture: Vec::new(),
        temporary: false,
        exclusive: false,
        with_previous: false,
        chain: false,
        if_reachable: false,
        ..step.clone()
    };
    let stage =
        Stage::new("settle/undo", format!("Undo a temporary change of run {}", clean_up.run), Gate::Ask, vec![step]);
    let mut plan = Plan { procedure: Procedure::Settle, stages: vec![stage], activates: false, ..plan.clone() };
    plan.proof.extend(plan.undone.take());
    (plan.target, plan.closing, plan.failover, plan.reactivation, plan.rto, plan.rpo) = Default::default();
    (plan.standby, plan.fences, plan.moving, plan.alive, plan.service, plan.guards, plan.off) = Default::default();
    (plan.short_forms, plan.objects, plan.decisions, plan.together, plan.data, plan.left_out_stages) =
        Default::default();
    plan.doubtful_scripts.clear();
    let mut secrets = Vec::new();
    plan.stages[0].for_commands(|command| secrets.extend(command.stdin.iter().flat_map(|stdin| stdin.0.clone())));
    plan.secrets.retain(|secret| secrets.contains(&hawiz_core::shell::StdinPart::Secret(secret.name.clone())));
    plan.stages[0].digest = plan::stage_digest(&plan, &plan.stages[0]);
    plan.digest = plan::plan_digest(&plan);
    Some(plan)
}

/// Who closes pending clean-ups, and when.
pub struct Closing<'a> {
    pub actor: &'a str,
    /// UTC, RFC 3339.
    pub at: &'a str,
    /// Is told what the operator should know besides.
    pub note: &'a mut dyn FnMut(String),
}

/// Closes pending clean-ups, each with its reason, in the record of these nodes.
pub fn close(
    plan: &Plan,
    reachable: &[String],
    settled: &[(PendingCleanUp, String)],
    nodes: &mut Nodes,
    by: Closing,
) -> Result<(), Fatal> {
    // Every run locks the nodes in the same order, so two runs cannot wait for each other.
    let mut all = reachable.to_vec();
    all.sort();
    let (run, mut locked) = (format!("settle-{}", by.at.replace(['-', ':', 'Z'], "").replace('T', "-")), Vec::new());
    let mut result = all.iter().try_for_each(|node| {
        locked.extend(lock(nodes.client, node, &all, (&run, by.actor), by.note)?.then(|| node.clone()));
        Ok(())
    });
    if let (Ok(()), Some(mut record), Some(system)) = (&result, nodes.record(plan, &all), plan.system()) {
        settled.iter().for_each(|(clean_up, reason)| record.close(clean_up, by.actor, by.at, reason));
        record.epoch += 1;
        let written = locked.iter().zip(nodes.client.write_system_records(&locked, &system.described(&record)));
        let failures: Vec<String> =
            written.filter_map(|(node, result)| Some(format!("{node}: {}", result.err()?))).collect();
        let refuse = |text: String| Err(Fatal::new(Exit::NotReady, text));
        if locked.is_empty() {
            result = refuse("no node could be locked, so nothing was recorded".into());
        } else if !failures.is_empty() {
            result = refuse(format!("the system record could not be written everywhere: {}", failures.join("; ")));
        }
    }
    for node in &locked {
        for (clean_up, reason) in settled.iter().filter(|_| result.is_ok()) {
            nodes.client.syslog(node, &format!("settled by {}: {}: {reason}", by.actor, clean_up.describe()));
        }
        let _ = nodes.client.unlock(node, &run);
    }
    result
}

/// Returns whether the node has the lock now.
fn lock(
    client: &mut dyn NodeClient,
    node: &str,
    all: &[String],
    (run, actor): (&str, &str),
    note: &mut dyn FnMut(String),
) -> Result<bool, Fatal> {
    let mut result = client.lock(node, run, run, actor);
    let others: Vec<String> = all.iter().filter(|other| *other != node).cloned().collect();
    if let Ok(LockResult::Held(_)) = result
        && let Some(holder) = client.release_stale_lock(node, &others)
    {
        note(format!("{node} was still locked by {holder}; that lock was released"));
        result = client.lock(node, run, run, actor);
    }
    match result {
        Ok(LockResult::Ours) => return Ok(true),
        Ok(LockResult::Held(holder) | LockResult::Taken(holder)) => {
            return Err(Fatal::new(Exit::Locked, format!("{node} is locked by another run: {holder}")));
        }
        Ok(LockResult::Closed(why)) => {
            let (text, hint) = closed(node, &why);
            return Err(Fatal::new(Exit::NotReady, text).hint(hint));
        }
        Ok(LockResult::Impossible(why)) => note(format!("{node} keeps no system record: {why}")),
        Err(unreachable) => note(format!("{node} cannot be reached: {}", unreachable.why())),
    }
    Ok(false)
}
