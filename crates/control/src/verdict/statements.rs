//! Summarizes a situation in one sentence: the headline of `status`, and its `verdict` field.
//!
//! Invariant: no sentence reports an outage while the service answers.

use crate::Situation;
use crate::situation::Role;
use crate::verdict::SystemState;
use hawiz_core::plan::{DOWN, Reach, ServiceAnswer};
use hawiz_core::terms::Terms;

impl Situation {
    /// What several nodes have printed stands once.
    pub(crate) fn describe_alarms(&self) -> String {
        let mut all = Vec::from_iter(self.alarms.iter().map(|alarm| alarm.text.as_str()));
        all.dedup();
        all.join("; ")
    }

    /// `moment`: writes a time of UTC for the operator.
    pub fn headline(&self, moment: &dyn Fn(&str) -> String) -> String {
        let holders = self.holders();
        let unknown = match self.unknown().as_slice() {
            [others @ .., last] if !others.is_empty() => {
                format!("the states of {} and {last} are unknown", others.join(", "))
            }
            nodes => format!("the state of {} is unknown", nodes.concat()),
        };
        let active = holders.join(" and ");
        let down = self.down_since().map(|time| format!(" since {}", moment(time))).unwrap_or_default();
        let is_active = format!("is {}", Terms::new(self.has_probe).active());
        let serves = self.serves() == Some(Reach::Yes);
        let but = |what: &str| format!("{active} {is_active}, but {what}");
        let left_out = self.cluster.iter().filter(|node| self.has_roles && node.role.is_none());
        let left_out = Vec::from_iter(left_out.map(|node| node.name.as_str()));
        match (self.state().0, self.is_exclusive()) {
            _ if self.is_only_in_maintenance() => match self.in_maintenance()[..] {
                [node] => format!("{node} is out for maintenance"),
                ref nodes => format!("{} are out for maintenance", nodes.join(" and ")),
            },
            (SystemState::Ok, false) if !left_out.is_empty() => {
                format!("the cluster works without {}", left_out.join(" and "))
            }
            // A check may have warned instead, such as that of the fencing.
            (SystemState::Ok, false) if self.has_roles => "the cluster works".into(),
            (SystemState::Ok, false) => "all checks passed".into(),
            (SystemState::Ok, true) => match &self.standbys()[..] {
                [] => format!("{active} {is_active}"),
                [standby] => format!("{active} {is_active}, and {standby} is its standby"),
                all => format!("{active} {is_active}, with {} standbys", all.len()),
            },
            (SystemState::PendingCleanUp, _) => but("a clean-up is pending"),
            (SystemState::UnfinishedRun, _) => but("a run is not finished"),
            (SystemState::RunInProgress, _) if holders.is_empty() && !self.unknown().is_empty() => {
                format!("a run is in progress; {unknown}")
            }
            (SystemState::RunInProgress, _) if holders.is_empty() => {
                format!("a run is in progress; no node is active{down}")
            }
            (SystemState::RunInProgress, _) => format!("a run is in progress; {active} is active"),
            (SystemState::StandbyMissing, false) => "all checks passed, but a failover would be refused".into(),
            (SystemState::StandbyMissing, _) if !self.strays().is_empty() => {
                but(&format!("{} is not fully inactive", self.strays().join(", ")))
            }
            (SystemState::StandbyMissing, _) => but(&match self.bad_lag() {
                Some((node, lag)) if lag.exceeds_rpo => format!("{node} is behind"),
                Some((node, _)) => format!("{node} is not ready"),
                None => match &self.with_role(|role| matches!(role, Role::NoStandby { .. }))[..] {
                    [node] => format!("{node} is not a standby"),
                    _ => "a standby is missing".into(),
                },
            }),
            (SystemState::PeerUnknown, false) => "all checks passed, but some details could not be read".into(),
            (SystemState::PeerUnknown, _) if self.unknown().is_empty() => but("some details could not be read"),
            (SystemState::PeerUnknown, _) => but(&unknown),
            (SystemState::NoService, false) => "NO SERVICE".into(),
            (SystemState::NoService, true) => {
                format!("NO SERVICE according to its check, although {active} {is_active}")
            }
            (SystemState::ServiceUnknown, false) => "the service state is unknown".into(),
            (SystemState::ServiceUnknown, true) => {
                format!("{active} {is_active}; the service state is unknown")
            }
            (SystemState::CheckFailed, true) => but("a check has failed"),
            (SystemState::CheckFailed | SystemState::Unknown, false) if !self.silent().is_empty() => {
                format!("{} cannot be reached", self.silent().join(", "))
            }
            (SystemState::CheckFailed, false) => "a check failed".into(),
            (SystemState::Unknown, false) => "the state is unknown: a check could not run".into(),
            (SystemState::Unknown, true) => {
                let service = match self.serves() {
                    Some(Reach::No) => "NO SERVICE; ",
                    Some(Reach::Yes) => "the service answers; ",
                    _ => "",
                };
                if let Some(last) = self.last_active().filter(|last| self.has_probe && self.silent().contains(last)) {
                    return format!("{service}the last primary, {last}, cannot be reached");
                }
                format!("{service}cannot tell which node is active: {unknown}")
            }
            (SystemState::PartlyActive, _) if self.awaits_its_address() => but("does not have the virtual IP yet"),
            (SystemState::PartlyActive, _) if serves => {
                format!("the service answers, but {active} is active only in part")
            }
            (SystemState::PartlyActive, _) => format!("{DOWN}{down}: {active} is active only in part"),
            (SystemState::NoActiveNode, _) if serves => {
                "the service has answered, but no node was active when it was checked".into()
            }
            (SystemState::NoActiveNode, _) => format!("{DOWN}{down}"),
            (SystemState::SplitBrain, _) if self.has_conflict => {
                format!("CONFLICT with another system: {active} each run a part of this system")
            }
            (SystemState::SplitBrain, _) => {
                let lead = if self.is_in_first_setup() { "the first setup is not finished" } else { "SPLIT BRAIN" };
                format!("{lead}: {active} are {} active", if holders.len() == 2 { "both" } else { "all" })
            }
        }
    }

    /// Who has made which node active and when, by the system record. `None` if the nodes contradict it.
    pub fn recorded_activation(&self, moment: &dyn Fn(&str) -> String) -> Option<String> {
        let record = self.record.as_ref().filter(|record| !record.since.is_empty())?;
        let node = record.active.as_deref().filter(|node| self.holders().iter().all(|holder| holder == node))?;
        // A run's id has the time, the procedure and the node.
        let procedure = record.run.split('-').nth(2).unwrap_or_default();
        // The rest names the process.
        let user = record.by.split(',').next().unwrap_or_default();
        let by = [procedure, user].into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(", by ");
        let by = if by.is_empty() { by } else { format!(" ({by})") };
        Some(format!("Recorded: {node} was activated {}{by}", moment(&record.since)))
    }

    pub fn verdict(&self) -> String {
        let (state, has_run) = (self.state().0, self.work.run.is_some());
        let repair = "`hawiz resume` or `hawiz rollback`";
        match (&self.holders()[..], &self.unknown()[..]) {
            _ if matches!(state, SystemState::NoService | SystemState::ServiceUnknown) => {
                self.service.as_ref().map(ServiceAnswer::describe).unwrap_or_default()
            }
            _ if !self.is_exclusive() => match state {
                SystemState::Ok => "every check is true".into(),
                SystemState::CheckFailed => "a check is false".into(),
                SystemState::StandbyMissing => "a failover would be refused".into(),
                _ => "cannot tell".into(),
            },
            ([node], _) if self.partly_active().is_some() && has_run => {
                format!("{node} is active only in part: {repair}")
            }
            ([node], _) if self.partly_active().is_some() => {
                format!("{node} is active only in part: `hawiz activate --on {node}`")
            }
            ([node], []) => match self.work.clean_ups.len() {
                0 if state == SystemState::UnfinishedRun || has_run => {
                    format!("{node} is active, but a run is not finished: {repair}")
                }
                0 if state == SystemState::StandbyMissing => format!("{node} is active, but a standby is missing"),
                0 if state == SystemState::CheckFailed => format!("{node} is active, but {}", self.describe_alarms()),
                0 => format!("{node} is active"),
                1 => format!("{node} is active; a clean-up is pending: `hawiz settle`"),
                _ => format!("{node} is active; several clean-ups are pending: `hawiz settle`"),
            },
            ([], []) => "no node is active".into(),
            ([_, _, ..], _) if self.has_conflict => self.headline(&|time| time.into()),
            (holders @ [_, _, ..], _) => format!("SPLIT BRAIN: {} are active", holders.join(" and ")),
            ([node], unknown) => format!("{node} is active; cannot tell about {}", unknown.join(", ")),
            ([], unknown) => format!("cannot tell about {}", unknown.join(", ")),
        }
    }

    /// Since when the active node is active. `None` if the system record does not name it.
    pub fn active_since(&self) -> Option<&str> {
        let record = self.record.as_ref().filter(|record| record.active.is_some())?;
        (record.active.as_deref() == self.active_node()).then_some(&record.since)
    }

    /// Since when no node is active, as far as it is recorded: a run took the service from the active node, or deactivated it.
    pub fn down_since(&self) -> Option<&str> {
        let is_down = self.unknown().is_empty() && (self.holders().is_empty() || self.partly_active().is_some());
        let deactivated =
            self.record.as_ref().filter(|r| r.active.is_none() && !r.since.is_empty()).map(|r| r.since.as_str());
        let gave_up = self.work.run.as_ref().and_then(|run| run.gave_up_at.as_deref());
        gave_up.or(deactivated).filter(|_| self.is_exclusive() && is_down)
    }
}

#[cfg(test)]
mod tests {
    use crate::advice::tests::situation;

    #[test]
    fn a_silent_node_may_be_active_during_a_run() {
        let headline = situation("?S working").headline(&|time| time.into());
        assert_eq!(headline, "a run is in progress; the state of a is unknown");
    }

    #[test]
    fn two_new_servers_are_no_split_brain_until_one_was_activated() {
        let headline = |text| situation(text).headline(&|time| time.into());
        assert_eq!(headline("AA run of-setup new"), "the first setup is not finished: a and b are both active");
        assert_eq!(headline("AA run of-setup"), "SPLIT BRAIN: a and b are both active");
    }

    #[test]
    fn the_advice_says_what_settle_does() {
        let purposes = |text| Vec::from_iter(situation(text).advice().into_iter().map(|advice| advice.purpose));
        assert_eq!(purposes("AN debt"), ["To finish the clean-up, make b a standby"]);
        assert_eq!(purposes("A? debt"), ["Find the cause", "When b is back, deactivate it"]);
    }

    #[test]
    fn several_silent_nodes_are_named_in_the_plural() {
        let headline = situation("?? working").headline(&|time| time.into());
        assert_eq!(headline, "a run is in progress; the states of a and b are unknown");
    }
}
