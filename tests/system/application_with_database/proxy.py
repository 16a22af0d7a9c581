"""An application behind HAProxy on a third host. As root."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.story import VIP, Story, booted, until
from tests.system.application_with_database.applications import APPLICATIONS
from tests.system.application_with_database.stack import NODES, Stack, other

ROUTER = "db3"
HAPROXY = f"""global
  stats socket /run/haproxy/admin.sock level admin
listen photos
  bind {VIP}:80
  timeout connect 1s
  timeout client 10s
  timeout server 10s
  server db1 10.5.106.11:80 check
  server db2 10.5.106.12:80 check disabled"""


@contextmanager
def behind_haproxy() -> Iterator[Stack]:
    with booted("postgres") as run:
        table = next(part for part in (run / "station1/ssh.toml").read_text().split("\n[") if part.startswith(f"nodes.{ROUTER}]"))
        hosts = Stack(run, APPLICATIONS["album"])
        hosts.install()
        hosts.on(NODES[0], f"ip addr del {VIP}/8 dev eth0")
        hosts.on(ROUTER, f"ip addr add {VIP}/8 dev eth0; echo '{HAPROXY}' >/etc/haproxy/haproxy.cfg; systemctl restart haproxy")
        site = re.sub(r"\nvip .*", '\nroute = "haproxy"\nhaproxy_backend = "photos"', hosts.site.read_text())
        site = site.replace('playbook = "postgres"', f'playbook = "postgres"\nnodes = {list(NODES)}')
        hosts.site.write_text(f'{site}\n[{table}\ngroup = "router"\n')
        hosts.agree("setup", "all")
        yield hosts


def the_drill_asks_the_application_without_haproxy(hosts: Stack) -> None:
    hosts.hawiz("drill", "--yes", says="done and verified")


def a_login_that_differs_on_the_target_refuses_the_failover(hosts: Stack) -> None:
    for node in NODES:
        hosts.on(node, "mkdir -p /etc/album /etc/shop; echo root /usr/share/shop >/etc/album/web")
        hosts.on(node, f"umask 077; echo password=of-{node} >/etc/shop/db")
    hosts.hawiz("check", "failover", code=4, says="`file /etc/shop/db: secrets` differs")
    for node in NODES:
        hosts.on(node, "rm -r /etc/album /etc/shop")


def a_lost_router_is_named_and_settle_corrects_it(hosts: Stack) -> None:
    source = hosts.active()
    hosts.cable(ROUTER, "down")
    hosts.hawiz("status", code=4, says=f"{ROUTER} cannot be reached, and clients may need it")
    hosts.hawiz("failover", "--yes", code=8, says="at least")
    hosts.cable(ROUTER, "up")
    until(lambda: hosts.attempt("nodes")[0] == 0, "the router answers")
    hosts.agree("settle")
    assert hosts.active() == other(source) and not hosts.missing(other(source))


STORY = Story(
    behind_haproxy(),
    [
        the_drill_asks_the_application_without_haproxy,
        a_login_that_differs_on_the_target_refuses_the_failover,
        a_lost_router_is_named_and_settle_corrects_it,
    ],
)
