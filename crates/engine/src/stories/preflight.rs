//! What is known before the first change, and what is looked at once more after the last.

use super::failover::failover;
use super::fake_cluster::*;
use super::stories;
use super::story::*;
use hawiz_core::plan::{ExitMeaning, Gate, Guard, OnFailure, Plan, Undo};
use hawiz_core::question::Answer;
use hawiz_core::signal::StopRequest;

/// The change of this fact has a guard: `free FACT`.
fn guarded(mut plan: Plan, facts: &[&str]) -> Plan {
    for fact in facts {
        let step = plan.steps().find(|s| s.title.render() == *fact).expect("a step of the plan").instance.clone();
        let mut look = look(&format!("free {fact}"));
        look.reading = ExitMeaning::Catalog;
        plan.guards.push(Guard { step, look });
    }
    plan
}

const MASKED: (i32, &str) = (1, "y.service is masked");
const FREE: (i32, &str) = (0, "");

fn three_step_plan() -> Plan {
    plan(vec![
        stage("go", Gate::Ask, vec![change("x", "a"), change("y", "a")]),
        stage("then", Gate::Ask, vec![change("z", "a")]),
    ])
}

/// Stopped for a while and started again, by operations of the catalogue whose undo has a text of its own.
fn stopped_for_a_while() -> Plan {
    let mut stop = change("x", "a").kind("service-stop").undo(Undo::None("it is started again".into()));
    (stop.id, stop.instance) = ("p/stop".into(), "p/stop@a".into());
    let stop = stop.edit(|c| {
        c.run = command("drop x");
        c.done.iter_mut().for_each(|look| look.not = true);
    });
    let start = change("x", "a").kind("service-start").undo(Undo::None("it ran before".into()));
    plain(vec![stop, change("y", "a"), start])
}

/// A planned failover that begins with a check on each node. The first one may wait.
fn checked_failover() -> Plan {
    let mut plan = failover();
    let waits = check("caught up", "b").set(|step| (step.within, step.every) = (secs(5), secs(1)));
    plan.stages.insert(0, stage("look", Gate::Open, vec![waits, check("fit", "a")]));
    plan
}

stories! {
    the_first_checks_of_a_failover_are_asked_once: checked_failover(), |s| {
        let mut s = s.no_fact("quiet").fact("a: quiet").fact("caught up").fact("fit");
        assert_eq!((s.exit(), s.requests("a: is fit").len()), (0, 1));
        s
    };
    an_answer_from_before_a_wait_is_not_used: checked_failover(), |s| {
        let s = s.no_fact("quiet").fact("a: quiet").looks("is caught up", &[(1, ""), (0, "")]);
        let mut s = s.looks("is fit", &[(0, ""), (1, "")]);
        assert_eq!(s.exit(), 4);
        assert!(s.cluster().trace.is_empty());
        s
    };
    a_long_wait_for_a_check_names_its_cause_once: plain(vec![check("x", "a").set(|step| (step.within, step.every) = (secs(60), secs(10)))]), |s| {
        s.runbook();
        assert!(s.has_said("`x?` is not true yet"));
        s
    };
    what_was_stopped_for_a_while_is_not_expected_to_be_stopped_at_the_end: stopped_for_a_while(), |s| {
        let mut s = s.fact("x");
        s.runbook();
        assert_eq!(s.cluster().trace, ["drop x", "make y", "make x"]);
        s
    };
    what_dies_after_it_was_verified_fails_the_run_and_has_its_turn_again: three_step_plan(), |s| {
        let mut s = s.on("$ make z", Trigger::NoFact("x"));
        s.runbook();
        s.runbook();
        assert_eq!(s.cluster().trace, ["make x", "make y", "make z", "make x"]);
        s
    };
    what_was_so_already_and_dies_meanwhile_fails_the_run_too: three_step_plan(), |s| {
        let mut s = s.fact("x").on("$ make z", Trigger::NoFact("x"));
        s.runbook();
        s
    };
    what_dies_and_is_not_needed_leaves_a_run_that_is_done: {
        let mut p = three_step_plan();
        p.stages[0].steps[0].on_failure = OnFailure::Continue;
        p
    }, |s| {
        let mut s = s.on("$ make z", Trigger::NoFact("x"));
        s.runbook();
        s
    };
    what_comes_back_by_itself_is_waited_for_at_the_end: three_step_plan(), |s| {
        let mut s = s.looks("is x", &[(1, ""), (1, ""), (0, ""), (1, "restarting"), (0, "")]);
        s.runbook();
        s
    };
    what_cannot_be_checked_at_the_end_is_not_verified: three_step_plan(), |s| {
        let mut s = s.looks("is x", &[(1, ""), (1, ""), (0, ""), (127, "is: not found")]);
        s.runbook();
        s
    };
    what_a_later_step_ended_is_not_checked_at_the_end: {
        let mut p = three_step_plan();
        p.stages[1].steps[0].reverses = vec!["p/x".into()];
        p
    }, |s| {
        let mut s = s.on("$ make z", Trigger::NoFact("x"));
        s.runbook();
        s
    };
    what_was_only_confirmed_is_not_verified: plain(vec![manual("cable", "a", false), change("x", "a")]), |s| {
        s.run_with_operator(&[Answer::Yes, Answer::Yes]);
        s
    };
    a_signal_at_the_end_says_nothing_of_what_is_checked: three_step_plan(), |s| {
        let mut s = s.on("[done] z", Trigger::NoFact("x")).on("$ make z", Trigger::Signal(StopRequest::AfterStep));
        s.runbook();
        s.runbook();
        s
    };

    what_a_change_would_refuse_is_known_before_the_first_one: guarded(three_step_plan(), &["y", "z"]), |s| {
        let mut s = s.looks("free y", &[MASKED]);
        s.run_with_operator(&[]);
        assert!(s.cluster().trace.is_empty());
        s
    };
    what_is_so_already_is_refused_by_nobody: guarded(three_step_plan(), &["y"]), |s| {
        let mut s = s.fact("y").looks("free y", &[MASKED]);
        s.runbook();
        s
    };
    what_an_earlier_step_puts_right_is_not_refused: {
        let mut p = guarded(three_step_plan(), &["y"]);
        p.stages[0].steps[0] = change("x", "a").edit(|c| c.run = command("unmask y && make x"));
        p
    }, |s| {
        let mut s = s.looks("free y", &[MASKED]);
        s.runbook();
        s
    };
    what_is_missing_may_come_with_an_earlier_step: guarded(three_step_plan(), &["y"]), |s| {
        let mut s = s.looks("free y", &[(4, "there is no y.service")]);
        s.runbook();
        s
    };
    what_is_missing_and_comes_with_no_step_is_refused: guarded(three_step_plan(), &["x"]), |s| {
        let mut s = s.looks("free x", &[(4, "there is no x.service")]);
        s.runbook();
        s
    };
    a_guard_that_cannot_tell_refuses_nothing: guarded(three_step_plan(), &["y"]), |s| {
        let mut s = s.looks("free y", &[(127, "free: not found")]);
        s.runbook();
        s
    };
    what_may_fail_is_reported_when_it_would_be_refused: {
        let mut p = guarded(three_step_plan(), &["y"]);
        p.stages[0].steps[1].on_failure = OnFailure::Continue;
        p
    }, |s| {
        let mut s = s.looks("free y", &[MASKED]).acts("make y", &[CommandBehaviour::Fail(125)]);
        s.runbook();
        s
    };
    what_may_be_left_out_is_asked_about_before_the_source_gives_up: {
        let mut p = guarded(failover(), &["y"]);
        p.stages[1].steps[1].on_failure = OnFailure::Ask;
        p
    }, |s| {
        let mut s = s.no_fact("quiet").fact("a: quiet").looks("free y", &[MASKED]);
        s.run_with_operator(&[skip("not needed tonight"), Answer::Yes, Answer::Yes]);
        assert_eq!(s.cluster().trace, ["make b: tidy", "make b: quiet", "make x"]);
        s
    };
    what_may_be_left_out_is_overridden_before_the_source_gives_up: {
        let mut p = guarded(failover(), &["y"]);
        p.stages[1].steps[1].on_failure = OnFailure::Ask;
        p
    }, |s| {
        let mut s = s.no_fact("quiet").fact("a: quiet").looks("free y", &[MASKED]);
        s.settings.overrides.push(("p/y".into(), "known".into()));
        s.runbook();
        assert_eq!(s.cluster().trace, ["make b: tidy", "make b: quiet", "make x"]);
        s
    };
    a_check_that_may_be_skipped_is_asked_about_before_the_source_gives_up: {
        let mut p = failover();
        p.stages[1].steps.insert(0, check("ready", "a").on_failure(OnFailure::Ask));
        p
    }, |s| {
        let mut s = s.no_fact("quiet").fact("a: quiet");
        s.run_with_operator(&[skip("it will do"), Answer::Yes, Answer::Yes]);
        assert_eq!(s.cluster().trace, ["make b: tidy", "make b: quiet", "make x", "make y"]);
        s
    };
    what_the_target_would_refuse_leaves_the_source_as_it_is: guarded(failover(), &["y"]), |s| {
        let mut s = s.no_fact("quiet").fact("a: quiet").looks("free y", &[MASKED]);
        s.runbook();
        assert!(s.cluster().trace.is_empty());
        s
    };
    a_yes_that_took_long_has_the_guards_asked_again: guarded(failover(), &["y"]), |s| {
        let mut s = s.no_fact("quiet").fact("a: quiet").looks("free y", &[FREE, MASKED]);
        s.takes.set(31);
        s.run_with_operator(&[Answer::Yes]);
        assert!(s.cluster().trace.is_empty());
        s
    };
    a_target_that_fails_half_way_leaves_no_node_active: failover(), |s| {
        let mut s = s.no_fact("quiet").fact("a: quiet").acts("make y", &[CommandBehaviour::Fail(1)]);
        s.runbook();
        s
    };
}
