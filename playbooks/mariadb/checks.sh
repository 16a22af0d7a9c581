# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# The checks that come before the first change. Each one names the cause and the remedy.

# _manager_parts: see node/managers.sh.
_manager_parts() {
  my_find_data || return
  manager_guard=$(_guard_name) manager_addresses=$vip manager_folders=$my_data manager_server=mysql manager_units=$my_unit manager_instance=$my_data
}

# _my_no_manager: fails if another program decides which node is the primary or has the address.
_my_no_manager() {
  _manager_is_absent || return
  if _my_is_down; then my_x=$(my_option wsrep_on); else
    _my_read "show global variables like 'wsrep_on'" && my_x=${my_answer#*[[:space:]]}
  fi || return
  ! _my_is_on "$my_x" || { echo "$node belongs to a Galera cluster (wsrep_on). This playbook does not support that" >&2; return 1; }
}

# _my_supported [LINE]: fails for a set-up that this playbook cannot handle. LINE: `NAME ADDRESS` of a lost node.
# shellcheck disable=SC2120
_my_supported() { _my_has_known_layout "$@" && { [ "$my_state" = down ] || _my_has_no_filter; }; }

# _my_has_known_layout [LINE]: the same for the version, the port and the sources.
_my_has_known_layout() {
  _my_no_manager || return
  _my_is_down || :
  my_state=$my_now
  if [ "$my_state" = down ]; then echo "not applicable: the server is down" >&2; return 0; fi
  _my_read "select concat_ws(' ', @@version, @@port)" || return
  my_x=$my_answer
  case $my_x in
    [0-9].* | 10.[0-4].*) echo "$node has version ${my_x% *}. This playbook needs MariaDB 10.5 or later" >&2; return 1 ;;
    *" $port") ;;
    *) echo "MariaDB on $node has port ${my_x##* }, and the input \`port\` is $port" >&2; return 1 ;;
  esac
  _my_link || return
  if [ "$my_links" -gt 1 ]; then
    echo "$node replicates from $my_links sources. This playbook supports one: a failover would not move the others" >&2
    return 1
  fi
  if [ "$my_links $my_state" = "1 primary" ] && ! _my_node_at "$link_host" "${1-}" >/dev/null; then
    echo "$node takes writes and replicates from the source $link_host, which is not a node of the site file. A failover would not move that connection" >&2
    return 1
  fi
}

# _my_hides_writes: whether this server is a primary whose binary log leaves out some databases.
_my_hides_writes() {
  ! _my_is_down && [ "$my_now" = primary ] && _my_read_fields "show master status" || return 1
  local _lines="$my_answer" _line
  while _host_next_line; do
    case $_line in *Binlog_*_DB:\ ?*) return 0 ;; esac
  done
  return 1
}

# _my_has_no_filter: fails if this server leaves out a part of the data when it replicates or logs.
_my_has_no_filter() {
  _my_read "select coalesce(group_concat(' ', lower(variable_name), '=', variable_value separator ''), '') from information_schema.global_variables
    where variable_name regexp '^(replicate|binlog)_(wild_)?(do|ignore|rewrite)_' and variable_value <> ''
      or variable_name = 'replicate_events_marked_for_skip' and variable_value <> 'REPLICATE'" || return 126
  my_filters=$my_answer
  _my_link && _my_read_fields "show master status" || return 126
  local _lines="$my_answer" _line
  my_x=${link_filters:-$my_filters}
  while _host_next_line; do
    case $_line in *Binlog_*_DB:\ ?*) _line=Binlog_${_line#*Binlog_} my_x="$my_x ${_line%%: *}=${_line#*: }" ;; esac
  done
  [ -n "$my_x" ] || return 0
  my_said=$(my_lacks | grep -e log_bin -e log_slave_updates -e bind_address | paste -s -d , -)
  printf '%s\n' "$node has a replication filter, so a standby lacks data:$my_x. Remove it, and copy the standby anew with \`hawiz run clone\`${my_said:+. To save a second restart, also set $my_said}" >&2
  return 1
}

# _my_lacking_rights GRANTS RIGHT...: prints the rights on *.* that the output of SHOW GRANTS lacks. A|B means one of the two.
_my_lacking_rights() {
  local _lines="$1" _line right has='' lacks=''
  while _host_next_line; do
    case $_line in 'GRANT '*' ON *.* TO '*) _line=${_line#GRANT } has="$has, ${_line% ON \*.\* TO *}," ;; esac
  done
  shift
  case $has in *", ALL PRIVILEGES,"*) return ;; esac
  for right; do
    case $has in *", ${right%|*},"* | *", ${right#*|},"*) ;; *) lacks=${lacks:+$lacks,}${right%|*} ;; esac
  done
  echo "$lacks"
}

# _my_has_rights_at ADDRESS PURPOSE PRIVILEGE...: fails if the user that replicates lacks one of them on that primary.
_my_has_rights_at() {
  my_rights_at=$1 my_purpose=$2
  shift 2
  my_said=$(there "$my_rights_at" "show grants") || return
  my_x=$(_my_lacking_rights "$my_said" "$@")
  [ -n "$my_x" ] || return 0
  my_who=$(there "$my_rights_at" "select concat(quote(substring_index(current_user(), '@', 1)), '@', quote(substring_index(current_user(), '@', -1)))")
  printf '%s\n' "$repl_user lacks privileges for $my_purpose. On the primary: GRANT $my_x ON *.* TO $my_who" >&2
  return 1
}

# _my_can_change_role: has hawiz all that it needs to give this node another role?
_my_can_change_role() {
  _my_can_keep && _my_keeps_role || return
  if _my_is_down; then return 0; fi
  my_said=$(sql "show grants") || return
  my_x=$(_my_lacking_rights "$my_said" RELOAD PROCESS SELECT EVENT SUPER "CONNECTION ADMIN|SUPER" "READ_ONLY ADMIN|SUPER")
  [ -z "$my_x" ] || { echo "the login of hawiz at MariaDB on $node lacks the privileges $my_x" >&2; return 1; }
}

# _my_would_start_again: fails if the server would not start again, or if any connection would start it.
_my_would_start_again() {
  my_find || return
  if _my_has_unit && _host_unit_is "$my_unit" LoadState masked; then
    echo "MariaDB of $node would not start again: systemctl unmask $my_unit" >&2
    return 1
  fi
  _my_has_no_socket_unit >&2
}

# _my_is_prompt: fails for a standby that is kept behind on purpose.
_my_is_prompt() {
  [ "$link_delay" -gt "$max_lag" ] || return 0
  echo "$node is a delayed standby (MASTER_DELAY = $link_delay), so its promotion may wait that many seconds. Choose another standby if there is one" >&2
  return 1
}

# _my_is_unlocked SECONDS SQL: fails while the global read lock holds up writes, a promotion or this SQL.
_my_is_unlocked() {
  my_said=$(_my_try_write "$1" "$2" 2>&1) && return
  case $my_said in
    *"ERROR 1205"*) sql "select 'read_only is being set on $node; its global read lock waits for a write that has not ended'
      from information_schema.processlist where info = 'set global read_only = 1' limit 1" | grep . >&2 || _my_blocker global >&2 ;;
    *) printf '%s\n' "$my_said" >&2 ;;
  esac
  return 1
}

# _my_uses_gtid: fails for a standby that cannot follow another primary, because it counts in the log of this one.
_my_uses_gtid() {
  if _my_is_down; then return 0; fi
  _my_link || return
  [ "$link_gtid" != No ] || { echo "$node replicates without GTID: hawiz run rejoin --on $node" >&2; return 1; }
}

# _my_primaries SECONDS: prints the address of each other node that answers in this time, and takes writes.
_my_primaries() {
  printf '%s\n' "$all_address" | while read -r my_name my_at; do
    [ "$my_name" != "$node" ] || continue
    case $(my_patience=$1 there "$my_at" "select @@global.read_only") in 0 | OFF) echo "$my_at" ;; esac &
  done | cat
}

# _my_only_primary: prints the primary's own address. Of two primaries, nothing here tells which one the clients use.
_my_only_primary() {
  my_at=$(_my_primaries 3 | paste -s -d ' ' -)
  case $my_at in
    '') echo "$node finds no primary: no other node accepts both the login of $repl_user and writes" >&2 ;;
    *' '*) echo "several nodes take writes: $my_at. First run \`hawiz deactivate\` on each one that is not the primary" >&2 ;;
    *) echo "$my_at"; return 0 ;;
  esac
  return 1
}

# _my_primary: prints an address at which the primary answers this node. While this node has the virtual IP, that leads to itself.
_my_primary() {
  [ -e "$node_login" ] || { echo "$node has no password for the primary: hawiz setup --on $node" >&2; return 1; }
  [ -n "$vip" ] || { _my_only_primary; return; }
  my_at=$vip
  if _host_has_address "$vip"; then my_at=$(printf '%s\n' "$peers_address" | cut -d ' ' -f 2); fi
  for my_one in $my_at; do
    my_x=$(there "$my_one" "select @@global.read_only" 2>&1 | tail -n 1)
    case $my_x in 0 | OFF) echo "$my_one"; return 0 ;; 1 | ON) my_x="$my_one is read_only" ;; esac
  done
  if [ "$my_at" != "$vip" ] && _my_is_down; then
    echo "$node cannot reach a primary, because it holds $vip while its own server is down. First run: hawiz deactivate --on $node" >&2
    return 1
  fi
  case $my_x in
    *1045* | *"1130 "*) my_x="$my_x. To correct a password: hawiz setup all. To add an account for $node: hawiz run setup-server --on PRIMARY" ;;
  esac
  printf '%s\n' "$node reaches no primary: $my_x" >&2
  return 1
}

# _my_can_connect: can this node be a standby of the primary, whatever data it has?
_my_can_connect() {
  _my_has_storage && _my_can_change_role && _my_ids_differ "$all_my_server_id" "$node" && _my_choose_tls "$all_my_link_tls" >/dev/null || return
  my_source=$(_my_primary) || return
  my_said=$(there "$my_source" "select @@global.server_id, @@log_bin + 0") || return
  [ "${my_said#*[[:space:]]}" = 1 ] || { echo "the primary writes no binary log. It needs \`hawiz setup\`" >&2; return 1; }
  my_source_id=${my_said%[[:space:]]*}
  _my_has_rights_at "$my_source" replication "REPLICATION SLAVE" || return
  if _my_is_down; then return 0; fi
  _my_link || return
  [ "$my_links" = 0 ] || [ "$link_source" = "$my_source_id" ] || _my_node_at "$link_host" >/dev/null ||
    { echo "$node replicates from the source $link_host, which is not a node of the site file. To end that: STOP SLAVE; RESET SLAVE ALL" >&2; return 1; }
}

# _my_can_continue: does the primary's log continue what this node has? For a node that is down, my_follow asks again after the start.
_my_can_continue() {
  if _my_is_down; then _my_files_can_continue; return; fi
  my_source=$(_my_primary) && my_here=$(my_has) && _my_link || return
  [ "$link_gtid" != No ] || _my_translate >/dev/null || return
  my_there=$(there "$my_source" "select concat(@@gtid_binlog_state, ',', @@gtid_slave_pos)") || return
  my_x=$(_my_unknown "$(_my_written_by "$link_id" "$link_logged")" "$my_there")
  [ -n "$my_x" ] || my_x=$(_my_beyond "$my_here" "$my_there")
  if [ -n "$my_x" ]; then
    echo "$node has transactions that the primary's log lacks (GTID $my_x). To copy the primary: hawiz run clone --on $node$([ "$link_gtid" != No ] ||
      echo ". If they were only the import of its dump: RESET MASTER on $node")" >&2
    return 1
  fi
  [ "$link_gtid" = No ] || _my_lacks_none_of_its_own "$(_my_beyond "$(_my_written_by "$link_id" "$my_there")" "$my_here")" || return
  [ "$link_gtid" = No ] || [ "$link_io" = Yes ] || _my_has_no_gap "$my_here" || return
  [ "$my_links $my_here" = "0 nothing" ] || return 0
  my_x=$(_my_objects) && my_said=$(_my_objects "$my_source") || return
  [ -z "$my_x$my_said" ] ||
    { echo "$node has no GTID, so nothing shows that it has the primary's data. To copy the primary: hawiz run clone --on $node" >&2; return 1; }
}

# _my_no_errant STATE: fails if this standby has ever written a transaction that the primary, which has this state, never had.
_my_no_errant() {
  my_said=$(sql "select @@global.server_id, @@gtid_binlog_state") || return
  _my_lacks_none_of_its_own "$(_my_forgotten "${my_said%%[[:space:]]*}" "${my_said#*[[:space:]]}" "$1")" || return
  my_x=$(_my_unknown "$(_my_written_by "${my_said%%[[:space:]]*}" "${my_said#*[[:space:]]}")" "$1")
  [ -n "$my_x" ] || return 0
  echo "$node has transactions of its own (errant GTID $my_x), so its data may differ. Copy it anew: hawiz run clone --on $node. If you know that its data is right: RESET MASTER there" >&2
  return 1
}

# _my_files_can_continue: the same by the binary log of a server that is down. It fails only if that is certain.
_my_files_can_continue() {
  if my_find_data 2>/dev/null && [ -x "$my_data" ] && [ ! -e "$my_data/mysql" ]; then
    echo "$node has no system tables in $my_data, so MariaDB cannot start. To copy the primary: hawiz run clone --on $node" >&2
    return 1
  fi
  # Crash recovery of a semi-synchronous standby removes transactions from the log.
  case $(my_option rpl_semi_sync_slave_enabled) in '' | 0 | OFF | off) my_how=crashed ;; *) my_how= ;; esac
  my_source=$(_my_primary) && my_here=$(my_has "$my_how" 2>/dev/null) || return 0
  my_there=$(there "$my_source" "select concat(@@gtid_binlog_state, ',', @@gtid_slave_pos)") || return 0
  my_x=$(_my_unknown "$(_my_last_in_domains "$my_here" "$my_here")" "$my_there")
  if [ -n "$my_x" ]; then
    echo "$node has transactions that the primary's log lacks (GTID $my_x). To copy the primary: hawiz run clone --on $node" >&2
    return 1
  fi
  _my_lacks_none_of_its_own "$(_my_forgotten "$(my_option server_id)" "$my_here" "$my_there")" || return
  case $(my_option log_slave_updates) in 1 | ON | on) _my_has_no_gap "$my_here" ;; esac
}

# _my_lacks_none_of_its_own LIST: fails unless it is empty. A standby skips each transaction that has its own server_id, without an error.
_my_lacks_none_of_its_own() {
  [ -n "$1" ] || return 0
  echo "$node lacks transactions that it once wrote (up to GTID ${1%%,*}), as after a restore, and replication skips them. To copy the primary: hawiz run clone --on $node" >&2
  return 1
}

# _my_has_no_gap LIST: fails if my_source has purged a binary log with transactions after these.
_my_has_no_gap() {
  my_x=$(_my_log_begins there "$my_source" 2>/dev/null) || return 0
  my_x=$(_my_beyond "$(_my_last_in_domains "$my_x" "$1")" "$1")
  [ -n "$my_x" ] || return 0
  echo "the primary has purged the binary logs up to GTID $my_x, which $node needs. To copy the primary: hawiz run clone --on $node" >&2
  return 1
}

# _my_log_begins COMMAND...: prints the GTIDs before the oldest binary log of the server that this command asks.
_my_log_begins() {
  my_x=$("$@" "show binary logs" | awk 'NR == 1 { print $1 }') && "$@" "set sql_mode = ''; select binlog_gtid_pos($(_my_text "$my_x"), 4)"
}

# _my_log_reaches_back LINES: fails if one of the lines `NODE APPLIED` is before the beginning of this node's log. That node could not follow it.
_my_log_reaches_back() {
  my_first=$(_my_log_begins sql) || return
  printf '%s\n' "$1" | while read -r my_one my_here; do
    case $my_one in "$node" | "$from") continue ;; esac
    if [ "$my_here" = - ] || [ -z "$(_my_beyond "$my_first" "$my_here")" ]; then continue; fi
    echo "$my_one is behind the start of the binary log of $node (GTID $my_first), and could not replicate from it. Wait until it catches up, or clone it afterwards" >&2
    exit 1
  done
}

# _my_last_transaction: prints the GTIDs that this node has.
_my_last_transaction() {
  my_here=$(my_has) || return
  echo "${my_here%,own-*}"
}

# _my_has_no_long_write: fails if a statement that changes data is running, and does not end within ten seconds. read_only waits that long
# for it, and holds up all other writes meanwhile.
_my_has_no_long_write() {
  my_writes=true
  for my_pause in 0 0.1 0.4 0.5 1 2 2 2 2; do
    sleep "$my_pause"
    my_said=$(sql "select query_id, coalesce((select concat('session ', b.trx_mysql_thread_id, ' holds a row lock for which a write has waited ', time,
          ' s. Wait for its end, or on $node: KILL ', b.trx_mysql_thread_id)
        from information_schema.innodb_lock_waits join information_schema.innodb_trx b on b.trx_id = blocking_trx_id
          join information_schema.innodb_trx w on w.trx_id = requesting_trx_id
        where w.trx_mysql_thread_id = p.id and b.trx_state <> 'LOCK WAIT' and b.trx_mysql_thread_id limit 1),
        concat('session ', id, ' of ', user, ' has been writing for ', time, ' s. Wait for its end, or on $node: KILL ', id)), state
      from information_schema.processlist p where $my_writes and id <> connection_id() and info is not null
        and (regexp_replace(info, '(?s)/[*].*?[*]/', '') rlike '(?i)^[[:space:]]*(insert|update|delete|replace|load|alter|create|optimize|repair)'
          or id in (select trx_mysql_thread_id from information_schema.innodb_trx where trx_tables_locked > 0 and trx_tables_in_use > 0))
      order by coalesce(state, '') like 'Waiting for%', time desc") || return
    [ -n "$my_said" ] || return 0
    my_writes="query_id in ($(printf '%s\n' "$my_said" | cut -f 1 | paste -s -d , -))"
  done
  my_write=$(printf '%s\n' "$my_said" | head -n 1)
  _my_cause_of_wait "$(printf '%s\n' "$my_write" | cut -f 3)" >&2 || printf '%s\n' "$my_write" | cut -f 2 >&2
  return 1
}

# _my_can_be_primary: fails if the server cannot change its role, or needs a restart for its settings.
_my_can_be_primary() {
  _my_has_storage
  _my_can_change_role
  if _my_is_down; then echo "it is down, and will be started"; exit 0; fi
  lacks=$(my_lacks)
  if _my_needs_restart "$lacks"; then echo "it lacks settings: hawiz setup --on $node" >&2; exit 1; fi
  my_applied || [ $? = 1 ]
}

# _my_lag_is_acceptable: whether this standby replicates from the source, and lags no more than `max_lag` seconds. A source may be down.
_my_lag_is_acceptable() {
  _my_ids_differ "$all_my_server_id"
  if [ "$my_from_role" = down ]; then
    { my_is standby || _my_is_writable_standby; } && _my_link && _my_has_followed && exit
    echo "it is not a standby of $from" >&2
    exit 1
  fi
  my_lead=$from_address
  if ! my_follows; then echo "it does not replicate from ${vip:-$from}. If it can reach that server, reconnect it: hawiz run rejoin --on $to" >&2; exit 1; fi
  _my_is_prompt
  [ "$link_late" != NULL ] && [ "$link_late" -le "$max_lag" ] && exit
  # The next stage ends the sessions that hold it up.
  if _my_has_lasting_blockers; then exit 0; fi
  echo "it lags $link_late seconds behind: $link_state" >&2
  exit 1
}

# _my_was_standby_of_source: fails if the set-up is not supported, or if nothing shows that this node has the source's data.
_my_was_standby_of_source() {
  _my_supported "$from $from_address"
  _my_link
  if [ "$my_links" = 0 ] || ! _my_has_followed; then
    echo "its source is ${link_host:-missing}, so nothing shows that it has the data of $from" >&2
    exit 1
  fi
}
