"""PostgreSQL clusters, built with initdb or pg_createcluster, and pg_basebackup."""

import re
from pathlib import Path
from typing import ClassVar

import psycopg
from cluster import Cluster, Option, Writer
from hosts import NETWORK, Host, NotBuilt, install_certificate, wait_for

OTHERS = "synchronous_standby_names = '{}'"
ARCHIVE = ("archive_mode = on", "archive_command = 'test -f /srv/archive/%f || cp %p /srv/archive/%f'")
TLS = ("ssl = on", "ssl_cert_file = '/etc/db.crt'", "ssl_key_file = '/etc/db.key'")
OPTIONS = [
    Option("three nodes"),
    Option("no virtual IP yet"),
    Option("Red Hat's layout", group="layout"),
    Option("another cluster name", group="layout"),
    Option("data moved in an included file", group="layout"),
    Option("another port", conf=("port = 5433",)),
    Option("another socket folder", conf=("unix_socket_directories = '/var/tmp'",)),
    Option("another user name"),
    Option("odd password"),
    Option("password in .pgpass"),
    Option("md5", conf=("password_encryption = md5",), group="login"),
    Option("trust", group="login"),
    Option("a rule for each host"),
    Option("host names"),
    Option("TLS", conf=TLS, group="tls"),
    Option("TLS with verify-ca", conf=TLS, group="tls"),
    Option("slots"),
    Option("application names"),
    Option("synchronous, any name", conf=(OTHERS.format("*"),), group="sync"),
    Option("synchronous, by name", group="sync", needs="application names"),
    Option("synchronous, remote_apply", conf=(OTHERS.format("*"), "synchronous_commit = remote_apply"), group="sync"),
    Option("delayed third node", needs="three nodes", group="sync"),
    Option("archive", conf=ARCHIVE),
    Option("restore_command", conf=("restore_command = 'cp /srv/archive/%f %p'",), needs="archive"),
    Option("tablespace", data="create tablespace s location '/srv/space'; create table far tablespace s as select 1"),
    Option("WAL in another folder"),
    Option("checksums", group="hints"),
    Option("no wal_log_hints", group="hints"),
    Option("own work_mem"),
    Option("hot_standby_feedback", conf=("hot_standby_feedback = on",)),
    Option("logical WAL", conf=("wal_level = logical", "wal_compression = on")),
    Option("limited slots", conf=("max_slot_wal_keep_size = 256MB", "wal_keep_size = 32MB")),
    Option("other formats", conf=("datestyle = 'German'", "timezone = 'Asia/Kolkata'", "bytea_output = escape")),
    Option("time limits", conf=("idle_in_transaction_session_timeout = 5s", "lock_timeout = 5s")),
    Option(
        "prepared transaction",
        conf=("max_prepared_transactions = 2",),
        data="begin; insert into fixed values (0, 'x'); prepare transaction 'open'",
    ),
    Option(
        "pg_stat_statements",
        conf=("shared_preload_libraries = 'pg_stat_statements'",),
        data="create extension pg_stat_statements",
    ),
    Option("odd database name", data='create database "o\'d d=b"'),
    Option("large object", data="select lo_from_bytea(4711, 'abc')"),
    Option("empty unlogged table", data="create unlogged table cache (n int)"),
    Option("unlogged rows", data="create unlogged table basket as select 1", cause="unlogged table"),
    Option(
        "logical slot",
        data="select pg_create_logical_replication_slot('reader', 'pgoutput')",
        needs="logical WAL",
        cause="replication slot reader",
    ),
    Option("the standby rejects the application", cause="access of app"),
    Option("larger max_connections on the standby", own=("max_connections = 60",), cause="max_connections"),
    Option("read-only standby", own=("default_transaction_read_only = on",), cause="default_transaction_read_only"),
    Option("Patroni", cause="Patroni"),
]


class Postgres(Cluster):
    options: ClassVar[list[Option]] = OPTIONS
    versions_variable = "HAWIZ_POSTGRES"
    secret_variable = "HAWIZ_SECRET_REPL_PASSWORD"
    errors = (psycopg.Error,)

    def choose_layout(self) -> None:
        installed = max(Path("/usr/lib/postgresql").iterdir(), key=lambda folder: int(folder.name))
        self.version = installed.name
        self.bin = self.programs or f"{installed}/bin"
        self.name = "shop" if self.has("another cluster name") else "main"
        self.port = 5433 if self.has("another port") else 5432
        self.socket = "/var/tmp" if self.has("another socket folder") else "/run/postgresql"
        self.user = "copy_user" if self.has("another user name") else "replicator"
        self.is_debian = not self.programs and not self.has("Red Hat's layout")
        self.inputs = {"port": self.port, "repl_user": self.user}
        if self.is_debian:
            self.etc = f"/etc/postgresql/{self.version}/{self.name}"
            is_moved = self.has("data moved in an included file")
            self.dir = "/srv/data" if is_moved else f"/var/lib/postgresql/{self.version}/{self.name}"
            self.inputs["cluster"] = self.name
        else:
            self.etc = self.dir = "/var/lib/pgsql/data"
            self.node_vars = {"data_dir": self.dir, "bin_dir": self.bin}

    def tool(self, host: Host, name: str, *words: str, text: str = "") -> str:
        env = ["env", f"PGHOST={self.socket}", f"PGPORT={self.port}", "PGTZ=UTC"]
        return host.run(*env, f"{self.bin}/{name}", *words, user="postgres", text=text)

    def sql(self, host: Host, statements: str) -> str:
        text = f"set synchronous_commit = local; {statements};"
        return self.tool(host, "psql", "-XAtqw", "-v", "ON_ERROR_STOP=1", text=text)

    def rules(self, host: Host) -> list[str]:
        kind = "hostssl" if self.has("TLS", "TLS with verify-ca") else "host"
        method = "md5" if self.has("md5") else "scram-sha-256"
        peers = [f"{peer.address}/32" for peer in self.hosts if peer is not host]
        networks = peers if self.has("a rule for each host") else [f"{NETWORK}.0/24"]
        is_rejected = host is self.hosts[1] and self.has("the standby rejects the application")
        return [
            "local all postgres peer",
            f"{kind} postgres {'probe' if is_rejected else 'app,probe'} {NETWORK}.1/32 {method}",
            *(f"{kind} replication {self.user} {net} {'trust' if self.has('trust') else method}" for net in networks),
        ]

    def configure(self, host: Host) -> None:
        lines = ["listen_addresses = '*'", "shared_buffers = 8MB", "max_connections = 40", "ssl = off"]
        lines += ["unix_socket_directories = '/run/postgresql'", "wal_retrieve_retry_interval = 500ms"]
        lines += [] if self.has("checksums", "no wal_log_hints") else ["wal_log_hints = on"]
        if self.has("synchronous, by name"):
            lines.append(OTHERS.format(f"any 1 ({', '.join(f'db_{h.name}' for h in self.hosts if h is not host)})"))
        if self.has("delayed third node") and host.name == "c":
            lines.append("recovery_min_apply_delay = 2s")
        host.append(f"{self.etc}/postgresql.conf", lines + self.conf(host), "postgres")
        host.sh(f": >{self.etc}/pg_hba.conf")
        host.append(f"{self.etc}/pg_hba.conf", self.rules(host), "postgres", "640")
        if self.has("own work_mem"):
            host.append(f"{self.dir}/postgresql.auto.conf", [f"work_mem = '{host.number + 4}MB'"], "postgres", "600")
        if self.has("Patroni"):
            host.append(f"{self.dir}/patroni.dynamic.json", ["{}"], "postgres")

    def create(self, host: Host) -> None:
        options = ["-N", "--wal-segsize=1", "--locale=C.UTF-8", *["-k"] * self.has("checksums")]
        options += ["--waldir=/srv/wal"] * self.has("WAL in another folder")
        if not self.is_debian:
            self.tool(host, "initdb", "-D", self.dir, *options)
            return
        host.run("pg_createcluster", "-p", "5432", "-d", self.dir, self.version, self.name, "--", *options)
        if self.has("data moved in an included file"):
            host.sh(
                f"sed -i \"/^data_directory/s|'.*'|'/var/lib/postgresql/{self.version}/main'|\" {self.etc}/*sql.conf"
            )
            host.append(f"{self.etc}/conf.d/data.conf", [f"data_directory = '{self.dir}'"], "postgres")

    def start(self, host: Host) -> None:
        options = f"-c config_file={self.etc}/postgresql.conf"
        self.tool(host, "pg_ctl", "start", "-w", "-D", self.dir, "-l", "/srv/log", "-o", options)

    def copy(self, host: Host) -> None:
        primary = self.hosts[0]
        source = "db-a.example" if self.has("host names") else primary.address
        conninfo = f"host={source} port={self.port} user={self.user}"
        if self.has("password in .pgpass"):
            escaped = re.sub(r"([\\:])", r"\\\1", self.password)
            host.append("/var/lib/postgresql/.pgpass", [f"{source}:*:*:{self.user}:{escaped}"], "postgres", "600")
        else:
            conninfo += " password='{}'".format(re.sub(r"([\\'])", r"\\\1", self.password))
        conninfo += f" application_name=db_{host.name}" * self.has("application names")
        conninfo += " sslmode=require" * self.has("TLS")
        conninfo += " sslmode=verify-ca sslrootcert=/etc/db.crt" * self.has("TLS with verify-ca")
        options = ["-C", "-S", f"slot_{host.name}"] * self.has("slots")
        options += ["--waldir=/srv/wal"] * self.has("WAL in another folder")
        if self.is_debian:
            self.create(host)
            host.sh(f"rm -rf {self.dir}/* /srv/wal")
        self.tool(host, "pg_basebackup", "-D", self.dir, "-R", "-N", "-c", "fast", "-d", conninfo, *options)

    def build(self) -> None:
        self.choose_layout()
        primary = self.hosts[0]
        install_certificate(self.hosts, "postgres")
        for host in self.hosts:
            host.sh(
                "rm -rf /etc/postgresql/* /var/lib/postgresql/*; "
                "install -d -o postgres -g postgres /srv /srv/archive /srv/space"
                + " /var/lib/pgsql"
                * (not self.is_debian)
            )
            host.append("/etc/hosts", [f"{h.address} db-{h.name}.example" for h in self.hosts])
        self.create(primary)
        self.configure(primary)
        self.start(primary)
        password = self.password.replace("'", "''")
        self.sql(
            primary,
            f"create role {self.user} login replication password '{password}';"
            "create role app login password 'app'; create role probe login password 'probe';"
            "create table written (n int primary key); grant insert on written to app, probe;"
            "create table fixed as select n, md5(n::text) from generate_series(1, 500) n",
        )
        # A new logical slot would wait for a prepared transaction for ever.
        for statements in sorted(self.data(), key=lambda text: "prepare transaction" in text):
            self.sql(primary, statements)
        for host in self.hosts[1:]:
            self.copy(host)
            self.configure(host)
            self.start(host)
        wait_for("the standbys stream", lambda: len(self.senders(primary)) == len(self.hosts) - 1, NotBuilt)

    def grow(self, databases: int) -> None:
        primary, standby = self.hosts[:2]
        # Its visits to each database would count as the cost of a check.
        for host in self.hosts:
            self.sql(host, "alter system set autovacuum = off; select pg_reload_conf()")
        tables = "".join(f"create table t{n} (id int primary key, note text);" for n in range(100))
        copies = "".join(f"create database d{n} template d0 strategy file_copy;" for n in range(1, databases))
        roles = "".join(f"create role r{n} login;" for n in range(databases * 5 // 2))
        self.sql(primary, f"create database d0;\n\\connect d0\n{tables}\n\\connect postgres\n{copies}{roles} checkpoint")
        end = self.sql(primary, "select pg_current_wal_lsn()")
        has_all = f"select pg_last_wal_replay_lsn() >= '{end}'"
        wait_for("the standby has all", lambda: self.sql(standby, has_all) == "t", NotBuilt, 600)

    def lag(self) -> None:
        self.sql(self.hosts[1], "alter system set recovery_min_apply_delay = '2s'; select pg_reload_conf()")

    def change(self, turn: int) -> None:
        statements = f"create table job{turn} (n int); drop table if exists job{max(turn - 3, 0)}; create temp table t (n int);"
        statements += f"create role job{turn}; drop role if exists job{max(turn - 3, 0)};"
        if turn % 10 == 0:
            statements += f"create database job{turn} strategy file_copy;"
            statements += f"drop database if exists job{max(turn - 20, 0)} with (force);"
        self.sql(self.hosts[0], statements)

    def senders(self, primary: Host) -> list[list[str]]:
        rows = self.sql(
            primary,
            "select client_addr, application_name, ssl, sync_state from pg_stat_replication join pg_stat_ssl using (pid)"
            " where state = 'streaming'",
        )
        return [row.split("|") for row in rows.splitlines()]

    def is_synchronous(self) -> bool:
        return any(option.name.startswith("synchronous") for option in self.chosen)

    def needs_standby(self) -> bool:
        return self.is_synchronous() and len(self.hosts) == 2

    def connect(self, address: str, user: str) -> Writer:
        limits = "connect_timeout=3 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1"
        link = psycopg.connect(f"host={address} port={self.port} dbname=postgres user={user} password={user} {limits}")
        link.autocommit = True
        # A commit that is cancelled while it waits for a standby returns with a warning. It is not acknowledged.
        warnings: list[str] = []
        link.add_notice_handler(lambda notice: warnings.append(str(notice.message_primary)))

        def write(number: int) -> None:
            link.execute("insert into written values (%s)", (number,))
            if warnings:
                raise psycopg.OperationalError(warnings[0])

        return write

    def numbers(self, host: Host) -> set[int]:
        return set(map(int, self.sql(host, "table written").split()))

    def contents(self, host: Host) -> tuple[str, str]:
        dump = self.tool(host, "pg_dumpall", "--no-unlogged-table-data", "--no-role-passwords")
        written = re.search(r"^COPY public.written .*?^\\\.$", dump, re.MULTILINE | re.DOTALL)
        if not written:
            raise NotBuilt(f"{host.name} has no table `written`")
        # Each dump has a random key. `setup` grants the functions that pg_rewind needs.
        volatile = re.compile(rf"\\(un)?restrict |--|$|GRANT .* ON FUNCTION pg_catalog\..* TO {self.user};")
        rest = [line for line in dump.replace(written[0], "").splitlines() if not volatile.match(line)]
        return "\n".join(rest), written[0]

    def server_pid(self, host: Host) -> str:
        return host.sh(f"head -n 1 {self.dir}/postmaster.pid")

    def configuration(self, host: Host) -> str:
        files = f"{self.etc}/*.conf {self.dir}/*.conf {self.dir}/*.signal /var/lib/postgresql/.pgpass"
        return self.server_pid(host) + host.sh(f"cat {files} 2>&1 || :") + self.sql(host, "select pg_is_in_recovery()")

    def lost_functions(self, primary: Host) -> list[str]:
        senders = self.senders(primary)
        names = {address: name for address, name, _, _ in senders}
        works = {"each standby streams": len(senders) == len(self.hosts) - 1}
        if self.has("TLS", "TLS with verify-ca"):
            works["replication uses TLS"] = all(ssl == "t" for _, _, ssl, _ in senders)
        if self.is_synchronous():
            works["a standby is synchronous"] = any(state in ("sync", "quorum") for _, _, _, state in senders)
        if self.has("prepared transaction"):
            works["the transaction is prepared"] = self.sql(primary, "select gid from pg_prepared_xacts") == "open"
        if self.has("archive"):
            self.sql(primary, "select pg_switch_wal()")
            is_recent = "select last_archived_time > now() - interval '3s' from pg_stat_archiver"
            works["the primary archives"] = self.sql(primary, is_recent) == "t"
        works["no slot keeps WAL for nobody"] = all(
            self.sql(host, "select count(*) from pg_replication_slots where not active and slot_name <> 'reader'")
            == "0"
            for host in self.hosts
        )
        for host in self.hosts:
            if self.has("own work_mem"):
                works[f"{host.name} has its work_mem"] = self.sql(host, "show work_mem") == f"{host.number + 4}MB"
            if self.has("WAL in another folder"):
                works[f"{host.name} has its WAL folder"] = host.sh(f"readlink -f {self.dir}/pg_wal") == "/srv/wal"
            if host is not primary and self.has("TLS with verify-ca"):
                works[f"{host.name} verifies the certificate"] = "verify-ca" in self.sql(host, "show primary_conninfo")
            if host is not primary and host.name != "a" and self.has("application names"):
                works[f"{host.name} has its name"] = names.get(host.address) == f"db_{host.name}"
            if host.name == "c" and self.has("delayed third node"):
                works["c is delayed"] = self.sql(host, "show recovery_min_apply_delay") == "2s"
        return [f"not true: {what}" for what, is_so in works.items() if not is_so]
