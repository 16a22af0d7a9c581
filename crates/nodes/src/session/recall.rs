//! Keeps the answers of one survey, so that a check which several plans have runs once on its node.
//!
//! Invariant: only a fleet that neither changes a node nor asks the operator keeps answers.

use super::node_session::NodeSession;
use super::{Fleet, unknown_node};
use crate::transport::{LoginPrompt, LoginReply};
use hawiz_core::node_client::{LookCall, LookReply, Unreachable};
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::time::Duration;

pub(super) type Reply = Result<LookReply, Unreachable>;

/// The replies by the digests of their calls, each with the deadline that the call had.
#[derive(Default)]
pub(super) struct Recalled(HashMap<[u8; 32], (Duration, LookReply)>);

fn digest(call: &LookCall) -> [u8; 32] {
    let mut sha = Sha256::new();
    for part in [call.node.as_bytes(), &call.sent.script, call.sent.stdin.as_deref().unwrap_or_default()] {
        sha.update((part.len() as u64).to_be_bytes());
        sha.update(part);
    }
    sha.finalize().into()
}

impl Recalled {
    /// A call whose link was lost is sent again.
    fn add(&mut self, call: &LookCall, reply: &Reply) {
        if let Some(reply) = reply.as_ref().ok().filter(|reply| reply.code.is_some() || reply.is_late()) {
            self.0.insert(digest(call), (call.deadline, reply.clone()));
        }
    }

    fn get(&self, call: &LookCall) -> Option<LookReply> {
        let (deadline, reply) = self.0.get(&digest(call))?;
        (!reply.is_late() || *deadline >= call.deadline).then(|| reply.clone())
    }
}

impl<P: FnMut(&LoginPrompt) -> LoginReply> Fleet<P> {
    /// From now on a check that a node has answered is not sent again, and the checks of a node share one client of its
    /// server. For commands that only read.
    pub fn recalling_answers(mut self) -> Self {
        self.sessions.iter_mut().for_each(|session| session.shares_client = true);
        self.recalled.get_or_insert_default();
        self
    }

    /// Begins or ends that sharing on the nodes of these calls, with their next request.
    pub(super) fn share_clients(&mut self, calls: &[LookCall], shares: bool) {
        let is_asked = |session: &&mut NodeSession| calls.iter().any(|call| call.node == session.connector.node.name);
        for session in self.sessions.iter_mut().filter(is_asked) {
            session.shares_client = shares;
            if let Some(link) = &mut session.link {
                link.queue_before(if shares { b"hz_share" } else { b"hz_unshare" });
            }
        }
    }

    pub(super) fn recall(&self, call: &LookCall) -> Option<LookReply> {
        self.recalled.as_ref()?.get(call)
    }

    pub(super) fn keep_answers<'c>(&mut self, answers: impl IntoIterator<Item = (&'c LookCall, &'c Reply)>) {
        if let Some(recalled) = &mut self.recalled {
            answers.into_iter().for_each(|(call, reply)| recalled.add(call, reply));
        }
    }

    /// Sends the calls for which `known` has no reply. All checks of one node go in one message.
    pub(super) fn look_unless_known(&mut self, calls: &[LookCall], known: Vec<Option<LookReply>>) -> Vec<Reply> {
        let open = Vec::from_iter(calls.iter().zip(&known).filter(|(_, it)| it.is_none()).map(|(call, _)| call));
        let look = |session: &mut NodeSession, calls: &[&&LookCall]| {
            session.look_all(&Vec::from_iter(calls.iter().map(|call| **call)))
        };
        let replies = self.by_node(&open, |call| &call.node, look).into_iter().zip(&open);
        let replies = Vec::from_iter(replies.map(|(reply, call)| reply.unwrap_or(Err(unknown_node(&call.node)))));
        self.keep_answers(open.into_iter().zip(&replies));
        complete(known, replies)
    }
}

/// Puts the replies into the gaps of `known`.
pub(super) fn complete(known: Vec<Option<LookReply>>, replies: Vec<Reply>) -> Vec<Reply> {
    let mut replies = replies.into_iter();
    known.into_iter().filter_map(|known| known.map(Ok).or_else(|| replies.next())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use hawiz_core::node_client::{LATE, PreparedCommand};

    fn call(node: &str, script: &str, seconds: u64) -> LookCall {
        let sent = PreparedCommand { script: script.into(), ..PreparedCommand::default() };
        LookCall { node: node.into(), sent, deadline: Duration::from_secs(seconds) }
    }

    #[test]
    fn only_an_answer_to_the_same_check_on_the_same_node_is_recalled() {
        let mut recalled = Recalled::default();
        let failed = |problem: &str| Ok(LookReply { problem: Some(problem.into()), ..LookReply::default() });
        recalled.add(&call("a", "false", 3), &Ok(LookReply { code: Some(1), ..LookReply::default() }));
        recalled.add(&call("a", "sleep 9", 3), &failed(LATE));
        recalled.add(&call("a", "true", 3), &failed("the link was lost"));
        for (asked, is_known) in [
            (call("a", "false", 30), true),
            (call("b", "false", 3), false),
            (call("a", "sleep 9", 3), true),
            (call("a", "sleep 9", 30), false),
            (call("a", "true", 3), false),
        ] {
            assert_eq!(recalled.get(&asked).is_some(), is_known, "{asked:?}");
        }
    }
}
