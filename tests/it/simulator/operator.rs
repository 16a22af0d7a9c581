//! The operator of the simulator: answers by a list of numbers, and never attests a node that has power.

use hawiz_core::question::{Answer, AnswerRecord, Choice, ProgramEnd, Prompter, Question};
use hawiz_core::records::event::AnsweredBy;
use hawiz_core::signal::Interrupts;
use hawiz_engine::Clock;
use hawiz_model::{Client, Model};
use std::time::Duration;

/// After that many questions the operator quits.
const PATIENCE: usize = 30;

pub struct Operator {
    pub model: Model,
    pub client: Client,
    /// Without a terminal, an answers file accepts all gates and manual steps.
    pub has_terminal: bool,
    /// Each question uses one. With 0, and when none is left, the operator does what seems best.
    pub choices: Vec<u8>,
    pub asked: usize,
}

/// The choice of an operator who has run the commands that a rollback has left. No story draws it.
pub const UNDONE_BY_HAND: u8 = 16;

impl Operator {
    fn answer(&self, question: &Question, number: u8) -> Answer {
        let is_off = |node: &str| !self.model.read().machine(node).has_power;
        let choose = |choice: Choice| Answer::Choice(choice, Some("a reason".into()));
        match question {
            _ if self.asked > PATIENCE => Answer::Quit,
            Question::Gate { .. } | Question::Undo { .. } if number == 15 => Answer::No,
            Question::Gate { .. } if number == 14 => Answer::Dry,
            Question::Gate { .. } | Question::Undo { .. } if number == 13 => Answer::Again,
            Question::Gate { .. } | Question::Undo { .. } | Question::Manual { .. } => Answer::Yes,
            Question::Failure { offers, .. } if number > 0 => choose(offers[usize::from(number) % offers.len()]),
            Question::Failure { offers, .. } if offers.contains(&Choice::Unplanned) && is_off("a") => {
                choose(Choice::Unplanned)
            }
            Question::Failure { .. } => choose(Choice::Quit),
            Question::Overdue { .. } => choose([Choice::Kill, Choice::Quit, Choice::Extend][usize::from(number) % 3]),
            Question::Attest { node, .. } if is_off(node) => Answer::Text(node.as_str().into()),
            Question::Unknown { .. } if number == UNDONE_BY_HAND => choose(Choice::Happened),
            // The question is about an undo, or about a command without an effect.
            Question::Unknown { lines, .. } if lines[0].starts_with("its undo") => choose(Choice::DidNot),
            Question::Unknown { .. } => {
                choose(if number.is_multiple_of(2) { Choice::Happened } else { Choice::DidNot })
            }
            Question::Terminal { .. } => Answer::Ran(ProgramEnd::Exit(0)),
            _ => Answer::No,
        }
    }
}

impl Prompter for Operator {
    fn ask(&mut self, question: &Question) -> AnswerRecord {
        if !self.has_terminal {
            let (answer, by) = match question {
                _ if self.has_prepared(question) => (Answer::Yes, AnsweredBy::Answers),
                Question::Failure { .. } | Question::Unknown { .. } => {
                    (Answer::Choice(Choice::Quit, None), AnsweredBy::Nobody)
                }
                _ => (Answer::Stop("no operator is there to answer".into()), AnsweredBy::Nobody),
            };
            return AnswerRecord { answer, by, took: Duration::ZERO };
        }
        let number = self.choices.get(self.asked).copied().unwrap_or(0);
        self.asked += 1;
        let since = self.client.now();
        self.client.sleep(Duration::from_secs(if number % 4 == 3 { 45 } else { 2 }));
        let answer = match self.client.pending() {
            Some(_) => Answer::Stop("a signal".into()),
            None => self.answer(question, number),
        };
        self.client.clear_interrupt();
        AnswerRecord { answer, by: AnsweredBy::Operator, took: self.client.now() - since }
    }

    fn has_prepared(&self, question: &Question) -> bool {
        let is_in_file =
            matches!(question, Question::Gate { .. } | Question::Undo { .. } | Question::Manual { undo: false, .. });
        !self.has_terminal && is_in_file
    }

    fn is_interactive(&self) -> bool {
        self.has_terminal
    }
}
