//! The system record of an exclusive system: its active node, the run that activated it, and the
//! pending clean-ups.
//!
//! The operator of the next day, on another control host, must learn that the old node was never
//! deactivated. So every node that can be reached keeps this record in its state directory.
//!
//! Invariant: of several records, the one with the highest epoch counts.
//! Invariant: a pending clean-up stays until it is settled or closed with a reason.
//! Invariant: the record informs and warns, but proves nothing. Only a check proves whether a node
//! is active.
//!
//! Answers of fence devices are collected from all records, whatever their epoch, because the node
//! in question can no longer be asked.

use crate::data::Position;
use crate::plan::{Owned, Procedure};
use crate::shell::{ShellCommand, Stdin, StdinPart};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The kind of a pending clean-up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "is", content = "step")]
pub enum CleanUpKind {
    /// The node lost the system without being deactivated. Services may still be enabled there, and
    /// data mounted.
    Deactivation,
    /// The instance of a step that was skipped although it was required, that failed and was
    /// ignored, whose outcome is unknown, or that is temporary and still in place.
    Step(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingCleanUp {
    pub node: String,
    #[serde(flatten)]
    pub owes: CleanUpKind,
    /// The run that caused the pending clean-up.
    pub run: String,
    pub why: String,
    /// The step is a temporary change that is still in place.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_temporary: bool,
}

impl PendingCleanUp {
    /// Describes the pending clean-up in one line.
    pub fn describe(&self) -> String {
        match &self.owes {
            CleanUpKind::Deactivation => {
                format!("hawiz did not stop the service on {}, because {} (run {})", self.node, self.why, self.run)
            }
            CleanUpKind::Step(_) => format!("on {}: {} (run {})", self.node, self.why, self.run),
        }
    }

    pub fn is_deactivation_of(&self, node: &str) -> bool {
        self.node == node && self.owes == CleanUpKind::Deactivation
    }
}

/// The procedure by which `settle` deactivates a node that has returned. A standby is useful again.
pub fn procedure_on_return(is_replicated: bool) -> Procedure {
    if is_replicated { Procedure::Rejoin } else { Procedure::Deactivate }
}

/// What `settle` will do about a node that is away, once it is back.
pub fn clean_up_on_return(clean_ups: &[PendingCleanUp], node: &str, is_replicated: bool) -> &'static str {
    match clean_ups.iter().any(|it| it.is_deactivation_of(node)).then(|| procedure_on_return(is_replicated)) {
        Some(Procedure::Rejoin) => "make it a standby",
        Some(_) => "deactivate it",
        None => "finish the clean-up",
    }
}

/// A pending clean-up that an operator closed without settling it, with time and reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closed {
    pub node: String,
    /// Describes the pending clean-up.
    pub what: String,
    pub by: String,
    /// UTC, RFC 3339.
    pub at: String,
    pub reason: String,
}

/// The answer of a fence device while its node was running.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tested {
    pub node: String,
    /// See [`settings`].
    pub settings: String,
    /// UTC, RFC 3339.
    pub at: String,
    /// The device said *on*, which was correct.
    pub on: bool,
}

/// The node that was active until `deactivate` ended the service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerNode {
    pub node: String,
    /// The nodes that passed the checks of `standby` just before.
    pub standbys: Vec<String>,
    /// Where its writes ended. `None` unless hawiz has stopped it as a primary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<Position>,
}

/// The number of closed pending clean-ups that are kept.
const CLOSED: usize = 20;
/// The name under which a control host stores the answers of fence devices. The name of a system
/// has no dot.
pub const DEVICES: &str = "fence.devices";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SystemRecord {
    /// The name of its file.
    pub system: String,
    /// Whose it is: see [`crate::plan::Identity`]. Records of hawiz 0.2.0 do not say that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub marks: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub owns: BTreeSet<Owned>,
    /// The number of the last write; 0: never written.
    pub epoch: u64,
    /// The active node; `None`: no node.
    pub active: Option<String>,
    /// Only while no node is active, and only if each node has data of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<FormerNode>,
    /// The time of that entry: UTC, RFC 3339.
    pub since: String,
    /// The run that wrote it, and its actor.
    pub run: String,
    pub by: String,
    #[serde(rename = "debts")]
    pub clean_ups: Vec<PendingCleanUp>,
    /// The run that has begun to move the service and has not finished.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub closed: Vec<Closed>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<Tested>,
}

/// Identifies the settings of a fence device: the agent and its options in its `status` command.
/// Secrets and options that look like one are left out, because the record is stored on every node.
pub fn settings(status: &ShellCommand) -> String {
    let mut text = String::new();
    for part in status.stdin.iter().flat_map(|Stdin(parts)| parts) {
        match part {
            StdinPart::Text(constant) => text += &constant.to_display(),
            StdinPart::Name(name) | StdinPart::Secret(name) | StdinPart::Output { name, .. } => {
                text += &format!("{{{name}}}")
            }
        }
    }
    let mut options: Vec<&str> = Vec::new();
    for line in text.lines() {
        let (name, _) = line.split_once('=').unwrap_or((line, ""));
        let low = name.to_ascii_lowercase();
        match name {
            "action" => {}
            _ if ["pass", "secret", "token", "key"].iter().any(|word| low.contains(word)) => options.push(name),
            _ => options.push(line),
        }
    }
    options.sort_unstable();
    crate::digest::bytes(format!("{}\n{}", status.text.to_display(), options.join("\n")).as_bytes())
}

/// The last answer of a device with these settings while its node was running.
pub fn tested<'a>(all: impl IntoIterator<Item = &'a SystemRecord>, node: &str, settings: &str) -> Option<&'a Tested> {
    let tests = all.into_iter().flat_map(|r| &r.devices).filter(|t| t.node == node && t.settings == settings);
    tests.max_by(|a, b| a.at.cmp(&b.at))
}

impl SystemRecord {
    /// Describes the active node and the pending clean-ups in one line.
    pub fn describe(&self) -> String {
        let active = self.active.as_ref().map_or("no node is active".to_string(), |n| format!("{n} is active"));
        let owed = match self.clean_ups.len() {
            0 => "no clean-up is pending".to_string(),
            1 => format!("pending clean-up: {}", self.clean_ups[0].describe()),
            n => format!("{n} clean-ups are pending"),
        };
        format!("{active}; {owed}")
    }
    pub fn new(system: &str) -> SystemRecord {
        SystemRecord { system: system.into(), ..SystemRecord::default() }
    }

    /// Returns the newest record. Pending clean-ups of other records with the same epoch are kept.
    pub fn newest<'a>(all: impl IntoIterator<Item = &'a SystemRecord>) -> Option<SystemRecord> {
        let mut newest: Option<SystemRecord> = None;
        for record in all {
            match &mut newest {
                Some(newest_so_far) if newest_so_far.epoch > record.epoch => {}
                Some(newest_so_far) if newest_so_far.epoch == record.epoch => {
                    // Two nodes that were separated may have reached the same number.
                    let (later, earlier) = if record.since > newest_so_far.since {
                        (record, &*newest_so_far)
                    } else {
                        (&*newest_so_far, record)
                    };
                    let mut merged = later.clone();
                    earlier.clean_ups.iter().for_each(|clean_up| merged.add_clean_up(clean_up.clone()));
                    if let Some(active) = merged.active.clone() {
                        merged.activated(&active);
                    }
                    *newest_so_far = merged;
                }
                _ => newest = Some(record.clone()),
            }
        }
        newest
    }

    /// The node that should have the newest data.
    pub fn last_active(&self) -> Option<&str> {
        self.active.as_deref().or(self.former.as_ref().map(|former| former.node.as_str()))
    }

    pub fn was_standby_of(&self, node: &str, deactivated: &str) -> bool {
        self.former.as_ref().is_some_and(|it| it.node == deactivated && it.standbys.iter().any(|other| other == node))
    }

    /// Whether another node took over while this one was off, and no run has made it a standby since.
    pub fn is_replaced(&self, node: &str) -> bool {
        self.clean_ups.iter().any(|clean_up| clean_up.is_deactivation_of(node))
    }

    /// Takes the record from the journal of this control host, if that is newer and its active node cannot tell it.
    pub fn add_own(&mut self, own: Option<&SystemRecord>, is_silent: impl Fn(&str) -> bool) {
        if let Some(own) = own.filter(|own| own.epoch > self.epoch && own.last_active().is_some_and(is_silent)) {
            // A run reports the record before its end.
            *self = SystemRecord { unfinished: None, ..own.clone() };
        }
    }

    /// The next epoch. `unheard`: a node could not be asked, and other runs may have made it active
    /// and counted on. The epoch is then at least the time in seconds, so that the later record has
    /// the higher one.
    pub fn next_epoch(&self, unheard: bool, utc: &str) -> u64 {
        let time = chrono::DateTime::parse_from_rfc3339(utc).map_or(0, |t| t.timestamp());
        let time = u64::try_from(time).unwrap_or(0);
        (self.epoch + 1).max(if unheard { time } else { 0 })
    }

    /// Enters the active node. Its pending clean-up for having lost the system is void.
    pub fn activated(&mut self, node: &str) {
        (self.active, self.former) = (Some(node.into()), None);
        self.clear_deactivation_clean_up(node);
    }

    /// Enters that a node was deactivated and checked.
    pub fn deactivated(&mut self, node: &str) {
        if self.active.as_deref() == Some(node) {
            self.active = None;
        }
        self.clear_deactivation_clean_up(node);
    }

    fn clear_deactivation_clean_up(&mut self, node: &str) {
        self.clean_ups.retain(|clean_up| !clean_up.is_deactivation_of(node));
    }

    pub fn add_clean_up(&mut self, clean_up: PendingCleanUp) {
        if !self.clean_ups.iter().any(|d| d.node == clean_up.node && d.owes == clean_up.owes) {
            self.clean_ups.push(clean_up);
        }
    }

    /// Closes a pending clean-up that an operator declares settled. Only the newest closed pending clean-ups are kept.
    pub fn close(&mut self, clean_up: &PendingCleanUp, by: &str, at: &str, reason: &str) {
        self.clean_ups.retain(|d| d.node != clean_up.node || d.owes != clean_up.owes);
        let (node, what) = (clean_up.node.clone(), clean_up.describe());
        self.closed.push(Closed { node, what, by: by.into(), at: at.into(), reason: reason.into() });
        self.closed.drain(..self.closed.len().saturating_sub(CLOSED));
    }

    /// Stores the answer of a device. It replaces an older one with the same settings.
    pub fn test(&mut self, test: &Tested) {
        let same = |t: &&mut Tested| t.node == test.node && t.settings == test.settings;
        match self.devices.iter_mut().find(same) {
            Some(before) if before.at > test.at => {}
            Some(before) => before.clone_from(test),
            None => self.devices.push(test.clone()),
        }
    }

    /// Whether two records describe the same state, whatever their author and time.
    pub fn has_same_state(&self, other: &SystemRecord) -> bool {
        (&self.active, &self.clean_ups, &self.unfinished) == (&other.active, &other.clean_ups, &other.unfinished)
            && self.former == other.former
    }

    /// The text of a node's file: one key with its values a line; the parts of a pending clean-up are separated
    /// by tabs. The first line is the epoch, which the node compares.
    pub fn to_text(&self) -> String {
        let in_one_line = |text: &str| text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect::<String>();
        let mut out = format!("epoch {}\n", self.epoch);
        let fields = [
            ("active", self.active.as_deref().unwrap_or_default()),
            ("since", &self.since),
            ("run", &self.run),
            ("by", &self.by),
        ];
        for (key, words) in fields {
            out += &format!("{key} {}\n", in_one_line(words));
        }
        if let Some(run) = &self.unfinished {
            out += &format!("unfinished {}\n", in_one_line(run));
        }
        out.extend(self.former.iter().map(|it| format!("former {}\t{}\n", it.node, it.standbys.join("\t"))));
        let position = self.former.as_ref().and_then(|former| former.position.clone());
        out.extend(position.map(|position| format!("former-position {}\n", String::from(position))));
        out.extend(self.name.iter().map(|name| format!("name {}\n", in_one_line(name))));
        out.extend(self.marks.iter().map(|mark| format!("mark {mark}\n")));
        out.extend(self.owns.iter().map(|owned| format!("owns {}\n", in_one_line(&owned.to_string()))));
        for PendingCleanUp { node, owes, run, why, is_temporary } in &self.clean_ups {
            let owes = match owes {
                CleanUpKind::Deactivation => String::new(),
                CleanUpKind::Step(step) => in_one_line(step),
            };
            out += &format!("debt {node}\t{owes}\t{run}\t{}\n", in_one_line(why));
            out += if *is_temporary { "temporary yes\n" } else { "" };
        }
        for Closed { node, what, by, at, reason } in &self.closed {
            out +=
                &format!("closed {node}\t{at}\t{}\t{}\t{}\n", in_one_line(by), in_one_line(what), in_one_line(reason));
        }
        for Tested { node, settings, at, on } in &self.devices {
            out += &format!("device {node}\t{settings}\t{at}\t{}\n", if *on { "on" } else { "off" });
        }
        out
    }

    /// Parses all records in a node's answer. They are lines of the form `system NAME LINE` among
    /// others.
    pub fn parse_all(answer: &str) -> Vec<SystemRecord> {
        let mut texts: BTreeMap<&str, String> = BTreeMap::new();
        for line in answer.lines().filter_map(|l| l.strip_prefix("system ")) {
            let (name, text) = line.split_once(' ').unwrap_or((line, ""));
            *texts.entry(name).or_default() += &format!("{text}\n");
        }
        texts.iter().filter_map(|(name, text)| SystemRecord::from_text(name, text)).collect()
    }

    /// Parses the text. Returns `None` if it is incomplete. Lines of newer versions are ignored.
    pub fn from_text(system: &str, text: &str) -> Option<SystemRecord> {
        let mut record = SystemRecord::new(system);
        let mut lines = text.lines();
        record.epoch = lines.next()?.strip_prefix("epoch ")?.trim().parse().ok()?;
        for line in lines {
            let (key, words) = line.split_once(' ').unwrap_or((line, ""));
            match key {
                "active" => record.active = (!words.is_empty()).then(|| words.to_string()),
                "since" => record.since = words.into(),
                "run" => record.run = words.into(),
                "by" => record.by = words.into(),
                "unfinished" => record.unfinished = Some(words.into()),
                "former" => {
                    let mut names = words.split_whitespace().map(String::from);
                    record.former =
                        names.next().map(|node| FormerNode { node, standbys: names.collect(), position: None });
                }
                "former-position" => record.former.iter_mut().for_each(|it| it.position = Position::parse(words).ok()),
                "name" => record.name = Some(words.into()),
                "mark" => record.marks.push(words.into()),
                "owns" => record.owns.extend(Owned::parse(words)),
                "debt" => {
                    let mut parts = words.splitn(4, '\t').map(str::to_string);
                    let (node, owes, run, why) = (parts.next()?, parts.next()?, parts.next()?, parts.next()?);
                    let owes = if owes.is_empty() { CleanUpKind::Deactivation } else { CleanUpKind::Step(owes) };
                    record.clean_ups.push(PendingCleanUp { node, owes, run, why, is_temporary: false });
                }
                "temporary" => {
                    record.clean_ups.last_mut().into_iter().for_each(|clean_up| clean_up.is_temporary = true)
                }
                // Neither is a pending clean-up, so an incomplete one is left out.
                "closed" => {
                    let parts: Vec<&str> = words.splitn(5, '\t').collect();
                    if let [node, at, by, what, reason] = parts[..] {
                        let [node, at, by, what, reason] = [node, at, by, what, reason].map(String::from);
                        record.closed.push(Closed { node, what, by, at, reason });
                    }
                }
                "device" => {
                    let parts: Vec<&str> = words.split('\t').collect();
                    if let [node, settings, at, state @ ("on" | "off")] = parts[..] {
                        let (node, settings, at) = (node.into(), settings.into(), at.into());
                        record.devices.push(Tested { node, settings, at, on: state == "on" });
                    }
                }
                _ => {}
            }
        }
        Some(record)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn device(node: &str, settings: &str, at: &str, on: bool) -> Tested {
        Tested { node: node.into(), settings: settings.into(), at: at.into(), on }
    }

    #[test]
    fn only_a_node_that_was_not_deactivated_is_promised_a_new_role() {
        let owes = |node: &str, owes| PendingCleanUp {
            node: node.into(),
            owes,
            run: "r1".into(),
            why: String::new(),
            is_temporary: false,
        };
        let step = || CleanUpKind::Step("cron".into());
        let all = [owes("a", step()), owes("a", CleanUpKind::Deactivation), owes("b", step())];
        assert_eq!(clean_up_on_return(&all, "a", true), "make it a standby");
        assert_eq!(clean_up_on_return(&all, "a", false), "deactivate it");
        assert_eq!(clean_up_on_return(&all, "b", true), "finish the clean-up");
    }

    fn register() -> SystemRecord {
        let clean_up = |node: &str, owes| PendingCleanUp {
            node: node.into(),
            owes,
            run: "r1".into(),
            why: "it was fenced".into(),
            is_temporary: true,
        };
        SystemRecord {
            system: "xcat".into(),
            name: Some("cluster one".into()),
            marks: vec!["m1".into(), "m2".into()],
            owns: ["folder /install/my os", "address 10.5.106.7"].into_iter().filter_map(Owned::parse).collect(),
            epoch: 7,
            active: Some("mn2".into()),
            since: "2026-11-22T03:04:05Z".into(),
            run: "r1".into(),
            by: "root@station".into(),
            former: None,
            unfinished: Some("r1".into()),
            clean_ups: vec![
                clean_up("mn1", CleanUpKind::Deactivation),
                clean_up("mn2", CleanUpKind::Step("activate/start/dhcpd@mn2[net=a b]".into())),
            ],
            closed: vec![Closed {
                node: "mn0".into(),
                what: "hawiz did not stop the service on mn0, because it was fenced (run r0)".into(),
                by: "root@station".into(),
                at: "2026-11-21T03:04:05Z".into(),
                reason: "it was scrapped".into(),
            }],
            devices: vec![device("mn1", "aa", "2026-11-20T03:04:05Z", true)],
        }
    }

    #[test]
    fn what_is_written_is_read_back() {
        assert_eq!(SystemRecord::from_text("xcat", &register().to_text()), Some(register()));
    }

    #[test]
    fn words_cannot_forge_a_line() {
        let mut forged = register();
        forged.by = "root\ndebt x\t\tr9\twhy".into();
        forged.clean_ups[0].why = "a\tb\nepoch 9".into();
        let read = SystemRecord::from_text("xcat", &forged.to_text()).expect("it is whole");
        assert_eq!((read.epoch, read.clean_ups.len()), (7, 2));
        assert_eq!(read.clean_ups[0].why, "a b epoch 9");
    }

    #[test]
    fn a_deactivated_node_is_stored_with_its_standbys() {
        let former = Some(FormerNode {
            node: "a".into(),
            standbys: vec!["b".into(), "c".into()],
            position: Position::parse("L:1-5@x,slack=17").ok(),
        });
        let record = SystemRecord { active: None, former, ..register() };
        assert_eq!(SystemRecord::from_text("xcat", &record.to_text()), Some(record));
    }

    #[test]
    fn half_of_it_is_none() {
        for text in ["", "active mn1\n", "epoch x\n", "epoch 3\ndebt mn1\t\tr1\n"] {
            assert_eq!(SystemRecord::from_text("xcat", text), None, "{text:?}");
        }
    }

    #[test]
    fn the_highest_epoch_is_the_last_word_and_no_clean_up_of_an_equal_is_lost() {
        let old = SystemRecord { epoch: 6, active: Some("mn1".into()), ..SystemRecord::new("xcat") };
        let same = SystemRecord { clean_ups: vec![], ..register() };
        for order in [[&old, &register(), &same], [&same, &old, &register()]] {
            assert_eq!(SystemRecord::newest(order), Some(register()));
        }
        assert_eq!(SystemRecord::newest([]), None);
    }

    #[test]
    fn of_two_nodes_that_did_not_hear_of_each_other_the_later_one_is_right() {
        let at = |minute: u8| format!("2026-11-22T03:0{minute}:00Z");
        let before = SystemRecord { epoch: 7, active: Some("mn1".into()), since: at(0), ..SystemRecord::new("xcat") };
        // One node is away while the other one takes over; then the other way round.
        let took = |before: &SystemRecord, node: &str, from: &str, minute| {
            let mut r =
                SystemRecord { epoch: before.next_epoch(true, &at(minute)), since: at(minute), ..before.clone() };
            r.activated(node);
            r.add_clean_up(PendingCleanUp {
                is_temporary: false,
                node: from.into(),
                owes: CleanUpKind::Deactivation,
                run: "r".into(),
                why: "it was away".into(),
            });
            r
        };
        let mut two = took(&before, "mn2", "mn1", 1);
        two.epoch += 3;
        let one = took(&before, "mn1", "mn2", 2);
        for both in [[&one, &two], [&two, &one]] {
            assert_eq!(SystemRecord::newest(both), Some(one.clone()));
        }
        // Older versions of hawiz gave both the same number.
        let (one, two) = (SystemRecord { epoch: 8, ..one }, SystemRecord { epoch: 8, ..two });
        for both in [[&one, &two], [&two, &one]] {
            assert_eq!(SystemRecord::newest(both), Some(one.clone()));
        }
        assert_eq!(before.next_epoch(false, &at(3)), 8);
    }

    #[test]
    fn a_deactivation_pays_and_an_activation_makes_the_clean_up_void() {
        let mut r = register();
        r.deactivated("mn1");
        assert_eq!((r.active.as_deref(), r.clean_ups.len()), (Some("mn2"), 1));
        let mut r = register();
        r.activated("mn1");
        assert_eq!((r.active.as_deref(), r.clean_ups.len()), (Some("mn1"), 1));
        r.deactivated("mn1");
        assert_eq!(r.active, None);
    }

    #[test]
    fn the_latest_test_of_a_device_counts_wherever_it_is_written() {
        let old = SystemRecord {
            epoch: 1,
            devices: vec![device("mn1", "aa", "2026-11-22T00:00:00Z", false)],
            ..SystemRecord::new("x")
        };
        let all = [register(), old];
        assert_eq!(tested(&all, "mn1", "aa").map(|t| t.on), Some(false));
        assert_eq!(tested(&all[..1], "mn1", "aa").map(|t| t.on), Some(true));
        assert_eq!((tested(&all, "mn1", "bb"), tested(&all, "mn2", "aa")), (None, None));
        let mut r = register();
        r.test(&device("mn1", "aa", "2026-11-19T00:00:00Z", false));
        assert_eq!(r.devices, register().devices);
        r.test(&device("mn1", "aa", "2026-11-23T00:00:00Z", false));
        r.test(&device("mn1", "bb", "2026-11-23T00:00:00Z", true));
        assert_eq!(r.devices.iter().map(|t| t.on).collect::<Vec<_>>(), [false, true]);
    }

    #[test]
    fn settings_tell_devices_apart_and_cover_no_secret() {
        let of = |options: &str, password: StdinPart| {
            let parts = vec![StdinPart::Text(format!("action=status\n{options}password=").into()), password];
            settings(&ShellCommand { stdin: Some(Stdin(parts)), ..ShellCommand::new("power_is_off fence_x") })
        };
        let plain = |text: &str| StdinPart::Text(text.into());
        let one = of("plug=1\nip=h\n", plain("sesame\n"));
        assert_eq!(one, of("ip=h\nplug=1\n", plain("other\n")));
        assert_eq!(one, of("ip=h\nplug=1\n", StdinPart::Secret("password".into())));
        assert_ne!(one, of("ip=h\nplug=2\n", plain("sesame\n")));
    }
}
