//! Adds the details that the advice needs to a situation: the playbook's menu, the service logs, the best failover
//! target, and which nodes can reach the service.

use super::{Survey, cluster, open_roles};
use crate::situation::Role;
use crate::{Nodes, Plans, Situation};
use hawiz_core::plan::{Procedure, Reach, ServiceChecks};
use hawiz_core::records::redundancy::choose_target;
use hawiz_engine::inspect::service_answer;
use hawiz_playbook::planner::FailoverRequest;

impl Survey<'_> {
    pub(super) fn prepare_advice(&self, situation: &mut Situation, files: &dyn Plans, nodes: &mut Nodes) {
        let (plan, playbook) = (self.plan, files.playbook());
        let request = FailoverRequest { from: plan.all.first().cloned(), ..FailoverRequest::default() };
        situation.labels =
            playbook.menu.iter().map(|(name, entry)| (name.as_str().into(), entry.label.clone())).collect();
        if !plan.exclusive {
            situation.cluster = cluster::read(plan, self.inspection, files, nodes);
            let mut findings = self.false_checks(playbook, |_| true).into_iter();
            situation.has_findings = findings.any(|look| !situation.is_due_to_maintenance(plan, look));
            situation.remedy_of_site = cluster::remedy_of_site(plan, self.inspection, files);
            situation.names_target = playbook.has_failover() && open_roles::needs_target(files, &request);
            let steps =
                playbook.menu.iter().filter(|(_, entry)| entry.is_setup && situation.serving_members().is_empty());
            // The wizard's menu asks for the inputs of the others.
            let has_inputs = |procedure: &Procedure| files.plan(procedure.clone(), request.from.clone()).is_ok();
            situation.setup_order = steps.map(|(name, _)| name.as_str().into()).filter(has_inputs).collect();
            situation.preparations = playbook.preparations();
            return;
        }
        situation.read_logs(files, nodes);
        for at in 0..situation.nodes.len() {
            let node = &situation.nodes[at];
            let is_lost = node.is_silent && situation.work.clean_ups.iter().any(|it| it.is_deactivation_of(&node.name));
            situation.nodes[at].is_guarded = is_lost.then(|| self.is_guarded(&node.name, situation, files));
        }
        // In an application, `--to` would leave out the systems that lack that node.
        situation.names_target =
            plan.all.len() > 2 && !(situation.system.is_some() && open_roles::can_choose_target(files, &request));
        let unknown = Vec::from_iter(situation.unknown().into_iter().map(String::from));
        let best = choose_target(&situation.members, &situation.data, situation.node_with_newest_data(), &unknown);
        situation.best_standby = best.ok().map(|(node, _)| node);
        let Some(checks) = plan.service_of(situation.node_with_newest_data()) else { return };
        if situation.holders().is_empty() && situation.serves() == Some(Reach::Unknown) {
            let answers = |node: &str| !self.inspection.unreachable.contains_key(node);
            situation.answers_in_part = self.reach_from(checks, answers, nodes) == Reach::Yes;
        }
        // A site has its own check if a firewall admits only clients.
        if matches!(situation.serves(), Some(Reach::Yes | Reach::Local)) && files.site().service.is_empty() {
            // A shipped `rejoin` tests the connection itself.
            let is_open = !playbook.has_shipped(Procedure::Rejoin);
            for node in situation.nodes.iter_mut().filter(|node| is_open && matches!(node.role, Role::NoStandby { .. }))
            {
                if self.reach_from(checks, |asker| asker == node.name, nodes) == Reach::No {
                    node.has_obstacle = true;
                    situation.remarks.push(format!("{} gets no answer from the service", node.name));
                }
            }
        }
    }

    /// The answer of the checks that these nodes can make.
    fn reach_from(&self, checks: &ServiceChecks, is_asked: impl Fn(&str) -> bool, nodes: &mut Nodes) -> Reach {
        let mut checks = checks.clone();
        checks.steps.retain(|step| ServiceChecks::looks(step).any(|(node, _)| is_asked(node)));
        let others = Vec::from_iter(self.plan.nodes.iter().map(|node| &node.name).filter(|node| !is_asked(node)));
        service_answer(self.plan, &checks, &others, nodes.client, nodes.masker.clone()).reach
    }
}
