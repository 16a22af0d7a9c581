//! `hawiz status` for an application: one headline, each system, and the commands that help.

use super::screen::{Screen, moment};
use super::{PrintedStatus, SiteStatus};
use crate::cli::{InputArgs, OutputArg, StatusArgs};
use crate::console::{color_mode, verbosity};
use crate::load::application::Application;
use crate::load::language::translate_for_display as translate;
use crate::load::{self, LoadedFiles, LoadedPlan};
use crate::runner::fleet::connect_fleet;
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::readiness::{nodes, observations, read_only_fleet};
use crate::runner::reading::Reading;
use crate::runner::situation::Overview;
use crate::ui::Style;
use crate::ui::plan::{PlanFormat, render};
use hawiz_control::Situation;
use hawiz_control::application::{Placement, join};
use hawiz_control::state::SystemState;
use hawiz_core::escape;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_journal::journal::{self, System};
use serde_json::{Value, json};
use std::path::Path;

/// What follows from the situations of all systems.
struct Whole {
    situations: Vec<Situation>,
    /// The index of the system that is to be helped first.
    first: usize,
    headline: String,
    state: SystemState,
    exit: Exit,
}

impl Whole {
    fn of(application: &Application, all: &[SiteStatus]) -> Whole {
        let placements = Vec::from_iter(all.iter().map(|status| Placement::of(status.plan, &status.situation)));
        let mut situations = Vec::from_iter(all.iter().map(|status| status.situation.clone()));
        let first = join(&mut situations, &placements);
        let states = || situations.iter().map(Situation::state);
        let state = states().map(|(state, _)| state).max().unwrap_or(SystemState::Unknown);
        let is_running = states().any(|(state, _)| state == SystemState::RunInProgress);
        let state = if is_running && state != SystemState::SplitBrain { SystemState::RunInProgress } else { state };
        let exit = states().fold(Exit::Ok, |worst, (_, exit)| worst.most_severe(exit));
        let headline = match &situations[first].apart {
            Some(apart) if !is_running && state != SystemState::SplitBrain => format!("HALF MOVED: {}", apart.text),
            _ if state == SystemState::Ok => Vec::from_iter(placements.iter().map(Placement::describe)).join(", "),
            _ => format!("{}: {}", application.systems[first].name, all[first].situation.headline(&moment)),
        };
        Whole { situations, first, headline, state, exit }
    }

    /// While one system is down or has a run, the commands for the others would fail, or are the same.
    fn next_commands(&self, application: &Application, site: Option<&str>) -> Vec<(String, String)> {
        let leading = &self.situations[self.first];
        let is_urgent = leading.state().0 >= SystemState::Unknown || leading.work.run.is_some();
        let others = (0..self.situations.len()).filter(|at| *at != self.first && !is_urgent);
        let mut commands: Vec<(String, String)> = Vec::new();
        for at in [self.first].into_iter().chain(others) {
            application.systems[at].turn();
            for advice in self.situations[at].advice() {
                let command = advice.command.at_site(site);
                commands
                    .extend(commands.iter().all(|(_, known)| *known != command).then_some((advice.purpose, command)));
            }
        }
        commands
    }

    fn screen(&self, application: &Application, parts: Vec<Screen>, style: &Style) -> Screen {
        let mut screen = Screen::new(self.state, &self.headline, style);
        application.systems.iter().zip(parts).for_each(|(system, part)| screen.add_system(&system.name, part));
        screen
    }
}

fn load_all(application: &Application, inputs: &InputArgs) -> Result<(Vec<LoadedFiles>, Vec<LoadedPlan>), Fatal> {
    application.on(inputs.on.as_deref())?;
    let (inputs, mut all) = (application.inputs(inputs)?, (Vec::new(), Vec::new()));
    for system in &application.systems {
        let mut files = load::files(system.turn(), &inputs)?;
        all.1.push(files.load_plan(Procedure::Status, inputs.on.clone().filter(|node| system.has_node(node)), None)?);
        all.0.push(files);
    }
    Ok(all)
}

/// `site`: the site file if there are several, quoted for a shell.
pub(super) fn status(
    application: &Application,
    args: &StatusArgs,
    state_dir: Option<&Path>,
    site: Option<String>,
) -> Result<PrintedStatus, Fatal> {
    let (common, (mut files, loaded)) = (&application.common, load_all(application, &args.set)?);
    let (reading, style) =
        (Reading::new(common, args.wait.timeout, false)?, Style::stdout(color_mode(common), verbosity(common)));
    let (mut all, mut documents) = (Vec::new(), Vec::new());
    std::env::set_current_dir("/").ok();
    for ((system, files), loaded) in application.systems.iter().zip(&mut files).zip(&loaded) {
        let (plan, mut fleet) = (&loaded.plan, read_only_fleet(system.turn(), loaded)?.answers_within(reading.limit));
        let mut status = SiteStatus::of((plan, &System::of(plan)), files, state_dir, &mut fleet, reading)?;
        status.site.clone_from(&site);
        if common.output == Some(OutputArg::Json) {
            let observations = observations(&status.inspection, &mut fleet, plan);
            let text = status.add_fields(&render(plan, Some(&observations), PlanFormat::Json, &style));
            documents.push((system.name.clone(), serde_json::from_slice(&text).unwrap_or(Value::Null)));
        } else {
            status.diagnosis = status.situation.diagnose(files, &mut nodes(&mut fleet));
        }
        all.push(status);
    }
    let whole = Whole::of(application, &all);
    let commands = whole.next_commands(application, site.as_deref());
    let text = if documents.is_empty() {
        let findings = |status: &SiteStatus| {
            Ok(status.findings(translate(common, status.plan)?.as_ref().unwrap_or(status.plan), &style))
        };
        let (parts, tables): (Vec<_>, Vec<_>) = all.iter().map(findings).collect::<Result<_, Fatal>>()?;
        let mut screen = whole.screen(application, parts, &style);
        screen.add_commands(&commands);
        tables.iter().filter(|table| !table.is_empty()).fold(screen.text(), |text, table| format!("{text}\n{table}"))
    } else {
        let next = commands.iter().map(|(purpose, command)| json!({ "purpose": purpose, "command": command }));
        let active =
            all[0].situation.active_node().filter(|node| all.iter().all(|it| it.situation.active_node() == Some(node)));
        let mut document = json!({
            "format": 1, "application": application.name, "state": whole.state, "verdict": whole.headline, "active": active,
            "apart": whole.situations[whole.first].apart.is_some(), "service": all[all.len() - 1].situation.serves(),
            "next": Vec::from_iter(next),
        });
        add_worst(&mut document, &Vec::from_iter(documents.iter().map(|(_, own)| own)));
        document["systems"] = serde_json::Map::from_iter(documents).into();
        format!("{}\n", escape::json(&serde_json::to_string_pretty(&document).expect("plain values are JSON")))
    };
    Ok(PrintedStatus { text: text.into_bytes(), exit: whole.exit, state: whole.state })
}

/// The fields that monitoring reads, each from the system with the worst value.
fn add_worst(document: &mut Value, systems: &[&Value]) {
    let mut take = |fields: &[&str], rank: &dyn Fn(&Value) -> (u8, String)| {
        if let Some(worst) = systems.iter().min_by_key(|system| rank(system)) {
            fields.iter().for_each(|field| document[field] = worst[field].clone());
        }
    };
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    let truth = |value: &Value| (value.as_bool().map_or(1, |is_true| if is_true { 2 } else { 0 }), String::new());
    take(&["can_take_over"], &|it| truth(&it["can_take_over"]));
    take(&["unfinished_work"], &|it| (u8::from(it["unfinished_work"] != true), String::new()));
    take(&["down_since"], &|it| (u8::from(it["down_since"].is_null()), text(&it["down_since"])));
    take(&["failover_possible", "failover_checked"], &|it| {
        (truth(&it["failover_possible"]).0, text(&it["failover_checked"]))
    });
    take(&["failover_proven", "failover_proven_by", "failover_proof_outdated"], &|it| {
        (u8::from(it["failover_proof_outdated"].is_null()), text(&it["failover_proven"]))
    });
}

pub(super) fn overview(application: &Application, logins: &dyn Fn() -> LoginPrompter) -> Result<Overview, Fatal> {
    let (common, (mut files, loaded)) = (&application.common, load_all(application, &InputArgs::default())?);
    let (reading, style) = (Reading::new(common, None, true)?, Style::stdout(color_mode(common), verbosity(common)));
    let (state_dir, mut all) = (journal::state_dir(common.state_dir.as_deref())?, Vec::new());
    for ((system, files), LoadedPlan { plan, site_folder, .. }) in
        application.systems.iter().zip(&mut files).zip(&loaded)
    {
        system.turn();
        let mut fleet = connect_fleet(plan, site_folder, &state_dir, logins()).answers_within(reading.limit);
        let mut status =
            SiteStatus::of((plan, &System::of(plan)), files, Some(&state_dir), &mut fleet, reading.without_progress())?;
        status.diagnosis = status.situation.diagnose(files, &mut nodes(&mut fleet));
        all.push(status);
    }
    let mut whole = Whole::of(application, &all);
    let text = whole
        .screen(application, all.iter().map(|status| status.overview(status.plan, &style)).collect(), &style)
        .text();
    Ok(Overview {
        text,
        common: application.systems[whole.first].turn().clone(),
        situation: whole.situations.swap_remove(whole.first),
        exit: whole.exit,
        is_proven: all.iter().all(SiteStatus::is_proven),
    })
}
