//! Corrects typing mistakes that have one correction, such as missing or typographic quotes, `True` or `key: value`.
//!
//! Invariant: a corrected text never runs. It serves to find the other mistakes of the file.
//!
//! The TOML parser loses track at the first mistake, and its later messages are about something else. Therefore the text is
//! corrected first, each correction is reported as the corrected line, and the parser reads the corrected text. Only a text
//! with mistakes comes here.

mod headers;
mod syntax;
#[cfg(test)]
mod tests;
mod values;

use hawiz_core::problem::Moves;
use hawiz_core::spelling::is_curly;
use headers::Section;
pub(crate) use headers::has_wrong_headers;
use std::ops::Range;
pub(crate) use syntax::quoted;
use syntax::{closed, fine, is_bare, is_value, outside};

/// A text with its corrections.
#[derive(Debug, Default)]
pub(crate) struct Mended {
    pub text: String,
    pub moves: Moves,
    pub repairs: Vec<Repair>,
}

/// One correction, and the part of the corrected text that it is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Repair {
    pub at: Range<usize>,
    pub mistake: Mistake,
}

/// The mistakes that are corrected here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    CurlyQuotes,
    NoQuotes,
    OneQuote,
    NotClosed,
    InnerQuotes,
    CapitalBoolean,
    KeyWithoutQuotes,
    LookAlike,
    Colon,
    NoEquals,
    TwoEquals,
    ListMark,
    MarkdownFence,
    NoComma,
    OpenList,
    RoundBrackets,
    TrailingSign,
    NoBrackets,
    HalfHeader,
    SingleBrackets,
    DoubleBrackets,
    WrongHeader,
    MissingHeader,
}

impl Mistake {
    pub fn message(self) -> &'static str {
        match self {
            Mistake::CurlyQuotes => "typographic quotes",
            Mistake::NoQuotes => "a text without quotes",
            Mistake::OneQuote => "a quote is missing",
            Mistake::NotClosed => "a text that is not closed",
            Mistake::InnerQuotes => "quotes within quotes of the same kind",
            Mistake::CapitalBoolean => "a boolean in capital letters",
            Mistake::KeyWithoutQuotes => "a key with a character that needs quotes",
            Mistake::LookAlike => "a character that only looks like the one that belongs there",
            Mistake::Colon => "`:` where `=` belongs",
            Mistake::NoEquals => "`=` is missing",
            Mistake::TwoEquals => "one `=` too many",
            Mistake::ListMark => "a list mark or quotation mark in front of a key",
            Mistake::MarkdownFence => "a line of Markdown",
            Mistake::NoComma => "a comma is missing",
            Mistake::OpenList => "a list or a table is not closed",
            Mistake::RoundBrackets => "a list has square brackets",
            Mistake::TrailingSign => "a sign too many after a value or a header",
            Mistake::NoBrackets => "a list without its brackets",
            Mistake::HalfHeader => "a header without all its brackets",
            Mistake::SingleBrackets => "the header of a stage or step needs two brackets on each side",
            Mistake::DoubleBrackets => "the header of this table needs one bracket on each side",
            Mistake::WrongHeader => "this header does not name a stage or step of a procedure",
            Mistake::MissingHeader => "a header is missing above this line",
        }
    }

    /// Whether another error at the same place replaces this one: the user meant another key or value.
    pub fn yields_to(self, whole_line: bool, inside: bool) -> bool {
        use Mistake::{DoubleBrackets, KeyWithoutQuotes, MissingHeader, SingleBrackets, WrongHeader};
        match self {
            SingleBrackets | DoubleBrackets | WrongHeader | MissingHeader => false,
            KeyWithoutQuotes => true,
            _ => whole_line || inside,
        }
    }
}

/// Nesting depth of lists and tables. The parser refuses more than 80.
const MAX_DEPTH: usize = 80;

fn is_quote(c: char) -> bool {
    is_curly(c) || matches!(c, '"' | '\'')
}

/// Replaces the characters that word processors, wikis and input methods use for a hyphen or another ASCII character.
fn to_ascii(text: &str) -> String {
    let ascii = |c: char| match c {
        '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{fe63}' => '-',
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(c as u32 - 0xfee0).unwrap_or(c),
        c => c,
    };
    text.chars().map(ascii).collect()
}

/// Corrects a text. `playbook`: its headers are those of stages and steps.
pub(crate) fn mend(text: &str, playbook: bool) -> Mended {
    let section = playbook.then(Section::default);
    let mut mender = Mender { text, at: 0, section, is_too_deep: false, out: Mended::default() };
    while mender.at < text.len() {
        mender.statement();
    }
    if mender.is_too_deep { Mended { text: text.into(), ..Mended::default() } } else { mender.out }
}

struct Mender<'t> {
    text: &'t str,
    /// Everything before this byte is in `out`.
    at: usize,
    /// `None` if the file is not a playbook.
    section: Option<Section>,
    /// The parser refuses such a text. Each further bracket would count as a mistake, so nothing is corrected.
    is_too_deep: bool,
    out: Mended,
}

impl<'t> Mender<'t> {
    fn rest(&self) -> &'t str {
        &self.text[self.at..]
    }
    fn next(&self) -> Option<char> {
        self.rest().chars().next()
    }
    fn line(&self) -> &'t str {
        self.rest().split('\n').next().unwrap_or_default()
    }
    fn copy(&mut self, len: usize) {
        self.out.text.push_str(&self.text[self.at..self.at + len]);
        self.at += len;
    }
    /// Writes `with` instead of the next `len` bytes.
    fn replace(&mut self, len: usize, with: &str) {
        self.out.moves.push(self.out.text.len(), with.len(), self.at, len);
        self.out.text.push_str(with);
        self.at += len;
    }
    fn repaired(&mut self, start: usize, mistake: Mistake) {
        self.out.repairs.push(Repair { at: start..self.out.text.len(), mistake });
    }
    fn blanks(&mut self) {
        let rest = self.rest();
        self.copy(rest.len() - rest.trim_start_matches([' ', '\t']).len());
    }
    /// Copies blanks, line ends and comments, which may stand between the items of a list.
    fn space(&mut self) {
        loop {
            self.blanks();
            match self.next() {
                Some('\n') => self.copy(1),
                Some('#') => self.copy(self.line().len()),
                _ => return,
            }
        }
    }

    /// Reads one line, and the following lines if its value continues there.
    fn statement(&mut self) {
        self.blanks();
        self.page_marks();
        match self.next() {
            None | Some('\n' | '#') => {}
            Some('[') => self.header(),
            Some(_) => {
                self.add_missing_header();
                if self.key() {
                    self.blanks();
                    self.value("", 0);
                }
            }
        }
        self.copy(self.line().len());
        if self.next().is_some() {
            self.copy(1);
        }
    }

    /// Removes marks of the page or mail from which the text was copied: a code fence, a list mark, `>`.
    fn page_marks(&mut self) {
        let line = self.line();
        let start = self.out.text.len();
        let fence = line.starts_with("```") && !line.contains('=') || line.trim() == "~~~";
        let mark = ["- ", "* ", "> ", "• "].iter().find(|mark| line.starts_with(**mark) && line.contains(['=', ':']));
        if fence {
            self.replace(line.len(), "");
            self.repaired(start, Mistake::MarkdownFence);
        } else if let Some(mark) = mark {
            self.replace(mark.len(), "");
            self.repaired(start, Mistake::ListMark);
        }
    }

    /// `[nodes.mn1]`, `[[activate.step]]`
    fn header(&mut self) {
        let line = self.line();
        let start = self.out.text.len();
        let inner = line.trim_start_matches(['[', ' ', '\t']);
        let opening = &line[..line.len() - inner.len()];
        let end = outside(inner, |c| matches!(c, ']' | '#')).unwrap_or(inner.len());
        let name = inner[..end].trim_end();
        let closing = &inner[end..];
        let mut double = opening.matches('[').count() > 1 || inner.contains("]]");
        if let Some(section) = &mut self.section {
            let correct = section.correct(name, self.text[self.at + line.len()..].trim_start_matches('\n'));
            section.enter(correct.as_ref().map_or(name, |(name, _)| name));
            if let Some((correct, two)) = correct {
                let brackets = closing.len() - closing.trim_start_matches(']').len();
                let balanced = opening.trim_end().len() == brackets && matches!(brackets, 1 | 2);
                if correct != name || balanced && two != double {
                    let mistake = match two {
                        _ if correct != name => Mistake::WrongHeader,
                        true => Mistake::SingleBrackets,
                        false => Mistake::DoubleBrackets,
                    };
                    let header = if two { format!("[[{correct}]]") } else { format!("[{correct}]") };
                    self.replace(opening.len() + end + brackets, &header);
                    return self.repaired(start, mistake);
                }
                double = two;
            }
        }
        let (open, brackets) = if double { ("[[", "]]") } else { ("[", "]") };
        if opening.trim_end() == open {
            self.copy(opening.len());
        } else {
            self.replace(opening.len(), open);
            self.repaired(start, Mistake::HalfHeader);
        }
        let start = self.out.text.len();
        self.name(name, false);
        let closed = closing.strip_prefix(brackets).filter(|rest| !rest.starts_with(']'));
        if let Some(rest) = closed {
            self.copy(end - name.len() + brackets.len());
            if matches!(rest.trim(), ":" | ";" | ",") {
                self.replace(rest.len(), "");
                self.repaired(start, Mistake::TrailingSign);
            }
            return;
        }
        let found = closing.len() - closing.trim_start_matches(']').len();
        self.copy(end - name.len());
        self.replace(found, brackets);
        self.repaired(start, Mistake::HalfHeader);
    }

    /// Reads a key and the sign before its value. Returns `false` if the line is left to the parser.
    fn key(&mut self) -> bool {
        let line = self.line();
        let start = self.out.text.len();
        // `key: value`, as in YAML, and `key value`.
        let bare = match line.starts_with(['"', '\'']) {
            true => closed(line).unwrap_or(0),
            false => line.find(|c: char| !is_bare(c) && c != '.').unwrap_or(line.len()),
        };
        let rest = line[bare..].trim_start();
        let missing = match rest.strip_prefix(':') {
            Some(value) if bare > 0 && !value.trim().is_empty() => {
                Some((line.len() - value.len(), " =", Mistake::Colon))
            }
            None if bare > 0 && rest.len() < line.len() - bare && is_value(rest) => {
                Some((bare, " =", Mistake::NoEquals))
            }
            _ => None,
        };
        if let Some((end, with, mistake)) = missing {
            self.copy(bare);
            self.replace(end - bare, with);
            self.repaired(start, mistake);
            return true;
        }
        let Some(end) = outside(line, |c| c == '=' || c == '＝') else { return false };
        let name = line[..end].trim_end();
        if name.is_empty() {
            return false;
        }
        self.name(name, true);
        self.copy(end - name.len());
        let signs = line[end..].chars().take_while(|c| matches!(c, '=' | '＝')).map(char::len_utf8).sum::<usize>();
        if line[end..].starts_with('=') && signs == 1 {
            self.copy(1);
        } else {
            let start = self.out.text.len();
            self.replace(signs, "=");
            let mistake = if line[end..].starts_with("==") { Mistake::TwoEquals } else { Mistake::LookAlike };
            self.repaired(start, mistake);
        }
        true
    }

    /// Reads a name with its dots. `has_value`: the key of a value, which may be an id such as `activate/stop`.
    fn name(&mut self, name: &str, has_value: bool) {
        if fine(name) {
            return self.copy(name.len());
        }
        let start = self.out.text.len();
        let ascii = to_ascii(name);
        let (fixed, mistake) = if fine(&ascii) {
            (ascii, Mistake::LookAlike)
        } else {
            let bare: String = name.chars().filter(|c| !is_quote(*c)).collect();
            let whole = has_value && (bare.contains('/') || !bare.contains('.'));
            let part = |part: &str| match part.trim() {
                part if !part.is_empty() && part.chars().all(is_bare) => part.to_string(),
                part => quoted(part),
            };
            let fixed =
                if whole { quoted(bare.trim()) } else { bare.split('.').map(part).collect::<Vec<_>>().join(".") };
            let curly = name.contains(is_curly);
            (fixed, if curly { Mistake::CurlyQuotes } else { Mistake::KeyWithoutQuotes })
        };
        self.replace(name.len(), &fixed);
        self.repaired(start, mistake);
    }
}
