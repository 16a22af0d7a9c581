"""Adoption, drill, both failovers and a reboot on each platform. As root; docs/lab.md has the details.

usage: python3 -m tests.platforms.matrix [PLATFORM[:PLAYBOOK]]...
"""

import os
import subprocess
import sys

from tests.incidents.operator import wizard
from tests.incidents.sites import Site, before_hawiz
from tests.platforms.systems import PLATFORMS, Platform
from tests.support.story import until

PLAYBOOKS = ("service", "postgres")


def adopt(hosts: Site, platform: Platform) -> None:
    for node in hosts.kind.nodes:
        hosts.on(node, platform.script)
    # A network manager has removed it.
    hosts.inside(hosts.active, hosts.kind.second_start if hosts.kind.world == "service" else ":")
    if platform.login:
        hosts.site.write_text(hosts.site.read_text().replace('user     = "root"', platform.login))
    for name, value in platform.inputs.get(hosts.kind.world, {}).items():
        hosts.set_input(name, value)
    hosts.environment |= platform.environment
    hosts.flush()
    wizard(hosts, says=("$ hawiz setup all", "$ hawiz drill", "in a sandbox it was active"))
    hosts.is_healthy()


def cycle(name: str, playbook: str) -> None:
    platform = PLATFORMS[name]
    os.environ |= {"HAWIZ_LAB_SYSTEM": platform.system, "HAWIZ_LAB_FS": "xfs"}
    # rsync copies the labels of SELinux, so both nodes need it.
    if playbook == "service":
        os.environ["HAWIZ_LAB_MACHINES"] = "web1 web2"
    with before_hawiz(playbook) as hosts:
        adopt(hosts, platform)
        for trial in platform.trials:
            trial(hosts)
        written = hosts.write()
        hosts.hawiz("failover", "--yes", says="done and verified")
        hosts.has_moved()
        assert hosts.writes() >= written
        hosts.is_healthy()
        # The first node is a virtual machine in any case.
        if platform.system == "machine":
            hosts.hawiz("drill", "--yes", says="SELinux does not confine")
            hosts.hawiz("failover", "--yes", says="done and verified")
            hosts.has_moved()
            hosts.is_healthy()

        written, lost = hosts.write(), hosts.active
        until(lambda: hosts.writes_on(hosts.standby) >= written, "the standby has the write")
        hosts.power(lost, "off")
        wizard(hosts, 7, ("$ hawiz failover", "Done and verified"))
        hosts.has_moved()
        assert hosts.writes() >= written
        hosts.power(lost, "on")
        wizard(hosts)
        hosts.is_healthy()

        written = hosts.write()
        hosts.reboot(*hosts.kind.nodes)
        hosts.is_healthy()
        assert hosts.writes() >= written


def main(words: list[str]) -> int:
    wanted = [word.partition(":")[::2] for word in words or PLATFORMS]
    cells = [(name, one) for name, playbook in wanted for one in ([playbook] if playbook else PLAYBOOKS)]
    if unknown := [name for name, playbook in cells if name not in PLATFORMS or playbook not in PLAYBOOKS]:
        sys.exit(f"no such platform or playbook: {unknown[0]}. Platforms: {', '.join(PLATFORMS)}")
    if len(cells) == 1:
        cycle(*cells[0])
        return 0
    # Each cell moves its process into a network of its own.
    codes = {cell: subprocess.call([sys.executable, "-B", "-m", __spec__.name, ":".join(cell)]) for cell in cells}
    for (name, playbook), code in codes.items():
        print(f"{name:16} {playbook:9} {'FAILED' if code else 'passed'}")
    return int(any(codes.values()))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
