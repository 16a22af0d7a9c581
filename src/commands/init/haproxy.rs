//! Adopts the backends with which HAProxy already balances the stations of `osmh`.
//!
//! Invariant: a server belongs to a station by its address, never by its name.

use super::facts::Facts;
use super::form::{Form, Question};
use super::nodes::{self, NodeAnswer, Way};
use super::site_file::InputAnswer;
use crate::console::warn;
use hawiz_core::catalog::Library;
use hawiz_core::problem::Fatal;
use hawiz_playbook::playbook::{InputValue, Playbook, canonical};
use std::collections::{BTreeMap, BTreeSet};
use std::net::ToSocketAddrs;
use std::ops::RangeInclusive;
use std::path::Path;

pub(super) const GROUP: &str = "lb";
/// Each has the inputs `…_port` and `…_backend`. Oracle's ports ascend in this order.
const SERVICES: [&str; 3] = ["proxy", "http", "https"];

/// A server of HAProxy that leads to a station.
struct Route {
    backend: String,
    server: String,
    address: String,
    ports: RangeInclusive<u16>,
    /// The index of the node.
    station: usize,
}

/// What a node runs before its facts are collected. Only a load balancer is asked about HAProxy.
pub(super) fn script_for(node: &NodeAnswer) -> String {
    if !is_balancer(node) {
        return String::new();
    }
    let script = include_str!("haproxy.sh");
    Library::definitions(&Library::read().called(&hawiz_core::shell::scan::scan(script).words)) + script
}

fn is_balancer(node: &NodeAnswer) -> bool {
    node.group.as_deref() == Some(GROUP)
}

/// Whether a playbook with these groups has load balancers, and this node has a HAProxy but no station.
pub(super) fn is_only_balancer(groups: &[&str], facts: &Facts) -> bool {
    groups.contains(&GROUP)
        && values(facts, "haproxy_backend").next().is_some()
        && facts.of_kind("station").next().is_none()
}

fn values<'f>(facts: &'f Facts, name: &'f str) -> impl Iterator<Item = &'f str> {
    facts.values.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
}

/// The addresses of the node's `address` in the site file.
fn known_addresses(node: &NodeAnswer) -> Vec<String> {
    let given = node.vars.iter().find(|(name, _)| name == "address").map(|(_, address)| address);
    let host = given.or(if let Way::Ssh { host, .. } = &node.way { Some(host) } else { None });
    let resolved = host.and_then(|host| (host.as_str(), 0).to_socket_addrs().ok());
    resolved.into_iter().flatten().map(|at| at.ip().to_string()).collect()
}

/// `stations`: the index of each, and its addresses. An address that several have tells nothing.
fn routes_to(stations: &[(usize, Vec<String>)], balancer: &Facts) -> Vec<Route> {
    let parse = |line: &str| {
        let [backend, server, address, first, last] = Vec::from_iter(line.split(' '))[..] else { return None };
        let owners = stations.iter().filter(|(_, addresses)| addresses.iter().any(|own| own == address));
        let [&(station, _)] = Vec::from_iter(owners)[..] else { return None };
        let ports = first.parse().ok()?..=last.parse().ok()?;
        Some(Route { backend: backend.into(), server: server.into(), address: address.into(), ports, station })
    };
    values(balancer, "haproxy_route").filter_map(parse).collect()
}

/// The ports of [`SERVICES`], and whether each is a guess. A port that is not forwarded is replaced only if as many others are.
fn ports_of_services(wanted: [u16; 3], is_given: [bool; 3], routes: &[&Route]) -> [(u16, bool); 3] {
    let mut found = wanted.map(|port| (port, false));
    let is_forwarded = |port: &u16| routes.iter().any(|route| route.ports.contains(port));
    let mut open = Vec::from_iter((0..3).filter(|at| !is_given[*at] && !is_forwarded(&wanted[*at])));
    let mut others = BTreeSet::from_iter(routes.iter().flat_map(|route| route.ports.clone()));
    others.retain(|port| !wanted.contains(port));
    if others.len() != open.len() {
        return found;
    }
    // `https` contains `http`, so it comes first.
    for at in open.clone().into_iter().rev() {
        let named = routes.iter().filter(|route| route.backend.to_lowercase().contains(SERVICES[at]));
        let named = BTreeSet::from_iter(named.flat_map(|route| route.ports.clone()));
        if let [&port] = Vec::from_iter(named.intersection(&others))[..] {
            found[at] = (port, true);
            others.remove(&port);
            open.retain(|other| *other != at);
        }
    }
    open.into_iter().zip(others).for_each(|(at, port)| found[at] = (port, true));
    found
}

/// A value of `lb_server`: one name, or those that differ from the first one with their backends.
fn server_names(routes: &[&Route]) -> Option<String> {
    let usual = &routes.first()?.server;
    let others = routes.iter().filter(|route| route.server != *usual);
    let others = BTreeMap::from_iter(others.map(|route| (&route.backend, &route.server)));
    Some(others.into_iter().fold(usual.clone(), |names, (backend, server)| format!("{names},{backend}/{server}")))
}

/// Asks for inputs that have a default, and keeps those that differ from it.
struct Inputs<'a> {
    form: &'a mut Form,
    playbook: &'a Playbook,
    answers: Vec<InputAnswer>,
}

impl Inputs<'_> {
    fn default_of(&self, name: &str) -> String {
        match self.playbook.input(name).and_then(|input| input.default.as_ref()).map(|default| &default.value) {
            Some(InputValue::One(text)) => text.clone(),
            _ => String::new(),
        }
    }

    fn ask(&mut self, name: &str, found: Option<&str>, is_guess: bool) -> Result<String, Fatal> {
        let default = self.default_of(name);
        let is_needed = self.form.has(name) || found.is_some_and(|found| found != default);
        let Some(input) = self.playbook.input(name).filter(|_| is_needed) else { return Ok(default) };
        let question = Question { name, prompt: &input.prompt, default: found, found: None };
        let parse = |text: &str| canonical(input, text).map_err(|(why, _)| why);
        let value = self.form.asking_if(is_guess, |form| form.ask(question, parse))?;
        self.answers.push(InputAnswer { name: name.into(), value: value.clone(), kind: input.kind });
        Ok(value)
    }

    fn ask_socket(&mut self, node: &str, balancer: &Facts) -> Result<(), Fatal> {
        let config = self.ask("lb_config", values(balancer, "haproxy_config").next(), false)?;
        let sockets = Vec::from_iter(values(balancer, "haproxy_socket").filter_map(|line| line.split_once(' ')));
        let admin = sockets.iter().find(|(_, level)| *level == "admin");
        let socket = self.ask("lb_socket", admin.or(sockets.first()).map(|(path, _)| *path), false)?;
        if admin.is_none() {
            warn(&format!(
                "warning: HAProxy on {node} has no admin socket, so hawiz cannot drain a station.\n  \
                 Write this line into `global` of {config}, and reload HAProxy:\n    \
                 stats socket {socket} mode 660 level admin"
            ));
        }
        Ok(())
    }

    fn ask_ports(&mut self, routes: &[&Route]) -> Result<[u16; 3], Fatal> {
        let names = SERVICES.map(|service| format!("{service}_port"));
        let is_given = names.each_ref().map(|name| self.form.has(name));
        let mut ports = [0; 3];
        for (port, name) in ports.iter_mut().zip(&names) {
            *port = self.ask(name, None, false)?.parse().unwrap_or_default();
        }
        for (at, (port, _)) in ports_of_services(ports, is_given, routes).into_iter().enumerate().filter(|it| it.1.1) {
            ports[at] = self.ask(&names[at], Some(&port.to_string()), true)?.parse().unwrap_or_default();
            if !self.form.is_interactive() {
                warn(&format!("note: {} = {port} is a guess from HAProxy's backends; check it", names[at]));
            }
        }
        Ok(ports)
    }

    /// Returns the backends that are adopted, those of [`SERVICES`] first.
    fn ask_backends(&mut self, ports: [u16; 3], routes: &[&Route]) -> Result<Vec<String>, Fatal> {
        let mut backends = Vec::new();
        for (service, port) in SERVICES.into_iter().zip(ports) {
            let found = routes.iter().find(|route| route.ports.contains(&port)).map(|route| route.backend.as_str());
            backends.push(self.ask(&format!("{service}_backend"), found, false)?);
        }
        let more = routes.iter().filter(|route| ports.iter().any(|port| route.ports.contains(port)));
        let more = BTreeSet::from_iter(more.map(|route| &route.backend).filter(|name| !backends.contains(name)));
        let more = Vec::from_iter(more.into_iter().cloned()).join(",");
        backends.extend(self.ask("more_backends", Some(&more), false)?.split(',').map(|name| name.trim().to_string()));
        Ok(backends)
    }
}

/// Returns the inputs that describe the owner's HAProxy, and gives each station its names there. `known`: the answers so far.
pub(super) fn adopt(
    form: &mut Form,
    playbook: &Playbook,
    known: &[InputAnswer],
    nodes: &mut [(NodeAnswer, Facts)],
    folder: &Path,
) -> Result<Vec<InputAnswer>, Fatal> {
    let has_haproxy = known.iter().any(|answer| answer.name == "lb_kind" && answer.value == "haproxy");
    let Some(at) = nodes.iter().position(|(node, _)| has_haproxy && is_balancer(node)) else { return Ok(Vec::new()) };
    if !form.is_interactive() {
        nodes::ask_those_without_login(nodes, folder)?;
    }
    let (name, balancer) = (nodes[at].0.name.clone(), nodes[at].1.clone());
    if !balancer.reached {
        let why = if form.is_interactive() { "" } else { " without a terminal" };
        warn(&format!(
            "note: HAProxy on {name} was not read{why}.\n  If it has backends already, name them in the site file"
        ));
    }
    if values(&balancer, "haproxy_config").next().is_none() {
        return Ok(Vec::new());
    }
    let is_station = |node: &NodeAnswer| node.group.as_ref().is_none_or(|group| *group == playbook.groups[0].value);
    let addresses = |(at, (node, facts)): (usize, &(NodeAnswer, Facts))| {
        let own = facts.addresses.iter().chain(&facts.moved).map(|(_, address, _)| address.clone());
        (at, Vec::from_iter(own.chain(known_addresses(node))))
    };
    let stations = Vec::from_iter(nodes.iter().enumerate().filter(|(_, (node, _))| is_station(node)).map(addresses));
    let mut all = routes_to(&stations, &balancer);
    // A backend that hawiz has written gives way to one of the owner for the same port. `reconfigure` then removes it.
    let is_written = |route: &Route| values(&balancer, "haproxy_written").any(|name| name == route.backend);
    let owners = Vec::from_iter(all.iter().filter(|route| !is_written(route)).map(|route| route.ports.clone()));
    all.retain(|route| !is_written(route) || owners.iter().all(|ports| !ports.contains(route.ports.start())));
    // A station cannot be drained in a backend that has no other one.
    let has_spare = |it: &&Route| all.iter().any(|other| other.backend == it.backend && other.station != it.station);
    let balanced = Vec::from_iter(all.iter().filter(has_spare));
    let mut inputs = Inputs { form, playbook, answers: Vec::new() };
    inputs.ask_socket(&name, &balancer)?;
    let ports = inputs.ask_ports(&balanced)?;
    let backends = inputs.ask_backends(ports, &balanced)?;
    for (station, _) in stations {
        let of_backend = |name: &String| all.iter().find(|route| route.station == station && route.backend == *name);
        let (own, (node, facts)) = (Vec::from_iter(backends.iter().filter_map(of_backend)), &mut nodes[station]);
        node.vars
            .extend(server_names(&own).filter(|names| *names != node.name).map(|names| ("lb_server".into(), names)));
        let known = known_addresses(node);
        let lacks_address = known.is_empty() && !matches!(node.way, Way::Ssh { .. });
        let ip = own.first().map(|route| route.address.as_str()).or(facts.own_address().filter(|_| lacks_address));
        node.vars.extend(ip.filter(|ip| known.iter().all(|known| known != ip)).map(|ip| ("ip".into(), ip.into())));
        let adopted = backends.iter().filter(|name| balanced.iter().any(|route| route.backend == **name));
        for backend in BTreeSet::from_iter(adopted.filter(|name| of_backend(name).is_none())) {
            warn(&format!("warning: the backend {backend} has no server for {}; add one", node.name));
        }
    }
    let left = all.iter().filter(|route| !backends.contains(&route.backend));
    let left = BTreeSet::from_iter(left.map(|route| format!("{}/{}", route.backend, route.server)));
    if !left.is_empty() {
        let left = Vec::from_iter(left).join("\n    ");
        warn(&format!("note: these servers of HAProxy also lead to a station, and are not adopted:\n    {left}"));
    }
    Ok(inputs.answers)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn routes(lines: &[&str]) -> Vec<Route> {
        let values = lines.iter().map(|line| ("haproxy_route".into(), line.to_string())).collect();
        let addresses = |own: &str| vec![own.to_string(), "172.17.0.1".into()];
        routes_to(&[(0, addresses("192.0.2.1")), (1, addresses("192.0.2.2"))], &Facts { values, ..Facts::default() })
    }

    #[test]
    fn a_server_belongs_to_the_only_station_with_its_address() {
        let found =
            routes(&["a s1 192.0.2.2 80 80", "a s2 172.17.0.1 80 80", "a s3 192.0.2.3 80 80", "b s2 192.0.2.2 81 81"]);
        assert_eq!(Vec::from_iter(found.iter().map(|route| route.station)), [1, 1]);
        assert_eq!(server_names(&Vec::from_iter(&found)).unwrap(), "s1,b/s2");
    }

    #[test]
    fn other_ports_are_guessed_only_if_their_number_fits() {
        let ports = |lines: &[&str], is_given| {
            ports_of_services([16080, 17080, 17443], is_given, &Vec::from_iter(&routes(lines))).map(|(port, _)| port)
        };
        let named = ["Proxy s 192.0.2.1 3128 3128", "plain s 192.0.2.1 80 80", "tls s 192.0.2.1 443 443"];
        assert_eq!(ports(&named, [false; 3]), [3128, 80, 443]);
        assert_eq!(ports(&named, [true, false, false]), [16080, 17080, 17443]);
        assert_eq!(ports(&["ssh s 192.0.2.1 22 22"], [false; 3]), [16080, 17080, 17443]);
        assert_eq!(ports(&["all s 192.0.2.1 1 65535"], [false; 3]), [16080, 17080, 17443]);
    }
}
