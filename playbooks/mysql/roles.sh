# Changes the role of MySQL. SET PERSIST keeps it in mysqld-auto.cnf, which overrides all option files.

# _rp_demote STATEMENTS [ADDRESS]: succeeds when the next primary at this address has applied everything.
_rp_demote() {
  if [ -n "${2-}" ]; then ms_said=$(echo "select 'connected';" | _ms_hand_over "$@") || :
  else ms_said=$(_ms_end_writes "$1" | sed 's/.*/confirmed/')
  fi
  [ "$ms_said" != confirmed ] || return 0
  if _rp_is primary >/dev/null; then _ms_has_no_long_write; return 1; fi
  echo "$node is read-only, but ${2-} has not confirmed that it has all transactions" >&2
  return 1
}

# _ms_hand_over STATEMENTS ADDRESS: a login with TLS is slow, so the writes end only after the server there has answered the query on standard
# input. That must be a pipe, because the next query goes into it too. Prints the answer to that one. Since MySQL 9.4 the client does not
# know `quit`, so only the last command may keep the pipe open.
_ms_hand_over() {
  exec 5>/dev/fd/0 4<&0
  { exec 5>&-; _ms_client_there 60 "$2" --unbuffered; } <&4 | { read -r _ || :; _ms_end_writes "$1" >&5; exec 5>&-; cat; } &
  exec 5>&-
  wait
}

# _ms_end_writes STATEMENTS: prints a query for the next primary if they succeed. In the pipe, both clients start while the server still takes
# writes. `--force`: a session may be gone by now. If the disk is full, the boot guard holds the next start back.
_ms_end_writes() {
  { _ms_demote_and_list "$1" | awk '/^(kill|set persist) / { print } /^select / { print >"/dev/fd/3" }' | _ms_client --force >/dev/null 2>&1 || :; } 3>&1
}

# _ms_demote_and_list STATEMENTS: runs them, and prints what remains to be run: that query, and statements for this server.
# These close the connections of the clients, which would wait in vain at an address that has moved.
_ms_demote_and_list() {
  _ms_sql "$1; select concat('select if(@@server_uuid <> ''', @@server_uuid, ''' and wait_for_executed_gtid_set(''',
      replace(@@global.gtid_executed, '\\n', ''), ''', 30) = 0, ''confirmed'', ''behind'');');
    select concat('kill ', id, ';') from information_schema.processlist
      where id <> connection_id() and user not in ('system user', 'event_scheduler', 'hawiz_replication', substring_index(user(), '@', 1))
        and command not like 'Binlog Dump%';
    select 'set persist super_read_only = ON, read_only = ON;'"
}

# _ms_make_primary -c STATEMENTS
_ms_make_primary() { if _ms_promote_at_once "$2"; then _rp_open_ports; else _rp_make_primary "$@"; fi; }

# _ms_promote_at_once STATEMENTS: in one session, for a standby without semi-synchronous commits that has applied its relay log.
# `prepare` ends the session with an error if the condition before it is false.
_ms_promote_at_once() {
  _ms_sql "set @next = if(@@port = $port and @@read_only
      and exists(select 1 from performance_schema.replication_connection_configuration where host <> '')
      and not exists(select 1 from information_schema.plugins where plugin_name like 'rpl_semi_sync%'), 'do 0', 'stop here');
    prepare hawiz from @next; stop replica io_thread; set @all = $(_ms_received);
    set @next = if(wait_for_executed_gtid_set(@all, 0.2) = 0, 'do 0', 'stop here'); prepare hawiz from @next; $1" 2>/dev/null &&
    _ms_keep_promotion
}

# _ms_keep_promotion: makes it outlive a power cut.
_ms_keep_promotion() { _disk_flush "$(_rp_noted data)/mysqld-auto.cnf" && _rp_forget follows demoted-at; }

# _ms_has_applied [SECONDS]: whether the relay log has nothing more, or waits that long for it.
_ms_has_applied() {
  ms_said=$(_ms_sql "set @all = $(_ms_received); select wait_for_executed_gtid_set(@all, ${1:-0.01})") || exit 126
  [ "$ms_said" = 0 ]
}

# _rp_promote STATEMENTS: first applies the relay log, which they delete. No standby can confirm a commit yet.
_rp_promote() {
  if [ "$rp_role" = standby ]; then
    _ms_sql "stop replica io_thread" || return
    _ms_has_applied 0.2 || _ms_apply_relay_log || return
    _ms_set_semi_sync source OFF || return
  fi
  _ms_sql "$1" && _ms_keep_promotion
}

# _ms_apply_relay_log: waits for as long as the applier runs.
_ms_apply_relay_log() {
  _ms_sql "start replica sql_thread" || return
  until _ms_has_applied 1; do
    _ms_end_blockers
    _ms_link || return
    [ "$ms_applier" = Yes ] || { printf '%s\n' "$node cannot apply its relay log: $ms_error" >&2; return 1; }
  done
}

# _ms_persisted VARIABLE: prints its value in mysqld-auto.cnf.
_ms_persisted() { sed -n "s/.*\"$1\" *: *{ *\"Value\" *: *\"\\([A-Z]*\\)\".*/\\1/p" "$(_rp_noted data)/mysqld-auto.cnf" 2>/dev/null || :; }

# _rp_starts_as_standby: whether the server takes no writes after its next start.
_rp_starts_as_standby() { [ "$(_ms_persisted read_only) $(_ms_persisted super_read_only)" = "ON ON" ]; }

# _rp_prepare_start: makes sure of that for a server that is down.
_rp_prepare_start() {
  ms_file=$(_rp_noted data)/mysqld-auto.cnf
  _rp_starts_as_standby || {
    [ -s "$ms_file" ] && _disk_write_from "$ms_file" sed -E 's/("(super_)?read_only" *: *[{] *"Value" *: *")OFF/\1ON/g' "$ms_file" && _rp_starts_as_standby
  }
}

# _rp_has_saved_role: whether the next start has the present role, and hawiz could read the files.
_rp_has_saved_role() {
  ! _rp_is down >/dev/null || return 0
  ms_said=$(_ms_sql "select concat_ws(' ', if(@@read_only, 'ON', 'OFF'), if(@@super_read_only, 'ON', 'OFF'), @@datadir, @@log_bin_index)") || return 126
  [ "$ms_said" = "$(_ms_persisted super_read_only) $(_ms_persisted read_only) $(_rp_noted data) $(_rp_noted log-index)" ] &&
    [ -e "$(_rp_noted data)/hawiz-gtids" ] && return
  echo "the role or the folders of $node are not recorded for its next start: hawiz setup all" >&2
  return 1
}

# _rp_save_role: records them.
_rp_save_role() {
  ms_data=$(_ms_sql "set @role = @@read_only; set persist super_read_only = @role, read_only = @role; select @@datadir") &&
    _rp_note data "$ms_data" && _rp_note log-index "$(_ms_sql "select @@log_bin_index")" &&
    _rp_note log "$(_ms_sql "select if(@@log_error like '/%', @@log_error, concat(@@datadir, @@log_error))")" &&
    _disk_write_from "$ms_data/hawiz-gtids" _rp_oldest_position && _disk_flush "$ms_data/mysqld-auto.cnf" && _ms_note_confirmed
}
