//! Finds out which steps concern the same unit, path or address.
//!
//! The effect of a step must last unless a later step reverses it. A change that would be refused
//! now may become possible by an earlier one. The plan declares the objects of each catalogue
//! operation. For other steps they are a guess of [`super::undeclared`].

use super::{Location, ObjectKind, Operation, Plan, Procedure, Step, StepKind, Undo, undeclared};
use crate::catalog::Subject;
use std::collections::BTreeSet;
use std::net::IpAddr;

/// The catalogue operation of a step. A manual step has none.
pub(super) fn operation(step: &Step) -> Operation {
    match &step.what {
        StepKind::Change(change) => change.kind.clone(),
        _ => Operation::default(),
    }
}

/// Normalises a name: `db.service` and `db`, `10.0.0.7/8` and `10.0.0.7`.
pub(super) fn plain(word: &str) -> &str {
    let word = word.trim_end_matches(['/', '.', ':']);
    match word.split_once('/') {
        Some((address, _)) if address.parse::<IpAddr>().is_ok() => address,
        _ => word.strip_suffix(".service").unwrap_or(word),
    }
}

/// A unit file also has the name of its unit.
pub(super) fn with_unit(name: &str) -> impl Iterator<Item = String> {
    let file = name.rsplit_once('/').map(|(_, file)| plain(file)).filter(|_| name.contains("systemd"));
    [name].into_iter().chain(file).map(String::from)
}

impl Plan {
    /// The names of a step's objects.
    pub(crate) fn names(&self, step: &Step) -> BTreeSet<String> {
        match self.objects.get(&step.instance) {
            Some(declared) => declared.iter().flat_map(|name| with_unit(plain(name))).collect(),
            None if operation(step).is_fence() => BTreeSet::new(),
            None => undeclared::names(self, step),
        }
    }

    /// Whether an earlier step may remove the obstacle for this one: it names the same object, or a
    /// folder above or below it.
    pub fn prepares(&self, earlier: &Step, step: &Step) -> bool {
        if !operation(earlier).can_prepare(&operation(step)) {
            return false;
        }
        // Only its agent knows what a resource provides, such as the device of the next one.
        if [earlier, step].iter().all(|step| operation(step).concerns(&[Subject::Resource])) {
            return true;
        }
        let (before, names) = (self.names(earlier), self.names(step));
        let is_below =
            |a: &str, b: &str| a.starts_with('/') && b.strip_prefix(a).is_some_and(|rest| rest.starts_with('/'));
        names.iter().any(|n| before.contains(n) || before.iter().any(|b| is_below(b, n) || is_below(n, b)))
    }

    /// Whether a check is about a unit that a change names.
    pub fn checks_unit_of(&self, check: &Step, change: &Step) -> bool {
        matches!(&check.what, StepKind::Check(it) if it.looks.iter().all(|(_, look)| look.kind.checks_unit()))
            && !self.names(check).is_disjoint(&self.names(change))
    }

    /// Whether two changes clearly work on the same object.
    pub fn share_object(&self, one: &Step, other: &Step) -> bool {
        let objects = |step: &Step| match &step.what {
            StepKind::Change(change) if change.kind.is_script() => undeclared::clear_names(change),
            StepKind::Change(_) => self.names(step),
            _ => BTreeSet::new(),
        };
        !objects(one).is_disjoint(&objects(other))
    }

    /// Whether a change stops or restarts a part of the service: it belongs to `deactivate`, or names something that the system owns.
    pub fn interrupts_service(&self, step: &Step) -> bool {
        let owns = Vec::from_iter(self.identity.iter().flat_map(|identity| &identity.owns));
        // The units of a system whose checks are scripts are not known.
        let is_own = || {
            let names = self.names(step);
            owns.iter().all(|owned| owned.kind != ObjectKind::Unit)
                || owns.iter().any(|owned| names.contains(plain(&owned.name)))
        };
        step.id.split('/').any(|part| part == Procedure::Deactivate.as_str())
            || step.reboots()
            || (operation(step).takes_away() || operation(step).restarts_service()) && is_own()
    }

    /// Whether it makes a node active or inactive. In other procedures, such as `setup`, the settings are what the operator has
    /// asked for.
    pub fn moves_service(&self) -> bool {
        self.procedure.activates() || self.procedure == Procedure::Deactivate
    }

    /// Whether a change of such a plan only writes a record of hawiz: that of the active node, or a shipped script with an empty `short`.
    pub fn is_minor(&self, step: &Step) -> bool {
        let is_of_owner = matches!(&step.what, StepKind::Change(change) if change.kind.concerns(&[Subject::Owner]));
        self.shares_next_question(step) && (is_of_owner || self.is_shipped())
    }

    /// Whether it is too small for a question of its own. In the site's own playbook, an empty `short` says so too.
    pub fn shares_next_question(&self, step: &Step) -> bool {
        let StepKind::Change(change) = &step.what else { return false };
        let is_unnamed = || self.short_forms.get(&step.instance).is_some_and(|short| short.render().is_empty());
        self.moves_service()
            && !change.tty
            && !matches!(change.undo, Undo::NoReturn(_) | Undo::Manual(_))
            && (change.kind.concerns(&[Subject::Owner])
                || !step.exclusive && change.kind.effect().is_none() && is_unnamed())
    }

    /// Whether a change that is done now is still done after an earlier one. Only the declared effects of two operations prove that:
    /// hawiz knows neither what a script changes, nor what its `done` asks. A manual step is always asked at its turn.
    pub fn stays_done(&self, step: &Step, earlier: &Step) -> bool {
        if !matches!(step.what, StepKind::Change(_)) {
            return true;
        }
        let (own, other) = (operation(step), operation(earlier));
        if own.effect().is_none() || other.effect().is_none() || other.reboots() || own.reboots() {
            return false;
        }
        let is_elsewhere = matches!((&step.place, &earlier.place), (Location::Node(a), Location::Node(b)) if a != b);
        let may_conflict = self.reverses(step, earlier)
            || self.reverses(earlier, step)
            || own.loads_configuration()
            || other.may_reverse_by_dependency(&own)
            || other.may_replace_files_of(&own) && self.prepares(earlier, step);
        is_elsewhere && !other.reaches_other_nodes() || !may_conflict
    }

    /// Whether a later step reverses an earlier one on the same node: it names it in `reverses`, runs its undo command, has
    /// the opposite check, or has the opposite effect.
    pub fn reverses(&self, later: &Step, earlier: &Step) -> bool {
        let undo = earlier.undo();
        later.reverses.contains(&earlier.id)
            || matches!((&later.what, undo), (StepKind::Change(later), Some(Undo::Run(undo))) if later.run == *undo)
            || earlier.done().zip(later.done()).is_some_and(|(one, other)| one.is_opposite_of(other))
            || operation(earlier).is_reversed_by(&operation(later)) && self.have_same_object(later, earlier)
            || later.reboots() && operation(earlier).ends_with_boot()
    }

    /// Servers of a load balancer share its socket, so their backend and their name must be the same.
    fn have_same_object(&self, later: &Step, earlier: &Step) -> bool {
        match self.objects.get(&later.instance).zip(self.objects.get(&earlier.instance)) {
            Some((later_names, earlier_names)) if operation(later).concerns(&[Subject::Backend]) => {
                later_names.iter().skip(1).all(|name| earlier_names.contains(name))
            }
            _ => !self.names(later).is_disjoint(&self.names(earlier)),
        }
    }
}

/// Whether an earlier change may provide what this one lacks without naming it, such as a unit file
/// on a disk that is mounted first.
pub fn brings(earlier: &Step, step: &Step) -> bool {
    earlier.is_change() && operation(earlier).can_provide(&operation(step))
}
