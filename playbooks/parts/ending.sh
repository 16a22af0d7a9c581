# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Finds the processes of a part that have no mark: somebody has started them by hand, or `su -` or the server has cleared it.
# A process is the part's if the check reads its pid file, or if the stop command has ended its last port or its pid file.
# So are its descendants. They are noted in a file, because they may outlive all that.

# _part_adopt PART CHECK: notes the processes that the check finds now.
_part_adopt() { _part_note "$1" "$(_part_pids_of_check "$2")" "$(_node_process_table)"; }

# _part_track PART CHECK: before a stop command. At the end of the script, notes the processes that it has left ending.
_part_track() {
  part_name=$1 part_check=$2
  part_handles=$(_part_listeners; _part_pid_files)
  part_known=$(_part_pids_of_check "$2"; _part_noted "$1")
  part_table=$(_node_process_table)
  trap '_part_note_ending' EXIT
}

# Prints `PID port` for each process that listens, also on a Unix socket.
_part_listeners() { ss -Hltuxnp 2>/dev/null | grep -o 'pid=[0-9]*' | sed 's/pid=\(.*\)/\1 port/'; }

# Prints `PID FILE` for each pid file in the usual places.
_part_pid_files() {
  local file
  timeout 2 find "$HOME" /run /opt /srv /usr/local /var/lib /home /tmp -xdev -maxdepth 3 -type f -name '*pid*' -size 1 2>/dev/null |
    while IFS= read -r file; do printf '%s %s\n' "$(_part_pid_in "$file")" "$file"; done
}

# _part_pid_in FILE
_part_pid_in() { sed -n '1 s/^ *\([0-9][0-9]*\) *$/\1/p' "$1" 2>/dev/null || :; }

# _part_trace CHECK: prints the commands that it runs, and those of the shell scripts that it calls.
_part_trace() {
  local script arguments shell
  { (PS4='+ '; set -x; "$1") >/dev/null </dev/null || :; } 2>&1 | sed -n -E 's/^[+]+ ((ba)?sh )?//p' |
    while read -r script arguments; do
      printf '%s\n' "$script $arguments"
      case $script in /*) [ -f "$script" ] || continue ;; *) continue ;; esac
      shell=$(head -c 40 "$script" | sed -n -E '1 s,^#!.*[/ ]((ba)?sh)( .*)?$,\1,p')
      # shellcheck disable=SC2086 # The trace has lost the quotes.
      [ -z "$shell" ] || { set -f; "$shell" -x "$script" $arguments >/dev/null </dev/null || :; } 2>&1
    done
}

# _part_pids_of_check CHECK: prints the processes in the pid files that it names.
_part_pids_of_check() {
  local file pid started written
  _part_trace "$1" | tr -s " ='\"" '\n' | grep '^/' | sort -u | while IFS= read -r file; do
    [ -n "$(find "$file" -prune -type f -size 1 2>/dev/null)" ] || continue
    pid=$(_part_pid_in "$file")
    started=$(awk '/^btime / { boot = $2 } FILENAME != "/proc/stat" { sub(/.*\) /, ""); print boot + int($20 / 100) }' \
      /proc/stat "/proc/${pid:-0}/stat" 2>/dev/null) || continue
    # A file with another number, such as a port, was not written just after the start of that process.
    written=$(($(stat -c %Y "$file") - started))
    [ "$pid" = 1 ] || [ "$written" -lt -2 ] || [ "$written" -gt 300 ] || echo "$pid"
  done
}

# Waits until the check says that the part is stopped, and notes its remaining processes.
_part_note_ending() {
  local tries=0 listeners pids pid handle
  while [ "$(_part_check "$part_check" 2>/dev/null)" != stopped ] && [ $((tries += 1)) -lt 200 ]; do sleep 0.05; done
  listeners=$(_part_listeners)
  pids=$(printf '%s\n' "$part_handles" | while read -r pid handle; do
    case $pid:$handle in
      1:* | [!0-9]*) ;;
      *:port) printf '%s\n' "$listeners" | grep -qx "$pid port" || echo "$pid" ;;
      *) [ "$(_part_pid_in "$handle")" = "$pid" ] && [ -d "/proc/$pid" ] || echo "$pid" ;;
    esac
  done)
  _part_note "$part_name" "$pids $part_known" "$part_table"
}

# _part_notes PART: prints the path of the notes. Each line is `PID START-TIME`.
_part_notes() { echo "$HOME/.local/state/hawiz-$name.$node.$1.processes"; }

# _part_note PART PIDS TABLE: notes these processes and their descendants in that table, unless this script is one of them.
_part_note() {
  local found
  found=$(printf '%s\n' "$3" | pids=$2 awk -v "own=$$" '
    BEGIN { for (n = split(ENVIRON["pids"], list); n > 0; n--) roots[list[n]] }
    { parent[$1] = $2; start[$1] = $3 }
    END {
      for (up = own; up in parent; up = parent[up]) delete roots[up]
      for (pid in start) {
        for (up = pid; (up in parent) && !(up in roots); ) up = parent[up]
        if (up in parent) print pid, start[pid]
      }
    }')
  [ -n "$found" ] || return 0
  mkdir -p "$HOME/.local/state"
  printf '%s\n' "$found" >>"$(_part_notes "$1")"
}

# _part_noted PART: prints the noted processes that are left.
_part_noted() {
  local file
  file=$(_part_notes "$1") || exit 126
  [ -e "$file" ] || return 0
  _node_process_table | file=$file awk 'BEGIN { while ((getline line <ENVIRON["file"]) > 0) noted[line] } ($1 " " $3) in noted { print $1 }'
}
