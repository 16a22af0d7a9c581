//! The playbook for Pacemaker on AWS without a cluster: its plans, and how the output of the
//! cluster's programs is read.
//!
//! The lab (`tests/lab/aws.rs`) runs the real programs, but only in Debian's versions. This module
//! has the plans for RHEL, XML as other versions write it, and the values that must never be part
//! of a command.

mod account;
mod limits;
mod sources;

use std::process::{Command, Stdio};
use testkit::TestCluster;

const PROCEDURES: [(&str, &[&str]); 19] = [
    ("account", &[]),
    ("network", &["--set", "ssh_from=198.51.100.7/32"]),
    ("image", &[]),
    ("image", &["--set", "source=iso"]),
    ("image", &["--set", "source=composer"]),
    ("image", &["--set", "source=web-console"]),
    ("image", &["--set", "source=ami"]),
    ("install", &[]),
    ("create", &[]),
    ("fencing", &[]),
    ("fencing-keys", &[]),
    ("fencing-test", &["--on", "ip-10-0-0-58"]),
    ("resources", &[]),
    ("failover", &["--from", "ip-10-0-0-48"]),
    ("failover", &["--from", "ip-10-0-0-48", "--unplanned"]),
    ("back", &["--on", "ip-10-0-0-48"]),
    ("outside", &[]),
    ("shared-block", &[]),
    ("status", &[]),
];

fn example(args: &[&str]) -> String {
    let out = Command::new(env!("CARGO_BIN_EXE_hawiz"))
        .args(["--site", "examples/rhel-ha-aws/hawiz.toml", "--color", "never"])
        .args(args)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .stdin(Stdio::null())
        .output()
        .expect("hawiz was built for this test");
    assert!(out.status.success(), "{args:?}: {}", String::from_utf8_lossy(&out.stderr));
    String::from_utf8_lossy(&out.stdout).into_owned()
}

#[test]
fn every_procedure_is_planned_and_prints_as_a_checklist_whose_commands_a_shell_accepts() {
    for (procedure, args) in PROCEDURES {
        let sheet = example(&[&["plan", procedure], args, &["--format", "md", "-v"]].concat());
        let mut blocks = 0;
        for block in sheet.split("```").skip(1).step_by(2) {
            // Inside a list a fence is indented, and so is what stands in it.
            let code: String = block.lines().skip(1).map(|l| format!("{}\n", l.trim_start())).collect();
            let out = Command::new("sh").args(["-n", "-c", &code]).output().expect("there is sh");
            assert!(out.status.success(), "{procedure}:\n{code}{}", String::from_utf8_lossy(&out.stderr));
            blocks += 1;
        }
        assert!(blocks > 3 && sheet.contains("- [ ]"), "{procedure}:\n{sheet}");
    }
}

#[test]
fn who_is_to_be_fenced_is_asked_once() {
    let cluster = cluster_with("");
    for procedure in ["fencing-test", "back"] {
        let ended = cluster.hawiz(&["plan", procedure]).exits_with(2);
        assert_eq!(ended.err, "error: which node is it about? name it with --on NODE (n1)\n", "{procedure}");
    }
}

#[test]
fn no_cluster_is_forced_and_no_key_stands_among_arguments() {
    for (procedure, args) in PROCEDURES {
        let script = example(&[&["plan", procedure], args, &["--format", "sh"]].concat());
        for line in script.lines() {
            assert!(!line.contains("--force") || line.trim_start().starts_with('#'), "{procedure}: {line}");
            assert!(!line.contains("access_key=") && !line.contains("hacluster -p"), "{procedure}: {line}");
        }
    }
}

#[test]
fn rhel_keeps_the_repositories_that_the_packages_need_and_who_pays_aws_keeps_those_of_aws() {
    let own = example(&["plan", "install"]);
    for wanted in ["baseos", "appstream", "highavailability"] {
        assert!(own.contains(&format!("Enable rhel-8-for-x86_64-{wanted}-rpms")), "{own}");
    }
    assert!(!own.contains("--disable=\\*") && !own.contains("apt-get"), "{own}");
    let (repositories, removal) =
        (own.find("Enable rhel-8").expect("there"), own.find("Remove rh-amazon").expect("there"));
    assert!(repositories < removal, "the old ones go when the new ones are there");
    let managed = own.find("Let subscription-manager manage the repositories").expect("there");
    assert!(managed < repositories, "images of AWS's have that switched off, and then none can be enabled");
    let aws = example(&["plan", "install", "--set", "subscription=rhui"]);
    assert!(!aws.contains("subscription-manager") && !aws.contains("rh-amazon"), "{aws}");
}

/// As it was first released: whoever has it need not change it.
const RELEASED: &str = r#"
[inputs]
cluster = "newcluster"
region = "us-east-1"
vip = "10.0.0.68"
subscription = "rhsm"
repositories = ["rhel-8-for-x86_64-highavailability-rpms"]
volume_gib = 100
bucket = "images"
image = "/srv/rhel8.qcow2"
image_name = "rhel8"
instance_type = "t3.large"
subnet = "subnet-1"
security_group = "sg-1"
key_name = "cluster-admin"
[nodes.node1]
address = "10.0.0.48"
[nodes.node2]
address = "10.0.0.46"
[nodes.node3]
address = "10.0.0.58"
"#;

#[test]
fn a_site_file_of_the_first_release_is_still_in_order_with_all_its_procedures() {
    let cluster = TestCluster::new("");
    let playbook = concat!("playbook = \"", env!("CARGO_MANIFEST_DIR"), "/playbooks/rhel-ha-aws.toml\"");
    let without: String = RELEASED.lines().skip_while(|l| !l.starts_with("[nodes")).map(|l| format!("{l}\n")).collect();
    let fewest = format!("[inputs]\ncluster = \"c\"\nregion = \"us-east-1\"\nvip = \"10.0.0.68\"\n{without}");
    for site in [RELEASED, &fewest] {
        cluster.write_file("hawiz.toml", &format!("{playbook}\n{site}"));
        let valid = cluster.hawiz(&["validate"]).exits_with(0);
        assert!(!(valid.out + &valid.err).contains("warning:"), "{}", valid.err);
        for (procedure, args) in [
            ("install", &[][..]),
            ("create", &[]),
            ("fencing", &[]),
            ("fencing-keys", &[]),
            ("fencing-test", &["--on", "node3"]),
            ("resources", &[]),
            ("failover", &["--from", "node1"]),
            ("failover", &["--from", "node1", "--unplanned"]),
            ("back", &["--on", "node1"]),
            ("shared-block", &[]),
            ("image", &[]),
            ("status", &[]),
        ] {
            cluster.hawiz(&[&["plan", procedure], args].concat()).exits_with(0);
        }
    }
}

/// What a checklist has an operator type at this item, `part` of it: a shell's functions, and the block.
fn checklist_block(args: &[&str], item: &str, part: &str) -> String {
    let sheet = example(&[&["plan"], args, &["--format", "md", "-v"]].concat());
    let code =
        |from: &str| from.split("```sh\n").nth(1).and_then(|c| c.split("```").next()).expect("a block").to_string();
    let at = sheet.find(item).unwrap_or_else(|| panic!("`{item}` is not in:\n{sheet}"));
    let part = sheet[at..].find(part).unwrap_or_else(|| panic!("`{part}` is not at `{item}`")) + at;
    code(sheet.split_once("\n## Definitions").expect("they are at the end").1) + &code(&sheet[part..])
}

/// It is typed on that node: the exit code, and what is said.
fn run_block(cluster: &TestCluster, block: &str) -> (Option<i32>, String) {
    let path = format!("{}/bin:/usr/bin:/bin", cluster.dir.display());
    let out = Command::new("sh").args(["-c", block]).env("PATH", path).output().expect("there is sh");
    (out.status.code(), String::from_utf8_lossy(&[out.stdout, out.stderr].concat()).into_owned())
}

fn add_program(cluster: &TestCluster, name: &str, body: &str) {
    use std::os::unix::fs::PermissionsExt;
    let path = format!("bin/{name}");
    cluster.write_file(&path, &format!("#!/bin/sh\n{body}\n"));
    std::fs::set_permissions(cluster.dir.join(path), std::fs::Permissions::from_mode(0o755)).expect("it is ours");
}

/// A node whose `crm_mon` prints this.
fn cluster_with(xml: &str) -> TestCluster {
    let cluster = TestCluster::new("");
    let dir = cluster.dir.display().to_string();
    let playbook = concat!(env!("CARGO_MANIFEST_DIR"), "/playbooks/rhel-ha-aws.toml");
    cluster.write_file("xml", xml);
    cluster.write_file(
        "hawiz.toml",
        &format!(
            "playbook = \"{playbook}\"\n[inputs]\ncluster = \"c\"\nregion = \"us-east-1\"\nvip = \"10.0.0.68\"\n\
             [nodes.n1]\nvia = [\"env\", \"PATH={dir}/bin:/usr/bin:/bin\", \"sh\"]\nstate = \"{dir}/state/n1\"\n"
        ),
    );
    std::fs::create_dir(cluster.dir.join("bin")).expect("the folder is ours");
    for (name, body) in [
        ("crm_mon", format!("cat {dir}/xml")),
        ("systemctl", "echo ActiveState=active".into()),
        ("crm_resource", format!("echo \"$*\" >>{dir}/asked; sed -i '/<failure /d' {dir}/xml")),
        ("ip", "echo '2: eth0    inet 10.0.0.68/24 scope global secondary eth0'".into()),
        ("cibadmin", "case $* in *--xpath*) exit 105 ;; *) echo '<constraints/>' ;; esac".into()),
    ] {
        add_program(&cluster, name, &body);
    }
    cluster
}

/// As `crm_mon` has it; `%NODE` is what else is said of n1.
const XML: &str = r#"<?xml version="1.0"?>
<pacemaker-result api-version="2.3" request="crm_mon --output-as=xml"><summary>
 <current_dc present="true" version="2.0.3" name="n1" id="1" with_quorum="true"/>
 <cluster_options stonith-enabled="true"/></summary>
<nodes><node name="n10" id="2" online="false" standby="false" pending="false" unclean="false"/><node name="n1"
   id="1" %NODE/><node name="n2" online="true" standby="false" maintenance="false"/></nodes>
<resources><resource id="clusterfence" resource_agent="stonith:fence_aws" role="Started" active="true" failed="false" nodes_running_on="1">
<node name="n1" id="1" cached="true"/></resource>
<group id="networking-group" number_resources="3"><resource id="privip" role="Started" active="true" failed="false"><node name="n1" id="1"/></resource><resource id="vip" role="Started" active="true" failed="false"><node name="n1" id="1"/></resource>
<resource id="elastic" %ELASTIC</resource></group></resources>
<node_attributes><node name="n10"/></node_attributes></pacemaker-result>
"#;
const WELL: &str = r#"online="true" standby="false" pending="false" unclean="false""#;
const STARTED: &str = r#"role="Started" active="true" failed="false"><node name="n1" id="1"/>"#;

fn status(node: &str, elastic: &str) -> (Option<i32>, String) {
    let xml = XML.replace("%NODE", node).replace("%ELASTIC", elastic);
    let ended = cluster_with(&xml).hawiz(&["check", "status"]);
    (ended.code, ended.out + &ended.err)
}

#[test]
fn the_state_of_the_cluster_is_read_from_xml_however_its_lines_are_broken() {
    let (code, said) = status(WELL, STARTED);
    assert_eq!(code, Some(0), "{said}");
    for (node, word) in [
        (r#"online="true" standby="false" pending="true" unclean="false""#, "n1: pending"),
        (r#"online="false" standby="false" pending="false" unclean="true""#, "n1: unclean"),
        (r#"online="false" standby="false" pending="false" unclean="false""#, "n1: offline"),
    ] {
        let (code, said) = status(node, STARTED);
        assert!(code == Some(4) && said.contains(word), "{word}: {said}");
    }
    // On standby it is a member all the same.
    let (code, said) = status(&WELL.replace(r#"standby="false""#, r#"standby="true""#), STARTED);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn status_names_what_keeps_the_group_from_moving() {
    let ban = |resource: &str, weight: &str| {
        format!(r#"</resources><bans><ban id="cli-ban" resource="{resource}" node="n2" weight="{weight}"/></bans>"#)
    };
    for (old, new, cause) in [
        (r#"stonith-enabled="true""#, r#"stonith-enabled="false""#, Some("fencing is off")),
        ("<cluster_options", r#"<cluster_options maintenance-mode="true""#, Some("maintenance-mode --update false")),
        (r#"standby="false" maintenance"#, r#"standby="true" maintenance"#, Some("n2 is on standby")),
        (r#"maintenance="false""#, r#"maintenance="true""#, Some("n2 is in maintenance mode")),
        (r#"id="vip""#, r#"id="vip" managed="false""#, Some("does not manage vip")),
        ("</resources>", &ban("networking-group", "-1000000"), Some("by the constraint cli-ban")),
        ("</resources>", &ban("networking-group", "-50"), None),
        ("</resources>", &ban("backup", "-1000000"), None),
    ] {
        let xml = XML.replace("%NODE", WELL).replace("%ELASTIC", STARTED).replace(old, new);
        let ended = cluster_with(&xml).hawiz(&["check", "status"]).exits_with(if cause.is_some() { 4 } else { 0 });
        let said = Vec::from_iter((ended.out + &ended.err).split_whitespace().map(String::from)).join(" ");
        assert!(cause.is_none_or(|cause| said.contains(cause)), "{new}: {said}");
    }
}

#[test]
fn a_group_that_is_spread_or_stopped_is_not_held_by_anybody() {
    let spread = STARTED.replace(r#"name="n1""#, r#"name="n10""#);
    let (code, said) = status(WELL, &spread);
    assert!(code == Some(4) && said.contains("elastic runs on n10, the others on n1"), "{said}");
    let (code, said) = status(WELL, r#"role="Stopped" active="false" failed="false">"#);
    assert!(code == Some(4) && said.contains("elastic runs nowhere"), "{said}");
    let (code, said) = status(WELL, &STARTED.replace(r#"failed="false""#, r#"failed="true""#));
    assert!(code == Some(4) && said.contains("elastic runs nowhere"), "{said}");
}

#[test]
fn only_what_failed_of_the_fence_device_is_forgotten_when_it_is_to_run_again() {
    for (failed, asked) in [
        ("clusterfence_start_0", "--cleanup --resource clusterfence\n"),
        ("vip_monitor_10000", ""),
        ("clusterfence2_start_0", ""),
    ] {
        let failures = format!(
            "<failures>\n<failure op_key=\"{failed}\" node=\"n10\" exitstatus=\"error\"/>\n</failures></pacemaker-result>"
        );
        let xml = XML.replace("%NODE", WELL).replace("%ELASTIC", STARTED).replace("</pacemaker-result>", &failures);
        let cluster = cluster_with(&xml);
        let ended = cluster.hawiz(&["run", "fence-device", "--yes"]);
        assert_eq!(ended.code, Some(0), "{}{}", ended.out, ended.err);
        let told = std::fs::read_to_string(cluster.dir.join("asked")).unwrap_or_default();
        assert_eq!(told, asked, "{failed}");
    }
}

#[test]
fn the_clusters_own_fencing_is_waited_for_until_a_failure_stays_the_newest() {
    let wait = checklist_block(
        &["failover", "--from", "ip-10-0-0-48", "--unplanned"],
        "**Pacemaker's attempt to fence ip-10-0-0-48 is over**",
        "must be true",
    );
    const LOST: &str =
        r#"<node name="ip-10-0-0-48" id="2" online="false" standby="false" pending="false" unclean="true"/>"#;
    for (events, code, said) in [
        (&[][..], 1, "ip-10-0-0-48: unclean; fencing: not begun\n"),
        (&["pending", "failed"], 1, "ip-10-0-0-48: unclean; fencing: pending\n"),
        (&["success", "failed"], 1, "ip-10-0-0-48: unclean; fencing: success\n"),
        (&["failed", "success"], 0, "ip-10-0-0-48: unclean; its fencing failed\n"),
    ] {
        let events: String = events
            .iter()
            .map(|e| format!("<fence_event target=\"ip-10-0-0-48\" action=\"reboot\" status=\"{e}\"/>\n"))
            .collect();
        let cluster = cluster_with(&format!("<nodes>{LOST}</nodes><fence_history>\n{events}</fence_history>"));
        add_program(&cluster, "sleep", "");
        assert_eq!(run_block(&cluster, &wait), (Some(code), said.to_string()));
    }
    let back = LOST.replace("unclean=\"true\"", "unclean=\"false\"");
    assert_eq!(run_block(&cluster_with(&back), &wait), (Some(0), "ip-10-0-0-48: offline\n".to_string()));
}

#[test]
fn whoever_pays_aws_for_rhel_is_told_before_the_registration_and_public_addresses_are_refused() {
    let bill = checklist_block(&["install"], "**RHEL billing of ip-10-0-0-48**", "must be true");
    // `curl`, as the instance's metadata answer it: with a token, and in JSON.
    let metadata = |products: &str| {
        format!(
            "case \"$*\" in *PUT*) echo token ;; *'token: token'*/latest/meta-data/../dynamic/instance-identity/document) \
             echo '{{ \"billingProducts\" : {products} }}' ;; *) exit 22 ;; esac"
        )
    };
    for (products, said) in [
        ("[ \"bp-6fa54006\" ]", "AWS, by the hour\nwarning: AWS bills RHEL on ip-10-0-0-48 by the hour"),
        ("[ \"bp-63a5400a\" ]", "through your own Red Hat subscription, not through AWS\n"),
        ("null", "through your own Red Hat subscription, not through AWS\n"),
    ] {
        let cluster = cluster_with("");
        add_program(&cluster, "curl", &metadata(products));
        let (code, told) = run_block(&cluster, &bill);
        assert!(code == Some(0) && told.starts_with(said), "{products}: {told}");
    }
    let own =
        checklist_block(&["install"], "**10.0.0.48 is the address of ip-10-0-0-48 inside the VPC**", "must be true");
    let cluster = cluster_with("");
    assert_eq!(run_block(&cluster, &own), (Some(1), "10.0.0.68\n".to_string()));
    add_program(&cluster, "ip", "echo '2: eth0    inet 10.0.0.48/24 brd 10.0.0.255 scope global eth0'");
    assert_eq!(run_block(&cluster, &own), (Some(0), "10.0.0.48\n".to_string()));
}

#[test]
fn the_login_at_the_public_address_takes_only_the_key_of_the_node_that_has_it() {
    let login =
        checklist_block(&["outside"], "SSH from this machine to the Elastic IP reaches its node", "must be true");
    let cluster = cluster_with("");
    add_program(
        &cluster,
        "ssh",
        "for o; do case $o in UserKnownHostsFile=*) cat \"${o#*=}\" ;; esac; done; echo \"$*\" | grep -o 'Strict.*'",
    );
    let known: String = ["48", "46", "58"]
        .map(|n| format!("host_key_type_ip_10_0_0_{n}=ssh-ed25519 host_key_ip_10_0_0_{n}='AAAA{n} root@node'\n"))
        .concat();
    let written = format!("HOME=/nowhere\npublic_on=ip-10-0-0-46\npublic_at=203.0.113.5\n{known}");
    let said = "node ssh-ed25519 AAAA46\nStrictHostKeyChecking=yes ec2-user@203.0.113.5 hostname\n";
    let login = written + &login;
    assert_eq!(run_block(&cluster, &login), (Some(0), said.to_string()));
    // A refused login is a no, although ssh ends with 255.
    add_program(&cluster, "ssh", "exit 255");
    assert_eq!(run_block(&cluster, &login).0, Some(1));
}

#[test]
fn the_users_that_are_made_may_do_what_the_page_lists_and_nothing_else() {
    let page = include_str!("../../playbooks/rhel-ha-aws.md");
    let run = checklist_block(&["account"], "**Grant newcluster-fence its EC2 permissions**", "change:");
    for (who, row) in [("fence", "| the fencing user: "), ("nodes", "| the nodes: ")] {
        let cluster = cluster_with("");
        add_program(&cluster, "aws", "for policy; do :; done; printf '%s' \"$policy\"");
        let (code, policy) = run_block(&cluster, &run.replace("who=fence", &format!("who={who}")));
        let policy: serde_json::Value = serde_json::from_str(&policy).expect("a policy is JSON");
        let actions = policy["Statement"][0]["Action"].as_array().expect("a list");
        let mut may: Vec<&str> = actions.iter().filter_map(|a| a.as_str()?.strip_prefix("ec2:")).collect();
        let row = page.lines().find(|l| l.starts_with(row)).expect("the page has a table");
        // Every other piece stands between backquotes; those that begin with a capital are actions.
        let mut listed: Vec<&str> =
            row.split('`').skip(1).step_by(2).filter(|w| w.starts_with(char::is_uppercase)).collect();
        may.sort();
        listed.sort();
        assert_eq!((code, may), (Some(0), listed), "{who}");
    }
}

/// As the AWS command line of RHEL 8 (1.18) takes it: an address cannot be tagged while it is allocated.
const AWS: &str = r#"
echo "$*" >>"${0%/*}/../asked"
case "$*" in
  *allocate-address*--tag-specifications*) echo "Unknown options: --tag-specifications" >&2; exit 255 ;;
  *allocate-address* | *describe-addresses*eipalloc-1*) echo "eipalloc-1	35.169.153.122" ;;
  *create-tags*) [ ! -e "${0%/*}/../untagged" ] ;;
esac"#;

#[test]
fn a_public_address_is_tagged_or_given_back_and_that_of_a_cluster_made_by_hand_is_kept() {
    let item = "**Allocate an Elastic IP**";
    let (done, run) =
        (checklist_block(&["resources"], item, "nothing to do"), checklist_block(&["resources"], item, "change:"));
    let pair = "eipalloc-1\t35.169.153.122\n";
    let options = "--region us-east-1 --output text";
    let allocate = format!("ec2 allocate-address --domain vpc --query [AllocationId,PublicIp] {options}");
    let tag =
        format!("ec2 create-tags --resources eipalloc-1 --tags Key=hawiz,Value=newcluster/networking-group {options}");
    let asked = |cluster: &TestCluster| std::fs::read_to_string(cluster.dir.join("asked")).expect("AWS was asked");

    let cluster = cluster_with("");
    add_program(&cluster, "aws", AWS);
    assert_eq!(run_block(&cluster, &run), (Some(0), pair.to_string()));
    assert_eq!(asked(&cluster), format!("{allocate}\n{tag}\n"));

    let cluster = cluster_with("");
    add_program(&cluster, "aws", AWS);
    cluster.write_file("untagged", "");
    assert_eq!(run_block(&cluster, &run), (Some(1), String::new()));
    assert_eq!(
        asked(&cluster),
        format!("{allocate}\n{tag}\nec2 release-address --allocation-id eipalloc-1 {options}\n")
    );

    // (Nothing is tagged.)
    let cluster = cluster_with("");
    add_program(&cluster, "aws", AWS);
    add_program(
        &cluster,
        "cibadmin",
        "echo '<nvpair id=\"elastic-allocation\" name=\"allocation_id\" value=\"eipalloc-1\"/>'",
    );
    assert_eq!(run_block(&cluster, &done), (Some(0), pair.to_string()));
    add_program(&cluster, "cibadmin", "exit 105");
    assert_eq!(
        run_block(&cluster, &done),
        (Some(1), "no Elastic IP is tagged hawiz=newcluster/networking-group\n".to_string())
    );
}

#[test]
fn only_the_replacement_of_a_terminated_instance_may_answer_at_its_address() {
    let is_silent = |ping: u8, state: &str| {
        let script = format!("ping() {{ return {ping}; }}; ec2() {{ echo {state}; }}; . \"$0\"; _aws_is_silent c i-1");
        let file = testkit::project().join("playbooks/rhel-ha-aws/membership.sh");
        std::process::Command::new("sh").args(["-c", &script]).arg(file).output().unwrap().status.code()
    };
    let cases = [(1, "stopped"), (0, "terminated"), (0, "stopped"), (0, ""), (2, "terminated")];
    assert_eq!(cases.map(|(ping, state)| is_silent(ping, state)), [0, 0, 1, 1, 126].map(Some));
}
