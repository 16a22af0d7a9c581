//! `hawiz drill`: activates a copy of the standby in a sandbox. [`live`] has the real failover and the way back.
//!
//! Invariant: no drill succeeds while the checks of a planned failover would refuse it.

mod faults;
mod live;
mod members;
mod objections;

use crate::cli::{AnswerArgs, DrillArgs, FailoverArgs, RunArgs};
use crate::console::CommandResult;
use crate::load::{LoadedFiles, LoadedPlan, LoadedSite};
use crate::runner::answer_flags::{self, parse_overrides};
use crate::runner::last_proof::{self, TestKind};
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::plans::{Planning, RunPlan, SystemPlan};
use crate::runner::readiness;
use crate::runner::roles::Contact;
use hawiz_core::plan::drill::Drill;
use hawiz_core::plan::{OF_SITE, Plan, Procedure, Reach};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_engine::Objector;
use hawiz_engine::inspect::service_answer;
use hawiz_nodes::secrets::environment_masker;
use hawiz_nodes::session::{DEFAULT_STATE_DIR, Fleet, random_hex};
use hawiz_playbook::planner::drill::{DrillRequest, join};
use std::net::{ToSocketAddrs, UdpSocket};

pub(super) fn run(site: &mut LoadedSite, drill: &DrillArgs) -> CommandResult {
    let (roles, mut args) = arguments(drill);
    if drill.faults {
        return faults::run(site, drill.to.as_deref(), &args);
    }
    if drill.live {
        return live::run(site, &roles, &args);
    }
    for files in site.files_mut() {
        require_table(files)?;
        files.ignores_digests = true;
    }
    let common = &site.common;
    let contact = Contact::for_run(common, &args)?.leaving_drills();
    let mut failover = Planning::new(site, contact).plan(&Procedure::Failover, &roles, &args.set)?;
    let plans = failover.plans();
    if plans.len() < site.systems.len() || plans.iter().any(|other| other.plan.describe() != plans[0].plan.describe()) {
        let text = "a drill runs on one node, which must be a standby of every system";
        let live = SuggestedCommand::Other("drill --live".into());
        return Err(
            Fatal::new(Exit::Usage, text).hint(Hint::command("name one with --only NAME, or fail over and back", live))
        );
    }
    let (answers, token, mut drills) = (answer_flags::for_each(&plans, &args.answer)?, random_hex(4), Vec::new());
    let mut failovers = Vec::new();
    for (SystemPlan { files, loaded, fleet }, answer) in failover.systems.iter_mut().zip(answers) {
        let mut checks = objections::Failover {
            plan: loaded.plan.clone(),
            files: files.clone(),
            state_dir: common.state_dir()?,
            fleet: fleet.take().map_or_else(|| readiness::read_only_fleet(common, loaded), Ok)?,
            overrides: parse_overrides(&answer.overrides)?,
        };
        objections::require_no_lock(&checks.plan, &mut checks.fleet)?;
        let request = request(loaded, &mut checks.fleet, drill)?;
        let loaded = files.load_drill(DrillRequest { token: token.clone(), is_open: !drills.is_empty(), ..request })?;
        drills.push(SystemPlan { files: files.clone(), loaded, fleet: None });
        failovers.push(checks);
    }
    // The systems share one sandbox, so their drills are one plan.
    let mut last = drills.pop().expect("a site has a system");
    if !drills.is_empty() {
        last.loaded.plan =
            join(drills.into_iter().map(|system| system.loaded.plan).chain([last.loaded.plan]).collect());
    }
    // They name checks of the failover.
    args.answer.overrides.clear();
    if args.dryrun {
        if let Some(Drill::Sandbox(sandbox)) = &mut last.loaded.plan.drill {
            let found = objections::of_all(&mut failovers, true);
            (sandbox.refusals, sandbox.warnings) = (found.refusals, found.warnings);
        }
        last.fleet = failovers.pop().map(|failover| failover.fleet);
        return RunPlan::from(last).dry_run(common, &args);
    }
    let objector = Some(Objector::new(move || objections::of_all(&mut failovers, false)));
    let ended = RunPlan { objector, ..last.into() }.start(common, &args, TestKind::Drill)?;
    for mut run in ended.systems.into_iter().flatten() {
        failover.systems.iter().for_each(|system| last_proof::record(&system.files, &mut run, TestKind::Drill));
    }
    Ok(ended.exit)
}

fn arguments(drill: &DrillArgs) -> (FailoverArgs, RunArgs) {
    let roles = FailoverArgs { to: drill.to.clone(), from: drill.from.clone(), unplanned: false };
    let answer = AnswerArgs { yes: drill.yes, overrides: drill.overrides.clone(), ..AnswerArgs::default() };
    (
        roles,
        RunArgs {
            set: drill.set.clone(),
            answer,
            dryrun: drill.dryrun,
            comment: drill.comment.clone(),
            ..RunArgs::default()
        },
    )
}

fn require_table(files: &LoadedFiles) -> Result<(), Fatal> {
    if !files.has_sandbox() {
        let text = "a drill on a copy of the standby is not available for this service; see docs/reference/drill.md";
        let live = SuggestedCommand::Other("drill --live".into());
        return Err(
            Fatal::new(Exit::Usage, text).hint(Hint::command("to fail over and back instead, with two outages", live))
        );
    }
    Ok(())
}

fn request<'r>(
    failover: &'r LoadedPlan,
    fleet: &mut Fleet<LoginPrompter>,
    drill: &DrillArgs,
) -> Result<DrillRequest<'r>, Fatal> {
    let plan = &failover.plan;
    let standby = plan.target.as_deref().and_then(|node| plan.node(node));
    let standby = standby.ok_or_else(|| {
        Fatal::new(Exit::Usage, "hawiz cannot tell which standby to test").hint("name it with --to NODE")
    })?;
    Ok(DrillRequest {
        failover: plan,
        admits_nodes: admits_nodes(plan, fleet),
        own_address: standby.address.as_deref().and_then(own_address),
        state: standby.state.clone().unwrap_or(DEFAULT_STATE_DIR.into()),
        token: random_hex(4),
        limit: drill.limit,
        is_open: false,
    })
}

/// Whether no firewall keeps the other nodes from the service.
fn admits_nodes(plan: &Plan, fleet: &mut Fleet<LoginPrompter>) -> bool {
    plan.service_of(plan.source()).cloned().is_none_or(|mut checks| {
        checks.steps.retain(|step| !step.id.starts_with(OF_SITE));
        service_answer(plan, &checks, &[], fleet, environment_masker()).reach != Reach::Local
    })
}

/// The address from which this machine would connect to a host. No packet is sent.
fn own_address(host: &str) -> Option<String> {
    let to = (host, 9).to_socket_addrs().ok()?.next()?;
    let socket = UdpSocket::bind(if to.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect(to).and_then(|()| socket.local_addr()).ok().map(|own| own.ip().to_string())
}
