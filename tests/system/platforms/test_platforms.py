"""Other operating systems than Debian 12, and power cuts that lose unflushed data."""


import pytest

from tests.support.cases import campaign
from tests.system.platforms.cuts import FILE_SYSTEMS, PLAYBOOKS
from tests.system.platforms.systems import PLATFORMS
from tests.system.wizard.sites import KINDS

CELLS = [f"{platform}:{playbook}" for platform, playbooks in PLATFORMS.items() for playbook in playbooks if platform != "el-9"]
IN_CI = "debian-13:service"


@pytest.mark.parametrize("cell", [pytest.param(c, marks=[] if c == IN_CI else pytest.mark.long) for c in CELLS])
def test_cycle_on_a_platform(cell: str) -> None:
    campaign("service", f"platforms.matrix {cell}")


def test_settings_survive_a_power_cut() -> None:
    campaign("mariadb", "platforms.cuts mariadb xfs failover end")


@pytest.mark.long
@pytest.mark.parametrize("file_system", FILE_SYSTEMS)
@pytest.mark.parametrize("playbook", PLAYBOOKS)
def test_power_cut_after_each_change(file_system: str, playbook: str) -> None:
    campaign(KINDS[playbook].world, f"platforms.cuts {playbook} {file_system}")


@pytest.mark.long
def test_return_of_a_virtual_machine() -> None:
    campaign("postgres", "platforms.returns")


@pytest.mark.long
@pytest.mark.parametrize("playbook", ["service", "postgres"])
def test_soft_reboot(playbook: str) -> None:
    campaign(playbook, f"platforms.soft_reboots {playbook}")
