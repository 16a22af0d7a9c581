//! `--dryrun`: the plan with the results of checks made now. Changes nothing and asks nothing.

use super::answer_flags::{self, parse_overrides};
use super::clock::PlainClock;
use super::plans::{RunPlan, SystemPlan};
use super::start::{can_return, limit_text};
use crate::cli::{self, AnswerArgs, GlobalArgs, OutputArg, RunArgs};
use crate::console::{CommandResult, color_mode, output_format, print, print_bytes, print_wrapped, verbosity, warn};
use crate::load::{self, LoadedPlan};
use crate::runner::data;
use crate::runner::fleet::connect_fleet;
use crate::runner::login_prompts::{LoginPrompter, answers_from_environment};
use crate::runner::reading::Reading;
use crate::runner::{LIVENESS_TIMEOUT, readiness};
use crate::ui::layout::wrap_indented;
use crate::ui::plan::json::{self, DryResult};
use crate::ui::plan::{PlanFormat, render, summarize};
use crate::ui::questions::application::listed;
use crate::ui::{OutputFormat, Style};
use hawiz_control::data::Forecast;
use hawiz_control::refusals;
use hawiz_control::resume::Direction;
use hawiz_core::escape::escape_line;
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::Plan;
use hawiz_core::problem::Exit;
use hawiz_core::problem::Fatal;
use hawiz_core::records::run_state::RunState;
use hawiz_core::shell::Value;
use hawiz_engine::inspect::InspectOptions;
use hawiz_nodes::session::Fleet;
use std::borrow::Cow;
use std::collections::BTreeMap;

impl RunPlan {
    pub fn dry_run(self, common: &GlobalArgs, args: &RunArgs) -> CommandResult {
        self.dry_run_and_back(common, args, &[], &[])
    }

    /// `back`: for a live drill, the second plan of each system.
    pub fn dry_run_and_back(
        self,
        common: &GlobalArgs,
        args: &RunArgs,
        back: &[&LoadedPlan],
        returns: &[LoadedPlan],
    ) -> CommandResult {
        let answers = answer_flags::for_each(&self.plans(), &args.answer)?;
        self.print_preface(common, args.format)?;
        let mut result = DryResult::default();
        for (SystemPlan { loaded, fleet, .. }, answer) in self.systems.into_iter().zip(&answers) {
            if let Some(limit) = loaded.rollback_after.filter(|_| can_return(&loaded.plan)) {
                warn(&limit_text(limit));
            }
            let way_back = back.iter().copied().find(|back| back.plan.part_name() == loaded.plan.part_name());
            let dry_run = DryRun {
                loaded: &loaded,
                answer,
                values: BTreeMap::new(),
                run: None,
                continues: None,
                way_back,
                returns,
                fleet,
            };
            result = dry_run.run(common, args.offline, args.format, result)?;
        }
        Ok(result.exit)
    }

    /// The notes, and how the plans of a joint run fit together. A checklist or a script would be followed from first line to last.
    pub fn print_preface(&self, common: &GlobalArgs, format: Option<cli::PlanFormat>) -> Result<(), Fatal> {
        self.notes.iter().for_each(|note| warn(&format!("note: {note}")));
        if !self.systems[0].loaded.plan.is_joint() {
            return Ok(());
        }
        if matches!(format, Some(cli::PlanFormat::Md | cli::PlanFormat::Sh)) {
            let text = "a checklist or a script can cover only one system, not a whole application";
            return Err(Fatal::new(Exit::Usage, text).hint("name one with --only NAME"));
        }
        if format == Some(cli::PlanFormat::Json) || output_format(common) == OutputFormat::Json {
            return Ok(());
        }
        let plans = Vec::from_iter(self.systems.iter().map(|system| &system.loaded.plan));
        let names = Vec::from_iter(plans.iter().map(|plan| plan.system_name()));
        let stopped =
            Vec::from_iter(plans.iter().rev().filter(|plan| plan.failover.is_some()).map(|plan| plan.system_name()));
        let order = match stopped.is_empty() {
            true => format!("Order: check {}; change {}.", listed(&names), names.join(", then ")),
            false => format!(
                "Order: check and prepare {}; stop {}; start {}; verify; then run the remaining steps.",
                listed(&names),
                stopped.join(", then "),
                names.join(", then ")
            ),
        };
        print_wrapped(&order);
        Ok(())
    }
}

/// A script would go on while the node is still shutting down.
pub fn require_printable(plan: &Plan, format: PlanFormat) -> Result<(), Fatal> {
    let Some(step) = plan.steps().find(|step| format == PlanFormat::Sh && step.reboots()) else { return Ok(()) };
    let text = format!("a script cannot wait for the reboot in `{}`", step.title.render());
    Err(Fatal::new(Exit::Usage, text).hint("`--format md` prints a checklist"))
}

/// A plan and what is known about it before the dry run.
pub struct DryRun<'a> {
    pub loaded: &'a LoadedPlan,
    pub answer: &'a AnswerArgs,
    /// Values that the run has captured, if it has begun.
    pub values: BTreeMap<String, Value>,
    /// The run's id, if it has begun. Its own locks do not refuse it.
    pub run: Option<&'a str>,
    /// For `resume` and `rollback`: the whole plan of the run, and what it has done.
    pub continues: Option<(Direction, &'a Plan, &'a RunState)>,
    pub way_back: Option<&'a LoadedPlan>,
    /// For a live drill: the runs that return a node which a failover has left out.
    pub returns: &'a [LoadedPlan],
    /// Open connections to the nodes, if there are any.
    pub fleet: Option<Fleet<LoginPrompter>>,
}

impl DryRun<'_> {
    /// Prints the plan. `offline`: contacts no node. The result includes `earlier`, that of the systems before this one.
    pub fn run(
        self,
        common: &GlobalArgs,
        offline: bool,
        format: Option<cli::PlanFormat>,
        earlier: DryResult,
    ) -> Result<DryResult, Fatal> {
        let DryRun { loaded, answer, values, run, continues, way_back, returns, fleet } = self;
        let [resumed, undoes] = [Direction::Run, Direction::RollBack].map(|wanted| {
            continues.filter(|(direction, ..)| *direction == wanted).map(|(_, plan, state)| (plan, state))
        });
        let LoadedPlan { plan, site_folder, .. } = loaded;
        let (attest, overrides) = (&*answer.attest, parse_overrides(&answer.overrides)?);
        let style = Style::stdout(color_mode(common), verbosity(common));
        // A script reads the last line, as it does after a run.
        let is_one_line = format.is_none();
        let format = match (format, common.output) {
            (Some(format), _) => plan_format(format),
            (None, Some(OutputArg::Json)) => PlanFormat::Json,
            (None, _) => PlanFormat::Text,
        };
        require_printable(plan, format)?;
        let shown = &*shown(loaded, format);
        if offline {
            print_bytes(&render(shown, None, format, &style));
            return Ok(earlier);
        }
        let state_dir = common.state_dir()?;
        let reading = Reading::new(common, None, true)?;
        let connect = || connect_fleet(plan, site_folder, &state_dir, answers_from_environment());
        let mut fleet = reading.prepare(fleet.unwrap_or_else(connect));
        fleet.limit_wait(attest, LIVENESS_TIMEOUT);
        load::leave_current_folder();
        // The later checks of a drill need its sandbox.
        let before_sandbox = plan.sandbox().map(|_| Plan { stages: plan.stages[..1].to_vec(), ..plan.clone() });
        let inspected = before_sandbox.as_ref().unwrap_or(plan);
        let options = InspectOptions {
            proofs: plan.activates,
            values,
            overrides: &overrides,
            undoes: undoes.map(|(_, state)| state),
            ..Default::default()
        };
        let mut inspection = reading.inspect_with(inspected, &mut fleet, options);
        inspection.refused.extend(plan.sandbox().iter().flat_map(|drill| drill.refusals.clone()));
        inspection.warned.extend(plan.sandbox().iter().flat_map(|drill| drill.warnings.clone()));
        inspection.warned.append(&mut inspection.cut_connections);
        refusals::apply_attestations(plan, &mut inspection, attest);
        let nodes = &mut readiness::nodes(&mut fleet);
        let mut of_nodes = refusals::node_refusals(plan, &inspection, nodes);
        if run.is_none() {
            let loss = hawiz_core::records::active_node::possible_loss(plan, &inspection.proof);
            // With a probe, the forecast states the loss of a failover.
            inspection.warned.extend(loss.filter(|_| plan.probe().and(plan.source()).is_none()));
            inspection.warned.extend(plan.warnings());
            inspection.warned.extend(refusals::service_warning(plan, &inspection, nodes));
            let (refused, named) = refusals::of_new_run(plan, &inspection, nodes);
            of_nodes.extend(refused);
            inspection.warned.extend(named);
        }
        inspection.refused.splice(0..0, of_nodes);
        let is_unattended = answer.yes || loaded.answers.has_gates();
        let losses = data::forecast(
            data::own_record(common, plan),
            resumed.unwrap_or((plan, &RunState::default())),
            (&overrides, is_unattended),
            &mut inspection,
            nodes,
        );
        inspection.warned.extend(losses);
        if let Some((plan, state)) = undoes {
            let forecast =
                Forecast { plan, state, own_record: None, overrides: &overrides, is_unattended, clock: &PlainClock };
            let losses = forecast.add_to_rollback(&mut inspection, nodes);
            inspection.warned.extend(losses);
        }
        let (locked, unknown) = readiness::lock_holder(plan, &inspection, &mut fleet, run);
        inspection.refused.extend(unknown);
        let mut observations = readiness::observations(&inspection, &mut fleet, plan);
        observations.held.clone_from(&locked);
        let refusals = refusals::refusals(plan, &inspection);
        observations.way_back = way_back.map(|back| back.plan.clone());
        observations.returns = returns.iter().map(|loaded| loaded.plan.clone()).collect();
        observations.refuses = Some(!refusals.is_empty());
        let refusal = if refusals.is_empty() { Exit::Ok } else { Exit::NotReady };
        let result = DryResult {
            exit: earlier.exit.most_severe(if locked.is_some() { Exit::Locked } else { refusal }),
            has_changes: earlier.has_changes || summarize(plan, Some(&observations)).changes > 0,
        };
        print_bytes(&match format {
            PlanFormat::Json => json::dry_run(shown, &observations, (result, &refusals), is_one_line),
            _ => render(shown, Some(&observations), format, &style),
        });
        if format == PlanFormat::Text {
            print(&super::check_results::comparisons(&inspection, &style));
            let left_out = plan.sandbox().into_iter().flat_map(|drill| &drill.not_exercised);
            if let Some(back) = way_back {
                print("\nFailback (its checks can run only after the failover):\n");
                print_bytes(&render(&back.shown(), None, format, &style));
            }
            for loaded in returns {
                print("\nIf a failover leaves this node without a role:\n");
                print_bytes(&render(&loaded.shown(), None, format, &style));
            }
            print_list("Would skip", &Vec::from_iter(left_out.map(|(what, why)| format!("{what}: {why}"))), &style);
            print_list("Would warn", &inspection.warned, &style);
            print_list("Would refuse", &refusals, &style);
        }
        locked.iter().filter(|_| format != PlanFormat::Text).for_each(|locked| warn(locked));
        Ok(result)
    }
}

fn print_list(title: &str, items: &[String], style: &Style) {
    if items.is_empty() {
        return;
    }
    let lines = items.iter().flat_map(|item| wrap_indented(&format!("  {}", escape_line(item)), style.width));
    print(&format!("{title}:\n{}\n", lines.collect::<Vec<_>>().join("\n")));
}

pub fn plan_format(format: cli::PlanFormat) -> PlanFormat {
    match format {
        cli::PlanFormat::Text => PlanFormat::Text,
        cli::PlanFormat::Md => PlanFormat::Md,
        cli::PlanFormat::Sh => PlanFormat::Sh,
        cli::PlanFormat::Json => PlanFormat::Json,
    }
}

/// JSON is not translated.
pub fn shown(loaded: &LoadedPlan, format: PlanFormat) -> Cow<'_, Plan> {
    if format == PlanFormat::Json { Cow::Borrowed(&loaded.plan) } else { loaded.shown() }
}
