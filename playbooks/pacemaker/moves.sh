# Changes where the resources run: by a constraint that lasts for one move, or by the standby mode of a node.

# _pm_prefer NODE: adds the constraint. `crm_resource --move` would replace one of the site's own, and `--clear` would delete them all.
_pm_prefer() {
  cibadmin --modify --allow-create --scope constraints --xml-text "<rsc_location id='hawiz-failover' rsc='$group' node='$1' score='INFINITY'/>"
}

# _pm_forget_preference: removes it.
_pm_forget_preference() {
  cibadmin --delete --scope constraints --xml-text "<rsc_location id='hawiz-failover'/>"
}

# _pm_prefer_until_exit NODE: adds it, and removes it however the script ends.
_pm_prefer_until_exit() {
  trap _pm_forget_preference EXIT
  trap 'exit 1' HUP INT TERM
  _pm_prefer "$1"
}

# _pm_end_preference: removes it now. A move back would begin at once, and the next check must see that.
_pm_end_preference() {
  _pm_forget_preference || return
  trap - EXIT
  _pm_settle
}

# _pm_await COMMAND...: waits until it succeeds. Fails as soon as Pacemaker has nothing left to do, or after ten minutes.
_pm_await() {
  await_end=$(($(date +%s) + 600))
  until "$@" >/dev/null 2>&1; do
    if crm_resource --wait --timeout 2s >/dev/null 2>&1 || [ "$(date +%s)" -ge "$await_end" ]; then
      awaited=$("$@" 2>&1) && break
      { _pm_tell_outage; echo "$awaited"; _pm_explain_stop; } | _pm_one_line
      return 1
    fi
    sleep 0.2
  done
  # For its output and its warnings.
  "$@" || :
}

# _pm_is_on NODE: whether all members of the group run there.
_pm_is_on() {
  by=$(who_holds) || return
  echo "$group runs on $by"
  [ "$by" = "$1" ]
}

# _pm_has_left NODE: whether all members of the group run on another node.
_pm_has_left() {
  by=$(who_holds) || return
  echo "$group runs on $by"
  [ "$by" != "$1" ]
}

# _pm_is_empty NODE: whether it runs no resource that Pacemaker manages.
_pm_is_empty() {
  empty_rows=$(_pm_resources) || return
  printf '%s\n' "$empty_rows" | awk -v "name=$1" 'index("," $6 ",", "," name ",") { if ($7 == "false") kept = kept " " $1; else left = left " " $1 }
    END {
      if (kept != "") print "warning: " name " still runs what Pacemaker does not manage:" kept >"/dev/stderr"
      print name (left == "" ? " runs no managed resource" : " still runs" left)
      exit left != ""
    }'
}

# _pm_move NODE: moves the group by the constraint. If a member fails there, it brings all back.
_pm_move() {
  origin=$(who_holds 2>/dev/null) || { _pm_restore "$1"; return; }
  [ "$origin" != "$1" ] || { _pm_end_preference; return; }
  # A second attempt would stop the group for nothing.
  refusal=$(_pm_spare_nodes "$origin" "$1") || { echo "$refusal"; return 1; }
  _pm_prefer_until_exit "$1" || return
  { _pm_await _pm_is_on "$1" && _pm_end_preference && _pm_is_on "$1"; } >/dev/null 2>&1 || _pm_give_up "$origin"
}

# _pm_evacuate NODE: puts the node of the group on standby. If no other node can start the group, it gets it back.
_pm_evacuate() {
  _pm_may_recover || { _pm_enter_standby "$1"; return; }
  # After the constraint of --to, the group may have left already.
  if _pm_is_on "$1" >/dev/null 2>&1; then
    refusal=$(_pm_spare_nodes "$1") || { echo "$refusal"; _pm_explain_failures; return 1; }
  fi
  _pm_enter_standby "$1" || return
  _pm_await _pm_has_left "$1" >/dev/null 2>&1 || _pm_give_up "$1"
}

# _pm_undo_evacuation NODE: ends its standby mode, and starts the group there if that is down.
_pm_undo_evacuation() {
  _pm_leave_standby "$1" || return
  if _pm_may_recover; then _pm_restore "$1"; fi
}

# _pm_settle: gives Pacemaker time to finish its actions. The checks that follow judge the result.
_pm_settle() {
  crm_resource --wait --timeout 180s || :
}

# _pm_enter_standby NODE: the mode outlasts a reboot.
_pm_enter_standby() {
  crm_attribute --node "$1" --name standby --update on && _pm_settle
}

# _pm_leave_standby NODE: also ends a standby mode that was set until the next reboot.
_pm_leave_standby() {
  crm_attribute --node "$1" --name standby --delete || return
  if in_cib "//node_state[@uname='$1']//nvpair[@name='standby']"; then
    crm_attribute --node "$1" --name standby --lifetime reboot --delete || return
  fi
  _pm_settle
}

# _pm_left_over [PATTERN]: prints the constraints that earlier moves have left for the service, with commas, or `none`. Their ids begin
# with cli-prefer, cli-ban or hawiz-failover.
_pm_left_over() {
  left_rows=$(_pm_service) && left_xml=$(cibadmin --query --scope constraints) || return
  { printf '%s\n' "$left_rows"; printf '%s\n' "$left_xml" | tags rsc_location "rsc id"; } | awk -v "kind=${1:-cli-prefer|cli-ban|hawiz-failover}" '
    NF == 7 && $3 != "clone" { ours[$1]; ours[$2] }
    NF == 2 && ($1 in ours) && $2 ~ "^(" kind ")(-|$)" { ids = ids "," $2 }
    END { print ids == "" ? "none" : substr(ids, 2) }'
}

# _pm_lacks_constraints LIST: whether none of them exists.
_pm_lacks_constraints() {
  for left_id in $(echo "$1" | tr , ' '); do
    in_cib "//rsc_location[@id='$left_id']" || { [ $? = 1 ] && continue || return 126; }
    echo "a move has left the constraint $left_id"
    return 1
  done
}

# _pm_delete_constraints LIST: one that does not exist is no error.
_pm_delete_constraints() {
  [ "$1" != none ] || return 0
  for left_id in $(echo "$1" | tr , ' '); do cibadmin --delete --scope constraints --xml-text "<rsc_location id='$left_id'/>" || return; done
}

# _pm_has_no_left_over: for `status`. With `cli-prefer`, a node takes the group back when it returns, which is a second outage. A ban
# may be intended, and does no harm while another node can take over.
_pm_has_no_left_over() {
  _pm_holds >/dev/null 2>&1 || _node_skip "the active node checks it"
  left=$(_pm_left_over) || return 126
  [ "$left" != none ] || return 0
  if (_pm_choose_move "$node") >/dev/null 2>&1; then left=$(_pm_left_over 'cli-prefer|hawiz-failover') || return 126; fi
  [ "$left" = none ] || { echo "an earlier move has left $(echo "$left" | sed 's/,/, /g'). To remove that: hawiz run clear"; return 1; }
}
