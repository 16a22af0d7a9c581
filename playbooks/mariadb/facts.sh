# What replication does not carry, or may have failed to carry, as facts that hawiz compares between the nodes.

# _my_facts CLIENTS PACKET PARTS TIME: prints them. The source has this many connections, and this max_allowed_packet. What the source uses is
# required of the target, which may have more. PARTS and TIME are those of _my_object_facts.
_my_facts() {
  my_used=other
  [ "$node" != "$from" ] || my_used=required
  sql "set names utf8mb4; set sql_mode = '', lock_wait_timeout = 2; $(_my_setting_facts) $(_my_login_facts "$my_used")" &&
    _my_object_facts "$my_used" "$3" "$4" || return
  my_x=$(_my_path "if(@@have_ssl = 'YES' and @@ssl_cert <> '', concat(if(@@ssl_cert like '/%', '', @@datadir), @@ssl_cert), '')")
  [ -z "$my_x" ] || _node_certificate_fact "$my_x"
  _my_start_faults | awk -v "node=$node" -v "class=$(_node_class_of_defect)" '{ gsub(/\t/, " "); print class "\tnext start of " node "\twould fail\t" $0 }'
  if [ "$node" = "$from" ]; then _my_role_facts; elif [ "$node" = "$to" ]; then _my_capacity_facts "$1" "$2"; fi
}

# _my_own_settings: prints a pattern for the settings that belong to one node, or that hawiz moves with the role.
_my_own_settings() {
  printf '%s' '^(server_id|server_uid|hostname|gtid_(binlog|current|slave)_(pos|state)|gtid_domain_id|read_only|report_.*' \
    '|rpl_semi_sync_.*|event_scheduler|bind_address|socket|wsrep_.*|relay_log(_(basename|index|info_file))?|log_(bin_basename|bin_index|error)' \
    '|.*_file|.*dir|ssl_(ca|capath|cert|key|crl|crlpath)|.*_(key|dir)_path|innodb_buffer_pool_(load|dump)_(now|abort)|open_files_limit)$'
}

# _my_statement_settings: prints a pattern for the settings that decide whether a client's statements work.
_my_statement_settings() { printf '%s' '^(sql_(mode|safe_updates|select_limit)|tx_read_only|autocommit)$'; }

# _my_client_settings: prints a pattern for the other settings that may change what clients get.
_my_client_settings() {
  printf '%s' '^(tx_isolation|time_zone|(character_set|collation)_server' \
    '|max_(statement_time|user_connections|join_size)|wait_timeout|default_storage_engine)$'
}

# _my_offset SECONDS: prints an expression for the offset of the server's time zone at that time. Its name depends on the day of its start.
_my_offset() { echo "time_format(timediff(from_unixtime($1), timestamp '1970-01-01 00:00:00' + interval $1 second), '%H:%i')"; }

# _my_setting_facts: prints the queries for settings, the version and plugins. A value may hold a password, as init_connect may.
_my_setting_facts() {
  echo "select case
        when variable_name in ('lower_case_table_names', 'require_secure_transport') and (global_value <> 'OFF' and '$node' = '$to' or variable_name like 'l%')
          then 'required'
        when variable_name = 'have_ssl' and global_value = 'YES' and '$node' = '$from' and $(_my_status ssl_finished_accepts) > 0 then 'required'
        when variable_name = 'skip_name_resolve' and global_value = 'OFF' and '$node' = '$from' and exists (select 1 from mysql.user
          where host regexp '^[^:]*[a-z][^:]*\$' and host <> 'localhost'
            and binary user in (select user from information_schema.processlist where host like '%:%')) then 'required'
        when variable_name in ('innodb_flush_log_at_trx_commit', 'sync_binlog', 'innodb_doublewrite') and global_value in ('1', 'ON')
          and '$node' = '$from' then 'warning'
        when variable_name regexp '$(_my_statement_settings)' then 'required'
        when variable_name = 'init_connect' then 'warning secret'
        when variable_name regexp '$(_my_client_settings)' then 'warning'
        when variable_name regexp 'password\$|secret|token|^init_' then 'other secret' else 'other' end,
      concat('setting ', lower(variable_name)), coalesce(global_value, ''), 'give both nodes the same value'
    from information_schema.system_variables where variable_scope <> 'SESSION ONLY' and variable_name not regexp '$(_my_own_settings)' order by 2;
    select if('$node' = '$from' and (plugin_name in (select plugin from mysql.user) or plugin_type = 'ENCRYPTION'
        or plugin_name in (select engine from information_schema.tables where table_schema not in $(_my_own_schemas))), 'required', 'other'),
      concat('plugin ', plugin_name), 'active', 'install it on $to' from information_schema.plugins where plugin_status = 'ACTIVE' order by 2;
    select 'other', concat('loadable function ', name), dl from mysql.func order by 2;
    select 'other secret', concat('server ', server_name), concat_ws(' ', host, port, db, username, password) from mysql.servers order by 2;
    select 'other', 'time zones', count(*) from mysql.time_zone_name;
    select if('$node' = '$from' and count(*), 'warning', 'other'), 'time zone tables', if(count(*), 'loaded', 'empty'),
      'load them with mariadb-tzinfo-to-sql, and sql_log_bin = 0' from mysql.time_zone_name;
    select 'warning', 'time zone of the host', concat($(_my_offset 1800000000), ' in January, ', $(_my_offset 1815600000), ' in July'),
      'give both hosts the same one, or set default_time_zone' from dual where @@global.time_zone = 'SYSTEM';"
}

# _my_is_local: prints the condition that the account in `host` admits no other host.
_my_is_local() { echo "host in ('localhost', '127.0.0.1', '::1', '')"; }

# _my_user_class CLASS: prints an expression for the class of a fact of `user` and `host`. A client that connects for each request is
# rarely seen, so each account for other hosts has this class. A local one, and one for replication, has it only while it is
# connected over TCP.
_my_user_class() {
  echo "if(if($(_my_is_local) or host = @@hostname,
    binary user in (select user from information_schema.processlist where host rlike '^(localhost|127[.]0[.]0[.]1|::1):'),
    binary user in (select user from mysql.user where not $(_my_is_local) and (repl_slave_priv = 'N' or insert_priv = 'Y'))
      or binary user in (select user from information_schema.processlist where host like '%:%')), '$1', 'other')"
}

# _my_account_title WORDS: prints an expression for the name of such a fact. The accounts of one user share it, because one may hide another.
_my_account_title() { echo "concat(if($(_my_is_local), 'local ', ''), '$1 ', if(user = '', 'anonymous', user))"; }

# _my_login_facts CLASS: prints the query for the logins.
_my_login_facts() {
  echo "select concat($(_my_user_class "$1"), ' secret'), $(_my_account_title 'login of'),
      concat_ws(' ', host, json_extract(priv, '\$.plugin', '\$.authentication_string', '\$.auth_or'), nullif(json_value(priv, '\$.ssl_type'), 0),
        if(json_value(priv, '\$.account_locked') in ('1', 'true'), 'locked', null)),
      'make SHOW CREATE USER and SHOW GRANTS the same on $to, with sql_log_bin = 0' from mysql.global_priv order by 2, 3;"
}

# _my_is_filter: prints the condition that `variable_name` is that of a replication filter.
_my_is_filter() { echo "variable_name regexp '^replicate_(wild_)?(do|ignore|rewrite)_'"; }

# _my_had_filter [RECORDED]: prints the condition that this standby has had a filter. SET GLOBAL stays the origin of a removed one.
_my_had_filter() {
  echo "(@@read_only and (${1-$(_filter_recorded_in_sql)} or exists (select 1 from information_schema.system_variables
    where $(_my_is_filter) and global_value_origin = 'SQL' and global_value = '')))"
}

# _my_remembers_filter: whether it has had one since its start.
_my_remembers_filter() { _my_read "select $(_my_had_filter false)" || return 126; [ "$my_answer" = 1 ]; }

# _my_shows_filter: the same, or it has one now.
_my_shows_filter() { _my_remembers_filter || { _my_link && [ -n "$link_filters" ]; }; }

# _my_offer_to_clients: prints the limits, and a short checksum of that, of the settings for statements and of the accounts for other hosts.
_my_offer_to_clients() {
  sql "select @@global.max_allowed_packet, @@max_connections, ($(_my_had_filter) ^ bit_xor(c)) % 65521 from (
    select '%' host, crc32(concat(variable_name, variable_value)) c from information_schema.global_variables
      where variable_name regexp '$(_my_statement_settings)'
    union all select host, crc32(concat_ws(' ', user, host,
      json_extract(priv, '\$.plugin', '\$.authentication_string', '\$.auth_or', '\$.ssl_type', '\$.account_locked'))) from mysql.global_priv
    union all select host, crc32(concat_ws(' ', user, host, select_priv, insert_priv, update_priv, delete_priv, execute_priv)) from mysql.user
    union all select host, crc32(concat_ws(' ', user, host, db, select_priv, insert_priv, update_priv, delete_priv, execute_priv)) from mysql.db
    union all select host, crc32(concat_ws(' ', user, host, db, table_name, table_priv)) from mysql.tables_priv) t
    where not $(_my_is_local) and host <> @@hostname"
}

# _my_role_facts: prints what the primary does and the failover does not move.
_my_role_facts() {
  sql "set names utf8mb4; set sql_mode = '';
    select 'note', concat('memory table ', table_schema, '.', table_name), 'a standby lacks the rows from before its last start'
      from information_schema.tables where engine = 'MEMORY' and table_schema not in $(_my_own_schemas) limit 20;
    select distinct 'note', concat('user ', user), 'has the privilege to write on a standby in spite of read_only'
      from information_schema.processlist where host like '%:%' and command not like 'Binlog Dump%' and exists (
        select 1 from information_schema.user_privileges where privilege_type = 'READ_ONLY ADMIN' and locate(concat(quote(user), '@'), grantee) = 1)" || return
  my_said=$(_my_followers) || return
  for my_one in $my_said; do
    if _my_node_at "$my_one" >/dev/null; then continue; fi
    my_x="hawiz does not point it to another primary"
    [ -z "$vip" ] || my_x="Without GTID it cannot follow $vip to another primary"
    printf 'note\treplica %s\t%s\n' "$my_one" "is not a node of the site file. $my_x"
  done
}

# _my_capacity_facts CLIENTS PACKET: prints what keeps the target from serving the clients of the source.
_my_capacity_facts() {
  sql "select 'required', 'room for clients', concat('max_connections is ', @@max_connections), 'raise it: $from has $1 connections'
      from dual where @@max_connections < $1;
    select 'required', 'size of packets', concat('max_allowed_packet is ', @@global.max_allowed_packet), 'raise max_allowed_packet to $2, as on $from'
      from dual where @@global.max_allowed_packet < $2;
    select 'required', 'service for clients', concat(lower(variable_name), ' is ', variable_value), 'turn it off, and restart MariaDB on $node'
      from information_schema.global_variables where variable_name in ('innodb_read_only', 'innodb_force_recovery', 'skip_networking')
      and variable_value not in ('0', 'OFF');
    select 'required', 'former filter of $node', 'may have left out rows', 'make a new copy: hawiz run clone --on $node' from dual where $(_my_had_filter);
    select 'note', 'skipped errors', concat('$node may lack rows, because slave_skip_errors is ', @@slave_skip_errors)
      from dual where @@slave_skip_errors <> 'OFF'" || return
  my_data=$(_my_path @@datadir) && my_x=$(_host_free "$my_data") || return
  [ "${my_x:-0}" -ge 32768 ] || printf 'required\tfree space\t%s KiB\t%s\n' "${my_x:-unknown}" "make room in $my_data on $node"
}

# _my_start_faults: prints why the server that runs would not start again.
_my_start_faults() {
  my_find 2>/dev/null || return 0
  if my_x=$(sql "select coalesce(group_concat(distinct dl separator ';'), '') from mysql.plugin"); then _my_refused_option "$my_x"; fi
  _my_read_options 2>/dev/null || return 0
  my_who=$(stat -c %U "$(_my_path @@pid_file)" 2>/dev/null) || return 0
  # The unit may give the server more groups than its user has.
  if _my_has_unit && [ -n "$(_host_unit "$my_unit" SupplementaryGroups)" ]; then return 0; fi
  if [ "$(id -un)" = "$my_who" ]; then set --; else set -- runuser -u "$my_who" --; fi
  "$@" true 2>/dev/null || return 0
  for my_one in ssl_cert ssl_key ssl_ca init_file; do
    case $my_one=$(_my_last_option ssl "$my_said") in ssl*=0 | ssl*=[Oo][Ff][Ff]) continue ;; esac
    my_at=$(_my_last_option "$my_one" "$my_said")
    case $my_at in /*) "$@" test -r "$my_at" || echo "$my_who cannot read $my_at ($my_one)" ;; esac
  done
}

# _my_faults_of_new_options: the same, if an option file has changed since the start. The test takes longer than all of `status`.
_my_faults_of_new_options() {
  my_find && _my_read "select @@pid_file" || return 0
  if [ -n "$node_defaults" ]; then set -- "$node_defaults" "${my_settings%/*}"; else set -- /etc/mysql /etc/my.cnf /etc/my.cnf.d; fi
  [ -z "$(find -L "$@" -maxdepth 2 -name '*.cnf' -newer "$my_answer" ! -path "$my_settings")" ] || _my_start_faults
}

# _my_refused_option PLUGINS: prints the first one, without its value. Even with --help the server opens files, so it gets an empty folder. There it
# finds no list of the installed plugins, whose options it must know.
_my_refused_option() {
  my_x=$1 && my_at=$(mktemp -d) || return 0
  my_said=$(timeout 20 "$my_server" ${node_defaults:+"--defaults-file=$node_defaults"} --help --verbose ${my_x:+"--plugin-load-add=$my_x"} \
    "--datadir=$my_at" "--aria-log-dir-path=$my_at" --skip-log-bin --skip-log-error --skip-general-log --skip-slow-query-log \
    2>&1 >/dev/null </dev/null) ||
    printf '%s\n' "$my_said" | grep -vF '[Warning]' |
    grep -oE "(unknown|ambiguous) (variable|option) '.*|Error while setting value.*|option '.*' requires an argument" |
    sed "s/=.*/'/; s/ value '.*' to / /; s/^/MariaDB refuses its configuration: /; q"
  rm -rf "$my_at"
}
