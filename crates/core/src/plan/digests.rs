//! Digests of the commands of a plan and of its stages. They show that a stored plan is whole. Answers files have the digests of
//! the planner's `decisions`; those of older versions have these.
//!
//! Invariant: a digest covers everything that a node or an operator sees, and nothing about the files from which the plan was made.
//! Invariant: the same commands have the same digest in every version.

use super::time_limits;
use crate::catalog::DISK;
use crate::digest;
use crate::plan::{self, Plan, StepKind, Undo};
use crate::shell::Value;
use std::collections::HashSet;

/// Lines of the catalogue's library that are newer than a release and only report an error better or sooner. No digest covers them, so
/// that the answers files of that release stay valid.
const ONLY_MESSAGE: [&str; 6] = [
    "# A unit in a restart loop is not waited for.",
    r#"if [ "${_ran-}$1$_is" = yesactive1 ] && systemctl show -p NRestarts "$(service_unit "$2")" | grep -qE '=([3-9]|..+)$'"#,
    r#"then service_told "$2" "$2 ends again and again, and systemd restarts it"; _is=5; fi"#,
    "# The lines of an earlier start would hide the cause.",
    r#"if _x=$(systemctl show -p InvocationID "$_u" 2>/dev/null | grep -x 'InvocationID=..*'); then"#,
    r#"_m=$(journalctl -q --no-pager -o cat -n 3 "_SYSTEMD_INVOCATION_ID=${_x#*=}" 2>/dev/null) || :; fi"#,
];

/// Whether the digests in a plan match its contents. `ways`: also compares the digest of the whole plan, which covers how nodes are
/// reached. Another control host may reach them in another way.
pub fn holds(plan: &Plan, ways: bool) -> bool {
    let stages = plan.stages.iter().all(|stage| stage.digest == stage_digest(plan, stage));
    let instead = plan.failover.as_ref().and_then(|f| f.instead.as_deref());
    stages && (!ways || plan.digest == plan_digest(plan)) && instead.is_none_or(|plan| holds(plan, ways))
}

/// The digest of everything that nodes will see. The contents of the stages are covered by their own digests.
pub fn plan_digest(plan: &Plan) -> String {
    let stages: Vec<_> = plan.stages.iter().map(|s| (&s.id, &s.title, &s.gate, &s.digest)).collect();
    let roles = plan.failover.as_ref().map(|f| (&f.from, f.unplanned, f.instead.as_ref().map(|p| &p.digest)));
    let usual = digest::json(&(
        (plan.format, &plan.procedure, &plan.title, &plan.about, &plan.target, &plan.nodes),
        (&plan.env, covered_functions(plan, |_| true), &plan.inputs, &plan.secrets, &plan.captures),
        (plan.exclusive, plan.activates, &plan.proof, &plan.closing, &plan.undone, &plan.paths, &plan.addresses),
        (&plan.reactivation, roles, &plan.fences, &plan.moving, &plan.alive),
        stages,
    ));
    // A playbook without `standby` has the digests of older versions.
    if plan.standby.is_empty() { usual } else { digest::json(&(usual, &plan.standby)) }
}

/// The digest of everything that a gate allows: the checks of its stage, its steps, and the functions that they call.
pub fn stage_digest(plan: &Plan, stage: &plan::Stage) -> String {
    let mut called = HashSet::new();
    stage.for_commands(|c| called.extend(&c.functions));
    let functions = covered_functions(plan, |name| called.contains(name));
    let mut steps = time_limits::covered(&stage.steps);
    for step in &mut steps {
        let StepKind::Change(change) = &mut step.what else { continue };
        let undo = if let Undo::Run(command) = &mut change.undo { Some(command) } else { None };
        for command in [&mut change.run].into_iter().chain(undo) {
            if command.functions.iter().any(|name| name.starts_with(DISK)) {
                command.functions.retain(|name| !name.starts_with(DISK));
                command.text = covered_text(&command.text);
            }
        }
    }
    digest::json(&(&plan.env, functions, &stage.when, &stage.done, &stage.when_on, steps))
}

/// A flush makes no other change, so the answers files of the releases without it stay valid.
fn covered_text(text: &Value) -> Value {
    let is_covered = |line: &&[u8]| {
        let line = line.trim_ascii();
        !ONLY_MESSAGE.iter().any(|known| line == known.as_bytes()) && !line.starts_with(b"_disk_flush ")
    };
    let lines = text.0.split(|byte| *byte == b'\n');
    let as_released = lines.map(|line| if line == b"  _disk_flush /etc/hawiz" { b"  sync" } else { line });
    Value(Vec::from_iter(as_released.filter(is_covered)).join(&b'\n'))
}

fn covered_functions(plan: &Plan, is_called: impl Fn(&String) -> bool) -> Vec<(&String, Value)> {
    let covered = plan.functions.iter().filter(|(name, _)| is_called(name) && !name.starts_with(DISK));
    covered.map(|(name, text)| (name, covered_text(text))).collect()
}
