"""outage rsync|btrfs|zfs FILES [ROUNDS]: the time without an acknowledged write in a planned failover. As root.

With rsync, hawiz takes turns with a script that runs the same stop, rsync, address and start commands. Both begin with a
copy ahead, and the script's connections from the control host are open before the stop.
"""

import subprocess
import sys
import time

from tests.support.figures import longest_gap, print_table
from tests.support.story import VIP
from tests.system.service_with_folders.pair import COPIER, FOLDER, NODES, Client, Pair, other, pair

FILL = """import os, sys
for n in range(int(sys.argv[1])):
    os.makedirs(f"old/{n // 500}", exist_ok=True)
    open(f"old/{n // 500}/{n}", "wb").write(os.urandom(20000))"""
SCRIPT = """
on() { host=$1; shift; ssh -F config -i key -o ControlMaster=auto -o ControlPersist=20 -o ControlPath=%h "root@$host" "$@"; }
copy="rsync -aHAXS --modify-window=-1 --delete -e 'ssh -i /root/key -o StrictHostKeyChecking=no' $folder/ $to:$folder/"
on "$to" :
on "$from" "$copy || [ \\$? = 24 ]"
on "$from" "systemctl stop plain"
on "$from" "ip addr del $vip/8 dev eth0"
on "$from" "$copy"
on "$to" "ip addr add $vip/8 dev eth0; arping -q -U -c 1 -I eth0 $vip >/dev/null 2>&1 &"
on "$to" "systemctl start plain"
"""


def outage(client: Client, began: float) -> float:
    client.wait_for_answer()
    gap = longest_gap((at for at, _ in client.acknowledged.copy().values()), began)
    assert not client.missing()
    return gap


def by_hawiz(hosts: Pair, client: Client, source: str) -> float:
    # The timer would have sent this one.
    hosts.on(source, f"{COPIER} send {other(source)}")
    began = time.time()
    hosts.hawiz("failover", "--yes")
    return outage(client, began)


def by_script(hosts: Pair, client: Client, source: str) -> float:
    address = {node: f"10.5.106.1{node[-1]}" for node in NODES}
    values = {"from": address[source], "to": address[other(source)], "folder": FOLDER, "vip": VIP, "PATH": "/usr/bin"}
    began = time.time()
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    subprocess.run(["sh", "-ec", SCRIPT], env=values, cwd=hosts.run / "station1", check=True, **quiet)
    return outage(client, began)


def main(data: str, files: int, rounds: int) -> None:
    with pair(data) as hosts:
        hosts.on(NODES[0], f"cd {FOLDER}; python3 -c '{FILL}' {files}")
        hosts.adopt()
        key = (hosts.run / "station1/key").read_text()
        for node in NODES:
            # The script's unit has no boot guard.
            hosts.on(
                node, f"umask 077; echo '{key}' >/root/key; cd /etc/systemd/system; cp notes.service plain.service"
            )
        client, own, plain = Client(0.01), list[float](), list[float]()
        for _ in range(rounds):
            own += [by_hawiz(hosts, client, source) for source in NODES]
            if data == "rsync":
                hosts.on(NODES[0], "systemctl stop notes; systemctl start plain")
                client.wait_for_answer()
                plain += [by_script(hosts, client, source) for source in NODES]
                hosts.on(NODES[0], "systemctl stop plain; systemctl start notes")
                client.wait_for_answer()
        print_table(f"s without an acknowledged write, {files:,} files", {"hawiz": own, "script": plain})


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]) if len(sys.argv) > 3 else 3)
