//! Values of a shipped playbook that describe the site. Their defaults come from an example, so `init` finds them or asks.

use super::facts::Facts;
use super::form::{Form, Question};
use super::site_file::InputAnswer;
use crate::console::warn;
use hawiz_core::problem::Fatal;
use hawiz_playbook::playbook::{InputValue, Playbook, canonical};
use std::collections::BTreeSet;
use std::net::Ipv4Addr;

/// Inputs with these names follow from the network. The others are asked, unless a node reports them.
const OF_NETWORK: [&str; 4] = ["prefix", "nic", "label", "network"];
const ASKED: [&str; 3] = ["db", "shared", "domain"];

/// The playbooks that fit what runs on the nodes, the most likely one first.
pub(super) fn playbooks(all: &[Facts]) -> Vec<String> {
    let mut names = Vec::from_iter(all.iter().flat_map(|facts| &facts.servers).map(|(playbook, _)| playbook.clone()));
    // The cluster manager controls the servers and services beside it.
    if names.iter().any(|name| name == super::pacemaker::PLAYBOOK) {
        return vec![super::pacemaker::PLAYBOOK.into()];
    }
    // These bring their own database and services.
    if let Some(whole) = names.iter().find(|name| ["xcat", "brest", "osmh"].contains(&name.as_str())) {
        return vec![whole.clone()];
    }
    names.sort();
    names.dedup();
    let has_both = |facts: &&Facts| units_that_move(all).iter().any(|unit| facts.units.contains(unit));
    // Valkey beside an application is often a cache, which need not move.
    let mut servers = all.iter().filter(has_both).flat_map(|facts| &facts.servers).map(|(playbook, _)| playbook);
    let database = servers.find(|playbook| *playbook != "valkey");
    names.splice(..0, database.map(|database| format!("{database}{}", super::WITH_SERVICE)));
    if super::compose::is_proposed(all) {
        names.insert(0, super::SERVICE.into());
    } else if !units_that_move(all).is_empty() {
        names.push(super::SERVICE.into());
    }
    names
}

/// Those of one node, the clients of a database on their node, and the web server in front of these. A package starts the last
/// two on each node.
pub(super) fn units_that_move(all: &[Facts]) -> Vec<String> {
    let mut units = units_of_one_node(all);
    for facts in all {
        let has = |kind, unit: &String| facts.of_unit(kind, unit).next().is_some();
        // An agent or an exporter watches the database of each node.
        let is_monitor = |unit: &String| unit.contains("agent") || unit.contains("exporter");
        let is_server = |unit: &String| facts.servers.iter().any(|(_, of)| of == unit);
        let clients = facts.units.iter().filter(|unit| has("client", unit) && !is_monitor(unit) && !is_server(unit));
        let has_backend = !facts.servers.is_empty() || units.iter().any(|unit| has("local", unit));
        let web = facts.ports.iter().filter(|(_, port)| has_backend && (port == "80" || port == "443"));
        for unit in clients.chain(web.map(|(unit, _)| unit)) {
            units.extend((!units.contains(unit)).then(|| unit.clone()));
        }
    }
    units.retain(|unit| !all.iter().any(|facts| facts.is_claimed("unit", unit)));
    // The engine has the ports of its containers.
    units.retain(|unit| !["docker", "containerd"].contains(&unit.as_str()));
    // They belong to another system, unless this site file is to replace a lost one.
    let is_free = |unit: &String| all.iter().all(|facts| facts.of_unit("guarded", unit).next().is_none());
    if units.iter().any(is_free) {
        units.retain(is_free);
    }
    in_start_order(units, all)
}

/// Puts each unit behind those that it needs. In a circle the first one stays first.
fn in_start_order(mut units: Vec<String>, all: &[Facts]) -> Vec<String> {
    let needs = |unit: &String, other: &String| {
        unit != other && all.iter().any(|facts| facts.of_unit("needs", unit).any(|needed| needed == other))
    };
    let mut ordered = Vec::new();
    while !units.is_empty() {
        let next = units.iter().position(|unit| !units.iter().any(|other| needs(unit, other)));
        ordered.push(units.remove(next.unwrap_or(0)));
    }
    ordered
}

/// The services that run on one node only and have a port or a folder, except the servers that have a playbook of their own.
fn units_of_one_node(all: &[Facts]) -> Vec<String> {
    let runs_on = |unit: &String| all.iter().filter(|facts| facts.units.contains(unit)).count();
    let is_comparable = all.iter().filter(|facts| !facts.units.is_empty()).count() > 1;
    let of_node = |facts: &Facts| {
        let serves = |unit: &String| {
            facts.ports.iter().any(|(of, _)| of == unit) || facts.folders.iter().any(|folder| folder.unit == *unit)
        };
        let is_server = |unit: &String| facts.servers.iter().any(|(_, of)| of == unit);
        // Only root sees the ports of others.
        let fits = |unit: &&String| {
            runs_on(unit) == 1 && (serves(unit) || facts.uid != 0 && !facts.has_sudo) && !is_server(unit)
        };
        Vec::from_iter(facts.units.iter().filter(fits).cloned())
    };
    all.iter().filter(|_| is_comparable).flat_map(of_node).collect()
}

pub(super) fn has_network_inputs(playbook: &Playbook) -> bool {
    playbook.inputs.iter().any(|(name, _)| name.value == OF_NETWORK[0])
}

/// The values of [`OF_NETWORK`], by the network of a node in which the virtual IP lies.
fn of_network(vip: &str, all: &[&Facts]) -> Option<[String; 4]> {
    let vip = vip.parse::<Ipv4Addr>().ok()?.to_bits();
    all.iter().flat_map(|facts| facts.moved.iter().chain(&facts.addresses)).find_map(|(dev, address, prefix)| {
        let mask = u32::MAX.checked_shl(32u32.checked_sub(prefix.parse().ok()?)?).filter(|mask| *mask != u32::MAX)?;
        let name = |bits: u32| Ipv4Addr::from_bits(bits).to_string().replace('.', "_");
        let values = [prefix.clone(), dev.clone(), format!("{dev}:0"), format!("{}-{}", name(vip & mask), name(mask))];
        (address.parse::<Ipv4Addr>().ok()?.to_bits() & mask == vip & mask).then_some(values)
    })
}

pub(super) fn is_in_network_of(address: &str, facts: &Facts) -> bool {
    of_network(address, &[facts]).is_some()
}

/// Whether the nodes have no IPv4 network in common, so that no address can move between them.
pub(super) fn are_apart(all: &[Facts]) -> bool {
    let known = Vec::from_iter(all.iter().filter(|facts| !facts.addresses.is_empty()));
    let is_in_all = |address: &String| known.iter().all(|facts| is_in_network_of(address, facts));
    known.first().is_some_and(|first| !first.addresses.iter().any(|(_, address, _)| is_in_all(address)))
        && known.len() > 1
}

pub(super) fn ask(form: &mut Form, playbook: &Playbook, vip: &str, all: &[&Facts]) -> Result<Vec<InputAnswer>, Fatal> {
    if !has_network_inputs(playbook) {
        return Ok(Vec::new());
    }
    let (found, mut answers, mut unknown) = (of_network(vip, all), Vec::new(), Vec::new());
    for (at, name) in OF_NETWORK.into_iter().chain(ASKED).enumerate() {
        let Some((_, input)) = playbook.inputs.iter().find(|(known, _)| known.value == name) else { continue };
        let Some(InputValue::One(example)) = input.default.as_ref().map(|default| &default.value) else { continue };
        let on_node = all.iter().flat_map(|facts| &facts.values).find(|(known, _)| known == name);
        let found = found.as_ref().and_then(|values| values.get(at)).or(on_node.map(|(_, value)| value));
        if found.is_none() && !form.is_interactive() && !form.has(name) {
            unknown.push(format!("{name} = {example}"));
            continue;
        }
        let question = Question { name, prompt: &input.prompt, default: Some(found.unwrap_or(example)), found: None };
        let choices: Vec<(&str, &str)> = input.of.iter().map(|choice| (choice.as_str(), "")).collect();
        let parse = |text: &str| canonical(input, text).map_err(|(why, _)| why);
        let value = form.asking_if(found.is_none(), |form| form.choose(question, &choices, parse))?;
        answers.push(InputAnswer { name: name.into(), value, kind: input.kind });
    }
    if !unknown.is_empty() {
        warn(&format!(
            "note: these values are from an example; check them in the site file:\n  {}",
            unknown.join("\n  ")
        ));
    }
    Ok(answers)
}

/// The inputs with a default that have another value: by a flag, or in the running system, such as the user that replicates.
pub(super) fn ask_in_use(
    form: &mut Form,
    what: &str,
    playbook: &Playbook,
    all: &[&Facts],
) -> Result<Vec<InputAnswer>, Fatal> {
    let mut answers = Vec::new();
    for (name, input) in playbook.inputs.iter() {
        let found = all.iter().flat_map(|facts| &facts.inputs).filter(|[of, key, _]| of == what && *key == name.value);
        let found: Vec<&str> = found.map(|[.., value]| value.as_str()).collect();
        let items = Vec::from_iter(BTreeSet::from_iter(found.iter().copied())).join(",");
        let other = match input.default.as_ref().map(|default| &default.value) {
            Some(InputValue::One(default)) => found.first().copied().filter(|_| !found.contains(&default.as_str())),
            Some(InputValue::Many(_)) => Some(items.as_str()).filter(|items| !items.is_empty()),
            None if !input.default_for.is_empty() && !found.is_empty() => found.first().copied(),
            None => continue,
        };
        if other.is_some() || form.has_unused(name) {
            let question = Question { name, prompt: &input.prompt, default: other, found: None };
            let value = form.ask(question, |text| canonical(input, text).map_err(|(why, _)| why))?;
            answers.push(InputAnswer { name: name.value.clone(), value, kind: input.kind });
        }
    }
    Ok(answers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_beside_a_database_is_proposed_with_it() {
        let node = |units: &[&str], server: &str| Facts {
            units: units.iter().map(|unit| unit.to_string()).collect(),
            ports: vec![("web".into(), "80".into())],
            servers: vec![(server.into(), "server".into())],
            ..Facts::default()
        };
        let proposed = |server: &str| playbooks(&[node(&["web", "server"], server), node(&["server"], server)]);
        assert_eq!(proposed("postgres"), ["postgres+service", "postgres", "service"]);
        assert_eq!(proposed("valkey"), ["valkey", "service"]);
        assert_eq!(proposed("osmh"), ["osmh"]);
        let both = node(&["web", "server"], "mariadb");
        assert_eq!(playbooks(&[both.clone(), both.clone()]), ["mariadb+service", "mariadb", "service"]);
        let alone = Facts { ports: Vec::new(), ..both };
        assert_eq!(playbooks(&[alone.clone(), alone]), ["mariadb"]);
    }

    #[test]
    fn a_unit_starts_after_those_that_it_needs() {
        let ordered = |needs: &[[&str; 2]]| {
            let traits = needs.iter().map(|[unit, other]| ["needs", unit, other].map(String::from)).collect();
            in_start_order(["a", "b", "c"].map(String::from).into(), &[Facts { traits, ..Facts::default() }])
        };
        assert_eq!(ordered(&[["a", "b"], ["b", "c"], ["c", "munge"]]), ["c", "b", "a"]);
        assert_eq!(ordered(&[["a", "b"], ["b", "a"]]), ["c", "a", "b"]);
    }

    #[test]
    fn a_detected_value_replaces_a_default_that_depends_on_another_input() {
        use testkit::{parse_shipped, shipped_text};
        let playbook = parse_shipped("xcat", shipped_text("xcat").as_bytes(), &mut Default::default()).unwrap();
        let facts =
            Facts { inputs: vec![["xcat", "db_dir", "/var/lib/postgresql"].map(String::from)], ..Facts::default() };
        let answers = ask_in_use(&mut Form::default(), "xcat", &playbook, &[&facts]).unwrap();
        assert_eq!(Vec::from_iter(answers.iter().map(|it| [&it.name, &it.value])), [["db_dir", "/var/lib/postgresql"]]);
    }

    #[test]
    fn the_network_is_that_of_the_virtual_ip() {
        let own = [("eth0", "10.1.0.5", "16"), ("lo", "192.0.2.10", "32"), ("ens4", "192.0.2.11", "24")];
        let facts = Facts { addresses: own.map(|(a, b, c)| (a.into(), b.into(), c.into())).into(), ..Facts::default() };
        assert_eq!(of_network("192.0.2.10", &[&facts]).unwrap(), ["24", "ens4", "ens4:0", "192_0_2_0-255_255_255_0"]);
        assert_eq!(of_network("198.51.100.1", &[&facts]), None);
        let at =
            |address: &str| Facts { addresses: vec![("eth0".into(), address.into(), "24".into())], ..Facts::default() };
        assert!(are_apart(&[facts.clone(), at("198.51.100.1")]) && !are_apart(&[facts, at("192.0.2.12")]));
    }
}
