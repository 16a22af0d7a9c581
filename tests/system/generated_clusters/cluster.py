"""What a trial needs of a database, and how a seed chooses its options."""

import random
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from typing import ClassVar

from hosts import Host

# Quotes, a backslash and a colon break careless configuration files.
ODD_PASSWORD = 'it\'s: a \\"x" #1'
Writer = Callable[[int], None]


@dataclass(frozen=True)
class Option:
    name: str
    # Lines for the configuration of all nodes, and for that of the first standby only.
    conf: tuple[str, ...] = ()
    own: tuple[str, ...] = ()
    # Statements for the first primary.
    data: str = ""
    # A cluster has at most one option of a group.
    group: str = ""
    needs: str = ""
    # The playbook's page announces a refusal; it must match this pattern.
    cause: str = ""


def draw(options: list[Option], seed: int) -> list[Option]:
    """Each ordinary option with a chance of a quarter. One cluster in six also gets a cause for a refusal."""
    chance = random.Random(seed)
    wanted = [option for option in options if not option.cause and chance.random() < 0.25]
    chance.shuffle(wanted)
    if chance.random() < 1 / 6:
        wanted.insert(0, chance.choice([option for option in options if option.cause]))
    chosen: dict[str, Option] = {}
    for option in wanted:
        chosen.setdefault(option.group or option.name, option)
    names = {option.name for option in chosen.values()} | {option.needs for option in chosen.values()}
    return [option for option in options if option.name in names]


class Cluster(ABC):
    """Only the vendor's programs and drivers are used here, never hawiz."""

    options: ClassVar[list[Option]]
    # The variables that name folders with the programs of other versions, and that have the password for `setup`.
    versions_variable: ClassVar[str]
    secret_variable: ClassVar[str]
    # What the driver raises.
    errors: ClassVar[tuple[type[Exception], ...]]

    def __init__(self, hosts: list[Host], chosen: list[Option], programs: str) -> None:
        self.hosts = hosts
        self.chosen = chosen
        self.programs = programs
        self.password = ODD_PASSWORD if self.has("odd password") else "sesame"
        self.inputs: dict[str, str | int] = {}
        self.node_vars: dict[str, str] = {}

    def has(self, *names: str) -> bool:
        unknown = set(names) - {option.name for option in self.options}
        assert not unknown, unknown
        return any(option.name in names for option in self.chosen)

    def conf(self, host: Host) -> list[str]:
        return [line for o in self.chosen for line in o.conf + (o.own if host is self.hosts[1] else ())]

    def data(self) -> list[str]:
        return [option.data for option in self.chosen if option.data]

    def is_synchronous(self) -> bool:
        """Whether a power cut must lose no acknowledged write."""
        return False

    def needs_standby(self) -> bool:
        """Whether a primary without the lost node acknowledges no write."""
        return False

    def setup_may_restart(self, host: Host) -> bool:
        """Whether the playbook's page announces a restart of this standby."""
        return False

    def follow_notes(self, primary: Host, said: str) -> None:
        """Does what hawiz has named after a power cut, and left to the operator."""
        return

    @abstractmethod
    def build(self) -> None:
        """Ends when all standbys replicate from the first host."""

    @abstractmethod
    def grow(self, databases: int) -> None:
        """Adds so many databases with 100 tables each, and roles. Ends when the first standby has them."""

    @abstractmethod
    def lag(self) -> None:
        """From now on the first standby is behind while the primary changes."""

    @abstractmethod
    def change(self, turn: int) -> None:
        """Makes objects on the first host, and drops those of an earlier turn."""

    @abstractmethod
    def connect(self, address: str, user: str) -> Writer:
        """Logs in as `app` or `probe`. The result returns only if the server has acknowledged the number."""

    @abstractmethod
    def numbers(self, host: Host) -> set[int]:
        """The numbers that the writers have written."""

    @abstractmethod
    def contents(self, host: Host) -> tuple[str, str]:
        """All data that stay as they were built, and all that change."""

    @abstractmethod
    def server_pid(self, host: Host) -> str:
        """Changes with a restart."""

    @abstractmethod
    def configuration(self, host: Host) -> str:
        """The role, and the files that configure the server."""

    @abstractmethod
    def lost_functions(self, primary: Host) -> list[str]:
        """What the chosen options provided and no longer do. All nodes run."""
