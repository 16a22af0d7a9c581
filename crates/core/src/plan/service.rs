//! The checks that a client of the service would make, and what their answers on several nodes mean.
//!
//! Invariant: the serving node's own answer counts only if no other node could ask. It does not pass the network.

use super::{Location, Look, LookAnswer, Plan, Step, StepKind};
use crate::node_client::LATE;
use crate::records::event::LookTaken;
use serde::{Deserialize, Serialize};

/// The ids of the site file's checks begin with this.
pub const OF_SITE: &str = "site/service/";

/// The checks of the service while one node serves.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ServiceChecks {
    /// `None` if several nodes may be active.
    pub node: Option<String>,
    pub steps: Vec<Step>,
    /// The TCP ports that the playbook's checks name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<String>,
}

/// The result of a check of the service, the worst one first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reach {
    No,
    Unknown,
    /// It answers on its own node. The check failed from another node, and passed from none.
    Local,
    Yes,
}

/// The result of one or all checks.
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceAnswer {
    pub reach: Reach,
    /// The check, its node and its output.
    pub evidence: String,
}

impl ServiceAnswer {
    /// The result as a sentence.
    pub fn describe(&self) -> String {
        let what = match self.reach {
            Reach::No => "the service does not answer",
            Reach::Unknown => "the service state is unknown",
            Reach::Local => "the service answers locally, but a remote check failed",
            Reach::Yes => "the service answers",
        };
        format!("{what}: {}", self.evidence)
    }
}

/// The answer of a look as a client takes it: no answer in time is a *no*.
pub fn client_answer(answer: LookAnswer, problem: &str) -> LookAnswer {
    match answer {
        LookAnswer::CouldNotLook if problem.contains(LATE) => LookAnswer::No,
        LookAnswer::Unsettled => LookAnswer::No,
        other => other,
    }
}

impl ServiceChecks {
    /// The looks of a step, each with its node.
    pub fn looks(step: &Step) -> impl Iterator<Item = (&str, &Look)> {
        let looks = if let StepKind::Check(check) = &step.what { check.looks.as_slice() } else { &[] };
        looks.iter().filter_map(|(place, look)| match place {
            Location::Node(node) => Some((node.as_str(), look)),
            Location::Here => Some(("here", look)),
            Location::Role(_) | Location::OneOf { .. } => None,
        })
    }

    /// Combines the looks of one step. Those of other steps are ignored.
    pub fn judge_step(&self, step: &Step, looks: &[LookTaken]) -> ServiceAnswer {
        let looks: Vec<&LookTaken> = looks.iter().filter(|look| look.step == step.instance).collect();
        let find = |is_own: bool, answer: LookAnswer| {
            let is_wanted = |look: &&LookTaken| (self.node.as_ref() == Some(&look.node)) == is_own;
            looks.iter().copied().filter(is_wanted).find(|look| client_answer(look.answer, &look.evidence) == answer)
        };
        let [other_yes, other_no] = [LookAnswer::Yes, LookAnswer::No].map(|answer| find(false, answer));
        let [own_yes, own_no] = [LookAnswer::Yes, LookAnswer::No].map(|answer| find(true, answer));
        let (reach, look) = match (other_yes, other_no, own_yes) {
            (Some(_), ..) => (Reach::Yes, other_yes),
            (None, Some(_), Some(_)) => (Reach::Local, other_no),
            (None, Some(_), None) => (Reach::No, own_no.or(other_no)),
            (None, None, Some(_)) => (Reach::Yes, own_yes),
            (None, None, None) if own_no.is_some() => (Reach::No, own_no),
            (None, None, None) => (Reach::Unknown, looks.first().copied()),
        };
        let title = step.title.render();
        let from = look.map_or("", |look| if look.node == "here" { "this machine" } else { &look.node });
        let evidence = match look {
            Some(_) if reach == Reach::Yes => format!("`{title}` (checked from {from})"),
            Some(look) => {
                let result = if reach == Reach::Unknown { "could not run" } else { "failed" };
                let why = if look.evidence.is_empty() { String::new() } else { format!(": {}", look.evidence) };
                format!("the check `{title}` from {from} {result}{why}")
            }
            None => format!("no node could run the check `{title}`"),
        };
        ServiceAnswer { reach, evidence }
    }

    /// Combines the results of the steps. The site's own check is made as a real client makes it. If it is true, a
    /// firewall between the nodes does not matter.
    pub fn combine(&self, answers: Vec<ServiceAnswer>) -> ServiceAnswer {
        let is_of_site = |step: &Step| step.id.starts_with(OF_SITE);
        let has_client = self.steps.iter().zip(&answers).any(|(step, a)| is_of_site(step) && a.reach == Reach::Yes);
        let answers = answers.into_iter().filter(|answer| !(has_client && answer.reach == Reach::Local));
        let unknown = || ServiceAnswer { reach: Reach::Unknown, evidence: "there is no check".into() };
        answers.min_by_key(|answer| answer.reach).unwrap_or_else(unknown)
    }

    /// The result of all steps.
    pub fn judge(&self, looks: &[LookTaken]) -> ServiceAnswer {
        self.combine(self.steps.iter().map(|step| self.judge_step(step, looks)).collect())
    }
}

impl Plan {
    /// The checks of the service while this node is active. `None` if there are none.
    pub fn service_of(&self, node: Option<&str>) -> Option<&ServiceChecks> {
        self.service.iter().find(|checks| checks.node.is_none() || checks.node.as_deref() == node)
    }

    /// The steps of all checks of the service.
    pub fn service_steps(&self) -> impl Iterator<Item = &Step> {
        self.service.iter().flat_map(|checks| &checks.steps)
    }
}
