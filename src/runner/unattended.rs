//! Runs without a terminal: every question needs an answer before the first change.
//!
//! Stages that would change nothing need no answer. Finding them takes a look at the nodes.
//!
//! Invariant: all missing and wrong answers are reported at once, with a file to fill in.

use super::readiness::read_only_fleet;
use crate::cli::GlobalArgs;
use crate::console::{self, print};
use crate::load::LoadedPlan;
use crate::prompt::answers;
use crate::ui::OutputFormat;
use hawiz_control::remainder::remaining_plan;
use hawiz_core::plan::Plan;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::run_state::RunState;
use hawiz_core::suggestion::Hint;
use hawiz_engine::inspect;
use std::collections::BTreeSet;

/// Without a terminal, refuses runs with a question that has no answer. Each one comes with what it did before.
pub(crate) fn require_answers(common: &GlobalArgs, runs: &[(&LoadedPlan, &RunState)], yes: bool) -> Result<(), Fatal> {
    if console::is_interactive() {
        return Ok(());
    }
    let (mut remaining, mut missing) = (Vec::new(), Vec::new());
    let mut hint = Hint::from(
        "`--yes` answers yes/no questions; or fill in the template on stdout, and pass it with --answers FILE",
    );
    for (loaded, state) in runs {
        let plan = remaining_plan(&loaded.plan, state);
        if !answers::missing_answers(&plan, &loaded.answers, yes, &BTreeSet::new()).is_empty() {
            let (mut fleet, asking) =
                (read_only_fleet(common, loaded)?.recalling_answers(), asking_part(&plan, loaded, yes));
            let idle = inspect::inspect_remaining(&asking, &mut fleet, false, state.values.clone()).idle;
            let own = answers::missing_answers(&plan, &loaded.answers, yes, &idle);
            if answers::outdated(&plan, &loaded.answers, false).iter().any(|line| own.contains(line)) {
                let is_kept = "the run keeps its original plan; an answers file with its digests is on stdout";
                hint = loaded.renewal.clone().unwrap_or(is_kept.into());
            }
            missing.extend(own.iter().map(|line| plan.with_system(line)));
        }
        remaining.push((plan, loaded.way_back.as_ref()));
    }
    if missing.is_empty() {
        return Ok(());
    }
    if console::output_format(common) != OutputFormat::Json {
        let template = match &remaining[..] {
            [(plan, way_back)] if !plan.is_joint() => answers::template(plan, *way_back),
            plans => answers::template_of_systems(plans),
        };
        // Standard output, so that `> answers.toml` saves the file to fill in.
        print(&format!("{}\n", template.trim_end()));
    }
    let text = format!(
        "there is no terminal, and these questions have no answer; nothing was run:\n  {}",
        missing.join("\n  ")
    );
    Err(Fatal::new(Exit::NotReady, text).hint(hint))
}

/// The plan up to the last stage that lacks an answer. What follows cannot make that stage needless.
fn asking_part(plan: &Plan, loaded: &LoadedPlan, yes: bool) -> Plan {
    let is_enough = |count: &usize| {
        let steps = plan.stages[..*count].iter().flat_map(|stage| &stage.steps);
        answers::missing_answers(plan, &loaded.answers, yes, &steps.map(|step| step.instance.clone()).collect())
            .is_empty()
    };
    let count = (0..plan.stages.len()).find(is_enough).unwrap_or(plan.stages.len());
    Plan { stages: plan.stages[..count].to_vec(), guards: Vec::new(), ..plan.clone() }
}
