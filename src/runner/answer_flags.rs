//! `--attest` and `--override`: for which plan each one is, and whether it names something there.

use crate::cli::AnswerArgs;
use crate::load::LoadedPlan;
use hawiz_control::failed_tests::{CHECK, DRILL};
use hawiz_core::plan::{OnFailure, Plan, Step, StepKind};
use hawiz_core::problem::{Exit, Fatal, did_you_mean};
use hawiz_playbook::site::name_in;

/// The flags for each plan. An attestation or an override must fit one of them.
pub(crate) fn for_each(plans: &[&LoadedPlan], answer: &AnswerArgs) -> Result<Vec<AnswerArgs>, Fatal> {
    let plans = Vec::from_iter(plans.iter().map(|loaded| &loaded.plan));
    let names = Vec::from_iter(plans.iter().flat_map(|plan| &plan.together).map(|system| system.short_name()));
    let own_override = |plan: &Plan, text: &String| {
        let own = name_in(text, plan.system_name(), &names)?;
        let step = own.split('=').next().unwrap_or_default();
        (is_of_hawiz(plan, step) || plan.steps().any(|known| known.id == step || known.instance == step))
            .then(|| own.to_string())
    };
    let mut all = Vec::from_iter(plans.iter().map(|plan| AnswerArgs {
        attest: answer.attest.iter().filter(|node| plan.node(node).is_some()).cloned().collect(),
        overrides: answer.overrides.iter().filter_map(|text| own_override(plan, text)).collect(),
        ..answer.clone()
    }));
    // The first system reports what fits none.
    all[0]
        .attest
        .extend(answer.attest.iter().filter(|node| plans.iter().all(|plan| plan.node(node).is_none())).cloned());
    let fits_none = |text: &&String| plans.iter().all(|plan| own_override(plan, text).is_none());
    all[0].overrides.extend(answer.overrides.iter().filter(fits_none).cloned());
    for (plan, own) in plans.iter().zip(&all) {
        check_node_and_step_names(plan, &own.attest, &parse_overrides(&own.overrides)?)?;
    }
    Ok(all)
}

/// `--override STEP=REASON` as pairs.
pub(crate) fn parse_overrides(overrides: &[String]) -> Result<Vec<(String, String)>, Fatal> {
    let parse = |text: &String| match text.split_once('=') {
        Some((step, reason)) if !reason.trim().is_empty() => Ok((step.to_string(), reason.to_string())),
        _ => Err(Fatal::new(Exit::Usage, format!("`--override {text}` is not STEP=REASON"))),
    };
    overrides.iter().map(parse).collect()
}

/// Refuses names of nodes and steps that the plan does not have. Later a mistyped name would have no
/// effect, in the middle of a failover.
fn check_node_and_step_names(plan: &Plan, attest: &[String], overrides: &[(String, String)]) -> Result<(), Fatal> {
    if let Some(node) = attest.iter().find(|node| plan.node(node).is_none()) {
        let names: Vec<&str> = plan.nodes.iter().map(|n| n.name.as_str()).collect();
        let hint = did_you_mean(node, names.iter().copied());
        return Err(Fatal::new(Exit::Usage, format!("`--attest {node}`: the site has no node `{node}`"))
            .hint(hint.unwrap_or_else(|| format!("it has: {}", names.join(", ")))));
    }
    for (id, _) in overrides {
        let step = plan.steps().find(|s| s.id == *id || s.instance == *id);
        if is_of_hawiz(plan, id) || step.is_some_and(|step| can_be_overridden(plan, step)) {
            continue;
        }
        let why =
            if step.is_some() { "is not a check with on-failure = \"ask\"" } else { "is not a step of this plan" };
        return Err(Fatal::new(Exit::Usage, format!("`--override {id}`: that {why}"))
            .hint("a check can be overridden only if the playbook allows skipping it"));
    }
    Ok(())
}

/// A check, or a change whose guard may refuse before the run changes anything.
fn can_be_overridden(plan: &Plan, step: &Step) -> bool {
    step.on_failure == OnFailure::Ask && (matches!(step.what, StepKind::Check(_)) || plan.guard(step).is_some())
}

/// The overrides that belong to no step.
fn is_of_hawiz(plan: &Plan, id: &str) -> bool {
    // The rollback of a deactivation promotes its node.
    (plan.activates || plan.closing.is_some()) && plan.data.is_some() && id == hawiz_core::plan::DATA
        || plan.failover.is_some() && [DRILL, CHECK].contains(&id)
}
