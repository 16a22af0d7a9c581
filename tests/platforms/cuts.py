"""A power cut that loses unflushed data, right after a step has changed a node. Then only the wizard is used. As root.

usage: python3 -m tests.platforms.cuts service|postgres|mariadb|valkey ext4|xfs setup|failover [STEP]...

STEP counts the changes from 1; `end` is the former active node after the whole run. Without one, each is played.
"""

import itertools
import os
import re
import subprocess
import sys

from tests.incidents.operator import follow, start
from tests.incidents.sites import Site, before_hawiz, site
from tests.support.story import result

CHANGED = re.compile(r" - .* on (\S+) \(\S+@\S+\).*\[Done\]$")
# The exit code of a run of this program if the procedure has fewer changes.
NO_SUCH_STEP = 3


def cut_after(hosts: Site, words: tuple[str, ...], step: str) -> str | None:
    """Returns the node whose power was cut."""
    run = hosts.start(*words, "--yes")
    assert run.stdout
    if step == "end":
        code, said = result(run)
        assert code == 0, said
        hosts.power(hosts.active, "off")
        return hosts.active
    changes = (match for line in run.stdout if (match := CHANGED.search(line.rstrip())))
    change = next(itertools.islice(changes, int(step) - 1, None), None)
    if change:
        hosts.power(change[1], "off")
        print(f"== cut after: {change.string}", flush=True)
        # The operator does not wait for a node that is off.
        run.kill()
    run.wait()
    return change and change[1]


def the_wizard_mends_it(hosts: Site, node: str, has_standby: bool) -> None:
    hosts.power(node, "on")
    for _ in range(3):
        screen = start(hosts)
        text = follow(screen, lambda question: "how was it settled" in question)
        assert "name cannot be read" not in text and not (has_standby and "$ hawiz run clone" in text)
        if screen.code == 0:
            break
    assert screen.code == 0, "it needs a person"
    hosts.find_roles()
    hosts.is_healthy()


def play(playbook: str, procedure: str, step: str) -> int:
    with (before_hawiz if procedure == "setup" else site)(playbook) as hosts:
        written = hosts.write() if procedure == "failover" else 0
        node = cut_after(hosts, ("setup", "all") if procedure == "setup" else ("failover",), step)
        if not node:
            return NO_SUCH_STEP
        the_wizard_mends_it(hosts, node, has_standby=procedure == "failover")
        assert hosts.writes() > written, "an acknowledged write is lost"
        # Both nodes must be whole.
        hosts.hawiz("failover", "--yes", says="done and verified")
        hosts.has_moved()
    return 0


def main(playbook: str, file_system: str, procedure: str, *steps: str) -> int:
    os.environ["HAWIZ_LAB_FS"] = file_system
    if len(steps) == 1:
        return play(playbook, procedure, steps[0])
    codes = {}
    for step in steps or itertools.chain(["end"], map(str, itertools.count(1))):
        code = subprocess.call([sys.executable, "-B", "-m", __spec__.name, playbook, file_system, procedure, step])
        if code == NO_SUCH_STEP:
            break
        codes[step] = code
    print(*(f"{playbook} {file_system} {procedure} {step}: {'FAILED' if code else 'passed'}" for step, code in codes.items()), sep="\n")
    return int(any(codes.values()))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 3 else __doc__)
