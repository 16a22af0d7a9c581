//! The source of a failover: is it active, when must it be proven inactive, and what if it stops
//! answering.
//!
//! Invariant: no step of the target's activation changes anything before the source is proven
//! inactive, fenced or attested.
//! Invariant: a source that was given up as lost is never contacted again by this run.
//! Invariant: finished steps are not repeated.

use super::{Engine, EngineResult, Halt};
use crate::plan::{Gate, LookAnswer, LookPurpose, Proof, Stage, Step, StepKind};
use crate::question::{Answer, Choice, Question};
use crate::records::active_node;
use crate::records::event::{Event, Outcome, PeerStatus};
use crate::records::system_record::{settings, tested};

impl Engine<'_> {
    /// Finds out which nodes are active, and refuses a failover that does not fit.
    pub(super) fn check_roles(&mut self) -> EngineResult {
        self.find_roles(false)
    }

    /// Another run may have moved the service until this one had its locks.
    pub(super) fn recheck_roles(&mut self) -> EngineResult {
        let plan = self.plan;
        if plan.failover.is_some() {
            return self.find_roles(true);
        }
        let is_checked =
            |proof: &&Proof| plan.activates && self.peers.status.get(&proof.node) == Some(&PeerStatus::LookedAt);
        let peers: Vec<&Proof> = plan.proof.iter().filter(is_checked).collect();
        let is_unchanged = self.run_proofs(&peers)?.iter().all(|status| *status == PeerStatus::LookedAt);
        if is_unchanged { Ok(()) } else { self.prove_peers(false).map(drop) }
    }

    /// `again`: only a refusal is reported.
    fn find_roles(&mut self, again: bool) -> EngineResult {
        let plan = self.plan;
        let (Some(from), Some(to)) = (plan.source(), plan.target.as_deref()) else { return Ok(()) };
        let mut proofs = plan.role_proofs();
        // A node that was silent a moment ago is not waited for again.
        proofs.retain(|proof| !again || self.greeted.contains_key(&proof.node));
        if proofs.is_empty() {
            return Ok(());
        }
        let nodes: Vec<String> = proofs.iter().map(|p| p.node.clone()).collect();
        let greetings = self.greet_nodes(&nodes)?;
        let reached: Vec<_> =
            proofs.iter().zip(&greetings).filter_map(|(p, greeting)| greeting.is_ok().then_some(*p)).collect();
        let mut statuses = self.run_proofs(&reached)?.into_iter();
        let peers: Vec<(String, PeerStatus)> = nodes
            .into_iter()
            .zip(greetings)
            .map(|(node, greeting)| match greeting {
                Ok(()) => (node, statuses.next().expect("each node that was reached was looked at")),
                Err(why) => (node, PeerStatus::CannotTell(why)),
            })
            .collect();
        let last = self.system_record().and_then(|record| record.active).filter(|node| plan.node(node).is_some());
        let verdict = active_node::check_failover(&peers, from, to, plan.lost_node().is_some(), last.as_deref());
        if verdict.is_ok() && !again && last.as_deref() == Some(to) && !self.follows_unfinished_run() {
            let text = format!(
                "hawiz made {to} active last, not {from}. If {from} has started by itself, {to} may have newer data"
            );
            self.record(Event::Noted { text })?;
        }
        let active = |(node, proven): &(String, PeerStatus)| node == from && matches!(proven, PeerStatus::Active(_));
        self.peers.active_before = peers.iter().any(active).then(|| from.to_string());
        for (node, proven) in peers {
            // The source is expected to be active, so that is not reported.
            if node != from && !again || verdict.is_err() {
                self.record(Event::ProofTaken { node: node.clone(), proven: proven.clone(), again: false })?;
                self.peers.status.insert(node, proven);
            }
        }
        verdict.map_err(|no| {
            self.add_hint(no.hint);
            Halt::NotReady(no.why)
        })
    }

    /// Whether an earlier invocation has begun to activate the target.
    pub(super) fn has_target_started(&self) -> bool {
        let was_tried = |s: &Step| self.state.steps.get(&s.instance).is_some_and(|s| s.started_attempts() > 0);
        let plan = self.plan;
        // The lost node is proven inactive when its power is off.
        if plan.lost_node().and_then(|n| plan.fence_of(n)).is_some_and(|f| !self.is_fenced(f)) {
            return false;
        }
        plan.stages.iter().any(|s| s.of.is_some() && s.of == plan.target && s.steps.iter().any(was_tried))
    }

    /// Before the target's activation begins, the source must be proven inactive, too.
    pub(super) fn before_target_activation(&mut self, stage: &Stage) -> EngineResult {
        self.report_power_state(stage)?;
        if !self.begins_target_activation(stage) {
            return Ok(());
        }
        self.peers.target_started = true;
        self.look_ahead_on_target();
        self.prove_peers(false).map(drop)
    }

    /// Reports what the fence devices say before the power of the lost node is cut. *Off* may mean
    /// that the node has lost its power. It may also come from a device that does not know the
    /// node.
    pub(super) fn report_power_state(&mut self, stage: &Stage) -> EngineResult {
        let plan = self.plan;
        let Some((lost_node, fence)) =
            plan.lost_node().and_then(|lost_node| Some((lost_node, plan.fence_of(lost_node)?)))
        else {
            return Ok(());
        };
        let cuts_power = |s: &&Step| {
            matches!(&s.what, StepKind::Change(c) if c.kind.is_fence()) && fence.steps.contains(&s.instance)
        };
        let offs: Vec<&Step> = stage.steps.iter().filter(cuts_power).collect();
        let was_sent = |s: &&Step| self.state.steps.get(&s.instance).is_some_and(|s| s.started_attempts() > 0);
        if offs.is_empty() || offs.iter().any(was_sent) {
            return Ok(());
        }
        let (mut off, mut test_times) = (true, Vec::new());
        for step in plan.steps().filter(|s| fence.steps.contains(&s.instance)) {
            let (StepKind::Check(check), Some(at)) = (&step.what, self.resolve_location(&step.place)) else { continue };
            for (_, look) in &check.looks {
                let result = self.look(step, &at, look, LookPurpose::Proof)?;
                if result.answer == LookAnswer::No && stage.gate == Gate::Open {
                    // The gate was left out because the power was off when the run was planned.
                    let why = format!("the power of {lost_node} is on again, and no gate asked whether to cut it");
                    self.add_hint("start a new run: it will ask the question");
                    return Err(Halt::NotReady(format!("{why}: {}", result.summary())));
                }
                off &= result.answer == LookAnswer::Yes;
                let all = self.greeted.values().flat_map(|g| &g.registers);
                let test = tested(all, lost_node, &settings(&look.command)).filter(|t| t.on);
                test_times.push(test.map(|t| t.at.clone()));
            }
        }
        if !off {
            self.position.early.power_off = None;
            return Ok(());
        }
        let by = &fence.by;
        let text = match test_times.into_iter().collect::<Option<Vec<String>>>().and_then(|all| all.into_iter().min()) {
            Some(at) => {
                format!(
                    "{lost_node} is off already, according to {by}; it reported `on` on {at}, while {lost_node} was running"
                )
            }
            None => format!(
                "{lost_node} is off already, according to {by}, but that was never tested while {lost_node} was running: some agents say `off` of a \
                 plug that they do not know. If you confirm that its power is cut, you confirm that {lost_node} is off"
            ),
        };
        // An early question may have reported it.
        if self.position.early.power_off.replace(text.clone()).as_ref() == Some(&text) {
            return Ok(());
        }
        self.record(Event::Noted { text })
    }

    /// Whether the run can continue without this node, as an unplanned failover.
    pub(super) fn can_switch_to_unplanned(&self, node: &str) -> bool {
        !self.is_rollback
            && self.plan.is_source(node)
            && self.plan.failover.as_ref().is_some_and(|f| f.instead.is_some())
    }

    /// Checks that the source still answers before the gate over its steps is asked.
    pub(super) fn check_source_alive(&mut self) -> EngineResult {
        let plan = self.plan;
        let Some(from) = plan.stages[self.position.stage].of.clone().filter(|n| self.can_switch_to_unplanned(n)) else {
            return Ok(());
        };
        if !self.greeted.contains_key(&from) {
            return Ok(());
        }
        while let Err(u) = self.client.greet(&from) {
            self.record(Event::NodeUnreachable { node: from.clone(), why: u.why() })?;
            self.ask_about_silent_source(&from, &u.why())?;
        }
        Ok(())
    }

    /// Asks what to do about a silent source node. Returns `Ok(())` to try again.
    pub(super) fn ask_about_silent_source(&mut self, node: &str, why: &str) -> EngineResult {
        let why = format!("{node} does not answer: {why}");
        if !self.prompter.is_interactive() {
            self.add_hint(format!("on a terminal `hawiz resume` offers to continue without {node}"));
            return Err(Halt::NotReady(why));
        }
        let offers = vec![Choice::LookAgain, Choice::Unplanned, Choice::Quit];
        let step = format!("failover@{node}");
        let lines = vec![
            why.clone(),
            format!("It is the source of this failover. Go on unplanned: {}", self.describe_unplanned(node)),
        ];
        let (output, changed) = (String::new(), self.changed_steps());
        let question = Question::Failure { step: step.clone(), lines, output, changed, offers };
        self.unanswered.clear();
        let choice = loop {
            match self.prompter.ask(&question).answer {
                Answer::Choice(choice @ (Choice::LookAgain | Choice::Unplanned), _) => break choice,
                Answer::Choice(Choice::Quit, _) | Answer::Quit | Answer::No | Answer::Stop(_) => break Choice::Quit,
                _ => {}
            }
        };
        let (word, next) = match choice {
            Choice::LookAgain => ("look-again", Ok(())),
            Choice::Unplanned => ("unplanned", Err(Halt::Unplanned(why))),
            _ => ("quit", Err(Halt::Stopped(why))),
        };
        self.record(Event::Chosen { step, choice: word.into(), reason: None })?;
        next
    }

    /// Describes what an unplanned failover would require.
    pub(super) fn describe_unplanned(&self, node: &str) -> String {
        let instead = self.plan.failover.as_ref().and_then(|f| f.instead.as_deref());
        match instead.and_then(|p| p.fence_of(node)) {
            Some(fence) => format!("its power is cut ({})", fence.by),
            None => "you attest that it is off by typing its name".into(),
        }
    }

    /// Gives up the source as lost. The rest of the run is an unplanned failover.
    pub(super) fn switch_to_unplanned(&mut self, why: String) -> EngineResult {
        let plan = self.plan;
        let instead = plan.failover.as_ref().and_then(|f| f.instead.as_deref());
        let (Some(instead), Some(from)) = (instead, plan.source()) else { return Err(Halt::Stopped(why)) };
        self.record(Event::WentUnplanned { node: from.into(), why: why.clone() })?;
        // hawiz never contacts it again and does not wait for its session or its lock.
        self.client.reconnect(from);
        self.locks.owned.retain(|n| n != from);
        self.greeted.remove(from);
        for step in plan.steps() {
            if self.resolve_location(&step.place).as_deref() != Some(from) {
                continue;
            }
            let over = |o: &Outcome| !matches!(o, Outcome::Failed(_) | Outcome::Unknown(_));
            if self.state.outcome(&step.instance).is_none_or(|o| !over(o)) {
                let why = format!("continued unplanned, {from} is treated as lost");
                self.skip_step(step, Outcome::Skipped(why))?;
            }
        }
        (self.plan, self.abandoned) = (instead, Some(plan));
        self.position.last_changed_step = super::progress::last_changed_step(instead, &self.state);
        (self.position.stage, self.position.gate) = (0, super::gate::GateState::NotAsked);
        // They were given for another plan.
        self.answers = super::answers::Answers::default();
        self.position.early = super::early_gates::EarlyQuestions::default();
        self.client.preconnect(&instead.required_nodes(true));
        for secret in &instead.secrets {
            if self.secrets.by_name.contains_key(&secret.name) {
                continue;
            }
            let question = Question::Secret { name: secret.name.clone(), prompt: secret.prompt.clone() };
            let Answer::Text(value) = self.prompter.ask(&question).answer else {
                return Err(Halt::Stopped(format!("the secret `{}` was not given", secret.name)));
            };
            self.secrets.add(&secret.name, value);
        }
        Ok(())
    }

    /// The node whose power a step cuts or checks.
    pub(super) fn fenced_node(&self, step: &Step) -> Option<&str> {
        let of = |f: &&crate::plan::Fence| f.steps.contains(&step.instance);
        self.plan.fences.iter().find(of).map(|f| f.node.as_str())
    }

    /// Asks the operator to attest a node that could not be fenced. Returns the reason for skipping
    /// its fencing, or `None` if the operator did not attest it.
    pub(super) fn attest_after_failed_fencing(&mut self, node: &str) -> EngineResult<Option<String>> {
        let lines = vec![format!("{node} could not be fenced")];
        let given = self.prompter.ask(&Question::Attest { node: node.into(), lines });
        let named = matches!(&given.answer, Answer::Text(name) if name.to_display() == node);
        if !named && given.answer != Answer::Yes {
            return Ok(None);
        }
        self.peers.attested.insert(node.to_string(), self.clock.now());
        self.peers.attested_after_failed_fencing.insert(node.to_string());
        Ok(Some(format!("the operator attested {node} instead")))
    }

    /// Why a fencing step is skipped: the operator attested the node instead.
    pub(super) fn skip_if_attested(&self, step: &Step) -> Option<String> {
        let node = self.fenced_node(step).filter(|n| self.peers.attested_after_failed_fencing.contains(*n))?;
        Some(format!("the operator attested {node} instead"))
    }

    /// Whether every step of a fencing ended well in this run.
    pub(super) fn is_fenced(&self, fence: &crate::plan::Fence) -> bool {
        let well = |i: &String| {
            let step = self.plan.steps().find(|s| s.instance == *i);
            let check = step.is_some_and(|s| matches!(s.what, StepKind::Check(_)));
            match self.state.outcome(i) {
                Some(Outcome::Passed) => check,
                Some(Outcome::Done | Outcome::Already) => !check,
                // Its own condition skipped it. The last check decides whether the power is off.
                Some(Outcome::Skipped(_)) => !check && step.is_some_and(|s| s.when.is_some()),
                _ => false,
            }
        };
        !fence.steps.is_empty() && fence.steps.iter().all(well)
    }
}
