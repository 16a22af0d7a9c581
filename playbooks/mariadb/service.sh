# What clients see of the primary, and how far a standby is behind it.

# _my_is_reached ADDRESS: does a server answer there? It logs in, because MariaDB blocks a host that only opens connections.
_my_is_reached() {
  if [ ! -e "$node_login" ]; then
    [ "$node" = "$target" ] || { echo "$node has no login yet: hawiz setup --on $node" >&2; return 126; }
    _host_listens t "$port" || return
    [ "$1" = "$vip" ] || return 0
    _host_has_address "$vip" || { echo "$node does not have $vip" >&2; return 1; }
    # Debian's package listens only on 127.0.0.1.
    ! command -v ss >/dev/null || _host_listeners tn "$port" | awk '$4 !~ /^(127[.]|\[::1\])/ { found = 1 } END { exit !found }' ||
      { echo "it listens only on the loopback address" >&2; return 1; }
    return 0
  fi
  my_said=$(my_patience=${_connect_limit:-5}; there "$1" "select 1" 2>&1) && return
  printf '%s\n' "$my_said" | tail -n 1 >&2
  # Another error, such as a refused login, is an answer of the server.
  case $my_said in *"ERROR 200"[23]* | *"ERROR 2013"* | *"ERROR 1040"*) return 1 ;; *"ERROR "[12]*) return 0 ;; *) return 126 ;; esac
}

# _my_takes_writes: would this server acknowledge a commit?
_my_takes_writes() {
  my_x=$(sql "select case when concat(@@global.read_only) not in ('0', 'OFF') then 'it is read_only'
    when @@global.tx_read_only then 'transactions are read-only (tx_read_only)'
    when (select count(*) from information_schema.processlist where user not in ('system user', 'event_scheduler')) > @@max_connections
    then 'it admits no further client (max_connections)'
    when $(_my_commits_would_wait)
    then 'commits wait for a semi-synchronous standby. $(_my_semi_remedy)'
    else coalesce((select concat('a client has been in this state for ', time, ' s: ', state) from information_schema.processlist where time >= 5
      and state rlike '^Waiting for (backup lock|global read lock|commit lock|semi-sync ACK|disk space|someone to free)' limit 1),
      (select 'locked' from information_schema.processlist where time >= 10 and state like 'Waiting for table % lock'
        and info rlike '^[[:space:]]*(insert|update|delete|replace)' limit 1), '') end") || {
    if _my_is_down; then echo "it is down" >&2; return 1; fi
    return 126
  }
  # One locked table is no outage while other writes go on.
  [ "$my_x" != locked ] || my_x=$(sql "set @before = @@gtid_binlog_pos; do sleep(1);
    select 'locked' from dual where @before = @@gtid_binlog_pos") || return 126
  case $my_x in
    locked) my_x="writes have waited 10 s, and none is committed: $(_my_blocker table)" ;;
    "a client "*) my_x=$(_my_cause_of_wait "$my_x" || printf '%s\n' "$my_x") ;;
  esac
  [ -z "$my_x" ] || { printf '%s\n' "$my_x" >&2; return 1; }
  # Any other error says only that hawiz's own login may not write.
  # BACKUP STAGE BLOCK_COMMIT holds up only commits. The end of an empty XA transaction needs the same lock, and writes nothing.
  my_said=$(_my_is_unlocked 3 "rollback; xa start 'hawiz-$$'; xa end 'hawiz-$$'; xa rollback 'hawiz-$$'" 2>&1) ||
    case $my_said in *"global read lock"*) printf '%s\n' "$my_said" >&2; return 1 ;; esac
}

# _my_lag: prints by how many seconds this standby is behind. The server's own figure is 0 while a broken link brings nothing, so it counts only
# if the standby lacks, after a second, what the primary has now.
_my_lag() {
  my_source=$(_my_primary) && my_goal=$(there "$my_source" "select @@gtid_binlog_pos") || return 126
  my_x=$(sql "select master_gtid_wait('$my_goal', 1)") && _my_link || return 126
  case $my_x,$link_late in
    0,*) echo 0 ;;
    *,[1-9]*) echo "$link_late" ;;
    *) echo "it lacks transactions of the primary, and their age is unknown" >&2; return 126 ;;
  esac
}

# _my_role_is_healthy: whether the server is the primary, or a standby that follows it. It prints which.
_my_role_is_healthy() {
  case $(my_role) in
    primary)
      hosts=$(_my_followers)
      names=$(for host in $hosts; do _my_node_at "$host" || echo "$host"; done | paste -s -d , - | sed 's/,/, /g')
      _my_link
      if [ -z "$names" ] && { [ "$link_io" = Yes ] || _my_is_writable_standby; }; then
        echo "replicates from $link_host, but lacks read_only: hawiz setup --on $node"
        exit 1
      fi
      echo "primary, followed by ${names:-no standby}" ;;
    standby) my_follows || { [ "$link_io $link_sql" = "Yes Yes" ] && _my_is_not_astray >&2; } ;;
    down) echo down; exit 1 ;;
    *) exit 126 ;;
  esac
}
