//! Sends the checks at the head of a planned failover to all nodes at once. At their turns, the nodes would wait for each other.
//!
//! Invariant: each step still judges and records its own answer, in the order of the plan.
//! Invariant: a change, a question or a wait ends the use of these answers. See [`crate::run::answers::Answers::take_reply`].

use crate::Context;
use crate::run::answers::{Freshness, Subject};
use hawiz_core::node_client::LookCall;
use hawiz_core::plan::{LookPurpose, Phase, Step, StepKind};
use std::time::Duration;

/// A check that may take so long reads all data. It would delay the refusal of an earlier one.
const SCAN: Duration = Duration::from_hours(1);

/// Asks the nodes for this step of the current stage, unless they have answered it, and for all later ones before the first change
/// whose values are known. Returns `false` if the run is beyond that part.
pub(crate) fn ask(cx: &mut Context, step: usize) -> bool {
    if !is_at_head(cx) {
        return false;
    }
    let (plan, stage) = (cx.run.plan, cx.run.position.stage);
    if calls_of(cx, &plan.stages[stage].steps[step]).iter().any(|call| is_open(cx, call)) {
        let steps = plan.stages[stage].steps[step..].iter().chain(unconditional_steps(cx, stage + 1));
        let steps = Vec::from_iter(steps.take_while(|it| !it.is_change()));
        send(cx, &steps);
    }
    true
}

/// Asks for the checks of the preflight, which keep only the target busy, together with those at the head of the plan.
pub(crate) fn ask_with_preflight(cx: &mut Context, preflight: &[&Step]) {
    if !is_at_head(cx) {
        return;
    }
    let is_early = |step: &Step| preflight.iter().any(|it| it.instance == step.instance);
    let unconditional = cx.run.plan.stages.iter().filter(|stage| stage.preconditions().next().is_none());
    let early = unconditional.flat_map(|stage| &stage.steps).filter(|step| is_early(step));
    let head = unconditional_steps(cx, 0).take_while(|step| !step.is_change()).filter(|step| !is_early(step));
    let steps = Vec::from_iter(early.chain(head));
    send(cx, &steps);
}

fn is_at_head(cx: &Context) -> bool {
    let has_begun = cx.run.state.has_changed_anything() || cx.run.answers.questions() > 0;
    cx.run.plan.failover.is_some() && cx.run.plan.lost_node().is_none() && !has_begun
}

/// The steps of the stages from this one on, until one has a condition or needs a proof.
fn unconditional_steps<'a>(cx: &Context<'_, 'a>, first: usize) -> impl Iterator<Item = &'a Step> {
    let stages = cx.run.plan.stages[first..].iter();
    let stages = stages
        .take_while(|it| it.preconditions().next().is_none() && matches!(it.phase, None | Some(Phase::Preparation)));
    stages.take_while(|it| !cx.run.begins_target_activation(it)).flat_map(|it| &it.steps)
}

fn is_open(cx: &Context, call: &LookCall) -> bool {
    !cx.run.answers.has_reply(call, cx.run.clock.now())
}

fn send(cx: &mut Context, steps: &[&Step]) {
    let calls = steps.iter().filter(|it| it.when.is_none()).flat_map(|it| calls_of(cx, it));
    let calls = Vec::from_iter(calls.filter(|call| is_open(cx, call)));
    let asked = cx.run.clock.now();
    let replies = cx.nodes.client.look_all_together(&calls);
    cx.run.answers.put_replies(calls.into_iter().zip(replies), asked);
}

fn calls_of(cx: &Context, step: &Step) -> Vec<LookCall> {
    let StepKind::Check(check) = &step.what else { return Vec::new() };
    if step.look_deadline >= SCAN || cx.run.knows(Subject::Early(step.instance.clone()), Freshness::Any) {
        return Vec::new();
    }
    let call = |(place, look): &(_, _)| {
        let node = cx.run.resolve_location(place)?;
        let answers = !cx.nodes.unreachable.contains(&node) && !cx.nodes.silent.contains(&node);
        let request = cx.run.look_request(step, &node, look, LookPurpose::Check);
        cx.run
            .look_call(&request, &|key| cx.run.runtime_value(key))
            .ok()
            .filter(|_| answers && !cx.run.is_attested(&node))
    };
    check.looks.iter().filter_map(call).collect()
}
