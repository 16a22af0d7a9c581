//! When the failover of a site was last proven, and by what. It is kept on this machine, for `status` and reports.
//!
//! Invariant: only a run whose service has answered is a proof. A failure after it makes it outdated.

use super::execution::EndedRun;
use super::last_check::store_json;
use super::{failed_tests, readiness};
use crate::console::warn;
use crate::load::LoadedFiles;
use hawiz_core::node_client::NodeClient;
use hawiz_core::plan::LookAnswer;
use hawiz_core::plan::identity::mark;
use hawiz_core::records::event::Verdict;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TestKind {
    Drill,
    LiveDrill,
    Failover,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LastProof {
    pub by: TestKind,
    pub run: String,
    /// UTC, RFC 3339.
    pub at: String,
    /// The node that was activated.
    pub node: String,
    /// Why it says nothing about the next failover.
    pub outdated: Option<String>,
    /// What it was made with: see [`LoadedFiles::digests`].
    digests: [String; 3],
    version: Option<String>,
}

/// The files of a kind of result. That of the site file is still found after the system has got other nodes, and that of the system
/// after the site file has moved.
pub(super) fn paths(state_dir: &Path, files: &LoadedFiles, kind: &str) -> [PathBuf; 2] {
    let nodes: Vec<_> = files.site.nodes.iter().map(|(name, node)| (&name.value, node.address.as_deref())).collect();
    let of_system = mark(&(files.identity().marks.first(), files.identity().label(), &files.playbook.title, nodes));
    let of_site = files.site_name.replace(|c: char| !c.is_ascii_alphanumeric(), "");
    [of_site, of_system].map(|name| state_dir.join("checks").join(format!("{kind}-{name}.json")))
}

fn version(files: &LoadedFiles, node: &str, client: &mut dyn NodeClient) -> Option<String> {
    let look = readiness::inspect(&files.version_plan(node)?, client, false).looks.pop()?;
    (look.answer == LookAnswer::Yes).then_some(look.evidence)
}

impl LastProof {
    fn read(state_dir: &Path, files: &LoadedFiles) -> Option<LastProof> {
        paths(state_dir, files, "proof").iter().find_map(|path| serde_json::from_slice(&std::fs::read(path).ok()?).ok())
    }

    fn store(&self, state_dir: &Path, files: &LoadedFiles) -> std::io::Result<()> {
        paths(state_dir, files, "proof").iter().try_for_each(|path| store_json(state_dir, path, self))
    }

    /// Compares it with the present files.
    pub(crate) fn load(state_dir: &Path, files: &LoadedFiles) -> Option<LastProof> {
        let mut proof = Self::read(state_dir, files)?;
        let causes = ["the playbook has changed", "the site file has changed", "it ran with other values (--set)"];
        let changed = std::iter::zip(&proof.digests, files.digests()).position(|(then, now)| *then != now);
        proof.outdated = proof.outdated.or(changed.map(|at| causes[at].into()));
        Some(proof)
    }

    /// Compares it with the server of its node. A report contacts no node, so a difference is stored.
    pub(crate) fn compare_version(&mut self, state_dir: &Path, files: &LoadedFiles, client: &mut dyn NodeClient) {
        let Some(then) = self.version.as_ref().filter(|_| self.outdated.is_none()) else { return };
        if version(files, &self.node, client).is_some_and(|now| now != *then) {
            self.outdated = Some(format!("{} has another version of the server or its unit", self.node));
            let _ = self.store(state_dir, files);
        }
    }

    /// `when`: its time, for people.
    pub fn describe(&self, when: &str) -> String {
        let (what, node) = match self.by {
            TestKind::Drill => ("Last successful drill", format!(", on {}", self.node)),
            TestKind::LiveDrill => ("Last successful live drill", String::new()),
            TestKind::Failover => ("Last successful failover", format!(", to {}", self.node)),
        };
        let outdated = self.outdated.as_ref().map(|why| format!("; outdated: {why}")).unwrap_or_default();
        format!("{what}: {when}{node}{outdated}")
    }
}

/// Takes note of a drill or a failover that has ended.
pub(crate) fn record(files: &LoadedFiles, ended: &mut EndedRun, by: TestKind) {
    let run = ended.run.clone();
    if let Some(node) = &ended.target {
        let result = &ended.result;
        failed_tests::edit(&ended.state_dir, files, |tests| match result.verdict {
            Verdict::Completed | Verdict::Degraded => tests.note_success(node),
            _ if result.is_unfit => {
                drop(tests.drills.insert(node.clone(), result.why.clone().unwrap_or(failure_of(&run))))
            }
            _ => {}
        });
    }
    let proof = match (ended.result.verdict, ended.target.clone()) {
        (Verdict::Completed, Some(node)) if ended.result.has_answered => {
            let at = chrono::Utc::now().to_rfc3339_opts(chrono::SecondsFormat::Secs, true);
            let version = version(files, &node, &mut ended.fleet);
            Some(LastProof { by, run, at, node, outdated: None, digests: files.digests(), version })
        }
        (Verdict::Completed | Verdict::Degraded | Verdict::Declined | Verdict::Dry | Verdict::Locked, _) => None,
        // A wrong command line may be the cause.
        (Verdict::NotReady, _) if by == TestKind::Failover => None,
        _ => {
            LastProof::read(&ended.state_dir, files).map(|last| LastProof { outdated: Some(failure_of(&run)), ..last })
        }
    };
    if let Some(Err(error)) = proof.map(|proof| proof.store(&ended.state_dir, files)) {
        warn(&format!("warning: cannot save this result for `status`: {}: {error}", ended.state_dir.display()));
    }
}

/// Takes note of a failover that was resumed. `is_current`: its plan was made of these files.
pub(crate) fn record_resumed(files: &LoadedFiles, ended: &mut EndedRun, is_current: bool) {
    if !matches!(ended.result.verdict, Verdict::Completed | Verdict::Degraded) {
        return;
    }
    if let Some(last) = LastProof::read(&ended.state_dir, files) {
        let outdated = last.outdated.clone().filter(|why| *why != failure_of(&ended.run));
        // Only `status` would miss it.
        let _ = LastProof { outdated, ..last }.store(&ended.state_dir, files);
    }
    if is_current {
        record(files, ended, TestKind::Failover);
    }
}

fn failure_of(run: &str) -> String {
    format!("run {run} did not succeed")
}
