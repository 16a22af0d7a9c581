"""MySQL with replication by GTID."""

from collections.abc import Callable

from tests.support.story import INITIALIZE_MYSQL, until
from tests.system.contract.hosts import in_parallel
from tests.system.contract.states import OF_A_GUARD, Fault, Space
from tests.system.contract.subjects.database import OF_A_PRIMARY, OF_A_STANDBY
from tests.system.contract.subjects.mariadb import MariaDB
from tests.system.contract.subjects.subject import Repair


class MySQL(MariaDB):
    playbook = unit = client = "mysql"
    world = "replicated"
    process = "mysqld"
    needs_systemd = True
    space = Space(of_standby=(*OF_A_STANDBY, Fault.LOCKED), of_active=(*OF_A_PRIMARY, Fault.LOCKED), of_guard=OF_A_GUARD)
    replication_user = "hawiz_replication"

    def initialize(self, node: str) -> None:
        self.hosts.on(node, INITIALIZE_MYSQL)

    def install(self) -> None:
        in_parallel(self.initialize, self.nodes)
        table = "create database app; create table app.written (n int primary key)"
        self.sql(self.nodes[0], f"{table}; create user app; grant all on app.* to app")

    def break_replication(self, node: str, fault: Fault, active: str, write: Callable[[], None]) -> Repair | None:
        delay = "stop replica sql_thread; change replication source to source_delay = {}; start replica"
        if fault is Fault.BEHIND:
            self.sql(node, delay.format(3600))
            return lambda: self.hosts.inside(node, f"mysql -e '{delay.format(0)}'")
        if fault is Fault.DIVERGED:
            switch = "set global super_read_only"
            self.sql(node, f"{switch} = 0; insert into app.written values (-1); {switch} = 1")
            return None
        self.sql(node, "stop replica")
        if fault is Fault.BROKEN:
            return lambda: self.hosts.inside(node, "mysql -e 'start replica'")
        write()
        newest = self.sql(active, "flush local binary logs; show binary logs").splitlines()[-1].split()[0]
        purge = f"purge binary logs to '{newest}'; show binary logs"
        until(lambda: write() or self.sql(active, purge).startswith(newest), "the binary logs are purged")
        self.sql(node, "start replica")
        return None
