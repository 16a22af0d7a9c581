"""Makes a test of each case of a story.

A story has a process of its own, because it enters the network of its hosts, changes its environment, and leaves clients
running. Its standard input is a socket, from which it reads the names of cases. It answers with a line after its set-up
and after each case: an empty one, or the reason for a skip. A failure ends the process.

Invariant: a failure hides no later case. That one gets a new set-up.
"""

import os
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from pathlib import Path
from typing import NoReturn

import pytest

from tests.support.needs import require_lab
from tests.support.player import load
from tests.support.story import HAWIZ, ROOT

Command = Sequence[str | Path]

# Each search has another one.
SEED = int(os.environ.get("HAWIZ_SEED", "1"))
PYTHON = (sys.executable, "-B", "-u", "-m")
# Another test may boot hosts in this process, which changes both. Downloads need the first network.
# OpenSSH's default key exchange would take a tenth of the processor time. Benchmarks and trials by hand keep it.
ENVIRONMENT = os.environ | {"HAWIZ_UNDER_TEST": HAWIZ, "HAWIZ_LAB_KEX": "curve25519-sha256"}
NETWORK = f"/proc/{os.getpid()}/fd/{os.open('/proc/self/ns/net', os.O_RDONLY)}"


@contextmanager
def started(command: Command, stdin: int = subprocess.DEVNULL) -> Iterator[subprocess.Popen[bytes]]:
    """Its output is that of the current test. It is ended if the test stops waiting for it."""
    if not os.path.samefile(NETWORK, "/proc/thread-self/ns/net"):
        command = ["nsenter", f"--net={NETWORK}", *command]
    options = {"cwd": ROOT, "env": ENVIRONMENT, "stderr": subprocess.STDOUT, "start_new_session": True}
    with subprocess.Popen(command, stdin=stdin, stdout=1, **options) as process:
        try:
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGTERM)
                try:
                    process.wait(60)
                except subprocess.TimeoutExpired:
                    os.killpg(process.pid, signal.SIGKILL)


def fail(what: str) -> NoReturn:
    pytest.fail(what, pytrace=False)


def run(*command: str | Path) -> None:
    """Runs a test that is a program."""
    with started(command) as process:
        if process.wait():
            fail(f"exit code {process.returncode}: {' '.join(map(str, command))}")


def campaign(world: str, line: str) -> None:
    """`line` is a module below `tests/system` that boots hosts of this world, and its arguments."""
    require_lab(world)
    run(*PYTHON, *f"tests.system.{line}".split())


class Script:
    """A story with its arguments. `command` is entered for each set-up, and may skip the test."""

    def __init__(self, names: Sequence[str], command: Callable[[], AbstractContextManager[Command]]) -> None:
        assert names, "the story has no cases"
        self.names, self.command = names, command
        self.process: subprocess.Popen[bytes] | None = None
        self.resources = ExitStack()
        self.has_failed_set_up = False

    def play(self, case: str) -> None:
        if self.has_failed_set_up:
            fail("the set-up has failed for an earlier case")
        try:
            if not self.process:
                self.set_up()
            self.channel.sendall(f"{case}\n".encode())
            skipped = self.answer(case)
        except BaseException:
            self.abandon()
            raise
        if skipped:
            pytest.skip(skipped)

    def play_apart(self, case: str) -> None:
        """For a case that may leave anything behind."""
        try:
            self.play(case)
        finally:
            self.tear_down()

    def set_up(self) -> None:
        command = self.resources.enter_context(self.command())
        self.channel, theirs = map(self.resources.enter_context, socket.socketpair())
        self.process = self.resources.enter_context(started(command, theirs.fileno()))
        self.has_failed_set_up = True
        self.answer("the set-up")
        self.has_failed_set_up = False

    def answer(self, what: str) -> str:
        assert self.process
        line = b""
        while not line.endswith(b"\n"):
            # Its servers inherit the socket, so that does not tell when the story has ended.
            if select.select([self.channel], [], [], 0.1)[0]:
                line += self.channel.recv(4096)
            elif self.process.poll() is not None:
                fail(f"{what} has ended the story, with exit code {self.process.returncode}")
        return line.decode().strip()

    def tear_down(self) -> None:
        if not self.process:
            return
        try:
            self.channel.shutdown(socket.SHUT_WR)
            if code := self.process.wait():
                fail(f"the clean-up has failed, with exit code {code}")
        finally:
            self.abandon()

    def abandon(self) -> None:
        self.process = None
        self.resources.close()


def in_python(world: str | None, line: str) -> Script:
    """`line` is a module below `tests/system` that has a `STORY`, and its arguments."""
    words = f"tests.system.{line}".split()

    def command() -> AbstractContextManager[Command]:
        if world:
            require_lab(world)
        return nullcontext([*PYTHON, "tests.support.player", *words])

    return Script([case.__name__ for case in load(*words).cases], command)


def in_shell(files: Sequence[Path], command_in: Callable[[Path], Command]) -> Script:
    """`files` have its cases. `command_in` gets a new folder for each set-up."""

    @contextmanager
    def command() -> Iterator[Command]:
        # A server's socket needs a short path.
        with tempfile.TemporaryDirectory(prefix="hawiz-") as folder:
            try:
                yield command_in(Path(folder))
            finally:
                # Only a router has one.
                if (log := Path(folder, "log")).is_file():
                    print(log.read_text(errors="replace")[-8000:])

    text = "".join(file.read_text() for file in files)
    return Script(re.findall(r"^case_(\w+)\(\)", text, re.MULTILINE), command)


def cases(scripts: Script | dict[str, Script]) -> pytest.MarkDecorator:
    """Gives a test the parameters `script` and `case`. The keys of several scripts begin the ids of their cases."""
    variants = scripts if isinstance(scripts, dict) else {"": scripts}
    each = [
        pytest.param(script, name, id=f"{variant}-{name}" if variant else name)
        for variant, script in variants.items()
        for name in script.names
    ]
    return pytest.mark.parametrize(("script", "case"), each)
