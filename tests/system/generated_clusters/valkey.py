"""Redis and Valkey clusters, built from configuration files."""

import json
from pathlib import Path
from typing import ClassVar

import redis
from cluster import Cluster, Option, Writer
from hosts import Host, NotBuilt, install_certificate, wait_for
from redis.backoff import NoBackoff
from redis.retry import Retry

TLS = ("tls-cert-file /etc/db.crt", "tls-key-file /etc/db.key", "tls-ca-cert-file /etc/db.crt", "tls-auth-clients no")
OPTIONS = [
    Option("three nodes"),
    Option("no virtual IP yet"),
    Option("another layout"),
    Option("another port", group="port"),
    Option("TLS only", conf=(*TLS, "tls-replication yes"), group="port"),
    Option("socket", conf=("unixsocket /run/redis/socket",)),
    Option("host names"),
    Option("no password", group="password"),
    Option("odd password", group="password"),
    Option("a user for replication"),
    Option("ACL file"),
    Option("role in an included file", group="file"),
    Option("rewritten configuration", group="file"),
    Option("slaveof"),
    Option("append-only file", conf=("appendonly yes",), group="disk"),
    Option("only an append-only file", conf=("appendonly yes", "appendfsync always", 'save ""'), group="disk"),
    Option("no data on disk", conf=('save ""',), group="disk"),
    Option("other file names", conf=("dbfilename shop.rdb", "rdbcompression no")),
    Option("copy through the disk", conf=("repl-diskless-sync no",)),
    Option("load without the disk", conf=("repl-diskless-load swapdb",)),
    Option("small backlog", conf=("repl-backlog-size 16kb",)),
    Option("no stale data", conf=("replica-serve-stale-data no",)),
    Option("needs a standby", conf=("min-replicas-to-write 1",)),
    Option("memory limit", conf=("maxmemory 64mb", "maxmemory-policy volatile-lru")),
    Option("idle clients are closed", conf=("timeout 5",)),
    Option("notifications", conf=("notify-keyspace-events KEA",)),
    Option("renamed commands", conf=('rename-command FLUSHALL ""', 'rename-command KEYS ""')),
    Option("lazy freeing", conf=("lazyfree-lazy-user-del yes", "replica-lazy-flush yes")),
    Option("announced address"),
    Option("third node is never promoted", needs="three nodes"),
    Option("own slowlog"),
    Option("more databases", conf=("databases 32",), data="SELECT 20\nSET far 1"),
    Option("keys that expire", data="SET later 1 EX 100000"),
    Option("stream", data="XADD s 1-1 a 1\nXGROUP CREATE s g 0"),
    Option("function", data="FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function() return 1 end)\""),
    Option("writable standby", own=("replica-read-only no",), cause="replica-read-only"),
    Option("less memory on the standby", own=("maxmemory 20mb", "maxmemory-policy allkeys-lru"), cause="maxmemory"),
    Option("the standby rejects the application", cause="user app"),
    Option("REPLICAOF is disabled", own=('rename-command REPLICAOF ""',), group="file", cause="REPLICAOF"),
]


class Valkey(Cluster):
    options: ClassVar[list[Option]] = OPTIONS
    versions_variable = "HAWIZ_VALKEY"
    secret_variable = "HAWIZ_SECRET_PASSWORD"
    errors = (redis.RedisError, OSError)
    lags = False

    def client(self, address: str, user: str, password: str | None, db: int = 0) -> redis.Redis:
        limits = {"socket_timeout": 10, "socket_connect_timeout": 3, "retry": Retry(NoBackoff(), 0)}
        tls = {"ssl": True, "ssl_cert_reqs": "none", "ssl_check_hostname": False} if self.has("TLS only") else {}
        return redis.Redis(address, self.port, db, password, username=user, **limits, **tls)

    def ask(self, host: Host, *words: str | bytes | int, db: int = 0) -> object:
        try:
            with self.client(host.address, "observer", "observer", db) as client:
                return client.execute_command(*words)
        except self.errors as error:
            raise NotBuilt(f"{host.name}: {words}: {error}") from error

    def info(self, host: Host, section: str) -> dict[str, object]:
        info = self.ask(host, "INFO", section)
        assert isinstance(info, dict)
        return info

    def users(self, host: Host) -> list[str]:
        is_rejected = host is self.hosts[1] and self.has("the standby rejects the application")
        users = [f"user {name} on >{name} ~* &* +@all" for name in ("observer", "probe")]
        users += ["user app on >app ~written +@write +@connection"] * (not is_rejected)
        return users + ["user copy on >copy +psync +replconf +ping"] * self.has("a user for replication")

    def configure(self, host: Host) -> None:
        # The servers read the escapes of JSON.
        password = json.dumps(self.password)
        lines = ["bind 0.0.0.0", "protected-mode no", "daemonize yes", "pidfile /run/redis/pid", f"dir {self.dir}"]
        lines += [f"logfile {self.dir}/log", "repl-diskless-sync-delay 0", "save 3600 1"]
        lines += ["port 0", f"tls-port {self.port}"] if self.has("TLS only") else [f"port {self.port}"]
        lines += [f"requirepass {password}"] * (not self.has("no password"))
        if self.has("a user for replication"):
            lines += ["masteruser copy", "masterauth copy"]
        elif not self.has("no password") and host is not self.hosts[0]:
            lines.append(f"masterauth {password}")
        host.sh(f"rm -rf /etc/redis /var/lib/redis; install -d -o redis -g redis {self.etc} {self.dir}")
        if self.has("ACL file"):
            digest = host.run("sha256sum", text=self.password).split()[0]
            default = f"user default on {'nopass' if self.has('no password') else '#' + digest} ~* &* +@all"
            host.append(f"{self.etc}/users.acl", [default, *self.users(host)], "redis", "640")
            lines.append(f"aclfile {self.etc}/users.acl")
        else:
            lines += self.users(host)
        lines += [f"replica-announce-ip {host.address}"] * self.has("announced address")
        lines += [f"slowlog-max-len {host.number}"] * self.has("own slowlog")
        lines += ["replica-priority 0"] * (host.name == "c" and self.has("third node is never promoted"))
        source = "db-a.example" if self.has("host names") else self.hosts[0].address
        role = [f"{'slaveof' if self.has('slaveof') else 'replicaof'} {source} {self.port}"] * (host.name != "a")
        if self.has("role in an included file"):
            host.append(f"{self.etc}/role.conf", role, "redis", "640")
            role = [f"include {self.etc}/role.conf"]
        host.append(self.file, lines + self.conf(host) + role, "redis", "640")
        host.append("/etc/hosts", [f"{h.address} db-{h.name}.example" for h in self.hosts])

    def build(self) -> None:
        is_usual = not self.has("another layout")
        self.etc, self.dir = ("/etc/redis", "/var/lib/redis") if is_usual else ("/srv/cache/etc", "/srv/cache/data")
        self.file = f"{self.etc}/redis.conf"
        self.port = 6380 if self.has("another port", "TLS only") else 6379
        self.inputs = {"port": self.port}
        self.node_vars = ({} if is_usual else {"conf": self.file}) | (
            {"bin_dir": self.programs} if self.programs else {}
        )
        folder = Path(self.programs or "/usr/bin")
        tool = folder / ("valkey" if (folder / "valkey-server").exists() else "redis")
        install_certificate(self.hosts, "redis")
        for host in self.hosts:
            self.configure(host)
            host.run(f"{tool}-server", self.file, user="redis")
        wait_for("the standbys follow", lambda: not self.lost_functions(self.hosts[0]), NotBuilt)
        cli = [f"{tool}-cli", "-p", str(self.port), "--user", "observer", "--pass", "observer"]
        cli += ["--tls", "--insecure"] * self.has("TLS only")
        for commands in ["SET text 1\nHSET hash a 1 b 2\nRPUSH list 1 2\nZADD sorted 1 a", *self.data()]:
            if "ERR" in (said := self.hosts[0].run(*cli, text=f"{commands}\n")):
                raise NotBuilt(said)
        for host in self.hosts * self.has("rewritten configuration"):
            self.ask(host, "CONFIG", "REWRITE")

    def grow(self, databases: int) -> None:
        """A hash of 100 fields stands for a table."""
        fill = "for n = 1, 100 do for f = 1, 100 do redis.call('HSET', ARGV[1] .. '.' .. n, f, f) end end"
        for n in range(databases):
            self.ask(self.hosts[0], "EVAL", fill, 0, n)
        wait_for("the standby has all", lambda: self.ask(self.hosts[1], "HLEN", f"{databases - 1}.100") == 100, NotBuilt)

    def lag(self) -> None:
        """The server has no setting for a delay. A pause of writes holds up the replication too."""
        self.lags = True

    def change(self, turn: int) -> None:
        if self.lags and turn % 3 == 0:
            self.ask(self.hosts[1], "CLIENT", "PAUSE", 1000, "WRITE")
        write = "for n = 1, 200 do redis.call('SET', ARGV[1] .. ':' .. n, n, 'PX', n * 20) end"
        self.ask(self.hosts[0], "EVAL", write, 0, turn, db=turn % 4)

    def needs_standby(self) -> bool:
        return self.has("needs a standby") and len(self.hosts) == 2

    def connect(self, address: str, user: str) -> Writer:
        client = self.client(address, user, user)

        def write(number: int) -> None:
            client.sadd("written", number)

        return write

    def numbers(self, host: Host) -> set[int]:
        members = self.ask(host, "SMEMBERS", "written")
        assert isinstance(members, (set, list))
        return set(map(int, members))

    def contents(self, host: Host) -> tuple[str, str]:
        lines = [str(self.ask(host, "FUNCTION", "LIST"))] if self.has("function") else []
        for db in sorted(int(name[2:]) for name in self.info(host, "keyspace")):
            page = self.ask(host, "SCAN", 0, "COUNT", 1000, db=db)
            assert isinstance(page, tuple)
            for key in sorted(set(page[1]) - {b"written"}):
                value, end = (self.ask(host, command, key, db=db) for command in ("DUMP", "EXPIRETIME"))
                lines.append(f"{db} {key} {value} {end}")
        return "\n".join(lines), str(sorted(self.numbers(host)))

    def server_pid(self, host: Host) -> str:
        return str(self.info(host, "server")["run_id"])

    def configuration(self, host: Host) -> str:
        role = self.info(host, "replication")
        return f"{self.server_pid(host)} {role['role']} {role.get('master_host')} {host.sh(f'cat {self.etc}/*')}"

    def lost_functions(self, primary: Host) -> list[str]:
        works: dict[str, bool] = {}
        for host in self.hosts:
            if host is not primary:
                works[f"{host.name} replicates"] = self.info(host, "replication").get("master_link_status") == "up"
            if self.has("no password"):
                works[f"{host.name} needs no password"] = "nopass" in str(self.ask(host, "ACL", "GETUSER", "default"))
            if self.has("own slowlog"):
                works[f"{host.name} has its setting"] = self.ask(host, "CONFIG", "GET", "slowlog-max-len") == [
                    b"slowlog-max-len",
                    b"%d" % host.number,
                ]
        works["the primary may be promoted"] = not (primary.name == "c" and self.has("third node is never promoted"))
        return [f"not true: {what}" for what, is_so in works.items() if not is_so]
