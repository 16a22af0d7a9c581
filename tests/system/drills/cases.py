"""cases [rsync|btrfs]: what a drill of the playbook `service` promises."""

import subprocess
import sys

from tests.support.story import VIP, Story, read_until, result
from tests.system.drills.systems import HOME, System, system

# What an ordinary unit may do at its start. In the sandbox each write succeeds, and each way out fails.
REACHES_OUT = """#!/bin/sh -e
for file in /etc/reached /run/reached /dev/shm/reached '/mnt/a share/reached' /srv/data/notes/reached; do touch "$file"; done
test -e '/mnt/a share/there'
python3 -c "import os; os.rename('/var/cache', '/var/renamed')"
systemctl stop ssh
for way in 'socket.AF_UNIX).connect("/var/tmp/mail"' ').connect(("10.5.106.11", 22)' ').connect(("127.0.0.1", 22)'; do
  if python3 -c "import socket; socket.socket($way)"; then exit 1; fi
done
test ! -w /proc/sys/vm/overcommit_memory
"""
LISTENS = "import socket, time; s = socket.socket({}); s.bind({}); s.listen(); time.sleep(999)"
OWN_PLAYBOOK = f"""format = 1
title = "Notes"
drill.folders = ["/srv/data/notes"]
[[inactive]]
stage = "Inactive?"
step = [{{ name = "Stopped", check.service-inactive = {{ unit = "notes" }} }}]
[[activate]]
stage = "Start"
step = [
  {{ name = "Pass the guard", run.own = {{ record = "/run/hawiz-notes.owner" }} }},
  {{ name = "Take it", run.ip-add = {{ address = "{VIP}", prefix = 8, dev = "eth0", announce = "background" }} }},
  {{ name = "Start notes", run.service-start = {{ unit = "notes" }} }},
]
[[deactivate]]
stage = "Stop"
step = [
  {{ name = "Stop notes", run.service-stop = {{ unit = "notes" }} }},
  {{ name = "Give it up", run.ip-del = {{ address = "{VIP}" }} }},
]
"""


def before_start(hosts: System, node: str, command: str) -> None:
    folder = "/etc/systemd/system/notes.service.d"
    hosts.on(node, f"printf '[Service]\nExecStartPre=+{command}\n' >{folder}/case.conf; systemctl daemon-reload")


def begin_with_standby(hosts: System, node: str) -> None:
    """The state in which a case begins: this node is the standby, and its unit is unchanged."""
    for each in (hosts.active, hosts.standby):
        hosts.on(each, "rm -f /etc/systemd/system/notes.service.d/case.conf; systemctl daemon-reload")
    if hosts.standby != node:
        hosts.fail_over()


def waiting_drill(hosts: System, *flags: str) -> subprocess.Popen[str]:
    """A drill whose unit never finishes its start."""
    before_start(hosts, hosts.standby, 'sh -c "test ! -e /dev/sandbox || sleep 999"')
    drill = hosts.start("drill", "--yes", *flags)
    read_until(drill, "change: Start notes")
    return drill


def the_copy_serves_and_reaches_nothing(hosts: System) -> None:
    begin_with_standby(hosts, "web2")
    mail = LISTENS.format("socket.AF_UNIX", '"/var/tmp/mail"')
    hosts.on("web2", f"cat >/usr/local/bin/reach <<'END'\n{REACHES_OUT}END\nchmod +x /usr/local/bin/reach")
    hosts.on("web2", "mkdir '/mnt/a share'; mount -t tmpfs share '/mnt/a share'; touch '/mnt/a share/there'")
    hosts.on("web2", f"systemd-run -q python3 -c '{mail}'; until test -S /var/tmp/mail; do sleep 0.1; done")
    before_start(hosts, "web2", "/usr/local/bin/reach")
    site = hosts.site.read_text().replace("[service]", "[[service]]")
    hosts.site.write_text(f'{site}[[service]]\nurl = "http://{VIP}:8080/"\n')
    hosts.hawiz("drill", "--dryrun", says="Stop notes (web1): it needs another machine")
    assert hosts.status()["failover_proven"] is None
    said = hosts.hawiz("drill", "--yes", says="done and verified")
    assert "sh succeeds on web2" in said and "skipped Fencing" in said, said
    assert hosts.on("web2", "systemctl is-active ssh; find /etc /run /dev/shm /mnt /srv -name reached || :") == "active"
    hosts.await_removal("web2")
    status = hosts.status()
    assert (status["failover_proven_by"], status["failover_proof_outdated"]) == ("drill", None), status
    hosts.on("web2", "touch -d yesterday /usr/local/bin/notes.py")
    assert hosts.status()["failover_proof_outdated"] == "web2 has another version of the server or its unit"


def a_defect_fails_the_drill_and_leaves_no_open_run(hosts: System) -> None:
    begin_with_standby(hosts, "web2")
    before_start(hosts, "web2", "/bin/false")
    hosts.hawiz("drill", "--yes", code=4, says="Start notes (web2)")
    hosts.await_removal("web2")
    hosts.hawiz("resume", code=2, says="there is no run")
    drills = len(list(hosts.station.glob("state/runs/*-drill-*")))
    hosts.hawiz("report", "--since", "1d", says=f"{drills} drill{'s' * (drills > 1)}, 1 without success")
    for command in ("status", "check failover", "failover --yes"):
        hosts.hawiz(*command.split(), code=4, says="the last drill on web2 failed")
    hosts.hawiz("failover", "--dryrun", "--override", "drill=test", says="the last drill on web2 failed")
    before_start(hosts, "web2", "/bin/true")
    hosts.hawiz("drill", "--yes", says="done and verified")
    hosts.await_removal("web2")
    hosts.hawiz("status")


def settle_removes_what_a_killed_drill_has_left(hosts: System) -> None:
    begin_with_standby(hosts, "web2")
    drill = waiting_drill(hosts)
    drill.kill()
    hosts.hawiz("drill", "--yes", code=4, says="another drill runs")
    hosts.hawiz("settle", says="removed the sandbox of a drill from web2")
    hosts.on("web2", f"test ! -e {HOME}")
    hosts.await_removal("web2")


def a_failover_ends_the_drill(hosts: System) -> None:
    begin_with_standby(hosts, "web2")
    drill = waiting_drill(hosts)
    hosts.fail_over()
    code, said = result(drill)
    assert code == 5 and "made way" in said, said
    hosts.await_removal("web2")
    assert hosts.status()["failover_proven_by"] == "failover"


def a_taken_port_is_found(hosts: System) -> None:
    begin_with_standby(hosts, "web1")
    server = LISTENS.format("", '("", 8080)').replace("s.bind", "s.setsockopt(1, 2, 1); s.bind")
    hosts.on("web1", f"systemd-run -q -u other python3 -c '{server}'")
    hosts.hawiz("drill", "--yes", code=4, says="(python3) listens on port 8080")
    # Only the sandbox shows a port that the site file does not name.
    hosts.hawiz("drill", "--yes", "--set", "port=", code=4, says="needs port 8080, which other.service has")
    hosts.on("web1", "systemctl stop other")


def a_missing_mount_and_a_full_disk_are_found(hosts: System) -> None:
    begin_with_standby(hosts, "web1")
    hosts.on("web1", "mkdir /srv/up; echo '/dev/gone /srv/up ext4 nofail 0 2' >/etc/fstab")
    before_start(hosts, "web1", 'sh -c "echo started >/srv/up/log"\n[Unit]\nRequiresMountsFor=/srv/up')
    hosts.hawiz("drill", "--yes", code=4, says="dependency")
    hosts.on("web1", "mount -t tmpfs -o size=64k up /srv/up")
    hosts.hawiz("drill", "--yes")
    hosts.on("web1", "head -c 64K /dev/zero >/srv/up/fill")
    hosts.hawiz("drill", "--yes", code=4, says="/srv/up is full")
    hosts.on("web1", "umount /srv/up; rm /etc/fstab")


def the_copy_has_the_restrictions_of_the_node(hosts: System) -> None:
    def set_ipv6(is_off: int) -> None:
        write = f"echo {is_off} >/proc/sys/net/ipv6/conf/lo/disable_ipv6"
        subprocess.run(["nsenter", f"--net=/run/netns/hzlab-{hosts.run.name}-web1", "sh", "-c", write], check=True)

    begin_with_standby(hosts, "web1")
    before_start(hosts, "web1", 'sh -c "grep -q lo /proc/net/if_inet6 && cp /bin/true /dev/shm && /dev/shm/true"')
    hosts.hawiz("drill", "--yes", says="done and verified")
    set_ipv6(1)
    hosts.hawiz("drill", "--yes", code=4, says="Start notes")
    set_ipv6(0)
    hosts.on("web1", "mount -o remount,noexec /dev/shm")
    hosts.hawiz("drill", "--yes", code=4, says="Start notes")
    hosts.on("web1", "mount -o remount,exec /dev/shm")


def the_watchdog_ends_a_drill_without_hawiz(hosts: System) -> None:
    begin_with_standby(hosts, "web1")
    waiting_drill(hosts, "--limit", "40s").kill()
    hosts.on("web1", f"while test -e {HOME}; do sleep 0.5; done")
    hosts.hawiz("settle")
    hosts.await_removal("web1")


def the_watchdog_ends_a_drill_that_threatens_the_node(hosts: System) -> None:
    begin_with_standby(hosts, "web1")
    hosts.on("web1", "cp -a /var/lib/hawiz /var/tmp/; mount -t tmpfs -o size=64m small /var/lib/hawiz")
    hosts.on("web1", "cp -a /var/tmp/hawiz /var/lib/; sed 's/^MemAvailable:.*/MemAvailable: 9 kB/' /proc/meminfo >/run/low")
    disk = "/srv/data" if hosts.on("web1", "stat -f -c %T /srv/data") == "btrfs" else "/var/lib/hawiz"
    # It leaves 4 MiB, which is below the reserve.
    fill = f"fallocate -l $(($(stat -f -c '%a * %S' {disk}) - 4194304)) {disk}/fill; sync -f {disk}"
    for threat, relief, why in (
        (fill, f"rm {disk}/fill", "is nearly full"),
        ("mount --bind /run/low /proc/meminfo", "umount /proc/meminfo", "short of memory"),
    ):
        drill = waiting_drill(hosts)
        hosts.on("web1", threat)
        code, said = result(drill)
        assert code == 4 and why in " ".join(said.split()), said
        hosts.await_removal("web1")
        hosts.hawiz("drill", "--yes", code=4, says="MiB")
        hosts.on("web1", relief)
    hosts.on("web1", "umount -l /var/lib/hawiz")


def a_playbook_of_ones_own_names_only_its_folders(hosts: System) -> None:
    begin_with_standby(hosts, "web1")
    (hosts.station / "own.toml").write_text(OWN_PLAYBOOK)
    site = hosts.site.read_text()
    hosts.site.write_text('playbook = "own.toml"\n' + site[site.index("[nodes.") :])
    hosts.hawiz("drill", "--yes", says="done and verified")
    hosts.on("web1", "! systemctl -q is-active notes")
    before_start(hosts, "web1", "/bin/false")
    hosts.hawiz("drill", "--yes", code=4, says="Start notes")
    hosts.await_removal("web1")
    hosts.site.write_text(site)


def settle_removes_the_copy_after_a_power_cut(hosts: System) -> None:
    begin_with_standby(hosts, "web1")
    drill = waiting_drill(hosts)
    for how in ("off", "on"):
        hosts.power("web1", how)
        drill.kill()
    assert hosts.leftovers("web1")
    hosts.hawiz("settle", says="removed the sandbox")
    hosts.await_removal("web1")


def a_live_drill_returns(hosts: System) -> None:
    begin_with_standby(hosts, "web1")
    hosts.hawiz("drill", "--live", "--yes")
    status = hosts.status()
    assert (status["active"], status["failover_proven_by"]) == ("web2", "live-drill"), status


CASES = [
    the_copy_serves_and_reaches_nothing,
    a_defect_fails_the_drill_and_leaves_no_open_run,
    settle_removes_what_a_killed_drill_has_left,
    a_failover_ends_the_drill,
    a_taken_port_is_found,
    a_missing_mount_and_a_full_disk_are_found,
    the_copy_has_the_restrictions_of_the_node,
    the_watchdog_ends_a_drill_without_hawiz,
    the_watchdog_ends_a_drill_that_threatens_the_node,
    a_playbook_of_ones_own_names_only_its_folders,
    settle_removes_the_copy_after_a_power_cut,
    a_live_drill_returns,
]

STORY = Story(system("service", *sys.argv[1:]), CASES)
