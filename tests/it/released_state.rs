//! What the release f96a6bc has stored for each shipped playbook opens completely: plans, a stopped run, and node records.
//!
//! `tests/data/released-f96a6bc/README.md` describes the files. `tests/system/upgrades` operates pairs that this release has set up.

use crate::released_answers::sorted;
use hawiz_core::plan::Plan;
use serde_json::Value;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;
use testkit::TestCluster;

/// Stands for the playbook of a stored run, whose checks would need its servers.
const PLAYBOOK: &str = r#"format = 1
title = "Stored"
inactive = [{ stage = "Inactive?", step = [{ name = "Off", check.sh = "true" }] }]
activate = [{ stage = "Start", step = [{ name = "On", check.sh = "true" }] }]
"#;

fn playbooks() -> Vec<PathBuf> {
    let mut folders = sorted(&testkit::project().join("tests/data/released-f96a6bc"));
    folders.retain(|path| path.is_dir());
    assert_eq!(folders.len(), 8, "each playbook of the release has a folder");
    folders
}

/// Each stored value is still there. Later versions may add fields.
#[track_caller]
fn assert_kept(stored: &Value, now: &Value, place: &str) {
    match (stored, now) {
        (Value::Object(fields), _) => {
            fields.iter().for_each(|(key, value)| assert_kept(value, &now[key], &format!("{place}.{key}")));
        }
        (Value::Array(items), Value::Array(found)) => {
            assert_eq!(items.len(), found.len(), "{place}");
            items.iter().zip(found).for_each(|(item, found)| assert_kept(item, found, &format!("{place}[]")));
        }
        _ => assert_eq!(stored, now, "{place}"),
    }
}

fn values(text: &str) -> Value {
    serde_json::Deserializer::from_str(text).into_iter::<Value>().map(|value| value.expect("it is JSON")).collect()
}

fn read(path: &Path) -> Value {
    values(&std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display())))
}

fn name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).expect("the names are ASCII")
}

fn unpacked(playbook: &Path) -> TestCluster {
    let cluster = TestCluster::new("");
    let mut tar = Command::new("tar");
    tar.args(["--no-same-owner", "-xzf"]).arg(playbook.join("stopped.tar.gz")).current_dir(&cluster.dir);
    assert!(tar.status().expect("there is tar").success());
    cluster
}

#[test]
fn each_plan_is_read_without_loss() {
    for file in playbooks().iter().flat_map(|playbook| sorted(&playbook.join("plans"))) {
        let (packed, mut text) = (std::fs::File::open(&file).expect("it is readable"), String::new());
        flate2::read::GzDecoder::new(packed).read_to_string(&mut text).expect("it is gzip");
        let (stored, place) = (&values(&text)[0]["plan"], file.display().to_string());
        let plan: Plan = serde_json::from_value(stored.clone()).unwrap_or_else(|error| panic!("{place}: {error}"));
        assert!(!plan.stages.is_empty(), "{place}");
        assert_kept(stored, &serde_json::to_value(&plan).expect("it is plain data"), &place);
    }
}

#[test]
fn each_run_is_listed_shown_and_reported_with_all_its_records() {
    for playbook in playbooks() {
        let cluster = unpacked(&playbook);
        let hawiz = |args: &[&str]| cluster.hawiz(&[&["--state-dir", "control-host"], args].concat()).exits_with(0);
        let listed = read(&cluster.dir.join("printed/runs.jsonl"));
        assert_eq!(listed[0]["open"], true, "{}: the last run was killed", name(&playbook));
        assert_kept(&listed, &values(&hawiz(&["runs", "--output", "json"]).out), name(&playbook));
        for run in sorted(&cluster.dir.join("control-host/runs")).iter().filter(|path| path.is_dir()) {
            let (stored, shown) = (read(&run.join("journal.jsonl")), hawiz(&["show", name(run), "--output", "json"]));
            let events = |records: &Value| -> Value {
                records.as_array().into_iter().flatten().map(|record| record["event"].clone()).collect()
            };
            assert_kept(&events(&stored), &events(&values(&shown.out)), name(run));
            hawiz(&["report", name(run)]).prints(name(run));
        }
    }
}

#[test]
fn another_control_host_finds_the_record_and_the_locks_on_the_nodes() {
    let mut records = 0;
    for playbook in playbooks() {
        let cluster = unpacked(&playbook);
        let record = cluster.dir.join("printed/record.json");
        let record = record.exists().then(|| read(&record)[0].take());
        let system = record.as_ref().and_then(|record| record["system"].as_str()).unwrap_or(name(&playbook));
        let mut nodes = sorted(&cluster.dir.join("nodes"));
        nodes.extend(Some(cluster.dir.join("control-host/here")).filter(|_| nodes.is_empty()));
        let tables = nodes.iter().enumerate().map(|(n, node)| {
            let name = if name(node) == "here" { format!("node{n}") } else { name(node).into() };
            format!("[nodes.{name}]\nvia = ['sh']\nstate = '{}'\n", node.display())
        });
        let alone = if nodes.len() == 1 { "peers = 'none'\n" } else { "" };
        cluster.write_file("hawiz.toml", &format!("playbook = '{system}.toml'\n{alone}{}", tables.collect::<String>()));
        cluster.write_file(&format!("{system}.toml"), PLAYBOOK);

        let said = cluster.hawiz(&["status", "--output", "json"]);
        let status = &values(&said.out)[0];
        if let Some(record) = &record {
            records += 1;
            assert_kept(record, &status["register"], system);
        }
        let listed = read(&cluster.dir.join("printed/runs.jsonl"));
        let run = listed[0]["run"].as_str().expect("a run has an id");
        let holders = status["locks"].as_object().into_iter().flatten().filter_map(|(_, holder)| holder.as_str());
        let locked = nodes.iter().filter(|node| node.join("lock").exists()).count();
        assert!(locked > 0 && holders.filter(|h| h.contains(run)).count() == locked, "{system}: {status}{}", said.err);
    }
    assert_eq!(records, 5, "each playbook with one active node has a record");
}
