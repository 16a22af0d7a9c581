"""Pairs of booted hosts that the last release has set up, with a client that writes numbers."""

import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.support.story import HAWIZ, ROOT, VIP, ControlHost, Hosts, booted, until
from tests.system.application_with_database.applications import APPLICATIONS
from tests.system.application_with_database.stack import converse

RELEASE = "12936366"
SECRETS = {"HAWIZ_SECRET_REPL_PASSWORD": "se same"}
SQL = "cd /; runuser -u postgres -- psql -XAtqd xcatdb -v ON_ERROR_STOP=1"
TABLE = "create table numbers (n int); grant all on numbers to public"
# More than all other traffic of a `setup`, so that a full copy shows.
BALLAST = 30_000_000


@dataclass(frozen=True)
class Kind:
    """How a system runs before hawiz comes, and how a client uses it."""

    world: str
    nodes: tuple[str, str]
    first_day: tuple[str, str]
    # They run beside the hosts. The first gets a number as $1; the second prints all numbers, if a client can ask for them.
    write: str
    read: str
    # Prints the process ids of the service on a node.
    processes: str
    # The name of the system whose folders are copied.
    copied: str = ""


# A new backend has the same command line for a moment.
POSTMASTER = "pgrep -of 'bin/postgre[s] -D'"
PSQL = f"PGCONNECT_TIMEOUT=10 PGPASSWORD=secret psql -XAtqw -h {VIP} -U xcatadm xcatdb -c"
CURL = "curl --noproxy '*' -fsS -m 10"
XCAT = f"""cd /; systemctl start postgresql@15-main; {SQL} -c "alter role xcatadm password 'secret'"
    echo 'host xcatdb xcatadm 10.5.106.1/32 md5' >>/etc/postgresql/15/main/pg_hba.conf; systemctl reload postgresql@15-main"""
ALBUM = APPLICATIONS["album"]
# An upload counts if it has both its row and its file.
UPLOADS = f"{{ {ALBUM.rows} | sort -u; ls {ALBUM.folder}; }} | sort | uniq -d | tr -cd '0-9\\n'"
KINDS = {
    "service": Kind(
        "service",
        ("web1", "web2"),
        (f"head -c {BALLAST} /dev/urandom >/srv/data/notes/ballast; systemctl enable -q --now notes; ip addr add {VIP}/8 dev eth0", ":"),
        f"{CURL} -o /dev/null -X POST http://{VIP}:8080/$1",
        f"""{CURL} http://{VIP}:8080/ | python3 -c 'import json, sys; print(*json.load(sys.stdin)["rows"])'""",
        "pgrep -f 'notes[.]py$'",
        "notes",
    ),
    "postgres": Kind(
        "postgres",
        ("db1", "db2"),
        (f"{SQL} -c '{TABLE}' -c 'create table ballast as select generate_series(1, {BALLAST // 36})'", ":"),
        f'{PSQL} "insert into numbers values ($1)"',
        f"{PSQL} 'table numbers'",
        POSTMASTER,
    ),
    "xcat": Kind(
        "document",
        ("xcatmn1", "xcatmn2"),
        (
            f"""ip addr flush dev eth0; ip addr add {VIP}/8 dev eth0; {XCAT}; {SQL} -c '{TABLE}'
            systemctl enable --now postgresql xcatd named isc-dhcp-server conserver
            ip addr flush dev eth0; ip addr add 10.5.106.70/8 dev eth0; ip addr add {VIP}/8 dev eth0""",
            f"{XCAT}; systemctl enable -q --now postgresql xcatd",
        ),
        f'{PSQL} "insert into numbers values ($1)"',
        f"{PSQL} 'table numbers'",
        f"{POSTMASTER} && systemctl show -p MainPID xcatd named isc-dhcp-server",
    ),
    "application": Kind(
        "postgres",
        ("db1", "db2"),
        (
            f"""{ALBUM.configure}\n{ALBUM.first_use}; head -c {BALLAST} /dev/urandom >{ALBUM.folder}/ballast
            {SQL} -c 'create table ballast as select generate_series(1, {BALLAST // 36})'
            systemctl daemon-reload; systemctl start album; ip addr add {VIP}/8 dev eth0""",
            f"{ALBUM.configure}; systemctl daemon-reload",
        ),
        f"{CURL} -o /dev/null -X POST http://{VIP}/$1",
        "",
        f"{POSTMASTER} && systemctl show -p MainPID album || pgrep -f 'album[.]py$'",
        "album",
    ),
}


class Pair(Hosts):
    """Its own commands run the new build, in the folder in which the released one has run before."""

    needs_setup = False

    def __init__(self, run: Path, playbook: str, released: str) -> None:
        super().__init__(run, SECRETS)
        self.playbook, self.kind = playbook, KINDS[playbook]
        self.active, self.standby = self.kind.nodes
        for station in ("station1", "station2"):
            site = run / station / "ssh.toml"
            site.write_text("\n[".join(part for part in site.read_text().split("\n[") if "db3" not in part))
            if playbook == "application":
                nodes = [part for part in site.read_text().split("\n[") if part.startswith("nodes")]
                site.write_text("\n[".join([ALBUM.site.replace("\nport ", "\ncopy_every = 15\nport "), *nodes]))
        self.old = ControlHost(self.site, SECRETS, [released])
        self.old_elsewhere = ControlHost(run / "station2/ssh.toml", SECRETS, [released])
        self.acknowledged: dict[int, float] = {}
        self.failed_writes = 0

    def set_up_with_the_release(self) -> None:
        for node, script in zip(self.kind.nodes, self.kind.first_day):
            self.on(node, script)
        self.flush()
        if self.playbook == "application":
            code, _, said = converse(self.old, "setup", "all")
            assert code == 0, said
        else:
            self.set_up_step_by_step()
        until(lambda: self.old.attempt("status")[0] == 0, "the release finds the pair healthy")

    def set_up_step_by_step(self) -> None:
        for node in self.kind.nodes if self.playbook == "xcat" else [" ".join(self.kind.nodes)]:
            self.old.hawiz("setup", *node.split(), "--yes")
        if self.playbook == "service":
            self.old.hawiz("run", "rejoin", "--on", self.standby, "--yes")
        else:
            self.old.hawiz("activate", "--on", self.active, "--yes")
        if self.playbook == "postgres":
            typed = self.answers("clone/copy-the-primary-to-target", self.standby)
            self.old.hawiz("run", "clone", "--on", self.standby, "--yes", *typed)

    def write_for_ever(self) -> None:
        for number in range(1, 1 << 30):
            command = ["timeout", "20", "sh", "-c", self.kind.write, "sh", str(number)]
            if subprocess.run(command, capture_output=True, check=False).returncode == 0:
                self.acknowledged[number] = time.time()
            else:
                self.failed_writes += 1
            time.sleep(0.3)

    def await_writes(self) -> None:
        count = len(self.acknowledged)
        until(lambda: len(self.acknowledged) > count + 1, "the client gets an answer")

    def missing(self) -> list[float]:
        """The times of the acknowledged writes that the service lacks now. They are reported once."""
        self.await_writes()
        due = set(self.acknowledged.copy())
        if self.playbook == "application":
            found = self.on(self.active, UPLOADS)
        else:
            found = subprocess.run(["sh", "-c", self.kind.read], capture_output=True, text=True, check=True).stdout
        return [self.acknowledged.pop(number) for number in due - set(map(int, found.split()))]

    def has_moved(self) -> None:
        self.active, self.standby = self.standby, self.active
        assert f" {VIP}/" in self.on(self.active, "ip -o addr")

    def is_healthy(self) -> None:
        assert not self.missing()
        assert f" {VIP}/" not in self.on(self.standby, "ip -o addr")
        assert self.status()["active"] == self.active
        self.hawiz("status", code=4 * self.needs_setup, says="hawiz setup all" * self.needs_setup)


@contextmanager
def released_pair(playbook: str, set_up: Callable[[Pair], None] = Pair.set_up_with_the_release) -> Iterator[Pair]:
    build = subprocess.run([ROOT / "tests/system/upgrades/build", RELEASE], stdout=subprocess.PIPE, text=True, check=True)
    with booted(KINDS[playbook].world) as run:
        hosts = Pair(run, playbook, build.stdout.strip())
        assert not Path(HAWIZ).samefile(hosts.old.program[0]), "the release is the build under test"
        if hosts.kind.world == "postgres":
            hosts.power("db3", "off")
        set_up(hosts)
        threading.Thread(target=hosts.write_for_ever, daemon=True).start()
        hosts.await_writes()
        yield hosts
