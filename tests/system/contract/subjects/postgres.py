"""PostgreSQL with streaming replication."""

import os
import shlex
import socket
import threading
from collections.abc import Callable

import psycopg

from tests.support.story import VIP, until
from tests.system.contract.states import OF_A_GUARD, OF_CLIENTS, Fault, Space
from tests.system.contract.subjects.database import NEW_PASSWORD, OF_A_PRIMARY, OF_A_STANDBY, Database
from tests.system.contract.subjects.subject import TIMEOUT, Lock, Repair

PSQL = "cd /; runuser -u postgres -- /usr/lib/postgresql/15/bin/psql -XAtq -v ON_ERROR_STOP=1"
RELOAD = "select pg_reload_conf()"


def query(address: str, statement: str, database: str = "xcatdb", user: str = "xcatadm") -> set[object]:
    """Returns the first column. The lab's root file system has this database, with the table `written`."""
    options = {"sslmode": "disable", "gssencmode": "disable", "connect_timeout": TIMEOUT, "keepalives_idle": 1}
    options |= {"keepalives_interval": 1, "tcp_user_timeout": TIMEOUT * 1000, "options": f"-c lock_timeout={TIMEOUT}s"}
    with (
        psycopg.connect(host=address, dbname=database, user=user, autocommit=True, **options) as connection,
        socket.socket(fileno=os.dup(connection.fileno())) as line,
    ):
        # No setting limits the wait for a synchronous standby.
        timer = threading.Timer(TIMEOUT + 1, line.shutdown, [socket.SHUT_RDWR])
        timer.start()
        try:
            return {row[0] for row in connection.execute(statement)}
        finally:
            timer.cancel()


class Postgres(Database):
    playbook = world = process = "postgres"
    unit = "postgresql@15-main"
    start_script = "pg_ctlcluster 15 main start"
    stop_script = "pg_ctlcluster 15 main stop"
    data_folders = ("/var/lib/postgresql/15/main/",)
    volume = "/var/lib/postgresql"
    vital_file = "/var/lib/postgresql/15/main/global/pg_control"
    setting = "max_connections"
    space = Space(
        of_standby=(*OF_A_STANDBY, Fault.LOCKED, *OF_CLIENTS), of_active=(*OF_A_PRIMARY, Fault.LOCKED), of_guard=OF_A_GUARD
    )
    errors = (*Database.errors, psycopg.OperationalError, psycopg.errors.ReadOnlySqlTransaction)

    def install(self) -> None:
        self.start(self.nodes[0])

    def write(self, number: int) -> None:
        query(VIP, f"insert into written values ({number}) returning n")

    def is_active(self, node: str) -> bool:
        return query(self.hosts.address[node], "select pg_is_in_recovery()") == {False}

    def data(self, node: str) -> set[int]:
        return query(self.hosts.address[node], "select n from written")

    def run_command(self, node: str, command: str) -> tuple[int, str]:
        return super().run_command(node, f"cd /; runuser -u postgres -- {command}" if command.startswith("psql ") else command)

    def send_statement(self, node: str, statement: str) -> tuple[int, str]:
        return self.hosts.inside(node, psql(*statement.split("; ")))

    def flush(self, node: str) -> None:
        self.send_statement(node, "checkpoint")

    def set_password(self, active: str) -> None:
        end_senders = "select pg_terminate_backend(pid) from pg_stat_replication"
        self.hosts.on(active, psql(f"alter role replicator password '{NEW_PASSWORD}'", "select pg_sleep(1)", end_senders))

    def raise_setting(self, active: str) -> Repair:
        def raise_on(node: str) -> None:
            self.hosts.on(node, psql(f"alter system set {self.setting} = 200"))
            self.restart(node)

        raise_on(active)
        return lambda: [raise_on(node) for node in self.nodes if node != active and self.is_running(node)]

    def lock(self, node: str, active: str) -> Lock:
        """A change of a table waits for a dump. Behind it wait the clients of a primary, or the replay of a standby."""
        dump = "set application_name = pg_dump; begin; lock written in access share mode; select pg_backend_pid();"
        self.hosts.on(node, psql("alter system set max_standby_streaming_delay = -1", RELOAD))
        holder = self.open_session(node, psql(), dump)
        self.open_session(active, psql(), "select pg_backend_pid(); alter table written add note text;")
        if node == active:
            self.open_session(node, psql(), "select pg_backend_pid(); insert into written values (-2);")
        end = f"select pg_terminate_backend(pid) from pg_stat_activity where pid = {holder} and application_name = 'pg_dump'"
        return Lock(holder, lambda: self.send_statement(node, end))

    def admit_client(self, active: str, standby: str) -> Repair:
        def admit(node: str) -> None:
            self.hosts.on(node, f"sed -i '1i host xcatdb billing 10.0.0.0/8 trust' /etc/postgresql/15/main/pg_hba.conf; {psql(RELOAD)}")

        self.hosts.on(active, psql("create role billing login"))
        admit(active)
        self.open_session(standby, f"{psql()} -h {VIP} -U billing", "select pg_backend_pid();")
        return lambda: admit(standby)

    def require_standby(self, active: str) -> None:
        for node in self.nodes:
            self.hosts.on(node, psql("alter system set synchronous_standby_names = '*'", RELOAD))
        until(lambda: self.hosts.on(active, psql("select sync_state from pg_stat_replication")) == "sync", "commits wait")

    def rename_unit(self, node: str) -> None:
        script = """cd /etc/postgresql/15; systemctl stop postgresql@15-main; mv main new
            sed -i 's,/etc/postgresql/15/main,/etc/postgresql/15/new,; s,15-main.pid,15-new.pid,' new/postgresql.conf
            systemctl daemon-reload; systemctl start postgresql@15-new"""
        self.hosts.on(node, script)
        self.name_unit(node, "postgresql@15-new")

    def break_replication(self, node: str, fault: Fault, active: str, write: Callable[[], None]) -> Repair | None:
        if fault is Fault.BROKEN:
            former = self.hosts.on(node, psql("show primary_conninfo"))
            self.hosts.on(
                node, psql(f"alter system set primary_conninfo = $${former} user=gone$$", RELOAD, "select pg_sleep(1)")
            )
            return lambda: self.hosts.inside(node, psql(f"alter system set primary_conninfo = $${former}$$", RELOAD))
        if fault is Fault.BEHIND:
            self.hosts.on(node, psql("select pg_wal_replay_pause()"))
            return lambda: self.hosts.inside(node, psql("select pg_wal_replay_resume()"))
        if fault is Fault.DIVERGED:
            self.hosts.on(node, psql("select pg_promote()", "insert into written values (-1)"))
            self.stop(node)
            self.hosts.on(node, f"runuser -u postgres touch {self.data_folders[0]}standby.signal")
        else:
            self.stop(node)
            self.hosts.on(active, psql("alter system set max_slot_wal_keep_size = '16MB'", RELOAD))
            for _ in range(3):
                self.hosts.on(active, psql("select pg_switch_wal()"))
                write()
            self.hosts.on(active, psql("checkpoint", "alter system reset max_slot_wal_keep_size", RELOAD))
        self.start(node)
        return None


def psql(*statements: str, database: str = "xcatdb") -> str:
    return f"{PSQL} -d {database}" + "".join(f" -c {shlex.quote(statement)}" for statement in statements)
