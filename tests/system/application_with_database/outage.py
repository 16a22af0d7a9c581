"""outage album|mediawiki|wordpress [MOVES]: the time without an acknowledged upload in a planned failover. As root.

With PostgreSQL, hawiz and a script with the same commands take turns on the same hosts, there and back. Both begin with a copy
ahead, and the script's connections are open before the stop. It checks nothing and records nothing.
"""

import json
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.figures import print_table
from tests.support.story import VIP, until
from tests.system.application_with_database.stack import NODES, Stack, other, stack

SCRIPT = """
on() { host=$1; shift; ssh -F config -i key -o ControlMaster=auto -o ControlPersist=20 -o ControlPath=%h "root@$host" "$@"; }
copy="rsync -aHAXS --modify-window=-1 --delete -e 'ssh -i /root/key -o StrictHostKeyChecking=no' $folder/ $to:$folder/"
sql="cd /; runuser -u postgres -- psql -XAtqc"
on "$to" :
on "$from" "$copy || [ \\$? = 24 ]; $sql checkpoint"
on "$from" "systemctl stop $unit"
on "$from" "ip addr del $vip/8 dev eth0"
on "$from" "$copy"
on "$from" "systemctl stop $server"
on "$to" "$sql 'select pg_promote()'" >/dev/null
on "$to" "ip addr add $vip/8 dev eth0; arping -q -U -c 1 -I eth0 $vip >/dev/null 2>&1 &"
on "$to" "systemctl start $unit"
on "$from" "runuser -u postgres -- touch $data/standby.signal
  echo \\"primary_conninfo = 'host=$to user=replicator password=''se same'''\\" >>$data/postgresql.auto.conf
  echo \\"primary_slot_name = ''\\" >>$data/postgresql.auto.conf; systemctl start $server"
"""


def by_hawiz(hosts: Stack, source: str) -> tuple[float, float]:
    """The time that the client has seen, and the one that hawiz has stated."""
    began = time.time()
    said = hosts.hawiz("failover", "--yes", "--output", "json")
    end = json.loads([line for line in said.splitlines() if line.startswith("{")][-1])
    gap = hosts.client.longest_gap(began)
    assert not hosts.missing(other(source))
    return gap, end["event"]["service"]["down_ms"] / 1000


def by_script(hosts: Stack, source: str) -> float:
    version = hosts.on(source, "ls /etc/postgresql")
    values = {"from": f"10.5.106.1{source[-1]}", "to": f"10.5.106.1{other(source)[-1]}", "vip": VIP, "PATH": "/usr/bin"}
    values |= {"folder": hosts.application.folder, "unit": hosts.application.unit}
    values |= {"server": f"postgresql@{version}-main", "data": f"/var/lib/postgresql/{version}/main"}
    began, quiet = time.time(), {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    subprocess.run(["sh", "-ec", SCRIPT], env=values, cwd=hosts.station, check=True, **quiet)
    gap = hosts.client.longest_gap(began)
    until(lambda: hosts.inside(source, "ps ax | grep -q 'walreceiver streamin[g]'")[0] == 0, "the standby follows")
    assert not hosts.missing(other(source))
    return gap


@contextmanager
def without_guards(hosts: Stack) -> Iterator[None]:
    key = (hosts.station / "key").read_text()
    units = "$(cd /etc/systemd/system; ls -d hawiz-*.timer hawiz-address-*.service 2>/dev/null)"
    drop_ins = "find /etc/systemd/system /usr/local/lib/systemd/system -path '*.d/*-hawiz-*' 2>/dev/null"
    for node in NODES:
        hosts.on(node, f"umask 077; echo '{key}' >/root/key; systemctl stop {units}")
        hosts.on(node, f'for file in $({drop_ins}); do mv "$file" "$file.off"; done; systemctl daemon-reload')
    yield
    for node in NODES:
        hosts.on(node, f'for file in $({drop_ins}); do mv "$file" "${{file%.off}}"; done; systemctl daemon-reload')
        hosts.on(node, f"systemctl start {units}")


def measure(hosts: Stack, moves: int) -> None:
    hosts.client.pause = 0.01
    own, stated, plain = list[float](), list[float](), list[float]()
    there_and_back = (hosts.active(), other(hosts.active()))
    for _ in range(moves // 2):
        errors = len(hosts.client.errors)
        for source in there_and_back:
            for times, seconds in zip((own, stated), by_hawiz(hosts, source), strict=True):
                times.append(seconds)
        assert not hosts.client.errors[errors:], hosts.client.errors
        if hosts.application.world == "postgres":
            with without_guards(hosts):
                plain += [by_script(hosts, source) for source in there_and_back]
    print_table("s without an acknowledged upload", {"hawiz": own, "the time that hawiz stated": stated, "script": plain})


if __name__ == "__main__":
    with stack(sys.argv[1]) as booted:
        measure(booted, int(sys.argv[2]) if len(sys.argv) > 2 else 20)
