//! The first batch of looks that an inspection sends to each node: all those that do not depend on another result.
//!
//! Invariant: the batch contains only looks that the inspection needs in any case. A result that is missing from it is
//! requested later.
//!
//! Batching saves round trips to distant nodes, and lets reachable nodes answer while hawiz waits for an unreachable
//! one to time out.

use super::{NodeState, masked};
use crate::run::preview;
use crate::{LookRequest, combine_checks, unit_names};
use hawiz_core::mask::Masker;
use hawiz_core::node_client::{LookCall, LookReply, NodeAnswers, NodeQuestions, PreparedCommand, Unreachable};
use hawiz_core::plan::{Location, Look, LookPurpose, Plan, Proof, Step, StepKind};
use hawiz_core::shell::Value;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// More looks are not sent at once. The node answers them one after the other anyway.
const MAX_LOOKS: usize = 100;

/// Makes the call for a look. Returns `None` if a value that it needs is not known.
pub(super) fn prepare(
    plan: &Plan,
    values: &BTreeMap<String, Value>,
    node: &str,
    look: &Look,
    deadline: Duration,
) -> Option<LookCall> {
    let value = |key: &str| plan.value(values, key);
    let names = unit_names(values, node, &look.command);
    let script = look.command.script(&plan.env, &plan.functions, value).ok()?;
    let input = look.command.input(value, &BTreeMap::new()).ok()?;
    let sent = PreparedCommand { script: [names, script].concat(), stdin: input.map(|(text, _)| text), secret: false };
    Some(LookCall { node: node.into(), sent, deadline })
}

/// The proofs that an inspection takes.
pub(super) fn proofs(plan: &Plan) -> Vec<&Proof> {
    if plan.failover.is_some() { plan.role_proofs() } else { plan.proof.iter().collect() }
}

/// The checks that the nodes are standbys. `rejoin` makes them at its end.
pub(super) fn standby_proofs(plan: &Plan) -> Vec<&Proof> {
    plan.standby.iter().filter(|_| plan.closing.is_none()).collect()
}

/// The looks of a proof, with their places.
fn proof_looks(proof: &Proof) -> impl Iterator<Item = (&Step, &Location, &Look)> {
    let checks = proof.steps.iter().filter_map(|step| match &step.what {
        StepKind::Check(check) => Some((step, check)),
        _ => None,
    });
    checks.flat_map(|(step, check)| check.looks.iter().map(move |(place, look)| (step, place, look)))
}

fn fixed_node(place: &Location) -> Option<&str> {
    match place {
        Location::Node(node) => Some(node),
        Location::Here => Some("here"),
        Location::Role(_) | Location::OneOf { .. } => None,
    }
}

/// The questions for these nodes.
pub(super) fn questions(
    plan: &Plan,
    nodes: &[String],
    (with_proofs, with_previews): (bool, bool),
    values: &BTreeMap<String, Value>,
) -> Vec<NodeQuestions> {
    let mut all: Vec<NodeQuestions> =
        nodes.iter().map(|node| NodeQuestions { node: node.clone(), looks: Vec::new() }).collect();
    let position: HashMap<&str, usize> = nodes.iter().enumerate().map(|(i, node)| (node.as_str(), i)).collect();
    let mut add = |place: &Location, look: &Look, deadline: Duration| {
        let Some((node, at)) = fixed_node(place).and_then(|node| Some((node, *position.get(node)?))) else { return };
        let looks = &mut all[at].looks;
        if looks.len() < MAX_LOOKS
            && let Some(call) = prepare(plan, values, node, look, deadline)
            && !looks.contains(&call)
        {
            looks.push(call);
        }
    };
    if with_proofs {
        proofs(plan)
            .into_iter()
            .chain(standby_proofs(plan))
            .flat_map(proof_looks)
            .for_each(|(step, place, look)| add(place, look, step.look_deadline));
    }
    let (early, mut may_be_preview) = (plan.preflight_set(), false);
    for stage in &plan.stages {
        // A look that is late and turns out to be no preview is asked for again.
        let limited = |look: &Look, deadline: Duration, may_be_preview: bool| {
            if may_be_preview && preview::is_bounded(plan, look) { deadline.min(preview::DEADLINE) } else { deadline }
        };
        // What follows a condition depends on its answer.
        if let Some((look, place, _)) = stage.preconditions().next() {
            let is_early = stage.steps.iter().any(|step| early.has(step));
            add(place, look, limited(look, preview::PRECONDITION_DEADLINE, may_be_preview && !is_early));
            may_be_preview |= stage.steps.iter().any(Step::is_change);
            continue;
        }
        for step in &stage.steps {
            let mut add = |place: &Location, look: &Look| {
                add(place, look, limited(look, step.look_deadline, may_be_preview && !early.has(step)))
            };
            match (&step.when, &step.what) {
                _ if step.is_change() && may_be_preview && !with_previews => {}
                (Some(when), _) => add(&step.place, when),
                (None, StepKind::Check(check)) => check.looks.iter().for_each(|(place, look)| add(place, look)),
                (None, _) => step.done().into_iter().for_each(|look| add(&step.place, look)),
            }
            may_be_preview |= step.is_change();
        }
    }
    all
}

type Reply = Result<LookReply, Unreachable>;

/// The answers that are there already, by node.
#[derive(Default)]
pub(super) struct KnownAnswers(HashMap<String, Vec<(LookCall, Reply)>>);

impl KnownAnswers {
    pub fn add(&mut self, asked: NodeQuestions, replies: Vec<Reply>) {
        let answers = asked.looks.into_iter().zip(replies);
        self.0.entry(asked.node).or_default().extend(answers);
    }
    pub fn get(&self, call: &LookCall) -> Option<Reply> {
        let had_less_time = |asked: &LookCall, reply: &Reply| {
            asked.deadline < call.deadline && reply.as_ref().is_ok_and(LookReply::is_late)
        };
        let mut answers = self.0.get(&call.node)?.iter();
        let (_, reply) = answers.find(|(asked, reply)| asked.sent == call.sent && !had_less_time(asked, reply))?;
        Some(reply.clone())
    }
}

/// The state of a node by its own answers alone.
pub(super) fn node_state(plan: &Plan, asked: &NodeQuestions, answers: &NodeAnswers, masker: &Masker) -> NodeState {
    if let Err(unreachable) = &answers.greeting {
        return NodeState::NoAnswer(unreachable.why());
    }
    let node = &asked.node;
    let Some(proof) = proofs(plan).into_iter().find(|proof| proof.node == *node) else { return NodeState::Answered };
    let mut results = Vec::new();
    for (step, place, look) in proof_looks(proof) {
        let (title, purpose) = (step.title.render(), LookPurpose::Proof);
        let call = prepare(plan, &BTreeMap::new(), node, look, step.look_deadline);
        let at = call.and_then(|call| asked.looks.iter().position(|l| l.sent == call.sent));
        // Other looks are taken later, or on other nodes.
        let Some(Ok(reply)) = at.filter(|_| fixed_node(place) == Some(node)).and_then(|at| answers.replies.get(at))
        else {
            return NodeState::Answered;
        };
        let (id, deadline) = (step.instance.as_str(), step.look_deadline);
        let request = LookRequest { id, title: title.clone(), deadline, node: node.clone(), look, purpose };
        results.push((title, Some(request.into_result(masked(reply, masker), reply.out.clone()).0)));
    }
    NodeState::Known(combine_checks(results))
}
