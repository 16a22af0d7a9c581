"""Keeps the cases of a story on one set-up, and reports skips to `tests/run`."""

import os
from collections.abc import Iterator

import pytest

from tests.support.cases import Script

LONG_TIMEOUT = 3 * 3600
NEXT_TEST = pytest.StashKey[pytest.Item | None]()


def script_of(item: pytest.Item | None) -> Script | None:
    script = item.callspec.params.get("script") if hasattr(item, "callspec") else None
    return script if isinstance(script, Script) else None


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--apart", action="store_true", help="give each case of a story a set-up of its own")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> Iterator[None]:
    numbers: dict[Script, int] = {}
    for item in items:
        if script := script_of(item):
            item.add_marker(pytest.mark.xdist_group(f"story{numbers.setdefault(script, len(numbers))}"))
        if item.get_closest_marker("long") and not item.get_closest_marker("timeout"):
            item.add_marker(pytest.mark.timeout(LONG_TIMEOUT))
    yield
    # Pacemaker and the stories take longest. They start first, so that none is left running alone at the end.
    items.sort(key=lambda item: (not item.get_closest_marker("pacemaker"), item.path.parent.name == "contract"))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    item.stash[NEXT_TEST] = nextitem


@pytest.fixture(autouse=True)
def _end_of_story(request: pytest.FixtureRequest) -> Iterator[None]:
    yield
    script, following = script_of(request.node), script_of(request.node.stash.get(NEXT_TEST, None))
    if script and (following is not script or request.config.getoption("apart")):
        script.tear_down()


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    with open(os.environ.get("HAWIZ_TEST_SKIPS", os.devnull), "a") as skips:
        for report in terminalreporter.stats.get("skipped", []):
            reason = report.longrepr[2].removeprefix("Skipped: ")
            print(f"{report.nodeid.partition('[')[0]}:", *reason.split(), file=skips)
