//! The second list of the wizard: the procedures of the playbook, and the commands that no advice has named.

use crate::cli::GlobalArgs;
use crate::load::LoadedFiles;
use crate::runner::preview::terminal;
use hawiz_control::Situation;
use hawiz_control::advice::{Advice, set_up_all};
use hawiz_control::menu::{Action, Choice};
use hawiz_core::plan::{Plan, Procedure, StepKind, Undo};
use hawiz_core::problem::Fatal;
use hawiz_core::suggestion::SuggestedCommand as Command;
use hawiz_playbook::planner::FailoverRequest;

pub(super) const REMOVE_NODE: &str = "init --remove-node";

/// `None` if the operator goes back. The node of a procedure is empty, until [`super::arguments`] asks for it.
pub(super) fn choose(common: &GlobalArgs, files: &LoadedFiles, situation: &Situation) -> Result<Option<Action>, Fatal> {
    let open_failover = |purpose: &str, unplanned: bool| Choice {
        label: format!("{purpose}: fail over"),
        ..situation.choice(purpose, Command::failover(None, None, unplanned))
    };
    let own = |label: &str, cost: &str, words: &str| Choice {
        label: label.into(),
        cost: cost.into(),
        action: Action::Run(Command::Other(words.into())),
    };
    // A choice that the situation rules out keeps its place, so that the numbers of the others stay.
    let has_failover = files.playbook.has_failover();
    // The commands find the source themselves, if the playbook tells the roles.
    let is_checkable = has_failover && (situation.is_exclusive() || situation.has_roles);
    let planned = situation.planned_failover().filter(|_| has_failover);
    let ways = Vec::from_iter(
        situation.planned_failovers().into_iter().filter(|_| has_failover && situation.serving_members().len() < 2),
    );
    let without_target = ways.iter().find(|way| matches!(way.command, Command::Failover { to: None, .. }));
    let live_drill = |way: &Advice| {
        let Command::Failover { to, .. } = &way.command else { return None };
        let to = to.as_ref().map(|node| format!(" --to {node}")).unwrap_or_default();
        let (label, cost) = match situation.is_exclusive() {
            true => ("Fail over and back: live drill", "Two short outages."),
            false => ("Test the failover: live drill", "Moves the service. Clients may notice it."),
        };
        (is_checkable && way.refusal().is_none()).then(|| own(label, cost, &format!("drill --live{to}")))
    };
    let has_setup = situation.is_exclusive() && files.playbook.has(Procedure::Setup);
    let mut places = vec![
        Some(own("Show all checks", "Changes nothing.", "status -v")),
        is_checkable.then(|| own("Would a failover work?", "Changes nothing.", "check failover")),
        without_target
            .map(|way| situation.choice_of(way))
            .or((has_failover && ways.is_empty()).then(|| open_failover("Move the service", false))),
        has_failover.then(|| open_failover("If a node is lost", true)),
        planned.as_ref().and_then(live_drill),
        has_setup.then(|| situation.choice("After a change of the site file", set_up_all())),
        Some(own("Add a node to the site file", "Changes only that file.", "init --add-node")),
        Some(own("Delete a node from the site file", "It must not serve. Asks before each change.", REMOVE_NODE)),
    ];
    for (name, entry) in files.playbook.public_procedures() {
        let label = files.label(name, &entry.label);
        places.push(Some(Choice {
            label: if label.is_empty() { format!("Run {name}") } else { format!("{label}: {name}") },
            cost: files.trial_plan(name).as_ref().map_or("Asks for the values that it needs.".into(), cost_of),
            action: Action::Run(Command::run(name.into(), "", files.site.part.as_ref().map(|part| part.name.as_str()))),
        }));
    }
    let has_uninstall = files.playbook.has_shipped(Procedure::Uninstall);
    places.push(
        has_uninstall.then(|| own("Remove hawiz from the nodes: uninstall", "The service keeps running.", "uninstall")),
    );
    for (node, _) in files.site.nodes.iter() {
        let named =
            ways.iter().find(|way| matches!(&way.command, Command::Failover { to: Some(to), .. } if *to == node.value));
        let member = || to_member(files, situation, &planned.as_ref()?.command, node.as_str());
        places.push(named.map(|way| situation.choice_of(way)).or_else(member));
    }
    let (numbers, mut choices): (Vec<_>, Vec<_>) =
        (1..).zip(places).filter_map(|(number, it)| Some((number, it?))).unzip();
    let sentences = files.sentences();
    let items =
        Vec::from_iter(choices.iter().map(|it| (sentences.translate(&it.label), sentences.translate(&it.cost))));
    let chosen = terminal(common)?.ask_numbered(&sentences.translate("Which one?"), &items, &numbers, 0);
    Ok(chosen.ok().map(|at| choices.swap_remove(at).action))
}

/// The same failover with a named target, for a cluster that would otherwise choose one itself.
fn to_member(files: &LoadedFiles, situation: &Situation, failover: &Command, node: &str) -> Option<Choice> {
    let Command::Failover { from, to: None, attest, .. } = failover else { return None };
    situation.cluster.iter().find(|it| it.name == node && it.role.is_some() && from.as_deref() != Some(node))?;
    let (from, to) = (from.clone(), Some(node.to_string()));
    let request = FailoverRequest { from: from.clone(), to: to.clone(), unplanned: false };
    files.make_plan(Procedure::Failover, None, Some(request)).ok()?.target?;
    Some(situation.choice("Move the service", Command::Failover { from, to, unplanned: false, attest: attest.clone() }))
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
