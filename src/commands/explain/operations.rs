//! The pages about the operations of the catalogue.
//!
//! Parameters and their descriptions come from the catalogue's schema, and the shell text from compiling a
//! sample. So a page cannot differ from what runs.
//!
//! Invariant: every operation has a page.

use hawiz_core::catalog::{Action, Check, Library, Param, ParamList, ParamResolver, Recipe, RecipeUndo};
use hawiz_core::shell::{Value, Word};
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeSet;

/// The sample value of a parameter, by operation and name.
fn sample(word: &str, param: &str) -> Json {
    match (word, param) {
        ("link" | "resolves", "path") => json!("/etc/xcat"),
        ("link" | "resolves", "to") => json!("/HA/etc/xcat"),
        ("file-has-line" | "line-in-file", "path") => json!("/var/lib/pgsql/data/pg_hba.conf"),
        ("hostname", "name") => json!("xcatmn1"),
        ("mount" | "mounted", "source") => json!("nas:/export/ha"),
        ("boot-guard" | "boot-guarded", "name") => json!("xcat"),
        ("dns-record", "name") => json!("db.example.com"),
        ("dns-record", "server") => json!("ns1.example.com"),
        ("pgbouncer-pause" | "pgbouncer-resume" | "pgbouncer-host", "config") => json!("/etc/pgbouncer/pgbouncer.ini"),
        (word, "name") if word.starts_with("folder-") => json!("gitea"),
        ("folder-send", "to") => json!("git2"),
        ("folder-setup", "units") => json!(["gitea"]),
        ("folder-setup", "port") => json!(22),
        ("folder-setup", "compose") => json!("/opt/gitea"),
        ("folder-setup", "found") => json!("L29wdC9naXRlYQo="),
        ("folder-setup", "pause") => json!(5),
        ("role-guard", "port" | "default-port") => json!(5432),
        (_, "folders") => json!(["/var/lib/gitea"]),
        (_, "choice") => json!("newest"),
        ("folder-setup", "before") => json!("rndc freeze"),
        ("folder-setup", "after") => json!("rndc thaw"),
        ("folder-setup", "exclude") => json!(["*.pid"]),
        (_, "method") => json!("rsync"),
        (_, "keys") => json!("db2 KEY,ssh-ed25519,HOST-KEY"),
        (_, "logins") => json!("db2 root,22,ssh-ed25519,HOST-KEY"),
        (_, "volatile") => json!(false),
        (_, "running") => json!("pgrep -x gitea"),
        (_, "every") => json!(60),
        (_, "user") => json!("root"),
        (_, "last" | "numeric") => json!(true),
        (_, "resource") => json!("r0"),
        ("output", "sh") => json!("my-db role"),
        (_, "is") => json!(["standby", "down"]),
        (_, "ttl") => json!(10),
        (_, "key") => json!("/etc/hawiz/dns.key"),
        (_, "database") => json!("shop"),
        (_, "peers") => json!(["db2 10.5.106.12"]),
        (_, "standby") => json!("test -e $data/standby.signal"),
        (_, "ask") => json!("timeout 3 my-db role $1"),
        (_, "position") => json!("my-db position"),
        (_, "role") => json!("my-db role"),
        (_, "stop") => json!("my-db stop"),
        (_, "complete") => json!("my-db is-complete"),
        (_, "watch") => json!("my-db note-state"),
        (_, "values") => json!({ "data": "/srv/db" }),
        (_, "record") => json!("/HA/.hawiz/owner"),
        (_, "mount") => json!("/HA"),
        (_, "units") => json!(["xcatd", "postgresql"]),
        (_, "keep") => json!("/var/lib/haproxy"),
        (_, "config") => json!("/etc/haproxy/haproxy.cfg"),
        (_, "sign") => json!("loaded_"),
        (_, "backends") => json!(["be_web", "be_api"]),
        ("haproxy-load", "unit") => json!("haproxy"),
        (_, "socket") => json!("/run/haproxy/admin.sock"),
        (_, "backend") => json!("be_web"),
        (_, "server") => json!("web1"),
        (_, "seconds") => json!(600),
        (_, "unit") => json!("postgresql"),
        (_, "address") => json!("10.5.106.7"),
        (_, "addresses") => json!(["10.5.106.7", "10.5.106.70"]),
        (_, "names") => json!(["xcatmn1", "xcatmn1.cluster.com"]),
        (_, "entries") => json!("10.5.0.1,cn1,cn1.cluster.com;10.5.0.2,cn2"),
        (_, "prefix") => json!(8),
        (_, "dev") => json!("eth0"),
        (_, "label") => json!("eth0:0"),
        (_, "announce" | "writable") => json!(true),
        (_, "path") => json!("/HA"),
        (_, "type") => json!("nfs"),
        (_, "options") => json!("hard,vers=4.2"),
        (_, "at") => json!("before ^host"),
        (_, "line") => json!("host    all    all    10.5.106.7/32    md5"),
        (_, "host") => json!("10.5.106.7"),
        (_, "port") => json!(443),
        (_, "url") => json!("https://10.5.106.7/login"),
        (_, "status") => json!(200),
        ("http", "text") => json!("Sign in"),
        (_, "insecure") => json!(true),
        (_, "name") => json!("postgres"),
        (_, "conf") => json!("/var/lib/pgsql/data/postgresql.conf"),
        (_, "agent") => json!("ocf:heartbeat:Filesystem"),
        (_, "params") => json!({ "device": "/dev/vg/ha", "directory": "/HA", "fstype": "xfs" }),
        (_, "instance") => json!("ha"),
        (_, "node") => json!("xcatmn1"),
        ("copy", "from") => json!("xcatmn2"),
        _ => json!("…"),
    }
}

/// Samples have no `{names}`, except for the name of the node, which some operations add.
struct SampleResolver;
impl ParamResolver for SampleResolver {
    fn word(&self, text: &Param) -> Result<Word, String> {
        Ok(Word::literal(text.0.replace("{node}", "xcatmn1")))
    }
    fn words(&self, texts: &ParamList) -> Result<Vec<Word>, String> {
        texts.0.iter().map(|t| self.word(t)).collect()
    }
}

struct ParamDoc {
    name: String,
    required: bool,
    list: bool,
    about: String,
}

struct OperationDoc {
    word: String,
    about: String,
    params: Vec<ParamDoc>,
}

fn json_text(json: &Json, key: &str) -> String {
    json.get(key).and_then(Json::as_str).unwrap_or_default().replace('\n', " ")
}

/// The operations of an enum, from its schema.
fn operations_of(schema: &schemars::Schema) -> Vec<OperationDoc> {
    let root = schema.as_value();
    let mut kinds = Vec::new();
    for variant in root.get("oneOf").and_then(Json::as_array).into_iter().flatten() {
        let Some((word, params)) = variant.get("properties").and_then(Json::as_object).and_then(|p| p.iter().next())
        else {
            continue;
        };
        let inside = json_text(params, "$ref");
        let inside = root.pointer(inside.trim_start_matches('#')).unwrap_or(params);
        let required: Vec<&str> =
            inside.get("required").and_then(Json::as_array).into_iter().flatten().filter_map(Json::as_str).collect();
        let params =
            inside.get("properties").and_then(Json::as_object).into_iter().flatten().map(|(name, p)| ParamDoc {
                name: name.clone(),
                required: required.contains(&name.as_str()),
                list: json_text(p, "$ref").ends_with("/Texts"),
                about: json_text(p, "description"),
            });
        kinds.push(OperationDoc {
            word: word.clone(),
            about: json_text(variant, "description"),
            params: params.collect(),
        });
    }
    kinds
}
fn looks() -> Vec<OperationDoc> {
    operations_of(&schemars::schema_for!(Check))
}
fn changes() -> Vec<OperationDoc> {
    operations_of(&schemars::schema_for!(Action))
}

/// Every check and change of the catalogue, with one line about it.
pub fn kinds() -> Vec<(&'static str, String)> {
    let words = Check::WORDS.iter().chain(Action::WORDS.iter().filter(|w| **w != "sh"));
    let all: Vec<OperationDoc> = looks().into_iter().chain(changes()).collect();
    let about = |word: &str| all.iter().find(|k| k.word == word).map(|k| k.about.clone()).unwrap_or_default();
    words.map(|w| (*w, first_sentence(&about(w)))).collect()
}
fn first_sentence(about: &str) -> String {
    about.split_once(". ").map_or_else(|| about.to_owned(), |(first, _)| format!("{first}."))
}

/// The operations as Markdown tables, for `docs/reference/catalogue.md`. Only `kind` describes their parameters.
pub fn catalogue_tables() -> String {
    let cell = |text: &str| text.replace('|', "\\|");
    let mut out = String::new();
    for (title, operations) in [("Checks", looks()), ("Changes", changes())] {
        out += &format!("## {title}\n\n| operation | parameters | meaning |\n|---|---|---|\n");
        for operation in operations {
            let name = |p: &ParamDoc| if p.required { format!("`{}`", p.name) } else { format!("[`{}`]", p.name) };
            let names: Vec<String> = operation.params.iter().map(name).collect();
            out += &format!("| `{}` | {} | {} |\n", operation.word, names.join(", "), cell(&operation.about));
        }
        out += "\n";
    }
    out
}

/// The page of one operation. Returns `None` if the catalogue does not have it.
pub fn kind(word: &str) -> Option<String> {
    if let Some(k) = looks().into_iter().find(|k| k.word == word) {
        let mut out = head(&k, "a check", "check");
        let (json, line) = example(&k);
        out += &format!("\nExample\n  check.{word} = {line}\n");
        let check: Check = serde_json::from_value(json).ok()?;
        match check.look(&SampleResolver) {
            Ok(text) => {
                push_section(&mut out, "look", &text);
                functions(&mut out, &[&text]);
            }
            Err(why) => out += &format!("\n{why}\n"),
        }
        if word != "sh" {
            out += "\nIts exit code: 0 yes, 1 no, 3 yes for there is nothing to do, 4 in between (waited for),\n\
                    anything else: could not check, which is never no.\n";
        }
        return Some(out);
    }
    let k = changes().into_iter().find(|k| k.word == word)?;
    let mut out = head(&k, "a change", "run");
    let (json, line) = example(&k);
    out += &format!("\nExample\n  run.{word} = {line}\n");
    let action: Action = serde_json::from_value(json).ok()?;
    match action.recipe(&SampleResolver) {
        Ok(Recipe { done, run, verify, undo, guard, .. }) => {
            if let Some(done) = &done {
                push_section(&mut out, "done?", done);
            }
            if let Some(guard) = &guard {
                push_section(&mut out, "refused?", guard);
            }
            push_section(&mut out, "run", &run.text);
            if let Some(verify) = &verify {
                push_section(&mut out, "verify", verify);
            }
            match &undo {
                RecipeUndo::Run(undo) => push_section(&mut out, "undo", &undo.text),
                RecipeUndo::None(why) => out += &format!("\nundo\n  none needed: {why}\n"),
            }
            if out.contains("$before") {
                out += "\n$before is what `done?` printed before the change.\n";
            }
            let mut texts: Vec<&Value> = done.iter().chain(&guard).chain([&run.text]).chain(&verify).collect();
            if let RecipeUndo::Run(undo) = &undo {
                texts.push(&undo.text);
            }
            functions(&mut out, &texts);
        }
        Err(why) => out += &format!("\n{why}\n"),
    }
    Some(out)
}

fn head(k: &OperationDoc, what: &str, key: &str) -> String {
    let mut out = format!("{} · {what} (`{key}.{}`)\n{}\n", k.word, k.word, k.about);
    if !k.params.is_empty() {
        out += "\nParameters\n";
        let wide = k.params.iter().map(|p| p.name.len()).max().unwrap_or(0);
        for p in &k.params {
            let need = if p.required { "required" } else { "optional" };
            let list = if p.list { "; one or a list" } else { "" };
            out += &format!("  {:wide$}  {need}{list}. {}\n", p.name, p.about);
        }
    }
    out
}

/// The sample as JSON for the catalogue, and as TOML to print.
fn example(k: &OperationDoc) -> (Json, String) {
    if k.word == "sh" {
        return (json!({ "sh": "true" }), "'test -f /etc/xcat/cfgloc'".into());
    }
    // `matches` excludes `is`, and `standby` excludes the scripts of a service.
    let others: &[&str] = if k.word == "role-guard" { &["active", "start"] } else { &["matches"] };
    let params = k.params.iter().filter(|p| !others.contains(&p.name.as_str()));
    let samples: Map<String, Json> = params.map(|p| (p.name.clone(), sample(&k.word, &p.name))).collect();
    let toml: Vec<String> = samples.iter().map(|(name, value)| format!("{name} = {}", toml(value))).collect();
    let line = if toml.is_empty() { "{}".into() } else { format!("{{ {} }}", toml.join(", ")) };
    (json!({ k.word.as_str(): samples }), line)
}
fn toml(value: &Json) -> String {
    match value {
        Json::Object(o) => {
            let all: Vec<String> = o.iter().map(|(k, v)| format!("{k} = {v}")).collect();
            format!("{{ {} }}", all.join(", "))
        }
        Json::Array(a) => format!("[{}]", a.iter().map(Json::to_string).collect::<Vec<_>>().join(", ")),
        other => other.to_string(),
    }
}

fn push_section(out: &mut String, title: &str, text: &Value) {
    *out += &format!("\n{title}\n");
    for line in text.to_display().lines() {
        *out += &format!("  {line}\n");
    }
}

/// Adds the text of the functions that these commands call.
fn functions(out: &mut String, texts: &[&Value]) {
    let library = Library::read();
    let called: BTreeSet<String> = texts.iter().flat_map(|t| library.of(t)).map(|(name, _)| name).collect();
    for (i, f) in library.functions().iter().filter(|f| called.contains(f.name)).enumerate() {
        let title = if i == 0 { "\nIts functions\n" } else { "" };
        *out += &format!("{title}  {}() {{\n", f.name);
        f.body.lines().for_each(|l| *out += &format!("  {l}\n"));
        *out += "  }\n";
    }
}
