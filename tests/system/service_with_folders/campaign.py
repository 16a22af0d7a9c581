"""campaign rsync|btrfs|zfs RUNS [SEED]: failovers of the playbook `service` with random faults. As root."""

import collections
import random
import re
import signal
import sys
import time
from datetime import UTC, datetime

from tests.support.story import until, use_real_power_cuts
from tests.system.service_with_folders.pair import COPIER, FOLDER, NODES, Client, Pair, other, pair

PLANNED = ["no fault", "hawiz killed", "copy killed", "source loses power", "target loses power", "start fails"]
UNPLANNED = ["power cut", "cable pulled", "standby cut off first"]
# The notes of the kept database whose upload is kept too, or has reached the other node.
KEPT = f"""import os, sqlite3
for (n,) in sqlite3.connect("notes.db").execute("SELECT n FROM note"):
    if any(os.path.exists(f"{{top}}/uploads/{{n // 1000}}/{{n}}") for top in (".", "{FOLDER}")): print(n)"""


class Round:
    """One failover. The operator repeats `resume`, and rolls back or goes on unplanned if a node is gone."""

    def __init__(self, hosts: Pair, lot: random.Random, source: str) -> None:
        self.hosts, self.lot, self.source, self.target = hosts, lot, source, other(source)
        self.log = ""

    def hawiz(self, *words: str) -> int:
        code, said = self.hosts.attempt(*words)
        self.log += f"$ hawiz {' '.join(words)}\n{said}=> {code}\n"
        return code

    def planned(self, fault: str) -> None:
        hosts = self.hosts
        if fault == "start fails":
            hosts.on(self.target, "touch /run/broken")
            code = self.hawiz("failover", "--yes", "--rollback-after", "60s")
            hosts.on(self.target, "rm /run/broken")
            assert code == 9
            return
        process = hosts.start("failover", "--yes")
        assert process.stdout
        # The fault comes soon after the start of one of the changes.
        changes = self.lot.randrange(1, 9)
        while changes and (line := process.stdout.readline()):
            self.log += line
            changes -= " change: " in line
        time.sleep(self.lot.uniform(0, 0.3))
        if fault == "hawiz killed":
            process.kill()
        elif fault == "copy killed":
            hosts.inside(self.lot.choice(NODES), "pkill -9 -f '^(rsync|btrfs|zfs|sh /etc/hawiz/folders/notes/copier) '")
        elif fault != "no fault":
            hosts.power(self.source if fault.startswith("source") else self.target, "off")
        if fault == "target loses power":
            hosts.power(self.target, "on")
        elif fault == "source loses power":
            # hawiz would wait five minutes for its return, so the operator ends it.
            process.send_signal(signal.SIGINT)
            time.sleep(1)
            process.kill()
        self.log += process.stdout.read() + f"=> {process.wait()}\n"
        if process.returncode == 0:
            return
        if not hosts.is_on(self.source):
            self.unplanned()
        elif process.returncode != 4 or " change: " in self.log:
            self.finish()

    def finish(self) -> None:
        for _ in range(2):
            if self.hawiz("resume", "--yes") in (0, 8):
                return
        self.follow_status()

    def follow_status(self) -> None:
        self.hawiz("status")
        newest = re.search(r"if (web\d) has the newest data", self.log, re.IGNORECASE)
        if newest or self.hawiz("rollback", "--yes") != 9:
            assert self.hawiz("activate", "--on", self.target, "--yes") == 0

    def unplanned(self) -> None:
        answers = ("--yes", *self.hosts.fence_answer(self.source))
        failover = ("failover", "--from", self.source, "--unplanned", *answers)
        code = self.hawiz(*failover)
        if code == 5 and self.hawiz("resume", "--yes", "--attest", self.source) in (0, 8):
            return
        if code == 5:
            # The killed run cannot go on without its source.
            self.hawiz("unlock", self.target, "--reason", "its hawiz was killed")
            code = self.hawiz(*failover)
        if code not in (0, 8):
            # The planned failover had begun to activate the target.
            assert self.hawiz("resume", "--yes", "--attest", self.source) in (0, 8)

    def lose_source(self, fault: str) -> None:
        if fault == "standby cut off first":
            self.hosts.cable(self.target, "down")
            time.sleep(self.lot.uniform(2, 6))
        if fault == "cable pulled":
            self.hosts.cable(self.source, "down")
        else:
            self.hosts.power(self.source, "off")
        self.hosts.cable(self.target, "up")
        self.unplanned()
        self.hosts.cable(self.source, "up")

    def judge_loss(self, lost: dict[int, tuple[float, object]]) -> None:
        """Only writes after the stated time may be missing."""
        stated = re.findall(r"has the data of (\S+ \S+) UTC", self.log)
        assert stated or not lost, f"{len(lost)} writes are lost, and hawiz has stated no loss"
        limit = datetime.fromisoformat(stated[-1]).replace(tzinfo=UTC).timestamp() if stated else 0
        assert all(at >= limit and node == self.source for at, node in lost.values()), (
            f"more is lost than stated: {lost}"
        )

    def source_returns(self, lost: dict[int, tuple[float, object]]) -> None:
        hosts = self.hosts
        hosts.power(self.source, "on")
        hosts.on(self.source, f"{COPIER} timer")
        hosts.refuses(self.source, "systemctl start notes; systemctl is-active notes", "inactive")
        hosts.refuses(self.source, f"{COPIER} send {self.target}", "")
        # A source that has begun to hand over is a standby already. It keeps its files at the next copy.
        assert self.hawiz("settle", "--yes") == 0
        hosts.on(self.target, f"{COPIER} send {self.source}")
        if lost:
            kept = hosts.on(self.source, f"cd /srv/data/.hawiz-notes/kept-*; python3 -c '{KEPT}'")
            assert {str(n) for n in lost} <= set(kept.split()), "a lost note is not kept aside"


def play(hosts: Pair, client: Client, this: Round, fault: str) -> tuple[str, int]:
    hosts.on(this.source, "rm -rf /srv/data/.hawiz-notes/kept-*")
    time.sleep(this.lot.uniform(0, 2.5))
    (this.planned if fault in PLANNED else this.lose_source)(fault)
    if (
        hosts.inside(this.target, "systemctl -q is-active notes")[0]
        and hosts.inside(this.source, "pgrep -f notes.py$")[0]
    ):
        # The target lost its power after the run had ended.
        assert this.hawiz("activate", "--on", this.target, "--yes") == 0
    lost = client.missing()
    this.judge_loss(lost)
    if not hosts.is_on(this.source):
        this.source_returns(lost)
    assert not client.missing(), "writes have vanished after the failover"
    running = [node for node in NODES if hosts.inside(node, "systemctl -q is-active notes")[0] == 0]
    assert len(running) == 1, running
    if this.hawiz("status") != 0:
        this.hawiz("settle", "--yes")
        # After a long outage the standby is behind until the timer's first copy, which follows the run.
        until(lambda: hosts.inside(other(running[0]), f"{COPIER} arrivals")[0] == 0, "the timer copies")
        assert this.hawiz("status") == 0
    return running[0], len(lost)


def main(data: str, runs: int, seed: int) -> None:
    lot, counts = random.Random(seed), collections.Counter[str]()
    use_real_power_cuts()
    with pair(data, copy_every=2, has_nft=True) as hosts:
        hosts.on(NODES[0], f"cd {FOLDER}; mkdir old; for n in $(seq 200); do head -c 20000 /dev/urandom >old/$n; done")
        hosts.flush()
        hosts.adopt()
        client, active = Client(0.05), NODES[0]
        for n in range(1, runs + 1):
            fault, this = lot.choice(PLANNED + UNPLANNED), Round(hosts, lot, active)
            try:
                active, lost = play(hosts, client, this, fault)
            except AssertionError:
                print(f"{n}: {fault}: WRONG\n{this.log}")
                raise
            result = "returned" if active == this.source else "lost as stated" if lost else "moved, nothing lost"
            counts[result] += 1
            print(f"{n}: {fault}: {result}", flush=True)
    print(f"{data}: {runs} failovers: {dict(counts)}")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]) if len(sys.argv) > 3 else 1)
