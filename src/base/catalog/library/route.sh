dns_record_is() {
  # SERVER NAME ADDRESS: is this the name's only address of its family? Prints the
  # records, a line each: TTL ADDRESS
  case $3 in *:*) _type=AAAA ;; *) _type=A ;; esac
  _o=$(dig "@$1" -q "$2." -t "$_type" +norecurse +noall +comments +answer +time=2 +tries=2 2>&1) ||
    { printf '%s\n' "$_o" >&2; return 126; }
  case $_o in
  *'flags: qr aa'*) ;;
  *) echo "$1 is not a name server of the zone of $2" >&2; return 126 ;;
  esac
  _o=$(printf '%s\n' "$_o" | awk -v t="$_type" '$4 == t { print $2, $5 }')
  printf '%s\n' "$_o"
  echo "$2 has" $(printf '%s\n' "${_o:-0 no address}" | cut -d ' ' -f 2-) >&2
  [ "${_o#* }" = "$3" ]
}
dns_records_replace() {
  # SERVER NAME ADDRESS [KEY]: replaces the name's records of this address family,
  # in one update, by the lines of standard input: TTL ADDRESS
  case $3 in *:*) _type=AAAA ;; *) _type=A ;; esac
  { printf '%s\n' "server $1" "update delete $2. $_type"
    awk -v n="$2." -v t="$_type" 'NF == 2 { print "update add", n, $1, t, $2 }'
    echo send; } | nsupdate -t 10 ${4:+-k "$4"}
}
dns_update_fits() {
  # SERVER NAME [KEY]: a guard. Does the server accept an update? This one has only
  # a condition, so it changes nothing. A name with a CNAME can have no address
  for _t in dig nsupdate; do
    command -v "$_t" >/dev/null || { echo "$_t is missing: install bind9-dnsutils or bind-utils"; return 1; }
  done
  _o=$(printf '%s\n' "server $1" "prereq nxrrset $2. CNAME" send | nsupdate -t 5 ${3:+-k "$3"} 2>&1) && return
  case $_o in
  *YXRRSET*) echo "$2 is an alias (CNAME): remove it, or use the name that it leads to" ;;
  *) printf '%s does not accept updates of %s: %s\n' "$1" "$2" "$(printf '%s\n' "$_o" | tail -n 1)" ;;
  esac
  return 1
}
haproxy_uses_only() {
  # SOCKET BACKEND SERVER: is it up, and are all others in maintenance? Prints those
  # that are not in maintenance, as NAME=STATE
  _rows=$(haproxy_rows "$1" "$2") || return $?
  _used=$(printf '%s\n' "$_rows" | awk '$3 % 2 == 0 {
    printf "%s%s=%s", n++ ? " " : "", $1, int($3 / 8) % 2 ? "drain" : "ready" }')
  printf '%s\n' "$_used"
  if [ "$_used" != "$3=ready" ]; then echo "$2 uses: ${_used:-no server}" >&2; return 1; fi
  haproxy_is up "$1" "$2" "$3" >/dev/null
}
haproxy_set_states() {
  # SOCKET BACKEND STATES: sets these, written as NAME=STATE. Before that, all other
  # servers go into maintenance and lose their sessions
  _rows=$(haproxy_rows "$1" "$2") || return $?
  for _one in $(printf '%s\n' "$_rows" | awk '{ print $1 }'); do
    case " $3" in *" $_one="*) continue ;; esac
    haproxy_tell "$1" "set server $2/$_one state maint; shutdown sessions server $2/$_one" || return $?
  done
  for _one in $3; do
    haproxy_tell "$1" set server "$2/${_one%=*}" state "${_one##*=}" || return $?
  done
}
pgbouncer_console() {
  # CONFIG COMMAND: what the admin console answers; 124: nothing within 5 seconds. The
  # user that PgBouncer runs as needs no password at its socket
  _at=$(awk -F '[ \t]*=[ \t]*' 'BEGIN { d = "/tmp"; p = 6432 } { gsub(/^[ \t]+|[ \t\r]+$/, "") }
    $1 == "unix_socket_dir" { d = $2 } $1 == "listen_port" { p = $2 }
    END { print d "/.s.PGSQL." p }' "$1") || return 126
  [ -S "$_at" ] || { echo "PgBouncer does not run: there is no socket $_at" >&2; return 126; }
  set -- timeout 5 psql -XAqw -h "${_at%/*}" -p "${_at##*.}" -U pgbouncer -d pgbouncer -c "$2"
  if [ -O "$_at" ]; then "$@"; else runuser -u "$(stat -c %U "$_at")" -- "$@"; fi
}
pgbouncer_column() {
  # CONFIG DATABASE COLUMN: prints this value of SHOW DATABASES
  _o=$(pgbouncer_console "$1" 'SHOW DATABASES') || return 126
  printf '%s\n' "$_o" | awk -F '|' -v d="$2" -v c="$3" '
    NR == 1 { for (i = 1; i <= NF; i++) if ($i == c) at = i }
    NR > 1 && at && $1 == d { print $at; found = 1 }
    END { exit !found }' || { echo "PgBouncer has no database $2" >&2; return 126; }
}
pgbouncer_pool_is() {
  # STATE CONFIG DATABASE: is it paused, or running?
  _is=$(pgbouncer_column "$2" "$3" paused) || exit 126
  case $_is in 0) _is=running ;; *) _is=paused ;; esac
  echo "$3 is $_is"
  [ "$_is" = "$1" ]
}
pgbouncer_pause_pool() {
  # CONFIG DATABASE: lets new queries wait. The pause also holds if some connections
  # to the server are still in use when the time is over
  _r=0; pgbouncer_console "$1" "PAUSE \"$2\"" || _r=$?
  [ "$_r" = 124 ] || return "$_r"
  echo "note: clients of $2 still use the server after 5 seconds; they lose their connection when it stops" >&2
}
pgbouncer_resume_pool() {
  # CONFIG DATABASE: ends a pause, if there is one
  pgbouncer_pool_is running "$1" "$2" >/dev/null || pgbouncer_console "$1" "RESUME \"$2\""
}
pgbouncer_entry() {
  # CONFIG DATABASE [HOST]: prints the host of the entry, or the whole text with this
  # host in the entry. 1: there is no such entry with a host
  awk -v d="$2" -v h="${3-}" '
    /^[ \t]*\[/ { inside = $0 ~ /^[ \t]*\[databases\]/ }
    { name = $0; sub(/[ \t]*=.*/, "", name); gsub(/^[ \t]+|["\047]/, "", name) }
    inside && name == d && match($0, /[= \t]host[ \t]*=[ \t]*[^ \t\r]+/) {
      old = substr($0, RSTART + 1, RLENGTH - 1); sub(/^host[ \t]*=[ \t]*/, "", old)
      $0 = substr($0, 1, RSTART + RLENGTH - length(old) - 1) h substr($0, RSTART + RLENGTH) }
    h != "" { print }
    END { if (old == "") exit 1; if (h == "") print old }' "$1" ||
    { echo "$1 needs a line \`$2 = host=...\` in [databases]" >&2; return 1; }
}
pgbouncer_host_is() {
  # CONFIG DATABASE HOST: do the file and the running PgBouncer have this host? Prints
  # that of the file
  _written=$(pgbouncer_entry "$1" "$2") && _used=$(pgbouncer_column "$1" "$2" host) || return 126
  printf '%s\n' "$_written"
  echo "$2 uses $_used" >&2
  [ "$_used" = "$3" ] && [ "$_written" = "$3" ]
}
pgbouncer_host_fits() {
  # CONFIG DATABASE: a guard. Can the entry be changed, and does PgBouncer answer?
  pgbouncer_entry "$1" "$2" 2>&1 >/dev/null || return 1
  pgbouncer_column "$1" "$2" host 2>&1 >/dev/null || return 4
  file_fits "$1"
}
pgbouncer_set_host() {
  # CONFIG DATABASE HOST: writes the host into the entry and reloads. Without a pause,
  # all connections are closed, because those to a dead server would fill the pool
  file_edit "$1" pgbouncer_entry "$2" $3
  pgbouncer_console "$1" RELOAD || return
  if pgbouncer_pool_is running "$1" "$2" >/dev/null; then
    pgbouncer_console "$1" "KILL \"$2\"" && pgbouncer_console "$1" "RESUME \"$2\""
  fi
}
