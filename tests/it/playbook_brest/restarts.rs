//! `newer_than` decides whether a unit must be restarted to read a file.

use std::process::Command;
use testkit::TestCluster;

/// The unit starts `$1` nanoseconds after the file was written, in the same second. `$2` is the place of systemd's link.
/// With `$3`, the link is that many seconds older than the start.
const UNIT: &str = r#"
until echo >file; time=$(stat -c %.9Z file); case $time in *.000000000 | *.999999999) false ;; esac; do :; done
second=${time%.*} nanoseconds=$((1${time#*.} + $1))
ln -sf id "$2"
touch -h -d "@$((second - $3)).${nanoseconds#1}" "$2"
systemctl() { case $3 in ActiveState) echo "$3=active" ;; *) echo "$3=$(date -u -d "@$second" '+%a %F %T UTC')" ;; esac; }
stat() { command stat "$1" "$2" "${3#/run/systemd/units/}"; }
newer_than apache2 file
"#;

fn verdict(delay: &str, link: &str, age: &str) -> (Option<i32>, String) {
    let functions = concat!(
        include_str!("../../../crates/core/src/catalog/library/readers.sh"),
        include_str!("../../../playbooks/brest/server.sh")
    );
    let cluster = TestCluster::new("");
    let script = format!("{functions}{UNIT}");
    let out = Command::new("sh").args(["-euc", &script, "sh", delay, link, age]).current_dir(&cluster.dir).output();
    let out = out.expect("there is a shell");
    (out.status.code(), String::from_utf8_lossy(&[out.stdout, out.stderr].concat()).trim().to_string())
}

#[test]
fn a_file_from_the_second_of_the_start_is_ordered_by_the_link_of_systemd() {
    let link = "invocation:apache2.service";
    let is_current = (Some(0), "apache2 was started after the files were written".to_string());
    assert_eq!(verdict("-1", link, "0"), (Some(1), "file was written after apache2 was started".to_string()));
    assert_eq!(verdict("1", link, "0"), is_current);
    // Without a link of this start, a restart right after the write must still count.
    assert_eq!(verdict("-1", "other", "0"), is_current);
    assert_eq!(verdict("-1", link, "5"), is_current);
}
