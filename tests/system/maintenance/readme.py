"""An operator types the README's commands for xCAT on a management node that has no site file yet."""

import shutil

from tests.support.screen import Screen
from tests.support.story import HAWIZ, ROOT
from tests.system.maintenance.reader import Reader, whole_question
from tests.system.wizard.operator import agreement
from tests.system.wizard.sites import before_hawiz


def answer(question: str) -> str:
    return "10.5.106.5\r" if "The other node" in question.rsplit("\n", 1)[-1] else agreement(question)


if __name__ == "__main__":
    section = (ROOT / "README.md").read_text().split("\n## xCAT\n")[1].split("\n## ")[0]
    with before_hawiz("xcat") as hosts:
        root = hosts.run / hosts.active / "root"
        shutil.copy(HAWIZ, root / "usr/local/bin/hawiz")
        for source, target in (("key", "id_ed25519"), ("known", "known_hosts")):
            shutil.copy(hosts.station / source, root / "root/.ssh" / target)
        shell = [str(hosts.run / "enter"), hosts.active, "env", "TERM=xterm", "LANG=C.UTF-8", "sh", "-c"]
        reader = Reader(section, lambda line: Screen([*shell, line], hosts.station, {}))
        reader.run(0, answer=answer)
        assert hosts.serves()
        # Each change has a line, and a failover has those of both nodes.
        for line, last, most in (("hawiz deactivate --dryrun", "Stop xcatd", 40), ("hawiz failover", "Start xcatd", 60)):
            screen = Screen([*shell, line], hosts.station, {})
            whole_question(screen)
            assert "systemctl stop" in screen.text() and last in screen.text() and len(screen.lines()) <= most, screen.text()
            while screen.question() is not None:
                screen.type("n\r")
        hosts.on(hosts.active, "hawiz deactivate --yes")
        assert not hosts.serves()
        reader.run(0)
        assert hosts.serves()
        reader.finish()
