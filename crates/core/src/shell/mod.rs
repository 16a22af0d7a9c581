//! Makes shell text. No other module does.
//!
//! Invariant: text is made once, when planning. What a dry run shows and what is sent are the same bytes.
//! Invariant: no value is inserted into a command unquoted. A value that is known when planning becomes a quoted literal. A value
//! that is known only at run time stays `"$name"` in the text and is sent beside it.

mod not_found;
pub mod scan;
pub mod syntax;

pub use not_found::missing_command;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// A value as bytes. Host names, file contents and `--set` values need not be UTF-8.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Value(pub Vec<u8>);

impl Value {
    pub fn new(text: impl Into<Vec<u8>>) -> Self {
        Value(text.into())
    }
    /// Returns the text for display. Bytes that are not UTF-8 are replaced, so it must never be sent to a node.
    pub fn to_display(&self) -> String {
        String::from_utf8_lossy(&self.0).into_owned()
    }
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
impl From<&str> for Value {
    fn from(s: &str) -> Self {
        Value(s.as_bytes().to_vec())
    }
}
impl From<String> for Value {
    fn from(s: String) -> Self {
        Value(s.into_bytes())
    }
}
impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.to_display())
    }
}

/// The form in files: a string, or `{"hex": "…"}` for bytes that are not UTF-8.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum SerializedValue {
    Text(String),
    Hex { hex: String },
}
impl Serialize for Value {
    fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match std::str::from_utf8(&self.0) {
            Ok(text) => s.serialize_str(text),
            Err(_) => SerializedValue::Hex { hex: self.0.iter().map(|b| format!("{b:02x}")).collect() }.serialize(s),
        }
    }
}
impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: serde::Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        match SerializedValue::deserialize(d)? {
            SerializedValue::Text(text) => Ok(Value(text.into_bytes())),
            SerializedValue::Hex { hex } => {
                let digits = hex.as_bytes();
                let pair = |p: &[u8]| std::str::from_utf8(p).ok().and_then(|p| u8::from_str_radix(p, 16).ok());
                digits
                    .chunks(2)
                    .map(|p| if p.len() == 2 { pair(p) } else { None })
                    .collect::<Option<Vec<u8>>>()
                    .map(Value)
                    .ok_or_else(|| serde::de::Error::custom("`hex` is not pairs of hexadecimal digits"))
            }
        }
    }
}

/// A shell word of literal text and run-time values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Word(pub Vec<WordPart>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WordPart {
    /// Known when planning.
    Text(Value),
    /// Known at run time only: the shell variable in a command, the key of the value in a text for the operator.
    Name(String),
}

impl Word {
    pub fn literal(text: impl Into<Value>) -> Self {
        Word(vec![WordPart::Text(text.into())])
    }
    pub fn runtime(name: impl Into<String>) -> Self {
        Word(vec![WordPart::Name(name.into())])
    }
    /// Returns the value if it contains no run-time values.
    pub fn as_constant(&self) -> Option<Value> {
        self.resolve(&BTreeMap::new())
    }
    /// Returns the value if `values` has all its run-time values.
    pub fn resolve(&self, values: &BTreeMap<String, Value>) -> Option<Value> {
        let mut out = Vec::new();
        for part in &self.0 {
            match part {
                WordPart::Text(v) => out.extend_from_slice(&v.0),
                WordPart::Name(n) => out.extend_from_slice(&values.get(n)?.0),
            }
        }
        Some(Value(out))
    }
    /// Returns the names of its run-time values.
    pub fn variables(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|p| match p {
            WordPart::Name(n) => Some(n.as_str()),
            WordPart::Text(_) => None,
        })
    }
    /// Returns the text for the operator, with the run-time values that are known. Others are shown as `$name`.
    pub fn render_with(&self, value: impl Fn(&str) -> Option<Value>) -> String {
        let part = |part: &WordPart| match part {
            WordPart::Text(v) => v.to_display(),
            WordPart::Name(n) => value(n).map_or_else(|| format!("${}", variable_name(n)), |v| v.to_display()),
        };
        self.0.iter().map(part).collect()
    }
    /// Returns the text for the operator without run-time values.
    pub fn render(&self) -> String {
        self.render_with(|_| None)
    }
    /// Returns the word as quoted shell source.
    pub fn quoted(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for part in &self.0 {
            match part {
                WordPart::Text(v) if v.is_empty() => {}
                WordPart::Text(v) => out.extend(quote(&v.0)),
                WordPart::Name(n) => out.extend(format!("\"${n}\"").into_bytes()),
            }
        }
        if out.is_empty() { b"''".to_vec() } else { out }
    }
}

/// Quotes a name or path as one word of a command that a message suggests.
pub fn quote_text(text: &str) -> String {
    String::from_utf8_lossy(&quote(text.as_bytes())).into_owned()
}

/// Quotes bytes as one POSIX shell word. Plain words stay unquoted, because they are easier to read.
pub fn quote(bytes: &[u8]) -> Vec<u8> {
    let plain = |b: &u8| b.is_ascii_alphanumeric() || b"_@%+=:,./^-".contains(b);
    if !bytes.is_empty() && bytes.iter().all(plain) {
        return bytes.to_vec();
    }
    let mut out = vec![b'\''];
    for b in bytes {
        if *b == b'\'' { out.extend_from_slice(b"'\\''") } else { out.push(*b) }
    }
    out.push(b'\'');
    out
}

/// Returns the shell variable for the key of a run-time value: `leader.fqdn` is `leader_fqdn`, `nic@node1` is `nic_node1`.
pub fn variable_name(key: &str) -> String {
    key.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect()
}

/// A run-time value that a command needs: shell variable `var` gets the value kept under `key`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuntimeVar {
    /// The shell variable.
    pub var: String,
    /// Its key: the name of a capture, `name@node` for a capture of each node, a role, `role.VAR`, or [`BEFORE_VAR`] for the output
    /// of the step's check before the change.
    pub key: String,
    /// The step that finds the value, for display.
    pub from: String,
}

/// The key and shell variable with the output of the step's `done` before the change, for its undo.
pub const BEFORE_VAR: &str = "before";

/// A shell text with its values. It is made when planning and stored in the plan.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ShellCommand {
    /// Values that are known when planning. They are assigned at the start, in this order. The commands of all nodes
    /// share a list of nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub binds: Vec<(String, Arc<Value>)>,
    /// Values that are known only at run time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub wants: Vec<RuntimeVar>,
    /// Names of all functions that the text needs, in order of definition. Texts of the catalogue use its library, scripts use the
    /// playbook's `[functions]`.
    #[serde(default, skip_serializing_if = "<[String]>::is_empty")]
    pub functions: Arc<[String]>,
    /// The text. It contains values only as quoted literals.
    pub text: Value,
    /// Standard input. Secrets are passed only here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stdin: Option<Stdin>,
    /// The user that runs the text; `None`: the login of hawiz.
    #[serde(default, rename = "as", skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// A text that ends with a command, which gets the whole script as its last argument: the way into a sandbox.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<Wrapper>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wrapper {
    /// Where it runs the script, for the operator: `in the sandbox`.
    pub place: String,
    pub text: Value,
}

/// The function that runs a text as another user.
pub const RUN_AS: &str = include_str!("run_as.sh");

/// The standard input of a command: text, and the names of run-time values and secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stdin(pub Vec<StdinPart>);

impl FromIterator<StdinPart> for Stdin {
    /// Joins adjacent texts, so that equal inputs have equal parts.
    fn from_iter<I: IntoIterator<Item = StdinPart>>(parts: I) -> Self {
        let mut joined: Vec<StdinPart> = Vec::new();
        for part in parts {
            match (joined.last_mut(), part) {
                (Some(StdinPart::Text(before)), StdinPart::Text(more)) => before.0.extend(more.0),
                (_, part) => joined.push(part),
            }
        }
        Stdin(joined)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StdinPart {
    Text(Value),
    Name(String),
    Secret(String),
    /// The output of a command on another node. It is treated like a secret of this name.
    Output {
        name: String,
        node: String,
        command: Box<ShellCommand>,
    },
}

impl ShellCommand {
    pub fn new(text: impl Into<Value>) -> Self {
        ShellCommand { text: text.into(), ..ShellCommand::default() }
    }
    /// Returns the text after the assignments of its known values, as it is printed and sent. [`ShellCommand::script`] adds the rest.
    /// Another user is named in a comment.
    pub fn source(&self) -> Vec<u8> {
        let mut out = self.user.iter().fold(Vec::new(), |_, user| format!("# as {user}\n").into_bytes());
        out.extend(self.through.iter().flat_map(|wrapper| format!("# {}\n", wrapper.place).into_bytes()));
        out.extend(self.assigned_text());
        out
    }
    fn assigned_text(&self) -> Vec<u8> {
        let mut out: Vec<u8> = self.binds.iter().flat_map(|(name, value)| assignment(name, value)).collect();
        out.extend_from_slice(&self.text.0);
        out
    }
    /// Returns the text for an operator who types it, after the assignments of the known run-time values.
    pub fn typed(&self, value: impl Fn(&str) -> Option<Value>) -> Vec<u8> {
        let known = self.wants.iter().filter_map(|want| Some(assignment(&want.var, &value(&want.key)?)));
        known.chain([self.source()]).flatten().collect()
    }
}

/// Returns the assignment of a shell variable.
fn assignment(name: &str, value: &Value) -> Vec<u8> {
    [name.as_bytes(), b"=", &quote(&value.0), b"\n"].concat()
}

/// Returns the start of every script on a node: the playbook's `[env]`. `PATH` is added before the node's own.
pub fn environment(env: &[(String, Value)]) -> Vec<u8> {
    let mut out = Vec::new();
    for (name, value) in env {
        out.extend_from_slice(name.as_bytes());
        out.push(b'=');
        out.extend(quote(&value.0));
        if name == "PATH" {
            out.extend_from_slice(b"${PATH:+:$PATH}");
        }
        out.extend_from_slice(b"; export ");
        out.extend_from_slice(name.as_bytes());
        out.push(b'\n');
    }
    out
}

/// Returns the definition of a function. In a plan with the functions of several systems, a name is `SYSTEM:NAME`, and
/// `SYSTEM:` alone has the lines that export its environment.
pub fn function_definition(name: &str, body: &Value) -> Vec<u8> {
    let name = name.rsplit(':').next().unwrap_or(name);
    if name.is_empty() {
        return body.0.clone();
    }
    [name.as_bytes(), b"() {\n", body.0.trim_ascii_end(), b"\n}\n"].concat()
}

impl ShellCommand {
    /// Returns the whole script: environment, run-time values, functions, then [`ShellCommand::source`]. Fails with the run-time
    /// value that is not known.
    pub fn script(
        &self,
        env: &[(String, Value)],
        functions: &[(String, Value)],
        value: impl Fn(&str) -> Option<Value>,
    ) -> Result<Vec<u8>, &RuntimeVar> {
        let mut values = Vec::new();
        for want in &self.wants {
            values.extend(assignment(&want.var, &value(&want.key).ok_or(want)?));
        }
        let mut text = [environment(env), values, self.body(functions)].concat();
        if let Some(user) = &self.user {
            text = [RUN_AS.as_bytes(), b"hawiz_as ", &quote(user.as_bytes()), b" ", &quote(&text), b"\n"].concat();
        }
        if let Some(wrapper) = &self.through {
            text = [&wrapper.text.0[..], b" ", &quote(&text), b"\n"].concat();
        }
        Ok(text)
    }
    /// Returns the functions and the text.
    fn body(&self, functions: &[(String, Value)]) -> Vec<u8> {
        let called = functions.iter().filter(|(n, _)| self.functions.contains(n));
        let functions: Vec<u8> = called.flat_map(|(name, body)| function_definition(name, body)).collect();
        [functions, self.assigned_text(), b"\n".to_vec()].concat()
    }
    /// Returns the text for a printed script that calls [`RUN_AS`]. Its run-time values are variables of that script.
    pub fn switched(&self, env: &[(String, Value)], functions: &[(String, Value)]) -> Option<Vec<u8>> {
        let user = self.user.as_ref()?;
        let read = |(n, want): (usize, &RuntimeVar)| format!("{}=${{{}}}\n", want.var, n + 1);
        let read: String = self.wants.iter().enumerate().map(read).collect();
        let given: String = self.wants.iter().map(|want| format!(" \"${}\"", want.var)).collect();
        let text = quote(&[environment(env), read.into_bytes(), self.body(functions)].concat());
        Some([b"hawiz_as ", &quote(user.as_bytes())[..], b" ", &text, given.as_bytes(), b"\n"].concat())
    }
    /// Returns the standard input, and whether it contains a secret. Fails with the name of a value that is not known.
    pub fn input(
        &self,
        value: impl Fn(&str) -> Option<Value>,
        secrets: &BTreeMap<String, Value>,
    ) -> Result<Option<(Vec<u8>, bool)>, String> {
        let Some(Stdin(parts)) = &self.stdin else { return Ok(None) };
        let (mut out, mut secret) = (Vec::new(), false);
        for part in parts {
            match part {
                StdinPart::Text(v) => out.extend_from_slice(&v.0),
                StdinPart::Name(var) => {
                    let key = self.wants.iter().find(|w| w.var == *var).map_or(var.as_str(), |w| w.key.as_str());
                    out.extend_from_slice(&value(key).ok_or_else(|| var.clone())?.0);
                }
                StdinPart::Secret(name) | StdinPart::Output { name, .. } => {
                    secret = true;
                    out.extend_from_slice(&secrets.get(name).ok_or_else(|| name.clone())?.0);
                }
            }
        }
        Ok(Some((out, secret)))
    }
}
