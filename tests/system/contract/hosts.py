"""The lab's hosts with snapshots, and the faults that need no knowledge of their servers."""

import ctypes
import fcntl
import os
import re
import shutil
import signal
import struct
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from unittest import mock

from tests.support.story import CLONE_NEWNET, LAB, Hosts, booted, until

DISK_SIZE = 4 << 30
# What the worlds keep outside of the hosts' disks.
SHARED_FOLDERS = ("share", "volume", "station1/state")
POWER_OFF = signal.SIGRTMIN + 4
FS_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
# These change by themselves.
VOLATILE = ("/var/log/", "/var/cache/", "/var/lib/systemd/", "/tmp/systemd-private", "/var/tmp/systemd-private")


def call(*command: str | Path, text: str = "") -> str:
    return subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def in_parallel(work: Callable[[str], object], nodes: Sequence[str]) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(work, nodes))


def within(seconds: float, condition: Callable[[], object]) -> bool:
    """Waits for something that may never come. On a busy machine, up to three seconds count as one."""
    slowdown = min(max(os.getloadavg()[0] / len(os.sched_getaffinity(0)), 1), 3)
    end, pause = time.monotonic() + seconds * slowdown, 0.2
    while not condition():
        if (left := end - time.monotonic()) <= 0:
            return False
        time.sleep(min(pause, left))
        pause = min(pause * 1.6, 6)
    return True


class Machines(Hosts):
    def __init__(self, run: Path) -> None:
        super().__init__(run)
        self.names = (run / "nodes").read_text().split()
        self.address = {name: (run / name / "address").read_text().split("/")[0] for name in self.names}
        # A host without power is then unreachable after 0.6 s instead of 3 s.
        for name, device in [("wire", "br0"), ("station1", "eth0"), *((name, "eth0") for name in self.names)]:
            self.in_network(name, "sysctl", "-q", f"net.ipv4.neigh.{device}.retrans_time_ms=200")

    @property
    def has_systemd(self) -> bool:
        return not (self.run / "no-systemd").exists()

    def leave_systemd_out(self) -> None:
        in_parallel(self.shut_down, self.names)
        (self.run / "no-systemd").touch()
        in_parallel(self.switch_on, self.names)

    def in_network(self, name: str, *command: str, text: str = "") -> str:
        return call("nsenter", f"--net=/run/netns/hzlab-{self.run.name}-{name}", *command, text=text)

    def path(self, node: str, path: str) -> Path:
        """A file of the node's disk, also while it is off."""
        return self.run / node / "root" / path.lstrip("/")

    def init(self, node: str) -> Path:
        """The folder in /proc of its first process. Raises OSError if it is off."""
        return Path("/proc", (self.run / node / "init").read_text().partition(" ")[0] or "0").resolve(strict=True)

    def is_on(self, node: str) -> bool:
        try:
            return (self.init(node) / "root").exists()
        except OSError:
            return False

    def has_address(self, node: str, address: str) -> bool:
        try:
            return f" {address} /32 host LOCAL" in " ".join((self.init(node) / "net/fib_trie").read_text().split())
        except OSError:
            return False

    def forget_neighbours(self) -> None:
        for name in ("wire", "station1", *self.names):
            self.in_network(name, "ip", "neigh", "flush", "all")

    def switch_on(self, node: str) -> None:
        call("env", "HAWIZ_LAB_UNTIL=sshd", LAB / "power", self.run, node, "on")
        if self.has_systemd:
            self.inside(node, "timeout 20 systemctl is-system-running --wait")

    def switch_off(self, node: str) -> None:
        self.power(node, "off")
        self.end_connections(node)
        # The state must not depend on the age of these entries.
        self.forget_neighbours()

    def shut_down(self, node: str) -> None:
        if self.has_systemd:
            os.kill(int(self.init(node).name), POWER_OFF)
            until(lambda: not self.is_on(node), f"{node} is off")
        self.power(node, "off")

    def end_connections(self, node: str) -> None:
        """Those with the other hosts, on both sides, as after their time-outs."""
        lines = self.in_network(node, "ss", "-Htn4").splitlines()
        ends = [(own, other) for *_, own, other in map(str.split, lines) if own.split(":")[0] != other.split(":")[0]]
        wanted = " or ".join(f"( src {a} dst {b} ) or ( src {b} dst {a} )" for a, b in ends)
        for name in self.names if ends else ():
            self.in_network(name, "ss", "-HKtn", wanted)

    def reject(self, node: str, arriving: str, leaving: str = "") -> Callable[[], object]:
        """Adds a firewall with these matches of nftables. Returns its removal."""
        chains = "".join(
            f"chain {hook} {{ type filter hook {hook} priority 0\n{device} lo accept\ntcp flags rst accept\n"
            f"{match} ip protocol tcp reject with tcp reset\n{match} drop\n}}\n"
            for hook, device, match in (("input", "iif", arriving), ("output", "oif", leaving))
            if match
        )
        self.in_network(node, "nft", "-f", "-", text=f"table ip fault {{\n{chains}}}\n")
        return lambda: self.in_network(node, "nft", "flush", "ruleset")

    def refuse_ssh(self, node: str) -> Callable[[], object]:
        return self.reject(node, f"ip daddr {self.address[node]} tcp dport 22")

    def silence(self, node: str) -> Callable[[], object]:
        """It accepts no new connection. Its replication goes on, and the firewall of another fault stays."""
        chain = "chain input { type filter hook input priority -1; iif != lo tcp flags == syn reject with tcp reset; }"
        self.in_network(node, "nft", f"table ip silence {{ {chain}; }}")
        return lambda: self.in_network(node, "nft", "delete table ip silence")

    def cut_off(self, node: str) -> Callable[[], object]:
        """The control host and the client still reach it."""
        network = self.address[node].rpartition(".")[0]
        others = f"!= {{ {network}.1, {network}.201 }}"
        repair = self.reject(node, f"ip saddr {others}", f"ip daddr {others}")
        self.end_connections(node)
        return repair

    def stall(self, node: str, port: int) -> Callable[[], object]:
        """Nothing arrives on its present connection to this port of another host."""
        own = self.in_network(node, "ss", "-Htn4", f"dport :{port} and not dst 127.0.0.0/8").split()[-2].split(":")[1]
        chain = f"chain input {{ type filter hook input priority 0; tcp dport {own} drop; }}"
        self.in_network(node, "nft", f"table ip fault {{ {chain}; }}")
        return lambda: (self.in_network(node, "nft", "flush", "ruleset"), self.end_connections(node))

    def resize_disk(self, node: str, size: int = DISK_SIZE) -> None:
        call("mount", "-o", f"remount,size={size}", self.run / node / "disk")

    def fill_disk(self, node: str) -> Callable[[], object]:
        self.resize_disk(node, shutil.disk_usage(self.run / node / "disk").used + (32 << 20))
        self.refuses(node, "cat /dev/zero >/var/log/filler", "No space left")
        return lambda: self.resize_disk(node)

    @contextmanager
    def spare_room(self, node: str) -> Iterator[None]:
        """For changes that the test itself makes. A full disk is full again afterwards."""
        disk = self.run / node / "disk"
        if shutil.disk_usage(disk).free:
            yield
            return
        self.resize_disk(node)
        try:
            yield
        finally:
            self.resize_disk(node, shutil.disk_usage(disk).used + (1 << 20))
            self.refuses(node, "cat /dev/zero >>/var/log/filler", "No space left")

    def add_volume(self, node: str, folder: str, is_empty: bool = False) -> None:
        """Gives the folder a file system of its own, with the same owner. The host must be off."""
        place, image = self.path(node, folder), self.run / node / "volume.img"
        former = place.stat()
        call("mkfs.ext4", "-q", "-E", "lazy_journal_init=1", *(() if is_empty else ("-d", place)), image, "1G")
        call("mount", "-o", "loop,noinit_itable", image, place)
        image.unlink()
        os.chown(place, former.st_uid, former.st_gid)
        place.chmod(former.st_mode)
        if not is_empty:
            (place / "lost+found").rmdir()

    def fail_volume(self, node: str, folder: str) -> None:
        """From now on, its file system answers with I/O errors."""
        place = self.path(node, folder)
        assert place.is_mount(), f"{place} is no volume"
        volume = os.open(place, os.O_RDONLY)
        fcntl.ioctl(volume, FS_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(volume)

    def replace_volume(self, node: str, folder: str) -> None:
        """By an empty one. Leaves the host off."""
        self.switch_off(node)
        call("umount", "-l", self.path(node, folder))
        self.add_volume(node, folder, is_empty=True)

    def files(self, node: str, except_below: Sequence[str]) -> dict[str, int]:
        """A hash of each file and link that differs from the root file system which the hosts share."""
        top, found = self.run / node / "disk/up", {}
        for folder, folders, names in os.walk(top):
            for file in (Path(folder, name) for name in folders + names):
                path = f"/{file.relative_to(top)}"
                try:
                    if not path.startswith((*VOLATILE, *except_below)) and (file.is_symlink() or file.is_file()):
                        found[path] = hash(file.readlink() if file.is_symlink() else file.read_bytes())
                except FileNotFoundError:
                    continue
        return found

    def new_packages(self, node: str, paths: set[str]) -> dict[str, str]:
        """The package of each of these files, if the shared root file system lacks it. Python compiles a module when it is installed."""
        lists = (self.run / node / "disk/up/var/lib/dpkg/info").glob("*.list")
        owners = {path: file.stem.split(":")[0] for file in lists for path in file.read_text().splitlines()}
        sources = {path: re.sub(r"__pycache__/([^/.]+)\.[^/]+\.pyc$", r"\1.py", path) for path in paths}
        found = {path: owners.get(source) or owners.get(source.removeprefix("/usr")) for path, source in sources.items()}
        return {path: package for path, package in found.items() if package}

    def copies(self, snapshot: str) -> list[tuple[Path, Path]]:
        folders = [self.run / folder for folder in SHARED_FOLDERS]
        return [(folder, folder.with_suffix(f".{snapshot}")) for folder in folders if folder.exists()]

    def save_disk(self, node: str, snapshot: str) -> None:
        """The host must be off."""
        disk = self.run / node / "disk"
        call("rm", "-rf", "--one-file-system", disk / f"up.{snapshot}")
        call("cp", "-a", disk / "up", disk / f"up.{snapshot}")

    def restore_disk(self, node: str, snapshot: str) -> None:
        disk, root = self.run / node / "disk", self.path(node, "/")
        options = call("findmnt", "-no", "OPTIONS", "-M", root).strip().split(",")
        layers = ",".join(option for option in options if "dir=" in option and "redirect" not in option)
        call("umount", "-l", root)
        self.resize_disk(node)
        call("rm", "-rf", "--one-file-system", disk / "up", disk / "work")
        (disk / "work").mkdir()
        call("cp", "-a", disk / f"up.{snapshot}", disk / "up")
        call("mount", "-t", "overlay", "overlay", "-o", layers, root)

    def save(self, snapshot: str) -> None:
        """All hosts must be off."""
        for name in self.names:
            self.save_disk(name, snapshot)
        for folder, copy in self.copies(snapshot):
            call("cp", "-a", folder, copy)

    def restore(self, snapshot: str) -> None:
        """Leaves all hosts off."""
        in_parallel(lambda name: self.power(name, "off"), self.names)
        for name in self.names:
            self.in_network(name, "nft", "flush", "ruleset")
            self.end_connections(name)
            self.restore_disk(name, snapshot)
        for folder, copy in self.copies(snapshot):
            call("rm", "-rf", "--one-file-system", folder)
            call("cp", "-a", copy, folder)
        self.forget_neighbours()


@contextmanager
def machines(world: str, names: Sequence[str], data: str = "rsync", system: str = "") -> Iterator[Machines]:
    """This thread is in their network meanwhile."""
    with open("/proc/thread-self/ns/net") as network, mock.patch.dict(os.environ, HAWIZ_LAB_FS="tmpfs", HAWIZ_LAB_SYSTEM=system):
        try:
            with booted(world, data, names) as run:
                yield Machines(run)
        finally:
            assert ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) == 0
