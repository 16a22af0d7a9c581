"""Database clusters whose options a seed chooses. The limit for refusals is a share, so one test has many seeds."""

from pathlib import Path

import pytest

from tests.support.cases import run
from tests.support.needs import require_lab

RUN = Path(__file__).with_name("run")

pytestmark = [pytest.mark.long, pytest.mark.parametrize("database", ["postgres", "mariadb", "valkey"])]


def test_failovers(database: str) -> None:
    require_lab(database)
    run("sh", RUN, database, "1-40", "--jobs=1")


def test_drill(database: str) -> None:
    require_lab(database)
    run("sh", RUN, database, "1-20", "--jobs=1", "--drill", "--logs=target/clusters/drills")
