"""Hosts with their own files, network and processes, without systemd. They exist only in the namespaces of one trial."""

import os
import pwd
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

NETWORK = "10.77.0"
CLIENT = f"{NETWORK}.1"
VIP = f"{NETWORK}.10"
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
DISK = Path(__file__).resolve().parents[2] / "lab/disk"
# The packages make these at each boot.
RUN_FOLDERS = {"postgres": "/run/postgresql", "mysql": "/run/mysqld", "redis": "/run/redis"}
# A shell as the first process collects the servers that have ended. After `chroot` a drill could make no user namespace.
BOOT = """set -e
mount -t proc proc "$1/proc"
mount --rbind /dev "$1/dev"
mount -t sysfs -o ro sysfs "$1/sys"
mount -t tmpfs tmpfs "$1/dev/shm"
mount -t tmpfs -o mode=755 tmpfs "$1/run"
cd "$1"
pivot_root . mnt
umount -l /mnt
exec sh -c ': >/run/booted; while :; do sleep 3600 & wait; done'
"""


class Wrong(Exception):
    """A client of the database would call this a fault of hawiz."""


class NotBuilt(Exception):
    """A command of the trial itself has failed."""


def wait_for(what: str, is_so: Callable[[], object], error: type[Exception] = Wrong, seconds: float = 90) -> None:
    end, last = time.monotonic() + seconds, ""
    while time.monotonic() < end:
        try:
            if is_so():
                return
        except NotBuilt as failure:
            last = f": {failure}"
        time.sleep(0.3)
    raise error(f"never true: {what}{last}")


def ip(words: str) -> None:
    subprocess.run(["ip", *words.split()], check=True)


def make_network() -> None:
    for words in ("link set lo up", "link add wire type bridge", f"addr add {CLIENT}/24 dev wire", "link set wire up"):
        ip(words)


class Host:
    """The files are those of this machine. Changes go to an overlay on a disk that loses unflushed data with the power."""

    def __init__(self, name: str, folder: Path) -> None:
        self.name = name
        self.number = ord(name) - ord("a") + 1
        self.address = f"{NETWORK}.{self.number + 1}"
        self.folder = folder / name
        self.root = self.folder / "root"
        self.pid = 0
        self.boots = 0
        for part in ("root", "disk"):
            (self.folder / part).mkdir(parents=True)
        self.disk("make", "ext4")
        for part in ("upper", "work"):
            (self.folder / "disk" / part).mkdir()
        layers = f"lowerdir=/,upperdir={self.folder}/disk/upper,workdir={self.folder}/disk/work"
        subprocess.run(["mount", "-t", "overlay", "-o", layers, "overlay", self.root], check=True)
        self.boot()

    def disk(self, *words: str) -> None:
        subprocess.run([DISK, self.folder.parent, self.name, *words], check=True)

    @property
    def via(self) -> list[str]:
        """How hawiz gets a shell here. Without power it fails as ssh does."""
        enter = f'read -r pid <"$1" || exit 255; exec nsenter -t "$pid" -a -r -w env -i HOME=/root PATH={PATH} sh'
        return ["sh", "-c", enter, "sh", str(self.folder / "pid")]

    def boot(self) -> None:
        apart = ["unshare", "--net", "--mount", "--pid", "--ipc", "--uts", "--fork", "--kill-child"]
        self.parent = subprocess.Popen([*apart, "sh", "-c", BOOT, "sh", self.root], stderr=subprocess.DEVNULL)
        children = Path(f"/proc/{self.parent.pid}/task/{self.parent.pid}/children")
        wait_for(f"{self.name} has a process", children.read_text, NotBuilt)
        self.pid = int(children.read_text())
        wait_for(f"{self.name} has booted", self.path("/run/booted").exists, NotBuilt)
        # The interface of the last boot may still exist.
        self.boots += 1
        self.cable = f"to-{self.name}{self.boots}"
        mac = f"02:00:00:00:00:{self.number:02}"
        ip(f"link add {self.cable} type veth peer name eth0 address {mac} netns {self.pid}")
        ip(f"link set {self.cable} master wire up")
        self.sh(f"hostname {self.name}; ip link set lo up; ip addr add {self.address}/24 dev eth0; ip link set eth0 up")
        for user, folder in RUN_FOLDERS.items():
            self.sh(f"! id {user} || install -d -o {user} -g {user} {folder}")
        (self.folder / "pid").write_text(f"{self.pid}\n")

    def cut_power(self) -> None:
        (self.folder / "pid").write_text("")
        ip(f"link set {self.cable} down")
        os.kill(self.pid, signal.SIGKILL)
        self.parent.wait()
        self.pid = 0
        self.disk("stop")
        self.disk("recover")

    def path(self, path: str) -> Path:
        return Path(f"/proc/{self.pid}/root{path}")

    def run(self, *words: str, user: str = "root", text: str = "") -> str:
        entry = pwd.getpwnam(user)
        enter = ["nsenter", "-t", str(self.pid), "-a", "-r", "-w", "-S", str(entry.pw_uid), "-G", str(entry.pw_gid)]
        env = {"PATH": PATH, "HOME": entry.pw_dir, "USER": user, "LC_ALL": "C.UTF-8"}
        try:
            done = subprocess.run(
                [*enter, *words], input=text, env=env, capture_output=True, text=True, timeout=180, check=False
            )
        except subprocess.TimeoutExpired as late:
            raise NotBuilt(f"{self.name}: {' '.join(words)} does not end") from late
        if done.returncode != 0:
            raise NotBuilt(f"{self.name}: {' '.join(words)}: {(done.stderr or done.stdout).strip()[-500:]}")
        return done.stdout.strip()

    def sh(self, script: str, user: str = "root") -> str:
        return self.run("sh", "-ec", script, user=user)

    def append(self, path: str, lines: list[str], user: str = "root", mode: str = "644") -> None:
        script = 'mkdir -p "${1%/*}"; cat >>"$1"; chown "$2:" "$1"; chmod "$3" "$1"'
        self.run("sh", "-ec", script, "sh", path, user, mode, text="".join(f"{line}\n" for line in lines))

    def has_vip(self) -> bool:
        return f" {VIP}/" in self.sh("ip -o addr show dev eth0")


def install_certificate(hosts: list[Host], user: str) -> None:
    """One self-signed certificate for all hosts: /etc/db.crt and /etc/db.key."""
    names = ",".join(f"IP:{address}" for address in [VIP, *(host.address for host in hosts)])
    hosts[0].sh(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=db "
        f"-addext subjectAltName={names} -keyout /run/db.key -out /run/db.crt"
    )
    for host in hosts:
        for name in ("db.crt", "db.key"):
            host.append(f"/etc/{name}", [hosts[0].path(f"/run/{name}").read_text()], user, "600")
