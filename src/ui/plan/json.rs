//! A plan or a dry run as one JSON object. `docs/reference/events.md` lists its fields.

use super::{PlanSummary, summarize};
use crate::ui::Observations;
use hawiz_core::plan::Plan;
use hawiz_core::problem::Exit;
use hawiz_core::records::comparison::Comparison;
use hawiz_core::records::event::LookTaken;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The result of a dry run, for all its systems so far.
#[derive(Clone, Copy)]
pub struct DryResult {
    pub exit: Exit,
    pub has_changes: bool,
}

impl Default for DryResult {
    fn default() -> Self {
        DryResult { exit: Exit::Ok, has_changes: false }
    }
}

#[derive(Serialize)]
struct PlanJson<'a> {
    format: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    plan: Option<&'a Plan>,
    #[serde(skip_serializing_if = "Option::is_none")]
    looks: Option<Vec<&'a LookTaken>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    unreachable: Option<&'a BTreeMap<String, String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tally: Option<PlanSummary>,
    #[serde(skip_serializing_if = "Option::is_none")]
    way_back: Option<&'a Plan>,
    #[serde(skip_serializing_if = "Option::is_none")]
    returns: Option<&'a Vec<Plan>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    comparisons: Option<&'a Vec<Comparison>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    event: Option<Value>,
}

impl<'a> PlanJson<'a> {
    fn new(plan: &'a Plan, looks: Option<&'a Observations>) -> Self {
        PlanJson {
            format: 1,
            plan: Some(plan),
            looks: looks.map(|l| l.all().into_iter().map(|s| &s.looked).collect()),
            unreachable: looks.map(|l| &l.unreachable),
            way_back: looks.and_then(|l| l.way_back.as_ref()),
            returns: looks.map(|l| &l.returns).filter(|all| !all.is_empty()),
            tally: looks.map(|l| summarize(plan, Some(l))),
            comparisons: looks.map(|l| &l.comparisons).filter(|all| !all.is_empty()),
            event: None,
        }
    }

    fn print(&self, is_one_line: bool) -> Vec<u8> {
        let text = if is_one_line { serde_json::to_string(self) } else { serde_json::to_string_pretty(self) };
        format!("{}\n", hawiz_core::escape::json(&text.unwrap_or_default())).into_bytes()
    }
}

pub(super) fn plan(plan: &Plan, looks: Option<&Observations>) -> Vec<u8> {
    PlanJson::new(plan, looks).print(false)
}

/// The results of the checks, without the plan and its shell text.
pub fn results(plan: &Plan, looks: Option<&Observations>) -> Value {
    json!(PlanJson { plan: None, ..PlanJson::new(plan, looks) })
}

/// Its `event` has the fields of the last event of a run that a script needs. A refused run would change nothing.
pub fn dry_run(
    plan: &Plan,
    looks: &Observations,
    (result, refusals): (DryResult, &[String]),
    is_one_line: bool,
) -> Vec<u8> {
    let changed = result.has_changes && result.exit == Exit::Ok;
    let mut event = json!({ "type": "run-finished", "verdict": "dry", "exit": result.exit.code(), "changed": changed });
    if let Some(why) = looks.held.iter().chain(refusals).cloned().reduce(|one, other| format!("{one}; {other}")) {
        event["why"] = why.into();
    }
    PlanJson { event: Some(event), ..PlanJson::new(plan, Some(looks)) }.print(is_one_line)
}
