//! Values of the inputs, from flags, answers file, site file and defaults, and the nodes with their variables.

use super::{Binding, Planner};
use crate::playbook::{self, Input, InputKind, InputValue, Located};
use crate::site::{self, Site};
use hawiz_core::plan::{self, Connection, Procedure};
use hawiz_core::problem::{Problem, ProblemCause, did_you_mean};
use hawiz_core::shell::Value;
use hawiz_core::spelling;
use std::ops::Range;

/// The origin of a value, for messages.
enum ValueOrigin {
    Flag,
    Site(Range<usize>),
    Playbook(Range<usize>),
}

impl Planner<'_> {
    pub(super) fn inputs(&mut self) {
        let (pb, site, req) = (self.pb, self.site, self.req);
        let known = || pb.inputs.iter().map(|(n, _)| n.as_str());
        for (name, _) in &req.sets {
            if !known().any(|k| k == name) {
                let hint = did_you_mean(name, known());
                self.set_problem(name, &format!("the playbook has no input `{name}`")).hint = hint;
            }
        }
        for (name, _) in &site.inputs {
            if !known().any(|k| k == name.value) {
                let hint = did_you_mean(&name.value, known());
                self.site_problem(Some(&name.span), format!("the playbook has no input `{}`", name.value)).hint = hint;
            }
        }
        let is_of_receiver =
            |name: &str| site.notify.iter().flat_map(|notify| &notify.secrets).any(|used| used == name);
        let options = || site.nodes.iter().flat_map(|(_, node)| &node.fence).flat_map(|device| &device.options);
        let is_of_device = |name: &str| options().any(|(_, value)| value.contains(&format!("{{{name}}}")));
        for (name, _) in site.secrets.iter().filter(|(name, _)| is_of_device(name) || !is_of_receiver(name)) {
            if is_of_device(name) && pb.input(name).is_none() {
                self.world.names.insert(name.value.clone(), Binding::Secret(name.value.clone()));
            } else if !pb.inputs.iter().any(|(n, i)| n.value == name.value && i.kind == InputKind::Secret) {
                let near = did_you_mean(&name.value, known());
                // A secret that is left over must not refuse a failover.
                if near.is_none() && self.is_urgent() {
                    continue;
                }
                let hint = near.or_else(|| Some("no fence device or receiver uses it either: remove it".into()));
                self.site_problem(Some(&name.span), format!("the playbook has no secret `{}`", name.value)).hint = hint;
            }
        }
        for (name, input) in &pb.inputs {
            self.input(name, input);
        }
    }

    /// Whether an operator needs the procedure during an incident.
    fn is_urgent(&self) -> bool {
        let procedure = &self.req.procedure;
        procedure.activates() || matches!(procedure, Procedure::Deactivate | Procedure::Status)
    }

    /// Reports a value that an operation refuses at its place in the site file, and only once. Returns whether it is from there.
    pub(super) fn blames_input(&mut self, problem: &Problem) -> bool {
        let Some(ProblemCause::RefusedValue(inputs)) = &problem.cause else { return false };
        let is_blamed = |name: &String| inputs.contains(name) && self.req.sets.iter().all(|(set, _)| set != name);
        let Some((name, given)) = self.site.inputs.iter().find(|(name, _)| is_blamed(name)) else { return false };
        let is_it = |known: &Problem| known.file == self.files.site && known.span.as_ref() == Some(&given.span);
        if !self.problems.list.iter().any(is_it) {
            let message = format!("`{}` does not fit {}", name.value, problem.message);
            self.site_problem(Some(&given.span), message);
        }
        true
    }

    /// Sets the value of an input, and first the value of the input that decides its default. The playbook's reader has refused
    /// circles.
    fn input(&mut self, name: &Located<String>, input: &Input) {
        let key = name.value.clone();
        if self.world.names.contains_key(&key) {
            return;
        }
        let flag = self.req.sets.iter().find(|(n, _)| *n == key).map(|(_, v)| plain_line_ends(v));
        let in_site = self.site.inputs.iter().find(|(n, _)| n.value == key).map(|(_, v)| v.clone());
        if input.kind == InputKind::Secret {
            if flag.is_some() {
                self.command_line_problem(format!("`--set {key}`: a secret is never given on the command line")).hint =
                    Some(format!(
                        "set `$HAWIZ_SECRET_{}`, name a command in the site's `[secrets]`, or be asked",
                        key.to_uppercase()
                    ));
            }
            if let Some(v) = in_site {
                // The message shows this line, so the secret must be masked.
                let file = self.problems.files.get_mut(self.files.site);
                file.into_iter().for_each(|f| f.secrets.push(v.span.clone()));
                self.site_problem(Some(&v.span), format!("`{key}` is a secret and may not be in a file")).hint =
                    Some(format!("name a command that prints it: `[secrets]` `{key} = [\"pass\", \"show\", …]`"));
            }
            self.world.names.insert(key.clone(), Binding::Secret(key));
            return;
        }
        let (bound, origin) = if let Some(v) = flag {
            let bound = match input.kind {
                InputKind::List => {
                    // Items are separated by line ends, or by commas if there is one line.
                    let between = if v.0.contains(&b'\n') { b'\n' } else { b',' };
                    let items =
                        v.0.split(|b| *b == between).map(|item| if between == b',' { item.trim_ascii() } else { item });
                    Binding::List(items.filter(|l| !l.is_empty()).map(Value::new).collect())
                }
                _ => Binding::Value(v),
            };
            (bound, ValueOrigin::Flag)
        } else if let Some(v) = in_site {
            (binding_from_value(&v.value), ValueOrigin::Site(v.span))
        } else if !input.default_for.is_empty() {
            for (other, _) in &input.default_for {
                if let Some((name, input)) = self.pb.inputs.iter().find(|(n, _)| n.value == other.value) {
                    self.input(name, input);
                }
                if let Some(to_blame) = self.world.absent.get(&other.value).cloned() {
                    return self.absent(key, input, to_blame);
                }
                if !matches!(self.world.names.get(&other.value), Some(Binding::Value(_))) {
                    self.problem(&other.span, format!("`default-for.{}` needs an input with one value", other.value));
                    return;
                }
            }
            match self.default_of(input) {
                Some(d) => (binding_from_value(&d.value), ValueOrigin::Playbook(d.span.clone())),
                None => return self.absent(key.clone(), input, key),
            }
        } else if let Some(d) = &input.default {
            (binding_from_value(&d.value), ValueOrigin::Playbook(d.span.clone()))
        } else if let Some(part) = self.site.part.as_ref().filter(|_| input.identifies && input.kind == InputKind::Text)
        {
            (Binding::Value(part.name.as_str().into()), ValueOrigin::Flag)
        } else {
            return self.absent(key.clone(), input, key);
        };
        let (bound, wrong) = match canonical(input, self.with_current_guard(name, input, bound)) {
            Ok(Binding::Value(v)) if self.is_shipped_port(&key) && is_beyond_ports(&v.to_display()) => {
                let why = format!("`{}` is not a port", v.to_display());
                (Binding::Value(v), Some((why, Some("write a number from 1 to 65535".into()))))
            }
            Ok(bound) => (bound, None),
            // An empty value in `default-for` makes the input optional for that case, whatever its kind.
            Err((Binding::Value(v), ..)) if v.is_empty() && matches!(origin, ValueOrigin::Playbook(_)) => {
                (Binding::Value(v), None)
            }
            Err((bound, why, hint)) => (bound, Some((why, hint))),
        };
        if let Some((why, hint)) = wrong {
            let problem = match origin {
                ValueOrigin::Flag => self.set_problem(&key, &why),
                ValueOrigin::Site(span) => self.site_problem(Some(&span), format!("`{key}`: {why}")),
                ValueOrigin::Playbook(span) => self.problem(&span, format!("`{key}`: {why}")),
            };
            problem.hint = hint;
        }
        self.world.names.insert(key, bound);
    }

    /// Converts `guard = "systemd"` in the stored site file of a database, which must not refuse a failover.
    fn with_current_guard(&self, name: &Located<String>, input: &Input, bound: Binding) -> Binding {
        let is_former = name.value == "guard"
            && bound == Binding::Value("systemd".into())
            && self.pb.shipped_at(&name.span).is_some()
            && playbook::canonical(input, "systemd").is_err();
        if is_former { Binding::Value("peers".into()) } else { bound }
    }

    /// The default that the values of the other inputs select.
    fn default_of<'i>(&self, input: &'i Input) -> Option<&'i Located<InputValue>> {
        let by_other = input.default_for.iter().find_map(|(other, table)| {
            let Some(Binding::Value(chosen)) = self.world.names.get(&other.value) else { return None };
            table.iter().find(|(key, _)| self.is(&other.value, &key.value, &chosen.to_display())).map(|(_, v)| v)
        });
        by_other.or(input.default.as_ref())
    }

    /// In another playbook, such a name may mean something else.
    fn is_shipped_port(&self, key: &str) -> bool {
        (key == "port" || key.ends_with("_port"))
            && self.pb.inputs.iter().any(|(name, _)| name.value == key && self.pb.shipped_at(&name.span).is_some())
    }

    /// Whether a value in the playbook equals the value of an input, in any spelling.
    pub(super) fn is(&self, input: &str, written: &str, value: &str) -> bool {
        let same = |input| playbook::canonical(input, written).is_ok_and(|written| written == value);
        written == value || self.pb.input(input).is_some_and(same)
    }

    /// Notes an input without a value. It is a problem only if a step uses it. `to_blame`: the input that the user must set.
    fn absent(&mut self, key: String, input: &Input, to_blame: String) {
        let empty =
            if input.kind == InputKind::List { Binding::List(vec![]) } else { Binding::Value(Value::default()) };
        self.world.names.insert(key.clone(), empty);
        self.world.absent.insert(key, to_blame);
    }

    /// Reports the inputs that are used and have no value, before the other problems. Removes problems that they caused.
    pub(super) fn missed(&mut self, since: usize) {
        let missed = self.world.take_missed();
        let mut later = self.problems.list.split_off(since);
        later.retain(|p| !p.empty_input().is_some_and(|input| missed.contains(input)));
        // An input that only other procedures need is no mistake of a site file.
        let urgent = self.is_urgent();
        let pb = self.pb;
        for (name, input) in pb.inputs.iter().filter(|(n, _)| missed.contains(&n.value)) {
            let key = &name.value;
            let what = if input.prompt.is_empty() { String::new() } else { format!(" ({})", input.prompt) };
            let problem = self.site_problem(None, format!("input `{key}`{what} has no value"));
            problem.hint = Some(format!("add `{key} = …` to `[inputs]` of the site file, or give `--set {key}=…`"));
            problem.cause = (!urgent).then(|| ProblemCause::EmptyInput(key.clone()));
        }
        self.problems.list.extend(later);
    }

    /// Adds the nodes and their variables.
    pub(super) fn nodes(&mut self) {
        let (pb, site) = (self.pb, self.site);
        self.world.node_defaults =
            pb.node_vars.iter().map(|(n, v)| (n.value.clone(), v.default.as_ref().map(|d| d.value.clone()))).collect();
        let groups: Vec<&str> = pb.groups.iter().map(|g| g.as_str()).collect();
        for (name, node) in &site.nodes {
            if let Some(group) = &node.group
                && !groups.contains(&group.as_str())
            {
                let hint = did_you_mean(group, groups.iter().copied());
                self.site_problem(Some(&group.span), format!("the playbook has no group `{}`", group.value)).hint =
                    hint;
            }
            let is_known = |var: &str| var == "address" || pb.node_vars.iter().any(|(known, _)| known.value == var);
            for (var, _) in &node.vars {
                // In an application it may be that of another system.
                if !is_known(var) && site.part.is_none() {
                    let hint = did_you_mean(&var.value, pb.node_vars.iter().map(|(n, _)| n.as_str()));
                    self.site_problem(Some(&var.span), format!("the playbook has no node variable `{}`", var.value))
                        .hint = hint;
                }
            }
            let group = node.group.as_ref().map(|g| g.value.clone()).or_else(|| groups.first().map(|g| g.to_string()));
            let vars = node.vars.iter().filter(|(k, _)| is_known(k));
            let vars = vars.map(|(k, v)| (k.value.clone(), v.as_str().into())).collect();
            self.world.positions.insert(name.value.clone(), self.world.nodes.len());
            self.world.nodes.push(plan::Node { group, vars, ..site_node(site, name, node, self.req.here.as_deref()) });
        }
        // With the defaults, so that a node that is found at run time has all its variables.
        let mut defaults = Vec::from_iter(&self.world.node_defaults);
        // Those that take another variable come last.
        defaults.sort_by_key(|(_, default)| {
            default.as_ref().is_some_and(|text| text.replace("{node.address}", "").contains("{node."))
        });
        for node in &mut self.world.nodes {
            for &(var, default) in &defaults {
                if let Some(default) = default
                    && !node.vars.iter().any(|(k, _)| k == var)
                {
                    node.vars.push((var.clone(), node_default(default, node)));
                }
            }
        }
    }

    pub(super) fn input_values(&self) -> Vec<(String, Value)> {
        let value = |b: &Binding| match b {
            Binding::Value(v) => Some(v.clone()),
            Binding::List(items) => Some(super::scope::join(items, b"\n")),
            _ => None,
        };
        self.pb
            .inputs
            .iter()
            .filter(|(n, _)| !self.world.absent.contains_key(&n.value))
            .filter_map(|(n, _)| Some((n.value.clone(), value(self.world.names.get(&n.value)?)?)))
            .collect()
    }

    /// Whether an input has the value that a shipped playbook gives it by default.
    pub(super) fn has_shipped_default(&self, name: &str, input: &Input) -> bool {
        self.default_of(input).filter(|d| self.pb.shipped_at(&d.span).is_some()).is_some_and(|default| {
            let default = canonical(input, binding_from_value(&default.value)).unwrap_or_else(|(bound, ..)| bound);
            self.world.names.get(name) == Some(&default)
        })
    }

    pub(super) fn secrets(&self) -> Vec<plan::SecretSpec> {
        let mut out: Vec<plan::SecretSpec> = Vec::new();
        for name in &self.out.secrets {
            if out.iter().any(|s| s.name == *name) {
                continue;
            }
            if let Some(in_plain_text) = self.site.fence_secrets().into_iter().find(|secret| secret.name == *name) {
                out.push(in_plain_text);
                continue;
            }
            // The secret of a fence device need not be an input.
            let prompt = self.pb.input(name).map(|input| input.prompt.clone()).unwrap_or_default();
            let argv = self.site.secrets.iter().find(|(n, _)| n.value == *name).map(|(_, a)| a.clone());
            out.push(plan::SecretSpec { name: name.clone(), prompt, argv, value: None });
        }
        out
    }
}

/// Returns a node of the site file without its group and variables. `here`: the node that is this machine.
pub fn site_node(site: &Site, name: &str, node: &site::Node, here: Option<&str>) -> plan::Node {
    // If the address of a node is one of this machine, the node is reached locally.
    let how = match (&node.via, node.local || here == Some(name)) {
        (Some(argv), _) => Connection::Via(argv.value.clone()),
        (None, true) => Connection::Local,
        (None, false) => Connection::Ssh,
    };
    plan::Node {
        name: name.to_string(),
        how,
        login: plan::SshLogin {
            user: node.user.clone(),
            port: node.port,
            identity: node.identity.clone(),
            jump: node.jump.clone(),
        },
        address: node.address.as_ref().map(|a| a.value.clone()),
        become_root: node.become_.as_ref().map(|b| b.value.clone()).filter(|b| b != "none"),
        state: node.state.as_ref().map(|s| site.folder.join(&s.value).to_string_lossy().into_owned()),
        group: None,
        vars: Vec::new(),
    }
}

/// Returns the default of a node variable for this node.
pub(super) fn node_default(default: &str, node: &plan::Node) -> Value {
    let text = default
        .replace("{node.address}", &node.variable("address").unwrap_or_default().to_display())
        .replace("{node}", &node.name);
    node.vars
        .iter()
        .fold(text, |text, (var, value)| text.replace(&format!("{{node.{var}}}"), &value.to_display()))
        .into()
}

/// Converts Windows line ends, as in `--set names="$(cat names.txt)"`.
fn plain_line_ends(value: &Value) -> Value {
    let b = value.0.as_slice();
    let ends = |i: usize| b[i] == b'\r' && b.get(i + 1).is_none_or(|next| *next == b'\n');
    Value(b.iter().enumerate().filter(|(i, _)| !ends(*i)).map(|(_, c)| *c).collect())
}

/// Writes a list that was given as one text in the correct form.
fn as_list(text: &str) -> String {
    let between = |c: char| if text.contains(',') { c == ',' } else { c.is_whitespace() };
    let items: Vec<String> =
        text.split(between).map(str::trim).filter(|i| !i.is_empty()).map(|i| format!("\"{i}\"")).collect();
    format!("[{}]", items.join(", "))
}

fn binding_from_value(g: &InputValue) -> Binding {
    match g {
        InputValue::One(s) => Binding::Value(s.as_str().into()),
        InputValue::Many(items) => Binding::List(items.iter().map(|s| s.as_str().into()).collect()),
    }
}

/// An empty value and 0 may stand for no port.
fn is_beyond_ports(text: &str) -> bool {
    text.parse::<i64>().is_ok_and(|number| u16::try_from(number).is_err())
}

/// Returns the value in its canonical form, or the original value with cause and hint.
fn canonical(input: &Input, bound: Binding) -> Result<Binding, (Binding, String, Option<String>)> {
    match (bound, input.kind) {
        (Binding::Value(v), InputKind::List) => {
            let hint = format!("write `{}`", as_list(&v.to_display()));
            Err((Binding::Value(v), "a list is wanted, not one value".into(), Some(hint)))
        }
        (Binding::List(all), InputKind::List) => {
            let item = |v: Value| match std::str::from_utf8(&v.0) {
                Ok(text) => spelling::trim(text).into(),
                Err(_) => v,
            };
            Ok(Binding::List(all.into_iter().map(item).filter(|v| !v.is_empty()).collect()))
        }
        (bound @ Binding::List(_), _) => Err((bound, "one value is wanted, not a list".into(), None)),
        // A text is passed unchanged.
        (bound @ Binding::Value(_), InputKind::Text | InputKind::Sh) => Ok(bound),
        (Binding::Value(v), _) => match playbook::canonical(input, &v.to_display()) {
            Ok(text) => Ok(Binding::Value(text.into())),
            Err((why, hint)) => Err((Binding::Value(v), why, hint)),
        },
        (bound, _) => Ok(bound),
    }
}
