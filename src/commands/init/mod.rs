//! `hawiz init`: writes a site file for a new system, and a playbook if no playbook of hawiz fits.
//!
//! Invariant: no file is replaced except by [`edit`], and nothing is written before both texts are valid and a failover can be planned with them.

mod check;
mod commands;
mod compose;
mod detected;
mod edit;
mod facts;
mod fencing;
mod folders;
mod form;
mod haproxy;
mod managers;
mod new_playbook;
mod next_commands;
mod nodes;
mod own;
mod pacemaker;
mod service;
mod shipped;
mod site_file;
mod template;

pub(super) use edit::edit_nodes;

use crate::cli::{GlobalArgs, InitArgs};
use crate::console::{color_mode, ends_with, print, verbosity, warn};
use crate::load::trial_plans::{FileText, check_new_files};
use crate::load::{find_playbook, list_playbooks, parse_playbook};
use crate::ui::Style;
use anyhow::Context;
use form::{Form, Question};
use hawiz_core::plan::Procedure;
use hawiz_core::problem::{Exit, Fatal, Problems, did_you_mean};
use hawiz_journal::trust;
use hawiz_playbook::playbook::{InputKind, Playbook, is_path};
use nodes::{Contacts, Least};
use own::OWN;
use site_file::InputAnswer;
use std::fs::OpenOptions;
use std::io::Write;
use std::path::Path;

/// The answer for a service of the operator's own, and the shipped playbook for it.
const SERVICE: &str = "service";

/// After the playbook of a database: the answer for an application that has it on its own node.
const WITH_SERVICE: &str = "+service";

/// The system that a service needs.
struct Database {
    playbook: String,
    path: String,
    text: String,
    inputs: Vec<InputAnswer>,
}

/// Everything that the new files are made from.
#[derive(Default)]
struct NewSite {
    /// The playbook as the site file names it.
    playbook: String,
    /// Place and text of the playbook.
    path: String,
    text: String,
    inputs: Vec<InputAnswer>,
    nodes: Vec<(nodes::NodeAnswer, facts::Facts)>,
    database: Option<Database>,
    /// The playbook is new too.
    is_own: bool,
    /// Tables of the site file.
    check: String,
    fences: String,
}

fn ask_site(form: &mut Form, contacts: &mut Contacts, site_path: &Path) -> Result<NewSite, Fatal> {
    let folder = contacts.folder;
    let what = ask_what(form, contacts)?;
    let database = what.strip_suffix(WITH_SERVICE);
    let is_service = what == SERVICE || what.is_empty() || database.is_some();
    // A playbook of the site may have that name.
    let is_own = what == OWN && find_playbook(OWN, folder).is_err();
    contacts.least = if is_own { Least::ThisMachine } else { Least::Two };
    let mut new = if is_own {
        let mut nodes = nodes::ask(form, contacts, &[])?;
        let service = own::ask(form, &mut nodes, folder)?;
        let file = format!("{}.toml", service.name);
        let path = site_path.with_file_name(&file).display().to_string();
        NewSite {
            playbook: file,
            path,
            text: service.text,
            inputs: service.inputs,
            nodes,
            is_own,
            ..NewSite::default()
        }
    } else {
        let what = if is_service { SERVICE } else { &what };
        let (path, text) = find_playbook(what, folder)?;
        let text = String::from_utf8_lossy(&text).into_owned();
        let playbook = parse(&path, &text)?;
        if is_path(what) {
            // Only the operator can state that an exclusive system has no other node.
            contacts.least = if playbook.is_exclusive() { Least::One } else { Least::ThisMachine };
            contacts.group = playbook.groups.first().filter(|_| playbook.groups.len() > 1).map(|it| it.value.clone());
        }
        let all = contacts.survey(form)?;
        let has_no_vip = all.iter().all(|facts| facts.free_addresses().next().is_none());
        let route = form.asking_if(has_no_vip, |form| shipped::ask_route(form, &playbook, &all))?;
        // Only a proxy needs hosts of its own.
        let has_no_proxy = contacts.given.is_empty()
            && route.as_ref().is_some_and(|route| !["haproxy", "pgbouncer"].contains(&route.value.as_str()));
        let groups = playbook.groups.iter().map(|group| group.as_str());
        let groups: Vec<&str> = groups.filter(|group| !(has_no_proxy && *group == "router")).collect();
        let mut nodes = nodes::ask(form, contacts, &groups)?;
        if is_path(what) && !playbook.has_shipped(Procedure::Activate) {
            own::ask_sudo(form, &mut nodes)?;
        }
        if playbook.uses_node_addresses() || database.is_some() {
            nodes.iter_mut().for_each(|(node, facts)| node.add_address(facts, folder));
        }
        if route.as_ref().is_some_and(|route| route.value == "dns") {
            nodes.iter_mut().try_for_each(|(node, facts)| node.ask_ip_address(form, facts))?;
        }
        if !form.is_interactive() && detected::has_network_inputs(&playbook) {
            nodes::ask_those_without_login(&mut nodes, folder)?;
        }
        if is_service {
            [("prefix", "vip_prefix"), ("dev", "vip_dev")]
                .into_iter()
                .for_each(|(short, input)| form.rename(short, input));
        }
        let mut known = if is_service { service::ask_inputs(form, &nodes)? } else { Vec::new() };
        if what == commands::REPLICATED && playbook.has_shipped(Procedure::Activate) {
            known = commands::ask(form, contacts, &playbook, &nodes)?;
        }
        if what == pacemaker::PLAYBOOK {
            known = pacemaker::ask(form, &playbook, &mut nodes)?;
        }
        known.extend(route);
        let mut inputs = shipped::ask(form, &playbook, known, &mut nodes)?;
        inputs.extend(haproxy::adopt(form, &playbook, &inputs, &mut nodes, folder)?);
        let facts = Vec::from_iter(nodes.iter().map(|(_, facts)| facts));
        inputs.extend(detected::ask_in_use(form, what, &playbook, &facts)?);
        let database = database.map(|name| ask_database(form, name, folder, &facts)).transpose()?;
        NewSite { playbook: what.into(), path, text, inputs, nodes, database, ..NewSite::default() }
    };
    refuse_managed(&new)?;
    nodes::give_own_address(&mut new.nodes, &Vec::from_iter(new.inputs.iter().map(|input| input.value.as_str())));
    new.check = check::ask(form, &new)?;
    let is_open = || parse(&new.path, &new.text).is_ok_and(|playbook| !playbook.is_exclusive());
    // Pacemaker has its own fence devices.
    if new.playbook != pacemaker::PLAYBOOK && new.nodes.len() > 1 && !(is_path(&new.playbook) && is_open()) {
        new.fences = fencing::ask(form, &Vec::from_iter(new.nodes.iter().map(|(node, _)| node.clone())))?;
    }
    form.finish()?;
    Ok(new)
}

fn refuse_managed(new: &NewSite) -> Result<(), Fatal> {
    let database = new.database.iter().map(|it| (&it.playbook, &it.path, &it.text, &it.inputs));
    for (name, path, text, answers) in database.chain([(&new.playbook, &new.path, &new.text, &new.inputs)]) {
        // A new playbook with a fault is reported later, when its questions can be asked again.
        if let Ok(playbook) = parse(path, text) {
            managers::NewSystem { name, playbook: &playbook, answers }.refuse_if_managed(&new.nodes)?;
        }
    }
    Ok(())
}

fn ask_database(form: &mut Form, name: &str, folder: &Path, facts: &[&facts::Facts]) -> Result<Database, Fatal> {
    let (path, text) = find_playbook(name, folder)?;
    let text = String::from_utf8_lossy(&text).into_owned();
    let mut inputs = vec![InputAnswer { name: "route".into(), value: "none".into(), kind: InputKind::Text }];
    inputs.extend(detected::ask_in_use(form, name, &parse(&path, &text)?, facts)?);
    Ok(Database { playbook: name.into(), path, text, inputs })
}

/// The text of the site file, after each playbook has been tried with it.
fn site_text(new: &NewSite, playbook: &Playbook, name: &str, folder: &Path) -> Result<String, Fatal> {
    let nodes = Vec::from_iter(new.nodes.iter().map(|(node, _)| node.clone()));
    let check = |head: String, systems: &[(Option<&str>, &String, &String)]| {
        let text = head + &site_file::nodes_text(&nodes) + &new.fences + &new.check;
        for (system, path, playbook) in systems {
            check_new_files(
                (&FileText { name, text: &text }, *system),
                folder,
                &FileText { name: path, text: playbook },
            )?;
        }
        Ok(text)
    };
    let Some(database) = &new.database else {
        return check(site_file::head(&new.playbook, playbook, &new.inputs, &nodes), &[(None, &new.path, &new.text)]);
    };
    let own = new.inputs.iter().find(|input| input.name == "name").map(|input| input.value.as_str());
    let is_usable = |name: &&str| *name != "db" && name.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    let own = own.filter(is_usable).unwrap_or("app");
    let head = site_file::head_of_systems(&[
        ("db", &database.playbook, &parse(&database.path, &database.text)?, &database.inputs),
        (own, &new.playbook, playbook, &new.inputs),
    ]);
    check(head, &[(Some("db"), &database.path, &database.text), (Some(own), &new.path, &new.text)])
}

/// Returns the text with the next commands.
pub(super) fn write_files(common: &GlobalArgs, args: &InitArgs) -> Result<String, Fatal> {
    // On a node, the file is found from each folder.
    let is_for_machine = args.is_on_node
        && common.site.is_none()
        && std::fs::create_dir_all("/etc/hawiz").is_ok()
        && rustix::process::geteuid().is_root();
    let site_path = common.site.as_deref().unwrap_or(Path::new(if is_for_machine {
        "/etc/hawiz/hawiz.toml"
    } else {
        "hawiz.toml"
    }));
    refuse_existing(site_path)?;
    let folder = site_path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut form = Form::new(common, &args.sets, args.answers.as_deref())?;
    if let Some(what) = args.what.as_ref().or(common.playbook.as_ref().filter(|_| !form.has("what"))) {
        form.give("what", &as_named_in(folder, what));
    }
    let colours = Style::stderr(color_mode(common), verbosity(common)).colours;
    let main = Vec::from_iter(args.is_on_node.then_some(nodes::Way::Local));
    let (given, known) = (&args.nodes, Vec::new());
    let mut contacts =
        Contacts { given, folder, colours, main, known, least: Least::One, group: None, is_alone: false };
    let (new, playbook, site) = loop {
        let new = ask_site(&mut form, &mut contacts, site_path)?;
        if !form.confirm(site_path)? {
            continue;
        }
        let playbook = parse(&new.path, &new.text)?;
        match site_text(&new, &playbook, &site_path.display().to_string(), folder) {
            Ok(site) => break (new, playbook, site),
            Err(error) => form.begin_again(error)?,
        }
    };
    let NewSite { is_own, check, .. } = &new;
    let (is_own, nodes) = (*is_own, Vec::from_iter(new.nodes.iter().map(|(node, _)| node.clone())));
    if is_own {
        // The question for its name has refused a name that is taken.
        write(Path::new(&new.path), &new.text)?;
    }
    write(site_path, &site)?;
    let lacks_port = new.playbook == SERVICE && new.inputs.iter().all(|input| input.name != "port");
    if check.is_empty()
        && nodes.len() > 1
        && (lacks_port || !playbook.procedure(Procedure::Status).unwrap_or_default().iter().any(|stage| stage.service))
    {
        warn(
            "note: without a port or a check, hawiz cannot tell whether clients get an\n  answer. Add one to the site file:\n    [service]\n    port = \"HOST:PORT\"",
        );
    }
    Ok(next_commands::text(&playbook, is_own || is_path(&new.playbook), &nodes))
}

/// The name of a playbook for a site file in this folder. A relative path begins there, not in the current folder.
fn as_named_in(folder: &Path, playbook: &str) -> String {
    let Some((file, folder)) = std::path::absolute(playbook).ok().zip(std::path::absolute(folder).ok()) else {
        return playbook.into();
    };
    match file.strip_prefix(folder) {
        _ if !is_path(playbook) || !file.exists() => playbook.into(),
        Ok(relative) if is_path(&relative.to_string_lossy()) => relative.display().to_string(),
        _ => file.display().to_string(),
    }
}

fn ask_what(form: &mut Form, contacts: &mut Contacts) -> Result<String, Fatal> {
    let mut known = vec![(SERVICE.to_string(), "a service of your own, with its folders".to_string())];
    for (name, _) in list_playbooks(Path::new("."))?.into_iter().filter(|(name, _)| name != SERVICE) {
        // Only the menu shows titles, and each costs the reading of a playbook.
        if form.has("what") {
            known.push((name, String::new()));
            continue;
        }
        let (path, text) = find_playbook(&name, Path::new(".")).unwrap_or_default();
        if let Some((playbook, _)) = parse_playbook(&path, &text, &mut Problems::default(), &mut Vec::new()) {
            known.push((name, playbook.title));
        }
    }
    if known.iter().all(|(name, _)| name != OWN) {
        known.insert(1, (OWN.into(), "my own commands that start and stop it; also for one machine".into()));
    }
    let running = if form.has("what") { Vec::new() } else { detected::playbooks(&contacts.survey(form)?) };
    for (database, title) in
        [("postgres", "PostgreSQL"), ("mariadb", "MariaDB"), ("mysql", "MySQL"), ("valkey", "Valkey")]
    {
        if form.has("what") || running.iter().any(|name| name == database) {
            known.push((format!("{database}{WITH_SERVICE}"), format!("an application with {title} on its node")));
        }
    }
    known.sort_by_key(|(name, _)| name == commands::REPLICATED);
    if let Some((_, title)) = known.last_mut() {
        *title = "something else, which has its own replication".into();
    }
    let names = || known.iter().map(|(name, _)| name.as_str());
    let found = Some(if contacts.is_alone { OWN } else { running.first().map_or(SERVICE, String::as_str) });
    let question = Question { name: "what", prompt: "What should fail over?", found, ..Question::default() };
    let choices: Vec<(&str, &str)> = known.iter().map(|(name, title)| (name.as_str(), title.as_str())).collect();
    let parse =
        |text: &str| match names().find(|name| *name == text) {
            Some(name) => Ok(name.to_string()),
            None if is_path(text) => Ok(text.to_string()),
            None => Err(did_you_mean(text, names())
                .unwrap_or_else(|| format!("one of {}", names().collect::<Vec<_>>().join(", ")))),
        };
    form.asking_if(running.len() != 1 || contacts.is_alone, |form| form.choose(question, &choices, parse))
}

fn parse(name: &str, text: &str) -> Result<Playbook, Fatal> {
    let mut problems = Problems::default();
    match parse_playbook(name, text, &mut problems, &mut Vec::new()) {
        Some((playbook, _)) if problems.is_empty() => Ok(playbook),
        _ => Err(problems.into()),
    }
}

fn refuse_existing(path: &Path) -> Result<(), Fatal> {
    if !trust::exists(path)? {
        return Ok(());
    }
    let text = format!("`{}` already exists, and `init` overwrites no file", path.display());
    Err(Fatal::new(Exit::Usage, text)
        .hint("to add a node to it, use --add-node. For a new system, go to another folder or use --site FILE"))
}

fn write(path: &Path, text: &str) -> Result<(), Fatal> {
    let result = OpenOptions::new().write(true).create_new(true).open(path);
    let result = result.and_then(|mut new| new.write_all(text.as_bytes()));
    result.with_context(|| format!("`{}` cannot be written", path.display())).map_err(ends_with(Exit::Usage))?;
    print(&format!("Created {}\n", path.display()));
    Ok(())
}
