# Replaces the databases of a node by a copy of the primary.

# _my_own_schemas: prints the names of the server's own schemas, as a list of SQL.
_my_own_schemas() { echo "('mysql', 'information_schema', 'performance_schema', 'sys', '#mysql50#lost+found')"; }

# _my_objects_query: prints a query for the kind and name of each database, table, view, routine, trigger and event. An empty `test` comes with
# some packages.
_my_objects_query() {
  echo "select concat(kind, ' ', db, name) o from (
    select 'database' kind, schema_name db, '' name from information_schema.schemata where schema_name <> 'test' and schema_name not like '#mysql50#%'
    union all select 'table', table_schema, concat('.', table_name) from information_schema.tables
    union all select lower(type), db, concat('.', name) collate utf8_general_ci from mysql.proc
    union all select 'trigger', trigger_schema, concat('.', trigger_name) from information_schema.triggers
    union all select 'event', db, concat('.', name) collate utf8_general_ci from mysql.event) t where db not in $(_my_own_schemas) order by binary o"
}

# _my_objects [ADDRESS]: prints these objects, of this node or of the server there.
_my_objects() {
  if [ $# = 1 ]; then there "$1" "set names utf8mb4; set sql_mode = ''; $(_my_objects_query)"; else sql "set names utf8mb4; set sql_mode = ''; $(_my_objects_query)"; fi
}

# _my_size_query: prints a query for the KiB that all tables take.
_my_size_query() { echo "select coalesce(sum(data_length + index_length), 0) div 1024 from information_schema.tables"; }

# _my_may_read_all ADDRESS: has the user that replicates the privileges for a copy of that server?
_my_may_read_all() {
  _my_has_rights_at "$1" "a copy" SELECT "SHOW VIEW" TRIGGER EVENT RELOAD "BINLOG MONITOR|REPLICATION CLIENT" "REPLICATION SLAVE"
}

# _my_can_copy: may the user that replicates read everything, and does the copy fit? Without a privilege a dump leaves data out and succeeds.
_my_can_copy() {
  my_source=$(_my_primary) && _my_may_read_all "$my_source" && my_find_data || return
  command -v mariadb-dump >/dev/null || { echo "$node lacks the program mariadb-dump" >&2; return 1; }
  my_x=$(there "$my_source" "xa recover" && { _my_is_down || sql "xa recover"; }) || return
  [ -z "$my_x" ] || { echo "a prepared XA transaction is open, which a dump lacks. XA RECOVER lists it: commit it, or roll it back" >&2; return 1; }
  # What makes a dump fail, such as a view of a table that is gone, must show before the databases are dropped.
  my_x=$(_my_dump "--defaults-file=$node_login" -h "$my_source" -P "$port" --skip-ssl-verify-server-cert --no-data 2>&1 |
    grep -e '^mariadb-dump: ' -e '^the copy is not complete;$' | tail -n 2)
  case $my_x in *"the copy is not complete;")
    printf '%s\n' "the primary cannot be copied: $(printf '%s\n' "$my_x" | head -n 1)" >&2
    return 1 ;;
  esac
  my_need=$(there "$my_source" "$(_my_size_query)") || return
  aside_data=$my_data my_at=$my_data
  while [ ! -e "$my_at" ]; do my_at=$(dirname "$my_at"); done
  my_x=$(($(_host_free "$my_at") + $(_aside_size)))
  [ "$my_x" -gt "$my_need" ] || { echo "the copy needs $((my_need / 1024)) MiB, and $my_data on $node has room for $((my_x / 1024))" >&2; return 1; }
  if _my_is_down; then _my_can_renew "$my_need" || return; fi
  if [ ! -d "$my_data/mysql" ]; then
    return 0
  elif _my_has_room "$my_need"; then
    echo "note: $([ "$my_now" != down ] || echo "if it starts, ")the current data of $node will be dumped to $(_my_aside)-TIME.sql.gz" >&2
  else
    echo "note: $node has too little disk space to keep its current data, which will be deleted" >&2
  fi
}

# _my_can_keep_own_writes: fails if this node may have transactions that the primary lacks, and has no room to keep its data.
_my_can_keep_own_writes() {
  my_source=$(_my_primary) && my_need=$(there "$my_source" "$(_my_size_query)") && _my_find_files || return 126
  [ -d "$my_data/mysql" ] || _node_skip "$node has no data"
  if _my_has_room "$my_need" && { ! _my_is_down || _aside_has_room "$my_need"; }; then return 0; fi
  if ! _my_is_down && my_x=$(_my_objects) && [ -z "$my_x" ]; then return 0; fi
  my_here=$(my_has crashed 2>/dev/null) || my_here=unknown
  my_there=$(there "$my_source" "select concat(@@gtid_binlog_state, ',', @@gtid_slave_pos)") || return 126
  case $my_here in unknown | nothing | *own-*) ;; *) [ -n "$(_my_unknown "$my_here" "$my_there")" ] || return 0 ;; esac
  echo "$node may have transactions that the primary lacks, and has no room to keep them beside the copy. Free disk space, or save them" >&2
  return 1
}

# _my_copies_consistently: fails if the primary has tables that a transaction does not hold still.
_my_copies_consistently() {
  my_source=$(_my_primary) || return
  if [ -n "$(_my_table_locks)" ]; then
    printf '%s\n' "note: while the primary is read, writes wait at these tables without transactions: $(_my_tables_of "$(_my_plain_engines)")" >&2
    return 0
  fi
  my_x=$(_my_tables_of "'MEMORY'") || return
  # Each restart empties them, so applications keep only what they can make anew there.
  [ -z "$my_x" ] || printf '%s\n' "warning: a write during the copy may stop the replication of these MEMORY tables: $my_x" >&2
  my_x=$(_my_tables_of "'MyISAM', 'Aria', 'CSV', 'ARCHIVE'") || return
  [ -n "$my_x" ] || return 0
  printf '%s\n' "the copy is consistent only if no client writes to these non-transactional tables meanwhile: $my_x.\
 hawiz locks them only with the privilege LOCK TABLES, and for a database of up to 512 MiB. Stop those writes, then skip this check" >&2
  return 1
}

# _my_tables_of ENGINES: prints five tables of my_source with these engines, and the number of the others.
_my_tables_of() {
  there "$my_source" "select concat_ws(' and ', group_concat(table_schema, '.', table_name separator ', ' limit 5),
    if(count(*) > 5, concat(count(*) - 5, ' more'), null)) from information_schema.tables
    where engine in ($1) and table_schema not in $(_my_own_schemas)"
}

# _my_copies_exactly: fails if the primary has a FLOAT value that its text does not give back. A dump has only six digits of it.
_my_copies_exactly() {
  my_source=$(_my_primary) || return
  my_x=$(there "$my_source" "set names utf8mb4; set sql_mode = '';
    select concat('select ', quote(concat(table_schema, '.', table_name, '.', column_name)), ' from \`', replace(table_schema, '\`', '\`\`'),
      '\`.\`', replace(table_name, '\`', '\`\`'), '\` where cast(concat(', name, ') as float) <> ', name, ' limit 1;')
    from (select table_schema, table_name, column_name, concat('\`', replace(column_name, '\`', '\`\`'), '\`') name from information_schema.columns
      where data_type = 'float' and is_generated = 'NEVER' and table_schema not in $(_my_own_schemas)) c
    where (binary table_schema, binary table_name) not in (select table_schema, table_name from information_schema.views)") || return
  [ -n "$my_x" ] || return 0
  # The client has doubled each backslash.
  my_x=$(printf '%s\n' "set names utf8mb4; set sql_mode = '', max_statement_time = 0; $my_x" | sed 's/\\\\/\\/g' | there "$my_source") || return
  [ -n "$my_x" ] || return 0
  printf '%s\n' "a copy as SQL would round FLOAT values to six digits: $(printf '%s\n' "$my_x" | head -n 3 | paste -s -d ' ' -). Restore a copy of\
 mariadb-backup on $node, set gtid_slave_pos to its position, then: hawiz run rejoin --on $node" >&2
  return 1
}

# _my_aside: prints the beginning of the name of the file that keeps the former data. It lies beside the data directory.
_my_aside() { echo "${my_data%/}.before-clone"; }

# _my_has_room KIB: is there room for the former data beside a copy of this size?
_my_has_room() {
  my_x=$(_my_aside)
  [ -w "${my_x%/*}/" ] && [ "$(_host_free "${my_x%/*}/")" -gt $(($1 + $(du -sk "$my_data/" | cut -f 1))) ]
}

# _my_dump OPTION...: all databases as SQL. A dump that fails ends with a line that is no statement.
_my_dump() {
  mariadb-dump "$@" --all-databases --single-transaction --routines --events --triggers --hex-blob --default-character-set=utf8mb4 \
    --max-allowed-packet=1G '--ignore-database=#mysql50#lost+found' || echo "the copy is not complete;"
}

# _my_keep_aside: dumps this node's databases into a file, if it has any and there is room. Damaged tables are a reason for a copy, so they do
# not stop it.
_my_keep_aside() {
  my_need=$(there "$my_lead" "$(_my_size_query)") || return
  if my_x=$(_my_objects) && [ -z "$my_x" ] || ! _my_has_room "$my_need"; then return 0; fi
  my_file=$(_my_aside)-$(date -u +%Y%m%dT%H%M%SZ).sql.gz
  (umask 077 && set -C && _my_dump ${node_defaults:+"--defaults-file=$node_defaults"} --force | gzip -1 >"$my_file") || return
  _disk_flush "$my_file"
  echo "note: the old data of $node is kept in $my_file. Delete it when you no longer need it" >&2
}

# _my_measure FILE: passes a dump through, and writes its GTID position into FILE, and the lines and bytes of the rows of each table. Unlike a
# checksum, these do not depend on the order of the rows.
_my_measure() {
  awk -v "file=$1" '
    /^USE `/ { db = $0; table = "" }
    /^-- SET GLOBAL gtid_slave_pos=/ { split($0, part, "\047"); print "position " part[2] >file }
    /^INSERT INTO `/ && db != "USE `mysql`;" { table = substr($0, 1, index(substr($0, 14), "` ") + 13) }
    table != "" { lines[db table]++; bytes[db table] += length($0); if (/;$/) table = "" }
    { print }
    END { printf "" >file; for (t in lines) printf "%s %.0f %.0f\n", t, lines[t], bytes[t] >file }'
}

# _my_load FOLDER: drops the databases, loads those of the primary, and reads them back. Prints the position of the copy.
_my_load() {
  my_drop=$(_my_raw "select concat('drop database \`', replace(schema_name, '\`', '\`\`'), '\`;') from information_schema.schemata
    where schema_name not in $(_my_own_schemas) and schema_name not like '#mysql50#%'") || return
  my_history=$(there "$my_lead" "select '--dump-history' from information_schema.tables where table_type = 'SYSTEM VERSIONED' limit 1") || return
  if [ -n "$my_history" ] && ! mariadb-dump --help | grep -q -e --dump-history; then
    echo "note: this version of mariadb-dump does not copy the history of system-versioned tables" >&2
    my_history=
  fi
  { printf '%s\n' "set sql_log_bin = 0, foreign_key_checks = 0, max_statement_time = 0; $my_drop"
    _my_dump_primary "$1" ${my_history:+"$my_history"} | _my_measure "$1/sent"
    echo "flush privileges; flush tables; flush engine logs;"; } | _my_client --default-character-set=utf8mb4 --max-allowed-packet=1G >/dev/null || return
  # MariaDB flushes no table without transactions, and its own tables are among them.
  sync -f "$my_data/" || return
  _my_dump ${node_defaults:+"--defaults-file=$node_defaults"} ${my_history:+"$my_history"} | _my_measure "$1/kept" >/dev/null
  if ! grep -q '^position ' "$1/sent" || [ "$(sed '/^position /d' "$1/sent" | sort)" != "$(sort "$1/kept")" ]; then
    echo "the rows on $node are not those that the primary has sent" >&2
    return 1
  fi
  sed -n 's/^position //p' "$1/sent"
}

# _my_copy: a server that does not start, or that dies of its damaged files during the copy, gets a new data directory.
_my_copy() {
  _my_find_lead && _my_keep_role standby && my_find_data || return
  if ! _my_is_down || my_start; then
    _my_process || my_pid=
    my_first_pid=$my_pid
    _my_replace_data && return
    # A server that has crashed takes a moment to end.
    sleep 2
    [ -n "$my_first_pid" ] && [ ! -e "/proc/$my_first_pid/cwd" ] || return 1
  fi
  _my_renew && _my_replace_data
}

# _my_replace_data: until the copy is verified, the node has neither a connection nor a position, so nothing takes it for a standby.
_my_replace_data() {
  _my_become_standby && my_find_data && _my_link && _my_keep_tls "$link_tls" && my_new=$(_my_new_link "$all_my_link_tls") || return
  sql "$(_my_use_link) stop slave" && _my_keep_aside || return
  my_back=$(sql "select concat('set global max_allowed_packet = ', @@global.max_allowed_packet, ';',
    if(@@event_scheduler = 'ON', 'set global event_scheduler = ON;', ''))") || return
  case $my_back in *event_scheduler*) sql "set global event_scheduler = OFF" || return ;; esac
  sql "$(_my_use_link) reset slave all; reset master; set global gtid_slave_pos = '', global max_allowed_packet = 1073741824" || return
  my_work=$(mktemp -d) || return
  my_place=$(_my_load "$my_work") || my_place=failed
  rm -r "$my_work"
  _my_enable_events "" && sql "$my_back" && [ "$my_place" != failed ] || return 1
  # The earlier primaries' last transactions belong to the state, or a later failover would take them for errant ones.
  my_said=$(there "$my_lead" "select @@gtid_binlog_state") || return
  my_state=$(_my_state_at "$my_place" "$my_said")
  printf '%s\n' "$(_my_use_link) reset master; set global gtid_binlog_state = '$my_state';" \
    "set global gtid_slave_pos = '$my_place';" "change master to master_host = '$my_lead', master_port = $port, master_use_gtid = slave_pos,
    master_delay = $link_delay, $my_new;" | _my_secret_sql && _my_flush_link
}

# _my_is_whole: has this node each database, table, view, routine, trigger and event of the primary?
_my_is_whole() {
  _my_find_lead && my_here=$(_my_objects) && my_there=$(_my_objects "$my_lead") || return
  my_x=$(printf '%s\n' "$my_there" | grep -vxF -e "$my_here" | head -n 3 | paste -s -d , -)
  [ -z "$my_x" ] || { printf '%s\n' "$node lacks $my_x" >&2; return 1; }
}
