//! The command line of this process, for the commands that messages suggest.

use crate::cli::GlobalArgs;
use hawiz_core::shell::quote;
use hawiz_core::suggestion::Invocation;
use hawiz_journal::journal;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

/// This program as a word that can be pasted: `hawiz` if the shell finds it, else the path that was typed.
pub fn program() -> String {
    let typed = std::env::args_os().next().unwrap_or_else(|| "hawiz".into());
    let own = std::env::current_exe().and_then(|path| path.canonicalize()).ok();
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path).map(|dir| dir.join("hawiz")).find(|file| file.is_file());
    let is_found = own.is_some() && found.and_then(|file| file.canonicalize().ok()) == own;
    if is_found { "hawiz".into() } else { String::from_utf8_lossy(&quote(typed.as_bytes())).into_owned() }
}

/// The program and the flags of this process that find the site and the records.
pub fn from_args(common: &GlobalArgs) -> Invocation {
    let word = |bytes: &[u8]| String::from_utf8_lossy(&quote(bytes)).into_owned();
    let path = |flag: &str, path: Option<&Path>| {
        path.map(|p| format!("{flag} {} ", word(p.as_os_str().as_bytes()))).unwrap_or_default()
    };
    let playbook = common.playbook.as_deref().map(|p| format!("--playbook {} ", word(p.as_bytes())));
    let flags = common.clone();
    let shorten = move |run: &str| match flags.state_dir() {
        Ok(state_dir) => journal::short_id(&state_dir, run),
        Err(_) => run.to_string(),
    };
    let shorten = Box::new(shorten);
    if let Some(program) = common.invocation.clone() {
        // `hawiz demo` finds site and records itself.
        let (site, only, playbook, records) = Default::default();
        return Invocation { program, site, only, playbook, records, shorten };
    }
    // An absolute path is what scripts and services use; the operator who reads their log has a shell.
    let is_relative = std::env::args_os().next().is_some_and(|typed| Path::new(&typed).is_relative());
    Invocation {
        program: if is_relative { program() } else { "hawiz".into() },
        site: path("--site", common.site.as_deref()),
        only: path("--only", common.only.as_deref().map(Path::new)),
        playbook: playbook.unwrap_or_default(),
        records: path("--state-dir", common.state_dir.as_deref()),
        shorten,
    }
}
