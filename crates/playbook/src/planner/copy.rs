//! Compiles `run.copy`: a check of the file on its node, then the change on the node of the step.
//!
//! Invariant: the plan has the command that prints the content, never the content.

use super::compile::catalogue_command;
use super::scope::{Binding, Scope, StepLocation};
use super::steps::location;
use super::{Planner, RoleBindings};
use crate::playbook::{OnFailure, Step};
use hawiz_core::catalog::{self, COPIED, Copy, ParamResolver};
use hawiz_core::plan::{self, ExitMeaning, Look, StepKind, TrueOn};
use hawiz_core::shell::{RuntimeVar, Stdin, StdinPart, Word, variable_name};
use std::ops::Range;
use std::time::Duration;

/// The source of a copy, for the change that writes it.
pub(super) struct CopySource {
    pub state: RuntimeVar,
    pub content: Stdin,
}

impl Planner<'_> {
    /// Adds the check on the source. Returns `None` after a problem, or if the step's node is the source.
    pub(super) fn copy_source(
        &mut self,
        (id, span): (&str, &Range<usize>),
        step: &Step,
        copy: &Copy,
        cast: &RoleBindings,
        (on, items): (&StepLocation, &[(String, Binding)]),
        out: &mut Vec<plan::Step>,
    ) -> Option<CopySource> {
        let node = {
            let mut scope = Scope::new(&self.world, on.clone(), cast);
            scope.loops = items.to_vec();
            scope.word(&copy.from).map(|w| w.as_constant().map(|v| v.to_display()))
        };
        let node = match node {
            Ok(Some(node)) => node,
            Ok(None) => {
                self.problem(span, "`copy`: the node `from` must be known when planning");
                return None;
            }
            Err(why) => {
                self.problem(span, format!("`copy`: {why}"));
                return None;
            }
        };
        let source = match node.as_str() {
            "here" => StepLocation::Here,
            _ => StepLocation::Node(node.clone()),
        };
        if node != "here" {
            self.check_node_exists(&node)?;
        }
        if cast.lost.as_ref() == Some(&node) {
            self.is_never_contacted(span, &node);
            return None;
        }
        if source == *on {
            return None;
        }
        let made = {
            let mut scope = Scope::new(&self.world, source.clone(), cast);
            scope.loops = items.to_vec();
            let made = catalog::copy_source(copy, &scope);
            let wants = scope.take_runtime_vars();
            made.map(|(state, read)| {
                (catalogue_command(state, &wants, &scope), catalogue_command(read, &wants, &scope))
            })
        };
        let (state, read) = match made {
            Ok(made) => made,
            Err(why) => {
                self.problem(span, format!("`copy`: {why}"));
                return None;
            }
        };
        let shown = read.text.to_display();
        let path = shown.lines().last().unwrap_or_default().trim_start_matches("base64 <").to_string();
        let key = variable_name(&format!("copied {path} {node}"));
        let (id, instance) = (format!("{id}-source"), format!("{id}-source@{node} {path}"));
        if !out.iter().any(|s| s.instance == instance) {
            let place = location(&source);
            let look = Look { command: state, not: false, reading: ExitMeaning::Catalog, kind: "copy".into() };
            let looks = vec![(place.clone(), look)];
            self.out.captures.push((key.clone(), id.clone()));
            out.push(plan::Step {
                id: id.clone(),
                instance,
                items: Vec::new(),
                title: Word::literal(format!("{node} has {path}")),
                about: String::new(),
                place,
                what: StepKind::Check(plan::Check {
                    looks,
                    true_on: TrueOn::All,
                    role: None,
                    same: false,
                    comparison: None,
                    lost: 0,
                }),
                when: None,
                within: Duration::ZERO,
                every: Duration::from_secs(2),
                deadline: Some(Duration::from_secs(30)),
                look_deadline: Duration::from_secs(30),
                tries: 1,
                wait: Duration::from_secs(3),
                on_failure: match step.on_failure {
                    None | Some(OnFailure::Stop) => plan::OnFailure::Stop,
                    Some(OnFailure::Ask) => plan::OnFailure::Ask,
                    Some(OnFailure::Continue) => plan::OnFailure::Continue,
                },
                capture: vec![(COPIED.into(), key.clone())],
                show: false,
                exclusive: false,
                early: None,
                temporary: false,
                with_previous: false,
                chain: false,
                implied_by: None,
                only_early: false,
                if_reachable: false,
                prefer: None,
                reverses: Vec::new(),
            });
        }
        let name = variable_name(&format!("content {path} {node}"));
        let content = Stdin(vec![StdinPart::Output { name, node, command: Box::new(read) }]);
        Some(CopySource { state: RuntimeVar { var: COPIED.into(), key, from: id }, content })
    }
}
