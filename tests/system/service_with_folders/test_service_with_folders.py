"""The playbook `service` with each way to move its data."""

from pathlib import Path

import pytest

from tests.support.cases import SEED, Script, campaign, cases, in_python, run
from tests.support.needs import require_lab, require_namespaces, require_programs

HERE = Path(__file__).parent
COPIES = ["rsync", "btrfs", "zfs"]


@cases({data: in_python("service", f"service_with_folders.cases {data}") for data in COPIES})
def test_copies(script: Script, case: str) -> None:
    script.play(case)


@cases(in_python("service", "service_with_folders.hold"))
def test_hold(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(in_python("service", "service_with_folders.rsync_cases"))
def test_last_copy_of_rsync(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@cases(in_python("service", "service_with_folders.shared"))
def test_shared_storage(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.parametrize("trial", ["planned", "power_cut", pytest.param("", id="all", marks=pytest.mark.long)])
def test_drbd(trial: str) -> None:
    """DRBD needs a kernel of its own, so these hosts are virtual machines."""
    require_lab("service")
    require_programs("qemu-system-x86_64")
    run(HERE / "drbd", *trial.split())


@pytest.mark.search
@pytest.mark.parametrize("data", COPIES)
def test_random_faults(data: str) -> None:
    campaign("service", f"service_with_folders.campaign {data} 8 {SEED}")


@pytest.mark.long
def test_elastic_ip() -> None:
    require_namespaces("unshare --net --pid --fork true")
    run("sh", HERE / "elastic-ip")
