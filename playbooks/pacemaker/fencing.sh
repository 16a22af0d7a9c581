# Checks the fence devices of the cluster, and the fencing of a lost node.

# _pm_fencing: prints `true` or `false`. Pacemaker 3.0.2 has a second name for the option.
_pm_fencing() {
  option_xml=$(cluster_xml) || return
  printf '%s\n' "$option_xml" | tags cluster_options "stonith-enabled fencing-enabled" | awk '{ print $1 == "-" ? $2 : $1 }'
}

# _pm_fencing_option: prints the name under which the cluster has that option.
_pm_fencing_option() { if in_cib "//crm_config//nvpair[@name='fencing-enabled']" 2>/dev/null; then echo fencing-enabled; else echo stonith-enabled; fi; }

# _pm_fencing_is_on: says what follows if it is not.
_pm_fencing_is_on() {
  is_on=$(_pm_fencing) || return
  case $is_on in true) echo "stonith-enabled: true"; return 0 ;; false) ;; *) return 126 ;; esac
  echo "fencing is off ($(_pm_fencing_option)=false). If the nodes lose contact, two of them can run $group"
  return 1
}

# _pm_check_fencing: fails if fencing is off, and the site has named a device. Without one it warns.
_pm_check_fencing() {
  fencing_code=0
  fencing_said=$(_pm_fencing_is_on) || fencing_code=$?
  [ "$fencing_code" = 1 ] || { echo "$fencing_said"; return "$fencing_code"; }
  [ -z "$fence_name" ] || { echo "fencing is off. Turn it on: crm_attribute --name $(_pm_fencing_option) --update true"; return 1; }
  echo "warning: $fencing_said" >&2
  _node_skip "the cluster does not fence"
}

# _pm_tell_unfenced: for `status`. Only the node that runs the group says it. The owner may have chosen that, so it is no fault.
_pm_tell_unfenced() {
  _pm_holds >/dev/null 2>&1 || _node_skip "the active node checks it"
  fencing_said=$(_pm_fencing_is_on) || case $? in 1) echo "WARNING: $fencing_said" ;; *) return 126 ;; esac
}

# _pm_devices: prints `ID STATE NODES` for the device `fence_name`, or for each one that is not disabled.
_pm_devices() {
  devices_rows=$(_pm_resources) || return
  printf '%s\n' "$devices_rows" | awk -v "wanted=$fence_name" '
    $4 ~ /^stonith:/ && (wanted == "" ? $5 != "disabled" : $1 == wanted) { print $1, $5, $6 }'
}

# _pm_device_runs: whether a fence device runs. One that is only for the last online node has no place to run.
_pm_device_runs() {
  devices=$(_pm_devices) || return
  running=$(printf '%s\n' "$devices" | awk '$2 == "started" { printf "%s%s on %s", sep, $1, $3; sep = ", " }')
  [ -z "$running" ] || { echo "$running"; return 0; }
  if [ -z "$fence_name" ]; then
    is_on=$(_pm_fencing) || return
    [ "$is_on" != false ] || _node_skip "the cluster does not fence"
    has_watchdog=$(crm_attribute --name have-watchdog --query --quiet --default false) || return 126
    [ -n "$devices" ] || [ "$has_watchdog" != true ] || _node_skip "the nodes fence themselves with a watchdog"
  fi
  echo "${fence_name:-each fence device} runs nowhere"
  return 1
}

# _pm_failed_devices: prints the fence devices that have a recorded failure.
_pm_failed_devices() {
  devices=$(_pm_devices) || return 126
  for device_id in $(printf '%s\n' "$devices" | awk 'NF && !seen[$1]++ { print $1 }'); do
    device_failures=$(failures_of "$device_id") || return
    [ -z "$device_failures" ] || echo "$device_id"
  done
}

# _pm_clear_devices: clears their failures, so that Pacemaker starts them again.
_pm_clear_devices() {
  failed_devices=$(_pm_failed_devices) || return
  for failed_device in $failed_devices; do crm_resource --cleanup --resource "$failed_device" || return; done
}

# _pm_is_clean NODE: whether the cluster does not wait for its fencing.
_pm_is_clean() {
  clean_state=$(state_of "$1") || return
  echo "$1: $clean_state"
  [ "$clean_state" != unclean ]
}

# _pm_is_harmless NODE: whether it is a member, or was fenced. A cluster without fencing calls a node offline that may still run.
_pm_is_harmless() {
  harmless_state=$(state_of "$1") && is_on=$(_pm_fencing) || return
  echo "$1: $harmless_state"
  case $harmless_state-$is_on in unclean-* | offline-false) return 1 ;; esac
}

# _pm_is_silent: whether the source answers neither ping nor at the port of SSH. It was perhaps only cut off.
_pm_is_silent() {
  silent_address=${from_address:-$from} ping_code=0
  # shellcheck disable=SC2016
  if timeout 2 bash -c ': <"/dev/tcp/$0/22"' "$silent_address" 2>/dev/null; then echo "$from answers at port 22, so it is not off"; return 1; fi
  command -v ping >/dev/null || _node_skip "$node has no ping"
  ping -c 2 -W 2 "$silent_address" >/dev/null || ping_code=$?
  case $ping_code in 0) echo "$from answers, so it is not off"; return 1 ;; 1) ;; *) _node_skip "ping has no way to $from" ;; esac
}

# _pm_fencing_has_ended: whether the cluster has fenced the source, or has failed to.
_pm_fencing_has_ended() {
  for look in 1 2 3; do
    is=$(state_of "$from")
    if [ "$is" != unclean ]; then echo "$from: $is"; exit 0; fi
    xml=$(cluster_xml)
    fencing=$(printf '%s\n' "$xml" | tags fence_event "target status" | awk -v n="$from" '$1 == n { print $2; exit }')
    if [ "$fencing" != failed ]; then echo "$from: $is; fencing: ${fencing:-not begun}"; exit 1; fi
    if [ "$look" != 3 ]; then sleep 3; fi
  done
  echo "$from: $is; its fencing failed"
}
