//! Decides whether a node may be promoted, by comparing the replication positions of the nodes. A run and a dry run
//! share this code.
//!
//! [`Promotion::judge`] chooses which pairs of nodes to compare, depending on the state of the source. [`super::rules`]
//! then decides each pair.
//!
//! Invariant: there is a finding for every node that has, or may have, writes that the target lacks.
//! Invariant: a known data loss refuses the promotion, unless it was reported before the operator confirmed the run.
//! Invariant: if the source has been a primary during this run, confirming a gate never accepts the loss of its writes.

use super::finding::{describe, describe_shrinking};
use super::rules::{Pair, Ruling, rule_for};
use super::{DataComparison, Finding, NodeData, Position, Relation, Role};
use crate::plan::Plan;
use crate::records::system_record::SystemRecord;
use crate::suggestion::SuggestedCommand;

/// The point in a run at which the positions are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// The operator will read the result, and can still decline.
    BeforeQuestion,
    AfterQuestion,
    BeforePromotion,
    BeforeRollback,
}

/// The context of a promotion: everything that the decision needs except the nodes' current probe results.
pub struct Promotion<'a> {
    pub plan: &'a Plan,
    pub target: &'a str,
    pub moment: Moment,
    pub record: &'a SystemRecord,
    /// The comparisons that this run has made so far, oldest first.
    pub earlier: &'a [DataComparison],
    /// The source has failed the checks of `inactive`, and the run has not begun to stop it.
    pub is_source_active: bool,
    /// This run has already attempted the promotion, so the data check passed at that time.
    pub was_begun: bool,
}

impl Promotion<'_> {
    /// The source of a planned failover.
    pub fn source(&self) -> Option<&str> {
        self.plan.source().filter(|source| self.plan.is_source(source))
    }

    /// The last primary, which should have the newest data: the failover's source, or else the last active node in the
    /// system record.
    pub fn last(&self) -> Option<&str> {
        self.plan.source().or(self.record.last_active()).filter(|node| self.plan.node(node).is_some())
    }

    /// Whether an earlier comparison in this run saw the source as a primary.
    pub fn has_source_served(&self) -> bool {
        self.earlier.iter().filter_map(|then| then.of(self.source()?)).any(|source| source.is(Role::Primary))
    }

    /// Returns the data losses that the promotion would or might cause. `all` holds the probe results of the nodes that
    /// answered.
    pub fn judge(&self, all: &[NodeData]) -> Vec<Finding> {
        let of = |node: &str| all.iter().find(|data| data.node == node);
        let silent = |node: &str| NodeData::unknown(node, "it does not answer".into());
        let target = &of(self.target).cloned().unwrap_or_else(|| silent(self.target));
        let others = Vec::from_iter(all.iter().filter(|data| data.node != self.target));
        match (self.source().and_then(of), self.source()) {
            (Some(source), _) if source.is(Role::Primary) => self.while_source_serves(target, source, &others),
            // The other nodes were already compared with the source before it was stopped.
            (Some(source), _) if self.has_source_served() => {
                Vec::from_iter(self.of_node(target, source).or_else(|| self.of_shrunk_source(target, source)))
            }
            (None, Some(source)) if self.has_source_served() && !self.was_begun => {
                Vec::from_iter(self.of_node(target, &silent(source)))
            }
            (source, _) => self.without_primary(target, source, &others),
        }
    }

    /// The source is still the primary. The target will receive all its writes, so the other nodes are compared with
    /// the source.
    fn while_source_serves(&self, target: &NodeData, source: &NodeData, others: &[&NodeData]) -> Vec<Finding> {
        let third_nodes = others.iter().filter(|data| data.node != source.node);
        let of_third_nodes = third_nodes.filter_map(|other| self.of_node(source, other));
        self.of_serving_source(target, source).into_iter().chain(of_third_nodes).collect()
    }

    /// There is no primary, so every node is compared with the target. This applies to `activate`, to an unplanned
    /// failover, and to a failover whose source crashed before the run.
    fn without_primary(&self, target: &NodeData, source: Option<&NodeData>, others: &[&NodeData]) -> Vec<Finding> {
        let mut findings = Vec::from_iter(others.iter().filter_map(|other| self.of_node(target, other)));
        // A crashed server may have acknowledged writes that are not in its files.
        let dead = source.filter(|source| source.is(Role::Down)).map(|source| source.node.as_str());
        let absent = self.last().filter(|last| *last != self.target && others.iter().all(|data| data.node != *last));
        let unnamed = absent.or(dead).filter(|node| findings.iter().all(|finding| finding.node != *node));
        findings.extend(unnamed.map(|node| self.unmeasured_loss(node, target)));
        if findings.iter().all(|finding| Some(finding.node.as_str()) != self.last()) {
            findings.extend(self.loss_since_last_primary(target));
        }
        findings.extend(self.loss_on_target(target));
        findings
    }

    /// Refuses if the source reports a lower position after its stop than before. That position does not cover its last
    /// writes, so reaching it proves nothing about the target.
    fn of_shrunk_source(&self, target: &NodeData, source: &NodeData) -> Option<Finding> {
        let then = self.earlier.iter().rev().filter(|then| then.accepted).find_map(|then| then.of(&source.node))?;
        let was_proven = !then.is(Role::Primary) && target.position.relation_to(&then.position).has_all();
        let text = format!(
            "the position of {} is lower than before its stop (then: {}; now: {}), so nothing proves that {} has its last writes",
            source.node, then.position, source.position, self.target
        );
        let has_shrunk = source.position.relation_to(&then.position) == Relation::Behind;
        (has_shrunk && !was_proven && !self.was_begun).then(|| Finding::refusal(&source.node, text))
    }

    /// Returns a message if `node` is ahead of the last primary, `last`, for no known reason. Either `node` has
    /// accepted writes itself, or the primary has lost some.
    fn doubt_about_lead(&self, node: &NodeData, last: &NodeData) -> Option<String> {
        // After a crash, the primary's files may lack writes that it had already sent to a standby.
        let is_unexplained = match self.position_at_deactivation() {
            Some(had) => node.position.is_beyond(had),
            None => node.role.is_none() && node.position.is_beyond(&last.position),
        };
        let (ahead, former) = (&node.node, &last.node);
        // A current or replaced primary is known to have accepted writes, which explains its lead.
        let has_served = node.is(Role::Primary) || self.is_replaced(node);
        (is_unexplained && !has_served && self.last() == Some(former) && !self.was_begun).then(|| {
            format!(
                "cannot tell which node has the right data: {ahead} is ahead of {former}, which was active last \
                 ({former}: {}; {ahead}: {}). Either {ahead} has taken writes itself, or {former} has lost some",
                last.position, node.position
            )
        })
    }

    fn position_at_deactivation(&self) -> Option<&Position> {
        self.record.former.as_ref().filter(|former| self.last() == Some(&former.node))?.position.as_ref()
    }

    /// For `activate`: reports writes that the last primary had when it was deactivated and that the target may lack.
    /// The recorded position is used, because a crash since then may have removed writes from that node's own files.
    fn loss_since_last_primary(&self, target: &NodeData) -> Option<Finding> {
        let last = self.last().filter(|_| self.plan.source().is_none() && !target.is(Role::Primary))?;
        let Some(had) = self.position_at_deactivation() else {
            return (last != self.target).then(|| self.unmeasured_loss(last, target));
        };
        let relation = target.position.relation_to(had);
        let lacks = if relation.lacks_writes() { "lacks" } else { "may lack" };
        let text = format!(
            "{} {lacks} writes that {last} had when it was deactivated (then: {had}; now: {}); any such write is lost. {}",
            self.target,
            target.position,
            target.describe_age()
        );
        (had.is_exact() && !relation.has_all()).then(|| Finding::stated(last, text))
    }

    /// Refuses if the target has lost writes since the last accepted comparison, for example by restarting from older
    /// files. The operator agreed to the data that it had then.
    fn loss_on_target(&self, target: &NodeData) -> Option<Finding> {
        let then = self.earlier.iter().rev().filter(|then| then.accepted).find_map(|then| then.of(self.target))?;
        let is_replaced = self.was_begun || self.plan.handover_steps().any(|step| step.is_change());
        let is_comparable = then.is(Role::Standby) && !then.position.is_unknown() && !is_replaced;
        (is_comparable && !target.position.relation_to(&then.position).has_all())
            .then(|| Finding::refusal(self.target, describe_shrinking(then, target)))
    }

    /// Reports the possible data loss for a node whose final position cannot be read.
    pub fn unmeasured_loss(&self, node: &str, target: &NodeData) -> Finding {
        let loss = format!("has acknowledged and {} has not received is lost. {}", self.target, target.describe_age());
        let text = match self.plan.source() {
            Some(_) => format!("any write that {node} {loss}"),
            None => format!("{node} was active last (run {}). Any write that it {loss}", self.record.run),
        };
        Finding::stated(node, text)
    }

    /// Whether later steps of this failover may still transfer the source's remaining writes to the target.
    fn awaits_handover(&self) -> bool {
        let copies = || self.plan.handover_steps().any(|step| step.is_change());
        self.moment != Moment::BeforePromotion && (self.has_source_served() && !self.is_source_active || copies())
    }

    /// Compares the target with a source that is still the primary.
    fn of_serving_source(&self, target: &NodeData, source: &NodeData) -> Option<Finding> {
        let (from, to, relation) = (&source.node, self.target, target.position.relation_to(&source.position));
        if self.moment == Moment::BeforePromotion {
            return Some(Finding::refusal(from, format!("the probe says that {from} is still a primary")));
        }
        // A shipped playbook checks the replication lag itself, and has steps that reconnect a standby.
        let has_own_checks = self.plan.data.as_ref().is_some_and(|data| data.standby.is_empty());
        if relation.has_all() || has_own_checks || relation == Relation::Behind && self.awaits_handover() {
            return None;
        }
        let is_gone = source.oldest.as_ref().is_some_and(|oldest| target.position.relation_to(oldest).lacks_writes());
        let obstacle = is_gone.then(|| format!("{from} no longer has the log that {to} needs")).or(target.link_fault());
        let text =
            describe(target, source, relation) + &obstacle.as_ref().map_or(String::new(), |it| format!("; {it}"));
        let may_arrive = relation == Relation::Behind && obstacle.is_none();
        let refuses = !self.earlier.iter().any(|then| then.accepted && then.refusals().any(|it| it.node == *from));
        Some(Finding { relation: Some(relation), may_arrive, refuses, ..Finding::stated(from, text) })
    }

    /// Applies the rules to one pair of nodes. `keeper` is the node whose data the service will use; the finding is
    /// about writes that only `other` has.
    fn of_node(&self, keeper: &NodeData, other: &NodeData) -> Option<Finding> {
        let (node, relation) = (other.node.as_str(), keeper.position.relation_to(&other.position));
        let doubt = match relation {
            Relation::Behind if !keeper.is(Role::Primary) => self.doubt_about_lead(other, keeper),
            Relation::Ahead => self.doubt_about_lead(keeper, other),
            _ => None,
        };
        let pair = Pair { is_lead_unexplained: doubt.is_some(), ..self.pair(keeper, other) };
        let ruling = rule_for(&pair).ruling;
        let needs_operator = ruling == Ruling::Asked && !self.was_accepted(keeper, other);
        let refuses = match ruling {
            Ruling::NothingLost => return None,
            Ruling::Stated => false,
            Ruling::Asked => needs_operator && !pair.is_before_question,
            Ruling::Refused => !self.was_accepted(keeper, other),
        };
        if let Some(text) = doubt {
            return Some(Finding { relation: Some(Relation::Unknown), refuses, ..Finding::stated(node, text) });
        }
        if relation.has_all() {
            let text = format!(
                "{} was off when another node took over, and has not rejoined. So its position does not prove that it has the \
                 writes of {node}",
                keeper.node
            );
            return refuses.then(|| Finding::refusal(node, text));
        }
        let mut text = describe(keeper, other, relation);
        if relation.lacks_writes() {
            text += if refuses || needs_operator { ", and that would be lost" } else { ", and that is lost" };
        } else if pair.other_was_active_last && !refuses {
            text += "; any such write is lost";
        }
        if !keeper.is(Role::Primary) {
            text += &format!(". {}", keeper.describe_age());
        }
        let has_choice = relation == Relation::Behind && !keeper.is(Role::Primary) && !self.has_source_served();
        let remedy = ((refuses || needs_operator) && has_choice).then(|| self.command_for(other));
        let is_receiving = keeper.link_fault().is_none() && !keeper.is(Role::Down) && !keeper.is(Role::Primary);
        let is_sending = pair.other_was_active_last && (!other.is(Role::Down) || self.has_source_served());
        let may_arrive = relation == Relation::Behind && is_receiving && is_sending;
        Some(Finding { node: node.into(), text, relation: Some(relation), refuses, needs_operator, may_arrive, remedy })
    }

    fn pair(&self, keeper: &NodeData, other: &NodeData) -> Pair {
        let is_source = self.source() == Some(&other.node);
        Pair {
            relation: keeper.position.relation_to(&other.position),
            is_before_question: self.moment == Moment::BeforeQuestion,
            is_lead_unexplained: false,
            keeper_is_primary: keeper.is(Role::Primary),
            keeper_was_active_last: self.last() == Some(&keeper.node),
            keeper_was_replaced: self.is_replaced(keeper),
            keeper_is_empty: keeper.position.is_empty(),
            keeper_has_no_position: keeper.position.is_unknown(),
            keeper_has_later_history: keeper.position.has_superseded(&other.position),
            keeper_accepts: keeper.accept,
            other_is_source: is_source,
            other_has_served_in_this_run: is_source && self.has_source_served(),
            other_will_hand_over: is_source && self.awaits_handover(),
            other_was_active_last: self.last() == Some(&other.node),
            other_was_abandoned: self.is_abandoned(keeper, other),
            other_is_unreadable: other.is_unreadable(),
            other_accepts: other.accept,
        }
    }

    /// The command that promotes `other` instead of the target.
    fn command_for(&self, other: &NodeData) -> SuggestedCommand {
        let (lost, node) = (self.plan.lost_node(), other.node.clone());
        let mut attest = self.plan.off.clone();
        // If the target is the recorded active node, its server has crashed, but its host may still hold the service
        // address.
        let dead = self.record.active.as_deref().filter(|active| *active == self.target);
        match self.plan.source().or(dead) {
            Some(from) if from != node && !other.is(Role::Down) => SuggestedCommand::Failover {
                from: Some(from.into()),
                to: Some(node),
                unplanned: lost.is_some(),
                attest,
            },
            _ => {
                attest.extend(lost.map(String::from));
                SuggestedCommand::Activate { node, attest }
            }
        }
    }

    /// Whether another node took over while this one was off, and this one has not become a standby since.
    fn is_replaced(&self, data: &NodeData) -> bool {
        self.record.is_replaced(&data.node) && !data.is(Role::Standby)
    }

    /// Whether an earlier promotion already discarded the writes that only `other` has, so that they are no new loss.
    ///
    /// Three conditions must hold. `other` is no longer the primary (`is_past`). The keeper has forked from its history
    /// or, in a log without histories, `other` was replaced (`is_left`). And `other` is not a regular standby that may
    /// hold the correct data (`is_following`).
    fn is_abandoned(&self, keeper: &NodeData, other: &NodeData) -> bool {
        let is_past = self.last().map_or(keeper.is(Role::Primary), |last| last != other.node)
            || keeper.is(Role::Primary) && other.is(Role::Down);
        let is_left = match other.position.has_histories() {
            true => keeper.position.has_superseded(&other.position),
            false => self.is_replaced(other),
        };
        // A later history does not always come from a failover. If both nodes are standbys, the keeper may have
        // accepted writes by mistake. If the keeper is the last primary, it may have begun a new history by restarting
        // from older files.
        let has_restarted = keeper.is(Role::Primary)
            && keeper.node == self.target
            && self.last() == Some(self.target)
            && !self.was_begun;
        let is_following = other.is(Role::Standby)
            && (keeper.is(Role::Standby) || has_restarted)
            && !self.record.is_replaced(&other.node);
        is_past && is_left && !is_following
    }

    /// Whether the operator has accepted this loss, or a greater one.
    fn was_accepted(&self, keeper: &NodeData, other: &NodeData) -> bool {
        self.earlier.iter().filter(|then| then.accepted).any(|then| {
            let (Some(kept), Some(lost)) = (then.of(&keeper.node), then.of(&other.node)) else { return false };
            let was_named = !kept.position.relation_to(&lost.position).has_all()
                || self.is_replaced(kept)
                || self.doubt_about_lead(kept, lost).is_some();
            then.findings.iter().any(|finding| finding.node == other.node)
                && was_named
                && !lost.is(Role::Primary)
                && lost.position == other.position
                && (kept.position == keeper.position || keeper.position.relation_to(&kept.position).has_all())
        })
    }
}
