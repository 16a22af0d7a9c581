"""Nodes for the copier that need no root: each has its own /srv, /run and /var/lib. A stand-in for ssh connects them."""

import gzip
import hashlib
import os
import shlex
import shutil
import stat
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.support.story import ROOT

SOURCES = ROOT / "crates/core/src/catalog/copier"
ENTER = """#!/bin/sh
at=${0%/*}/$1
shift
exec unshare -rm sh -ec 'for place in srv run var/lib root; do mount --bind "$0/$place" "/$place"; done; cd /; exec "$@"' "$at" "$@"
"""
SSH = """#!/bin/sh
[ "$1" != -G ] || exit 0
while [ "${1#node-}" = "$1" ]; do shift; done
to=${1#node-} top=${0%/bin/*}
shift
exec "$top/enter" "$to" sh "$top/$to/etc/copier" receive "$(cat /run/name)" "$*" 7<&- 8>&- 9>&-
"""


def stored(release: str) -> Path:
    return ROOT / f"tests/data/released-{release}"


def program(release: str = "") -> str:
    if release:
        return gzip.decompress((stored(release) / "service/copier.gz").read_bytes()).decode()
    others = {"state.sh", "snapshots.sh", "btrfs.sh", "zfs.sh"}
    parts = [SOURCES / "state.sh", *(SOURCES.parent / name for name in ("authorized_keys.sh", "key_exchange.sh", "library/disk.sh"))]
    parts += [part for part in sorted(SOURCES.rglob("*.sh")) if part.name not in others]
    return "".join(part.read_text() for part in parts) + 'main "$@"\n'


class Node:
    def __init__(self, top: Path, name: str, peers: list[str]) -> None:
        self.top, self.name, self.home = top, name, top / name
        self.folder, self.work = self.home / "srv/app", self.home / "srv/.hawiz-app"
        self.store, self.run = self.home / f"var/lib/hawiz-folders/{name}", self.home / f"run/hawiz-folders/{name}"
        for place in ("srv/app", "run", "var/lib", "root", "etc"):
            (self.home / place).mkdir(parents=True)
        (self.home / "run/name").write_text(name)
        self.settings = {"name": name, "node": name, "method": "rsync", "folders": "/srv/app", "keys": "", "units": ""}
        self.settings |= {"every": "60", "user": "root", "port": "22", "numeric": "true", "running": "test -e /run/app"}
        self.settings["peers"] = "\n".join(f"{peer} node-{peer}" for peer in peers)

    def install(self, release: str = "", **settings: str) -> None:
        self.settings |= settings
        (self.home / "etc/copier").write_text(program(release))
        (self.home / "etc/settings").write_text("".join(f"{k}={shlex.quote(v)}\n" for k, v in self.settings.items()))
        self.order("install")

    def start(self, *words: str, choice: str = "auto") -> subprocess.Popen[str]:
        environment = os.environ | {"PATH": f"{self.top}/bin:{os.environ['PATH']}", "HAWIZ_COPY_CHOICE": choice}
        command = [self.top / "enter", self.name, "sh", self.home / "etc/copier", *words]
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        return subprocess.Popen(command, env=environment, text=True, errors="replace", start_new_session=True, **pipes)

    def order(self, *words: str, fails: bool = False, says: str = "", choice: str = "auto") -> str:
        process = self.start(*words, choice=choice)
        said = process.communicate()[0]
        assert bool(process.returncode) == fails and says in said, f"{self.name}: {words}: {process.returncode}: {said}"
        return said

    def sh(self, script: str) -> str:
        return subprocess.run(["sh", "-ec", script], cwd=self.folder, check=True, stdout=subprocess.PIPE, text=True).stdout

    def activate(self, choice: str = "auto") -> None:
        self.order("take", choice=choice)
        (self.home / "run/app").touch()

    def stop(self) -> None:
        (self.home / "run/app").unlink()

    def hand_over(self, target: "Node") -> None:
        self.order("send", target.name)
        self.stop()
        self.order("hand-over", target.name)
        target.activate()

    def stand_in(self, name: str, script: str) -> None:
        """Runs `script` on this node before each call of that program. An empty one ends that."""
        (self.home / f"run/before-{name}").write_text(script)
        wrapper = f'#!/bin/sh\n[ ! -e /run/before-{name} ] || . /run/before-{name}\nexec {shutil.which(name)} "$@"\n'
        (self.top / "bin" / name).write_text(wrapper)
        (self.top / "bin" / name).chmod(0o755)

    def tree(self) -> dict[str, tuple[object, ...]]:
        """All that the service can see of its files."""
        found: dict[str, tuple[object, ...]] = {}
        first_names: dict[int, str] = {}
        for path in sorted([self.folder, *self.folder.rglob("*")]):
            name, about = str(path.relative_to(self.folder)), path.lstat()
            if stat.S_ISDIR(about.st_mode):
                found[name] = (about.st_mode, about.st_mtime_ns)
            else:
                content = os.readlink(path) if path.is_symlink() else hashlib.sha256(path.read_bytes()).hexdigest()
                found[name] = (about.st_mode, about.st_mtime_ns, about.st_nlink, first_names.setdefault(about.st_ino, name), content)
        return found

    def kept(self) -> set[str]:
        return {path.name for path in self.work.glob("kept-*/**/*") if path.is_file()}


def is_like(one: Node, other: Node) -> None:
    ours, theirs = one.tree(), other.tree()
    unlike = {name: (ours.get(name), theirs.get(name)) for name in ours | theirs if ours.get(name) != theirs.get(name)}
    assert not unlike, unlike


@contextmanager
def nodes(names: str = "ab", release: str = "") -> Iterator[list[Node]]:
    """The first one is active, with one file. The others have their first copy."""
    with tempfile.TemporaryDirectory(prefix="hawiz-copier-") as folder:
        top = Path(folder)
        (top / "bin").mkdir()
        for path, text in [(top / "enter", ENTER), (top / "bin/ssh", SSH)]:
            path.write_text(text)
            path.chmod(0o755)
        made = [Node(top, name, [peer for peer in names if peer != name]) for name in names]
        for node in made:
            node.install(release)
        made[0].sh("echo old >old")
        made[0].activate()
        for node in made[1:]:
            node.order("follow")
            made[0].order("send", node.name)
        yield made
