//! `hawiz check` for an application: the checks of each system that the command would concern, and one verdict.

use super::examine;
use crate::cli::{FailoverArgs, GlobalArgs, InputArgs, RunArgs, WaitArgs};
use crate::console::CommandResult;
use crate::load::application::Application;
use crate::runner::series::print_system;
use crate::runner::together::{Moves, plan_failover, plan_procedure};
use hawiz_core::plan::Procedure;
use hawiz_core::problem::Exit;

pub(in crate::commands) fn run(
    application: &Application,
    procedure: &str,
    roles: &FailoverArgs,
    inputs: &InputArgs,
    wait: WaitArgs,
    is_strict: bool,
) -> CommandResult {
    let args = RunArgs { set: application.inputs(inputs)?, dryrun: true, ..RunArgs::default() };
    let mut unready = Vec::new();
    let mut check = |common: &GlobalArgs, procedure: &str, roles: &FailoverArgs, inputs: &InputArgs| {
        let system = common.only.clone().unwrap_or_default();
        print_system(common, &system);
        examine(common, procedure, roles, inputs, wait, is_strict)
            .map(|is_ready| unready.extend((!is_ready).then_some(system)))
    };
    let moves = match Procedure::from(procedure) {
        Procedure::Failover => plan_failover(application, roles, &args)?,
        own @ (Procedure::Activate | Procedure::Deactivate) => plan_procedure(application, &own, &args)?,
        _ => {
            let systems = application.with_procedure(procedure, inputs.on.as_deref())?;
            systems.iter().try_for_each(|system| check(system.turn(), procedure, roles, &args.set))?;
            Moves::default()
        }
    };
    for share in &moves.shares {
        let (plan, to) = (&share.loaded.plan, share.loaded.plan.target.clone());
        let (roles, on) = match plan.source().filter(|_| plan.failover.is_some()) {
            Some(from) => (FailoverArgs { from: Some(from.into()), to, unplanned: plan.lost_node().is_some() }, None),
            None => (FailoverArgs::default(), to),
        };
        check(&share.common, plan.procedure.as_str(), &roles, &InputArgs { on, ..args.set.clone() })?;
    }
    let verdict = if unready.is_empty() { "ready".into() } else { format!("not ready: {}", unready.join(", ")) };
    super::print_lines(&application.common, moves.notes.iter().cloned().chain([verdict]));
    Ok(if unready.is_empty() { Exit::Ok } else { Exit::NotReady })
}
