//! Makes the plan of a procedure whose roles depend on the nodes.
//!
//! The roles that the operator does not name are found by checking the nodes. The run checks again before
//! it changes anything.

use super::plans::SystemPlan;
use crate::cli::{FailoverArgs, GlobalArgs, InputArgs, RunArgs};
use crate::console::{color_mode, is_interactive, output_format, verbosity, warn};
use crate::load::LoadedFiles;
use crate::runner::LIVENESS_TIMEOUT;
use crate::runner::fleet::connect_fleet;
use crate::runner::login_prompts::{LoginPrompter, answers_from_environment, terminal_prompter};
use crate::runner::readiness::{self};
use crate::runner::reading::Reading;
use crate::ui::term::TermView;
use crate::ui::{OutputFormat, Style, View, Views};
use hawiz_control::source_and_target::{self, Search};
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::event::{Event, Record};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_engine::FirstAnswers;
use hawiz_engine::inspect::Inspection;
use hawiz_nodes::session::{Drills, Fleet};
use hawiz_playbook::planner::FailoverRequest;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

/// What a command may do to find out more before there is a plan.
#[derive(Clone)]
pub struct Contact {
    /// Connect to the nodes.
    pub nodes: bool,
    /// Ask the operator if a login needs it.
    pub ask: bool,
    /// The command only reads, so it does not wait long.
    pub reading: Option<Reading>,
    /// Shows which nodes do not answer. Shared with the login prompts, which need the terminal.
    screen: Rc<RefCell<Views>>,
    drills: Drills,
    /// A failover is only checked, so any source and target will do if there are several.
    takes_any: bool,
}

impl Contact {
    /// For a run or its dry run.
    pub fn for_run(common: &GlobalArgs, args: &RunArgs) -> Result<Contact, Fatal> {
        let reading = if args.dryrun { Some(Reading::new(common, None, true)?) } else { None };
        let (screen, drills) = (open_screen(common), if args.dryrun { Drills::Leave } else { Drills::End });
        Ok(Contact {
            nodes: !args.offline,
            ask: is_interactive() && !args.dryrun,
            reading,
            screen,
            drills,
            takes_any: false,
        })
    }

    /// For a command that only shows a plan. Without `reading`, no node is contacted.
    pub fn read_only(common: &GlobalArgs, reading: Option<Reading>) -> Contact {
        Contact {
            nodes: reading.is_some(),
            ask: false,
            reading,
            screen: open_screen(common),
            drills: Drills::Leave,
            takes_any: false,
        }
    }

    pub fn with_any_roles(self) -> Contact {
        Contact { takes_any: true, ..self }
    }

    pub fn leaving_drills(self) -> Contact {
        Contact { drills: Drills::Leave, ..self }
    }

    /// Inspects the nodes of a plan. A run waits for them as long as it needs, and shows that.
    pub(super) fn inspect(&self, plan: &Plan, fleet: &mut dyn NodeClient) -> Inspection {
        if let Some(reading) = self.reading {
            return reading.inspect(plan, fleet, true, BTreeMap::new());
        }
        let mut wait = FirstAnswers::new(&plan.inspected_nodes(true, false));
        let show = |event: Event| {
            let utc = chrono::Utc::now().to_rfc3339_opts(chrono::SecondsFormat::Millis, true);
            self.screen.borrow_mut().event(&Record { seq: 0, utc, who: String::new(), event });
        };
        let hint = |node: &str| {
            let command = SuggestedCommand::failover(Some(node), None, true);
            Some(Hint::command(format!("if {node} was active and is lost, press ^C"), command))
        };
        while let Some(event) = wait.wait(fleet, hint) {
            event.into_iter().for_each(show);
        }
        wait.end().into_iter().for_each(show);
        readiness::inspect(plan, fleet, true)
    }
}

/// A screen for a command that has no run yet. Stdout belongs to the run, or to the answers file that it lacks.
fn open_screen(common: &GlobalArgs) -> Rc<RefCell<Views>> {
    let style = Style::stderr(color_mode(common), verbosity(common));
    let live = style.live && output_format(common) == OutputFormat::Term;
    Rc::new(RefCell::new(Views(vec![Box::new(TermView::stderr(Style { live, ..style }))])))
}

/// The roles that the command line names.
pub fn requested_roles(roles: &FailoverArgs, inputs: &InputArgs) -> Result<FailoverRequest, Fatal> {
    let to = match (&roles.to, &inputs.on) {
        (Some(to), Some(on)) if to != on => {
            return Err(Fatal::new(Exit::Usage, format!("`--to {to}` and `--on {on}`: only one node can take over"))
                .hint("`--to NODE` says which"));
        }
        (to, on) => to.clone().or_else(|| on.clone()),
    };
    Ok(FailoverRequest { from: roles.from.clone(), to, unplanned: roles.unplanned })
}

/// The failover of one system. [`hawiz_control::source_and_target`] finds the source and chooses the target, if the request lacks them.
pub fn plan_failover(
    common: &GlobalArgs,
    mut files: LoadedFiles,
    roles: FailoverRequest,
    contact: &Contact,
    attest: &[String],
) -> Result<SystemPlan, Fatal> {
    let is_open = contact.nodes && source_and_target::needs_nodes(&files, &roles);
    let plan = is_open.then(|| source_and_target::plan_of_search(&files)).transpose()?;
    let mut fleet = plan.as_ref().map(|plan| connect(common, &files, plan, attest, contact)).transpose()?;
    let mut nodes = fleet.as_mut().map(|fleet| readiness::nodes(fleet));
    let inspect = &|plan: &Plan, client: &mut dyn NodeClient| contact.inspect(plan, client);
    let search =
        plan.as_ref().zip(nodes.as_mut()).map(|(plan, nodes)| Search { files: &files, plan, nodes, inspect, attest });
    let (roles, reason) = source_and_target::choose(&files, roles, search, contact.takes_any)?;
    reason.iter().for_each(|reason| warn(reason));
    files.off = attested_off(common, &files, (&Procedure::Failover, None, Some(&roles)), attest, contact)?;
    Ok(SystemPlan { loaded: files.load_plan(Procedure::Failover, None, Some(roles))?, files, fleet })
}

/// Any other procedure of one system, for the node `on` or else for this machine.
pub fn plan_procedure(
    common: &GlobalArgs,
    mut files: LoadedFiles,
    (procedure, on): (&Procedure, Option<&str>),
    contact: &Contact,
    attest: &[String],
) -> Result<SystemPlan, Fatal> {
    let target = files.target(procedure, on)?;
    files.off = attested_off(common, &files, (procedure, target.as_ref(), None), attest, contact)?;
    Ok(SystemPlan { loaded: files.load_plan(procedure.clone(), target, None)?, files, fleet: None })
}

/// The attested nodes that a procedure leaves out. In an exclusive system these are the nodes that have
/// steps and do not answer: a node that answers is checked and changed like any other.
fn attested_off(
    common: &GlobalArgs,
    files: &LoadedFiles,
    (procedure, target, roles): (&Procedure, Option<&String>, Option<&FailoverRequest>),
    attest: &[String],
    contact: &Contact,
) -> Result<Vec<String>, Fatal> {
    if attest.is_empty() || !files.playbook.is_exclusive() {
        return Ok(attest.to_vec());
    }
    let plan = files.make_plan(procedure.clone(), target.cloned(), roles.cloned())?;
    let nodes = source_and_target::can_be_left_out(&plan, attest);
    if nodes.is_empty() || !contact.nodes {
        return Ok(nodes);
    }
    let mut fleet = connect(common, files, &plan, attest, contact)?;
    let greetings = fleet.greet_all(&nodes);
    Ok(nodes.into_iter().zip(greetings).filter_map(|(node, greeting)| greeting.is_err().then_some(node)).collect())
}

/// Connects to the nodes before there is a run. Attested nodes get a short timeout.
pub(super) fn connect(
    common: &GlobalArgs,
    files: &LoadedFiles,
    plan: &Plan,
    attest: &[String],
    contact: &Contact,
) -> Result<Fleet<LoginPrompter>, Fatal> {
    let state_dir = common.state_dir()?;
    let mut prompter = if contact.ask { terminal_prompter(true)? } else { answers_from_environment() };
    let screen = Rc::clone(&contact.screen);
    let prompter: LoginPrompter = Box::new(move |prompt| {
        screen.borrow_mut().pause();
        let reply = prompter(prompt);
        screen.borrow_mut().resume();
        reply
    });
    let mut fleet = connect_fleet(plan, &files.site.folder, &state_dir, prompter).with_drills(contact.drills);
    fleet.limit_wait(attest, LIVENESS_TIMEOUT);
    Ok(match contact.reading {
        Some(reading) => reading.prepare(fleet),
        None => fleet,
    })
}

/// The planned failover in the other direction.
pub(crate) fn way_back(files: &LoadedFiles, plan: &Plan) -> Option<Plan> {
    let to = plan.source().filter(|_| plan.lost_node().is_none())?;
    let roles = FailoverRequest { from: plan.named_target(), to: Some(to.into()), unplanned: false };
    files.make_plan(Procedure::Failover, None, Some(roles)).ok()
}
