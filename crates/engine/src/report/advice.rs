//! The last lines of the final report: the commands that lead on.
//!
//! Invariant: if the service is down or on two nodes, one of the commands ends that, also if a node stays off.

use crate::observe::outage::{Activity, ServiceState};
use crate::undo::commands;
use crate::{Context, begun_promotion, is_takeover_refused, rollback};
use hawiz_core::plan::{MAYBE_DOWN, Step, Undo};
use hawiz_core::problem::Exit;
use hawiz_core::records::event::{PeerStatus, Verdict};
use hawiz_core::records::next_step::NextStep;
use hawiz_core::records::system_record::clean_up_on_return;
use hawiz_core::shell::environment;
use hawiz_core::suggestion::{SuggestedCommand, if_off};

/// The commands that the operator can use next.
pub(super) fn next_steps(cx: &Context, verdict: Verdict, exit: Exit, service: &ServiceState) -> Vec<NextStep> {
    let mut out: Vec<NextStep> = Vec::new();
    let run = &cx.run.state.run;
    let mut suggest = |purpose: &str, command: SuggestedCommand| out.push(NextStep::command(purpose, command));
    let can_undo = rollback::can_undo(cx);
    match verdict {
        // Another control host has the run now.
        Verdict::Stopped if exit == Exit::Locked => {
            suggest("details", SuggestedCommand::Show(run.clone()));
            suggest("to take the run back", SuggestedCommand::Unlock("NODE".into()));
            suggest("and then", SuggestedCommand::take_over(run, "NODE"));
        }
        // The lines before have the commands that work.
        _ if service.is_split_brain() || cx.run.position.needs_decision || cx.nodes.locks.is_superseded => {
            suggest("details", SuggestedCommand::Show(run.clone()))
        }
        Verdict::Stopped | Verdict::Failed | Verdict::Unknown | Verdict::Dry if cx.run.state.undoing => {
            if can_undo {
                suggest("continue the rollback", SuggestedCommand::rollback(run));
            }
            suggest("details", SuggestedCommand::Show(run.clone()));
        }
        Verdict::Stopped | Verdict::Failed | Verdict::Unknown | Verdict::Dry if cx.run.state.has_changed_anything() => {
            // Without an exclusive system, the run cannot be resumed while a node answers that
            // its plan treats as off. In an exclusive system the proof covers that node.
            if cx.run.plan.exclusive || !cx.run.plan.off.iter().any(|n| cx.nodes.greeted.contains_key(n)) {
                let is_back = |source: &&str| cx.run.has_source_ended() && service.active_node() == Some(source);
                match cx.run.plan.source().filter(is_back) {
                    Some(source) => suggest(
                        &format!("to continue, stop the service on {source} by hand, and then"),
                        SuggestedCommand::resume(run),
                    ),
                    None => suggest("continue", SuggestedCommand::resume(run)),
                }
            }
            match (can_undo, crate::loss_by_rollback(cx.run.plan, &cx.run.state).and(cx.run.plan.target.as_ref())) {
                (true, Some(target)) => {
                    suggest(&format!("undo, losing what clients wrote on {target}"), SuggestedCommand::rollback(run))
                }
                (true, None) => suggest("undo", SuggestedCommand::rollback(run)),
                (false, _) => {}
            }
            suggest("details", SuggestedCommand::Show(run.clone()));
        }
        Verdict::Stuck => {
            out.extend(steps_when_stuck(cx));
            out.push(NextStep::command("after these commands, or to retry the undo", SuggestedCommand::rollback(run)));
        }
        Verdict::Locked => {
            let node = cx.nodes.locks.locked_elsewhere.as_deref().unwrap_or("NODE");
            suggest("if that run was interrupted, continue it", SuggestedCommand::Resume(None));
            let unlock = SuggestedCommand::Unlock(node.into());
            suggest("if that run will not be continued", unlock);
        }
        Verdict::Completed | Verdict::Degraded => {
            let clean_ups = cx.nodes.system_record(cx.run).map(|r| r.clean_ups).unwrap_or_default();
            out.extend(clean_ups.iter().map(|d| NextStep::Note(format!("pending clean-up: {}", d.describe()))));
            if !clean_ups.is_empty() {
                let plan = cx.run.plan;
                let purpose = match plan.lost_node().filter(|lost| clean_ups.iter().any(|it| it.node == *lost)) {
                    Some(lost) => {
                        let effect = clean_up_on_return(&clean_ups, lost, plan.is_replicated());
                        format!("when {lost} is back, {effect}")
                    }
                    None => "finish the clean-up".into(),
                };
                out.push(NextStep::command(purpose, SuggestedCommand::Settle));
            }
        }
        _ => {}
    }
    out.splice(0..0, cx.run.hints.iter().cloned());
    for (node, why) in &cx.run.state.unrecorded {
        out.push(NextStep::Note(format!("{node} kept no record of its steps: {why}")));
    }
    out
}

/// The first lines: a split brain and an outage, each with the command that ends it.
pub(super) fn service_advice(cx: &Context, service: &ServiceState, verdict: Verdict) -> Vec<NextStep> {
    let mut lines = second_node_advice(cx, service);
    if service.is_served() {
        return lines;
    }
    let (condition, command) = match cx.run.position.needs_decision {
        _ if cx.nodes.locks.is_superseded => (", see what the later run needs".to_string(), SuggestedCommand::Status),
        true => (", compare the data first".to_string(), SuggestedCommand::Status),
        false => way_to_service(cx, service, verdict, !lines.is_empty()),
    };
    let condition = if lines.is_empty() { condition } else { format!(" after that{condition}") };
    let is_listed = matches!(
        command,
        SuggestedCommand::Resume(None) | SuggestedCommand::Rollback { run: None, .. } | SuggestedCommand::Status
    );
    match service.outage() {
        // "No node is active" would contradict the line before.
        _ if service.is_split_brain() => {
            lines.push(NextStep::command(format!("to restore service{condition}"), command))
        }
        Some(down) => lines.push(NextStep::outage(format!("{down}. To restore service{condition}"), &command)),
        None => {
            lines.push(NextStep::outage(
                format!("{MAYBE_DOWN}. To see which node is active"),
                &SuggestedCommand::Status,
            ));
            lines.extend((!is_listed).then(|| NextStep::command(format!("to restore service{condition}"), command)));
        }
    }
    lines
}

fn second_node_advice(cx: &Context, service: &ServiceState) -> Vec<NextStep> {
    let deactivate = |node: &str| SuggestedCommand::deactivate(node, cx.run.plan.part_name());
    let alive = cx.prover.status.iter().filter(|(_, status)| matches!(status, PeerStatus::Alive(_)));
    let mut lines: Vec<NextStep> = alive
        .map(|(node, _)| NextStep::command(format!("{node} MAY BE ACTIVE. Switch it off, or"), deactivate(node)))
        .collect();
    // The failover has taken nothing from it, and only a planned one brings its data along.
    if let (Some(lost), Some(target)) = (cx.run.plan.lost_node(), &cx.run.plan.target)
        && matches!(cx.prover.status.get(lost), Some(PeerStatus::Alive(_)))
        && !cx.run.has_target_started()
        && (cx.run.state.unplanned.is_none() || !service.holders().is_empty())
    {
        let line = match service.holders().as_slice() {
            [] => {
                let planned = SuggestedCommand::failover(Some(lost), Some(target), false);
                NextStep::command(format!("if {lost} still serves clients, fail over without losing its data"), planned)
            }
            holders => NextStep::Note(format!(
                "POSSIBLE SPLIT BRAIN: {lost} shows a sign of life, and {} has been started without this run",
                holders.join(" and ")
            )),
        };
        lines.insert(0, line);
    }
    if service.is_split_brain() {
        let holders = service.holders();
        let state = format!("SPLIT BRAIN: {} are active", holders.join(" and "));
        match cx.run.plan.target.as_deref().filter(|node| service.of(node) == Activity::Active && !cx.run.state.undoing)
        {
            Some(kept) => {
                let others = holders.iter().filter(|node| **node != kept);
                lines.extend(
                    others.map(|node| {
                        NextStep::command(format!("{state}. If {kept} has the right data"), deactivate(node))
                    }),
                );
                let rest = SuggestedCommand::activate(kept);
                lines.extend((!cx.run.is_activation_finished()).then(|| NextStep::command("and then", rest)));
            }
            None => lines.push(NextStep::command(format!("{state}. Keep one, and stop the other"), deactivate("NODE"))),
        }
    }
    lines
}

/// The command that makes a node active, and its condition. `after_other_run`: a deactivation comes first, so this run
/// cannot go on.
fn way_to_service(
    cx: &Context,
    service: &ServiceState,
    verdict: Verdict,
    after_other_run: bool,
) -> (String, SuggestedCommand) {
    let plan = cx.run.plan;
    let target = plan.target.as_deref().unwrap_or("NODE");
    let is_silent = |node: &str| {
        cx.nodes.unreachable.contains(node) || cx.nodes.silent.contains(node) || plan.lost_node() == Some(node)
    };
    let is_alive = |other: &str| matches!(cx.prover.status.get(other), Some(PeerStatus::Alive(_)));
    let source = plan.source().filter(|source| !is_silent(source));
    let is_final = cx.run.steps_to_undo().into_iter().any(|step: &Step| matches!(step.undo(), Some(Undo::NoReturn(_))));
    let nodes: Vec<&str> =
        cx.run.steps_to_undo().iter().map(|step| cx.run.state.steps[&step.instance].node.as_str()).collect();
    let first_of_source = nodes.iter().position(|node| Some(*node) == source);
    let can_go_back = first_of_source.is_some() && rollback::can_undo(cx) && !is_final;
    // The rollback does not take from the target what this run has not given it.
    let is_changed = nodes[..first_of_source.unwrap_or_default()].contains(&target);
    let holds = service.holders().contains(&target);
    let is_refused = is_takeover_refused(plan, &cx.run.state);
    let node = match source {
        Some(_) if is_silent(target) && can_go_back && !after_other_run => {
            let command =
                SuggestedCommand::Rollback { run: Some(cx.run.state.run.clone()), attest: vec![target.into()] };
            return (format!(", if {target} is off"), command);
        }
        Some(source) if is_silent(target) => source,
        // The lost node may have old data. It is the choice only if it is back and the target is gone.
        None if is_silent(target) && !is_alive(target) && plan.source().is_some_and(is_alive) => {
            plan.source().unwrap_or(target)
        }
        _ if after_other_run => target,
        // Another node has been started by hand in part.
        _ if service.holders().iter().any(|node| *node != target && Some(*node) != source) => service.holders()[0],
        // The source has been started again in part, so the proof refuses a resume.
        Some(source)
            if !cx.run.state.undoing && matches!(cx.prover.status.get(source), Some(PeerStatus::Active(_))) =>
        {
            return (format!(", stop the service on {source} by hand, and then"), SuggestedCommand::Resume(None));
        }
        Some(source) if is_refused && !holds && begun_promotion(plan, &cx.run.state).is_some() => source,
        Some(_) if is_refused && !holds && can_go_back => {
            return (String::new(), SuggestedCommand::Rollback { run: None, attest: Vec::new() });
        }
        _ if !cx.run.state.undoing => return (String::new(), SuggestedCommand::Resume(None)),
        _ if can_go_back && verdict != Verdict::Stuck && (is_changed || !holds) => {
            return (String::new(), SuggestedCommand::Rollback { run: None, attest: Vec::new() });
        }
        Some(source) if !holds && !is_final => source,
        _ => target,
    };
    let others = plan.proof.iter().chain(&plan.undone).map(|proof| proof.node.as_str());
    let off: Vec<&str> = others.filter(|other| *other != node && is_silent(other) && !is_alive(other)).collect();
    let attest: Vec<String> = off.into_iter().map(String::from).collect();
    (if_off(&attest), SuggestedCommand::Activate { node: node.into(), attest })
}

/// The undo commands that are left to the operator, with what they need.
fn steps_when_stuck(cx: &Context) -> Vec<NextStep> {
    let mut out = vec![NextStep::Note("an undo failed; these commands are left:".into())];
    let commands = commands::remaining_undo_commands(cx);
    let library = hawiz_core::catalog::Library::read();
    let calls_function = commands.iter().any(|step| match step {
        NextStep::Command { command, .. } => !library.of(&command.as_str().into()).is_empty(),
        NextStep::Note(_) | NextStep::Outage { .. } => false,
    });
    let env = String::from_utf8_lossy(&environment(&cx.run.plan.env)).trim_end().replace('\n', "; ");
    out.extend((!env.is_empty()).then(|| NextStep::command("first, in each shell", env)));
    out.extend(commands);
    if calls_function {
        let target = cx.run.plan.target.as_ref().map(|t| format!(" --on {t}")).unwrap_or_default();
        let plan = SuggestedCommand::Other(format!("plan -v {}{target}", cx.run.plan.procedure));
        out.push(NextStep::command("the shell functions that they call are printed by", plan));
    }
    out
}
