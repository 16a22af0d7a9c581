//! The service as its clients see it: `status`, the verdict, the time without service, readiness, and the way back.
//!
//! A node runs the service while it has the file `runs`, and answers while it has `answers` too. Other files are faults:
//! `fails`, `hangs` and `mute` for the start, and `blocked`, which keeps other nodes from the service.

use serde_json::Value;
use std::fs;
use testkit::{CommandOutput, TestCluster};

const PLAYBOOK: &str = r#"format = 1
title = "Shop"
[inputs]
w = {}
[[inactive]]
stage = "Inactive"
[[inactive.step]]
name = "has no address"
check.not.sh = 'test -e "$w/$node/address"'
[[inactive.step]]
name = "does not run"
check.sh = 'test ! -e "$w/$node/runs"'
[[activate]]
stage = "Start"
[[activate.step]]
name = "Take the address"
exclusive = true
run.sh = ': >"$w/$node/address"'
done.sh = 'test -e "$w/$node/address"'
undo.sh = 'rm "$w/$node/address"'
[[activate.step]]
name = "Start"
run.sh = '''
cd "$w/$node"
if [ -e fails ]; then exit 3; fi
if [ -e hangs ]; then sleep 600; fi
: >runs
[ -e mute ] || : >answers
'''
done.sh = 'test -e "$w/$node/runs"'
undo.sh = 'rm -f "$w/$node/runs" "$w/$node/answers"'
[[deactivate]]
stage = "Stop"
[[deactivate.step]]
name = "Stop"
run.sh = 'rm -f "$w/$node/runs" "$w/$node/answers"'
done.not.sh = 'test -e "$w/$node/runs"'
undo.sh = ': >"$w/$node/runs"; [ -e "$w/$node/mute" ] || : >"$w/$node/answers"'
[[deactivate.step]]
name = "Give up the address"
run.sh = 'rm "$w/$node/address"'
done.not.sh = 'test -e "$w/$node/address"'
undo.sh = ': >"$w/$node/address"'
"#;

const SERVICE: &str = r#"[[status]]
stage = "Clients"
service = true
[[status.step]]
name = "It answers"
check.sh = 'cd "$w/$target"; [ -e answers ] && { [ "$node" = "$target" ] || [ ! -e blocked ]; }'
within = "1s"
"#;

fn active_on_a(more: &str) -> TestCluster {
    let cluster = TestCluster::new(&format!("{PLAYBOOK}{more}"));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster
}

fn put(cluster: &TestCluster, path: &str) {
    cluster.write_file(&format!("w/{path}"), "");
}

fn remove(cluster: &TestCluster, path: &str) {
    fs::remove_file(cluster.dir.join("w").join(path)).unwrap();
}

fn has(cluster: &TestCluster, path: &str) -> bool {
    cluster.dir.join("w").join(path).exists()
}

/// Puts keys at the top of the site file, and tables at its end.
fn site(cluster: &TestCluster, keys: &str, tables: &str) {
    cluster.site(tables);
    let text = fs::read_to_string(cluster.dir.join("hawiz.toml")).unwrap();
    cluster.write_file("hawiz.toml", &format!("{keys}\n{text}"));
}

fn json(output: CommandOutput) -> Value {
    serde_json::from_str(&output.out).unwrap()
}

#[track_caller]
fn status(cluster: &TestCluster, exit: i32) -> Value {
    json(cluster.hawiz(&["status", "--output", "json"]).exits_with(exit))
}

fn times(cluster: &TestCluster) -> Value {
    json(cluster.hawiz(&["report", "--format", "json"]).exits_with(0))["times"].clone()
}

/// The output in one line, because messages are wrapped.
#[track_caller]
fn says(output: CommandOutput, text: &str) -> CommandOutput {
    let all = format!("{} {}", output.out, output.err).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(all.contains(text), "{text}\n{all}");
    output
}

#[test]
fn status_asks_the_service_from_another_node() {
    let cluster = active_on_a(SERVICE);
    assert_eq!(status(&cluster, 0)["service"], "yes");
    put(&cluster, "a/blocked");
    let blocked = status(&cluster, 7);
    assert_eq!((&blocked["state"], &blocked["service"]), (&"service-unknown".into(), &"local".into()));
    remove(&cluster, "a/answers");
    assert_eq!(status(&cluster, 4)["state"], "no-service");
    cluster
        .hawiz(&["status"])
        .prints("NO SERVICE according to its check, although a is active")
        .prints("hawiz failover --from a");
    cluster.hawiz(&["status", "--exit-code-per-state"]).exits_with(30);
}

#[test]
fn a_check_that_hangs_is_no_service_and_one_that_cannot_run_is_unknown() {
    let cluster = active_on_a("");
    for (script, exit, state) in [("sleep 600", 4, "no-service"), ("no-such-program", 7, "service-unknown")] {
        let check =
            format!("[[status]]\nstage = 'C'\nservice = true\n[[status.step]]\nname = 'n'\ncheck.sh = '{script}'\n");
        cluster.playbook(&format!("{PLAYBOOK}{check}{}", if exit == 4 { "deadline = '1s'" } else { "" }));
        assert_eq!(status(&cluster, exit)["state"], state);
    }
}

#[test]
fn a_node_that_lacks_a_part_is_noticed_without_a_check_of_the_service() {
    for part in ["a/runs", "a/address"] {
        let cluster = active_on_a("");
        assert_eq!(status(&cluster, 0)["service"], Value::Null);
        remove(&cluster, part);
        assert_eq!(status(&cluster, 4)["state"], "partly-active");
        cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
        status(&cluster, 0);
    }
}

#[test]
fn the_check_of_the_site_counts_and_makes_up_for_a_firewall_between_the_nodes() {
    let cluster = active_on_a(SERVICE);
    // Its words stay text.
    cluster.site("[service]\ncommand = ['test', '-e', \"w/it's {w} $HOME\"]\n");
    assert_eq!(status(&cluster, 4)["state"], "no-service");
    put(&cluster, "it's {w} $HOME");
    put(&cluster, "a/blocked");
    status(&cluster, 0);
    cluster.site("[[service]]\ncommand = ['sh', '-c', 'test \"$NODE\" = b']\non = 'b'\n");
    status(&cluster, 0);
}

#[test]
fn mistakes_in_checks_of_the_service_are_named() {
    let cluster = TestCluster::new(PLAYBOOK);
    for (table, message) in [
        ("", "has no `url`, `port` or `command`"),
        ("port = '8080'", "is not HOST:PORT"),
        ("url = 'shop'", "hawiz.toml"),
        ("url = 'http://a/'\nport = 'a:1'", "several checks"),
        ("port = 'a:1'\non = 'c'", "no node `c`"),
        ("command = []", "names no program"),
    ] {
        cluster.site(&format!("[service]\n{table}\n"));
        cluster.hawiz(&["validate"]).exits_with(2).prints(message);
    }
    cluster.site("");
    cluster.playbook(&format!("{PLAYBOOK}{SERVICE}capture = 'x'\n"));
    cluster.hawiz(&["validate"]).exits_with(2).prints("`capture` in a check of the service");
    cluster.playbook(&format!("{PLAYBOOK}{}", SERVICE.replace("[[status", "[[service")));
    cluster.hawiz(&["validate"]).exits_with(2).prints("`service = true` does not fit this stage");
}

#[test]
fn a_check_of_the_service_changes_no_answers_file() {
    let answers = |more: &str| {
        let cluster = TestCluster::new(&format!("{PLAYBOOK}{more}"));
        let output = cluster.hawiz(&["failover", "--to", "b", "--set", "w=/nowhere"]).exits_with(4).out;
        assert!(output.contains("[digests]"), "{output}");
        let lines = output.lines().filter(|line| line.starts_with('"'));
        lines.map(String::from).collect::<Vec<_>>()
    };
    assert_eq!(answers(SERVICE), answers(""));
}

#[test]
fn verified_means_that_the_service_has_answered() {
    let cluster = active_on_a(SERVICE);
    cluster.hawiz(&["failover", "--yes"]).exits_with(0).prints("done and verified");
    put(&cluster, "a/mute");
    says(
        cluster.hawiz(&["failover", "--yes"]).exits_with(6),
        "the service does not answer: the check `It answers` from a failed",
    );
    assert_eq!(status(&cluster, 4)["state"], "no-service");
    put(&cluster, "a/answers");
    cluster.hawiz(&["resume", "--yes"]).exits_with(0).prints("done and verified");
    // No hawiz has seen when it came back.
    assert_eq!(times(&cluster)["measured"], false);
    // But the first invocation has waited a second for it.
    assert!(times(&cluster)["down_ms"].as_u64() > Some(900), "{}", times(&cluster));
}

#[test]
fn without_a_check_nothing_is_verified_and_the_time_is_an_estimate() {
    let cluster = active_on_a("");
    let output = cluster.hawiz(&["failover", "--yes"]).exits_with(0);
    assert!(!output.out.contains("verified"), "{output:?}");
    output.prints("no service check is defined").prints("without service (estimate)");
}

#[test]
fn a_check_that_fails_before_the_failover_cannot_fail_it() {
    let cluster = active_on_a(SERVICE);
    cluster.site("[service]\ncommand = ['false']\nwithin = '1s'\n");
    let output =
        says(cluster.hawiz(&["failover", "--yes"]).exits_with(0), "before the failover, the service does not answer");
    output.prints("done; not verified");
    // A firewall that only the target has is a failure.
    cluster.site("");
    put(&cluster, "a/blocked");
    says(cluster.hawiz(&["failover", "--yes"]).exits_with(6), "the service answers locally, but a remote check failed");
}

#[test]
fn the_question_expects_no_downtime_of_a_service_that_is_down() {
    let cluster = active_on_a(SERVICE);
    super::screens::on_terminal(&cluster, &["failover"]).exits_with(3).prints("to b. Expected downtime: ");
    ["a/runs", "a/answers"].iter().for_each(|path| remove(&cluster, path));
    super::screens::on_terminal(&cluster, &["failover"]).exits_with(3).prints("to b. The service is already down.");
}

#[test]
fn after_a_source_that_had_died_the_service_must_answer() {
    let cluster = active_on_a(SERVICE);
    ["a/runs", "a/answers"].iter().for_each(|path| remove(&cluster, path));
    put(&cluster, "b/mute");
    cluster.hawiz(&["failover", "--yes"]).exits_with(6).prints("has been down for at least");
}

#[test]
fn the_outage_lasts_until_the_service_answers() {
    let cluster = active_on_a(&SERVICE.replace("1s", "5m"));
    site(&cluster, "rto = '1s'", "");
    put(&cluster, "b/mute");
    std::thread::scope(|scope| {
        scope.spawn(|| {
            testkit::wait_until("b has started", || has(&cluster, "b/runs"));
            std::thread::sleep(std::time::Duration::from_millis(1500));
            put(&cluster, "b/answers");
        });
        cluster.hawiz(&["failover", "--yes"]).exits_with(0).prints("(target of 1 s missed)");
    });
    let times = times(&cluster);
    assert_eq!((&times["measured"], &times["target_met"]), (&true.into(), &false.into()));
}

#[test]
fn an_outage_that_no_probe_has_seen_is_reported_too() {
    let cluster =
        active_on_a("[[status]]\nstage = 'S'\nservice = true\n[[status.step]]\nname = 'blind'\ncheck.sh = ':'\n");
    cluster.hawiz(&["failover", "--yes"]).exits_with(0).prints("the source has stopped");
}

#[test]
fn a_rollback_verifies_the_source() {
    let cluster = active_on_a(SERVICE);
    put(&cluster, "b/fails");
    put(&cluster, "a/mute");
    cluster.hawiz(&["failover", "--yes"]).exits_with(6);
    let rollback = cluster.hawiz(&["rollback", "--yes"]).exits_with(6).prints("did not restore the former state");
    says(rollback, "everything was undone, but the service does not answer");
}

#[test]
fn a_failover_with_a_limit_returns_after_a_failure_a_hang_and_a_silence() {
    for (fault, limit, cause) in
        [("fails", "1h", "Start (b)"), ("hangs", "3s", "within 3 s"), ("mute", "3s", "within 3 s")]
    {
        let cluster = active_on_a(&SERVICE.replace("1s", "5m"));
        put(&cluster, &format!("b/{fault}"));
        site(&cluster, &format!("rollback-after = '{limit}'"), "");
        says(cluster.hawiz(&["failover", "--yes"]).exits_with(9), cause);
        assert_eq!(status(&cluster, 0)["active"], "a", "{fault}");
    }
}

#[test]
fn a_stopped_activation_claims_no_outage_while_the_service_answers() {
    for is_answering in [false, true] {
        let cluster = TestCluster::new(&format!("{PLAYBOOK}{SERVICE}"));
        put(&cluster, "a/fails");
        if is_answering {
            put(&cluster, "a/answers");
        }
        let output = cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(6);
        assert_eq!(output.out.contains("NO NODE IS ACTIVE"), !is_answering, "{}", output.out);
    }
}

#[test]
fn a_failover_stays_if_the_way_back_could_lose_writes() {
    let later = |undo: &str| {
        let step =
            "[[activate]]\nstage = 'Later'\ngate = 'type go'\n[[activate.step]]\nname = 'Tell'\nverify.none = 'no'\n";
        format!("{step}run.sh = '[ \"$node\" = a ]'\n{undo}\n")
    };
    let copy = "[[failover]]\nuse = 'deactivate'\ntarget = 'from'\n[[failover]]\nstage = 'Copy'\non = 'to'\n[[failover.step]]\n\
                name = 'Copy'\nrun.sh = ':'\nverify.none = 'no'\nundo.none = 'a copy'\n[[failover]]\nuse = 'activate'\ntarget = 'to'\n";
    for (more, reason) in [
        (later("undo.sh = ':'") + SERVICE, "the service has answered on b"),
        (later("no-return = 'it is told'"), "`Tell` cannot be undone"),
        (later("undo.manual = 'call them'"), "no command undoes it"),
        (later("undo.sh = ':'") + copy, "b may have accepted writes"),
    ] {
        let cluster = TestCluster::new(&format!("{PLAYBOOK}{more}"));
        ["a/address", "a/runs", "a/answers"].iter().for_each(|path| put(&cluster, path));
        cluster.write_file("answers.toml", "[gates]\n'activate/later' = 'go'\n");
        let output = cluster.hawiz(&["failover", "--yes", "--answers", "answers.toml", "--rollback-after", "1h"]);
        says(says(output.exits_with(6), "hawiz does not roll back by itself"), reason);
        assert!(has(&cluster, "b/runs") && !has(&cluster, "a/address"), "{reason}");
    }
}

#[test]
fn a_service_that_answers_only_on_the_target_is_not_rolled_back() {
    let cluster = active_on_a(SERVICE);
    put(&cluster, "b/blocked");
    let output = cluster.hawiz(&["failover", "--yes", "--rollback-after", "1h"]).exits_with(6);
    says(output, "the service has answered on b");
    assert!(has(&cluster, "b/runs") && !has(&cluster, "a/address"));
}

/// Once b runs, the stand-in for `curl` gets no answer on the control host.
#[test]
fn a_url_that_only_the_control_host_cannot_reach_is_no_reason_to_return() {
    for (on_nodes, exit, active) in [("200", 6, "b"), ("502", 9, "a")] {
        let cluster = active_on_a(SERVICE);
        let w = cluster.dir.join("w").display().to_string();
        let curl = format!(
            "#!/bin/sh\n[ -e {w}/b/runs ] || exec printf 200\n[ -n \"${{NODE-}}\" ] || exit 7\nprintf {on_nodes}\n"
        );
        fs::create_dir(cluster.dir.join("bin")).unwrap();
        cluster.write_file("bin/curl", &curl);
        testkit::sshd::run_to_end(std::process::Command::new("chmod").arg("+x").arg(cluster.dir.join("bin/curl")));
        cluster.playbook(&format!("{PLAYBOOK}{SERVICE}[env]\nPATH = '{}/bin'\n", cluster.dir.display()));
        cluster.site("[service]\nurl = 'http://shop.invalid/'\nwithin = '1s'\n");
        cluster.hawiz(&["failover", "--yes", "--rollback-after", "1h"]).exits_with(exit);
        assert!(has(&cluster, &format!("{active}/runs")), "{on_nodes}");
    }
}

#[test]
fn a_limit_is_refused_where_it_cannot_work() {
    let cluster = active_on_a("");
    cluster.hawiz(&["failover", "--yes", "--rollback-after", "90"]).exits_with(2).prints("such as `90s`");
    cluster.hawiz(&["failover", "--yes", "--rollback-after", "1m", "--unplanned"]).exits_with(2);
    assert!(has(&cluster, "a/runs"));
}

const SETUP: &str = r#"[[setup]]
stage = "Prepare"
[[setup.step]]
name = "When would it start?"
check.sh = "echo boot"
capture = "moment"
[[setup.step]]
name = "does not start at {moment}"
run.sh = ': >"$w/$node/disabled"'
done.sh = 'test -e "$w/$node/disabled"'
undo.sh = 'rm "$w/$node/disabled"'
"#;

#[test]
fn readiness_names_a_node_that_is_not_set_up_and_the_metrics_know_the_result() {
    let cluster = active_on_a(&format!("{SERVICE}{SETUP}"));
    assert_eq!(status(&cluster, 0)["failover_possible"], Value::Null);
    cluster.hawiz(&["setup", "--on", "b", "--yes"]).exits_with(0);
    let warning = "a is not set up; missing: `does not start at boot`. To set it up: hawiz setup --on a";
    says(cluster.hawiz(&["check", "failover"]).exits_with(0), &format!("warning: {warning}"));
    says(cluster.hawiz(&["check", "failover", "--strict"]).exits_with(4), &format!("not ready: {warning}"));
    assert_eq!(status(&cluster, 0)["failover_possible"], false);
    site(&cluster, "accept = ['a is not set up*']", "");
    cluster.hawiz(&["check", "failover", "--strict"]).exits_with(0);
    let ready = status(&cluster, 0);
    assert!(ready["failover_possible"] == true && ready["failover_checked"].is_string(), "{ready}");
    cluster.hawiz(&["failover", "--yes"]).exits_with(0);
    assert_eq!(status(&cluster, 0)["failover_possible"], Value::Null);
}

#[test]
fn readiness_names_a_program_that_the_target_lacks() {
    let step = "[[activate.step]]\nname = 'Tell'\nrun.sh = 'tell-the-team now'\nverify.none = 'no'\nundo.none = 'no'\n";
    let cluster = active_on_a("");
    cluster.playbook(&PLAYBOOK.replace("[[deactivate]]", &format!("{step}[[deactivate]]")));
    cluster.hawiz(&["check", "failover", "--strict"]).exits_with(4).prints("b lacks the program tell-the-team");
}

#[test]
fn the_check_of_an_unplanned_failover_compares_the_nodes_while_it_can() {
    let failover = "[[failover]]\nstage = 'Alike?'\nif.mode = 'planned'\n[[failover.step]]\nname = 'alike'\non = ['from', 'to']\n\
                    check.sh = 'printf \"required\\tusers\\t%s\\n\" \"$node\"'\nsame = 'facts'\n\
                    [[failover]]\nuse = 'deactivate'\ntarget = 'from'\nif.mode = 'planned'\n\
                    [[failover]]\nuse = 'fence'\ntarget = 'from'\nif.mode = 'unplanned'\n[[failover]]\nuse = 'activate'\ntarget = 'to'\n";
    let cluster = active_on_a(failover);
    let output = cluster.hawiz(&["check", "failover", "--unplanned"]).exits_with(0);
    says(says(output, "warning: a planned failover would be refused"), "users");
}

#[test]
fn an_unplanned_failover_is_not_ready_without_its_fence_device() {
    let cluster = active_on_a(SERVICE);
    cluster.write_file("agent", "#!/bin/sh\n[ -e \"${0%/*}/w/works\" ] || exit 1\necho 'Status: ON'\n");
    testkit::sshd::run_to_end(std::process::Command::new("chmod").arg("+x").arg(cluster.dir.join("agent")));
    let unplanned = ["check", "failover", "--unplanned"];
    says(cluster.hawiz(&unplanned).exits_with(0), "warning: a has no fence device");
    cluster.site(&format!("[nodes.a.fence]\nagent = '{}/agent'\n", cluster.dir.display()));
    cluster.hawiz(&["check", "failover"]).exits_with(0).prints("warning: the fence device of a");
    cluster.hawiz(&unplanned).exits_with(4).prints("not ready: the fence device of a");
    put(&cluster, "works");
    cluster.hawiz(&[&unplanned[..], &["--strict"]].concat()).exits_with(0);
}

#[test]
fn the_lag_of_the_target_is_compared_with_the_rpo() {
    let standby = "[[standby]]\nstage = 'S'\n[[standby.step]]\nname = 'is one'\ncheck.sh = ':'\n[[standby.step]]\nname = 'lag'\n\
                   check.sh = 'cat \"$w/$node/lag\"'\nlag = true\n[[rejoin]]\nuse = 'deactivate'\n";
    let cluster = active_on_a(standby);
    // A false check means that the standby gets no data. Without `rpo`, any lag is fine.
    assert_eq!(status(&cluster, 4)["state"], "standby-missing");
    cluster.write_file("w/b/lag", "40");
    status(&cluster, 0);
    site(&cluster, "rpo = '10s'", "");
    for (lag, exit, text) in
        [("3", 0, "ready"), ("40", 4, "b is 40 s behind, and `rpo` is 10 s"), ("NULL", 4, "cannot tell")]
    {
        cluster.write_file("w/b/lag", lag);
        says(cluster.hawiz(&["check", "failover"]).exits_with(exit), text);
    }
    cluster.playbook(PLAYBOOK);
    says(cluster.hawiz(&["check", "failover"]).exits_with(4), "no check of the playbook's `standby` has `lag = true`");
}
