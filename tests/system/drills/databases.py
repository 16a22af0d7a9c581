"""databases postgres|valkey: settings with which a plain copy would give another result than a failover."""

import sys
from concurrent.futures import ThreadPoolExecutor

from tests.support.story import Story, until
from tests.system.drills.systems import PSQL, System, system

REDIS = "REDISCLI_AUTH='se same' redis-cli -e"


def set_on_standby(hosts: System, name: str, value: str) -> None:
    script = f"{PSQL} <<'END'\nalter system set {name} = $x${value}$x$;\nselect pg_reload_conf();\nEND"
    hosts.on(hosts.standby, script)


def an_archive_behind_ssh_is_no_defect(hosts: System) -> None:
    # As ssh does, the command ends with 255 where it has no network.
    remote = r"test ! -e /dev/sandbox || exit 255; cp '/srv/an\ archive/%f' %p # remote"
    set_on_standby(hosts, "restore_command", remote)
    set_on_standby(hosts, "recovery_end_command", "test ! -e /dev/sandbox || exit 255")
    hosts.hawiz("drill", "--yes", says="restore_command reaches no other machine")


def a_missing_program_for_the_archive_is_one(hosts: System) -> None:
    set_on_standby(hosts, "restore_command", "test -e /dev/sandbox && missing-program %f")
    hosts.hawiz("drill", "--yes", code=4, says="Start the copy of the standby")
    set_on_standby(hosts, "restore_command", "")


def a_database_may_be_dropped_during_the_checks(hosts: System) -> None:
    psql, mark = "/usr/lib/postgresql/15/bin/psql", "/tmp/doomed-is-listed"
    hosts.on("db1", f"{PSQL} -c 'create database doomed'")
    until(lambda: "doomed" in hosts.on("db2", f"{PSQL} -l"), "the standby has the database")
    # psql gets a script that names the database in a URI. Before it connects, the database is gone.
    uri = "postgresql:///" + "".join(f"%{byte:02x}" for byte in b"doomed")
    script = f"""#!/bin/sh
        case $* in *"-f - "*lock_timeout=2s*) ;; *) exec {psql}.real "$@" ;; esac
        input=$(cat)
        case $input in *{uri}*) : >{mark}; while {psql}.real -Xl | grep -q doomed; do sleep 0.1; done ;; esac
        printf '%s\\n' "$input" | {psql}.real "$@"
    """
    hosts.on("db2", f"mv {psql} {psql}.real; cat >{psql} <<'END'\n{script}\nEND\nchmod +x {psql}")
    with ThreadPoolExecutor() as pool:
        drill = pool.submit(hosts.hawiz, "drill", "--yes")
        until(lambda: hosts.inside("db2", f"test -e {mark}")[0] == 0, "hawiz has listed the database")
        hosts.on("db1", f"{PSQL} -c 'drop database doomed'")
        drill.result()


def the_copy_has_the_keys_whatever_the_files_say_about_appendonly(hosts: System) -> None:
    # The site's check needs this key, so a saved file without it is old.
    hosts.on("db1", f"{REDIS} del seed; {REDIS} wait 1 0")
    for node in ("db1", "db2"):
        hosts.on(node, f"{REDIS} config set save ''; {REDIS} save")
    hosts.on("db1", f"{REDIS} set seed 70000000")
    for running, saved in (("yes", "no"), ("yes", "yes"), ("no", "yes"), ("no", "no")):
        for node in ("db1", "db2"):
            hosts.on(node, f"{REDIS} config set appendonly {running}; echo appendonly {saved} >>/etc/redis/redis.conf")
            hosts.on(node, f"while {REDIS} info | grep -E 'aof_rewrite_(in_progress|scheduled):1'; do sleep 0.1; done")
        said = hosts.hawiz("drill", "--yes", says="done and verified")
        assert ("its next start reads old data" in said) == (running != saved), said


def a_start_in_another_folder_fails_the_drill(hosts: System) -> None:
    hosts.on("db2", "install -d -o redis /var/lib/redis/other; echo dir /var/lib/redis/other >>/etc/redis/redis.conf")
    hosts.hawiz("drill", "--yes", code=4, says="does not read the data of the running server")


CASES = {
    "postgres": [
        an_archive_behind_ssh_is_no_defect,
        a_missing_program_for_the_archive_is_one,
        a_database_may_be_dropped_during_the_checks,
    ],
    "valkey": [the_copy_has_the_keys_whatever_the_files_say_about_appendonly, a_start_in_another_folder_fails_the_drill],
}

STORY = Story(system(sys.argv[1]), CASES[sys.argv[1]])
