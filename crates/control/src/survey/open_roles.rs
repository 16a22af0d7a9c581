//! Whether the files leave the target of a failover open.

use crate::Plans;
use hawiz_core::plan::Procedure;
use hawiz_playbook::planner::{FailoverRequest, known_target};

/// Whether the plan of a failover lacks only `--to`.
pub(crate) fn needs_target(files: &dyn Plans, roles: &FailoverRequest) -> bool {
    known_target(files.playbook(), files.site(), roles).is_none()
        && files.plan_with(Procedure::Failover, None, Some(roles.clone()), &[]).is_err()
}

/// Whether the target is still open, and the playbook has a `standby` check that can rank the candidates.
pub(crate) fn can_choose_target(files: &dyn Plans, roles: &FailoverRequest) -> bool {
    let mut checks = files.playbook().standby().into_iter().flatten().flat_map(|stage| &stage.steps);
    known_target(files.playbook(), files.site(), roles).is_none()
        && checks.any(|check| check.prefer.is_some() || check.probe)
}
