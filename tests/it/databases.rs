//! The steps that the playbooks `postgres`, `mariadb` and `valkey` plan.
//!
//! Real servers are in `tests/system/test_database_servers.py`; systemd, boots and power cuts in `tests/lab/databases.rs`.

use std::path::Path;
use std::process::{Command, Stdio};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

#[test]
fn the_postgres_functions_compare_positions_and_read_settings() {
    let mut sh = Command::new("sh");
    sh.args(["tests/scripts/databases/postgres-tables.sh", "playbooks/postgres"]).current_dir(ROOT);
    let out = sh.output().expect("sh starts");
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&[out.stdout, out.stderr].concat()));
}

/// What hawiz says of a site file that is shipped.
fn hawiz(name: &str, args: &[&str]) -> (Option<i32>, String) {
    let out = Command::new(env!("CARGO_BIN_EXE_hawiz"))
        .args(args)
        .args(["--site", &format!("examples/{name}/hawiz.toml"), "--color", "never"])
        .current_dir(ROOT)
        .env("LC_ALL", "C.UTF-8")
        .env("HAWIZ_STATE_DIR", Path::new(env!("CARGO_TARGET_TMPDIR")).join("databases-nowhere"))
        .stdin(Stdio::null())
        .output()
        .expect("hawiz starts");
    (out.status.code(), String::from_utf8_lossy(&[out.stdout, out.stderr].concat()).into_owned())
}

/// A site needs three addresses and nothing else, and each procedure has its steps in the recorded order.
fn is_planned_as_recorded(name: &str, [first, second]: [&str; 2], more: &[&str]) {
    let (code, said) = hawiz(name, &["validate"]);
    assert_eq!(code, Some(0), "{said}");
    assert!(!said.contains("warning"), "{said}");
    let site =
        std::fs::read_to_string(Path::new(ROOT).join(format!("examples/{name}/hawiz.toml"))).expect("it is shipped");
    assert_eq!(site.lines().filter(|l| l.contains(" = ") && !l.starts_with("playbook")).count(), 3, "{site}");

    let failover = format!("failover --from {first} --to {second}");
    let mut plans = vec![failover.clone(), failover + " --unplanned"];
    plans.extend(["activate", "setup", "rejoin"].iter().chain(more).map(|name| format!("{name} --on {first}")));
    let mut all = String::new();
    for plan in plans {
        let (code, said) = hawiz(name, &[&["plan", "-v"], &plan.split(' ').collect::<Vec<_>>()[..]].concat());
        assert_eq!(code, Some(0), "{said}");
        // Stages, their steps and who is asked; no commands, which are tried with real servers.
        let told =
            |l: &&str| l.starts_with(|c: char| c.is_ascii_digit()) || l.starts_with("  · ") || l.starts_with("  → ");
        let lines: Vec<&str> = said.lines().filter(told).collect();
        all += &format!("== {plan}\n{}\n", lines.join("\n"));
    }
    testkit::golden(format!("databases/{name}.txt"), &all);
}

#[test]
fn valkey_is_planned_as_recorded() {
    is_planned_as_recorded("valkey", ["kv1", "kv2"], &[]);
}

#[test]
fn mariadb_is_planned_as_recorded() {
    is_planned_as_recorded("mariadb", ["db1", "db2"], &["clone"]);
}

#[test]
fn postgres_is_planned_as_recorded() {
    is_planned_as_recorded("postgres", ["pg1", "pg2"], &["clone"]);
}
