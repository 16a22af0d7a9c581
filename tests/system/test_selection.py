"""The filters of `tests/groups` and `tests/turns` fit the tests that pytest collects."""

import os
import subprocess
import sys

from tests.support.story import ROOT


def select(*question: str) -> str:
    return subprocess.check_output(["sh", ROOT / "tests/select", *question], text=True).strip()


def collected(*flags: str) -> list[str]:
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", *flags]
    said = subprocess.check_output(command, cwd=ROOT, env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}, text=True)
    return [line for line in said.splitlines() if "::" in line]


def test_only_tests_without_servers_are_quick() -> None:
    files = {test.partition("::")[0].rpartition("/")[2] for test in collected("-k", select("pytest", "quick"))}
    assert files <= {"test_cases.py", "test_rules.py", "test_selection.py"}, "a new file needs a line in tests/groups"


def test_the_turns_cover_each_quarter_of_the_rust_tests() -> None:
    assert [select("quarter", f"abcdef{turn}9") for turn in "01234f"] == ["1", "2", "3", "4", "1", "4"]


def test_each_turn_has_tests_of_its_own_and_none_of_the_contract() -> None:
    rows = [line.split(None, 2) for line in (ROOT / "tests/turns").read_text().splitlines()]
    parts = [part for row in rows if row[1:2] == ["pytest"] for part in row[2].split(" or ")]
    tests = collected("-m", "not long")
    assert not [part for part in parts if not any(part in test for test in tests)]
    for test in tests:
        # A test that the lines of two turns match would wait in both.
        assert sum(part in test for part in parts) <= ("test_contract.py" not in test), test
