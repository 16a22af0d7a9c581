//! Keeps the [`FailedTests`] of a system on this machine.

use super::last_check::store_json;
use super::last_proof::paths;
use crate::console::warn;
use crate::load::LoadedFiles;
use hawiz_control::failed_tests::FailedTests;
use std::path::Path;

pub(crate) fn load(state_dir: &Path, files: &LoadedFiles) -> FailedTests {
    let read = |path| serde_json::from_slice(&std::fs::read(path).ok()?).ok();
    paths(state_dir, files, "failed").iter().find_map(read).unwrap_or_default()
}

/// Writes nothing if `edit` changes nothing.
pub(crate) fn edit(state_dir: &Path, files: &LoadedFiles, edit: impl FnOnce(&mut FailedTests)) {
    let before = load(state_dir, files);
    let mut tests = before.clone();
    edit(&mut tests);
    let store = || paths(state_dir, files, "failed").iter().try_for_each(|path| store_json(state_dir, path, &tests));
    if tests != before
        && let Err(error) = store()
    {
        warn(&format!("warning: cannot save this result for `status`: {}: {error}", state_dir.display()));
    }
}
