# shellcheck shell=sh
# Lists are split on purpose, and functions reuse variable names. Every supported shell has `test -ef`.
# shellcheck disable=SC1007,SC2030,SC2031,SC2086,SC3013

_pgbouncer_settings() {
  # CONFIG: its settings and those of the files that it includes, in the order in which
  # PgBouncer reads them, with tabs: SECTION NAME LINE FILE VALUE. The last one counts
  _c=$1 awk 'function fail(why) { print why | "cat >&2"; exit 126 }
    function load(file,   line, got, at, name) {
      if (file in busy) fail(file " includes itself")
      busy[file]
      while ((got = (getline line <file)) > 0) {
        at++; gsub(/^[ \t]+|[ \t\r]+$/, "", line)
        if (sub(/^%include[ \t]+/, "", line)) load(line ~ /^\// ? line : place(line))
        else if (line ~ /^\[/) { section = substr(line, 2); sub(/\].*/, "", section) }
        else if (line !~ /^[#;]/ && match(line, /[ \t]*=[ \t]*/)) {
          name = substr(line, 1, RSTART - 1); line = substr(line, RSTART + RLENGTH)
          gsub(/["\047]/, "", name); gsub(/\t/, " ", line)
          print section "\t" name "\t" at "\t" file "\t" line } }
      if (got < 0) fail(file " is not there, or this login may not read it")
      close(file); delete busy[file] }
    # PgBouncer looks in its working folder: usually that of CONFIG, or / for a service.
    function place(name,   near, line) {
      near = ENVIRON["_c"]; sub(/[^\/]*$/, "", near); near = near name
      if (near in busy) return near
      if ((getline line <near) < 0) return "/" name
      close(near); return near }
    BEGIN { load(ENVIRON["_c"]) }'
}
_pgbouncer_listeners() {
  # prints the PgBouncer processes that this login sees: UID|SOCKET|CONFIG|TCP ADDRESSES
  { ss -Hxlp; ss -Hltnp; } 2>/dev/null | awk 'match($0, /"pgbouncer",pid=[0-9]+/) {
      p = substr($0, RSTART + 16, RLENGTH - 16); all[p]
      if ($1 != "u_str") tcp[p] = tcp[p] " " $4; else if ($5 ~ /\.s\.PGSQL\./) at[p] = $5 }
    END { for (p in all) print p, (p in at ? at[p] : "-"), tcp[p] }' | sort -n | while read -r _pid _its _tcp; do
    _read=$(tr '\0' '\n' <"/proc/$_pid/cmdline" | sed 1d | while IFS= read -r _word; do
      case $_word in /*) ;; *) _word=$(readlink "/proc/$_pid/cwd")/$_word ;; esac
      [ ! -f "$_word" ] || printf '%s\n' "$_word"
    done | tail -n 1)
    printf '%s|%s|%s|%s\n' "$(awk '$1 == "Uid:" { print $3 }' "/proc/$_pid/status")" "$_its" "$_read" "$_tcp"
  done
}
_pgbouncer_processes() {
  # CONFIG: its process and all that share a port with it (so_reuseport): UID|SOCKET|CONFIG
  _all=$(_pgbouncer_settings "$1") || return 126
  _at=$(printf '%s\n' "$_all" | awk -F '\t' 'BEGIN { d = "/tmp"; p = 6432 } $1 != "pgbouncer" { next }
    $2 == "unix_socket_dir" { d = $5 } $2 == "listen_port" { p = $5 } $2 == "so_reuseport" { r = $5 }
    END { print r + 0, d "/.s.PGSQL." p }')
  _shares=${_at%% *} _at=${_at#* } _uid= _mine=
  [ ! -S "$_at" ] || _uid=$(stat -c %u "$_at")
  # The search takes time, and clients wait. A socket of root is that of a socket unit.
  if [ "${_uid:-0}" = 0 ] || [ "$_shares" != 0 ] || [ -n "$(ss -Hltn 2>/dev/null | awk 'seen[$4]++')" ]; then
    _all=$(_pgbouncer_listeners)
    _mine=$(printf '%s\n' "$_all" | while IFS='|' read -r _u _its _read _tcp; do
      if [ "$_its" -ef "$_at" ]; then printf '%s\n' "$_u|$_its|$1|$_tcp"
      elif [ "$_read" -ef "$1" ]; then printf '%s\n' "$_u|$_its|$_read|$_tcp"; fi
    done)
  fi
  if [ -n "$_mine" ]; then printf '%s\n' "$_mine" '' "$_all" | _pgbouncer_with_sharers; return; fi
  [ -n "$_uid" ] ||
    { echo "no PgBouncer is found that runs with $1: there is no socket $_at, and \`ss -xlp\` shows no other" >&2
      return 126; }
  [ "$_shares" = 0 ] || echo "$1 has so_reuseport, but \`ss -p\` does not show PgBouncer here;" \
    'other processes on its port stay as they are' >&2
  printf '%s\n' "$_uid|$_at|$1"
}
_pgbouncer_with_sharers() {
  # reads some lines of _pgbouncer_listeners, an empty line, and all of them. Prints the
  # first ones, and those that have one of their TCP addresses
  awk -F '|' '!NF { rest = 1; next }
    { n = split($4, a, " "); take = !rest
      for (i = 1; i <= n; i++) if (!rest) ours[a[i]]; else if (a[i] in ours) take = 1 }
    take && ($2 == "-" || $3 == "") {
      print "a PgBouncer process on " a[1] (rest ? " (so_reuseport)" : "") " cannot be reached: it needs a socket" \
        " (unix_socket_dir) and a configuration file that this login can read" | "cat >&2"; exit 126 }
    take && !seen[$2]++ { print $1 "|" $2 "|" $3 }'
}
_pgbouncer_each() {
  # CONFIG FUNCTION WORD...: calls it for each process, with $_uid, $_at (the socket) and
  # $_config. Ends at the first that fails
  _all=$(_pgbouncer_processes "$1") || return 126
  shift
  printf '%s\n' "$_all" | while IFS='|' read -r _uid _at _config; do
    # No `||` here: it would turn off `set -e` in the function.
    "$@" </dev/null
    _r=$?
    [ "$_r" = 0 ] || exit "$_r"
  done
}
pgbouncer_console() {
  # -c COMMAND...: what the admin console answers; 124: nothing within 5 seconds. The
  # user that PgBouncer runs as needs no password at its socket
  set -- env -u PGOPTIONS -u PGSERVICE -u PGHOSTADDR -u PGTARGETSESSIONATTRS -u PGCHANNELBINDING -u PGREQUIREAUTH \
    -u PGREQUIREPEER -u PGGSSENCMODE -u PGGEQO \
    timeout 5 psql -XAqw -h "${_at%/*}" -p "${_at##*.}" -U pgbouncer -d pgbouncer "$@"
  if [ "$(id -u)" = "$_uid" ]; then "$@"; else runuser -u "$(id -nu "$_uid")" -- "$@"; fi
}
pgbouncer_column() {
  # DATABASE COLUMN: prints this value of SHOW DATABASES. That does not list `*`. RECONNECT of
  # an unused name derives an entry from `*`, which is listed for up to a third of a second
  for _try in 1 2 3; do
    case $1 in
    '*') _n=hawiz_fallback; _o=$(pgbouncer_console -c "RECONNECT $_n" -c 'SHOW DATABASES') || return 126 ;;
    *) _n=$1; _o=$(pgbouncer_console -c 'SHOW DATABASES') || return 126 ;;
    esac
    printf '%s\n' "$_o" | awk -F '|' -v d="$_n" -v c="$2" '
      NR == 1 { for (i = 1; i <= NF; i++) if ($i == c) at = i }
      NR > 1 && at && $1 == d { print $at; found = 1 }
      END { exit !found }' && return
    [ "$1" = '*' ] || break
  done
  echo "PgBouncer has no database $1" >&2
  return 126
}
_pgbouncer_paused_whole() {
  # prints 1 after a PAUSE without a name, else 0. SHOW STATE came only with 1.19. The
  # console itself is never paused, and the reason of the refusal tells the state
  _o=$(pgbouncer_console -c 'PAUSE pgbouncer' 2>&1) || :
  case $_o in
  *'already suspended/paused'*) echo 1 ;;
  *'cannot pause admin db'*) echo 0 ;;
  *) printf '%s\n' "$_o" >&2; return 126 ;;
  esac
}
_pgbouncer_state() {
  # DATABASE: prints `paused` or `running`. For `*` the pause is that of the whole process
  case $1 in
  '*') _is=$(_pgbouncer_paused_whole) || return 126 ;;
  *) _is=$(pgbouncer_column "$1" paused) || return 126 ;;
  esac
  case $_is in 0) echo running ;; *) echo paused ;; esac
}
pgbouncer_pool_is() {
  # STATE CONFIG DATABASE: is it paused, or running, in all processes?
  _are=$(_pgbouncer_each "$2" _pgbouncer_state "$3") || exit 126
  # A pause of the whole process holds these clients too, and no other pause is accepted then.
  case $1-$_are in
  paused-*running*) _whole=$(_pgbouncer_each "$2" _pgbouncer_state '*') || exit 126
    case $_whole in *running*) ;; *) _are=paused ;; esac ;;
  esac
  _are=$(printf '%s\n' "$_are" | sort -u)
  case $_are in paused | running) ;; *) _are='paused in some processes only' ;; esac
  echo "$3 is $_are"
  [ "$_are" = "$1" ]
}
pgbouncer_pause_pool() {
  # DATABASE: lets new queries wait. The pause also holds if some connections
  # to the server are still in use when the time is over
  case $1 in '*') _order=PAUSE ;; *) _order="PAUSE \"$1\"" ;; esac
  _r=0; _o=$(pgbouncer_console -c "$_order" 2>&1) || _r=$?
  case $_r-$_o in
  0-* | *'already suspended/paused'*) ;;
  124-*) echo "note: clients of $1 still use the server after 5 seconds;" \
    'they lose their connection when it stops or is replaced' >&2 ;;
  *) printf '%s\n' "$_o" >&2; return "$_r" ;;
  esac
}
pgbouncer_resume_pool() {
  # DATABASE: ends a pause, if there is one
  _is=$(_pgbouncer_state "$1") || return 126
  case $_is-$1 in
  running-*) ;;
  'paused-*') pgbouncer_console -c RESUME ;;
  *) pgbouncer_console -c "RESUME \"$1\"" ;;
  esac
}
_pgbouncer_host_awk() {
  # prints the awk function host(TEXT). It reads a connection string pair by pair, as PgBouncer does,
  # so a quoted value is one word and the last host counts. It sets `from` and `size` of that value
  printf '%s\n' 'function host(text,   done, pair) { from = size = 0
    while (match(text, /^[ \t]*[^ \t=]+[ \t]*=[ \t]*/)) {
      pair = substr(text, 1, RLENGTH); done += RLENGTH; text = substr(text, RLENGTH + 1)
      if (!match(text, /^(\047[^\047]*\047)+/) && !match(text, /^[^\047 \t\r][^ \t\r]*/)) break
      if (pair ~ /^[ \t]*host[ \t]*=/) { from = done + 1; size = RLENGTH }
      done += RLENGTH; text = substr(text, RLENGTH + 1) }
    return size }'
}
_pgbouncer_entries() {
  # CONFIG: the entries of [databases] that are in force, with tabs: NAME LINE FILE HOST
  _all=$(_pgbouncer_settings "$1") || return 126
  printf '%s\n' "$_all" | awk -F '\t' "$(_pgbouncer_host_awk)"'
    $1 == "databases" { h = host($5) ? substr($5, from, size) : ""
      gsub(/\047/, "", h)
      if (!($2 in entry)) order[++n] = $2
      entry[$2] = $2 "\t" $3 "\t" $4 "\t" h }
    END { for (i = 1; i <= n; i++) print entry[order[i]] }'
}
_pgbouncer_not_derived() {
  # DATABASE: a guard. PgBouncer lists a database that comes from `*` only while it is in use, so
  # its pause could be neither seen nor ended
  _all=$(_pgbouncer_entries "$_config") || return 126
  printf '%s\n' "$_all" | awk -F '\t' -v d="$1" '$1 == d { own = 1 } $1 == "*" { star = 1 }
    END { exit star && !own }' && return
  echo "$_config serves $1 only by the entry \`*\`: give it an entry of its own, or use \`database = \"*\"\`"
  return 1
}
pgbouncer_entry() {
  # CONFIG DATABASE: sets $_file, $_line and $_written (the host) of the entry that is in
  # force. 1: there is no such entry with a host
  _all=$(_pgbouncer_entries "$1") || return 126
  _all=$(printf '%s\n' "$_all" | awk -F '\t' -v d="$2" '$1 == d && $4 != "" { print $2, $4, $3 }')
  [ -n "$_all" ] || { echo "$1 needs a line \`$2 = host=...\` in [databases]" >&2; return 1; }
  _line=${_all%% *} _all=${_all#* }
  _written=${_all%% *} _file=${_all#* }
}
_pgbouncer_with_host() {
  # FILE LINE HOST: prints the file with this host in that line. If the new line would not read
  # back with this host, it stays as it is and this fails
  awk -v n="$2" -v h="$3" "$(_pgbouncer_host_awk)"'
    NR == n { name = substr($0, 1, index($0, "=")); value = substr($0, length(name) + 1)
      if (host(value)) value = substr(value, 1, from - 1) h substr(value, from + size)
      if (host(value) && substr(value, from, size) == h) $0 = name value; else wrong = name }
    END { if (wrong != "") { print "line " n " (" wrong " ...): its host is not understood; set it by hand" | "cat >&2"
      exit 1 } }
    { print }' "$1"
}
_pgbouncer_hosts() {
  # DATABASE...: prints a line for each: DATABASE USED WRITTEN SOCKET
  for _db; do
    pgbouncer_entry "$_config" "$_db" && _used=$(pgbouncer_column "$_db" host) || return 126
    printf '%s\n' "$_db ${_used:-$_written} $_written $_at"
  done
}
pgbouncer_host_is() {
  # CONFIG HOST DATABASE...: do the files and all running processes have this host? Prints
  # the lines of _pgbouncer_hosts
  _config=$1 _host=$2
  shift 2
  _are=$(_pgbouncer_each "$_config" _pgbouncer_hosts "$@") || return 126
  printf '%s\n' "$_are"
  printf '%s\n' "$_are" | awk -v h="$_host" '$2 != h || $3 != h { no = 1 }
    !seen[$1, $2]++ { printf "%s%s uses %s", (NR > 1 ? ", " : ""), $1, $2 } END { print ""; exit no + 0 }' >&2
}
pgbouncer_host_fits() {
  # DATABASE...: a guard. Can the entries be changed, and does PgBouncer read them?
  _main=$(pgbouncer_console -c 'SHOW CONFIG' 2>&1) || { printf '%s\n' "$_main"; return 4; }
  _main=$(printf '%s\n' "$_main" | awk -F '|' '$1 == "conffile" && $2 ~ /^\// { print $2 }')
  for _db; do
    _used=$(pgbouncer_column "$_db" host 2>&1) || { printf '%s\n' "$_used"; return 4; }
    pgbouncer_entry "$_config" "$_db" 2>&1 || return 1
    _ours=$_file
    if [ -r "$_main" ]; then
      pgbouncer_entry "$_main" "$_db" 2>&1 || return 1
      [ "$_file" -ef "$_ours" ] ||
        { echo "PgBouncer takes $_db from $_file, not from $_ours: name $_main as \`config\`"; return 1; }
    elif [ "$_used" != "$_written" ]; then
      echo "PgBouncer sends $_db to $_used, but $_ours has $_written: reload it, or name the file that it reads"
      return 4
    fi
    file_fits "$_ours" || return
  done
  [ -r "$_main" ] || _main=$_config
  _pgbouncer_accepts "$_main"
}
pgbouncer_set_host() {
  # HOST DATABASE...: gives the entries this host. A HOST of several words is what
  # pgbouncer_host_is has printed, and each entry gets back the host that it used
  _wanted=$1 _moved= _left=
  shift
  for _db; do
    _host=$(printf '%s\n' "$_wanted" | _s=$_at awk -v d="$_db" 'NF == 1 { h = $1 }
      NF > 1 && $1 == d && (h == "" || $4 == ENVIRON["_s"]) { h = $2 } END { print h }')
    [ -n "$_host" ] || { echo "the former host of $_db is not known" >&2; return 1; }
    pgbouncer_entry "$_config" "$_db"
    _used=$(pgbouncer_column "$_db" host)
    [ "$_written" = "$_host" ] || (file_edit "$_file" _pgbouncer_with_host "$_line" "$_host")
    [ "$_used" = "$_host" ] || _moved="$_moved $_db" _left="$_left $_used "
    [ "$_used" != "$_host" ] || [ -z "$(_pgbouncer_left_behind "$_host" "$_db")" ] || _moved="$_moved $_db"
  done
  pgbouncer_console -c RELOAD
  # RELOAD may report success for a file that it has rejected.
  for _db in ${_moved:+"$@"}; do
    pgbouncer_entry "$_config" "$_db"
    [ "$(pgbouncer_column "$_db" host)" != "$_written" ] || continue
    _pgbouncer_accepts "$_config" >&2 || [ $? != 1 ] || return 1
  done
  _entries=$(_pgbouncer_entries "$_config")
  (set -f; _pgbouncer_close_pools "$_entries" $_moved)
  printf '%s\n' "$_entries" | _c=$_config awk -F '\t' -v left="$_left" -v own=" $* " '
    $4 != "" && index(left, " " $4 " ") && !index(own, " " $1 " ") { others = others (n++ ? ", " : "") $1 " (" $4 ")" }
    END { if (n) print "note: other entries of " ENVIRON["_c"] " still lead to the former host: " others \
      ". Add those that must follow to the databases of this step" }' >&2
}
_pgbouncer_close_pools() {
  # ENTRIES DATABASE...: closes all connections of those that are not paused, because those to
  # a dead server would fill the pool. Also those of a paused one if a client still uses the former
  # host; it stays paused. `*` is each database that has no entry of its own
  [ $# -gt 1 ] || return 0
  _named=$(printf '%s\n' "$1" | cut -f 1)
  shift
  _o=$(pgbouncer_console -c 'SHOW SERVERS' -c 'SHOW DATABASES')
  _open=$(printf '%s\n' "$_o" | _e=$_named awk -F '|' -v own=" $* " '
    /^(name\|host|type\|user)\|/ { servers = $1 == "type"; for (i = 1; i <= NF; i++) at[$i] = i; all = NF; next }
    servers { if ($4 == "active" && ("close_needed" in at) && $at["close_needed"] == 1) used[$3]; next }
    NF != all || $at["paused"] != 0 && !($1 in used) || $1 == "pgbouncer" { next }
    index(own, " " $1 " ") || index(own, " * ") && !index("\n" ENVIRON["_e"] "\n", "\n" $1 "\n") {
      name = $1; gsub(/"/, "\"\"", name); print $at["paused"], name }')
  [ -n "$_open" ] || return 0
  _whole=$(_pgbouncer_paused_whole)
  [ "$_whole" = 0 ] || return 0
  printf '%s\n' "$_open" | while IFS= read -r _db; do
    case $_db in
    '0 '*) pgbouncer_console -c "KILL \"${_db#* }\"" -c "RESUME \"${_db#* }\"" ;;
    *) pgbouncer_console -c "KILL \"${_db#* }\""
      echo "note: a client of ${_db#* } still used the former host, so all its clients lost their connection" >&2 ;;
    esac </dev/null
  done
}
_pgbouncer_accepts() {
  # CONFIG: would PgBouncer load it? 1: no, and why. It has no test mode, so it reads a copy that
  # has no log and ends with a syntax error, which keeps it from starting
  _p=$(PATH=$PATH:/usr/sbin:/usr/local/sbin command -v pgbouncer) ||
    { echo "no program pgbouncer is here to test $1" >&2; return 126; }
  _flat=$(_pgbouncer_lines "$1") && _copy=$(mktemp) || return 126
  printf '%s\n' "$_flat" '[' | cut -f 2- >"$_copy"
  _o=$(timeout 5 "$_p" "$_copy" 2>&1 </dev/null) || :
  rm -f "$_copy"
  _n=$(printf '%s\n' "$_o" | sed -n "s|.*$_copy:\([0-9][0-9]*\).*|\1|p" | head -n 1)
  [ -n "$_n" ] || { echo "$_p did not tell whether it accepts $1" >&2; return 126; }
  _place=$(printf '%s\n' "$_flat" | sed -n "${_n}p" | cut -f 1)
  [ -n "$_place" ] || return 0
  # Its message may quote the whole entry, with a password.
  _o=$(printf '%s\n' "$_o" | sed -n 's/.* ERROR //p' | head -n 1 |
    sed 's/ in configuration.*//; s/value ".*"/value/; s/password *=.*/password=.../')
  echo "PgBouncer would reject $_place ($_o) and keep the old host: correct that line"
  return 1
}
_pgbouncer_lines() {
  # CONFIG: its lines and those of the files that it includes, without those that start a
  # log, with a tab: FILE:LINE TEXT. Files are found as in _pgbouncer_settings
  _c=$1 awk 'function load(file,   line, got, at, near, first) {
      if (++depth > 10) exit 126
      while ((got = (getline line <file)) > 0) {
        at++
        if (sub(/^[ \t]*%include[ \t]+/, "", line)) {
          sub(/[ \t\r]+$/, "", line); near = ENVIRON["_c"]; sub(/[^\/]*$/, "", near); near = near line
          if (line !~ /^\//) { line = (getline first <near) < 0 ? "/" line : near; close(near) }
          load(line) }
        else if (line !~ /^[ \t]*(logfile|syslog)[ \t]*=/) print file ":" at "\t" line }
      if (got < 0) exit 126
      close(file); depth-- }
    BEGIN { load(ENVIRON["_c"]) }'
}
_pgbouncer_left_behind() {
  # HOST DATABASE: prints the other addresses to which it still has connections. A reload only
  # marks them. During a pause only those count that a client uses: closing them ends the waiting clients too
  _o=$(pgbouncer_console -c 'SHOW DATABASES' -c 'SHOW SERVERS') || return 126
  _named=$(_pgbouncer_entries "$_config" | cut -f 1)
  _to=$(printf '%s\n' "$_o" | _e=$_named awk -F '|' -v d="$2" '
    /^(name\|host|type\|user)\|/ { servers = $1 == "type"; for (i = 1; i <= NF; i++) at[$i] = i; next }
    !servers { paused[$1] = $at["paused"]; next }
    !("close_needed" in at) || $at["close_needed"] != 1 || paused[$3] == 1 && $4 != "active" { next }
    $3 == d || d == "*" && !index("\n" ENVIRON["_e"] "\n", "\n" $3 "\n") { print $at["addr"], $4 }')
  [ -n "$_to" ] || return 0
  [ "$(_pgbouncer_paused_whole)" = 0 ] || _to=$(printf '%s\n' "$_to" | grep ' active$') || return 0
  printf '%s\n' "$_to" | cut -d ' ' -f 1 | sort -u | grep -vxF -e "$1" -e "$(getent ahosts "$1" | cut -d ' ' -f 1)" || :
}
_pgbouncer_none_left() {
  # HOST DATABASE...: has none of them a connection to a former host?
  _host=$1
  shift
  for _db; do
    _to=$(_pgbouncer_left_behind "$_host" "$_db") || return 126
    [ -z "$_to" ] || { echo "$_db still has a connection to" $_to >&2; return 1; }
  done
}
