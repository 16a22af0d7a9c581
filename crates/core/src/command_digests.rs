//! The digests of the commands of a stage and of a plan. A run's records name them, so that an answer counts only for what was shown.
//!
//! They are computed once, when planning. A stored plan keeps its own, and is verified by [`Plan::content_hash`].

use crate::digest;
use crate::plan::{Plan, Stage};
use std::collections::HashSet;

/// The digest of everything that nodes will see. The contents of the stages are covered by their own digests.
pub fn plan_digest(plan: &Plan) -> String {
    let stages: Vec<_> = plan.stages.iter().map(|s| (&s.id, &s.title, &s.gate, &s.digest)).collect();
    let roles = plan.failover.as_ref().map(|f| (&f.from, f.unplanned, f.instead.as_ref().map(|p| &p.digest)));
    digest::json(&(
        (plan.format, &plan.procedure, &plan.title, &plan.about, &plan.target, &plan.nodes),
        (&plan.env, &plan.functions, &plan.inputs, &plan.secrets, &plan.captures),
        (plan.exclusive, plan.activates, &plan.proof, &plan.closing, &plan.undone, &plan.paths, &plan.addresses),
        (&plan.reactivation, roles, &plan.fences, &plan.moving, &plan.alive, &plan.standby),
        stages,
    ))
}

/// The digest of everything that a gate allows: the checks of its stage, its steps, and the functions that they call.
pub fn stage_digest(plan: &Plan, stage: &Stage) -> String {
    let mut called = HashSet::new();
    stage.for_commands(|c| called.extend(&*c.functions));
    let functions = Vec::from_iter(plan.functions.iter().filter(|(name, _)| called.contains(name)));
    digest::json(&(&plan.env, functions, &stage.when, &stage.done, &stage.when_on, &stage.steps))
}
