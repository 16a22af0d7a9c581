//! The TOML files of the shipped playbooks read like runbooks: they are short, and their programs are in shell files.

use crate::stored_state::sorted;
use hawiz_playbook::playbook::slug;
use std::path::PathBuf;
use toml::{Table, Value};

const MOST_LINES: usize = 800;
const MOST_SCRIPT_LINES: usize = 5;

/// The scripts that cannot move to a shell file. This list may only get shorter.
const STAY: [&str; 1] = [
    // Without a terminal the operator types it.
    "rhel-ha-aws account/the-aws-command-line-on-this-machine/cli",
];

/// The playbook, path and text of each TOML file, without the translations.
fn files() -> Vec<(String, PathBuf, String)> {
    let mut files = Vec::new();
    for entry in sorted(&testkit::project().join("playbooks")) {
        let name = entry.file_stem().expect("it has a name").to_string_lossy().into_owned();
        for path in if entry.is_dir() { sorted(&entry) } else { vec![entry] } {
            if path.extension().is_some_and(|extension| extension == "toml") && !name.contains('.') {
                let text = std::fs::read_to_string(&path).expect("it is readable");
                files.push((name.clone(), path, text));
            }
        }
    }
    files
}

/// Adds the id of each stage or step that has a long script or an awk program.
fn find_programs(value: &Value, id: &str, found: &mut Vec<String>) {
    match value {
        Value::String(text) if text.trim().lines().count() > MOST_SCRIPT_LINES || text.contains("awk ") => {
            found.push(id.into());
        }
        Value::Array(items) => {
            for item in items {
                let title = ["id", "stage", "name"].iter().find_map(|key| item.get(key)?.as_str());
                find_programs(item, &format!("{id}/{}", slug(title.unwrap_or_default())), found);
            }
        }
        Value::Table(table) => {
            for (_, value) in table.iter().filter(|(key, _)| *key != "about") {
                find_programs(value, id, found);
            }
        }
        _ => {}
    }
}

#[test]
fn functions_long_scripts_and_awk_programs_are_in_shell_files() {
    let mut found = Vec::new();
    for (name, _, text) in files() {
        for (key, value) in text.parse::<Table>().expect("it is TOML") {
            match value.as_table().filter(|_| key == "functions") {
                Some(functions) => found.extend(functions.keys().map(|f| format!("{name} functions.{f}"))),
                None => find_programs(&value, &format!("{name} {key}"), &mut found),
            }
        }
    }
    let mut allowed = STAY;
    allowed.sort_unstable();
    found.sort();
    assert_eq!(found, allowed, "make it a function in a file playbooks/NAME/*.sh");
}

#[test]
fn each_file_is_short_and_begins_with_the_procedures_of_a_failover() {
    for (_, path, text) in files() {
        let lines = text.lines().count();
        assert!(lines <= MOST_LINES, "{}: {lines} lines; move a procedure to a file of its own", path.display());
        if text.contains("\n[[activate]]") {
            let first = text.lines().find(|line| line.starts_with("[["));
            assert!(matches!(first, Some("[[activate]]" | "[[deactivate]]")), "{}: {first:?}", path.display());
        }
    }
}

#[test]
fn a_script_calls_only_those_functions_of_the_catalogue_that_it_gets() {
    use hawiz_core::catalog::Library;
    let folders = sorted(&testkit::project().join("playbooks")).into_iter().filter(|entry| entry.is_dir());
    let files = folders.flat_map(|folder| sorted(&folder)).filter(|file| file.extension().is_some_and(|it| it == "sh"));
    let texts = Vec::from_iter(files.map(|file| std::fs::read_to_string(file).unwrap()));
    let library = Library::read();
    for text in &texts {
        // A call begins a command. A variable may have the same name.
        let commands = text
            .lines()
            .filter(|line| !line.trim_start().starts_with('#'))
            .flat_map(|line| line.split(['(', '{', ';', '|', '&', '!']));
        for word in commands.filter_map(|command| command.split_whitespace().next()).filter(|word| word.contains('_')) {
            let is_missing = !library.called(&[word]).is_empty() && library.called_by_script(&[word]).is_empty();
            assert!(!is_missing || texts.iter().any(|text| text.contains(&format!("\n{word}()"))), "{word}");
        }
    }
}
