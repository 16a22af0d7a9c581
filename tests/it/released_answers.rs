//! Answers files that were written for a release still answer every question of the shipped playbooks.
//!
//! Those of f96a6bc, c092caba and 143d372f need no renewal. The `README.md` in each `tests/data/released-*` describes them.
//!
//! `tests/data/answers-6ea3ec7` has the example site file of each playbook and an answers file for each procedure, with the digests
//! that this release computed. They are never written anew. `renew.txt` lists the answers that hawiz refuses today because the commands
//! of their gate were corrected; `UPDATE_EXPECT=1` writes that list.
//!
//! `renewed.txt` has the digests that these files got when c092caba renewed them. They must stay valid, so it is never written anew.

use crate::renew::run_suggested;
use serde_json::Value;
use std::iter::repeat;
use std::path::{Path, PathBuf};
use testkit::{TestCluster, golden};

/// Gates that are asked only in a state in which the release refused the run.
const ONLY_IN_NEW_STATES: [&str; 1] = ["failover/go-on-without-the-server-of-from"];

pub fn sorted(folder: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> =
        std::fs::read_dir(folder).expect("it is in the tree").flatten().map(|e| e.path()).collect();
    paths.sort();
    paths
}

fn command_of(answers: &str) -> &str {
    answers.lines().next().and_then(|line| line.strip_prefix("# answers for: hawiz ")).expect("it names its command")
}

/// `hawiz plan` for the command in the first line of an answers file, without these keys of the file.
fn plan_without(keys: &[&str], site: &Path, text: &str) -> testkit::CommandOutput {
    let mut answers: toml::Table = text.parse().expect("it is TOML");
    answers.retain(|key, _| !keys.contains(&key));
    let folder = TestCluster::new("");
    let file = folder.dir.join("answers.toml");
    std::fs::write(&file, answers.to_string()).expect("the folder is writable");
    let (site, file) = (site.display().to_string(), file.display().to_string());
    let mut args = vec!["plan", "--site", &site, "--answers", &file, "--format", "json"];
    args.extend(command_of(text).split(' '));
    folder.hawiz(&args)
}

/// One for each system. hawiz prints no plan for a file with an outdated digest.
fn plans(site: &Path, text: &str) -> Vec<Value> {
    let printed = plan_without(&["plan", "digests"], site, text).exits_with(0).out;
    let documents = serde_json::Deserializer::from_str(&printed).into_iter::<Value>();
    documents.map(|document| document.expect("it is JSON")["plan"].take()).collect()
}

/// The entries of an answers file whose digests hawiz refuses: `plan`, and the ids of gates.
fn refused(site: &Path, text: &str) -> Vec<String> {
    let mut refused = Vec::from_iter((plan_without(&["digests"], site, text).code != Some(0)).then(|| "plan".into()));
    let gates = plan_without(&["plan"], site, text).err;
    refused.extend(gates.lines().filter_map(|line| Some(line.strip_prefix("  gate   ")?.split(' ').next()?.into())));
    refused
}

/// Fails if a question has no answer.
fn answer_every_question(root: &Path, released_playbooks: usize, new_states: &[&str]) {
    let (mut unanswered, mut playbooks) = (Vec::new(), 0);
    for folder in sorted(root).into_iter().filter(|path| path.is_dir()) {
        playbooks += 1;
        let site = folder.join("hawiz.toml");
        for file in
            sorted(&folder).into_iter().filter(|file| file.extension().is_some_and(|e| e == "toml") && *file != site)
        {
            let name = file.strip_prefix(root).expect("it is below").display().to_string();
            let text = std::fs::read_to_string(&file).expect("it is readable");
            let answers: toml::Table = text.parse().expect("it is TOML");
            let plans = plans(&site, &text);
            let stages =
                plans.iter().flat_map(|plan| repeat(plan).zip(plan["stages"].as_array().expect("a plan has stages")));
            for (plan, stage) in stages {
                let system =
                    plan["identity"]["part"]["name"].as_str().map(|name| format!("{name}.")).unwrap_or_default();
                let entry = |table: &str, id: &str| answers.get(table)?.get(format!("{system}{id}"))?.as_str();
                let id = stage["id"].as_str().expect("a stage has an id");
                let is_asked = stage["gate"] != "open" && !(new_states.contains(&id) && stage["when"].is_object());
                if is_asked && entry("gates", id) != Some(stage["gate"]["type"].as_str().unwrap_or("yes")) {
                    unanswered.push(format!("{name}: gate {id}"));
                }
                for step in stage["steps"].as_array().expect("a stage has steps") {
                    let id = step["id"].as_str().expect("a step has an id");
                    let is_by_hand = step["what"].get("manual").is_some() || step["what"]["change"]["tty"] == true;
                    if is_by_hand && entry("manual", id).is_none() {
                        unanswered.push(format!("{name}: manual step {id}"));
                    }
                }
            }
        }
    }
    assert_eq!(playbooks, released_playbooks, "each playbook of the release has a folder");
    assert!(unanswered.is_empty(), "a stored runbook would stop at these questions:\n{}", unanswered.join("\n"));
}

#[test]
fn they_answer_every_question_and_only_the_listed_digests_differ() {
    let root = testkit::project().join("tests/data/answers-6ea3ec7");
    answer_every_question(&root, 7, &ONLY_IN_NEW_STATES);
    let files = sorted(&root).into_iter().filter(|path| path.is_dir()).flat_map(|folder| sorted(&folder));
    let mut renew = String::new();
    for file in files.filter(|file| !file.ends_with("hawiz.toml")) {
        let text = std::fs::read_to_string(&file).expect("it is readable");
        for entry in refused(&file.with_file_name("hawiz.toml"), &text) {
            renew += &format!("{} {entry}\n", file.strip_prefix(&root).expect("it is below").display());
        }
    }
    // A new line is an answer that users must renew.
    golden(root.join("renew.txt"), &renew);
}

#[test]
fn those_of_f96a6bc_need_no_renewal() {
    need_no_renewal("f96a6bc", 8);
}

#[test]
fn those_of_c092caba_need_no_renewal() {
    need_no_renewal("c092caba", 9);
}

#[test]
fn those_of_143d372f_need_no_renewal() {
    need_no_renewal("143d372f", 11);
}

#[test]
fn a_released_answer_does_not_fit_another_site() {
    let cluster = TestCluster::new("");
    for release in ["c092caba", "143d372f"] {
        let folder = testkit::project().join(format!("tests/data/released-{release}/postgres"));
        let read = |name: &str| std::fs::read_to_string(folder.join(name)).expect("it is readable");
        let mut site: toml::Table = read("hawiz.toml").parse().expect("it is TOML");
        site["inputs"]["vip"] = "192.0.2.99".into();
        cluster.write_file("hawiz.toml", &site.to_string());
        let refused = refused(&cluster.dir.join("hawiz.toml"), &read("failover.toml"));
        assert_eq!(
            refused,
            ["plan", "failover/go-on-without-the-server-of-from", "deactivate/stop-the-primary-target"]
        );
    }
}

fn need_no_renewal(release: &str, folders: usize) {
    let root = testkit::project().join(format!("tests/data/released-{release}"));
    answer_every_question(&root, folders, &[]);
    let cluster = TestCluster::new("");
    let files = sorted(&root).into_iter().filter(|path| path.is_dir()).flat_map(|folder| sorted(&folder));
    for file in files.filter(|file| file.extension().is_some_and(|e| e == "toml") && !file.ends_with("hawiz.toml")) {
        let text = std::fs::read_to_string(&file).expect("it is readable");
        let (site, file) = (file.with_file_name("hawiz.toml").display().to_string(), file.display().to_string());
        let mut plan = vec!["--site", &site, "plan", "--answers", &file];
        plan.extend(command_of(&text).split(' '));
        cluster.hawiz(&plan).exits_with(0);
    }
}

#[test]
fn the_suggested_command_renews_each_file_and_an_earlier_renewal_stays_valid() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/answers-6ea3ec7");
    let refused = std::fs::read_to_string(root.join("renew.txt")).expect("the list is recorded");
    let folders = sorted(&root).into_iter().filter(|path| path.is_dir());
    let renewed = std::fs::read_to_string(root.join("renewed.txt")).expect("the digests are recorded");
    let (cluster, mut used) = (TestCluster::new(""), 0);
    for file in folders.flat_map(|folder| sorted(&folder)).filter(|file| !file.ends_with("hawiz.toml")) {
        let name = file.strip_prefix(&root).expect("it is below").display().to_string();
        let old = std::fs::read_to_string(&file).expect("it is readable");
        cluster.write_file("answers.toml", &old);
        let site = file.with_file_name("hawiz.toml").display().to_string();
        let mut plan = vec!["--site", &site, "plan", "--answers", "answers.toml"];
        plan.extend(command_of(&old).split(' '));
        let before = cluster.hawiz(&plan);
        if !testkit::is_updating() {
            let is_listed = refused.lines().any(|line| line.starts_with(&format!("{name} ")));
            assert_eq!(before.code != Some(0), is_listed, "{name}: {}", before.err);
        }
        match before.code {
            Some(0) => cluster.hawiz(&[&plan[..], &["--renew"]].concat()),
            _ => run_suggested(&cluster, &before),
        }
        .exits_with(0);
        cluster.hawiz(&plan).exits_with(0);
        let new = std::fs::read_to_string(cluster.dir.join("answers.toml")).expect("it is still there");
        assert_eq!(old.lines().count(), new.lines().count(), "{name}");
        let mut lines = Vec::from_iter(old.lines());
        for digest in renewed.lines().filter_map(|line| line.strip_prefix(&format!("{name} "))) {
            // A gate has a digest, and further down an answer.
            let at = lines.iter().position(|line| line.split(" = ").next() == digest.split(" = ").next());
            lines[at.expect("it replaces a line")] = digest;
            used += 1;
        }
        cluster.write_file("answers.toml", &lines.join("\n"));
        cluster.hawiz(&plan).exits_with(0);
    }
    assert_eq!(used, renewed.lines().count());
}
