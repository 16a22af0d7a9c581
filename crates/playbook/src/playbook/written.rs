//! Decodes the bytes of a file: encodings, byte-order marks, line ends and special spaces.
//!
//! Invariant: a valid TOML text keeps its meaning, except that line ends are always `\n`.
//!
//! Windows, wikis and spreadsheets save the same file in different forms. All files that users write are read here first, so that
//! all readers get the same text.

use hawiz_core::spelling::unseen;
use std::ops::Range;

/// The decoded text of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Written {
    pub text: String,
    /// Characters outside of comments whose bytes were not UTF-8.
    pub foreign: Vec<Range<usize>>,
}

/// Maximum size of a file in bytes. A larger one is probably a disk image or a log.
pub const LARGEST: usize = 16 << 20;

impl Written {
    pub fn read(bytes: &[u8]) -> Written {
        let (text, foreign) = decoded(bytes);
        Plain { foreign: &foreign, ..Plain::default() }.read(&text)
    }

    /// Decodes a shell file. Only its mark and its line ends change, because every other character may be part of a value.
    pub fn read_shell(bytes: &[u8]) -> Written {
        let (decoded, foreign) = decoded(bytes);
        let mut written = Written::default();
        for (at, c) in decoded.char_indices() {
            let ends_line = c == '\r' && decoded[at..].trim_start_matches('\r').starts_with('\n');
            if (c == '\u{feff}' && at == 0) || ends_line {
                continue;
            }
            let place = written.text.len();
            written.text.push(c);
            written.foreign.extend(foreign.binary_search(&at).is_ok().then_some(place..written.text.len()));
        }
        if !written.foreign.is_empty() {
            let comments = hawiz_core::shell::scan::scan(&written.text).comments;
            written.foreign.retain(|at| !hawiz_core::shell::scan::is_in(&comments, at.start));
        }
        written
    }
}

/// Replaces texts in quotes, and keeps all other bytes of the file: its encoding, its line ends, its comments. `values`: their places
/// in the decoded text, and the new ones in ASCII. Returns `None` if the file would not read as intended.
pub fn replace_values(bytes: &[u8], values: &[(Range<usize>, &str)]) -> Option<Vec<u8>> {
    fn starts<'a>(all: &'a [u8], part: &'a [u8]) -> impl Iterator<Item = usize> + 'a {
        (0..all.len()).filter(move |at| all[*at..].starts_with(part))
    }
    let mut values = values.to_vec();
    // From the end, so that the other places stay.
    values.sort_by_key(|(place, _)| std::cmp::Reverse(place.start));
    let (mut bytes, mut text) = (bytes.to_vec(), Written::read(bytes).text);
    let encodings: [fn(&str) -> Vec<u8>; 3] = [
        |text| text.into(),
        |text| text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |text| text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ];
    for (place, new) in values {
        let (old, new) = (text.get(place.clone())?.to_string(), format!("\"{new}\""));
        // The same text may stand in a comment or under another key.
        let earlier = starts(text.as_bytes(), old.as_bytes()).take_while(|at| *at < place.start).count();
        text.replace_range(place, &new);
        bytes = encodings.iter().find_map(|encode| {
            let old = encode(&old);
            let at = starts(&bytes, &old).nth(earlier)?;
            let replaced = [&bytes[..at], &encode(&new), &bytes[at + old.len()..]].concat();
            (Written::read(&replaced).text == text).then_some(replaced)
        })?;
    }
    Some(bytes)
}

/// Returns the text, and the places of the characters that were not UTF-8. They are read as Windows-1252, the default of editors on
/// Windows.
fn decoded(bytes: &[u8]) -> (String, Vec<usize>) {
    if let Some(wide) = wide(bytes) {
        return (wide, Vec::new());
    }
    let (mut text, mut foreign) = (String::with_capacity(bytes.len()), Vec::new());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        for byte in chunk.invalid() {
            foreign.push(text.len());
            text.push(windows(*byte));
        }
    }
    (text, foreign)
}

/// Decodes UTF-16, the format of Notepad's "Unicode" and PowerShell's `>`. It is detected by its mark or by the zeros of ASCII characters.
fn wide(bytes: &[u8]) -> Option<String> {
    let pair = |at: usize| (bytes.get(at).copied(), bytes.get(at + 1).copied());
    let (skip, little) = match (pair(0), pair(2)) {
        ((Some(0xff), Some(0xfe)), _) => (2, true),
        ((Some(0xfe), Some(0xff)), _) => (2, false),
        ((Some(1..), Some(0)), (Some(1..), Some(0))) => (0, true),
        ((Some(0), Some(1..)), (Some(0), Some(1..))) => (0, false),
        _ => return None,
    };
    let unit = |two: &[u8]| match *two {
        [a, b] if little => u16::from_le_bytes([a, b]),
        [a, b] => u16::from_be_bytes([a, b]),
        // An incomplete character at the end of the file.
        _ => 0xfffd,
    };
    let all = char::decode_utf16(bytes[skip..].chunks(2).map(unit));
    Some(all.map(|c| c.unwrap_or(char::REPLACEMENT_CHARACTER)).collect())
}

/// Decodes a byte of Windows-1252.
fn windows(byte: u8) -> char {
    const HIGH: [char; 32] = [
        '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž', '\u{8f}', '\u{90}', '‘',
        '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}', 'ž', 'Ÿ',
    ];
    match byte {
        0x80..=0x9f => HIGH[usize::from(byte - 0x80)],
        _ => char::from(byte),
    }
}

/// The context of a character in a TOML file.
#[derive(Clone, Copy, Default, PartialEq)]
enum Room {
    /// Outside of texts and comments.
    #[default]
    Open,
    Comment,
    /// In a text that ends with this quote, or with three of them if it is long.
    Text {
        quote: char,
        long: bool,
    },
}

/// Normalises line ends and the spaces between tokens.
#[derive(Default)]
struct Plain<'t> {
    foreign: &'t [usize],
    out: Written,
    room: Room,
}

impl Plain<'_> {
    fn read(mut self, text: &str) -> Written {
        self.out.text.reserve(text.len());
        let mut at = 0;
        while let Some(c) = text[at..].chars().next() {
            at += match c {
                '\r' => self.line_end(at, &text[at..]),
                '\n' => self.push('\n', at),
                _ => self.character(c, at, &text[at..]),
            };
        }
        self.out
    }
    /// Writes a character that stands at this place of the text before. Gives its length there.
    fn push(&mut self, c: char, at: usize) -> usize {
        while self.foreign.first().is_some_and(|f| *f < at) {
            self.foreign = &self.foreign[1..];
        }
        if c == '\n' && !matches!(self.room, Room::Text { long: true, .. }) {
            self.room = Room::Open;
        }
        let begin = self.out.text.len();
        self.out.text.push(c);
        if self.foreign.first() == Some(&at) && self.room != Room::Comment {
            self.out.foreign.push(begin..self.out.text.len());
        }
        c.len_utf8()
    }
    /// Reads a line end: `\r\n`, the `\r` of old Macs, or the `\r\r\n` of a file that was converted twice.
    fn line_end(&mut self, at: usize, rest: &str) -> usize {
        let returns = rest.len() - rest.trim_start_matches('\r').len();
        let whole = rest[returns..].starts_with('\n');
        for _ in 0..if whole { 1 } else { returns } {
            self.push('\n', at);
        }
        returns + usize::from(whole)
    }
    fn character(&mut self, c: char, at: usize, rest: &str) -> usize {
        let begins = self.out.text.chars().next_back().is_none_or(|before| " \t\n=,.[]{}".contains(before));
        match self.room {
            Room::Open if unseen(c) => return c.len_utf8(),
            Room::Open if c.is_whitespace() && c != '\t' => {
                self.push(' ', at);
                return c.len_utf8();
            }
            Room::Open if c == '#' => self.room = Room::Comment,
            // A quote within a word does not begin a text: `title = Bob's`.
            Room::Open if begins && matches!(c, '"' | '\'') => {
                let long = rest.chars().take(3).filter(|q| *q == c).count() == 3;
                self.room = Room::Text { quote: c, long };
                return self.quotes(c, at, if long { 3 } else { 1 });
            }
            Room::Text { quote: '"', .. } if c == '\\' => {
                self.push(c, at);
                // An escaped quote does not end the text. A line end is handled separately.
                let next = rest[1..].chars().next().filter(|next| !matches!(next, '\r' | '\n'));
                return 1 + next.map_or(0, |next| self.push(next, at + 1));
            }
            Room::Text { quote, long } if c == quote => {
                let run = rest.chars().take_while(|q| *q == quote).count();
                // Up to two quotes may precede the three that end a long text.
                let ends = if long { run >= 3 } else { true };
                let quotes = self.quotes(c, at, if long { run.min(5) } else { 1 });
                if ends {
                    self.room = Room::Open;
                }
                return quotes;
            }
            _ => {}
        }
        self.push(c, at)
    }
    fn quotes(&mut self, quote: char, at: usize, count: usize) -> usize {
        (0..count).map(|n| self.push(quote, at + n)).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> String {
        Written::read(text.as_bytes()).text
    }

    #[test]
    fn line_ends_are_one_character_however_the_file_was_saved() {
        for text in ["a\r\nb\r\n", "a\rb\r", "a\r\r\nb\n", "a\nb\r\n"] {
            assert_eq!(read(text), "a\nb\n", "{text:?}");
        }
        assert_eq!(read("x = '''\r\ra\r'''"), "x = '''\n\na\n'''", "an empty line of an old Mac stays one");
    }

    #[test]
    fn spaces_between_tokens_are_spaces_and_those_in_texts_stay() {
        assert_eq!(read("\u{feff}a\u{a0}=\u{3000}\"b\u{a0}c\"\u{200b} # d\u{a0}e"), "a = \"b\u{a0}c\" # d\u{a0}e");
        assert_eq!(
            read("a = '\u{a0}' \u{2003}b = '''\n\u{a0}''\u{a0}''''\u{a0}"),
            "a = '\u{a0}'  b = '''\n\u{a0}''\u{a0}'''' "
        );
        assert_eq!(read("a = \"\\\"\u{a0}\"\u{a0}"), "a = \"\\\"\u{a0}\" ");
        assert_eq!(read("a = Bob's\u{a0}b"), "a = Bob's b");
        assert_eq!(read("a = \"open\u{a0}\n\u{a0}b"), "a = \"open\u{a0}\n b");
    }

    #[test]
    fn utf_16_is_read_as_it_was_meant() {
        let units: Vec<u16> = "a = \"ü\"\r\n".encode_utf16().collect();
        let little: Vec<u8> = units.iter().flat_map(|u| u.to_le_bytes()).collect();
        let big: Vec<u8> = units.iter().flat_map(|u| u.to_be_bytes()).collect();
        for bytes in [[&[0xff, 0xfe], &little[..]].concat(), [&[0xfe, 0xff], &big[..]].concat(), little, big] {
            assert_eq!(Written::read(&bytes).text, "a = \"ü\"\n");
        }
    }

    #[test]
    fn bytes_of_windows_1252_are_read_and_remembered() {
        let Written { text, foreign } = Written::read(b"# \xfc\na = \"M\xfcller\" # \xfc\nb = \x93c\x94");
        assert_eq!(text, "# ü\na = \"Müller\" # ü\nb = “c”");
        assert_eq!(foreign.iter().map(|at| &text[at.clone()]).collect::<String>(), "ü“”");
    }
}
