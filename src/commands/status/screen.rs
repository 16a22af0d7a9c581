//! The text of `hawiz status`: the headline, the table of nodes, the problems, the records, and the next commands.

use super::SystemStatus;
use super::problems::Problem;
use crate::load::relative_to_cwd;
use crate::runner::check_results::{check_table, comparisons, rows_and_outputs};
use crate::ui::layout::{count, wrap_indented};
use crate::ui::report::command_lines;
use crate::ui::table::{Overflow, table};
use crate::ui::{Emphasis, Style, parse_time};
use hawiz_control::Situation;
use hawiz_control::advice::Advice;
use hawiz_control::verdict::SystemState;
use hawiz_core::escape::{display_width, escape_line, truncate};
use hawiz_core::plan::Reach;
use hawiz_core::suggestion::{SuggestedCommand, if_off};
use hawiz_playbook::sentences::Sentences;
use std::path::Path;

/// More problems are counted above the wizard's choices.
const MAX_PROBLEMS: usize = 6;

const MAX_LOG_LINE: usize = 140;

const INDENT: &str = "  ";

pub(super) struct Screen {
    lines: Vec<String>,
    width: usize,
    sentences: Sentences,
    /// Those of its problems.
    pub causes: Vec<String>,
    /// The next line begins a part, after an empty line.
    is_at_new_part: bool,
}

impl Screen {
    pub fn new(state: SystemState, headline: &str, style: &Style) -> Screen {
        let symbols = style.symbols();
        let (sign, ink) = match state {
            SystemState::Ok => (symbols.yes, Emphasis::Good),
            // The word `NO` would deny the headline, and `??` would not tell how serious it is.
            state if state.is_outage() || state == SystemState::CheckFailed => {
                (if symbols.no.is_ascii() { "ERROR:" } else { symbols.no }, Emphasis::Bad)
            }
            _ => (if symbols.no.is_ascii() { "WARNING:" } else { symbols.doubt }, Emphasis::Doubt),
        };
        Screen {
            lines: vec![format!("{} {}", style.paint(ink, sign), escape_line(headline))],
            width: style.line_width(),
            sentences: Sentences::default(),
            causes: Vec::new(),
            is_at_new_part: false,
        }
    }
    /// Adds the screen of a system of the application. Its own parts stand together.
    pub fn add_system(&mut self, name: &str, mut system: Screen) {
        system.lines[0] = format!("{name}: {}", system.lines[0]);
        self.causes.append(&mut system.causes);
        self.lines.push(String::new());
        self.lines.extend(system.lines.into_iter().filter(|line| !line.is_empty()));
    }
    pub fn text(&self) -> String {
        let wrapped =
            |line: &String| if line.is_empty() { vec![String::new()] } else { wrap_indented(line, self.width) };
        self.lines.iter().flat_map(wrapped).map(|line| format!("{line}\n")).collect()
    }
    pub fn begin_part(&mut self) {
        self.is_at_new_part = true;
    }
    fn push(&mut self, line: String) {
        self.lines.extend(std::mem::take(&mut self.is_at_new_part).then(String::new));
        self.lines.push(line);
    }
    fn add(&mut self, text: impl AsRef<str>) {
        self.push(format!("{INDENT}{}", escape_line(&self.sentences.translate(text.as_ref()))));
    }
    fn add_problem(&mut self, Problem { node, text, details, .. }: &Problem, style: &Style) {
        self.causes.push(text.clone());
        match node {
            Some(node) if text.split([' ', ':']).next() != Some(node) => self.add(format!("{node}: {text}")),
            _ => self.add(text),
        }
        // The end of a long line of a log may be a dump.
        details.iter().for_each(|line| self.add(format!("  | {}", truncate(line, MAX_LOG_LINE, style.symbols().more))));
    }
    /// The commands that would be refused, with each reason once.
    pub fn add_blocked(&mut self, all: &[Advice]) {
        for (at, advice) in all.iter().enumerate() {
            let Some(refusal) = advice.refusal().filter(|_| all[..at].iter().all(|other| other.rank != advice.rank))
            else {
                continue;
            };
            let way_on =
                refusal.override_id.as_ref().map(|id| format!(" (to continue anyway: --override {id}=REASON)"));
            self.add(refusal.describe(&advice.command, &self.causes) + &way_on.unwrap_or_default());
        }
    }
    /// Commands, each with its purpose in front. If that is too long, the commands have lines of their own, which can be copied.
    pub fn add_commands(&mut self, commands: &[(String, String)]) {
        let width = self.width;
        let longest = commands.iter().map(|(purpose, _)| display_width(purpose)).max().unwrap_or(0) + 1;
        let commands: Vec<(String, String)> =
            commands.iter().map(|(purpose, command)| (format!("{purpose}:"), command.to_string())).collect();
        let fits = commands.iter().all(|(_, command)| longest + 4 + display_width(command) <= width);
        for (purpose, command) in commands {
            if fits {
                self.add(format!("{purpose:<longest$}  {command}"));
            } else {
                self.add(purpose);
                self.lines.extend(command_lines(&escape_line(&command), 4, width));
            }
        }
    }
}

/// The state that the sign of a headline stands for.
pub(super) fn shown_state(situation: &Situation) -> SystemState {
    match situation.state().0 {
        SystemState::CheckFailed if situation.is_only_in_maintenance() => SystemState::StandbyMissing,
        SystemState::PartlyActive if situation.awaits_its_address() => SystemState::Unknown,
        SystemState::Unknown if situation.serves() == Some(Reach::No) => SystemState::NoService,
        state => state,
    }
}

/// `Fri 16:56`, or the date if that was more than six days ago.
pub(super) fn moment(utc: &str) -> String {
    let Some(time) = parse_time(utc) else { return utc.to_string() };
    let recent = (chrono::Utc::now() - time).num_days() < 6;
    time.with_timezone(&chrono::Local).format(if recent { "%a %H:%M" } else { "%Y-%m-%d %H:%M" }).to_string()
}

impl SystemStatus {
    /// What stands before the commands, and the tables after them.
    pub(super) fn findings(&self, style: &Style) -> (Screen, String) {
        let (plan, situation) = (&*self.loaded.shown(), &self.situation);
        // Without roles, the checks are all that is known about such a system.
        let has_all_checks = style.verbose > 0 || !plan.exclusive && !situation.has_roles;
        let mut screen = self.head(style, Sentences::default());
        screen.begin_part();
        self.problems(style.verbose > 0).iter().for_each(|problem| screen.add_problem(problem, style));
        let is_news = situation.has_roles && !situation.is_only_in_maintenance();
        screen.add_blocked(situation.planned_failover().filter(|_| is_news).as_slice());
        screen.begin_part();
        // With two active nodes, what is true on both of them is the conflict.
        let has_rows = situation.state().0 == SystemState::SplitBrain;
        if !has_all_checks && !self.has_facts_in_table {
            rows_and_outputs(plan, &self.inspection, has_rows, style).into_iter().for_each(|line| screen.push(line));
        }
        self.add_records(&mut screen, style);
        let checks = if has_all_checks { check_table(plan, &self.inspection, style) } else { String::new() };
        (screen, checks + &comparisons(&self.inspection, style))
    }

    /// The few lines that the wizard shows above its choices.
    pub(super) fn overview(&self, style: &Style) -> Screen {
        let mut screen = self.head(style, Sentences::new(self.loaded.translation.as_deref()));
        let mut problems = self.problems(style.verbose > 0);
        // A minor check is mostly false for the cause of another problem.
        let (all, has_major) = (problems.len(), problems.iter().any(|problem| !problem.is_minor));
        problems.retain(|problem| !has_major || !problem.is_minor);
        problems.truncate(MAX_PROBLEMS);
        screen.begin_part();
        problems.iter().for_each(|problem| screen.add_problem(problem, style));
        if all > problems.len() {
            screen.add(format!("{}: hawiz status", count(all - problems.len(), "more finding", "more findings")));
        }
        if problems.is_empty() || self.situation.state().0 == SystemState::Unknown || style.verbose > 0 {
            self.add_records(&mut screen, style);
        }
        screen
    }

    /// The headline and the nodes.
    fn head(&self, style: &Style, sentences: Sentences) -> Screen {
        let situation = &self.situation;
        let identity = self.loaded.plan.identity.as_ref().filter(|identity| identity.part.is_none());
        let name = identity.and_then(|identity| identity.name.as_ref()).map(|name| format!("{name}: "));
        let headline = name.unwrap_or_default() + &sentences.translate(&situation.headline(&moment));
        let mut screen = Screen::new(shown_state(situation), &headline, style);
        screen.sentences = sentences;
        screen.begin_part();
        if self.loaded.plan.exclusive {
            self.node_table(style, screen.width - INDENT.len()).iter().for_each(|row| screen.add(row));
        } else {
            self.add_cluster(&mut screen);
        }
        // The row of the active node says the same.
        let is_news = situation.active_node().is_none() || style.verbose > 0;
        if let Some(answer) = situation.service.as_ref().filter(|answer| answer.reach == Reach::Yes && is_news) {
            screen.add(answer.describe());
        }
        screen
    }

    /// What hawiz has recorded, and not seen now.
    fn add_records(&self, screen: &mut Screen, style: &Style) {
        let situation = &self.situation;
        situation.recorded_activation(&moment).inspect(|text| screen.add(text));
        // During an outage it would only be in the way.
        let is_down = situation.state().0.is_outage() || situation.serves() == Some(Reach::No);
        if let Some(proof) = self.last_proof.as_ref().filter(|_| !is_down) {
            screen.add(proof.describe(&moment(&proof.at)));
        }
        if style.verbose == 0 {
            return;
        }
        if let Some(record) = situation.record.as_ref().filter(|record| !record.run.is_empty()) {
            screen
                .add(format!("Last change of the active node: run {}, {}, by {}", record.run, record.since, record.by));
        }
        for source in self.loaded.plan.sources.iter().filter(|source| source.what == "site") {
            screen.add(format!("Site file: {}", relative_to_cwd(Path::new(&source.path)).display()));
        }
    }

    /// The nodes, if several may be active.
    fn add_cluster(&self, screen: &mut Screen) {
        let situation = &self.situation;
        let mut rows = vec![["NODE", "ROLE", "STATE"].map(|word| screen.sentences.translate(word)).to_vec()];
        for node in situation.cluster.iter().filter(|node| situation.has_roles || node.is_silent) {
            let role = self.role_of(node).unwrap_or("-");
            rows.push(vec![node.name.clone(), role.into(), screen.sentences.translate(&node.evidence)]);
        }
        if rows.len() > 1 {
            table(&rows, 2, Overflow::Wrap, screen.width - INDENT.len()).iter().for_each(|row| screen.add(row));
        }
        match situation.planned_failover().filter(|_| situation.has_roles) {
            Some(way) if situation.can_take_over().is_some() => screen.add(match way.refusal() {
                Some(_) => "a planned failover would be refused".into(),
                None if situation.cluster.iter().filter(|node| node.role.is_some()).count() < 2 => {
                    "a planned failover would first bring another node into service".into()
                }
                None => match &way.command {
                    SuggestedCommand::Failover { attest, .. } if !attest.is_empty() => {
                        format!("a planned failover seems possible{}: {}", if_off(attest), way.command)
                    }
                    _ => "a planned failover seems possible (to be sure: hawiz check failover)".into(),
                },
            }),
            None if situation.has_roles => screen.add("no planned failover is possible"),
            _ => {}
        }
    }
}
