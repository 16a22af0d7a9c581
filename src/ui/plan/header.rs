//! The text around the stages of a plan: the files that were read, missing values, the functions, and the totals.
//!
//! Invariant: the totals are counted from the lines above them ([`super::status`]).

use super::text::TextWriter;
use crate::ui::Emphasis;
use crate::ui::bookkeeping;
use crate::ui::labels::assignment;
use crate::ui::layout::{count, wrap};
use crate::ui::shell_wrap::wrap_command;
use hawiz_core::escape::{display_width, escape_line as harmless, exact};
use hawiz_core::plan::{SHIPPED, SourceFile};

impl TextWriter<'_> {
    pub(crate) fn header(&mut self) {
        let plan = self.plan;
        let what = plan.describe();
        let mode = if self.looks.is_some() { "DRY RUN" } else { "PLAN" };
        self.beside(&harmless(&plan.heading()), &format!("{}   {mode}", harmless(&what)), Emphasis::Strong);
        match self.looks {
            Some(l) => {
                let others = l.nodes.iter().filter(|node| *node != "here").count();
                let n = match (count(others, "node", "nodes"), l.nodes.len() > others) {
                    (_, true) if others == 0 => "this machine".into(),
                    (nodes, true) => format!("{nodes} and this machine"),
                    (nodes, false) => nodes,
                };
                self.prose(0, &format!("Checked {n} just now. Nothing is changed."));
                for (node, why) in &l.unrecorded {
                    self.prose(0, &format!("{node} keeps no record of steps and no lock: {}", harmless(why)));
                }
            }
            None => self.prose(0, "No node was contacted."),
        }
        // The parts of a built-in playbook mean nothing to the operator.
        let is_part = |source: &SourceFile| {
            source.path.ends_with(".sh") || source.path.ends_with(SHIPPED) && source.what != "playbook"
        };
        let sources = plan.sources.iter().filter(|source| self.is_whole() || !is_part(source));
        let read = Vec::from_iter(sources.map(|source| match self.is_whole() {
            true => format!("{} {}", source.what, source.path),
            false => source.path.replace(SHIPPED, " (built into hawiz)"),
        }));
        if !read.is_empty() {
            self.prose(0, &format!("Files read: {}", read.join(", ")));
        }
        if self.is_whole() && !plan.about.is_empty() {
            self.prose(0, &plan.about);
        }
        let from = |secret: &hawiz_core::plan::SecretSpec| match (&secret.argv, &secret.value) {
            (Some(argv), _) => format!("from `{}`", argv.join(" ")),
            (None, Some(_)) => "from the site file".into(),
            (None, None) => "asked for".into(),
        };
        self.table(
            if self.is_whole() { "Secrets to set before you paste a command:" } else { "Secrets:" },
            plan.secrets.iter().map(|s| (s.name.as_str(), format!("secret, {}", from(s)))),
        );
        if !self.is_whole() {
            return;
        }
        let looks = self.looks;
        let unknown = plan.captures.iter().filter(|(k, _)| looks.is_none_or(|l| !l.values.contains_key(k)));
        self.table("Not known yet:", unknown.map(|(key, from)| (key.as_str(), format!("from {from}"))));
        if !plan.env.is_empty() {
            let all: Vec<String> = plan.env.iter().map(|(k, v)| assignment(k, &v.0)).collect();
            self.command("env", &all.join(" "), "", 0);
        }
        if !plan.functions.is_empty() {
            let n = count(plan.functions.len(), "shell function", "shell functions");
            self.prose(0, &format!("Commands call {n}; their text is at the end."));
        }
    }

    /// The shell functions that commands call, at the end because they are long and seldom read.
    pub(crate) fn functions(&mut self) {
        if self.plan.functions.is_empty() || !self.is_whole() {
            return;
        }
        self.line("");
        self.beside("Functions that the commands call", "", Emphasis::Strong);
        for (name, body) in &self.plan.functions {
            let text = format!("{name}() {{\n{}\n}}", body.to_display().trim_matches('\n'));
            wrap_command(&exact(&text), self.style.width).iter().for_each(|l| self.line(l));
        }
    }

    /// Names and their descriptions in two columns.
    pub(crate) fn table<'b>(&mut self, label: &str, rows: impl Iterator<Item = (&'b str, String)>) {
        let rows: Vec<(String, String)> = rows.map(|(n, text)| (harmless(n).into_owned(), text)).collect();
        if rows.is_empty() {
            return;
        }
        self.line(label);
        let most = self.style.width / 3;
        let wide = rows.iter().map(|(n, _)| display_width(n)).filter(|n| *n <= most).max().unwrap_or(0);
        for (name, text) in &rows {
            let mut lines = wrap(&harmless(text), self.style.width.saturating_sub(wide + 4));
            let mut name = name.as_str();
            if display_width(name) > wide {
                self.line(&format!("  {name}"));
                name = "";
            }
            for l in lines.drain(..) {
                self.line(&format!("  {name}{}  {l}", " ".repeat(wide.saturating_sub(display_width(name)))));
                name = "";
            }
        }
    }

    pub(crate) fn footer(&mut self) {
        let t = self.tally;
        let bound = if t.changes > 0 && !self.uncertain.is_empty() { "at most " } else { "" };
        let (changes, checks) = match self.looks {
            None => (t.changes.to_string(), t.not_yet.to_string()),
            Some(_) => (
                counts(&[(t.changes, "to make"), (t.already, "not needed")]),
                counts(&[
                    (t.passed, "passed"),
                    (t.refused, "failed"),
                    (t.unknown, "unknown"),
                    (t.not_yet, "left for the run"),
                ]),
            ),
        };
        self.line("");
        let hint = match (self.looks, self.style.verbose > 0) {
            _ if self.is_whole() => None,
            (None, _) => Some("-v shows all checks, the undos and the whole text of each command."),
            (_, false) => Some("-v adds the checks and the undos."),
            (_, true) => Some("-vv shows the whole text of each command."),
        };
        if let Some(text) = bookkeeping::summary(self.records, "-v").or(hint.map(String::from)) {
            self.prose(0, &text);
        }
        self.prose(0, &format!("Changes: {bound}{changes}. Checks: {checks}."));
        self.irreversible_note();
        if self.looks.is_none() {
            return;
        }
        self.outage_check_lines();
        if let Some(held) = self.looks.and_then(|l| l.held.as_ref()) {
            self.beside("Not ready: another run holds the lock.", "exit 5", Emphasis::Bad);
            return self.prose(2, &harmless(held));
        }
        if self.looks.and_then(|l| l.refuses).map_or(t.ready(), |refuses| !refuses) {
            return self.line("Ready: nothing blocks this run now.");
        }
        let mut why: Vec<String> = Vec::new();
        if t.gone > 0 {
            why.push(format!("{} cannot be reached", count(t.gone, "node", "nodes")));
        }
        if t.unproven > 0 {
            why.push(format!("{} not proven inactive", count(t.unproven, "node is", "nodes are")));
        }
        if t.misfit {
            why.push("the nodes do not have the roles that this failover needs".to_string());
        }
        if t.refused > 0 {
            why.push(count(t.refused, "check failed", "checks failed"));
        }
        if why.is_empty() {
            why.push("the run would be refused".to_string());
        }
        self.beside(&format!("Not ready: {}.", why.join(", ")), "exit 4", Emphasis::Bad);
    }
}

fn counts(parts: &[(usize, &str)]) -> String {
    let parts = Vec::from_iter(parts.iter().filter(|(n, _)| *n > 0).map(|(n, what)| format!("{n} {what}")));
    if parts.is_empty() { "none".into() } else { parts.join(", ") }
}
