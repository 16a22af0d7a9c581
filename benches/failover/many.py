#!/usr/bin/env python3
"""many.py DIR ROUNDS: one check and one change on fifty nodes, from cold start to exit, in turn with pyinfra.

The nodes are fifty addresses of host a, each with its own sshd, process namespace and state directory. A local route gives it these
addresses. So no node sees the addresses and processes of the others.
"""

import os
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
NETWORK = "10.64.0.0/24"
ADDRESSES = [f"10.64.0.{number}" for number in range(1, 51)]
PORT = 2222
COMMAND = "test -d /"
PLAYBOOK = f"""format = 1
title = "Many nodes"
[[check-all]]
stage = "Check"
step = [{{ name = "Check", on = "all", check.sh = "{COMMAND}" }}]
[[change-all]]
stage = "Change"
step = [{{ name = "Change", on = "all", parallel = true, run.sh = "{COMMAND}", undo.none = "it changes nothing" }}]
"""


def prepare(folder: Path) -> dict[str, list[str | Path]]:
    """Returns the command line of each tool."""
    on: list[str | Path] = [HERE / "hosts", "in", folder]
    subprocess.run([*on, "a", "ip", "route", "replace", "local", NETWORK, "dev", "lo"], check=True)
    subprocess.run([*on, "op", "ip", "route", "replace", NETWORK, "via", "10.61.0.1"], check=True)
    known = folder / "known_hosts"
    key = " ".join((folder / "keys/host.pub").read_text().split()[:2])
    if ADDRESSES[0] not in known.read_text():
        known.write_text(known.read_text() + "".join(f"[{address}]:{PORT} {key}\n" for address in ADDRESSES))
    (folder / "many-playbook.toml").write_text(PLAYBOOK)
    nodes = (f'[nodes.n{i}]\naddress = "{address}"\nport = {PORT}\nstate = "{folder}/a/state/{i}"\n' for i, address in enumerate(ADDRESSES))
    (folder / "many.toml").write_text('playbook = "many-playbook.toml"\n' + "".join(nodes))
    login = {"ssh_user": "root", "ssh_key": f"{folder}/keys/id", "ssh_config_file": f"{folder}/ssh_config", "ssh_known_hosts_file": str(known)}
    (folder / "inventory.py").write_text(f"hosts = ({ADDRESSES!r}, {login | {'ssh_port': PORT}!r})\n")
    (folder / "deploy.py").write_text(f"from pyinfra.operations import server\nserver.shell(commands=[{COMMAND!r}])\n")
    hawiz: list[str | Path] = [HERE / "hawiz.sh", folder, folder / "many.toml", "run", "--yes"]
    pyinfra = Path(os.environ["HAWIZ_PEERS"]) / "bin/pyinfra"
    return {
        "pyinfra, one command": ["ip", "netns", "exec", "hzbench-op", pyinfra, "-y", folder / "inventory.py", folder / "deploy.py"],
        "hawiz, one check": [*hawiz, "check-all"],
        "hawiz, one change with locks and records": [*hawiz, "change-all"],
    }


@contextmanager
def servers(folder: Path) -> Iterator[None]:
    """Runs the sshd of each node. They end when their standard input is closed."""
    sshd = f"/usr/sbin/sshd -e -f {folder}/sshd_config -o ListenAddress=$0:{PORT} && echo ready && read -r _"
    node: list[str | Path] = [HERE / "hosts", "in", folder, "a", "unshare", "--pid", "--fork", "--mount-proc", "bash", "-c", sshd]
    started = [subprocess.Popen([*node, address], stdin=subprocess.PIPE, stdout=subprocess.PIPE) for address in ADDRESSES]
    try:
        if not all(server.stdout and server.stdout.readline() for server in started):
            sys.exit("an sshd did not start")
        yield
    finally:
        for server in started:
            server.communicate()


def seconds(command: list[str | Path]) -> float:
    # The servers of the last command end first.
    time.sleep(0.5)
    began = time.monotonic()
    ran = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
    if ran.returncode:
        sys.exit(f"{command} ended with {ran.returncode}:\n{(ran.stdout + ran.stderr)[-1500:]}")
    return time.monotonic() - began


def main() -> None:
    folder = Path(sys.argv[1]).resolve()
    tools = prepare(folder)
    with servers(folder):
        rounds = [[seconds(command) for command in tools.values()] for _ in range(int(sys.argv[2]))]
    peer = statistics.median(times[0] for times in rounds)
    print(f"| {len(ADDRESSES)} nodes | s | ÷ pyinfra |\n|---|---|---|")
    for tool, times in zip(tools, zip(*rounds)):
        median = statistics.median(times)
        print(f"| {tool} | {median:.2f} ({min(times):.2f}–{max(times):.2f}) | {median / peer:.2f} |")


main()
