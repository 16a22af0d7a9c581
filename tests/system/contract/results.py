"""The list of known failures, and the results of the cases that were played last."""

import json
from pathlib import Path

from tests.support.story import ROOT
from tests.system.contract.rules import Failure

LISTS = Path(__file__).with_name("known_failures")
RESULTS = ROOT / "target/contract"
PASSED = "no failure"

# By the id of the case.
Failures = dict[str, set[Failure]]


def parse(text: str) -> Failures:
    """Each paragraph of a list has a heading, `rule N: KIND` or `no failure`, and a line for each case."""
    failures: Failures = {}
    for heading, *cases in (paragraph.splitlines() for paragraph in text.split("\n\n") if paragraph):
        rule, _, kind = heading.removeprefix("rule ").partition(": ")
        for case in cases:
            failures.setdefault(case.strip(), set()).update([] if heading == PASSED else [Failure(int(rule), kind)])
    return failures


def render(failures: Failures) -> str:
    kinds = sorted(set().union(*failures.values()))
    paragraphs = {str(kind): [case for case, found in failures.items() if kind in found] for kind in kinds}
    paragraphs[PASSED] = [case for case, found in failures.items() if not found]
    return "\n".join("\n  ".join([heading, *sorted(cases)]) + "\n" for heading, cases in paragraphs.items() if cases)


def known_failures(subject: str) -> Failures:
    return parse((LISTS / f"{subject}.txt").read_text())


def differences(found: set[Failure], known: set[Failure]) -> list[str]:
    new = [f"{it}: {it.evidence}" for it in sorted(found - known)]
    return new + [f"listed as a known failure, but it did not occur: {it}" for it in sorted(known - found)]


def result_file(subject: str, case: str, suffix: str) -> Path:
    (RESULTS / subject).mkdir(parents=True, exist_ok=True)
    return RESULTS / subject / f"{case}.{suffix}"


def store(subject: str, case: str, found: set[Failure]) -> None:
    result_file(subject, case, "json").write_text(json.dumps([vars(failure) for failure in sorted(found)]))


def last_results(subject: str) -> Failures:
    return {
        file.stem: {Failure(**it) for it in json.loads(file.read_text())} for file in RESULTS.glob(f"{subject}/*.json")
    }
