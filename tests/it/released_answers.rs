//! Answers files that were written for the release 6ea3ec7 still answer every question of the shipped playbooks.
//!
//! `tests/golden/answers-6ea3ec7` has the example site file of each playbook and an answers file for each procedure, with the digests
//! that this release computed. They are never written anew. `renew.txt` lists the answers that hawiz refuses today because the commands
//! of their gate were corrected; `HAWIZ_BLESS=1` writes that list.

use crate::support::{TestCluster, bless};
use serde_json::Value;
use std::path::{Path, PathBuf};

fn sorted(folder: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> =
        std::fs::read_dir(folder).expect("it is in the tree").flatten().map(|e| e.path()).collect();
    paths.sort();
    paths
}

/// Today's plan for the command in the first line of an answers file.
fn plan(site: &Path, text: &str) -> Value {
    let command =
        text.lines().next().and_then(|line| line.strip_prefix("# answers for: hawiz ")).expect("it names its command");
    // hawiz prints no plan for a file with an outdated digest, so the caller compares the digests.
    let mut answers: toml::Table = text.parse().expect("it is TOML");
    answers.retain(|key, _| !["plan", "digests"].contains(&key));
    let folder = TestCluster::new("");
    let file = folder.dir.join("answers.toml");
    std::fs::write(&file, answers.to_string()).expect("the folder is writable");
    let (site, file) = (site.display().to_string(), file.display().to_string());
    let mut args = vec!["plan", "--site", &site, "--answers", &file, "--format", "json"];
    args.extend(command.split(' '));
    let mut printed: Value = serde_json::from_str(&folder.hawiz(&args).exits_with(0).out).expect("it is JSON");
    printed["plan"].take()
}

#[test]
fn they_answer_every_question_and_only_the_listed_digests_differ() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/answers-6ea3ec7");
    let (mut renew, mut unanswered, mut playbooks) = (String::new(), Vec::new(), 0);
    for folder in sorted(&root).into_iter().filter(|path| path.is_dir()) {
        playbooks += 1;
        let site = folder.join("hawiz.toml");
        for file in sorted(&folder).into_iter().filter(|file| *file != site) {
            let name = file.strip_prefix(&root).expect("it is below").display().to_string();
            let text = std::fs::read_to_string(&file).expect("it is readable");
            let answers: toml::Table = text.parse().expect("it is TOML");
            let entry = |table: &str, id: &str| answers.get(table)?.get(id)?.as_str();
            let plan = plan(&site, &text);
            if plan["digest"].as_str() != answers["plan"].as_str() {
                renew += &format!("{name} plan\n");
            }
            for stage in plan["stages"].as_array().expect("a plan has stages") {
                let id = stage["id"].as_str().expect("a stage has an id");
                if stage["gate"] != "open" {
                    if entry("gates", id) != Some(stage["gate"]["type"].as_str().unwrap_or("yes")) {
                        unanswered.push(format!("{name}: gate {id}"));
                    } else if entry("digests", id) != stage["digest"].as_str() {
                        renew += &format!("{name} {id}\n");
                    }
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
    assert_eq!(playbooks, 7, "each playbook of the release has a folder");
    assert!(unanswered.is_empty(), "a stored runbook would stop at these questions:\n{}", unanswered.join("\n"));
    let path = root.join("renew.txt");
    if bless() {
        std::fs::write(&path, &renew).expect("the expectation can be written");
    }
    let recorded = std::fs::read_to_string(&path).expect("the list is recorded");
    let new: Vec<&str> = renew.lines().filter(|line| !recorded.lines().any(|known| known == *line)).collect();
    assert!(recorded == renew, "the list differs; newly refused answers:\n{}", new.join("\n"));
}
