//! Determines the state of a system between runs, and decides what to do next. The subcommands and the simulator call
//! the same functions.
//!
//! Invariant: this crate uses no terminal, command-line flag or file. Only [`clean_up::close`] changes anything.
//!
//! A module uses only those above it, also through the methods that they add to a [`Situation`].
//!
//! | module | task |
//! |---|---|
//! | `situation` | the facts: roles, service, redundancy, unfinished work |
//! | `verdict` | judges them: one word for monitoring, one sentence, and whether a node is ready to take over |
//! | `refusals` | lists why a plan would be refused |
//! | `data` | what a promotion would lose now |
//! | `needs` | what the target of a failover lacks |
//! | `failed_tests` | the drills and checks that have failed, and still count |
//! | `survey` | queries the nodes and the service, and returns a [`Situation`]; start here |
//! | `advice` | recommends commands |
//! | `menu` | the wizard's choices, with the downtime and data loss of each |
//! | `application` | checks the placement of an application's systems; selects those to fail over |
//! | `source_and_target` | chooses the roles of a failover |
//! | `resume` | whether a run can be resumed or rolled back |
//! | `takeover` | whether another control host can take a run over |
//! | `remainder` | builds a plan from a run's remaining steps, or from its rollback |
//! | `precheck` | tests whether each advised command would be refused |
//! | `clean_up` | closes pending clean-ups |
//! | `certainty` | whether a run will make a listed change |
//! | `setup` | chooses the runs of `setup all` |
//! | `removal` | chooses the runs of `uninstall` |

pub mod advice;
pub mod application;
pub mod certainty;
pub mod clean_up;
pub mod data;
pub mod failed_tests;
pub mod menu;
pub mod needs;
pub mod precheck;
pub mod refusals;
pub mod remainder;
pub mod removal;
pub mod resume;
pub mod setup;
pub mod situation;
pub mod source_and_target;
pub mod survey;
pub mod takeover;
pub mod verdict;

pub use situation::Situation;

use hawiz_core::mask::Masker;
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::problem::Fatal;
use hawiz_core::records::system_record::SystemRecord;
use hawiz_engine::inspect::{InspectOptions, Inspection, inspect_with};
use hawiz_playbook::planner::FailoverRequest;
use hawiz_playbook::playbook::Playbook;
use hawiz_playbook::site::Site;

/// The files of a system.
pub trait Plans {
    fn playbook(&self) -> &Playbook;
    fn site(&self) -> &Site;
    /// `off`: the nodes that the plan leaves out.
    fn plan_with(
        &self,
        procedure: Procedure,
        target: Option<String>,
        roles: Option<FailoverRequest>,
        off: &[String],
    ) -> Result<Plan, Fatal>;
    /// `sets`: each as `INPUT=VALUE`. Files that take no further inputs ignore them.
    fn plan_with_inputs(&self, procedure: Procedure, target: String, _sets: &[String]) -> Result<Plan, Fatal> {
        self.plan(procedure, Some(target))
    }
    /// Why the procedure has no plan for this node, unless it only lacks inputs.
    fn mistake_in(&self, _procedure: &Procedure, _target: &str) -> Option<String> {
        None
    }
    fn plan(&self, procedure: Procedure, target: Option<String>) -> Result<Plan, Fatal> {
        self.plan_with(procedure, target, None, &[])
    }
}

/// The nodes of a system, for questions that change nothing.
pub struct Nodes<'a> {
    pub client: &'a mut dyn NodeClient,
    /// For all that they print.
    pub masker: Masker,
}

impl Nodes<'_> {
    pub fn inspect(&mut self, plan: &Plan, proofs: bool) -> Inspection {
        let options = InspectOptions { proofs, ..self.options() };
        inspect_with(plan, self.client, options)
    }

    pub(crate) fn options(&self) -> InspectOptions<'static> {
        InspectOptions { masker: self.masker.clone(), ..InspectOptions::default() }
    }

    /// The facts of each node that has answered in this inspection.
    pub fn probe(&mut self, plan: &Plan, seen: &Inspection) -> Vec<hawiz_core::data::NodeData> {
        hawiz_engine::inspect::probe(plan, seen, self.client, self.masker.clone())
    }

    /// The records of all systems on these nodes.
    pub fn records(&mut self, nodes: &[String]) -> Vec<SystemRecord> {
        self.client.greet_all(nodes).into_iter().flatten().flat_map(|greeting| greeting.registers).collect()
    }

    /// The newest record of the plan's system. `None` if no run has written one.
    pub fn record(&mut self, plan: &Plan, nodes: &[String]) -> Option<SystemRecord> {
        let system = plan.system()?;
        Some(system.record(&self.records(nodes).iter().collect::<Vec<_>>())).filter(|record| record.epoch > 0)
    }
}

/// The nodes that have answered during an inspection.
pub fn reachable_nodes(plan: &Plan, inspection: &Inspection) -> Vec<String> {
    plan.nodes.iter().map(|node| node.name.clone()).filter(|node| !inspection.unreachable.contains_key(node)).collect()
}
