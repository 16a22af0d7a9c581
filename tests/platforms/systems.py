"""The platforms of the matrix: an operating system of the lab, and what an administrator has done to it."""

from collections.abc import Callable
from dataclasses import dataclass, field

from tests.incidents.sites import Site
from tests.platforms import addresses


@dataclass(frozen=True)
class Platform:
    # A name of `tests/lab/lib.sh`; empty for Debian 12.
    system: str
    # It runs on both nodes before hawiz comes.
    script: str = ":"
    login: str = ""
    inputs: dict[str, dict[str, str]] = field(default_factory=dict)
    environment: dict[str, str] = field(default_factory=dict)
    trials: tuple[Callable[[Site], None], ...] = ()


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

PLATFORMS = {
    "debian-11": Platform("debian-11"),
    "debian-12": Platform("", addresses.NETWORKD, trials=(addresses.it_survives_networkd,)),
    "debian-13": Platform("debian-13", addresses.NETWORKD, trials=(addresses.it_survives_networkd,)),
    "uutils": Platform("uutils", UUTILS, WITH_SUDO, environment={"HAWIZ_SECRET_BECOME_PASSWORD": "sesame"}),
    "network-manager": Platform("managers", addresses.NETWORK_MANAGER, trials=(addresses.it_survives_network_manager,)),
    "cis": Platform("managers", CIS, WITH_SUDO, inputs={"service": {"copy_user": '"ops"'}}),
    "selinux": Platform("machine", "[ ! -e /sys/fs/selinux/enforce ] || getenforce | grep -qx Enforcing"),
}
