//! This build on pairs that a released one has set up. The cases are in `tests/system/upgrades`.

use crate::python::story;

#[test]
#[ignore = "builds the release"]
fn a_pair_of_service_needs_no_new_setup() {
    story("service", "system.upgrades.cases service", 1);
}

#[test]
#[ignore = "builds the release"]
fn a_pair_of_postgres_needs_no_new_setup() {
    story("postgres", "system.upgrades.cases postgres", 1);
}

#[test]
#[ignore = "builds the release"]
fn a_pair_of_xcat_needs_no_new_setup() {
    story("document", "system.upgrades.cases xcat", 1);
}
