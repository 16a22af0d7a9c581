//! Advice: the commands that would improve a situation, with the recommended one first.
//!
//! [`rules`] holds the main decision table, and [`standby`] the table for making a node a standby. The other submodules
//! produce the *candidate* commands for these rules. A precheck runs a candidate's own checks, and the list is
//! then rebuilt with the result, until every candidate in it has been checked.
//!
//! Invariant: there is a command for every state except *ok*, and a command that its checks refuse is never
//! recommended.
//! Invariant: following the advice restores the service and its redundancy. The simulator tests this.

pub mod clean_up;
mod cluster;
mod redundancy;
#[cfg(test)]
mod rule_tests;
mod rules;
mod service;
mod standby;
#[cfg(test)]
pub(crate) mod tests;
mod work;

use crate::Situation;
use crate::situation::Refusal;
use hawiz_core::suggestion::{SuggestedCommand as Command, if_off};

/// The best one first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    Recommended,
    /// To wait for a node or a repair, which loses nothing.
    Wait,
    /// Its checks pass, but it gives up data or a running server, or may not help.
    Possible,
    Blocked(Refusal),
}

#[derive(Clone, Debug, PartialEq)]
pub struct Advice {
    /// What it is for, and what must be true or be done before.
    pub purpose: String,
    pub command: Command,
    pub rank: Rank,
}

pub(crate) fn advice(purpose: impl Into<String>, command: Command) -> Advice {
    Advice { purpose: purpose.into(), command, rank: Rank::Recommended }
}

pub fn set_up_all() -> Command {
    Command::Other("setup all".into())
}

pub fn drill() -> Command {
    Command::Other("drill".into())
}

pub(crate) fn prepare_failover() -> Advice {
    advice("Prepare the failover", set_up_all())
}

/// `task`: what a person does meanwhile.
fn wait(task: impl Into<String>) -> Advice {
    Advice { purpose: task.into() + ", then check again", command: Command::Status, rank: Rank::Wait }
}

const CORRECT: &str = "Correct the cause";

impl Advice {
    pub fn refusal(&self) -> Option<&Refusal> {
        if let Rank::Blocked(refusal) = &self.rank { Some(refusal) } else { None }
    }

    fn recommended_if(self, is_recommended: bool) -> Advice {
        if is_recommended { self } else { Advice { rank: self.rank.max(Rank::Possible), ..self } }
    }

    fn blocked_by(self, why: Option<String>) -> Advice {
        Advice { rank: why.map_or(self.rank, |why| Rank::Blocked(why.into())), ..self }
    }
}

/// Orders the candidates for one goal. If none is recommended, the task for a person comes first.
fn ranked(mut all: Vec<Advice>, task: impl Into<String>) -> Vec<Advice> {
    all.sort_by_key(|advice| (advice.rank != Rank::Recommended, advice.refusal().is_some()));
    if all.first().is_none_or(|first| first.rank != Rank::Recommended) {
        all.insert(0, wait(task));
    }
    all
}

impl Situation {
    /// The candidates that are not blocked.
    pub fn advice(&self) -> Vec<Advice> {
        self.candidates().into_iter().filter(|advice| advice.refusal().is_none()).collect()
    }

    /// The blocked ones come last.
    pub fn candidates(&self) -> Vec<Advice> {
        let mut all: Vec<Advice> = Vec::new();
        for advice in self.rules().into_iter().flat_map(|rule| (rule.candidates)(self)) {
            // In a split brain of three nodes, one command serves several purposes.
            let is_same = |known: &Advice| {
                known.command == advice.command && (known.purpose == advice.purpose || self.holders().len() < 2)
            };
            let is_new = !all.iter().any(is_same);
            all.extend(is_new.then_some(advice));
        }
        all.sort_by_key(|advice| advice.refusal().is_some());
        if all.first().is_some_and(|first| first.refusal().is_some()) {
            all.insert(0, wait(CORRECT));
        }
        all
    }

    /// A candidate with the outlook of its checks, if they were asked.
    pub(crate) fn candidate(&self, purpose: impl Into<String>, command: Command) -> Advice {
        let refusal = self.outlooks.get(&command).and_then(|outlook| outlook.refusal.clone());
        Advice { purpose: purpose.into(), command, rank: refusal.map_or(Rank::Recommended, Rank::Blocked) }
    }

    /// The remedy of its refusal comes before it. That may have a remedy too.
    pub(crate) fn with_remedies(&self, candidate: Advice) -> Vec<Advice> {
        let mut all = vec![candidate];
        while let Some(remedy) = all[0].refusal().and_then(|refusal| refusal.remedy.clone())
            && all.iter().all(|known| known.command != remedy)
        {
            all.insert(0, self.candidate(all[0].purpose.clone(), remedy));
        }
        all
    }

    /// The nodes that a run cannot prove inactive, unless the operator attests that they are off.
    fn silent_besides(&self, node: &str) -> Vec<String> {
        self.silent().into_iter().filter(|other| *other != node).map(String::from).collect()
    }

    fn activate(&self, purpose: impl Into<String>, node: &str) -> Advice {
        let attest = self.silent_besides(node);
        self.candidate(purpose.into() + &if_off(&attest), Command::Activate { node: node.into(), attest })
    }

    fn fail_over(&self, purpose: &str, from: &str, to: &str, unplanned: bool) -> Advice {
        let (attest, to) = (self.silent_besides(from), self.names_target.then(|| to.into()));
        self.candidate(
            purpose.to_string() + &if_off(&attest),
            Command::Failover { from: Some(from.into()), to, unplanned, attest },
        )
    }
}
