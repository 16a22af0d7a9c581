//! Joins the drills of the systems of an application: one sandbox has all copies, and activates them in their order.
//!
//! Invariant: each command keeps the functions, the environment and the secrets of its own system.

use super::sandbox::CHECK_STAGE;
use hawiz_core::plan::drill::{Drill, SANDBOX_STAGE, SERVICE_STAGE, SandboxDrill};
use hawiz_core::plan::{Plan, SecretSpec, Stage, Step, StepKind, Undo};
use hawiz_core::shell::{ShellCommand, StdinPart, Value, Word, environment};

/// `plans`: at least one. All but the first one are for a sandbox that is open.
pub fn join(mut plans: Vec<Plan>) -> Plan {
    let mut secrets = Vec::new();
    plans.iter_mut().for_each(|plan| separate(plan, &mut secrets));
    let (mut whole, mut sandbox) = (plans[plans.len() - 1].clone(), SandboxDrill::default());
    let earlier = Vec::from_iter(plans[..plans.len() - 1].iter().map(Plan::system_name));
    whole.title = format!("together with {}", earlier.join(", "));
    // Each plan begins with its check and its sandbox, and ends with the check of the ports.
    let (mut check, mut opening) = (plans[0].stages[0].clone(), plans[0].stages[1].clone());
    let (ports, mut service, mut activation) = (whole.stages.pop(), None::<Stage>, Vec::new());
    (check.steps, opening.steps, whole.functions, whole.descriptions, whole.captures) = Default::default();
    for plan in plans {
        let system = plan.system_name().to_string();
        let named = |text: &String| format!("{system}: {text}");
        if let Some(own) = plan.sandbox() {
            sandbox.not_exercised.retain(|known| !own.not_exercised.contains(known));
            sandbox.not_exercised.extend(own.not_exercised.iter().cloned());
        }
        let count = plan.stages.len() - 1;
        for stage in plan.stages.into_iter().take(count) {
            match (stage.id.as_str(), &mut service) {
                (CHECK_STAGE, _) => check.steps.extend(stage.steps),
                (SANDBOX_STAGE, _) => {
                    opening.decisions += &stage.decisions;
                    opening.steps.extend(stage.steps);
                }
                (SERVICE_STAGE, Some(known)) => known.steps.extend(stage.steps),
                (SERVICE_STAGE, None) => service = Some(stage),
                _ => {
                    activation.push(Stage { id: format!("{system}/{}", stage.id), title: named(&stage.title), ..stage })
                }
            }
        }
        whole.functions.extend(plan.functions);
        whole.descriptions.extend(plan.descriptions);
        whole.captures.extend(plan.captures);
        whole.objects.extend(plan.objects);
        whole.short_forms.extend(plan.short_forms);
        whole.short_commands.extend(plan.short_commands);
    }
    // The copies are bound into the sandbox when it is made.
    opening.steps.sort_by_key(|step| !is_about_data(step));
    whole.stages = [check, opening].into_iter().chain(activation).chain(service).chain(ports).collect();
    (whole.secrets, whole.drill) = (secrets, Some(Drill::Sandbox(sandbox)));
    super::finish(&mut whole);
    whole
}

fn is_about_data(step: &Step) -> bool {
    step.id.strip_prefix(SANDBOX_STAGE).is_some_and(|id| ["/open", "/copy"].contains(&id))
}

/// Puts the name of the system in front of each name that another system may have too. Adds its secrets to `all`.
fn separate(plan: &mut Plan, all: &mut Vec<SecretSpec>) {
    let system = plan.system_name().to_string();
    let (function, instance) = (|name: &str| format!("{system}:{name}"), |name: &str| format!("{system}/{name}"));
    let mut renamed = Vec::new();
    for mut secret in plan.secrets.drain(..) {
        if all.iter().any(|known| known.name == secret.name && *known != secret) {
            let name = format!("{}_{}", system.replace('-', "_"), secret.name);
            renamed.push((std::mem::replace(&mut secret.name, name.clone()), name));
        }
        all.extend((!all.contains(&secret)).then_some(secret));
    }
    plan.functions.insert(0, (String::new(), Value(environment(&std::mem::take(&mut plan.env)))));
    plan.functions.iter_mut().for_each(|(name, _)| *name = function(name));
    let own = |command: &mut ShellCommand| {
        command.functions = command.functions.iter().map(|name| function(name)).chain([function("")]).collect();
        for part in command.stdin.iter_mut().flat_map(|stdin| &mut stdin.0) {
            if let StdinPart::Secret(name) = part
                && let Some((_, new)) = renamed.iter().find(|(old, _)| old == name)
            {
                name.clone_from(new);
            }
        }
    };
    for stage in &mut plan.stages {
        stage.when.iter_mut().chain(&mut stage.done).for_each(|look| own(&mut look.command));
        for step in &mut stage.steps {
            if is_about_data(step) && !step.temporary {
                step.title = Word::literal(format!("{} of {system}", step.title.render()));
            } else if stage.id == CHECK_STAGE {
                step.title = Word::literal(format!("{} with {system}", step.title.render()));
            }
            step.instance = instance(&step.instance);
            commands(step).into_iter().for_each(own);
        }
    }
    plan.captures.iter_mut().for_each(|(_, step)| *step = instance(step));
    plan.objects = std::mem::take(&mut plan.objects).into_iter().map(|(step, it)| (instance(&step), it)).collect();
    plan.short_forms =
        std::mem::take(&mut plan.short_forms).into_iter().map(|(step, it)| (instance(&step), it)).collect();
    plan.short_commands =
        std::mem::take(&mut plan.short_commands).into_iter().map(|(step, it)| (instance(&step), it)).collect();
}

fn commands(step: &mut Step) -> Vec<&mut ShellCommand> {
    let mut all = Vec::from_iter(step.when.iter_mut().map(|look| &mut look.command));
    match &mut step.what {
        StepKind::Check(check) => all.extend(check.looks.iter_mut().map(|(_, look)| &mut look.command)),
        StepKind::Change(change) => {
            let looks = change.done.iter_mut().chain(&mut change.verify).chain(&mut change.unused);
            all.extend(looks.map(|look| &mut look.command).chain([&mut change.run]));
            all.extend(if let Undo::Run(undo) = &mut change.undo { Some(undo) } else { None });
        }
        // A sandbox has none.
        StepKind::Manual(_) => {}
    }
    all
}
