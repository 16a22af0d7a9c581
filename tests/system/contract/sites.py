"""A system that is built once, and restored from a snapshot for each case."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from tests.system.contract.console import Console, log
from tests.system.contract.hosts import in_parallel, machines, within
from tests.system.contract.observer import Observer
from tests.system.contract.records import USAGE, Words
from tests.system.contract.subjects.subject import Subject
from tests.system.contract.tuning import tune

BEFORE, AFTER = "before", "after"


class Site:
    def __init__(self, subject: Subject, is_for_one_case: bool) -> None:
        self.subject, self.hosts, self.console = subject, subject.hosts, subject.console
        # The nodes in the order of `states.ROLES`, by the name of the snapshot.
        self.snapshots: dict[str, list[str]] = {}
        (self.console.folder / "hawiz.toml").write_text(subject.site_file())
        subject.install()
        self.files_before_hawiz = self.files()
        subject.set_up()
        self.site_file = (self.console.folder / "hawiz.toml").read_text()
        self.roles = self.await_health(subject.nodes)
        self.needs_target = self.console.read("failover", "--from", self.roles[0], "--dryrun").code == USAGE
        if not is_for_one_case:
            self.save(BEFORE)

    def files(self) -> set[tuple[str, str, int]]:
        each = {name: self.hosts.files(name, self.subject.data_folders) for name in self.hosts.names}
        return {(name, path, digest) for name, files in each.items() for path, digest in files.items()}

    def failover(self, roles: list[str]) -> Words:
        """Leaves the choice of the target to hawiz, if the playbook allows that."""
        return ("failover", "--from", roles[0], *(("--to", roles[1]) if self.needs_target else ()))

    def await_health(self, nodes: list[str]) -> list[str]:
        """Returns the nodes with the active one first."""
        observer = Observer(self.subject)
        absent = set(nodes) - observer.members(nodes, 60 + self.subject.patience)
        assert not absent, f"the site does not become healthy: {absent}"
        self.await_boot_guards()
        return sorted(nodes, key=lambda node: not observer.is_active(node))

    def await_boot_guards(self) -> None:
        """A guard has the lock of its node until a moment after the service has started."""
        locks = [self.hosts.path(node, "/var/lib/hawiz/lock") for node in self.subject.nodes if self.hosts.is_on(node)]
        within(5, lambda: not any(True for lock in locks for _ in lock.glob("gen.*")))

    def save(self, snapshot: str) -> None:
        self.subject.shut_down(self.roles)
        self.hosts.save(snapshot)
        self.snapshots[snapshot] = self.roles

    def restore(self, snapshot: str, with_volume: Sequence[int] = ()) -> list[str]:
        """Returns the nodes by their roles. `with_volume`: the positions of those whose data gets a volume of its own."""
        if not self.snapshots:
            return self.roles
        if snapshot not in self.snapshots:
            former, *others = self.restore(BEFORE)
            self.console.must(*self.failover(self.roles))
            self.subject.readmit(former)
            active, *others = self.await_health([*others, former])
            self.roles = [active, *reversed(others)]
            self.save(snapshot)
        log(f"restoring the snapshot `{snapshot}`")
        self.hosts.restore(snapshot)
        for at in with_volume:
            self.hosts.add_volume(self.snapshots[snapshot][at], self.subject.volume)
        self.console.use_secrets(self.subject.secrets)
        (self.console.folder / "hawiz.toml").write_text(self.site_file)
        in_parallel(self.subject.switch_on, self.hosts.names)
        self.subject.start_up(self.snapshots[snapshot])
        self.roles = self.await_health(self.snapshots[snapshot])
        return self.roles


@contextmanager
def site(kind: type[Subject], size: int, has_systemd: bool, is_for_one_case: bool) -> Iterator[Site]:
    nodes = list(kind.names[:size])
    kind.download()
    with machines(kind.world, [*nodes, *kind.other_hosts], kind.storage, kind.system) as hosts:
        in_parallel(lambda node: tune(hosts, node, kind.stopped_units), hosts.names)
        if not has_systemd:
            hosts.leave_systemd_out()
        yield Site(kind(hosts, Console(hosts, kind.secrets, kind.command_prefix(hosts)), nodes), is_for_one_case)
