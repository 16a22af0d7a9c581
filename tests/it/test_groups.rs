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
    assert_eq!(selected_by("playbooks/xcat.toml tests/lab/osmh.rs"), "quick days xcat upgrade osmh");
    assert_eq!(selected_by("crates/engine/src/lib.rs"), "quick postgres stacks faults upgrade");
    assert!(sh("sh tests/select names").1.starts_with("postgres "), "a comment is no group");
    assert_eq!(selected_by("a/new/file"), format!("quick {}", sh("sh tests/select names").1));
}

#[test]
fn each_slow_test_has_one_turn_in_six() {
    let waiting = [0, 1, 2, 3, 4, 5].map(|commit| sh(&format!("sh tests/select waiting {commit}")).1);
    let table = std::fs::read_to_string(testkit::project().join("tests/turns")).expect("it is there");
    for line in table.lines().filter(|line| line.starts_with(|c: char| c.is_ascii_digit())) {
        assert_eq!(waiting.iter().filter(|filter| filter.contains(line[1..].trim())).count(), 5, "{line}");
    }
}

#[test]
fn the_quick_tests_need_no_server_and_no_lab() {
    assert_eq!(sh("sh tests/select needs").1, "basics");
    assert_eq!(sh("sh tests/select needs valkey").1, "basics databases lab");
}

#[test]
fn a_misspelt_group_runs_nothing() {
    let (code, said) = sh("sh tests/run postgress");
    assert_eq!(code, Some(2), "{said}");
    assert!(said.contains("there is no group `postgress`") && said.contains(" postgres "), "{said}");
}
