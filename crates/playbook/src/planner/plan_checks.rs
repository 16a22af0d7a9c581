//! Checks of the finished plan: unique ids, available captures, the syntax of scripts, addresses that move.
//!
//! Invariant: nothing here changes the plan.

use super::Planner;
use super::compile::ScriptText;
use hawiz_core::plan;
use hawiz_core::problem::Problem;
use hawiz_core::shell::syntax;
use std::collections::{BTreeMap, HashSet};
use std::sync::mpsc::Sender;
use std::thread::JoinHandle;

/// Number of scripts for one syntax check. It runs while the plan is still being made.
const BATCH_SIZE: usize = 2000;

/// Runs `sh -n` in a thread of its own.
pub(super) struct SyntaxChecker {
    scripts: Sender<Vec<ScriptText>>,
    said: JoinHandle<Vec<(ScriptText, syntax::Said)>>,
}

impl SyntaxChecker {
    fn new() -> SyntaxChecker {
        let (scripts, met) = std::sync::mpsc::channel::<Vec<ScriptText>>();
        let said = std::thread::spawn(move || {
            let mut seen: HashSet<String> = HashSet::new();
            let mut said = Vec::new();
            for mut some in met {
                some.retain(|(text, ..)| seen.insert(text.clone()));
                let texts: Vec<(&str, bool)> = some.iter().map(|(text, _, closed)| (text.as_str(), *closed)).collect();
                let all = syntax::check(&texts);
                said.extend(some.into_iter().zip(all).filter_map(|(script, said)| Some((script, said?))));
            }
            said
        });
        SyntaxChecker { scripts, said }
    }
}

impl Planner<'_> {
    /// Checks that ids are unique. The journal, answers files and claims identify steps by them.
    pub(super) fn check_unique_ids(&mut self, stages: &[plan::Stage]) {
        let mut gates: BTreeMap<&str, usize> = BTreeMap::new();
        for s in stages {
            *gates.entry(&s.id).or_default() += 1;
        }
        for (id, _) in gates.into_iter().filter(|(_, n)| *n > 1) {
            let playbook = self.files.playbook;
            let p = self.site_problem(None, format!("the stage `{id}` occurs twice in this plan"));
            p.hint = Some("give the stage that `use`s it an `id`".into());
            p.file = playbook;
        }
        let mut seen = HashSet::new();
        for s in stages.iter().flat_map(|s| &s.steps) {
            if !seen.insert(&s.instance) {
                let playbook = self.files.playbook;
                let p = self.site_problem(None, format!("the step `{}` occurs twice in this plan", s.instance));
                p.hint = Some("give it an `id` of its own".into());
                p.file = playbook;
            }
        }
    }

    /// Checks that no later stage needs a capture of a stage with `done`. If `done` is true, the stage is skipped and captures
    /// nothing. Stages with the same `done` are skipped too, so they may need it.
    pub(super) fn check_captures_available(&mut self, stages: &[plan::Stage]) {
        for (n, stage) in stages.iter().enumerate().filter(|(_, s)| s.done.is_some()) {
            let alike = |s: &&plan::Stage| (&s.done, &s.when_on) == (&stage.done, &stage.when_on);
            let needs = |later: &plan::Stage| value_needed_from(stage, &stages[..n], later);
            let Some((later, key)) =
                stages[n + 1..].iter().filter(|s| !alike(s)).find_map(|s| Some((s.id.clone(), needs(s)?)))
            else {
                continue;
            };
            let span = self.out.dones.iter().find(|(id, _)| *id == stage.id).map_or(0..0, |(_, span)| span.clone());
            let text = format!("if this is true, the stage is skipped, and `{later}` lacks its value `{key}`");
            self.problem(&span, text).hint = Some("move the step that captures it to a stage without `done`".into());
        }
    }

    /// Adds scripts to the syntax check.
    pub(super) fn queue_scripts(&mut self, scripts: Vec<ScriptText>) {
        // An analysis runs no script, and follows a validation.
        if self.world.origins.is_some() {
            return;
        }
        // hawiz's tests check what it ships.
        self.scripts.extend(scripts.into_iter().filter(|(_, span, _)| self.pb.shipped_at(span).is_none()));
        if self.scripts.len() >= BATCH_SIZE {
            self.syntax();
        }
    }

    /// Starts the syntax check of the scripts so far.
    pub(super) fn syntax(&mut self) {
        if self.scripts.is_empty() {
            return;
        }
        let scripts = std::mem::take(&mut self.scripts);
        let checking = self.checking.get_or_insert_with(SyntaxChecker::new);
        checking.scripts.send(scripts).expect("the check of the scripts does not panic");
    }

    pub(super) fn collect_results(&mut self) {
        let Some(SyntaxChecker { scripts, said }) = self.checking.take() else { return };
        drop(scripts);
        for ((text, span, _), said) in said.join().expect("the check of the scripts does not panic") {
            let at = self.pb.within(&span, &text, said.line(&text));
            self.problem(&at, format!("this script is not shell: {}", said.why));
        }
    }

    /// Checks that no node has an address that moves.
    pub(super) fn check_node_addresses(&mut self) {
        for (name, node) in &self.site.nodes {
            let Some(address) = &node.address else { continue };
            if self.out.addresses.iter().any(|a| a.to_display() == address.value) {
                let mut p = Problem::new(format!(
                    "`{}` is the address of node `{}`, but the playbook moves it",
                    address.value, name.value
                ))
                .at(address.span.clone())
                .hint("give the node its own address, which stays with it");
                p.file = self.files.site;
                self.problems.push(p);
            }
        }
    }
}

/// The key of a captured value or a role that `later` uses, and that `stage` finds but no `earlier` stage.
pub(super) fn value_needed_from(stage: &plan::Stage, earlier: &[plan::Stage], later: &plan::Stage) -> Option<String> {
    let tells = |stage: &plan::Stage, key: &str| {
        stage.steps.iter().any(|s| {
            let role =
                matches!(&s.what, plan::StepKind::Check(c) if c.role.as_ref().is_some_and(|r| refers_to(key, r)));
            role || s.capture.iter().any(|(_, told)| refers_to(key, told))
        })
    };
    let mut keys: Vec<String> = Vec::new();
    later.for_commands(|c| keys.extend(c.wants.iter().map(|w| w.key.clone())));
    keys.extend(later.steps.iter().filter_map(|s| match &s.place {
        plan::Location::Role(key) => Some(key.clone()),
        _ => None,
    }));
    keys.into_iter().find(|key| tells(stage, key) && !earlier.iter().any(|s| tells(s, key)))
}

/// Whether the key of a run-time value ([`hawiz_core::shell::RuntimeVar`]) contains this capture or role.
fn refers_to(key: &str, name: &str) -> bool {
    key.split(['.', '@']).any(|part| part == name)
}
