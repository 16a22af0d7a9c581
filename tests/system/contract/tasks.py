"""What an operator does in a state. The name of a function in `TASKS` is the last part of a case's id."""

import tempfile
from pathlib import Path

from tests.system.contract import rules
from tests.system.contract.console import subcommands
from tests.system.contract.hosts import within
from tests.system.contract.records import DECLINED, UNKNOWN, USAGE, Json, Words, commands_in
from tests.system.contract.recovery import Messages, boot, follow, follow_recommendations, recover, remedies_of
from tests.system.contract.states import Fault, State
from tests.system.contract.trial import Trial
from tests.system.contract.verdicts import blank, blind
from tests.system.contract.wizard import CHECK_AGAIN, LEAVE, MORE, Wizard, wizard


def incident(trial: Trial) -> None:
    """Follows the wizard. If `status` or the dry run has promised a failover, also makes that in the same state."""
    is_served = trial.observer.is_served()
    status, dry = trial.read("status"), trial.dry_run(trial.failover())
    if Fault.CLIENT_UNKNOWN in trial.faults.values():
        trial.judge(rules.status(status.code, is_served, can_fail_over=False))
    if not trial.faults:
        trial.judge(rules.healthy_site(status))
        trial.judge(rules.healthy_site(trial.read("check", "failover", "--strict")))
    with wizard(trial.console) as menus:
        if trial.state == State(2, standby=Fault.OFF) and trial.subject.playbook in ("service", "postgres", "xcat"):
            assert is_served and status.code == UNKNOWN
            assert f"Manual action needed: bring {trial.roles[1]} back" in " ".join(menus.text.split())
        try_entries(trial, menus, wants_all=False)
        recover(trial, menus)
    if 0 in (status.code, dry.code):
        trial.return_to_state()
        result = trial.execute(trial.failover())
        trial.judge(rules.status(status.code, is_served, result.has_succeeded and trial.observer.is_served()))


def core(trial: Trial) -> None:
    """A planned failover, and then a power cut with the wizard. Both must end with service, whatever is listed."""
    former, *others = trial.roles
    assert trial.execute(trial.failover(), is_ready=True).code == 0
    trial.subject.readmit(former)
    trial.roles = trial.site.await_health([*others, former])
    trial.cause({trial.roles[0]: Fault.OFF})
    with wizard(trial.console) as menus:
        recover(trial, menus)
    assert trial.observer.is_served()


def comeback(trial: Trial) -> None:
    """Follows the wizard while the active node runs. Then that node is replaced, and returns."""
    lost = trial.roles[0]
    if resume_node := trial.repairs.pop(lost, None):
        try:
            trial.console.must(*trial.site.failover(trial.roles), "--unplanned", "--attest", lost)
        finally:
            resume_node()
        assert trial.observer.is_active(trial.roles[1])
        within(30, lambda: not trial.observer.is_active(lost))
        trial.observer.look()
        trial.roles = trial.roles[::-1]
    else:
        with wizard(trial.console) as menus:
            follow_recommendations(trial, menus)
        trial.judge(rules.healthy_site(trial.read("check", "failover")))
        trial.replace_active_node()
        boot(trial, lost)
    with wizard(trial.console) as menus:
        recover(trial, menus)


def remedies(trial: Trial) -> None:
    """Follows each message of `status` and of `check failover` instead of the wizard, each time from the same state."""
    followed: set[tuple[str, ...]] = set()
    for question in (("status",), ("check", *trial.failover())):

        def ask(words: Words = question) -> Messages:
            return remedies_of(trial, trial.read(*words))

        while True:
            trial.return_to_state()
            # The numbers of sessions differ each time.
            named = {tuple(f"{it.node} {it.kind}" for it in each): each for each in ask()}
            if not (kinds := next((kinds for kinds in named if kinds not in followed), None)):
                break
            followed.add(kinds)
            follow(trial, named[kinds], ask)


def names_a_node(trial: Trial, entry: str) -> bool:
    return any(rules.names(entry, node) for node in trial.roles)


def try_entries(trial: Trial, menus: Wizard, wants_all: bool) -> None:
    """Tries the commands of the menus, besides the recommended one. If not all, then the first of each that names a node."""
    seen = {LEAVE, CHECK_AGAIN}
    paths: list[tuple[str, ...]] = [()]
    for path in paths:
        menus.open(path)
        submenus = [entry for entry in menus.entries if entry == MORE or entry in trial.subject.systems]
        paths += [(*path, entry) for entry in submenus]
        entries = [entry for entry in menus.entries[0 if path else 1 :] if entry not in submenus]
        wanted = entries if wants_all else [entry for entry in entries if names_a_node(trial, entry)][:1]
        for entry in (entry for entry in wanted if entry not in seen):
            seen.add(entry)
            menus.open(path)
            if entry in menus.entries and (words := menus.choose(entry, trial.roles)):
                tried = trial.try_command(words)
                if names_a_node(trial, entry):
                    trial.judge(rules.command_for_a_node(tried))
                menus.finish(DECLINED)
    menus.open(())


def offers(trial: Trial) -> None:
    """Tries each entry of the wizard, and what `init` prints for a new site file of these nodes."""
    with wizard(trial.console) as menus:
        try_entries(trial, menus, wants_all=True)
    if not (words := trial.subject.init_arguments()):
        return
    with tempfile.TemporaryDirectory(dir=trial.console.folder) as folder:
        init = trial.console.read("init", *words, folder=Path(folder))
        commands = list(commands_in(init, subcommands()))
        assert init.code == 0 and commands
        for words in commands:
            trial.try_command((*words, "--site", f"{folder}/hawiz.toml"))


def targets(trial: Trial) -> None:
    """Names each other node as the target."""
    for at in range(1, trial.state.size):
        trial.return_to_state()
        words = ("failover", "--from", trial.roles[0], "--to", trial.roles[at])
        if trial.read("check", *words).code == 0:
            trial.execute(words, is_ready=True)


def interrupt(trial: Trial) -> bool:
    """Kills a failover after its first change that has an undo. Returns whether it came so far."""
    words = trial.failover()
    plans = [document["plan"] for document in trial.dry_run(words).documents if "plan" in document]
    steps = [step for plan in plans for step, change in rules.changes_of(plan).items() if "run" in change["undo"]]

    def is_last(event: Json) -> bool:
        return event["type"] == "step-finished" and event["outcome"]["is"] == "done" and event["step"] in steps

    is_killed = trial.console.kill_at(words, is_last)
    assert is_killed or trial.state.faults, "the failover of a healthy site has changed nothing"
    trial.read("status")
    return is_killed


def resume(trial: Trial) -> None:
    if interrupt(trial):
        trial.judge(rules.recommended_command(trial.execute(("resume",))))


def rollback(trial: Trial) -> None:
    if interrupt(trial):
        trial.execute(("rollback",))


def roles_of(trial: Trial, members: set[str], seconds: float) -> dict[str, set[str]]:
    nodes = trial.observer.members(members, seconds)
    now = trial.observe()
    # Where the cluster chooses, no command can return the service to one node.
    active = set() if trial.subject.elects else set(now.active)
    return {"redundancy": nodes, "active node": active, "data": set(map(str, now.missing))}


def traces_on_nodes(trial: Trial) -> dict[str, set[str]]:
    """Without the records of runs."""
    records = ("/var/lib/hawiz/run.", "/var/lib/hawiz/system.", "/var/lib/hawiz/reserve/", "/var/lib/hawiz-folders/")
    files = {f"{node}:{path} {digest}" for node, path, digest in trial.site.files() if not path.startswith(records)}
    scripts = {"mounts": "findmnt -rno TARGET", "network namespaces": "lsns -t net -no NS"}
    nodes = list(filter(trial.hosts.is_on, trial.roles))
    return {"files": files} | {
        part: {f"{node}:{line}" for node in nodes for line in trial.hosts.on(node, script).splitlines()}
        for part, script in scripts.items()
    }


def drill(trial: Trial) -> None:
    """In the sandbox, and then live. A live drill rewrites the files of the replication."""
    roles, traces = roles_of(trial, set(trial.roles), 3), traces_on_nodes(trial)
    result = trial.execute(("drill",))
    trial.judge_status_after(result)
    within(5, lambda: traces_on_nodes(trial) == traces)
    trial.judge(rules.unchanged_site(result, traces, traces_on_nodes(trial)))
    trial.judge(rules.unchanged_site(result, roles, roles_of(trial, roles["redundancy"], trial.subject.patience)))
    result = trial.execute(("drill", "--live"))
    if result.code == USAGE:
        result = trial.execute(("drill", "--live", "--from", trial.roles[0], "--to", trial.roles[1]))
    trial.judge(rules.unchanged_site(result, roles, roles_of(trial, roles["redundancy"], trial.subject.patience)))


def uninstall(trial: Trial) -> None:
    def service() -> dict[str, set[str]]:
        return roles_of(trial, set(trial.observer.active_nodes()), 3)

    before = service()
    result = trial.execute(("uninstall",))
    trial.judge(rules.unchanged_site(result, before, service()))
    if result.has_succeeded or not trial.state.faults:
        left = {path for _, path, _ in trial.site.files() - trial.site.files_before_hawiz}
        trial.judge(rules.removal(result, left, trial.hosts.new_packages(trial.roles[0], left)))


TASKS = {
    task.__name__: task
    for task in (incident, core, comeback, remedies, offers, targets, resume, rollback, drill, uninstall, blind, blank)
}
