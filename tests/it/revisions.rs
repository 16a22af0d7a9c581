//! Each line of `playbooks/revisions.txt` names a part of a shipped playbook. hawiz would ignore a misspelt one.

use hawiz_core::problem::Problems;
use testkit::{parse_shipped, project, shipped_text};

/// `*`, the functions and the stages.
fn parts_of(name: &str) -> Vec<String> {
    let playbook = parse_shipped(name, shipped_text(name).as_bytes(), &mut Problems::default()).expect("it is valid");
    let functions = playbook.functions.iter().map(|(name, _)| format!("functions.{}", name.value));
    let stages = playbook.procedures.iter().flat_map(|(procedure, stages)| {
        stages.iter().filter_map(move |stage| Some(format!("{}/{}", procedure.value, stage.ident()?)))
    });
    functions.chain(stages).chain(["*".into()]).collect()
}

#[test]
fn each_line_names_a_part_that_exists() {
    let list = std::fs::read_to_string(project().join("playbooks/revisions.txt")).expect("it is in the tree");
    for line in list.lines().filter_map(|line| line.split('#').next()).filter(|line| !line.trim().is_empty()) {
        let [name, part, number] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("revisions.txt: `{line}` is not PLAYBOOK PART NUMBER");
        };
        assert!(number.parse::<u32>().is_ok(), "revisions.txt: the third word of `{line}` is no number");
        let with_step = part.strip_suffix(".undo").and_then(|step| step.rsplit_once('/'));
        let stage = with_step.or(part.split_once(':')).map(|(stage, _)| stage).or(part.strip_suffix(".added"));
        let part = stage.unwrap_or(part);
        assert!(parts_of(name).iter().any(|known| known == part), "revisions.txt: `{name}` has no part `{part}`");
    }
}
