# Tells where Pacemaker would run the group, and what else a move would change.

# _pm_spare_nodes SOURCE [TARGET]: prints the other nodes that may run the group. Fails with the causes if there is none.
_pm_spare_nodes() {
  spare_xml=$(cluster_xml) && spare_states=$(members) && spare_ours=$(_pm_members) && spare_failed=$(_pm_exhausted) || return
  spare_rows() { printf '%s\n' "$spare_xml" | tags "$1" "$2" | sed "s/^/$1 /"; }
  {
    spare_rows cluster_options maintenance-mode
    printf '%s\n' "$spare_ours" | sed 's/^/ours /'
    printf '%s\n' "$spare_failed" | sed 's/^/failed /'
    spare_rows node "name maintenance"
    printf '%s\n' "$spare_xml" | _pm_node_attributes | sed 's/^/attribute /'
    spare_rows ban "resource node weight id"
    printf '%s\n' "$spare_states" | sed 's/^/member /'
  } | awk -v "source=$1" -v "target=${2-}" -v "group=$group" '
    function refuse(why) { if (cause == "") cause = why }
    $1 == "cluster_options" && $2 == "true" {
      refuse("the cluster is in maintenance mode. To end it: crm_attribute --name maintenance-mode --update false")
    }
    $1 == "ours" { ours[$2]; ours[$3]; if ($8 == "false") unmanaged = $2 }
    $1 == "failed" && ($3 in ours) { out[$2] = "has too many failures of " $3 " (correct the cause, then: hawiz run back --on " $2 ")" }
    $1 == "node" && $3 == "true" {
      out[$2] = "is in maintenance mode (crm_attribute --node " $2 " --name maintenance --delete)"
      if ($2 == source) refuse($2 " " out[$2])
    }
    $1 == "attribute" && $5 != "-" && $4 + 0 < $5 + 0 {
      cut_off[$2] = "has lost " ($4 + 0 > 0 ? "a part of " : "") "its connectivity (" $3 " is " $4 ", not " $5 ")"
    }
    $1 == "ban" && ($2 in ours) && ($4 == "-INFINITY" || $4 + 0 <= -1000000) {
      out[$3] = "is banned by the constraint " $5 ($5 ~ /^cli-ban-/ ? " (to remove it: hawiz run clear)" : "")
      if ($5 !~ /^cli-ban-/ && ($3 in cut_off)) out[$3] = cut_off[$3] ", so the constraint " $5 " bans it"
    }
    $1 == "member" && $2 != source && $3 == "unclean" {
      refuse($2 " is unclean, and Pacemaker starts nothing until it is fenced. If its fencing has failed: hawiz failover --from " $2 " --unplanned")
    }
    $1 == "member" && $2 != source && (target == "" || $2 == target) {
      if ($3 != "online") out[$2] = "is " ($3 == "standby" ? "on standby" : $3)
      if ($2 in out) others = others "; " $2 " " out[$2]; else spare = spare " " $2
    }
    END {
      if (unmanaged != "") refuse("Pacemaker does not manage " unmanaged ": it or its group has is-managed=false or maintenance=true")
      if (spare == "") refuse(target == "" ? "no other node can run " group others : others == "" ? target " is not in the cluster" : substr(others, 3))
      print cause == "" ? substr(spare, 2) : cause
      exit cause != ""
    }'
}

# _pm_has_spare: for `status`, which has a check of its own for the ban of an earlier move.
_pm_has_spare() {
  by=$(who_holds 2>/dev/null) || _node_skip "no node runs all of $group"
  _pm_keeps_quorum "$by" || return
  code=0
  said=$(_pm_spare_nodes "$by") || code=$?
  case $said in *"hawiz run clear"*) _node_skip "an earlier move has left a ban" ;; esac
  echo "$said"
  return "$code"
}

# _pm_choose_move SOURCE [TARGET]: prints the destination, and the method that leaves the group there: `constraint` or `standby`.
# The destination is `-` if the scheduler cannot be asked.
_pm_choose_move() {
  candidates=$(_pm_spare_nodes "$@") || { code=$?; echo "$candidates"; return "$code"; }
  if ! planned=$(_pm_predict standby "$@"); then
    [ "$(_pm_promoted_on "$1")" = ,, ] || { echo "crm_simulate has failed, so it is not known whether Pacemaker would promote another copy"; return 1; }
    echo "warning: crm_simulate has failed, so the constraints were not examined. $1 stays on standby until: hawiz run back --on $1" >&2
    echo "${2:--} standby"
    return 0
  fi
  if [ "$source_standby" != always ]; then
    for candidate in ${2:-$planned $candidates}; do
      _pm_is_in_site "$candidate" || continue
      kept_on=$(_pm_predict constraint "$1" "$candidate") || continue
      [ "$kept_on" = "$candidate" ] || continue
      echo "$candidate constraint"
      return 0
    done
  fi
  if [ -z "$planned" ] || [ "$planned" != "${2:-$planned}" ]; then
    causes=$({ _pm_explain_failures; _pm_missing_clones "${2:-$candidates}"; _pm_unfit_copies "${2:-$candidates}"; } | _pm_one_line)
    echo "Pacemaker would then run $group on ${planned:-no node}${causes:+: }${causes:-, because of $(_pm_preferences)}"
    return 1
  fi
  _pm_is_in_site "$planned" || { echo "Pacemaker would run $group on $planned, which the site file lacks: hawiz init --add-node"; return 1; }
  [ "$source_standby" = always ] ||
    echo "warning: $1 stays on standby until you run \`hawiz run back --on $1\`, and cannot take over meanwhile." \
      "Otherwise Pacemaker would not keep $group on $planned, because of $(_pm_preferences)" >&2
  echo "$planned standby"
}

# _pm_missing_clones "NODE…": names each clone that is tied to the group, and does not run on one of these nodes.
_pm_missing_clones() {
  clone_rows=$(_pm_service) || return 0
  printf '%s\n' "$clone_rows" | awk -v "nodes=$1" '
    $3 == "clone" { clones[$2]; if ($5 == "started") runs[$2, $6] }
    END {
      count = split(nodes, name, " ")
      for (id in clones) for (i = 1; i <= count; i++) if (!((id, name[i]) in runs)) print id " does not run on " name[i]
    }'
}

# _pm_is_in_site NODE: whether the site file has it.
_pm_is_in_site() {
  for site_node in $all; do [ "$site_node" != "$1" ] || return 0; done
  return 1
}

# _pm_preferences: names what may decide the place of the group.
_pm_preferences() {
  preferring_rows=$(_pm_service) && preferring_xml=$(cibadmin --query --scope constraints) || return
  { printf '%s\n' "$preferring_rows"; printf '%s\n' "$preferring_xml" | tags rsc_location "rsc id"; } | awk '
    NF == 7 { ours[$1]; ours[$2] }
    NF == 2 && ($1 in ours) { named = named ", " $2 ($2 ~ /^(cli-|hawiz-failover)/ ? " (left by an earlier move: hawiz run clear)" : "") }
    END { print (named == "" ? "its scores (crm_simulate --live-check --show-scores)" : "its constraints:" substr(named, 2)) }'
}

# _pm_check_others METHOD SOURCE [DESTINATION]: fails if the move would demote a resource, and promote it nowhere. Names the promotions, and
# warns of other resources that would move, restart or stop.
_pm_check_others() {
  others_now=$(_pm_resources) && others_ours=$(_pm_service 2>/dev/null | awk '$3 != "clone"') || return
  if ! others_then=$({ _pm_simulate "$@" && _pm_resources && awk '$1 $2 == "*Restart" { print $2, $3 }' "$copies/actions"; } 2>/dev/null); then
    echo "note: crm_simulate has failed, so it is not known where the other resources will run" >&2
    others_then=$(printf '%s\n' "$others_now" | awk -v "source=$2" '$5 != "promoted" || $6 != source')
  fi
  printf '%s\n' "$others_ours" next "$others_then" next "$others_now" | awk '
    function also(change) { changes = changes (changes == "" ? "" : ", ") change }
    NF == 1 { part++ }
    NF == 7 && part == 0 { ours[$1] }
    NF == 7 && part == 1 { place[$1] = $6; kept[$1, $5, $6]; if ($5 == "promoted") promoted[$2] = $6 }
    NF == 2 { restarted[$2] }
    NF != 7 || part != 2 { next }
    ($1, $5, $6) in kept { if (($1 in restarted) && !($1 in ours)) also("restart " $1); next }
    $5 == "promoted" && !seen[$2]++ {
      if (!($2 in promoted)) { print "Pacemaker would demote " $2 " on " $6 ", and promote no other copy. See its scores: crm_mon -A1"; exit refused = 1 }
      change = "demote " $2 " on " $6 " and promote it on " promoted[$2]
      if ($1 in ours) print "note: Pacemaker will " change >"/dev/stderr"; else also(change)
    }
    $5 == "started" && $3 ~ /^(group|primitive)$/ && $4 !~ /^stonith:/ && !($1 in ours) && !seen[$2, place[$1]]++ {
      also(place[$1] == "-" ? "STOP " ($1 == $2 ? $1 : $1 " of " $2) : "move " $2 " to " place[$1])
    }
    END { if (changes != "" && !refused) print "warning: Pacemaker will also " changes >"/dev/stderr" }'
}

# _pm_started_others: prints the resources outside the group that run, except clones and fence devices.
_pm_started_others() {
  started_rows=$(_pm_resources) && started_ours=$(_pm_members 2>/dev/null || :) || return
  printf '%s\n' "$started_ours" next "$started_rows" | awk 'NF == 1 { part++ } !part { ours[$1] }
    part && $5 == "started" && $3 ~ /^(group|primitive)$/ && $4 !~ /^stonith:/ && !($1 in ours) { print $1 }'
}

# _pm_expected_others METHOD SOURCE [DESTINATION]: prints those that should run after the move too, with commas.
_pm_expected_others() {
  expected_now=$(_pm_started_others) || return
  expected_then=$([ -z "$expected_now" ] || { _pm_simulate "$@" && _pm_started_others; } 2>/dev/null) || expected_then=$expected_now
  echo ",$(printf '%s\n' "$expected_now" | grep -xF -e "${expected_then:--}" | paste -s -d , -),"
}

# _pm_others_down [IDS]: names the resources outside the group that should run and do not, of all or of these.
_pm_others_down() {
  down_rows=$(_pm_resources) && down_ours=$(_pm_members 2>/dev/null || :) && down_failures=$(_pm_failures) || return
  printf '%s\n' "$down_ours" next "$down_failures" next "$down_rows" | awk -v "wanted=${1-}" '
    NF == 1 { part++; next }
    part == 0 { ours[$1] }
    part == 1 && NF { cause[$2] = ". It has failed on " $1 " (" substr($0, length($1 $2 $3) + 4) ")" }
    part == 2 && $5 ~ /^(stopped|failed)$/ && $3 ~ /^(group|primitive)$/ && $4 !~ /^stonith:/ && !($1 in ours) &&
      (wanted == "" || index(wanted, "," $1 ",")) && !seen[$2]++ { print $1 " runs nowhere" cause[$1] }' | _pm_one_line
}

# _pm_others_run IDS: whether the move has left these running.
_pm_others_run() {
  [ "$1" != ,, ] || _node_skip "there are none"
  _pm_settle >/dev/null 2>&1
  others_down=$(_pm_others_down "$1") || return
  echo "$others_down"
  [ -z "$others_down" ]
}

# _pm_tell_others_down: for `status`. They are no fault of the group.
_pm_tell_others_down() {
  _pm_holds >/dev/null 2>&1 || _node_skip "the active node checks it"
  others_down=$(_pm_others_down) || return
  [ -z "$others_down" ] || echo "WARNING: $others_down"
}

# _pm_may_drain NODE: prints `active` or `passive`. Fails if the group runs there, and would run on no other node.
_pm_may_drain() {
  drained=$(_pm_members_on "$1") || return
  [ -n "$drained" ] || { echo passive; return 0; }
  drained=$(source_standby=always _pm_choose_move "$1") || { code=$?; echo "$drained"; return "$code"; }
  echo "warning: $1 runs $(_pm_member_names). Pacemaker will move that to another node, with an outage" >&2
  echo active
}

# _pm_warn_of_move return|clear NODE: warns if Pacemaker would move the group after `back` on this node, or after `clear`.
_pm_warn_of_move() {
  now=$(who_holds 2>/dev/null) || return 0
  planned=$(_pm_predict "$@") || { echo "note: crm_simulate has failed, so it is not known whether $group will move" >&2; return 0; }
  [ "${planned:-$now}" = "$now" ] ||
    echo "warning: Pacemaker will then move $group from $now to $planned, with an outage, because of $(_pm_preferences)" >&2
}

# _pm_has_settled NODE: whether no move follows its return. A clone such as `ping` permits one only some seconds after its start.
_pm_has_settled() {
  has_quorum >/dev/null || _node_skip "the cluster has no quorum"
  crm_resource --wait --timeout 5s >/dev/null 2>&1 || { echo "Pacemaker still starts or stops resources"; return 1; }
  now=$(who_holds 2>/dev/null) || _node_skip "no node runs all of $group"
  planned=$(_pm_predict return "$1") || _node_skip "crm_simulate has failed"
  [ "${planned:-$now}" = "$now" ] || { echo "Pacemaker has yet to move $group from $now to $planned"; return 1; }
}

# _pm_predict METHOD NODE [DESTINATION]: prints the node that would run the whole group, with the copies that are promoted beside it now, or
# nothing. Fails if that is not known.
_pm_predict() {
  (
    followed=$(case $1 in standby | constraint) _pm_promoted_on "$2" ;; esac) && _pm_simulate "$@" || exit
    predicted=$(who_holds) || exit $(($? != 1))
    if _pm_are_promoted "$followed" "$predicted" >/dev/null; then echo "$predicted"; fi
  ) 2>/dev/null
}

# _pm_simulate METHOD NODE [DESTINATION]: lets the scheduler play a move away from NODE, or the procedures `back` (return) and `clear`. From
# here on, Pacemaker's programs use a copy of the configuration, which ends with this shell. It has the keys of the fence devices.
_pm_simulate() {
  copies=$(mktemp -d /dev/shm/hawiz.XXXXXX) || return
  trap 'rm -rf "$copies"' EXIT
  cibadmin --query >"$copies/cib" || return
  export CIB_file="$copies/cib" CIB_shadow_dir="$copies"
  case $1 in
    standby) crm_attribute --node "$2" --name standby --update on >&2 || return ;;
    constraint) _pm_delete_constraints "$(_pm_left_over cli-prefer)" >&2 || return ;;
    return) _pm_forget_preference >&2 && _pm_simulate_return "$2" || return ;;
    clear) _pm_delete_constraints "$(_pm_left_over)" >&2 || return ;;
  esac
  if [ "${3:--}" != - ]; then
    _pm_prefer "$3" >&2 && _pm_simulate_transition && _pm_forget_preference >&2 && _pm_simulate_scores "$2" "$3" || return
  fi
  # Without stickiness, one move can cause the next.
  _pm_simulate_transition && _pm_simulate_transition
}

# _pm_simulate_return NODE: brings it up in the copy, without standby mode and fail counts.
_pm_simulate_return() {
  crm_attribute --node "$1" --name standby --update off >&2 && _pm_simulate_attributes "$1" || return
  awk -v "start= uname=\"$1\"" '$1 == "<node_state" { is_ours = index($0, start) }
    !(is_ours && $1 == "<nvpair" && / name="(standby"|fail-count-)/)' "$copies/cib" >"$copies/next" && mv "$copies/next" "$copies/cib" &&
    _pm_simulate_transition --node-up "$1"
}

# _pm_simulate_attributes NODE: gives it the attributes that rules test, and that an agent such as `ping` has set on the group's node.
# The node sets its own only when that agent runs there. If it has one already, that takes precedence.
_pm_simulate_attributes() {
  model=$(who_holds) || return 0
  rules_xml=$(cibadmin --query --scope constraints) || return
  for tested in $(printf '%s\n' "$rules_xml" | tags expression attribute) $(printf '%s\n' "$rules_xml" | tags rule score-attribute); do
    case $tested in - | \#*) continue ;; esac
    tested_value=$(crm_attribute --node "$model" --lifetime reboot --name "$tested" --query --quiet) || continue
    crm_attribute --node "$1" --name "$tested" --update "$tested_value" >&2 || return
  done
}

# _pm_simulate_transition [OPTION...]: replaces the copy by the state that the scheduler would reach.
_pm_simulate_transition() {
  crm_simulate --simulate --xml-file "$copies/cib" --save-output "$copies/next" "$@" >>"$copies/actions" && mv "$copies/next" "$copies/cib"
}
