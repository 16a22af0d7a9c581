//! The catalogue operation of a command, and what follows from its declared effect for a run.

use crate::catalog::{Action, Check, Effect, Subject, Verb};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The name of an operation, such as `service-start`; `sh` for a script of the playbook.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Operation(String);

/// Changes of these affect only others of the same subject. Adding an address, for example, does not change a file that names it.
const SEPARATE: [Subject; 5] =
    [Subject::Address, Subject::Hosts, Subject::Hostname, Subject::Nameserver, Subject::Listen];

impl Operation {
    /// `None` for a script or a manual step.
    pub fn effect(&self) -> Option<Effect> {
        Action::effect_of(&self.0).or_else(|| Check::effect_of(&self.0))
    }
    pub fn concerns(&self, subjects: &[Subject]) -> bool {
        self.effect().is_some_and(|effect| subjects.contains(&effect.subject))
    }
    fn does(&self, verb: Verb, subjects: &[Subject]) -> bool {
        self.concerns(subjects) && self.effect().is_some_and(|effect| effect.verb == verb)
    }

    /// A script of the playbook. hawiz does not know what it does.
    pub fn is_script(&self) -> bool {
        self.0 == "sh"
    }
    /// Makes a server read its configuration file, which an earlier step may write.
    pub fn loads_configuration(&self) -> bool {
        self.0 == "haproxy-load"
    }
    /// Cuts the power of a node. It can be repeated without harm.
    pub fn is_fence(&self) -> bool {
        self.concerns(&[Subject::Power])
    }
    pub fn starts_service(&self) -> bool {
        self.does(Verb::Gives, &[Subject::Unit])
    }
    pub fn restarts_service(&self) -> bool {
        self.does(Verb::Renews, &[Subject::Unit])
    }
    pub fn reboots(&self) -> bool {
        self.does(Verb::Renews, &[Subject::Boot])
    }
    /// Waits for a state that need not last, so the end of a run has nothing to verify.
    pub fn only_waits(&self) -> bool {
        self.does(Verb::Awaits, &[Subject::Backend])
    }
    /// Writes a record that only hawiz and its boot guard read.
    pub fn is_bookkeeping(&self) -> bool {
        self.does(Verb::Gives, &[Subject::Owner])
    }
    pub fn is_copy(&self) -> bool {
        self.does(Verb::Sends, &[Subject::File])
    }
    /// Brings data from one node to another, which no undo takes back.
    pub fn is_transfer(&self) -> bool {
        self.effect().is_some_and(|effect| effect.verb == Verb::Sends)
    }
    pub fn takes_folders(&self) -> bool {
        self.does(Verb::Gives, &[Subject::Folders])
    }
    /// Gives a node something that its service needs, but starts no program that could write.
    pub fn only_equips(&self) -> bool {
        self.does(Verb::Gives, &[Subject::Address, Subject::Mount, Subject::Owner, Subject::Folders, Subject::Drbd])
    }

    pub fn promotes_drbd(&self) -> bool {
        self.does(Verb::Gives, &[Subject::Drbd])
    }
    /// Gives a node something that only one node may have. A step can override it with `exclusive`.
    pub fn is_exclusive_by_default(&self) -> bool {
        self.only_equips() || self.does(Verb::Gives, &[Subject::Resource])
    }
    /// Stops or removes something, so that checks that need it fail.
    pub fn takes_away(&self) -> bool {
        self.releases_resource() || self.does(Verb::Ends, &[Subject::Unit])
    }
    /// Takes something from a node that only one node may have. Its undo makes the node active again.
    pub fn releases_resource(&self) -> bool {
        self.does(Verb::Ends, &[Subject::Address, Subject::Mount, Subject::Resource, Subject::Drbd])
    }
    /// Its check prints everything that the undo must restore, one item a line. File operations are
    /// excluded: the file may have been edited since, and their undo checks that itself.
    pub fn prints_full_state(&self) -> bool {
        self.concerns(&[Subject::Address, Subject::Mount, Subject::Link])
    }
    /// Checks whether a unit runs.
    pub fn checks_unit(&self) -> bool {
        self.does(Verb::Asks, &[Subject::Unit]) || self.does(Verb::Denies, &[Subject::Unit])
    }
    pub fn checks_mount(&self) -> bool {
        self.does(Verb::Asks, &[Subject::Mount])
    }
    /// Keeps a unit from starting at boot beside the active node.
    pub fn guards_boot(&self) -> bool {
        self.does(Verb::Sets, &[Subject::BootGuard]) || self.does(Verb::Ends, &[Subject::UnitAtBoot])
    }
    /// Checks where an address is.
    pub fn checks_address(&self) -> bool {
        self.does(Verb::Asks, &[Subject::Address, Subject::FreeAddress])
    }
    /// What it needs that the sandbox of a drill does not have.
    pub fn lacks_in_sandbox(&self) -> Option<&'static str> {
        use Subject::*;
        match self.effect()?.subject {
            Mount | Drbd | Folders | Copier => Some("the node's disks"),
            FreeAddress | File | Power | Name | Backend | Proxy | Pause => Some("the network"),
            _ => None,
        }
    }
    /// Checks that something is installed.
    pub fn checks_installation(&self) -> bool {
        self.concerns(&[Subject::Installation])
    }
    /// Decides what a node starts at boot.
    pub fn concerns_boot(&self) -> bool {
        self.concerns(&[Subject::UnitAtBoot, Subject::BootGuard])
    }
    /// Whether a later operation reverses this one, if both concern the same object.
    pub fn is_reversed_by(&self, later: &Operation) -> bool {
        use Verb::*;
        self.effect().zip(later.effect()).is_some_and(|(own, later)| {
            own.subject == later.subject
                && matches!(
                    (own.verb, later.verb),
                    (Gives | Renews, Ends) | (Ends, Gives | Renews) | (Replaces, Replaces)
                )
                // A server that is back in service gets sessions again.
                || [own.subject, later.subject] == [Subject::Backend; 2] && own.verb != Gives && later.verb == Gives
        })
    }
    /// Whether a reboot ends its effect as a rule: a unit that was stopped starts again, if it is enabled.
    pub(super) fn ends_with_boot(&self) -> bool {
        self.does(Verb::Ends, &[Subject::Unit])
    }
    /// systemd also stops the units that require a unit, and starts those that it requires.
    pub(super) fn may_reverse_by_dependency(&self, other: &Operation) -> bool {
        self.concerns(&[Subject::Unit]) && other.is_reversed_by(self)
    }
    /// Whether it may hide or overwrite what another operation has made at the same path, or below it.
    pub(super) fn may_replace_files_of(&self, other: &Operation) -> bool {
        use Subject::*;
        self.concerns(&[Mount, Link, File, Folders]) && other.concerns(&[Mount, Link, Line, File, Folders, Listen])
    }
    /// Changes what other nodes see too.
    pub(super) fn reaches_other_nodes(&self) -> bool {
        use Subject::*;
        self.is_transfer() || self.concerns(&[Name, Resource, Backend, Proxy, Pause])
    }
    /// Whether it may remove an obstacle for another operation on the same object.
    pub(super) fn can_prepare(&self, later: &Operation) -> bool {
        self.effect().is_none_or(|own| !SEPARATE.contains(&own.subject) || later.concerns(&[own.subject]))
    }
    /// Whether it may provide what another operation lacks, without naming it.
    pub(super) fn can_provide(&self, later: &Operation) -> bool {
        // A service provides what it serves, but no other unit.
        let units = [Subject::Unit, Subject::UnitAtBoot];
        !(self.concerns(&units) && later.concerns(&units)
            || self.concerns(&[Subject::Owner, Subject::Backend, Subject::Power])
            || self.concerns(&SEPARATE))
    }
}

impl From<&str> for Operation {
    fn from(name: &str) -> Self {
        Operation(name.into())
    }
}

impl From<String> for Operation {
    fn from(name: String) -> Self {
        Operation(name)
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
