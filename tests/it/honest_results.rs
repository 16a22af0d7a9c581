//! hawiz says yes only to what it has seen: checks that do not apply, scripts that a shell misreads, and runs with nothing to change.

use crate::failover::two_nodes::{PLAYBOOK, pair};
use testkit::{CommandOutput, TestCluster, one_node, step};

const ACTIVATE: [&str; 3] = ["activate", "--on", "a"];

fn activate(cluster: &TestCluster, flags: &[&str]) -> CommandOutput {
    cluster.hawiz(&[&ACTIVATE, flags].concat())
}

/// All that was printed, without the line breaks of the screen.
fn words(ended: &CommandOutput) -> String {
    Vec::from_iter(format!("{} {}", ended.out, ended.err).split_whitespace()).join(" ")
}

fn has_dash() -> bool {
    std::process::Command::new("sh").args(["-c", "test -z \"${BASH_VERSION-}\""]).status().is_ok_and(|it| it.success())
}

#[test]
fn a_check_that_does_not_apply_is_skipped_in_the_dry_run_the_journal_and_the_report() {
    let check = |name: &str, script: &str| format!("name = '{name}'\ncheck.sh = '{script}'");
    let (replica, disk) = (check("Replica", "echo \"not applicable: no replica\" >&2"), check("Disk", ":"));
    let cluster = TestCluster::new(&one_node(&[&replica, &disk, &step("Start", "exclusive = false")]));
    activate(&cluster, &["--dryrun", "-vv"]).exits_with(0).prints("not applicable").prints("Checks: 1 passed");
    let events = activate(&cluster, &["--yes", "--output", "json"]).exits_with(0).out;
    let events = events.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
    let outcomes = events
        .filter(|event| event["event"]["type"] == "step-finished")
        .map(|event| event["event"]["outcome"]["is"].clone());
    assert_eq!(Vec::from_iter(outcomes), ["skipped", "passed", "done"]);
    let report: serde_json::Value = serde_json::from_str(&cluster.hawiz(&["report", "--format", "json"]).out).unwrap();
    assert_eq!(report["steps"][0]["outcome"], "skipped");
    assert_eq!(report["steps"][0]["output"], "not applicable: no replica");

    cluster.playbook(&one_node(&[&check("Replica", "echo \"not applicable: no replica\" >&2; exit 1")]));
    activate(&cluster, &["--yes"]).exits_with(4);
}

#[test]
fn a_script_that_an_earlier_change_makes_necessary_is_shown_with_its_point_of_no_return() {
    let update = "name = 'Update'\nrun.sh = ': >\"$w/reboot-required\"'\nundo.none = 'a test'";
    let reboot = "name = 'Reboot'\nrun.sh = 'rm \"$w/reboot-required\"'\ndone.sh = 'test ! -e \"$w/reboot-required\"'\n\
        no-return = 'the node restarts'\nexclusive = false";
    let cluster = TestCluster::new(&one_node(&[update, reboot]));
    let shown = words(&activate(&cluster, &["--dryrun"]).exits_with(0));
    assert!(shown.contains("Reboot, if needed") && shown.contains("Point of no return: \"Reboot\""), "{shown}");

    cluster.playbook(&one_node(&[reboot, update]));
    let shown = words(&activate(&cluster, &["--dryrun"]).exits_with(0));
    assert!(!shown.contains("Reboot"), "{shown}");
}

#[test]
fn an_operation_stays_out_of_the_list_only_if_no_earlier_change_can_reverse_it() {
    let line =
        |name: &str| format!("name = 'Line {name}'\nrun.line-in-file = {{ path = '{{w}}/{name}', line = 'on' }}");
    for (earlier, is_listed) in [(line("first"), false), (step("Script", ""), true)] {
        let cluster = TestCluster::new(&one_node(&[&earlier, &line("second")]));
        cluster.write_file("w/first", "");
        cluster.write_file("w/second", "on\n");
        let shown = words(&activate(&cluster, &["--dryrun"]).exits_with(0));
        assert_eq!(shown.contains("Line second, if needed"), is_listed, "{shown}");
    }
}

#[test]
fn a_run_with_nothing_to_change_obeys_the_lock() {
    let waits =
        "name = 'Start'\nrun.sh = ': >\"$w/begun\"; while test ! -e \"$w/go\"; do sleep 0.1; done'\nundo.none = 'no'";
    let stop = "[[deactivate]]\nstage = 'Stop'\nstep = [{ name = 'Stop', run.sh = ':', done.sh = 'test ! -e \"$w/go\"', undo.none = 'no' }]\n";
    let cluster = TestCluster::new(&(one_node(&[waits]) + stop));
    let deactivate = || cluster.hawiz(&["deactivate", "--on", "a", "--yes"]);
    deactivate().exits_with(0);
    let mut first = cluster.command(&[&ACTIVATE[..], &["--yes", "-q"]].concat()).spawn().expect("hawiz was built");
    testkit::wait_until("the first run has begun", || cluster.dir.join("w/begun").exists());
    let second = deactivate();
    cluster.write_file("w/go", "");
    assert!(first.wait().expect("it was started").success());
    second.exits_with(5).prints("a is locked by another run");
}

#[test]
fn a_command_of_the_site_file_is_checked_before_the_first_change() {
    let runs_it = "name = 'Start'\nrun.sh = 'sh -c \"$v\"'\nundo.none = 'a test'";
    let cluster = TestCluster::new(&one_node(&[&step("First", ""), runs_it]));
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it was written");
    let set = |command: &str| {
        cluster.write_file("hawiz.toml", &site.replace("[inputs]", &format!("[inputs]\nv = '{command}'")))
    };

    set("if true; then echo");
    cluster.hawiz(&["validate"]).exits_with(2).prints("the command `v` of the site file is not shell");
    for flag in ["--dryrun", "--yes"] {
        assert!(words(&activate(&cluster, &[flag]).exits_with(4)).contains("has a syntax error on a"), "{flag}");
    }
    assert!(cluster.trace("a").is_empty());

    set("true &>/dev/null");
    cluster.hawiz(&["validate"]).exits_with(0).prints("`&>`");
    for flag in ["--dryrun", "--yes"] {
        let said = words(&activate(&cluster, &[flag]).exits_with(0));
        assert_eq!(said.contains("has `&>`, which only bash knows"), has_dash(), "{said}");
    }
}

#[test]
fn a_command_that_setup_only_installs_is_checked_too() {
    let cluster = TestCluster::new("");
    let inputs =
        "name = 'web'\nunits = ['web']\nfolders = ['/srv/web']\nvip = '192.0.2.9'\ncopy_before = 'if true; then sync'";
    let nodes = "[nodes.a]\naddress = '192.0.2.1'\n[nodes.b]\naddress = '192.0.2.2'\n";
    cluster.write_file("hawiz.toml", &format!("playbook = 'service'\n[inputs]\n{inputs}\n{nodes}"));
    for (procedure, is_checked) in [("setup", true), ("activate", false)] {
        let plan = cluster.hawiz(&["plan", procedure, "--on", "a", "--format", "json"]).exits_with(0);
        assert_eq!(plan.out.contains("the command `copy_before` of the site file"), is_checked, "{procedure}");
    }
}

/// A run leaves out a step whose value no step has captured.
#[test]
fn no_step_of_a_shipped_unplanned_failover_needs_a_value_of_the_planned_one() {
    fn sources<'v>(value: &'v serde_json::Value, found: &mut Vec<&'v str>) {
        let wants = value["wants"].as_array().into_iter().flatten();
        found.extend(wants.filter_map(|want| want["from"].as_str()).filter(|step| step.contains('/')));
        let parts =
            value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(|it| it.values()));
        parts.for_each(|part| sources(part, found));
    }
    let commands =
        ["role", "position", "demote", "promote", "follow"].map(|name| format!("{name} = 'true'\n")).concat();
    for (playbook, inputs) in [
        ("postgres", ""),
        ("mariadb", ""),
        ("mysql", ""),
        ("valkey", ""),
        ("replicated", &format!("name = 'x'\nport = 1\n{commands}")),
        ("service", "name = 'x'\nunits = ['x']\nfolders = ['/srv/x']\n"),
    ] {
        let cluster = TestCluster::new("");
        let nodes =
            ["a", "b", "c"].map(|node| format!("[nodes.{node}]\nvia = ['false']\naddress = '{node}'\n")).concat();
        cluster.write_file(
            "hawiz.toml",
            &format!("playbook = '{playbook}'\n[inputs]\nvip = '192.0.2.1'\n{inputs}{nodes}"),
        );
        let words = ["plan", "failover", "--from", "a", "--to", "b", "--unplanned", "--format", "json"];
        let document: serde_json::Value = serde_json::from_str(&cluster.hawiz(&words).exits_with(0).out).expect("JSON");
        let stages = &document["plan"]["stages"];
        let steps =
            stages.as_array().into_iter().flatten().flat_map(|stage| stage["steps"].as_array().into_iter().flatten());
        let ids = Vec::from_iter(steps.filter_map(|step| step["id"].as_str()));
        let mut needed = Vec::new();
        sources(stages, &mut needed);
        assert!(!needed.is_empty(), "{playbook}");
        needed.retain(|step| !ids.contains(step));
        assert_eq!(needed, [""; 0], "{playbook}");
    }
}

#[test]
fn a_check_whose_shell_misses_a_command_proves_no_node_inactive() {
    let cluster = pair("");
    let hides_it = "if no-such-tool status | grep -q running; then exit 1; fi";
    cluster.playbook(&PLAYBOOK.replace("test ! -e \"$w/$node/leftover\"", hides_it));
    std::fs::remove_file(cluster.dir.join("w/a/active")).expect("a was active");
    for flag in ["--dryrun", "--yes"] {
        let ended = cluster.hawiz(&["activate", "--on", "b", flag]).exits_with(4);
        assert!(words(&ended).contains("`no-such-tool` is not installed"), "{}", ended.out);
    }
    assert!(cluster.trace("b").is_empty());
}

#[test]
fn the_loss_of_a_copy_includes_the_writes_after_a_snapshot_of_redis() {
    let saved = "Redis or Valkey has saved data/kv/dump.rdb at 2026-03-02 01:00 UTC, and its later writes are lost too";
    for (manager, files, left_out, expected) in [
        ("systemd", "kv/dump.rdb", "", saved),
        ("systemd", "kv/dump.rdb other/appendonlydir/1.incr.aof", "", saved),
        ("systemd", "kv/dump.rdb kv/second/appendonly.aof", "", saved),
        ("systemd", "kv/dump.rdb", "kv", ""),
        ("systemd", "kv/dump.rdb kv/appendonly.aof", "", ""),
        ("systemd", "kv/dump.rdb kv/appendonly.aof", "appendonly.aof", saved),
        ("systemd", "kv/dump.rdb kv/appendonlydir/1.incr.aof kv/appendonlydir/base.rdb", "", ""),
        ("systemd", "office/types.rdb", "", ""),
        ("systemd", "redis-server/none", "", "What Redis or Valkey had kept only in memory is lost too"),
        ("compose", "kv/none", "", "What a container had kept only in memory is lost too"),
    ] {
        let script = format!(
            "name=shop units=shop manager={manager} copy_exclude={left_out}
            _sv_folders() {{ echo data; }}; _sv_programs_of() {{ ls -d data/*; }}
            for file in {files}; do
              mkdir -p data/${{file%/*}}
              case $file in kv/*) echo REDIS0010 ;; *) echo UNOIDL ;; esac >data/$file
              touch -d 2026-03-02T01:00:30Z data/$file
            done
            _sv_unsaved_data"
        );
        assert_eq!(crate::platforms::run("playbooks/service/risks.sh", &script), (0, expected.into()), "{files}");
    }
}
