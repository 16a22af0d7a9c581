"""How much the flushes of hawiz lengthen the outage of a planned failover. As root.

usage: python3 -m tests.system.platforms.flushes service|postgres ROUNDS

Each round fails over there and back twice: with the real `sync` on the nodes, and with one that does nothing.
"""

import itertools
import os
import random
import socket
import statistics
import struct
import sys
import threading
import time

from tests.support.figures import print_table
from tests.support.story import VIP, until, use_real_power_cuts
from tests.system.wizard.sites import Site, site

LOGIN = b"\0\3\0\0user\0xcatadm\0database\0xcatdb\0\0"
INSERT = b"insert into app values (1)\0"
# The port, a request that writes, and a part of its acknowledgement. A client program would need more time than the flushes.
WRITES = {
    "service": (8080, lambda: b"POST /%d HTTP/1.0\r\n\r\n" % (time.time_ns() // 1000), b" 200 "),
    "postgres": (5432, lambda: struct.pack(f"!I{len(LOGIN)}scI", len(LOGIN) + 4, LOGIN, b"Q", len(INSERT) + 4) + INSERT, b"INSERT 0 1"),
}


def writes(playbook: str) -> bool:
    port, request, acknowledgement = WRITES[playbook]
    try:
        # The kernel would repeat an unanswered SYN only after a second.
        with socket.create_connection((VIP, port), 0.01) as server:
            server.settimeout(0.2)
            server.sendall(request())
            answer = b""
            while acknowledgement not in answer and (more := server.recv(4096)):
                answer += more
            return acknowledgement in answer
    except OSError:
        return False


def outage(hosts: Site) -> float:
    acknowledged: list[float] = []
    is_over = threading.Event()

    def write() -> None:
        while not is_over.wait(0.02):
            if writes(hosts.kind.world):
                acknowledged.append(time.monotonic())

    threading.Thread(target=write, daemon=True).start()
    until(lambda: acknowledged, "the client writes")
    hosts.hawiz("failover", "--yes", says="done and verified")
    ended = time.monotonic()
    until(lambda: acknowledged[-1] > ended, "the client writes again")
    is_over.set()
    return max(later - earlier for earlier, later in itertools.pairwise(acknowledged))


def there_and_back(hosts: Site, is_real: bool) -> float:
    for node in hosts.kind.nodes:
        hosts.on(node, "umount /bin/sync || :" if is_real else "mount --bind /bin/true /bin/sync")
    # No turn pays for the one before it.
    hosts.flush()
    return statistics.mean(outage(hosts) for _ in hosts.kind.nodes)


def main(playbook: str, rounds: int) -> None:
    use_real_power_cuts()
    times: dict[bool, list[float]] = {True: [], False: []}
    loads = []
    with site(playbook) as hosts:
        if playbook == "service":
            hosts.set_input("copy_every", "3600")
            hosts.hawiz("setup", "all", "--yes")
        for number in range(rounds):
            for is_real in (True, False) if number % 2 else (False, True):
                times[is_real].append(there_and_back(hosts, is_real))
            loads.append(os.getloadavg()[0])
            print(f"{number + 1}: {times[True][-1]:.3f} s with flushes, {times[False][-1]:.3f} s without", flush=True)
    more = [100 * (real / none - 1) for real, none in zip(times[True], times[False], strict=True)]
    bounds = statistics.quantiles((statistics.median(random.choices(more, k=rounds)) for _ in range(4000)), n=40)
    print_table("s without an acknowledged write", {"with flushes": times[True], "without": times[False]})
    print(f"median difference in a round: {statistics.median(more):+.1f} % (95 %: {bounds[0]:+.1f} to {bounds[-1]:+.1f})")
    print(f"mean load: {statistics.mean(loads):.1f}")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2])) if len(sys.argv) == 3 else sys.exit(__doc__)
