"""This build on pairs that a released one has set up."""



from tests.support.cases import Script, cases, in_python
from tests.system.upgrades.pairs import KINDS


def pairs(release: str, *kinds: str) -> dict[str, Script]:
    return {kind: in_python(KINDS[kind].world, f"upgrades.cases {kind} {release}") for kind in kinds}


@cases(pairs("f96a6bc", "service", "postgres", "xcat"))
def test_from_f96a6bc(script: Script, case: str) -> None:
    script.play(case)


@cases(pairs("c092caba", "service", "postgres", "xcat", "application"))
def test_from_c092caba(script: Script, case: str) -> None:
    script.play(case)


@cases(pairs("143d372f", "service", "postgres", "xcat", "application"))
def test_from_143d372f(script: Script, case: str) -> None:
    script.play(case)
