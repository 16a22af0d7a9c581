//! Decides whether this control host may take over a run, using the replica of its journal on a node.
//!
//! Invariant: a run is never taken over while it holds the lock of a reachable node.
//! Invariant: the run keeps its original plan. But connection settings and local programs come from this control host's
//! site file, because the replica may have been tampered with.

use crate::resume::{Direction, finished_error, nothing_to_undo_error};
use hawiz_core::plan::{Connection, Location, Node, Plan, Step, StepKind};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::run_state::RunState;
use hawiz_core::shell::{ShellCommand, Stdin, StdinPart};
use hawiz_core::suggestion::{Hint, SuggestedCommand};

/// `locked`: the nodes that the run has locked, each with the holder. That hawiz may still be working.
pub fn refuse_if_locked(locked: &[(String, String)]) -> Result<(), Fatal> {
    let Some((first, _)) = locked.first() else { return Ok(()) };
    let holders: Vec<String> = locked.iter().map(|(node, holder)| format!("{node} is locked by {holder}")).collect();
    Err(Fatal::new(Exit::Locked, format!("the run may still be in progress: {}", holders.join("; ")))
        .hint(Hint::command("if you are sure that it has ended", SuggestedCommand::Unlock(first.clone()))))
}

pub fn refuse_if_finished(run: &str, plan: &Plan, state: &RunState, direction: Direction) -> Result<(), Fatal> {
    match direction {
        // The other systems of the run may not be finished.
        _ if plan.is_joint() => Ok(()),
        Direction::Run if !state.resumable() => Err(finished_error(run, state)),
        Direction::RollBack if state.steps_to_undo().is_empty() && !state.undoing && !state.refused() => {
            Err(nothing_to_undo_error(run))
        }
        _ => Ok(()),
    }
}

/// The plan's nodes, each with the connection that this machine's site file has. A node that the site
/// file does not have keeps the run's connection if that is plain SSH.
pub fn merge_nodes(plan: &Plan, site: Vec<Node>) -> Result<Vec<Node>, Fatal> {
    let mut nodes = Vec::new();
    for node in &plan.nodes {
        let in_site = site.iter().find(|n| n.name == node.name);
        nodes.push(match in_site {
            // The plan's commands hold the node's values, so these stay.
            Some(own) => Node {
                vars: node.vars.clone(),
                group: node.group.clone(),
                address: own.address.clone().or_else(|| node.address.clone()),
                ..own.clone()
            },
            None if node.how == Connection::Local => {
                return Err(Fatal::new(
                    Exit::Usage,
                    format!("the site file does not say how `{}` is reached from here", node.name),
                )
                .hint("the run was started on that node itself; give it an `address` or a `via` in the site file"));
            }
            // A replica may have been changed on its node. It must not start programs here or use passwords.
            None if node.how != Connection::Ssh || node.become_root.is_some() => {
                let text = format!("the site file does not have the node `{}` of this run", node.name);
                return Err(Fatal::new(Exit::Usage, text).hint(
                    "how it is reached from here is not taken from a copy: give it an `address` or a `via` in the site file",
                ));
            }
            None => node.clone(),
        });
    }
    Ok(nodes)
}

/// Replaces the connections and secret commands of a plan by those of this machine's site file.
pub fn use_own_connections(plan: &mut Plan, site: &[Node], secrets: &[(String, Vec<String>)]) -> Result<(), Fatal> {
    plan.nodes = merge_nodes(plan, site.to_vec())?;
    plan.here = plan.nodes.iter().find(|n| n.how == Connection::Local).map(|n| n.name.clone());
    for secret in &mut plan.secrets {
        secret.argv = secrets.iter().find(|(name, _)| *name == secret.name).map(|(_, argv)| argv.clone());
    }
    match plan.failover.as_mut().and_then(|f| f.instead.as_mut()) {
        Some(unplanned) => use_own_connections(unplanned, site, secrets),
        None => Ok(()),
    }
}

/// Refuses commands for this machine that its own playbook does not have: someone with access to a node could have written
/// them into the replica. `own` makes the same plan from the files of this machine.
pub fn check_local_commands(run: &str, plan: &Plan, own: impl FnOnce() -> Result<Plan, Fatal>) -> Result<(), Fatal> {
    if local_steps(plan).chain(local_steps(plan.in_force(true))).next().is_none() {
        return Ok(());
    }
    let differs = |own: Plan| difference(plan, &own).or_else(|| difference(plan.in_force(true), own.in_force(true)));
    let why = match own().map(differs) {
        Ok(None) => return Ok(()),
        Ok(Some(title)) => format!("`{title}` is not the same in the playbook of this host"),
        Err(error) => error.message,
    };
    let text = format!("run `{run}` has steps for this machine, and a copy's commands are not started here: {why}");
    Err(Fatal::new(Exit::Usage, text)
        .hint("use the hawiz and the playbook (--playbook FILE) of that run, or a host that is none of its nodes"))
}

/// All steps of a plan, with those of its proofs.
fn all_steps(plan: &Plan) -> impl Iterator<Item = &Step> {
    let proofs = plan.proof.iter().chain(&plan.closing).chain(&plan.undone).chain(&plan.standby).chain(&plan.alive);
    plan.steps().chain(proofs.flat_map(|p| &p.steps))
}

/// The steps that run commands on this machine.
pub fn local_steps(plan: &Plan) -> impl Iterator<Item = &Step> {
    let is_local = |place: &Location| match place {
        Location::Here => true,
        Location::Node(node) => plan.here.as_ref() == Some(node),
        // The role may be given to this machine.
        Location::Role(_) | Location::OneOf { .. } => plan.here.is_some(),
    };
    let has_local_look =
        move |s: &Step| matches!(&s.what, StepKind::Check(c) if c.looks.iter().any(|(place, _)| is_local(place)));
    all_steps(plan).filter(move |s| is_local(&s.place) || has_local_look(s))
}

/// A step with the passwords that the site file of `own` has as plain text. Older plans have them in the input of a fence agent.
fn spelt_out(step: &Step, own: &Plan) -> Step {
    let mut step = step.clone();
    let commands = match &mut step.what {
        StepKind::Change(change) => vec![&mut change.run],
        StepKind::Check(check) => check.looks.iter_mut().map(|(_, look)| &mut look.command).collect(),
        StepKind::Manual(_) => Vec::new(),
    };
    let value = |name: &String| own.secrets.iter().find(|secret| secret.name == *name)?.value.clone();
    let spell = |part: StdinPart| match &part {
        StdinPart::Secret(name) => value(name).map_or(part, StdinPart::Text),
        _ => part,
    };
    for stdin in commands.into_iter().filter_map(|command| command.stdin.as_mut()) {
        *stdin = Stdin::from_iter(stdin.0.drain(..).map(spell));
    }
    step
}

/// The title of the first step for this machine that the other plan does not have, with the same
/// functions. Returns `None` if there is none.
fn difference(plan: &Plan, own: &Plan) -> Option<String> {
    let body = |plan: &Plan, name: &String| plan.functions.iter().find(|(n, _)| n == name).map(|(_, b)| b.clone());
    let has_same_functions = |c: &ShellCommand| c.functions.iter().all(|name| body(plan, name) == body(own, name));
    let is_same = |step: &Step| {
        let is_equal = |other: &Step| other.instance == step.instance && spelt_out(other, own) == spelt_out(step, own);
        let mut same = plan.env == own.env && all_steps(own).any(is_equal) && plan.guard(step) == own.guard(step);
        step.for_commands(|c| same &= has_same_functions(c));
        plan.guard(step).into_iter().for_each(|look| same &= has_same_functions(&look.command));
        same
    };
    let step = local_steps(plan).find(|step| !is_same(step)).map(|step| step.title.render());
    let address_checks_differ = plan.here.is_some() && plan.here == plan.target && plan.moving != own.moving;
    step.or_else(|| address_checks_differ.then(|| "is another machine using the addresses".to_string()))
}
