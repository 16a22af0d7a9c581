"""Two booted hosts with an application from Debian's packages, and a client on the second host."""

import calendar
import json
import re
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.story import LAB, Hosts, booted, until, use_real_power_cuts
from tests.system.service_with_folders.pair import NODES

A, B = NODES
# A host asks no name server.
NAMES = "printf '127.0.0.1 localhost\\n10.5.106.11 web1\\n10.5.106.12 web2\\n' >/etc/hosts; echo nameserver 127.0.0.9 >/etc/resolv.conf"


class Site(Hosts):
    def both(self, script: str) -> None:
        for node in NODES:
            self.on(node, script)

    def set_inputs(self, inputs: dict[str, object]) -> None:
        for name, value in ({"name": "app", "copy_every": 3} | inputs).items():
            self.set_input(name, json.dumps(value))

    def protect(self) -> None:
        self.flush()
        self.hawiz("setup", A, B, "--yes")
        self.hawiz("activate", "--on", A, "--yes")
        self.hawiz("run", "rejoin", "--on", B, "--yes")

    def lose(self, node: str) -> float:
        """Cuts the power, fails over, and returns the time of the data as hawiz has stated it."""
        self.power(node, "off")
        said = self.hawiz("failover", "--from", node, "--unplanned", "--yes", *self.fence_answer(node), says="done and verified")
        stated = re.search(r"has the data of (\S+ \S+) UTC", said)
        assert stated, said
        return calendar.timegm(time.strptime(stated[1], "%Y-%m-%d %H:%M:%S"))


class Client(threading.Thread):
    def __init__(self, hosts: Site, write: str, read: str) -> None:
        super().__init__(daemon=True)
        self.hosts, self.write, self.read = hosts, write, read
        self.acknowledged: dict[int, float] = {}
        self.highest, self.last_error, self.is_on = 0, "", True
        self.start()

    def run(self) -> None:
        while self.is_on:
            self.highest += 1
            code, said = self.hosts.inside(B, f"set -- {self.highest}; {self.write}")
            if code == 0:
                self.acknowledged[self.highest] = time.time()
            else:
                self.last_error = said
            time.sleep(0.2)

    def await_writes(self) -> None:
        count, end = len(self.acknowledged), time.monotonic() + 90
        until(lambda: len(self.acknowledged) > count + 2 or time.monotonic() > end, "the client gets an answer")
        assert len(self.acknowledged) > count + 2, self.last_error

    def finds_once(self, before: float) -> bool:
        """Whether each write that was acknowledged before this time is there once. A queue may take some seconds."""
        self.await_writes()
        due = [number for number, at in self.acknowledged.copy().items() if at < before]
        for _ in range(6):
            found = Counter(map(int, self.hosts.on(B, f"set -- {self.highest}; {self.read}").split()))
            if not (wrong := {number: found[number] for number in due if found[number] != 1}):
                return bool(due)
            time.sleep(2)
        print(f"missing or double, of {len(due)}: {wrong}")
        return False


@contextmanager
def site(packages: str = "", before: str = ":", data: str = "rsync") -> Iterator[Site]:
    """`before` runs on both hosts before they get the packages."""
    install = LAB / "worlds/service/packages"
    if packages:
        # The network of the hosts has no way out.
        subprocess.run([install, "-", *packages.split()], check=True)
    use_real_power_cuts()
    with booted("service", data) as run:
        hosts = Site(run)
        hosts.both(f"{NAMES}\n{before}")
        if packages:
            subprocess.run([install, run, *packages.split()], check=True)
        yield hosts
