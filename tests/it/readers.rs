//! The readers of a node's facts, with output that the programs of Debian 12 have printed. Each answers yes (0), no (1) or unknown (126).

use crate::platforms::run;

/// Each row has what the program prints, its exit code, and the result of the call.
fn check(program: &str, call: &str, rows: &[(&str, i32, (i32, &str))]) {
    for (printed, code, wanted) in rows {
        let script = format!(
            "timeout() {{ shift; \"$@\"; }}; {program}() {{ printf %b '{printed}'; return {code}; }}; {call} 2>/dev/null"
        );
        assert_eq!(run("", &script), (wanted.0, wanted.1.into()), "{call} after `{printed}`");
    }
}

#[test]
fn a_unit() {
    let rows = [
        ("ActiveState=inactive\\n", 0, (0, "")),
        ("ActiveState=failed\\n", 0, (0, "")),
        ("ActiveState=deactivating\\n", 0, (1, "")),
        ("", 1, (126, "")),
        ("Running in chroot, ignoring command show\\n", 0, (126, "")),
    ];
    check("systemctl", "_host_unit_is web ActiveState inactive failed", &rows);
    check("systemctl", "_host_unit web User", &[("User=\\n", 0, (0, "")), ("User=www-data\\n", 0, (0, "www-data"))]);
}

#[test]
fn a_unit_that_runs() {
    let rows = [
        ("active\\n", 0, (0, "")),
        ("inactive\\n", 3, (1, "")),
        ("activating\\n", 3, (1, "")),
        ("failed\\ninactive\\n", 3, (1, "")),
        ("", 1, (126, "")),
    ];
    check("systemctl", "_host_unit_runs web", &rows);
}

#[test]
fn several_units() {
    let two = "User=www-data\\nWorkingDirectory=/srv\\n\\nUser=cron\\nWorkingDirectory=\\n";
    check(
        "systemctl",
        "_host_units User a b",
        &[(two, 0, (0, "www-data\ncron")), ("", 0, (126, "")), ("", 1, (126, ""))],
    );
    check("systemctl", "_host_units ExecStart a.target", &[("", 0, (0, ""))]);
    let kept = "_host_keep_units User,WorkingDirectory a b; systemctl() { echo User=asked; }; _host_units User";
    check("systemctl", &format!("{kept} a b"), &[(two, 0, (0, "www-data\ncron")), ("", 1, (0, "asked"))]);
    check("systemctl", &format!("{kept} a"), &[(two, 0, (0, "asked"))]);
}

#[test]
fn a_listener() {
    let row = "LISTEN 0      244    0.0.0.0:5432 0.0.0.0:*\\n";
    check("ss", "_host_listens t 5432", &[(row, 0, (0, "")), ("", 0, (1, ""))]);
    check("ss", "_host_listeners tn 5432", &[("", 0, (0, "")), ("", 127, (126, ""))]);
}

#[test]
fn without_ss_a_listener_is_found_in_proc() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let port = listener.local_addr().expect("it is bound").port();
    check("ss", &format!("_host_listens t {port}"), &[("", 127, (0, ""))]);
    // No socket has the port 0.
    check("ss", "_host_listens tu 0", &[("", 127, (1, ""))]);
}

#[test]
fn a_process() {
    let script = "cp /bin/sh reader-test; ./reader-test -c 'echo $$ >pid; read -r _' <>pipe &
        until [ -s pid ]; do sleep 0.01; done
        [ \"$(_host_processes 'none|reader-test')\" = \"$(cat pid)\" ] && [ -z \"$(_host_processes reader)\" ] && echo found; echo >pipe";
    assert_eq!(run("", &format!("mkfifo pipe; {script}")), (0, "found".into()));
}

#[test]
fn an_address() {
    let row =
        "2: eth0    inet 10.0.0.9/24 scope global secondary eth0\\\\       valid_lft forever preferred_lft forever\\n";
    check("ip", "_host_has_address 10.0.0.9", &[(row, 0, (0, "")), ("", 0, (1, "")), ("", 1, (126, ""))]);
    check("ip", "_host_has_address ''", &[(row, 0, (1, ""))]);
}

#[test]
fn a_mount() {
    let rows = [("ext4\\n", 0, (0, "ext4")), ("autofs\\nnfs4\\n", 0, (0, "nfs4")), ("", 124, (126, ""))];
    check("findmnt", "_host_mount /srv FSTYPE", &rows);
}

#[test]
fn a_disk() {
    let printed = |row: &str| format!("Filesystem     1024-blocks     Used Available Capacity Mounted on\\n{row}\\n");
    for (row, wanted) in [
        ("/dev/vda         263174212 25165824  70254592      27% /", (0, "70254592")),
        ("tmpfs                 1024     1024         0     100% /srv/my data", (0, "0")),
        ("//nas/my share  8589934592      100 8589934492       1% /mnt/100% /x", (0, "8589934492")),
        ("proc                     0        0         0        - /proc", (126, "")),
    ] {
        check("df", "_host_free ./not/yet", &[(&printed(row), 0, wanted)]);
    }
    check("df", "_host_free .", &[("", 1, (126, ""))]);
}
