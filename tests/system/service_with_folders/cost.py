"""cost FILES...: what one copy of the timer costs beside `rsync -aAXH --delete`. As root, on an idle machine.

The CPU time is that of the whole machine, so it has both nodes and their sshd. Each copy opens a new connection.
"""

import os
import sys
from pathlib import Path

from tests.support.figures import print_table
from tests.system.service_with_folders.pair import COPIER, FOLDER, NODES, Pair, pair

A, B = NODES
FILL = """import os, sys
for n in range(int(sys.argv[1])):
    os.makedirs(f"old/{n // 500}", exist_ok=True)
    if not os.path.exists(f"old/{n // 500}/{n}"): open(f"old/{n // 500}/{n}", "wb").write(os.urandom(500))"""
TIMER = f"rm -f /run/hawiz-folders/notes/pause /run/hawiz-folders/notes/timer.*; {COPIER} timer"
RSYNC = f"rsync -aAXH --delete -e 'ssh -i /root/key -o StrictHostKeyChecking=no' {FOLDER}/ 10.5.106.12:/srv/data/plain/"
SQL = f"""python3 -c 'import sqlite3, sys; sqlite3.connect("{FOLDER}/large.db").executescript(sys.argv[1])'"""


def cpu_seconds() -> float:
    user, nice, system, _idle, _waiting, interrupts, soft = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + interrupts + soft) / os.sysconf("SC_CLK_TCK")


def written_bytes() -> int:
    """What all disks of the machine have got."""
    os.sync()
    disks = [disk for disk in Path("/sys/block").iterdir() if (disk / "device").exists()]
    return sum(int((disk / "stat").read_text().split()[6]) * 512 for disk in disks)


def cpu_of(hosts: Pair, script: str) -> float:
    os.sync()
    before = cpu_seconds()
    hosts.on(A, script)
    return cpu_seconds() - before


def main(sizes: list[int]) -> None:
    with pair("rsync") as hosts:
        hosts.adopt()
        hosts.on(A, f"umask 077; echo '{(hosts.run / 'station1/key').read_text()}' >/root/key")
        hosts.on(A, f'{SQL} "CREATE TABLE t (b); INSERT INTO t VALUES (randomblob(100000000))"; {TIMER}')
        before = written_bytes()
        hosts.on(A, f'{SQL} "INSERT INTO t VALUES (1)"; {TIMER}')
        print(f"one new row in an SQLite file of 100 MB: {(written_bytes() - before) / 1e6:.0f} MB written", flush=True)
        for files in sizes:
            hosts.on(A, f"cd {FOLDER}; rm -f large.db; python3 -c '{FILL}' {files}; {TIMER}; {RSYNC}")
            rounds = [(cpu_of(hosts, TIMER), cpu_of(hosts, RSYNC)) for _ in range(5)]
            own, plain = map(list, zip(*rounds, strict=True))
            print_table(f"s of CPU time, {files:,} files without a change", {"hawiz": own, "rsync": plain})


main([int(size) for size in sys.argv[1:]])
