//! Details of screens that an operator must not have to guess.

use super::failover::two_nodes::{PLAYBOOK, pair, power_off_a};
use std::time::Duration;
use testkit::{CommandOutput, TestCluster, one_node, pty, step};

/// On a terminal of 100 columns. A question is declined.
pub fn on_terminal(cluster: &TestCluster, args: &[&str]) -> CommandOutput {
    answering(cluster, args, b"n\r")
}

fn answering(cluster: &TestCluster, args: &[&str], keys: &[u8]) -> CommandOutput {
    let mut is_asked = false;
    pty::type_answers(cluster, args, Duration::from_secs(120), |screen| {
        (screen.contains("[?]") && !std::mem::replace(&mut is_asked, true)).then(|| keys.to_vec())
    })
}

#[test]
fn a_failover_whose_source_is_lost_names_the_unplanned_one_once() {
    let cluster = pair("");
    power_off_a(&cluster);
    let refused = on_terminal(&cluster, &["failover", "--from", "a"]).exits_with(4);
    assert_eq!(refused.out.matches("--unplanned").count(), 1, "{}", refused.out);
}

#[test]
fn a_command_is_shown_as_far_as_its_values_are_known() {
    let find = "name = 'Find'\ncheck.sh = 'echo 24 d0'\ncapture = ['width', 'nic']\n";
    let add = "name = 'Add'\nrun.ip-add = { address = '192.0.2.7', prefix = '{width}', dev = '{nic}' }\n";
    let first = &step("First", "");
    for (steps, shown) in [([find, first, add], "192.0.2.7/24 brd + dev d0"), ([first, find, add], "192.0.2.7 ...")] {
        let cluster = TestCluster::new(&one_node(&steps));
        cluster.hawiz(&["activate", "--on", "a", "--dryrun"]).prints(&format!("ip addr add {shown}"));
    }
}

#[test]
fn a_change_that_an_earlier_step_makes_is_shown_as_conditional() {
    let cluster = pair("");
    let prepare = &PLAYBOOK[PLAYBOOK.find("[[activate]]").unwrap()..PLAYBOOK.rfind("  [[activate.step]]").unwrap()];
    cluster.playbook(&format!("{PLAYBOOK}{}", prepare.replace("Take over", "Again")));
    let dry = cluster.hawiz(&["failover", "--dryrun"]).exits_with(0).out;
    let lines = Vec::from_iter(dry.lines().filter(|line| line.contains(" Prepare")));
    assert_eq!(Vec::from_iter(lines.iter().map(|line| line.contains("if needed"))), [false, true], "{dry}");
}

#[test]
fn a_change_whose_check_needs_a_later_value_is_shown_as_conditional() {
    let find = "name = 'Find'\ncheck.sh = 'echo on'\ncapture = 'former'\n";
    let restore = "name = 'Restore'\nrun.sh = 'echo \"$former\" >\"$w/now\"'\ndone.sh = 'grep -qs \"$former\" \"$w/now\"'\nundo.none = 'no'\n";
    let first = &step("First", "");
    for (steps, is_conditional) in [([find, first, restore], false), ([first, find, restore], true)] {
        let dry = TestCluster::new(&one_node(&steps)).hawiz(&["activate", "--on", "a", "--dryrun"]).exits_with(0).out;
        assert_eq!(dry.contains("Restore, if needed"), is_conditional, "{dry}");
        assert_eq!(dry.contains("Changes: at most 2 to make"), is_conditional, "{dry}");
    }
}

#[test]
fn a_change_that_is_done_until_an_earlier_one_runs_is_shown_as_conditional() {
    let cluster = pair("");
    let keep = "[[activate.step]]\nname = 'Keep'\nrun.sh = ':'\ndone.sh = ':'\nundo.none = 'no'\n";
    cluster.playbook(&format!("{PLAYBOOK}{keep}"));
    cluster.hawiz(&["failover", "--dryrun"]).exits_with(0).prints("Keep, if needed");
}

#[test]
fn a_result_mentions_the_listed_changes_that_were_not_made() {
    let keep = "[[activate.step]]\nname = 'Keep'\nrun.sh = ':'\ndone.sh = ':'\nundo.none = 'no'\n";
    for (step, totals) in [("", "3 changes"), (keep, "3 changes (no others were needed)")] {
        let cluster = pair("");
        cluster.playbook(&format!("{PLAYBOOK}{step}"));
        let said = answering(&cluster, &["failover"], b"y\r").exits_with(0).prints(totals);
        assert_eq!(said.out.contains("no others were needed"), !step.is_empty(), "{}", said.out);
        // Here each stage has a question of its own.
        cluster.hawiz(&["deactivate", "--on", "b", "--yes"]).exits_with(0);
        let said = answering(&cluster, &["activate", "--on", "a"], b"y\r").exits_with(0);
        assert_eq!(said.out.contains("no others were needed"), !step.is_empty(), "{}", said.out);
    }
}

#[test]
fn a_question_names_the_steps_that_a_rollback_would_undo_if_they_are_fewer() {
    let cluster = pair("");
    let change = |n: u8| format!("[[activate.step]]\nname = 'Send {n}'\nrun.sh = 'echo {n}'\nundo.none = 'no'\n");
    for (changes, told) in [(2, "undo all but steps 4, 5 ("), (4, "undo only steps 1, 2, 3 (")] {
        cluster.playbook(&format!("{PLAYBOOK}{}", String::from_iter((0..changes).map(change))));
        on_terminal(&cluster, &["failover"]).exits_with(3).prints(told);
    }
}

#[test]
fn the_question_of_a_failover_marks_the_changes_that_it_may_leave_out() {
    let cluster = pair("");
    let change = |name: &str, done: &str| {
        format!("[[activate.step]]\nname = '{name}'\nrun.sh = ':'\ndone.sh = '{done}'\nundo.none = 'no'\n")
    };
    let find = "[[activate.step]]\nname = 'Find'\ncheck.sh = 'echo on'\ncapture = 'former'\nearly = true\n";
    let stage = "[[activate]]\nstage = 'Follow'\nwhen.sh = 'false'\n";
    let (restore, follow) = (change("Restore", "test \"$former\""), change("Replicate", "false"));
    cluster.playbook(&format!("{PLAYBOOK}{find}{restore}{stage}{follow}"));
    on_terminal(&cluster, &["failover"]).exits_with(3).prints("Restore, if needed").prints("Replicate, if applicable");
}

#[test]
fn a_plan_counts_the_changes_of_a_stage_with_a_condition_as_an_upper_bound() {
    let cluster = pair("");
    let stage = "[[activate]]\nstage = 'Follow'\nwhen.sh = 'false'\n";
    let step = "[[activate.step]]\nname = 'Replicate'\nrun.sh = ':'\ndone.sh = 'false'\nundo.none = 'no'\n";
    cluster.playbook(&format!("{PLAYBOOK}{stage}{step}"));
    let plan = cluster.hawiz(&["plan", "activate", "--on", "a"]).exits_with(0);
    plan.prints("Replicate, if applicable").prints("Changes: at most ");
}

#[test]
fn a_dry_run_does_not_count_the_control_host_as_a_node() {
    let cluster = pair("");
    let here = "[[activate.step]]\nname = 'Reachable'\non = 'here'\ncheck.sh = ':'\nearly = true\n";
    cluster.playbook(&format!("{PLAYBOOK}{here}"));
    cluster.hawiz(&["failover", "--dryrun"]).exits_with(0).prints("Checked 2 nodes and this machine just now");
}

#[test]
fn the_lines_of_checks_fit_the_terminal() {
    let cluster = pair("");
    let title = "a very long title ".repeat(6);
    cluster.playbook(&format!(
        "{PLAYBOOK}[[activate.step]]\nname = '{title}'\ncheck.sh = 'test -e \"$w/$node/active\"'\n"
    ));
    let said =
        on_terminal(&cluster, &["check", "failover", "-v", "--color", "never"]).exits_with(0).prints("a very long");
    on_terminal(&cluster, &["check", "failover"]).exits_with(0).prints("The failover will make 1 more check");
    assert!(said.out.lines().all(|line| line.trim_end().chars().count() <= 100), "{}", said.out);
}

#[test]
fn the_history_explains_its_signs_and_has_the_whole_reason() {
    let cluster = pair("");
    power_off_a(&cluster);
    let reason = "the power supply of a has failed during the night";
    cluster
        .hawiz(&["failover", "--from", "a", "--unplanned", "--attest", "a", "--yes", "--comment", reason])
        .exits_with(0);
    let table = cluster.hawiz_with(&["runs", "--output", "term"], &[("COLUMNS", "80")]).exits_with(0);
    table.prints(&format!("    reason: {reason}\n")).prints("Downtime: > at least\n");
}

#[test]
fn the_history_explains_a_refused_run_and_names_the_command_of_a_procedure() {
    let cluster = pair("");
    cluster.playbook(&format!("{PLAYBOOK}[[back]]\nstage = 'Back'\n[[back.step]]\nname = 'No'\ncheck.sh = 'false'\n"));
    let history = || cluster.hawiz(&["runs", "--output", "term"]).exits_with(0).out;
    assert!(!history().contains("refused"));
    cluster.hawiz(&["run", "back", "--on", "a", "--yes"]).exits_with(4);
    let table = history();
    assert!(table.contains(" run back a ") && table.contains("means: not ready; nothing was changed"), "{table}");
}

#[test]
fn the_end_of_a_log_has_no_line_twice() {
    let cluster = TestCluster::new("");
    cluster.write_file("log", &format!("the cause\n{}", "refused\nexited\n".repeat(4)));
    let script = format!("{}\n_node_last_log '' log", include_str!("../../playbooks/node/diagnosis.sh"));
    let said = duct::cmd!("sh", "-c", script).dir(&cluster.dir).stderr_to_stdout().read().unwrap();
    assert!(said.ends_with("the end of log:\nnote: the cause\nnote: refused\nnote: exited"), "{said}");
}

#[test]
fn the_end_of_a_log_has_the_error_before_its_consequences() {
    let cluster = TestCluster::new("");
    let said_for = |log: &str| {
        cluster.write_file("log", &format!("{log}\none\ntwo\nthree\nfour\n"));
        let script = format!("{}\n_node_last_log '' log", include_str!("../../playbooks/node/diagnosis.sh"));
        duct::cmd!("sh", "-c", script).dir(&cluster.dir).stderr_to_stdout().read().unwrap()
    };
    let crashed = said_for("LOG:  starting PostgreSQL\nPANIC:  replication checkpoint has wrong magic");
    assert!(crashed.ends_with("note: an earlier error: PANIC:  replication checkpoint has wrong magic"), "{crashed}");
    let stopped = said_for(
        "FATAL:  role is unknown\nLOG:  received fast shutdown request\nFATAL:  terminating connection due to administrator command",
    );
    assert!(stopped.ends_with("note: four"), "{stopped}");
}

#[test]
fn a_cluster_without_activate_points_to_failover() {
    let site = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/brest/hawiz.toml");
    let refused = TestCluster::new("").hawiz(&["--site", site, "plan", "activate", "--on", "front1"]).exits_with(2);
    assert!(refused.err.contains("to move the service: hawiz failover"), "{}", refused.err);
}

#[test]
fn a_short_result_is_on_the_line_of_its_check() {
    let check = |name: &str, says: &str| format!("name = '{name}'\ncheck.sh = 'printf \"{says}\"'\nshow = true\n");
    let steps = [check("Short", "5 GB"), check("Long", &"wide ".repeat(18)), check("Lines", "one\\ntwo")];
    let cluster = TestCluster::new(&one_node(&steps.each_ref().map(String::as_str)));
    let said = on_terminal(&cluster, &["activate", "--on", "a", "--yes", "--color", "never"]).exits_with(0);
    said.prints(" Short: 5 GB ").prints("    | wide wide").prints("    | one").prints("    | two");
}

#[test]
fn the_totals_count_the_changes_before_a_printed_result_too() {
    let shown = "name = 'Show'\ncheck.sh = 'echo one; echo two'\nshow = true\nearly = false\n";
    let cluster = TestCluster::new(&one_node(&[&step("First", ""), &step("Second", ""), shown, &step("Third", "")]));
    let mut is_asked = false;
    let said = pty::type_answers(&cluster, &["activate", "--on", "a"], Duration::from_secs(120), |screen| {
        (screen.contains("[?]") && !std::mem::replace(&mut is_asked, true)).then(|| b"y\r".to_vec())
    });
    said.exits_with(0).prints("| two").prints("3 changes");
}
