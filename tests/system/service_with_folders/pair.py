"""Two booted hosts of the lab's world `service`, a client that writes all the time, and hawiz."""

import http.client
import json
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path

from tests.support.story import LAB, VIP, Hosts, booted, until

NODES = ("web1", "web2")
FOLDER = "/srv/data/notes"
COPIER = "/etc/hawiz/folders/notes/copier"


def other(node: str) -> str:
    return NODES[node == NODES[0]]


def install(run: Path | str, package: str) -> None:
    """With `-` for the run, it only downloads. That is not possible in the network of the hosts."""
    subprocess.run([LAB / "worlds/service/packages", run, package], check=True)


def request(method: str, path: str, timeout: float, port: int = 8080) -> object:
    connection = http.client.HTTPConnection(VIP, port, timeout=timeout)
    try:
        connection.request(method, path)
        return json.loads(connection.getresponse().read())
    finally:
        connection.close()


class Pair(Hosts):
    def __init__(self, run: Path, data: str) -> None:
        super().__init__(run)
        self.data = data
        self.set_input("data", f'"{data}"')

    @cached_property
    def client(self) -> "Client":
        return Client(0.1)

    def power(self, node: str, how: str) -> None:
        super().power(node, how)
        if how == "on":
            until(lambda: self.inside(node, f"test -d {FOLDER}/uploads")[0] == 0, f"{node} has its folder")

    def runs(self, node: str) -> bool:
        return self.inside(node, "systemctl -q is-active notes")[0] == 0

    def adopt(self) -> None:
        """The service runs on the first node, as it did before hawiz came."""
        self.on(NODES[0], f"systemctl enable -q --now notes; ip addr add {VIP}/8 dev eth0")
        request("POST", "/0", 5)
        self.hawiz("setup", *NODES, "--yes")
        if self.data != "shared":
            self.hawiz("run", "rejoin", "--on", NODES[1], "--yes")

    def begin_on(self, node: str) -> "Client":
        """The state in which a case begins: this node is active, and the client writes."""
        if not any(map(self.runs, NODES)):
            self.adopt()
        if not self.runs(node):
            self.hawiz("failover", "--yes")
        return self.client


class Client(threading.Thread):
    """Keeps the time and the node of each acknowledged write."""

    def __init__(self, pause: float) -> None:
        super().__init__(daemon=True)
        self.pause = pause
        self.acknowledged: dict[int, tuple[float, object]] = {}
        self.start()

    def run(self) -> None:
        for n in range(1, 1 << 60):
            try:
                node = request("POST", f"/{n}", 0.25)
                self.acknowledged[n] = (time.time(), node)
            except (OSError, ValueError, http.client.HTTPException):
                pass
            time.sleep(self.pause)

    def wait_for_answer(self) -> None:
        count = len(self.acknowledged)
        until(lambda: len(self.acknowledged) > count + 1, "the client gets an answer")

    def missing(self) -> dict[int, tuple[float, object]]:
        """The acknowledged writes that the service lacks now. They are reported once."""
        self.wait_for_answer()
        expected = self.acknowledged.copy()
        found = request("GET", "/", 60)
        assert isinstance(found, dict) and found["health"] == "ok" and not found["broken"], f"damaged: {found}"[:500]
        return {n: self.acknowledged.pop(n) for n in expected.keys() - set(found["rows"])}


@contextmanager
def pair(data: str, copy_every: int = 86400, has_nft: bool = False) -> Iterator[Pair]:
    """By default the timer makes no copy, so that a case can send them itself."""
    if has_nft:
        install("-", "nftables")
    with booted("service", data) as run:
        if has_nft:
            install(run, "nftables")
        hosts = Pair(run, data)
        hosts.set_input("copy_every", str(copy_every))
        yield hosts
