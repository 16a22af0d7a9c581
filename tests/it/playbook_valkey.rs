//! The functions of the playbook `valkey` that decide without a server: each has a table of inputs and results.
//!
//! They run in dash and in bash, the `sh` of Debian and of Red Hat. Real servers are in
//! `tests/system/test_database_servers.py`.

use std::process::Command;
use testkit::TestCluster;

/// Runs a script after the playbook's functions. Returns its exit code and all that it prints.
fn call(script: &str, args: &[&str]) -> (i32, String) {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/playbooks/valkey");
    let text = format!(
        "exec 2>&1; for f in \"$0\"/*.sh \"$0\"/../node/position.sh \"$0\"/../../crates/core/src/catalog/library/disk.sh \"$0\"/../../crates/core/src/catalog/library/readers.sh; do . \"$f\"; done; port=6379 vip=10.0.0.9 node=b; {script}"
    );
    let run = |shell: &[&str]| {
        let out = Command::new(shell[0]).args(&shell[1..]).args(["-euc", &text, folder]).args(args).output().ok()?;
        Some((out.status.code().expect("no signal"), String::from_utf8_lossy(&out.stdout).trim().to_string()))
    };
    let result = run(&["sh"]).expect("there is a shell");
    if let Some(in_bash) = run(&["bash", "--posix"]) {
        assert_eq!(in_bash, result, "{script} {args:?}");
    }
    result
}

/// One field for each line, as INFO prints them.
fn lines(fields: &str) -> String {
    fields.split(' ').collect::<Vec<_>>().join("\n")
}

#[test]
fn a_new_process_with_the_number_in_a_pid_file_is_no_server() {
    // `kill` and `cat` stand in for the kernel. `kill` finds the process once for each mark.
    let script = r#"
        stat=$1 marks=$(mktemp -d); trap 'rm -rf "$marks"' EXIT
        for mark in $2; do : >"$marks/$mark"; done
        cat() { printf %s "$stat"; }
        kill() { for mark in "$marks"/*; do rm "$mark" 2>/dev/null && return; done; echo "kill: No such process"; }
        _kv_may_be_server 7"#;
    for (what, stat, found, wanted) in [
        ("the server", "7 (redis-server) S 1", "1 2", 0),
        ("a hidden process", "", "1 2", 0),
        ("no process", "", "", 1),
        ("one that has ended meanwhile", "", "1", 1),
        ("the client of this check", "7 (valkey-cli) R 1", "1 2", 1),
        ("another program", "7 (sleep) S 1", "1 2", 1),
        ("a server that has ended", "7 (redis-server) Z 1", "1 2", 1),
        ("one that is being removed", "7 (redis-server) X 1", "1 2", 1),
    ] {
        assert_eq!(call(script, &[stat, found]), (wanted, String::new()), "{what}");
    }
}

#[test]
fn the_head_of_a_snapshot_is_read_without_a_program_of_the_server() {
    // The offset is a number of 1, 2 or 4 bytes, or text. The server may compress an id.
    for (id, offset, history) in [
        (r"\004ab12", r"\300\016", "ab12:14"),
        (r"\004ab12", r"\301\020\047", "ab12:10000"),
        (r"\004ab12", r"\302\000\000\000\001", "ab12:16777216"),
        (r"\004ab12", r"\0125000000000", "ab12:5000000000"),
        (r"\303\005\010\001ab\200\001", r"\300\000", "abababab:0"),
    ] {
        let head = format!(r"REDIS0010\372\011redis-ver\0057.0.1\372\007repl-id{id}\372\013repl-offset{offset}\376");
        assert_eq!(call("printf \"$1\" | _kv_snapshot_history -", &[&head]), (0, history.into()), "{head}");
    }
    assert_eq!(call(r"printf 'VALKEY080\376' | _kv_snapshot_history -", &[]), (0, String::new()));
    assert_eq!(call("printf 'other' | _kv_snapshot_history -", &[]).0, 1);
}

#[test]
fn of_two_standbys_that_have_diverged_the_operator_chooses_one() {
    let lines = "b a1:2579:0:-1\nc c3:101790:a1:1734";
    for (node, other) in [("b", "c"), ("c", "b")] {
        let (code, said) = call("kv_most \"$1\" \"$2\" choice", &[node, lines]);
        let cause =
            format!("{node} and {other} each have data that the other lacks, because one of them has been a primary");
        assert!(code == 3 && said.starts_with(&cause), "{code}: {said}");
    }
    assert_eq!(call("kv_most b \"$1\" choice", &["b a1:1733:0:-1\nc c3:9000:a1:1734"]).0, 1);
}

#[test]
fn a_server_in_protected_mode_is_not_promoted() {
    let script = "answer=$1 node_address=b kv_conf=c; _kv_load() { :; }; _kv_client() { echo \"$answer\"; }; _kv_lets_clients_in";
    for (answer, code) in [("DENIED Redis is running in protected mode", 1), ("PONG", 0), ("NOAUTH", 0), ("", 0)] {
        assert_eq!(call(script, &[answer]).0, code, "{answer}");
    }
}

#[test]
fn a_standby_that_has_heard_nothing_since_its_start_may_be_of_any_age() {
    let script = "info=$1 from=a; kv_info() { echo \"$info\"; }; _kv_has_a_copy $2";
    for (info, how, code) in [
        ("master_repl_offset:0 master_link_down_since_seconds:-1", "", 1),
        ("master_repl_offset:90 db0:keys=1 master_link_down_since_seconds:-1", "", 0),
        ("master_repl_offset:90 db0:keys=1 master_link_down_since_seconds:-1", "fresh", 1),
        ("master_repl_offset:90 db0:keys=1 master_link_down_since_seconds:4", "fresh", 0),
    ] {
        assert_eq!(call(script, &[&lines(info), how]).0, code, "{info} {how}");
    }
}

#[test]
fn a_target_that_has_started_from_older_files_is_not_promoted() {
    let script = r#"state=$(mktemp -d); trap 'rm -r "$state"' EXIT; mkdir -p "$state/lock/1"; echo "20261229-210504-$3-b-00dd" >"$state/lock/1/info"
        kv_now=$1 kv_text=master_link_down_since_seconds:$2 mine=$4 all_address=$(printf 'a 1\nb 2')
        kv_role() { :; }; kv_has() { echo "f1:$mine:0:0"; }
        kv_info() { printf 'db0:keys=1\nmaster_replid:f1\nmaster_repl_offset:900\n'; }; _kv_has_kept_its_data "$state""#;
    for (arguments, code) in [
        (["standby", "-1", "failover", "100"], 1),
        (["standby", "1798585000", "failover", "100"], 1),
        (["down", "", "failover", "100"], 1),
        (["down", "", "failover", "900"], 0),
        // It was connected when the source confirmed that it has all.
        (["standby", "1", "failover", "100"], 0),
        // `activate` has a check of its own, which the operator may override.
        (["standby", "-1", "activate", "100"], 0),
    ] {
        assert_eq!(call(script, &arguments).0, code, "{arguments:?}");
    }
}

#[test]
fn places_tell_who_has_more() {
    let (has_all, lacks, cannot_tell) = (0, 1, 3);
    for (what, me, others, wanted) in [
        ("equal", "a1:500:0:-1", "n a1:500:0:-1", has_all),
        ("only a ping more", "a1:500:0:-1", "n a1:514:0:-1", has_all),
        ("a write more", "a1:500:0:-1", "n a1:518:0:-1", lacks),
        ("numbers, not text", "a1:900:0:-1", "n a1:10000000000:0:-1", lacks),
        ("promoted after the other's end", "b2:900:a1:501", "n a1:500:0:-1", has_all),
        ("the old primary went on", "b2:900:a1:501", "n a1:600:0:-1", lacks),
        ("the other was promoted and wrote", "a1:900:0:-1", "n b2:600:a1:501", lacks),
        ("the other was promoted and did not write", "a1:900:0:-1", "n b2:500:a1:501", has_all),
        ("both were promoted, and the other wrote", "b2:900:a1:501", "n c3:600:a1:501", lacks),
        ("both were promoted, the other later", "b2:900:a1:501", "n c3:700:a1:701", lacks),
        ("no older history is no common one", "a1:900:000:-1", "n c3:5:000:-1", cannot_tell),
        ("ids that look like equal numbers", "1e3:900:0:-1", "n 1000:5:0:-1", cannot_tell),
        ("an older stranger beside a relative", "a1:500:0:-1", "n c3:100:0:-1\no a1:500:0:-1", has_all),
        (
            "the snapshot of a later primary beside a relative",
            "a1:500:0:-1",
            "n c3:900:0:0\no a1:500:0:-1",
            cannot_tell,
        ),
        ("an empty node", "a1:500:0:-1", "n empty", has_all),
        ("a stranger without keys", "a1:500:0:-1", "n c3:900:0:-1:empty", has_all),
        ("this node is empty", "empty", "n a1:0:0:-1", lacks),
        ("this node has restarted without its keys", "c3:900:0:-1:empty", "n a1:500:0:-1", lacks),
        ("a queue that was emptied", "a1:900:0:-1:empty", "n a1:500:0:-1", has_all),
        ("an older snapshot", "b2:900:a1:501", "n a1:100:0:0", has_all),
        ("an older snapshot beside an append-only file", "b2:900:a1:501", "n a1:100:0:0:open", cannot_tell),
        ("a newer snapshot beside an append-only file", "b2:900:a1:501", "n a1:600:0:0:open", lacks),
        ("unknown files beside a relative", "a1:500:0:-1", "n unknown:0:0:0\no a1:500:0:-1", cannot_tell),
        ("two unknown places are not equal", "unknown:0:0:0", "n unknown:0:0:0", cannot_tell),
        ("this node's snapshot is enough", "a1:500:0:0:open", "n a1:500:0:-1", has_all),
        ("this node's append-only file may be enough", "a1:100:0:0:open", "n a1:500:0:-1", cannot_tell),
    ] {
        let (code, said) = call("kv_most me \"$1\"", &[&format!("me {me}\n{others}")]);
        assert_eq!(code, wanted, "{what}: {said}");
        if let Some(other) = others.strip_prefix("n ").filter(|other| !other.contains('\n')) {
            let [mine, theirs] = [me, other].map(|place| call("_kv_as_intervals \"$1\"", &[place]).1);
            let relation = crate::positions::relation(&mine, &theirs);
            assert_eq!((relation.has_all(), relation.lacks_writes()), (wanted == has_all, wanted == lacks), "{what}");
        }
    }
    assert_eq!(call("kv_most me 'n empty'", &[]).0, 126);
}

#[test]
fn lagging_standbys_are_found_in_the_info_of_each_version() {
    let behind = "slave0:ip=10.0.0.2,port=6380,state=online,offset=99";
    for (line, awaited, wanted) in [
        (format!("{behind},lag=0\r"), "", "10.0.0.2:6380"),
        (format!("{behind},lag=1,type=replica\r"), "", "10.0.0.2:6380"),
        (format!("{behind},lag=0,io-thread=0\r"), "", "10.0.0.2:6380"),
        ("slave0:ip=fd00::2,port=6379,state=online,lag=0,offset=99\r".into(), "", "fd00::2:6379"),
        ("slave0:ip=10.0.0.2,port=6379,state=online,offset=100,lag=0\r".into(), "", ""),
        ("slave0:ip=10.0.0.2,port=6379,state=wait_bgsave,offset=0,lag=0\r".into(), "", ""),
        (format!("{behind},lag=3\r"), "", ""),
        (format!("{behind},lag=8\r"), " 10.0.0.2:6380", "10.0.0.2:6380"),
    ] {
        assert_eq!(call("kv_offset=100; kv_may_lack \"$1\" \"$2\"", &[&line, awaited]), (0, wanted.into()), "{line}");
    }
}

#[test]
fn only_an_older_snapshot_with_a_lower_offset_needs_no_comparison() {
    for (place, age, is_compared) in [
        ("b2:90:0:0", "snapshot=60", false),
        ("b2:900:0:0", "snapshot=60", true),
        ("b2:90:0:0", "snapshot=5", true),
        ("unknown:0:0:0", "snapshot=60", true),
        ("b2:90:0:0:open", "standby:60", true),
    ] {
        let (places, ages) = (format!("a a1:100:0:0\nb {place}"), format!("a snapshot=10\nb {age}"));
        let (_, left) = call("node=a; _kv_without_older_snapshots \"$1\" \"$2\"", &[&places, &ages]);
        assert_eq!((left.contains("a a1"), left.contains(place)), (true, is_compared), "{place} {age}");
    }
}

#[test]
fn key_counts_may_differ_only_by_the_writes_between_them() {
    let primary = lines("master_replid:a1 master_repl_offset:1000 db0:keys=50,expires=0 db3:keys=1,expires=0");
    for (standby, wanted) in [
        ("master_replid:a1 master_repl_offset:1000 db0:keys=50,expires=0 db3:keys=1,expires=0", 0),
        ("master_replid:a1 master_repl_offset:1000 db0:keys=49,expires=0 db3:keys=1,expires=0", 1),
        ("master_replid:a1 master_repl_offset:1000 db0:keys=51,expires=0 db3:keys=1,expires=0", 1),
        ("master_replid:a1 master_repl_offset:1000 db0:keys=51,expires=0", 1),
        ("master_replid:a1 master_repl_offset:986 db0:keys=49,expires=0 db3:keys=1,expires=0", 1),
        ("master_replid:a1 master_repl_offset:900 db0:keys=47,expires=0 db3:keys=1,expires=0", 0),
        ("master_replid:a1 master_repl_offset:900 db0:keys=5,expires=0 db3:keys=1,expires=0", 1),
        ("master_replid:b2 master_repl_offset:1000 db0:keys=50,expires=0 db3:keys=1,expires=0", 1),
    ] {
        assert_eq!(call("_kv_same_keys \"$1\" \"$2\"", &[&primary, &lines(standby)]).0, wanted, "{standby}");
    }
}

#[test]
fn what_is_not_supported_is_named() {
    for (info, wanted) in [
        ("redis_version:6.2.0\nrole:master\ncluster_enabled:0", ""),
        ("redis_version:10.0.1\nrole:slave", ""),
        ("redis_version:6.0.16\nrole:master", "Redis 6.0.16 cannot hold writes"),
        ("redis_version:7.0.0\nrole:master\ncluster_enabled:1", "the server is in cluster mode"),
        ("redis_version:6.3.4\nrole:active-replica", "the role active-replica"),
        ("redis_version:7.0.0\nrole:slave\nid=5 addr=10.0.0.7:4 fd=9 name=sentinel-1f-cmd", "a Sentinel at 10.0.0.7 "),
    ] {
        let (_, said) = call("_kv_unsupported \"$1\"", &[info]);
        assert!(said.starts_with(wanted) && said.is_empty() == wanted.is_empty(), "{info}: {said}");
    }
}

#[test]
fn bind_must_cover_the_address() {
    for (bind, address, nonlocal, wanted) in [
        ("* -::*", "10.0.0.9", "0", 0),
        ("0.0.0.0", "10.0.0.9", "0", 0),
        ("10.0.0.0", "10.0.0.9", "1", 1),
        ("127.0.0.1 -::1", "10.0.0.9", "0", 1),
        ("127.0.0.1 10.0.0.9", "10.0.0.9", "0", 1),
        ("127.0.0.1 10.0.0.9", "10.0.0.9", "1", 0),
        ("-::*", "10.0.0.9", "0", 1),
        ("*", "fd00::9", "0", 1),
        ("* -::*", "fd00::9", "0", 0),
    ] {
        assert_eq!(call("_kv_binds_to \"$@\"", &[bind, address, nonlocal]).0, wanted, "{bind} {address}");
    }
}

#[test]
fn a_setting_is_required_if_it_would_harm_the_data_or_the_clients() {
    let usual = "maxmemory:0 maxmemory-policy:noeviction databases:16 maxclients:100 save:60 appendonly:no port:6379 \
                 tls-port:0 tls-replication:no min-replicas-max-lag:10 min-replicas-to-write:0";
    let cache = "maxmemory:5000 maxmemory-policy:allkeys-lru";
    for (source, target, wanted) in [
        ("hz:10", "hz:50", ""),
        ("hz:10", "maxmemory:500", "maxmemory"),
        ("hz:10", "maxmemory:9000", ""),
        (cache, "maxmemory:500 maxmemory-policy:allkeys-lru", "maxmemory"),
        (cache, "maxmemory:4000 maxmemory-policy:allkeys-lfu", ""),
        (cache, "maxmemory:5000", "maxmemory-policy"),
        ("maxmemory:5000", cache, "maxmemory-policy"),
        ("hz:10", "databases:4", "databases"),
        ("hz:10", "maxclients:20", "maxclients"),
        ("hz:10", "min-replicas-to-write:1", ""),
        ("hz:10", "min-replicas-to-write:2", "min-replicas-to-write"),
        ("hz:10", "save:", "save"),
        ("hz:10", "save: appendonly:yes", ""),
        ("tls-port:6380", "hz:10", "tls-port"),
    ] {
        let own = lines(&format!("used_memory:1000 @ {usual} {target}"));
        let theirs = lines(&format!("connected_clients:30 {usual} {source}"));
        let script = "all_address=$(printf 'a 1\\nb 2'); _kv_setting_facts \"$1\" \"$2\"";
        let (_, said) = call(script, &[&own, &theirs]);
        let required = said.lines().filter_map(|line| line.strip_prefix("required\tsetting ")?.split('\t').next());
        let required: std::collections::BTreeSet<&str> = required.collect();
        assert_eq!(Vec::from_iter(required).join(" "), wanted, "{source} to {target}");
    }
}

#[test]
fn the_configuration_is_read_and_edited_with_its_included_files() {
    let folder = TestCluster::new("");
    std::fs::create_dir(folder.dir.join("more files")).expect("the folder is ours");
    folder.write_file("main.conf", "port 1\n# requirepass no\ninclude \"more files/*.conf\"\nBIND \"::1\" 10.0.0.2");
    folder.write_file("more files/1.conf", "  SlaveOf 10.0.0.1 6379\r\nport 6379\nslave-read-only NO\n");
    folder.write_file("more files/2.conf", "requirepass \"it's\"\ninclude main.conf\n");
    let conf = folder.dir.join("main.conf").display().to_string();
    let after = |change: &str| {
        let show = "echo \"$kv_plain_port|$kv_source|$kv_read_only|$kv_password|$kv_binds|$kv_unread\"";
        // Each shell begins with the same files.
        let copy =
            "d=$(mktemp -d \"${1%/*}/XXXXXX\"); cp -r \"$1\" \"${1%/*}/more files\" \"$d\"; kv_conf=$d/main.conf";
        call(&format!("{copy}; _kv_read; {{ {change}; }} 2>/dev/null; _kv_read; {show}"), &[&conf]).1
    };
    assert_eq!(after(":"), "6379|10.0.0.1 6379|no|\"it's\"|::1 10.0.0.2|");
    assert_eq!(after("_kv_save_role primary"), "6379||no|\"it's\"|::1 10.0.0.2|");
    assert_eq!(after("_kv_save_role standby"), "6379|10.0.0.9 6379|yes|\"it's\"|::1 10.0.0.2|");
    assert_eq!(after("_kv_save_role standby; _kv_save_role primary"), "6379||yes|\"it's\"|::1 10.0.0.2|");
    assert!(after("_kv_append 'include /nowhere'").ends_with("|/nowhere"));
}

#[test]
fn the_boot_guard_has_the_functions_that_it_calls() {
    let site = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/valkey/hawiz.toml");
    let plan = ["plan", "boot-guard", "--on", "kv1", "--site", site, "--format", "json"];
    let plan: serde_json::Value =
        serde_json::from_str(&TestCluster::new("").hawiz(&plan).exits_with(0).out).expect("it is JSON");
    let guard = plan["plan"]["stages"][0]["steps"][2].to_string();
    // The scripts name only the first one, which calls the second one.
    assert!(guard.contains("_kv_judge_peer() {") && guard.contains("kv_most() {"), "{guard}");
    assert!(!guard.contains("kv_promote() {"), "{guard}");
}

#[test]
fn the_time_of_the_loss_includes_the_wait_for_a_silent_link() {
    let script =
        "node=b from=a info=$1; kv_info() { echo \"$info\"; }; kv_set() { echo \"$2\"; }; _kv_last_heard 2>/dev/null";
    for (info, said) in
        [("master_link_down_since_seconds:7", "7 to 67 seconds ago"), ("master_last_io_seconds_ago:7", "7 seconds ago")]
    {
        assert_eq!(call(script, &[info]).1.trim(), said);
    }
}

#[test]
fn a_standby_of_a_primary_without_a_password_gets_none() {
    let script = "kv_here=b all_address='a a'; auth=$1 primary=$2; _kv_settings() { echo \"masterauth:$auth\"; }
        _kv_client() { if [ \"$1\" = b ]; then echo master_link_status:up; else echo \"$primary\"; fi; }; _kv_stays_open";
    for (what, masterauth, primary, stays_open) in [
        ("no login at all", "", "role:master connected_slaves:1", true),
        ("replication has its own user", "copy", "role:master connected_slaves:1", true),
        ("the primary has a password", "sesame", "NOAUTH Authentication required.", false),
    ] {
        assert_eq!(call(script, &[masterauth, primary]), (i32::from(!stays_open), String::new()), "{what}");
    }
}

#[test]
fn only_a_standby_that_was_connected_to_this_primary_has_lost_it() {
    for (fields, has_lost) in [
        ("master_host:10.0.0.9 master_link_down_since_seconds:12 slave_read_only:1", true),
        ("master_host:fd00::2 master_link_down_since_seconds:0 slave_read_only:1", true),
        ("master_host:10.0.0.9 master_link_down_since_seconds:-1 slave_read_only:1", false),
        ("master_host:10.0.0.9 master_link_down_since_seconds:1798548821 slave_read_only:1", false),
        ("master_host:10.0.0.9 master_link_status:up slave_read_only:1", false),
        ("master_host:10.0.0.9 master_link_down_since_seconds:12 slave_read_only:0", false),
        ("master_host:10.0.0.99 master_link_down_since_seconds:12 slave_read_only:1", false),
        ("role:master", false),
    ] {
        let (code, _) = call(r#"_kv_has_lost_source "$1" "$vip" fd00::2"#, &[&lines(fields)]);
        assert_eq!(code, i32::from(!has_lost), "{fields}");
    }
}
