//! The stories in Python, which boot their own hosts.

use crate::hosts::{can_boot, run_script, text};
use std::process::{Command, Output};
use testkit::Story;

/// `line` is a module below `tests`, and its arguments.
fn command(line: &str) -> Command {
    let mut python = Command::new("python3");
    python.args(["-B", "-m"]).args(format!("tests.{line}").split(' ')).current_dir(testkit::project());
    python.env("HAWIZ_UNDER_TEST", testkit::program());
    python
}

/// Plays a story with every `n`-th of its long cases, if the hosts of its world can be booted.
#[track_caller]
pub fn story(world: &str, line: &str, n: usize) {
    let script = |cases: &str| -> Output { run_script(command(line).env("HAWIZ_CASES", cases)) };
    if can_boot(line, world) {
        Story::new(script).sampled(n).play();
    }
}

/// Runs a few rounds of a campaign.
#[track_caller]
pub fn campaign(world: &str, line: &str) {
    if can_boot(line, world) {
        let out = run_script(&mut command(line));
        assert!(out.status.success(), "{}\n{}", text(&out.stdout), text(&out.stderr));
    }
}
