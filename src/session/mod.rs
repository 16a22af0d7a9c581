//! Sessions with the nodes: one protocol for every transport.
//!
//! Invariant: a request costs one round trip.
//! Invariant: an answer comes from the node; hawiz never makes one up.
//!
//! A link can be cut at any byte, and hawiz must still be able to tell whether a step ran. So every
//! node gets the same small prelude (`frame.sh`, `lock.sh`, `steps.sh`) over the stream that its
//! transport opens. The node keeps the record: it claims the step, starts it under a supervisor
//! that outlives the link, and stores its exit code.
//!
//! The rules of the protocol, and where they are implemented:
//! 1. *Never started* is final. The supervisor and a status request race to create the claim's `go`
//!    file; the first one decides (`hz_tell`, `supervisor.sh`).
//! 2. The state directory is local to the node. *Never started* needs the run's marker and the same
//!    boot id (`hz_judge`, `hz_tell`).
//! 3. A supervisor is identified by boot id, pid namespace, pid and start time (`hz_alive`).
//! 4. A refusal has a reason. Disk space is reserved before the start, a result is written once,
//!    and stored output is limited (`hz_claim`).
//! 5. A claim belongs to one generation of the lock; a takeover renames the generation (`hz_take`,
//!    [`lock`], [`takeover`]).
//! 6. A step has the environment of the login (`supervisor.sh`, [`crate::transport`]).
//! 7. The node needs only POSIX tools and `setsid`.
//! 8. A check that is late is killed as a process group, through a second stream; the session goes
//!    on.
//!
//! With `become = "sudo"` the whole session runs as root, so claims, lock and identity belong to
//! root too. Sessions do not depend on each other ([`node_session`]): requests to several nodes run
//! in parallel ([`parallel`]), and the answers come back in the order of the requests.

mod beside;
mod bounded_buffer;
mod connect;
mod liveness;
mod lock;
mod look_ahead;
mod node_session;
mod parallel;
mod port_probe;
mod prelude;
mod privilege;
mod protocol;
mod replicate;
mod short_waits;
mod stage_script;
mod step;
mod stream;
mod survey;
mod takeover;
mod waiting;
mod watcher;

use crate::journal::{self, Journal, RunFiles};
use crate::node_client::{
    ClaimStatus, Greeting, LockResult, LookCall, LookReply, NextLook, NodeAnswers, NodeClient, NodeQuestions, OnAnswer,
    PreparedCommand, ProbeRound, Refusal, RoundRequest, StartResult, StepProgress, StepStart, Unreachable,
};
use crate::plan::Node;
use crate::records::claim::Claim;
use crate::records::event::SilentNode;
use crate::records::system_record::SystemRecord;
use crate::shell::Value;
use crate::transport::{Connections, LoginPrompt, LoginReply, SshInfo, room};
use connect::Connector;
pub use connect::DEFAULT_STATE_DIR;
pub use lock::{BrokenLock, Lock};
use node_session::NodeSession;
use protocol::now;
pub use replicate::unpack_plan;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
pub use survey::AnswerLimit;
pub use takeover::{FetchedReplica, LeftoverClaim, LockStatus, claim_name};
use watcher::Watcher;

/// Answers every login prompt with [`LoginReply::Nobody`].
pub type NoLoginPrompter = fn(&LoginPrompt) -> LoginReply;

/// The reply to a check, with its start and its duration.
pub struct TimedReply {
    pub at: SystemTime,
    pub took: Duration,
    pub reply: Result<LookReply, Unreachable>,
}

/// The sessions with the nodes of one run. `P` answers login prompts. It is called only on the
/// thread that uses the fleet, so it need not be `Send`.
pub struct Fleet<P = NoLoginPrompter> {
    sessions: Vec<NodeSession>,
    connections: Arc<Connections>,
    prompter: P,
    /// The operator wants no further login prompts in the current wait.
    refuses_logins: bool,
    /// The folder in which this control host keeps the records of its runs.
    records: Option<PathBuf>,
    /// Probe nodes for signs of life.
    watchers: Vec<Watcher>,
}

/// On more nodes, the locks are not asked for while a step runs, but before the next change.
const MAX_CONFIRMED: usize = 8;

fn unknown_node(node: &str) -> Unreachable {
    Unreachable { node: node.into(), reason: "the plan has no such node".into(), hint: None }
}

impl Fleet {
    /// Connects to no node yet. `base` is the folder of the site file, for `via`.
    pub fn new(nodes: Vec<Node>, base: PathBuf) -> Fleet {
        room::make(nodes.len());
        // For tests on machines whose temporary folder is a tmpfs. Claims there last until the next
        // boot, and the boot id is checked anyway.
        let tmpfs = std::env::var_os("HAWIZ_TMPFS_STATE").is_some_and(|v| v == "1");
        let connections = Arc::new(Connections::new(&base));
        let session = |node| NodeSession::new(Connector { node, connections: Arc::clone(&connections), tmpfs });
        let sessions = nodes.into_iter().map(session).collect();
        let prompter: NoLoginPrompter = |_| LoginReply::Nobody;
        Fleet { sessions, connections, prompter, refuses_logins: false, records: None, watchers: Vec::new() }
    }
}

impl<P: FnMut(&LoginPrompt) -> LoginReply> Fleet<P> {
    /// Replaces the function that answers login prompts.
    pub fn with_prompter<Q: FnMut(&LoginPrompt) -> LoginReply>(self, prompter: Q) -> Fleet<Q> {
        Fleet {
            sessions: self.sessions,
            connections: self.connections,
            prompter,
            refuses_logins: false,
            records: self.records,
            watchers: self.watchers,
        }
    }
    /// Sets the folder with the records of this control host.
    pub fn with_records(self, state: &std::path::Path) -> Self {
        Fleet { records: Some(state.to_path_buf()), ..self }
    }
    /// Answers login prompts on the caller's thread, before the sessions are used in parallel.
    fn answer_logins(&mut self, nodes: &[&str]) {
        // A node with a limited wait is not worth a question to the operator.
        let closed = |s: &&NodeSession| {
            nodes.contains(&s.connector.node.name.as_str()) && !s.has_first_answer() && s.max_wait.is_none()
        };
        let closed: Vec<&Node> = self.sessions.iter().filter(closed).map(|s| &s.connector.node).collect();
        let limit = self.sessions.iter().find_map(|s| s.answer_limit).map(|limit| now() + limit.within);
        let is_enough = || limit.is_some_and(|until| now() >= until);
        self.connections.await_logins(&closed, &mut self.prompter, &is_enough);
    }
    /// Returns the state of each node's lock. Changes nothing.
    pub fn lock_state(&mut self, nodes: &[String]) -> Vec<Lock> {
        let locks = self.on_each_node(nodes.iter().map(|n| (n.as_str(), ())), |session, ()| session.lock_state());
        let unknown = || Lock { unknown: Some("the plan has no such node".into()), ..Lock::default() };
        locks.into_iter().map(|lock| lock.unwrap_or_else(unknown)).collect()
    }
    /// Like [`NodeClient::look_all`], with the time that each check took.
    pub fn look_timed(&mut self, calls: &[LookCall]) -> Vec<TimedReply> {
        let timed = |session: &mut NodeSession, call: &LookCall| {
            let (at, begun) = (SystemTime::now(), Instant::now());
            let reply = session.look(&call.sent, call.deadline);
            TimedReply { at, took: begun.elapsed(), reply }
        };
        let replies = self.on_each_node(calls.iter().map(|call| (call.node.as_str(), call)), timed);
        let unknown = |call: &LookCall| TimedReply {
            at: SystemTime::now(),
            took: Duration::ZERO,
            reply: Err(unknown_node(&call.node)),
        };
        replies.into_iter().zip(calls).map(|(reply, call)| reply.unwrap_or_else(|| unknown(call))).collect()
    }
    /// Sets the run whose journal is replicated to the nodes, and the control hosts that have
    /// worked on it, this one last. The node `here` needs no replica, because the journal is on the
    /// same machine.
    pub fn replicate_run(&mut self, files: RunFiles, control_hosts: &[String]) {
        let files = Arc::new(files);
        for session in &mut self.sessions {
            session.control_hosts = control_hosts.join(" ");
            session.replica.files = (session.connector.node.name != "here").then(|| Arc::clone(&files));
        }
    }
    /// Returns the lock holder of a node and the claims of `run`, or of the holder. Changes no
    /// claim.
    pub fn lock_status(&mut self, node: &str, run: Option<&str>) -> Result<LockStatus, Unreachable> {
        self.greet(node)?;
        self.session(node)?.lock_status(run)
    }
    /// Stops the processes of a claim.
    pub fn end_claim(
        &mut self,
        node: &str,
        run: &str,
        name: &str,
        grace: Duration,
    ) -> Result<ClaimStatus, Unreachable> {
        self.session(node)?.end_claim(run, name, grace)
    }
    /// Lists the runs of which the node has a replica.
    pub fn replicated_runs(&mut self, node: &str) -> Result<Vec<String>, Unreachable> {
        self.replicated_runs_on(&[node.to_string()]).pop().expect("one node was asked")
    }
    /// Does the same for several nodes in parallel.
    pub fn replicated_runs_on(&mut self, nodes: &[String]) -> Vec<Result<Vec<String>, Unreachable>> {
        let greetings = self.greet_all(nodes);
        let runs = self.try_on_nodes(nodes, NodeSession::replicated_runs);
        greetings.into_iter().zip(runs).map(|(greeting, runs)| greeting.and(runs)).collect()
    }
    /// Fetches the replicas of a run from several nodes in parallel.
    pub fn fetch_replicas(&mut self, nodes: &[String], run: &str) -> Vec<Result<Option<FetchedReplica>, Unreachable>> {
        self.try_on_nodes(nodes, |session| session.fetch_replica(run))
    }
    /// Returns what is known of the node's SSH connection, also of a failed one.
    pub fn ssh_info(&self, node: &str) -> Option<SshInfo> {
        self.connections.ssh_info(&self.sessions[self.node_index(node)?].connector.node)
    }
    /// Sets how many bytes of a step's output are kept, per stream.
    pub fn output_limit(mut self, bytes: usize) -> Self {
        self.sessions.iter_mut().for_each(|s| s.output_limit = bytes);
        self
    }
    /// Accepts claims on a tmpfs, like `HAWIZ_TMPFS_STATE=1`.
    pub fn allows_tmpfs(mut self, accepted: bool) -> Self {
        self.sessions.iter_mut().for_each(|s| s.connector.tmpfs = accepted);
        self
    }
    fn node_index(&self, node: &str) -> Option<usize> {
        self.sessions.iter().position(|s| s.connector.node.name == node)
    }
    /// Returns the node's session, after the operator has answered its login and password prompts.
    fn session(&mut self, node: &str) -> Result<&mut NodeSession, Unreachable> {
        self.answer_logins(&[node]);
        let index = self.node_index(node).ok_or_else(|| unknown_node(node))?;
        if self.sessions[index].connector.node.become_root.is_some() && self.sessions[index].greeting.is_none() {
            let greeting = self.sessions[index].greet();
            self.with_password(node, greeting)?;
        }
        Ok(&mut self.sessions[index])
    }
    /// Greets the node again with a password if it needs one to become root. Gives up after three
    /// tries, like `sudo` and `su`.
    fn with_password(
        &mut self,
        node: &str,
        mut greeting: Result<Greeting, Unreachable>,
    ) -> Result<Greeting, Unreachable> {
        for _ in 0..3 {
            let Some(index) = self.node_index(node).filter(|_| greeting.is_err()) else { break };
            let target = &self.sessions[index].connector.node;
            let Some(again) = self.connections.wants_password(target) else { break };
            let how = target.become_root.clone().unwrap_or_default();
            // A password that worked on another node is tried before the operator is asked.
            let known = self.connections.password(target).is_some() && !again;
            if !known {
                let login = if how == "su" { "root".into() } else { self.connections.login_user(target) };
                let LoginReply::Text(text) =
                    (self.prompter)(&LoginPrompt::Become { node: node.into(), how, login, again })
                else {
                    break;
                };
                self.connections.give_password(target, text.to_display().to_string());
            }
            greeting = self.sessions[index].greet();
        }
        greeting
    }
    /// Runs the work of several nodes in parallel and keeps the order for each node. Returns `None`
    /// for an unknown node. If becoming root needs a password, nothing has been done yet: the work
    /// is repeated once the password is there.
    fn on_each_node<'w, W: Copy + Send, R: Send>(
        &mut self,
        work: impl Iterator<Item = (&'w str, W)>,
        action: impl Fn(&mut NodeSession, W) -> R + Sync,
    ) -> Vec<Option<R>> {
        let work: Vec<(&str, W)> = work.collect();
        let mut results = self.each_once(&work, &action);
        let mut locked_out: Vec<&str> = work.iter().map(|(node, _)| *node).collect();
        locked_out.sort_unstable();
        locked_out.dedup();
        locked_out.retain(|node| {
            self.node_index(node).is_some_and(|i| self.connections.lacks_password(&self.sessions[i].connector.node))
        });
        locked_out.retain(|node| self.with_password(node, Err(unknown_node(node))).is_ok());
        let repeated: Vec<usize> = (0..work.len()).filter(|i| locked_out.contains(&work[*i].0)).collect();
        let repeated_work: Vec<(&str, W)> = repeated.iter().map(|i| work[*i]).collect();
        for (i, result) in repeated.into_iter().zip(self.each_once(&repeated_work, &action)) {
            results[i] = result;
        }
        results
    }
    /// Gives each node all its requests at once, the nodes in parallel. The results have the order of
    /// the requests; `None` stands for an unknown node.
    fn by_node<T: Sync, R: Send>(
        &mut self,
        requests: &[T],
        node_of: impl Fn(&T) -> &String,
        action: impl Fn(&mut NodeSession, &[&T]) -> Vec<R> + Sync,
    ) -> Vec<Option<R>> {
        let mut nodes: Vec<(&str, Vec<usize>)> = Vec::new();
        for (i, node) in requests.iter().map(node_of).enumerate() {
            match nodes.iter_mut().find(|(known, _)| known == node) {
                Some((_, indices)) => indices.push(i),
                None => nodes.push((node, vec![i])),
            }
        }
        let work = nodes.iter().map(|(node, indices)| (*node, indices.as_slice()));
        let of_nodes = self.on_each_node(work, |session, indices| {
            action(session, &indices.iter().map(|i| &requests[*i]).collect::<Vec<_>>())
        });
        let mut results: Vec<Option<R>> = requests.iter().map(|_| None).collect();
        for ((_, indices), of_node) in nodes.iter().zip(of_nodes) {
            indices.iter().zip(of_node.into_iter().flatten()).for_each(|(i, result)| results[*i] = Some(result));
        }
        results
    }
    /// Sends the same request to several nodes in parallel.
    fn try_on_nodes<R: Send>(
        &mut self,
        nodes: &[String],
        action: impl Fn(&mut NodeSession) -> Result<R, Unreachable> + Sync,
    ) -> Vec<Result<R, Unreachable>> {
        let results = self.on_each_node(nodes.iter().map(|n| (n.as_str(), ())), |session, ()| action(session));
        let results = results.into_iter().zip(nodes);
        results.map(|(result, node)| result.unwrap_or_else(|| Err(unknown_node(node)))).collect()
    }
    fn each_once<W: Copy + Send, R: Send>(
        &mut self,
        work: &[(&str, W)],
        action: &(impl Fn(&mut NodeSession, W) -> R + Sync),
    ) -> Vec<Option<R>> {
        self.answer_logins(&work.iter().map(|(node, _)| *node).collect::<Vec<_>>());
        let work = work.iter().map(|(node, w)| (self.node_index(node), *w)).collect();
        parallel::run_parallel(&mut self.sessions, work, action)
    }
}

impl<P: FnMut(&LoginPrompt) -> LoginReply> NodeClient for Fleet<P> {
    fn preconnect(&mut self, nodes: &[String]) {
        let is_named = |s: &&mut NodeSession| nodes.contains(&s.connector.node.name);
        parallel::open_in_background(
            self.sessions.iter_mut().filter(is_named).filter_map(NodeSession::start_connecting),
        );
    }

    fn await_sessions(&mut self, nodes: &[String], within: Duration) -> Vec<SilentNode> {
        self.await_first_answers(nodes, within)
    }

    fn greet(&mut self, node: &str) -> Result<Greeting, Unreachable> {
        let greeting = self.session(node)?.greet();
        self.with_password(node, greeting)
    }

    fn greet_all(&mut self, nodes: &[String]) -> Vec<Result<Greeting, Unreachable>> {
        let work: Vec<(&str, ())> = nodes.iter().map(|node| (node.as_str(), ())).collect();
        let greeting = self.each_once(&work, &|session: &mut NodeSession, ()| session.greet());
        let greeting = greeting
            .into_iter()
            .zip(nodes)
            .map(|(greeting, node)| (node, greeting.unwrap_or_else(|| Err(unknown_node(node)))));
        greeting.collect::<Vec<_>>().into_iter().map(|(node, greeting)| self.with_password(node, greeting)).collect()
    }

    fn ask_nodes(&mut self, questions: &[NodeQuestions], on_answer: OnAnswer) -> Vec<NodeAnswers> {
        self.survey(questions, on_answer)
    }

    fn look(&mut self, node: &str, sent: &PreparedCommand, deadline: Duration) -> Result<LookReply, Unreachable> {
        self.session(node)?.look(sent, deadline)
    }

    fn look_all(&mut self, calls: &[LookCall]) -> Vec<Result<LookReply, Unreachable>> {
        // All checks of one node go in one message.
        let replies = self.by_node(calls, |call| &call.node, NodeSession::look_all).into_iter();
        replies.zip(calls).map(|(reply, call)| reply.unwrap_or_else(|| Err(unknown_node(&call.node)))).collect()
    }

    fn lock(&mut self, node: &str, run: &str, marker: &str, holder: &str) -> Result<LockResult, Unreachable> {
        self.session(node)?.lock(run, marker, holder)
    }

    fn lock_all(
        &mut self,
        nodes: &[String],
        run: &str,
        marker: &str,
        holder: &str,
    ) -> Vec<Result<LockResult, Unreachable>> {
        self.try_on_nodes(nodes, |session| session.lock(run, marker, holder))
    }

    fn replicate_to(&mut self, nodes: &[String]) {
        for session in &mut self.sessions {
            session.replica.is_left_out = !nodes.contains(&session.connector.node.name);
        }
    }

    fn unlock(&mut self, node: &str, run: &str) -> Result<(), Unreachable> {
        self.session(node)?.unlock(run)
    }

    fn unlock_all(&mut self, nodes: &[String], run: &str) -> Vec<Result<(), Unreachable>> {
        self.try_on_nodes(nodes, |session| session.unlock(run))
    }

    fn break_lock(&mut self, node: &str, reason: &str) -> Result<Option<String>, Unreachable> {
        self.session(node)?.break_lock(reason)
    }

    fn write_system_record(&mut self, node: &str, record: &SystemRecord) -> Result<(), String> {
        self.session(node).map_err(|e| e.why())?.write_system_record(record)
    }

    fn write_system_records(&mut self, nodes: &[String], record: &SystemRecord) -> Vec<Result<(), String>> {
        let work = nodes.iter().map(|node| (node.as_str(), ()));
        let results = self.on_each_node(work, |session, ()| session.write_system_record(record)).into_iter();
        results.zip(nodes).map(|(result, node)| result.unwrap_or_else(|| Err(unknown_node(node).why()))).collect()
    }

    fn look_ahead(&mut self, node: &str, looks: Vec<NextLook>) {
        if let Some(i) = self.node_index(node) {
            self.sessions[i].look_ahead(looks);
        }
    }

    fn send_looks_ahead(&mut self, node: &str) {
        if let Some(i) = self.node_index(node) {
            self.sessions[i].send_looks_ahead();
        }
    }

    fn start(&mut self, node: &str, claim: &Claim, sent: &PreparedCommand) -> StartResult {
        self.sessions.iter_mut().filter(|s| s.connector.node.name != node).for_each(NodeSession::forget_looks_ahead);
        match self.session(node) {
            Ok(session) => session.start(claim, sent),
            Err(e) => StartResult::Refused(Refusal::Other(e.why())),
        }
    }

    fn prepare_parallel_steps(&mut self, nodes: &BTreeMap<String, usize>) {
        let counted = self.sessions.iter_mut().filter_map(|s| Some((*nodes.get(&s.connector.node.name)?, s)));
        let pending: Vec<_> = counted.flat_map(|(count, session)| session.open_others(count - 1)).collect();
        parallel::open_in_background(pending.into_iter());
    }

    fn start_all(&mut self, steps: &[StepStart]) -> Vec<StartResult> {
        let is_started = |s: &&mut NodeSession| steps.iter().any(|step| step.node == s.connector.node.name);
        self.sessions.iter_mut().filter(|s| !is_started(s)).for_each(NodeSession::forget_looks_ahead);
        let results = self.by_node(steps, |step| &step.node, NodeSession::start_together);
        let unknown = || StartResult::Refused(Refusal::Other("the plan has no such node".into()));
        results.into_iter().map(|result| result.unwrap_or_else(unknown)).collect()
    }

    fn stage_script(&mut self, node: &str, claim: &Claim, sent: &PreparedCommand) -> Result<String, Refusal> {
        self.sessions.iter_mut().for_each(NodeSession::forget_looks_ahead);
        self.session(node).map_err(|e| Refusal::Other(e.why()))?.stage_script(claim, sent)
    }

    fn poll(&mut self, node: &str, claim: &Claim, wait: Duration) -> StepProgress {
        let is_other = |s: &&mut NodeSession| s.connector.node.name != node && s.held_lock.is_some();
        if self.sessions.iter_mut().filter(is_other).count() <= MAX_CONFIRMED {
            self.sessions.iter_mut().filter(is_other).for_each(NodeSession::keep_lock_confirmed);
        }
        match self.session(node) {
            Ok(session) => session.poll(claim, wait),
            Err(e) => StepProgress::Lost(e.why()),
        }
    }

    fn claim_status(&mut self, node: &str, claim: &Claim) -> Result<ClaimStatus, Unreachable> {
        self.session(node)?.claim_status(claim)
    }

    fn cancel(&mut self, node: &str, claim: &Claim, grace: Duration) -> Result<ClaimStatus, Unreachable> {
        self.session(node)?.cancel(claim, grace)
    }

    fn output(&mut self, node: &str, claim: &Claim) -> Result<(Value, Value), Unreachable> {
        self.session(node)?.output(claim)
    }

    fn probe_port(&mut self, node: &str, within: Duration) -> Option<String> {
        let session = &self.sessions[self.node_index(node)?];
        port_probe::await_probe(port_probe::probe_port(self.connections.port(&session.connector.node)?, within), within)
    }

    fn watch_liveness(
        &mut self,
        node: &str,
        calls: &[LookCall],
        within: Duration,
        request: RoundRequest,
    ) -> Vec<ProbeRound> {
        self.probe_repeatedly(node, calls, within, request)
    }

    fn stop_watching(&mut self) {
        self.cancel_watchers();
    }

    fn limit_wait(&mut self, nodes: &[String], within: Duration) {
        self.sessions
            .iter_mut()
            .filter(|s| nodes.contains(&s.connector.node.name))
            .for_each(|s| s.max_wait = Some(within));
    }

    fn reached(&self, node: &str) -> Vec<String> {
        self.node_index(node).map(|i| self.sessions[i].reached()).unwrap_or_default()
    }

    fn later_runs(&self, node: &str) -> Vec<String> {
        self.node_index(node).map(|i| self.sessions[i].later_runs.clone()).unwrap_or_default()
    }

    fn check_locks(&mut self, nodes: &[String], within: Duration) {
        let is_confirmed = |n: &&String| self.node_index(n).is_none_or(|i| self.sessions[i].is_lock_confirmed());
        let unconfirmed: Vec<&String> = nodes.iter().filter(|n| !is_confirmed(n)).collect();
        if !unconfirmed.is_empty() {
            self.on_each_node(unconfirmed.iter().map(|n| (n.as_str(), ())), |session, ()| session.check_lock(within));
        }
    }

    fn lock_generation(&self, node: &str) -> Option<String> {
        self.sessions[self.node_index(node)?].held_lock.as_ref().map(|lock| lock.generation.clone())
    }

    fn release_stale_lock(&mut self, node: &str, others: &[String]) -> Option<String> {
        let status = self.lock_status(node, None).ok()?;
        let (run, _) = status.holder?;
        // A step that is still running is followed by the run that continues this one.
        if status.claims.iter().any(|c| matches!(c.status, Some(ClaimStatus::Running))) {
            return None;
        }
        let own_record = self.records.as_deref().and_then(|state| Journal::load(state, &run).ok());
        let own_record =
            own_record.and_then(|(_, records)| journal::lock_owner_ended(&records, node, &status.generation));
        let (verdict, source) = match own_record {
            Some(verdict) => (verdict, "according to the record on this control host".to_string()),
            None => self.fetch_replicas(others, &run).into_iter().zip(others).find_map(|(replica, other)| {
                let replica = replica.ok()??;
                let replica = journal::Replica::read(&run, &replica.plan, &replica.journals).ok()?;
                let verdict = journal::lock_owner_ended(&replica.records, node, &status.generation)?;
                Some((verdict, format!("according to the copy of its record on {other}")))
            })?,
        };
        let released = self.session(node).ok()?.release_ended(&run, &status.generation).unwrap_or_default();
        released.then(|| format!("run {run}, which has ended ({verdict}), {source}"))
    }

    fn lock_taken_by(&mut self, node: &str) -> Option<String> {
        self.sessions.iter().find(|s| s.connector.node.name == node)?.taken_by.clone()
    }

    fn syslog(&mut self, node: &str, line: &str) {
        if let Ok(session) = self.session(node) {
            session.syslog(line);
        }
    }

    fn reconnect(&mut self, node: &str) {
        if let Ok(session) = self.session(node) {
            session.reconnect();
        }
    }
}
