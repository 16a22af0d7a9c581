//! Runs a plan's looks (read-only commands) on the nodes, and turns each reply into a result with evidence.
//!
//! Invariant: parallel looks are recorded in the order of the requests, so the journal does not
//! depend on which node was faster.

use super::Nodes;
use crate::run::Run;
use crate::run::answers::{Freshness, Subject};
use crate::run::reply::{LookRequest, LookResult, ends};
use crate::{EngineResult, Halt};
use hawiz_core::node_client::{LONGEST, LookReply};
use hawiz_core::plan::{Location, Look, LookPurpose, Procedure, Step, drill};
use hawiz_core::records::event::Event;
use hawiz_core::shell::Value;
use hawiz_core::spelling;
use std::time::Duration;

impl Nodes<'_> {
    /// Takes one look and records it.
    pub(crate) fn look(
        &mut self,
        run: &mut Run,
        step: &Step,
        node: &str,
        look: &Look,
        purpose: LookPurpose,
    ) -> EngineResult<LookResult> {
        let early =
            run.answers.take(&Subject::BeforeTurn(step.instance.clone(), purpose), Freshness::Turn, run.clock.now());
        if let Some((_, result)) = early.and_then(|mut results| results.pop()) {
            return Ok(result);
        }
        let request = run.look_request(step, node, look, purpose);
        self.take_look(run, request)
    }

    pub(crate) fn take_look(&mut self, run: &mut Run, request: LookRequest) -> EngineResult<LookResult> {
        let results = self.look_all(run, vec![request])?.pop();
        Ok(results.expect("one look was asked for"))
    }

    /// Takes looks in parallel and records them in order.
    pub(crate) fn look_all(&mut self, run: &mut Run, requests: Vec<LookRequest>) -> EngineResult<Vec<LookResult>> {
        let mut calls = Vec::new();
        // `None`: the reply is still to be asked for.
        let mut known = Vec::new();
        for w in &requests {
            known.push(run.look_call(w, &|key| run.runtime_value(key)).map(|call| {
                let is_check = w.purpose == LookPurpose::Check;
                let reply = is_check.then(|| run.answers.take_reply(&call, run.clock.now())).flatten();
                calls.extend(reply.is_none().then_some(call));
                reply
            }));
        }
        // A set-up has many checks with several queries each, and no outage that a shared client could prolong.
        let replies = match run.plan.procedure == Procedure::Setup {
            true => self.client.look_all_together(&calls),
            false => self.client.look_all(&calls),
        };
        let mut replies = replies.into_iter();
        run.with_one_write(|run| {
            self.observe_service(run)?;
            let mut all = Vec::new();
            for (w, known) in requests.into_iter().zip(known) {
                let reply = match known {
                    Err(why) => Err(why),
                    Ok(reply) => {
                        let reply = reply.or_else(|| replies.next()).expect("each call has a reply");
                        match &reply {
                            Ok(reply) => {
                                self.silent.remove(&w.node);
                                // A node that was given up for a step counts again for the proofs.
                                if reply.code.is_some() && self.greeted.contains_key(&w.node) {
                                    self.unreachable.remove(&w.node);
                                }
                            }
                            Err(_) => drop(self.silent.insert(w.node.clone())),
                        }
                        reply.map_err(|u| format!("cannot reach {}: {}", w.node, u.why()))
                    }
                };
                let reply = reply.unwrap_or_else(|why| LookReply { problem: Some(why), ..LookReply::default() });
                let (result, look_taken) = w.into_result(run.secrets.mask_reply(&reply), reply.out);
                run.record(Event::Looked(look_taken))?;
                // Waiting for a sandbox that was ended is of no use.
                match result.reply.code.filter(|_| run.plan.sandbox().is_some()) {
                    Some(drill::MADE_WAY) => return Err(Halt::Locked(result.summary())),
                    Some(drill::GONE) => return Err(Halt::NotReady(result.summary())),
                    _ => all.push(result),
                }
            }
            Ok(all)
        })
    }

    /// Repeats a look until the answer is *yes*, for `within`. An unsettled answer is waited for at
    /// least ten seconds. The first ^C still waits for the checks of the running step. A second
    /// one, or a signal that ends hawiz, does not.
    pub(crate) fn look_until(
        &mut self,
        run: &mut Run,
        step: &Step,
        node: &str,
        look: &Look,
        purpose: LookPurpose,
        within: Duration,
    ) -> EngineResult<LookResult> {
        let since = run.clock.now();
        loop {
            let started_at = run.clock.now();
            let result = self.look(run, step, node, look, purpose)?;
            match pause_before_retry(run, (step, look, purpose), &result, within, [since, started_at])? {
                Some(pause) => run.clock.sleep(pause),
                None => return Ok(result),
            }
        }
    }

    /// Chooses the node of `one of X`: the first one that can be reached. The choice holds for the
    /// whole run.
    pub(crate) fn choose_node(&mut self, run: &mut Run, place: &Location) -> EngineResult {
        let Location::OneOf { key, nodes } = place else { return Ok(()) };
        if run.state.values.contains_key(key) {
            return Ok(());
        }
        for node in nodes {
            if self.greet(run, node)?.is_ok() {
                return run.record(Event::Captured { key: key.clone(), value: node.as_str().into(), named: None });
            }
        }
        Err(Halt::Failed(format!("none of {} can be reached", nodes.join(", "))))
    }

    /// Stores captures from the first line of an output. A later attempt replaces the values of a
    /// failed one.
    pub(crate) fn store_captures(
        &mut self,
        run: &mut Run,
        step: &Step,
        out: &Value,
    ) -> EngineResult<Result<(), String>> {
        for (key, value) in match captured_values(step, out, None) {
            Ok(words) => words,
            Err(why) => return Ok(Err(why)),
        } {
            run.record(Event::Captured { key: key.clone(), value, named: None })?;
            self.resolve_units_of(run, &key)?;
        }
        Ok(Ok(()))
    }
}

/// The pause before a look is repeated, or `None` if its wait is over. `began`: the times of its first and of its last try.
pub(crate) fn pause_before_retry(
    run: &mut Run,
    (step, look, purpose): (&Step, &Look, LookPurpose),
    result: &LookResult,
    within: Duration,
    began: [Duration; 2],
) -> EngineResult<Option<Duration>> {
    let [spent, took] = run.elapsed(began);
    let belongs_to_step = matches!(purpose, LookPurpose::After | LookPurpose::Verify);
    let stop =
        run.stop_now_requested() || (!belongs_to_step && run.pending().is_some()) || ends(look, result.reply.code);
    let pause = result.next_retry(step, within, spent, took).filter(|_| !stop);
    if pause.is_some() && run.pending().is_some() {
        run.report_interrupt("stops after this step; a second signal stops at once")?;
    }
    Ok(pause)
}

/// Splits the first line of an output into a step's captures, as the shell's `read` would. `node`:
/// the values belong to that node.
pub(crate) fn captured_values(step: &Step, out: &Value, node: Option<&str>) -> Result<Vec<(String, Value)>, String> {
    let line = out.0.split(|b| *b == b'\n').next().unwrap_or_default();
    if line.len() >= LONGEST && !step.capture.is_empty() {
        return Err(format!("its first line is too long to be a value: {} KiB or more", line.len() >> 10));
    }
    // Pasted text may contain spaces that the shell does not know.
    let text = std::str::from_utf8(line).map(spelling::plain).map_or_else(|_| line.to_vec(), String::into_bytes);
    let mut rest = text.trim_ascii();
    if rest.is_empty() && !step.capture.is_empty() {
        return Err("it printed no value to capture".into());
    }
    let mut captures = Vec::new();
    for (i, (name, key)) in step.capture.iter().enumerate() {
        let last = i + 1 == step.capture.len();
        let end = if last { rest.len() } else { rest.iter().position(u8::is_ascii_whitespace).unwrap_or(rest.len()) };
        let key = node.map_or(key.clone(), |node| format!("{name}@{node}"));
        let word = Value::new(rest[..end].trim_ascii_end());
        // An address has one spelling, whatever its source.
        let address = spelling::address(&word.to_display()).ok().filter(|_| !word.0.starts_with(b"["));
        captures.push((key, address.map_or(word, Value::from)));
        rest = rest[end..].trim_ascii_start();
    }
    Ok(captures)
}
