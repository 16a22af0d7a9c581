//! What an activation makes of xCAT's tables and of the last active node's /etc/hosts.

use super::namespaces_permitted;
use super::sandbox::Sandbox;
use super::shared::{ACTIVATE, hawiz, standby};

const TABLES: &str = "/stub/state/shared/xcat";
const NETWORK: &str = "network/10_0_0_0-255_0_0_0";

fn set(sandbox: &Sandbox, attributes: &[(&str, &str)]) {
    for (path, value) in attributes {
        sandbox.write(&format!("{TABLES}/{path}"), value);
    }
}

fn get(sandbox: &Sandbox, path: &str) -> String {
    sandbox.read(&format!("{TABLES}/{path}"))
}

#[test]
fn only_the_management_nodes_own_addresses_give_way_to_the_virtual_ip() {
    if !namespaces_permitted(&["own addresses in xCAT's tables".into()]) {
        return;
    }
    let sandbox = standby("own-addresses", &[]);
    sandbox
        .write("/HA/etc/xcat/hawiz-tables", "network 10_0_0_0-255_0_0_0 eth0\nhosts -\nown 10.5.106.70\nby xcatmn1\n");
    set(
        &sandbox,
        &[
            ("site/clustersite/master", "10.5.106.70"),
            ("site/clustersite/ntpservers", "10.9.9.9"),
            (&format!("{NETWORK}/nameservers"), "10.5.106.70,10.5.106.5,10.9.9.9"),
            ("node/cn1/ip", "10.5.0.1"),
            ("node/cn1/groups", "all"),
            ("node/cn1/nfsserver", "xcatmn1-p"),
            ("node/far/ip", "192.0.2.5"),
            ("node/far/groups", "all"),
        ],
    );
    sandbox
        .write("/HA/tftpboot/pxelinux.cfg/cn1", "xcatd=10.5.106.70:3001 dns=10.5.106.70,10.5.106.70 ip=10.5.106.700\n");
    sandbox.write("/HA/tftpboot/pxelinux.cfg/xcatmn1-p", "ip=10.5.106.70\n");
    let (code, said) = hawiz(&sandbox, ACTIVATE);
    assert!(code == Some(0) && said.contains("define new nodes of this network with xcatmaster=10.5.106.7"), "{said}");
    for (path, value) in [
        ("site/clustersite/master", "10.5.106.7"),
        (&format!("{NETWORK}/tftpserver"), "10.5.106.7"),
        (&format!("{NETWORK}/nameservers"), "10.5.106.7,10.9.9.9"),
        (&format!("{NETWORK}/ntpservers"), ""),
        (&format!("{NETWORK}/logservers"), "10.5.106.7"),
        ("node/cn1/xcatmaster", "10.5.106.7"),
        ("node/cn1/nfsserver", "10.5.106.7"),
        // It is in another network, so the group gets no value either.
        ("node/far/xcatmaster", ""),
        ("group/all/xcatmaster", ""),
    ] {
        assert_eq!(get(&sandbox, path), value, "{path}");
    }
    let boot = |node: &str| sandbox.read(&format!("/HA/tftpboot/pxelinux.cfg/{node}"));
    assert_eq!(boot("cn1"), "xcatd=10.5.106.7:3001 dns=10.5.106.7,10.5.106.7 ip=10.5.106.700\n");
    assert_eq!(boot("xcatmn1-p"), "ip=10.5.106.70\n");
    sandbox.delete();
}

#[test]
fn service_nodes_go_on_naming_themselves() {
    if !namespaces_permitted(&["a cluster with service nodes".into()]) {
        return;
    }
    let sandbox = standby("service-nodes", &[]);
    let tftp = format!("{NETWORK}/tftpserver");
    set(
        &sandbox,
        &[
            (&tftp, "<xcatmaster>"),
            ("node/sn1/ip", "10.5.1.1"),
            ("node/cn1/ip", "10.5.0.1"),
            ("node/cn1/servicenode", "sn1"),
        ],
    );
    let (code, said) = hawiz(&sandbox, ACTIVATE);
    assert!(code == Some(0) && said.contains("there are service nodes, so hawiz does not set tftpserver"), "{said}");
    let values = [&tftp, "node/cn1/xcatmaster", "node/sn1/xcatmaster"].map(|path| get(&sandbox, path));
    assert_eq!(values, ["<xcatmaster>", "", "10.5.106.7"]);
    sandbox.delete();
}

#[test]
fn names_are_added_moved_and_removed_and_a_line_that_an_operator_wrote_stays() {
    if !namespaces_permitted(&["names of the last active node".into()]) {
        return;
    }
    let sandbox = standby("merged", &[]);
    let base = sandbox.read("/etc/hosts");
    let own = "10.5.0.1\tcn1 # rack 1\n10.5.0.2 cn2 login\n10.5.0.3 cn3\n10.5.0.4 retired\n10.5.0.5 local cn5\n";
    sandbox.write("/etc/hosts", &format!("{base}{own}"));
    let note = "network 10_0_0_0-255_0_0_0 eth0\n\
        hosts 10.5.0.1,cn1;10.5.0.2,cn2;10.5.0.33,cn3;10.5.0.5,cn5;10.5.0.6,pool;10.5.0.7,pool\n\
        gone 10.5.0.2,login;10.5.0.4,retired\nunlisted cn1\nstate final\nby xcatmn1\n";
    sandbox.write("/HA/etc/xcat/hawiz-tables", note);
    // The tables differed for cn1 on the last active node as well; cn2 got its interface afterwards.
    set(&sandbox, &[("node/cn1/ip", "10.5.0.111"), ("node/cn2/ip", "10.5.0.2"), ("node/cn2/nicips.ib0", "10.7.0.2")]);
    let (code, said) = hawiz(&sandbox, ACTIVATE);
    assert_eq!(code, Some(0), "{said}");
    let merged = "10.5.0.1\tcn1 # rack 1\n10.5.0.5 cn5 local\n10.5.0.33 cn3\n10.5.0.6 pool\n10.5.0.7 pool\n\
        10.5.0.2 cn2 cn2.cluster.com \n10.7.0.2 cn2-ib0 cn2-ib0.cluster.com \n";
    assert_eq!(sandbox.read("/etc/hosts"), format!("{base}{merged}"));
    sandbox.delete();
}

#[test]
fn own_lines_come_before_the_nodes_because_makedhcp_drops_what_follows_them() {
    let cluster = testkit::TestCluster::new("");
    let node = "#xCAT host declaration for cn1 aka host cn1 start\nhost cn1 {\n} #xCAT host declaration for cn1 aka host cn1 end\n";
    cluster.write_file("w/dhcpd.conf", "option own 1;\n");
    cluster.write_file("dhcpd.conf", &format!("authoritative;\n{node}"));
    let twice =
        "own_lines=w; . \"$0\"; _xcat_with_own_lines dhcpd.conf >w/a/dhcpd.conf; _xcat_with_own_lines w/a/dhcpd.conf";
    let script = testkit::project().join("playbooks/xcat/own-lines.sh");
    let ran = std::process::Command::new("sh").args(["-ec", twice]).arg(script).current_dir(&cluster.dir).output();
    let own = "# hawiz: begin of w/dhcpd.conf\noption own 1;\n# hawiz: end of these lines\n";
    assert_eq!(String::from_utf8(ran.unwrap().stdout).unwrap(), format!("authoritative;\n{own}{node}"));
}
