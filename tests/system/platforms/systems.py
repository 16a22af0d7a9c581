"""The platforms of the matrix: an operating system of the lab, and what an administrator has done to it."""

from collections.abc import Callable
from dataclasses import dataclass, field

from tests.system.platforms import addresses, el9, shares
from tests.system.wizard.sites import Site


@dataclass(frozen=True)
class Platform:
    # A name of `tests/lab/lib.sh`; empty for Debian 12.
    system: str
    # It runs on both nodes before hawiz comes.
    script: str = ":"
    login: str = ""
    inputs: dict[str, str] = field(default_factory=dict)
    environment: dict[str, str] = field(default_factory=dict)
    # Of Debian 12, for `service`.
    packages: str = ""
    # The last thing before hawiz comes, and what is tried after the adoption.
    fault: Callable[[Site], None] = lambda _: None
    trials: tuple[Callable[[Site], None], ...] = ()
    share: Callable[[Site, str], None] | None = None
    # The virtual machines, if the system is `machine` and the other hosts are containers.
    machines: str = ""
    # The storage of `service`, as `tests/lab/worlds/service/storage` names it.
    data: str = "rsync"


WITH_SUDO = 'user     = "ops"\nbecome   = "sudo"'

# As on Ubuntu 26.04.
UUTILS = """ln -s /usr/lib/cargo/bin/coreutils/* /usr/local/bin/; ln -sf "$(command -v sudo-rs)" /usr/local/bin/sudo
    echo ops:sesame | chpasswd; echo 'ops ALL=(ALL) ALL' >/etc/sudoers; chmod 440 /etc/sudoers
    hash -r; sync --version | grep -q uutils"""

# What the CIS benchmark changes for a program such as hawiz.
CIS = """for folder in /tmp /var /home; do echo "$folder $folder none bind,noexec,nosuid,nodev" >>/etc/fstab; mount $folder; done
    printf '%s\\n' 'umask 077' 'TMOUT=900' >/etc/profile.d/cis.sh; echo 'session optional pam_umask.so umask=077' >>/etc/pam.d/common-session
    printf '%s\\n' 'Defaults use_pty, umask=077' 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops
    printf '%s\\n' 'PermitRootLogin no' 'MaxAuthTries 4' 'AllowTcpForwarding no' >/etc/ssh/sshd_config.d/cis.conf
    echo "127.0.1.1 $(hostname)" >>/etc/hosts; ln -sf bash /bin/sh; systemctl restart ssh"""

ENFORCING = "[ ! -e /sys/fs/selinux/enforce ] || getenforce | grep -qx Enforcing"
# An emulated machine would do nothing but copy.
SELDOM = {"copy_every": "90"}


def it_moves_and_the_machine_drills(hosts: Site) -> None:
    hosts.hawiz("failover", "--yes", says="done and verified")
    hosts.has_moved()
    hosts.is_healthy()
    hosts.hawiz("drill", "--yes", says="SELinux does not confine")


def selinux_is_compared(hosts: Site) -> None:
    hosts.on(hosts.active, "setsebool httpd_can_network_connect_db on")
    hosts.on(hosts.standby, "setenforce 0")
    said = " ".join(hosts.hawiz("check", "failover", says="setsebool -P httpd_can_network_connect_db on").split())
    assert f"SELinux is permissive on {hosts.standby}, but enforcing" in said, said
    hosts.on(hosts.standby, "setenforce 1")
    hosts.on(hosts.active, "setsebool httpd_can_network_connect_db off")


def a_snapshot_is_read(hosts: Site) -> None:
    """OpenZFS then mounts it for five minutes, so also during the failover that follows."""
    for node in hosts.kind.nodes:
        assert "/.zfs/snapshot/" in hosts.on(node, f"ls {hosts.kind.folder}/.zfs/snapshot/*/. >/dev/null; cat /proc/mounts")


def for_both(platform: Platform) -> dict[str, Platform]:
    return {"service": platform, "postgres": platform}


# By name and playbook.
PLATFORMS = {
    "debian-11": for_both(Platform("debian-11")),
    "debian-12": for_both(Platform("", addresses.NETWORKD, trials=(addresses.it_survives_networkd,))),
    "debian-13": for_both(Platform("debian-13", addresses.NETWORKD, trials=(addresses.it_survives_networkd,))),
    "ifupdown": {"service": Platform("", addresses.IFUPDOWN, packages="ifupdown", trials=(addresses.it_survives_ifupdown,))},
    "uutils": for_both(Platform("uutils", UUTILS, WITH_SUDO, environment={"HAWIZ_SECRET_BECOME_PASSWORD": "sesame"})),
    "network-manager": for_both(Platform("managers", addresses.NETWORK_MANAGER, trials=(addresses.it_survives_network_manager,))),
    "cis": {"service": Platform("managers", CIS, WITH_SUDO, {"copy_user": '"ops"'}), "postgres": Platform("managers", CIS, WITH_SUDO)},
    "el-9": {
        playbook: Platform(
            "el-9", fault=el9.the_obstacles_come_first_with_their_commands, trials=(el9.a_closed_port_stops_a_planned_failover, *trials)
        )
        for playbook, trials in el9.TRIALS.items()
    },
    "selinux": {
        # rsync copies the labels, so both nodes need SELinux.
        "service": Platform(
            "machine", ENFORCING, inputs=SELDOM, fault=shares.hang_a_mount, trials=(shares.the_mount_still_hangs, selinux_is_compared)
        ),
        "postgres": Platform("machine", ENFORCING, trials=(it_moves_and_the_machine_drills,), machines="db1"),
    },
    "openzfs": {"service": Platform("machine", inputs=SELDOM | {"data": '"zfs"'}, trials=(a_snapshot_is_read,), data="openzfs")},
    "nfs": {
        "service": Platform(
            "machine", ENFORCING, trials=(shares.it_moves_and_then_only_one_node_mounts,), share=shares.share_the_folder_of_the_service
        ),
        "xcat": Platform("machine", share=shares.share_the_folders_of_xcat),
    },
}
