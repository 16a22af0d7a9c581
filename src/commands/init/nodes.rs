//! The nodes of a new site file: their names, and how each one is reached.

use super::facts::{self, Facts};
use super::form::{Form, Question};
use hawiz_core::problem::Fatal;
use hawiz_core::spelling;
use hawiz_playbook::playbook::names::PLACE_WORDS;
use std::net::ToSocketAddrs;
use std::path::Path;

/// How a node is reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Way {
    Local,
    Ssh { user: Option<String>, host: String, port: Option<u16> },
    Via(Vec<String>),
}

#[derive(Clone, Debug)]
pub(super) struct NodeAnswer {
    pub name: String,
    pub group: Option<String>,
    pub way: Way,
    /// Whether commands need `sudo`.
    pub sudo: bool,
    /// The file of its private key.
    pub identity: Option<String>,
    /// Whether the node shares the file system of another one, and needs a folder of its own for its records.
    pub own_state: bool,
    /// For a login without root: its home, which gets that folder.
    pub home: Option<String>,
    /// For this machine: the address at which other hosts reach it.
    pub own_address: Option<String>,
    pub vars: Vec<(String, String)>,
}

impl Way {
    /// `local`, `[USER@]HOST[:PORT]`, or a command that gives a shell. Only a command has blanks.
    pub fn parse(text: &str) -> Result<Way, String> {
        let words: Vec<String> = text.split_whitespace().map(String::from).collect();
        match words.as_slice() {
            [] => return Err("enter a host name or an address, or `local` for this machine".into()),
            [word] if word == "local" => return Ok(Way::Local),
            [_] => {}
            // Two hosts without a comma between them.
            [first, ..] if first.parse::<std::net::IpAddr>().is_ok() || first.contains('@') => {
                return Err("put a comma between two nodes".into());
            }
            _ => return Ok(Way::Via(words)),
        }
        let (user, rest) = text.trim().rsplit_once('@').map_or((None, text.trim()), |(user, rest)| (Some(user), rest));
        // An IPv6 address has several colons, and a port only after brackets.
        let (host, port) = match rest.rsplit_once(':') {
            Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, Some(port)),
            _ => (rest, None),
        };
        let host = spelling::host(host).map_err(|hint| format!("`{host}` is not a host name or an address; {hint}"))?;
        if host.contains(|c: char| !c.is_alphanumeric() && !"._-:%".contains(c)) {
            return Err(format!("`{host}` is not a host name or an address; enter one, or `local` for this machine"));
        }
        let port = port.map(|port| port.parse().map_err(|_| format!("`{port}` is not a port"))).transpose()?;
        Ok(Way::Ssh { user: user.map(String::from), host, port })
    }
}

/// `[GROUP:]NAME=HOW`
pub(super) fn parse_node(text: &str, groups: &[&str]) -> Result<NodeAnswer, String> {
    let Some((name, way)) = text.split_once('=') else { return Err(format!("`{text}` is not NAME=HOST")) };
    let (group, name) = match name.split_once(':') {
        Some((group, _)) if !groups.contains(&group) => {
            return Err(format!("there is no group `{group}`; the groups are {}", groups.join(", ")));
        }
        Some((group, name)) => (Some(group.to_string()), name),
        None => (groups.iter().skip(1).find(|group| **group == name).map(|group| group.to_string()), name),
    };
    Ok(NodeAnswer { name: node_name(name, &[])?, group, ..NodeAnswer::new(String::new(), Way::parse(way)?) })
}

pub(super) fn node_name(text: &str, taken: &[NodeAnswer]) -> Result<String, String> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
    let name = text.trim();
    if !name.starts_with(|c: char| c.is_ascii_alphanumeric()) || !name.chars().all(is_plain) {
        return Err("a name has letters, digits, `.`, `-` and `_`".into());
    }
    if PLACE_WORDS.contains(&name) {
        return Err(format!("a node cannot be called `{name}`"));
    }
    if taken.iter().any(|node| node.name == name) {
        return Err(format!("another node is called `{name}`"));
    }
    Ok(name.to_string())
}

impl NodeAnswer {
    pub(super) fn new(name: String, way: Way) -> NodeAnswer {
        NodeAnswer {
            name,
            group: None,
            way,
            sudo: false,
            identity: None,
            own_state: false,
            home: None,
            own_address: None,
            vars: Vec::new(),
        }
    }

    /// Gives the playbook an address that the other nodes know: the `HostName` of an alias of ssh_config, or that of this machine.
    pub(super) fn add_address(&mut self, facts: &Facts, folder: &Path) {
        if !matches!(self.way, Way::Ssh { .. }) && (self.way == Way::Local || !self.own_state) {
            self.vars.extend(facts.own_address().map(|address| ("address".into(), address.into())));
        }
        let Way::Ssh { host, .. } = &self.way else { return };
        let node = hawiz_core::plan::Node {
            name: self.name.clone(),
            how: hawiz_core::plan::Connection::Ssh,
            login: Default::default(),
            address: Some(host.clone()),
            become_root: None,
            state: None,
            group: None,
            vars: Vec::new(),
        };
        let Some((real, _)) = hawiz_nodes::transport::Connections::new(folder).port(&node) else { return };
        // A forwarded port of this machine is no address for the other nodes.
        let is_forwarded = real == "localhost" || real.parse().is_ok_and(|ip: std::net::IpAddr| ip.is_loopback());
        if host.parse::<std::net::IpAddr>().is_err() && !real.eq_ignore_ascii_case(host) && !is_forwarded {
            self.vars.push(("address".into(), real));
        }
    }

    /// The host name of an active node may be that of the virtual IP, which would lead to another node after a failover.
    pub(super) fn avoid_address(&mut self, vip: &str, facts: &Facts) {
        let Way::Ssh { host, .. } = &mut self.way else { return };
        if facts.moved.iter().chain(&facts.addresses).all(|(_, address, _)| address != vip) {
            return;
        }
        let is_vip = (host.as_str(), 0).to_socket_addrs().into_iter().flatten().any(|at| at.ip().to_string() == vip);
        if let Some(own) = facts.own_address().filter(|own| is_vip && *own != vip) {
            crate::console::warn(&format!(
                "note: {host} is the virtual IP, so the site file has {own} for {}",
                self.name
            ));
            *host = own.into();
        }
    }

    /// A DNS record takes only an IP address. That of the node's name counts if the node has it, or has reported none.
    pub(super) fn ask_ip_address(&mut self, form: &mut Form, facts: &Facts) -> Result<(), Fatal> {
        let given = self.vars.iter().find(|(name, _)| name == "address").map(|(_, address)| address);
        let host = given.or(if let Way::Ssh { host, .. } = &self.way { Some(host) } else { None });
        if host.is_some_and(|host| host.parse::<std::net::IpAddr>().is_ok()) {
            return Ok(());
        }
        let resolved = host.and_then(|host| (host.as_str(), 0).to_socket_addrs().ok()).into_iter().flatten();
        let is_own = |ip: &String| facts.addresses.is_empty() || facts.addresses.iter().any(|(_, own, _)| own == ip);
        let resolved = resolved.filter(|at| !at.ip().is_loopback()).map(|at| at.ip().to_string()).find(is_own);
        let (name, prompt) =
            (format!("address-{}", self.name), format!("IP address of {} for the DNS record", self.name));
        let question = Question {
            name: &name,
            prompt: &prompt,
            default: resolved.as_deref().or(facts.own_address()),
            found: None,
        };
        let address = form.ask(question, spelling::address)?;
        self.vars.retain(|(name, _)| name != "address");
        self.vars.push(("address".into(), address));
        Ok(())
    }
}

/// The nodes that the operator has named, and what they have reported. None is contacted twice.
pub(super) struct Contacts<'a> {
    pub given: &'a [String],
    pub folder: &'a Path,
    pub colours: bool,
    /// Those that can be active.
    pub main: Vec<Way>,
    pub known: Vec<(Way, Facts)>,
    pub least: Least,
    /// The group of those that can be active, if the operator's playbook has several.
    pub group: Option<String>,
    /// The operator has answered that there is no second node.
    pub is_alone: bool,
}

/// The fewest nodes that the playbook accepts.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Least {
    /// If none is named, it is this machine.
    ThisMachine,
    One,
    Two,
}

impl Contacts<'_> {
    fn facts(&mut self, nodes: &[NodeAnswer]) -> Result<Vec<Facts>, Fatal> {
        let new =
            Vec::from_iter(nodes.iter().filter(|node| self.known.iter().all(|(way, _)| *way != node.way)).cloned());
        if !new.is_empty() {
            let found = facts::collect(&new, self.folder, self.colours)?;
            self.known.extend(new.into_iter().map(|node| node.way).zip(found));
        }
        let of =
            |node: &NodeAnswer| self.known.iter().find(|(way, _)| *way == node.way).map(|(_, facts)| facts.clone());
        Ok(nodes.iter().map(|node| of(node).unwrap_or_default()).collect())
    }

    /// What the nodes report that can be active. Nothing without a terminal.
    pub fn survey(&mut self, form: &mut Form) -> Result<Vec<Facts>, Fatal> {
        let nodes = match self.given {
            _ if !form.is_interactive() => Vec::new(),
            [] => self.ask_main(form)?,
            given => parse_list(&given.join("\n"), &[], Least::One).unwrap_or_default(),
        };
        self.facts(&nodes)
    }

    fn ask_main(&mut self, form: &mut Form) -> Result<Vec<NodeAnswer>, Fatal> {
        while self.main.len() < 2 && !(self.is_alone && self.least != Least::Two) {
            let may_end = !self.main.is_empty() && self.least != Least::Two;
            let of_group = self.group.as_ref().map(|group| format!(" of the group `{group}`")).unwrap_or_default();
            let first = format!("The nodes{of_group} (HOST, HOST; `local` is this machine)");
            let prompt = match self.main[..] {
                [] => &first,
                _ if may_end => "The other node: host name or address (Enter: none)",
                _ => "The other node: host name or address",
            };
            let parse = |text: &str| {
                if may_end && matches!(text.trim(), "" | "none") {
                    return Ok(Vec::new());
                }
                let ways = text.split(',').map(Way::parse).collect::<Result<Vec<Way>, String>>()?;
                let is_twice = |(at, way): (usize, &Way)| self.main.contains(way) || ways[..at].contains(way);
                if ways.iter().enumerate().any(is_twice) { Err("a node is named twice".into()) } else { Ok(ways) }
            };
            let default = (self.main.is_empty() && self.least == Least::ThisMachine).then_some("local");
            let ways =
                form.asking_if(true, |form| form.ask(Question { prompt, default, ..Question::default() }, parse))?;
            self.is_alone = ways.is_empty() || default.is_some();
            self.main.extend(ways);
        }
        let mut nodes = Vec::new();
        self.main.iter().for_each(|way| add_node(&mut nodes, way.clone(), None));
        Ok(nodes)
    }
}

fn add_node(nodes: &mut Vec<NodeAnswer>, way: Way, group: Option<&str>) {
    // Until it has a name, messages call it as it was typed.
    let typed = if let Way::Ssh { host, .. } = &way { node_name(host, nodes).ok() } else { None };
    let node = NodeAnswer::new(typed.unwrap_or_else(|| format!("node{}", nodes.len() + 1)), way);
    nodes.push(NodeAnswer { group: group.map(String::from), ..node });
}

/// Asks for the nodes and contacts them. `groups`: those of the playbook, the first one moves the service.
pub(super) fn ask(
    form: &mut Form,
    contacts: &mut Contacts,
    groups: &[&str],
) -> Result<Vec<(NodeAnswer, Facts)>, Fatal> {
    if !contacts.given.is_empty() || !form.is_interactive() {
        if !contacts.given.is_empty() {
            form.give("nodes", &contacts.given.join("\n"));
        }
        let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let host = node_name(host.split('.').next().unwrap_or_default(), &[]).unwrap_or_else(|_| "node1".into());
        let local = (contacts.least == Least::ThisMachine).then(|| format!("{host}=local"));
        let prompt = "The nodes: --node NAME=HOST for each";
        let question = Question { name: "nodes", prompt, default: local.as_deref(), found: None };
        let nodes = form.ask(question, |text| parse_list(text, groups, contacts.least))?;
        // A node that was asked before it had its group has not told of its HAProxy.
        contacts.known.retain(|(_, facts)| !super::haproxy::is_only_balancer(groups, facts));
        let facts = match form.is_interactive() {
            true => contacts.facts(&nodes)?,
            // What is found could only be shown on a terminal.
            false => nodes.iter().map(|_| Facts::default()).collect(),
        };
        return Ok(finish(nodes, facts));
    }
    let mut nodes = contacts.ask_main(form)?;
    // The operator may have named a load balancer with the others, before the playbook was known.
    let balancers = contacts.known.extract_if(.., |(_, facts)| super::haproxy::is_only_balancer(groups, facts));
    for (way, _) in Vec::from_iter(balancers) {
        nodes
            .iter_mut()
            .filter(|node| node.way == way)
            .for_each(|node| node.group = Some(super::haproxy::GROUP.into()));
    }
    let named = Vec::from_iter(nodes.iter().filter_map(|node| node.group.clone()));
    for group in groups.iter().skip(1).filter(|group| named.iter().all(|named| named != *group)) {
        let prompt = format!("The nodes of the group `{group}`, with commas between them (Enter: none)");
        let parse = |text: &str| text.split(',').filter(|_| !text.is_empty()).map(Way::parse).collect();
        let ways: Vec<Way> = form.ask(Question { prompt: &prompt, ..Question::default() }, parse)?;
        ways.into_iter().for_each(|way| add_node(&mut nodes, way, Some(group)));
    }
    let facts = contacts.facts(&nodes)?;
    let mut named: Vec<NodeAnswer> = Vec::new();
    let recorded = recorded_names(&facts).into_iter().zip(super::pacemaker::node_names(&facts));
    let recorded = recorded.map(|(by_hawiz, by_cluster)| by_hawiz.or(by_cluster));
    for ((mut node, facts), recorded) in nodes.into_iter().zip(&facts).zip(recorded) {
        let place = match &node.way {
            Way::Local => "this machine".to_string(),
            Way::Ssh { host, .. } => host.clone(),
            Way::Via(argv) => format!("`{}`", argv.join(" ")),
        };
        let typed = match &node.way {
            Way::Ssh { host, .. } if host.parse::<std::net::IpAddr>().is_err() => host.split('.').next(),
            _ => None,
        };
        // Two containers may have the name of their host.
        let numbered = format!("node{}", named.len() + 1);
        let found = [recorded, Some(facts.host.as_str()), typed, Some(numbered.as_str())].into_iter().flatten();
        let found = found.filter(|name| node_name(name, &named).is_ok()).map(String::from).next();
        let prompt = format!("Name of the node at {place}");
        let question = Question { name: "", prompt: &prompt, found: found.as_deref(), ..Question::default() };
        node.name = form.ask(question, |text| node_name(text, &named))?;
        named.push(node);
    }
    Ok(finish(named, facts))
}

/// The names under which the nodes were set up. The owner of the shared storage is the only silent node, if no other one has its name.
fn recorded_names(all: &[Facts]) -> Vec<Option<&str>> {
    fn value<'f>(facts: &'f Facts, key: &str) -> Option<&'f str> {
        facts.values.iter().find(|(known, _)| known == key).map(|(_, value)| value.as_str())
    }
    let names = Vec::from_iter(all.iter().map(|facts| value(facts, "node")));
    let is_one_silent = all.iter().filter(|facts| !facts.reached).count() == 1;
    let owner = all.iter().find_map(|facts| value(facts, "owner"));
    let owner = owner.filter(|_| is_one_silent && !names.contains(&owner));
    all.iter().zip(names).map(|(facts, name)| if facts.reached { name } else { owner }).collect()
}

/// Without a terminal, only nodes are asked that need no login of hawiz.
pub(super) fn ask_those_without_login(nodes: &mut [(NodeAnswer, Facts)], folder: &Path) -> Result<(), Fatal> {
    for (node, facts) in nodes.iter_mut().filter(|(node, _)| !matches!(node.way, Way::Ssh { .. })) {
        *facts = facts::collect(std::slice::from_ref(node), folder, false)?.pop().unwrap_or_default();
    }
    Ok(())
}

/// Gives this machine an address instead of `local = true`, so that the site file works on every host. It is one in the network of another
/// node, if there is one. `moving`: the values of the inputs. hawiz needs root to act without `become` on the node at which it runs.
pub(super) fn give_own_address(nodes: &mut [(NodeAnswer, Facts)], moving: &[&str]) {
    let others = nodes.iter().filter(|(node, _)| matches!(node.way, Way::Ssh { .. }));
    let others = Vec::from_iter(others.map(|(_, facts)| facts.clone()));
    let Some((node, facts)) = nodes.iter_mut().find(|(node, _)| node.way == Way::Local && !node.own_state) else {
        return;
    };
    let is_near = |address: &&str| others.iter().any(|other| super::detected::is_in_network_of(address, other));
    let own = facts.own_address().into_iter().chain(facts.addresses.iter().map(|(_, address, _)| address.as_str()));
    let own = Vec::from_iter(own.filter(|address| !moving.contains(address)));
    let usual = facts.own_address().filter(|address| own.contains(address));
    node.own_address = own.into_iter().find(is_near).or(usual).filter(|_| !others.is_empty()).map(String::from);
    node.vars.retain(|(name, value)| name != "address" || Some(value) != node.own_address.as_ref());
}

/// What speaks against an address as the one that moves.
pub(super) fn doubts_about_vip(vip: &str, nodes: &[(NodeAnswer, Facts)]) -> Vec<String> {
    let is_own = |(node, facts): &&(NodeAnswer, Facts)| {
        facts.addresses.iter().any(|(_, address, _)| address == vip)
            || matches!(&node.way, Way::Ssh { host, .. } if host == vip && !facts.reached)
    };
    let doubt =
        |(node, _): &(NodeAnswer, Facts)| format!("this seems to be {}'s own address, which must not move", node.name);
    nodes.iter().filter(is_own).map(doubt).collect()
}

/// One node a line, or separated by commas.
fn parse_list(text: &str, groups: &[&str], least: Least) -> Result<Vec<NodeAnswer>, String> {
    let mut nodes: Vec<NodeAnswer> = Vec::new();
    let between = if text.contains('\n') { '\n' } else { ',' };
    for part in text.split(between).filter(|part| !part.trim().is_empty()) {
        let node = parse_node(part.trim(), groups)?;
        node_name(&node.name, &nodes)?;
        nodes.push(node);
    }
    let main = nodes.iter().filter(|node| node.group.as_deref().is_none_or(|g| Some(&g) == groups.first())).count();
    match (main, least) {
        (0 | 1, Least::Two) => Err("a failover needs two nodes".into()),
        (0, _) => Err("name a node".into()),
        _ => Ok(nodes),
    }
}

/// Adds what follows from the facts and concerns only the connection.
fn finish(nodes: Vec<NodeAnswer>, facts: Vec<Facts>) -> Vec<(NodeAnswer, Facts)> {
    let shared =
        |facts: &Facts, all: &[Facts]| all.iter().filter(|f| f.reached && f.system == facts.system).count() > 1;
    let complete = |(mut node, own): (NodeAnswer, Facts)| {
        node.sudo = own.reached && own.uid != 0 && matches!(node.way, Way::Ssh { .. });
        // Two programs that give a shell often lead to one file system. If that is not known, a folder for each does no harm.
        let may_share = if own.reached { shared(&own, &facts) } else { matches!(node.way, Way::Via(_)) };
        let is_root = if node.way == Way::Local { rustix::process::geteuid().is_root() } else { own.uid == 0 };
        node.own_state = may_share || !is_root && !node.sudo;
        (node, own)
    };
    nodes.into_iter().zip(facts.clone()).map(complete).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_this_machine_a_host_or_a_command() {
        let ssh = |user: Option<&str>, host: &str, port| {
            Ok(Way::Ssh { user: user.map(String::from), host: host.into(), port })
        };
        assert_eq!(Way::parse("local"), Ok(Way::Local));
        assert_eq!(Way::parse("web1"), ssh(None, "web1", None));
        assert_eq!(Way::parse("ops@192.0.2.11:2222"), ssh(Some("ops"), "192.0.2.11", Some(2222)));
        assert_eq!(Way::parse("fd00::7"), ssh(None, "fd00::7", None));
        assert_eq!(
            Way::parse("docker exec -i web1 sh"),
            Ok(Way::Via(["docker", "exec", "-i", "web1", "sh"].map(String::from).into()))
        );
        assert!(Way::parse("").is_err() && Way::parse("web1:ssh").is_err());
    }

    #[test]
    fn a_node_keeps_the_name_under_which_it_was_set_up() {
        let with = |name: &str, owner: &str| Facts {
            reached: true,
            values: vec![("node".into(), name.into()), ("owner".into(), owner.into())],
            ..Facts::default()
        };
        assert_eq!(recorded_names(&[with("b", "b"), with("a", "b")]), [Some("b"), Some("a")]);
        assert_eq!(recorded_names(&[with("b", "a"), Facts::default()]), [Some("b"), Some("a")]);
        assert_eq!(recorded_names(&[with("b", "b"), Facts::default()]), [Some("b"), None]);
    }

    #[test]
    fn this_machine_gets_its_address_in_the_network_of_the_other_node() {
        let node = |way: &str, addresses: &[&str]| {
            let addresses = addresses.iter().map(|it| ("eth0".into(), it.to_string(), "24".into())).collect();
            (NodeAnswer::new("n".into(), Way::parse(way).unwrap()), Facts { addresses, ..Facts::default() })
        };
        let address = |own: &[&str], other: &str| {
            let mut nodes = [node("local", own), node(other, &["192.0.2.2"])];
            give_own_address(&mut nodes, &["192.0.2.10"]);
            nodes[0].0.own_address.clone()
        };
        assert_eq!(address(&["198.51.100.1", "192.0.2.10", "192.0.2.1"], "b").as_deref(), Some("192.0.2.1"));
        assert_eq!(address(&["198.51.100.1"], "b").as_deref(), Some("198.51.100.1"));
        assert_eq!([address(&["192.0.2.10"], "b"), address(&["192.0.2.1"], "docker exec -i b sh")], [None, None]);
    }

    #[test]
    fn a_list_of_nodes_needs_two_with_different_names() {
        assert_eq!(parse_list("a=web1, b=web2", &[], Least::Two).map(|nodes| nodes.len()), Ok(2));
        assert!(
            parse_list("a=web1", &[], Least::Two).is_err() && parse_list("a=web1,a=web2", &[], Least::Two).is_err()
        );
        assert!(parse_list("a=web1,b=web2,lb:c=web3", &["web"], Least::Two).is_err());
    }
}
