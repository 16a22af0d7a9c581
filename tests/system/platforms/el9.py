"""What an operator meets on hosts with the layout of EL 9: the default firewall, missing packages, and Red Hat's units."""

import re
import tomllib

from tests.support.story import until
from tests.system.platforms.shares import write_to_the_database_of_xcat
from tests.system.wizard.sites import Site

PORTS = {"postgres": [5432], "mariadb": [3306], "valkey": [6379], "service": [8080], "xcat": [3001, 3002, 80, 5432]}
PACKAGES = {"postgres": "tar postgresql-contrib", "service": "rsync", "xcat": "rsync"}
UNITS = {"postgres": "postgresql", "mariadb": "mariadb", "valkey": "redis"}
COMMAND = re.compile(r"[Oo]n (\w+): (dnf install [-a-z ]+?(?=;| \w+\d| warning| Warnings| hint| error|$)|firewall-cmd .*? --permanent(?: --add-port=\d+/tcp)+)")


def one_line(text: str) -> str:
    return " ".join(text.split())


def open_ports(hosts: Site, node: str, ports: list[int]) -> None:
    options = " ".join(f"--add-port={port}/tcp" for port in ports)
    hosts.on(node, f"firewall-cmd -q {options}; firewall-cmd -q --permanent {options}")


def write_site_file(hosts: Site) -> None:
    """By `init`. The lab adds only its fence devices."""
    text = hosts.site.read_text()
    former = tomllib.loads(text)
    hosts.site.unlink()
    with (hosts.station / "config").open("a") as config:
        config.write(f"  IdentityFile {hosts.station}/key\n")
    inputs = {name: " ".join(value) if isinstance(value, list) else value for name, value in former["inputs"].items() if name != "db_dir"}
    nodes = [f"--node={name}=root@{node['address']}" for name, node in former["nodes"].items()]
    hosts.hawiz("init", former["playbook"], *nodes, *(f"--set={name}={value}" for name, value in inputs.items()))
    fences = "".join(f"\n[{part}" for part in text.split("\n[") if ".fence]" in part)
    hosts.site.write_text(hosts.site.read_text() + fences)


def the_obstacles_come_first_with_their_commands(hosts: Site) -> None:
    world, nodes = hosts.kind.world, hosts.kind.nodes
    is_database = world in UNITS
    if not is_database:
        # Clients have always reached the active node.
        open_ports(hosts, hosts.active, PORTS[world])
    if world == "xcat":
        open_ports(hosts, hosts.standby, [5432])
        write_to_the_database_of_xcat(hosts)
    write_site_file(hosts)
    code, said = hosts.attempt("setup", "all", "--finish", "--yes", *["--dryrun"] * (world == "xcat"))
    print(said, flush=True)
    assert "setup --on" not in said and (code == 4 or world == "xcat")
    commands = set(COMMAND.findall(one_line(said)))
    assert {(node, f"dnf install {PACKAGES[world]}") for node in nodes if world in PACKAGES} <= commands, commands
    for node in nodes:
        hosts.on(node, "test ! -e /etc/hawiz")
        assert (node, True) in {(on, "firewall-cmd" in command) for on, command in commands} or not is_database and node == hosts.active
    for node, command in commands:
        hosts.on(node, command)
    hosts.flush()


def a_closed_port_stops_a_planned_failover(hosts: Site) -> None:
    port = PORTS[hosts.kind.world][0]
    hosts.on(hosts.standby, f"firewall-cmd -q --remove-port={port}/tcp")
    said = one_line(hosts.hawiz("failover", "--yes", code=4, says=f"{hosts.active} cannot reach port {port} of {hosts.standby}"))
    print(said, flush=True)
    assert "--override failover/access/" in said and "setup" not in said
    for node, command in set(COMMAND.findall(said)):
        hosts.on(node, command)


def the_primary_survives_a_restart(hosts: Site) -> None:
    """As at each `dnf update`. The stop script of Redis fails, because the password has a blank."""
    written = hosts.write()
    hosts.on(hosts.active, f"systemctl restart {UNITS[hosts.kind.world]}")
    hosts.is_healthy()
    assert hosts.writes() >= written


def the_log_of_an_incident_survives_the_rewind(hosts: Site) -> None:
    lost, data = hosts.active, "/var/lib/pgsql/data"
    hosts.on(lost, f"for log in {data}/log/*; do echo 'the cause' >>$log; done; sync")
    hosts.power(lost, "off")
    hosts.hawiz("failover", "--from", lost, "--unplanned", "--yes", *hosts.fence_answer(lost))
    hosts.has_moved()
    hosts.power(lost, "on")
    hosts.hawiz("run", "rejoin", "--on", lost, "--yes", *hosts.answers("rejoin/rewind-target", lost), says="former log is kept")
    hosts.on(lost, f"grep -rqx 'the cause' {data}.old-log-*")
    hosts.hawiz("settle", "--yes")
    hosts.is_healthy()


def the_cause_of_a_failed_start_is_named(hosts: Site) -> None:
    """Only the file of the logging collector has it."""
    rules = "/var/lib/pgsql/data/pg_hba.conf"
    hosts.on(hosts.standby, f"systemctl stop postgresql; echo nonsense >>{rules}; sleep 1; ! systemctl start postgresql")
    hosts.hawiz("run", "rejoin", "--on", hosts.standby, "--yes", code=4, says=f"has refused to start because of {rules}")
    hosts.on(hosts.standby, f"sed -i /nonsense/d {rules}; systemctl start postgresql")
    hosts.is_healthy()


def checks_do_not_get_a_node_blocked(hosts: Site) -> None:
    """MariaDB blocks a host after `max_connect_errors` connections in a row that end before the login."""
    aborted = "mariadb -Ne \"show global status like 'Aborted_connects_preauth'\""
    before = hosts.on(hosts.active, aborted)
    hosts.hawiz("check", "failover", "--strict")
    assert hosts.on(hosts.active, aborted) == before


def xcat_passes_a_live_drill(hosts: Site) -> None:
    hosts.hawiz("drill", "--live", "--yes")
    hosts.is_healthy()


JOBS = r"""for name in system user script link python other denied; do touch /run/$name.log; done
echo '* * * * * root echo >>/run/system.log' >/etc/cron.d/notes.v2; echo '-* * * * * echo >>/run/user.log' | crontab -
echo '* * * * * root run-parts /etc/cron.daily' >/etc/cron.d/daily; cd /etc/cron.daily
printf '#!/bin/bash\necho >>/run/script.log\n' >notes.sh; printf '#!/bin/sh\necho >>/run/denied.log\n' >purge; echo purge >jobs.deny
printf '#!/bin/sh\necho >>/run/link.log\n' >/usr/local/bin/tidy; ln -s ../../usr/local/bin/tidy tidy
printf '#!/usr/bin/python3\nprint(file=open("/run/python.log", "a"))\n' >report
printf '#!/bin/sh\nmountpoint -q /mnt || mount -t tmpfs backup /mnt\necho >>/run/other.log\n' >backup; chmod +x notes.sh purge tidy report backup"""
LISTED = ["/etc/cron.d/notes.v2", "/var/spool/cron/root", *(f"/etc/cron.daily/{name}" for name in ("notes.sh", "purge", "tidy", "report"))]
FILES = "cd /etc/cron.daily; stat -c '%N %a' * .h* 2>/dev/null || :; cat * /etc/cron.d/* /var/spool/cron/*"


def jobs_that_run(hosts: Site, node: str) -> set[str]:
    hosts.on(node, "sleep 1; truncate -s 0 /run/*.log")
    until(lambda: int(hosts.on(node, "wc -l </run/other.log")) > 2, "cron has started its jobs several times")
    return set(hosts.on(node, "find /run -maxdepth 1 -name '*.log' -size +0 -printf '%f '").replace(".log", "").split())


def cron_jobs_keep_to_the_active_node(hosts: Site) -> None:
    every_job = {"system", "user", "script", "link", "python", "other"}
    for node in hosts.kind.nodes:
        hosts.on(node, JOBS)
    before = hosts.on(hosts.standby, FILES)
    hosts.set_input("active_jobs", str(LISTED))
    print(hosts.hawiz("setup", "all", "--finish", "--yes", says="line 1 of /etc/cron.d/notes.v2 on web1 becomes: * * * * * root [ -e /run/"))
    assert (jobs_that_run(hosts, hosts.active), jobs_that_run(hosts, hosts.standby)) == (every_job, {"other"})
    hosts.on(hosts.standby, "umount /mnt")
    until(lambda: hosts.inside(hosts.standby, "mountpoint /mnt")[0] == 0, "the host sees the mount of another job")
    hosts.hawiz("check", "failover", "--strict")

    hosts.on(hosts.standby, "echo '-* * * * * echo >>/run/user.log' | crontab -")
    hosts.hawiz("status", code=4, says="a job in /var/spool/cron/root lacks its condition")
    hosts.hawiz("setup", "all", "--yes")
    assert jobs_that_run(hosts, hosts.standby) == {"other"}

    hosts.set_input("active_jobs", '["none"]')
    hosts.hawiz("setup", "all", "--yes")
    assert hosts.on(hosts.standby, FILES) == before
    for node in hosts.kind.nodes:
        hosts.on(node, "rm /etc/cron.d/[dn]* /var/spool/cron/* /etc/cron.daily/*")
    hosts.flush()


TRIALS = {
    "postgres": (the_primary_survives_a_restart, the_cause_of_a_failed_start_is_named, the_log_of_an_incident_survives_the_rewind),
    "mariadb": (the_primary_survives_a_restart, checks_do_not_get_a_node_blocked),
    "valkey": (the_primary_survives_a_restart,),
    "service": (cron_jobs_keep_to_the_active_node,),
    "xcat": (xcat_passes_a_live_drill,),
}
