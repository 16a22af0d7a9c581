"""The cases of a story in shell or Python share a set-up, can be played alone, and a failure hides no other one."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.story import ROOT

SHELL = """. tests/support/story.sh
cd "${0%/*}"
echo set-up >>trace
test ! -e broken
trap 'echo end >>trace; test ! -e stuck || exit 1' EXIT
case_first() { cat; echo first >>trace; }
case_fails() { false; echo hidden >>trace; }
case_leaves() { exit 0; }
case_last() { echo last >>trace; test ! -e lacking || skip "no such tool"; }
play
"""
PYTHON = """import contextlib, os, sys
from tests.support.story import Story
def note(word): print(word, file=open("trace", "a"))
@contextlib.contextmanager
def set_up():
    os.chdir(os.path.dirname(__file__))
    note("set-up")
    assert not os.path.exists("broken")
    try:
        yield
    finally:
        note("end")
        assert not os.path.exists("stuck")
def first(_): note(sys.stdin.read() + "first")
def fails(_): assert False
def leaves(_): sys.exit(0)
def last(_): note("last")
STORY = Story(set_up(), [first, fails, leaves, last])
"""
TEST = """from contextlib import nullcontext
from pathlib import Path
from tests.support.cases import PYTHON, Script, cases, in_shell
FILE = Path("example.sh").resolve()
SHELL = in_shell([FILE], lambda _: ["sh", FILE])
@cases({"shell": SHELL, "python": Script(SHELL.names, lambda: nullcontext([*PYTHON, "tests.support.player", "example"]))})
def test(script, case): script.play(case)
"""
each_language = pytest.mark.parametrize("language", ["shell", "python"])


def played(folder: Path, selection: str, *flags: str) -> tuple[str, str]:
    """What the story has done, and the counts of pytest."""
    for name, text in {"example.sh": SHELL, "example.py": PYTHON, "test_it.py": TEST, "pytest.ini": ""}.items():
        (folder / name).write_text(text)
    own = {"PYTHONPATH": os.pathsep.join([str(folder), str(ROOT), *sys.path]), "HAWIZ_TEST_SKIPS": str(folder / "skips")}
    command = [sys.executable, "-B", "-m", "pytest", "-q", "-p", "tests.system.conftest", "-k", selection, *flags]
    ended = subprocess.run(command, cwd=folder, env=os.environ | own, stdout=subprocess.PIPE, text=True, check=False)
    print(ended.stdout)
    counts = ended.stdout.splitlines()[-1].split(" in ")[0].split(", ")
    return " ".join((folder / "trace").read_text().split()), ", ".join(c for c in counts if "deselected" not in c)


@each_language
def test_a_failure_hides_no_later_case(tmp_path: Path, language: str) -> None:
    assert played(tmp_path, language) == ("set-up first end set-up end set-up last end", "2 failed, 2 passed")


@each_language
def test_cases_share_a_set_up_with_several_workers_too(tmp_path: Path, language: str) -> None:
    result = played(tmp_path, f"{language}-first or {language}-last", "-n2", "--dist=loadgroup")
    assert result == ("set-up first last end", "2 passed")


def test_each_case_can_have_its_own_set_up(tmp_path: Path) -> None:
    assert played(tmp_path, "shell-first or shell-last", "--apart") == ("set-up first end set-up last end", "2 passed")


@each_language
def test_a_failed_set_up_fails_each_case_and_is_not_repeated(tmp_path: Path, language: str) -> None:
    (tmp_path / "broken").touch()
    assert played(tmp_path, language) == ("set-up", "4 failed")


@each_language
def test_a_failed_clean_up_is_an_error(tmp_path: Path, language: str) -> None:
    (tmp_path / "stuck").touch()
    assert played(tmp_path, f"{language}-last") == ("set-up last end", "1 passed, 1 error")


def test_a_skip_is_listed_with_its_reason(tmp_path: Path) -> None:
    (tmp_path / "lacking").touch()
    assert played(tmp_path, "shell-last", "-n1") == ("set-up last end", "1 skipped")
    assert set((tmp_path / "skips").read_text().splitlines()) == {"test_it.py::test: no such tool"}
