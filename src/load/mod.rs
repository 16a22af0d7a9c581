//! Finds and reads site file, playbook and answers file, and makes the plan.

pub(crate) mod application;
mod drill;
pub mod language;
mod playbook_files;
mod procedures;
pub(crate) mod sample_site;
pub(crate) mod this_machine;
pub(crate) mod trial_plans;
mod trusted_file;

pub(crate) use playbook_files::{builtin_playbooks, find_playbook, list_playbooks, parse_playbook};
pub(crate) use trusted_file::read_trusted;

use crate::cli::{GlobalArgs, InputArgs};
use crate::prompt::answers::{is_for_another_plan, outdated};
use crate::runner::notify::Delivery;
use hawiz_core::digest;
use hawiz_core::plan::{self, Identity, Plan, Procedure};
use hawiz_core::problem::{Exit, Fatal, Problem, Problems};
use hawiz_core::shell::{Value, quote};
use hawiz_core::spelling;
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_journal::trust;
use hawiz_playbook::planner::{self, FailoverRequest, FileIndexes, PlanRequest};
use hawiz_playbook::playbook::{InputKind, InputValue, Located, Playbook};
use hawiz_playbook::site::{self, AnswersFile, Site};
use std::cell::OnceCell;
use std::ffi::OsString;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A plan, with everything else from its files that a command needs.
#[derive(Clone)]
pub(crate) struct LoadedPlan {
    pub plan: Plan,
    pub answers: AnswersFile,
    /// The command that renews the answers file for this plan.
    pub renewal: Option<Hint>,
    /// For an answers file that covers both directions.
    pub way_back: Option<Plan>,
    pub site_folder: PathBuf,
    /// A failover that follows another one within this time needs a reason.
    pub min_interval: Option<Duration>,
    /// A planned failover without a service after this time is rolled back.
    pub rollback_after: Option<Duration>,
    pub receivers: Vec<Delivery>,
}

/// Site, playbook and answers, from which plans are made.
pub(crate) struct LoadedFiles {
    pub site: Site,
    /// Identifies the site file by its path, and a system of it by its name too.
    pub site_name: String,
    pub playbook: Playbook,
    /// The node that is this machine.
    pub this_machine: Option<String>,
    /// Nodes that are attested as off.
    pub off: Vec<String>,
    pub answers: AnswersFile,
    inputs: InputArgs,
    sets: Vec<(String, Value)>,
    places: Vec<(String, usize, Range<usize>)>,
    sources: Vec<plan::SourceFile>,
    files: FileIndexes,
    problems: Problems,
    identity: OnceCell<Identity>,
    /// Its plans are only printed as text, which has no digest.
    pub is_only_shown: bool,
}

/// The plan of a procedure.
pub(crate) fn plan(
    common: &GlobalArgs,
    procedure: impl Into<Procedure>,
    inputs: &InputArgs,
) -> Result<LoadedPlan, Fatal> {
    let procedure = procedure.into();
    let files = files(common, inputs)?;
    let target = target(&files, &procedure, inputs)?;
    files.into_plan(procedure, target, None)
}

/// The node that a procedure works on: `--on`, else this machine.
pub(crate) fn target(files: &LoadedFiles, procedure: &Procedure, inputs: &InputArgs) -> Result<Option<String>, Fatal> {
    let target = match &inputs.on {
        Some(node) => Some(node.clone()),
        None if *procedure == Procedure::Status => None,
        None => files.this_machine.clone(),
    };
    let participle = match procedure {
        Procedure::Activate => Some("activated"),
        Procedure::Deactivate => Some("deactivated"),
        Procedure::Setup => Some("set up"),
        _ => None,
    };
    if let (None, Some(done)) = (&target, participle) {
        let names: Vec<&str> = files.site.nodes.iter().map(|(name, _)| name.as_str()).collect();
        let text = format!("which node is to be {done}? none of the site's nodes is this machine");
        return Err(Fatal::new(Exit::Usage, text).hint(format!(
            "name it with --on NODE ({}), or give the node that is this machine `local = true`",
            names.join(", ")
        )));
    }
    Ok(target)
}

/// Reads site, playbook and answers.
pub(crate) fn files(common: &GlobalArgs, inputs: &InputArgs) -> Result<LoadedFiles, Fatal> {
    let mut problems = Problems::default();
    let mut sources = Vec::new();
    let (mut answers, answers_index) = match &inputs.answers {
        None => (AnswersFile::default(), 0),
        Some(path) => {
            let text = read_trusted(path, "answers file")?;
            sources.push(source_entry("answers", path, &text));
            AnswersFile::parse(&path.display().to_string(), text, &mut problems).unwrap_or_default()
        }
    };
    let (site, site_index) = site(common, &mut problems, &mut sources)?;
    let (playbook, playbook_index) = match &site {
        Some(site) => playbook(common, site, site_index, &mut problems, &mut sources)?,
        None => (None, 0),
    };
    // Flags take precedence over the answers file.
    let mut flags = parse_set_flags(&inputs.sets)?;
    if let Some((site, playbook)) = site.as_ref().zip(playbook.as_ref()) {
        application::keep_own_values(common, (site, playbook), &mut flags, &mut answers);
    }
    let is_flag = |name: &str| flags.iter().any(|(flag, _)| flag == name);
    let from_file = answers.inputs.iter().filter(|(name, _)| !is_flag(name));
    let places = from_file.map(|(name, value)| (name.value.clone(), answers_index, value.span.clone())).collect();
    let in_answers = answers.inputs.iter().map(|(name, value)| (name.value.clone(), input_value(&value.value)));
    let mut sets: Vec<_> = flags.into_iter().chain(in_answers).collect();
    let (Some(site), Some(playbook)) = (site, playbook) else { return Err(problems.into()) };
    sets.extend(hawiz_playbook::compat::release_f96a6bc::kept_defaults(&playbook, &site, &answers));
    this_machine::refuse_copied_site(&site)?;
    let this_machine = this_machine::find_this_machine(&site);
    let files = FileIndexes { playbook: playbook_index, site: site_index };
    let (off, inputs) = (Vec::new(), inputs.clone());
    let mut place = find_site_file(common)?.canonicalize().unwrap_or_default();
    place.extend(&common.only);
    let site_name = digest::bytes(place.as_os_str().as_bytes());
    Ok(LoadedFiles {
        site,
        site_name,
        playbook,
        this_machine,
        off,
        answers,
        inputs,
        sets,
        places,
        sources,
        files,
        problems,
        identity: OnceCell::new(),
        is_only_shown: false,
    })
}

/// A value as `--set` would give it: list items on lines. A line end after a single item marks it as an
/// item, so that commas in it do not divide it.
fn input_value(value: &InputValue) -> Value {
    match value {
        InputValue::One(text) => Value::from(text.as_str()),
        InputValue::Many(items) if items.len() == 1 && items[0].contains(',') => Value::from(format!("{}\n", items[0])),
        InputValue::Many(items) => Value::from(items.join("\n")),
    }
}

impl LoadedFiles {
    /// Uses the inputs of another plan instead of those from the command line and the answers file.
    pub fn use_inputs(&mut self, inputs: &[(String, Value)]) {
        let is_list =
            |name: &str| self.playbook.inputs.iter().any(|(n, i)| n.value == name && i.kind == InputKind::List);
        // See `input_value` for the line end.
        let value = |name: &str, v: &Value| if is_list(name) { Value([&v.0[..], b"\n"].concat()) } else { v.clone() };
        // An empty value may be valid only as a default.
        let has_value = |(name, value): &&(String, Value)| {
            let input = self.playbook.input(name);
            !value.is_empty() || input.is_none_or(|input| matches!(input.kind, InputKind::Text | InputKind::List))
        };
        self.sets = inputs.iter().filter(has_value).map(|(name, v)| (name.clone(), value(name, v))).collect();
        self.identity.take();
    }

    pub fn identity(&self) -> &Identity {
        self.identity.get_or_init(|| {
            let request =
                PlanRequest { sets: self.sets.clone(), sources: self.sources.clone(), ..PlanRequest::default() };
            let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
            planner::identify(&self.playbook, &self.site, &request, &format!("{host} {}", self.site_name))
        })
    }

    /// Makes the plan of a procedure. `roles`: the nodes of a failover.
    pub fn make_plan(
        &mut self,
        procedure: impl Into<Procedure>,
        target: Option<String>,
        roles: Option<FailoverRequest>,
    ) -> Result<Plan, Fatal> {
        let request = self.request(procedure.into(), target, roles);
        let plan = planner::make_plan(&self.playbook, &self.site, &request, self.files, &mut self.problems);
        self.without_problems(plan)
    }

    fn request(&self, procedure: Procedure, target: Option<String>, roles: Option<FailoverRequest>) -> PlanRequest {
        PlanRequest {
            procedure,
            target,
            roles,
            off: self.off.clone(),
            here: self.this_machine.clone(),
            sets: self.sets.clone(),
            places: self.places.clone(),
            sources: self.sources.clone(),
            identity: Some(self.identity().clone()),
            without_digests: self.is_only_shown && self.inputs.answers.is_none(),
        }
    }

    fn without_problems(&mut self, plan: Option<Plan>) -> Result<Plan, Fatal> {
        match plan.filter(|_| self.problems.is_empty()) {
            Some(plan) => Ok(plan),
            None => Err(std::mem::take(&mut self.problems).into()),
        }
    }

    /// Makes the plan and refuses outdated answers. The files stay, for further plans.
    pub fn load_plan(
        &mut self,
        procedure: impl Into<Procedure>,
        target: Option<String>,
        roles: Option<FailoverRequest>,
    ) -> Result<LoadedPlan, Fatal> {
        let plan = self.make_plan(procedure, target, roles)?;
        let renewal = self.renewal(&plan);
        self.with_answers(plan, renewal)
    }

    fn with_answers(&self, plan: Plan, renewal: Option<Hint>) -> Result<LoadedPlan, Fatal> {
        let LoadedFiles { site, playbook, answers, .. } = self;
        let refuse = |exit, text: String| Fatal::new(exit, text).hint(renewal.clone().unwrap_or_default());
        let outdated = outdated(&plan, answers, true);
        if !outdated.is_empty() {
            let text = format!("these answers are outdated; nothing was run:\n  {}", outdated.join("\n  "));
            return Err(refuse(Exit::NotReady, text));
        }
        if let Some(digest) = answers.plan.as_ref().filter(|digest| !plan.has_digest(digest)) {
            let (old, new) = (&digest.value, plan.answers_digest());
            return Err(refuse(Exit::Usage, format!("the answers are for plan `{old}`, but this is plan `{new}`")));
        }
        let min_interval = site.min_interval.or(playbook.min_interval);
        Ok(LoadedPlan {
            plan,
            answers: answers.clone(),
            renewal,
            way_back: None,
            site_folder: site.folder.clone(),
            min_interval,
            rollback_after: site.rollback_after,
            receivers: Delivery::of_site(site),
        })
    }

    /// The same for the last plan.
    pub fn into_plan(
        mut self,
        procedure: impl Into<Procedure>,
        target: Option<String>,
        roles: Option<FailoverRequest>,
    ) -> Result<LoadedPlan, Fatal> {
        let loaded = self.load_plan(procedure, target, roles);
        // The process needs no memory back before it ends, and freeing a large tree takes time.
        std::mem::forget(self.playbook);
        loaded
    }

    /// The command that renews the answers file. It names every node, because `plan` contacts none.
    fn renewal(&self, plan: &Plan) -> Option<Hint> {
        let file = self.inputs.answers.as_ref()?;
        if is_for_another_plan(plan, &self.answers) {
            return Some(format!("the file has no gate of `{}`; it is for another procedure", plan.procedure).into());
        }
        let word = |bytes: &[u8]| String::from_utf8_lossy(&quote(bytes)).into_owned();
        let mut words = vec!["plan".into(), word(plan.procedure.as_str().as_bytes())];
        // A value that begins with `-` would be read as a flag.
        let mut flag = |name: &str, value: &[u8]| {
            words.push(format!("--{name}{}{}", if value.starts_with(b"-") { '=' } else { ' ' }, word(value)));
        };
        plan.source().iter().for_each(|node| flag("from", node.as_bytes()));
        plan.target.iter().for_each(|node| flag(if plan.failover.is_some() { "to" } else { "on" }, node.as_bytes()));
        self.off.iter().for_each(|node| flag("attest", node.as_bytes()));
        self.inputs.sets.iter().for_each(|set| flag("set", set.as_bytes()));
        flag("answers", file.as_os_str().as_bytes());
        words.extend(plan.lost_node().map(|_| "--unplanned".into()));
        let command = SuggestedCommand::Other(words.join(" ") + " --renew");
        Some(Hint::command("to see what has changed and to renew the file", command))
    }
}

impl hawiz_control::Plans for LoadedFiles {
    fn playbook(&self) -> &Playbook {
        &self.playbook
    }
    fn site(&self) -> &Site {
        &self.site
    }
    fn plan(&mut self, procedure: Procedure, target: Option<String>) -> Result<Plan, Fatal> {
        self.make_plan(procedure, target, None)
    }
}

/// The nodes of a site, from the site file alone. The playbook may be missing or have mistakes.
pub(crate) struct SiteNodes {
    pub path: String,
    pub folder: PathBuf,
    pub nodes: Vec<plan::Node>,
    /// The commands that print secrets, by the secret's name.
    pub secrets: Vec<(String, Vec<String>)>,
}

pub(crate) fn site_nodes(common: &GlobalArgs) -> Result<SiteNodes, Fatal> {
    let mut problems = Problems::default();
    let (site, _) = site(common, &mut problems, &mut Vec::new())?;
    let Some(site) = site.filter(|_| problems.is_empty()) else { return Err(problems.into()) };
    this_machine::refuse_copied_site(&site)?;
    let this_machine = this_machine::find_this_machine(&site);
    let to_node = |(name, node): &(Located<String>, site::Node)| {
        planner::inputs::site_node(&site, &name.value, node, this_machine.as_deref())
    };
    let nodes = site.nodes.iter().map(to_node).collect();
    let secrets = site.secrets.iter().map(|(name, argv)| (name.value.clone(), argv.clone())).collect();
    Ok(SiteNodes { path: find_site_file(common)?.display().to_string(), nodes, secrets, folder: site.folder })
}

/// The receivers of the current site file. None also if the file cannot be read.
pub(crate) fn receivers(common: &GlobalArgs) -> Vec<Delivery> {
    let site = site(common, &mut Problems::default(), &mut Vec::new()).ok().and_then(|(site, _)| site);
    site.as_ref().map(Delivery::of_site).unwrap_or_default()
}

/// The playbook of `--playbook` or of the current site file. `None` also if a file cannot be read.
pub(crate) fn playbook_in_use(common: &GlobalArgs) -> Option<Playbook> {
    let (problems, sources) = (&mut Problems::default(), &mut Vec::new());
    if let Some(name) = &common.playbook {
        let (path, text) = find_playbook(name, Path::new(".")).ok()?;
        return parse_playbook(&path, text, problems, sources).map(|(playbook, _)| playbook);
    }
    let (site, index) = site(common, problems, sources).ok()?;
    playbook(common, &site?, index, problems, sources).ok()?.0
}

/// The answers file of a resumed run. Its inputs are not used, because the run has its own.
pub(crate) fn answers(path: Option<&Path>) -> Result<AnswersFile, Fatal> {
    let Some(path) = path else { return Ok(AnswersFile::default()) };
    let mut problems = Problems::default();
    let text = read_trusted(path, "answers file")?;
    match AnswersFile::parse(&path.display().to_string(), &text, &mut problems) {
        Some((answers, _)) if problems.is_empty() => Ok(answers),
        _ => Err(problems.into()),
    }
}

/// Parses `--set INPUT=VALUE` flags. Refuses an input that is set twice.
pub(crate) fn parse_set_flags(sets: &[OsString]) -> Result<Vec<(String, Value)>, Fatal> {
    let mut inputs: Vec<(String, Value)> = Vec::new();
    for set in sets {
        let bytes = set.as_bytes();
        let separator = bytes.iter().position(|b| *b == b'=');
        let name = separator.and_then(|at| std::str::from_utf8(&bytes[..at]).ok());
        let (Some(separator), Some(name)) = (separator, name.map(spelling::trim)) else {
            return Err(Fatal::new(Exit::Usage, format!("`--set {}` is not INPUT=VALUE", set.to_string_lossy())));
        };
        let value = &bytes[separator + 1..];
        if value.contains(&0) {
            return Err(Fatal::new(Exit::Usage, format!("`--set {name}`: a value cannot hold a NUL byte")));
        }
        if let Some(bare) = std::str::from_utf8(value).ok().and_then(spelling::in_curly_quotes) {
            return Err(Fatal::new(
                Exit::Usage,
                format!("`--set {name}`: typographic quotes would belong to the value"),
            )
            .hint(format!("write --set {name}='{bare}'")));
        }
        if inputs.iter().any(|(known, _)| known == name) {
            return Err(Fatal::new(Exit::Usage, format!("`--set {name}` is given twice")));
        }
        inputs.push((name.to_string(), Value::new(value)));
    }
    Ok(inputs)
}

fn source_entry(what: &str, path: &Path, text: &[u8]) -> plan::SourceFile {
    plan::SourceFile { what: what.into(), path: path.display().to_string(), digest: digest::bytes(text) }
}

/// The path of the site file; fails if there is none.
pub(crate) fn find_site_file(common: &GlobalArgs) -> Result<PathBuf, Fatal> {
    site_file(common)?.ok_or_else(|| {
        Fatal::new(Exit::Usage, "there is no site file: neither `./hawiz.toml` nor `/etc/hawiz/hawiz.toml`").hint(
            Hint::command("name one with --site FILE, or write a new one", SuggestedCommand::Other("init".into())),
        )
    })
}

/// The path of the site file. Returns `None` if there is none; fails if a folder cannot be searched.
pub(crate) fn site_file(common: &GlobalArgs) -> Result<Option<PathBuf>, Fatal> {
    if let Some(path) = &common.site {
        return Ok(Some(path.clone()));
    }
    for path in ["hawiz.toml", "/etc/hawiz/hawiz.toml"].map(Path::new) {
        if trust::exists(path)? {
            return Ok(Some(path.to_path_buf()));
        }
    }
    Ok(None)
}

/// A parsed file, `None` if it has mistakes, and its index in [`Problems::files`].
type ParsedFile<T> = Result<(Option<T>, usize), Fatal>;

/// Reads the site file.
pub(crate) fn site(
    common: &GlobalArgs,
    problems: &mut Problems,
    sources: &mut Vec<plan::SourceFile>,
) -> ParsedFile<Site> {
    let path = find_site_file(common)?;
    let text = read_trusted(&path, "site file")?;
    sources.push(source_entry("site", &path, &text));
    let folder = path.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_path_buf());
    let index = problems.files.len();
    Ok(match Site::parse(&path.display().to_string(), &text, &folder, problems) {
        Some((site, index)) => (Some(application::select(common, site)?), index),
        None => (None, index),
    })
}

/// Reads the playbook: the one of `--playbook`, else the one that the site file names.
pub(crate) fn playbook(
    common: &GlobalArgs,
    site: &Site,
    site_index: usize,
    problems: &mut Problems,
    sources: &mut Vec<plan::SourceFile>,
) -> ParsedFile<Playbook> {
    let name = match (&common.playbook, &site.playbook) {
        (Some(name), _) => name.clone(),
        (None, Some(name)) => name.value.clone(),
        (None, None) if !site.systems.is_empty() => {
            let hint = format!("name it with --only NAME: {}", site.system_names().join(", "));
            return Err(Fatal::new(Exit::Usage, "this command is for one system, and the site has several").hint(hint));
        }
        (None, None) => {
            let mut problem =
                Problem::new("the site file names no playbook").hint("add `playbook = \"xcat\"`, or give --playbook");
            problem.file = site_index;
            problems.push(problem);
            return Ok((None, 0));
        }
    };
    // A path on the command line starts in the current folder, one in the site file next to that file.
    let folder = if common.playbook.is_some() { PathBuf::from(".") } else { site.folder.clone() };
    let (path, text) = match (find_playbook(&name, &folder), &site.playbook) {
        (Ok(found), _) => found,
        // The mistake is in the site file, so it is reported with its place there.
        (Err(fatal), Some(in_site)) if common.playbook.is_none() => {
            let mut problem = Problem::new(fatal.message).at(in_site.span.clone());
            (problem.file, problem.hint) = (site_index, fatal.hint.map(|hint| hint.to_string()));
            problems.push(problem);
            return Ok((None, 0));
        }
        (Err(fatal), _) => return Err(fatal),
    };
    sources.push(source_entry("playbook", Path::new(&path), &text));
    let index = problems.files.len();
    Ok(match parse_playbook(&path, &text, problems, sources) {
        Some((mut playbook, index)) => {
            language::translate_prompts(common, site.language.as_deref(), sources, &mut playbook)?;
            (Some(playbook), index)
        }
        None => (None, index),
    })
}

/// The path relative to the current folder, if it lies below it.
pub(crate) fn relative_to_cwd(path: &Path) -> PathBuf {
    let current = std::env::current_dir().ok().filter(|dir| dir != Path::new("/"));
    let relative = current.as_ref().and_then(|dir| path.strip_prefix(dir).ok());
    relative.unwrap_or(path.strip_prefix(".").unwrap_or(path)).to_path_buf()
}

/// The language that a site file names. A stored plan does not have it.
pub(crate) fn site_language(path: &Path) -> Option<String> {
    let text = read_trusted(path, "site file").ok()?;
    Site::parse("", text, Path::new("."), &mut Problems::default())?.0.language
}

/// Each run changes to `/`, and the next one must find the same files.
pub(crate) fn with_absolute_paths(common: &GlobalArgs) -> GlobalArgs {
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
    let mut common = common.clone();
    let default_site = Path::new("hawiz.toml");
    common.site = common.site.as_deref().or_else(|| default_site.exists().then_some(default_site)).map(absolute);
    common.playbook =
        common.playbook.map(|p| if Path::new(&p).exists() { absolute(Path::new(&p)).display().to_string() } else { p });
    common.state_dir = common.state_dir.as_deref().map(absolute);
    common
}
