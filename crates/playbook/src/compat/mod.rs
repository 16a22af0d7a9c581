//! The playbooks and answers files of the releases. What they have stored is in [`hawiz_core::compat`].
//!
//! Invariant: the archives and the modules of the releases are frozen. A new check or a corrected script needs no change here.
//!
//! Up to 143d372f, a digest in an answers file covers the checks of its stage, or even their text. To recognise such a digest, hawiz
//! plans the procedure once more with the playbooks of the release. The digest counts if both plans have the same changes behind the gate.

mod archive;
pub mod release_f96a6bc;
#[cfg(test)]
mod tests;

pub use archive::Release;

use crate::planner::{PlanRequest, plan_with_changes};
use crate::playbook::Playbook;
use crate::site::{AnswersFile, Site};
use std::collections::BTreeMap;

/// Adds today's digest to each entry that has the released one for the same changes.
pub fn update_digests(
    answers: &mut AnswersFile,
    site: &Site,
    released: (&Playbook, &PlanRequest),
    current: (&Playbook, &PlanRequest),
) {
    let plan = |(playbook, request)| plan_with_changes(playbook, site, request);
    let (Some((then, changes_then)), Some((now, changes_now))) = (plan(released), plan(current)) else { return };
    let mut equivalent: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut add = |old: [_; 2], new| old.into_iter().for_each(|old| equivalent.entry(old).or_default().push(new));
    if changes_then == changes_now {
        add([&*then.digest, then.answers_digest()], now.answers_digest());
    }
    for changes in changes_now.iter().filter(|changes| changes_then.contains(changes)) {
        let [old, new] = [&then, &now]
            .map(|plan| plan.in_force(changes.is_unplanned).stages.iter().find(|stage| stage.id == changes.stage));
        if let Some((old, new)) = old.zip(new) {
            add([&*old.digest, old.answers_digest()], new.answers_digest());
        }
    }
    for entry in answers.digests.iter_mut().map(|(_, entry)| entry).chain(&mut answers.plan) {
        let added = entry.split(' ').filter_map(|digest| equivalent.get(digest)).flatten();
        entry.value = added.fold(entry.value.clone(), |all, digest| format!("{all} {digest}"));
    }
}
