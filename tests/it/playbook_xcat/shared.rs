//! The requirements of an activation that are checked before any service starts: hosts, tables,
//! directories.
//!
//! `xcatha.py` asks the operator about these or does not check them, so no recorded scenario has
//! them.

use super::sandbox::{Sandbox, StopMethod};
use super::{changes, namespaces_permitted, scenario, site, two};
use std::time::Duration;

/// xcatmn2, a standby whose share has a note of xcatmn1.
pub(super) fn standby(name: &str, inputs: &[(&str, String)]) -> Sandbox {
    let mut sandbox = Sandbox::prepare(&scenario("na-ok"), name);
    sandbox.env.push(("STUB_HOST".into(), "xcatmn2".into()));
    let inputs = [&[("vip", "10.5.106.7".to_string())], inputs].concat();
    sandbox.write("/site/hawiz.toml", &site(&two(), &inputs, Some("xcatmn2")));
    sandbox
}

pub(super) fn hawiz(sandbox: &Sandbox, line: &str) -> (Option<i32>, String) {
    let ran = sandbox.run(&["sh", "-c", line], Duration::from_secs(100), StopMethod::Terminate);
    (ran.code, ran.stdout + &ran.screen)
}

pub(super) const ACTIVATE: &str = "exec /opt/hawiz/hawiz activate --yes -v";

#[test]
fn a_network_that_xcat_does_not_have_is_refused_before_a_service_starts() {
    if !namespaces_permitted(&["a network that xCAT does not have".into()]) {
        return;
    }
    let sandbox = standby("networks", &[]);
    sandbox.write("/HA/etc/xcat/hawiz-tables", "domain cluster.com\nnetwork 10_9 eth0\nhosts -\nby xcatmn1\n");
    let (code, said) = hawiz(&sandbox, ACTIVATE);
    assert_eq!(code, Some(4), "{said}");
    assert!(said.contains("networks table has no 10_0_0_0-255_0_0_0. Its networks: 10_9"), "{said}");
    assert_eq!(changes(&sandbox.read("/stub/trace")), [], "{said}");
    sandbox.delete();
}

#[test]
fn a_mariadb_that_would_not_listen_on_the_virtual_ip_is_refused_before_a_service_starts() {
    if !namespaces_permitted(&["MariaDB with Debian's bind-address".into()]) {
        return;
    }
    let sandbox = standby("bind-address", &[("db", "mariadb".to_string())]);
    sandbox.write("/HA/etc/xcat/cfgloc", "mysql:dbname=xcatdb;host=10.5.106.7|xcatadmin|cluster\n");
    sandbox.write("/HA/var/lib/mysql/ibdata1", "data\n");
    sandbox.write("/stub/rules", "my_print_defaults --mysqld ;; out=--bind-address=127.0.0.1\\n\n");
    let link = "rm -rf /var/lib/mysql; ln -s /HA/var/lib/mysql /var/lib/mysql";
    let (code, said) = hawiz(&sandbox, &format!("{link}; {ACTIVATE}"));
    assert!(code == Some(4) && said.contains("would listen only on 127.0.0.1"), "{said}");
    assert_eq!(changes(&sandbox.read("/stub/trace")), [], "{said}");
    sandbox.write("/stub/rules", "my_print_defaults --mysqld ;; out=--bind-address=0.0.0.0\\n\n");
    let (code, said) = hawiz(&sandbox, ACTIVATE);
    assert_eq!(code, Some(0), "{said}");
    sandbox.delete();
}

#[test]
#[ignore = "takes long"]
fn hosts_that_only_the_last_active_node_knew_are_taken_over_and_given_back() {
    if !namespaces_permitted(&["hosts of the last active node".into()]) {
        return;
    }
    let sandbox = standby("hosts", &[]);
    let before = sandbox.read("/etc/hosts");
    let note =
        "domain cluster.com\nnetwork 10_0_0_0-255_0_0_0 eth0\nhosts 10.5.0.1,cn1;10.5.106.99,xcatmn1-p\nby xcatmn1\n";
    sandbox.write("/HA/etc/xcat/hawiz-tables", note);
    // It was changed here after the note was written: that address stays.
    let (code, said) = hawiz(&sandbox, &format!("sleep 1; touch /etc/hosts; {ACTIVATE}"));
    assert_eq!(code, Some(0), "{said}");
    assert!(said.contains("keeps its own address for xcatmn1-p"), "{said}");
    assert_eq!(sandbox.read("/etc/hosts"), format!("{before}10.5.0.1 cn1\n"));
    assert!(sandbox.read("/HA/etc/xcat/hawiz-tables").ends_with("by xcatmn2\n"), "the next one finds its note");
    let (code, said) = hawiz(&sandbox, "exec /opt/hawiz/hawiz rollback --yes");
    assert_eq!(code, Some(9), "{said}");
    assert_eq!(sandbox.read("/etc/hosts"), before);
    sandbox.delete();
}

#[test]
#[ignore = "takes long"]
fn a_directory_may_be_a_mount_of_its_own_and_must_be_one_then() {
    if !namespaces_permitted(&["a directory that is a mount of its own".into()]) {
        return;
    }
    let sandbox = standby("mounts", &[]);
    let site = sandbox.read("/site/hawiz.toml").replace("[inputs]\n", "[inputs]\nmounts = [\"/install\"]\n");
    sandbox.write("/site/hawiz.toml", &site);
    let apart = "rm -f /install; mkdir -p /install";
    let (code, said) = hawiz(&sandbox, &format!("{apart}; {ACTIVATE}"));
    assert_eq!(code, Some(4), "{said}");
    assert!(said.contains("/install is on this node's own file system"), "{said}");
    let (code, said) = hawiz(&sandbox, &format!("/bin/mount -t tmpfs nas /install && {ACTIVATE}"));
    assert_eq!(code, Some(0), "{said}");
    assert!(said.contains("/install is on nas"), "{said}");
    sandbox.delete();
}

#[test]
fn a_failover_compares_the_hosts_before_the_other_node_gives_anything_up() {
    if !namespaces_permitted(&["a planned failover".into()]) {
        return;
    }
    let sandbox = standby("failover", &[("hosts", "keep".to_string())]);
    sandbox.write("/stub/state/shared/xcat/node/cn1/groups", "all");
    let (code, said) = hawiz(&sandbox, "exec /opt/hawiz/hawiz activate --on xcatmn1 --yes");
    assert_eq!(code, Some(0), "{said}");
    sandbox.clear_trace();
    let (code, said) = hawiz(&sandbox, "exec /opt/hawiz/hawiz failover --to xcatmn2 --yes -v");
    assert_eq!(code, Some(0), "{said}");
    // Both nodes have one /etc/hosts here, and cn1 is in none.
    let (known, stop) = (said.find("/etc/hosts has them all"), said.find("change: Stop postgresql"));
    assert!(known.is_some() && known < stop, "{said}");
    let seen = changes(&sandbox.read("/stub/trace"));
    let at = |host: &str, command: &str| seen.iter().position(|(h, c)| h == host && c == command);
    let (stop, start) = (at("xcatmn1", "systemctl stop postgresql"), at("xcatmn2", "systemctl start postgresql"));
    assert!(stop.is_some() && stop < start, "{seen:?}");
    sandbox.delete();
}
