"""The subjects of the contract, and the cases of each."""

import os
import re
from pathlib import Path

from tests.system.contract.states import Case
from tests.system.contract.subjects.application import Application
from tests.system.contract.subjects.aws import Aws
from tests.system.contract.subjects.brest import Brest
from tests.system.contract.subjects.compose import Compose
from tests.system.contract.subjects.el9 import RedHatPostgres
from tests.system.contract.subjects.mariadb import MariaDB
from tests.system.contract.subjects.mysql import MySQL
from tests.system.contract.subjects.osmh import Osmh
from tests.system.contract.subjects.pacemaker import Pacemaker
from tests.system.contract.subjects.postgres import Postgres
from tests.system.contract.subjects.replicated import Bind, OpenLdap
from tests.system.contract.subjects.service import Service
from tests.system.contract.subjects.subject import Subject
from tests.system.contract.subjects.valkey import Own, Valkey
from tests.system.contract.subjects.xcat import Xcat

KINDS = (Aws, Pacemaker, Brest, Postgres, MariaDB, MySQL, Bind, Valkey, Service, Xcat, Osmh)
SHIPPED = {kind.playbook: kind for kind in KINDS}
OTHERS = {"application": Application, "own": Own, "openldap": OpenLdap, "compose": Compose, "el9": RedHatPostgres}
SUBJECTS: dict[str, type[Subject]] = SHIPPED | OTHERS


def listed_for(suite: str) -> list[tuple[str, Case]]:
    """The subjects and cases in the list of `ci` or `all`."""
    lines = Path(__file__).with_name(f"cases_of_{suite}.txt").read_text().splitlines()
    ids = [re.split(r"-(?=\d-)", line, maxsplit=1) for line in lines if line and not line.startswith("#")]
    return [(subject, Case.parse(case)) for subject, case in ids]


def all_cases() -> dict[tuple[str, Case], str]:
    """Each one with the marker of its suite. A listed case stays, also if the generator no longer draws it."""
    pair_count = int(os.environ.get("HAWIZ_PAIRS", "4"))
    drawn = [(name, case) for name, subject in SUBJECTS.items() for case in subject.space.cases(name, pair_count)]
    markers = {(name, case): "in_all" if case.task == "core" else "search" for name, case in drawn}
    return markers | dict.fromkeys(listed_for("all"), "in_all") | dict.fromkeys(listed_for("ci"), "in_ci")
