"""MariaDB clusters, built with mariadb-install-db and CHANGE MASTER."""

import re
import subprocess
from typing import ClassVar

import pymysql
from cluster import Cluster, Option, Writer
from hosts import NETWORK, Host, NotBuilt, install_certificate, wait_for

SEMI_SYNC = ("rpl_semi_sync_slave_enabled = 1", "rpl_semi_sync_master_timeout = 3000")
TLS = ("ssl_cert = /etc/db.crt", "ssl_key = /etc/db.key")
OPTIONS = [
    Option("three nodes"),
    Option("no virtual IP yet"),
    Option("Red Hat's layout"),
    Option("data in another folder"),
    Option("logs in another folder"),
    Option("another port", conf=("port = 3307",)),
    Option("another user name"),
    Option("odd password"),
    Option("host names"),
    Option("file and position", group="position"),
    Option("current_pos", group="position"),
    Option("named connection"),
    Option("row format", conf=("binlog_format = ROW", "binlog_row_image = MINIMAL"), group="format"),
    Option("statement format", conf=("binlog_format = STATEMENT",), group="format"),
    Option("compressed log", conf=("log_bin_compress = 1", "log_bin_compress_min_len = 10")),
    Option("standby without a log", group="log"),
    Option("no log_slave_updates", group="log"),
    Option("standby without read_only"),
    Option("gtid_strict_mode", conf=("gtid_strict_mode = 1",)),
    Option("a domain for each server"),
    Option("idle domain", data="set gtid_domain_id = 9; update app.fixed set n = n + 1000 where n = 1"),
    Option("parallel replication", conf=("slave_parallel_threads = 4", "slave_parallel_mode = optimistic")),
    Option("relay_log_recovery", conf=("relay_log_recovery = 1",)),
    Option("semi-synchronous", conf=SEMI_SYNC, group="sync"),
    Option(
        "semi-synchronous, after sync", conf=(*SEMI_SYNC, "rpl_semi_sync_master_wait_point = AFTER_SYNC"), group="sync"
    ),
    Option("delayed third node", needs="three nodes"),
    Option("TLS", conf=TLS, group="tls"),
    Option("TLS only", conf=(*TLS, "require_secure_transport = 1"), group="tls"),
    Option(
        "event",
        data="create event app.tick on schedule every 1 second do replace into tick.t values (1, now())",
        group="commit",
    ),
    Option("trigger", data="create trigger app.keep before insert on app.written for each row set new.n = new.n"),
    Option("view and routine", data="create view app.v as select n from app.fixed; create procedure app.p() do 1"),
    Option("Aria table", data="create table app.notes engine = Aria select 1 n"),
    Option("odd database name", data="create database `o'd ``b`; create table `o'd ``b`.`t t` select 1 n"),
    Option("role", data="create role reader; grant select on app.* to reader; grant reader to app"),
    Option("the application is an administrator", data="grant all on *.* to app"),
    Option("ANSI mode", conf=("sql_mode = ANSI,NO_BACKSLASH_ESCAPES",)),
    # An event would not commit.
    Option("no autocommit", conf=("autocommit = 0",), group="commit"),
    Option("lower-case names", conf=("lower_case_table_names = 1",)),
    Option("latin1", conf=("character_set_server = latin1", "collation_server = latin1_swedish_ci")),
    Option("own sort_buffer_size"),
    Option("replication filter", own=("replicate_ignore_db = other",), cause="filter"),
    Option("errant transaction", group="log", cause="of its own"),
    Option("the standby rejects the application", cause=r"(login|privileges) of app\b"),
    Option("smaller packets on the standby", own=("max_allowed_packet = 1M",), cause="max_allowed_packet"),
]


class Mariadb(Cluster):
    options: ClassVar[list[Option]] = OPTIONS
    versions_variable = "HAWIZ_MARIADB"
    secret_variable = "HAWIZ_SECRET_REPL_PASSWORD"
    errors = (pymysql.Error, OSError)

    def sql(self, host: Host, statements: str, form: str = "-NB") -> str:
        return host.run("mariadb", form, text=f"set autocommit = 1, sql_mode = ''; {statements};")

    def link(self, host: Host) -> dict[str, str]:
        return dict(re.findall(r"^ *(\w+): (.*)$", self.sql(host, "show all slaves status", "-E"), re.MULTILINE))

    def has_log(self, host: Host) -> bool:
        return host is self.hosts[0] or not self.has("standby without a log")

    def configure(self, host: Host) -> None:
        is_primary = host is self.hosts[0]
        lines = ["[mysqld]", f"datadir = {self.dir}", "log_error = /srv/log", "bind_address = 0.0.0.0"]
        lines += [f"server_id = {host.number}", "innodb_buffer_pool_size = 16M", "innodb_log_file_size = 8M"]
        lines += ["skip_name_resolve", "key_buffer_size = 1M", "aria_pagecache_buffer_size = 2M"]
        lines += [f"log_bin = {'/srv/logs/' * self.has('logs in another folder')}bin"] * self.has_log(host)
        lines += ["log_slave_updates"] * (not self.has("no log_slave_updates"))
        lines += ["read_only"] * (not is_primary and not self.has("standby without read_only"))
        lines += [f"gtid_domain_id = {host.number}"] * self.has("a domain for each server")
        lines += [f"sort_buffer_size = {host.number}M"] * self.has("own sort_buffer_size")
        lines += ["event_scheduler = ON"] * (is_primary and self.has("event"))
        lines += ["rpl_semi_sync_master_enabled = 1"] * (is_primary and self.is_semi_synchronous())
        host.sh(f"rm -rf /var/lib/mysql; install -d -o mysql -g mysql /srv /srv/logs {self.dir}")
        host.append("/etc/hosts", [f"{h.address} db-{h.name}.example" for h in self.hosts])
        if self.has("Red Hat's layout"):
            host.sh("rm -rf /etc/mysql")
            host.append(
                "/etc/my.cnf", ["[client-server]", "socket = /run/mysqld/mysqld.sock", "!includedir /etc/my.cnf.d"]
            )
            lines.append("pid_file = /run/mysqld/mysqld.pid")
        host.append(f"{self.etc}/60-site.cnf", lines + self.conf(host))

    def start(self, host: Host) -> None:
        host.sh("setsid mariadbd --user=mysql </dev/null >/dev/null 2>&1 &")
        wait_for(f"{host.name} runs", lambda: self.sql(host, "select 1"), NotBuilt)

    def follow(self, host: Host) -> None:
        primary = self.hosts[0]
        source = "db-a.example" if self.has("host names") else primary.address
        options = [f"master_host = '{source}'", f"master_port = {self.port}", f"master_user = '{self.user}'"]
        options.append(f"master_password = {self.quoted_password}")
        if self.has("file and position"):
            options += ["master_log_file = 'bin.000001'", "master_log_pos = 4", "master_use_gtid = no"]
        else:
            options.append(f"master_use_gtid = {'current_pos' if self.has('current_pos') else 'slave_pos'}")
        options += ["master_ssl = 1"] * self.has("TLS", "TLS only")
        options += ["master_delay = 2"] * (self.has("delayed third node") and host.name == "c")
        name = "'main'" * self.has("named connection")
        self.sql(host, f"change master {name} to {', '.join(options)}; start all slaves")
        position = self.sql(primary, "select @@gtid_binlog_pos")
        if self.sql(host, f"select master_gtid_wait('{position}', 60)") != "0":
            raise NotBuilt(f"{host.name} does not follow: {self.link(host)}")

    def build(self) -> None:
        primary, *standbys = self.hosts
        self.dir = "/srv/data" if self.has("data in another folder") else "/var/lib/mysql"
        self.etc = "/etc/my.cnf.d" if self.has("Red Hat's layout") else "/etc/mysql/mariadb.conf.d"
        self.port = 3307 if self.has("another port") else 3306
        self.user = "repl" if self.has("another user name") else "replicator"
        self.quoted_password = "'{}'".format(re.sub(r"([\\'])", r"\\\1", self.password))
        self.inputs = {"port": self.port, "repl_user": self.user}
        install_certificate(self.hosts, "mysql")
        for host in self.hosts:
            self.configure(host)
        primary.sh(
            f"mariadb-install-db --no-defaults --user=mysql --datadir={self.dir} --skip-test-db --innodb-log-file-size=8M"
        )
        for host in standbys:
            subprocess.run(["cp", "-a", f"{primary.path(self.dir)}/.", host.path(self.dir)], check=True)
        for host in self.hosts:
            self.start(host)
        account = f"{self.user}@'{NETWORK}.%'"
        self.sql(
            primary,
            f"create user {account} identified by {self.quoted_password}{' require ssl' * self.has('TLS', 'TLS only')};"
            f"grant replication slave, select, show view, trigger, event, reload, binlog monitor on *.* to {account};"
            "create database app; create table app.written (n int primary key); use app;"
            "create table app.fixed (n int primary key, t text) select seq n, md5(seq) t from seq_1_to_500;"
            "create database tick; create table tick.t (id int primary key, at datetime);"
            "create user app identified by 'app', probe identified by 'probe'; grant insert on app.* to app, probe",
        )
        for statements in self.data():
            self.sql(primary, statements)
        for host in standbys:
            self.follow(host)
        if self.has("errant transaction"):
            # In strict mode, one in the primary's domain would end the replication.
            domain = 7 if self.has("gtid_strict_mode") else "@@gtid_domain_id"
            self.sql(standbys[0], f"set gtid_domain_id = {domain}; create database errant; drop database errant")
        if self.has("the standby rejects the application"):
            self.sql(standbys[0], "set sql_log_bin = 0; alter user app identified by 'old'")

    def grow(self, databases: int) -> None:
        primary, standby = self.hosts[:2]
        tables = "".join(f"create table t{n} (id int primary key, note text);" for n in range(100))
        # With a file for each table, the large size would need 3 GB of memory.
        for host in self.hosts:
            self.sql(host, "set global innodb_file_per_table = 0")
        for n in range(databases):
            self.sql(primary, f"create database d{n}; use d{n}; {tables} do 0")
        roles = (f"create user r{n}; grant select on d{n % databases}.* to r{n}" for n in range(databases * 5 // 2))
        self.sql(primary, ";".join(roles))
        has_all = f"select master_gtid_wait('{self.sql(primary, 'select @@gtid_binlog_pos')}', 5)"
        wait_for("the standby has all", lambda: self.sql(standby, has_all) == "0", NotBuilt, 600)

    def lag(self) -> None:
        self.sql(self.hosts[1], "stop slave; change master to master_delay = 2; start slave")

    def change(self, turn: int) -> None:
        statements = f"use app; create table job{turn} (n int); drop table if exists job{max(turn - 3, 0)};"
        statements += f"alter table d0.t{turn % 100} add c{turn} int; create temporary table t (n int)"
        if turn % 10 == 0:
            statements += f"; create database job{turn}; drop database if exists job{max(turn - 20, 0)};"
            statements += f"grant select on d1.t{turn // 10 % 100} to r1"
        self.sql(self.hosts[0], statements)

    def is_semi_synchronous(self) -> bool:
        return self.has("semi-synchronous", "semi-synchronous, after sync")

    def setup_may_restart(self, host: Host) -> bool:
        return not self.has_log(host) or self.has("no log_slave_updates")

    def follow_notes(self, primary: Host, said: str) -> None:
        if f"these events do not run on {primary.name}: app.tick" in said:
            self.sql(primary, "alter event app.tick enable; set global event_scheduler = ON")

    def connect(self, address: str, user: str) -> Writer:
        limits = {"connect_timeout": 3, "read_timeout": 10, "write_timeout": 10}
        tls = {"ssl": {"check_hostname": False}} if self.has("TLS only") else {"ssl_disabled": True}
        link = pymysql.connect(host=address, port=self.port, user=user, password=user, autocommit=True, **limits, **tls)

        def write(number: int) -> None:
            link.cursor().execute("insert into app.written values (%s)", (number,))

        return write

    def numbers(self, host: Host) -> set[int]:
        return set(map(int, self.sql(host, "select n from app.written").split()))

    def contents(self, host: Host) -> tuple[str, str]:
        names = self.sql(host, "show databases").splitlines()
        own = [
            name for name in names if name not in ("information_schema", "performance_schema", "sys", "mysql", "tick")
        ]
        dump = ["mariadb-dump", "--compact", "--single-transaction", "--routines", "--ignore-table-data=app.written"]
        rights = self.sql(host, "show grants for probe; select name, body from mysql.event")
        return host.run(*dump, "--databases", *own) + rights, self.sql(host, "select n from app.written order by n")

    def server_pid(self, host: Host) -> str:
        return host.sh("cat /run/mysqld/mysqld.pid")

    def configuration(self, host: Host) -> str:
        link = self.link(host)
        role = [link.get(key, "") for key in ("Master_Host", "Using_Gtid")] + [self.sql(host, "select @@read_only")]
        return " ".join([self.server_pid(host), host.sh(f"cat {self.etc}/*"), *role])

    def lost_functions(self, primary: Host) -> list[str]:
        works: dict[str, bool] = {}
        if self.is_semi_synchronous():
            status = self.sql(primary, "show status like 'Rpl_semi_sync_master_status'")
            works["commits are semi-synchronous"] = status.endswith("ON")
        if self.has("event"):
            works["the event runs"] = self.sql(primary, "select at > now() - interval 3 second from tick.t") == "1"
        for host in self.hosts:
            if self.has("own sort_buffer_size"):
                works[f"{host.name} has its setting"] = self.sql(host, "select @@sort_buffer_size") == str(
                    host.number << 20
                )
            if host is primary:
                continue
            link = self.link(host)
            works[f"{host.name} replicates"] = link.get("Slave_IO_Running") == link.get("Slave_SQL_Running") == "Yes"
            if self.has("TLS", "TLS only"):
                works[f"{host.name} uses TLS"] = link.get("Master_SSL_Allowed") == "Yes"
            if host.name == "c" and self.has("delayed third node"):
                works["c is delayed"] = link.get("SQL_Delay") == "2"
        return [f"not true: {what}" for what, is_so in works.items() if not is_so]
