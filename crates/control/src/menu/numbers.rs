//! Numbers the wizard's choices, for terminals that cannot show a selection list.
//!
//! Invariant: a number depends only on the command and on the site's nodes and procedures, so an operator can type it
//! from memory.

use super::{Action, Choice};
use crate::Situation;
use crate::advice::{drill, set_up_all};
use hawiz_core::plan::Procedure;
use hawiz_core::suggestion::SuggestedCommand as Command;

/// The kinds before those of the playbook's own procedures.
const FIXED_KINDS: usize = 10;

impl Situation {
    /// The number of each choice. Two choices that differ only in their flags get the next free ones above all others.
    pub fn numbers_of(&self, choices: &[Choice]) -> Vec<usize> {
        let mut spare = (FIXED_KINDS + self.procedures.len()) * self.numbers_per_kind()..;
        let mut all = Vec::new();
        for choice in choices {
            let number = self.number_of(&choice.action).filter(|number| !all.contains(number));
            all.extend(number.or_else(|| spare.next()));
        }
        all
    }

    fn numbers_per_kind(&self) -> usize {
        10usize.pow((self.nodes.len() + self.cluster.len()).max(1).ilog10() + 1)
    }

    /// The last digit of a command for one node is the place of that node in the site file.
    fn number_of(&self, action: &Action) -> Option<usize> {
        let of_node = |kind: usize, node: &str| {
            let mut names = self.nodes.iter().map(|it| &it.name).chain(self.cluster.iter().map(|it| &it.name));
            kind * self.numbers_per_kind() + names.position(|name| name == node).map_or(0, |at| at + 1)
        };
        let command = match action {
            Action::CheckAgain => return Some(7),
            Action::More => return Some(8),
            Action::Leave => return Some(9),
            Action::Run(command) | Action::Blocked(command, _) => command,
        };
        Some(match command {
            _ if *command == drill() => 1,
            _ if *command == set_up_all() => 2,
            Command::Settle => 3,
            Command::Resume(_) | Command::TakeOver { rolls_back: false, .. } => 4,
            Command::Rollback { .. } | Command::TakeOver { .. } => 5,
            Command::Nodes => 6,
            Command::Activate { node, .. } => of_node(1, node),
            Command::Failover { from, to, unplanned, .. } => {
                of_node(if *unplanned { 3 } else { 2 }, to.as_deref().or(from.as_deref()).unwrap_or_default())
            }
            Command::Run { procedure: Procedure::Rejoin, node, .. } => of_node(4, node),
            Command::Run { procedure: Procedure::Clone, node, .. } => of_node(5, node),
            Command::Deactivate { node, .. } => of_node(6, node),
            Command::Setup { node, .. } => of_node(7, node),
            Command::Unlock(node) => of_node(8, node),
            Command::Follow(_) => of_node(9, ""),
            Command::Run { procedure, node, .. } => {
                of_node(FIXED_KINDS + self.procedures.iter().position(|known| known == procedure)?, node)
            }
            Command::Status | Command::Show(_) | Command::Report(_) | Command::Other(_) => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::advice::tests::situation;
    use crate::menu::{Action, Circumstances};
    use std::collections::BTreeMap;

    #[test]
    fn a_number_has_one_meaning_in_all_situations() {
        let mut known = Circumstances::default();
        (known.has_failover, known.has_drill) = (true, true);
        let mut meanings = BTreeMap::new();
        for text in ["AS", "SA last-b", "AN clone diverged", "NA debt", "PS", "?S", "NS no-start", "--", "AA", "A- run"]
        {
            let it = situation(text);
            let choices = it.offer(&known).choices;
            for (number, choice) in it.numbers_of(&choices).into_iter().zip(choices) {
                let meaning = match choice.action {
                    Action::Run(command) | Action::Blocked(command, _) => command.to_string(),
                    other => format!("{other:?}"),
                };
                assert_eq!(meanings.entry(number).or_insert(meaning.clone()), &meaning, "{number} in {text}");
            }
        }
        assert_eq!((&*meanings[&12], &*meanings[&9]), ("hawiz activate --on b", "Leave"));
    }
}
