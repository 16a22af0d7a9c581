//! The short form of a change or of its undo: one line with what takes effect. `v`, `-vv` and `--format sh` have the whole text.
//!
//! Invariant: a script is shortened only by leaving out comments and line breaks, unless its playbook gives a short form.

use super::Observations;
use super::labels::known_text;
use super::layout::{wrap, wrap_indented};
use hawiz_core::catalog::network::with_place;
use hawiz_core::escape::{display_width, escape_line, truncate};
use hawiz_core::plan::{LookPurpose, Plan, Step, StepKind, Undo};
use hawiz_core::shell::{ShellCommand, StdinPart, Value, WordPart, quote_text};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// What a run knows so far.
#[derive(Clone, Copy)]
pub struct Known<'a> {
    pub plan: &'a Plan,
    pub values: Option<&'a BTreeMap<String, Value>>,
    /// What the check of the change has printed before it.
    pub before: &'a str,
}

impl<'a> Known<'a> {
    pub fn new(plan: &'a Plan, step: &Step, looks: Option<&'a Observations>) -> Known<'a> {
        let before = looks.and_then(|looks| looks.one(&step.instance, LookPurpose::Before));
        Known {
            plan,
            values: looks.map(|looks| &looks.values),
            before: before.map_or("", |look| &look.looked.evidence),
        }
    }

    fn value(&self, key: &str) -> Option<Value> {
        self.values.and_then(|values| self.plan.value(values, key))
    }

    /// `None` if only the title of the step can tell what it does.
    pub fn change(&self, step: &Step) -> Option<String> {
        let is_known = |part: &WordPart| !matches!(part, WordPart::Name(key) if self.value(key).is_none());
        let text = match (&step.what, self.plan.short_forms.get(&step.instance)) {
            (StepKind::Check(_), _) => return None,
            (StepKind::Manual(manual), _) => format!("by hand: {}", known_text(&manual.text, |key| self.value(key))),
            (StepKind::Change(_), Some(given)) if !given.render().is_empty() && given.0.iter().all(is_known) => {
                given.render_with(|key| self.value(key))
            }
            (StepKind::Change(change), _) => self.command(step, &change.run, 0)?,
        };
        Some(escape_line(&text).into_owned()).filter(|text| !text.is_empty())
    }

    pub fn undo(&self, step: &Step) -> Option<String> {
        let text = match step.undo()? {
            Undo::Run(command) => self.command(step, command, 1)?,
            Undo::Manual(text) => format!("by hand: {}", known_text(text, |key| self.value(key))),
            Undo::None(why) => format!("none needed: {why}"),
            Undo::NoReturn(why) => format!("cannot be undone: {why}"),
        };
        Some(escape_line(&text).into_owned())
    }

    /// `part`: 0 for the change, 1 for its undo.
    fn command(&self, step: &Step, command: &ShellCommand, part: usize) -> Option<String> {
        let declared = self.plan.short_commands.get(&step.instance).and_then(|forms| forms[part].as_deref());
        let is_script = declared.is_none();
        let text = command.text.to_display();
        if let Some(own) = wrapped_input(&text, command).filter(|_| is_script) {
            return Some(one_line(&own).unwrap_or(own));
        }
        // An administrator knows the functions of the site's own playbook, but not those of hawiz.
        let is_called =
            |name: &str| text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').any(|word| word == name);
        let is_operation = part == 0 && matches!(&step.what, StepKind::Change(change) if !change.kind.is_script());
        let is_of_hawiz =
            |name: &String| self.plan.is_shipped() || is_operation || name.starts_with('_') && is_called(name);
        if is_script && command.functions.iter().any(is_of_hawiz) {
            return None;
        }
        let known = command.wants.iter().filter_map(|want| Some((want.var.clone(), self.value(&want.key)?)));
        let values: Vec<(String, Value)> =
            command.binds.iter().map(|(name, value)| (name.clone(), Value::clone(value))).chain(known).collect();
        let mut short = match declared {
            None => one_line(&text).map_or_else(|| text.trim().to_string(), |line| with_values(&line, &values)),
            Some(short) => with_place(&with_values(short, &values), self.before),
        };
        // The operator knows the variables of the site's own scripts only.
        if is_script && self.plan.is_shipped() && short.contains('$') {
            return None;
        }
        let unknown = command.wants.iter().filter(|want| !is_script && self.value(&want.key).is_none());
        let forms = unknown.flat_map(|want| [format!("${}", want.var), format!("${{{}}}", want.var)]);
        if let Some(end) = forms.filter_map(|form| short.find(&form)).min() {
            short = known_beginning(&short[..end])?;
        }
        if matches!(&step.what, StepKind::Change(change) if change.kind.is_fence()) {
            short += &agent_options(command);
        } else if is_script && command.stdin.is_some() {
            let input = input_of(command);
            short += &format!(" <<< {}", quote_text(input.trim_end()));
            // The shell's `<<<` would add one.
            short += if input.ends_with('\n') { "" } else { " (no line break)" };
        }
        Some(command.user.as_ref().map_or(short.clone(), |user| format!("(as {user}) {short}")))
    }
}

/// The part of a command before its first unknown value. `None` unless it names an object, such as an address or a path.
fn known_beginning(text: &str) -> Option<String> {
    let text = text.trim_end_matches(|c: char| !c.is_alphanumeric());
    let is_object = |word: &str| word.contains(['.', ':', '/']);
    text.split(' ').skip(1).any(is_object).then(|| format!("{text} ..."))
}

/// The site's own command, if the script is `_function … -c "$input"`.
fn wrapped_input(script: &str, command: &ShellCommand) -> Option<String> {
    let (_, name) = script.trim().strip_prefix('_')?.strip_suffix('"')?.rsplit_once(" -c \"$")?;
    command.binds.iter().find(|(known, _)| known == name).map(|(_, value)| value.to_display())
}

/// A secret has only its name here.
fn input_of(command: &ShellCommand) -> String {
    let text = |part: &StdinPart| match part {
        StdinPart::Text(text) => text.to_display(),
        StdinPart::Name(name) | StdinPart::Secret(name) | StdinPart::Output { name, .. } => format!("${name}"),
    };
    command.stdin.iter().flat_map(|input| &input.0).map(text).collect()
}

/// A fence agent reads what it is to do from its input.
fn agent_options(command: &ShellCommand) -> String {
    let input = input_of(command);
    let is_told = |line: &&str| ["action=", "plug=", "port=", "ip=", "ipaddr="].iter().any(|key| line.starts_with(key));
    let options: Vec<&str> = input.lines().filter(is_told).collect();
    if options.is_empty() { String::new() } else { format!(" ({})", options.join(", ")) }
}

/// Writes values in place of variables, where that keeps the meaning.
fn with_values(text: &str, values: &[(String, Value)]) -> String {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let value_at = |rest: &str, in_quotes: bool| {
        values.iter().find_map(|(name, value)| {
            let value = value.to_display();
            let (quoted, is_assigned) = (quote_text(&value), text.contains(&format!("{name}=")));
            let whole = [format!("\"${name}\""), format!("\"${{{name}}}\"")].into_iter().filter(|_| !in_quotes);
            let bare = [format!("${name}"), format!("${{{name}}}")].into_iter().filter(|_| quoted == value);
            let fits = |form: &String| {
                rest.strip_prefix(form)
                    .is_some_and(|after| !form.ends_with(is_in_name) || !after.starts_with(is_in_name))
            };
            let form = whole.chain(bare).find(fits).filter(|_| !is_assigned && !value.contains('\n'))?;
            Some((form.len(), quoted))
        })
    };
    let (mut out, mut rest, mut quote) = (String::new(), text, None);
    while let Some(c) = rest.chars().next() {
        let is_literal = quote == Some('\'');
        if let Some((length, value)) =
            ("\"$".contains(c) && !is_literal).then(|| value_at(rest, quote.is_some())).flatten()
        {
            out += &value;
            rest = &rest[length..];
            continue;
        }
        let length = rest.chars().take(if c == '\\' && !is_literal { 2 } else { 1 }).map(char::len_utf8).sum();
        out += &rest[..length];
        rest = &rest[length..];
        match quote {
            None if c == '\'' || c == '"' => quote = Some(c),
            Some(open) if open == c => quote = None,
            _ => {}
        }
    }
    out
}

/// `None` if a line break is part of a text: in quotes, or in a here-document.
fn one_line(script: &str) -> Option<String> {
    let mut out = String::new();
    for line in script.lines() {
        let line = without_comment(line.trim())?.trim_end();
        let goes_on = ["|", "&", ";", "{", "(", " then", " do", " in", "else"].iter().any(|end| out.ends_with(end));
        match out.strip_suffix('\\') {
            _ if line.is_empty() => continue,
            Some(begun) => out = begun.to_string(),
            None if out.is_empty() => {}
            None => out += if goes_on { " " } else { "; " },
        }
        out += line;
    }
    Some(out)
}

/// `None` if the line leaves a quote open, or begins a here-document.
fn without_comment(line: &str) -> Option<&str> {
    let (mut quote, mut is_escaped, mut is_word_start) = (None, false, true);
    for (at, c) in line.char_indices() {
        match (quote, c) {
            _ if is_escaped => {}
            (None, '#') if is_word_start => return Some(&line[..at]),
            (None, '<') if line[at..].starts_with("<<") => return None,
            (None, '\'' | '"') => quote = Some(c),
            (Some(open), _) if open == c => quote = None,
            _ => {}
        }
        is_word_start = !is_escaped && " \t;".contains(c);
        is_escaped = !is_escaped && c == '\\' && quote != Some('\'');
    }
    quote.is_none().then_some(line)
}

/// `left`, then the command: beside it from `column` on if it fits, else on at most two lines below it.
pub fn beside_or_below(left: &str, command: Option<&str>, column: usize, width: usize, more: &str) -> Vec<String> {
    const BELOW: usize = 6;
    let mut lines = wrap_indented(left, width);
    let Some(command) = command else { return lines };
    let (used, wanted) = (display_width(left) + 2, display_width(command));
    if used + wanted <= width {
        return vec![format!("{left}  {}{command}", " ".repeat(column.min(width - wanted).saturating_sub(used)))];
    }
    let room = width.saturating_sub(BELOW).max(8);
    let mut below = wrap(command, room);
    if below.len() > 2 {
        below[1] = below[1..].join(" ");
    }
    lines.extend(below.iter().take(2).map(|line| format!("{}{}", " ".repeat(BELOW), truncate(line, room, more))));
    lines
}

/// Titles with their commands in one column, chosen so that most commands fit. Another command leaves the column
/// instead of taking a line of its own, because a question should fit on one screen.
pub fn in_columns(rows: &[(String, Option<String>)], width: usize, more: &str) -> Vec<String> {
    let fits = |left: &str, command: &str, column: usize| {
        display_width(left) + 2 <= column && column + display_width(command) <= width
    };
    let with_command = || rows.iter().filter_map(|(left, command)| Some((left, command.as_ref()?)));
    let fitting = |column: usize| with_command().filter(|(left, command)| fits(left, command, column)).count();
    let columns = BTreeSet::from_iter(with_command().map(|(left, _)| display_width(left) + 2));
    let column = columns.into_iter().max_by_key(|column| (fitting(*column), Reverse(*column))).unwrap_or(0);
    rows.iter().flat_map(|(left, command)| beside_or_below(left, command.as_deref(), column, width, more)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_replace_variables_only_where_the_shell_would_do_it() {
        let values = [("a".to_string(), Value::from("x")), ("b".to_string(), Value::from("y z"))];
        for (text, filled) in [
            (r#"f "$a" $a/1 ${a}b $ab "$b""#, "f x x/1 xb $ab 'y z'"),
            (r#"f '$a' \$a "1 $a $b""#, r#"f '$a' \$a "1 x $b""#),
            (r#"a=1; f "$a""#, r#"a=1; f "$a""#),
        ] {
            assert_eq!(with_values(text, &values), filled);
        }
    }

    #[test]
    fn a_command_with_an_unknown_value_is_shown_only_if_its_beginning_names_an_object() {
        assert_eq!(known_beginning("ip addr add 192.0.2.7/\"").as_deref(), Some("ip addr add 192.0.2.7 ..."));
        assert_eq!(known_beginning("systemctl start \""), None);
    }

    #[test]
    fn commands_share_the_column_in_which_most_of_them_fit() {
        let rows =
            [("Stop", "stop it"), ("Start it", "start it"), ("A very long title", "x"), ("Add", "add the address")];
        let rows = rows.map(|(left, command)| (left.to_string(), Some(command.to_string())));
        let wanted = ["Stop      stop it", "Start it  start it", "A very long title  x", "Add       add the address"];
        assert_eq!(in_columns(&rows, 25, "..."), wanted);
    }

    #[test]
    fn a_script_keeps_all_of_its_commands() {
        for (script, line) in [
            ("# it's why\nif a; then\n  b \\\n  c |\n  d\nfi\ne\n", Some("if a; then b c | d; fi; e")),
            ("a # first\nb '#' $# \\# x#y", Some("a; b '#' $# \\# x#y")),
            ("cat <<END\n# text\nEND", None),
            ("echo 'a\n# b'", None),
        ] {
            assert_eq!(one_line(script).as_deref(), line);
        }
    }
}
