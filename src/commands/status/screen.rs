//! The text of `hawiz status`: the most important fact first, then each node, then the next command.

use super::SystemStatus;
use crate::load::relative_to_cwd;
use crate::runner::check_results::{Detail, check_table, comparisons, failed_checks, unexplained};
use crate::ui::labels::describe_no_standby;
use crate::ui::layout::{count, without_numbers, wrap_indented};
use crate::ui::report::command_lines;
use crate::ui::table::{Overflow, table};
use crate::ui::{Emphasis, Style, parse_time};
use hawiz_control::Situation;
use hawiz_control::advice::Advice;
use hawiz_control::situation::{Node, Role};
use hawiz_control::state::SystemState;
use hawiz_core::escape::{display_width, escape_line, truncate};
use hawiz_core::plan::Reach;
use hawiz_core::suggestion::{SuggestedCommand, if_off};
use hawiz_playbook::sentences::Sentences;
use std::io::IsTerminal;
use std::path::Path;

/// More inactive nodes share one row.
const MAX_INACTIVE_ROWS: usize = 5;

/// More false checks are counted above the wizard's choices.
const MAX_FAULTS: usize = 4;

const MAX_LOG_LINE: usize = 140;

pub(super) struct Screen {
    lines: Vec<String>,
    width: usize,
    sentences: Sentences,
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
        }
    }
    /// Adds the screen of a system of the application.
    pub fn add_system(&mut self, name: &str, mut system: Screen) {
        system.lines[0] = format!("  {name}: {}", system.lines[0]);
        self.lines.append(&mut system.lines);
    }
    pub fn text(&self) -> String {
        self.lines.iter().flat_map(|line| wrap_indented(line, self.width)).map(|line| format!("{line}\n")).collect()
    }
    fn add(&mut self, text: impl AsRef<str>) {
        self.lines.push(format!("    {}", escape_line(&self.sentences.translate(text.as_ref()))));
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
            self.add(refusal.describe(&advice.command) + &way_on.unwrap_or_default());
        }
    }
    /// Commands, each with its purpose in front. If that is too long, the commands have lines of their own, which can be copied.
    pub fn add_commands(&mut self, commands: &[(String, String)]) {
        let width = self.width;
        let longest = commands.iter().map(|(purpose, _)| display_width(purpose)).max().unwrap_or(0) + 1;
        let commands: Vec<(String, String)> =
            commands.iter().map(|(purpose, command)| (format!("{purpose}:"), command.to_string())).collect();
        let fits = commands.iter().all(|(_, command)| longest + 6 + display_width(command) <= width);
        for (purpose, command) in commands {
            if fits {
                self.add(format!("{purpose:<longest$}  {command}"));
            } else {
                self.add(purpose);
                self.lines.extend(command_lines(&escape_line(&command), 6, width));
            }
        }
    }
}

/// The state that the sign of a headline stands for.
pub(super) fn shown_state(situation: &Situation) -> SystemState {
    match situation.state().0 {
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
        let plan = &*self.loaded.shown();
        let (mut screen, state) = (self.head(style, Sentences::default(), None), self.situation.state().0);
        screen.add_blocked(self.situation.planned_failover().filter(|_| self.situation.has_roles).as_slice());
        let mut checks = String::new();
        if !self.loaded.plan.exclusive || style.verbose > 0 {
            checks = check_table(plan, &self.inspection, style);
        } else {
            let detail = match state {
                // With two active nodes, what is true on both of them is the conflict.
                SystemState::SplitBrain => Detail::Rows,
                _ if std::io::stdout().is_terminal() => Detail::BesideRoles,
                _ => Detail::Outputs,
            };
            screen.lines.extend(failed_checks(plan, &self.inspection, detail, style));
        }
        checks.push_str(&comparisons(&self.inspection, style));
        (screen, checks)
    }

    /// The few lines that the wizard shows above its choices.
    pub(super) fn overview(&self, style: &Style) -> Screen {
        let plan = &*self.loaded.shown();
        // The choices and the advice refer to this file.
        let site_file = plan.sources.iter().find(|source| source.what == "site").map(|source| Path::new(&source.path));
        let sentences = Sentences::new(self.loaded.translation.as_deref());
        let (mut screen, situation) = (self.head(style, sentences, site_file), &self.situation);
        let mut faults = unexplained(plan, &self.inspection);
        // Other checks are false for the same cause, or the wizard offers their remedy.
        faults.retain(|_| situation.is_healthy() || !situation.is_exclusive());
        let more = faults.split_off(faults.len().min(MAX_FAULTS)).len();
        faults.iter().for_each(|fault| screen.add(format!("check failed: {fault}")));
        if more > 0 {
            screen.add(format!("{} failed", count(more, "more check", "more checks")));
        }
        screen
    }

    /// The headline, each node, the service, and what runs have left.
    fn head(&self, style: &Style, sentences: Sentences, site_file: Option<&Path>) -> Screen {
        let (situation, state) = (&self.situation, self.situation.state().0);
        let mut screen = Screen::new(shown_state(situation), &sentences.translate(&situation.headline(&moment)), style);
        screen.sentences = sentences;
        let (width, identity) = (screen.width, self.loaded.plan.identity.as_ref());
        let name = identity.and_then(|identity| identity.name.as_ref()).map(|name| format!("service name: {name}"));
        let site_file =
            site_file.map(|path| format!("configured in the site file {}", relative_to_cwd(path).display()));
        let origin = Vec::from_iter(name.into_iter().chain(site_file)).join(", ");
        if !origin.is_empty() && identity.is_none_or(|identity| identity.part.is_none()) {
            screen.add(origin);
        }
        if self.loaded.plan.exclusive {
            self.node_table(style, width - 4).iter().for_each(|row| screen.add(row));
        } else {
            self.add_cluster(&mut screen);
        }
        if let Some(answer) = situation.service.as_ref().filter(|_| !situation.awaits_its_address()) {
            screen.add(answer.describe());
        }
        if situation.service.as_ref().is_some_and(|answer| answer.reach == Reach::Local) {
            screen.add(
                "if a firewall admits only clients, add a check that runs on a client to the site file's [service]",
            );
        }
        self.add_findings(&mut screen, style);
        // During an outage it would only be in the way.
        let is_down = state.is_outage() || situation.serves() == Some(Reach::No);
        if let Some(proof) = self.last_proof.as_ref().filter(|_| !is_down) {
            screen.add(proof.describe(&moment(&proof.at)));
        }
        screen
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
            table(&rows, 2, Overflow::Wrap, screen.width - 4).iter().for_each(|row| screen.add(row));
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

    fn node_table(&self, style: &Style, width: usize) -> Vec<String> {
        let inactive = self.situation.inactive();
        let counted = if inactive.len() > MAX_INACTIVE_ROWS { &inactive[..] } else { &[] };
        let mut rows = vec![["NODE", "ROLE", "STATE", "LAG"].map(String::from).to_vec()];
        for node in self.situation.nodes.iter().filter(|node| !counted.contains(&node.name.as_str())) {
            let (role, state) = self.role_and_state(node, style);
            rows.push(vec![
                node.name.clone(),
                role.into(),
                state,
                node.lag.clone().map(|lag| lag.text).unwrap_or_default(),
            ]);
        }
        if !counted.is_empty() {
            rows.push(vec![format!("{} nodes", counted.len()), "inactive".into(), String::new(), String::new()]);
        }
        table(&rows, 2, Overflow::Wrap, width)
    }

    fn role_and_state(&self, node: &Node, style: &Style) -> (&'static str, String) {
        let (situation, evidence) = (&self.situation, node.evidence.clone());
        match node.role {
            Role::Active if situation.active_node().is_none() || style.verbose > 0 => ("active", evidence),
            Role::Active => match situation.serves() {
                Some(Reach::Yes) => ("active", "serves clients".into()),
                Some(Reach::No) => ("active", "service down".into()),
                Some(Reach::Local | Reach::Unknown) => ("active", "unknown whether clients reach it".into()),
                None => ("active", "service not checked".into()),
            },
            Role::PartlyActive { .. } => ("partly active", evidence),
            Role::Stray { .. } => ("not inactive", evidence),
            Role::Standby => ("standby", without_numbers(&evidence)),
            Role::NoStandby { .. } => ("not a standby", describe_no_standby(&evidence).into()),
            Role::Inactive => ("inactive", evidence),
            Role::Unknown => ("unknown", evidence),
        }
    }

    fn add_findings(&self, screen: &mut Screen, style: &Style) {
        let situation @ Situation { work, record, .. } = &self.situation;
        work.clean_ups.iter().for_each(|pending| screen.add(format!("pending clean-up: {}", pending.describe())));
        for (at, lock) in work.locks.iter().enumerate() {
            let first = work.locks[..at].iter().find(|first| lock.run.is_some() && first.run == lock.run);
            let holder = first.map_or(lock.holder.clone(), |first| format!("the same as on {}", first.node));
            screen.add(format!("{} is locked by a run of hawiz: {holder}", lock.node));
        }
        situation.remarks.iter().for_each(|remark| screen.add(remark));
        if situation.state().0 != SystemState::CheckFailed {
            situation.alarms.iter().for_each(|alarm| screen.add(alarm));
        }
        for (node, lines) in &self.diagnosis {
            screen.add(format!("{node}: {}", lines.first().map_or("", String::as_str)));
            // The end of a long line of a log may be a dump.
            let shown = lines.iter().skip(1).map(|line| truncate(line, MAX_LOG_LINE, style.symbols().more));
            shown.for_each(|line| screen.add(format!("  | {line}")));
        }
        if situation.has_no_standby() {
            screen.add("NO STANDBY: no node can take over");
        }
        if situation.state().0 == SystemState::Unknown
            && let Some((node, since)) = record.as_ref().and_then(|r| Some((r.active.as_ref()?, &r.since)))
        {
            screen.add(format!("Last known active node: {node} (since {})", moment(since)));
        }
        if let Some(run) = &work.run {
            let how =
                run.holder.as_ref().map_or("is not finished".into(), |holder| format!("is in progress, by {holder}"));
            screen.add(format!("run {} ({}) {how}", run.id, run.subject));
        }
        if let Some(record) = record.as_ref().filter(|record| style.verbose > 0 && !record.run.is_empty()) {
            screen
                .add(format!("last change of the active node: run {}, {}, by {}", record.run, record.since, record.by));
        }
    }
}
