"""The playbook `pacemaker` on a real pair, with the configurations that owners give it."""

import re
from collections.abc import Iterator

import pytest

from tests.support.needs import require_lab
from tests.support.screen import Screen
from tests.support.story import until
from tests.system.contract.records import DEGRADED, NOT_READY, ROLLED_BACK, STOPPED
from tests.system.contract.sites import Site, site
from tests.system.contract.subjects.pacemaker import Pacemaker

pytestmark = [pytest.mark.pacemaker, pytest.mark.xdist_group("pair"), pytest.mark.timeout(600)]

MOST_ANSWERS = 6
DUMMY = '<primitive id="{}" class="ocf" provider="pacemaker" type="Dummy"/>'
DATABASE = """<clone id="db-clone">
    <meta_attributes id="db-meta"><nvpair id="db-promotable" name="promotable" value="true"/></meta_attributes>
    <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone>"""

# Its start and its monitor end with the code in /run/picky.code, if the node has that file.
PICKY_AGENT = """#!/bin/sh
fail() { [ ! -e /run/picky.code ] || { echo 'ocf-exit-reason:bad "Listen"' >&2; exit "$(cat /run/picky.code)"; }; }
case $1 in
  meta-data) exec /usr/lib/ocf/resource.d/pacemaker/Dummy meta-data ;;
  start) fail; touch /run/picky ;;
  monitor) [ -e /run/picky ] || exit 7; fail ;;
  stop) rm -f /run/picky ;;
esac
"""
PICKY = """<primitive id="picky" class="ocf" provider="pacemaker" type="Picky">
    <operations><op id="picky-monitor" name="monitor" interval="2s" timeout="60s"/></operations></primitive>"""
NOT_INSTALLED, NOT_CONFIGURED = 5, 6
PING = """<clone id="ping-clone"><primitive id="ping" class="ocf" provider="pacemaker" type="ping">
    <instance_attributes id="ping-parameters"><nvpair id="ping-hosts" name="host_list" value="127.0.0.1"/>
    </instance_attributes></primitive></clone>"""
PING_RULE = """<rsc_location id="connected" rsc="web"><rule id="rule" score="-INFINITY">
    <expression id="test" attribute="pingd" operation="not_defined"/></rule></rsc_location>"""


class Pair:
    def __init__(self, built: Site) -> None:
        self.hosts, self.console, self.subject = built.hosts, built.console, built.subject
        self.run("cibadmin --query --scope configuration >/root/original.xml")

    def run(self, script: str) -> str:
        """Returns when Pacemaker has reacted."""
        return self.hosts.on("nodea", f"{script} && crm_resource --wait --timeout 120s")

    def add(self, scope: str, *elements: str) -> None:
        self.run(" && ".join(f"cibadmin --create --scope {scope} --xml-text '{element}'" for element in elements))

    def restore(self) -> None:
        self.run("cibadmin --replace --scope configuration --xml-file /root/original.xml && crm_resource --cleanup")

    def place_of(self, resource: str) -> str:
        return self.run(f"crm_resource --locate --quiet --resource {resource}").strip()

    def roles(self) -> list[str]:
        """The active node first."""
        return sorted(self.subject.nodes, key=self.place_of("webapp").__ne__)

    def constraints(self) -> str:
        return self.run("cibadmin --query --scope constraints")

    def hawiz(self, code: int, *words: str) -> str:
        result = self.console.converse(words)
        assert result.code == code, result.text
        return " ".join(result.text.split())


@pytest.fixture(scope="module")
def built() -> Iterator[Pair]:
    require_lab(Pacemaker.world)
    with site(Pacemaker, 2, has_systemd=True, is_for_one_case=True) as it:
        yield Pair(it)


@pytest.fixture
def pair(built: Pair) -> Pair:
    built.restore()
    return built


@pytest.fixture
def picky(pair: Pair) -> Iterator[Pair]:
    """The group has a further member, `picky`, by a colocation."""
    agent = "/usr/lib/ocf/resource.d/pacemaker/Picky"
    for node in pair.subject.nodes:
        pair.hosts.on(node, f"cat >{agent} <<'END'\n{PICKY_AGENT}END\nchmod +x {agent}")
    pair.add("resources", PICKY)
    pair.add("constraints", '<rsc_colocation id="tie" rsc="picky" with-rsc="web" score="INFINITY"/>')
    yield pair
    for node in pair.subject.nodes:
        pair.hosts.on(node, "rm -f /run/picky.code")


def test_the_wizard_leads_from_an_empty_folder_to_a_move(pair: Pair) -> None:
    pair.add("resources", DUMMY.format("mail"), DUMMY.format("spool"))
    pair.add("constraints", '<rsc_colocation id="tie" rsc="spool" with-rsc="mail" score="INFINITY"/>')
    folder = pair.console.folder / "empty"
    folder.mkdir()
    for node in pair.subject.nodes:
        pair.hosts.on(node, f"hostname vm-{node}")
    source, target = pair.roles()
    screen = Screen(["hawiz"], folder, pair.console.environment)
    addresses = ", ".join(f"root@{address}" for address in pair.hosts.address.values())
    answers = {"The nodes (": addresses, "Resource group": "web", "Write hawiz.toml?": "y"}
    try:
        for _ in range(MOST_ANSWERS + 1):
            question = screen.question() or ""
            if "Continue?" in question:
                break
            typed = (answer for prompt, answer in answers.items() if prompt in question.splitlines()[-1])
            entry = re.search(r"(?m)^\W*(\d+)\W+(Protect a system|Move the service)", question)
            screen.type(next(typed, entry[1] if entry else "") + "\r")
        assert "mail, spool" in screen.text() and f"from {source} to {target}" in question
    finally:
        screen.kill()
        print(screen.text())
        for node in pair.subject.nodes:
            pair.hosts.on(node, f"hostname {node}")
    assert pair.console.read("check", "failover", "--strict", folder=folder).code == 0
    assert re.search(r'(?m)^name += "web"', (folder / "hawiz.toml").read_text())


def test_a_move_and_its_rollback_leave_the_rest_as_it_is(pair: Pair) -> None:
    source, target = pair.roles()
    pair.add("resources", DUMMY.format("mail"), DUMMY.format("job"))
    pair.add(
        "constraints",
        f'<rsc_location id="mail-here" rsc="mail" node="{source}" score="500"/>',
        """<rsc_colocation id="tie" score="INFINITY">
            <resource_set id="set"><resource_ref id="web"/><resource_ref id="job"/></resource_set></rsc_colocation>""",
    )
    before = pair.constraints()
    pair.hawiz(0, "failover")
    assert [pair.place_of(it) for it in ("webapp", "job", "mail")] == [target, target, source]
    pair.hawiz(0, "status")
    pair.hawiz(ROLLED_BACK, "rollback")
    assert (pair.place_of("webapp"), pair.constraints()) == (source, before)


def test_a_group_that_would_move_back_is_kept_away_by_standby(pair: Pair) -> None:
    source, target = pair.roles()
    pair.add("resources", DUMMY.format("mail"))
    pair.run(f"crm_resource --move --resource mail --node {source} || :")
    pair.add("constraints", f'<rsc_location id="at-home" rsc="web" node="{source}" score="INFINITY"/>')
    before = pair.constraints()
    said = pair.hawiz(0, "failover", "--to", target)
    assert said.index(f"{source} stays on standby") < said.index("[y]es") and "at-home" in said
    assert (pair.place_of("webapp"), pair.constraints()) == (target, before)
    said = pair.hawiz(0, "run", "back", "--on", source)
    assert said.index(f"will then move web from {target} to {source}") < said.index("[y]es")
    assert pair.place_of("webapp") == source


def test_a_move_back_that_a_ping_rule_delays_is_announced_and_awaited(pair: Pair) -> None:
    source, target = pair.roles()
    pair.add("resources", PING)
    until(lambda: pair.run("cibadmin --query --scope status").count('name="pingd"') == 2, "both nodes have pingd")
    pair.add("constraints", PING_RULE, f'<rsc_location id="home" rsc="web" node="{source}" score="INFINITY"/>')
    pair.hawiz(0, "failover")
    said = pair.hawiz(0, "run", "back", "--on", source)
    assert said.index(f"will then move web from {target} to {source}") < said.index("[y]es")
    assert pair.place_of("webapp") == source


def test_a_refusal_names_the_clone_that_has_failed_on_the_target(picky: Pair) -> None:
    _, target = picky.roles()
    picky.restore()
    picky.hosts.on(target, "echo 1 >/run/picky.code")
    picky.add("resources", f'<clone id="picky-clone">{PICKY}</clone>')
    picky.add("constraints", '<rsc_colocation id="tie" rsc="web" with-rsc="picky-clone" score="INFINITY"/>')
    said = picky.hawiz(NOT_READY, "failover")
    assert f"picky has failed on {target} (start:" in said and f"hawiz run back --on {target}" in said


def test_a_member_that_fails_on_the_target_fails_the_move(pair: Pair) -> None:
    source, target = pair.roles()
    broken = "mkdir -p $d; printf '[Service]\\nExecStartPre=/bin/false\\n' >$d/broken.conf"
    pair.hosts.on(target, f"d=/run/systemd/system/webapp.service.d; {broken}; systemctl daemon-reload")
    try:
        assert f"webapp has failed on {target}" in pair.hawiz(STOPPED, "failover")
    finally:
        pair.hosts.on(target, "rm /run/systemd/system/webapp.service.d/broken.conf; systemctl daemon-reload")
    assert pair.place_of("webapp") == source and "hawiz" not in pair.constraints()
    advice = pair.console.converse(("status",)).text
    assert advice.rindex("hawiz rollback") < advice.rindex("hawiz resume"), "a second move would be refused"
    pair.console.read("rollback", "--yes")
    assert f"hawiz run back --on {target}" in pair.hawiz(NOT_READY, "status")
    pair.hawiz(0, "run", "back", "--on", target)
    pair.hawiz(0, "status")


@pytest.mark.parametrize(
    ("code", "command"),
    [
        (NOT_CONFIGURED, "failover"),
        (NOT_CONFIGURED, "failover --to {target} --set source_standby=always"),
        (NOT_CONFIGURED, "run drain --on {source}"),
        (NOT_INSTALLED, "failover --set source_standby=always"),
    ],
)
def test_a_move_that_fails_for_good_brings_the_group_back(picky: Pair, code: int, command: str) -> None:
    source, target = picky.roles()
    before = picky.constraints()
    picky.hosts.on(target, f"echo {code} >/run/picky.code")
    said = picky.hawiz(STOPPED, *command.format(source=source, target=target).split())
    assert said.index("address, webapp, picky") < said.index("[y]es")
    status = "not configured" if code == NOT_CONFIGURED else "not installed"
    assert f"picky has failed on {target} (start: {status}" in said and 'bad "Listen"' in said
    assert f"runs on {source} again" in said and "IS DOWN" not in said
    assert [picky.place_of("webapp"), picky.place_of("picky"), picky.constraints()] == [source, source, before]
    picky.console.read("rollback", "--yes")
    assert f"hawiz run back --on {target}" in picky.hawiz(NOT_READY, "status")
    picky.hawiz(0, "run", "back", "--on", target)
    picky.hawiz(0, "status")


def test_a_rollback_restores_a_member_that_pacemaker_starts_nowhere(picky: Pair) -> None:
    source, target = picky.roles()
    picky.hawiz(0, "failover")
    picky.hosts.on(target, f"echo {NOT_CONFIGURED} >/run/picky.code")
    until(lambda: not picky.place_of("picky"), "it is down")
    assert "not configured" in picky.hawiz(NOT_READY, "status")
    picky.hawiz(ROLLED_BACK, "rollback")
    assert picky.place_of("picky") == source and "hawiz" not in picky.constraints()


def test_a_group_that_starts_on_neither_node_is_called_down(picky: Pair) -> None:
    source, target = picky.roles()
    picky.run("cibadmin --delete --xpath \"//op[@id='picky-monitor']\"")
    for node in (source, target):
        picky.hosts.on(node, f"echo {NOT_CONFIGURED} >/run/picky.code")
    said = picky.hawiz(STOPPED, "failover")
    assert "THE SERVICE IS DOWN" in said and all(f"picky has failed on {node}" in said for node in (source, target))
    assert "hawiz" not in picky.constraints()


def promoted_on(pair: Pair) -> str:
    xml = pair.run("crm_mon --one-shot --output-as=xml")
    return re.search(r'<resource id="db"[^>]* role="Promoted"[^>]*>\s*<node name="(\w+)"', xml)[1]


@pytest.mark.parametrize("score", ["INFINITY", "2000"])
def test_a_promotable_resource_moves_with_the_group_if_its_agent_allows_that(pair: Pair, score: str) -> None:
    pair.add("resources", DATABASE)
    tie = f'<rsc_colocation id="tie" rsc="web" with-rsc="db-clone" with-rsc-role="Promoted" score="{score}"/>'
    pair.add("constraints", tie)
    source, target = pair.roles()
    assert promoted_on(pair) == source
    pair.hawiz(0, "status")
    said = pair.hawiz(0, "failover")
    assert said.index(f"demote db-clone on {source} and promote it on {target}") < said.index("[y]es")
    assert (pair.place_of("webapp"), promoted_on(pair)) == (target, target) and "on standby" not in said
    pair.hawiz(0, "status")
    pair.run(f"crm_resource --ban --promoted --resource db-clone --node {source}")
    assert f"has left cli-ban-db-clone-on-{source}" in pair.hawiz(NOT_READY, "status")
    pair.hawiz(0, "run", "clear")
    pair.run(f"crm_attribute --node {source} --lifetime reboot --name master-db --update -1000")
    before = pair.run("cibadmin --query --scope configuration")
    causes = {("failover",): "db has the promotion score -1000", ("run", "drain", "--on", target): f"demote db-clone on {target}"}
    for words, cause in causes.items():
        refused = pair.console.read(*words, "--yes")
        assert refused.code == NOT_READY and cause in str(refused.documents)
    assert f"db has the promotion score -1000 on {source}" in pair.hawiz(NOT_READY, "status")
    assert pair.run("cibadmin --query --scope configuration") == before


def test_the_constraints_of_earlier_moves_are_removed(pair: Pair) -> None:
    source, target = pair.roles()
    before = pair.constraints()
    pair.add("constraints", f'<rsc_location id="cli-prefer-web" rsc="web" node="{source}" score="INFINITY"/>')
    assert "hawiz run clear" in pair.hawiz(NOT_READY, "status")
    said = pair.hawiz(0, "failover")
    assert said.index("cli-prefer-web") < said.index("[y]es") and "on standby until" not in said
    assert (pair.place_of("webapp"), pair.constraints()) == (target, before)
    pair.run(f"crm_resource --ban --resource web --node {source}")
    for command in ("status", "failover"):
        assert "hawiz run clear" in pair.hawiz(NOT_READY, command)
    pair.hawiz(0, "run", "clear")
    assert (pair.place_of("webapp"), pair.constraints()) == (target, before)
    # The target of a move was fenced, so that the move could not remove its constraint.
    pair.hawiz(0, "run", "drain", "--on", source)
    pair.add("constraints", f'<rsc_location id="hawiz-failover" rsc="web" node="{source}" score="INFINITY"/>')
    assert "will then move" not in pair.hawiz(0, "run", "back", "--on", source)
    assert (pair.place_of("webapp"), pair.constraints()) == (target, before)
    pair.hawiz(0, "status")


def test_another_resource_that_a_drain_stops_is_named(picky: Pair) -> None:
    source, target = picky.roles()
    picky.restore()
    picky.add("resources", f'<group id="app">{DUMMY.format("first")}{PICKY}</group>')
    picky.add("constraints", f'<rsc_location id="home" rsc="app" node="{source}" score="INFINITY"/>')
    picky.hosts.on(target, "echo 1 >/run/picky.code")
    assert f"picky runs nowhere. It has failed on {target}" in picky.hawiz(DEGRADED, "run", "drain", "--on", source)
    assert "picky runs nowhere" in picky.hawiz(NOT_READY, "status")
    picky.hawiz(0, "run", "back", "--on", source)
    said = picky.hawiz(0, "run", "drain", "--on", source)
    assert said.index("STOP picky of app") < said.index("[y]es")


def test_a_restart_that_an_order_causes_is_named(pair: Pair) -> None:
    pair.add("resources", DUMMY.format("mail"))
    home = f'<rsc_location id="home" rsc="mail" node="{pair.roles()[1]}" score="INFINITY"/>'
    pair.add("constraints", home, '<rsc_order id="order" first="web" then="mail"/>')
    said = pair.hawiz(0, "failover")
    assert said.index("will also restart mail") < said.index("[y]es")


def test_in_maintenance_mode_the_service_is_unknown(pair: Pair) -> None:
    pair.run("crm_attribute --name maintenance-mode --update true")
    said = " ".join(pair.console.converse(("status",)).text.split())
    assert "may not know whether it runs" in said and "the service answers" not in said


def test_a_node_at_the_address_of_the_group_is_refused(pair: Pair) -> None:
    source, _ = pair.roles()
    file = pair.console.folder / "hawiz.toml"
    text = file.read_text()
    file.write_text(text.replace(pair.hosts.address[source], pair.subject.address))
    try:
        for words in (("failover",), ("run", "drain", "--on", source)):
            assert "its own address" in pair.hawiz(NOT_READY, *words)
    finally:
        file.write_text(text)


def test_a_split_brain_is_named_and_no_failover_confirms_it(pair: Pair) -> None:
    pair.run("crm_attribute --name stonith-enabled --update false")
    repair = pair.hosts.cut_off("nodeb")
    try:
        until(lambda: all(pair.hosts.has_address(node, pair.subject.address) for node in pair.subject.nodes), "both have it")
        until(lambda: "SPLIT BRAIN" in (said := pair.hawiz(NOT_READY, "status")) and "seems possible" not in said, "it is named")
        assert "SPLIT BRAIN" in pair.hawiz(NOT_READY, "failover", "--from", "nodea")
        answers = pair.console.folder / "off.toml"
        answers.write_text('[gates]\n"failover/confirm" = "nodeb"\n[manual]\n"failover/confirm/stopped" = "done"\n')
        refused = pair.console.read("failover", "--from", "nodeb", "--unplanned", "--yes", "--answers", str(answers))
        assert refused.code != 0 and "so it is not off" in str(refused.documents)
    finally:
        repair()
    until(lambda: pair.console.read("check", "failover").code == 0, "the nodes have contact again")


def test_without_fencing_a_node_does_not_return_beside_an_active_one_that_it_cannot_see(pair: Pair) -> None:
    pair.run("crm_attribute --name stonith-enabled --update false")
    if pair.roles()[0] != "nodeb":
        pair.hawiz(0, "failover", "--to", "nodeb")
    pair.hawiz(0, "run", "drain", "--on", "nodea")
    said = pair.hawiz(NOT_READY, "status")
    assert "nodea is out for maintenance" in said and "✗" not in said and "failed" not in said, said
    repair = pair.hosts.cut_off("nodeb")
    try:
        until(lambda: "OFFLINE: [ nodeb" in pair.hosts.on("nodea", "crm_mon -1"), "nodea has noticed it")
        assert pair.console.read("run", "back", "--on", "nodea", "--yes").code == NOT_READY
        assert not pair.hosts.has_address("nodea", pair.subject.address)
    finally:
        repair()
    until(lambda: "OFFLINE" not in pair.hosts.on("nodea", "crm_mon -1"), "the nodes have contact again")
    pair.hawiz(0, "run", "back", "--on", "nodea")


def test_without_fencing_a_lost_node_is_confirmed_and_a_drained_one_returns_alone(pair: Pair) -> None:
    """It comes last, because it leaves a node without power."""
    pair.run("crm_attribute --name stonith-enabled --update false")
    source, target = pair.roles()
    if source != "nodea":
        pair.hawiz(0, "failover", "--to", target)
    said = pair.hawiz(0, "failover", "--to", "nodeb", "--from", "nodea")
    assert "fencing is off" in said and "Not applicable: Fencing is enabled" in said
    assert pair.hawiz(0, "status").count("fencing is off") == 1
    pair.hawiz(0, "run", "drain", "--on", "nodea")
    pair.hosts.switch_off("nodeb")
    until(lambda: not pair.subject.will_fence("nodeb"), "nodeb is offline")
    assert "hawiz run back --on nodea" in pair.console.converse(("status",)).text
    assert "nodea is on standby" in pair.hawiz(NOT_READY, "failover", "--from", "nodeb", "--unplanned")
    pair.hawiz(0, "run", "back", "--on", "nodea", "--attest", "nodeb")
    assert "Switch nodeb off" in pair.hawiz(0, "failover", "--from", "nodeb", "--unplanned")
    pair.subject.write(1)
