"""cases rsync|btrfs|zfs: what the playbook `service` promises about its copies. As root."""

import sys
import time

from tests.support.story import Story, until
from tests.system.service_with_folders.pair import COPIER, FOLDER, NODES, Pair, pair
from tests.system.wizard.operator import start

A, B = NODES
WORK = "/srv/data/.hawiz-notes"
# zfs-fuse has neither ACLs nor extended attributes.
ATTRIBUTES = """
import os, struct
os.setxattr("marked", "user.colour", b"blue")
entries = [(1, 6, -1), (2, 4, 4242), (4, 4, -1), (16, 4, -1), (32, 0, -1)]
os.setxattr("marked", "system.posix_acl_access", struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in entries))
"""
DESCRIBE = f"""cd {FOLDER}/kinds; find . ! -type d -printf '%p %y %U:%G %m %s %T@ %l\\n' | sort; cat plain
    test plain -ef linked; test "$(du -k sparse | cut -f 1)" -lt 5000
    python3 -c 'import os; print([(n, os.getxattr("marked", n)) for n in sorted(os.listxattr("marked"))])' 2>/dev/null || :"""


def send(hosts: Pair, source: str, target: str) -> str:
    return hosts.on(source, f"{COPIER} send {target}")


def a_node_with_files_of_its_own_waits_for_rejoin(hosts: Pair) -> None:
    hosts.on(B, f"echo mine >{FOLDER}/from-the-package")
    hosts.on(A, "systemctl enable -q --now notes; ip addr add 10.5.106.7/8 dev eth0")
    hosts.hawiz("setup", A, B, "--yes")
    hosts.refuses(A, f"{COPIER} send {B}", "has files of its own")
    hosts.hawiz("failover", "--yes", code=4, says="has files of its own")
    hosts.hawiz("status", code=4, says=f"run rejoin --on {B}")
    hosts.hawiz("run", "rejoin", "--on", B, "--yes", says="from-the-package")
    assert hosts.on(B, f"cat {WORK}/kept-*/from-the-package") == "mine"
    hosts.hawiz("status", says="has kept 1 of its former files")
    hosts.on(B, f"rm -r {WORK}/kept-*")


def every_kind_of_file_survives_the_way_there_and_back(hosts: Pair) -> None:
    client = hosts.begin_on(A)
    hosts.on(
        A,
        f"""mkdir {FOLDER}/kinds; cd {FOLDER}/kinds; echo old >plain; ln plain linked; ln -s plain symbolic; mkfifo pipe
        truncate -s 200M sparse; echo end >>sparse; touch marked 'with space' "$(printf 'line\\nbreak')" ./-dash
        chown 4242:4243 marked; chmod 4750 plain; head -c 30M /dev/urandom >large""",
    )
    if hosts.data != "zfs":
        hosts.on(A, f"cd {FOLDER}/kinds; python3 - <<'END'\n{ATTRIBUTES}\nEND")
    send(hosts, A, B)
    # Neither its size nor its mtime tells of this change.
    hosts.on(A, f"cd {FOLDER}/kinds; touch -r plain /run/time; echo new >plain; touch -r /run/time plain")
    before = hosts.on(A, DESCRIBE)
    assert "new" in before and (hosts.data == "zfs" or "posix_acl_access" in before), before
    at_first = hosts.received(A)
    for source, target in [(A, B), (B, A)]:
        hosts.hawiz("failover", "--from", source, "--yes", says="done and verified")
        assert hosts.on(target, DESCRIBE) == before
        # btrfs sends this file as a reference to the former one.
        hosts.on(
            target,
            f"cd {FOLDER}; [ {hosts.data} != btrfs ] || {{ cp --reflink kinds/large new; cp -a --attributes-only kinds/large new; mv new kinds/large; }}",
        )
        assert not client.missing()
    assert hosts.received(A) - at_first < 15_000_000, "the way back was a full copy"
    hosts.on(A, f"rm -r {FOLDER}/kinds")


def a_source_that_is_empty_or_not_mounted_is_refused(hosts: Pair) -> None:
    hosts.begin_on(A)
    hosts.on(
        A, f"echo 'none {FOLDER} tmpfs noauto' >/etc/fstab" if hosts.data != "zfs" else f"mount -t tmpfs x {FOLDER}"
    )
    hosts.refuses(A, f"{COPIER} send {B}", FOLDER)
    hosts.hawiz("failover", "--yes", code=4, says=f"{A} is not changed")
    hosts.on(A, "rm /etc/fstab" if hosts.data != "zfs" else f"umount {FOLDER}")
    if hosts.data == "rsync":
        hosts.on(A, f"mv {FOLDER} /srv/away; mkdir {FOLDER}")
        hosts.refuses(A, f"{COPIER} send {B}", "empty or missing")
        hosts.refuses(A, f"rm /run/hawiz-folders/notes/pause; {COPIER} timer", "empty or missing")
        hosts.on(A, f"rmdir {FOLDER}; mv /srv/away {FOLDER}")
        hosts.hawiz("check", "failover", "--strict", code=4, says=f"the last copy to {B} has failed")
    assert hosts.on(B, f"ls {FOLDER}/notes.db")


def a_folder_that_both_nodes_have_is_not_copied(hosts: Pair) -> None:
    hosts.begin_on(A)
    # The lock stands for that of a sender on the same storage.
    hosts.on(
        B, f"flock -s {FOLDER} sh -c 'touch /run/locked; until test -e /run/free; do sleep 0.1; done' >/dev/null 2>&1 &"
    )
    until(lambda: hosts.inside(B, "test -e /run/locked")[0] == 0, "the folder is locked")
    hosts.refuses(A, f"{COPIER} send {B}", "is the same folder")
    hosts.on(B, f"touch /run/free; flock {FOLDER} true")


def the_key_of_a_peer_only_sends_copies(hosts: Pair) -> None:
    hosts.begin_on(A)
    home = "/etc/hawiz/folders/notes"
    ssh = f"ssh -i {home}/key -o UserKnownHostsFile={home}/known_hosts -o HostKeyAlias={B} 10.5.106.12"
    hosts.on(A, f"{ssh} hello")
    hosts.refuses(A, f"{ssh} 'hello; touch /run/x'", "does not understand")
    layout = hosts.on(B, "sed -n 's/^layout=//p' /var/lib/hawiz-folders/notes/state")
    hosts.refuses(A, f"{ssh} probe {layout} 1 0 0 -", "another node was made active")


def status_compares_the_age_with_rpo(hosts: Pair) -> None:
    hosts.begin_on(A)
    site = hosts.site.read_text()
    send(hosts, A, B)
    hosts.site.write_text('rpo = "1h"\n' + site)
    hosts.hawiz("status", says="(rpo 1 h")
    hosts.site.write_text('rpo = "1s"\n' + site)
    until(lambda: int(hosts.on(B, f"{COPIER} age")) > 1, "the copy is older than a second")
    hosts.hawiz("status", code=4, says="and `rpo` is 1")
    hosts.site.write_text(site)


def an_interrupted_copy_leaves_the_complete_one_and_the_old_node_keeps_its_files(hosts: Pair) -> None:
    client = hosts.begin_on(A)
    hosts.on(A, f"cd {FOLDER}; echo 1 >a-first; echo 1 >a-removed")
    send(hosts, A, B)
    hosts.on(A, f"cd {FOLDER}; echo 22 >a-first; rm a-removed; head -c 40M /dev/urandom >z-only-here; sync z-only-here")
    at_first = hosts.received(B)
    hosts.on(A, f"tc qdisc add dev eth0 root tbf rate 20mbit burst 64k latency 1s; {COPIER} send {B} >/dev/null 2>&1 &")
    until(lambda: hosts.received(B) > at_first + 4_000_000, "the copy is under way")
    hosts.power(A, "off")
    hosts.hawiz("failover", "--from", A, "--unplanned", "--yes", *hosts.fence_answer(A), says=f"{B} has the data of")
    assert hosts.on(B, f"cd {FOLDER}; cat a-first a-removed; ls -A | grep -c z-only || :") == "1\n1\n0"
    client.missing()
    hosts.power(A, "on")
    hosts.on(A, f"tc qdisc del dev eth0 root; {COPIER} timer")
    hosts.refuses(A, "systemctl start notes; systemctl is-active notes", "inactive")
    hosts.refuses(A, f"{COPIER} send {B}", "the service runs there")
    hosts.refuses(B, f"{COPIER} send {A}", "was active last")
    hosts.hawiz("deactivate", "--on", B, "--yes", code=0)
    hosts.refuses(A, f"{COPIER} send {B}", "was active last")
    hosts.hawiz("activate", "--on", A, "--yes", code=4, says=f"{B} has newer data")
    hosts.hawiz("activate", "--on", B, "--yes")
    hosts.hawiz("settle", "--yes", says=f"of its former files in {WORK}/kept-")
    assert hosts.on(A, f"cat {WORK}/kept-*/a-first; stat -c %s {WORK}/kept-*/z-only-here") == f"22\n{40 << 20}"
    hosts.hawiz("status")
    assert not client.missing()


def a_start_that_fails_after_it_has_served_keeps_its_writes(hosts: Pair) -> None:
    client = hosts.begin_on(B)
    drop_in = "/etc/systemd/system/notes.service.d/late.conf"
    waits = "[Service]\nExecStartPost=sh -c 'until test -e /run/served; do sleep 0.1; done; false'"
    hosts.on(A, f'echo "{waits}" >{drop_in}; systemctl daemon-reload')
    # No check of hawiz sees the service on its port.
    hosts.set_input("port", '""')
    failover = hosts.start("failover", "--yes", "--rollback-after", "100s")
    began = time.time()
    until(lambda: any(at > began and node == A for at, node in client.acknowledged.copy().values()), "A serves")
    hosts.on(A, "touch /run/served")
    said = " ".join(failover.communicate()[0].split())
    assert failover.returncode == 6 and "does not roll back by itself" in said and f"{FOLDER}/" in said, said
    hosts.hawiz("rollback", "--yes", code=4, says="a failover back does")
    hosts.set_input("port", "8080")
    hosts.on(A, f"rm {drop_in}; systemctl daemon-reload")
    hosts.hawiz("failover", "--from", A, "--to", B, "--yes", says="done and verified")
    assert not client.missing()


def a_failed_start_returns(hosts: Pair) -> None:
    client = hosts.begin_on(B)
    hosts.on(A, "touch /run/broken")
    hosts.hawiz("failover", "--yes", "--rollback-after", "60s", code=9)
    hosts.hawiz("failover", "--yes", code=9)
    # On a terminal it returns without the menu, and the menu's undo claims no loss.
    for words, keys in ((("--rollback-after", "60s"), ()), ((), ("u\r", "y\r"))):
        screen = start(hosts, "--site", str(hosts.site), "failover", "--yes", *words)
        for key in keys:
            assert screen.question(), screen.text()
            screen.type(key)
        assert screen.question() is None and screen.code == 9 and "has been active" not in screen.text(), screen.text()
    assert not client.missing()
    hosts.on(A, "rm /run/broken")
    # The timer comes while a migration has damaged the data and is about to fail.
    migration = f"[Service]\nExecStartPre=+sh -c 'rm {FOLDER}/notes.db*; {COPIER} timer; false'"
    drop_in = "/etc/systemd/system/notes.service.d/migration.conf"
    hosts.on(A, f'echo "{migration}" >{drop_in}; systemctl daemon-reload; rm -f /run/hawiz-folders/notes/pause')
    hosts.hawiz("failover", "--yes", "--rollback-after", "60s", code=9)
    assert not client.missing()
    hosts.on(A, f"rm {drop_in}; systemctl daemon-reload")


def a_dead_service_loses_nothing(hosts: Pair) -> None:
    client = hosts.begin_on(B)
    hosts.on(B, "systemctl kill -s KILL notes")
    said = hosts.hawiz("failover", "--from", B, "--yes", says="done and verified")
    assert " is lost" not in said and not client.missing(), said


MAPPED = """import mmap, os, time
file = open("mapped", "r+b")
page = mmap.mmap(file.fileno(), 0)
page[:3] = b"old"
os.mkdir("/run/mapped")
while not os.path.exists("/run/mapped/go"): time.sleep(0.05)
page[:3] = b"new"
os.rename("/run/mapped/go", "/run/mapped/done")"""


def changes_that_no_time_of_a_file_shows_are_copied(hosts: Pair) -> None:
    hosts.begin_on(A)
    hosts.on(
        A, f"cd {FOLDER}; mkdir live next; echo 1 >live/v; echo 2 >next/v; touch -r live/v next/v; echo xxx >mapped"
    )
    hosts.on(A, f"cd {FOLDER}; python3 -c '{MAPPED}' >/dev/null 2>&1 &")
    until(lambda: hosts.inside(A, "test -d /run/mapped")[0] == 0, "the file is mapped")
    send(hosts, A, B)
    hosts.on(A, f"cd {FOLDER}; mv live old; mv next live; touch /run/mapped/go")
    until(
        lambda: hosts.inside(A, "test -e /run/mapped/done && ! pgrep -f '^python3 -c'")[0] == 0, "the page is written"
    )
    send(hosts, A, B)
    assert hosts.on(B, f"cd {FOLDER}; cat live/v old/v mapped") == "2\n1\nnew"


def an_unplanned_failover_states_both_copies(hosts: Pair) -> None:
    hosts.begin_on(A)
    hosts.on(A, f"echo whole >{FOLDER}/torn")
    until(lambda: (send(hosts, A, B), not hosts.on(B, f"{COPIER} doubt"))[1], "a copy is consistent")
    tears = f"while test -e {FOLDER}/torn; do date +%N 1<>{FOLDER}/torn; done"
    hosts.on(A, f"sh -c '{tears}' >/dev/null 2>&1 & {COPIER} send {B}; kill $!")
    hosts.hawiz("status", says=f"is doubtful: {FOLDER}/torn")
    lost = ("failover", "--from", A, "--unplanned", "--dryrun")
    for choice, says in [("auto", "It takes that consistent copy"), ("newest", "It takes that DOUBTFUL copy")]:
        said = " ".join(hosts.attempt(*lost, "--set", f"copy_choice={choice}")[1].split())
        assert says in said and f"{B} has the data of" in said, said
    hosts.on(A, f"rm {FOLDER}/torn; {COPIER} send {B}")


def a_wiped_folder_leaves_the_former_files_on_the_standby(hosts: Pair) -> None:
    hosts.begin_on(A)
    hosts.on(A, f"cd {FOLDER}; mkdir many; cd many; touch $(seq $(($(find .. | wc -l) + 500)))")
    send(hosts, A, B)
    hosts.on(A, f"rm -r {FOLDER}/many")
    assert "has kept" in send(hosts, A, B)
    hosts.on(B, f"test -e {WORK}/kept-*/many/1; rm -r {WORK}/kept-*")


def a_link_to_other_data_refuses_the_failover(hosts: Pair) -> None:
    hosts.begin_on(A)
    hosts.on(A, f"echo data >/srv/outside; ln -s /srv/outside {FOLDER}/link")
    hosts.hawiz("failover", "--yes", code=4, says="link to /srv/outside")
    hosts.on(A, f"rm {FOLDER}/link")


def a_damaged_standby_is_repaired_and_the_last_activation_has_the_newest_data(hosts: Pair) -> None:
    client = hosts.begin_on(A)
    send(hosts, A, B)
    unlock = {"rsync": ":", "btrfs": f"btrfs property set {FOLDER} ro false", "zfs": "zfs set readonly=off pool/notes"}
    hosts.on(B, f"{unlock[hosts.data]}; rm -r {FOLDER}/uploads")
    hosts.power(A, "off")
    lost = ("failover", "--from", A, "--unplanned", "--yes", *hosts.fence_answer(A))
    if hosts.data == "rsync":
        hosts.hawiz(*lost, code=4, says=f"somebody has removed {FOLDER}/uploads")
        hosts.power(A, "on")
        until(lambda: hosts.runs(A) and hosts.inside(A, "test ! -e /var/lib/hawiz/lock")[0] == 0, "the boot guard has started it")
        send(hosts, A, B)
        hosts.power(A, "off")
    hosts.hawiz(*lost, says="done and verified" if hosts.data == "rsync" else "has that copy again")
    client.missing()
    hosts.power(B, "off")
    hosts.power(A, "on")
    said = hosts.hawiz(
        "failover", "--from", B, "--unplanned", "--yes", *hosts.fence_answer(B), says="ALL that another node"
    )
    assert f"last activated {A}" not in said, said
    client.missing()
    hosts.power(B, "on")
    hosts.hawiz("deactivate", "--on", A, "--yes")
    hosts.hawiz("activate", "--on", B, "--yes", code=4, says=f"{A} has newer data")
    hosts.hawiz("activate", "--on", A, "--yes")
    hosts.hawiz("settle", "--yes")
    assert not client.missing()


def the_timer_copies(hosts: Pair) -> None:
    hosts.begin_on(A)
    hosts.set_input("copy_every", "1")
    hosts.hawiz("setup", A, B, "--yes")
    # With zfs-fuse the kernel remembers that this name is missing, until the activation mounts the folder again.
    hosts.on(B, f"test ! -e {FOLDER}/by-the-timer")
    hosts.on(A, f"echo new >{FOLDER}/by-the-timer")
    until(lambda: "by-the-timer" in hosts.inside(B, f"ls {FOLDER}")[1], "the timer copies")
    hosts.hawiz("failover", "--yes")
    assert hosts.on(B, f"cat {FOLDER}/by-the-timer") == "new"


ONLY_RSYNC = [
    changes_that_no_time_of_a_file_shows_are_copied,
    an_unplanned_failover_states_both_copies,
    a_wiped_folder_leaves_the_former_files_on_the_standby,
]
CASES = [
    a_node_with_files_of_its_own_waits_for_rejoin,
    every_kind_of_file_survives_the_way_there_and_back,
    *ONLY_RSYNC * (sys.argv[1] == "rsync"),
    a_source_that_is_empty_or_not_mounted_is_refused,
    a_folder_that_both_nodes_have_is_not_copied,
    the_key_of_a_peer_only_sends_copies,
    status_compares_the_age_with_rpo,
    a_link_to_other_data_refuses_the_failover,
    a_start_that_fails_after_it_has_served_keeps_its_writes,
    an_interrupted_copy_leaves_the_complete_one_and_the_old_node_keeps_its_files,
    a_failed_start_returns,
    a_dead_service_loses_nothing,
    a_damaged_standby_is_repaired_and_the_last_activation_has_the_newest_data,
    the_timer_copies,
]

STORY = Story(pair(sys.argv[1], has_nft=sys.argv[1] == "rsync"), CASES)
