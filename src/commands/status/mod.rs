//! `hawiz status`: which node is active, since when, which clean-up is pending, and who holds a lock.
//!
//! It shows a [`Situation`]: [`screen`] for the operator, [`json`] for programs.
//!
//! | exit code | exclusive system | other system |
//! |---|---|---|
//! | 0 | one node is active, the service answers, nothing is pending or unfinished | every check is true |
//! | 4 | anything else | a check is false |
//! | 7 | cannot tell | cannot tell |

mod application;
mod json;
mod node_table;
mod problems;
mod screen;

use crate::cli::{FailoverArgs, GlobalArgs, OutputArg, StatusArgs};
use crate::console::{color_mode, output_format, print, print_bytes, print_wrapped, verbosity};
use crate::load::{self, LoadedPlan, LoadedSite, System};
use crate::runner::fleet::connect_fleet;
use crate::runner::last_check::LastCheck;
use crate::runner::last_proof::LastProof;
use crate::runner::readiness::{nodes, observations};
use crate::runner::reading::Reading;
use crate::runner::situation::{Inquiry, Overview, survey};
use crate::ui::report::command_lines;
use crate::ui::{Observations, OutputFormat, Style};
use hawiz_control::advice::{Advice, Rank};
use hawiz_control::application::{Placement, join, overall_advice, overall_state};
use hawiz_control::situation::ClusterNode;
use hawiz_control::verdict::SystemState;
use hawiz_control::{Situation, reachable_nodes};
use hawiz_core::data::NodeData;
use hawiz_core::escape::{self, escape_line};
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::shell::quote_text;
use hawiz_core::suggestion::SuggestedCommand;
use hawiz_engine::inspect::{InspectOptions, Inspection, peer_checks, with_connect_limit};
use serde_json::json;

/// The printed status of one site.
struct PrintedStatus {
    text: Vec<u8>,
    exit: Exit,
    state: SystemState,
}

/// Shows one site, or several with the worst of their exit codes. With JSON, several sites are a list.
pub(super) fn run(common: &GlobalArgs, args: &StatusArgs) -> Result<u8, Fatal> {
    if args.sites.is_empty() {
        let PrintedStatus { text, exit, state } = site_status(&LoadedSite::read(common, &args.set)?, args)?;
        print_bytes(&text);
        return Ok(if args.exit_code_per_state { state.exit_code() } else { exit.code() });
    }
    let json = common.output == Some(OutputArg::Json);
    let (mut worst, mut worst_state, mut documents) = (Exit::Ok, SystemState::Ok, Vec::new());
    let mut has_error = false;
    // All are read before the process leaves the current folder.
    let read = |path| LoadedSite::read(&GlobalArgs { site: Some(common.absolute(path)), ..common.clone() }, &args.set);
    for (site, loaded) in args.sites.iter().zip(Vec::from_iter(args.sites.iter().map(read))) {
        let result = loaded.and_then(|loaded| site_status(&loaded, args));
        let name = site.display().to_string();
        has_error |= result.is_err();
        worst = worst.most_severe(result.as_ref().map_or_else(|e| e.exit, |status| status.exit));
        worst_state = worst_state.max(result.as_ref().map_or(SystemState::Ok, |status| status.state));
        match (result, json) {
            (Ok(status), true) => {
                let mut document: serde_json::Value =
                    serde_json::from_slice(&status.text).expect("it was written as JSON");
                document["site"] = name.into();
                documents.push(document);
            }
            (Err(e), true) => documents.push(json!({ "site": name, "problem": e.to_string() })),
            (Ok(status), false) => {
                print(&format!("{}\n", escape_line(&name)));
                print_bytes(&status.text);
                print("\n");
            }
            (Err(e), false) => print(&format!("{}\n{}\n\n", escape_line(&name), escape::escape_block(&e.to_string()))),
        }
    }
    if json {
        let text = serde_json::to_string_pretty(&documents).expect("plain values are JSON");
        print(&format!("{}\n", escape::json(&text)));
    }
    // A site that cannot be read has no state.
    Ok(if args.exit_code_per_state && !has_error { worst_state.exit_code() } else { worst.code() })
}

/// Everything that is known about a system.
struct SystemStatus {
    loaded: LoadedPlan,
    inspection: Inspection,
    situation: Situation,
    /// What the probe says of each node, also if the system is healthy.
    data: Vec<NodeData>,
    /// The outputs of a shipped database's checks would repeat the table.
    has_facts_in_table: bool,
    /// For the screen: see [`Situation::diagnose`].
    diagnosis: Vec<(String, Vec<String>)>,
    /// For JSON.
    observations: Option<Observations>,
    last_check: Option<LastCheck>,
    last_proof: Option<LastProof>,
}

impl SystemStatus {
    /// Each node of a cluster that has a role, with that role.
    fn roles(&self) -> impl Iterator<Item = String> {
        self.situation.cluster.iter().filter_map(|node| Some(format!("{} ({})", node.name, self.role_of(node)?)))
    }

    fn role_of<'a>(&'a self, node: &'a ClusterNode) -> Option<&'a str> {
        node.role.as_ref().map(|(id, title)| self.loaded.stage_title(id).unwrap_or(title))
    }

    fn of(system: &System, on: Option<&str>, reading: Reading, inquiry: &Inquiry) -> Result<SystemStatus, Fatal> {
        let (common, files) = (&system.common, &system.files()?);
        let mut loaded =
            files.load_plan(Procedure::Status, on.filter(|node| system.concerns(node)).map(String::from), None)?;
        reading.shorten_checks(&mut loaded.plan);
        let (plan, state_dir) = (&loaded.plan, &common.state_dir()?);
        let if_lost = with_connect_limit(plan, reading.limit.if_lost);
        let fleet = connect_fleet(plan, &loaded.site_folder, state_dir, (inquiry.logins)());
        let fleet = &mut reading.prepare(fleet).with_peer_checks(peer_checks(&if_lost));
        let inspect = |client: &mut dyn NodeClient| {
            let options = InspectOptions { proofs: true, ..Default::default() };
            reading.inspect_and_tell(plan, client, options, inquiry.on_answer)
        };
        let (mut situation, inspection) =
            survey((files, plan, &common.system_of(plan)), state_dir, fleet, Some(&if_lost), inspect);
        let mut members = reachable_nodes(plan, &inspection);
        members.retain(|node| plan.proof.iter().any(|proof| proof.node == *node));
        hawiz_control::refusals::refuse_duplicate_nodes(&members, fleet)?;
        inquiry.examine(&mut situation, (files, state_dir), (&inspection, reading.check_deadline), fleet);
        let (last_check, mut last_proof) = (LastCheck::load(state_dir, plan), LastProof::load(state_dir, files));
        if let Some(proof) =
            last_proof.as_mut().filter(|proof| reachable_nodes(plan, &inspection).contains(&proof.node))
        {
            proof.compare_version(state_dir, files, fleet);
        }
        let is_json = common.output == Some(OutputArg::Json);
        let observations = is_json.then(|| observations(&inspection, fleet, plan));
        // Monitoring must not wait for a comparison of the writes.
        let diagnosis = if is_json { Vec::new() } else { situation.diagnose(files, &mut nodes(fleet)) };
        let data = if is_json {
            situation.data.clone()
        } else {
            situation.data_for_screen(files, (plan, &inspection), chrono::Utc::now().timestamp(), &mut nodes(fleet))
        };
        let has_facts_in_table = situation.has_probe && files.playbook.has_shipped(Procedure::Status);
        Ok(SystemStatus {
            loaded,
            inspection,
            situation,
            data,
            has_facts_in_table,
            diagnosis,
            observations,
            last_check,
            last_proof,
        })
    }
}

/// The status of each system, and what follows from all of them.
struct SiteStatus<'a> {
    site: &'a LoadedSite,
    systems: Vec<SystemStatus>,
    placements: Vec<Placement>,
    /// Each with what it must know of the others.
    situations: Vec<Situation>,
    /// The index of the system that is to be helped first.
    first: usize,
    state: SystemState,
    exit: Exit,
    style: Style,
}

impl<'a> SiteStatus<'a> {
    fn of(
        site: &'a LoadedSite,
        on: Option<&str>,
        reading: Reading,
        inquiry: &Inquiry,
    ) -> Result<SiteStatus<'a>, Fatal> {
        site.on(on)?;
        let systems = site.systems.iter().map(|system| SystemStatus::of(system, on, reading, inquiry));
        let systems: Vec<SystemStatus> = systems.collect::<Result<_, _>>()?;
        let placements = Vec::from_iter(systems.iter().map(|it| Placement::of(&it.loaded.plan, &it.situation)));
        let mut situations = Vec::from_iter(systems.iter().map(|it| it.situation.clone()));
        let first = join(&mut situations, &placements);
        let (state, exit) = overall_state(&situations);
        let style = Style::stdout(color_mode(&site.common), verbosity(&site.common));
        Ok(SiteStatus { site, systems, placements, situations, first, state, exit, style })
    }
}

/// Each command after its purpose. `site`: the site file if there are several, quoted for a shell.
fn commands(advice: Vec<Advice>, site: Option<&str>) -> Vec<(String, String)> {
    advice.into_iter().map(|advice| (advice.purpose, advice.command.at_site(site))).collect()
}

/// Adds the advice to the last lines of a run on a terminal. The wizard shows it itself.
/// The run was refused, or it is a `failover` that has succeeded.
pub(super) fn print_advice(site: &LoadedSite, exit: Exit, failover: Option<&FailoverArgs>) {
    let has_moved = exit == Exit::Ok;
    // If its source is lost, the result of such a run already names the unplanned failover.
    let is_refused_switchover = !has_moved && failover.is_some_and(|roles| !roles.unplanned);
    let common = &site.common;
    if common.in_wizard || common.quiet || output_format(common) != OutputFormat::Term {
        return;
    }
    // The run has its result, whatever comes of this.
    let Ok(status) =
        Reading::new(common, None, false).and_then(|reading| SiteStatus::of(site, None, reading, &Inquiry::PLAIN))
    else {
        return;
    };
    // A cluster chooses the next node itself, so the result of the run does not name it.
    let roles = Vec::from_iter(status.systems.iter().flat_map(SystemStatus::roles));
    if has_moved && !roles.is_empty() {
        print_wrapped(&format!("  Roles now: {}", roles.join(", ")));
    }
    let first = overall_advice(&status.situations, status.first).into_iter().next();
    let is_news = |command: &SuggestedCommand| match command {
        SuggestedCommand::Nodes => false,
        SuggestedCommand::Failover { unplanned: true, attest, .. } => !is_refused_switchover || !attest.is_empty(),
        _ => true,
    };
    if let Some(advice) = first.filter(|it| it.rank == Rank::Recommended && is_news(&it.command)) {
        let lead = if has_moved { "Next, when you are ready" } else { "Recommended now" };
        print_wrapped(&format!("  {lead}. {}:", advice.purpose));
        print(&format!(
            "{}\n",
            command_lines(&escape_line(&advice.command.to_string()), 4, status.style.width).join("\n")
        ));
    }
}

pub(super) fn overview(site: &LoadedSite, inquiry: &Inquiry) -> Result<Overview, Fatal> {
    let reading = Reading::new(&site.common, None, true)?.without_progress();
    let reading = if inquiry.is_for_first_menu { reading.for_first_menu() } else { reading };
    let mut status = SiteStatus::of(site, None, reading, inquiry)?;
    let lacks_slow_checks =
        reading.check_deadline.is_some() && status.systems.iter().any(|system| system.inspection.has_late_look);
    let screen = status.screen(status.systems.iter().map(|system| system.overview(&status.style)).collect());
    let (text, causes) = (screen.text(), screen.causes);
    let is_proven =
        status.systems.iter().all(|it| it.last_proof.as_ref().is_some_and(|proof| proof.outdated.is_none()));
    Ok(Overview {
        text,
        causes,
        situation: status.situations.swap_remove(status.first),
        exit: status.exit,
        is_proven,
        lacks_slow_checks,
    })
}

fn site_status(site: &LoadedSite, args: &StatusArgs) -> Result<PrintedStatus, Fatal> {
    let common = &site.common;
    let path =
        common.site.as_ref().filter(|_| !args.sites.is_empty()).map(|path| quote_text(&path.display().to_string()));
    let reading = Reading::new(common, args.wait.timeout, false)?;
    load::leave_current_folder();
    let status = SiteStatus::of(site, args.set.on.as_deref(), reading, &Inquiry::PLAIN)?;
    let (blocked, possible): (Vec<_>, _) =
        overall_advice(&status.situations, status.first).into_iter().partition(|advice| advice.refusal().is_some());
    let next = commands(possible, path.as_deref());
    let text = if common.output == Some(OutputArg::Json) {
        let parts = status.systems.iter().map(|system| system.document(path.as_deref()));
        format!("{}\n", escape::json(&format!("{:#}", status.document(parts.collect(), &next))))
    } else {
        let (parts, tables): (Vec<_>, Vec<_>) = status.systems.iter().map(|it| it.findings(&status.style)).unzip();
        let mut screen = status.screen(parts);
        screen.begin_part();
        screen.add_blocked(&blocked);
        screen.add_commands(&next);
        tables.iter().filter(|table| !table.is_empty()).fold(screen.text(), |text, table| format!("{text}\n{table}"))
    };
    Ok(PrintedStatus { text: text.into_bytes(), exit: status.exit, state: status.state })
}
