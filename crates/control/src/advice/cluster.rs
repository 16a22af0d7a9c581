//! Candidate commands for a system that allows several active nodes. The repair and set-up procedures come from its
//! playbook.

use super::{Advice, CORRECT, ranked};
use crate::Situation;
use crate::verdict::SystemState;
use hawiz_core::plan::{Procedure, Reach};
use hawiz_core::suggestion::SuggestedCommand as Command;

impl Situation {
    pub(super) fn restore_cluster(&self) -> Vec<Advice> {
        let (state, silent, mut all) = (self.state().0, self.silent(), Vec::new());
        for lost in silent.iter().take(1).filter(|_| self.has_procedure(Procedure::Failover)) {
            let ways =
                self.targets(lost).into_iter().map(|to| self.fail_over(&format!("If {lost} is lost"), lost, to, true));
            // The cluster has usually moved the service by itself.
            let is_down = self.serves() == Some(Reach::No);
            all.extend(ways.min_by_key(|way| way.refusal().is_some()).map(|way| way.recommended_if(is_down)));
        }
        let setup = self.steps_of_setup();
        let may_be_new = setup.iter().any(|step| step.refusal().is_none());
        if let Some((remedy, any)) = self.remedy_of_site.clone().zip(self.cluster.first()).filter(|_| !may_be_new) {
            let purpose = self.labels.get(&remedy.procedure).map_or("Repair the site", String::as_str);
            all.push(self.candidate(purpose, self.command_of_remedy(remedy, &any.name)));
        }
        for node in self.cluster.iter().filter(|node| !node.is_silent) {
            let Some(remedy) = node.remedy.clone() else { continue };
            let purpose = self
                .labels
                .get(&remedy.procedure)
                .map_or(format!("Repair {}", node.name), |label| format!("{label} ({})", node.name));
            let ways = self.with_remedies(self.candidate(purpose, self.command_of_remedy(remedy, &node.name)));
            if node.serves && ways[0].refusal().is_some() && silent.is_empty() {
                all.extend(self.way_off(&node.name));
            }
            // A new site needs no repair, so one that is not known to work would only mislead.
            let is_unchecked = |way: &Advice| self.outlooks.get(&way.command).is_some_and(|it| it.is_unchecked);
            all.extend(ways.into_iter().filter(|way| !may_be_new || way.refusal().is_none() && !is_unchecked(way)));
        }
        all.extend(setup);
        match &silent[..] {
            [] if all.is_empty() && matches!(state, SystemState::Ok | SystemState::PeerUnknown) => all,
            [] if may_be_new => ranked(all, "Correct the cause, or set up the site if it is new"),
            [] => ranked(all, CORRECT),
            _ if state == SystemState::Ok => Vec::new(),
            nodes if nodes.len() == self.cluster.len() && !self.setup_order.is_empty() => ranked(
                all,
                format!("Bring {} back (in a new installation, create these machines first)", nodes.join(" and ")),
            ),
            nodes if self.serves() == Some(Reach::No) && self.has_procedure(Procedure::Failover) => {
                ranked(all, format!("Wait for the cluster to move the service, or bring {} back", nodes.join(" and ")))
            }
            nodes => ranked(
                all,
                format!(
                    "Bring {} back (a node that will never return must be removed from the cluster and the site file)",
                    nodes.join(" and ")
                ),
            ),
        }
    }

    /// A failover to a node without a fault. Some repairs are refused on a node that serves.
    fn way_off(&self, node: &str) -> Option<Advice> {
        let is_sound = |name: &&str| self.cluster.iter().any(|it| it.name == *name && it.remedy.is_none());
        let ways = self.targets(node).into_iter().filter(is_sound);
        ways.map(|to| self.fail_over(&format!("Move the service before the repair of {node}"), node, to, false))
            .min_by_key(|way| way.refusal().is_some())
    }

    pub(crate) fn step_of_setup(&self, procedure: &Procedure, command: Command) -> Advice {
        let label = self.labels.get(procedure).map_or(procedure.as_str(), String::as_str);
        self.candidate(format!("{label}, if the site is new"), command).recommended_if(false)
    }

    /// Those that are not in effect, up to the first blocked one. A site that is down looks like a new one, so none is recommended.
    pub(crate) fn steps_of_setup(&self) -> Vec<Advice> {
        let may_be_new =
            self.serving_members().is_empty() && self.silent().is_empty() && self.serves() != Some(Reach::Yes);
        let Some(first) = self.cluster.first().filter(|_| may_be_new && self.state().0 != SystemState::Ok) else {
            return Vec::new();
        };
        let mut all: Vec<Advice> = Vec::new();
        for procedure in &self.setup_order {
            let command = self.command(procedure.clone(), &first.name);
            let is_done = self.outlooks.get(&command).is_some_and(|outlook| outlook.changes_nothing);
            if !is_done && all.last().is_none_or(|last| last.refusal().is_none()) {
                all.push(self.step_of_setup(procedure, command));
            }
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::menu::{Action, Circumstances};
    use crate::situation::ClusterNode;
    use crate::situation::Outlook;
    use hawiz_core::plan::ServiceAnswer;
    use hawiz_playbook::playbook::Remedy;

    #[test]
    fn an_operator_who_sets_up_a_site_is_led_from_step_to_step() {
        let mut site = Situation {
            cluster: vec![ClusterNode { name: "a".into(), is_silent: true, ..ClusterNode::default() }],
            has_roles: true,
            preparations: vec!["network".into(), "image".into()],
            setup_order: vec!["install".into(), "create".into()],
            service: Some(ServiceAnswer { reach: Reach::No, evidence: String::new() }),
            ..Situation::default()
        };
        let mut known = Circumstances::default();
        assert_eq!(site.offer(&known).choices[0].action, Action::CheckAgain);
        known.is_setting_up = true;
        for (procedure, node) in [("network", ""), ("image", ""), ("install", "a"), ("create", "a")] {
            site.cluster[0].is_silent = node.is_empty();
            known.take_note_of(&site);
            let (offer, command) = (site.offer(&known), site.command(procedure.into(), node));
            assert_eq!((&offer.choices[0].action, offer.for_person), (&Action::Run(command.clone()), None));
            (known.is_setting_up, known.succeeded) = (false, [known.succeeded, vec![command]].concat());
        }
    }

    #[test]
    fn a_site_that_may_be_new_gets_only_repairs_whose_checks_have_passed() {
        let remedy = Some(Remedy { procedure: "add-server".into(), inputs: Vec::new() });
        let mut site = Situation {
            cluster: vec![ClusterNode { name: "a".into(), remedy, ..ClusterNode::default() }],
            has_roles: true,
            setup_order: vec!["create".into()],
            service: Some(ServiceAnswer { reach: Reach::No, evidence: String::new() }),
            ..Situation::default()
        };
        let commands = |site: &Situation| {
            Vec::from_iter(site.restore_cluster().iter().map(|advice| advice.command.arguments().join(" ")))
        };
        assert_eq!(commands(&site), ["run add-server --on a", "run create --on a"]);
        let repair = site.command("add-server".into(), "a");
        site.outlooks.insert(repair, Outlook { is_unchecked: true, ..Outlook::default() });
        assert_eq!(commands(&site), ["status", "run create --on a"]);
    }
}
