"""The wizard after incidents, and on the first day."""


import pytest

from tests.support.cases import Script, campaign, cases, in_python

PLAYBOOKS = ["service", "postgres", "xcat"]


@cases({playbook: in_python(playbook, f"wizard.cases {playbook}") for playbook in PLAYBOOKS})
def test_incident(script: Script, case: str) -> None:
    script.play(case)


@pytest.mark.long
@pytest.mark.parametrize("playbook", PLAYBOOKS)
def test_first_day(playbook: str) -> None:
    campaign(playbook, f"wizard.first_day {playbook}")
