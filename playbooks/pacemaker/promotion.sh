# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Promotable resources that are tied to the group, such as DRBD or a database. Their agents say by a score whether a copy may be promoted.

# _pm_promoted_on NODE: prints those that are promoted there, between commas.
_pm_promoted_on() {
  local rows
  rows=$(_pm_service) || return
  echo ",$(printf '%s\n' "$rows" | awk -v "name=$1" '$5 == "promoted" && $6 == name && !seen[$2]++ { print $2 }' | paste -s -d , -),"
}

# _pm_promoted_names NODE: prints them for the end of a list.
_pm_promoted_names() { _pm_promoted_on "$1" | tr , '\n' | awk 'NF { printf ", the promoted %s", $1 }'; }

# _pm_are_promoted LIST NODE: fails if one of them is not promoted there.
_pm_are_promoted() {
  local promoted id
  [ "${1:-,,}" != ,, ] || return 0
  promoted=$(_pm_promoted_on "$2") || return
  for id in $(echo "$1" | tr , ' '); do
    case $promoted in *",$id,"*) ;; *) echo "$id is not promoted on $2"; return 1 ;; esac
  done
}

# _pm_have_copy LIST NODE: fails if one of them has no working copy there, unless the node is on standby.
_pm_have_copy() {
  local rows
  ! _pm_is_on_standby "$2" >/dev/null || return 0
  rows=$(_pm_resources) || return
  printf '%s\n' "$rows" | awk -v "wanted=$1" -v "name=$2" 'index(wanted, "," $2 ",") { ids[$2]; if ($6 == name && $5 != "failed") runs[$2] }
    END { for (id in ids) if (!(id in runs)) { print id " has no working copy on " name; exit 1 } }'
}

# _pm_unfit_copies "NODE…": names each of them that its agent does not offer for a promotion on one of these nodes.
_pm_unfit_copies() {
  local rows xml
  rows=$(_pm_service) && xml=$(cluster_xml) || return 0
  { printf '%s\n' "$xml" | _pm_node_attributes; printf '%s\n' "$rows"; } | awk -v "nodes=$1" '
    NF == 4 && sub(/^master-/, "", $2) { sub(/:[0-9]+$/, "", $2); score[$2, $1] = $3 }
    NF == 7 && $3 == "promotable" { top[$1] = $2; if ($5 != "failed") runs[$2, $6] }
    END {
      count = split(nodes, name, " ")
      for (id in top) for (i = 1; i <= count; i++) {
        if (!((top[id], name[i]) in runs)) print top[id] " does not run on " name[i]
        else if (!((id, name[i]) in score)) print id " has no promotion score on " name[i]
        else if (score[id, name[i]] ~ /^-/) print id " has the promotion score " score[id, name[i]] " on " name[i]
      }
    }' | sort -u
}

# _pm_has_fit_copies NODE: fails if there is such a resource.
_pm_has_fit_copies() {
  local unfit
  _pm_service 2>/dev/null | grep -q ' promotable ' || _node_skip "no promotable resource is tied to $group"
  unfit=$(_pm_unfit_copies "$1" | _pm_one_line)
  [ -z "$unfit" ] || { echo "$unfit"; return 1; }
}

# _pm_has_caught_up DESTINATION: on the promoted node. By default, PostgreSQL's agents offer a copy however far it lags, and its
# promotion then fails after the primary has stopped. Both call a standby by the name of its node. `-` means any.
# shellcheck disable=SC2154 # hawiz sets `node`.
_pm_has_caught_up() {
  local id user host port written lag tries=50
  id=$(_pm_service | awk -v "name=$node" '$4 ~ /:pgsql(ms)?$/ && $5 == "promoted" && $6 == name { print $1; exit }')
  [ -n "$id" ] || _node_skip "no PostgreSQL is promoted on $node"
  user=$(parameter "$id" system_user)$(parameter "$id" pgdba) host=$(parameter "$id" pghost) port=$(parameter "$id" pgport)
  ask() { (cd / && PGCONNECT_TIMEOUT=3 runuser -u "${user:-postgres}" -- psql -XAtw ${host:+-h "$host"} -p "${port:-5432}" -d template1 -c "$1"); }
  written=$(ask "select pg_current_wal_flush_lsn()" 2>/dev/null) || _node_skip "psql cannot ask the server, so only the agent's score counts"
  while lag=$(ask "select flush_lsn >= '$written' and '$written' - replay_lsn <= 64 * 2 ^ 20, application_name,
      pg_size_pretty('$written' - replay_lsn) from pg_stat_replication where lower('$1') in ('-', lower(application_name)) order by 1 desc nulls last limit 1"); do
    case $((tries -= 1)):$lag in
      *:t\|*) return 0 ;;
      0:) echo "the copy that would be promoted does not replicate from $node"; return 1 ;;
      0:*) lag=${lag#*|}; echo "${lag%|*} stays ${lag#*|} behind, so its promotion would fail or take long"; return 1 ;;
    esac
    sleep 0.1
  done
  return 126
}

# _pm_simulate_scores SOURCE DESTINATION: exchanges their promotion scores in the copy of the configuration. An agent gives the promoted
# copy the highest score, but the simulation runs no agent.
# shellcheck disable=SC2154 # _pm_simulate sets it.
_pm_simulate_scores() {
  local ids
  ids=$(_pm_service | awk -v "name=$2" '$5 == "promoted" && $6 == name { printf " master-%s ", $1 }')
  [ -n "$ids" ] || return 0
  awk -v "ids=$ids" -v "source=$1" -v "destination=$2" '
    function value(name) { return match($0, " " name "=\"[^\"]*") ? substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3) : "" }
    $1 == "<node" || $1 == "<node_state" { own = value("uname"); other = own == source ? destination : own == destination ? source : "" }
    $1 == "<nvpair" && other != "" && index(ids, " " (id = value("name")) " ") {
      if (FNR == NR) score[id, own] = value("value")
      else if ((id, other) in score) sub(/ value="[^"]*/, " value=\"" score[id, other])
    }
    FNR != NR' "$copies/cib" "$copies/cib" >"$copies/next" && mv "$copies/next" "$copies/cib"
}
