"""Generates the states of a system, and the cases that are played in them."""

import itertools
import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import Enum


class Fault(Enum):
    OFF = "off"
    BOOTED = "booted"
    NO_SSH = "no_ssh"
    CUT_OFF = "cut_off"
    STOPPED = "stopped"
    FULL = "full"
    BROKEN = "broken"
    BEHIND = "behind"
    DIVERGED = "diverged"
    LOG_GONE = "log_gone"
    VOLUME = "volume_failed"
    DAMAGED = "damaged"
    PASSWORD = "password_changed"
    RAISED = "setting_raised"
    LOCKED = "locked"
    CLIENT_UNKNOWN = "client_unknown"
    SYNCHRONOUS = "synchronous"
    SUSPENDED = "suspended"
    RESTORED = "restored"
    RENAMED = "unit_renamed"
    OVERRIDDEN = "guard_overridden"


OF_POWER = (Fault.OFF, Fault.BOOTED)
OF_A_NODE = (*OF_POWER, Fault.NO_SSH, Fault.CUT_OFF, Fault.STOPPED, Fault.FULL)
OF_REPLICATION = (Fault.BROKEN, Fault.BEHIND, Fault.DIVERGED, Fault.LOG_GONE)
# The node loses its data.
OF_STORAGE = (Fault.VOLUME, Fault.DAMAGED)
# No statement and no command repairs these.
OF_HARDWARE = (Fault.OFF, Fault.NO_SSH, Fault.CUT_OFF, Fault.FULL, Fault.VOLUME)
# A change of the active node that leaves all standbys out. It counts as a fault of `standby`.
OF_ALL_STANDBYS = (Fault.PASSWORD, Fault.RAISED)
# The standby would not admit a client of the active node; commits need the standby.
OF_CLIENTS = (Fault.CLIENT_UNKNOWN, Fault.SYNCHRONOUS)
# Of the active node, each by itself.
OF_A_GUARD = (Fault.SUSPENDED, Fault.RESTORED, Fault.OVERRIDDEN, Fault.RENAMED)
# After a failover, `standby` is the former active node.
ROLES = ("active", "standby", "third")
# Besides `incident`, which is played in every state.
TASKS = ("offers", "targets", "resume", "rollback", "drill", "uninstall")


@dataclass(frozen=True)
class State:
    size: int
    has_failed_over: bool = False
    active: Fault | None = None
    standby: Fault | None = None
    third: Fault | None = None

    @property
    def faults(self) -> dict[str, Fault]:
        """By role, in the order in which they occur. The active node is the last, so that a standby misses its writes."""
        return {role: getattr(self, role) for role in reversed(ROLES) if getattr(self, role)}

    @property
    def has_lost_former_node(self) -> bool:
        """The failover was an unplanned one, and its source has not rejoined."""
        return self.has_failed_over and self.standby in OF_POWER

    @property
    def is_playable(self) -> bool:
        if self.third in OF_ALL_STANDBYS or self.third and self.standby in OF_ALL_STANDBYS:
            return False
        # Both are about a pair whose roles are the first ones.
        if not set(OF_CLIENTS).isdisjoint(self.faults.values()) and (self.size > 2 or self.has_failed_over):
            return False
        # Only a backup would help.
        return sum(fault in OF_STORAGE for fault in self.faults.values()) < self.size

    def __str__(self) -> str:
        faults = "+".join(f"{role}.{fault.value}" for role, fault in self.faults.items())
        return f"{self.size}-{'after' if self.has_failed_over else 'before'}-{faults or 'healthy'}"


@dataclass(frozen=True)
class Case:
    state: State
    task: str = "incident"

    @staticmethod
    def parse(text: str) -> "Case":
        size, history, faults, task = text.split("-")
        pairs = [fault.split(".") for fault in faults.split("+") if fault != "healthy"]
        return Case(State(int(size), history == "after", **{role: Fault(name) for role, name in pairs}), task)

    @property
    def needs_boot(self) -> bool:
        """Whether a node boots, or the boot guard or the unit is part of what is judged."""
        faults = set(self.state.faults.values())
        return self.task in ("uninstall", "core") or not faults.isdisjoint((*OF_POWER, *OF_STORAGE, *OF_A_GUARD))

    def __str__(self) -> str:
        return f"{self.state}-{self.task}"


@dataclass(frozen=True)
class Space:
    """The states that one kind of system can be in."""

    sizes: Sequence[int] = (2, 3)
    of_standby: Sequence[Fault] = (*OF_A_NODE, *OF_REPLICATION)
    tasks: Sequence[str] = TASKS
    of_guard: Sequence[Fault] = ()
    of_active: Sequence[Fault] = OF_A_NODE
    has_only_core: bool = False

    def states(self, fault_count: int) -> Iterator[State]:
        of_standby = (None, *self.of_standby)
        for values in itertools.product(self.sizes, (False, True), (None, *self.of_active), of_standby, of_standby):
            state = State(*values)
            # The third node is one more standby, so it differs from the second only in a pair of faults.
            is_new = not state.third or state.size > 2 and fault_count > 1
            if len(state.faults) == fault_count and is_new and state.is_playable:
                yield state

    def pairs(self, seed: str, count: int) -> list[State]:
        """Two series that incident reports often have, and `count` others. A higher count only adds to them."""
        size = min(self.sizes)
        loss_after_a_defect = [State(size, False, Fault.OFF, fault) for fault in self.of_standby]
        failure_before_the_rejoin = [State(size, True, fault, Fault.BOOTED) for fault in self.of_active]
        series = loss_after_a_defect + failure_before_the_rejoin
        return series + shuffled([state for state in self.states(2) if state not in series], seed)[:count]

    def core(self) -> Case:
        return Case(State(min(self.sizes)), "core")

    def cases(self, seed: str, pair_count: int) -> list[Case]:
        if self.has_only_core:
            return [self.core()]
        singles = list(self.states(1))
        cases = [self.core(), *map(Case, [*self.states(0), *singles, *self.pairs(seed, pair_count)])]
        for task in self.tasks:
            healthy = State(max(self.sizes) if task == "targets" else min(self.sizes))
            cases += [Case(healthy, task), Case(shuffled(singles, f"{seed} {task}")[0], task)]
        simplest = [state for state in singles if state.size == min(self.sizes) and not state.has_failed_over]
        cases += [Case(state, "remedies") for state in simplest if set(state.faults.values()).isdisjoint(OF_HARDWARE)]
        for fault in self.of_guard:
            cases.append(Case(State(min(self.sizes), active=fault), "incident" if fault is Fault.RESTORED else "comeback"))
        cases += [Case(state, task) for state in self.defects() for task in ("blind", "blank")]
        return cases + [Case(state, "blind") for state in shuffled(singles, f"{seed} blind")[:pair_count]]

    def defects(self) -> list[State]:
        """The states in which a check that says yes without having looked does the most harm."""
        wanted = (Fault.DIVERGED, Fault.BROKEN, Fault.STOPPED, Fault.FULL)
        fault = next(fault for fault in wanted if fault in self.of_standby)
        # With writes of its own, a standby may win the choice of the target.
        of_standby = State((max if fault is Fault.DIVERGED else min)(self.sizes), standby=fault)
        return [of_standby, *([State(min(self.sizes), active=Fault.RESTORED)] if Fault.RESTORED in self.of_guard else [])]


def shuffled(states: list[State], seed: str) -> list[State]:
    """A new kind of fault does not change the order of the other states."""
    return sorted(states, key=lambda state: random.Random(f"{seed} {state}").random())
