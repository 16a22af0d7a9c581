//! Becoming root: how the session's first shell is replaced by root's, and what a refusal means.
//!
//! Invariant: a password is written only after the program has asked for it, and at most once.
//! Otherwise the next shell would read it as a command. `sudo` asks with a random prompt; for `su`
//! its own prompt is recognised.
//!
//! The whole session becomes root where the site file says `become`, so that a password is needed
//! once a session and not once a command.

use crate::transport::ConnectError;

/// The programs that `become` in the site file can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Become {
    Sudo,
    Doas,
    Su,
}

/// The remedy that does not change the node.
pub const PASSWORD_HINT: &str =
    "run hawiz on a terminal, or with `$HAWIZ_SECRET_BECOME_PASSWORD`, to give the password";

/// A password that waits for its prompt.
pub struct PendingPassword {
    prompt: Prompt,
    password: Option<Vec<u8>>,
}

/// The prompt on standard error.
enum Prompt {
    /// A random text that only hawiz knows.
    Ours(Vec<u8>),
    /// The program's own prompt, at the end of the output after this mark. The mark is written
    /// right before the program starts. A banner may also mention passwords, but the output does
    /// not end with it.
    Behind(Vec<u8>),
}

impl Prompt {
    /// Counts how often the password was asked for.
    fn count(&self, output: &[u8]) -> usize {
        match self {
            Prompt::Ours(prompt) => {
                let (mut count, mut search_from) = (0, 0);
                while let Some(at) = super::protocol::find_bytes(output, prompt, search_from) {
                    count += 1;
                    search_from = at + prompt.len();
                }
                count
            }
            Prompt::Behind(mark) => {
                let Some(at) = super::protocol::find_bytes(output, mark, 0) else { return 0 };
                let last = output[at + mark.len()..].rsplit(|b| *b == b'\n').next().unwrap_or_default();
                let last = String::from_utf8_lossy(last);
                usize::from(last.contains("assword") && last.trim_end().ends_with(':'))
            }
        }
    }
}

pub enum PasswordPrompt {
    /// The prompt has appeared: write this.
    Now(Vec<u8>),
    /// The prompt has appeared again after the password: it was wrong.
    Wrong,
    NotYet,
}

impl PendingPassword {
    /// Evaluates the standard error output so far.
    pub fn look(&mut self, output: &[u8]) -> PasswordPrompt {
        match (self.prompt.count(output), self.password.take()) {
            (0, password) => {
                self.password = password;
                PasswordPrompt::NotYet
            }
            (_, Some(mut password)) => {
                password.push(b'\n');
                PasswordPrompt::Now(password)
            }
            (1, None) => PasswordPrompt::NotYet,
            (_, None) => PasswordPrompt::Wrong,
        }
    }
}

impl Become {
    pub fn from_word(word: Option<&str>) -> Option<Become> {
        match word {
            Some("sudo") => Some(Become::Sudo),
            Some("doas") => Some(Become::Doas),
            Some("su") => Some(Become::Su),
            _ => None,
        }
    }
    pub fn as_str(self) -> &'static str {
        match self {
            Become::Sudo => "sudo",
            Become::Doas => "doas",
            Become::Su => "su",
        }
    }
    /// Returns whether an attempt without a password is pointless.
    pub fn always_asks_password(self) -> bool {
        self == Become::Su
    }
    /// Returns the command that replaces a shell which is not root's, and the pending password. It
    /// uses `$hz_group` and `$hz_session`.
    pub fn command_line(self, nonce: &str, password: Option<&str>) -> (String, Option<PendingPassword>) {
        let pending =
            |prompt: Prompt| password.map(|p| PendingPassword { prompt, password: Some(p.as_bytes().to_vec()) });
        let tail = r#"sh -c "$hz_group" hawiz "$hz_session""#;
        let (command, pending) = match (self, password) {
            (Become::Sudo, None) => (format!("sudo -n {tail}"), None),
            (Become::Sudo, Some(_)) => {
                (format!("sudo -S -p '@{nonce}?' {tail}"), pending(Prompt::Ours(format!("@{nonce}?").into_bytes())))
            }
            (Become::Doas, _) => (format!("doas -n {tail}"), None),
            (Become::Su, _) => {
                let su = r#"su -s /bin/sh -c "$hz_group" root hawiz "$hz_session""#;
                (su.to_string(), pending(Prompt::Behind(format!("@{nonce}\n").into_bytes())))
            }
        };
        let mark = if self == Become::Su { format!("echo '@{nonce}' >&2; ") } else { String::new() };
        // Only the English messages of these programs are recognised.
        (format!("if [ \"$(id -u)\" != 0 ]; then LC_ALL=C; export LC_ALL; {mark}exec {command}; fi; "), pending)
    }

    /// Returns whether the output comes from this program, and not from something else that failed.
    pub fn is_own_message(self, output: &str) -> bool {
        let phrases: &[&str] = match self {
            Become::Sudo => &["sudo:", "sudo-rs:", "sudoers", "is not allowed to", "incorrect password", "try again"],
            Become::Doas => &["doas:", "doas.conf"],
            Become::Su => &["su:", "Authentication failure", "incorrect password"],
        };
        phrases.iter().any(|phrase| output.contains(phrase))
    }
    /// Returns whether the output means that a password is missing.
    pub fn wants_password(self, output: &str) -> bool {
        match self {
            Become::Sudo => {
                let of_sudo_rs = "authentication is required";
                ["a password is required", "no password was provided", of_sudo_rs].iter().any(|it| output.contains(it))
            }
            Become::Doas | Become::Su => false,
        }
    }
    pub fn was_password_wrong(self, output: &str) -> bool {
        output.contains("incorrect password")
            || output.contains("Authentication failure")
            || output.contains("try again")
            || output.contains("incorrect authentication attempt")
    }

    /// Returns the line with the refusal. Warnings, such as about the host's name, come before it.
    pub fn refusing_line(self, output: &str) -> Option<&str> {
        let lines = || output.lines().filter(|line| self.is_own_message(line));
        lines().find(|line| self.was_password_wrong(line)).or_else(|| lines().next_back())
    }

    /// Explains why the session could not become root.
    pub fn refusal(self, output: &str, login: &str) -> ConnectError {
        let program = self.as_str();
        let rule = match self {
            Become::Sudo => format!("{login} ALL=(root) NOPASSWD: /bin/sh, /usr/bin/sh"),
            Become::Doas => format!("permit nopass {login} as root cmd sh"),
            Become::Su => String::new(),
        };
        let remedy = match self {
            Become::Sudo => format!("as root: `visudo -f /etc/sudoers.d/hawiz`, and write `{rule}` there"),
            Become::Doas => format!("as root: write `{rule}` into /etc/doas.conf"),
            Become::Su => "its root may have no password; use `become = \"sudo\"`".into(),
        };
        if output.contains("not found") {
            return ConnectError::new(format!("{program} is not installed there ({output})"));
        }
        if output.contains("must have a tty") || output.contains("requiretty") {
            return ConnectError::new(format!("{program} needs a terminal there ({output})"))
                .hint(format!("as root: `visudo -f /etc/sudoers.d/hawiz`, and write `Defaults:{login} !requiretty`"));
        }
        if self.wants_password(output) {
            return ConnectError::new(format!("{program} needs a password of `{login}`"))
                .hint(format!("{remedy}; or {PASSWORD_HINT}"));
        }
        if self.was_password_wrong(output) {
            return ConnectError::new(format!("{program} refused the password of `{login}`")).hint(PASSWORD_HINT);
        }
        ConnectError::new(format!("{program} does not let `{login}` run sh as root ({output})")).hint(remedy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_written_once_and_only_when_it_is_asked_for() {
        let (line, waiting) = Become::Sudo.command_line("abc", Some("s3cret"));
        assert!(line.contains("sudo -S -p '@abc?' sh -c") && !line.contains("s3cret"), "{line}");
        let mut waiting = waiting.expect("sudo asks");
        assert!(matches!(waiting.look(b"welcome\n"), PasswordPrompt::NotYet));
        assert!(matches!(waiting.look(b"welcome\n@abc?"), PasswordPrompt::Now(p) if p == b"s3cret\n"));
        assert!(matches!(waiting.look(b"welcome\n@abc?"), PasswordPrompt::NotYet));
        assert!(matches!(waiting.look(b"welcome\n@abc?Sorry, try again.\n@abc?"), PasswordPrompt::Wrong));
    }

    #[test]
    fn su_is_given_a_password_only_when_it_was_started_and_asks() {
        let (line, waiting) = Become::Su.command_line("abc", Some("s3cret"));
        assert!(line.contains("echo '@abc' >&2; exec su ") && !line.contains("s3cret"), "{line}");
        let mut waiting = waiting.expect("su asks");
        for early in ["Your password will expire in 7 days\n", "Password: ", "Password: \n@abc\n"] {
            assert!(matches!(waiting.look(early.as_bytes()), PasswordPrompt::NotYet), "{early:?}");
        }
        let banner = b"Password: \n@abc\nYour password: old\n";
        assert!(matches!(waiting.look(banner), PasswordPrompt::NotYet));
        let asked = [&banner[..], b"Password: "].concat();
        assert!(matches!(waiting.look(&asked), PasswordPrompt::Now(p) if p == b"s3cret\n"));
        assert!(matches!(waiting.look(&asked), PasswordPrompt::NotYet));
    }

    #[test]
    fn a_warning_hides_no_refusal_and_sudo_rs_is_understood() {
        let said =
            "sudo: unable to resolve host a: Name or service not known\nsudo: sorry, you must have a tty to run sudo\n";
        assert_eq!(Become::Sudo.refusing_line(said), said.lines().nth(1));
        for said in ["sudo: interactive authentication is required", "sudo-rs: interactive authentication is required"]
        {
            assert!(Become::Sudo.is_own_message(said) && Become::Sudo.wants_password(said), "{said}");
        }
        let mut waiting = Become::Sudo.command_line("abc", Some("s3cret")).1.expect("sudo asks");
        assert!(matches!(waiting.look(b"[sudo: @abc?] Password: "), PasswordPrompt::Now(_)));
    }

    #[test]
    fn each_refusal_says_what_to_write_where() {
        let said = |how: Become, said: &str| how.refusal(said, "ops").to_string();
        assert_eq!(
            said(Become::Sudo, "sudo: a password is required"),
            "sudo needs a password of `ops`; as root: `visudo -f /etc/sudoers.d/hawiz`, and write `ops ALL=(root) NOPASSWD: \
             /bin/sh, /usr/bin/sh` there; or run hawiz on a terminal, or with `$HAWIZ_SECRET_BECOME_PASSWORD`, to give the \
             password"
        );
        assert_eq!(
            said(Become::Sudo, "ops is not in the sudoers file."),
            "sudo does not let `ops` run sh as root (ops is not in the sudoers file.); as root: `visudo -f \
             /etc/sudoers.d/hawiz`, and write `ops ALL=(root) NOPASSWD: /bin/sh, /usr/bin/sh` there"
        );
        assert_eq!(
            said(Become::Doas, "doas: Operation not permitted"),
            "doas does not let `ops` run sh as root (doas: Operation not permitted); as root: write `permit nopass ops as root \
             cmd sh` into /etc/doas.conf"
        );
        assert_eq!(
            said(Become::Sudo, "sh: 1: exec: sudo: not found"),
            "sudo is not installed there (sh: 1: exec: sudo: not found)"
        );
    }
}
