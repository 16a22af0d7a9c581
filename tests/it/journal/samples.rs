//! A plan with every shape in it, and one of every event: what golden journals are made of.

use hawiz_core::plan::LookPurpose;
use hawiz_core::plan::{
    Change, Check, Connection, ExitMeaning, Gate, Location, Look, LookAnswer, Manual, Node, OnFailure, Plan, Proof,
    SecretSpec, SourceFile, Stage, Step, StepKind, TrueOn, Undo,
};
use hawiz_core::records::claim::Claim;
use hawiz_core::records::event::{Event, LookTaken, Outcome, PeerStatus, Record, SilentNode, Verdict};
use hawiz_core::records::next_step::NextStep;
use hawiz_core::records::service_time::ServiceTime;
use hawiz_core::records::system_record::{CleanUpKind, PendingCleanUp, SystemRecord};
use hawiz_core::shell::{RuntimeVar, ShellCommand, Stdin, StdinPart, Value, Word, WordPart};
use std::time::Duration;

pub const RUN: &str = "20261122-131722-activate-xcatmn2-4f3a";
pub const WHO: &str = "root (sudo: alice), uid 0, from 10.5.106.9, pts/3, host xcatmn2, pid 4711";

fn look(text: &str, reading: ExitMeaning) -> Look {
    Look { command: ShellCommand::new(text), not: false, reading, kind: "sh".into() }
}

fn step(id: &str, place: Location, what: StepKind) -> Step {
    Step {
        id: id.into(),
        instance: format!("{id}@xcatmn2"),
        items: Vec::new(),
        title: Word::literal("A step"),
        about: String::new(),
        place,
        what,
        when: None,
        within: Duration::ZERO,
        every: Duration::from_secs(1),
        deadline: Some(Duration::from_secs(600)),
        look_deadline: Duration::from_millis(30_500),
        tries: 1,
        wait: Duration::ZERO,
        on_failure: OnFailure::Stop,
        capture: Vec::new(),
        show: false,
        exclusive: false,
        early: None,
        temporary: false,
        with_previous: false,
        chain: false,
        implied_by: None,
        only_early: false,
        if_reachable: false,
        prefer: None,
        reverses: Vec::new(),
    }
}

fn steps() -> Vec<Step> {
    let xcatmn2 = || Location::Node("xcatmn2".into());
    let check = |true_on, place, look: Look| Check {
        looks: vec![(place, look)],
        true_on,
        role: Some("primary".into()),
        same: true,
        comparison: None,
        lost: 0,
    };
    let mut every = vec![step("activate/ask/reachable", xcatmn2(), {
        StepKind::Check(check(TrueOn::All, xcatmn2(), look("ping -c 1 10.5.106.1", ExitMeaning::Script)))
    })];
    for (i, true_on) in [TrueOn::One, TrueOn::None, TrueOn::Any, TrueOn::Majority].into_iter().enumerate() {
        let place = Location::OneOf { key: "first".into(), nodes: vec!["xcatmn1".into(), "xcatmn2".into()] };
        let not = Look { not: true, ..look("test -e /shared", ExitMeaning::Catalog) };
        every.push(step(
            &format!("activate/ask/check-{i}"),
            place.clone(),
            StepKind::Check(check(true_on, place, not)),
        ));
    }
    let command = ShellCommand {
        through: None,
        binds: vec![
            ("host".into(), Value::from("it's \"mn2\" $x\n").into()),
            ("raw".into(), Value(vec![0xff, 0xfe]).into()),
        ],
        wants: vec![RuntimeVar { var: "before".into(), key: "before".into(), from: "this step's own look".into() }],
        functions: ["say".into()].into(),
        text: Value::from("say \"$host\" && printf '%s' \"$raw\"\n"),
        stdin: Some(Stdin(vec![
            StdinPart::Text(Value::from("password: ")),
            StdinPart::Secret("db".into()),
            StdinPart::Name("before".into()),
        ])),
        user: None,
    };
    let undos = [
        Undo::Run(command.clone()),
        Undo::Manual(Word(vec![WordPart::Text(Value::from("put back ")), WordPart::Name("before".into())])),
        Undo::None("nothing is left of it".into()),
        Undo::NoReturn("the name is known to the world".into()),
    ];
    for (i, undo) in undos.into_iter().enumerate() {
        let change = Change {
            done: Some(look("test -e /done", ExitMeaning::Catalog)),
            run: command.clone(),
            verify: vec![look("true", ExitMeaning::Script)],
            undo,
            exits: vec![0, 3],
            tty: i == 0,
            kind: "sh".into(),
            unused: None,
            undo_order: None,
        };
        every.push(Step {
            items: vec![("unit".into(), Value::from("xcatd"))],
            title: Word(vec![WordPart::Text(Value::from("Start ")), WordPart::Name("unit".into())]),
            about: "Why it is done.".into(),
            when: Some(look("test -d /etc", ExitMeaning::Script)),
            within: Duration::from_secs(20),
            tries: 3,
            on_failure: [OnFailure::Stop, OnFailure::Ask, OnFailure::Continue][i % 3],
            capture: vec![("nic".into(), "nic@xcatmn2".into())],
            show: true,
            exclusive: i == 1,
            early: None,
            temporary: false,
            with_previous: false,
            only_early: false,
            if_reachable: false,
            prefer: None,
            reverses: Vec::new(),
            ..step(
                &format!("activate/do/change-{i}"),
                Location::Role("primary".into()),
                StepKind::Change(Box::new(change)),
            )
        });
    }
    let manual = Manual {
        text: Word::literal("pull the plug"),
        done: None,
        verify: Some(look("true", ExitMeaning::Script)),
        undo: Undo::None("the plug can stay".into()),
    };
    every.push(Step { deadline: None, ..step("activate/do/plug", Location::Here, StepKind::Manual(Box::new(manual))) });
    every
}

pub fn plan() -> Plan {
    let node = |name: &str, how| Node {
        name: name.into(),
        how,
        login: Default::default(),
        address: Some("10.5.106.70".into()),
        become_root: Some("sudo".into()),
        state: Some("/srv/state".into()),
        group: Some("mn".into()),
        vars: vec![("nic".into(), Value::from("eth0"))],
    };
    let proof = |node: &str| Proof {
        node: node.into(),
        steps: vec![step("inactive/vip", Location::Node(node.into()), {
            StepKind::Check(Check {
                looks: vec![(Location::Node(node.into()), look("! ip -o addr", ExitMeaning::Catalog))],
                true_on: TrueOn::All,
                role: None,
                same: false,
                comparison: None,
                lost: 0,
            })
        })],
    };
    let stage = |id: &str, gate, steps| Stage {
        id: id.into(),
        title: "A stage".into(),
        about: "What it is for.".into(),
        owner: Some("the storage team".into()),
        gate,
        when: Some(look("true", ExitMeaning::Script)),
        when_on: Some(Location::Node("xcatmn2".into())),
        done: None,
        of: None,
        is_between: false,
        is_typed_for_steps: false,
        phase: None,
        steps,
        digest: "0c1d".into(),
        decisions: String::new(),
    };
    Plan {
        identity: None,
        together: Vec::new(),
        format: 1,
        hawiz: "0.1.0".into(),
        procedure: "activate".into(),
        title: "xCAT management node".into(),
        about: "Makes a node the active one.".into(),
        sources: vec![SourceFile { what: "site".into(), path: "./hawiz.toml".into(), digest: "abcd".into() }],
        target: Some("xcatmn2".into()),
        here: Some("xcatmn2".into()),
        nodes: vec![
            node("xcatmn1", Connection::Via(vec!["ssh".into(), "mn1".into(), "sh".into()])),
            node("xcatmn2", Connection::Local),
            node("xcatmn3", Connection::Ssh),
        ],
        env: vec![("LC_ALL".into(), Value::from("C"))],
        descriptions: vec![],
        functions: vec![("say".into(), Value::from("printf '%s\\n' \"$1\""))],
        inputs: vec![("vip".into(), Value::from("10.5.106.7")), ("odd".into(), Value(vec![b'a', 0xff]))],
        secrets: vec![SecretSpec {
            value: None,
            name: "db".into(),
            prompt: "Password".into(),
            argv: Some(vec!["pass".into()]),
        }],
        captures: vec![("nic@xcatmn2".into(), "activate/do/change-0".into())],
        all: vec![],
        exclusive: true,
        activates: true,
        proof: vec![proof("xcatmn1"), proof("xcatmn3")],
        stages: vec![
            stage("activate/ask", Gate::Open, steps()[..5].to_vec()),
            stage("activate/do", Gate::Ask, steps()[5..].to_vec()),
            stage("activate/end", Gate::Type("xcatmn2".into()), Vec::new()),
        ],
        closing: Some(proof("xcatmn2")),
        undone: None,
        data: None,
        standby: Vec::new(),
        reactivation: None,
        failover: None,
        off: Vec::new(),
        fences: Vec::new(),
        moving: Vec::new(),
        facts: Vec::new(),
        guards: Vec::new(),
        objects: Default::default(),
        alive: Vec::new(),
        paths: vec![Value::from("/install")],
        addresses: vec![Value::from("10.5.106.7")],
        rto: None,
        rpo: None,
        left_out_stages: Vec::new(),
        doubtful_scripts: Vec::new(),
        drill: None,
        short_forms: Default::default(),
        short_commands: Default::default(),
        service: Vec::new(),
        digest: "e3b0".into(),
        decisions: String::new(),
    }
}

pub fn started() -> Event {
    Event::RunStarted {
        run: RUN.into(),
        format: 1,
        hawiz: "0.1.0".into(),
        procedure: "activate".into(),
        target: Some("xcatmn2".into()),
        from: None,
        unplanned: false,
        plan: "e3b0".into(),
        plan_hash: None,
        file_hash: None,
        title: "xCAT management node".into(),
        sources: vec!["./hawiz.toml".into()],
        stages: vec!["activate/ask".into(), "activate/do".into()],
        comment: Some("CHG-4711: \"it's time\"\n".into()),
        marker: "5f1e".into(),
    }
}

pub fn intent(node: &str, attempt: u32) -> Event {
    Event::StepIntent {
        step: "activate/do/change-0@xcatmn2".into(),
        title: "Start xcatd".into(),
        node: node.into(),
        attempt,
        claim: Some(Claim {
            run: RUN.into(),
            step: "activate/do/change-0@xcatmn2".into(),
            attempt,
            marker: "5f1e".into(),
            boot: "b007".into(),
        }),
        before: Some(Value(vec![b'x', 0xff])),
        was: Some(LookAnswer::No),
        was_running: false,
        named: None,
    }
}

pub fn finished(verdict: Verdict, exit: u8) -> Event {
    Event::RunFinished {
        verdict,
        exit,
        why: None,
        nodes: vec![("xcatmn2".into(), "active".into())],
        skipped: vec![("activate/do/plug@xcatmn2".into(), "no plug".into())],
        next: vec![String::from("hawiz status").into()],
        service: None,
        loss: Vec::new(),
        unchanged: false,
        all_undone: false,
        changed: None,
    }
}

/// At least one of every event, and every word of the enumerations in them.
pub fn every_event() -> Vec<Event> {
    let (s, t, n) =
        (|| "activate/do/change-0@xcatmn2".to_string(), || "Start xcatd".to_string(), || "xcatmn2".to_string());
    let mut all = vec![
        started(),
        Event::RunResumed { run: RUN.into(), purpose: "resume".into(), hawiz: "0.2.0".into(), taken: None },
        Event::NodeSeen { node: n(), boot: "b007".into(), identity: Some("1d".into()), unrecorded: None },
        Event::NodeSeen { node: n(), boot: "b007".into(), identity: None, unrecorded: Some("read-only".into()) },
        Event::NodeUnreachable { node: n(), why: "no route".into() },
        Event::NodeLocked { node: n(), generation: None },
        Event::NodeHeld { node: n(), holder: WHO.into() },
        Event::StageStarted { stage: "activate/do".into(), title: "A stage".into(), number: 2, of: 3 },
        Event::StageSkipped {
            stage: "activate/end".into(),
            title: "A stage".into(),
            reason: "not needed".into(),
            already: false,
        },
        Event::GateAsked { stage: "activate/do".into() },
        Event::GateAnswered { stage: "activate/do".into(), answer: "yes".into(), by: "person".into() },
        Event::StepStarted { step: s(), title: t(), node: n(), number: 6, of: 10 },
        intent("xcatmn2", 1),
        Event::StepIntent {
            step: s(),
            title: t(),
            node: n(),
            attempt: 2,
            claim: None,
            before: None,
            was: None,
            was_running: false,
            named: None,
        },
        Event::AttemptFailed {
            step: s(),
            node: n(),
            attempt: 1,
            of: 3,
            code: None,
            why: "killed".into(),
            tail: "last\nwords \u{1b}[0m \u{fffd}".into(),
            never: false,
        },
        Event::Output { step: s(), node: n(), stderr: true, text: "said\n".into() },
        Event::LinkLost { step: s(), node: n(), why: "end of stream".into() },
        Event::Captured { key: "nic@xcatmn2".into(), value: Value(vec![0, 0xff, b'\n']), named: None },
        Event::Chosen { step: s(), choice: "skip".into(), reason: Some("no plug".into()) },
        Event::UndoIntent { step: s(), title: t(), node: n(), attempt: 1, claim: None },
        Event::UndoFinished { step: s(), title: t(), node: n(), outcome: Outcome::Undone, tail: String::new() },
        Event::Noted { text: "the clock is off".into() },
        Event::Interrupted { signal: "SIGHUP".into(), then: "leaving".into() },
        Event::Other,
    ];
    for (i, purpose) in [
        LookPurpose::When,
        LookPurpose::Check,
        LookPurpose::Before,
        LookPurpose::After,
        LookPurpose::Verify,
        LookPurpose::Undone,
        LookPurpose::Proof,
    ]
    .into_iter()
    .enumerate()
    {
        all.push(Event::Looked(LookTaken {
            step: s(),
            title: t(),
            node: n(),
            purpose,
            answer: [LookAnswer::Yes, LookAnswer::No, LookAnswer::Unsettled, LookAnswer::CouldNotLook][i % 4],
            code: (i % 4 != 3).then_some(i as i32),
            evidence: "inet 10.5.106.7/24".into(),
            notes: Vec::new(),
        }));
    }
    let why = || "why".to_string();
    for proven in [
        PeerStatus::LookedAt,
        PeerStatus::Attested,
        PeerStatus::Active(why()),
        PeerStatus::CannotTell(why()),
        PeerStatus::Alive(why()),
    ] {
        all.push(Event::ProofTaken { node: "xcatmn1".into(), proven, again: true });
    }
    for outcome in [
        Outcome::Done,
        Outcome::Already,
        Outcome::Passed,
        Outcome::Skipped(why()),
        Outcome::Failed(why()),
        Outcome::Unknown(why()),
        Outcome::Undone,
        Outcome::UndoFailed(why()),
    ] {
        let code = Some(3);
        all.push(Event::StepFinished {
            step: s(),
            title: t(),
            node: n(),
            outcome,
            attempts: 1,
            code,
            tail: "ok".into(),
            show: false,
            took_ms: 1204,
        });
    }
    for (i, verdict) in VERDICTS.into_iter().enumerate() {
        all.push(finished(verdict, i as u8));
    }
    all
}

pub const VERDICTS: [Verdict; 11] = [
    Verdict::Completed,
    Verdict::Degraded,
    Verdict::Declined,
    Verdict::NotReady,
    Verdict::Locked,
    Verdict::Stopped,
    Verdict::Failed,
    Verdict::Unknown,
    Verdict::RolledBack,
    Verdict::Stuck,
    Verdict::Dry,
];

/// What came after the golden journal of [`every_event`] was made.
pub fn newer_events() -> Vec<Event> {
    let n = || "xcatmn2".to_string();
    vec![
        Event::Owed { clean_ups: vec![clean_up()] },
        Event::Registered {
            register: SystemRecord {
                epoch: 2,
                active: Some(n()),
                since: "2026-11-22T13:17:00Z".into(),
                run: "r".into(),
                by: WHO.into(),
                clean_ups: vec![clean_up()],
                ..SystemRecord::new("xcat")
            },
            nodes: vec![n()],
            missed: vec![("xcatmn1".into(), "cannot reach it".into())],
        },
    ]
}

fn clean_up() -> PendingCleanUp {
    let step = CleanUpKind::Step("activate/start/dhcpd@xcatmn2".into());
    PendingCleanUp {
        is_temporary: false,
        node: "xcatmn2".into(),
        owes: step,
        run: "r0".into(),
        why: "it was skipped: no plug".into(),
    }
}

/// What was not known from the beginning.
pub fn since() -> Vec<Event> {
    let mut begun = started();
    if let Event::RunStarted { from, unplanned, .. } = &mut begun {
        (*from, *unplanned) = (Some("xcatmn1".into()), true);
    }
    let proven = PeerStatus::Fenced("fence_ipmilan 10.5.106.170".into());
    vec![
        begun,
        Event::WentUnplanned { node: "xcatmn1".into(), why: "xcatmn1 does not answer".into() },
        Event::ProofTaken { node: "xcatmn1".into(), proven, again: true },
    ]
}

/// Events that came later still, and what came to older ones.
pub fn newest_events() -> Vec<Event> {
    let never = Event::AttemptFailed {
        step: "activate/start/xcatd@xcatmn2".into(),
        node: "xcatmn2".into(),
        attempt: 1,
        of: 1,
        code: None,
        why: "it was not started".into(),
        tail: String::new(),
        never: true,
    };
    vec![started(), Event::Confirmed { text: "xcatmn2 is fit to take over".into() }, never]
}

/// The times of a failover, and of its operator.
pub fn times() -> Vec<Event> {
    let mut end = finished(Verdict::Completed, 0);
    if let Event::RunFinished { service, .. } = &mut end {
        let (took_ms, down_ms, target_ms) = (6120, 3900, Some(30_000));
        *service = Some(ServiceTime {
            since_last_write_ms: None,
            at_most: false,
            took_ms,
            down_ms,
            still_down: false,
            at_least: true,
            measured: false,
            target_ms,
        });
    }
    vec![started(), Event::OperatorTime { took_ms: 2500 }, end]
}

/// The answer to the gate of a stage that has not begun.
pub fn early_answer() -> Event {
    Event::GateAnsweredEarly {
        stage: "activate/do".into(),
        answer: "yes".into(),
        by: "person".into(),
        digest: "5a5a".into(),
        results: [("activate/do/start@xcatmn2".to_string(), "to-do".to_string())].into(),
    }
}

/// A node that has not answered yet.
pub fn waiting() -> Event {
    let silent = SilentNode { node: "xcatmn1".into(), waited_ms: 3_000, limit_ms: 10_000 };
    let next = NextStep::command("if xcatmn1 is lost, press ^C", "hawiz failover --from xcatmn1 --unplanned");
    Event::Waiting { nodes: vec![silent], next: Some(next) }
}

/// A comparison of facts that refuses.
pub fn compared() -> Event {
    use hawiz_core::records::comparison::{Comparison, Difference, FactClass};
    let values = vec![("xcatmn1".into(), vec!["2.17".into()]), ("xcatmn2".into(), Vec::new())];
    let (name, remedy) = ("version".into(), "install it".into());
    Event::Compared(Comparison {
        step: "failover/compare/facts@xcatmn1+xcatmn2".into(),
        title: "The nodes are alike".into(),
        answer: LookAnswer::No,
        differences: vec![Difference { name, class: FactClass::Required, refuses: true, values, remedy }],
        accepted: vec!["kernel".into()],
        unknown: vec![("xcatmn3".into(), "no answer".into())],
        override_id: Some("failover/compare/facts".into()),
    })
}

/// The checks of the service before a failover, and during it.
pub fn service() -> Vec<Event> {
    let results = [("status/clients/port".to_string(), hawiz_core::plan::Reach::Local)].into();
    let seen = Event::ServiceSeen { answers: false, ago_ms: 40, after_gap: true, evidence: "refused".into() };
    let used = Event::TargetUsed { text: "clients may have written on xcatmn2".into() };
    let data = hawiz_core::data::DataComparison {
        nodes: vec![hawiz_core::data::NodeData::read("xcatmn2", "role standby\nposition 7\nlink denied no")],
        findings: vec![hawiz_core::data::Finding::stated("xcatmn1", "its last writes are lost".into())],
        accepted: true,
    };
    vec![Event::ServiceTried { results, is_down: false }, seen, used, Event::DataCompared(data)]
}

/// A new event must be added here, and above: this is no match for a catch-all.
pub fn number(event: &Event) -> usize {
    match event {
        Event::RunStarted { .. } => 0,
        Event::RunResumed { .. } => 1,
        Event::NodeSeen { .. } => 2,
        Event::NodeUnreachable { .. } => 3,
        Event::NodeLocked { .. } => 4,
        Event::NodeHeld { .. } => 5,
        Event::ProofTaken { .. } => 6,
        Event::StageStarted { .. } => 7,
        Event::StageSkipped { .. } => 8,
        Event::Looked(_) => 9,
        Event::GateAsked { .. } => 10,
        Event::GateAnswered { .. } => 11,
        Event::StepStarted { .. } => 12,
        Event::StepIntent { .. } => 13,
        Event::AttemptFailed { .. } => 14,
        Event::Output { .. } => 15,
        Event::LinkLost { .. } => 16,
        Event::Captured { .. } => 17,
        Event::StepFinished { .. } => 18,
        Event::Chosen { .. } => 19,
        Event::UndoIntent { .. } => 20,
        Event::UndoFinished { .. } => 21,
        Event::Noted { .. } => 22,
        Event::Interrupted { .. } => 23,
        Event::RunFinished { .. } => 24,
        Event::Owed { .. } => 25,
        Event::Registered { .. } => 26,
        Event::Other => 27,
        Event::WentUnplanned { .. } => 28,
        Event::Confirmed { .. } => 29,
        Event::OperatorTime { .. } => 30,
        Event::GateAnsweredEarly { .. } => 31,
        Event::Waiting { .. } => 32,
        Event::Compared(_) => 33,
        Event::ServiceTried { .. } => 34,
        Event::ServiceSeen { .. } => 35,
        Event::TargetUsed { .. } => 36,
        Event::DataCompared(_) => 37,
    }
}
pub const NUMBERS: usize = 38;

/// As records one second apart.
pub fn recorded(events: Vec<Event>) -> Vec<Record> {
    let record = |(i, event)| Record {
        seq: i as u64 + 1,
        utc: format!("2026-11-22T13:{:02}:{:02}.042Z", 17 + i / 60, i % 60),
        who: WHO.into(),
        event,
    };
    events.into_iter().enumerate().map(record).collect()
}
