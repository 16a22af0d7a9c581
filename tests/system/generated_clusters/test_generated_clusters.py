"""Database clusters whose options a seed chooses."""

from pathlib import Path

import pytest

from tests.support.cases import SEED, run
from tests.support.needs import require_lab

RUN = Path(__file__).with_name("run")
# At most 15 % of the clusters may be refused without need, so a test must have seven to allow one.
CLUSTERS = f"{SEED * 7}-{SEED * 7 + 6}"

pytestmark = [pytest.mark.search, pytest.mark.parametrize("database", ["postgres", "mariadb", "valkey"])]


def test_failovers(database: str) -> None:
    require_lab(database)
    run("sh", RUN, database, CLUSTERS, "--jobs=1")


def test_drill(database: str) -> None:
    require_lab(database)
    run("sh", RUN, database, CLUSTERS, "--jobs=1", "--drill", "--logs=target/clusters/drills")
