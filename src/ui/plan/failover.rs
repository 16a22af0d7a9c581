//! The parts of a plan's text about the other nodes: which one is active, how each is proven inactive, and the points of no
//! return.
//!
//! Invariant: everything comes from the plan and from the results of checks; nothing is decided here.

use super::status::{StepStatus, proof_before, proofs, role_mismatch, stage_done, stage_skipped, step_status};
use super::text::TextWriter;
use crate::ui::Emphasis;
use crate::ui::labels::{location, peer_status, source, title};
use crate::ui::layout::wrap_indented;
use hawiz_core::escape::escape_line as harmless;
use hawiz_core::plan::{Stage, StepKind, Undo};
use hawiz_core::records::event::PeerStatus;
use hawiz_core::terms::Terms;

impl TextWriter<'_> {
    /// A node's role. `is_expected`: it is as the run needs it.
    fn role_line(&mut self, text: &str, status: &PeerStatus, is_expected: bool) {
        let (mark, ink) = match status {
            _ if is_expected => (self.marks.yes, Emphasis::Good),
            PeerStatus::CannotTell(_) => (self.marks.doubt, Emphasis::Doubt),
            _ => (self.marks.no, Emphasis::Bad),
        };
        for line in wrap_indented(&format!("{mark} {}", harmless(text)), self.style.width) {
            self.line(&self.style.paint(ink, &line));
        }
    }

    /// Which of a failover's nodes is active.
    fn active_node_lines(&mut self) {
        let Some(looks) = self.looks.filter(|_| self.plan.failover.is_some()) else { return };
        let required = proofs(self.plan);
        let roles = self.plan.role_proofs();
        for node in roles.iter().map(|p| &p.node).filter(|node| !required.iter().any(|p| p.node == **node)) {
            let Some((status, _)) = looks.proofs.get(node) else { continue };
            let is_source = self.plan.source() == Some(node);
            match status {
                PeerStatus::Active(_) if is_source => {
                    self.role_line(&format!("{node} is {}", Terms::of(self.plan).active()), status, true)
                }
                _ => {
                    let is_expected = !is_source && *status == PeerStatus::LookedAt;
                    self.role_line(&peer_status(node, status, "", Terms::of(self.plan)), status, is_expected)
                }
            }
        }
        if let Some(no) = role_mismatch(self.plan, looks) {
            for text in [
                format!("  {} {}", self.marks.no, harmless(&no.why)),
                format!("    {}", harmless(&no.hint.to_string())),
            ] {
                for l in wrap_indented(&text, self.style.width) {
                    let painted = self.style.paint(Emphasis::Bad, &l);
                    self.line(&painted);
                }
            }
        }
    }

    /// The proofs before the first change.
    pub(crate) fn proof(&mut self) {
        self.active_node_lines();
        for proof in proofs(self.plan) {
            let node = harmless(&proof.node);
            let status = self.looks.and_then(|looks| looks.proofs.get(&proof.node)).map(|(status, _)| status);
            let is_proven = matches!(status, Some(PeerStatus::LookedAt | PeerStatus::Attested | PeerStatus::Fenced(_)));
            if self.is_whole() || status.is_none() {
                self.line("");
                self.beside(
                    &format!("Verify that {node} is {}", Terms::of(self.plan).inactive()),
                    "",
                    Emphasis::Strong,
                );
            }
            if let Some(status) = status {
                self.role_line(&peer_status(&proof.node, status, "", Terms::of(self.plan)), status, is_proven);
            }
            if let Some(PeerStatus::CannotTell(_)) = status {
                self.prose(2, &format!("{node} must be proven inactive before the first change. You can:"));
                match self.plan.lost_node() == Some(&proof.node) {
                    true => self.prose(2, &format!("- add a fence device to the site file: [nodes.{node}.fence]")),
                    false => self.prose(2, "- bring it back, so that hawiz can check it"),
                }
                self.prose(2, &format!("- attest that it is off: --attest {node} (or type its name when asked)"));
            }
            if self.is_whole() || !is_proven {
                self.steps(&proof.steps, std::slice::from_ref(&proof.node), true, false);
            }
        }
        if self.is_whole() {
            self.liveness_lines();
        }
    }

    /// The proof that the source is inactive, before the target takes over: by the source's checks or by its fence device.
    pub(crate) fn source_proof_lines(&mut self, stage: usize) {
        let plan = self.plan;
        if let Some(proof) = proof_before(plan, stage) {
            self.line("");
            let node = harmless(&proof.node);
            self.beside(&format!("Verify that {node} is {}", Terms::of(plan).no_longer_active()), "", Emphasis::Strong);
            if self.is_whole() || self.looks.is_none() {
                self.steps(&proof.steps, std::slice::from_ref(&proof.node), false, false);
            }
            if let Some(instead) = plan.failover.as_ref().and_then(|f| f.instead.as_deref()) {
                let way = match instead.fence_of(&proof.node) {
                    Some(fence) => format!("cutting its power ({})", fence.by),
                    None => "you confirm that it is powered off".to_string(),
                };
                self.prose(2, &format!("If {node} stops answering, hawiz offers to continue without it, after {way}."));
            }
            return;
        }
        let first = plan.stages.iter().position(|s| s.of.is_some() && s.of == plan.target) == Some(stage);
        if let Some(fence) = plan.lost_node().and_then(|n| plan.fence_of(n)).filter(|_| first && plan.activates) {
            self.line("");
            let node = harmless(&fence.node);
            self.beside(&format!("Verify that {node} is off"), "", Emphasis::Strong);
            let text = format!(
                "Its power must be off ({}), and it must not answer. hawiz checks this again before each start.",
                fence.by
            );
            self.prose(2, &text);
        }
    }

    /// The number of a stage's checks that are also made before the source stops anything.
    pub(crate) fn preflight_lines(&mut self, stage: &Stage) {
        let n = stage.steps.iter().filter(|s| self.early.has(s)).count();
        if let Some(from) = self.plan.source().filter(|_| n > 0) {
            let (checks, one) = if n == 1 { ("check is", "it is") } else { ("checks are", "one is") };
            let from = harmless(from);
            let also = if stage.steps.iter().any(|s| self.early.has(s) && s.only_early) { "" } else { " also" };
            self.prose(
                2,
                &format!("{n} {checks}{also} made before {from} stops anything: if {one} false, nothing is changed."),
            );
        }
    }

    /// Names the checks that a dry run cannot answer for, and that a run makes only when there is no service.
    pub(crate) fn outage_check_lines(&mut self) {
        let (plan, looks) = (self.plan, self.looks);
        let checks = plan.outage_checks();
        let Some(from) = plan.source().filter(|_| !checks.is_empty()) else { return };
        self.prose(
            0,
            &format!("These checks can be made only during the outage, after {} has stopped:", harmless(from)),
        );
        for (_, step) in checks {
            let why = if step.early == Some(true) { " (not early: it needs a value of the run)" } else { "" };
            self.prose(2, &format!("- {}{why}", title(&step.title, plan, looks)));
        }
    }

    /// The other signs of life of a node that cannot be checked.
    pub(crate) fn liveness_lines(&mut self) {
        let plan = self.plan;
        if let Some(target) = plan.target.as_ref().filter(|_| !plan.moving.is_empty() && plan.activates) {
            let text = format!(
                "If a node cannot be checked, {} also checks whether the address is in use; if it is, the run is refused:",
                harmless(target)
            );
            self.prose(2, &text);
            for look in &plan.moving {
                self.command("sign", &source(&look.command), "", 4);
            }
        }
        for proof in plan.alive.iter().filter(|p| plan.activates && !p.steps.is_empty()) {
            let node = harmless(&proof.node);
            self.prose(
                2,
                &format!("If {node} cannot be checked, each of these is a sign of life, and the run is refused:"),
            );
            for step in &proof.steps {
                let StepKind::Check(check) = &step.what else { continue };
                for (at, look) in &check.looks {
                    let on = location(at, self.looks);
                    self.command("sign", &source(&look.command), &format!("on {}", harmless(&on)), 4);
                }
            }
        }
    }

    /// Repeats the points of no return at the end of the text, without those that are already passed.
    pub(crate) fn irreversible_note(&mut self) {
        for stage in &self.plan.stages {
            if stage_skipped(stage, self.looks) || stage_done(stage, self.looks) {
                continue;
            }
            let looks = self.looks;
            for step in stage.steps.iter().filter(|s| step_status(s, looks, true) != StepStatus::Already) {
                let undo = match &step.what {
                    StepKind::Change(c) => &c.undo,
                    StepKind::Manual(m) => &m.undo,
                    StepKind::Check(_) => continue,
                };
                if let Undo::NoReturn(why) = undo {
                    let title = title(&step.title, self.plan, self.looks);
                    let text = format!(
                        "Point of no return: \"{title}\" cannot be undone, because {}.",
                        harmless(why).trim_end_matches('.')
                    );
                    for l in wrap_indented(&text, self.style.width) {
                        let text = self.style.paint(Emphasis::Bad, &l);
                        self.line(&text);
                    }
                }
            }
        }
    }
}
