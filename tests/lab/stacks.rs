//! An application that moves with its database. The cases are in `tests/system/application_with_database`.

use crate::python::{campaign, story};

#[test]
fn a_small_application_moves_with_its_database() {
    story("postgres", "system.application_with_database.cases album", 6);
}

#[test]
#[ignore = "downloads and installs its packages"]
fn mediawiki() {
    story("postgres", "system.application_with_database.cases mediawiki", 1);
}

#[test]
#[ignore = "downloads and installs its packages"]
fn wordpress() {
    story("mariadb", "system.application_with_database.cases wordpress", 1);
}

#[test]
#[ignore = "takes some minutes"]
fn behind_haproxy() {
    story("postgres", "system.application_with_database.proxy", 1);
}

#[test]
#[ignore = "takes half an hour"]
fn random_faults_break_no_rule() {
    campaign("postgres", "system.application_with_database.campaign album 50");
}
