//! Runs the command of a choice: completes it with the operator, prints it, and starts it as a process of its own.
//!
//! Invariant: the printed command is the one that runs.

use crate::cli::{ColorArg, GlobalArgs};
use crate::console::{CommandResult, color_mode, ends_with, print};
use crate::load::LoadedFiles;
use crate::prompt::keys::without_keyboard_signals;
use crate::prompt::{Answer, Prompter, Question};
use crate::runner::preview::terminal;
use crate::ui::layout::wrap_indented;
use crate::ui::report::command_lines;
use crate::ui::{Emphasis, Style};
use anyhow::Context;
use hawiz_control::roles::needs_nodes;
use hawiz_core::escape::escape_line;
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::SuggestedCommand as Command;
use hawiz_playbook::planner::FailoverRequest;
use rustix::process::{Signal, set_parent_process_death_signal};
use std::ffi::OsString;
use std::os::unix::process::CommandExt;

const UNLOCK_REASON: &str = "its run has ended";

pub(super) fn run(common: &GlobalArgs, files: &LoadedFiles, command: &Command) -> CommandResult {
    let mut command = command.clone();
    if let Command::Failover { from, to, unplanned, .. } = &mut command {
        let request = FailoverRequest { from: from.clone(), to: to.clone(), unplanned: *unplanned };
        let Some(roles) = complete_roles(common, files, request)? else { return Ok(Exit::Declined) };
        (*from, *to) = (roles.from, roles.to);
    }
    match &command {
        Command::Activate { attest, .. } | Command::Failover { attest, .. } if !is_attested(common, files, attest)? => {
            Ok(Exit::Declined)
        }
        Command::Unlock(node) => start_words(common, &["unlock", node, "--reason", UNLOCK_REASON].map(String::from)),
        Command::Run { procedure, node, .. } => {
            let node = Some(node).filter(|node| !node.is_empty());
            let words = super::procedures::complete(common, files, procedure.as_str(), node)?;
            words.map_or(Ok(Exit::Declined), |words| start_words(common, &words))
        }
        _ => start(common, &command, &command.arguments()),
    }
}

/// Asks for the roles that neither the files nor the nodes tell.
fn complete_roles(
    common: &GlobalArgs,
    files: &LoadedFiles,
    mut roles: FailoverRequest,
) -> Result<Option<FailoverRequest>, Fatal> {
    let is_exclusive = files.playbook.is_exclusive();
    let is_open = |files: &LoadedFiles, roles: &FailoverRequest| {
        !(is_exclusive && needs_nodes(files, roles))
            && files.make_plan(Procedure::Failover, None, Some(roles.clone())).is_err()
    };
    if roles.from.is_none() && (roles.unplanned || is_open(files, &roles)) {
        let with_target =
            FailoverRequest { to: files.site.nodes.first().map(|(name, _)| name.value.clone()), ..roles.clone() };
        if roles.unplanned || is_open(files, &with_target) {
            let prompt = if roles.unplanned { "Which node is lost?" } else { "Which node gives up?" };
            let Some(node) = ask_node(common, files, prompt, None)? else { return Ok(None) };
            roles.from = Some(node);
        }
    }
    if roles.to.is_none() && is_open(files, &roles) {
        let Some(node) = ask_node(common, files, "Which node takes over?", roles.from.as_ref())? else {
            return Ok(None);
        };
        roles.to = Some(node);
    }
    Ok(Some(roles))
}

/// `None` if the operator goes back.
pub(super) fn ask_node(
    common: &GlobalArgs,
    files: &LoadedFiles,
    prompt: &str,
    except: Option<&String>,
) -> Result<Option<String>, Fatal> {
    let nodes = files.site.nodes.iter().filter(|(name, _)| Some(&name.value) != except);
    let items = nodes.map(|(name, node)| {
        (name.value.clone(), node.group.as_ref().map(|group| group.value.clone()).unwrap_or_default())
    });
    let items = Vec::from_iter(items);
    Ok(terminal(common)?.ask_choices(prompt, &items).ok().map(|at| items[at].0.clone()))
}

/// The command has `--attest`, so its run would not ask.
fn is_attested(common: &GlobalArgs, files: &LoadedFiles, nodes: &[String]) -> Result<bool, Fatal> {
    let (mut terminal, width) = (terminal(common)?, Style::stderr(color_mode(common), 0).width);
    let mut attests = |node: &String| {
        let loss = format!("  If {node} has taken over meanwhile, what only it has is lost.");
        let lines = [
            Some(format!("Is {node} off? hawiz cannot check it.")),
            files.playbook.standby().map(|_| loss),
            Some("  If it is active, there will be two active nodes. Power it off, or check on its console.".into()),
        ];
        let lines = Vec::from_iter(lines.iter().flatten().flat_map(|line| wrap_indented(line, width)));
        let question = Question::Attest { node: node.clone(), lines };
        let mut answers = std::iter::repeat_with(|| terminal.ask(&question).answer);
        matches!(answers.find(|answer| *answer != Answer::Again), Some(Answer::Text(_)))
    };
    Ok(nodes.iter().all(&mut attests))
}

pub(super) fn start_words(common: &GlobalArgs, words: &[String]) -> CommandResult {
    start(common, &Command::of_arguments(words), words)
}

fn start(common: &GlobalArgs, shown: &Command, words: &[String]) -> CommandResult {
    let style = Style::stdout(color_mode(common), 0);
    let lines = command_lines(&escape_line(&shown.to_string()), 2, style.width).join("\n");
    print(&format!("{}\n", style.paint(Emphasis::Strong, &lines.replacen(' ', "$", 1))));
    // An upgrade may have replaced the file while the wizard was open.
    let program = std::env::current_exe().ok().filter(|file| file.exists()).unwrap_or_else(|| "/proc/self/exe".into());
    let arguments = flags(common).into_iter().chain(words.iter().map(OsString::from));
    let process = duct::cmd(program, arguments).unchecked().before_spawn(|process| {
        process.arg0(std::env::args_os().next().unwrap_or_else(|| "hawiz".into()));
        process.envs(hawiz_nodes::secrets::given());
        // A run must not go on without its terminal if the wizard is killed.
        // SAFETY: it makes one system call, which allocates nothing and takes no lock.
        unsafe { process.pre_exec(|| Ok(set_parent_process_death_signal(Some(Signal::TERM))?)) };
        Ok(())
    });
    let ended = without_keyboard_signals(|| process.run());
    let status = ended.context("hawiz cannot start itself").map_err(ends_with(Exit::Internal))?.status;
    print("\n");
    // ^C ends a command that has nothing to finish.
    Ok(status.code().map_or(Exit::Declined, |code| {
        Exit::ALL.into_iter().find(|exit| i32::from(exit.code()) == code).unwrap_or(Exit::Internal)
    }))
}

/// The flags of this process that every command understands.
fn flags(common: &GlobalArgs) -> Vec<OsString> {
    let color =
        [(ColorArg::Always, "always"), (ColorArg::Never, "never")].into_iter().find(|(it, _)| *it == common.color);
    let values = [
        ("--site", common.site.clone().map(OsString::from)),
        ("--only", common.only.clone().map(OsString::from)),
        ("--playbook", common.playbook.clone().map(OsString::from)),
        ("--state-dir", common.state_dir.clone().map(OsString::from)),
        ("--lang", common.lang.clone().map(OsString::from)),
        ("--color", color.map(|(_, word)| word.into())),
        ("--invocation", common.invocation.clone().map(OsString::from)),
    ];
    let values = values.into_iter().filter_map(|(flag, value)| Some([flag.into(), value?])).flatten();
    let switches = std::iter::repeat_n("-v", common.verbose.into()).chain(common.quiet.then_some("-q"));
    values.chain(switches.chain(["--in-wizard"]).map(OsString::from)).collect()
}
