//! The shipped playbooks have no findings, and every run of theirs can be simulated.

use crate::joined::shipped_text;
use crate::{complaints, parse, read};
use hawiz_analysis::{Depth, examine};
use hawiz_playbook::planner::scripts;

const EXAMPLES: [&str; 11] =
    ["demo", "service", "postgres", "mariadb", "mysql", "valkey", "brest", "osmh", "pacemaker", "rhel-ha-aws", "xcat"];

const NODES: &str = "[nodes.n1]\naddress = '192.0.2.11'\n[nodes.n2]\naddress = '192.0.2.12'\n";
const THIRD: &str = "[nodes.n3]\naddress = '192.0.2.13'\n[nodes.lb]\naddress = '192.0.2.14'\ngroup = 'router'\n";
const DNS: &str = "route = 'dns'\ndns_name = 'db.example.com'\ndns_server = '192.0.2.53'\ndns_wait = true";
const SERVICE: &str = "name = 'shop'\nvip = '192.0.2.10'\nfolders = ['/srv/shop']\nunits = ['db', 'web']";

/// Name, playbook and site file: the examples, and inputs that select other steps.
pub fn systems() -> Vec<(&'static str, String, String)> {
    let example = |name| (name, read(&format!("examples/{name}/hawiz.toml")).expect("it has an example"));
    let with = |name, inputs: &str, more: &str| (name, format!("playbook = 'p'\n[inputs]\n{inputs}\n{NODES}{more}"));
    let others = [
        with(
            "service",
            &format!("{SERVICE}\ndata = 'drbd'\ndrbd_resource = 'r0'\nmount = '/srv'\ndevice = '/dev/drbd0'"),
            "",
        ),
        with("service", &format!("{SERVICE}\ndata = 'shared'"), ""),
        with("postgres", "route = 'pgbouncer'\npgbouncer_databases = ['app']", THIRD),
        with("mariadb", "route = 'haproxy'\nhaproxy_backend = 'db'", THIRD),
        with("valkey", DNS, ""),
        ("replicated", example("bind").1),
    ];
    let playbook = |name| read(&format!("examples/{name}/{name}.toml")).unwrap_or_else(|| shipped_text(name));
    let all = EXAMPLES.map(example).into_iter().chain(others);
    all.map(|(name, site)| (name, playbook(name), site)).collect()
}

fn check(depth: Depth) {
    let mut wrong = String::new();
    for (name, playbook, site) in systems() {
        let (playbook, site) = parse(&playbook, &site).unwrap_or_else(|why| panic!("{name}: {why}"));
        wrong.extend(playbook.warnings.iter().map(|warning| format!("{name}: {}\n", warning.message)));
        wrong.extend(scripts::malformed(&playbook).iter().map(|mistake| format!("{name}: {}\n", mistake.message)));
        let found = complaints(&examine(&playbook, &site, depth));
        wrong.extend((!found.is_empty()).then(|| format!("{name}\n{found}")));
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn no_shipped_playbook_has_a_finding() {
    check(Depth::Runs);
}

#[test]
#[ignore = "takes minutes in a debug build"]
fn no_shipped_playbook_has_a_finding_with_any_fault() {
    check(Depth::Faults);
}
