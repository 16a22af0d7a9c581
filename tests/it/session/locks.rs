//! The lock between control hosts, and the copy of a run's record: `crates/nodes/src/session/lock.rs`, `replicate.rs` and `takeover.rs` as sentences.

use hawiz_core::node_client::{ClaimStatus, LockResult, NodeClient, Refusal, StartResult, StepProgress};
use hawiz_core::records::claim::Claim;
use hawiz_core::records::system_record::SystemRecord;
use hawiz_journal::journal::RunFiles;
use hawiz_nodes::session::{LeftoverClaim, claim_name};
use rustix::process::{Signal, kill_process};
use std::fs;
use std::path::PathBuf;
use std::time::Duration;
use testkit::test_node::*;
use testkit::wait_for;

/// Where a control host keeps the run.
fn fleet_of_control_host(w: &TestNode, stations: &[&str]) -> hawiz_nodes::session::Fleet {
    let mut fleet = w.fleet();
    fleet.replicate_run(RunFiles::in_dir(&w.dir), &stations.iter().map(|s| s.to_string()).collect::<Vec<_>>());
    fleet
}

fn files(w: &TestNode, file: &str) -> Vec<PathBuf> {
    w.snapshot().into_iter().filter(|p| p.starts_with(w.state()) && p.file_name().is_some_and(|n| n == file)).collect()
}

/// The copies as the node gives them, of the oldest generation first.
fn copied(w: &TestNode) -> Option<(String, Vec<String>)> {
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    let copied = w.fleet().fetch_replicas(&["n".into()], "r").pop().expect("one was asked").expect("a session")?;
    Some((text(copied.plan), copied.journals.into_iter().map(text).collect()))
}

#[test]
fn a_claim_of_who_lost_the_lock_fails_and_says_who_has_it_and_why() {
    for_each_shell(|w| {
        let (mut first, hello) = w.locked();
        let mut second = w.fleet();
        let was = second.break_lock("n", "unlocked by you@there: it's gone, 100% \\c").expect("a session");
        assert!(was.expect("it was held").starts_with("me@here, pid 1, run r, since 2"), "{}", w.shell);
        let why = "the lock was taken over; unlocked by you@there: it's gone, 100% \\c";
        let late = first.start("n", &claim(&hello.boot, "late", 1), &sent("true"));
        assert_eq!(late, StartResult::Refused(Refusal::LockTaken(why.into())), "{}", w.shell);
        assert_eq!(second.lock("n", "other", "m", "you@there, pid 2"), Ok(LockResult::Ours), "{}", w.shell);
        let StartResult::Refused(late) = first.start("n", &claim(&hello.boot, "late", 1), &sent("true")) else {
            panic!("{}: it began", w.shell)
        };
        let late = late.why();
        assert!(late.starts_with(&format!("{why}; it is held by you@there, pid 2, run other, since 2")), "{late}");
        // Looking says so, too; and it gives nothing back that is not its own.
        assert_eq!(first.lock_taken_by("n"), None, "{}", w.shell);
        assert_eq!(first.look("n", &sent("echo a; exit 3"), SOON).expect("a session").code, Some(3), "{}", w.shell);
        assert!(first.lock_taken_by("n").expect("the node has said so").starts_with(why), "{}", w.shell);
        first.unlock("n", "r").expect("a session");
        assert!(second.lock_status("n", None).expect("a session").holder.is_some(), "{}", w.shell);
        assert_eq!(second.lock_taken_by("n"), None, "{}", w.shell);
    });
}

#[test]
fn whoever_meets_a_lock_is_told_for_how_long_its_holder_has_been_silent() {
    for_each_shell(|w| {
        let (mut first, hello) = w.locked();
        first.look("n", &sent("true"), SOON).expect("a session");
        let heard = files(w, "heard").pop().expect("it was heard of");
        let now: u64 = {
            let text = fs::read_to_string("/proc/uptime").expect("Linux has it");
            text.split('.').next().expect("seconds").parse().expect("a number")
        };
        let mut second = w.fleet();
        let mut said = |line: String| {
            fs::write(&heard, line).expect("ours");
            let Ok(LockResult::Held(who)) = second.lock("n", "other", "m", "you") else { panic!("{}", w.shell) };
            who.split_once(", last heartbeat ").expect("it is told").1.to_string()
        };
        let boot = &hello.boot;
        for (ago, words) in [(185, "3 min ago"), (7200, "2 h ago"), (400_000, "4 days ago")] {
            if ago < now {
                assert_eq!(said(format!("{boot} {}\n", now - ago)), words, "{}", w.shell);
            }
        }
        assert_eq!(said("another-boot 5\n".into()), "before this node rebooted", "{}", w.shell);
        // Each step and each check counts; whatever is wrong with the note, nothing else is.
        first.look("n", &sent("true"), SOON).expect("a session");
        assert!(fs::read_to_string(&heard).expect("it is there").starts_with(boot), "{}", w.shell);
        fs::write(&heard, "\n").expect("ours");
        let Ok(LockResult::Held(who)) = w.fleet().lock("n", "other", "m", "you") else { panic!("{}", w.shell) };
        assert!(!who.contains("last heard"), "{}: {who}", w.shell);
    });
}

#[test]
fn whoever_can_keep_no_record_there_still_meets_the_lock_of_another_run() {
    for_each_shell(|w| {
        let (mut first, _) = w.locked();
        // A file stands where its record belongs, as if the disk were full for it.
        fs::write(w.state().join("run.other"), "").expect("the world's own folder");
        let Ok(LockResult::Held(who)) = w.fleet().lock("n", "other", "m", "you@there, pid 2") else {
            panic!("{}: it was let in", w.shell)
        };
        assert!(who.starts_with("me@here, pid 1, run r, since 2"), "{}: {who}", w.shell);
        first.unlock("n", "r").expect("ours");
        let free = w.fleet().lock("n", "other", "m", "you@there, pid 2");
        assert!(matches!(free, Ok(LockResult::Impossible(_))), "{}: {free:?}", w.shell);
    });
}

#[test]
fn whoever_gets_the_lock_is_told_what_stands_in_the_system_records_by_then() {
    for_each_shell(|w| {
        let mut late = w.fleet();
        assert_eq!(late.greet("n").expect("a session").registers, [], "{}", w.shell);
        let (mut first, _) = w.locked();
        let register = SystemRecord { epoch: 3, active: Some("n".into()), ..SystemRecord::new("xcat") };
        first.write_system_record("n", &register).expect("it is ours");
        first.unlock("n", "r").expect("ours");
        assert_eq!(late.lock("n", "other", "m", "you@there"), Ok(LockResult::Ours), "{}", w.shell);
        assert_eq!(late.greet("n").expect("a session").registers, [register], "{}", w.shell);
    });
}

#[test]
fn breaking_a_lock_forbids_what_was_claimed_and_has_not_begun() {
    for_each_shell(|w| {
        let note = w.freeze_supervisors();
        let (mut first, hello) = w.locked();
        let (c, witness) = (claim(&hello.boot, "late", 1), w.dir.join("ran"));
        std::thread::scope(|scope| {
            let started = scope.spawn(|| first.start("n", &c, &sent(format!("echo x >>{}", witness.display()))));
            let leader = wait_for("the leader", || fs::read_to_string(&note).ok());
            let leader = rustix::process::Pid::from_raw(leader.trim().parse().expect("a pid")).expect("not 0");
            let mut second = w.fleet();
            let before = w.snapshot();
            let open = vec![LeftoverClaim { name: claim_name("n", &c), status: None }];
            assert_eq!(second.lock_status("n", None).expect("a session").claims, open, "{}", w.shell);
            assert_eq!(w.snapshot(), before, "{}: looking made something", w.shell);
            second.break_lock("n", "gone").expect("a session").expect("it was held");
            let never = vec![LeftoverClaim { name: claim_name("n", &c), status: Some(ClaimStatus::Never) }];
            assert_eq!(second.lock_status("n", Some("r")).expect("a session").claims, never, "{}", w.shell);
            kill_process(leader, Signal::CONT).expect("it is ours");
            let started = started.join().expect("no panic");
            assert_eq!(
                started,
                StartResult::Refused(Refusal::LockTaken("the lock was taken over; gone".into())),
                "{}",
                w.shell
            );
            assert_eq!(second.claim_status("n", &c), Ok(ClaimStatus::Never), "{}", w.shell);
        });
        assert!(!witness.exists(), "{}", w.shell);
    });
}

#[test]
fn what_runs_still_is_told_and_can_be_ended_after_the_lock_was_broken() {
    for_each_shell(|w| {
        let (mut first, hello) = w.locked();
        let (done, runs) = (claim(&hello.boot, "done", 1), claim(&hello.boot, "runs", 1));
        assert_eq!(run(&mut first, &done, &sent("exit 4")).end, StepProgress::Done(4), "{}", w.shell);
        assert_eq!(first.start("n", &runs, &sent("sleep 300")), StartResult::Running, "{}", w.shell);
        let mut second = w.fleet();
        let mut wanted = vec![
            LeftoverClaim { name: claim_name("n", &done), status: Some(ClaimStatus::Done(4)) },
            LeftoverClaim { name: claim_name("n", &runs), status: Some(ClaimStatus::Running) },
        ];
        wanted.sort_by(|a, b| a.name.cmp(&b.name));
        assert_eq!(second.lock_status("n", None).expect("a session").claims, wanted, "{}", w.shell);
        second.break_lock("n", "gone").expect("a session").expect("it was held");
        let after = second.lock_status("n", Some("r")).expect("a session");
        assert_eq!((after.holder, after.claims), (None, wanted), "{}", w.shell);
        let ended = second.end_claim("n", "r", &claim_name("n", &runs), Duration::from_secs(5));
        assert_eq!(ended, Ok(ClaimStatus::Done(143)), "{}", w.shell);
        assert_eq!(
            second.end_claim("n", "r", &claim_name("n", &done), Duration::ZERO),
            Ok(ClaimStatus::Done(4)),
            "{}",
            w.shell
        );
    });
}

#[test]
fn a_run_is_let_in_by_what_its_record_knows_of_the_control_hosts_before() {
    for_each_shell(|w| {
        let mut first = fleet_of_control_host(w, &["m"]);
        assert_eq!(first.lock("n", "r", "m", "me@here, pid 1"), Ok(LockResult::Ours), "{}", w.shell);
        // Held by the first control host, another does not take it over, though the run is the same; the control host itself does.
        let mut second = fleet_of_control_host(w, &["m", "second"]);
        let Ok(LockResult::Taken(who)) = second.lock("n", "r", "m", "you@there") else { panic!("{}", w.shell) };
        assert!(who.starts_with("it is held by me@here, pid 1, run r, since 2"), "{who}");
        assert_eq!(
            fleet_of_control_host(w, &["m"]).lock("n", "r", "m", "me@here, pid 2"),
            Ok(LockResult::Ours),
            "{}",
            w.shell
        );
        second.break_lock("n", "unlocked by you: gone").expect("a session").expect("it was held");
        assert_eq!(second.lock("n", "r", "m", "you@there, pid 3"), Ok(LockResult::Ours), "{}", w.shell);
        second.unlock("n", "r").expect("ours");
        // Whoever does not know of the second control host comes too late.
        for late in [&["m"][..], &["m", "third"]] {
            let Ok(LockResult::Taken(who)) = fleet_of_control_host(w, late).lock("n", "r", "m", "late") else {
                panic!("{}", w.shell)
            };
            assert!(who.starts_with("it went on with you@there, pid 3, run r, since 2"), "{who}");
            assert!(who.ends_with("; unlocked by you: gone"), "{who}");
            assert!(!w.state().join("lock").exists(), "{}", w.shell);
        }
        let mut fourth = fleet_of_control_host(w, &["m", "second", "fourth"]);
        assert_eq!(fourth.lock("n", "r", "m", "new"), Ok(LockResult::Ours), "{}", w.shell);
        // Another run has nothing to do with that.
        fourth.unlock("n", "r").expect("ours");
        assert_eq!(
            fleet_of_control_host(w, &["m2"]).lock("n", "r2", "m2", "other"),
            Ok(LockResult::Ours),
            "{}",
            w.shell
        );
    });
}

#[test]
fn an_attempt_that_the_node_knows_is_never_made_again_in_a_later_generation() {
    for_each_shell(|w| {
        let (mut first, hello) = w.locked();
        let (c, witness) = (claim(&hello.boot, "count", 1), w.dir.join("ran"));
        let text = sent(format!("echo x >>{}", witness.display()));
        assert_eq!(run(&mut first, &c, &text).end, StepProgress::Done(0), "{}", w.shell);
        let mut second = w.fleet();
        assert_eq!(second.lock("n", "r", "m", "you"), Ok(LockResult::Ours), "{}", w.shell);
        assert!(matches!(second.start("n", &c, &text), StartResult::Lost(_)), "{}", w.shell);
        assert_eq!(second.claim_status("n", &c), Ok(ClaimStatus::Done(0)), "{}", w.shell);
        assert_eq!(fs::read_to_string(&witness).expect("it ran"), "x\n", "{}", w.shell);
    });
}

#[test]
fn the_copy_goes_with_what_is_sent_and_arrives_byte_for_byte() {
    for_each_shell(|w| {
        let odd = "{\"n\":1,\"t\":\"it's \\\\n 100% $x `y` ü\"}\n";
        fs::write(w.dir.join("plan.json"), "{\"plan\":\"it's ü\\\\n\"}").expect("ours");
        fs::write(w.dir.join("journal.jsonl"), odd).expect("ours");
        let mut first = fleet_of_control_host(w, &["m"]);
        let boot = first.greet("n").expect("the shell starts").boot;
        assert_eq!(first.lock("n", "r", "m", "me"), Ok(LockResult::Ours), "{}", w.shell);
        assert_eq!(copied(w), None, "{}", w.shell);
        assert_eq!(run(&mut first, &claim(&boot, "one", 1), &sent("exit 0")).end, StepProgress::Done(0), "{}", w.shell);
        let plan = "{\"plan\":\"it's ü\\\\n\"}".to_string();
        assert_eq!(copied(w), Some((plan.clone(), vec![format!("\n{odd}")])), "{}", w.shell);
        // What came since, and only that; half a line is left for the next time.
        fs::write(w.dir.join("journal.jsonl"), format!("{odd}two\nthr")).expect("ours");
        first.syslog("n", "one is done");
        let copy = wait_for("the copy", || copied(w).filter(|c| c.1[0].ends_with("two\n")));
        assert_eq!(copy.1, [format!("\n{odd}\ntwo\n")], "{}", w.shell);
        fs::write(w.dir.join("journal.jsonl"), format!("{odd}two\nthree\nthe end\n")).expect("ours");
        fs::write(w.dir.join("plan.json"), "another").expect("ours");
        first.unlock("n", "r").expect("ours");
        assert_eq!(copied(w), Some((plan.clone(), vec![format!("\n{odd}\ntwo\n\nthree\nthe end\n")])), "{}", w.shell);
        // The last words come after the lock was given back, and a run's next invocation has a copy of its own.
        fs::write(w.dir.join("journal.jsonl"), format!("{odd}two\nthree\nthe end\nlast\n")).expect("ours");
        first.syslog("n", "it ends");
        wait_for("the last word", || copied(w).filter(|c| c.1[0].ends_with("\nlast\n")));
        let mut again = fleet_of_control_host(w, &["m"]);
        assert_eq!(again.lock("n", "r", "m", "me"), Ok(LockResult::Ours), "{}", w.shell);
        assert_eq!(run(&mut again, &claim(&boot, "two", 1), &sent("exit 0")).end, StepProgress::Done(0), "{}", w.shell);
        let (kept, copies) = copied(w).expect("it is there");
        assert_eq!((kept, copies.len()), (plan, 2), "{}", w.shell);
        assert!(copies.contains(&format!("\n{odd}two\nthree\nthe end\nlast\n")), "{}: {copies:?}", w.shell);
    });
}

#[test]
fn a_copy_that_cannot_be_written_stops_no_step_and_is_sent_again_whole() {
    for_each_shell(|w| {
        fs::write(w.dir.join("plan.json"), "{}").expect("ours");
        fs::write(w.dir.join("journal.jsonl"), "one\n").expect("ours");
        let mut fleet = fleet_of_control_host(w, &["m"]);
        let boot = fleet.greet("n").expect("the shell starts").boot;
        assert_eq!(fleet.lock("n", "r", "m", "me"), Ok(LockResult::Ours), "{}", w.shell);
        let info = files(w, "info").pop().expect("there is a generation");
        let copy = info.with_file_name("journal");
        fs::create_dir(&copy).expect("ours");
        let ended = run(&mut fleet, &claim(&boot, "one", 1), &sent("echo a; exit 4"));
        assert_eq!((ended.end, &ended.out[..]), (StepProgress::Done(4), &b"a\n"[..]), "{}", w.shell);
        fs::remove_dir(&copy).expect("ours");
        fs::write(w.dir.join("journal.jsonl"), "one\ntwo\n").expect("ours");
        assert_eq!(run(&mut fleet, &claim(&boot, "two", 1), &sent("exit 0")).end, StepProgress::Done(0), "{}", w.shell);
        assert_eq!(fs::read_to_string(&copy).expect("it is there"), "\none\ntwo\n", "{}", w.shell);
    });
}

#[test]
fn after_the_lock_was_broken_the_old_holder_adds_nothing_to_any_copy() {
    for_each_shell(|w| {
        fs::write(w.dir.join("plan.json"), "{}").expect("ours");
        fs::write(w.dir.join("journal.jsonl"), "one\n").expect("ours");
        let mut first = fleet_of_control_host(w, &["m"]);
        let boot = first.greet("n").expect("the shell starts").boot;
        assert_eq!(first.lock("n", "r", "m", "me"), Ok(LockResult::Ours), "{}", w.shell);
        assert_eq!(run(&mut first, &claim(&boot, "one", 1), &sent("exit 0")).end, StepProgress::Done(0), "{}", w.shell);
        let kept = copied(w);
        w.fleet().break_lock("n", "gone").expect("a session").expect("it was held");
        fs::write(w.dir.join("journal.jsonl"), "one\ntwo\n").expect("ours");
        first.syslog("n", "late");
        let late = first.start("n", &claim(&boot, "two", 1), &sent("true"));
        assert_eq!(
            late,
            StartResult::Refused(Refusal::LockTaken("the lock was taken over; gone".into())),
            "{}",
            w.shell
        );
        assert_eq!(copied(w), kept, "{}", w.shell);
    });
}

/// Locks the node for a run, starts a step if it has a name, and unlocks. Returns the later runs.
fn visit(w: &TestNode, name: &str, step: &str) -> Vec<String> {
    let mut fleet = w.fleet();
    let boot = fleet.greet("n").expect("a session").boot;
    assert_eq!(fleet.lock("n", name, "m", "me"), Ok(LockResult::Ours), "{}", w.shell);
    let later = fleet.later_runs("n");
    if !step.is_empty() {
        run(&mut fleet, &Claim { run: name.into(), ..claim(&boot, step, 1) }, &sent("true"));
    }
    fleet.unlock("n", name).expect("a session");
    fs::write(w.state().join(format!("run.{name}/plan")), "").expect("ours");
    later
}

/// Makes the files of a run look as if the node's clock had been ahead.
fn written_ahead(w: &TestNode, name: &str, hours: u64) {
    let time = std::time::SystemTime::now() + Duration::from_secs(hours * 3600);
    let folder = w.state().join(format!("run.{name}"));
    for path in w.snapshot().into_iter().filter(|path| path.starts_with(&folder)) {
        fs::File::open(path).and_then(|file| file.set_modified(time)).expect("ours");
    }
}

#[test]
fn the_order_of_runs_on_a_node_does_not_depend_on_its_clock() {
    for_each_shell(|w| {
        visit(w, "z", "one");
        written_ahead(w, "z", 1);
        visit(w, "y", "one");
        visit(w, "x", "");
        assert_eq!(visit(w, "y", ""), [""; 0], "{}", w.shell);
        assert_eq!(visit(w, "z", ""), ["y"], "{}", w.shell);
        assert_eq!(visit(w, "x", ""), [""; 0], "{}", w.shell);
        visit(w, "y", "two");
        assert_eq!(visit(w, "x", ""), ["y"], "{}", w.shell);
        assert_eq!(w.fleet().replicated_runs("n").expect("a session"), ["z", "y", "x"], "{}", w.shell);
    });
}

#[test]
fn runs_of_versions_without_turns_keep_their_order() {
    for_each_shell(|w| {
        let by_older_version = |name: &str, hours: u64| {
            visit(w, name, "one");
            written_ahead(w, name, hours);
        };
        let remove_turns = |below: &str| {
            let turns = files(w, "turn").into_iter().filter(|path| path.starts_with(w.state().join(below)));
            turns.for_each(|path| fs::remove_file(path).expect("ours"));
        };
        by_older_version("a", 1);
        by_older_version("b", 2);
        remove_turns("");
        assert_eq!(visit(w, "a", ""), ["b"], "{}", w.shell);
        assert_eq!(visit(w, "b", ""), [""; 0], "{}", w.shell);
        visit(w, "c", "one");
        assert_eq!(visit(w, "c", ""), [""; 0], "{}", w.shell);
        // Another control host still has the older version.
        by_older_version("d", 0);
        remove_turns("run.d");
        assert_eq!(visit(w, "c", ""), ["d"], "{}", w.shell);
    });
}

#[test]
fn a_run_with_its_own_state_folder_respects_the_lock_in_the_usual_one() {
    for_each_shell(|w| {
        let (mut first, _) = w.locked();
        let usual = w.state().display().to_string();
        let fleet = |name: &str| {
            let state = Some(w.dir.join(name).display().to_string());
            let node = hawiz_core::plan::Node { name: name.into(), state, ..w.node() };
            hawiz_nodes::session::Fleet::new(vec![node], w.dir.clone()).allows_tmpfs(true).with_usual_state(&usual)
        };
        let Ok(LockResult::Held(who)) = fleet("own").lock("own", "other", "m", "you") else { panic!("{}", w.shell) };
        assert!(who.starts_with("me@here, pid 1, run r,") && who.contains(&usual), "{}: {who}", w.shell);
        assert_eq!(fleet("own").lock_state(&["own".into()])[0].run.as_deref(), Some("r"), "{}", w.shell);
        // Two nodes of one run may be on one machine, and a control host may be a node of another run.
        assert_eq!(fleet("second").lock("second", "r", "m", "me"), Ok(LockResult::Ours), "{}", w.shell);
        assert_eq!(fleet("here").lock("here", "other", "m", "you"), Ok(LockResult::Ours), "{}", w.shell);
        first.unlock("n", "r").expect("a session");
        assert_eq!(fleet("own").lock("own", "other", "m", "you"), Ok(LockResult::Ours), "{}", w.shell);
    });
}
