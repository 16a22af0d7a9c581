//! The progress lines below the finished ones: the running step with its output and the limit of the current
//! wait, the stage, and the time without service.
//!
//! Only this file draws lines that change. Their times tick without events.

use crate::ui::layout::time_span;
use crate::ui::report::next_commands;
use crate::ui::service::outage_text;
use crate::ui::waiting::{longest_wait, silent_nodes};
use crate::ui::{Emphasis, Style};
use chrono::Utc;
use hawiz_core::escape::{display_width, escape_block, escape_line as harmless, truncate};
use hawiz_core::plan::{LookAnswer, LookPurpose, Plan, Step};
use hawiz_core::records::event::Event;
use hawiz_core::records::service_time::Outage;
use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write;
use std::time::{Duration, Instant};

/// Lines of output that are shown of a running step.
const OUTPUT: usize = 4;

/// What the time at the end of a line counts.
#[derive(Clone, Copy)]
enum Timer {
    None,
    Elapsed(Instant),
    /// The current wait, and when it ends.
    Wait(Instant, Duration),
    /// The whole line is the time without service.
    Outage(Outage),
}

/// The time limits of a step.
#[derive(Clone, Copy)]
struct Limits {
    /// For its command.
    command: Option<Duration>,
    /// For its check to become true.
    check: Duration,
}

struct RunningStep {
    text: String,
    began: Instant,
    limits: Option<Limits>,
    wait: Option<(Instant, Duration)>,
}

/// hawiz waits for the first answer of nodes.
struct FirstAnswers {
    text: String,
    since: Instant,
    limit: Duration,
    /// What the operator can do meanwhile.
    next: Vec<String>,
}

pub(super) struct LiveArea {
    bars: MultiProgress,
    shown: Vec<ProgressBar>,
    limits: BTreeMap<String, Limits>,
    stage: Option<(String, Instant)>,
    step: Option<RunningStep>,
    first_answers: Option<FirstAnswers>,
    outage: Option<Outage>,
    /// The last lines of the step's output; the last one may be incomplete.
    output: VecDeque<String>,
    /// The time since which nothing is drawn, because a question is open or the run is over.
    paused: Option<Instant>,
}

impl LiveArea {
    pub fn new() -> LiveArea {
        LiveArea {
            bars: MultiProgress::with_draw_target(ProgressDrawTarget::stderr_with_hz(8)),
            shown: Vec::new(),
            limits: BTreeMap::new(),
            stage: None,
            step: None,
            first_answers: None,
            outage: None,
            output: VecDeque::new(),
            paused: None,
        }
    }

    /// Takes the time limits from the plan and from the one that replaces it if the source is lost.
    pub fn set_plan(&mut self, plan: &Plan) {
        let limits = |s: &Step| Limits { command: s.deadline.filter(|_| s.is_change()), check: s.within };
        let steps = plan.in_force(true).steps().chain(plan.steps()).chain(plan.service_steps());
        self.limits = steps.map(|s| (s.instance.clone(), limits(s))).collect();
    }

    /// Prints above the progress lines.
    pub fn suspend(&self, print: impl FnOnce()) {
        self.bars.suspend(print);
    }

    pub fn pause(&mut self) {
        self.clear();
        self.paused.get_or_insert_with(Instant::now);
    }

    /// Excludes the time of a question from the elapsed times. The service is down during a question, too.
    pub fn restart_timer(&mut self) {
        let Some(since) = self.paused.take() else { return };
        let steps = self.step.iter_mut().map(|s| &mut s.began);
        for began in self.stage.iter_mut().map(|(_, began)| began).chain(steps) {
            *began += since.elapsed();
        }
    }

    pub fn update(&mut self, event: &Event, outage: Option<Outage>, style: &Style) {
        self.outage = outage;
        match event {
            Event::Waiting { nodes, next } => {
                let waited = nodes.iter().map(|silent| silent.waited_ms).max().map(Duration::from_millis);
                self.first_answers = waited.map(|waited| FirstAnswers {
                    text: format!("{}:", harmless(&silent_nodes(nodes))),
                    since: Instant::now().checked_sub(waited).unwrap_or_else(Instant::now),
                    limit: longest_wait(nodes),
                    next: next_commands(next.as_slice(), style.width),
                });
            }
            Event::StageStarted { title, number, of, .. } => {
                // Without `-v`, the gates have numbers of their own.
                let number = if style.verbose > 0 { format!("{number}/{of} ") } else { String::new() };
                let text = format!("{number}{}", harmless(title));
                self.stage = Some((text, Instant::now()));
                self.step = None;
            }
            Event::StepStarted { step, title, node, number, of } => {
                let dot = style.symbols().dot;
                let text = format!("{} {dot} {} {dot} {number}/{of}", harmless(title), harmless(node));
                self.start_step(step, text);
                self.output.clear();
            }
            Event::StepIntent { .. } => {
                if let Some(step) = &mut self.step {
                    step.wait = step.limits.and_then(|l| l.command).map(|limit| (Instant::now(), limit));
                }
            }
            // The check is repeated until it is true.
            Event::Looked(look)
                if matches!(look.purpose, LookPurpose::Check | LookPurpose::After | LookPurpose::Verify)
                    && look.answer != LookAnswer::Yes =>
            {
                if let Some(step) = &mut self.step
                    && let Some(limit) = step.limits.map(|l| l.check).filter(|limit| !limit.is_zero())
                    && step.wait.is_none_or(|(_, known)| known != limit)
                {
                    step.wait = Some((Instant::now(), limit));
                }
            }
            Event::Output { text, .. } => self.add_output(text),
            Event::StepFinished { .. } | Event::AttemptFailed { .. } | Event::UndoFinished { .. } => {
                self.output.clear();
                self.step = None;
                // A failure menu may follow immediately.
                return self.clear();
            }
            Event::UndoIntent { step, title, node, .. } => {
                self.start_step(step, format!("undo: {} {} {}", harmless(title), style.symbols().dot, harmless(node)));
            }
            Event::RunFinished { .. } => {
                self.stage = None;
                self.step = None;
                self.outage = None;
                return self.clear();
            }
            Event::GateAsked { .. } | Event::OperatorTime { .. } => return,
            // The run ends after these answers.
            Event::GateAnswered { answer, .. } if ["no", "stop", "quit", "dry"].contains(&answer.as_str()) => return,
            Event::Chosen { choice, .. } if choice == "quit" => return,
            Event::GateAnswered { .. } | Event::GateAnsweredEarly { .. } | Event::Chosen { .. } => self.restart_timer(),
            _ => {}
        }
        self.draw(style);
    }

    fn start_step(&mut self, step: &str, text: String) {
        let limits = self.limits.get(step).copied();
        self.step = Some(RunningStep { text, began: Instant::now(), limits, wait: None });
    }

    fn add_output(&mut self, text: &str) {
        // A piece of output may end in the middle of a line. A program's progress bar uses carriage returns.
        for (i, part) in text.split('\n').enumerate() {
            let part = part.rsplit('\r').next().unwrap_or(part);
            if i == 0 {
                match self.output.back_mut() {
                    Some(last) => last.push_str(part),
                    None => self.output.push_back(part.to_string()),
                }
            } else {
                self.output.push_back(part.to_string());
            }
        }
        while self.output.len() > OUTPUT + 1 {
            self.output.pop_front();
        }
    }

    fn clear(&mut self) {
        for bar in self.shown.drain(..) {
            bar.finish_and_clear();
            self.bars.remove(&bar);
        }
        let _ = self.bars.clear();
    }

    pub fn draw(&mut self, style: &Style) {
        if self.paused.is_some() {
            return;
        }
        let more = style.symbols().more;
        let mut lines: Vec<(String, Timer)> = Vec::new();
        for l in self.output.iter().filter(|l| !l.is_empty()).rev().take(OUTPUT).collect::<Vec<_>>().into_iter().rev() {
            let text = escape_block(l).into_owned();
            let width = style.width.saturating_sub(7).max(8);
            lines.push((style.paint(Emphasis::Dim, &format!("    | {}", truncate(&text, width, more))), Timer::None));
        }
        if let Some(step) = &self.step {
            let timer = step.wait.map_or(Timer::Elapsed(step.began), |(since, limit)| Timer::Wait(since, limit));
            lines.push((truncate(&step.text, timer.room(style), more).into_owned(), timer));
        }
        if let Some(wait) = &self.first_answers {
            let timer = Timer::Wait(wait.since, wait.limit);
            lines.push((truncate(&wait.text, timer.room(style), more).into_owned(), timer));
            lines.extend(wait.next.iter().map(|line| (line.clone(), Timer::None)));
        }
        if let Some((text, since)) = &self.stage {
            let timer = Timer::Elapsed(*since);
            lines.push((style.paint(Emphasis::Dim, &truncate(text, timer.room(style), more)), timer));
        }
        lines.extend(self.outage.map(|outage| (String::new(), Timer::Outage(outage))));
        if self.shown.len() != lines.len() {
            self.clear();
            self.shown.extend(lines.iter().map(|_| self.bars.add(ProgressBar::new_spinner())));
        }
        for (bar, (text, timer)) in self.shown.iter().zip(lines) {
            let template = match timer {
                Timer::None => "{msg}",
                Timer::Outage(_) => "  {time}",
                _ => "{spinner} {msg} {time}",
            };
            let ticks = if style.ascii { "|/-\\ " } else { "⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏ " };
            let style = *style;
            let drawn = ProgressStyle::with_template(template)
                .expect("the templates above are valid")
                .with_key("time", move |_: &ProgressState, out: &mut dyn Write| {
                    // Writing into a String cannot fail.
                    let _ = out.write_str(&timer.text(&style));
                })
                .tick_chars(ticks);
            bar.set_style(drawn);
            bar.set_message(text);
            if !matches!(timer, Timer::None) {
                bar.enable_steady_tick(Duration::from_millis(125));
            }
        }
    }
}

impl Timer {
    fn text(&self, style: &Style) -> String {
        match self {
            Timer::None => String::new(),
            Timer::Elapsed(since) => time_span(since.elapsed()),
            Timer::Wait(since, limit) => format!("{} of {}", time_span(since.elapsed()), time_span(*limit)),
            Timer::Outage(outage) => paint_outage(outage, style),
        }
    }
    /// The columns that are left for the text before it.
    fn room(&self, style: &Style) -> usize {
        let time = match self {
            Timer::Wait(_, limit) => "59 min 59 s of ".len() + display_width(&time_span(*limit)),
            _ => "59 min 59 s".len(),
        };
        style.width.saturating_sub(time + 4).max(8)
    }
}

/// The line about an outage, emphasised more when it is longer than the target time.
pub(super) fn paint_outage(outage: &Outage, style: &Style) -> String {
    let down = outage.earlier + (Utc::now() - outage.since).to_std().unwrap_or_default();
    let late = outage.target.is_some_and(|target| down > target);
    let text = outage_text(outage, down);
    let text = truncate(&text, style.width.saturating_sub(3), style.symbols().more);
    style.paint(if late { Emphasis::Bad } else { Emphasis::Doubt }, &text)
}
