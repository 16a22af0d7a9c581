//! What you saw is what ran: the dry run's text pasted into `sh` leaves the trace of the real run, and nothing that is
//! typed makes a dry run change anything.
//!
//! `HAWIZ_CAMPAIGN=1` makes it longer; the seed is printed.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;
use testkit::pty::type_answers;
use testkit::{Rng, TestCluster, campaign, failover, in_parallel, one_node, step};

const ODD: &[u8] = b" two  spaces, 'single', \"double\", $HOME `id` \\ back * ?\n second line \t\xff\xfe%s {x} ";

/// Writes the value down byte for byte, by argument and by standard input.
fn record_value_steps() -> String {
    let writes = "name = \"Writes {v}\"\nrun.sh = '''\nprintf '%s\\n' \"$v\" >>\"$w/$node/trace\"\nprintf %s \"$v\" >\"$w/$node/value\"\n'''\n\
                  done.sh = 'test \"$(cat \"$w/$node/value\" 2>/dev/null; echo x)\" = \"$(printf %s \"$v\"; echo x)\"'\nundo.none = \"nothing\"\n";
    let reads =
        "name = \"Reads\"\nrun.sh = 'cat >>\"$w/$node/trace\"'\nstdin = \"-{v}-\\n\"\nundo.none = \"nothing\"\n";
    one_node(&[&step("First", ""), writes, reads, "name = \"is written\"\ncheck.sh = 'test -s \"$w/$node/value\"'"])
}

fn with_value(args: &[&str]) -> Vec<OsString> {
    let mut all: Vec<OsString> = args.iter().map(OsString::from).collect();
    all.push("--set".into());
    all.push(OsString::from_vec([b"v=", ODD].concat()));
    all
}

/// Pastes a script, part by part, with the values it asks for and those that earlier parts have learnt.
fn run_pasted(cluster: &TestCluster, script: &[u8], values: &[(&str, &str)]) {
    let mut values: BTreeMap<String, String> = values.iter().map(|(n, v)| (n.to_string(), v.to_string())).collect();
    std::fs::write(cluster.dir.join("pasted.sh"), script).expect("the folder is ours");
    let text = String::from_utf8_lossy(script).into_owned();
    let parts = (1..).take_while(|n| text.contains(&format!("\"${{hawiz_part-}}\" = {n} ]"))).count().max(1);
    for part in 1..=parts {
        let mut sh = Command::new("sh");
        sh.arg(cluster.dir.join("pasted.sh")).env_clear().envs(cluster.environment()).envs(&values);
        let out = sh.env("hawiz_part", part.to_string()).stdin(Stdio::null()).output().expect("sh");
        let said = String::from_utf8_lossy(&out.stderr);
        assert!(out.status.success(), "part {part} of {parts}: {said}");
        let learnt = said.lines().filter_map(|l| l.trim().strip_prefix("learnt: ")?.split_once('='));
        // As a shell reads it.
        let read = |word: &str| {
            let said = Command::new("sh").args(["-c", &format!("printf %s {word}")]).output().expect("sh");
            String::from_utf8(said.stdout).expect("text")
        };
        values.extend(learnt.map(|(name, value)| (name.to_string(), read(value))));
    }
}

#[test]
fn the_dry_run_pasted_into_sh_leaves_the_trace_of_the_real_run() {
    let cluster = TestCluster::new(&record_value_steps());
    cluster.write_one_node_site();
    let real = cluster
        .command(&with_value(&["activate", "--on", "a", "--yes"]))
        .output()
        .expect("hawiz was built for this test");
    assert!(real.status.success(), "{}", String::from_utf8_lossy(&real.stderr));
    let wanted = cluster.snapshot("w");
    let value = std::fs::read(cluster.dir.join("w/a/value")).expect("the step wrote it");
    assert_eq!(value, ODD, "{}", String::from_utf8_lossy(&value));
    for args in [
        &["activate", "--on", "a", "--dryrun", "--format", "sh"][..],
        &["plan", "activate", "--on", "a", "--format", "sh"],
    ] {
        cluster.reset();
        let text = cluster.command(&with_value(args)).output().expect("hawiz was built for this test");
        assert!(text.status.success(), "{}", String::from_utf8_lossy(&text.stderr));
        assert!(!cluster.dir.join("state").exists() && !cluster.dir.join("here").exists(), "{args:?} left something");
        run_pasted(&cluster, &text.stdout, &[]);
        assert_eq!(cluster.snapshot("w"), wanted, "{args:?}");
    }
}

#[test]
fn on_two_nodes_the_parts_pasted_in_order_leave_the_same_trace() {
    let cluster = TestCluster::new(&failover());
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    let wanted = cluster.snapshot("w");
    cluster.reset();
    let text = cluster.hawiz(&["activate", "--on", "a", "--dryrun", "--format", "sh"]).exits_with(0);
    run_pasted(&cluster, text.out.as_bytes(), &[]);
    assert_eq!(cluster.snapshot("w"), wanted);
}

/// One of two nodes is found, each tells something, one stage is already done and another is not, and one node is chosen.
const FOUND: &str = r#"format = 1
title = "Who leads"
[inputs]
w = {}
[node-vars]
disk = { default = "/dev/{node}" }
[[activate]]
stage = "Find"
on = "all"
[[activate.step]]
name = "leads"
check.sh = 'test "$node" = b'
true-on = "one"
role = "leader"
[[activate.step]]
name = "tells"
check.sh = 'echo "release-$node more words"'
capture = ["release", "more"]
[[activate]]
stage = "So already"
done.sh = 'test "$leader" = b'
[[activate.step]]
name = "Never here"
run.sh = 'echo never >>"$w/$node/trace"'
undo.none = "nothing"
[[activate.step]]
name = "Never there"
on = "b"
run.sh = 'echo never >>"$w/$node/trace"'
undo.none = "nothing"
[[activate]]
stage = "To be done"
done.sh = 'test -e "$w/b/trace"'
[[activate.step]]
name = "Here"
run.sh = 'echo here >>"$w/$node/trace"'
undo.none = "nothing"
[[activate.step]]
name = "On {leader} at {leader.disk}"
id = "there"
on = "leader"
run.sh = 'echo "$leader_disk $node_release $node_more" >>"$w/$node/trace"'
undo.none = "nothing"
[[activate.step]]
name = "On one"
on = "one of all"
run.sh = 'echo "one: $node" >>"$w/$node/trace"'
undo.none = "nothing"
[[activate.step]]
name = "is there"
on = "all"
check.sh = 'test -s "$w/$node/trace"'
true-on = "majority"
"#;

#[test]
fn what_is_found_on_the_way_reaches_the_same_commands_in_a_run_pasted_and_on_paper() {
    let cluster = TestCluster::new(FOUND);
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    assert_eq!(cluster.trace("a"), ["here", "one: a"]);
    assert_eq!(cluster.trace("b"), ["/dev/b release-b more words"]);
    let wanted = cluster.snapshot("w");

    cluster.reset();
    let script = cluster.hawiz(&["plan", "activate", "--on", "a", "--format", "sh"]).exits_with(0);
    run_pasted(&cluster, script.out.as_bytes(), &[("one_of_a_b", "a")]);
    assert_eq!(cluster.snapshot("w"), wanted);

    cluster.reset();
    let page = cluster.hawiz(&["plan", "activate", "--on", "a", "--format", "md", "-v"]).exits_with(0);
    let sh = |place: &str, script: &str| {
        assert!(["a", "b"].contains(&place), "`{place}` is no node");
        let mut sh = Command::new("sh");
        sh.args(["-c", script]).env_clear().envs(cluster.environment()).stdin(Stdio::null()).output().expect("sh")
    };
    let person =
        testkit::checklist::Person { sh: &sh, by_hand: &|what| panic!("nothing is by hand: {what}"), written: &[] };
    assert_eq!(person.follows(&page.out), ["Here", "On $leader at $leader_disk", "On one"]);
    assert_eq!(cluster.snapshot("w"), wanted);
}

/// Of a found node an operator reads its name and what the site says of it, wherever it is asked for.
#[test]
fn an_operator_is_told_what_is_known_of_a_found_node() {
    let plugs = "[[activate.step]]\nname = \"Plug\"\non = \"leader\"\nmanual = \"Plug {leader.disk} of {leader}, {node.release}\"\n\
                 undo.manual = \"Unplug {leader.disk} of {leader}\"\n[[activate.step]]\nname = \"Fails\"\nrun.sh = \"false\"\n\
                 undo.none = \"nothing\"\n";
    let cluster = TestCluster::new(
        &FOUND.replace("[[activate.step]]\nname = \"On one\"", &format!("{plugs}[[activate.step]]\nname = \"On one\"")),
    );
    let dry = cluster.hawiz(&["activate", "--on", "a", "--dryrun", "-vv"]).exits_with(0);
    let (mut answers, mut seen) = (["y", "y", "u", "y", "y"].iter(), 0);
    let ended = type_answers(&cluster, &["activate", "--on", "a"], Duration::from_secs(30), |screen| {
        let prompts = screen.matches("[?]:").count();
        if prompts == seen {
            return None;
        }
        seen = prompts;
        answers.next().map(|a| format!("{a}\r").into_bytes())
    });
    let said = |text: &str| -> Vec<String> {
        text.lines()
            .filter(|l| l.contains("lug /"))
            .map(|l| l.split("      undoes").next().unwrap().trim().into())
            .collect()
    };
    assert_eq!(said(&dry.out), ["do      Plug /dev/b of b, release-b", "undo    by hand: Unplug /dev/b of b"]);
    let told = [
        "→ b (at present): Plug                by hand: Plug /dev/b of b, release-b",
        "Plug /dev/b of b, release-b",
        "2. b (at present): by hand: Unplug /dev/b of b",
        "Unplug /dev/b of b",
    ];
    assert_eq!((said(&ended.out), ended.code), (told.map(String::from).to_vec(), Some(9)), "{}", ended.out);
}

/// A change that its node will refuse: `w/a` is a folder, and no line can be added to it.
#[test]
fn what_would_be_refused_is_the_same_in_a_dry_run_in_check_and_in_a_run() {
    let line =
        |more: &str| format!("name = \"Line\"\nrun.line-in-file = {{ path = \"{{w}}/a\", line = \"x\" }}\n{more}");
    let cluster = TestCluster::new(&one_node(&[&line(""), &step("Last", "")]));
    cluster.write_one_node_site();
    let go = ["activate", "--on", "a"];
    let with = |more: &[&'static str]| [&go[..], more].concat();
    let why = "`Line` would be refused on a: ";
    for how in [with(&["--dryrun"]), vec!["check", "activate", "--on", "a"], with(&["--yes"])] {
        let ended = cluster.hawiz(&how).exits_with(4);
        let said = ended.out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(said.contains(why) && said.contains("/w/a is no file"), "{how:?}: {}", ended.out);
    }
    assert!(cluster.trace("a").is_empty());
    // What the run goes on without is said beforehand, and refuses nothing.
    cluster.playbook(&one_node(&[&line("on-failure = \"continue\""), &step("Last", "")]));
    cluster.hawiz(&with(&["--dryrun"])).exits_with(0).prints("Would warn:");
    cluster.hawiz(&with(&["--yes"])).exits_with(8).prints(why);
    assert_eq!(cluster.trace("a"), ["last"]);
    // What may be left out is overridden, before anything is changed.
    let cluster = TestCluster::new(&one_node(&[&step("Last", ""), &line("on-failure = \"ask\"")]));
    cluster.write_one_node_site();
    cluster.hawiz(&with(&["--yes", "--override", "activate/go/line=known"])).exits_with(8).prints("overridden: known");
    assert_eq!(cluster.trace("a"), ["last"]);
}

/// An address is no folder and no line: taking it, or naming it, cannot put right what is wrong with a file.
#[test]
fn a_step_about_the_same_address_does_not_excuse_a_file() {
    let names = "name = \"Names\"\nrun.hosts-entry = { address = \"192.0.2.7\", names = [\"never-there\"] }";
    let line = "name = \"Line\"\nrun.line-in-file = { path = \"{w}/a\", line = \"192.0.2.7 here\" }";
    let cluster = TestCluster::new(&one_node(&[names, line]));
    cluster.write_one_node_site();
    cluster.hawiz(&["activate", "--on", "a", "--dryrun"]).exits_with(4).prints("`Line` would be refused on a:");
}

/// Anything an operator might hit: keys of menus, words, Enter, Esc, ^D, ^C, ^Z, arrows, bytes that are no text.
fn keys(rng: &mut Rng) -> Vec<u8> {
    const ALL: [&[u8]; 24] = [
        b"y",
        b"Y",
        b"yes",
        b"n",
        b"q",
        b"d",
        b"v",
        b"?",
        b"r",
        b"u",
        b"s",
        b"e",
        b"a",
        b"b",
        b"\r",
        b"\r",
        b"\n",
        b"\x1b",
        b"\x04",
        b"\x03",
        b"\x1a",
        b"\x1b[A",
        b" ",
        b"\xff\xc3",
    ];
    (0..=rng.below(6)).flat_map(|_| ALL[rng.below(ALL.len() as u64) as usize].to_vec()).collect()
}

#[test]
fn nothing_that_is_typed_makes_a_dry_run_change_anything() {
    let mut rng = Rng::new("keys in a dry run");
    let times = if campaign() { 4_000 } else { 200 };
    let seeds: Vec<u64> = (0..times).map(|_| rng.below(u64::MAX)).collect();
    let made = || {
        let cluster = TestCluster::new(&failover());
        // With a past: state of nodes and of hawiz that must stay as it is.
        cluster.hawiz(&["activate", "--on", "b", "--yes"]).exits_with(0);
        std::fs::remove_file(cluster.dir.join("w/b/active")).expect("it was active");
        cluster.wait_until_idle();
        cluster
    };
    in_parallel(seeds, 4, made, |cluster, seed| {
        let mut rng = Rng::seeded(seed);
        let before = (cluster.snapshot("w"), cluster.snapshot("state"), cluster.snapshot("here"));
        let ended = type_answers(cluster, &["activate", "--on", "a", "--dryrun"], Duration::from_secs(30), |_| {
            // Also before it has drawn anything.
            Some(keys(&mut rng))
        });
        // To its end, or ended by ^C.
        assert!(ended.code == Some(0) || ended.signal == Some(2), "seed {seed}: {ended:?}");
        let after = (cluster.snapshot("w"), cluster.snapshot("state"), cluster.snapshot("here"));
        for (was, is) in [(&before.0, &after.0), (&before.1, &after.1), (&before.2, &after.2)] {
            let changed =
                |(path, content): (&PathBuf, &Vec<u8>)| (was.get(path) != Some(content)).then(|| path.clone());
            assert_eq!(
                is.iter().filter_map(changed).collect::<Vec<PathBuf>>(),
                Vec::<PathBuf>::new(),
                "seed {seed}: changed"
            );
            let gone: Vec<&PathBuf> = was.keys().filter(|path| !is.contains_key(*path)).collect();
            assert!(gone.is_empty(), "seed {seed}: gone: {gone:?}");
        }
    });
}

#[test]
fn after_dry_was_chosen_at_a_gate_nothing_that_is_typed_changes_anything() {
    let mut rng = Rng::new("keys after d");
    let times = if campaign() { 1_000 } else { 40 };
    let seeds: Vec<u64> = (0..times).map(|_| rng.below(u64::MAX)).collect();
    in_parallel(
        seeds,
        4,
        || TestCluster::new(&failover()),
        |cluster, seed| {
            let mut rng = Rng::seeded(seed);
            let before = cluster.snapshot("w");
            let mut chosen = false;
            let ended = type_answers(cluster, &["activate", "--on", "a"], Duration::from_secs(30), |screen| {
                if chosen {
                    return Some(keys(&mut rng));
                }
                if !screen.contains("[y]") {
                    return None;
                }
                chosen = true;
                Some([b"d\r".to_vec(), keys(&mut rng)].concat())
            });
            assert_eq!(ended.code, Some(0), "seed {seed}: {ended:?}");
            assert!(cluster.snapshot("w") == before, "seed {seed}: something changed");
        },
    );
}

#[test]
fn a_part_asks_for_no_value_that_only_a_stage_wants_which_is_left_out() {
    let cluster = TestCluster::new(
        r#"format = 1
title = "Paper"
[inputs]
w = {}
[[activate]]
stage = "Only where there is an old one"
when.sh = 'test -e "$w/a/old"'
[[activate.step]]
name = "Which release?"
check.sh = 'cat "$w/a/old"'
capture = "release"
[[activate.step]]
name = "Tell b"
on = "b"
run.sh = 'echo "$release" >"$w/b/told"'
undo.sh = 'rm "$w/b/told"'
[[activate]]
stage = "Always"
[[activate.step]]
name = "Start b"
on = "b"
run.sh = 'touch "$w/b/started"'
undo.sh = 'rm "$w/b/started"'
"#,
    );
    let script = cluster.hawiz(&["plan", "activate", "--on", "a", "--format", "sh"]).exits_with(0).out;
    cluster.write_file("script", &script);
    let part = |n: &str, stage: &str| {
        let mut sh = std::process::Command::new("sh");
        sh.arg(cluster.dir.join("script")).env("hawiz_part", n).env("hawiz_stage_1", stage);
        sh.output().expect("there is sh")
    };
    assert!(part("1", "").status.success());
    let second = part("2", "no");
    assert!(second.status.success(), "{}", String::from_utf8_lossy(&second.stderr));
    assert!(cluster.dir.join("w/b/started").exists() && !cluster.dir.join("w/b/told").exists());
}

/// Runs a playbook of one node for real and as a printed script. Returns the exit code and the trace, which must be the same.
fn same_in_run_and_script(steps: &[&str]) -> (Option<i32>, Vec<String>) {
    let cluster = TestCluster::new(&testkit::one_node(steps));
    cluster.write_one_node_site();
    let real = (cluster.hawiz(&["activate", "--on", "a", "--yes"]).code, cluster.trace("a"));
    cluster.reset();
    let script = cluster.hawiz(&["plan", "activate", "--on", "a", "--format", "sh"]).exits_with(0);
    cluster.write_file("script", &script.out);
    let out = Command::new("sh").arg(cluster.dir.join("script")).stdin(Stdio::null()).output().expect("sh");
    assert_eq!((out.status.code(), cluster.trace("a")), real, "{steps:?}\n{}", String::from_utf8_lossy(&out.stderr));
    real
}

#[test]
fn the_script_has_the_result_of_a_run_for_these_keys() {
    use testkit::step;
    let (pause, work) = (step("Pause", "temporary = true"), step("Work", "within = '0s'"));
    let script = |text: &str, more: &str| format!("name = 'Own'\nrun.sh = '{text}'\nundo.none = 'a test'\n{more}");
    let check = |text: &str, more: &str| format!("name = 'Check'\ncheck.sh = '{text}'\n{more}");
    let remove = |file: &str, more: &str| script(&format!("rm \"$w/a/{file}\""), more);
    let stuck = pause.replace("rm -f", "false; rm -f");
    let cases: [(&[&str], i32, &[&str]); 9] = [
        (&[&pause, &work], 0, &["pause", "work", "undo-pause"]),
        (&[&pause, &script("false", ""), &work], 6, &["pause", "undo-pause"]),
        (&[&pause, &remove("pause", "reverses = 'go/pause'")], 0, &["pause"]),
        (&[&stuck], 8, &["pause", "undo-pause"]),
        (&[&work, &remove("work", "reverses = 'go/work'")], 0, &["work"]),
        (&[&work, &check("rm \"$w/a/work\"", "")], 6, &["work"]),
        (&[&work, &check("false", "implied-by = 'activate/go/work'")], 0, &["work"]),
        (&[&check("true", "true-on = 'none'"), &work], 4, &[]),
        (
            &[&work, "name = 'Line'\nrun.line-in-file = { path = '/no/such/folder/f', line = 'x' }\nearly = false"],
            6,
            &["work"],
        ),
    ];
    for (steps, code, trace) in cases {
        assert_eq!(same_in_run_and_script(steps), (Some(code), trace.iter().map(|t| t.to_string()).collect()));
    }
    // A guard refuses before the first change.
    let refused = same_in_run_and_script(&[
        &script(": >/dev/null", ""),
        "name = 'Line'\nrun.line-in-file = { path = '/proc', line = 'x' }",
    ]);
    assert_eq!(refused.0, Some(4));
}

#[test]
fn the_parts_of_a_failover_check_early_and_undo_a_temporary_change() {
    use testkit::step;
    let text = format!(
        "format = 1\ntitle = 'T'\n[inputs]\nw = {{}}\n[[deactivate]]\nstage = 'Stop'\n[[deactivate.step]]\n{}\
         [[deactivate.step]]\n{}[[activate]]\nstage = 'Start'\n[[activate.step]]\nname = 'is fit'\n\
         check.sh = 'test ! -e \"$w/b/unfit\"'\n[[activate.step]]\n{}",
        step("Pause", "temporary = true"),
        step("Stop", ""),
        step("Start", ""),
    );
    let cluster = TestCluster::new(&text);
    let script = cluster.hawiz(&["plan", "failover", "--from", "a", "--to", "b", "--format", "sh"]).exits_with(0);
    run_pasted(&cluster, script.out.as_bytes(), &[]);
    assert_eq!(cluster.trace("a"), ["pause", "stop", "undo-pause"]);
    cluster.write_file("w/b/unfit", "");
    let part = |number: &str| {
        Command::new("sh").arg(cluster.dir.join("pasted.sh")).env("hawiz_part", number).output().expect("sh")
    };
    assert_eq!(part("1").status.code(), Some(4), "the first part refuses, before the source stops");
    assert!(String::from_utf8_lossy(&part("3").stderr).ends_with("temporary changes of earlier parts, run part 4.\n"));
}
