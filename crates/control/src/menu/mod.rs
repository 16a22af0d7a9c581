//! Builds the wizard's menu for a situation: the advised commands with their costs, and any task that the operator must
//! do by hand.
//!
//! Invariant: the first choice is the recommended one, and the last one exits the wizard.
//! Invariant: a command that has failed is not recommended again until the operator has checked again, a repair has succeeded, or
//! the conditions of its failure have changed.

mod cost;
mod numbers;

use crate::Situation;
use crate::advice::{Advice, Rank, advice, drill, prepare_failover, set_up_all};
use crate::situation::Refusal;
use crate::situation::Role;
use crate::verdict::SystemState;
use hawiz_core::plan::Procedure;
use hawiz_core::suggestion::SuggestedCommand as Command;

#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    Run(Command),
    /// Its checks have refused it.
    Blocked(Command, Refusal),
    CheckAgain,
    /// Lists the procedures of the playbook.
    More,
    Leave,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Choice {
    pub label: String,
    /// Outage, data, and what cannot be undone.
    pub cost: String,
    pub action: Action,
}

/// What the files and the records add to a situation.
#[derive(Clone, Debug, Default)]
pub struct Circumstances {
    pub has_failover: bool,
    pub has_drill: bool,
    /// A drill or a failover has succeeded with these files.
    pub is_proven: bool,
    /// The operator has just written the site file, or made a step of the set-up.
    pub is_setting_up: bool,
    /// The survey has not waited for some checks. The next one does.
    pub lacks_slow_checks: bool,
    /// Since the operator has last chosen to check again.
    pub failed: Vec<Command>,
    pub succeeded: Vec<Command>,
    /// The operator has checked again after a call for a repair, so a start that had failed before may succeed now.
    pub has_repaired: bool,
    /// Those of the last situation.
    conditions: Conditions,
}

/// What a failure may have been caused by.
#[derive(Clone, Debug, Default)]
struct Conditions {
    active: Option<String>,
    /// Silent nodes, and nodes with an obstacle.
    faulty: Vec<String>,
}

/// The shipped procedure that copies files of the configuration to a standby.
pub const SYNC_FILES: &str = "sync-files";

/// More blocked choices would push the state off the screen.
const MAX_BLOCKED: usize = 2;

#[derive(Clone, Debug, PartialEq)]
pub struct Offer {
    /// The repair or decision that no command can take from the operator.
    pub for_person: Option<String>,
    pub choices: Vec<Choice>,
}

/// A command that is tried again makes a new run, which has another id.
fn is_among(command: &Command, all: &[Command]) -> bool {
    all.iter().any(|other| match (command, other) {
        (Command::Resume(_), Command::Resume(_)) | (Command::Rollback { .. }, Command::Rollback { .. }) => true,
        _ => command == other,
    })
}

impl Circumstances {
    pub(crate) fn has_run(&self, wanted: &Procedure) -> bool {
        self.succeeded.iter().any(|it| matches!(it, Command::Run { procedure, .. } if procedure == wanted))
    }

    /// Forgets the failures whose cause may be gone.
    pub fn take_note_of(&mut self, situation: &Situation) {
        self.is_setting_up |= situation.preparations.iter().chain(&situation.setup_order).any(|it| self.has_run(it));
        let hindered = situation.nodes.iter().filter(|node| node.has_obstacle).map(|node| node.name.as_str());
        let faulty = Vec::from_iter(situation.silent().into_iter().chain(hindered).map(String::from));
        let now = Conditions { active: situation.active_node().map(String::from), faulty };
        if self.conditions.faulty.iter().any(|node| !now.faulty.contains(node)) {
            (self.failed, self.succeeded) = Default::default();
        }
        if now.active.is_some() && now.active != self.conditions.active {
            let needs_active_node =
                |it: &Command| matches!(it, Command::Resume(_) | Command::Run { .. } | Command::Settle);
            self.failed.retain(|command| !needs_active_node(command));
            self.succeeded.retain(|command| !needs_active_node(command));
        }
        self.conditions = now;
    }
}

impl Situation {
    /// The service runs and all nodes answer, but something between them fails.
    fn may_lack_access(&self) -> bool {
        let state = self.state().0;
        let has_fault = matches!(state, SystemState::StandbyMissing | SystemState::PendingCleanUp);
        (has_fault || state == SystemState::Ok && self.has_findings)
            && self.is_replicated
            && self.has_procedure(Procedure::Setup)
    }

    /// The target of an unfinished failover, if it serves or may have been promoted. A rollback would lose what it has written.
    fn moved_to(&self) -> Option<&str> {
        let run = self.work.run.as_ref()?;
        let target = run.moves_to.as_deref()?;
        let is_standby = self.with_role(|role| *role == Role::Standby).contains(&target);
        // The boot guard of the source starts it only if the target has not taken over.
        let is_elsewhere = self.holders().iter().any(|holder| *holder != target);
        (self.active_node() == Some(target) || run.has_begun_promotion && !is_standby && !is_elsewhere)
            .then_some(target)
    }

    pub fn offer(&self, known: &Circumstances) -> Offer {
        if known.has_repaired && self.nodes.iter().any(|node| node.failed_start.is_some()) {
            let mut repaired = self.clone();
            repaired.nodes.iter_mut().for_each(|node| node.failed_start = None);
            return repaired.offer(known);
        }
        let has_failed = |advice: &Advice| is_among(&advice.command, &known.failed);
        let mut advice = self.possible_advice(known);
        // Nodes that an earlier release has set up can fail over.
        let was_set_up = self.last_active().is_some() || !self.needs_setup();
        let can_move = known.has_failover && !self.work.is_unfinished() && was_set_up && !self.has_no_standby();
        let is_served = self.state().0 < SystemState::Unknown && self.strays().is_empty();
        let planned = self.planned_failover().filter(|_| can_move && is_served);
        let mut blocked = Vec::from_iter(advice.extract_if(.., |advice| advice.refusal().is_some()));
        blocked.dedup_by(|one, other| one.rank == other.rank);
        // Which node is to keep the data does not depend on which one can be stopped.
        advice.sort_by_key(|advice| has_failed(advice) && !matches!(advice.command, Command::Deactivate { .. }));
        let moved_to = self.moved_to();
        let ends_service = |advice: &Advice| moved_to.is_some() && matches!(advice.command, Command::Rollback { .. });
        advice.sort_by_key(ends_service);
        let first = advice.first().filter(|first| !ends_service(first));
        let first = first.filter(|first| !has_failed(first) && !is_among(&first.command, &known.succeeded));
        let first = first.filter(|first| first.rank == Rank::Recommended && first.command != Command::Nodes);
        let is_stuck = first.is_none() && !self.is_healthy();
        let for_person = match first.map(|first| &first.command) {
            Some(Command::Deactivate { .. }) if self.holders().len() > 1 => {
                Some("decide which node keeps its data".into())
            }
            Some(Command::Unlock(_)) => Some("make sure that the run that holds the lock has ended".into()),
            None if moved_to.is_some() && self.holders().is_empty() && self.unknown().is_empty() => {
                moved_to.map(|node| format!("wait for the boot guard of {node} if it has booted, or repair its server"))
            }
            _ => (is_stuck && !known.lacks_slow_checks).then(|| self.repair(advice.first(), known)),
        };
        let mut choices = Vec::from_iter(is_stuck.then(check_again));
        for advice in advice.iter().filter(|advice| advice.command != Command::Status) {
            let mut choice = self.choice_of(advice);
            choice.label += if has_failed(advice) { " (failed before)" } else { "" };
            choices.push(choice);
        }
        choices.extend(blocked.iter().take(MAX_BLOCKED).map(|advice| self.choice_of(advice)));
        // A drill begins with the checks of a failover.
        let has_drill =
            known.has_drill && self.is_healthy() && planned.as_ref().is_none_or(|way| way.refusal().is_none());
        choices.extend(has_drill.then(|| self.choice("Test the failover", drill())));
        for way in planned.into_iter().flat_map(|way| self.with_remedies(way)) {
            if matches!(way.command, Command::Failover { .. }) {
                choices.push(self.choice_of(&way));
            } else if advice.iter().chain(&blocked).all(|known| known.command != way.command) {
                choices.push(self.choice_of(&Advice { purpose: "Required before a failover".into(), ..way }));
            }
        }
        if can_move && is_served && !self.is_exclusive() && !self.has_roles {
            choices.push(self.choice("Move the service", Command::failover(None, None, false)));
        }
        if self.may_lack_access() && !choices.iter().any(|choice| choice.action == Action::Run(set_up_all())) {
            choices.push(self.choice("If a password, SSH key or access rule has changed", set_up_all()));
        }
        if self.is_healthy() && self.has_procedure(SYNC_FILES.into()) && !self.may_lack_access() {
            choices.push(self.choice("If the configuration has changed", set_up_all()));
        }
        choices.extend((!is_stuck && (!self.is_healthy() || known.lacks_slow_checks)).then(check_again));
        choices.push(Choice { label: "Other procedures".into(), cost: String::new(), action: Action::More });
        let leave = Choice { label: "Leave".into(), cost: String::new(), action: Action::Leave };
        let is_drill_due = has_drill && !known.is_proven && !self.has_findings && !is_among(&drill(), &known.failed);
        choices.insert(if self.is_healthy() && !is_drill_due { 0 } else { choices.len() }, leave);
        Offer { for_person, choices }
    }

    /// The commands that the wizard would offer, for their prechecks.
    pub fn commands_of_offer(&self, known: &Circumstances) -> Vec<Command> {
        let mut known = known.clone();
        known.take_note_of(self);
        let command = |choice: Choice| if let Action::Run(command) = choice.action { Some(command) } else { None };
        self.offer(&known).choices.into_iter().filter_map(command).collect()
    }

    /// The advice, without what must wait for a node.
    fn possible_advice(&self, known: &Circumstances) -> Vec<Advice> {
        let is_silent = |name: &String| self.nodes.iter().any(|node| node.name == *name && node.is_silent);
        let mut all = self.candidates();
        // A `rejoin` may fail for a reason that its checks do not see.
        for node in self.with_role(|role| matches!(role, Role::NoStandby { .. })) {
            let is_owed = self.work.clean_ups.iter().any(|clean_up| clean_up.node == node);
            let rejoin = if is_owed { Command::Settle } else { self.command(Procedure::Rejoin, node) };
            let is_due = all.iter().any(|advice| advice.command == rejoin && advice.rank == Rank::Recommended);
            // A new copy makes the rollback of that run needless.
            let at = if self.work.locks.is_empty() && self.active_node().is_some() { 0 } else { all.len() };
            let is_stuck = self.work.run.as_ref().is_some_and(|run| {
                let resume = Command::resume(&run.id);
                let is_refused = self.outlooks.get(&resume).is_some_and(|outlook| outlook.refusal.is_some());
                run.makes_standby.as_deref() == Some(node) && (is_refused || is_among(&resume, &known.failed))
            });
            all.splice(at..at, self.new_copy(node).filter(|_| is_due && (is_stuck || known.failed.contains(&rejoin))));
        }
        all.retain(|it| {
            it.command != Command::Settle || !self.work.clean_ups.iter().all(|clean_up| is_silent(&clean_up.node))
        });
        // A command that can restore the redundancy is better than one that explains.
        all.sort_by_key(|advice| advice.command == Command::Nodes);
        // A first set-up that cannot go on is repeated. Its undos may need a server that the boot guard keeps down.
        let is_first = self.record.as_ref().is_none_or(|record| record.since.is_empty()) && self.is_replicated;
        if is_first
            && self.work.run.as_ref().is_some_and(|run| run.is_setup)
            && self.work.locks.is_empty()
            && let Some(at) = all.iter().position(|advice| matches!(advice.command, Command::Rollback { .. }))
        {
            all.insert(at, advice("Start the setup again", set_up_all()));
        }
        if all.iter().all(|it| it.rank != Rank::Recommended || it.command == Command::Nodes)
            && let Some(step) = self.next_step_of_new_site(known)
        {
            all.retain(|it| it.command != step.command);
            all.insert(0, step);
        }
        if self.needs_setup() {
            all.retain(|advice| !matches!(advice.command, Command::Setup { .. }) && advice.command != set_up_all());
            // The set-up of a node is refused while its own installation runs beside the active node.
            let stops_stray = |advice: &&Advice| {
                let is_stray =
                    matches!(&advice.command, Command::Deactivate { node, .. } if self.strays().contains(&&**node));
                is_stray && advice.rank == Rank::Recommended && self.last_active().is_some()
            };
            all.insert(all.iter().take_while(stops_stray).count(), prepare_failover());
        }
        all
    }

    /// Nodes that are all silent may not exist yet.
    fn next_step_of_new_site(&self, known: &Circumstances) -> Option<Advice> {
        if !known.is_setting_up {
            return None;
        }
        let step = if self.cluster.iter().all(|node| node.is_silent) {
            let procedure = self.preparations.iter().find(|procedure| !known.has_run(procedure))?;
            self.step_of_setup(procedure, self.command(procedure.clone(), ""))
        } else {
            let is_open = |step: &Advice| !known.succeeded.contains(&step.command);
            self.steps_of_setup().into_iter().find(is_open).filter(|step| step.refusal().is_none())?
        };
        Some(Advice { rank: Rank::Recommended, ..step })
    }

    fn repair(&self, advice: Option<&Advice>, known: &Circumstances) -> String {
        let (silent, has_failed_storage) = (self.silent(), self.nodes.iter().any(|node| node.has_failed_storage));
        let is_last_failed = !known.failed.is_empty();
        match advice {
            _ if !self.alarms.is_empty() && !has_failed_storage => format!("correct this: {}", self.describe_alarms()),
            Some(Advice { command: Command::Status, purpose, .. }) => purpose[..1].to_lowercase() + &purpose[1..],
            _ if !silent.is_empty()
                && advice.is_none_or(|it| it.command == Command::Nodes || it.rank != Rank::Recommended) =>
            {
                format!("bring {} back (power, network, SSH), or correct the site file", silent.join(" and "))
            }
            _ if is_last_failed => "correct what made the last command fail; `hawiz show` has its output".into(),
            _ => "correct the cause that is shown above".into(),
        }
    }

    pub fn choice_of(&self, advice: &Advice) -> Choice {
        let choice = self.choice(&advice.purpose, advice.command.clone());
        match (&advice.rank, self.outlooks.get(&advice.command).and_then(|outlook| outlook.loss.as_ref())) {
            (Rank::Blocked(refusal), _) => Choice {
                label: choice.label + " (blocked)",
                cost: refusal.why.clone(),
                action: Action::Blocked(advice.command.clone(), refusal.clone()),
            },
            (Rank::Possible, Some(loss)) => Choice { cost: format!("Loss: {}.", loss.text), ..choice },
            _ => choice,
        }
    }

    /// A command with what it is for.
    pub fn choice(&self, purpose: &str, command: Command) -> Choice {
        let (does, cost) = self.effect_and_cost(&command);
        let label = does.map_or(purpose.into(), |does| format!("{purpose}: {does}"));
        Choice { label, cost, action: Action::Run(command) }
    }
}

fn check_again() -> Choice {
    Choice { label: "Check again".into(), cost: String::new(), action: Action::CheckAgain }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::advice::tests::situation;

    fn words(offer: &Offer) -> String {
        let word = |choice: &Choice| match &choice.action {
            Action::Run(command) => command.arguments().join(" "),
            Action::Blocked(..) => "Blocked".into(),
            other => format!("{other:?}"),
        };
        Vec::from_iter(offer.choices.iter().filter(|choice| choice.action != Action::More).map(word)).join("; ")
    }

    #[test]
    fn the_recommended_choice_comes_first_and_a_repair_is_named() {
        let known = Circumstances { has_failover: true, has_drill: true, ..Default::default() };
        for (text, choices, for_person) in [
            ("AS", "drill; failover --from a; Leave", ""),
            ("AS new setup", "setup all; CheckAgain; Leave", ""),
            (
                "PN begun setup",
                "setup all; activate --on a; failover --from a; run rejoin --on b; CheckAgain; Leave",
                "",
            ),
            ("AR other-setup setup", "deactivate --on b; setup all; CheckAgain; Leave", ""),
            ("A? new setup", "CheckAgain; nodes; Leave", "bring b back"),
            ("A? debt", "CheckAgain; nodes; Leave", "bring b back"),
            (
                "A? run a-to-b undoing stuck-on-b",
                "CheckAgain; activate --on a --attest b; nodes; Blocked; Leave",
                "bring b back",
            ),
            ("AN debt", "settle; CheckAgain; Leave", ""),
            ("AN setup", "run rejoin --on b; setup all; CheckAgain; Leave", ""),
            ("AS finding setup", "Leave; drill; failover --from a; setup all", ""),
            ("AS down full", "CheckAgain; activate --on a; failover --from a; Leave", "/srv on a is full"),
            (
                "AS down whole",
                "CheckAgain; failover --from a; Leave",
                "correct what makes the check of the service fail on a",
            ),
            ("??", "CheckAgain; nodes; Leave", "bring a and b back"),
            ("?S", "failover --from a --unplanned; nodes; CheckAgain; Leave", ""),
            ("AS full", "CheckAgain; failover --from a; Leave", "/srv on a is full"),
            ("A- locked", "unlock b --reason TEXT; CheckAgain; Leave", "has ended"),
            ("?N booting", "CheckAgain; unlock a --reason TEXT; nodes; Leave", "wait for the boot guard of a"),
            ("AA", "deactivate --on b; deactivate --on a; CheckAgain; Leave", "which node keeps its data"),
        ] {
            let offer = situation(text).offer(&known);
            assert_eq!(words(&offer), choices, "{text}");
            let said = offer.for_person.unwrap_or_default();
            assert!(said.contains(for_person) && said.is_empty() == for_person.is_empty(), "{text}: {said}");
            let runs = offer.choices.iter().filter(|choice| matches!(choice.action, Action::Run(_)));
            runs.for_each(|choice| assert!((1..=150).contains(&choice.cost.len()), "{choice:?}"));
        }
        let proven = Circumstances { is_proven: true, ..known };
        assert_eq!(words(&situation("AS").offer(&proven)), "Leave; drill; failover --from a");
    }

    #[test]
    fn the_activation_of_another_node_names_the_loss() {
        for (node, loses) in [("a", false), ("b", true)] {
            let cost = situation("NN").choice("Start", Command::activate(node)).cost;
            assert_eq!(cost.contains("has not received is lost"), loses, "{cost}");
        }
    }

    #[test]
    fn the_choice_to_settle_says_what_settle_does() {
        for (text, does) in [
            ("A- debt", "deactivate b"),
            ("AN debt", "make b a standby"),
            ("AS debt", "record that b is a standby"),
            ("SA debt last-b", "keep b"),
            // The record says that `a` took over, so `settle` refuses.
            ("SA debt", "see what it needs"),
        ] {
            let situation = situation(text);
            let settle = situation.restore_redundancy().into_iter().find(|it| it.command == Command::Settle);
            assert_eq!(situation.choice_of(&settle.expect(text)).label, format!("To finish the clean-up, {does}"));
        }
    }

    #[test]
    fn a_failure_leads_to_the_next_way_but_never_to_other_data() {
        let first = |text: &str, failed: &[Command], succeeded: &[Command]| {
            let known = Circumstances { failed: failed.into(), succeeded: succeeded.into(), ..Default::default() };
            words(&situation(text).offer(&known)).split(';').next().map(String::from).unwrap()
        };
        let rejoin = [Command::run(Procedure::Rejoin, "b", None)];
        assert_eq!(first("PS", &[Command::activate("a")], &[]), "failover --from a");
        assert_eq!(first("P- run", &[Command::resume("earlier")], &[]), "rollback R");
        assert_eq!(first("P- run", &[Command::activate("a"), Command::resume("")], &[]), "rollback R");
        assert_eq!(first("A- run to-a", &[Command::resume("")], &[]), "CheckAgain");
        assert_eq!(first("NN run to-a promoted", &[Command::resume("")], &[]), "CheckAgain");
        assert_eq!(first("NP run to-a promoted", &[Command::resume("")], &[]), "rollback R");
        assert_eq!(first("SN run to-a promoted", &[Command::resume("")], &[]), "rollback R");
        let mut known = Circumstances { failed: vec![Command::resume("")], ..Default::default() };
        known.take_note_of(&situation("A- run to-a"));
        assert_eq!(first("A- run to-a", &known.failed, &[]), "resume R");
        assert_eq!(first("NP begun run of-setup", &[Command::resume("")], &[]), "setup all");
        assert_eq!(first("AA new run of-setup", &[], &[]), "resume R");
        assert_eq!(first("AA run of-setup", &[], &[]), "deactivate --on b");
        assert_eq!(first("AN clone", &rejoin, &[]), "run clone --on b");
        assert_eq!(first("AN clone", &[], &rejoin), "CheckAgain");
        // The rejoin has failed because the primary died.
        known.failed = rejoin.to_vec();
        ["?N", "AN"].iter().for_each(|text| known.take_note_of(&situation(text)));
        assert_eq!(first("AN clone", &known.failed, &[]), "run rejoin --on b");
        assert_eq!(first("AN", &rejoin, &[]), "CheckAgain");
        let known = Circumstances { failed: vec![Command::activate("a")], ..Default::default() };
        assert_eq!(words(&situation("NN").offer(&known)), "CheckAgain; activate --on b; activate --on a; Leave");
        assert_eq!(first("AA", &[Command::deactivate("b", None)], &[]), "CheckAgain");
    }
}
