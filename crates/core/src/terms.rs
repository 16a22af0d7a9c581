//! What texts for people call the roles of nodes. Events and JSON say "active" and "inactive"; a database has a primary.

use crate::plan::Plan;

/// The kind of system, which decides what its roles are called.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Terms {
    #[default]
    Service,
    Database,
}

impl Terms {
    /// A playbook with a probe is that of a database.
    pub fn new(has_probe: bool) -> Terms {
        if has_probe { Terms::Database } else { Terms::Service }
    }

    pub fn of(plan: &Plan) -> Terms {
        Terms::new(plan.probe().is_some())
    }

    /// The role of the node that serves, in a table.
    pub fn role(self) -> &'static str {
        match self {
            Terms::Service => "active",
            Terms::Database => "primary",
        }
    }

    /// The state of a node that fails a check of `inactive`. A database's node does so too if it only holds the virtual IP.
    pub fn not_inactive(self) -> &'static str {
        match self {
            Terms::Service => "active",
            Terms::Database => "may be the primary",
        }
    }

    /// Completes "db1 is".
    pub fn active(self) -> &'static str {
        match self {
            Terms::Service => "active",
            Terms::Database => "the primary",
        }
    }

    /// Completes "db1 is".
    pub fn inactive(self) -> &'static str {
        match self {
            Terms::Service => "inactive",
            Terms::Database => "not the primary",
        }
    }

    /// Completes "db1 is".
    pub fn no_longer_active(self) -> &'static str {
        match self {
            Terms::Service => "now inactive",
            Terms::Database => "no longer the primary",
        }
    }

    /// A node's state in the event `run-finished`. An inactive server may be stopped, so it is not called a standby.
    pub fn state(self, state: &str) -> String {
        // Scripts compare these states, so the event keeps its words.
        match first_word(state) {
            ("active", rest) => format!("{}{rest}", self.role()),
            ("inactive", rest) => format!("{}{rest}", self.inactive()),
            _ => state.into(),
        }
    }
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_alphabetic()).unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_role_at_the_beginning_of_a_state_is_renamed() {
        for (state, of_database) in [
            ("active", "primary"),
            ("active again; everything was undone", "primary again; everything was undone"),
            ("inactive: attested by an operator", "not the primary: attested by an operator"),
            ("changed: Make the slot active", "changed: Make the slot active"),
        ] {
            assert_eq!(Terms::Database.state(state), of_database);
            assert_eq!(Terms::Service.state(state), state);
        }
    }
}
