//! `hawiz status`: which node is active, since when, which clean-up is pending, and who holds a lock.
//!
//! It shows a [`Situation`]: [`screen`] for the operator, [`json`] for programs.
//!
//! | exit code | exclusive system | other system |
//! |---|---|---|
//! | 0 | one node is active, the service answers, nothing is pending or unfinished | every check is true |
//! | 4 | anything else | a check is false |
//! | 7 | cannot tell | cannot tell |

mod json;
mod screen;
mod together;

use crate::cli::{GlobalArgs, OutputArg, StatusArgs};
use crate::console::{color_mode, print, print_bytes, verbosity};
use crate::load::application::Application;
use crate::load::{self, LoadedFiles, language};
use crate::runner::fleet::connect_fleet;
use crate::runner::last_check::LastCheck;
use crate::runner::last_proof::LastProof;
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::readiness::{nodes, observations, read_only_fleet};
use crate::runner::reading::Reading;
use crate::runner::situation::{Overview, survey};
use crate::ui::Style;
use crate::ui::plan::{PlanFormat, render};
use hawiz_control::state::SystemState;
use hawiz_control::{Situation, reachable_nodes};
use hawiz_core::escape::{self, escape_line};
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::shell::quote_text;
use hawiz_engine::inspect::Inspection;
use hawiz_journal::journal::{self, System};
use hawiz_nodes::session::Fleet;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The printed status of one site.
struct PrintedStatus {
    text: Vec<u8>,
    exit: Exit,
    state: SystemState,
}

/// Shows one site, or several with the worst of their exit codes. With JSON, several sites are a list.
pub(super) fn run(common: &GlobalArgs, args: &StatusArgs) -> Result<u8, Fatal> {
    let state_dir = journal::state_dir(common.state_dir.as_deref()).ok();
    let state_dir = state_dir.and_then(|dir| std::path::absolute(dir).ok());
    if args.sites.is_empty() {
        let PrintedStatus { text, exit, state } = site_status(common, args, state_dir.as_deref())?;
        print_bytes(&text);
        return Ok(if args.exit_code_per_state { state.exit_code() } else { exit.code() });
    }
    let json = common.output == Some(OutputArg::Json);
    let (mut worst, mut worst_state, mut documents) = (Exit::Ok, SystemState::Ok, Vec::new());
    let mut has_error = false;
    // The process changes to `/` for the first site, so relative paths are resolved before.
    let absolute = |site: &PathBuf| std::path::absolute(site).unwrap_or_else(|_| site.clone());
    let paths: Vec<PathBuf> = args.sites.iter().map(absolute).collect();
    for (site, path) in args.sites.iter().zip(paths) {
        let result = site_status(&GlobalArgs { site: Some(path), ..common.clone() }, args, state_dir.as_deref());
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

/// Everything that is known about a site.
struct SiteStatus<'a> {
    /// The site file, if there are several; quoted for a shell.
    site: Option<String>,
    plan: &'a Plan,
    inspection: Inspection,
    situation: Situation,
    /// See [`Situation::diagnose`].
    diagnosis: Vec<(String, Vec<String>)>,
    last_check: Option<LastCheck>,
    last_proof: Option<LastProof>,
}

impl<'a> SiteStatus<'a> {
    fn of(
        (plan, system): (&'a Plan, &System),
        files: &mut LoadedFiles,
        state_dir: Option<&Path>,
        fleet: &mut Fleet<LoginPrompter>,
        reading: Reading,
    ) -> Result<SiteStatus<'a>, Fatal> {
        let inspect = |client: &mut dyn NodeClient| reading.inspect(plan, client, true, BTreeMap::new());
        let (situation, inspection) = survey((files, plan, system), state_dir, fleet, inspect);
        let mut members = reachable_nodes(plan, &inspection);
        members.retain(|node| plan.proof.iter().any(|proof| proof.node == *node));
        hawiz_control::roles::refuse_duplicate_nodes(&members, fleet)?;
        let mut last_proof = state_dir.and_then(|dir| LastProof::load(dir, files));
        let proven = last_proof.as_mut().filter(|proof| reachable_nodes(plan, &inspection).contains(&proof.node));
        if let Some((proof, dir)) = proven.zip(state_dir) {
            proof.compare_version(dir, files, fleet);
        }
        let last_check = state_dir.and_then(|dir| LastCheck::load(dir, plan));
        Ok(SiteStatus { site: None, plan, inspection, situation, diagnosis: Vec::new(), last_check, last_proof })
    }

    fn is_proven(&self) -> bool {
        self.last_proof.as_ref().is_some_and(|proof| proof.outdated.is_none())
    }

    /// Each command that helps, after its purpose.
    fn next_commands(&self) -> Vec<(String, String)> {
        let advice = self.situation.advice().into_iter();
        advice.map(|advice| (advice.purpose, advice.command.at_site(self.site.as_deref()))).collect()
    }
}

/// `logins` may ask the operator.
pub(super) fn overview(common: &GlobalArgs, logins: &dyn Fn() -> LoginPrompter) -> Result<Overview, Fatal> {
    if let Some(application) = Application::of(common)? {
        return together::overview(&application, logins);
    }
    let files = &mut load::files(common, &Default::default())?;
    let loaded = files.load_plan(Procedure::Status, None, None)?;
    let (plan, state_dir) = (&loaded.plan, journal::state_dir(common.state_dir.as_deref())?);
    let reading = Reading::new(common, None, true)?;
    let mut fleet = connect_fleet(plan, &loaded.site_folder, &state_dir, logins()).answers_within(reading.limit);
    let mut status =
        SiteStatus::of((plan, &System::of(plan)), files, Some(&state_dir), &mut fleet, reading.without_progress())?;
    status.diagnosis = status.situation.diagnose(files, &mut nodes(&mut fleet));
    let translated = language::translate_for_display(common, plan)?;
    let text = status
        .overview(translated.as_ref().unwrap_or(plan), &Style::stdout(color_mode(common), verbosity(common)))
        .text();
    let (is_proven, exit) = (status.is_proven(), status.situation.state().1);
    Ok(Overview { text, situation: status.situation, common: common.clone(), exit, is_proven })
}

fn site_status(common: &GlobalArgs, args: &StatusArgs, state_dir: Option<&Path>) -> Result<PrintedStatus, Fatal> {
    let site =
        common.site.as_ref().filter(|_| !args.sites.is_empty()).map(|site| quote_text(&site.display().to_string()));
    if let Some(application) = Application::of(common)? {
        return together::status(&application, args, state_dir, site);
    }
    let mut files = load::files(common, &args.set)?;
    let loaded = files.load_plan(Procedure::Status, args.set.on.clone(), None)?;
    // Its paths may be relative, and the process changes to `/` when it connects.
    let (plan, system) = (&loaded.plan, &System::of(&loaded.plan));
    let translated = language::translate_for_display(common, plan)?;
    let reading = Reading::new(common, args.wait.timeout, false)?;
    let mut fleet = read_only_fleet(common, &loaded)?.answers_within(reading.limit);
    std::env::set_current_dir("/").ok();
    let mut status = SiteStatus::of((plan, system), &mut files, state_dir, &mut fleet, reading)?;
    status.site = site;
    let style = Style::stdout(color_mode(common), verbosity(common));
    let text = if common.output == Some(OutputArg::Json) {
        let observations = observations(&status.inspection, &mut fleet, plan);
        status.add_fields(&render(plan, Some(&observations), PlanFormat::Json, &style))
    } else {
        status.diagnosis = status.situation.diagnose(&mut files, &mut nodes(&mut fleet));
        status.screen(translated.as_ref().unwrap_or(plan), &style).into_bytes()
    };
    let (state, exit) = status.situation.state();
    Ok(PrintedStatus { text, exit, state })
}
