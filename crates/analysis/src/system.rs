//! The plans that are examined, and what a node takes and releases in them.

use crate::fact::{Class, State, Statement};
use crate::script::has_word;
use crate::step::{Part, Reader, Step};
use hawiz_core::plan::{Plan, Procedure, SourceFile};
use hawiz_core::problem::Problem;
use hawiz_playbook::planner::{FailoverRequest, Origins, PlanRequest, plan_with_origins};
use hawiz_playbook::playbook::Playbook;
use hawiz_playbook::site::Site;
use std::collections::BTreeMap;

/// The rules compare each step with each other one, and each step has its own faults.
const MAX_STEPS: usize = 600;

/// A command that begins a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Order {
    /// From the first node to the second one.
    Planned,
    Back,
    Unplanned,
    /// On the first node, as the next one.
    Settle,
    Rejoin,
    /// On the second node.
    Activate,
}

pub(crate) struct Course {
    pub plan: Plan,
    pub origins: Origins,
    pub steps: Vec<Step>,
}

impl Course {
    pub fn reader(&self) -> Reader<'_> {
        Reader { plan: &self.plan, origins: &self.origins }
    }
    pub fn changes(&self) -> impl DoubleEndedIterator<Item = &Step> + Clone {
        self.steps.iter().filter(|step| step.is_change() && step.part != Part::Fence)
    }
    pub fn step(&self, instance: &str) -> Option<&Step> {
        self.steps.iter().find(|step| step.planned.instance == instance)
    }
    /// Whether a step of `failover` itself stands for a part that the playbook does not have, or adds to it.
    fn adds_to(&self, step: &Step, node: Option<&str>) -> bool {
        let is_reversed = || self.changes().any(|other| other.part == Part::Other && other.opposes(step));
        step.part == Part::Other && Some(step.node.as_str()) == node && !step.planned.temporary && !is_reversed()
    }
    /// The changes of a failover that make its target active.
    pub fn takes(&self) -> Vec<&Step> {
        self.changes().filter(|s| s.part == Part::Activate || self.adds_to(s, self.plan.target.as_deref())).collect()
    }
    /// The changes of a failover that make its source inactive, or a standby.
    pub fn releases(&self) -> Vec<&Step> {
        self.changes().filter(|s| s.part == Part::Deactivate || self.adds_to(s, self.plan.source())).collect()
    }
}

pub(crate) struct System {
    pub first: String,
    pub second: String,
    /// It has at least the planned failover and the way back.
    pub courses: BTreeMap<Order, Course>,
    pub unplannable: Vec<(Order, Problem)>,
    /// The checks of `inactive`, by node.
    pub inactive: BTreeMap<String, Vec<Step>>,
    /// What `standby` asks of the first node.
    pub standby: Vec<Statement>,
    /// The connections between steps that the text does not state.
    pub assumptions: Vec<String>,
}

impl System {
    /// Fails with the reason why there is nothing to examine.
    pub fn plan(playbook: &Playbook, site: &Site) -> Result<System, String> {
        let group = playbook.groups.first().map(|group| group.as_str());
        let mut nodes =
            site.nodes.iter().filter(|(_, node)| node.group.as_ref().map(|g| g.as_str()).or(group) == group);
        let (Some((first, _)), Some((second, _))) = (nodes.next(), nodes.next()) else {
            return Err("a failover needs two nodes in the site file".into());
        };
        let (first, second) = (first.value.clone(), second.value.clone());
        let failover = |from: &str, to: &str, unplanned| PlanRequest {
            procedure: Procedure::Failover,
            roles: Some(FailoverRequest { from: Some(from.into()), to: Some(to.into()), unplanned }),
            ..PlanRequest::default()
        };
        let on_first = |name: &str| {
            playbook.procedure(name)?;
            Some(PlanRequest { procedure: name.into(), target: Some(first.clone()), ..PlanRequest::default() })
        };
        let settle = if playbook.standby().is_some() { "rejoin" } else { "deactivate" };
        let requests = [
            (Order::Planned, Some(failover(&first, &second, false))),
            (Order::Back, Some(failover(&second, &first, false))),
            (Order::Unplanned, Some(failover(&first, &second, true))),
            (Order::Settle, playbook.procedure(Procedure::Inactive).and(on_first(settle))),
            (Order::Rejoin, on_first("rejoin")),
            (Order::Activate, on_first("activate").map(|r| PlanRequest { target: Some(second.clone()), ..r })),
        ];
        let (mut courses, mut unplannable) = (BTreeMap::new(), Vec::new());
        for (order, request) in requests {
            let Some(mut request) = request else { continue };
            // The system record has the name of the playbook.
            request.sources.push(SourceFile { what: "playbook".into(), path: "model".into(), digest: String::new() });
            match plan_with_origins(playbook, site, &request) {
                Ok((plan, _)) if plan.steps().count() > MAX_STEPS => {
                    return Err(format!("a plan has more than {MAX_STEPS} steps; use a site file with fewer nodes"));
                }
                Ok((plan, origins)) => drop(courses.insert(order, course(plan, origins, [&first, &second]))),
                Err(problems) if order <= Order::Back => {
                    let what = if order == Order::Back { "the way back" } else { "a failover" };
                    let cause = problems.first().map_or("", |problem| &problem.message);
                    return Err(format!("{what} cannot be planned: {cause}"));
                }
                Err(problems) => unplannable.extend(problems.into_iter().next().map(|problem| (order, problem))),
            }
        }
        let reader = courses[&Order::Planned].reader();
        let proofs = reader.plan.proof.iter().chain(&reader.plan.undone);
        let inactive = proofs
            .map(|proof| {
                (proof.node.clone(), proof.steps.iter().filter_map(|step| reader.step(0, None, step)).collect())
            })
            .collect();
        let asked = |course: &Course| -> Vec<Statement> {
            let checks = course.plan.standby.iter().flat_map(|proof| &proof.steps);
            checks.filter_map(|step| course.reader().step(0, None, step)).flat_map(|check| check.asks).collect()
        };
        let standby = courses.get(&Order::Rejoin).map(asked).unwrap_or_default();
        let mut system = System { first, second, courses, unplannable, inactive, standby, assumptions: Vec::new() };
        crate::links::connect(&mut system);
        Ok(system)
    }

    pub fn planned(&self) -> &Course {
        &self.courses[&Order::Planned]
    }
    pub fn back(&self) -> &Course {
        &self.courses[&Order::Back]
    }
    pub fn changes(&self) -> impl Iterator<Item = &Step> + Clone {
        self.courses.values().flat_map(Course::changes)
    }
    /// What the first or the second node takes when it becomes active, and what it releases later.
    pub fn life_of(&self, node: &str) -> (Vec<&Step>, Vec<&Step>) {
        let (to, from) = if node == self.first { (self.back(), self.planned()) } else { (self.planned(), self.back()) };
        (to.takes(), from.releases())
    }
    /// What `inactive` asks of a node, with the check that asks it.
    pub fn proof_of(&self, node: &str) -> impl Iterator<Item = (&Step, &Statement)> + use<'_> {
        self.inactive.get(node).into_iter().flatten().flat_map(|check| check.asks.iter().map(move |ask| (check, ask)))
    }
    /// The check of `inactive` that is false after this change.
    pub fn check_ended_by(&self, step: &Step, node: &str) -> Option<&Step> {
        self.proof_of(node).find(|(_, asked)| step.ends(asked)).map(|(check, _)| check)
    }
    pub fn is_in_proof(&self, statement: &Statement) -> bool {
        self.inactive.values().flatten().flat_map(|check| &check.asks).any(|asked| asked.fact == statement.fact)
    }
    /// Whether some change decides this statement, on any node.
    pub fn is_modelled(&self, statement: &Statement) -> bool {
        self.changes().flat_map(|step| &step.effects).any(|effect| effect.fact.is_like(&statement.fact))
    }
    pub fn active_nodes(&self, state: &State) -> Vec<String> {
        self.inactive.keys().filter(|node| self.proof_of(node).any(|(_, asked)| state.denies(asked))).cloned().collect()
    }
    /// The name and the address of a node.
    pub fn hosts_of(&self, node: &str) -> Vec<String> {
        let address = self.planned().plan.node(node).and_then(|node| node.address.clone());
        address.into_iter().chain([node.to_string()]).collect()
    }

    /// The first node serves. If only one node may be active, the others have released everything.
    pub fn initial_state(&self) -> State {
        let mut state = State::default();
        let is_shared = self.inactive.is_empty() && self.planned().changes().all(|step| !step.planned.exclusive);
        let rejoin = self.courses.get(&Order::Rejoin);
        for node in [&self.second, &self.first] {
            let (takes, releases) = self.life_of(node);
            if *node == self.first || is_shared {
                let lasts = |take: &&&Step| {
                    let is_released = releases.iter().any(|release| release.opposes(take));
                    is_released || take.class() == Class::Route || self.check_ended_by(take, node).is_some()
                };
                takes.iter().filter(lasts).flat_map(|take| &take.effects).for_each(|effect| state.set(effect, None));
                let is_held = |asked: &Statement| {
                    takes.iter().any(|take| take.ends(asked)) || releases.iter().any(|r| r.brings(asked))
                };
                self.proof_of(node)
                    .filter(|(_, asked)| is_held(asked))
                    .for_each(|(_, asked)| state.set(&asked.negated(), None));
                continue;
            }
            let paired =
                releases.iter().flat_map(|release| &release.effects).filter(|e| takes.iter().any(|take| take.ends(e)));
            let is_rejoined =
                |effect: &&Statement| rejoin.is_some_and(|r| r.changes().any(|s| s.ends(&effect.on(&self.first))));
            paired.filter(|e| !is_rejoined(e)).for_each(|e| state.set(e, None));
        }
        for node in self.inactive.keys().filter(|node| **node != self.first) {
            self.proof_of(node).for_each(|(_, asked)| state.set(asked, None));
        }
        state
    }
}

/// The words that mean this node and no other one: its name, its address and its variables.
fn marks(plan: &Plan, node: &str) -> Vec<String> {
    let values =
        |own: bool| plan.nodes.iter().filter(move |n| (n.name == node) == own).flat_map(|n| &n.vars).map(|(_, v)| v);
    let vars = values(true).filter(|value| value.0.len() > 3 && !values(false).any(|other| other == *value));
    let address = plan.node(node).and_then(|node| node.address.clone());
    let all = address.into_iter().chain([node.to_string()]).chain(vars.map(|value| value.to_display()));
    all.filter(|mark| mark.len() > 1).collect()
}

fn course(plan: Plan, origins: Origins, pair: [&str; 2]) -> Course {
    let reader = Reader { plan: &plan, origins: &origins };
    let all = plan.stages.iter().flat_map(|stage| stage.steps.iter().map(move |step| (stage, step)));
    let mut steps: Vec<Step> =
        all.enumerate().filter_map(|(at, (stage, step))| reader.step(at, Some(stage), step)).collect();
    for node in pair {
        let marks = marks(&plan, node);
        for step in &mut steps {
            // The name server may be one of the nodes.
            let text = if step.class() == Class::Route { &step.own().values[0] } else { &step.script.whole };
            // In a script, a name such as `primary` may also be a word of a command.
            let is_value = |mark: &String| {
                let mut is_value = !step.is_script() || !mark.chars().all(char::is_alphabetic);
                step.planned.for_commands(|c| is_value |= c.binds.iter().any(|(_, value)| value.0 == mark.as_bytes()));
                is_value
            };
            if marks.iter().any(|mark| has_word(text, mark) && is_value(mark)) {
                step.named.push(node.into());
            }
        }
    }
    Course { plan, origins, steps }
}
