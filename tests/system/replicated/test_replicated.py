"""The playbooks `replicated` and `mysql`. The quick cases use a product that is two files on each node."""

import subprocess

import pytest

from tests.support.cases import SEED, campaign, cases, in_python
from tests.support.screen import Screen
from tests.support.story import HAWIZ, ROOT, ControlHost
from tests.system.wizard.operator import stop_at_failure

SUBJECTS = {"bind": "bind", "openldap": "openldap", "mysql_8.0": "mysql 8.0", "mysql_8.4": "mysql 8.4"}
COMMANDS = {
    "role": 'cat "$HOME/$node.role"',
    "position": 'cat "$HOME/$node.serial"',
    "demote": 'echo idle >"$HOME/$node.role"',
    "promote": 'echo primary >"$HOME/$node.role"',
    "follow": 'echo standby >"$HOME/$node.role"',
    "copy": 'cp "$HOME/$1.serial" "$HOME/$node.serial"',
    "answers": "true",
}


class Pair(ControlHost):
    def __init__(self, folder):
        super().__init__(folder / "hawiz.toml", {"HOME": str(folder)})
        text = 'playbook = "replicated"\n[inputs]\nname = "toy"\nport = 1\nroute = "none"\n'
        text += "".join(f"{name} = '{command}'\n" for name, command in COMMANDS.items())
        text += "".join(f'[nodes.{n}]\nvia = ["sh"]\naddress = "{n}"\nstate = "state-{n}"\n' for n in "ab")
        self.site.write_text(text)
        self.put(a=("primary", 5), b=("standby", 5))

    def put(self, **nodes):
        for node, (role, serial) in nodes.items():
            (self.station / f"{node}.role").write_text(f"{role}\n")
            (self.station / f"{node}.serial").write_text(f"{serial}\n")

    def roles(self):
        return [(self.station / f"{node}.role").read_text().strip() for node in "ab"]


@pytest.fixture
def pair(tmp_path):
    return Pair(tmp_path)


def test_screens_show_the_commands_of_the_site_and_a_failover_runs_them(pair):
    shown = pair.hawiz("failover", "--dryrun")
    assert all(COMMANDS[name] in shown for name in ("demote", "promote", "follow")) and "(a script)" not in shown
    pair.hawiz("failover", "--yes")
    assert pair.roles() == ["standby", "primary"]
    pair.hawiz("status")
    pair.hawiz("deactivate", "--on", "b", "--yes")
    pair.hawiz("rollback", "--dryrun", says=COMMANDS["promote"])


@pytest.mark.parametrize(
    ("target", "says"),
    [
        (("idle", 5), "b is idle, not a standby"),
        (("standby", 4), "has not reached 5"),
        (("standby", 6), "b has writes that a lacks"),
        (("standby", "soon"), '`position` printed "soon"'),
    ],
)
def test_an_unfit_target_is_refused_before_the_stop(pair, target, says):
    pair.put(b=target)
    pair.hawiz("failover", "--from", "a", "--to", "b", "--yes", code=4, says=says)
    assert pair.roles() == ["primary", target[0]]


def test_no_standby_is_promoted_without_the_writes_of_a_source_that_was_opened_again(pair):
    pair.set_input("demote", """'echo idle >"$HOME/a.role"; echo 6 >"$HOME/b.serial"; test -e "$HOME/once"'""")
    pair.set_input("promote", """'test -e "$HOME/once"; echo primary >"$HOME/$node.role"'""")
    pair.hawiz("failover", "--yes", code=6)
    (pair.station / "once").touch()
    pair.put(a=("primary", 9))
    code, said = pair.attempt("resume", "--yes")
    assert code != 0 and "a has writes that b lacks" in said and pair.roles()[1] == "standby", said


def test_activate_refuses_a_standby_that_is_behind(pair):
    pair.hawiz("deactivate", "--on", "a", "--yes")
    pair.put(a=("down", 6))
    pair.hawiz("activate", "--on", "b", "--yes", code=4, says="a has writes that b lacks")


def test_a_former_primary_is_compared_with_the_moment_of_the_promotion(pair):
    pair.put(a=("down", 7))
    pair.hawiz("failover", "--from", "a", "--to", "b", "--yes", code=4, says="that would be lost")
    pair.hawiz("failover", "--from", "a", "--to", "b", "--yes", "--override", "data=a cannot start")
    pair.put(a=("idle", 7), b=("primary", 9))
    pair.hawiz("run", "rejoin", "--on", "a", "--yes", code=4, says="b at its promotion: 5")
    pair.hawiz("run", "clone", "--on", "a", "--yes", *pair.answers("clone/copy", "a"))
    assert pair.roles() == ["standby", "primary"]


def test_no_check_certifies_a_dead_source_whose_position_is_unknown(pair):
    pair.put(a=("down", "unreadable"))
    said = pair.hawiz("failover", "--from", "a", "--to", "b", "--yes", "--override", "data=a cannot start", "--output", "json")
    outcome, = [line for line in said.splitlines() if '"step-finished"' in line and "failover/after/complete" in line]
    assert '"skipped"' in outcome
    pair.hawiz("report", says="Accepted data loss")


def test_an_empty_primary_is_not_copied_over_a_standby(pair):
    pair.put(a=("primary", 0))
    pair.hawiz("run", "clone", "--on", "b", "--dryrun", code=4, says="a has no data")


def test_rejoin_does_not_replace_the_newer_data_of_a_standby(pair):
    pair.put(b=("standby", 6))
    pair.hawiz("run", "rejoin", "--on", "b", "--yes", code=4, says="b has writes that a lacks")


def test_status_recommends_rejoin_for_a_standby_that_does_not_catch_up(pair):
    pair.hawiz("failover", "--yes")
    pair.put(a=("standby", 4))
    pair.hawiz("status", code=4, says="Make a a standby")


def test_status_names_a_standby_that_is_ahead(pair):
    pair.put(b=("standby", 6))
    pair.hawiz("status", code=4, says="b has writes that a lacks")


def test_a_detached_node_with_a_higher_number_does_not_replace_the_last_primary(pair):
    pair.hawiz("activate", "--on", "a", "--yes")
    pair.put(b=("idle", 30))
    pair.hawiz("deactivate", "--on", "a", "--yes")
    pair.hawiz("activate", "--on", "b", "--yes", code=4, says="cannot tell which node has the right data")
    # A primary that was restored from older files would look the same.
    pair.hawiz("activate", "--on", "a", "--yes", code=4, says="--override data")
    pair.hawiz("activate", "--on", "a", "--yes", "--override", "data=b was written by mistake")
    assert pair.roles() == ["primary", "idle"]


def test_a_write_by_demote_is_noticed_before_the_node_follows(pair):
    pair.put(a=("down", 5))
    pair.hawiz("failover", "--from", "a", "--to", "b", "--yes")
    pair.put(a=("primary", 5), b=("primary", 9))
    pair.set_input("demote", """'echo idle >"$HOME/$node.role"; echo 6 >"$HOME/$node.serial"'""")
    pair.set_input("copy", '""')
    code, said = pair.attempt("run", "rejoin", "--on", "a", "--yes")
    assert code != 0 and "add `copy` to the site file" in " ".join(said.split()) and pair.roles()[0] == "idle", said


def test_a_commit_after_demote_is_reported_and_stays_on_the_former_primary(pair):
    pair.set_input("promote", """'echo primary >"$HOME/b.role"; echo 6 | tee "$HOME/a.serial" >"$HOME/b.serial"'""")
    pair.hawiz("failover", "--yes", code=8, says="a has writes that b lacks")
    assert pair.roles() == ["idle", "primary"]
    pair.hawiz("run", "rejoin", "--on", "a", "--yes", code=4, says="b at its promotion: 5")


def test_rejoin_repairs_a_standby_that_does_not_accept_the_push(pair):
    pair.set_input("follow", """'echo standby >"$HOME/$node.role"; touch "$HOME/$node.accepts"'""")
    pair.set_input("push", """'test -e "$HOME/$1.accepts"; cp "$HOME/$node.serial" "$HOME/$1.serial"'""")
    pair.put(b=("standby", 3))
    pair.hawiz("failover", "--yes", code=6, says="hawiz run rejoin --on b")
    pair.hawiz("rollback", "--yes", code=9)
    pair.hawiz("run", "rejoin", "--on", "b", "--yes")
    assert (pair.station / "b.serial").read_text() == "5\n"


def test_the_last_push_is_repeated_after_the_source_was_opened_again(pair):
    fails_after_demote = 'grep -q primary "$HOME/$node.role" || test -e "$HOME/once"'
    pair.set_input("push", f"""'{fails_after_demote}; cp "$HOME/$node.serial" "$HOME/$1.serial"'""")
    stop_at_failure(pair, "failover", "--yes")
    (pair.station / "once").touch()
    pair.put(a=("primary", 9))
    pair.attempt("resume", "--yes")
    pair.hawiz("resume", "--yes")
    assert pair.roles() == ["standby", "primary"] and (pair.station / "b.serial").read_text() == "9\n"


def test_status_marks_a_record_as_one(pair):
    pair.hawiz("failover", "--yes")
    pair.hawiz("status", says="hawiz configured it to follow b")


def test_push_brings_the_data(pair):
    pair.set_input("push", """'cp "$HOME/$node.serial" "$HOME/$1.serial"'""")
    pair.put(b=("standby", 1))
    pair.hawiz("failover", "--yes")
    assert pair.roles() == ["standby", "primary"] and (pair.station / "b.serial").read_text() == "5\n"


@pytest.mark.parametrize(
    ("wrong", "says"),
    [
        ({"role": "echo leader"}, '`role` printed "leader"'),
        ({"role": "no-such-tool | grep -q x && echo primary || echo standby"}, "not found standby"),
        ({"position": "false"}, "`position` of the site file has failed"),
        ({"promote": "echo 'a"}, "b: role standby a: position 5 b: position 5 error: `promote` does not work"),
    ],
)
def test_init_tries_the_commands_that_read(pair, wrong, says):
    pair.site.unlink()
    values = {"name": "toy", "port": 1, "route": "none"} | COMMANDS | wrong
    flags = [f"--set={name}={value}" for name, value in values.items()]
    pair.hawiz("init", "replicated", "--node=a=env sh", "--node=b=env sh", *flags, code=2, says=says)
    assert not pair.site.exists() and pair.roles() == ["primary", "standby"]


def test_the_first_setup_asks_if_a_stopped_node_has_more_data_than_the_primary(pair):
    pair.put(a=("down", 5), b=("primary", 0))
    pair.set_input("follow", f"'{COMMANDS['follow']}; {COMMANDS['copy']}'")
    assert "setup all" in str(pair.status()["next"][0])
    screen = Screen([HAWIZ, "--state-dir", "state", "setup", "all"], pair.station, pair.environment)
    try:
        assert "Which node has the data" in screen.question()
        screen.type("a\r")
        while screen.question():
            screen.type("y\r")
    finally:
        screen.kill()
    assert pair.roles() == ["primary", "standby"], screen.text()
    assert (pair.station / "a.serial").read_text() == "5\n"


def shell(file, script, text):
    command = ["sh", "-euc", f". {file}; node=a port=1 vip= text=$0; {script}", text]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout.strip()


@pytest.mark.parametrize(
    ("printed", "position"),
    [
        (" 0042\r", "42"),
        ("0", "empty"),
        ("1/A0", "4294967456"),
        ("19700101000001.000002Z#000000#001#000000", "sid001:1-1000002"),
        ("a.org 7\nb.org: 9", "a.org:1-7,b.org:1-9"),
        ("u:1-5:7,\\nv:1", "u:1-5:7,v:1"),
        ("", ""),
        ("1\n2", ""),
        ("12:30:01", ""),
        ("20270101000000123456", ""),
        ("7; rm x", ""),
    ],
)
def test_forms_of_a_position(printed, position):
    script = """export text; position='printf %s "$text"'; _rp_position"""
    assert shell("playbooks/replicated/commands.sh", script, printed) == position


@pytest.mark.parametrize(
    ("position", "shown"),
    [
        ("42", "42"),
        ("sid001:1-1798761600000002,a.org:1-7", "20270101000000.000002Z (sid001),a.org:1-7"),
    ],
)
def test_a_message_has_the_time_of_a_csn(position, shown):
    assert shell("playbooks/replicated/data.sh", '_rp_shown "$text"', position) == shown


@pytest.mark.parametrize(
    ("log", "position"),
    [
        ("# [empty]", "empty"),
        ("# a:1-9:11,|# b:1:tag:1-2|NEXT 'a:10'|BEGIN|COMMIT", "a:1-11,b:1-1,b:tag:1-2"),
        ("# a:1|NEXT 'a:2'|#1\tQuery\t|BEGIN|ERROR: binlog truncated|failed", "a:1-1"),
        ("# a:1|ERROR: checksum|failed", ""),
    ],
)
def test_gtids_in_the_files_of_mysql(log, position):
    text = f"#1\tPrevious-GTIDs|{log}".replace("NEXT", "SET @@SESSION.GTID_NEXT=").replace("|", "\n")
    script = 'sets=$(echo "$text" | _ms_gtids_of_log); echo "$sets" | _ms_union'
    assert shell("playbooks/mysql/gtid.sh", script, text) == position


# ROLE:MADE:AGE:HAD:HISTORY:WRITER:TIME:KIND of the primary b, and of the node a that is checked.
@pytest.mark.parametrize(
    ("primary", "own", "says"),
    [
        # b was reset after a had logged its transactions, or after a was copied from it.
        ("primary:900:100::0:2:901:origin", "standby:100:900::0:2:101:", "b has used its GTIDs a second time"),
        ("primary:900:100::0:2:901:origin", "standby:100:900:0,::::", "b has used its GTIDs a second time"),
        # a was reset while it was the primary.
        ("primary:100:900:0,:0:1:101:", "down:900:100::0:1:901:origin", "transactions that b has skipped"),
        # a was installed first; was copied later; has a clock that is behind.
        ("primary:900:100::0:2:901:origin", "standby:100:900::0:2:901:", ""),
        ("primary:100:900::0:2:101:origin", "standby:900:100:0,:0:2:901:", ""),
        ("primary:900:100::0:2:901:origin", "standby:500:50:0,::::", ""),
        # b has replayed the whole log of a, and was promoted.
        ("primary:900:100::0:1:101:", "standby:100:900::0:1:101:origin", ""),
        # The first transaction had SET TIMESTAMP.
        ("primary:900:100::0:2:5:origin", "standby:950:50::0:2:5:", ""),
        ("-", "standby:100:900:0,::::", "not applicable"),
    ],
)
def test_gtids_that_were_used_twice(primary, own, says):
    said = shell("playbooks/mysql-family/reset.sh", '_reset_has_same_history "$text" 2>&1', f"a {own}\nb {primary}")
    assert says in said if says else said == ""


@pytest.mark.long
@cases({name: in_python("replicated", f"replicated.hosts {words}") for name, words in SUBJECTS.items()})
def test_real_product(script, case):
    script.play(case)


@pytest.mark.search
def test_generated_mysql_clusters():
    campaign("replicated", f"replicated.generated {SEED * 3}-{SEED * 3 + 2}")


@pytest.mark.parametrize("state", ["idle", "down"])
def test_three_nodes_with_a_problem_fit_the_terminal_with_the_menu(pair, state):
    pair.site.write_text(pair.site.read_text() + '[nodes.c]\nvia = ["sh"]\naddress = "c"\nstate = "state-c"\n')
    pair.put(c=("standby", 5))
    pair.hawiz("activate", "--on", "a", "--yes")
    pair.put(c=(state, 3))
    screen = Screen([HAWIZ], pair.station, pair.environment)
    shown = screen.question()
    screen.kill()
    assert all(part in shown for part in ("a is the primary, but c is not a standby", "\n  c: ", "(recommended)", "Leave")), shown
