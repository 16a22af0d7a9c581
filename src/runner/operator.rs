//! The operator at the terminal: answers the questions of the engine.
//!
//! The engine asks with data. The text of each question is rendered here, from the plan and from
//! what the run has shown so far.

use super::decision::{Asking, Decision};
use super::fleet;
use super::recorder::RunScreen;
use crate::prompt::terminal::Terminal;
use crate::prompt::{Answer, AnswerRecord, Choice, ProgramEnd, Prompter, Question};
use crate::ui::View;
use crate::ui::questions::QuestionRenderer;
use crate::ui::questions::failover::remaining_changes;
use crate::ui::questions::menus::FailedStep;
use hawiz_core::plan::{Connection, Gate, Location, Plan, Stage, Step};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::event::AnsweredBy;
use hawiz_core::shell::Value;
use hawiz_core::signal::{Interrupts, Signals, StopRequest};
use hawiz_nodes::secrets;
use hawiz_nodes::transport::terminal_argv;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, Instant};

pub(crate) struct Operator {
    pub terminal: Terminal,
    pub screen: Rc<RefCell<RunScreen>>,
    /// In the operator's language.
    pub plan: Rc<Plan>,
    pub renderer: QuestionRenderer,
    /// The views print failures on this terminal too, so a question does not repeat them.
    pub views_on_terminal: bool,
    pub signals: Rc<Signals>,
    /// The folder of the site file: programs with relative paths are started there.
    pub site_folder: PathBuf,
    /// `None`: each gate is a question.
    pub decision: Option<Decision>,
    /// The stages whose gates were asked. `None` if the screen has the headings of all stages.
    pub asked: Option<Vec<String>>,
}

/// The operator of a run. The engine and the logins ask through it, never both at the same time.
#[derive(Clone)]
pub(crate) struct SharedOperator(pub Rc<RefCell<Operator>>);

impl Prompter for SharedOperator {
    fn ask(&mut self, question: &Question) -> AnswerRecord {
        self.0.borrow_mut().ask(question)
    }
    /// A sandbox does not wait for an operator: after its gate, a drill has no menus.
    fn is_interactive(&self) -> bool {
        self.0.borrow().plan.sandbox().is_none()
    }
}

impl Operator {
    fn asking(&self, question: &Question) -> Asking {
        let (Question::Gate { stage, .. }, Some(decision)) = (question, &self.decision) else {
            return Asking::OnlyStage;
        };
        let screen = self.screen.borrow();
        let stage = self.plan.in_force(screen.unplanned).stages.iter().find(|s| s.id == *stage);
        stage.map_or(Asking::OnlyStage, |stage| decision.asking(stage, screen.changes, &self.remaining_changes()))
    }

    /// The changes that the question of a failover lists now.
    fn remaining_changes(&self) -> BTreeSet<String> {
        let screen = self.screen.borrow();
        let plan = self.plan.in_force(screen.unplanned);
        let current = plan.stages.iter().position(|s| s.id == screen.stage).unwrap_or(0);
        remaining_changes(plan, current, &screen.observations).iter().map(|(step, _)| step.instance.clone()).collect()
    }

    /// What precedes the title of a gate. The operator sees only the stages that ask, and how many will is not known yet.
    fn number_of(&self, plan: &Plan, stage: &Stage) -> String {
        match &self.asked {
            Some(_) if self.decision.is_some() => String::new(),
            Some(asked) => format!("{}. ", asked.iter().take_while(|id| **id != stage.id).count() + 1),
            None => {
                let number = plan.stages.iter().take_while(|other| other.id != stage.id).count() + 1;
                format!("{number}/{}  ", plan.stages.len())
            }
        }
    }

    /// Fills in the lines of a question.
    fn render_question(&self, question: &Question) -> Question {
        let whole = self.decision.as_ref().filter(|_| self.asking(question) == Asking::WholeFailover);
        let mut question = question.clone();
        let mut screen = self.screen.borrow_mut();
        screen.observations.now = Some(chrono::Utc::now());
        let failure = screen.last_failure;
        if matches!(question, Question::Failure { .. }) {
            // If the question is repeated, the printed failure is no longer right above it.
            screen.last_failure.printed = false;
        }
        let observations = &screen.observations;
        let plan = self.plan.in_force(screen.unplanned);
        // Steps from before a failover became unplanned are in the plan that the run began with.
        let step_of =
            |id: &str| plan.steps().chain(self.plan.steps()).chain(plan.service_steps()).find(|s| s.instance == id);
        let node_of = |step: &Step| match &step.place {
            Location::Node(node) => node.clone(),
            Location::Here => "here".into(),
            Location::Role(key) | Location::OneOf { key, .. } => {
                observations.values.get(key).map(|v| v.to_display()).unwrap_or_default()
            }
        };
        match &mut question {
            Question::Gate { stage, lines, view, .. } => {
                if let Some(stage) = plan.stages.iter().find(|s| s.id == *stage) {
                    let current = plan.stages.iter().position(|s| s.id == screen.stage).unwrap_or(0);
                    let mut text = match whole {
                        Some(decision) => self.renderer.failover(plan, current, observations, &decision.earlier),
                        None => self.renderer.gate(plan, (&self.number_of(plan, stage), stage), observations),
                    };
                    if whole.is_some() && !stage.steps.iter().any(Step::is_change) {
                        text.short.extend(self.renderer.checks_of_gate(plan, stage, observations));
                    } else if whole.is_some() && matches!(stage.gate, Gate::Type(_)) {
                        text.short.extend(self.renderer.notes(std::slice::from_ref(&stage.about)));
                    }
                    let notes = self.renderer.notes(lines);
                    (*lines, *view) = ([text.short, notes].concat(), text.view);
                }
            }
            Question::Failure { step, lines, output, changed, .. } => {
                if let Some(step) = step_of(step) {
                    let changed: Vec<&Step> = changed.iter().filter_map(|id| step_of(id)).collect();
                    let why = lines.first().cloned().unwrap_or_default();
                    let output = if output.is_empty() { lines[1..].join("\n") } else { output.clone() };
                    let failed = FailedStep {
                        step,
                        node: &node_of(step),
                        attempt: failure.attempt,
                        code: failure.code,
                        why: &why,
                        output: &output,
                        told: failure.printed && self.views_on_terminal,
                        changed: &changed,
                        looks: Some(observations),
                    };
                    *lines = self.renderer.failure(plan, &failed);
                }
            }
            Question::Manual { step, undo, lines, .. } => {
                if let Some(step) = step_of(step) {
                    *lines = if *undo {
                        self.renderer.undo_by_hand(plan, step, Some(observations))
                    } else {
                        self.renderer.manual(plan, step, Some(observations))
                    };
                }
            }
            Question::Overdue { step, lines, after } => {
                if let Some(step) = step_of(step) {
                    let output = lines.join("\n");
                    *lines = self.renderer.overdue(plan, step, &node_of(step), *after, &output, observations);
                }
            }
            Question::Attest { node, lines } => *lines = self.renderer.attest(plan, node, observations),
            Question::Unknown { step, lines } => {
                if let Some(step) = step_of(step) {
                    let why = lines.join("; ");
                    *lines = self.renderer.unknown(plan, step, &node_of(step), &why, Some(observations));
                }
            }
            Question::Undo { steps, lines, active, .. } if !steps.is_empty() => {
                *lines = self.renderer.undo(plan, steps, Some(observations), active.as_deref());
            }
            Question::Terminal { .. }
            | Question::Trust { .. }
            | Question::Undo { .. }
            | Question::Secret { .. }
            | Question::Input { .. } => {}
        }
        question
    }

    /// Gets a secret during the run; the operator is only asked if it has no other source.
    fn ask_secret(&mut self, name: &str) -> AnswerRecord {
        let start = Instant::now();
        self.screen.borrow_mut().views.pause();
        let plan = Rc::clone(&self.plan);
        let secret = plan.secrets.iter().chain(&plan.in_force(true).secrets).find(|s| s.name == name);
        let terminal = &mut self.terminal;
        let ask = |prompt: &str| {
            let question = Question::Secret { name: name.to_string(), prompt: prompt.to_string() };
            match terminal.ask(&question).answer {
                Answer::Text(value) => Ok(value.0),
                _ => Err(Fatal::new(Exit::Declined, format!("the secret `{name}` was not given"))),
            }
        };
        let result = secret.map(|s| secrets::fetch(s, &self.site_folder, secrets::env, ask));
        let answer = match result {
            Some(Ok(secret)) => Answer::Text(Value::new(secret.expose())),
            Some(Err(error)) => Answer::Stop(error.message),
            None => Answer::Stop(format!("there is no secret `{name}`")),
        };
        self.screen.borrow_mut().views.resume();
        AnswerRecord { answer, by: AnsweredBy::Operator, took: start.elapsed() }
    }

    /// Runs a step's program on the operator's terminal.
    fn run_on_terminal(&mut self, step: &str, node: &str, file: &str) -> AnswerRecord {
        let start = Instant::now();
        let lines = self.plan.steps().find(|s| s.instance == step).map(|step| {
            let screen = self.screen.borrow();
            self.renderer.passthrough(&self.plan, step, node, &screen.observations)
        });
        let node_entry = fleet::node_or_here(&self.plan, node);
        let argv = node_entry.as_ref().map_or_else(
            || Err(format!("the plan has no node `{node}`")),
            |n| terminal_argv::terminal_argv(n, &self.site_folder, file),
        );
        let end = match argv {
            Err(why) => ProgramEnd::Never(why),
            Ok(argv) => {
                self.screen.borrow_mut().views.pause();
                let must_stop = || matches!(self.signals.pending(), Some(StopRequest::BreakOff | StopRequest::Leave));
                let end = self.terminal.run_program(&lines.unwrap_or_default(), &argv, Path::new("/"), &must_stop);
                // Signals from the keyboard were meant for the program.
                self.signals.take_suspend_request();
                self.signals.drain();
                if !must_stop() {
                    self.screen.borrow_mut().views.resume();
                }
                end
            }
        };
        // `ssh` ends with 255 if the connection is lost. A program that ends with 255 looks the same.
        let over_ssh = node_entry.is_some_and(|n| n.how == Connection::Ssh);
        let end = match end {
            ProgramEnd::Exit(255) if over_ssh => {
                ProgramEnd::Unknown("`ssh` ended with 255: the connection failed or was lost".into())
            }
            end => end,
        };
        AnswerRecord { answer: Answer::Ran(end), by: AnsweredBy::Operator, took: start.elapsed() }
    }
}

impl Prompter for Operator {
    fn ask(&mut self, question: &Question) -> AnswerRecord {
        if std::mem::take(&mut self.screen.borrow_mut().has_new_plan) {
            self.decision.iter_mut().for_each(Decision::begin_anew);
        }
        let asking = self.asking(question);
        let remaining = if asking == Asking::WholeFailover { self.remaining_changes() } else { BTreeSet::new() };
        let record = if asking == Asking::AgreedAlready {
            AnswerRecord { answer: Answer::Yes, by: AnsweredBy::Operator, took: Duration::ZERO }
        } else {
            self.screen.borrow_mut().notifier.iter_mut().for_each(|notifier| notifier.question(question));
            self.ask_question(question)
        };
        if let (Question::Gate { stage, .. }, Some(decision), Answer::Yes | Answer::Text(_)) =
            (question, &mut self.decision, &record.answer)
        {
            decision.agree(stage, &asking, self.screen.borrow().changes, remaining);
        }
        self.screen.borrow_mut().operator_time += record.took;
        record
    }
    fn is_interactive(&self) -> bool {
        true
    }
}

impl Operator {
    fn ask_question(&mut self, question: &Question) -> AnswerRecord {
        if let Question::Terminal { step, node, file } = question {
            return self.run_on_terminal(step, node, file);
        }
        if let Question::Secret { name, .. } = question {
            return self.ask_secret(name);
        }
        if let (Question::Gate { stage, .. }, Some(asked)) = (question, &mut self.asked)
            && !asked.contains(stage)
        {
            asked.push(stage.clone());
        }
        let question = self.render_question(question);
        match &question {
            Question::Gate { .. } => self.screen.borrow_mut().views.gate(),
            _ => self.screen.borrow_mut().views.pause(),
        }
        let record = self.terminal.ask(&question);
        let ends_run = matches!(
            record.answer,
            Answer::No | Answer::Quit | Answer::Dry | Answer::Stop(_) | Answer::Choice(Choice::Quit, _)
        );
        if !ends_run {
            self.screen.borrow_mut().views.resume();
        }
        // ^C has answered this question; it does not stop the run as well.
        self.signals.clear_interrupt();
        record
    }
}
