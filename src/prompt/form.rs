//! Questions of commands that are not a run: one line each, checked at once, often with a default.
//!
//! Invariant: Enter alone takes a default that is shown. Without a default it is not an answer.

use super::keys::without_keyboard_signals;
use super::passthrough::{with_signal_blocked, with_sigttou_blocked};
use super::terminal::Terminal;
use super::{Answer, line_editor};
use crate::ui::layout::{wrap_indented, wrap_table_row};
use hawiz_core::escape::{display_width, escape_line, truncate};
use rustix::termios::{self, OptionalActions, Termios};
use std::sync::{Arc, Mutex, MutexGuard};

/// The operator ended the questions: Esc, ^D, ^C or the end of input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ended;

impl Terminal {
    /// A terminal for a command that has nothing to finish when a signal arrives.
    pub fn for_form(colours: bool) -> std::io::Result<Terminal> {
        Terminal::new(None, Box::new(|| None) as line_editor::SignalCheck, colours)
    }

    /// Prints lines of text, the first one bold.
    pub fn say(&self, lines: &[String]) {
        let width = self.width();
        self.print_question(&lines.iter().flat_map(|line| wrap_table_row(line, width)).collect::<Vec<_>>());
    }

    /// Whether the cursor can move, as a list needs it.
    pub fn can_show_list(&self) -> bool {
        std::env::var("TERM").is_ok_and(|name| !name.is_empty() && name != "dumb")
    }

    /// A list from which the arrow keys select, or typed letters. Each item begins with its name. Returns the index.
    pub fn ask_list(&self, prompt: &str, items: &[String], default: usize) -> Result<usize, Ended> {
        let room = self.width().saturating_sub(3);
        let lines = items.iter().map(|item| truncate(&escape_line(item), room, "...").into_owned());
        let list = dialoguer::FuzzySelect::new().with_prompt(escape_line(prompt)).items(lines).report(false);
        let chosen = interact(|| list.default(default).highlight_matches(false).interact_opt())?;
        let name = items[chosen].split("  ").next().unwrap_or_default();
        self.print(&escape_line(&format!("{prompt}: {name}")));
        Ok(chosen)
    }

    /// A list of choices, each with an explanation below it. Returns the index.
    pub fn ask_choices(&self, prompt: &str, choices: &[(String, String)]) -> Result<usize, Ended> {
        self.ask_numbered(prompt, choices, &Vec::from_iter(1..=choices.len()), 0)
    }

    /// The same with a number for each choice. `above`: so many rows before the list should stay on the screen.
    pub fn ask_numbered(
        &self,
        prompt: &str,
        choices: &[(String, String)],
        numbers: &[usize],
        above: usize,
    ) -> Result<usize, Ended> {
        // dialoguer counts bytes where it means columns, and would erase too many lines after a full one.
        let room = self.width().saturating_sub(4);
        let wrap = |text: &str| wrap_indented(&escape_line(text), room);
        let explaining = |count: usize| {
            let lines = |(at, (label, about)): (usize, &(String, String))| match at < count && !about.is_empty() {
                true => [wrap(label), wrap(&format!("  {about}"))].concat(),
                false => wrap(label),
            };
            Vec::from_iter(choices.iter().enumerate().map(lines))
        };
        let height = |items: &Vec<Vec<String>>| items.iter().map(Vec::len).sum::<usize>() + 2;
        // The last explanations give way first, since each plan tells its cost too.
        let fitting = (1..=choices.len()).rev().map(explaining).find(|items| above + height(items) <= self.rows());
        let mut items =
            fitting.filter(|_| above > 0 && self.can_show_list()).unwrap_or_else(|| explaining(choices.len()));
        if !self.can_show_list() || height(&items) > self.rows() {
            // The first entries of a long list of procedures would scroll away.
            if self.can_show_list() && 2 * choices.len() + 2 > self.rows() && choices.len() > 10 {
                items = explaining(0);
            }
            return self.ask_number(prompt, &items, numbers);
        }
        let _ = termios::tcflush(rustix::stdio::stdin(), termios::QueueSelector::IFlush);
        self.say(&[format!("{prompt}  (arrow keys, Enter; q goes back)")]);
        let list = dialoguer::Select::new().items(items.iter().map(|lines| lines.join("\n  "))).default(0);
        interact(|| list.interact_opt().inspect(|_| drop(console::Term::stderr().clear_last_lines(1))))
    }

    /// The same where the cursor cannot move, or the list is longer than the screen.
    fn ask_number(&self, prompt: &str, items: &[Vec<String>], numbers: &[usize]) -> Result<usize, Ended> {
        let width = numbers.iter().map(|number| number.to_string().len()).fold(2, usize::max);
        let next_line = format!("\n{:width$} ", "");
        items
            .iter()
            .zip(numbers)
            .for_each(|(lines, number)| self.print(&format!("{number:>width$} {}", lines.join(&next_line))));
        let parse = |text: &str| match numbers.iter().position(|number| text.parse() == Ok(*number)) {
            None if text != "q" => Err("enter one of the numbers above, or q".to_string()),
            chosen => Ok(chosen),
        };
        self.ask_line(&format!("{prompt} A number, or q"), numbers.first().map(usize::to_string).as_deref(), parse)?
            .ok_or(Ended)
    }

    /// A line that tells why nothing happens.
    pub fn notice(&self, text: &str) -> Notice {
        self.print(text);
        Notice(Arc::new(Mutex::new(self.can_show_list() && display_width(text) < self.width())))
    }

    /// Asks until `parse` accepts the line. Its error says what is wrong, in one sentence.
    pub fn ask_line<T>(
        &self,
        prompt: &str,
        default: Option<&str>,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Result<T, Ended> {
        let prompt = match default {
            Some(default) => format!("{} [{}]", escape_line(prompt), escape_line(default)),
            None => escape_line(prompt).into_owned(),
        };
        loop {
            let typed = match self.read_line(&prompt, false) {
                Ok(typed) => typed,
                Err(Answer::Again) => continue,
                Err(_) => return Err(Ended),
            };
            let typed = typed.trim();
            let text = if typed.is_empty() { default.unwrap_or_default() } else { typed };
            match parse(text) {
                Ok(value) => return Ok(value),
                Err(why) => {
                    wrap_indented(&format!("  {}", escape_line(&why)), self.width()).iter().for_each(|l| self.print(l));
                }
            }
        }
    }
}

/// dialoguer turns ^C into a signal, which would end hawiz with a hidden cursor.
fn interact(list: impl FnOnce() -> dialoguer::Result<Option<usize>>) -> Result<usize, Ended> {
    if super::lost_terminal::lost_address().is_some() {
        return Err(Ended);
    }
    // It also takes the end of a child process for ^C.
    let chosen = without_keyboard_signals(|| with_signal_blocked(libc::SIGCHLD, list));
    let _ = console::Term::stderr().show_cursor();
    chosen.ok().flatten().ok_or(Ended)
}

/// See [`Terminal::notice`].
#[derive(Clone)]
pub struct Notice(Arc<Mutex<bool>>);

impl Notice {
    /// The answers of nodes arrive on other threads than the question of a login.
    fn is_shown(&self) -> MutexGuard<'_, bool> {
        self.0.lock().expect("no thread panics while it holds the lock")
    }

    /// Does nothing once it is removed.
    pub fn replace(&self, text: &str) {
        let (terminal, is_shown) = (console::Term::stderr(), self.is_shown());
        if *is_shown {
            let text = escape_line(text);
            let line = truncate(&text, usize::from(terminal.size().1).saturating_sub(1), "...");
            let _ = terminal.clear_last_lines(1).and_then(|()| terminal.write_line(&line));
        }
    }

    /// Must be called before anything else is printed.
    pub fn remove(&self) {
        let mut is_shown = self.is_shown();
        if std::mem::take(&mut *is_shown) {
            let _ = console::Term::stderr().clear_last_lines(1);
        }
    }
}

/// The modes of the terminal, to restore them after a program that was killed.
pub struct SavedModes(Option<Termios>);

impl SavedModes {
    pub fn of_stdin() -> SavedModes {
        SavedModes(termios::tcgetattr(rustix::stdio::stdin()).ok())
    }
    pub fn restore(&self) {
        if let Some(modes) = &self.0 {
            let _ = with_sigttou_blocked(|| termios::tcsetattr(rustix::stdio::stdin(), OptionalActions::Now, modes));
        }
    }
}
