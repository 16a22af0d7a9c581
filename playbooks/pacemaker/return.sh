# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Keeps a returning node from running the group beside a node that it cannot see. With fencing, Pacemaker does that itself.

# _pm_offline COMMAND...: runs it with the stored configuration if Pacemaker does not run here.
_pm_offline() {
  if cluster_xml >/dev/null 2>&1; then "$@"; else (export CIB_file=/var/lib/pacemaker/cib/cib.xml; "$@"); fi
}

# _pm_corosync_nodes: prints `ID NAME ADDRESS VOTES` for each node of the cluster.
_pm_corosync_nodes() {
  sed 's/#.*//' /etc/corosync/corosync.conf | awk '
    { sub(/:/, " ") }
    $1 ~ /^node[{]?$/ { is_node = 1; id = name = address = ""; votes = 1 }
    $1 == "nodeid" { id = $2 } $1 == "name" { name = $2 } $1 == "ring0_addr" { address = $2 } $1 == "quorum_votes" { votes = $2 }
    is_node && /[}]/ { print (id == "" ? "-" : id), (name == "" ? address : name), address, votes; is_node = 0 }'
}

# _pm_corosync_units: prints the units that `pcs cluster start` starts before Pacemaker.
_pm_corosync_units() {
  echo corosync
  if grep -qsE '^[[:space:]]*device[[:space:]]*[{]' /etc/corosync/corosync.conf; then echo corosync-qdevice; fi
}

# _pm_corosync_runs: whether all of them do.
_pm_corosync_runs() {
  local unit
  for unit in $(_pm_corosync_units); do _host_unit_runs "$unit" || { echo "$unit does not run"; return 1; }; done
}

# _pm_activity: prints `runs` if this node has a member of the group, and `idle` if it is known to have none.
_pm_activity() {
  local running address
  if running=$(_pm_members_on "$node" 2>/dev/null); then
    if [ -n "$running" ]; then echo runs; else echo idle; fi
    return
  fi
  # A Pacemaker that has crashed, or that did not manage its resources, has left them running.
  [ "$(_host_unit pacemaker ActiveState)" = inactive ] || { echo unknown; return; }
  for address in $(_pm_offline _pm_addresses 2>/dev/null | awk '{ print $NF }'); do
    ! _host_has_address "$address" || { echo runs; return; }
  done
  echo idle
}

# _pm_unseen_nodes: prints `NAME ADDRESS` for each node with which this one has no contact. Prints none if the cluster fences.
_pm_unseen_nodes() {
  local nodes
  [ "$(_pm_offline _pm_fencing 2>/dev/null)" != true ] || return 0
  nodes=$(_pm_corosync_nodes) || nodes=
  [ -n "$nodes" ] || { echo "the nodes cannot be read from /etc/corosync/corosync.conf" >&2; return 126; }
  { corosync-quorumtool -l 2>/dev/null || :; printf '%s\n' next "$nodes"; } | awk -v "own=$node" '
    $0 == "next" { is_configured = 1; next }
    !is_configured { is_seen[$1]; is_seen[$NF]; next }
    $2 != own && !($1 in is_seen) && !($2 in is_seen) { print $2, $3 }'
}

# _pm_vanished_nodes ACTIVITIES: prints those of them that answer neither hawiz nor this node, with commas, or `none`.
# shellcheck disable=SC2034 # _pm_is_silent reads from_address.
_pm_vanished_nodes() {
  local unseen from from_address
  unseen=$(_pm_unseen_nodes) || return
  case $1 in *" runs"*) unseen= ;; esac
  printf '%s\n' "$unseen" | while read -r from from_address; do
    [ -z "$from" ] || printf '%s\n' "$1" | grep -q "^$from " || ! (_pm_is_silent) >/dev/null 2>&1 </dev/null || echo "$from"
  done | paste -s -d , - | grep . || echo none
}

# _pm_has_no_rival ACTIVITIES OFF: fails if a node without contact may run the group. OFF has those that the operator has switched off.
_pm_has_no_rival() {
  local unseen rival why
  unseen=$(_pm_unseen_nodes) || return
  for rival in $(printf '%s\n' "$unseen" | cut -d ' ' -f 1); do
    case $(printf '%s\n' "$1" | sed -n "s/^$rival //p"):,$2, in
      idle:* | :*",$rival,"*) continue ;;
      runs:*) why="runs $group" ;;
      # While a third node serves, this one needs only the contact with that.
      *) case $1 in *" runs"*) continue ;; esac; why="may run $group" ;;
    esac
    echo "$node has no contact with $rival, which $why, and fencing is off. Repair the network, or switch $rival off"
    return 1
  done
}

# _pm_warn_of_old_copy ACTIVITIES: names the age of this node's copy of a promotable resource, if no node runs the group.
_pm_warn_of_old_copy() {
  local rows id since
  case $1 in *" runs"*) return 0 ;; esac
  rows=$(_pm_offline _pm_resources 2>/dev/null) || return 0
  if printf '%s\n' "$rows" | grep -q ' promoted '; then return 0; fi
  for id in $(printf '%s\n' "$rows" | awk '$3 == "promotable" && !seen[$1]++ { print $1 }'); do
    since=$(cibadmin --query --xpath "//node_state[@uname='$node']//lrm_resource[@id='$id']/lrm_rsc_op[@operation='stop']" 2>/dev/null |
      tags lrm_rsc_op last-rc-change | sed -n 's/^[0-9]/@&/p')
    cluster_xml >/dev/null 2>&1 || since=$(systemctl show --value -p InactiveEnterTimestamp pacemaker | grep '[0-9]') || since=
    if [ -n "$since" ]; then since="since $(date -u -d "$since" '+%F %T UTC')"; else since="for an unknown time"; fi
    echo "warning: Pacemaker may promote the copy of $id on $node, which has been stopped $since. It lacks all later writes" >&2
  done
}

# _pm_keeps_quorum NODE: fails if this node would have no quorum after the loss of that one.
_pm_keeps_quorum() {
  local said
  [ "$1" != "$node" ] && said=$(corosync-quorumtool -s 2>/dev/null) || return 0
  [ "$(cluster_xml | tags cluster_options no-quorum-policy)" != ignore ] || return 0
  { _pm_corosync_nodes | sed 's/^/node /'; printf '%s\n' "$said"; } | awk -v "lost=$1" -v "own=$node" '
    $1 == "node" { if ($3 == lost) { votes = $5; id = $2 } if (!lowest || $2 < lowest) lowest = $2 }
    /^Expected votes:/ { expected = $3 } /^Total votes:/ { total = $3 } /^Quorum:/ { needed = $2 } /^Flags:.*AutoTieBreaker/ { breaks_ties = 1 }
    END {
      left = total - votes
      if (left >= needed + 0 || breaks_ties && 2 * left == expected && id != lowest) exit
      print "without " lost ", " own " would have " left " of the " needed " votes for a quorum. See: corosync-quorumtool -s"
      exit 1
    }'
}

# _pm_await_probes: after a crash, the first probe of a resource may fail. That failure must be recorded before the failures are cleared.
_pm_await_probes() {
  probe_tries=120
  until _pm_is_member >/dev/null 2>&1 || [ $((probe_tries -= 1)) = 0 ]; do sleep 0.5; done
  crm_resource --wait --timeout 60s >/dev/null 2>&1 || :
}
