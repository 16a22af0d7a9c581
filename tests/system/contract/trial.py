"""Puts a site into a state, and applies the rules to each command that runs there."""

import time
from collections.abc import Iterable

from tests.system.contract import returns, rules
from tests.system.contract.console import has_dry_run, log, subcommands
from tests.system.contract.hosts import within
from tests.system.contract.observer import Observer
from tests.system.contract.records import Result, Run, Words, commands_in, values_of
from tests.system.contract.rules import Failure, Observation
from tests.system.contract.sites import AFTER, BEFORE, Site
from tests.system.contract.states import OF_ALL_STANDBYS, OF_POWER, OF_STORAGE, ROLES, Fault, State
from tests.system.contract.subjects.subject import Repair

READING_COMMANDS = ("status", "nodes", "check", "show", "report", "runs", "plan", "explain", "validate")


def lost_source(words: Words) -> list[str]:
    return values_of("--from", words) if "--unplanned" in words else []


class Trial:
    def __init__(self, site: Site, state: State) -> None:
        self.site, self.state = site, state
        self.subject, self.hosts, self.console = site.subject, site.hosts, site.console
        self.failures: set[Failure] = set()
        self.enter_state()

    def judge(self, failures: Iterable[Failure]) -> None:
        for failure in failures:
            log(f"BROKEN {failure}: {failure.evidence}")
            self.failures.add(failure)

    def enter_state(self) -> None:
        state = self.state
        with_volume = [ROLES.index(role) for role, fault in state.faults.items() if fault is Fault.VOLUME]
        if with_volume and state.has_lost_former_node:
            # The roles are known only after the failover.
            with_volume = list(range(1, state.size))
        snapshot = AFTER if state.has_failed_over and not state.has_lost_former_node else BEFORE
        self.roles = self.site.restore(snapshot, with_volume)
        self.observer = Observer(self.subject)
        self.tried: dict[Words, Result] = {}
        self.faults: dict[str, Fault] = {}
        # What a person can do about them.
        self.repairs: dict[str, Repair] = {}
        # The sessions that hold a backup's lock.
        self.holders: set[int] = set()
        # The nodes with damaged files on which a command has failed.
        self.failed_starts: set[str] = set()
        # The writes that each node was last seen to have, and those that no node could give when the faults had occurred.
        self.held: dict[str, set[int]] = {}
        self.out_of_reach: set[int] = set()
        if state.has_lost_former_node:
            self.replace_active_node()
        self.cause({self.roles[ROLES.index(role)]: fault for role, fault in state.faults.items()})
        self.is_untouched = True

    def return_to_state(self) -> None:
        if not self.is_untouched:
            self.enter_state()

    def replace_active_node(self) -> None:
        lost, *others = self.roles
        self.cause({lost: Fault.OFF})
        self.console.must(*self.site.failover(self.roles), "--unplanned")
        active, *others = sorted(others, key=lambda node: not self.observer.is_active(node))
        self.roles = [active, lost, *others]

    def cause(self, faults: dict[str, Fault]) -> None:
        for node, fault in faults.items():
            self.write_to_healthy_nodes()
            log(f"FAULT of {node}: {fault.value}")
            self.faults[node] = fault
            if fault in OF_ALL_STANDBYS:
                self.faults |= dict.fromkeys(self.roles[1:], fault)
            if repair := self.inject(node, fault):
                self.repairs[node] = repair
            if fault in (Fault.OFF, *OF_STORAGE) or fault in OF_POWER and not self.subject.is_durable:
                self.held.pop(node, None)
        if faults:
            time.sleep(self.subject.detection_time)
            self.write_to_healthy_nodes()
            self.site.await_boot_guards()
            self.out_of_reach = self.observer.acknowledged - max(self.held.values(), key=len, default=set())

    def inject(self, node: str, fault: Fault) -> Repair | None:
        if fault in OF_POWER:
            self.hosts.switch_off(node)
            if fault is Fault.BOOTED:
                self.subject.switch_on(node)
                self.observer.members([node], self.subject.patience)
            return None
        if fault is Fault.SUSPENDED:
            return returns.suspend(self.hosts, node)
        if fault is Fault.RESTORED:
            returns.restore(self.subject, node, self.await_write)
            self.observer.members([node], self.subject.patience)
            return None
        if fault is Fault.OVERRIDDEN:
            return returns.override_guard(self.subject, node)
        if fault is Fault.RENAMED:
            return self.subject.rename_unit(node)
        if fault is Fault.STOPPED:
            return self.subject.stop(node)
        if fault is Fault.FULL:
            return self.subject.fill_disk(node, self.observer.write)
        if fault is Fault.NO_SSH:
            return self.hosts.refuse_ssh(node)
        if fault is Fault.CUT_OFF:
            return self.hosts.cut_off(node)
        if fault is Fault.VOLUME:
            return self.subject.fail_volume(node, self.observer.write)
        if fault is Fault.DAMAGED:
            return self.subject.damage_files(node)
        if fault is Fault.PASSWORD:
            return self.subject.change_password(self.roles[0])
        if fault is Fault.RAISED:
            return self.subject.raise_setting(self.roles[0])
        if fault is Fault.CLIENT_UNKNOWN:
            return self.subject.admit_client(self.roles[0], node)
        if fault is Fault.SYNCHRONOUS:
            # The standby is healthy.
            del self.faults[node]
            return self.subject.require_standby(self.roles[0])
        if fault is Fault.LOCKED:
            lock = self.subject.lock(node, self.roles[0])
            self.holders.add(lock.holder)
            return lock.release
        return self.subject.break_replication(node, fault, self.roles[0], self.write_to_healthy_nodes)

    def await_write(self) -> None:
        assert self.observer.members(self.roles, 60) == set(self.roles)

    def write_to_healthy_nodes(self) -> None:
        """Waits for the replication, so that the state does not depend on its speed."""
        healthy = [node for node in self.roles if node not in self.faults]
        will_serve = self.roles[0] in healthy or self.subject.elects
        self.observer.members(healthy, self.subject.patience if will_serve else 1)
        time.sleep(0.3)
        self.held |= {node: data for node in self.roles if (data := self.observer.data(node)) is not None}

    def observe(self) -> Observation:
        is_served = self.observer.is_served()
        missing = self.observer.missing(self.observer.acknowledged - self.out_of_reach)
        return Observation(is_served, self.observer.active_nodes(), missing)

    def failover(self) -> Words:
        """The command for a planned failover."""
        return self.site.failover(sorted(self.roles, key=lambda node: not self.observer.is_active(node)))

    def read(self, *words: str) -> Result:
        result = self.tried[words] = self.console.read(*words)
        self.try_commands_in(result)
        if words[:2] == ("check", "failover"):
            self.judge_status_after(result)
        return result

    def judge_status_after(self, test: Result) -> None:
        if rules.has_found_a_fault(test):
            self.judge(rules.status_after_failure(test, self.console.read("status").code))

    def judge_messages(self, result: Result) -> None:
        self.judge(rules.refusal(result, self.roles))
        self.judge(rules.named_sessions(" ".join([result.text, *(text for _, text in result.problems)]), self.holders))

    def try_commands_in(self, result: Result) -> None:
        self.judge_messages(result)
        for words in commands_in(result, subcommands()):
            self.try_command(words)

    def try_command(self, words: Words) -> Result:
        """Runs it as far as that changes nothing."""
        if words[0] not in READING_COMMANDS and "--dryrun" not in words:
            words = self.as_dry_run(words) if has_dry_run(words) else (*words, "--help")
        if words not in self.tried:
            self.tried[words] = self.console.read(*words)
        self.judge(rules.printed_command(self.tried[words]))
        self.judge_messages(self.tried[words])
        return self.tried[words]

    def as_dry_run(self, words: Words) -> Words:
        """With the attestation for which the run would ask."""
        lost = lost_source(words) if self.subject.is_exclusive else []
        return (*words, *(f"--attest={node}" for node in lost if node not in values_of("--attest", words)), "--dryrun")

    def dry_run(self, words: Words) -> Result:
        words = self.as_dry_run(words)
        return self.tried[words] if self.is_untouched and words in self.tried else self.read(*words)

    def execute(self, words: Words, is_ready: bool = False) -> Result:
        """Runs a command after its dry run, while the client writes and the observer watches."""
        # The command says that these are off, so the operator sees to that.
        for node in filter(self.hosts.is_on, values_of("--attest", words) + lost_source(words)):
            self.is_untouched = False
            self.hosts.switch_off(node)
        dry = self.dry_run(words) if has_dry_run(words) else None
        self.is_untouched = False
        is_failover = words[0] == "failover"
        was_served = is_failover and self.observer.write()

        def before_answer(runs: list[Run]) -> None:
            if (
                was_served
                and (failures := list(rules.question_without_service(runs)))
                and not self.observer.is_served()
            ):
                self.judge(failures)

        # hawiz chooses among equal standbys before its run begins. A write at that moment would make the choice random.
        sizes = self.console.journal_sizes()
        with self.observer.watching(may_write=lambda: self.console.journal_sizes() != sizes):
            result = self.console.converse(words, before_answer)
        self.judge(rules.exclusion(self.observer.has_seen_two_active))
        if dry:
            self.judge(rules.dry_run(dry, result))
        if is_failover and (is_ready or dry and dry.code == 0):
            within(5, self.observer.write)
            # The plan of such a failover says that commits will wait.
            if self.state.standby is not Fault.SYNCHRONOUS or not lost_source(words):
                self.judge(rules.ready_failover(result, self.observe()))
        self.try_commands_in(result)
        return result
