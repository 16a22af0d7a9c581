//! The second list of the wizard: the procedures of the playbook, and the commands that no advice has named.

use super::command::ask_node;
use crate::cli::GlobalArgs;
use crate::load::LoadedFiles;
use crate::runner::preview::terminal;
use hawiz_control::Situation;
use hawiz_control::choices::{Action, Choice, set_up_all};
use hawiz_core::plan::{Plan, Procedure, StepKind, Undo};
use hawiz_core::problem::Fatal;
use hawiz_core::suggestion::SuggestedCommand as Command;
use hawiz_playbook::playbook::{self, Stage, canonical};

/// `None` if the operator goes back. The node of a procedure is empty, until [`complete`] asks for it.
pub(super) fn choose(
    common: &GlobalArgs,
    files: &LoadedFiles,
    situation: &Situation,
) -> Result<Option<Command>, Fatal> {
    let has = |procedure: Procedure| files.playbook.has(procedure);
    let own = |label: &str, cost: &str, words: &str| Choice {
        label: label.into(),
        cost: cost.into(),
        action: Action::Run(Command::Other(words.into())),
    };
    let mut choices = vec![own("Show all checks", "Changes nothing.", "status -v")];
    if files.playbook.has_failover() {
        choices.push(own("Would a failover work?", "Changes nothing.", "check failover"));
        choices.push(situation.choice("Move the service", Command::failover(situation.active_node(), None, false)));
        choices.push(situation.choice("If a node is lost", Command::failover(None, None, true)));
    }
    if situation.is_exclusive() {
        choices.push(own("Fail over and back", "Two short outages.", "drill --live"));
        choices
            .extend(has(Procedure::Setup).then(|| situation.choice("After a change of the site file", set_up_all())));
    }
    for name in names(files, situation) {
        let label = format!("{name}: {}", title(files, &name));
        let cost = files.trial_plan(&name).as_ref().map_or("Asks for the values that it needs.".into(), cost_of);
        choices.push(Choice {
            label,
            cost,
            action: Action::Run(Command::run(name.into(), "", files.site.part.as_ref().map(|part| part.name.as_str()))),
        });
    }
    let items = Vec::from_iter(choices.iter().map(|choice| (choice.label.clone(), choice.cost.clone())));
    Ok(match terminal(common)?.ask_choices("Which one?", &items).map(|at| choices.swap_remove(at).action) {
        Ok(Action::Run(command)) => Some(command),
        _ => None,
    })
}

/// Those that are a part of another one come last. In an exclusive system the advice names the parts that are of use.
fn names(files: &LoadedFiles, situation: &Situation) -> Vec<String> {
    let all = &files.playbook.procedures;
    let is_used = |name: &str| {
        all.iter()
            .flat_map(|(_, stages)| stages)
            .any(|stage| stage.use_.as_ref().is_some_and(|used| used.value == name))
    };
    let is_part = |name: &str| !matches!(name.into(), Procedure::Activate | Procedure::Deactivate) && is_used(name);
    let is_offered = |name: &&str| match Procedure::from(*name) {
        Procedure::Activate | Procedure::Deactivate | Procedure::Rejoin => true,
        Procedure::Setup => !situation.is_exclusive(),
        // `hawiz uninstall` takes the nodes in the right order.
        known @ (Procedure::Diagnose | Procedure::Uninstall) => !files.playbook.has_shipped(known),
        other => !other.is_reserved() && (!is_part(name) || !situation.is_exclusive()),
    };
    let mut names = Vec::from_iter(all.iter().map(|(name, _)| name.as_str()).filter(is_offered));
    names.sort_by_key(|name| is_part(name));
    names.into_iter().map(String::from).collect()
}

/// The title of its stage with the most steps.
fn title(files: &LoadedFiles, procedure: &str) -> String {
    let stages = files.playbook.procedure(procedure).unwrap_or_default().iter().rev();
    let weight = |stage: &&Stage| {
        (
            stage.steps.iter().filter(|step| !matches!(step.what, playbook::StepKind::Check(_))).count(),
            stage.steps.len(),
        )
    };
    let title = stages.max_by_key(weight).and_then(|stage| stage.stage.as_ref()).map_or("", |title| title.as_str());
    let piece = |(at, text): (usize, &str)| match text {
        _ if at % 2 == 0 => text.to_string(),
        "target" | "node" => "a node".into(),
        name => files.input_text(name).unwrap_or_else(|| "...".into()),
    };
    title.split(['{', '}']).enumerate().map(piece).collect()
}

fn cost_of(plan: &Plan) -> String {
    let changes = || plan.steps().filter(|step| step.is_change());
    let stops = changes().any(|step| matches!(&step.what, StepKind::Change(change) if change.kind.takes_away()));
    let is_final = changes().any(|step| matches!(step.undo(), Some(Undo::NoReturn(_))));
    match changes().count() {
        0 => "Changes nothing.".into(),
        count => format!(
            "Changes: up to {count}.{}{}",
            if stops { " Stops a service or an address." } else { "" },
            if is_final { " Not all can be undone." } else { "" }
        ),
    }
}

/// The arguments of a procedure's command, with the node and the values that it lacks. `None` if the operator goes back.
pub(super) fn complete(
    common: &GlobalArgs,
    files: &LoadedFiles,
    procedure: &str,
    node: Option<&String>,
) -> Result<Option<Vec<String>>, Fatal> {
    let is_command = matches!(procedure.into(), Procedure::Activate | Procedure::Deactivate | Procedure::Setup);
    let mut words = Vec::from_iter((!is_command).then_some("run").into_iter().chain([procedure]).map(String::from));
    let mut node = node.cloned();
    if node.is_none() && (is_command || files.missing_inputs(procedure, None).is_none()) {
        node = ask_node(common, files, "On which node?", None)?;
        if node.is_none() {
            return Ok(None);
        }
    }
    words.extend(node.iter().flat_map(|node| ["--on".to_string(), node.clone()]));
    if let Some(part) = files.site.part.as_ref().filter(|_| !is_command && common.only.is_none()) {
        words.extend(["--only".into(), part.name.clone()]);
    }
    for name in files.missing_inputs(procedure, node).unwrap_or_default() {
        let Some(input) = files.playbook.input(&name) else { continue };
        let prompt = if input.prompt.is_empty() { &name } else { &input.prompt };
        let parse = |text: &str| match text {
            "" => Err("a value is needed".to_string()),
            text => canonical(input, text).map_err(|(why, _)| why),
        };
        let Ok(value) = terminal(common)?.ask_line(prompt, None, parse) else { return Ok(None) };
        words.extend(["--set".into(), format!("{name}={value}")]);
    }
    Ok(Some(words))
}
