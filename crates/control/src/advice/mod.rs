//! The commands that help in a situation, the recommended one first.
//!
//! The submodules list candidates for one goal each. [`crate::precheck`] asks a candidate's own checks, and the list is made
//! again with that verdict, until each candidate in it has one. The order of the goals is data, service, redundancy.
//!
//! Invariant: every state but *ok* has a command, and none is recommended that its checks have refused.
//! Invariant: following them leads to service and redundancy. The simulator checks that.

mod cluster;
mod redundancy;
mod service;
#[cfg(test)]
pub(crate) mod tests;
mod work;

use crate::Situation;
use crate::precheck::Refusal;
use crate::state::SystemState;
use hawiz_core::plan::Procedure;
use hawiz_core::records::system_record::{CleanUpKind, PendingCleanUp};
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
        for advice in self.candidates_of_all_goals() {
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

    fn candidates_of_all_goals(&self) -> Vec<Advice> {
        let (state, work) = (self.state().0, &self.work);
        match (state, &work.run) {
            (SystemState::RunInProgress, Some(run)) => {
                return vec![advice("Watch the run", Command::Follow(run.id.clone()))];
            }
            // The other node may have the address for the other system.
            (SystemState::SplitBrain, _) if self.has_conflict => return vec![wait("Correct the site file")],
            // The locks of the set-up would refuse a deactivation.
            (SystemState::SplitBrain, _) if self.is_in_first_setup() => {
                return self.finish_runs().into_iter().chain(self.end_split_brain()).collect();
            }
            (SystemState::SplitBrain, _) => return self.end_split_brain(),
            _ => {}
        }
        let mut all = self.finish_runs();
        if let Some(apart) = self.apart.as_ref().filter(|apart| !apart.advice.is_empty()) {
            // A new run would meet the locks. A run is not undone after another system has moved.
            all.retain(|advice| !matches!(advice.command, Command::Rollback { .. }));
            all.extend(apart.advice.iter().filter(|_| work.locks.is_empty()).cloned());
            return all;
        }
        if self.has_conflict && self.record.is_none() && state != SystemState::Ok && all.is_empty() {
            return vec![wait("Correct the site file")];
        }
        // Another run would refuse, or has to be continued first. A run that needs a silent node may never end, and the plan of
        // another control host's run is not known here.
        let may_never_end = !self.unknown().is_empty() || work.run.is_none() && self.holders().is_empty();
        let can_wait = work.run.as_ref().is_some_and(|run| run.makes_standby.is_some()) && self.active_node().is_none();
        let redundancy = self.restore_redundancy();
        if self.is_undo_needless() || self.refusal_of_repeated_rejoin().is_some_and(|it| it.remedy.is_some()) {
            all.splice(0..0, redundancy.iter().filter(|it| it.rank == Rank::Recommended).cloned());
        } else if can_wait && work.locks.is_empty() {
            all.splice(0..0, self.restore_service());
        } else if all.is_empty() || work.locks.is_empty() && may_never_end {
            // The commits of a server that lacks nothing may wait for a standby.
            let has_returned = |it: &PendingCleanUp| {
                it.owes == CleanUpKind::Deactivation && !self.silent().contains(&it.node.as_str())
            };
            let brings_standby = |it: &Advice| it.command != Command::Settle || work.clean_ups.iter().any(has_returned);
            let may_restore_service = |it: &&Advice| {
                self.lacks_nothing && self.alarms.is_empty() && it.rank == Rank::Recommended && brings_standby(it)
            };
            all.extend(redundancy.iter().filter(may_restore_service).cloned());
            all.extend(self.restore_service());
        }
        if matches!(state, SystemState::Unknown | SystemState::PeerUnknown) || !self.unknown().is_empty() {
            all.push(advice("Find the cause", Command::Nodes));
        }
        all.extend(redundancy);
        if let Some(node) = self.unrecorded_active_node().filter(|_| all.is_empty()) {
            all.push(self.activate(format!("Record that {node} is active"), node));
        }
        // That run cannot be continued if another one has changed the nodes since.
        if let [node] = self.holders()[..]
            && work.is_moving_elsewhere
            && work.locks.is_empty()
            && self.has_procedure(Procedure::Activate)
        {
            let verb = if work.stopped.is_some() { "Or finish activating" } else { "Finish activating" };
            all.push(self.activate(format!("{verb} {node}"), node));
        }
        all
    }

    /// A candidate with the verdict of its checks, if they were asked.
    pub(crate) fn candidate(&self, purpose: impl Into<String>, command: Command) -> Advice {
        let refusal = self.verdicts.get(&command).and_then(|verdict| verdict.refusal.clone());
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

    /// A node that was kept after a split brain, or started by hand. Its boot guard would keep the service down.
    pub(crate) fn unrecorded_active_node(&self) -> Option<&str> {
        let has_history = self.record.as_ref().is_some_and(|record| !record.since.is_empty());
        let is_due = has_history && !self.work.is_unfinished() && self.has_procedure(Procedure::Activate);
        self.active_node().filter(|node| is_due && self.last_active() != Some(node))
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
