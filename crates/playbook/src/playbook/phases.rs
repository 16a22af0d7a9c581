//! Stages of `failover` with a `phase`: which keys fit them, and where they stand.
//!
//! Invariant: a `failover` without such a stage stays as it is written.

use super::parse::spanned;
use super::raw::RawStage;
use super::reader::Reader;
use super::{Condition, Located, OnFailure, OrderedTable, Stage, Step, StepKind};
use hawiz_core::catalog::Action;
use hawiz_core::plan::{Phase, Procedure};
use hawiz_core::problem::ProblemCause;
use std::ops::Range;

const STOPS: [&str; 2] = ["deactivate", "fence"];

pub(super) fn check_stage(phase: &Located<Phase>, raw: &RawStage, steps: &[Step], r: &mut Reader) {
    if r.procedure != Procedure::Failover {
        r.error_with_hint(&phase.span, "`phase` outside `failover`", "write this stage below `[[failover]]`");
    }
    if let Some(used) =
        raw.use_.value.as_ref().filter(|used| ["activate", "deactivate", "fence"].contains(&used.as_str()))
    {
        let hint = "leave this stage out: hawiz puts the phases around the default failover";
        r.error_with_hint(&used.span, format!("`use = \"{}\"` with `phase`", used.value), hint);
    }
    // Nothing of a phase is checked at the end, so the run lists none of its steps as not verified.
    let is_in_stage = |at: &Range<usize>| at.start >= raw.span.start;
    r.warnings.retain(|w| w.cause != Some(ProblemCause::NoCheck) || !w.span.as_ref().is_some_and(is_in_stage));
    for step in steps {
        if phase.value == Phase::Handover && step.on_failure == Some(OnFailure::Continue) {
            let hint = "a handover must succeed; leave `on-failure` out";
            r.error_with_hint(&step.name.span, "`on-failure = \"continue\"` in a handover", hint);
        }
    }
}

/// Puts the stages with a phase into the other stages of `failover`, or into the default ones if there are no others.
pub(super) fn arrange(procedures: &mut OrderedTable<Vec<Stage>>, r: &mut Reader) {
    let Some((name, stages)) = procedures.iter_mut().find(|(name, _)| name.value == Procedure::Failover) else {
        return;
    };
    // A preparation that stands before the stop of the source keeps its place.
    let stop = first_use(stages, &STOPS).unwrap_or(0);
    let (mut phased, mut others) = (Vec::new(), Vec::new());
    for (at, mut stage) in std::mem::take(stages).into_iter().enumerate() {
        if stage.phase.is_some()
            && !stage.if_.iter().chain(&stage.if_not).any(|condition| condition.input.value == "mode")
        {
            stage.if_.push(mode("planned", &stage.span));
        }
        let stays = stage.phase.is_none_or(|phase| phase == Phase::Preparation && at < stop);
        if stays { others.push(stage) } else { phased.push(stage) }
    }
    if others.is_empty() && !phased.is_empty() {
        let at = &name.span;
        others = vec![
            Stage { if_: vec![mode("planned", at)], ..Stage::using("deactivate", "from", at) },
            Stage { if_: vec![mode("unplanned", at)], ..Stage::using("fence", "from", at) },
            Stage::using("activate", "to", at),
        ];
    }
    for stage in phased {
        match place_of(&stage, &others) {
            Some(at) => others.insert(at, stage),
            None => {
                let hint = "`failover` must use `deactivate` and then `activate`; or leave `phase` out";
                r.error_with_hint(&stage.span, "this `failover` has no place for a stage with `phase`", hint);
            }
        }
    }
    *stages = others;
}

fn first_use(stages: &[Stage], procedures: &[&str]) -> Option<usize> {
    stages.iter().position(|stage| stage.use_.as_ref().is_some_and(|used| procedures.contains(&used.as_str())))
}

fn place_of(stage: &Stage, others: &[Stage]) -> Option<usize> {
    let (stop, start) = (first_use(others, &STOPS)?, first_use(others, &["activate"])?);
    // What a stage writes on the source after the last copy would stay there.
    let is_on_source = |step: &Step| {
        step.on.as_ref().or(stage.on.as_ref()).is_some_and(|on| on.iter().all(|place| place.name() == "from"))
    };
    let sends =
        |step: &Step| matches!(&step.what, StepKind::Run(action) if matches!(action.value, Action::FolderSend(_)));
    let last_copy =
        others.iter().position(|other| other.phase == Some(Phase::Handover) && other.steps.iter().any(sends));
    let before_copy = last_copy.filter(|_| stage.steps.iter().all(is_on_source) && !stage.steps.iter().any(sends));
    (stop < start).then_some(if stage.phase == Some(Phase::Preparation) { stop } else { before_copy.unwrap_or(start) })
}

fn mode(value: &str, at: &Range<usize>) -> Condition {
    Condition { input: spanned("mode".into(), at), values: vec![spanned(value.into(), at)] }
}
