//! Replicates a run's journal to the nodes that the run works on.
//!
//! Invariant: the replica costs no round trip. It is sent before other requests and has no answer.
//! Invariant: a failed replica never stops a step.
//! Invariant: its lines are those of the journal, with the same secrets masked. They are numbered,
//! so that a reader notices a missing piece.
//!
//! If the control host fails, another one can continue the run from the replica
//! (`docs/reference/takeover.md`).

use super::lock::HeldLock;
use super::node_session::NodeSession;
use super::prelude::printf_word;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use hawiz_journal::journal::RunFiles;
use std::io::{Read, Write};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The most that is sent before one request. The rest goes with the next ones.
const CHUNK_SIZE: usize = 256 * 1024;
/// The size limit of an unpacked plan.
const MAX_PLAN_SIZE: u64 = 64 << 20;
/// The assumed speed of a slow link, in bytes per second. The answer to a request is awaited longer
/// by the time that the replica takes.
const SLOW_LINK_RATE: u64 = 64 * 1024;

/// What the replicas of all nodes are made from.
pub struct ReplicaSource {
    files: RunFiles,
    packed_plan: OnceLock<Option<String>>,
}

impl ReplicaSource {
    pub fn new(files: RunFiles) -> ReplicaSource {
        ReplicaSource { files, packed_plan: OnceLock::new() }
    }
    fn packed_plan(&self) -> Option<&str> {
        self.packed_plan.get_or_init(|| self.files.plan().map(|plan| pack_plan(&plan))).as_deref()
    }
}

/// How much of the journal one node has.
#[derive(Default)]
pub struct ReplicaProgress {
    pub source: Option<Arc<ReplicaSource>>,
    /// Enough other nodes have a replica.
    pub is_left_out: bool,
    /// Bytes of the journal that were sent, and those that have arrived for certain.
    sent: u64,
    arrived: u64,
    plan: HasPlan,
}

/// Whether the node has the plan of the run.
#[derive(Clone, Copy, Default, PartialEq)]
enum HasPlan {
    #[default]
    No,
    Sent,
    Yes,
}

impl ReplicaProgress {
    /// Starts the replica of a new lock generation, which is separate from earlier ones.
    pub fn start_generation(&mut self, has_plan: bool) {
        (self.sent, self.arrived) = (0, 0);
        self.plan = if has_plan { HasPlan::Yes } else { HasPlan::No };
    }
    /// Data that was on its way may be lost, so it is sent again.
    pub fn reset_in_flight(&mut self) {
        self.sent = self.arrived;
        if self.plan == HasPlan::Sent {
            self.plan = HasPlan::No;
        }
    }
    /// The node has processed everything that was sent before this answer. `incomplete`: it could
    /// not write all of it, so the replica is sent again from the start.
    pub fn confirm_sent(&mut self, incomplete: bool) {
        if incomplete {
            self.sent = 0;
        }
        self.arrived = self.sent;
        if self.plan == HasPlan::Sent {
            self.plan = HasPlan::Yes;
        }
    }
}

/// Packs a plan for the way to a node and for its storage there. It shrinks to about a tenth, so
/// that it fits into the first packets of a new connection. The result is one printable word, which
/// every shell can store.
pub fn pack_plan(plan: &[u8]) -> String {
    let mut packed = DeflateEncoder::new(Vec::new(), Compression::default());
    let whole = packed.write_all(plan).and_then(|()| packed.finish());
    STANDARD.encode(whole.expect("memory takes what is written to it"))
}

/// Unpacks a plan. Returns `None` if it is incomplete.
pub fn unpack_plan(word: &[u8]) -> Option<Vec<u8>> {
    let packed = STANDARD.decode(word.trim_ascii()).ok()?;
    let mut plan = Vec::new();
    // hawiz writes no plan of this size.
    DeflateDecoder::new(&packed[..]).take(MAX_PLAN_SIZE).read_to_end(&mut plan).ok()?;
    ((plan.len() as u64) < MAX_PLAN_SIZE).then_some(plan)
}

impl NodeSession {
    /// Queues the new lines of the journal before the next request. Returns how much longer the
    /// answer may take.
    pub fn queue_replica(&mut self) -> Duration {
        let (Some(source), Some(HeldLock { run, generation, released }), Some(link)) =
            (&self.replica.source, &self.held_lock, &mut self.link)
        else {
            return Duration::ZERO;
        };
        if self.replica.is_left_out {
            return Duration::ZERO;
        }
        let mut bytes = 0;
        if self.replica.plan == HasPlan::No
            && !released
            && let Some(plan) = source.packed_plan()
        {
            let line = [b"hz_plan ", run.as_bytes(), b" ", plan.as_bytes()].concat();
            bytes += line.len();
            link.queue_before(&line);
            self.replica.plan = HasPlan::Sent;
        }
        let lines = source.files.lines_from(self.replica.sent, CHUNK_SIZE);
        if !lines.is_empty() {
            self.replica.sent += lines.len() as u64;
            let line =
                [b"hz_copy ", run.as_bytes(), b" ", generation.as_bytes(), b" ", &printf_word(&lines)[..]].concat();
            bytes += line.len();
            link.queue_before(&line);
        }
        Duration::from_secs(bytes as u64 / SLOW_LINK_RATE)
    }
    pub fn syslog(&mut self, line: &str) {
        // Sends the line only over an existing connection that no step uses. It has no answer.
        if self.step.is_none() {
            let had_plan = self.replica.plan;
            self.queue_replica();
            if let Some(link) = &mut self.link {
                // The plan goes with the next request, which is read in one piece. Alone, a shell would read it byte by byte.
                if self.replica.plan == had_plan {
                    link.send();
                }
                // A line break in a title must not begin a new log entry.
                link.log(&hawiz_core::escape::escape_line(line));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_is_unpacked_as_it_was_and_half_of_one_is_none() {
        let plan = "{\"stages\": [\"Start the services\"]}\n".repeat(500);
        let word = pack_plan(plan.as_bytes());
        assert!(word.len() * 10 < plan.len() && word.chars().all(|c| c.is_ascii_alphanumeric() || "+/=".contains(c)));
        assert_eq!(unpack_plan(format!("{word}\n").as_bytes()).as_deref(), Some(plan.as_bytes()));
        for broken in [&word[..word.len() / 2], "{}", "", "AAAA"] {
            assert_eq!(unpack_plan(broken.as_bytes()), None, "{broken}");
        }
        testkit::damaged::each(&[word.as_bytes()], |text, _| {
            let Some(unpacked) = unpack_plan(text) else { return };
            assert_eq!(unpack_plan(pack_plan(&unpacked).as_bytes()), Some(unpacked));
        });
    }
}
