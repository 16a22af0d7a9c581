# Reads the state and the configuration of the cluster.

# cluster_xml: what the cluster says of itself. 1: it does not run on this node.
cluster_xml() {
  # Before Pacemaker 2.0.3 the option is --as-xml.
  if cluster_said=$(crm_mon --one-shot --inactive --output-as=xml 2>/dev/null) || cluster_said=$(crm_mon --as-xml 2>/dev/null); then
    printf '%s\n' "$cluster_said"
    return 0
  fi
  cluster_unit=$(_host_unit pacemaker ActiveState) || return
  case $cluster_unit in
    inactive | failed) echo "the cluster does not run on this node" >&2; return 1 ;;
  esac
  crm_mon --one-shot >&2 || :
  return 126
}

# tags NAME "ATTRIBUTE…" [SEPARATOR]: a line for each such element on standard input: its attributes, - for one that it has not
tags() {
  awk -v RS='>' -v tag="<$1" -v list="$2" -v between="${3:- }" '
    BEGIN { n = split(list, name, " ") }
    $1 == tag {
      line = ""
      for (i = 1; i <= n; i++) {
        value = "-"
        at = index($0, " " name[i] "=\"")
        if (at) {
          value = substr($0, at + length(name[i]) + 3)
          value = substr(value, 1, index(value, "\"") - 1)
        }
        line = line (i > 1 ? between : "") value
      }
      print line
    }'
}

# members: a line a node: NAME, and online, standby, pending, offline or unclean
members() {
  members_xml=$(cluster_xml) || return
  printf '%s\n' "$members_xml" | tags node "name online unclean standby pending" | awk '
    $2 == "-" { next }
    $3 == "true" { print $1, "unclean"; next }
    $2 != "true" { print $1, "offline"; next }
    $5 == "true" { print $1, "pending"; next }
    { print $1, $4 == "true" ? "standby" : "online" }'
}

# state_of NODE: its state in `members`; unknown to a cluster that does not have it
state_of() {
  of_members=$(members) || return
  of_state=$(printf '%s\n' "$of_members" | awk -v n="$1" '$1 == n { print $2 }')
  echo "${of_state:-unknown}"
}

# is_member NODE: does it take part, if only on standby?
is_member() {
  member_is=$(state_of "$1") || return
  echo "$1: $member_is"
  [ "$member_is" = online ] || [ "$member_is" = standby ]
}

# has_quorum: does the part of the cluster that this node sees have quorum?
has_quorum() {
  quorum_xml=$(cluster_xml) || return
  quorum=$(printf '%s\n' "$quorum_xml" | tags current_dc "with_quorum name")
  echo "quorum: ${quorum:-"-"}"
  [ "${quorum%% *}" = true ]
}

# runs_on RESOURCE: where it runs; nothing when it runs nowhere
runs_on() {
  on_xml=$(cluster_xml) || return
  printf '%s\n' "$on_xml" | awk -v RS='>' -v id=" id=\"$1\"" '
    $1 == "<resource" {
      ours = index($0, id) && index($0, " role=\"Started\"") && index($0, " active=\"true\"") &&
        index($0, " failed=\"false\"") && $0 !~ /\/$/
    }
    ours && $1 == "<node" {
      name = substr($0, index($0, " name=\"") + 7)
      print substr(name, 1, index(name, "\"") - 1)
    }
    $1 == "</resource" { ours = 0 }'
}

# in_cib XPATH: is there such an element in the configuration? It is never shown: the keys of fence devices are in there.
in_cib() {
  cib_code=0
  cibadmin --query --xpath "$1" >/dev/null 2>&1 || cib_code=$?
  case $cib_code in
    0) ;;
    105) return 1 ;;
    *) echo "cibadmin exited with $cib_code" >&2; return 126 ;;
  esac
}

# parameter RESOURCE NAME: what the configuration says; nothing when it does not
parameter() {
  parameter_code=0
  parameter_xml=$(cibadmin --query --xpath "//primitive[@id='$1']/instance_attributes/nvpair[@name='$2']" 2>/dev/null) || parameter_code=$?
  case $parameter_code in
    0) printf '%s\n' "$parameter_xml" | tags nvpair value ;;
    105) ;;
    *) echo "cibadmin exited with $parameter_code" >&2; return 126 ;;
  esac
}

# failures_of NAME: what failed on a node, or of a resource
failures_of() {
  failed_xml=$(cluster_xml) || return 126
  printf '%s\n' "$failed_xml" | tags failure "node op_key" | awk -v n="$1" '$1 == n || index($2, n "_") == 1'
}

# _pm_is_member: whether this node takes part, under the name that it has in the site file.
_pm_is_member() {
  own_state=$(state_of "$node") || return
  if own_name=$(crm_node --name 2>/dev/null) && [ "${own_name:-$node}" != "$node" ]; then
    echo "the cluster calls this node $own_name. Rename [nodes.$node] in the site file"
    return 1
  fi
  echo "$own_state"
  [ "$own_state" = online ] || [ "$own_state" = standby ]
}

# _pm_has_online_node: whether a node other than the source may run resources.
_pm_has_online_node() {
  online_states=$(members) || return
  printf '%s\n' "$online_states" | awk -v "source=$from" '$1 != source && $2 == "online" { found = 1 }
    $1 != source && $2 == "standby" { text = $1 " is on standby. To end that: hawiz run back --on " $1 }
    END { if (!found) print (text == "" ? "no other node is online" : text); exit !found }'
}

# _pm_has_quorum: like `has_quorum`, but does not apply to a cluster that runs its resources without quorum.
_pm_has_quorum() {
  if policy_said=$(has_quorum); then echo "$policy_said"; return 0; fi
  policy_xml=$(cluster_xml) || return
  policy=$(printf '%s\n' "$policy_xml" | tags cluster_options no-quorum-policy)
  [ "$policy" != ignore ] || _node_skip "the cluster has no-quorum-policy=ignore"
  echo "$policy_said"
  return 1
}

# _pm_is_online NODE: whether it may run resources.
_pm_is_online() {
  online_state=$(state_of "$1") || return
  echo "$online_state"
  [ "$online_state" = online ]
}

# _pm_is_on_standby NODE: whether it is a member that may run no resources.
_pm_is_on_standby() {
  standby_state=$(state_of "$1") || return
  echo "$standby_state"
  [ "$standby_state" = standby ]
}

# _pm_node_attributes: reads the output of cluster_xml, and prints `NODE NAME VALUE EXPECTED`. Only that of a `ping` resource has the last one.
_pm_node_attributes() {
  awk -v RS='>' '$1 == "<node" { split($2, part, "\""); name = part[2] }
    $1 == "<attribute" { sub(/<attribute/, "& on=\"" name "\""); print $0 ">" }' | tags attribute "on name value expected"
}
