# shellcheck shell=sh
# Which ports are in use.

# listeners PORT: prints `all` for a program that listens there on all addresses, `local` on the loopback, and else `one`.
listeners() {
  _host_listeners tn "$1" 2>/dev/null |
    awk '{ print $4 ~ /^(\*|0\.0\.0\.0|\[::\])[%:]/ ? "all" : $4 ~ /^(127\.0\.0\.1|\[::1\])[%:]/ ? "local" : "one" }'
}

# ports_of_unit UNIT: prints the TCP ports of this unit and of its parts. Debian's postgresql.service has no process of its own.
ports_of_unit() {
  # shellcheck disable=SC2046 # Units.
  _host_units ControlGroup "$1" $(_host_unit "$1" ConsistsOf 2>/dev/null) 2>/dev/null | while IFS= read -r group; do
    case $group in /?*) cat "/sys/fs/cgroup$group/cgroup.procs" "/sys/fs/cgroup/systemd$group/cgroup.procs" 2>/dev/null ;; esac
  done | sockets=$(_host_listeners tnp '*' 2>/dev/null) awk '
    BEGIN { count = split(ENVIRON["sockets"], rows, "\n") }
    { for (i = 1; i <= count; i++) if (index(rows[i], "pid=" $1 ",")) { split(rows[i], words, " "); sub(/.*:/, "", words[4]); print words[4] } }' |
    sort -nu
}

# needs_port PORT PATTERN: no listener of these kinds may be there.
needs_port() {
  if listeners "$1" | grep -qE "$2"; then echo "has a program that listens on port $1 already"; fi
}

# own_address ADDRESS: prints the address from which this node reaches that one.
own_address() { ip -o route get "$1" 2>/dev/null | sed -n '/^local /d; s/.* src \([^ ]*\).*/\1/p'; }
