//! The plans and digests that `hawiz drill` and its proof need of the files.

use super::{LoadedFiles, LoadedPlan};
use hawiz_core::digest;
use hawiz_core::plan::{Plan, Procedure};
use hawiz_core::problem::Fatal;
use hawiz_playbook::planner::drill::{self, DrillRequest};

impl LoadedFiles {
    pub fn load_drill(&self, drill: DrillRequest) -> Result<LoadedPlan, Fatal> {
        let request = self.request(Procedure::Activate, drill.failover.target.clone(), None);
        let plan = self.without_problems(|problems| {
            drill::make_plan((&self.playbook, &self.site), &request, drill, self.files, problems)
        })?;
        self.with_answers(plan, self.values.answers.clone(), Some("a drill needs only `--yes`".into()))
    }

    pub fn version_plan(&self, node: &str) -> Option<Plan> {
        drill::version_plan(
            &self.playbook,
            &self.site,
            &self.request(Procedure::Activate, Some(node.into()), None),
            self.files,
        )
    }

    /// Of the playbook with all that it includes, of the site file, and of the values that replace those of the site file.
    pub fn digests(&self) -> [String; 3] {
        let site = self.sources.iter().find(|source| source.what == "site").map(|source| source.digest.clone());
        let replaces = |name: &String| self.site.inputs.iter().any(|(own, _)| own.value == *name);
        let sets: std::collections::BTreeSet<_> =
            self.values.inputs().into_iter().filter(|(name, _)| replaces(name)).collect();
        [digest::bytes(self.playbook.source.as_bytes()), site.unwrap_or_default(), digest::json(&sets)]
    }
}
