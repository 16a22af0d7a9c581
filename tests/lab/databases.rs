//! PostgreSQL, MariaDB and Redis on booted hosts: real servers with replication, a client that never
//! stops writing, and power cuts.
//!
//! Only real servers and a real systemd can show whether a failover loses a row, and what a former
//! primary does when it boots. `HAWIZ_CAMPAIGN=1` makes random handovers among three nodes
//! (`HAWIZ_SEED`, `HAWIZ_RUNS`), and compares hawiz with other tools. `docs/lab.md` says where the lab can run.

mod beside;
mod cluster;
mod database;
mod writable;

use crate::client::Database;
use crate::control_host::NodeAccess;
use crate::hosts::Lab;
use crate::way_back::Faults;
use cluster::Cluster;
use database::NODES;
use std::time::Duration;
use testkit::Rng;
use testkit::wait_until;

/// Makes a module of tests for each database.
macro_rules! tests {
    ($($module:ident: $database:ident),+) => {$(
        mod $module {
            use super::*;
            #[test]
            fn a_primary_starts_again_only_if_all_peers_agree() {
                boot_guard(Database::$database);
            }
            #[test]
            #[ignore = "a campaign; docs/lab.md has its command"]
            fn handovers_at_random_lose_nothing_but_what_a_power_cut_takes() {
                random_handovers(Database::$database);
            }
            #[test]
            #[ignore = "a campaign; docs/lab.md has its command"]
            fn beside_other_tools() {
                beside::$module();
            }
            #[test]
            #[ignore = "a campaign; docs/lab.md has its command"]
            fn a_fault_at_each_step() {
                fault_at_each_step(Database::$database);
            }
        }
    )+};
}
tests!(postgres: Postgres, mariadb: Mariadb, valkey: Valkey);

/// The hosts for a campaign, and its number of rounds.
fn campaign_hosts(database: Database, test: &str, rounds: u32) -> Option<(Lab, u32)> {
    Some((database.hosts(test)?, std::env::var("HAWIZ_RUNS").ok().and_then(|n| n.parse().ok()).unwrap_or(rounds)))
}

fn boot_guard(database: Database) {
    let Some(lab) = database.hosts("a_primary_starts_again") else { return };
    let mut cluster = Cluster::new(&lab, database, &NODES, NodeAccess::Via);
    // The silent node might have taken over, whatever the other one says.
    lab.cable("db3", "down");
    lab.inside("db1", &format!("systemctl stop {}", database.unit()));
    lab.power("db1", "off");
    lab.power("db1", "on");
    cluster.guard_says("db1", "no answer from db3");
    cluster.guard_says("db1", "If no other node has taken over: hawiz activate --on db1");
    cluster.say(&["status"]).prints(" activate --on db1");
    cluster.say(&["activate", "--on", "db1", "--yes"]).exits_with(0);
    lab.cable("db3", "up");
    NODES[1..].iter().for_each(|node| database.await_standby(&lab, node));
    cluster.has_every_row("db1");

    // Only a standby can tell the former primary of the new one.
    let (primary, _) = cluster.unplanned("db1", &NODES[1..]);
    let standby = if primary == "db2" { "db3" } else { "db2" };
    // It may be connected some seconds before it has anything that the new primary wrote.
    let row = cluster.last();
    wait_until("the standby has a row of the new primary", || !database.missing(&lab, standby).contains(&row));
    lab.cable(primary, "down");
    lab.power("db1", "on");
    match database {
        // Its files do not tell how far it had come.
        Database::Valkey => {
            cluster.guard_says("db1", &format!("stays down: its data cannot be compared with that of {standby}"))
        }
        // "newer data", unless the last writes of db1 were lost with its power.
        _ => cluster.guard_says("db1", &format!("stays down: {standby} has ")),
    }
    lab.cable(primary, "up");
    cluster.has_every_row(primary);

    // With all peers in reach, the guard names the primary.
    lab.power("db1", "off");
    cluster.back("db1", primary);

    // A primary that a planned failover has made may start again.
    cluster.planned(primary, "db1");
    lab.on("db1", &format!("systemctl restart {}", database.unit()));
    cluster.guard_says("db1", "may start");
    NODES[1..].iter().for_each(|node| database.await_standby(&lab, node));
    cluster.is_whole("db1");
}

fn fault_at_each_step(database: Database) {
    let Some(lab) = database.hosts("a_fault_at_each_step") else { return };
    let cluster = Cluster::new(&lab, database, &NODES[..2], NodeAccess::Via);
    let desk = lab.run.join("station1");
    let faults = Faults {
        lab: &lab,
        nodes: ["db1", "db2"],
        hawiz: &|playbook, args| {
            lab.hawiz_at("station1", &desk.join("hawiz.toml"), playbook, &desk.join("state"), args)
        },
        serves: &|| cluster.writer.within(Duration::from_secs(2)).is_ok(),
        is_whole: &|primary| cluster.has_every_row(primary),
    };
    faults.at_each_step(database.name());
}

fn random_handovers(database: Database) {
    let Some((lab, runs)) = campaign_hosts(database, "handovers_at_random", 30) else { return };
    let mut rng = Rng::new(database.name());
    let mut cluster = Cluster::new(&lab, database, &NODES, NodeAccess::Via);
    let mut table = beside::Table::default();
    let mut from = "db1";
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
            2 => ("planned, hawiz killed and resumed", others[0], cluster.planned(from, others[0])),
            3 => ("planned, the third node without power", others[0], cluster.without(others[1], from, others[0])),
            _ => {
                let (to, gap) = cluster.unplanned(from, &others);
                cluster.back(from, to);
                (if fault == 4 { "power cut" } else { "power cut, hawiz killed and resumed" }, to, gap)
            }
        };
        eprint!("{run}, {from} to {to}: ");
        table.add(how, database.name(), gap);
        from = to;
    }
    table.print();
    eprintln!("{} of {} acknowledged rows were lost in power cuts", cluster.lost.len(), cluster.writer.acknowledged());
}
