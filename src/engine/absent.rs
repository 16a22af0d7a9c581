//! Nodes that do not answer, and whether the run can do without them.
//!
//! Invariant: a node that is not needed never keeps the service down. What is missing there becomes pending clean-up.
//! Invariant: this decides nothing about a proof. A silent node of an exclusive system must still be attested.

use super::{Engine, EngineResult};
use crate::node_client::PreparedCommand;
use crate::plan::{Step, StepKind};
use crate::records::event::Event;
use std::time::Duration;

/// A node that needs longer for an empty command counts as silent.
const ANSWER_TIME: Duration = Duration::from_secs(10);

impl Engine<'_> {
    /// Asks a node whether it is there. A node that has failed to answer is not asked again.
    pub(super) fn node_answers(&mut self, node: &str) -> EngineResult<bool> {
        if self.unreachable.contains(node) {
            return Ok(false);
        }
        let nothing = PreparedCommand { script: b":\n".to_vec(), ..PreparedCommand::default() };
        let why = match self.client.look(node, &nothing, ANSWER_TIME) {
            Ok(reply) if reply.code.is_some() => return Ok(true),
            Ok(reply) => reply.problem.unwrap_or_default(),
            Err(unreachable) => unreachable.why(),
        };
        self.unreachable.insert(node.into());
        self.record(Event::NodeUnreachable { node: node.into(), why: self.secrets.mask_text(&why) })?;
        Ok(false)
    }

    /// The nodes of a step, as far as they are known.
    pub(super) fn nodes_of(&self, step: &Step) -> Vec<String> {
        match &step.what {
            StepKind::Check(check) => {
                check.looks.iter().filter_map(|(place, _)| self.resolve_location(place)).collect()
            }
            StepKind::Change(_) | StepKind::Manual(_) => self.resolve_location(&step.place).into_iter().collect(),
        }
    }

    pub(super) fn is_attested(&self, node: &str) -> bool {
        self.options.attest.iter().any(|attested| attested == node) || self.peers.attested.contains_key(node)
    }

    /// Whether the run goes on without this step on this node, if the node does not answer.
    pub(super) fn can_do_without(&self, step: &Step, node: &str) -> bool {
        let plan = self.plan;
        if self.is_rollback {
            // Without its source, the rollback of a failover would only stop the target.
            return (step.if_reachable || self.is_attested(node)) && !plan.is_source(node);
        }
        if plan.target.as_deref() == Some(node) {
            return step.if_reachable && !plan.activates;
        }
        step.if_reachable || self.is_attested(node) && (!plan.is_source(node) || self.has_handed_over(node))
    }

    /// Whether the source has no step left before the target's last exclusive change. Otherwise the failover has become an
    /// unplanned one, which has other checks.
    fn has_handed_over(&self, source: &str) -> bool {
        let steps: Vec<&Step> = self.plan.steps().collect();
        let end = steps.iter().rposition(|step| step.exclusive).unwrap_or(steps.len());
        let is_left = |(at, step): (usize, &&Step)| {
            !step.if_reachable
                && !step.temporary
                && self.nodes_of(step).iter().any(|node| node == source)
                && !self.is_finished(at, step)
        };
        !steps[..end].iter().enumerate().any(is_left)
    }

    /// Whether the run must stop if this node does not answer.
    pub(super) fn needs_node(&self, node: &str) -> bool {
        let is_needed =
            |step: &Step| self.nodes_of(step).iter().any(|other| other == node) && !self.can_do_without(step, node);
        if self.is_rollback {
            return self.steps_to_undo().into_iter().any(is_needed);
        }
        let is_open = |at: usize, step: &Step| !self.state.has_changed_anything() || !self.is_finished(at, step);
        self.plan.target.as_deref() == Some(node)
            || self.plan.steps().enumerate().any(|(at, step)| is_open(at, step) && is_needed(step))
    }

    /// Why a step is left out: its nodes are known not to answer, and the run can do without them.
    pub(super) fn skip_if_unreachable(&self, step: &Step) -> Option<String> {
        let nodes = self.nodes_of(step);
        let is_absent = |node: &String| self.unreachable.contains(node) && self.can_do_without(step, node);
        (!nodes.is_empty() && nodes.iter().all(is_absent)).then(|| format!("{} cannot be reached", nodes.join(", ")))
    }

    /// The same after a failure of the step: asks its nodes first.
    pub(super) fn give_up_if_gone(&mut self, step: &Step) -> EngineResult<Option<String>> {
        for node in self.nodes_of(step) {
            if self.can_do_without(step, &node) && self.pending().is_none() {
                self.node_answers(&node)?;
            }
        }
        Ok(self.skip_if_unreachable(step))
    }
}
