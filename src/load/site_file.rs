//! Finds and parses the site file.

use super::{read_trusted, source_entry};
use crate::cli::GlobalArgs;
use hawiz_core::plan::SourceFile;
use hawiz_core::problem::{Exit, Fatal, Problems};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_journal::trust;
use hawiz_playbook::site::Site;
use std::path::{Path, PathBuf};

pub(crate) struct SiteFile {
    pub path: PathBuf,
    pub text: Vec<u8>,
}

impl SiteFile {
    pub fn read(common: &GlobalArgs) -> Result<SiteFile, Fatal> {
        let path = find_site_file(common)?;
        Ok(SiteFile { text: read_trusted(&path, "site file")?, path })
    }

    pub fn source(&self) -> SourceFile {
        source_entry("site", &self.path, &self.text)
    }

    /// The site and its index in [`Problems::files`]. `None` if it has mistakes.
    pub fn parse(&self, problems: &mut Problems) -> Option<(Site, usize)> {
        let folder = self.path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_path_buf());
        Site::parse(&self.path.display().to_string(), &self.text, &folder, problems)
    }
}

/// The site as the named system sees it, or else the whole one.
pub(crate) fn select(common: &GlobalArgs, site: &Site, only: Option<&str>) -> Result<Site, Fatal> {
    let names = site.system_names();
    if common.playbook.is_some() && !names.is_empty() {
        let text = "`--playbook` cannot replace the playbook of a system";
        return Err(Fatal::new(Exit::Usage, text).hint("change it below its `[systems.NAME]`"));
    }
    let Some(only) = only else { return Ok(site.clone()) };
    site.of_system(only, names.last() == Some(&only)).ok_or_else(|| {
        let all =
            if names.is_empty() { "it has no `[systems]`".into() } else { format!("it has: {}", names.join(", ")) };
        Fatal::new(Exit::Usage, format!("`--only {only}`: the site has no such system")).hint(all)
    })
}

/// The path of the site file; fails if there is none.
pub(crate) fn find_site_file(common: &GlobalArgs) -> Result<PathBuf, Fatal> {
    site_file(common)?.ok_or_else(|| {
        Fatal::new(Exit::Usage, "there is no site file: neither `./hawiz.toml` nor `/etc/hawiz/hawiz.toml`").hint(
            Hint::command("name one with --site FILE, or write a new one", SuggestedCommand::Other("init".into())),
        )
    })
}

/// The path of the site file. Returns `None` if there is none; fails if a folder cannot be searched.
pub(crate) fn site_file(common: &GlobalArgs) -> Result<Option<PathBuf>, Fatal> {
    if let Some(path) = &common.site {
        return Ok(Some(path.clone()));
    }
    for path in ["hawiz.toml", "/etc/hawiz/hawiz.toml"].map(Path::new) {
        if trust::exists(path)? {
            return Ok(Some(path.to_path_buf()));
        }
    }
    Ok(None)
}

/// The language that a site file names. A stored plan does not have it.
pub(crate) fn site_language(path: &Path) -> Option<String> {
    let text = read_trusted(path, "site file").ok()?;
    Site::parse("", text, Path::new("."), &mut Problems::default())?.0.language
}
