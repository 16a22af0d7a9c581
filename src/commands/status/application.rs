//! What the status of an application has around those of its systems. That of a single system has nothing around it.

use super::SiteStatus;
use super::json::next_steps;
use super::screen::{Screen, moment, shown_state};
use hawiz_control::application::Placement;
use hawiz_control::verdict::SystemState;
use serde_json::{Value, json};

impl SiteStatus<'_> {
    fn headline(&self) -> String {
        let (system, situation) = (self.site.systems[self.first].name(), &self.systems[self.first].situation);
        match &self.situations[self.first].apart {
            Some(apart) if !matches!(self.state, SystemState::RunInProgress | SystemState::SplitBrain) => {
                format!("HALF MOVED: {}", apart.text)
            }
            _ if self.state == SystemState::Ok => {
                Vec::from_iter(self.placements.iter().map(Placement::describe)).join(", ")
            }
            _ => format!("{system}: {}", situation.headline(&moment)),
        }
    }

    /// `parts`: those of the systems.
    pub(super) fn screen(&self, mut parts: Vec<Screen>) -> Screen {
        if !self.site.is_application() {
            return parts.remove(0);
        }
        let first = &self.situations[self.first];
        let state = if self.state == first.state().0 { shown_state(first) } else { self.state };
        let mut screen = Screen::new(state, &self.headline(), &self.style);
        self.site.systems.iter().zip(parts).for_each(|(system, part)| screen.add_system(system.name(), part));
        screen
    }

    pub(super) fn document(&self, mut parts: Vec<Value>, next: &[(String, String)]) -> Value {
        if !self.site.is_application() {
            return parts.remove(0);
        }
        let all = &self.situations;
        let active = all[0].active_node().filter(|node| all.iter().all(|other| other.active_node() == Some(node)));
        let mut document = json!({
            "format": 1, "application": self.site.name(), "state": self.state, "verdict": self.headline(), "active": active,
            "apart": all[self.first].apart.is_some(), "service": all[all.len() - 1].serves(), "next": next_steps(next),
        });
        add_worst(&mut document, &parts);
        document["systems"] = self.site.systems.iter().map(|system| system.name()).zip(parts).collect();
        document
    }
}

/// The fields that monitoring reads, each from the system with the worst value.
fn add_worst(document: &mut Value, systems: &[Value]) {
    let mut take = |fields: &[&str], rank: &dyn Fn(&Value) -> (u8, String)| {
        if let Some(worst) = systems.iter().min_by_key(|system| rank(system)) {
            fields.iter().for_each(|field| document[field] = worst[field].clone());
        }
    };
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    let truth = |value: &Value| (value.as_bool().map_or(1, |is_true| if is_true { 2 } else { 0 }), String::new());
    take(&["can_take_over"], &|it| truth(&it["can_take_over"]));
    take(&["unfinished_work"], &|it| (u8::from(it["unfinished_work"] != true), String::new()));
    take(&["down_since"], &|it| (u8::from(it["down_since"].is_null()), text(&it["down_since"])));
    take(&["failover_possible", "failover_checked"], &|it| {
        (truth(&it["failover_possible"]).0, text(&it["failover_checked"]))
    });
    take(&["failover_proven", "failover_proven_by", "failover_proof_outdated"], &|it| {
        (u8::from(it["failover_proof_outdated"].is_null()), text(&it["failover_proven"]))
    });
}
