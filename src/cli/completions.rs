//! Completion for shells. The script of `hawiz completions` calls hawiz for each word, so it knows the site's nodes and runs.
//!
//! Invariant: completing a word only reads files. It contacts no node, and starts no program of the site file.

use crate::cli::{self, GlobalArgs};
use crate::console::{CommandResult, ends_with, print_bytes};
use crate::load;
use anyhow::Context;
use clap::FromArgMatches;
use clap_complete::env::Shells;
use clap_complete::{ArgValueCandidates, CompleteEnv, CompletionCandidate, Shell};
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Problems};
use hawiz_journal::journal;
use std::ffi::OsString;
use std::path::Path;

/// The script sets it to the name of its shell.
const VARIABLE: &str = "HAWIZ_COMPLETE";
/// Older runs are left out.
const MOST_RUNS: usize = 30;

pub(crate) fn print_script(shell: Shell) -> CommandResult {
    let (shells, mut text) = (Shells::builtins(), Vec::new());
    let completer = shells.completer(&shell.to_string()).context("no completion for this shell");
    let written = completer.and_then(|c| Ok(c.write_registration(VARIABLE, "hawiz", "hawiz", "hawiz", &mut text)?));
    written.map_err(ends_with(Exit::Usage))?;
    if shell == Shell::Zsh {
        // In a folder of `fpath`, the file is the body of a function, whose first call must complete too.
        text.extend(b"[[ $funcstack[1] != _hawiz ]] || _clap_dynamic_completer_hawiz \"$@\"\n");
    }
    let program = cli::command();
    let names: Vec<&str> = program.get_subcommands().filter(|c| !c.is_hide_set()).map(|c| c.get_name()).collect();
    text.extend(format!("# hawiz itself completes the options and values of: {}\n", names.join(" ")).bytes());
    print_bytes(&text);
    Ok(Exit::Ok)
}

/// Answers the shell and ends the process, if the script has started it. `explained`: the words of `hawiz explain`.
pub(crate) fn answer_shell(explained: fn() -> Vec<String>) {
    let with_values = |command: clap::Command| {
        let name = command.get_name().to_string();
        command.mut_args(|option| match values_of(&name, option.get_id().as_str()) {
            Some(values) => option.add(ArgValueCandidates::new(move || {
                let values = typed_flags().and_then(|common| values(&common)).unwrap_or_default();
                values.into_iter().map(CompletionCandidate::new).collect()
            })),
            None if name == "explain" && option.is_positional() => option
                .add(ArgValueCandidates::new(move || explained().into_iter().map(CompletionCandidate::new).collect())),
            None => option,
        })
    };
    CompleteEnv::with_factory(|| with_values(cli::command()).mut_subcommands(with_values)).var(VARIABLE).complete();
}

type Values = fn(&GlobalArgs) -> Option<Vec<String>>;

fn values_of(command: &str, option: &str) -> Option<Values> {
    Some(match (command, option) {
        ("init", "what") | (_, "playbook") => playbooks,
        ("init", _) => return None,
        (_, "on" | "to" | "from" | "attest" | "node" | "nodes" | "target") => nodes,
        (_, "procedure") => procedures,
        (_, "run") => runs,
        _ => return None,
    })
}

/// The flags of the line that say where the files are.
fn typed_flags() -> Option<GlobalArgs> {
    let words: Vec<String> =
        std::env::args_os().map(|word| word.to_string_lossy().into()).filter(|w| w != "=").collect();
    let value = |flag: &str| {
        let joined = words.iter().find_map(|word| word.strip_prefix(flag)?.strip_prefix('='));
        let value = joined.or_else(|| words.windows(2).find(|two| two[0] == flag).map(|two| two[1].as_str()));
        let home = std::env::var("HOME").unwrap_or_default();
        let value = value.filter(|value| !value.is_empty())?;
        Some(format!("{flag}={}", value.strip_prefix("~/").map_or(value.into(), |rest| format!("{home}/{rest}"))))
    };
    let flags = ["--site", "--playbook", "--state-dir"].into_iter().filter_map(value).map(OsString::from);
    let matches = cli::command().try_get_matches_from(["hawiz".into(), "runs".into()].into_iter().chain(flags)).ok()?;
    GlobalArgs::from_arg_matches(&matches).ok()
}

fn nodes(common: &GlobalArgs) -> Option<Vec<String>> {
    let (site, _) = load::SiteFile::read(common).ok()?.parse(&mut Problems::default())?;
    Some(site.nodes.into_iter().map(|(name, _)| name.value).collect())
}

fn procedures(common: &GlobalArgs) -> Option<Vec<String>> {
    let playbook = load::playbook_in_use(common)?;
    let mut names: Vec<String> = playbook.procedures.iter().map(|(name, _)| name.value.clone()).collect();
    let has_default = playbook.has(Procedure::Activate) && playbook.procedure(Procedure::Failover).is_none();
    names.extend(has_default.then(|| "failover".into()));
    Some(names)
}

fn runs(common: &GlobalArgs) -> Option<Vec<String>> {
    let all = journal::runs(&common.state_dir().ok()?).ok()?;
    Some(all.into_iter().take(MOST_RUNS).map(|run| run.id).collect())
}

fn playbooks(_: &GlobalArgs) -> Option<Vec<String>> {
    Some(load::list_playbooks(Path::new(".")).ok()?.into_iter().map(|(name, _)| name).collect())
}
