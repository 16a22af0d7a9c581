//! What the checks of a command have said, before anybody has run it.

use hawiz_core::data::Finding;
use hawiz_core::suggestion::SuggestedCommand as Command;

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Refusal {
    pub why: String,
    /// What the false check has printed.
    pub cause: Option<String>,
    /// Without one, a person must remove the cause.
    pub remedy: Option<Command>,
    /// The id with which `--override` accepts it.
    pub override_id: Option<String>,
}

impl Refusal {
    /// The command lacks its program, so that nobody pastes it. `shown`: the causes that the screen has already.
    pub fn describe(&self, command: &Command, shown: &[String]) -> String {
        let is_shown = self.cause.as_ref().is_some_and(|cause| shown.contains(cause));
        format!(
            "`{}` is blocked: {}",
            command.arguments().join(" "),
            if is_shown { "the cause is above" } else { &self.why }
        )
    }
}

impl From<String> for Refusal {
    fn from(why: String) -> Refusal {
        Refusal { why, ..Refusal::default() }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Outlook {
    pub refusal: Option<Refusal>,
    /// What the run would state about the writes of the node that was active last.
    pub loss: Option<Finding>,
    /// Why the command may be refused later, although its checks pass now.
    pub doubt: Option<String>,
    pub changes_nothing: bool,
    /// It lacks an input, so none of its checks was asked.
    pub is_unchecked: bool,
}

impl Outlook {
    pub(crate) fn refused(refusal: impl Into<Refusal>) -> Outlook {
        Outlook { refusal: Some(refusal.into()), ..Outlook::default() }
    }
}
