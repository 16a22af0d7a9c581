"""What an operator waits for, beside another build: the setup, `status`, `check failover`, a failover's question, and a whole incident. As root.

usage: python3 -m tests.system.wizard.speed PLAYBOOK OTHER-HAWIZ ROUNDS [INCIDENTS]

Each build sets up a pair of its own. They take turns, so that a change in the speed of the machine affects both.
"""

import multiprocessing
import os
import re
import resource
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor

from tests.support.figures import print_table
from tests.support.story import HAWIZ
from tests.system.wizard.operator import agreement, start, wizard
from tests.system.wizard.sites import Site, before_hawiz

COMMANDS = ("status", "check failover")
CLIENT_INTERVAL = 0.2
INCIDENT_LIMIT = 240
Figures = dict[str, float]
# A process can be in the network of only one pair.
PROCESSES = multiprocessing.get_context("fork")
BOTH, ONE = PROCESSES.Barrier(2, timeout=900), PROCESSES.Lock()


def spent_on_nodes(hosts: Site) -> tuple[float, int]:
    """The CPU seconds of all processes of the nodes, with the children that have ended, and the sum of the last process ids."""
    ticks = processes = 0
    for node in hosts.kind.nodes:
        load, *rows = hosts.inside(node, "cat /proc/loadavg /proc/[0-9]*/stat 2>/dev/null")[1].splitlines()
        processes += int(load.split()[-1])
        ticks += sum(int(field) for row in rows for field in row.rpartition(") ")[2].split()[11:15])
    return ticks / os.sysconf("SC_CLK_TCK"), processes


def cost_of(hosts: Site, command: str) -> Figures:
    return cost_of_work(hosts, f"`{command}`", lambda: hosts.hawiz(*command.split()))


def cost_of_work(hosts: Site, title: str, work: Callable[[], object]) -> Figures:
    nodes, own = spent_on_nodes(hosts), resource.getrusage(resource.RUSAGE_CHILDREN)
    work()
    own_now = resource.getrusage(resource.RUSAGE_CHILDREN)
    # The shells and the server's backends end after hawiz.
    time.sleep(0.3)
    nodes_now = spent_on_nodes(hosts)
    seconds = sum(own_now[:2]) - sum(own[:2]) + nodes_now[0] - nodes[0]
    return {f"{title}, CPU s": seconds, f"{title}, processes on the nodes": nodes_now[1] - nodes[1]}


def time_to_question(hosts: Site) -> Figures:
    began = time.monotonic()
    screen = start(hosts, "failover", timeout="")
    assert screen.question(), screen.text()
    seconds = time.monotonic() - began
    screen.type("n\r")
    assert screen.question() is None, screen.text()
    return {"`failover`, s until its question": seconds}


def time_of_next_write(hosts: Site) -> float:
    """The requests overlap, so that none waits for the timeout of an earlier one."""
    requests: list[subprocess.Popen[bytes]] = []
    end = time.monotonic() + INCIDENT_LIMIT
    while all(request.poll() != 0 for request in requests):
        assert time.monotonic() < end, "the client gets no answer"
        command = ["timeout", "3", "sh", "-c", hosts.kind.request]
        requests.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        time.sleep(CLIENT_INTERVAL)
    written = time.monotonic()
    for request in requests:
        request.wait()
    return written


def incident(hosts: Site) -> Figures:
    """The active node loses its power. The operator takes the recommended choice, and agrees to each question."""
    lost = hosts.active
    hosts.power(lost, "off")
    with ThreadPoolExecutor() as pool:
        began = time.monotonic()
        # An operator has the default time limit.
        screen = start(hosts, timeout="")
        written = pool.submit(time_of_next_write, hosts)
        question, menu = screen.question(), time.monotonic()
        while question is not None and "Done and verified" not in screen.text():
            screen.type(agreement(question))
            question = screen.question()
        assert "Done and verified" in screen.text(), screen.text()
        screen.kill()
    hosts.has_moved()
    hosts.power(lost, "on")
    wizard(hosts)
    hosts.is_healthy()
    return {"incident, s until the menu": menu - began, "incident, s until the next write": written.result() - began}


def in_turn(measurement: Callable[..., Figures], *arguments: object) -> Figures:
    BOTH.wait()
    with ONE:
        return measurement(*arguments)


def measure(playbook: str, program: str, rounds: int, incidents: int) -> list[Figures]:
    try:
        with before_hawiz(playbook) as hosts:
            hosts.program = [program]
            # The lab copies every two seconds. With the default, a copy falls into few rounds.
            hosts.site.write_text(re.sub(r"(?m)^copy_every = .*\n", "", hosts.site.read_text()))
            costs = [cost_of_work(hosts, "the wizard's first setup and drill", lambda: wizard(hosts))]
            hosts.is_healthy()
            costs += [in_turn(cost_of, hosts, command) for _ in range(rounds) for command in COMMANDS]
            costs += [in_turn(cost_of, hosts, "setup all --yes")]
            costs += [in_turn(time_to_question, hosts) for _ in range(rounds)]
            costs += [in_turn(incident, hosts) for _ in range(incidents)]
            BOTH.wait()
            return costs
    finally:
        BOTH.abort()


if __name__ == "__main__":
    name, other, count, *more = sys.argv[1:]
    tables: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    builds = {"this build": HAWIZ, "the other build": os.path.abspath(other)}
    with ProcessPoolExecutor(2, PROCESSES) as pool:
        results = {build: pool.submit(measure, name, path, int(count), int(more[0]) if more else 0) for build, path in builds.items()}
    for build, result in results.items():
        for figures in result.result():
            for title, value in figures.items():
                tables[title][build].append(value)
    for title, rows in tables.items():
        print_table(f"{name}: {title}", rows)
