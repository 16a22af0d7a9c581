//! The questions for the playbook `replicated`. Each command that only reads is tried at once, with the playbook's own functions.
//!
//! Invariant: no command that changes a role is run.

use super::facts::{Facts, connect};
use super::form::{Form, Question};
use super::nodes::{Contacts, NodeAnswer};
use super::site_file::InputAnswer;
use crate::console::warn;
use crate::runner::login_prompts::LoginPrompter;
use hawiz_core::catalog::Library;
use hawiz_core::escape::escape_line;
use hawiz_core::node_client::{LookCall, NodeClient, PreparedCommand};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::shell::quote_text;
use hawiz_nodes::session::Fleet;
use hawiz_playbook::playbook::{Playbook, canonical};
use std::collections::BTreeMap;
use std::time::Duration;

pub(super) const REPLICATED: &str = "replicated";

const FUNCTIONS: &str = concat!(
    include_str!("../../../playbooks/guard/guard.sh"),
    include_str!("../../../playbooks/replicated/server.sh"),
    include_str!("../../../playbooks/replicated/data.sh"),
    include_str!("../../../playbooks/replicated/commands.sh"),
    include_str!("commands.sh"),
);
const DEADLINE: Duration = Duration::from_secs(30);

/// In the order of the questions. `commands.sh` has the test of each.
const INPUTS: [&str; 13] = [
    "name", "port", "unit", "role", "position", "demote", "promote", "follow", "answers", "lag", "copy", "write",
    "folders",
];

/// The nodes that can be active and answer.
struct Servers {
    addresses: BTreeMap<String, String>,
    fleet: Fleet<LoginPrompter>,
}

impl Servers {
    fn connect(nodes: &[(NodeAnswer, Facts)], contacts: &Contacts) -> Result<Servers, Fatal> {
        let servers = nodes.iter().filter(|(node, _)| node.group.as_deref() != Some("router"));
        let answers = Vec::from_iter(servers.clone().map(|(node, _)| node.clone()));
        let (names, mut fleet) = connect(&answers, contacts.folder, contacts.colours)?;
        let mut addresses = BTreeMap::new();
        for ((node, facts), greeting) in servers.zip(fleet.greet_all(&names)) {
            match greeting {
                Ok(_) => drop(addresses.insert(node.name.clone(), facts.own_address().unwrap_or_default().into())),
                Err(error) => warn(&format!("warning: no command is tried on {}: {}", node.name, error.reason)),
            }
        }
        Ok(Servers { addresses, fleet })
    }

    /// Tests the last answer. Returns a line for each node: what hawiz has understood, or else what is wrong.
    fn test(&mut self, answers: &[InputAnswer]) -> Result<Vec<String>, Vec<String>> {
        let Some(InputAnswer { name, value, .. }) = answers.last() else { return Ok(Vec::new()) };
        let values = String::from_iter(answers.iter().map(|it| format!("{}={}\n", it.name, quote_text(&it.value))));
        let call = |(node, address): (&String, &String)| {
            let [node_word, address, value] = [node, address, value].map(|text| quote_text(text));
            let script = format!(
                "{}{FUNCTIONS}\nunit= more_units= more_ports= vip= node={node_word}\n{values}try_input {name} {value} {address}",
                Library::borrowed_by(FUNCTIONS)
            );
            let sent = PreparedCommand { script: script.into(), ..PreparedCommand::default() };
            LookCall { node: node.clone(), sent, deadline: DEADLINE }
        };
        let replies = self.fleet.look_all(&Vec::from_iter(self.addresses.iter().map(call)));
        let (mut results, mut faults) = (Vec::new(), Vec::new());
        for (node, reply) in self.addresses.keys().zip(replies) {
            let said = reply.map(|reply| reply.out.to_display()).unwrap_or_default();
            let line = |text: &str| format!("  {node}: {}", escape_line(text));
            match said.trim_end().split_once(':') {
                Some(("ok", "")) => {}
                Some(("ok", text)) => results.push(line(text)),
                Some((_, text)) => faults.push(line(text)),
                None => faults.push(line(&format!("`{name}` has not ended within {} s", DEADLINE.as_secs()))),
            }
        }
        if faults.is_empty() { Ok(results) } else { Err(faults) }
    }
}

pub(super) fn ask(
    form: &mut Form,
    contacts: &Contacts,
    playbook: &Playbook,
    nodes: &[(NodeAnswer, Facts)],
) -> Result<Vec<InputAnswer>, Fatal> {
    let (mut answers, mut servers) = (Vec::<InputAnswer>::new(), None);
    let is_known = |name: &&str| form.has(name) || playbook.input(name).is_some_and(|input| input.default.is_some());
    if form.is_interactive() || INPUTS.iter().all(is_known) && !nodes.is_empty() {
        servers = Some(Servers::connect(nodes, contacts)?);
    }
    for (name, input) in INPUTS.into_iter().filter_map(|name| Some((name, playbook.input(name)?))) {
        let mut ports = nodes.iter().flat_map(|(_, facts)| &facts.ports).filter(|_| name == "unit");
        let found = ports.find(|(_, port)| answers.iter().any(|it| it.name == "port" && it.value == *port));
        let default = input.default.as_ref().map(|_| "");
        let prompt = format!("{}{}", input.prompt, if default.is_some() { " (or `none`)" } else { "" });
        let question = Question { name, prompt: &prompt, default, found: found.map(|(unit, _)| unit.as_str()) };
        let parse = |text: &str| match text.trim() {
            "" | "none" if default.is_some() => Ok(None),
            "" => Err("a value is needed".into()),
            text => canonical(input, text).map(Some).map_err(|(why, _)| why),
        };
        while let Some(value) = form.asking_if(true, |form| form.ask(question, parse))? {
            answers.push(InputAnswer { name: name.into(), value, kind: input.kind });
            match servers.as_mut().map_or(Ok(Vec::new()), |servers| servers.test(&answers)) {
                Ok(results) => {
                    results.iter().for_each(|line| warn(line));
                    break;
                }
                Err(faults) if form.has(name) => {
                    let text = format!("`{name}` does not work, so nothing was written:\n{}", faults.join("\n"));
                    return Err(Fatal::new(Exit::Usage, text));
                }
                Err(faults) => form.say(&faults),
            }
            answers.pop();
        }
    }
    if servers.is_none() {
        form.finish()?;
    }
    Ok(answers)
}
