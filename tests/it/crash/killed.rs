//! hawiz is killed between two records; the next command must find out how the step ended.
//!
//! `tests/it/crash.rs` kills one playbook at every record. This module has the kinds of playbooks
//! in which a resume or a rollback once did too much or too little. Each kill is at a named record,
//! so it is repeatable.

use testkit::{TestCluster, one_node};

const GO: [&str; 4] = ["activate", "--on", "a", "--yes"];

/// The number of the first boundary whose line ends so.
fn boundary_number(cluster: &TestCluster, record: &str) -> u64 {
    let (passed, _) = cluster.boundaries(&GO);
    let at = passed.iter().position(|l| l.ends_with(record));
    at.unwrap_or_else(|| panic!("no `{record}` in {passed:#?}")) as u64 + 1
}
/// A cluster with these steps, in which an activation was killed there.
fn killed(steps: &[&str], record: &str) -> TestCluster {
    let cluster = TestCluster::new(&one_node(steps));
    cluster.write_one_node_site();
    let at = boundary_number(&cluster, record);
    cluster.reset();
    cluster.kill_at(&GO, at);
    cluster
}
fn read_node_file(cluster: &TestCluster, path: &str) -> Option<String> {
    std::fs::read_to_string(cluster.dir.join("w").join(path)).ok()
}

const MAKE: &str =
    "name = \"Make it\"\nrun.sh = 'echo run >\"$w/a/x\"'\ndone.sh = 'test -e \"$w/a/x\"'\nundo.sh = 'rm \"$w/a/x\"'\n";

#[test]
fn what_somebody_made_after_a_step_never_began_is_not_rolled_back() {
    let cluster = killed(&[MAKE], "step-intent sync after");
    cluster.write_file("no.toml", "[gates]\n\"activate/go\" = \"no\"\n");
    cluster.hawiz(&["resume", "--answers", "no.toml"]).exits_with(3);
    assert_eq!(read_node_file(&cluster, "a/x"), None);
    cluster.write_file("w/a/x", "somebody's\n");
    let [killed] = &cluster.runs()[..] else { panic!("one run is kept") };
    cluster.hawiz(&GO).exits_with(0);
    cluster.hawiz(&["rollback", "--yes"]).exits_with(2).prints("the newest run of this site changed nothing");
    cluster.hawiz(&["rollback", killed, "--yes"]).exits_with(2).prints("left to undo");
    assert_eq!(read_node_file(&cluster, "a/x").as_deref(), Some("somebody's\n"));
}

#[test]
fn an_undo_brings_back_what_was_there_when_the_change_really_began() {
    let link = "name = \"Link it\"\nrun.link = { path = \"{w}/a/conf\", to = \"{w}/b\" }\n";
    let cluster = killed(&[link], "step-intent sync after");
    cluster.write_file("w/a/conf", "somebody's\n");
    cluster.hawiz(&["resume", "--yes"]).exits_with(0);
    assert!(cluster.dir.join("w/a/conf").is_symlink());
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!(read_node_file(&cluster, "a/conf").as_deref(), Some("somebody's\n"));
}

#[test]
fn what_a_step_told_before_the_kill_is_there_for_its_undo() {
    let snapshot = "name = \"Take a snapshot\"\nrun.sh = 'touch \"$w/a/snap-7\"; echo snap-7'\ncapture = \"snap\"\nundo.sh = 'rm \"$w/a/$snap\"'\n";
    let cluster = killed(&[MAKE, snapshot], "captured write before");
    assert!(read_node_file(&cluster, "a/snap-7").is_some());
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!((read_node_file(&cluster, "a/snap-7"), read_node_file(&cluster, "a/x")), (None, None));
}

#[test]
fn a_step_that_failed_and_left_nothing_needs_no_value_for_its_undo() {
    let fails = "name = \"Take a snapshot\"\nrun.sh = 'exit 1'\ndone.sh = 'ls \"$w/a\" | grep snap'\ncapture = \"snap\"\nundo.sh = 'rm \"$w/a/$snap\"'\n";
    let cluster = TestCluster::new(&one_node(&[MAKE, fails]));
    cluster.write_one_node_site();
    cluster.hawiz(&GO).exits_with(6);
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!(read_node_file(&cluster, "a/x"), None);
}

#[test]
fn an_optional_step_that_failed_is_not_run_again_because_hawiz_ended_then() {
    let mail = "name = \"Tell the others\"\nrun.sh = 'echo told >>\"$w/a/mails\"; exit 3'\nundo.none = \"a mail\"\non-failure = \"continue\"\n";
    let cluster = killed(
        &[MAKE, mail, "name = \"Last\"\nrun.sh = 'touch \"$w/a/last\"'\nundo.none = \"\"\n"],
        "attempt-failed sync after",
    );
    cluster.hawiz(&["resume", "--yes"]).exits_with(8);
    assert_eq!(read_node_file(&cluster, "a/mails").as_deref(), Some("told\n"));
    assert!(read_node_file(&cluster, "a/last").is_some());
}

#[test]
fn a_rollback_gives_back_the_lock_of_a_node_that_was_not_reached_yet() {
    let on = |node: &str| {
        format!(
            "name = \"On {node}\"\non = \"{node}\"\nrun.sh = 'touch \"$w/{node}/x\"'\nundo.sh = 'rm \"$w/{node}/x\"'\n"
        )
    };
    let cluster = TestCluster::new(&one_node(&[&on("a"), &on("b")]));
    let at = boundary_number(&cluster, "step-finished write after");
    cluster.reset();
    cluster.kill_at(&GO, at);
    assert!(cluster.locked("a") && cluster.locked("b"));
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert!(!cluster.locked("a") && !cluster.locked("b"), "a lock is left");
}

#[test]
fn a_change_that_was_refused_is_not_undone_by_whoever_did_it_since() {
    let link = "name = \"Link it\"\nrun.link = { path = \"{w}/a/conf\", to = \"{w}/a/data\" }\n";
    let cluster = TestCluster::new(&one_node(&[MAKE, link]));
    cluster.write_one_node_site();
    // There is no data to link to.
    cluster.hawiz(&GO).exits_with(6);
    std::fs::create_dir(cluster.dir.join("w/a/data")).expect("the folder is ours");
    std::os::unix::fs::symlink(cluster.dir.join("w/a/data"), cluster.dir.join("w/a/conf")).expect("it can be linked");
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert!(cluster.dir.join("w/a/conf").is_symlink());
    assert_eq!(read_node_file(&cluster, "a/x"), None);
}

#[test]
fn a_refusal_is_learnt_also_where_hawiz_was_killed_before_it_had_recorded_it() {
    let link = "name = \"Link it\"\nrun.link = { path = \"{w}/a/conf\", to = \"{w}/a/data\" }\n";
    let cluster = TestCluster::new(&one_node(&[MAKE, link]));
    cluster.write_one_node_site();
    let (passed, _) = cluster.boundaries(&GO);
    let at = passed.iter().position(|l| l.ends_with("attempt-failed write before")).expect("it is refused") as u64 + 1;
    cluster.reset();
    cluster.kill_at(&GO, at);
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!((read_node_file(&cluster, "a/x"), read_node_file(&cluster, "a/conf")), (None, None));
}

#[test]
fn a_change_that_made_nothing_has_nothing_to_take_back() {
    let make = "name = \"Make a place\"\nrun.sh = 'mkdir \"$w/a/not/there\"'\ndone.sh = 'test -d \"$w/a/not/there\"'\nundo.sh = 'rmdir \"$w/a/not/there\"'\n";
    let cluster = TestCluster::new(&one_node(&[make]));
    cluster.write_one_node_site();
    cluster.hawiz(&GO).exits_with(6);
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9).prints("nothing to undo");
}

#[test]
fn an_undo_that_fails_holds_the_earlier_ones_back_and_is_over_when_somebody_has_done_it() {
    let keeps = "name = \"Keep it\"\nrun.sh = 'echo kept >\"$w/a/kept\"'\ndone.sh = 'test -e \"$w/a/kept\"'\nundo.sh = 'exit 4'\n";
    let cluster = TestCluster::new(&one_node(&[MAKE, keeps]));
    cluster.write_one_node_site();
    cluster.hawiz(&GO).exits_with(0);
    cluster.hawiz(&["rollback", "--yes"]).exits_with(10).prints("exit 4");
    assert!(["a/x", "a/kept"].iter().all(|file| read_node_file(&cluster, file).is_some()));
    std::fs::remove_file(cluster.dir.join("w/a/kept")).expect("it is there");
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!(read_node_file(&cluster, "a/x"), None);
}

#[test]
fn what_an_interrupted_step_has_half_done_is_rolled_back() {
    let slow = "name = \"Unpack\"\ndeadline = \"1s\"\nrun.sh = 'mkdir \"$w/a/new\"; sleep 60; touch \"$w/a/new/all\"'\n\
                done.sh = 'test -e \"$w/a/new/all\"'\nundo.sh = 'rm -r \"$w/a/new\"'\n";
    let cluster = TestCluster::new(&one_node(&[slow]));
    cluster.write_one_node_site();
    cluster.hawiz(&GO).exits_with(6);
    assert!(cluster.dir.join("w/a/new").exists());
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert!(!cluster.dir.join("w/a/new").exists());
}
