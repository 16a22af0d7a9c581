//! `hawiz failover`: finds the source and the target, then runs the procedure.

use crate::cli::{FailoverArgs, GlobalArgs, RunArgs};
use crate::console::{CommandResult, is_interactive, output_format, print_wrapped, warn};
use crate::load::application::Application;
use crate::load::{self, LoadedFiles};
use crate::runner::fleet::connect_fleet;
use crate::runner::last_proof::{self, Means};
use crate::runner::login_prompts::answers_from_environment;
use crate::runner::roles::{Contact, make_plan, way_back};
use crate::runner::series::has_ended_well;
use crate::runner::start::{self, can_return};
use crate::runner::together::{self, Share};
use crate::runner::{LIVENESS_TIMEOUT, fencing, readiness};
use crate::ui::OutputFormat;
use crate::ui::layout::without_numbers;
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Identity, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::neighbours::active_on;
use hawiz_core::records::redundancy::MemberState;
use hawiz_core::records::system_record::SystemRecord;
use hawiz_journal::journal::{self};
use std::path::Path;
use std::time::Duration;

pub(super) fn run(common: &GlobalArgs, roles: &FailoverArgs, limit: Option<Duration>, args: &RunArgs) -> CommandResult {
    let mut files = load::files(common, &args.set)?;
    let contact = Contact::for_run(common, args)?;
    let (mut loaded, fleet) = make_plan(common, &mut files, roles, &args.set, &contact, &args.answer.attest)?;
    if limit.is_some() && !can_return(&loaded.plan) {
        let text = "`--rollback-after` needs a system with one active node, and this playbook has no `inactive`";
        return Err(Fatal::new(Exit::Usage, text).hint("leave it out; `hawiz rollback` undoes a run"));
    }
    loaded.rollback_after = limit.or(loaded.rollback_after);
    let is_other = |name: &&str| Some(*name) != common.only.as_deref();
    for other in files.site.system_names().into_iter().filter(is_other).filter(|name| files.site.is_tied_to(name)) {
        warn(&format!("warning: {other} does not move, and must be on the same node. To move all, leave out --only"));
    }
    if !args.dryrun && !args.answer.yes && !is_interactive() {
        loaded.way_back = way_back(&mut files, &loaded.plan);
    }
    if !args.dryrun {
        fencing::ask_devices(common, &files, &mut loaded, &args.answer.attest)?;
    }
    if args.dryrun {
        return start::start(common, loaded, args, fleet);
    }
    drop(fleet);
    let shows_standbys = loaded.plan.is_replicated_failover() && output_format(common) == OutputFormat::Term;
    let (site_folder, lost) = (loaded.site_folder.clone(), loaded.plan.lost_node().map(String::from));
    let mut ended = start::run(common, loaded, args)?;
    last_proof::record(&files, &mut ended, Means::Failover);
    let exit = ended.result.exit;
    let is_shown = has_ended_well(exit) && output_format(common) != OutputFormat::Json;
    if let Some(from) = roles.from.as_ref().filter(|_| is_shown && lost.is_none()) {
        let records = readiness::nodes(&mut ended.fleet).records(std::slice::from_ref(from));
        print_remaining(from, std::slice::from_ref(files.identity()), &records);
    }
    drop(ended.fleet);
    if shows_standbys && is_shown {
        // The run has its result, whatever comes of this.
        let _ = show_standbys(common, &mut files, &site_folder, lost, "");
    }
    Ok(exit)
}

/// The same for an application.
pub(super) fn run_together(
    application: &Application,
    roles: &FailoverArgs,
    limit: Option<Duration>,
    args: &RunArgs,
) -> CommandResult {
    let mut moves = together::plan_failover(application, roles, args)?;
    for share in &mut moves.shares {
        share.loaded.rollback_after = limit.or(share.loaded.rollback_after);
    }
    if args.dryrun {
        return together::dry_run(moves, args);
    }
    let exit = together::start(application, &mut moves, args, Means::Failover)?.exit;
    if has_ended_well(exit) && output_format(&application.common) == OutputFormat::Term {
        for Share { common, files, loaded, .. } in &mut moves.shares {
            if loaded.plan.is_replicated_failover() {
                let (lost, system) = (loaded.plan.lost_node().map(String::from), loaded.plan.system_name());
                let _ = show_standbys(common, files, &loaded.site_folder, lost, &format!("{system}: "));
            }
        }
    }
    if let Some(from) = roles.from.as_ref().filter(|_| has_ended_well(exit))
        && output_format(&application.common) != OutputFormat::Json
    {
        let moved = Vec::from_iter(moves.shares.iter().map(|share| share.files.identity().clone()));
        print_remaining(from, &moved, &moves.records);
    }
    Ok(exit)
}

/// An operator who empties a host must know what is left there, also of other sites.
fn print_remaining(node: &str, moved: &[Identity], records: &[SystemRecord]) {
    let left = active_on(node, moved, &Vec::from_iter(records));
    if !left.is_empty() {
        warn(&format!("note: still recorded as active on {node}: {}", left.join(", ")));
    }
}

/// After a failover the operator wants to know whether there is still a standby.
fn show_standbys(
    common: &GlobalArgs,
    files: &mut LoadedFiles,
    site: &Path,
    lost: Option<String>,
    prefix: &str,
) -> Result<(), Fatal> {
    let mut plan = files.make_plan(Procedure::Status, None, None)?;
    plan.stages.clear();
    for proofs in [&mut plan.proof, &mut plan.standby] {
        proofs.retain(|proof| Some(&proof.node) != lost.as_ref());
    }
    let state_dir = journal::state_dir(common.state_dir.as_deref())?;
    let mut fleet = connect_fleet(&plan, site, &state_dir, answers_from_environment());
    let nodes: Vec<String> = plan.nodes.iter().map(|node| node.name.clone()).collect();
    fleet.limit_wait(&nodes, LIVENESS_TIMEOUT);
    for member in readiness::inspect(&plan, &mut fleet, true).members {
        let role = match member.state {
            MemberState::Standby => "is a standby",
            MemberState::Down => "is NO STANDBY",
            _ => continue,
        };
        let evidence =
            Some(without_numbers(&member.evidence)).filter(|text| !text.is_empty()).map(|text| format!(": {text}"));
        print_wrapped(&format!("  {prefix}{} {role}{}", member.node, evidence.unwrap_or_default()));
    }
    Ok(())
}
