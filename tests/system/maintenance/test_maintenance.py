"""The days between two failovers: `setup all`, upgrades of packages, reboots, `uninstall`."""


import pytest

from tests.support.cases import SEED, Script, campaign, cases, in_python
from tests.support.needs import require_programs

DATABASES = ["postgres", "mariadb", "valkey"]
HOW_TOS = {
    "postgres": ["postgres-digitalocean", "postgres-ubuntu", "postgres-server-world", "postgres-tecmint"],
    "mariadb": ["mariadb-manual", "mariadb-one-account", "mariadb-digitalocean", "mariadb-server-world", "mariadb-socket-activation"],
    "valkey": ["redis-digitalocean", "redis-manual"],
}


def test_guide_is_followed() -> None:
    campaign("service", "maintenance.guide")


def test_readme_is_followed() -> None:
    campaign("xcat", "maintenance.readme")


@cases(in_python("service", "maintenance.service"))
def test_days_of_a_service(script: Script, case: str) -> None:
    script.play(case)


@cases({kind: in_python(kind, f"maintenance.databases {kind}") for kind in DATABASES})
def test_days_of_a_database(script: Script, case: str) -> None:
    script.play(case)


@cases({kind: in_python(kind, f"maintenance.accounts {kind}") for kind in ("postgres", "mariadb")})
def test_accounts_and_logs_of_a_database(script: Script, case: str) -> None:
    script.play(case)


@cases({kind: in_python(kind, f"maintenance.counts {kind}") for kind in ("postgres", "mariadb")})
def test_counts_of_a_database(script: Script, case: str) -> None:
    script.play(case)


@cases(in_python("xcat", "maintenance.xcat"))
def test_days_of_xcat(script: Script, case: str) -> None:
    script.play(case)


@cases({kind: in_python(kind, f"maintenance.disks {kind}") for kind in DATABASES})
def test_full_disk_of_a_database(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(in_python("service", "maintenance.disks service"))
def test_full_disk_of_a_service(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@pytest.mark.parametrize(("world", "name"), [(world, name) for world, names in HOW_TOS.items() for name in names])
def test_pair_of_a_public_how_to(world: str, name: str) -> None:
    campaign(world, f"maintenance.howtos {name}")


@pytest.mark.search
@pytest.mark.parametrize("kind", ["service", "postgres"])
def test_year_of_random_events(kind: str) -> None:
    campaign(kind, f"maintenance.year {kind} 12 {SEED}")


@pytest.mark.long
def test_major_upgrade_of_postgres() -> None:
    require_programs("micromamba")
    campaign("postgres", "maintenance.major")
