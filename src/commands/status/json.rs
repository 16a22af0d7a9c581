//! The fields that only the JSON of `status` has.

use super::SystemStatus;
use crate::runner::last_check::LastCheck;
use crate::ui::plan::json::results;
use hawiz_core::records::event::PeerStatus;
use hawiz_core::records::system_record::PendingCleanUp;
use serde_json::{Value, json};
use std::collections::BTreeMap;

impl SystemStatus {
    /// Adds to the results of the checks what only a status has.
    pub(super) fn document(&self, site: Option<&str>) -> Value {
        let Value::Object(mut fields) = results(&self.loaded.plan, self.observations.as_ref()) else {
            unreachable!("it is a structure")
        };
        let situation = &self.situation;
        let locks: BTreeMap<_, _> = situation.work.locks.iter().map(|lock| (&lock.node, &lock.holder)).collect();
        let evidence: BTreeMap<&String, &PeerStatus> = self.inspection.proof.iter().map(|(n, s)| (n, s)).collect();
        fields.insert("evidence".into(), json!(evidence));
        if !situation.members.is_empty() {
            fields.insert("members".into(), json!(situation.members));
        }
        if !situation.data.is_empty() {
            fields.insert("data".into(), json!(situation.data));
        }
        fields.insert("register".into(), json!(situation.record));
        fields.insert("locks".into(), json!(locks));
        fields.insert("verdict".into(), json!(situation.verdict()));
        fields.insert("state".into(), json!(situation.state().0));
        fields.insert("active".into(), json!(situation.active_node()));
        fields.insert("service".into(), json!(situation.serves()));
        fields.insert("can_take_over".into(), json!(situation.can_take_over()));
        fields.insert("unfinished_work".into(), json!(situation.work.is_unfinished()));
        fields.insert("remarks".into(), json!(situation.remarks));
        fields.insert("problems".into(), json!(self.problems(true)));
        // A check of the other direction says nothing about the next failover.
        let is_current = |check: &&LastCheck| {
            check.from.is_none() || !self.loaded.plan.exclusive || check.from.as_deref() == situation.active_node()
        };
        let last_check = self.last_check.as_ref().filter(is_current);
        // What `status` sees now is newer than that check.
        let is_ready = last_check.map(|check| check.is_ready && situation.can_take_over() != Some(false));
        fields.insert("failover_possible".into(), json!(is_ready));
        fields.insert("failover_checked".into(), json!(last_check.map(|check| &check.at)));
        let proof = self.last_proof.as_ref();
        fields.insert("failover_proven".into(), json!(proof.map(|proof| &proof.at)));
        fields.insert("failover_proven_by".into(), json!(proof.map(|proof| proof.by)));
        fields.insert("failover_proof_outdated".into(), json!(proof.and_then(|proof| proof.outdated.as_ref())));
        fields.insert("active_since".into(), json!(situation.active_since()));
        fields.insert("down_since".into(), json!(situation.down_since()));
        let pending: Vec<String> = situation.work.clean_ups.iter().map(PendingCleanUp::describe).collect();
        fields.insert("pending".into(), json!(pending));
        fields.insert("next".into(), next_steps(&super::commands(situation.advice(), site)));
        let blocked = situation.candidates().into_iter().filter_map(|advice| {
            Some(json!({ "command": advice.command.at_site(site), "why": advice.refusal()?.why }))
        });
        fields.insert("blocked".into(), blocked.collect());
        if situation.has_roles {
            let roles = situation
                .cluster
                .iter()
                .map(|node| (node.name.clone(), json!(node.role.as_ref().map(|(_, title)| title))));
            fields.insert("roles".into(), roles.collect());
        }
        fields.insert("locked_by".into(), json!(locks.values().next()));
        fields.into()
    }
}

pub(super) fn next_steps(commands: &[(String, String)]) -> Value {
    commands.iter().map(|(purpose, command)| json!({ "purpose": purpose, "command": command })).collect()
}
