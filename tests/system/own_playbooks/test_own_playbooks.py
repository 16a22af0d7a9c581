"""The page "From a script to a playbook", and the examples for scripts."""

import os
import subprocess
from pathlib import Path

import pytest

from tests.support.cases import Script, cases, in_python
from tests.support.needs import require_programs
from tests.support.story import HAWIZ, ROOT

EXAMPLES = ROOT / "examples/runbook"


@cases(in_python("osmh", "own_playbooks.page"))
def test_page(script: Script, case: str) -> None:
    script.play(case)


class Machine:
    """A site of this machine alone. Its service is a file."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.service = folder, folder / "up"
        (folder / "hawiz").symlink_to(HAWIZ)
        commands = {"start": "touch", "stop": "rm", "check": "test -e"}
        values = [f"--set={name}={command} {self.service}" for name, command in commands.items()]
        self.run("hawiz", "init", "own", "--node=me=env sh", "--set=name=web", *values)

    def run(self, *command: str | Path, code: int = 0) -> str:
        environment = {"PATH": f"{self.folder}:{os.environ['PATH']}", "HOME": str(self.folder), "LC_ALL": "C.UTF-8"}
        environment |= {"HAWIZ_STATE_DIR": str(self.folder / "runs"), "HAWIZ_TMPFS_STATE": "1", "HAWIZ_TIMEOUT": "60"}
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        # The hosts of other tests give up their pid files at any moment, and hawiz would wait for their processes.
        apart = ("unshare", "--map-root-user", "--pid", "--fork", "--mount-proc")
        ended = subprocess.run((*apart, *command), cwd=self.folder, env=environment, text=True, check=False, **pipes)
        assert ended.returncode == code, ended.stdout
        return ended.stdout


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    return Machine(tmp_path)


def test_the_shell_runbook_restores_only_what_it_has_stopped(machine: Machine) -> None:
    require_programs("jq")
    runbook = (EXAMPLES / "maintenance.sh", "me")
    machine.run(*runbook, "true")
    assert not machine.service.exists()
    machine.service.touch()
    machine.run(*runbook, "test", "!", "-e", machine.service)
    assert machine.service.exists()
    assert "was refused" in machine.run(runbook[0], "other", "true", code=2)
    assert "stays inactive" in machine.run(*runbook, "false", code=1)
    assert not machine.service.exists()


def test_the_ansible_task_reports_a_change_only_if_there_is_one(machine: Machine) -> None:
    require_programs("ansible-playbook")
    play = ("ansible-playbook", EXAMPLES / "activate.yaml", "-e", f"site={machine.folder}/hawiz.toml", "-e", "node=me")
    assert "changed=1" in machine.run(*play, "--check")
    assert not machine.service.exists()
    assert "changed=1" in machine.run(*play)
    assert machine.service.exists()
    assert "changed=0" in machine.run(*play)
    assert "changed=0" in machine.run(*play, "--check")
