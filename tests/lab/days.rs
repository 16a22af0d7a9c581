//! The days between two failovers: `setup all`, upgrades, reboots, `uninstall`. The cases are in `tests/system/maintenance`.

use crate::python::{campaign, story};
use testkit::every;

#[test]
fn a_service_survives_upgrades_and_reboots() {
    story("service", "system.maintenance.service", 3);
}

#[test]
fn so_does_a_database() {
    for database in every(3, vec!["postgres", "mariadb", "valkey"]) {
        story(database, &format!("system.maintenance.databases {database}"), 4);
    }
}

#[test]
fn a_planned_failover_leaves_a_full_disk() {
    for database in every(3, vec!["postgres", "mariadb", "valkey"]) {
        story(database, &format!("system.maintenance.disks {database}"), 1);
    }
}

#[test]
#[ignore = "takes a minute; the copier's tests have a full disk too"]
fn a_service_leaves_a_full_root_disk() {
    story("service", "system.maintenance.disks service", 1);
}

#[test]
fn an_xcat_pair_is_adopted_without_an_outage() {
    story("xcat", "system.maintenance.xcat", 4);
}

#[test]
#[ignore = "takes a quarter of an hour"]
fn pairs_of_public_how_tos_are_taken_over() {
    let how_tos = [
        ("postgres", &["postgres-digitalocean", "postgres-ubuntu", "postgres-server-world", "postgres-tecmint"][..]),
        ("mariadb", &["mariadb-manual", "mariadb-one-account", "mariadb-digitalocean", "mariadb-server-world"]),
        ("valkey", &["redis-digitalocean", "redis-manual"]),
    ];
    for (world, names) in how_tos {
        names.iter().for_each(|name| campaign(world, &format!("system.maintenance.howtos {name}")));
    }
}

#[test]
#[ignore = "takes an hour"]
fn a_year_of_random_events() {
    for kind in ["service", "postgres"] {
        campaign(kind, &format!("system.maintenance.year {kind} 100"));
    }
}

#[test]
#[ignore = "takes a quarter of an hour"]
fn an_operator_follows_the_guide_and_the_readme() {
    campaign("service", "system.maintenance.guide");
    campaign("xcat", "system.maintenance.readme");
}
