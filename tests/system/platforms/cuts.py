"""A power cut that loses unflushed data, right after a step has changed a node. Then only the wizard is used. As root.

usage: python3 -m tests.system.platforms.cuts [service|postgres|mariadb|mysql|valkey]... [ext4|xfs]... [setup|clone|failover]... [STEP]... [continue]

What is not named is played with each value. STEP is a part of a name that this program prints; `end` is a cut of the
first active node after the whole run, or of the copied one. `continue` leaves out the cuts that have passed before. HAWIZ_LABS is the number of
pairs at a time. The screens are in target/cuts.
"""

import itertools
import os
import re
import signal
import subprocess
import sys
import traceback
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import redirect_stdout
from dataclasses import dataclass, field
from pathlib import Path

from tests.support.story import ROOT
from tests.system.wizard.operator import follow, start
from tests.system.wizard.sites import Site, before_hawiz

PLAYBOOKS = ("service", "postgres", "mariadb", "mysql", "valkey")
FILE_SYSTEMS = ("ext4", "xfs")
COMMANDS = {"setup": ("setup", "all"), "clone": ("run", "clone"), "failover": ("failover",)}
# With the gate of the copy.
WITH_CLONE = dict.fromkeys(("postgres", "mariadb"), "clone/copy-the-primary-to-target") | {"mysql": "clone/copy"}
CHANGED = re.compile(r" - .* on \S+ \((\S+)@(\w+)(\S*)\).*\[Done\]$")
END = "end"
DRILL = "> Test the failover"


def use_the_wizard(hosts: Site, has_standby: bool) -> None:
    """The operator leaves before the drill, because a real failover follows."""
    for _ in range(3):
        screen = start(hosts)
        text = follow(screen, lambda question: "how was it settled" in " ".join(question.split()) or DRILL in question)
        screen.kill()
        assert "name cannot be read" not in text and not (has_standby and "$ hawiz run clone" in text)
        if DRILL in text or screen.code == 0:
            break
    else:
        raise AssertionError("it needs a person")
    hosts.find_roles()
    hosts.is_healthy()


@dataclass
class Series:
    """The cuts of one procedure. Each run is cut after its first change that has no result yet."""

    playbook: str
    file_system: str
    procedure: str
    wanted: list[str]
    continues: bool
    passed: dict[str, bool] = field(default_factory=dict)
    step: str = ""

    def file(self, ending: str) -> Path:
        return ROOT / f"target/cuts/{self.playbook}-{self.file_system}-{self.procedure}.{ending}"

    def is_due(self, step: str) -> bool:
        return step not in self.passed and (not self.wanted or any(step == END if part == END else part in step for part in self.wanted))

    def await_change(self, hosts: Site, run: subprocess.Popen[str]) -> str | None:
        """Returns the changed node, or None if the run has ended."""
        assert run.stdout
        seen: Counter[str] = Counter()
        for line in run.stdout:
            print(line, end="")
            if change := CHANGED.search(line.rstrip()):
                step = f"{change[1]}@{'active' if change[2] == hosts.active else 'standby'}{change[3]}"
                seen[step] += 1
                step += f"#{seen[step]}" * (seen[step] > 1)
                if self.is_due(step):
                    run.send_signal(signal.SIGSTOP)
                    self.step = step
                    return change[2]
        assert run.wait() == 0
        return None

    def cut(self, hosts: Site) -> bool:
        """Returns whether the run had a change to cut."""
        is_set_up, is_copy = self.procedure != "setup", self.procedure == "clone"
        written = hosts.write() if is_set_up else 0
        if self.playbook == "valkey" and is_set_up:
            # As the package's `save` does within an hour. A snapshot from before the last two failovers cannot be compared.
            for node in hosts.kind.nodes:
                hosts.on(node, "REDISCLI_AUTH='se same' redis-cli save")
        more = ("--on", hosts.standby, *hosts.answers(WITH_CLONE[self.playbook], hosts.standby)) if is_copy else ()
        run = hosts.start(*COMMANDS[self.procedure], *more, "--yes")
        if not (node := self.await_change(hosts, run)):
            if not self.is_due(END):
                return False
            self.step, node = END, hosts.standby if is_copy else hosts.active
        hosts.power(node, "off")
        assert not all(map(hosts.is_on, hosts.kind.nodes))
        # The operator does not wait for a node that is off.
        run.kill()
        run.wait()
        print(f"== cut of {node} after {self.step}")
        hosts.power(node, "on")
        use_the_wizard(hosts, has_standby=is_set_up and not is_copy)
        # Both nodes must be whole.
        written = self.check_writes(hosts, written)
        dump = {"mariadb": "mariadb-dump", "mysql": "mysqldump"}.get(self.playbook)
        for node in hosts.kind.nodes if dump else ():
            hosts.on(node, f"{dump} --all-databases >/dev/null")
        hosts.hawiz("failover", "--yes", says="done and verified")
        hosts.has_moved()
        self.check_writes(hosts, written)
        has_cut_a_change = self.step != END
        self.record(True)
        return has_cut_a_change

    @staticmethod
    def check_writes(hosts: Site, before: int) -> int:
        """The client has written once more since then."""
        now = hosts.writes()
        assert now > before, "an acknowledged write is lost"
        return now

    def record(self, has_passed: bool) -> None:
        self.passed[self.step] = has_passed
        print(self.playbook, self.file_system, self.procedure, f"{self.step}:", "passed" if has_passed else "FAILED", file=sys.stderr)
        self.file("passed").write_text("\n".join(step for step, has_passed in self.passed.items() if has_passed))
        self.step = ""

    def play_on_a_new_pair(self) -> bool:
        """Returns whether another pair is needed. The first failover of a pair may have more changes than later ones."""
        with before_hawiz(self.playbook) as hosts:
            # With the lab's two seconds, the timer would take a third of the CPU time.
            if self.playbook == "service":
                hosts.set_input("copy_every", "10")
            if self.procedure == "setup":
                return self.cut(hosts)
            use_the_wizard(hosts, has_standby=False)
            if not self.cut(hosts):
                return False
            while self.cut(hosts):
                pass
            return True

    def play(self) -> list[bool]:
        os.environ["HAWIZ_LAB_FS"] = self.file_system
        log = self.file("log")
        if self.continues and self.file("passed").exists():
            self.passed = dict.fromkeys(self.file("passed").read_text().splitlines(), True)
        log.parent.mkdir(parents=True, exist_ok=True)
        with log.open("a" if self.continues else "w", buffering=1) as screens, redirect_stdout(screens):
            while True:
                try:
                    if not self.play_on_a_new_pair():
                        return list(self.passed.values())
                except (AssertionError, subprocess.CalledProcessError):
                    traceback.print_exc(file=screens)
                    has_cut = bool(self.step)
                    self.step = self.step or f"a run without a cut (see {log})"
                    self.record(False)
                    if not has_cut:
                        return list(self.passed.values())


def main(words: list[str]) -> int:
    if any(word.startswith("-") for word in words):
        print(__doc__)
        return 2
    kinds = (PLAYBOOKS, FILE_SYSTEMS, tuple(COMMANDS))
    steps = [word for word in words if not any(word in kind for kind in (*kinds, ["continue"]))]
    cells = itertools.product(*([name for name in kind if name in words] or kind for kind in kinds))
    cells = [cell for cell in cells if cell[2] != "clone" or cell[0] in WITH_CLONE]
    with ProcessPoolExecutor(int(os.environ.get("HAWIZ_LABS", "2"))) as pool:
        results = list(itertools.chain.from_iterable(pool.map(Series.play, [Series(*cell, steps, "continue" in words) for cell in cells])))
    print(f"{sum(results)} of {len(results)} cuts passed")
    return int(not results or not all(results))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
