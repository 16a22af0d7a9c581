//! Compares whom the firewalls of two nodes admit to a port.
//!
//! Invariant: rules that are not understood give no warning.

use std::net::IpAddr;

/// For each chain that stops all other clients: the networks that it admits.
pub(super) struct Admitted(Vec<Vec<Network>>);

impl Admitted {
    /// Reads the lines of the shell function `admitted`. `None`: it is not known.
    pub fn parse(lines: &[String]) -> Option<Self> {
        let (_, chains) = lines.split_last().filter(|(last, _)| *last == "read")?;
        let networks = |line: &String| line.strip_prefix("only")?.split_whitespace().map(Network::parse).collect();
        chains.iter().map(networks).collect::<Option<_>>().map(Self)
    }

    pub fn is_open(&self) -> bool {
        self.0.iter().all(|chain| chain.iter().any(|network| network.prefix == 0))
    }

    /// The clients that only `source` admits. Rules for the addresses of `nodes` may differ.
    pub fn lost_clients(&self, source: &Self, nodes: &[String]) -> Option<String> {
        if source.is_open() {
            return (!self.is_open()).then(|| "all clients".into());
        }
        let nodes: Vec<Network> = nodes.iter().filter_map(|address| Network::parse(address)).collect();
        let is_client = |n: &&Network| !n.address.is_loopback() && !nodes.iter().any(|node| node.contains(n));
        let lost = source.0.iter().flatten().filter(is_client).filter(|n| source.admits(n) && !self.admits(n));
        lost.map(|n| format!("{}/{}", n.address, n.prefix)).reduce(|all, one| format!("{all}, {one}"))
    }

    fn admits(&self, clients: &Network) -> bool {
        self.0.iter().all(|chain| chain.iter().any(|network| network.contains(clients)))
    }
}

struct Network {
    address: IpAddr,
    prefix: u32,
}

impl Network {
    fn parse(text: &str) -> Option<Self> {
        let (address, prefix) = text.split_once('/').unwrap_or((text, if text.contains(':') { "128" } else { "32" }));
        Some(Self { address: address.parse().ok()?, prefix: prefix.parse().ok()? })
    }

    fn contains(&self, other: &Self) -> bool {
        let common = match (self.address, other.address) {
            (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
            (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
            _ => return false,
        };
        self.prefix <= other.prefix.min(common)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    fn judged(rules: &str, translation: &str) -> Option<Admitted> {
        let functions = include_str!("firewall.sh");
        let script = format!("{functions}echo '{rules}' | {translation} | judge_rules 3306 10.0.0.7 ip");
        let out = Command::new("sh").args(["-uc", &script]).output().unwrap().stdout;
        Admitted::parse(&String::from_utf8(out).unwrap().lines().map(String::from).collect::<Vec<_>>())
    }

    fn nft(rules: &str) -> Option<Admitted> {
        judged(&format!("table inet f {{\nchain i {{\ntype filter hook input priority 0; policy drop;\n{rules}"), "cat")
    }

    #[test]
    fn clients_that_only_the_source_admits_are_named() {
        let source = nft("ip saddr { 10.0.0.2, 10.1.0.0/24 } tcp dport 3306 accept").unwrap();
        for (rules, is_lost) in [
            ("iif \"lo\" accept\nct state established,related accept\ntcp dport 22 accept", true),
            ("ip saddr 10.1.0.0/25 accept\nudp dport 3306 accept", true),
            ("ip saddr != 10.0.0.1 tcp dport 3306 reject\naccept", true),
            ("ip daddr 10.0.0.2 accept", true),
            ("ip saddr 10.1.0.0/16 jump db\n}\nchain db {\ntcp dport { 22, 3000-4000 } counter accept", false),
            ("ip saddr 192.0.2.1 drop\nip daddr 10.0.0.7 accept", false),
        ] {
            let lost = nft(rules).unwrap().lost_clients(&source, &["10.0.0.2".into()]);
            assert_eq!(lost.as_deref(), is_lost.then_some("10.1.0.0/24"), "{rules}");
        }
    }

    #[test]
    fn rules_that_are_not_understood_are_unknown() {
        for rule in ["ip saddr @apps accept", "iifname \"eth1\" accept", "tcp dport vmap { 3306 : accept }"] {
            assert!(nft(rule).is_none(), "{rule}");
        }
    }

    #[test]
    fn rules_of_iptables_count() {
        let is_open = |rule: &str| {
            let rules = format!("*filter\n:INPUT ACCEPT\n:db -\n-A INPUT -j db\n-A INPUT -j REJECT\n-A db {rule}");
            judged(&rules, "as_nft ip").map(|admitted| admitted.is_open())
        };
        assert_eq!(is_open("-p tcp -m multiport --dports 22,3300:3310 -m state --state NEW -j ACCEPT"), Some(true));
        assert_eq!(is_open("-s 10.0.0.1/32 -p tcp -m tcp --dport 3306 -j ACCEPT"), Some(false));
        assert_eq!(is_open("-m set --match-set apps src -j ACCEPT"), None);
    }
}
