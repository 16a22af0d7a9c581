"""A Raft zone of Brest. The name of the zone holds the client's writes."""

import re
import xmlrpc.client
from collections.abc import Callable
from http.client import HTTPConnection
from typing import ClassVar

from tests.system.contract.hosts import in_parallel
from tests.system.contract.states import OF_A_NODE, Fault, Space
from tests.system.contract.subjects import postgres
from tests.system.contract.subjects.subject import TIMEOUT, Repair, Subject

LOG_RETENTION = 1000
# For `log_gone`. A server with another fault must not miss as many writes of the client.
SHORT_RETENTION = 40
# The fault `broken` is in the database, so that a copy of the leader's database removes it, and a rollback returns it.
UNAPPLIED = "from logdb where not applied"


def psql(statement: str) -> str:
    return postgres.psql(statement, database="opennebula")


class Transport(xmlrpc.client.Transport):
    def make_connection(self, host: str) -> HTTPConnection:
        connection = super().make_connection(host)
        connection.timeout = TIMEOUT
        return connection


def ask(address: str, method: str, *arguments: object) -> str:
    with xmlrpc.client.ServerProxy(f"http://{address}:2633/RPC2", Transport()) as server:
        is_done, answer, *_ = getattr(server.one.zone, method)("brestadmin:of-front1", *arguments)
    if not is_done:
        raise ConnectionError(answer)
    return answer


def zone_name(address: str) -> str:
    return re.search("<NAME>(.*?)</NAME>", ask(address, "info", 0))[1]


class Brest(Subject):
    playbook = world = "brest"
    names = ("front1", "front2", "front3")
    address = "10.77.0.40"
    inputs: ClassVar = {"float_ip": address, "float_if": "eth0", "float_short": "brest"}
    unit = "opennebula"
    data_folders = ("/var/lib/postgresql/",)
    errors = (*Subject.errors, xmlrpc.client.Error)
    # A zone has an odd number of servers. The stand-in sends its whole state, so a follower cannot lag or diverge.
    space = Space(sizes=(3,), of_standby=(*OF_A_NODE, Fault.BROKEN, Fault.LOG_GONE))
    is_exclusive = False
    elects = True
    detection_time = 15
    patience = 30

    def node_keys(self, node: str) -> dict[str, object]:
        return {"vars.fqdn": f"{node}.brest.test"}

    def install(self) -> None:
        """The world has the servers as they are after their installation."""

    def set_up(self) -> None:
        self.console.must("run", "ssh-mesh", "--on", self.nodes[0])
        self.hosts.on(
            self.nodes[0], f"printf '%s\\n' 3 eth0 {self.address} {' '.join(self.nodes)} | brestcloud-raft-configure"
        )
        # Each server waits longer than the one before it, so the result of an election is always the same.
        for number, node in enumerate(self.nodes):
            settings = (
                f"RAFT = [\n  ELECTION_TIMEOUT_MS = {5000 + 4000 * number},\n  LOG_RETENTION = {LOG_RETENTION}\n]"
            )
            self.hosts.on(node, f"echo '{settings}' >>/etc/one/one.d/raft.conf")
        in_parallel(lambda node: self.hosts.on(node, f"systemctl restart {self.unit}"), self.nodes)

    def write(self, number: int) -> None:
        ask(self.address, "rename", 0, f"{zone_name(self.address)}-{number}")

    def is_active(self, node: str) -> bool:
        return "<STATE>3<" in ask(self.hosts.address[node], "raftstatus")

    def data(self, node: str) -> set[int]:
        return set(map(int, zone_name(self.hosts.address[node]).split("-")[1:]))

    def follows(self, node: str, number: int) -> bool:
        return super().follows(node, number) and self.hosts.inside(node, psql(f"select 1 {UNAPPLIED}")) != (0, "1")

    def break_replication(self, node: str, fault: Fault, active: str, write: Callable[[], None]) -> Repair | None:
        if fault is Fault.BROKEN:
            self.hosts.on(node, psql("insert into logdb values (0, false)"))
            return lambda: self.hosts.on(node, psql(f"delete {UNAPPLIED}"))
        self.stop(node)
        for other in self.nodes:
            self.hosts.on(other, f"sed -i '/LOG_RETENTION =/s/=.*/= {SHORT_RETENTION}/' /etc/one/one.d/raft.conf")
        for _ in range(SHORT_RETENTION + 2):
            write()
        self.hosts.on(node, f"systemctl start {self.unit}")
        return None
