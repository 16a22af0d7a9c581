//! The exact text that the real binary prints: on a terminal, through `tee`, and in error messages.
//!
//! Operators read it when they are tired and in a hurry. A text that seems to say the opposite, or
//! that names the wrong file, is a defect.

use std::time::Duration;
use testkit::pty::{type_answers, type_answers_to};
use testkit::{TestCluster, failover, one_node, step};

const PATIENCE: Duration = Duration::from_secs(30);

fn one(steps: &[&str]) -> TestCluster {
    let cluster = TestCluster::new(&one_node(steps));
    cluster.write_one_node_site();
    cluster
}

/// The lines of a text that hold a word, without what pads them.
fn lines(text: &str, word: &str) -> Vec<String> {
    let squeezed = |l: &str| l.split_whitespace().collect::<Vec<_>>().join(" ");
    text.lines().filter(|l| l.contains(word)).map(squeezed).collect()
}

#[test]
fn beside_a_command_stands_what_that_command_says() {
    let stop = "name = \"Stop it\"\nrun.sh = 'rm \"$w/$node/runs\"'\ndone.not.sh = 'test -e \"$w/$node/runs\"'\nundo.none = \"x\"";
    let cluster = one(&[stop]);
    cluster.write_file("w/a/runs", "");
    let dry = cluster.hawiz(&["activate", "--on", "a", "--dryrun", "-vv"]).exits_with(0);
    assert_eq!(lines(&dry.out, "must be"), ["test -e \"$w/$node/runs\" must be no, now: yes"]);
}

#[test]
fn a_check_that_refuses_says_what_is_not_so() {
    let cluster = one(&["name = \"the disk is free\"\ncheck.sh = 'echo held by b; exit 1'"]);
    let because = "check failed: `the disk is free` (a): held by b";
    let run = cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(4);
    assert!(run.out.contains(&format!("; because: {because}; ")), "{}", run.out);
    let dry = cluster.hawiz(&["activate", "--on", "a", "--dryrun"]).exits_with(4);
    assert!(dry.out.ends_with(&format!("Would refuse:\n  {because}\n")), "{}", dry.out);
}

#[test]
fn what_a_run_would_wait_for_does_not_refuse_in_a_dry_run() {
    let slow = "name = \"It answers\"\nwithin = \"20s\"\ncheck.sh = 'test -e \"$w/$node/answers\"'";
    let cluster = one(&[&step("Start", ""), slow]);
    cluster.write_file("w/a/start", "");
    let dry = cluster.hawiz(&["activate", "--on", "a", "--dryrun", "-vv"]).exits_with(0);
    assert_eq!(lines(&dry.out, "It answers"), ["· It answers waits up to 20s · during the run"]);
    // Where nothing was begun before it, waiting is all that could help.
    let cluster = one(&[slow, &step("Start", "")]);
    cluster.hawiz(&["activate", "--on", "a", "--dryrun"]).exits_with(4);
}

#[test]
fn through_tee_everything_stands_on_the_screen_once_and_nothing_moves() {
    let cluster = one(&[&step("First", "")]);
    let hawiz = format!("{} activate --on a --yes | tee log", env!("CARGO_BIN_EXE_hawiz"));
    let seen = type_answers_to(&cluster, &["sh", "-c", &hawiz], PATIENCE, |_| None);
    let log = std::fs::read_to_string(cluster.dir.join("log")).expect("tee wrote it");
    assert_eq!(seen.out.replace("\r\n", "\n").replace("\u{1b}[?25h", ""), log);
    let first = lines(&log, "First");
    assert_eq!(
        (first.len(), first[0].as_str(), first[1].starts_with("✓ First a · ")),
        (2, "→ First a", true),
        "{first:?}"
    );
    assert!(!log.contains("DEBUG") && !log.contains('\u{1b}'), "{log}");
}

#[test]
fn what_is_typed_while_a_step_runs_is_neither_shown_nor_left_for_the_shell() {
    let cluster = one(&["name = \"Slow\"\nrun.sh = 'sleep 1'\nundo.none = \"nothing\""]);
    let hawiz = format!("{} activate --on a --yes; stty -a; timeout 0.3 cat", env!("CARGO_BIN_EXE_hawiz"));
    let mut typed = false;
    let seen = type_answers_to(&cluster, &["sh", "-c", &hawiz], PATIENCE, |screen| {
        (screen.contains("Slow") && !std::mem::replace(&mut typed, true)).then(|| b"zzz\r\r".to_vec())
    });
    assert!(typed && !seen.out.contains("zzz") && seen.out.contains(" echo "), "{}", seen.out);
}

#[test]
fn a_run_that_is_followed_looks_as_it_does_where_it_runs() {
    let cluster = one(&[&step("First", "")]);
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    let seen = type_answers(&cluster, &["show", "--follow"], PATIENCE, |_| None).exits_with(0);
    assert_eq!(lines(&seen.out, "First").len(), 2, "{}", seen.out);
    assert!(!seen.out.contains("DEBUG"), "{}", seen.out);
}

#[test]
fn an_active_node_refuses_and_the_way_to_take_over_is_reported() {
    let cluster = TestCluster::new(&failover());
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    let status = cluster.hawiz(&["status"]).exits_with(0);
    let shown: Vec<&str> = status.out.lines().collect();
    assert!(shown[0] == "✓ a is active" && shown[4..6] == ["  b     inactive  reachable", ""], "{}", status.out);
    let refused = type_answers(&cluster, &["activate", "--on", "b"], PATIENCE, |_| None).exits_with(4);
    assert_eq!(lines(&refused.out, "Because"), ["Because: a is active"]);
    assert_eq!(lines(&refused.out, "failover"), ["Next: to let b take over: hawiz failover --to b"]);
}

#[test]
fn what_was_wrong_on_the_command_line_is_blamed_on_no_file() {
    let cluster = one(&[&step("First", "")]);
    let said = |args: &[&str]| cluster.hawiz(args).exits_with(2).err;
    assert_eq!(
        said(&["activate", "--on", "a", "--set", "x=1"]),
        "error: `--set x`: the playbook has no input `x`\n  hint: did you mean `w`?\n"
    );
    assert_eq!(
        said(&["run", "nope", "--on", "a"]),
        "error: playbook.toml: the playbook has no procedure `nope`\n  hint: it has: activate\n"
    );
    assert_eq!(
        said(&["activate", "--on", "a", "--dryrun", "--attest", "gamma"]),
        "error: hawiz.toml: the site has no node `gamma`\n  hint: it has: a\n"
    );
}

#[test]
fn a_site_file_that_is_wrong_does_not_hide_what_is_wrong_with_its_playbook() {
    let cluster = one(&["name = \"x\"\nrunn.sh = 'x'"]);
    cluster.write_file("hawiz.toml", "playbook = \"playbook.toml\"\nplaybok = 1\n[nodes.a]\nlocal = true\n");
    let said = cluster.hawiz(&["validate"]).exits_with(2).err;
    assert!(said.contains("hawiz.toml:2:1: ") && said.contains("playbook.toml:10:1: "), "{said}");
    cluster.write_file("hawiz.toml", "playbook = \"nowhere\"\n[nodes.a]\nlocal = true\n");
    let said = cluster.hawiz(&["validate"]).exits_with(2).err;
    assert!(said.starts_with("error: hawiz.toml:1:12: there is no playbook `nowhere`\n"), "{said}");
}
