//! Finds out whether a step or a stage is skipped.

use crate::run::preview::PRECONDITION_DEADLINE;
use crate::run::reply::{LookRequest, evidence};
use crate::{Context, EngineResult, Halt};
use hawiz_core::plan::{Look, LookAnswer, LookPurpose, Stage, Step};
use hawiz_core::records::event::{NOT_NEEDED, Outcome};
use hawiz_core::shell::RuntimeVar;

/// The outcome of a step that needs an unknown run-time value, if one of these is unknown.
fn missing_value<'w>(cx: &Context, wants: impl IntoIterator<Item = &'w RuntimeVar>) -> Option<Outcome> {
    let variable = wants.into_iter().find(|w| cx.run.runtime_value(&w.key).is_none())?;
    Some(Outcome::LeftOut(format!("`${}` is not known: {} returned no value", variable.var, variable.from)))
}

/// The outcome of a step that has no turn, because its `when` is false or because its node or a
/// run-time value is not known.
pub(crate) fn skip_reason(cx: &mut Context, step: &Step) -> EngineResult<Option<Outcome>> {
    cx.nodes.choose_node(cx.run, &step.place)?;
    let Some(node) = cx.run.resolve_location(&step.place) else {
        return Ok(Some(Outcome::LeftOut("its node is not known: no role was found".into())));
    };
    // A change that was tried may have made its own condition false. The journal decides.
    let was_tried = cx.run.state.was_tried(step);
    if let Some(change) = cx.run.implying_step(step).filter(|_| !was_tried) {
        return Ok(Some(Outcome::Skipped(format!("not needed after `{}`", cx.run.title(change)))));
    }
    if let Some(when) = step.when.as_ref().filter(|_| !was_tried) {
        if let Some(outcome) = missing_value(cx, &when.command.wants) {
            return Ok(Some(outcome));
        }
        let result = cx.nodes.look(cx.run, step, &node, when, LookPurpose::When)?;
        match result.answer {
            LookAnswer::Yes => {}
            LookAnswer::No => {
                let evidence = evidence(&result.reply);
                let why = if evidence.is_empty() { NOT_NEEDED.to_string() } else { evidence };
                return Ok(Some(Outcome::Skipped(why)));
            }
            LookAnswer::Unsettled | LookAnswer::CouldNotLook => {
                if let Some(why) = cx.nodes.give_up_if_gone(cx.run, step)? {
                    return Ok(Some(Outcome::LeftOut(why)));
                }
                let why =
                    format!("{} ({node}): cannot tell whether it is needed: {}", cx.run.title(step), result.summary());
                return Err(Halt::Failed(why));
            }
        }
    }
    Ok(missing_value(cx, step.runtime_vars()))
}

/// Why a stage is skipped: its `when` is false, or its `done` is true. Returns `None` if it is
/// not skipped.
pub(crate) fn stage_skip_reason(
    cx: &mut Context,
    stage: &Stage,
    look: &Look,
    node: String,
    purpose: LookPurpose,
) -> EngineResult<Option<String>> {
    let done = purpose == LookPurpose::Before;
    let (title, deadline, on) = (stage.title.clone(), PRECONDITION_DEADLINE, node.clone());
    let result = cx.nodes.take_look(cx.run, LookRequest { id: &stage.id, title, deadline, node, look, purpose })?;
    match (result.answer, done) {
        (LookAnswer::Yes, false) | (LookAnswer::No, true) => Ok(None),
        (LookAnswer::No, false) => Ok(Some(NOT_NEEDED.into())),
        (LookAnswer::Yes, true) => Ok(Some(evidence(&result.reply))),
        _ => {
            let what = if done { "is already done" } else { "is needed" };
            Err(Halt::Failed(format!("{} ({on}): cannot tell whether it {what}: {}", stage.title, result.summary())))
        }
    }
}
