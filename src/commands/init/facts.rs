//! Asks the nodes for what `hawiz init` can propose: interfaces, addresses, services and ports.
//!
//! Invariant: nothing is changed on a node.

use super::managers::Claim;
use super::nodes::NodeAnswer;
use crate::console::{is_interactive, warn};
use crate::runner::login_prompts::{LoginPrompter, answers_from_environment, terminal_prompter};
use hawiz_core::catalog::Library;
use hawiz_core::node_client::{LookCall, NodeClient, PreparedCommand};
use hawiz_core::plan::Node;
use hawiz_core::problem::{Fatal, Problems};
use hawiz_nodes::session::Fleet;
use hawiz_playbook::planner::inputs::site_node;
use hawiz_playbook::site::Site;
use std::path::Path;
use std::time::Duration;

const FACTS: &str = concat!(
    include_str!("../../../playbooks/service/processes.sh"),
    include_str!("../../../playbooks/service/find_jobs.sh"),
    include_str!("../../../playbooks/node/managers.sh"),
    include_str!("../../../playbooks/pacemaker/cluster.sh"),
    include_str!("../../../playbooks/pacemaker/group.sh"),
    include_str!("facts.sh")
);
const DEADLINE: Duration = Duration::from_secs(90);

/// What one node reported. Empty if it could not be reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Facts {
    pub reached: bool,
    pub host: String,
    pub uid: u32,
    /// The home of the login.
    pub home: Option<String>,
    /// The same for two shells on one system.
    pub system: String,
    /// Interface, address and prefix length of the node's own addresses.
    pub addresses: Vec<(String, String, String)>,
    /// The same for secondary addresses, such as one that moves.
    pub moved: Vec<(String, String, String)>,
    /// The interface of the default route.
    pub route: Option<String>,
    /// The services that run.
    pub units: Vec<String>,
    /// The names of all units that systemd knows, without `.service`. Ends with `@` if it is a template.
    pub installed: Vec<String>,
    /// All interfaces.
    pub links: Vec<String>,
    /// Service and port.
    pub ports: Vec<(String, String)>,
    pub folders: Vec<Folder>,
    /// What the running system uses for an input of a shipped playbook: playbook, input and value.
    pub inputs: Vec<[String; 3]>,
    /// The servers for which hawiz has a playbook: its name, and the unit or `-`.
    pub servers: Vec<(String, String)>,
    /// Values for the inputs whose default is only an example.
    pub values: Vec<(String, String)>,
    /// Kind, subject and value. The subject is a unit, the folder of a Compose project, or an address:
    /// - of a unit or project: a `job`, another unit that it `needs`, a `local` port, `guarded`, or `client` of a database on its node;
    /// - of a virtual IP: its `owner`, the name of a boot guard;
    /// - of a group of Pacemaker: a `cluster_member`, or the `web` server's `ADDRESS:PORT`;
    /// - of the node, with the subject `-`: a `mount` point, a `page` of a web server, or the folder of a `project`.
    pub traits: Vec<[String; 3]>,
    pub claims: Vec<Claim>,
    /// The facts were collected with sudo.
    pub has_sudo: bool,
}

/// A folder in which a service may have its state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Folder {
    pub unit: String,
    pub path: String,
    /// The value of `data` that fits its file system.
    pub method: String,
    pub mount: String,
}

impl Facts {
    fn parse(text: &str) -> Facts {
        let mut facts = Facts { reached: true, ..Facts::default() };
        for line in text.lines() {
            // Paths may have spaces.
            let words: Vec<&str> =
                if line.contains('\t') { line.split('\t').collect() } else { line.split_whitespace().collect() };
            let network = |dev: &str, address: &str| {
                let (address, prefix) = address.split_once('/').unwrap_or((address, "32"));
                (dev.to_string(), address.to_string(), prefix.to_string())
            };
            match words.as_slice() {
                ["host", host] => facts.host = host.split('.').next().unwrap_or_default().to_string(),
                ["uid", uid] => facts.uid = uid.parse().unwrap_or(0),
                ["home", home] if home.starts_with('/') => facts.home = Some(home.to_string()),
                ["system", system] => facts.system = system.to_string(),
                ["address", dev, address] => facts.addresses.push(network(dev, address)),
                ["moved", dev, address] => facts.moved.push(network(dev, address)),
                ["route", dev] => facts.route = Some(dev.to_string()),
                ["unit", unit] => facts.units.push(unit.to_string()),
                ["installed", unit] => facts.installed.push(unit.to_string()),
                ["link", dev] => facts.links.push(dev.to_string()),
                ["port", unit, port] => facts.ports.push((unit.to_string(), port.to_string())),
                ["folder", unit, path, method, mount] => {
                    let [unit, path, method, mount] = [unit, path, method, mount].map(|word| word.to_string());
                    facts.folders.push(Folder { unit, path, method, mount });
                }
                ["input", playbook, name, value] => facts.inputs.push([playbook, name, value].map(|w| w.to_string())),
                ["trait", kind, unit, value] => facts.traits.push([kind, unit, value].map(|w| w.to_string())),
                ["server", playbook, unit] => facts.servers.push((playbook.to_string(), unit.to_string())),
                ["value", name, value] => facts.values.push((name.to_string(), value.to_string())),
                ["claim", certainty, kind, value, _, message] => {
                    let [kind, value, message] = [kind, value, message].map(|word| word.to_string());
                    facts.claims.push(Claim { is_sure: *certainty == "sure", kind, value, message });
                }
                _ => {}
            }
        }
        facts
    }

    /// Whether the node has this unit. `true` if its units are not known.
    pub fn has_unit(&self, unit: &str) -> bool {
        let name = unit.strip_suffix(".service").unwrap_or(unit);
        let template = name.split_once('@').map(|(template, _)| format!("{template}@"));
        let is_it = |known: &String| known == name || template.as_ref() == Some(known);
        self.installed.is_empty() || self.installed.iter().chain(&self.units).any(is_it)
    }

    pub fn of_unit<'f>(&'f self, kind: &'f str, unit: &'f str) -> impl Iterator<Item = &'f str> {
        let is_wanted = move |it: &&[String; 3]| it[0] == kind && it[1] == unit.trim_end_matches(".service");
        self.traits.iter().filter(is_wanted).map(|[.., value]| value.as_str())
    }

    pub fn of_kind<'f>(&'f self, kind: &'f str) -> impl Iterator<Item = &'f str> {
        self.of_unit(kind, "-")
    }

    /// Whether another manager controls this unit or address. `init` does not propose it then.
    pub fn is_claimed(&self, kind: &str, value: &str) -> bool {
        self.claims.iter().any(|claim| claim.is_sure && claim.kind == kind && claim.value == value)
    }

    /// The secondary addresses that may be the virtual IP of a new system.
    pub fn free_addresses(&self) -> impl Iterator<Item = &(String, String, String)> {
        self.moved.iter().filter(|(_, address, _)| !self.is_claimed("address", address))
    }

    pub fn own_address(&self) -> Option<&str> {
        let own = self.addresses.iter().find(|(dev, ..)| Some(dev.as_str()) == self.interface());
        own.map(|(_, address, _)| address.as_str())
    }

    /// The interface that leads to other hosts.
    pub fn interface(&self) -> Option<&str> {
        self.route.as_deref().or_else(|| self.addresses.first().map(|(dev, ..)| dev.as_str()))
    }
}

/// Contacts the nodes. A node that cannot be reached is reported and has no facts.
pub(super) fn collect(nodes: &[NodeAnswer], folder: &Path, colours: bool) -> Result<Vec<Facts>, Fatal> {
    let by_ssh = nodes.iter().filter(|node| matches!(node.way, super::nodes::Way::Ssh { .. }));
    let by_ssh = Vec::from_iter(by_ssh.map(|node| node.name.clone()));
    let (names, mut fleet) = connect(nodes, folder, colours)?;
    let mut all = Vec::new();
    for ((name, greeting), node) in names.iter().zip(fleet.greet_all(&names)).zip(nodes) {
        if let Err(e) = greeting {
            warn(&format!("{name} cannot be reached: {}", e.reason));
            all.push(Facts::default());
            continue;
        }
        let mut ask = |script: String| {
            let sent = PreparedCommand { script: script.into(), ..PreparedCommand::default() };
            let reply = fleet.look_all(&[LookCall { node: name.clone(), sent, deadline: DEADLINE }]).pop();
            reply.and_then(Result::ok).map_or_else(Facts::default, |reply| Facts::parse(&reply.out.to_display()))
        };
        let borrowed = Library::borrowed_by(FACTS);
        let script = super::haproxy::script_for(node) + &borrowed + FACTS;
        let facts = ask(script.clone());
        // The site file will have `become`. Only root sees the ports and the files of other users.
        let needs_sudo = facts.uid != 0 && by_ssh.contains(name);
        let as_root =
            needs_sudo.then(|| ask(format!("sudo -n sh -s <<'END OF FACTS'\n{{\n{script}}} </dev/null\nEND OF FACTS")));
        all.push(match as_root.filter(|it| !it.host.is_empty()) {
            Some(as_root) => Facts { uid: facts.uid, has_sudo: true, ..as_root },
            None => facts,
        });
    }
    Ok(all)
}

/// Returns the names of the nodes too.
pub(super) fn connect(
    nodes: &[NodeAnswer],
    folder: &Path,
    colours: bool,
) -> Result<(Vec<String>, Fleet<LoginPrompter>), Fatal> {
    let text = super::site_file::nodes_text(nodes);
    let mut problems = Problems::default();
    let Some((site, _)) = Site::parse("the nodes", &text, folder, &mut problems) else { return Err(problems.into()) };
    let here = crate::load::this_machine::find_this_machine(&site);
    let nodes: Vec<Node> =
        site.nodes.iter().map(|(name, node)| site_node(&site, &name.value, node, here.as_deref())).collect();
    let names: Vec<String> = nodes.iter().map(|n| n.name.clone()).collect();
    let prompter = if is_interactive() { terminal_prompter(colours)? } else { answers_from_environment() };
    let mut fleet = Fleet::new(nodes, folder.to_path_buf()).with_prompter(prompter);
    warn(&format!("contacting {} ...", names.join(", ")));
    fleet.preconnect(&names);
    Ok((names, fleet))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_has_the_units_that_systemd_knows() {
        let facts = Facts::parse("installed nginx\ninstalled web@\ninstalled backup.timer\nunit transient\n");
        for (unit, expected) in
            [("nginx", true), ("nginx.service", true), ("web@1", true), ("backup.timer", true), ("transient", true)]
        {
            assert_eq!(facts.has_unit(unit), expected, "{unit}");
        }
        assert!(!facts.has_unit("ngnix") && !facts.has_unit("backup"));
        assert!(Facts::default().has_unit("anything"), "nobody knows");
    }

    #[test]
    fn an_address_of_another_manager_is_not_proposed() {
        let facts = Facts::parse(
            "moved eth0 192.0.2.9/24\nmoved eth0 192.0.2.10/24\nclaim\tsure\taddress\t192.0.2.9\t-\tkeepalived controls it\n",
        );
        assert_eq!(Vec::from_iter(facts.free_addresses().map(|(_, address, _)| address.as_str())), ["192.0.2.10"]);
    }

    #[test]
    fn the_report_of_a_node_is_read() {
        let facts = Facts::parse(
            "host web1.example.org\nuid 0\naddress eth0 192.0.2.11/24\nmoved eth0 192.0.2.10/24\nroute eth0\nunit nginx\n\
             port nginx 80\nsomething else\n",
        );
        assert_eq!((facts.host.as_str(), facts.interface()), ("web1", Some("eth0")));
        assert_eq!(facts.moved, [("eth0".to_string(), "192.0.2.10".to_string(), "24".to_string())]);
        assert_eq!(facts.ports, [("nginx".to_string(), "80".to_string())]);
    }
}
