# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Sends statements to the server of this node.

# _my_become_client OPTION...: replaces this shell. The socket needs no TLS, which would make each call several times slower.
_my_become_client() {
  exec mariadb ${node_defaults:+"--defaults-file=$node_defaults"} --connect-timeout=20 --skip-ssl --skip-table --skip-vertical --skip-force "$@"
}

# _my_client OPTION...: the client at this node's own server, whatever format the configuration prefers. If it fails, the result is unknown.
_my_client() {
  _my_is_awake && _node_may_ask || return 126
  { my_remarks=$(_my_become_client "$@" 2>&1 >&3) && return; } 3>&1
  # Its remarks about the configuration would hide the cause. The statement that it repeats may hold a password or a row.
  printf '%s\n' "$my_remarks" | awk -v "hides=${my_has_secret-}" '
    /^ERROR / { is_statement = 0 }
    /^--------------$/ { is_statement = 1 }
    is_statement || /^(Info|Warning): / { next }
    hides && sub(/\047.*/, "...") { print; exit }
    { print }' >&2
  return 126
}

# _my_is_awake: false if a signal has stopped the package's server. Each client would wait for its time limit.
_my_is_awake() {
  local file pid
  [ -z "${node_defaults-}" ] || return 0
  for file in /run/mysqld/mysqld.pid /run/mariadb/mariadb.pid; do
    if { read -r pid <"$file"; } 2>/dev/null; then _node_is_awake "$pid" || return; fi
  done
}

# sql [TEXT]: at this node's own server; without TEXT from standard input. If the server does not answer, the result is unknown.
sql() {
  if [ $# = 0 ]; then _my_client -NB; else _my_is_not_stuck && _my_rows "$1"; fi
}

# _my_rows TEXT: the same for a statement that does not wait for the binary log.
_my_rows() { if _my_shared_rows "$1"; then printf %s "$node_answer"; else _my_client -NB -e "$1"; fi; }

# _my_read TEXT: sets my_answer to the rows of `sql`. With the shared client, that needs no process.
_my_read() {
  _my_is_not_stuck || return
  if _my_shared_rows "$1"; then my_answer=${node_answer%?}; else my_answer=$(_my_client -NB -e "$1"); fi
}

# _my_shared_rows TEXT: sets node_answer, or fails if the shared client cannot be asked.
_my_shared_rows() {
  _my_as_one_line "$1" && _my_ask_shared "$my_one_line" || return
  # It prints the names of the columns, because `show slave status` needs them.
  node_answer=${node_answer#*"
"}
}

# _my_read_fields STATEMENT...: sets my_answer to each column of the results, as `NAME: VALUE`.
_my_read_fields() {
  local statement text=''
  for statement; do text="$text$statement\\G"; done
  _my_is_not_stuck || return
  if _my_ask_shared "$text"; then my_answer=${node_answer%?}; else my_answer=$(_my_client --column-names -e "$text"); fi
}

# _my_ask_shared TEXT: by the client that the checks of a survey share. The next one must get neither the mode nor the snapshot of this one.
_my_ask_shared() {
  [ -n "${hz_shared-}" ] && _my_is_awake 2>/dev/null || return 1
  _node_ask "mariadb ${node_defaults-}" "$1" "; rollback; set sql_mode = default; select 'MARK' as '.';" \
    _my_become_client -B --column-names --unbuffered --skip-reconnect || return
  node_answer=${node_answer%.?}
}

# _my_as_one_line TEXT: sets my_one_line, whose result has one line of names. Fails for several statements, and if a string may span lines.
_my_as_one_line() {
  local _lines="$1" _line quotes
  [ -n "${hz_shared-}" ] || return 1
  case ${1#"set sql_mode = '';"} in *\;* | *\\* | *\"*) return 1 ;; esac
  my_one_line=
  while _host_next_line; do
    quotes=$_line
    while :; do case $quotes in *\'*\'*) quotes=${quotes#*\'*\'} ;; *\'*) return 1 ;; *) break ;; esac; done
    my_one_line="$my_one_line $_line"
  done
}

# _my_is_not_stuck: fails in a survey while a write waits for disk space. It holds a lock for which most queries about the server would wait.
_my_is_not_stuck() {
  local node_harmless='.
'
  _my_ask_shared "select 1 from information_schema.processlist where state = 'Waiting for someone to free space' limit 1" || return 0
  [ -n "$node_answer" ] || return 0
  echo "the disk of $node is full, and MariaDB waits for free space" >&2
  return 126
}

# _my_secret_sql: the same for standard input with a password, which an error or a log may quote.
_my_secret_sql() { { printf %s "set sql_log_off = 1, slow_query_log = 0, sql_mode = ''; "; cat; } | (my_has_secret=1; _my_client -NB); }

# _my_path EXPRESSION: prints its value byte for byte.
_my_path() { _my_read "select cast($1 as binary)" && printf '%b\n' "$my_answer"; }

# _my_raw TEXT: like `sql`, for names of any alphabet, and for results that are statements.
_my_raw() { _my_client --default-character-set=utf8mb4 --raw -NB -e "set sql_mode = ''; $1"; }
