# Sends statements to the server of this node.

# _pg_as_client COMMAND...: like as_pg, for a client.
_pg_as_client() { (_pg_become_client "$@"); }

# _pg_become_client COMMAND...: the same in place of this shell. While the server runs, it takes
# the server's ids without a session of PAM, which costs as much as the query.
_pg_become_client() {
  if [ -x /usr/bin/setpriv ] && [ ! -L /usr/bin/setpriv ] && _pg_ids self && [ "$pg_uid" = 0 ] &&
    read -r pg_server 2>/dev/null <"$pg_data/postmaster.pid" && [ "/proc/$pg_server/cwd" -ef "$pg_data" ] &&
    _pg_ids "$pg_server" && [ "$pg_uid" != 0 ]; then
    # Without HOME a client finds its password file by its user.
    unset HOME
    exec /usr/bin/setpriv --reuid "$pg_uid" --regid "$pg_gid" --groups "$pg_groups" "$@"
  fi
  [ "$(id -u)" != 0 ] || set -- runuser -u "$(_pg_owner)" -- "$@"
  exec "$@"
}

# _pg_ids PROCESS: sets pg_uid, pg_gid and pg_groups (with commas) to those of a process.
_pg_ids() {
  while read -r pg_field pg_numbers; do
    case $pg_field in
    Uid:) pg_uid=${pg_numbers%%[!0-9]*} ;;
    Gid:) pg_gid=${pg_numbers%%[!0-9]*} pg_groups=$pg_gid ;;
    Groups:) for pg_field in $pg_numbers; do pg_groups=$pg_groups,$pg_field; done; return 0 ;;
    esac
  done 2>/dev/null <"/proc/$1/status"
  return 1
}

# sql TEXT, or `sql - -f` for standard input: asks this node's own server. If it
# does not answer, the result is unknown.
sql() {
  pg_find || return
  { read -r pg_master; read -r pg_x; read -r pg_x; read -r pg_port; read -r pg_socket; } \
    2>/dev/null <"$pg_data/postmaster.pid" || { echo "PostgreSQL does not run" >&2; return 126; }
  _node_is_awake "$pg_master" && _node_may_ask || return 126
  # A standby answers nothing in serializable mode, which may be the default.
  pg_x='-c default_transaction_isolation=read\\ committed'
  if [ $# = 1 ] && _pg_ask_shared "$pg_x" "$1"; then printf %s "$node_answer"; return; fi
  if [ $# = 1 ] && [ -e "$pg_data/standby.signal" ]; then _pg_despite_replay _pg_query "$pg_x -c lc_messages=C" "$1"; else _pg_query "$pg_x" "$@"; fi
}

# _pg_ask_shared OPTIONS TEXT: by the client that the checks of a survey share. \gexec sends the text as one query, as -c does.
# shellcheck disable=SC2016 # Quotes of SQL.
_pg_ask_shared() {
  case ${pg_options+own}$2 in own* | *'$hawiz'*) return 1 ;; esac
  _node_ask "$pg_data $pg_master" 'select $hawiz$'"$2"' $hawiz$ \gexec' 'discard all; \echo MARK' \
    _pg_become_client "$pg_bin/psql" -U postgres -XAtqw -v ON_ERROR_STOP=1 -h "${pg_socket:-localhost}" -p "$pg_port" \
    -d "dbname=postgres connect_timeout=30 options='-c statement_timeout=0 -c jit=off $1'"
}

# _pg_despite_replay COMMAND...: runs it again if the standby has cancelled its query to replay WAL.
_pg_despite_replay() {
  for pg_attempt in 1 2 3 4 5; do
    pg_code=0
    { pg_trouble=$("$@" 2>&1 >&3) || pg_code=$?; } 3>&1
    case $pg_code,$pg_trouble in [!0]*"conflict with recovery"*) ;; *) break ;; esac
  done
  [ -z "$pg_trouble" ] || printf '%s\n' "$pg_trouble" >&2
  return "$pg_code"
}

# _pg_query OPTIONS TEXT [-f]: at the port and socket that `sql` has found.
_pg_query() {
  pg_x=$1
  shift
  set -- -XAtqw -v ON_ERROR_STOP=1 -h "${pg_socket:-localhost}" -p "$pg_port" "${2--c}" "$1" \
    -d "dbname=postgres connect_timeout=30 options='${pg_options--c statement_timeout=0 -c jit=off} $pg_x'"
  _pg_as_client "$pg_bin/psql" -U postgres "$@" && return
  # initdb names the superuser after the owner of the data.
  [ $? = 2 ] && [ "$(_pg_owner)" != postgres ] && as_pg "$pg_bin/psql" "$@" || return 126
}
