//! Takes the looks of a plan and turns replies into answers with evidence.
//!
//! Invariant: parallel looks are recorded in the order of the requests, so the journal does not
//! depend on which node was faster.

use super::answers::{Freshness, Subject};
use super::{Engine, EngineResult, Halt, units};
use crate::catalog;
use crate::node_client::{LONGEST, LookCall, LookReply, PreparedCommand};
use crate::plan::{Location, Look, LookAnswer, LookPurpose, Plan, Stage, Step};
use crate::records::event::{Event, LookTaken, Outcome};
use crate::shell::{BEFORE_VAR, RuntimeVar, ShellCommand, Value};
use crate::spelling;
use std::time::Duration;

/// The result of a look.
#[derive(Clone, Debug)]
pub(crate) struct LookResult {
    pub answer: LookAnswer,
    /// The reply, masked.
    pub reply: LookReply,
    /// Its standard output, unmasked: the run continues with this value.
    pub output: Value,
    /// The exit code means: true, because there is nothing to do here.
    pub nothing_to_do: bool,
}

/// The exit code of a catalogue look after a change: no, and waiting does not help (a failed unit).
const FOR_GOOD: i32 = 5;

/// Whether waiting is useless.
fn ends(look: &Look, code: Option<i32>) -> bool {
    look.reading == crate::plan::ExitMeaning::Catalog && code == Some(FOR_GOOD)
}

/// The exit codes after which a look is not repeated. The first one means *true*.
pub(super) fn final_codes(look: &Look) -> Vec<i32> {
    let is_final = |code: &i32| look.read(Some(*code)) == LookAnswer::Yes || ends(look, Some(*code));
    (0..=FOR_GOOD).filter(is_final).collect()
}

/// Returns a run-time value by its key.
type ValueSource<'v> = &'v dyn Fn(&str) -> Option<Value>;

/// A look to be taken.
pub(crate) struct LookRequest<'a> {
    /// The instance of the step, or the id of the stage.
    pub id: &'a str,
    pub title: String,
    pub deadline: Duration,
    pub node: String,
    pub look: &'a Look,
    pub purpose: LookPurpose,
}

impl LookRequest<'_> {
    /// Interprets a reply and makes the record of it. `reply` is masked, `output` is its unmasked
    /// standard output.
    pub(crate) fn into_result(self, reply: LookReply, output: Value) -> (LookResult, LookTaken) {
        let LookRequest { id, title, node, look, purpose, .. } = self;
        let answer = look.read(if ends(look, reply.code) { Some(1) } else { reply.code });
        let nothing_to_do = look.reading == crate::plan::ExitMeaning::Catalog && reply.code == Some(3);
        let result = LookResult { answer, reply, output, nothing_to_do };
        let has_problem = result.reply.problem.is_some() || answer == LookAnswer::CouldNotLook;
        let evidence = if has_problem { result.summary() } else { evidence(&result.reply) };
        let code = result.reply.code;
        (result, LookTaken { step: id.into(), title, node, purpose, answer, code, evidence })
    }
}

impl LookResult {
    /// The pause before the next try, or `None` if the time is over. `spent`: the time since the
    /// first try. `took`: the duration of the last one.
    ///
    /// An unsettled answer is waited for at least ten seconds.
    pub(super) fn next_retry(
        &self,
        step: &Step,
        within: Duration,
        spent: Duration,
        took: Duration,
    ) -> Option<Duration> {
        let limit = if self.answer == LookAnswer::Unsettled { within.max(Duration::from_secs(10)) } else { within };
        let finished = self.answer == LookAnswer::Yes || spent >= limit;
        (!finished).then(|| pause(step, limit, spent, took))
    }

    /// The evidence in one line.
    pub(crate) fn summary(&self) -> String {
        match (&self.reply.problem, evidence(&self.reply)) {
            (Some(p), e) if e.is_empty() => format!("could not look: {p}"),
            (Some(p), e) => format!("could not look: {p}; {e}"),
            (None, e) if e.is_empty() => match self.answer {
                LookAnswer::CouldNotLook => format!("could not look (exit {})", code(&self.reply)),
                _ => format!("exit {}", code(&self.reply)),
            },
            (None, e) => e,
        }
    }
}

/// The pause before the next try of a check that may be repeated for `limit`.
///
/// Most services are ready within a fraction of a second. So the first pause is short, and each pause
/// is an eighth of the total wait, up to `every`: a service that is ready is noticed at most an eighth
/// later. A pause is at least half as long as the check, so that a busy node can start its services.
pub(super) fn pause(step: &Step, limit: Duration, spent: Duration, took: Duration) -> Duration {
    let pause = (spent / 8).max(took / 2).max(Duration::from_millis(20)).min(step.every);
    pause.min(limit.saturating_sub(spent).max(Duration::from_millis(50)))
}

fn code(reply: &LookReply) -> String {
    reply.code.map_or("none".into(), |c| c.to_string())
}

/// The line of a reply that an operator should read: the last line of standard error, where the
/// catalogue writes its messages, otherwise the first line of standard output.
pub fn evidence(reply: &LookReply) -> String {
    let err = reply.err.to_display();
    let out = reply.out.to_display();
    let line = err.lines().rev().find(|l| !l.trim().is_empty()).or_else(|| out.lines().find(|l| !l.trim().is_empty()));
    line.unwrap_or("").trim().chars().take(400).collect()
}

impl Engine<'_> {
    pub(super) fn runtime_value(&self, key: &str) -> Option<Value> {
        self.plan.value(&self.state.values, key)
    }

    /// Prepares a command for a node. The inner error names the run-time value that is not known,
    /// and the step that should have provided it.
    pub(super) fn prepare_command(
        &self,
        node: &str,
        command: &ShellCommand,
        before: Option<&Value>,
    ) -> Result<PreparedCommand, String> {
        self.prepare_command_with(node, command, before, &|key| self.runtime_value(key))
    }

    fn prepare_command_with(
        &self,
        node: &str,
        command: &ShellCommand,
        before: Option<&Value>,
        values: ValueSource,
    ) -> Result<PreparedCommand, String> {
        let value = |key: &str| if key == BEFORE_VAR { before.cloned() } else { values(key) };
        let unknown = |var: &str, from: &str| {
            if from.is_empty() {
                format!("`${var}` is not known")
            } else {
                format!("`${var}` is not known (from {from})")
            }
        };
        // The undo of a step of the planned failover may call functions that the unplanned one does not have.
        let has_all =
            |plan: &&Plan| command.functions.iter().all(|called| plan.functions.iter().any(|(name, _)| name == called));
        let plan = self.abandoned.filter(|_| !has_all(&self.plan)).unwrap_or(self.plan);
        let script = command.script(&plan.env, &plan.functions, value).map_err(|w| unknown(&w.var, &w.from))?;
        let names = units::resolved(&self.state.values, node, command);
        let script = [names, units::extra_variables(command, before, false), script].concat();
        catalog::fence::secrets(command, &self.secrets.by_name).map_err(|(name, why)| format!("`{name}`: {why}"))?;
        let input = command.input(value, &self.secrets.by_name).map_err(|name| unknown(&name, ""))?;
        let (stdin, secret) = input.map_or((None, false), |(text, secret)| (Some(text), secret));
        Ok(PreparedCommand { script, stdin, secret })
    }

    /// The outcome of a step that needs an unknown run-time value, if one of these is unknown.
    fn missing_value<'w>(&self, wants: impl IntoIterator<Item = &'w RuntimeVar>) -> Option<Outcome> {
        let variable = wants.into_iter().find(|w| self.runtime_value(&w.key).is_none())?;
        Some(Outcome::LeftOut(format!("`${}` is not known: {} did not tell", variable.var, variable.from)))
    }

    /// Takes one look and records it.
    pub(super) fn look(
        &mut self,
        step: &Step,
        node: &str,
        look: &Look,
        purpose: LookPurpose,
    ) -> EngineResult<LookResult> {
        let early =
            self.answers.take(&Subject::BeforeTurn(step.instance.clone(), purpose), Freshness::Turn, self.clock.now());
        if let Some((_, result)) = early.and_then(|mut results| results.pop()) {
            return Ok(result);
        }
        let request = self.look_request(step, node, look, purpose);
        self.take_look(request)
    }

    pub(super) fn look_request<'l>(
        &self,
        step: &'l Step,
        node: &str,
        look: &'l Look,
        purpose: LookPurpose,
    ) -> LookRequest<'l> {
        let (title, node) = (self.title(step), node.to_string());
        LookRequest { id: &step.instance, title, deadline: step.look_deadline, node, look, purpose }
    }

    fn take_look(&mut self, request: LookRequest) -> EngineResult<LookResult> {
        let results = self.look_all(vec![request])?.pop();
        Ok(results.expect("one look was asked for"))
    }

    /// What is sent for a look. The error names the run-time value that is not known.
    pub(super) fn look_call(&self, request: &LookRequest, values: ValueSource) -> Result<LookCall, String> {
        let LookRequest { node, look, purpose, deadline, .. } = request;
        let mut sent = self.prepare_command_with(node, &look.command, None, values)?;
        let ran = matches!(purpose, LookPurpose::After | LookPurpose::Verify);
        sent.script = [units::extra_variables(&look.command, None, ran), sent.script].concat();
        Ok(LookCall { node: node.clone(), sent, deadline: *deadline })
    }

    /// Takes looks in parallel and records them in order.
    pub(super) fn look_all(&mut self, requests: Vec<LookRequest>) -> EngineResult<Vec<LookResult>> {
        let mut calls = Vec::new();
        let mut unknown = Vec::new();
        for w in &requests {
            match self.look_call(w, &|key| self.runtime_value(key)) {
                Ok(call) => {
                    calls.push(call);
                    unknown.push(None);
                }
                Err(why) => unknown.push(Some(why)),
            }
        }
        let mut replies = self.client.look_all(&calls).into_iter();
        self.with_one_write(|engine| {
            let mut all = Vec::new();
            for (w, unknown) in requests.into_iter().zip(unknown) {
                let reply = match unknown {
                    Some(why) => Err(why),
                    None => {
                        let reply = replies.next().expect("each call has a reply");
                        match &reply {
                            Ok(reply) => {
                                engine.silent.remove(&w.node);
                                // A node that was given up for a step counts again for the proofs.
                                if reply.code.is_some() && engine.greeted.contains_key(&w.node) {
                                    engine.unreachable.remove(&w.node);
                                }
                            }
                            Err(_) => drop(engine.silent.insert(w.node.clone())),
                        }
                        reply.map_err(|u| format!("cannot reach {}: {}", w.node, u.why()))
                    }
                };
                let reply = reply.unwrap_or_else(|why| LookReply { problem: Some(why), ..LookReply::default() });
                let (result, look_taken) = w.into_result(engine.secrets.mask_reply(&reply), reply.out);
                engine.record(Event::Looked(look_taken))?;
                all.push(result);
            }
            Ok(all)
        })
    }

    /// How long ago these moments were.
    pub(super) fn elapsed<const N: usize>(&self, moments: [Duration; N]) -> [Duration; N] {
        let now = self.clock.now();
        moments.map(|moment| now.saturating_sub(moment))
    }

    /// Repeats a look until the answer is *yes*, for `within`. An unsettled answer is waited for at
    /// least ten seconds. The first ^C still waits for the checks of the running step. A second
    /// one, or a signal that ends hawiz, does not.
    pub(super) fn look_until(
        &mut self,
        step: &Step,
        node: &str,
        look: &Look,
        purpose: LookPurpose,
        within: Duration,
    ) -> EngineResult<LookResult> {
        let since = self.clock.now();
        let belongs_to_step = matches!(purpose, LookPurpose::After | LookPurpose::Verify);
        loop {
            let started_at = self.clock.now();
            let result = self.look(step, node, look, purpose)?;
            let [spent, took] = self.elapsed([since, started_at]);
            let stop = self.stop_now_requested()
                || (!belongs_to_step && self.pending().is_some())
                || ends(look, result.reply.code);
            let Some(wait) = result.next_retry(step, within, spent, took).filter(|_| !stop) else { return Ok(result) };
            if self.pending().is_some() {
                self.report_interrupt("stops after this step; once more stops now")?;
            }
            self.clock.sleep(wait);
        }
    }

    /// The outcome of a step that has no turn, because its `when` is false or because its node or a
    /// run-time value is not known.
    pub(super) fn skip_reason(&mut self, step: &Step) -> EngineResult<Option<Outcome>> {
        self.choose_node(&step.place)?;
        let Some(node) = self.resolve_location(&step.place) else {
            return Ok(Some(Outcome::LeftOut("its node is not known: no role was found".into())));
        };
        // A change that was tried may have made its own condition false. The journal decides.
        let was_tried = self.state.steps.get(&step.instance).is_some_and(|s| s.started_attempts() > 0);
        if let Some(change) = self.implying_step(step).filter(|_| !was_tried) {
            return Ok(Some(Outcome::Skipped(format!("not needed after `{}`", self.title(change)))));
        }
        if let Some(when) = step.when.as_ref().filter(|_| !was_tried) {
            if let Some(outcome) = self.missing_value(&when.command.wants) {
                return Ok(Some(outcome));
            }
            let result = self.look(step, &node, when, LookPurpose::When)?;
            match result.answer {
                LookAnswer::Yes => {}
                LookAnswer::No => {
                    let evidence = evidence(&result.reply);
                    let why = if evidence.is_empty() { "its condition is not true".to_string() } else { evidence };
                    return Ok(Some(Outcome::Skipped(why)));
                }
                LookAnswer::Unsettled | LookAnswer::CouldNotLook => {
                    if let Some(why) = self.give_up_if_gone(step)? {
                        return Ok(Some(Outcome::LeftOut(why)));
                    }
                    let why = format!(
                        "{} ({node}): cannot tell whether it is to be done: {}",
                        self.title(step),
                        result.summary()
                    );
                    return Err(Halt::Failed(why));
                }
            }
        }
        Ok(self.missing_value(step.runtime_vars()))
    }

    /// Why a stage is skipped: its `when` is false, or its `done` is true. Returns `None` if it is
    /// not skipped.
    pub(super) fn stage_skip_reason(
        &mut self,
        stage: &Stage,
        look: &Look,
        node: String,
        purpose: LookPurpose,
    ) -> EngineResult<Option<String>> {
        let done = purpose == LookPurpose::Before;
        let (title, deadline, on) = (stage.title.clone(), Duration::from_secs(30), node.clone());
        let result = self.take_look(LookRequest { id: &stage.id, title, deadline, node, look, purpose })?;
        match (result.answer, done) {
            (LookAnswer::Yes, false) | (LookAnswer::No, true) => Ok(None),
            (LookAnswer::No, false) => Ok(Some("its condition is not true".into())),
            (LookAnswer::Yes, true) => Ok(Some(evidence(&result.reply))),
            _ => {
                let what = if done { "is already done" } else { "is to be done" };
                Err(Halt::Failed(format!(
                    "{} ({on}): cannot tell whether it {what}: {}",
                    stage.title,
                    result.summary()
                )))
            }
        }
    }

    /// Chooses the node of `one of X`: the first one that can be reached. The choice holds for the
    /// whole run.
    pub(super) fn choose_node(&mut self, place: &Location) -> EngineResult {
        let Location::OneOf { key, nodes } = place else { return Ok(()) };
        if self.state.values.contains_key(key) {
            return Ok(());
        }
        for node in nodes {
            if self.greet(node)?.is_ok() {
                return self.record(Event::Captured { key: key.clone(), value: node.as_str().into(), named: None });
            }
        }
        Err(Halt::Failed(format!("none of {} can be reached", nodes.join(", "))))
    }

    /// Stores captures from the first line of an output. A later attempt replaces the values of a
    /// failed one.
    pub(super) fn store_captures(&mut self, step: &Step, out: &Value) -> EngineResult<Result<(), String>> {
        for (key, value) in match captured_values(step, out, None) {
            Ok(words) => words,
            Err(why) => return Ok(Err(why)),
        } {
            self.record(Event::Captured { key: key.clone(), value, named: None })?;
            self.resolve_units_of(&key)?;
        }
        Ok(Ok(()))
    }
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
        return Err("it printed nothing to keep".into());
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

/// Why a look is neither true nor false.
pub(super) fn undecided_reason(result: &LookResult) -> String {
    match result.answer {
        LookAnswer::Unsettled => format!("its state does not settle: {}", result.summary()),
        _ => result.summary(),
    }
}
