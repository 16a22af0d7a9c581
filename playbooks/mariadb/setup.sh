# Prepares a server that runs, and may already replicate, without breaking what works.

# my_lacks: prints the settings that it needs and has not, as lines of a configuration. A server_id that somebody chose stays, and so does one
# that standbys know. gtid_strict_mode would stop a standby whose log is ahead of what it has received.
my_lacks() {
  _my_link || return
  my_x=
  [ "$my_links" = 0 ] || [ "$link_gtid" = Current_Pos ] || {
    my_said=$(sql "select @@gtid_binlog_state") || return
    my_x=$(_my_beyond "$(_my_written_by "$link_id" "$my_said")" "$link_applied")
  }
  sql "select x from (
    select if(@@global.server_id = 1 and (select global_value_origin from information_schema.system_variables where variable_name = 'server_id')
      in ('COMPILE-TIME', 'AUTO'), concat('server_id = ', if(exists (select 1 from information_schema.processlist where command like 'Binlog Dump%'),
      1, $(($(printf '%s\n' "$node" | cksum | cut -d ' ' -f 1) % 4294967294 + 2)))), '') x
    union all select if(@@log_bin, '', 'log_bin = mariadb-bin')
    union all select if(@@log_slave_updates, '', 'log_slave_updates = 1')
    union all select if(@@gtid_strict_mode or ${my_x:+true or }false, '', 'gtid_strict_mode = 1')
    union all select if(@@sync_binlog = 0, 'sync_binlog = 1', '')
    union all select if(coalesce(@@bind_address, '*') in ('*', '', '0.0.0.0', '::'), '', 'bind_address = *')) t where length(x) > 0"
}

# _my_needs_restart LINES: is one of these settings read only at the start? A primary cannot do without those.
_my_needs_restart() { case $1 in *log_bin* | *log_slave_updates* | *bind_address*) ;; *) return 1 ;; esac; }

# _my_can_restart: would the server come back as it is, with all that it has received?
_my_can_restart() {
  my_find_data && _my_has_no_socket_unit >&2 || return
  my_x=$(_my_path @@datadir) || return
  [ "$my_x" -ef "$my_data" ] ||
    { echo "MariaDB on $node uses $my_x, but its configuration has $my_data. Name its file in the site file: vars = { defaults = \"PATH\" }" >&2; return 1; }
  my_said=
  if _my_has_unit; then my_said=$(systemctl show -p LoadState -p ActiveState "$my_unit") || return 126; fi
  case $my_said in
    *LoadState=not-found* | *LoadState=masked*)
      echo "systemd cannot start $my_unit on $node. Name the unit in the site file: vars = { unit = \"NAME\" }" >&2
      return 1 ;;
    *ActiveState=active*) ;;
    *)
      my_x=$(sql "select coalesce(group_concat(lower(variable_name)), '') from information_schema.system_variables
        where global_value_origin = 'COMMAND-LINE' and variable_name not in ('basedir', 'datadir', 'plugin_dir', 'pid_file', 'log_error',
        'socket', 'port', 'open_files_limit')") || return
      [ -z "$my_x" ] || { echo "a restart would lose what MariaDB on $node got on its command line: $my_x. Put that into its configuration, and restart it" >&2; return 1; } ;;
  esac
  my_x=$(sql "select coalesce(group_concat(table_schema, '.', table_name separator ', ' limit 5), '') from information_schema.tables
    where engine = 'MEMORY' and table_rows > 0 and table_schema not in $(_my_own_schemas)") || return
  [ -z "$my_x" ] || { printf '%s\n' "a restart would empty these MEMORY tables on $node: $my_x. Give them another engine, or empty them" >&2; return 1; }
  my_x=$(sql "select $(_my_status slave_open_temp_tables)") || return
  [ "$my_x" = 0 ] || { echo "a restart would drop temporary tables that the replication on $node needs. Wait until Slave_open_temp_tables is 0" >&2; return 1; }
  my_applied 2>/dev/null && return
  if [ "$link_sql" != Yes ] || [ "$link_delay" -gt "$max_lag" ]; then
    _my_answers "$link_host" "$link_port" && return
    echo "$node has not applied all that it has received, and its source does not answer. A restart would discard its relay log" >&2
    return 1
  fi
}

# _my_set_at_runtime [CONDITION]: prints statements that repeat what somebody has changed with SET GLOBAL, except for these variables.
_my_set_at_runtime() {
  _my_raw "select concat('set global ', variable_name, ' = ', if(variable_type regexp 'INT|DOUBLE', global_value, quote(global_value)), ';')
    from information_schema.system_variables where global_value_origin = 'SQL' and read_only = 'NO' and not (${1:-false}) and variable_name not like 'gtid%pos'
    and variable_name not in ('gtid_binlog_state', 'default_master_connection', 'sql_slave_skip_counter', 'innodb_max_dirty_pages_pct')"
}

# _my_restart BEFORE [CONDITION]: with the new settings, or else with BEFORE as hawiz's file. A standby first applies what it has received,
# because its source may be lost, and a start discards the relay log. CONDITION: see _my_set_at_runtime.
_my_restart() {
  _my_link && my_again=$(_my_set_at_runtime "${2-}") || return
  my_resume=
  [ "$link_io" = No ] || [ "$my_links" = 0 ] || my_resume="$(_my_use_link) start slave io_thread;"
  [ "$link_sql" != Yes ] || my_resume="$my_resume $(_my_use_link) start slave sql_thread;"
  if [ "$link_sql" = Yes ] && [ "$link_delay" -le "$max_lag" ]; then
    sql "$(_my_use_link) stop slave io_thread" || return
    my_await_applied || { sql "$my_resume"; return 1; }
  fi
  my_stop || return
  my_failed=0
  my_start || {
    my_failed=1
    echo "MariaDB does not start with the new settings, so the former settings are restored" >&2
    printf '%s\n' "$1" | _disk_write "$my_settings" && my_start || return
  }
  printf '%s\n' "set sql_mode = ''; $my_again $my_resume" | _my_client --default-character-set=utf8mb4 --force >/dev/null 2>&1 || :
  return "$my_failed"
}

# _my_add_settings: gives the server what my_lacks prints. It is restarted only for a setting that needs it.
_my_add_settings() {
  my_find && my_lack=$(my_lacks) && my_before=$(cat "$my_settings") || return
  printf '%s\n' "$my_lack" | while read -r my_name my_x my_value; do
    [ -z "$my_name" ] || my_keep "$my_name" "$my_value" || exit
    [ -z "$my_name" ] || _my_needs_restart "$my_name" || sql "set global $my_name = $my_value" </dev/null || exit
  done || return
  if _my_needs_restart "$my_lack"; then _my_restart "$my_before"; fi
}

# _my_remove_settings LINES: the opposite of _my_add_settings, for what my_lacks has printed before it.
_my_remove_settings() {
  my_find && my_before=$(cat "$my_settings") || return
  printf '%s\n' "$1" | while read -r my_name my_x; do
    [ -z "$my_name" ] || my_keep "$my_name" || exit
    case $my_name in
      server_id) sql "set global server_id = 1" </dev/null || exit ;;
      sync_binlog | gtid_strict_mode) sql "set global $my_name = 0" </dev/null || exit ;;
    esac
  done || return
  if _my_needs_restart "$1"; then _my_restart "$my_before"; fi
}

# _my_true_role: prints the role that this node has in the replication. MariaDB's manual leaves a standby without read_only. If two nodes
# replicate from each other, only read_only tells them apart.
_my_true_role() {
  my_state=$(my_role) && _my_link || return 126
  if [ "$my_state" = standby ] || [ "$my_links" = 0 ] || _host_has_address "$vip"; then echo "$my_state"; return; fi
  my_said=$(sql "show slave hosts") || return
  if printf '%s\n' "$my_said" | cut -f 1 | grep -qxF -e "$link_source"; then echo primary; return; fi
  if [ "$link_io $link_sql" = "Yes Yes" ]; then echo standby; return; fi
  # After a restart of its source, for example by `setup`, a standby waits a minute before it connects again.
  if [ "$link_io $link_sql" = "Connecting Yes" ] && _my_answers "$link_host" "$link_port"; then echo standby; return; fi
  echo "$node takes writes, and has a connection to $link_host that does not run. If it is a standby: SET GLOBAL read_only = 1. If it is the primary: RESET SLAVE ALL" >&2
  return 1
}

# _my_password_fits: reads a password. Fails if the user that replicates exists with another one. On a standby the source counts too,
# because a change of the password may be what keeps it from replicating.
_my_password_fits() {
  IFS= read -r my_word
  [ "${#my_word}" -le 96 ] || { echo "MariaDB's replication allows a password of 96 characters at most" >&2; return 1; }
  [ "${#my_word}" -le 41 ] || echo "note: some versions of MariaDB cut the password of a replication to 41 characters at a restart" >&2
  _my_account_has_word || { [ $? = 1 ] && { _my_source_accepts_word || _my_refuse_word; }; }
}

# _my_refuse_word: prints why.
_my_refuse_word() {
  echo "the user $repl_user exists on $node with another password. Enter that password, or choose another \`repl_user\`" >&2
  return 1
}

# _my_source_accepts_word: is this a standby whose source accepts the password in my_word?
_my_source_accepts_word() {
  my_text=$(_my_login_text) && _my_follows_a_node && my_file=$(mktemp) || return 1
  (
    trap 'rm -f "$my_file"' EXIT
    printf '%s\n' "$my_text" >"$my_file" && node_login=$my_file there "$link_host" "do 0" 2>/dev/null
  )
}

# _my_account_has_word: false if the user exists on this node, and has another password than my_word.
_my_account_has_word() {
  my_x=$(_my_secret_sql <<END
select coalesce(max(authentication_string = concat('*', upper(sha1(unhex(sha1($(_my_text "$my_word"))))))), 1) from mysql.user
where user = $(_my_text "$repl_user") and plugin = 'mysql_native_password';
END
  ) || return
  [ "$my_x" = 1 ]
}

# _my_warn_of_second_user: if the standbys replicate as another user than the site file's, which does not exist.
_my_warn_of_second_user() {
  my_x=$(sql "set sql_mode = ''; select coalesce(min(user), '') from information_schema.processlist where command = 'Binlog Dump'
    and not exists (select 1 from mysql.user where user = $(_my_text "$repl_user"))") || return
  [ -z "$my_x" ] || printf '%s\n' "warning: a standby replicates as $my_x, and setup adds the user $repl_user. To use the present one, write in the site file: repl_user = \"$my_x\"" >&2
}

# _my_login_text: prints the login file for the password in my_word. Its TLS options stay, are those of the replication, or
# use what the servers offer.
_my_login_text() {
  _my_link || return
  my_tls=${link_tls:-$(_my_kept_tls)}
  [ -n "$my_tls" ] || my_tls=$(sql "select 'ssl = 1' from dual where @@require_secure_transport") || return
  if [ -z "$my_tls" ] && _my_all_have_tls; then my_tls='ssl = 1'; fi
  _my_login_head
  [ -z "$my_tls" ] || printf '%s\n' "$my_tls" | tr '|' '\n'
}

# _my_login_head: prints that file up to its password.
_my_login_head() {
  printf '%s\n' '[client]' "user = $repl_user" "password = \"$(printf '%s\n' "$my_word" | sed 's/[\\"]/\\&/g')\""
}

# _my_read_word: sets my_word to the stored password.
_my_read_word() { [ -r "$node_login" ] && my_word=$(sed -n 's/^password = "\(.*\)"$/\1/p' "$node_login" | sed 's/\\\(.\)/\1/g'); }

# _my_knows_password: is the login file up to date, does this node's server accept it, and does its source not deny it?
_my_knows_password() {
  _my_read_word && [ "$(_my_login_text)" = "$(cat "$node_login")" ] && there "$node_address" "do 0" 2>/dev/null || return 1
  ! _my_passwords_differ || return 1
  _my_follows_a_node || return 0
  case $(my_patience=2 there "$link_host" "do 0" 2>&1) in *"ERROR 1045"*) return 1 ;; esac
}

# _my_has_former_password: is this a standby whose connection or own account lacks the stored password? It is if its source refuses that one,
# because an earlier step replaces it.
_my_has_former_password() {
  _my_read_word && my_is standby >/dev/null && _my_follows_a_node || return 1
  my_said=$(my_patience=2 there "$link_host" "do 0" 2>&1) || { case $my_said in *"ERROR 1045"*) return 0 ;; *) return 1 ;; esac; }
  ! _my_account_has_word || _my_link_has_former_password
}

# _my_uses_stored_password: do the source, the own account and the connection of this standby have it?
_my_uses_stored_password() {
  _my_read_word && _my_link && there "$link_host" "do 0" && _my_account_has_word && ! _my_link_has_former_password
}

# _my_link_has_former_password: by what _my_link has read. A connection that still runs would be refused at its next login. Some versions
# keep only 41 characters in the file.
_my_link_has_former_password() {
  [ "$link_user" = "$repl_user" ] && my_find_data || return 1
  [ "$link_errno" != 1045 ] || return 0
  set -- "$my_data"/master*.info
  [ -r "$1" ] || return 1
  my_short_word=$(printf '%s\n' "$my_word" | cut -c 1-41)
  printf '%s\n' "$my_word" "$my_short_word" | grep -qxF -f - "$@" || return 0
  return 1
}

# _my_take_password: gives both the stored password. A thread that somebody has stopped stays so.
_my_take_password() {
  _my_read_word && _my_link || return
  # CHANGE MASTER discards the relay log, so the source must be able to send it again.
  there "$link_host" "do 0" || return
  if ! _my_account_has_word; then
    _my_account_hosts | while IFS= read -r my_one; do
      printf '%s\n' "set sql_log_bin = 0; set password for $(_my_text "$repl_user")@$(_my_text "$my_one") = password($(_my_text "$my_word"));"
    done | _my_secret_sql || return
  fi
  _my_link_has_former_password || return 0
  my_resume=
  [ "$link_io" = No ] && [ "$link_errno" != 1045 ] || my_resume="start slave io_thread;"
  [ "$link_sql" != Yes ] || my_resume="$my_resume start slave sql_thread;"
  printf '%s\n' "$(_my_use_link) stop slave; change master to $(_my_login); $my_resume" | _my_secret_sql &&
    _my_flush_link || return
  case $my_resume in *io_thread*sql_thread*) my_lead=$link_host && _my_await_link ;; esac
}

# _my_write_login: reads the password, and writes the login file.
_my_write_login() {
  IFS= read -r my_word
  my_text=$(_my_login_text) && _my_store_login "$my_text"
}

# _my_replace_password: the same without the server. The TLS options follow the password.
_my_replace_password() {
  IFS= read -r my_word
  my_text=$(_my_login_head && sed '1,/^password = /d' "$node_login") && _my_store_login "$my_text"
}

# _my_is_set_up_and_down: is the server down on a node that `setup` has configured? The boot guard lets no former primary start.
_my_is_set_up_and_down() { [ -e "$node_login" ] && _my_is_down && echo "its server is down"; }

# _my_store_login TEXT: makes it the login file.
_my_store_login() {
  # The boot guard is in that folder too, and may run as the user of the login.
  (umask 066 && mkdir -p "${node_login%/*}" && umask 077 && { [ ! -e "$node_login" ] || chmod go= "$node_login"; } &&
    printf '%s\n' "$1" | _disk_write "$node_login")
}

# _my_has_user: is there a user of that name who may replicate?
_my_has_user() {
  my_x=$(sql "set sql_mode = ''; select count(*) from mysql.user where user = $(_my_text "$repl_user") and repl_slave_priv = 'Y'") || return
  [ "$my_x" != 0 ]
}

# _my_is_unused: is this a new server, without data, standbys and the address?
_my_is_unused() {
  my_x=$(_my_objects) || return
  [ -z "$my_x" ] || { echo "it has databases"; return 1; }
  my_x=$(sql "select count(*) from information_schema.processlist where command like 'Binlog Dump%'") || return
  [ "$my_x" = 0 ] || { echo "it has standbys"; return 1; }
  ! _host_has_address "$vip"
}

# _my_warn_of_own_transactions: if a standby that was set up by hand has logged some. `rejoin` would refuse them only after the set-up.
_my_warn_of_own_transactions() {
  _my_link || return
  [ "$link_gtid" = No ] && [ -n "$(_my_written_by "$link_id" "$link_logged")" ] || return 0
  echo "warning: $node has logged transactions of its own, and will need a new copy. If they were only the import of the primary's dump: RESET MASTER there" >&2
}

# _my_settings_to_change: prints the lacking settings, or `nothing`. Fails if they need a restart that would lose something.
_my_settings_to_change() {
  lacks=$(my_lacks)
  if _my_needs_restart "$lacks"; then
    _my_can_restart
    # Because of this warning, an unattended `setup all` skips the node. A new installation has no clients.
    [ "$my_found_role" != primary ] || _my_is_unused >/dev/null ||
      echo "warning: MariaDB on $node restarts, and its clients lose their connections" >&2
  fi
  printf '%s\n' "${lacks:-nothing}" | tr -d ' ' | paste -sd , -
}

# _my_guard_values: prints what the boot guard needs: unit, server_id, settings file, binary logs and data directory.
_my_guard_values() {
  my_find_data
  if _my_is_down; then
    # As far as possible these are the values of the running server. Other ones would make its boot guard look outdated.
    my_data=${my_data%/}
    id=$(my_option server_id) && logs=$(_my_log) && found=$(my_option log_bin)
    # Without a name, the server derives one from log_basename, the host name or the pid file.
    case $found in '' | ON) found=$(find "$logs/" -maxdepth 1 -name '*-bin.index' ! -name '*relay-bin*' -printf '%T@ /%f\n' 2>/dev/null | sort -n | tail -n 1) ;; esac
    found=${found##*/}
    if [ -e "$logs/${found%%.*}.index" ]; then logs=$logs/${found%%.*}; else logs="$logs/*"; fi
    echo "${my_unit:-none} ${id:-1} $my_settings $logs $my_data/"
  else
    found=$(sql "select coalesce(@@log_bin_basename, concat(@@datadir, '*')), @@datadir") && id=$(sql "select @@global.server_id")
    echo "${my_unit:-none} $id $my_settings $found"
  fi
}

# _node_needed_programs: see node/packages.sh.
_node_needed_programs() { echo gzip setsid ss mariadb mariadb-binlog mariadb-dump my_print_defaults; }

# _node_ports: see node/firewall.sh.
_node_ports() { echo "$port:replication"; _node_ssh_port; }
