//! Translations: texts for the operator are translated, stored and machine-readable data is not.
//!
//! Two people who speak different languages may work on one cluster and talk about one run. So the
//! same run is compared as text, as a checklist, as events and in its journal.

use hawiz_playbook::playbook::{Playbook, StepKind, UndoDef};
use std::collections::BTreeSet;
use std::path::Path;
use testkit::{CommandOutput, TestCluster};
use toml::{Table, Value};

const PLAYBOOK: &str = r#"
format = 1
title = "Two shops"
about = "Bread for {all}."
[node-vars]
street = { default = "Baker Street" }
[inputs]
unit = { prompt = "Which shop" }
[[open]]
stage = "Open {unit}"
gate = "ask"
about = "In {target.street}."
  [[open.step]]
  name = "Who is the baker?"
  check.sh = "echo Ida"
  capture = ["baker"]
  [[open.step]]
  name = "Light the {unit}"
  about = "It smokes at first."
  run.sh = 'echo "lit on $node" >>"$w/lit"'
  done.sh = 'test -e "$w/lit"'
  undo.none = "it burns down by itself"
  [[open.step]]
  name = "Tell {baker}"
  check.sh = 'test "$baker" = Ida'
  [[open.step]]
  name = "Sweep"
  check.sh = "true"
[[sell]]
stage = "Sell"
  [[sell.step]]
  name = "Sell on {node.street}"
  run.sh = "true"
  no-return = "bread is eaten"
"#;

const RUSSIAN: &str = r#"
title = "Две лавки"
about = "Хлеб для {all}."
[inputs]
unit = "Какая лавка"
[stages]
"open/open-unit" = { stage = "Открыть: {unit}", about = "На улице {target.street}." }
[steps]
"open/open-unit/who-is-the-baker" = { name = "Кто пекарь?" }
"open/open-unit/light-the-unit" = { name = "Разжечь {unit} на {node}", about = "Сначала дымит.", undo = "прогорит сама" }
"sell/sell/sell-on-node-street" = { name = "Продавать: {node.street}", no-return = "хлеб съедят" }
"open/open-unit/tell-baker" = { name = "Сказать: {baker}" }
"#;

fn cluster() -> TestCluster {
    let cluster = TestCluster::new(&PLAYBOOK.replace("[inputs]\n", "[inputs]\nw = { kind = \"path\" }\n"));
    cluster.write_file("playbook.ru.toml", RUSSIAN);
    cluster
}

fn open(cluster: &TestCluster, more: &[&str]) -> CommandOutput {
    cluster.hawiz(&[&["run", "open", "--on", "a", "--set", "unit=oven", "--yes"], more].concat())
}

#[test]
fn a_plan_is_read_in_the_language_asked_for_and_what_it_lacks_in_its_own() {
    let cluster = cluster();
    let plan = |more: &[&str]| {
        cluster
            .hawiz(&[&["plan", "open", "--on", "a", "--set", "unit=oven", "--lang", "ru"], more].concat())
            .exits_with(0)
            .out
    };
    for text in [plan(&["-v"]), plan(&["--format", "md"]), plan(&["--format", "md", "-v"]), plan(&["--format", "sh"])] {
        for words in ["Две лавки", "Открыть: oven", "Кто пекарь?", "Разжечь oven на a", "Sweep"]
            .into_iter()
            .chain(["На улице Baker Street.", "прогорит сама"])
        {
            assert!(text.contains(words), "{words}:\n{text}");
        }
        for words in ["Light the", "It smokes", "In Baker", "burns down"] {
            assert!(!text.contains(words), "{words}:\n{text}");
        }
    }
    // What is learnt on the way: as a name on paper, as the value where the script runs.
    assert!(plan(&["--format", "md", "-v"]).contains("Сказать: $baker"));
    assert!(plan(&["--format", "sh"]).contains(r#"'Сказать: '"${baker-\$baker}""#));
    assert!(plan(&["--format", "md"]).contains("Хлеб для a, b."));
    let sell = cluster.hawiz(&["plan", "sell", "--on", "a", "--set", "unit=oven", "--lang", "ru"]).exits_with(0);
    sell.prints("Продавать: Baker Street").prints("хлеб съедят");
    // What a program reads has one language, and the digests do not know of any.
    let english =
        cluster.hawiz(&["plan", "open", "--on", "a", "--set", "unit=oven", "--format", "json"]).exits_with(0).out;
    assert_eq!(plan(&["--format", "json"]), english);
}

#[test]
fn the_screen_is_translated_the_log_and_the_journal_are_not() {
    let cluster = cluster();
    let said = open(&cluster, &["--output", "term", "--lang", "ru", "-v"]).exits_with(0);
    for words in ["Открыть: oven", "Кто пекарь?", "Разжечь oven на a", "Сказать: Ida", "Sweep"]
    {
        assert!(said.err.contains(words), "{words}:\n{}", said.err);
    }
    assert!(!said.err.contains("Tell Ida"), "{}", said.err);
    let run = cluster.runs().pop().expect("it ran");
    let kept =
        std::fs::read_to_string(cluster.dir.join("here/runs").join(run).join("journal.jsonl")).expect("it is kept");
    assert!(kept.contains("\"Light the oven\"") && kept.contains("\"Tell Ida\"") && !kept.contains('Р'), "{kept}");
    for how in ["plain", "json"] {
        cluster.reset();
        let said = open(&cluster, &["--output", how, "--lang", "ru"]).exits_with(0);
        let all = said.out + &said.err;
        assert!(all.contains("Light the oven") && !all.contains("Разжечь"), "{all}");
    }
}

#[test]
fn the_language_is_the_flags_else_the_sites_else_the_locales() {
    let cluster = cluster();
    let title = |lang: &[&str], env: &[(&str, &str)]| {
        let args = [&["plan", "open", "--on", "a", "--set", "unit=oven"], lang].concat();
        let out = cluster.hawiz_with(&args, env).exits_with(0).out;
        if out.contains("Две лавки") {
            "ru"
        } else if out.contains("Two shops") {
            "own"
        } else {
            "?"
        }
    };
    assert_eq!(title(&[], &[]), "own");
    assert_eq!(title(&[], &[("LC_ALL", "ru_RU.UTF-8")]), "ru");
    assert_eq!(title(&["--lang", "en"], &[("LC_ALL", "ru_RU.UTF-8")]), "own");
    // A terminal without the letters is not given any, and a language nobody wrote is no reason to stop.
    assert_eq!(title(&[], &[("LC_ALL", "ru_RU.KOI8-R")]), "own");
    assert_eq!(title(&[], &[("LC_ALL", "fr_FR.UTF-8")]), "own");
    let site = std::fs::read_to_string(cluster.dir.join("hawiz.toml")).expect("it was written");
    cluster.write_file("hawiz.toml", &format!("language = \"ru\"\n{site}"));
    assert_eq!(title(&[], &[]), "ru");
    assert_eq!(title(&["--lang", "en"], &[]), "own");
    let args = ["plan", "open", "--on", "a", "--set", "unit=oven", "--lang", "fr"];
    cluster.hawiz(&args).exits_with(2).prints("`--lang fr`").prints("has no translation into that language");
    // A broken file stops nobody who did not ask for it.
    cluster.write_file("playbook.ru.toml", "title = 3\n");
    assert_eq!(title(&[], &[]), "own");
    cluster
        .hawiz(&["plan", "open", "--on", "a", "--set", "unit=oven", "--lang", "ru"])
        .exits_with(2)
        .prints("playbook.ru.toml");
}

#[test]
fn a_prompt_is_asked_for_in_the_operators_language() {
    let cluster = cluster();
    cluster.hawiz(&["plan", "open", "--on", "a", "--lang", "ru"]).exits_with(2).prints("Какая лавка");
}

#[test]
fn ids_that_the_playbook_does_not_have_are_named_by_validate() {
    let cluster = cluster();
    let playbook = cluster.dir.join("playbook.toml").display().to_string();
    let russian = cluster.dir.join("playbook.ru.toml").display().to_string();
    cluster.hawiz(&["validate", &playbook]).exits_with(0).prints("playbook.ru.toml: this translation is valid");
    cluster.hawiz(&["validate", &russian]).exits_with(0).prints("this translation is valid");
    let stale = RUSSIAN.replace("tell-baker", "tell-the-baker").replace("unit = \"К", "units = \"К");
    cluster.write_file("playbook.ru.toml", &stale);
    for path in [&playbook, &russian] {
        let said = cluster.hawiz(&["validate", path]).exits_with(2);
        said.prints("the playbook has no step `open/open-unit/tell-the-baker`")
            .prints("the playbook has no input `units`");
    }
}

#[test]
fn validate_reads_the_translations_of_a_playbook_in_hawiz_too() {
    let cluster = cluster();
    let site =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/brest/hawiz.toml")).expect("there");
    let site = site.replace("# language", "language");
    let named = site.lines().map(|l| if l.starts_with("playbook") { "playbook = \"brest\"" } else { l });
    cluster.write_file("hawiz.toml", &named.collect::<Vec<_>>().join("\n"));
    let site = cluster.dir.join("hawiz.toml").display().to_string();
    cluster.hawiz(&["validate", &site]).exits_with(0).prints("brest.ru.toml (in hawiz): this translation is valid");
}

fn read(name: &str) -> Table {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("playbooks").join(name);
    std::fs::read_to_string(path).expect("it is shipped").parse().expect("it is TOML")
}

/// Of the playbooks that come with hawiz.
#[test]
fn every_text_of_a_shipped_playbook_is_in_its_translation() {
    let shipped = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("playbooks")).expect("there are some");
    let names = shipped.flatten().filter_map(|e| e.file_name().into_string().ok());
    let translated: Vec<String> = names.filter(|n| n.matches('.').count() == 2).collect();
    assert!(translated.len() >= 3, "{translated:?}");
    for translation in translated {
        let name = translation.split('.').next().expect("it has a name");
        let playbook = testkit::parse_shipped(name, testkit::shipped_text(name).as_bytes(), &mut Default::default());
        lacks_nothing(&playbook.expect("it is valid"), &read(&translation), &translation);
    }
}

/// A sentence that is reworded in the source would silently stay English.
#[test]
fn the_shipped_translations_have_the_present_sentences_of_the_wizard() {
    let of_control =
        ["", "advice", "menu", "situation", "survey", "verdict"].map(|it| format!("crates/control/src/{it}"));
    let others =
        ["src/commands/wizard", "src/commands/status", "src/runner", "crates/core/src", "crates/core/src/plan"];
    let folders = of_control.iter().map(String::as_str).chain(others);
    let files =
        folders.flat_map(|folder| std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).unwrap());
    let source =
        String::from_iter(files.filter_map(|file| std::fs::read_to_string(file.unwrap().path()).ok())).to_lowercase();
    let sentences = |name: &str| Vec::from_iter(read(name)["wizard"].as_table().unwrap().keys().cloned());
    let english = sentences("osmh.de.toml");
    assert!(english == sentences("brest.ru.toml") && english == sentences("rhel-ha-aws.zh.toml"));
    // The source joins these from several texts.
    for part in english.iter().flat_map(|text| text.split("{}")).flat_map(|text| text.split(". ")) {
        let part = part.trim().to_lowercase();
        assert!(part.starts_with("fail over") || source.contains(&part), "{part}");
    }
}

fn lacks_nothing(playbook: &Playbook, translation: &Table, name: &str) {
    let mut missing = BTreeSet::new();
    let mut has = |place: &str, there: Option<&Value>| {
        if there.is_none() {
            missing.insert(place.to_string());
        }
    };
    let (stages, steps) = (&translation["stages"], &translation["steps"]);
    for key in ["title", "about"] {
        has(key, translation.get(key));
    }
    for (input, _) in playbook.inputs.iter() {
        has(input, translation["inputs"].get(input.as_str()));
    }
    for (procedure, list) in playbook.procedures.iter() {
        for stage in list.iter().filter(|stage| stage.stage.is_some()) {
            let place = format!("{}/{}", procedure.value, stage.ident().expect("it has a title"));
            has(&place, stages.get(&place));
            if !stage.about.is_empty() {
                has(&format!("{place}: about"), stages.get(&place).and_then(|s| s.get("about")));
            }
            for step in &stage.steps {
                let place = format!("{place}/{}", step.id());
                let texts = [
                    ("name", true),
                    ("manual", matches!(step.what, StepKind::Manual(_))),
                    ("about", !step.about.is_empty()),
                    ("no-return", step.no_return.is_some()),
                    ("undo", matches!(step.undo, Some(UndoDef::Manual(_) | UndoDef::None(_)))),
                ];
                for (key, _) in texts.into_iter().filter(|(_, is_there)| *is_there) {
                    has(&format!("{place}: {key}"), steps.get(&place).and_then(|words| words.get(key)));
                }
            }
        }
    }
    assert!(missing.is_empty(), "{name}: {missing:#?}");
}
