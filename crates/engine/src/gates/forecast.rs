//! Takes the previews for the one question of a planned failover on its source and its target at the same time.
//!
//! Invariant: each answer is used once, for that question. The steps check again at their turn.

use crate::run::preview::{self, PRECONDITION_DEADLINE};
use crate::run::reply::LookRequest;
use crate::{Context, EngineResult};
use hawiz_core::plan::{Gate, Location, Look, LookAnswer, LookPurpose, Stage, Step};

/// Each round takes the looks whose conditions are known by then. After the loss of a node, only one is left to ask.
pub(super) fn take(cx: &mut Context) -> EngineResult {
    let plan = cx.run.plan;
    if plan.lost_node().is_some() || cx.run.position.is_resumed {
        return Ok(());
    }
    while !cx.run.position.early.was_preview_late {
        let stages = plan.stages[cx.run.position.stage + 1..].iter().filter(|stage| stage.gate != Gate::Open);
        let requests = Vec::from_iter(stages.flat_map(|stage| open_requests(cx, stage)));
        if requests.iter().all(|request| request.node == requests[0].node) {
            break;
        }
        let asked = Vec::from_iter(requests.iter().map(|it| (it.id, it.purpose, preview::is_bounded(plan, it.look))));
        for ((id, purpose, is_bounded), result) in asked.into_iter().zip(cx.nodes.look_all(cx.run, requests)?) {
            let is_late = is_bounded && result.reply.is_late();
            let early = &mut cx.run.position.early;
            early.was_preview_late |= is_late;
            early.forecast.add(id, purpose, (!is_late).then_some(result.answer));
        }
    }
    Ok(())
}

fn open_requests<'a>(cx: &Context<'_, 'a>, stage: &'a Stage) -> Vec<LookRequest<'a>> {
    let (plan, known) = (cx.run.plan, &cx.run.position.early.forecast);
    let request = |id: &'a str, title: String, place: &Location, look: &'a Look, purpose, deadline| {
        let has_values = look.command.wants.iter().all(|want| cx.run.runtime_value(&want.key).is_some());
        let is_party = |node: &String| plan.is_source(node) || plan.target.as_ref() == Some(node);
        let node = cx.run.resolve_location(place).filter(|node| has_values && is_party(node))?;
        let deadline = if preview::is_bounded(plan, look) { preview::DEADLINE.min(deadline) } else { deadline };
        Some(LookRequest { id, title, deadline, node, look, purpose })
    };
    for (look, place, purpose) in stage.preconditions() {
        match (known.get(&stage.id, purpose), purpose) {
            (None, _) => {
                return Vec::from_iter(request(
                    &stage.id,
                    stage.title.clone(),
                    place,
                    look,
                    purpose,
                    PRECONDITION_DEADLINE,
                ));
            }
            (Some(Some(LookAnswer::Yes)), LookPurpose::When) | (Some(Some(LookAnswer::No)), LookPurpose::Before) => {}
            _ => return Vec::new(),
        }
    }
    let of_step = |step: &'a Step| {
        let (look, purpose) = match (&step.when, known.get(&step.instance, LookPurpose::When)) {
            (Some(when), None) => (when, LookPurpose::When),
            (None, _) | (_, Some(Some(LookAnswer::Yes))) => (step.done()?, LookPurpose::Before),
            _ => return None,
        };
        let is_open = known.get(&step.instance, purpose).is_none();
        request(&step.instance, cx.run.title(step), &step.place, look, purpose, step.look_deadline).filter(|_| is_open)
    };
    stage.steps.iter().filter(|step| step.is_change()).filter_map(of_step).collect()
}
