"""xCAT's management nodes, with their database on shared storage."""

from typing import ClassVar

from tests.support.story import VIP
from tests.system.contract.states import OF_A_NODE, Fault, Space
from tests.system.contract.subjects.postgres import Postgres, query
from tests.system.contract.subjects.subject import Subject
from tests.system.contract.tuning import shorten_queries
from tests.system.wizard.sites import XCAT_START


class Xcat(Subject):
    playbook = world = "xcat"
    names = ("xcatmn1", "xcatmn2", "xcatmn3")
    inputs: ClassVar = {"vip": VIP, "db_dir": "/var/lib/postgresql"}
    unit = "xcatd"
    stopped_units = (unit, "postgresql", "named", "dhcpd", "ntpd", "conserver", "goconserver", "apache2")
    errors = Postgres.errors
    # A standby runs no server, and has no data of its own.
    space = Space(of_standby=[fault for fault in OF_A_NODE if fault is not Fault.STOPPED])
    patience = 6

    def init_arguments(self) -> list[str]:
        # `init` does not ask for it.
        return [word for word in super().init_arguments() if "db_dir" not in word]

    def install(self) -> None:
        # The document's rules for the database.
        rules = "".join(
            f"host    all          all        {address}/32      md5\n"
            for address in (VIP, *self.hosts.address.values())
        )
        for node in self.nodes:
            shorten_queries(self.hosts, node)
            self.hosts.on(node, f"printf '{rules}' >>/etc/postgresql/15/main/pg_hba.conf")
        self.hosts.on(self.nodes[0], XCAT_START)

    def start_up(self, nodes: list[str]) -> None:
        self.console.must("activate", "--on", nodes[0])

    def write(self, number: int) -> None:
        # The stand-in for xcatd has no port, and this folder exists while it runs.
        holders = [node for node in self.nodes if self.hosts.has_address(node, VIP)]
        if not any((self.hosts.init(node) / "root/run/xcat").exists() for node in holders):
            raise ConnectionRefusedError("xcatd")
        query(VIP, f"insert into written values ({number}) returning n")

    def is_active(self, node: str) -> bool:
        return bool(query(self.hosts.address[node], "select 1"))

    def data(self, node: str) -> set[int]:
        return query(VIP, "select n from written")
