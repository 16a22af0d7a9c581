//! Every source for an image, up to instances that answer: `hawiz run image` with stubs of all
//! programs.
//!
//! The lab has neither Image Builder nor an installation DVD. Here hawiz runs every step for each
//! source; the calls to AWS are in `aws/asked`.

use super::add_program;
use std::path::Path;
use testkit::{CommandOutput, TestCluster};

/// The programs for which `standin` stands in.
const PROGRAMS: [&str; 8] = ["aws", "qemu-img", "virt-install", "virsh", "guestfish", "composer-cli", "ssh", "uname"];

/// An operator's machine and an account that has only the network. An image without faults is there in two formats.
pub(super) fn control_host() -> TestCluster {
    let mut cluster = TestCluster::new("");
    let dir = cluster.dir.display().to_string();
    cluster.env.push(("PATH".into(), format!("{dir}/bin:{dir}/system")));
    for folder in ["bin", "aws", "system"] {
        std::fs::create_dir(cluster.dir.join(folder)).expect("the folder is ours");
    }
    // A program whose stand-in a test removes must be missing, and no test may install a package.
    let hidden = [&PROGRAMS[..], &["yum", "apt-get", "sudo", "python3"]].concat();
    for program in ["/usr/bin", "/bin"].iter().flat_map(std::fs::read_dir).flatten().flatten() {
        let link = cluster.dir.join("system").join(program.file_name());
        if !hidden.iter().any(|name| program.file_name() == *name) && !link.is_symlink() {
            std::os::unix::fs::symlink(program.path(), link).expect("the folder is ours");
        }
    }
    for name in PROGRAMS {
        add_program(&cluster, name, include_str!("../../scripts/aws-standin"));
    }
    add_program(&cluster, "uname", "echo x86_64");
    for (name, text) in [
        ("aws/images", ""),
        ("aws/instances", ""),
        ("aws/zone", "us-east-1a\n"),
        ("aws/pair", "newcluster\n"),
        ("rhel.qcow2", "RHEL\n"),
        ("rhel.raw", "RHEL, raw\n"),
        ("rhel.iso", ""),
    ] {
        cluster.write_file(name, text);
    }
    let nodes: String =
        (1..=3).map(|n| format!("[nodes.node{n}]\naddress = \"10.0.0.{n}0\"\nvia = [\"false\"]\n")).collect();
    cluster.write_file(
        "hawiz.toml",
        &format!(
            "playbook = \"{}/playbooks/rhel-ha-aws.toml\"\n[inputs]\ncluster = \"newcluster\"\nregion = \"us-east-1\"\n\
             bucket = \"images\"\nimage_name = \"rhel-ha\"\nblueprint = \"rhel-ha\"\niso = \"{dir}/rhel.iso\"\n{nodes}",
            env!("CARGO_MANIFEST_DIR")
        ),
    );
    cluster
}

/// `hawiz run image` with these inputs, unattended.
pub(super) fn image(cluster: &TestCluster, inputs: &[&str]) -> CommandOutput {
    let sets: Vec<String> = inputs.iter().map(|i| i.replace("DIR", &cluster.dir.display().to_string())).collect();
    let mut args = vec!["run", "image", "--yes"];
    for set in &sets {
        args.extend(["--set", set]);
    }
    cluster.hawiz(&args)
}

/// What was told to the programs.
pub(super) fn aws_calls(cluster: &TestCluster) -> String {
    std::fs::read_to_string(cluster.dir.join("aws/asked")).unwrap_or_default()
}

#[track_caller]
fn launched(cluster: &TestCluster, from: &str) {
    let asked = aws_calls(cluster);
    let launches: Vec<&str> = asked.lines().filter(|l| l.contains("run-instances")).collect();
    assert_eq!(launches.len(), 3, "{asked}");
    for (launch, n) in launches.iter().zip(1..) {
        assert!(launch.contains(&format!("--image-id {from} ")), "{launch}");
        assert!(launch.contains(&format!("--private-ip-address 10.0.0.{n}0 ")), "{launch}");
    }
    let logins = asked.lines().filter(|l| l.starts_with("ssh ") && l.ends_with("ec2-user@192.0.2.1 hostname")).count();
    assert!(logins >= 3, "each node must answer: {asked}");
}

#[test]
fn nodes_are_made_of_a_disk_image_in_any_format_and_a_raw_one_is_not_converted() {
    let cluster = control_host();
    image(&cluster, &["image=DIR/rhel.qcow2"]).exits_with(0);
    launched(&cluster, "ami-1");
    assert!(aws_calls(&cluster).contains("qemu-img convert -f qcow2 -O raw"), "{}", aws_calls(&cluster));
    // A second run finds everything so.
    let before = aws_calls(&cluster).matches("run-instances").count();
    image(&cluster, &["image=DIR/rhel.qcow2"]).exits_with(0);
    assert_eq!(aws_calls(&cluster).matches("run-instances").count(), before);

    let cluster = control_host();
    image(&cluster, &["image=DIR/rhel.raw", "architecture=aarch64"]).exits_with(0);
    launched(&cluster, "ami-1");
    let asked = aws_calls(&cluster);
    assert!(!asked.contains("qemu-img convert") && asked.contains("--architecture arm64"), "{asked}");
    assert!(asked.contains("--instance-type t4g.medium"), "{asked}");
    assert!(cluster.dir.join("rhel.raw").exists());
}

#[test]
fn nodes_are_made_of_the_installation_dvd() {
    let cluster = control_host();
    // A file stands in for the device, which not every machine has.
    let shipped = concat!(env!("CARGO_MANIFEST_DIR"), "/playbooks/rhel-ha-aws.toml");
    let read = |path: &Path| std::fs::read_to_string(path).expect("the file is there");
    let kvm = cluster.dir.join("kvm").display().to_string();
    testkit::copy_included("rhel-ha-aws", &cluster.dir);
    let playbook = testkit::shipped_text("rhel-ha-aws");
    cluster.write_file("aws.toml", &playbook.replace("[ -e /dev/kvm ]", &format!("[ -e '{kvm}' ]")));
    cluster.write_file("hawiz.toml", &read(&cluster.dir.join("hawiz.toml")).replace(shipped, "aws.toml"));
    let inputs = ["source=iso", "image=DIR/new.qcow2"];
    image(&cluster, &inputs).exits_with(4).prints("switch virtualisation on");
    cluster.write_file("kvm", "");
    image(&cluster, &inputs).exits_with(0);
    launched(&cluster, "ami-1");
    let kickstart = std::fs::read_to_string(cluster.dir.join("aws/kickstart")).expect("the installer was given one");
    for line in [
        "@^minimal-environment",
        "part /boot --fstype=xfs --size=1024",
        "services --enabled=sshd,cloud-init",
        "network --bootproto=dhcp --device=link --activate",
        "echo 'add_drivers+=\" nvme xen-netfront xen-blkfront \"' >/etc/dracut.conf.d/ec2.conf",
        "echo 'system_info: { default_user: { name: ec2-user } }' >/etc/cloud/cloud.cfg.d/90-login.cfg",
    ] {
        assert!(kickstart.lines().any(|l| l == line), "{line}\n{kickstart}");
    }
}

#[test]
fn nodes_are_made_by_image_builder_and_its_file_with_the_key_is_gone() {
    let cluster = control_host();
    image(&cluster, &["source=composer"]).exits_with(0);
    launched(&cluster, "ami-1");
    let profile = std::fs::read_to_string(cluster.dir.join("aws/profile")).expect("Image Builder was given one");
    assert_eq!(
        profile,
        "provider = \"aws\"\n[settings]\naccessKeyID = \"my-access_key_id\"\nsecretAccessKey = \"my-secret_access_key\"\n\
         sessionToken = \"my-session_token\"\nbucket = \"images\"\nregion = \"us-east-1\"\nkey = \"rhel-ha\"\n"
    );
    let asked = aws_calls(&cluster);
    let file = asked.lines().find_map(|l| l.strip_prefix("composer-cli compose start rhel-ha ami rhel-ha "));
    assert!(!std::path::Path::new(file.expect("a build was started")).exists());

    // By hand: whoever builds it in the web console is told what to enter, and once the AMI is there nobody is asked.
    let cluster = control_host();
    image(&cluster, &["source=web-console"]).exits_with(4).prints("image/web-console/create");
    cluster.write_file("aws/images", "ami-7 rhel-ha none x86_64 RunInstances\n");
    image(&cluster, &["source=web-console"]).exits_with(0);
    launched(&cluster, "ami-7");
}

#[test]
fn nodes_are_made_of_an_ami_that_exists_and_two_bills_are_told_of_before_the_launch() {
    let cluster = control_host();
    cluster.write_file(
        "aws/images",
        "ami-8 golden none x86_64 RunInstances:00g0\nami-9 hourly none x86_64 RunInstances:0010\n",
    );
    let ended = image(&cluster, &["source=ami", "ami=ami-8"]).exits_with(0);
    launched(&cluster, "ami-8");
    assert!(!(ended.out + &ended.err).contains("two bills"));
    let asked = aws_calls(&cluster);
    assert!(!asked.contains("aws s3") && !asked.contains("vmimport"), "nothing is uploaded: {asked}");

    cluster.write_file("aws/instances", "");
    image(&cluster, &["source=ami", "ami=ami-9"]).exits_with(0).prints("two bills");
    cluster.write_file("aws/instances", "");
    let ended = image(&cluster, &["source=ami", "ami=ami-9", "subscription=rhui"]).exits_with(0);
    assert!(!(ended.out + &ended.err).contains("two bills"));
    image(&cluster, &["source=ami", "ami=ami-9", "architecture=aarch64"]).exits_with(4).prints("x86_64");
}

#[test]
fn an_image_that_nobody_could_log_in_to_is_never_uploaded() {
    let cluster = control_host();
    cluster.write_file("bare.qcow2", "SSH is not enabled: systemctl enable sshd\n");
    image(&cluster, &["image=DIR/bare.qcow2"]).exits_with(4).prints("systemctl enable sshd");
    assert!(!aws_calls(&cluster).contains("s3 cp"));
    // Drivers are put in, and looked for again.
    cluster.write_file("old.qcow2", "/boot/initramfs-4.18.img lacks nvme\n");
    image(&cluster, &["image=DIR/old.qcow2"]).exits_with(0);
    assert!(aws_calls(&cluster).contains("dracut -f --no-hostonly --regenerate-all"), "{}", aws_calls(&cluster));
    // Without guestfish an operator looks, or says that they know.
    let cluster = control_host();
    std::fs::remove_file(cluster.dir.join("bin/guestfish")).expect("it was put there");
    image(&cluster, &["image=DIR/rhel.qcow2"]).exits_with(4).prints("image/fit/by-hand");
    cluster.write_file("answers.toml", "[manual]\n\"image/fit/by-hand\" = \"done\"\n");
    let set = format!("image={}/rhel.qcow2", cluster.dir.display());
    cluster.hawiz(&["run", "image", "--yes", "--answers", "answers.toml", "--set", &set]).exits_with(0);
    launched(&cluster, "ami-1");
    image(&cluster, &["image=DIR/rhel.qcow2", "image_checked=true"]).exits_with(0);
}

#[test]
fn each_source_names_the_inputs_that_it_lacks() {
    let cluster = control_host();
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it was put there");
    let bare: String = site
        .lines()
        .filter(|l| !["bucket", "image_name", "blueprint", "iso"].iter().any(|i| l.starts_with(i)))
        .map(|l| format!("{l}\n"))
        .collect();
    cluster.write_file("hawiz.toml", &bare);
    for (source, missing) in [
        ("file", "missing: bucket image_name image"),
        ("iso", "missing: bucket image_name image iso"),
        ("composer", "missing: bucket image_name blueprint"),
        ("web-console", "missing: bucket image_name blueprint"),
        ("ami", "missing: ami"),
    ] {
        cluster
            .hawiz(&["run", "image", "--dryrun", "--set", &format!("source={source}")])
            .exits_with(4)
            .prints(missing);
    }
    assert!(
        !aws_calls(&cluster).lines().any(|l| l.starts_with("ssh ")),
        "nobody is logged in to before there are instances"
    );
}
