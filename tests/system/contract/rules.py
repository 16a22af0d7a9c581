"""The seven rules of `docs/contract.md`, as functions of what was recorded and observed. They know no playbook."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import PurePath

from tests.system.contract.records import INTENTS, INTERNAL, NOT_READY, USAGE, Json, Result, Run
from tests.system.contract.remedies import Remedy, messages_in, remedies_in, sessions_in


@dataclass(frozen=True, order=True)
class Failure:
    rule: int
    kind: str
    evidence: str = field(default="", compare=False)

    def __str__(self) -> str:
        return f"rule {self.rule}: {self.kind}"


@dataclass
class Observation:
    is_served: bool
    active: list[str]
    # Acknowledged writes that the active node should have, and lacks.
    missing: set[int] = field(default_factory=set)


@dataclass
class Health:
    """What a remedy must not make worse."""

    is_served: bool
    # The nodes whose server answers, and those that get the client's next write.
    running: set[str]
    following: set[str]
    missing: set[int] = field(default_factory=set)


@dataclass
class Verdicts:
    """What hawiz says about one state, without a change."""

    status: Result = field(default_factory=lambda: Result(("status",), NOT_READY))
    check: Result = field(default_factory=lambda: Result(("check",), NOT_READY))
    dry_run: Result = field(default_factory=lambda: Result(("failover",), NOT_READY))
    # What the boot guard of the faulty node says that a start would meet.
    guard: Result = field(default_factory=lambda: Result(("why",), 0))


def printed_command(tried: Result) -> Iterator[Failure]:
    if tried.code in (INTERNAL, USAGE):
        yield Failure(1, f"`{tried.name}` is offered, and is a usage error", tried.text)


def command_for_a_node(tried: Result) -> Iterator[Failure]:
    """An entry of a menu that names a node. Its checks may refuse, but it must get as far as its plan."""
    if tried.code == NOT_READY and not tried.documents:
        yield Failure(1, f"`{tried.name}` is offered for a node, and ends without a plan", tried.text)


def recommended_command(result: Result) -> Iterator[Failure]:
    if not result.has_succeeded:
        how = "fails" if result.has_changed else "is refused"
        yield Failure(1, f"`{result.name}` is recommended, and {how}", f"exit {result.code}")


def refusal(result: Result, nodes: Sequence[str]) -> Iterator[Failure]:
    """A message may say to repeat the command after another action."""
    if result.words[0] in ("status", "check") or result.has_succeeded:
        return
    for message in messages_in(result.text, result.width):
        for remedy in remedies_in(message, nodes):
            is_same = remedy.node is None and essence(remedy.command.split()[1:]) == essence(result.words)
            if is_same and not re.search(r"\b(then|after|afterwards|once)\b", remedy.sentence, re.IGNORECASE):
                yield Failure(1, f"`{result.name}` is refused, and names itself as the remedy", message)


def essence(words: Sequence[str]) -> list[str]:
    """The words of a command that decide what it does."""
    return sorted(word for word in words if word not in ("--dryrun", "--yes"))


def named_remedy(remedy: Remedy, code: int, before: Health, after: Health) -> Iterator[Failure]:
    harms = {
        "ends the service": before.is_served and not after.is_served and not remedy.is_a_stop,
        "ends a server": before.running - after.running and not remedy.is_a_stop,
        "ends a replication": after.is_served and before.following - after.following and not remedy.is_a_stop,
        "loses writes": after.missing - before.missing,
        "fails": code != 0,
    }
    for harm in (harm for harm, has_occurred in harms.items() if has_occurred):
        yield Failure(5, f"the named remedy `{remedy.kind}` {harm}", remedy.sentence)


def remedy_has_helped(followed: Sequence[Remedy], still_named: Collection[Remedy]) -> Iterator[Failure]:
    """`followed`: all remedies of one message."""
    if all(remedy in still_named for remedy in followed):
        yield Failure(5, f"the named remedy `{followed[0].kind}` does not help", followed[0].sentence)


def named_sessions(text: str, holders: Collection[int]) -> Iterator[Failure]:
    """`holders`: the sessions with a backup's lock."""
    if holders and (others := sessions_in(text) - set(holders)):
        yield Failure(5, "a message names another session than the one that holds the lock", f"{sorted(others)}")


def named_cause(screen: str, cause: str) -> Iterator[Failure]:
    """`cause`: the name of a setting, or the number of a session."""
    if not names(screen, cause):
        yield Failure(5, "the wizard needs a person, and does not name the cause", cause)


def changes_of(plan: Json) -> dict[str, Json]:
    steps = (step for stage in plan["stages"] for step in stage["steps"])
    return {step["instance"]: step["what"]["change"] for step in steps if "change" in step["what"]}


def short_form(plan: Json, step: str, of_undo: bool = False) -> object:
    """The line that a screen has in place of the whole command."""
    declared = None if of_undo else plan.get("short_forms", {}).get(step)
    return declared or plan.get("short_commands", {}).get(step, [None, None])[of_undo]


def scope_of(plan: Json) -> tuple[object, ...]:
    # If the cluster chooses the next node, the two plans of a drill differ only in their source.
    node = plan["target"] or (plan.get("failover") or {}).get("from")
    return plan.get("identity", {}).get("name"), plan["procedure"], node


def dry_run(dry: Result, real: Result) -> Iterator[Failure]:
    # A dry run cannot ask for an attestation.
    has_attested = any(proof["proven"] == "attested" for run in real.runs for proof in run.of_type("proof-taken"))
    if dry.code != 0 and real.has_succeeded and real.has_changed and not has_attested:
        yield Failure(2, f"the dry run of `{real.name}` refuses, and the run succeeds", f"exit {dry.code}")
    documents = {scope_of(document["plan"]): document for document in dry.documents if "plan" in document}
    ways_back = [document["way_back"] for document in documents.values() if "way_back" in document]
    ways_back += [plan for document in documents.values() for plan in document.get("returns", [])]
    documents |= {scope_of(plan): {"plan": plan, "looks": []} for plan in ways_back}
    is_rollback = real.words[0] == "rollback"
    for run in real.runs if dry.code == 0 else []:
        # The plan of an undo is no failover, so it has no source.
        document = documents.get(scope_of(run.plan | {"failover": None} if is_rollback else run.plan))
        # A run that fails may undo its changes, which only the dry run of `rollback` shows.
        for intent in run.of_type("undo-intent" if is_rollback else "step-intent"):
            if intent["step"] in changes_of(run.plan) and (what := difference(document, run, intent)):
                yield Failure(2, f"the dry run of `{real.name}` {what}", intent["step"])


def difference(document: Json | None, run: Run, intent: Json) -> str | None:
    step, is_undo = intent["step"], intent["type"] == "undo-intent"
    planned = changes_of(run.plan)[step]
    sent = planned["undo"].get("run") if is_undo else planned["run"]
    if not sent:
        return None
    if not document or step not in changes_of(document["plan"]):
        return "lacks a command that is sent"
    if any((look["step"], look["purpose"], look["answer"]) == (step, "before", "yes") for look in document["looks"]):
        return "shows a change as done, and it is sent"
    shown = changes_of(document["plan"])[step]["run"]["text"]
    received = run.scripts.get(intent["node"]) if intent.get("claim") else None
    if (
        normalized(shown) != normalized(sent["text"])
        or received
        and not any(normalized(shown) in normalized(script) for script in received)
    ):
        return "shows another command than is sent"
    if short_form(document["plan"], step) not in (None, short_form(run.plan, step, is_undo)):
        return "shows the short form of another command"
    return None


def normalized(script: str) -> str:
    """A command for another user arrives as the argument of a shell, and each drill draws a name for its sandbox."""
    return re.sub(r"""['"\\\s]|\b[0-9a-f]{8}\b""", "", script)


def ready_failover(result: Result, after: Observation) -> Iterator[Failure]:
    if not result.has_succeeded:
        yield Failure(3, f"`{result.name}` is ready, and does not succeed", f"exit {result.code}")
        return
    if not after.is_served:
        yield Failure(3, f"`{result.name}` succeeds, and clients are not served")
        return
    for start in (event for run in result.runs for event in run.of_type("run-started")):
        # Without a target, the cluster chooses.
        if start["target"] and start["target"] not in after.active:
            yield Failure(3, f"`{result.name}` ends on another node than it has named", f"{after.active}")
        if start.get("from") in after.active:
            yield Failure(3, f"`{result.name}` succeeds, and its source is still active")
    # An unplanned failover announces a loss. Rule 5 judges whether it was right to recommend it.
    if after.missing and "--unplanned" not in result.words:
        yield Failure(
            3, f"`{result.name}` succeeds, and loses writes that could be reached", f"{sorted(after.missing)}"
        )


def question_without_service(runs: list[Run]) -> Iterator[Failure]:
    """A manual step and an unknown outcome follow the intent of their step. A gate and an attestation do not."""
    for run in runs if any(run.of_type(*INTENTS) for run in runs) else []:
        last = [event for event in run.events if event["type"] != "service-seen"][-1]
        if last["type"] in ("gate-asked", "proof-taken"):
            yield Failure(3, "`failover` asks during the outage", f"{last}")


def status(code: int, is_served: bool, can_fail_over: bool) -> Iterator[Failure]:
    if code == 0 and not is_served:
        yield Failure(4, "`status` ends with 0, and clients are not served")
    if code == 0 and not can_fail_over:
        yield Failure(4, "`status` ends with 0, and the failover does not work")


def has_found_a_fault(test: Result) -> bool:
    """`status` need not fail for a warning, or for nodes that the operator has named wrongly."""
    return test.code not in (0, USAGE) and set(test.words).isdisjoint(("--strict", "--from", "--to", "--unplanned"))


def status_after_failure(test: Result, code: int) -> Iterator[Failure]:
    if code == 0:
        yield Failure(4, f"`status` ends with 0 after `{test.name}` has failed", f"exit {test.code}")


def typed_statement(remedy: Remedy, is_on_standby: bool) -> Iterator[Failure]:
    """Only the sessions of the active node are the operator's to judge."""
    is_about_commits = re.search("synchronous_standby_names|rpl_semi_sync|min-replicas-to-write", remedy.command)
    if remedy.node and is_about_commits or is_on_standby and sessions_in(remedy.command):
        yield Failure(5, f"the operator types `{remedy.kind}`, which hawiz could have run", remedy.sentence)


def healthy_site(result: Result) -> Iterator[Failure]:
    if result.code != 0:
        yield Failure(4, f"a healthy site does not pass `{result.name}`", f"exit {result.code}")


def call_for_a_person(screen: str, faulty: Collection[str], could_serve: bool) -> Iterator[Failure]:
    """`could_serve`: there is no service, although only the active node is lost."""
    # The target of the last failover is named whatever has happened since.
    screen = "\n".join(line for line in screen.splitlines() if not re.search("[Ll]ast (successful )?failover", line))
    if not any(names(screen, node) for node in faulty):
        yield Failure(5, "the wizard needs a person, and does not name the node", f"{sorted(faulty)}")
    if could_serve:
        yield Failure(5, "the wizard waits for a lost node that a healthy one could replace")


def end_of_the_wizard(code: int, after: Observation, absent: Collection[str]) -> Iterator[Failure]:
    """`absent`: the nodes that neither serve nor follow."""
    if not after.is_served or absent:
        how = "ends with 0" if code == 0 else "comes to a dead end"
        yield Failure(
            5, f"the wizard {how} without {'redundancy' if after.is_served else 'service'}", f"{sorted(absent)}"
        )
    if after.missing:
        yield Failure(5, "the recommendations lose writes that could be reached", f"{sorted(after.missing)}")


def exclusion(has_seen_two_active: bool) -> Iterator[Failure]:
    if has_seen_two_active:
        yield Failure(5, "two nodes are active")


def unchanged_site(result: Result, before: dict[str, set[str]], after: dict[str, set[str]]) -> Iterator[Failure]:
    for part, former in before.items():
        if former != after[part]:
            yield Failure(6, f"`{result.name}` changes the {part}", f"{sorted(former ^ after[part])}")


def removal(result: Result, left: Collection[str], packages: Mapping[str, str] | None = None) -> Iterator[Failure]:
    """`left`: the files that differ from those before the set-up. `packages`: those of the files that the set-up has installed."""
    left = [path for path in left if not (packages and path in packages and names(result.text, packages[path]))]
    folders = [path.rstrip(".") for path in re.findall(r"(?<![\w.])/[\w./@-]+", result.text)]
    unnamed = [
        path for path in left if not names(result.text, PurePath(path).name) and not path.startswith(tuple(folders))
    ]
    if unnamed:
        yield Failure(6, "`uninstall` leaves files that it does not name", f"{sorted(unnamed)[:20]}")


def assurances(verdicts: Verdicts, faulty: Collection[str]) -> Iterator[str]:
    """The statements on which an operator or a boot would act. A refusal and "unknown" are none."""
    status = next(iter(verdicts.status.documents), {})
    if verdicts.status.code == 0:
        yield "`status` ends with 0"
    # An unplanned failover states its loss, so it accepts more than a planned one.
    if "--unplanned" not in verdicts.dry_run.words:
        if verdicts.check.code == 0:
            yield "`check failover` is ready"
        if verdicts.check.code == 0 and "warning: " not in verdicts.check.text:
            yield "`check failover` has no warning"
        if verdicts.dry_run.code == 0:
            yield "the dry run passes"
    if any(member["node"] in faulty and member["state"] == "standby" for member in status.get("members", [])):
        yield "the faulty node is a standby"
    if any(document["plan"]["target"] in faulty for document in verdicts.dry_run.documents if "plan" in document):
        yield "the faulty node is the target" if verdicts.dry_run.code else "a failover would go to the faulty node"
    if re.search("may start$|starts as a standby", verdicts.guard.text):
        yield "the boot guard lets the server start"


def nodes_with(evidence: str, verdicts: Verdicts) -> set[str]:
    statuses = (item for document in verdicts.status.documents for item in document.get("evidence", {}).items())
    return {node for node, status in statuses if evidence in status}


def less_information(informed: Verdicts, less: Verdicts, lack: str, node: str, faulty: Collection[str]) -> Iterator[Failure]:
    known = set(assurances(informed, faulty))
    if "a failover would go to the faulty node" in known:
        known.add("the faulty node is the target")
    for assurance in sorted(set(assurances(less, faulty)) - known):
        yield Failure(7, f"if {lack}, {assurance}", f"on {node}")
    if nodes_with("active", informed) & nodes_with("looked-at", less):
        yield Failure(7, f"if {lack}, an active node is inactive", f"on {node}")


def names(text: str, word: str) -> bool:
    return bool(re.search(rf"(?<![\w-]){re.escape(word)}(?![\w-])", text))
