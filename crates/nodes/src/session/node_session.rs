//! The session with one node: its shell channels and the requests sent over them.
//!
//! Invariant: a second channel is opened only while the first one is busy with a step, or with a
//! check that has to be killed.
//!
//! A session does not know of other nodes, so that several can be used in parallel.

use super::bounded_buffer::HeadAndTail;
use super::connect::{ConnectResult, Connector, DEFAULT_STATE_DIR, REQUEST_TIMEOUT};
use super::lock::HeldLock;
use super::look_ahead::send_ahead;
use super::prelude::{self, printf_word};
use super::protocol::{Link, LinkLost, now, random_hex};
use super::replicate::ReplicaProgress;
use super::step::FollowedStep;
use super::stream::{self, RunningLook};
use super::survey::AnswerLimit;
use crate::transport::ConnectError;
use hawiz_core::node_client::{Greeting, LONGEST, LookCall, LookReply, NextLook, PreparedCommand, Unreachable};
use hawiz_core::records::claim::Claim;
use hawiz_core::records::system_record::SystemRecord;
use sha2::{Digest, Sha256};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

/// How long a lost session is reopened for a request that may be repeated. Without the repetition,
/// a lock whose answer was lost would stay, and a step that was to be stopped would go on.
pub(super) const RECONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// An older connection failure is not reused: the node may be back.
pub(super) const FAILURE_MAX_AGE: Duration = Duration::from_secs(5);
/// If the late checks of a survey have had so much time, a server that keeps one waiting is not asked again.
const SERVER_PATIENCE: Duration = Duration::from_secs(10);
/// Of longer output the beginning and the end are kept.
const LOOK_CAP: usize = 2 * LONGEST;
const _: () = assert!(LOOK_CAP == hawiz_core::records::comparison::LONGEST_OUTPUT);
const STEP_CAP: usize = 64 << 20;

/// Standard output and standard error.
type OutputPair = (HeadAndTail, HeadAndTail);

/// Why a check ended without its channel.
pub(super) enum Broken {
    /// The deadline has passed; the check was killed.
    Late(LookReply),
    /// The link was lost. Contains the output up to then.
    Lost(Box<OutputPair>, LinkLost),
}

pub struct NodeSession {
    pub connector: Connector,
    /// The limit for the stored output of a step, in bytes per stream.
    pub output_limit: usize,
    /// The state directory of a node for which the site file names none.
    pub(super) usual_state: String,
    /// The keys of the system, separated by blanks.
    pub(super) keys: String,
    /// A connection that is being opened in the background: its result, and when it was ready.
    pub(super) pending_connect: Option<Receiver<(ConnectResult, Duration)>>,
    /// The result of `pending_connect`, if it was there before it was needed.
    pub(super) finished_connect: Option<(ConnectResult, Duration)>,
    /// The longest wait for a connection, counted from `connect_started`. Set for nodes that are
    /// attested as off.
    pub(super) max_wait: Option<Duration>,
    /// The same for commands that only read; see [`super::survey`].
    pub(super) answer_limit: Option<AnswerLimit>,
    /// The checks share one client of the node's server. Only a session that changes nothing can allow that.
    pub(super) shares_client: bool,
    /// The sum of the deadlines that checks have missed.
    late_for: Duration,
    /// When it began to wait for its first check.
    pub(super) first_check: Option<Duration>,
    /// Why a login failed that took longer than `answer_limit`. The command does not wait for it again.
    pub(super) slow_failure: Option<ConnectError>,
    /// The other nodes do not reach it either; see [`super::peers`].
    pub(super) is_lost: Arc<AtomicBool>,
    pub(super) connect_started: Duration,
    pub(super) link: Option<Link>,
    /// A second channel for requests while `link` is busy with a step.
    second_channel: Option<Link>,
    pub(super) greeting: Option<Greeting>,
    /// The lock generation of this run, also after the run has released it.
    pub(super) held_lock: Option<HeldLock>,
    /// The run's journal and how much of it the node has.
    pub(super) replica: ReplicaProgress,
    /// Who took the lock from this run, once the node has reported it.
    pub(super) taken_by: Option<String>,
    /// Other runs that have changed the node since this run did. The node reports them with the
    /// lock.
    pub(super) later_runs: Vec<String>,
    /// The node did not confirm in time that this run still has the lock. It is not asked again.
    pub(super) lock_check_timed_out: bool,
    /// When the node was last asked for the lock and has confirmed it.
    pub(super) lock_confirmed: Duration,
    /// When the node was asked for the lock, if the answer was not read yet.
    pub(super) lock_asked: Option<Duration>,
    /// The control hosts that have worked on this run, this one last.
    pub(super) control_hosts: String,
    pub(super) step: Option<(Claim, FollowedStep)>,
    /// Sessions for steps that run at the same time as `step`.
    pub(super) others: Vec<NodeSession>,
    /// When the step was started, or its progress last read.
    pub(super) step_read: Duration,
    /// Checks that go with the next request.
    pub(super) next_looks: Vec<NextLook>,
    /// How much of the last step's output was passed on. After a lost link the rest follows.
    pub(super) resume_offsets: Option<(Claim, [u64; 2])>,
}

/// Turns a run id into a file name.
pub(super) fn slug(run: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if !run.is_empty() && run.len() < 100 && run.chars().all(is_safe) { run.to_string() } else { claim_hash(&[run]) }
}

pub(super) fn claim_hash(parts: &[&str]) -> String {
    let mut sha = Sha256::new();
    for part in parts {
        sha.update((part.len() as u64).to_be_bytes());
        sha.update(part.as_bytes());
    }
    sha.finalize().iter().take(16).map(|b| format!("{b:02x}")).collect()
}

/// Queues a call, or sends it together with those that were queued.
fn send<'l>(link: &'l mut Link, is_last: bool) -> impl FnOnce(&str, &[&[u8]]) + 'l {
    move |function, words| {
        if is_last { link.call(function, words) } else { link.call_before(function, words) }
    }
}

/// Returns the text of a check as a word of the call.
fn look_text(link: &mut Link, script: &[u8]) -> Vec<u8> {
    prelude::quote_ascii(script).unwrap_or_else(|| {
        link.queue_before(&[b"hz_plain ", &printf_word(script)[..]].concat());
        b"\"$hz_v\"".to_vec()
    })
}

pub(super) fn send_look(link: &mut Link, function: &str, words: &[&[u8]], script: &[u8], is_last: bool) {
    let text = look_text(link, script);
    let words: Vec<&[u8]> = words.iter().copied().chain([&text[..]]).collect();
    send(link, is_last)(function, &words);
}

impl NodeSession {
    pub fn new(connector: Connector) -> NodeSession {
        NodeSession {
            connector,
            output_limit: STEP_CAP,
            usual_state: DEFAULT_STATE_DIR.into(),
            keys: String::new(),
            pending_connect: None,
            finished_connect: None,
            max_wait: None,
            answer_limit: None,
            shares_client: false,
            late_for: Duration::ZERO,
            first_check: None,
            slow_failure: None,
            is_lost: Arc::default(),
            connect_started: Duration::ZERO,
            link: None,
            second_channel: None,
            greeting: None,
            held_lock: None,
            taken_by: None,
            later_runs: Vec::new(),
            lock_check_timed_out: false,
            lock_confirmed: Duration::ZERO,
            lock_asked: None,
            replica: ReplicaProgress::default(),
            control_hosts: String::new(),
            step: None,
            others: Vec::new(),
            step_read: Duration::ZERO,
            next_looks: Vec::new(),
            resume_offsets: None,
        }
    }
    pub fn is_open(&self) -> bool {
        self.link.is_some()
    }
    /// Announces that a session is needed soon. Returns the connector and the channel for its
    /// result, or `None` if the session is open or being opened.
    pub fn start_connecting(&mut self) -> Option<(Connector, Sender<(ConnectResult, Duration)>)> {
        if self.link.is_some() || self.pending_connect.is_some() || self.finished_connect.is_some() {
            return None;
        }
        let (result_sender, result_receiver) = channel();
        self.pending_connect = Some(result_receiver);
        self.connect_started = now();
        Some((self.connector.clone(), result_sender))
    }
    pub(super) fn open(&mut self) -> Result<(), ConnectError> {
        // The attempt may have ended before a secret was known.
        self.open_unmasked().map_err(|error| ConnectError { why: self.connector.secrets.mask(&error.why), ..error })
    }
    fn open_unmasked(&mut self) -> Result<(), ConnectError> {
        // A session that closed between two requests is simply reopened. During a step it may still
        // have output to read.
        if self.step.is_none() && self.link.as_mut().is_some_and(Link::is_finished) {
            self.link = None;
        }
        if self.link.is_none() {
            self.lock_asked = None;
            let opened_early = match (self.finished_connect.take(), self.max_wait, self.answer_limit) {
                (Some(finished), ..) => Some(finished),
                (None, Some(within), _) => self.open_within(within, "; it is attested as off")?,
                (None, None, Some(limit)) => self.open_for_answer(limit)?,
                (None, None, None) => self.pending_connect.take().and_then(|e| e.recv().ok()),
            };
            let (mut link, greeting) = match opened_early {
                Some((Ok(opened), _)) => opened,
                // The failure is recent, so another attempt would fail as well.
                Some((Err(error), finished_at)) if now().saturating_sub(finished_at) < FAILURE_MAX_AGE => {
                    return Err(error);
                }
                _ => self.connector.connect()?,
            };
            if self.shares_client {
                link.queue_before(b"hz_share");
            }
            self.link = Some(link);
            self.greeting = Some(greeting);
            self.replica.reset_in_flight();
            if let (Some(held_lock), Some(link)) = (self.held_lock.as_ref().filter(|h| !h.released), &mut self.link) {
                link.queue_before(format!("hz_gen=$hz_state/lock/{}", held_lock.generation).as_bytes());
            }
        }
        Ok(())
    }
    /// The process group in which the session and its checks run on the node.
    pub fn process_group(&self) -> Option<u32> {
        self.link.as_ref()?.group
    }
    pub fn reached(&self) -> Vec<String> {
        self.link.as_ref().map(|l| l.reached.clone()).unwrap_or_default()
    }
    pub fn greet(&mut self) -> Result<Greeting, Unreachable> {
        self.open().map_err(|error| self.connector.connect_error(error))?;
        Ok(self.greeting.clone().expect("open made it"))
    }
    /// Returns a channel that is free: the first, or the second one while a step uses the first.
    pub(super) fn idle_channel(&mut self) -> Result<&mut Link, LinkLost> {
        if self.step.is_none() {
            self.skip_looks_ahead();
            // The answer belongs to an earlier call and is skipped.
            self.lock_asked = None;
            self.open()?;
            return Ok(self.link.as_mut().expect("open made it"));
        }
        self.open()?;
        if self.second_channel.is_none() {
            self.second_channel = Some(self.connector.connect()?.0);
        }
        Ok(self.second_channel.as_mut().expect("just made"))
    }
    /// Sends a short request. A channel that fails is dropped, so that the next request gets a new
    /// one.
    pub(super) fn call(&mut self, function: &str, words: &[&[u8]], timeout: Duration) -> Result<String, LinkLost> {
        // A plan may come from a node's replica.
        let keys = hawiz_core::shell::quote(
            self.keys.replace(|c: char| c != ' ' && !c.is_ascii_alphanumeric(), "").as_bytes(),
        );
        let link = self.idle_channel()?;
        link.queue_before(&[b"hz_keys=", &keys[..]].concat());
        link.call(function, words);
        match link.answer(timeout) {
            Ok(answer) => Ok(String::from_utf8_lossy(&answer).into_owned()),
            Err(lost) => {
                self.drop_idle_channel();
                Err(lost)
            }
        }
    }
    pub(super) fn drop_idle_channel(&mut self) {
        if self.step.is_some() { self.second_channel = None } else { self.link = None }
    }
    /// Like [`NodeSession::call`], but repeats the request on a new channel if the old one is dead.
    /// Only for requests that may be repeated.
    pub(super) fn call_retrying(
        &mut self,
        function: &str,
        words: &[&[u8]],
        timeout: Duration,
    ) -> Result<String, LinkLost> {
        let was_open = self.link.is_some();
        match self.call(function, words, timeout) {
            Err(_) if was_open => {
                self.reconnect_until(now() + RECONNECT_TIMEOUT)?;
                self.call(function, words, timeout)
            }
            answer => answer,
        }
    }
    /// Makes sure that a channel is free. `was_open`: there was one before, so that the node may
    /// soon be back and more attempts are worthwhile.
    pub(super) fn ensure_channel(&mut self, was_open: bool, until: Duration) -> Result<(), LinkLost> {
        if was_open { self.reconnect_until(until) } else { self.idle_channel().map(drop) }
    }
    /// Reopens the channel, with growing pauses between the attempts.
    fn reconnect_until(&mut self, until: Duration) -> Result<(), LinkLost> {
        let mut pause = Duration::from_millis(100);
        loop {
            let lost = match self.idle_channel() {
                Ok(_) => return Ok(()),
                Err(lost) => lost,
            };
            if now() + pause > until {
                return Err(lost);
            }
            self.drop_connection();
            std::thread::sleep(pause);
            pause = (pause * 2).min(Duration::from_secs(2));
        }
    }
    /// Kills a late check and its session, which are one process group. Keeps the output up to
    /// then. The kill request goes over the session that replaces this one.
    fn kill_look(&mut self, running: &mut RunningLook, output: &mut OutputPair) {
        let abandoned = if self.step.is_some() { self.second_channel.take() } else { self.link.take() };
        let Some(mut abandoned) = abandoned else { return };
        if let Some(group) = abandoned.group.filter(|_| self.shares_client && self.late_for >= SERVER_PATIENCE)
            && let Ok(link) = self.idle_channel()
        {
            link.queue_before(format!("hz_give_up {group}").as_bytes());
        }
        self.kill_abandoned(&abandoned);
        let _ = stream::look(&mut abandoned, running, Duration::from_millis(100), output);
    }
    /// Kills the processes of an abandoned channel through the channel that replaces it.
    pub(super) fn kill_abandoned(&mut self, abandoned: &Link) {
        if let Some(group) = abandoned.group {
            let _ = self.call("hz_kill", &[group.to_string().as_bytes()], REQUEST_TIMEOUT);
        }
    }
    /// Kills a process group with the next request, or when the session is closed. Does not wait.
    pub fn kill_later(&mut self, group: u32) {
        if let Some(link) = &mut self.link {
            link.queue_after(format!("hz_kill 0 {group}").as_bytes());
        }
    }
    pub(super) fn begin_look(link: &mut Link, sent: &PreparedCommand) -> RunningLook {
        Self::begin_looks(link, &[sent], Vec::new()).pop().expect("one was begun")
    }
    /// Sends several checks together. They run one after the other. `ahead`: checks that will
    /// probably be asked for after them.
    fn begin_looks(link: &mut Link, checks: &[&PreparedCommand], ahead: Vec<NextLook>) -> Vec<RunningLook> {
        let tags: Vec<String> = checks.iter().map(|_| random_hex(8)).collect();
        for (i, (check, tag)) in checks.iter().zip(&tags).enumerate() {
            let is_last = i + 1 == checks.len() && ahead.is_empty();
            match &check.stdin {
                None => send_look(link, "hz_look", &[tag.as_bytes()], &check.script, is_last),
                Some(stdin) => {
                    let text = look_text(link, &check.script);
                    send(link, is_last)("hz_feed", &[tag.as_bytes(), &text, &printf_word(stdin)]);
                }
            }
        }
        let count = checks.len() + ahead.len();
        if !ahead.is_empty() {
            send_ahead(link, ahead);
        }
        let mark = |i: usize| link.mark_before((count - 1 - i) as u64);
        tags.iter().enumerate().map(|(i, tag)| RunningLook::new(&mark(i), tag)).collect()
    }
    /// The link does not answer. The next session needs a new connection, because this one may
    /// hang.
    pub(super) fn drop_connection(&mut self) {
        self.connector.connections.drop_connection(&self.connector.node);
    }
    pub(super) fn run_unrecorded(&self) -> Option<String> {
        let of_drill = || (self.connector.drills == super::Drills::Own).then(|| "they are those of a drill".into());
        self.greeting.as_ref().and_then(|g| g.unrecorded.clone()).or_else(of_drill)
    }

    /// Runs a check. It changes nothing, so it is repeated once over a new link if the link was
    /// lost and time remains.
    pub fn look(&mut self, sent: &PreparedCommand, deadline: Duration) -> Result<LookReply, Unreachable> {
        let until = now() + deadline;
        let was_open = self.link.is_some();
        self.ensure_channel(was_open, until.min(now() + RECONNECT_TIMEOUT))
            .map_err(self.connector.link_lost_error())?;
        let (output, LinkLost(why)) = match self.look_once(sent, deadline)? {
            Ok(reply) | Err(Broken::Late(reply)) => return Ok(reply),
            Err(Broken::Lost(output, lost)) => (*output, lost),
        };
        if self.reconnect_until(until.min(now() + RECONNECT_TIMEOUT)).is_ok()
            && let remaining = until.saturating_sub(now())
            && !remaining.is_zero()
            && let Ok(Ok(reply) | Err(Broken::Late(reply))) = self.look_once(sent, remaining)
        {
            return Ok(reply);
        }
        Ok(stream::reply(None, output, Some(format!("the link was lost: {why}"))))
    }
    fn look_once(
        &mut self,
        sent: &PreparedCommand,
        deadline: Duration,
    ) -> Result<Result<LookReply, Broken>, Unreachable> {
        let lost = self.connector.link_lost_error();
        let running = Self::begin_look(self.idle_channel().map_err(lost)?, sent);
        Ok(self.read_look(running, deadline))
    }
    /// Reads the answer to a check that was sent on the free channel.
    pub(super) fn read_look(&mut self, mut running: RunningLook, deadline: Duration) -> Result<LookReply, Broken> {
        let deadline = self.time_for_check(deadline);
        let link = if self.step.is_some() { &mut self.second_channel } else { &mut self.link };
        let mut output = (HeadAndTail::new(LOOK_CAP), HeadAndTail::new(LOOK_CAP));
        let began = now();
        match stream::look(link.as_mut().expect("it was sent there"), &mut running, deadline, &mut output) {
            Ok(Some(code)) => {
                if let Some(next) = running.next_try() {
                    return self.read_look(next, deadline);
                }
                self.taken_by = running.lock_taken_by().or_else(|| self.taken_by.take());
                self.lock_confirmed = began;
                let problem = code.is_none().then(|| "`sh` did not understand the text, nothing of it ran".into());
                Ok(stream::reply(code, output, problem))
            }
            Ok(None) => {
                self.late_for += deadline;
                self.kill_look(&mut running, &mut output);
                let problem = format!("{} {deadline:?} and was killed", hawiz_core::node_client::LATE);
                Err(Broken::Late(stream::reply(None, output, Some(problem))))
            }
            Err(lost) => {
                self.drop_idle_channel();
                Err(Broken::Lost(Box::new(output), lost))
            }
        }
    }

    /// Runs several checks in one round trip, one after the other, each with its own deadline. If
    /// one of them breaks the channel, those after it are sent again.
    pub fn look_all(&mut self, calls: &[&LookCall]) -> Vec<Result<LookReply, Unreachable>> {
        let mut ahead = std::mem::take(&mut self.next_looks);
        let mut replies = Vec::new();
        while let Some(call) = calls.get(replies.len())
            && let Some(reply) = self.answer_ahead(call)
        {
            replies.push(Ok(reply));
        }
        while let [first, others @ ..] = &calls[replies.len()..] {
            if others.is_empty() && ahead.is_empty() {
                replies.push(self.look(&first.sent, first.deadline));
                continue;
            }
            let was_open = self.link.is_some();
            if let Err(lost) = self.ensure_channel(was_open, now() + first.deadline.min(RECONNECT_TIMEOUT)) {
                // The connection has just failed, so the remaining checks would fail as well.
                let error = self.connector.link_lost_error()(lost);
                replies.resize(calls.len(), Err(error));
                continue;
            }
            let is_busy = self.step.is_some();
            let ahead = if is_busy { Vec::new() } else { std::mem::take(&mut ahead) };
            let Ok(link) = self.idle_channel() else {
                replies.push(self.look(&first.sent, first.deadline));
                continue;
            };
            let remaining = &calls[replies.len()..];
            let commands: Vec<&PreparedCommand> = remaining.iter().map(|call| &call.sent).collect();
            for (running, call) in Self::begin_looks(link, &commands, ahead).into_iter().zip(remaining) {
                match self.read_look(running, call.deadline) {
                    Ok(reply) => {
                        if let Some(link) = self.link.as_mut().filter(|_| !is_busy) {
                            link.ahead.begin(reply.code == Some(0));
                        }
                        replies.push(Ok(reply));
                    }
                    Err(Broken::Late(reply)) => {
                        replies.push(Ok(reply));
                        break;
                    }
                    Err(Broken::Lost(..)) => {
                        replies.push(self.look(&call.sent, call.deadline));
                        break;
                    }
                }
            }
        }
        replies
    }

    pub fn write_system_record(&mut self, record: &SystemRecord) -> Result<(), String> {
        let (name, epoch) = (slug(&record.system), record.epoch.to_string());
        let words: [&[u8]; 3] = [name.as_bytes(), epoch.as_bytes(), &printf_word(record.to_text().as_bytes())];
        let answer = self.call_retrying("hz_inscribe", &words, REQUEST_TIMEOUT).map_err(|lost| lost.0)?;
        match answer.trim().split_once(' ') {
            None if answer.trim() == "written" => {
                let greeting = self.greeting.as_mut().expect("it answered, so it was greeted");
                greeting.registers.retain(|r| r.system != record.system);
                greeting.registers.push(record.clone());
                Ok(())
            }
            Some(("newer", _)) => Err("the node has a newer record".into()),
            Some((_, why)) => Err(why.to_string()),
            None => Err("the node did not say".into()),
        }
    }

    pub fn reconnect(&mut self) {
        self.others.iter_mut().for_each(NodeSession::reconnect);
        self.detach();
        self.second_channel = None;
        self.drop_connection();
    }
}
