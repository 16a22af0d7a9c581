# The checks that come before the first change. Each one names the cause and the remedy.

# _ms_refuse TEXT: fails with it, unless it is empty.
_ms_refuse() { [ -z "$1" ] || { printf '%s\n' "$1" | paste -s -d ' ' - >&2; return 1; }; }

# _ms_is_supported: fails for a set-up that this playbook cannot handle.
_ms_is_supported() {
  ms_said=$(_ms_sql "select @@version") || return 1
  case $ms_said in
    *MariaDB*) _ms_refuse "$node has MariaDB. In the site file: playbook = \"mariadb\""; return ;;
    5.* | 8.0.? | 8.0.1[0-9]* | 8.0.2[0-5]*) _ms_refuse "$node has MySQL $ms_said. Upgrade it to 8.0.26 or later"; return ;;
  esac
  ms_said=$(_ms_sql "use performance_schema; select coalesce(
    (select 'It belongs to Group Replication. Change its primary with group_replication_set_as_primary() or MySQL Shell.'
      from global_variables where variable_name = 'group_replication_group_name' and variable_value <> ''),
    (select 'It belongs to a Galera cluster, which has no standbys.' from global_variables
      where variable_name = 'wsrep_provider' and variable_value <> 'none'),
    concat_ws(' ',
    if(@@gtid_mode <> 'ON', 'It has no GTIDs. Set gtid_mode = ON and enforce_gtid_consistency = ON on all nodes; for a pair that replicates,
see \"Enabling GTID Transactions Online\" in the manual of MySQL.', null),
    if(not (@@log_bin and @@log_replica_updates), 'Set log_bin and log_replica_updates, and restart it.', null),
    if(not @@persisted_globals_load, 'Remove persisted_globals_load = OFF, and restart it.', null),
    if(@@bind_address not in ('*', '0.0.0.0', '::') and ('$vip' <> '' or @@bind_address in ('127.0.0.1', 'localhost', '::1')),
      concat('It listens only at ', @@bind_address, '. Set bind_address = 0.0.0.0, and restart it.'), null),
    (select 'It has a named channel. Replicate through the default channel only.' from replication_connection_configuration
      where channel_name <> '' limit 1)))") || return 126
  _ms_refuse "$ms_said" && _ms_has_no_filter && _ms_has_known_source && _manager_is_absent
}

# _ms_has_no_filter: fails if this server leaves out a part of the data when it replicates or logs.
_ms_has_no_filter() { _ms_replicates_all && _ms_logs_all; }

# _ms_replicates_all: fails if it has a replication filter.
_ms_replicates_all() {
  ms_said=$(_ms_sql "use performance_schema; select concat('$node has the filter ', filter_name,
      ', so a standby lacks data. Remove it, and copy the standby anew: hawiz run clone') from
    (select filter_name, filter_rule from replication_applier_filters union select filter_name, filter_rule
      from replication_applier_global_filters) f where filter_rule <> '' limit 1") || return 126
  _ms_refuse "$ms_said"
}

# _manager_parts: see node/managers.sh.
_manager_parts() {
  manager_folders=$(_ms_sql "select @@datadir" 2>/dev/null) || manager_folders=$(_rp_noted data)
  manager_guard=$(_guard_name) manager_addresses=$vip manager_server=mysql manager_units=$(_rp_unit) manager_instance=$manager_folders
}

# _ms_logs_all: fails if the binary log leaves out a database that has tables.
_ms_logs_all() {
  ms_said=$(_ms_sql "show binary log status" 2>/dev/null || _ms_sql "show master status") || return 126
  set -- "$(_ms_text "$(printf '%s\n' "$ms_said" | head -n 1 | cut -f 3)")" "$(_ms_text "$(printf '%s\n' "$ms_said" | head -n 1 | cut -f 4)")"
  [ "$1$2" != "''''" ] || return 0
  ms_said=$(_ms_sql "select concat('binlog_do_db or binlog_ignore_db keeps the database ', table_schema,
      ' from the standbys. Remove that option. They then still lack its rows, until: hawiz run clone')
    from information_schema.tables where table_schema not in $(_ms_system_schemas)
      and if($1 <> '', not find_in_set(table_schema, $1), find_in_set(table_schema, $2)) limit 1") || return 126
  _ms_refuse "$ms_said"
}

# _ms_system_schemas: prints them as a list of SQL.
_ms_system_schemas() { echo "('mysql', 'sys', 'information_schema', 'performance_schema')"; }

# _ms_has_known_source: fails if a change of the role would end a replication from elsewhere, or weaken its TLS.
_ms_has_known_source() {
  _ms_link || return
  [ -n "$ms_host" ] || return 0
  case $ms_verifies:$follow in :* | *SOURCE_SSL_CA*) ;; *)
    _ms_refuse "$node verifies its source with $ms_verifies. Add SOURCE_SSL_CA and its other TLS options to \`follow\` in the site file"; return ;;
  esac
  # An attested node is not among the nodes of the run.
  for ms_other in $vip ${from_address-} $(_rp_noted follows) $(printf '%s\n' "$all_address" | cut -d ' ' -f 2); do
    if _ms_is_same_host "$ms_host" "$ms_other"; then return 0; fi
  done
  _ms_refuse "$node replicates from $ms_host, which is the address of no node of this run. Correct that, or the site file"
}

# _rp_can_promote: fails if the promotion would not end, and warns of events that would not run.
_rp_can_promote() {
  if _rp_is down; then _guard_is_possible || _ms_refuse "MySQL is down on $node, and has no unit. Start it"; return; fi
  # A primary needs no promotion, and its binary log gives no answer while a commit is blocked.
  [ "$rp_role" != primary ] || return 0
  _ms_is_supported || return
  [ -n "${from-}" ] || _ms_note_disabled_events
  _ms_sql "select 'warning: $node lacks the plugin rpl_semi_sync_source, so commits are asynchronous while it is the primary'
    from performance_schema.global_variables where variable_name like 'rpl_semi_sync_%_enabled'
    having sum(variable_value = 'ON') and not sum(variable_name rlike 'source|master')" >&2 || return 126
  if [ "$ms_delay" != 0 ] && { [ "$ms_io" = Yes ] || ! _ms_has_applied; }; then
    _ms_refuse "$node delays transactions by $ms_delay s. There: START REPLICA; STOP REPLICA SQL_THREAD;
CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0; START REPLICA"
  elif [ "$ms_applier" = No ] && ! _ms_has_applied; then
    _ms_refuse "$(_ms_sql "select concat('$node cannot apply its relay log. Remove the cause, then run START REPLICA SQL_THREAD there. Its last error: ', last_error_message)
      from performance_schema.replication_applier_status_by_worker where last_error_number <> 0 limit 1")"
  fi
}

# _ms_is_no_writable_replica: such a server counts as a second primary. One that has written itself may be the real one.
_ms_is_no_writable_replica() {
  ms_said=$(_ms_sql "select host from performance_schema.replication_connection_configuration
    where host <> '' and not @@read_only and not locate(@@server_uuid, @@global.gtid_executed)" 2>/dev/null) || _node_skip "the server does not answer"
  [ -n "$ms_said" ] || return 0
  echo "$node replicates from $ms_said, but lacks read_only. If it is the standby: hawiz deactivate --on $node"
  return 1
}

# _ms_holder WHAT CONDITION: prints a query that names the oldest connection with such a metadata lock. One that only waits for a lock is no cause.
_ms_holder() {
  echo "select concat('connection ', processlist_id, ' of ', processlist_user, ' $1. Wait for its end, or on $node: KILL ', processlist_id)
    from performance_schema.metadata_locks l join performance_schema.threads on thread_id = owner_thread_id
    where lock_status = 'GRANTED' and processlist_id <> connection_id() and name = 'thread/sql/one_connection' and $2
    order by processlist_time desc limit 1"
}

# _ms_read_lock_holder: prints that query for the global read lock.
_ms_read_lock_holder() { _ms_holder "holds the global read lock" "object_type = 'GLOBAL' and lock_type = 'SHARED'"; }

# _ms_table_lock_holder: prints that query for a table for which another connection waits.
_ms_table_lock_holder() {
  _ms_holder "holds a table lock for which others wait" "object_type = 'TABLE' and coalesce(processlist_state, '') not like 'Waiting for % lock'
    and (object_schema, object_name) in (select object_schema, object_name from performance_schema.metadata_locks where lock_status = 'PENDING')"
}

# _ms_blockers: prints `ID USER` of each connection with the global read lock, or with a lock for which the replication waits.
_ms_blockers() {
  _ms_sql "use performance_schema; select distinct processlist_id, processlist_user
    from metadata_locks join threads on thread_id = owner_thread_id
    where @@read_only and lock_status = 'GRANTED' and processlist_id <> connection_id() and name = 'thread/sql/one_connection'
      and (object_type = 'GLOBAL' and lock_type = 'SHARED' or object_type = 'TABLE' and (object_schema, object_name) in (
        select object_schema, object_name from metadata_locks join threads on thread_id = owner_thread_id
        where lock_status = 'PENDING' and name rlike '^thread/sql/(replica|slave)_'))" || return 126
}

# _ms_has_blockers: whether there are any. Names them.
_ms_has_blockers() {
  _rp_is standby >/dev/null && ms_said=$(_ms_blockers) && [ -n "$ms_said" ] || return 1
  printf '%s\n' "$ms_said" | _node_name_sessions
}

# _ms_has_lasting_blockers: the same after a second. A shorter conflict ends by itself.
_ms_has_lasting_blockers() { _ms_has_blockers >/dev/null && sleep 1 && _ms_has_blockers; }

# _ms_end_blockers: ends and names those connections.
_ms_end_blockers() { _ms_blockers | _standby_end_sessions _ms_sql; }

# _ms_has_no_long_write: super_read_only waits for each statement that writes, and for LOCK TABLES. The global read lock holds up a promotion.
# A write that waits has its lock too, so each cause of a wait comes first.
_ms_has_no_long_write() {
  ms_long="object_type = 'GLOBAL' and lock_type = 'INTENTION_EXCLUSIVE' and processlist_time >= 5"
  ms_said=$(_ms_sql "select coalesce(($(_ms_read_lock_holder)), (select coalesce(
      (select concat('commits wait for a semi-synchronous standby. ', $(_ms_semi_sync_remedy)) from information_schema.processlist
        where state like '%semi-sync ACK%' and time >= 5 limit 1),
      ($(_ms_table_lock_holder)),
      (select concat('connection ', processlist_id, ' of ', processlist_user, ' holds a row lock for which a write waits. Wait for its end, or on $node: KILL ',
        processlist_id) from performance_schema.data_lock_waits join performance_schema.threads on thread_id = blocking_thread_id
        where thread_id not in (select requesting_thread_id from performance_schema.data_lock_waits) limit 1), own)
    from (select ($(_ms_holder "has been writing or locking for over 5 s" "$ms_long")) own) w where own is not null), '')") || return 126
  _ms_refuse "$ms_said"
}

# _ms_takes_writes: fails if a commit would not be acknowledged. A long statement also passes through the states of a wait, so
# a client counts as blocked only if nothing is committed for a second.
_ms_takes_writes() {
  ms_waiting="from information_schema.processlist where time >= 5
    and (state rlike '^Waiting for (commit lock|global read lock|handler commit|semi-sync ACK|disk space)'
      or time >= 10 and state like 'Waiting for table % lock' and info rlike '^[[:space:]]*(insert|update|delete|replace)')"
  ms_said=$(_ms_sql "use performance_schema; set @before = @@global.gtid_executed; do sleep(exists(select 1 $ms_waiting));
    select coalesce(if(@@read_only, 'it is read-only', null),
      if(@@global.transaction_read_only, 'transactions are read-only (transaction_read_only)', null),
      ($(_ms_read_lock_holder)),
      ($(_ms_waiting_commits)),
      (select concat('nothing is committed, and a client has waited for ', time, ' s: ', case
          when state like '%handler commit' then concat(state, '. After a full disk, MySQL tries again within a minute')
          when state like '%semi-sync%' then concat('commits wait for a semi-synchronous standby. ', $(_ms_semi_sync_remedy))
          when state like 'Waiting for table%' then coalesce(($(_ms_table_lock_holder)), state) else state end)
        $ms_waiting and @before = @@global.gtid_executed order by state like '%semi-sync%' desc, time desc limit 1), '')") || {
    if _rp_is down >/dev/null; then echo "it is down" >&2; return 1; fi
    return 126
  }
  _ms_refuse "$ms_said"
}

# _ms_privileges: prints a query for the privileges on data, with the columns User, Host and granted.
_ms_privileges() {
  echo "select User, Host, concat_ws(' ', '*', Select_priv, Insert_priv, Update_priv, Delete_priv, Execute_priv, account_locked) granted from mysql.user
    union all select User, Host, concat_ws(' ', Db, Select_priv, Insert_priv, Update_priv, Delete_priv, Execute_priv, Create_priv) from mysql.db
    union all select User, Host, concat_ws(' ', Db, Table_name, Table_priv) from mysql.tables_priv"
}

# _ms_had_filter: prints the condition that this standby has had a filter. A removed one stays in the list, without a rule.
_ms_had_filter() {
  echo "(@@read_only and ($(_filter_recorded_in_sql) or exists(select 1 from performance_schema.replication_applier_filters where filter_rule = '')))"
}

# _ms_shows_filter: whether it has one now, or has had one since its start.
_ms_shows_filter() { [ "$(_ms_sql "select @@read_only and exists(select 1 from performance_schema.replication_applier_filters)")" = 1 ]; }

# _ms_offer_to_clients: prints a checksum of that, of sql_mode, and of the accounts for other hosts.
_ms_offer_to_clients() {
  _ms_sql "select $(_ms_had_filter) ^ crc32(@@global.sql_mode) ^ bit_xor(crc32(concat_ws(' ', User, Host, granted))) from ($(_ms_privileges)) p
    where Host not in ('localhost', '127.0.0.1', '::1')"
}

# _ms_faults_of_new_options: prints the option that the next start would refuse, if an option file has changed since the start. The test
# loads no installed plugin, so it also refuses their options.
_ms_faults_of_new_options() {
  ms_said=$(_ms_sql "select @@pid_file") && ms_server=$(readlink "/proc/$(cat "$ms_said")/exe") || return 0
  ms_file_options=$(tr '\0' '\n' <"/proc/$(cat "$ms_said")/cmdline" | grep -m 1 '^--defaults-' || :)
  [ -n "$(find -L /etc/mysql /etc/my.cnf /etc/my.cnf.d ${ms_file_options:+"${ms_file_options#*=}"} -maxdepth 2 -name '*.cnf' -newer "$ms_said")" ] || return 0
  ms_said=$(timeout 20 "$ms_server" ${ms_file_options:+"$ms_file_options"} --validate-config 2>&1 </dev/null |
    sed -n "s/.*unknown \(variable '\|option '--\)\([-_.A-Za-z0-9]*\).*/\2/p" | head -n 1)
  [ -z "$ms_said" ] || _ms_sql "select 'MySQL refuses its configuration: unknown option $ms_said' from dual where not exists (
    select 1 from (select variable_name name from performance_schema.global_variables union select plugin_name from information_schema.plugins) n
    where lower(name) = lower(replace('$ms_said', '-', '_')))"
}

# _ms_facts: prints what must be alike on both nodes. An account is required if its user has connected to the primary.
_ms_facts() {
  _ms_sql "select 'warning', 'version', substring_index(@@version, '.', 2), 'an older server may not follow a newer one';
    select 'required', concat('database ', table_schema), concat(count(*), ' tables'), 'wait for the standby, or make a new copy: hawiz run clone'
      from information_schema.tables where table_schema not in $(_ms_system_schemas) group by table_schema;
    select 'required', concat(kind, ' of ', db), count(*), 'a dump needs --routines and --events. Make a new copy: hawiz run clone' from
      (select 'routines' kind, routine_schema db from information_schema.routines union all select 'events', event_schema from information_schema.events
        union all select 'triggers', trigger_schema from information_schema.triggers) o where db not in $(_ms_system_schemas) group by kind, db;
    select if(not @@read_only and concat(user, '@', host) <> current_user() and exists(select 1 from performance_schema.users u
        where cast(u.user as binary) = cast(a.user as binary)), 'required', 'warning'),
      concat('account ', user, '@', host), 'exists', 'create it on both nodes'
      from mysql.user a where (Repl_slave_priv = 'N' or Select_priv = 'Y') and user not like 'mysql.%';
    select if(not @@read_only and exists(select 1 from performance_schema.users u where cast(u.user as binary) = cast(p.User as binary))
        and concat(User, '@', Host) <> current_user(), 'required', 'other'),
      concat('privileges of ', User, '@', Host), concat('checksum ', bit_xor(crc32(granted))), 'make SHOW GRANTS the same on both nodes'
      from ($(_ms_privileges)) p where (User, Host) in (select User, Host from mysql.user where Repl_slave_priv = 'N' or Insert_priv = 'Y')
        and User not like 'mysql.%' group by User, Host;
    select 'required', 'former filter of $node', 'may have left out rows', 'make a new copy: hawiz run clone --on $node' from dual where $(_ms_had_filter);
    select 'warning', concat('table ', table_schema, '.', table_name), engine, 'a restart of the standby makes an errant transaction. Use InnoDB'
      from information_schema.tables where not @@read_only and table_schema not in $(_ms_system_schemas) and engine = 'MEMORY';
    select 'warning', concat('plugin ', plugin_name), 'installed', 'install it on both nodes'
      from information_schema.plugins where plugin_library is not null and plugin_status = 'ACTIVE';
    select if(variable_name = 'sql_mode', 'required', 'warning'), concat('setting ', variable_name), if(variable_value = '', '(empty)', variable_value), 'set it alike on both nodes'
      from performance_schema.global_variables where variable_name in ('sql_mode', 'time_zone', 'collation_server', 'max_connections',
        'max_allowed_packet', 'lower_case_table_names', 'require_secure_transport', 'sync_binlog', 'innodb_flush_log_at_trx_commit')" || return 126
}
