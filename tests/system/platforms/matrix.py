"""Adoption, drill, both failovers and a reboot on each platform. As root; docs/lab.md has the details.

usage: python3 -m tests.system.platforms.matrix [PLATFORM[:PLAYBOOK]]...
"""

import os
import subprocess
import sys

from tests.support.story import LAB, until
from tests.system.platforms.systems import PLATFORMS, Platform
from tests.system.wizard.operator import wizard
from tests.system.wizard.sites import Site, before_hawiz


def install(platform: Platform, run: str) -> None:
    if platform.packages:
        subprocess.run([LAB / "worlds/service/packages", run, platform.packages], check=True)


def adopt(hosts: Site, platform: Platform) -> None:
    for node in hosts.kind.nodes:
        hosts.on(node, platform.script)
    # A network manager has removed it.
    hosts.inside(hosts.active, hosts.kind.second_start if hosts.kind.world == "service" else ":")
    if platform.login:
        hosts.site.write_text(hosts.site.read_text().replace('user     = "root"', platform.login))
    for name, value in platform.inputs.items():
        hosts.set_input(name, value)
    hosts.environment |= platform.environment
    hosts.flush()
    platform.fault(hosts)
    drill = () if platform.share or hosts.kind.world == "xcat" else ("$ hawiz drill", "in a sandbox it was active")
    wizard(hosts, says=("$ hawiz setup all", *drill))
    hosts.is_healthy()


def cycle(name: str, playbook: str) -> None:
    platform = PLATFORMS[name][playbook]
    os.environ |= {"HAWIZ_LAB_SYSTEM": platform.system, "HAWIZ_LAB_FS": "xfs", "HAWIZ_LAB_MACHINES": platform.machines}
    # The network of the hosts has no way out.
    install(platform, "-")
    with before_hawiz(playbook, platform.share, platform.data) as hosts:
        install(platform, str(hosts.run))
        adopt(hosts, platform)
        for trial in platform.trials:
            trial(hosts)
        written = hosts.write()
        hosts.hawiz("failover", "--yes", says="done and verified")
        hosts.has_moved()
        assert hosts.writes() >= written
        hosts.is_healthy()

        written, lost = hosts.write(), hosts.active
        until(lambda: platform.share or playbook == "xcat" or hosts.writes_on(hosts.standby) >= written, "the standby has the write")
        # Its files are there before the copy is complete.
        until(lambda: hosts.inside(lost, "systemctl is-active hawiz-copy-notes.service")[1] != "activating", "the copy has ended")
        hosts.power(lost, "off")
        wizard(hosts, 7, ("$ hawiz failover", "Done and verified"))
        hosts.has_moved()
        assert hosts.writes() >= written
        hosts.power(lost, "on")
        wizard(hosts)
        hosts.is_healthy()

        written = hosts.write()
        if playbook == "valkey":
            # As Redis does within an hour. Without a snapshot, a power cut of both nodes loses the write.
            hosts.on(hosts.active, "REDISCLI_AUTH='se same' redis-cli save")
        hosts.reboot(*hosts.kind.nodes)
        # Its boot guard starts nothing.
        if playbook == "xcat":
            wizard(hosts)
            hosts.find_roles()
        hosts.is_healthy()
        assert hosts.writes() >= written


def main(words: list[str]) -> int:
    wanted = [word.partition(":")[::2] for word in words or PLATFORMS]
    known = [(name, playbook) for name, playbooks in PLATFORMS.items() for playbook in playbooks]
    cells = [cell for name, playbook in wanted for cell in known if cell == (name, playbook or cell[1])]
    if any((name, playbook) not in known if playbook else name not in PLATFORMS for name, playbook in wanted):
        sys.exit(f"no such platform or playbook. There are: {' '.join(map(':'.join, known))}")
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
