//! Asks several nodes at once for commands that only read: each node answers for itself.
//!
//! Invariant: a node that does not answer delays no other node, and is reported as *no answer*, never
//! as down.
//! Invariant: login prompts are answered on the caller's thread while the nodes work.
//!
//! A run waits for its nodes, because it must not miss one. `status` must end soon, even if a node is
//! lost. So the limit ends the wait for a node that gives no sign, and not a login that is only slow.

use super::connect::ConnectResult;
use super::node_session::NodeSession;
use super::peers::{Greeted, Suspect};
use super::protocol::now;
use super::recall::complete;
use super::{Fleet, parallel, unknown_node};
use crate::transport::{ConnectError, Connections, LoginPrompt, LoginReply, LoginState};
use hawiz_core::node_client::{
    LookCall, LookReply, NodeAnswers, NodeClient, NodeQuestions, OnAnswer, PeerChecks, Unreachable,
};
use hawiz_core::plan::Node;
use std::sync::atomic::Ordering;
use std::sync::mpsc::RecvTimeoutError;
use std::thread::Builder;
use std::time::Duration;

/// How long a command that only reads waits until a session is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AnswerLimit {
    pub within: Duration,
    pub slow_login: SlowLogin,
    /// The limit for a silent node that its peers do not reach either.
    pub if_lost: Duration,
    /// The time for all checks of a node together, and for each one that begins later.
    pub for_checks: Option<(Duration, Duration)>,
}

/// Which logins may take longer than the limit, as long as in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlowLogin {
    Never,
    /// The node's sshd has finished the key exchange in time.
    AfterHandshake,
    /// All but those whose request for a connection stays unanswered. A program such as that of `via`
    /// shows no progress, so it is awaited while it runs.
    UnlessSilent,
}

/// How often a slow login is checked for silence.
const LOGIN_POLL: Duration = Duration::from_millis(50);

impl AnswerLimit {
    pub fn new(within: Duration, slow_login: SlowLogin) -> AnswerLimit {
        AnswerLimit { within, slow_login, if_lost: within, for_checks: None }
    }

    /// Whether the login of this node is still awaited after the limit.
    pub(super) fn awaits(&self, connections: &Connections, node: &Node) -> bool {
        match self.slow_login {
            SlowLogin::Never => false,
            SlowLogin::AfterHandshake => connections.ssh_info(node).is_some_and(|info| !info.banner.is_empty()),
            SlowLogin::UnlessSilent => {
                !matches!(connections.login_state(node), LoginState::Unanswered(time) if time >= self.within)
            }
        }
    }
}

impl NodeSession {
    /// Shortens the deadline of a check to what is left of [`AnswerLimit::for_checks`].
    pub(super) fn time_for_check(&mut self, deadline: Duration) -> Duration {
        let Some((all, least)) = self.answer_limit.and_then(|limit| limit.for_checks) else { return deadline };
        let left = (*self.first_check.get_or_insert_with(now) + all).saturating_sub(now());
        deadline.min(Duration::from_secs(left.as_secs()).max(least))
    }

    /// Opens the session within the limit. A program that reaches no node is ended.
    pub(super) fn open_for_answer(
        &mut self,
        limit: AnswerLimit,
    ) -> Result<Option<(ConnectResult, Duration)>, ConnectError> {
        if let Some(error) = &self.slow_failure {
            return Err(error.clone());
        }
        let mut within = limit.if_lost;
        let no_answer = loop {
            match self.open_within(within, "") {
                Err(error) if within >= limit.within => break error,
                Err(_) if self.is_lost_for(limit.if_lost) => {
                    let seconds = limit.if_lost.as_secs_f64();
                    let error = ConnectError::new(format!("no answer within {seconds} s, and none to the other nodes"));
                    return Err(self.slow_failure.insert(error).clone());
                }
                Err(_) => within = limit.within.min(within + LOGIN_POLL),
                opened => return opened,
            }
        };
        let (connections, node) = (&self.connector.connections, &self.connector.node);
        while let Some(pending) = self.pending_connect.as_ref().filter(|_| limit.awaits(connections, node)) {
            let result = match pending.recv_timeout(LOGIN_POLL) {
                Err(RecvTimeoutError::Timeout) => continue,
                result => result.ok(),
            };
            self.pending_connect = None;
            if let Some((Err(error), _)) = &result
                && !connections.lacks_password(node)
            {
                connections.abandon(node);
                self.slow_failure = Some(error.clone());
            }
            return Ok(result);
        }
        connections.abandon(node);
        Err(no_answer)
    }

    fn is_lost_for(&self, time: Duration) -> bool {
        let state = self.connector.connections.login_state(&self.connector.node);
        self.is_lost.load(Ordering::SeqCst) && matches!(state, LoginState::Unanswered(silent) if silent >= time)
    }

    /// `known`: the replies that are there already.
    fn answer(&mut self, looks: &[LookCall], known: &[Option<LookReply>], greeted: &Greeted) -> NodeAnswers {
        let greeting = self.greet();
        greeted.note(&self.connector.node.name, greeting.is_ok());
        let calls = Vec::from_iter(looks.iter().zip(known).filter(|(_, it)| it.is_none()).map(|(call, _)| call));
        let replies = if greeting.is_ok() { complete(known.to_vec(), self.look_all(&calls)) } else { Vec::new() };
        NodeAnswers { greeting, replies }
    }
}

impl<P: FnMut(&LoginPrompt) -> LoginReply> Fleet<P> {
    /// Limits the wait for each node. For commands that only read.
    pub fn answers_within(mut self, limit: AnswerLimit) -> Self {
        self.sessions.iter_mut().for_each(|s| s.answer_limit = Some(limit));
        self
    }

    /// The next survey makes these checks if it meets a silent node. Their answers are [recalled](Self::recalling_answers).
    pub fn with_peer_checks(self, peer_checks: Vec<PeerChecks>) -> Self {
        Fleet { peer_checks, ..self }
    }

    /// The nodes that the other nodes have tried to reach, in vain.
    pub fn lost_nodes(&self) -> Vec<String> {
        let lost = self.sessions.iter().filter(|s| !s.is_open() && s.is_lost.load(Ordering::SeqCst));
        lost.map(|s| s.connector.node.name.clone()).collect()
    }

    /// Only nodes that this survey greets can ask, or be asked about.
    fn take_suspects(&mut self, greeted: &[String]) -> Vec<Suspect> {
        let checks = std::mem::take(&mut self.peer_checks);
        let session_of =
            |node: &String| Some(&self.sessions[self.node_index(node).filter(|_| greeted.contains(node))?]);
        let suspect = |session: &NodeSession| {
            let about = checks.iter().filter(|it| it.about == session.connector.node.name);
            let peers = about.filter_map(|it| Some((session_of(&it.sign_of_life.node)?.connector.clone(), it.clone())));
            let (node, is_lost) = (session.connector.node.clone(), session.is_lost.clone());
            Some(Suspect { node, is_lost, peers: peers.collect() }).filter(|suspect| !suspect.peers.is_empty())
        };
        greeted.iter().filter_map(session_of).filter_map(suspect).collect()
    }

    pub(super) fn survey(&mut self, questions: &[NodeQuestions], on_answer: OnAnswer) -> Vec<NodeAnswers> {
        let names: Vec<String> = questions.iter().map(|q| q.node.clone()).collect();
        self.preconnect(&names);
        let is_closed = |s: &&NodeSession| names.contains(&s.connector.node.name) && !s.has_first_answer();
        let closed: Vec<Node> = self.sessions.iter().filter(is_closed).map(|s| s.connector.node.clone()).collect();
        let closed: Vec<&Node> = closed.iter().collect();
        let work = questions.iter().enumerate().map(|(i, q)| (self.node_index(&q.node), (i, q))).collect();
        let connections = self.connections.clone();
        let known = |asked: &NodeQuestions| Vec::from_iter(asked.looks.iter().map(|call| self.recall(call)));
        let known = Vec::from_iter(questions.iter().map(known));
        let (suspects, greeted) = (self.take_suspects(&names), Greeted::default());
        let ask = |session: &mut NodeSession, (position, asked): (usize, &NodeQuestions)| {
            let answers = session.answer(&asked.looks, &known[position], &greeted);
            // A node that needs a password is asked again.
            if answers.greeting.is_ok() || !connections.lacks_password(&session.connector.node) {
                on_answer(position, &answers);
            }
            answers
        };
        let prompter = &mut self.prompter;
        let mut answer_logins =
            |is_finished: &dyn Fn() -> bool| connections.await_logins(&closed, prompter, is_finished);
        let (all, of_peers) = std::thread::scope(|scope| {
            let (connections, greeted) = (&*connections, &greeted);
            let threads = Vec::from_iter(suspects.iter().filter_map(|suspect| {
                Builder::new().spawn_scoped(scope, move || suspect.examine(connections, greeted)).ok()
            }));
            let all = parallel::run_parallel_beside(&mut self.sessions, work, ask, Some(&mut answer_logins));
            (all, Vec::from_iter(threads.into_iter().flat_map(|thread| thread.join().unwrap_or_default())))
        });
        self.keep_answers(of_peers.iter().map(|(call, reply)| (*call, reply)));
        let mut all: Vec<NodeAnswers> = all
            .into_iter()
            .zip(&names)
            .map(|(answers, node)| {
                answers.unwrap_or_else(|| NodeAnswers { greeting: Err(unknown_node(node)), replies: Vec::new() })
            })
            .collect();
        for (position, asked) in questions.iter().enumerate() {
            let Some(index) = self.node_index(&asked.node) else { continue };
            if self.connections.lacks_password(&self.sessions[index].connector.node) {
                let refused: Result<_, Unreachable> = all[position].greeting.clone();
                all[position] = match self.with_password(&asked.node, refused) {
                    Ok(_) => self.sessions[index].answer(&asked.looks, &known[position], &greeted),
                    greeting => NodeAnswers { greeting, replies: Vec::new() },
                };
                on_answer(position, &all[position]);
            }
        }
        self.keep_answers(questions.iter().zip(&all).flat_map(|(asked, it)| asked.looks.iter().zip(&it.replies)));
        all
    }
}
