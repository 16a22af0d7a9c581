//! Paths that stay valid when a run leaves the current folder. Messages show them as they were typed.

use crate::cli::GlobalArgs;
use hawiz_core::plan::{Plan, SourceFile};
use hawiz_core::problem::Fatal;
use hawiz_journal::journal;
use std::path::{Path, PathBuf};

/// The process works in `/` from here on, so that it keeps no file system busy that a step has to unmount.
pub(crate) fn leave_current_folder() {
    let _ = std::env::set_current_dir("/");
}

/// The path relative to the current folder, if it lies below it.
pub(crate) fn relative_to_cwd(path: &Path) -> PathBuf {
    relative_to(&std::env::current_dir().unwrap_or_default(), path)
}

fn relative_to(folder: &Path, path: &Path) -> PathBuf {
    let relative = path.strip_prefix(folder).ok().filter(|_| folder.parent().is_some());
    relative.unwrap_or(path.strip_prefix(".").unwrap_or(path)).to_path_buf()
}

impl GlobalArgs {
    pub(crate) fn absolute(&self, path: impl AsRef<Path>) -> PathBuf {
        self.folder.join(path).components().collect()
    }

    pub(crate) fn relative(&self, path: &str) -> String {
        relative_to(&self.folder, Path::new(path)).display().to_string()
    }

    pub(crate) fn state_dir(&self) -> Result<PathBuf, Fatal> {
        let in_environment = std::env::var_os("HAWIZ_STATE_DIR").filter(|dir| !dir.is_empty()).map(PathBuf::from);
        journal::state_dir(self.state_dir.clone().or(in_environment).map(|dir| self.absolute(dir)).as_deref())
    }

    /// The sources as a run stores them, because it may be resumed in another folder. A shipped playbook has no path.
    pub(crate) fn absolute_sources(&self, sources: &[SourceFile]) -> Vec<SourceFile> {
        let mut sources = sources.to_vec();
        for source in &mut sources {
            let path = self.absolute(&source.path);
            if path.exists() {
                source.path = path.display().to_string();
            }
        }
        sources
    }

    /// The system of a plan, to be compared with those of recorded runs.
    pub(crate) fn system_of(&self, plan: &Plan) -> journal::System {
        let sources = self.absolute_sources(&plan.sources);
        journal::System::new(plan.title.clone(), plan.identity.clone(), &sources, plan.nodes.clone())
    }
}
