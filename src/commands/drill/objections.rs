//! The checks of the planned failover that a drill stands for. They run on the real nodes, while the drill copies the data.

use crate::load::LoadedFiles;
use crate::runner::answer_flags::parse_overrides;
use crate::runner::check_results::warnings_of;
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::{failed_tests, readiness};
use hawiz_core::plan::{LookPurpose, Plan};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_engine::Objections;
use hawiz_engine::inspect::{InspectOptions, Inspection, inspect_with};
use hawiz_nodes::secrets::environment_masker;
use hawiz_nodes::session::Fleet;
use std::path::PathBuf;

pub(super) struct Failover {
    pub plan: Plan,
    pub files: LoadedFiles,
    pub state_dir: PathBuf,
    pub fleet: Fleet<LoginPrompter>,
    pub overrides: Vec<(String, String)>,
}

/// Fails while another run holds a lock.
pub(super) fn require_no_lock(plan: &Plan, fleet: &mut Fleet<LoginPrompter>) -> Result<(), Fatal> {
    let (holder, unknown) = readiness::lock_holder(plan, &Inspection::default(), fleet, None);
    if let Some(holder) = holder {
        return Err(Fatal::new(Exit::Locked, holder).hint("begin the drill when that run has ended"));
    }
    // That includes a state directory which others can write, and from which root would run the sandbox's program.
    if unknown.is_empty() { Ok(()) } else { Err(Fatal::new(Exit::NotReady, unknown.join("; "))) }
}

/// Why this failover would be refused now. `overrides`: as on the command line.
pub(super) fn refusals(
    plan: &Plan,
    fleet: &mut Fleet<LoginPrompter>,
    overrides: &[String],
) -> Result<Vec<String>, Fatal> {
    require_no_lock(plan, fleet)?;
    Ok(objections(plan, fleet, &parse_overrides(overrides)?).0.refusals)
}

fn objections(
    plan: &Plan,
    fleet: &mut Fleet<LoginPrompter>,
    overrides: &[(String, String)],
) -> (Objections, Inspection) {
    let (proofs, masker) = (plan.activates, environment_masker());
    let options = InspectOptions { proofs, masker, overrides, previews: false, ..Default::default() };
    let mut inspection = inspect_with(plan, fleet, options);
    let nodes = &mut readiness::nodes(fleet);
    let mut refusals = hawiz_control::refusals::node_refusals(plan, &inspection, nodes);
    refusals.extend(hawiz_control::refusals::older_source(plan, &inspection, nodes));
    crate::runner::data::forecast(None, (plan, &Default::default()), (overrides, false), &mut inspection, nodes);
    refusals.extend(hawiz_control::refusals::refusals(plan, &inspection));
    let printed = inspection.looks.iter().filter(|look| look.purpose == LookPurpose::Check);
    let printed = printed.flat_map(|look| look.warnings().map(String::from));
    (Objections { refusals, warnings: printed.chain(warnings_of(&inspection.comparisons)).collect() }, inspection)
}

/// Those of an application begin with the name of their system.
pub(super) fn of_all(failovers: &mut [Failover], is_dry: bool) -> Objections {
    let (mut all, is_one) = (Objections::default(), failovers.len() == 1);
    for Failover { plan, files, state_dir, fleet, overrides } in failovers {
        let (Objections { refusals, warnings }, inspection) = objections(plan, fleet, overrides);
        if !is_dry {
            failed_tests::edit(state_dir, files, |tests| tests.note_checks(plan, &inspection));
        }
        let named = |text: String| if is_one { text } else { format!("{}: {text}", plan.system_name()) };
        all.refusals.extend(refusals.into_iter().map(named));
        all.warnings.extend(warnings.into_iter().filter(|warning| !files.site.accepts_warning(warning)).map(named));
    }
    all
}
