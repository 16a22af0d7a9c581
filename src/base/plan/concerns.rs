//! Finds out which steps concern the same unit, path or address.
//!
//! The effect of a step must last unless a later step reverses it. A change that would be refused
//! now may become possible by an earlier one. Both follow from the words of the commands, because a
//! plan holds nothing else.
//!
//! Invariant: common words such as `systemctl` or `start` never relate two steps.

use super::{Operation, Plan, Step, StepKind};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// Words of shell text that name no object.
const PLAIN: [&str; 31] = [
    "make",
    "systemctl",
    "service",
    "start",
    "stop",
    "restart",
    "reload",
    "enable",
    "disable",
    "mask",
    "unmask",
    "is-active",
    "is-enabled",
    "exit",
    "if",
    "then",
    "else",
    "fi",
    "for",
    "do",
    "done",
    "while",
    "in",
    "test",
    "echo",
    "printf",
    "before",
    "$before",
    "true",
    "false",
    "set",
];

/// Arguments that many unrelated commands have.
const COMMON: [&str; 7] = ["on", "off", "up", "down", "/dev/null", "$node", "$target"];

/// The catalogue operation of a step. A manual step has none.
fn operation(step: &Step) -> Operation {
    match &step.what {
        StepKind::Change(change) => change.kind.clone(),
        _ => Operation::default(),
    }
}

/// Normalises a name: `db.service` and `db`, `10.0.0.7/8` and `10.0.0.7`.
fn plain(word: &str) -> &str {
    let word = word.trim_end_matches(['/', '.', ':']);
    match word.split_once('/') {
        Some((address, _)) if address.parse::<IpAddr>().is_ok() => address,
        _ => word.strip_suffix(".service").unwrap_or(word),
    }
}

fn split(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || ";|&()<>\"'`{}=,".contains(c))
        .map(plain)
        .filter(|w| w.chars().any(char::is_alphanumeric))
}

impl Plan {
    /// The words in a step's commands that name its objects.
    fn names(&self, step: &Step) -> BTreeSet<String> {
        let mut out = BTreeSet::new();
        let add = |out: &mut BTreeSet<String>, text: &str| {
            for word in split(text) {
                out.insert(word.to_string());
                // A unit file has the name of its unit.
                let file = word.rsplit_once('/').map(|(_, file)| file);
                out.extend(file.filter(|_| word.contains("systemd")).map(|file| plain(file).to_string()));
            }
        };
        match &step.what {
            StepKind::Change(change) => {
                add(&mut out, &change.run.text.to_display());
                change.run.binds.iter().for_each(|(_, value)| add(&mut out, &value.to_display()));
                // The playbook's own functions are part of its scripts.
                let called = |name: &String| change.kind.is_script() && change.run.functions.contains(name);
                self.functions
                    .iter()
                    .filter(|(name, _)| called(name))
                    .for_each(|(_, body)| add(&mut out, &body.to_display()));
                if !change.kind.is_script() {
                    out.retain(|word| !change.run.functions.contains(word));
                }
            }
            StepKind::Manual(manual) => add(&mut out, &manual.text.render()),
            StepKind::Check(_) => {}
        }
        out.retain(|word| !PLAIN.contains(&word.as_str()));
        // For these operations, the other words are options.
        let path = |word: &String| word.starts_with(['/', '$']);
        let operation = operation(step);
        if operation.names_addresses() {
            out.retain(|word| word.starts_with('$') || word.parse::<IpAddr>().is_ok());
        } else if operation.names_paths() {
            out.retain(path);
        }
        out
    }

    /// Whether an earlier step may remove the obstacle for this one: it names the same object, or a
    /// folder above or below it.
    pub fn prepares(&self, earlier: &Step, step: &Step) -> bool {
        if !operation(earlier).can_prepare(&operation(step)) {
            return false;
        }
        let (before, names) = (self.names(earlier), self.names(step));
        let is_below =
            |a: &str, b: &str| a.starts_with('/') && b.strip_prefix(a).is_some_and(|rest| rest.starts_with('/'));
        names.iter().any(|n| before.contains(n) || before.iter().any(|b| is_below(b, n) || is_below(n, b)))
    }

    /// Whether two steps clearly work on the same object. Of a script only its own text counts, and there only what
    /// has a directory in it, and the last argument of each command.
    pub fn share_object(&self, one: &Step, other: &Step) -> bool {
        let objects = |step: &Step| -> BTreeSet<String> {
            let StepKind::Change(change) = &step.what else { return BTreeSet::new() };
            if !change.kind.is_script() {
                return self.names(step);
            }
            let text = change.run.text.to_display();
            let of_command = |command: &str| {
                let (_program, arguments) = command.trim_start().split_once(' ').unwrap_or_default();
                let arguments: Vec<&str> = split(arguments).collect();
                let paths = arguments.iter().filter(|word| word.contains('/'));
                paths.chain(arguments.last()).map(|word| word.to_string()).collect::<Vec<_>>()
            };
            let is_object = |word: &String| {
                let is_number = word.chars().all(|c| c.is_ascii_digit());
                !is_number
                    && !word.starts_with('-')
                    && !PLAIN.contains(&word.as_str())
                    && !COMMON.contains(&word.as_str())
            };
            text.split([';', '\n', '|', '&']).flat_map(of_command).filter(is_object).collect()
        };
        !objects(one).is_disjoint(&objects(other))
    }

    /// Whether a later step reverses an earlier one, by the kinds of both.
    pub fn ends(&self, later: &Step, earlier: &Step) -> bool {
        operation(earlier).is_reversed_by(&operation(later)) && !self.names(later).is_disjoint(&self.names(earlier))
    }
}

/// Whether an earlier change may provide what this one lacks without naming it, such as a unit file
/// on a disk that is mounted first.
pub fn brings(earlier: &Step, step: &Step) -> bool {
    earlier.is_change() && operation(earlier).can_provide(&operation(step))
}
