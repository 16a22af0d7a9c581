"""What each command prints, changes and records, for a site with one system and for one with two.

Each line of a file in `scripts` is a shell command. After `<<<` come the answers of an operator at a terminal.
`UPDATE_EXPECT=1` writes the files in `expected` anew.
"""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.screen import Screen
from tests.support.story import HAWIZ

HERE = Path(__file__).parent
SITES = {
    "one": "playbook = 'playbook.toml'\ninputs = { w = 'DIR/w', name = 'web' }\n",
    "two": "[systems.db]\nplaybook = 'playbook.toml'\ninputs = { w = 'DIR/w', name = 'db', route = 'none' }\n"
    "[systems.web]\nplaybook = 'playbook.toml'\ninputs = { w = 'DIR/w', name = 'web' }\n",
}
RECEIVER = """[notify]\ncommand = ['sh', '-c', 'printf "%s\\n" "$(cat)" >>w/messages']\n"""
NODE = "[nodes.NAME]\nvia = ['sh', '-c', 'test ! -e DIR/w/NAME.off && exec sh']\nstate = 'DIR/state/NAME'\n"

# What differs from one run of a script to the next.
VARYING = [
    (r"\b\d{8}-\d{6}\b(-[\w-]*)?(\.\w+)?", "RUN"),
    (r"(?m)^\d{4}-\d\d-\d\d[T ][\d:.,]+Z? ?-? *", ""),
    # A slow machine repeats checks, and says for whom it waits. The journal has the gates and the changes.
    (r"(?m)^INFO - (?!(\w+: )?run ).*\n|^.*(no answer yet from|was active and is lost).*\n", ""),
    # The length of the folder's name decides where this line is wrapped.
    (r"(?s)Files read: .*?playbook\.toml", lambda found: " ".join(found[0].split())),
    (r"(?<=, by )[^\s)]+", "OPERATOR"),
    (r"(\d{4}-\d\d-\d\d[T ]|[A-Z][a-z]{2} )?\d\d:\d\d(:[\d.]+)?(Z| UTC)?", "TIME"),
    (r"\b[0-9a-f]{12,}(-[0-9a-f]{12})?", "DIGEST"),
    (r"(about |less than |under |< ?)?\b\d+(\.\d+)? ?m?s\b", "SPAN"),
    (r"\b\d+ records", "N records"),
    (r"hawiz \d+\.\d+\.\d+", "hawiz VERSION"),
    # Where a command is wrapped and cut depends on the length of the folder's name.
    (r'(Undo: \w+)\s+(:|rm)\s+>?".*(\n +echo .*)?', r"\1  \2 FILE"),
    (r"(?<=\S)  +", "  "),
]
# Their number does not depend on the speed of the machine.
EVENTS = {"run-started", "run-resumed", "gate-answered", "step-intent", "undo-intent", "run-finished"}
FIELDS = ("procedure", "target", "state", "active", "next", "verdict", "exit", "valid")


def documents(text):
    while text := text.lstrip():
        document, end = json.JSONDecoder().raw_decode(text)
        yield document
        text = text[end:]


def outline(document):
    """The names of the fields, and the values that a script would act on."""
    inner = document.get("event") or document.get("plan") or {}
    values = {key: value for key, value in (inner | document).items() if key in FIELDS}
    if "event" in document:
        return f"{inner['type']} {json.dumps(values)}\n" if inner["type"] in EVENTS else ""
    return f"fields: {' '.join(document)}; {' '.join(inner)}\n{json.dumps(values)}\n"


class Site:
    def __init__(self, folder, systems):
        self.folder, self.lines_read, self.actors = folder, {}, set()
        for part in ("w/a", "w/b", "bin"):
            (folder / part).mkdir(parents=True)
        (folder / "bin/hawiz").symlink_to(HAWIZ)
        shutil.copyfile(HERE / "playbook.toml", folder / "playbook.toml")
        text = SITES[systems] + RECEIVER + NODE.replace("NAME", "a") + NODE.replace("NAME", "b")
        (folder / "hawiz.toml").write_text(text.replace("DIR", str(folder)))
        self.environment = {
            "PATH": f"{folder}/bin:{os.environ['PATH']}",
            "HAWIZ_STATE_DIR": f"{folder}/here",
            "HAWIZ_TMPFS_STATE": "1",
            "HAWIZ_TIMEOUT": "30",
            "LANG": "C.UTF-8",
            "TZ": "UTC",
        }

    def unattended(self, command):
        place = {"cwd": self.folder, "env": self.environment}
        ended = subprocess.run(["sh", "-c", command], **place, input="", capture_output=True, text=True, check=False)
        out = "".join(map(outline, documents(ended.stdout))) if ended.stdout.startswith("{") else ended.stdout
        return out + "".join(f"2> {line}\n" for line in ended.stderr.splitlines()), ended.returncode

    def attended(self, command, answers):
        screen = Screen(command.split(), self.folder, self.environment, columns=400)
        try:
            while screen.question() is not None:
                screen.type(f"{answers.pop(0) if answers else 'q'}\r")
        finally:
            screen.kill()
        return screen.text() + "\n", screen.code

    def new_lines(self, path):
        lines = path.read_text().splitlines() if path.exists() else []
        known, self.lines_read[path] = self.lines_read.get(path, 0), len(lines)
        return lines[known:]

    def effects(self):
        yield "changes", self.new_lines(self.folder / "w/changes")
        yield "messages", sorted(json.loads(line)["event"] for line in self.new_lines(self.folder / "w/messages"))
        for path in sorted(self.folder.glob("*here/runs/*/journal.jsonl"), key=journal_name):
            records = [json.loads(line) for line in self.new_lines(path)]
            self.actors.update(record["who"] for record in records)
            events = [record["event"] for record in records if record["event"]["type"] in EVENTS]
            yield f"journal {journal_name(path)}", [event.get("verdict", event["type"]) for event in events]

    def record(self, line):
        command, _, answers = line.partition(" <<< ")
        text, code = self.attended(command, answers.split()) if answers else self.unattended(command)
        text += "".join(f"[{what}: {' '.join(items)}]\n" for what, items in self.effects() if items)
        for actor in [*self.actors, *(actor.split()[0] for actor in self.actors)]:
            text = text.replace(actor, "OPERATOR")
        text = text.replace(str(self.folder), "DIR")
        for pattern, word in VARYING:
            text = re.sub(pattern, word, text)
        return f"$ {line}\n{text}[exit {code}]\n"


def journal_name(path):
    return re.sub(r"^\d{8}-\d{6}-|-[0-9a-f]{4}\b", "", path.parent.name)


@pytest.mark.parametrize("systems", SITES)
@pytest.mark.parametrize("script", sorted(path.stem for path in (HERE / "scripts").iterdir()))
def test_commands_behave_as_recorded(script, systems, tmp_path):
    site = Site(tmp_path, systems)
    recording = "\n".join(map(site.record, (HERE / f"scripts/{script}.txt").read_text().splitlines()))
    expected = HERE / f"expected/{script}.{systems}.txt"
    if os.environ.get("UPDATE_EXPECT"):
        expected.write_text(recording)
    assert recording == expected.read_text()
