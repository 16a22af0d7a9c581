//! A site file with `local = true` that was copied to another node.

use super::assert_unchanged;
use super::two_nodes::pair;
use std::process::Command;
use testkit::TestCluster;

/// Runs hawiz on a machine that has the address 192.0.2.12 and no route.
fn on_the_second_node(cluster: &TestCluster, args: &[&str]) -> (Option<i32>, String) {
    let script =
        r#"ip link set lo up && ip addr add 192.0.2.12/32 dev lo && mount --bind hosts /etc/hosts && exec "$@""#;
    let mut command = Command::new("unshare");
    command.args(["-rnm", "sh", "-c", script, "sh"]).arg(testkit::program()).args(args);
    let ended = command.current_dir(&cluster.dir).envs(cluster.environment()).output().expect("unshare is there");
    (ended.status.code(), String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned())
}

fn write_site(cluster: &TestCluster, of_a: &str, of_b: &str) {
    let dir = cluster.dir.display();
    let nodes = format!("[nodes.a]\nlocal = true\nstate = \"state/a\"\n{of_a}\n[nodes.b]\n{of_b}\n");
    cluster.write_file("hawiz.toml", &format!("playbook = \"playbook.toml\"\n[inputs]\nw = \"{dir}/w\"\n{nodes}"));
}

#[test]
fn no_step_for_the_local_node_runs_on_another_one() {
    if !Command::new("unshare").args(["-rnm", "ip", "link"]).output().is_ok_and(|ended| ended.status.success()) {
        return testkit::skip("no `unshare -rnm` here");
    }
    let cluster = pair("");
    cluster.write_file("hosts", "127.0.0.1 localhost\n127.0.1.1 debian\n192.0.2.12 second\n192.0.2.13 third\n");
    for (of_a, address) in [("address = \"192.0.2.11\"", "192.0.2.12"), ("", "second"), ("", "debian")] {
        write_site(&cluster, of_a, &format!("address = \"{address}\""));
        for command in [&["deactivate", "--on", "a", "--yes"][..], &["deactivate", "--yes"], &["status"], &["nodes"]] {
            let (code, said) = on_the_second_node(&cluster, command);
            let error = format!("error: the site file says that a is this machine, but this machine is b ({address})");
            assert!(code == Some(4) && said.starts_with(&error), "{command:?}: {code:?} {said}");
            assert!(said.contains("move `local = true` from [nodes.a] to [nodes.b]"), "{said}");
        }
    }
    assert_unchanged(&cluster);
    for of_b in ["address = \"third\"", "address = \"localhost\"", "address = \"192.0.2.12\"\nport = 2222"] {
        write_site(&cluster, "", of_b);
        let (code, said) = on_the_second_node(&cluster, &["plan", "deactivate"]);
        assert_eq!(code, Some(0), "{of_b}: {said}");
    }
}
