//! A step of a plan with its meaning: what it asks, what it changes, and what its undo does.

use crate::fact::{Class, Fact, Statement};
use crate::meaning;
use crate::script::{Script, has_word};
use hawiz_core::plan::{
    self, Location, Look, OnFailure, Operation, Phase, Plan, Procedure, Stage, StepKind, TrueOn, Undo,
};
use hawiz_core::shell::{BEFORE_VAR, ShellCommand};
use hawiz_playbook::planner::{Call, Origins};
use hawiz_playbook::playbook::FindingKind;
use std::ops::Range;

/// The procedure to which a step belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Activate,
    Deactivate,
    Fence,
    Other,
}

#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub planned: plan::Step,
    /// Its position in the plan.
    pub at: usize,
    pub title: String,
    /// The place of its name. `None` for a step that hawiz has added.
    pub span: Option<Range<usize>>,
    pub accepts: Vec<(FindingKind, String)>,
    pub node: String,
    pub part: Part,
    pub phase: Option<Phase>,
    /// The node that is `target` for it.
    pub of: Option<String>,
    /// It has a condition that the site file does not decide.
    pub is_conditional: bool,
    pub call: Call,
    pub script: Script,
    /// The nodes whose name, address or variable its command or its route has.
    pub named: Vec<String>,
    /// A check: what must be true, for each node.
    pub asks: Vec<Statement>,
    /// A change: what is true afterwards. The first one is what its own check asks.
    pub effects: Vec<Statement>,
    /// The undo that the playbook has written, unless it uses `$before`, with the effects that hawiz knows.
    pub undo: Option<(Script, Vec<Statement>)>,
    /// Why its undo does not end its effect.
    pub undo_flaw: Option<String>,
    /// A script without a known opposite. It may change more than its check asks.
    pub is_opaque: bool,
}

impl Step {
    pub fn operation(&self) -> &str {
        &self.call.operation
    }
    pub fn kind(&self) -> Operation {
        self.operation().into()
    }
    pub fn is_change(&self) -> bool {
        self.planned.is_change()
    }
    pub fn is_script(&self) -> bool {
        ["sh", "output", "manual"].contains(&self.operation())
    }
    pub fn is_required(&self) -> bool {
        self.planned.on_failure != OnFailure::Continue
    }
    pub fn can_refuse(&self) -> bool {
        !self.is_change() && self.is_required() && self.part != Part::Fence
    }
    pub fn has_undo_command(&self) -> bool {
        matches!(self.planned.undo(), Some(Undo::Run(_)))
    }
    /// What its own check asks. Only for a change.
    pub fn own(&self) -> &Statement {
        &self.effects[0]
    }
    /// The `done` or the `verify` of a change.
    pub fn own_check(&self) -> Option<&Statement> {
        self.effects.first().filter(|own| own.fact.class != Class::Unchecked)
    }
    pub fn uses_capture_of(&self, other: &Step) -> bool {
        let mut uses = false;
        let is_captured = |key: &String| other.planned.capture.iter().any(|(_, captured)| captured == key);
        self.planned.for_commands(|command| uses |= command.wants.iter().any(|want| is_captured(&want.key)));
        uses
    }
    /// The most definite class of its effects.
    pub fn class(&self) -> Class {
        self.effects.iter().map(|effect| effect.fact.class).min().unwrap_or(Class::Script)
    }
    pub fn ends(&self, statement: &Statement) -> bool {
        self.effects.iter().any(|effect| effect.contradicts(statement))
    }
    /// Whether the statement may be true afterwards, and the step has to do with it.
    pub fn brings(&self, statement: &Statement) -> bool {
        self.effects.iter().any(|effect| effect.fact == statement.fact && !effect.contradicts(statement))
    }
    pub fn opposes(&self, other: &Step) -> bool {
        other.effects.iter().any(|effect| self.ends(effect))
    }
    pub fn is_undo_of(&self, other: &Step) -> bool {
        other.undo.as_ref().is_some_and(|(undo, _)| undo.text == self.script.text && undo.hidden == self.script.hidden)
    }
    /// Whether one of its commands is the undo of the other step, and the command of that step is absent or comes first.
    pub fn has_undo_of(&self, other: &Step) -> bool {
        let undo = other.undo.as_ref().and_then(|(undo, _)| self.script.position_of(undo));
        undo > self.script.position_of(&other.script)
    }
    pub fn reason_for(&self, kind: FindingKind) -> Option<&String> {
        self.accepts.iter().find(|(accepted, _)| *accepted == kind).map(|(_, reason)| reason)
    }
}

/// Its title, as a message quotes it.
impl std::fmt::Display for Step {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}`", self.title)
    }
}

pub(crate) fn node_of(place: &Location) -> &str {
    match place {
        Location::Node(name) | Location::Role(name) => name,
        Location::Here => "here",
        Location::OneOf { key, nodes } => nodes.first().unwrap_or(key),
    }
}

/// Reads the meaning of the parts of one plan.
pub(crate) struct Reader<'p> {
    pub plan: &'p Plan,
    pub origins: &'p Origins,
}

impl Reader<'_> {
    pub fn command(&self, command: &ShellCommand, node: &str) -> Option<(&Call, Script)> {
        let call = self.origins.call(command)?;
        if call.params.contains_key("sh") {
            return Some((call, Script::read(&call.param("sh"), command, self.plan, node)));
        }
        let text = meaning::text_of(call);
        Some((call, Script { whole: text.clone(), text, ..Script::default() }))
    }

    /// What is true if the look says yes.
    pub fn look(&self, look: &Look, node: &str) -> Option<Statement> {
        let statement = match self.command(&look.command, node)? {
            (call, script) if call.params.contains_key("sh") => meaning::of_check(call, &script, node),
            (call, _) => meaning::of_operation(call, node),
        };
        // A script on the control host that names one node asks about that node.
        let is_about = |name: &&String| statement.fact.class == Class::Script && has_word(&statement.fact.name, name);
        let named: Vec<&String> =
            self.plan.nodes.iter().map(|n| &n.name).filter(|n| node == "here" && is_about(n)).collect();
        let mut statement = if let [only] = named[..] { statement.on(only) } else { statement };
        // A script with `$node` asks the same of each node.
        if let Fact { class: Class::Script, name, node } = &mut statement.fact {
            let ends_word = |c: char| !c.is_alphanumeric() && !"-_".contains(c);
            let general = |word: &str| match word.trim_end_matches(ends_word) == node.as_str() {
                true => word.replacen(node.as_str(), "$", 1),
                false => word.to_string(),
            };
            *name = name.split_inclusive(ends_word).map(general).collect();
        }
        Some(statement.negated_if(look.not))
    }

    pub fn constant(&self, look: &Look, node: &str) -> Option<bool> {
        Some(self.command(&look.command, node)?.1.constant()? != look.not)
    }

    fn known_effects(call: &Call, script: &Script, node: &str) -> Vec<Statement> {
        if call.operation == "sh" { meaning::of_change(script, node) } else { vec![meaning::of_operation(call, node)] }
    }

    /// `None` if the site file makes its condition false.
    pub fn step(&self, at: usize, stage: Option<&Stage>, step: &plan::Step) -> Option<Step> {
        let node = node_of(&step.place);
        let conditions = step.when.iter().chain(stage.and_then(|stage| stage.when.as_ref()));
        let answers: Vec<Option<bool>> = conditions.map(|look| self.constant(look, node)).collect();
        if answers.contains(&Some(false)) {
            return None;
        }
        let (command, verify) = match &step.what {
            StepKind::Check(check) => (check.looks.first().map(|(_, look)| &look.command), None),
            StepKind::Change(change) => (Some(&change.run), change.verify.last()),
            StepKind::Manual(manual) => (None, manual.verify.as_ref()),
        };
        let read = command.and_then(|command| self.command(command, node));
        let mut effects = Vec::new();
        if step.is_change() {
            effects.extend(read.iter().flat_map(|(call, script)| Self::known_effects(call, script, node)));
            let is_operation = read.as_ref().is_some_and(|(call, _)| call.operation != "sh");
            if let Some(own) = step.done().or(verify).filter(|_| !is_operation).and_then(|look| self.look(look, node)) {
                effects.retain(|effect| effect.fact != own.fact);
                effects.insert(0, own);
            }
        }
        let (call, script) = read.map(|(call, script)| (call.clone(), script)).unwrap_or_else(|| {
            let (operation, text) = match &step.what {
                StepKind::Manual(manual) => ("manual", manual.text.render()),
                _ => ("", step.instance.clone()),
            };
            (Call { operation: operation.into(), ..Call::default() }, Script { text, ..Script::default() })
        });
        if step.is_change() && effects.is_empty() {
            effects.push(Statement::new(Class::Unchecked, script.key(), node));
        }
        let origin = self.origins.steps.get(&step.id);
        Some(Step {
            planned: step.clone(),
            at,
            title: step.title.render(),
            span: origin.map(|(written, _)| written.name.span.clone()),
            accepts: origin.map(|(written, _)| written.accept.clone()).unwrap_or_default(),
            node: node.into(),
            part: self.part(step),
            phase: stage.and_then(|stage| stage.phase),
            of: stage.and_then(|stage| stage.of.clone()),
            is_conditional: answers.contains(&None) || stage.is_some_and(|stage| stage.done.is_some()),
            call,
            script,
            named: Vec::new(),
            asks: self.asks(step),
            effects,
            undo: self.undo(step, node),
            undo_flaw: None,
            is_opaque: false,
        })
    }

    fn part(&self, step: &plan::Step) -> Part {
        let is_in = |name: &Procedure| self.origins.steps.get(&step.id).is_some_and(|(_, all)| all.contains(name));
        if is_in(&Procedure::Fence) || self.plan.fences.iter().any(|fence| fence.steps.contains(&step.instance)) {
            return Part::Fence;
        }
        let parts = [(Procedure::Activate, Part::Activate), (Procedure::Deactivate, Part::Deactivate)];
        parts.into_iter().find(|(name, _)| is_in(name)).map_or(Part::Other, |(_, part)| part)
    }

    fn asks(&self, step: &plan::Step) -> Vec<Statement> {
        let StepKind::Check(check) = &step.what else { return Vec::new() };
        let statements = check.looks.iter().filter_map(|(place, look)| self.look(look, node_of(place)));
        statements.map(|statement| statement.negated_if(check.true_on == TrueOn::None)).collect()
    }

    fn undo(&self, step: &plan::Step, node: &str) -> Option<(Script, Vec<Statement>)> {
        let Undo::Run(command) = step.undo()? else { return None };
        self.origins.steps.get(&step.id)?.0.undo.as_ref()?;
        let (call, script) = self.command(command, node)?;
        let effects = Self::known_effects(call, &script, node);
        command.wants.iter().all(|want| want.key != BEFORE_VAR).then_some((script, effects))
    }
}
