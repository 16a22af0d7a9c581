//! hawiz over a real `sshd`: one test for each problem that was found with SSH.
//!
//! Each of these problems appeared with a real server, and a stub would hide it. Without `sshd` the
//! tests are skipped with a message; tests that need accounts or a network of their own also need
//! root. `UPDATE_EXPECT=1` writes the expected error texts (`tests/data/ssh`); read the diff.

mod errors;
mod link;
mod login;
mod prompts;
#[allow(dead_code, reason = "shared with the tests of the session protocol")]
use hawiz_core::node_client::{ClaimStatus, Greeting, LockResult, NodeClient, Refusal, StartResult, StepProgress};
use hawiz_core::plan::Node;
use hawiz_core::records::claim::Claim;
use hawiz_nodes::session::Fleet;
use std::time::{Duration, Instant};
use testkit::sshd::{Server, Sshd};
use testkit::test_node::{SOON, claim, run, sent};
use testkit::wait_for;

fn fleet_of(nodes: Vec<Node>, server: &Sshd) -> Fleet {
    Fleet::new(nodes, server.dir.clone()).allows_tmpfs(true)
}

/// A session with a server.
fn fleet(server: &Sshd) -> Fleet {
    fleet_of(vec![server.node()], server)
}

/// A session that holds the lock.
fn locked(server: &Sshd) -> (Fleet, Greeting) {
    let mut fleet = fleet(server);
    let greeting = fleet.greet("n").unwrap_or_else(|e| panic!("{e:?}"));
    assert_eq!(fleet.lock("n", "r", "m", "me@here, pid 1"), Ok(LockResult::Ours));
    (fleet, greeting)
}

/// The end of a step, whatever it said before.
fn wait_for_end(fleet: &mut Fleet, claim: &Claim) -> StepProgress {
    loop {
        match fleet.poll("n", claim, SOON) {
            StepProgress::Output(..) | StepProgress::Quiet => {}
            end => return end,
        }
    }
}

/// What a check on it prints.
#[track_caller]
fn check_output(fleet: &mut Fleet, script: &str) -> String {
    let reply = fleet.look("n", &sent(script), SOON).unwrap_or_else(|e| panic!("{e:?}"));
    assert_eq!(reply.code, Some(0), "{reply:?}");
    reply.out.to_display()
}

/// How often a step's mark is in a file that it writes to.
fn times(path: &std::path::Path) -> usize {
    std::fs::read_to_string(path).unwrap_or_default().lines().count()
}

#[test]
fn checks_and_steps_tell_output_and_code_apart() {
    let Some(server) = Server::default().start() else { return };
    let (mut fleet, hello) = locked(&server);
    for _ in 0..3 {
        let reply = fleet.look("n", &sent("echo out; echo err >&2; printf end; exit 3"), SOON).expect("a session");
        assert_eq!(
            (reply.code, reply.out.to_display(), reply.err.to_display()),
            (Some(3), "out\nend".into(), "err\n".into())
        );
    }
    let ended = run(&mut fleet, &claim(&hello.boot, "start", 1), &sent("echo out; echo err >&2; exit 4"));
    assert_eq!((ended.end, &ended.out[..], &ended.err[..]), (StepProgress::Done(4), &b"out\n"[..], &b"err\n"[..]));
    fleet.unlock("n", "r").expect("it was ours");
}

#[test]
fn a_death_by_signal_is_never_success() {
    let Some(server) = Server::default().start() else { return };
    let (mut fleet, hello) = locked(&server);
    for signal in ["KILL", "TERM", "PIPE", "HUP"] {
        let reply = fleet.look("n", &sent(format!("sh -c 'kill -{signal} $$'")), SOON).expect("a session");
        assert!(reply.code.is_some_and(|c| c > 128), "{signal}: {reply:?}");
        let itself = fleet.look("n", &sent(format!("kill -{signal} $$; sleep 0.2")), SOON).expect("a session");
        assert_ne!(itself.code, Some(0), "{signal}: {itself:?}");
        let c = claim(&hello.boot, signal, 1);
        let ended = run(&mut fleet, &c, &sent(format!("trap - {signal}; kill -{signal} $$; sleep 1")));
        assert!(matches!(ended.end, StepProgress::Done(129..)), "{signal}: {:?}", ended.end);
    }
}

#[test]
fn a_lost_session_is_never_success_and_the_step_goes_on() {
    let Some(server) = Server::default().start() else { return };
    let (mut fleet, hello) = locked(&server);
    let (begun, end) = (server.dir.join("begun"), server.dir.join("end"));
    let looking = |fleet: &mut Fleet, times_lost: usize| {
        let _ = std::fs::remove_file(&begun);
        let _ = std::fs::remove_file(&end);
        std::thread::scope(|scope| {
            // It ends when it is told to, so that no session is killed too late.
            let (begun_, end_) = (begun.display(), end.display());
            let text = format!("echo x >>{begun_}; while [ ! -e {end_} ]; do sleep 0.05; done; exit 0");
            let looking = scope.spawn(move || fleet.look("n", &sent(text), SOON));
            for n in 1..=times_lost {
                wait_for("the look", || (times(&begun) == n).then_some(()));
                server.kill_sessions();
            }
            std::fs::write(&end, "").expect("our own folder");
            looking.join().expect("no panic").expect("there was a session")
        })
    };
    // It is taken again, once.
    assert_eq!((looking(&mut fleet, 1).code, times(&begun)), (Some(0), 2));
    let reply = looking(&mut fleet, 2);
    assert_eq!((reply.code, times(&begun)), (None, 2), "{reply:?}");
    assert!(reply.problem.is_some_and(|p| p.contains("lost")));

    let (go, witness) = (server.dir.join("go"), server.dir.join("ran"));
    let text = format!("while [ ! -e {} ]; do sleep 0.05; done; echo x >>{}", go.display(), witness.display());
    let c = claim(&hello.boot, "long", 1);
    fleet.lock("n", "r", "m", "me@here, pid 1").expect("a session");
    assert_eq!(fleet.start("n", &c, &sent(text)), StartResult::Running);
    server.kill_sessions();
    let over = wait_for_end(&mut fleet, &c);
    assert!(matches!(over, StepProgress::Lost(_)), "{over:?}");
    assert_eq!(fleet.claim_status("n", &c), Ok(ClaimStatus::Running));
    std::fs::write(&go, "").expect("our own folder");
    assert_eq!(wait_for_end(&mut fleet, &c), StepProgress::Done(0));
    assert_eq!((times(&witness), fleet.claim_status("n", &c)), (1, Ok(ClaimStatus::Done(0))));
}

#[test]
fn a_step_whose_operator_leaves_goes_on_to_its_end() {
    let Some(server) = Server::default().start() else { return };
    let (mut fleet, hello) = locked(&server);
    let witness = server.dir.join("ran");
    let c = claim(&hello.boot, "long", 1);
    // It writes while nobody reads: SIGPIPE would kill it half-way.
    let text =
        format!("for i in 1 2 3 4 5 6; do echo $i; echo $i >&2; sleep 0.2; done; echo x >>{}", witness.display());
    assert_eq!(fleet.start("n", &c, &sent(text)), StartResult::Running);
    drop(fleet);
    wait_for("the end of the sessions", || server.sessions().is_empty().then_some(()));
    wait_for("the end of the step", || witness.exists().then_some(()));
    let mut later = self::fleet(&server);
    assert_eq!(
        wait_for("its code", || later.claim_status("n", &c).ok().filter(|t| *t != ClaimStatus::Running)),
        ClaimStatus::Done(0)
    );
    let (out, err) = later.output("n", &c).expect("a session");
    assert_eq!((out.to_display(), err.to_display()), ("1\n2\n3\n4\n5\n6\n".into(), "1\n2\n3\n4\n5\n6\n".into()));
    assert_eq!(times(&witness), 1);
    drop(later);
    wait_for("nothing is left", || (server.all().len() <= 1).then_some(()));
}

#[test]
fn ten_megabytes_of_errors_with_a_silent_output_come_through() {
    let Some(server) = Server::default().start() else { return };
    let (mut fleet, hello) = locked(&server);
    let ended = run(&mut fleet, &claim(&hello.boot, "much", 1), &sent("head -c 10000000 /dev/zero >&2"));
    assert_eq!((ended.end, ended.out.len(), ended.err.len()), (StepProgress::Done(0), 0, 10_000_000));
    let reply = fleet.look("n", &sent("head -c 10000000 /dev/zero >&2; exit 3"), SOON).expect("a session");
    assert_eq!((reply.code, reply.out.0.len()), (Some(3), 0));
    assert!(reply.err.0.len() < (1 << 20) + 100 && reply.err.to_display().contains("bytes were left out here]"));
    assert_eq!(check_output(&mut fleet, "echo on"), "on\n");
}

#[test]
fn a_check_that_prints_without_end_meets_its_deadline() {
    let Some(server) = Server::default().start() else { return };
    let mut fleet = fleet(&server);
    let begun = Instant::now();
    // It ends by itself some time, so that a deadline that is not kept is no test that hangs.
    let reply = fleet.look("n", &sent("timeout 90 yes"), Duration::from_secs(1)).expect("a session");
    assert_eq!(reply.code, None, "after {:?}", begun.elapsed());
    assert!(begun.elapsed() < Duration::from_secs(60), "{:?}", begun.elapsed());
    assert_eq!(check_output(&mut fleet, "echo on"), "on\n");
}

#[test]
fn a_daemon_that_a_step_leaves_behind_holds_nothing_up() {
    let Some(server) = Server::default().start() else { return };
    let (mut fleet, hello) = locked(&server);
    let begun = Instant::now();
    let ended = run(&mut fleet, &claim(&hello.boot, "daemon", 1), &sent("sleep 300 & echo $!"));
    assert_eq!(ended.end, StepProgress::Done(0));
    assert!(begun.elapsed() < Duration::from_secs(60), "{:?}", begun.elapsed());
    let pid: String = String::from_utf8_lossy(&ended.out).trim().into();
    assert_eq!(check_output(&mut fleet, &format!("kill -0 {pid} && echo lives")), "lives\n");
    let begun = Instant::now();
    drop(fleet);
    assert!(begun.elapsed() < Duration::from_secs(60), "{:?}", begun.elapsed());
    assert_eq!(check_output(&mut self::fleet(&server), &format!("kill -0 {pid} && echo lives; kill {pid}")), "lives\n");
}

#[test]
fn binary_output_and_input_arrive_byte_for_byte() {
    let Some(server) = Server::default().start() else { return };
    let (mut fleet, hello) = locked(&server);
    let all: Vec<u8> = (0..=255u8).cycle().take(100_000).collect();
    let mut s = sent("tee /dev/stderr");
    s.stdin = Some(all.clone());
    let ended = run(&mut fleet, &claim(&hello.boot, "a", 1), &s);
    assert!(ended.end == StepProgress::Done(0) && ended.out == all && ended.err == all, "step");
    let reply = fleet.look("n", &s, SOON).expect("a session");
    assert!(reply.code == Some(0) && reply.out.0 == all && reply.err.0 == all, "look");
}

#[test]
fn a_check_while_a_step_runs_is_answered_where_one_session_a_connection_is_allowed() {
    let Some(server) = Server::default().line("MaxSessions 1").start() else { return };
    let (mut fleet, hello) = locked(&server);
    let (c, go) = (claim(&hello.boot, "long", 1), server.dir.join("go"));
    let text = format!("while [ ! -e {} ]; do sleep 0.05; done; echo end", go.display());
    assert_eq!(fleet.start("n", &c, &sent(text)), StartResult::Running);
    assert_eq!(check_output(&mut fleet, "echo beside"), "beside\n");
    std::fs::write(&go, "").expect("our own folder");
    assert_eq!(testkit::test_node::follow(&mut fleet, &c).out, b"end\n");
}

#[test]
fn a_cancelled_step_leaves_nothing_in_its_group() {
    let Some(server) = Server::default().start() else { return };
    let (mut fleet, hello) = locked(&server);
    for (text, code) in [("sleep 61.25", 143), ("trap '' TERM; sleep 61.25 & sleep 61.25", 137)] {
        let c = claim(&hello.boot, text, 1);
        assert_eq!(fleet.start("n", &c, &sent(format!("echo begun; {text}"))), StartResult::Running);
        assert!(matches!(fleet.poll("n", &c, SOON), StepProgress::Output(false, _)));
        assert_eq!(fleet.cancel("n", &c, Duration::from_secs(1)), Ok(ClaimStatus::Done(code)), "{text}");
        let left = check_output(
            &mut fleet,
            "for p in /proc/[0-9]*; do tr '\\0' ' ' <$p/cmdline 2>/dev/null; echo; done | grep '^sleep 61[.]25' || :",
        );
        assert_eq!(left, "", "{text}");
    }
}

#[test]
fn a_node_that_was_rebooted_says_so() {
    let Some(server) = Server::default().own().start() else { return };
    let (mut fleet, hello) = locked(&server);
    assert_eq!(check_output(&mut fleet, "cat /proc/sys/kernel/random/boot_id"), format!("{}\n", hello.boot));
    let c = claim(&hello.boot, "long", 1);
    assert_eq!(fleet.start("n", &c, &sent("sleep 60")), StartResult::Running);
    server.reboot();
    assert!(matches!(wait_for_end(&mut fleet, &c), StepProgress::Lost(_)));
    let rebooted = ClaimStatus::Unknown("the node was rebooted while it ran".into());
    assert_eq!(fleet.claim_status("n", &c), Ok(rebooted));
    fleet.reconnect("n");
    assert_ne!(fleet.greet("n").expect("it is up again").boot, hello.boot);
}

#[test]
fn the_address_in_use_is_known_whatever_the_node_is_called() {
    let Some(server) = Server::default().start() else { return };
    let reached = |node: Node| {
        let mut fleet = fleet_of(vec![node], &server);
        fleet.greet("n").unwrap_or_else(|e| panic!("{e:?}"));
        fleet.reached("n")
    };
    assert_eq!(reached(server.node()), ["127.0.0.1"]);
    // By the program of somebody else, of which hawiz sees no address: the server names its own.
    let config = server.ssh_config().to_string_lossy().into_owned();
    let via = ["ssh", "-F", &config, "-T", "n", "sh"].map(String::from).to_vec();
    assert_eq!(
        reached(Node { how: hawiz_core::plan::Connection::Via(via), address: None, ..server.node() }),
        ["127.0.0.1"]
    );
}

#[test]
fn another_control_host_finds_over_ssh_what_the_first_has_left_and_what_its_record_says() {
    let Some(server) = Server::default().start() else { return };
    let record = |n: u32| format!("{{\"seq\":{n},\"what\":\"it's ü, 100% \\\\n\"}}\n");
    // More than goes in front of one message.
    let journal: String = (0..6000).map(record).collect();
    std::fs::write(server.dir.join("plan.json"), vec![b'p'; 100_000]).expect("the folder is ours");
    std::fs::write(server.dir.join("journal.jsonl"), &journal).expect("the folder is ours");
    let mut first = fleet(&server);
    first.replicate_run(hawiz_journal::journal::RunFiles::in_dir(&server.dir), &["m".into()]);
    let hello = first.greet("n").unwrap_or_else(|e| panic!("{e:?}"));
    assert_eq!(first.lock("n", "r", "m", "me@here, pid 1"), Ok(LockResult::Ours));
    let pieces = journal.len() / (256 * 1024) + 1;
    for attempt in 1..=pieces as u32 {
        let ended = run(&mut first, &claim(&hello.boot, "quick", attempt), &sent("exit 4"));
        assert_eq!(ended.end, StepProgress::Done(4));
    }
    let running = claim(&hello.boot, "runs", 1);
    assert_eq!(first.start("n", &running, &sent("sleep 300")), StartResult::Running);

    let mut second = fleet(&server);
    let standing = second.lock_status("n", None).expect("it can be reached");
    let (run, who) = standing.holder.expect("it is held");
    assert!(
        run == "r" && who.starts_with("me@here, pid 1, run r, since 2") && who.contains(", last heartbeat "),
        "{who}"
    );
    let name = hawiz_nodes::session::claim_name("n", &running);
    let found = standing.claims.iter().find(|c| c.name == name).expect("it was claimed");
    assert_eq!((standing.claims.len(), &found.status), (pieces + 1, &Some(ClaimStatus::Running)));
    second.break_lock("n", "gone").expect("it can be reached").expect("it was held");
    assert_eq!(second.end_claim("n", "r", &name, Duration::from_secs(5)), Ok(ClaimStatus::Done(143)));
    assert_eq!(second.replicated_runs("n"), Ok(vec!["r".into()]));
    let copied = second.fetch_replicas(&["n".into()], "r").pop().expect("one was asked").expect("it can be reached");
    let copied = copied.expect("there is one");
    assert_eq!((copied.plan.len(), copied.journals.len()), (100_000, 1));
    let lines: String =
        String::from_utf8_lossy(&copied.journals[0]).split_inclusive('\n').filter(|l| *l != "\n").collect();
    assert!(lines == journal, "{} of {}", lines.len(), journal.len());
    let late = first.start("n", &claim(&hello.boot, "late", 1), &sent("true"));
    assert_eq!(late, StartResult::Refused(Refusal::LockTaken("the lock was taken over; gone".into())));
}
