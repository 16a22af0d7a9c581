//! The rules that decide whether a promotion may discard a node's writes. The first matching rule in [`RULES`] applies.
//!
//! Each rule is about two nodes: the *keeper*, whose data the service will have, and one *other* node.
//!
//! Invariant: `docs/reference/data.md` has the same rules in the same order.

use super::Relation::{Behind, Foreign, Unknown};
use super::{Accept, Relation};

/// What is known about the two nodes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair {
    /// What the position of the keeper is to that of the other node.
    pub relation: Relation,
    /// The operator will read a stated loss, and can still decline.
    pub is_before_question: bool,
    /// One of them has higher serial numbers than the last primary, which may be writes of its own.
    pub is_lead_unexplained: bool,
    pub keeper_is_primary: bool,
    pub keeper_was_active_last: bool,
    /// It was off when another node took over, and has not rejoined.
    pub keeper_was_replaced: bool,
    pub keeper_is_empty: bool,
    pub keeper_has_no_position: bool,
    /// A promotion has made it leave the history on which the other node has stayed.
    pub keeper_has_later_history: bool,
    /// `accept` of its probe.
    pub keeper_accepts: Option<Accept>,
    /// It is the source of a planned failover.
    pub other_is_source: bool,
    pub other_has_served_in_this_run: bool,
    /// A later step of the run still brings its writes to the keeper.
    pub other_will_hand_over: bool,
    pub other_was_active_last: bool,
    /// An earlier promotion has given up the writes that only it has.
    pub other_was_abandoned: bool,
    /// Its server is down, and its storage has failed or its files are damaged.
    pub other_is_unreadable: bool,
    pub other_accepts: Option<Accept>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ruling {
    NothingLost,
    /// hawiz names the loss, and goes on if the operator agrees to the plan.
    Stated,
    /// Stated to an operator who is still to answer, and otherwise refused. A start or a repair may save the writes.
    Asked,
    /// Only `--override data=REASON`, or the same choice at the menu, accepts the loss.
    Refused,
}

pub(super) struct Rule {
    #[cfg_attr(not(test), expect(dead_code, reason = "the manual and the tests refer to a rule by its name"))]
    name: &'static str,
    pub ruling: Ruling,
    applies: fn(&Pair) -> bool,
}

const fn rule(name: &'static str, ruling: Ruling, applies: fn(&Pair) -> bool) -> Rule {
    Rule { name, ruling, applies }
}

const RULES: [Rule; 19] = {
    use Ruling::{Asked, NothingLost, Refused, Stated};
    [
        rule("unexplained lead", Refused, |p| p.is_lead_unexplained),
        // Two nodes may have given the same numbers to different writes, even on timelines of the same name.
        rule("replaced keeper", Refused, |p| {
            p.relation.has_all() && p.other_was_active_last && p.keeper_was_replaced && !p.keeper_is_primary
        }),
        rule("keeper has all", NothingLost, |p| p.relation.has_all()),
        rule("handover follows", NothingLost, |p| p.relation == Behind && p.other_will_hand_over),
        // The source has served during this run.
        rule("stopped source without a position", Stated, |p| {
            p.other_has_served_in_this_run && p.relation == Unknown && p.other_accepts == Some(Accept::Unknown)
        }),
        rule("stopped source", Refused, |p| p.other_has_served_in_this_run),
        // The positions cannot be compared.
        rule("keeper was active last", Stated, |p| {
            p.relation == Unknown && (p.keeper_is_primary || p.keeper_was_active_last)
        }),
        rule("keeper's format has no position", Stated, |p| {
            p.relation == Unknown && p.keeper_has_no_position && p.keeper_accepts == Some(Accept::Unknown)
        }),
        rule("unreadable keeper", Refused, |p| p.relation == Unknown && p.keeper_has_no_position),
        rule("unreadable standby", Stated, |p| p.relation == Unknown && !p.other_was_active_last),
        rule("failed storage", Asked, |p| p.relation == Unknown && p.other_is_unreadable && !p.keeper_is_empty),
        rule("empty keeper beside failed storage", Refused, |p| p.relation == Unknown && p.other_is_unreadable),
        rule("unreadable dead server", Asked, |p| p.relation == Unknown && p.other_accepts.is_some()),
        // The other node has writes that the keeper lacks.
        rule("other cluster beside a primary", Stated, |p| p.relation == Foreign && p.keeper_is_primary),
        rule("not comparable", Refused, |p| matches!(p.relation, Unknown | Foreign)),
        rule("empty keeper", Refused, |p| p.keeper_is_empty),
        rule("given up before", Stated, |p| p.other_was_abandoned),
        // A question accepts the last writes of a server that has died, but not all that a successor has written.
        rule("last writes of a dead server", Asked, |p| {
            let is_successor = if p.relation == Behind { p.keeper_was_replaced } else { !p.keeper_has_later_history };
            p.other_accepts == Some(Accept::Loss) && p.is_before_question && (p.other_is_source || !is_successor)
        }),
        rule("lost writes", Refused, |_| true),
    ]
};

pub(super) fn rule_for(pair: &Pair) -> &'static Rule {
    RULES.iter().find(|rule| (rule.applies)(pair)).expect("the last rule applies to each pair")
}

#[cfg(test)]
mod tests {
    use super::Relation::{Ahead, Diverged, Equal};
    use super::Ruling::{Asked, NothingLost, Refused, Stated};
    use super::*;

    /// Two standbys, before the question of a failover.
    const STANDBYS: Pair = Pair {
        relation: Equal,
        is_before_question: true,
        is_lead_unexplained: false,
        keeper_is_primary: false,
        keeper_was_active_last: false,
        keeper_was_replaced: false,
        keeper_is_empty: false,
        keeper_has_no_position: false,
        keeper_has_later_history: false,
        keeper_accepts: None,
        other_is_source: false,
        other_has_served_in_this_run: false,
        other_will_hand_over: false,
        other_was_active_last: false,
        other_was_abandoned: false,
        other_is_unreadable: false,
        other_accepts: None,
    };
    const LAST: Pair = Pair { other_was_active_last: true, ..STANDBYS };
    const SOURCE: Pair = Pair { other_is_source: true, ..LAST };
    const STOPPED: Pair = Pair { other_has_served_in_this_run: true, is_before_question: false, ..SOURCE };
    const DEAD: Pair = Pair { other_accepts: Some(Accept::Loss), ..SOURCE };
    const NO_POSITION: Option<Accept> = Some(Accept::Unknown);

    #[rustfmt::skip]
    const TABLE: &[(Pair, &str, Ruling)] = &[
        (STANDBYS,                                                                  "keeper has all", NothingLost),
        (Pair { relation: Ahead, ..STOPPED },                                       "keeper has all", NothingLost),
        (Pair { relation: Ahead, is_lead_unexplained: true, ..LAST },               "unexplained lead", Refused),
        (Pair { relation: Behind, is_lead_unexplained: true, ..DEAD },              "unexplained lead", Refused),
        (Pair { relation: Ahead, keeper_was_replaced: true, ..LAST },               "replaced keeper", Refused),
        (Pair { relation: Ahead, keeper_was_replaced: true, ..STANDBYS },           "keeper has all", NothingLost),
        (Pair { relation: Behind, other_will_hand_over: true, ..STOPPED },          "handover follows", NothingLost),
        (Pair { relation: Diverged, other_will_hand_over: true, ..STOPPED },        "stopped source", Refused),
        (Pair { relation: Behind, other_accepts: Some(Accept::Loss), ..STOPPED },   "stopped source", Refused),
        (Pair { relation: Unknown, other_accepts: Some(Accept::Loss), ..STOPPED },  "stopped source", Refused),
        (Pair { relation: Unknown, other_accepts: NO_POSITION, ..STOPPED },         "stopped source without a position", Stated),
        (Pair { relation: Unknown, keeper_is_primary: true, ..STANDBYS },           "keeper was active last", Stated),
        (Pair { relation: Unknown, keeper_was_active_last: true, ..STANDBYS },      "keeper was active last", Stated),
        (Pair { relation: Unknown, keeper_has_no_position: true, ..DEAD },          "unreadable keeper", Refused),
        (Pair { relation: Unknown, keeper_has_no_position: true, keeper_accepts: NO_POSITION, ..LAST },
                                                                                    "keeper's format has no position", Stated),
        (Pair { relation: Unknown, ..STANDBYS },                                    "unreadable standby", Stated),
        (Pair { relation: Unknown, other_is_unreadable: true, ..DEAD },             "failed storage", Asked),
        (Pair { relation: Unknown, other_is_unreadable: true, ..LAST },             "failed storage", Asked),
        (Pair { relation: Unknown, other_is_unreadable: true, ..STANDBYS },         "unreadable standby", Stated),
        (Pair { relation: Unknown, other_is_unreadable: true, ..STOPPED },          "stopped source", Refused),
        (Pair { relation: Unknown, other_is_unreadable: true, keeper_is_empty: true, ..DEAD },
                                                                                    "empty keeper beside failed storage", Refused),
        (Pair { relation: Unknown, ..DEAD },                                        "unreadable dead server", Asked),
        (Pair { relation: Unknown, ..LAST },                                        "not comparable", Refused),
        (Pair { relation: Foreign, keeper_is_primary: true, ..STANDBYS },           "other cluster beside a primary", Stated),
        (Pair { relation: Foreign, ..DEAD },                                        "not comparable", Refused),
        (Pair { relation: Behind, keeper_is_empty: true, ..DEAD },                  "empty keeper", Refused),
        (Pair { relation: Diverged, other_was_abandoned: true, ..STANDBYS },        "given up before", Stated),
        (Pair { relation: Behind, ..DEAD },                                         "last writes of a dead server", Asked),
        (Pair { relation: Behind, other_is_source: false, ..DEAD },                 "last writes of a dead server", Asked),
        (Pair { relation: Diverged, other_is_source: false, keeper_has_later_history: true, ..DEAD },
                                                                                    "last writes of a dead server", Asked),
        (Pair { relation: Diverged, other_is_source: false, ..DEAD },               "lost writes", Refused),
        (Pair { relation: Behind, other_is_source: false, keeper_was_replaced: true, ..DEAD },
                                                                                    "lost writes", Refused),
        (Pair { relation: Behind, is_before_question: false, ..DEAD },              "lost writes", Refused),
        (Pair { relation: Behind, ..SOURCE },                                       "lost writes", Refused),
        (Pair { relation: Behind, ..STANDBYS },                                     "lost writes", Refused),
        (Pair { relation: Diverged, keeper_is_primary: true, ..STANDBYS },          "lost writes", Refused),
    ];

    #[test]
    fn each_pair_of_the_table_gets_its_rule_and_each_rule_has_a_pair() {
        for (pair, name, ruling) in TABLE {
            let rule = rule_for(pair);
            assert_eq!((rule.name, rule.ruling), (*name, *ruling), "{pair:?}");
        }
        for rule in &RULES {
            assert!(TABLE.iter().any(|(_, name, _)| *name == rule.name), "{}", rule.name);
        }
    }

    #[test]
    fn the_manual_has_the_same_rules() {
        let manual = include_str!("../../../../docs/reference/data.md");
        let rows = manual.lines().skip_while(|line| !line.starts_with("| rule |")).skip(2);
        let documented = rows.take_while(|line| line.starts_with('|')).map(|row| {
            let cells = Vec::from_iter(row.split('|').map(str::trim));
            (cells[1], cells[3])
        });
        let word = |ruling| match ruling {
            NothingLost => "nothing is lost",
            Stated => "stated",
            Asked => "stated to an operator",
            Refused => "refused",
        };
        assert_eq!(Vec::from_iter(documented), RULES.each_ref().map(|rule| (rule.name, word(rule.ruling))));
    }
}
