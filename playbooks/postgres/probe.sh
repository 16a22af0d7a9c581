# The facts by which hawiz compares the data of the nodes.

# _pg_probe: prints the facts of this node.
_pg_probe() {
  pg_result='' pg_whole=''
  # A standby may have a part of the record that a crash has cut off. That must not keep the primary from starting again.
  if [ -z "${from-}" ] && pg_find && [ -x "$pg_bin/pg_waldump" ]; then pg_whole=whole; fi
  _pg_read_position "$pg_whole" "concat_ws(' ', pg_size_bytes(current_setting('wal_segment_size')),
    case when status = 'streaming' then 'up' when pg_last_wal_receive_lsn() >= pg_last_wal_replay_lsn() then 'down' else 'restarted' end,
    coalesce(case when pg_is_in_recovery() then extract(epoch from now() - pg_last_xact_replay_timestamp())::bigint::text end, 'unknown'),
    coalesce(nullif(sender_host, ''), 'unknown'),
    case when pg_is_in_recovery() then current_setting('recovery_min_apply_delay')
      when current_setting('synchronous_standby_names') = '' then 'async'
      when $(_pg_server_value "'synchronous_commit'") ~* '^(off|local|false|no|0)$' then 'async' else 'sync' end)" || pg_position=unknown
  if _pg_is_unreadable; then printf '%s\n' "role down" "source unreadable"; return; fi
  case $pg_position in
  none) printf '%s\n' "role down" "source files" "position empty"; return ;;
  unknown) echo "accept loss"; return ;;
  esac
  # The package's new cluster has WAL too, and on hosts of one image even the same identifier.
  if [ "$pg_state" = empty ] && { [ "$pg_seen" != runs ] || [ "$(sql "select count(*) from pg_stat_replication")" = 0 ]; }; then
    echo "position empty"
  else
    printf 'position %s' "${pg_is_lower_bound:+unknown,}"
    _pg_as_intervals "$pg_position"
  fi
  # shellcheck disable=SC2086
  if [ "$pg_seen" = runs ]; then _pg_probe_server $pg_result; else _pg_probe_files; fi
}

# _pg_is_unreadable: whether the server is down, and its files cannot tell what it had. Needs _pg_read_position.
_pg_is_unreadable() {
  [ "${pg_seen-}" = down ] || return 1
  case $pg_position in
  unknown) [ "$node" = "${from-}" ] || _pg_storage_has_failed ;;
  # The outage must not wait for a test of storage that has just taken the last checkpoint.
  *:stopped:*) [ "$node" != "${from-}" ] && _pg_storage_has_failed ;;
  none) return 1 ;;
  *) _pg_storage_has_failed ;;
  esac
}

# _pg_link_fault: prints `denied` or `log-gone` with the server's words, if that is how the last answer of a primary has ended. Later
# attempts that reach no server do not change it, so the cause outlives the primary.
_pg_link_fault() {
  pg_denied='authentication failed|no password supplied|pg_hba.conf|not permitted to log in|role .* does not exist|to start (walsender|WAL sender)'
  pg_x=$(_pg_log_end 20000 | grep -aE "(re)?started (WAL )?streaming|could not connect to the primary server.*($pg_denied)|\
could not receive data from WAL stream.*has already been removed|can no longer access replication slot" | tail -n 1) || :
  case $pg_x in
  *"could not connect"*) pg_x=${pg_x##*FATAL:  }; printf '%s\n' "denied ${pg_x##*failed: }" ;;
  *"been removed"* | *"no longer access"*) printf '%s\n' "log-gone ${pg_x##*ERROR:  }" ;;
  esac
}

# _pg_probe_server SEGMENT-SIZE LINK AGE SENDER DELAY-OR-MODE: the other facts of a server that runs.
_pg_probe_server() {
  echo "source server"
  if [ "$pg_state" = standby ]; then
    printf '%s\n' "role standby" "last-write $3" "upstream $4"
    echo "applied $(_pg_as_intervals "${pg_position%%:*}:$pg_applied:${pg_position#*:*:}")"
    # Only its primary knows whether a standby is synchronous.
    [ "$5" = 0 ] || echo "mode delayed by $(echo "$5" | sed 's/[a-z]/ &/')"
    pg_link=
    [ "$2" = up ] || pg_link=$(_pg_link_fault)
    # hawiz recommends `setup` for a link that is denied, and that does not unlock a role.
    case $pg_link in denied*'is not permitted to log in'*) pg_link="down ${pg_link#* }" ;; esac
    # WAL from an archive is replayed without being received.
    if [ "${pg_link:-$2}" = restarted ] && [ -n "$(_pg_setting restore_command)" ]; then pg_link=down; fi
    printf '%s\n' "link ${pg_link:-$2}"
  else
    printf '%s\n' "role primary" "mode $5"
  fi
  for pg_file in "$pg_data"/pg_wal/????????????????????????; do
    pg_x=${pg_file##*/????????}
    case $pg_x in *[!0-9A-F]*) continue ;; esac
    echo "oldest $pg_id:1-$(((0x${pg_x%????????} << 32) + 0x${pg_x#????????} * $1))"
    break
  done
}

# _pg_probe_files: the other facts of a server that is down.
_pg_probe_files() {
  printf '%s\n' "role down" "source files"
  if [ "$pg_state" = crashed ] || [ "$node" = "${from-}" ]; then echo "accept loss"; fi
  # The outage must not wait for what only a candidate needs.
  [ "$node" != "${from-}" ] || return 0
  pg_x=$(stat -c %Y "$pg_data"/pg_wal/???????????????????????? 2>/dev/null | sort -n | tail -n 1)
  echo "last-write ${pg_x:+$(($(date +%s) - pg_x))}"
}
