//! Finds the host names of the site file that a node cannot resolve, such as an alias of this machine's ssh_config.
//!
//! Invariant: the result is a note. Only the playbook knows whether that node uses the name.

use crate::load::System;
use crate::ui::nodes::NodeReport;
use hawiz_core::node_client::{LookCall, NodeClient, PreparedCommand};
use hawiz_core::shell::quote_text;
use std::net::IpAddr;
use std::time::Duration;

/// So many names are looked up, each on so many nodes. A larger site has one cause for all of them.
const MOST: usize = 8;
const DEADLINE: Duration = Duration::from_secs(5);

/// The nodes whose address the playbook gets as a host name, each with that name.
pub(super) fn used_by_playbook(system: &System) -> Vec<(String, String)> {
    let nodes = system.site.nodes.iter().filter(|(_, node)| node.vars.iter().all(|(var, _)| var.value != "address"));
    let addresses = nodes.filter_map(|(name, node)| Some((name.value.clone(), node.address.as_ref()?.value.clone())));
    let names: Vec<_> = addresses.filter(|(_, address)| address.parse::<IpAddr>().is_err()).take(MOST).collect();
    let is_used = !names.is_empty() && system.playbook().is_some_and(|playbook| playbook.uses_node_addresses());
    if is_used { names } else { Vec::new() }
}

/// Adds a note to the report of each node whose name another node cannot resolve.
pub(super) fn note_unresolved(names: &[(String, String)], fleet: &mut dyn NodeClient, reports: &mut [NodeReport]) {
    let reached: Vec<String> = reports.iter().filter(|r| r.reached).map(|r| r.name.clone()).take(MOST).collect();
    for (owner, name) in names {
        let Some(report) = reports.iter_mut().find(|report| report.name == *owner) else { continue };
        let script = format!("getent ahosts {}", quote_text(name)).into_bytes();
        let sent = PreparedCommand { script, ..PreparedCommand::default() };
        let call = |node: &String| LookCall { node: node.clone(), sent: sent.clone(), deadline: DEADLINE };
        let calls: Vec<LookCall> = reached.iter().filter(|node| *node != owner).map(call).collect();
        // 2: the name is not known. Without `getent` nothing is known.
        let replies = calls.iter().zip(fleet.look_all(&calls));
        let failed = replies.filter(|(_, reply)| reply.as_ref().is_ok_and(|reply| reply.code == Some(2)));
        let failed: Vec<&str> = failed.map(|(call, _)| call.node.as_str()).collect();
        if !failed.is_empty() {
            let real = report.address.as_deref().filter(|a| a.parse().is_ok_and(|ip: IpAddr| !ip.is_loopback()));
            let (failed, real) = (failed.join(", "), real.unwrap_or("ADDRESS"));
            let remedy = format!("add `vars = {{ address = \"{real}\" }}` to `[nodes.{owner}]`");
            report.notes.insert(
                0,
                format!("the playbook gets `{name}` as its address, which {failed} cannot resolve; {remedy}"),
            );
        }
    }
}
