//! `hawiz drill` on booted hosts. The cases are in `tests/system/drills`.

use crate::python::{campaign, story};
use testkit::{all_wanted, every};

#[test]
fn the_copy_of_a_service_reaches_nothing_and_makes_way_for_a_failover() {
    story("service", "system.drills.cases rsync", 8);
}

#[test]
#[ignore = "plays all cases once more, with snapshots"]
fn a_snapshot_is_removed_after_a_time_limit_and_after_a_power_cut() {
    story("service", "system.drills.cases btrfs", 1);
}

#[test]
fn each_database_is_copied_under_load() {
    let rounds = if all_wanted() { 4 } else { 1 };
    for database in every(3, vec!["postgres", "mariadb", "valkey"]) {
        campaign(database, &format!("system.drills.campaign {database} {rounds} 1"));
    }
}

#[test]
#[ignore = "boots two pairs of hosts"]
fn the_copy_of_a_database_has_the_data_of_the_running_server() {
    for database in ["postgres", "valkey"] {
        story(database, &format!("system.drills.databases {database}"), 1);
    }
}
