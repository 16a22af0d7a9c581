//! The failover of a plan: its source, how the source is fenced, and when it is proven inactive.
//!
//! Invariant: a lost node is never in a list of nodes to contact.

use super::{Check, Location, Look, OnFailure, Phase, Plan, Proof, Stage, Step, StepKind};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// The first words of the final report if no node of an exclusive system is active, or if that is
/// not known.
pub const DOWN: &str = "NO NODE IS ACTIVE";
pub const MAYBE_DOWN: &str = "THE SERVICE MAY BE DOWN";

/// The source of a failover, and whether it is lost.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failover {
    /// The source. `None` if the playbook never names it.
    pub from: Option<String>,
    /// The source is lost or not trusted. It is in no set and is never contacted, only fenced or
    /// attested.
    pub unplanned: bool,
    /// The system has standbys. One can take over from a source whose host answers and whose service has died.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replicated: bool,
    /// A `--to` that no step uses. The plan then has no target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unused_target: Option<String>,
    /// The unplanned failover that replaces this plan if the source stops answering. Its steps have
    /// the same ids.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instead: Option<Box<Plan>>,
}

/// How a node is fenced in this plan.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Fence {
    pub node: String,
    /// Describes the device: its agents, or the playbook's own steps.
    pub by: String,
    /// Instances of its steps, in order. The node is fenced when all have ended well; the checks
    /// among them are its proof.
    pub steps: Vec<String>,
}

/// The checks of [`Plan::preflight_checks`].
#[derive(Default)]
pub struct PreflightSet<'p>(HashSet<&'p str>);

impl PreflightSet<'_> {
    pub fn has(&self, step: &Step) -> bool {
        self.0.contains(step.instance.as_str())
    }
}

/// See [`Plan::describe`].
pub fn describe(procedure: &str, from: Option<&str>, target: Option<&str>, unplanned: bool) -> String {
    match (from, target) {
        (None, None) => procedure.to_string(),
        (None, Some(target)) => format!("{procedure} {target}"),
        (Some(from), target) => {
            let to = target.map(|to| format!(" to {to}")).unwrap_or_default();
            format!("{procedure} from {from}{to}{}", if unplanned { ", unplanned" } else { "" })
        }
    }
}

impl Plan {
    /// The plan in force: the replacement, if the failover has become unplanned.
    pub fn in_force(&self, unplanned: bool) -> &Plan {
        let instead = self.failover.as_ref().and_then(|f| f.instead.as_deref());
        instead.filter(|_| unplanned).unwrap_or(self)
    }
    /// The source of a failover.
    pub fn source(&self) -> Option<&str> {
        self.failover.as_ref().and_then(|f| f.from.as_deref())
    }
    /// The target as the operator has named it, whether or not a step uses it.
    pub fn named_target(&self) -> Option<String> {
        self.target.clone().or_else(|| self.failover.as_ref()?.unused_target.clone())
    }
    pub(super) fn unused_target_warning(&self) -> Option<String> {
        let to = self.failover.as_ref()?.unused_target.as_ref()?;
        Some(format!("`--to {to}` is ignored, because the cluster chooses the target: another node may take over"))
    }
    /// The lost source of an unplanned failover. It is never contacted.
    pub fn lost_node(&self) -> Option<&str> {
        self.failover.as_ref().filter(|f| f.unplanned).and_then(|f| f.from.as_deref())
    }
    /// Whether this is a failover of a system with standbys.
    pub fn is_replicated_failover(&self) -> bool {
        self.failover.as_ref().is_some_and(|f| f.replicated)
    }
    /// Whether the target has only what was replicated. A default failover with a handover brings it the rest.
    pub fn relies_on_replication(&self) -> bool {
        let is_default = self.stages.iter().all(|s| s.phase.is_some() || s.of.is_some() && !s.is_between);
        self.is_replicated_failover() && !(is_default && self.stages.iter().any(|s| s.phase == Some(Phase::Handover)))
    }
    /// Whether this is the source of a planned failover.
    pub fn is_source(&self, node: &str) -> bool {
        self.source() == Some(node) && self.lost_node() != Some(node)
    }
    pub fn fence_of(&self, node: &str) -> Option<&Fence> {
        self.fences.iter().find(|f| f.node == node)
    }
    /// The proofs before the first change; none if no node is activated. The source of a failover
    /// is proven inactive later, after it has given up or its power is off.
    pub fn initial_proofs(&self) -> Vec<&Proof> {
        let later =
            |node: &str| self.is_source(node) || (self.lost_node() == Some(node) && self.fence_of(node).is_some());
        self.proof.iter().filter(|p| self.activates && !later(&p.node)).collect()
    }
    /// Whether a step belongs to the deactivation or the fencing of the source.
    pub fn is_of_source(&self, stage: &Stage, step: &Step) -> bool {
        self.source().is_some_and(|from| {
            stage.of.as_deref() == Some(from) || self.fence_of(from).is_some_and(|f| f.steps.contains(&step.instance))
        })
    }
    /// The steps after the first change of the source, each with whether it is a preflight check.
    fn steps_after_source_changes(&self) -> Vec<(&Stage, &Step, bool)> {
        let Some(from) = self.source() else { return Vec::new() };
        let (mut source_gives_up, mut may_depend, mut out) = (false, false, Vec::new());
        for stage in &self.stages {
            let takes_over = stage.of.is_some() && stage.of == self.target;
            for step in &stage.steps {
                let of_source = self.is_of_source(stage, step);
                if source_gives_up {
                    let is_usual = || takes_over && !of_source && !may_depend && is_early_by_default(stage, step, from);
                    out.push((stage, step, can_be_early(stage, step) && step.early.unwrap_or_else(is_usual)));
                }
                match step.is_change() {
                    true if of_source => source_gives_up = true,
                    true if stage.phase.is_some() => {}
                    true => may_depend |= source_gives_up || takes_over || !step.temporary,
                    false => {}
                }
            }
        }
        out
    }
    /// Checks that are made before the source of a failover gives up, and again at their turn: those with `early = true`,
    /// and those at the head of the target's activation that cannot depend on another change of the failover.
    pub fn preflight_checks(&self) -> Vec<&Step> {
        self.steps_after_source_changes()
            .into_iter()
            .filter(|(.., is_early)| *is_early)
            .map(|(_, step, _)| step)
            .collect()
    }
    /// The comparisons of facts, and the checks that only capture values for them.
    pub fn steps_of_comparisons(&self) -> Vec<&Step> {
        let (mut found, mut is_only_compared) = (Vec::new(), std::collections::HashMap::new());
        for (stage, step) in
            self.stages.iter().flat_map(|stage| stage.steps.iter().map(move |step| (stage, step))).rev()
        {
            let uses = Vec::from_iter(step.capture.iter().filter_map(|(_, key)| is_only_compared.get(key)));
            let is_part = match &step.what {
                super::StepKind::Check(check) if check.role.is_none() => {
                    check.comparison.is_some() || !uses.is_empty() && uses.iter().all(|is| **is)
                }
                _ => false,
            };
            let mut note = |command: &crate::shell::ShellCommand, is_part: bool| {
                for want in &command.wants {
                    *is_only_compared.entry(want.key.clone()).or_insert(true) &= is_part;
                }
            };
            step.for_commands(|command| note(command, is_part));
            stage.preconditions().for_each(|(look, ..)| note(&look.command, false));
            found.extend(is_part.then_some(step));
        }
        found
    }
    /// Checks that can end the run only when there is no service: after the first change of the source, and before the last
    /// change of the target's activation. A later check is named only if it has asked to be early.
    pub fn outage_checks(&self) -> Vec<(&Stage, &Step)> {
        let steps = self.steps_after_source_changes();
        let activates = |stage: &Stage, step: &Step| step.is_change() && stage.of.is_some() && stage.of == self.target;
        let end = steps.iter().rposition(|(stage, step, _)| activates(stage, step)).unwrap_or(0);
        let is_named = |(at, (stage, step, is_early)): &(usize, (&Stage, &Step, bool))| {
            let can_refuse = !step.is_change() && step.on_failure != OnFailure::Continue;
            // The checks of the source verify that it has given up, and those of a handover that it has succeeded.
            let is_in_outage = *at < end && !self.is_of_source(stage, step) && stage.phase.is_none();
            can_refuse && !is_early && (is_in_outage || step.early == Some(true))
        };
        steps.into_iter().enumerate().filter(is_named).map(|(_, (stage, step, _))| (stage, step)).collect()
    }
    /// The same as a set, for many queries.
    pub fn preflight_set(&self) -> PreflightSet<'_> {
        PreflightSet(self.preflight_checks().into_iter().map(|s| s.instance.as_str()).collect())
    }
    /// The proofs that show which nodes are active before a failover: those of all nodes that may
    /// be contacted.
    pub fn role_proofs(&self) -> Vec<&Proof> {
        let all = self.proof.iter().chain(&self.undone);
        all.filter(|p| self.failover.is_some() && self.exclusive && self.lost_node() != Some(&p.node)).collect()
    }
    /// Describes the plan: `activate beta`, `failover from alpha to beta, unplanned`.
    pub fn describe(&self) -> String {
        describe(self.procedure.as_str(), self.source(), self.target.as_deref(), self.lost_node().is_some())
    }
}

/// Whether a step is a check that can refuse, and needs nothing that only the run finds out.
fn can_be_early(stage: &Stage, step: &Step) -> bool {
    let StepKind::Check(Check { looks, .. }) = &step.what else { return false };
    let is_known = |place: &Location| matches!(place, Location::Node(_) | Location::Here);
    step.on_failure != OnFailure::Continue
        && step.runtime_vars().is_empty()
        && step.when.iter().all(|when| when.command.wants.is_empty())
        && stage.preconditions().all(|(look, place, _)| look.command.wants.is_empty() && is_known(place))
        && looks.iter().all(|(place, _)| is_known(place))
}

/// Whether a check without `early` has the same answer while the source is active. An address is still on the source then, and
/// a condition may change when the source gives up.
fn is_early_by_default(stage: &Stage, step: &Step, from: &str) -> bool {
    let StepKind::Check(Check { looks, .. }) = &step.what else { return false };
    let concerns_source = |(place, look): &(Location, Look)| {
        look.kind.checks_address() || matches!(place, Location::Node(node) if node == from)
    };
    stage.preconditions().next().is_none() && step.when.is_none() && !looks.iter().any(concerns_source)
}
