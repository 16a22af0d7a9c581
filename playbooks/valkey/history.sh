# Compares replication ids, offsets and key counts. These functions only read their arguments.
#
# The *place* of a node is ID:OFFSET:OLDER ID:ITS END, as INFO has them, or `empty`. A snapshot has no older id: ID:OFFSET:0:0. A fifth
# field is `empty` if the node has no key at present, and `open` if it may have more than its place says.

# kv_value FIELD TEXT: prints a field of the output of kv_info.
kv_value() { printf '%s\n' "$2" | sed -n "s/^$1://p"; }

# kv_history TEXT: sets kv_id and kv_offset from the output of INFO, without starting a program.
kv_history() {
  kv_id=${1#*master_replid:} kv_offset=${1#*master_repl_offset:}
  kv_id=${kv_id%%[!0-9a-f]*} kv_offset=${kv_offset%%[!0-9]*}
  case $1 in *master_replid:*master_repl_offset:[0-9]*) ;; *) return 1 ;; esac
}

# _kv_field NAME LINE: sets kv_x to a field of a line `slaveN:ip=...,port=...`. Versions differ in their fields.
_kv_field() {
  kv_x=,${2#*:}
  kv_x=${kv_x#*",$1="}
  kv_x=${kv_x%%[!0-9A-Za-z._:-]*}
}

# kv_may_lack TEXT [AWAITED]: prints ADDRESS:PORT of the next primary, and of each standby that the primary's INFO shows before
# $kv_offset. A standby reports once a second. One that was silent for three seconds counts as lost, unless AWAITED names it or is `all`.
kv_may_lack() {
  if [ -n "${to_address-}" ]; then echo "${to_address-}:$port"; fi
  printf '%s\n' "$1" | while read -r kv_line; do
    case $kv_line in slave[0-9]*[:,]state=online*) ;; *) continue ;; esac
    _kv_field ip "$kv_line"; kv_ip=$kv_x
    _kv_field port "$kv_line"; kv_at=$kv_ip:$kv_x
    _kv_field offset "$kv_line"
    if [ "$kv_ip" = "${to_address-}" ] || [ "${kv_x:-0}" -ge "$kv_offset" ]; then continue; fi
    _kv_field lag "$kv_line"
    case " ${2-} " in " all " | *" $kv_at "*) kv_x=0 ;; esac
    if [ "${kv_x:-0}" -lt 3 ]; then echo "$kv_at"; fi
  done
}

# _kv_followers TEXT NODES: prints who follows the primary with this INFO. NODES has lines `NAME ADDRESS`.
_kv_followers() {
  { printf '%s\n' "$2" | sed 's/^/node /'; printf '%s\n' "$1"; } | awk '
    $1 == "node" { name[$3] = $2 }
    sub(/^master_repl_offset:/, "") { all = $0 }
    sub(/^slave[0-9]+:/, "") { n++; for (i = split($0, pairs, ","); i; i--) { split(pairs[i], pair, "="); v[n, pair[1]] = pair[2] } }
    END {
      for (i = 1; i <= n; i++) {
        how = v[i, "state"] == "online" ? sprintf("%.0f bytes behind", all - v[i, "offset"]) : v[i, "state"]
        s = s (i > 1 ? ", " : "") (v[i, "ip"] in name ? name[v[i, "ip"]] : v[i, "ip"]) " (" how ")"
      }
      print n ? s : "no standby"
    }'
}

# _kv_place TEXT: prints the place of the server with this INFO.
_kv_place() {
  printf '%s\n' "$1" | awk -F : '/^db[0-9]/ { keys = 1 } { v[$1] = $2 }
    END {
      if (!keys && v["master_repl_offset"] < 18) print "empty"
      else print v["master_replid"] ":" v["master_repl_offset"] ":" v["master_replid2"] ":" v["second_repl_offset"] (keys ? "" : ":empty")
    }'
}

# _kv_has_lost_source TEXT ADDRESS...: whether this is the INFO of a read-only standby that was connected to one of these, and is not now.
# Without a connection since its start or its promotion, Redis 6 counts the seconds since 1970, and later versions say -1.
_kv_has_lost_source() {
  printf '%s\n' "$1" | awk -v "sources= $2 ${3-} " '{ name = $0; sub(/:.*/, "", name); v[name] = substr($0, length(name) + 2) }
    END {
      down = v["master_link_down_since_seconds"]
      exit !(index(sources, " " v["master_host"] " ") && v["slave_read_only"] == 1 && down ~ /^[0-9]+$/ && down + 0 < 1000000000)
    }'
}

# _kv_as_intervals PLACE: prints it in the form of a probe. Fewer than 18 bytes are a ping of the primary, not a write.
_kv_as_intervals() {
  printf '%s\n' "$1" | awk -F : '
    $1 ~ /^(empty|unknown)$/ { print $1; exit }
    {
      fork = $3 !~ /^0*$/ && $4 > 0 && $4 <= $2 + 1 ? $4 : 0
      older = fork ? sprintf(":1-%.0f@%s", fork - 1, $3) : ""
      print "offset" older ":" (fork ? fork : 1) "-" $2 "@" $1 ",slack=17" ($5 == "open" ? ",unknown" : $5 == "empty" ? ",empty" : "")
    }'
}

# _kv_offset_of PLACE: prints its offset.
_kv_offset_of() { printf '%s\n' "$1:0" | cut -d : -f 2; }

# kv_most NODE LINES [choice]: ends with 1 if one of the lines `NODE PLACE` has data that this node lacks. Its promotion would lose that data.
# 3: it may be so, but the places do not tell. With `choice` also 3 if each of two nodes has data that the other lacks, because one of them
# must be given up. kv_last may name the last primary.
kv_most() {
  kv_my_place=$(printf '%s\n' "$2" | awk -v "me=$1" '$1 == me { place = $2 } END { print place }')
  [ -n "$kv_my_place" ] || { echo "cannot tell which data $1 has" >&2; return 126; }
  printf '%s\n' "$2" | {
    kv_doubt='' kv_older='' kv_has_relative=''
    while read -r kv_other kv_place; do
      case $kv_other/$kv_place in "$1"/* | */empty | /) continue ;; esac
      case $(_position_relation "$(_kv_as_intervals "$kv_my_place")" "$(_kv_as_intervals "$kv_place")")/${3-}/$kv_my_place/$kv_place in
        equal/* | ahead/*) case $kv_place in *:empty) ;; *) kv_has_relative=1 ;; esac ;;
        diverged/choice/*[0-9]/*) kv_doubt="$1 and $kv_other each have data that the other lacks, because one of them has been a primary" ;;
        behind/* | diverged/*) echo "$kv_other has writes that $1 lacks, and they would be lost: choose another node"; exit 1 ;;
        *:open/*) kv_doubt="cannot compare $1 with $kv_other: its append-only file has no replication offset" ;;
        */unknown:* | *:open) kv_doubt="cannot tell whether $kv_other has writes that $1 lacks: the files of a stopped server have no replication offset" ;;
        *)
          kv_older="the data of $kv_other has another history and cannot be compared. A start from an append-only file also begins a new history"
          # Offsets go on across promotions. So only a lower one may belong to a standby that has missed two failovers.
          [ "$(_kv_offset_of "$kv_place")" -lt "$(_kv_offset_of "$kv_my_place")" ] && [ "$kv_other" != "${kv_last-}" ] || kv_doubt=$kv_older ;;
      esac
    done
    [ -n "$kv_has_relative" ] || kv_doubt=${kv_doubt:-$kv_older}
    if [ -n "$kv_doubt" ]; then echo "$kv_doubt. If $1 has the right data, override this check"; exit 3; fi
    echo "no node is ahead of $1"
  } >&2
}

# _kv_same_keys PRIMARY STANDBY: whether two outputs of INFO have the same number of keys in each database; prints the first
# difference. Writes between the two moments explain a difference: each key takes more than six bytes of the offset.
_kv_same_keys() {
  printf '%s\n@\n%s\n' "$1" "$2" | awk -F '[:=,]' '
    $0 == "@" { side = 1 }
    $1 == "master_replid" { id[side + 0] = $2 "" }
    $1 == "master_repl_offset" { at[side + 0] = $2 }
    $1 ~ /^db[0-9]+$/ { keys[side + 0, $1] = $3; dbs[$1] }
    END {
      if (id[0] == "" || id[0] != id[1]) { print "the standby has another history than the primary"; exit 1 }
      apart = at[0] > at[1] ? at[0] - at[1] : at[1] - at[0]
      for (db in dbs) {
        more = keys[0, db] - keys[1, db]
        if ((more < 0 ? -more : more) * 6 > (apart < 18 ? 0 : apart)) {
          printf "%s has %.0f keys on the primary and %.0f on the standby\n", db, keys[0, db], keys[1, db]
          exit 1
        }
      }
    }'
}
