//! A login at an address that the run removes is named before the question. `tests/lab/xcat/login.rs` has a real one.

use crate::failover::two_nodes::add_program;
use testkit::{CommandOutput, TestCluster};

const BY_OPERATION: &str = "run.ip-del = { address = '192.0.2.7' }";
const BY_SCRIPT: &str = "run.sh = 'ip addr del 192.0.2.7/24 dev eth0'\nundo.none = 'a test'";
const BY_MANAGER: &str = "run.sh = 'true release'\nundo.none = 'a test'";

/// The node a has its own address, the one that moves, and one in another network.
fn pair(change: &str) -> TestCluster {
    let mut cluster = TestCluster::new(&format!(
        "format = 1\ntitle = 'A pair'\n[inputs]\nw = {{}}\n\
         [[deactivate]]\nstage = 'Give up'\n[[deactivate.step]]\nname = 'Release'\n{change}\n"
    ));
    let addresses = "case $NODE in a) all='2:192.0.2.1 2:192.0.2.7 3:198.51.100.1' ;; *) all=2:192.0.2.2 ;; esac
        for one in $all; do
          case $* in *' to '*) echo \"$* \" | grep -qE \" to ${one#*:}[ /]\" || continue ;; esac
          echo \"${one%:*}: eth${one%:*}    inet ${one#*:}/24 scope global eth${one%:*}\"
        done";
    add_program(&cluster, "ip", addresses);
    cluster.env.push(("PATH".into(), format!("{}/bin:/usr/bin:/bin", cluster.dir.display())));
    cluster
}

fn login(address: &str) -> String {
    format!("192.0.2.99 50000 {address} 22")
}

fn words(ended: &CommandOutput) -> String {
    Vec::from_iter(format!("{} {}", ended.out, ended.err).split_whitespace()).join(" ")
}

#[test]
fn only_a_login_at_an_address_that_this_run_takes_from_its_node_is_named() {
    for (change, verb) in [(BY_OPERATION, "removes"), (BY_SCRIPT, "may remove"), (BY_MANAGER, "may remove")] {
        let cluster = pair(change);
        let dry_run = |node: &str, at: &str| {
            words(&cluster.hawiz_with(&["deactivate", "--on", node, "--dryrun"], &[("SSH_CONNECTION", &login(at))]))
        };
        let said = dry_run("a", "192.0.2.7");
        assert!(said.contains(&format!("your login uses 192.0.2.7, which this run {verb} from a.")), "{said}");
        assert!(said.contains("Log in at 192.0.2.1 (a) instead"), "{said}");
        for (node, at) in [("b", "192.0.2.7"), ("a", "192.0.2.1"), ("a", "198.51.100.1")] {
            let said = dry_run(node, at);
            assert!(said.contains("DRY RUN") && !said.contains("login"), "{change}, {node}, {at}: {said}");
        }
    }
}

#[test]
fn a_run_names_it_before_its_question_although_the_environment_was_cleared() {
    let cluster = pair(BY_MANAGER);
    let mut like_sudo = std::process::Command::new("sh");
    like_sudo.args(["-c", "env -u SSH_CONNECTION \"$0\" deactivate --on a --yes; exit", testkit::program()]);
    like_sudo.current_dir(&cluster.dir).envs(cluster.environment()).env("SSH_CONNECTION", login("192.0.2.7"));
    let ended = like_sudo.output().expect("there is a shell");
    let log = String::from_utf8_lossy(&ended.stdout);
    let (warning, question) = (log.find("your login uses 192.0.2.7"), log.find(": asked"));
    assert!(ended.status.success() && warning.is_some() && warning < question, "{log}");
}

#[test]
fn the_address_of_another_node_on_a_shared_interface_is_not_expected_to_move() {
    let cluster = pair(BY_MANAGER);
    let site = cluster.dir.join("hawiz.toml");
    let text = std::fs::read_to_string(&site).expect("the site file");
    std::fs::write(site, text.replace("[nodes.b]\n", "[nodes.b]\naddress = '192.0.2.7'\n")).expect("it is writable");
    add_program(&cluster, "ip", "printf '2: eth0    inet %s/24 scope global eth0\\n' 192.0.2.1 192.0.2.7");
    let login = [("SSH_CONNECTION", &*login("192.0.2.7"))];
    let said = words(&cluster.hawiz_with(&["deactivate", "--on", "a", "--dryrun"], &login));
    assert!(said.contains("DRY RUN") && !said.contains("login"), "{said}");
}
