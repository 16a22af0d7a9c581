//! A target that is not fit refuses before anything is taken from the node that gives up.

use super::two_nodes::{DEVICE, PLAYBOOK, answers, pair};
use super::{PLANNED, answer_prompts, assert_unchanged, failure_reason};
use testkit::TestCluster;

const UNPLANNED: [&str; 9] =
    ["failover", "--from", "a", "--to", "b", "--unplanned", "--yes", "--answers", "answers.toml"];

/// The activation begins with checks: the data must be there, and one is true only when the power of `a` is off.
const GUARDS: &str = r#"[[activate]]
stage = "Is it fit?"
  [[activate.step]]
  name = "the data is here"
  check.sh = 'test -e "$w/$node/data" || { echo "no data on $node"; exit 1; }'
  [[activate.step]]
  name = "nobody else is active"
  early = false
  check.sh = 'test -e "$w/../off-1" || test ! -e "$w/a/active"'
  [[activate.step]]
  name = "is it known?"
  on-failure = "continue"
  check.sh = 'test -e "$w/$node/never"'
[[activate]]
stage = "Take over"
"#;

fn guarded(more: &str) -> TestCluster {
    let cluster = pair(more);
    cluster.playbook(&PLAYBOOK.replacen("[[activate]]\nstage = \"Take over\"\n", GUARDS, 1));
    answers(&cluster);
    cluster
}

#[test]
fn a_target_that_is_not_fit_leaves_the_source_its_power() {
    let cluster = guarded(DEVICE);
    let ended = cluster.hawiz(&UNPLANNED).exits_with(4);
    assert!(
        ended.out.ends_with(
            "because: b cannot take over, so a is not powered off: check failed: `the data is here` (b): no data on b; b: not changed; \
             next: a check that can only be true after a was deactivated needs `early = false` in the playbook\n"
        ),
        "{}",
        ended.out
    );
    assert_unchanged(&cluster);
    assert!(!cluster.locked("b"));
    // And where it is fit, each check is looked at again in its place.
    cluster.write_file("w/b/data", "");
    let ended = cluster.hawiz(&UNPLANNED).exits_with(8);
    assert!(ended.out.contains("b is ready to take over: 1 check made before a is changed"), "{}", ended.out);
    let kept = |run: &String| std::fs::read_to_string(cluster.dir.join("here/runs").join(run).join("journal.jsonl"));
    let journals = cluster.runs().iter().map(|run| kept(run).expect("kept")).collect::<Vec<_>>();
    let journal = journals.iter().find(|j| j.contains("\"verdict\":\"degraded\"")).expect("the second run");
    let looked = |name: &str| {
        let id = format!("\"type\":\"looked\",\"step\":\"activate/is-it-fit/{name}@b\"");
        journal.match_indices(&id).map(|(at, _)| at).collect::<Vec<_>>()
    };
    let off = journal.find("\"type\":\"step-intent\"").expect("its power was cut");
    let data = looked("the-data-is-here");
    assert!(data.len() == 2 && data[0] < off && off < data[1], "{journal}");
    for later in ["nobody-else-is-active", "is-it-known"] {
        let at = looked(later);
        assert!(at.len() == 1 && off < at[0], "{later}: {journal}");
    }
}

#[test]
fn a_target_that_is_not_fit_leaves_the_source_as_it_is() {
    let cluster = guarded("");
    let ended = cluster.hawiz(&PLANNED).exits_with(4);
    assert!(
        failure_reason(&ended).starts_with(
            "b cannot take over, so a is not changed: check failed: `the data is here` (b): no data on b\n"
        ),
        "{}",
        ended.out
    );
    assert_unchanged(&cluster);
    cluster.write_file("w/b/data", "");
    cluster.hawiz(&PLANNED).exits_with(8);
    assert_eq!((cluster.trace("a"), cluster.trace("b")), (vec!["stop".into()], vec!["prepare".into(), "start".into()]));
}

#[test]
fn a_check_that_cannot_run_refuses_before_the_power_is_cut_too() {
    let cluster = guarded(DEVICE);
    let blind = GUARDS.replace("test -e \"$w/$node/data\"", "exit 126");
    cluster.playbook(&PLAYBOOK.replacen("[[activate]]\nstage = \"Take over\"\n", &blind, 1));
    let ended = cluster.hawiz(&UNPLANNED).exits_with(4);
    assert!(
        failure_reason(&ended).contains("so a is not powered off: cannot tell: `the data is here` (b): "),
        "{}",
        ended.out
    );
    assert_unchanged(&cluster);
}

#[test]
fn a_dry_run_and_a_plan_say_what_is_checked_before_the_source_gives_up() {
    let cluster = guarded(DEVICE);
    let says = "1 check is also made before a stops anything: if it is false, nothing is\n  changed.";
    let args = ["-vv", "failover", "--from", "a", "--to", "b", "--unplanned", "--dryrun"];
    let ended = cluster
        .hawiz(&args)
        .exits_with(4)
        .prints(says)
        .prints("✗ the data is here")
        .prints("Not ready: 1 check failed.");
    assert!(ended.out.contains("· nobody else is active"), "{}", ended.out);
    cluster.write_file("w/b/data", "");
    cluster.hawiz(&args).exits_with(0).prints("✓ the data is here");
    cluster.hawiz(&["plan", "-v", "failover", "--from", "a", "--to", "b"]).exits_with(0).prints(says);
    let plan = cluster.hawiz(&["plan", "activate", "--on", "b"]).exits_with(0);
    assert!(!plan.out.contains("stops anything"), "{}", plan.out);
}

#[test]
fn only_a_check_can_be_early() {
    let cluster = pair("");
    cluster.playbook(&PLAYBOOK.replacen("exclusive = true\n", "exclusive = true\n  early = true\n", 1));
    let ended = cluster.hawiz(&["plan", "activate", "--on", "b"]).exits_with(2);
    assert!(ended.err.contains("`early` in a step with `run`"), "{}", ended.err);
}

#[test]
fn a_target_that_is_not_fit_any_more_keeps_a_source_that_was_treated_as_lost_its_power() {
    let cluster = guarded(DEVICE);
    let text = PLAYBOOK.replacen("[[activate]]\nstage = \"Take over\"\n", GUARDS, 1);
    cluster.playbook(&text.replacen(
        "echo stop >>\"$w/$node/trace\";",
        "echo stop >>\"$w/$node/trace\"; rm -f \"$w/b/data\";",
        1,
    ));
    cluster.write_file("w/b/data", "");
    cluster.write_file("w/a/stubborn", "");
    let answers = [("Continue?", "y"), ("[g]o unplanned", "g")];
    let ended = answer_prompts(&cluster, &["failover", "--from", "a", "--to", "b"], &answers).exits_with(6);
    let screen = console::strip_ansi_codes(&ended.out).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        screen.contains(
            "b cannot take over, so a is not powered off: check failed: `the data is here` (b): no data on b"
        ),
        "{screen}"
    );
    assert_eq!(super::two_nodes::fence_requests(&cluster), [""; 0]);
    assert_eq!((cluster.trace("a"), cluster.trace("b")), (vec!["stop".into()], Vec::<String>::new()));
}

#[test]
fn a_check_that_is_only_early_refuses_early_and_is_not_made_again() {
    // The check is true only while `a` is active, and only if `b` has the data.
    let stage = r#"[[activate]]
stage = "Take over"
  [[activate.step]]
  name = "the data is here"
  early = "only"
  check.sh = 'test -e "$w/a/active" && test -e "$w/b/data"'
"#;
    let cluster = pair("");
    cluster.playbook(&PLAYBOOK.replacen("[[activate]]\nstage = \"Take over\"\n", stage, 1));
    cluster.hawiz(&PLANNED).exits_with(4);
    assert_unchanged(&cluster);
    cluster.write_file("w/b/data", "");
    cluster.hawiz(&PLANNED).exits_with(0);
    assert_eq!(cluster.trace("b"), ["prepare", "start"]);
}

const BETWEEN: &str = r#"[[failover]]
use = "deactivate"
target = "from"
[[failover]]
stage = "Between"
on = "to"
  [[failover.step]]
  name = "Copy the rest"
  run.sh = 'true'
  undo.none = "a copy"
  FAILOVER
[[failover]]
use = "activate"
target = "to"
"#;

/// A failover with a change between deactivation and activation, and a check that is false. `place`: where the check stands.
fn with_false_check(place: &str, keys: &str) -> TestCluster {
    let check = |procedure: &str| format!("[[{procedure}.step]]\nname = \"is fit\"\ncheck.sh = 'false'\n{keys}\n");
    let text = match place {
        "failover" => PLAYBOOK.to_string() + &BETWEEN.replace("FAILOVER", &check("failover")),
        step => {
            let next = format!("  [[activate.step]]\n  name = \"{step}\"");
            PLAYBOOK.replacen(&next, &(check("activate") + &next), 1) + &BETWEEN.replace("FAILOVER", "")
        }
    };
    let cluster = pair("");
    cluster.playbook(&text);
    cluster
}

const DRY_RUN: [&str; 6] = ["failover", "--from", "a", "--to", "b", "--dryrun"];

#[test]
fn a_check_with_early_refuses_before_the_outage_wherever_it_stands() {
    for (place, keys) in [
        ("Prepare", "early = true"),
        ("Start", "early = true"),
        ("failover", "early = true"),
        ("Prepare", "early = true\nwhen.sh = 'true'"),
    ] {
        let cluster = with_false_check(place, keys);
        cluster.hawiz(&DRY_RUN).exits_with(4);
        cluster.hawiz(&PLANNED).exits_with(4).prints("a is not changed");
        assert_unchanged(&cluster);
    }
}

#[test]
fn an_early_check_whose_condition_is_false_does_not_refuse() {
    let cluster = with_false_check("Prepare", "early = true\nwhen.sh = 'false'");
    cluster.hawiz(&DRY_RUN).exits_with(0);
    cluster.hawiz(&PLANNED).exits_with(0);
}

#[test]
fn the_dry_run_names_a_check_that_can_refuse_only_during_the_outage() {
    for place in ["Prepare", "Start", "failover"] {
        let ended = with_false_check(place, "").hawiz(&DRY_RUN).exits_with(0);
        ended.prints("only during the outage, after a has stopped:\n  - is fit");
    }
}
