"""generated SEEDS: MySQL clusters whose options a seed chooses, on booted hosts. As root.

The vendor's statements build the replication. hawiz takes it over, moves the primary there and back, replaces it after a power
cut, and makes it a standby again. SEEDS is a number or a range such as 1-100. The screens are in target/clusters.
"""

import os
import random
import subprocess
import sys
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from tests.support.story import ROOT, VIP, until
from tests.system.contract.hosts import call
from tests.system.contract.observer import Observer
from tests.system.contract.sites import Site, site
from tests.system.contract.subjects.mariadb import query
from tests.system.contract.subjects.mysql import MySQL

LOGS = ROOT / "target/clusters"
SEMI_SYNC = "plugin_load_add = semisync_source.so;semisync_replica.so\nrpl_semi_sync_replica_enabled = 1"


@dataclass(frozen=True)
class Option:
    # Lines for the configuration of all nodes, and statements for the first primary.
    conf: str = ""
    data: str = ""
    # A cluster has at most one option of a group.
    group: str = ""


OPTIONS = {
    "8.0": Option(),
    "three nodes": Option(),
    "host names": Option(),
    "no virtual IP yet": Option(),
    "replication without TLS": Option(),
    "file and position": Option(),
    "standby with read_only only": Option(),
    "semi-synchronous": Option(SEMI_SYNC, "set persist rpl_semi_sync_source_enabled = 1"),
    "logs in another folder": Option("log_bin = /srv/logs/bin\nrelay_log = /srv/logs/relay"),
    "statement format": Option("binlog_format = STATEMENT", group="format"),
    "minimal rows": Option("binlog_row_image = MINIMAL", group="format"),
    "compressed log": Option("binlog_transaction_compression = ON"),
    "one applier": Option("replica_parallel_workers = 1"),
    "relay_log_recovery": Option("relay_log_recovery = 1"),
    "skip_replica_start": Option("skip_replica_start"),
    "ANSI mode": Option("sql_mode = ANSI,NO_BACKSLASH_ESCAPES"),
    "no autocommit": Option(),
    "lower-case names": Option("lower_case_table_names = 1"),
    "latin1": Option("character_set_server = latin1"),
    "trigger": Option(data="create trigger app.keep before insert on app.written for each row set new.n = new.n"),
    "view and routine": Option(data="create view app.v as select n from app.written; create procedure app.p() do 1"),
    "odd database name": Option(data="create database `o'd ``b`; create table `o'd ``b`.`t t` (n int primary key)"),
    "role": Option(data="create role reader; grant select on app.* to reader; grant reader to app"),
    "the application is an administrator": Option(data="grant all on *.* to app"),
    "purged logs": Option(),
}


def draw(seed: int) -> dict[str, Option]:
    """Each option with a chance of a quarter."""
    chance = random.Random(seed)
    names = {option.group or name: name for name, option in OPTIONS.items() if chance.random() < 0.25}
    return {name: OPTIONS[name] for name in names.values()}


class Generated(MySQL):
    chosen: dict[str, Option]

    def sql(self, node: str, statements: str) -> str:
        return self.hosts.on(node, f"mysql -N <<'END'\nset autocommit = 1, sql_mode = ''; {statements}\nEND")

    def write(self, number: int) -> None:
        # MySQL 8.0 tells the driver that autocommit is on, whatever its setting.
        query(VIP, f"insert into app.written values ({number})", "set autocommit = 1")

    def initialize(self, node: str) -> None:
        """An initialisation takes a quarter of a cluster's time, so later nodes get a copy of its result."""
        kept = LOGS / "-".join(["mysql-data", os.environ["HAWIZ_LAB_MYSQL"], *({"lower-case names"} & set(self.chosen))])
        data = self.hosts.path(node, "/var/lib/mysql")
        self.hosts.on(node, "install -d -o mysql -g mysql /run/mysqld /var/lib/mysql")
        if kept.exists():
            call("cp", "-aT", str(kept), str(data))
        else:
            self.hosts.on(node, "mysqld --initialize-insecure --skip-log-bin; rm /var/lib/mysql/auto.cnf")
            with tempfile.TemporaryDirectory(dir=LOGS) as folder, suppress(OSError):
                call("cp", "-a", str(data), folder)
                # It fails if another node was quicker.
                Path(folder, "mysql").rename(kept)
        self.hosts.on(node, "systemctl -q enable --now mysql")

    def install(self) -> None:
        primary, *standbys = self.nodes
        for node in self.nodes:
            with self.hosts.path(node, "/etc/mysql/my.cnf").open("a") as file:
                file.writelines(f"{'loose-' * line.startswith('rpl_')}{line}\n" for line in self.conf())
            self.hosts.on(node, "install -d -o mysql -g mysql /srv/logs")
        super().install()
        self.sql(primary, "create user repl identified by 'secret'; grant replication slave on *.* to repl")
        for statements in filter(None, (option.data for option in self.chosen.values())):
            self.sql(primary, statements)
        for node in standbys:
            self.follow(node, primary)
        # In the option file, it would fail the initialisation.
        for node in self.nodes if "no autocommit" in self.chosen else ():
            self.sql(node, "set persist autocommit = 0")
        if "purged logs" in self.chosen:
            newest = self.sql(primary, "flush local binary logs; show binary logs").splitlines()[-1].split()[0]
            self.sql(primary, f"purge binary logs to '{newest}'")
        if "no virtual IP yet" not in self.chosen:
            self.hosts.on(primary, f"ip addr add {VIP}/8 dev eth0")

    def conf(self) -> list[str]:
        return [line for option in self.chosen.values() for line in option.conf.splitlines()]

    def follow(self, node: str, primary: str) -> None:
        source = primary if "host names" in self.chosen else self.hosts.address[primary]
        options = [f"source_host = '{source}'", "source_user = 'repl'", "source_password = 'secret'"]
        options.append("get_source_public_key = 1" if "replication without TLS" in self.chosen else "source_ssl = 1")
        options += ["source_auto_position = 1"] * ("file and position" not in self.chosen)
        switch = "read_only" if "standby with read_only only" in self.chosen else "super_read_only"
        self.sql(node, f"change replication source to {', '.join(options)}; start replica; set persist {switch} = 1")
        wanted = self.sql(primary, "select @@gtid_executed")
        assert self.sql(node, f"select wait_for_executed_gtid_set('{wanted}', 60)") == "0", "the cluster was not built"


def check(built: Site, observer: Observer, primary: str) -> None:
    """Each node follows, no acknowledged write is missing, and hawiz agrees."""
    subject = built.subject
    assert isinstance(subject, Generated) and built.await_health(subject.nodes)[0] == primary
    assert not observer.missing(observer.acknowledged), "an acknowledged write is lost"
    assert not observer.has_seen_two_active and not observer.incomplete(subject.nodes)
    if "semi-synchronous" in subject.chosen:
        status = "show status like 'Rpl_semi_sync_source_status'"
        until(lambda: subject.sql(primary, status).endswith("ON"), "commits are semi-synchronous")
    built.console.must("status")


def play(chosen: dict[str, Option]) -> None:
    os.environ["HAWIZ_LAB_MYSQL"] = "8.0" if "8.0" in chosen else "9" if os.environ.get("HAWIZ_MYSQL9") else "8.4"
    Generated.chosen = chosen
    with site(Generated, 2 + ("three nodes" in chosen), has_systemd=True, is_for_one_case=True) as built:
        observer, hosts, must = Observer(built.subject), built.hosts, built.console.must
        first, second = built.subject.nodes[:2]
        check(built, observer, first)
        for target in (second, first):
            with observer.watching():
                must("failover", "--to", target)
            check(built, observer, target)
        # Only a semi-synchronous write must survive the power cut.
        with observer.watching(lambda: "semi-synchronous" in chosen or not hosts.is_on(first)):
            hosts.switch_off(first)
            must("failover", "--from", first, "--unplanned")
        successor = observer.active_nodes()[0]
        with observer.watching():
            hosts.switch_on(first)
            if f"run clone --on {first}" in " ".join(built.console.converse(("settle",)).text.split()):
                must("run", "clone", "--on", first)
                must("settle")
        check(built, observer, successor)


def main(seeds: str) -> int:
    ends, wrong = seeds.split("-"), 0
    LOGS.mkdir(parents=True, exist_ok=True)
    for seed in range(int(ends[0]), int(ends[-1]) + 1):
        # A process stays in the network of its hosts.
        with (LOGS / f"mysql-{seed}.log").open("w") as log:
            command = [sys.executable, "-B", "-u", "-m", __spec__.name, "--inside", str(seed)]
            code = subprocess.run(command, cwd=ROOT, stdout=log, stderr=log, check=False).returncode
        wrong += code != 0
        print(f"{seed}: {'WRONG' if code else 'right'} ({'; '.join(draw(seed))})", flush=True)
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(play(draw(int(sys.argv[2]))) if sys.argv[1] == "--inside" else main(sys.argv[1]))
