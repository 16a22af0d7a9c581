"""Compares the time without an acknowledged write of two builds of hawiz. They take turns, each on new clusters without options."""

import argparse
import os
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from itertools import pairwise
from pathlib import Path

from campaign import APART, DATABASES, build
from cluster import Cluster, Writer
from hosts import VIP, wait_for
from trial import Trial


def write_fast(cluster: Cluster, acknowledged: list[float]) -> None:
    write: Writer | None = None
    for number in range(1, 1 << 30):
        try:
            if not write:
                # A driver would repeat an unanswered SYN only after a second.
                socket.create_connection((VIP, int(cluster.inputs["port"])), 0.02).close()
                write = cluster.connect(VIP, "app")
            write(number)
            acknowledged.append(time.monotonic())
        except (*cluster.errors, OSError):
            write = None
        time.sleep(0.005)


def measure(database: str, folder: Path, failovers: int) -> None:
    cluster = build(database, [], "", folder)
    trial = Trial(database, cluster, folder)
    first, second = cluster.hosts
    trial.adopt()
    acknowledged: list[float] = []
    threading.Thread(target=write_fast, args=(cluster, acknowledged), daemon=True).start()
    for turn in range(failovers):
        acknowledged.clear()
        wait_for("the application writes", lambda: len(acknowledged) > 50)
        trial.must(second, "failover", "--to", (second, first)[turn % 2].name)
        count = len(acknowledged)
        wait_for("the application writes again", lambda count=count: len(acknowledged) > count)
        print(f"outage: {max(later - earlier for earlier, later in pairwise(list(acknowledged)))}", flush=True)


def outages(hawiz: str) -> list[float]:
    with tempfile.TemporaryDirectory() as folder:
        command = [*APART, sys.executable, "-B", *sys.argv, "--inside", folder]
        env = os.environ | {"HAWIZ_UNDER_TEST": hawiz}
        done = subprocess.run(command, env=env, input="", capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{hawiz}:\n{done.stdout[-3000:]}{done.stderr}")
    return [float(seconds) for seconds in re.findall(r"^outage: (.*)", done.stdout, re.MULTILINE)]


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/system/generated_clusters/run outage", description=__doc__)
    parser.add_argument("database", choices=DATABASES)
    parser.add_argument("other", type=os.path.abspath, help="the other build")
    parser.add_argument("--rounds", type=int, default=3, help="clusters for each build")
    parser.add_argument("--failovers", type=int, default=6, help="planned failovers of each cluster")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.inside:
        measure(args.database, args.inside, args.failovers)
        os._exit(0)
    other: list[float] = []
    this: list[float] = []
    for _ in range(args.rounds):
        other += outages(args.other)
        this += outages(os.environ["HAWIZ_UNDER_TEST"])
    cells = [f"{statistics.median(times):.2f} ({min(times):.2f}–{max(times):.2f})" for times in (other, this)]
    print("| | failovers of each | other build, s | this build, s | ratio |\n|---|---|---|---|---|")
    ratio = statistics.median(this) / statistics.median(other)
    print(f"| `{args.database}` | {len(this)} | {' | '.join(cells)} | {ratio:.2f} |")


if __name__ == "__main__":
    main()
