//! Rules that the compiler does not check: where a foreign crate may be used, what the core must not do.
//!
//! Each test searches the source text and reports a violation with its file and line.

use std::path::{Path, PathBuf};

/// The tests of the engine. The rules for the program's code do not apply to them.
const STORIES: &str = "crates/engine/src/stories/";

/// The source files of the program and its libraries.
fn sources() -> Vec<PathBuf> {
    let libraries = files("crates", "rs").into_iter().filter(|path| !relative(path).starts_with("crates/testkit/"));
    files("src", "rs").into_iter().chain(libraries).collect()
}

/// All files below `dir` with this extension, sorted.
fn files(dir: &str, ext: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join(dir)];
    while let Some(folder) = folders.pop() {
        let Ok(entries) = std::fs::read_dir(&folder) else { continue };
        for entry in entries.flatten() {
            let path = entry.path();
            if path.is_dir() && !path.ends_with("target") && !path.ends_with(".git") {
                folders.push(path);
            } else if path.extension().is_some_and(|e| e == ext) {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}

/// The path relative to the project.
fn relative(path: &Path) -> String {
    path.strip_prefix(env!("CARGO_MANIFEST_DIR")).expect("a file of the project").to_string_lossy().into_owned()
}

/// The numbered lines of code: without comments, and without the unit tests at the end of the file.
fn code(path: &Path) -> Vec<(usize, String)> {
    let text = std::fs::read_to_string(path).expect("a source file can be read");
    let body = text.split("\n#[cfg(test)]\nmod tests").next().unwrap_or_default();
    let lines = body.lines().enumerate().map(|(i, line)| (i + 1, line.to_string()));
    lines.filter(|(_, line)| !line.trim_start().starts_with("//")).collect()
}

/// Every line of the files in `places` that has one of `words`; files in `except` are skipped.
fn offenders(places: &[&str], words: &[&str], except: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for path in sources() {
        let name = relative(&path);
        if !places.iter().any(|p| name.starts_with(p)) || except.iter().chain(&[STORIES]).any(|e| name.starts_with(e)) {
            continue;
        }
        for (number, line) in code(&path) {
            if words.iter().any(|w| line.contains(w)) {
                found.push(format!("{name}:{number}: {}", line.trim()));
            }
        }
    }
    found
}

#[track_caller]
fn assert_none(found: Vec<String>, rule: &str) {
    assert!(found.is_empty(), "{rule}\n{}", found.join("\n"));
}

/// Parts that decide what is run. They get everything passed in, so tests can run them without a node.
const CORE: [&str; 12] = [
    "crates/analysis/src",
    "crates/control",
    "crates/model",
    "crates/core/src/catalog",
    "crates/engine",
    "crates/core/src/node_client.rs",
    "crates/core/src/plan",
    "crates/core/src/question.rs",
    "crates/playbook/src/planner",
    "crates/core/src/records/event.rs",
    "crates/core/src/records/run_state.rs",
    "crates/core/src/shell/",
];

#[test]
fn the_core_does_no_input_or_output() {
    let words = [
        "std::fs",
        "std::process",
        "std::env",
        "TcpStream",
        "UdpSocket",
        "println!",
        "eprintln!",
        "print!(",
        "std::io",
    ];
    // It runs `sh -n`, which only parses.
    assert_none(offenders(&CORE, &words, &["crates/core/src/shell/syntax.rs"]), "the core does no input or output");
}

#[test]
fn a_foreign_crate_is_used_in_one_place() {
    // Cargo keeps the other crates in their places.
    let crates: [(&str, &[&str]); 3] = [
        ("clap", &["src/cli/", "src/commands/mod.rs"]),
        ("dialoguer", &["src/prompt/"]),
        ("indicatif", &["src/ui/term/", "src/ui/waiting.rs"]),
    ];
    for (name, places) in crates {
        let words = [
            format!("use {name}::"),
            format!("use {name};"),
            format!(" {name}::"),
            format!("({name}::"),
            format!("<{name}::"),
        ];
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        assert_none(
            offenders(&["src", "crates"], &words, places),
            &format!("only {} may use `{name}`", places.join(" and ")),
        );
    }
}

#[test]
fn no_subcommand_imports_another_one() {
    let commands = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/commands");
    let mut found = offenders(&["src"], &["crate::commands::"], &[]);
    for path in files("src/commands", "rs") {
        // In these files, `super` has the other subcommands.
        let folder = if path.ends_with("mod.rs") { path.ancestors().nth(2) } else { path.parent() };
        if folder == Some(&commands) {
            found.extend(offenders(&[&relative(&path)], &["super::"], &[]));
        }
    }
    assert_none(found, "what two subcommands share belongs to `runner` or `load`");
}

#[test]
fn no_command_depends_on_the_state_of_its_thread_or_returns_to_a_folder() {
    let places = ["src", "crates/core", "crates/control", "crates/engine"];
    let found = offenders(&places, &["thread_local!", "set_current_dir"], &["src/load/paths.rs"]);
    assert_none(found, "pass the system as an argument, and make a path absolute");
}

#[test]
fn only_commands_know_about_a_dry_run() {
    let found = offenders(
        &["src", "crates"],
        &["dry_run:", "dryrun:", "dry_run ==", "if dry", "interactive:"],
        &["src/commands", "src/runner", "src/load", "src/cli/"],
    );
    assert_none(found, "a dry run prints the plan; the engine has no flag for it");
}

#[test]
fn no_unfinished_code_is_left() {
    // A macro cannot know which of its expansions need the attribute.
    let words = [".unwrap()", "todo!(", "unimplemented!(", "dbg!(", "#[allow("];
    assert_none(
        offenders(&["src", "crates"], &words, &["crates/playbook/src/playbook/table_macro.rs"]),
        "use `expect` with a reason instead of `unwrap`, and `#[expect]` instead of `#[allow]`",
    );
}

/// `Cargo.toml` turns documentation tests off: they would compile the crate once more.
#[test]
fn no_comment_has_an_example_that_would_not_run() {
    let mut found = Vec::new();
    for path in sources() {
        let text = std::fs::read_to_string(&path).expect("a source file can be read");
        let is_comment = |line: &&str| line.starts_with("//!") || line.starts_with("///");
        let fences =
            text.lines().map(str::trim_start).filter(is_comment).filter_map(|l| l[3..].trim().strip_prefix("```"));
        found.extend(fences.step_by(2).filter(|language| *language != "text").map(|_| relative(&path)));
    }
    assert_none(found, "write examples as tests; mark other blocks as `text`");
}

#[test]
fn no_decision_depends_on_the_text_of_a_message() {
    // The TOML library and the shells of the nodes report causes as text only. The planner compares a
    // message with a question that it has written itself.
    let except = [
        "crates/playbook/src/playbook/operation.rs",
        "crates/core/src/node_client.rs",
        "crates/playbook/src/planner/failover.rs",
    ];
    let methods = ["contains(", "starts_with(", "ends_with(", "strip_prefix(", "strip_suffix(", "split_once("];
    let calls = ["why", "reason", "message"].iter().flat_map(|name| methods.map(|method| format!("{name}.{method}")));
    let calls: Vec<String> = calls.collect();
    let calls: Vec<&str> = calls.iter().map(String::as_str).collect();
    assert_none(
        offenders(&["src", "crates"], &calls, &except),
        "use an enum or a field for the cause, so that texts can be reworded",
    );
}

/// Whether a line looks for fixed words in a text, or reads the shell text of a command, whatever its variables are called.
fn reads_meaning_from_text(line: &str) -> bool {
    let searches = ["contains", "starts_with", "ends_with", "strip_prefix", "strip_suffix", "split_once", "find"];
    let is_fixed = |argument: &str| {
        let is_constant = argument.bytes().take(3).filter(|b| b.is_ascii_uppercase() || *b == b'_').count() == 3;
        is_constant || argument.starts_with('"') || argument.starts_with("&format!")
    };
    searches.iter().any(|method| line.split(&format!(".{method}(")).skip(1).any(is_fixed))
        || [".text.to_display()", ".text.0", ".functions.iter()"].iter().any(|access| line.contains(access))
}

/// The number of such lines in each file that decides. Some parse a stored format. Others guess a meaning that the planner
/// knows, and should get a field instead. A number may only fall.
const READS_TEXT: &[(&str, usize)] = &[
    ("src/commands/drill/mod.rs", 1),
    ("src/runner/check_results.rs", 1),
    ("src/runner/login_prompts.rs", 1),
    ("src/runner/notify/delivery.rs", 5),
    ("crates/control/src/needs/firewall.rs", 1),
    ("crates/control/src/needs/mod.rs", 4),
    ("crates/control/src/takeover.rs", 2),
    ("crates/core/src/plan/concerns.rs", 2),
    ("crates/core/src/plan/mod.rs", 2),
    ("crates/core/src/plan/service.rs", 2),
    ("crates/core/src/plan/undeclared.rs", 2),
    ("crates/core/src/records/actor.rs", 2),
    ("crates/core/src/records/next_step.rs", 6),
    ("crates/core/src/records/run_state.rs", 1),
    ("crates/core/src/records/system_record.rs", 3),
    ("crates/engine/src/inspect/effects.rs", 1),
    ("crates/engine/src/observe/service.rs", 1),
    ("crates/engine/src/run/commands.rs", 1),
    ("crates/engine/src/run/unit_names.rs", 2),
    ("crates/engine/src/walk/drill.rs", 2),
];

#[test]
fn no_further_decision_reads_a_sentence_an_id_or_shell_text() {
    for line in [r#"step.id.starts_with("drill/")"#, "state.starts_with(DOWN)", "change.run.text.to_display()"] {
        assert!(reads_meaning_from_text(line), "{line}");
    }
    assert!(!reads_meaning_from_text("nodes.contains(&node) && steps.find(Step::is_change)"));

    let runs = ["check", "drill", "resume", "settle", "setup", "status", "uninstall"]
        .map(|name| format!("src/commands/{name}"));
    let libraries =
        ["crates/control/", "crates/engine/", "crates/core/src/plan/", "crates/core/src/records/", "src/runner/"];
    let decides = |name: &String| runs.iter().map(String::as_str).chain(libraries).any(|place| name.starts_with(place));
    let count = |path: &PathBuf| code(path).iter().filter(|(_, line)| reads_meaning_from_text(line)).count();
    let mut found: Vec<(String, usize)> = sources().iter().map(|path| (relative(path), count(path))).collect();
    found.retain(|(name, count)| *count > 0 && decides(name) && !name.starts_with(STORIES));
    let found: Vec<(&str, usize)> = found.iter().map(|(name, count)| (name.as_str(), *count)).collect();
    assert_eq!(
        found, READS_TEXT,
        "use an enum or a field, so that texts can be reworded; lower a number that has fallen"
    );
}

#[test]
fn files_are_named_for_what_they_hold() {
    let names = ["utils", "util", "common", "helpers", "helper", "misc"];
    let is_vague = |p: &&PathBuf| p.file_stem().is_some_and(|stem| names.iter().any(|n| stem == *n));
    assert_none(sources().iter().filter(is_vague).map(|p| relative(p)).collect(), "name a file for what it holds");
}

#[test]
fn every_file_begins_with_its_documentation() {
    let text = |p: &PathBuf| std::fs::read_to_string(p).expect("a source file can be read");
    let found = sources().iter().filter(|p| !text(p).starts_with("//! ")).map(|p| relative(p)).collect();
    assert_none(found, "a file begins with `//!` and what it is");
}

/// In a command substitution, a missing function would only give an empty text.
#[test]
fn every_private_function_that_a_shipped_playbook_calls_exists() {
    let text =
        |folder, kind| String::from_iter(files(folder, kind).iter().map(|it| std::fs::read_to_string(it).unwrap()));
    let shipped = text("playbooks", "sh") + &text("playbooks", "toml");
    let all = text("crates/core/src/catalog", "sh") + &shipped;
    let words = shipped.split(|c: char| c.is_whitespace() || "()\"';|&".contains(c));
    let is_name = |word: &&str| {
        word.starts_with('_')
            && word.matches('_').count() > 1
            && word.bytes().all(|b| b == b'_' || b.is_ascii_lowercase())
    };
    let called = std::collections::BTreeSet::from_iter(words.filter(is_name).filter(|word| !word.ends_with('_')));
    assert!(called.contains("_pg_probe"));
    assert_none(
        called.into_iter().filter(|name| !all.contains(&format!("{name}()"))).map(String::from).collect(),
        "define it",
    );
}

#[test]
fn every_shipped_toml_parses() {
    use hawiz_core::problem::Problems;
    use hawiz_playbook::playbook::{Playbook, Translation};
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("playbooks");
    let mut not_included = files("playbooks", "sh");
    // The playbooks of `init own` include these two.
    let is_read = |path: &PathBuf| {
        path.parent() == Some(&folder) || ["guard.toml", "parts.toml"].iter().any(|name| path.ends_with(name))
    };
    not_included.extend(files("playbooks", "toml").into_iter().filter(|path| !is_read(path)));
    let find = &mut |_: &str, name: &str| {
        let name = &testkit::included_file(name);
        not_included.retain(|path| *path != folder.join(name));
        Ok((name.to_string(), std::fs::read(folder.join(name)).expect("an included file can be read")))
    };
    for path in files("playbooks", "toml").into_iter().filter(is_read) {
        let text = std::fs::read_to_string(&path).expect("a playbook can be read");
        let mut problems = Problems::default();
        // `NAME.LANG.toml` is a translation.
        match path.file_stem().is_some_and(|stem| stem.to_string_lossy().contains('.')) {
            true => drop(Translation::parse(&relative(&path), &text, &mut problems)),
            false => {
                let read = Playbook::parse_with_included(&relative(&path), &text, find, &mut problems);
                let functions = read.into_iter().flat_map(|(playbook, _)| playbook.descriptions);
                let bare = functions.filter(|(_, text)| text.is_empty()).map(|(name, _)| name.value);
                assert_none(bare.collect(), "a shipped function has its description in a comment right above it");
            }
        }
        assert!(problems.is_empty(), "{problems}");
    }
    assert_none(not_included.iter().map(|path| relative(path)).collect(), "no playbook includes these files");
}

#[test]
fn the_changelog_has_this_version() {
    let text = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("CHANGELOG.md"))
        .expect("there is a changelog");
    let version = env!("CARGO_PKG_VERSION");
    assert!(text.contains(&format!("## [{version}]")), "CHANGELOG.md has no entry for {version}");
}

#[test]
fn no_file_names_a_path_of_one_machine() {
    let mut found = Vec::new();
    let checkout = format!("{}/", env!("CARGO_MANIFEST_DIR"));
    // A checkout in /src is not named by `crates/core/src/`.
    let is_in_a_path = |c: char| c.is_alphanumeric() || "._-/})".contains(c);
    let names_it = |line: &str| line.match_indices(&checkout).any(|(at, _)| !line[..at].ends_with(is_in_a_path));
    for (dir, ext) in [
        ("src", "rs"),
        ("crates", "rs"),
        ("tests", "rs"),
        ("tests", "toml"),
        ("tests", "sh"),
        ("tests", "py"),
        ("playbooks", "toml"),
        ("playbooks", "sh"),
        ("examples", "toml"),
        ("docs", "md"),
        ("benches", "rs"),
    ] {
        for path in files(dir, ext) {
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            for (n, line) in text.lines().enumerate() {
                if names_it(line) {
                    found.push(format!("{}:{}: {}", relative(&path), n + 1, line.trim()));
                }
            }
        }
    }
    assert_none(found, "paths are relative to the project");
}

#[test]
fn a_module_uses_only_those_above_it_in_the_table_of_its_crate() {
    ["crates/engine/src", "crates/control/src"].into_iter().for_each(assert_layers);
}

/// The names that a source text adds to a `Situation`, unless a field or another type could have them too.
fn methods_of_situation(code: &str) -> Vec<&str> {
    let blocks = code.split("impl Situation {").skip(1).filter_map(|rest| rest.split("\n}").next());
    let names = blocks.flat_map(|block| block.split(" fn ").skip(1)).filter_map(|rest| rest.split(['(', '<']).next());
    names.filter(|name| name.contains('_')).collect()
}

fn assert_layers(folder: &str) {
    let folder = testkit::project().join(folder);
    let map = std::fs::read_to_string(folder.join("lib.rs")).expect("it exists");
    let rows = map.lines().filter_map(|line| line.strip_prefix("//! | `")?.split([':', '`']).next());
    let order: Vec<&str> = rows.collect();
    assert!(order.len() > 10);
    let code_of = |module: &str| -> Vec<(PathBuf, String)> {
        let files = std::fs::read_dir(folder.join(module)).into_iter().flatten().map(|file| file.unwrap().path());
        let files = files.chain([folder.join(format!("{module}.rs"))]).filter(|file| file.is_file());
        let files = files.filter(|file| !file.to_string_lossy().ends_with("tests.rs"));
        files.map(|file| (file.clone(), code(&file).into_iter().map(|(_, line)| line + "\n").collect())).collect()
    };
    let all = Vec::from_iter(order.iter().map(|module| code_of(module)));
    for (at, files) in all.iter().enumerate() {
        for (file, code) in files {
            let mut later = all[at + 1..].iter().flatten().flat_map(|(_, code)| methods_of_situation(code));
            assert_eq!(later.find(|name| code.contains(&format!(".{name}("))), None, "{}", file.display());
            let used = order[at + 1..].iter().find(|later| {
                let is_listed = |list: &str| list.split([',', ' ', '}']).any(|name| name == **later);
                [";", "::"].iter().any(|end| code.contains(&format!("crate::{later}{end}")))
                    || code.split("crate::{").skip(1).any(|rest| is_listed(rest.split(';').next().unwrap()))
            });
            assert_eq!(used, None, "{}", file.display());
        }
    }
}
