"""Runs a trial for each seed, each in namespaces of its own, and prints a table."""

import argparse
import os
import random
import re
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster, Option, draw
from hosts import VIP, Host, NotBuilt, Wrong, make_network, wait_for
from mariadb import Mariadb
from postgres import Postgres
from trial import Refusal, Trial
from valkey import Valkey

DATABASES: dict[str, type[Cluster]] = {"postgres": Postgres, "mariadb": Mariadb, "valkey": Valkey}
RIGHT = "right"
ANNOUNCED = "refused as announced"
UNEXPECTED = "refused, although supported"
WRONG = "wrong"
NOT_BUILT = "not built"
# A trial ends with this program, however that ends.
APART = [
    "setpriv",
    "--pdeathsig",
    "KILL",
    "unshare",
    "--net",
    "--mount",
    "--pid",
    "--fork",
    "--kill-child",
    "--mount-proc",
]


def options_of(args: argparse.Namespace, seed: int) -> list[Option]:
    options = DATABASES[args.database].options
    if args.only is None:
        return draw(options, seed)
    if unknown := set(args.only) - {option.name for option in options}:
        sys.exit(f"no such option: {', '.join(unknown)}")
    return [option for option in options if option.name in args.only]


def programs_of(database: str, seed: int) -> str:
    """A folder with another version, or nothing for the installed one."""
    others = os.environ.get(DATABASES[database].versions_variable, "").split(":")
    return random.Random(f"version {seed}").choice(["", *filter(None, others)])


def build(database: str, chosen: list[Option], programs: str, folder: Path) -> Cluster:
    """Only in namespaces of its own."""
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "trial", folder], check=True)
    make_network()
    has_three = any(option.name == "three nodes" for option in chosen)
    hosts = [Host(name, folder) for name in ("abc" if has_three else "ab")]
    cluster = DATABASES[database](hosts, chosen, programs)
    cluster.build()
    wait_for("each option works without hawiz", lambda: not cluster.lost_functions(hosts[0]), NotBuilt)
    if not cluster.has("no virtual IP yet"):
        hosts[0].sh(f"ip addr add {VIP}/24 dev eth0")
    hosts[0].disk("flush")
    return cluster


def judge(args: argparse.Namespace, seed: int, folder: Path) -> tuple[str, str]:
    chosen = options_of(args, seed)
    try:
        cluster = build(args.database, chosen, programs_of(args.database, seed), folder)
        trial = Trial(args.playbook or args.database, cluster, folder)
    except NotBuilt as failure:
        return NOT_BUILT, str(failure)
    try:
        trial.run(args.drill)
    except Refusal as refusal:
        # The names of steps that went well do not count.
        said = " ".join(line for line in str(refusal).splitlines() if " - INFO - " not in line)
        is_announced = any(option.cause and re.search(option.cause, " ".join(said.split())) for option in chosen)
        return ANNOUNCED if is_announced else UNEXPECTED, ""
    except (Wrong, NotBuilt) as wrong:
        # A server that the observer cannot ask any more is hawiz's fault too.
        return WRONG, str(wrong)
    return RIGHT, ""


def run_apart(args: argparse.Namespace, seed: int) -> str:
    log = args.logs / f"{args.database}-{seed}.log"
    with tempfile.TemporaryDirectory() as folder, log.open("w") as out:
        inside = [sys.executable, "-B", *sys.argv, "--inside", str(seed), folder]
        subprocess.run([*APART, *inside], stdin=subprocess.DEVNULL, stdout=out, stderr=out, check=False)
    found = re.search(r"^result: ([^:]+): (.*)", log.read_text(), re.MULTILINE | re.DOTALL)
    result, why = found.groups() if found else (NOT_BUILT, "the trial itself has failed")
    names = [option.name for option in options_of(args, seed)] + [programs_of(args.database, seed)]
    details = "" if result in (RIGHT, ANNOUNCED) else f"\n  {why.strip()}\n  {log}"
    print(f"{seed}: {result} ({'; '.join(filter(None, names))}){details}", flush=True)
    return result


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/system/generated_clusters/run", description=__doc__)
    parser.add_argument("database", choices=DATABASES)
    parser.add_argument("seeds", nargs="+", help="a number, or a range such as 1-200")
    parser.add_argument("--jobs", type=int, default=2, help="clusters at the same time")
    parser.add_argument("--only", nargs="*", metavar="OPTION", help="these options instead of those of the seed")
    parser.add_argument("--drill", action="store_true", help="a drill instead of the failovers")
    parser.add_argument("--playbook", type=os.path.abspath, help="a playbook file instead of the shipped one")
    parser.add_argument("--logs", type=Path, default=Path(__file__).resolve().parents[3] / "target/clusters")
    parser.add_argument("--inside", nargs=2, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.inside:
        result, why = judge(args, int(args.inside[0]), Path(args.inside[1]))
        print(f"result: {result}: {why}", flush=True)
        # The writers may wait for a server.
        os._exit(0)
    ranges = [part.split("-") for part in args.seeds]
    seeds = [seed for ends in ranges for seed in range(int(ends[0]), int(ends[-1]) + 1)]
    options_of(args, seeds[0])
    args.logs.mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor(args.jobs) as pool:
        counts = Counter(pool.map(lambda seed: run_apart(args, seed), seeds))
    results = (RIGHT, ANNOUNCED, UNEXPECTED, WRONG, NOT_BUILT)
    print(f"\n| | options | clusters | {' | '.join(results)} |\n{'|---' * (len(results) + 3)}|")
    cells = [len(DATABASES[args.database].options), len(seeds), *(counts[result] for result in results)]
    print(f"| `{args.database}` | {' | '.join(map(str, cells))} |")
    too_many_refused = counts[UNEXPECTED] > 0.15 * (counts[RIGHT] + counts[UNEXPECTED])
    return int(counts[WRONG] > 0 or counts[NOT_BUILT] > 0 or too_many_refused)


if __name__ == "__main__":
    sys.exit(main())
