//! Checks the scripts of a playbook that cannot be planned because of other mistakes.
//!
//! Invariant: nothing is reported that another mistake of the file could have caused.

use super::compile;
use crate::playbook::names::RESERVED;
use crate::playbook::{Located, LookDef, Playbook, Step, StepKind, UndoDef};
use hawiz_core::catalog::Action;
use hawiz_core::problem::Problem;
use hawiz_core::shell::BEFORE_VAR;
use hawiz_core::shell::{scan, syntax};
use std::collections::HashSet;
use std::ops::Range;

/// Returns the mistakes of all scripts with their places.
pub fn wrong(pb: &Playbook) -> Vec<Problem> {
    examine(pb, Some(&mentioned(&pb.source)))
}

/// The same without unknown names. The planner does not look for these mistakes in what hawiz ships.
pub fn malformed(pb: &Playbook) -> Vec<Problem> {
    examine(pb, None)
}

fn examine(pb: &Playbook, known_words: Option<&HashSet<String>>) -> Vec<Problem> {
    let scripts = texts(pb);
    let inputs = |name: &str| pb.inputs.iter().any(|(n, _)| n.value == name);
    let mut out = Vec::new();
    let mut whole: Vec<(&(&str, &Range<usize>), bool)> = Vec::new();
    for script in &scripts {
        let (text, span) = script;
        let scan = scan::scan(text);
        let mut found = compile::misread(text, &scan, inputs);
        found.extend(known_words.into_iter().flat_map(|words| unknown(words, text, &scan)));
        out.extend(found.into_iter().map(|p| {
            let at = p.span.clone().map_or_else(|| (*span).clone(), |part| pb.within(span, text, part));
            p.at(at)
        }));
        if scan.endless.is_none() {
            whole.push((script, scan.closed));
        }
    }
    let plain: Vec<(&str, bool)> = whole.iter().map(|((text, _), closed)| (*text, *closed)).collect();
    for (((text, span), _), said) in whole.iter().zip(syntax::check(&plain)) {
        if let Some(said) = said {
            let at = pb.within(span, text, said.line(text));
            out.push(Problem::new(format!("this script is not shell: {}", said.why)).at(at));
        }
    }
    out
}

/// Finds names that must have a value and do not occur elsewhere in the file, so that no other mistake can be the cause.
fn unknown(words: &HashSet<String>, text: &str, scan: &scan::ShellScan) -> Vec<Problem> {
    let known = |name: &str| words.contains(name) || RESERVED.contains(&name) || scan::SHELL_VARIABLES.contains(&name);
    // `node_nic`, `peers_address`
    let part = |name: &str| name.match_indices('_').any(|(at, _)| known(&name[..at]));
    let given = |name: &str| known(name) || part(name) || scan.assigned.contains(&name) || name == BEFORE_VAR;
    let told = |name: &&str| {
        let problem = Problem::new(format!("`${name}` is not a known name"))
            .hint("a script's names are inputs, loops, captures, `$node`, `$node_VAR`, or assigned in it");
        Problem { span: scan.place(text, name), ..problem }
    };
    scan.needed.iter().filter(|name| !given(name)).map(told).collect()
}

/// Returns the words of a text, except names after `$`.
fn mentioned(source: &str) -> HashSet<String> {
    let of_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let words = source.split(|c| !of_word(c)).filter(|w| !w.is_empty());
    let asked = |word: &&str| {
        let before = &source[..word.as_ptr() as usize - source.as_ptr() as usize];
        before.ends_with('$') || before.ends_with("${")
    };
    words.filter(|word| !asked(word)).map(str::to_lowercase).collect()
}

/// Returns every script of a playbook with its place.
pub(super) fn texts(pb: &Playbook) -> Vec<(&str, &Range<usize>)> {
    fn look<'a>(def: Option<&'a Located<LookDef>>, out: &mut Vec<(&'a str, &'a Range<usize>)>) {
        out.extend(def.and_then(|def| Some((def.value.check.script()?, &def.span))));
    }
    fn action<'a>(def: &'a Located<Action>, out: &mut Vec<(&'a str, &'a Range<usize>)>) {
        if let Action::Sh(text) = &def.value {
            out.push((text, &def.span));
        }
    }
    let mut out: Vec<(&str, &Range<usize>)> = pb.functions.iter().map(|(_, f)| (f.as_str(), &f.span)).collect();
    for stage in pb.procedures.iter().flat_map(|(_, stages)| stages) {
        look(stage.when.as_ref(), &mut out);
        look(stage.done.as_ref(), &mut out);
        for Step { what, when, done, verify, undo, .. } in &stage.steps {
            match what {
                StepKind::Check(def) => look(Some(def), &mut out),
                StepKind::Run(def) => action(def, &mut out),
                StepKind::Manual(_) => {}
            }
            [when, done, verify].into_iter().for_each(|def| look(def.as_ref(), &mut out));
            if let Some(UndoDef::Run(def) | UndoDef::WithStdin(def)) = undo {
                action(def, &mut out);
            }
        }
    }
    out.retain(|(text, _)| !text.is_empty());
    out
}
