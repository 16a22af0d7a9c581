//! The screen that the runs of several systems share, and their one question.

use crate::cli::GlobalArgs;
use crate::console::{color_mode, output_format, verbosity};
use crate::load::LoadedPlan;
use crate::prompt::{Answer, AnswerRecord, Prompter, Question};
use crate::runner::ActiveRun;
use crate::runner::operator::SharedOperator;
use crate::runner::recorder::RunScreen;
use crate::ui::layout::wrap_indented;
use crate::ui::questions::application::{Asked, subject};
use crate::ui::{Emphasis, OutputFormat, QuietWriter, Style, View};
use hawiz_core::escape::escape_line;
use hawiz_core::plan::drill::Drill;
use hawiz_core::plan::{Gate, Step};
use hawiz_core::records::event::AnsweredBy;
use hawiz_core::signal::Interrupts;
use hawiz_engine::Coordinator;
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

/// On a terminal: what the runs are about.
pub(crate) fn print_heading(common: &GlobalArgs, plans: &[&LoadedPlan], before: &str) {
    let plans = &Vec::from_iter(plans.iter().map(|loaded| &loaded.plan));
    if output_format(common) == OutputFormat::Term {
        let style = Style::stderr(color_mode(common), verbosity(common));
        let lines = wrap_indented(&escape_line(&format!("{before}{}", subject(plans))), style.width);
        QuietWriter::new(std::io::stderr()).line(&style.paint(Emphasis::Strong, &lines.join("\n")));
    }
}

pub(super) struct SharedScreen {
    names: Vec<String>,
    screens: Vec<Rc<RefCell<RunScreen>>>,
    /// Empty without a terminal.
    operators: Vec<SharedOperator>,
    notes: Vec<String>,
    /// The system whose progress lines are drawn.
    current: Option<usize>,
    /// See [`Coordinator::follows`].
    pub followers: Vec<usize>,
}

impl SharedScreen {
    pub fn new(runs: &[ActiveRun], notes: &[String]) -> SharedScreen {
        let screens = Vec::from_iter(runs.iter().map(|run| Rc::clone(&run.prepared.screen)));
        screens.iter().for_each(|screen| screen.borrow_mut().views.finish());
        SharedScreen {
            names: runs.iter().map(|run| run.prepared.plan.system_name().into()).collect(),
            operators: runs.iter().filter_map(|run| run.prepared.operator.clone()).collect(),
            notes: notes.to_vec(),
            screens,
            current: None,
            followers: Vec::new(),
        }
    }

    /// Removes the progress lines.
    pub fn finish(&mut self) {
        if let Some(at) = self.current.take() {
            self.screens[at].borrow_mut().views.finish();
        }
    }

    /// A question for each word that is to be typed, or else a plain one. The first one has the text. There is none for the
    /// way back of a live drill, unless it has a gate about a loss.
    fn questions(&self, gates: &[(usize, Question)]) -> Vec<Question> {
        let operators = Vec::from_iter(self.operators.iter().map(|operator| operator.0.borrow()));
        self.screens.iter().for_each(|screen| screen.borrow_mut().observations.now = Some(chrono::Utc::now()));
        let screens = Vec::from_iter(self.screens.iter().map(|screen| screen.borrow()));
        let (mut asked, mut notes, mut words) = (Vec::new(), self.notes.clone(), Vec::new());
        for (operator, screen) in operators.iter().zip(&screens) {
            let plan = operator.plan.in_force(screen.unplanned);
            let stage = plan.stages.iter().position(|stage| stage.id == screen.stage).unwrap_or(0);
            asked.push(Asked { plan, stage, looks: &screen.observations, gates: Vec::new() });
        }
        for (at, question) in gates {
            let Question::Gate { stage, gate, lines, .. } = question else { continue };
            let plan = asked[*at].plan;
            asked[*at].gates.extend(plan.stages.iter().find(|known| known.id == *stage));
            if *gate != Gate::Ask && !words.contains(gate) {
                words.push(gate.clone());
            }
            let lines = Vec::from_iter(lines.iter().map(|line| format!("{}: {line}", self.names[*at])));
            notes.extend(Vec::from_iter(lines.into_iter().filter(|line| !notes.contains(line))));
        }
        let is_plain = asked.iter().flat_map(|it| &it.gates).all(|stage| stage.steps.iter().any(Step::is_change));
        if words.is_empty() && is_plain && asked.iter().all(|it| matches!(it.plan.drill, Some(Drill::Back(_)))) {
            return Vec::new();
        }
        let last = &operators[operators.len() - 1];
        let text = last.renderer.application(&asked, last.decision.as_ref().map_or(&[], |it| &it.earlier));
        let mut lines = [vec![String::new()], text.short, last.renderer.notes(&notes)].concat();
        if words.is_empty() {
            words.push(Gate::Ask);
        }
        let question = |gate| Question::Gate {
            stage: String::new(),
            gate,
            digest: String::new(),
            lines: std::mem::take(&mut lines),
            view: text.view.clone(),
        };
        words.into_iter().map(question).collect()
    }
}

impl Coordinator for SharedScreen {
    fn turn(&mut self, system: usize) {
        if self.current != Some(system) {
            self.finish();
            self.screens[system].borrow_mut().views.resume();
            self.current = Some(system);
        }
    }

    fn follows(&mut self, system: usize) {
        self.followers.push(system);
    }

    fn decide(&mut self, gates: &[(usize, Question)]) -> AnswerRecord {
        self.finish();
        let mut record = AnswerRecord { answer: Answer::Yes, by: AnsweredBy::Operator, took: Duration::ZERO };
        for question in self.questions(gates) {
            let mut operator = self.operators[self.operators.len() - 1].0.borrow_mut();
            operator.screen.borrow_mut().notifier.iter_mut().for_each(|notifier| notifier.question(&question));
            let reply = operator.terminal.ask(&question);
            // ^C has answered this question; it does not stop the run as well.
            operator.signals.clear_interrupt();
            record.took += reply.took;
            // The terminal accepts no other text than the word.
            if !matches!(reply.answer, Answer::Yes | Answer::Text(_)) {
                record.answer = reply.answer;
                break;
            }
        }
        self.screens.iter().for_each(|screen| screen.borrow_mut().operator_time += record.took);
        record
    }
}
