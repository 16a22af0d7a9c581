"""The events of a year at random, with a client that writes and an observer of the address and the service.

usage: python3 -m tests.system.maintenance.year service|postgres EVENTS [SEED]
"""

import random
import re
import subprocess
import sys
import threading
import time
from pathlib import Path

from tests.support.story import HAWIZ, VIP, booted, until, use_real_power_cuts
from tests.system.upgrades.pairs import KINDS, Pair

KIND, EVENTS = sys.argv[1], int(sys.argv[2])
UNIT = {"service": "notes.service", "postgres": "postgresql@15-main.service"}[KIND]
IS_ACTIVE = {
    "service": "systemctl -q is-active notes",
    "postgres": "cd /; runuser -u postgres -- psql -XAtc 'select pg_is_in_recovery()' | grep -qx f",
}[KIND]
# What `uninstall` says that it leaves.
NAMED = {"service": ["/notes.service"], "postgres": ["/pg_hba.conf", "/.pgpass"]}
# A shutdown sends SIGSTOP to a command that has entered the host, and nsenter then stops for good.
entering = threading.Lock()


def boot(hosts: Pair, nodes: list[str], is_clean: bool) -> None:
    for node in nodes:
        if is_clean:
            init = Path("/proc", (hosts.run / node / "init").read_text().split()[0])
            with entering:
                hosts.inside(node, "systemctl poweroff")
                until(lambda init=init: not init.exists(), f"{node} is off")
            # A container does not unmount its disk.
            hosts.flush()
        hosts.power(node, "off")
    for node in nodes:
        hosts.power(node, "on")


def upgrade(hosts: Pair, node: str) -> None:
    hosts.on(node, f"systemctl stop {UNIT}; deb-systemd-invoke start {UNIT}")


def fail_over(hosts: Pair) -> None:
    hosts.hawiz("failover", "--yes")
    hosts.has_moved()


def replace_lost_node(hosts: Pair) -> None:
    lost = hosts.active
    hosts.power(lost, "off")
    hosts.hawiz("failover", "--from", lost, "--unplanned", "--yes", *hosts.fence_answer(lost))
    hosts.has_moved()
    hosts.power(lost, "on")
    hosts.hawiz("settle", "--yes", *hosts.answers("rejoin/rewind-target", lost))
    # The failover has announced that loss.
    hosts.missing()


def remove_and_add_standby(hosts: Pair) -> None:
    site = hosts.site.read_text()
    hosts.hawiz("uninstall", hosts.standby, "--yes")
    hosts.site.write_text('peers = "none"\n' + "\n[".join(part for part in site.split("\n[") if hosts.standby not in part))
    hosts.hawiz("setup", "all", "--finish", "--yes")
    hosts.site.write_text(site)
    hosts.hawiz("setup", "all", "--finish", "--yes")


KINDS_OF_EVENTS = {
    "reboot of the active node": lambda hosts: boot(hosts, [hosts.active], True),
    "reboot of the standby": lambda hosts: boot(hosts, [hosts.standby], True),
    "reboot of both": lambda hosts: boot(hosts, [hosts.active, hosts.standby], True),
    "short power cut": lambda hosts: boot(hosts, [hosts.active], False),
    "upgrade of the active node": lambda hosts: upgrade(hosts, hosts.active),
    "upgrade of the standby": lambda hosts: upgrade(hosts, hosts.standby),
    "planned failover": fail_over,
    "lost node": replace_lost_node,
    "change of nodes": remove_and_add_standby,
}


def observe(hosts: Pair, violations: list[str]) -> None:
    """Asks the first node again after the second, so that a failover in between does not count."""

    def has_address(node: str) -> bool:
        command = ["ip", "-n", f"hzlab-{hosts.run.name}-{node}", "-o", "addr", "show", "up"]
        return f" {VIP}/" in subprocess.run(command, capture_output=True, text=True, check=False).stdout

    def has_service(node: str) -> bool:
        with entering:
            return hosts.inside(node, IS_ACTIVE)[0] == 0

    first, second = hosts.kind.nodes
    while True:
        for what, has in (("the address", has_address), ("the service", has_service)):
            if has(first) and has(second) and has(first):
                violations.append(f"both nodes have {what}")
        time.sleep(0.2)


def files(hosts: Pair) -> set[str]:
    """Those of the system on both nodes, with their checksums. The service's data and the logs change by themselves."""
    places = "/etc /root /home /usr/local /opt /var/spool /var/tmp /var/lib /srv"
    skipped = " ".join(f"-path '{path}' -prune -o" for path in ("/var/lib/postgresql/15/main", "/srv/data/notes", "/var/lib/systemd", "/var/tmp/systemd-*"))
    script = f"find {places} {skipped} -type f -exec cksum {{}} + -o -printf '%y %l %p\\n' 2>/dev/null || :"
    return {f"{node}: {line}" for node in hosts.kind.nodes for line in hosts.on(node, script).splitlines()}


def leave(hosts: Pair, before: set[str]) -> None:
    said = hosts.hawiz("uninstall", "--yes")
    print(said)
    hosts.await_writes()
    changed = sorted({f"{line.split()[0]} {line.split()[-1]}" for line in files(hosts) ^ before})
    print("Files that differ from those before the setup:", *changed, sep="\n  ")
    named = NAMED[KIND] + [path.removesuffix("/kept-") for path in re.findall(r"(/\S+)\*", said)]
    unnamed = [line for line in changed if not any(path in line for path in named)]
    assert not unnamed, unnamed


def main(seed: int) -> None:
    chance, violations = random.Random(seed), []
    delays: dict[str, list[float]] = {}
    print(f"seed {seed}")
    use_real_power_cuts()
    with booted(KINDS[KIND].world) as run:
        hosts = Pair(run, KIND, HAWIZ)
        if KIND == "postgres":
            hosts.power("db3", "off")
        before = files(hosts)
        hosts.set_up_with_the_release()
        threading.Thread(target=hosts.write_for_ever, daemon=True).start()
        threading.Thread(target=observe, args=(hosts, violations), daemon=True).start()
        for number in range(EVENTS):
            name = chance.choice(list(KINDS_OF_EVENTS))
            print(f"{number + 1}: {name}", flush=True)
            hosts.await_writes()
            KINDS_OF_EVENTS[name](hosts)
            ended = time.time()
            hosts.await_writes()
            delays.setdefault(name, []).append(min(at for at in hosts.acknowledged.copy().values() if at > ended) - ended)
            assert not hosts.missing() and not violations, f"after {name}: {violations}"
            until(lambda: hosts.attempt("status")[0] == 0, f"the pair is healthy after {name}")
        print("| event | count | longest time from its end to the next write |")
        for name, times in delays.items():
            print(f"| {name} | {len(times)} | {max(times):.1f} s |")
        leave(hosts, before)


if __name__ == "__main__":
    main(int(sys.argv[3]) if len(sys.argv) > 3 else random.randrange(1 << 30))
