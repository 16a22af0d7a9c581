//! Prints a plan, for dry runs and `hawiz plan`. A dry run is the printed plan with the results of its checks; the engine has no
//! dry-run mode.
//!
//! Invariant: every command is printed as the engine sends it ([`hawiz_core::shell::ShellCommand::source`]): byte for byte in
//! `--format sh` ([`self::shell`]), and wrapped without changing it in Markdown and with `-v`. Values that are not known yet are
//! shown as `$name`, with the step that provides them. In the other formats, quoted text of several lines is indented; use `sh`
//! for pasting.

pub mod certainty;
pub mod data;
mod effects;
mod failover;
pub mod header;
pub mod markdown;
mod overview;
pub mod parts;
pub mod printed_values;
pub mod shell;
mod shell_ending;
pub mod status;
pub mod text;

pub use self::status::{PlanSummary, StepStatus, step_status, summarize};
use self::text::TextWriter;
pub use self::text::{remaining_text, stage_commands, stage_text};
use super::{Observations, Style};
use hawiz_core::plan::Plan;
use serde::Serialize;

/// `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlanFormat {
    Text,
    Md,
    Sh,
    Json,
}

/// Prints the plan, with `looks` as a dry run. Returns bytes, because values in `sh` need not be UTF-8.
pub fn render(plan: &Plan, looks: Option<&Observations>, format: PlanFormat, style: &Style) -> Vec<u8> {
    match format {
        PlanFormat::Text => {
            let looks = looks.map(|looks| status::with_early_values(plan, looks));
            TextWriter::new(plan, looks.as_ref(), style).print().into_bytes()
        }
        PlanFormat::Md => self::markdown::render(&data::with_comparison(plan), looks).into_bytes(),
        PlanFormat::Sh => self::shell::render(&data::with_comparison(plan)),
        PlanFormat::Json => json(plan, looks),
    }
}

/// The plan with the results of its checks: `{"format": 1, "plan": {…}, "looks": […], "unreachable": {…}}`.
fn json(plan: &Plan, looks: Option<&Observations>) -> Vec<u8> {
    #[derive(Serialize)]
    struct PlanJson<'a> {
        format: u32,
        plan: &'a Plan,
        #[serde(skip_serializing_if = "Option::is_none")]
        looks: Option<Vec<&'a hawiz_core::records::event::LookTaken>>,
        #[serde(skip_serializing_if = "Option::is_none")]
        unreachable: Option<&'a std::collections::BTreeMap<String, String>>,
        #[serde(skip_serializing_if = "Option::is_none")]
        tally: Option<PlanSummary>,
        #[serde(skip_serializing_if = "Option::is_none")]
        way_back: Option<&'a Plan>,
        #[serde(skip_serializing_if = "Option::is_none")]
        returns: Option<&'a Vec<Plan>>,
        #[serde(skip_serializing_if = "Option::is_none")]
        comparisons: Option<&'a Vec<hawiz_core::records::comparison::Comparison>>,
    }
    let whole = PlanJson {
        format: 1,
        plan,
        looks: looks.map(|l| l.all().into_iter().map(|s| &s.looked).collect()),
        unreachable: looks.map(|l| &l.unreachable),
        way_back: looks.and_then(|l| l.way_back.as_ref()),
        returns: looks.map(|l| &l.returns).filter(|all| !all.is_empty()),
        tally: looks.map(|l| summarize(plan, Some(l))),
        comparisons: looks.map(|l| &l.comparisons).filter(|all| !all.is_empty()),
    };
    let text = serde_json::to_string_pretty(&whole).unwrap_or_default();
    format!("{}\n", hawiz_core::escape::json(&text)).into_bytes()
}
