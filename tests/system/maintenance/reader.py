"""A reader who follows a page of the manual: its commands are typed, its files are saved, and its screens are compared."""

import re
from collections.abc import Callable
from pathlib import Path

from tests.support.screen import Screen
from tests.support.story import until
from tests.system.wizard.operator import LIST, MAX_ANSWERS, agreement

BLOCK = re.compile(r"^```(\w+).*\n((?s:.*?))^```", re.MULTILINE)
# Ids of runs, digests, days, times and counts differ from run to run.
VARIES = re.compile(r"\b\d{8}-\d{6}-[\w-]+|\b[0-9a-f-]{12,}\b|\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun)\b|\d[\d.]*")


def plain(text: str) -> str:
    return " ".join(VARIES.sub("0", text).split())


def whole_question(screen: Screen) -> str | None:
    """On a busy machine, hawiz reads keys some time before it has printed its prompt."""
    until(lambda: (text := screen.question()) is None or text.endswith((":", "Leave")), "a prompt or the end")
    return screen.question()


class Reader:
    """Takes the blocks of the page in their order, so none can be left out. `shell` starts a command on a terminal."""

    def __init__(self, page: str, shell: Callable[[str], Screen]) -> None:
        self.shell = shell
        self.differences: list[str] = []
        self.blocks: list[tuple[str, str]] = []
        for mark, text in BLOCK.findall(page):
            self.blocks += [(mark, line) for line in text.splitlines()] if mark == "sh" else [(mark, text)]

    def take(self, wanted: str) -> str:
        mark, text = self.blocks.pop(0)
        assert mark == wanted, f"the page goes on with another block than `{wanted}`:\n{text}"
        return text

    def save(self, file: Path) -> None:
        file.write_text(self.take("toml"))

    def run(self, *codes: int, answer: Callable[[str], str] = agreement) -> None:
        """Types the next command for each exit code. They must print each line of the screen that follows, except `…`."""
        shown = ""
        for code in codes:
            line = self.take("sh")
            screen, lists = self.shell(line), ""
            for _ in range(MAX_ANSWERS):
                if (question := whole_question(screen)) is None:
                    break
                # A list is erased after its answer.
                lists += question + "\n" if LIST in question else ""
                screen.type(answer(question))
            shown += lists + screen.text() + "\n"
            print(f"== {line}", lists + screen.text(), sep="\n", flush=True)
            assert screen.code == code, f"{line}: exit {screen.code}, not {code}"
        if self.blocks and self.blocks[0][0] == "text":
            lines = self.take("text").splitlines()
            self.differences += [line for line in lines if line.strip() != "…" and plain(line) not in plain(shown)]

    def finish(self) -> None:
        assert not self.blocks, f"not played: {self.blocks}"
        assert not self.differences, "hawiz has not printed these lines of the page:\n" + "\n".join(self.differences)
