# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Rewinds a node, or replaces its data by a copy of the primary's.
#
# The node's own files stay: all in the data directory that is not PostgreSQL's
# data, such as configuration and certificates.

# _pg_is_data NAME: is this entry of a data directory part of the cluster?
_pg_is_data() {
  case $1 in
  pg_hba* | pg_ident* | pg_log | *.conf) return 1 ;;
  base | global | pg_* | PG_VERSION | backup_label* | backup_manifest | tablespace_map* | \
    postmaster.pid | standby.signal | recovery.signal) return 0 ;;
  esac
  return 1
}

# _pg_entries FOLDER: prints the names in this folder, without hawiz's own.
_pg_entries() {
  find "$1/" -mindepth 1 -maxdepth 1 ! -name hawiz-new ! -name lost+found -printf '%f\n'
}

# _pg_aside NAME: prints the path of a folder outside the data directory, beside
# it if that is possible.
_pg_aside() {
  if [ -w "${pg_data%/*}/" ]; then echo "$pg_data.$1"; else echo "$HOME/postgres-$port.$1"; fi
}

# _pg_need MINE PRIMARY: prints what a node at the first position needs to follow
# the second: nothing, rewind, or why it must be copied: none, foreign, empty, twin, newer.
_pg_need() {
  if [ "$1" = none ]; then echo none; return; fi
  pg_is_it=$(_pg_relation "$2" "$1")
  _pg_split "$2"
  pg_my_tl=$pg_tl pg_forks=,$pg_past
  _pg_split "$1"
  case $pg_is_it,$pg_state,$((pg_tl == pg_my_tl)) in
  foreign,*) echo foreign ;;
  # It may be from the primary's image, and has then run by itself.
  *,empty,*) echo empty ;;
  within,standby,* | within,resting,* | within,stopped,0) echo nothing ;;
  # A restored snapshot ends before the fork. Its crash recovery would write WAL there, which no rewind notices.
  within,crashed,0)
    pg_x=${pg_forks#*",$pg_tl="}
    if [ "$pg_end" -lt "$(_pg_bytes "${pg_x%%,*}")" ]; then echo nothing; else echo rewind; fi ;;
  # pg_rewind finds no difference between two nodes on one timeline.
  ahead,standby,1 | ahead,resting,1) echo newer ;;
  *,1) echo twin ;;
  *) echo rewind ;;
  esac
}

# _pg_needs: prints the same for this node and the present primary.
_pg_needs() {
  pg_find || return
  pg_primary=$(_pg_need_primary) || return
  pg_here=$(_pg_position whole) || return 126
  pg_there=$(_pg_primary_position "$pg_primary") || return 126
  _pg_need "$pg_here" "$pg_there"
}

# _pg_can_follow: checks what each standby needs: a login, and limits that are
# not below the primary's.
_pg_can_follow() {
  pg_find || return
  pg_primary=$(_pg_need_primary) || return
  pg_wanted=$pg_primary
  [ "$route" != vip ] || pg_wanted=$vip
  _pg_login "$pg_primary" "$pg_wanted" any >/dev/null || return 1
  pg_row=$(there "$pg_primary" "select current_setting('server_version_num')::int / 10000,
    string_agg(name || '=' || setting, ' ') from pg_settings where name in ($(_pg_limits))" off) ||
    { echo "To prepare the nodes: hawiz setup --on NODE" >&2; return 1; }
  case $("$pg_bin/postgres" -V) in
  *") ${pg_row%|*}"[!0-9]*) ;;
  *) echo "the primary has version ${pg_row%|*}, and $pg_bin has another" >&2; return 1 ;;
  esac
  # Otherwise the configuration comes with the copy.
  case $pg_conf in "$pg_data"/*) _pg_is_same_cluster "$pg_primary" || return 0 ;; esac
  # A standby that streams has shown that its settings fit.
  if _pg_up && [ -n "$(_pg_sender)" ]; then _pg_can_start; return; fi
  pg_low=$(_pg_low_limits "${pg_row#*|}") || return
  if [ -n "$pg_low" ]; then _pg_tell_limits "$pg_low" >&2; return 1; fi
  if [ "$(_pg_setting hot_standby)" != on ]; then echo "in $pg_conf set hot_standby to on" >&2; return 1; fi
  _pg_can_start
}

# _pg_limits: prints the settings that a standby must have at least as large as
# its primary, as a list of SQL.
_pg_limits() {
  echo "'max_connections', 'max_prepared_transactions', 'max_locks_per_transaction'," \
    "'max_wal_senders', 'max_worker_processes'"
}

# _pg_can_start: fails if the unit or the configuration would keep the server down.
_pg_can_start() {
  _pg_setting port >/dev/null || return 1
  [ -n "$pg_unit" ] && [ -d /run/systemd/system ] || return 0
  pg_x=$(_host_unit "$pg_unit" LoadState) || return
  case $pg_x in
  masked | not-found)
    echo "the unit $pg_unit is $pg_x. Unmask it, or name another as unit in the site file" >&2
    return 1 ;;
  esac
}

# _pg_is_same_cluster ADDRESS: has this node data of the cluster that runs there?
_pg_is_same_cluster() {
  pg_find || exit 126
  [ -e "$pg_data/global/pg_control" ] || return 1
  pg_row_id=$(there "$1" IDENTIFY_SYSTEM) || exit 126
  [ "${pg_row_id%%|*}" = "$(pg_control "Database system identifier")" ]
}

# _pg_primary_reads_all: fails if the primary's data directory has an entry that
# its server may not read. A rewind or a copy would fail only there.
_pg_primary_reads_all() {
  pg_x=$(on_primary "select count(case when isdir then (select count(*) from pg_ls_dir(name, true, false))
      when size > 0 then length(pg_read_binary_file(name, 0, 1, true)) end)
    from pg_ls_dir('.', true, false) name, pg_stat_file(name, true)" off 2>&1) && return
  case $pg_x in *"could not open"*"Permission denied"*) ;; *) return 0 ;; esac
  pg_x=${pg_x#*\"}
  printf '%s\n' "the primary's server may not read ${pg_x%%\"*} in its data directory. On the primary, change its owner to the server's user, or move it away" >&2
  return 1
}

# _pg_reads_all: the same for this node, before a rewind.
_pg_reads_all() {
  pg_x=$(cd / && as_pg find "$pg_data/" -mindepth 1 -maxdepth 1 -type d ! -readable -print -quit 2>/dev/null) || return 0
  [ -n "$pg_x" ] || return 0
  printf '%s\n' "a rewind must read $pg_x on $node. Change its owner to $(_pg_owner), or move it away" >&2
  return 1
}

# _pg_can_rejoin: fails if this node must be copied, or cannot follow.
_pg_can_rejoin() {
  pg_find && pg_primary=$(_pg_need_primary) || return
  if pg_why=$(_pg_damage); then pg_needs=damaged; else pg_needs=$(_pg_needs) || return; fi
  case $pg_needs in
  nothing)
    _pg_can_follow || return
    pg_why=$(_pg_missing_wal nothing) || return 0 ;;
  none) pg_why="it has no data" ;;
  empty) pg_why="its cluster is empty" ;;
  foreign) pg_why="it has another cluster than the primary (system identifier)" ;;
  newer) pg_why="it has more WAL than the primary, on the same timeline" ;;
  twin) pg_why="it has been a primary on the timeline that the primary has" ;;
  rewind)
    _pg_can_follow || return
    pg_why="it cannot be rewound without wal_log_hints or data checksums"
    if pg_x=$(_pg_missing_wal rewind); then
      pg_why=$pg_x
    elif [ "$(pg_control "wal_log_hints setting")$(pg_control "Data page checksum version")" != off0 ]; then
      pg_x=$(on_primary "select current_setting('full_page_writes')::bool and
        has_function_privilege('pg_read_binary_file(text, bigint, bigint, boolean)', 'execute')" off) || return 1
      if [ "$pg_x" = t ]; then _pg_primary_reads_all && _pg_reads_all; return; fi
      pg_why="a rewind needs full_page_writes and \`hawiz setup\` on the primary"
    fi ;;
  esac
  echo "$pg_why. To copy the primary: hawiz run clone --on $node" >&2
  return 1
}

# _pg_must_stop: must the server stop before it can follow the primary? A standby
# that needs only another upstream does not.
_pg_must_stop() {
  pg_is standby || { [ $? = 1 ] || return 126; return 0; }
  pg_x=$(sql "select $(_pg_running_targets)") || return 126
  [ -z "$pg_x" ] || return 0
  pg_needs=$(_pg_needs) || return 126
  [ "$pg_needs" != nothing ]
}

# _pg_recover: completes the recovery after a crash. All WAL stays, because a
# rewind reads it from the last common checkpoint on.
_pg_recover() {
  pg_find || return
  if [ -e "$pg_data/standby.signal" ]; then pg_do start && pg_do stop; return; fi
  as_pg "$pg_bin/postgres" --single -D "$pg_data" -c "config_file=$pg_conf" \
    -c wal_keep_size=1000000000 template1 </dev/null
}

# rewind OPTION...: runs pg_rewind, to where this node's history parted from the
# primary's.
rewind() {
  pg_find || return
  pg_primary=$(_pg_need_primary) && _pg_reach "$pg_primary" >/dev/null || return
  # The primary would spend a second to compile the query for its list of files.
  _pg_client "$pg_login
dbname=postgres
replication=
options=-c jit=off" pg_rewind --source-server --no-ensure-shutdown "$@" -D "$pg_data"
}

# _pg_rewind: rewinds this node, and keeps its own files and the WAL that is lost.
_pg_rewind() {
  pg_find || return
  _pg_restore_own || return
  _pg_keep_lost_wal && _pg_keep_logs || return
  pg_kept_tl=${pg_there%%:*}
  pg_saved=$(_pg_aside hawiz-own.tar)
  _pg_entries "$pg_data" | while read -r pg_name; do
    case $pg_name in log | pg_log | *.log) ;; *) _pg_is_data "$pg_name" || printf './%s\n' "$pg_name" ;; esac
  done | (umask 077; tar --acls --xattrs -cf "$pg_saved.new" -C "$pg_data" -T -) || return
  _disk_flush "$pg_saved.new" && mv "$pg_saved.new" "$pg_saved" && _disk_flush "$pg_saved" || return
  pg_done=0
  rewind --progress || pg_done=$?
  _pg_restore_own || return
  [ "$pg_done" = 0 ] || return "$pg_done"
  _pg_make_standby && _pg_remove_wal_after "$pg_kept_tl"
}

# _pg_keep_logs: copies the server's log files in the data directory, if there is room. A rewind
# replaces them by the primary's, and they may have the cause of the incident.
_pg_keep_logs() {
  set --
  for pg_file in "$pg_data/log" "$pg_data/pg_log" "$pg_data"/*.log; do
    if [ -n "$(find "$pg_file" -type f -size +0 -print -quit 2>/dev/null)" ]; then set -- "$@" "$pg_file"; fi
  done
  [ $# -gt 0 ] || return 0
  pg_old=$(_pg_aside "old-log-$(date +%Y%m%d-%H%M%S)")
  if [ "$(_host_free "$pg_old")" -lt $((2 * $(du -skc "$@" | awk 'END { print $1 }'))) ]; then
    echo "$node has too little disk space to keep the server's former log" >&2; return 0
  fi
  (umask 077 && mkdir -p "$pg_old") && cp -a "$@" "$pg_old" && sync -f "$pg_old" || return
  echo "note: the server's former log is kept in $pg_old" >&2
}

# _pg_remove_wal_after TIMELINE: removes the WAL of later timelines, which pg_rewind
# may leave. The next promotion uses their numbers again.
_pg_remove_wal_after() {
  for pg_file in "$pg_data"/pg_wal/[0-9A-F]???????[0-9A-F]???????????????; do
    pg_x=${pg_file##*/}
    if [ ! -e "$pg_file" ] || [ $((0x${pg_x%????????????????})) -le "$1" ]; then continue; fi
    rm -f "$pg_file" "$pg_data/pg_wal/archive_status/$pg_x".* || return
  done
  _disk_flush "$pg_data/pg_wal/"
}

# _pg_restore_own: puts back the files that a rewind has replaced, also after it
# was interrupted.
_pg_restore_own() {
  pg_saved=$(_pg_aside hawiz-own.tar)
  [ -e "$pg_saved" ] || return 0
  as_pg tar --acls --xattrs -xpf - -C "$pg_data" --recursive-unlink <"$pg_saved" && sync -f "$pg_data" && rm "$pg_saved"
}

# _pg_keep_lost_wal: copies the WAL that the primary lacks, if there is room.
_pg_keep_lost_wal() {
  pg_primary=$(_pg_need_primary) && pg_there=$(_pg_primary_position "$pg_primary") || return
  pg_size=$(pg_control "Bytes per WAL segment") pg_tl=$(pg_control "Latest checkpoint's TimeLineID")
  pg_first=$(_pg_get "$pg_tl" "$(echo "${pg_there##*:}" | tr , '\n')")
  pg_first=$(_pg_bytes "${pg_first:-0/0}") pg_last=$(_pg_position) || return
  _pg_split "$pg_last"
  set --
  for pg_file in "$pg_data/pg_wal/$(printf %08X "$pg_tl")"[0-9A-F]???????????????; do
    [ -e "$pg_file" ] || continue
    pg_x=${pg_file##*/} pg_x=${pg_x#????????}
    pg_x=$(((0x${pg_x%????????} << 32) + 0x${pg_x#????????} * pg_size))
    if [ $((pg_x + pg_size)) -gt "$pg_first" ] && [ "$pg_x" -le "$pg_end" ]; then set -- "$@" "$pg_file"; fi
  done
  [ $# -gt 0 ] || return 0
  pg_old=$(_pg_aside "lost-wal-$(date +%Y%m%d-%H%M%S)")
  if [ "$(_host_free "$pg_old")" -lt $((2 * $# * pg_size / 1024)) ]; then
    echo "note: $node has too little disk space to keep the discarded WAL" >&2; return 0
  fi
  mkdir -m 700 "$pg_old" && cp -p "$@" "$pg_old" && _disk_flush "$pg_old"/* "$pg_old" || return
  echo "note: the WAL that only $node had is kept in $pg_old. Delete it when you no longer need it" >&2
}

# _pg_plan_copy: checks that a copy can succeed. Sets pg_spaces (lines `OID
# FOLDER`), pg_wal (a folder, if pg_wal is a link), pg_tag (the name of the
# cluster's folder in a tablespace), and pg_room (yes: the old data can stay
# until the copy is whole).
_pg_plan_copy() {
  pg_find || return
  pg_primary=$(_pg_need_primary) && _pg_primary_reads_all || return
  pg_spaces=$(there "$pg_primary" "select oid || ' ' || pg_tablespace_location(oid) from pg_tablespace
    where pg_tablespace_location(oid) like '/%'" off) || return
  pg_row=$(there "$pg_primary" "select 'PG_' || current_setting('server_version_num')::int / 10000 || '_' ||
    catalog_version_no || ' ' || (select coalesce(sum(pg_database_size(oid)), 0)::bigint / 1024 + 32768
      from pg_database where has_database_privilege(oid, 'connect')) from pg_control_system()" off) || return
  pg_tag=${pg_row% *} pg_wal='' pg_room=yes
  if [ -L "$pg_data/pg_wal" ]; then pg_wal=$(readlink -m "$pg_data/pg_wal"); fi
  set -- "$pg_data"
  while read -r pg_x pg_place; do
    if [ -n "$pg_place" ]; then set -- "$@" "$pg_place"; fi
  done <<END
$pg_spaces
END
  pg_disks=''
  for pg_place in "$@" ${pg_wal:+"$pg_wal"}; do
    pg_at=$pg_place
    while [ ! -e "$pg_at" ]; do pg_at=${pg_at%/*} pg_at=${pg_at:-/}; done
    if [ ! -d "$pg_at" ] || ! as_pg test -w "$pg_at"; then
      echo "the copy needs the folder $pg_place. On $node: install -d -m 700 -o $(_pg_owner) -g $(id -gn "$(_pg_owner)") $pg_place" >&2; return 1
    fi
    [ "$pg_place" = "$pg_wal" ] || pg_disks="$pg_disks$(df -Pk "$pg_at" | sed 1d)
"
  done
  pg_x=$(printf %s "$pg_disks" | awk '!seen[$6]++ { sum += $4 } END { printf "%.0f\n", sum }')
  [ "$pg_x" -lt "${pg_row#* }" ] || return 0
  pg_room=no pg_x=$((pg_x + $(du -skc "$@" 2>/dev/null | awk 'END { print $1 }')))
  if [ "$pg_x" -lt "${pg_row#* }" ]; then
    echo "the copy needs $((${pg_row#* } / 1024)) MiB, and $node has room for $((pg_x / 1024))" >&2; return 1
  fi
  echo "note: $node has no room for two copies: its data are deleted before the copy begins" >&2
}

# _pg_old_data: like _pg_needs, but `unknown` for files whose position cannot be read or trusted. Such files are kept.
_pg_old_data() {
  pg_needs=$(_pg_needs 2>/dev/null) || pg_needs=unknown
  case $pg_needs in
  none) [ ! -d "$pg_data/base" ] || pg_needs=unknown ;;
  nothing) if (_pg_damage) >/dev/null 2>&1; then pg_needs=unknown; fi ;;
  esac
  echo "$pg_needs"
}

# _pg_fate_of_old_data: prints what becomes of the present files: `needless`, `kept`, or `lost` if they may have writes that the primary
# lacks and there is no room for them. Needs _pg_plan_copy.
_pg_fate_of_old_data() {
  pg_needs=$(_pg_old_data)
  [ "$pg_needs" != foreign ] || echo "note: $node has another cluster than the primary; the copy replaces it" >&2
  [ "$pg_needs" != nothing ] || echo "note: the primary has all that $node has, so the old files of $node are deleted" >&2
  if [ "$pg_room" = yes ] && _pg_has_room_aside "$(_pg_aside old)"; then pg_x=kept; else pg_x=lost; fi
  case $pg_needs in none | nothing | empty) echo needless ;; *) echo "$pg_x" ;; esac
}

# _pg_has_room_aside FOLDER: whether the cluster's files can be moved into this new folder.
_pg_has_room_aside() {
  [ "$(stat -Lc %d "$pg_data" "$pg_data"/pg_wal "$pg_data"/pg_tblspc/* "${1%/*}/" 2>/dev/null | sort -u | wc -l)" = 1 ] ||
    [ "$(du -skL --exclude hawiz-new "$pg_data" | cut -f 1)" -lt $(($(_host_free "$1") / 2)) ]
}

# _pg_can_hold_data: fails if the storage of this node has failed, and says what comes first.
_pg_can_hold_data() {
  pg_find 2>/dev/null || _node_skip "$node has no cluster yet"
  pg_why=$(_pg_has_storage 2>&1) || { echo "$pg_why. First repair or replace that volume, and mount it again" >&2; return 1; }
}

# _pg_copy: replaces the data by a copy of the primary's. The copy is made in
# folders named hawiz-new, and checked, before the old data go.
_pg_copy() {
  if _pg_up; then echo "PostgreSQL still runs on $pg_data" >&2; return 1; fi
  _pg_restore_own && _pg_plan_copy || return
  pg_new=$pg_data/hawiz-new pg_needs=$(_pg_old_data)
  pg_keeps=no pg_slot=$(_pg_slot)
  case $pg_needs in foreign | empty) ;; *) [ ! -e "$pg_conf" ] || [ ! -e "$pg_data/postgresql.auto.conf" ] || pg_keeps=yes ;; esac
  _pg_reach "$pg_primary" >/dev/null || return
  as_pg mkdir -p "$pg_data" && as_pg chmod o-rwx,g-w "$pg_data" || return
  _pg_drop_new
  if [ "$pg_room" = no ]; then _pg_may_delete_old && _pg_remove_old "" || return; fi
  set -- -D "$pg_new" -S "$pg_slot" -X stream -c fast -w ${pg_wal:+--waldir "$pg_wal/hawiz-new"}
  while read -r pg_x pg_place; do
    pg_place=$(printf '%s\n' "$pg_place" | sed 's/=/\\=/g')
    if [ -n "$pg_place" ]; then set -- "$@" -T "$pg_place=$pg_place/hawiz-new"; fi
  done <<END
$pg_spaces
END
  if ! _pg_client "$pg_login" pg_basebackup -d "$@" || ! _pg_verify_copy; then _pg_drop_new; return 1; fi
  pg_old=
  case $pg_needs,$pg_room in nothing,* | none,* | *,no) ;; *) pg_old=$(_pg_aside "old-$(date +%Y%m%d-%H%M%S)") ;; esac
  _pg_remove_old "$pg_old" && _pg_install_copy
}

# _pg_may_delete_old: fails if the operator was told that the old data would be kept.
_pg_may_delete_old() {
  [ "$pg_old_fate" = kept ] || return 0
  echo "$node has no room to keep its old data any more. Free disk space" >&2
  return 1
}

# _pg_verify_copy: compares each file of the copy with the primary's checksum.
_pg_verify_copy() {
  if [ ! -x "$pg_bin/pg_verifybackup" ]; then
    echo "note: the contents of the copy are not checked: $pg_bin/pg_verifybackup is missing" >&2
  elif [ -x "$pg_bin/pg_waldump" ]; then as_pg "$pg_bin/pg_verifybackup" -q "$pg_new"
  else as_pg "$pg_bin/pg_verifybackup" -q -n "$pg_new"
  fi
}

# _pg_drop_new: removes a copy that is not whole.
_pg_drop_new() {
  rm -rf "$pg_data/hawiz-new" ${pg_wal:+"$pg_wal/hawiz-new"}
  printf '%s\n' "$pg_spaces" | while read -r pg_x pg_place; do
    if [ -n "$pg_place" ]; then rm -rf "$pg_place/hawiz-new"; fi
  done
}

# _pg_remove_old FOLDER: moves the cluster's files into this folder. They are
# deleted if it is empty or has no room.
_pg_remove_old() {
  if [ -n "$1" ] && ! _pg_has_room_aside "$1"; then
    _pg_may_delete_old || return
    set -- ""
  fi
  if [ -n "$1" ]; then
    mkdir -m 700 "$1" && chown --reference "$pg_data" "$1" || return
    echo "note: the old data of $node is kept in $1. Delete it when you no longer need it" >&2
  fi
  # Without this file no server starts on what is left in between.
  _pg_put_away "$pg_data/PG_VERSION" "$1" || return
  for pg_link in "$pg_data"/pg_tblspc/* "$pg_data/pg_wal"; do
    [ -L "$pg_link" ] || continue
    pg_place=$(readlink -m "$pg_link")
    case $pg_link in
    */pg_wal)
      [ -z "$1" ] || as_pg mkdir "$1/pg_wal" || return
      [ ! -d "$pg_place" ] || _pg_entries "$pg_place" | while read -r pg_name; do
        case $pg_name in
        archive_status | summaries | xlogtemp.* | RECOVERY* | [0-9A-F][0-9A-F][0-9A-F][0-9A-F]????[0-9A-F.]*)
          _pg_put_away "$pg_place/$pg_name" "${1:+$1/pg_wal}" || exit ;;
        esac
      done || return ;;
    *)
      rm "$pg_link" && as_pg mkdir "$pg_link" || return
      [ ! -e "$pg_place/$pg_tag" ] || if [ -n "$1" ]; then mv "$pg_place/$pg_tag" "$pg_link"; else rm -rf "${pg_place:?}/$pg_tag"; fi || return ;;
    esac
  done
  _pg_entries "$pg_data" | while read -r pg_name; do
    if [ "$pg_name" = pg_wal ] && [ -n "$pg_wal" ]; then continue; fi
    if _pg_is_data "$pg_name"; then _pg_put_away "$pg_data/$pg_name" "$1" || exit
    elif [ "$pg_keeps" = no ] && [ -e "$pg_new/$pg_name" ]; then _pg_put_away "$pg_data/$pg_name" "$1" || exit
    fi
  done
}

# _pg_put_away PATH FOLDER: moves it there, or deletes it if FOLDER is empty. A
# mount point stays, and loses its contents.
_pg_put_away() {
  if [ ! -e "$1" ] && [ ! -L "$1" ]; then return 0; fi
  if [ ! -L "$1" ] && mountpoint -q "$1"; then
    if [ -n "$2" ]; then cp -a "$1" "$2/" || return; fi
    find "$1/" -mindepth 1 ! -name lost+found -delete
  elif [ -n "$2" ]; then mv "$1" "$2/"
  else rm -rf "$1"
  fi
}

# _pg_move FOLDER TO: moves the contents of a folder, and removes it.
_pg_move() { find "$1/" -mindepth 1 -maxdepth 1 -exec mv -t "$2/" {} + && rmdir "$1"; }

# _pg_install_copy: moves the copy into its place, as a standby.
_pg_install_copy() {
  printf '%s\n' "$pg_spaces" | while read -r pg_oid pg_place; do
    [ -n "$pg_place" ] || continue
    if [ -e "$pg_place/$pg_tag" ]; then
      mv "$pg_place/$pg_tag" "$pg_place/$pg_tag.old-$(date +%Y%m%d-%H%M%S)" || exit
      echo "note: $pg_place had files that were not of $node's cluster; they are kept as $pg_tag.old-*" >&2
    fi
    mv "$pg_place/hawiz-new/$pg_tag" "$pg_place/" && rm -r "$pg_place/hawiz-new" &&
      as_pg ln -sfn "$pg_place" "$pg_new/pg_tblspc/$pg_oid" || exit
  done || return
  if [ -n "$pg_wal" ]; then _pg_move "$pg_wal/hawiz-new" "$pg_wal" && rm "$pg_new/pg_wal" || return; fi
  # These lines are from the time when the primary was a standby.
  as_pg sed -i -E '/^[[:space:]]*primary_(conninfo|slot_name)[[:space:]=]/d' "$pg_new/postgresql.auto.conf" || return
  _pg_make_standby || return
  _pg_entries "$pg_new" | while read -r pg_name; do
    if [ "$pg_name" = PG_VERSION ]; then continue
    elif [ ! -e "$pg_data/$pg_name" ] && [ ! -L "$pg_data/$pg_name" ]; then mv "$pg_new/$pg_name" "$pg_data/" || exit
    elif _pg_is_data "$pg_name" && [ -d "$pg_new/$pg_name" ]; then _pg_move "$pg_new/$pg_name" "$pg_data/$pg_name" || exit
    fi
  done || return
  sync -f "$pg_data" && mv "$pg_new/PG_VERSION" "$pg_data/" && rm -rf "$pg_new" && _disk_flush "$pg_new"
}

# _pg_is_not_paused: fails on a standby whose replay an operator has paused.
_pg_is_not_paused() {
  [ "$(_pg_value "$node" "$all_pg_former_role")" = standby ] || _node_skip "$node is no running standby"
  told=$(_pg_replays) || case $told in *paused*) echo "$told" >&2; return 1 ;; esac
}

# _pg_fits_primary: fails if this node has another cluster than the primary, or needs a new copy.
_pg_fits_primary() {
  pg_links=$all_pg_shared_link
  case $(_pg_value "$node" "$all_pg_former_role") in
    primary)                                              # a second primary must stop in any case
      at=$(_pg_need_primary)
      _pg_is_same_cluster "$at" || _pg_can_rejoin ;;
    *) _pg_can_rejoin ;;
  esac
}

# _pg_needs_crash_recovery: whether the server has crashed, and must recover before it can be rewound.
_pg_needs_crash_recovery() {
  if _pg_up; then exit 1; fi
  state=$(pg_control "Database cluster state")
  echo "$state"
  case $state in "shut down"*) exit 1 ;; esac
  needs=$(_pg_needs) || exit 126
  [ "$needs" = rewind ]
}

# _pg_needs_rewind: whether pg_rewind has work to do, by its dry run.
_pg_needs_rewind() {
  if _pg_up; then exit 1; fi
  pg_primary=$(_pg_need_primary) || exit 126
  if [ -e "$pg_data/backup_label" ] && [ -e "$pg_data/standby.signal" ]; then exit 1; fi      # rewound or copied already
  needs=$(_pg_needs) || exit 126
  [ "$needs" != nothing ] || exit 1
  _pg_can_rejoin || exit 126
  said=$(_pg_try_rewind)
  printf '%s\n' "$said" | tail -n 1
  case $said in *"no rewind required"*) exit 1 ;; esac
}

# _pg_try_rewind: prints the beginning of pg_rewind's dry run. That copies all that the rewind would copy, so this reader ends it early.
_pg_try_rewind() { rewind --dry-run --progress 2>&1 | sed '/rewinding from last common checkpoint/q'; }

# _pg_can_be_rewound: fails if pg_rewind cannot begin. It needs the WAL of this node back to the last checkpoint before the divergence.
_pg_can_be_rewound() {
  if _pg_up; then _node_skip "the server is running"; fi
  said=$(_pg_try_rewind)
  case $said in
    *"no rewind required"* | *"shut down cleanly"*) return 0 ;;
    *"rewinding from last common"*) _pg_note_rewound_commits "$said"; return 0 ;;
  esac
  printf '%s\n' "it cannot be rewound ($(printf '%s\n' "$said" | tail -n 1)). To copy the primary: hawiz run clone --on $target" >&2
  return 1
}

# _pg_note_rewound_commits OUTPUT: tells what the rewind gives up, by that dry run.
_pg_note_rewound_commits() {
  local fork mine
  fork=$(printf '%s\n' "$1" | sed -n 's/.*diverged at WAL location \([^ ]*\) .*/\1/p')
  [ -n "$fork" ] && mine=$(_pg_position) || return 0
  echo "note: the rewind discards $node's $(_pg_commits_since "${mine%%:*}" "$fork" "timeline ${mine%%:*}")" >&2
}

# _pg_primary_can_spare: fails if the primary's commits would wait for this standby during a copy.
_pg_primary_can_spare() {
  pg_links=$all_pg_shared_link
  follows 2>/dev/null || _node_skip "$node does not stream"
  waits=$(on_primary "SHOW synchronous_standby_names")
  names=$(printf '%s\n' "$all_pg_former_role" | while read -r other role; do
    case $other,$role in "$node",*) ;; *,standby) _pg_value "$other" "$all_pg_standby_names" ;; esac
  done)
  _pg_sync_is_met "$waits" "$names" && exit 0
  echo "its commits would wait until the copy is done: change its synchronous_standby_names ($waits) first" >&2
  exit 1
}
