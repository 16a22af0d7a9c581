//! hawiz beside other tools: how long nobody can write, and how long a former primary takes to replicate again.
//!
//! A time of one run says little on a machine that does other work, too. So the tools take turns, each on two hosts of its own, and each
//! has the same client, which writes all the time through the virtual address.

use crate::control_host::NodeAccess;
use crate::hosts::{Lab, PATIENCE, run_to_end, script, text};
use crate::support::campaign;
use crate::writer::Writer;
use crate::{Cluster, NODES, wait_until};
use std::process::Command;
use std::time::{Duration, Instant};

/// After this time no new pair of rounds begins, so that the whole takes about six minutes.
const ENOUGH: Duration = Duration::from_secs(210);

const REPMGR: &str = "repmgr -f /etc/repmgr.conf";

/// Two hosts under another tool.
struct Other {
    lab: Lab,
    writer: Writer,
}

impl Other {
    /// `tool`: the script of the world that sets it up.
    fn new(test: &str, tool: &str) -> Other {
        let lab = Lab::world(test, "postgres", None).expect("there is room for one, so for two");
        let out = run_to_end(Command::new(script(&format!("worlds/postgres/{tool}"))).arg(&lab.run));
        assert!(out.status.success(), "{tool}: {}{}", text(&out.stdout), text(&out.stderr));
        let writer = Writer::new(&lab);
        writer.next(PATIENCE);
        Other { lab, writer }
    }
    fn on(&self, node: &str, command: &str) {
        self.lab.on(node, &format!("su postgres -c 'cd /; {command}' 2>&1"));
    }
    /// How long nobody could write, while this ran on a node.
    fn planned(&self, node: &str, to: &str, command: &str) -> Duration {
        self.replicates(to);
        let start = Instant::now();
        self.on(node, command);
        self.writer.next(PATIENCE);
        self.writer.nothing_is_lost(&self.lab, to);
        self.writer.gap(start)
    }
    /// Is this node a standby that receives WAL?
    fn replicates(&self, node: &str) {
        let asks = "su postgres -c \"psql -XAtqc 'select count(*) from pg_stat_wal_receiver'\" 2>/dev/null || :";
        wait_until("the standby replicates", || self.lab.on(node, asks) == "1");
    }
}

/// A row of the table.
struct Row {
    what: &'static str,
    who: &'static str,
    times: Vec<Duration>,
}

/// The rows, in the order of their first values.
#[derive(Default)]
struct Table(Vec<Row>);

impl Table {
    fn add(&mut self, what: &'static str, who: &'static str, time: Duration) {
        eprintln!("{what}, {who}: {time:.2?}");
        match self.0.iter_mut().find(|r| (r.what, r.who) == (what, who)) {
            Some(row) => row.times.push(time),
            None => self.0.push(Row { what, who, times: vec![time] }),
        }
    }
    fn print(&mut self) {
        eprintln!("\n| | | times | seconds |\n|---|---|---|---|");
        self.0.sort_by_key(|row| row.what);
        for Row { what, who, times } in &mut self.0 {
            times.sort();
            let [least, median, most] = [0, times.len() / 2, times.len() - 1].map(|i| times[i].as_secs_f64());
            eprintln!("| {what} | {who} | {} | {median:.2} ({least:.2}–{most:.2}) |", times.len());
        }
    }
}

const PLANNED: &str = "planned, without an acknowledged write";
const UNPLANNED: &str = "power cut, without an acknowledged write";
const REJOIN: &str = "return of the former primary as a standby";

#[test]
fn failovers_beside_other_tools() {
    if !campaign() {
        eprintln!("SKIPPED: HAWIZ_CAMPAIGN=1 asks for it");
        return;
    }
    let test = "failovers_beside_other_tools";
    let Some(ours) = Lab::world(test, "postgres", None) else { return };
    let (mut cluster, repmgr, patroni) = std::thread::scope(|s| {
        let repmgr = s.spawn(|| Other::new(test, "repmgr"));
        let patroni = s.spawn(|| Other::new(test, "patroni"));
        let cluster = Cluster::new(&ours, &NODES[..2], NodeAccess::Ssh);
        (cluster, repmgr.join().expect("repmgr is set up"), patroni.join().expect("Patroni is set up"))
    });
    let times = std::env::var("HAWIZ_RUNS").ok().and_then(|n| n.parse().ok()).unwrap_or(8);
    let (mut table, began) = (Table::default(), Instant::now());
    for run in 0..times {
        let (from, to) = if run % 2 == 0 { ("pg1", "pg2") } else { ("pg2", "pg1") };
        // hawiz goes there, and the script back, on the same hosts.
        table.add(PLANNED, "hawiz", cluster.planned("pg1", "pg2"));
        table.add(
            PLANNED,
            "`repmgr standby switchover`",
            repmgr.planned(to, to, &format!("{REPMGR} standby switchover")),
        );
        table.add(PLANNED, "shell script over `ssh`", cluster.by_script("pg2", "pg1"));
        let patronictl =
            format!("patronictl -c /etc/patroni/config.yml switchover --master {from} --candidate {to} --force");
        table.add(PLANNED, "`patronictl switchover`", patroni.planned(to, to, &patronictl));
        if run % 2 == 1 {
            // The primary is pg1 everywhere.
            let (_, gap) = cluster.unplanned("pg1", &["pg2"]);
            table.add(UNPLANNED, "hawiz, with fencing", gap);
            table.add(REJOIN, "hawiz", cluster.back("pg1", "pg2"));
            cluster.planned("pg2", "pg1");
            let (gap, back) = loses_power(&repmgr);
            table.add(UNPLANNED, "`repmgr standby promote`, without fencing", gap);
            table.add(REJOIN, "`repmgr node rejoin`", back);
        }
        // (The second round of each pair has the power cuts.)
        if run % 2 == 1 && began.elapsed() > ENOUGH {
            break;
        }
    }
    table.print();
}

impl Cluster<'_> {
    fn by_script(&self, from: &str, to: &str) -> Duration {
        let start = Instant::now();
        let mut plain = self.lab.place("station1", script("worlds/postgres/plain"));
        let out = run_to_end(plain.arg(&self.lab.run).args([from, to]));
        assert!(out.status.success(), "{}", text(&out.stderr));
        // (hawiz's own record still names the other node.)
        self.has_every_row(to);
        self.writer.gap(start)
    }
}

/// pg1 loses its power, pg2 is promoted, and pg1 comes back as a standby; then pg1 is the primary again.
fn loses_power(repmgr: &Other) -> (Duration, Duration) {
    repmgr.replicates("pg2");
    let start = Instant::now();
    repmgr.lab.power("pg1", "off");
    // (What moves the address need not wait for a host without power.)
    repmgr.lab.on("pg2", "touch /run/other-is-dead");
    repmgr.on("pg2", &format!("{REPMGR} standby promote"));
    repmgr.writer.next(PATIENCE);
    let gap = repmgr.writer.gap(start);
    repmgr.lab.power("pg1", "on");
    repmgr.lab.on("pg2", "rm /run/other-is-dead");
    // Nothing keeps it from starting as a second primary.
    repmgr.lab.on("pg1", "systemctl stop postgresql@15-main");
    let start = Instant::now();
    repmgr.on("pg1", &format!("{REPMGR} node rejoin -d \"host=pg2 user=repmgr dbname=repmgr\" --force-rewind"));
    repmgr.replicates("pg1");
    let back = start.elapsed();
    repmgr.on("pg1", &format!("{REPMGR} standby switchover"));
    repmgr.writer.next(PATIENCE);
    (gap, back)
}
