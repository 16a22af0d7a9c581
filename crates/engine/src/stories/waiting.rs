//! hawiz does not wait for a dead unit, nor for what a later step starts. A run that has left nothing needs no rollback.

use super::failover::{failover, proof};
use super::fake_cluster::*;
use super::story::*;
use hawiz_core::catalog::RESOLVES;
use hawiz_core::plan::{Gate, Plan, Step, Undo};
use hawiz_core::question::Answer;

const DEAD: (i32, &str) = (5, "unit is failed: no licence");
/// The fake's exit code of a look that meets its deadline.
const HANGS: (i32, &str) = (-1, "");

/// Its check is `is unit` before the change, and `is unityes` if the engine says that the unit was started.
fn start(function: &str) -> Step {
    let mut done = look("catalog is unit$_ran");
    done.command.functions = [function.into()].into();
    change("unit", "a").kind("service-start").edit(|change| change.done = Some(done))
}

fn port() -> Step {
    check("port", "a").set(|step| step.within = secs(300))
}

#[test]
fn a_unit_that_was_running_and_dies_ends_the_wait_for_its_port() {
    for function in [RESOLVES.to_string(), format!("shop:{RESOLVES}")] {
        let story = Story::new(plain(vec![start(&function), port()]));
        let mut s = story.looks("is unit$_ran", &[(0, "")]).looks("is unityes", &[DEAD]);
        assert_eq!(s.exit(), 4);
        assert!(s.has_said("no licence"), "{function}");
        assert_eq!(s.requests("a: is unityes").len(), 1);
    }
}

#[test]
fn a_unit_that_dies_ends_the_verification_of_a_change() {
    let waits = |step: Step| step.verify("is port").set(|step| step.within = secs(300));
    for steps in [vec![waits(start(RESOLVES))], vec![start(RESOLVES), waits(change("route", "a"))]] {
        let mut s = Story::new(plain(steps)).looks("is unityes", &[(0, ""), DEAD]);
        assert_eq!(s.exit(), 6);
        assert!(s.has_said("a unit has failed on a: unit is failed: no licence"));
    }
}

#[test]
fn a_unit_that_the_run_has_stopped_ends_no_wait() {
    let stop = change("stopped", "a").set(|step| step.reverses.push("p/unit".into()));
    let story = Story::new(plain(vec![start(RESOLVES), stop, port()])).looks("is unit$_ran", &[(0, "")]);
    let mut s = story.looks("is unityes", &[DEAD]).looks("is port", &[[(1, ""); 40].as_slice(), &[(0, "")]].concat());
    assert_eq!(s.exit(), 0);
}

/// `tables` and `files` can be checked only while the node has `x`.
fn with_checks_that_need_x(gate: Gate) -> Story {
    let mut plan = *failover().failover.and_then(|it| it.instead).expect("it has an unplanned plan");
    plan.stages.push(stage("adjust", gate, vec![change("tables", "a"), change("files", "a")]));
    let story = Story::new(plan).no_fact("quiet").fact("a: quiet").looks("is tables", &[HANGS]);
    story.fact("files").on("$ make x", Trigger::Exits("is tables", 0))
}

#[test]
fn a_preview_that_hangs_is_cut_short_and_the_others_are_left_out() {
    let mut s = with_checks_that_need_x(Gate::Ask);
    let result = s.run_with_operator(&[Answer::Yes, Answer::Yes, Answer::Yes]).expect("the power is not cut");
    assert_eq!(result.exit.code(), 0);
    assert!(s.has_said("did not end within 3s") && !s.has_said("did not end within 30s"));
    let requests = s.requests("a: ");
    let before_x = Vec::from_iter(requests.iter().take_while(|request| *request != "a: make x"));
    assert_eq!(
        before_x.iter().filter(|request| ["a: is tables", "a: is files"].contains(&request.as_str())).count(),
        1
    );
}

#[test]
fn a_preview_that_hangs_brings_no_question_to_an_unattended_run() {
    let mut s = with_checks_that_need_x(Gate::Type("a".into()));
    s.plan.stages[0].gate = Gate::Ask;
    assert_eq!(s.exit(), 0);
}

#[test]
fn the_check_of_the_first_change_keeps_its_deadline() {
    let mut s = Story::new(exclusive(plain(vec![change("x", "a")]))).looks("is x", &[HANGS]);
    s.exit();
    assert!(s.has_said("did not end within 30s") && !s.has_said("did not end within 3s"));
}

fn activation(steps: Vec<Step>) -> Plan {
    Plan { undone: Some(proof("a")), ..exclusive(plain(steps)) }
}

#[test]
fn a_start_that_has_failed_without_effect_needs_no_rollback_and_can_be_resumed() {
    let mut s = Story::new(activation(vec![change("x", "a")])).acts("make x", &[CommandBehaviour::Fail(1)]);
    assert_eq!(s.exit(), 6);
    assert!(s.history().has_left_nothing && s.history().resumable() && !s.has_said("hawiz rollback"));
    assert_eq!(s.exit(), 0);
    assert!(!s.history().has_left_nothing);
}

#[test]
fn a_failed_run_needs_its_rollback_unless_it_is_seen_to_have_left_nothing() {
    let (x, fails) = (|| change("x", "a"), CommandBehaviour::Fail(1));
    let story = |steps, act: &CommandBehaviour| Story::new(activation(steps)).acts("make x", std::slice::from_ref(act));
    let stories = [
        ("an earlier change", story(vec![change("w", "a"), x()], &fails)),
        ("it took effect", story(vec![x()], &CommandBehaviour::Half(1))),
        ("it was killed", story(vec![x()], &CommandBehaviour::Fail(137))),
        ("no check", story(vec![change_without_check("x", "a")], &fails)),
        ("no undo", story(vec![x().undo(Undo::None("it stays".into()))], &fails)),
        ("the check fails", story(vec![x()], &fails).on("$ make x", Trigger::Exits("is x", 126))),
        ("the node is active", story(vec![x()], &fails).on("$ make x", Trigger::Exits("a: is quiet", 1))),
    ];
    for (name, mut s) in stories {
        assert_eq!((s.exit(), s.history().has_left_nothing), (6, false), "{name}");
    }
}
