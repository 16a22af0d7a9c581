//! `run.copy`: a file travels from one node to another.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use testkit::TestCluster;

const PLAYBOOK: &str = r#"format = 1
title = "Copy"
[inputs]
w = {}
[[spread]]
stage = "Go"
[[spread.step]]
name = "Copy the configuration"
run.copy = { path = "{w}/{node}/app.conf", from = "a" }
"#;

/// Whether a file below this folder contains the text.
fn contains(folder: &Path, text: &[u8]) -> bool {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().map(|e| e.path());
    entries.into_iter().any(|path| match path.is_dir() {
        true => contains(&path, text),
        false => fs::read(&path).is_ok_and(|all| all.windows(text.len()).any(|part| part == text)),
    })
}

#[test]
fn a_copy_has_content_and_mode_and_its_undo_brings_the_old_file_back() {
    let cluster = TestCluster::new(PLAYBOOK);
    let (source, target) = (cluster.dir.join("w/a/app.conf"), cluster.dir.join("w/b/app.conf"));
    let content = b"password = sesame-opens\n\x00\xff no text\nlast line without an end";
    fs::write(&source, content).expect("the folder is ours");
    fs::set_permissions(&source, fs::Permissions::from_mode(0o640)).expect("our own file");
    cluster.write_file("w/b/app.conf", "old\n");
    cluster.hawiz(&["run", "spread", "--on", "b", "--dryrun"]).exits_with(0);
    assert_eq!(fs::read(&target).expect("it is there"), b"old\n");
    cluster.hawiz(&["run", "spread", "--on", "b", "--yes"]).exits_with(0);
    assert_eq!(fs::read(&target).expect("it is there"), content);
    assert_eq!(fs::metadata(&target).expect("it is there").permissions().mode() & 0o777, 0o640);
    // Neither the control host nor a node keeps the content in its records.
    for secret in [&b"sesame"[..], b"cGFzc3dvcmQg"] {
        assert!(!contains(&cluster.dir.join("here"), secret) && !contains(&cluster.dir.join("state"), secret));
    }
    // logrotate, or an `include DIR/*`, would read a second file as well.
    let files = fs::read_dir(cluster.dir.join("w/b")).expect("it is there").flatten().map(|e| e.path());
    assert_eq!(files.filter(|path| fs::read(path).is_ok_and(|text| text == b"old\n")).count(), 0);
    cluster.hawiz(&["run", "spread", "--on", "b", "--yes"]).exits_with(0).prints("[Already]");
    let first = cluster.runs().remove(0);
    cluster.hawiz(&["rollback", &first, "--yes"]).exits_with(9);
    assert_eq!(fs::read(&target).expect("it is there"), b"old\n");
    assert!(!cluster.dir.join("w/b/.hawiz-old").exists());
}

#[test]
fn a_file_that_is_missing_or_too_large_is_not_copied() {
    let cluster = TestCluster::new(PLAYBOOK);
    let run = ["run", "spread", "--on", "b", "--yes"];
    cluster.hawiz(&run).exits_with(4).prints("does not exist");
    cluster.write_file("w/a/app.conf", &"x".repeat(262_145));
    cluster.hawiz(&run).exits_with(4).prints("hawiz copies at most 262144");
    cluster.write_file("w/a/app.conf", &"x".repeat(262_144));
    cluster.hawiz(&run).exits_with(0);
    assert_eq!(fs::metadata(cluster.dir.join("w/b/app.conf")).expect("it is there").len(), 262_144);
}

#[test]
fn a_copy_has_the_acl_and_the_attributes_of_its_source() {
    let python = |script: &str, file: &Path| {
        let said = std::process::Command::new("python3").args(["-c", script]).arg(file).output().ok()?;
        said.status.success().then(|| String::from_utf8_lossy(&said.stdout).into_owned())
    };
    // user::rw-, user:4711:r--, group::---, mask::r--, other::---
    let set = "import os, struct, sys; os.setxattr(sys.argv[1], 'user.origin', b'a'); os.setxattr(sys.argv[1], \
               'system.posix_acl_access', struct.pack('<I' + 'HHi' * 5, 2, 1, 6, -1, 2, 4, 4711, 4, 0, -1, 16, 4, -1, 32, 0, -1))";
    let get = "import os, sys; print([(n, os.getxattr(sys.argv[1], n)) for n in sorted(os.listxattr(sys.argv[1]))])";
    let cluster = TestCluster::new(PLAYBOOK);
    let (source, target) = (cluster.dir.join("w/a/app.conf"), cluster.dir.join("w/b/app.conf"));
    ["w/a/app.conf", "w/b/app.conf"].iter().for_each(|file| cluster.write_file(file, "same\n"));
    if python(set, &source).is_none() {
        return testkit::skip("the file system has no ACLs, or Python is missing");
    }
    cluster.hawiz(&["run", "spread", "--on", "b", "--yes"]).exits_with(0);
    assert_eq!(python(get, &target), python(get, &source));
    cluster.hawiz(&["rollback", "--yes"]).exits_with(9);
    assert!(!python(get, &target).unwrap().contains("posix_acl"));
}
