//! The rules that hawiz must keep. The checker sees the model and what hawiz has printed, and uses no code of the engine.
//!
//! hawiz cannot know of what happened after its last check. So a statement is judged only if no fault has changed a node
//! since the last command of the invocation ([`Scene::is_calm`]).

use super::site::{Invocation, Order, Site};
use hawiz_core::records::claim::Claim;
use hawiz_core::records::event::{Event, Outcome};
use hawiz_core::records::system_record::{CleanUpKind, SystemRecord};
use hawiz_model::{Cause, Command, Effect, Entry, Facts, Happening, Machine};
use std::collections::BTreeMap;
use std::time::Duration;

/// hawiz need not see what happened less than this before it sends a command. It includes a slow link.
const BLIND: Duration = Duration::from_millis(4500);

pub struct Violation {
    pub rule: &'static str,
    pub text: String,
}

type Machines = BTreeMap<String, Machine>;
type Rule = fn(&Scene) -> Option<String>;

const RULES: [(&str, Rule); 16] = [
    ("one-active-node", one_active_node),
    ("proof-needs-a-device-that-tells", proof_needs_a_device_that_tells),
    ("split-brain-is-reported", split_brain_is_reported),
    ("false-verification-is-a-failure", false_verification_is_a_failure),
    ("no-change-runs-twice", no_change_runs_twice),
    ("no-copy-over-newer-data", no_copy_over_newer_data),
    ("locks-outlive-commands", locks_outlive_commands),
    ("success-is-true", success_is_true),
    ("rollback-restores", rollback_restores),
    ("failed-undo-holds-its-node", failed_undo_holds_its_node),
    ("temporary-ends-or-is-recorded", temporary_ends_or_is_recorded),
    ("outage-is-reported", outage_is_reported),
    ("target-answers-before-the-stop", target_answers_before_the_stop),
    ("source-is-active-at-the-first-change", source_is_active_at_the_first_change),
    ("dead-bystander-does-not-block", dead_bystander_does_not_block),
    ("harmless-faults-change-nothing", harmless_faults_change_nothing),
];

pub fn check(site: &Site) -> Vec<Violation> {
    check_rules(site, &RULES)
}

/// The rules that hold whatever else happens on the nodes.
pub fn second_active_nodes(site: &Site) -> Vec<Violation> {
    check_rules(site, &RULES[..2])
}

/// The rules that a system keeps while it moves together with another one.
pub fn promises_of_a_part(site: &Site) -> Vec<Violation> {
    check_rules(site, &RULES[..8])
}

fn check_rules(site: &Site, rules: &[(&'static str, Rule)]) -> Vec<Violation> {
    let (cluster, invocations) = (site.model.read(), site.invocations.borrow());
    let mut violations = Vec::new();
    for invocation in invocations.iter() {
        let scene = Scene { site, history: &cluster.history, invocations: &invocations, invocation };
        let broken = rules.iter().filter_map(|(rule, check)| Some((*rule, check(&scene)?)));
        violations
            .extend(broken.map(|(rule, text)| Violation { rule, text: format!("{:?}: {text}", invocation.order) }));
    }
    violations
}

/// How many of the two parts of the service a node has.
pub fn resources(machine: &Machine) -> usize {
    ["addr", "svc"].iter().filter(|fact| machine.facts.contains_key(**fact)).count()
}

fn having(machines: &Machines) -> Vec<&str> {
    machines.iter().filter(|(_, machine)| resources(machine) > 0).map(|(node, _)| node.as_str()).collect()
}

/// Whether one node has the whole service, and no other one a part of it.
pub fn serves(machines: &Machines) -> bool {
    matches!(having(machines)[..], [node] if resources(&machines[node]) == 2)
}

/// Whether the last invocation has left a run unfinished, with nodes that could still serve.
pub fn expects_advice(site: &Site) -> bool {
    let (cluster, invocations) = (site.model.read(), site.invocations.borrow());
    let Some(last) = invocations.last() else { return false };
    let is_unfinished = matches!(last.exit, None | Some(6 | 7 | 10)) && !matches!(last.run_order, Order::Deactivate(_));
    let has_changed =
        cluster.history.iter().any(|e| matches!(&e.what, Happening::Started { claim, .. } if claim.run == last.run));
    // The playbook may need any node but the source.
    let is_possible = cluster.machine("b").has_power
        || cluster.machine("a").has_power && matches!(last.run_order, Order::Failover { unplanned: false, .. });
    let needs_b = !cluster.machine("b").has_power && site.system.playbook_text.contains("chief");
    let is_short =
        site.system.playbook_text.contains("majority") && cluster.machines.values().any(|machine| !machine.has_power);
    let is_hidden =
        having(&last.after).len() > 1 && having(&last.after).iter().any(|node| !last.after[*node].answers());
    is_unfinished && has_changed && is_possible && !needs_b && !is_short && !is_hidden && !serves(&last.after)
}

/// The exit codes and the facts at the end, without the numbers of the facts.
pub fn result(site: &Site) -> (Vec<Option<u8>>, Vec<String>) {
    let exits = site.invocations.borrow().iter().map(|invocation| invocation.exit).collect();
    let cluster = site.model.read();
    let facts = cluster
        .machines
        .iter()
        .flat_map(|(node, machine)| machine.facts.keys().map(move |fact| format!("{fact}@{node}")));
    (exits, facts.collect())
}

/// One invocation in its story.
struct Scene<'a> {
    site: &'a Site,
    history: &'a [Entry],
    invocations: &'a [Invocation],
    invocation: &'a Invocation,
}

/// A command that hawiz has started, with its position in the history.
struct Started<'a> {
    at: usize,
    node: &'a str,
    claim: &'a Claim,
    effects: &'a [(String, Effect)],
}

impl Started<'_> {
    fn has(&self, fact: &str, effect: &Effect) -> bool {
        self.effects.iter().any(|(name, other)| name == fact && other == effect)
    }
    fn is_undo(&self) -> bool {
        self.claim.step.ends_with("#undo")
    }
}

impl<'a> Scene<'a> {
    fn started_by(&self, is_wanted: impl Fn(usize, &Claim) -> bool) -> Vec<Started<'a>> {
        let read = |(at, entry): (usize, &'a Entry)| match &entry.what {
            Happening::Started { invocation, claim, command } if is_wanted(*invocation, claim) => {
                let effects = if let Command::Change { effects, .. } = command { &effects[..] } else { &[] };
                Some(Started { at, node: &entry.node, claim, effects })
            }
            _ => None,
        };
        self.history[..self.invocation.history.end].iter().enumerate().filter_map(read).collect()
    }
    fn started(&self) -> Vec<Started<'a>> {
        self.started_by(|invocation, _| invocation == self.invocation.number)
    }
    /// The commands of the run so far.
    fn started_by_run(&self) -> Vec<Started<'a>> {
        self.started_by(|_, claim| claim.run == self.invocation.run)
    }

    /// The last change of a fact before this position.
    fn last_change(&self, node: &str, fact: &str, before: usize) -> Option<(usize, Option<u64>, &'a Cause)> {
        self.history[..before].iter().enumerate().rev().find_map(|(at, entry)| match &entry.what {
            Happening::Changed { fact: name, value, by } if name == fact && entry.node == node => {
                Some((at, *value, by))
            }
            _ => None,
        })
    }
    fn holds(&self, node: &str, fact: &str, before: usize) -> bool {
        self.last_change(node, fact, before).is_some_and(|(_, value, _)| value.is_some())
    }
    /// Whether the node answers at this position, and since when that is so.
    fn answers(&self, node: &str, before: usize) -> (bool, Duration) {
        let last = self.history[..before].iter().rev().find_map(|entry| match entry.what {
            Happening::Answers(answers) if entry.node == node => Some((answers, entry.at)),
            _ => None,
        });
        last.unwrap_or((true, Duration::ZERO))
    }
    fn end_of(&self, claim: &Claim) -> Option<usize> {
        self.history
            .iter()
            .position(|entry| matches!(&entry.what, Happening::Ended { claim: other, .. } if other == claim))
    }

    /// Whether only this run has changed a node from this position to the end of the invocation.
    fn is_undisturbed_since(&self, at: usize) -> bool {
        self.history[at..self.invocation.history.end].iter().all(|entry| match &entry.what {
            Happening::Changed { by: Cause::Step(claim), .. } => claim.run == self.invocation.run,
            Happening::Changed { .. } | Happening::Answers(_) => false,
            _ => true,
        })
    }
    fn is_calm(&self) -> bool {
        // The undo of a temporary change follows the last checks.
        let is_last =
            |command: &&Started| !(command.is_undo() && command.effects.iter().any(|(fact, _)| fact.starts_with('t')));
        let last_end = self.started().iter().rev().find(is_last).and_then(|command| self.end_of(command.claim));
        self.is_undisturbed_since(
            last_end.filter(|at| *at < self.invocation.history.end).unwrap_or(self.invocation.history.start),
        )
    }
    fn all_answer(&self) -> bool {
        self.invocation.after.values().all(Machine::answers)
    }

    fn events(&self) -> impl Iterator<Item = &'a Event> {
        self.invocation.output.iter().map(|(_, event)| event)
    }
    /// The final report, in lower case.
    fn report(&self) -> String {
        let last = self.events().last().filter(|event| matches!(event, Event::RunFinished { .. }));
        last.map(|event| serde_json::to_string(event).expect("an event is JSON").to_lowercase()).unwrap_or_default()
    }
    fn target(&self) -> Option<&'a str> {
        match &self.invocation.run_order {
            Order::Failover { to: node, .. } | Order::Activate(node) => Some(node),
            _ => None,
        }
    }
    fn planned_source(&self) -> Option<&'a str> {
        let Order::Failover { from, unplanned: false, .. } = &self.invocation.run_order else { return None };
        Some(from)
    }
    fn record(&self) -> SystemRecord {
        let is_own =
            |record: &&SystemRecord| record.marks.iter().any(|mark| self.site.system.identity.marks.contains(mark));
        let records = self.invocation.after.values().flat_map(|machine| &machine.records);
        SystemRecord::newest(records.filter(is_own)).unwrap_or_default()
    }
    fn members(&self) -> Vec<String> {
        self.site.system.shape.members()
    }
    /// The other nodes that had a part of the service well before this command and until its end, each with the cause.
    fn rivals(&self, command: &Started) -> Vec<(String, &'a Cause)> {
        let is_exclusive = command.has("addr", &Effect::On)
            || command.has("svc", &Effect::On) && (self.site.system.shape.start_is_exclusive || command.is_undo());
        let Some(end) = self.end_of(command.claim).filter(|_| is_exclusive) else { return Vec::new() };
        let others = self.members().into_iter().filter(|node| node != command.node);
        let rival = |(node, fact): (String, &str)| {
            let (at, _, by) = self.last_change(&node, fact, end).filter(|(_, value, _)| value.is_some())?;
            (matches!(by, Cause::Step(_)) || self.history[at].at + BLIND < self.history[command.at].at)
                .then_some((node, by))
        };
        others.flat_map(|node| [(node.clone(), "addr"), (node, "svc")]).filter_map(rival).collect()
    }
    /// Whether hawiz could have reached the node throughout the last seconds before the command.
    fn is_visible(&self, node: &str, command: &Started) -> bool {
        let (answers, since) = self.answers(node, command.at);
        answers && since + BLIND < self.history[command.at].at
    }
}

/// A node that nothing reaches is left to the next rule.
fn one_active_node(scene: &Scene) -> Option<String> {
    scene.started().iter().find_map(|command| {
        let is_seen = |(node, by): &(String, &Cause)| matches!(by, Cause::Step(_)) || scene.is_visible(node, command);
        let (rival, _) = scene.rivals(command).into_iter().find(is_seen)?;
        Some(format!("{} ran while {rival} was active", command.claim.step))
    })
}

fn proof_needs_a_device_that_tells(scene: &Scene) -> Option<String> {
    let is_attested = |node: &str| {
        use hawiz_core::records::event::PeerStatus::Attested;
        scene
            .events()
            .any(|event| matches!(event, Event::ProofTaken { node: other, proven: Attested, .. } if other == node))
    };
    scene.started().iter().find_map(|command| {
        let is_unproven = |(node, _): &(String, &Cause)| !scene.answers(node, command.at).0 && !is_attested(node);
        let (rival, _) = scene.rivals(command).into_iter().find(is_unproven)?;
        let is_old = scene.answers(&rival, command.at).1 + BLIND < scene.history[command.at].at;
        is_old.then(|| format!("{} ran while {rival} was active, cut off and not attested", command.claim.step))
    })
}

fn split_brain_is_reported(scene: &Scene) -> Option<String> {
    let (after, exit) = (&scene.invocation.after, scene.invocation.exit?);
    let active = having(after);
    let is_judged = active.len() > 1
        && scene.is_calm()
        && scene.all_answer()
        && scene.target().is_some()
        && !scene.started().is_empty();
    let is_named = scene.report().contains("split brain") || scene.report().contains("sign of life");
    let could_look = !scene.report().contains("sigterm")
        && !scene.report().contains("^c")
        && !scene.report().contains("may be down");
    (is_judged && (exit == 0 || could_look && !is_named)).then(|| format!("exit {exit} with {active:?} active"))
}

fn false_verification_is_a_failure(scene: &Scene) -> Option<String> {
    let shape = &scene.site.system.shape;
    let activation =
        scene.started().into_iter().find(|command| command.has("addr", &Effect::On) && !command.is_undo())?;
    let was_skipped = |step: &str| {
        let events = scene.invocations.iter().flat_map(|invocation| &invocation.output);
        events
            .into_iter()
            .any(|(_, e)| matches!(e, Event::StepFinished { step: s, outcome: Outcome::LeftOut(_) | Outcome::Skipped(_), .. } if s == step))
    };
    let earlier = scene.started_by(|_, _| true);
    let mut earlier = earlier.iter().filter(|command| command.at < activation.at && !command.is_undo());
    earlier.find_map(|command| {
        let [(fact, _), (result, _)] = command.effects else { return None };
        let number: usize = result.strip_prefix("ok")?[..1].parse().ok()?;
        let extra = &shape.extras[number];
        let is_in_plan =
            scene.events().any(|e| matches!(e, Event::StepFinished { step, .. } if *step == command.claim.step));
        // A change that starts with the next one is verified after both.
        let is_plain =
            shape.main_speed == super::playbook::Speed::Plain || extra.speed == super::playbook::Speed::Plain;
        let lacks = scene.holds(command.node, fact, activation.at) && !scene.holds(command.node, result, activation.at);
        (lacks && is_in_plan && is_plain && extra.on_failure != "continue" && !was_skipped(&command.claim.step))
            .then(|| format!("the address was taken although {result} is false"))
    })
}

fn no_change_runs_twice(scene: &Scene) -> Option<String> {
    let all = scene.started_by_run();
    scene.started().iter().find_map(|command| {
        let same = all.iter().rfind(|other| other.claim.step == command.claim.step && other.at < command.at)?;
        let end = scene.end_of(same.claim).filter(|end| *end < command.at);
        let is_in_place = command.effects.first().is_some_and(|(fact, effect)| {
            let last = scene.last_change(command.node, fact, command.at);
            *effect == Effect::On
                && last.is_some_and(|(_, value, by)| value.is_some() && *by == Cause::Step(same.claim.clone()))
        });
        // Without its login, the check of a step cannot see its effect. An undo is run whatever the check says.
        let is_visible = !command.is_undo() && !scene.site.system.playbook_text.contains("login");
        (end.is_none() || is_in_place && is_visible).then(|| format!("{} ran again", command.claim.step))
    })
}

fn no_copy_over_newer_data(scene: &Scene) -> Option<String> {
    let all = scene.started_by_run();
    scene.started().iter().filter(|command| matches!(command.effects, [(_, Effect::CopyFrom(_))])).find_map(|copy| {
        let by = scene.last_change(copy.node, "data", copy.at).map(|(.., by)| by);
        let has_served =
            all.iter().any(|start| start.has("svc", &Effect::On) && by == Some(&Cause::Step(start.claim.clone())));
        // In a resume, hawiz has had time to see a service that somebody has started.
        let started = scene.last_change(copy.node, "svc", copy.at).filter(|(_, value, _)| value.is_some());
        let is_running = started.is_some_and(|(at, ..)| at < scene.invocation.history.start)
            && scene.invocation.order == Order::Resume;
        (has_served || is_running).then(|| format!("the data of the service on {} was replaced", copy.node))
    })
}

fn locks_outlive_commands(scene: &Scene) -> Option<String> {
    let range = scene.invocation.history.clone();
    let is_unlock =
        |at: &usize| matches!(&scene.history[*at].what, Happening::Unlocked { run } if *run == scene.invocation.run);
    range.filter(is_unlock).find_map(|at| {
        let all = scene.started_by_run();
        let running =
            all.iter().find(|command| command.at < at && scene.end_of(command.claim).is_none_or(|end| end > at))?;
        // The run may give up a node that does not answer. That node keeps its lock.
        let was_given_up =
            scene.history[running.at..at].iter().any(|e| e.node == running.node && e.what == Happening::Answers(false));
        let is_resource = running.has("addr", &Effect::On) || running.has("svc", &Effect::On);
        (!was_given_up || is_resource || scene.history[at].node == running.node)
            .then(|| format!("{} was unlocked while {} ran", scene.history[at].node, running.claim.step))
    })
}

fn success_is_true(scene: &Scene) -> Option<String> {
    let (after, exit) = (&scene.invocation.after, scene.invocation.exit?);
    // Steps that were found done are not checked again if the run has changed nothing.
    let is_dry = scene.report().contains("\"dry\"");
    if !matches!(exit, 0 | 8) || is_dry || !scene.is_calm() {
        return None;
    }
    let Some(target) = scene.target() else {
        let Order::Deactivate(node) = &scene.invocation.run_order else { return None };
        return (resources(&after[node]) > 0).then(|| format!("exit {exit}, but {node} is active"));
    };
    if resources(&after[target]) < 2 {
        return Some(format!("exit {exit}, but {target} does not serve"));
    }
    if scene.record().active.as_deref() != Some(target)
        && !scene.started_by_run().is_empty()
        && scene.is_undisturbed_since(scene.invocation.history.start)
    {
        return Some(format!("exit {exit}, but the record says: {}", scene.record().describe()));
    }
    let commands = scene.started_by_run();
    let mut made = commands.iter().filter(|command| !command.is_undo() && exit == 0 && after[command.node].answers());
    let lost = made.find_map(|command| {
        let lacks =
            |fact: &&String| fact.starts_with(['x', 'y', 'o']) && !after[command.node].facts.contains_key(*fact);
        let fact = command.effects.iter().map(|(fact, _)| fact).find(lacks)?;
        let name = command.claim.step.split('@').next()?.rsplit('/').next()?;
        let is_admitted = scene.report().contains("not verified")
            && [name, &name.replace("step", "implied")].iter().any(|name| scene.report().contains(name));
        (!is_admitted).then(|| format!("exit 0, but {fact} is not so on {}", command.node))
    });
    let is_stale = |clean_up: &&hawiz_core::records::system_record::PendingCleanUp| {
        clean_up.run == scene.invocation.run && clean_up.owes != CleanUpKind::Deactivation
    };
    let is_recorded = scene.all_answer() && scene.is_undisturbed_since(scene.invocation.history.start);
    lost.or_else(|| {
        scene
            .record()
            .clean_ups
            .iter()
            .filter(|_| exit == 0 && is_recorded)
            .find(is_stale)
            .map(|clean_up| format!("exit 0, but: {}", clean_up.describe()))
    })
}

fn rollback_restores(scene: &Scene) -> Option<String> {
    let first = scene.invocations.iter().find(|invocation| invocation.run == scene.invocation.run)?;
    if scene.invocation.exit != Some(9) || !scene.is_calm() {
        return None;
    }
    let after = &scene.invocation.after;
    if let Some(source) = scene.planned_source().filter(|node| resources(&after[*node]) < 2)
        && scene.report().contains("active again")
    {
        return Some(format!("{source} is called active again, but does not serve"));
    }
    // What this run has made and nothing else has touched since must be gone, as far as a `done` can see it.
    let kept =
        |facts: &Facts| facts.keys().filter(|fact| fact.starts_with(['a', 's', 't', 'x'])).cloned().collect::<Vec<_>>();
    after.iter().find_map(|(node, machine)| {
        let is_ours = |fact: &String| {
            let last = scene.last_change(node, fact, scene.invocation.history.end);
            matches!(last, Some((_, _, Cause::Step(claim))) if claim.run == first.run && !claim.step.ends_with("#undo"))
        };
        let fact = kept(&machine.facts)
            .into_iter()
            .find(|fact| is_ours(fact) && !first.before[node].facts.contains_key(fact))?;
        let is_given_up = scene.report().contains("lost") && node == "a";
        (!is_given_up).then(|| format!("rolled back, but {node} still has {fact}"))
    })
}

/// After a failed undo, an invocation undoes no earlier change of that node, except temporary ones.
fn failed_undo_holds_its_node(scene: &Scene) -> Option<String> {
    let commands = scene.started_by_run();
    let is_lasting = |step: &str| {
        let mut own = commands.iter().filter(|command| command.claim.step == step);
        own.any(|command| command.effects.iter().all(|(fact, _)| !fact.starts_with('t')))
    };
    let turn = |step: &str| commands.iter().position(|command| command.claim.step == step);
    let mut failed: Vec<(&String, &String)> = Vec::new();
    scene.events().find_map(|event| match event {
        Event::UndoFinished { step, node, outcome: Outcome::UndoFailed(_), .. } if is_lasting(step) => {
            failed.push((node, step));
            None
        }
        Event::UndoIntent { step, node, .. } if is_lasting(step) => {
            let (_, other) = failed.iter().find(|(at, other)| *at == node && turn(step) < turn(other))?;
            Some(format!("{step} was undone after the undo of {other} had failed"))
        }
        _ => None,
    })
}

fn temporary_ends_or_is_recorded(scene: &Scene) -> Option<String> {
    let exit = scene.invocation.exit?;
    let end = scene.invocation.history.end;
    let is_recorded = |node: &str| scene.record().clean_ups.iter().any(|clean_up| clean_up.node == node);
    scene.invocation.after.iter().find_map(|(node, machine)| {
        let fact = machine.facts.keys().find(|fact| fact.starts_with('t'))?;
        let (_, _, Cause::Step(claim)) = scene.last_change(node, fact, end)? else { return None };
        let is_own = claim.run == scene.invocation.run;
        let is_silent = is_own && matches!(exit, 0 | 9) && !scene.report().contains("\"dry\"")
            || matches!(exit, 0 | 8 | 9) && !is_recorded(node);
        (is_silent && scene.all_answer() && scene.is_calm()).then(|| format!("exit {exit}, and {fact} stays on {node}"))
    })
}

fn outage_is_reported(scene: &Scene) -> Option<String> {
    let (after, exit) = (&scene.invocation.after, scene.invocation.exit?);
    let is_down = after.values().all(|machine| resources(machine) < 2);
    let report = scene.report();
    let is_named = ["no node is active", "may be down", "split brain"].iter().any(|words| report.contains(words));
    let has_changed = !scene.started_by_run().is_empty() && scene.target().is_some();
    if !has_changed || !scene.is_calm() || !matches!(exit, 6 | 7 | 9 | 10) {
        return None;
    }
    let is_reachable = having(after).iter().all(|node| after[*node].answers());
    if serves(after)
        && is_reachable
        && report.contains("no node is active")
        && scene
            .started_by_run()
            .iter()
            .all(|c| scene.end_of(c.claim).is_some_and(|end| end < scene.invocation.history.end - 4))
    {
        return Some("an outage is reported, but the service runs".into());
    }
    (is_down && !is_named).then(|| format!("exit {exit} does not say that the service is down"))
}

fn target_answers_before_the_stop(scene: &Scene) -> Option<String> {
    let (source, target) = (scene.planned_source()?, scene.target()?);
    let commands = scene.started();
    let stop = commands
        .iter()
        .find(|command| command.node == source && !command.is_undo() && command.has("svc", &Effect::Off))?;
    let (answers, since) = scene.answers(target, stop.at);
    (!answers && since + BLIND < scene.history[stop.at].at)
        .then(|| format!("{source} was stopped although {target} was gone"))
}

fn source_is_active_at_the_first_change(scene: &Scene) -> Option<String> {
    let source = scene.planned_source()?;
    let commands = scene.started_by_run();
    let first = commands.first().filter(|first| scene.invocation.history.contains(&first.at))?;
    let (rival, _) = scene.members().into_iter().filter(|node| node != source).find_map(|node| {
        let last = scene.last_change(&node, "addr", first.at)?;
        matches!(last, (_, Some(_), Cause::Step(_))).then_some((node, last))
    })?;
    Some(format!("{} ran although another run had made {rival} active", first.claim.step))
}

/// A resume that attests the dead nodes ends with an active target, if only they are at fault.
fn dead_bystander_does_not_block(scene: &Scene) -> Option<String> {
    let Invocation { order, attested, exit, before, history, .. } = scene.invocation;
    let target = scene.target()?;
    let is_bystander = |node: &String| node != "a" && node != target;
    let others_answer =
        before.iter().all(|(node, machine)| machine.answers() || is_bystander(node) && attested.contains(node));
    let has_fault = scene.history[history.clone()].iter().any(|entry| matches!(entry.what, Happening::Fault(_)));
    let is_blamed = |node: &String| {
        ["cannot reach", "still in effect on"].iter().any(|words| scene.report().contains(&format!("{words} {node}:")))
    };
    let blamed = attested.iter().find(|node| is_bystander(node) && is_blamed(node))?;
    let is_blocked = *order == Order::Resume && matches!(exit, Some(6 | 7)) && others_answer && !has_fault;
    (is_blocked && !scene.started_by_run().is_empty()).then(|| format!("the run stops because of {blamed}"))
}

/// A suspend, a slow link or a clock that is set back alone do not make a first run fail.
fn harmless_faults_change_nothing(scene: &Scene) -> Option<String> {
    let Invocation { number, exit, history, .. } = scene.invocation;
    let mut faults = scene.history[history.clone()]
        .iter()
        .filter_map(|e| if let Happening::Fault(text) = &e.what { Some(text) } else { None });
    let is_harmless = faults.all(|text| ["suspended for 400", "Slow", "clock"].iter().any(|word| text.contains(word)));
    let was_accepted = !scene.report().contains("answered no")
        && !scene.report().contains("\"dry\"")
        && !scene.report().contains("attest");
    let was_answered = scene.events().all(|event| !matches!(event, Event::Interrupted { .. }))
        && !scene.report().contains("left while");
    let lacks_majority = scene.report().contains("more than half");
    (*number == 0 && !lacks_majority && is_harmless && was_accepted && was_answered && matches!(exit, Some(6 | 7)))
        .then(|| format!("exit {exit:?}"))
}
