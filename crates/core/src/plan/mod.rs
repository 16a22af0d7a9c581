//! The plan: plain data in which every command is already shell text.
//!
//! A dry run prints the plan, the engine executes it, and the journal stores it. A resumed run uses
//! the stored plan, so a plan must not depend on the current files.
//!
//! Invariant: a plan is runnable. The planner ([`hawiz_playbook::planner`]) has checked every name, id,
//! reference and script in it.

pub mod application;
mod check;
mod concerns;
mod data;
pub mod drill;
mod fact;
mod failover;
mod hash;
pub mod identity;
mod look;
mod node;
mod operation;
mod procedure;
mod service;
mod stage;
mod step;
pub mod time_limits;
mod undeclared;
mod undo_order;

pub use crate::command_digests::{plan_digest, stage_digest};
pub use check::{Check, ComparisonRules, TrueOn};
pub use concerns::brings;
pub use data::{DATA, DataChecks};
pub use fact::Fact;
pub use failover::{DOWN, Failover, Fence, MAYBE_DOWN, PreflightSet, describe};
pub use identity::{Identity, ObjectKind, Owned};
pub use look::{ExitMeaning, Look, LookAnswer, LookPurpose};
pub use node::{Connection, Node, SshLogin};
pub use operation::Operation;
pub use procedure::Procedure;
pub use service::{OF_SITE, Reach, ServiceAnswer, ServiceChecks, client_answer};
pub use stage::{Gate, Phase, Stage};
pub use step::{Change, Location, Manual, OnFailure, Prefer, Step, StepKind, Undo, UndoOrder};

use crate::shell::{ShellCommand, StdinPart, Value};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// The prefix of a set that lists its nodes: `nodes a b`.
pub const NAMED: &str = "nodes ";

/// The id of the stage that keeps a playbook without `inactive` from a second active node.
pub const PEER_CHECK: &str = "activate/(peers)";

/// Follows the name of a file that is built into hawiz, where a plan lists its sources.
pub const SHIPPED: &str = " (in hawiz)";

/// Whether the first part of a run-time key (`peers.VAR`) stands for several nodes.
pub fn is_set(base: &str) -> bool {
    matches!(base, "all" | "peers") || base.starts_with(NAMED)
}

/// The format of `plan.json`. Newer formats are refused, older ones are read.
pub const FORMAT: u32 = 1;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    pub format: u32,
    /// The version of hawiz that made the plan.
    pub hawiz: String,
    /// `activate`, `deactivate`, `setup`, `status`, or the argument of `run`.
    pub procedure: Procedure,
    pub title: String,
    #[serde(default)]
    pub about: String,
    /// No digest covers it. Plans of hawiz 0.2.0 have none: see [`Plan::system`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<Identity>,
    /// The systems that this run moves together, in their order. Empty if it is of one system. No digest covers it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub together: Vec<Identity>,
    /// The files that were read.
    pub sources: Vec<SourceFile>,
    /// The node that the procedure is for.
    pub target: Option<String>,
    /// The node that is this machine, if any.
    pub here: Option<String>,
    /// All nodes of the site file, in its order.
    pub nodes: Vec<Node>,
    /// `[env]`, exported for every command. `PATH` is put in front of the node's own.
    pub env: Vec<(String, Value)>,
    /// Functions that the commands call, as name and body: first the catalogue's, then those of
    /// `[functions]`.
    pub functions: Vec<(String, Value)>,
    /// What the playbook's functions do, by name, for the operator. No digest covers it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub descriptions: Vec<(String, String)>,
    /// Inputs by name, without secrets. Shown to the operator, and compared with `--set` by
    /// `resume`.
    pub inputs: Vec<(String, Value)>,
    /// The secrets that steps of this plan need. Their values are never stored.
    pub secrets: Vec<SecretSpec>,
    /// The run-time values of the plan: the key, and the step that provides it.
    pub captures: Vec<(String, String)>,
    /// The nodes of `{all}`: those of the first group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub all: Vec<String>,
    /// Whether the system has `inactive`, so that at most one node may be active.
    pub exclusive: bool,
    /// Whether the plan makes its target active. The proof is then taken before the first change.
    pub activates: bool,
    /// The proof: the checks of `inactive` for each other node of an exclusive system.
    pub proof: Vec<Proof>,
    pub stages: Vec<Stage>,
    /// `deactivate`, `rejoin`: the checks of `inactive` on the target, made at the end.
    #[serde(default)]
    pub closing: Option<Proof>,
    /// `activate`: the same checks, made after a rollback.
    #[serde(default)]
    pub undone: Option<Proof>,
    /// The checks of `standby`: `status` has them for all nodes, `rejoin` for its target, where they
    /// are made at the end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub standby: Vec<Proof>,
    /// How the engine learns about the data. No digest of decisions covers it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<DataChecks>,
    /// The gate in front of the exclusive changes of `activate`. It is also asked when a rollback
    /// makes a node active again. Without one, the operator types the node's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reactivation: Option<Gate>,
    /// `failover`: its source. `target` is the node that takes over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover: Option<Failover>,
    /// Nodes of a non-exclusive system that the operator attested as off. They are in no set, but
    /// count in a majority.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub off: Vec<String>,
    /// The nodes that the plan fences, and the steps that prove their power off.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fences: Vec<Fence>,
    /// Looks from the target; *no* means that another machine uses an address that is to move
    /// there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moving: Vec<Look>,
    /// The playbook's own signs of life for each other node, probed from elsewhere. One look that
    /// is true is a sign.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub alive: Vec<Proof>,
    /// The checks of the service, for each node that the plan may find or leave active. No digest covers them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub service: Vec<ServiceChecks>,
    /// Guards: would the node refuse a change? Asked before the first change of a run. They are
    /// outside the stages, because a gate's digest covers only what is done.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guards: Vec<Guard>,
    /// The units, paths and addresses of each catalogue operation, by the instance of its step.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub objects: BTreeMap<String, Vec<String>>,
    /// What is shown instead of a script, by the instance of its step. No digest covers it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub short_forms: BTreeMap<String, crate::shell::Word>,
    /// The short forms that operations declare for their command and for their undo, by step instance.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub short_commands: BTreeMap<String, [Option<String>; 2]>,
    /// What looks show if they are true.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub facts: Vec<(Look, Fact)>,
    /// Paths that the plan mounts, unmounts, links or copies. hawiz's own state must not be below
    /// them.
    #[serde(default)]
    pub paths: Vec<Value>,
    /// Addresses that the plan moves. hawiz must not reach a node by one of them.
    #[serde(default)]
    pub addresses: Vec<Value>,
    /// `failover`: the target time without service, from the site file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rto: Option<Duration>,
    /// `failover`: how far the standby may be behind, from the site file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rpo: Option<Duration>,
    /// Its part in `hawiz drill`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drill: Option<drill::Drill>,
    /// Only in plans that 0.4.0 has stored: the stages that it skipped because the answers file lacked their gates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out_stages: Vec<String>,
    /// The texts that depend on which shell a node has. No digest covers them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub doubtful_scripts: Vec<DoubtfulScript>,
    /// The digest of its commands. [`Plan::content_hash`] covers more.
    pub digest: String,
    /// The digest of what the operator decided about the whole plan. Empty in plans of older versions.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub decisions: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SourceFile {
    pub what: String,
    pub path: String,
    pub digest: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SecretSpec {
    pub name: String,
    pub prompt: String,
    /// The site file's command that prints the secret, if any.
    #[serde(default)]
    pub argv: Option<Vec<String>>,
    /// A password that the site file has as plain text. A stored plan gets it from there again.
    #[serde(skip)]
    pub value: Option<Value>,
}

/// The guard of a change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Guard {
    /// The instance of the change.
    pub step: String,
    /// *Yes*: the change is possible. *No*: the node would refuse it; the evidence has the reason.
    pub look: Look,
}

/// Shell text of the site that has syntax of bash, or that the shell of the control host cannot parse.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DoubtfulScript {
    /// For messages: the step or the input.
    pub name: String,
    /// Those that may run it.
    pub nodes: Vec<String>,
    /// False if the node's `sh` cannot parse it. Prints `bash` if that is bash.
    pub look: Look,
    /// The syntax of bash in it, and the remedy.
    pub bash_syntax: Option<(String, String)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Proof {
    pub node: String,
    pub steps: Vec<Step>,
}

impl Plan {
    /// Those of the moving addresses that ARP finds.
    pub fn ipv4_addresses(&self) -> std::collections::BTreeSet<std::net::Ipv4Addr> {
        self.addresses.iter().filter_map(|address| address.to_display().parse().ok()).collect()
    }

    /// Gives a stored plan the passwords that the site file has as plain text.
    pub fn restore_secrets(&mut self, of_site: &[SecretSpec]) {
        for secret in &mut self.secrets {
            secret.value = of_site.iter().find(|other| other.name == secret.name).and_then(|other| other.value.clone());
        }
        let unplanned = self.failover.as_mut().and_then(|failover| failover.instead.as_mut());
        unplanned.into_iter().for_each(|plan| plan.restore_secrets(of_site));
    }

    /// Where it does less than the operator may expect.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.unused_target_warning().into_iter()
    }

    /// The digest that a new answers file gets.
    pub fn answers_digest(&self) -> &str {
        if self.decisions.is_empty() { &self.digest } else { &self.decisions }
    }

    /// Whether `plan` of an answers file means this plan.
    pub fn has_digest(&self, digest: &str) -> bool {
        digest.split(' ').any(|one| one == self.digest || one == self.answers_digest())
    }

    /// The nodes of a set ([`is_set`]), in the order of the site file. `all` and `peers` do not
    /// contain the node that an unplanned failover has lost.
    pub fn exclusive_nodes(&self, set: &str) -> impl Iterator<Item = &Node> {
        let named = set.strip_prefix(NAMED).map(|names| names.split(' ').collect::<Vec<_>>());
        let usual = move |n: &str| {
            (self.all.is_empty() || self.all.iter().any(|a| a == n))
                && (set == "all" || Some(n) != self.target.as_deref())
                && self.lost_node() != Some(n)
        };
        self.nodes.iter().filter(move |n| match &named {
            Some(names) => names.contains(&n.name.as_str()),
            None => usual(&n.name),
        })
    }

    /// A run-time value by its key (see [`crate::shell::RuntimeVar`]), from the captures of the run
    /// and the site file.
    pub fn value(&self, learnt: &BTreeMap<String, Value>, key: &str) -> Option<Value> {
        if let Some(v) = learnt.get(key) {
            return Some(v.clone());
        }
        let (base, var) = key.rsplit_once('.')?;
        let one = |node: &str| learnt.get(&format!("{var}@{node}")).cloned().or_else(|| self.node(node)?.variable(var));
        if is_set(base) {
            let nodes: Vec<&str> = self.exclusive_nodes(base).map(|n| n.name.as_str()).collect();
            let line = |n: &&str| Some([n.as_bytes(), b" ", &one(n)?.0].concat());
            let lines: Vec<Vec<u8>> = nodes.iter().filter_map(line).collect();
            // Without nodes, the value is empty. With nodes that have no value yet, it is unknown.
            return (nodes.is_empty() || !lines.is_empty()).then(|| Value(lines.join(&b'\n')));
        }
        one(&learnt.get(base)?.to_display())
    }

    /// `rejoin`: the checks at the end that the target is a standby.
    pub fn closing_standby(&self) -> Option<&Proof> {
        self.standby.first().filter(|_| self.closing.is_some())
    }

    /// The guard of a change, if its kind has one.
    pub fn guard(&self, step: &Step) -> Option<&Look> {
        self.guards.iter().find(|g| g.step == step.instance).map(|g| &g.look)
    }

    pub fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|n| n.name == name)
    }

    /// Whether a program on this node can get the operator's terminal. Behind `via` there is only a
    /// shell's standard input.
    pub fn supports_passthrough(&self, node: &str) -> bool {
        node == "here" || self.node(node).is_some_and(|n| !matches!(n.how, Connection::Via(_)))
    }

    /// All steps of the stages, in order.
    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.stages.iter().flat_map(|s| &s.steps)
    }

    /// Whether a run locks this node if it answers: it changes the node, or the node is a peer.
    pub fn locks(&self, node: &str) -> bool {
        let is_peer = self.exclusive && self.lost_node() != Some(node) && self.proof.iter().any(|p| p.node == node);
        self.changes(node) || is_peer && self.steps().any(Step::is_change)
    }

    pub fn changes(&self, node: &str) -> bool {
        self.steps().any(|step| step.is_change() && matches!(&step.place, Location::Node(own) if own == node))
    }

    /// The nodes that an inspection greets. `all`: also those without a step or a check.
    pub fn inspected_nodes(&self, proofs: bool, all: bool) -> Vec<String> {
        let mut nodes = self.required_nodes(proofs);
        let others = self.nodes.iter().map(|node| &node.name).filter(|name| all && !nodes.contains(name));
        let others: Vec<String> = others.cloned().collect();
        nodes.extend(others);
        nodes
    }

    /// The nodes that the steps name, followed by those of the proof. Nodes that are found or
    /// chosen during the run are not included.
    pub fn required_nodes(&self, proofs: bool) -> Vec<String> {
        let mut nodes: Vec<String> = Vec::new();
        let mut add = |place: &Location| {
            let node = match place {
                Location::Node(node) => node.as_str(),
                Location::Here => "here",
                Location::Role(_) | Location::OneOf { .. } => return,
            };
            if !nodes.iter().any(|n| n == node) {
                nodes.push(node.to_string());
            }
        };
        self.stages.iter().filter_map(|s| s.when_on.as_ref()).for_each(&mut add);
        let lost = self.lost_node();
        let proofs = self.proof.iter().filter(|p| proofs && lost != Some(&p.node));
        let roles = self.role_proofs();
        let looked = self.closing.iter().chain(&self.standby).chain(proofs).chain(roles).flat_map(|p| &p.steps);
        for step in self.steps().chain(looked) {
            add(&step.place);
            if let StepKind::Check(c) = &step.what {
                c.looks.iter().for_each(|(place, _)| add(place));
            }
        }
        nodes
    }

    /// The steps of the stages, and all checks outside of them.
    pub fn all_steps(&self) -> impl Iterator<Item = &Step> {
        self.steps().chain(self.data.iter().flat_map(DataChecks::steps)).chain(self.checks_of_roles_and_service())
    }

    fn checks_of_roles_and_service(&self) -> impl Iterator<Item = &Step> {
        let proofs = self.proof.iter().chain(&self.closing).chain(&self.undone).chain(&self.standby).chain(&self.alive);
        proofs.flat_map(|p| &p.steps).chain(self.service_steps())
    }

    /// Calls `each` for every command that may be sent or shown.
    pub fn each_command<'a>(&'a self, mut visit: impl FnMut(&'a ShellCommand)) {
        let mut each = |command: &'a ShellCommand| {
            visit(command);
            for part in command.stdin.iter().flat_map(|stdin| &stdin.0) {
                if let StdinPart::Output { command, .. } = part {
                    visit(command);
                }
            }
        };
        self.stages.iter().for_each(|s| s.for_commands(&mut each));
        self.data.iter().flat_map(DataChecks::steps).for_each(|s| s.for_commands(&mut each));
        self.moving.iter().for_each(|l| each(&l.command));
        self.guards.iter().for_each(|g| each(&g.look.command));
        self.checks_of_roles_and_service().for_each(|s| s.for_commands(&mut each));
    }
}
