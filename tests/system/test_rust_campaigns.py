"""Gives the campaigns that are written in Rust their seed and their time limit."""

import pytest

from tests.support.cases import SEED, run
from tests.support.needs import require_lab

DATABASES = ["postgres", "mariadb", "valkey"]
# The simulator takes a range of seeds. The fixed suite plays those below 3000.
SEEDS = f"HAWIZ_SEEDS={SEED * 5000}..{SEED * 5000 + 5000}"


def campaign(tests: str, *settings: str) -> None:
    """`tests` is a filter of nextest. With HAWIZ_CAMPAIGN=1 they take more cases, and a power cut loses unflushed data."""
    nextest = ["cargo", "nextest", "run", "--profile", "campaigns", "--run-ignored", "all", "--filterset", tests]
    run("env", "HAWIZ_CAMPAIGN=1", f"HAWIZ_SEED={SEED}", *settings, *nextest)


@pytest.mark.search
@pytest.mark.parametrize("module", ["simulator", "crash", "dry_run", "takeover", "known_hosts", "faults"])
def test_more_seeds(module: str) -> None:
    campaign(f"test(/^{module}::/) - binary(lab)", SEEDS)


@pytest.mark.search
@pytest.mark.parametrize("database", DATABASES)
def test_random_failovers_of_a_database(database: str) -> None:
    require_lab(database)
    campaign(f"test(/^databases::{database}::handovers_at_random/)", "HAWIZ_RUNS=6")


@pytest.mark.search
def test_random_faults_of_xcat() -> None:
    require_lab("xcat")
    campaign("test(/^failover::a_campaign_of_faults/)", "HAWIZ_RUNS=8")


@pytest.mark.search
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("playbook", [*DATABASES, "xcat"])
def test_a_fault_at_each_step(playbook: str) -> None:
    require_lab(playbook)
    campaign(f"test(/^(databases::)?{playbook}::a_fault_at_each_step/)")


@pytest.mark.long
@pytest.mark.pacemaker
def test_cluster_on_aws() -> None:
    require_lab("aws")
    campaign("binary(lab) & test(/^aws::/)")
