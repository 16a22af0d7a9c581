# The relay log of a standby that has stopped. It may be the only copy of a lost primary's last transactions, and with GTIDs the server
# deletes it when the replication starts again.

# _my_unapplied_in_log LIST: reads the output of mariadb-binlog, with a line `# file NAME` before each file. Prints `GTIDS PLACE FILE` for
# the whole transactions beyond LIST, or nothing. PLACE is where the first one begins, or `-` if parallel workers have applied a later one.
_my_unapplied_in_log() {
  awk -v "list=$1" '
    function complete() { if (is_open) { last[g[1] "-" g[2]] = g[3]; is_open = 0 } }
    BEGIN { for (i = split(list, all, ","); i > 0; i--) if (split(all[i], g, "-") == 3 && g[3] + 0 > has[g[1]] + 0) has[g[1]] = g[3] }
    /^# file / { file = substr($0, 8) }
    /^# at [0-9]+$/ { at = $3 }
    /^#[0-9].*\tGTID [0-9]/ {
      sub(/.*\tGTID /, ""); split($1, g, "-")
      is_open = g[3] + 0 > has[g[1]] + 0; is_group = 0
      if (is_open && place == "") { place = at; first = file } else if (!is_open && place != "") place = "-"
    }
    /^(BEGIN|START TRANSACTION|XA START .*)$/ { is_group = 1 }
    /^(COMMIT|XA PREPARE )/ || /^#[0-9].*\tQuery/ && !is_group { complete() }
    END { for (key in last) s = s "," key "-" last[key]; if (s != "") print substr(s, 2), place, first }'
}

# _my_unapplied LIST: the same for the relay log of this node. Call it in a subshell.
_my_unapplied() {
  my_find_data && my_x=$(my_option relay_log) || exit
  case $my_x in /*) ;; *) my_x=$my_data/${my_x:-*relay-bin} ;; esac
  my_name=${my_x##*/}
  find "${my_x%/*}/" -maxdepth 1 -name "${my_name%.*}*.[0-9][0-9][0-9][0-9][0-9][0-9]*" 2>/dev/null | sort | while IFS= read -r my_file; do
    echo "# file ${my_file##*/}"
    mariadb-binlog --no-defaults --base64-output=decode-rows "$my_file" 2>/dev/null </dev/null || :
  done | _my_unapplied_in_log "$1"
}

# _my_read_relay_log: completes what _my_read_link has read. A server that has not replicated since its start does not tell what it has received.
_my_read_relay_log() {
  link_relay_place='' link_relay_file=''
  [ "$link_io $link_sql $link_received" = "No No " ] && [ "$link_gtid" != No ] || return 0
  read -r link_received link_relay_place link_relay_file <<END
$(_my_unapplied "$link_applied,$link_logged")
END
}

# _my_start_and_apply: starts a server that is to be promoted, and applies its relay log.
_my_start_and_apply() {
  my_here=$(my_has crashed 2>/dev/null) && my_x=$(_my_unapplied "$my_here") || return
  if [ -z "$my_x" ]; then my_start; return; fi
  _my_rewrite 'skip_slave_start = 1' 'relay_log_recovery = 0' skip_slave_start relay_log_recovery || return
  my_started=0
  my_start || my_started=$?
  _my_rewrite '' '' skip_slave_start relay_log_recovery && [ "$my_started" = 0 ] && _my_link || return
  case $my_links:$link_gtid:$link_relay_place in
    0:*) ;;
    *:No:*) sql "$(_my_use_link) start slave sql_thread" ;;
    *:[0-9]*) _my_is_prompt && _my_apply_freely && _my_apply_relay_log "$link_received" ;;
  esac
}

# _my_apply_relay_log GTIDS: applies it from the place that _my_link has found, up to these transactions.
_my_apply_relay_log() {
  sql "set sql_mode = ''; $(_my_use_link)
    change master to master_use_gtid = no, relay_log_file = $(_my_text "$link_relay_file"), relay_log_pos = $link_relay_place;
    start slave sql_thread" || return
  until [ "$(sql "select master_gtid_wait('$1', 1)")" = 0 ]; do
    _my_link || return
    [ "$link_sql" != Yes ] || continue
    printf '%s\n' "$node cannot apply its relay log: $link_error. To discard the rest: $(_my_use_link)STOP SLAVE; RESET SLAVE" >&2
    return 1
  done
  # A failover may have promoted it meanwhile.
  _my_link && { [ "$my_links" = 0 ] || sql "$(_my_use_link) stop slave; change master to master_use_gtid = slave_pos"; }
}

# _my_keep_relay_log [run]: for the boot guard, before a start. Keeps the replication from starting while the relay log has transactions to
# apply, and then prints `finish`. A run has compared the nodes, and starts the replication itself.
_my_keep_relay_log() {
  [ -z "$1" ] || return 0
  if ! grep -qs '^loose_skip_slave_start' "$node_settings"; then
    _my_starts_as_standby && ! _my_is_on "$(my_option skip_slave_start)" && grep -qs '^using_gtid=[12]' "$data"/master*.info || return 0
    [ -n "$(_my_unapplied "$(_my_guard_position 2>/dev/null || :)")" ] || return 0
    _my_rewrite 'loose_skip_slave_start = 1
loose_relay_log_recovery = 0' '' || return
  fi
  echo finish
}

# _my_resume_replication: after such a start. The replication goes on when the relay log is applied, or when the source has all of it.
_my_resume_replication() {
  while :; do
    _host_unit_is "$node_unit" ActiveState active activating || return
    _my_link 2>/dev/null || { sleep 1; continue; }
    [ "$my_links $link_io" = "1 No" ] || break
    if [ "$link_gtid" = No ]; then
      # A power cut has interrupted _my_apply_relay_log.
      sql "$(_my_use_link) start slave sql_thread" && my_await_applied &&
        sql "$(_my_use_link) stop slave; change master to master_use_gtid = slave_pos" || return
    elif [ -z "$link_relay_place" ] || _my_source_has "$link_received"; then
      sql "$(_my_use_link) start slave" || return
      break
    elif [ "$link_relay_place" != - ] && [ "$link_delay" = 0 ]; then
      _my_apply_relay_log "$link_received" || return
    else
      sleep 5
    fi
  done
  _my_rewrite '' '' loose_skip_slave_start loose_relay_log_recovery
}

# _my_source_has GTIDS: by what _my_link has read, could its source send these again?
_my_source_has() { my_x=$(there "$link_host" "select @@gtid_binlog_state" 2>/dev/null) && [ -z "$(_my_unknown "$1" "$my_x")" ]; }
