"""The playbooks `postgres`, `mariadb` and `valkey` with real servers: the stories of `tests/scripts/databases`.

Three servers run in a folder, each in a network of its own, as a user who is not root.
"""

import os
from glob import glob
from pathlib import Path

import pytest

from tests.support.cases import Command, Script, cases, in_shell
from tests.support.needs import require_namespaces, require_programs
from tests.support.story import HAWIZ, ROOT

SCRIPTS = ROOT / "tests/scripts/databases"
# A network and a user that is not root, but may make networks there.
APART = "unshare --user --map-user=1000 --map-group=1000 --keep-caps --net"
SERVERS = {"postgres": "postgres", "mariadb": "mariadbd", "valkey": "valkey-server or redis-server"}
ROUTERS = {"haproxy": "haproxy", "pgbouncer": "pgbouncer", "dns": "named", "commands": "ip"}
# The other cases of `postgres.sh` run with a virtual IP only.
CASES_WITH_ROUTER = [
    "a_standby_whose_replay_is_frozen_refuses_the_failover",
    "a_primary_without_a_database_that_takes_writes_gives_no_service",
    "a_planned_failover_loses_no_acknowledged_write",
    "a_synchronous_primary_is_lost_and_comes_back_as_a_standby",
]

pytestmark = pytest.mark.sees_all_processes


def story(name: str, *routes: str) -> Script:
    """`routes`: how its client finds the primary, if not by a virtual IP."""
    database, file = name.partition("-")[0], SCRIPTS / f"{name}.sh"

    def command(folder: Path) -> Command:
        other_version = os.environ.get(f"HAWIZ_{database.upper()}", "")
        folders = [other_version, "/usr/libexec", *glob("/usr/lib/postgresql/*/bin"), *glob("/usr/*/bin")]
        require_programs("ip", SERVERS[database], *(ROUTERS[route] for route in routes), folders=folders)
        require_namespaces(f"{APART} ip link add x type bridge")
        playbook = ROOT / f"playbooks/{database}.toml"
        return [*APART.split(), "sh", file, HAWIZ, playbook, folder, routes[0] if routes else "vip"]

    return in_shell([SCRIPTS / "replicated.sh", file] if name == database and not routes else [file], command)


@cases({database: story(database) for database in SERVERS})
def test_three_servers(script: Script, case: str) -> None:
    script.play(case)


@cases({database: story(f"{database}-adopted") for database in SERVERS})
def test_servers_set_up_by_hand(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases({f"postgres-{route}": Script(CASES_WITH_ROUTER, story("postgres", route).command) for route in ROUTERS})
def test_lost_primary_with_a_route(script: Script, case: str) -> None:
    script.play(case)


@cases(story("postgres-routes", *ROUTERS))
def test_clients_of_postgres(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(story("mariadb-routes", "haproxy"))
def test_clients_of_mariadb(script: Script, case: str) -> None:
    script.play(case)


@cases(story("valkey-routes", "dns"))
def test_clients_of_valkey(script: Script, case: str) -> None:
    script.play(case)
