//! `tests/run` finds the groups for the files that have changed.

use std::process::Command;
use testkit::project;

fn sh(script: &str) -> (Option<i32>, String) {
    let out = Command::new("sh").args(["-c", script]).current_dir(project()).output().expect("sh starts");
    (out.status.code(), String::from_utf8_lossy(&[out.stdout, out.stderr].concat()).trim().replace('\n', " "))
}

fn selected_by(files: &str) -> String {
    sh(&format!("printf '%s\\n' {files} | sh tests/select for")).1
}

#[test]
fn a_file_selects_its_groups_and_an_unknown_one_selects_all() {
    assert_eq!(selected_by("README.md docs/lab.md"), "quick");
    assert_eq!(selected_by("playbooks/xcat.toml tests/lab/osmh.rs"), "quick maintenance xcat upgrades contract osmh");
    assert_eq!(
        selected_by("crates/engine/src/lib.rs"),
        "quick postgres application_with_database faults recordings upgrades contract"
    );
    assert!(sh("sh tests/select names").1.starts_with("postgres "), "a comment is no group");
    assert_eq!(selected_by("a/new/file"), format!("quick {}", sh("sh tests/select names").1));
}

#[test]
fn each_slow_test_waits_except_in_its_turns() {
    let table = std::fs::read_to_string(testkit::project().join("tests/turns")).expect("it is there");
    let lines = table.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let rows: Vec<_> = lines.map(|line| (line[..3].trim(), line[3..11].trim(), &line[11..])).collect();
    let mut due = 0;
    for (turn, key) in (0..16).flat_map(|turn| ["tests", "pytest"].map(|key| (format!("{turn:x}"), key))) {
        let waiting = sh(&format!("sh tests/select waiting {key} abcdef{turn}")).1;
        let running = sh(&format!("sh tests/select due {key} abcdef{turn}")).1;
        for (own_turn, _, filter) in rows.iter().filter(|row| row.1 == key) {
            let is_due = rows.contains(&(&turn, key, filter));
            assert_ne!(waiting.contains(&format!("({filter})")), is_due, "turn {turn}: {filter}");
            assert_eq!(running.contains(&format!("({filter})")), is_due, "turn {turn}: {filter}");
            due += usize::from(*own_turn == turn);
        }
    }
    assert_eq!(due, rows.len(), "each line has a turn and a key");
}

#[test]
fn successive_turns_take_each_scenario_once() {
    let turns: Vec<Vec<u8>> = (7..10).map(|turn| testkit::sample(turn, 3, (0..7).collect())).collect();
    assert_eq!(turns, [vec![1, 4], vec![2, 5], vec![0, 3, 6]]);
    assert_eq!(testkit::sample(5, 6, vec!['a', 'b']), ['b'], "a sample is never empty");
}

#[test]
fn the_quick_tests_need_no_server_and_no_lab() {
    assert_eq!(sh("sh tests/select needs").1, "basics");
    assert_eq!(sh("sh tests/select needs valkey").1, "basics databases lab");
    assert_eq!(sh("HAWIZ_TEST_ALL= sh tests/select needs aws").1, "basics");
    assert_eq!(sh("HAWIZ_TEST_ALL=1 sh tests/select needs aws").1, "basics lab aws");
}

#[test]
fn a_misspelt_group_runs_nothing() {
    let (code, said) = sh("sh tests/run postgress");
    assert_eq!(code, Some(2), "{said}");
    assert!(said.contains("there is no group `postgress`") && said.contains(" postgres "), "{said}");
}
