//! Fencing: makes steps from the fence devices of the site file, or from the playbook's own `fence`.
//!
//! Invariant: `off` is sent to every device before the first one is asked for its status.
//! Invariant: no step runs on the node that is fenced.
//! Invariant: the last step is a check.
//!
//! A node that does not answer may still write to the shared storage.

use super::compile::catalogue_command;
use super::scope::{Binding, Scope, StepLocation};
use super::steps::location;
use super::{FileIndexes, PlanContext, PlanExtras, PlanRequest, Planner, RoleBindings};
use crate::playbook::{Located, Playbook, Stage, Step};
use crate::site::{self, Site};
use hawiz_core::catalog::{self, ParamResolver};
use hawiz_core::plan::time_limits::{DEADLINE, patience};
use hawiz_core::plan::{self, ExitMeaning, Look, OnFailure, Plan, StepKind, TrueOn, Undo};
use hawiz_core::problem::Problems;
use hawiz_core::shell::{ShellCommand, Stdin, StdinPart, Value, Word};
use std::ops::Range;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// A fence device with a label that identifies it.
struct DeviceCommand<'a> {
    fence: &'a site::FenceDevice,
    label: String,
    /// Its options, one a line.
    options: Vec<StdinPart>,
    /// The same as the site file has them, for the digest of the decisions.
    written: Vec<StdinPart>,
}

impl DeviceCommand<'_> {
    fn deadline(&self) -> Duration {
        self.fence.deadline.unwrap_or(DEADLINE)
    }
    /// Returns the agent's input: the action, then the options.
    fn stdin(&self, action: &str) -> Option<Stdin> {
        let action = StdinPart::Text(catalog::fence::action(action));
        Some(std::iter::once(action).chain(self.options.iter().cloned()).collect())
    }
}

impl PlanContext {
    /// Removes the question before the fencing of a node that is off already, because nothing can be lost there. A stage with other
    /// changes keeps its gate.
    pub fn without_question(plan: &mut Plan, node: &str) {
        let Some(fence) = plan.fence_of(node).cloned() else { return };
        let cuts = |s: &plan::Step| fence.steps.contains(&s.instance);
        let stage = plan.stages.iter_mut().find(|s| s.steps.iter().any(|s| s.is_change() && cuts(s)));
        if let Some(stage) = stage.filter(|s| s.steps.iter().all(|s| !s.is_change() || cuts(s))) {
            stage.gate = plan::Gate::Open;
            plan.digest = super::plan_digest(plan);
        }
    }

    /// Returns all fence devices of a site with the command that asks for their status, or the node and the reason if its devices
    /// cannot be asked. `inputs`: values that are not in the site file.
    pub fn devices(
        pb: &Playbook,
        site: &Site,
        inputs: &[(String, Value)],
    ) -> Vec<Result<site::Device, (String, String)>> {
        // An empty default makes an input optional, but is no value that could be given.
        let is_given = |(name, value): &&(String, Value)| {
            !value.is_empty() || pb.input(name).is_none_or(|input| input.default_for.is_empty())
        };
        let req = PlanRequest { sets: inputs.iter().filter(is_given).cloned().collect(), ..PlanRequest::default() };
        let mut problems = Problems::default();
        let mut r = Planner {
            pb,
            site,
            req: &req,
            files: FileIndexes { playbook: 0, site: 0 },
            problems: &mut problems,
            world: PlanContext::default(),
            scripts: Vec::new(),
            checking: None,
            out: PlanExtras::default(),
        };
        r.functions();
        r.inputs();
        r.nodes();
        let env: Vec<(String, Value)> = pb.env.iter().map(|(k, v)| (k.value.clone(), v.as_str().into())).collect();
        let mut out = Vec::new();
        let of_all = r.problems.list.len();
        for (node, _) in site.nodes.iter().filter(|(_, n)| !n.fence.is_empty()) {
            r.out.secrets.clear();
            r.problems.list.truncate(of_all);
            let made = r.devices(&node.value, &StepLocation::Here, &RoleBindings::default());
            r.missed(of_all);
            if let Some(wrong) = r.problems.list.first() {
                out.push(Err((node.value.clone(), wrong.message.clone())));
                continue;
            }
            let secrets = r.secrets();
            for device in made {
                let status = r.status(&device, &StepLocation::Here);
                let library = r.world.functions.library.functions().iter();
                let functions = library.filter(|f| status.functions.iter().any(|n| n == f.name));
                out.push(Ok(site::Device {
                    node: node.value.clone(),
                    functions: functions.map(|f| (f.name.into(), f.body.into())).collect(),
                    env: env.clone(),
                    secrets: secrets.clone(),
                    deadline: device.deadline(),
                    label: device.label,
                    status,
                }));
            }
        }
        out
    }
}

/// Common parts of the steps of a fencing.
pub(super) struct FenceStepTemplate<'a> {
    pub id: &'a str,
    pub on: &'a StepLocation,
    pub items: &'a [(String, Value)],
    pub about: &'a str,
    pub tries: u32,
    pub wait: Duration,
}

impl FenceStepTemplate<'_> {
    pub fn step(
        &self,
        part: &str,
        device: &str,
        title: String,
        what: StepKind,
        deadline: Duration,
        within: Duration,
    ) -> plan::Step {
        let id = format!("{}/{part}", self.id);
        let items: Vec<(String, Value)> =
            self.items.iter().cloned().chain([("device".to_string(), Value::from(device))]).collect();
        let list: Vec<String> = items.iter().map(|(n, v)| format!("{n}={}", v.to_display())).collect();
        let changes = matches!(what, StepKind::Change(_));
        plan::Step {
            instance: format!("{id}@{}[{}]", self.on.key(), list.join(",")),
            id,
            items,
            title: Word::literal(title),
            about: if changes { self.about.to_string() } else { String::new() },
            place: location(self.on),
            what,
            when: None,
            within,
            every: POLL_INTERVAL,
            deadline: Some(deadline),
            look_deadline: deadline,
            tries: if changes { self.tries } else { 1 },
            wait: self.wait,
            on_failure: OnFailure::Stop,
            capture: Vec::new(),
            show: false,
            exclusive: false,
            early: None,
            temporary: false,
            with_previous: false,
            chain: false,
            implied_by: None,
            only_early: false,
            if_reachable: false,
            prefer: None,
            reverses: Vec::new(),
        }
    }
}

impl<'a> Planner<'a> {
    /// Returns the devices of a node with the values of their options.
    fn devices(&mut self, node: &str, on: &StepLocation, cast: &RoleBindings) -> Vec<DeviceCommand<'a>> {
        let site = self.site;
        let Some((_, found)) = site.nodes.iter().find(|(n, _)| n.value == node) else { return Vec::new() };
        let mut out: Vec<DeviceCommand> = Vec::new();
        for (number, fence) in found.fence.iter().enumerate() {
            let (mut options, mut written) = (Vec::new(), Vec::new());
            let mut words = vec![fence.agent.value.clone()];
            let mut wrong = Vec::new();
            // In a fence table `{node}` means the node that is fenced.
            let about = RoleBindings { target: Some(node.to_string()), ..cast.clone() };
            let mut scope = Scope::new(&self.world, on.clone(), &about);
            scope.loops.push(("node".into(), Binding::Node(node.to_string())));
            for (name, value) in &fence.options {
                let filled = scope.fill_stdin(&value.value).and_then(|parts| {
                    let mut known =
                        parts.iter().filter_map(|p| if let StdinPart::Text(v) = p { Some(v) } else { None });
                    let fits = known.try_for_each(catalog::fence::option);
                    fits.map(|()| parts).map_err(|why| format!("the option `{}`: {why}", name.value))
                });
                match filled {
                    Ok(parts) if scope.take_runtime_vars().is_empty() => {
                        if matches!(name.as_str(), "ip" | "ipaddr" | "plug" | "port") {
                            words.extend(parts.iter().filter_map(|p| match p {
                                StdinPart::Text(v) => Some(v.to_display()),
                                _ => None,
                            }));
                        }
                        let line = |value: &[StdinPart]| {
                            [
                                &[StdinPart::Text(format!("{}=", name.value).into())],
                                value,
                                &[StdinPart::Text("\n".into())],
                            ]
                            .concat()
                        };
                        written.extend(line(&parts));
                        let secret = site::FenceDevice::secret(node, number, name, value);
                        options.extend(line(&secret.map_or(parts, |secret| vec![StdinPart::Secret(secret.name)])));
                    }
                    Ok(_) => wrong
                        .push((value.span.clone(), "an option of a fence device must be known when planning".into())),
                    Err(why) => wrong.push((value.span.clone(), why)),
                }
            }
            for (span, why) in wrong {
                self.site_problem(Some(&span), why);
            }
            let label = words.join(" ");
            if out.iter().any(|d| d.label == label) {
                let text = format!("two fence devices of `{node}` cannot be told apart: {label}");
                self.site_problem(Some(&fence.span), text).hint =
                    Some("give each the `ip` or `plug` that is its own; one device is there once".into());
            }
            self.out.secrets.extend(options.iter().filter_map(|p| match p {
                StdinPart::Secret(s) => Some(s.clone()),
                _ => None,
            }));
            out.push(DeviceCommand { fence, label, options, written });
        }
        out
    }

    /// Returns the command that asks a device whether the power is off.
    fn status(&self, device: &DeviceCommand, on: &StepLocation) -> ShellCommand {
        let about = RoleBindings::default();
        let scope = Scope::new(&self.world, on.clone(), &about);
        let command = catalogue_command(catalog::fence::is_off(&device.fence.agent.value), &[], &scope);
        ShellCommand { stdin: device.stdin("status"), ..command }
    }

    /// Returns the steps that switch every device off, then check each of them.
    fn power_off_steps(&mut self, node: &str, frame: &FenceStepTemplate<'_>, cast: &RoleBindings) -> Vec<plan::Step> {
        let devices = self.devices(node, frame.on, cast);
        let mut off = Vec::new();
        let mut status = Vec::new();
        for d in &devices {
            let agent = &d.fence.agent.value;
            self.note_fence_device(node, d.fence, &d.written);
            let run = ShellCommand { stdin: d.stdin("off"), ..ShellCommand::new(catalog::fence::off(agent)) };
            let deadline = d.fence.deadline.unwrap_or_else(|| patience(run.stdin.as_ref()));
            let change = plan::Change {
                done: None,
                run,
                verify: Vec::new(),
                undo: Undo::NoReturn(format!("{node} loses its power, and whatever ran there is gone")),
                exits: vec![0],
                tty: false,
                kind: "fence".into(),
                unused: None,
                undo_order: None,
            };
            let what = StepKind::Change(Box::new(change));
            off.push(frame.step(
                "off",
                &d.label,
                format!("Cut the power of {node} ({})", d.label),
                what,
                deadline,
                Duration::ZERO,
            ));
            let command = self.status(d, frame.on);
            let look = Look { command, not: false, reading: ExitMeaning::Catalog, kind: "fence".into() };
            let check = plan::Check {
                looks: vec![(location(frame.on), look)],
                true_on: TrueOn::All,
                role: None,
                same: false,
                comparison: None,
                lost: 0,
            };
            let title = format!("The power of {node} is off ({})", d.label);
            status.push(frame.step(
                "status",
                &d.label,
                title,
                StepKind::Check(check),
                d.deadline(),
                d.deadline().min(Duration::from_secs(20)),
            ));
        }
        let steps: Vec<plan::Step> = off.into_iter().chain(status).collect();
        if !steps.is_empty() {
            let by = devices.iter().map(|d| d.label.clone()).collect::<Vec<_>>().join(", ");
            self.power_off_checks(node, by, &steps);
        }
        steps
    }

    fn power_off_checks(&mut self, node: &str, by: String, steps: &[plan::Step]) {
        let steps = steps.iter().map(|s| s.instance.clone()).collect();
        self.out.fences.push(plan::Fence { node: node.to_string(), by, steps });
    }

    /// Compiles a step with `run.fence`.
    pub(super) fn compile_run_fence(
        &mut self,
        (id, span): (&str, &Range<usize>),
        step: &Step,
        fence: &catalog::FenceParams,
        cast: &RoleBindings,
        (on, items): (&StepLocation, Vec<(String, Binding)>),
        out: &mut Vec<plan::Step>,
    ) {
        let node = {
            let mut scope = Scope::new(&self.world, on.clone(), cast);
            scope.loops = items.clone();
            scope.word(&fence.node).map(|w| w.as_constant().map(|v| v.to_display()))
        };
        let node = match node {
            Ok(Some(node)) => node,
            Ok(None) => {
                self.problem(span, "`run.fence`: the node must be known when planning");
                return;
            }
            Err(why) => {
                self.problem(span, why);
                return;
            }
        };
        if self.check_node_exists(&node).is_none() {
            return;
        }
        if *on == StepLocation::Node(node.clone()) {
            let p = self.problem(span, format!("`{node}` cannot cut its own power and tell"));
            p.hint = Some("leave `on` out: it runs on this machine".into());
            return;
        }
        let items: Vec<(String, Value)> = items
            .into_iter()
            .map(|(n, b)| {
                (
                    n,
                    match b {
                        Binding::Value(v) => v,
                        Binding::Node(n) => n.into(),
                        _ => Value::default(),
                    },
                )
            })
            .collect();
        let retry = step.retry.as_ref();
        let frame = FenceStepTemplate {
            id,
            on,
            items: &items,
            about: &step.about,
            tries: retry.map_or(1, |r| r.tries.max(1)),
            wait: retry.and_then(|r| r.wait).unwrap_or(Duration::from_secs(3)),
        };
        let steps = self.power_off_steps(&node, &frame, cast);
        if steps.is_empty() {
            self.error_no_device(span, &node);
        }
        out.extend(steps);
    }

    fn error_no_device(&mut self, span: &Range<usize>, node: &str) {
        let p = self.problem(span, format!("the site has no fence device for `{node}`"));
        p.hint = Some(format!("say it in the site file: `[nodes.{node}.fence]` with `agent` and `options`"));
    }

    /// Compiles `use = "fence"` for a playbook without `fence`, from the devices of the site file. If a node of an exclusive system
    /// has no device, the engine asks the operator to attest that it is off.
    pub(super) fn fence_stages_from_devices(
        &mut self,
        span: &Range<usize>,
        cast: &RoleBindings,
        out: &mut Vec<plan::Stage>,
    ) {
        let Some(node) = cast.target.clone() else {
            self.problem(span, "which node is to be fenced? say `target = \"from\"`");
            return;
        };
        let id = format!("{}fence/cut-the-power", cast.prefix);
        self.out.stage_decisions = Default::default();
        let frame = FenceStepTemplate {
            id: &id,
            on: &StepLocation::Here,
            items: &[],
            about: "",
            tries: 1,
            wait: Duration::ZERO,
        };
        let steps = self.power_off_steps(&node, &frame, cast);
        if steps.is_empty() {
            if !self.pb.is_exclusive() {
                self.error_no_device(span, &node);
            }
            return;
        }
        let (title, gate) = (format!("Cut the power of {node}"), plan::Gate::Type(node.clone()));
        let mut stage = plan::Stage {
            about: format!("Whatever still runs on {node} ends at once, and what it has not written is lost."),
            of: Some(node),
            ..plan::Stage::new(id, title, gate, steps)
        };
        stage.decisions = self.close_stage_decisions(None, &stage, cast);
        out.push(stage);
    }

    /// Compiles the playbook's own `fence`.
    pub(super) fn playbook_fence(&mut self, stages: &[Stage], cast: &RoleBindings, out: &mut Vec<plan::Stage>) {
        let made = self.stages("fence", stages, cast);
        let steps: Vec<plan::Step> = made.iter().flat_map(|s| s.steps.clone()).collect();
        if let (Some(node), Some(last)) = (&cast.target, steps.last()) {
            if matches!(last.what, StepKind::Check(_)) {
                let node = node.clone();
                self.out.fences.retain(|f| f.node != node);
                self.power_off_checks(&node, "the playbook's `fence`".into(), &steps);
            } else {
                let at: Located<String> =
                    Located { value: String::new(), span: stages.last().map_or(0..0, |s| s.span.clone()) };
                self.problem(&at.span, "`fence` must end in a `check`").hint =
                    Some("only a look that says *off* is a proof".into());
            }
        }
        out.extend(made);
    }
}
