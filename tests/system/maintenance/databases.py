"""The ordinary days of a database: `setup all`, restarts, reboots, a removed node, and the removal of hawiz.

Its argument: postgres|mariadb|valkey
"""

import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.story import VIP, Story, until
from tests.system.drills.systems import System, system

KIND = sys.argv[1]
UNIT = {"postgres": "postgresql@15-main", "mariadb": "mariadb", "valkey": "redis-server"}[KIND]
CONFIGURATION = {
    "postgres": "/etc/postgresql/15/main/postgresql.conf",
    "mariadb": "/etc/mysql/mariadb.conf.d/50-server.cnf",
    "valkey": "/etc/redis/redis.conf",
}[KIND]


def guard_says(hosts: System, text: str) -> None:
    until(lambda: text in hosts.on(hosts.active, f"journalctl -b -o cat -u {UNIT}"), f"the guard says {text!r}")


def is_healthy(hosts: System) -> None:
    try:
        until(hosts.serves, "the client can write")
    except AssertionError:
        print(hosts.inside(hosts.active, f"ip -br addr; journalctl -b -n 60 -u {UNIT} -u 'hawiz-*'")[1])
        raise
    if KIND == "valkey":
        # Each start begins a new history, and the guard can compare only two in a row. A dead link is "up" for a minute.
        history = "REDISCLI_AUTH='se same' redis-cli info replication | grep ^master_replid:"
        until(lambda: hosts.inside(hosts.standby, history) == hosts.inside(hosts.active, history), "the standby is connected")
    until(lambda: hosts.attempt("status")[0] == 0, "the pair is healthy")
    assert "setup all" not in (said := hosts.hawiz("status")), said


def a_second_setup_changes_nothing(hosts: System) -> None:
    hosts.hawiz("setup", "all", "--finish", "--yes")
    hosts.hawiz("setup", "all", "--finish", says="the nodes are already set up")


def a_standby_that_would_not_start_again_refuses_only_a_planned_failover(hosts: System) -> None:
    is_healthy(hosts)
    hosts.on(hosts.standby, f"systemctl mask {UNIT}")
    hosts.hawiz("failover", "--yes", code=4, says="would not start again")
    said = hosts.attempt("failover", "--from", hosts.active, "--unplanned", "--dryrun")[1]
    assert re.search("warning: [^!]* would not start again", " ".join(said.split())), said
    hosts.on(hosts.standby, f"systemctl unmask {UNIT}")
    is_healthy(hosts)


def status_fails_for_a_typo_that_would_stop_the_next_start(hosts: System) -> None:
    is_healthy(hosts)
    hosts.on(hosts.active, f"echo 'max_conections = 9' >>{CONFIGURATION}")
    hosts.hawiz("status", code=4, says=f"{hosts.active} would not start again")
    # Only PostgreSQL needs a start to become a standby.
    assert hosts.hawiz("check", "failover", code=4 * (KIND == "postgres")).count("warning:") == 1
    hosts.on(hosts.active, f"sed -i /max_conections/d {CONFIGURATION}")
    hosts.hawiz("status")


def a_filter_is_not_forgotten_at_a_restart(hosts: System) -> None:
    is_healthy(hosts)
    node, record = hosts.standby, "/etc/hawiz/filtered-mariadb"
    answers = hosts.site.with_name("clone.toml")
    answers.write_text(f'[gates]\n"clone/copy-the-primary-to-target" = "{node}"\n')

    def needs_a_copy() -> None:
        until(lambda: f"former filter of {node}" in " ".join(hosts.attempt("status")[1].split()), "status names the filter")
        hosts.hawiz("failover", "--yes", code=4, says=f"former filter of {node}")
        hosts.hawiz("run", "clone", "--on", node, "--yes", "--answers", str(answers))
        hosts.on(node, f"test ! -e {record}")
        is_healthy(hosts)

    # The stop of the unit sees a filter of the configuration.
    hosts.on(node, "systemctl stop hawiz-watch-mariadb; printf '[mysqld]\\nreplicate_ignore_db = x\\n' >/etc/mysql/conf.d/filter.cnf")
    hosts.on(node, f"systemctl restart {UNIT}; rm /etc/mysql/conf.d/filter.cnf; systemctl restart {UNIT}")
    needs_a_copy()
    # The watcher sees one that came and went before a crash.
    hosts.on(node, """mariadb -e "stop slave; set global replicate_ignore_db = 'x'; set global replicate_ignore_db = ''; start slave" """)
    until(lambda: hosts.inside(node, f"test -e {record}")[0] == 0, "the watcher has recorded the filter")
    hosts.power(node, "off")
    hosts.power(node, "on")
    needs_a_copy()
    # What the primary has not logged, the standby lacks.
    hosts.on(hosts.active, f"printf '[mysqld]\\nbinlog_ignore_db = x\\n' >/etc/mysql/conf.d/filter.cnf; systemctl restart {UNIT}")
    until(hosts.serves, "the client can write")
    assert " ".join(hosts.hawiz("status", code=4).split()).count("so a standby lacks data") == 1
    hosts.on(hosts.active, f"rm /etc/mysql/conf.d/filter.cnf; systemctl restart {UNIT}")
    needs_a_copy()


def the_primary_serves_again_after_a_boot(hosts: System) -> None:
    if KIND == "valkey":
        # After a power cut its standby has more data, and it stays down. A shutdown saves the data.
        hosts.on(hosts.active, f"systemctl stop {UNIT}")
    if KIND == "postgres":
        # Preallocated segments have only zeros. With so many, the folder most likely lists one of them first.
        hosts.on(hosts.active, """cd /var/lib/postgresql/15/main/pg_wal
            printf '0000000100000000000000%X\\n' $(seq 128 255) | runuser -u postgres -- xargs truncate -s 16M""")
        until(hosts.serves, "there is WAL after the last checkpoint")
    hosts.power(hosts.active, "off")
    hosts.power(hosts.active, "on")
    is_healthy(hosts)


def a_run_on_the_standby_keeps_it_down_until_its_end(hosts: System) -> None:
    hosts.on(hosts.standby, "mkdir -p /var/lib/hawiz/lock/x; printf 'r\\nsomebody\\n' >/var/lib/hawiz/lock/x/info")
    hosts.on(hosts.active, f"ip addr del {VIP}/8 dev eth0; systemctl --no-block restart {UNIT}")
    guard_says(hosts, f"{hosts.standby} is locked by somebody")
    assert VIP not in hosts.on(hosts.active, "ip -o addr")
    hosts.on(hosts.standby, "rm -r /var/lib/hawiz/lock")
    is_healthy(hosts)


def a_restart_needs_no_standby(hosts: System) -> None:
    if KIND == "valkey":
        # An old snapshot could not be compared with the data of the primary.
        hosts.on(hosts.standby, f"systemctl stop {UNIT}")
    hosts.power(hosts.standby, "off")
    hosts.on(hosts.active, f"systemctl --no-block restart {UNIT}")
    if KIND == "valkey":
        # It may come back empty, and would empty the standby.
        guard_says(hosts, f"no answer from {hosts.standby}")
    else:
        until(lambda: hosts.inside(hosts.active, f"systemctl is-active {UNIT}")[1] == "active" and hosts.serves(), "it serves")
    hosts.power(hosts.standby, "on")
    is_healthy(hosts)


def a_standby_whose_server_is_down_answers_through_its_guard(hosts: System) -> None:
    hosts.on(hosts.standby, f"systemctl stop {UNIT}")
    hosts.on(hosts.active, f"systemctl stop {UNIT}")
    hosts.power(hosts.active, "off")
    hosts.power(hosts.active, "on")
    if KIND == "valkey":
        guard_says(hosts, f"the server is down on {hosts.standby}, which may have newer data")
    else:
        until(hosts.serves, "the client can write")
    hosts.on(hosts.standby, f"systemctl start {UNIT}")
    is_healthy(hosts)


@contextmanager
def append_only(hosts: System) -> Iterator[None]:
    switch = "REDISCLI_AUTH='se same' redis-cli config set appendonly {0}; echo appendonly {0} >>/etc/redis/redis.conf"
    for node in (hosts.active, hosts.standby):
        hosts.on(node, switch.format("yes"))
        until(lambda node=node: hosts.inside(node, "ls /var/lib/redis/appendonlydir/*.manifest")[0] == 0, "it has the file")
    hosts.flush()
    yield
    for node in (hosts.active, hosts.standby):
        hosts.on(node, switch.format("no") + "; rm -rf /var/lib/redis/appendonlydir /var/lib/redis/hawiz-kept-*")


def an_append_only_file_keeps_it_down_only_after_a_crash(hosts: System) -> None:
    with append_only(hosts):
        assert hosts.serves() and hosts.on(hosts.active, "sh /etc/hawiz/guard/valkey why") == "valkey runs"
        hosts.on(hosts.standby, f"systemctl restart {UNIT}")
        hosts.on(hosts.active, f"systemctl restart {UNIT}")
        is_healthy(hosts)
        hosts.power(hosts.active, "off")
        hosts.power(hosts.active, "on")
        guard_says(hosts, f"its data cannot be compared with that of {hosts.standby}")
        hosts.hawiz("activate", "--on", hosts.active, "--yes", "--override", "activate/can-target-be-the-primary/known=tried", code=8)
        hosts.hawiz("settle", says="no clean-up is pending")
        is_healthy(hosts)


def after_a_power_cut_of_both_the_newest_append_only_file_counts(hosts: System) -> None:
    with append_only(hosts):
        assert hosts.serves()
        for how in ("off", "on"):
            for node in (hosts.active, hosts.standby):
                hosts.power(node, how)
        guard_says(hosts, f"its data cannot be compared with that of {hosts.standby}")
        files = "/var/lib/redis/appendonlydir/*"
        hosts.on(hosts.active, f'for file in {files}; do touch -r "$file" -d "-60 seconds" "$file"; done')
        hosts.hawiz("activate", "--on", hosts.active, "--yes", code=4, says=f"seconds after that of {hosts.active}")
        assert "is not set up" not in hosts.hawiz("check", "failover", "--from", hosts.active)
        hosts.on(hosts.active, f'for file in {files}; do touch -r "$file" -d "+60 seconds" "$file"; done')
        hosts.hawiz("activate", "--on", hosts.active, "--yes", says="last seconds before that may be lost")
        is_healthy(hosts)
        # The other way, when the standby's file is the newer one.
        assert hosts.serves()
        for how in ("off", "on"):
            for node in (hosts.active, hosts.standby):
                hosts.power(node, how)
        guard_says(hosts, f"its data cannot be compared with that of {hosts.standby}")
        failover = ("failover", "--from", hosts.active, "--yes")
        # A start of the former primary might keep more writes.
        hosts.hawiz(*failover, code=4, says="--override data=REASON")
        hosts.hawiz(*failover, "--override", "data=its file is not newer", says="last seconds before that may be lost")
        hosts.active, hosts.standby = hosts.standby, hosts.active
        hosts.hawiz("run", "rejoin", "--on", hosts.standby, "--yes", *hosts.answers("rejoin/replace-the-data-of-target", hosts.standby))
        is_healthy(hosts)


def a_standby_with_a_damaged_file_rejoins(hosts: System) -> None:
    with append_only(hosts):
        assert hosts.serves()
        hosts.on(hosts.standby, f"systemctl stop {UNIT}; for file in /var/lib/redis/appendonlydir/*incr.aof; do head -c 600 /dev/zero >>$file; done")
        answers = hosts.answers("rejoin/replace-the-data-of-target", hosts.standby)
        hosts.hawiz("run", "rejoin", "--on", hosts.standby, "--yes", *answers, says="which is damaged. It is kept in")
        is_healthy(hosts)


def a_stopped_primary_is_still_set_up(hosts: System) -> None:
    hosts.on(hosts.active, f"systemctl stop {UNIT}")
    said = " ".join(hosts.attempt("check", "failover")[1].split())
    assert "does not answer" in said and "is not set up" not in said, said
    hosts.hawiz("activate", "--on", hosts.active, "--yes")
    is_healthy(hosts)


def a_deactivated_primary_is_not_started_by_an_upgrade(hosts: System) -> None:
    hosts.hawiz("deactivate", "--on", hosts.active, "--yes")
    hosts.inside(hosts.active, f"systemctl restart {UNIT}")
    assert hosts.status()["state"] == "no-active-node"
    hosts.hawiz("activate", "--on", hosts.active, "--yes")
    is_healthy(hosts)


def the_guard_forgets_a_node_that_has_left(hosts: System) -> None:
    site = hosts.site.read_text()
    hosts.site.write_text('peers = "none"\n' + "\n[".join(part for part in site.split("\n[") if hosts.standby not in part))
    assert "it was set up for the nodes db1 db2: hawiz setup all" in " ".join(hosts.attempt("status")[1].split())
    hosts.hawiz("setup", "all", "--finish", "--yes")
    for node in (hosts.standby, hosts.active):
        hosts.power(node, "off")
    hosts.power(hosts.active, "on")
    until(hosts.serves, "the client can write")
    hosts.power(hosts.standby, "on")
    hosts.site.write_text(site)
    hosts.hawiz("setup", "all", "--yes")
    is_healthy(hosts)


def a_guard_without_its_key_is_reported_and_repaired(hosts: System) -> None:
    for node in (hosts.standby, hosts.active):
        hosts.on(node, "sed -i /hawiz-guard/d /root/.ssh/authorized_keys")
        # After some minutes, `status` no longer relies on the last login of the watcher.
        hosts.on(hosts.active, f"touch -c -d '-5 minutes' /run/hawiz-{KIND}.channels/reached")
        assert node == hosts.active or "Permission denied" in " ".join(hosts.hawiz("status", code=4).split())
        hosts.hawiz("check", "failover", "--strict", code=4, says="lacks the keys of the other nodes")
        hosts.hawiz("setup", "all", "--yes")
    is_healthy(hosts)


def an_option_of_the_unit_that_hides_the_data_is_reported(hosts: System) -> None:
    file = "/etc/systemd/system/redis-server.service.d/override.conf"
    for value, code, text in (("${LOG}", 4, "has a variable in the option --appendonly"), ("no", 0, "ready")):
        start = f"ExecStart=/usr/bin/redis-server /etc/redis/redis.conf --appendonly {value}"
        hosts.on(hosts.active, f"printf '%s\\n' '[Service]' ExecStart= '{start}' >{file}; systemctl daemon-reload")
        hosts.hawiz("check", "failover", "--strict", code=code, says=text)
    hosts.on(hosts.active, f"rm {file}; systemctl daemon-reload")


def uninstall_leaves_the_replication(hosts: System) -> None:
    former, other = "/home/former/.ssh/authorized_keys", f"key hawiz-guard-{KIND}.v2"
    hosts.on(hosts.active, f"mkdir -p /home/former/.ssh; (grep hawiz-guard /root/.ssh/authorized_keys; echo {other}) >{former}")
    hosts.hawiz("uninstall", "--yes", says=f"has {VIP}/8 only until its next boot")
    assert hosts.serves() and hosts.on(hosts.active, f"cat {former}") == other
    for node in (hosts.active, hosts.standby):
        left = hosts.on(node, "find /etc /var/lib /run -xdev -name '*hawiz*' -not -path '/etc/mysql/*' -not -path '/var/lib/postgresql/*'")
        assert not left and "hawiz" not in hosts.on(node, "cat /root/.ssh/authorized_keys"), left
    hosts.hawiz("setup", "all", "--finish", "--yes", says="ready")


STORY = Story(
    system(KIND),
    [
        a_second_setup_changes_nothing,
        a_standby_that_would_not_start_again_refuses_only_a_planned_failover,
        status_fails_for_a_typo_that_would_stop_the_next_start,
        *[a_filter_is_not_forgotten_at_a_restart] * (KIND == "mariadb"),
        the_primary_serves_again_after_a_boot,
        a_run_on_the_standby_keeps_it_down_until_its_end,
        a_restart_needs_no_standby,
        a_standby_whose_server_is_down_answers_through_its_guard,
        *[
            an_append_only_file_keeps_it_down_only_after_a_crash,
            after_a_power_cut_of_both_the_newest_append_only_file_counts,
            a_standby_with_a_damaged_file_rejoins,
        ]
        * (KIND == "valkey"),
        a_stopped_primary_is_still_set_up,
        a_deactivated_primary_is_not_started_by_an_upgrade,
        the_guard_forgets_a_node_that_has_left,
        a_guard_without_its_key_is_reported_and_repaired,
        *[an_option_of_the_unit_that_hides_the_data_is_reported] * (KIND == "valkey"),
        uninstall_leaves_the_replication,
    ],
)
