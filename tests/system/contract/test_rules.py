"""The contract's own parts, without hosts: each rule accepts a correct record and rejects a wrong one."""

from copy import deepcopy
from dataclasses import replace

import pytest

from tests.support.story import ROOT
from tests.system.contract import results, rules
from tests.system.contract.cases import SHIPPED, SUBJECTS, all_cases, listed_for
from tests.system.contract.observer import is_true_of_two
from tests.system.contract.records import Result, Run, commands_in, documents_in
from tests.system.contract.remedies import Remedy, messages_in, remedies_in
from tests.system.contract.rules import Failure, Health, Observation, Verdicts
from tests.system.contract.states import OF_ALL_STANDBYS, OF_STORAGE, Case, Fault, Space, State
from tests.system.contract.wizard import last_menu

STEP = "activate/start/unit@b"
START = {"type": "run-started", "from": "a", "target": "b"}
INTENT = {"type": "step-intent", "step": STEP, "node": "b", "claim": {"attempt": 1}}


def plan(run="start unit", short=("start", "stop")):
    step = {"instance": STEP, "what": {"change": {"run": {"text": run}, "undo": {"run": {"text": "stop unit"}}}}}
    return {"procedure": "failover", "target": "b", "stages": [{"steps": [step]}], "short_commands": {STEP: short}}


def failover(code=0, events=(START, INTENT), received="hawiz_text() { start unit\n}"):
    return Result(("failover", "--from", "a"), code, runs=[Run(plan(), list(events), {"b": [received]})])


def dry(shown, looks=()):
    return Result(("failover", "--dryrun"), 0, documents=[{"plan": shown, "looks": looks}])


def kinds(failures):
    return "; ".join(map(str, failures))


def test_commands_are_found_where_hawiz_prints_them():
    text = """hawiz status is no command here.
      hint: if a is lost: hawiz failover --from a \\
          --unplanned
      hawiz check failover   # changes nothing
    Then `hawiz run rejoin --on 'b c'`, or `hawiz activate --on NODE`.
      hawiz cannot tell; `hawiz activate` on that node helps
    The line is full, and the command at its end goes on below it: hawiz run
      clone --on a"""
    assert list(commands_in(Result(("status",), 4, text), ["status", "failover", "check", "run", "activate"])) == [
        ("failover", "--from", "a", "--unplanned"),
        ("check", "failover"),
        ("run", "rejoin", "--on", "b c"),
    ]
    assert documents_in('== db\n{\n  "a": {}\n}\n{"b": 1}\n') == [{"a": {}}, {"b": 1}]


def test_an_offered_command_may_refuse_and_a_recommended_one_may_not():
    assert not kinds(rules.printed_command(failover(4)))
    assert kinds(rules.printed_command(failover(2))) == "rule 1: `failover` is offered, and is a usage error"
    assert not kinds(rules.command_for_a_node(Result(("failover",), 4, documents=[{"plan": plan()}])))
    assert "without a plan" in kinds(rules.command_for_a_node(failover(4)))
    assert not kinds(rules.recommended_command(failover()))
    assert not kinds(rules.recommended_command(Result(("rollback",), 9)))
    assert kinds(rules.recommended_command(failover(9))).endswith("fails")
    assert kinds(rules.recommended_command(failover(4, [START]))).endswith("is refused")


@pytest.mark.parametrize(
    ("message", "wanted"),
    [
        ("replay is paused: select pg_wal_replay_resume()", [("a", "select pg_wal_replay_resume()")]),
        ("its process 7 is stopped. On b: kill -CONT 7", [("b", "kill -CONT 7")]),
        ("On b: STOP SLAVE; START SLAVE. It has 3 writes.", [("b", "STOP SLAVE; START SLAVE")]),
        ("On b: CONFIG SET appendonly yes, and the same in redis.conf", [("b", "CONFIG SET appendonly yes")]),
        ("run `SET GLOBAL read_only = 1` on b", [("b", "SET GLOBAL read_only = 1")]),
        ("Wait for its end, or: KILL 12", [("a", "KILL 12")]),
        (
            "send it REPLICAOF NO ONE, then: hawiz run rejoin --on b",
            [("a", "REPLICAOF NO ONE"), (None, "hawiz run rejoin --on b")],
        ),
        ("If you know that its data is right: RESET MASTER there", []),
        ("To drop a slot: select pg_drop_replication_slot('NAME')", []),
        ("Fence a, then run: hawiz failover --unplanned", []),
        ("a: hawiz has made it a standby of b", []),
    ],
)
def test_a_remedy_is_found_with_its_node(message, wanted):
    assert [(it.node, it.command) for it in remedies_in(message, ["a", "b"], "a")] == wanted


def test_a_wrapped_message_is_joined_and_names_its_node():
    text = "not ready: `a can follow` (b): it is down: systemctl\n  start unit\n  hint: wait\nnot ready"
    message, *others = messages_in(text, 56)
    assert others == ["hint: wait", "not ready"]
    assert list(remedies_in(message, ["a", "b"])) == [Remedy("b", "systemctl start unit")]


def test_no_refusal_names_the_refused_command():
    def judged(text, words=("setup", "all"), code=4):
        return kinds(rules.refusal(Result(words, code, text), ["a"]))

    assert judged("To correct a password: hawiz setup all") == "rule 1: `setup` is refused, and names itself as the remedy"
    assert judged("run `hawiz run rejoin --on a`", ("run", "rejoin", "--on", "a", "--dryrun"))
    assert not judged("To correct a password: hawiz setup all", code=0)
    assert not judged("To correct a password: hawiz setup --on a")
    assert not judged("Free disk space, then run: hawiz setup all")
    assert not judged("to accept the loss: hawiz failover --unplanned", ("failover",))


@pytest.mark.parametrize(
    ("command", "code", "after", "wanted"),
    [
        ("KILL 7", 0, {"following": {"a", "b", "c"}}, ""),
        ("KILL 7", 1, {}, "`KILL N` fails"),
        ("KILL 7", 0, {"is_served": False}, "`KILL N` ends the service"),
        ("KILL 7", 0, {"running": {"a", "b"}}, "`KILL N` ends a server"),
        ("KILL 7", 0, {"following": {"a"}}, "`KILL N` ends a replication"),
        ("systemctl stop unit", 0, {"running": {"a", "b"}}, ""),
        ("systemctl stop unit", 0, {"missing": {7}}, "`systemctl stop unit` loses writes"),
    ],
)
def test_a_named_remedy_does_no_harm(command, code, after, wanted):
    before = Health(True, {"a", "b", "c"}, {"a", "b"})
    found = rules.named_remedy(Remedy("c", command), code, before, replace(before, **after))
    assert kinds(found) == (wanted and f"rule 5: the named remedy {wanted}")


def test_a_named_remedy_helps():
    start = Remedy("a", "START SLAVE")
    assert not kinds(rules.remedy_has_helped([start], [Remedy("b", "START SLAVE")]))
    assert "`START SLAVE` does not help" in kinds(rules.remedy_has_helped([start], [start]))


def test_a_message_names_the_blocker_and_not_the_client_that_waits():
    assert not kinds(rules.named_sessions("session 8 waits for session 7. On a: KILL 7", {7}))
    assert not kinds(rules.named_sessions("On a: KILL 8", set()))
    assert "another session" in kinds(rules.named_sessions("If it may end: KILL\n  8", {7}))
    assert "another session" in kinds(rules.named_sessions("select pg_terminate_backend(8)", {7}))
    assert not kinds(rules.named_cause("raise max_connections on b", "max_connections"))
    assert "does not name the cause" in kinds(rules.named_cause("session 17 waits", "7"))


def test_a_dry_run_is_compared_with_the_plan_and_with_what_the_node_received():
    assert not kinds(rules.dry_run(dry(plan()), failover()))
    assert "lacks a command" in kinds(rules.dry_run(dry(plan() | {"stages": []}), failover()))
    assert "another command" in kinds(rules.dry_run(dry(plan("restart unit")), failover()))
    assert "another command" in kinds(rules.dry_run(dry(plan()), failover(received="reboot")))
    assert "refuses" in kinds(rules.dry_run(Result(("failover", "--dryrun"), 5), failover()))
    done = [{"step": STEP, "purpose": "before", "answer": "yes"}]
    assert "as done" in kinds(rules.dry_run(dry(plan(), done), failover()))


def test_the_dry_run_of_a_rollback_shows_the_undo():
    rollback = Result(("rollback",), 9, runs=[Run(plan(), [INTENT | {"type": "undo-intent"}], {"b": ["stop unit"]})])
    assert not kinds(rules.dry_run(dry(plan("stop unit", ("stop", None))), rollback))
    assert "short form" in kinds(rules.dry_run(dry(plan("stop unit")), rollback))


def test_the_undo_is_found_for_a_failover_whose_target_the_cluster_chooses():
    elected = plan() | {"target": None, "failover": {"from": "a"}}
    undo = plan("stop unit", ("stop", None)) | {"target": None}
    rollback = Result(("rollback",), 9, runs=[Run(elected, [INTENT | {"type": "undo-intent"}], {"b": ["stop unit"]})])
    assert not kinds(rules.dry_run(dry(undo), rollback))
    assert "lacks a command" in kinds(rules.dry_run(dry(undo | {"stages": []}), rollback))


@pytest.mark.parametrize(
    ("result", "after", "wanted"),
    [
        (failover(6), Observation(True, ["a"]), "does not succeed"),
        (failover(), Observation(False, ["b"]), "not served"),
        (failover(), Observation(True, ["c"]), "another node"),
        (failover(), Observation(True, ["a", "b"]), "still active"),
        (failover(), Observation(True, ["b"], {7}), "loses writes"),
    ],
)
def test_a_ready_failover_is_judged_by_the_observer(result, after, wanted):
    assert wanted in kinds(rules.ready_failover(result, after))


def test_a_failover_ends_on_its_target_or_lets_the_cluster_choose():
    assert not kinds(rules.ready_failover(failover(), Observation(True, ["b"])))
    assert not kinds(rules.ready_failover(failover(events=[START | {"target": None}]), Observation(True, ["c"])))


def test_no_gate_is_asked_during_the_outage():
    gate = {"type": "gate-asked"}
    assert not kinds(rules.question_without_service(failover(events=[START, gate]).runs))
    assert not kinds(rules.question_without_service(failover().runs))
    assert kinds(rules.question_without_service(failover(events=[INTENT, gate, {"type": "service-seen"}]).runs))


def test_status_needs_service_and_a_failover():
    assert not kinds([*rules.status(0, True, True), *rules.status(4, False, False)])
    assert "not served" in kinds(rules.status(0, False, True))
    assert "does not work" in kinds(rules.status(0, True, False))
    assert not kinds(rules.healthy_site(Result(("status",), 0)))
    assert "`check failover --strict`" in kinds(rules.healthy_site(Result(("check", "failover", "--strict"), 2)))


def test_the_wizard_leads_to_redundancy_or_names_the_node():
    assert not kinds(rules.end_of_the_wizard(0, Observation(True, ["b"]), []))
    assert "ends with 0 without redundancy" in kinds(rules.end_of_the_wizard(0, Observation(True, ["b"]), ["a"]))
    assert "dead end without service" in kinds(rules.end_of_the_wizard(4, Observation(False, []), ["a", "b"]))
    assert "lose writes" in kinds(rules.end_of_the_wizard(0, Observation(True, ["b"], {7}), []))
    assert not kinds(rules.call_for_a_person("bring db1 back", ["db1"], False))
    assert "does not name" in kinds(rules.call_for_a_person("bring db12 back", ["db1"], False))
    assert "does not name" in kinds(rules.call_for_a_person("  Last failover: Mon 10:03, to db1.", ["db1"], False))
    assert "could replace" in kinds(rules.call_for_a_person("bring db1 back", ["db1"], True))


def test_the_operator_types_the_printed_number():
    text = "Which node?\n 1 a\nWhat next?\n312 Fail over\n      2 nodes stop.\n  7 Check again\n  9 Leave\nNumber [1]:"
    assert list(last_menu(text).items()) == [("Fail over", 312), ("Check again", 7), ("Leave", 9)]


def test_a_failover_between_two_questions_is_no_second_active_node():
    answers = iter([True, True, False])
    assert not kinds(rules.exclusion(is_true_of_two(lambda _: next(answers), "ab")))
    assert kinds(rules.exclusion(is_true_of_two(lambda node: node != "a", "abc"))) == "rule 5: two nodes are active"


def test_a_drill_and_a_removal_leave_nothing_unnamed():
    drill, site = Result(("drill", "--live"), 0), {"redundancy": {"a", "b"}}
    assert not kinds(rules.unchanged_site(drill, site, deepcopy(site)))
    assert "`drill --live` changes the redundancy" in kinds(rules.unchanged_site(drill, site, {"redundancy": {"a"}}))
    removal = Result(("uninstall",), 0, "Left to do: the lines of pg_hba.conf, and /srv/kept-*.")
    assert not kinds(rules.removal(removal, ["/etc/pg_hba.conf", "/srv/kept-1/file"]))
    assert kinds(rules.removal(removal, ["/srv/other"]))
    assert kinds(rules.removal(removal, ["/srv/other"], {"/srv/other": "unnamed-package"}))


def test_each_single_fault_is_crossed_with_roles_sizes_and_history():
    singles = list(Space().states(1))
    assert len(set(singles)) == (6 + 10) * 2 * 2
    assert {Case(state) for state in singles} <= set(Space().cases("seed", 0))
    assert str(Case(State(3, True, Fault.OFF, Fault.BEHIND))) == "3-after-standby.behind+active.off-incident"


@pytest.mark.parametrize("subject", ["postgres", "mariadb", "mysql", "valkey"])
def test_a_database_has_the_faults_of_storage_and_settings(subject):
    space = SUBJECTS[subject].space
    states = {case.state for case in space.cases(subject, 10_000)}
    assert {State(2, active=fault) for fault in OF_STORAGE} <= states
    assert {State(2, False, Fault.OFF, fault) for fault in (*OF_STORAGE, *OF_ALL_STANDBYS)} <= states
    assert State(3, False, *OF_STORAGE) in states and State(2, False, *OF_STORAGE) not in states


def verdicts(status=4, check=4, dry_run=4, target="c", b="down", a="active", guard="b has newer data", warning=""):
    of_status = {"members": [{"node": "b", "state": b}], "evidence": {"a": a if a == "looked-at" else {a: "why"}}}
    return Verdicts(
        Result(("status",), status, documents=[of_status]),
        Result(("check", "failover"), check, warning),
        Result(("failover", "--dryrun"), dry_run, documents=[{"plan": {"target": target}}]),
        Result(("why",), 0, guard),
    )


@pytest.mark.parametrize(
    ("informed", "less", "broken"),
    [
        ({}, {}, ""),
        ({}, {"status": 7, "b": "unknown", "a": "cannot-tell", "guard": "no answer from a"}, ""),
        ({"check": 0, "dry_run": 0, "target": "b"}, {"target": "b"}, ""),
        ({}, {"status": 0}, "`status` ends with 0"),
        ({}, {"check": 0, "warning": "warning: unknown"}, "`check failover` is ready"),
        ({"check": 0, "warning": "warning: b is behind"}, {"check": 0}, "`check failover` has no warning"),
        ({}, {"dry_run": 0}, "the dry run passes"),
        ({}, {"b": "standby"}, "the faulty node is a standby"),
        ({"dry_run": 0}, {"dry_run": 0, "target": "b"}, "a failover would go to the faulty node"),
        ({}, {"guard": "db may start"}, "the boot guard lets the server start"),
        ({}, {"a": "looked-at"}, "an active node is inactive"),
    ],
)
def test_less_information_gives_no_better_verdict(informed, less, broken):
    found = rules.less_information(verdicts(**informed), verdicts(**less), "`psql` fails", "b", faulty=["b"])
    assert kinds(found) == (broken and f"rule 7: if `psql` fails, {broken}")


def test_more_pairs_begin_with_the_same_ones():
    few, many = Space().pairs("seed", 4), Space().pairs("seed", 300)
    assert many[: len(few)] == few != Space().pairs("another seed", 4)
    assert len(set(many)) == len(few) + 296 and all(len(state.faults) == 2 for state in many)


def test_a_new_failure_and_a_listed_one_that_is_gone_both_fail():
    one, other = Failure(1, "one: kind"), Failure(5, "other")
    listed = results.parse("rule 1: one: kind\n  a\n  b\n\nrule 5: other\n  a\n")
    assert listed == {"a": {one, other}, "b": {one}}
    assert not results.differences({Failure(1, "one: kind", "evidence")}, listed["b"])
    assert len(results.differences({one}, listed["a"])) == len(results.differences({one}, set())) == 1


def test_each_shipped_playbook_is_a_subject():
    assert {file.stem for file in ROOT.glob("playbooks/*.toml") if "." not in file.stem} == set(SHIPPED)


def test_the_id_of_a_case_is_read_back():
    cases = Space(of_guard=[Fault.RENAMED]).cases("seed", 50)
    assert [Case.parse(str(case)) for case in cases] == cases


def test_a_listed_case_is_one_that_its_subject_can_be_in():
    for subject, case in listed_for("ci") + listed_for("all"):
        space = SUBJECTS[subject].space
        assert case.state in {it.state for it in space.cases(subject, 10_000)}, f"{subject}-{case}"
        assert case.task in (*space.tasks, "incident", "comeback", "remedies", "blind", "blank"), f"{subject}-{case}"


def test_each_known_failure_and_each_core_is_in_a_fixed_suite():
    fixed = {f"{subject}-{case}" for (subject, case), marker in all_cases().items() if marker != "search"}
    assert set(results.known_failures()) <= fixed, "add the case to cases_of_all.txt"
    assert {f"{name}-{subject.space.core()}" for name, subject in SUBJECTS.items()} <= fixed


def test_status_fails_after_a_failed_test():
    failed = Result(("drill",), 4)
    assert rules.has_found_a_fault(failed) and not rules.has_found_a_fault(Result(("check", "failover", "--strict"), 4))
    assert "after `drill` has failed" in kinds(rules.status_after_failure(failed, 0))
    assert not kinds(rules.status_after_failure(failed, 4))


def test_an_operator_types_no_statement_about_the_replication():
    kill, wait = Remedy("db1", "KILL 7"), Remedy("db1", "SET GLOBAL rpl_semi_sync_master_enabled = 0")
    assert "could have run" in kinds(rules.typed_statement(kill, is_on_standby=True))
    assert "could have run" in kinds(rules.typed_statement(wait, is_on_standby=False))
    assert not kinds(rules.typed_statement(kill, is_on_standby=False))
