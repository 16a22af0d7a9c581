"""Hosts with the layout of Red Hat Enterprise Linux 9."""

import pytest

from tests.support.cases import campaign
from tests.system.platforms.systems import PLATFORMS


@pytest.mark.parametrize("playbook", PLATFORMS["el-9"])
def test_from_init_to_a_boot(playbook: str) -> None:
    campaign("mariadb", f"platforms.matrix el-9:{playbook}")
