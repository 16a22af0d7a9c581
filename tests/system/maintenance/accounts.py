"""What `setup` creates on a database's nodes harms nothing and admits nobody else, and no write is discarded.

Its argument: postgres|mariadb
"""

import shlex
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.story import VIP, Story, until
from tests.system.drills.systems import PSQL, System, system

KIND = sys.argv[1]
HBA = "/etc/postgresql/15/main/pg_hba.conf"
# A session of the replication account from the control host, which is no node.
STRANGER = {
    "postgres": f"PGPASSWORD='se same' exec psql -Xqw -h {VIP} -U replicator postgres -c 'select pg_sleep(SECONDS)'",
    "mariadb": f"exec mariadb --no-defaults -h {VIP} -u replicator '-pse same' -e 'do sleep(SECONDS)'",
}[KIND]
SESSIONS = {
    "postgres": "select pid from pg_stat_activity where usename = 'replicator' and wait_event = 'PgSleep'",
    "mariadb": "select id from information_schema.processlist where user = 'replicator' and state = 'User sleep'",
}[KIND]
SENDERS = {
    "postgres": "select pid from pg_stat_replication",
    "mariadb": "select id from information_schema.processlist where command like 'Binlog Dump%'",
}[KIND]


def sql(hosts, node, statement):
    return hosts.on(node, f"{PSQL + ' -c' if KIND == 'postgres' else 'mariadb -NBe'} {shlex.quote(statement)}")


def is_healthy(hosts):
    until(lambda: hosts.serves() and hosts.attempt("status")[0] == 0, "the pair is healthy")


def admits_a_stranger():
    return subprocess.run(["sh", "-c", STRANGER.replace("SECONDS", "0")], capture_output=True, check=False).returncode == 0


def widen(hosts):
    """Leaves the account as the `setup` of 0.4.0 has made it."""
    if KIND == "postgres":
        for node in (hosts.active, hosts.standby):
            rule = "host postgres,replication replicator samenet scram-sha-256"
            hosts.on(node, f"sed -i '/ replicator /d' {HBA}; echo {rule} >>{HBA}; systemctl reload postgresql@15-main")
    else:
        rights = "replication slave, binlog monitor, reload, process, select, show view, trigger, event, lock tables"
        accounts = sql(hosts, hosts.active, "select concat('replicator@', quote(host)) from mysql.user where user = 'replicator'")
        grant = f"grant {rights} on *.* to replicator@'%' identified by 'se same'"
        sql(hosts, hosts.active, f"drop user {', '.join(accounts.split())}; {grant}")
    until(admits_a_stranger, "the account is open")


@contextmanager
def connected_stranger(hosts: System) -> Iterator[None]:
    with subprocess.Popen(["sh", "-c", STRANGER.replace("SECONDS", "600")]) as stranger:
        try:
            until(lambda: sql(hosts, hosts.active, SESSIONS), "the stranger is connected")
            yield
        finally:
            stranger.kill()
    for session in sql(hosts, hosts.active, SESSIONS).split():
        hosts.inside(hosts.active, f"kill {session}" if KIND == "postgres" else f"mariadb -e 'kill {session}'")


def the_account_admits_only_the_nodes_and_no_log_has_its_password(hosts):
    assert not admits_a_stranger()
    for node in (hosts.active, hosts.standby):
        places = "/var/log /var/lib/mysql /var/lib/postgresql/15/main/pg_wal"
        found = hosts.inside(node, f"grep -rlsaw --exclude='master*.info' 'se same' {places}; journalctl | grep -w 'se same'")[1]
        assert not found, found


def an_open_account_is_narrowed_while_the_standby_stays_connected(hosts):
    widen(hosts)
    senders = sql(hosts, hosts.active, SENDERS)
    hosts.hawiz("setup", "all", "--yes")
    assert not admits_a_stranger() and sql(hosts, hosts.active, SENDERS) == senders
    hosts.fail_over()
    is_healthy(hosts)


def a_client_of_the_account_is_locked_out_only_after_a_typed_answer(hosts):
    widen(hosts)
    with connected_stranger(hosts):
        hosts.hawiz("setup", "all", "--yes", code=4, says="setup/lock-out")
        assert admits_a_stranger()
        for node in (hosts.active, hosts.standby):
            hosts.hawiz("setup", node, "--yes", *hosts.answers("setup/lock-out", node))
    assert not admits_a_stranger()
    is_healthy(hosts)


def slot_limit(hosts):
    return sql(hosts, hosts.active, "show max_slot_wal_keep_size")


def set_slot_limit(hosts, value):
    sql(hosts, hosts.active, f"alter system set max_slot_wal_keep_size = '{value}'")
    sql(hosts, hosts.active, "select pg_reload_conf()")
    until(lambda: slot_limit(hosts) == value, "the server has read the limit")


def the_slot_of_another_program_is_limited_only_after_a_typed_answer(hosts):
    assert slot_limit(hosts) != "-1"
    set_slot_limit(hosts, "-1")
    sql(hosts, hosts.active, "select pg_create_physical_replication_slot('backup', true)")
    hosts.hawiz("setup", "all", "--yes", code=4, says="setup/limit-other-slots")
    assert slot_limit(hosts) == "-1"
    hosts.hawiz("setup", hosts.active, "--yes", *hosts.answers("setup/limit-other-slots", hosts.active))
    assert slot_limit(hosts) != "-1"
    sql(hosts, hosts.active, "select pg_drop_replication_slot('backup')")


def a_standby_that_has_lost_its_slot_is_named_and_gets_a_copy(hosts):
    def write_segments(count):
        for _ in range(count):
            assert hosts.serves()
            sql(hosts, hosts.active, "select pg_switch_wal()")
        sql(hosts, hosts.active, "checkpoint")
        return " ".join(hosts.attempt("status")[1].split())

    limit = slot_limit(hosts)
    set_slot_limit(hosts, "96MB")
    hosts.on(hosts.standby, "systemctl stop postgresql@15-main")
    assert "and is lost after" in write_segments(6)
    assert f"the slot {hosts.standby} has lost its WAL" in write_segments(6)
    hosts.hawiz("run", "clone", "--on", hosts.standby, "--yes", *hosts.answers("clone/copy-the-primary-to-target", hosts.standby))
    set_slot_limit(hosts, limit)
    is_healthy(hosts)


def a_restarted_standby_keeps_what_it_has_received_from_a_lost_primary(hosts):
    is_healthy(hosts)
    sql(hosts, hosts.standby, "stop slave sql_thread")
    sql(hosts, hosts.active, "insert into app.app values (4711)")
    position = sql(hosts, hosts.active, "select @@gtid_binlog_pos")
    until(lambda: f"Gtid_IO_Pos: {position}" in hosts.on(hosts.standby, "mariadb -e 'show slave status\\G'"), "it is received")
    hosts.power(hosts.active, "off")
    hosts.on(hosts.standby, "systemctl restart mariadb")
    until(lambda: sql(hosts, hosts.standby, "select count(*) from app.app where n = 4711") == "1", "the relay log is applied")
    hosts.power(hosts.active, "on")
    is_healthy(hosts)
    assert "skip_slave_start" not in hosts.on(hosts.standby, "cat /etc/mysql/*/*hawiz*")


def the_replication_is_encrypted_once_both_servers_have_a_certificate(hosts):
    for node in (hosts.standby, hosts.active):
        hosts.on(node, """cd /etc/mysql
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=db -keyout key -out crt 2>/dev/null
            chown mysql key
            printf '[mysqld]\\nssl_cert = /etc/mysql/crt\\nssl_key = /etc/mysql/key\\n' >conf.d/tls.cnf
            systemctl restart mariadb""")
    sql(hosts, hosts.standby, "stop slave; start slave")
    is_healthy(hosts)
    hosts.hawiz("setup", "all", "--yes")
    for _ in range(2):
        assert "Master_SSL_Allowed: Yes" in hosts.on(hosts.standby, "mariadb -e 'show slave status\\G'")
        hosts.fail_over()


OF_KIND = {
    "postgres": [
        the_slot_of_another_program_is_limited_only_after_a_typed_answer,
        a_standby_that_has_lost_its_slot_is_named_and_gets_a_copy,
    ],
    "mariadb": [
        a_restarted_standby_keeps_what_it_has_received_from_a_lost_primary,
        the_replication_is_encrypted_once_both_servers_have_a_certificate,
    ],
}
STORY = Story(
    system(KIND),
    [
        the_account_admits_only_the_nodes_and_no_log_has_its_password,
        an_open_account_is_narrowed_while_the_standby_stays_connected,
        a_client_of_the_account_is_locked_out_only_after_a_typed_answer,
        *OF_KIND[KIND],
    ],
)
