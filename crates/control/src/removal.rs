//! Decides from which nodes `uninstall` may remove hawiz and in which order, and whether a node may be deleted from the
//! site file.
//!
//! Invariant: the active node is uninstalled last, and keeps its boot guard as long as hawiz could activate another
//! node.

use crate::Situation;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};

/// `all`: the nodes that can be active. `named`: those that leave; empty for all.
pub fn nodes_in_order(situation: &Situation, all: &[String], named: &[String]) -> Result<Vec<String>, Fatal> {
    let mut nodes = if named.is_empty() { all } else { named }.to_vec();
    refuse_if_unsafe(situation, &nodes, all.iter().all(|node| nodes.contains(node)))?;
    nodes.sort_by_key(|node| (situation.holders().contains(&node.as_str()), node.clone()));
    nodes.dedup();
    Ok(nodes)
}

fn refuse_if_unsafe(situation: &Situation, nodes: &[String], is_whole: bool) -> Result<(), Fatal> {
    let refuse = |text: String, hint: Hint| Err(Fatal::new(Exit::NotReady, text).hint(hint));
    let status = || Hint::command("to see the next steps", SuggestedCommand::Status);
    let active = situation.holders().first().copied().or(situation.last_active()).filter(|_| situation.is_exclusive());
    match active.filter(|active| nodes.iter().any(|node| node == active)) {
        _ if situation.holders().len() > 1 => refuse("several nodes are active".into(), status()),
        _ if situation.work.is_moving_elsewhere => {
            refuse("a failover or an activation is not finished".into(), status())
        }
        Some(node) if !is_whole => refuse(
            format!("{node} is the active node, and would start beside another one without its boot guard"),
            Hint::command(
                "omit the node to uninstall from all nodes, or fail over first",
                SuggestedCommand::failover(Some(node), None, false),
            ),
        ),
        // It would be taken for a standby, and never start again.
        Some(node) if situation.holders().is_empty() => {
            refuse(format!("{node} was active last, and is not active now"), status())
        }
        _ => Ok(()),
    }
}

impl Situation {
    /// Why a node must stay in the site file. `is_off`: the operator has attested that.
    pub fn obstacle_to_deletion(&self, node: &str, is_off: bool) -> Option<String> {
        let is = |nodes: Vec<&str>| nodes.contains(&node);
        let has_no_successor = self.holders().is_empty() && self.node_with_newest_data() == Some(node);
        Some(match () {
            _ if is(self.holders()) || is(self.serving_members()) => {
                format!("{node} serves clients. Move the service first")
            }
            _ if has_no_successor => {
                format!("{node} was active last, and has the newest data. Make another node active first")
            }
            _ if self.work.run.is_some() || self.work.is_moving_elsewhere => {
                "a run is not finished. Resume it or roll it back first".into()
            }
            _ if is(self.silent()) && is_off => return None,
            _ if is(self.silent()) => {
                format!("{node} cannot be reached, and may serve. If it is off for good, add --attest {node}")
            }
            _ if is(self.unknown()) || is(self.strays()) => {
                format!("{node} is not proven inactive. Deactivate it first")
            }
            _ if self.cluster.iter().any(|member| member.name == node && member.may_serve) => {
                format!("cannot tell whether {node} serves clients. For the cause: hawiz status")
            }
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::nodes_in_order;
    use crate::advice::tests::situation;

    #[test]
    fn only_a_node_that_cannot_serve_is_deleted() {
        for (state, node, is_off, cause) in [
            ("AS", "b", false, ""),
            ("AS", "a", true, "serves clients"),
            ("A?", "b", false, "--attest b"),
            ("A?", "b", true, ""),
            ("?S", "a", true, "was active last"),
            ("AW", "b", true, "not proven inactive"),
            ("AS run", "b", false, "not finished"),
        ] {
            let said = situation(state).obstacle_to_deletion(node, is_off).unwrap_or_default();
            assert!(said.contains(cause) && said.is_empty() == cause.is_empty(), "{state}, {node}: {said}");
        }
    }

    #[test]
    fn a_member_whose_role_cannot_be_read_stays() {
        let mut it = situation("--");
        it.cluster = vec![crate::situation::ClusterNode { name: "c".into(), ..Default::default() }];
        assert_eq!(it.obstacle_to_deletion("c", false), None);
        it.cluster[0].may_serve = true;
        assert!(it.obstacle_to_deletion("c", true).is_some_and(|why| why.starts_with("cannot tell whether c serves")));
    }

    #[test]
    fn the_active_node_is_the_last_and_never_leaves_alone() {
        let names = |text: &str| Vec::from_iter(text.chars().map(String::from));
        for (state, named, expected) in
            [("AS", "", Some("ba")), ("AS", "bb", Some("b")), ("AS", "a", None), ("AA", "", None), ("--", "", None)]
        {
            let order = nodes_in_order(&situation(state), &names("ab"), &names(named));
            assert_eq!(order.ok(), expected.map(names), "{state}, {named}");
        }
    }
}
