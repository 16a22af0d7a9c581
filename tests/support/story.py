"""What the stories in Python share: their cases, hawiz, and booted hosts. `story.sh` is the same for shell."""

import ctypes
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Generic, TypeVar

# The clients of `tests/requirements.txt` are beside pytest.
sys.path.append(os.environ.get("HAWIZ_PYTEST", ""))

ROOT = Path(__file__).resolve().parents[2]
LAB = ROOT / "tests/lab"
HAWIZ = os.environ.get("HAWIZ_UNDER_TEST", str(ROOT / "target/debug/hawiz"))
VIP = "10.5.106.7"
# The world `replicated` has no package that does this.
INITIALIZE_MYSQL = "install -d -o mysql -g mysql /run/mysqld /var/lib/mysql; mysqld --initialize-insecure; systemctl -q enable --now mysql"
CLONE_NEWNET = 0x40000000
# The exit code of `up` if there is no room for more hosts now.
NO_ROOM = 75

SetUp = TypeVar("SetUp")


@dataclass(frozen=True)
class Story(Generic[SetUp]):
    """Cases that share a set-up. A case must pass as the first one, and after any of those before it."""

    set_up: AbstractContextManager[SetUp]
    cases: Sequence[Callable[[SetUp], None]]


def until(condition: Callable[[], object], what: str) -> None:
    end = time.monotonic() + 240
    while not condition():
        assert time.monotonic() < end, f"never: {what}"
        time.sleep(0.05)


def result(process: subprocess.Popen[str]) -> tuple[int, str]:
    assert process.stdout
    said = process.stdout.read()
    return process.wait(), said


def read_until(process: subprocess.Popen[str], text: str) -> None:
    assert process.stdout
    said = ""
    for line in process.stdout:
        if text in line:
            return
        said += line
    raise AssertionError(f"no {text!r}:\n{said}")


class ControlHost:
    """A folder in which an operator runs a build of hawiz."""

    def __init__(self, site: Path, environment: dict[str, str], program: Sequence[str] = (HAWIZ,)) -> None:
        self.site, self.station, self.program = site, site.parent, program
        self.environment = {"HAWIZ_TIMEOUT": "60", "HAWIZ_SSH_CONFIG": str(self.station / "config"), **environment}

    def start(self, *words: str) -> subprocess.Popen[str]:
        command = [*self.program, "--site", str(self.site), "--state-dir", str(self.station / "state"), *words]
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        environment = os.environ | self.environment
        return subprocess.Popen(command, env=environment, cwd=self.station, text=True, errors="replace", **pipes)

    def attempt(self, *words: str) -> tuple[int, str]:
        return result(self.start(*words))

    def hawiz(self, *words: str, code: int = 0, says: str = "") -> str:
        ended, said = self.attempt(*words)
        assert ended == code and says in " ".join(said.split()), f"{words}: wanted {code} {says!r}, got {ended}\n{said}"
        return said

    def status(self) -> dict[str, object]:
        return json.loads(self.attempt("status", "--output", "json")[1])

    def answers(self, gate: str, word: str) -> tuple[str, str]:
        """The flag that answers a gate at which an operator types a word."""
        (self.station / "answers.toml").write_text(f'[gates]\n"{gate}" = "{word}"\n')
        return "--answers", "answers.toml"

    def fence_answer(self, node: str) -> tuple[str, str]:
        return self.answers("fence/cut-the-power", node)

    def set_input(self, name: str, value: str) -> None:
        lines = [line for line in self.site.read_text().splitlines() if not line.startswith(f"{name} ")]
        lines.insert(lines.index("[inputs]") + 1, f"{name} = {value}")
        self.site.write_text("\n".join(lines) + "\n")


class Hosts(ControlHost):
    """The hosts of one run of the lab, and its first control host, which reaches them by SSH."""

    def __init__(self, run: Path, environment: dict[str, str] | None = None) -> None:
        super().__init__(run / "station1/ssh.toml", environment or {})
        self.run = run

    def inside(self, node: str, script: str) -> tuple[int, str]:
        ended = self.enter(node, script)
        return ended.returncode, (ended.stdout + ended.stderr).strip()

    def on(self, node: str, script: str) -> str:
        code, said = self.inside(node, script)
        assert code == 0, f"{node}: {script}: {said}"
        return said

    def refuses(self, node: str, script: str, says: str) -> None:
        code, said = self.inside(node, script)
        assert code != 0 and says in said, f"{node}: {script}: wanted {says!r}, got {code}: {said}"

    def enter(self, node: str, script: str) -> subprocess.CompletedProcess[str]:
        command = [str(self.run / "enter"), node, "sh", "-ec", script]
        options = {"stdin": subprocess.DEVNULL, "capture_output": True, "text": True, "errors": "replace"}
        return subprocess.run(command, check=False, **options)

    def flush(self) -> None:
        """What the test itself has written must outlive a power cut."""
        subprocess.run([LAB / "disk", self.run, "all", "flush"], check=True)

    def power(self, node: str, how: str) -> None:
        subprocess.run([LAB / "power", self.run, node, how], check=True)

    def is_on(self, node: str) -> bool:
        return self.inside(node, ":")[0] == 0

    def cable(self, node: str, how: str) -> None:
        subprocess.run(["ip", "link", "set", f"to-{node}", how], check=True)

    def received(self, node: str) -> int:
        """The bytes that have arrived at the node's interface."""
        return int(self.on(node, "grep eth0: /proc/net/dev | awk '{ print $2 }'"))


def use_real_power_cuts() -> None:
    """The hosts that boot from now on lose unflushed data with the power."""
    os.environ.setdefault("HAWIZ_LAB_FS", "ext4")


@contextmanager
def booted(world: str, data: str = "rsync", nodes: Sequence[str] = ()) -> Iterator[Path]:
    """Boots the hosts of a world, or some of them, and moves this process into their network. Yields the folder of the run."""
    # On a busy machine a host takes long to end. No story lets the fence device hang.
    os.environ["HAWIZ_LAB_FENCE_DEADLINE"] = "2m"
    environment = {**os.environ, "HAWIZ_LAB_WORLD": world, "HAWIZ_LAB_DATA": data, "HAWIZ_LAB_NODES": " ".join(nodes)}
    if system := environment.get("HAWIZ_LAB_SYSTEM"):
        subprocess.run([LAB / ("el-9/prepare" if system == "el-9" else "prepare")], env=environment, check=True)
    command = [LAB / "up", str(os.getpid())]
    while (up := subprocess.run(command, env=environment, stdout=subprocess.PIPE, check=False)).returncode == NO_ROOM:
        time.sleep(1)
    up.check_returncode()
    run = Path(up.stdout.decode().strip())
    try:
        subprocess.run([LAB / "stations", run], check=True)
        if world == "service":
            subprocess.run([LAB / "worlds/service/storage", run, data], check=True)
        Hosts(run).flush()
        with open(f"/run/netns/hzlab-{run.name}-wire") as wire:
            assert ctypes.CDLL(None).setns(wire.fileno(), CLONE_NEWNET) == 0
        yield run
    finally:
        subprocess.run([LAB / "down", run], check=True)
