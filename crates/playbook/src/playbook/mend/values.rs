//! Corrects values: texts, lists and tables.

use super::syntax::{closed, goes_on, is_pair, past_space, quoted};
use super::{MAX_DEPTH, Mender, Mistake, is_curly, is_quote, to_ascii};
use toml::de::DeValue;

impl Mender<'_> {
    /// Reads a value. `ends`: characters that end it before the end of the line.
    pub(super) fn value(&mut self, ends: &str, depth: usize) {
        if depth > MAX_DEPTH {
            self.is_too_deep = true;
            return self.copy(self.rest().len());
        }
        match self.next() {
            None | Some('\n' | '#') => {}
            Some('[') => self.list(depth),
            Some('{') => self.table(depth),
            Some(c) if is_quote(c) => self.quoted(c, ends),
            Some(c) if ends.contains(c) => {}
            Some(_) => self.bare(ends),
        }
    }

    /// Reads the comma after an item, which may be missing, or the closing bracket. Returns `false` after the last item.
    fn next_item(&mut self, close: char) -> bool {
        let rest = self.rest();
        let ahead = past_space(rest);
        let start = self.out.text.len();
        match rest[ahead..].chars().next() {
            Some(',') => {
                self.copy(ahead + 1);
                // After the last comma of a list that is not closed, the next key follows.
                let more = self.rest();
                let next = &more[past_space(more)..];
                let over = next.is_empty() || more[..more.len() - next.len()].contains('\n') && is_pair(next);
                if close == ']' && over {
                    self.replace(0, "]");
                    self.repaired(start, Mistake::OpenList);
                    return false;
                }
                true
            }
            Some(c) if c == close => {
                self.copy(ahead + 1);
                false
            }
            Some(_) if !rest[..ahead].contains('\n') || goes_on(&rest[ahead..], close) => {
                self.replace(0, ",");
                self.repaired(start, Mistake::NoComma);
                true
            }
            _ => {
                self.replace(0, &close.to_string());
                self.repaired(start, Mistake::OpenList);
                false
            }
        }
    }

    fn list(&mut self, depth: usize) {
        self.copy(1);
        loop {
            self.space();
            match self.next() {
                Some(']') => return self.copy(1),
                None | Some(',' | '}' | '=') => return,
                Some(_) => {}
            }
            let before = self.at;
            self.value(",]", depth + 1);
            // The parser reports anything else.
            if self.at == before || !self.next_item(']') {
                return;
            }
        }
    }

    fn table(&mut self, depth: usize) {
        self.copy(1);
        loop {
            self.space();
            match self.next() {
                Some('}') => return self.copy(1),
                None | Some(',' | ']' | '=') => return,
                Some(_) => {}
            }
            if !self.key() {
                return;
            }
            self.blanks();
            let before = self.at;
            self.value(",}", depth + 1);
            if self.at == before || !self.next_item('}') {
                return;
            }
        }
    }

    /// Reads a value that begins with a quote of any kind.
    fn quoted(&mut self, quote: char, ends: &str) {
        let start = self.out.text.len();
        let triple = self.rest().chars().take_while(|c| is_quote(*c)).take(3).count() == 3;
        if triple && self.long(quote) {
            return;
        }
        let line = self.line();
        let over = |rest: &str| {
            let rest = rest.trim_start_matches([' ', '\t']);
            rest.is_empty() || rest.starts_with('#') || rest.starts_with(|c: char| ends.contains(c))
        };
        if !is_curly(quote)
            && let Some(end) = closed(line)
        {
            if over(&line[end..]) {
                return self.copy(end);
            }
            let beyond = line[end..].trim();
            if ends.is_empty() && self.beyond(line, end) {
                return self.repaired(
                    start,
                    if matches!(beyond, ";" | ",") { Mistake::TrailingSign } else { Mistake::NoBrackets },
                );
            }
            // A comma or a line end may be missing.
            if !ends.is_empty() || beyond.contains('=') {
                return self.copy(end);
            }
        }
        // The closing quote may be of any kind. It is the one after which the value ends.
        let first = quote.len_utf8();
        let mut end = line[first..]
            .char_indices()
            .map(|(at, c)| (first + at, c))
            .filter(|(at, c)| is_quote(*c) && over(&line[at + c.len_utf8()..]));
        let end = if ends.is_empty() { end.next_back() } else { end.next() };
        let (content, len, closed) = match end {
            Some((at, c)) => (&line[first..at], at + c.len_utf8(), Some(c)),
            None => {
                let stop = if ends.is_empty() { line.find(" #") } else { line.find(|c: char| ends.contains(c)) };
                let content = line[first..stop.unwrap_or(line.len()).max(first)].trim_end();
                (content, first + content.len(), None)
            }
        };
        let mistake = match closed {
            Some(c) if is_curly(c) || is_curly(quote) => Mistake::CurlyQuotes,
            Some(_) => Mistake::InnerQuotes,
            None if is_curly(quote) => Mistake::CurlyQuotes,
            None => Mistake::NotClosed,
        };
        // `""text""`
        let doubled = content.starts_with(is_quote) && content.ends_with(is_quote);
        self.replace(len, &quoted(if doubled { content.trim_matches(is_quote) } else { content }));
        self.repaired(start, mistake);
    }

    /// Corrects the rest of the line after a closed text: more items of a list, or a `;` or `,` at the end.
    fn beyond(&mut self, line: &str, end: usize) -> bool {
        let rest = line[end..].trim();
        if matches!(rest, ";" | ",") {
            self.copy(end);
            self.replace(line.len() - end, "");
            return true;
        }
        let listed = format!("[{}]", line.trim_end());
        if rest.starts_with(',') && DeValue::parse(&listed).is_ok() {
            self.replace(line.len(), &listed);
            return true;
        }
        false
    }

    /// Reads a text of several lines. Returns `false` if it is not one.
    fn long(&mut self, quote: char) -> bool {
        let rest = self.rest();
        let kind = |text: &str| text.chars().take(3).map(char::len_utf8).sum::<usize>();
        let begin = kind(rest);
        let opening = &rest[..begin];
        if opening == "'''" || opening == "\"\"\"" {
            // Copied as the parser reads it. Without a closing quote it ends with the file.
            let Some(end) = rest[3..].find(opening) else {
                self.copy(rest.len());
                return true;
            };
            let more = rest[3 + end + 3..].chars().take_while(|c| *c == quote).take(2).count();
            self.copy(3 + end + 3 + more);
            return true;
        }
        let three = |at: &usize| rest[*at..].chars().take(3).filter(|c| is_quote(*c)).count() == 3;
        let Some(end) = rest[begin..].char_indices().map(|(at, _)| begin + at).find(three) else { return false };
        let content = &rest[begin..end];
        if !content.contains('\n') {
            return false;
        }
        let straight = if content.contains("'''") { "\"\"\"" } else { "'''" };
        for (skip, len) in [(0, begin), (content.len(), kind(&rest[end..]))] {
            self.copy(skip);
            let start = self.out.text.len();
            self.replace(len, straight);
            if skip == 0 {
                self.repaired(start, Mistake::CurlyQuotes);
            }
        }
        true
    }

    /// Reads a value without quotes.
    fn bare(&mut self, ends: &str) {
        let line = self.line();
        let stop = |(at, c): (usize, char)| {
            let comment = c == '#' && line[..at].ends_with([' ', '\t']);
            (comment || ends.contains(c)).then_some(at)
        };
        let value = line[..line.char_indices().find_map(stop).unwrap_or(line.len())].trim_end();
        // `[1 2]`: the comma is missing.
        let first = value.split([' ', '\t']).next().unwrap_or_default();
        let value = if !ends.is_empty() && DeValue::parse(first).is_ok() { first } else { value };
        if DeValue::parse(value).is_ok() {
            return self.copy(value.len());
        }
        let start = self.out.text.len();
        let ascii = to_ascii(value);
        let round = value.strip_prefix('(').and_then(|v| v.strip_suffix(')')).map(|items| format!("[{items}]"));
        let lower = value.to_lowercase();
        let cut = value.trim_end_matches([';', ',']).trim_end();
        let (fixed, mistake) = if matches!(lower.as_str(), "true" | "false") {
            (lower, Mistake::CapitalBoolean)
        } else if cut.len() < value.len() && DeValue::parse(cut).is_ok() {
            (cut.to_string(), Mistake::TrailingSign)
        } else if ascii != value && DeValue::parse(&ascii).is_ok() {
            (ascii, Mistake::LookAlike)
        } else if let Some(list) = round.filter(|list| DeValue::parse(list).is_ok()) {
            (list, Mistake::RoundBrackets)
        } else if value.contains('=') || value.trim_end_matches(is_quote).contains(['"', '[', ']', '{', '}']) {
            // This is more than a text: a line end may be missing.
            return self.copy(value.len());
        } else {
            let inner = value.trim_end_matches(is_quote);
            (quoted(inner), if inner.len() < value.len() { Mistake::OneQuote } else { Mistake::NoQuotes })
        };
        self.replace(value.len(), &fixed);
        self.repaired(start, mistake);
    }
}
