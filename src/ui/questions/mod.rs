//! The text above each prompt. This file has the parts that all questions share.
//!
//! Invariant: the text comes from the plan (the commands that will run) and from results of checks with their age. It has no
//! colours and no control codes.
//!
//! The engine does not import `ui`: [`crate::runner`] fills in `lines` and `view` of a [`crate::prompt::Question`].

pub mod application;
pub mod failover;
pub mod gate;
pub mod menus;

use super::labels::{peer_mark, peer_status};
use super::layout::{ago, wrap, wrap_indented};
use super::shell_wrap::{dedent, wrap_command};
use super::short::{Known, beside_or_below};
use super::{Observations, Style, Symbols};
use hawiz_core::escape::{escape_block, escape_line as harmless, exact, truncate};
use hawiz_core::plan::{Plan, Step};
use hawiz_core::shell::{ShellCommand, quote};
use hawiz_core::terms::Terms;

/// Draws questions for a screen of `width` columns.
#[derive(Clone, Copy, Debug)]
pub struct QuestionRenderer {
    pub width: usize,
    pub ascii: bool,
}

impl QuestionRenderer {
    pub(super) fn style(&self) -> Style {
        Style::plain(self.width, self.ascii)
    }

    pub(super) fn marks(&self) -> &'static Symbols {
        self.style().symbols()
    }

    /// Notes of the engine, between the text of a question and its prompt.
    pub fn notes(&self, notes: &[String]) -> Vec<String> {
        notes.iter().flat_map(|note| wrap(&harmless(note), self.width)).collect()
    }

    /// Whether another node is proven inactive, and how long ago.
    pub(super) fn proof(&self, plan: &Plan, node: &str, looks: &Observations) -> Vec<String> {
        let m = self.marks();
        let (mark, text) = match looks.proofs.get(node) {
            None => (m.not_yet, format!("{node} is not checked yet; nothing is changed before that")),
            Some((status, at)) => {
                let age = looks.age(*at).map(|s| format!(" {}", ago(s))).unwrap_or_default();
                (peer_mark(status, m), peer_status(node, status, &age, Terms::of(plan)))
            }
        };
        wrap_indented(&format!("  {mark} {}", harmless(&text)), self.width)
    }

    pub(super) fn unrecorded_nodes(&self, plan: &Plan, looks: &Observations) -> Vec<String> {
        let line = |(node, why): (&String, &String)| {
            let text =
                format!("  {} {node} keeps no record of steps and no lock: {}", self.marks().doubt, harmless(why));
            wrap_indented(&text, self.width)
        };
        looks.unrecorded.iter().filter(|(node, _)| plan.node(node).is_some()).flat_map(line).collect()
    }

    /// The short form of a change, below its title.
    pub(super) fn short_command(&self, plan: &Plan, step: &Step, looks: Option<&Observations>) -> Vec<String> {
        let command = Known::new(plan, step, looks).change(step);
        command
            .map(|command| beside_or_below("    ", Some(&command), 6, self.width, self.marks().more))
            .unwrap_or_default()
            .into_iter()
            .filter(|line| !line.trim().is_empty())
            .collect()
    }

    /// The description of a stage or step from the playbook, at most `most` lines of it.
    pub(super) fn description(&self, about: &str, indent: usize, most: usize) -> Vec<String> {
        let pad = " ".repeat(indent);
        let text = escape_block(about.trim_end());
        let all = wrap(&text, self.width.saturating_sub(indent + 2));
        let mut out: Vec<String> = all.iter().take(most).map(|l| format!("{pad}{l}")).collect();
        if all.len() > most
            && let Some(last) = out.last_mut()
        {
            last.push_str(&format!(" {}", self.marks().more));
        }
        out
    }

    /// The command, then its values in one line.
    pub(super) fn command(
        &self,
        plan: &Plan,
        command: &ShellCommand,
        looks: Option<&Observations>,
        indent: usize,
        most: usize,
    ) -> Vec<String> {
        let more = self.marks().more;
        let pad = " ".repeat(indent);
        let width = self.width.saturating_sub(indent);
        let text = dedent(&command.text.to_display());
        let all = wrap_command(&exact(&text), width);
        let mut out: Vec<String> = all.iter().take(most).map(|l| format!("{pad}{l}")).collect();
        if all.len() > most {
            let last = out.pop().unwrap_or_default();
            out.push(format!("{} {more}", last.trim_end_matches(" \\")));
        }
        let known = command.wants.iter().filter_map(|w| Some((&w.var, plan.value(&looks?.values, &w.key)?)));
        let with: Vec<String> = command
            .binds
            .iter()
            .map(|(name, value)| (name, (**value).clone()))
            .chain(known)
            .map(|(name, value)| format!("{name}={}", String::from_utf8_lossy(&quote(&value.0))))
            .collect();
        if !with.is_empty() {
            let text = format!("with {}", with.join(" "));
            out.push(format!("{pad}{}", truncate(&harmless(&exact(&text)), width, more)));
        }
        out
    }
}
