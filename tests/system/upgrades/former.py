"""former KIND: a pair with hidden crontabs (`service`), or with the boot guard that asks no other guard (`postgres`)."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.story import LAB, Story
from tests.system.upgrades import cases
from tests.system.upgrades.pairs import Pair, released_pair

PACKAGES = LAB / "worlds/service/packages"
CRON_HAS_OWN_MOUNTS = "[ ! /proc/$(systemctl show --value -p MainPID cron)/ns/mnt -ef /proc/1/ns/mnt ]"
# Each succeeds only on a node with the former mechanism, or only on one with the current one.
IS_FORMER = {"service": CRON_HAS_OWN_MOUNTS, "postgres": "grep -q 'is this former primary still' /etc/hawiz/guard/postgres"}
IS_CURRENT = {
    "service": f"! {CRON_HAS_OWN_MOUNTS} && grep -q HAWIZ_JOB /etc/cron.d/notes && ! ls /etc/cron.d/hawiz-* /etc/hawiz/jobs/* 2>/dev/null | grep .",
    "postgres": "systemctl is-active hawiz-watch-postgres",
}


def install_the_former_mechanism(hosts: Pair) -> None:
    if hosts.playbook == "postgres":
        hosts.set_input("guard", '"systemd"')
        hosts.set_up_with_the_release()
        return
    hosts.set_up_with_the_release()
    subprocess.run([PACKAGES, hosts.run, "cron"], check=True)
    for node in hosts.kind.nodes:
        hosts.on(node, "echo '* * * * * root touch /tmp/ran' >/etc/cron.d/notes; systemctl -q enable --now cron")
    hosts.set_input("active_jobs", '["/etc/cron.d/notes"]')
    # The release skips the gate that this file lacks.
    hosts.old.hawiz("setup", "all", "--yes", *hosts.answers("setup/jobs", "yes"))
    hosts.flush()


def it_fails_over_and_setup_replaces_the_mechanism(hosts: Pair) -> None:
    hosts.needs_setup = True
    cases.a_lost_node_is_replaced_and_stays_down_until_settle(hosts)
    cases.a_planned_failover_loses_nothing(hosts)
    for node in hosts.kind.nodes:
        hosts.on(node, IS_FORMER[hosts.playbook])
    problems = [it["node"] for it in hosts.status()["problems"] if "hawiz setup all" in it["text"]]
    assert sorted(problems) == sorted(hosts.kind.nodes), problems
    hosts.needs_setup = False
    cases.setup_needs_no_outage_and_no_full_copy(hosts)
    for node in hosts.kind.nodes:
        hosts.on(node, IS_CURRENT[hosts.playbook])
    assert "hawiz setup all" not in hosts.hawiz("status")


@contextmanager
def former_pair(playbook: str) -> Iterator[Pair]:
    if playbook == "service":
        # The network of the hosts has no way out.
        subprocess.run([PACKAGES, "-", "cron"], check=True)
    with released_pair(playbook, install_the_former_mechanism) as hosts:
        yield hosts


STORY = Story(former_pair(sys.argv[1]), [it_fails_over_and_setup_replaces_the_mechanism])
