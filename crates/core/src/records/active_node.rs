//! Finds the active node, and refuses a failover that does not fit.
//!
//! A failover from the wrong node, to the wrong node or between two active nodes would make an
//! incident worse. Each case has its own message.
//!
//! Invariant: the decision uses only the given results. A node without a result never counts as
//! inactive.

use crate::plan::Plan;
use crate::records::event::PeerStatus;
use crate::suggestion::{Hint, SuggestedCommand};

/// Why a failover cannot begin, with a hint.
#[derive(Clone, Debug, PartialEq)]
pub struct FailoverRefusal {
    pub why: String,
    pub hint: Hint,
}

fn refusal<T>(why: String, hint: impl Into<Hint>) -> Result<T, FailoverRefusal> {
    Err(FailoverRefusal { why, hint: hint.into() })
}

fn failover(purpose: impl Into<String>, from: &str, unplanned: bool) -> Hint {
    Hint::command(purpose, SuggestedCommand::failover(Some(from), None, unplanned))
}

/// The result of each node.
type PeerStatuses = [(String, PeerStatus)];

fn active_nodes(statuses: &PeerStatuses) -> Vec<(&str, &str)> {
    statuses
        .iter()
        .filter_map(|(node, proven)| match proven {
            PeerStatus::Active(why) => Some((node.as_str(), why.as_str())),
            _ => None,
        })
        .collect()
}

fn undecided_nodes(statuses: &PeerStatuses) -> Vec<(&str, &str)> {
    statuses
        .iter()
        .filter_map(|(node, proven)| match proven {
            PeerStatus::CannotTell(why) | PeerStatus::Alive(why) => Some((node.as_str(), why.as_str())),
            _ => None,
        })
        .collect()
}

/// A failover never resolves a split brain.
pub fn refuse_two_active(plan: &Plan, statuses: &PeerStatuses) -> Result<(), FailoverRefusal> {
    let active = active_nodes(statuses);
    if active.len() < 2 {
        return Ok(());
    }
    let names = active.iter().map(|(n, _)| *n).collect::<Vec<_>>().join(" and ");
    let each = active.iter().map(|(n, why)| format!("{n}: {why}")).collect::<Vec<_>>().join("; ");
    refusal(
        format!("SPLIT BRAIN: {names} are active at once ({each})"),
        Hint::command(
            "decide which of them has the right data, and deactivate the other",
            SuggestedCommand::deactivate("NODE", plan.part_name()),
        ),
    )
}

fn refuse_already_active(to: &str, why: &str) -> FailoverRefusal {
    FailoverRefusal {
        why: format!("{to} is active already ({why})"),
        hint: failover("no failover is needed; to move the service away from it", to, false),
    }
}

/// `last`: the node that was active last. Only that one is known to have the newest data.
fn refuse_none_active(last: Option<&str>, to: Option<&str>) -> FailoverRefusal {
    let purpose =
        last.map_or("make a node active".into(), |last| format!("{last} was active last; make it active again"));
    let node = last.or(to).unwrap_or("NODE");
    FailoverRefusal {
        why: "no node is active, so a failover has no source".into(),
        hint: Hint::command(purpose, SuggestedCommand::activate(node)),
    }
}

/// Finds the source of a failover if the operator has not named it: the active node, or the only
/// node that may be active. If several may be active, the source is `last`, the node that the
/// system record names as active, provided that it is one of them.
pub fn find_active_node(
    statuses: &PeerStatuses,
    to: Option<&str>,
    unplanned: bool,
    last: Option<&str>,
) -> Result<String, FailoverRefusal> {
    let (active, undecided) = (active_nodes(statuses), undecided_nodes(statuses));
    let recorded = last;
    let last =
        last.filter(|last| active.is_empty() && undecided.iter().any(|(node, _)| node == last) && to != Some(last));
    match (active.as_slice(), undecided.as_slice()) {
        ([(node, why)], _) if to == Some(node) => Err(refuse_already_active(node, why)),
        ([(node, _)], []) => Ok(node.to_string()),
        ([], [(node, _)]) if unplanned && to != Some(node) => Ok(node.to_string()),
        ([], []) => Err(refuse_none_active(recorded, to)),
        ([], [(node, why)]) => refusal(
            format!("no node was found active, and {node} cannot be checked: {why}"),
            failover(format!("if {node} is the source"), node, true),
        ),
        (active, undecided) => {
            let seen = active.iter().map(|(n, _)| format!("{n} is active"));
            let unseen = undecided.iter().map(|(n, why)| format!("{n} cannot be checked: {why}"));
            let all = seen.chain(unseen).collect::<Vec<_>>().join("; ");
            let hint = match last {
                Some(last) if unplanned => return Ok(last.to_string()),
                Some(last) => failover(format!("{last} was activated last; if it is lost"), last, true),
                None => "name it with --from NODE".into(),
            };
            refusal(format!("cannot tell which node is the source: {all}"), hint)
        }
    }
}

/// What is lost if `node` becomes active beside these nodes, which are off. One of them may have taken over unseen.
pub fn loss_of_unasked(plan: &Plan, node: &str, off: &[&str]) -> Option<String> {
    let off = off.join(" or ");
    let text =
        format!("{off} cannot be checked. If it was active after {node}, any write that exists only there is lost");
    (!off.is_empty() && plan.identity.as_ref()?.is_replicated).then_some(text)
}

/// What an activation may lose, or a failover whose source answers and is not active. `None` for any other plan.
pub fn possible_loss(plan: &Plan, statuses: &PeerStatuses) -> Option<String> {
    if plan.procedure == crate::plan::Procedure::Activate {
        let off = statuses.iter().filter(|(_, status)| *status == PeerStatus::Attested);
        return loss_of_unasked(plan, plan.target.as_ref()?, &Vec::from_iter(off.map(|(node, _)| node.as_str())));
    }
    let (from, to) = (plan.source()?, plan.target.as_deref()?);
    let has_died = statuses.iter().any(|(node, status)| node == from && *status == PeerStatus::LookedAt);
    let text =
        format!("{from} is not active any more. Any write that it has acknowledged and {to} has not received is lost");
    (plan.relies_on_replication() && has_died && active_nodes(statuses).is_empty()).then_some(text)
}

/// Whether the failover of a plan may begin. `statuses`: the results of all nodes that may be
/// contacted. `last`: the node that the system record names as active.
pub fn check_failover(plan: &Plan, statuses: &PeerStatuses, last: Option<&str>) -> Result<(), FailoverRefusal> {
    let (Some(from), Some(to)) = (plan.source(), plan.target.as_deref()) else { return Ok(()) };
    let unplanned = plan.lost_node().is_some();
    let has_own_data = plan.is_replicated_failover() || plan.data.as_ref().is_some_and(|data| data.has_handover);
    let active = active_nodes(statuses);
    // One of several units may be all that runs there. Only `status` has the checks that tell.
    let has_units = plan.proof.iter().any(|proof| proof.steps.iter().filter(|step| step.checks_unit()).count() > 1);
    if let Some((other, why)) = active.iter().find(|(node, _)| *node != from).filter(|_| active.len() > 1 && has_units)
    {
        let why = format!(
            "{other} is not inactive ({why}). Either a part of the service was left running there, \
             or this is a SPLIT BRAIN"
        );
        return refusal(why, Hint::command("see the state and the recommended commands", SuggestedCommand::Status));
    }
    refuse_two_active(plan, statuses)?;
    if let Some((_, why)) = active.iter().find(|(n, _)| *n == to) {
        return Err(refuse_already_active(to, why));
    }
    if unplanned {
        return match active.first() {
            Some((node, why)) => refusal(
                format!("{node} is active ({why}), not {from}"),
                failover("fail over from the active node", node, false),
            ),
            None => Ok(()),
        };
    }
    match statuses.iter().find(|(n, _)| n == from).map(|(_, proven)| proven) {
        Some(PeerStatus::Active(_)) => {}
        Some(PeerStatus::CannotTell(why) | PeerStatus::Alive(why)) => {
            return refusal(
                format!("{from} cannot be checked: {why}"),
                Hint::command(format!("if {from} is lost"), SuggestedCommand::failover(Some(from), Some(to), true)),
            );
        }
        _ => match active.first() {
            Some((node, why)) => {
                return refusal(
                    format!("{from} is not active, {node} is ({why})"),
                    failover("fail over from the active node", node, false),
                );
            }
            // Its host is up and its service has died.
            None if has_own_data && last.is_none_or(|last| last == from) => {}
            None => return Err(refuse_none_active(last, Some(to))),
        },
    }
    match statuses.iter().find(|(n, _)| n == to).map(|(_, proven)| proven) {
        Some(PeerStatus::CannotTell(why) | PeerStatus::Alive(why)) => refusal(
            format!("cannot tell whether {to} is inactive: {why}"),
            Hint::command("find the cause", SuggestedCommand::Nodes),
        ),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_several_that_may_be_active_the_record_tells_the_one_that_gives_up() {
        let seen = |all: &[(&str, bool)]| -> Vec<(String, PeerStatus)> {
            let proven =
                |off: bool| if off { PeerStatus::LookedAt } else { PeerStatus::CannotTell("no answer".into()) };
            all.iter().map(|(node, off)| (node.to_string(), proven(*off))).collect()
        };
        let two = seen(&[("a", false), ("b", true), ("c", false)]);
        assert_eq!(find_active_node(&two, Some("b"), true, Some("a")), Ok("a".into()));
        assert_eq!(find_active_node(&two, Some("b"), true, Some("c")), Ok("c".into()));
        // The record is empty, or the results or the target contradict it.
        for (to, last) in [("b", None), ("b", Some("b")), ("c", Some("c"))] {
            let no = find_active_node(&two, Some(to), true, last).expect_err("nobody knows");
            assert_eq!(no.hint, "name it with --from NODE".into());
        }
        let no = find_active_node(&two, Some("b"), false, Some("a")).expect_err("it cannot be looked at");
        assert_eq!(no.hint.command, Some(Box::new(SuggestedCommand::failover(Some("a"), None, true))));
        assert_eq!(find_active_node(&seen(&[("a", false), ("b", true)]), None, true, None), Ok("a".into()));
    }
}
