//! Checks each change of a plan independently to find those that are not in effect, such as the missing parts of a
//! `setup` or an activation.

use super::{InspectOptions, inspect_with};
use crate::run::lasting::History;
use hawiz_core::mask::Masker;
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{
    Check, Gate, Look, LookAnswer, LookPurpose, OnFailure, Plan, Procedure, ServiceAnswer, ServiceChecks, Stage, Step,
    StepKind, TrueOn, Undo,
};
use hawiz_core::records::comparison::Comparison;
use hawiz_core::records::event::LookTaken;
use hawiz_core::records::run_state::RunState;
use hawiz_core::shell::RuntimeVar;
use std::collections::BTreeSet;

/// A plan that has only these stages to inspect.
fn only(plan: &Plan, stages: Vec<Stage>) -> Plan {
    let (proof, standby, guards) = Default::default();
    let (closing, undone, failover) = (None, None, None);
    Plan { procedure: Procedure::Status, stages, proof, standby, guards, closing, undone, failover, ..plan.clone() }
}

fn looks_of(plan: &Plan, client: &mut dyn NodeClient, masker: Masker) -> Vec<LookTaken> {
    match plan.steps().next() {
        Some(_) => inspect_with(plan, client, InspectOptions { masker, ..InspectOptions::default() }).looks,
        None => Vec::new(),
    }
}

/// Runs the checks of the service once. `silent`: nodes that are not waited for again.
pub fn service_answer(
    plan: &Plan,
    checks: &ServiceChecks,
    silent: &[&String],
    client: &mut dyn NodeClient,
    masker: Masker,
) -> ServiceAnswer {
    checks.judge(&ask_once(plan, &checks.steps, silent, client, masker))
}

/// Runs these checks of a plan once, except on the silent nodes.
pub fn ask_once<'s>(
    plan: &Plan,
    steps: impl IntoIterator<Item = &'s Step>,
    silent: &[&String],
    client: &mut dyn NodeClient,
    masker: Masker,
) -> Vec<LookTaken> {
    let mut steps = Vec::from_iter(steps.into_iter().cloned());
    steps.retain_mut(|step| {
        let StepKind::Check(check) = &mut step.what else { return false };
        check
            .looks
            .retain(|(place, _)| !matches!(place, hawiz_core::plan::Location::Node(node) if silent.contains(&node)));
        check.looks.first().map(|(place, _)| step.place = place.clone()).is_some()
    });
    looks_of(&only(plan, vec![Stage::new("service", "", Gate::Open, steps)]), client, masker)
}

/// The look that shows the effect of a step. A check is its own.
fn effect(step: &Step) -> Option<&Look> {
    match &step.what {
        StepKind::Change(change) => change.done.as_ref().or(change.verify.first()),
        StepKind::Manual(manual) => manual.done.as_ref().or(manual.verify.as_ref()),
        StepKind::Check(check) => check.looks.first().map(|(_, look)| look),
    }
}

/// The id of the step that captures a value, and the name of the value. If several steps capture it, that step may not be in the plan.
fn origins(want: &RuntimeVar) -> [String; 2] {
    let name = want.key.split('@').next().and_then(|key| key.rsplit('.').next());
    [want.from.clone(), name.unwrap_or_default().into()]
}

/// The wanted steps as checks, with those that capture their values.
fn as_checks(plan: &Plan, wanted: &BTreeSet<&String>) -> Vec<Stage> {
    // From the last step to the first, so that the steps that capture a needed value are known.
    let mut needed: BTreeSet<String> = BTreeSet::new();
    let mut stages = plan.stages.clone();
    for stage in stages.iter_mut().rev() {
        let mut kept = Vec::new();
        for step in stage.steps.iter().rev() {
            let is_needed = needed.contains(&step.id) || step.capture.iter().any(|(name, _)| needed.contains(name));
            let Some(look) = effect(step).filter(|_| wanted.contains(&step.instance) || is_needed) else {
                continue;
            };
            let wants = look.command.wants.iter().chain(step.when.iter().flat_map(|when| &when.command.wants));
            needed.extend(wants.flat_map(origins));
            let looks = vec![(step.place.clone(), look.clone())];
            let check = Check { looks, true_on: TrueOn::All, role: None, same: false, comparison: None, lost: 0 };
            let what = if step.is_change() { StepKind::Check(check) } else { step.what.clone() };
            kept.insert(0, Step { what, on_failure: OnFailure::Continue, if_reachable: false, ..step.clone() });
        }
        if !kept.is_empty() {
            needed.extend(stage.preconditions().flat_map(|(look, ..)| &look.command.wants).flat_map(origins));
        }
        stage.steps = kept;
    }
    stages.retain(|stage| !stage.steps.is_empty());
    stages
}

/// The looks of the wanted steps that are not true. Steps whose effect a later one ends are left out.
fn missing(
    plan: &Plan,
    client: &mut dyn NodeClient,
    masker: Masker,
    is_wanted: impl Fn(&Step) -> bool,
) -> Vec<LookTaken> {
    let reversed = History { plan, state: &RunState::default() }.reversed_by(|_| true);
    let lasts = |step: &&Step| !step.temporary && !reversed.contains(&step.instance) && effect(step).is_some();
    let wanted: BTreeSet<&String> = plan.steps().filter(lasts).filter(|s| is_wanted(s)).map(|s| &s.instance).collect();
    let mut looks = looks_of(&only(plan, as_checks(plan, &wanted)), client, masker);
    // A condition has no answer at all if a value that it needs could not be captured.
    let is_decided = |step: &Step| {
        let mut answers = looks.iter().filter(|it| it.purpose == LookPurpose::When && it.step == step.instance);
        answers.clone().next().is_some() && answers.all(|it| matches!(it.answer, LookAnswer::Yes | LookAnswer::No))
    };
    let undecided = plan.steps().filter(|step| step.when.is_some() && !is_decided(step));
    let doubtful: BTreeSet<&String> = undecided.map(|step| &step.instance).collect();
    looks.retain(|look| {
        look.purpose == LookPurpose::Check && look.answer != LookAnswer::Yes && wanted.contains(&look.step)
    });
    // Such a step may not be needed at all.
    looks
        .iter_mut()
        .filter(|look| doubtful.contains(&look.step))
        .for_each(|look| look.answer = LookAnswer::CouldNotLook);
    looks
}

/// The parts of the service that the target of this activation lacks. `is_suspect`: one of its checks of `inactive` is
/// true, so that scripts count too which do not say that they start the service.
pub fn missing_parts(plan: &Plan, is_suspect: bool, client: &mut dyn NodeClient, masker: Masker) -> Vec<LookTaken> {
    let history = History { plan, state: &RunState::default() };
    let may_start = |step: &Step| {
        matches!(&step.what, StepKind::Change(c) if c.kind.is_script() && matches!(c.undo, Undo::Run(_)))
            && step.done().is_some_and(|done| !done.not)
    };
    let is_part = |step: &Step| {
        let is_required = step.done().is_some() && step.on_failure == OnFailure::Stop;
        is_required
            && history.node_of(&step.place) == plan.target
            && (history.provides_service(step) || is_suspect && may_start(step))
    };
    let mut looks = missing(plan, client, masker, is_part);
    looks.retain(|look| look.answer == LookAnswer::No);
    looks
}

/// Whether it is certain that a run of this plan would make none of the changes that count.
pub fn is_in_effect(plan: &Plan, counts: impl Fn(&Step) -> bool, client: &mut dyn NodeClient, masker: Masker) -> bool {
    let is_wanted = |step: &Step| step.is_change() && counts(step);
    plan.steps().filter(|step| is_wanted(step)).all(|step| step.done().is_some())
        && missing(plan, client, masker, is_wanted).is_empty()
}

/// Whether a check of a recorded run is true now. `state`: that of the run.
pub fn passes_now(plan: &Plan, check: &Step, state: &RunState, client: &mut dyn NodeClient, masker: Masker) -> bool {
    let plan = only(plan, vec![Stage::new("check", "", Gate::Open, vec![Step { when: None, ..check.clone() }])]);
    let options = InspectOptions { values: state.values.clone(), masker, ..InspectOptions::default() };
    inspect_with(&plan, client, options).verdicts == [LookAnswer::Yes]
}

/// What the target of this `setup` lacks. A `setup` may also start and stop the service; that is no part of what lasts.
pub fn missing_setup(plan: &Plan, is_active: bool, client: &mut dyn NodeClient, masker: Masker) -> Vec<LookTaken> {
    let history = History { plan, state: &RunState::default() };
    let stops = |step: &Step| matches!(&step.what, StepKind::Change(change) if change.kind.takes_away());
    let leaves_inactive =
        plan.steps().any(|step| stops(step) || step.done().is_some_and(|done| history.is_about_service(done)));
    let lasts = |step: &Step| match &step.what {
        _ if step.id.starts_with("activate/") || step.id.starts_with("deactivate/") => false,
        StepKind::Check(_) => effect(step).is_some_and(|look| look.kind.checks_installation()),
        StepKind::Change(change) if change.kind.concerns_boot() => true,
        _ => !(is_active && leaves_inactive || stops(step) || history.provides_service(step)),
    };
    missing(plan, client, masker, |step| step.on_failure != OnFailure::Continue && lasts(step))
}

/// Why these checks of a plan refuse it now. `steps`: their instances.
pub fn repeat_checks(
    plan: &Plan,
    steps: &BTreeSet<String>,
    client: &mut dyn NodeClient,
    masker: Masker,
) -> Vec<String> {
    let is_wanted = |step: &&Step| !step.is_change() && steps.contains(&step.instance);
    let mut stages = as_checks(plan, &plan.steps().filter(is_wanted).map(|step| &step.instance).collect());
    for step in stages.iter_mut().flat_map(|stage| &mut stage.steps).filter(|step| steps.contains(&step.instance)) {
        step.on_failure = OnFailure::Stop;
    }
    inspect_with(&only(plan, stages), client, InspectOptions { masker, ..InspectOptions::default() }).refused
}

/// The comparisons of facts in a plan, as they are now.
pub fn compare_facts(plan: &Plan, client: &mut dyn NodeClient, masker: Masker) -> Vec<Comparison> {
    let compares = |step: &Step| matches!(&step.what, StepKind::Check(check) if check.comparison.is_some());
    let wanted = plan.steps().filter(|step| compares(step)).map(|step| &step.instance).collect();
    let options = InspectOptions { masker, ..InspectOptions::default() };
    inspect_with(&only(plan, as_checks(plan, &wanted)), client, options).comparisons
}
