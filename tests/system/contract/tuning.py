"""Settings of the hosts that save processor time. `docs/contract.md` says how they differ from real ones."""

import os
from collections.abc import Sequence

from tests.system.contract.hosts import Machines

# No subject needs these, and each costs processor time at every boot.
UNUSED_GENERATORS = (
    "cryptsetup debug getty gpt-auto hibernate-resume integritysetup rc-local run system-update veritysetup"
)
UNUSED_UNITS = """dev-hugepages.mount sys-fs-fuse-connections.mount sys-kernel-debug.mount sys-kernel-tracing.mount
    modprobe@.service systemd-modules-load.service systemd-remount-fs.service systemd-sysusers.service
    systemd-journal-flush.service systemd-logind.service systemd-tmpfiles-setup-dev.service systemd-tmpfiles-clean.timer
    systemd-update-utmp.service systemd-update-utmp-runlevel.service systemd-user-sessions.service"""


def tune(hosts: Machines, node: str, units: Sequence[str]) -> None:
    shorten_logins(hosts, node)
    shorten_boots(hosts, node)
    if units:
        keep_loaded(hosts, node, units)


def shorten_logins(hosts: Machines, node: str) -> None:
    hosts.path(node, "/etc/ssh/sshd_config.d/contract.conf").write_text("UsePAM no\nKexAlgorithms curve25519-sha256\n")
    hosts.on(node, "systemctl restart sshd")


def shorten_boots(hosts: Machines, node: str) -> None:
    generators = [f"system-generators/systemd-{name}-generator" for name in UNUSED_GENERATORS.split()]
    for file in (*generators, *(f"system/{unit}" for unit in UNUSED_UNITS.split())):
        mask = hosts.path(node, f"/etc/systemd/{file}")
        mask.parent.mkdir(exist_ok=True)
        mask.symlink_to(os.devnull)


def shorten_queries(hosts: Machines, node: str) -> None:
    """Debian's wrapper in Perl takes five times as long to start as psql, and TLS costs more than most queries."""
    hosts.path(node, "/usr/local/bin/psql").symlink_to("/usr/lib/postgresql/15/bin/psql")
    hosts.path(node, "/etc/postgresql/15/main/conf.d/contract.conf").write_text("ssl = off\n")
    hosts.on(node, "pkill -HUP -o -x postgres || :")


def keep_loaded(hosts: Machines, node: str, units: Sequence[str]) -> None:
    """For each question about a stopped unit, systemd reads all folders of units again, unless another unit refers to it.

    This reference has no effect, because a target cannot be reloaded.
    """
    names = " ".join(f"{unit}.service {unit}.socket" for unit in units)
    drop_in = hosts.path(node, "/etc/systemd/system/basic.target.d/contract.conf")
    drop_in.parent.mkdir()
    drop_in.write_text(f"[Unit]\nPropagatesReloadTo={names}\n")
    hosts.on(node, "systemctl daemon-reload")
