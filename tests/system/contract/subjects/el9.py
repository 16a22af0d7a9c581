"""PostgreSQL on hosts with the layout of EL 9, after the commands that `setup` names there."""

from tests.system.contract.states import Space
from tests.system.contract.subjects.postgres import Postgres


class RedHatPostgres(Postgres):
    system = "el-9"
    unit = "postgresql"
    process = "postmaster"
    data_folders = ("/var/lib/pgsql/data/",)
    needs_systemd = True
    # The faults of the contract replace the rules of the firewall.
    space = Space(has_only_core=True)

    def install(self) -> None:
        for node in self.nodes:
            self.hosts.on(node, "dnf install tar postgresql-contrib; firewall-cmd -q --permanent --add-port=5432/tcp; firewall-cmd -q --reload")
        super().install()
