//! Labels for the parts of a plan: places, titles, owners, retries, input. All views use them.
//!
//! Invariant: text from playbooks and nodes is escaped here ([`hawiz_core::escape`]).

use super::layout::{count, duration};
use super::shell_wrap::dedent;
use super::{Observations, Symbols};
use hawiz_core::escape::escape_line as harmless;
use hawiz_core::plan::{Check, Gate, Location, OnFailure, Plan, Stage, Step, StepKind, TrueOn};
use hawiz_core::records::event::PeerStatus;
use hawiz_core::shell::{ShellCommand, StdinPart, Value, Word, WordPart, quote};
use hawiz_core::terms::Terms;
use std::collections::BTreeSet;
use std::time::Duration;

/// The node's name, if it is known when the plan is made.
pub(super) fn node_name(place: &Location) -> Option<&str> {
    match place {
        Location::Node(n) => Some(n),
        _ => None,
    }
}

/// The node of an event, in which the control host is `here`.
pub(super) fn node_of_event(node: &str) -> String {
    if node == "here" { location(&Location::Here, None) } else { harmless(node).into_owned() }
}

/// The place where a step runs.
pub(super) fn location(place: &Location, looks: Option<&Observations>) -> String {
    let now = |key: &str| looks.and_then(|l| l.values.get(key)).map(|v| v.to_display());
    match place {
        Location::Node(n) => n.clone(),
        Location::Here => "this machine".to_string(),
        Location::Role(key) => {
            now(key).map_or(format!("the {}", key.replace('_', " ")), |n| format!("{n} (at present)"))
        }
        Location::OneOf { key, nodes } => {
            now(key).unwrap_or_else(|| format!("the first of {} that can be reached", nodes.join(", ")))
        }
    }
}

/// Why a node is no standby. The playbooks' word for a stopped server would read as a host that is down.
pub(crate) fn describe_no_standby(evidence: &str) -> &str {
    if evidence == "down" { "reachable, but its server is stopped" } else { evidence }
}

/// A text for the operator, with the run-time values that are known.
pub(crate) fn title(word: &Word, plan: &Plan, looks: Option<&Observations>) -> String {
    harmless(&known_text(word, |key| plan.value(&looks?.values, key))).into_owned()
}

/// A final parenthesis is left out while one of its values is unknown. Elsewhere such a value is described by its name.
pub(crate) fn known_text(word: &Word, value: impl Fn(&str) -> Option<Value>) -> String {
    let described = |key: &str| {
        let name = key.split('@').next().unwrap_or(key);
        Value::from(format!("the {}", name.replace('.', "'s ").replace('_', " ")))
    };
    let whole = word.render_with(|key| value(key).or_else(|| Some(described(key))));
    let is_known = |part: &&WordPart| !matches!(part, WordPart::Name(key) if value(key).is_none());
    let known = Word(word.0.iter().take_while(is_known).cloned().collect()).render_with(&value);
    match known.rsplit_once(" (") {
        Some((front, _)) if known != whole && whole[front.len()..].find(')') == Some(whole.len() - front.len() - 1) => {
            front.into()
        }
        _ => whole,
    }
}

/// The same with `$name` for the other values.
pub(super) fn title_with_names(word: &Word, plan: &Plan, looks: Option<&Observations>) -> String {
    harmless(&word.render_with(|key| plan.value(&looks?.values, key))).into_owned()
}

/// The places of a stage, each once.
pub(super) fn places(stage: &Stage, looks: Option<&Observations>) -> Vec<String> {
    let mut found: Vec<&Location> = Vec::new();
    for step in &stage.steps {
        let of_check = match &step.what {
            StepKind::Check(c) => c.looks.as_slice(),
            _ => &[],
        };
        let all = if of_check.len() > 1 { of_check.iter().map(|(p, _)| p).collect() } else { vec![&step.place] };
        for p in all {
            if !found.contains(&p) {
                found.push(p);
            }
        }
    }
    // A node may be named, and also be the one that a role has chosen.
    let mut seen = std::collections::BTreeSet::new();
    found.into_iter().map(|p| location(p, looks)).filter(|name| seen.insert(name.clone())).collect()
}

/// The nodes that are named in the steps of a stage.
fn nodes(stage: &Stage) -> BTreeSet<&str> {
    let looks = stage.steps.iter().filter_map(|s| if let StepKind::Check(c) = &s.what { Some(&c.looks) } else { None });
    let places = stage.steps.iter().map(|s| &s.place).chain(looks.flatten().map(|(place, _)| place));
    places.filter_map(node_name).collect()
}

/// Owner, gate and places of a stage, for the right of its heading.
pub(super) fn stage_note(stage: &Stage, looks: Option<&Observations>, dot: &str) -> String {
    let gate = match &stage.gate {
        Gate::Open => String::new(),
        Gate::Ask => "asks first".to_string(),
        Gate::Type(word) => format!("asks you to type {}", harmless(word)),
    };
    join_notes(stage, &gate, looks, dot)
}

/// The same without the gate, for a heading above its prompt.
pub(super) fn stage_places(stage: &Stage, looks: Option<&Observations>, dot: &str) -> String {
    join_notes(stage, "", looks, dot)
}

fn join_notes(stage: &Stage, gate: &str, looks: Option<&Observations>, dot: &str) -> String {
    let mut places = places(stage, looks);
    if places.len() > 3 {
        // A role is one of the nodes, so it is not counted.
        places = vec![count(nodes(stage).len(), "node", "nodes")];
    }
    let owner = stage.owner.as_deref().map(|o| format!("[{}]", harmless(o))).unwrap_or_default();
    let join = |parts: [&str; 2], separator: &str| {
        parts.into_iter().filter(|s| !s.is_empty()).collect::<Vec<_>>().join(separator)
    };
    // After the gate, a bare name would read as the one who is asked.
    let on = if gate.is_empty() || places.is_empty() { "" } else { "on " };
    join([&join([&owner, gate], " "), &format!("{on}{}", places.join(", "))], &format!(" {dot} "))
}

/// Whether another node is inactive, and how that is known. `age` follows the proof: ` just now`.
pub(super) fn peer_status(node: &str, status: &PeerStatus, age: &str, terms: Terms) -> String {
    match status {
        PeerStatus::LookedAt if terms == Terms::Database => format!("{node} is not the primary (checked{age})"),
        PeerStatus::LookedAt => format!("{node} is not the active node (checked{age})"),
        PeerStatus::Attested => format!("{node} is inactive (attested by an operator{age})"),
        PeerStatus::Fenced(by) => format!("{node} is inactive (its power was cut{age}: {by})"),
        PeerStatus::Active(why) => format!("{node} IS ACTIVE: {why}"),
        PeerStatus::CannotTell(why) => format!("{node} may be {}: {why}", terms.active()),
        PeerStatus::Alive(why) => format!("{node} ANSWERS, although it was declared off: {why}"),
    }
}

/// The sign of a peer's status.
pub(super) fn peer_mark(status: &PeerStatus, symbols: &Symbols) -> &'static str {
    match status {
        PeerStatus::LookedAt | PeerStatus::Attested | PeerStatus::Fenced(_) => symbols.yes,
        PeerStatus::CannotTell(_) => symbols.doubt,
        PeerStatus::Active(_) | PeerStatus::Alive(_) => symbols.no,
    }
}

/// On how many of its nodes a check must be true, and the role that it assigns. `None` for a check on one node.
pub(super) fn quorum_label(check: &Check) -> Option<String> {
    let n = check.looks.len();
    if let Some(rules) = &check.comparison {
        let label = match &rules.needed[..] {
            _ if rules.never_refuses || n < 2 => return None,
            [one, other] => format!("with the same required facts on {one} and {other}"),
            _ => "with the same required facts everywhere".into(),
        };
        return Some(label);
    }
    let mut out = match check.true_on {
        TrueOn::All if n < 2 => String::new(),
        TrueOn::All => "on all of them".to_string(),
        TrueOn::One => "on exactly one of them".to_string(),
        TrueOn::None => "on none of them".to_string(),
        TrueOn::Any => "on at least one of them".to_string(),
        TrueOn::Majority if check.lost == 0 => "on more than half of them".to_string(),
        // Lost nodes count towards the majority, but cannot be checked.
        TrueOn::Majority => {
            format!("on {} of them or more: more than half of all {}", (n + check.lost) / 2 + 1, n + check.lost)
        }
    };
    if check.same {
        out.push_str(if out.is_empty() { "the same everywhere" } else { ", and the same everywhere" });
    }
    if let Some(role) = &check.role {
        out.push_str(&format!("{}that node is `{role}` from here on", if out.is_empty() { "" } else { "; " }));
    }
    (!out.is_empty()).then_some(out)
}

/// The shell command that produces the standard input: `printf 'user=%s\n' "$user"`. Returns `None` if the command reads
/// nothing. `value` returns the shell word of a run-time value or a secret.
pub(super) fn stdin_as_printf(command: &ShellCommand, value: impl Fn(&str) -> Vec<u8>) -> Option<Vec<u8>> {
    let mut format = Vec::new();
    let mut words: Vec<Vec<u8>> = Vec::new();
    for part in &command.stdin.as_ref()?.0 {
        match part {
            StdinPart::Text(v) => {
                for b in &v.0 {
                    match b {
                        b'\n' => format.extend_from_slice(b"\\n"),
                        b'\\' => format.extend_from_slice(b"\\\\"),
                        b'%' => format.extend_from_slice(b"%%"),
                        // A leading `-` would be an option of printf.
                        b'-' if format.is_empty() => format.extend_from_slice(b"\\055"),
                        b => format.push(*b),
                    }
                }
            }
            StdinPart::Name(n) | StdinPart::Secret(n) | StdinPart::Output { name: n, .. } => {
                format.extend_from_slice(b"%s");
                words.push(value(n));
            }
        }
    }
    let mut out = b"printf ".to_vec();
    out.extend(quote(&format));
    for w in words {
        out.push(b' ');
        out.extend(w);
    }
    Some(out)
}

/// The same for a reader, with `"$name"` for each value.
pub(super) fn stdin(command: &ShellCommand) -> Option<String> {
    let bytes = stdin_as_printf(command, |n| format!("\"${n}\"").into_bytes())?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// The note of a step that needs a terminal, in a printed plan.
pub(super) const TERMINAL: &str = "needs a terminal";

/// The same in a run: whether the step gets the operator's terminal.
pub(super) fn terminal_note(plan: &Plan, step: &Step) -> &'static str {
    let has_passthrough = match &step.place {
        Location::Node(node) => plan.supports_passthrough(node),
        Location::Here => true,
        Location::Role(_) | Location::OneOf { .. } => return TERMINAL,
    };
    if has_passthrough { "gets your terminal" } else { "by hand: this connection has no terminal" }
}

/// Attempts, deadline and failure handling of a step, where they differ from the defaults. `terminal` is the note of a step that
/// needs a terminal.
pub(super) fn step_notes(step: &Step, terminal: &str) -> String {
    let mut out: Vec<String> = Vec::new();
    if step.tries > 1 {
        out.push(format!("{} tries, {} apart", step.tries, duration(step.wait)));
    }
    match (&step.what, step.deadline) {
        (StepKind::Change(_), Some(d)) if step.tries > 1 => out.push(format!("{} each", duration(d))),
        (StepKind::Change(_), Some(d)) if d != Duration::from_secs(300) => {
            out.push(format!("deadline {}", duration(d)))
        }
        (StepKind::Change(c), None) if !c.tty => out.push("no deadline".to_string()),
        (StepKind::Check(_), _) if !step.within.is_zero() => out.push(format!("waits up to {}", duration(step.within))),
        _ => {}
    }
    if let StepKind::Change(c) = &step.what
        && c.tty
    {
        out.push(terminal.to_string());
    }
    if step.exclusive {
        out.push("first verifies that the other nodes are inactive".to_string());
    }
    if step.temporary {
        out.push("undone at the end of the run".to_string());
    }
    if step.with_previous {
        out.push("starts with the step before it".to_string());
    }
    if step.chain {
        out.push("starts right after the command before it".to_string());
    }
    if step.implied_by.is_some() {
        out.push("unless an earlier step confirms it".to_string());
    }
    if step.if_reachable {
        out.push("if reachable".to_string());
    }
    match step.on_failure {
        OnFailure::Stop => {}
        OnFailure::Ask => out.push("may be skipped".to_string()),
        OnFailure::Continue => out.push("optional".to_string()),
    }
    out.join(", ")
}

/// The command's text after its plan-time values, without the indent that it has in the playbook. For reading, not for running.
pub(super) fn source(command: &ShellCommand) -> String {
    let text = dedent(&command.text.to_display());
    if command.binds.is_empty() && command.user.is_none() {
        return text;
    }
    let bare = ShellCommand { text: text.into(), ..command.clone() };
    String::from_utf8_lossy(&bare.source()).into_owned()
}

/// A shell assignment. `PATH` is prepended to the node's own.
pub(super) fn assignment(name: &str, value: &[u8]) -> String {
    let value = String::from_utf8_lossy(&quote(value)).into_owned();
    if name == "PATH" { format!("PATH={value}:\"$PATH\"") } else { format!("{name}={value}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_value_leaves_no_placeholder() {
        let value = |key: &str| (key == "unit@a").then(|| Value::from("ntpd"));
        for (front, key, back, text) in [
            ("Start the clock (", "unit@a", ")", "Start the clock (ntpd)"),
            ("Start the clock (", "unit@b", ")", "Start the clock"),
            ("Stop it (for now) on ", "old_leader", "", "Stop it (for now) on the old leader"),
            ("Ask (", "leader.address", ") twice (slowly)", "Ask (the leader's address) twice (slowly)"),
        ] {
            let parts = [WordPart::Text(front.into()), WordPart::Name(key.into()), WordPart::Text(back.into())];
            assert_eq!(known_text(&Word(parts.into()), value), text);
        }
    }
}
