//! A client that keeps inserting numbered rows through the virtual address, and records which were
//! acknowledged.
//!
//! Only a client can tell whether an acknowledged row was lost. Invariants: a number counts as
//! acknowledged only after the server has said so, and is then on this machine's disk; a failed
//! attempt is never repeated under the same number.

use crate::client::{Database, PATIENCE, Session, spawn_in_network};
use crate::hosts::{Lab, VIP};
use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

const PAUSE: Duration = Duration::from_millis(15);

/// One acknowledged row.
#[derive(Clone, Copy)]
struct Row {
    n: u64,
    at: Instant,
}

/// Writes as long as it lives.
pub struct Writer {
    over: Arc<AtomicBool>,
    rows: Arc<Mutex<Vec<Row>>>,
    /// Why the last attempt came to nothing.
    wrong: Arc<Mutex<String>>,
    thread: Option<JoinHandle<()>>,
}

impl Writer {
    pub fn new(lab: &Lab, database: Database) -> Writer {
        let mut log = File::options()
            .create(true)
            .append(true)
            .open(lab.run.join("acknowledged"))
            .expect("the run's folder is ours");
        let (over, rows) = (Arc::new(AtomicBool::new(false)), Arc::new(Mutex::new(Vec::new())));
        let wrong = Arc::new(Mutex::new(String::new()));
        let (stop, list, why) = (Arc::clone(&over), Arc::clone(&rows), Arc::clone(&wrong));
        let thread = spawn_in_network(lab, move || {
            let mut session = None;
            for n in 1.. {
                if stop.load(Ordering::Relaxed) {
                    break;
                }
                let wrote = match session.take() {
                    Some(open) => Ok(open),
                    None => Session::open(database, VIP),
                }
                .and_then(|mut open| open.insert(n).map(|()| open));
                match wrote {
                    Ok(open) => {
                        session = Some(open);
                        writeln!(log, "{n}").and_then(|()| log.sync_data()).expect("this machine's disk takes a line");
                        list.lock().expect("nobody fails with it").push(Row { n, at: Instant::now() });
                    }
                    Err(error) => *why.lock().expect("nobody fails with it") = format!("row {n}: {error}"),
                }
                std::thread::sleep(PAUSE);
            }
        });
        Writer { over, rows, wrong, thread: Some(thread) }
    }
    pub fn acknowledged(&self) -> usize {
        self.rows.lock().expect("nobody fails with it").len()
    }
    /// Waits until a row that was begun after this moment is acknowledged; how long that took.
    #[track_caller]
    pub fn next(&self, patience: Duration) -> Duration {
        self.within(patience).unwrap_or_else(|why| panic!("no row was acknowledged for {patience:?}: {why}"))
    }
    /// The same, or what the last attempt came to.
    pub fn within(&self, patience: Duration) -> Result<Duration, String> {
        let from = Instant::now();
        // The first one may have been under way already.
        let enough = self.acknowledged() + 2;
        while self.acknowledged() < enough {
            if from.elapsed() > patience {
                return Err(self.wrong.lock().expect("nobody fails with it").clone());
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(from.elapsed())
    }
    /// The longest time without an acknowledged row from this moment on.
    pub fn gap(&self, from: Instant) -> Duration {
        self.gap_without(from, &BTreeSet::new())
    }
    /// The same if these rows do not count.
    pub fn gap_without(&self, from: Instant, lost: &BTreeSet<u64>) -> Duration {
        let rows = self.rows.lock().expect("nobody fails with it");
        let mut before = rows.iter().rfind(|r| r.at <= from).map_or(from, |r| r.at);
        let mut longest = Duration::ZERO;
        for row in rows.iter().filter(|r| r.at > from && !lost.contains(&r.n)) {
            longest = longest.max(row.at - before);
            before = row.at;
        }
        longest
    }
    /// How long after this moment rows were acknowledged for good again; `None`: there was no pause worth the name.
    pub fn back(&self, from: Instant) -> Option<Duration> {
        let rows = self.rows.lock().expect("nobody fails with it");
        let mut before = rows.iter().rfind(|r| r.at <= from).map_or(from, |r| r.at);
        let mut back = None;
        for row in rows.iter().filter(|r| r.at > from) {
            if row.at - before > PATIENCE {
                back = Some(row.at - from);
            }
            before = row.at;
        }
        back
    }
    /// Every acknowledged row is in the table that this node serves.
    #[track_caller]
    pub fn nothing_is_lost(&self, lab: &Lab, node: &str) {
        // Those that are acknowledged by now; the table is read afterwards.
        let acknowledged: Vec<u64> = self.rows.lock().expect("nobody fails with it").iter().map(|r| r.n).collect();
        let table = lab.on(node, "psql -XAtq -h 10.5.106.7 -U xcatadm xcatdb -c 'SELECT n FROM written'");
        let table: BTreeSet<u64> = table.lines().filter_map(|l| l.parse().ok()).collect();
        let lost: Vec<&u64> = acknowledged.iter().filter(|n| !table.contains(n)).collect();
        assert!(lost.is_empty(), "{} of {} acknowledged rows are lost: {lost:?}", lost.len(), acknowledged.len());
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.over.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
