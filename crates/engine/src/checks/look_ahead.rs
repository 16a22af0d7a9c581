//! Prefetches checks to save round trips: predicts a node's next looks, and sends them with the preceding request.
//!
//! Invariant: a prediction never affects a decision. Each step still requests its own looks, so a wrong prediction only
//! costs an unnecessary check.
//! Invariant: prefetching stops at a node's next change, because later checks must see the effect of that change.

use super::groups::group;
use crate::Context;
use crate::run::answers::{Freshness, Subject};
use crate::run::preview;
use crate::run::questions::{self, GateState};
use crate::run::reply::{LookRequest, final_codes};
use hawiz_core::node_client::NextLook;
use hawiz_core::plan::{Check, Gate, Location, Look, LookPurpose, Step, StepKind};
use hawiz_core::records::event::PeerStatus;
use std::time::Duration;

/// More looks are not sent ahead.
const MOST: usize = 16;

/// A node repeats the check after a change for this long by itself. After that the engine repeats
/// it, shows each result and reacts to ^C.
const WAIT_ON_NODE: Duration = Duration::from_secs(1);

/// A look of a step, and whether it is only needed if the one before it was true.
type Predicted<'a> = (&'a Step, &'a Look, LookPurpose, bool);

/// Names the looks after the command of a change, or after the last one of a chain: did they take
/// effect, and what comes next on the node.
pub(crate) fn look_ahead_of_changes(cx: &mut Context, changes: &[&Step], node: &str) {
    let mut looks: Vec<Predicted> = Vec::new();
    let mut later: &[Step] = &[];
    for step in changes {
        let [step @ Step { what: StepKind::Change(change), .. }, rest @ ..] = cx.run.steps_from(step) else { return };
        looks.extend(change.done.iter().map(|look| (step, look, LookPurpose::After, true)));
        looks.extend(change.verify.iter().map(|look| (step, look, LookPurpose::Verify, true)));
        later = rest;
    }
    // Without a check nothing tells whether the node is ready for the next one.
    if !looks.is_empty() {
        // The command has no answer that the first look could depend on.
        looks[0].3 = false;
        // What follows must not be checked while another change of the node may be running.
        let mut beside = later.iter().take_while(|s| s.with_previous);
        if !beside.any(|s| cx.run.resolve_location(&s.place).as_deref() == Some(node)) {
            let mut next = next_looks(cx, node, cx.run.plan.stages[cx.run.position.stage].steps.len() - later.len());
            // The proof uses the answers that it has already.
            next.retain(|(_, look, purpose, _)| {
                *purpose != LookPurpose::Proof
                    || !looks.iter().any(|(_, known, ..)| cx.run.plan.is_same_question(look, known))
            });
            looks.extend(next);
        }
    }
    predict(cx, node, looks);
}

/// Names the looks on a node from this step of the current stage on, without the first `known`.
pub(crate) fn look_ahead_from(cx: &mut Context, place: &Location, step: usize, known: usize) {
    if let Some(node) = cx.run.resolve_location(place) {
        let looks = next_looks(cx, &node, step).into_iter().skip(known).collect();
        predict(cx, &node, looks);
    }
}

/// The source is about to be proven inactive. Meanwhile the target takes the looks of its first
/// stages.
pub(crate) fn look_ahead_on_target(cx: &mut Context) {
    let plan = cx.run.plan;
    let is_asked = cx.run.knows(Subject::TargetAsked, Freshness::Proof);
    let Some(target) = plan.target.as_deref().filter(|_| !is_asked) else { return };
    cx.run.remember(Subject::TargetAsked);
    let mut looks = next_looks(cx, target, plan.stages[cx.run.position.stage].steps.len());
    if let Some(first) = looks.first_mut() {
        first.3 = false;
        predict(cx, target, looks);
        cx.nodes.client.send_looks_ahead(target);
    }
}

/// A command has succeeded. While its node checks the result, the other nodes take the looks that
/// follow: the target after the source's last chain, the peers before an exclusive change of the target.
pub(crate) fn look_ahead_on_peers(cx: &mut Context, step: &Step, node: &str) {
    let plan = cx.run.plan;
    let later = cx.run.steps_from(step).get(1..).unwrap_or_default();
    // Other commands may return before they have their effect. A change with `when` may be skipped.
    if step.chain && later.iter().all(|next| next.when.is_some()) && precedes_activation(cx, cx.run.position.stage) {
        return look_ahead_on_target(cx);
    }
    if !group(later).any(|next| next.exclusive) || plan.target.as_deref() != Some(node) {
        return;
    }
    for peer in plan.proof.iter().map(|proof| proof.node.as_str()) {
        if peer != node && cx.prover.status.get(peer) == Some(&PeerStatus::LookedAt) {
            predict(cx, peer, proof_looks(cx, peer, false));
            cx.nodes.client.send_looks_ahead(peer);
        }
    }
}

/// The looks that prove a node inactive. `if_true` concerns only the first one.
fn proof_looks<'a>(cx: &Context<'_, 'a>, node: &str, if_true: bool) -> Vec<Predicted<'a>> {
    let steps = cx.run.plan.proof.iter().filter(|p| p.node == node).flat_map(|p| &p.steps);
    let looks = steps.flat_map(|step| check_looks(cx, step, node, LookPurpose::Proof)).enumerate();
    looks.map(|(i, (step, look, purpose, _))| (step, look, purpose, if_true && i == 0)).collect()
}

fn predict<'a>(cx: &mut Context<'_, 'a>, node: &str, looks: Vec<Predicted<'a>>) {
    // A check will probably print the same at its turn as it did early.
    let expected =
        |key: &str| cx.run.runtime_value(key).or_else(|| cx.run.plan.value(&cx.run.position.early.values, key));
    let call = |(step, look, purpose, if_true): Predicted| {
        let mut request: LookRequest = cx.run.look_request(step, node, look, purpose);
        // This deadline counts only if the look is not asked for.
        if matches!(purpose, LookPurpose::When | LookPurpose::Before) && preview::is_bounded(cx.run.plan, look) {
            request.deadline = request.deadline.min(preview::DEADLINE);
        }
        let waits = matches!(purpose, LookPurpose::After | LookPurpose::Verify);
        // The pauses on the node must neither exceed `every` nor use up the deadline of a try.
        let limit = WAIT_ON_NODE.min(step.within).min(step.every * 2).min(step.look_deadline / 2);
        let repeat_for = if waits { limit } else { Duration::ZERO };
        Some(NextLook {
            call: cx.run.look_call(&request, &expected).ok()?,
            if_true,
            final_codes: final_codes(look),
            repeat_for,
        })
    };
    let is_given_up = |(_, look, purpose, _): &Predicted| {
        let is_preview = matches!(purpose, LookPurpose::When | LookPurpose::Before);
        cx.run.position.early.was_preview_late && is_preview && preview::is_bounded(cx.run.plan, look)
    };
    let looks = looks.into_iter().take(MOST).take_while(|look| !is_given_up(look)).map_while(call).collect();
    cx.nodes.client.look_ahead(node, looks);
}

/// The looks on a node up to its next change, if everything goes well from this step of the
/// current stage on.
fn next_looks<'a>(cx: &Context<'_, 'a>, node: &str, from: usize) -> Vec<Predicted<'a>> {
    let plan = cx.run.plan;
    let mut looks = Vec::new();
    for (n, stage) in plan.stages.iter().enumerate().skip(cx.run.position.stage) {
        let is_current = n == cx.run.position.stage;
        if !is_current {
            if cx.run.begins_target_activation(stage) && plan.target.as_deref() != Some(node) {
                looks.extend(proof_looks(cx, node, true));
                return looks;
            }
            if stage.preconditions().next().is_some() {
                return looks;
            }
        }
        let first: usize = plan.stages[..n].iter().map(|s| s.steps.len()).sum();
        let steps = stage.steps.iter().enumerate().skip(if is_current { from } else { 0 });
        for (i, step) in steps.filter(|(i, step)| !cx.run.is_finished(first + i, step)) {
            if cx.run.knows(Subject::Early(step.instance.clone()), Freshness::Any)
                || cx.run.implying_step(step).is_some()
            {
                continue;
            }
            if let StepKind::Check(Check { looks: on_all_nodes, .. }) = &step.what {
                let check = check_looks(cx, step, node, LookPurpose::Check);
                if step.when.is_some() || check.len() != 1 {
                    return looks;
                }
                looks.extend(check);
                // What follows depends on the other nodes, too.
                if on_all_nodes.len() > 1 {
                    return looks;
                }
                continue;
            }
            if cx.run.resolve_location(&step.place).as_deref() != Some(node) {
                return looks;
            }
            let has_gate =
                (!is_current || cx.run.position.gate == GateState::NotAsked) && !questions::is_gate_settled(cx, stage);
            if has_gate {
                // Before the gate, hawiz checks which changes of the stage are needed.
                let changes = stage.steps[i..].iter().filter(|s| s.is_change());
                let mut needed = changes.flat_map(|s| change_looks(cx, s, node)).collect::<Vec<_>>();
                // These are checked whatever the others say.
                needed.iter_mut().skip(1).for_each(|look| look.3 = false);
                looks.append(&mut needed);
                // An operator's answer takes so long that the step would not use earlier looks.
                let is_prepared = cx.run.prompter.has_prepared(&questions::gate_question(stage, Vec::new()));
                let is_first = plan.failover.is_some() && !cx.run.position.early.asked;
                if is_first && stage.gate != Gate::Open && cx.run.prompter.is_interactive() && !is_prepared {
                    return looks;
                }
            }
            // A last change with a condition may be skipped, and then the source's proof follows.
            if let (Some(when), false, true) = (&step.when, has_gate, i + 1 == stage.steps.len())
                && plan.target.as_deref() != Some(node)
                && precedes_activation(cx, n)
            {
                looks.push((step, when, LookPurpose::When, true));
                looks.extend(proof_looks(cx, node, false));
                return looks;
            }
            let again = looks.len();
            looks.extend(change_looks(cx, step, node));
            if let Some(look) = looks.get_mut(again) {
                look.3 = !has_gate;
            }
            // The changes that start with it or right after it are checked whatever its own check says.
            let beside = stage.steps[i + 1..].iter().take_while(|s| (s.with_previous || s.chain) && s.when.is_none());
            let beside = beside.flat_map(|s| change_looks(cx, s, node));
            looks.extend(beside.map(|(step, look, purpose, _)| (step, look, purpose, false)));
            return looks;
        }
    }
    looks
}

fn check_looks<'a>(cx: &Context<'_, 'a>, step: &'a Step, node: &str, purpose: LookPurpose) -> Vec<Predicted<'a>> {
    let StepKind::Check(check) = &step.what else { return Vec::new() };
    let is_here = |place| cx.run.resolve_location(place).as_deref() == Some(node);
    let looks = check.looks.iter().filter(|(place, _)| is_here(place));
    looks.map(|(_, look)| (step, look, purpose, true)).collect()
}

/// The looks that tell whether a change is needed.
fn change_looks<'a>(cx: &Context<'_, 'a>, step: &'a Step, node: &str) -> Vec<Predicted<'a>> {
    let StepKind::Change(change) = &step.what else { return Vec::new() };
    if cx.run.resolve_location(&step.place).as_deref() != Some(node) {
        return Vec::new();
    }
    let when = step.when.iter().map(|look| (step, look, LookPurpose::When, true));
    when.chain(change.done.iter().map(|look| (step, look, LookPurpose::Before, true))).collect()
}

/// Whether the target's activation begins after the stage with this number.
fn precedes_activation(cx: &Context, stage: usize) -> bool {
    cx.run.plan.stages.get(stage + 1).is_some_and(|next| cx.run.begins_target_activation(next))
}
