"""MariaDB with replication by GTID."""

import shlex
import time
from collections.abc import Callable

import pymysql

from tests.support.story import VIP, until
from tests.system.contract.hosts import in_parallel
from tests.system.contract.states import OF_A_GUARD, OF_CLIENTS, Fault, Space
from tests.system.contract.subjects.database import NEW_PASSWORD, OF_A_PRIMARY, OF_A_STANDBY, Database
from tests.system.contract.subjects.subject import TIMEOUT, Lock, Repair

# So many writes fill the last page of a log. Only then does the server notice a full disk.
WRITES_PER_PAGE = 40
# In seconds: the server repeats a write to a full disk at this interval.
RETRY_INTERVAL = 60


def query(address: str, statement: str, first: str | None = None) -> set[int]:
    options = {"connect_timeout": TIMEOUT, "read_timeout": TIMEOUT, "autocommit": True, "ssl_disabled": True}
    with pymysql.connect(host=address, user="app", init_command=first, **options) as link, link.cursor() as cursor:
        cursor.execute(statement)
        return {row[0] for row in cursor.fetchall()}


def sql(statements: str) -> str:
    return f'mariadb -Ne "{statements}"'


class MariaDB(Database):
    playbook = world = unit = "mariadb"
    process = "mariadbd"
    start_script = """install -d -o mysql /run/mysqld; setsid mariadbd --user=mysql >/dev/null 2>&1 &
        until mariadb -e 'do 1'; do kill -0 $!; sleep 0.2; done"""
    stop_script = sql("shutdown")
    data_folders = ("/var/lib/mysql/",)
    volume = "/var/lib/mysql"
    vital_file = "/var/lib/mysql/ibdata1"
    setting = "max_allowed_packet"
    space = Space(
        of_standby=(*OF_A_STANDBY, Fault.LOCKED, *OF_CLIENTS), of_active=(*OF_A_PRIMARY, Fault.LOCKED), of_guard=OF_A_GUARD
    )
    client = "mariadb"
    replication_user = "replicator"
    errors = (OSError, pymysql.MySQLError)

    def install(self) -> None:
        in_parallel(self.start, self.nodes)
        table = "create database app; create table app.written (n int primary key)"
        self.hosts.on(self.nodes[0], sql(f"{table}; create user app; grant all on app.* to app"))

    def write(self, number: int) -> None:
        query(VIP, f"insert into app.written values ({number})")

    def is_active(self, node: str) -> bool:
        return query(self.hosts.address[node], "select @@read_only + 0") == {0}

    def data(self, node: str) -> set[int]:
        return query(self.hosts.address[node], "select n from app.written")

    def sql(self, node: str, statements: str) -> str:
        return self.hosts.on(node, f"{self.client} -Ne {shlex.quote(statements)}")

    def send_statement(self, node: str, statement: str) -> tuple[int, str]:
        return self.hosts.inside(node, f"timeout 60 {self.client} -Ne {shlex.quote(statement)}")

    def set_password(self, active: str) -> None:
        for host in self.sql(active, f"select host from mysql.user where user = '{self.replication_user}'").split():
            self.sql(active, f"alter user {self.replication_user}@'{host}' identified by '{NEW_PASSWORD}'")
        time.sleep(1)
        for session in self.sql(active, "select id from information_schema.processlist where command like 'Binlog Dump%'").split():
            self.send_statement(active, f"kill {session}")

    def raise_setting(self, active: str) -> Repair:
        statement = f"set global {self.setting} = {256 << 20}"
        self.sql(active, statement)
        return lambda: [self.send_statement(node, statement) for node in self.nodes]

    def lock(self, node: str, active: str) -> Lock:
        """On a standby, the session that waits is that of the replication."""
        client = f"{self.client} -N --unbuffered"
        holder = self.open_session(node, client, "flush tables with read lock; select connection_id();")
        if node == active:
            self.open_session(node, f"{client} -u app", "select connection_id(); insert into app.written values (-2);")

        def release() -> None:
            # After a restart, another session may have this number.
            idle = "select id from information_schema.processlist where user = 'root' and command = 'Sleep'"
            if str(holder) in self.send_statement(node, idle)[1].split():
                self.sql(node, f"kill {holder}")

        return Lock(holder, release)

    def admit_client(self, active: str, standby: str) -> Repair:
        statements = "set sql_log_bin = 0; create user billing"
        self.sql(active, statements)
        self.open_session(standby, f"{self.client} -N --unbuffered -h {VIP} -u billing", "select connection_id();")
        return lambda: self.send_statement(standby, statements)

    def require_standby(self, active: str) -> None:
        settings = ("rpl_semi_sync_slave_enabled = 1", "rpl_semi_sync_master_timeout = 3600000", "rpl_semi_sync_master_enabled = 1")
        for node in sorted(self.nodes, key=lambda node: node == active):
            lines = shlex.quote("\n".join(["[mysqld]", *settings]))
            self.hosts.on(node, f"echo {lines} >/etc/mysql/mariadb.conf.d/60-semi.cnf")
            statements = [f"set global {it}" for it in settings[: 3 if node == active else 2]]
            self.sql(node, "; ".join([*statements, *["stop slave", "start slave"] * (node != active)]))
        until(lambda: self.sql(active, "show status like 'rpl_semi_sync_master_clients'").endswith("1"), "commits wait")

    def fill_disk(self, node: str, write: Callable[[], object]) -> Repair:
        make_room = super().fill_disk(node, write)
        for _ in range(WRITES_PER_PAGE):
            if not write():
                break

        def repair() -> None:
            make_room()
            time.sleep(RETRY_INTERVAL)

        return repair

    def break_replication(self, node: str, fault: Fault, active: str, write: Callable[[], None]) -> Repair | None:
        if fault is Fault.BROKEN:
            self.hosts.on(node, sql("stop slave"))
            return lambda: self.hosts.inside(node, sql("start slave"))
        if fault is Fault.BEHIND:
            self.hosts.on(node, sql("stop slave; change master to master_delay = 3600; start slave"))
            return lambda: self.hosts.inside(node, sql("stop slave; change master to master_delay = 0; start slave"))
        if fault is Fault.DIVERGED:
            self.hosts.on(node, sql("insert into app.written values (-1)"))
            return None
        self.hosts.on(node, sql("stop slave"))
        write()
        newest = self.hosts.on(active, sql("flush binary logs; show master status")).split()[0]
        purge = sql(f"purge binary logs to '{newest}'; show binary logs")
        until(lambda: write() or self.hosts.on(active, purge).startswith(newest), "the binary logs are purged")
        self.hosts.on(node, sql("start slave"))
        return None
