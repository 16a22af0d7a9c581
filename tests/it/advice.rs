//! The advice comes from the checks of the commands, and from what a playbook declares: remedies, roles and the menu.

use crate::wizard::{OPEN, types};
use serde_json::{Value, json};
use testkit::{TestCluster, parse_shipped, shipped_text};

const LIST: &str = "  Leave";

/// Each fault of a node is a file.
const REPLICATED: &str = r#"
[[standby]]
stage = "Is it a standby?"
[[standby.step]]
name = "follows"
check.sh = 'test -e "$w/$node.follows"'
[[rejoin]]
stage = "Follow"
[[rejoin.step]]
id = "window"
name = "No backup runs"
check.not.sh = 'test -e "$w/$node.backup"'
on-failure = "ask"
[[rejoin.step]]
name = "The log is there"
check.not.sh = 'test -e "$w/$node.old"'
remedy = "refill"
[[rejoin.step]]
name = "All rows are equal"
check.sh = 'touch "$w/compared"'
deadline = "1h"
[[rejoin.step]]
name = "Follow"
run.sh = 'touch "$w/$node.follows"'
done.sh = 'test -e "$w/$node.follows"'
undo.sh = 'rm "$w/$node.follows"'
[[refill]]
stage = "Copy"
[[refill.step]]
name = "There is room"
check.not.sh = 'test -e "$w/$node.full"'
[[refill.step]]
name = "Copy"
run.sh = 'rm "$w/$node.old"'
done.not.sh = 'test -e "$w/$node.old"'
undo.none = "it was useless"
"#;

const CLUSTER: &str = r#"
format = 1
title = "Cluster"
[menu]
create = { label = "Create the cluster", setup = true }
back = { label = "Return a node", asks = "pace" }
[inputs]
w = {}
pace = { kind = "choice", of = ["slow", "fast"], default = "slow", prompt = "How fast" }
[[roles]]
stage = "leader"
service = true
[[roles.step]]
name = "leads"
check.sh = 'test -e "$w/$node.leads"'
[[roles]]
stage = "follower"
[[roles.step]]
name = "runs"
check.sh = 'test -e "$w/$node.runs"'
remedy = "back"
[[status]]
stage = "Cluster"
[[status.step]]
name = "exists"
check.sh = 'test -e "$w/created"'
[[create]]
stage = "Create"
[[create.step]]
name = "Create"
run.sh = 'touch "$w/created" "$w/b.leads" "$w/a.runs"'
done.sh = 'test -e "$w/created"'
undo.sh = 'rm "$w/created"'
[[back]]
use = "part"
[[part]]
stage = "Start"
[[part.step]]
name = "The cluster exists"
check.sh = 'test -e "$w/created"'
[[part.step]]
name = "Start"
run.sh = 'echo "$pace" >"$w/$node.runs"'
done.sh = 'test -e "$w/$node.runs"'
undo.sh = 'rm "$w/$node.runs"'
[[failover]]
stage = "Step down"
on = "to"
[[failover.step]]
name = "Another node runs"
check.sh = 'test -e "$w/$node.runs"'
[[failover.step]]
name = "Lead"
run.sh = 'mv "$w/$from.leads" "$w/$node.leads"'
done.sh = 'test -e "$w/$node.leads"'
undo.sh = 'mv "$w/$node.leads" "$w/$from.leads"'
"#;

fn status(cluster: &TestCluster) -> Value {
    serde_json::from_str(&cluster.hawiz(&["status", "--output", "json"]).out).expect("it is JSON")
}

#[track_caller]
fn has_commands(cluster: &TestCluster, next: &[&str], blocked: &[&str]) {
    let status = status(cluster);
    for (field, wanted) in [("next", next), ("blocked", blocked)] {
        let found = Vec::from_iter(status[field].as_array().unwrap().iter().map(|it| it["command"].as_str().unwrap()));
        let is_same = found.len() == wanted.len() && found.iter().zip(wanted).all(|(found, end)| found.ends_with(end));
        assert!(is_same, "{field}: {}", status[field]);
    }
}

fn pair() -> TestCluster {
    let cluster = TestCluster::new(&format!("{OPEN}{REPLICATED}"));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster
}

/// Returns the former site file.
fn silence_b(cluster: &TestCluster) -> String {
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it is there");
    let (first, _) = site.split_once("[nodes.b]").expect("two nodes");
    cluster.write_file("hawiz.toml", &format!("{first}[nodes.b]\nvia = [\"false\"]\n"));
    site
}

#[test]
fn a_refused_command_gives_way_to_its_remedy_and_that_to_a_person() {
    let cluster = pair();
    has_commands(&cluster, &["run rejoin --on b"], &[]);
    assert!(!cluster.dir.join("w/compared").exists(), "a long check is left to the run");
    cluster.write_file("w/b.old", "");
    has_commands(&cluster, &["run refill --on b"], &["run rejoin --on b"]);
    types(&cluster, &["run", "rejoin", "--on", "b", "--yes"], &[]).exits_with(4).prints("refill --on b");
    cluster.write_file("w/b.full", "");
    has_commands(&cluster, &["status"], &["run refill --on b", "run rejoin --on b"]);
    types(&cluster, &[], &[(LIST, "q")]).prints("Manual action needed").prints("There is room").prints("(blocked)");
}

#[test]
fn a_mistake_in_the_files_blocks_a_command_and_a_missing_input_does_not() {
    let step = "[[rejoin.step]]\nname = 'Route'\ncheck.ip-present = { address = '{peer}' }\n[[refill]]";
    let playbook = format!("{OPEN}{}", REPLICATED.replacen("[[refill]]", step, 1));
    let with_input = |input: &str| {
        let cluster = TestCluster::new(&playbook.replacen("[inputs]", &format!("[inputs]\npeer = {input}"), 1));
        cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
        cluster
    };
    has_commands(&with_input("{}"), &["run rejoin --on b"], &[]);
    has_commands(&with_input("{ default = 'no address' }"), &["status"], &["run rejoin --on b"]);
}

#[test]
fn resume_is_recommended_only_if_its_dry_run_accepts_it() {
    let steps = r#"
[[activate]]
stage = "Prepare"
[[activate.step]]
name = "Prepare"
run.sh = 'touch "$w/prepared"'
done.sh = 'test -e "$w/prepared"'
undo.sh = 'rm "$w/prepared"'
[[activate.step]]
name = "Fail"
run.sh = "false"
undo.none = "it changes nothing"
[[activate]]"#;
    let cluster = TestCluster::new(&OPEN.replacen("[[activate]]", steps, 1));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(6);
    let first_words = |field: &str| {
        let word = |it: &Value| it["command"].as_str().unwrap().split(' ').rev().nth(1).unwrap().to_string();
        Vec::from_iter(status(&cluster)[field].as_array().unwrap().iter().map(word))
    };
    cluster.hawiz(&["resume", "--dryrun"]).exits_with(0);
    assert_eq!(first_words("next"), ["resume", "rollback"]);
    cluster.write_file("w/b.up", "");
    cluster.hawiz(&["resume", "--dryrun"]).exits_with(4);
    assert_eq!((first_words("next"), first_words("blocked")), (vec!["rollback".into()], vec!["resume".into()]));
}

#[test]
fn settle_closes_a_failed_check_only_if_it_passes_now() {
    let check =
        "[[activate.step]]\nname = 'Warm'\ncheck.sh = 'test -e \"$w/warm\"'\non-failure = 'continue'\n[[deactivate]]";
    let cluster = TestCluster::new(&OPEN.replacen("[[deactivate]]", check, 1));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(8);
    cluster.hawiz(&["settle"]).exits_with(4).prints("--reason");
    cluster.write_file("w/warm", "");
    cluster.hawiz(&["settle"]).exits_with(0).prints("the check passes now");
    cluster.hawiz(&["status"]).exits_with(0);
}

#[test]
fn a_live_drill_returns_a_node_that_a_failover_has_taken_out() {
    for (name, procedure) in [("pacemaker", "back"), ("rhel-ha-aws", "back"), ("brest", "return"), ("osmh", "activate")]
    {
        let playbook = parse_shipped(name, shipped_text(name).as_bytes(), &mut Default::default()).unwrap();
        assert_eq!(playbook.way_back_in(), Some(procedure.into()), "{name}");
    }
}

#[test]
fn one_skip_needs_one_reason() {
    let cluster = pair();
    cluster.write_file("w/b.backup", "");
    let keys = [(LIST, "\u{1b}[B\r"), ("give a reason", "it hangs\r"), ("[?]:", "y\r")];
    types(&cluster, &[], &keys).exits_with(0).prints("rejoin/follow/window=it hangs");
    assert_eq!(status(&cluster)["pending"], json!([]));
}

#[test]
fn settle_is_judged_by_its_procedure_and_has_a_dry_run() {
    let cluster = TestCluster::new(&format!("{OPEN}{REPLICATED}"));
    let site = silence_b(&cluster);
    cluster.hawiz(&["activate", "--on", "a", "--attest", "b", "--yes"]).exits_with(0);
    cluster.hawiz(&["status"]).prints("is NOT known to be safe to switch on");
    cluster.write_file("hawiz.toml", &site);
    cluster.hawiz(&["settle", "--dryrun"]).exits_with(0).prints("Follow");
    has_commands(&cluster, &["settle"], &[]);
    cluster.write_file("w/b.old", "");
    cluster.hawiz(&["settle", "--dryrun"]).exits_with(4).prints("The log is there");
    has_commands(&cluster, &["run refill --on b"], &["settle"]);
    cluster.write_file("w/b.follows", "");
    cluster.hawiz(&["settle", "--dryrun"]).exits_with(0).prints("would record");
    assert_eq!((&status(&cluster)["state"], cluster.runs().len()), (&json!("pending-clean-up"), 1));
}

#[test]
fn a_cluster_is_led_from_its_set_up_through_a_failover_to_the_return_of_the_source() {
    let cluster = TestCluster::new(CLUSTER);
    has_commands(&cluster, &["status", "run create --on a"], &[]);
    cluster.hawiz(&["failover", "--yes"]).exits_with(4).prints("no node was found to serve");
    cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
    let healthy = status(&cluster);
    assert_eq!(
        (&healthy["roles"], &healthy["can_take_over"]),
        (&json!({"a": "follower", "b": "leader"}), &json!(true))
    );
    cluster.hawiz(&["check", "failover", "--strict"]).exits_with(0);
    types(&cluster, &["failover", "--yes"], &[]).exits_with(0).prints("back --on b");
    cluster.hawiz(&["status"]).exits_with(4).prints("Another node runs");
    types(&cluster, &[], &[(LIST, "\r"), ("[?]:", "y\r")]).exits_with(0).prints("Return a node (b)");
    silence_b(&cluster);
    types(&cluster, &[], &[(LIST, "q")]).exits_with(7).prints("bring b back").prints("If b is lost");
}

#[test]
fn the_menu_hides_parts_and_asks_for_the_declared_inputs() {
    let cluster = TestCluster::new(CLUSTER);
    cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
    let (last, second) = ("\u{1b}[A\r", "\u{1b}[B\r");
    let keys = [
        ("Other procedures", last),
        ("Return a node: back", "\u{1b}[A\u{1b}[A\r"),
        ("leader", second),
        ("How fast [slow]", "fast\r"),
        ("[?]:", "y\r"),
    ];
    let screen = types(&cluster, &[], &keys).exits_with(0).out;
    assert!(!screen.contains("Run part") && !screen.contains("Run roles"), "{screen}");
    assert_eq!(std::fs::read_to_string(cluster.dir.join("w/b.runs")).unwrap(), "fast\n");
}

#[test]
fn the_wizard_is_translated_with_the_labels_in_its_advice() {
    let cluster = TestCluster::new(CLUSTER);
    let words =
        "[menu]\nback = 'Knoten zurückholen'\n[wizard]\n'{} (recommended)' = '{} (empfohlen)'\nNODE = 'KNOTEN'\n";
    cluster.write_file("playbook.de.toml", words);
    cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
    std::fs::remove_file(cluster.dir.join("w/a.runs")).unwrap();
    let screen = types(&cluster, &["--lang", "de"], &[("Other procedures", "q")]);
    screen.prints("Knoten zurückholen (a): back (empfohlen)").prints("KNOTEN");
}

#[test]
fn a_blocked_remedy_asks_for_the_declared_inputs() {
    let needs_speed = "name = 'It is fast'\ncheck.sh = '[ \"$pace\" = fast ]'\n[[part.step]]\nname = \"Start\"";
    let cluster = TestCluster::new(&CLUSTER.replace("name = \"Start\"", needs_speed));
    cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
    std::fs::remove_file(cluster.dir.join("w/a.runs")).unwrap();
    let keys = [("back (blocked)", "\u{1b}[B\r"), ("How fast [slow]", "fast\r"), ("[?]:", "y\r")];
    types(&cluster, &[], &keys).exits_with(0);
    assert_eq!(std::fs::read_to_string(cluster.dir.join("w/a.runs")).unwrap(), "fast\n");
}

#[test]
fn the_headline_names_a_member_without_a_role() {
    let cluster = TestCluster::new(
        &CLUSTER.replace("name = \"Another node runs\"\ncheck.sh = 'test -e", "name = 'Any'\ncheck.sh = ': "),
    );
    cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["status"]).exits_with(0).prints("the cluster works\n");
    std::fs::remove_file(cluster.dir.join("w/a.runs")).unwrap();
    cluster.hawiz(&["status"]).exits_with(0).prints("the cluster works without a");
}

#[test]
fn a_wrong_name_in_the_menu_or_a_remedy_is_a_mistake() {
    for (right, wrong, error) in [
        ("create = {", "craete = {", "no procedure `craete`"),
        ("remedy = \"back\"", "remedy = \"bak\"", "no procedure `bak`"),
        ("asks = \"pace\"", "asks = \"speed\"", "no input `speed`"),
    ] {
        TestCluster::new(&CLUSTER.replace(right, wrong)).hawiz(&["validate"]).exits_with(2).prints(error);
    }
}

#[test]
fn older_procedures_may_have_the_new_names() {
    for name in ["menu", "roles"] {
        let cluster = TestCluster::new(&OPEN.replace("[[write", &format!("[[{name}")));
        cluster.hawiz(&["run", name, "--on", "a", "--set", "word=x", "--yes"]).exits_with(0);
        assert!(cluster.dir.join("w/a.word").exists());
    }
}

#[test]
fn a_live_drill_returns_the_nodes_that_a_failover_leaves_out() {
    let leaves = CLUSTER.replace("run.sh = 'mv ", r#"run.sh = 'rm -f "$w/$from.runs"; mv "#);
    for (playbook, code) in [(leaves.clone(), 0), (leaves.replace(r#"remedy = "back""#, ""), 6)] {
        let cluster = TestCluster::new(&playbook);
        cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
        let ended = cluster.hawiz(&["drill", "--live", "--yes"]).exits_with(code);
        assert_eq!(ended.err.contains("has left b without a role"), code != 0, "{}", ended.err);
        assert_eq!(["w/b.leads", "w/a.runs"].iter().all(|file| cluster.dir.join(file).exists()), code == 0);
    }
}

#[test]
fn a_live_drill_does_not_begin_if_it_could_not_return_its_source() {
    let has_disk = "name = 'has its disk'\ncheck.sh = 'test ! -e \"$w/$node.broken\"'\n";
    let playbook = CLUSTER
        .replace("[[create]]", &format!("[[status.step]]\n{has_disk}[[create]]"))
        .replace("stage = \"Start\"\n", &format!("stage = 'Start'\n[[part.step]]\n{has_disk}"));
    let cluster = TestCluster::new(&playbook);
    cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
    cluster.write_file("w/b.broken", "");
    cluster.hawiz(&["drill", "--live", "--yes"]).exits_with(4).prints("could not return b with `back`");
    assert_eq!(cluster.runs().len(), 1);
}

#[test]
fn a_program_that_the_wizard_has_started_shows_what_is_typed() {
    let asks = r#"tty = true
run.sh = 'printf "word? "; read -r word; echo >"$w/$node.runs"'"#;
    let cluster = TestCluster::new(&CLUSTER.replace(r#"run.sh = 'echo "$pace" >"$w/$node.runs"'"#, asks));
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).unwrap();
    cluster.write_file("hawiz.toml", &site.replace(r#"via = ["env", "NODE=b", "sh"]"#, "local = true"));
    cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["failover", "--yes"]).exits_with(0);
    types(&cluster, &[], &[(LIST, "\r"), ("[?]:", "y\r"), ("word? ", "sesame\r")]).prints("word? sesame");
}

#[test]
fn the_result_of_a_failover_in_a_cluster_names_the_new_roles() {
    let cluster = TestCluster::new(CLUSTER);
    cluster.hawiz(&["run", "create", "--on", "a", "--yes"]).exits_with(0);
    let moved = types(&cluster, &["failover", "--from", "b", "--to", "a", "--yes"], &[]).exits_with(0);
    moved.prints("Roles now: a (leader)").prints("Next, when you are ready. Return a node (b)");
}
