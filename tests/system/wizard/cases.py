"""Incidents. After each one the wizard restores service and redundancy, or names what a person must do.

Its argument: service|postgres|xcat
"""

import shlex
import subprocess
import sys

from tests.support.story import VIP, Story, until
from tests.system.drills.systems import PSQL
from tests.system.wizard.operator import agreement, follow, start, wizard
from tests.system.wizard.sites import Site, site


def lose_the_active_node(hosts: Site, says: tuple[str, ...]) -> str:
    """The node is silent already. Returns its name."""
    lost = hosts.active
    wizard(hosts, 7, ("$ hawiz failover", *says, "Done and verified", f"Manual action needed: bring {lost} back"))
    hosts.has_moved()
    return lost


def the_active_node_is_off_and_returns(hosts: Site) -> None:
    hosts.power(hosts.active, "off")
    lost = lose_the_active_node(hosts, (*hosts.kind.loss, "Cut the power"))
    assert f"{lost} is safe to switch on" in " ".join(hosts.attempt("status")[1].split())
    hosts.power(lost, "on")
    wizard(hosts, says=("$ hawiz settle",))
    hosts.is_healthy()


def first_menu(hosts: Site) -> str:
    """With the default time limits."""
    screen = start(hosts, timeout="")
    screen.question()
    screen.kill()
    return " ".join(screen.text().split())


def the_peers_tell_a_lost_node_from_a_blocked_one(hosts: Site) -> None:
    with hosts.dropping(hosts.active, "tcp dport 22"):
        said = first_menu(hosts)
        assert "no answer within 2 s" in said and "NO SERVICE" not in said, said
    with hosts.dropping(hosts.active, f"ip daddr != {VIP}"):
        said = first_menu(hosts)
        assert "cannot be reached" in said and "NO SERVICE" not in said, said
    with hosts.dropping(hosts.active, "meta l4proto != udp"):
        said = first_menu(hosts)
        assert "NO SERVICE" in said and "no answer in 1 s" in said and "If " + hosts.active + " is lost: fail over" in said, said
    hosts.is_healthy()


def lost_packets_do_not_make_a_node_look_lost(hosts: Site) -> None:
    # The kernel alone would send its third request after two or three seconds.
    with hosts.dropping(hosts.standby, "tcp dport 22 tcp flags syn ip saddr != 10.5.106.10-10.5.106.13 numgen inc mod 1000 < 2"):
        assert "cannot be reached" not in hosts.attempt("status", "--timeout", "2", "--output", "json")[1]


def the_cable_of_the_active_node_is_pulled(hosts: Site) -> None:
    hosts.cable(hosts.active, "down")
    lost = lose_the_active_node(hosts, ("Cut the power",))
    hosts.cable(lost, "up")
    hosts.power(lost, "on")
    wizard(hosts)
    hosts.is_healthy()


def both_nodes_are_rebooted(hosts: Site) -> None:
    hosts.reboot(hosts.active, hosts.standby)
    wizard(hosts)
    hosts.is_healthy()


def the_service_has_crashed(hosts: Site) -> None:
    hosts.on(hosts.active, f"systemctl kill -s KILL {hosts.kind.unit}; systemctl stop {hosts.kind.unit}")
    wizard(hosts, says=(f"{hosts.active}: {hosts.kind.unit} is", "the end of", f"$ hawiz activate --on {hosts.active}", "Continue?"))
    hosts.is_healthy()


def a_fault_just_after_a_boot_may_not_last(hosts: Site) -> None:
    # The age of the host must not depend on how long the earlier cases took.
    fake = """#!/bin/sh
        case $* in *UserspaceTimestampMonotonic*) awk '{ printf "%.0f\\n", ($1 - AGE) * 1000000 }' /proc/uptime ;; *) exec /bin/systemctl "$@" ;; esac"""
    hosts.on(hosts.active, f"systemctl stop {hosts.kind.unit}")
    for age in (5, 65):
        script = shlex.quote(fake.replace("AGE", str(age)))
        hosts.on(hosts.active, f"printf '%s\\n' {script} >/usr/local/bin/systemctl; chmod +x /usr/local/bin/systemctl")
        said = " ".join(hosts.attempt("status")[1].split())
        assert (f"{hosts.active}: it booted" in said) == (age < 60), said
    hosts.on(hosts.active, "rm /usr/local/bin/systemctl")
    wizard(hosts)
    hosts.is_healthy()


def the_disk_of_the_active_node_is_full(hosts: Site) -> None:
    with hosts.full_disk():
        wizard(hosts, 4, ("Manual action needed: correct this:", "is full"))
    hosts.is_healthy()


def a_colleague_continues_a_run(hosts: Site) -> None:
    screen = start(hosts.colleague, "failover", "--ask-each-stage")
    follow(screen, lambda _: f" {VIP}/" not in hosts.on(hosts.active, "ip -o addr") or hosts.kind.pauses_at(screen.text()))
    screen.kill()
    wizard(hosts, says=("$ hawiz unlock", "$ hawiz resume"))
    hosts.has_moved()
    hosts.is_healthy()


def a_colleague_wakes_up_after_the_run_is_finished(hosts: Site) -> None:
    screen = start(hosts.colleague, "failover", "--ask-each-stage")
    follow(screen, lambda _: f" {VIP}/" not in hosts.on(hosts.active, "ip -o addr"))
    wizard(hosts, says=("$ hawiz unlock", "$ hawiz resume"))
    hosts.has_moved()
    screen.type("y\r")
    end = follow(screen).rsplit("exit 5", 1)[1]
    assert "has been down" not in end and f"{hosts.active} not changed from here" in end
    hosts.is_healthy()


def a_lock_is_stale(hosts: Site) -> None:
    screen = start(hosts.colleague, "failover")
    follow(screen, lambda question: "Continue?" in question)
    screen.kill()
    assert "$ hawiz resume" not in wizard(hosts, says=("$ hawiz unlock",))
    hosts.is_healthy()


def both_nodes_are_active(hosts: Site) -> None:
    hosts.on(hosts.standby, hosts.kind.second_start)
    until(lambda: hosts.status()["state"] == "split-brain", "both are active")
    facts = [f"{node}: {text}" for node in hosts.kind.nodes for text in hosts.kind.writes]
    wizard(hosts, says=("SPLIT BRAIN", *facts, "Manual action needed: decide", f"$ hawiz deactivate --on {hosts.standby}"))
    hosts.is_healthy()


def attest_wrongly(hosts: Site, node: str) -> None:
    hosts.cable(node, "down")
    with hosts.without_fence_devices():
        hosts.hawiz("failover", "--from", node, "--unplanned", "--attest", node, "--yes")
    until(hosts.serves, "the client gets an answer")
    hosts.cable(node, "up")


def the_former_node_gives_up_after_a_wrong_attestation(hosts: Site) -> None:
    former = hosts.active
    attest_wrongly(hosts, former)
    hosts.has_moved()
    until(lambda: hosts.inside(former, f"systemctl is-active {hosts.kind.unit}")[1] == "inactive", "its guard has stopped the service")
    assert VIP not in hosts.on(former, "ip -o addr")
    wizard(hosts, says=("$ hawiz settle",))
    hosts.is_healthy()


def the_former_node_is_kept_after_a_wrong_attestation(hosts: Site) -> None:
    kept, other = hosts.active, hosts.standby
    # Only a node without a watcher stays active. The reboot starts it again.
    hosts.on(kept, "systemctl stop 'hawiz-watch-*'")
    attest_wrongly(hosts, kept)
    until(lambda: hosts.status()["state"] == "split-brain", "both are active")
    # Like a router, the client does not ask again for a long time.
    mac = {node: hosts.on(node, "ip -br link show eth0").split()[2] for node in (kept, other)}
    subprocess.run(["ip", "neigh", "replace", VIP, "dev", "br0", "lladdr", mac[other], "nud", "stale"], check=True)
    hosts.hawiz("deactivate", "--on", other, "--yes", says=f"{kept} has {VIP}, and has announced it")
    assert mac[kept] in subprocess.run(["ip", "neigh", "show", VIP], capture_output=True, text=True, check=True).stdout
    hosts.hawiz("settle", "--yes", code=4, says=f"run rejoin --on {other}")
    text = wizard(hosts, says=(f"$ hawiz run rejoin --on {other}", "$ hawiz settle", f"Recorded: {kept} was activated"))
    assert "Not ready" not in text and "announced" not in text
    hosts.is_healthy()
    hosts.reboot(kept)
    hosts.is_healthy()


def the_server_is_stopped_by_a_signal(hosts: Site) -> None:
    hosts.on(hosts.active, f"systemctl kill -s STOP {hosts.kind.unit}")
    screen = start(hosts)
    text = follow(screen)
    hosts.on(hosts.active, f"systemctl kill -s CONT {hosts.kind.unit}")
    assert screen.code in (4, 7) and "Manual action needed" in text and "kill -CONT" in text and "serves clients" not in text
    hosts.is_healthy()


def the_service_does_not_start_again(hosts: Site) -> None:
    broken, unit = hosts.active, hosts.kind.unit
    folder = f"/run/systemd/system/{unit}.service.d"
    hosts.on(broken, f"mkdir -p {folder}; printf '[Service]\\nExecStartPre=/bin/false\\n' >{folder}/broken.conf; systemctl daemon-reload")
    hosts.on(broken, f"systemctl stop {unit}")
    screen = start(hosts)
    text = follow(screen, lambda _: "$ hawiz failover" in screen.text() and hosts.serves())
    screen.kill()
    assert "$ hawiz resume" not in text and text.count("$ hawiz activate") == 1, text
    # `service` has taken its folders before the start.
    assert hosts.kind.world == "service" or "nothing was changed" in text and "$ hawiz rollback" not in text, text
    hosts.has_moved()
    hosts.on(broken, f"rm -r {folder}; systemctl daemon-reload")
    wizard(hosts)
    hosts.is_healthy()


def a_start_that_has_just_failed_is_not_recommended(hosts: Site) -> None:
    broken, unit = hosts.active, hosts.kind.unit
    folder = f"/run/systemd/system/{unit}.service.d"
    hosts.on(broken, f"printf '[Service]\\nExecStartPre=/bin/sh -c \"echo no licence; false\"\\n' | install -D /dev/stdin {folder}/broken.conf")
    hosts.on(broken, f"systemctl daemon-reload; ! systemctl restart {unit}")
    until(lambda: hosts.inside(broken, f"systemctl is-failed {unit}")[1] == "failed", "systemd gives up")
    screen = start(hosts)
    text = follow(screen, lambda _: True)
    screen.kill()
    assert "> " in text and "fail over" in text.split("> ")[-1].split("(recommended)")[0], text
    assert hosts.kind.world != "service" or "| no licence" in text, text
    hosts.on(broken, f"rm -r {folder}; systemctl daemon-reload; systemctl reset-failed {unit}")
    wizard(hosts)
    hosts.is_healthy()


def the_standby_may_no_longer_replicate(hosts: Site) -> None:
    hosts.on(hosts.active, f"{PSQL} -c 'alter role replicator nologin' -c 'select pg_terminate_backend(pid) from pg_stat_replication'")
    text = wizard(hosts, 4, (f"{hosts.standby} is not a standby", "not permitted to log in", 'ALTER ROLE "replicator" LOGIN', "Manual action needed"))
    assert "$ hawiz setup" not in text, text
    hosts.on(hosts.active, f"{PSQL} -c 'alter role replicator login'")
    until(lambda: hosts.attempt("status")[0] == 0, "it streams again")


def enter_alone_changes_nothing(hosts: Site) -> None:
    hosts.hawiz("deactivate", "--on", hosts.active, "--yes")
    before = hosts.status()["state"]
    screen = start(hosts)
    for _ in range(8):
        assert screen.question(), screen.text()
        screen.type("\r")
    screen.question()
    screen.kill()
    assert "Five invalid answers" in screen.text() and hosts.status()["state"] == before, screen.text()
    screen = start(hosts, "activate", "--on", hosts.active)
    question = screen.question()
    assert question and not hosts.serves(), "no activation without a question"
    screen.type(agreement(question))
    follow(screen)
    assert hosts.kind.world != "xcat" or len(screen.lines()) <= 48
    hosts.is_healthy()


OWN_CASES = {
    "service": [
        a_fault_just_after_a_boot_may_not_last,
        the_server_is_stopped_by_a_signal,
        the_service_does_not_start_again,
        a_start_that_has_just_failed_is_not_recommended,
        a_colleague_wakes_up_after_the_run_is_finished,
        the_former_node_gives_up_after_a_wrong_attestation,
        the_former_node_is_kept_after_a_wrong_attestation,
    ],
    "postgres": [
        the_peers_tell_a_lost_node_from_a_blocked_one,
        lost_packets_do_not_make_a_node_look_lost,
        the_server_is_stopped_by_a_signal,
        the_service_does_not_start_again,
        a_start_that_has_just_failed_is_not_recommended,
        the_standby_may_no_longer_replicate,
    ],
}

STORY = Story(
    site(sys.argv[1]),
    [
        the_service_has_crashed,
        a_lock_is_stale,
        enter_alone_changes_nothing,
        the_active_node_is_off_and_returns,
        both_nodes_are_rebooted,
        the_disk_of_the_active_node_is_full,
        the_cable_of_the_active_node_is_pulled,
        a_colleague_continues_a_run,
        *OWN_CASES.get(sys.argv[1], []),
        both_nodes_are_active,
    ],
)
