//! The questions for a playbook that comes with hawiz: its inputs without a value. Those that a failover does not need may stay
//! open.

use super::facts::Facts;
use super::form::{Form, Question};
use super::nodes::{NodeAnswer, Way, doubts_about_vip};
use super::site_file::InputAnswer;
use crate::load::sample_site::open_inputs;
use hawiz_core::problem::Fatal;
use hawiz_playbook::playbook::{Input, InputKind, InputValue, Playbook, canonical};

const ROUTE: &str = "route";
/// Its default is seldom the name in HAProxy's configuration.
const BACKEND: &str = "haproxy_backend";
/// It has a default, but most zones accept only signed updates.
const DNS_KEY: &str = "dns_key";
const LOGIN: &str = "login";
const KEY_FILE: &str = "key_file";
const NONE: &str = "none";
/// It names the key pair.
const CLUSTER: &str = "cluster";
const ROUTES: [(&str, &str); 6] = [
    ("vip", "an IP address that moves to the active node"),
    ("dns", "a DNS record that hawiz updates"),
    ("haproxy", "HAProxy in front of the nodes"),
    ("pgbouncer", "PgBouncer in front of the nodes"),
    ("commands", "your own commands, such as those of a cloud"),
    ("none", "the clients run on the same node, or know all nodes"),
];

/// The route decides which nodes and values are needed, so it comes first. `None` if the playbook has no such choice.
pub(super) fn ask_route(form: &mut Form, playbook: &Playbook, all: &[Facts]) -> Result<Option<InputAnswer>, Fatal> {
    let Some((_, input)) = playbook.inputs.iter().find(|(name, input)| name.value == ROUTE && !input.of.is_empty())
    else {
        return Ok(None);
    };
    let meaning = |route: &str| ROUTES.iter().find(|(name, _)| *name == route).map_or("", |(_, meaning)| meaning);
    let choices: Vec<(&str, &str)> = input.of.iter().map(|choice| (choice.as_str(), meaning(choice))).collect();
    let found = choices.iter().map(|(name, _)| *name).find(|name| *name == "dns" && super::detected::are_apart(all));
    let question = Question { name: ROUTE, prompt: &input.prompt, default: Some(choices[0].0), found };
    let value = form.choose(question, &choices, |text| canonical(input, text).map_err(|(why, _)| why))?;
    Ok(Some(InputAnswer { name: ROUTE.into(), value, kind: input.kind }))
}

/// The inputs to ask for, and whether each is required.
fn wanted<'p>(playbook: &'p Playbook, answers: &[InputAnswer]) -> Vec<(&'p str, &'p Input, bool)> {
    let route = answers.iter().find(|answer| answer.name == ROUTE);
    let is_answered = |name: &str| answers.iter().any(|answer| answer.name == name);
    // An input whose default depends on an answer was asked with that answer, if it is needed.
    let is_decided = |name: &str| {
        is_answered(name) || playbook.input(name).is_some_and(|it| it.default_for.iter().any(|(by, _)| is_answered(by)))
    };
    let is_settled = |input: &Input| input.default_for.iter().any(|(by, _)| by.value != ROUTE && is_decided(by));
    let is_left = |name: &str, input: &Input| !is_answered(name) && !is_settled(input);
    let lacks_default = |input: &Input| {
        let (by, defaults) = input.default_for.iter().find(|(by, _)| by.value == ROUTE)?;
        route
            .filter(|route| route.name == by.value)
            .map(|route| defaults.iter().all(|(choice, _)| choice.value != route.value))
    };
    let of_route = playbook.inputs.iter().map(|(name, input)| (name.as_str(), input, true));
    let of_route = of_route.filter(|(name, input, _)| {
        input.default.is_none() && lacks_default(input) == Some(true) && is_left(name, input)
    });
    let others = open_inputs(playbook, |name, input| lacks_default(input).is_none() && is_left(name, input));
    of_route.chain(others).collect()
}

/// `answers`: those that are known already.
pub(super) fn ask(
    form: &mut Form,
    playbook: &Playbook,
    mut answers: Vec<InputAnswer>,
    nodes: &mut [(NodeAnswer, Facts)],
) -> Result<Vec<InputAnswer>, Fatal> {
    for (name, input, is_required) in wanted(playbook, &answers) {
        let found = proposal(name, input, nodes).filter(|value| !is_of_another_system(value, &answers, nodes));
        let open = if is_required { "" } else { " (Enter: later)" };
        let prompt = format!("{}{open}", if input.prompt.is_empty() { name } else { &input.prompt });
        let default = (!is_required).then_some("");
        let question = Question { name, prompt: &prompt, default, found: found.as_deref() };
        let parse = |text: &str| {
            if text.trim().is_empty() {
                return if is_required { Err("a value is needed".into()) } else { Ok(None) };
            }
            let value = canonical(input, text).map(Some);
            value.map_err(|(why, hint)| hint.map_or(why.clone(), |hint| format!("{why}; {hint}")))
        };
        let doubts =
            |value: &Option<String>| value.iter().flat_map(|address| doubts_about_vip(address, nodes)).collect();
        let later = (!is_required && !input.of.is_empty()).then_some(("", "later"));
        let choices: Vec<(&str, &str)> =
            later.into_iter().chain(input.of.iter().map(|choice| (choice.as_str(), ""))).collect();
        let value = match input.kind {
            InputKind::Ip => form.ask_again_if(question, parse, doubts)?,
            _ => form.asking_if(is_needed_for_setup(playbook, name), |form| form.choose(question, &choices, parse))?,
        };
        answers.extend(value.map(|value| InputAnswer { name: name.into(), value, kind: input.kind }));
    }
    let is_dns = answers.iter().any(|answer| answer.name == ROUTE && answer.value == "dns");
    if let Some(input) = playbook.input(DNS_KEY).filter(|_| is_dns) {
        answers.extend(ask_optional(form, DNS_KEY, input)?);
    }
    let is_haproxy = answers.iter().any(|answer| answer.name == ROUTE && answer.value == "haproxy");
    if let Some(input) = playbook.input(BACKEND).filter(|_| is_haproxy && form.is_interactive()) {
        let backends =
            Vec::from_iter(nodes.iter().flat_map(|(_, facts)| &facts.values).filter(|(name, _)| name == BACKEND));
        let found = backends.first().map(|(_, backend)| backend.as_str());
        let prompt = "Backend of HAProxy whose servers have the names of the nodes";
        let question = Question { name: BACKEND, prompt, default: None, found };
        let parse = |text: &str| canonical(input, text).map_err(|(why, _)| why);
        let value = form.asking_if(backends.len() != 1, |form| form.ask(question, parse))?;
        answers.push(InputAnswer { name: BACKEND.into(), value, kind: input.kind });
    }
    let is_open =
        |name: &str, input: &Input| has_empty_default(input) && answers.iter().all(|answer| answer.name != name);
    let optional =
        playbook.inputs.iter().filter(|(name, input)| is_open(name, input) && is_needed_for_setup(playbook, name));
    for (name, input) in Vec::from_iter(optional) {
        answers.extend(ask_optional(form, name, input)?);
    }
    let login = ask_login_of_new_nodes(form, playbook, &answers, nodes)?;
    answers.extend(login);
    let vip = answers.iter().find(|answer| answer.kind == InputKind::Ip).map(|answer| answer.value.clone());
    nodes.iter_mut().for_each(|(node, facts)| node.avoid_address(vip.as_deref().unwrap_or_default(), facts));
    let facts: Vec<&Facts> = nodes.iter().map(|(_, facts)| facts).collect();
    answers.extend(super::detected::ask(form, playbook, &vip.unwrap_or_default(), &facts)?);
    for (name, _) in playbook.node_vars.iter().filter(|(_, var)| var.default.is_none()) {
        for (node, _) in nodes.iter_mut() {
            let prompt = format!("{}: {}", node.name, name.value);
            let question = Question { name, prompt: &prompt, ..Question::default() };
            node.vars.push((name.value.clone(), form.ask(question, |text| Ok(text.to_string()))?));
        }
    }
    Ok(answers)
}

fn has_empty_default(input: &Input) -> bool {
    input.default.as_ref().is_some_and(|default| matches!(&default.value, InputValue::One(text) if text.is_empty()))
}

/// For an input whose default is empty.
fn ask_optional(form: &mut Form, name: &str, input: &Input) -> Result<Option<InputAnswer>, Fatal> {
    let prompt = format!("{} (Enter: none)", input.prompt);
    let question = Question { name, prompt: &prompt, default: Some(""), found: None };
    let parse = |text: &str| (!text.is_empty()).then(|| canonical(input, text).map_err(|(why, _)| why)).transpose();
    let value = form.asking_if(true, |form| form.ask(question, parse))?;
    Ok(value.map(|value| InputAnswer { name: name.into(), value, kind: input.kind }))
}

/// A playbook that launches its nodes has inputs for their login. Nodes that do not exist yet get the same one in the site file.
fn ask_login_of_new_nodes(
    form: &mut Form,
    playbook: &Playbook,
    answers: &[InputAnswer],
    nodes: &mut [(NodeAnswer, Facts)],
) -> Result<Vec<InputAnswer>, Fatal> {
    let is_new = form.is_interactive() && nodes.iter().all(|(_, facts)| !facts.reached);
    let Some((login, key_file)) = playbook.input(LOGIN).zip(playbook.input(KEY_FILE)).filter(|_| is_new) else {
        return Ok(Vec::new());
    };
    let typed =
        nodes.iter().find_map(|(node, _)| if let Way::Ssh { user, .. } = &node.way { user.clone() } else { None });
    let usual = login.default.as_ref().and_then(|default| match &default.value {
        InputValue::One(user) => Some(user.clone()),
        InputValue::Many(_) => None,
    });
    let cluster = answers.iter().find(|answer| answer.name == CLUSTER).map_or("hawiz", |answer| &answer.value);
    let home = std::env::var("HOME").unwrap_or_else(|_| "/root".into());
    let mut ask = |name: &str, input: &Input, prompt: &str, found: Option<String>| {
        let question = Question { name, prompt, default: None, found: found.as_deref() };
        let parse = |text: &str| match text.trim() {
            "" => Err("a value is needed".to_string()),
            NONE => Ok(NONE.into()),
            text if text.starts_with("~/") => Ok(format!("{home}{}", &text[1..])),
            text => canonical(input, text).map_err(|(why, _)| why),
        };
        let value = form.asking_if(true, |form| form.ask(question, parse))?;
        Ok::<_, Fatal>(InputAnswer { name: name.into(), value, kind: input.kind })
    };
    let user = ask(LOGIN, login, &login.prompt, typed.or(usual))?;
    let prompt = "File of that user's private key, which hawiz creates if it is new (none: SSH agent)";
    let key = ask(KEY_FILE, key_file, prompt, Some(format!("{home}/.ssh/{cluster}.pem")))?;
    let key = Some(key).filter(|key| key.value != NONE);
    for (node, _) in nodes {
        if let Way::Ssh { user: its, .. } = &mut node.way {
            node.sudo = its.get_or_insert_with(|| user.value.clone()) != "root";
            node.identity = key.as_ref().map(|key| key.value.clone());
        }
    }
    Ok([user].into_iter().chain(key).collect())
}

/// Such an input may stay open, but the wizard could then offer no step of the set-up.
fn is_needed_for_setup(playbook: &Playbook, input: &str) -> bool {
    playbook.menu.iter().any(|(_, entry)| entry.is_setup && entry.asks.iter().any(|name| name.as_str() == input))
}

/// Whether this is the address of a service with another name. One with this name may have lost its site file.
fn is_of_another_system(address: &str, answers: &[InputAnswer], nodes: &[(NodeAnswer, Facts)]) -> bool {
    let Some(own) = answers.iter().find(|answer| answer.name == "name") else { return false };
    let owners = Vec::from_iter(nodes.iter().flat_map(|(_, facts)| facts.of_unit("owner", address)));
    !owners.is_empty() && !owners.iter().any(|guard| is_guard_of(guard, &own.value))
}

/// The name of a boot guard is that of its system, perhaps followed by a port.
fn is_guard_of(guard: &str, system: &str) -> bool {
    guard == system || guard.rsplit_once('-').is_some_and(|(name, port)| name == system && port.parse::<u16>().is_ok())
}

/// A value that the nodes suggest: an address that moves, or the interface that leads to other hosts.
fn proposal(name: &str, input: &Input, nodes: &[(NodeAnswer, Facts)]) -> Option<String> {
    let mut facts = nodes.iter().map(|(_, facts)| facts);
    match input.kind {
        InputKind::Ip => {
            let reported = facts.clone().flat_map(|facts| &facts.values).filter(|(known, _)| known == name);
            let moved = facts.flat_map(|facts| facts.free_addresses()).map(|(_, address, _)| address);
            reported.map(|(_, value)| value).chain(moved).next().cloned()
        }
        InputKind::Choice => {
            facts.flat_map(|facts| &facts.values).find(|(known, _)| known == name).map(|(_, value)| value.clone())
        }
        InputKind::Text if name.ends_with("_if") || name.ends_with("nic") || name.ends_with("dev") => {
            facts.find_map(|facts| facts.interface().map(String::from))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_similar_name_is_that_of_another_system() {
        let guards = ["shop", "shop-5433", "shop2", "shop-old", "webshop"];
        assert_eq!(guards.map(|guard| super::is_guard_of(guard, "shop")), [true, true, false, false, false]);
    }
}
