//! The digests of commands, which c39c871 has introduced. Each release verifies a stored plan by them, so every plan has them. The
//! answers files of c39c871 and 6ea3ec7 name them too.
//!
//! Invariant: the same commands have the same digest in every version.

use super::release_6ea3ec7::{covered_text, is_covered, remove_flushes};
use crate::catalog::Deadlines;
use crate::digest;
use crate::plan::time_limits::{DEADLINE, patience};
use crate::plan::{self, Plan, StepKind, Undo};
use crate::shell::Value;
use std::collections::HashSet;

/// Whether the digests in a plan match its contents. `ways`: also compares the digest of the whole plan, which covers how nodes are
/// reached. Another control host may reach them in another way.
pub fn holds(plan: &Plan, ways: bool) -> bool {
    let stages = plan.stages.iter().all(|stage| stage.digest == stage_digest(plan, stage));
    let instead = plan.failover.as_ref().and_then(|f| f.instead.as_deref());
    stages && (!ways || plan.digest == plan_digest(plan)) && instead.is_none_or(|plan| holds(plan, ways))
}

/// The digest of everything that nodes will see. The contents of the stages are covered by their own digests.
pub fn plan_digest(plan: &Plan) -> String {
    let stages: Vec<_> = plan.stages.iter().map(|s| (&s.id, &s.title, &s.gate, &s.digest)).collect();
    let roles = plan.failover.as_ref().map(|f| (&f.from, f.unplanned, f.instead.as_ref().map(|p| &p.digest)));
    let usual = digest::json(&(
        (plan.format, &plan.procedure, &plan.title, &plan.about, &plan.target, &plan.nodes),
        (&plan.env, covered_functions(plan, |_| true), &plan.inputs, &plan.secrets, &plan.captures),
        (plan.exclusive, plan.activates, &plan.proof, &plan.closing, &plan.undone, &plan.paths, &plan.addresses),
        (&plan.reactivation, roles, &plan.fences, &plan.moving, &plan.alive),
        stages,
    ));
    // A playbook without `standby` has the digests of older versions.
    if plan.standby.is_empty() { usual } else { digest::json(&(usual, &plan.standby)) }
}

/// The digest of everything that a gate allows: the checks of its stage, its steps, and the functions that they call.
pub fn stage_digest(plan: &Plan, stage: &plan::Stage) -> String {
    let mut called = HashSet::new();
    stage.for_commands(|c| called.extend(&c.functions));
    let functions = covered_functions(plan, |name| called.contains(name));
    let mut steps = with_released_limits(&stage.steps);
    for step in &mut steps {
        let StepKind::Change(change) = &mut step.what else { continue };
        let undo = if let Undo::Run(command) = &mut change.undo { Some(command) } else { None };
        [&mut change.run].into_iter().chain(undo).for_each(remove_flushes);
    }
    digest::json(&(&plan.env, functions, &stage.when, &stage.done, &stage.when_on, steps))
}

fn covered_functions(plan: &Plan, is_called: impl Fn(&String) -> bool) -> Vec<(&String, Value)> {
    let covered = plan.functions.iter().filter(|(name, _)| is_called(name) && is_covered(name));
    covered.map(|(name, text)| (name, covered_text(text))).collect()
}

/// Returns the steps as a gate's digest covers them: with the limits of this release, so that its answers files stay valid. `off` had
/// 60 s, and the checks of each other change 30 s.
fn with_released_limits(steps: &[plan::Step]) -> Vec<plan::Step> {
    let once = |s: &plan::Step| match &s.what {
        StepKind::Check(_) => s.clone(),
        StepKind::Change(c) if c.kind.is_fence() => match s.deadline == Some(patience(c.run.stdin.as_ref())) {
            true => plan::Step { deadline: Some(DEADLINE), look_deadline: DEADLINE, ..s.clone() },
            false => s.clone(),
        },
        _ => plan::Step { look_deadline: Deadlines::default().look, ..s.clone() },
    };
    steps.iter().map(once).collect()
}
