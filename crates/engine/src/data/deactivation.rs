//! What a deactivation notes for a later `activate` or `rollback`.

use super::examine::{DataContext, false_checks, probe, standby_fault};
use crate::{Context, EngineResult};
use hawiz_core::data::{DataComparison, NodeData, Role};
use hawiz_core::plan::{Proof, Step, StepKind};
use hawiz_core::records::event::{Event, PeerStatus};
use hawiz_core::records::system_record::FormerNode;

/// Finds out who follows a node that is about to be deactivated. Afterwards no check could tell.
pub(super) fn note_standbys(cx: &mut Context) -> EngineResult {
    let plan = cx.run.plan;
    let (Some(data), Some(closing)) = (&plan.data, &plan.closing) else { return Ok(()) };
    let is_recorded = cx.nodes.system_record(cx.run).is_some_and(|record| record.active == plan.target);
    if !is_recorded
        && !cx.run.position.is_resumed
        && !matches!(cx.prover.run_proof(cx.run, cx.nodes, closing)?, PeerStatus::Active(_))
    {
        return Ok(());
    }
    // A stray part of the service does not give this node newer data than the one in the record has.
    let record = cx.nodes.system_record(cx.run).unwrap_or_default();
    if record.last_active().is_some_and(|last| last != closing.node) && !has_whole_service(cx, closing)? {
        return Ok(());
    }
    let mut former = FormerNode { node: closing.node.clone(), standbys: Vec::new(), position: None };
    for checks in &data.standby {
        if cx.answers(&checks.node) && standby_fault(plan, cx, checks)?.is_none() {
            former.standbys.push(checks.node.clone());
        }
    }
    cx.run.position.former = Some(former);
    read_target(cx).map(drop)
}

/// A server takes writes without its address, too.
fn has_whole_service(cx: &mut Context, inactive: &Proof) -> EngineResult<bool> {
    let found = false_checks(cx, inactive)?;
    let is_address = |step: &Step| match &step.what {
        StepKind::Check(check) => check.looks.iter().all(|(_, look)| look.kind.checks_address()),
        _ => false,
    };
    Ok(inactive.steps.iter().all(|step| is_address(step) || found.contains(&step)))
}

/// Reads where the writes of a primary have ended. A later crash may lose those that were not on a disk.
pub(crate) fn note_position(cx: &mut Context) -> EngineResult {
    let was_primary = cx.run.state.data.iter().flat_map(|then| &then.nodes).any(|data| data.is(Role::Primary));
    if was_primary && let Some(former) = cx.run.position.former.clone() {
        let position = read_target(cx)?.map(|data| data.position);
        cx.run.position.former = Some(FormerNode { position, ..former });
    }
    Ok(())
}

fn read_target(cx: &mut Context) -> EngineResult<Option<NodeData>> {
    let plan = cx.run.plan;
    let nodes = probe(plan, cx, Some(plan.target.as_deref().as_slice()))?;
    let data = nodes.first().cloned();
    if data.is_some() {
        cx.run.record(Event::DataCompared(DataComparison { nodes, findings: Vec::new(), accepted: true }))?;
    }
    Ok(data)
}
