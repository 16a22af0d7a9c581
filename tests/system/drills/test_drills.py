"""`hawiz drill` on booted hosts."""

import pytest

from tests.support.cases import SEED, Script, campaign, cases, in_python


@cases(in_python("service", "drills.cases rsync"))
def test_sandbox_with_rsync(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(in_python("service", "drills.cases btrfs"))
def test_sandbox_with_btrfs(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases({kind: in_python(kind, f"drills.databases {kind}") for kind in ["postgres", "valkey"]})
def test_sandbox_of_a_database(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.parametrize("kind", ["postgres", "mariadb", "valkey", pytest.param("service", marks=pytest.mark.long)])
def test_drill_under_load(kind: str) -> None:
    campaign(kind, f"drills.campaign {kind} 1 1")


@pytest.mark.search
@pytest.mark.parametrize("kind", ["postgres", "mariadb", "valkey", "service"])
def test_drills_that_are_killed_or_meet_a_failover(kind: str) -> None:
    campaign(kind, f"drills.campaign {kind} 5 {SEED}")


@pytest.mark.long
@pytest.mark.parametrize("kind", ["service", "postgres"])
def test_drill_predicts_the_failover(kind: str) -> None:
    campaign(kind, f"drills.predictions {kind}")
