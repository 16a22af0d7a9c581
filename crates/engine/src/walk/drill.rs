//! Executes the plan of a drill, removes its sandbox, and reports the verdict.
//!
//! Invariant: the sandbox is removed however the drill ends. A failed drill has therefore changed nothing, and ends as
//! *not ready*.

use super::steps::{open_stage, walk_steps};
use crate::recheck::final_checks;
use crate::report::finish::steps_skipped;
use crate::step::together;
use crate::undo::temporary;
use crate::{Context, EngineResult, Halt, RunResult};
use hawiz_core::plan::drill::{BOOT_STEP, COPY_STEP, SANDBOX_STAGE, SERVICE_STAGE, SandboxDrill};
use hawiz_core::plan::{LookPurpose, OF_SITE, Step, StepKind};
use hawiz_core::problem::Exit;
use hawiz_core::records::event::{Event, Outcome, Verdict};
use hawiz_core::records::next_step::NextStep;
use hawiz_core::suggestion::SuggestedCommand;
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

/// As in a failover, the service must last this long.
const HOLD: Duration = Duration::from_secs(1);

/// Why a planned failover would be refused now, and what it would warn of.
#[derive(Debug, Default)]
pub struct Objections {
    pub refusals: Vec<String>,
    pub warnings: Vec<String>,
}

/// Runs the checks of that failover on the real nodes.
#[derive(Clone)]
pub struct Objector(Rc<RefCell<dyn FnMut() -> Objections>>);

impl Objector {
    pub fn new(check: impl FnMut() -> Objections + 'static) -> Objector {
        Objector(Rc::new(RefCell::new(check)))
    }
}

impl std::fmt::Debug for Objector {
    fn fmt(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        f.write_str("Objector")
    }
}

fn objections(cx: &Context) -> Objections {
    cx.run.options.objector.as_ref().map(|objector| objector.0.borrow_mut()()).unwrap_or_default()
}

pub(super) fn run_drill(cx: &mut Context, drill: &SandboxDrill) -> RunResult {
    let mut beside_copy = None;
    let walked = walk(cx, &mut beside_copy);
    let from_outside = walked.is_err().then(|| ended_from_outside(cx)).flatten();
    let has_booted = cx
        .run
        .plan
        .steps()
        .filter(|step| step.id == BOOT_STEP)
        .any(|step| matches!(cx.run.state.outcome(&step.instance), Some(Outcome::Done | Outcome::Already)));
    let is_unfit = has_booted
        && from_outside.is_none()
        && cx.nodes.silent.is_empty()
        && matches!(walked, Err(Halt::NotReady(_) | Halt::Failed(_)));
    let walked = walked.map_err(|halt| from_outside.unwrap_or(halt));
    temporary::undo_temporary_changes(cx, None);
    let has_verdict = cx.run.pending().is_none()
        && !matches!(walked, Err(Halt::Dry | Halt::Undo | Halt::Stopped(_) | Halt::Locked(_) | Halt::Taken(_)));
    // The copy itself may have caused a refusal: it takes room, and it may hold up the standby.
    let found = match beside_copy {
        Some(found) if found.refusals.is_empty() => found,
        _ if has_verdict => objections(cx),
        _ => Objections::default(),
    };
    let (has_answered, doubt) = service_result(cx);
    let has_failed = |step: &&Step| {
        matches!(cx.run.state.outcome(&step.instance), Some(Outcome::Failed(_) | Outcome::LeftOut(_)))
            && !step.temporary
    };
    let is_degraded = cx.run.plan.steps().any(|step| has_failed(&step));
    let state = match &walked {
        Ok(took) if has_answered => {
            format!("in a sandbox it was active and answered after {:.1} s", took.as_secs_f64())
        }
        Ok(took) => format!("in a sandbox it was active after {:.1} s", took.as_secs_f64()),
        Err(_) => "the drill did not finish".into(),
    };
    let refusal = (!found.refusals.is_empty()).then(|| {
        format!("a planned failover would be refused: {}", cx.run.secrets.mask_text(&found.refusals.join("; ")))
    });
    let (mut verdict, mut exit, why) = match walked {
        Ok(_) if refusal.is_some() => (Verdict::NotReady, Exit::NotReady, refusal.clone()),
        Ok(_) if is_degraded => (Verdict::Degraded, Exit::Degraded, doubt),
        Ok(_) => (Verdict::Completed, Exit::Ok, doubt),
        Err(Halt::Dry) => (Verdict::Dry, Exit::Ok, None),
        Err(Halt::Undo) => (Verdict::Declined, Exit::Declined, None),
        Err(Halt::Stopped(why)) => (Verdict::Declined, Exit::Declined, Some(why)),
        Err(Halt::Locked(why) | Halt::Taken(why)) => (Verdict::Locked, Exit::Locked, Some(why)),
        Err(
            Halt::NotReady(why) | Halt::Failed(why) | Halt::Unknown(why) | Halt::Unplanned(why) | Halt::Journal(why),
        ) => match cx.run.pending() {
            Some(_) => (Verdict::Declined, Exit::Declined, Some(why)),
            None => (Verdict::NotReady, Exit::NotReady, Some(why)),
        },
    };
    let mut next: Vec<NextStep> =
        refusal.filter(|text| Some(text) != why.as_ref()).map(NextStep::Note).into_iter().collect();
    let is_of_playbook = |step: &&Step| !step.id.starts_with("drill/");
    if verdict == Verdict::NotReady && cx.run.plan.steps().filter(is_of_playbook).any(|step| has_failed(&step)) {
        let text = "A failover would fail here too, unless the step needs what no sandbox has: another machine, a device, \
                    a setting of the kernel, or a service or socket of the node that the site file does not name.";
        next.push(NextStep::Note(text.into()));
    }
    if !cx.run.temporary_changes().is_empty() {
        (verdict, exit) = (Verdict::Stuck, Exit::Stuck);
        next.push(NextStep::command("to remove the sandbox", SuggestedCommand::Settle));
    }
    next.extend(
        found.warnings.iter().map(|text| NextStep::Note(format!("warning: {}", cx.run.secrets.mask_text(text)))),
    );
    // After a failure the list would push its cause off the screen.
    let is_done = matches!(verdict, Verdict::Completed | Verdict::Degraded);
    let skipped = [steps_skipped(cx.run), if is_done { drill.not_exercised.clone() } else { Vec::new() }].concat();
    let nodes = cx.run.plan.target.iter().map(|node| (node.clone(), format!("not changed; {state}"))).collect();
    let event = Event::RunFinished {
        verdict,
        exit: exit.code(),
        why: why.clone(),
        nodes,
        skipped,
        next,
        service: None,
        loss: Vec::new(),
        unchanged: false,
        all_undone: false,
        changed: Some(false),
    };
    if cx.run.sink.record(event.clone()).is_err() {
        cx.run.sink.show(event);
    }
    RunResult {
        verdict,
        exit,
        why,
        has_answered: has_answered && is_done,
        is_back: false,
        is_unfit: is_unfit && verdict == Verdict::NotReady,
        node: cx.run.observed_node(),
    }
}

/// Returns the time from the first step of the activation to the answer of the service.
fn walk(cx: &mut Context, beside_copy: &mut Option<Objections>) -> EngineResult<Duration> {
    cx.nodes.greet_all(cx.run)?;
    let (mut began, mut ended) = (Duration::ZERO, Duration::ZERO);
    let stages = &cx.run.plan.stages;
    let copy = cx.run.plan.steps().position(|step| step.id == COPY_STEP);
    for (number, stage) in stages.iter().enumerate() {
        if let Some(mut open) = open_stage(cx, number)?
            && !walk_steps(cx, number, &mut open, usize::MAX, copy)?
        {
            *beside_copy = Some(objections(cx));
            together::finish_started(cx, false)?;
            walk_steps(cx, number, &mut open, usize::MAX, None)?;
        }
        if stage.id == SANDBOX_STAGE {
            began = cx.run.clock.now();
        } else if number + 1 < stages.len() {
            ended = cx.run.clock.now();
        }
    }
    cx.run.clock.sleep((ended + HOLD).saturating_sub(cx.run.clock.now()));
    final_checks::recheck_changes(cx)?;
    Ok(ended - began)
}

/// A step also fails if its sandbox is ended under it. Then that is the cause.
fn ended_from_outside(cx: &mut Context) -> Option<Halt> {
    let step = cx.run.temporary_changes().pop()?;
    let (StepKind::Change(change), Some(node)) = (&step.what, &cx.run.plan.target) else { return None };
    let has_opened = cx.run.state.steps.get(&step.instance)?.has_succeeded;
    cx.nodes.look(cx.run, step, node, change.verify.first().filter(|_| has_opened)?, LookPurpose::Verify).err()
}

/// Whether a check of the service was true, and what keeps the drill from being verified.
fn service_result(cx: &Context) -> (bool, Option<String>) {
    let checks = || cx.run.plan.stages.iter().filter(|stage| stage.id == SERVICE_STAGE).flat_map(|stage| &stage.steps);
    let has_passed = |step: &Step| cx.run.state.outcome(&step.instance) == Some(&Outcome::Passed);
    let has_answered = checks().any(has_passed);
    let doubt = match checks().find(|step| step.id.starts_with(OF_SITE) && !has_passed(step)) {
        Some(step) => Some(format!("not verified: `{}` cannot be checked in the sandbox", cx.run.title(step))),
        None => (!has_answered).then(|| "not verified: no check of the service can be made in the sandbox".into()),
    };
    (has_answered, doubt)
}
