"""The application writes through the virtual IP. A probe for each host tries to write there directly."""

import itertools
import threading
import time

from cluster import Cluster, Writer
from hosts import VIP, wait_for


class Load:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.counter = itertools.count(1)
        # Number and address of each acknowledged write, and when it was acknowledged.
        self.acknowledged: list[tuple[int, str, float]] = []
        self.last_error: dict[str, str] = {}
        self.is_running = True
        self.is_writing: dict[str, bool] = {}

    def start(self, address: str) -> None:
        threading.Thread(target=self.write_on, args=(address,), daemon=True).start()

    def write_on(self, address: str) -> None:
        user, pause = ("app", 0.02) if address == VIP else ("probe", 0.2)
        write: Writer | None = None
        while True:
            self.is_writing[address] = True
            try:
                if self.is_running:
                    write = write or self.cluster.connect(address, user)
                    number = next(self.counter)
                    write(number)
                    self.acknowledged.append((number, address, time.monotonic()))
            except self.cluster.errors as error:
                write, self.last_error[address] = None, str(error)
            self.is_writing[address] = False
            time.sleep(pause if write else 0.25)

    def writable_since(self, moment: float) -> set[str]:
        return {address for _, address, at in self.acknowledged if at > moment}

    def pause(self) -> None:
        self.is_running = False
        wait_for("each write gets an answer", lambda: not any(self.is_writing.values()))

    def go_on(self) -> None:
        self.is_running = True
