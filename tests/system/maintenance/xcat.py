"""An xCAT pair that was built by hand: its adoption, what compute nodes get, storage on one node, the removal of hawiz."""

from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.story import VIP, Hosts, Story, booted, until

NODES = ("xcatmn1", "xcatmn2")
PROCESSES = "pgrep -f 'bin/postgre[s] -D'; systemctl show -p MainPID xcatd named dhcpd"
OPTION = "option voip-tftp-server code 150 = ip-address;"
XCAT = "PATH=/opt/xcat/bin:$PATH"
NETWORK = "-t network -o 10_0_0_0-255_0_0_0"
NO_DNS, NO_TFTP = f"DNS at {VIP} does not know cluster.com", f"TFTP at {VIP} does not deliver /tftpboot/loader"


@contextmanager
def by_hand() -> Iterator[Hosts]:
    with booted("xcat") as run:
        hosts = Hosts(run)
        hosts.on(NODES[0], f"ip addr add {VIP}/8 brd + dev eth0 label eth0:0; systemctl start postgresql postgresql@15-main")
        hosts.on(NODES[0], "systemctl start xcatd named dhcpd ntpd")
        yield hosts


def serving(hosts: Hosts) -> tuple[str, str]:
    """The node that has the address, and the other one."""
    return NODES if f"{VIP}/" in hosts.on(NODES[0], "ip -o addr") else (NODES[1], NODES[0])


def active(hosts: Hosts) -> tuple[str, str]:
    """The same after the adoption."""
    hosts.hawiz("setup", "all", "--finish", "--yes")
    return serving(hosts)


def the_adoption_stops_nothing(hosts: Hosts) -> None:
    before = hosts.on(NODES[0], PROCESSES)
    assert active(hosts) == NODES and hosts.on(NODES[0], PROCESSES) == before
    hosts.hawiz("status", says="xcatmn1 is active")
    hosts.hawiz("setup", "all", "--finish", "--yes", says="the nodes are already managed by hawiz")
    hosts.refuses(NODES[1], "systemctl start xcatd", "dependency")


def a_node_is_set_up_while_the_other_one_serves(hosts: Hosts) -> None:
    first, second = active(hosts)
    started = hosts.on(first, "systemctl show -p InvocationID xcatd postgresql")
    # `setup` needs these, which an adoption does not look for. A failover refuses a target that alone lacks the module.
    for node in NODES:
        hosts.on(node, "mkdir -p /etc/perl/DBD /etc/xcat/cert; echo '1;' >/etc/perl/DBD/Pg.pm")
    hosts.on(second, "echo Subject: CN=xcatmn1 >/etc/xcat/cert/server-cert.pem")
    hosts.on(second, "rm /tftpboot; mkdir /tftpboot; systemctl -q enable xcatd")
    hosts.hawiz("status", code=4, says=f"{second} is not set up")
    hosts.hawiz("setup", "all", "--finish", "--yes", code=4, says=f"hawiz deactivate --on {second}")
    hosts.hawiz("deactivate", "--on", second, "--yes")
    hosts.hawiz("setup", "all", "--finish", "--yes")
    hosts.hawiz("status", says=f"{first} is active")
    assert hosts.on(first, "systemctl show -p InvocationID xcatd postgresql") == started


def own_lines_stay_on_a_serving_node_and_are_named_and_kept_elsewhere(hosts: Hosts) -> None:
    first, second = active(hosts)
    for node in NODES:
        hosts.on(node, f"echo '{OPTION}' >>/etc/dhcpd.conf; rm -f /etc/dhcpd.conf.hawiz-*")
    hosts.hawiz("failover", "--dryrun", says="/etc/dhcpd.conf has: option voip-tftp-server")
    hosts.hawiz("failover", "--yes", says="/etc/dhcpd.conf no longer has: option voip-tftp-server")
    assert OPTION in hosts.on(second, "cat /etc/dhcpd.conf.hawiz-2*")
    started = hosts.on(second, "systemctl show -p MainPID named dhcpd")
    hosts.hawiz("activate", "--on", second, "--yes")
    assert hosts.on(second, "systemctl show -p MainPID named dhcpd") == started
    host = "#xCAT host declaration for cn1 aka host cn1 start\nhost cn1 {\n} #xCAT host declaration for cn1 aka host cn1 end"
    hosts.on(first, f"echo '{host}' >>/etc/dhcpd.conf")
    assert "host cn1" not in hosts.hawiz("failover", "--dryrun"), "makedhcp -a has written it"
    hosts.on(first, "echo 'option own 1;' >>/etc/dhcpd.conf")
    assert "/etc/dhcpd.conf has: option voip-tftp-server | option own" in " ".join(hosts.attempt("check", "failover")[1].split())


def own_zones_and_hosts_outlast_the_commands_of_xcat(hosts: Hosts) -> None:
    first, _ = active(hosts)
    ours = "#xCAT host declaration for cn1 aka host cn1 start\nhost cn1 {\n} #xCAT host declaration for cn1 aka host cn1 end"
    hosts.on(first, f"mkdir -p /var/named; rm -f /etc/dhcpd.conf.hawiz-*; echo '{ours}\nhost pdu9 {{\n}}' >>/etc/dhcpd.conf; echo own >/var/named/db.lab")
    hosts.hawiz("activate", "--on", first, "--yes")
    assert hosts.on(first, "grep -c 'host pdu9' /etc/dhcpd.conf").strip() == "1"
    hosts.hawiz("deactivate", "--on", first, "--yes")
    assert "has: host pdu9" in " ".join(hosts.hawiz("activate", "--on", first, "--dryrun").split())
    hosts.hawiz("activate", "--on", first, "--yes")
    assert hosts.on(first, "cat /var/named/*db.lab").strip() == "own"
    site = hosts.site.read_text()
    hosts.set_input("own_lines", '"/etc/xcat/zones"')
    hosts.on(first, 'mkdir /etc/xcat/zones; echo \'zone "lab" { type master; file "db.lab"; };\' >/etc/xcat/zones/named.conf')
    assert "lacks the zone file db.lab" in " ".join(hosts.attempt("check", "failover")[1].split())
    hosts.site.write_text(site)


def what_xcat_generates_is_no_manual_edit(hosts: Hosts) -> None:
    first, _ = active(hosts)
    hosts.hawiz("activate", "--on", first, "--yes")
    # The activation has put nothing into the network that hides the value of the site.
    hosts.on(first, f"{XCAT}; chdef -t site ntpservers=10.5.106.1; makedhcp -n; grep 10.5.106.1 /etc/dhcpd.conf")
    said = hosts.hawiz("check", "failover")
    assert "manual edits in" not in said and "values in" not in said, said
    hosts.on(first, "echo '  option interface-mtu 9000;' >>/etc/dhcpd.conf")
    hosts.hawiz("check", "failover", "--strict", code=4, says="option interface-mtu 9000;")
    hosts.on(first, f"{XCAT}; chdef {NETWORK} mtu=9000")
    assert "values in" not in hosts.hawiz("check", "failover")
    hosts.on(first, f"{XCAT}; chdef -t site ntpservers={VIP}; sed -i /interface-mtu/d /etc/dhcpd.conf")
    hosts.hawiz("deactivate", "--on", first, "--yes")
    said = hosts.hawiz("activate", "--on", first, "--yes")
    assert "drops manual edits" not in said and "no longer has" not in said, said


def a_site_with_external_dns_fails_over(hosts: Hosts) -> None:
    first, second = active(hosts)
    for node in NODES:
        hosts.on(node, f"grep -v {VIP} /etc/resolv.conf >/root/resolv || :; cat /root/resolv >/etc/resolv.conf")
    hosts.on(first, f"{XCAT}; chdef -t site externaldns=1; systemctl stop named")
    hosts.hawiz("status")
    hosts.hawiz("failover", "--yes")
    hosts.on(second, f"! systemctl -q is-active named && systemctl -q is-active dhcpd && ! grep {VIP} /etc/resolv.conf")
    # A name server that runs beside the external one moves too.
    hosts.on(second, "systemctl start named")
    hosts.hawiz("failover", "--yes")
    hosts.on(first, f"{XCAT}; systemctl is-active named; chdef -t site externaldns=")


def a_target_that_has_an_old_copy_of_the_share_is_refused(hosts: Hosts) -> None:
    first, second = active(hosts)
    hosts.on(second, "cp -a /HA/etc/xcat /root/copy; touch -d yesterday /root/copy/hawiz-tables; mount --bind /root/copy /HA/etc/xcat")
    hosts.hawiz("failover", "--yes", code=4, says="so /HA is another copy")
    hosts.on(second, "umount /HA/etc/xcat; rm -r /root/copy")
    hosts.on(first, "systemctl is-active xcatd")
    assert "old copy" not in hosts.hawiz("failover", "--dryrun")


def the_dry_run_lists_each_change_on_one_screen(hosts: Hosts) -> None:
    first, _ = active(hosts)
    short, long = (hosts.attempt("deactivate", "--on", first, "--dryrun", *more)[1] for more in ([], ["-v"]))
    assert all(f"systemctl {verb} {unit}" in short for verb in ("disable", "stop") for unit in ("xcatd", "named", "postgresql"))
    assert "goconserver" not in short and "$" not in long, long
    assert len(short.splitlines()) <= 40 and len(long.splitlines()) <= 120, long


def a_site_file_with_other_names_is_refused_before_the_stop(hosts: Hosts) -> None:
    first, second = active(hosts)
    hosts.on(second, f"sed -i \"s/^node='{second}'/node='former'/\" /etc/hawiz/guard/xcat")
    hosts.hawiz("failover", "--yes", code=4, says="it was set up as former")
    hosts.on(second, f"sed -i \"s/^node='former'/node='{second}'/\" /etc/hawiz/guard/xcat")
    hosts.on(first, "systemctl is-active xcatd")


def a_target_whose_database_would_not_admit_it_is_refused(hosts: Hosts) -> None:
    _, second = active(hosts)
    rules = "/etc/postgresql/15/main/pg_hba.conf"
    hosts.on(second, f"cp -p {rules} /root/rules; echo 'host xcatdb xcatadm {VIP}/32 trust' >{rules}")
    hosts.hawiz("failover", "--dryrun", code=4, says=f"Add to that of {second}: host all all")
    hosts.on(second, f"cat /root/rules >{rules}")


def a_web_server_that_delivers_nothing_gives_no_service(hosts: Hosts) -> None:
    first, _ = active(hosts)
    settings = "/etc/apache2/conf-enabled/xcat.conf"
    hosts.on(first, "mkdir -p /install/postscripts; echo : >/install/postscripts/syslog")
    hosts.on(first, f"printf 'Alias /install /install\\n<Directory /install>\\nRequire all granted\\n</Directory>\\n' >{settings}")
    hosts.hawiz("status")
    hosts.on(first, "APACHE_STARTED_BY_SYSTEMD=1 apache2ctl start; rm /etc/xcat/hawiz-tables")
    hosts.hawiz("activate", "--on", first, "--yes")
    hosts.hawiz("status")
    hosts.on(first, f"rm {settings}; APACHE_STARTED_BY_SYSTEMD=1 apache2ctl graceful")
    until(lambda: f"HTTP at {VIP} does not deliver" in " ".join(hosts.attempt("status")[1].split()), "status sees the answer 404")
    hosts.on(first, "APACHE_STARTED_BY_SYSTEMD=1 apache2ctl stop; sed -i '/^answers /d' /etc/xcat/hawiz-tables")


def the_tables_are_read_once_and_again_after_each_change(hosts: Hosts) -> None:
    first, second = serving(hosts)
    for node in NODES:
        hosts.on(node, """sed -i '1a echo "${0##*/} $*" >>/HA/calls' /opt/xcat/lib/command""")

    def calls(*words: str) -> list[int]:
        hosts.on(first, ": >/HA/calls")
        hosts.hawiz(*words, "--yes")
        lines = hosts.on(first, "cat /HA/calls").splitlines()
        return [sum(line.startswith(start) for line in lines) for start in ("lsdef", "lsdef -t node")]

    # The most work: each table is read, changed and read again.
    hosts.on(first, f"{XCAT}; chdef {NETWORK} mgtifname=eth0 'tftpserver=<xcatmaster>'")
    every, of_nodes = calls("failover")
    assert every <= 3 + 12 and 1 <= of_nodes <= 1 + 3, (every, of_nodes)
    assert calls("activate", "--on", second) == [0, 0]
    # Changes that hawiz has not made, one of them past xcatd.
    hosts.on(second, f"{XCAT}; chdef {NETWORK} tftpserver=10.5.106.5")
    calls("activate", "--on", second)
    assert f"tftpserver={VIP}" in hosts.on(second, f"{XCAT}; lsdef {NETWORK} -i tftpserver").split()
    hosts.on(second, """/opt/xcat/sbin/tab "INSERT INTO attributes VALUES ('node', 'late', 'groups', 'all')" """)
    hosts.on(second, "echo 10.5.0.9 late >>/etc/hosts")
    assert calls("deactivate", "--on", second) == [3, 1]
    assert "nodes late" in hosts.on(second, "cat /etc/xcat/hawiz-tables")
    hosts.hawiz("activate", "--on", second, "--yes")
    hosts.on(second, f"{XCAT}; rmdef -t node -o late")
    for node in NODES:
        hosts.on(node, "sed -i /HA.calls/d /opt/xcat/lib/command")


@contextmanager
def with_servers(hosts: Hosts) -> Iterator[tuple[str, str]]:
    """The active node answers DNS, DHCP and TFTP for a compute node, and hawiz has seen that. The other node has only the units."""
    first, second = serving(hosts)
    for node in NODES:
        hosts.on(node, """printf 'zone "cluster.com" {\\n key xcat_key;\\n};\\n' >/etc/named.conf""")
    hosts.on(first, f"{XCAT}; echo : >/tftpboot/loader; mkdef -t node -o cn1 ip=10.5.0.1 mac=52:54:00:00:00:01 groups=all")
    hosts.on(first, f"{XCAT}; makedns -n; systemd-run -q -u servers -p Type=notify python3 /opt/xcat/lib/servers.py")
    hosts.hawiz("activate", "--on", first, "--yes")
    yield first, second
    hosts.on(first, "systemctl stop servers")
    hosts.on(serving(hosts)[0], f"{XCAT}; rmdef -t node -o cn1; sed -i '/^answers /d' /etc/xcat/hawiz-tables")


def status_asks_dns_dhcp_and_tftp_as_a_compute_node_does(hosts: Hosts) -> None:
    with with_servers(hosts) as (first, _):
        hosts.hawiz("status")
        # The server offers an address of its dynamic range to a node without an entry.
        hosts.on(first, "sed -i /^host/d /etc/dhcpd.conf; rm /var/named/zone; touch /run/lab/no-tftp")
        hosts.hawiz("status", code=4, says=f"DHCP on eth0 does not offer 10.5.0.1 to cn1; {NO_DNS}; {NO_TFTP}")
        # The node of the note has another card by now.
        hosts.on(first, f"{XCAT}; rm /run/lab/no-tftp; makedns -n; chdef cn1 mac=52:54:00:00:00:02; makedhcp -a")
        hosts.hawiz("status")


def what_answered_before_a_failover_must_answer_after_it(hosts: Hosts) -> None:
    with with_servers(hosts) as (_, second):
        hosts.hawiz("failover", "--yes", code=8, says=f"no DHCP server listens on {second}; {NO_DNS}; {NO_TFTP}")
    hosts.hawiz("settle", "--yes", "--reason", "the servers were given up")
    hosts.hawiz("status")


def own_lines_rules_and_a_second_address_move(hosts: Hosts) -> None:
    first, second = active(hosts)
    site, rules = hosts.site.read_text(), "/etc/postgresql/15/main/pg_hba.conf"
    rule, address = "host all all 10.5.0.77/32 md5", "10.5.107.7"
    for name, value in {"own_lines": '"/etc/xcat/own-lines"', "db_rules": '"sync"', "more_vips": f'["{address} 8 eth0"]'}.items():
        hosts.set_input(name, value)
    hosts.on(first, f"mkdir /etc/xcat/own-lines; echo '{OPTION}' >/etc/xcat/own-lines/dhcpd.conf; echo {rule} >>{rules}")
    hosts.on(first, f"ip addr add {address}/8 dev eth0")
    for source, target in ((first, second), (second, first)):
        hosts.hawiz("failover", "--yes")
        assert hosts.on(target, "cat /etc/dhcpd.conf").count(OPTION) == 1 and hosts.on(target, f"cat {rules}").count(rule) == 1
        assert [f"{address}/" in hosts.on(node, "ip -o addr") for node in (source, target)] == [False, True]
    hosts.hawiz("status")
    hosts.on(first, f"{XCAT}; makedhcp -n; makedhcp -a")
    hosts.hawiz("status", code=4, says="/etc/dhcpd.conf lacks lines of /etc/xcat/own-lines/dhcpd.conf")
    hosts.on(first, f"echo '{OPTION}' >>/etc/dhcpd.conf")
    assert "voip" not in hosts.hawiz("check", "failover")
    hosts.hawiz("uninstall", "--dryrun", says=f"has {address}/8 only until its next boot")
    hosts.on(first, f"ip addr del {address}/8 dev eth0")
    hosts.site.write_text(site)


def only_the_active_node_mounts_the_storage(hosts: Hosts) -> None:
    first, second = active(hosts)
    for node in NODES:
        hosts.on(node, "mkdir /disk; mount --bind /HA /disk; mount --make-private /disk; echo '/disk /HA none bind,noauto' >>/etc/fstab")
    hosts.on(second, "umount /HA")
    hosts.set_input("shared_on", '"active"')
    for source, target in ((first, second), (second, first)):
        hosts.hawiz("setup", "all", "--finish", "--yes")
        assert "no longer in effect" not in hosts.hawiz("failover", "--yes")
        assert [hosts.inside(node, "mountpoint -q /HA")[0] == 0 for node in (source, target)] == [False, True]
        hosts.hawiz("deactivate", "--on", source, "--yes")
    hosts.on(first, "systemd-run -q -u holder -p Type=exec -p WorkingDirectory=/install sleep 1000")
    hosts.hawiz("failover", "--yes", code=4, says="/HA is in use by sleep")
    hosts.on(first, "systemctl stop holder; systemctl is-active xcatd")


def uninstall_leaves_xcat_running(hosts: Hosts) -> None:
    first, second = active(hosts)
    before = hosts.on(first, PROCESSES)
    hosts.hawiz("uninstall", "--yes", says=f"{first} has {VIP}/8 and its host name only until its next boot")
    assert hosts.on(first, PROCESSES) == before
    assert [hosts.inside(node, "systemctl is-enabled xcatd")[1] for node in (first, second)] == ["enabled", "disabled"]
    for node in NODES:
        assert not hosts.on(node, "find /etc/systemd /etc/hawiz /var/lib/hawiz -path '*hawiz*' 2>/dev/null || :")


STORY = Story(
    by_hand(),
    [
        the_adoption_stops_nothing,
        a_node_is_set_up_while_the_other_one_serves,
        own_lines_stay_on_a_serving_node_and_are_named_and_kept_elsewhere,
        own_zones_and_hosts_outlast_the_commands_of_xcat,
        what_xcat_generates_is_no_manual_edit,
        a_site_with_external_dns_fails_over,
        a_target_that_has_an_old_copy_of_the_share_is_refused,
        the_dry_run_lists_each_change_on_one_screen,
        a_site_file_with_other_names_is_refused_before_the_stop,
        a_target_whose_database_would_not_admit_it_is_refused,
        a_web_server_that_delivers_nothing_gives_no_service,
        the_tables_are_read_once_and_again_after_each_change,
        status_asks_dns_dhcp_and_tftp_as_a_compute_node_does,
        what_answered_before_a_failover_must_answer_after_it,
        own_lines_rules_and_a_second_address_move,
        only_the_active_node_mounts_the_storage,
        uninstall_leaves_xcat_running,
    ],
)
