//! The functions of the playbook `mariadb` that decide without a server: GTIDs, options, privileges, the status of a connection.
//!
//! `tests/scripts/databases` has the same playbook with real servers.

use std::process::Command;

/// Runs a script after the playbook's shell files. Gives its exit code and all that it prints.
fn run(script: &str, arguments: &[&str]) -> (i32, String) {
    let text = format!(
        "exec 2>&1; vip=10.0.0.10; for file in \"$0\"/*.sh \"$0\"/../node/position.sh \"$0\"/../../crates/core/src/catalog/library/disk.sh \"$0\"/../../crates/core/src/catalog/library/readers.sh; do . \"$file\"; done; {script}"
    );
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/playbooks/mariadb");
    let out = Command::new("sh").args(["-euc", &text, folder]).args(arguments).env("LC_ALL", "C").output();
    let out = out.expect("there is a shell");
    (out.status.code().expect("no signal"), String::from_utf8_lossy(&out.stdout).trim_end().to_string())
}

/// Each row has the arguments of the function, and last what it prints.
#[track_caller]
fn prints<const N: usize>(function: &str, rows: &[[&str; N]]) {
    for row in rows {
        let (wanted, arguments) = row.split_last().expect("a result");
        assert_eq!(run(&format!("{function} \"$@\""), arguments), (0, wanted.to_string()), "{function} {arguments:?}");
    }
}

#[test]
fn a_transaction_of_a_standby_is_errant_if_another_one_has_come_as_far_without_it() {
    for (of_other, code, errant) in [
        ("echo 0-1-12", 0, "0-3-11"),
        ("echo 0-3-11,0-1-12", 0, ""),
        // It may still get the writes that this node has made as the primary.
        ("echo 0-1-10", 3, ""),
        ("return 1", 3, ""),
    ] {
        let script = format!(
            "node=c from=a link_id=3 all_address='a 1\nb 2\nc 3'; _my_wrote_as_standby() {{ false; }}
            sql() {{ echo 0-3-11,0-1-12; }}; there() {{ {of_other}; }}; _my_unshared_writes"
        );
        assert_eq!(run(&script, &[]), (code, errant.into()), "{of_other}");
    }
}

#[test]
fn positions_are_compared_by_domain_and_as_numbers() {
    prints(
        "_my_beyond",
        &[
            ["0-1-10", "0-1-10", ""],
            ["0-1-10", "0-1-9", "0-1-10"],
            ["0-1-9", "0-2-10", ""],
            ["0-1-5,1-1-3", "1-1-3,0-1-5", ""],
            ["0-1-5,1-1-3", "0-1-50", "1-1-3"],
            ["0-1-5", "0-2-7,0-1-2", ""],
            ["0-1-5000000001", "0-1-5000000000", "0-1-5000000001"],
            ["0-1-1", "", "0-1-1"],
            ["nothing", "0-1-1", ""],
        ],
    );
    prints("_my_sum", &[["0-1-9,0-2-12,1-1-3", "15"], ["0-1-5000000000", "5000000000"], ["nothing", "0"]]);
}

#[test]
fn a_transaction_that_later_ones_have_passed_is_still_found() {
    prints(
        "_my_unknown",
        &[
            ["0-2-7", "0-1-100", "0-2-7"],
            ["0-2-7", "0-2-7,0-1-100", ""],
            ["0-2-8", "0-2-7,0-1-100", "0-2-8"],
            ["1-2-7", "0-2-7", "1-2-7"],
            ["", "0-1-1", ""],
        ],
    );
    prints("_my_written_by", &[["2", "0-2-7,0-22-9,2-1-2,1-2-3", "0-2-7,1-2-3"], ["2", "", ""]]);
}

#[test]
fn a_former_primary_goes_on_in_every_domain() {
    prints(
        "_my_start_position",
        &[
            ["1", "0-1-20", "", "0-1-20"],
            ["1", "0-1-20", "0-2-10,1-2-4", "0-1-20,1-2-4"],
            // Left from a source of long ago.
            ["1", "0-1-20", "0-9-5000", "0-1-20"],
            ["1", "0-2-9,1-1-3", "0-2-10", "0-2-10,1-1-3"],
            ["1", "0-2-10", "0-2-9", "0-2-10"],
            ["1", "", "", ""],
        ],
    );
}

#[test]
fn a_copy_knows_the_earlier_primaries_and_no_later_transaction() {
    prints(
        "_my_state_at",
        &[["0-2-20", "0-1-10,0-2-25", "0-1-10,0-2-20"], ["0-2-20", "0-2-20,0-3-21,1-2-1", "0-2-20"], ["", "0-1-1", ""]],
    );
}

#[test]
fn the_node_that_has_more_is_named() {
    for (lines, wanted) in [
        ("a 0-1-9\nb 0-1-10", (0, "no node is ahead of b")),
        ("a 0-1-10\nb 0-1-9", (1, "a has writes that b lacks, and they would be lost: choose another node")),
        ("a 0-1-9,7-3-1\nb 0-1-10", (1, "a has writes that b lacks, and they would be lost: choose another node")),
        ("a unknown\nb nothing", (0, "no node is ahead of b")),
    ] {
        assert_eq!(run("my_most b \"$1\"", &[lines]), (wanted.0, wanted.1.to_string()), "{lines}");
    }
}

#[test]
fn the_own_writes_of_a_standby_do_not_hide_what_it_lacks() {
    let lines = "b 0-1-16\nc 0-1-11,0-3-19,own-3";
    for (node, lines, wanted) in [
        ("c", lines, (1, "b has writes that c lacks, and they would be lost: choose another node")),
        (
            "b",
            lines,
            (0, "note: c has transactions of its own (GTID 0-3-19), which b does not get\nno node is ahead of b"),
        ),
        (
            "b",
            "b 0-1-16\nc 0-1-16,0-3-19,own-3",
            (1, "c has writes that b lacks, and they would be lost: choose another node"),
        ),
        // c has received what the next primary wrote, and applies slowly.
        ("c", "b 0-1-16\nc 0-2-19,0-1-11", (0, "no node is ahead of c")),
        (
            "b",
            "b 0-1-16\nc 0-2-19,0-1-11",
            (1, "c has writes that b lacks, and they would be lost: choose another node"),
        ),
        ("b", "b 0-1-16,0-1-11\nc 0-1-16", (0, "no node is ahead of b")),
        ("b", "b 0-1-20,0-2-5,own-1\nc 0-1-20", (0, "no node is ahead of b")),
    ] {
        assert_eq!(run("my_most \"$1\" \"$2\"", &[node, lines]), (wanted.0, wanted.1.into()), "{lines}");
    }
}

#[test]
fn gtids_become_positions_that_show_a_divergence() {
    use hawiz_core::data::Relation::*;
    // The list of each node, and the state of its log.
    for (mine, theirs, wanted) in [
        (["0-1-10", "0-1-10"], ["0-1-9", "0-1-9"], Ahead),
        (["0-1-10,0-1-4", "0-1-4"], ["0-1-10", "0-1-10"], Equal),
        (["0-1-10", "0-1-10"], ["0-1-9,7-3-1", "0-1-9,7-3-1"], Diverged),
        (["0-1-20", "0-1-20"], ["0-2-15", "0-1-10,0-2-15"], Diverged),
        (["0-1-30", "0-2-15,0-1-30"], ["0-2-15", "0-1-10,0-2-15"], Ahead),
        (["0-2-19,0-1-11", "0-1-11"], ["0-1-16", "0-1-16"], Ahead),
        (["0-1-11,0-3-19,own-3", "0-1-11,0-3-19"], ["0-1-16", "0-1-16"], Diverged),
        (["0-1-16", "0-3-5000,0-1-16"], ["0-1-16", "0-1-16"], Equal),
        // After RESET MASTER on a standby.
        (["0-2-19", ""], ["0-2-19", "0-1-16,0-2-19"], Equal),
        (["0-2-19", "0-2-19"], ["0-1-16", "0-1-16"], Unknown),
        (["0-1-16", "0-1-16"], ["0-2-19", "0-2-19"], Behind),
        (["nothing", ""], ["0-1-1", "0-1-1"], Behind),
        (["nothing", ""], ["unknown", "unknown"], Unknown),
    ] {
        let [one, other] = [mine, theirs].map(|it| run("_my_as_intervals \"$1\" \"$2\"", &it).1);
        assert_eq!(crate::positions::relation(&one, &other), wanted, "{one} to {other}");
    }
}

#[test]
fn a_standby_before_the_beginning_of_the_next_primarys_log_is_named() {
    let script = "node=b from=a; sql() { echo 0-1-20; }; _my_log_reaches_back \"$1\"";
    for (lines, code) in [("a -\nb 0-1-25\nc 0-1-19,", 1), ("c 0-1-20,0-3-2", 0), ("a 0-1-1\nc -", 0)] {
        assert_eq!(run(script, &[lines]).0, code, "{lines}");
    }
}

#[test]
fn what_a_standby_wrote_as_the_primary_is_not_its_own() {
    let script = "my_links=1 link_id=2 link_received= link_logged=$1 link_applied=$2; _my_wrote_as_standby";
    for (logged, applied, code) in [
        ("1-1-9,2-2-6", "1-1-9,2-2-6", 1),
        ("1-1-9,2-2-7", "1-1-9,2-2-6", 0),
        ("0-2-19", "0-1-11", 0),
        ("0-1-2", "", 1),
    ] {
        assert_eq!(run(script, &[logged, applied]).0, code, "{logged} {applied}");
    }
}

#[test]
fn the_remedy_for_a_stopped_replication_keeps_the_relay_log() {
    let status = "  Relay_Log_File: r.000002\n  Relay_Log_Pos: 700";
    let keeps = "A plain START SLAVE would discard it. On b: CHANGE MASTER TO master_use_gtid = no, \
        relay_log_file = 'r.000002', relay_log_pos = 700; START SLAVE SQL_THREAD.";
    prints(
        "how() { node=b link_name= link_io=$1 link_gtid=$2; _my_how_to_apply \"$3\"; }; how",
        &[
            ["No", "Slave_Pos", status, keeps],
            ["Connecting", "Slave_Pos", status, "On b: START SLAVE SQL_THREAD."],
            ["No", "No", status, "On b: START SLAVE SQL_THREAD."],
        ],
    );
}

#[test]
fn two_nodes_may_not_have_one_server_id() {
    for (lines, node, code) in [
        ("a 1\nb 2\nc 3", "", 0),
        ("a 1\nb 2\nc 2", "", 1),
        ("a 1\nb 2\nc 2", "b", 1),
        ("a 1\nb 2\nc 2", "a", 0),
        ("a -\nb -", "", 0),
    ] {
        assert_eq!(run("_my_ids_differ \"$@\"", &[lines, node]).0, code, "{lines} for {node}");
    }
}

#[test]
fn the_role_at_the_next_start_is_that_of_the_last_option() {
    prints(
        "_my_next_role",
        &[
            ["--port=3306", "primary"],
            ["--read-only", "standby"],
            ["--loose_read_only=ON", "standby"],
            ["--read_only=1\n--skip-read-only", "primary"],
            ["--innodb_read_only=1", "primary"],
            ["--read_only=1\n--read_only=0\n--master_retry_count=2147483647\n--port=1", "primary"],
            ["--read_only=1\n--master_retry_count=2147483647\n--read-only=1", "overridden"],
        ],
    );
    prints(
        "_my_last_option",
        &[
            ["datadir", "--datadir=/a\n--datadir=/b c=d", "/b c=d"],
            ["port", "--report-port=1", ""],
            ["log_bin", "--log-bin=/a\n--loose-disable_log_bin", "OFF"],
            ["log_bin", "--skip-log-bin\n--enable-log-bin\n--log-bin-index=i", "ON"],
        ],
    );
}

#[test]
fn only_privileges_on_everything_count() {
    prints(
        "_my_lacking_rights",
        &[
            ["GRANT ALL PRIVILEGES ON *.* TO `r`@`%`", "SELECT", "EVENT", ""],
            [
                "GRANT USAGE ON *.* TO `r`@`%`\nGRANT ALL PRIVILEGES ON `app`.* TO `r`@`%`",
                "SELECT",
                "EVENT",
                "SELECT,EVENT",
            ],
            ["GRANT RELOAD ON *.* TO `r`@`%`\nGRANT SELECT, SUPER ON *.* TO `role`", "SELECT", "PROCESS|SUPER", ""],
            ["GRANT REPLICATION SLAVE ADMIN ON *.* TO `r`@`%`", "REPLICATION SLAVE", "A|B", "REPLICATION SLAVE,A"],
        ],
    );
}

/// The status of a connection, with these fields, as the client prints it.
fn status(fields: &str) -> String {
    let lines = format!("   {}\n", fields.replace("; ", "\n   "));
    format!(
        "*** 1. row ***\n{lines}*** 1. row ***\n  Own_id: 2\n Own_applied: 0-1-9,1-1-3\n  Own_logged: 2-2-4\nOwn_workers: 0"
    )
}

#[test]
fn what_is_received_and_not_applied_is_found_with_and_without_gtid() {
    let by_file = "Using_Gtid: No; Master_Log_File: b.2; Read_Master_Log_Pos: 90; Relay_Master_Log_File:";
    let idle = "Slave_SQL_Running_State: Slave has read all relay log; waiting for more updates".replace("; ", ", ");
    for (fields, code) in [
        ("Using_Gtid: Slave_Pos; Gtid_IO_Pos: 1-1-3,0-1-9".to_string(), 0),
        ("Using_Gtid: Slave_Pos; Gtid_IO_Pos: 0-1-10,1-1-3".to_string(), 1),
        ("Using_Gtid: Current_Pos; Gtid_IO_Pos: 0-1-9,2-2-4".to_string(), 0),
        (format!("{by_file} b.2; Exec_Master_Log_Pos: 90"), 0),
        (format!("{by_file} b.1; Exec_Master_Log_Pos: 90"), 1),
        (format!("{by_file} b.2; Exec_Master_Log_Pos: 80; Slave_IO_Running: Connecting"), 1),
        (format!("{by_file} b.2; Exec_Master_Log_Pos: 80; Slave_IO_Running: Connecting; {idle}"), 0),
    ] {
        let text = status(&format!("Connection_name: ; {fields}"));
        assert_eq!(run("_my_read_link \"$1\"; _my_is_applied", &[&text]), (code, String::new()), "{fields}");
    }
    assert_eq!(run("_my_read_link \"$1\"", &["a table without names"]).0, 126);
}

#[test]
fn of_several_connections_the_one_to_the_address_is_read() {
    let text = status(
        "Connection_name: main; Master_Host: 10.0.0.10; Master_SSL_Allowed: Yes; Master_SSL_CA_File: /it's/ca; Master_SSL_Key: ; \
         Master_SSL_Verify_Server_Cert: Yes; Replicate_Do_DB: ; Connection_name: feed; Master_Host: far; Replicate_Wild_Do_Table: f.*",
    );
    let script = "_my_read_link \"$1\"; echo \"$my_links $link_name$link_filters\"; _my_tls_options \"$link_tls\"";
    let wanted = "2 main Replicate_Wild_Do_Table=f.*\n\
                  , master_ssl = 1, master_ssl_ca = '/it\\'s/ca', master_ssl_verify_server_cert = 1";
    assert_eq!(run(script, &[&text]), (0, wanted.to_string()));
}

#[test]
fn the_state_of_a_crashed_server_is_read_from_its_last_log() {
    let log = "#261226 10:00:00 server id 2  end_log_pos 315 CRC32 0x1 \tGtid list [0-1-5,\n# 1-1-3]\n\
               #261226 10:00:01 server id 2  end_log_pos 400 CRC32 0x2 \tGTID 0-1-6 trans\ninsert into t values ('GTID 9-9-9')\n\
               #261226 10:00:02 server id 2  end_log_pos 500 CRC32 0x3 \tGTID 0-2-7 ddl";
    assert_eq!(run("printf '%s\\n' \"$1\" | _my_gtids_of_log", &[log]), (0, "0-1-6,0-2-7,1-1-3".to_string()));
}

#[test]
fn the_boot_guard_tells_a_standby_that_is_ahead_from_one_that_has_diverged() {
    let script = "id=2 logs=/x/bin own=$1 theirs=$2; _my_state_on_disk() { echo \"$own\"; }
        there() { case $2 in *read_only*) printf '1\\t%s\\n' \"${theirs##*,}\" ;; *) echo \"$theirs\" ;; esac; }; _my_ask_peer x";
    for (own, theirs, verdict) in [
        ("0-1-48,0-2-250", "0-1-48,0-2-240", "standby"),
        ("0-1-48,0-2-250", "0-2-250,0-1-260", "ahead"),
        ("0-1-48,0-2-250", "0-1-57", "apart"),
    ] {
        assert_eq!(run(script, &[own, theirs]), (0, verdict.to_string()), "{own} {theirs}");
    }
}

#[test]
fn mysql_is_refused_by_name() {
    let refusal = "a has MySQL. This playbook supports only MariaDB. Use the playbook mysql";
    for (answer, wanted) in [("mysql\tlocalhost", (126, refusal)), ("primary\tlocalhost", (0, "primary"))] {
        let (code, said) = run(r#"node=a answer=$1; _my_rows() { echo "$answer"; }; my_role"#, &[answer]);
        assert_eq!((code, said.as_str()), wanted, "a server that says {answer}");
    }
    // Without MariaDB's programs, only `mysqld` tells. Another name hides those of this machine.
    let without_programs = r#"node=a node_settings=x node_unit= node_defaults=x version=$1
        eval "$(sed -n '/^my_find() {/,/^}/ { s/mariadbd/no-such-program/g; p; }' "$0/config.sh")"
        mysqld() { echo "$version"; }; my_find"#;
    let missing = "there is no MariaDB server of version 10.5 or later on a";
    for (version, wanted) in [
        ("/usr/sbin/mysqld  Ver 8.4.2 for Linux on x86_64 (MySQL Community Server - GPL)", refusal),
        ("/usr/sbin/mysqld  Ver 8.0.36-0ubuntu0.22.04.1 for Linux on x86_64 ((Ubuntu))", refusal),
        ("mysqld  Ver 10.3.39-MariaDB for Linux on x86_64", missing),
        ("", missing),
    ] {
        assert_eq!(run(without_programs, &[version]), (126, wanted.to_string()), "{version}");
    }
}

#[test]
fn a_copy_needs_to_know_that_no_xa_transaction_is_prepared() {
    // The dump is the first thing after the question for XA transactions.
    let script = r#"node=b node_login= port=3306 primary=$1 own=$2
        xa() { case $1 in fails) echo "ERROR 2013" >&2; return 126 ;; open) echo "1 4 0 job1" ;; esac; }
        there() { [ "$2" != "xa recover" ] || xa "$primary"; }; sql() { xa "$own"; }; _my_is_down() { [ "$own" = down ]; }
        _my_primary() { :; }; my_find_data() { :; }; _my_lacking_rights() { :; }; command() { :; }
        _my_dump() { printf '%s\n' "mariadb-dump: reached" "the copy is not complete;"; }
        _my_can_copy || exit"#;
    let (goes_on, is_open) =
        ("the primary cannot be copied: mariadb-dump: reached", "a prepared XA transaction is open");
    for (primary, own, code, says) in [
        ("none", "none", 1, goes_on),
        ("none", "down", 1, goes_on),
        ("open", "none", 1, is_open),
        ("none", "open", 1, is_open),
        ("fails", "none", 126, "ERROR 2013"),
        ("fails", "down", 126, "ERROR 2013"),
        ("none", "fails", 126, "ERROR 2013"),
    ] {
        let (ended, said) = run(script, &[primary, own]);
        assert!(ended == code && said.starts_with(says), "{primary}, {own}: {ended} {said}");
    }
}
