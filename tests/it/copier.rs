//! The copier of folders without hawiz, root or a network. The tables and cases are in `tests/system/copier`.

use std::process::Command;
use testkit::{TestCluster, project};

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
