"""speed: a drill of PostgreSQL with 1 GB beside a plain copy and start. speed btrfs: snapshots of two sizes."""

import sys
import time
from collections.abc import Callable

from tests.support.figures import print_table
from tests.support.story import until
from tests.system.drills.systems import PSQL, system

PLAIN = """cp -a /var/lib/postgresql/15/main /var/tmp/plain; cd /var/tmp/plain; rm postmaster.pid
    printf "primary_conninfo = ''\nlisten_addresses = ''\nport = 5499\n" >>postgresql.auto.conf
    : >postgresql.conf; echo 'local all all peer' >pg_hba.conf
    for order in 'start -l log' promote 'stop -m immediate'; do
      runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl -s -w -t 600 -D . $order
    done
    cd /; rm -r /var/tmp/plain"""


def seconds(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def beside_a_plain_copy() -> None:
    with system("postgres") as hosts:
        fill = "create table bulk with (fillfactor = 10) as select repeat('x', 700) from generate_series(1, 131072)"
        hosts.on("db1", f'{PSQL} -c "{fill}" -c "vacuum bulk" -c checkpoint')
        until(lambda: hosts.attempt("drill", "--yes")[0] == 0, "the standby has the data")
        tools = (lambda: hosts.hawiz("drill", "--yes"), lambda: hosts.on("db2", PLAIN))
        drill, plain = map(list, zip(*[[seconds(tool) for tool in tools] for _ in range(3)]))
        print_table("s for PostgreSQL with 1 GB", {"hawiz drill": drill, "copy, start and promotion": plain})


def with_ten_times_the_data() -> None:
    times: dict[str, list[float]] = {}
    with system("service", "btrfs") as hosts:
        for name, megabytes in (("100 MB", 100), ("1 GB", 900)):
            hosts.on("web1", f"cd /srv/data/notes; head -c {megabytes}M /dev/zero | split -a 4 -b 200k - {megabytes}")
            hosts.on("web1", "/etc/hawiz/folders/notes/copier send web2")
            times[name] = [seconds(lambda: hosts.hawiz("drill", "--yes")) for _ in range(3)]
    print_table("s for a drill on btrfs", times)


with_ten_times_the_data() if sys.argv[1:] == ["btrfs"] else beside_a_plain_copy()
