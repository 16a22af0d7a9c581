# Finds the members of a group, and the node that runs them.
#
# A resource that a mandatory colocation ties to the group is a member too, because many clusters use constraints instead of groups.

# _pm_resources: prints `ID TOP KIND AGENT STATE NODES MANAGED` for each resource. TOP is its outermost group, clone or bundle, or itself.
# KIND is primitive, group, clone, promotable or bundle. NODES has commas, or is `-`.
_pm_resources() {
  resources_xml=$(cluster_xml) || return
  printf '%s\n' "$resources_xml" | awk -v RS='>' '
    function value(name,  at, rest) {
      if (!(at = index($0, " " name "=\""))) return "-"
      rest = substr($0, at + length(name) + 3)
      return substr(rest, 1, index(rest, "\"") - 1)
    }
    function finish() { if (row != "") print row, (nodes == "" ? "-" : nodes), managed; row = "" }
    $1 ~ /^<(group|clone|bundle)$/ && $0 !~ /\/$/ && !depth++ {
      top = value("id")
      kind = value("multi_state") == "true" ? "promotable" : substr($1, 2)
    }
    $1 ~ /^<\/(group|clone|bundle)$/ { depth-- }
    $1 == "<resource" && value("orphaned") != "true" && value("removed") != "true" {
      finish()
      state = tolower(value("role"))
      if (state == "master") state = "promoted"
      if (value("failed") == "true") state = "failed"
      else if (value("active") != "true") state = tolower(value("target_role")) == "stopped" ? "disabled" : "stopped"
      row = value("id") " " (depth ? top " " kind : value("id") " primitive") " " value("resource_agent") " " state
      nodes = ""
      managed = value("managed")
      if ($0 ~ /\/$/) finish()
    }
    $1 == "<node" && row != "" { nodes = nodes (nodes == "" ? "" : ",") value("name") }
    $1 == "</resource" { finish() }'
}

# _pm_ties: prints `FIRST SECOND must` for two resources that must run on one node, or `FIRST SECOND should`.
_pm_ties() {
  ties_xml=$(cibadmin --query --scope constraints) || return 126
  printf '%s\n' "$ties_xml" | tags rsc_colocation "score node-attribute rsc with-rsc id" |
    awk '{ sub(/INFINITY/, 1000000, $1) } $1 + 0 > 0 && $2 ~ /^(-|#uname)$/ { print $3, $4, $5, ($1 + 0 < 1000000 ? "should" : "must") }' |
    while read -r tie_first tie_second tie_id tie_kind; do
      if [ "$tie_first" != - ]; then echo "$tie_first $tie_second $tie_kind"; continue; fi
      # The resources of a single set that is not sequential do not depend on each other.
      cibadmin --query --xpath "//rsc_colocation[@id='$tie_id'][resource_set[2] or resource_set[not(@sequential='false')]]" 2>/dev/null |
        tags resource_ref id | awk -v "kind=$tie_kind" '{ ids[NR] = $1; for (i = 1; i < NR; i++) print ids[i], $1, kind }'
    done
}

# _pm_services: prints the rows of `_pm_resources` behind the name of their service: the first group of those that are tied together,
# or else the first primitive. A clone has no single node, so it joins no two services; it is listed for each one that is tied to it,
# also by a finite score, with which an address often follows a promoted database.
_pm_services() {
  services_rows=$(_pm_resources) && services_ties=$(_pm_ties) || return
  printf '%s\n' "$services_rows" "$services_ties" | awk '
    function root(id) { while (id in parent) id = parent[id]; return id }
    NF == 7 && $4 !~ /^stonith:/ {
      row[++count] = $0; top_at[count] = top[$1] = top[$2] = $2
      if (!($2 in rank)) rank[$2] = $3 == "group" ? count : $3 == "primitive" ? count + 1000000 : 0
    }
    NF == 3 && ($1 in top) && ($2 in top) {
      a = root(top[$1]); b = root(top[$2])
      if (!rank[a] || !rank[b]) { user[++uses] = rank[a] ? a : b; used[uses] = rank[a] ? b : a }
      else if ($3 != "must") next
      else if (rank[a] < rank[b]) parent[b] = a
      else if (a != b) parent[a] = b
    }
    END {
      for (i = 1; i <= count; i++) {
        print root(top_at[i]), row[i]
        for (u = 1; u <= uses; u++) if (used[u] == top_at[i] && rank[user[u]]) print root(user[u]), row[i]
      }
    }'
}

# _pm_service: prints the rows of `_pm_resources` for the service of `group`. A disabled resource outside the group is left out.
_pm_service() {
  service_rows=$(_pm_services) || return
  printf '%s\n' "$service_rows" | awk -v "wanted=$group" '
    NF { of[NR] = $1; top[NR] = $3; state[NR] = $6; row[NR] = substr($0, length($1) + 2) }
    $4 ~ /^(group|primitive)$/ && !seen[$1]++ { known = known " " $1 }
    service == "" && ($2 == wanted || $3 == wanted) { service = $1; own = $3 }
    END {
      if (service == "") { print "the cluster has no group " wanted (known == "" ? "" : ". It has:" known) >"/dev/stderr"; exit 1 }
      for (i = 1; i <= NR; i++) if (of[i] == service && (state[i] != "disabled" || top[i] == own)) print row[i]
    }'
}

# _pm_members: the same without clones.
_pm_members() {
  member_rows=$(_pm_service) || return
  printf '%s\n' "$member_rows" | awk '$3 == "group" || $3 == "primitive" { print; found = 1 } END { exit !found }' && return
  echo "$group is a clone, a bundle or a promotable resource. Set group to a group or a primitive" >&2
  return 1
}

# _pm_member_names: prints them on one line.
_pm_member_names() {
  named_rows=$(_pm_members) || return
  printf '%s\n' "$named_rows" | awk '{ printf "%s%s", sep, $1; sep = ", " } END { print "" }'
}

# who_holds: the one node that runs all members of the group
who_holds() {
  held_rows=$(_pm_members) || return
  printf '%s\n' "$held_rows" | awk '
    function fail(why) { print $1 " " why >"/dev/stderr"; holder = ""; exit 1 }
    $5 != "started" { fail("runs nowhere" ($5 == "stopped" ? "" : ": it " ($5 == "failed" ? "has" : "is") " " $5) ($6 == "-" ? "" : " on " $6)) }
    $6 ~ /,/ { fail("runs on several nodes: " $6) }
    holder != "" && $6 != holder { fail("runs on " $6 ", the others on " holder) }
    { holder = $6 }
    END { if (holder != "") print holder }'
}

# _pm_exhausted: prints `NODE RESOURCE` where the fail count keeps Pacemaker from another start.
_pm_exhausted() {
  history_xml=$(cluster_xml) || return
  status_xml=$(cibadmin --query --scope status) || return 126
  {
    printf '%s\n' "$history_xml" | awk -v RS='>' '
      $1 == "<node" { split($2, part, "\""); name = part[2] }
      $1 == "<resource_history" { sub(/<resource_history/, "& on=\"" name "\""); print $0 ">" }' |
      tags resource_history "on id fail-count migration-threshold"
    # `crm_mon` omits a resource that was only probed on the node, as after `_pm_confine_failures`.
    printf '%s\n' "$status_xml" | awk -v RS='>' '
      $1 == "<node_state" && match($0, / uname="[^"]*/) { name = substr($0, RSTART + 8, RLENGTH - 8) }
      $1 == "<nvpair" && / value="INFINITY"/ && match($0, / name="fail-count-[^"#]*/) { print name, substr($0, RSTART + 18, RLENGTH - 18) }'
  } | awk '{ gsub(/INFINITY/, 1000000) } !seen[$1, $2]++ && (NF == 2 || $4 + 0 > 0 && $3 + 0 >= $4 + 0) { print $1, $2 }'
}

# _pm_check_group: prints the node that runs the group, or why none does.
_pm_check_group() {
  if by=$(who_holds 2>&1); then
    by_state=$(is_member "$by") || { echo "$by_state"; return 1; }
    echo "it runs on $by"
  else
    group_code=$?
    { echo "$by"; _pm_explain_stop; } | _pm_one_line
    return "$group_code"
  fi
}

# _pm_sees_members: like `who_holds`. Pacemaker keeps the last state of a resource that it does not manage, whatever has become of it.
_pm_sees_members() {
  watched_rows=$(_pm_members) || return
  unwatched=$(printf '%s\n' "$watched_rows" | awk '$7 == "false" { print $1; exit }')
  [ -z "$unwatched" ] || { echo "$unwatched is unmanaged or in maintenance mode, so Pacemaker may not know whether it runs"; return 126; }
  who_holds
}

# _pm_own_view: prints `STATE:NODE,...`: whether the cluster on this node runs a member here, and the nodes with which it has no contact.
_pm_own_view() {
  if ! { view_members=$(_pm_members_on "$node") && view_states=$(members); } 2>/dev/null; then
    echo unknown
    _node_skip "Pacemaker on $node does not report $group"
  fi
  echo "${view_members:+runs}:$(printf '%s\n' "$view_states" | awk '$2 ~ /^(offline|unclean)$/ { printf ",%s", $1 }'),"
}

# _pm_is_undivided VIEWS: fails if nodes that have no contact with each other run members.
_pm_is_undivided() {
  printf '%s\n' "$1" | awk -v "group=$group" '$2 ~ /^runs:/ { name[++count] = $1; lost = lost $2 }
    END {
      for (i = 1; i <= count; i++) { names = names (i > 1 ? " and " : "") name[i]; if (index(lost, "," name[i] ",")) is_divided = 1 }
      if (count < 2 || !is_divided) exit
      print "SPLIT BRAIN: " names " both run " group ", and have no contact. Stop Pacemaker on the node whose writes you can lose, and repair the network"
      exit 1
    }'
}

# _pm_has_no_split_brain VIEWS: the same as a check of its own, which needs the view of each node.
_pm_has_no_split_brain() {
  _pm_is_undivided "$1" || return
  unseen=$(printf '%s\n' "$1" | awk '$2 == "unknown" { print $1; exit }')
  [ -z "$unseen" ] || _node_skip "Pacemaker on $unseen does not report $group"
}

# _pm_holds: whether this node runs the group.
_pm_holds() {
  by=$(who_holds) || return
  echo "$by"
  [ "$by" = "$node" ]
}

# _pm_members_on NODE: prints the members that are active there.
_pm_members_on() {
  active_rows=$(_pm_members) || return
  printf '%s\n' "$active_rows" | awk -v "name=$1" 'index("," $6 ",", "," name ",") { printf "%s%s", sep, $1; sep = " " }'
}

# _pm_source_is_lost_or_empty: whether the cluster has lost the source, or runs no member there.
_pm_source_is_lost_or_empty() {
  is=$(state_of "$from") && has=$(_pm_members_on "$from") || return
  [ "$is" != unknown ] || { echo "the cluster has no node $from"; return 1; }
  if [ "$is" = unclean ] || [ "$is" = offline ] || [ -z "$has" ]; then echo "$from: $is; runs there: ${has:-nothing}"; return 0; fi
  echo "for Pacemaker, $from is still $is and runs $has. If it has just failed, wait: Pacemaker notices that, and acts by itself"
  return 1
}

# _pm_addresses_of ROWS: prints `RESOURCE ADDRESS` for these rows of `_pm_resources`. One that rules make different on each node is left out.
_pm_addresses_of() {
  for address_id in $(printf '%s\n' "$1" | awk '$4 ~ /:IPaddr2?$/ { print $1 }'); do
    address_values=$(parameter "$address_id" ip) || return
    case $address_values in '' | *[!0-9a-fA-F:.]*) ;; *) echo "$address_id $address_values" ;; esac
  done
}

# _pm_addresses: prints the IP addresses of the members.
_pm_addresses() {
  address_rows=$(_pm_members) && address_rows=$(_pm_addresses_of "$address_rows") || return
  printf '%s\n' "$address_rows" | cut -s -d ' ' -f 2
}

# _pm_has_own_address: fails if the site file reaches this node at an address that the cluster moves.
_pm_has_own_address() {
  own_addresses=${node_address-}
  [ -n "$own_addresses" ] || _node_skip "the site file has no address for $node"
  moving_rows=$(_pm_resources 2>/dev/null) || _node_skip "the cluster does not run on $node"
  own_addresses=" $own_addresses $(getent ahosts "$own_addresses" | awk '{ printf "%s ", $1 }')"
  moving_rows=$(_pm_addresses_of "$moving_rows") || return
  printf '%s\n' "$moving_rows" | awk -v "own=$own_addresses" -v "node=$node" 'NF && index(own, " " $2 " ") {
    print $2 " belongs to the resource " $1 ", and moves with it. Give [nodes." node "] its own address in the site file"; exit 1 }'
}

# _pm_check_addresses: whether this node has the addresses if it runs the group, and none of them otherwise.
_pm_check_addresses() {
  addresses=$(_pm_addresses) || return
  [ -n "$addresses" ] || _node_skip "$group has no IP address"
  for one_address in $addresses; do
    # With `lvs_support`, the other nodes keep the address on their loopback interface.
    links=$(_host_address "$one_address") || return
    links=$(printf '%s\n' "$links" | awk 'NF { print $2 == "lo" ? "loopback" : "link" }')
    by=$(who_holds 2>/dev/null) || _node_skip "no node runs all of $group"
    if [ "$by" = "$node" ]; then
      [ -n "$links" ] || { echo "$node runs $group, but lacks $one_address"; return 1; }
    else
      case $links in *link*) echo "$node has $one_address, although $by runs $group"; return 1 ;; esac
    fi
  done
}

# _pm_addresses_answer: whether each address of the group answers ping.
_pm_addresses_answer() {
  addresses=$(_pm_addresses) || return
  [ -n "$addresses" ] || _node_skip "$group has no IP address"
  command -v ping >/dev/null || _node_skip "$node has no ping"
  for one_address in $addresses; do
    ping -c 1 -W 2 "$one_address" >/dev/null || { echo "$one_address does not answer"; return 1; }
  done
}
