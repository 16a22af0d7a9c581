//! Uses the `done` checks of `activate` where a playbook has no `status` or no `inactive`.
//!
//! Invariant: they change no decision, so no answers file needs a renewal for them.

use super::{Planner, RoleBindings};
use hawiz_core::plan::{self, Check, Gate, Location, Look, OnFailure, PEER_CHECK, Procedure, StepKind, TrueOn, Undo};
use hawiz_core::shell::{Word, WordPart};
use std::time::Duration;

impl Planner<'_> {
    /// The stage of `status`: each change of `activate` is in effect on some node.
    pub(super) fn default_status(&mut self, cast: &RoleBindings) -> Option<plan::Stage> {
        let mut checks: Vec<plan::Step> = Vec::new();
        for node in cast.target.clone().map_or_else(|| cast.all.to_vec(), |node| vec![node]) {
            for step in self.changes_on(Procedure::Activate, &node, cast).into_iter().filter(|step| !step.temporary) {
                let Some(look) = effect(&step).cloned() else { continue };
                match checks.iter_mut().find(|check| check.id == step.id && check.items == step.items) {
                    Some(plan::Step { what: StepKind::Check(check), .. }) => check.looks.push((step.place, look)),
                    _ => checks.push(as_check(&step, "Done: ", look, TrueOn::Any)),
                }
            }
        }
        (!checks.is_empty()).then(|| plan::Stage::new("status/activated", "The steps of activate", Gate::Open, checks))
    }

    /// The first stage of `activate`: what it starts does not run on a peer.
    pub(super) fn peer_check(&mut self, cast: &RoleBindings) -> Option<plan::Stage> {
        let is_for_run = self.req.procedure == Procedure::Activate && self.world.origins.is_none();
        let starts = Vec::from_iter(self.pb.unproven_starts().iter().map(|step| format!("/{}", step.id())));
        if !is_for_run || starts.is_empty() || self.pb.addresses_several_nodes() {
            return None;
        }
        let mut checks = Vec::new();
        for peer in cast.peers.to_vec() {
            let mut candidates = self.changes_on(Procedure::Activate, &peer, cast);
            candidates.retain(|step| effect(step).is_some() && starts.iter().any(|id| step.id.ends_with(id)));
            let stops = self.changes_on(Procedure::Deactivate, &peer, cast);
            let mut found =
                Vec::from_iter(candidates.iter().filter(|start| stops.iter().any(|stop| ends(stop, start))));
            if found.is_empty() {
                let is_unit = |step: &&plan::Step| matches!(&step.what, StepKind::Change(it) if !it.kind.is_script());
                // A step that is done if something is absent starts nothing.
                let last = candidates.iter().rfind(|step| effect(step).is_some_and(|look| !look.not));
                found.extend(candidates.iter().find(is_unit).or(last));
            }
            for start in found {
                let check = as_check(start, &format!("{peer} has not done: "), effect(start)?.clone(), TrueOn::None);
                let [id, instance] = [&check.id, &check.instance].map(|id| format!("{PEER_CHECK}/{id}"));
                checks.push(plan::Step { id, instance, ..check });
            }
        }
        (!checks.is_empty()).then(|| plan::Stage::new(PEER_CHECK, "No other node is active", Gate::Open, checks))
    }

    /// The changes that a procedure makes on its target. One that needs more than this plan knows is left out.
    fn changes_on(&mut self, procedure: Procedure, node: &str, cast: &RoleBindings) -> Vec<plan::Step> {
        let stages = self.pb.procedure(procedure.clone()).unwrap_or_default();
        let cast = RoleBindings {
            target: Some(node.into()),
            peers: cast.all.without([node]),
            default_on: "target",
            within: vec![procedure.clone()],
            ..cast.clone()
        };
        let (out, missed, before) = (std::mem::take(&mut self.out), self.world.take_missed(), self.problems.list.len());
        let uses_target = self.world.uses_target.get();
        let stages = self.stages(procedure.as_str(), stages, &cast);
        self.world.uses_target.set(uses_target);
        self.problems.list.truncate(before);
        self.world.take_missed();
        missed.iter().for_each(|input| self.world.uses(input));
        self.out = out;
        let is_there = |step: &plan::Step| step.is_change() && step.place == Location::Node(node.into());
        stages.into_iter().flat_map(|stage| stage.steps).filter(is_there).collect()
    }
}

/// The check that a change is in effect, if it needs no value that a run captures.
fn effect(step: &plan::Step) -> Option<&Look> {
    let is_restart = matches!(&step.what, StepKind::Change(change) if change.kind.restarts_service());
    step.done().or(step.verify().first().filter(|_| is_restart)).filter(|look| look.command.wants.is_empty())
}

fn ends(stop: &plan::Step, start: &plan::Step) -> bool {
    matches!((&stop.what, start.undo()), (StepKind::Change(stop), Some(Undo::Run(undo))) if stop.run.text == undo.text)
        || start.done().zip(stop.done()).is_some_and(|(one, other)| one.is_opposite_of(other))
}

fn as_check(step: &plan::Step, lead: &str, look: Look, true_on: TrueOn) -> plan::Step {
    let looks = vec![(step.place.clone(), look)];
    plan::Step {
        title: Word([&[WordPart::Text(lead.into())], &step.title.0[..]].concat()),
        about: String::new(),
        what: StepKind::Check(Check { looks, true_on, role: None, same: false, comparison: None, lost: 0 }),
        when: step.when.clone().filter(|when| true_on == TrueOn::Any && when.command.wants.is_empty()),
        within: Duration::ZERO,
        tries: 1,
        on_failure: OnFailure::Stop,
        capture: Vec::new(),
        show: false,
        exclusive: false,
        with_previous: false,
        chain: false,
        implied_by: None,
        if_reachable: false,
        reverses: Vec::new(),
        ..step.clone()
    }
}
