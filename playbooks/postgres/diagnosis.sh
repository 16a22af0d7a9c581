# What each primary has written in a split brain, and why a server is down.

# _pg_own_commits POSITIONS: prints how many commits this node has since the last promotion that one of the nodes knows.
_pg_own_commits() {
  pg_find || return
  pg_mine=$(_pg_position) || return
  pg_fork=$(printf '%s\n' "$1" | grep -F ":$(echo "$pg_mine" | cut -d : -f 3):" | tr ':,' '[\n*]' | grep -E '^[0-9]+=' | sort -n | tail -n 1)
  pg_x=${pg_mine#*:}
  pg_place="timeline ${pg_mine%%:*}, up to ${pg_x%%:*}"
  if [ -z "$pg_fork" ]; then echo "$pg_place; no promotion shows where the nodes diverged"; return 0; fi
  _pg_commits_since "${pg_mine%%:*}" "${pg_fork#*=}" "$pg_place"
}

# _pg_commits_since TIMELINE LSN PLACE: prints their number, and the time of the last one.
_pg_commits_since() {
  _pg_dump_wal 20 "$1" "$(_pg_bytes "$2")" -r Transaction 2>&1 |
    awk -v "place=$3" -v "fork=$2" '
      match($0, /desc: COMMIT [-0-9]+ [:0-9]+/) { count++; last = ", the last one at " substr($0, RSTART + 13, RLENGTH - 13) }
      /error in WAL record|could not find a valid record/ { is_whole = 1 }
      END {
        if (is_whole) print "commits since the promotion at " fork ": " count + 0 last " (" place ")"
        else print place "; its WAL since the promotion at " fork " cannot be read to its end"
      }'
}

# _pg_last_log: for a server that is down, prints the state of its unit and the end of its newest log.
_pg_last_log() {
  if pg_runs; then exit 0; fi
  _node_last_log "$pg_unit" "$(_pg_log_file)"
}

# _pg_log_file: prints the path of the server's newest log. It may not exist.
_pg_log_file() {
  pg_log=$pg_data/server.log
  { read -r pg_x <"$pg_data/postmaster.pid"; } 2>/dev/null && [ "/proc/$pg_x/cwd" -ef "$pg_data" ] || pg_x=none
  for pg_file in "/proc/$pg_x/fd/2" "/var/log/postgresql/postgresql-${pg_unit#*@}.log" "$pg_data"/log/*.log; do
    # shellcheck disable=SC3013
    if [ -f "$pg_file" ] && [ -s "$pg_file" ] && { [ ! -e "$pg_log" ] || [ "$pg_file" -nt "$pg_log" ]; }; then pg_log=$pg_file; fi
  done
  printf '%s\n' "$pg_log"
}

# _pg_collected_log SECONDS: prints the last lines of the logging collector, if it has written since that time. Red Hat's packages
# turn it on, so the journal lacks the cause of a failed start.
_pg_collected_log() {
  pg_log=$(_pg_log_file)
  case $pg_log in "$pg_data"/log/*) [ "$(stat -c %Y "$pg_log")" -lt "$1" ] || tail -n 4 "$pg_log" ;; esac
}

# _pg_log_end LINES: prints the end of that log, or else of the unit's journal.
_pg_log_end() {
  pg_log=$(_pg_log_file)
  if [ -s "$pg_log" ]; then tail -n "$1" "$pg_log"; elif [ -n "$pg_unit" ]; then journalctl -q -n "$1" -o cat -u "$pg_unit"; fi 2>/dev/null || :
}

# _pg_damage: prints which damage keeps this server down. False unless its files or its log show one.
_pg_damage() {
  pg_find && [ -e "$pg_data/PG_VERSION" ] && ! _pg_up && ! _pg_storage_has_failed || return 1
  if [ "$(stat -Lc %s "$pg_data/global/pg_control" 2>/dev/null)" != 8192 ]; then echo "its file global/pg_control is missing or cut off"; return; fi
  case $(pg_control "Database cluster state" 2>&1) in *"is damaged"*) echo "its file global/pg_control is damaged"; return ;; esac
  pg_control "Database cluster state" >/dev/null 2>&1 || return 1
  # A rewind or a copy starts at another checkpoint, and an archive may have the WAL.
  if [ -x "$pg_bin/pg_waldump" ] && [ ! -e "$pg_data/backup_label" ] && [ -z "$(_pg_setting restore_command 2>/dev/null)" ] &&
    ! _pg_has_checkpoint; then
    echo "its WAL lacks the last checkpoint"; return
  fi
  _pg_failed_recovery
}

# _pg_has_checkpoint: false only if the record of the last checkpoint is not in pg_wal. A standby may have it in the file of a later timeline.
_pg_has_checkpoint() {
  pg_at=$(_pg_bytes "$(pg_control "Latest checkpoint location")") pg_tl=$(pg_control "Latest checkpoint's TimeLineID")
  for pg_tl in "$pg_tl" "$(_pg_newest_timeline "$pg_tl")"; do
    case $(_pg_dump_wal 20 "$pg_tl" "$pg_at" -n 1 2>&1) in
    *"desc: CHECKPOINT"*) return 0 ;;
    *"rmgr: "* | *"error in WAL record"* | *"could not find "[af]* | *"could not locate WAL"* | *"WAL segment size"* | *": read "[0-9]*) ;;
    *"could not open file"*) [ ! -e "$pg_data/pg_wal/$(_pg_segment_name "$pg_tl" "$pg_at" "$(pg_control "Bytes per WAL segment")")" ] || return 0 ;;
    *) return 0 ;;
    esac
  done
  return 1
}

# _pg_failed_recovery: prints the error with which the recovery has ended the last start, unless a setting, a rewind, a permission or
# disk space cures it. A control file that was written since belongs to other data.
_pg_failed_recovery() {
  # shellcheck disable=SC3013
  [ ! "$pg_data/global/pg_control" -nt "$(_pg_log_file)" ] || [ ! -s "$(_pg_log_file)" ] || return 1
  _pg_log_end 40 | awk '
    /starting PostgreSQL|ready to accept/ { cause = error = "" }
    /(FATAL|PANIC):  / && !/the database system is|the primary server|WAL stream/ { error = $0; sub(/.*(FATAL|PANIC):  /, "", error) }
    /startup process .* (exited with exit code 1|was terminated by signal 6)/ { cause = error }
    END {
      if (cause == "" || cause ~ /parameter|hot standby|timeline|recovery (target|ended)|restore|from archive|[Pp]ermission|space left|quota|memory|Read-only|Input.output/) exit 1
      print "its last start has failed (" cause ")"
    }'
}
