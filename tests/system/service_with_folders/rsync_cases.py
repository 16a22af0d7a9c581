"""rsync_cases: the last copy after each kind of change, and a standby without room. As root."""

from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.story import Story
from tests.system.service_with_folders.pair import COPIER, FOLDER, NODES, Client, Pair, pair

A, B = NODES
TREE = """rm -rf t; mkdir -p t/deep/er t/live t/next t/links; cd t; echo 1 >live/v; echo 2 >next/v; touch -r live/v next/v
    for name in plain other deep/er/file 'a[1]*' 'back\\slash' 'end ' "$(printf 'line\\nbreak')"; do echo old >"$name"; done
    echo old >first; ln first links/second; ln -s plain symbolic"""
DESCRIBE = f"""cd {FOLDER}; find . -printf '%p %y %U:%G %m %T@ %l\\n' -type f -exec cksum {{}} + | sort
    find t -samefile t/first | sort; python3 -c 'import os; print(os.listxattr("t/other"))'"""
# Records the options of each call.
RSYNC = """printf '#!/bin/sh\\necho "$*" >>/run/calls; exec /usr/bin/rsync "$@"' >/usr/local/bin/rsync
    chmod +x /usr/local/bin/rsync"""
HIDDEN = 'touch -r "$name" /run/time; echo new >"$name"; touch -r /run/time "$name"'
# A node, and its change between the copy ahead and the last one.
CHANGES = [
    (A, ":"),
    (A, "touch ../gone; rm ../gone"),
    (A, f"for name in deep/er/file a* back* end* line*; do {HIDDEN}; done"),
    (A, """chown 7:8 plain; python3 -c 'import os; os.setxattr("other", "user.a", b"b")'"""),
    (A, "rm -r deep a* line*; mkdir -p new/empty; echo new >new/file; ln -sf other symbolic"),
    (A, "rm -r deep plain; echo new >deep; mkdir plain; touch plain/file"),
    (A, "mv live old; mv next live; touch live/more old/more"),
    (B, f"rm -r deep; mkdir own; touch own/file; chown 7 other; name=plain; {HIDDEN}"),
    (A, "mv live old; mv next live"),
    (A, "mv links moved; touch moved/more"),
    (A, "touch $(seq 1100)"),
    (A, "rm -r /var/lib/hawiz-folders/notes/lists; echo new >plain"),
]


def the_last_copy_leaves_no_difference(hosts: Pair) -> None:
    hosts.on(A, f"systemctl stop notes; {RSYNC}")
    for node, change in CHANGES:
        hosts.on(A, f"cd {FOLDER}; {TREE}; {COPIER} send {B}; : >/run/calls")
        hosts.on(node, f"cd {FOLDER}/t; {change}")
        hosts.on(A, f"{COPIER} hand-over {B}")
        sent, received = (hosts.on(node, DESCRIBE) for node in NODES)
        assert sent == received, f"{change}:\n{sent}\n\n{received}"
        assert "--delete" not in hosts.on(A, "cat /run/calls"), f"rsync has walked the tree: {change}"
        hosts.on(A, f"{COPIER} take")
    hosts.on(A, "systemctl start notes")


def a_standby_without_room_is_refused_and_keeps_its_complete_copy(hosts: Pair) -> None:
    client = Client(0.5)
    hosts.on(A, f"head -c 50M /dev/urandom >{FOLDER}/large")
    hosts.hawiz("failover", "--yes", code=4, says="MiB free in /srv/data")
    hosts.hawiz("run", "rejoin", "--on", B, "--yes", code=4, says="MiB free in /srv/data")
    # The folder fits, but not beside the former version of this file.
    before = hosts.on(A, f"truncate -s 25M {FOLDER}/large; {COPIER} send {B} >/dev/null 2>&1; cksum {FOLDER}/large")
    hosts.on(A, f"{COPIER} room {B}; head -c 25M /dev/urandom >{FOLDER}/large")
    hosts.hawiz("failover", "--yes", code=4, says="MiB free in /srv/data")
    hosts.refuses(A, f"rm /run/hawiz-folders/notes/pause; {COPIER} timer", "No space left")
    said = hosts.attempt("status")[1]
    assert "No space left" in " ".join(said.split()), said
    hosts.power(A, "off")
    hosts.hawiz("failover", "--from", A, "--unplanned", "--yes", *hosts.fence_answer(A), says="done and verified")
    assert hosts.on(B, f"cksum {FOLDER}/large") == before
    client.missing()


@contextmanager
def with_a_small_standby() -> Iterator[Pair]:
    with pair("rsync") as hosts:
        hosts.on(B, "mount -t tmpfs -o size=40M small /srv/data")
        hosts.adopt()
        yield hosts


CASES = [the_last_copy_leaves_no_difference, a_standby_without_room_is_refused_and_keeps_its_complete_copy]

STORY = Story(with_a_small_standby(), CASES)
