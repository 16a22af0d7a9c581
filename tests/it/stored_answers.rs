//! Answers files that releases have written. The `README.md` in each `tests/data/released-*` describes them.

use crate::renew::run_suggested;
use testkit::{CommandOutput, TestCluster, project};

/// A folder with a stored site and its files, and the command in the first line of the answers file `name`.
fn stored(folder: &str, name: &str) -> (TestCluster, String) {
    let cluster = TestCluster::new("");
    for file in crate::stored_state::sorted(&project().join("tests/data").join(folder)).iter().filter(|f| f.is_file()) {
        std::fs::copy(file, cluster.dir.join(file.file_name().unwrap())).unwrap();
    }
    let text = std::fs::read_to_string(cluster.dir.join(format!("{name}.toml"))).unwrap();
    let command = text.lines().next().and_then(|line| line.strip_prefix("# answers for: hawiz ")).unwrap();
    (cluster, format!("plan {command} --answers {name}.toml"))
}

fn run(cluster: &TestCluster, command: &str) -> CommandOutput {
    cluster.hawiz(&Vec::from_iter(command.split(' ')))
}

#[test]
fn the_digests_of_an_own_playbook_stay_valid_until_it_is_edited() {
    for name in ["activate", "deactivate", "failover", "rejoin", "setup"] {
        let (cluster, plan) = stored("released-12936366/own", name);
        run(&cluster, &format!("{plan} --renew")).exits_with(0).prints("no digest to renew");
        run(&cluster, &plan).exits_with(0);
        let playbook = std::fs::read_to_string(cluster.dir.join("redis.toml")).unwrap();
        cluster.write_file("redis.toml", &playbook.replace("/dev/null\"", "/tmp/history\""));
        run(&cluster, &plan).exits_with(4).prints("these answers are outdated");
    }
}

#[test]
fn the_refusal_for_a_shipped_playbook_names_the_new_gates_and_the_command_that_renews_the_file() {
    for (folder, name, new_gate) in [
        ("postgres", "failover", "failover/readers"),
        ("postgres", "setup-server", "setup-server/limits"),
        ("mariadb", "setup", "setup/new-password"),
    ] {
        let (cluster, plan) = stored(&format!("released-143d372f/{folder}"), name);
        let refusal = run(&cluster, &plan);
        let new_gates = refusal.err.split_once("the file lacks these gates:").map(|(_, gates)| gates);
        assert!(new_gates.unwrap_or_default().contains(new_gate), "{}", refusal.err);
        run_suggested(&cluster, &refusal).exits_with(0).prints(new_gate);
        // No stage is skipped because the file lacks its gate.
        run(&cluster, &format!("{plan} --format json")).exits_with(0).prints(new_gate);
    }
}
