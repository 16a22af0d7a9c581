# Stops the writes of a primary, promotes a standby, and moves what belongs to the role: events and semi-synchronous replication.

# _my_close_clients [CONDITION]: prints a part of a compound statement that closes the connections of clients and events.
_my_close_clients() {
  echo "for client in (select id from information_schema.processlist where id <> connection_id() and ${1-true}
    and user not in ('system user', 'event_scheduler') and command not like 'Binlog Dump%' and command <> 'Daemon') do kill client.id; end for;"
}

# my_read_only: the server goes on without writes, so that it keeps its caches. Prints the statement by which a standby waits for the last
# transaction.
#
# read_only does not stop users with READ_ONLY ADMIN, nor their events. So a session stays behind and holds the global read lock, until
# _my_unlock or the end of read_only. It closes the connections that wait for it, because their clients would never get an answer once the
# address is gone. A closed session logs the end of its temporary tables, which the last transaction must include.
my_read_only() {
  { setsid mariadb ${node_defaults:+"--defaults-file=$node_defaults"} --skip-ssl --skip-table --skip-vertical --skip-force --skip-reconnect -nNB -e "
    set sql_mode = '', max_statement_time = 0, lock_wait_timeout = 10, sql_log_off = 1, slow_query_log = 0;
    set global read_only = 1;
    set global transaction read only;
    delimiter //
    begin not atomic
      declare n int default 0;
      declare continue handler for 1094 begin end;
      $(_my_close_clients)
      while n < 500 and exists (select 1 from information_schema.processlist where command = 'Killed') do
        do sleep(0.001 * (1 + n div 100)); set n = n + 1;
      end while;
    end //
    flush tables with read lock //
    select concat('select master_gtid_wait(', quote(@@gtid_binlog_pos), ', $((max_lag + 20)));') from dual where get_lock('hawiz_no_writes', 5) //
    begin not atomic
      declare n bigint default 0;
      declare continue handler for 1094 begin end;
      while @@global.read_only not in ('0', 'OFF') do
        do sleep(if(n < 3000, 0.01, 0.5)); set n = n + 1;
        $(_my_close_clients "state = 'Waiting for backup lock'")
      end while;
    end" </dev/null 2>&1 &
  } | {
    while IFS= read -r my_x; do
      case $my_x in "select master_gtid_wait("*) echo "$my_x"; exit 0 ;; esac
      printf '%s\n' "$my_x" >&2
    done
    exit 126
  }
}

# _my_unlock: prints the statements that end what my_read_only began, except read_only. A session that began meanwhile would stay read-only.
_my_unlock() {
  echo "set sql_mode = ''; set session transaction read write; set global transaction read write;
    delimiter //
    begin not atomic
      declare holder bigint default is_used_lock('hawiz_no_writes');
      declare continue handler for 1094 begin end;
      if holder then $(_my_close_clients 'id <> holder') kill holder; end if;
    end //
    delimiter ;"
}

# my_stop_writes: succeeds when the next primary has applied everything. Without a next primary it waits for each standby.
my_stop_writes() {
  _my_keep_role standby || return
  my_next=${to_address-}
  if [ -n "$my_next" ]; then
    # A time limit or an operator may end this step while it waits for the next primary.
    trap 'my_open; exit 143' TERM
    # In a pipe both clients start while the server still takes writes.
    my_answer=$({ my_read_only | there "$my_next"; } 2>&1) || :
    if [ "${my_answer##*"
"}" = 0 ]; then trap - TERM; return; fi
    my_open || return
    case $my_answer in
      *-1) my_answer="$my_next did not confirm within $((max_lag + 20)) seconds that it has all transactions" ;;
      *"ERROR 1205"*) my_answer="a write or a lock on $node did not end within 10 seconds (ERROR 1205): $(_my_blocker table)" ;;
      *) my_answer="the handover to $my_next failed: $(printf '%s\n' "${my_answer:-no answer}" | tail -n 1)" ;;
    esac
    printf '%s\n' "$my_answer. Clients can write on $node again" >&2
    _my_how_to_leave >&2
    return 1
  fi
  my_wait=$(my_read_only) || { my_open; _my_how_to_leave >&2; return 1; }
  for my_at in $(printf '%s\n' "$peers_address" | cut -d ' ' -f 2); do
    [ "$(there "$my_at" "$my_wait")" = 0 ] || echo "note: $my_at may lack the last transactions of $node" >&2
  done
}

# my_open: takes writes again, also after a restart.
my_open() {
  _my_keep_role primary && sql "$(_my_unlock)
    set global read_only = 0"
}

# _my_promotion: prints the statements of a promotion, by what _my_link has read. FLUSH PRIVILEGES gives the log an entry by which others know who
# was the last primary. As a semi-synchronous commit it would wait for a standby that cannot connect yet.
_my_promotion() {
  _my_unlock
  _my_use_link
  echo "stop slave; reset slave all;"
  [ "$link_semi" = 0 ] || echo "set global rpl_semi_sync_master_enabled = $(_my_status rpl_semi_sync_master_clients) > 0;"
  echo "set global read_only = 0; flush privileges; select 1;"
}

# _my_promote_now: prints _my_promotion if all is applied. Afterwards it stores what the promotion ends.
_my_promote_now() {
  my_applied && _my_keep_role primary && _my_promotion || return
  _my_keep_tls "$link_tls"
  [ "$link_semi" = 0 ] || _my_want rpl_semi_sync_master_enabled
}

# my_promote: applies what it has received first. Outside a failover it also takes up the duties of the primary.
my_promote() {
  # In a pipe the client starts during the check.
  if [ "$(_my_promote_now 2>/dev/null | sql 2>/dev/null)" != 1 ]; then
    if _my_is_down; then _my_start_and_apply || return; fi
    my_await_applied || return
    if [ "$(_my_promote_now | sql)" != 1 ]; then
      if my_is standby >/dev/null; then _my_keep_role standby; fi
      return 1
    fi
  fi
  _my_flush_link || return
  [ -z "${to_address-}" ] || return 0
  _my_take_events unknown && { _my_has_semi unknown || _my_take_semi unknown; }
}

# _my_become_standby: it takes no writes, also after a restart, and does nothing that belongs to the primary. A server that is down is started.
_my_become_standby() {
  _my_keep_role standby || return
  if _my_is_down; then my_start || return; fi
  my_was=$(sql "set global read_only = 1; select @@event_scheduler, @@rpl_semi_sync_master_enabled + 0") || return
  case $my_was in ON*) sql "set global event_scheduler = OFF" || return ;; esac
  case $my_was in *1) _my_want rpl_semi_sync_master_enabled || return ;; esac
  sql "$(_my_unlock)
    set global rpl_semi_sync_master_enabled = 0" || return
  if _my_wanted rpl_semi_sync_master_enabled; then
    _my_want rpl_semi_sync_slave_enabled && sql "set global rpl_semi_sync_slave_enabled = 1" || return
  fi
  if [ "${my_was%%[[:space:]]*}" = ON ] || _my_wanted event_scheduler; then
    _my_enable_events "" && sql "set global event_scheduler = ON" || return
  fi
  # The standbys of a former primary have left without closing their connections.
  sql "select concat('kill ', id, ';') from information_schema.processlist where command like 'Binlog Dump%'" | sql 2>/dev/null || :
}

# _my_want NAME: turns it on in the configuration, unless it is.
_my_want() { _my_wanted "$1" || my_keep "$1" ON; }

# _my_events: prints the state of the scheduler and the enabled events, as one word.
_my_events() {
  sql "set sql_mode = '', group_concat_max_len = 1000000;
    select concat_ws(',', if(@@event_scheduler = 'ON', 'ON', 'OFF'), group_concat(concat(hex(db), '.', hex(name)) order by db, name))
    from mysql.event where status = 'ENABLED'"
}

# _my_enable_events EVENTS: enables these on this node alone, and disables the others as on a standby. ALTER EVENT would also replace their
# definer and their character set.
_my_enable_events() {
  my_x=$(_my_raw "select concat('alter definer = ', quote(left(definer, char_length(definer) - char_length(substring_index(definer, '@', -1)) - 1)),
      if(right(definer, 1) = '@', '', concat('@', quote(substring_index(definer, '@', -1)))),
      ' event \`', replace(db, '\`', '\`\`'), '\`.\`', replace(name, '\`', '\`\`'), if(wanted, '\` enable', '\` disable on slave'),
      '; update mysql.event set character_set_client = ', quote(character_set_client), ', collation_connection = ', quote(collation_connection),
      ' where db = ', quote(db), ' and name = ', quote(name), ';')
    from (select *, find_in_set(concat(hex(db), '.', hex(name)), '$1') > 0 wanted from mysql.event) e where wanted <> (status = 'ENABLED')") || return
  [ -z "$my_x" ] || _my_raw "set sql_log_bin = 0, sql_safe_updates = 0, autocommit = 1; $my_x"
}

# _my_note_disabled_events: names the events that `activate` leaves disabled. Only a planned failover learns which of them ran.
_my_note_disabled_events() {
  if [ -n "${to_address-}" ] || ! my_is standby >/dev/null; then return 0; fi
  my_x=$(_my_raw "select group_concat(db, '.', name separator ', ' limit 8) from mysql.event where status = 'SLAVESIDE_DISABLED'") || return 0
  [ "$my_x" = NULL ] || printf '%s\n' "note: these events will stay disabled on $node: $my_x" >&2
}

# _my_has_events EVENTS: does this node run the events that _my_events has printed on the former primary? If they are `unknown`, it names those
# that may be missing: a standby cannot tell which of them were enabled.
_my_has_events() {
  my_now=$(_my_events) || return
  [ "$1" = unknown ] || { [ "$my_now" = "$1" ]; return; }
  if [ "${my_now%%,*}" = OFF ] && _my_wanted event_scheduler; then return 1; fi
  my_x=$(_my_raw "select group_concat(db, '.', name separator ', ' limit 8) from mysql.event
    where status = 'SLAVESIDE_DISABLED' or status = 'ENABLED' and @@event_scheduler <> 'ON'") || return
  [ "$my_x" = NULL ] ||
    printf '%s %s\n' "note: these events do not run on $node: $my_x. They need" \
      "ALTER DEFINER = ... EVENT ... ENABLE, and event_scheduler = ON" >&2
}

# _my_take_events EVENTS: makes _my_has_events true.
_my_take_events() {
  case $1 in
    unknown) if _my_wanted event_scheduler; then sql "set global event_scheduler = ON" || return; fi ;;
    ON*) _my_enable_events "$1" && _my_want event_scheduler && sql "set global event_scheduler = ON" || return ;;
    *)
      my_now=$(_my_events) || return
      case $my_now in ON*) my_keep event_scheduler OFF && sql "set global event_scheduler = OFF" || return ;; esac
      _my_enable_events "$1" || return ;;
  esac
  _my_has_events "$1"
}

# _my_semi: prints `OFF`, or how this primary waits for a standby: `TIMEOUT,WAIT_POINT`.
_my_semi() {
  sql "select if(@@rpl_semi_sync_master_enabled, concat(@@rpl_semi_sync_master_timeout, ',', @@rpl_semi_sync_master_wait_point), 'OFF')"
}

# _my_has_semi SEMI: does this primary wait as _my_semi has printed on the former one? For `OFF` and `unknown` its own configuration counts.
# Without a standby that confirms, each commit would wait; then only the configuration has it, for `restore-sync`.
_my_has_semi() {
  my_now=$(_my_semi) || return
  case $1 in
    *,*) [ "$my_now" != "$1" ] || return 0 ;;
    *) [ "$my_now" = OFF ] && _my_wanted rpl_semi_sync_master_enabled || return 0 ;;
  esac
  ! _my_gets_confirmations 0.2 0.5 1 && _my_wanted rpl_semi_sync_master_enabled || return 1
  echo "note: commits on $node are asynchronous until a standby has rejoined" >&2
}

# _my_take_semi SEMI: turns it on, also for the next start.
_my_take_semi() {
  case $1 in
    *,*)
      for my_one in "timeout ${1%,*}" "wait_point ${1#*,}"; do
        my_now=$(sql "select @@rpl_semi_sync_master_${my_one% *}") || return
        [ "$my_now" != "${my_one#* }" ] || continue
        my_keep "rpl_semi_sync_master_${my_one% *}" "${my_one#* }" && sql "set global rpl_semi_sync_master_${my_one% *} = ${my_one#* }" || return
      done ;;
  esac
  _my_want rpl_semi_sync_master_enabled || return
  ! _my_gets_confirmations || _sync_restore
}
