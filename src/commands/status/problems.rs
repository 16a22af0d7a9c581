//! The problems of a system, each with its node and its cause: for `status`, its JSON, and the wizard.
//!
//! Invariant: a check that is false or could not run is listed, unless the role of its node explains it.
//! Invariant: a cause is listed once.

use super::SystemStatus;
use crate::runner::check_results::unexplained;
use hawiz_control::situation::{Node, Role};
use hawiz_control::verdict::SystemState;
use hawiz_core::data::LinkState;
use hawiz_core::plan::{LookAnswer, Reach};
use hawiz_core::records::event::LookTaken;
use serde::Serialize;

#[derive(Clone, Debug, Serialize)]
pub(super) struct Problem {
    /// `None` if it concerns the whole system.
    pub node: Option<String>,
    pub text: String,
    /// The lines that belong to it, such as the end of a log.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
    /// It is a check that changes neither a role nor the state.
    #[serde(skip)]
    pub is_minor: bool,
}

#[derive(Default)]
struct Problems(Vec<Problem>);

impl Problems {
    fn add(&mut self, node: Option<&str>, text: impl Into<String>) -> &mut Problem {
        self.0.push(Problem { node: node.map(String::from), text: text.into(), details: Vec::new(), is_minor: false });
        self.0.last_mut().expect("it was just added")
    }

    /// Whether a problem of this node, or of the system, has this cause already.
    fn has(&self, node: Option<&str>, cause: &str) -> bool {
        let is_of_node = |known: &Problem| node.is_none() || known.node.is_none() || known.node.as_deref() == node;
        !cause.is_empty() && self.0.iter().any(|known| is_of_node(known) && known.text.contains(cause))
    }
}

impl SystemStatus {
    /// The causes come before their consequences.
    pub(super) fn problems(&self, is_verbose: bool) -> Vec<Problem> {
        let (situation, mut all) = (&self.situation, Problems::default());
        let plan = self.loaded.shown();
        let checks = unexplained(&plan, &self.inspection);
        for alarm in &situation.alarms {
            all.add(alarm.node.as_deref(), &alarm.text);
        }
        for node in &situation.nodes {
            if let Some(cause) = self.cause_of_role(node).filter(|cause| !all.has(Some(&node.name), cause)) {
                all.add(Some(&node.name), cause);
            }
        }
        let logs = situation.nodes.iter().map(|node| (&node.name, &node.log));
        for (node, lines) in self.diagnosis.iter().map(|(node, lines)| (node, lines)).chain(logs) {
            if let [first, details @ ..] = &lines[..] {
                all.add(Some(node), first).details = details.to_vec();
            }
        }
        if let Some(answer) = situation.service.as_ref().filter(|it| it.reach != Reach::Yes)
            && !situation.awaits_its_address()
        {
            all.add(None, answer.describe());
            if answer.reach == Reach::Local {
                all.add(
                    None,
                    "if a firewall admits only clients, add a check that runs on a client to the site file's [service]",
                );
            }
        }
        self.add_work(&mut all, is_verbose);
        for Node { name, is_guarded, .. } in &situation.nodes {
            let text = match is_guarded {
                Some(true) => {
                    format!("{name} is safe to switch on if `setup` has run there: it then stays inactive at boot")
                }
                Some(false) => format!(
                    "{name} is NOT known to be safe to switch on. Without a boot guard it may start the service, so first cut \
                     it off from the clients and the data"
                ),
                None => continue,
            };
            all.add(Some(name), text);
        }
        for remark in &situation.remarks {
            let has_it = |node: &&Node| node.lag.as_ref().is_some_and(|lag| lag.problem.as_ref() == Some(remark));
            all.add(situation.nodes.iter().find(has_it).map(|node| node.name.as_str()), remark);
        }
        self.add_checks(&mut all, &checks);
        if situation.has_no_standby() {
            all.add(None, "NO STANDBY: no node can take over");
        }
        all.0
    }

    /// What the table has no room for.
    fn cause_of_role(&self, node: &Node) -> Option<String> {
        if self.has_cause_below(node) {
            return (!node.has_failed_storage || node.role == Role::Unknown).then(|| node.evidence.clone());
        }
        if self.is_down(node) && !node.has_failed_storage && node.log.is_empty() {
            return Some("its server is not running".into());
        }
        let data = self.data.iter().find(|data| data.node == node.name).filter(|_| node.role == Role::Standby)?;
        let problem = data.problem.as_ref().map(|why| format!("cannot read its position: {why}"));
        // The loss of the primary explains a link that is only down.
        let is_cut = data.link.as_ref().is_some_and(|it| matches!(it.state, LinkState::Down | LinkState::Unreachable));
        let has_lag_problem = node.lag.as_ref().is_some_and(|lag| lag.problem.is_some());
        problem.or(data.link_fault().filter(|_| !is_cut && !has_lag_problem))
    }

    fn add_work(&self, all: &mut Problems, is_verbose: bool) {
        let work = &self.situation.work;
        for pending in &work.clean_ups {
            let run = if is_verbose { String::new() } else { format!(" (run {})", pending.run) };
            all.add(Some(&pending.node), format!("pending clean-up: {}", pending.describe().replace(&run, "")));
        }
        for (at, lock) in work.locks.iter().enumerate() {
            let first = work.locks[..at].iter().find(|first| lock.run.is_some() && first.run == lock.run);
            let holder = first.map_or(lock.holder.clone(), |first| format!("the same as on {}", first.node));
            all.add(Some(&lock.node), format!("{} is locked by a run of hawiz: {holder}", lock.node));
        }
        if let Some(run) = &work.run {
            let how =
                run.holder.as_ref().map_or("is not finished".into(), |holder| format!("is in progress, by {holder}"));
            all.add(None, format!("run {} ({}) {how}", run.id, run.subject));
        }
    }

    fn add_checks(&self, all: &mut Problems, checks: &[&LookTaken]) {
        let situation = &self.situation;
        for look in checks {
            let is_false = look.answer == LookAnswer::No;
            // A server that is down answers no query.
            let is_down = |node: &Node| self.is_down(node) || node.role == Role::Unknown;
            let is_consequence = !is_false && situation.node(&look.node).is_some_and(is_down);
            let is_in_table =
                situation.cluster.iter().any(|it| it.name == look.node && it.evidence.contains(&look.title));
            let is_intended = situation.is_due_to_maintenance(&self.loaded.plan, look);
            if is_consequence || is_intended || is_in_table || all.has(Some(&look.node), &look.evidence) {
                continue;
            }
            let cause = if look.evidence.is_empty() { String::new() } else { format!(": {}", look.evidence) };
            let text = match is_false {
                true => format!("the check `{}` failed{cause}", look.title),
                false => format!("the check `{}` could not run{cause}", look.title),
            };
            all.add(Some(&look.node), text).is_minor =
                situation.is_exclusive() && situation.state().0 != SystemState::Ok;
        }
    }
}
