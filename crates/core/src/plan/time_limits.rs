//! The time limits that a playbook does not name: those of fence agents, and those of the checks of a change.

use crate::catalog::Deadlines;
use crate::shell::{Stdin, StdinPart};
use std::time::Duration;

/// Default time limit of a command of an agent.
pub const DEADLINE: Duration = Duration::from_secs(60);
/// Default time limit of `off`. Agents wait up to 150 s for the power to go off (`power_timeout`), and as long again for the answers
/// of the device.
const OFF: Duration = Duration::from_secs(310);

/// Returns the time limit of `off` for a device without `deadline`. It is never shorter than the agent's own.
pub fn patience(stdin: Option<&Stdin>) -> Duration {
    let said: String = stdin
        .iter()
        .flat_map(|Stdin(parts)| parts)
        .filter_map(|p| if let StdinPart::Text(text) = p { Some(text.to_display()) } else { None })
        .collect();
    let seconds = |name: &str| {
        let value = said.lines().rev().find_map(|l| l.strip_prefix(name)?.strip_prefix('='));
        value.and_then(|v| v.trim().parse::<f64>().ok()).filter(|v| (0.0..1e6).contains(v)).unwrap_or(0.0)
    };
    // The agent's limit does not include the time for its requests to the device.
    let own = 2.0 * seconds("power_timeout") + seconds("power_wait") + seconds("delay") + 60.0;
    OFF.max(Duration::from_secs(own as u64))
}

/// Returns the time limit of `done` and `verify` for a change with this `deadline`. A copy may take a day, but a check that takes
/// more than ten minutes hangs.
pub fn of_done(deadline: Option<Duration>) -> Duration {
    deadline.unwrap_or_default().clamp(Deadlines::default().look, Duration::from_secs(600))
}
