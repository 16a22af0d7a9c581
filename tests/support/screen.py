"""hawiz on a pseudo-terminal of 80 x 24, and the lines that it leaves there."""

import fcntl
import os
import pty
import re
import select
import signal
import struct
import termios
import time
from collections.abc import Sequence
from pathlib import Path

COLUMNS, ROWS = 80, 24
# Emulated machines need many minutes for a set-up.
PATIENCE = 1800
TOKEN = re.compile(r"\x1b\[([0-9;?]*)([A-Za-z])|(.)", re.DOTALL)


def lines_of(output: str, columns: int = COLUMNS) -> list[str]:
    """Follows the cursor, as far as hawiz moves it."""
    lines: list[list[str]] = [[]]
    row = column = 0
    for number, command, character in TOKEN.findall(output):
        count = int(number) if number.isdigit() else 1
        if command in ("A", "B"):
            row = max(row - count, 0) if command == "A" else row + count
        elif command in ("C", "D"):
            column = max(column - count, 0) if command == "D" else column + count
        elif command in ("K", "J"):
            del lines[row][0 if number == "2" else column :]
            lines = lines[: row + 1] if command == "J" else lines
        elif character in ("\r", "\b"):
            column = 0 if character == "\r" else max(column - 1, 0)
        elif character == "\n" or (character and column == columns):
            row, column = row + 1, 0
        lines += [[] for _ in range(row + 1 - len(lines))]
        if character >= " ":
            lines[row] += " " * (column + 1 - len(lines[row]))
            lines[row][column] = character
            column += 1
    return "\n".join("".join(line).rstrip() for line in lines).rstrip().split("\n")


class Screen:
    def __init__(self, command: Sequence[str], folder: Path, environment: dict[str, str], columns: int = COLUMNS) -> None:
        self.columns = columns
        self.output, self.answered, self.code = b"", 0, None
        environment = os.environ | {"TERM": "xterm", "LANG": "C.UTF-8", "LC_ALL": "C.UTF-8", "NO_COLOR": "1"} | environment
        self.pid, self.device = pty.fork()
        if not self.pid:
            fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", ROWS, columns, 0, 0))
            os.chdir(folder)
            os.execvpe(command[0], command, environment)

    def lines(self) -> list[str]:
        return lines_of(self.output.decode(errors="replace"), self.columns)

    def text(self) -> str:
        return "\n".join(self.lines())

    def is_reading(self) -> bool:
        """Whether it has printed something since the last answer, and waits for a key."""
        is_raw = not termios.tcgetattr(self.device)[3] & termios.ICANON
        # hawiz changes the mode before it draws a prompt. A list ends with a new line, and hides the cursor.
        is_list = self.output.rfind(b"\x1b[?25l") > self.output.rfind(b"\x1b[?25h")
        new = re.sub(rb"\x1b\[[0-9;?]*[A-Za-z]|\r", b"", self.output[self.answered :])
        return is_raw and bool(new) and (is_list or not new.endswith(b"\n"))

    def question(self) -> str | None:
        """Waits for a question. Returns the lines of the last screen, or None if hawiz has ended."""
        end = time.monotonic() + PATIENCE
        while self.code is None:
            assert time.monotonic() < end, f"no question and no end:\n{self.text()}"
            if select.select([self.device], [], [], 0.3)[0]:
                try:
                    self.output += os.read(self.device, 65536)
                except OSError:
                    self.code = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
                    os.close(self.device)
            elif self.is_reading():
                return "\n".join(self.lines()[-ROWS:])
        return None

    def type(self, keys: str) -> None:
        self.answered = len(self.output)
        os.write(self.device, keys.encode())

    def kill(self) -> None:
        if self.code is None:
            os.kill(self.pid, signal.SIGKILL)
            self.code = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
            os.close(self.device)
