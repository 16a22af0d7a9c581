//! The request for a look, and the interpretation of its reply as an answer with evidence.

use hawiz_core::escape::without_codes;
use hawiz_core::node_client::LookReply;
use hawiz_core::plan::{Check, Look, LookAnswer, LookPurpose, Plan, Procedure, Step};
use hawiz_core::records::event::{LookTaken, Remark, TAIL_LINES};
use hawiz_core::shell::{Value, missing_command};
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
pub(crate) const FOR_GOOD: i32 = 5;

/// Whether waiting is useless.
pub(crate) fn ends(look: &Look, code: Option<i32>) -> bool {
    look.reading == hawiz_core::plan::ExitMeaning::Catalog && code == Some(FOR_GOOD)
}

/// The exit codes after which a look is not repeated. The first one means *true*.
pub(crate) fn final_codes(look: &Look) -> Vec<i32> {
    let is_final = |code: &i32| look.read(Some(*code)) == LookAnswer::Yes || ends(look, Some(*code));
    (0..=FOR_GOOD).filter(is_final).collect()
}

/// Characters of a line, and notes of a look, that are recorded.
const MAX_LINE: usize = 400;
const MAX_NOTES: usize = 200;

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
    pub(crate) fn into_result(self, mut reply: LookReply, output: Value) -> (LookResult, LookTaken) {
        let LookRequest { id, title, node, look, purpose, .. } = self;
        let mut answer = look.read(if ends(look, reply.code) { Some(1) } else { reply.code });
        if look.reading == hawiz_core::plan::ExitMeaning::Facts {
            // Facts may be secret, so only their comparison reads them.
            reply.out = Value::default();
            match hawiz_core::records::comparison::read_facts(&output.0) {
                _ if answer != LookAnswer::Yes => {}
                Ok(facts) => reply.out = format!("facts: {}", facts.len()).as_str().into(),
                Err(why) => (answer, reply.problem) = (LookAnswer::CouldNotLook, Some(why)),
            }
        }
        // `if missing-tool | grep -q running; then exit 1; fi` ends with 0.
        if answer == LookAnswer::Yes && id.split('/').next() == Some(Procedure::Inactive.as_str()) {
            reply.problem = missing_command(&reply.err.to_display()).map(|name| format!("`{name}` is not installed"));
            answer = if reply.problem.is_some() { LookAnswer::CouldNotLook } else { answer };
        }
        let nothing_to_do = look.reading == hawiz_core::plan::ExitMeaning::Catalog && reply.code == Some(3);
        let result = LookResult { answer, reply, output, nothing_to_do };
        let has_problem = result.reply.problem.is_some() || answer == LookAnswer::CouldNotLook;
        let evidence = if has_problem { result.summary() } else { evidence(&result.reply) };
        let (code, notes) = (result.reply.code, earlier_notes(&result.reply));
        (result, LookTaken { step: id.into(), title, node, purpose, answer, code, evidence, notes })
    }
}

impl LookResult {
    /// The pause before the next try, or `None` if the time is over. `spent`: the time since the
    /// first try. `took`: the duration of the last one.
    ///
    /// An unsettled answer is waited for at least ten seconds.
    pub(crate) fn next_retry(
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

    pub(crate) fn does_not_apply(&self) -> bool {
        self.answer == LookAnswer::Yes && Remark::is_skip(&evidence(&self.reply))
    }

    /// All that a script has printed, if that is more than the one line of [`Self::summary`]. The catalogue's checks
    /// print their state, and say in one line what is wrong with it.
    pub(crate) fn printed(&self, look: &Look) -> Option<String> {
        let text = [&self.reply.out, &self.reply.err].map(|stream| stream.to_display()).join("\n");
        let text = without_codes(&text);
        let lines = Vec::from_iter(text.lines().filter(|line| !line.trim().is_empty()));
        (lines.len() > 1 && look.reading == hawiz_core::plan::ExitMeaning::Script).then(|| lines.join("\n"))
    }

    pub(crate) fn tail(&self, look: &Look) -> Option<String> {
        self.printed(look).map(|text| last_lines(&text))
    }

    /// The evidence in one line.
    pub(crate) fn summary(&self) -> String {
        match (&self.reply.problem, evidence(&self.reply)) {
            (Some(p), e) if e.is_empty() => format!("could not check: {p}"),
            (Some(p), e) => format!("could not check: {p}; {e}"),
            (None, e) if e.is_empty() => match self.answer {
                LookAnswer::CouldNotLook => format!("could not check (exit {})", code(&self.reply)),
                _ => format!("exit {}", code(&self.reply)),
            },
            (None, e) => e,
        }
    }
}

/// The end of an output, as the journal keeps it.
pub(crate) fn last_lines(output: &str) -> String {
    let output = without_codes(output.trim_matches('\n'));
    let lines = Vec::from_iter(output.lines());
    lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n")
}

/// What a check that refuses has printed, as the end of the refusal. A shipped script names its cause in its last line, but
/// another program may name it earlier, as `nginx -t` does.
pub(crate) fn printed_by(plan: &Plan, check: &Check, results: &[(String, LookResult)]) -> String {
    let mut failed = results.iter().filter(|(_, result)| result.answer != LookAnswer::Yes && !plan.is_shipped());
    let tail = failed.find_map(|(_, result)| result.tail(&check.looks[0].1));
    tail.map(|tail| format!("; it printed: {}", tail.replace('\n', " | "))).unwrap_or_default()
}

/// The line of a reply that an operator should read: the last line of standard error, where the
/// catalogue writes its messages, otherwise the first line of standard output.
pub fn evidence(reply: &LookReply) -> String {
    let err = reply.err.to_display();
    let out = reply.out.to_display();
    let line = err.lines().rev().find(|l| !l.trim().is_empty()).or_else(|| out.lines().find(|l| !l.trim().is_empty()));
    without_codes(line.unwrap_or("")).trim().chars().take(MAX_LINE).collect()
}

/// The notes and warnings that [`evidence`] leaves out.
fn earlier_notes(reply: &LookReply) -> Vec<String> {
    let err = reply.err.to_display();
    let mut lines = err.lines().map(str::trim).filter(|line| !line.is_empty());
    lines.next_back();
    let notes = lines.filter(|line| Remark::of(line).is_some() && !Remark::is_skip(line));
    notes.take(MAX_NOTES).map(|line| line.chars().take(MAX_LINE).collect()).collect()
}

/// The pause before the next try of a check that may be repeated for `limit`.
///
/// Most services are ready within a fraction of a second. So the first pause is short, and each pause
/// is an eighth of the total wait, up to `every`: a service that is ready is noticed at most an eighth
/// later. A pause is at least half as long as the check, so that a busy node can start its services.
pub(crate) fn pause(step: &Step, limit: Duration, spent: Duration, took: Duration) -> Duration {
    let pause = (spent / 8).max(took / 2).max(Duration::from_millis(20)).min(step.every);
    pause.min(limit.saturating_sub(spent).max(Duration::from_millis(50)))
}

/// Why a look is neither true nor false.
pub(crate) fn undecided_reason(result: &LookResult) -> String {
    match result.answer {
        LookAnswer::Unsettled => format!("its state is still changing: {}", result.summary()),
        _ => result.summary(),
    }
}

/// The result on each node of a check.
pub(crate) type NodeResults = Vec<(String, LookResult)>;

/// The reason of a true check that applies to none of its nodes.
pub(crate) fn why_not_applicable(results: &[(String, LookResult)]) -> Option<String> {
    let mut true_ones =
        results.iter().map(|(_, result)| result).filter(|result| result.answer == LookAnswer::Yes).peekable();
    let first = evidence(&true_ones.peek()?.reply);
    true_ones.all(LookResult::does_not_apply).then_some(first)
}

fn code(reply: &LookReply) -> String {
    reply.code.map_or("none".into(), |c| c.to_string())
}
