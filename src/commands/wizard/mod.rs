//! `hawiz` alone on a terminal: shows the situation, offers what makes sense, runs it, and looks again.
//!
//! Invariant: it decides nothing. [`hawiz_control::menu`] has the choices, and each one is an ordinary command.
//! Invariant: a choice changes nothing by itself. Its command asks first, and gets neither `--yes` nor an attestation that the
//! operator has not typed.

mod arguments;
mod command;
mod first_steps;
mod procedures;

pub(super) use first_steps::{lead_on, offer_site_file};

use crate::cli::{GlobalArgs, InputArgs, OutputArg};
use crate::console::{CommandResult, is_interactive, print, print_wrapped};
use crate::load::{self, LoadedFiles, LoadedSite};
use crate::prompt::form::Ended;
use crate::runner::login_prompts::RememberedLogins;
use crate::runner::preview::terminal;
use crate::runner::series::has_ended_well;
use crate::runner::situation::{Inquiry, Overview};
use crate::ui::layout::wrap_indented;
use hawiz_control::advice::{drill, set_up_all};
use hawiz_control::menu::{Action, Choice, Circumstances, Offer};
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_playbook::sentences::Sentences;
use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::sync::Mutex;

/// Whether an operator reads this screen and can answer.
pub(super) fn has_operator(common: &GlobalArgs) -> bool {
    is_interactive() && std::io::stdout().is_terminal() && matches!(common.output, None | Some(OutputArg::Term))
}

/// Ends as `status` would at that moment.
pub(super) fn run(
    common: &GlobalArgs,
    look: impl Fn(&LoadedSite, &Inquiry) -> Result<Overview, Fatal>,
) -> CommandResult {
    if !has_operator(common) {
        let hint = Hint::command("see the state and the next commands", SuggestedCommand::Status);
        return Err(Fatal::new(Exit::Usage, "the wizard needs a terminal").hint(hint));
    }
    if load::site_file(common)?.is_none() {
        return first_steps::offer_start(common);
    }
    let (mut known, logins) = (Circumstances::default(), RememberedLogins::default());
    // Only `init` starts a wizard as it starts a choice.
    known.is_setting_up = common.in_wizard;
    // Whether the last command was to end the work.
    let mut may_be_done = false;
    let mut is_first = !common.in_wizard;
    loop {
        // The operator may have corrected the files since the last command.
        let site = LoadedSite::read(common, &InputArgs::default())?;
        let notice = terminal(common)?.notice("Checking the nodes and the service ...");
        known.has_failover =
            site.systems.iter().filter_map(|system| system.playbook()).all(|playbook| playbook.has_failover());
        let answers = Mutex::new(BTreeMap::new());
        let inquiry = Inquiry {
            logins: &|| logins.prompter(common, notice.clone()),
            wanted: &|situation| situation.commands_of_offer(&known),
            progress: &|plan| notice.replace(&format!("Checking whether `{}` would work ...", plan.procedure)),
            on_answer: &|node, state| {
                let mut answers = answers.lock().expect("no thread panics while it holds the lock");
                answers.insert(node.to_string(), format!("{node}: {state}"));
                notice.replace(&format!("Checking ... {}", Vec::from_iter(answers.values().cloned()).join("; ")));
            },
            is_for_first_menu: std::mem::take(&mut is_first),
        };
        let overview = look(&site, &inquiry);
        notice.remove();
        let Overview { text, causes, situation, exit, is_proven, lacks_slow_checks } = overview?;
        print(&text);
        let mut files = site.system(situation.system.as_deref()).files()?;
        (known.has_drill, known.is_proven, known.lacks_slow_checks) =
            (files.has_sandbox(), is_proven, lacks_slow_checks);
        if may_be_done && situation.is_healthy() {
            return Ok(exit);
        }
        known.take_note_of(&situation);
        let offer = situation.offer(&known);
        let numbers = situation.numbers_of(&offer.choices);
        let action = match choose(common, (&offer, &numbers), &files.sentences(), (&text, &causes))? {
            Action::Leave => return Ok(exit),
            Action::CheckAgain => {
                (known.failed, known.succeeded, may_be_done) = (Vec::new(), Vec::new(), true);
                known.has_repaired |= offer.for_person.is_some();
                continue;
            }
            Action::More => {
                if site.is_application() {
                    let items = Vec::from_iter(site.systems.iter().map(|system| (system.name().into(), String::new())));
                    let Ok(at) = terminal(common)?.ask_choices("For which system?", &items) else { continue };
                    files = site.systems[at].files()?;
                }
                procedures::choose(common, &files, &situation)?
            }
            other => Some(other),
        };
        let (command, refusal) = match action {
            Some(Action::Run(command)) => (command, None),
            Some(Action::Blocked(command, refusal)) => (command, Some(refusal)),
            _ => continue,
        };
        let mut dialogue =
            arguments::Dialogue { common, files: &files, situation: &situation, terminal: terminal(common)? };
        if command == SuggestedCommand::Other(procedures::REMOVE_NODE.into()) {
            for words in dialogue.removal_of_node().unwrap_or_default() {
                if !has_ended_well(command::start_words(common, &words)?) {
                    break;
                }
            }
            continue;
        }
        let Ok(words) = dialogue.arguments(&command, refusal.as_ref()) else { continue };
        let shown = if words == command.arguments() { command.clone() } else { SuggestedCommand::of_arguments(&words) };
        let ended = command::start(common, &shown, &words)?;
        known.has_repaired &= ended == Exit::Declined;
        // A site that was just set up is to be proven next.
        may_be_done = has_ended_well(ended) && (command != set_up_all() || !known.has_drill);
        match ended {
            Exit::Declined => {}
            Exit::RolledBack if matches!(command, SuggestedCommand::Rollback { .. }) => known.succeeded.push(command),
            _ if has_ended_well(ended) => {
                // A repair may have removed what made the others fail.
                use SuggestedCommand::{Deactivate, Run, Setup};
                if matches!(command, Run { .. } | Setup { .. } | Deactivate { .. }) || command == set_up_all() {
                    known.failed.clear();
                }
                known.succeeded.push(command)
            }
            // To resume it is to try the same again.
            Exit::Stopped if !matches!(command, SuggestedCommand::Rollback { .. }) => {
                known.failed.extend([command, SuggestedCommand::resume("")])
            }
            _ => known.failed.push(command),
        }
    }
}

/// `shown`, `causes`: the situation on the screen, and the causes that it has.
fn choose(
    common: &GlobalArgs,
    (offer, numbers): (&Offer, &[usize]),
    sentences: &Sentences,
    (shown, causes): (&str, &[String]),
) -> Result<Action, Fatal> {
    // The list is erased after the choice, and these lines stay.
    let blocked = offer.choices.iter().filter_map(|choice| match &choice.action {
        Action::Blocked(command, refusal) => Some(refusal.describe(command, causes)),
        _ => None,
    });
    let notes = blocked.chain(offer.for_person.iter().map(|repair| format!("Manual action needed: {repair}.")));
    let (notes, terminal) = (Vec::from_iter(notes.map(|note| sentences.translate(&note))), terminal(common)?);
    print("\n");
    notes.iter().for_each(|note| print_wrapped(note));
    let above =
        shown.lines().count() + 1 + notes.iter().map(|note| wrap_indented(note, terminal.width()).len()).sum::<usize>();
    let item = |(at, Choice { label, cost, action }): (usize, &Choice)| {
        let is_recommended = at == 0 && offer.choices[0].action != Action::Leave;
        let cost = match action {
            Action::Blocked(_, refusal) if refusal.override_id.is_some() => {
                "The cause is above. You can override it with a reason."
            }
            Action::Blocked(..) => "The cause is above.",
            _ => cost,
        };
        let label = format!("{label}{}", if is_recommended { " (recommended)" } else { "" });
        (sentences.translate(&label), sentences.translate(cost))
    };
    let items = Vec::from_iter(offer.choices.iter().enumerate().map(item));
    Ok(match terminal.ask_numbered(&sentences.translate("What next?"), &items, numbers, above) {
        Ok(at) => {
            let Choice { label, action, .. } = &offer.choices[at];
            // A command such as `settle` does not tell by itself why it runs.
            if matches!(action, Action::Run(_)) {
                print_wrapped(&format!("{}:", sentences.translate(label)));
            }
            action.clone()
        }
        Err(Ended) => Action::Leave,
    })
}

/// The commands that lead from a new site file to a proven failover.
fn first_commands(files: &LoadedFiles) -> Vec<SuggestedCommand> {
    let has = |procedure: Procedure| files.playbook.has(procedure);
    let setup = (has(Procedure::Inactive) && has(Procedure::Setup)).then(set_up_all);
    let drill = if files.has_sandbox() { drill() } else { SuggestedCommand::Other("drill --live".into()) };
    // `replicated` knows the data of a product only from these two inputs, which are optional.
    let is_set = |input: &str| files.site.inputs.iter().any(|(name, _)| name.value == input);
    let lacks_data = files.site.playbook.as_ref().is_some_and(|name| name.value == "replicated")
        && !(is_set("folders") && is_set("unit"));
    let drill = (setup.is_some() && files.playbook.drill.is_some() && !lacks_data).then_some(drill);
    setup.into_iter().chain(drill).collect()
}
