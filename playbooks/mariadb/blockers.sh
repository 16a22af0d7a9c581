# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Names the session that holds a lock. The process list shows only those that wait for it.

# _my_sessions CONDITION: prints `ID USER` of the other clients. One that waits for a lock is no cause, unless it is taking the global one.
_my_sessions() {
  sql "set sql_mode = ''; select id, user from information_schema.processlist p where id <> connection_id() and $1
    and user not in ('system user', 'event_scheduler') and command not like 'Binlog Dump%' and command <> 'Daemon'
    and (coalesce(state, '') not rlike '^Waiting for .*(lock|flush)' or info rlike '^[[:space:]]*(flush|backup)') order by time desc"
}

# _my_lock_holders global|table: prints the sessions that may hold such a lock. Only a plugin or an instrument tells for certain, and both are
# off by default. Without them it is each session that has the privilege, and that outlasts those of hawiz.
_my_lock_holders() {
  case $1 in global) my_kind="rlike 'BACKUP_(FTWRL|START|FLUSH|WAIT|BLOCK)'" ;; *) my_kind="not rlike 'BACKUP|INTENTION'" ;; esac
  for my_one in "select thread_id from information_schema.metadata_lock_info where lock_mode $my_kind" \
    "select processlist_id from performance_schema.metadata_locks join performance_schema.threads on thread_id = owner_thread_id
      where lock_status = 'GRANTED' and object_type in ('BACKUP', 'TABLE') and lock_type $my_kind"; do
    if _my_sessions "id in ($my_one)" 2>/dev/null | grep .; then return 0; fi
  done
  my_kind=true
  [ "$1" != global ] || my_kind="binary user in (select user from mysql.user where reload_priv = 'Y' union select user from mysql.roles_mapping)"
  my_one=$(_my_sessions "$my_kind" | cut -f 1 | paste -s -d , -) && sleep 1.5 && _my_sessions "id in (${my_one:-0})"
}

# _my_blocker global|table: prints who holds such a lock, and the remedy. It names a KILL only for a single session.
_my_blocker() {
  case $1 in global) my_what="the global read lock" ;; *) my_what="a table lock" ;; esac
  _my_lock_holders "$1" | awk -F '\t' -v "what=$my_what" -v "node=$node" '
    NR <= 5 { list = list (NR > 1 ? ", " : "") $1 " of " $2; id = $1 }
    END {
      if (NR == 1) print "session " list " holds " what ". Wait for its end, or on " node ": KILL " id
      else if (NR) print "one of the sessions " list (NR > 5 ? " and " NR - 5 " more" : "") " holds " what " on " node ". End the backup or the job that has taken it"
      else print "a session that hawiz cannot identify holds " what " on " node ". End the backup or the job that has taken it"
    }'
}

# _my_end_blockers: ends and names the sessions that may hold a lock for which the replication waits.
_my_end_blockers() {
  local kind id user
  kind=$(sql "select if(state like 'Waiting for table%', 'table', 'global') from information_schema.processlist
    where user = 'system user' and state rlike '^Waiting for (table.*|backup|global read|commit) lock' limit 1") || return
  {
    [ -z "$kind" ] || _my_lock_holders "$kind"
    _my_sessions "id in (select b.trx_mysql_thread_id from information_schema.innodb_lock_waits
      join information_schema.innodb_trx b on b.trx_id = blocking_trx_id join information_schema.innodb_trx w on w.trx_id = requesting_trx_id
      join information_schema.processlist r on r.id = w.trx_mysql_thread_id and r.user = 'system user')"
  } | while read -r id user; do
    if sql "kill $id" 2>/dev/null; then echo "note: ended session $id of $user, which may have held up the replication" >&2; fi
  done
}

# _my_semi_remedy: prints how commits stop waiting for a semi-synchronous standby.
_my_semi_remedy() { echo "Bring a standby back. To accept commits that no standby has, on $node: SET GLOBAL rpl_semi_sync_master_enabled = 0"; }

# _my_cause_of_wait STATE: prints what a client in this state waits for. Fails if it does not wait for another session.
_my_cause_of_wait() {
  case $1 in
    *"backup lock"* | *"global read lock"* | *"commit lock"*) _my_blocker global ;;
    "Waiting for table"*) _my_blocker table ;;
    *semi-sync*) echo "commits wait for a semi-synchronous standby. $(_my_semi_remedy)" ;;
    *) return 1 ;;
  esac
}
