//! `--format sh` with stub programs: the script runs as it is, and leaves exactly the commands that the engine's order
//! asks for: `when`, `done`, change, `done` again, `verify`, the final checks; no change twice, nothing after a failure.

use crate::ui::fixture::*;
use hawiz::ui::Style;
use hawiz::ui::plan::{PlanFormat, render};
use hawiz_core::plan::*;
use hawiz_core::shell::{ShellCommand as Sh, Stdin, StdinPart, Value, Word, WordPart};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// A directory with stubs on PATH that write down what they were called with.
struct StubDir(PathBuf);

impl StubDir {
    fn new(name: &str) -> StubDir {
        let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("script-{name}"));
        let _ = std::fs::remove_dir_all(&dir);
        std::fs::create_dir_all(dir.join("bin")).expect("the target directory can be written");
        let stubs = StubDir(dir);
        // `svc up X` makes X so, `svc is X` asks; `fails X` leaves a mark that makes the next `start_step` fail.
        stubs.add_stub("svc", r#"case $1 in is) [ -e "$W/is-$2" ] ;; up) if [ -e "$W/fails-$2" ]; then rm "$W/fails-$2"; exit 9; fi; : >"$W/is-$2" ;; esac"#);
        stubs.add_stub("say", r#"printf '%s\n' "$*""#);
        stubs.add_stub("eat", r#"cat >"$W/eaten""#);
        stubs.add_stub("sleep", ":");
        stubs
    }
    fn add_stub(&self, name: &str, body: &str) {
        use std::os::unix::fs::PermissionsExt;
        let path = self.0.join("bin").join(name);
        let text = format!("#!/bin/sh\nprintf '%s\\n' \"{name} $*\" >>\"$W/trace\"\n{body}\n");
        std::fs::write(&path, text).expect("the target directory can be written");
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).expect("it is ours");
    }
    fn set_mark(&self, name: &str) {
        std::fs::write(self.0.join(name), "").expect("the target directory can be written");
    }
    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.join(name)).unwrap_or_default()
    }
    fn run(&self, shell: &[&str], plan: &Plan, set: &[(&str, &str)]) -> Output {
        let script = render(plan, None, PlanFormat::Sh, &Style::plain(80, false));
        let file = self.0.join("script");
        std::fs::write(&file, script).expect("the target directory can be written");
        let _ = std::fs::remove_file(self.0.join("trace"));
        let path = format!("{}:{}", self.0.join("bin").display(), std::env::var("PATH").unwrap_or_default());
        Command::new(shell[0])
            .args(&shell[1..])
            .arg(&file)
            .env("W", &self.0)
            .env("PATH", path)
            .envs(set.iter().copied())
            .output()
            .expect("the shell was found before")
    }
}

/// The shells of this machine; `sh` is always there.
fn shells() -> Vec<Vec<&'static str>> {
    let all: [&[&str]; 5] = [&["sh"], &["dash"], &["bash", "--posix"], &["busybox", "sh"], &["mksh"]];
    let there =
        |s: &&[&str]| Command::new(s[0]).args(&s[1..]).args(["-c", ":"]).output().is_ok_and(|o| o.status.success());
    all.into_iter().filter(there).map(<[&str]>::to_vec).collect()
}

fn start_step(unit: &str) -> Step {
    let what = change(&format!("svc is {unit}"), &format!("svc up {unit}"), undo(&format!("svc down {unit}")));
    step("n", "p/s/up", Some(("unit", unit)), &format!("Start {unit}"), what)
}

fn verify(step: &mut Step, text: &str) {
    if let StepKind::Change(c) = &mut step.what {
        c.verify.push(look(text));
    }
}

#[test]
fn the_script_leaves_the_commands_of_a_run_in_their_order() {
    let mut domain = step("n", "p/s/domain", None, "Which domain?", check("n", look("say cluster.com other words")));
    domain.capture = vec![("domain".into(), "domain".into()), ("rest".into(), "rest".into())];
    let mut zones = start_step("named");
    zones.title = Word(vec![WordPart::Text("Publish ".into()), WordPart::Name("domain".into())]);
    let mut when = look("say when \"$domain\"");
    when.command.wants = vec![want("domain", "p/s/domain")];
    zones.when = Some(when);
    verify(&mut zones, "say verify");
    let mut never = start_step("never");
    never.when = Some(look("false"));
    let mut secret = step("n", "p/s/secret", None, "It's fed", change("false", "eat", undo("")));
    if let StepKind::Change(c) = &mut secret.what {
        c.done = None;
        let parts = vec![
            StdinPart::Text("-user=100% \\n'x'\npassword=".into()),
            StdinPart::Secret("pw".into()),
            StdinPart::Text("\ndomain=".into()),
            StdinPart::Name("domain".into()),
        ];
        c.run = Sh { stdin: Some(Stdin(parts)), wants: vec![want("domain", "p/s/domain")], ..Sh::new("eat") };
    }
    let mut bound = step("n", "p/s/bound", None, "Bound", change("false", "x", undo("")));
    if let StepKind::Change(c) = &mut bound.what {
        c.done = None;
        c.exits = vec![0, 3];
        c.run = Sh {
            binds: vec![("v".into(), Value::new(b"it's \xff\n$(x)".to_vec()).into())],
            functions: ["f".into()].into(),
            ..Sh::new("f \"$v\"; exit 3")
        };
    }
    let mut plan = bare(vec![stage(
        "p/s",
        "All; of $it",
        Some("Me"),
        Gate::Ask,
        vec![start_step("pg"), start_step("pg"), domain, zones, never, secret, bound],
    )]);
    plan.functions = vec![("f".into(), "say \"$HOME_OF\" >/dev/null\nprintf %s \"$1\" >\"$W/bound\"".into())];
    plan.env = vec![("HOME_OF".into(), "x y".into())];
    plan.secrets = vec![SecretSpec { value: None, name: "pw".into(), prompt: String::new(), argv: None }];

    for shell in shells() {
        let stubs = StubDir::new("order");
        let out = stubs.run(&shell, &plan, &[("pw", "s3cret%s")]);
        let err = String::from_utf8_lossy(&out.stderr).into_owned();
        assert!(out.status.success(), "{shell:?}: {err}");
        let want = [
            "svc is pg",
            "svc up pg",
            "svc is pg",
            "svc is pg",
            "say cluster.com other words",
            "say when cluster.com",
            "svc is named",
            "svc up named",
            "svc is named",
            "say verify",
            "eat ",
            "say x y",
            "svc is pg",
            "svc is pg",
            "svc is named",
            "say verify",
        ];
        assert_eq!(stubs.read("trace").lines().collect::<Vec<_>>(), want, "{shell:?}");
        assert_eq!(stubs.read("eaten"), "-user=100% \\n'x'\npassword=s3cret%s\ndomain=cluster.com", "{shell:?}");
        assert_eq!(std::fs::read(stubs.0.join("bound")).expect("it was written"), b"it's \xff\n$(x)", "{shell:?}");
        assert!(err.contains("learnt: rest='other words'\n") && err.ends_with("Done.\n"), "{shell:?}: {err}");

        let refused = stubs.run(&shell, &plan, &[]);
        assert!(
            !refused.status.success() && stubs.read("trace").is_empty(),
            "{shell:?}: without its secret nothing runs"
        );
    }
}

#[test]
fn the_script_stops_at_the_first_required_failure() {
    for shell in shells() {
        let no = step("n", "p/s/no", None, "Is it ready?", check("n", look("svc is ready")));
        let plan = bare(vec![stage("p/s", "S", None, Gate::Open, vec![no, start_step("pg")])]);
        let stubs = StubDir::new("stop");
        let out = stubs.run(&shell, &plan, &[]);
        assert_eq!((out.status.code(), stubs.read("trace").as_str()), (Some(4), "svc is ready\n"), "{shell:?}");

        // -e holds inside a step: what comes after a failing command is not run.
        let inner = step("n", "p/s/e", None, "Inner", change("svc is x", "say one; false; say two", undo("")));
        let plan = bare(vec![stage("p/s", "S", None, Gate::Open, vec![start_step("pg"), inner, start_step("named")])]);
        let stubs = StubDir::new("stop");
        let out = stubs.run(&shell, &plan, &[]);
        let want = "svc is pg\nsvc up pg\nsvc is pg\nsvc is x\nsay one\n";
        assert_eq!((out.status.code(), stubs.read("trace").as_str()), (Some(6), want), "{shell:?}");
    }
}

#[test]
fn the_script_goes_on_after_an_optional_failure_and_tries_again_where_it_may() {
    for shell in shells() {
        let mut no = step("n", "p/s/no", None, "Optional", check("n", look("svc is ready")));
        no.on_failure = OnFailure::Continue;
        no.capture = vec![("seen".into(), "seen".into())];
        let mut wants = step("n", "p/s/wants", None, "Needs it", check("n", look("say \"$seen\"")));
        if let StepKind::Check(c) = &mut wants.what {
            c.looks[0].1.command.wants = vec![want("seen", "p/s/no")];
        }
        let mut pg = start_step("pg");
        pg.tries = 2;
        let plan = bare(vec![stage("p/s", "S", None, Gate::Open, vec![no, wants, pg])]);
        let stubs = StubDir::new("optional");
        stubs.set_mark("fails-pg");
        let out = stubs.run(&shell, &plan, &[]);
        let want = "svc is ready\nsvc is pg\nsvc up pg\nsleep 3\nsvc is pg\nsvc up pg\nsvc is pg\nsvc is pg\n";
        assert_eq!((out.status.code(), stubs.read("trace").as_str()), (Some(8), want), "{shell:?}");
    }
}

#[test]
fn a_second_try_does_not_pass_over_a_failed_verification() {
    let mut pg = start_step("pg");
    verify(&mut pg, "false");
    (pg.tries, pg.within) = (2, std::time::Duration::ZERO);
    let plan = bare(vec![stage("p/s", "S", None, Gate::Open, vec![pg, start_step("named")])]);
    let stubs = StubDir::new("verification");
    assert_eq!(stubs.run(&["sh"], &plan, &[]).status.code(), Some(6));
    assert_eq!(stubs.read("trace").matches("svc up").count(), 1);
}

#[test]
fn checks_are_interpreted_as_by_the_engine() {
    let reads = |reading, not, code: i32| {
        let look = Look { reading, not, ..look(&format!("exit {code}")) };
        let want = match look.read(Some(code)) {
            LookAnswer::Yes => Some(0),
            _ => Some(4),
        };
        let plan =
            bare(vec![stage("p/s", "S", None, Gate::Open, vec![step("n", "p/s/c", None, "C", check("n", look))])]);
        (plan, want)
    };
    let stubs = StubDir::new("reads");
    for reading in [ExitMeaning::Script, ExitMeaning::Catalog] {
        for not in [false, true] {
            for code in [0, 1, 2, 3, 4, 125, 126, 127, 130] {
                let (plan, want) = reads(reading, not, code);
                assert_eq!(stubs.run(&["sh"], &plan, &[]).status.code(), want, "{reading:?} not={not} {code}");
            }
        }
    }
}

#[test]
fn a_part_runs_only_where_it_is_asked_for() {
    let mut first = step("a", "p/s/who", None, "Who?", check("a", look("say node-a")));
    first.capture = vec![("who".into(), "who".into())];
    let mut then = start_step("pg");
    then.place = Location::Node("b".into());
    if let StepKind::Change(c) = &mut then.what {
        c.run = Sh { wants: vec![want("who", "p/s/who")], ..Sh::new("svc up pg; say \"$who\"") };
    }
    let plan = bare(vec![stage("p/s", "S", None, Gate::Open, vec![first, then])]);
    let stubs = StubDir::new("parts");
    assert!(stubs.run(&["sh"], &plan, &[]).status.success());
    assert_eq!(stubs.read("trace"), "", "without hawiz_part nothing runs");
    assert!(stubs.run(&["sh"], &plan, &[("hawiz_part", "1")]).status.success());
    assert_eq!(stubs.read("trace"), "say node-a\n");
    assert!(!stubs.run(&["sh"], &plan, &[("hawiz_part", "2")]).status.success(), "it needs what part 1 learnt");
    assert_eq!(stubs.read("trace"), "");
    assert!(stubs.run(&["sh"], &plan, &[("hawiz_part", "2"), ("who", "node-a")]).status.success());
    assert_eq!(stubs.read("trace"), "svc is pg\nsvc up pg\nsay node-a\nsvc is pg\nsvc is pg\n");
}

/// A check that is true on the first node and not on the second, and a change after it.
fn guarded(true_on: TrueOn) -> Plan {
    let mut guard = step("a", "p/s/room", None, "Is there room?", check("a", look("true")));
    if let StepKind::Check(c) = &mut guard.what {
        c.looks.push((Location::Node("b".into()), look("false")));
        c.true_on = true_on;
    }
    let mut then = start_step("pg");
    then.place = Location::Node("c".into());
    bare(vec![stage("p/s", "S", None, Gate::Open, vec![guard, then])])
}

#[test]
fn a_check_on_several_nodes_stops_where_one_of_them_refuses_alone() {
    let ready = "=== S\n-- Is there room?\n   here: yes\nDone.\n";
    let refused = |here: &str, wanted: &str| {
        format!(
            "-- Is there room?\n   here: {here}\n   failed: it must be {wanted} on each node\n\
             Not ready; nothing was changed by this part.\n"
        )
    };
    for (true_on, first, second) in [
        (TrueOn::All, (Some(0), ready.to_string()), (Some(4), refused("no", "yes"))),
        (
            TrueOn::None,
            (Some(4), format!("=== S\n{}", refused("yes", "no"))),
            (Some(0), "-- Is there room?\n   here: no\nDone.\n".to_string()),
        ),
        (TrueOn::One, (Some(0), ready.to_string()), (Some(0), "-- Is there room?\n   here: no\nDone.\n".to_string())),
    ] {
        for shell in shells() {
            let stubs = StubDir::new("guard");
            let part = |n| {
                let out = stubs.run(&shell, &guarded(true_on), &[("hawiz_part", n)]);
                (out.status.code(), String::from_utf8_lossy(&out.stderr).into_owned())
            };
            assert_eq!((part("1"), part("2")), (first.clone(), second.clone()), "{shell:?} {true_on:?}");
        }
    }
}

#[test]
fn a_stage_that_goes_on_elsewhere_asks_whether_it_is_still_to_be_done() {
    let mut there = start_step("named");
    there.place = Location::Node("b".into());
    let mut plan = bare(vec![stage("p/s", "S", None, Gate::Open, vec![start_step("pg"), there])]);
    plan.stages[0].done = Some(look("svc is done"));
    plan.stages[0].when_on = Some(Location::Node("n".into()));
    let stubs = StubDir::new("continued");
    let part = |set: &[(&str, &str)]| {
        let out = stubs.run(&["sh"], &plan, set);
        (out.status.code(), String::from_utf8_lossy(&out.stderr).into_owned(), stubs.read("trace"))
    };
    let (code, said, _) = part(&[("hawiz_part", "1")]);
    assert_eq!((code, said.contains("   learnt: hawiz_stage_1=yes\n")), (Some(0), true), "{said}");
    let (code, said, trace) = part(&[("hawiz_part", "2")]);
    assert!(code != Some(0) && said.contains("yes or no: is stage 1 still to be done"), "{said}");
    assert_eq!(trace, "");
    let (code, said, trace) = part(&[("hawiz_part", "2"), ("hawiz_stage_1", "y")]);
    assert_eq!((code, said.as_str(), trace.as_str()), (Some(2), "yes or no, not: y\n", ""));
    assert_eq!(part(&[("hawiz_part", "2"), ("hawiz_stage_1", "no")]), (Some(0), "Done.\n".into(), "".into()));
    let (code, _, trace) = part(&[("hawiz_part", "2"), ("hawiz_stage_1", "yes")]);
    assert_eq!((code, trace.as_str()), (Some(0), "svc is named\nsvc up named\nsvc is named\nsvc is named\n"));

    stubs.set_mark("is-done");
    let (code, said, _) = part(&[("hawiz_part", "1")]);
    assert_eq!((code, said.contains("   learnt: hawiz_stage_1=no\n")), (Some(0), true), "{said}");
}

#[test]
fn a_stage_whose_condition_is_false_is_left_out() {
    let mut plan = bare(vec![
        stage("p/s", "S", None, Gate::Open, vec![start_step("pg")]),
        stage("p/t", "T", None, Gate::Open, vec![start_step("named")]),
    ]);
    plan.stages[0].when = Some(look("svc is wanted"));
    plan.stages[0].when_on = Some(Location::Node("n".into()));
    let stubs = StubDir::new("when");
    let out = stubs.run(&["sh"], &plan, &[]);
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    assert_eq!(stubs.read("trace"), "svc is wanted\nsvc is named\nsvc up named\nsvc is named\nsvc is named\n");
}

#[test]
fn a_stage_that_is_so_already_is_left_out() {
    let mut plan = bare(vec![
        stage("p/s", "S", None, Gate::Open, vec![start_step("pg")]),
        stage("p/t", "T", None, Gate::Open, vec![start_step("named")]),
    ]);
    for stage in &mut plan.stages {
        stage.done = Some(look("svc is pg"));
        stage.when_on = Some(Location::Node("n".into()));
    }
    let stubs = StubDir::new("done");
    let out = stubs.run(&["sh"], &plan, &[]);
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    // Not so before the first stage, so before the second.
    assert_eq!(stubs.read("trace"), "svc is pg\nsvc is pg\nsvc up pg\nsvc is pg\nsvc is pg\nsvc is pg\n");
}

/// Two nodes tell their keys, one of them is found to lead, and a third step wants what both told and what the site says.
fn plan_with_captures() -> Plan {
    let both = |what: &mut StepKind, text: &str| {
        let StepKind::Check(check) = what else { unreachable!("made by `check`") };
        check.looks = ["xcatmn1", "xcatmn2"].map(|n| (Location::Node(n.into()), look(text))).to_vec();
    };
    let mut told = step("xcatmn1", "p/s/key", None, "Its key", check("xcatmn1", look("")));
    both(&mut told.what, "say rsa key-of-$(hostname)");
    told.capture = vec![("kind".into(), "kind@xcatmn1".into()), ("key".into(), "key@xcatmn1".into())];
    let mut found = step("xcatmn1", "p/s/leads", None, "Who leads?", check("xcatmn1", look("")));
    both(&mut found.what, "svc is leader");
    if let StepKind::Check(c) = &mut found.what {
        (c.true_on, c.role) = (TrueOn::One, Some("leader".into()));
    }
    let mut used = step("here", "p/s/use", None, "Use it", change("false", "", Undo::None("".into())));
    used.place = Location::Here;
    let want = |var: &str, key: &str| hawiz_core::shell::RuntimeVar {
        var: var.into(),
        key: key.into(),
        from: "p/s/leads".into(),
    };
    if let StepKind::Change(c) = &mut used.what {
        c.done = None;
        c.run = Sh {
            wants: vec![
                want("other_key", "key@xcatmn1"),
                want("leader_key", "leader.key"),
                want("leader_disk", "leader.disk"),
                want("leader_home", "leader.home"),
                want("all_key", "all.key"),
            ],
            ..Sh::new("say \"$other_key; $leader_key; $leader_disk; $leader_home; $all_key\"")
        };
    }
    let mut plan = bare(vec![stage("p/s", "S", None, Gate::Open, vec![told, found, used])]);
    for (node, disk) in plan.nodes.iter_mut().zip(["sd a", "sdb"]) {
        node.vars = vec![("disk".into(), Value::from(disk)), ("home".into(), Value::from("/var/lib/one"))];
    }
    plan
}

#[test]
fn what_the_site_knows_of_a_found_node_is_not_asked_of_whoever_runs_the_script() {
    let plan = plan_with_captures();
    let known = [("leader", "xcatmn2"), ("key_xcatmn1", "one"), ("key_xcatmn2", "two"), ("hawiz_part", "5")];
    let said = "say one; two; sdb; /var/lib/one; xcatmn1 one\nxcatmn2 two\n";
    for shell in shells() {
        let stubs = StubDir::new("known");
        let out = stubs.run(&shell, &plan, &known);
        assert!(out.status.success(), "{shell:?}: {}", String::from_utf8_lossy(&out.stderr));
        assert_eq!(stubs.read("trace"), said, "{shell:?}");
    }
    let stubs = StubDir::new("known");
    let out = stubs.run(&["sh"], &plan, &[&known[..1], &known[2..]].concat());
    assert!(!out.status.success());
    assert!(String::from_utf8_lossy(&out.stderr).contains("key_xcatmn1"), "what is missing is named");
    assert_eq!(stubs.read("trace"), "");
}

#[test]
fn a_checklist_gives_what_was_written_down_to_the_commands_that_want_it() {
    let md = String::from_utf8(render(
        &plan_with_captures(),
        None,
        PlanFormat::Md,
        &Style { verbose: 1, ..Style::plain(80, false) },
    ))
    .expect("text");
    assert!(md.contains("  `$key_xcatmn2` = ____________________ (from its first line on xcatmn2)\n"), "{md}");
    let (_, block) = md.rsplit_once("```sh\n").expect("the last command");
    let (block, _) = block.split_once("\n  ```").expect("it ends");
    let stubs = StubDir::new("paper");
    let written = "leader=xcatmn1 key_xcatmn1=one key_xcatmn2=two";
    let path = format!("{}:{}", stubs.0.join("bin").display(), std::env::var("PATH").unwrap_or_default());
    let mut sh = Command::new("sh");
    sh.args(["-euc", &format!("{written}\n{block}")]).env("W", &stubs.0).env("PATH", path);
    let out = sh.output().expect("there is sh");
    assert!(out.status.success(), "{block}\n{}", String::from_utf8_lossy(&out.stderr));
    assert_eq!(stubs.read("trace"), "say one; one; sd a; /var/lib/one; xcatmn1 one\nxcatmn2 two\n");
}

#[test]
fn a_block_of_a_checklist_ends_as_its_check_is_read() {
    for (reading, code, wanted) in [
        (ExitMeaning::Script, 0, 0),
        (ExitMeaning::Script, 3, 3),
        (ExitMeaning::Catalog, 0, 0),
        (ExitMeaning::Catalog, 1, 1),
        (ExitMeaning::Catalog, 3, 0),
        (ExitMeaning::Catalog, 4, 4),
        (ExitMeaning::Catalog, 126, 126),
    ] {
        // What fails in the middle counts, and the shell that the block is typed into lives on.
        let look = Look { reading, ..look(&format!("f() {{ return {code}; }}\nf\ntrue")) };
        let step = step("n", "p/s/c", None, "C", check("n", look));
        let plan = bare(vec![stage("p/s", "S", None, Gate::Open, vec![step])]);
        let md =
            String::from_utf8(render(&plan, None, PlanFormat::Md, &Style { verbose: 1, ..Style::plain(80, false) }))
                .expect("text");
        let (_, block) = md.rsplit_once("```sh\n").expect("the only command");
        let (block, _) = block.split_once("\n  ```").expect("it ends");
        for shell in shells() {
            let out = Command::new(shell[0]).args(&shell[1..]).args(["-c", &format!("{block}\necho $?")]).output();
            let out = out.expect("it was found before");
            assert_eq!(String::from_utf8_lossy(&out.stdout), format!("{wanted}\n"), "{shell:?} {reading:?} {code}");
        }
    }
}

#[test]
fn the_script_prints_the_commands_byte_for_byte() {
    let plan = plan();
    let script = render(&plan, None, PlanFormat::Sh, &Style::plain(20, true));
    let has = |needle: &[u8]| script.windows(needle.len()).any(|w| w == needle);
    for step in plan.steps() {
        match &step.what {
            StepKind::Change(c) => assert!(has(&c.run.source()), "{}", step.id),
            StepKind::Check(c) => c.looks.iter().for_each(|(_, l)| assert!(has(&l.command.source()), "{}", step.id)),
            StepKind::Manual(m) => assert!(has(m.text.render().as_bytes())),
        }
    }
    testkit::golden("ui/plan.sh", &String::from_utf8_lossy(&script));
}
