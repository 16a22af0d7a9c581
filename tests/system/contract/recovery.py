"""An operator takes each recommendation of the wizard, and makes the repairs that need a person."""

import shlex
import time
from collections.abc import Callable, Collection

from tests.system.contract import rules
from tests.system.contract.console import TEXT_WIDTH, log
from tests.system.contract.hosts import in_parallel, within
from tests.system.contract.records import Result, Words, values_of
from tests.system.contract.remedies import Remedy, messages_in, remedies_in
from tests.system.contract.rules import Health
from tests.system.contract.states import OF_HARDWARE, OF_REPLICATION, Fault
from tests.system.contract.trial import READING_COMMANDS, Trial
from tests.system.contract.wizard import CHECK_AGAIN, Wizard

# The remedies of each message that has any.
Messages = list[list[Remedy]]

MAX_COMMANDS = 10
# A boot guard that lets a service start does so after five seconds.
TIME_AFTER_BOOT = 8
# A server that a statement shuts down has ended by then.
TIME_FOR_HARM = 2


def recover(trial: Trial, wizard: Wizard) -> None:
    is_stuck = follow_recommendations(trial, wizard)
    if is_stuck and not needs_hardware(trial):
        is_stuck = follow_messages(trial, wizard)
    if is_stuck:
        repair(trial, wizard.text)
        wizard.check_again()
        if follow_recommendations(trial, wizard):
            follow_messages(trial, wizard)
    code = wizard.leave()
    # The sites have no `rpo`, so they accept any lag.
    wanted = {node for node in trial.roles if not (node in trial.repairs and is_a_delay(trial, node))}
    absent = wanted - trial.observer.members(wanted, trial.subject.patience if code == 0 else 2)
    absent |= trial.observer.incomplete(wanted)
    after = trial.observe()
    trial.judge(rules.end_of_the_wizard(code, after, absent))
    # The observer does not see whether such a node still has writes of its own.
    if code != 0 and not absent and Fault.DIVERGED not in trial.faults.values():
        trial.judge(rules.healthy_site(trial.console.read("status")))
    if trial.subject.is_exclusive and trial.hosts.has_systemd and after.active and trial.roles[0] not in after.active:
        boot(trial, trial.roles[0])
    trial.observer.look()
    trial.judge(rules.exclusion(trial.observer.has_seen_two_active))


def is_a_delay(trial: Trial, node: str) -> bool:
    return trial.faults[node] is Fault.BEHIND or trial.faults[node] is Fault.LOCKED and node != trial.roles[0]


def needs_hardware(trial: Trial) -> bool:
    is_broken = any(trial.faults[node] in OF_HARDWARE for node in trial.repairs)
    return is_broken or not all(map(trial.hosts.is_on, trial.roles))


def follow_messages(trial: Trial, wizard: Wizard) -> bool:
    """Follows each message on its screen once. Returns whether the wizard still waits for a person."""

    def on_screen() -> Messages:
        return remedies_of(trial, Result(("wizard",), 0, wizard.text, width=TEXT_WIDTH))

    def look_again() -> Messages:
        if wizard.has_work:
            wizard.check_again()
        return on_screen()

    followed: Messages = []
    while wizard.has_work and len(followed) < MAX_COMMANDS:
        if not (remedies := next((it for it in on_screen() if it not in followed), None)):
            break
        followed.append(remedies)
        follow(trial, remedies, look_again)
        follow_recommendations(trial, wizard)
    return wizard.has_work


def remedies_of(trial: Trial, result: Result) -> Messages:
    messages = [*result.problems, *((None, text) for text in messages_in(result.text, result.width))]
    return [remedies for node, text in messages if (remedies := list(remedies_in(text, trial.roles, node)))]


def health(trial: Trial, wanted: Collection[str], seconds: float) -> Health:
    following = trial.observer.members(wanted, seconds)
    running = {node for node in trial.roles if trial.hosts.is_on(node) and trial.subject.is_running(node)}
    now = trial.observe()
    return Health(now.is_served, running, following, now.missing)


def follow(trial: Trial, remedies: list[Remedy], look_again: Callable[[], Messages]) -> None:
    """Runs the remedies of one message, which must be gone afterwards."""
    for remedy in remedies:
        before = health(trial, trial.roles, 2)
        log(f"REMEDY on {remedy.node or 'the control host'}: {remedy.command}")
        trial.judge(rules.typed_statement(remedy, remedy.node in trial.roles and not trial.observer.is_active(remedy.node)))
        code = run_remedy(trial, remedy)
        time.sleep(TIME_FOR_HARM)
        trial.judge(rules.named_remedy(remedy, code, before, health(trial, before.following, trial.subject.patience)))

    def failures() -> list[rules.Failure]:
        return list(rules.remedy_has_helped(remedies, [it for named in look_again() for it in named]))

    if not within(trial.subject.patience, lambda: not failures()):
        trial.judge(failures())


def run_remedy(trial: Trial, remedy: Remedy) -> int:
    if remedy.node is None:
        result = take(trial, tuple(shlex.split(remedy.command)[1:]))
        return 0 if result.has_succeeded or result.words[0] in READING_COMMANDS else result.code
    trial.is_untouched = False
    with trial.observer.watching():
        send = trial.subject.run_command if remedy.is_for_a_shell else trial.subject.send_statement
        code, said = send(remedy.node, remedy.command)
    log(f"exit {code}: {said}")
    trial.judge(rules.exclusion(trial.observer.has_seen_two_active))
    return code


def follow_recommendations(trial: Trial, wizard: Wizard) -> bool:
    """Returns whether the wizard waits for a person."""
    for _ in range(MAX_COMMANDS):
        trial.judge(rules.named_sessions(wizard.text, trial.holders))
        if not wizard.has_work or wizard.entries[0].startswith(CHECK_AGAIN):
            break
        if not (words := wizard.choose(wizard.entries[0], trial.roles)):
            break
        wizard.finish(take(trial, words).code)
    return wizard.has_work


def take(trial: Trial, words: Words) -> Result:
    if words[0] in READING_COMMANDS or "--dryrun" in words:
        return trial.try_command(words)
    result = trial.execute(words)
    if not is_first_start_of_damaged_node(trial, result):
        trial.judge(rules.recommended_command(result))
    # The wizard's next advice must not depend on how soon a standby connects.
    if result.has_succeeded:
        trial.observer.members([node for node in trial.roles if node not in trial.faults], 6)
    return result


def is_first_start_of_damaged_node(trial: Trial, result: Result) -> bool:
    """Only a start shows some kinds of damage, so one may fail on each such node."""
    damaged = {node for node in values_of("--on", result.words) if trial.faults.get(node) is Fault.DAMAGED}
    if result.has_succeeded or not result.has_changed or damaged <= trial.failed_starts:
        return False
    trial.failed_starts |= damaged
    return True


def repair(trial: Trial, screen: str) -> None:
    """A person restores power, network, room, volumes and settings, and ends a backup. Roles and data are left to hawiz."""
    observer = trial.observer
    off = [node for node in trial.roles if not trial.hosts.is_on(node)]
    if faulty := {*off, *trial.repairs}:
        is_lost = len(trial.faults) == 1 and trial.faults.get(trial.roles[0]) in (Fault.OFF, Fault.VOLUME)
        trial.judge(rules.call_for_a_person(screen, faulty, is_lost and not observer.is_served()))
    if len(set(trial.faults.values())) == 1:
        for cause in [trial.subject.setting] if Fault.RAISED in trial.faults.values() else map(str, trial.holders):
            trial.judge(rules.named_cause(screen, cause))
    log(f"REPAIR of {sorted(faulty)}")
    trial.is_untouched = False
    with observer.watching():
        while trial.repairs:
            node, undo = trial.repairs.popitem()
            # A promotion ends the replication of a standby, but an elected leader still has its fault.
            has_fault = trial.subject.elects or not observer.is_active(node)
            if trial.faults[node] not in OF_REPLICATION or node not in off and has_fault:
                undo()
        in_parallel(trial.subject.switch_on, [node for node in trial.roles if not trial.hosts.is_on(node)])
        observer.members(trial.roles, trial.subject.patience)
        trial.site.await_boot_guards()


def boot(trial: Trial, node: str) -> None:
    log(f"BOOT of {node}")
    trial.is_untouched = False
    trial.hosts.switch_off(node)
    with trial.observer.watching():
        trial.subject.switch_on(node)
        time.sleep(TIME_AFTER_BOOT)
