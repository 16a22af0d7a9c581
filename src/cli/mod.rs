//! The command line: types for clap, with completion and manual pages. Their doc comments are the texts of `--help`.
//!
//! Invariant: flags and subcommands keep their names, because scripts use them.

pub(crate) mod completions;
mod drill;
mod help;
pub(crate) mod manual;

pub use drill::DrillArgs;
pub use help::{command, grouped_command, short_command};

use chrono::{DateTime, Local, NaiveDate, NaiveTime, TimeDelta, Utc};
use clap::{Args, Parser, Subcommand, ValueEnum};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Debug, Parser)]
#[command(name = "hawiz", version, about = "Interactive failover wizard: it checks the nodes, shows each change, asks, applies it, and checks again", long_about = None)]
#[command(propagate_version = true, max_term_width = 100)]
#[command(after_help = "`hawiz COMMAND --help` shows all options of a command, and examples.")]
#[command(after_long_help = help::MAIN_EXAMPLES)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
    #[command(flatten)]
    pub common: GlobalArgs,
}

/// Whether this is the name of a command.
#[cfg(test)]
pub fn is_command(word: &str) -> bool {
    command().find_subcommand(word).is_some()
}

/// Flags that every command understands.
#[derive(Debug, Clone, Args)]
pub struct GlobalArgs {
    /// Site file: nodes, playbook and values [default: ./hawiz.toml, then /etc/hawiz/hawiz.toml]
    #[arg(long, global = true, value_name = "FILE")]
    pub site: Option<PathBuf>,
    /// Only this system of an application [default: all systems of the site file]
    #[arg(long, global = true, value_name = "SYSTEM", hide_short_help = true)]
    pub only: Option<String>,
    /// The folder in which hawiz was started. Relative paths begin there, also after a run has left it.
    #[arg(skip = std::env::current_dir().unwrap_or_default())]
    pub folder: PathBuf,
    /// Playbook, as a file or a name from `hawiz playbooks` [default: the one in the site file]
    #[arg(long, global = true, value_name = "PLAYBOOK", hide_short_help = true)]
    pub playbook: Option<String>,
    /// Folder for the records of runs [default: $HAWIZ_STATE_DIR; as root /var/lib/hawiz, else $XDG_STATE_HOME/hawiz]
    #[arg(long, global = true, value_name = "DIR", hide_short_help = true)]
    pub state_dir: Option<PathBuf>,
    /// Output format [default: term on a terminal, else plain]
    #[arg(long, global = true, value_name = "HOW", hide_short_help = true)]
    pub output: Option<OutputArg>,
    /// When to use colours [default: auto; NO_COLOR is respected]
    #[arg(
        long,
        global = true,
        default_value = "auto",
        value_name = "WHEN",
        hide_default_value = true,
        hide_short_help = true
    )]
    pub color: ColorArg,
    /// Language of titles and prompts, such as `de` [default: from the site file, else the locale]
    #[arg(long, global = true, value_name = "LANG", hide_short_help = true)]
    pub lang: Option<String>,
    /// Show more details; -vv shows everything
    #[arg(short, long, global = true, action = clap::ArgAction::Count)]
    pub verbose: u8,
    /// Show fewer details
    #[arg(short, long, global = true, hide_short_help = true)]
    pub quiet: bool,
    /// What replaces `hawiz` and these flags in suggested commands. Set by `hawiz demo`.
    #[arg(long, hide = true)]
    pub invocation: Option<String>,
    /// The wizard has started this command: it asks before its first change, and leaves the advice to the wizard.
    #[arg(long, hide = true)]
    pub in_wizard: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OutputArg {
    Term,
    Plain,
    Json,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ColorArg {
    Auto,
    Always,
    Never,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum PlanFormat {
    Text,
    Md,
    Sh,
    Json,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ReportFormatArg {
    Md,
    Html,
    Json,
    Junit,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Show the state and suggest what to do next; the same as `hawiz` alone on a terminal
    Wizard,
    /// Try hawiz on two simulated nodes on this machine; needs neither root nor a network
    #[command(after_long_help = help::DEMO_EXAMPLES)]
    Demo {
        /// Folder of the demo [default: ~/hawiz-demo]
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
        /// Play the tour without questions
        #[arg(long, short = 'y')]
        yes: bool,
        /// A command of hawiz, or `power off|on NODE`, `shell NODE [COMMAND]`, `reset` [default: a tour of five minutes]
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "COMMAND")]
        command: Vec<OsString>,
    },
    /// Create the site file for a new system; asks what should fail over, and overwrites no file
    #[command(after_long_help = help::INIT_EXAMPLES)]
    Init(InitArgs),
    /// Make a node the active one
    Activate(RunArgs),
    /// Make a node inactive
    Deactivate(RunArgs),
    /// Deactivate the active node and activate another one, in one run
    #[command(visible_alias = "switchover", after_long_help = help::FAILOVER_EXAMPLES)]
    Failover {
        /// The same as --to NODE
        #[arg(value_name = "NODE", conflicts_with_all = ["to", "on"])]
        target: Option<String>,
        #[command(flatten)]
        roles: FailoverArgs,
        /// Roll back automatically after a failure, or after an outage of this length [default: from the site file]
        #[arg(long, value_name = "DUR", value_parser = time_limit, conflicts_with = "unplanned")]
        rollback_after: Option<Duration>,
        #[command(flatten)]
        go: RunArgs,
    },
    /// Test the failover without an outage: activate a copy of the standby in a sandbox
    #[command(after_long_help = help::DRILL_EXAMPLES)]
    Drill(DrillArgs),
    /// Set up nodes according to the site file; run it again after each change of that file
    Setup {
        /// Nodes to prepare, one after the other; `all` for each node that can be active
        #[arg(value_name = "NODE")]
        nodes: Vec<String>,
        /// With `all`: also activate a node, set up the standbys and check the failover [default: on a terminal]
        #[arg(long)]
        finish: bool,
        #[command(flatten)]
        go: RunArgs,
    },
    /// Remove hawiz from the nodes; the active node goes on serving, and no data is deleted
    Uninstall {
        /// Standbys to remove hawiz from [default: all nodes]
        #[arg(value_name = "NODE")]
        nodes: Vec<String>,
        /// Show what would happen; run the checks, change nothing
        #[arg(long, visible_alias = "dry-run", short = 'n')]
        dryrun: bool,
        #[command(flatten)]
        answer: AnswerArgs,
    },
    /// Run any procedure of the playbook
    Run {
        /// Name of the procedure
        procedure: String,
        #[command(flatten)]
        go: RunArgs,
    },
    /// Show which node is active; exit code 0 if exactly one is and nothing is left to do
    Status(StatusArgs),
    /// Print the plan of a procedure; contact no node
    Plan {
        /// Name of the procedure
        procedure: String,
        #[command(flatten)]
        roles: FailoverArgs,
        #[command(flatten)]
        set: InputArgs,
        /// Format of the plan: text, md (a checklist; -v: in full), sh (commands to paste), json [default: text; json with
        /// --output json]
        #[arg(long, value_name = "FORMAT")]
        format: Option<PlanFormat>,
        /// Show what has changed since the answers file was written, and write new digests into it
        #[arg(long, requires = "answers", conflicts_with = "format")]
        renew: bool,
        /// With --renew: the plan of a run that leaves out NODE, because it is attested as off
        #[arg(long, value_name = "NODE", requires = "renew", hide_short_help = true)]
        attest: Vec<String>,
    },
    /// Run the checks of a procedure; change nothing
    Check {
        /// Name of the procedure [default: activate]
        procedure: Option<String>,
        /// Treat warnings as errors: report "not ready"
        #[arg(long)]
        strict: bool,
        #[command(flatten)]
        roles: FailoverArgs,
        #[command(flatten)]
        set: InputArgs,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Check the connection to each node and say how to fix it
    Nodes(WaitArgs),
    /// Continue a run that stopped
    #[command(after_long_help = help::RESUME_EXAMPLES)]
    Resume {
        /// Id of the run, or a prefix of it [default: the newest run of this site that can be resumed]
        run: Option<String>,
        /// Continue a run that was started on another host, from the copy kept on NODE
        #[arg(long, value_name = "NODE")]
        from: Option<String>,
        /// Show what would be done; run the checks, change nothing
        #[arg(long, visible_alias = "dry-run", short = 'n')]
        dryrun: bool,
        #[command(flatten)]
        answer: AnswerArgs,
        /// Expected value of an input; hawiz refuses to resume if the run has another value
        #[arg(long = "set", value_name = "INPUT=VALUE")]
        sets: Vec<OsString>,
        /// File with answers to the questions of the run
        #[arg(long, value_name = "FILE")]
        answers: Option<PathBuf>,
    },
    /// Undo what a run changed, the last change first
    #[command(visible_alias = "undo", after_long_help = help::ROLLBACK_EXAMPLES)]
    Rollback {
        /// Id of the run, or a prefix of it [default: the newest run of this site that changed something]
        run: Option<String>,
        /// Undo a run that was started on another host, from the copy kept on NODE
        #[arg(long, value_name = "NODE")]
        from: Option<String>,
        /// Show what would be undone; run the checks, change nothing
        #[arg(long, visible_alias = "dry-run", short = 'n')]
        dryrun: bool,
        #[command(flatten)]
        answer: AnswerArgs,
        /// File with answers to the questions of the run
        #[arg(long, value_name = "FILE")]
        answers: Option<PathBuf>,
    },
    /// Finish the pending clean-up of earlier runs: deactivate a node that is back, or record how a skipped or failed step was resolved
    Settle {
        /// Name of the node [default: every node with something left to do]
        node: Option<String>,
        #[command(flatten)]
        answer: AnswerArgs,
        /// File with answers to the questions of the run
        #[arg(long, value_name = "FILE")]
        answers: Option<PathBuf>,
        /// Show what would happen; run the checks, change nothing
        #[arg(long, visible_alias = "dry-run", short = 'n')]
        dryrun: bool,
        /// How the skipped or failed steps were resolved; kept in the record
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        /// Close the pending clean-up of a node that is no longer in the site file; needs --reason
        #[arg(long, value_name = "NODE", requires = "reason", conflicts_with = "node")]
        close: Option<String>,
    },
    /// Release a lock that a crashed run has left on a node
    Unlock {
        /// Name of the node
        node: String,
        /// Why the lock is released; kept on the node
        #[arg(long)]
        reason: String,
        /// If a step of that run is still running on the node, wait for its end
        #[arg(long, conflicts_with = "stop")]
        wait: bool,
        /// If a step of that run is still running on the node, stop it
        #[arg(long)]
        stop: bool,
    },
    /// List the runs of this site that are recorded on this machine
    #[command(visible_alias = "history")]
    Runs {
        /// Only the newest runs
        #[arg(short = 'n', long, value_name = "COUNT")]
        last: Option<usize>,
        /// Also list the runs of other sites
        #[arg(long)]
        all: bool,
    },
    /// Show what happened in a run
    #[command(visible_alias = "log")]
    Show {
        /// Id of the run, or a prefix of it [default: the run of this site that ended last]
        run: Option<String>,
        /// Follow a run while it is running
        #[arg(long)]
        follow: bool,
        /// Verify that no record of the run was changed, removed or inserted
        #[arg(long, conflicts_with = "follow")]
        verify: bool,
    },
    /// Write a report about a run, or about the failovers of a period
    Report(ReportArgs),
    /// Send a test message to each receiver of the site file
    Notify {
        /// Required, because the message may wake somebody
        #[arg(long, required = true)]
        test: bool,
    },
    /// Check a playbook or site file for mistakes; also answers files and translations
    Validate {
        /// The file to check [default: the site file and its playbook]
        file: Option<PathBuf>,
        /// Also simulate failovers with faults, to find logic mistakes; contacts no node
        #[arg(long)]
        deep: bool,
    },
    /// List the available playbooks
    Playbooks,
    /// Print the JSON Schema of playbooks or site files, for editors
    Schema {
        /// Which schema
        what: SchemaKind,
    },
    /// Print the completion script for a shell
    Completions {
        /// Which shell
        shell: clap_complete::Shell,
    },
    /// Write the manual pages into a folder
    #[command(hide = true)]
    ManPages { folder: PathBuf },
    /// Explain an operation, a shell function, a term or an exit code
    Explain {
        /// What to explain, such as `service-start`, `gate` or `6` [default: list everything]
        word: Option<String>,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum SchemaKind {
    Playbook,
    Site,
}

#[derive(Debug, Clone, Default, Args)]
pub struct InitArgs {
    /// What fails over: `service`, `own` for your own commands, a name from `hawiz playbooks`, or a playbook file
    /// [default: that of --playbook, else ask]
    pub what: Option<String>,
    /// A node. HOW is `[USER@]HOST[:PORT]`, `local` for this machine, or a command that gives a shell; can be repeated.
    /// For a node of another group of the playbook, write GROUP:NAME=HOW
    #[arg(long = "node", value_name = "NAME=HOW")]
    pub nodes: Vec<String>,
    /// Answer a question, such as `units=nginx`; can be repeated
    #[arg(long = "set", value_name = "NAME=VALUE")]
    pub sets: Vec<OsString>,
    /// TOML file with the answers in its table `[inputs]`
    #[arg(long, value_name = "FILE")]
    pub answers: Option<PathBuf>,
    /// Add a node to the existing site file, with the login of the other nodes [default: ask]
    #[arg(long, value_name = "NAME=HOW", num_args = 0..=1, default_missing_value = "", conflicts_with_all = ["what", "nodes"])]
    pub add_node: Option<String>,
    /// Delete a node that does not serve from the existing site file
    #[arg(long, value_name = "NODE", conflicts_with_all = ["what", "nodes", "add_node"])]
    pub remove_node: Option<String>,
    /// With --remove-node: state that this silent node is off, and will stay off
    #[arg(long, value_name = "NODE", requires = "remove_node")]
    pub attest: Option<String>,
    /// This machine is the first node.
    #[arg(skip)]
    pub is_on_node: bool,
}

#[derive(Debug, Clone, Args)]
pub struct ReportArgs {
    /// Id of the run, or a prefix of it [default: the run of this site that ended last]
    pub run: Option<String>,
    /// Format: md (for a ticket), html (one page with a timeline), json, junit (XML for CI servers)
    #[arg(long, default_value = "md", value_name = "FORMAT")]
    pub format: ReportFormatArg,
    /// Report all failovers of this site since a date (2026-01-31) or in the last days (90d)
    #[arg(long, value_name = "WHEN", value_parser = day_begins, conflicts_with = "run")]
    pub since: Option<DateTime<Utc>>,
    /// With --since: the last day of the period [default: today]
    #[arg(long, value_name = "DAY", value_parser = day_ends, requires = "since")]
    pub until: Option<DateTime<Utc>>,
}

fn local_day(text: &str, time: NaiveTime) -> Result<DateTime<Utc>, String> {
    let day: NaiveDate = text.parse().map_err(|_| "write a day as 2026-01-31")?;
    // In some zones a change of the clocks leaves out midnight.
    let exists = |hours| (day.and_time(time) + TimeDelta::hours(hours)).and_local_timezone(Local).earliest();
    exists(0)
        .or(exists(1))
        .map(|time| time.to_utc())
        .ok_or_else(|| "this day does not exist in the local time zone".into())
}

fn day_begins(text: &str) -> Result<DateTime<Utc>, String> {
    match text.strip_suffix('d').map(str::parse::<u16>) {
        Some(Ok(days)) => Ok(Utc::now() - TimeDelta::days(days.into())),
        _ => local_day(text, NaiveTime::MIN).map_err(|why| format!("{why}, or a number of days as 90d")),
    }
}

fn day_ends(text: &str) -> Result<DateTime<Utc>, String> {
    local_day(text, NaiveTime::MIN - TimeDelta::milliseconds(1))
}

#[derive(Debug, Clone, Default, Args)]
pub struct StatusArgs {
    /// Site files, if there are several systems [default: the one of --site]
    #[arg(value_name = "SITE")]
    pub sites: Vec<PathBuf>,
    #[command(flatten)]
    pub set: InputArgs,
    #[command(flatten)]
    pub wait: WaitArgs,
    /// Use a separate exit code for each state: 0 if all is well, else 20 to 31; docs/reference/commands.md lists them
    #[arg(long)]
    pub exit_code_per_state: bool,
}

/// The wait of a command that only reads.
#[derive(Debug, Clone, Copy, Default, Args)]
pub struct WaitArgs {
    /// How long to wait for a node that does not answer [default: $HAWIZ_TIMEOUT, else 2]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..=3600))]
    pub timeout: Option<u32>,
}

fn time_limit(text: &str) -> Result<Duration, String> {
    let limit = hawiz_playbook::playbook::duration(text).filter(|limit| !limit.is_zero());
    limit.ok_or_else(|| "write a number above 0 with `s`, `m` or `h`, such as `90s`".into())
}

/// The two nodes of a failover.
#[derive(Debug, Clone, Default, Args)]
pub struct FailoverArgs {
    /// In a failover: the node that becomes active [default: the only other one]
    #[arg(long, value_name = "NODE")]
    pub to: Option<String>,
    /// In a failover: the active node [default: found by checking all nodes]
    #[arg(long, value_name = "NODE")]
    pub from: Option<String>,
    /// In a failover: the active node is lost; fence it, or attest that it is off
    #[arg(long)]
    pub unplanned: bool,
}

/// The node and the values of a procedure.
#[derive(Debug, Clone, Default, Args)]
pub struct InputArgs {
    /// Node to work on; in a failover the one that becomes active [default: this machine]
    #[arg(long, value_name = "NODE")]
    pub on: Option<String>,
    /// Set an input of the playbook; can be repeated
    #[arg(long = "set", value_name = "INPUT=VALUE")]
    pub sets: Vec<OsString>,
    /// File with answers to the questions of a run, and values of inputs
    #[arg(long, value_name = "FILE")]
    pub answers: Option<PathBuf>,
}

/// Answers given on the command line.
#[derive(Debug, Clone, Default, Args)]
pub struct AnswerArgs {
    /// Answer yes to the questions before each stage; typed confirmations, manual steps, attestations and unknown outcomes still need an answer
    #[arg(long, short = 'y')]
    pub yes: bool,
    /// Attest that you have verified that NODE is off; valid for this run, for at most ten minutes
    #[arg(long, value_name = "NODE")]
    pub attest: Vec<String>,
    /// In a failover: ask about each stage when it begins, while the service may be down [default: ask once, before the first change]
    #[arg(long)]
    pub ask_each_stage: bool,
    /// Continue although the check STEP fails; only for a check with on-failure = "ask"
    #[arg(long = "override", value_name = "STEP=REASON", hide_short_help = true)]
    pub overrides: Vec<String>,
    /// The operator has seen the changes of several runs, and has answered one question for all.
    #[arg(skip)]
    pub is_agreed: bool,
}

#[derive(Debug, Clone, Default, Args)]
pub struct RunArgs {
    #[command(flatten)]
    pub set: InputArgs,
    #[command(flatten)]
    pub answer: AnswerArgs,
    /// Show what would happen; run the checks, change nothing
    #[arg(long, visible_alias = "dry-run", short = 'n')]
    pub dryrun: bool,
    /// With --dryrun: contact no node
    #[arg(long, requires = "dryrun", hide_short_help = true)]
    pub offline: bool,
    /// With --dryrun: format of the plan: text, md (a checklist; -v: in full), sh (commands to paste), json
    #[arg(long, value_name = "FORMAT", requires = "dryrun", hide_short_help = true)]
    pub format: Option<PlanFormat>,
    /// Reason for this run, kept in the journal
    #[arg(long, value_name = "TEXT", hide_short_help = true)]
    pub comment: Option<String>,
}
