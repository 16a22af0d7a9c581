# Reads how much WAL a node has, and compares two nodes.
#
# A position is one word: TIMELINE:LSN:CLUSTER:STATE:HISTORY.
#   LSN      the end of the WAL. With a + behind it: the beginning of the
#            shutdown record
#   CLUSTER  the system identifier
#   STATE    primary, standby (both run); stopped, crashed (primaries that are
#            down); resting (a standby that is down); empty (no user has made
#            anything in this cluster)
#   HISTORY  where each earlier timeline ended: 1=0/3000000,2=0/5000148,
# A node without data has the word `none`; one that cannot be read, `unknown`.

# _pg_bytes LSN: prints it as a number.
_pg_bytes() { echo $(((0x${1%/*} << 32) + 0x${1#*/})); }

# _pg_lsn NUMBER: prints it as an LSN.
_pg_lsn() { printf '%X/%X\n' $(($1 >> 32)) $(($1 & 0xFFFFFFFF)); }

# _pg_split POSITION: sets pg_tl, pg_end (a number), pg_open (1 after a +), pg_id,
# pg_state and pg_past. A timeline without WAL of its own counts as its parent.
_pg_split() {
  pg_ifs=$IFS IFS=:
  # shellcheck disable=SC2086
  set -- $1
  IFS=$pg_ifs pg_tl=$1 pg_id=${3-} pg_state=${4-} pg_past=${5-} pg_open=0
  case $2 in *+) pg_open=1 ;; esac
  pg_end=$(($(_pg_bytes "${2%+}") + pg_open))
  while [ -n "$pg_past" ]; do
    pg_x=${pg_past%,} pg_x=${pg_x##*,}
    [ "$pg_end" -le "$(_pg_bytes "${pg_x#*=}")" ] || break
    pg_tl=${pg_x%=*} pg_past=${pg_past%"$pg_x",}
  done
}

# _pg_is_spare POSITIONS: whether this node runs an empty cluster, and another node has one that may hold data.
_pg_is_spare() {
  pg_mine=$(_pg_value "$node" "$1")
  case $pg_mine in *:empty:*) pg_runs || return ;; *) return 1 ;; esac
  # Hosts of one image have the same system identifier.
  printf '%s\n' "$1" | grep -qE ':(primary|stopped|crashed):'
}

# _pg_as_intervals POSITION: prints it in the form of a probe. Two nodes may take
# the same timeline number, so a history is also named by where it begins.
_pg_as_intervals() {
  _pg_split "$1"
  pg_intervals=${pg_id:-0} pg_begin='' pg_rest=$pg_past
  while [ -n "$pg_rest" ]; do
    pg_x=${pg_rest%%,*} pg_rest=${pg_rest#*,} pg_at=${pg_x#*=}
    pg_at=$(((0x${pg_at%/*} << 32) + 0x${pg_at#*/}))
    [ "$pg_at" -ge "${pg_begin:-0}" ] || pg_at=$pg_begin
    pg_intervals=$pg_intervals:$((${pg_begin:-0} + 1))-$pg_at@${pg_x%=*}${pg_begin:+/$pg_begin} pg_begin=$pg_at
  done
  # A shutdown record has at most 176 bytes, with the header of a page.
  echo "$pg_intervals:$((${pg_begin:-0} + 1))-$pg_end@$pg_tl${pg_begin:+/$pg_begin},slack=$((pg_open * 175))"
}

# _pg_relation MINE THEIRS: prints what the second position is to the first:
# within (nothing more), ahead (more of the same history), left (WAL on an older
# timeline that mine lacks), apart (another history that is not older), foreign.
_pg_relation() {
  case $(_position_relation "$(_pg_as_intervals "$1")" "$(_pg_as_intervals "$2")") in
  equal | ahead) echo within; return ;;
  foreign) echo foreign; return ;;
  esac
  _pg_split "$1"
  pg_my_tl=$pg_tl pg_my_past=$pg_past
  _pg_split "$2"
  case $pg_past$pg_tl= in
  "$pg_my_past$pg_my_tl="*) echo ahead ;;
  *) if [ "$pg_tl" -lt "$pg_my_tl" ]; then echo left; else echo apart; fi ;;
  esac
}

# _pg_value NODE LINES: prints the value of this node in lines `NODE VALUE`.
_pg_value() {
  pg_x="
$2"
  case $pg_x in *"
$1 "*) ;; *) return 0 ;; esac
  pg_x=${pg_x#*"
$1 "}
  printf '%s\n' "${pg_x%%"
"*}"
}

# _pg_same_cluster LINES: fails if this node runs, and another one runs another
# cluster, by the lines `NODE POSITION`.
_pg_same_cluster() {
  pg_mine=$(_pg_value "$node" "$1") pg_verdict=0
  case $pg_mine in *:*) ;; *) return 0 ;; esac
  while read -r pg_node pg_theirs; do
    case $pg_theirs in *:*) ;; *) continue ;; esac
    case $pg_mine,$pg_theirs in
    *:empty:*,*:primary:* | *:empty:*,*:stopped:* | *:empty:*,*:crashed:* | *:primary:*,*:empty:*) ;;
    *) [ "$(_pg_relation "$pg_mine" "$pg_theirs")" = foreign ] || continue ;;
    esac
    case $pg_mine,$pg_theirs in
    *,*:empty:*)
      echo "$pg_node has another cluster, which is empty. A copy will replace it" >&2 ;;
    *:empty:*,*)
      if pg_runs; then
        echo "$node runs an empty cluster, and $pg_node has another cluster." \
          "To stop it: hawiz run setup-server --on $node" >&2
        pg_verdict=1
      fi ;;
    *:primary:*,*:primary:* | *:primary:*,*:standby:* | *:standby:*,*:primary:* | *:standby:*,*:standby:*)
      pg_find 2>/dev/null || :
      echo "$pg_node runs another cluster than $node (system identifier)." \
        "Correct the site file, or stop the server whose data are to be replaced${pg_unit:+: systemctl stop $pg_unit}" >&2
      pg_verdict=1 ;;
    *) echo "note: $pg_node has another cluster than $node; only \`hawiz run clone\` makes one a standby" >&2 ;;
    esac
  done <<END
$1
END
  return "$pg_verdict"
}

# _pg_history: reads a history file, and prints it as in a position.
_pg_history() {
  while read -r pg_parent pg_switch pg_x; do
    case $pg_parent:$pg_switch in [0-9]*:*/*) printf '%s=%s,' "$pg_parent" "$pg_switch" ;; esac
  done
}

# _pg_record_end START LENGTH SEGMENT-SIZE: prints where a record ends. Each page
# begins with a header, which the length does not count.
_pg_record_end() {
  pg_place=$1 pg_rest=$2
  while [ "$pg_rest" -gt $((8192 - pg_place % 8192)) ]; do
    pg_rest=$((pg_rest - 8192 + pg_place % 8192)) pg_place=$((pg_place + 8192 - pg_place % 8192))
    pg_place=$((pg_place + (pg_place % $3 ? 24 : 40)))
  done
  echo $(((pg_place + pg_rest + 7) / 8 * 8))
}

# _pg_segment_name TIMELINE NUMBER SEGMENT-SIZE: prints the name of the file that has this position.
_pg_segment_name() { printf '%08X%08X%08X\n' "$1" $(($2 >> 32)) $((($2 & 0xFFFFFFFF) / $3)); }

# _pg_dump_wal SECONDS TIMELINE NUMBER [OPTION...]: prints the records from that position on. 0 seconds are no limit. The files must be
# named: pg_waldump would take the size of a segment from any file, and fail at a preallocated one, which has only zeros.
_pg_dump_wal() {
  (
    pg_limit=$1 pg_tl=$(printf %08X "$2") pg_first=$3 pg_file=$(_pg_segment_name "$2" "$3" "$(pg_control "Bytes per WAL segment")")
    shift 3
    for pg_last in "$pg_data/pg_wal/$pg_tl"????????????????; do :; done
    LC_ALL=C timeout "$pg_limit" "$pg_bin/pg_waldump" -p "$pg_data/pg_wal" -s "$(_pg_lsn "$pg_first")" "$@" "$pg_file" "${pg_last##*/}"
  )
}

# _pg_last_record TIMELINE NUMBER: prints the last record from that position on, if there is one. pg_waldump reports the end of the
# WAL as an error too. After any other error there may be more WAL, so this fails.
_pg_last_record() {
  {
    pg_x=$({ { _pg_dump_wal 0 "$1" "$2" || echo "(status $?)" >&2; } | grep -a '^rmgr: ' | tail -n 1 >&5; } 2>&1)
  } 5>&1
  case $pg_x in
  *"error in WAL record"* | *"could not find "[af]* | *"could not locate WAL"* | *"WAL segment size"* | *": read "[0-9]*) ;;
  *"(status "*) printf '%s\n' "the WAL in $pg_data/pg_wal cannot be read: $pg_x" | paste -s -d ' ' - >&2; return 126 ;;
  esac
}

# _pg_scan TIMELINE LSN: prints the end of the last whole record in pg_wal, at
# least this LSN. The control file does not know it.
_pg_scan() {
  pg_size=$(pg_control "Bytes per WAL segment") pg_least=$(_pg_bytes "$2")
  # The file that was written last is near the end. Recycled ones have no record.
  # shellcheck disable=SC2010
  for pg_file in $(ls -t "$pg_data/pg_wal/" | grep -xE "$(printf %08X "$1")[0-9A-F]{16}"); do
    pg_x=${pg_file#????????}
    pg_first=$(((0x${pg_x%????????} << 32) + 0x${pg_x#????????} * pg_size))
    [ $((pg_first + pg_size)) -gt "$pg_least" ] || continue
    pg_last=$(_pg_last_record "$1" "$pg_first") || return
    [ -n "$pg_last" ] || continue
    pg_x=${pg_last#* lsn: }
    pg_first=$(_pg_bytes "${pg_x%%,*}") pg_x=${pg_last#*"(rec/tot):"} pg_x=${pg_x%%,*}
    pg_x=$(_pg_record_end "$pg_first" $((${pg_x#*/})) "$pg_size")
    case $pg_last in "rmgr: XLOG "*"desc: SWITCH"*) pg_x=$(((pg_x + pg_size - 1) / pg_size * pg_size)) ;; esac
    if [ "$pg_x" -gt "$pg_least" ]; then pg_least=$pg_x; fi
    break
  done
  _pg_lsn "$pg_least"
}

# _pg_newest_timeline TIMELINE: prints the newest timeline of which this node has
# WAL, at least this one. The control file learns it only at a restartpoint.
# Files without a history are left from a rewind; the server does not read them.
_pg_newest_timeline() {
  for pg_file in "$pg_data"/pg_wal/[0-9A-F]???????.history; do
    for pg_x in "${pg_file%.history}"[0-9A-F]???????????????; do break; done
    [ -e "$pg_x" ] || continue
    pg_x=${pg_file##*/} pg_x=$((0x${pg_x%.history}))
    if [ "$pg_x" -gt "$1" ]; then set -- "$pg_x"; fi
  done
  echo "$1"
}

# _pg_position [whole]: prints the position of this node. whole: a standby leaves
# out a record of which it has received only a part.
# shellcheck disable=SC2120
_pg_position() { _pg_read_position "${1-}" "''" && echo "$pg_position"; }

# _pg_read_position WHOLE EXPRESSION: sets pg_position, and for a server that runs
# pg_result to the value of that expression of SQL. An outage waits for each query.
# pg_is_lower_bound is set if the node may have more. pg_applied is the LSN that a standby has replayed.
_pg_read_position() {
  _pg_look || return
  pg_is_lower_bound=
  if [ "$pg_seen" = runs ]; then
    pg_row=$(sql "select concat_ws(' ', system_identifier, case when pg_is_in_recovery()
      then concat_ws(' ', 'standby', greatest(timeline_id, received_tli), pg_last_wal_replay_lsn(),
        greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()), pg_last_wal_receive_lsn())
      else concat_ws(' ', case when (select max(oid) from (select oid from pg_database union all
          select oid from pg_authid union all select oid from pg_class) o) < 16384 then 'empty' else 'primary' end,
        ('x' || left(pg_walfile_name(pg_current_wal_flush_lsn()), 8))::bit(32)::int, pg_current_wal_flush_lsn()) end) || '|' || $2
      from pg_control_system(), pg_control_checkpoint() left join pg_stat_wal_receiver on true") || return
    pg_result=${pg_row#*|}
    # shellcheck disable=SC2086
    set -- "$1" ${pg_row%%|*}
    pg_id=$2 pg_state=$3 pg_tl=$4 pg_end=$5
    if [ "$pg_state" = standby ]; then
      pg_tl=$(_pg_newest_timeline "$pg_tl") pg_applied=$5
      # Until it has replayed its own files, a standby tells nothing about them.
      if [ $# = 7 ] && { [ -z "$1" ] || [ "$5" = "$6" ]; }; then pg_end=$6; else _pg_find_end "$5" || return; fi
    fi
  elif [ ! -e "$pg_data/PG_VERSION" ]; then
    _pg_has_storage >&2 || return 126
    pg_position=none
    return
  else _pg_position_on_disk || return
  fi
  pg_file=$pg_data/pg_wal/$(printf %08X "$pg_tl").history pg_past=
  if [ -e "$pg_file" ]; then pg_past=$(_pg_history <"$pg_file"); fi
  pg_position=$pg_tl:$pg_end:$pg_id:$pg_state:$pg_past
}

# _pg_was_never_used: for a server that was shut down. Temporary objects of a check
# have used some ids too, so then the files tell.
_pg_was_never_used() {
  pg_x=$(pg_control "Latest checkpoint's NextOID")
  [ "$pg_x" -gt 16384 ] || return 0
  [ "$pg_x" -lt 17000 ] && [ "$pg_tl" = 1 ] || return 1
  # Slots, tablespaces, large objects, and what has an id of a user's object.
  pg_x=$(cd "$pg_data" && find pg_replslot/ pg_tblspc/ base/ -mindepth 1 \( ! -path 'base/*' \
    -o -name 2995 -size +0 -o -name '16[3-9][0-9][0-9]' \) 2>&1) && [ -z "$pg_x" ]
}

# _pg_position_on_disk: sets the parts of the position of a server that is down.
_pg_position_on_disk() {
  pg_control "Database cluster state" >/dev/null || return
  pg_id=$(pg_control "Database system identifier") pg_tl=$(pg_control "Latest checkpoint's TimeLineID")
  pg_end=$(pg_control "Latest checkpoint location")
  case $(pg_control "Database cluster state") in
  "shut down")
    pg_state=stopped pg_end=$pg_end+
    if _pg_was_never_used; then pg_state=empty; fi
    return 0 ;;
  "shut down in recovery" | "in archive recovery") pg_state=resting ;;
  *) if [ -e "$pg_data/standby.signal" ]; then pg_state=resting; else pg_state=crashed; fi ;;
  esac
  pg_at=$(pg_control "Minimum recovery ending location")
  if [ "$(_pg_bytes "$pg_at")" -gt "$(_pg_bytes "$pg_end")" ]; then pg_end=$pg_at; fi
  pg_tl=$(_pg_newest_timeline "$pg_tl")
  _pg_find_end "$pg_end"
}

# _pg_find_end LSN: sets pg_end to the end of the WAL in the files, which is not before this LSN.
_pg_find_end() {
  if [ -x "$pg_bin/pg_waldump" ]; then pg_end=$(_pg_scan "$pg_tl" "$1"); return; fi
  # A primary writes whole pages. On a standby, the rest of the last page may be of a recycled file.
  case $pg_state in crashed | stopped | empty) pg_end=$(_pg_end_by_headers "$1"); return ;; esac
  pg_end=$1 pg_is_lower_bound=1
  echo "note: $node may have more WAL than hawiz can see: $pg_bin/pg_waldump is missing" >&2
}

# _pg_has_page NUMBER: whether the page of WAL that begins there has been written. Its header has its address. Sets pg_file.
_pg_has_page() {
  pg_file=$pg_data/pg_wal/$(_pg_segment_name "$pg_tl" "$1" "$pg_size")
  [ "$(od -An -t u8 -j $(($1 % pg_size + 8)) -N 8 "$pg_file" 2>/dev/null | tr -d ' ')" = "$1" ]
}

# _pg_end_by_headers LSN: prints where the WAL of a primary ends, from this record on. Unlike pg_waldump, it counts an incomplete record.
_pg_end_by_headers() {
  pg_size=$(pg_control "Bytes per WAL segment") pg_low=$(($(_pg_bytes "$1") / 8192 * 8192))
  _pg_has_page "$pg_low" || { echo "$pg_file lacks the last checkpoint" >&2; return 126; }
  while pg_high=$(((pg_low / pg_size + 1) * pg_size)); _pg_has_page "$pg_high"; do pg_low=$pg_high; done
  while [ $((pg_high - pg_low)) -gt 8192 ]; do
    pg_x=$(((pg_low + pg_high) / 2 & ~8191))
    if _pg_has_page "$pg_x"; then pg_low=$pg_x; else pg_high=$pg_x; fi
  done
  _pg_has_page "$pg_low" || return 126
  # The header of the page has the length of the rest of the last record, and each record begins with its own length. A record of
  # the kind 64 ends its segment.
  pg_x=$(od -An -v -t u4 -j $((pg_low % pg_size)) -N 8192 "$pg_file" |
    awk -v "at=$((pg_low % pg_size ? 24 : 40))" -v "rest=$((pg_size - pg_low % pg_size))" '
      function aligned(bytes) { return int((bytes + 7) / 8) * 8 }
      { for (i = 1; i <= NF; i++) word[4 * n++] = $i }
      END {
        for (at += aligned(word[16]); at < 8192 && word[at] > 0; at += aligned(word[at])) if (word[at + 16] % 65536 == 64) { print rest; exit }
        print at < 8192 ? at : 8192
      }') && _pg_lsn $((pg_low + pg_x))
}

# wal_here: prints TIMELINE:LSN of the last WAL that this node has, or `unknown`.
wal_here() {
  pg_x=$(_pg_position) || return
  case $pg_x in *:crashed:* | none) echo unknown ;; *) echo "$pg_x" | cut -d : -f 1,2 ;; esac
}

# can_lead NODE [LINES]: may this node be promoted? None of the lines `NODE
# POSITION` may have more than its own, or that is lost.
can_lead() {
  [ -z "${2-}" ] || printf '%s\n' "$2" | while read -r pg_node pg_theirs; do
    pg_mine=$(_pg_value "$1" "$2")
    case $pg_mine in *:*) ;; *) echo "cannot tell how much WAL $1 has" >&2; exit 126 ;; esac
    case $pg_theirs in *:*) ;; *) continue ;; esac
    case $(_pg_relation "$pg_mine" "$pg_theirs") in within | left) continue ;; esac
    echo "$pg_node has writes that $1 lacks, and they would be lost: choose another node" >&2
    exit 1
  done || return
  pg_no=$(sql "select concat_ws(chr(10),
    case when pg_is_in_recovery() then case when pg_is_wal_replay_paused() then 'paused' end end,
    case when current_setting('listen_addresses') !~ '[*]|0[.]0[.]0[.]0|(^|[, ])::($|[, ])'
      and '$vip' <> all (array[''] || regexp_split_to_array(current_setting('listen_addresses'), '[, ]+'))
      then 'it would not answer at $vip: write listen_addresses = ''*'' and restart it' end)") || return 126
  if [ -z "$pg_no" ]; then return 0; fi
  case $pg_no in paused*) pg_no="it does not replay WAL: $(_pg_way_to_replay)${pg_no#paused}" ;; esac
  printf '%s\n' "$pg_no" >&2
  return 1
}

# _pg_loss NODE POSITION: says what this dead primary has beyond the position of
# that node.
_pg_loss() {
  pg_find || return
  pg_mine=$(_pg_position) || pg_mine=unknown
  if [ "$pg_mine" = unknown ] || [ "$pg_mine" = none ] || [ ! -x "$pg_bin/pg_waldump" ]; then
    echo "the WAL of $node cannot be read. Commits that $1 has not received are lost"
  elif [ "$(_pg_relation "$2" "$pg_mine")" = within ]; then
    echo "$1 has all WAL that is on the disk of $node: no commit in it is lost"
  else
    _pg_split "$2"
    pg_first=$pg_end
    _pg_split "$pg_mine"
    pg_x=$(_pg_dump_wal 0 "$pg_tl" "$pg_first" 2>/dev/null |
      awk '/^rmgr: / { seen = 1 } /^rmgr: Transaction .* desc: COMMIT/ { n++ }
        END { print (seen ? n + 0 : "an unknown number of") }')
    echo "$node has $((pg_end - pg_first)) bytes of WAL with $pg_x commits that $1 lacks. They are lost"
  fi
}

# own_timeline: does the control file of this primary name the timeline that it
# writes?
own_timeline() {
  pg_now=$(sql "select timeline_id = ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int
    from pg_control_checkpoint()") || return 126
  [ "$pg_now" = t ]
}

# _pg_first_wal SEGMENT-SIZE: prints where the oldest of the files begins whose names are on stdin, as a number.
_pg_first_wal() {
  pg_x=$(sed -n 's/^[0-9A-F]\{8\}\([0-9A-F]\{16\}\)$/\1/p' | LC_ALL=C sort | head -n 1)
  [ -n "$pg_x" ] && echo $(((0x${pg_x%????????} << 32) + 0x${pg_x#????????} * $1))
}

# _pg_missing_wal nothing|rewind: prints which WAL is gone that this node needs to
# follow the primary, without or with a rewind. False unless that is certain.
_pg_missing_wal() {
  if _pg_up >/dev/null && [ -n "$(_pg_sender)" ]; then return 1; fi
  pg_segment=$(pg_control "Bytes per WAL segment") && pg_here=$(_pg_position) || return 1
  _pg_split "$pg_here"
  pg_needed=$pg_end
  if [ "$1" = rewind ]; then
    pg_needed=$(_pg_primary_position "$pg_primary" | sed -n "s/.*[:,]$pg_tl=\([^,]*\),.*/\1/p")
    [ -n "$pg_needed" ] && pg_needed=$(_pg_bytes "$pg_needed") || return 1
    if pg_x=$(_pg_entries "$pg_data/pg_wal/" | _pg_first_wal "$pg_segment") && [ "$pg_x" -gt "$pg_needed" ]; then
      echo "it has removed its WAL from $(_pg_lsn "$pg_needed") on, which a rewind needs"
      return 0
    fi
  fi
  # An archive may have it.
  [ -z "$(_pg_setting restore_command)" ] || return 1
  pg_x=$(there "$pg_primary" "select pg_ls_dir('pg_wal', true, false)" off 2>/dev/null | _pg_first_wal "$pg_segment") || return 1
  # The last record in the files of a standby may be a switch to the next segment.
  [ "$pg_state" != resting ] || pg_x=$((pg_x - pg_segment))
  [ "$pg_x" -gt "$pg_needed" ] && echo "the primary has removed the WAL from $(_pg_lsn "$pg_needed") on, which $node needs"
}
