//! The outcome of a change: interprets how its command ended, and checks whether it took effect.
//!
//! Invariant: if an attempt's result is unknown, the step's check decides whether it took effect. If there is no check,
//! the operator decides. The command is never run again to find out.

use super::attempt::{self, Attempt, AttemptEnd};
use super::failed::Failure;
use super::{reboot, remaining};
use crate::nodes::look::pause_before_retry;
use crate::observe::restart_loop::UnitWatch;
use crate::run::answers::Subject;
use crate::run::reply::last_lines;
use crate::run::reply::{LookResult, undecided_reason};
use crate::{Context, EngineResult, Halt};
use hawiz_core::catalog::NO_RETRY;
use hawiz_core::escape::without_codes;
use hawiz_core::node_client::ClaimStatus;
use hawiz_core::plan::{Change, Look, LookAnswer, LookPurpose, Step, StepKind};
use hawiz_core::records::event::{Event, Outcome};
use hawiz_core::shell::Value;
use std::time::Duration;

/// How the turn of a step ended.
pub(crate) struct StepEnd {
    pub outcome: Outcome,
    pub code: Option<i32>,
    pub tail: String,
}

impl StepEnd {
    pub(crate) fn of(outcome: Outcome) -> StepEnd {
        StepEnd { outcome, code: None, tail: String::new() }
    }
}

/// The end of a step, or a halt of the run, with the step's end if there is one.
pub(crate) type StepResult<T = StepEnd> = Result<T, (Option<StepEnd>, Halt)>;

impl From<Halt> for (Option<StepEnd>, Halt) {
    fn from(halt: Halt) -> Self {
        (None, halt)
    }
}

/// Interprets the end of an attempt: the end of the step, or a failure to decide about.
pub(crate) fn interpret_exit(
    cx: &mut Context,
    step: &Step,
    change: &Change,
    node: &str,
    attempt: Attempt,
) -> StepResult<Result<StepEnd, Failure>> {
    let tail = attempt.tail();
    let output = without_codes(&String::from_utf8_lossy(&attempt.output)).into_owned();
    let failure = |why: String, code, no_retry| Failure {
        why,
        code,
        tail: tail.clone(),
        output: output.clone(),
        no_retry,
        not_started: false,
        check: None,
    };
    let as_result = |end: StepEnd, no_retry| match end.outcome {
        Outcome::Failed(why) if end.tail == tail => Err(failure(why, end.code, no_retry)),
        // The output of a check has joined that of the command.
        Outcome::Failed(why) => {
            Err(Failure { tail: end.tail, output: String::new(), ..failure(why, end.code, no_retry) })
        }
        _ => Ok(end),
    };
    if change.kind.reboots() && reboot::may_have_begun(&attempt) {
        return Ok(as_result(reboot::verify(cx, step, change, node, tail.clone())?, true));
    }
    Ok(match attempt.end {
        AttemptEnd::Exit(code) if change.exits.contains(&code) => {
            if change.done.is_none()
                && let Err(why) = cx.nodes.store_captures(cx.run, step, &Value(attempt.first_line.clone()))?
            {
                return Ok(Err(failure(why, Some(code), false)));
            }
            as_result(verify_change(cx, step, change, node, step.within, Some(code), tail.clone())?, false)
        }
        AttemptEnd::Exit(code) => {
            let refused = code == NO_RETRY && !change.kind.is_script();
            let not_started = refused && changed_nothing(cx, step, change, node)?;
            Err(Failure { not_started, ..failure(format!("exit {code}"), Some(code), refused) })
        }
        AttemptEnd::LockTaken(why) => {
            cx.run.state.mark_not_started(&step.instance);
            let why = format!("it was not started: {why}");
            let halt = format!("{} ({node}): {why}; nothing further was done", cx.run.title(step));
            return Err((Some(StepEnd { outcome: Outcome::Failed(why), code: None, tail }), Halt::Taken(halt)));
        }
        AttemptEnd::NotStarted(why) | AttemptEnd::LinkLostBeforeStart(why) => {
            cx.run.state.mark_not_started(&step.instance);
            let why = format!("it was not started: {why}");
            Err(Failure { not_started: true, ..failure(why, None, false) })
        }
        // hawiz aborted it, so the check decides. Without a check, a successful exit code may
        // only be the program's reaction to the signal.
        AttemptEnd::Aborted(why, ClaimStatus::Done(code)) if change.done.is_some() || !change.exits.contains(&code) => {
            let why = format!("{why} (exit {code})");
            match is_done_now(cx, step, change, node)? {
                Some(LookAnswer::Yes) => {
                    as_result(verify_change(cx, step, change, node, step.within, Some(code), tail.clone())?, true)
                }
                _ => Err(failure(why, Some(code), true)),
            }
        }
        AttemptEnd::Aborted(why, ClaimStatus::Done(_)) => {
            as_result(resolve_unknown(cx, step, change, node, why, tail.clone())?, true)
        }
        AttemptEnd::Aborted(why, ClaimStatus::Never) => {
            cx.run.state.mark_not_started(&step.instance);
            Err(Failure { not_started: true, ..failure(format!("{why}; it had not started"), None, true) })
        }
        AttemptEnd::Aborted(why, ClaimStatus::Running) => {
            let why = format!("{why}; it could not be stopped, and is still running");
            let halt = Halt::Unknown(format!("{} ({node}): {why}", cx.run.title(step)));
            return Err((Some(StepEnd { outcome: Outcome::Unknown(why), code: None, tail }), halt));
        }
        AttemptEnd::Aborted(why, ClaimStatus::Unknown(w)) => {
            as_result(resolve_unknown(cx, step, change, node, format!("{why}; {w}"), tail.clone())?, true)
        }
        AttemptEnd::Unknown(why) => as_result(resolve_unknown(cx, step, change, node, why, tail.clone())?, true),
        AttemptEnd::Detached(why) => return Err((None, Halt::Stopped(why))),
        AttemptEnd::NodeUnreachable(why) => {
            if let Some(gone) = cx.nodes.give_up_if_gone(cx.run, step)? {
                let outcome = Outcome::LeftOut(format!("{gone}; its command may have run"));
                return Ok(Ok(StepEnd { outcome, code: None, tail }));
            }
            if cx.run.can_switch_to_unplanned(node) && cx.run.prompter.is_interactive() {
                cx.nodes.ask_about_silent_source(cx.run, node, &why)?;
                // The node may answer now. Continues as after a resume.
                let claim = cx.run.state.unfinished_claim(&step.instance).cloned();
                let attempt = attempt::recover_end(cx, step, node, claim.as_ref(), &why)?;
                return interpret_exit(cx, step, change, node, attempt);
            }
            return Err((None, Halt::Unknown(format!("{} ({node}): {why}", cx.run.title(step)))));
        }
    })
}

/// Whether a change that its own guard refused has left everything as it was: its check prints
/// the same as before. The check may also be true; then something else made the change.
pub(crate) fn changed_nothing(cx: &mut Context, step: &Step, change: &Change, node: &str) -> EngineResult<bool> {
    let Some(done) = &change.done else { return Ok(!change.kind.is_fence()) };
    let result = cx.nodes.look(cx.run, step, node, done, LookPurpose::After)?;
    Ok(result.answer == LookAnswer::Yes || remaining::as_before(cx, step, &result))
}

/// The end of a step whose `done` was true before it. A server that hangs has its process too, so `verify` is still asked.
pub(crate) fn verify_found(cx: &mut Context, step: &Step, node: &str, done: &LookResult) -> StepResult {
    if let Err(why) = cx.nodes.store_captures(cx.run, step, &done.output)? {
        return Ok(StepEnd::of(Outcome::Failed(why)));
    }
    for look in step.verify() {
        let (result, dead_unit) = await_effect(cx, (step, look, LookPurpose::Verify), node, step.within)?;
        if result.answer != LookAnswer::Yes {
            cx.run.stop_if_interrupted()?;
            let why = format!(
                "it was already done, but its verification failed: {}. Correct the cause, or undo the change so that it is made again",
                dead_unit.unwrap_or_else(|| result.summary()).trim_end_matches('.')
            );
            return Ok(StepEnd { tail: result.tail(look).unwrap_or_default(), ..StepEnd::of(Outcome::Failed(why)) });
        }
    }
    Ok(StepEnd::of(Outcome::Already))
}

/// Checks after a change: `done` and every `verify` must be true.
pub(crate) fn verify_change(
    cx: &mut Context,
    step: &Step,
    change: &Change,
    node: &str,
    within: Duration,
    code: Option<i32>,
    tail: String,
) -> StepResult {
    let since = cx.run.clock.now();
    let after = change.done.iter().map(|l| (l, LookPurpose::After));
    for (look, purpose) in after.chain(change.verify.iter().map(|l| (l, LookPurpose::Verify))) {
        let remaining = within.saturating_sub(cx.run.clock.now().saturating_sub(since));
        let asked = cx.run.clock.now();
        let (result, dead_unit) = await_effect(cx, (step, look, purpose), node, remaining)?;
        if let Some(why) = dead_unit {
            return Ok(StepEnd {
                outcome: Outcome::Failed(format!("it ran, but a unit has failed on {why}")),
                code,
                tail,
            });
        }
        if result.answer != LookAnswer::Yes && cx.run.stop_now_requested() {
            let (signal, then) = (cx.run.stop_name(), "stops here; a resume checks the result");
            cx.run.record(Event::Interrupted { signal, then: then.into() })?;
            return Err((None, cx.run.interrupted_halt()));
        }
        // A command that still runs may change the answer.
        if result.answer == LookAnswer::Yes && cx.nodes.locks.open_commands().is_empty() {
            let subject = Subject::Verification(node.into(), Box::new(look.clone()));
            cx.run.answers.put(subject, vec![(node.into(), result.clone())], asked);
        }
        let why = match (result.answer, purpose) {
            (LookAnswer::Yes, LookPurpose::After) => match cx.nodes.store_captures(cx.run, step, &result.output)? {
                Ok(()) => continue,
                Err(why) => why,
            },
            (LookAnswer::Yes, _) => continue,
            (LookAnswer::No, LookPurpose::After) => format!("it ran, but its check failed: {}", result.summary()),
            (LookAnswer::No, _) => format!("it ran, but its verification failed: {}", result.summary()),
            _ => format!("it ran, but {}", undecided_reason(&result)),
        };
        let tail = last_lines(&format!("{tail}\n{}", result.tail(look).unwrap_or_default()));
        return Ok(StepEnd { outcome: Outcome::Failed(why), code, tail });
    }
    Ok(StepEnd { outcome: Outcome::Done, code, tail })
}

/// Repeats a check after a change until it is true, for `within`. Also returns the failure of a unit that has ended the wait.
fn await_effect(
    cx: &mut Context,
    (step, look, purpose): (&Step, &Look, LookPurpose),
    node: &str,
    within: Duration,
) -> EngineResult<(LookResult, Option<String>)> {
    let (since, mut units) = (cx.run.clock.now(), UnitWatch::default());
    // What goes away does not wait for a unit.
    let takes_away = look.not || matches!(&step.what, StepKind::Change(change) if change.kind.takes_away());
    loop {
        let tried_at = cx.run.clock.now();
        let result = cx.nodes.look(cx.run, step, node, look, purpose)?;
        let Some(pause) = pause_before_retry(cx.run, (step, look, purpose), &result, within, [since, tried_at])? else {
            return Ok((result, None));
        };
        if !takes_away && let Some(why) = units.failure(cx, cx.run.clock.now().saturating_sub(since))? {
            return Ok((result, Some(why)));
        }
        cx.run.clock.sleep(pause);
    }
}

/// The answer of `done` now. Returns `None` if the step has no `done`, because a `verify` may
/// have been true before the change. With terminal passthrough the first `verify` is used: the
/// playbook promises that it tells.
fn is_done_now(cx: &mut Context, step: &Step, change: &Change, node: &str) -> EngineResult<Option<LookAnswer>> {
    let verify = change.verify.first().filter(|_| change.tty).map(|l| (l, LookPurpose::Verify));
    let Some((look, purpose)) = change.done.as_ref().map(|l| (l, LookPurpose::After)).or(verify) else {
        return Ok(None);
    };
    Ok(Some(cx.nodes.look_until(cx.run, step, node, look, purpose, Duration::ZERO)?.answer))
}

/// Resolves an attempt whose outcome is unknown: repeats the check or, without one, asks the
/// operator. Returns `Failed` only if the change is known not to have happened.
fn resolve_unknown(
    cx: &mut Context,
    step: &Step,
    change: &Change,
    node: &str,
    why: String,
    tail: String,
) -> StepResult {
    if change.kind.is_fence() {
        // Fencing can be repeated without harm. The device's final answer counts.
        return Ok(StepEnd {
            outcome: Outcome::Failed(format!("its exit status is unknown ({why})")),
            code: None,
            tail,
        });
    }
    match is_done_now(cx, step, change, node)? {
        // Its check was false before and is true now: this run did it.
        Some(LookAnswer::Yes) => return verify_change(cx, step, change, node, step.within, None, tail),
        Some(LookAnswer::No) => {
            let why = format!("its exit status is unknown ({why}), and its check fails now");
            return Ok(StepEnd { outcome: Outcome::Failed(why), code: None, tail });
        }
        _ => {}
    }
    let halt = Halt::Unknown(format!("{} ({node}): its outcome is not known: {why}", cx.run.title(step)));
    if !cx.run.prompter.is_interactive() || cx.run.stop_now_requested() {
        cx.run.add_hint("on a terminal `hawiz resume` asks whether the step took effect");
        return Err((Some(StepEnd { outcome: Outcome::Unknown(why), code: None, tail }), halt));
    }
    match cx.run.ask_whether_it_happened(step, &why)? {
        Some(true) => verify_change(cx, step, change, node, step.within, None, tail),
        Some(false) => {
            Ok(StepEnd { outcome: Outcome::Failed(format!("{why}; it did not take effect")), code: None, tail })
        }
        None => Err((Some(StepEnd { outcome: Outcome::Unknown(why), code: None, tail }), halt)),
    }
}
