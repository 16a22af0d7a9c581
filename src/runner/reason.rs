//! The reason that an operator must give for some runs.

use crate::cli::{GlobalArgs, RunArgs};
use crate::console::{ends_with, is_interactive, print};
use crate::load::LoadedPlan;
use crate::prompt::terminal::Terminal;
use crate::prompt::{Answer, Prompter, Question};
use crate::ui::parse_time;
use anyhow::Context;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_journal::journal::{self};

/// A failover within `min-interval` of another one needs a reason, from `--comment` or the operator.
/// Returns `None` if no reason is needed.
pub fn require_reason(common: &GlobalArgs, loaded: &LoadedPlan, args: &RunArgs) -> Result<Option<String>, Fatal> {
    let comment = args.comment.clone().filter(|c| !c.trim().is_empty());
    let interval = loaded.min_interval.filter(|_| loaded.plan.failover.is_some() && comment.is_none());
    let Some(interval) = interval else { return Ok(args.comment.clone()) };
    let Some(last) = journal::latest_failover_of(&common.state_dir()?, &common.system_of(&loaded.plan))? else {
        return Ok(None);
    };
    let when = match parse_time(&last.ended).map(|ended| (chrono::Utc::now() - ended).to_std()) {
        Some(Ok(elapsed)) if elapsed < interval => format!("{}s ago, less than", elapsed.as_secs()),
        Some(Err(_)) => "before the clock was set back, perhaps within".into(),
        _ => return Ok(None),
    };
    let text = format!(
        "run `{}` failed over {when} `min-interval` ({}s): the system itself may be at fault",
        last.id,
        interval.as_secs()
    );
    if !is_interactive() {
        return Err(Fatal::new(Exit::NotReady, text).hint("to fail over again, give the reason: --comment TEXT"));
    }
    let mut terminal = Terminal::new(None, Box::new(|| None), true)
        .context("cannot ask on this terminal")
        .map_err(ends_with(Exit::Internal))?;
    print(&format!("{text}\n"));
    let question =
        Question::Input { name: "reason".into(), prompt: "Why fail over again?".into(), choices: Vec::new() };
    loop {
        match terminal.ask(&question).answer {
            Answer::Text(why) if !why.to_display().trim().is_empty() => return Ok(Some(why.to_display())),
            Answer::Text(_) | Answer::Again => {}
            _ => return Err(Fatal::new(Exit::Declined, "no reason was given; nothing was run")),
        }
    }
}
