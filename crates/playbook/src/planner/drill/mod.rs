//! Makes the plan of `hawiz drill` from that of `activate`.
//!
//! Invariant: each command of the activation goes through the sandbox. A step that needs anything else is left out and listed.
//! Invariant: only `folders` and `copy` of `[drill]` run on the real standby.
//!
//! | module | task |
//! |---|---|
//! | `scripts` | compiles `[drill]` with the activation |
//! | `sandbox` | the program on the node, and the steps that make the sandbox |
//! | `activation` | moves the steps of `activate` into it |
//! | `clients` | does the same for the checks of the service |
//! | `application` | joins the drills of several systems |

mod activation;
mod application;
mod clients;
mod sandbox;
mod scripts;

pub use application::join;
pub use scripts::{check_table, version_plan};

use super::{FileIndexes, PlanRequest};
use crate::playbook::Playbook;
use crate::site::Site;
use hawiz_core::plan::drill::{Drill, SandboxDrill};
use hawiz_core::plan::{Plan, Procedure, plan_digest, stage_digest};
use hawiz_core::problem::Problems;
use hawiz_core::shell::StdinPart;
use std::collections::HashSet;
use std::time::Duration;

/// What a drill needs to know beside the files.
pub struct DrillRequest<'r> {
    /// The planned failover that it stands for.
    pub failover: &'r Plan,
    /// Whether the other nodes get an answer from the service now. If not, a firewall admits only clients.
    pub admits_nodes: bool,
    /// The address with which this machine reaches the standby.
    pub own_address: Option<String>,
    /// The standby's state directory.
    pub state: String,
    /// Tells this sandbox from a later one.
    pub token: String,
    pub limit: Duration,
    /// An earlier system of the application opens the sandbox.
    pub is_open: bool,
}

/// `req`: that of the standby's activation. The playbook must have `[drill]`.
pub fn make_plan(
    (pb, site): (&Playbook, &Site),
    req: &PlanRequest,
    drill: DrillRequest,
    files: FileIndexes,
    problems: &mut Problems,
) -> Option<Plan> {
    let (mut plan, scripts) = scripts::with_activation(pb, site, req, files, problems)?;
    let sandbox = sandbox::Sandbox::new(plan.target.clone()?, &drill, &scripts);
    let mut selection = activation::Selection::new(&sandbox, &pb.drill.as_ref()?.skip);
    let activation = selection.stages(&plan);
    let service = clients::stage(&mut plan, site, &drill, &mut selection);
    let first = sandbox.first_stages(&mut plan, &scripts, &clients::names(site, drill.failover));
    plan.stages = first.into_iter().chain(activation).chain(service).chain([sandbox.last_stage()]).collect();
    let not_exercised = selection.not_exercised(drill.failover);
    let mut plan = Plan {
        procedure: Procedure::Drill,
        drill: Some(Drill::Sandbox(SandboxDrill { not_exercised, ..SandboxDrill::default() })),
        // The sandbox is no second active node, because nobody reaches it.
        exclusive: false,
        activates: false,
        proof: Vec::new(),
        undone: None,
        data: None,
        reactivation: None,
        fences: Vec::new(),
        moving: Vec::new(),
        alive: Vec::new(),
        service: Vec::new(),
        guards: Vec::new(),
        facts: Vec::new(),
        paths: Vec::new(),
        addresses: Vec::new(),
        ..plan
    };
    finish(&mut plan);
    Some(plan)
}

fn finish(plan: &mut Plan) {
    drop_unused(plan);
    let digests: Vec<String> = plan.stages.iter().map(|stage| stage_digest(plan, stage)).collect();
    plan.stages.iter_mut().zip(digests).for_each(|(stage, digest)| stage.digest = digest);
    plan.digest = plan_digest(plan);
}

/// Nobody is asked for the secret of a step that is left out.
fn drop_unused(plan: &mut Plan) {
    let (mut functions, mut secrets) = (HashSet::new(), HashSet::new());
    plan.each_command(|command| {
        functions.extend(command.functions.iter().cloned());
        for part in command.stdin.iter().flat_map(|stdin| &stdin.0) {
            if let StdinPart::Secret(name) = part {
                secrets.insert(name.clone());
            }
        }
    });
    plan.functions.retain(|(name, _)| functions.contains(name));
    plan.secrets.retain(|secret| secrets.contains(&secret.name));
}
