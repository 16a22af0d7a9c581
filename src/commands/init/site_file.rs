//! The text of a new site file.

use super::nodes::{NodeAnswer, Way};
use super::template::{toml_list, toml_text};
use hawiz_playbook::playbook::{Input, InputKind, InputValue, Playbook};

/// A value for an input of the playbook.
pub(super) struct InputAnswer {
    pub name: String,
    pub value: String,
    pub kind: InputKind,
}

/// What the site file of an application has before its nodes. Each system has its name, and the first arguments of [`head`].
pub(super) fn head_of_systems(systems: &[(&str, &str, &Playbook, &[InputAnswer])]) -> String {
    let mut out = "# The systems start in this order, and stop in the reverse one.\n".to_string();
    out += "# After a change: hawiz validate. Every key: hawiz schema site\n";
    for (name, playbook_name, playbook, answers) in systems {
        out += &format!("\n[systems.{name}]\nplaybook = {}\n[systems.{name}.inputs]\n", toml_text(playbook_name));
        out += &answers_text(playbook, answers, answers.iter().map(|answer| answer.name.len()).max().unwrap_or(0));
        out += &secrets_text(playbook, &format!("systems.{name}.secrets"));
    }
    out
}

/// What the site file has before its nodes. `playbook_name`: as the file names it.
pub(super) fn head(playbook_name: &str, playbook: &Playbook, answers: &[InputAnswer], nodes: &[NodeAnswer]) -> String {
    let mut out = format!("# The nodes and values of: {}\n", playbook.title);
    out += "# After a change: hawiz validate. Every key: hawiz schema site\n";
    out += &format!("playbook = {}\n", toml_text(playbook_name));
    if let Some(name) = super::pacemaker::system_name(playbook_name, answers) {
        out += &with_comment(&format!("name     = {}", toml_text(name)), "each group has its own runs and locks");
    }
    let first_group = playbook.groups.first().map(|group| group.as_str());
    let main = nodes.iter().filter(|node| node.group.is_none() || node.group.as_deref() == first_group);
    if playbook.is_exclusive() && main.count() == 1 {
        out += &with_comment("peers    = \"none\"", "no other node can be active; remove this with a second node");
    }
    if playbook.inputs.is_empty() {
        return out;
    }
    out += "\n[inputs]\n";
    let width = playbook.inputs.iter().map(|(name, _)| name.value.len()).max().unwrap_or(0);
    out += &answers_text(playbook, answers, width);
    let is_open = |name: &str| !answers.iter().any(|answer| answer.name == name);
    let defaults: Vec<String> = playbook
        .inputs
        .iter()
        .filter(|(name, input)| is_open(name) && input.kind != InputKind::Secret)
        .filter_map(|(name, input)| Some((name, input, default_text(playbook, answers, input)?)))
        .map(|(name, input, value)| with_comment(&format!("# {:<width$} = {value}", name.value), &input.prompt))
        .collect();
    if !defaults.is_empty() {
        out += "\n# These have the values shown. To change one, remove its `#`.\n";
        out += &defaults.concat();
    }
    let later = playbook.inputs.iter().filter(|(name, input)| {
        is_open(name) && input.kind != InputKind::Secret && input.default.is_none() && input.default_for.is_empty()
    });
    let later: String =
        later.map(|(name, input)| with_comment(&format!("# {:<width$} =", name.value), &input.prompt)).collect();
    if !later.is_empty() {
        out += "\n# Some procedures need these values; a failover does not.\n";
        out += &later;
    }
    out + &secrets_text(playbook, "secrets")
}

fn answers_text(playbook: &Playbook, answers: &[InputAnswer], width: usize) -> String {
    let line = |answer: &InputAnswer| {
        let prompt = playbook.input(&answer.name).map_or("", |input| input.prompt.as_str());
        with_comment(&format!("{:<width$} = {}", answer.name, value_text(answer.kind, &answer.value)), prompt)
    };
    answers.iter().map(line).collect()
}

fn secrets_text(playbook: &Playbook, table: &str) -> String {
    let mut out = String::new();
    let secrets: Vec<&str> =
        playbook.inputs.iter().filter(|(_, i)| i.kind == InputKind::Secret).map(|(name, _)| name.as_str()).collect();
    if !secrets.is_empty() {
        out += "\n# hawiz asks for these secrets when a procedure needs them. A command can print them instead:\n";
        out += &format!("# [{table}]\n");
        out += &secrets.iter().map(|name| format!("# {name} = [\"pass\", \"show\", \"{name}\"]\n")).collect::<String>();
    }
    out
}

/// The tables of the nodes.
pub(super) fn nodes_text(nodes: &[NodeAnswer]) -> String {
    let mut out = String::new();
    for node in nodes {
        let name = if node.name.contains('.') { toml_text(&node.name) } else { node.name.clone() };
        out += &format!("\n[nodes.{name}]\n");
        let address = |host: &str| {
            with_comment(&format!("address = {}", toml_text(host)), "the node's own address, not the virtual IP")
        };
        match &node.way {
            Way::Local if let Some(own) = &node.own_address => out += &address(own),
            Way::Local => {
                out += "local   = true                       # this machine; use `address` in a copy on another host\n"
            }
            Way::Via(argv) => out += &format!("via     = {}\n", toml_list(argv)),
            Way::Ssh { user, host, port } => {
                out += &address(host);
                out += &user.iter().map(|user| format!("user    = {}\n", toml_text(user))).collect::<String>();
                out += &port.iter().map(|port| format!("port    = {port}\n")).collect::<String>();
            }
        }
        out += &node.identity.iter().map(|file| format!("identity = {}\n", toml_text(file))).collect::<String>();
        if node.sudo {
            out += &with_comment("become  = \"sudo\"", "the login is not root");
        }
        if node.own_state {
            // Relative paths are for nodes that are started from here.
            let folder = match (&node.way, &node.home) {
                (_, Some(home)) => format!("{home}/.local/state/hawiz-"),
                (Way::Ssh { .. }, None) => "/var/lib/hawiz-".into(),
                _ => "state/".into(),
            };
            let state = format!("state   = {}", toml_text(&format!("{folder}{}", node.name)));
            out += &with_comment(&state, "where hawiz keeps its records of this node");
        }
        out += &node.group.iter().map(|group| format!("group   = {}\n", toml_text(group))).collect::<String>();
        if !node.vars.is_empty() {
            let vars = node.vars.iter().map(|(name, value)| format!("{name} = {}", toml_text(value)));
            out += &format!("vars    = {{ {} }}\n", vars.collect::<Vec<_>>().join(", "));
        }
    }
    out
}

fn value_text(kind: InputKind, value: &str) -> String {
    match kind {
        InputKind::Int | InputKind::Bool => value.to_string(),
        InputKind::List => toml_list(&value.split(',').map(|item| item.trim().to_string()).collect::<Vec<_>>()),
        _ => toml_text(value),
    }
}

/// The default that these answers select.
fn default_of<'p>(playbook: &'p Playbook, answers: &[InputAnswer], input: &'p Input) -> Option<&'p InputValue> {
    let by_other = input.default_for.iter().find_map(|(other, table)| {
        let chosen = match answers.iter().find(|answer| answer.name == other.value) {
            Some(answer) => &InputValue::One(answer.value.clone()),
            None => default_of(playbook, answers, playbook.input(other)?)?,
        };
        table.iter().find(|(key, _)| *chosen == InputValue::One(key.value.clone())).map(|(_, value)| value)
    });
    by_other.or(input.default.as_ref()).map(|default| &default.value)
}

fn default_text(playbook: &Playbook, answers: &[InputAnswer], input: &Input) -> Option<String> {
    match input.default.as_ref().and(default_of(playbook, answers, input))? {
        InputValue::One(text) => Some(value_text(input.kind, text)),
        InputValue::Many(items) => Some(toml_list(items)),
    }
}

/// `line   # comment`, or the comment above if both are too long for one line.
fn with_comment(line: &str, comment: &str) -> String {
    if comment.is_empty() {
        format!("{line}\n")
    } else if line.len().max(36) + comment.len() < 100 {
        format!("{line:<36} # {comment}\n")
    } else {
        format!("# {comment}\n{line}\n")
    }
}
