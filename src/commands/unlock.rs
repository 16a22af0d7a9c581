//! `hawiz unlock`: releases the lock of a run that is gone.
//!
//! Only the operator knows that a run is gone: its silence proves nothing. So the command shows first who
//! holds the lock, and which steps of that run are still running.
//!
//! Invariant: a running step is only stopped if the operator says so.
//! Invariant: without a terminal, nothing changes while a step is running, unless a flag says what to do.

use crate::cli::GlobalArgs;
use crate::console::{CommandResult, color_mode, ends_with, is_interactive, print, print_wrapped, warn};
use crate::load::{LoadedSite, SiteNodes, System};
use crate::prompt::terminal::Terminal;
use crate::prompt::{Answer, Prompter, Question};
use crate::runner::LIVENESS_TIMEOUT;
use crate::runner::locks::{connect_fleet, lock_status, nodes_with, unreachable_error};
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::series::print_heading;
use crate::runner::takeover::find_elsewhere;
use crate::ui::layout::wrap_table_row;
use crate::ui::{Style, parse_time};
use anyhow::Context;
use hawiz_core::node_client::{ClaimStatus, NodeClient, Unreachable};
use hawiz_core::plan::Gate;
use hawiz_core::plan::application::whole_run;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::actor::Actor;
use hawiz_core::records::event::{Event, Record};
use hawiz_core::suggestion::SuggestedCommand;
use hawiz_journal::journal::Replica;
use hawiz_nodes::session::{Fleet, LockStatus, claim_name};
use std::time::Duration;

/// How long a step has between TERM and KILL.
const KILL_GRACE: Duration = Duration::from_secs(10);
/// How often the node is asked whether a step has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// What to do with a step that is still running.
#[derive(Clone, Copy, PartialEq)]
enum RunningStepAction {
    Wait,
    Stop,
    Leave,
}

/// The steps of the locking run on a node.
struct LeftoverWork {
    /// Name of the claim, and title.
    running: Vec<(String, String)>,
    /// Titles of steps that are claimed but have not begun.
    claimed: Vec<String>,
}

/// The name of a claim on the node, and the title of its step.
type ClaimTitle = (String, String);

pub(super) fn run(site: &LoadedSite, node: &str, reason: &str, wait: bool, stop: bool) -> CommandResult {
    let mut gone = Vec::new();
    for system in site.on(Some(node).filter(|node| *node != "here"))? {
        release(system, node, reason, (wait, stop), &mut gone)?;
    }
    if gone.is_empty() || !site.is_application() {
        return Ok(Exit::Ok);
    }
    // A run that is gone is gone for all systems and nodes of an application, so one command releases all its locks.
    for system in &site.systems {
        let (mut fleet, nodes) = (connect_fleet(system, &system.nodes()?)?, system.node_names());
        fleet.limit_wait(&nodes, LIVENESS_TIMEOUT);
        for other in nodes.iter().filter(|other| *other != node) {
            let holder = lock_status(&mut fleet, other, None).ok().and_then(|status| status.holder);
            if holder.is_some_and(|(run, _)| gone.iter().any(|gone| gone == whole_run(&run))) {
                release(system, other, reason, (wait, stop), &mut gone)?;
            }
        }
    }
    Ok(Exit::Ok)
}

/// `gone`: the runs of which the operator has said that they have ended. It adds that of this lock.
fn release(
    system: &System,
    node: &str,
    reason: &str,
    (wait, stop): (bool, bool),
    gone: &mut Vec<String>,
) -> Result<(), Fatal> {
    if reason.trim().is_empty() {
        return Err(Fatal::new(Exit::Usage, "`--reason` is empty"));
    }
    print_heading(system);
    let (common, site) = (&system.common, nodes_with(system, node)?);
    let mut fleet = connect_fleet(system, &site)?;
    let status = lock_status(&mut fleet, node, None)?;
    let Some((run, holder)) = status.holder.clone() else {
        // This removes a lock that was begun but not completed.
        break_lock(&mut fleet, node, reason, "")?;
        print(&format!("{node} is not locked\n"));
        return Ok(());
    };
    let replica_node = find_replica(&mut fleet, &site, node, &run);
    let titles = load_claim_titles(&mut fleet, &replica_node, &run);
    let work = find_leftover_work(&status, &titles);
    let flag = match (wait, stop) {
        (true, _) => Some(RunningStepAction::Wait),
        (_, true) => Some(RunningStepAction::Stop),
        _ => None,
    };
    let is_known = gone.iter().any(|gone| gone == whole_run(&run));
    gone.push(whole_run(&run).into());
    let action = if is_interactive() && !(is_known && work.running.is_empty()) {
        confirm(common, node, &holder, &work, flag)?
    } else if work.running.is_empty() || flag.is_some() {
        flag.unwrap_or(RunningStepAction::Leave)
    } else {
        let steps: Vec<String> =
            work.running.iter().map(|(_, title)| format!("{title} still runs on {node}")).collect();
        let text = format!("{node} is held by {holder}; {}; nothing was changed", steps.join(", "));
        return Err(Fatal::new(Exit::NotReady, text).hint(
            "`--wait` releases the lock and waits for the end of the step, `--stop` releases it and stops the step",
        ));
    };
    let actor = Actor::current().to_string();
    let time = chrono::Local::now().format("%Y-%m-%d %H:%M:%S");
    let note = format!("unlocked by {actor} on {time}: {reason}");
    let Some(holder) = break_lock(&mut fleet, node, &note, &holder)? else {
        print(&format!("{node} is not locked any more: its run has released the lock\n"));
        return Ok(());
    };
    fleet.syslog(node, &format!("unlocked by {actor}: {reason}; it was held by {holder}"));
    print_wrapped(&match is_interactive() {
        true => format!("hawiz's lock on {node} is released"),
        false => format!("{node} is unlocked; it was held by {holder}"),
    });
    // The old run cannot begin another step from here on.
    let running = finish_running_steps(&mut fleet, node, &run, &titles, action)?;
    for title in &running {
        print_wrapped(&format!("{title} still runs on {node}: a resumed run waits for its end"));
    }
    if running.is_empty() && !common.in_wizard && !is_known {
        print_wrapped(
            "no step of that run is running there; its changes are not undone: check the node before you continue",
        );
    }
    let resume = SuggestedCommand::take_over(&run, &replica_node);
    if !common.in_wizard && !is_known {
        print(&format!("to continue that run here:  {resume}\n"));
    }
    Ok(())
}

/// Shows the warning and asks for the node's name, then what to do with a running step.
fn confirm(
    common: &GlobalArgs,
    node: &str,
    holder: &str,
    work: &LeftoverWork,
    flag: Option<RunningStepAction>,
) -> Result<RunningStepAction, Fatal> {
    let style = Style::stderr(color_mode(common), 0);
    let mut terminal = Terminal::new(None, Box::new(|| None), style.colours)
        .context("cannot ask on this terminal")
        .map_err(ends_with(Exit::Internal))?;
    let warning = unlock_warning(node, holder, work);
    let lines: Vec<String> = warning.iter().flat_map(|line| wrap_table_row(line, style.width)).collect();
    let question = Question::Gate {
        stage: String::new(),
        gate: Gate::Type(node.to_string()),
        digest: String::new(),
        view: Vec::new(),
        lines,
    };
    ask(&mut terminal, &question)?;
    match flag {
        Some(action) => Ok(action),
        None if work.running.is_empty() => Ok(RunningStepAction::Leave),
        None => ask_running_step(&mut terminal, node, work),
    }
}

fn unlock_warning(node: &str, holder: &str, work: &LeftoverWork) -> Vec<String> {
    let mut lines = vec![format!("Release the lock of {node}"), format!("  held by  {holder}")];
    lines.extend(work.running.iter().map(|(_, title)| format!("  running  {title}")));
    lines.extend(work.claimed.iter().map(|title| format!("  claimed  {title}; it will never begin")));
    if work.running.is_empty() && work.claimed.is_empty() {
        lines.push("  no step of that run is running there now".into());
    }
    lines.push("  That run may still be alive. Make sure that it has ended, or is safe to abort.".into());
    lines
}

fn ask(terminal: &mut Terminal, question: &Question) -> Result<Answer, Fatal> {
    loop {
        match terminal.ask(question).answer {
            // The process was suspended and continued.
            Answer::Again => {}
            Answer::Text(text) => return Ok(Answer::Text(text)),
            Answer::Stop(why) => return Err(Fatal::new(Exit::Declined, format!("nothing was changed: {why}"))),
            _ => return Err(Fatal::new(Exit::Declined, "nothing was changed")),
        }
    }
}

fn ask_running_step(terminal: &mut Terminal, node: &str, work: &LeftoverWork) -> Result<RunningStepAction, Fatal> {
    let titles: Vec<&str> = work.running.iter().map(|(_, title)| title.as_str()).collect();
    let prompt = format!(
        "{} still runs on {node}: wait for it, stop it (TERM, ten seconds, KILL), or leave it running?",
        titles.join(", ")
    );
    let choices = ["wait", "stop", "leave"].map(String::from).to_vec();
    let Answer::Text(text) = ask(terminal, &Question::Input { name: "then".into(), prompt, choices })? else {
        return Err(Fatal::new(Exit::Declined, "nothing was changed"));
    };
    Ok(match &*text.to_display() {
        "wait" => RunningStepAction::Wait,
        "stop" => RunningStepAction::Stop,
        _ => RunningStepAction::Leave,
    })
}

/// Removes the lock and returns its holder, or `None` if the run released it in the meantime. `holder`:
/// for the message if this fails.
fn break_lock(fleet: &mut Fleet<LoginPrompter>, node: &str, note: &str, holder: &str) -> Result<Option<String>, Fatal> {
    let held = if holder.is_empty() { String::new() } else { format!("; it is held by {holder}") };
    let error = |u: Unreachable| Fatal::new(Exit::NotReady, format!("{node} is not unlocked: {}{held}", u.why()));
    fleet.break_lock(node, note).map_err(error)
}

/// The node that has a replica of the run: this one if possible.
fn find_replica(fleet: &mut Fleet<LoginPrompter>, site: &SiteNodes, node: &str, run: &str) -> String {
    if fleet.replicated_runs(node).is_ok_and(|runs| runs.iter().any(|r| r == run)) {
        return node.to_string();
    }
    let names: Vec<String> = site.nodes.iter().map(|n| n.name.clone()).collect();
    find_elsewhere(fleet, &names, node, Some(run)).map_or_else(|| node.to_string(), |(other, _)| other)
}

/// The titles of the run's steps, from the replica on the node. Empty if there is none.
fn load_claim_titles(fleet: &mut Fleet<LoginPrompter>, node: &str, run: &str) -> Vec<ClaimTitle> {
    let fetched = fleet.fetch_replicas(&[node.to_string()], run).pop().and_then(Result::ok).flatten();
    let replica = fetched.and_then(|f| Replica::read(run, &f.plan, &f.journals).ok());
    let records = replica.map(|r| r.records).unwrap_or_default();
    records.iter().filter_map(claim_title).collect()
}

fn claim_title(record: &Record) -> Option<ClaimTitle> {
    let (node, claim, title, prefix) = match &record.event {
        Event::StepIntent { node, claim: Some(claim), title, .. } => (node, claim, title, ""),
        Event::UndoIntent { node, claim: Some(claim), title, .. } => (node, claim, title, "the undo of "),
        _ => return None,
    };
    Some((claim_name(node, claim), format!("{prefix}`{title}` (started {})", local_time_with_seconds(&record.utc))))
}

fn local_time_with_seconds(utc: &str) -> String {
    let local = parse_time(utc).map(|t| t.with_timezone(&chrono::Local).format("%Y-%m-%d %H:%M:%S").to_string());
    local.unwrap_or_else(|| utc.to_string())
}

fn find_leftover_work(status: &LockStatus, titles: &[ClaimTitle]) -> LeftoverWork {
    let title = |name: &str| {
        let known = titles.iter().find(|(claim, _)| claim == name).map(|(_, title)| title.clone());
        known.unwrap_or_else(|| format!("a step (its claim is {name})"))
    };
    let with_status = |expected: Option<ClaimStatus>| status.claims.iter().filter(move |c| c.status == expected);
    LeftoverWork {
        running: with_status(Some(ClaimStatus::Running)).map(|c| (c.name.clone(), title(&c.name))).collect(),
        claimed: with_status(None).map(|c| title(&c.name)).collect(),
    }
}

/// Waits for the running steps, or stops them. Returns the titles of those that are still running.
fn finish_running_steps(
    fleet: &mut Fleet<LoginPrompter>,
    node: &str,
    run: &str,
    titles: &[ClaimTitle],
    action: RunningStepAction,
) -> Result<Vec<String>, Fatal> {
    let mut is_announced = false;
    loop {
        let work = find_leftover_work(&lock_status(fleet, node, Some(run))?, titles);
        if work.running.is_empty() || action == RunningStepAction::Leave {
            return Ok(work.running.into_iter().map(|(_, title)| title).collect());
        }
        if action == RunningStepAction::Wait {
            if !std::mem::replace(&mut is_announced, true) {
                for (_, title) in &work.running {
                    warn(&format!("waiting for {title} on {node}; ^C leaves it running"));
                }
            }
            std::thread::sleep(POLL_INTERVAL);
            continue;
        }
        let mut running = Vec::new();
        for (claim, title) in work.running {
            match fleet.end_claim(node, run, &claim, KILL_GRACE).map_err(unreachable_error)? {
                ClaimStatus::Running => running.push(title),
                ClaimStatus::Unknown(why) => {
                    return Err(Fatal::new(Exit::Unknown, format!("{title} on {node}: {why}")));
                }
                ClaimStatus::Never | ClaimStatus::Done(_) => print(&format!("{title} was stopped on {node}\n")),
            }
        }
        return Ok(running);
    }
}
