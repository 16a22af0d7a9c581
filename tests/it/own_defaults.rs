//! What a playbook of a site gets without asking for it.

use crate::wizard::OPEN;
use std::fs;
use testkit::TestCluster;

/// Without `inactive` and `status`.
const PLAIN: &str = r#"
format = 1
title = "Plain"
inputs.w = {}
[[activate]]
stage = "Start"
[[activate.step]]
name = "Start it"
run.sh = 'touch "$w/$node.up"'
done.sh = 'test -e "$w/$node.up"'
undo.sh = 'rm "$w/$node.up"'
[[activate.step]]
name = "Install it"
run.sh = 'touch "$w/$node.installed"'
done.sh = 'test -e "$w/$node.installed"'
undo.none = "it may stay"
[[deactivate]]
stage = "Stop"
[[deactivate.step]]
name = "Stop it"
run.sh = 'rm "$w/$node.up"'
done.not.sh = 'test -e "$w/$node.up"'
undo.sh = 'touch "$w/$node.up"'
"#;

fn has(cluster: &TestCluster, file: &str) -> bool {
    cluster.dir.join(file).exists()
}

/// The site of `init own` for the nodes `a` and `b`, which share a home.
fn written_by_init(start: &str, stop: &str, check: &str) -> TestCluster {
    let cluster = TestCluster::new(OPEN);
    fs::remove_file(cluster.dir.join("hawiz.toml")).unwrap();
    fs::create_dir_all(cluster.dir.join("home")).unwrap();
    // Other tests have processes with the same mark otherwise.
    let name = format!("web{}", std::process::id());
    let values = [("name", &*name), ("start", start), ("stop", stop), ("check", check)];
    let mut args = Vec::from(["init", "own", "--node=a=env A=1 sh", "--node=b=env B=1 sh"].map(String::from));
    args.extend(values.map(|(name, value)| format!("--set={name}={value}")));
    cluster.hawiz(&args).exits_with(0);
    cluster
}

#[test]
fn a_service_that_fails_its_check_is_stopped_before_another_node_starts() {
    for failure in ["exit 1", "exit 22", "{ echo refused >&2; exit 7; }"] {
        let check = format!("test -e ~/$node || exit 1; test ! -e ~/$node.unwell || {failure}");
        let cluster = written_by_init("touch ~/$node", "rm ~/$node", &check);
        cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
        cluster.write_file("home/a.unwell", "");
        cluster.hawiz(&["status"]).exits_with(4);
        cluster.hawiz(&["deactivate", "--on", "a", "--dryrun"]).exits_with(0).prints("rm ~/");
        cluster.hawiz(&["activate", "--on", "b", "--yes"]).exits_with(4);
        cluster.hawiz(&["failover", "--to", "b", "--yes"]).exits_with(0);
        assert_eq!([has(&cluster, "home/a"), has(&cluster, "home/b")], [false, true], "{failure}");
    }
}

#[test]
fn the_stop_command_runs_for_a_service_that_hawiz_has_not_started_and_may_fail_after_a_crash() {
    let cluster = written_by_init("touch ~/$node", "rm ~/$node", "test -e ~/$node && test ! -e ~/unwell");
    ["home/a", "home/unwell"].iter().for_each(|file| cluster.write_file(file, ""));
    cluster.hawiz(&["deactivate", "--on", "a", "--yes"]).exits_with(0);
    assert!(!has(&cluster, "home/a"));
    cluster.hawiz(&["deactivate", "--on", "a", "--yes"]).exits_with(0);
}

#[test]
fn a_process_that_outlives_its_check_is_awaited() {
    let server = "touch ~/$node; while [ -e ~/$node ]; do sleep 0.1; done; sleep 1; touch ~/$node.saved";
    let start = format!("node=$node nohup sh -c '{server}' >/dev/null 2>&1 &");
    let cluster = written_by_init(&start, "rm ~/$node", "test -e ~/$node");
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["deactivate", "--on", "a", "--yes"]).exits_with(0);
    assert!(has(&cluster, "home/a.saved"));
}

#[test]
fn a_process_without_a_mark_is_awaited_if_the_stop_has_removed_its_pid_file() {
    let cluster = written_by_init("false", "rm ~/$node.pid", "kill -0 $(cat ~/$node.pid)");
    let server = "echo $$ >a.pid; while [ -e a.pid ]; do sleep 0.1; done; sleep 1; touch saved";
    let mut by_hand =
        std::process::Command::new("sh").args(["-c", server]).current_dir(cluster.dir.join("home")).spawn().unwrap();
    while !has(&cluster, "home/a.pid") {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    cluster.hawiz(&["deactivate", "--on", "a", "--yes"]).exits_with(0);
    assert!(has(&cluster, "home/saved"));
    by_hand.wait().unwrap();
}

#[test]
fn a_process_that_is_known_only_by_its_pid_file_is_dismissed_alone() {
    let check = "test -e ~/$node || kill -0 $(cat ~/$node.pid) $(cat ~/$node.2.pid)";
    let cluster = written_by_init("touch ~/$node", "rm -f ~/$node", check);
    let files = ["home/a.pid", "home/a.2.pid"];
    let mut others = files.map(|file| {
        let other = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        cluster.write_file(file, &other.id().to_string());
        other
    });
    cluster.hawiz(&["setup", "--on", "a", "--yes"]).exits_with(0);
    files.iter().for_each(|file| fs::remove_file(cluster.dir.join(file)).unwrap());
    let notes = cluster.dir.join(format!("home/.local/state/hawiz-web{0}.a.web{0}.processes", std::process::id()));
    let mut named = Vec::new();
    for _ in 0..3 {
        let ended = cluster.hawiz(&["activate", "--on", "b", "--dryrun"]);
        let said = Vec::from_iter(format!("{}{}", ended.out, ended.err).split_whitespace()).join(" ");
        let remedy = |pid: &u32| format!("sed -i '/^{pid} /d' '{}'", notes.display());
        let pid = others.iter().map(|other| other.id()).find(|pid| said.contains(&remedy(pid)));
        assert_eq!(said.contains("still runs"), pid.is_some(), "{said}");
        if let Some(pid) = pid {
            assert!(std::process::Command::new("sh").args(["-c", &remedy(&pid)]).status().unwrap().success());
        }
        named.push(pid);
    }
    for other in &mut others {
        other.kill().unwrap();
        other.wait().unwrap();
    }
    assert!(matches!(named[..], [Some(first), Some(second), None] if first != second), "{named:?}");
}

#[test]
fn an_adopted_server_stays_known_without_its_pid_file_and_so_does_its_child() {
    let cluster = written_by_init("false", "rm ~/$node.lock", "kill -0 $(cat ~/$node.lock)");
    let wrapper =
        "sh -c 'echo $PPID >a.lock; while [ -e a.lock ]; do sleep 0.1; done; kill $PPID; sleep 3; touch saved'; :";
    let mut by_hand =
        std::process::Command::new("sh").args(["-c", wrapper]).current_dir(cluster.dir.join("home")).spawn().unwrap();
    while !has(&cluster, "home/a.lock") {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    cluster.hawiz(&["setup", "--on", "a", "--yes"]).exits_with(0);
    fs::remove_file(cluster.dir.join("home/a.lock")).unwrap();
    cluster.hawiz(&["deactivate", "--on", "a", "--yes"]).exits_with(0);
    assert!(has(&cluster, "home/saved"));
    by_hand.wait().unwrap();
}

#[test]
fn a_rollback_starts_a_crashed_source_and_fails_if_that_does_not_last() {
    // With the file `dies`, only the first check after a start succeeds.
    let check = "test -e ~/$node || exit 1; test ! -e ~/dies || { echo >>~/$node; test $(wc -l <~/$node) -lt 2; }";
    let cluster = written_by_init("touch ~/$node", "rm ~/$node", check);
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    fs::remove_file(cluster.dir.join("home/a")).unwrap();
    cluster.hawiz(&["failover", "--to", "b", "--yes"]).exits_with(0);
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!([has(&cluster, "home/a"), has(&cluster, "home/b")], [true, false]);
    cluster.hawiz(&["deactivate", "--on", "a", "--yes"]).exits_with(0);
    cluster.write_file("home/dies", "");
    cluster.hawiz(&["rollback", "--yes"]).exits_with(10).prints("it was started, but");
}

#[test]
fn a_stop_that_has_failed_is_no_certain_outage() {
    let cluster = TestCluster::new(&OPEN.replacen("run.sh = 'rm ", "run.sh = 'false; rm ", 1));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["failover", "--yes"]).exits_with(6);
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9).prints("down for at most");
}

#[test]
fn without_inactive_activate_refuses_beside_an_active_peer() {
    let cluster = TestCluster::new(PLAIN);
    let activate = |node: &str, flag: &str| cluster.hawiz(&["activate", "--on", node, flag]);
    activate("a", "--yes").exits_with(0);
    activate("a", "--yes").exits_with(0);
    activate("b", "--dryrun").exits_with(4);
    activate("b", "--yes").exits_with(4).prints("exclusive = false");
    assert!(!has(&cluster, "w/b.up"));
    // What `deactivate` leaves in place is no sign of activity.
    cluster.hawiz(&["deactivate", "--on", "a", "--yes"]).exits_with(0);
    activate("b", "--yes").exits_with(0);

    let rolling = "[[all]]\nuse = \"activate\"\ntarget = \"all\"\n";
    for playbook in [PLAIN.replacen("undo.sh", "exclusive = false\nundo.sh", 1), format!("{PLAIN}{rolling}")] {
        cluster.playbook(&playbook);
        activate("a", "--yes").exits_with(0);
    }
}

#[test]
fn a_peer_that_does_not_answer_must_be_attested_also_without_inactive() {
    let cluster = TestCluster::new(PLAIN);
    cluster.site("[nodes.c]\nvia = [\"false\"]\n");
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(4).prints("--attest c");
    cluster.hawiz(&["activate", "--on", "a", "--yes", "--attest", "c"]).exits_with(0);
}

#[test]
fn status_uses_the_checks_of_activate_and_one_node_needs_no_name() {
    let cluster = TestCluster::new(PLAIN);
    cluster.write_one_node_site();
    assert_ne!(cluster.hawiz(&["status"]).prints("Start it").code, Some(0));
    cluster.hawiz(&["activate", "--yes"]).exits_with(0);
    cluster.hawiz(&["status"]).exits_with(0);
    cluster.site("");
    cluster.hawiz(&["status"]).exits_with(0);
}

#[test]
fn a_change_that_is_already_done_is_verified() {
    let verified = "verify.sh = 'echo one; echo \"it hangs\"; test ! -e \"$w/hangs\"'\nwithin = \"0s\"\nundo.sh";
    let cluster = TestCluster::new(&PLAIN.replacen("undo.sh", verified, 1));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.write_file("w/hangs", "");
    cluster.hawiz(&["activate", "--on", "a", "--dryrun"]).exits_with(4);
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(4).prints("it was already done").prints("it hangs");
}

#[test]
fn a_failed_check_keeps_its_output_without_colours() {
    let check = r#"check.sh = 'printf "\033[31mgreen.conf:17\033[0m\ntest failed\n" >&2; false'"#;
    let cluster = TestCluster::new(&format!("{PLAIN}[[activate.step]]\nname = \"Test\"\n{check}\n"));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(6).prints("green.conf:17\\ntest failed");
    cluster.hawiz(&["show", "--output", "term"]).prints("| green.conf:17\n");
    cluster.hawiz(&["activate", "--on", "a", "--dryrun"]).exits_with(4).prints("green.conf:17 | test failed");
}

#[test]
fn runs_show_and_report_keep_to_their_site() {
    let (own, other) = (TestCluster::new(PLAIN), TestCluster::new(&PLAIN.replace("Plain", "Other")));
    own.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    own.hawiz(&["--site", other.dir.join("hawiz.toml").to_str().unwrap(), "activate", "--on", "b", "--yes"])
        .exits_with(0);
    for command in ["runs", "show", "report"] {
        let said = own.hawiz(&[command]).exits_with(0).out;
        assert!(said.contains("Plain") && !said.contains("Other"), "{command}: {said}");
    }
    own.hawiz(&["runs", "--all"]).prints("activate-b");
}

#[test]
fn a_script_with_a_reboot_and_a_value_with_nul_are_refused() {
    let cluster = TestCluster::new(&format!("{PLAIN}[[activate.step]]\nname = \"Reboot\"\nrun.reboot = {{}}\n"));
    cluster
        .hawiz(&["plan", "activate", "--on", "a", "--format", "sh"])
        .exits_with(2)
        .prints("cannot wait for the reboot");
    cluster.site("vars.x = \"a\\u0000b\"\n");
    cluster.hawiz(&["validate"]).exits_with(2).prints("NUL");
}

#[test]
fn an_activation_needs_a_place_for_its_lock() {
    let cluster = TestCluster::new(OPEN);
    let volatile = format!("/dev/shm/hawiz-test-{}", std::process::id());
    cluster.site(&format!("[nodes.c]\nvia = [\"env\", \"NODE=c\", \"sh\"]\nstate = \"{volatile}\"\n"));
    for flag in ["--dryrun", "--yes"] {
        let refused = cluster.hawiz_with(&["activate", "--on", "c", flag], &[("HAWIZ_TMPFS_STATE", "")]);
        refused.exits_with(4).prints("cannot keep the lock");
    }
    assert!(!has(&cluster, "w/c.up"));
}

#[test]
fn without_root_the_lock_is_kept_in_the_home() {
    let (cluster, home) =
        (TestCluster::new(OPEN), std::env::temp_dir().join(format!("hawiz-home-{}", std::process::id())));
    fs::create_dir(&home).unwrap();
    fs::set_permissions(&home, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    if testkit::sshd::is_root() {
        std::os::unix::fs::chown(&home, Some(65534), Some(65534)).unwrap();
    }
    let as_nobody =
        if testkit::sshd::is_root() { r#""setpriv", "--reuid=65534", "--regid=65534", "--clear-groups","# } else { "" };
    let node =
        |name: &str| format!("[nodes.{name}]\nvia = [{as_nobody} \"env\", \"HOME={}\", \"sh\"]\n", home.display());
    let inputs = format!("[inputs]\nw = \"{}\"\n", home.display());
    cluster.write_file("hawiz.toml", &format!("playbook = \"playbook.toml\"\n{inputs}{}{}", node("a"), node("b")));
    let said = cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0).out;
    assert!(!said.contains("no record"), "{said}");
    assert!(["a", "b"].iter().all(|name| home.join(format!(".local/state/hawiz-{name}/id")).exists()));
    fs::remove_dir_all(home).unwrap();
}

#[test]
fn an_unattended_failover_of_a_shipped_playbook_returns_after_a_failure() {
    let cluster = TestCluster::new(OPEN);
    let site = fs::read_to_string(cluster.dir.join("hawiz.toml")).unwrap();
    let inputs = r#"playbook = "service"
[inputs]
name = "web"
manager = "commands"
data = "none"
route = "none"
start = 'test "$NODE" = a; touch ~/$NODE'
stop = 'rm -f ~/$NODE'
running = 'test -e ~/$NODE'
"#;
    let nodes = site[site.find("[nodes.a]").unwrap()..].replace("via =", "address = \"localhost\"\nvia =");
    cluster.write_file("hawiz.toml", &format!("{inputs}{nodes}"));
    fs::create_dir_all(cluster.dir.join("home")).unwrap();
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["failover", "--yes"]).exits_with(9);
    assert!(has(&cluster, "home/a"));
}
