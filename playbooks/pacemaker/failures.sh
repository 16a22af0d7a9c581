# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Tells why a member of the group has failed, and brings the group back after a move that has failed.

# _pm_failures: prints `NODE RESOURCE EXIT-CODE TEXT` for each failed action that Pacemaker has recorded.
_pm_failures() {
  actions_xml=$(cluster_xml) || return
  printf '%s\n' "$actions_xml" | tags failure "node op_key exitcode task exitstatus exitreason" '>' | awk -F '>' '{
    sub("_" $4 "_[0-9]+$", "", $2)
    text = $4 ": " $5 ($6 ~ /^(-|none)?$/ ? "" : ": " $6)
    # Some versions escape the reason twice.
    gsub(/&(amp;)+/, "\\&", text); gsub(/&quot;|&apos;/, "\"", text); gsub(/&lt;/, "<", text); gsub(/&gt;/, ">", text)
    print $1, $2, $3, text
  }'
}

# _pm_explain_stop: prints why nodes may not start the group or a clone that it needs, and the remedies.
_pm_explain_stop() {
  explained_rows=$(_pm_service 2>/dev/null) && explained_nodes=$(_pm_exhausted) && explained_states=$(members) &&
    explained_failures=$(_pm_failures) || return 0
  printf '%s\n' "$explained_rows" next "$explained_failures" next "$explained_nodes" next "$explained_states" | awk '
    function tell(name, id) {
      if ((id in ours) && !told[name, id]++) { print id " has failed on " name reason[name, id]; broken[name] }
    }
    NF == 1 { part++ }
    NF > 1 && part == 0 { ours[$1] }
    NF > 1 && part == 1 { reason[$1, $2] = " (" substr($0, length($1 $2 $3) + 4) ")"; if ($3 == 6) tell($1, $2) }
    NF > 1 && part == 2 { tell($1, $2) }
    part == 3 && ($1 in broken) { print "correct the cause, then: hawiz run back --on " $1 }
    part == 3 && $2 == "standby" { print $1 " is on standby. To end that: hawiz run back --on " $1 }'
}

# _pm_explain_failures: the same without the standby modes.
_pm_explain_failures() {
  _pm_explain_stop | awk '$2 " " $3 " " $4 != "is on standby."'
}

# _pm_has_no_lasting_failure: also names the failures from which Pacemaker has recovered, as `crm_mon` does.
_pm_has_no_lasting_failure() {
  local lasting failures
  _pm_holds >/dev/null 2>&1 || _node_skip "the active node checks it"
  lasting=$(_pm_explain_failures) && failures=$(_pm_failures) || return 126
  [ -z "$lasting" ] || { printf '%s\n' "$lasting" | _pm_one_line; return 1; }
  [ -z "$failures" ] || printf '%s\n' "$failures" |
    awk '{ print "WARNING: " $2 " has failed on " $1 " (" substr($0, length($1 $2 $3) + 4) ")" }' | _pm_one_line
}

# _pm_one_line: joins the lines of its input, because hawiz shows one line of a check.
_pm_one_line() {
  awk 'NF { printf "%s%s", sep, $0; sep = "; " } END { print "" }'
}

# _pm_tell_outage: says so if no node runs the whole group.
_pm_tell_outage() {
  _pm_members >/dev/null 2>&1 || return 0
  who_holds >/dev/null 2>&1 || [ $? != 1 ] || echo "THE SERVICE IS DOWN: no node runs all members of $group"
}

# _pm_confine_failures NODE: after the exit code 6, "not configured", Pacemaker starts a resource on no node at all. This replaces
# each such failure on another node by a fail count, which keeps the member off that node only, until `back` clears it.
_pm_confine_failures() {
  confined_rows=$(_pm_members) && confined_failures=$(_pm_failures) || return
  printf '%s\n' "$confined_rows" next "$confined_failures" | awk -v "healthy=$1" '
    NF == 1 { part++ }
    part == 0 && $5 == "stopped" { stopped[$1] }
    part == 1 && $3 == 6 && $1 != healthy && ($2 in stopped) && !seen[$1, $2]++ { print $1, $2 }' |
    while read -r failed_node failed_id; do
      crm_resource --cleanup --resource "$failed_id" --node "$failed_node" >/dev/null || exit
      crm_attribute --node "$failed_node" --lifetime reboot --name "fail-count-$failed_id#start_0" --update INFINITY || exit
      # A `failure-timeout` counts from this time.
      crm_attribute --node "$failed_node" --lifetime reboot --name "last-failure-$failed_id#start_0" --update "$(date +%s)" || exit
    done
}

# _pm_restore NODE: starts the group there if no node runs all of it. The constraint keeps it from the node whose failure is cleared.
_pm_restore() {
  ! who_holds >/dev/null 2>&1 || return 0
  _pm_prefer_until_exit "$1" && _pm_confine_failures "$1" || return
  _pm_await _pm_is_on "$1" >/dev/null || { _pm_explain_stop; _pm_tell_outage; return 1; }
  _pm_end_preference
}

# _pm_give_up NODE: brings the group back to this node after a move that has failed, and says where it runs. Always fails.
_pm_give_up() {
  causes=$(_pm_explain_failures)
  # The group goes back at once, instead of trying a third node.
  if _pm_prefer_until_exit "$1" && { _pm_is_online "$1" || _pm_leave_standby "$1"; } && _pm_confine_failures "$1"; then
    _pm_await _pm_is_on "$1" || :
  fi >/dev/null 2>&1
  _pm_end_preference || :
  if by=$(who_holds 2>/dev/null); then
    printf '%s\n' "${causes:-Pacemaker has not kept all members on the target}" "The move has failed. $group was stopped, and runs on $by again"
  else
    { printf '%s\n' "$causes"; _pm_explain_stop; _pm_tell_outage; } | awk 'NF && !seen[$0]++'
  fi
  return 1
}

# _pm_may_recover: whether a move by the standby mode may change more than that mode, if it fails.
_pm_may_recover() { :; }

# _pm_exhausted_on NODE: prints the lines of `_pm_exhausted` for that node.
_pm_exhausted_on() {
  exhausted_rows=$(_pm_exhausted) || return
  printf '%s\n' "$exhausted_rows" | awk -v "name=$1" '$1 == name'
}
