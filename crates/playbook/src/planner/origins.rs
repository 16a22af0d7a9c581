//! What the commands and steps of a plan were made from. A plan has only shell text, which does not tell its meaning.
//!
//! Invariant: noting the origins does not change the plan.

use super::scope::Scope;
use crate::playbook::Step;
use hawiz_core::catalog::{self, Param, ParamList, ParamResolver};
use hawiz_core::plan::Procedure;
use hawiz_core::shell::{ShellCommand, Word};
use serde::Serialize;
use serde_json::Value as Json;
use std::collections::{BTreeMap, HashMap};

/// An operation with the values of its parameters. A script is the parameter `sh`.
#[derive(Clone, Debug, Default)]
pub struct Call {
    pub operation: String,
    pub params: BTreeMap<String, Vec<String>>,
}

impl Call {
    /// The values of a parameter as one text; empty if it is not given.
    pub fn param(&self, name: &str) -> String {
        self.params.get(name).map(|values| values.join(" ")).unwrap_or_default()
    }
}

#[derive(Debug, Default)]
pub struct Origins {
    /// By the text of the command.
    calls: HashMap<Vec<u8>, Call>,
    /// By id, each with the procedures that led to it, the outermost first.
    pub steps: HashMap<String, (Step, Vec<Procedure>)>,
}

impl Origins {
    /// `None` for a command that the playbook does not name, such as the own check of an operation.
    pub fn call(&self, command: &ShellCommand) -> Option<&Call> {
        self.calls.get(&command.text.0)
    }
}

/// Notes the operation of a command, if the origins are wanted.
pub(super) fn note(command: &ShellCommand, operation: &impl Serialize, scope: &Scope) {
    let Some(origins) = &scope.world.origins else { return };
    let Ok(Json::Object(table)) = serde_json::to_value(operation) else { unreachable!("an operation is a table") };
    // A scope of its own, because reading a parameter notes its run-time values.
    let mut own = Scope::new(scope.world, scope.on.clone(), scope.cast);
    own.loops = scope.loops.clone();
    for (operation, given) in table {
        let param = |(name, value): (&String, &Json)| match value.as_str() {
            Some(script) if catalog::is_script_param(&operation, name) => (name.clone(), vec![script.to_string()]),
            _ => (name.clone(), scope.world.unnoticed(|| values(value, &own))),
        };
        let params = match &given {
            Json::String(script) => BTreeMap::from([("sh".to_string(), vec![script.clone()])]),
            table => table.as_object().into_iter().flatten().map(param).collect(),
        };
        origins.borrow_mut().calls.insert(command.text.0.clone(), Call { operation, params });
    }
}

fn values(param: &Json, scope: &Scope) -> Vec<String> {
    match param {
        Json::Null => Vec::new(),
        Json::String(text) => {
            scope.words(&ParamList(vec![Param(text.clone())])).unwrap_or_default().iter().map(Word::render).collect()
        }
        Json::Array(items) => items.iter().flat_map(|item| values(item, scope)).collect(),
        Json::Object(table) => table.values().flat_map(|item| values(item, scope)).collect(),
        other => vec![other.to_string()],
    }
}
