//! Notes and warnings of successful steps: shown below the step. A long transcript repeats them at its end.
//!
//! Invariant: a line that begins as a note or warning is kept, however much output follows it. Of other lines on stderr, the last
//! ones are shown below their step. Without this, warnings would disappear with the progress lines.

use super::layout::wrap_indented;
use super::transcript::Transcript;
use super::{Emphasis, Style};
use hawiz_core::escape::escape_line as harmless;
use hawiz_core::plan::{LookAnswer, LookPurpose};
use hawiz_core::records::event::{Event, Outcome, Record};

/// Other lines of stderr that are shown of a step.
const MAX_LAST_LINES: usize = 3;
/// Notes of one step. More would be the output of a program, in a loop.
const MAX_NOTES: usize = 200;

#[derive(Default)]
pub struct Notes {
    /// The last lines of the running command's stderr.
    last: Vec<String>,
    /// The notes among all of its lines.
    notes: Vec<String>,
    /// Its last, incomplete line.
    partial: String,
    /// All notes with the titles of their steps, for the end.
    all: Vec<(String, String)>,
    printed: std::collections::BTreeSet<String>,
}

impl Notes {
    /// The notes of a recorded run, each with the title of its step.
    pub fn of_records(records: &[Record]) -> Vec<(String, String)> {
        let mut notes = Notes::default();
        records.iter().for_each(|record| drop(notes.event(&record.event)));
        notes.all
    }

    /// Applies an event. Returns the notes and last lines of a step that has just succeeded.
    pub fn event(&mut self, event: &Event) -> Vec<String> {
        match event {
            Event::StepStarted { .. } | Event::StepIntent { .. } | Event::UndoIntent { .. } => self.clear(),
            Event::Output { stderr: true, text, .. } => self.add_output(text),
            Event::Looked(l) if l.answer == LookAnswer::Yes && l.purpose != LookPurpose::When => {
                notes_in(&Vec::from_iter(l.lines()).join("\n")).into_iter().for_each(|note| add(&mut self.notes, note));
            }
            Event::StepFinished { title, outcome, tail, show, .. } => {
                let lines = self.take_lines(tail);
                self.clear();
                if outcome.found_no_obstacle() || matches!(outcome, Outcome::Done | Outcome::Already) {
                    notes_in(&lines.join("\n")).into_iter().for_each(|note| self.all.push((title.clone(), note)));
                    // With `show`, the whole output is printed anyway.
                    let is_printed = |line: &String| *show && tail.contains(line.as_str());
                    return lines.into_iter().filter(|line| !is_printed(line)).collect();
                }
            }
            Event::UndoFinished { title, outcome: Outcome::Undone, tail, .. } => {
                // The transcript prints them with the undo.
                notes_in(tail).into_iter().for_each(|note| self.all.push((format!("undo: {title}"), note)));
                self.clear();
            }
            _ => {}
        }
        Vec::new()
    }

    /// All notes of the run, each with its step.
    pub fn all(&mut self) -> Vec<(String, String)> {
        std::mem::take(&mut self.all)
    }

    fn clear(&mut self) {
        (self.last, self.notes, self.partial) = Default::default();
    }

    fn add_output(&mut self, text: &str) {
        self.partial.push_str(text);
        while let Some(end) = self.partial.find('\n') {
            let line: String = self.partial.drain(..=end).collect();
            self.line(line.trim_end_matches('\n'));
        }
        // An endless line is a progress bar or binary data.
        if self.partial.len() > 4096 {
            self.partial.clear();
        }
    }

    fn line(&mut self, line: &str) {
        // A program's progress bar uses carriage returns.
        let line = line.trim_end_matches('\r').rsplit('\r').next().unwrap_or_default().trim_end();
        if line.trim().is_empty() {
            return;
        }
        let is_continued =
            line.starts_with([' ', '\t']) && self.notes.last().is_some_and(|n| self.last.last() == Some(n));
        if speaks(line) || is_continued {
            add(&mut self.notes, line.to_string());
        }
        self.last.push(line.to_string());
        if self.last.len() > MAX_LAST_LINES {
            self.last.remove(0);
        }
    }

    /// The notes, then the last lines. `tail` is the output in the journal, the only source of `hawiz show`.
    fn take_lines(&mut self, tail: &str) -> Vec<String> {
        let partial = std::mem::take(&mut self.partial);
        self.line(&partial);
        let mut lines = std::mem::take(&mut self.notes);
        // The tail of a check on several nodes joins their last lines.
        let mut of_tail = notes_in(tail);
        of_tail.retain(|joined| !lines.iter().any(|note| joined.contains(note)));
        of_tail.into_iter().for_each(|note| add(&mut lines, note));
        std::mem::take(&mut self.last).into_iter().for_each(|line| add(&mut lines, line));
        lines
    }
}

fn add(notes: &mut Vec<String>, note: String) {
    if notes.len() < MAX_NOTES && !notes.contains(&note) {
        notes.push(note);
    }
}

/// Whether a line is a note or warning: `note: …`, `Warning: …`, `cp: warning: …`.
pub fn speaks(line: &str) -> bool {
    let line = line.trim_start().to_lowercase();
    line.starts_with("note:") || ["warning:", "warning]", "warn:"].iter().any(|word| line.contains(word))
}

/// The notes in a text, each with the indented lines after it.
fn notes_in(text: &str) -> Vec<String> {
    let mut out: Vec<String> = Vec::new();
    let mut open = false;
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        open = speaks(line) || open && line.starts_with([' ', '\t']);
        if open {
            add(&mut out, line.trim_end().to_string());
        }
    }
    out
}

/// The lines of an event, with the notes below them.
pub fn lines(lines: &mut Transcript, notes: &mut Notes, record: &Record, style: &Style) -> Vec<String> {
    let mut step_notes = notes.event(&record.event);
    if !lines.shows_other_output() {
        step_notes = notes_in(&step_notes.join("\n"));
    }
    // A check may be repeated after a question.
    step_notes.retain(|note| !lines.is_brief() || notes.printed.insert(note.clone()));
    let mut out = lines.event(record);
    if let (false, Event::StepFinished { title, outcome, .. }) = (step_notes.is_empty(), &record.event) {
        // The step's own line comes first.
        out.extend(lines.unfold(title, outcome));
        out.extend(step_notes.iter().flat_map(|line| note_lines(line, 4, style)));
    }
    if matches!(record.event, Event::RunFinished { .. }) && !lines.is_brief() {
        let all = notes.all();
        if !all.is_empty() {
            out.push("  Notes:".to_string());
        }
        let mut last = String::new();
        for (title, note) in all {
            if title != last {
                out.extend(wrap_indented(&format!("    {} {}", style.symbols().dot, harmless(&title)), style.width));
            }
            out.extend(note_lines(&note, 6, style));
            last = title;
        }
    }
    out
}

fn note_lines(line: &str, indent: usize, style: &Style) -> Vec<String> {
    let ink = if speaks(line) { Emphasis::Doubt } else { Emphasis::Dim };
    let lines = wrap_indented(&format!("{}{}", " ".repeat(indent), harmless(line.trim_end())), style.width);
    lines.iter().map(|l| style.paint(ink, l)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(text: &str) -> Event {
        Event::Output { step: "p/s/x@a".into(), node: "a".into(), stderr: true, text: text.into() }
    }
    fn finished(outcome: Outcome, tail: &str) -> Event {
        Event::StepFinished {
            step: "p/s/x@a".into(),
            title: "X".into(),
            node: "a".into(),
            outcome,
            attempts: 1,
            code: Some(0),
            tail: tail.into(),
            show: false,
            took_ms: 1,
        }
    }

    #[test]
    fn a_warning_is_kept_however_much_comes_after_it() {
        let mut notes = Notes::default();
        notes.event(&output("Warning: it can still be acti"));
        notes.event(&output("vated by:\n  store.socket\n"));
        (0..50).for_each(|n| drop(notes.event(&output(&format!("{n} %\r{n} files\n")))));
        let shown = notes.event(&finished(Outcome::Done, "49 files"));
        let warning = ["Warning: it can still be activated by:", "  store.socket"];
        assert_eq!(shown, [&warning[..], &["47 files", "48 files", "49 files"]].concat());
        assert_eq!(notes.all(), warning.map(|line| ("X".to_string(), line.to_string())));
    }

    #[test]
    fn the_recorded_output_is_enough_for_a_note() {
        let mut notes = Notes::default();
        assert_eq!(notes.event(&finished(Outcome::Done, "a\nnote: not announced\nb")), ["note: not announced"]);
        assert_eq!(notes.event(&finished(Outcome::Passed, "exit 0")), [""; 0]);
        assert_eq!(notes.event(&finished(Outcome::Failed("exit 1".into()), "note: x")), [""; 0]);
        assert_eq!(notes.all().len(), 1);
    }
}
