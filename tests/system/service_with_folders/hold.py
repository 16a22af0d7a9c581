"""New connections wait during a planned failover of `service`. As root."""

import http.client
import itertools
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from tests.support.story import VIP, Story, until
from tests.system.service_with_folders.pair import NODES, Pair, install, other, pair, request

A, B = NODES
HOLD = "/run/hawiz-notes.hold"
NUMBERS = itertools.count(1)


def write(port):
    """Returns the node that has answered and the time of waiting, or the error."""
    began = time.monotonic()
    try:
        return request("POST", f"/{next(NUMBERS)}", 60, port), time.monotonic() - began
    except (OSError, ValueError, http.client.HTTPException) as error:
        return error, 0


@contextmanager
def clients(port=8080, pause=0.1) -> Iterator[list]:
    """Each request has a connection of its own, and does not wait for the others. The list is filled at the end."""
    results, requests, has_ended = [], [], threading.Event()

    def send():
        while not has_ended.wait(pause):
            requests.append(pool.submit(write, port))

    with ThreadPoolExecutor(2000) as pool:
        sender = pool.submit(send)
        try:
            yield results
        finally:
            has_ended.set()
            sender.result()
    results += [it.result() for it in requests]


def active(hosts: Pair) -> str:
    if not any(map(hosts.runs, NODES)):
        hosts.adopt()
    return A if hosts.runs(A) else B


def leaves_nothing(hosts: Pair) -> None:
    for node in NODES:
        assert "hawiz" not in hosts.on(node, f"test ! -e {HOLD}; nft list tables")


def moves_without_a_failure(hosts: Pair, port: int = 8080) -> None:
    with clients(port) as results:
        for _ in NODES:
            hosts.hawiz("failover", "--yes", says="done and verified")
    assert {answer for answer, _ in results} == set(NODES)
    leaves_nothing(hosts)


def no_request_fails(hosts: Pair) -> None:
    active(hosts)
    moves_without_a_failure(hosts)


def a_request_in_progress_is_answered(hosts: Pair) -> None:
    active(hosts)
    run, answers = hosts.start("failover", "--yes"), []
    while run.poll() is None:
        connection = http.client.HTTPConnection(VIP, 8080, timeout=60)
        connection.connect()
        time.sleep(0.4)
        connection.request("POST", f"/{next(NUMBERS)}")
        answers.append(connection.getresponse().read())
        connection.close()
    assert run.wait() == 0 and len(set(answers)) == 2, run.communicate()[0]


def the_clients_also_wait_for_a_service_that_listens_late(hosts: Pair) -> None:
    active(hosts)
    late = "[Service]\\nType=simple\\nNotifyAccess=all\\nExecStart=\\nExecStart=/bin/sh -c 'sleep 2; exec python3 /usr/local/bin/notes.py'\\n"
    for node in NODES:
        hosts.on(node, f'printf "{late}" >/etc/systemd/system/notes.service.d/late.conf; systemctl daemon-reload')
    moves_without_a_failure(hosts)
    for node in NODES:
        hosts.on(node, "rm /etc/systemd/system/notes.service.d/late.conf; systemctl daemon-reload")


def the_kernel_ends_the_hold_of_a_killed_run(hosts: Pair) -> None:
    source = active(hosts)
    # The run stops in the wait for open requests.
    hosts.on(source, f"printf '#!/bin/sh\\n[ ! -e {HOLD} ] || {{ touch /run/waits; sleep 5; }}\\nexec /bin/ss \"$@\"\\n' >/usr/local/bin/ss")
    hosts.on(source, "chmod +x /usr/local/bin/ss")
    run = hosts.start("failover", "--yes")
    until(lambda: hosts.inside(source, "nft list tables | grep hawiz && rm /run/waits")[0] == 0, "the hold has begun")
    run.kill()
    run.communicate()
    hosts.on(source, "rm /usr/local/bin/ss")
    try:
        request("GET", "/", 0.5)
        raise AssertionError("the client was not held")
    except TimeoutError:
        pass
    for node in NODES:
        hosts.on(node, f"curl -fs -m 5 -o /dev/null http://{VIP}:8080/")
    until(lambda: write(8080)[0] == source, "the source serves again")
    hosts.hawiz("rollback", "--yes", code=9)
    leaves_nothing(hosts)
    hosts.hawiz("status")


def a_failing_or_missing_nft_stops_no_failover(hosts: Pair) -> None:
    source = active(hosts)
    hosts.on(source, "mv /usr/sbin/nft /root/")
    hosts.on(other(source), "mv /usr/sbin/nft /root/; ln -s /bin/false /usr/sbin/nft")
    hosts.hawiz("setup", source, "--yes", says="apt install nftables")
    said = hosts.hawiz("failover", "--yes", says="done and verified")
    assert f"{other(source)} cannot hold new connections" in said, said
    for node in NODES:
        hosts.on(node, "mv /root/nft /usr/sbin/nft")
    leaves_nothing(hosts)


def a_published_port_is_held_beside_firewalld(hosts: Pair) -> None:
    active(hosts)
    install(hosts.run, "firewalld")
    rule = "fib daddr type local tcp dport 81 redirect to :8080"
    chains = "; ".join(f"chain to_{hook} {{ type nat hook {hook} priority -100; {rule}; }}" for hook in ("prerouting", "output"))
    for node in NODES:
        hosts.on(node, f"systemctl start firewalld; firewall-cmd -q --add-port=81/tcp --add-port=8080/tcp; nft 'table ip docker {{ {chains}; }}'")
    before = [hosts.on(node, "nft -s list ruleset") for node in NODES]
    hosts.set_input("port", "81")
    moves_without_a_failure(hosts, 81)
    assert [hosts.on(node, "nft -s list ruleset") for node in NODES] == before


@contextmanager
def with_nft() -> Iterator[Pair]:
    install("-", "firewalld")
    with pair("rsync", has_nft=True) as hosts:
        yield hosts


STORY = Story(
    with_nft(),
    [
        no_request_fails,
        a_request_in_progress_is_answered,
        the_clients_also_wait_for_a_service_that_listens_late,
        the_kernel_ends_the_hold_of_a_killed_run,
        a_failing_or_missing_nft_stops_no_failover,
        a_published_port_is_held_beside_firewalld,
    ],
)
