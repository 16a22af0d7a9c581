//! Prints a plan, for dry runs and `hawiz plan`. A dry run is the printed plan with the results of its checks; the engine has no
//! dry-run mode.
//!
//! Invariant: every command is printed as the engine sends it ([`hawiz_core::shell::ShellCommand::source`]): byte for byte in
//! `--format sh` ([`self::shell`]), and wrapped without changing it in the whole text and Markdown. Values that are not known yet are
//! shown as `$name`, with the step that provides them. In the other formats, quoted text of several lines is indented; use `sh`
//! for pasting.

pub mod certainty;
mod checklist;
pub mod data;
mod effects;
mod failover;
pub mod header;
pub mod json;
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
        PlanFormat::Md if style.verbose <= 0 => checklist::render(&data::with_comparison(plan), looks).into_bytes(),
        PlanFormat::Md => self::markdown::render(&data::with_comparison(plan), looks).into_bytes(),
        PlanFormat::Sh => self::shell::render(&data::with_comparison(plan)),
        PlanFormat::Json => json::plan(plan, looks),
    }
}
