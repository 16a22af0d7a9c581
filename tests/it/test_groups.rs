//! `tests/run` installs only what a group needs, and refuses a wrong command line.

use std::process::Command;
use testkit::project;

fn sh(script: &str) -> (Option<i32>, String) {
    let out = Command::new("sh").args(["-c", script]).current_dir(project()).output().expect("sh starts");
    (out.status.code(), String::from_utf8_lossy(&[out.stdout, out.stderr].concat()).trim().replace('\n', " "))
}

#[test]
fn the_quick_tests_need_no_server_and_no_lab() {
    assert_eq!(sh("sh tests/select needs").1, "basics");
    assert_eq!(sh("sh tests/select needs valkey").1, "basics databases lab");
    assert_eq!(sh("HAWIZ_TEST_ALL= sh tests/select needs aws").1, "basics");
    assert_eq!(sh("HAWIZ_TEST_ALL=1 sh tests/select needs aws").1, "basics lab aws");
}

#[test]
fn a_search_needs_its_minutes() {
    for words in ["search", "search soon", "search 0", "search 5 any", "search 5 1 2"] {
        let (code, said) = sh(&format!("sh tests/run {words}"));
        assert!(code == Some(2) && said.contains("search MINUTES [SEED]"), "{words}: {said}");
    }
}

#[test]
fn a_misspelt_group_runs_nothing() {
    let (code, said) = sh("sh tests/run postgress");
    assert_eq!(code, Some(2), "{said}");
    assert!(said.contains("there is no group `postgress`") && said.contains(" postgres "), "{said}");
}
