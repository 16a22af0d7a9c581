"""A pair of booted hosts for each playbook that has a drill, with an application that writes through the virtual IP."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.support.story import VIP, Hosts, booted, until

HOME = "/var/lib/hawiz/drill"
PSQL = "cd /; runuser -u postgres -- psql -XAtqd xcatdb -v ON_ERROR_STOP=1"
SECRETS = {"HAWIZ_SECRET_REPL_PASSWORD": "se same", "HAWIZ_SECRET_PASSWORD": "se same"}

# The application's write. It fails unless the data of the primary are there.
WRITE = {
    "postgres": f"psql -Xqw -h {VIP} -U xcatadm xcatdb -c 'insert into app select 1 / count(*) from seed'",
    "mariadb": f"mariadb --no-defaults -h {VIP} -u app app -e 'insert into app values ((select n from seed))'",
    "valkey": f"REDISCLI_AUTH='se same' redis-cli -h {VIP} incr seed | grep -q '^7.......$'",
    "service": f"curl --noproxy '*' -fsS -o /dev/null -X POST http://{VIP}:8080/$(date +%s%6N)",
}
SEED = {
    "postgres": f"{PSQL} -c 'create table app (n int); create table seed as select 1; grant all on app, seed to public'",
    "mariadb": "mariadb -e 'create database app; use app; create table app (n int not null);"
    "create table seed select 1 n; create user app; grant all on app.* to app'",
    "valkey": "redis-cli set seed 70000000; redis-cli save",
    "service": f"systemctl start notes; ip addr add {VIP}/8 dev eth0",
}


class System(Hosts):
    def __init__(self, run: Path, kind: str) -> None:
        super().__init__(run, SECRETS)
        self.kind = kind
        self.active, self.standby = ("web1", "web2") if kind == "service" else ("db1", "db2")
        parts = self.site.read_text().split("\n[")
        self.site.write_text("\n[".join(part for part in parts if "db3" not in part and ".fence" not in part))
        if kind != "service":
            self.power("db3", "off")

    def serves(self) -> bool:
        command = ["timeout", "10", "sh", "-c", WRITE[self.kind]]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    def fail_over(self) -> None:
        self.hawiz("failover", "--yes")
        self.active, self.standby = self.standby, self.active

    def leftovers(self, node: str) -> str:
        """Files, mounts, control groups and processes of a sandbox."""
        script = f"""ls -d {HOME}* /srv/data/.hawiz-drill* 2>/dev/null || :
            grep -ls 'hawiz-dril[l]' /proc/self/mounts /proc/[0-9]*/cgroup || :
            grep -lsa 'drill/sandbo[x]' /proc/[0-9]*/cmdline || :"""
        ended = self.enter(node, script)
        assert ended.returncode == 0, f"{node}: {ended.stderr}"
        return ended.stdout.strip()

    def await_removal(self, node: str) -> None:
        until(lambda: not self.leftovers(node), f"the sandbox on {node} is gone")

    def build(self) -> None:
        self.on(self.active, SEED[self.kind])
        self.hawiz("setup", self.active, self.standby, "--yes")
        if self.kind == "service":
            self.hawiz("run", "rejoin", "--on", self.standby, "--yes")
        else:
            self.hawiz("activate", "--on", self.active, "--yes")
        if self.kind in ("postgres", "mariadb"):
            typed = self.answers("clone/copy-the-primary-to-target", self.standby)
            self.hawiz("run", "clone", "--on", self.standby, "--yes", *typed)
        (self.station / "write.sh").write_text(WRITE[self.kind])
        self.site.write_text(self.site.read_text() + '\n[service]\ncommand = ["sh", "write.sh"]\nwithin = "3s"\n')
        until(lambda: self.attempt("status")[0] == 0, "the pair is healthy")


@contextmanager
def system(kind: str, data: str = "rsync") -> Iterator[System]:
    with booted(kind, data) as run:
        hosts = System(run, kind)
        if kind == "service":
            hosts.set_input("data", f'"{data}"')
        hosts.build()
        yield hosts
