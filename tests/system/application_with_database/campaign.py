"""campaign album|mediawiki|wordpress RUNS [SEED]: planned failovers with a random fault. As root.

After each one, only the commands of `status` are typed, from a random control host. The rules:
- no two nodes have the application or a primary at one time;
- the application is never started on a node without the primary;
- `status` never ends with 0 while the systems are apart;
- at most two commands that start a run restore the uploads;
- no acknowledged upload is lost, unless a node has lost its power.
"""

import itertools
import random
import shlex
import signal
import sys
import time
from collections import Counter

from tests.support.story import ControlHost, result
from tests.system.application_with_database.stack import NODES, Stack, other, stack

FAULTS = ["kill"] * 5 + ["terminate", "application fails", "copy fails", "cable", "target loses power"]
# The faults take turns at the changes of a failover, which has about so many.
CHANGES = 14
IS_PRIMARY = {
    "postgres": "cd /; runuser -u postgres -- psql -XAtc 'select pg_is_in_recovery()' | grep -qx f",
    "mariadb": "mariadb -Ne 'select @@read_only' | grep -qxE '0|OFF'",
}


def having(hosts: Stack, script: str) -> list[str]:
    return [node for node in NODES if hosts.inside(node, script)[0] == 0]


def watch_starts(hosts: Stack) -> None:
    """The unit notes each start without the primary, and fails while /run/broken exists."""
    note = f"{IS_PRIMARY[hosts.application.world]} || date >>/root/early; test ! -e /run/broken"
    folder = f"/etc/systemd/system/{hosts.application.unit}.service.d"
    for node in NODES:
        hosts.on(node, f"cat >/root/before <<'END'\n{note}\nEND\n: >/root/early; mkdir -p {folder}")
        hosts.on(node, f"printf '[Service]\\nExecStartPre=+/bin/sh /root/before\\n' >{folder}/campaign.conf; systemctl daemon-reload")
    hosts.flush()


def judge(hosts: Stack, status: dict[str, object]) -> bool:
    """Returns whether one node has all."""
    primaries = having(hosts, IS_PRIMARY[hosts.application.world])
    servers = having(hosts, f"systemctl -q is-active {hosts.application.unit}")
    assert len(primaries) < 2 and len(servers) < 2, f"two writers: {primaries} {servers}"
    assert not having(hosts, "test -s /root/early"), "the application was started before its database"
    is_whole = bool(servers) and servers == primaries
    assert is_whole or status["state"] != "ok", status
    return is_whole and status["service"] == "yes"


def disturb(hosts: Stack, target: str, fault: str, change: int, delay: float) -> None:
    if fault == "application fails":
        hosts.on(target, ": >/run/broken")
    process = hosts.start("failover", "--yes")
    assert process.stdout
    changes = (line for line in process.stdout if ": change: " in line)
    during = [*itertools.islice(changes, change + 1)][-1].split("INFO - ")[1].split(", attempt")[0]
    time.sleep(delay)
    if fault in ("kill", "terminate"):
        process.send_signal(signal.SIGKILL if fault == "kill" else signal.SIGTERM)
    elif fault == "copy fails":
        hosts.on(target, "mount --bind /bin/false /usr/bin/rsync")
    elif fault == "cable":
        hosts.cable(target, "down")
        time.sleep(3)
        hosts.cable(target, "up")
    elif fault == "target loses power":
        hosts.power(target, "off")
        hosts.power(target, "on")
    print(f"{fault} at `{during}`: exit {result(process)[0]}", flush=True)
    hosts.on(target, "rm -f /run/broken; ! mountpoint -q /usr/bin/rsync || umount -l /usr/bin/rsync")


def follow_advice(hosts: Stack, operator: ControlHost) -> int:
    """Until all is healthy. Returns the number of runs that were needed for the uploads."""
    typed, failed, needed = list[str](), set[str](), None
    while True:
        status = operator.status()
        if judge(hosts, status) and needed is None:
            needed = sum(" unlock " not in said.split("\n")[0] for said in typed)
        if status["state"] == "ok":
            return needed or 0
        assert isinstance(status["next"], list) and len(typed) < 8, "\n".join(typed[-2:])
        commands = [shlex.split(step["command"])[1:] for step in status["next"]]
        # Like the wizard, it does not repeat what has failed.
        commands = [words for words in commands if failed.isdisjoint(words)] or commands
        words = next((words for words in commands if "resume" in words), commands[0])
        while words[0].startswith("--"):
            words = words[2:]
        code, _, said = hosts.converse(*words, operator=operator)
        typed.append(f"$ hawiz {' '.join(words)} \n{said}\nexit {code}")
        failed |= {words[0]} if code not in (0, 9) else set()
        print(f"  {' '.join(words)}: exit {code}", flush=True)


def play_rounds(hosts: Stack, runs: int, seed: int) -> None:
    watch_starts(hosts)
    second = ControlHost(hosts.run / "station2/ssh.toml", hosts.environment | {"HAWIZ_SSH_CONFIG": str(hosts.run / "station2/config")})
    second.site.write_text(hosts.site.read_text().replace("station1", "station2"))
    active, counts = hosts.active(), Counter[tuple[str, int]]()
    for n in range(seed, seed + runs):
        chance = random.Random(n)
        fault = chance.choice(FAULTS)
        print(f"== seed {n}", flush=True)
        disturb(hosts, other(active), fault, n % CHANGES, chance.uniform(0, 0.2))
        needed = follow_advice(hosts, chance.choice([hosts, second]))
        # A rollback that was stuck is still open on the control host that began it.
        follow_advice(hosts, hosts)
        active = hosts.active()
        missing = hosts.missing(active)
        assert needed <= 2 and (not missing or fault == "target loses power"), f"{needed} commands; lost: {missing}"
        counts[fault, needed] += 1
    print("fault and commands:", dict(sorted(counts.items())))


if __name__ == "__main__":
    with stack(sys.argv[1]) as booted:
        play_rounds(booted, int(sys.argv[2]), int(sys.argv[3]) if len(sys.argv) > 3 else 0)
