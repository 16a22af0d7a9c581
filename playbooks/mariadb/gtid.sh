# Compares GTIDs and server ids. These functions ask no server.
#
# A GTID is DOMAIN-SERVER-NUMBER, and a LIST has commas between them. A position has the last GTID of each domain. A state has the last one of
# each server in each domain.

# _my_beyond LIST OTHER: prints the GTIDs of LIST whose number is higher than each number of that domain in OTHER.
_my_beyond() {
  awk -v "list=$1" -v "other=$2" 'BEGIN {
    n = split(other, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3 && g[3] + 0 > last[g[1]] + 0) last[g[1]] = g[3]
    n = split(list, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3 && g[3] + 0 > last[g[1]] + 0) s = s "," all[i]
    print substr(s, 2) }'
}

# _my_unknown LIST STATE: prints the GTIDs of LIST that a server with this state has never had. Unlike the numbers of a domain, this also finds
# a transaction that later ones have passed.
_my_unknown() {
  awk -v "list=$1" -v "state=$2" 'BEGIN {
    n = split(state, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3 && g[3] + 0 > last[g[1], g[2]] + 0) last[g[1], g[2]] = g[3]
    n = split(list, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3 && g[3] + 0 > last[g[1], g[2]] + 0) s = s "," all[i]
    print substr(s, 2) }'
}

# _my_written_by ID LIST: prints the GTIDs that this server wrote.
_my_written_by() {
  printf '%s\n' "$2" | awk -v RS=, -F - -v "id=$1" '$2 == id { sub(/\n/, ""); s = s "," $0 } END { print substr(s, 2) }'
}

# _my_last_in_domains LIST OTHER: prints the highest GTID of LIST in each domain that OTHER has.
_my_last_in_domains() {
  awk -v "list=$1" -v "other=$2" 'BEGIN {
    for (i = split(other, all, ","); i > 0; i--) if (split(all[i], g, "-") == 3) last[g[1]] = 0
    for (i = split(list, all, ","); i > 0; i--)
      if (split(all[i], g, "-") == 3 && g[1] in last && g[3] + 0 > last[g[1]]) { last[g[1]] = g[3] + 0; best[g[1]] = all[i] }
    for (domain in best) s = s "," best[domain]
    print substr(s, 2) }'
}

# _my_forgotten ID MINE THEIRS: prints the GTIDs of this server in THEIRS that are later than its own in MINE. A log without one proves nothing.
_my_forgotten() {
  set -- "$(_my_written_by "$1" "$2")" "$(_my_written_by "$1" "$3")"
  _my_beyond "$(_my_last_in_domains "$2" "$1")" "$1"
}

# _my_start_position ID LOGGED APPLIED: prints where a former primary goes on. In each domain that is its own last transaction, or else the later
# one of gtid_binlog_pos and gtid_slave_pos. A domain that was idle since the log began is in gtid_slave_pos only.
_my_start_position() {
  awk -v "id=$1" -v "logged=$2" -v "applied=$3" 'BEGIN {
    n = split(applied, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3) { order[++count] = g[1]; at[g[1]] = all[i]; last[g[1]] = g[3] }
    n = split(logged, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3) {
      if (!(g[1] in at)) order[++count] = g[1]
      if (g[2] == id || g[3] + 0 > last[g[1]] + 0) at[g[1]] = all[i]
    }
    for (i = 1; i <= count; i++) s = s "," at[order[i]]
    print substr(s, 2) }'
}

# _my_sum LIST: prints the sum of the highest number of each domain. A node that has all that another one has never has the lower sum.
_my_sum() {
  printf '%s\n' "$1" | awk -v RS=, -F - 'NF == 3 && $3 + 0 > last[$1] { sum += $3 - last[$1]; last[$1] = $3 + 0 } END { printf "%.0f\n", sum }'
}

# _my_as_intervals LIST [STATE]: prints the GTIDs in the form of a probe, with one log for each domain. With STATE, a second log of each domain
# names who wrote which part, so that two primaries with the same numbers differ. The writers of what was only received are not known.
_my_as_intervals() {
  awk -v "list=$1" -v "state=${2-}" -v "has_state=${2+1}" 'BEGIN {
    n = split(list, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3) {
      d = g[1]
      if (!(d in last)) order[++domains] = d
      if (g[3] + 0 >= last[d] + 0) { last[d] = g[3]; writer[d] = g[2] }
    }
    n = split(state, all, ",")
    for (k = 1; k <= domains; k++) {
      d = order[k]; text = text "," d ":1-" last[d]; at = 0
      if (!has_state) continue
      text = text ",writers-" d
      while (at < last[d] + 0) {
        end = last[d] + 0; by = writer[d]; is_logged = 0
        for (i = 1; i <= n; i++)
          if (split(all[i], g, "-") == 3 && g[1] == d && g[3] + 0 > at && g[3] + 0 <= end) { end = g[3] + 0; by = g[2]; is_logged = 1 }
        if (!is_logged && at + 1 < end) { text = text sprintf(":%.0f-%.0f", at + 1, end - 1); at = end - 1 }
        text = text sprintf(":%.0f-%.0f@%s", at + 1, end, by); at = end
      }
    }
    print list == "unknown" ? list : text == "" ? "empty" : substr(text, 2) }'
}

# _my_without_own LIST [OTHER]: prints OTHER, or else LIST, without the writes of the standby that LIST marks with `own-SERVER`.
_my_without_own() {
  printf '%s\n' "${2-$1}" | tr , '\n' | awk -F - -v "id=${1##*own-}" '$2 != id { s = s "," $0 } END { print substr(s, 2) }'
}

# _my_list_relation MINE THEIRS: compares two lists of my_has.
_my_list_relation() {
  for my_list; do
    shift
    case $my_list in *own-*) my_known=$my_list ;; *) my_known= ;; esac
    set -- "$@" "$(_my_as_intervals "$my_list" "$my_known")"
  done
  _position_relation "$@"
}

# my_most NODE LINES [LINE]: fails if one of the lines `NODE LIST` has transactions that this node lacks. Its promotion would lose them.
my_most() {
  my_mine=$(printf '%s\n' "$2" "${3-}" | awk -v "me=$1" '$1 == me { list = $2 } END { print list == "unknown" ? "" : list }')
  printf '%s\n' "$2" | while read -r my_other my_theirs; do
    [ "$my_other" != "$1" ] || continue
    case $(_my_list_relation "$my_mine" "$my_theirs") in equal | ahead | unknown) continue ;; esac
    # A standby that has written and then fallen behind is of no use as a primary.
    if [ "$(_my_list_relation "$my_mine" "$(_my_without_own "$my_theirs")")" = ahead ]; then
      echo "note: $my_other has transactions of its own (GTID $(_my_written_by "${my_theirs##*own-}" "${my_theirs%,own-*}")), which $1 does not get" >&2
    else
      echo "$my_other has writes that $1 lacks, and they would be lost: choose another node" >&2
      exit 1
    fi
  done && echo "no node is ahead of $1"
}

# _my_ids_differ LINES [NODE]: fails if two of the lines `NODE SERVER_ID` have the same id; with NODE, only if it is one of the two. A standby
# drops each transaction that has its own id.
_my_ids_differ() {
  printf '%s\n' "$1" | awk -v "me=${2-}" '$2 ~ /^[0-9]+$/ {
      if (($2 in has) && (me == "" || me == $1 || me == has[$2])) {
        print has[$2] " and " $1 " have the same server_id " $2 ". Change it on one of them"; bad = 1 }
      has[$2] = $1 }
    END { exit bad }' >&2
}

# _my_state_at POSITION STATE: prints the state that a log had at this earlier position, as far as its present state tells. The last GTID of
# each domain stands last, as gtid_binlog_state expects.
_my_state_at() {
  awk -v "position=$1" -v "state=$2" 'BEGIN {
    n = split(position, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3) { by[g[1]] = g[2]; last[g[1]] = g[3] }
    n = split(state, all, ",")
    for (i = 1; i <= n; i++) if (split(all[i], g, "-") == 3 && g[2] != by[g[1]] && g[3] + 0 < last[g[1]] + 0) s = s all[i] ","
    print s position }'
}
