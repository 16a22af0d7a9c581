//! What the operator sees, character for character: every view of one run, the plan in every format, every question.
//!
//! `UPDATE_EXPECT=1 cargo test --test it -- ui::` writes the files in `tests/data/ui/` anew; read the difference.

pub mod fixture;
mod screen;

use fixture::*;
use hawiz::ui::plan::{PlanFormat, render, summarize};
use hawiz::ui::questions::QuestionRenderer;
use hawiz::ui::questions::menus::FailedStep;
use hawiz::ui::{Observations, QuietWriter, Style, View, json::JsonView, plain::PlainView, report, term::TermView};
use hawiz_core::records::event::Record;
use std::io::Write;
use std::sync::{Arc, Mutex};

/// Where a view writes in a test.
#[derive(Clone, Default)]
struct SharedBuffer(Arc<Mutex<Vec<u8>>>);
impl Write for SharedBuffer {
    fn write(&mut self, buf: &[u8]) -> std::io::Result<usize> {
        self.0.lock().expect("no test panics while writing").extend_from_slice(buf);
        Ok(buf.len())
    }
    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
impl SharedBuffer {
    fn text(&self) -> String {
        String::from_utf8(self.0.lock().expect("no test panics while writing").clone()).expect("views print UTF-8")
    }
}

/// Times of day are those of this machine's zone; the golden files have them in UTC.
fn in_utc(text: &str) -> String {
    let (mut out, zone) = (text.to_string(), chrono::Local);
    for at in everything().iter().filter_map(|r| hawiz::ui::parse_time(&r.utc)) {
        let here = at.with_timezone(&zone).format("%H:%M:%S").to_string();
        out = out.replace(&here, &at.format("%H:%M:%S").to_string());
    }
    out
}

#[track_caller]
fn golden(name: &str, got: &str) {
    testkit::golden(format!("ui/{name}"), &in_utc(got));
}

fn seen() -> Observations {
    let mut looks = Observations::default();
    looks_at(&mut looks, &fixture::looks());
    looks
}
fn looks_at(looks: &mut Observations, records: &[Record]) {
    records.iter().for_each(|r| looks.record(r));
    looks.now = hawiz::ui::parse_time("2018-06-24T22:13:52.559Z");
}

fn watch(view: &mut dyn View) {
    everything().iter().for_each(|r| view.event(r));
    view.finish();
}

fn text(looks: Option<&Observations>, style: Style) -> String {
    String::from_utf8(render(&plan(), looks, PlanFormat::Text, &style)).expect("text is UTF-8")
}

#[test]
fn a_terminal_that_cannot_move_shows_every_event_in_plain_lines() {
    for (name, style) in [
        ("term-80.txt", Style::plain(80, false)),
        ("term-40.txt", Style::plain(40, false)),
        ("term-80-ascii.txt", Style::plain(80, true)),
        ("term-80-verbose.txt", Style { verbose: 1, ..Style::plain(80, false) }),
        ("term-80-quiet.txt", Style { verbose: -1, ..Style::plain(80, false) }),
    ] {
        let page = SharedBuffer::default();
        watch(&mut TermView::new(QuietWriter::new(page.clone()), style));
        golden(name, &page.text());
        assert!(!page.text().contains('\u{1b}'), "{name}: a log has no control sequences");
    }
}

#[test]
fn no_line_that_can_be_broken_is_wider_than_the_screen() {
    for width in [80, 40] {
        let page = SharedBuffer::default();
        watch(&mut TermView::new(QuietWriter::new(page.clone()), Style::plain(width, true)));
        let wide: Vec<String> = page.text().lines().filter(|l| l.chars().count() > width).map(String::from).collect();
        let typed = wide.iter().filter(|l| !l.contains("hawiz settle") && !l.contains("ip addr del")).count();
        assert_eq!(typed, 0, "{wide:#?}");
    }
}

#[test]
fn the_log_says_every_event_in_one_line() {
    let log = |verbose| {
        let page = SharedBuffer::default();
        watch(&mut PlainView::new(QuietWriter::new(page.clone()), |t| t.naive_utc(), verbose));
        page.text()
    };
    let page = log(1);
    golden("plain.txt", &page);
    // One output has two lines.
    assert_eq!(page.lines().count(), everything().len() + 1);
    let without = |word: &str| page.lines().filter(|l| !l.contains(word)).map(|l| format!("{l}\n")).collect::<String>();
    assert_eq!(log(0), without(" - DEBUG - "), "only -v adds DEBUG");
    assert!(log(0).contains("s [Passed]") && !log(-1).contains("s [Passed]"), "-q omits checks that passed");
    let shape = |l: &str| {
        let mut parts = l.splitn(3, " - ");
        let time = parts.next().unwrap_or_default();
        time.len() == 23 && ["DEBUG", "INFO", "WARNING", "ERROR"].contains(&parts.next().unwrap_or_default())
    };
    assert!(page.lines().all(shape));
}

#[test]
fn every_record_is_one_json_line_that_can_be_read_back() {
    let page = SharedBuffer::default();
    watch(&mut JsonView::new(QuietWriter::new(page.clone())));
    golden("json.txt", &page.text());
    let back: Vec<Record> = page.text().lines().map(|l| serde_json::from_str(l).expect("a record")).collect();
    assert_eq!(back, everything());
    assert!(page.text().starts_with("{\"format\":1,\"seq\":1,"));
}

#[test]
fn every_kind_of_event_is_in_the_transcript() {
    let kinds: std::collections::BTreeSet<String> = everything()
        .iter()
        .map(|r| serde_json::to_value(&r.event).expect("events serialise")["type"].as_str().unwrap_or("?").to_string())
        .collect();
    assert_eq!(kinds.len(), 28, "{kinds:?}");
}

#[test]
fn a_dry_run_prints_every_check_command_and_undo() {
    let looks = seen();
    golden("dry-80.txt", &text(Some(&looks), Style::plain(80, false)));
    golden("dry-40.txt", &text(Some(&looks), Style::plain(40, false)));
    golden("dry-80-ascii.txt", &text(Some(&looks), Style::plain(80, true)));
    golden("dry-80-checks.txt", &text(Some(&looks), Style { verbose: 1, ..Style::plain(80, false) }));
    golden("dry-80-verbose.txt", &text(Some(&looks), Style { verbose: 2, ..Style::plain(80, false) }));
    golden("plan-80.txt", &text(None, Style::plain(80, false)));
    let t = summarize(&plan(), Some(&looks));
    assert_eq!((t.changes, t.passed, t.refused, t.unproven, t.ready()), (5, 5, 0, 1, false), "{t:?}");
}

#[test]
fn the_plan_can_be_ticked_off_on_paper() {
    for (name, verbose) in [("checklist.md", 0), ("plan.md", 1)] {
        let style = Style { verbose, ..Style::plain(80, false) };
        golden(name, &String::from_utf8(render(&plan(), None, PlanFormat::Md, &style)).expect("UTF-8"));
    }
}

#[test]
fn the_plan_as_json_is_the_plan() {
    let looks = seen();
    let bytes = render(&plan(), Some(&looks), PlanFormat::Json, &Style::plain(80, false));
    let value: serde_json::Value = serde_json::from_slice(&bytes).expect("JSON");
    let back: hawiz_core::plan::Plan = serde_json::from_value(value["plan"].clone()).expect("a plan");
    assert_eq!(back, plan());
    assert_eq!(value["format"], 1);
    assert_eq!(value["looks"].as_array().map(Vec::len), Some(9));
    assert_eq!(value["unreachable"]["xcatmn1"], "no answer on 10.5.106.70:22 in 10s");
}

#[test]
fn a_gate_says_what_was_seen_and_what_will_be_done_in_sixteen_lines() {
    let looks = seen();
    let plan = plan();
    let mut out = String::new();
    for width in [80, 40] {
        let drawer = QuestionRenderer { width, ascii: false };
        for stage in &plan.stages {
            let drawn = drawer.gate(&plan, ("1. ", stage), &looks);
            out.push_str(&format!("##### {} at {width}\n{}\n", stage.id, drawn.short.join("\n")));
            if width == 80 {
                assert!(drawn.short.len() <= 16, "{:#?}", drawn.short);
                out.push_str(&format!("##### v\n{}\n", drawn.view.join("\n")));
            }
        }
    }
    golden("gate.txt", &out);
}

#[test]
fn what_an_earlier_invocation_did_is_no_change_at_the_gate_of_a_resumed_run() {
    use hawiz_core::plan::LookAnswer;
    use hawiz_core::plan::LookPurpose;
    use hawiz_core::records::event::{Event, Outcome};
    let mut looks = seen();
    let (step, title) = ("activate/address/add@xcatmn2", "Add 10.5.106.7/8 to eth0");
    let plan = plan();
    let stage = plan.stages.iter().find(|s| s.id == "activate/address").expect("the stage is there");
    let drawn = |looks: &Observations| {
        QuestionRenderer { width: 80, ascii: false }.gate(&plan, ("1. ", stage), looks).short.join("\n")
    };
    assert!(drawn(&looks).contains("ip addr add"), "{}", drawn(&looks));
    let done = Event::StepFinished {
        step: step.into(),
        title: title.into(),
        node: "xcatmn2".into(),
        outcome: Outcome::Done,
        attempts: 1,
        code: Some(0),
        tail: String::new(),
        took_ms: 1,
        show: false,
    };
    records(vec![done]).iter().for_each(|r| looks.record(r));
    assert!(!drawn(&looks).contains("ip addr add"), "{}", drawn(&looks));
    // It is no longer so: its turn comes again.
    let gone = Event::Looked(looked(step, title, LookPurpose::After, LookAnswer::No, ""));
    records(vec![gone]).iter().for_each(|r| looks.record(r));
    assert!(drawn(&looks).contains("ip addr add"), "{}", drawn(&looks));
}

#[test]
fn a_gate_of_very_many_changes_still_shows_the_point_of_no_return() {
    let mut steps: Vec<_> = (0..100)
        .map(|i| {
            let title = format!("Start unit{i}");
            step("xcatmn2", "p/s/u", Some(("unit", &format!("u{i}"))), &title, change("is", "start", undo("stop")))
        })
        .collect();
    steps.push(step(
        "xcatmn2",
        "p/s/x",
        None,
        "Wipe",
        change("gone", "wipe", hawiz_core::plan::Undo::NoReturn("the data is gone".into())),
    ));
    let plan = bare(vec![stage("p/s", "Many", None, hawiz_core::plan::Gate::Type("xcatmn2".into()), steps)]);
    let drawn = QuestionRenderer { width: 80, ascii: true }.gate(&plan, ("1. ", &plan.stages[0]), &seen());
    assert_eq!(drawn.short.iter().filter(|line| line.starts_with("  -> ")).count(), 101, "{:#?}", drawn.short);
    assert_eq!(drawn.short.last().unwrap(), "  POINT OF NO RETURN: Wipe: the data is gone");
    assert!(drawn.short.iter().any(|l| l.contains("101 changes, 100 can be undone")));
}

/// What is known after the condition of a step or a stage was checked.
fn with_condition(of: &str, answer: Option<hawiz_core::plan::LookAnswer>) -> Observations {
    use hawiz_core::{plan::LookPurpose, records::event::Event};
    let mut looks = Observations::default();
    let event = answer.map(|answer| Event::Looked(looked(of, "", LookPurpose::When, answer, "")));
    looks_at(&mut looks, &records(Vec::from_iter(event)));
    looks
}

#[test]
fn a_gate_promises_a_change_with_a_condition_only_if_that_is_true() {
    use hawiz_core::plan::{Gate, LookAnswer};
    let mut rename = step("xcatmn2", "p/s/x", None, "Restore the name", change("is", "rename", undo("back")));
    rename.when = Some(look("differs"));
    let plan = bare(vec![stage("p/s", "Names", None, Gate::Ask, vec![rename])]);
    let drawn = |answer| {
        let looks = with_condition("p/s/x@xcatmn2", answer);
        QuestionRenderer { width: 80, ascii: true }.gate(&plan, ("1. ", &plan.stages[0]), &looks).short.join("\n")
    };
    assert!(drawn(None).contains("Restore the name, if needed"), "{}", drawn(None));
    assert!(drawn(None).contains("At most 1 change, can be undone"), "{}", drawn(None));
    let certain = drawn(Some(LookAnswer::Yes));
    assert!(!certain.contains("At most"), "{certain}");
    assert!(certain.contains("Restore the name") && !certain.contains("if needed"), "{certain}");
}

#[test]
fn a_live_drill_announces_only_the_questions_that_it_will_ask() {
    use hawiz_core::plan::{Gate, LookAnswer, drill::Drill};
    for (has_condition, answer, expected) in [
        (false, None, "`Confirm` is asked both times."),
        (true, None, "`Confirm` may be asked each time."),
        (true, Some(LookAnswer::Yes), "`Confirm` may be asked each time."),
        (true, Some(LookAnswer::No), "This answer covers both failovers."),
    ] {
        let mut plan = bare(vec![stage("p/s", "Confirm", None, Gate::Ask, Vec::new())]);
        plan.drill = Some(Drill::There);
        plan.stages[0].when = has_condition.then(|| look("is_down"));
        let drawn =
            QuestionRenderer { width: 200, ascii: true }.failover(&plan, 0, &with_condition("p/s", answer), &[]);
        assert!(drawn.short[0].contains(expected), "{:#?}", drawn.short);
    }
}

#[test]
fn a_live_drill_names_a_certain_question_after_a_conditional_one() {
    use hawiz_core::plan::{Gate, drill::Drill};
    let question = |id, title| stage(id, title, None, Gate::Ask, Vec::new());
    let mut plan = bare(vec![question("p/s", "Perhaps"), question("p/t", "Confirm")]);
    plan.drill = Some(Drill::There);
    plan.stages[0].when = Some(look("is_down"));
    let drawn = QuestionRenderer { width: 200, ascii: true }.failover(&plan, 0, &Observations::default(), &[]);
    assert!(drawn.short[0].contains("`Confirm` is asked both times."), "{:#?}", drawn.short);
}

#[test]
fn questions_say_what_happened_and_what_stands() {
    let plan = plan();
    let looks = seen();
    let mut out = String::new();
    for width in [80, 40] {
        let d = QuestionRenderer { width, ascii: false };
        let start = &plan.stages[2].steps[0];
        let before: Vec<_> = plan.steps().filter(|s| s.is_change() && s.instance != start.instance).take(2).collect();
        let failed = FailedStep {
            step: start,
            node: "xcatmn2",
            attempt: 3,
            code: Some(1),
            why: "exit 1",
            told: false,
            output: "one\ntwo\nthree\nfour\nfive\nJob for \u{1b}[31mxcatd.service failed because the control process exited with error code",
            changed: &before,
            looks: Some(&looks),
        };
        let mut put =
            |name: &str, lines: Vec<String>| out.push_str(&format!("##### {name} at {width}\n{}\n", lines.join("\n")));
        put("failure", d.failure(&plan, &failed));
        put(
            "failure, tried",
            d.failure(&plan, &FailedStep { changed: &[&before[..], &[start]].concat(), told: true, ..failed }),
        );
        put("failure, only tried", d.failure(&plan, &FailedStep { changed: &[start], told: true, ..failed }));
        put(
            "failure, nothing changed",
            d.failure(&plan, &FailedStep { changed: &[], code: None, output: "", ..failed }),
        );
        let mut all: Vec<String> = plan.steps().filter(|s| s.is_change()).map(|s| s.instance.clone()).collect();
        all.reverse();
        put("failure, told", d.failure(&plan, &FailedStep { told: true, ..failed }));
        put("undo", d.undo(&plan, &all, None, None));
        put("undo that makes a node active", d.undo(&plan, &all[..1], Some(&looks), Some("xcatmn2")));
        let mut console = start.clone();
        if let hawiz_core::plan::StepKind::Change(c) = &mut console.what {
            c.tty = true;
        }
        put("lend", d.passthrough(&plan, &console, "xcatmn2", &looks));
        put("manual, for want of a terminal", d.manual(&plan, &console, Some(&looks)));
        put("attest", d.attest(&plan, "xcatmn1", &looks));
        let by_hand = &plan.stages[3].steps[0];
        put("manual", d.manual(&plan, by_hand, Some(&looks)));
        put("manual, taken back", d.undo_by_hand(&plan, by_hand, Some(&looks)));
        put("a change, taken back by hand", {
            let mut by_hand = start.clone();
            if let hawiz_core::plan::StepKind::Change(c) = &mut by_hand.what {
                c.undo =
                    hawiz_core::plan::Undo::Manual(hawiz_core::shell::Word(vec![hawiz_core::shell::WordPart::Text(
                        "Pull the plug of xcatmn2.".into(),
                    )]));
            }
            d.undo_by_hand(&plan, &by_hand, Some(&looks))
        });
        put("overdue", d.overdue(&plan, start, "xcatmn2", secs(300), "still\nrunning\n", &looks));
        put("unknown", d.unknown(&plan, start, "xcatmn2", "the node was rebooted in between", Some(&looks)));
    }
    golden("questions.txt", &out);
}

#[test]
fn a_run_can_be_read_again_later() {
    let records = everything();
    golden("show-80.txt", &report::transcript(&records, Default::default(), &Style::plain(80, false)));
    let broken_off = report::transcript(&records[..20], Default::default(), &Style::plain(80, false));
    assert!(broken_off.ends_with("This run has no end: it is still running, or hawiz was killed.\n"));
}

#[test]
fn a_closed_pipe_stops_nothing() {
    struct ClosedPipe(Arc<Mutex<u32>>);
    impl Write for ClosedPipe {
        fn write(&mut self, _: &[u8]) -> std::io::Result<usize> {
            *self.0.lock().expect("no test panics while writing") += 1;
            Err(std::io::ErrorKind::BrokenPipe.into())
        }
        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }
    let tries = Arc::new(Mutex::new(0));
    let sink = || QuietWriter::new(ClosedPipe(tries.clone()));
    watch(&mut TermView::new(sink(), Style::plain(80, true)));
    watch(&mut PlainView::new(sink(), |t| t.naive_utc(), 0));
    watch(&mut JsonView::new(sink()));
    assert_eq!(*tries.lock().expect("no test panics while writing"), 3, "one try each, then silence");
}

#[test]
fn ten_thousand_steps_are_printed_in_linear_time() {
    let steps = |n: usize| {
        let steps = (0..n)
            .map(|i| {
                let title = format!("Start the unit of number {i}");
                step(
                    "xcatmn2",
                    &format!("p/s/u{i}"),
                    None,
                    &title,
                    change("systemctl is-active x", "systemctl start x", undo("systemctl stop x")),
                )
            })
            .collect();
        bare(vec![stage("p/s", "Many", None, hawiz_core::plan::Gate::Ask, steps)])
    };
    let looks = seen();
    // Other work on the machine does not count.
    let cpu_time = || {
        let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
        std::time::Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
    };
    let took = |n: usize, format| {
        let plan = steps(n);
        let begun = cpu_time();
        let out = render(&plan, Some(&looks), format, &Style::plain(80, false));
        assert!(out.len() > n * 50);
        cpu_time() - begun
    };
    for format in [PlanFormat::Text, PlanFormat::Md, PlanFormat::Sh, PlanFormat::Json] {
        let (few, many) = (took(1_000, format), took(10_000, format));
        // Quadratic work would take a hundred times as long.
        assert!(many < few * 40 + std::time::Duration::from_millis(200), "{format:?}: {few:?}, then {many:?}");
    }
}

/// What a still terminal of 80 columns shows of these events.
fn term(events: Vec<hawiz_core::records::event::Event>) -> String {
    let page = SharedBuffer::default();
    let mut view = TermView::new(QuietWriter::new(page.clone()), Style::plain(80, false));
    records(events).iter().for_each(|r| view.event(r));
    view.finish();
    page.text()
}

fn done(
    step: &str,
    title: &str,
    outcome: hawiz_core::records::event::Outcome,
    tail: &str,
    show: bool,
) -> hawiz_core::records::event::Event {
    let (step, title, node, tail) = (step.into(), title.into(), "a".into(), tail.into());
    hawiz_core::records::event::Event::StepFinished {
        step,
        title,
        node,
        outcome,
        attempts: 1,
        code: Some(0),
        tail,
        show,
        took_ms: 1,
    }
}

#[test]
fn output_that_is_to_be_shown_is_shown_though_all_is_well() {
    use hawiz_core::records::event::Outcome::Passed;
    let event = done("p/s/x@a", "The world now", Passed, "one\n\u{1b}[2Jtwo\n", true);
    let shown = term(vec![event.clone()]);
    assert_eq!(shown.lines().skip(1).collect::<Vec<_>>(), ["    | one", "    | ^[[2Jtwo"]);
    let page = SharedBuffer::default();
    PlainView::new(QuietWriter::new(page.clone()), |t| t.naive_utc(), 0).event(&records(vec![event])[0]);
    assert!(page.text().contains("printed: one\\n^[[2Jtwo; 0.001s [Passed]"), "{}", page.text());
}

#[test]
fn a_node_is_called_inactive_once_unless_a_doubt_came_between() {
    use hawiz_core::records::event::{Event, PeerStatus};
    let proof = |proven: PeerStatus| Event::ProofTaken { node: "c".into(), proven, again: false };
    let (passed, doubt) = (proof(PeerStatus::LookedAt), proof(PeerStatus::CannotTell("no answer".into())));
    let count = |events: Vec<Event>| term(events).matches("c is not the active node").count();
    assert_eq!(count(vec![passed.clone(), passed.clone()]), 1);
    assert_eq!(count(vec![passed.clone(), doubt, passed]), 2);
}

#[test]
fn a_stage_has_one_heading_and_a_gate_brings_its_own() {
    use hawiz_core::records::event::{Event, Outcome};
    let page = SharedBuffer::default();
    let mut view = TermView::new(QuietWriter::new(page.clone()), Style::plain(80, false));
    let begun = |id: &str, n| Event::StageStarted { stage: id.into(), title: format!("Stage {n}"), number: n, of: 2 };
    let ask = |id: &str| Event::GateAsked { stage: id.into() };
    records(vec![begun("p/a", 1), ask("p/a")]).iter().for_each(|r| view.event(r));
    view.gate();
    let after = [done("p/a/x@a", "X", Outcome::Done, "", false), begun("p/b", 2), ask("p/b")];
    records(after.to_vec()).iter().for_each(|r| view.event(r));
    let by_flag = Event::GateAnswered { stage: "p/b".into(), answer: "yes".into(), by: "yes-flag".into() };
    records(vec![by_flag]).iter().for_each(|r| view.event(r));
    let lines: Vec<String> = page.text().lines().map(|l| l.split("   ").next().unwrap_or(l).to_string()).collect();
    assert_eq!(lines, ["", "  ✓ X", "", "2/2  Stage 2", "  answered: yes (--yes)"]);
}

#[test]
fn a_failure_is_told_once_and_a_check_on_several_nodes_names_them() {
    use hawiz_core::records::event::{Event, Outcome};
    let failed = Event::AttemptFailed {
        step: "p/s/x@a".into(),
        node: "a".into(),
        attempt: 1,
        of: 1,
        code: Some(1),
        why: "exit 1".into(),
        tail: "no".into(),
        never: false,
    };
    let shown = term(vec![failed, done("p/s/x@a", "X", Outcome::Failed("exit 1".into()), "no", false)]);
    assert_eq!(shown.lines().filter(|l| l.contains("| no")).count(), 1, "{shown}");
    assert_eq!(shown.matches('✗').count(), 1, "{shown}");

    let look = |node: &str, answer| {
        let mut l = looked("p/s/y@a", "Y", hawiz_core::plan::LookPurpose::Check, answer, "");
        l.node = node.into();
        Event::Looked(l)
    };
    use hawiz_core::plan::LookAnswer::{No, Yes};
    let begins = Event::StepStarted { step: "p/s/y@a".into(), title: "Y".into(), node: "a".into(), number: 1, of: 1 };
    let passed = done("p/s/y@a", "Y", Outcome::Passed, "", false);
    let both = term(vec![begins.clone(), look("a", Yes), look("b", Yes), passed.clone()]);
    assert!(both.trim_end().ends_with("  a, b"), "{both}");
    let one = term(vec![begins, look("a", Yes), look("b", No), passed]);
    assert!(one.trim_end().ends_with("  a ✓, b ✗"), "{one}");
}
