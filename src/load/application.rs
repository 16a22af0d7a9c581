//! A site file with `[systems]`: its systems, and which of the operator's values are for which one.
//!
//! Invariant: all other code sees one system, that of `--only`. A command for the application gives each system its turn.

use super::{answers, parse_set_flags, playbook, read_trusted, site, site_file, with_absolute_paths};
use crate::cli::{GlobalArgs, InputArgs};
use hawiz_core::problem::{Exit, Fatal, Problem, Problems, did_you_mean};
use hawiz_core::shell::Value;
use hawiz_playbook::playbook::Playbook;
use hawiz_playbook::site::{AnswersFile, Site, name_in};

pub(crate) struct Application {
    /// With absolute paths, because each run changes to `/`.
    pub common: GlobalArgs,
    pub name: String,
    /// In the order in which they start.
    pub systems: Vec<System>,
}

pub(crate) struct System {
    pub name: String,
    pub nodes: Vec<String>,
    /// `None` if it has mistakes. The turn of the system reports them.
    playbook: Option<Playbook>,
    common: GlobalArgs,
}

impl System {
    /// Begins its turn. Returns the flags that select it.
    pub fn turn(&self) -> &GlobalArgs {
        &self.common
    }

    pub fn has_node(&self, node: &str) -> bool {
        self.nodes.iter().any(|own| own == node)
    }

    pub fn has_procedure(&self, name: &str) -> bool {
        // Each playbook has at least the default failover.
        name == "failover" || self.playbook.as_ref().is_none_or(|playbook| playbook.procedure(name).is_some())
    }
}

impl Application {
    /// `None` if the command is for one system. So it is if the site file cannot be read: the command reports that.
    pub fn of(common: &GlobalArgs) -> Result<Option<Application>, Fatal> {
        // A pipe can be read only once.
        let path = site_file(common).ok().flatten().filter(|path| path.is_file() && common.only.is_none());
        if !path.is_some_and(|path| read_trusted(&path, "site file").is_ok_and(Site::has_systems)) {
            return Ok(None);
        }
        let (common, mut problems) = (with_absolute_paths(common), Problems::default());
        let (Some(whole), file) = site(&common, &mut problems, &mut Vec::new())? else { return Ok(None) };
        let (names, mut systems) = (whole.system_names(), Vec::new());
        for system in &whole.systems {
            let (only, outermost) = (Some(system.name.value.clone()), names.last().map(|last| last.to_string()));
            let common = GlobalArgs { only, outermost, ..common.clone() };
            let own = select(&common, whole.clone())?;
            let playbook = playbook(&common, &own, file, &mut Problems::default(), &mut Vec::new())?.0;
            if playbook.as_ref().is_some_and(|playbook| playbook.whole && !playbook.is_exclusive()) {
                let problem =
                    Problem::new("a system of an application has one active node, and this playbook has no `inactive`");
                let problem = problem.at(system.playbook.span.clone()).hint("give it a site file of its own");
                problems.push(Problem { file, ..problem });
            }
            systems.push(System { name: system.name.value.clone(), nodes: system.nodes.clone(), playbook, common });
        }
        for (node, var) in whole.nodes.iter().flat_map(|(name, node)| node.vars.iter().map(move |(var, _)| (name, var)))
        {
            let has_it = |playbook: &Playbook| playbook.node_vars.iter().any(|(known, _)| known.value == var.value);
            let is_known = systems.iter().any(|it| it.has_node(node) && it.playbook.as_ref().is_none_or(has_it));
            if !is_known && var.value != "address" {
                let text = format!("no playbook of {} has a node variable `{}`", node.value, var.value);
                problems.push(Problem { file, ..Problem::new(text).at(var.span.clone()) });
            }
        }
        if !problems.is_empty() {
            return Err(problems.into());
        }
        let name = whole.name.clone().or_else(|| names.last().map(|last| last.to_string())).unwrap_or_default();
        Ok(Some(Application { common, name, systems }))
    }

    pub fn names(&self) -> Vec<&str> {
        self.systems.iter().map(|system| system.name.as_str()).collect()
    }

    /// The systems that have this node; all if none is named.
    pub fn on(&self, node: Option<&str>) -> Result<Vec<&System>, Fatal> {
        let systems =
            Vec::from_iter(self.systems.iter().filter(|system| node.is_none_or(|node| system.has_node(node))));
        let known = || self.systems.iter().flat_map(|system| &system.nodes).map(String::as_str);
        match node.filter(|_| systems.is_empty()) {
            Some(node) => Err(Fatal::new(Exit::Usage, format!("no system has a node `{node}`"))
                .hint(did_you_mean(node, known()).unwrap_or_else(|| "see `[nodes]` in the site file".into()))),
            None => Ok(systems),
        }
    }

    /// Those on this node that have the procedure.
    pub fn with_procedure(&self, procedure: &str, node: Option<&str>) -> Result<Vec<&System>, Fatal> {
        let mut systems = self.on(node)?;
        systems.retain(|system| system.has_procedure(procedure));
        if systems.is_empty() {
            return Err(Fatal::new(Exit::Usage, format!("no system has a procedure `{procedure}`")));
        }
        Ok(systems)
    }

    /// Refuses a value that no system would take. Returns the flags with an absolute path.
    pub fn inputs(&self, inputs: &InputArgs) -> Result<InputArgs, Fatal> {
        let in_file = answers(inputs.answers.as_deref())?.inputs.into_iter().map(|(name, _)| name.value);
        for name in parse_set_flags(&inputs.sets)?.into_iter().map(|(name, _)| name).chain(in_file) {
            let takes_it = |system: &System| {
                name_in(&name, &system.name, &self.names())
                    .is_some_and(|own| system.playbook.as_ref().is_none_or(|playbook| playbook.input(own).is_some()))
            };
            if !self.systems.iter().any(takes_it) {
                let hint = format!("write INPUT, or SYSTEM.INPUT for one of: {}", self.names().join(", "));
                return Err(Fatal::new(Exit::Usage, format!("no system has an input `{name}`")).hint(hint));
            }
        }
        let answers = inputs.answers.as_ref().map(|path| std::path::absolute(path).unwrap_or_else(|_| path.clone()));
        Ok(InputArgs { answers, ..inputs.clone() })
    }
}

/// The site of `--only`, or else the whole one.
pub(super) fn select(common: &GlobalArgs, site: Site) -> Result<Site, Fatal> {
    let names = site.system_names();
    if common.playbook.is_some() && !names.is_empty() {
        let text = "`--playbook` cannot replace the playbook of a system";
        return Err(Fatal::new(Exit::Usage, text).hint("change it below its `[systems.NAME]`"));
    }
    let Some(only) = &common.only else { return Ok(site) };
    let outermost = common.outermost.as_deref().or(names.last().copied());
    site.of_system(only, outermost == Some(only)).ok_or_else(|| {
        let all =
            if names.is_empty() { "it has no `[systems]`".into() } else { format!("it has: {}", names.join(", ")) };
        Fatal::new(Exit::Usage, format!("`--only {only}`: the site has no such system")).hint(all)
    })
}

/// Leaves the values and answers that are for the selected system.
pub(super) fn keep_own_values(
    common: &GlobalArgs,
    (site, playbook): (&Site, &Playbook),
    flags: &mut Vec<(String, Value)>,
    answers: &mut AnswersFile,
) {
    let Some(part) = &site.part else { return };
    let all = site.system_names();
    *answers = std::mem::take(answers).of_system(&part.name, &all);
    // The value for one system takes precedence over that for all.
    flags.sort_by_key(|(name, _)| !name.contains('.'));
    let own = |(name, value): (String, Value)| Some((name_in(&name, &part.name, &all)?.to_string(), value));
    *flags = std::mem::take(flags).into_iter().filter_map(own).collect();
    if common.outermost.is_some() {
        flags.retain(|(name, _)| playbook.input(name).is_some());
        answers.inputs.retain(|(name, _)| playbook.input(name).is_some());
    }
}
