//! The copier of folders without hawiz, root or a network. The tables and cases are in `tests/system/copier`.

use std::process::Command;
use testkit::{Story, TestCluster, project, sshd::have_programs};

#[test]
fn its_decisions_are_those_of_the_tables() {
    let (folder, awks) = (TestCluster::new(""), ["awk", "mawk", "gawk", "busybox"].map(testkit::sshd::which));
    for awk in awks.into_iter().flatten() {
        let link = folder.dir.join("awk");
        let _ = std::fs::remove_file(&link);
        std::os::unix::fs::symlink(&awk, &link).expect("the folder is ours");
        let path = format!("{}:{}", folder.dir.display(), std::env::var("PATH").unwrap_or_default());
        let mut sh = Command::new("sh");
        sh.args(["tests/system/copier/tables.sh", "crates/core/src/catalog/copier"].map(|file| project().join(file)));
        let out = sh.current_dir(&folder.dir).env("PATH", path).output().expect("sh starts");
        assert!(
            out.status.success(),
            "{}: {}",
            awk.display(),
            String::from_utf8_lossy(&[out.stdout, out.stderr].concat())
        );
    }
}

#[test]
fn its_copies_are_whole_or_named_as_doubtful() {
    if !have_programs(&["python3", "rsync", "unshare"]) {
        return;
    }
    if !Command::new("unshare").args(["-rm", "mount", "--bind", "/tmp", "/srv"]).status().is_ok_and(|s| s.success()) {
        return testkit::skip("no mounts of one's own here");
    }
    let story = Story::new(|cases| {
        let mut python = Command::new("python3");
        python.args(["-B", "-m", "tests.system.copier.cases"]).current_dir(project()).env("HAWIZ_CASES", cases);
        python.output().expect("it is installed")
    });
    story.sampled(3).play();
}
