//! Compiles a check or a script of the playbook into a command: its values and its functions.
//!
//! Invariant: a name that is neither known nor assigned in the text is a problem here, never an unset variable on a node.

use super::scope::{AssumedScope, Binding, Scope};
use crate::playbook::{Located, LookDef, Playbook};
use hawiz_core::catalog::{Check, Param, ParamList, ParamResolver};
use hawiz_core::plan::{ExitMeaning, Look};
use hawiz_core::problem::{Problem, ProblemCause};
use hawiz_core::shell::scan;
use hawiz_core::shell::{BEFORE_VAR, RuntimeVar, ShellCommand, Value, Word};
use std::cell::RefCell;
use std::ops::Range;

const OPTIONAL_ADDRESSES: [&str; 4] = ["node_address", "from_address", "to_address", "all_address"];

/// A text for the syntax check, its place, and whether its quotes are closed ([`scan::ShellScan::closed`]).
pub(super) type ScriptText = (String, Range<usize>, bool);

/// A compiled part of a step and its scripts, or the problems. [`super::Planner::accept`] adds their places.
pub(super) type Compiled<T> = Result<(T, Vec<ScriptText>), Wrong>;

/// The problems of a part that cannot be compiled, and its scripts, which may have syntax errors as well.
pub(super) struct Wrong {
    pub problems: Vec<Problem>,
    pub scripts: Vec<ScriptText>,
}
impl From<Problem> for Wrong {
    fn from(problem: Problem) -> Wrong {
        Wrong { problems: vec![problem], scripts: Vec::new() }
    }
}

/// Compiles a script of the playbook.
pub(super) fn script(text: &str, span: &Range<usize>, scope: &Scope, pb: &Playbook) -> Compiled<ShellCommand> {
    let mine = scan::scan(text);
    let mut wrong = misread(text, &mine, |name| scope.resolve_braced(name).is_ok());
    for problem in &mut wrong {
        problem.span = problem.span.take().map(|part| pb.within(span, text, part));
    }
    let needs = scope.world.functions.needs(text, &mine);
    let mut command = ShellCommand { functions: needs.functions.clone(), ..ShellCommand::new(text.trim_matches('\n')) };
    for used in &needs.names {
        let (name, by_function) = (used.name.as_str(), used.is_assigned_by_function);
        // `${node_address-}`: a node that is entered by `via` needs no address.
        let is_optional = OPTIONAL_ADDRESSES.contains(&name) && !used.needs_value;
        if let Some(list) = scope.node_list(name) {
            match list {
                Ok(list) => command.binds.push((name.into(), list)),
                Err(_) if is_optional => {}
                Err(why) => wrong.push(Problem::new(why)),
            }
            continue;
        }
        let assigned = by_function || mine.assigned.contains(&name);
        // `vip=${vip%/*}` needs the value that an earlier step captured. The captures of this step have no value yet.
        let own = by_function || !mine.before.contains(&name) || scope.cast.tells.iter().any(|n| n == name);
        let bound = match scope.resolve_dollar(name) {
            Ok(bound) => bound,
            Err(_) if is_optional => continue,
            Err(why) => {
                wrong.push(Problem::new(why));
                continue;
            }
        };
        match bound {
            // `awk -v vip=…` looks like an assignment, so a value that is known when planning is always passed.
            Some(Binding::Runtime { .. }) if assigned && own => {}
            Some(Binding::Value(v)) => command.binds.push((name.into(), v.into())),
            Some(Binding::Node(n)) => command.binds.push((name.into(), Value::from(n).into())),
            Some(Binding::List(items)) => command.binds.push((name.into(), super::scope::join(&items, b"\n").into())),
            Some(Binding::Runtime { key, from }) => command.wants.push(RuntimeVar { var: name.into(), key, from }),
            Some(Binding::Secret(s)) => {
                let problem = Problem::new(format!("`{s}` is a secret: it may only be given to a step's `stdin`"));
                wrong.push(problem.hint(format!("write `stdin = \"{{{s}}}\\n\"` and let the script read it")));
            }
            None if assigned
                || scan::SHELL_VARIABLES.contains(&name)
                || pb.env.iter().any(|(n, _)| n.value == name) => {}
            None if name == BEFORE_VAR => {
                command.wants.push(RuntimeVar { var: BEFORE_VAR.into(), key: BEFORE_VAR.into(), from: String::new() })
            }
            None => {
                let (why, is_similar) = scope.unknown_dollar(name);
                // An unset name is zero in a sum and has its default after `:-`. A name in capitals is a variable of the
                // environment. Only a name similar to a known one is a mistake.
                let capitals = !name.contains(|c: char| c.is_ascii_lowercase());
                if !used.needs_value && (name.len() < 3 || capitals || !is_similar) {
                    continue;
                }
                let mut problem = Problem::new(why.replacen('`', "`$", 1));
                // A name that only a function uses has no place in this script.
                problem.span = mine.place(text, name).map(|part| pb.within(span, text, part));
                wrong.push(
                    problem
                        .hint("a script's names are inputs, loops, captures, `$node`, `$node_VAR`, or assigned in it"),
                );
            }
        }
    }
    let scripts = vec![(text.to_string(), span.clone(), mine.closed)];
    match wrong.is_empty() {
        true => Ok((command, scripts)),
        // An endless here-document contains the rest of the script, so other problems would be wrong.
        false if mine.endless.is_some() => Err(Wrong { problems: wrong, scripts: Vec::new() }),
        false => Err(Wrong { problems: wrong, scripts }),
    }
}

/// Returns the user that runs a script, if it is not the login of hawiz.
pub(super) fn user(name: Option<&Located<String>>, scope: &Scope) -> Result<Option<String>, Problem> {
    let Some(name) = name else { return Ok(None) };
    let problem = |why: String| Problem::new(why).at(name.span.clone());
    let user = scope.fill_word(&name.value).map_err(problem)?.as_constant().map(|v| v.to_display());
    let is_plain = |user: &String| {
        user.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && user.bytes().all(|b| b.is_ascii_alphanumeric() || b"._-".contains(&b))
    };
    match user.filter(is_plain) {
        Some(user) => Ok(Some(user)),
        None => Err(problem(format!("`as = \"{}\"` is not the name of a user", name.value))
            .hint("write the login name, or an input that has one: `as = \"{db_user}\"`")),
    }
}

/// Finds parts of a script that the shell reads in another way than intended. Places are relative to the text.
pub(super) fn misread(text: &str, scan: &scan::ShellScan, known: impl Fn(&str) -> bool) -> Vec<Problem> {
    if let Some(endless) = &scan.endless {
        let end = endless.delimiter;
        let mut problem = Problem::new(format!("the here-document `{end}` has no end"));
        let Some(meant) = &endless.meant else {
            let hint = format!("it ends with a line that is `{end}` and nothing else");
            return vec![problem.at(endless.at..endless.at + 2).hint(hint)];
        };
        let line = &text[meant.clone()];
        let at = meant.start + line.find(end).unwrap_or(0);
        let hint = match (line.starts_with([' ', '\t']), endless.tabs) {
            (true, true) => format!("`<<-` allows tabs before `{end}`, not spaces; or put it at the line's beginning"),
            (true, false) => format!("put `{end}` at the line's beginning, or write `<<-{end}` and indent with tabs"),
            _ => format!("the line must be `{end}` and nothing else; it has characters that cannot be seen"),
        };
        problem.message = format!("this line does not end the here-document `{end}`");
        return vec![problem.at(at..at + end.len()).hint(hint)];
    }
    let told = |(at, name): (usize, &str)| {
        Problem::new(format!("`{{{name}}}` in a script is no value: the shell takes it as it is"))
            .at(at..at + name.len() + 2)
            .hint(format!("write `${}`", name.replace('.', "_")))
    };
    braced(text, scan).filter(|(_, name)| known(name)).map(told).collect()
}

/// Finds `{name}`, as other texts of a playbook use it. Skips `${name}`, `%{name}` and programs in other languages.
fn braced<'t>(text: &'t str, scan: &scan::ShellScan) -> impl Iterator<Item = (usize, &'t str)> {
    text.match_indices('{').filter_map(move |(at, _)| {
        let name = text[at + 1..].split('}').next().filter(|name| at + 1 + name.len() < text.len())?;
        let is_name = !name.is_empty() && name.bytes().all(|c| c.is_ascii_alphanumeric() || b"_.".contains(&c));
        let taken = text[..at].ends_with(['$', '%', '\\']) || scan.foreign.iter().any(|f| f.contains(&at));
        (is_name && !taken).then_some((at, name))
    })
}

/// Makes a command of a catalogue text, with its functions and run-time values.
pub(super) fn catalogue_command(text: Value, wants: &[RuntimeVar], scope: &Scope) -> ShellCommand {
    let lossy = text.to_display();
    let seen = scan::scan(&lossy);
    let functions = scope.world.functions.of_catalogue(&lossy, &seen.words);
    let mut wants: Vec<RuntimeVar> = wants.iter().filter(|w| seen.used.contains(&w.var.as_str())).cloned().collect();
    if seen.used.contains(&BEFORE_VAR) {
        wants.push(RuntimeVar { var: BEFORE_VAR.into(), key: BEFORE_VAR.into(), from: String::new() });
    }
    ShellCommand { functions, wants, ..ShellCommand::new(text) }
}

/// Notes the parameter that an operation refuses.
struct Witness<'s> {
    scope: &'s dyn ParamResolver,
    refused: RefCell<String>,
}

impl ParamResolver for Witness<'_> {
    fn word(&self, text: &Param) -> Result<Word, String> {
        self.scope.word(text)
    }
    fn words(&self, texts: &ParamList) -> Result<Vec<Word>, String> {
        self.scope.words(texts)
    }
    fn refused(&self, text: &Param) {
        self.refused.replace(text.0.clone());
    }
}

/// Explains why an operation cannot be used: an input that it needs is empty, or the catalogue's own reason.
pub(super) fn explain_misfit(
    kind: &str,
    why: String,
    scope: &Scope,
    pb: &Playbook,
    fits: impl Fn(&dyn ParamResolver) -> bool,
) -> Problem {
    let supposed = AssumedScope::new(scope);
    let given = |n: &String| pb.inputs.iter().find(|(name, _)| name.value == *n);
    match supposed.missing_input(&fits).as_ref().and_then(given) {
        Some((name, _)) => {
            let mut p = Problem::new(format!("`{kind}` needs the input `{}`, which is empty", name.value))
                .hint(format!("give it: --set {0}=…, or `{0} = \"…\"` in `[inputs]` of the site file", name.value));
            p.cause = Some(ProblemCause::EmptyInput(name.value.clone()));
            p
        }
        None => {
            let witness = Witness { scope, refused: RefCell::default() };
            scope.world.unnoticed(|| fits(&witness));
            let is_used = |name: &String| witness.refused.borrow().contains(&format!("{{{name}}}"));
            let inputs = pb.inputs.iter().map(|(name, _)| name.value.clone()).filter(is_used).collect();
            Problem { cause: Some(ProblemCause::RefusedValue(inputs)), ..Problem::new(format!("`{kind}`: {why}")) }
        }
    }
}

pub(super) fn look(def: &Located<LookDef>, scope: &Scope, pb: &Playbook) -> Compiled<Look> {
    compile_look(def, scope, pb).inspect(|(look, _)| super::origins::note(&look.command, &def.check, scope))
}

fn compile_look(def: &Located<LookDef>, scope: &Scope, pb: &Playbook) -> Compiled<Look> {
    let word = def.check.word();
    match &def.check {
        Check::Sh(text) => {
            if text.trim_start().starts_with("! ") {
                let problem = Problem::new("a script may not begin with `!`");
                return Err(problem.hint("a look has an opposite: `check.not.sh`").into());
            }
            let (mut command, scripts) = script(text, &def.span, scope, pb)?;
            command.user = user(def.user.as_ref(), scope)?;
            Ok((Look { command, not: def.not, reading: ExitMeaning::Script, kind: word.into() }, scripts))
        }
        Check::Output(output) => {
            let misfit = |why| Problem::new(format!("`{word}`: {why}"));
            let comparison = output.comparison(scope).map_err(misfit)?;
            let comparison = catalogue_command(comparison, &scope.take_runtime_vars(), scope);
            let text = def.check.look(scope).map_err(misfit)?;
            scope.take_runtime_vars();
            let (mut command, scripts) = script(&output.sh, &def.span, scope, pb)?;
            let more: Vec<_> = comparison.wants.into_iter().filter(|want| !command.wants.contains(want)).collect();
            command.wants.extend(more);
            command.functions = [comparison.functions, command.functions.clone()].concat().into();
            (command.text, command.user) = (text, user(def.user.as_ref(), scope)?);
            // It counts as a script: hawiz knows no more about what it asks than about any other.
            Ok((Look { command, not: def.not, reading: ExitMeaning::Script, kind: "sh".into() }, scripts))
        }
        op => {
            let text =
                op.look(scope).map_err(|why| explain_misfit(word, why, scope, pb, |fill| op.look(fill).is_ok()))?;
            let command = catalogue_command(text, &scope.take_runtime_vars(), scope);
            Ok((Look { command, not: def.not, reading: ExitMeaning::Catalog, kind: word.into() }, Vec::new()))
        }
    }
}
