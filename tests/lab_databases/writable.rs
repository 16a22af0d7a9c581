//! Records which hosts run a PostgreSQL that accepts writes, seen from outside.
//!
//! "No two nodes accepted writes at the same time" is checked without hawiz and without the servers
//! that it asks. Only a server that is out of recovery has a process named `walwriter`; the
//! kernel's process table shows on which host it runs. Invariant: two at once is a violation, and
//! the violation remains recorded.

use crate::hosts::Lab;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

const EVERY: Duration = Duration::from_millis(40);

/// Each change of who takes writes, since the start.
type Timeline = Vec<(Duration, BTreeSet<String>)>;

/// Watches as long as it lives.
pub struct Writable {
    over: Arc<AtomicBool>,
    seen: Arc<Mutex<Timeline>>,
    thread: Option<JoinHandle<()>>,
}

impl Writable {
    pub fn new(lab: &Lab, nodes: &'static [&'static str]) -> Writable {
        let (over, seen) = (Arc::new(AtomicBool::new(false)), Arc::new(Mutex::new(Timeline::new())));
        let (stop, list, run) = (Arc::clone(&over), Arc::clone(&seen), lab.run.clone());
        let start = Instant::now();
        let thread = std::thread::spawn(move || {
            while !stop.load(Ordering::Relaxed) {
                let now = look(&run, nodes);
                let mut seen = list.lock().expect("nobody fails with it");
                if seen.last().is_none_or(|(_, before)| *before != now) {
                    seen.push((start.elapsed(), now));
                }
                drop(seen);
                std::thread::sleep(EVERY);
            }
        });
        Writable { over, seen, thread: Some(thread) }
    }
    /// Who takes writes now.
    pub fn now(&self) -> Vec<String> {
        let seen = self.seen.lock().expect("nobody fails with it");
        seen.last().map(|(_, who)| who.iter().cloned().collect()).unwrap_or_default()
    }
    #[track_caller]
    pub fn never_two(&self) {
        let seen = self.seen.lock().expect("nobody fails with it");
        assert!(seen.iter().any(|(_, who)| !who.is_empty()), "nobody was ever seen to take writes");
        assert!(seen.iter().all(|(_, who)| who.len() < 2), "two took writes at once: {seen:#?}");
    }
}

impl Drop for Writable {
    fn drop(&mut self) {
        self.over.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn look(run: &Path, nodes: &[&str]) -> BTreeSet<String> {
    // A host's processes are those of its first one's process namespace.
    let space = |node: &&str| -> Option<(PathBuf, String)> {
        let note = fs::read_to_string(run.join(node).join("init")).ok()?;
        let pid = note.split_whitespace().next()?;
        Some((fs::read_link(format!("/proc/{pid}/ns/pid")).ok()?, (*node).to_string()))
    };
    let hosts: Vec<(PathBuf, String)> = nodes.iter().filter_map(space).collect();
    let mut who = BTreeSet::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let proc = entry.path();
        if entry.file_name().as_encoded_bytes()[0].is_ascii_digit()
            && fs::read(proc.join("comm")).is_ok_and(|c| c == b"postgres\n")
            && fs::read(proc.join("cmdline")).is_ok_and(|c| c.windows(9).any(|w| w == b"walwriter"))
            && let Ok(space) = fs::read_link(proc.join("ns/pid"))
        {
            who.extend(hosts.iter().filter(|(s, _)| *s == space).map(|(_, node)| node.clone()));
        }
    }
    who
}
