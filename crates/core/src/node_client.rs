//! The interface between the engine and the nodes: looks, recorded steps, locks, and claim status
//! after a lost link.
//!
//! The engine does not know whether a node is this machine, a shell behind `via` or a host behind
//! SSH. [`hawiz_nodes::session::Fleet`] is the real implementation; [`hawiz_model`] has a simulated one.
//!
//! Invariant: a missing exit code is `None`, never 0.
//! Invariant: [`ClaimStatus::Never`] is only reported of a claim that was made final, so that
//! nothing can start it afterwards.

use crate::moving_address::{AddressUse, parse as parse_address};
use crate::plan::{Look, Plan};
use crate::records::claim::Claim;
use crate::records::event::SilentNode;
use crate::records::system_record::SystemRecord;
use crate::shell::Value;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

/// A command with its run-time values, ready to be sent.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PreparedCommand {
    /// The whole script: environment, run-time values, functions, constants, text.
    pub script: Vec<u8>,
    /// Its standard input; `None`: empty.
    pub stdin: Option<Vec<u8>>,
    /// The command received a secret, so its output is deleted from the node after it was read.
    pub secret: bool,
}

/// The first answer of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Greeting {
    /// The random id in the node's state directory; `None` before the first recorded step there.
    pub identity: Option<String>,
    pub boot: String,
    /// The user id that runs the commands.
    pub uid: u32,
    /// The state directory in use.
    pub state: String,
    /// Why steps on this node run without claims and lock, if they do. Reported in the plan, at the
    /// gate and in the final report.
    pub unrecorded: Option<String>,
    /// The cause of `unrecorded`, if it was found when the session was opened.
    #[serde(default)]
    pub state_problem: Option<StateDirProblem>,
    /// The node's own addresses without prefix length. They identify *this machine* and a moved
    /// address.
    #[serde(default)]
    pub addresses: Vec<String>,
    #[serde(skip)]
    pub uses: AddressUse,
    /// The system records on this node.
    #[serde(default)]
    pub registers: Vec<SystemRecord>,
    /// A drill runs on this node, or has left its files.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_sandbox: bool,
}

/// Why a node cannot keep records. The names are the codes that `crates/nodes/src/session/hello.sh` sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StateDirProblem {
    NoSetsid,
    NoProc,
    ReadOnly,
    /// On a network file system.
    Shared,
    /// A reboot deletes it.
    Volatile,
    NotWritable,
}

impl StateDirProblem {
    pub fn from_code(code: &str) -> Option<Self> {
        serde_json::from_value(code.into()).ok()
    }
}

/// Why the plan must not run over the session with this node: it moves the address that the session
/// uses. `by`: the result of [`NodeClient::reached`]. A host name does not tell which address is in
/// use, so the addresses are compared.
pub fn cuts_itself_off(plan: &Plan, node: &str, by: &[String]) -> Option<String> {
    let moving: Vec<IpAddr> = plan.addresses.iter().filter_map(|a| parse_address(&a.to_display())).collect();
    let by = by.iter().filter_map(|a| parse_address(a)).find(|a| moving.contains(a))?;
    let name = plan.node(node).and_then(|n| n.address.as_deref()).filter(|name| parse_address(name) != Some(by));
    let known_as = name.map(|name| format!(" (`{name}`)")).unwrap_or_default();
    Some(format!(
        "{node} is reached by {by}{known_as}, and this plan moves that address; give the node its own address in the site file, one that \
         stays with it"
    ))
}

/// Why a node cannot be used now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreachable {
    pub node: String,
    /// A lower-case fragment for "cannot reach `n`: …".
    pub reason: String,
    /// The remedy.
    pub hint: Option<String>,
}
impl Unreachable {
    /// The reason and the remedy in one text.
    pub fn why(&self) -> String {
        match &self.hint {
            Some(hint) => format!("{}; {hint}", self.reason),
            None => self.reason.clone(),
        }
    }
}

/// The reply of a look.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LookReply {
    /// `None`: killed, deadline, or link lost.
    pub code: Option<i32>,
    pub out: Value,
    pub err: Value,
    /// Why there is no exit code.
    pub problem: Option<String>,
}

impl LookReply {
    /// Whether the look was ended at its deadline.
    pub fn is_late(&self) -> bool {
        self.problem.as_ref().is_some_and(|problem| problem.starts_with(LATE))
    }
}

/// One of several looks that are taken in parallel.
#[derive(Clone, Debug, PartialEq)]
pub struct LookCall {
    pub node: String,
    pub sent: PreparedCommand,
    pub deadline: Duration,
}

/// The questions for one node: its greeting, then these looks in order.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeQuestions {
    pub node: String,
    pub looks: Vec<LookCall>,
}

/// The answers of one node. There are no replies if it could not be greeted.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeAnswers {
    pub greeting: Result<Greeting, Unreachable>,
    pub replies: Vec<Result<LookReply, Unreachable>>,
}

/// What one node is asked about another one that does not answer.
#[derive(Clone, Debug, PartialEq)]
pub struct PeerChecks {
    pub about: String,
    pub sign_of_life: LookCall,
    /// The checks of the service, for the case that the other node is the active one.
    pub service: Vec<LookCall>,
}

/// Is told the answers of a node as soon as they are there, on any thread, with the position of its
/// questions.
pub type OnAnswer<'a> = &'a (dyn Fn(usize, &NodeAnswers) + Sync);

/// A look that will probably be taken next.
#[derive(Clone, Debug, PartialEq)]
pub struct NextLook {
    pub call: LookCall,
    /// It is only needed if the look before it was true. Otherwise all that follow are left out as
    /// well.
    pub if_true: bool,
    /// The exit code that means *true*, then others after which waiting is useless.
    pub final_codes: Vec<i32>,
    /// The node repeats the look for this long, until it ends with one of `final_codes`.
    pub repeat_for: Duration,
}

/// A recorded step that is started together with others.
#[derive(Clone, Debug, PartialEq)]
pub struct StepStart {
    pub node: String,
    pub claim: Claim,
    pub sent: PreparedCommand,
}

/// Which rounds of probes are needed.
#[derive(Clone, Copy, Debug)]
pub struct RoundRequest {
    pub now: Duration,
    /// If no round has begun since then, one begins at once.
    pub not_before: Duration,
    /// How long news is waited for. With zero nobody waits for the round that comes next.
    pub wait: Duration,
}

/// One round of probes for a node's signs of life. Times are those of the run's clock.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ProbeRound {
    pub began: Duration,
    /// `None` while the round goes on.
    pub ended: Option<Duration>,
    /// What the node's SSH port or its shell has answered.
    pub banner: Option<String>,
    /// The replies so far, in the order of the requests.
    pub replies: Vec<Option<Result<LookReply, Unreachable>>>,
}

/// One check of the service, with the meaning of its exit codes.
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceCall {
    pub call: LookCall,
    pub look: Look,
}

/// How long the checks of the service are repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WatchMode {
    /// Not yet: only their sessions are opened.
    Prepare,
    UntilFailure,
    Always,
}

/// The result of running the checks of the service once.
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceProbe {
    /// On the run's clock.
    pub at: Duration,
    /// The reply of the first check that was not true.
    pub failure: Option<LookReply>,
}

/// How [`LookReply::problem`] begins if the look has exceeded its deadline.
pub const LATE: &str = "it did not end within";

/// The largest output of a look that is kept whole, in bytes. A captured value must be shorter.
pub const LONGEST: usize = 512 << 10;

/// Why a node did not start a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// Another control host has this run's lock now. This ends the whole run.
    LockTaken(String),
    /// Disk full, no session, …
    Other(String),
}

impl Refusal {
    pub fn why(&self) -> &str {
        let (Refusal::LockTaken(why) | Refusal::Other(why)) = self;
        why
    }
}

/// The result of starting a step.
#[derive(Clone, Debug, PartialEq)]
pub enum StartResult {
    Running,
    /// Nothing was started, for this reason.
    Refused(Refusal),
    /// The link was lost during the start. [`NodeClient::claim_status`] tells the result.
    Lost(String),
}

/// The progress of a running step.
#[derive(Clone, Debug, PartialEq)]
pub enum StepProgress {
    /// Nothing new within the given time.
    Quiet,
    /// Output in order; `true` = standard error.
    Output(bool, Vec<u8>),
    Done(i32),
    /// The link was lost. [`NodeClient::claim_status`] tells the result.
    Lost(String),
}

/// The status of a claim on its node. `Never` is final: the node has made a later start impossible
/// before it answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClaimStatus {
    Never,
    Running,
    Done(i32),
    /// The record is gone, the process is gone without an exit code, or the node was rebooted, for
    /// this reason.
    Unknown(String),
}

/// The state of a node's lock.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lock {
    /// The lock holder, as text.
    pub held: Option<String>,
    /// The run that holds the lock.
    pub run: Option<String>,
    /// Why the lock holder cannot be determined. The lock then counts as taken.
    pub unknown: Option<String>,
    /// The node did not answer, so the state of its lock is unknown.
    pub silent: bool,
    /// Runs whose lock was broken and that were not continued since.
    pub broken: Vec<BrokenLock>,
    /// The newest run of the system that has begun a step on the node.
    pub last_run: Option<String>,
}

impl Lock {
    /// `take_lock` in `catalog/role_guard/state.sh` gives it that name.
    pub fn is_of_boot_guard(&self) -> bool {
        self.run.as_ref().is_some_and(|run| run.starts_with("boot-"))
    }
}

/// A run whose lock was broken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenLock {
    pub run: String,
    /// Who broke the lock, when and why.
    pub why: String,
    /// The run has begun a step on this node.
    pub has_begun_step: bool,
}

/// The result of requesting a node's lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LockResult {
    Ours,
    /// Another run has it: describes the lock holder.
    Held(String),
    /// This run has it, but on another control host, which has continued it: describes the lock
    /// holder.
    Taken(String),
    /// The node cannot keep a lock, for this reason (see [`Greeting::unrecorded`]).
    Impossible(String),
    /// It is unknown whether another run has the lock, or its file is not trustworthy, for this
    /// reason.
    Closed(String),
}

/// The message and the hint for [`LockResult::Closed`].
pub fn closed(node: &str, why: &str) -> (String, String) {
    let text = format!("cannot tell whether another run has locked {node}: {why}");
    let help = "reach it as root (`become` in the site file), or name a folder that only its login can write to, \
                with `state` in the site file";
    (text, help.into())
}

/// The nodes of one run.
///
/// Invariant: no method asks or prints anything, and no method repeats a change.
/// Invariant: a default body only calls other methods, so no client can leave a feature out unnoticed.
pub trait NodeClient {
    /// Starts opening sessions in the background. Errors are reported by [`NodeClient::greet`].
    fn preconnect(&mut self, nodes: &[String]);
    /// Waits until the sessions with these nodes are open or have failed, but no longer than `within`.
    /// Returns the nodes that have not answered yet. [`NodeClient::greet`] reports the errors.
    fn await_sessions(&mut self, nodes: &[String], within: Duration) -> Vec<SilentNode>;
    /// Names the looks that will probably be taken next on one node, in this order. The client may
    /// send them along with the next request there, and [`NodeClient::look_all`] returns their
    /// answers, unless a change was started on any node since. Wrong predictions do no harm.
    fn look_ahead(&mut self, node: &str, looks: Vec<NextLook>);
    /// Sends these looks now, so that the node takes them while hawiz works on another one.
    fn send_looks_ahead(&mut self, node: &str);
    /// Greets nodes in parallel. The answers have the order of the nodes.
    fn greet_all(&mut self, nodes: &[String]) -> Vec<Result<Greeting, Unreachable>> {
        nodes.iter().map(|n| self.greet(n)).collect()
    }
    /// Takes looks on several nodes in parallel, those of one node in order. The answers have the
    /// order of the requests.
    fn look_all(&mut self, asks: &[LookCall]) -> Vec<Result<LookReply, Unreachable>> {
        asks.iter().map(|a| self.look(&a.node, &a.sent, a.deadline)).collect()
    }
    /// The same for facts that change by themselves, such as positions. An earlier answer is never used.
    fn look_all_anew(&mut self, asks: &[LookCall]) -> Vec<Result<LookReply, Unreachable>> {
        self.look_all(asks)
    }
    /// The same for many checks of a run. Those of a node share one client of its server, which ends with them.
    fn look_all_together(&mut self, asks: &[LookCall]) -> Vec<Result<LookReply, Unreachable>> {
        self.look_all(asks)
    }
    /// Asks several nodes in parallel, each for itself, so that a silent node delays no other one. The
    /// answers have the order of the questions.
    fn ask_nodes(&mut self, questions: &[NodeQuestions], on_answer: OnAnswer) -> Vec<NodeAnswers> {
        let nodes: Vec<String> = questions.iter().map(|q| q.node.clone()).collect();
        let greetings = self.greet_all(&nodes);
        let mut all = Vec::new();
        for (position, (asked, greeting)) in questions.iter().zip(greetings).enumerate() {
            let replies = if greeting.is_ok() { self.look_all(&asked.looks) } else { Vec::new() };
            let answers = NodeAnswers { greeting, replies };
            on_answer(position, &answers);
            all.push(answers);
        }
        all
    }
    /// Opens the node's session if necessary and returns its greeting. Creates nothing on the node.
    fn greet(&mut self, node: &str) -> Result<Greeting, Unreachable>;
    /// Runs a look. Creates nothing on the node. Fails if there is no session.
    fn look(&mut self, node: &str, sent: &PreparedCommand, deadline: Duration) -> Result<LookReply, Unreachable>;
    /// Creates the node's identity and takes its lock for this run. Never waits. Runs of unrelated systems
    /// ([`crate::plan::identity::are_related`]) have their locks at the same time.
    ///
    /// A lock of the same run is taken over unless another control host has continued the run. The
    /// first lock of a run stores its marker on the node. `holder` describes login, host and pid;
    /// run and time are added.
    fn lock(&mut self, node: &str, run: &str, marker: &str, holder: &str) -> Result<LockResult, Unreachable>;
    /// The state of each node's lock, as far as it concerns this system. Changes nothing.
    fn lock_state(&mut self, nodes: &[String]) -> Vec<Lock>;
    /// Locks several nodes in parallel. The results have the order of the nodes.
    fn lock_all(
        &mut self,
        nodes: &[String],
        run: &str,
        marker: &str,
        holder: &str,
    ) -> Vec<Result<LockResult, Unreachable>> {
        nodes.iter().map(|n| self.lock(n, run, marker, holder)).collect()
    }
    /// Only these nodes get a replica of the journal from now on. Before the first call all do.
    fn replicate_to(&mut self, nodes: &[String]);
    /// The generation of this run's lock on a node.
    fn lock_generation(&self, node: &str) -> Option<String>;
    /// Releases a stale lock. Its holder must be known to have ended, from the records of this
    /// control host or from a replica on one of `others`. Returns whose lock it was and how that is
    /// known. Returns `None` if that is unknown or a step still runs there; then nothing was
    /// changed.
    fn release_stale_lock(&mut self, node: &str, others: &[String]) -> Option<String>;
    /// The addresses that the session with a node uses, as far as they are known: the one that its
    /// sshd reports, and the one that was connected to.
    fn reached(&self, node: &str) -> Vec<String>;

    /// Other runs that have begun a step on the node since this run's last one. The node reports
    /// them with its lock.
    fn later_runs(&self, node: &str) -> Vec<String>;
    /// Asks nodes in parallel, with a short timeout, whether this run still has their locks.
    /// [`NodeClient::lock_taken_by`] returns the results. A node that has confirmed its lock a
    /// moment ago is not asked again.
    fn check_locks(&mut self, nodes: &[String], within: Duration);
    /// Describes who has taken this run's lock of the node, by the last answer. Sends nothing.
    fn lock_taken_by(&mut self, node: &str) -> Option<String>;
    /// Releases the lock and marks the run as finished. The node deletes a finished run's record
    /// after 30 days; a new lock removes the mark.
    fn unlock(&mut self, node: &str, run: &str) -> Result<(), Unreachable>;
    /// Releases the locks of several nodes in parallel.
    fn unlock_all(&mut self, nodes: &[String], run: &str) -> Vec<Result<(), Unreachable>> {
        nodes.iter().map(|n| self.unlock(n, run)).collect()
    }
    /// Force-unlocks a node and returns its former lock holder. Late claims of that holder fail,
    /// and its claims that have not begun never begin. The holder is shown `reason` and the new
    /// lock holder.
    fn break_lock(&mut self, node: &str, reason: &str) -> Result<Option<String>, Unreachable>;
    /// Writes a system record on a node, whole or not at all. An older record never replaces a
    /// newer one. Needs the lock. Fails if the record is not there afterwards.
    fn write_system_record(&mut self, node: &str, record: &SystemRecord) -> Result<(), String>;
    /// Writes a system record on several nodes in parallel. The results have the order of the nodes.
    fn write_system_records(&mut self, nodes: &[String], record: &SystemRecord) -> Vec<Result<(), String>> {
        nodes.iter().map(|node| self.write_system_record(node, record)).collect()
    }
    /// Claims a step and starts it. Returns when the node has confirmed or refused the start. Needs
    /// the lock, unless the node is unrecorded. Returns `Lost` if the attempt was claimed before;
    /// then ask for its status.
    fn start(&mut self, node: &str, claim: &Claim, sent: &PreparedCommand) -> StartResult;
    /// Announces how many steps will start at the same time on each of these nodes.
    fn prepare_parallel_steps(&mut self, nodes: &BTreeMap<String, usize>);
    /// Claims and starts several steps, on several nodes in parallel. The results have the order of
    /// the steps. Each step is then followed with [`NodeClient::poll`].
    fn start_all(&mut self, steps: &[StepStart]) -> Vec<StartResult> {
        steps.iter().map(|s| self.start(&s.node, &s.claim, &s.sent)).collect()
    }
    /// Claims a step like [`NodeClient::start`] and writes its script to the node, to be started on
    /// a terminal there. Returns the script's path. Fails if the claim is not certain; then the
    /// script must not be started.
    fn stage_script(&mut self, node: &str, claim: &Claim, sent: &PreparedCommand) -> Result<String, Refusal>;
    /// Waits up to `wait` for output or the end of the step. After a lost link, the output
    /// continues where it stopped.
    fn poll(&mut self, node: &str, claim: &Claim, wait: Duration) -> StepProgress;
    /// Makes the claim final and returns its status. Reconnects if necessary.
    fn claim_status(&mut self, node: &str, claim: &Claim) -> Result<ClaimStatus, Unreachable>;
    /// Ends the step's process group: TERM, then KILL after `grace`. Returns the claim's status.
    fn cancel(&mut self, node: &str, claim: &Claim, grace: Duration) -> Result<ClaimStatus, Unreachable>;
    /// The stored output of a step (beginning and end).
    fn output(&mut self, node: &str, claim: &Claim) -> Result<(Value, Value), Unreachable>;
    /// The banner of a node's SSH port, as a sign of life. Probed from this machine, without a
    /// login.
    fn probe_port(&mut self, node: &str, within: Duration) -> Option<String>;
    /// Probes the SSH port and takes looks that may show a sign of life, all in parallel, even on
    /// one node. Repeats this in the background from the first call on. Returns the rounds that have
    /// ended since the last call, and the current one. The replies have the order of the requests.
    ///
    /// A client without a background probes one round now.
    fn watch_liveness(
        &mut self,
        node: &str,
        asks: &[LookCall],
        within: Duration,
        request: RoundRequest,
    ) -> Vec<ProbeRound> {
        let banner = self.probe_port(node, within);
        let replies = self.look_all(asks).into_iter().map(Some).collect();
        vec![ProbeRound { began: request.now, ended: Some(request.now), banner, replies }]
    }
    /// Repeats these checks in the background, one after the other, instead of those of the last call.
    /// Returns the last results of those. So each later result belongs to the new checks.
    fn watch_service(&mut self, calls: Vec<ServiceCall>, mode: WatchMode) -> Vec<ServiceProbe>;
    /// The results since the last call, the oldest first. Does not wait.
    fn service_probes(&mut self) -> Vec<ServiceProbe>;
    /// Ends the probes in the background, also those that still run on a node. Does not wait.
    fn stop_watching(&mut self);
    /// Nodes attested as down: stop trying to connect after `within`.
    fn limit_wait(&mut self, nodes: &[String], within: Duration);
    /// Writes one line to the node's syslog. Errors are ignored.
    fn syslog(&mut self, node: &str, line: &str);
    /// Closes the session, so that the next request opens a new one.
    fn reconnect(&mut self, node: &str);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_that_moves_the_address_in_use_cuts_itself_off() {
        let plan: Plan = serde_json::from_str(
            r#"{"format":1,"hawiz":"0","procedure":"p","title":"t","sources":[],"target":null,"here":null,"env":[],"functions":[],"captures":[],
                "nodes":[{"name":"a","how":"ssh","address":"vip.example"},{"name":"b","how":{"via":["ssh","b","sh"]}}],"inputs":[],"secrets":[],
                "stages":[],"exclusive":false,"activates":false,"proof":[],"digest":"d"}"#,
        )
        .expect("a plan");
        let moving = ["10.5.106.7", "fd00:0:0::7/64"].map(Value::from).to_vec();
        let plan = Plan { addresses: moving, ..plan };
        let why = |node: &str, by: &[&str]| {
            cuts_itself_off(&plan, node, &by.iter().map(|a| a.to_string()).collect::<Vec<_>>())
        };
        let said = why("a", &["10.5.106.7"]).expect("it is the address that moves");
        assert!(
            said.starts_with("a is reached by 10.5.106.7 (`vip.example`), and this plan moves that address; "),
            "{said}"
        );
        for same in ["::ffff:10.5.106.7", "fd00::7", "fd00:0::0007%eth0", "[fd00::7]"] {
            assert!(why("b", &["10.0.0.1", same]).is_some(), "{same}");
        }
        for other in ["10.5.106.70", "fd00::70", "vip.example", "", "`nc 10.5.106.7 22`"] {
            assert_eq!(why("a", &[other]), None, "{other}");
        }
    }
}
