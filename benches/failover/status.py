#!/usr/bin/env python3
"""status.py DIR ROUNDS: when `hawiz status` shows its first line on a terminal, and when it ends: with both hosts up, with one without power, and
with 2,000 stored runs."""

import os
import pty
import shutil
import statistics
import subprocess
import sys
import time
from datetime import datetime, timedelta
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROUNDS = int(sys.argv[2])


def time_status(folder: Path) -> tuple[float, float]:
    """Returns the seconds until the first text, and until the end."""
    reader, terminal = pty.openpty()
    began = time.monotonic()
    command = [HERE / "hawiz.sh", folder, folder / "near.toml", "status"]
    with subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal, start_new_session=True):
        os.close(terminal)
        first = None
        while True:
            try:
                text = os.read(reader, 65536)
            except OSError:  # the terminal is closed
                break
            if first is None and text.strip():
                first = time.monotonic() - began
    os.close(reader)
    return first or float("nan"), time.monotonic() - began


def print_row(what: str, folder: Path) -> float:
    times = [time_status(folder) for _ in range(ROUNDS)]
    first, end = (statistics.median(row[column] for row in times) for column in (0, 1))
    print(f"| {what} | {first:.2f} | {end:.2f} |", flush=True)
    return end


def store_runs(folder: Path, count: int) -> None:
    """Copies the newest run until there are so many, each on a day of its own."""
    runs = folder / "runs" / "runs"
    newest = max(path for path in runs.iterdir() if path.is_dir())
    day = datetime.strptime(newest.name[:8], "%Y%m%d")
    for number in range(len(list(runs.iterdir())), count):
        earlier = day - timedelta(days=number)
        name = f"{earlier:%Y%m%d}{newest.name[8:]}"
        copy = runs / name
        shutil.copytree(newest, copy)
        for path in copy.iterdir():
            text = path.read_text(errors="surrogateescape")
            text = text.replace(newest.name, name).replace(f"{day:%Y-%m-%d}", f"{earlier:%Y-%m-%d}")
            path.write_text(text, errors="surrogateescape")


def main() -> None:
    folder = Path(sys.argv[1]).resolve()
    print("| `hawiz status` | first line, s | complete, s |\n|---|---|---|")
    store_runs(folder, 10)
    ten = print_row("both hosts up, 10 stored runs", folder)
    store_runs(folder, 2000)
    print(f"\n2,000 stored runs ÷ 10 stored runs: {print_row('the same, 2,000 stored runs', folder) / ten:.2f}\n", file=sys.stderr)
    subprocess.run([HERE / "hosts", "power", folder, "b", "off"], check=True)
    print_row("one host without power", folder)
    subprocess.run([HERE / "hosts", "power", folder, "b", "on"], check=True)


main()
