//! Checks: looks that must be true, on one node or on several.
//!
//! Invariant: captures and roles are stored once a run. If a later check gives another value, that
//! is reported, and the first value stays, because gates were answered with it.

use super::answers::{Freshness, Subject};
use super::failure::{Failure, FailureAction};
use super::look::{LookResult, pause};
use super::{Engine, EngineResult};
use crate::catalog::COPIED;
use crate::plan::{Check, Location, Look, LookAnswer, LookPurpose, Step, StepKind, TrueOn};
use crate::records::event::{Event, Outcome};
use crate::shell::Value;
use std::fmt;
use std::time::Duration;

/// Why a check is not true.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum CheckFailure {
    False(String),
    CannotTell(String),
}

impl fmt::Display for CheckFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CheckFailure::False(why) => f.write_str(why),
            CheckFailure::CannotTell(why) => write!(f, "cannot tell: {why}"),
        }
    }
}

/// The result on each node of a check.
pub(super) type NodeResults = Vec<(String, LookResult)>;

impl Engine<'_> {
    pub(super) fn check(&mut self, step: &Step) -> EngineResult {
        let StepKind::Check(check) = &step.what else { unreachable!("only checks come here") };
        let since = self.working_time();
        let node = self.resolve_location(&step.place).unwrap_or_default();
        let (title, number, of) = (self.title(step), self.position.step_number, self.plan.steps().count() as u32);
        self.record(Event::StepStarted { step: step.instance.clone(), title, node: node.clone(), number, of })?;
        let mut within = step.within;
        loop {
            let (results, refused) =
                match self.answers.take(&Subject::Early(step.instance.clone()), Freshness::Any, self.clock.now()) {
                    Some(results) => (results, None),
                    None => self.check_until(step, check, within)?,
                };
            let failure = match refused {
                None => match self.store_answers(step, check, &results)? {
                    Ok(()) => {
                        self.remember(Subject::Passed(step.instance.clone()));
                        return self.finish_step(
                            step,
                            &node,
                            Outcome::Passed,
                            Some(0),
                            evidence_summary(step, &results),
                            since,
                        );
                    }
                    Err(why) => CheckFailure::False(why),
                },
                Some(failure) => failure,
            };
            // The wait was interrupted, so the result does not count.
            self.stop_if_interrupted()?;
            if let Some(why) = self.give_up_if_gone(step)? {
                return self.finish_step(step, &node, Outcome::LeftOut(why), None, String::new(), since);
            }
            // A node that the run can do without has gone during the check.
            if self.present_looks(step, check).len() < results.len() {
                continue;
            }
            let tail = results.iter().map(|(_, s)| s.summary()).collect::<Vec<_>>().join("\n");
            let why = failure.to_string();
            let failed = Failure { tail, ..Failure::from(failure) };
            match self.decide_after_failure(step, &node, &failed) {
                Ok(FailureAction::Retry) => within = step.within,
                Ok(FailureAction::Look(longer)) => within = longer,
                Ok(FailureAction::EndWith(outcome)) => {
                    return self.finish_step(step, &node, outcome, None, failed.tail, since);
                }
                Ok(FailureAction::Continue) => {
                    return self.finish_step(step, &node, Outcome::Failed(why), None, failed.tail, since);
                }
                Err(halt) => {
                    self.finish_step(step, &node, Outcome::Failed(why), None, failed.tail, since)?;
                    return Err(halt);
                }
            }
        }
    }

    /// Repeats a check until it is true, for `within`. An unsettled answer is waited for even if
    /// the playbook sets no time.
    pub(super) fn check_until(
        &mut self,
        step: &Step,
        check: &Check,
        within: Duration,
    ) -> EngineResult<(NodeResults, Option<CheckFailure>)> {
        let started_at = self.clock.now();
        loop {
            let tried_at = self.clock.now();
            let results = self.check_once(step, check)?;
            let refusal = failure_reason(check, &results);
            let [spent, took] = self.elapsed([started_at, tried_at]);
            let unsettled = results.iter().any(|(_, s)| s.answer == LookAnswer::Unsettled);
            let limit = if unsettled { within.max(Duration::from_secs(10)) } else { within };
            if refusal.is_none() || spent >= limit || self.pending().is_some() {
                return Ok((results, refusal));
            }
            self.clock.sleep(pause(step, limit, spent, took));
        }
    }

    /// Runs the looks of a check once, on all its nodes in parallel.
    pub(super) fn check_once(&mut self, step: &Step, check: &Check) -> EngineResult<NodeResults> {
        let mut nodes = Vec::new();
        let present = self.present_looks(step, check);
        for (place, _) in &present {
            self.choose_node(place)?;
            nodes.push(match (place, self.resolve_location(place)) {
                (_, Some(n)) => n,
                (Location::Role(key) | Location::OneOf { key, .. }, None) => key.clone(),
                (_, None) => String::new(),
            });
        }
        let looks = present.iter().map(|(_, look)| look).zip(&nodes);
        let requests = looks.map(|(look, node)| self.look_request(step, node, look, LookPurpose::Check)).collect();
        let results = self.look_all(requests)?;
        Ok(nodes.into_iter().zip(results).collect())
    }

    /// The looks of a check without those on silent nodes that the run can do without. For `any` and `majority` such a node
    /// counts as not true.
    fn present_looks<'c>(&self, step: &Step, check: &'c Check) -> Vec<&'c (Location, Look)> {
        let is_absent = |place: &Location| {
            self.resolve_location(place)
                .is_some_and(|node| self.unreachable.contains(&node) && self.can_do_without(step, &node))
        };
        let counts_all = matches!(check.true_on, TrueOn::Any | TrueOn::Majority)
            || check.looks.iter().all(|(place, _)| is_absent(place));
        check.looks.iter().filter(|(place, _)| counts_all || !is_absent(place)).collect()
    }

    /// Reads the state of a copy's source again, which may have changed since its own step.
    pub(super) fn refresh_copy_source(&mut self, step: &Step) -> EngineResult {
        let plan = self.plan;
        let Some(key) = step.runtime_vars().into_iter().find(|var| var.var == COPIED).map(|var| &var.key) else {
            return Ok(());
        };
        let Some(source) = plan.steps().find(|source| source.capture.iter().any(|(_, captured)| captured == key))
        else {
            return Ok(());
        };
        let StepKind::Check(check) = &source.what else { return Ok(()) };
        for (_, result) in self.check_once(source, check)? {
            let values = super::look::captured_values(source, &result.output, None).unwrap_or_default();
            for (key, value) in values.into_iter().filter(|_| result.answer == LookAnswer::Yes) {
                if self.state.values.get(&key) != Some(&value) {
                    self.record(Event::Captured { key, value, named: None })?;
                }
            }
        }
        Ok(())
    }

    /// Stores the captures and the role of a check that is true.
    fn store_answers(
        &mut self,
        step: &Step,
        check: &Check,
        results: &[(String, LookResult)],
    ) -> EngineResult<Result<(), String>> {
        let several = check.looks.len() > 1 && check.role.is_none();
        for (node, s) in results.iter().filter(|(_, s)| s.answer == LookAnswer::Yes) {
            for (key, value) in match super::look::captured_values(step, &s.output, several.then_some(node.as_str())) {
                Ok(words) => words,
                Err(why) => return Ok(Err(why)),
            } {
                self.store_once(step, key, value)?;
            }
        }
        if let Some(role) = &check.role
            && let Some((node, _)) = results.iter().find(|(_, s)| s.answer == LookAnswer::Yes)
        {
            self.store_once(step, role.clone(), Value::from(node.as_str()))?;
        }
        Ok(Ok(()))
    }

    /// Stores a value once. A value that the run knows already is not replaced.
    fn store_once(&mut self, step: &Step, key: String, value: Value) -> EngineResult {
        match self.state.values.get(&key) {
            Some(before) if *before == value => Ok(()),
            Some(before) => {
                let text = format!(
                    "`{}` told {key} = {}, now it tells {}; this run keeps the first",
                    self.title(step),
                    self.visible(before.clone()).to_display(),
                    self.visible(value).to_display()
                );
                self.record(Event::Noted { text })
            }
            None => self.record(Event::Captured { key, value, named: None }),
        }
    }
}

fn evidence_summary(step: &Step, results: &[(String, LookResult)]) -> String {
    if step.show {
        return results.iter().map(|(_, s)| s.reply.out.to_display()).collect::<Vec<_>>().join("\n");
    }
    match results {
        [(_, one)] => one.summary(),
        many => many.iter().map(|(n, s)| format!("{n}: {}", s.summary())).collect::<Vec<_>>().join("; "),
    }
}

/// Describes a check that refuses. Its title says what should be true.
pub(crate) fn refusal_text(title: &str, node: &str, failure: &CheckFailure) -> String {
    let (how, why) = match failure {
        CheckFailure::False(why) => ("check failed", why),
        CheckFailure::CannotTell(why) => ("cannot tell", why),
    };
    format!("{how}: `{title}` ({node}): {why}").trim_end_matches([':', ' ']).to_string()
}

/// Why a check is not true. Returns `None` if it is true.
pub(super) fn failure_reason(check: &Check, results: &[(String, LookResult)]) -> Option<CheckFailure> {
    let answers: Vec<LookAnswer> = results.iter().map(|(_, s)| s.answer).collect();
    let (yes, all) = (answers.iter().filter(|a| **a == LookAnswer::Yes).count(), results.len());
    let words = |pick: fn(&LookResult) -> bool| -> String {
        let one = |(n, s): &(String, LookResult)| if all == 1 { s.summary() } else { format!("{n}: {}", s.summary()) };
        results.iter().filter(|(_, s)| pick(s)).map(one).collect::<Vec<_>>().join("; ")
    };
    let every = all + check.lost;
    let on = |required: &str| format!("true on {yes} of {every} nodes, wanted {required}; {}", words(|_| true));
    match check.combine(&answers) {
        LookAnswer::Yes if check.same && !results.windows(2).all(|w| w[0].1.output == w[1].1.output) => {
            Some(CheckFailure::False(format!("not the same everywhere: {}", words(|_| true))))
        }
        LookAnswer::Yes => None,
        LookAnswer::No => Some(CheckFailure::False(match check.true_on {
            TrueOn::All => words(|s| s.answer == LookAnswer::No),
            TrueOn::None => on("none"),
            TrueOn::One => on("exactly one"),
            TrueOn::Any => on("at least one"),
            TrueOn::Majority => on("more than half"),
        })),
        _ => Some(CheckFailure::CannotTell(words(|s| !matches!(s.answer, LookAnswer::Yes | LookAnswer::No)))),
    }
}
