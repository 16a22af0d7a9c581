# Reads and changes the backends of OCI's load balancer.

# oci_state SET BACKEND: "DRAIN OFFLINE BACKUP WEIGHT MAX-CONNECTIONS"
oci_state() {
  oci lb backend get --load-balancer-id "$lb_ocid" --backend-set-name "$1" --backend-name "$2" --raw-output \
    --query "join(' ', data.[to_string(drain), to_string(offline), to_string(backup), to_string(weight), to_string(\"max-connections\")])" ||
    return 126
}

# oci_is up|down SET BACKEND: does it get new connections, and is it healthy; or is it out of rotation, or fails both health checks?
# (WARNING: one of the two does not see it; UNKNOWN: nobody can tell.)
oci_is() {
  oci_now=$(oci_state "$2" "$3") || return 126
  oci_flags="drain=${oci_now%% *} offline=$(printf '%s\n' "$oci_now" | awk '{ print $2 }')"
  if [ "$oci_flags" != "drain=false offline=false" ]; then
    echo "$3 in $2: $oci_flags"
    [ "$1" = down ] || return 1
    return 0
  fi
  oci_health=$(oci lb backend-health get --load-balancer-id "$lb_ocid" --backend-set-name "$2" --backend-name "$3" \
    --raw-output --query data.status) || return 126
  echo "$3 in $2: $oci_flags health=$oci_health"
  case $1-$oci_health in
    up-OK | down-CRITICAL) ;;
    *-OK | *-CRITICAL | *-WARNING) return 1 ;;
    *) return 126 ;;
  esac
}

# oci_spare SET PORT: is one of the other stations up? (One that is a backup gets nothing while one that is drained is healthy.)
oci_spare() {
  oci_ips=$(printf '%s\n' "$peers_ip" | awk '{ print $2 }')
  oci_none=1
  for oci_ip in $oci_ips; do
    oci_code=0
    oci_is up "$1" "$oci_ip:$2" || oci_code=$?
    case "$oci_code $oci_now" in
      0\ *\ *\ false\ *) return 0 ;;
      0\ *) echo "$oci_ip:$2 in $1 is a backup only" ;;
      1\ *) ;;
      *) oci_none=126 ;;
    esac
  done
  echo "no other station is up in $1" >&2
  return "$oci_none"
}

# oci_set SET BACKEND DRAIN OFFLINE: all else stays as it is; what the CLI is not told it takes away
# shellcheck disable=SC2086
oci_set() {
  oci_now=$(oci_state "$1" "$2") || return 126
  set -- "$1" "$2" "$3" "$4" $oci_now
  oci_most=$9
  set -- --backend-set-name "$1" --backend-name "$2" --drain "$3" --offline "$4" --backup "$7" --weight "$8"
  [ "$oci_most" = null ] || set -- "$@" --max-connections "$oci_most"
  oci lb backend update --load-balancer-id "$lb_ocid" "$@" \
    --wait-for-state SUCCEEDED --wait-for-state FAILED --wait-interval-seconds 5
}

# oci_names backend-set|backend OPTION...: the names in a list. The CLI leaves `data` out if the list is empty, and `join` refuses a null.
oci_names() {
  oci_kind=$1
  shift
  oci lb "$oci_kind" list --load-balancer-id "$lb_ocid" "$@" --raw-output --query "join(' ', [data][][].name)" || return 126
}

# oci_has SET BACKEND: is it there? By the lists: `get` ends with 1 for what is missing, and also when it cannot ask.
oci_has() {
  oci_list=$(oci_names backend-set) || return 126
  case " $oci_list " in *" $1 "*) ;; *) echo "no backend set $1"; return 1 ;; esac
  oci_list=$(oci_names backend --backend-set-name "$1") || return 126
  case " $oci_list " in *" $2 "*) ;; *) echo "$1 has ${oci_list:-no backend}"; return 1 ;; esac
}

# oci_configured: has OCI's load balancer the three backend sets yet?
oci_configured() {
  oci_sets=$(oci_names backend-set) || return 126
  for one in "$proxy_backend" "$http_backend" "$https_backend"; do
    case " $oci_sets " in *" $one "*) ;; *) return 1 ;; esac
  done
}

# _osmh_oci_undrain_and_fail: puts the station back into rotation, and fails so that the run ends.
# shellcheck disable=SC2086
_osmh_oci_undrain_and_fail() {
  for pair in "$proxy_backend $proxy_port" "$http_backend $http_port" "$https_backend $https_port"; do
    set -- $pair
    oci_set "$1" "$target_ip:$2" false false
  done
  echo "no other station answers $target any more: it is back in rotation" >&2
  exit 1
}
