//! Completes the command of a choice with the operator: its nodes, its inputs, attestations, and the reason for an override.

use crate::cli::GlobalArgs;
use crate::console::{color_mode, print_wrapped};
use crate::load::LoadedFiles;
use crate::prompt::form::Ended;
use crate::prompt::terminal::Terminal;
use crate::prompt::{Answer, Prompter, Question};
use crate::ui::Style;
use crate::ui::layout::wrap_indented;
use hawiz_control::Situation;
use hawiz_control::situation::Refusal;
use hawiz_control::source_and_target::needs_nodes;
use hawiz_core::plan::Procedure;
use hawiz_core::suggestion::SuggestedCommand as Command;
use hawiz_playbook::planner::{FailoverRequest, candidate_nodes};
use hawiz_playbook::playbook::canonical;

const UNLOCK_REASON: &str = "its run has ended";

pub(super) struct Dialogue<'a> {
    pub common: &'a GlobalArgs,
    pub files: &'a LoadedFiles,
    pub situation: &'a Situation,
    pub terminal: Terminal,
}

impl Dialogue<'_> {
    /// `refusal`: why the choice is blocked. The command makes its checks again, because the cause may be gone.
    pub fn arguments(&mut self, command: &Command, refusal: Option<&Refusal>) -> Result<Vec<String>, Ended> {
        let is_doubtful = refusal.is_some() || self.situation.outlooks.get(command).is_some_and(|it| it.is_unchecked);
        let (mut command, mut more) = (command.clone(), Vec::new());
        if let Some(Refusal { why, override_id: Some(id), .. }) = refusal {
            print_wrapped(&format!("Blocked: {why}"));
            let parse = |text: &str| {
                if text.chars().count() > 3 {
                    Ok(text.to_string())
                } else {
                    Err("a reason has at least four characters".into())
                }
            };
            let reason = self.terminal.ask_line("To continue anyway, give a reason (Esc goes back)", None, parse)?;
            more.extend(["--override".into(), format!("{id}={reason}")]);
        }
        match &mut command {
            Command::Unlock(node) => return Ok(["unlock", node, "--reason", UNLOCK_REASON].map(String::from).into()),
            Command::Run { procedure, node, .. } if node.is_empty() => {
                return self.procedure_of_menu(procedure.as_str());
            }
            Command::Run { procedure, node, sets, .. } => {
                // Another value may be what its checks need.
                if is_doubtful {
                    more.extend(self.inputs_of_menu(procedure.as_str(), sets)?);
                }
                more.extend(self.inputs(procedure.as_str(), Some(node), None)?);
            }
            Command::Setup { node, .. } => more.extend(self.inputs("setup", Some(node), None)?),
            Command::Deactivate { node, .. } => more.extend(self.inputs("deactivate", Some(node), None)?),
            Command::Activate { node, attest } => {
                more.extend(self.inputs("activate", Some(node), None)?);
                self.attest(attest)?;
            }
            Command::Failover { from, to, unplanned, attest } => {
                let roles =
                    self.roles(FailoverRequest { from: from.clone(), to: to.clone(), unplanned: *unplanned })?;
                more.extend(self.inputs("failover", None, Some(roles.clone()))?);
                (*from, *to) = (roles.from, roles.to);
                self.attest(attest)?;
            }
            Command::Rollback { attest, .. } => self.attest(attest)?,
            _ => {}
        }
        Ok([command.arguments(), more].concat())
    }

    /// The commands that take a node out of the site. One that answers loses its boot guard first.
    pub fn removal_of_node(&mut self) -> Result<Vec<Vec<String>>, Ended> {
        let node =
            self.node("Which node?", self.files.site.nodes.iter().map(|(name, _)| name.value.clone()).collect())?;
        let words = |words: &[&str]| Vec::from_iter(words.iter().map(|word| word.to_string()));
        let delete = words(&["init", "--remove-node", &node]);
        if let Some(why) = self.situation.obstacle_to_deletion(&node, true) {
            print_wrapped(&format!("Blocked: {why}.\n"));
            return Err(Ended);
        }
        if self.situation.silent().contains(&node.as_str()) {
            self.attest(std::slice::from_ref(&node))?;
            return Ok(vec![[delete, words(&["--attest", &node])].concat()]);
        }
        let is_set_up = self.situation.node(&node).is_some_and(|node| !node.is_new);
        let uninstall =
            (is_set_up && self.files.playbook.has(Procedure::Uninstall)).then(|| words(&["uninstall", &node]));
        Ok(uninstall.into_iter().chain([delete]).collect())
    }

    fn procedure_of_menu(&self, procedure: &str) -> Result<Vec<String>, Ended> {
        let files = self.files;
        let is_command = matches!(procedure.into(), Procedure::Activate | Procedure::Deactivate | Procedure::Setup);
        let mut words = Vec::from_iter((!is_command).then_some("run").into_iter().chain([procedure]).map(String::from));
        let all = || files.site.nodes.iter().map(|(name, _)| name.value.clone()).collect();
        let needs_node = is_command || files.missing_inputs(procedure, None, None).is_none();
        let node = needs_node
            .then(|| self.node("On which node?", if is_command { self.members() } else { all() }))
            .transpose()?;
        words.extend(node.iter().flat_map(|node| ["--on".to_string(), node.clone()]));
        if let Some(part) = files.site.part.as_ref().filter(|_| !is_command && self.common.only.is_none()) {
            words.extend(["--only".into(), part.name.clone()]);
        }
        Ok([words, self.inputs_of_menu(procedure, &[])?, self.inputs(procedure, node.as_ref(), None)?].concat())
    }

    /// `--set` for each input that the procedure's entry in the menu asks for. `sets`: those that its command has already.
    fn inputs_of_menu(&self, procedure: &str, sets: &[String]) -> Result<Vec<String>, Ended> {
        let entries = self.files.playbook.menu.iter().filter(|(name, _)| name.value == procedure);
        let mut words = Vec::new();
        for name in entries.flat_map(|(_, entry)| &entry.asks) {
            let is_set = sets.iter().any(|set| set.split('=').next() == Some(name.as_str()));
            if let Some(default) = self.files.input_text(name).filter(|_| !is_set) {
                words.extend(self.input(name, Some(&default))?);
            }
        }
        Ok(words)
    }

    /// `--set` for each input that the plan needs, and that has no value.
    fn inputs(
        &self,
        procedure: &str,
        node: Option<&String>,
        roles: Option<FailoverRequest>,
    ) -> Result<Vec<String>, Ended> {
        let missing = self.files.missing_inputs(procedure, node.cloned(), roles).unwrap_or_default();
        Ok(missing.iter().map(|name| self.input(name, None)).collect::<Result<Vec<_>, _>>()?.concat())
    }

    fn input(&self, name: &str, default: Option<&str>) -> Result<Vec<String>, Ended> {
        let Some(input) = self.files.playbook.input(name) else { return Ok(Vec::new()) };
        let prompt = self.files.prompt(name, if input.prompt.is_empty() { name } else { &input.prompt });
        let parse = |text: &str| match text {
            _ if Some(text) == default => Ok(Vec::new()),
            "" => Err("a value is needed".to_string()),
            _ => canonical(input, text)
                .map(|value| vec!["--set".into(), format!("{name}={value}")])
                .map_err(|(why, _)| why),
        };
        self.terminal.ask_line(&prompt, default, parse)
    }

    /// Asks for the roles that neither the files nor the nodes tell.
    fn roles(&self, mut roles: FailoverRequest) -> Result<FailoverRequest, Ended> {
        let files = self.files;
        let is_open = |roles: &FailoverRequest| {
            !(files.playbook.is_exclusive() && needs_nodes(files, roles))
                && files.missing_inputs("failover", None, Some(roles.clone())).is_none()
        };
        if roles.from.is_none() && (roles.unplanned || is_open(&roles)) {
            roles.from = Some(self.node(
                if roles.unplanned { "Which node is lost?" } else { "Which node should the service move from?" },
                self.members(),
            )?);
        }
        if roles.to.is_none() && is_open(&roles) {
            let others = self.members().into_iter().filter(|node| Some(node) != roles.from.as_ref());
            roles.to = Some(self.node("Which node takes over?", others.collect())?);
        }
        Ok(roles)
    }

    /// The nodes that can be active.
    fn members(&self) -> Vec<String> {
        candidate_nodes(&self.files.playbook, &self.files.site)
    }

    fn node(&self, prompt: &str, mut names: Vec<String>) -> Result<String, Ended> {
        let about = |name: &str| {
            let silence = self.situation.silent().contains(&name).then_some("cannot be reached");
            let role = self.situation.cluster.iter().find(|node| node.name == name).and_then(|node| node.role.as_ref());
            let group = self
                .files
                .site
                .nodes
                .iter()
                .find(|(known, _)| known.value == name)
                .and_then(|(_, node)| node.group.as_ref());
            silence
                .or(role.map(|(_, title)| title.as_str()))
                .or(group.map(|group| group.as_str()))
                .unwrap_or_default()
                .to_string()
        };
        let sentences = self.files.sentences();
        let items = Vec::from_iter(names.iter().map(|name| (name.clone(), sentences.translate(&about(name)))));
        Ok(names.swap_remove(self.terminal.ask_choices(&sentences.translate(prompt), &items)?))
    }

    /// The command has `--attest`, so its run would not ask.
    fn attest(&mut self, nodes: &[String]) -> Result<(), Ended> {
        let width = Style::stderr(color_mode(self.common), 0).width;
        let risk = if self.situation.is_exclusive() { "If it is active, there will be two active nodes. " } else { "" };
        let mut attests = |node: &String| {
            let loss = format!("  If {node} has writes that the next active node lacks, they are lost.");
            let lines = [
                Some(format!("Is {node} off? hawiz cannot check it.")),
                self.files.playbook.standby().map(|_| loss),
                Some(format!("  {risk}Power it off, or check on its console.")),
            ];
            let lines = Vec::from_iter(lines.iter().flatten().flat_map(|line| wrap_indented(line, width)));
            let question = Question::Attest { node: node.clone(), lines };
            let mut answers = std::iter::repeat_with(|| self.terminal.ask(&question).answer);
            matches!(answers.find(|answer| *answer != Answer::Again), Some(Answer::Text(_)))
        };
        nodes.iter().all(&mut attests).then_some(()).ok_or(Ended)
    }
}
