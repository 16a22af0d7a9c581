//! The shell functions that hawiz sends to a node, and how text is quoted for its shell.
//!
//! Invariant: a session gets only the functions that its calls need, because every byte counts on a new connection.

/// Encodes data as one single-quoted word of `printf %b` escapes. It contains printable characters
/// only, because shells differ in how they treat other bytes.
pub fn printf_word(bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(bytes.len() + bytes.len() / 8 + 2);
    out.push(b'\'');
    for b in bytes {
        match b {
            b'\\' => out.extend_from_slice(b"\\\\"),
            b'\n' => out.extend_from_slice(b"\\n"),
            b'\'' => out.extend_from_slice(b"\\0047"),
            b' '..=b'~' => out.push(*b),
            _ => out.extend_from_slice(format!("\\0{b:03o}").as_bytes()),
        }
    }
    out.push(b'\'');
    out
}

pub const FRAME: &str = include_str!("frame.sh");
pub const HELLO: &str = include_str!("hello.sh");
/// Needed by the greeting and by the lock. Over SSH these are two shells, so the text is sent to
/// both.
pub const REGISTER: &str = include_str!("register.sh");
pub const LOOK: &str = include_str!("look.sh");
pub const LOCK: &str = include_str!("lock.sh");
pub const STEPS: &str = include_str!("steps.sh");
pub const CLAIMS: &str = include_str!("claims.sh");
pub const SUPERVISOR: &str = include_str!("supervisor.sh");
/// The functions of [`LOOK`] and of [`LOCK`] that are called. `hz_lock` and `hz_start` need [`STEPS`].
/// All others are in [`CLAIMS`] or need it.
pub const LOOK_FUNCTIONS: [&str; 9] =
    ["hz_look", "hz_ahead", "hz_feed", "hz_plain", "hz_share", "hz_unshare", "hz_give_up", "hz_kill", "hz_syslog"];
pub const LOCK_FUNCTIONS: [&str; 7] =
    ["hz_drill", "hz_ours", "hz_unlock", "hz_who", "hz_inscribe", "hz_copy", "hz_plan"];

/// The part of the shell functions that a call needs. Each part includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FunctionSet {
    Looks,
    Lock,
    Steps,
    Claims,
}

impl FunctionSet {
    /// Returns the part for a line that begins with the function's name.
    pub fn needed_by(line: &[u8]) -> FunctionSet {
        let name = line.split(|b| *b == b' ').next().unwrap_or(line);
        let is_one_of = |names: &[&str]| names.iter().any(|known| known.as_bytes() == name);
        match name {
            _ if is_one_of(&LOOK_FUNCTIONS) => FunctionSet::Looks,
            _ if is_one_of(&LOCK_FUNCTIONS) => FunctionSet::Lock,
            // A step follows the lock, and it may be the one that ends an outage.
            b"hz_lock" | b"hz_start" => FunctionSet::Steps,
            // An assignment. The lock's text sets its variables when it is loaded, so it must come first.
            _ if name.contains(&b'=') => FunctionSet::Lock,
            _ => FunctionSet::Claims,
        }
    }
}

/// Reads one call per line. Other lines, such as a password that no program read, are not executed.
pub const COMMAND_LOOP: &str = r#"while IFS= read -r hz_l; do case $hz_l in hz_*|eval?*) eval "$hz_l";; esac; done"#;

/// Makes the session the leader of its own process group, so that a late check can be killed with
/// all its processes. A shell that already leads a group must not use `setsid`: `setsid` would
/// fork, and the transport's program would end.
pub const OWN_PROCESS_GROUP: &str = r#"hz_x=; { read -r hz_x </proc/$$/stat; } 2>/dev/null
hz_group() { [ "$3" = $$ ]; }
if [ -z "$hz_x" ] || hz_group ${hz_x##*) } || ! command -v setsid >/dev/null 2>&1; then eval "$1"; exit; fi
exec setsid sh -c "$1""#;

pub fn quote_source(bytes: &[u8]) -> String {
    String::from_utf8(hawiz_core::shell::quote(bytes)).expect("sources are UTF-8")
}

/// Quotes text as one line of shell source. Returns `None` if the text has bytes that some shells
/// do not read unchanged.
pub fn quote_ascii(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut out = vec![b'\''];
    for b in bytes {
        match b {
            b'\n' => out.extend_from_slice(b"'\"$hz_nl\"'"),
            b'\'' => out.extend_from_slice(b"'\\''"),
            b'\t' | b' '..=b'~' => out.push(*b),
            _ => return None,
        }
    }
    out.push(b'\'');
    Some(out)
}

/// Quotes text as one word of shell source. Only text that is not plain ASCII costs a fork.
pub fn text_word(bytes: &[u8]) -> Vec<u8> {
    quote_ascii(bytes).unwrap_or_else(|| [b"\"$(hz_put ", &printf_word(bytes)[..], b")\""].concat())
}

/// The command for sshd: it greets, then starts a shell that reads one call per line and receives
/// the results of the greeting as arguments. Every login shell can read it: it is one line in
/// single quotes, without characters that are special in csh or fish. The greeting has its own
/// nonce, because `ps` shows this command. The second shell replaces the first, so that `ps` shows
/// it only for a short time.
pub fn initial_command(nonce: &str, hello: &str) -> String {
    let parts = [FRAME, REGISTER, HELLO].map(minify).concat();
    let source = format!("{parts}hz_n={nonce}\nhz_hello 000001 {hello}\n");
    let is_safe = |byte: u8| byte.is_ascii_alphanumeric() || b" _-=./,:;@+*?[]{}()<>|&#~^".contains(&byte);
    let append_octal = |text: String, byte: u8| {
        if is_safe(byte) { text + &char::from(byte).to_string() } else { text + &format!("\\{byte:03o}") }
    };
    let text = source.bytes().fold(String::new(), append_octal);
    let command_loop = COMMAND_LOOP.replace('"', "\\\"").replace('$', "\\$");
    format!(
        r#"exec sh -c 'eval "$(printf "{text}")"; exec sh -c "{command_loop}" hawiz "$hz_state" "$hz_boot" "$hz_why" "$hz_also"'"#
    )
}

/// Encodes text that the shell evaluates as a whole.
pub fn eval_text(text: &str) -> Vec<u8> {
    [b"eval \"$(printf %b ", &printf_word(text.as_bytes())[..], b")\"\n"].concat()
}

/// Removes comments and indentation from shell source. It is sent with every connection, and bash
/// reads it byte by byte.
pub fn minify(source: &str) -> String {
    let lines = source.lines().map(str::trim_start).filter(|l| !l.is_empty() && !l.starts_with('#'));
    // The comment after the name of a function lists its arguments.
    let code = lines.map(|line| line.find("() { # ").map_or(line, |at| &line[..at + "() {".len()]));
    code.fold(String::new(), |all, line| all + line + "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Over SSH the shell that greets is not the shell that reads the calls.
    #[test]
    fn nothing_that_is_called_after_the_greeting_is_known_to_the_greeting_alone() {
        const TAKEOVER: &str = include_str!("takeover.sh");
        let greets = HELLO.lines().filter_map(|l| l.split_once("() {")).map(|(name, _)| name);
        let later = [FRAME, LOOK, REGISTER, LOCK, STEPS, CLAIMS, SUPERVISOR, TAKEOVER].map(minify).concat();
        let words: Vec<&str> = later.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').collect();
        let missing: Vec<&str> = greets.filter(|name| words.contains(name)).collect();
        assert_eq!(missing, [""; 0], "they belong into a part that both shells get");
    }
}
