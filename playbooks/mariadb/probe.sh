# The facts by which hawiz compares the data of the nodes.

# _my_probe: prints the facts of this node.
_my_probe() {
  if _my_is_down; then _my_probe_files; return; fi
  my_acts_as=$my_now
  if [ "$my_acts_as" = primary ] && _my_is_writable_standby; then my_acts_as=standby; fi
  # The state is read last, so that it has all of the list.
  my_list=$(my_has) && _my_link && my_logged=$(sql "select @@gtid_binlog_state") || return 126
  [ "$my_links" != 0 ] || my_list=$(_my_start_position "$link_id" "$link_logged" "$link_applied")
  # No failover waits for what a standby has written by itself.
  if [ "${from:-$node}" != "$node" ] && [ "$node" != "${to-}" ] && [ "$my_list" != "${my_list%,own-*}" ]; then
    echo "note: $node has transactions of its own (GTID $(_my_written_by "$link_id" "$link_logged")), which ${to-} does not get" >&2
    my_logged=$(_my_without_own "$my_list" "$my_logged") my_list=$(_my_without_own "$my_list")
  fi
  # The log of a standby need not have what it had before it began.
  printf '%s\n' "role $my_acts_as" "source server" "position $(_my_as_intervals "$my_list" "$my_logged,$link_applied")"
  if [ "$my_acts_as" = primary ]; then
    if my_first=$(_my_log_begins sql 2>/dev/null); then echo "oldest $(_my_as_intervals "$my_first")"; fi
  elif [ "$my_links" != 0 ]; then
    printf '%s\n' "upstream $link_host" "link $(_my_link_state) $link_error"
    my_x=$(_my_newest_data_time 2>/dev/null) || my_x=
    echo "last-write ${my_x:+$(($(date +%s) - my_x))}"
  fi
}

# _my_link_state: prints the reason code of the connection, by what _my_link has read.
_my_link_state() {
  case $link_io:$link_sql:$link_errno in
    Yes:Yes:*) echo up ;;
    *:1045) echo denied ;;
    *:2003) echo unreachable ;;
    *No:*) echo stopped ;;
    *) echo down ;;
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
  printf '%s\n' "role down" "source files" "position $(_my_as_intervals "$my_list" "$my_list")"
}
