"""Finds the statements and commands that a message of hawiz names, as an operator reads it."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

# Messages also have "hawiz" as the subject of a sentence.
PROGRAMS = r"hawiz(?= (?:activate|check|deactivate|failover|resume|rollback|run|settle|setup|status)\b)"
PROGRAMS += "|systemctl|kill|pg_ctlcluster|psql|(?:install(?= -d)|mount(?= /))"
VERBS = "ALTER|CHANGE|CLIENT|CONFIG|FLUSH|KILL|REPLICAOF|RESET|SELECT|SET|START|STOP|UNLOCK"
# It stands in backquotes or after a colon, and prose goes on after it with a new clause.
REMEDY = re.compile(
    rf"(?:`|: +|\b(?:then|run|send it) )((?:{PROGRAMS}|{VERBS}|alter system|select(?= pg_)) [^`]+?)"
    r"(?=`|[,;]? (?:and|then|or|there)\b|; (?:to|if)\b|(?<!--on) on [\w-]+(?:[,;]|$)| \(| +#|$)"
)
PLACEHOLDER = re.compile(r"\b(?:NAME|NODE|PRIMARY|PATH|REASON|ID|PID|VALUE)\b|…|\.\.\.")
CONDITION = re.compile(r"(?:^|[:;] )(?:[Ii]f|[Ww]hen|[Uu]nless) ")
# The screen has no room for them. `status` shows them, and repairs nothing.
FURTHER_FINDINGS = re.compile(r"\d+ more findings?: $")
SESSION = re.compile(r"(?:\bKILL (?:CONNECTION |QUERY )?|\bpg_(?:terminate|cancel)_backend\()(\d+)")


@dataclass(frozen=True)
class Remedy:
    # `None`: the control host.
    node: str | None
    command: str
    sentence: str = field(default="", compare=False)

    @property
    def is_for_a_shell(self) -> bool:
        return bool(re.match(rf"({PROGRAMS}) ", self.command))

    @property
    def is_a_stop(self) -> bool:
        return bool(re.match(r"systemctl (stop|disable|kill)|hawiz deactivate|kill (?!-CONT)", self.command))

    @property
    def kind(self) -> str:
        """Its first words, without the numbers of processes and sessions."""
        return " ".join(re.sub(r"\b\d+\b", "N", self.command).split()[:3])


def messages_in(text: str, width: int) -> list[str]:
    """Joins the lines that hawiz has wrapped."""
    messages: list[str] = []
    last = ""
    for line in re.sub(r" *\\\n\s*", " ", text).splitlines():
        is_new = re.match(r"\S| *(?:[✓✗!]|(?:hint|note|warning):|$)", line)
        if messages and not is_new and len(last) + len(line.split()[0]) > width - 6:
            messages[-1] += f" {line.strip()}"
        else:
            messages.append(line.strip())
        last = line
    return messages


def remedies_in(message: str, nodes: Sequence[str], node: str | None = None) -> Iterator[Remedy]:
    """`node`: the one that the message is about.

    A remedy with a condition, with a placeholder or after a step in prose needs a person's judgement.
    """
    name = rf"(?<![\w-])({'|'.join(map(re.escape, nodes))})(?![\w-])"
    if not node and (named := re.search(rf"\({name}\):", message) or re.search(name, message)):
        node = named[1]
    for sentence in re.split(r"(?<!\.\.)\.(?: +|$)", message):
        for at, found in enumerate(REMEDY.finditer(sentence)):
            command, before, after = found[1], sentence[: found.start(1)], sentence[found.end() :]
            follows_prose = at == 0 and re.search(r"\bthen\b", before)
            if PLACEHOLDER.search(command) or CONDITION.search(before) or FURTHER_FINDINGS.search(before) or follows_prose:
                break
            places = re.findall(rf"^`? on {name}", after) or re.findall(rf"\b[Oo]n {name}", before) or [node]
            if command.startswith("hawiz "):
                yield Remedy(None, command, sentence)
            elif places[-1]:
                yield Remedy(places[-1], command, sentence)


def sessions_in(text: str) -> set[int]:
    """Those that the text says to end, also under a condition."""
    return set(map(int, SESSION.findall(" ".join(text.split()))))
