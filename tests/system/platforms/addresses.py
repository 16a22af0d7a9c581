"""The virtual IP on an interface that a network manager owns."""

from tests.support.story import ROOT, VIP, until
from tests.system.wizard.operator import wizard
from tests.system.wizard.sites import Site

OWN = "own=$(ip -o -4 addr show dev eth0 | awk 'NR == 1 { print $4 }')"
NETWORKD = f"""{OWN}
    printf '%s\\n' '[Match]' Name=eth0 '[Network]' "Address=$own" LinkLocalAddressing=no IPv6AcceptRA=no >/etc/systemd/network/10-eth0.network
    systemctl -q unmask systemd-networkd.service systemd-networkd.socket; ip addr flush dev eth0
    systemctl -q enable --now systemd-networkd
    for _ in $(seq 120); do networkctl 2>&1 | grep -q 'eth0.*configured' && exit; sleep 0.5; done; false"""
NETWORK_MANAGER = f"""{OWN}
    printf '%s\\n' '[device-eth0]' match-device=interface-name:eth0 managed=1 keep-configuration=no >/etc/NetworkManager/conf.d/lab.conf
    ip addr flush dev eth0; systemctl -q enable --now NetworkManager firewalld
    nmcli connection add type ethernet con-name lab ifname eth0 ipv4.method manual ipv4.addresses "$own" ipv6.method disabled
    nmcli connection up lab
    firewall-cmd -q --permanent --add-port=8080/tcp --add-port=5432/tcp; firewall-cmd -q --reload"""
IFUPDOWN = f"""{OWN}
    printf '%s\\n' 'auto eth0' 'iface eth0 inet static' " address $own" >/etc/network/interfaces
    ip addr flush dev eth0; systemctl -q enable networking; systemctl restart networking"""


def has_it(hosts: Site, node: str) -> bool:
    return f" {VIP}/" in hosts.on(node, "ip -o addr")


def returns(hosts: Site) -> int:
    """How often the boot guard has given the active node its address back."""
    return hosts.on(hosts.active, "journalctl -q -o cat -u 'hawiz-address-*'").count("is back")


def it_comes_back_after(hosts: Site, script: str) -> None:
    before = returns(hosts)
    hosts.on(hosts.active, script)
    until(lambda: returns(hosts) > before, f"the address is back after: {script}")
    hosts.is_healthy()


def it_stays_away_after_a_failover(hosts: Site) -> None:
    """The cable is plugged in again, although the operator has attested that the node is off."""
    lost = hosts.active
    # The watcher could stop the service before the address keeper has asked.
    hosts.on(lost, "systemctl stop 'hawiz-watch-*'")
    hosts.cable(lost, "down")
    until(lambda: not has_it(hosts, lost), "the manager has removed the address")
    with hosts.without_fence_devices():
        hosts.hawiz("failover", "--from", lost, "--unplanned", "--attest", lost, "--yes", *hosts.answers("failover/go-on-with-what-to-has", "yes"))
    hosts.has_moved()
    hosts.cable(lost, "up")
    until(lambda: f"{VIP} stays away: " in hosts.on(lost, "journalctl -q -o cat -u 'hawiz-address-*'"), "it has asked")
    assert not has_it(hosts, lost)
    wizard(hosts)
    hosts.on(lost, "for guard in /etc/hawiz/guard/*; do sh $guard restart-watch; done")
    hosts.is_healthy()


def it_survives_the_link(hosts: Site) -> None:
    hosts.cable(hosts.active, "down")
    until(lambda: not has_it(hosts, hosts.active), "the manager has removed the address")
    hosts.cable(hosts.active, "up")
    hosts.is_healthy()
    it_stays_away_after_a_failover(hosts)


def it_is_warned_of_without_the_guard(hosts: Site, setting: str) -> None:
    assert setting not in hosts.hawiz("check", "failover", "-v")
    hosts.on(hosts.standby, "systemctl stop 'hawiz-address-*'")
    hosts.hawiz("check", "failover", "-v", says=setting)
    hosts.hawiz("setup", "--on", hosts.standby, "--yes")


def closed_ports_survive_networkd(hosts: Site) -> None:
    """`rejoin` of `mysql` and `replicated` closes the ports of a former primary in this way."""
    functions = (ROOT / "playbooks/replicated/server.sh").read_text() + "\n_guard_name() { echo trial; }; port=3306 more_ports=\n"
    hosts.on(hosts.standby, f"{functions}_rp_close_ports sport; networkctl reconfigure eth0; sleep 3; _rp_has_closed_ports")
    hosts.on(hosts.standby, f"{functions}_rp_open_ports; ! _rp_has_closed_ports")


def it_survives_networkd(hosts: Site) -> None:
    closed_ports_survive_networkd(hosts)
    it_comes_back_after(hosts, "echo DNS=10.5.106.1 >>/etc/systemd/network/10-eth0.network; networkctl reload")
    it_is_warned_of_without_the_guard(hosts, "KeepConfiguration=static")
    # Before version 257 it leaves a foreign address alone when the link goes.
    if int(hosts.on(hosts.active, "systemctl --version").split()[1]) >= 257:
        it_survives_the_link(hosts)


def it_survives_ifupdown(hosts: Site) -> None:
    for script in ("systemctl restart networking", "ifdown eth0; sleep 5; ifup eth0"):
        it_comes_back_after(hosts, script)
    it_is_warned_of_without_the_guard(hosts, "ifdown eth0")


def it_survives_network_manager(hosts: Site) -> None:
    for script in ("nmcli connection up lab", "nmcli device reapply eth0"):
        it_comes_back_after(hosts, script)
    it_is_warned_of_without_the_guard(hosts, "ignore-carrier")
    it_survives_the_link(hosts)
