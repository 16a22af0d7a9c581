//! The requests of the engine ([`NodeClient`]), passed to the sessions of the fleet.

use super::node_session::NodeSession;
use super::{Fleet, parallel, port_probe, unknown_node};
use crate::transport::{LoginPrompt, LoginReply};
use hawiz_core::node_client::{
    ClaimStatus, Greeting, Lock, LockResult, LookCall, LookReply, NextLook, NodeAnswers, NodeClient, NodeQuestions,
    OnAnswer, PreparedCommand, ProbeRound, Refusal, RoundRequest, ServiceCall, ServiceProbe, StartResult, StepProgress,
    StepStart, Unreachable, WatchMode,
};
use hawiz_core::records::claim::Claim;
use hawiz_core::records::event::SilentNode;
use hawiz_core::records::system_record::SystemRecord;
use hawiz_core::shell::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// On more nodes, the locks are not asked for while a step runs, but before the next change.
const MAX_CONFIRMED: usize = 8;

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
        self.look_unless_known(calls, calls.iter().map(|call| self.recall(call)).collect())
    }

    fn look_all_anew(&mut self, calls: &[LookCall]) -> Vec<Result<LookReply, Unreachable>> {
        self.look_unless_known(calls, vec![None; calls.len()])
    }

    fn look_all_together(&mut self, calls: &[LookCall]) -> Vec<Result<LookReply, Unreachable>> {
        self.share_clients(calls, true);
        let replies = self.look_all(calls);
        self.share_clients(calls, false);
        replies
    }

    fn lock(&mut self, node: &str, run: &str, marker: &str, holder: &str) -> Result<LockResult, Unreachable> {
        self.session(node)?.lock(run, marker, holder)
    }

    fn lock_state(&mut self, nodes: &[String]) -> Vec<Lock> {
        let locks = self.on_each_node(nodes.iter().map(|n| (n.as_str(), ())), |session, ()| session.lock_state());
        let unknown = || Lock { unknown: Some("the plan has no such node".into()), ..Lock::default() };
        locks.into_iter().map(|lock| lock.unwrap_or_else(unknown)).collect()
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
            Ok(session) => {
                let progress = session.poll(claim, wait);
                // A takeover may have stopped the command, however recently the lock was confirmed.
                if matches!(progress, StepProgress::Done(code) if code != 0) {
                    session.lock_confirmed = Duration::ZERO;
                }
                progress
            }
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

    fn watch_service(&mut self, calls: Vec<ServiceCall>, mode: WatchMode) -> Vec<ServiceProbe> {
        self.probe_service(calls, mode)
    }

    fn service_probes(&mut self) -> Vec<ServiceProbe> {
        self.service_watch.as_ref().map(|watch| watch.take_results()).unwrap_or_default()
    }

    fn stop_watching(&mut self) {
        self.service_watch = None;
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
        let stale = self.stale_lock(node, others)?;
        let released = self.session(node).ok()?.release_ended(&stale.run, &stale.generation).unwrap_or_default();
        released.then_some(stale.holder)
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
