//! Sessions with the nodes: one protocol for every transport.
//!
//! Invariant: a request costs one round trip.
//! Invariant: an answer comes from the node; hawiz never makes one up.
//!
//! A link can be cut at any byte, and hawiz must still be able to tell whether a step ran. So every
//! node gets the same small prelude (`frame.sh`, `lock.sh`, `steps.sh`, `claims.sh`) over the stream that its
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
mod client;
mod connect;
mod drills;
mod known_secrets;
mod liveness;
mod lock;
mod look_ahead;
mod node_session;
mod parallel;
mod peers;
mod port_probe;
mod prelude;
mod privilege;
mod protocol;
mod recall;
mod replicate;
mod service_watch;
mod short_waits;
mod stage_script;
mod stale_lock;
mod step;
mod stream;
mod survey;
mod takeover;
mod waiting;
mod watcher;

use crate::secrets::MIN_LENGTH;
use crate::transport::{Connections, LoginPrompt, LoginReply, LoginState, SshInfo, room};
use connect::Connector;
pub use connect::DEFAULT_STATE_DIR;
pub use drills::Drills;
use hawiz_core::mask::Masker;
use hawiz_core::node_client::{ClaimStatus, Greeting, LookCall, LookReply, NodeClient, PeerChecks, Unreachable};
use hawiz_core::plan::Node;
use hawiz_journal::journal::RunFiles;
use known_secrets::KnownSecrets;
use node_session::NodeSession;
use protocol::now;
pub use protocol::random_hex;
pub use replicate::unpack_plan;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
pub use survey::{AnswerLimit, SlowLogin};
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

/// The open SSH connections of a fleet, with the passwords that they have needed.
#[derive(Clone)]
pub struct Logins(Arc<Connections>);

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
    service_watch: Option<service_watch::ServiceWatch>,
    recalled: Option<recall::Recalled>,
    /// For the next survey.
    peer_checks: Vec<PeerChecks>,
}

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
        let secrets = KnownSecrets::from_environment();
        let session = |node| {
            NodeSession::new(Connector {
                node,
                connections: Arc::clone(&connections),
                secrets: secrets.clone(),
                tmpfs,
                for_step: false,
                drills: Drills::Leave,
            })
        };
        let sessions = nodes.into_iter().map(session).collect();
        let prompter: NoLoginPrompter = |_| LoginReply::Nobody;
        Fleet {
            sessions,
            connections,
            prompter,
            refuses_logins: false,
            records: None,
            watchers: Vec::new(),
            service_watch: None,
            recalled: None,
            peer_checks: Vec::new(),
        }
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
            service_watch: self.service_watch,
            recalled: self.recalled,
            peer_checks: self.peer_checks,
        }
    }
    /// Returns the logins for a fleet that follows at once. `None` if a node has not answered: that fleet must try it anew.
    pub fn logins(&self) -> Option<Logins> {
        let is_unused = |s: &NodeSession| {
            let node = &s.connector.node;
            self.connections.login_state(node) == LoginState::Idle && self.connections.ssh_info(node).is_none()
        };
        self.sessions.iter().all(|s| s.is_open() || is_unused(s)).then(|| Logins(Arc::clone(&self.connections)))
    }
    /// Opens its sessions over the connections of an earlier fleet for the same site.
    pub fn with_logins(mut self, logins: Option<Logins>) -> Self {
        if let Some(Logins(connections)) = logins {
            self.sessions.iter_mut().for_each(|s| s.connector.connections = Arc::clone(&connections));
            self.connections = connections;
        }
        self
    }
    /// Takes and shows only the locks that concern a system with these [`hawiz_core::plan::Identity::keys`].
    pub fn with_keys(mut self, keys: &[String]) -> Self {
        self.sessions.iter_mut().for_each(|session| session.keys = keys.join(" "));
        self
    }
    /// Sets the folder with the records of this control host.
    pub fn with_records(self, state: &std::path::Path) -> Self {
        Fleet { records: Some(state.to_path_buf()), ..self }
    }
    /// Masks these secrets too in the reasons why a node cannot be reached. Those of the environment always are.
    pub fn mask_secrets(&self, masker: Masker) {
        // All sessions share them.
        if let Some(session) = self.sessions.first() {
            session.connector.secrets.add(masker);
        }
    }
    /// Answers login prompts on the caller's thread, before the sessions are used in parallel.
    fn answer_logins(&mut self, nodes: &[&str]) {
        // A node with a limited wait is not worth a question to the operator.
        let closed = |s: &&NodeSession| {
            nodes.contains(&s.connector.node.name.as_str())
                && !s.has_first_answer()
                && s.max_wait.is_none()
                && s.slow_failure.is_none()
        };
        let closed: Vec<&Node> = self.sessions.iter().filter(closed).map(|s| &s.connector.node).collect();
        let (limit, began) = (self.sessions.iter().find_map(|s| s.answer_limit), now());
        let connections = &self.connections;
        let is_awaited = |limit: AnswerLimit, node: &Node| {
            connections.login_state(node) != LoginState::Idle && limit.awaits(connections, node)
        };
        let is_enough =
            || limit.is_some_and(|limit| now() >= began + limit.within && !closed.iter().any(|n| is_awaited(limit, n)));
        self.connections.await_logins(&closed, &mut self.prompter, &is_enough);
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
        let source = Arc::new(replicate::ReplicaSource::new(files));
        for session in &mut self.sessions {
            session.control_hosts = control_hosts.join(" ");
            session.replica.source = (session.connector.node.name != "here").then(|| Arc::clone(&source));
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
    /// Lists the runs of which the node has a replica, the oldest first.
    pub fn replicated_runs(&mut self, node: &str) -> Result<Vec<String>, Unreachable> {
        self.replicated_runs_on(&[node.to_string()]).pop().expect("one node was asked")
    }
    /// Does the same for several nodes in parallel.
    pub fn replicated_runs_on(&mut self, nodes: &[String]) -> Vec<Result<Vec<String>, Unreachable>> {
        let greetings = self.greet_all(nodes);
        let runs = self.try_on_nodes(nodes, NodeSession::replicated_runs);
        greetings.into_iter().zip(runs).map(|(greeting, runs)| greeting.and(runs)).collect()
    }
    /// See [`NodeSession::forget`].
    pub fn forget(&mut self, node: &str, system: &str) -> Result<(), String> {
        self.session(node).map_err(|unreachable| unreachable.why())?.forget(system)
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
    /// Looks for the locks of other sites in this folder and not in [`DEFAULT_STATE_DIR`]. For tests.
    pub fn with_usual_state(mut self, folder: &str) -> Self {
        self.sessions.iter_mut().for_each(|s| s.usual_state = folder.into());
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
                self.mask_secrets(Masker::new([&text.0].into_iter().filter(|text| text.len() >= MIN_LENGTH)));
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
