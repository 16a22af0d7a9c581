"""The subjects of the contract, and the cases of each."""

import os

from tests.system.contract.states import Case
from tests.system.contract.subjects.application import Application
from tests.system.contract.subjects.aws import Aws
from tests.system.contract.subjects.brest import Brest
from tests.system.contract.subjects.mariadb import MariaDB
from tests.system.contract.subjects.mysql import MySQL
from tests.system.contract.subjects.osmh import Osmh
from tests.system.contract.subjects.postgres import Postgres
from tests.system.contract.subjects.replicated import Bind, OpenLdap
from tests.system.contract.subjects.service import Service
from tests.system.contract.subjects.subject import Subject
from tests.system.contract.subjects.valkey import Own, Valkey
from tests.system.contract.subjects.xcat import Xcat

SHIPPED = {kind.playbook: kind for kind in (Aws, Brest, Postgres, MariaDB, MySQL, Bind, Valkey, Service, Xcat, Osmh)}
SUBJECTS: dict[str, type[Subject]] = SHIPPED | {"application": Application, "own": Own, "openldap": OpenLdap}


def cases_of(name: str) -> list[Case]:
    return SUBJECTS[name].space.cases(name, int(os.environ.get("HAWIZ_PAIRS", "4")))
