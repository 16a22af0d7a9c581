# The server on this node: its role, its units and its ports.

# _rp_is_stopped: whether systemd runs no process of the units. A start that the boot guard still holds back does not count.
_rp_is_stopped() {
  _guard_is_possible || return 1
  for rp_unit in $rp_unit $more_units; do
    rp_state=$(systemctl show -p LoadState -p SubState -- "$rp_unit") || return 1
    case $rp_state in
      *=not-found*) return 1 ;;
      *SubState=dead* | *SubState=failed*) ;;
      *=start-pre* | *=auto-restart* | *=stop-post*) [ -n "$(_guard_passes "$rp_unit")" ] || return 1 ;;
      *) return 1 ;;
    esac
  done
}

# _rp_stop: stops the units.
# shellcheck disable=SC2086
_rp_stop() { systemctl stop -- $more_units "$(_rp_unit)"; }

# _rp_knows_all_units: fails if another unit listens at one of the ports. The boot guard would not hold it back.
_rp_knows_all_units() {
  _guard_is_possible || return 0
  # shellcheck disable=SC2086
  rp_known=$(systemctl show --value -p Id -- "$rp_unit" $more_units) || return 126
  for rp_port in $(_rp_ports); do
    rp_pid=$(_host_listeners tnp "$rp_port" 'not src 127.0.0.52/30' | sed -n '/docker-proxy/d; s/.*pid=\([0-9]*\).*/\1/p' | head -n 1)
    rp_other=$(sed -n 's|.*/\([^/]*[.]service\)$|\1|p' "/proc/${rp_pid:-0}/cgroup" 2>/dev/null | head -n 1)
    if [ -z "$rp_other" ] || printf '%s\n' "$rp_known" | grep -qxF "$rp_other"; then continue; fi
    echo "$rp_other listens at port $rp_port on $node, and is not in the site file. Name it in \`unit\` or \`more_units\`" >&2
    return 1
  done
}

# _rp_has_no_listener: whether it is certain that nothing listens at the ports. The stub of systemd-resolved does not count.
_rp_has_no_listener() {
  for rp_port in $port $more_ports; do
    rp_sockets=$(_host_listeners tn "$rp_port" 'not src 127.0.0.52/30' 2>/dev/null) && [ -z "$rp_sockets" ] || return 1
  done
}

# _rp_is_surely_down: whether that is known without a question to the server.
_rp_is_surely_down() { _rp_has_no_listener && _rp_is_stopped; }

# _rp_is ROLE...: whether the node has one of them. Prints its role.
_rp_is() {
  # With `set -e`, a failure of the advice would end the check with 1, which means "another role".
  rp_role=$(_rp_role) || { _rp_how_to_leave >&2 || exit 126; exit 126; }
  echo "$rp_role"
  case " $* " in *" $rp_role "*) ;; *) return 1 ;; esac
}

# _rp_is_standby: the same for `status`, which shows the output.
_rp_is_standby() {
  _rp_is standby >/dev/null || { echo "its server process is $rp_role"; return 1; }
  rp_address=$(_rp_noted follows)
  [ "${rp_address:-unknown}" != unknown ] || return 0
  printf '%s\n' "$all_address" | awk -v "at=$rp_address" '$2 == at { name = $1 } END { print "hawiz configured it to follow " (name == "" ? at : name) }'
}

# _rp_how_to_leave: prints how to end a server whose storage has failed. While it runs, it may still acknowledge writes.
_rp_how_to_leave() {
  if _rp_has_storage 2>/dev/null; then return 0; fi
  printf %s "The storage of $node has failed, so its server must end first. If it does not, fence $node or power it off"
  if _guard_is_possible; then printf %s ". On $node: systemctl kill -s KILL $rp_unit; systemctl stop $rp_unit"; fi
  echo
}

# _rp_await SECONDS COMMAND...: repeats it until it succeeds. Only the last attempt prints errors.
_rp_await() {
  (
    rp_end=$(($(date +%s) + $1))
    shift
    while [ "$(date +%s)" -lt "$rp_end" ]; do
      if ("$@") >/dev/null 2>&1; then exit 0; fi
      if _node_unit_has_failed "$(_rp_unit)"; then break; fi
      sleep 0.2
    done
    "$@" >/dev/null
  )
}

# _rp_start: starts the units as a boot would, and waits until the server has a role. Without a unit, the next command must start it.
_rp_start() {
  _guard_is_possible || return 0
  _guard_start "$(_rp_unit)" || { _node_last_log "$(_rp_unit)" "$(_rp_noted log)"; return 1; }
  for rp_other in $more_units; do ! systemctl -q is-enabled "$rp_other" || _guard_start "$rp_other" || return; done
  _rp_await 300 _rp_has_started || return
  _rp_is primary standby idle >/dev/null || { echo "the server has ended after its start: systemctl status $(_rp_unit)" >&2; return 1; }
}

# _rp_has_started: whether a start is over, with either result.
_rp_has_started() { _rp_is_stopped || _rp_is primary standby idle; }

# _rp_ports: prints all ports of the server.
_rp_ports() { printf '%s\n' "$port" "$more_ports" | grep .; }

# _rp_close_ports sport|dport...: drops what this host sends to others from or to these ports. A routing rule needs no firewall, and
# spares local clients. A boot removes it. systemd-networkd would too, unless its protocol is `kernel`.
_rp_close_ports() {
  for rp_port in $(_rp_ports); do
    for rp_side; do
      for rp_family in -4 $([ ! -e /proc/net/if_inet6 ] || echo -6); do
        ip "$rp_family" rule del pref 7 iif lo "$rp_side" "$rp_port" blackhole 2>/dev/null || :
        ip "$rp_family" rule add pref 7 iif lo "$rp_side" "$rp_port" blackhole protocol kernel || return
      done
      # A connection that stays would still receive.
      ss -HKtn state established "$rp_side = :$rp_port" >/dev/null 2>&1 || :
    done
  done
  touch "/run/hawiz-$(_guard_name).closed"
}

# _rp_has_closed_ports: whether such a rule is there.
_rp_has_closed_ports() { rp_rules=$(ip rule show pref 7 2>/dev/null) || return 1; case $rp_rules in *"port $port blackhole"*) ;; *) return 1 ;; esac; }

# _rp_open_ports: removes these rules.
_rp_open_ports() {
  _rp_has_closed_ports || return 0
  rm -f "/run/hawiz-$(_guard_name).closed"
  for rp_port in $(_rp_ports); do
    for rp_rule in -4:sport -4:dport -6:sport -6:dport; do
      ip "${rp_rule%:*}" rule del pref 7 iif lo "${rp_rule#*:}" "$rp_port" blackhole 2>/dev/null || :
    done
  done
}

# _rp_is_set_up: whether the boot guard would hold each unit.
_rp_is_set_up() {
  _guard_is_possible || _node_skip "$node can have no boot guard"
  for rp_other in $more_units; do _guard_is_loaded "$rp_other" || return; done
  _rp_knows_all_units && _guard_holds "$(_rp_unit)" && _rp_unless_storage_has_failed _rp_has_saved_role
}

# _rp_unless_storage_has_failed COMMAND: runs a check that reads the data. On a failed volume it would name a wrong cause, or a wrong remedy.
_rp_unless_storage_has_failed() {
  if rp_said=$("$1" 2>&1); then printf '%s\n' "$rp_said"; return; else set -- $? "$rp_said"; fi
  _rp_has_storage 2>/dev/null || _node_skip "the storage of $node has failed"
  printf '%s\n' "$2" >&2
  return "$1"
}

# _rp_warn_of_missing_guard
_rp_warn_of_missing_guard() {
  [ "$guard" = none ] || _guard_is_possible ||
    echo "warning: $node has no boot guard, so a former primary may start as a second one. The guard needs systemd and \`unit\`" >&2
}

# _rp_guard_role: prints what the guard tells the other nodes. Nothing means that the server is down.
_rp_guard_role() { rp_role=$(_rp_role) && case $rp_role in primary) echo primary ;; standby | idle) echo standby ;; esac; }

# _guard_is_possible: whether this node can have a boot guard.
_guard_is_possible() { [ -d /run/systemd/system ] && rp_unit=$(_rp_unit) && [ -n "$rp_unit" ]; }

# _guard_stop_command: prints what stops a service that has no unit.
_guard_stop_command() { :; }

# _node_needed_programs: see node/packages.sh.
_node_needed_programs() { echo ip ss bash; }

# _node_ports: see node/firewall.sh. The further ports may be for clients only.
_node_ports() { echo "$port:replication"; _rp_ports | sed '1d; s/$/:clients/'; _node_ssh_port; }
