//! The view on a terminal: finished lines, and below them the running step with its output.
//!
//! Invariant: finished lines come from [`Transcript`] and are never redrawn. Progress lines ([`live`]) are below them, and are
//! removed before a question and at the end. If [`Style::live`] is false (a log, `TERM=dumb`, a screen reader), there are no
//! progress lines and no control sequences.

mod live;

use super::notes::{self, Notes};
use super::transcript::Transcript;
use super::{Emphasis, Part, QuietWriter, Series, Style, View};
use hawiz_core::plan::Plan;
use hawiz_core::records::event::{AnsweredBy, Event, Record};
use hawiz_core::records::service_time::ServiceClock;
use live::LiveArea;

pub struct TermView {
    style: Style,
    lines: Transcript,
    notes: Notes,
    out: QuietWriter,
    live: Option<LiveArea>,
    /// Knows whether a failover has stopped the service.
    service: Option<ServiceClock>,
    /// Questions go to another output: headings that a gate repeats are printed here, too.
    separate: bool,
    series: Series,
    part: Option<Part>,
    /// An outage that nobody has measured is told once.
    has_told_assumed_outage: bool,
}

impl TermView {
    pub fn stderr(style: Style) -> Self {
        TermView::new(QuietWriter::new(std::io::stderr()), style)
    }
    /// Finished lines only, on stdout: for `| tee`, and to follow a run of another process.
    pub fn record(style: Style) -> Self {
        let mut term = TermView::new(QuietWriter::new(std::io::stdout()), Style { live: false, ..style });
        term.separate = true;
        term
    }
    /// With a `live` style, progress lines go to stderr, whatever `out` is.
    pub fn new(out: QuietWriter, style: Style) -> Self {
        let live = style.live.then(LiveArea::new);
        let (lines, notes) = (Transcript::new(style), Notes::default());
        let series = Series::default();
        TermView {
            style,
            lines,
            notes,
            out,
            live,
            service: None,
            separate: false,
            series,
            part: None,
            has_told_assumed_outage: false,
        }
    }

    fn print(&mut self, lines: &[String]) {
        if lines.is_empty() {
            return;
        }
        let mut text = String::new();
        if let Some(part) =
            self.part.as_ref().filter(|part| part.last_shown.replace(part.system.clone()) != part.system)
        {
            text = self.style.paint(Emphasis::Strong, &format!("{}:", part.system)) + "\n";
        }
        for l in lines {
            text.push_str(l.trim_end());
            text.push('\n');
        }
        match &self.live {
            Some(m) => m.suspend(|| self.out.write(&text)),
            None => self.out.write(&text),
        }
    }

    fn stop_progress(&mut self) {
        let pending = self.lines.flush();
        if let Some(m) = &mut self.live {
            m.pause();
        }
        self.print(&pending);
    }

    /// Before a question: the operator must know that the service is down meanwhile.
    fn print_outage(&mut self) {
        if let Some(outage) = self.service.as_ref().and_then(ServiceClock::known_outage) {
            if outage.is_assumed && std::mem::replace(&mut self.has_told_assumed_outage, true) {
                return;
            }
            let line = format!("  {}", live::paint_outage(&outage, &self.style));
            self.print(&[line]);
        }
    }
}

impl View for TermView {
    fn begin(&mut self, plan: &Plan, earlier: &[Record]) {
        if self.style.verbose == 0 && !self.separate {
            self.lines.fold(plan, self.series);
        }
        self.lines.identity.clone_from(&plan.identity);
        self.lines.terms = hawiz_core::terms::Terms::of(plan);
        self.service = ServiceClock::new(plan);
        if let Some(service) = &mut self.service {
            earlier.iter().for_each(|record| service.record(record));
        }
        if let Some(m) = &mut self.live {
            m.set_plan(plan);
        }
    }
    fn belongs_to(&mut self, series: Series) {
        self.series = series;
    }
    fn is_part(&mut self, part: &Part) {
        self.part = Some(part.clone());
        self.lines.is_part = true;
    }
    fn event(&mut self, record: &Record) {
        let style = self.style;
        if let Some(service) = &mut self.service {
            service.record(record);
        }
        let outage = self.service.as_ref().and_then(ServiceClock::known_outage);
        if let Some(m) = &mut self.live {
            m.update(&record.event, outage, &style);
        }
        let lines = match &record.event {
            Event::Output { .. } if self.live.is_some() => self.notes.event(&record.event),
            _ => notes::lines(&mut self.lines, &mut self.notes, record, &style),
        };
        self.print(&lines);
        match &record.event {
            // `--yes` may answer it.
            Event::GateAsked { .. } => {
                let pending = self.lines.flush_loop();
                self.live.iter_mut().for_each(LiveArea::pause);
                self.print(&pending);
            }
            Event::GateAnsweredEarly { by: AnsweredBy::Operator, .. } if !self.separate => self.lines.repeat_heading(),
            _ => {}
        }
    }
    fn finish(&mut self) {
        self.stop_progress();
    }
    fn pause(&mut self) {
        self.stop_progress();
        let heading = self.lines.heading();
        self.print(&heading);
        self.print_outage();
    }
    fn gate(&mut self) {
        self.stop_progress();
        if self.separate {
            // On the terminal only: the log gets the heading with the answer.
            return QuietWriter::new(std::io::stderr()).line("");
        }
        self.lines.heading();
        self.print(&[String::new()]);
        self.print_outage();
    }
    fn resume(&mut self) {
        let style = self.style;
        if let Some(m) = &mut self.live {
            m.restart_timer();
            m.draw(&style);
        }
    }
}

impl Drop for TermView {
    fn drop(&mut self) {
        self.stop_progress();
    }
}
