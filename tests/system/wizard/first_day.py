"""From a running application to a drill by one command, and the length of the screens after it.

usage: python3 -m tests.system.wizard.first_day service|postgres|xcat
"""

import shutil
import sys

from tests.support.screen import Screen
from tests.support.story import HAWIZ, VIP, booted, until
from tests.system.drills.systems import PSQL
from tests.system.wizard.operator import agreement, follow, start
from tests.system.wizard.sites import KINDS, Site

KIND = KINDS[sys.argv[1]]
MAX_ANSWERS = 10
# The limit is for a pair that replicates already, in a wide window.
MAX_LINES_OF_CYCLE = 150
COLUMNS = 120 if KIND.world == "postgres" else 80


def answer(screen: Screen, texts: dict[str, str]) -> int:
    """Agrees to each question that `texts` has no answer for. Returns the number of answers."""
    count = seen = 0
    while (question := screen.question()) is not None:
        count += 1
        assert count <= MAX_ANSWERS, screen.text()
        new = "\n".join(screen.lines()[seen:])
        given = [keys + "\r" for text, keys in texts.items() if text in new and "[y]es" not in new]
        # A list is erased after its answer.
        seen = len(screen.lines()) if "> vip" not in new else seen
        screen.type(given[0] if given else agreement(question))
    print(screen.text(), f"== answers: {count}; lines: {len(screen.lines())}", sep="\n", flush=True)
    assert screen.code == 0
    return count


def lines_of(hosts: Site, *words: str) -> int:
    screen = start(hosts, *words, columns=COLUMNS)
    follow(screen)
    assert screen.code == 0
    return len(screen.lines())


def from_a_control_host(hosts: Site) -> int:
    """Returns the number of lines of the set-up, its check and the drill."""
    hosts.site.unlink()
    with (hosts.station / "config").open("a") as config:
        config.write(f"  IdentityFile {hosts.station}/key\n  User root\n")
    addresses = ", ".join((hosts.run / node / "address").read_text().split("/")[0] for node in KIND.nodes)
    screen = start(hosts, "init", columns=COLUMNS)
    answer(screen, {"> vip": "", "Virtual IP": VIP, "The nodes (": addresses})
    assert "in a sandbox it was active and answered" in screen.text()
    hosts.is_healthy()
    return len(screen.lines()) - screen.lines().index("$ hawiz setup all") - 1


def replicate_by_hand(hosts: Site) -> None:
    hosts.on("db1", f"""echo 'host replication replicator samenet scram-sha-256' >>/etc/postgresql/15/main/pg_hba.conf
        {PSQL} -c "create role replicator replication login password 'se same'" -c 'select pg_reload_conf()'""")
    address = (hosts.run / "db1/address").read_text().split("/")[0]
    hosts.on("db2", f"""systemctl stop postgresql@15-main; cd /var/lib/postgresql/15; rm -r main
        PGPASSWORD='se same' runuser -u postgres -- pg_basebackup -h {address} -U replicator -D main -R -c fast
        systemctl start postgresql@15-main""")


def the_screens_of_a_database_are_short(hosts: Site, lines: int) -> None:
    lines += lines_of(hosts, "failover") + lines_of(hosts, "failover")
    hosts.power(hosts.active, "off")
    lines += lines_of(hosts, "failover", "--from", hosts.active, "--unplanned")
    hosts.power(hosts.active, "on")
    until(lambda: "unknown" not in hosts.attempt("status")[1], "it is back")
    lines += lines_of(hosts, "settle")
    print(f"== lines of the cycle: {lines}")
    assert lines <= MAX_LINES_OF_CYCLE


def on_a_management_node(hosts: Site) -> None:
    node = KIND.nodes[0]
    shutil.copy(HAWIZ, hosts.run / node / "root/usr/local/bin/hawiz")
    for source, target in (("key", "id_ed25519"), ("known", "known_hosts")):
        shutil.copy(hosts.station / source, hosts.run / node / "root/root/.ssh" / target)
    command = [str(hosts.run / "enter"), node, "env", "TERM=xterm", "hawiz", "deactivate", "--dryrun"]
    screen = Screen(command, hosts.station, {})
    answer(screen, {"The other node": (hosts.run / KIND.nodes[1] / "address").read_text().split("/")[0]})
    assert "DRY RUN" in screen.text() and "$" not in screen.text()
    assert f'"{VIP}"' in hosts.on(node, "cat /etc/hawiz/hawiz.toml")


if __name__ == "__main__":
    with booted(KIND.world) as run:
        site = Site(run, KIND)
        if KIND.world == "postgres":
            site.power("db3", "off")
        site.on(site.active, KIND.first_day)
        if KIND.world == "postgres":
            replicate_by_hand(site)
        if KIND.world == "xcat":
            on_a_management_node(site)
        else:
            first_lines = from_a_control_host(site)
        if KIND.world == "postgres":
            the_screens_of_a_database_are_short(site, first_lines)
