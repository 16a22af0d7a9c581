"""The commands that only read start few processes, and log in rarely.

Its argument: postgres|mariadb
"""

import sys

from tests.support.story import Story
from tests.system.drills.systems import PSQL, system

KIND = sys.argv[1]
PROCESSES = "cat /proc/sys/kernel/ns_last_pid"
SSH_LOGINS = "journalctl --sync; journalctl -o cat -u ssh | grep -c ^Accepted || :"
DATABASE_LOGINS = {
    "postgres": f"{PSQL} -c 'select sum(sessions) from pg_stat_database'",
    "mariadb": """mariadb -NBe "select variable_value from information_schema.global_status where variable_name = 'connections'" """,
}[KIND]
# Processes, SSH logins and database logins of all nodes together.
LIMITS = {
    "postgres": {"status": (470, 4, 5), "check failover": (1650, 4, 20)},
    "mariadb": {"status": (690, 4, 12), "check failover": (2000, 4, 44)},
}[KIND]


def count(hosts, command):
    def read(counter):
        return sum(int(hosts.on(node, counter)) for node in (hosts.active, hosts.standby))

    database, ssh, processes = read(DATABASE_LOGINS), read(SSH_LOGINS), read(PROCESSES)
    hosts.hawiz(*command.split())
    # The counter logs in to each server too.
    return read(PROCESSES) - processes, read(SSH_LOGINS) - ssh, read(DATABASE_LOGINS) - database - 2


def status_and_check_failover_stay_within_their_limits(hosts):
    for command, limits in LIMITS.items():
        # The watchers and the timers of the nodes add to some rounds.
        least = tuple(map(min, *(count(hosts, command) for _ in range(2))))
        print(KIND, command, least)
        assert all(map(int.__le__, least, limits)), f"{command}: {least}, and the limits are {limits}"


STORY = Story(system(KIND), [status_and_check_failover_stay_within_their_limits])
