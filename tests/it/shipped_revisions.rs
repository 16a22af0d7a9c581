//! Whoever changes a shipped playbook decides whether it now does something else.
//!
//! The digests in answers files do not cover its shell text. `tests/data/shipped.txt` has a digest of the text of each part, and the
//! part's number in `playbooks/revisions.txt`.

use hawiz_core::problem::Problems;
use hawiz_playbook::playbook::slug;
use std::collections::BTreeMap;
use std::path::Path;
use testkit::{is_updating, parse_shipped, shipped_text};

/// Digest and revision, by playbook and part.
type Parts = BTreeMap<String, (String, u32)>;

/// Removes the titles and explanations from a stage, its steps, or an input.
fn without_wording(value: &toml::Value) -> toml::Value {
    let mut value = value.clone();
    if let Some(table) = value.as_table_mut() {
        table.retain(|key, _| !["stage", "name", "about", "prompt"].contains(&key));
        let steps = table.get_mut("step").and_then(toml::Value::as_array_mut);
        steps.into_iter().flatten().for_each(|step| *step = without_wording(step));
    }
    value
}

/// The text of each part of a playbook. What belongs to no stage and no function is the part `*`.
fn texts(text: &str) -> BTreeMap<String, Vec<toml::Value>> {
    let tables: toml::Table = text.parse().expect("it is TOML");
    let playbook = parse_shipped("shipped", text.as_bytes(), &mut Problems::default()).expect("it is valid");
    let entries = |key: &str| tables.get(key).and_then(toml::Value::as_table).into_iter().flatten();
    let mut parts: BTreeMap<String, Vec<toml::Value>> = BTreeMap::new();
    for (name, value) in ["env", "inputs", "node-vars"].into_iter().flat_map(entries) {
        parts.entry("*".into()).or_default().extend([name.as_str().into(), without_wording(value)]);
    }
    for (name, body) in &playbook.functions {
        parts.insert(format!("functions.{}", name.value), vec![body.as_str().into()]);
    }
    for (procedure, _) in &playbook.procedures {
        let written = tables[procedure.as_str()].as_array().expect("a procedure is a list");
        for written in written {
            // The stages of a failover are not in the order of the text.
            let text = |key: &str| written.get(key).and_then(toml::Value::as_str);
            let id = text("stage").map(|title| text("id").map_or_else(|| slug(title), String::from));
            let part = id.map_or("*".into(), |id| format!("{}/{id}", procedure.value));
            parts.entry(part).or_default().push(without_wording(written));
        }
    }
    parts
}

fn todays_parts(folder: &Path) -> Parts {
    let mut parts = Parts::new();
    for entry in std::fs::read_dir(folder).expect("it is in the tree").flatten() {
        let file = entry.file_name().to_string_lossy().into_owned();
        let Some(name) = file.strip_suffix(".toml").filter(|name| !name.contains('.')) else { continue };
        let texts = texts(&shipped_text(name));
        parts.extend(texts.iter().map(|(part, text)| (format!("{name} {part}"), (hawiz_core::digest::json(text), 0))));
    }
    let routes: toml::Table = include_str!("../../playbooks/routes/routes.toml").parse().expect("it is TOML");
    let stages = routes.values().filter_map(toml::Value::as_array).flatten().map(without_wording);
    let inputs = routes["inputs"].as_table().expect("it has inputs").values().map(without_wording);
    parts.insert("routes *".into(), (hawiz_core::digest::json(&stages.chain(inputs).collect::<Vec<_>>()), 0));
    let revisions = std::fs::read_to_string(folder.join("revisions.txt")).expect("it is in the tree");
    for line in revisions.lines().filter_map(|line| line.split('#').next()).filter(|line| !line.trim().is_empty()) {
        let [name, part, number] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("revisions.txt: `{line}` is not PLAYBOOK PART NUMBER");
        };
        // It names a step or a former default, and changes no digest. `released_answers` fails without it.
        if let Some((stage, _)) =
            part.strip_suffix(".undo").and_then(|step| step.rsplit_once('/')).or(part.split_once(':'))
        {
            assert!(parts.contains_key(&format!("{name} {stage}")), "revisions.txt: `{name}` has no stage `{stage}`");
            continue;
        }
        let known = parts.get_mut(&format!("{name} {part}"));
        let (_, revision) = known.unwrap_or_else(|| panic!("revisions.txt: `{name}` has no part `{part}`"));
        *revision = (*revision).max(number.parse().expect("revisions.txt: the third word is a number"));
    }
    parts
}

#[test]
fn each_change_of_a_shipped_playbook_is_a_correction_or_has_a_revision() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (today, path) = (todays_parts(&root.join("playbooks")), root.join("tests/data/shipped.txt"));
    let recorded = std::fs::read_to_string(&path).expect("the parts are recorded");
    let mut undecided = Vec::new();
    for line in recorded.lines() {
        let [revision, digest, part] = line.rsplitn(3, ' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let revision: u32 = revision.parse().expect("a number");
        let Some((new_digest, new_revision)) = today.get(part) else { continue };
        assert!(*new_revision >= revision, "{part}: a lower revision would make outdated answers valid again");
        if new_digest != digest && *new_revision == revision {
            undecided.push(part);
        }
    }
    let does_the_same = std::env::var_os("HAWIZ_DOES_THE_SAME").is_some();
    assert!(
        undecided.is_empty() || is_updating() && does_the_same,
        "these parts of shipped playbooks have changed:\n  {}\n\
         Would an operator who has answered their gates want to be asked again?\n\
         yes: give the part a higher number in playbooks/revisions.txt, and run with UPDATE_EXPECT=1\n\
         no, for all that remain: run with UPDATE_EXPECT=1 HAWIZ_DOES_THE_SAME=1",
        undecided.join("\n  ")
    );
    let lines: String =
        today.iter().map(|(part, (digest, revision))| format!("{part} {digest} {revision}\n")).collect();
    testkit::golden(path, &lines);
}
