//! The decisions of the boot guard that keeps the role, and the checks of its effect. The contract runs it on booted hosts.

use crate::platforms::run;
use testkit::TestCluster;

#[test]
fn a_node_gives_up_only_to_one_that_serves_with_a_later_activation() {
    for (kind, own, answer, gives_up) in [
        ("service", "5 a", "serves,record 6 b -", true),
        ("service", "0 ?", "serves,record 6 b -", true),
        ("service", "5 a", "active,record 6 b -", false),
        ("service", "5 a", "serves,record 5 b -", false),
        ("service", "5 a", "serves,record 4 b -", false),
        ("service", "5 a", "serves,record 6 c -", false),
        ("service", "5 a", "yields,serves,record 6 b -", false),
        ("service", "5 a", "No route to host", false),
        // Somebody has started it by hand, at an unknown time.
        ("service", "5 b", "serves,record 6 b -", false),
        ("server", "5 a", "primary,record 6 b -", true),
        ("server", "5 a", "standby,record 6 b -", false),
        // The package's server on a new node.
        ("server", "0 ?", "primary,record 6 b -", false),
    ] {
        let script = format!(
            "kind={kind} node=a name=x run=run channels=. saved= address=; . \"$0/crates/core/src/catalog/role_guard/watch.sh\"
            read_record() {{ echo '{own} -'; }}; serves() {{ :; }}; give_up() {{ ls run.*; }}
            ask_guard() {{ echo '{answer}' | tr , '\\n'; }}; script_ask() {{ ask_guard | head -n 1; }}
            set +e; ! is_recorded_active || watch_peer b 2; [ ! -e run.yields ]"
        );
        assert_eq!(run("", &script), (0, if gives_up { "run.yields" } else { "" }.into()), "{own}: {answer}");
    }
}

#[test]
fn the_drop_in_that_cancels_a_guard_is_named() {
    let (server, service) =
        ("ExecStartPre=+/bin/sh /etc/hawiz/guard/x before-start", "ConditionPathExists=/run/hawiz-x.owner");
    for (guard, file, line, cancels) in [
        (server, "override.conf", "ExecStartPre = ", true),
        (server, "override.conf", "ExecStartPre=/bin/true", false),
        (server, "override.conf", "#ExecStartPre=", false),
        (server, "10-local.conf", "ExecStartPre=", false),
        (service, "override.conf", "ConditionHost=", true),
        (service, "override.conf", "ExecStartPre=", false),
    ] {
        let script = format!(
            "_guard_name() {{ echo x; }}; mkdir d; echo '{guard}' >d/50.conf; echo '{line}' >d/{file}
            _guard_survives_drop_ins unit $(ls -r d/*)"
        );
        let (code, said) = run("playbooks/guard/checks.sh", &script);
        assert_eq!((code, said.starts_with(&format!("d/{file} cancels"))), (cancels.into(), cancels), "{line}");
    }
}

#[test]
fn a_start_gets_only_the_pass_of_its_own_unit() {
    let script = "systemctl() { echo 'ExecStartPre={ path=/bin/sh ; argv[]=/bin/sh /etc/hawiz/guard/valkey-6380 before-start ; }'; }
        _guard_passes unit";
    assert_eq!(run("playbooks/guard/guard.sh", script), (0, "/run/hawiz-valkey-6380".into()));
}

#[test]
fn a_start_is_repeated_only_if_it_has_joined_one_that_left_its_pass_unused() {
    for (first_start, wanted) in [("", (0, "second start")), ("rm pass;", (3, ""))] {
        let script = format!(
            "systemctl() {{ [ $1 = start ] || return 0; if mkdir once 2>/dev/null; then {first_start} return 3; fi; echo second start; }}
            _guard_passes() {{ echo pass; }}; _guard_start unit"
        );
        assert_eq!(run("playbooks/guard/guard.sh", &script), (wanted.0, wanted.1.into()));
    }
}

/// Runs a script beside a segment of WAL of 32 KiB. Only its first page is written; its records are in octal.
fn beside_wal(records: &str, script: &str) -> String {
    let script = format!(
        "mkdir pg_wal; {{ head -c 40 /dev/zero; printf '{records}'; head -c 32768 /dev/zero; }} >pg_wal/000000020000000000000000
        node=a pg_id=7 pg_tl=2 pg_bin=. pg_data=. pg_is_lower_bound=; pg_control() {{ echo 32768; }}; {script}"
    );
    run("playbooks/postgres/wal.sh playbooks/postgres/guard.sh", &script).1
}

#[test]
fn postgres_tells_a_standby_with_more_wal_from_one_with_a_part_of_a_record() {
    for (theirs, verdict) in [
        ("7|2|0/100", "standby"),
        ("7|2|0/108", "ahead"),
        ("7|2|0/2000", "standby"),
        ("7|2|0/4000", "ahead"),
        ("7|1|0/4000", "standby"),
        ("7|3|0/100", "ahead"),
        ("8|2|0/100", "unsure"),
    ] {
        let script = format!("_pg_read_own_files() {{ pg_end=0/100; }}; _pg_judge_standby '{theirs}'");
        assert_eq!(beside_wal("", &script), verdict, "{theirs}");
    }
    let fails = "_pg_read_own_files() { echo 'pg_controldata: denied' >&2; return 1; }; _pg_judge_standby '7|2|0/68'";
    assert_eq!(beside_wal("", fails), "unreadable pg_controldata: denied");
}

#[test]
fn without_pg_waldump_a_primary_is_read_by_its_headers_and_a_standby_has_a_lower_bound() {
    let switch = format!(r"\030{}\100", r"\000".repeat(15));
    for (state, records, end) in [
        ("crashed", r"\100", "0/68"),
        ("crashed", r"\050\043", "0/2000"),
        ("stopped", &switch, "0/8000"),
        ("resting", r"\100", "0/28 or more"),
    ] {
        let script =
            format!("pg_state={state}; _pg_find_end 0/28 2>/dev/null; echo $pg_end ${{pg_is_lower_bound:+or more}}");
        assert_eq!(beside_wal(records, &script), end, "{state} {records}");
    }
}

#[test]
fn the_pid_file_of_postgres_stays_only_for_a_process_in_its_data() {
    for (folder, left) in [("data", "postmaster.pid"), (".", "")] {
        let script = format!(
            "mkdir data; bin=/usr/lib/postgresql/15/bin data=$PWD/data; echo $$ >data/postmaster.pid; cd {folder}
            _pg_remove_stale_pid_file; ls \"$data\""
        );
        assert_eq!(run("playbooks/postgres/guard.sh", &script), (0, left.into()));
    }
}

#[test]
fn wal_that_cannot_be_read_has_no_known_end() {
    let record = "echo 'rmgr: Heap len (rec/tot): 8/ 32, tx: 1, lsn: 0/00000200, prev 0/0'";
    for (program, end) in [
        (format!("{record}; echo 'error in WAL record at 0/200' >&2; exit 1"), Some("0/220")),
        (record.to_string(), Some("0/220")),
        ("echo 'could not find a valid record after 0/0' >&2; exit 1".into(), Some("0/100")),
        (format!("{record}; echo 'could not read from file: Input/output error' >&2; exit 1"), None),
        (format!("{record}; kill -9 $$"), None),
        ("exit 127".into(), None),
    ] {
        let script = format!(
            "mkdir pg_wal; : >pg_wal/000000020000000000000000; cat >pg_waldump <<'END'\n#!/bin/sh\n{program}\nEND
            chmod +x pg_waldump; pg_bin=. pg_data=.; pg_control() {{ echo 16777216; }}; _pg_scan 2 0/100"
        );
        let (code, said) = run("playbooks/postgres/wal.sh", &script);
        assert_eq!((code == 0).then_some(said.as_str()), end, "{program}: {said}");
    }
}

#[test]
fn a_copy_that_overtakes_a_question_is_no_sign_of_a_restore() {
    let files = "crates/core/src/catalog/copier/send.sh crates/core/src/catalog/copier/restore.sh";
    for (meanwhile, later, verdict) in [(":", "b", (1, "restored")), ("note_issue b 20", "", (0, "accepted"))] {
        let start = format!(
            "role=active store=. epoch=1 snapshot=1-20 folders= NL=; echo 10 >issued.b
            check_source() {{ :; }}; connect() {{ :; }}; offer() {{ :; }}; expect_numbers() {{ :; }}
            ask() {{
              {meanwhile}
              if [ $1 = later ]; then ! has_later_copy 1 $3 || echo yes
              elif has_later_copy 1 \"$4\"; then echo restored >&2; return 1
              else echo accepted; fi
            }}"
        );
        assert_eq!(run(files, &format!("{start}; may_send b")), (verdict.0, verdict.1.into()));
        assert_eq!(run(files, &format!("{start}; find_later_copy b")), (0, later.into()));
    }
}

#[test]
fn mariadb_is_asked_for_its_default_data_folder() {
    let script =
        "server() { echo 'datadir      /var/lib/mariadb/'; }; my_find() { my_server=server; }; my_option() { :; }
        node_defaults=x; my_find_data; echo $my_data";
    assert_eq!(run("playbooks/mariadb/config.sh", script), (0, "/var/lib/mariadb".into()));
}

#[test]
fn a_playbook_without_a_guard_gets_the_line_to_add() {
    let cluster = TestCluster::new("");
    let stage = |name: &str, step: &str| format!("[[{name}]]\nstage = \"s\"\n[[{name}.step]]\nname = \"n\"\n{step}\n");
    let bare = "format = 1\ntitle = \"t\"\n".to_string()
        + &stage("inactive", "check.service-inactive = { unit = \"u\" }")
        + &stage("activate", "run.service-start = { unit = \"u\" }");
    std::fs::write(cluster.dir.join("bare.toml"), &bare).unwrap();
    cluster.hawiz(&["validate", "bare.toml"]).exits_with(0).prints("no boot guard").prints("run.service-disable");
    std::fs::write(cluster.dir.join("bare.toml"), bare + &stage("setup", "run.service-disable = { unit = \"u\" }"))
        .unwrap();
    assert!(!cluster.hawiz(&["validate", "bare.toml"]).exits_with(0).out.contains("boot guard"));
}

#[test]
fn too_many_systems_are_refused() {
    let cluster = TestCluster::new("");
    let systems = String::from_iter((0..200).map(|n| format!("[systems.s{n}]\nplaybook = \"postgres\"\n")));
    std::fs::write(cluster.dir.join("many.toml"), systems + "[nodes.a]\naddress = \"a.invalid\"\n").unwrap();
    cluster.hawiz(&["--site", "many.toml", "validate"]).exits_with(2).prints("at most 32 systems");
}
