"""An application that moves with its database."""


import pytest

from tests.support.cases import SEED, Script, campaign, cases, in_python


@cases(in_python("postgres", "application_with_database.cases album"))
def test_album(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(in_python("postgres", "application_with_database.cases mediawiki"))
def test_mediawiki(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(in_python("mariadb", "application_with_database.cases wordpress"))
def test_wordpress(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(in_python("replicated", "application_with_database.cases wordpress-mysql"))
def test_wordpress_with_mysql(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(in_python("postgres", "application_with_database.proxy"))
def test_behind_haproxy(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.search
def test_random_faults() -> None:
    campaign("postgres", f"application_with_database.campaign album 6 {SEED}")


@pytest.mark.long
@pytest.mark.parametrize(("world", "name"), [("mariadb", "cacti"), ("postgres", "zabbix")])
def test_first_day_of_a_monitor(world: str, name: str) -> None:
    campaign(world, f"application_with_database.monitors {name}")
