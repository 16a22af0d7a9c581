"""The list of known failures, and the transcripts of the cases."""

from pathlib import Path

from tests.support.story import ROOT
from tests.system.contract.rules import Failure

# By the id of the case.
Failures = dict[str, set[Failure]]


def parse(text: str) -> Failures:
    """Each paragraph has the heading `rule N: KIND`, and a line for each case."""
    failures: Failures = {}
    for heading, *cases in (paragraph.splitlines() for paragraph in text.split("\n\n") if paragraph.strip()):
        rule, _, kind = heading.removeprefix("rule ").partition(": ")
        for case in cases:
            failures.setdefault(case.strip(), set()).add(Failure(int(rule), kind))
    return failures


def known_failures() -> Failures:
    return parse(Path(__file__).with_name("known_failures.txt").read_text())


def differences(found: set[Failure], known: set[Failure]) -> list[str]:
    new = [f"{it}: {it.evidence}" for it in sorted(found - known)]
    return new + [f"listed as a known failure, but it did not occur: {it}" for it in sorted(known - found)]


def transcript_of(subject: str, case: str) -> Path:
    folder = ROOT / "target/contract" / subject
    folder.mkdir(parents=True, exist_ok=True)
    return folder / f"{case}.log"
