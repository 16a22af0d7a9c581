//! The wizard after incidents, and on the first day. The cases are in `tests/system/wizard`.

use crate::python::{campaign, story};
use testkit::every;

#[test]
fn the_wizard_restores_the_service_or_names_the_repair() {
    for playbook in every(3, vec!["service", "postgres", "xcat"]) {
        story(playbook, &format!("system.wizard.cases {playbook}"), 9);
    }
}

#[test]
#[ignore = "takes five minutes"]
fn one_command_leads_from_a_running_application_to_a_drill() {
    for playbook in ["service", "postgres", "xcat"] {
        campaign(playbook, &format!("system.wizard.first_day {playbook}"));
    }
}
