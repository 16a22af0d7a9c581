# What a standby receives and has applied, and how a node becomes a standby of the primary.
#
# A standby replicates from the virtual IP, or without one from the primary's own address. my_lead is that address, once it is known.

# my_field NAME TEXT: of `show slave status`.
my_field() { printf '%s\n' "$2" | sed -n "s/^ *$1: //p"; }

# _my_read_slave [STATEMENT]: sets my_answer to the status of all connections to a source, and the result of another statement in the same form.
_my_read_slave() { _my_read_fields "show all slaves status" "$@"; }

# _my_read_link TEXT: sets my_links, the number of connections, and the variables link_* from the text of _my_read_slave. Of several connections the one
# to the address counts. A promotion waits for it, so it starts no program.
_my_read_link() {
  my_links=0 link_name='' link_host='' link_port='' link_source='' link_io='' link_sql='' link_state='' link_late='' link_delay=0 link_gtid=''
  link_received='' link_read='' link_done='' link_errno='' link_error='' link_tls='' link_filters='' link_applied='' link_logged='' link_id=''
  link_semi='' link_workers='' link_retry='' link_user='' my_other='' my_ifs=$IFS
  IFS='
'
  set -f
  for my_line in $1; do
    my_key=${my_line%%:*} my_value=${my_line#*: }
    case $my_key in
      *Connection_name)
        my_links=$((my_links + 1))
        if [ -n "$vip" ] && [ "$link_host" = "$vip" ]; then my_other=1; else link_name=$my_value link_error='' link_errno='' link_tls=''; fi ;;
      *Replicate_*_DB | *Replicate_*_Table | *Replicate_*_Ids)
        [ -z "$my_value" ] || link_filters="$link_filters ${my_key##* }=$my_value" ;;
      *Own_id) link_id=$my_value ;;
      *Own_applied) link_applied=$my_value ;;
      *Own_logged) link_logged=$my_value ;;
      *Own_semi) link_semi=$my_value ;;
      *Own_workers) link_workers=$my_value ;;
    esac
    [ -z "$my_other" ] || continue
    case $my_key in
      *Master_Host) link_host=$my_value ;;
      *Master_User) link_user=$my_value ;;
      *Master_Port) link_port=$my_value ;;
      *Connect_Retry) link_retry=$my_value ;;
      *Master_Server_Id) link_source=$my_value ;;
      *Slave_IO_Running) link_io=$my_value ;;
      *Slave_SQL_Running) link_sql=$my_value ;;
      *Slave_SQL_Running_State) link_state=$my_value ;;
      *Seconds_Behind_Master) link_late=$my_value ;;
      *SQL_Delay) link_delay=$my_value ;;
      *Using_Gtid) link_gtid=$my_value ;;
      *Gtid_IO_Pos) link_received=$my_value ;;
      *Relay_Master_Log_File) link_done=$my_value ;;
      *Master_Log_File) link_read=$my_value ;;
      *Read_Master_Log_Pos) link_read="$link_read $my_value" ;;
      *Exec_Master_Log_Pos) link_done="$link_done $my_value" ;;
      *Last_IO_Errno | *Last_SQL_Errno) [ "$my_value" = 0 ] || link_errno=$my_value ;;
      *Last_IO_Error | *Last_SQL_Error) link_error=${my_value:-$link_error} ;;
      *Master_SSL_Allowed) [ "$my_value" != Yes ] || link_tls='ssl = 1' ;;
      *Master_SSL_Verify_Server_Cert) [ "$my_value" != Yes ] || link_tls=${link_tls:+"$link_tls|ssl-verify-server-cert = 1"} ;;
      *Master_SSL_*)
        case ${my_key##*_SSL_} in
          CA_File) my_key=ca ;; CA_Path) my_key=capath ;; Cert) my_key=cert ;; Key) my_key=key ;; Cipher) my_key=cipher ;;
          Crl) my_key=crl ;; Crlpath) my_key=crlpath ;; *) continue ;;
        esac
        [ -z "$my_value" ] || link_tls=${link_tls:+"$link_tls|ssl-$my_key = $my_value"} ;;
    esac
  done
  set +f
  IFS=$my_ifs
  [ -n "$link_id" ] || { echo "hawiz does not understand the status of the replication" >&2; return 126; }
}

# _my_link: reads the connection of this node, see _my_read_link.
_my_link() {
  _my_read_slave "select @@global.server_id Own_id, @@gtid_slave_pos Own_applied, @@gtid_binlog_pos Own_logged,
    @@rpl_semi_sync_master_enabled + 0 Own_semi, @@slave_parallel_threads Own_workers" || return
  my_said=$my_answer
  _my_read_link "$my_said" && _my_read_relay_log
}

# _my_link_fault: prints the error that _my_link has read. If a limit that is higher on the source explains it, that comes first.
_my_link_fault() {
  if [ -n "$link_error" ] && [ "$link_errno" != 2003 ] && [ "$link_errno" != 1045 ] &&
    my_its_limits=$(my_patience=1 there "$link_host" "$(_standby_limits_query)" 2>/dev/null) && my_limits=$(sql "$(_standby_limits_query)"); then
    # shellcheck disable=SC2046
    set -- $(_standby_lower_limit "$link_error" "$my_limits" "$my_its_limits")
    [ $# != 3 ] || printf '%s ' "$1 is $2 on $node, and its source allows $3. Raise it in the configuration, and on $node:" \
      "SET GLOBAL $1 = $3; $(_my_use_link)STOP SLAVE; START SLAVE. The error:"
  fi
  printf '%s\n' "$link_error"
}

# _my_use_link: prints the statement after which START SLAVE and the like mean that connection.
_my_use_link() {
  if [ -n "$link_name" ]; then echo "set sql_mode = '', default_master_connection = $(_my_text "$link_name");"; fi
}

# _my_node_at HOST [LINE]: prints the node that has this address or name, or the virtual IP. Fails for a host outside the site.
_my_node_at() {
  my_known="
${vip:+$vip $vip}
$all_address
${2-}
"
  my_name=${my_known%%" $1
"*}
  if [ -n "$1" ] && [ "$my_name" != "$my_known" ]; then echo "${my_name##*"
"}"; return 0; fi
  my_these=$(echo "$1"; timeout 3 getent ahosts "$1" | cut -d ' ' -f 1)
  printf '%s\n' "$my_known" | {
    while read -r my_name my_at; do
      if [ -n "$my_at" ] && { echo "$my_at"; timeout 3 getent ahosts "$my_at" | cut -d ' ' -f 1; } | grep -qxF -e "$my_these"; then
        echo "$my_name"
        exit 0
      fi
    done
    exit 1
  }
}

# _my_find_lead: sets my_lead, for a node that is to follow. In a failover that is after the promotion.
_my_find_lead() {
  my_lead=${vip:-${my_lead:-${to_address-}}}
  [ -n "$my_lead" ] || my_lead=$(_my_primary)
}

# _my_source_is ADDRESS: by what _my_link has read, is its source the node with this address? It may know that node by another name.
_my_source_is() { [ "$link_host" = "$1" ] || { my_x=$(_my_node_at "$link_host") && [ "$my_x" = "$(_my_node_at "$1")" ]; }; }

# _my_source_leads: by what _my_link has read, is its source where a standby must replicate from?
_my_source_leads() {
  if [ -n "$vip" ]; then [ "$link_host" = "$vip" ]; return; fi
  if [ -n "${my_lead-}" ]; then _my_source_is "${my_lead-}"; return; fi
  _my_node_at "$link_host" >/dev/null && there "$link_host" "select @@global.read_only" 2>/dev/null | grep -qx '0\|OFF'
}

# _my_has_followed: by what _my_link has read, may its source be $from? Without a virtual IP, another node shows that it missed a failover.
_my_has_followed() { my_x=$(_my_node_at "$link_host" "$from $from_address") && { [ -n "$vip" ] || [ "$my_x" = "$from" ]; }; }

# _my_is_not_astray: by what _my_link has read, fails if a primary answers and is not its source. Without a virtual IP, a standby that missed
# a failover stays with the former primary. The choice of a standby waits for this, so a silent node gets one second.
_my_is_not_astray() {
  [ -z "$vip" ] || return 0
  my_leaders=$(_my_primaries 1 2>/dev/null)
  [ -n "$my_leaders" ] || return 0
  for my_one in $my_leaders; do
    if _my_source_is "$my_one"; then return 0; fi
  done
  echo "its source $link_host is not the primary"
  return 1
}

# _my_can_be_pointed: is this a standby of a node, which `activate` gives another source? Any other node needs the checks of `rejoin`.
_my_can_be_pointed() {
  if [ "$node" = "${from-}" ]; then echo "it is the former primary"; return 1; fi
  if _my_is_down; then echo "it is down: hawiz run rejoin --on $node"; return 1; fi
  _my_link || return
  if [ "$my_links" = 1 ] && _my_node_at "$link_host" "${from-} ${from_address-}" >/dev/null; then return 0; fi
  echo "it does not replicate from a node of the site file"
  return 1
}

# my_follows: does this node replicate from the primary, by GTID?
my_follows() {
  _my_read_role || return 126
  if [ "$my_now" != standby ]; then echo "$my_now"; return 1; fi
  _my_link || return
  case $link_late in [0-9]*) my_x=connected ;; *) my_x="not connected" ;; esac
  [ "$link_gtid" != No ] || my_x="$my_x, without GTID"
  echo "standby of ${link_host:-no node}, $my_x"
  if [ "$link_io $link_sql" = "Yes Yes" ] && [ "$link_gtid" != No ] && _my_source_leads; then return 0; fi
  [ -z "$link_error" ] || _my_link_fault
  return 1
}

# _my_follows_a_node: has this server one connection, and does that lead to a node of the site?
_my_follows_a_node() { _my_link && [ "$my_links" = 1 ] && _my_node_at "$link_host" "${from-} ${from_address-}" >/dev/null; }

# _my_is_writable_standby: for a server without read_only: is it a replica all the same?
_my_is_writable_standby() {
  _my_follows_a_node && ! _host_has_address "$vip" && { [ "$link_io $link_sql" = "Connecting Yes" ] || [ "$(_my_true_role 2>/dev/null)" = standby ]; }
}

# _my_is_promoted: does it take writes? The target of a failover may have done so as a replica, so it must also have left its source.
_my_is_promoted() {
  my_is primary || return
  [ -n "${to_address-}" ] || return 0
  if _my_follows_a_node; then return 1; elif [ $? != 1 ]; then return 126; fi
}

# _my_is_standby: can this node take over? Prints its lag, or why not. One that does not replicate can only if the primary is lost.
_my_is_standby() {
  _my_read_role || return 126
  if [ "$my_now" = primary ] && _my_is_writable_standby; then
    echo "it replicates from $link_host, but could take writes: SET GLOBAL read_only = 1"
    return 0
  fi
  if [ "$my_now" != standby ]; then echo "$my_now"; return 1; fi
  _my_link || return
  if [ "$my_links" = 0 ]; then echo "it has no source"; return 1; fi
  if ! _my_node_at "$link_host" >/dev/null; then echo "its source $link_host is not a node of the site file"; return 1; fi
  _my_is_not_astray || return
  case $link_io:$link_late in Yes:[0-9]*) echo "reports that it is connected"; return 0 ;; esac
  if [ "$link_io $link_sql" != "Yes Yes" ] && _my_answers "$link_host" "$link_port" 1; then
    case $link_io:$link_sql in *No*) my_x="it has stopped" ;; *) my_x="it is not connected" ;; esac
    printf '%s\n' "$my_x${link_error:+: $(_my_link_fault)}"
    return 1
  fi
  if my_x=$(_my_unshared_writes 2>/dev/null) && [ -n "$my_x" ]; then echo "it has transactions of its own (errant GTID $my_x)"; return 1; fi
  case $link_io:$link_sql in *No*) printf '%s\n' "not connected: its replication was stopped${link_error:+: $link_error}" ;; *) echo "not connected" ;; esac
}

# _my_is_settled: does it follow, also after a restart, and is nothing left of a time as the primary?
_my_is_settled() {
  my_follows && _my_keeps_role standby || return
  my_x=$(sql "select @@rpl_semi_sync_master_enabled or is_used_lock('hawiz_no_writes') is not null
    or @@event_scheduler = 'ON' and exists (select 1 from mysql.event where status = 'ENABLED')") || return
  [ "$my_x" = 0 ] || { echo "it has events or settings of a primary"; return 1; }
}

# _my_position: prints the GTIDs after which this node goes on, by what _my_link has read. Its replication must be stopped.
_my_position() {
  case $my_links:$link_gtid in
    0:*) _my_start_position "$link_id" "$link_logged" "$link_applied" ;;
    *:Current_Pos) sql "select @@gtid_current_pos" ;;
    *:No) _my_translate ;;
    *) echo "$link_applied" ;;
  esac
}

# _my_translate: prints the GTIDs at the place in the source's log up to which this node has applied. Only that source knows them.
_my_translate() {
  my_x=$(port=$link_port there "$link_host" "set sql_mode = '';
    select @@global.server_id, binlog_gtid_pos($(_my_text "${link_done% *}"), ${link_done##* })") || my_x=
  case $my_x in
    *NULL) ;;
    "$link_source"[[:space:]]*) echo "${my_x#*[[:space:]]}"; return ;;
  esac
  echo "$node replicates without GTID, and $link_host cannot convert its position to a GTID. To copy the primary: hawiz run clone --on $node" >&2
  return 1
}

# _my_login: prints the options of CHANGE MASTER for the user that replicates.
_my_login() {
  my_word=$(sed -n 's/^password = //p' "$node_login") || return
  printf 'master_user = %s, master_password = %s\n' "$(_my_text "$repl_user")" "$my_word"
}

# _my_new_link LINES: prints the options of CHANGE MASTER for a node without a connection. LINES are those of _my_choose_tls.
_my_new_link() {
  my_tls=$(_my_choose_tls "$1") && _my_keep_tls "$my_tls" && my_x=$(_my_login) || return
  printf '%s, master_connect_retry = 1%s\n' "$my_x" "$(_my_tls_options "$my_tls")"
}

# _my_connect POSITION HOST PORT [OPTIONS]: starts the replication there. The connection keeps all other options.
_my_connect() {
  my_refused=$(_my_try_to_connect "$@" 2>&1) && return
  # After a power cut, relay-log.info may name a file that is gone. The source sends those transactions again.
  case $my_refused in *"ERROR 1201"*) ;; *) printf '%s\n' "$my_refused" >&2; return 1 ;; esac
  sql "$(_my_use_link) reset slave" && _my_try_to_connect "$1" "$2" "$3" "${4:+$4, }master_delay = ${link_delay:-0}"
}

# _my_try_to_connect POSITION ADDRESS PORT [OPTIONS]
_my_try_to_connect() {
  { echo "$(_my_use_link) stop slave;"
    # A power cut may have left empty files of a connection, which refuse a new one.
    [ "${my_links-}" != 0 ] || echo "reset slave all;"
    [ "$1" = "$link_applied" ] || echo "set global gtid_slave_pos = '$1';"
    printf 'change master to master_host = %s, master_port = %s, master_use_gtid = slave_pos%s;\n' "$(_my_text "$2")" "$3" "${4:+, $4}"
    echo "start slave;"; } | _my_secret_sql && _my_flush_link
}

# _my_flush_link: MariaDB does not flush the files of its connection when it makes or removes them.
_my_flush_link() { my_find_data && _disk_flush "$my_data"/*.info "$my_data"/*relay-bin*.index; }

# _my_await_link: waits until this node follows.
_my_await_link() {
  my_end=$(($(date +%s) + 30))
  while :; do
    _my_link || return
    # The source names itself before it accepts the position, so one good answer is not enough.
    if [ "$link_io $link_sql" = "Yes Yes" ]; then
      sleep 0.1
      _my_link || return
      if [ "$link_io $link_sql" = "Yes Yes" ]; then return 0; fi
    fi
    case $link_errno in
      1045) printf '%s\n' "$link_error" >&2; return 1 ;;
      1236 | 1950)
        echo "$node cannot resume replication from the primary's binary log: it has errant transactions, or is too far behind. To copy the primary: hawiz run clone --on $node" >&2
        return 1 ;;
    esac
    if [ "$link_io" = No ] || [ "$link_sql" = No ] || [ "$(date +%s)" -ge "$my_end" ]; then
      printf '%s\n' "$(_my_link_fault | grep . || echo "$node does not connect to $my_lead")" >&2
      return 1
    fi
    sleep 0.1
  done
}

# my_follow [LINES]: makes this node a standby of the primary, in the configuration first. A standby keeps its position, its login and its other
# options; if it worked before and does not now, it gets its former source back. LINES are those of _my_choose_tls.
my_follow() {
  _my_find_lead || return
  if _my_is_down; then _my_become_standby && _my_can_continue; else _my_become_standby; fi || return
  _my_link || return
  if [ "$my_links" = 0 ]; then
    my_place=$(_my_position) && my_new=$(_my_new_link "${1-}") && _my_connect "$my_place" "$my_lead" "$port" "$my_new" && _my_await_link
    return
  fi
  _my_keep_tls "$link_tls" || return
  set -- "$link_host" "$link_port" "$link_io $link_sql"
  # The position moves until the replication has stopped.
  sql "$(_my_use_link) stop slave" && _my_link || return
  if ! my_place=$(_my_position); then
    # At the virtual IP, a file and a position may mean the log of another server by now.
    if [ "$3" = "Yes Yes" ] && [ "$1" != "$vip" ]; then sql "$(_my_use_link) start slave"; fi
    return 1
  fi
  my_new=
  [ "$link_retry" != 60 ] || my_new='master_connect_retry = 1'              # by default it would miss a new primary for a minute
  if _my_connect "$my_place" "$my_lead" "$port" "$my_new" && _my_await_link; then return 0; fi
  if [ "$link_errno" = 1045 ] && there "$my_lead" "do 0"; then              # its own login is refused, and that of hawiz is not
    my_new=$(_my_login) && _my_connect "$link_applied" "$my_lead" "$port" "$my_new" && _my_await_link && return
  fi
  if [ "$3" = "Yes Yes" ] && [ "$1" != "$my_lead" ] && _my_connect "$link_applied" "$1" "$2"; then
    echo "$node replicates from $1 again" >&2
  fi
  return 1
}

# _my_log: prints the folder of the binary logs, by the configuration. Needs my_find_data.
_my_log() {
  my_x=$(my_option log_bin) || return
  case $my_x in /*) echo "${my_x%/*}" ;; */*) echo "$my_data/${my_x%/*}" ;; *) echo "$my_data" ;; esac
}

# _my_state_on_disk FOLDER: prints the state that a server has left beside its logs. Fails if it did not shut down.
_my_state_on_disk() {
  set -- "$1"/*.state
  # A damaged file must not look like the state of a server without data.
  [ $# = 1 ] && [ -r "$1" ] && ! grep -aqvxE '[0-9]+-[0-9]+-[0-9]+' "$1" && paste -s -d , "$1"
}

# _my_wrote_as_standby: by what _my_link has read. What it wrote as the primary is part of the position from which it replicates.
_my_wrote_as_standby() {
  case $my_links,$link_logged in 0,*) return 1 ;; *,*-"$link_id"-*) ;; *) return 1 ;; esac
  [ -n "$(_my_unknown "$(_my_written_by "$link_id" "$link_logged")" "$link_received,$link_applied")" ]
}

# my_has [crashed]: prints the GTIDs that this node has, also received ones that it has not applied yet. The log of a node that is down has its last ones.
# `own-SERVER` marks the writes of a standby itself. Only with `crashed` it reads the log of a server that did not shut down.
# shellcheck disable=SC2120 # A step gives the argument.
my_has() {
  if _my_link 2>/dev/null; then
    my_x=
    if _my_wrote_as_standby; then my_x=own-$link_id; fi
    printf '%s\n' "$link_received,$link_logged,$link_applied,$my_x" | awk -F , '
      { for (i = 1; i <= NF; i++) if ($i != "" && !seen[$i]++) s = s "," $i } END { print s == "" ? "nothing" : substr(s, 2) }'
    return
  fi
  my_is down >/dev/null || return 126
  _my_has_storage 2>/dev/null || { [ $? = 1 ] && echo unknown; return; }
  if my_x=$(_my_state_on_disk "$my_logs"); then echo "${my_x:-nothing}"; return 0; fi
  echo "note: MariaDB of $node left no record of a shutdown: it may have transactions that no other node has" >&2
  my_x=
  [ -z "${1-}" ] || my_x=$(_my_state_after_crash "$my_logs/*") || :
  echo "${my_x:-unknown}"
}

# my_has_most LINES: my_most for this node. A standby may have received more since the lines were made.
my_has_most() {
  my_most "$node" "$1" && return
  my_state=$(my_role) && my_here=$(my_has) || return 126
  [ "$my_state" != standby ] || my_most "$node" "$1" "$node $my_here"
}

# _my_will_receive_all LINES: my_has_most before a planned failover. A source that is down sends nothing more, so it is not awaited.
# hawiz has compared its files with this node, and has refused the run or stated the loss.
_my_will_receive_all() {
  my_has_most "$(printf '%s\n' "$1" | awk -v "source=$from" -v "role=$my_from_role" '$1 != source || role != "down"')"
}

# _my_is_applied: by what _my_link has read, has it applied what it has received?
_my_is_applied() {
  case $my_links:$link_gtid in
    0:*) ;;
    *:No)
      [ "$link_read" = "$link_done" ] && return
      # The source was lost within a transaction, which was never acknowledged as replicated. Parallel workers may still be busy then.
      case $link_workers:$link_io:$link_state in 0:Yes:*) return 1 ;; 0:*"has read all relay log"*) ;; *) return 1 ;; esac ;;
    *:Current_Pos) [ -z "$(_my_beyond "$link_received" "$link_applied,$link_logged")" ] ;;
    *) [ "$link_received" = "$link_applied" ] || [ -z "$(_my_beyond "$link_received" "$link_applied")" ] ;;
  esac
}

# my_applied: has it applied what it has received? Waits a second for that. Exit code 3: it never will.
my_applied() {
  _my_link || return
  if _my_is_applied; then return 0; fi
  if [ "$link_sql" = Yes ]; then
    if [ "$link_gtid" = No ]; then
      my_x=$(sql "set sql_mode = ''; select master_pos_wait($(_my_text "${link_read% *}"), ${link_read##* }, 1, $(_my_text "$link_name")) >= 0")
    else
      my_x=$(sql "select master_gtid_wait('$link_received', 1) = 0")
    fi || return
    if [ "$my_x" = 1 ]; then return 0; fi
    echo "it has not reached ${link_received:-$link_read} yet" >&2
    return 1
  fi
  my_x=$(printf '%s\n' "$my_said" | sed -n 's/^ *Last_SQL_Error: //p')
  printf '%s\n' "it does not apply what it has received. ${my_x:+Correct the cause first. }$(_my_how_to_apply "$my_said")${my_x:+ Or give up\
 what it has not applied: $(_my_use_link)STOP SLAVE; RESET SLAVE. It has stopped with: $my_x}" >&2
  return 3
}

# _my_how_to_apply TEXT: prints how to start the SQL thread, by what _my_link has read from this text. With GTIDs, a start after both threads
# have stopped deletes the relay log, which may be the only copy of the primary's last transactions.
_my_how_to_apply() {
  my_x="START SLAVE${link_name:+ $(_my_text "$link_name")} SQL_THREAD"
  if [ "$link_io" != No ] || [ "$link_gtid" = No ]; then printf '%s\n' "On $node: $my_x."; return; fi
  if [ "${link_relay_place-}" = - ]; then echo "Apply it with mariadb-binlog from $link_relay_file on, or discard it: RESET SLAVE."; return; fi
  printf '%s\n' "A plain START SLAVE would discard it. On $node: CHANGE MASTER${link_name:+ $(_my_text "$link_name")} TO master_use_gtid = no,\
 relay_log_file = $(_my_text "${link_relay_file:-$(my_field Relay_Log_File "$1")}"),\
 relay_log_pos = ${link_relay_place:-$(my_field Relay_Log_Pos "$1")}; $my_x."
}

# my_await_applied [FUNCTION]: waits for my_applied, as long as the replication runs. Calls the function once a second.
my_await_applied() {
  until my_applied; do
    [ $? = 1 ] && _my_apply_freely && "${1:-true}" || return 1
  done
}

# _my_apply_freely: with the primary's setting for semi-synchronous commits, a standby waits after each transaction for a standby of its own.
# The setting is kept for its promotion. Needs _my_link.
_my_apply_freely() {
  [ "$link_semi" != 0 ] || return 0
  _sync_suspend
}

# _my_followers: prints the hosts that replicate from this node.
_my_followers() {
  sql "select distinct left(host, length(host) - length(substring_index(host, ':', -1)) - 1) from information_schema.processlist
    where command like 'Binlog Dump%' order by 1"
}

# _my_still_receives: whether this standby still receives transactions that only the silent primary can have sent.
_my_still_receives() {
  heard() {
    _my_read_slave && heard_now=$my_answer || heard_now=
    if [ "$(my_field Slave_IO_Running "$heard_now")" != Yes ]; then return; fi
    my_field "\(Master_Log_File\|Read_Master_Log_Pos\)" "$heard_now"
  }
  [ -n "$(heard)" ] || exit 1
  for at in $(printf '%s\n' "$all_address" | awk -v "silent=$from" -v "me=$to" '$1 != silent && $1 != me { print $2 }'); do
    if there "$at" "select @@global.read_only" 2>/dev/null | grep -qx '0\|OFF'; then exit 1; fi      # another node sends it
  done
  first=$(heard)
  [ -n "$first" ] || exit 1
  sleep 1
  second=$(heard)
  [ -n "$second" ] && [ "$first" != "$second" ]           # it may have been promoted meanwhile
}

# _my_newest_data_time: prints when a relay log last got data, in seconds since 1970.
_my_newest_data_time() {
  logs=$(sql "select coalesce(@@relay_log_basename, @@datadir)")
  # The server does not tell the default name.
  if [ -d "$logs" ]; then set -- "$logs"/*-relay-bin*.[0-9]*; else set -- "$logs"*.[0-9]*; fi
  # Each start of the server begins a relay log, also without new data.
  since=$(sql "select unix_timestamp() - variable_value + 5 from information_schema.global_status where variable_name = 'UPTIME'")
  stat -c %Y -- "$@" | awk -v "since=$since" '$1 > since && $1 > newest { newest = $1 } END { print newest }'
}
