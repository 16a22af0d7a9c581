# Checks a node before the cluster is created: its address, its subscription and corosync.conf.

# configured: "NAME NODE…" as corosync.conf has it, the nodes sorted
# shellcheck disable=SC2086
configured() {
  conf_text=$(cat /etc/corosync/corosync.conf) || return 126
  conf_name=$(printf '%s\n' "$conf_text" | awk '$1 == "cluster_name:" { print $2 }')
  conf_nodes=$(printf '%s\n' "$conf_text" | awk '$1 == "name:" { print $2 }' | sort)
  echo $conf_name $conf_nodes
}

# wanted: "NAME NODE…" as the site file has it
# shellcheck disable=SC2086
wanted() {
  wanted_nodes=$(printf '%s\n' $all | sort)
  echo $cluster $wanted_nodes
}

# is_packaged_conf: is corosync.conf the one that Debian's package brought?
is_packaged_conf() {
  [ -e /etc/corosync/corosync.conf ] || return 1
  packaged=$(dpkg-query -W -f '${Conffiles}\n' corosync) || return 126
  packaged=$(printf '%s\n' "$packaged" | awk '$1 == "/etc/corosync/corosync.conf" { print $2 }')
  conf_sum=$(md5sum </etc/corosync/corosync.conf) || return 126
  [ "${conf_sum%% *}" = "$packaged" ]
}

# double_bill WHAT: said before RHEL by the hour is registered with a subscription
double_bill() {
  echo "warning: AWS bills RHEL on $1 by the hour, also after it is registered with Red Hat: two bills. With AWS's bill alone: --set subscription=rhui. With your subscription alone: launch new nodes from a golden image or your own, move the data, terminate the old ones."
}

# _aws_has_own_address: whether this node has the address that the site file gives it.
# shellcheck disable=SC2086
_aws_has_own_address() {
  own=$(ip -o -4 addr show) || exit 126
  own=$(printf '%s\n' "$own" | awk '{ sub("/.*", "", $4); print $4 }')
  echo $own
  printf '%s\n' "$own" | grep -qxF "$node_address"
}

# _aws_node_billing: prints who is paid for RHEL on this node, and warns of two bills.
_aws_node_billing() {
  if ! document=$(imds ../dynamic/instance-identity/document); then
    echo "not in the instance metadata; see Platform details in the AWS console: EC2 > Instances > $node"
    exit 0
  fi
  case $document in
    *bp-6fa54006*)
      echo "AWS, by the hour"
      double_bill "$node" >&2 ;;
    *) echo "through your own Red Hat subscription, not through AWS" ;;
  esac
}

# _aws_repository_is_enabled: whether redhat.repo enables the repository.
_aws_repository_is_enabled() {
  awk -v id="[$repository]" '
    /^\[/ { ours = $0 == id }
    ours && /^enabled[[:space:]]*=[[:space:]]*1/ { on = 1 }
    END { exit !on }' /etc/yum.repos.d/redhat.repo
}

# _aws_member_resolves: whether the name of a member resolves to its address in the site file.
_aws_member_resolves() {
  found=$(getent ahostsv4 "$member") || exit 1
  found=$(printf '%s\n' "$found" | awk '{ print $1; exit }')
  echo "$found"
  [ "$found" = "$member_address" ]
}

# _aws_needs_no_update: whether all packages are current, or a cluster runs here.
_aws_needs_no_update() {
  _host_unit_is pacemaker ActiveState inactive failed || { echo "the update is skipped because the cluster is running on this node"; exit 0; }
  code=0
  yum -q check-update >/dev/null || code=$?
  case $code in 0) ;; 100) exit 1 ;; *) exit 126 ;; esac
}

# authenticated NODE…: does pcsd of each accept this node? (By its exit code; what it prints is for the eye.)
authenticated() { pcs pcsd status "$@"; }
