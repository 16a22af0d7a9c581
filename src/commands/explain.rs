//! `hawiz explain`: describes the operations of the catalogue, terms and exit codes.
//!
//! Parameters and their descriptions come from the catalogue's schema, and the shell text from compiling a
//! sample. So a page cannot differ from what runs.
//!
//! Invariant: every operation has a page.

use crate::catalog::{Action, Check, Library, Param, ParamList, ParamResolver, Recipe, RecipeUndo, meaning};
use crate::console::{CommandResult, print, print_wrapped};
use crate::problem::{Exit, Fatal, did_you_mean};
use crate::shell::{Value, Word};
use serde_json::{Map, Value as Json, json};
use std::collections::BTreeSet;

pub(super) fn run(word: Option<&str>) -> CommandResult {
    let text = match word {
        None => overview(),
        Some(word) => explain(word).ok_or_else(|| {
            Fatal::new(Exit::Usage, format!("`{word}` is nothing that can be explained")).hint(hint(word))
        })?,
    };
    // Shell text is not wrapped.
    let at = ["\nExample\n", FUNCTION_TEXT].iter().find_map(|title| text.find(title));
    let (prose, shell) = text.split_at(at.unwrap_or(text.len()));
    print_wrapped(prose);
    print(shell);
    Ok(Exit::Ok)
}

/// Above the text of a shell function.
const FUNCTION_TEXT: &str = "\nIts text\n";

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
        (_, "ttl") => json!(10),
        (_, "key") => json!("/etc/hawiz/dns.key"),
        (_, "database") => json!("shop"),
        (_, "peers") => json!(["db2 10.5.106.12"]),
        (_, "standby") => json!("test -e $data/standby.signal"),
        (_, "ask") => json!("timeout 3 my-db role $1"),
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

/// The operations and their parameters as Markdown tables, for `docs/catalogue.md`.
pub fn catalogue_tables() -> String {
    let cell = |text: &str| text.replace('|', "\\|");
    let mut out = String::new();
    // Operations of one kind often share a parameter: one row for each text.
    let mut params: Vec<(String, Vec<String>)> = Vec::new();
    for (title, operations) in [("Checks", looks()), ("Changes", changes())] {
        out += &format!("## {title}\n\n| operation | parameters | meaning |\n|---|---|---|\n");
        for operation in operations {
            let mut names = Vec::new();
            for p in &operation.params {
                names.push(if p.required { format!("`{}`", p.name) } else { format!("[`{}`]", p.name) });
                let list = if p.list { "One or a list. " } else { "" };
                let text = format!("| `{}` | {list}{} |", p.name, cell(&p.about));
                let word = format!("`{}`", operation.word);
                match params.iter_mut().find(|(known, _)| *known == text) {
                    Some((_, words)) => words.push(word),
                    None => params.push((text, vec![word])),
                }
            }
            out += &format!("| `{}` | {} | {} |\n", operation.word, names.join(", "), cell(&operation.about));
        }
        out += "\n";
    }
    params.sort_by(|a, b| a.0.cmp(&b.0));
    out += "## Parameters\n\n| parameter | meaning | operations |\n|---|---|---|\n";
    for (text, words) in params {
        out += &format!("{text} {} |\n", words.join(", "));
    }
    out + "\n"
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
                    anything else: could not look, which is never no.\n";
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
            push_section(&mut out, "run", &run);
            if let Some(verify) = &verify {
                push_section(&mut out, "verify", verify);
            }
            match &undo {
                RecipeUndo::Run(text) => push_section(&mut out, "undo", text),
                RecipeUndo::None(why) => out += &format!("\nundo\n  none needed: {why}\n"),
            }
            if out.contains("$before") {
                out += "\n$before is what `done?` printed before the change.\n";
            }
            let mut texts: Vec<&Value> = done.iter().chain(&guard).chain([&run]).chain(&verify).collect();
            if let RecipeUndo::Run(text) = &undo {
                texts.push(text);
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
    let samples: Map<String, Json> = k.params.iter().map(|p| (p.name.clone(), sample(&k.word, &p.name))).collect();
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

/// The list of everything that can be explained.
pub fn overview() -> String {
    let mut out = String::from(
        "hawiz explain WORD\n\nStep kinds (check.KIND, done.KIND, when.KIND, verify.KIND; run.KIND, undo.KIND)\n",
    );
    for (word, about) in kinds() {
        out += &format!("  {word:<20} {about}\n");
    }
    out += "\nExit codes (hawiz explain 6; hawiz explain exit-codes for all)\n";
    for exit in Exit::ALL {
        out += &format!("  {:<20} {}\n", exit.code(), exit.description());
    }
    out += "\nWords\n";
    for (word, about) in TERMS {
        out += &format!("  {word:<20} {}\n", about.split_once(". ").map_or(*about, |(first, _)| first));
    }
    out
}

/// Terms that messages use.
const TERMS: &[(&str, &str)] = &[
    (
        "proof",
        "In an exclusive system, every other node must be proven inactive before the first change, \
         and again right before each exclusive one. Proof is: every check of `inactive` is true on \
         that node, a fence device has cut its power, or the operator attests that it is off \
         (--attest NODE; for this run and at most ten minutes). A sign of life overrides an \
         attestation. Silence proves nothing. Nothing overrides a node that was seen active: \
         deactivate it.",
    ),
    (
        "inactive",
        "A playbook with an `inactive` procedure allows only one active node. Its checks say what is \
         true on an inactive node. hawiz runs them on every other node before the first change; no \
         playbook, flag or answer skips them.",
    ),
    (
        "standby",
        "An inactive node that replicates and can take over. In a playbook with `standby` and `rejoin`, \
         `hawiz status` shows which nodes are standbys and reports a missing one; `hawiz run rejoin` \
         and `hawiz settle` make a node a standby again.",
    ),
    (
        "attest",
        "The operator states that a node which cannot be reached is off: --attest NODE, or its name \
         typed when hawiz asks. It counts for this run and at most ten minutes, and any sign of life \
         of that node overrides it. Look at the machine or its power first: if it is running after \
         all, two nodes are active.",
    ),
    (
        "override",
        "--override STEP=REASON continues although a check is false, if its playbook lets it be \
         skipped (on-failure = \"ask\"). The reason is kept in the run's record, and the run ends \
         with 8. The proof that no other node is active cannot be overridden.",
    ),
    (
        "settle",
        "Finishes what earlier runs could not: a node that was replaced without being deactivated, \
         steps that were skipped, failed or have an unknown outcome. `hawiz status` lists them as \
         pending clean-up. `hawiz settle` deactivates the node and asks how each step was settled.",
    ),
    (
        "undo",
        "The command that reverses a change. `hawiz rollback` undoes all changes of a run, the last \
         one first; what was already done stays. `no-return` gives the reason why a change \
         cannot be undone: a rollback ends there. If an undo fails, the run is *stuck* (exit 10).",
    ),
    (
        "role",
        "A node that is found during the run (`true-on = \"one\"`, `role = \"leader\"`). Later steps \
         run on it, and {leader} is its name.",
    ),
    (
        "check",
        "A step that changes nothing. If it is false, the run stops there; before the first change \
         that is exit 4. It can wait (`within`), run on several nodes (`true-on`), and keep values \
         from its output (`capture`).",
    ),
    (
        "lock",
        "Only one run at a time works on a node. The lock is in the node's state directory and names \
         its holder. A run that crashed keeps its lock until `hawiz resume` or `hawiz rollback` of \
         that run. `hawiz unlock NODE --reason TEXT` releases it: it shows the holder and the steps \
         that are still running, and waits for them (--wait) or stops them (--stop). The old run can \
         begin no more steps then, and ends with 5. `hawiz resume --from NODE` continues that run on \
         this machine.",
    ),
    (
        "unknown",
        "The outcome of a step is unknown if its record on the node is gone, if the node was rebooted \
         in between, or if the node cannot be reached. hawiz runs the step's check first, and never \
         guesses. Look at the node, then `hawiz resume`.",
    ),
    ("already", "Its check was true before the run. Nothing was changed, and a rollback leaves it as it is."),
    (
        "degraded",
        "The run finished, but a step with on-failure = \"continue\" failed, or a step was left out: \
         by the operator, by --override, or because it needs a value that is not known (exit 8). The \
         end of the output and `hawiz show` name the step.",
    ),
    (
        "stuck",
        "An undo failed during a rollback (exit 10). The remaining commands were printed: run them by \
         hand, in that order.",
    ),
    (
        "could-not-look",
        "A check has four answers: yes, no, unsettled, could not look. Only yes and no decide. Could \
         not look (a tool is missing, a timeout, output that is not understood) never counts as no, \
         and nothing is changed because of it.",
    ),
    (
        "gate",
        "The question before a stage. y continues, n declines, d continues as a dry run (no more \
         changes), v shows everything, q stops. A stage that cannot be undone asks for a typed word, \
         which --yes never answers.",
    ),
    (
        "answers",
        "Without a terminal, every gate needs an answer before the first change: --yes for plain \
         ones, --answers FILE for all. hawiz prints a file to fill in, with a digest of each gate's \
         commands. An answer is refused if the commands have changed since.",
    ),
    (
        "unrecorded",
        "A node whose state directory cannot keep records (no write permission, network file system, \
         tmpfs, no `setsid`) runs steps without claims and lock. After a crash their outcome may be \
         unknown.",
    ),
];

/// What to do about an exit code.
fn exit_code_advice(exit: &Exit) -> &'static str {
    match exit {
        Exit::Ok => "Nothing is left to do.",
        Exit::Internal => {
            "An error in hawiz itself. Look at the nodes (`hawiz status`), then continue with `hawiz resume`."
        }
        Exit::Usage => {
            "The error names the place. `hawiz validate` lists everything that is wrong with playbook and site."
        }
        Exit::Declined => "A question was answered with no, or not at all. Start a new run at any time.",
        Exit::NotReady => {
            "The last lines name the check that is false, or the missing answers. Fix that, then start a new run."
        }
        Exit::Locked => {
            "The last lines name the run that works on the node. Wait for its end; if that run is gone: `hawiz unlock`."
        }
        Exit::Stopped => "`hawiz resume` continues where it stopped, `hawiz rollback` undoes its changes.",
        Exit::Unknown => "Look at the node yourself. `hawiz resume` checks it again, and then asks you.",
        Exit::Degraded => {
            "The system is running. The last lines and `hawiz show` name what is missing; `hawiz status` lists it until it is settled."
        }
        Exit::RolledBack => "Everything that the run changed is as it was before.",
        Exit::Stuck => "Run the commands that were printed, in their order, each on its node.",
    }
}

/// The page of an operation, an exit code or a term.
pub fn explain(word: &str) -> Option<String> {
    // Messages use these words for it.
    let word = if ["can't tell", "cannot tell", "unknown"].contains(&word) { "could-not-look" } else { word };
    if word == "exit-codes" || word == "exit" {
        let all: Vec<String> = Exit::ALL.iter().map(|e| format!("{:>3}  {}\n", e.code(), e.description())).collect();
        return Some(format!("{}When several apply: 10, 7, 6, 9, 8, 5, 4, 3, 0.\n", all.concat()));
    }
    if let Some(exit) = Exit::ALL.iter().find(|e| word.trim_start_matches("exit-") == e.code().to_string()) {
        return Some(format!("exit {}: {}\n{}\n", exit.code(), exit.description(), exit_code_advice(exit)));
    }
    let term = || TERMS.iter().find(|(w, _)| *w == word).map(|(w, about)| format!("{w}\n{about}\n"));
    kind(word).or_else(term).or_else(|| function(word))
}

/// The page of a shell function that commands of the catalogue call.
fn function(name: &str) -> Option<String> {
    let library = Library::read();
    let body = library.functions().iter().find(|f| f.name == name)?.body;
    let meaning = meaning(name).map(|meaning| format!("It {meaning}.\n")).unwrap_or_default();
    let text: String = body.lines().map(|line| format!("  {line}\n")).collect();
    Some(format!("{name} · a shell function of the catalogue\n{meaning}{FUNCTION_TEXT}  {name}() {{\n{text}  }}\n"))
}

/// A hint for an unknown word.
pub fn hint(word: &str) -> String {
    let kinds = kinds();
    let known = kinds.iter().map(|(w, _)| *w).chain(TERMS.iter().map(|(w, _)| *w)).chain(["exit-codes"]);
    did_you_mean(word, known).unwrap_or_else(|| "`hawiz explain` lists what can be".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_of_a_command_has_a_page() {
        let page = explain("service_is").expect("commands call it");
        assert!(page.contains("It asks systemd whether"), "{page}");
        assert!(page.contains("  service_is() {\n"), "{page}");
    }

    #[test]
    fn every_command_that_a_page_names_exists() {
        let terms = TERMS.iter().map(|(_, about)| about.to_string());
        let advice = Exit::ALL.iter().map(|exit| exit_code_advice(exit).to_string());
        for text in terms.chain(advice).chain([overview(), hint("zzz")]) {
            for (at, prefix) in text.match_indices("hawiz ") {
                // A command stands at the beginning, in backquotes or in parentheses; the rest are sentences.
                if at == 0 || text[..at].ends_with(['`', '(']) {
                    let rest = &text[at + prefix.len()..];
                    let name = rest.split(|c: char| !c.is_ascii_lowercase()).next().unwrap_or_default();
                    assert!(crate::cli::is_command(name), "`hawiz {name}` is no command: {text}");
                }
            }
        }
    }
}
