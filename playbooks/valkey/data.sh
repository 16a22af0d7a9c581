# Tells which data a node has, and keeps it before a copy of the primary replaces it.

# _kv_data_files: sets kv_folder, kv_snapshot and kv_log (the append-only file or folder; empty if it does not count). Fails if the
# configuration does not tell.
_kv_data_files() {
  _kv_load && kv_options=$(_kv_unit_options) || return 1
  kv_folder=$(kv_set dir .) kv_snapshot=$(kv_set dbfilename dump.rdb) kv_log=
  case $kv_folder in /*) ;; *) return 1 ;; esac
  _kv_unit_names_no_files 2>/dev/null || return 1
  [ -z "$kv_unread" ] && [ -r "$kv_folder" ] && [ -x "$kv_folder" ] || return 1
  for kv_at in "$(kv_set appendfilename appendonly.aof)" "$(kv_set appenddirname appendonlydir)"; do
    if [ ! -e "$kv_folder/$kv_at" ]; then continue; fi
    # CONFIG SET may have switched it on.
    case $(kv_set appendonly no) in
      [Yy]*) kv_log=$kv_at ;;
      *) if [ ! -e "$kv_folder/$kv_snapshot" ] || [ -n "$(find "$kv_folder/$kv_at" -newer "$kv_folder/$kv_snapshot")" ]; then kv_log=$kv_at; fi ;;
    esac
  done
}

# _kv_unit_names_no_files: fails if variables of its unit decide which data a start reads.
_kv_unit_names_no_files() {
  kv_option=$(_kv_unit_options | grep -oE ' --(dir|dbfilename|append[a-z]*) [^ ]*[$]' | head -n 1)
  [ -n "$kv_option" ] || return 0
  echo "$kv_unit has a variable in the option${kv_option% *}, so hawiz cannot tell which data a start reads. Write out its value" >&2
  return 1
}

# _kv_has_storage: fails and prints the cause if the storage of the data, or of a configuration that cannot be read, has failed.
_kv_has_storage() {
  _kv_load || return
  if [ -n "$kv_unread" ]; then _node_has_storage "${kv_unread%/*}" || return; fi
  kv_volume=$(kv_set dir .)
  case $kv_volume in /*) _node_has_storage "$kv_volume" ;; esac
}

# _kv_storage_has_failed: true only if that is known.
_kv_storage_has_failed() {
  if _kv_has_storage >/dev/null 2>&1; then return 1; else [ $? = 1 ]; fi
}

# _kv_can_hold_data: fails if the server is down, and could not write a copy of the primary. A new volume belongs to root.
_kv_can_hold_data() {
  kv_is down >/dev/null || _node_skip "the server runs"
  kv_why=$(_kv_has_storage 2>&1) || { echo "$kv_why. First repair or replace that volume, and mount it again" >&2; return 1; }
  kv_folder=$(kv_set dir .) kv_user=
  if [ -n "$kv_unit" ] && [ -d /run/systemd/system ]; then kv_user=$(_host_unit "$kv_unit" User); fi
  case $kv_folder/$(id -u)/$kv_user in /*/0/?*) ;; *) return 0 ;; esac
  (cd / && runuser -u "$kv_user" -- test -w "$kv_folder") && return
  echo "$kv_user cannot write in $kv_folder. On $node: install -d -m 750 -o $kv_user -g $(id -gn "$kv_user") $kv_folder" >&2
  return 1
}

# _kv_would_start_as_primary: whether the server is down, and its configuration can be given another role than that.
_kv_would_start_as_primary() {
  kv_is down || return
  if [ -n "$kv_unread" ] && _kv_storage_has_failed; then
    echo "warning: $kv_unread cannot be changed, so only the boot guard keeps the server of $node from starting as a primary" >&2
    return 1
  fi
  _kv_starts_as primary
}

# _kv_stay_down: the stopped server will start as a standby. Data on failed storage cannot be kept, and is given up.
_kv_stay_down() {
  if _kv_storage_has_failed; then
    echo "warning: the old data of $node is not kept, because its storage has failed. If you recover it, copy it before the server starts" >&2
  else
    _kv_keep_data || return
  fi
  _kv_save_role standby
}

# _kv_saved_place: prints the place of the files from which the server would start. An append-only file does not record its place.
_kv_saved_place() {
  if ! _kv_data_files; then echo unknown:0:0:0; return; fi
  if [ ! -e "$kv_folder/$kv_snapshot" ] && [ -z "$kv_log" ]; then echo empty; return; fi
  kv_x=$(_kv_snapshot_history "$kv_folder/$kv_snapshot" 2>/dev/null) || kv_x=
  echo "${kv_x:-unknown:0}:0:0${kv_log:+:open}"
}

# _kv_snapshot_history FILE: prints ID:OFFSET, if the head of this snapshot has them. Fails if it is no snapshot. It needs neither a file nor a
# program of the server, which a boot guard may not be allowed to use. A field is the byte 250 and two strings.
_kv_snapshot_history() {
  od -An -v -t u1 -N 4096 "$1" | awk '
    function take(count, is_little,    i, sum) { for (i = 0; i < count; i++) sum += byte[at + i] * 256 ^ (is_little ? i : count - 1 - i); at += count; return sum }
    function size(    first) { first = take(1); return first < 64 ? first : first < 128 ? (first - 64) * 256 + take(1) : take(first == 128 ? 4 : 8) }
    function chars(count,    text) { while (count-- > 0 && at < n) text = text sprintf("%c", take(1)); return text }
    function unpack(    end, text, code, count, back) {
      end = size(); size(); end += at
      while (at < end && at < n) if ((code = take(1)) < 32) text = text chars(code + 1); else {
        count = int(code / 32) + 2; if (count == 9) count += take(1)
        for (back = code % 32 * 256 + take(1); count--;) text = text substr(text, length(text) - back, 1)
      }
      return text
    }
    function string() { return byte[at] < 192 ? chars(size()) : byte[at++] == 195 ? unpack() : sprintf("%.0f", take(2 ^ (byte[at - 1] - 192), 1)) }
    { for (i = 1; i <= NF; i++) byte[n++] = $i }
    END {
      at = 0
      if (chars(9) !~ /^(REDIS|VALKEY)[0-9]+$/) exit 1
      while (at < n && take(1) == 250) { name = string(); field[name] = string() }
      if (field["repl-id"] ~ /^[0-9a-f]+$/ && field["repl-offset"] ~ /^[0-9]+$/) print field["repl-id"] ":" field["repl-offset"]
    }'
}

# kv_has: prints the place of this node's data. A node that is down is judged by its files.
kv_has() {
  _kv_load || return
  if kv_now=$(kv_info 2>/dev/null); then
    # The keys and the offset of a server that loads its data say nothing yet.
    if [ "$(kv_value loading "$kv_now")" = 0 ]; then _kv_place "$kv_now"; else echo unknown:0:0:0; fi
    return
  fi
  kv_is down >/dev/null || return 126
  if [ -z "$kv_source" ]; then echo "note: $node was the primary and is down. Its last writes may be nowhere else" >&2; fi
  # Its files may seem to be missing.
  if _kv_storage_has_failed; then echo unknown:0:0:0; return; fi
  if _kv_data_files && [ -z "$kv_log" ] && kv_x=$(date -r "$kv_folder/$kv_snapshot" '+%F %T' 2>/dev/null); then
    echo "note: $node has only its snapshot of $kv_x" >&2
  fi
  _kv_saved_place
}

# _kv_running LINES: prints those of the lines `NODE PLACE` whose servers run.
_kv_running() { printf '%s\n' "$1" | sed '/:0:0$/d; /:0:0:open$/d'; }

# _kv_has_most LINES: kv_most for this node. Its own place is read last, because a primary may be writing.
_kv_has_most() {
  kv_mine=$(kv_has) || return 126
  kv_most "$node" "$(printf '%s\n' "$1" "$node $kv_mine")"
}

# _kv_may_activate LINES: the same for `activate`, with the nodes whose data it puts at risk.
_kv_may_activate() {
  kv_role >/dev/null || return 126
  if [ "$kv_now" = primary ]; then
    # The address makes the running standbys copy this node.
    if _host_has_address "$vip"; then return 0; fi
    set -- "$(_kv_running "$1")"
  elif [ -n "${from-}" ]; then
    # The failover has said what a stopped server may take with it.
    set -- "$(_kv_running "$1")"
  fi
  if [ "$kv_now" = down ] && _kv_was_last_primary; then echo "$node was the last primary, and was stopped normally" >&2; return 0; fi
  _kv_has_most "$1"
}

# _kv_was_last_primary: whether the append-only file of this stopped server has all that any node has. The boot guard has seen its normal
# stop as a primary, and each other node is a standby that has lost its source. A node that was promoted or started since has not.
_kv_was_last_primary() {
  [ -z "$kv_source" ] && _kv_has_saved_all "$(_kv_stop_note)" && [ -n "$kv_log" ] || return 1
  printf '%s\n' "$all_address" | while read -r kv_name kv_peer; do
    [ "$kv_name" != "$node" ] || continue
    kv_theirs=$(kv_info "$kv_peer" 2>/dev/null) && _kv_has_lost_source "$kv_theirs" "${vip:-$node_address}" "$node_address" || exit 1
  done
}

# _kv_log_age: prints ROLE:SECONDS, the role at its start and the time since the last write to its append-only file, if the server has
# nothing but that file. Otherwise `none`. Unlike times, ages can be compared between nodes whose clocks differ.
_kv_log_age() {
  # A promotion leaves a second id.
  if _kv_has_started_anew && ! printf '%s\n' "$kv_text" | grep -q '^master_replid2:0*[1-9a-f]' && _kv_data_files &&
    [ -n "$kv_log" ] && kv_set appendonly no | grep -qi ^y; then
    kv_x=$(find "$kv_folder/$kv_log" -type f -size +0 ! -name '*.manifest' ! -name 'temp-*' -exec stat -c %Y {} + | sort -n | tail -n 1)
  else
    kv_x=
  fi
  if [ -z "$kv_x" ]; then echo none; elif [ -n "$kv_source" ]; then echo "standby:$(($(date +%s) - kv_x))"; else echo "primary:$(($(date +%s) - kv_x))"; fi
}

# _kv_place_and_age: prints both on one line, for two captures. A stopped server with only a snapshot has the age snapshot=SECONDS.
_kv_place_and_age() {
  kv_mine=$(kv_has) || return
  if [ "$kv_mine" != "${kv_mine%:0:0}" ] && kv_is down >/dev/null && _kv_data_files && kv_x=$(stat -c %Y "$kv_folder/$kv_snapshot"); then
    echo "$kv_mine snapshot=$(($(date +%s) - kv_x))"
  else
    echo "$kv_mine $(_kv_log_age)"
  fi
}

# _kv_without_older_snapshots PLACES AGES: prints the lines `NODE PLACE`, except for the stopped servers whose snapshot is older than that of
# this node, and has a lower offset. A snapshot does not say from which history it descends, but offsets go on across promotions.
_kv_without_older_snapshots() {
  printf '%s\n' "$2" @ "$1" | awk -v "me=$node" '
    $0 == "@" { places = 1; next }
    !places { if (sub(/^snapshot=/, "", $2)) age[$1] = $2 + 0; next }
    { line[$1] = $0; split($2, place, ":"); offset[$1] = place[2] + 0; if (place[1] == "unknown") delete age[$1] }
    END { for (n in line) if (!(me in age && n in age && age[n] > age[me] && offset[n] < offset[me])) print line[n] }'
}

# _kv_has_newest_log LINES: whether all nodes have only their append-only files, as after a power cut of all, and none was written more
# than three seconds after that of this node. LINES: `NODE ROLE:SECONDS`. Another primary than $from may have other data.
_kv_has_newest_log() {
  printf '%s\n' "$1" | awk -F '[ :]' -v "me=$node" -v "source=${from-}" -v "nodes=$all" '
    $3 ~ /^[0-9]+$/ { role[$1] = $2; age[$1] = $3 + 0 }
    END {
      if (!(me in age) || (source == "" && role[me] != "primary")) exit 1
      for (i = split(nodes, name, " "); i; i--) if ((n = name[i]) != me) {
        if (!(n in age) || (role[n] != "standby" && n != source)) exit 1
        if (age[n] < age[me] - 3) {
          print "the append-only file of " n " was written " (age[me] - age[n]) " seconds after that of " me ". Make " n " the primary"
          exit 1
        }
      }
      print "note: all servers have stopped, and " me " has only its append-only file. The writes of the last seconds before that may be lost"
    }' >&2
}

# _kv_stop_note: prints the file that the boot guard keeps from the normal stop of a primary until its next start.
_kv_stop_note() {
  kv_x=$(sed -n "s/^ *state='\([^']*\)'\$/\1/p" "/etc/hawiz/guard/$(_guard_name)" 2>/dev/null) || return
  [ -n "$kv_x" ] && echo "$kv_x/stopped-$(_guard_name)"
}

# _kv_may_lose: whether this node may have data that the primary lacks.
_kv_may_lose() {
  kv_mine=$(kv_has) || return 126
  if [ "$kv_mine" = empty ]; then return 1; fi
  _kv_find_lead && kv_now=$(kv_info "$kv_lead") || return 126
  if kv_most the-primary "$(printf 'the-primary %s\n%s %s' "$(_kv_place "$kv_now")" "$node" "$kv_mine")"; then return 1; fi
}

# _kv_has_room_to_keep FOLDER: whether a snapshot of the running server fits there twice.
_kv_has_room_to_keep() {
  kv_x=$(kv_value used_memory "$(kv_info)")
  [ -n "$1" ] && [ "$(_host_free "$1")" -ge $((${kv_x:-0} / 512)) ]
}

# _kv_can_keep_own_writes: fails if this is a second primary, whose data the other one would replace, and they cannot be saved.
_kv_can_keep_own_writes() {
  kv_role >/dev/null || return
  [ "$kv_now" = primary ] && [ -n "$(_kv_primaries)" ] || return 0
  case $(kv_ask 127.0.0.1 "INFO persistence") in
    *rdb_last_bgsave_status:err*) ;;
    *) ! _kv_has_room_to_keep "$(kv_value dir "$(_kv_settings)")" || return 0 ;;
  esac
  echo "the other primary will replace the data of $node, which cannot be saved. Free disk space, or fetch it with --rdb FILE" >&2
  return 1
}

# _kv_keep_data: links the data files into a new folder beside them. The server replaces its files, so the links keep the old data.
# Without room for both, it only warns.
_kv_keep_data() {
  kv_role >/dev/null || return
  if [ "$kv_now" = down ]; then
    _kv_data_files || kv_folder=
  else
    kv_now=$(_kv_settings) || kv_now=
    kv_folder=$(kv_value dir "$kv_now") kv_snapshot=$(kv_value dbfilename "$kv_now") kv_log=
    if ! _kv_has_room_to_keep "$kv_folder" || ! (kv_limit=3600 kv_do SAVE); then kv_folder=; fi
  fi
  set --
  if [ -n "$kv_folder" ]; then
    for kv_at in "$kv_snapshot" ${kv_log:+"$kv_log"}; do
      if [ -e "$kv_folder/$kv_at" ]; then set -- "$@" "$kv_folder/$kv_at"; fi
    done
    if [ $# = 0 ]; then return 0; fi
    kv_x=$(du -ck "$@" | awk '{ size = $1 } END { print size }')
    if [ "$(_host_free "$kv_folder")" -gt "$kv_x" ] && kv_kept=$(_kv_new_kept_folder) && cp -al "$@" "$kv_kept/"; then
      echo "note: the old data of $node is kept in $kv_kept. Delete it when you no longer need it" >&2
      return 0
    fi
  fi
  kv_x=$(_kv_unit_names_no_files 2>&1) || :
  echo "warning: the old data of $node is not kept: ${kv_x:-its folder is unknown, full or not writable}" >&2
  return 1
}

# _kv_set_damaged_files_aside: stops a server that cannot load its files, and moves them into a new folder. Fails if they are sound.
_kv_set_damaged_files_aside() {
  if kv_info >/dev/null 2>&1 || ! _kv_data_files; then return 1; fi
  set -- "$kv_folder/${kv_log:-$kv_snapshot}"
  if [ -d "$1" ]; then set -- "$1" "$1"/*.manifest; else set -- "$1" "$1"; fi
  if [ -n "$kv_log" ]; then kv_x=aof; else kv_x=rdb; fi
  [ -e "$2" ] || return 1
  # A power cut may leave a snapshot or a manifest empty. Only a plain append-only file may be so.
  if [ -s "$2" ] || [ "$kv_x/$1" = "aof/$2" ]; then
    command -v "$kv_tool-check-$kv_x" >/dev/null && ! "$kv_tool-check-$kv_x" "$2" </dev/null >/dev/null 2>&1 || return 1
  fi
  if [ -n "$kv_unit" ] && [ -d /run/systemd/system ]; then systemctl stop "$kv_unit" || return; fi
  kv_kept=$(_kv_new_kept_folder) && mv "$1" "$kv_kept/" || return
  echo "note: $node cannot load $1, which is damaged. It is kept in $kv_kept, and $node copies the primary" >&2
}

# _kv_new_kept_folder: makes a folder for old data beside the data files, and prints its name.
_kv_new_kept_folder() { mktemp -d "$kv_folder/hawiz-kept-$(date -u +%Y%m%d)-XXXXXX"; }

# _kv_has_saved_all NOTE: whether the files have all that the server had at its normal stop. The boot guard has made this file then.
_kv_has_saved_all() {
  [ -e "$1" ] && _kv_data_files || return 1
  kv_x=$(find "$kv_folder/${kv_log:-$kv_snapshot}" -newer "$1" 2>&1)
  [ -z "$kv_x" ] || return 1
  if [ -n "$kv_log" ]; then kv_set appendonly no | grep -qi ^y; return; fi
  [ $(($(stat -c %Y "$1") - $(stat -c %Y "$kv_folder/$kv_snapshot"))) -le 10 ]
}

# _kv_save_before_stop: for the boot guard. A server without persistence may have writes that no other node has. Its unit would
# start it again after a SHUTDOWN.
_kv_save_before_stop() {
  _kv_read || return
  if _host_unit_runs "$kv_unit"; then set -- SAVE; else set -- "SHUTDOWN SAVE"; fi
  kv_limit=600 _kv_client "$kv_here" "$kv_login$1" >/dev/null
}

# _kv_judge_peer ADDRESS [NOTE]: for the boot guard. Prints `primary`, `standby`, or `ahead` if that standby may have more than the files here.
# With the NOTE of _kv_has_saved_all it tells data that cannot be compared apart: a standby has then more only if it was a primary.
_kv_judge_peer() {
  kv_text=$(kv_limit=3 _kv_client "$1" "${kv_login}INFO" | tr -d '\r')
  case $kv_text in
    *role:master*) echo primary ;;
    *"${kv_nl}loading:0"*role:*)
      if [ "${question-}" = role ]; then echo standby
      elif _kv_data_files && [ -z "$kv_log" ] && [ -e "$kv_folder/$kv_snapshot" ] && ! _kv_snapshot_history "$kv_folder/$kv_snapshot" >/dev/null; then
        echo "unreadable $kv_folder/$kv_snapshot is no snapshot, or cannot be read"
      elif kv_most here "here $(_kv_saved_place)${kv_nl}peer $(_kv_place "$kv_text")"; then echo standby
      elif [ $? != 3 ] || [ $# = 1 ]; then echo ahead
      elif _kv_has_saved_all "$2"; then echo unless-promoted
      else echo unsure
      fi ;;
  esac
}
