# The facts by which hawiz compares the data of the nodes.

# _my_probe: prints the facts of this node.
_my_probe() {
  _my_is_down || :
  if [ "$my_now" = down ] && ! _my_has_storage 2>/dev/null; then printf '%s\n' "role down" "source unreadable"; return; fi
  [ "$my_now" = standby ] || (_my_log_continues_peers) || return 126
  if [ "$my_now" = down ]; then _my_probe_files; return; fi
  my_acts_as=$my_now
  if [ "$my_acts_as" = primary ] && _my_is_writable_standby; then my_acts_as=standby; fi
  case $my_acts_as in primary) my_side=master_status ;; *) my_side=slave_status ;; esac
  # The state is read last, so that it has all of the list.
  my_list=$(my_has) && _my_link && my_logged=$(sql "select if($(_my_status "rpl_semi_sync_$my_side") = 'ON', 'semi-sync', 'async'),
    @@gtid_binlog_state") || return 126
  my_mode=${my_logged%%[[:space:]]*} my_logged=${my_logged#*[[:space:]]}
  [ "$my_links" != 0 ] || my_list=$(_my_start_position "$link_id" "$link_logged" "$link_applied")
  # What a standby has written by itself is no lead.
  if { [ "${from:-$node}" != "$node" ] || [ "$my_now" = standby ]; } && [ "$node" != "${to-}" ] && [ "$my_list" != "${my_list%,own-*}" ]; then
    echo "note: $node has transactions of its own (GTID $(_my_written_by "$link_id" "$link_logged")), which no other node gets" >&2
    my_logged=$(_my_without_own "$my_list" "$my_logged") my_list=$(_my_without_own "$my_list")
  fi
  # The log of a standby need not have what it had before it began.
  printf '%s\n' "role $my_acts_as" "source server" "position $(_my_as_intervals "$my_list" "$my_logged,$link_applied")"
  if [ "$my_acts_as" = primary ]; then
    _standby_mode "$my_mode" 0
    if my_first=$(_my_log_begins sql 2>/dev/null); then echo "oldest $(_my_as_intervals "$my_first")"; fi
  elif [ "$my_links" != 0 ]; then
    printf '%s\n' "upstream $link_host" "link $(_my_link_state) $(_my_link_fault)" \
      "applied $(_my_as_intervals "$link_applied" "$my_logged,$link_applied")"
    _standby_mode "$my_mode" "$link_delay"
    my_x=$(_my_newest_data_time 2>/dev/null) || my_x=
    echo "last-write ${my_x:+$(($(date +%s) - my_x))}"
  fi
}

# _my_link_state: prints the reason code of the connection, by what _my_link has read.
_my_link_state() {
  case $link_io:$link_sql:$link_errno in
    Yes:Yes:*) echo up ;;
    *:1045) echo denied ;;
    Connecting:Yes:2003) if [ "$link_source" = 0 ]; then echo restarted; else echo unreachable; fi ;;
    *No:*) echo stopped ;;
    *) if [ "$link_source" = 0 ]; then echo restarted; else echo down; fi ;;
  esac
}

# _my_probe_files: the facts of a server that is down.
_my_probe_files() {
  my_find_data && my_logs=$(_my_log) || return
  if ! my_list=$(_my_state_on_disk "$my_logs"); then
    my_list=$(_my_state_after_crash "$my_logs/*") || :
    my_list=${my_list:-unknown}
    if [ -n "${from-}" ]; then echo "accept loss"; else echo "accept unknown"; fi
  fi
  if [ "$my_list" != unknown ] && my_x=$(_my_unapplied "$my_list"); then my_list=$my_list${my_x:+,${my_x%% *}}; fi
  printf '%s\n' "role down" "source files" "position $(_my_as_intervals "$my_list" "$my_list")"
}

# _my_rank: prints the numbers by which the best standby is chosen. Fails if a transaction of the running primary does not fit its rows.
_my_rank() {
  has=$(my_has)
  _my_link
  # A duplicate key, a missing row, a foreign key, or a table that is there or is not.
  case $link_io:$link_sql:$link_errno in Yes:No:1062 | Yes:No:1032 | Yes:No:145[12] | Yes:No:1050 | Yes:No:1146)
    echo "its data differs from that of the primary"
    return 1 ;;
  esac
  case $link_sql,$has in *,own-*) whole=0 ;; Yes,*) whole=2 ;; *) whole=1 ;; esac
  # Later transactions of the primary hide one of its own from `my_has`. Only a choice between standbys needs to know.
  if [ "$(printf '%s\n' "$all" | wc -l)" -gt 2 ] && [ -n "$(_my_unshared_writes 2>/dev/null)" ]; then whole=0; fi
  if [ "$link_delay" -gt "$max_lag" ] || [ -n "$link_filters" ]; then echo 0 0; else echo "$(_my_sum "$link_received,$link_applied") $whole"; fi
  echo "GTID ${has%,own-*}" >&2
}

# _my_log_beginning: prints the line that mysql-family/reset.sh compares.
_my_log_beginning() {
  if my_said=$(sql "select if(@@read_only in ('0', 'OFF'), 'primary', 'standby'), @@datadir, @@log_bin_index" 2>/dev/null); then
    my_now=${my_said%%	*} my_index=${my_said##*	} my_data=${my_said#*	}
    my_data=${my_data%	*}
    _reset_log_beginning "$my_now" "$my_data" "$my_index"
    return
  fi
  _my_is_down && my_find_data && my_logs=$(_my_log) || return 126
  # A former name of the log may have left its index.
  my_index=$(find "$my_logs/" -maxdepth 1 -name '*.index' ! -name '*relay*' -printf '%T@ %p\n' 2>/dev/null | sort -n | tail -n 1)
  _reset_log_beginning down "$my_data" "${my_index#* }"
}

# _my_log_began_in_this_role: whether its first binary log was made after hawiz has set it up or changed its role. The header has the time.
_my_log_began_in_this_role() {
  _my_has_storage 2>/dev/null || return 1
  my_x=$(find "$my_logs/" -maxdepth 1 -name '*.000001' ! -name '*relay-bin*' -exec od -An -t u4 -j 4 -N 4 {} \; -quit 2>/dev/null)
  my_at=$(stat -c %Y "$my_settings" "$node_login" 2>/dev/null | sort -n | tail -n 1)
  [ $((${my_x:-0})) -gt "${my_at:-0}" ]
}

# _my_log_was_not_reset LIST: fails if its log is new, and lacks GTIDs of its own that a standby has. After RESET MASTER the numbers
# begin again, so lower ones are no older transactions.
_my_log_was_not_reset() {
  _my_log_began_in_this_role && my_id=$(my_option server_id) || return 0
  my_here=$(my_has crashed 2>/dev/null) && [ -n "$(_my_written_by "$my_id" "$my_here")" ] || return 0
  my_x=$(_my_beyond "$(_my_written_by "$my_id" "$1")" "$my_here")
  [ -n "$my_x" ] || return 0
  echo "$node has written GTID $my_x, but its binary log has begun anew and ends at $my_here. After RESET MASTER, $node has the newer data:\
 hawiz activate --on $node" >&2
  return 1
}

# _my_log_continues_peers: the same for what the other servers have applied. A failover has a step for that.
_my_log_continues_peers() {
  [ -z "${from-}" ] && _my_log_began_in_this_role || return 0
  _my_log_was_not_reset "$(printf '%s\n' "$all_address" | while read -r my_name my_at; do
    [ "$my_name" = "$node" ] || my_patience=1 there "$my_at" "select @@gtid_slave_pos" 2>/dev/null </dev/null || :
  done | paste -s -d , -)"
}
