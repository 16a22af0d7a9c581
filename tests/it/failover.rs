//! `hawiz failover` as an operator meets it: what it refuses and how, what it does, and how it is taken back.
//!
//! Invariant: every refusal is checked by its whole text, and that it changed nothing is looked up in the world.

mod copied_site;
mod custom_fencing;
mod devices;
mod preflight;
mod sets;
mod stale_lock;
pub mod two_nodes;

use std::time::Duration;
use testkit::pty::type_answers;
use testkit::{CommandOutput, TestCluster};
use two_nodes::{DEVICE, answers, pair, unplug};

const PLANNED: [&str; 6] = ["failover", "--from", "a", "--to", "b", "--yes"];

/// The last line's reason and what is said to do.
fn failure_reason(ended: &CommandOutput) -> String {
    let line = ended.out.lines().last().unwrap_or_default();
    let because = line.split_once("because: ").map_or("", |(_, b)| b);
    let next: Vec<&str> = line.split("; next: ").skip(1).map(|n| n.trim_end_matches(" [Failed]")).collect();
    format!("{}\n{}", because.split("; a: ").next().unwrap_or_default(), next.join("\n"))
}

fn assert_unchanged(cluster: &TestCluster) {
    assert!(cluster.trace("a").is_empty() && cluster.trace("b").is_empty(), "something was done");
    assert_eq!(two_nodes::fence_requests(cluster), [""; 0], "something was fenced");
}

#[test]
fn one_gives_up_and_the_other_takes_over_in_one_run() {
    let cluster = pair("");
    let ended = cluster.hawiz(&["failover", "--yes"]).exits_with(0);
    assert_eq!((cluster.trace("a"), cluster.trace("b")), (vec!["stop".into()], vec!["prepare".into(), "start".into()]));
    assert!(ended.out.ends_with("a: inactive; b: active [Done]\n"));
    assert_eq!(cluster.runs().len(), 1);
    // And back: nobody has to say which way.
    cluster.hawiz(&["failover", "--yes"]).exits_with(0).prints("failover from b to a: A pair");
    assert!(!cluster.locked("a") && !cluster.locked("b"));
}

#[test]
fn an_operator_answers_everything_before_the_source_is_changed() {
    let cluster = pair("");
    let mut answered = 0;
    let ended = type_answers(&cluster, &["failover"], Duration::from_secs(30), |screen| {
        if screen.matches("Continue?").count() == answered {
            return None;
        }
        answered += 1;
        assert_unchanged(&cluster);
        Some(b"y\r".to_vec())
    });
    assert_eq!((ended.code, answered), (Some(0), 1), "{}", ended.out);
    assert!(ended.out.contains("Fail over from a to b."), "{}", ended.out);
    assert_eq!((cluster.trace("a"), cluster.trace("b")), (vec!["stop".into()], vec!["prepare".into(), "start".into()]));
}

#[test]
fn what_cannot_be_right_is_refused_before_anything_is_checked() {
    let cluster = pair("");
    let told = |args: &[&str]| {
        let ended = cluster.hawiz(args).exits_with(2);
        ended.err.replace(&cluster.dir.display().to_string(), "W")
    };
    assert_eq!(
        told(&["failover", "--from", "a", "--to", "a"]),
        "error: `a` cannot fail over to itself\n  hint: `--from` is the source, `--to` the target: name two nodes\n"
    );
    assert_eq!(
        told(&["failover", "--to", "c"]),
        "error: hawiz.toml: the site has no node `c`\n  hint: did you mean `a`?\n"
    );
    assert_eq!(
        told(&["failover", "--to", "a", "--on", "b"]),
        "error: `--to a` and `--on b`: only one node can take over\n  hint: `--to NODE` says which\n"
    );
    assert_eq!(told(&["plan", "failover"]), "error: which node is the source? name it with --from NODE (a, b)\n");
    assert_unchanged(&cluster);
    assert_eq!(cluster.runs(), [""; 0]);
}

#[test]
fn who_is_active_decides_whether_it_begins() {
    let cluster = pair("");
    cluster.write_file("w/b/active", "");
    let both = cluster.hawiz(&["failover", "--yes"]).exits_with(4);
    assert_eq!(
        both.err,
        "error: SPLIT BRAIN: a and b are active at once (a: the check \"is not active\" failed; b: the check \"is not active\" failed)\n  \
         hint: decide which of them has the right data, and deactivate the other: hawiz deactivate --on NODE\n"
    );
    let both = cluster.hawiz(&PLANNED).exits_with(4);
    assert!(failure_reason(&both).starts_with("SPLIT BRAIN: a and b are active at once (a: "), "{}", both.out);

    std::fs::remove_file(cluster.dir.join("w/a/active")).expect("it was put there");
    let other = cluster.hawiz(&PLANNED).exits_with(4);
    assert_eq!(
        failure_reason(&other),
        "b is active already (the check \"is not active\" failed)\nno failover is needed; to move the service away from it:  hawiz failover --from b"
    );
    std::fs::remove_file(cluster.dir.join("w/b/active")).expect("it was put there");
    let nobody = cluster.hawiz(&PLANNED).exits_with(4);
    assert_eq!(
        failure_reason(&nobody),
        "no node is active, so a failover has no source\nmake a node active:  hawiz activate --on b"
    );
    let nobody = cluster.hawiz(&["failover", "--yes"]).exits_with(4);
    assert_eq!(
        nobody.err,
        "error: no node is active, so a failover has no source\n  hint: make a node active: hawiz activate --on NODE\n"
    );
    assert_unchanged(&cluster);
}

#[test]
fn a_source_that_cannot_be_reached_is_left_to_an_unplanned_failover() {
    let cluster = pair("");
    unplug(&cluster, "");
    let ended = cluster.hawiz(&PLANNED).exits_with(4);
    assert!(failure_reason(&ended).starts_with("cannot reach a: "), "{}", ended.out);
    assert!(
        failure_reason(&ended).ends_with("\nif a is lost:  hawiz failover --from a --to b --unplanned"),
        "{}",
        ended.out
    );
    let ended = cluster.hawiz(&["failover", "--yes"]).exits_with(4);
    assert!(ended.err.contains("no node was found active, and a cannot be checked: "), "{}", ended.err);
    assert!(ended.err.ends_with("if a is the source: hawiz failover --from a --unplanned\n"), "{}", ended.err);
    assert_unchanged(&cluster);
}

#[test]
fn stdout_has_only_the_answers_file_of_an_unattended_run() {
    let is_only_answers = |ended: CommandOutput| {
        let file = ended.out.parse::<toml::Table>();
        assert!(file.is_ok_and(|file| file.contains_key("gates")), "{}", ended.out);
    };
    let cluster = pair(DEVICE);
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it is there");
    cluster.write_file("hawiz.toml", &site.replace(r#""NODE=a", "sh""#, r#""NODE=a", "sh", "-c", "sleep 2; exec sh""#));
    is_only_answers(cluster.hawiz(&["failover"]).exits_with(4).prints("no answer yet from a"));
    unplug(&cluster, DEVICE);
    answers(&cluster);
    cluster.hawiz(&["failover", "--from", "a", "--unplanned", "--yes", "--answers", "answers.toml"]).exits_with(0);
    std::fs::remove_file(cluster.dir.join("off-1")).expect("a was fenced");
    cluster.site(DEVICE);
    cluster.write_file("w/a/active", "");
    is_only_answers(
        cluster.hawiz(&["settle"]).exits_with(4).prints("pending clean-up: hawiz did not stop the service on a"),
    );
}

#[test]
fn a_secret_that_is_left_over_refuses_no_failover() {
    let cluster = pair("[secrets]\npasword = [\"false\"]\n");
    cluster.hawiz(&PLANNED).exits_with(2).prints("the playbook has no secret `pasword`");
    cluster.site("[secrets]\nof_the_bmc = [\"false\"]\n");
    cluster.playbook(&format!(
        "{}[[setup]]\nstage = 'Set up'\n[[setup.step]]\nname = 'is fine'\ncheck.sh = ':'\n",
        two_nodes::PLAYBOOK
    ));
    cluster.hawiz(&["validate"]).exits_with(2).prints("no fence device or receiver uses it either: remove it");
    cluster.hawiz(&PLANNED).exits_with(0);
}

#[test]
fn one_machine_behind_two_names_is_refused() {
    let cluster = pair("");
    cluster.hawiz(&["failover", "--yes"]).exits_with(0);
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it is there");
    cluster.write_file("hawiz.toml", &site.replace("NODE=a", "NODE=b").replace("state/a", "state/b"));
    let before = (cluster.trace("a"), cluster.trace("b"));
    let ended = cluster.hawiz(&PLANNED);
    assert!(
        failure_reason(&ended).starts_with("a and b are one machine (same identity): two names"),
        "{} {}",
        ended.out,
        ended.err
    );
    // `status` would see a split brain, and advise to stop the only active node.
    for command in [&["failover", "--yes"][..], &["status"]] {
        let ended = cluster.hawiz(command).exits_with(4);
        assert!(ended.err.starts_with("error: a and b are one machine (same identity): two names"), "{}", ended.err);
    }
    assert_eq!((cluster.trace("a"), cluster.trace("b")), before);
}

#[test]
fn a_plain_text_password_of_a_fence_device_reaches_only_its_agent() {
    let (cluster, password) = (pair(DEVICE), "in-the-clear");
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).unwrap();
    assert!(site.contains("{password}"), "{site}");
    cluster.write_file("hawiz.toml", &site.replace("{password}", password));
    assert!(!cluster.hawiz(&["validate"]).exits_with(0).err.contains("password"));
    let failover = ["failover", "--from", "a", "--to", "b", "--unplanned"];
    let script = cluster.hawiz(&[&["plan"], &failover[..], &["--format", "sh"]].concat()).exits_with(0).out;
    assert!(script.contains("password=%s") && !script.contains(password), "{script}");
    let args = [&failover[..], &["--ask-each-stage"]].concat();
    answer_prompts(&cluster, &args, &[("Type `a`", "a"), ("Continue?", "q")]).exits_with(6);
    // It asks the device again.
    cluster.hawiz(&["resume", "--yes"]).exits_with(0);
    assert!(two_nodes::fence_requests(&cluster).iter().any(|line| line.contains(password)));
    let stored = [cluster.snapshot("here"), cluster.snapshot("state")];
    assert!(stored.iter().flatten().all(|(_, text)| !String::from_utf8_lossy(text).contains(password)));
}

#[test]
fn a_fence_device_gets_a_secret_that_is_no_input_of_the_playbook() {
    let cluster = pair(DEVICE);
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).unwrap().replace("{password}", "{bmc}");
    cluster.write_file("hawiz.toml", &format!("{site}\n[secrets]\nbmc = [\"echo\", \"from-a-command\"]\n"));
    let args = ["failover", "--from", "a", "--to", "b", "--unplanned", "--ask-each-stage"];
    answer_prompts(&cluster, &args, &[("Type `a`", "a"), ("Continue?", "q")]).exits_with(6);
    assert!(two_nodes::fence_requests(&cluster).iter().any(|line| line.contains("from-a-command")));
}

#[test]
fn a_dry_run_shows_what_is_sent_to_the_fence_agent_and_asks_for_no_secret() {
    let cluster = pair(DEVICE);
    let mut args = vec!["failover", "--from", "a", "--to", "b", "--unplanned", "--dryrun"];
    cluster.hawiz(&args).exits_with(0).prints("fence_test (action=off, plug=1)");
    args.insert(0, "-vv");
    let ended = cluster.hawiz_with(&args, &[("HAWIZ_SECRET_PASSWORD", "")]).exits_with(0);
    let stage =
        ended.out.split("\n2 · ").nth(1).and_then(|s| s.split("\n3 · ").next()).expect("two stages").to_string();
    assert_eq!(
        stage,
        "\
Cut the power of a                      asks you to type a · on this machine
  Whatever still runs on a ends at once, and what it has not written is lost.
  → Cut the power of a (fence_test 1)                                deadline 2s
    run     fence_test
    stdin   printf 'action=off\\nplug=1\\npassword=%s\\n' \"$password\"
    undo    none
    POINT OF NO RETURN: a loses its power, and whatever ran there is gone
  · The power of a is off (fence_test 1)         waits up to 2s · during the run
    check   power_is_off fence_test
    stdin   printf 'action=status\\nplug=1\\npassword=%s\\n' \"$password\"

Verify that a is off
  Its power must be off (fence_test 1), and it must not answer. hawiz checks
  this again before each start.
"
    );
    assert_unchanged(&cluster);
    // Nobody vouches, and there is no device.
    cluster.site("");
    let ended = cluster.hawiz(&args).exits_with(4);
    assert!(ended.out.contains("- add a fence device to the site file: [nodes.a.fence]\n"), "{}", ended.out);
    args.extend(["--attest", "a"]);
    cluster.hawiz(&args).exits_with(0).prints("a is inactive (attested by an operator)");
    assert_eq!(cluster.runs(), [""; 0]);
}

#[test]
fn an_agent_is_told_the_action_and_the_options_and_the_secret_goes_nowhere_else() {
    let cluster = pair(DEVICE);
    answers(&cluster);
    let args = ["failover", "--to", "b", "--unplanned", "--yes", "--answers", "answers.toml"];
    let ended = cluster.hawiz(&args).exits_with(0);
    let sent = std::fs::read_to_string(cluster.dir.join("fenced")).expect("the agent was called");
    assert_eq!(
        sent,
        ["status", "off", "status", "status", "status"]
            .map(|a| format!("action={a} plug=1 password=open-sesame \n"))
            .concat()
    );
    assert!(!format!("{}{}", ended.out, ended.err).contains("open-sesame"));
    for (path, content) in cluster.snapshot("here").into_iter().chain(cluster.snapshot("state")) {
        assert!(!String::from_utf8_lossy(&content).contains("open-sesame"), "{}", path.display());
    }
    assert!(cluster.trace("a").is_empty());
    let run = cluster.runs().pop().expect("one run");
    let (_, last) = ended.out.split_once("a: fenced in this run").expect("the last words name every node");
    assert_eq!(
        last.replace(&run, "RUN"),
        ": its power is off (fence_test 1); b: active; next: pending clean-up: hawiz did not stop the \
         service on a, because its power was cut (run RUN); next: when a is back, deactivate it:  hawiz settle [Done]\n"
    );
}

#[test]
fn without_a_terminal_the_power_is_not_cut_unasked() {
    let cluster = pair(DEVICE);
    let ended = cluster.hawiz(&["failover", "--from", "a", "--to", "b", "--unplanned", "--yes"]).exits_with(4);
    assert!(ended.err.contains("gate   fence/cut-the-power  (type `a`; --yes never answers it)"), "{}", ended.err);
    assert_unchanged(&cluster);
}

/// Answers each question by what its prompt ends with.
fn answer_prompts(cluster: &TestCluster, args: &[&str], answers: &[(&str, &str)]) -> CommandOutput {
    let mut left = answers.to_vec();
    let mut seen = 0;
    type_answers(cluster, args, Duration::from_secs(60), move |screen| {
        let plain = console::strip_ansi_codes(screen).into_owned();
        let (prompt, answer) = *left.first()?;
        let at = plain[seen..].find(prompt)?;
        if !plain.trim_end().ends_with(':') {
            return None;
        }
        seen += at + prompt.len();
        left.remove(0);
        Some(format!("{answer}\r").into_bytes())
    })
}

#[test]
fn a_source_that_will_not_give_up_can_be_treated_as_lost_in_the_middle() {
    let cluster = pair(DEVICE);
    cluster.write_file("w/a/stubborn", "");
    let ended = answer_prompts(
        &cluster,
        &["failover", "--from", "a", "--to", "b"],
        &[("Continue?", "y"), ("[g]o unplanned", "g"), ("Type `a`", "a")],
    )
    .exits_with(0);
    let screen = console::strip_ansi_codes(&ended.out).into_owned();
    assert!(screen.contains("Unplanned from here on: a is treated as lost"), "{screen}");
    assert_eq!((cluster.trace("a"), cluster.trace("b")), (vec!["stop".into()], vec!["prepare".into(), "start".into()]));
    let run = cluster.runs().pop().expect("one run");
    let journal =
        std::fs::read_to_string(cluster.dir.join("here/runs").join(&run).join("journal.jsonl")).expect("kept");
    assert!(journal.contains("\"type\":\"went-unplanned\",\"node\":\"a\""));
    assert!(journal.contains("\"is\":\"skipped\",\"why\":\"continued unplanned, a is treated as lost\""));
    assert!(journal.contains("\"proven\":{\"fenced\":\"fence_test 1\"}"));
}

#[test]
fn a_run_that_went_unplanned_is_resumed_as_one() {
    let cluster = pair(DEVICE);
    cluster.write_file("w/a/stubborn", "");
    cluster.write_file("device-1", "fails");
    let planned = [("Continue?", "y"), ("[g]o unplanned", "g")];
    let answers = [&planned[..], &[("Type `a`", "a"), ("[a]ttest", "q")]].concat();
    answer_prompts(&cluster, &["failover", "--from", "a", "--to", "b"], &answers).exits_with(6);
    assert_eq!((cluster.trace("a"), cluster.trace("b")), (vec!["stop".into()], Vec::<String>::new()));
    cluster.write_file("device-1", "works");
    unplug(&cluster, DEVICE);
    let ended = answer_prompts(&cluster, &["resume"], &[("Type `a`", "a")]).exits_with(0);
    assert!(!ended.out.contains("cannot be reached"), "it was contacted:\n{}", ended.out);
    assert_eq!((cluster.trace("a"), cluster.trace("b")), (vec!["stop".into()], vec!["prepare".into(), "start".into()]));
}

#[test]
fn a_source_that_is_on_again_when_its_run_is_resumed_is_fenced_again() {
    let cluster = pair(DEVICE);
    let answers = [("Type `a`", "a"), ("Continue?", "q")];
    let args = ["failover", "--from", "a", "--to", "b", "--unplanned", "--ask-each-stage"];
    answer_prompts(&cluster, &args, &answers).exits_with(6);
    let offs = || {
        let sent = std::fs::read_to_string(cluster.dir.join("fenced")).expect("the agent keeps it");
        sent.lines().filter(|l| l.starts_with("action=off")).count()
    };
    assert_eq!(offs(), 1);
    std::fs::remove_file(cluster.dir.join("off-1")).expect("it is off");
    // Nobody is there who would see that.
    cluster.write_file("answers.toml", "[gates]\n\"fence/cut-the-power\" = \"a\"\n");
    let ended = cluster.hawiz(&["resume", "--yes", "--answers", "answers.toml"]).exits_with(6);
    assert!(ended.out.contains("a was fenced in this run, but its power is on: "), "{}", ended.out);
    assert!(ended.out.contains("on a terminal `hawiz resume` cuts the power of a again"), "{}", ended.out);
    assert_eq!((offs(), cluster.trace("b")), (1, Vec::<String>::new()));
    answer_prompts(&cluster, &["resume"], &[("Type `a`", "a")]).exits_with(0);
    assert_eq!((offs(), cluster.trace("b")), (2, vec!["prepare".into(), "start".into()]));
}

#[test]
fn where_fencing_fails_the_operator_may_attest_instead() {
    let cluster = pair(DEVICE);
    cluster.write_file("device-1", "fails");
    two_nodes::power_off_a(&cluster);
    let answers = [("Type `a`", "a"), ("[a]ttest", "a"), ("a", "a")];
    let ended =
        answer_prompts(&cluster, &["failover", "--from", "a", "--to", "b", "--unplanned"], &answers).exits_with(0);
    let screen = console::strip_ansi_codes(&ended.out).into_owned();
    assert!(screen.contains("the operator attested a instead"), "{screen}");
    assert_eq!(cluster.trace("b"), ["prepare", "start"]);
}

#[test]
fn a_failed_activation_is_rolled_back_on_both_nodes() {
    let cluster = pair("");
    cluster.write_file("w/b/broken", "");
    cluster.hawiz(&PLANNED).exits_with(6);
    assert_eq!((cluster.trace("a"), cluster.trace("b")), (vec!["stop".into()], vec!["prepare".into(), "start".into()]));
    let ended = cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert_eq!(cluster.trace("b"), ["prepare", "start", "undo-prepare"]);
    assert_eq!(cluster.trace("a"), ["stop", "undo-stop"]);
    assert!(cluster.dir.join("w/a/active").exists());
    assert!(ended.out.contains("proof b: inactive: checked"), "{}", ended.out);
    assert!(
        ended.out.contains("a: active again; as it was before this run; b: as it was before this run"),
        "{}",
        ended.out
    );
}

#[test]
fn the_source_is_not_made_active_while_the_other_may_be() {
    let cluster = pair("");
    cluster.write_file("w/b/broken", "");
    cluster.hawiz(&PLANNED).exits_with(6);
    // Somebody started something there meanwhile.
    cluster.write_file("w/b/leftover", "");
    let ended = cluster.hawiz(&["rollback", "--yes"]).exits_with(6);
    assert_eq!(cluster.trace("a"), ["stop"], "{}", ended.out);
    assert!(!cluster.dir.join("w/a/active").exists());
    assert!(ended.out.contains("b is active: the check \"has nothing left over\" failed"), "{}", ended.out);
}

#[test]
fn a_second_failover_so_soon_wants_a_reason() {
    let cluster = pair("");
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it is there");
    cluster.write_file("hawiz.toml", &format!("min-interval = \"10m\"\n{site}"));
    cluster.hawiz(&["failover", "--yes"]).exits_with(0);
    let ended = cluster.hawiz(&["failover", "--yes"]).exits_with(4);
    assert!(ended.err.contains("less than `min-interval` (600s): the system itself may be at fault"), "{}", ended.err);
    assert!(ended.err.ends_with("hint: to fail over again, give the reason: --comment TEXT\n"), "{}", ended.err);
    cluster
        .hawiz(&["failover", "--yes", "--comment", "the first was a test"])
        .exits_with(0)
        .prints("comment: the first was a test");
}

#[test]
fn a_playbook_may_fail_over_in_its_own_order() {
    let cluster = pair("");
    // A system behind a load balancer: nobody has to be the only one.
    let own = two_nodes::PLAYBOOK.replace("[[inactive", "[[quiet").replace("exclusive = true\n", "");
    let order = "[[failover]]\nuse = \"activate\"\ntarget = \"to\"\n[[failover]]\nuse = \"deactivate\"\ntarget = \"from\"\nif.mode = \"planned\"\n\
        [[failover]]\nstage = \"Who is left?\"\nif.mode = \"unplanned\"\n[[failover.step]]\nname = \"all\"\non = \"all\"\ncheck.sh = 'test \"$node\" = b'\ntrue-on = \"majority\"\n";
    cluster.playbook(&format!("{own}{order}"));
    cluster.hawiz(&["failover", "--from", "a", "--to", "b", "--yes"]).exits_with(0);
    let run = cluster.runs().pop().expect("one run");
    let journal =
        std::fs::read_to_string(cluster.dir.join("here/runs").join(&run).join("journal.jsonl")).expect("kept");
    let at = |what: &str| journal.find(what).expect("it was done");
    assert!(at("\"step\":\"activate/take-over/start@b\"") < at("\"step\":\"deactivate/give-up/stop@a\""));
    // Of two nodes one is lost: what is left is no majority.
    let ended = cluster.hawiz(&["failover", "--from", "a", "--to", "b", "--unplanned", "--yes"]).exits_with(4);
    assert!(ended.out.contains("true on 1 of 2 nodes, expected more than half"), "{}", ended.out);
}

#[test]
fn a_lost_node_has_no_voice_among_those_whom_its_stage_asks() {
    let witness = |n: u32| {
        format!("[nodes.w{n}]\ngroup = \"witness\"\nvia = [\"env\", \"NODE=w{n}\", \"sh\"]\nstate = \"state-w{n}\"\n")
    };
    let cluster = pair(&[1, 2, 3].map(witness).concat());
    let own = two_nodes::PLAYBOOK
        .replace("[[inactive", "[[quiet")
        .replace("exclusive = true\n", "")
        .replace("format = 1\n", "format = 1\ngroups = [\"node\", \"witness\"]\n");
    let order = "[[failover]]\nstage = \"Who is left?\"\non = \"witness\"\n[[failover.step]]\nname = \"all\"\n\
        check.sh = 'test \"$node\" != w3'\ntrue-on = \"majority\"\n[[failover]]\nuse = \"activate\"\ntarget = \"to\"\n";
    cluster.playbook(&format!("{own}{order}"));
    cluster.hawiz(&["failover", "--from", "a", "--to", "b", "--unplanned", "--yes"]).exits_with(0);
    assert_eq!(cluster.trace("b"), ["prepare", "start"]);
}

#[test]
fn nothing_of_an_unplanned_failover_may_stand_on_the_node_that_is_lost() {
    let cluster = pair("");
    cluster.playbook(&format!(
        "{}[[failover]]\nstage = \"Look\"\n[[failover.step]]\nname = \"there\"\non = \"from\"\ncheck.sh = 'true'\n",
        two_nodes::PLAYBOOK
    ));
    let ended = cluster.hawiz(&["plan", "failover", "--from", "a", "--to", "b", "--unplanned"]).exits_with(2);
    assert!(ended.err.contains("an unplanned failover never contacts `a`: nothing can run there"), "{}", ended.err);
    cluster.hawiz(&["plan", "failover", "--from", "a", "--to", "b"]).exits_with(0);
}

#[test]
fn a_plan_says_what_is_a_sign_of_life_and_none_is_checked_on_the_node_itself() {
    let cluster = pair("");
    let signs = |on: &str| {
        let step = format!(
            "[[alive]]\nstage = \"Alive?\"\n[[alive.step]]\nname = \"a session\"\n{on}check.sh = 'test -e \"$w/$from\"'\n"
        );
        cluster.playbook(&format!("{}{step}", two_nodes::PLAYBOOK));
        cluster.hawiz(&["plan", "-v", "activate", "--on", "b"])
    };
    let plan = signs("").exits_with(0);
    assert!(
        plan.out.contains("  If a cannot be checked, each of these is a sign of life, and the run is\n  refused:\n"),
        "{}",
        plan.out
    );
    assert!(plan.out.contains("test -e \"$w/$from\"") && plan.out.contains("on b\n"), "{}", plan.out);
    signs("on = \"from\"\n").exits_with(2).prints("nothing can run there");
    let plan = cluster.hawiz(&["plan", "deactivate", "--on", "a"]).exits_with(0);
    assert!(!plan.out.contains("sign"), "{}", plan.out);
}

#[test]
fn the_node_that_gives_up_may_have_an_exclusive_change_of_its_own() {
    let cluster = pair("");
    let keeps = "[[deactivate]]\nstage = \"Give up\"\n  [[deactivate.step]]\n  name = \"Keep the last state\"\n  exclusive = true\n  \
                 run.sh = 'touch \"$w/$node/kept\"'\n  undo.sh = 'rm \"$w/$node/kept\"'\n";
    cluster.playbook(&two_nodes::PLAYBOOK.replace("[[deactivate]]\nstage = \"Give up\"\n", keeps));
    cluster.hawiz(&["failover", "--from", "a", "--to", "b", "--yes"]).exits_with(0);
    assert!(cluster.dir.join("w/a/kept").exists() && cluster.dir.join("w/b/active").exists());
}

#[test]
fn exclusive_changes_that_start_together_need_a_new_proof() {
    let address = r#"  [[activate.step]]
  name = "Take the address"
  exclusive = true
  parallel = "previous"
  run.sh = 'echo address >>"$w/$node/trace"'
  undo.none = "it is only a line"
"#;
    // The source becomes active again during the change before them.
    let playbook = two_nodes::PLAYBOOK.replace("'echo prepare", r#"': >"$w/a/active"; echo prepare"#);
    let cluster = pair("");
    cluster.playbook(&(playbook + address));
    cluster.hawiz(&PLANNED).prints("a is active");
    assert_eq!(cluster.trace("b"), ["prepare"]);
}
