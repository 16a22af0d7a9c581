//! Splits a text with `{name}` into its parts.

pub(crate) enum TemplatePart {
    Text(String),
    Name(String),
}

/// Splits `text {name} {{ text`.
pub(crate) fn parse_template(text: &str) -> Result<Vec<TemplatePart>, String> {
    let mut out = Vec::new();
    let mut plain = String::new();
    let mut rest = text;
    while let Some(at) = rest.find('{') {
        plain.push_str(&rest[..at]);
        rest = &rest[at + 1..];
        if let Some(more) = rest.strip_prefix('{') {
            plain.push('{');
            rest = more;
            continue;
        }
        let end =
            rest.find('}').ok_or_else(|| format!("`{{` without `}}` in `{text}`; a brace itself is written `{{{{`"))?;
        let name = &rest[..end];
        if name.is_empty() || !name.bytes().all(|c| c.is_ascii_alphanumeric() || b"_.".contains(&c)) {
            return Err(format!("`{{{name}}}` is not a name; a brace itself is written `{{{{`"));
        }
        if !plain.is_empty() {
            out.push(TemplatePart::Text(std::mem::take(&mut plain)));
        }
        out.push(TemplatePart::Name(name.to_string()));
        rest = &rest[end + 1..];
    }
    plain.push_str(rest);
    if !plain.is_empty() || out.is_empty() {
        out.push(TemplatePart::Text(plain));
    }
    Ok(out)
}
