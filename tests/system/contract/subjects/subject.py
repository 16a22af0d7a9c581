"""The adapter by which a playbook joins the contract: build, write, observe, break."""

import http.client
import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from contextlib import closing
from typing import ClassVar, NamedTuple

from tests.support.story import VIP
from tests.system.contract.console import Console
from tests.system.contract.hosts import Machines, in_parallel
from tests.system.contract.states import Fault, Space

Repair = Callable[[], object]
TIMEOUT = 5


class Lock(NamedTuple):
    # The number of the session.
    holder: int
    release: Repair


def request(method: str, address: str, port: int, path: str = "/") -> str:
    with closing(http.client.HTTPConnection(address, port, timeout=TIMEOUT)) as connection:
        connection.request(method, path)
        answer = connection.getresponse()
        if answer.status != 200:
            raise ConnectionError(f"HTTP status {answer.status}")
        return answer.read().decode()


def toml_lines(values: dict[str, object]) -> str:
    return "".join(f"{name} = {json.dumps(value)}\n" for name, value in values.items())


class Subject(ABC):
    playbook: str
    world: str
    # A name of `tests/lab/lib.sh`; empty for Debian 12.
    system = ""
    # The variant of the world `service`.
    storage = "rsync"
    # The hosts that can be active, and further ones.
    names: Sequence[str]
    other_hosts: Sequence[str] = ()
    # The tables `[systems.NAME]` of an application.
    systems: Sequence[str] = ()
    inputs: ClassVar[dict[str, object]] = {"vip": VIP}
    secrets: ClassVar[dict[str, str]] = {}
    # Where clients connect.
    address = VIP
    unit: str
    # hawiz often asks about these while they do not run.
    stopped_units: Sequence[str] = ()
    # The server changes these files by itself.
    data_folders: Sequence[str] = ()
    # The folder that may be a volume of its own, and the setting that `raise_setting` changes.
    volume: str
    setting: str
    # What `write` and the methods that observe raise if a server does not answer.
    errors: tuple[type[Exception], ...] = (OSError, http.client.HTTPException)
    space = Space()

    needs_systemd = True
    is_exclusive = True
    # The system replaces a lost node by itself.
    elects = False
    has_data = True
    # An acknowledged write survives a power cut.
    is_durable = True
    # In seconds: until the system has noticed a fault, and until it has recovered if it ever will.
    detection_time = 1
    patience = 12

    def __init__(self, hosts: Machines, console: Console, nodes: list[str]) -> None:
        self.hosts, self.console, self.nodes = hosts, console, nodes

    # Build

    @classmethod
    def download(cls) -> None:
        """Before the hosts boot, because their network has no way out."""

    @staticmethod
    def command_prefix(hosts: Machines) -> list[str]:
        return []

    def site_file(self) -> str:
        return f'playbook = "{self.playbook}"\n[inputs]\n{toml_lines(self.inputs)}{self.node_tables()}'

    def node_tables(self) -> str:
        login = {"user": "root", "identity": str(self.hosts.station / "key")}
        return "".join(
            f"[nodes.{node}]\n{toml_lines({'address': address} | login | self.node_keys(node))}"
            for node, address in self.hosts.address.items()
        )

    def node_keys(self, node: str) -> dict[str, object]:
        return {}

    def init_arguments(self) -> list[str]:
        """Empty if `hawiz init` does not write such a site file."""
        values = {name: " ".join(value) if isinstance(value, list) else value for name, value in self.inputs.items()}
        nodes = [f"--node={node}=root@{self.hosts.address[node]}" for node in self.nodes]
        return [self.playbook, *nodes, *(f"--set={name}={value}" for name, value in values.items())]

    @abstractmethod
    def install(self) -> None:
        """Makes the system as it is before hawiz comes."""

    def set_up(self) -> None:
        self.console.must("setup", "all")

    def readmit(self, node: str) -> None:
        """What the playbook's page demands for the source of a planned failover."""

    def shut_down(self, nodes: list[str]) -> None:
        """Before a snapshot. The active node is the first one."""
        self.hosts.shut_down(nodes[0])
        in_parallel(self.hosts.shut_down, [*nodes[1:], *self.other_hosts])

    def switch_on(self, node: str) -> None:
        self.hosts.switch_on(node)

    def start_up(self, nodes: list[str]) -> None:
        """Starts what the boot of a snapshot does not start. The active node is the first one."""

    # Write

    @abstractmethod
    def write(self, number: int) -> None:
        """As a client. A system without data only gets a request."""

    def replicate(self, active: list[str]) -> None:
        """Starts a copy that would otherwise wait for its timer."""

    # Observe

    @abstractmethod
    def is_active(self, node: str) -> bool: ...

    def data(self, node: str) -> set[int]:
        return set()

    def follows(self, node: str, number: int) -> bool:
        """Whether the node serves, or could take over with this write."""
        return number in self.data(node)

    def is_running(self, node: str) -> bool:
        """Whether its server answers."""
        try:
            self.is_active(node)
        except self.errors:
            return False
        return True

    # Operate

    def run_command(self, node: str, command: str) -> tuple[int, str]:
        return self.hosts.inside(node, command)

    def send_statement(self, node: str, statement: str) -> tuple[int, str]:
        """As an administrator. Returns the client's exit code and output."""
        raise NotImplementedError(statement)

    # Break

    def stop(self, node: str) -> None:
        self.hosts.on(node, f"systemctl stop {self.unit}")

    def rename_unit(self, node: str) -> None:
        """Another unit starts the same data from now on, and the site file says so."""
        script = f"""systemctl -q disable --now {self.unit}
            grep -v '^Alias=' "$(systemctl show --value -p FragmentPath {self.unit})" >/etc/systemd/system/renamed.service
            systemctl -q enable --now renamed"""
        self.hosts.on(node, script)
        self.name_unit(node, "renamed")

    def name_unit(self, node: str, unit: str) -> None:
        file, table = self.console.folder / "hawiz.toml", f"[nodes.{node}]\n"
        file.write_text(file.read_text().replace(table, f'{table}vars.unit = "{unit}"\n'))

    def fill_disk(self, node: str, write: Callable[[], object]) -> Repair:
        """`write` returns whether the client's write was acknowledged."""
        return self.hosts.fill_disk(node)

    def break_replication(self, node: str, fault: Fault, active: str, write: Callable[[], None]) -> Repair | None:
        """`write` adds a write that the healthy nodes get. Returns the repair, if a person can make it without a new copy."""
        raise NotImplementedError(fault)

    def fail_volume(self, node: str, write: Callable[[], object]) -> Repair:
        raise NotImplementedError

    def damage_files(self, node: str) -> None:
        """So that the server cannot start."""
        raise NotImplementedError

    def change_password(self, active: str) -> None:
        """That of the replication. The operator knows the new one, and the standbys do not."""
        raise NotImplementedError

    def raise_setting(self, active: str) -> Repair:
        """Returns the same change for the other nodes."""
        raise NotImplementedError

    def lock(self, node: str, active: str) -> Lock:
        """As a backup does. Another session waits for it."""
        raise NotImplementedError

    def admit_client(self, active: str, standby: str) -> Repair:
        """Only the active node admits it, and it stays connected. Returns the same change for the standby."""
        raise NotImplementedError

    def require_standby(self, active: str) -> None:
        """On all nodes: a commit waits until a standby has it."""
        raise NotImplementedError
