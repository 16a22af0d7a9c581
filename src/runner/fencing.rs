//! What a failover asks the fence devices before its run begins.

use super::LIVENESS_TIMEOUT;
use super::devices::{self, Devices};
use super::fleet::connect_fleet;
use super::login_prompts::{LoginPrompter, answers_from_environment};
use super::plans::{RunPlan, SystemPlan};
use crate::cli::GlobalArgs;
use crate::console::{color_mode, output_format, verbosity, warn};
use crate::load::LoadedPlan;
use crate::ui::waiting::WaitingView;
use crate::ui::{OutputFormat, Style};
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Step, StepKind};
use hawiz_core::problem::Fatal;
use hawiz_nodes::session::{AnswerLimit, Fleet, SlowLogin};
use hawiz_playbook::planner::PlanContext;
use std::path::Path;

pub(crate) fn ask_devices(common: &GlobalArgs, run: &mut RunPlan, attest: &[String]) -> Result<(), Fatal> {
    let mut tested = Vec::new();
    for system in run.systems.iter_mut().filter(|system| system.loaded.plan.failover.is_some()) {
        let loaded = &system.loaded;
        if loaded.plan.lost_node().is_some() || !tested.contains(&loaded.plan.describe()) {
            tested.push(loaded.plan.describe());
            let attest = Vec::from_iter(attest.iter().filter(|node| loaded.plan.node(node).is_some()).cloned());
            ask_for_system(common, system, &attest)?;
        }
    }
    Ok(())
}

fn ask_for_system(common: &GlobalArgs, system: &mut SystemPlan, attest: &[String]) -> Result<(), Fatal> {
    let SystemPlan { files, loaded, fleet } = system;
    if files.site.nodes.iter().all(|(_, node)| node.fence.is_empty()) {
        return Ok(());
    }
    let devices = Devices::of(files, &loaded.plan.inputs);
    let state_dir = common.state_dir()?;
    let wait = show_device_wait(common, &devices.nodes());
    match loaded.plan.lost_node().map(String::from) {
        Some(lost) => skip_question_if_off(loaded, &devices, &lost, &state_dir, attest),
        None => {
            let problems = test_devices(loaded, &devices, &state_dir, fleet);
            wait.suspend(|| problems.iter().for_each(|problem| warn(&format!("warning: {problem}"))));
        }
    }
    wait.finish();
    Ok(())
}

/// Shows that hawiz asks the fence devices. A log gets a line, because a device may take long.
fn show_device_wait(common: &GlobalArgs, nodes: &[String]) -> WaitingView {
    let style = Style::stdout(color_mode(common), verbosity(common));
    let style = Style { live: style.live && output_format(common) == OutputFormat::Term, ..style };
    if !style.live {
        let (names, seconds) = (nodes.join(", "), devices::MAX_WAIT.as_secs());
        warn(&format!("asking the fence devices of {names}, for up to {seconds} s"));
    }
    let names = nodes.iter().map(|node| format!("fence device of {node}")).collect();
    WaitingView::new(style, names, devices::MAX_WAIT)
}

/// Before a planned failover: tests the fence devices of both nodes, in case they are needed. Returns a
/// sentence for each problem. A node that does not answer soon is left to the run. It takes the logins of the
/// `last` fleet, and leaves its own there.
fn test_devices(
    loaded: &LoadedPlan,
    devices: &Devices,
    state_dir: &Path,
    last: &mut Option<Fleet<LoginPrompter>>,
) -> Vec<String> {
    let mut nodes = devices.nodes();
    nodes.retain(|n| loaded.plan.source() == Some(n) || loaded.plan.target.as_ref() == Some(n));
    let fleet = connect_fleet(&loaded.plan, &loaded.site_folder, state_dir, answers_from_environment());
    let limit = AnswerLimit::new(LIVENESS_TIMEOUT, SlowLogin::AfterHandshake);
    let logins = last.take().and_then(|last| last.logins());
    devices.warnings(state_dir, nodes, last.insert(fleet.with_logins(logins).answers_within(limit)))
}

/// Before an unplanned failover: removes the question whether to cut the power of the lost node, if it
/// is off already. That needs every fence device of the node to say *off*, and a reason to believe them:
/// they said *on* while the node was running, or the operator attests it. The run asks the devices again.
fn skip_question_if_off(loaded: &mut LoadedPlan, devices: &Devices, lost: &str, state_dir: &Path, attest: &[String]) {
    let Some(fence) = loaded.plan.fence_of(lost) else { return };
    let is_fencing =
        |s: &Step| matches!(&s.what, StepKind::Change(c) if c.kind.is_fence()) && fence.steps.contains(&s.instance);
    let stage = loaded.plan.stages.iter().find(|s| s.steps.iter().any(is_fencing)).map(|s| &s.id);
    if stage.is_none_or(|id| loaded.answers.gates.iter().any(|(gate, _)| gate.value == *id)) {
        return;
    }
    let is_reliable = || {
        let mut fleet = connect_fleet(&loaded.plan, &loaded.site_folder, state_dir, answers_from_environment());
        fleet.limit_wait(attest, LIVENESS_TIMEOUT);
        let others: Vec<String> = loaded.plan.nodes.iter().map(|n| n.name.clone()).filter(|n| n != lost).collect();
        let greetings = fleet.greet_all(&others);
        devices.proven(lost, state_dir, greetings.iter().flatten().flat_map(|g| &g.registers))
    };
    if (attest.iter().any(|n| n == lost) || is_reliable()) && devices.all_off(lost, state_dir) {
        PlanContext::without_question(&mut loaded.plan, lost);
    }
}
