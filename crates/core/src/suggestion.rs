//! The commands that messages suggest to the operator.
//!
//! Invariant: a suggested command works when it is pasted. It has the flags with which this process found
//! its site and its records, and a run's id in its shortest form.
//!
//! A command is data until it is shown, so no text is searched for commands.

use crate::plan::Procedure;
use crate::plan::application::whole_run;
use crate::shell::quote_text;
use std::fmt;
use std::sync::OnceLock;

/// What this process knows about its own command line. Each text is empty or ends with a space.
pub struct Invocation {
    /// The program as the operator's shell finds it.
    pub program: String,
    /// `--site`
    pub site: String,
    /// `--only`
    pub only: String,
    /// `--playbook`
    pub playbook: String,
    /// `--state-dir`
    pub records: String,
    /// Shortens a run's id.
    pub shorten: Box<dyn Fn(&str) -> String + Send + Sync>,
}

/// Set once by a process of hawiz. Without it, commands are shown without flags.
static INVOCATION: OnceLock<Invocation> = OnceLock::new();

/// Sets the flags that suggested commands get.
pub fn set_invocation(invocation: Invocation) {
    // Only the first call of a process counts.
    let _ = INVOCATION.set(invocation);
}

/// A command of hawiz. `Display` shows it as it is to be pasted. A run is named by its id; `None` is the last one of the site.
/// A command with a `system` must not concern the other systems of its application, and gets `--only`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SuggestedCommand {
    Status,
    Nodes,
    Settle,
    /// `attest`: nodes that must be off.
    Activate {
        node: String,
        attest: Vec<String>,
    },
    Deactivate {
        node: String,
        system: Option<String>,
    },
    Failover {
        from: Option<String>,
        to: Option<String>,
        unplanned: bool,
        attest: Vec<String>,
    },
    Setup {
        node: String,
        system: Option<String>,
    },
    /// Another procedure of the playbook.
    Run {
        procedure: Procedure,
        node: String,
        /// Each as `INPUT=VALUE`.
        sets: Vec<String>,
        system: Option<String>,
    },
    Unlock(String),
    Resume(Option<String>),
    Rollback {
        run: Option<String>,
        attest: Vec<String>,
    },
    /// Continues a run of another control host from its replica on a node, or undoes it.
    TakeOver {
        run: String,
        from: String,
        rolls_back: bool,
    },
    Show(String),
    Follow(String),
    Report(String),
    /// A command that starts no run, with its arguments quoted for a shell.
    Other(String),
}

impl SuggestedCommand {
    pub fn activate(node: &str) -> Self {
        Self::Activate { node: node.into(), attest: Vec::new() }
    }
    pub fn deactivate(node: &str, system: Option<&str>) -> Self {
        Self::Deactivate { node: node.into(), system: system.map(String::from) }
    }
    pub fn setup(node: &str, system: Option<&str>) -> Self {
        Self::Setup { node: node.into(), system: system.map(String::from) }
    }
    pub fn run(procedure: Procedure, node: &str, system: Option<&str>) -> Self {
        Self::Run { procedure, node: node.into(), sets: Vec::new(), system: system.map(String::from) }
    }
    pub fn failover(from: Option<&str>, to: Option<&str>, unplanned: bool) -> Self {
        Self::Failover { from: from.map(String::from), to: to.map(String::from), unplanned, attest: Vec::new() }
    }
    pub fn resume(run: &str) -> Self {
        Self::Resume(Some(run.into()))
    }
    pub fn rollback(run: &str) -> Self {
        Self::Rollback { run: Some(run.into()), attest: Vec::new() }
    }
    pub fn take_over(run: &str, from: &str) -> Self {
        Self::TakeOver { run: run.into(), from: from.into(), rolls_back: false }
    }

    /// The command for another site file than that of this process. `site`: its path, quoted for a shell.
    pub fn at_site(&self, site: Option<&str>) -> String {
        self.render(INVOCATION.get(), site)
    }

    /// The words after the program and its flags, not quoted. Those of [`Self::Other`] must need no quotes.
    pub fn arguments(&self) -> Vec<String> {
        let (words, run) = self.words(INVOCATION.get());
        words.into_iter().chain(run.cloned()).collect()
    }

    /// Subcommand and arguments, and the run in the state directory of this machine that follows them.
    fn words(&self, invocation: Option<&Invocation>) -> (Vec<String>, Option<&String>) {
        fn flags<'n>(name: &'n str, nodes: impl IntoIterator<Item = &'n String>) -> Vec<&'n str> {
            nodes.into_iter().flat_map(|node| [name, node]).collect()
        }
        let (mut words, run): (Vec<&str>, _) = match self {
            Self::Status => (vec!["status"], None),
            Self::Nodes => (vec!["nodes"], None),
            Self::Settle => (vec!["settle"], None),
            Self::Activate { node, attest } => {
                ([vec!["activate", "--on", node], flags("--attest", attest)].concat(), None)
            }
            Self::Deactivate { node, .. } => (vec!["deactivate", "--on", node], None),
            Self::Failover { from, to, unplanned, attest } => {
                let mode = Vec::from_iter(unplanned.then_some("--unplanned"));
                (
                    [vec!["failover"], flags("--from", from), flags("--to", to), mode, flags("--attest", attest)]
                        .concat(),
                    None,
                )
            }
            Self::Setup { node, .. } => (vec!["setup", "--on", node], None),
            Self::Run { procedure, node, sets, .. } => {
                ([vec!["run", procedure.as_str(), "--on", node], flags("--set", sets)].concat(), None)
            }
            Self::Unlock(node) => (vec!["unlock", node, "--reason", "TEXT"], None),
            Self::TakeOver { run, from, rolls_back } => {
                (vec![if *rolls_back { "rollback" } else { "resume" }, whole_run(run), "--from", from], None)
            }
            Self::Other(words) => (words.split(' ').collect(), None),
            Self::Resume(run) => (vec!["resume"], run.as_ref()),
            Self::Rollback { run, attest } => ([vec!["rollback"], flags("--attest", attest)].concat(), run.as_ref()),
            Self::Show(run) => (vec!["show"], Some(run)),
            Self::Follow(run) => (vec!["show", "--follow"], Some(run)),
            Self::Report(run) => (vec!["report"], Some(run)),
        };
        if let Self::Deactivate { system, .. } | Self::Setup { system, .. } | Self::Run { system, .. } = self
            && invocation.is_none_or(|invocation| invocation.only.is_empty())
        {
            words.extend(flags("--only", system));
        }
        (words.into_iter().map(String::from).collect(), run)
    }

    /// A command with these arguments, which it quotes.
    pub fn of_arguments(words: &[String]) -> Self {
        Self::Other(Vec::from_iter(words.iter().map(|word| quote_text(word))).join(" "))
    }

    fn render(&self, invocation: Option<&Invocation>, site: Option<&str>) -> String {
        let (words, run) = self.words(invocation);
        let words = match self {
            Self::Other(quoted) => quoted.clone(),
            _ => Vec::from_iter(words.iter().map(|word| quote_text(word))).join(" "),
        };
        let (program, records) = invocation.map_or(("hawiz", ""), |i| (&i.program, &i.records));
        // The records of a run name its site.
        if let Some(run) = run {
            return format!("{program} {records}{words} {}", invocation.map_or(run.clone(), |i| (i.shorten)(run)));
        }
        let (own_site, only, playbook) = invocation.map_or(("", "", ""), |i| (&i.site, &i.only, &i.playbook));
        let site = site.map_or(own_site.into(), |site| format!("--site {site} "));
        format!("{program} {site}{only}{playbook}{records}{words}")
    }
}

impl fmt::Display for SuggestedCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.at_site(None))
    }
}

/// The condition of a command with `--attest`, to follow its purpose.
pub fn if_off(nodes: &[String]) -> String {
    match nodes {
        [] => String::new(),
        [one] => format!(", provided that {one} is off"),
        several => format!(", provided that {} are off", several.join(" and ")),
    }
}

/// What the operator can do about a problem: a text, or a command with what it is for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Hint {
    pub text: String,
    /// In a box, because errors carry hints and should stay small.
    pub command: Option<Box<SuggestedCommand>>,
}

impl Hint {
    pub fn command(purpose: impl Into<String>, command: SuggestedCommand) -> Self {
        Hint { text: purpose.into(), command: Some(Box::new(command)) }
    }
}

impl<T: Into<String>> From<T> for Hint {
    fn from(text: T) -> Self {
        Hint { text: text.into(), command: None }
    }
}

impl fmt::Display for Hint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.command {
            Some(command) => write!(f, "{}: {command}", self.text),
            None => f.write_str(&self.text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_gets_the_flags_that_it_needs() {
        let invocation = Invocation {
            program: "hawiz".into(),
            site: "--site 'my site.toml' ".into(),
            only: String::new(),
            playbook: String::new(),
            records: "--state-dir runs ".into(),
            shorten: Box::new(|run| run[..2].to_string()),
        };
        let failover = SuggestedCommand::failover(Some("a"), None, false);
        for (command, site, expected, plain) in [
            (
                failover,
                None,
                "hawiz --site 'my site.toml' --state-dir runs failover --from a",
                "hawiz failover --from a",
            ),
            (
                SuggestedCommand::Settle,
                Some("b.toml"),
                "hawiz --site b.toml --state-dir runs settle",
                "hawiz --site b.toml settle",
            ),
            (SuggestedCommand::resume("R1-long"), None, "hawiz --state-dir runs resume R1", "hawiz resume R1-long"),
        ] {
            assert_eq!(command.render(Some(&invocation), site), expected);
            assert_eq!(command.render(None, site), plain);
        }
    }

    #[test]
    fn a_command_that_attests_has_its_condition() {
        let nodes = ["a".to_string(), "b".to_string()];
        let conditions = [0, 1, 2].map(|count| if_off(&nodes[..count]));
        assert_eq!(conditions, ["", ", provided that a is off", ", provided that a and b are off"]);
    }
}
