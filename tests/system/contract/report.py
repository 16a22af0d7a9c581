"""Counts the listed cases and failures. With --update, the lists first take the results of the cases that were played last.

usage: python3 -m tests.system.contract.report [--update]
"""

import argparse

from tests.system.contract import results

RULES = range(1, 7)


def counts(failures: results.Failures) -> list[int]:
    rules = [{failure.rule for failure in found} for found in failures.values()]
    return [
        len(rules),
        sum(not broken for broken in rules),
        *(sum(rule in broken for broken in rules) for rule in RULES),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--update", action="store_true")
    is_update, rows = parser.parse_args().update, {}
    for file in sorted(results.LISTS.glob("*.txt")):
        if is_update:
            file.write_text(results.render(results.known_failures(file.stem) | results.last_results(file.stem)))
        rows[file.stem] = counts(results.known_failures(file.stem))
    rows["all"] = [sum(column) for column in zip(*rows.values(), strict=True)]
    print("| subject | listed cases | no failure |", *(f"rule {rule} |" for rule in RULES))
    print("|---" * (3 + len(RULES)) + "|")
    for subject, row in rows.items():
        print(f"| {subject} |", *(f"{number} |" for number in row))


if __name__ == "__main__":
    main()
