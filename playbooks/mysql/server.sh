# Connects to MySQL. The functions `_rp_*` of this folder are those that replicated/commands.sh has for the commands of a site.

# _guard_name: prints the name of the boot guard. A host may have several servers.
_guard_name() { if [ "$port" = 3306 ]; then echo mysql; else echo "mysql-$port"; fi; }

# _rp_unit: prints the unit of the server, if it has one.
_rp_unit() {
  [ -z "$node_unit" ] || { echo "$node_unit"; return; }
  for ms_file in /lib/systemd/system/mysqld.service /lib/systemd/system/mysql.service /etc/systemd/system/mysql.service /etc/systemd/system/mysqld.service; do
    if [ -f "$ms_file" ] && [ ! -L "$ms_file" ]; then ms_file=${ms_file##*/}; echo "${ms_file%.service}"; return; fi
  done
}

# _ms_client OPTION...: the client, as an administrator.
_ms_client() { HOME=${HOME:-/root} mysql ${node_defaults:+"--defaults-extra-file=$node_defaults"} --connect-timeout=5 --batch --raw "$@"; }

# _ms_sql STATEMENTS: prints their rows. They go through standard input, because they may have a password.
_ms_sql() { printf '%s\n' "set sql_mode = '', autocommit = 1, lock_wait_timeout = 10; $1" | _ms_client --skip-column-names; }

# _ms_text TEXT: prints it as a literal of SQL.
_ms_text() { printf "'%s'" "$(printf '%s' "$1" | sed "s/[\\\\']/&&/g")"; }

# _ms_fill STATEMENTS TEXT: prints them with the text in place of $1.
# shellcheck disable=SC2016
_ms_fill() { case $1 in *'$1'*) printf '%s\n' "${1%%'$1'*}$2${1#*'$1'}" ;; *) printf '%s\n' "$1" ;; esac; }

# _rp_execute INPUT STATEMENTS [ADDRESS]
_rp_execute() { _ms_sql "$(_ms_fill "$2" "$(_ms_text "${3-}")")"; }

# _ms_password_file: prints the file with the password of hawiz_replication.
_ms_password_file() { echo "$(_rp_notes)/$node.password"; }

# _ms_there ADDRESS STATEMENTS: runs them on another server.
_ms_there() { _ms_client_there 10 "$1" --execute="$2"; }

# _ms_client_there SECONDS ADDRESS [OPTION]: the client, with the login and the encryption of the replication. Neither mode verifies
# a certificate, and reading the system's authorities would take half of its time.
_ms_client_there() {
  [ -s "$(_ms_password_file)" ] || { echo "$node has no password for the replication: hawiz setup all" >&2; return 126; }
  case $follow in *SOURCE_SSL\ =\ 1* | *SOURCE_SSL=1*) ms_tls=REQUIRED ;; *) ms_tls=PREFERRED ;; esac
  SSL_CERT_FILE=/dev/null MYSQL_TEST_LOGIN_FILE=/nonexistent MYSQL_PWD=$(cat "$(_ms_password_file)") timeout "$1" mysql --no-defaults --protocol=tcp \
    --host="$2" --port="$port" --user=hawiz_replication --ssl-mode="$ms_tls" --get-server-public-key --connect-timeout=3 --batch --raw \
    --skip-column-names ${3:+"$3"}
}

# _rp_can_connect ADDRESS: fails unless this node can log in there.
_rp_can_connect() {
  ms_said=$(_ms_there "$1" "do 1" 2>&1) && return
  case $ms_said in *1045*) ms_said="$ms_said. To give all nodes the same password: hawiz setup all" ;; esac
  printf '%s\n' "$ms_said" >&2
  return 1
}

# _rp_role: prints primary, standby, idle or down. It asks the server first, which is quicker while that runs.
_rp_role() { _rp_read_role; }

# _rp_read_role: the same; no answer of a stopped MySQL looks like a role.
_rp_read_role() {
  if ms_said=$(_ms_sql "select concat(@@port, ':', if(not @@read_only, 'primary',
    if(exists(select 1 from performance_schema.replication_connection_configuration where host <> ''), 'standby', 'idle')))" 2>&1); then
    ms_said=${ms_said##*[!0-9:a-z]}
    [ "${ms_said%:*}" != "$port" ] || { echo "${ms_said#*:}"; return; }
    ms_said="\`mysql\` reaches the server of port ${ms_said%:*}, not $port. Name its option file: vars = { defaults = \"PATH\" }"
  fi
  if _rp_is_surely_down; then echo down; return; fi
  case $ms_said in
    *'ERROR 2002'*) if ! _guard_is_possible && _rp_has_no_listener && ! _node_has_program 'mysqld|mysqld_safe'; then echo down; return; fi ;;
    *'ERROR 1045'* | *'ERROR 1698'*) ms_said="$ms_said. Put the login of an administrator into ~/.my.cnf, or into vars = { defaults = \"PATH\" }" ;;
  esac
  printf '%s\n' "$ms_said" >&2
  return 126
}

# _rp_answers ADDRESS: whether the server there takes writes. Before `setup`, a refused login must do as its answer.
_rp_answers() {
  if [ ! -s "$(_ms_password_file)" ]; then
    ms_said=$(mysqladmin --no-defaults --host="$1" --port="$port" --connect-timeout=3 ping 2>&1) && return
    # Its last lines are general advice.
    printf '%s\n' "$ms_said" | head -n 2 >&2
    return 1
  fi
  # A refused login is an answer of the server. Another check asks the node itself whether it takes writes.
  ms_said=$(_ms_client_there "${_connect_limit:-10}" "$1" --execute="select @@read_only" 2>&1) ||
    case $ms_said in *'ERROR 1045'*) return 0 ;; *) printf '%s\n' "$ms_said" >&2; return 1 ;; esac
  [ "${ms_said##*[!0-9]}" = 0 ] || { echo "it is read-only" >&2; return 1; }
}

# _ms_folders: prints the folders of the data and of the logs.
_ms_folders() {
  _ms_sql "select distinct trim(trailing '/' from if(variable_name like '%basename', regexp_replace(variable_value, '[^/]*\$', ''), variable_value))
    from performance_schema.global_variables where variable_value like '/%' and variable_name in
      ('datadir', 'innodb_data_home_dir', 'innodb_log_group_home_dir', 'innodb_undo_directory', 'log_bin_basename')"
}

# _rp_has_room: fails if a disk with its data is full.
_rp_has_room() { _node_has_room "$(_rp_noted data)" "$(_rp_noted log-index)"; }

# _rp_has_storage: fails if the file system of its data or of its binary log has failed.
_rp_has_storage() {
  ms_data=$(_rp_noted data) ms_logs=$(_rp_noted log-index)
  [ -n "$ms_data" ] || return 0
  _node_has_storage "${ms_data%/}" >&2 && case ${ms_logs%/*}/ in / | "$ms_data") ;; /*) _node_has_storage "${ms_logs%/*}" >&2 ;; esac
}

# _rp_lacks_data_files: whether the data directory lacks the data dictionary, as on a new volume.
_rp_lacks_data_files() {
  ms_data=$(_rp_noted data)
  [ -x "$ms_data" ] && [ ! -e "${ms_data%/}/mysql.ibd" ]
}
