//! The shell functions that must fit other programs than those of this machine. Stand-ins answer as those do.
//!
//! `tests/system/platforms` has the real ones.

use std::process::Command;
use testkit::TestCluster;

const CATALOGUE: &str = "crates/core/src/catalog";

/// Runs a script in an empty folder, after these files of the project. Returns its exit code and all that it prints.
pub fn run(files: &str, script: &str) -> (i32, String) {
    let folder = TestCluster::new("");
    let text = format!(
        "exec 2>&1; cd \"$0\"; for file in {CATALOGUE}/library/disk.sh {CATALOGUE}/library/readers.sh {files}; do . \"./$file\"; done; cd \"$1\"; {script}"
    );
    let out = Command::new("sh").args(["-euc", &text]).arg(testkit::project()).arg(&folder.dir).output();
    let out = out.expect("there is a shell");
    (out.status.code().expect("no signal"), String::from_utf8_lossy(&out.stdout).trim_end().to_string())
}

fn sync_of(version: &str) -> String {
    format!("sync() {{ if [ \"${{1-}}\" = --version ]; then echo '{version}'; else echo \"sync $*\"; fi; }}")
}

#[test]
fn a_file_is_flushed_before_and_after_it_gets_its_name_and_nothing_else_is() {
    for (version, how) in [("sync (GNU coreutils) 9.1", "--"), ("sync (uutils coreutils) 0.8.0", "-d")] {
        let script = format!("{}; echo new | _disk_write a; _disk_flush gone no/folder; cat a", sync_of(version));
        assert_eq!(run("", &script), (0, format!("sync {how} a.hawiz-new\nsync {how} ./a ./\nsync {how} ./\nnew")));
    }
}

#[test]
fn a_written_file_keeps_its_mode_and_its_links() {
    let script =
        "echo 'a long text' >a; chmod 640 a; ln -s a soft; echo new | _disk_write soft; stat -c %a a; readlink soft
        ln a hard; echo x >short; _disk_overwrite a short; cat hard; ls | grep hawiz- || :";
    assert_eq!(run("", script), (0, "640\na\nx".into()));
    let full = "echo old >a; cat() { return 1; }; echo new | _disk_write a || echo failed; unset -f cat; cat a*";
    assert_eq!(run("", full), (0, "failed\nold".into()));
}

#[test]
fn a_file_stays_as_it_is_if_its_new_text_cannot_be_made() {
    let library =
        format!("{CATALOGUE}/library/guard.sh {CATALOGUE}/authorized_keys.sh {CATALOGUE}/copier/containers.sh");
    let keys = "user=$(id -un) key_file=$PWD/a key_comment=own; write_keys 'key own'";
    let guard = "guard_paths() { :; }; printf '%s\\n' \"$PWD/a\" ' new' | guard_lay name";
    let docker = "store=. role=standby name=n node=n; echo $PWD >docker-root; docker_containers() { echo c; }
        mkdir -p containers/c; ln -s ../../a containers/c/hostconfig.json
        sed() { case $1 in -n) [ $# = 3 ] && [ \"$3\" != /etc/docker/daemon.json ] && echo always:0 ;; *) awk 'BEGIN { print \"new\" }' ;; esac; }
        hold_docker";
    let function = "text() { awk 'BEGIN { printf \"new\" }'; echo; }; _disk_write_from a text";
    for (writer, written) in [(function, "new"), (keys, "old\nkey own"), (guard, "new"), (docker, "new")] {
        let script = |awk: &str| {
            format!("echo old >a; {awk}; set +e; (set -e; {writer}) >/dev/null 2>&1; echo $?; cat a a.* 2>/dev/null")
        };
        assert_eq!(run(&library, &script(":")).1, format!("0\n{written}"), "{writer}");
        let fails = "echo 'printf ne; exit 1' >awk; chmod +x awk; PATH=$PWD:$PATH";
        assert_eq!(run(&library, &script(fails)).1, "1\nold", "{writer}");
    }
}

#[test]
fn the_copier_takes_no_time_that_is_not_one() {
    for (printed, wanted) in [
        ("1798562934.007123456", Some("1798562934007")),
        ("1798562934.7123456", None),
        ("1798562934.%N", None),
        ("1798562934.", None),
        ("1798562934007123456.000000000", None),
    ] {
        let function = format!("sed -n '/^now() {{/,/^}}/p' \"$0/{CATALOGUE}/copier/state.sh\"");
        let script =
            format!("eval \"$({function})\"; die() {{ exit 9; }}; date() {{ echo '{printed}'; }}; node=a; now");
        assert_eq!(run("", &script), wanted.map_or((9, String::new()), |time| (0, time.into())), "{printed}");
    }
}

#[test]
fn a_failed_command_does_not_print_a_password_of_the_node() {
    let mariadb = |error: &str| {
        format!(
            "node_defaults=my.cnf node_login=login repl_user=r link_applied=0-1-1; echo 'password = \"s3cret\"' >login
            _my_use_link() {{ :; }}
            printf '%s\\n' 'exec >&2; echo --------------; cat; echo --------------' \"echo \\\"{error}\\\"; exit 1\" >mariadb
            chmod +x mariadb; PATH=$PWD:$PATH"
        )
    };
    let refused = mariadb("ERROR 1201 (HY000) at line 2: Could not initialize master info structure");
    let quoted = mariadb("ERROR 1470 (HY000) at line 2: String 's3cret' is too long for MASTER_PASSWORD");
    let valkey = "_kv_load() { kv_nl='\n' kv_login=; }
        kv_send() { echo \"ERR unknown command 'CONFIG', with args beginning with: 'SET' 'masterauth' 's3cret'\"; }";
    let postgres = "pg_known=yes pg_bin=. pg_data=. pg_conf=c
        echo 'echo \"LOG: syntax error in file c line 3, near token s3cret\" >&2; exit 1' >postgres; chmod +x postgres";
    for (playbook, stand_in, call, cause) in [
        ("mariadb", &refused[..], "_my_connect 0-1-1 a 3306 \"$(_my_login)\"", "ERROR 1201"),
        ("mariadb", &quoted, "_my_connect 0-1-1 a 3306 \"$(_my_login)\"", "ERROR 1470"),
        ("mariadb", &quoted, "_my_create_user", "ERROR 1470"),
        ("mariadb", &quoted, "echo s3cret | _my_password_fits", "ERROR 1470"),
        ("mariadb", &refused, "echo \"insert into global_priv values ('s3cret')\" | sql", "ERROR 1201"),
        ("valkey", valkey, "kv_do 'CONFIG SET masterauth s3cret'", "unknown command 'CONFIG'"),
        ("valkey", valkey, "_kv_why \"$(kv_send)\"; false", "unknown command 'CONFIG'"),
        ("postgres", postgres, "_pg_setting primary_conninfo", "syntax error in file c line 3"),
        ("postgres", postgres, "echo 'FATAL: invalid string host=a password=s3cret' | _pg_cause; false", "FATAL"),
    ] {
        let (code, said) =
            run(&format!("playbooks/node/client.sh playbooks/{playbook}/*.sh"), &format!("{stand_in}\n{call}"));
        assert!(code != 0 && said.contains(cause) && !said.contains("s3cret"), "{call}: {code}: {said}");
    }
}

#[test]
fn before_its_setup_mariadb_answers_only_at_an_address_that_it_has() {
    for (held, listens, answers) in
        [("vip", "0.0.0.0", true), ("", "0.0.0.0", false), ("vip", "127.0.0.1", false), ("vip", "[::1]", false)]
    {
        let script = format!(
            "ip() {{ echo {held}; }}; ss() {{ echo 'LISTEN 0 80 {listens}:3306 *:*'; }}
            node_login=none node=a target=a port=3306 vip=192.0.2.1; _my_is_reached $vip"
        );
        assert_eq!(run("playbooks/mariadb/*.sh", &script).0, i32::from(!answers), "{held} {listens}");
    }
}

#[test]
fn the_login_file_of_mariadb_does_not_hide_the_boot_guard() {
    let script = "umask 077; node_login=hawiz/login; _my_store_login text; stat -c %a hawiz hawiz/login";
    assert_eq!(run("playbooks/mariadb/setup.sh", script), (0, "711\n600".into()));
}

#[test]
fn a_redis_that_runs_gets_its_address_back_by_the_records_and_not_by_its_files() {
    for (is_in_memory, record, verdict) in [("true", "1 a -", "yes"), ("true", "2 b -", "no"), ("", "1 a -", "no")] {
        let script = format!(
            "kind=server node=a peers=b=2 saved= own_lock= has_just_run= is_volatile=false is_in_memory={is_in_memory}
            lock_holder() {{ false; }}; read_record() {{ echo 1 a -; }}; script_ask() {{ echo ahead; }}
            ask_guard() {{ echo record {record}; }}; set +e; judge; echo $verdict"
        );
        assert_eq!(run("crates/core/src/catalog/role_guard/peers.sh", &script), (0, verdict.into()), "{record}");
    }
}

#[test]
fn a_query_that_a_standby_has_cancelled_is_repeated_and_no_other() {
    for (error, wanted) in
        [("canceling statement due to conflict with recovery", (0, "1")), ("no such table", (126, "no such table"))]
    {
        let script = format!(
            "ask() {{ if mkdir once 2>/dev/null; then echo '{error}' >&2; return 126; fi; echo 1; }}; _pg_despite_replay ask"
        );
        assert_eq!(run("playbooks/postgres/client.sh", &script), (wanted.0, wanted.1.into()));
    }
}

#[test]
fn an_absent_third_node_of_drbd_9_does_not_count() {
    for (peers, roles, follows) in [
        ("a role:Primary;c connection:Connecting", "", true),
        ("a connection:Connecting;c role:Secondary", "", false),
        ("a.example.org role:Secondary;c connection:Connecting", "from=a to=b", true),
        ("a connection:Connecting;c role:Secondary", "from=a to=b", false),
    ] {
        let script = format!(
            "drbdadm() {{ case $1 in cstate) printf '%s\\n' Connected Connecting ;; *) echo UpToDate/DUnknown ;; esac; }}
            drbdsetup() {{ echo 'r0 role:Secondary;disk:UpToDate;{peers}' | tr ';' '\\n'; }}
            drbd_resource=r0 {roles}; _sv_drbd_follows"
        );
        assert_eq!(run("playbooks/service/drbd.sh", &script).0 == 0, follows, "{peers} {roles}");
    }
}

#[test]
fn an_sshd_in_fips_mode_gets_no_ed25519_key() {
    for (settings, fits) in [
        ("", true),
        ("hostkeyalgorithms ssh-ed25519,rsa-sha2-512\npubkeyacceptedalgorithms rsa-sha2-512,ssh-ed25519", true),
        ("hostkeyalgorithms ssh-ed25519\npubkeyacceptedkeytypes ecdsa-sha2-nistp256,sk-ssh-ed25519@openssh.com", false),
    ] {
        let script = format!("_copier_may_use ssh-ed25519 '{settings}'");
        assert_eq!(run(&format!("{CATALOGUE}/library/copier.sh"), &script).0 == 0, fits, "{settings}");
    }
}

#[test]
fn a_project_is_refused_with_podman_and_with_rootless_docker() {
    let said = |programs: &str| {
        let node =
            format!("node=a; systemctl() {{ echo LoadState=not-found; }}; PATH=$PWD; {programs}; _sv_has_engine");
        run("playbooks/service/project.sh", &node)
    };
    for (programs, cause) in [
        ("podman() { :; }; docker() { :; }", "`compose` does not work with Podman"),
        ("dockerd() { :; }; docker() { :; }", "a lacks dockerd or its unit docker.service, as with rootless Docker"),
    ] {
        let (code, text) = said(programs);
        assert!(code == 1 && text.starts_with(cause), "{text}");
    }
}
