//! A replicated system: an active node, its standbys, and a node that is down.
//!
//! The nodes are folders. `active` says that a node is active, `follows` that it replicates.

use testkit::TestCluster;

const PLAYBOOK: &str = r#"format = 1
title = "Replicated"
[inputs]
w = {}
[[inactive]]
stage = "Inactive"
[[inactive.step]]
name = "is not active"
check.sh = 'test ! -e "$w/$node/active"'
[[standby]]
stage = "Standby"
[[standby.step]]
name = "replicates"
check.sh = 'cat "$w/$node/follows"'
[[activate]]
stage = "Activate"
[[activate.step]]
name = "Take over"
exclusive = true
run.sh = 'rm -f "$w/$node/follows"; : >"$w/$node/active"'
done.sh = 'test -e "$w/$node/active"'
undo.sh = 'rm -f "$w/$node/active"'
[[deactivate]]
stage = "Deactivate"
[[deactivate.step]]
name = "Stop"
run.sh = 'echo stopped >>"$w/$node/trace"; rm -f "$w/$node/active" "$w/$node/follows"'
done.sh = 'test ! -e "$w/$node/active"'
undo.sh = ': >"$w/$node/active"'
[[rejoin]]
stage = "Rejoin"
[[rejoin.step]]
name = "Replicate"
run.sh = 'echo rejoined >>"$w/$node/trace"; rm -f "$w/$node/active"; echo "2 rows behind" >"$w/$node/follows"'
done.sh = 'test -e "$w/$node/follows"'
undo.sh = 'rm -f "$w/$node/follows"'
"#;

/// Two nodes; `a` cannot be reached while there is a file `off`.
fn cluster(playbook: &str) -> TestCluster {
    let cluster = TestCluster::new(playbook);
    let dir = cluster.dir.display();
    let gone = format!("test ! -e {dir}/off || exit 255; exec env NODE=a sh");
    let a = format!("[nodes.a]\nvia = [\"sh\", \"-c\", \"{gone}\"]\nstate = \"{dir}/state/a\"\n");
    let b = format!("[nodes.b]\nvia = [\"env\", \"NODE=b\", \"sh\"]\nstate = \"{dir}/state/b\"\n");
    cluster.write_file("hawiz.toml", &format!("playbook = \"playbook.toml\"\n[inputs]\nw = \"{dir}/w\"\n{a}{b}"));
    cluster
}

fn file(cluster: &TestCluster, path: &str) -> bool {
    cluster.dir.join(path).exists()
}

/// `a` was active and is lost; `b` has taken over. Then `a` is back as it was.
fn after_a_power_cut() -> TestCluster {
    let cluster = cluster(PLAYBOOK);
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["run", "rejoin", "--on", "b", "--yes"]).exits_with(0).prints("b: now a standby");
    cluster.write_file("off", "");
    let failover = ["failover", "--from", "a", "--to", "b", "--unplanned", "--attest", "a", "--yes"];
    cluster.hawiz(&failover).exits_with(0).prints("when a is back, make it a standby:  hawiz settle");
    std::fs::remove_file(cluster.dir.join("off")).expect("our own file");
    cluster
}

#[test]
fn status_tells_standbys_from_nodes_that_are_down() {
    let cluster = cluster(PLAYBOOK);
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    let status = cluster.hawiz(&["status"]).exits_with(4);
    assert!(status.out.contains("NO STANDBY: no node can take over\n"), "{}", status.out);
    let status = status.prints("Make b a standby:  hawiz run rejoin --on b");
    assert!(status.out.contains(" is not a standby\n"), "{}", status.out);
    cluster.hawiz(&["run", "rejoin", "--on", "b", "--yes"]).exits_with(0);
    cluster.hawiz(&["status"]).exits_with(0).prints("standby  2 rows behind");
    let json = cluster.hawiz(&["status", "--output", "json"]).exits_with(0).out;
    let json: serde_json::Value = serde_json::from_str(&json).expect("a document");
    let states: Vec<_> = json["members"].as_array().expect("a list").iter().map(|m| m["state"].clone()).collect();
    assert_eq!(states, ["active", "standby"]);
}

#[test]
fn status_does_not_state_the_title_of_a_check_that_could_not_run() {
    let cluster = cluster(&PLAYBOOK.replace(r#"'cat "$w/$node/follows"'"#, "'echo no client >&2; exit 127'"));
    cluster.write_file("w/a/active", "");
    cluster.hawiz(&["status"]).prints("could not check: replicates: ");
}

#[test]
fn a_failover_that_leaves_no_standby_names_the_command_that_makes_one() {
    let cluster =
        cluster(&PLAYBOOK.replace(
            r#"'cat "$w/$node/follows"'"#,
            r#"'cat "$w/$node/follows" 2>/dev/null || { echo down; exit 1; }'"#,
        ));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["run", "rejoin", "--on", "b", "--yes"]).exits_with(0);
    let said = cluster.hawiz(&["failover", "--to", "b", "--yes", "--output", "term"]).exits_with(0).out;
    let end = "  a  NOT A STANDBY: reachable, but its server is stopped\n  Next, when you are ready. Make a a standby:\n    hawiz run rejoin --on a\n";
    assert!(said.ends_with(end), "{said}");
    cluster.hawiz(&["run", "rejoin", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["status"]).exits_with(0);
}

#[test]
fn the_result_of_a_failover_has_one_row_for_a_third_node() {
    let cluster = cluster(PLAYBOOK);
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("our own file");
    let c = format!("[nodes.c]\nvia = [\"env\", \"NODE=c\", \"sh\"]\nstate = \"{}/state/c\"\n", cluster.dir.display());
    cluster.write_file("hawiz.toml", &(site + &c));
    cluster.write_file("w/a/active", "");
    cluster.write_file("w/b/follows", "no lag");
    std::fs::create_dir(cluster.dir.join("w/c")).expect("our own folder");
    cluster.write_file("w/c/follows", "no lag");
    let said = cluster.hawiz(&["failover", "--to", "b", "--yes", "--output", "term"]).exits_with(0).out;
    let rows = Vec::from_iter(said.lines().filter(|line| line.starts_with("  c  ")));
    assert_eq!(rows, ["  c  standby: no lag"], "{said}");
}

#[test]
fn a_primary_that_has_only_its_address_is_no_service() {
    let address =
        "[[inactive.step]]\nname = \"has no address\"\ncheck.sh = 'test ! -e \"$w/$node/address\"'\n[[standby]]";
    let cluster = cluster(&PLAYBOOK.replace("[[standby]]", address));
    cluster.write_file("w/a/address", "");
    cluster.write_file("w/b/follows", "no lag");
    cluster.hawiz(&["status"]).exits_with(4).prints("a is active only in part").prints("hawiz activate --on a");
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["status"]).exits_with(0);
}

#[test]
fn a_system_that_is_new_to_hawiz_and_lacks_only_its_address_is_not_called_down() {
    // Nothing is added to any interface: the check only finds that this address is absent.
    let address = "[[inactive.step]]\nname = \"has no address\"\ncheck.not.ip-present = { address = \"192.0.2.77\" }\n[[standby]]";
    let cluster = cluster(&PLAYBOOK.replace("[[standby]]", address));
    cluster.write_file("w/a/active", "");
    cluster.write_file("w/b/follows", "no lag");
    let said = cluster.hawiz(&["status"]).exits_with(4).prints("a is active, but does not have the virtual IP yet");
    assert!(!said.out.contains("NO NODE") && !said.out.contains("failover"), "{}", said.out);
    // From now on clients depend on the address.
    cluster.hawiz(&["failover", "--to", "b", "--yes"]).exits_with(0);
    cluster.hawiz(&["status"]).exits_with(4).prints("NO NODE IS ACTIVE");
}

#[test]
fn status_suggests_the_procedure_that_has_the_id_of_a_standbys_false_check() {
    let clone = format!("[[clone]]\nstage = \"Clone\"\n[[clone.step]]\n{}", testkit::step("Copy", ""));
    for (named, suggested) in [("clone", "clone"), ("unknown", "rejoin")] {
        // What the check prints does not count.
        let check = format!("'echo \"hawiz run clone --on $node\" >&2; false'\nid = \"{named}\"");
        let cluster = cluster(&(PLAYBOOK.replace(r#"'cat "$w/$node/follows"'"#, &check) + &clone));
        cluster.write_file("w/a/active", "");
        let said = cluster.hawiz(&["status"]).exits_with(4).out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(said.contains(&format!("Make b a standby: hawiz run {suggested} --on b")), "{said}");
    }
}

#[test]
fn a_standby_takes_over_from_a_source_whose_host_is_up_and_whose_service_is_dead() {
    const LOSS: &str = "Any write that it has acknowledged and b has not received is lost";
    for (has_record, roles) in [(true, &[][..]), (false, &[]), (true, &["--to", "b"])] {
        let cluster = cluster(PLAYBOOK);
        cluster.write_file("w/b/follows", "no lag");
        if has_record {
            cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
            std::fs::remove_file(cluster.dir.join("w/a/active")).expect("it was active");
            // Only `a` is known to have the newest data.
            for command in [&["check", "failover"][..], &["failover", "--dryrun"], &["failover", "--yes"]] {
                cluster.hawiz(&[command, &["--to", "a"]].concat()).exits_with(4).prints("activate --on a");
            }
        }
        cluster.hawiz(&["status"]).exits_with(4).prints("hawiz failover --from a");
        for command in [&["check", "failover"][..], &["failover", "--dryrun"], &["failover", "--yes"]] {
            let said = cluster.hawiz(&[command, roles].concat()).exits_with(0);
            assert!(said.out.split_whitespace().collect::<Vec<_>>().join(" ").contains(LOSS), "{}", said.out);
        }
        assert!(file(&cluster, "w/b/active"));
    }
    // Without a standby nothing says which node has the data.
    cluster(PLAYBOOK).hawiz(&["failover", "--yes"]).exits_with(4).prints("no node is active");
}

#[test]
fn a_source_that_dies_during_the_checks_ends_the_failover_before_its_first_change() {
    let failover = "[[failover]]\nstage = \"First\"\n[[failover.step]]\nname = \"Dies\"\non = \"from\"\n\
                    check.sh = 'rm -f \"$w/$node/active\"'\n[[failover.step]]\nname = 'Changes'\non = 'to'\n\
                    run.sh = ':'\nundo.none = 'no'\n[[failover]]\nuse = \"activate\"\ntarget = \"to\"\n";
    let address = "[[inactive]]\nstage = 'Address'\nstep = [{ name = 'no address', check.sh = 'test $node = b' }]\n";
    for (more, says) in [("", "is not any more"), (address, "`is not active` is true now")] {
        let cluster = cluster(&format!("{PLAYBOOK}{failover}{more}"));
        cluster.write_file("w/a/active", "");
        cluster.write_file("w/b/follows", "no lag");
        cluster.hawiz(&["failover", "--to", "b", "--yes"]).exits_with(4).prints(says);
        assert!(!file(&cluster, "w/b/active"));
    }
}

#[test]
fn status_names_the_command_for_a_former_primary_whose_peers_are_silent() {
    let cluster = cluster(PLAYBOOK);
    cluster.hawiz(&["activate", "--on", "b", "--yes"]).exits_with(0);
    std::fs::remove_file(cluster.dir.join("w/b/active")).expect("it was active");
    cluster.write_file("off", "");
    cluster.hawiz(&["status"]).exits_with(7).prints("hawiz activate --on b --attest a");
}

#[test]
fn the_target_is_checked_first_although_the_failover_begins_with_a_change() {
    for (of_change, of_check) in [("temporary = true", ""), ("", "early = true")] {
        let check = format!("[[activate.step]]\nname = \"Fit\"\ncheck.sh = 'false'\n{of_check}\n[[activate.step]]");
        let failover = format!(
            "[[failover]]\nstage = \"First\"\non = \"to\"\n[[failover.step]]\n{}\
             [[failover]]\nuse = \"deactivate\"\ntarget = \"from\"\nif.mode = \"planned\"\n\
             [[failover]]\nuse = \"activate\"\ntarget = \"to\"\n",
            testkit::step("Prepare", of_change)
        );
        let cluster = cluster(&(PLAYBOOK.replace("[[activate.step]]", &check) + &failover));
        cluster.write_file("w/a/active", "");
        cluster.hawiz(&["failover", "--from", "a", "--to", "b", "--yes"]).exits_with(4);
        assert!(file(&cluster, "w/a/active") && cluster.trace("b").is_empty());
    }
}

#[test]
fn settle_makes_a_lost_node_a_standby_again() {
    let cluster = after_a_power_cut();
    cluster.hawiz(&["settle", "--yes"]).exits_with(0);
    assert_eq!(cluster.trace("a"), ["stopped", "rejoined"]);
    cluster.hawiz(&["status"]).exits_with(0);
    cluster.hawiz(&["settle"]).exits_with(0).prints("no clean-up is pending");
}

#[test]
fn settle_leaves_a_healthy_standby_alone() {
    let cluster = after_a_power_cut();
    std::fs::remove_file(cluster.dir.join("w/a/active")).expect("it was active");
    cluster.write_file("w/a/follows", "1 row behind\n");
    cluster.hawiz(&["settle", "--yes"]).exits_with(0).prints("it is a standby now");
    assert!(file(&cluster, "w/a/follows") && cluster.trace("a").is_empty(), "{:?}", cluster.trace("a"));
    cluster.hawiz(&["status"]).exits_with(0);
}

#[test]
fn a_rejoin_that_makes_no_standby_has_failed() {
    let lazy = PLAYBOOK.replace(r#"check.sh = 'cat "$w/$node/follows"'"#, r#"check.sh = 'test -e "$w/$node/synced"'"#);
    let cluster = cluster(&lazy);
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster
        .hawiz(&["run", "rejoin", "--on", "b", "--yes"])
        .exits_with(6)
        .prints("b has finished `rejoin`, but is not a standby");
}

#[test]
fn an_older_playbook_may_have_a_standby_procedure_of_its_own() {
    let own = PLAYBOOK.replace(
        "name = \"replicates\"\ncheck.sh = 'cat \"$w/$node/follows\"'",
        "name = \"x\"\nrun.sh = \"true\"\nundo.none = \"n\"",
    );
    let cluster = cluster(&own);
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["validate"]).exits_with(0).prints("a procedure of your own");
    cluster.hawiz(&["run", "standby", "--on", "b", "--yes"]).exits_with(0);
    let status = cluster.hawiz(&["status"]).exits_with(0);
    assert!(status.out.starts_with("✓ a is active\n"), "{}", status.out);
}

#[test]
fn the_best_standby_takes_over_if_the_operator_names_none() {
    let playbook = PLAYBOOK.replace("name = \"replicates\"", "name = \"received rows\"\nprefer = \"highest\"");
    let cluster = TestCluster::new(&playbook);
    std::fs::create_dir_all(cluster.dir.join("w/c")).expect("the folder is ours");
    let dir = cluster.dir.display();
    cluster.site(&format!("[nodes.c]\nvia = [\"env\", \"NODE=c\", \"sh\"]\nstate = \"{dir}/state/c\"\n"));
    cluster.hawiz(&["activate", "--on", "a", "--yes"]).exits_with(0);
    cluster.write_file("w/b/follows", "7\n");
    cluster.write_file("w/c/follows", "12\n");
    let chosen = "c takes over: the highest \"received rows\" (b: 7, c: 12)";
    cluster.hawiz(&["failover", "--dryrun"]).exits_with(0).prints(chosen);
    cluster.hawiz(&["failover", "--yes"]).exits_with(0).prints(chosen);
    assert!(file(&cluster, "w/c/active") && !file(&cluster, "w/b/active"));
    // `b` replicates, but says something else.
    cluster.write_file("w/b/follows", "twelve\n");
    cluster.write_file("w/a/follows", "12\n");
    cluster.hawiz(&["failover", "--yes"]).exits_with(4).prints("b printed `twelve`, not numbers").prints("--to NODE");
}

/// A change that lasts only for the run, and a step that fails until there is a file `smooth`.
const SILENCE: &str = r#"[[careful]]
stage = "Go"
[[careful.step]]
name = "Silence the alerts"
run.sh = 'echo silent >>"$w/$node/trace"; : >"$w/$node/silent"'
done.sh = 'test -e "$w/$node/silent"'
undo.sh = 'echo loud >>"$w/$node/trace"; rm "$w/$node/silent"'
temporary = true
[[careful.step]]
name = "Stumble"
run.sh = 'test -e "$w/smooth" && echo done >>"$w/$node/trace"'
undo.none = "nothing came of it"
"#;

#[test]
fn a_temporary_change_ends_with_the_run_however_it_ends() {
    let cluster = cluster(&format!("{PLAYBOOK}{SILENCE}"));
    cluster.hawiz(&["run", "careful", "--on", "a", "--yes"]).exits_with(6);
    assert_eq!(cluster.trace("a"), ["silent", "loud"]);
    // The run goes on: it is silent again while it runs.
    cluster.write_file("w/smooth", "");
    cluster.hawiz(&["resume", "--yes"]).exits_with(0);
    assert_eq!(cluster.trace("a"), ["silent", "loud", "silent", "done", "loud"]);
    cluster.hawiz(&["run", "careful", "--on", "a", "--yes"]).exits_with(0);
    assert!(!file(&cluster, "w/a/silent"));
}

#[test]
fn a_temporary_change_of_a_killed_run_ends_with_its_rollback() {
    let cluster = cluster(&format!("{PLAYBOOK}{SILENCE}"));
    cluster.write_file("w/smooth", "");
    let args = ["run", "careful", "--on", "a", "--yes"];
    let (boundaries, _) = cluster.boundaries(&args);
    cluster.reset();
    cluster.write_file("w/smooth", "");
    for n in [boundaries.len() / 2, boundaries.len() * 3 / 4] {
        cluster.kill_at(&args, n as u64);
        cluster.hawiz(&["rollback", "--yes"]);
        assert!(!file(&cluster, "w/a/silent"), "killed at {n}: {:?}", cluster.trace("a"));
        cluster.reset();
        cluster.write_file("w/smooth", "");
    }
}

#[test]
fn a_step_for_reachable_nodes_leaves_out_a_dead_one_and_remembers_it() {
    let tell = r#"[[tell]]
stage = "Tell the others"
on = "peers if reachable"
[[tell.step]]
name = "Tell {node}"
run.sh = ': >"$w/$node/told"'
done.sh = 'test -e "$w/$node/told"'
undo.sh = 'rm "$w/$node/told"'
"#;
    let cluster = cluster(&format!("{PLAYBOOK}{tell}"));
    cluster.hawiz(&["activate", "--on", "b", "--yes"]).exits_with(0);
    cluster.write_file("off", "");
    cluster.hawiz(&["run", "tell", "--on", "b", "--yes"]).exits_with(8).prints("a cannot be reached");
    std::fs::remove_file(cluster.dir.join("off")).expect("our own file");
    cluster.hawiz(&["status"]).exits_with(4).prints("`Tell a` was skipped: a cannot be reached");
    // Whoever is a standby again lacks nothing.
    cluster.hawiz(&["run", "rejoin", "--on", "a", "--yes"]).exits_with(0);
    cluster.hawiz(&["status"]).exits_with(0);
}
