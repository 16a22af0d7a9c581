//! `resume --from NODE` and `rollback --from NODE`: take over a run of another control host.
//!
//! The control host that started the run may be lost. Up to five nodes of the run have a replica of its
//! records, and the run continues from the newest replica.
//!
//! Invariant: no run is taken over while a node that can be reached is locked by it.
//! Invariant: the plan is the run's own. Connections and programs on this machine come from its own site
//! file, because a replica may have been changed.

use super::locks::{connect_fleet, load_site, lock_status};
use crate::cli::{GlobalArgs, InputArgs};
use crate::load;
use crate::load::application::Application;
use crate::runner::fleet::merge_nodes;
use crate::runner::login_prompts::LoginPrompter;
use crate::runner::run_selection::current_system;
use crate::ui::report;
use hawiz_core::node_client::{NodeClient, Unreachable};
use hawiz_core::plan::{Connection, Location, Node, Plan, Step, StepKind};
use hawiz_core::problem::{Exit, Fatal};
use hawiz_core::records::actor::Actor;
use hawiz_core::records::run_state::RunState;
use hawiz_core::shell::ShellCommand;
use hawiz_core::suggestion::{Hint, SuggestedCommand};
use hawiz_journal::journal::{self, Journal, Replica, System};
use hawiz_nodes::session::Fleet;
use hawiz_nodes::session::random_hex;
use hawiz_playbook::planner::FailoverRequest;
use std::path::Path;
use std::time::Duration;

/// How long other nodes are asked which of them has a replica.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

/// A run and its newest replica.
pub struct FoundRun {
    pub run: String,
    pub replica: Replica,
    /// The node that has the replica.
    node: String,
    /// Notes for the operator and the journal.
    notes: Vec<String>,
    /// The hosts that have worked on the run.
    control_hosts: Vec<String>,
}

impl FoundRun {
    /// Writes the run's records into the state directory of this machine. Returns notes about it.
    pub fn adopt(self, state_dir: &Path) -> Result<Vec<String>, Fatal> {
        let FoundRun { run, replica, node, mut notes, control_hosts } = self;
        let actor = Actor::current().to_string();
        let has_own_records = Journal::adopt(state_dir, &replica, &run, &actor, &control_hosts, &random_hex(8))?;
        let (utc, last_actor) = replica.last_record();
        let count = replica.records.len();
        let description = format!("the copy on {node}: {count} records, the last of {utc} by {last_actor}");
        notes.insert(
            0,
            if has_own_records {
                format!("this run is taken over with the records of this host, which are as complete as {description}")
            } else {
                format!("this run is taken over from {description}")
            },
        );
        Ok(notes)
    }
}

/// Finds the newest replica of a run. Changes nothing. `can_be_finished`: a rollback also works on a
/// finished run.
pub fn find(common: &GlobalArgs, node: &str, run: Option<String>, can_be_finished: bool) -> Result<FoundRun, Fatal> {
    let mut site = load_site(common, node)?;
    let is_named = run.is_some();
    let (run, first) = find_on_node(common, &site, node, run, can_be_finished)?;
    // The other nodes of the run, with the connections of this site file.
    site.nodes = merge_nodes(&first.plan, site.nodes)?;
    let names: Vec<String> = site.nodes.iter().map(|n| n.name.clone()).collect();
    let mut fleet = connect_fleet(common, &site)?;
    let mut notes = Vec::new();
    let mut reachable = Vec::new();
    for (name, greeting) in names.iter().zip(fleet.greet_all(&names)) {
        match greeting {
            Ok(_) => reachable.push(name.clone()),
            Err(u) => notes.push(format!(
                "{} cannot be reached, so it may have newer records of this run: {}",
                u.node,
                u.why()
            )),
        }
    }
    refuse_if_locked(&mut fleet, &reachable, &run)?;
    let mut control_hosts = Vec::new();
    let hash = first.plan.content_hash();
    let mut newest = (first, node.to_string());
    for (name, fetched) in reachable.iter().zip(fleet.fetch_replicas(&reachable, &run)) {
        let fetched = match fetched {
            Ok(Some(fetched)) => fetched,
            Ok(None) => continue,
            Err(u) => {
                notes.push(format!("{name} may have newer records of this run: {}", u.why()));
                continue;
            }
        };
        if !fetched.control_host.is_empty() && !control_hosts.contains(&fetched.control_host) {
            control_hosts.push(fetched.control_host.clone());
        }
        if fetched.is_missing() {
            continue;
        }
        match Replica::read(&run, &fetched.plan, &fetched.journals) {
            Ok(replica) if replica.plan.content_hash() != hash => return Err(different_plans_error(&run, node, name)),
            Ok(replica) if replica.knows_more_than(&newest.0.records) => {
                notes.push(format!("{name} has newer records of this run than {}", newest.1));
                newest = (replica, name.clone());
            }
            Ok(_) => {}
            Err(e) => notes.push(format!("the copy on {name} cannot be used: {e}")),
        }
    }
    let (mut replica, newest_node) = newest;
    // The other systems of the run may not be finished.
    let is_alone = replica.plan.together.is_empty();
    if let Some(finished) = refuse_if_finished(&replica, &run, can_be_finished).err().filter(|_| is_alone) {
        // The run that was meant may have its copies on other nodes.
        let later = if is_named { None } else { find_elsewhere(&mut fleet, &names, node, None) };
        let later = later.filter(|(_, later)| *later > run);
        return Err(
            later.map_or(finished, |found| no_replica_error(node, &found.1.clone(), Some(found), can_be_finished))
        );
    }
    drop(fleet);
    make_safe(common, &mut replica.plan, &run)?;
    Ok(FoundRun { run, replica, node: newest_node, notes, control_hosts })
}

/// The newest run on the node that belongs to a system of the application, or the named one, with its plan.
pub(crate) fn find_in(application: &Application, node: &str, run: Option<String>) -> Result<(String, Plan), Fatal> {
    let find = |system: &&load::application::System| {
        let common = system.turn();
        find_on_node(common, &load_site(common, node)?, node, run.clone(), false).map(|(run, found)| (run, found.plan))
    };
    let newest = |one: Result<(String, Plan), Fatal>, other: Result<(String, Plan), Fatal>| match (one, other) {
        (Ok(one), Ok(other)) => Ok(if other.0 > one.0 { other } else { one }),
        (one, other) => one.or(other),
    };
    application.on(Some(node))?.iter().map(find).reduce(newest).expect("a system has the node")
}

/// Prepares the plan of a replica for a run on this machine, or refuses it.
pub(crate) fn make_safe(common: &GlobalArgs, plan: &mut Plan, run: &str) -> Result<(), Fatal> {
    let site = load::site_nodes(common)?;
    use_own_connections(plan, &site.nodes, &site.secrets)?;
    check_local_commands(common, plan, run)?;
    for source in plan.sources.iter_mut().filter(|s| s.what == "site") {
        if let Ok(path) = std::path::absolute(&site.path) {
            source.path = path.display().to_string();
        }
    }
    Ok(())
}

/// Selects the run on the node that the operator named, and reads its replica there.
fn find_on_node(
    common: &GlobalArgs,
    site: &load::SiteNodes,
    node: &str,
    run: Option<String>,
    rolls_back: bool,
) -> Result<(String, Replica), Fatal> {
    let mut fleet = connect_fleet(common, site)?;
    let unreachable = |u: Unreachable| {
        Fatal::new(Exit::NotReady, format!("cannot reach {}: {}", u.node, u.why())).hint(u.hint.unwrap_or_default())
    };
    let runs = fleet.replicated_runs(node).map_err(unreachable)?;
    let wanted = match &run {
        Some(run) => journal::only(runs.clone(), run)?,
        None => runs.first().cloned(),
    };
    if wanted.is_none() {
        let names: Vec<String> = site.nodes.iter().map(|n| n.name.clone()).collect();
        let found = find_elsewhere(&mut fleet, &names, node, run.as_deref());
        return Err(no_replica_error(node, run.as_deref().unwrap_or_default(), found, rolls_back));
    }
    let mut read = |run: &str| {
        let fetched = fleet.fetch_replicas(&[node.to_string()], run).pop().expect("one was requested");
        let fetched = fetched.map_err(unreachable)?.filter(|fetched| !fetched.is_missing());
        let fetched = fetched.ok_or_else(|| no_replica_error(node, run, None, rolls_back))?;
        Replica::read(run, &fetched.plan, &fetched.journals)
    };
    if let Some(run) = wanted.filter(|_| run.is_some()) {
        let replica = read(&run)?;
        return Ok((run, replica));
    }
    let mut last = None;
    let system = |run: &str| Ok(System::of(&last.insert(read(run)?).plan));
    let run = newest_run(runs, node, current_system(common)?.as_ref(), system)?;
    Ok((run, last.expect("the selected run was read last")))
}

/// Finds a node that has a replica of this run, or of the newest one. Returns the node and the run.
pub fn find_elsewhere(
    fleet: &mut Fleet<LoginPrompter>,
    nodes: &[String],
    node: &str,
    run: Option<&str>,
) -> Option<(String, String)> {
    let others: Vec<String> = nodes.iter().filter(|n| *n != node).cloned().collect();
    // This is only for a hint.
    fleet.limit_wait(&others, SEARCH_TIMEOUT);
    let runs = fleet.replicated_runs_on(&others);
    let matching = |runs: Vec<String>| match run {
        Some(run) => journal::only(runs, run).ok().flatten(),
        None => runs.last().cloned(),
    };
    let found = others.into_iter().zip(runs).filter_map(|(node, runs)| Some((node, matching(runs.ok()?)?)));
    found.reduce(|best, other| if other.1 > best.1 { other } else { best })
}

/// `run`: empty for any run. `found`: a node that has a copy, and of which run.
fn no_replica_error(node: &str, run: &str, found: Option<(String, String)>, rolls_back: bool) -> Fatal {
    let run = if run.is_empty() { "any run".to_string() } else { format!("run `{run}`") };
    let error = Fatal::new(Exit::NotReady, format!("{node} has no copy of {run}"));
    match found {
        Some((other, run)) => {
            let command = SuggestedCommand::TakeOver { run, from: other.clone(), rolls_back };
            error.hint(Hint::command(format!("{other} has one"), command))
        }
        None => error.hint("up to five nodes that a run has locked have a copy of it; try another node"),
    }
}

/// The newest run on the node that belongs to this site's playbook. A node may have runs of several
/// systems. `runs`: the oldest first.
fn newest_run(
    mut runs: Vec<String>,
    node: &str,
    site: Option<&System>,
    mut system_of: impl FnMut(&str) -> Result<System, Fatal>,
) -> Result<String, Fatal> {
    let site = site.filter(|s| s.playbook.is_some());
    let mut others = Vec::new();
    while let Some(run) = runs.pop() {
        let system = system_of(&run)?;
        if site.is_none_or(|site| system.is_alike(site)) {
            return Ok(run);
        }
        others.push(format!("{run} ({})", system.heading()));
    }
    Err(Fatal::new(Exit::Usage, format!("{node} has copies of other systems' runs only: {}", others.join(", ")))
        .hint(Hint::command("if one of them is meant, name it", SuggestedCommand::take_over("RUN", node))))
}

fn different_plans_error(run: &str, node: &str, other: &str) -> Fatal {
    let text = format!("the copies of run `{run}` on {node} and {other} have different plans: one of them was changed");
    Fatal::new(Exit::NotReady, text).hint("nothing was run; find out who changed it, then start a new run")
}

/// Replaces the connections and secret commands of a plan by those of this machine's site file.
fn use_own_connections(plan: &mut Plan, site: &[Node], secrets: &[(String, Vec<String>)]) -> Result<(), Fatal> {
    plan.nodes = merge_nodes(plan, site.to_vec())?;
    plan.here = plan.nodes.iter().find(|n| n.how == Connection::Local).map(|n| n.name.clone());
    for secret in &mut plan.secrets {
        secret.argv = secrets.iter().find(|(name, _)| *name == secret.name).map(|(_, argv)| argv.clone());
    }
    match plan.failover.as_mut().and_then(|f| f.instead.as_mut()) {
        Some(unplanned) => use_own_connections(unplanned, site, secrets),
        None => Ok(()),
    }
}

/// All steps of a plan, with those of its proofs.
fn all_steps(plan: &Plan) -> impl Iterator<Item = &Step> {
    let proofs = plan.proof.iter().chain(&plan.closing).chain(&plan.undone).chain(&plan.standby).chain(&plan.alive);
    plan.steps().chain(proofs.flat_map(|p| &p.steps))
}

/// The steps that run commands on this machine.
fn local_steps(plan: &Plan) -> impl Iterator<Item = &Step> {
    let is_local = |place: &Location| match place {
        Location::Here => true,
        Location::Node(node) => plan.here.as_ref() == Some(node),
        // The role may be given to this machine.
        Location::Role(_) | Location::OneOf { .. } => plan.here.is_some(),
    };
    let has_local_look =
        move |s: &Step| matches!(&s.what, StepKind::Check(c) if c.looks.iter().any(|(place, _)| is_local(place)));
    all_steps(plan).filter(move |s| is_local(&s.place) || has_local_look(s))
}

/// Refuses commands for this machine that its own playbook does not have: someone with access to a node
/// could have written them into the replica.
fn check_local_commands(common: &GlobalArgs, plan: &Plan, run: &str) -> Result<(), Fatal> {
    if local_steps(plan).chain(local_steps(plan.in_force(true))).next().is_none() {
        return Ok(());
    }
    let refuse = |why: String| {
        let text = format!("run `{run}` has steps for this machine, and a copy's commands are not started here: {why}");
        let hint = "use the playbook of that run (--playbook FILE), or a host that is none of its nodes";
        Fatal::new(Exit::Usage, text).hint(hint)
    };
    let mut files = load::files(common, &InputArgs::default()).map_err(|e| refuse(e.message))?;
    files.use_inputs(&plan.inputs);
    files.off.clone_from(&plan.off);
    let roles = plan.failover.as_ref().map(|f| FailoverRequest {
        from: f.from.clone(),
        to: plan.target.clone(),
        unplanned: f.unplanned,
    });
    let target = plan.target.clone().filter(|_| roles.is_none());
    let own = files.make_plan(plan.procedure.clone(), target, roles).map_err(|e| refuse(e.message))?;
    let difference = difference(plan, &own).or_else(|| difference(plan.in_force(true), own.in_force(true)));
    difference.map_or(Ok(()), |title| Err(refuse(format!("`{title}` is not the same in the playbook of this host"))))
}

/// The title of the first step for this machine that the other plan does not have, with the same
/// functions. Returns `None` if there is none.
fn difference(plan: &Plan, own: &Plan) -> Option<String> {
    let body = |plan: &Plan, name: &String| plan.functions.iter().find(|(n, _)| n == name).map(|(_, b)| b.clone());
    let has_same_functions = |c: &ShellCommand| c.functions.iter().all(|name| body(plan, name) == body(own, name));
    let is_same = |step: &Step| {
        let mut same = plan.env == own.env && all_steps(own).any(|s| s == step) && plan.guard(step) == own.guard(step);
        step.for_commands(|c| same &= has_same_functions(c));
        plan.guard(step).into_iter().for_each(|look| same &= has_same_functions(&look.command));
        same
    };
    let step = local_steps(plan).find(|step| !is_same(step)).map(|step| step.title.render());
    let address_checks_differ = plan.here.is_some() && plan.here == plan.target && plan.moving != own.moving;
    step.or_else(|| address_checks_differ.then(|| "is another machine using the addresses".to_string()))
}

/// The hawiz that holds a lock of the run may still be working.
fn refuse_if_locked(fleet: &mut Fleet<LoginPrompter>, nodes: &[String], run: &str) -> Result<(), Fatal> {
    let mut locked = Vec::new();
    for node in nodes {
        let status = lock_status(fleet, node, None)?;
        if let Some((_, holder)) = status.holder.filter(|(holding_run, _)| holding_run == run) {
            locked.push((node, holder));
        }
    }
    if locked.is_empty() {
        return Ok(());
    }
    let holders: Vec<String> = locked.iter().map(|(node, holder)| format!("{node} is held by {holder}")).collect();
    let unlock = SuggestedCommand::Unlock(locked[0].0.clone());
    Err(Fatal::new(Exit::Locked, format!("the run may be alive: {}", holders.join("; ")))
        .hint(Hint::command("when it is really gone", unlock)))
}

fn refuse_if_finished(replica: &Replica, run: &str, can_be_finished: bool) -> Result<(), Fatal> {
    let state = RunState::from_records(&replica.records);
    if can_be_finished && state.steps_to_undo().is_empty() && !state.undoing && !state.refused() {
        return Err(nothing_to_undo_error(run));
    }
    if can_be_finished || state.resumable() { Ok(()) } else { Err(finished_error(run, &state)) }
}

pub fn finished_error(run: &str, state: &RunState) -> Fatal {
    let verdict = state.finished.map(|(verdict, _)| report::verdict(verdict)).unwrap_or("ended");
    Fatal::new(Exit::Usage, format!("run `{run}` is finished ({verdict}); there is nothing to continue"))
}

pub fn nothing_to_undo_error(run: &str) -> Fatal {
    Fatal::new(Exit::Usage, format!("nothing of run `{run}` is left to undo"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use hawiz_core::plan::SourceFile;

    fn node(name: &str, how: &str, address: Option<&str>) -> Node {
        let text = format!("{{\"name\":\"{name}\",\"how\":{how},\"vars\":[]}}");
        let node: Node = serde_json::from_str(&text).expect("a node");
        Node { address: address.map(String::from), ..node }
    }
    fn plan(nodes: Vec<Node>) -> Plan {
        let plan: Plan = serde_json::from_str(
            r#"{"format":1,"hawiz":"0","procedure":"p","title":"t","sources":[],"target":null,"here":null,"nodes":[],"env":[],"functions":[],"captures":[],"inputs":[],"secrets":[],
                "stages":[],"exclusive":false,"activates":false,"proof":[],"digest":"d"}"#,
        )
        .expect("a plan");
        Plan { nodes, ..plan }
    }

    #[test]
    fn nodes_are_reached_as_the_site_file_here_says_and_else_as_the_run_did() {
        let (local, ssh, via) = ("\"local\"", "\"ssh\"", "{\"via\":[\"sh\"]}");
        let run = plan(vec![
            node("a", local, Some("10.0.0.1")),
            node("b", ssh, Some("b.old")),
            node("c", ssh, Some("c.old")),
        ]);
        let here = vec![node("a", ssh, Some("a.new")), node("b", via, None), node("d", via, None)];
        let found = merge_nodes(&run, here).expect("all can be reached");
        let found: Vec<_> = found.iter().map(|n| (&*n.name, &n.how, n.address.as_deref())).collect();
        let wanted: [(&str, &Connection, Option<&str>); 3] = [
            ("a", &Connection::Ssh, Some("a.new")),
            ("b", &Connection::Via(vec!["sh".into()]), Some("b.old")),
            ("c", &Connection::Ssh, Some("c.old")),
        ];
        assert_eq!(found, wanted);
        let stranger = plan(vec![node("x", "{\"via\":[\"sh\",\"-c\",\"id\"]}", None)]);
        let text = merge_nodes(&stranger, Vec::new()).expect_err("a program that only the copy names").to_string();
        assert!(text.starts_with("the site file does not have the node `x` of this run"), "{text}");
        let secret =
            hawiz_core::plan::SecretSpec { name: "pw".into(), prompt: "pw".into(), argv: Some(vec!["id".into()]) };
        let mut copied = Plan { secrets: vec![secret], ..plan(Vec::new()) };
        use_own_connections(&mut copied, &[], &[]).expect("it has no nodes");
        assert_eq!(copied.secrets[0].argv, None);
        let own = [("pw".to_string(), vec!["pass".to_string()])];
        use_own_connections(&mut copied, &[], &own).expect("it has no nodes");
        assert_eq!(copied.secrets[0].argv, Some(vec!["pass".into()]));
        let alone = plan(vec![node("a", local, None)]);
        let text =
            merge_nodes(&alone, Vec::new()).expect_err("it was this machine of another control host").to_string();
        assert!(text.starts_with("the site file does not say how `a` is reached from here"), "{text}");
    }

    #[test]
    fn without_a_name_the_newest_run_of_this_system_is_taken() {
        // In the node's order. The clock was set back before each later run.
        let kept =
            || vec!["20261125-9-setup".to_string(), "20261124-1-activate-a".into(), "20261123-1-activate-b".into()];
        let of = |title: &str| {
            let source = |what: &str| SourceFile {
                what: what.into(),
                path: format!("/none/{title}.toml"),
                digest: title.into(),
            };
            Plan { title: title.into(), sources: vec![source("playbook")], ..plan(Vec::new()) }
        };
        let read = |run: &str| Ok(System::of(&of(if run.ends_with("-b") { "web" } else { "db" })));
        let taken =
            |site: Option<&str>| newest_run(kept(), "a", site.map(|title| System::of(&of(title))).as_ref(), read);
        assert_eq!(taken(None).ok().as_deref(), Some("20261123-1-activate-b"));
        assert_eq!(taken(Some("db")).ok().as_deref(), Some("20261124-1-activate-a"));
        let none = taken(Some("mail")).expect_err("none is of this system").to_string();
        assert!(none.contains("other systems' runs only: 20261123-1-activate-b (web), "), "{none}");
    }

    use clap::Parser;
    use hawiz_core::plan::Procedure;
    use std::fs;

    #[derive(Parser)]
    struct Flags {
        #[command(flatten)]
        common: GlobalArgs,
    }

    #[test]
    fn another_control_host_accepts_a_failover_with_fence_devices_of_each_shipped_playbook() {
        for name in ["service", "postgres", "mariadb", "valkey", "xcat", "brest", "osmh", "rhel-ha-aws"] {
            let example = format!("{}/examples/{name}/hawiz.toml", env!("CARGO_MANIFEST_DIR"));
            let mut site: toml::Table = fs::read_to_string(example).unwrap().parse().unwrap();
            site.insert("playbook".into(), name.into());
            for (node, table) in site["nodes"].as_table_mut().unwrap() {
                let device = format!("agent = 'fence_virsh'\noptions.plug = '{node}'").parse().unwrap();
                table.as_table_mut().unwrap().entry("fence").or_insert(toml::Value::Table(device));
            }
            let dir = std::env::temp_dir().join(format!("hawiz-takeover-{}-{name}", std::process::id()));
            let [first, second] = ["first", "second"].map(|host| {
                let path = dir.join(host).join("hawiz.toml");
                fs::create_dir_all(dir.join(host)).unwrap();
                fs::write(&path, site.to_string()).unwrap();
                Flags::parse_from(["hawiz", "--site", path.to_str().unwrap()]).common
            });
            let mut files = load::files(&first, &InputArgs::default()).unwrap_or_else(|e| panic!("{}", e.message));
            let group = files.site.nodes[0].1.group.as_ref().map(|group| group.value.clone());
            let mut nodes =
                files.site.nodes.iter().filter(|(_, n)| n.group.as_ref().map(|g| &g.value) == group.as_ref());
            let [from, to] = [(); 2].map(|()| nodes.next().map(|(node, _)| node.value.clone()));
            for unplanned in [false, true] {
                let roles = Some(FailoverRequest { from: from.clone(), to: to.clone(), unplanned });
                let plan =
                    files.make_plan(Procedure::Failover, None, roles).unwrap_or_else(|e| panic!("{}", e.message));
                assert!(local_steps(plan.in_force(true)).next().is_some(), "{name}");
                let mut replica: Plan = serde_json::from_value(serde_json::to_value(plan).unwrap()).unwrap();
                assert_eq!(make_safe(&second, &mut replica, "R").map_err(|e| e.message), Ok(()), "{name}");
            }
            fs::remove_dir_all(dir).unwrap();
        }
    }
}
