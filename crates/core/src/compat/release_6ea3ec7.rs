//! The lines that the shell text of the catalogue has gained between 6ea3ec7 and c092caba. The digests of commands leave them
//! out, so that the answers files of 6ea3ec7 stayed valid. Later lines are not listed.

use crate::catalog::DISK;
use crate::shell::{ShellCommand, Value};

/// Lines that only report an error better or sooner.
const ONLY_MESSAGE: [&str; 6] = [
    "# A unit in a restart loop is not waited for.",
    r#"if [ "${_ran-}$1$_is" = yesactive1 ] && systemctl show -p NRestarts "$(service_unit "$2")" | grep -qE '=([3-9]|..+)$'"#,
    r#"then service_told "$2" "$2 ends again and again, and systemd restarts it"; _is=5; fi"#,
    "# The lines of an earlier start would hide the cause.",
    r#"if _x=$(systemctl show -p InvocationID "$_u" 2>/dev/null | grep -x 'InvocationID=..*'); then"#,
    r#"_m=$(journalctl -q --no-pager -o cat -n 3 "_SYSTEMD_INVOCATION_ID=${_x#*=}" 2>/dev/null) || :; fi"#,
];

/// Lines that write the same to the disk in a safer way, and the text that they have replaced.
const REPLACED: [(&str, &str); 2] = [
    ("  _disk_flush /etc/hawiz", "  sync"),
    (
        r#"    printf '%s\n' "$_new" | _disk_write_from "$_p" env _p="$_p" awk '/^\// { f = $0 == ENVIRON["_p"]; next } f { print substr($0, 2) }'"#,
        r#"    printf '%s\n' "$_new" | _p=$_p awk '/^\// { f = $0 == ENVIRON["_p"]; next } f { print substr($0, 2) }' |
      dd of="$_p.hawiz" conv=fsync 2>/dev/null
    mv -f "$_p.hawiz" "$_p""#,
    ),
];

/// Whether the digests cover this function.
pub(super) fn is_covered(function: &str) -> bool {
    !function.starts_with(DISK)
}

pub(super) fn remove_flushes(command: &mut ShellCommand) {
    if !command.functions.iter().all(|name| is_covered(name)) {
        command.functions.retain(|name| is_covered(name));
        command.text = covered_text(&command.text);
    }
}

/// Flushes are left out too.
pub(super) fn covered_text(text: &Value) -> Value {
    let counts = |line: &&[u8]| {
        let line = line.trim_ascii();
        !ONLY_MESSAGE.iter().any(|known| line == known.as_bytes()) && !line.starts_with(b"_disk_flush ")
    };
    let lines = text.0.split(|byte| *byte == b'\n');
    let as_released = lines
        .map(|line| REPLACED.iter().find(|(now, _)| line == now.as_bytes()).map_or(line, |(_, was)| was.as_bytes()));
    Value(Vec::from_iter(as_released.filter(counts)).join(&b'\n'))
}
