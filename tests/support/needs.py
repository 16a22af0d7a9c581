"""What a test needs of this machine. Each function skips the test if that is missing."""

import os
import shutil
import subprocess
from collections.abc import Sequence

import pytest

from tests.support.story import LAB


def require_lab(world: str) -> None:
    """With HAWIZ_LAB=1 the test fails instead."""
    wish = os.environ.get("HAWIZ_LAB")
    if wish == "0":
        pytest.skip("HAWIZ_LAB=0")
    can = subprocess.run([LAB / "can", world], stdout=subprocess.PIPE, text=True, check=False)
    if can.returncode:
        assert wish != "1", f"HAWIZ_LAB=1, but the lab cannot be had: {can.stdout}"
        pytest.skip(can.stdout.strip())


def require_programs(*programs: str, folders: Sequence[str] = ()) -> None:
    """A program may be `this or that`. `folders` are searched besides the usual ones."""
    path = os.pathsep.join([*filter(None, folders), os.environ["PATH"], "/usr/sbin", "/sbin"])
    for program in programs:
        if not any(shutil.which(name, path=path) for name in program.split(" or ")):
            pytest.skip(f"{program} is not installed")


def require_variable(name: str, what: str) -> None:
    if not os.environ.get(name):
        pytest.skip(f"{what} ({name}) is not installed")


def require_namespaces(trial: str) -> None:
    """`trial` is a command line of `unshare`."""
    require_programs("unshare")
    tried = subprocess.run(trial.split(), capture_output=True, text=True, check=False)
    if tried.returncode:
        pytest.skip(f"no `{trial}` here: {tried.stderr.strip()}")
