//! Keeps what the shipped playbooks have gained since f96a6bc from changing a file that was written for it.

pub(crate) mod names;

use crate::playbook::{Input, Located, Playbook, ShippedFile};
use crate::site::{AnswersFile, Site};
use hawiz_core::plan;
use hawiz_core::shell::Value;

/// The default that an input of a shipped playbook had in a release, before the present one has brought a new stage.
#[derive(Clone, Copy, Debug)]
pub struct FormerDefault<'p> {
    pub new_stage: &'p str,
    pub input: &'p str,
    pub value: &'p str,
}

impl Playbook {
    /// From the revisions of the form `STAGE:INPUT=VALUE`.
    pub fn former_defaults(&self) -> impl Iterator<Item = FormerDefault<'_>> {
        let parts = self.shipped.iter().flat_map(|file| &file.revisions);
        parts.filter_map(|(part, _)| {
            let (new_stage, (input, value)) =
                part.split_once(':').and_then(|(id, rest)| Some((id, rest.split_once('=')?)))?;
            let is_shipped =
                |(name, _): &(Located<String>, Input)| name.value == input && self.shipped_at(&name.span).is_some();
            self.inputs.iter().any(is_shipped).then_some(FormerDefault { new_stage, input, value })
        })
    }
}

/// A new default must not bring a stage into a runbook that has no answer for it, nor into a playbook that replaces a stage of
/// that procedure.
pub fn kept_defaults(playbook: &Playbook, site: &Site, answers: &AnswersFile) -> Vec<(String, Value)> {
    let known_gates = answers.known_gates();
    let is_kept = |former: &FormerDefault| {
        let lacks_gate = known_gates.as_ref().is_some_and(|ids| ids.iter().all(|id| id != former.new_stage));
        let procedure = former.new_stage.split_inclusive('/').next().unwrap_or_default();
        site.inputs.iter().all(|(name, _)| name.value != former.input)
            && (lacks_gate || playbook.left_out.iter().any(|id| id.starts_with(procedure)))
    };
    playbook.former_defaults().filter(is_kept).map(|former| (former.input.into(), former.value.into())).collect()
}

/// `mariadb` and `valkey` had no groups in this release, so a digest counts their first one as none.
pub(crate) fn covered_group<'n>(playbook: &Playbook, node: &'n plan::Node) -> Option<&'n String> {
    let is_new = |first: &Located<String>| {
        let is_of_release = |file: &ShippedFile| ["mariadb", "valkey"].contains(&file.name.as_str());
        node.group.as_ref() == Some(&first.value) && playbook.shipped_at(&first.span).is_some_and(is_of_release)
    };
    node.group.as_ref().filter(|_| !playbook.groups.first().is_some_and(is_new))
}
