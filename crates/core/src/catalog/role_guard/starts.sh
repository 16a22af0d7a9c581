# shellcheck shell=sh
# Gives this node its service and its address back.

# A run that counts this node as off takes up to this many seconds to notice that it is on the network.
NOTICE=5
has_just_run=

tell() { [ "$*" = "${told-}" ] || printf '%s\n' "$*" >&2; told=$*; }

# Whether the address is this node's to take. Only the record says that it ever had it.
wants_address() { [ -n "$address" ] && [ "$active" = "$node" ] && [ -z "$(address_list "$address")" ]; }

# Sets `place` to its interface and prefix length, or `obstacle`. A network that cannot be asked is none.
look_for_address() {
  obstacle=
  wants_address || return 0
  place=$(address_interface "$address" "$dev" "$prefix" 2>/dev/null) || { obstacle="no interface is in the network of $address"; return; }
  case $address in *:*) return 0 ;; esac
  (arping_free "$address" "${place% *}" 2) >/dev/null 2>&1 || [ $? != 1 ] || obstacle="another machine has $address"
}

take_address() (
  wants_address || exit 0
  set -e
  case $address in
    *:*)
      kernel_announces "${place% *}"
      ip -6 addr add "$address/${place#* }" dev "${place% *}"
      address_settled "$address/${place#* }" "${place% *}" ;;
    *)
      case ${place#* } in 31 | 32) ;; *) set -- brd + ;; esac
      ip addr add "$address/${place#* }" "$@" dev "${place% *}"
      announce_address "${place% *}" ;;
  esac
)

# Not in the background: systemd ends what a start command leaves behind.
announce_address() { # INTERFACE
  case $address in *:*) return 0 ;; esac
  ! command -v arping >/dev/null || _arping_announces 1 "$address" "$1" >/dev/null 2>&1
}

# Whether each system of the application that this one reaches only on its own node serves here. Sets `why`.
has_needs() {
  for needed in ${needs-}; do
    guard=$(grep -lsxE "part='?$needed'?" "${0%/*}"/* | head -n 1)
    [ -z "$guard" ] || sh "$guard" serves >/dev/null 2>&1 || { why="${needed#*-} does not serve on $node. See: hawiz status"; return 1; }
  done
}

# One attempt. If the verdict is yes, this node has the lock.
decide() {
  # Each question to a silent node takes seconds, so the first attempt of a restart asks only once.
  if [ -z "$has_just_run" ] || [ -n "${verdict-}" ] || lock_holder >/dev/null; then
    judge
    [ "$verdict" = yes ] || return 1
  fi
  if [ "$kind" = service ] && ! has_needs; then verdict='wait'; return 1; fi
  if [ -z "$has_just_run" ]; then
    sleep "$NOTICE" &
    look_for_address
    wait
    if [ "$kind" = service ] && [ -n "$obstacle" ]; then verdict=wait why=$obstacle; return 1; fi
  fi
  take_lock || { verdict=wait why="$state cannot be written"; return 1; }
  judge
  [ "$verdict" = yes ] || { release_lock; return 1; }
  [ -z "$has_just_run" ] || look_for_address
}

# ---------------------------------------------------------------- a service of the active node

boot() {
  trap release_lock EXIT
  trap 'exit 0' HUP INT TERM
  # After a power cut it may still be there.
  release_lock
  case $(read_record) in
    *" $node "*) ;;
    *' ? '*) tell "$name stays down: hawiz has made no node active. To start it here: hawiz activate --on $node"; return ;;
    *) tell "$name stays down: $node is not its active node"; return ;;
  esac
  until [ -e "$run.owner" ] || script_active >/dev/null 2>&1; do
    if decide; then resume; return; fi
    tell "$name stays down$([ "$verdict" = no ] || echo ' for now'): $why"
    [ "$verdict" = wait ] || return 0
    sleep 1
  done
}

resume() {
  # A run may have started it since the last look.
  if [ -e "$run.owner" ] || script_active >/dev/null 2>&1; then return; fi
  tell "$name starts: no other node has taken over"
  failed="$name does not start. See: hawiz status"
  take_address || die "$failed"
  script_start
  # shellcheck disable=SC2181 # In a condition the script would ignore its `set -e`.
  [ $? = 0 ] || die "$failed"
  [ -z "$units${has_parts-}" ] || (own_record "$run.owner" "$node") || die "$failed"
  for unit in $units; do
    systemctl start "$unit" || die "$failed"
    # From here on each proof sees this node.
    release_lock
  done
}

# ---------------------------------------------------------------- a server that runs on all nodes

# A run that was killed may have left it.
use_pass() { [ -e "$run" ] && is_fresh=$(find "$run" -mmin -5) && rm "$run" 2>/dev/null && [ -n "$is_fresh" ]; }

before_start() {
  release_lock
  true >"$run.unstarted"
  rm -f "$run.waits" "$run.position"
  if use_pass || script_standby; then
    [ -z "${tells_role-}" ] || : >"$run.starting"
    forget_stop
    return 0
  fi
  # A run that has stopped the server has written the record since.
  has_just_run=$(find "$run.stopped" -mmin -15 2>/dev/null)
  if file=$(record_file); then has_just_run=${has_just_run:+$(find "$run.stopped" -newer "$file")}; fi
  end=$(($(date +%s) + 30))
  until decide; do
    [ "$verdict" = wait ] || die "$name stays down: $why"
    if [ "$(date +%s)" -ge "$end" ]; then
      : >"$run.waits"
      systemctl --no-block start "hawiz-guard-$name.service"
      die "$name stays down for now: $why"
    fi
    sleep 1
    if use_pass; then forget_stop; return 0; fi
  done
  forget_stop
  if needs_closed_start; then
    close_until_compared
  else
    echo "$name may start: no other node has taken over"
  fi
  if [ -n "$obstacle" ] || ! take_address; then echo "${obstacle:-$address cannot be added}. See: hawiz status" >&2; fi
}

# systemd limits the time of a start, so what the playbook does afterwards gets a unit of its own.
prepare_start() {
  [ "$(script_start prepare "${is_fresh:+run}")" != finish ] || systemd-run --quiet --no-block --collect \
    "--description=hawiz finishes the start of $name" /usr/bin/env /bin/sh "/etc/hawiz/guard/$name" finish-start || :
}

stopping() {
  if script_standby; then watch_standby; elif [ "$is_volatile" = true ]; then : >"$run.stopping"; else : >"$run.stopped"; fi
}

# After the start, and after the end of the server.
note_normal_stop() {
  # systemd leaves `stopping` out if a stop command of the package has failed. The server's own exit code still shows a normal stop.
  if ! rm "$run.unstarted" 2>/dev/null && [ "${EXIT_CODE-} ${EXIT_STATUS-}" = 'exited 0' ]; then stopping; SERVICE_RESULT=success; fi
  if rm "$run.stopping" 2>/dev/null && [ "${SERVICE_RESULT-}" = success ]; then : >"$saved"; _disk_flush "$saved"; fi
}

# A power cut must not bring the note back.
forget_stop() {
  rm -f "$run.stopped"
  if rm "$saved" 2>/dev/null; then _disk_flush "$saved"; fi
}

# Starts the server that `before_start` has kept down, as soon as all nodes answer.
wait_for_peers() {
  while sleep 1 && [ -e "$run.waits" ]; do
    judge
    [ "$verdict" != no ] || die "$name stays down: $why"
    # shellcheck disable=SC2086
    [ "$verdict" = wait ] || { systemctl reset-failed $units; systemctl start $units; }
  done
}
