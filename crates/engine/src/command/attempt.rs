//! One attempt to run a recorded command: starts it, streams its output, and waits for its result or aborts it.
//!
//! Invariant: an attempt's result is an exit code, *certainly not started*, or unknown. It is never guessed.

use super::launch::{self, Permit};
use crate::run::reply::last_lines;
use crate::{Context, EngineResult};
use hawiz_core::escape::without_codes;
use hawiz_core::node_client::{ClaimStatus, Refusal, StartResult, StepProgress, StepStart};
use hawiz_core::plan::Step;
use hawiz_core::question::{Answer, Choice, Question};
use hawiz_core::records::claim::Claim;
use hawiz_core::records::event::Event;
use hawiz_core::signal::StopRequest;
use std::time::Duration;

/// Time between TERM and KILL for an aborted command.
const GRACE: Duration = Duration::from_secs(10);
/// The same at the time limit of a failover, while there is no service.
const SHORT_GRACE: Duration = Duration::from_secs(2);
/// The end and the output of a command are read for this long before its deadline counts.
const READ_TIME: Duration = Duration::from_secs(5);
/// The longest pause between two polls of a running step.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// After a lost link, hawiz asks for the claim's status for this long. Then it gives up for now.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);
/// The same for a node that the run can do without. The service may be down meanwhile.
const SHORT_RECONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How often the output of a finished step is requested again if links break.
const OUTPUT_RETRIES: u32 = 3;
/// The largest output that is kept for the operator, in bytes.
const MAX_OUTPUT: usize = 256 * 1024;

/// How an attempt ended.
pub(crate) enum AttemptEnd {
    Exit(i32),
    /// It certainly did not start.
    NotStarted(String),
    /// It was refused, because another control host has taken over the lock.
    LockTaken(String),
    /// The link was lost before it began. The claim is final, so it will not start later either.
    LinkLostBeforeStart(String),
    /// hawiz aborted it: the reason, and the claim's status on the node.
    Aborted(String, ClaimStatus),
    Unknown(String),
    /// Detached: it runs on, and a resume will learn its end.
    Detached(String),
    /// The node cannot be asked. A resume will learn the end.
    NodeUnreachable(String),
}

impl AttemptEnd {
    /// The node has refused to start the step.
    pub(crate) fn from_refusal(refusal: Refusal) -> AttemptEnd {
        match refusal {
            Refusal::LockTaken(why) => AttemptEnd::LockTaken(why),
            Refusal::Other(why) => AttemptEnd::NotStarted(why),
        }
    }
}

pub(crate) struct Attempt {
    pub end: AttemptEnd,
    /// The first line of its standard output, unmasked. Captures are taken from it.
    pub first_line: Vec<u8>,
    /// The end of its output, masked.
    pub output: Vec<u8>,
}

impl Attempt {
    pub(crate) fn without_output(end: AttemptEnd) -> Attempt {
        Attempt { end, first_line: Vec::new(), output: Vec::new() }
    }
    pub(crate) fn tail(&self) -> String {
        last_lines(&String::from_utf8_lossy(&self.output))
    }
}

pub(crate) fn claim(cx: &Context, step: &Step, node: &str, suffix: &str) -> Claim {
    let s = cx.run.state.steps.get(&step.instance);
    let attempt = s.map_or(0, |s| if suffix.is_empty() { s.intents.len() } else { s.undo.len() }) as u32 + 1;
    Claim {
        run: cx.run.state.run.clone(),
        step: format!("{}{suffix}", step.instance),
        attempt,
        marker: cx.run.state.marker.clone(),
        boot: cx.nodes.greeted.get(node).map(|g| g.boot.clone()).unwrap_or_default(),
    }
}

/// Starts a recorded command and follows it to its end.
pub(crate) fn execute<'a>(
    cx: &mut Context<'_, 'a>,
    step: &Step,
    permit: Permit<'a>,
    start: StepStart,
) -> EngineResult<Attempt> {
    let result = launch::launch(cx, permit, std::slice::from_ref(&start))?.pop().expect("one command was started");
    follow_from_start(cx, step, &start.node, &start.claim, result, cx.run.clock.now())
}

/// Follows a command that was started at this time.
pub(crate) fn follow_from_start(
    cx: &mut Context,
    step: &Step,
    node: &str,
    claim: &Claim,
    result: StartResult,
    started_at: Duration,
) -> EngineResult<Attempt> {
    // Commands that start together keep the nodes busy, so the peers' records wait for the last one.
    if !cx.together.has_unread() {
        cx.keeper.share_record(cx.run, cx.nodes)?;
    }
    let attempt = match result {
        StartResult::Running => {
            cx.nodes.silent.remove(node);
            follow(cx, step, node, claim, started_at)?
        }
        StartResult::Refused(why) => Attempt::without_output(AttemptEnd::from_refusal(why)),
        StartResult::Lost(why) => end_from_status(cx, step, node, claim, &cx.run.secrets.mask_text(&why))?,
    };
    note_attempt_end(cx, claim, &attempt);
    Ok(attempt)
}

/// Learns the end of an attempt that an earlier invocation started.
pub(crate) fn recover_end(
    cx: &mut Context,
    step: &Step,
    node: &str,
    claim: Option<&Claim>,
    why: &str,
) -> EngineResult<Attempt> {
    let Some(claim) = claim else { return Ok(Attempt::without_output(AttemptEnd::Unknown(why.into()))) };
    cx.nodes.locks.add_running(node, claim);
    let mut attempt = end_from_status(cx, step, node, claim, why)?;
    if let AttemptEnd::LinkLostBeforeStart(why) = attempt.end {
        attempt.end = AttemptEnd::NotStarted(why);
    }
    if matches!(attempt.end, AttemptEnd::Exit(_)) && crate::command::passthrough::owns_terminal(step, claim) {
        // The claim has ended, but the program had the terminal of a hawiz process that is
        // gone.
        attempt.end = AttemptEnd::Unknown(format!("{why}, while its program had the terminal"));
    }
    if let (AttemptEnd::Exit(_), true) = (&attempt.end, attempt.output.is_empty()) {
        let (out, err) = cx.nodes.client.output(node, claim).unwrap_or_default();
        first_line(&mut attempt.first_line, &out.0);
        let streams = [out.0, err.0].map(|stream| cx.run.secrets.mask_bytes(&stream));
        streams.iter().for_each(|stream| append_tail(&mut attempt.output, stream));
    }
    note_attempt_end(cx, claim, &attempt);
    Ok(attempt)
}

pub(super) fn note_attempt_end(cx: &mut Context, claim: &Claim, attempt: &Attempt) {
    let may_be_running = matches!(
        attempt.end,
        AttemptEnd::Detached(_) | AttemptEnd::NodeUnreachable(_) | AttemptEnd::Aborted(_, ClaimStatus::Running)
    );
    if !may_be_running {
        cx.nodes.locks.remove_ended(claim);
    }
}

fn end_from_status(cx: &mut Context, step: &Step, node: &str, claim: &Claim, why: &str) -> EngineResult<Attempt> {
    Ok(match query_status(cx, step, node, claim, why)? {
        // It has ended, and its output can be read.
        Some(AttemptEnd::Exit(_)) if !crate::command::passthrough::owns_terminal(step, claim) => {
            follow(cx, step, node, claim, cx.run.clock.now())?
        }
        Some(end) => Attempt::without_output(end),
        None => follow(cx, step, node, claim, cx.run.clock.now())?,
    })
}

/// Asks the node for a claim's status. Returns `None` if the step is still running.
fn query_status(
    cx: &mut Context,
    step: &Step,
    node: &str,
    claim: &Claim,
    why: &str,
) -> EngineResult<Option<AttemptEnd>> {
    cx.run.record(Event::LinkLost { step: step.instance.clone(), node: node.into(), why: why.into() })?;
    let since = cx.run.clock.now();
    let mut wait = Duration::from_millis(100);
    let limit = if cx.run.can_do_without(step, node) { SHORT_RECONNECT_TIMEOUT } else { RECONNECT_TIMEOUT };
    loop {
        match cx.nodes.client.claim_status(node, claim) {
            Ok(ClaimStatus::Done(code)) => return Ok(Some(AttemptEnd::Exit(code))),
            Ok(ClaimStatus::Never) => return Ok(Some(AttemptEnd::LinkLostBeforeStart(why.to_string()))),
            Ok(ClaimStatus::Running) => return Ok(None),
            Ok(ClaimStatus::Unknown(w)) => return Ok(Some(AttemptEnd::Unknown(w))),
            Err(u) => {
                if cx.run.clock.now().saturating_sub(since) > limit || cx.run.pending().is_some() {
                    return Ok(Some(AttemptEnd::NodeUnreachable(format!(
                        "{node} cannot be reached to learn its outcome: {}",
                        cx.run.secrets.mask_text(&u.why())
                    ))));
                }
                cx.nodes.client.reconnect(node);
                cx.run.clock.sleep(wait);
                wait = (wait * 2).min(Duration::from_secs(5));
            }
        }
    }
}

fn follow(cx: &mut Context, step: &Step, node: &str, claim: &Claim, started_at: Duration) -> EngineResult<Attempt> {
    let mut attempt = Attempt::without_output(AttemptEnd::Unknown(String::new()));
    attempt.end = follow_to_end(cx, step, node, claim, started_at, &mut attempt)?;
    Ok(attempt)
}

/// Shows and stores the output of a stream, masked.
fn forward_output(cx: &mut Context, step: &Step, node: &str, stderr: bool, bytes: Vec<u8>, output: &mut Vec<u8>) {
    if !bytes.is_empty() {
        let text = without_codes(&String::from_utf8_lossy(&bytes)).into_owned();
        cx.run.sink.show(Event::Output { step: step.instance.clone(), node: node.into(), stderr, text });
        append_tail(output, &bytes);
    }
}

/// Follows a running command: live output, deadline, ^C.
fn follow_to_end(
    cx: &mut Context,
    step: &Step,
    node: &str,
    claim: &Claim,
    started_at: Duration,
    attempt: &mut Attempt,
) -> EngineResult<AttemptEnd> {
    let mut streams = [cx.run.secrets.stream_masker(), cx.run.secrets.stream_masker()];
    // It may have ended long ago, while others were followed. Reading that takes a moment.
    let spared = step.deadline.unwrap_or_default().saturating_sub(READ_TIME);
    let mut since = started_at.max(cx.run.clock.now().saturating_sub(spared));
    let (mut output_requests, mut has_ended) = (0, false);
    loop {
        match cx.nodes.client.poll(node, claim, POLL_INTERVAL) {
            StepProgress::Output(stderr, bytes) => {
                if !stderr && !step.capture.is_empty() {
                    first_line(&mut attempt.first_line, &bytes);
                }
                forward_output(cx, step, node, stderr, streams[usize::from(stderr)].push(&bytes), &mut attempt.output);
            }
            StepProgress::Done(code) => {
                // Only at the end: the bytes that the masker holds back from an aborted stream
                // may be most of a secret.
                for (stderr, stream) in [false, true].into_iter().zip(&mut streams) {
                    forward_output(cx, step, node, stderr, stream.finish(), &mut attempt.output);
                }
                return Ok(AttemptEnd::Exit(code));
            }
            StepProgress::Lost(why) => match query_status(cx, step, node, claim, &cx.run.secrets.mask_text(&why))? {
                None => {}
                // It ended meanwhile. The rest of its output is still to be read.
                Some(AttemptEnd::Exit(_)) if output_requests < OUTPUT_RETRIES => output_requests += 1,
                Some(end) => return Ok(end),
            },
            StepProgress::Quiet => cx.keeper.share_record(cx.run, cx.nodes)?,
        }
        cx.nodes.observe_service(cx.run)?;
        match cx.run.pending() {
            Some(StopRequest::AfterStep) => {
                cx.run.report_interrupt("stops after this step; a second signal aborts it")?
            }
            Some(StopRequest::BreakOff) => {
                let signal = cx.run.stop_name();
                cx.run.record(Event::Interrupted { signal, then: "aborts this step".into() })?;
                return Ok(abort(cx, node, claim, "aborted"));
            }
            Some(StopRequest::Leave) => {
                let signal = cx.run.stop_name();
                let then = "exits at once; the step continues on its node".to_string();
                cx.run.record(Event::Interrupted { signal: signal.clone(), then })?;
                return Ok(AttemptEnd::Detached(format!(
                    "left by {signal} while `{}` was running on {node}",
                    cx.run.title(step)
                )));
            }
            None => {}
        }
        let Some(limit) = step.deadline else { continue };
        let spent = cx.run.clock.now().saturating_sub(since);
        if spent < limit || has_ended {
            continue;
        }
        // hawiz may have been suspended while the command ended in time. Then only its output is still to be read.
        has_ended = matches!(cx.nodes.client.claim_status(node, claim), Ok(ClaimStatus::Done(_)));
        if has_ended {
            continue;
        }
        let why = format!("took longer than {}s", limit.as_secs());
        if !cx.run.prompter.is_interactive() || cx.run.returns_by_itself() {
            return Ok(abort(cx, node, claim, &why));
        }
        let after = cx.run.clock.now().saturating_sub(started_at);
        let question = Question::Overdue { step: step.instance.clone(), lines: vec![why.clone()], after };
        match cx.run.prompter.ask(&question).answer {
            // hawiz was stopped by ^Z and continued. The step may have ended meanwhile; if not,
            // the question is asked again.
            Answer::Again => {}
            Answer::Choice(Choice::Extend, _) | Answer::Yes => since = cx.run.clock.now(),
            Answer::Choice(Choice::Kill, _) => {
                return Ok(abort(cx, node, claim, &why));
            }
            _ => {
                return Ok(AttemptEnd::Detached(format!("left while `{}` was running on {node}", cx.run.title(step))));
            }
        }
    }
}

fn abort(cx: &mut Context, node: &str, claim: &Claim, why: &str) -> AttemptEnd {
    match cx.nodes.client.cancel(node, claim, if cx.run.is_overdue() { SHORT_GRACE } else { GRACE }) {
        Ok(truth) => AttemptEnd::Aborted(why.to_string(), truth),
        Err(u) => AttemptEnd::NodeUnreachable(format!(
            "{why}, but {node} cannot be reached: {}",
            cx.run.secrets.mask_text(&u.why())
        )),
    }
}

/// Appends to an output and keeps its last [`MAX_OUTPUT`] bytes.
fn append_tail(all: &mut Vec<u8>, more: &[u8]) {
    all.extend_from_slice(more);
    if all.len() > 2 * MAX_OUTPUT {
        all.drain(..all.len() - MAX_OUTPUT);
    }
}

/// Keeps the first line of an output, however it is split into pieces.
fn first_line(line: &mut Vec<u8>, more: &[u8]) {
    if line.last() != Some(&b'\n') {
        line.extend(more.split_inclusive(|b| *b == b'\n').next().unwrap_or_default());
    }
}

/// How often a step is started again if the link was lost before it began.
pub(crate) const MAX_RESTARTS: u32 = 3;
