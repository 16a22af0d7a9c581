//! The single cache of check results from the nodes.
//!
//! Invariant: each entry records its age: when it was requested, and whether changes or questions have occurred since.
//! Invariant: callers do not invalidate the cache. Instead, each lookup states how fresh the entry must be.

use super::reply::NodeResults;
use hawiz_core::node_client::{LookCall, LookReply, Unreachable};
use hawiz_core::plan::{Look, LookPurpose};
use std::time::Duration;

/// An older answer is no part of a proof.
pub(crate) const MAX_PROOF_AGE: Duration = Duration::from_secs(1);
/// An older answer decides nothing about a step or a gate.
pub(crate) const MAX_ANSWER_AGE: Duration = Duration::from_secs(30);

/// What an answer is about.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Subject {
    /// A look of a step that was taken before its turn, with those of the steps that may start with it.
    BeforeTurn(String, LookPurpose),
    /// A check that was true before the first change, and is not made again (`early = "only"`).
    Early(String),
    /// The check of a step was true.
    Passed(String),
    /// The command of a step has succeeded.
    Succeeded(String),
    /// This check was true on this node after the last command.
    Verification(String, Box<Look>),
    /// These nodes were checked under this run's locks, and were inactive.
    Inactive(Vec<String>),
    /// The data was examined before the first question.
    DataExamined,
    /// The data allows the promotion.
    DataProven,
    /// The target has answered.
    TargetAnswers,
    /// The first checks of the target were sent ahead.
    TargetAsked,
}

/// How fresh an answer must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Freshness {
    /// Newer than the last change and the last question, and younger than [`MAX_PROOF_AGE`].
    Proof,
    /// Younger than [`MAX_PROOF_AGE`].
    Moment,
    /// Younger than [`MAX_ANSWER_AGE`].
    Turn,
    /// Newer than the last change.
    Unchanged,
    /// Newer than the last question.
    Unasked,
    Any,
}

pub(crate) struct StoredAnswer {
    pub subject: Subject,
    /// Empty if the subject says everything.
    pub results: NodeResults,
    pub asked: Duration,
    changes: u32,
    questions: u32,
}

type Reply = Result<LookReply, Unreachable>;

#[derive(Default)]
pub(crate) struct Answers {
    all: Vec<StoredAnswer>,
    /// Those of [`crate::checks::at_once`], each with the time at which it was asked.
    replies: Vec<(LookCall, Reply, Duration)>,
    changes: u32,
    questions: u32,
}

impl Answers {
    /// A change or an undo is about to begin.
    pub(crate) fn count_change(&mut self) {
        self.changes += 1;
        self.replies.clear();
    }
    /// Whether this invocation has begun a change.
    pub(crate) fn has_changed(&self) -> bool {
        self.changes > 0
    }
    pub(crate) fn questions(&self) -> u32 {
        self.questions
    }

    pub(crate) fn count_question(&mut self) {
        self.questions += 1;
        self.replies.clear();
    }

    /// A check waits for something that the later ones may depend on.
    pub(crate) fn count_wait(&mut self) {
        self.replies.clear();
    }

    pub(crate) fn put_replies(&mut self, replies: impl IntoIterator<Item = (LookCall, Reply)>, asked: Duration) {
        self.replies.extend(replies.into_iter().map(|(call, reply)| (call, reply, asked)));
    }

    fn find_reply(&self, call: &LookCall, now: Duration) -> Option<usize> {
        self.replies.iter().position(|(known, _, asked)| {
            (&known.node, &known.sent) == (&call.node, &call.sent) && now.saturating_sub(*asked) < MAX_ANSWER_AGE
        })
    }

    pub(crate) fn has_reply(&self, call: &LookCall, now: Duration) -> bool {
        self.find_reply(call, now).is_some()
    }

    /// Each reply is used once, and none after a change, a question or a wait.
    pub(crate) fn take_reply(&mut self, call: &LookCall, now: Duration) -> Option<Reply> {
        Some(self.replies.remove(self.find_reply(call, now)?).1)
    }

    /// Stores an answer in place of an earlier one about the same subject.
    pub(crate) fn put(&mut self, subject: Subject, results: NodeResults, asked: Duration) {
        self.all.retain(|answer| answer.subject != subject);
        self.all.push(StoredAnswer { subject, results, asked, changes: self.changes, questions: self.questions });
    }

    /// All answers that are fresh enough, the oldest first.
    pub(crate) fn fresh(&self, freshness: Freshness, now: Duration) -> impl Iterator<Item = &StoredAnswer> {
        self.all.iter().filter(move |answer| {
            let age = now.saturating_sub(answer.asked);
            let is_unchanged = answer.changes == self.changes;
            match freshness {
                Freshness::Proof => age < MAX_PROOF_AGE && is_unchanged && answer.questions == self.questions,
                Freshness::Moment => age < MAX_PROOF_AGE,
                Freshness::Turn => age < MAX_ANSWER_AGE,
                Freshness::Unchanged => is_unchanged,
                Freshness::Unasked => answer.questions == self.questions,
                Freshness::Any => true,
            }
        })
    }

    pub(crate) fn get(&self, subject: &Subject, freshness: Freshness, now: Duration) -> Option<&StoredAnswer> {
        self.fresh(freshness, now).find(|answer| answer.subject == *subject)
    }

    /// Returns an answer that may be used only once.
    pub(crate) fn take(&mut self, subject: &Subject, freshness: Freshness, now: Duration) -> Option<NodeResults> {
        let is_fresh = self.get(subject, freshness, now).is_some();
        let position = self.all.iter().position(|answer| answer.subject == *subject)?;
        let answer = self.all.remove(position);
        is_fresh.then_some(answer.results)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Freshness::*;

    #[test]
    fn an_answer_ages_by_time_changes_and_questions() {
        let serves = |age_ms: u64, then: fn(&mut Answers)| {
            let mut answers = Answers::default();
            answers.count_change();
            answers.count_question();
            answers.put(Subject::TargetAnswers, Vec::new(), Duration::from_secs(100));
            then(&mut answers);
            let now = Duration::from_millis(100_000 + age_ms);
            let is_fresh = |freshness: &Freshness| answers.get(&Subject::TargetAnswers, *freshness, now).is_some();
            [Proof, Moment, Turn, Unchanged, Any].into_iter().filter(is_fresh).collect::<Vec<_>>()
        };
        assert_eq!(serves(999, |_| ()), [Proof, Moment, Turn, Unchanged, Any]);
        assert_eq!(serves(1_000, |_| ()), [Turn, Unchanged, Any]);
        assert_eq!(serves(30_000, |_| ()), [Unchanged, Any]);
        assert_eq!(serves(0, Answers::count_change), [Moment, Turn, Any]);
        assert_eq!(serves(0, Answers::count_question), [Moment, Turn, Unchanged, Any]);
    }

    #[test]
    fn a_taken_answer_is_gone_and_an_old_one_is_not_returned() {
        let (mut answers, subject) = (Answers::default(), Subject::Early("x".into()));
        answers.put(Subject::TargetAsked, Vec::new(), Duration::ZERO);
        answers.put(subject.clone(), Vec::new(), Duration::ZERO);
        answers.put(subject.clone(), Vec::new(), Duration::ZERO);
        assert!(answers.take(&subject, Turn, Duration::ZERO).is_some());
        assert!(answers.take(&subject, Any, Duration::ZERO).is_none());
        assert!(answers.take(&Subject::TargetAsked, Turn, MAX_ANSWER_AGE).is_none());
    }

    #[test]
    fn questions_are_counted() {
        let mut answers = Answers::default();
        (0..2).for_each(|_| answers.count_question());
        assert_eq!(answers.questions(), 2);
    }
}
