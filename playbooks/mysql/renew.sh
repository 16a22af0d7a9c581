# Copies the primary to a server that cannot start. A temporary server receives the copy. It has no port, and its socket is in a private folder.

# _ms_find_server: sets ms_server and ms_file_options as the unit has them, ms_options, and the variables of mysql-family/aside.sh.
_ms_find_server() {
  ms_said=$(_host_units ExecStart "$(_rp_unit)" | sed -n '1 s/.* argv\[\]=\([^;]*\) ;.*/\1/p') || return
  ms_server=${ms_said%% *} ms_file_options=$(printf '%s\n' "$ms_said" | tr ' ' '\n' | grep '^--defaults-' || :)
  case $ms_server in */mysqld) ;; *) ms_server=$(PATH=$PATH:/usr/sbin:/usr/libexec command -v mysqld) || _ms_refuse "$node lacks the program mysqld" || return ;; esac
  ms_options=$(_ms_server --verbose --help 2>/dev/null | sed '1,/^-----/d')
  aside_data=$(_rp_noted data) && aside_data=${aside_data%/}
  [ -n "$aside_data" ] || _ms_refuse "MySQL is down, and \`setup\` has not recorded its folders. Start it on $node, then: hawiz setup all" || return
  _aside_find_patterns _ms_option
}

# _ms_server OPTION...: runs the program of the server.
# shellcheck disable=SC2086
_ms_server() { "$ms_server" $ms_file_options "$@" </dev/null; }

# _ms_option NAME: prints its value in the option files.
_ms_option() { printf '%s\n' "$ms_options" | sed -n "s/^$(echo "$1" | tr _ -)  *\([^( ].*\)/\1/p"; }

# _ms_errors: prints the first errors in the log on standard input.
_ms_errors() { sed -n 's/.*\[ERROR\] \(\[[^]]*\] \)*//p' | head -n 2 | paste -s -d ' ' -; }

# _rp_can_replace_data: fails if new files would not let a stopped server start. Otherwise it tells what becomes of the present ones.
_rp_can_replace_data() {
  _rp_is down >/dev/null || _node_skip "the server runs"
  _guard_is_possible || _ms_refuse "MySQL is down on $node, and has no unit. Start it" || return
  ! _host_unit_is "$rp_unit" LoadState masked ||
    _ms_refuse "MySQL cannot start, because its unit is masked. On $node: systemctl unmask $rp_unit" || return
  _ms_find_server || return
  ms_said=$(_ms_option datadir)
  [ -z "$ms_said" ] || [ "$(readlink -m "$ms_said")" = "$(readlink -m "$aside_data")" ] ||
    _ms_refuse "the data of MySQL was in $aside_data, but its option files name $ms_said. Correct datadir on $node" || return
  # Nothing tells the size of the primary, so the node's own size stands for it.
  _aside_announce "$(_aside_size)"
}

# _rp_copy_to_stopped STATEMENT ADDRESS: if the copy fails, the former files are put back.
_rp_copy_to_stopped() {
  _ms_find_server && _rp_stop && _aside_move "$(_aside_size)" && ms_work=$(mktemp -d) || return
  ms_code=0
  (_ms_receive_copy "$@") || ms_code=1
  [ "$ms_code" = 0 ] || { _ms_errors <"$ms_work/log" >&2; } 2>/dev/null || :
  rm -r "$ms_work"
  if [ "$ms_code" != 0 ]; then _aside_undo; return 1; fi
  _aside_finish && _rp_open_ports && _ms_start_copy
}

# _ms_receive_copy STATEMENT ADDRESS: in a subshell.
_ms_receive_copy() {
  ms_owner=$(_host_unit "$(_rp_unit)" User) && ms_owner=${ms_owner:-mysql} ms_persisted=$aside_data/mysqld-auto.cnf
  chown "$ms_owner" "$ms_work" && _aside_make_folders "$ms_owner" || return
  set -- "$1" "$2" "--user=$ms_owner" "--datadir=$aside_data" "--log-error=$ms_work/log"
  _ms_server "$3" "$4" "$5" --initialize-insecure --skip-read-only --skip-super-read-only >/dev/null && _aside_each _aside_copy_configuration || return
  if _ms_is_whole_json "$aside_folder/mysqld-auto.cnf"; then cp -a "$aside_folder/mysqld-auto.cnf" "$ms_persisted" || return; fi
  trap 'kill "$(cat "$ms_work/pid")" 2>/dev/null || :; wait' EXIT
  trap 'exit 1' TERM
  _ms_server "$3" "$4" "$5" --skip-networking --loose-mysqlx=OFF "--socket=$ms_work/socket" "--pid-file=$ms_work/pid" \
    --plugin-load-add=mysql_clone.so >/dev/null 2>&1 3>&- 4>&- &
  until _ms_temporary_sql "do 0" 2>/dev/null; do
    kill -0 $! 2>/dev/null || _ms_refuse "MySQL on $node does not start with a new data directory either" || return
    sleep 0.2
  done
  _ms_temporary_sql "$(_ms_own_server_id) set persist super_read_only = ON, read_only = ON" && cp -a "$ms_persisted" "$ms_work/persisted" || return
  # Until the copy is whole, root has no password here. MySQL does not start with a malformed file, for example after a power cut.
  echo "hawiz has not finished the copy. Run: hawiz run clone" | _disk_write "$ms_persisted" || return
  ms_said=$(_ms_temporary_sql "$(_ms_clone_statements "$1" "$2")" 2>&1) || case $ms_said in *'ERROR 3707'*) ;; *) _ms_refuse "$ms_said"; return ;; esac
  wait
  _disk_write "$ms_persisted" <"$ms_work/persisted"
}

# _ms_temporary_sql STATEMENTS: runs them on the temporary server.
_ms_temporary_sql() {
  printf '%s\n' "set sql_mode = ''; $1" | MYSQL_TEST_LOGIN_FILE=/nonexistent mysql --no-defaults "--socket=$ms_work/socket" --user=root --batch --skip-column-names
}

# _ms_is_whole_json FILE: false for one that a crash has cut off or filled with zeros.
_ms_is_whole_json() {
  [ -s "$1" ] && tr '\000' '\001' <"$1" | awk '{ text = text $0 }
    END { exit !(text ~ /^ *[{].*[}] *$/ && text !~ /\001/ && gsub(/[{]/, "", text) == gsub(/[}]/, "", text)) }'
}

# _ms_own_server_id: prints the statement that gives the temporary server another id, if it has the default or that of another node. The
# former one may have been lost with mysqld-auto.cnf.
_ms_own_server_id() {
  ms_ids=$(printf '%s\n' "$peers_address" | while read -r _ ms_at; do _ms_there "$ms_at" "select @@server_id" 2>/dev/null </dev/null || :; done | paste -s -d , -)
  _ms_temporary_sql "select 'set persist server_id = $(($(printf '%s\n' "$node" | cksum | cut -d ' ' -f 1) % 4294967294 + 2));'
    from performance_schema.variables_info where variable_name = 'server_id' and (variable_source = 'COMPILED' or @@server_id in (${ms_ids:-0}))"
}
