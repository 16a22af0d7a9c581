//! The client of a server that the checks of a survey share. `tests/system/maintenance/counts.py` counts the real logins.

use crate::platforms::run;

/// Runs a script in a session whose client repeats each line, and ends at the line `wrong`.
fn in_session(script: &str) -> String {
    let script = format!(
        "node=a; hz_share
        client() {{ echo >>starts; exec sed -u '/^wrong$/Q'; }}
        ask() (if _node_ask \"$1\" \"$2\" MARK client; then wait; printf %s \"$node_answer\"; else echo own; fi)
        {script}; wc -l <starts"
    );
    run("crates/nodes/src/session/look.sh playbooks/node/client.sh", &script).1.replace('\n', " ")
}

#[test]
fn the_checks_of_a_server_start_one_client_and_get_their_own_answers() {
    assert_eq!(
        in_session("echo \"$(ask db one)\"; ask db 'MARK\ntwo'; ask other three; ask db four"),
        "one MARK two own four 1"
    );
}

#[test]
fn the_test_for_an_obstacle_is_repeated_only_while_it_finds_one() {
    let script =
        "node_harmless='clear\n'; ask db full; ask db full; ask db clear; ask db full; unset node_harmless; ask db one";
    assert_eq!(in_session(script), "full full clear one 1");
}

#[test]
fn after_an_error_each_query_needs_its_own_client() {
    assert_eq!(in_session("ask db one; ask db wrong; ask db two"), "one own own 1");
}

#[test]
fn a_server_is_given_up_only_if_the_late_check_was_waiting_for_it() {
    let late = "the server on a has not answered an earlier query, and was not asked again";
    for (late_check, wanted) in
        [("ask db one", "one asked 1".into()), ("ask db one; read -r _ <&9", format!("one {late} 1"))]
    {
        // The session that replaces the late one has pipes of its own.
        let next = "sh -c '. \"$0/crates/nodes/src/session/look.sh\"; . \"$0/playbooks/node/client.sh\"
            node=a; hz_share; hz_give_up $1; ! _node_may_ask || echo asked' \"$0\" $$";
        assert_eq!(in_session(&format!("{late_check}; {next}")), wanted);
    }
}
