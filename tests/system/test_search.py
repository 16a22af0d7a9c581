"""The search, with tests that need no host."""

import os
import re
import subprocess
import sys
import time

from tests.support.story import ROOT

CASES = """
import pathlib, time, pytest

def note(name):
    with pathlib.Path(__file__).with_name("played").open("a") as file:
        print(name, file=file)

def test_of_a_fixed_suite():
    note("fixed")

@pytest.mark.search
@pytest.mark.parametrize("number", range(12))
def test_case(number):
    note(number)
    assert number != 5
"""
HANGING = """
@pytest.mark.search
@pytest.mark.timeout({limit})
@pytest.mark.parametrize("number", range(3))
def test_hang(number):
    time.sleep(600)
"""


def search(folder, tests, seed, seconds=300):
    (folder / "played").write_text("")
    (folder / "test_it.py").write_text(tests)
    settings = {"PYTHONPATH": os.pathsep.join(sys.path), "HAWIZ_SEED": seed, "HAWIZ_SEARCH_END": str(time.time() + seconds)}
    flags = ["-q", "-n", "1", "-c", ROOT / "pytest.ini", "--rootdir", folder, "-p", "tests.system.search"]
    command = [sys.executable, "-m", "pytest", *flags, folder]
    ended = subprocess.run(command, cwd=ROOT, env=os.environ | settings, capture_output=True, text=True, check=False)
    return ended.returncode, ended.stdout, (folder / "played").read_text().split()


def test_the_seed_gives_the_order_and_a_failure_has_its_command(tmp_path):
    (code, said, played), again, other = (search(tmp_path, CASES, seed) for seed in "112")
    assert sorted(map(int, played)) == list(range(12)) and played == again[2] != other[2]
    assert code == 1
    (command,) = re.findall("to repeat it: (.*)", said)
    assert re.fullmatch(r"HAWIZ_SEED=1 sh tests/run pytest '.*test_it.py::test_case\[5\]'", command)


def test_a_case_that_reaches_its_own_limit_fails(tmp_path):
    code, said, _ = search(tmp_path, "import time, pytest" + HANGING.format(limit=0.2), "1")
    assert code == 1 and said.count("to repeat it") == 3, said


def test_the_end_of_the_search_interrupts_a_case_and_begins_no_other(tmp_path):
    code, said, _ = search(tmp_path, "import time, pytest" + HANGING.format(limit=500), "1", seconds=25)
    assert code == 0 and "1 interrupted, 2 not begun" in said and "passed" not in said, said
