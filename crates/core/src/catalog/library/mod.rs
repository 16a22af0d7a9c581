//! The shell functions that the texts of the catalogue call.
//!
//! Invariant: the functions are POSIX sh that works under `set -eu`.
//! Invariant: variables begin with `_`, so they never collide with names of a playbook.
//! Invariant: the first line of a function describes its arguments and result. It calls `exit` only where the script must not
//! continue.
//! Invariant: no function of a playbook has the name of one of these ([`Library::has`]). A playbook's names cannot begin with `_`, so
//! new functions do. `released.txt` lists the others.
//!
//! To find out whether a service is stopped takes thirty lines. They are written once in `library/*.sh`, printed once at the
//! start of a plan, and sent before each text that calls them. The text itself is short: `service_is inactive postgresql`.
//! Commands that change something stay literal in the text.

use crate::shell::Value;
use crate::shell::scan;
use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

const FILES: [&str; 24] = [
    DISK_FUNCTIONS,
    include_str!("readers.sh"),
    include_str!("values.sh"),
    include_str!("service.sh"),
    include_str!("network.sh"),
    include_str!("storage.sh"),
    include_str!("file.sh"),
    include_str!("copy.sh"),
    include_str!("database.sh"),
    include_str!("host.sh"),
    include_str!("remote.sh"),
    include_str!("resource.sh"),
    include_str!("fence.sh"),
    include_str!("guard.sh"),
    include_str!("haproxy.sh"),
    include_str!("haproxy_routes.sh"),
    include_str!("route.sh"),
    include_str!("dns.sh"),
    include_str!("pgbouncer.sh"),
    include_str!("output.sh"),
    include_str!("copier.sh"),
    include_str!("compose.sh"),
    include_str!("drbd.sh"),
    include_str!("role_guard.sh"),
];

/// The copier has them too.
pub const DISK_FUNCTIONS: &str = include_str!("disk.sh");
/// The names of these functions begin so.
const DISK: &str = "_disk_";

/// Whether a script of a playbook can call a function of this name: those that write files, and those that read the node,
/// HAProxy, a Compose project or the SSH server.
pub fn is_for_scripts(name: &str) -> bool {
    [DISK, "_host_", "_haproxy_", "_compose_", "_sshd_"].iter().any(|prefix| name.starts_with(prefix))
}

/// What the functions do that commands call directly: a name and a sentence without its subject on each line.
const MEANINGS: &str = include_str!("meanings.txt");

/// Returns in a few words what a function does, for operators. Its first lines describe the arguments, for playbook authors.
pub fn meaning(name: &str) -> Option<&'static str> {
    let of_line = |line: &'static str| line.split_once(' ').filter(|(known, _)| *known == name);
    MEANINGS.lines().find_map(of_line).map(|(_, meaning)| meaning.trim_start())
}

/// One function.
#[derive(Debug)]
pub struct Function {
    pub name: &'static str,
    pub body: &'static str,
    /// Indexes of the functions that this one calls. Most runs need few functions, so a body is scanned when it is first needed.
    calls: OnceLock<BTreeSet<usize>>,
}

/// All functions. The default is empty.
#[derive(Debug, Default)]
pub struct Library {
    functions: Vec<Function>,
    by_name: BTreeMap<&'static str, usize>,
}

impl Library {
    pub fn read() -> Library {
        let functions: Vec<Function> = FILES.iter().flat_map(|text| split(text)).collect();
        let by_name: BTreeMap<&str, usize> = functions.iter().enumerate().map(|(i, f)| (f.name, i)).collect();
        Library { functions, by_name }
    }

    /// Whether a function has this name.
    pub fn has(&self, name: &str) -> bool {
        self.by_name.contains_key(name)
    }

    pub fn functions(&self) -> &[Function] {
        &self.functions
    }

    /// Returns the functions that a text with these words needs, in order of definition.
    pub fn called(&self, words: &[&str]) -> Vec<&Function> {
        let calls = |i: usize| {
            let function = &self.functions[i];
            function.calls.get_or_init(|| called(&self.by_name, &scan::scan(function.body).words))
        };
        with_all_called(called(&self.by_name, words), calls).into_iter().map(|i| &self.functions[i]).collect()
    }

    /// The same for a script of a playbook, which can call only some: see [`is_for_scripts`].
    pub fn called_by_script(&self, words: &[&str]) -> Vec<&Function> {
        self.called(&Vec::from_iter(words.iter().copied().filter(|word| is_for_scripts(word))))
    }

    /// Returns the shell text that defines what files of the playbooks call, if they are sent without a plan.
    pub fn borrowed_by(text: &str) -> String {
        Library::definitions(&Library::read().called_by_script(&scan::scan(text).words))
    }

    /// Returns the shell text that defines these functions.
    pub fn definitions(functions: &[&Function]) -> String {
        functions.iter().map(|f| format!("{}() {{\n{}\n}}\n", f.name, f.body)).collect()
    }

    /// Returns names and bodies of the functions that a text needs, in order of definition.
    pub fn of(&self, text: &Value) -> Vec<(String, Value)> {
        self.called(&scan::scan(&text.to_display()).words).iter().map(|f| (f.name.into(), f.body.into())).collect()
    }
}

/// Returns the indexes of the functions that a text with these words calls itself.
pub fn called<K: Borrow<str> + Ord>(by_name: &BTreeMap<K, usize>, words: &[&str]) -> BTreeSet<usize> {
    words.iter().filter_map(|w| by_name.get(*w).copied()).collect()
}

/// Adds to these functions all that they call, and what those call. `calls`: what one of them calls itself.
pub fn with_all_called<'c>(first: BTreeSet<usize>, calls: impl Fn(usize) -> &'c BTreeSet<usize>) -> BTreeSet<usize> {
    let mut all: BTreeSet<usize> = BTreeSet::new();
    let mut todo: Vec<usize> = first.into_iter().collect();
    while let Some(next) = todo.pop() {
        if all.insert(next) {
            todo.extend(calls(next));
        }
    }
    all
}

/// Splits a file into functions. `name() {` and `}` are on lines of their own.
fn split(text: &'static str) -> impl Iterator<Item = Function> {
    text.split_inclusive("\n}\n").filter_map(|one| {
        let (name, body) = one.split_once("() {\n")?;
        // Comments may stand before the first function of a file.
        Some(Function { name: name.lines().last()?, body: body.strip_suffix("\n}\n")?, calls: OnceLock::new() })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_function_is_short_named_once_and_says_what_it_does() {
        let library = Library::read();
        assert!(library.functions.len() > 40);
        assert_eq!(library.functions.len(), library.by_name.len(), "a name occurs twice");
        for f in &library.functions {
            assert!(f.name.bytes().all(|b| b.is_ascii_lowercase() || b == b'_'), "{}", f.name);
            assert!(f.body.starts_with("  # "), "{} does not say what it does", f.name);
            assert!(f.body.lines().count() <= 32, "{} is long", f.name);
            let wide = f.body.lines().find(|l| l.chars().count() > 120);
            assert_eq!(wide, None, "{} is wide", f.name);
        }
    }

    #[test]
    fn a_new_function_takes_no_name_that_an_existing_playbook_may_have() {
        let released: BTreeSet<&str> = include_str!("released.txt").split_whitespace().collect();
        for f in Library::read().functions {
            assert!(f.name.starts_with('_') || released.contains(f.name), "call it `_{}`", f.name);
        }
    }

    #[test]
    fn each_meaning_belongs_to_a_function() {
        let library = Library::read();
        for line in MEANINGS.lines() {
            let name = line.split(' ').next().unwrap_or_default();
            assert!(library.has(name), "there is no function `{name}`");
            assert!(meaning(name).is_some_and(|text| text.starts_with(|c: char| c.is_ascii_lowercase())), "{line}");
        }
    }

    #[test]
    fn variables_of_functions_begin_with_an_underscore() {
        for f in Library::read().functions {
            let scan = scan::scan(f.body);
            // Every login has `PATH`.
            let wrong = |n: &&&str| !n.starts_with(|c: char| c == '_' || c.is_ascii_digit()) && **n != "PATH";
            assert_eq!(scan.used.iter().find(wrong), None, "{} uses it", f.name);
            // These only look like assignments: words of systemd in a pattern, and a variable of awk.
            let wrong = |n: &&&str| n.starts_with(|c: char| c.is_ascii_lowercase()) && **n != "old";
            assert_eq!(scan.assigned.iter().find(wrong), None, "{} assigns it", f.name);
        }
    }

    #[test]
    fn a_text_gets_what_it_calls_and_what_that_needs() {
        let names = |text: &str| -> Vec<String> {
            Library::read().of(&text.into()).into_iter().map(|(name, _)| name).collect()
        };
        assert_eq!(names("mount /HA"), [""; 0]);
        assert_eq!(names("storage_is_there /HA"), ["mount_of", "is_mounted", "storage_is_there"]);
        let service = names("service_is active x");
        assert!(
            ["service_is", "service_state_otherwise"].iter().all(|f| service.contains(&f.to_string())),
            "{service:?}"
        );
        assert_eq!(names("echo 'service_is active x' # is_mounted"), [""; 0]);
    }
}
