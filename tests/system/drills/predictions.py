"""predictions service|postgres [FIRST]: changes the standby, and compares the drill with the real failover."""

import sys

from tests.support.story import until
from tests.system.drills.systems import PSQL, System, system

UNIT = "/etc/systemd/system/notes.service.d/case.conf"
APP = "/usr/local/bin/notes.py"
CONF = "/etc/postgresql/15/main"


def unit(line: str) -> tuple[str, str]:
    reload = "systemctl daemon-reload; systemctl reset-failed"
    return f"printf '[Service]\n{line}\n' >{UNIT}; {reload}", f"rm {UNIT}; {reload}"


def edit(path: str, command: str, then: str = ":") -> tuple[str, str]:
    return f"cp -p {path} /root/saved; {command} {path}; {then}", f"cp -p /root/saved {path}; {then}"


def postgres(file: str, expression: str) -> tuple[str, str]:
    return edit(f"{CONF}/{file}", f'sed -i "{expression}"', f"{PSQL} -c 'select pg_reload_conf()'")


# By name: the change of the standby, and its repair.
BROKEN = {
    "service": {
        "missing module": edit(APP, "sed -i 's/^import json/import ujson/'"),
        "syntax error": edit(APP, "sed -i 's/^import os/import os os/'"),
        "error in each write": edit(APP, "sed -i 's/INSERT INTO note/INSERT INTO gone/'"),
        "program of root only": edit(APP, "chmod 600"),
        "failing migration": unit("ExecStartPre=/bin/false"),
        "missing user": unit("User=gone"),
        "missing group": unit("Group=gone"),
        "missing environment file": unit("EnvironmentFile=/etc/gone"),
        "missing working directory": unit("WorkingDirectory=/gone"),
        "read-only data": unit("ProtectSystem=strict"),
        "hidden uploads": unit("InaccessiblePaths=/srv/data/notes/uploads"),
        "no IP sockets": unit("RestrictAddressFamilies=AF_UNIX"),
        "too few files": unit("LimitNOFILE=5"),
        "too little address space": unit("LimitAS=4M"),
        "forbidden system call": unit("SystemCallFilter=~bind"),
        "missing unit": unit("[Unit]\nRequires=gone.service"),
    },
    "postgres": {
        "rejected application": postgres("pg_hba.conf", "1i host xcatdb all all reject"),
        "other search path": postgres("postgresql.conf", "\\$a search_path = 'gone'"),
        "read-only": postgres("postgresql.conf", "\\$a default_transaction_read_only = on"),
        "paused replay": (f"{PSQL} -c 'select pg_wal_replay_pause()'", f"{PSQL} -c 'select pg_wal_replay_resume()'"),
    },
}
HEALTHY = {
    "service": {
        "unchanged": (":", ":"),
        "private folders": unit("PrivateTmp=yes\nPrivateDevices=yes\nProtectHome=yes"),
        "hardened": unit("ProtectSystem=strict\nReadWritePaths=/srv/data\nProtectProc=invisible\nNoNewPrivileges=yes"),
        "folders of systemd": unit("RuntimeDirectory=notes\nStateDirectory=notes\nLogsDirectory=notes"),
        "priorities": unit("Nice=-5\nOOMScoreAdjust=-500\nLimitNOFILE=65536"),
        "waits for the network": unit("[Unit]\nWants=network-online.target\nAfter=network-online.target"),
        "capability": unit("AmbientCapabilities=CAP_NET_BIND_SERVICE"),
        "slow start": unit("ExecStartPre=/bin/sleep 1"),
    },
    "postgres": {
        "more memory": postgres("postgresql.conf", "\\$a work_mem = 8MB"),
        "synchronous": postgres("postgresql.conf", "\\$a synchronous_standby_names = '*'"),
    },
}


def compare(hosts: System, name: str, change: str, repair: str) -> bool:
    node = hosts.standby
    hosts.on(node, change)
    check = hosts.attempt("check", "failover", "--strict")[0]
    drill, said = hosts.attempt("drill", "--yes")
    real = hosts.attempt("failover", "--yes")[0]
    works = real == 0 and hosts.serves()
    is_right = (drill == 0) == works == (name in HEALTHY[hosts.kind])
    print(f"{name}: check {check}, drill {drill}, failover {real}", "" if is_right else f"WRONG\n{said}", flush=True)
    hosts.on(node, repair)
    if real not in (0, 4, 8):
        hosts.on(node, "systemctl try-restart notes 2>/dev/null || :")
        hosts.hawiz("resume", "--yes")
    if real != 4:
        hosts.active, hosts.standby = node, hosts.active
    until(lambda: hosts.attempt("status")[0] == 0, "the pair is healthy")
    return is_right


with system(sys.argv[1]) as pair:
    pair.hawiz("check", "failover", "--strict")
    cases = [*HEALTHY[pair.kind].items(), *BROKEN[pair.kind].items()][int((*sys.argv[2:], 0)[0]) :]
    wrong = [name for name, scripts in cases if not compare(pair, name, *scripts)]
    sys.exit(f"wrong: {wrong}" if wrong else 0)
