//! Playbooks that fence in their own way, more than two nodes, and more than one control host.

use super::two_nodes::{DEVICE, PLAYBOOK, add_program, answers, pair};
use super::{PLANNED, assert_unchanged, failure_reason};
use testkit::{CommandOutput, TestCluster};

const UNPLANNED: [&str; 9] =
    ["failover", "--from", "a", "--to", "b", "--unplanned", "--yes", "--answers", "answers.toml"];

/// The playbook's own way to cut the power: a socket that is switched off, and says so.
const SOCKET: &str = r#"[[fence]]
stage = "Pull the plug"
on = "here"
  [[fence.step]]
  name = "Switch the socket of {target} off"
  run.sh = 'echo "off $target" >>"$w/../socket"; test -e "$w/lies" || : >"$w/../off-1"'
  no-return = "it loses its power"
  [[fence.step]]
  name = "The socket is off"
  check.sh = 'test -e "$w/../off-1"'
"#;

fn socket(cluster: &TestCluster) -> Option<String> {
    std::fs::read_to_string(cluster.dir.join("socket")).ok()
}

#[test]
fn a_playbook_may_cut_the_power_in_its_own_way() {
    let cluster = pair(DEVICE);
    cluster.playbook(&format!("{PLAYBOOK}{SOCKET}"));
    cluster
        .hawiz(&UNPLANNED[..7])
        .exits_with(4)
        .prints("gate   fence/pull-the-plug  (type `a`; --yes never answers it)");
    cluster.write_file("answers.toml", "[gates]\n\"fence/pull-the-plug\" = \"a\"\n");
    // What the socket says counts, not what was sent to it.
    cluster.write_file("w/lies", "");
    cluster.hawiz(&UNPLANNED).exits_with(6);
    assert_eq!((socket(&cluster).as_deref(), cluster.trace("b").len()), (Some("off a\n"), 0));
    std::fs::remove_file(cluster.dir.join("w/lies")).expect("it was put there");
    let ended = cluster.hawiz(&UNPLANNED).exits_with(0);
    assert!(
        ended.out.contains("proof a (again): inactive: its power was cut in this run (the playbook's `fence`)"),
        "{}",
        ended.out
    );
    assert_eq!(socket(&cluster).as_deref(), Some("off a\noff a\n"));
    // The site's device was not needed, and a was not contacted.
    assert!(!cluster.dir.join("fenced").exists() && cluster.trace("a").is_empty());
    assert_eq!(cluster.trace("b"), ["prepare", "start"]);
}

#[test]
fn a_playbooks_own_fence_ends_in_a_check_and_runs_elsewhere() {
    let cluster = pair("");
    let plan = ["plan", "failover", "--from", "a", "--to", "b", "--unplanned"];
    let (change, _) = SOCKET.rsplit_once("  [[fence.step]]\n").expect("two steps");
    cluster.playbook(&format!("{PLAYBOOK}{change}"));
    cluster
        .hawiz(&plan)
        .exits_with(2)
        .prints("`fence` must end in a `check`")
        .prints("only a check that reports *off* is a proof");
    cluster.playbook(&format!("{PLAYBOOK}{}", SOCKET.replacen("  run.sh", "  on = \"target\"\n  run.sh", 1)));
    cluster.hawiz(&plan).exits_with(2).prints("`fence` never runs on `target`");
}

#[test]
fn a_step_may_cut_the_power_with_the_sites_devices() {
    let cluster = pair(DEVICE);
    let own = "[[failover]]\nstage = \"Cut\"\nif.mode = \"unplanned\"\ngate = \"type off\"\n  [[failover.step]]\n  name = \"Cut\"\n  \
        on = \"here\"\n  run.fence = { node = \"{from}\" }\n[[failover]]\nuse = \"deactivate\"\ntarget = \"from\"\nif.mode = \"planned\"\n\
        [[failover]]\nuse = \"activate\"\ntarget = \"to\"\n";
    cluster.playbook(&format!("{PLAYBOOK}{own}"));
    cluster.write_file("answers.toml", "[gates]\n\"failover/cut\" = \"off\"\n");
    cluster.write_file("device-1", "lies");
    cluster.hawiz(&UNPLANNED).exits_with(6).prints("fence_test says the power is on: Status: ON");
    assert!(cluster.trace("b").is_empty());
    cluster.write_file("device-1", "works");
    let ended = cluster.hawiz(&UNPLANNED).exits_with(0);
    assert!(
        ended.out.contains("proof a (again): inactive: its power was cut in this run (fence_test 1)"),
        "{}",
        ended.out
    );
    assert_eq!(cluster.trace("b"), ["prepare", "start"]);
}

/// A third node, that may take over as well.
fn three_node_cluster(more: &str) -> TestCluster {
    let cluster = pair("");
    let dir = cluster.dir.display();
    std::fs::create_dir_all(cluster.dir.join("w/c")).expect("the folder is ours");
    cluster.site(&format!("[nodes.c]\nvia = [\"env\", \"NODE=c\", \"sh\"]\nstate = \"{dir}/state/c\"\n{more}"));
    cluster
}

#[test]
fn of_three_nodes_the_one_that_takes_over_is_named_and_the_third_is_proven_and_locked_too() {
    let cluster = three_node_cluster("");
    let ended = cluster.hawiz(&["failover", "--yes"]).exits_with(2);
    assert!(ended.err.contains("which node is the target? name it with --to NODE (b, c)"), "{}", ended.err);
    assert_unchanged(&cluster);
    let ended = cluster.hawiz(&["failover", "--to", "c", "--yes", "-v"]).exits_with(0);
    assert!(ended.out.contains("failover from a to c: A pair"), "{}", ended.out);
    assert_eq!((cluster.trace("a"), cluster.trace("c")), (vec!["stop".into()], vec!["prepare".into(), "start".into()]));
    assert!(ended.out.contains("proof b (again): inactive: checked"), "{}", ended.out);
    assert!(ended.out.contains("node b: locked for this run") && cluster.trace("b").is_empty(), "{}", ended.out);
}

#[test]
fn a_third_node_that_is_active_or_cannot_be_checked_refuses_before_anything_is_taken_from_the_first() {
    let cluster = three_node_cluster("");
    cluster.write_file("w/b/leftover", "");
    let ended = cluster.hawiz(&["failover", "--from", "a", "--to", "c", "--yes"]).exits_with(4);
    assert!(failure_reason(&ended).starts_with("SPLIT BRAIN: a and b are active at once ("), "{}", ended.out);
    std::fs::remove_file(cluster.dir.join("w/b/leftover")).expect("it was put there");
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it was written");
    cluster.write_file("hawiz.toml", &site.replacen("\"NODE=b\", \"sh\"", "\"NODE=b\", \"false\"", 1));
    let ended = cluster.hawiz(&["failover", "--from", "a", "--to", "c", "--yes"]).exits_with(4);
    assert!(ended.out.contains("b is not proven inactive: it cannot be reached"), "{}", ended.out);
    assert_unchanged(&cluster);
    let ended = cluster.hawiz(&["failover", "--from", "a", "--to", "c", "--yes", "--attest", "b"]).exits_with(0);
    assert!(ended.out.contains("proof b (again): inactive: attested by an operator"), "{}", ended.out);
    assert_eq!(cluster.trace("c"), ["prepare", "start"]);
}

#[test]
fn an_activation_does_without_a_dead_node_that_is_attested() {
    let cluster = three_node_cluster("");
    let tell = "  [[activate.step]]\n  name = \"Tell {node}\"\n  on = \"peers\"\n  run.sh = 'echo told >>\"$w/$node/trace\"'\n  undo.none = \"it is told\"\n";
    cluster.playbook(&format!("{PLAYBOOK}{tell}"));
    std::fs::remove_file(cluster.dir.join("w/a/active")).expect("it was put there");
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it was written");
    cluster.write_file("hawiz.toml", &site.replacen("\"NODE=a\", \"sh\"", "\"NODE=a\", \"false\"", 1));
    cluster.hawiz(&["activate", "--on", "b", "--yes"]).exits_with(4).prints("cannot reach a: ");
    let over = ["activate", "--on", "b", "--yes", "--attest", "a"];
    cluster.hawiz(&[&over[..], &["--dryrun"]].concat()).exits_with(0);
    let ended = cluster.hawiz(&over).exits_with(0);
    assert!(
        ended.out.contains(
            "pending clean-up: hawiz did not stop the service on a, because an operator attested that it was inactive"
        ),
        "{}",
        ended.out
    );
    assert_eq!(
        (cluster.trace("b"), cluster.trace("c")),
        (vec!["prepare".into(), "start".into()], vec!["told".to_string()])
    );
    // One that answers is told like any other, whatever is said of it.
    cluster.write_file("hawiz.toml", &site);
    cluster.hawiz(&["deactivate", "--on", "b", "--yes"]).exits_with(0);
    cluster.hawiz(&["activate", "--on", "b", "--yes", "--attest", "c"]).exits_with(0);
    assert_eq!((cluster.trace("a"), cluster.trace("c").len()), (vec!["told".to_string()], 2));
}

#[test]
fn of_two_dead_nodes_the_one_that_was_active_gives_up_whoever_is_attested() {
    let cluster = three_node_cluster("");
    let over = |attest: &str| cluster.hawiz(&["failover", "--to", "b", "--unplanned", "--dryrun", "--attest", attest]);
    let dead = || {
        let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it was written");
        let site = ["a", "c"].iter().fold(site, |site, node| {
            site.replacen(&format!("\"NODE={node}\", \"sh\""), &format!("\"NODE={node}\", \"false\""), 1)
        });
        cluster.write_file("hawiz.toml", &site);
    };
    let alive = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it was written");
    dead();
    // Nothing was written down yet.
    let ended = over("a").exits_with(4);
    assert!(ended.err.contains("cannot tell which node is the source: "), "{}", ended.err);
    assert!(ended.err.ends_with("hint: name it with --from NODE\n"), "{}", ended.err);
    for (from, to) in [("a", "c"), ("c", "a")] {
        cluster.write_file("hawiz.toml", &alive);
        cluster.hawiz(&["failover", "--to", to, "--yes"]).exits_with(0);
        dead();
        for attest in [from, to] {
            let ended = over(attest);
            assert!(ended.out.contains(&format!("failover from {to} to b")), "{}{}", ended.out, ended.err);
        }
    }
    assert!(cluster.trace("b").is_empty());
}

#[test]
fn the_address_of_the_node_that_gives_up_is_no_sign_of_life_of_a_third_one() {
    let cluster = three_node_cluster("");
    let take = "  [[activate.step]]\n  name = \"Take it\"\n  run.ip-add = { address = \"192.0.2.9\", prefix = 24, dev = \"eth0\" }\n";
    cluster.playbook(&format!("{PLAYBOOK}{take}"));
    add_program(
        &cluster,
        "ip",
        "case $* in *link*) echo '2: eth0: <UP> state UP' ;; *'addr add'*) : >\"$W/moved\" ;; *'addr show'*) test ! -e \
         \"$W/moved\" || echo '2: eth0    inet 192.0.2.9/24 scope global eth0' ;; esac\n",
    );
    // The active node answers there; `squatter` is another one that does.
    let answered = "case $* in -V) echo 'arping from iputils' ;; *) for f in w/a/active squatter; do\n\
        test ! -e \"$W/$f\" || { echo 'Unicast reply from 192.0.2.9'; exit 1; }; done ;; esac\n";
    add_program(&cluster, "arping", answered);
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it was written");
    cluster.write_file("hawiz.toml", &site.replacen("\"NODE=b\", \"sh\"", "\"NODE=b\", \"false\"", 1));
    let over = ["failover", "--from", "a", "--to", "c", "--yes", "--attest", "b"];
    // Once the active node has given up, whoever answers there is another one.
    cluster.write_file("squatter", "");
    let ended = cluster.hawiz(&over).exits_with(6);
    assert!(ended.out.contains("b was attested, but it shows a sign of life: another node answers"), "{}", ended.out);
    assert_eq!((cluster.trace("a"), cluster.trace("c")), (vec!["stop".to_string()], vec![]));
    std::fs::remove_file(cluster.dir.join("squatter")).expect("it was put there");
    cluster.hawiz(&["rollback", "--yes", "--attest", "b"]).exits_with(9);
    let ended = cluster.hawiz(&over).exits_with(0);
    assert!(ended.out.contains("proof b (again): inactive: attested by an operator"), "{}", ended.out);
    assert_eq!(cluster.trace("c"), ["prepare", "start"]);
}

fn hawiz_on_second_host(cluster: &TestCluster, args: &[&str]) -> CommandOutput {
    cluster.hawiz(&[&["--state-dir", "there"], args].concat())
}

#[test]
fn a_run_is_neither_resumed_nor_rolled_back_when_another_control_host_has_changed_its_nodes_since() {
    let cluster = pair("");
    cluster.write_file("w/b/broken", "");
    cluster.hawiz(&PLANNED).exits_with(6);
    // Another control host makes the first node active again; the first control host keeps no record of that.
    hawiz_on_second_host(&cluster, &["activate", "--on", "a", "--yes"]).exits_with(0);
    let later =
        std::fs::read_dir(cluster.dir.join("there/runs")).expect("it is kept").flatten().next().expect("one run");
    let later = later.file_name().to_string_lossy().into_owned();
    let run = cluster.runs().pop().expect("one run");
    std::fs::remove_file(cluster.dir.join("w/b/broken")).expect("it was put there");
    let before = (cluster.trace("a"), cluster.trace("b"));
    for command in ["resume", "rollback"] {
        let ended = cluster.hawiz(&[command, "--yes"]).exits_with(6);
        let said = format!("run `{later}` has changed a since; `{run}` can neither be resumed nor rolled back");
        assert!(ended.out.contains(&said), "{command}: {}", ended.out);
        assert_eq!((cluster.trace("a"), cluster.trace("b")), before, "{command}");
        assert!(!cluster.locked("a") && !cluster.locked("b"), "{command}");
    }
}

#[test]
fn another_control_host_rolls_a_run_back_from_the_copy_on_a_node() {
    let cluster = pair("");
    cluster.write_file("w/b/broken", "");
    cluster.hawiz(&PLANNED).exits_with(6);
    let run = cluster.runs().pop().expect("one run");
    let ended = hawiz_on_second_host(&cluster, &["rollback", "--from", "b", "--yes"]).exits_with(9);
    assert!(ended.out.contains("this run is taken over from the copy on "), "{}", ended.out);
    assert_eq!(cluster.trace("b"), ["prepare", "start", "undo-prepare"]);
    assert_eq!(cluster.trace("a"), ["stop", "undo-stop"]);
    cluster.hawiz(&["resume", &run, "--yes"]).exits_with(5).prints("another control host has taken this run over");
    // A run that is over can be taken back from elsewhere as well, once.
    std::fs::remove_file(cluster.dir.join("w/b/broken")).expect("it was put there");
    cluster.hawiz(&PLANNED).exits_with(0);
    // Two runs of one second are told apart by chance only.
    let run = cluster.runs().into_iter().find(|r| *r != run).expect("two runs");
    hawiz_on_second_host(&cluster, &["rollback", "--from", "b", &run, "--yes"]).exits_with(9);
    assert!(cluster.dir.join("w/a/active").exists() && !cluster.dir.join("w/b/active").exists());
    hawiz_on_second_host(&cluster, &["rollback", &run, "--yes"])
        .exits_with(2)
        .prints(&format!("nothing of run `{run}` is left to undo"));
}

#[test]
fn a_later_run_that_changed_this_machine_alone_keeps_nobody_from_going_on() {
    let cluster = pair(DEVICE);
    let note = "[[note]]\nstage = \"Note\"\n  [[note.step]]\n  name = \"Note it\"\n  on = \"here\"\n  \
        run.sh = ': >\"$w/noted\"'\n  undo.none = \"nothing\"\n";
    cluster.playbook(&format!("{PLAYBOOK}{note}"));
    cluster.write_file("w/b/broken", "");
    answers(&cluster);
    cluster.hawiz(&UNPLANNED).exits_with(6);
    let run = cluster.runs().pop().expect("one run");
    cluster.hawiz(&["run", "note", "--yes"]).exits_with(0);
    std::fs::remove_file(cluster.dir.join("w/b/broken")).expect("it was put there");
    cluster.hawiz(&["resume", &run, "--yes", "--answers", "answers.toml"]).exits_with(0);
    assert!(cluster.dir.join("w/noted").exists() && cluster.dir.join("w/b/active").exists());
}
