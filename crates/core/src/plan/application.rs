//! The place of a system in an application, and the two points at which its run waits for those of the others.
//!
//! Invariant: the runs of one command have one id up to the dot. No other run has a dot in its id.

use super::{Identity, Phase, Plan, Stage, Step, Undo};
use serde::{Deserialize, Serialize};

/// A system of a site file with `[systems]`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Part {
    /// Its name there.
    pub name: String,
    /// Tells the application from others on the same nodes.
    pub application: String,
    /// The earlier systems that it reaches on its own node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<String>,
}

/// The id under which one system records its share of a run.
pub fn run_of_system(run: &str, system: &str) -> String {
    format!("{run}.{system}")
}

/// The id that the runs of all systems share.
pub fn whole_run(run: &str) -> &str {
    run.split('.').next().unwrap_or(run)
}

impl Identity {
    /// What the site file and `--only` call it.
    pub fn short_name(&self) -> &str {
        self.part.as_ref().map_or(self.label(), |part| &part.name)
    }
}

impl Plan {
    /// See [`Identity::short_name`].
    pub fn system_name(&self) -> &str {
        self.identity.as_ref().map_or("", Identity::short_name)
    }

    /// Whether its run is a part of the joint run of an application.
    pub fn is_joint(&self) -> bool {
        !self.together.is_empty()
    }

    /// A line of output. In a joint run it begins with the name of the system.
    pub fn with_system(&self, text: &str) -> String {
        if self.is_joint() { format!("{}: {text}", self.system_name()) } else { text.into() }
    }

    /// Its name, if it is a system of an application.
    pub fn part_name(&self) -> Option<&str> {
        Some(&self.identity.as_ref()?.part.as_ref()?.name)
    }

    /// The index of the first step that clients notice. Before it, a failover only prepares.
    pub fn release_begins(&self) -> usize {
        let releases =
            |stage: &Stage, step: &Step| self.is_of_source(stage, step) || step.temporary && stage.phase.is_none();
        self.first_change(releases).min(self.takeover_begins())
    }

    /// The index of the first step that gives the target a part of the service. A step without an undo only waits for that.
    pub fn takeover_begins(&self) -> usize {
        self.first_change(|stage, step| {
            let is_of_target = stage.of.is_some() && stage.of == self.target;
            self.failover.is_none() || step.exclusive || is_of_target && !matches!(step.undo(), Some(Undo::None(_)))
        })
    }

    /// The index of the last change before the takeover, if it only copies files. It needs no other system.
    pub fn last_copy(&self) -> Option<usize> {
        let steps = self.stages.iter().flat_map(|stage| stage.steps.iter().map(move |step| (stage, step)));
        let (at, (stage, step)) =
            steps.enumerate().take(self.takeover_begins()).filter(|(_, it)| it.1.is_change()).last()?;
        (step.is_transfer() && self.activates && stage.phase == Some(Phase::Handover)).then_some(at)
    }

    /// Changes that start together count from the first of them. Without such a change, the result is the number of steps.
    fn first_change(&self, is_wanted: impl Fn(&Stage, &Step) -> bool) -> usize {
        let steps = Vec::from_iter(self.stages.iter().flat_map(|stage| stage.steps.iter().map(move |s| (stage, s))));
        let Some(at) = steps.iter().position(|(stage, step)| step.is_change() && is_wanted(stage, step)) else {
            return steps.len();
        };
        steps[..=at].iter().rposition(|(_, step)| !step.with_previous && !step.chain).unwrap_or(0)
    }
}
