//! PostgreSQL on booted hosts: real servers with streaming replication, a client that never stops
//! writing, and power cuts.
//!
//! Only real servers and a real systemd can show whether a failover loses a row, and what a former
//! primary does when it boots. `HAWIZ_CAMPAIGN=1` makes random handovers among three nodes
//! (`HAWIZ_SEED`, `HAWIZ_RUNS`), and compares hawiz with other tools. `docs/lab.md` says where the lab can run.

#[path = "postgres/beside.rs"]
mod beside;
#[path = "lab/control_host.rs"]
#[allow(dead_code, reason = "faults of fencing are another suite's")]
mod control_host;
#[path = "lab/hosts.rs"]
mod hosts;
mod support;
#[path = "postgres/writable.rs"]
mod writable;
#[path = "lab/writer.rs"]
#[allow(dead_code, reason = "what is measured there is another suite's")]
mod writer;

use control_host::{ControlHost, NodeAccess, stations};
use hosts::{HawizOutput, Lab, PATIENCE, said};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use support::{Rng, campaign};
use writable::Writable;
use writer::Writer;

const NODES: [&str; 3] = ["pg1", "pg2", "pg3"];

/// What nothing that a failover does may change: it has all that a password can have.
const PASSWORD: &str = r"it's: a \secret";

/// A primary and its standbys, made by hawiz from one server that runs and hosts without data.
struct Cluster<'l> {
    lab: &'l Lab,
    desk: ControlHost<'l>,
    writable: Writable,
    writer: Writer,
    /// Rows that went with a host's power before a standby had them.
    lost: BTreeSet<u64>,
    /// The next failover is killed at this moment, and resumed.
    killed_after: Cell<Option<Duration>>,
}

impl<'l> Cluster<'l> {
    fn new(lab: &'l Lab, nodes: &[&str], way: NodeAccess) -> Cluster<'l> {
        let [desk, _] = stations(lab, way, "../../playbooks/postgres.toml");
        // A host that is no node is in no section of the site file.
        let file = lab.run.join(desk.name()).join(if way == NodeAccess::Via { "hawiz.toml" } else { "ssh.toml" });
        let site = std::fs::read_to_string(&file).expect("the station has its site file");
        let kept = |part: &&str| !NODES.iter().any(|n| !nodes.contains(n) && part.starts_with(&format!("nodes.{n}")));
        let parts: Vec<&str> = site.split("\n[").filter(kept).collect();
        std::fs::write(&file, parts.join("\n[")).expect("the run's folder is ours");
        let (writable, writer) = (Writable::new(lab, &NODES), Writer::new(lab));
        let cluster = Cluster { lab, desk, writable, writer, lost: BTreeSet::new(), killed_after: Cell::default() };
        for node in nodes {
            cluster.say(&["setup", "--on", node, "--yes"]).exits_with(0);
        }
        cluster.say(&["activate", "--on", "pg1", "--yes"]).exits_with(0);
        for node in &nodes[1..] {
            cluster
                .typed(&["run", "clone", "--on", node, "--yes"], "clone/copy-the-primary-to-target", node)
                .exits_with(0);
        }
        cluster.is_whole("pg1");
        cluster
    }
    fn say(&self, args: &[&str]) -> HawizOutput {
        let mut hawiz = self.desk.hawiz(args);
        hawiz.env("HAWIZ_SECRET_REPL_PASSWORD", PASSWORD);
        said(hawiz)
    }
    /// The same with a word that an operator types.
    fn typed(&self, args: &[&str], gate: &str, word: &str) -> HawizOutput {
        let file = self.lab.run.join("answers.toml");
        std::fs::write(&file, format!("[gates]\n\"{gate}\" = \"{word}\"\n")).expect("the run's folder is ours");
        let file = file.to_string_lossy();
        let answers = ["--answers", &file];
        self.resumed([args, &answers].concat(), &[&["resume", "--yes"][..], &answers].concat())
    }
    /// Runs the command. If it is to be killed, it is resumed; the output is that of both.
    fn resumed(&self, args: Vec<&str>, resume: &[&str]) -> HawizOutput {
        let Some(moment) = self.killed_after.take() else { return self.say(&args) };
        let mut hawiz = self.desk.start(&args);
        std::thread::sleep(moment);
        let _ = hawiz.kill();
        hawiz.wait().expect("a child of ours");
        let before = self.desk.said();
        let mut after = self.say(resume);
        // Killed before it had begun, or when it had ended.
        if after.code == Some(2) {
            after = if before.contains("run ended") { HawizOutput { code: Some(0), ..after } } else { self.say(&args) };
        }
        HawizOutput { out: before + &after.out, ..after }
    }
    /// Acknowledged rows that this node does not have.
    fn missing(&self, node: &str) -> BTreeSet<u64> {
        let numbers = |text: &str| text.lines().filter_map(|l| l.parse().ok()).collect::<BTreeSet<u64>>();
        // (What is acknowledged by now; the table is read afterwards.)
        let acknowledged = std::fs::read_to_string(self.lab.run.join("acknowledged")).expect("the writer's log");
        let table = self.lab.on(node, "su postgres -c \"psql -XAtqd xcatdb -c 'select n from written'\"");
        &numbers(&acknowledged) - &numbers(&table)
    }
    /// One primary, which the others follow; no row is missing but those that a power cut took.
    #[track_caller]
    fn is_whole(&self, primary: &str) {
        self.has_every_row(primary);
        // (On a busy machine a host may take longer to answer than `status` waits.)
        let mut status = self.say(&["status"]);
        while status.code == Some(7) {
            status = self.say(&["status"]);
        }
        let status = status.exits_with(0);
        assert!(status.out.contains(&format!("{primary} is active since ")), "{}", status.out);
    }
    /// It alone takes writes, and has all acknowledged rows but those that a power cut took.
    #[track_caller]
    fn has_every_row(&self, primary: &str) {
        self.writer.next(PATIENCE);
        assert_eq!(self.writable.now(), [primary]);
        assert_eq!(self.missing(primary), self.lost);
        self.writable.never_two();
    }
    /// How long nobody could write.
    #[track_caller]
    fn planned(&self, from: &str, to: &str) -> Duration {
        let start = Instant::now();
        self.resumed(vec!["failover", "--from", from, "--to", to, "--yes"], &["resume", "--yes"]).exits_with(0);
        self.is_whole(to);
        self.writer.gap(start)
    }
    /// The same while the third node has no power. It is attested, and a standby again when it is back.
    #[track_caller]
    fn without(&self, away: &str, from: &str, to: &str) -> Duration {
        self.lab.power(away, "off");
        let start = Instant::now();
        self.say(&["failover", "--from", from, "--to", to, "--attest", away, "--yes"])
            .exits_with(0)
            .prints(&format!("pending clean-up: {away} was not deactivated"));
        self.writer.next(PATIENCE);
        let gap = self.writer.gap(start);
        self.lab.power(away, "on");
        // (It may be a standby again by itself before hawiz asks.)
        self.typed(&["settle", "--yes"], "rejoin/rewind-target", away).exits_with(0);
        self.is_whole(to);
        gap
    }
    /// The host of the primary loses its power; hawiz says what may be lost, and no more is. Of two standbys the one that has more takes
    /// over: hawiz refuses the other one.
    #[track_caller]
    fn unplanned(&mut self, from: &str, standbys: &[&'static str]) -> (&'static str, Duration) {
        let (start, before) = (Instant::now(), self.last());
        self.lab.power(from, "off");
        let over = |to| {
            let args = ["failover", "--from", from, "--to", to, "--unplanned", "--yes"];
            self.typed(&args, "fence/cut-the-power", from)
        };
        let (mut to, mut said) = (standbys[0], over(standbys[0]));
        if let [_, other] = standbys
            && said.code == Some(4)
        {
            said.prints(&format!("{other} has more than {to}"));
            (to, said) = (other, over(other));
        }
        said.exits_with(0).prints("is lost, unless");
        self.writer.next(PATIENCE);
        let lost = &self.missing(to) - &self.lost;
        assert!(lost.iter().all(|n| n + 50 > before), "{lost:?} were written long before row {before}");
        self.lost.extend(lost);
        self.writable.never_two();
        (to, self.writer.gap(start))
    }
    fn last(&self) -> u64 {
        let log = std::fs::read_to_string(self.lab.run.join("acknowledged")).expect("the writer's log");
        log.lines().last().and_then(|l| l.parse().ok()).unwrap_or_default()
    }
    /// The former primary has its power again: it stays down until it is made a standby.
    #[track_caller]
    fn back(&self, node: &str, primary: &str) -> Duration {
        self.lab.power(node, "on");
        let log = "journalctl -q -o cat -u postgresql@15-main";
        wait_until("its boot guard has answered", || self.lab.on(node, log).contains("PostgreSQL stays down"));
        self.lab.on(
            node,
            &format!("{log} | grep -F 'is the primary. To make this node a standby: hawiz run rejoin --on {node}'"),
        );
        assert_eq!(self.writable.now(), [primary]);
        let start = Instant::now();
        self.typed(&["settle", "--yes"], "rejoin/rewind-target", node).exits_with(0);
        let took = start.elapsed();
        self.is_whole(primary);
        took
    }
}

/// Waits until it is so.
#[track_caller]
fn wait_until(what: &str, mut so: impl FnMut() -> bool) {
    let end = Instant::now() + PATIENCE;
    while !so() {
        assert!(Instant::now() < end, "still not: {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn a_primary_hands_over_loses_its_power_and_comes_back_as_a_standby() {
    let test = "a_primary_hands_over_loses_its_power_and_comes_back_as_a_standby";
    let Some(lab) = Lab::world(test, "postgres", None) else { return };
    let began = Instant::now();
    let mut cluster = Cluster::new(&lab, &NODES[..2], NodeAccess::Via);
    let made = began.elapsed();
    let planned = cluster.planned("pg1", "pg2");
    let (_, unplanned) = cluster.unplanned("pg2", &["pg1"]);
    let back = cluster.back("pg2", "pg1");
    eprintln!(
        "two nodes made in {made:.1?}; without an acknowledged row: planned {planned:.2?}, unplanned {unplanned:.2?}; \
         rejoined in {back:.1?}; lost with the power: {}",
        cluster.lost.len()
    );
}

#[test]
fn handovers_at_random_lose_nothing_but_what_a_power_cut_takes() {
    if !campaign() {
        eprintln!("SKIPPED: HAWIZ_CAMPAIGN=1 asks for it");
        return;
    }
    let Some(lab) = Lab::world("handovers_at_random_lose_nothing_but_what_a_power_cut_takes", "postgres", None) else {
        return;
    };
    let runs = std::env::var("HAWIZ_RUNS").ok().and_then(|n| n.parse().ok()).unwrap_or(30);
    let mut rng = Rng::new("postgres");
    let mut cluster = Cluster::new(&lab, &NODES, NodeAccess::Via);
    let mut from = "pg1";
    for run in 1..=runs {
        let mut others: Vec<&'static str> = NODES.into_iter().filter(|n| *n != from).collect();
        if rng.below(2) == 0 {
            others.reverse();
        }
        let fault = rng.below(6);
        if fault % 3 == 2 {
            cluster.killed_after.set(Some(Duration::from_millis(200 + rng.below(6000))));
        }
        let (how, to, gap) = match fault {
            0 | 1 => ("planned", others[0], cluster.planned(from, others[0])),
            2 => ("planned, hawiz killed and resumed,", others[0], cluster.planned(from, others[0])),
            3 => ("planned, the third node without power,", others[0], cluster.without(others[1], from, others[0])),
            _ => {
                let (to, gap) = cluster.unplanned(from, &others);
                cluster.back(from, to);
                (if fault == 4 { "power cut" } else { "power cut, hawiz killed and resumed," }, to, gap)
            }
        };
        eprintln!("{run} {how} {from} to {to}: {gap:.2?} without an acknowledged row");
        from = to;
    }
}
