# shellcheck shell=sh
# A node may return without a boot: from a suspend, a pause or a partition. A guest's clocks need not show a pause, so the
# node that was made active asks the others at intervals.
#
# Invariant: it gives up only to a node that serves, and whose record is a later one that names it.
# Invariant: two nodes never both give up. Each says that it may do so before it asks for the last time.

watcher=hawiz-watch-$name.service
# It sets `every`, and values for the script `stop`.
watch_settings=/etc/hawiz/watch/$name
# Programs such as fail2ban ban a host whose logins fail often.
AFTER_REFUSAL=180
# So often, in seconds, the watcher makes the requests of a boot, each with a new login.
REACH_EVERY=180

start_watcher() { [ ! -e "$watch_settings" ] || start_helper "$watcher" watch "hawiz stops $name if another node has taken over"; }

watch() {
  # shellcheck source=/dev/null
  . "$watch_settings"
  # One login serves all questions.
  channels=$run.channels
  (umask 077 && mkdir -p "$channels")
  trap 'rm -rf "$channels"; rm -f "$run.yields"' EXIT
  trap 'exit 0' HUP INT TERM
  rm -f "$run.yields"
  while :; do
    # `rejoin` runs a former primary with closed ports.
    if is_recorded_active && [ ! -e "$run.closed" ]; then
      for peer in $peers; do watch_peer "${peer%%=*}" "${peer#*=}" & done
      wait
      note_reach
    elif [ -n "${has_parts-}" ]; then
      stop_stray_service
    else
      watch_standby
    fi
    [ ! -e "$run.starting" ] || verify_standby
    sleep "$every"
  done
}

# A server that hangs must delay neither the watcher nor its own stop.
watch_standby() { [ -z "${watches_standby-}" ] || timeout 5 sh "$0" watch-standby >/dev/null 2>&1 || :; }

# The file `reached` tells `status` that the requests of a boot have had their answers, and that no question has failed since.
note_reach() {
  waited=$((${waited:-0} + every))
  [ "$waited" -ge "$REACH_EVERY" ] || [ "${noted_epoch-}" != "$epoch" ] || return 0
  # `reach` asks nobody while this node is locked, and leaves out a lost node.
  if lock_holder >/dev/null || grep -qs '^debt ' "$(record_file)"; then rm -f "$channels/reached"; return; fi
  waited=0 noted_epoch=$epoch
  for refusal in "$channels"/refusal.*; do [ ! -e "$refusal" ] || return 0; done
  # A silent node must not delay the next question.
  (if (unset channels; reach) 2>/dev/null; then read_record >"$channels/reached"; else rm -f "$channels/reached"; fi &)
}

# A run may have changed the nodes since.
has_reached_lately() {
  [ -n "$(find "$run.channels/reached" -newer "$0" -newermt "-$((REACH_EVERY + 60)) seconds" 2>/dev/null)" ] &&
    [ "$(cat "$run.channels/reached")" = "$(read_record)" ]
}

# Sets `epoch`. A node that only `setup` has adopted has no record. Nor has a new one, whose package has started a server.
is_recorded_active() {
  read -r epoch active _ <<END
$(read_record)
END
  [ "$active" = "$node" ] || { [ "$active" = '?' ] && { has_address || { [ "$kind" = service ] && serves; }; }; }
}

has_address() { [ -n "$address" ] && [ -n "$(address_list "$address")" ]; }

watch_peer() { # NODE ADDRESS
  refusal=$channels/refusal.$1
  [ ! -e "$refusal" ] || [ -z "$(find "$refusal" -newermt "-$AFTER_REFUSAL seconds")" ] || return 0
  if ! said=$(ask_guard "$1" "$2" record 2>&1); then
    rm -f "$channels/reached"
    case $said in *'Permission denied'*)
      [ -e "$refusal" ] || echo "$1 refuses the login, and is asked only every $AFTER_REFUSAL s. See: hawiz status" >&2
      touch "$refusal" ;;
    esac
    return 0
  fi
  claims_the_service "$1" "$said" || return 0
  if [ "$their_epoch" -lt "$epoch" ]; then
    # That node may have answered for the address.
    ! has_address || announce_address "$(address_list "$address" | awk '{ print $2; exit }')"
  elif { has_address || serves; } && (set -C && : >"$run.yields") 2>/dev/null; then
    # The questions take a while, in which a run may have begun to make this node a standby.
    if has_taken_over "$1" "$2" && [ ! -e "$run.closed" ] && { has_address || serves; }; then give_up "$1"; fi
    rm -f "$run.yields"
  fi
}

# claims_the_service NODE ANSWER: whether its own record names it. Sets `their_epoch`.
claims_the_service() {
  case $2 in *'record '*) ;; *) return 1 ;; esac
  read -r their_epoch their_active _ <<END
${2##*record }
END
  [ "$their_active" = "$1" ]
}

# The record of this node is read last, because a run may have made it active again meanwhile.
has_taken_over() { # NODE ADDRESS
  said=$(ask_guard "$1" "$2" 2>/dev/null) && claims_the_service "$1" "$said" || return 1
  ! printf '%s\n' "$said" | grep -qx yields || return 1
  if [ "$kind" = server ]; then
    printf '%s\n' "$said" | grep -qx 'role primary' || [ "$(question=role script_ask "$2" "$saved" 2>/dev/null)" = primary ]
  else
    printf '%s\n' "$said" | grep -qx serves
  fi && is_recorded_active && [ "$their_epoch" -gt "$epoch" ]
}

# On a standby. The operator may have started the service because the active node has failed, so that node must be seen to serve.
stop_stray_service() {
  if lock_holder >/dev/null || ! script_active >/dev/null 2>&1; then return 0; fi
  for peer in $peers; do
    said=$(ask_guard "${peer%%=*}" "${peer#*=}" complete 2>/dev/null) || continue
    claims_the_service "${peer%%=*}" "$said" || continue
    case $(printf '%s\n' "$said" | grep -E '^(complete$|yields$|locked )') in complete) ;; *) continue ;; esac
    # A run may have begun meanwhile.
    if lock_holder >/dev/null || is_recorded_active || [ "$their_epoch" -lt "$epoch" ]; then return 0; fi
    echo "$name stops on $node: somebody has started it here, and ${peer%%=*} is the active node. See: hawiz status" >&2
    script_stop && date -u '+%F %T UTC' >"$run.stray"
    return 0
  done
}

drop_address() { ! has_address || address_list "$address" | while read -r _ link _ place _; do ip addr del "$place" dev "$link"; done; }

give_up() { # TO
  echo "$name stops on $node: $1 has taken over, and serves. See: hawiz status" >&2
  drop_address
  rm -f "$run.owner"
  if [ "$kind" = server ]; then
    # Somebody may have started it without its unit.
    ! script_standby || return 0
    script_stop
  fi
  stop_units
  [ "$kind" = server ] || script_stop
  # Its next start is no restart of the active node.
  forget_stop
}
