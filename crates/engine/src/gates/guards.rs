//! Evaluates the guards of all changes before a run's first change, to find those that would be refused.
//!
//! A masked unit, or an address that is in use elsewhere, can be detected in advance. Detecting it in the middle of a
//! failover would cause downtime. Runs, dry runs and `check` share this code.
//!
//! Invariant: a change is not refused if it is done already, if it is skipped, or if an earlier
//! change of this run may remove the obstacle.
//! Invariant: a guard with an unknown result never refuses.

use crate::run::preview::PRECONDITION_DEADLINE;
use crate::run::reply::{LookRequest, LookResult};
use crate::{Context, EngineResult};
use hawiz_core::node_client::{LookCall, LookReply};
use hawiz_core::plan::{Location, Look, LookAnswer, LookPurpose, Plan, Stage, Step, StepKind, brings};
use hawiz_core::shell::ShellCommand;
use std::collections::{BTreeSet, HashMap};

/// The caller that asks the guards: a run, or an inspection.
pub(crate) trait GuardContext {
    type Stop;
    /// The node of a location, if it is known yet.
    fn node_of(&mut self, place: &Location) -> Option<String>;
    /// Whether all run-time values of the command are known.
    fn has_values(&self, command: &ShellCommand) -> bool;
    /// Whether the step has finished or has begun. `at`: its index in the plan.
    fn has_had_turn(&self, at: usize, step: &Step) -> bool;
    /// Takes looks in parallel. `None`: the look was not possible.
    fn take_looks(&mut self, requests: Vec<LookRequest>) -> Result<Vec<Option<LookResult>>, Self::Stop>;
}

/// A change that its guard would refuse.
pub(crate) struct Refusal<'p> {
    pub step: &'p Step,
    pub node: String,
    pub why: String,
    /// The guard could not tell. This is a warning, not a refusal.
    pub undecided: bool,
    pub result: LookResult,
}

impl Refusal<'_> {
    /// The message; the same in a run, a dry run and `check`.
    pub fn words(&self, title: &str) -> String {
        let Refusal { node, why, .. } = self;
        match self.undecided {
            true => format!("cannot tell whether `{title}` would be refused on {node}: {why}"),
            false => format!("`{title}` would be refused on {node}: {why}"),
        }
    }
}

/// The number of guards that were asked, and their refusals.
pub(crate) type GuardResults<'p> = (usize, Vec<Refusal<'p>>);

/// Asks the guards of all changes that are still to come.
pub(crate) fn refusals<'p, A: GuardContext>(plan: &'p Plan, context: &mut A) -> Result<GuardResults<'p>, A::Stop> {
    let guards: HashMap<&str, &Look> = plan.guards.iter().map(|g| (g.step.as_str(), &g.look)).collect();
    let steps: Vec<(&Stage, &Step)> =
        plan.stages.iter().flat_map(|s| s.steps.iter().map(move |step| (s, step))).collect();
    let mut guarded = Vec::new();
    for (at, (_, step)) in steps.iter().enumerate() {
        let Some(look) = guards.get(step.instance.as_str()).filter(|_| step.early != Some(false)) else { continue };
        if context.has_had_turn(at, step) || !context.has_values(&look.command) {
            continue;
        }
        guarded.extend(context.node_of(&step.place).map(|node| (at, node, *look)));
    }
    let request = |at: usize, node: &str, look: &'p Look, purpose| {
        let step = steps[at].1;
        let (title, node) = (step.title.render(), node.to_string());
        LookRequest { id: &step.instance, title, deadline: step.look_deadline, node, look, purpose }
    };
    let guard_count = guarded.len();
    let requests = guarded.iter().map(|(at, node, look)| request(*at, node, look, LookPurpose::Check)).collect();
    let results = context.take_looks(requests)?;
    let with_result = |((at, node, _), result): ((usize, String, &Look), Option<LookResult>)| Some((at, node, result?));
    let doubts: Vec<(usize, String, LookResult)> = guarded
        .into_iter()
        .zip(results)
        .filter_map(with_result)
        .filter(|(_, _, result)| result.answer != LookAnswer::Yes)
        .collect();
    if doubts.is_empty() {
        return Ok((guard_count, Vec::new()));
    }
    // Only a refusal makes it necessary to know which changes are still to be made: the refused
    // ones, and earlier ones that may help.
    let mut helped: Vec<Vec<usize>> = Vec::new();
    for (at, node, result) in &doubts {
        let mut helps = Vec::new();
        for (before, (_, earlier)) in steps[..*at].iter().enumerate().filter(|(_, (_, s))| s.is_change()) {
            let there = context.node_of(&earlier.place).is_none_or(|there| there == *node || there == "here");
            if !there || context.has_had_turn(before, earlier) {
                continue;
            }
            let missing = result.answer == LookAnswer::Unsettled && brings(earlier, steps[*at].1);
            if missing || plan.prepares(earlier, steps[*at].1) {
                helps.push(before);
            }
        }
        helped.push(helps);
    }
    let of_interest: BTreeSet<usize> = doubts.iter().map(|d| d.0).chain(helped.iter().flatten().copied()).collect();
    let idle = inactive_changes(&steps, &of_interest, context)?;
    let mut out = Vec::new();
    for ((at, node, result), helps) in doubts.into_iter().zip(helped) {
        if idle.contains(&at) || helps.iter().any(|help| !idle.contains(help)) {
            continue;
        }
        let undecided = result.answer == LookAnswer::CouldNotLook;
        let output = result.reply.out.to_display();
        // A guard prints its reason to standard output.
        let output = output.lines().map(str::trim).find(|l| l.contains(char::is_alphanumeric)).filter(|_| !undecided);
        let why = output.map_or_else(|| result.summary(), String::from);
        out.push(Refusal { step: steps[at].1, node, why, undecided, result });
    }
    Ok((guard_count, out))
}

/// Whether a step would be skipped now, by its condition or by those of its stage.
pub(crate) fn is_unneeded<A: GuardContext>(plan: &Plan, step: &Step, context: &mut A) -> Result<bool, A::Stop> {
    let stage = plan.stages.iter().find(|stage| stage.steps.iter().any(|s| s.instance == step.instance));
    let Some(stage) = stage.filter(|s| step.when.is_some() || s.preconditions().next().is_some()) else {
        return Ok(false);
    };
    Ok(!inactive_changes(&[(stage, step)], &BTreeSet::from([0]), context)?.is_empty())
}

/// Which of these changes would not be made, because they are done already or their condition is
/// false.
fn inactive_changes<A: GuardContext>(
    steps: &[(&Stage, &Step)],
    which: &BTreeSet<usize>,
    context: &mut A,
) -> Result<BTreeSet<usize>, A::Stop> {
    let (mut requests, mut of) = (Vec::new(), Vec::new());
    for at in which {
        let (stage, step) = steps[*at];
        let done = match &step.what {
            StepKind::Change(c) => c.done.as_ref(),
            StepKind::Manual(m) => m.done.as_ref(),
            StepKind::Check(_) => None,
        };
        let step_looks = step.when.iter().map(|l| (l, LookPurpose::When)).chain(done.map(|l| (l, LookPurpose::Before)));
        let step_looks = step_looks.map(|(look, purpose)| (look, &step.place, purpose, step.look_deadline));
        let looks = stage
            .preconditions()
            .map(|(look, place, purpose)| (look, place, purpose, PRECONDITION_DEADLINE))
            .chain(step_looks);
        for (look, place, purpose, deadline) in looks {
            let Some(node) = context.node_of(place).filter(|_| context.has_values(&look.command)) else { continue };
            requests.push(LookRequest {
                id: &step.instance,
                title: step.title.render(),
                deadline,
                node,
                look,
                purpose,
            });
            of.push((*at, purpose));
        }
    }
    let results = context.take_looks(requests)?;
    let if_inactive = |((at, purpose), result): ((usize, LookPurpose), Option<LookResult>)| {
        let inactive_answer = if purpose == LookPurpose::When { LookAnswer::No } else { LookAnswer::Yes };
        (result?.answer == inactive_answer).then_some(at)
    };
    Ok(of.into_iter().zip(results).filter_map(if_inactive).collect())
}

impl GuardContext for Context<'_, '_> {
    type Stop = crate::Halt;
    fn node_of(&mut self, place: &Location) -> Option<String> {
        self.run.resolve_location(place)
    }
    fn has_values(&self, command: &ShellCommand) -> bool {
        command.wants.iter().all(|want| self.run.runtime_value(&want.key).is_some())
    }
    fn has_had_turn(&self, at: usize, step: &Step) -> bool {
        self.run.is_finished(at, step) || self.run.state.was_tried(step)
    }
    /// These looks are not recorded. Refusals are reported as messages.
    fn take_looks(&mut self, requests: Vec<LookRequest>) -> EngineResult<Vec<Option<LookResult>>> {
        let sent = |w: &LookRequest| self.run.prepare_command(&w.node, &w.look.command, None).ok();
        let sent: Vec<_> = requests.iter().map(sent).collect();
        let ask = |(w, sent): (&LookRequest, &Option<_>)| {
            let sent = Option::clone(sent)?;
            Some(LookCall { node: w.node.clone(), sent, deadline: w.deadline })
        };
        let asks: Vec<LookCall> = requests.iter().zip(&sent).filter_map(ask).collect();
        let mut replies = self.nodes.client.look_all(&asks).into_iter();
        let mut out = Vec::new();
        for (w, sent) in requests.into_iter().zip(sent) {
            out.push(sent.map(|_| {
                let reply = replies.next().expect("each call has a reply");
                let lost = |why| LookReply {
                    problem: Some(format!("cannot reach {}: {why}", w.node)),
                    ..LookReply::default()
                };
                let reply = reply.unwrap_or_else(|u| lost(u.why()));
                w.into_result(self.run.secrets.mask_reply(&reply), reply.out).0
            }));
        }
        Ok(out)
    }
}
