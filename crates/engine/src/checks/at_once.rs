//! Sends the checks at the head of a planned failover to all nodes at once. At their turns, the nodes would wait for each other.
//!
//! Invariant: each step still judges and records its own answer, in the order of the plan.
//! Invariant: a change, a question or a wait ends the use of these answers. See [`crate::run::answers::Answers::take_reply`].

use crate::Context;
use crate::run::answers::{Freshness, Subject};
use hawiz_core::node_client::LookCall;
use hawiz_core::plan::{LookPurpose, Step, StepKind};
use std::time::Duration;

/// A check that may take so long reads all data. It would delay the refusal of an earlier one.
const SCAN: Duration = Duration::from_hours(1);

/// Asks the nodes for this step of the current stage, unless they have answered it, and for all later ones before the first change
/// whose values are known. Returns `false` if the run is beyond that part.
pub(crate) fn ask(cx: &mut Context, step: usize) -> bool {
    let (plan, stage) = (cx.run.plan, cx.run.position.stage);
    let has_begun = cx.run.state.has_changed_anything() || cx.run.answers.questions() > 0;
    if plan.failover.is_none() || plan.lost_node().is_some() || has_begun {
        return false;
    }
    let later =
        plan.stages[stage + 1..].iter().take_while(|it| it.preconditions().next().is_none() && it.phase.is_none());
    let later = later.take_while(|it| !cx.run.begins_target_activation(it)).flat_map(|it| &it.steps);
    let steps = plan.stages[stage].steps[step..].iter().chain(later).take_while(|it| !it.is_change());
    let is_open = |call: &LookCall| !cx.run.answers.has_reply(call, cx.run.clock.now());
    if !calls_of(cx, &plan.stages[stage].steps[step]).iter().any(is_open) {
        return true;
    }
    let calls = Vec::from_iter(steps.filter(|it| it.when.is_none()).flat_map(|it| calls_of(cx, it)).filter(is_open));
    let asked = cx.run.clock.now();
    let replies = cx.nodes.client.look_all_together(&calls);
    cx.run.answers.put_replies(calls.into_iter().zip(replies), asked);
    true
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
