//! Determines each node's role in a system that allows several active nodes. Each stage of the `roles` procedure
//! defines one role, and a node has the first role whose checks all pass.
//!
//! Invariant: only read-only commands are sent.

use crate::situation::ClusterNode;
use crate::{Nodes, Plans};
use hawiz_core::plan::{LookAnswer, LookPurpose, Plan};
use hawiz_core::records::event::LookTaken;
use hawiz_engine::inspect::{Inspection, inspect_quickly};
use hawiz_playbook::playbook::{ROLES, Remedy};

const MAINTENANCE: &str = "roles/maintenance";

/// `seen`: the inspection of `status`, which is `plan`.
pub(crate) fn read(plan: &Plan, seen: &Inspection, files: &dyn Plans, nodes: &mut Nodes) -> Vec<ClusterNode> {
    let read_one = |name: &String| {
        let mut node = role_of(name, seen, files, nodes).unwrap_or_default();
        let mut faults = seen.looks.iter().filter(|look| look.node == *name && look.answer == LookAnswer::No);
        node.remedy = node.remedy.or_else(|| faults.find_map(|look| remedy_of(look, plan, files)));
        if let Some(why) = seen.unreachable.get(name) {
            (node.is_silent, node.evidence) = (true, format!("cannot be reached: {why}"));
        }
        ClusterNode { name: name.clone(), ..node }
    };
    plan.all.iter().map(read_one).collect()
}

/// The remedy of the first false check of `status` on another machine than the members, such as the load balancer.
pub(crate) fn remedy_of_site(plan: &Plan, seen: &Inspection, files: &dyn Plans) -> Option<Remedy> {
    let mut faults = seen.looks.iter().filter(|look| !plan.all.contains(&look.node) && look.answer == LookAnswer::No);
    faults.find_map(|look| remedy_of(look, plan, files))
}

fn remedy_of(look: &LookTaken, plan: &Plan, files: &dyn Plans) -> Option<Remedy> {
    let step = plan.steps().find(|step| step.instance == look.step && look.purpose == LookPurpose::Check)?;
    files.playbook().remedy_of(&step.id)
}

fn role_of(name: &str, seen: &Inspection, files: &dyn Plans, nodes: &mut Nodes) -> Option<ClusterNode> {
    let (declared, mut node) = (files.playbook().roles()?, ClusterNode::default());
    let mut plan = files.plan(ROLES.into(), Some(name.into())).ok()?;
    for stage in std::mem::take(&mut plan.stages) {
        let role = (stage.id.clone(), stage.title.clone());
        plan.stages = vec![stage];
        let options = nodes.options();
        let found = inspect_quickly(&plan, seen, nodes.client, options);
        let serves =
            declared.iter().any(|stage| stage.service && stage.ident().as_deref() == role.0.rsplit('/').next());
        let is_true = !found.verdicts.is_empty() && found.verdicts.iter().all(|answer| *answer == LookAnswer::Yes);
        // This stage only explains why a node has no role. The remedy of the earlier ones ends that.
        if role.0 == MAINTENANCE && files.playbook().has_shipped(ROLES.into()) {
            if is_true {
                (node.is_in_maintenance, node.evidence) = (true, "out for maintenance".into());
            }
            continue;
        }
        if is_true {
            return Some(ClusterNode { role: Some(role), serves, may_serve: node.may_serve, ..ClusterNode::default() });
        }
        node.may_serve |= serves && !found.verdicts.is_empty() && !found.verdicts.contains(&LookAnswer::No);
        if let Some(look) = found.looks.iter().rfind(|look| look.answer != LookAnswer::Yes) {
            let printed = if look.evidence.is_empty() { String::new() } else { format!(": {}", look.evidence) };
            let is_false = look.answer == LookAnswer::No;
            node.evidence = match is_false {
                true => format!("the check `{}` failed{printed}", look.title),
                false => format!("the check `{}` has no result{printed}", look.title),
            };
            node.remedy = remedy_of(look, &plan, files).filter(|_| is_false).or(node.remedy);
        }
    }
    Some(node)
}
