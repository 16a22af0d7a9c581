//! Which processes keep a stopped service from being inactive. `tests/system/real_applications/units.py` has those that hold a port.

use crate::platforms::run;

const FILES: &str = "playbooks/node/node.sh playbooks/node/survivors.sh playbooks/node/ending.sh";

#[test]
fn only_a_process_that_writes_the_data_is_named() {
    for (opens, is_named) in [
        (">>data/notes.db", true),
        ("<>data/deep/table", true),
        ("<data/notes.db", false),
        (">>data/server.log", false),
        (">>data/server.pid", false),
        (">>data-of-a-neighbour/notes.db", false),
    ] {
        let script = format!(
            "node=a; systemctl() {{ return 3; }}; mkdir -p data/deep data-of-a-neighbour; : >data/notes.db
            exec 3{opens}; sleep 60 >/dev/null 2>&1 & pid=$!; exec 3>&-; trap 'kill $pid' EXIT
            (_node_has_no_survivor notes '' \"$PWD/data\") 2>said || sed \"s/$pid/PID/g\" said"
        );
        let (code, said) = run(FILES, &script);
        assert_eq!((code, said.starts_with("process PID (")), (0, is_named), "{opens}: {said}");
        assert!(!is_named || said.ends_with("On a: kill PID"), "{said}");
    }
}

#[test]
fn a_unit_that_runs_makes_the_check_one_that_does_not_apply() {
    let script = "node=a; systemctl() { :; }; _node_has_no_survivor notes '' data";
    assert_eq!(run(FILES, script), (0, "not applicable: a unit of the service runs".into()));
}

/// Its child ends once the file `saved` exists, or its folder is gone.
const SERVER: &str = r#"node=a; _node_port_holders() { [ ! -e listens ] || echo "$server port"; }; : >listens
    sh -c 'sh -c "echo \$\$ >child; while [ -e child ] && [ ! -e saved ]; do sleep 0.05; done" & wait' >/dev/null 2>&1 & server=$!
    trap ': >saved' EXIT; until [ -s child ]; do sleep 0.05; done; list=$(_node_list_servers 80)"#;

#[test]
fn a_stop_is_complete_when_the_descendants_of_the_server_have_ended() {
    let script = format!(
        "{SERVER}; rm listens; kill $server; wait $server 2>/dev/null || :
        if (_node_servers_have_ended \"$list\" '') 2>said; then echo early; fi; grep -c \"kill $(cat child)$\" said
        : >saved; until (_node_servers_have_ended \"$list\" '') 2>/dev/null; do sleep 0.05; done"
    );
    assert_eq!(run(FILES, &script), (0, "1".into()));
}

#[test]
fn neither_a_server_that_still_listens_nor_a_reused_id_is_awaited() {
    let listens = "_node_servers_have_ended \"$list\" 80";
    let reused = "rm listens; _node_servers_have_ended \"$server:1:$server,-\" 80";
    let (code, said) = run(FILES, &format!("{SERVER}; ({listens}) 2>&1 | sed \"s/$server/PID/\""));
    assert_eq!((code, &said[..]), (0, "not applicable: process PID still listens"));
    assert_eq!(run(FILES, &format!("{SERVER}; {reused}")), (0, String::new()));
}

#[test]
fn the_processes_of_a_unit_are_unknown_if_systemd_does_not_name_its_cgroup() {
    let files =
        format!("{FILES} playbooks/service/service.sh playbooks/service/processes.sh playbooks/service/jobs.sh");
    for (shows, expected) in [("echo ControlGroup=", 0), ("return 1", 126), (":", 126)] {
        for check in ["_sv_units_have_ended", "_sv_has_no_survivor", "_sv_is_elsewhere", "_sv_no_job_runs"] {
            let script = format!(
                "node=a name=notes manager=systemd units=notes port= vip=; _sv_job_services() {{ echo job; }}
                systemctl() {{ [ $1 = show ] || {{ echo inactive; return 3; }}; {shows}; }}; {check}"
            );
            assert_eq!(run(&files, &script).0, expected, "{check} with `{shows}`");
        }
    }
}
