//! The proof about the data. A node is a folder with the files `role` and `rows`.

use hawiz_core::data::{DataComparison, Moment, NodeData, Promotion};
use testkit::TestCluster;

const STORE: &str = r#"format = 1
title = "Store"
[inputs]
w = {}
[functions]
has_role = 'grep -qx "$1" "$w/$node/role"'
set_role = 'echo "$1" >"$w/$node/role"'
[[inactive]]
stage = "Inactive"
step = [{ name = "takes no writes", check.not.sh = "has_role primary" }]
[[deactivate]]
stage = "Demote"
step = [{ name = "Demote", run.sh = 'set_role down; sh "$w/at-stop"', done.not.sh = "has_role primary", undo.sh = "set_role primary" }]
[[activate]]
stage = "Promote"
step = [{ name = "Promote", exclusive = true, run.sh = "set_role primary", done.sh = "has_role primary", undo.manual = "fail over" }]
[[rejoin]]
stage = "Follow"
step = [{ name = "Follow", run.sh = "has_role down && set_role standby", done.sh = "has_role standby", undo.none = "it was down" }]
[[standby]]
stage = "Standby"
[[standby.step]]
name = "replicates"
check.sh = 'has_role standby && test ! -e "$w/link-down" && echo 0'
"#;

const PROBE: &str = r#"[[standby.step]]
name = "facts"
probe = true
within = "0s"
check.sh = 'echo "role $(cat "$w/$node/role")"; echo "position $(cat "$w/$node/rows")"'
"#;

const READ: &str = r#"[[failover]]
stage = "Wait"
phase = "handover"
[[failover.step]]
name = "Last row"
on = "from"
check.sh = 'cat "$w/$node/rows"'
capture = "last"
[[failover.step]]
name = "Arrived"
on = "to"
"#;
const WAIT: &str = "check.sh = '[ \"$(cat \"$w/$node/rows\")\" -ge \"$last\" ]'\n";

struct Store(TestCluster);

impl Store {
    /// `nodes`: role and rows of `a`, `b`, and so on.
    fn new(more: &str, nodes: &[&str]) -> Store {
        let store = Store(TestCluster::new(&format!("{STORE}{more}")));
        let dir = store.0.dir.display();
        let mut site = format!("playbook = 'playbook.toml'\n[inputs]\nw = '{dir}/w'\n");
        for (node, state) in ["a", "b", "c"].into_iter().zip(nodes) {
            let enter = format!("! grep -qx off {dir}/w/{node}/role || exit 255; exec sh");
            site += &format!("[nodes.{node}]\nvia = ['sh', '-c', '{enter}']\nstate = '{dir}/state/{node}'\n");
            std::fs::create_dir_all(store.0.dir.join("w").join(node)).expect("the folder is ours");
            store.set(node, state);
        }
        store.0.write_file("hawiz.toml", &site);
        store.at_stop(":");
        store
    }
    fn set(&self, node: &str, state: &str) {
        let (role, rows) = state.split_once(' ').expect("role and rows");
        self.0.write_file(&format!("w/{node}/role"), &format!("{role}\n"));
        self.0.write_file(&format!("w/{node}/rows"), &format!("{rows}\n"));
    }
    fn at_stop(&self, script: &str) {
        self.0.write_file("w/at-stop", &format!("cd {}/w; {script}", self.0.dir.display()));
    }
    fn role(&self, node: &str) -> String {
        std::fs::read_to_string(self.0.dir.join(format!("w/{node}/role"))).expect("a node").trim().into()
    }
    #[track_caller]
    fn run(&self, command: &str, exit: i32, says: &str) {
        let result = self.0.hawiz(&Vec::from_iter(command.split(' '))).exits_with(exit);
        let said = Vec::from_iter(format!("{} {}", result.out, result.err).split_whitespace()).join(" ");
        assert!(said.contains(says), "{command}: {said}");
    }
    /// The dry run and the run agree.
    #[track_caller]
    fn both(&self, command: &str, exit: i32, says: &str) {
        self.run(&format!("{command} --dryrun"), exit, says);
        self.run(&format!("{command} --yes"), exit, says);
    }
}

#[test]
fn a_target_that_cannot_get_all_data_is_refused_before_the_stop() {
    for (source, target, says) in [
        ("10", "7", "a has writes that b lacks"),
        ("10", "7\nlink denied wrong password\nupstream a", "a refuses the login of b (\"wrong password\")"),
        ("10\noldest 9", "7", "a no longer has the log that b needs"),
        ("x:1-10", "y:1-10", "another cluster"),
        ("x:1-10", "x:1-9,y:1", "have diverged"),
        ("10", "", "cannot tell whether a has writes"),
        ("10", "0/30", "`position` is not understood"),
    ] {
        let store = Store::new(PROBE, &[&format!("primary {source}"), &format!("standby {target}")]);
        store.run("check failover", 4, says);
        store.both("failover", 4, says);
        assert_eq!(store.role("a"), "primary");
    }
}

#[test]
fn the_last_writes_of_the_source_are_not_given_up_in_advance() {
    let store = Store::new(PROBE, &["primary 10\naccept loss", "standby 10"]);
    store.at_stop("sed -i s/10/11/ a/rows");
    store.run("failover --yes --override data=habit", 6, "a has writes that b lacks");
    store.set("a", "primary 15");
    store.set("b", "standby 11");
    store.run("resume --yes", 6, "no longer");
    store.run("resume --yes", 6, "(a: 15; b: 11)");
    store.run("resume --dryrun", 4, "(a: 15; b: 11)");
    assert_eq!(store.role("b"), "standby");
    store.set("b", "standby 15");
    store.both("resume", 0, "");
    assert_eq!(store.role("b"), "primary");
}

#[test]
fn an_accepted_loss_is_on_the_last_screen_in_the_report_and_in_the_last_event() {
    for (source, is_lost) in [("down 13\naccept loss", true), ("primary 10", false)] {
        let store = Store::new(PROBE, &[source, "standby 10"]);
        let mut args = vec!["failover", "--from", "a", "--yes"];
        if is_lost {
            store.0.hawiz(&args).exits_with(4).prints("that would be lost").prints("activate --on a");
            args.extend(["--override", "data=the server does not start"]);
        }
        let screen = store.0.hawiz(&args).exits_with(0).out;
        let result = screen.split("run ended").nth(1).expect("it has a result");
        assert_eq!(result.contains("accepted data loss: a has writes that b lacks"), is_lost, "{screen}");
        let report = store.0.hawiz(&["report"]).out;
        assert_eq!(report.contains("Accepted data loss"), is_lost, "{report}");

        let store = Store::new(PROBE, &[source, "standby 10"]);
        let events = store.0.hawiz(&[&args[..], &["--output", "json"]].concat()).exits_with(0).out;
        let last: serde_json::Value = serde_json::from_str(events.lines().last().unwrap()).unwrap();
        assert_eq!(
            last["event"]["loss"][0].as_str().is_some_and(|text| text.contains("(a: 13; b: 10)")),
            is_lost,
            "{last}"
        );
    }
}

#[test]
fn status_is_not_in_order_while_a_standby_or_an_alarm_cannot_be_checked() {
    let check = "check.sh = 'test ! -e \"$w/$node/blind\" || exit 126'";
    let of_standby = format!("[[standby.step]]\nname = 'follows'\n{check}\n");
    let alarm =
        format!("[[status]]\nstage = 'Disks'\non = 'all'\n[[status.step]]\nname = 'has room'\nalarm = true\n{check}\n");
    for more in [of_standby, alarm] {
        let store = Store::new(&more, &["primary 10", "standby 10", "standby 10"]);
        store.run("status", 0, "");
        store.0.write_file("w/c/blind", "");
        store.run("status", 7, "could not check");
    }
}

#[test]
fn a_lower_bound_is_marked_and_proves_nothing() {
    let store = Store::new(PROBE, &["down unknown,x:1-10", "standby x:1-10"]);
    store.both("failover --from a", 4, "at least");
}

#[test]
fn resume_waits_for_the_position_that_the_source_has_now() {
    let stumble = "[[failover.step]]\nname = 'Stumble'\non = 'to'\nrun.sh = 'test -e \"$w/smooth\" && : >\"$w/passed\"'\n\
                   done.sh = 'test -e \"$w/passed\"'\nundo.none = 'harmless'\n";
    let as_change = format!("run.sh = 'false'\nundo.none = 'it waits'\n{}", WAIT.replace("check.", "done."));
    for (wait, rows) in [(WAIT, 9), (WAIT, 10), (&as_change, 10)] {
        // The source may also have been stopped again by hand.
        for role in ["primary", "down"] {
            let store = Store::new(&format!("{READ}{wait}{stumble}"), &["primary 10", &format!("standby {rows}")]);
            store.run("failover --yes", 6, "");
            store.0.write_file("w/smooth", "");
            store.set("a", &format!("{role} 15"));
            store.set("b", "standby 10");
            (0..3).for_each(|_| store.run("resume --yes", 6, ""));
            assert_eq!(store.role("b"), "standby");
            store.set("b", "standby 15");
            store.run("resume --yes", 0, "");
        }
    }
}

#[test]
fn resume_repeats_a_step_that_the_proof_needs() {
    let address = r#"[[inactive]]
stage = "Address"
step = [{ name = "no address", check.sh = 'test ! -e "$w/$node/address"' }]
[[deactivate]]
stage = "Release"
step = [
  { name = "Give up", run.sh = 'rm "$w/$node/address"', done.not.sh = 'test -f "$w/$node/address"', undo.none = "no" },
  { name = "Log", run.sh = ': >"$w/logged"', done.sh = 'test -e "$w/logged"', undo.none = "no" },
]
"#;
    let store = Store::new(&format!("{address}{READ}{WAIT}"), &["primary 10", "standby 9"]);
    store.0.write_file("w/a/address", "");
    store.run("failover --yes", 6, "");
    store.0.write_file("w/a/address", "");
    store.set("b", "standby 10");
    store.run("resume --yes", 6, "no longer");
    store.run("resume --yes", 0, "");
}

#[test]
fn activate_after_deactivate_loses_nothing_unasked() {
    let handover = format!("{READ}{WAIT}");
    for (more, target, says) in [
        (PROBE, "standby 7", "hawiz activate --on a"),
        (&handover, "standby 7", "hawiz failover --from a --to b"),
        ("", "down 7", "a check of `standby` failed on b"),
    ] {
        let store = Store::new(more, &["primary 10", target]);
        store.run("deactivate --on a --yes", 0, "");
        store.both("activate --on b", 4, says);
        store.run("activate --on a --dryrun", 0, "");
        store.both("activate --on b --override data=agreed", 0, "");
    }
    // The stop of a primary ends the link of its standby.
    for (more, command) in
        [(PROBE, "activate --on b"), (&handover, "failover --from a --to b"), ("", "activate --on b")]
    {
        let store = Store::new(more, &["primary 10", "standby 10"]);
        store.at_stop(": >link-down");
        store.run("deactivate --on a --yes", 0, "");
        store.both(command, 0, "");
    }
}

#[test]
fn without_a_probe_the_target_must_be_a_standby() {
    for more in ["", "lag = true\n"] {
        let store = Store::new(more, &["primary 10", "down 2"]);
        store.run("validate", 0, "the data is not fully protected");
        store.run("status", 4, "NO STANDBY");
        store.both("failover", 4, "a check of `standby` failed on b");
        store.set("a", "off 10");
        store.both("failover --from a --unplanned --attest a", 4, "--override data=REASON");
        store.set("b", "standby 2");
        store.both("failover --from a --unplanned --attest a", 0, "The age of the data on b is unknown");
    }
}

#[test]
fn the_standby_with_the_most_data_takes_over() {
    let store = Store::new(PROBE, &["off 10", "standby 7", "standby 9\nlast-write 120"]);
    store.both("failover --from a --to b --unplanned --attest a", 4, "hawiz failover --from a --to c --unplanned");
    store.0.write_file("w/link-down", "");
    store.both("failover --from a --unplanned --attest a", 0, "The data on c is at most 2 min out of date");
    assert_eq!(store.role("c"), "primary");
}

#[test]
fn the_control_host_remembers_a_failover_that_no_node_can_tell() {
    let store = Store::new(PROBE, &["down 10", "standby 10"]);
    store.run("activate --on a --yes", 0, "");
    store.set("a", "off 30");
    store.run("failover --from a --unplanned --attest a --yes", 0, "");
    store.set("a", "down 30");
    store.set("b", "off 20");
    store.run("status", 7, "Bring b back (it may have newer data)");
    store.run("activate --on a --attest b --dryrun", 0, "b was active last");
    // The higher number of `a` belongs to writes that were given up.
    store.set("b", "down 20");
    store.both("activate --on a", 4, "has not rejoined");
    store.both("activate --on b", 0, "a has writes that b lacks");
    store.set("a", "primary 30");
    store.run("settle --yes", 0, "");
    assert_eq!(store.role("a"), "standby");
}

#[test]
fn an_exported_script_compares_the_positions() {
    for (rows, role) in [(7, "standby"), (10, "primary")] {
        let store = Store::new(PROBE, &["down 10", &format!("standby {rows}")]);
        store.0.write_file("plan.sh", &store.0.hawiz(&["plan", "activate", "--on", "b", "--format", "sh"]).out);
        let all_parts = r#"for hawiz_part in 1 2 3 4 5 6; do export hawiz_part; sh "$1" >"$1.out" 2>&1 || break
            eval "$(sed -n 's/^ *learnt: /export /p' "$1.out")"; done; cat "$1.out""#;
        let said = crate::positions::shell(all_parts, &[&store.0.dir.join("plan.sh").to_string_lossy()]);
        assert_eq!((&*store.role("b"), said.contains("b may lack writes of a")), (role, rows < 10), "{said}");
    }
}

/// May `b` be promoted? `a` is the source if it has a role, which is the one at the beginning of the failover.
#[test]
fn the_probe_of_postgres_and_the_verdict_elect_a_primary() {
    let store = Store::new(PROBE, &["down 0"; 3]);
    let [activate, failover] = ["activate --on b", "failover --from a --to b"].map(|what| {
        let out = store.0.hawiz(&Vec::from_iter(format!("plan {what} --format json").split(' '))).out;
        serde_json::from_value(serde_json::from_str::<serde_json::Value>(&out).unwrap()["plan"].take()).unwrap()
    });
    let probe = r#"node=$1 word=$2 from=${3:+a} pg_data=/none; pg_find() { false; }
        _pg_server_value() { :; }; _pg_log_end() { :; }; _pg_storage_has_failed() { false; }
        _pg_read_position() {
          pg_position=$word pg_seen=down pg_result="1 down 0 a 0" pg_applied=0/100
          case $word in *:*) _pg_split "$word" ;; esac
          case $word in *:standby:*) pg_seen=runs ;; esac
        }; _pg_probe"#;
    for (all, role, may) in [
        ("a 1:0/100+:7:stopped:;b 1:0/178:7:standby:", "primary", true),
        ("a 1:0/100+:7:stopped:;b 1:0/100:7:standby:", "primary", false),
        ("a 1:0/200:7:crashed:;b 1:0/100:7:standby:", "primary", false),
        ("a unknown;b 1:0/100:7:standby:", "primary", false),
        ("b 1:0/100:7:standby:", "primary", false),
        ("a 1:0/100+:7:stopped:;b 1:0/178:8:standby:", "primary", false),
        ("a 1:0/200:7:crashed:;b 1:0/100:7:standby:", "down", true),
        ("a 1:0/200:7:crashed:;b 1:0/100:7:standby:;c 1:0/180:7:resting:", "down", false),
        ("a 1:0/200+:7:stopped:;b 1:0/100:7:resting:", "", false),
        ("a 1:0/200:7:crashed:;b 1:0/100:7:standby:", "", true),
        ("a 1:0/900:7:crashed:;b 2:0/600:7:standby:1=0/500,", "", true),
        ("a 2:0/600:7:standby:1=0/500,;b 1:0/900:7:crashed:", "", false),
        ("a 2:0/600:7:crashed:1=0/500,;b 1:0/900:7:crashed:", "", false),
        ("a 1:0/900+:8:empty:;b 1:0/100:7:standby:;c none", "", true),
        ("a 1:0/100+:8:stopped:;b 1:0/900:7:standby:", "", false),
        ("a 1:0/900:7:crashed:;b 1:0/100+:7:empty:", "", false),
        ("a 1:0/100:8:crashed:;b 1:0/900+:7:empty:", "", false),
        ("a 1:0/100:7:standby:;b none", "", false),
        ("a 1:0/100:7:standby:;b unknown", "", false),
    ] {
        let words = all.split(';').filter_map(|line| line.split_once(' '));
        let read = |(node, word)| NodeData::read(node, &crate::positions::shell(probe, &[node, word, role]));
        let before = DataComparison { nodes: vec![NodeData::read("a", &format!("role {role}"))], ..Default::default() };
        let promotion = Promotion {
            plan: if role.is_empty() { &activate } else { &failover },
            target: "b",
            moment: if role == "primary" { Moment::BeforePromotion } else { Moment::BeforeQuestion },
            record: &Default::default(),
            earlier: &[before],
            is_source_active: false,
            was_begun: false,
        };
        let findings = promotion.judge(&Vec::from_iter(words.map(read)));
        assert_eq!(findings.iter().all(|finding| !finding.refuses), may, "{all}: {findings:?}");
    }
}

#[test]
fn a_primary_that_was_restarted_from_older_files_does_not_win_against_its_standby() {
    let address = r#"[[activate]]
stage = "Address"
step = [{ name = "Take", exclusive = true, run.sh = 'touch "$w/ip"', done.sh = 'test -e "$w/ip"', undo.sh = 'rm "$w/ip"' }]
"#;
    let store = Store::new(&format!("{PROBE}{address}"), &["down x:1-10@old", "standby x:1-10@old"]);
    store.run("activate --on a --yes", 0, "");
    std::fs::remove_file(store.0.dir.join("w/ip")).unwrap();
    store.set("a", "primary x:1-7@old:8-8@new");
    store.both("activate --on a", 4, "would be lost");
}

#[test]
fn a_dry_run_of_a_rollback_shows_the_undo() {
    let store = Store::new(&format!("{READ}{WAIT}"), &["primary 10", "standby 9"]);
    store.run("failover --yes", 6, "");
    store.run("rollback --dryrun", 0, "Undo: Demote");
    let shown = store.0.hawiz(&["rollback", "--dryrun", "-v"]).exits_with(0).out;
    assert!(shown.contains("set_role primary") && !shown.contains("set_role down"), "{shown}");
}

#[test]
fn a_rollback_does_not_begin_to_undo_a_finished_promotion() {
    let store = Store::new(PROBE, &["primary 10", "standby 10"]);
    store.run("failover --yes", 0, "");
    store.both("rollback", 4, "hawiz failover --to a");
    assert_eq!(store.role("b"), "primary");
}

#[test]
fn a_target_that_loses_data_after_the_question_is_not_promoted() {
    let restart = "[[failover]]\nstage = 'Restart'\nphase = 'preparation'\n\
        step = [{ name = 'Restart', on = 'to', run.sh = 'echo 3 >\"$w/b/rows\"', undo.none = 'no' }]\n";
    let store = Store::new(&format!("{PROBE}{restart}"), &["down 23", "standby 23"]);
    store.run("failover --from a --to b --yes", 6, "b may have lost data since this run examined it");
    assert_eq!(store.role("b"), "standby");
    store.run("resume --yes --override data=known", 0, "");
}

#[test]
fn yes_does_not_give_up_what_a_promoted_target_has_written() {
    for probe in [PROBE, ""] {
        let store = Store::new(probe, &["primary 10", "standby 10"]);
        let playbook = STORE.replace("undo.manual = \"fail over\"", "undo.sh = 'set_role standby'");
        store.0.write_file("playbook.toml", &format!("{playbook}{probe}"));
        store.run("failover --yes", 0, "");
        store.run("rollback --dryrun", 0, "A rollback does not copy what clients wrote there to a");
        store.run("rollback --yes", 4, "b has been active");
        assert_eq!(store.role("b"), "primary");
        store.0.write_file("answers.toml", "[gates]\nrollback = 'a'\n");
        store.run("rollback --answers answers.toml", 9, "b: undone, except for what clients may have written there");
    }
}

#[test]
fn the_dry_run_of_a_rollback_spares_only_the_undos_that_the_rollback_spares() {
    for (left, is_undone) in [("primary", false), ("stopping", true)] {
        let store = Store::new("", &["primary 10", "standby 10"]);
        let playbook = STORE
            .replace("done.not.sh = \"has_role primary\"", "done.sh = 'cat \"$w/$node/role\"; has_role down'")
            .replace("undo.sh = \"set_role primary\"", "undo.sh = 'set_role primary; : >\"$w/undone\"'");
        store.0.write_file("playbook.toml", &playbook);
        store.at_stop(&format!("echo {left} >a/role; exit 1"));
        store.run("deactivate --on a --yes", 6, "");
        let shown = store.0.hawiz(&["rollback", "--dryrun"]).exits_with(0).out;
        assert_eq!(shown.contains("set_role primary"), is_undone, "{shown}");
        store.run("rollback --yes", 9, "");
        assert_eq!(store.0.dir.join("w/undone").exists(), is_undone);
    }
}

#[test]
fn no_word_is_typed_for_a_step_without_return_that_is_done_already() {
    let open = "{ name = 'Open', run.sh = ': >\"$w/open\"', done.sh = 'test -e \"$w/open\"', undo.none = 'no'";
    let playbook = STORE.replace("undo.manual = \"fail over\"", &format!("no-return = 'clients write' }}, {open}"));
    let typed = playbook.replace("stage = \"Promote\"", "stage = \"Promote\"\ngate = 'type'");
    for (playbook, role, answer, exit) in [
        (&playbook, "primary", "--yes", 0),
        (&playbook, "primary", "--answers answers.toml", 0),
        (&playbook, "standby", "--yes", 4),
        (&typed, "primary", "--yes", 4),
    ] {
        let store = Store::new("", &[&format!("{role} 10"), "standby 10"]);
        store.0.write_file("playbook.toml", playbook);
        store.0.write_file("answers.toml", "[gates]\n'activate/promote' = 'a'\n");
        store.run(&format!("activate --on a {answer}"), exit, if exit == 0 { "" } else { "type `a`" });
        assert_eq!(store.0.dir.join("w/open").exists(), exit == 0);
    }
}

#[test]
fn a_command_that_calls_a_function_of_its_author_is_shown() {
    Store::new("", &["primary 10", "standby 10"]).run("failover --dryrun", 0, "set_role primary");
}

#[test]
fn a_target_that_no_step_uses_gets_a_warning() {
    let store = Store::new("", &["primary 10", "standby 10"]);
    let step =
        "{ name = 'Resign', on = 'from', run.sh = ': >\"$w/x\"', done.sh = 'test -e \"$w/x\"', undo.none = 'no' }";
    let playbook =
        format!("format = 1\ntitle = 'Raft'\ninputs.w = {{}}\n[[failover]]\nstage = 'Elect'\nstep = [{step}]\n");
    store.0.write_file("playbook.toml", &playbook);
    store.both("failover --from a --to b", 0, "`--to b` is ignored");
}

#[test]
fn validate_asks_for_the_undo_of_a_manual_step() {
    for (undo, warns) in [("", true), (", undo.none = 'it only waits'", false)] {
        let stage = format!("[[activate]]\nstage = 'Wait'\nstep = [{{ name = 'Wait', manual = 'wait'{undo} }}]\n");
        let said = Store::new(&stage, &["primary 10", "standby 10"]).0.hawiz(&["validate"]).exits_with(0).err;
        assert_eq!(said.contains("`manual` without `undo`"), warns, "{said}");
    }
}

#[test]
fn a_silent_standby_is_not_taken_for_the_node_that_was_deactivated() {
    let store = Store::new(PROBE, &["primary L:1-2@x:4-9@x", "standby L:1-2@x", "standby L:1-2@x:4-5@x"]);
    store.run("deactivate --on a --yes", 0, "");
    store.set("b", "off 0");
    store.run("status", 7, "hawiz activate --on a --attest b");
    store.both("failover --from b --to c --unplanned --attest b", 4, "a has writes that c lacks");
}

#[test]
fn the_remedy_for_a_dead_primary_with_old_files_is_a_failover() {
    let store = Store::new(PROBE, &["standby 10", "standby 10"]);
    store.run("activate --on a --yes", 0, "");
    store.set("a", "down 7");
    store.both("activate --on a", 4, "hawiz failover --from a --to b");
    store.both("failover --from a --to b", 0, "");
}

#[test]
fn the_choice_of_the_target_names_a_node_that_was_left_out() {
    let store = Store::new(PROBE, &["off 10", "down 9", "standby 7"]);
    store.both("failover --from a --unplanned --attest a", 4, "b is no candidate");
}

#[test]
fn a_rollback_does_not_promote_a_node_that_has_restarted_from_older_files() {
    let halt = "[[failover]]\nstage = 'Halt'\nphase = 'handover'\n\
        step = [{ name = 'Halt', on = 'to', check.sh = 'test -e \"$w/go-on\"' }]\n";
    for (command, exit, remedy) in [("deactivate --on a", 0, "activate --on b"), ("failover", 6, "resume")] {
        for (then, code, says) in [(remedy, 0, ""), ("rollback --override data=known", 9, "but it may have lost data")]
        {
            let store =
                Store::new(&format!("{PROBE}{}", if exit == 0 { "" } else { halt }), &["primary 10", "standby 10"]);
            store.at_stop("echo 12 | tee a/rows >b/rows");
            store.run(&format!("{command} --yes"), exit, "");
            store.run("rollback --dryrun", 0, "");
            store.set("a", "down 11");
            store.run("rollback --dryrun", 4, "b has writes that a lacks");
            store.run(
                "rollback --yes",
                if exit == 0 { 4 } else { exit },
                &format!("keep the data of b: hawiz {remedy}"),
            );
            assert_eq!(store.role("a"), "down");
            store.0.write_file("w/go-on", "");
            store.run(&format!("{then} --yes"), code, says);
        }
    }
}

#[test]
fn activate_states_a_loss_that_no_node_can_make_good() {
    let store = Store::new(PROBE, &["primary 10", "standby 10"]);
    store.run("deactivate --on a --yes", 0, "");
    assert!(!store.0.hawiz(&["activate", "--on", "b", "--dryrun"]).exits_with(0).out.contains("lost"));
    store.set("a", "down unknown");
    store.run("rollback --dryrun", 0, "a may have lost data");
    store.set("a", "down 5");
    store.set("b", "standby 5");
    store.run("rollback --dryrun", 0, "a may have lost data");
    store.both("activate --on b", 0, "b lacks writes that a had when it was deactivated (then: 10; now: 5)");
    // A server that has died.
    store.set("a", "standby 5");
    store.set("b", "down 5");
    store.run("activate --on a --dryrun", 0, "Any write that it has acknowledged and a has not received is lost");
    store.run("deactivate --on b --yes", 0, "");
    store.both("activate --on a", 0, "Any write that it has acknowledged and a has not received is lost");
}

#[test]
fn the_way_to_service_is_a_rollback_if_the_target_lacks_the_last_writes() {
    let store = Store::new(PROBE, &["primary 10", "standby 10"]);
    store.at_stop("echo 11 >a/rows");
    store.run("failover --yes", 6, "To restore service: hawiz rollback");
    store.run("rollback --yes", 9, "a: active again");
}

#[test]
fn a_stray_part_of_the_service_does_not_make_its_node_the_last_primary() {
    let address = r#"[[inactive]]
stage = "Address"
step = [{ name = "has no address", check.not.sh = 'test -e "$w/$node/ip"' }]
[[deactivate]]
stage = "Address"
step = [{ name = "Drop", run.sh = 'rm "$w/$node/ip"', done.not.sh = 'test -e "$w/$node/ip"', undo.none = "no" }]
"#;
    let store = Store::new(&format!("{address}{READ}{WAIT}"), &["primary 10", "standby 10"]);
    store.run("deactivate --on a --yes", 0, "");
    store.0.write_file("w/b/ip", "");
    store.both("activate --on b", 4, "hawiz deactivate --on b");
    store.run("deactivate --on b --yes", 0, "");
    store.both("activate --on b", 4, "hawiz failover --from a --to b");
    store.both("failover --from a --to b", 0, "");
}

#[test]
fn a_higher_serial_number_than_the_last_primary_had_is_for_the_operator_to_judge() {
    for role in ["unknown", "standby", "down"] {
        let store = Store::new(PROBE, &["primary 10", "standby 10"]);
        store.run("activate --on a --yes", 0, "");
        store.set("b", &format!("{role} 30"));
        store.run("deactivate --on a --yes", 0, "");
        // The same positions result if a was restored from older files.
        for node in ["a", "b"] {
            store.both(&format!("activate --on {node}"), 4, "Either b has taken writes itself, or a has lost some");
        }
        store.run("status", 4, "cannot tell which node has the right data");
        let chosen = if role == "standby" { "b" } else { "a" };
        store.run(&format!("activate --on {chosen} --yes --override data=compared"), 0, "");
        assert_eq!(store.role(chosen), "primary");
    }
    // After a crash, only a node that does not replicate is suspect.
    for (role, exit, says) in [("unknown", 4, "cannot tell which node has the right data"), ("standby", 0, "")] {
        let store = Store::new(PROBE, &["down 10", "standby 10"]);
        store.run("activate --on a --yes", 0, "");
        store.set("a", "down 10");
        store.set("b", &format!("{role} 12"));
        store.both("activate --on b", exit, says);
    }
}

#[test]
fn a_position_that_falls_with_the_stop_proves_nothing() {
    for after in ["0", "empty", "9"] {
        let store = Store::new(PROBE, &["primary 10", "standby 10"]);
        store.at_stop(&format!("echo {after} >a/rows"));
        store.run("failover --yes", 6, "lower than before its stop");
        assert_eq!(store.role("b"), "standby");
    }
}

#[test]
fn the_time_in_which_a_reopened_source_has_served_is_no_certain_outage() {
    let store = Store::new(PROBE, &["primary 10", "standby 10"]);
    store.at_stop("echo 11 >a/rows");
    store.run("failover --yes", 6, "a has writes that b lacks");
    store.set("a", "primary 11");
    store.set("b", "standby 11");
    store.run("resume --yes", 6, "no longer");
    store.run("resume --yes", 0, "at most");
}

#[test]
fn a_step_for_a_standby_is_no_longer_owed_when_that_node_is_promoted() {
    let follow = "[[activate]]\nstage = 'Others'\n[[activate.step]]\nname = 'Follow'\non = 'peers'\non-failure = 'continue'\n\
                  run.sh = 'set_role standby; test $node = a'\nverify.none = 'a test'\nundo.none = 'a test'\n";
    let store = Store::new(&format!("{PROBE}{follow}"), &["down 10", "standby 10"]);
    store.run("activate --on a --yes", 8, "");
    store.run("status", 4, "pending");
    store.run("failover --yes", 0, "");
    store.run("status", 0, "");
}

#[test]
fn a_primary_whose_storage_has_failed_is_left_unattended_only_with_an_override() {
    let store = Store::new(PROBE, &["down unknown\nsource unreadable", "standby 10\nlast-write 4"]);
    let loss = "the data of a cannot be read, so it may have writes that b lacks (b: 10); any such write is lost";
    store.run("failover --from a --dryrun", 0, loss);
    store.run("failover --from a --yes --dryrun", 4, "--override data=REASON");
    store.run("failover --from a --yes", 4, "--override data=REASON");
    assert_eq!(store.role("b"), "standby");
    store.run("failover --from a --yes --override data=disk", 0, "accepted data loss: the data of a cannot be read");
    assert_eq!(store.role("b"), "primary");
}

#[test]
fn the_screen_has_the_upstream_the_positions_and_the_age_of_each_standby() {
    let b = "standby 9\napplied 8\nupstream a\nlink up\nmode async\nlast-write 4";
    let store = Store::new(PROBE, &["primary 10", b, "standby 3\nlink stopped by hand\nlast-write 120"]);
    store.run("status", 0, "a is the primary, with 2 standbys NODE ROLE STATE RECEIVED APPLIED LAG a primary");
    store.run("status", 0, "b standby streams from a, async 9 8");
    store.set("a", "off 10");
    store.run("status", 7, "DATA AGE");
    store.run("status", 7, "c standby replication stopped 3 2 min");
    store.run("status", 7, "the replication on c is stopped (\"by hand\")");
}
