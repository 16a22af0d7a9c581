"""The filters of `tests/groups` fit the tests that exist, and each test has a command that runs it."""

import os
import re
import subprocess
import sys

from tests.support.story import ROOT


def select(*question: str) -> str:
    return subprocess.check_output(["sh", ROOT / "tests/select", *question], text=True).strip()


def rows(key: str) -> list[str]:
    lines = (line.split(None, 2) for line in (ROOT / "tests/groups").read_text().splitlines())
    return [line[2] for line in lines if line[1:2] == [key] and line[0] != "#"]


def collected(*flags: str) -> list[str]:
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", *flags]
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
    ended = subprocess.run(command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, text=True, check=False)
    # With 5, no test was selected.
    assert ended.returncode in (0, 5), ended.stdout
    return [line for line in ended.stdout.splitlines() if "::" in line]


def test_only_tests_without_servers_are_quick() -> None:
    files = {test.partition("::")[0].rpartition("/")[2] for test in collected("-k", select("pytest", "quick"))}
    quick = {"test_cases.py", "test_rules.py"}
    assert files <= quick, "a new file needs a line in tests/groups"


def test_each_test_outside_of_the_search_is_in_a_group() -> None:
    groups = [name for name in select("names").split() if name != "search"]
    assert not collected("-m", "not search", "-k", f"not ({select('pytest', 'quick', *groups)})")


def test_each_filter_of_pytest_names_a_test() -> None:
    tests = collected()
    words = {word for row in rows("pytest") for word in row.split()} - {"and", "or", "in_ci", "in_all"}
    assert not [word for word in words if not any(word in test for test in tests)]


def test_each_filter_of_nextest_names_a_test() -> None:
    command = ["cargo", "nextest", "list", "--run-ignored", "all", "--message-format", "oneline"]
    tests = [line.split()[-1] for line in subprocess.check_output(command, cwd=ROOT, text=True).splitlines()]
    text = " ".join(rows("tests"))
    patterns = re.findall(r"test\(/(.*?)/\)", text) + [f"^{name}$" for name in re.findall(r"test\(=(.*?)\)", text)]
    assert patterns and not [pattern for pattern in patterns if not any(re.search(pattern, test) for test in tests)]
