"""The plugin of pytest for `sh tests/run search`: orders the tests by a seed, stops in time, and says how to repeat a failure.

Invariant: a test that the end of the search interrupts counts neither as passed nor as failed.
"""

import itertools
import os
import random
import shlex
import time
from collections.abc import Generator

import pytest

from tests.support.cases import SEED

# `tests/run` sets it, so that all workers have the same one.
END = float(os.environ["HAWIZ_SEARCH_END"])
# In seconds: the interrupted tests remove their hosts.
TIME_TO_CLEAN_UP = min(30, (END - time.time()) / 4)
# So many cases of the contract follow each other on one site, because a site costs as much as a case.
CASES_PER_SITE = 4
INTERRUPTED, NOT_BEGUN = "interrupted", "not begun"

Reports = Generator[None, pytest.TestReport, pytest.TestReport]


def time_left() -> float:
    return END - TIME_TO_CLEAN_UP - time.time()


def site_of(item: pytest.Item) -> str:
    group = item.get_closest_marker("xdist_group")
    return group.args[0] if group else item.nodeid


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> Generator[None, None, None]:
    chance, batches = random.Random(SEED), []
    wanted = sorted((item for item in items if item.get_closest_marker("search")), key=site_of)
    for _, group in itertools.groupby(wanted, site_of):
        chance.shuffle(cases := list(group))
        batches += [cases[at : at + CASES_PER_SITE] for at in range(0, len(cases), CASES_PER_SITE)]
    chance.shuffle(batches)
    for number, batch in enumerate(batches):
        for item in batch:
            item.add_marker(pytest.mark.xdist_group(f"batch{number}"))
    yield
    place = {item: at for at, item in enumerate(itertools.chain(*batches))}
    items[:] = sorted(filter(place.__contains__, items), key=place.__getitem__)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    own, left = item.get_closest_marker("timeout"), time_left()
    if left <= 0:
        item.add_marker(pytest.mark.skip(NOT_BEGUN))
    elif left < (own.args[0] if own else float(item.config.getini("timeout"))):
        item.add_marker(pytest.mark.timeout(left), append=False)
    return (yield)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Reports:
    report = yield
    if report.failed and call.start < END - TIME_TO_CLEAN_UP <= call.stop:
        report.outcome, report.longrepr = "skipped", (str(item.path), 0, INTERRUPTED)
    return report


@pytest.hookimpl(tryfirst=True)
def pytest_report_teststatus(report: pytest.TestReport) -> tuple[str, str, str] | None:
    reason = report.longrepr[2].removeprefix("Skipped: ") if isinstance(report.longrepr, tuple) else None
    return (reason, "", "") if reason in (INTERRUPTED, NOT_BEGUN) else None


@pytest.hookimpl(trylast=True)
def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    def tests(*outcomes: str) -> list[str]:
        reports = (report for outcome in outcomes for report in terminalreporter.stats.get(outcome, []))
        # xdist appends the name of the group.
        return sorted({report.nodeid.partition("@")[0] for report in reports})

    terminalreporter.section(f"search with the seed {SEED}")
    for test in tests(INTERRUPTED):
        terminalreporter.line(f"interrupted, without a result: {test}")
    for test in tests("failed", "error"):
        terminalreporter.line(f"failed; to repeat it: HAWIZ_SEED={SEED} sh tests/run pytest {shlex.quote(test)}")
