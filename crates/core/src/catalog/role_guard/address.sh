# shellcheck shell=sh
# Gives the active node its address back when a network manager has removed it: at a reload, or with the link. An address
# in the manager's own configuration would come back without a question, also after a failover.

keeper=hawiz-address-$name.service

# `networking` is Debian's ifupdown, and `network` are the scripts of RHEL 7 and 8.
needs_keeper() {
  [ -n "$address" ] || return 1
  systemctl is-active systemd-networkd NetworkManager networking network wicked 2>/dev/null | grep -qxE 'active|activating'
}

start_helper() { # UNIT ORDER DESCRIPTION
  systemctl -q is-active "$1" || systemd-run --quiet --no-block --collect "--unit=$1" "--description=$3" \
    -p Restart=always -p RestartSec=5 /usr/bin/env /bin/sh "/etc/hawiz/guard/$name" "$2" || :
}

stop_helper() { ! systemctl -q is-active "$1" 2>/dev/null || systemctl stop "$1"; }

# `hawiz check` looks for the description.
start_keeper() { ! needs_keeper || start_helper "$keeper" keep-address "hawiz keeps $address on the active node"; }

# shellcheck disable=SC2086
has_active_unit() { systemctl -q is-active $units; }

stop_units() { for unit in $(printf '%s\n' "$units" | tac); do systemctl stop "$unit"; done; }

serves() {
  if [ "$kind" = service ]; then script_active; else has_active_unit && ! script_standby; fi >/dev/null 2>&1
}

keep_address() {
  # The server runs, so it has lost nothing, and its files say nothing about its memory.
  is_in_memory=$is_volatile is_volatile=false
  { echo start; ip -o monitor address; } | while read -r _; do
    was_on=${link-} link=$(address_list "$address" | awk '{ print $2; exit }')
    # A run removes the address under its lock.
    if [ -n "$link" ] || [ -z "$was_on" ] || lock_holder >/dev/null; then continue; fi
    restore_address "$was_on" </dev/null
    link=$(address_list "$address" | awk '{ print $2; exit }')
  done
}

# While the link stays up, no failover can have missed this node. After its loss, all other nodes must agree, as at a boot.
restore_address() { # INTERFACE
  has_just_run=1 verdict='' told=''
  while serves && [ ! -e "$run.yields" ] && [ -z "$(address_list "$address")" ]; do
    if why=$(link_dead "$1" "$address"); then
      has_just_run=''
    elif decide; then
      # `ifdown` removes the addresses first. One that is added to its link would come back with `ifup`, without a question.
      why=${obstacle:-$(link_dead "$1" "$address" || :)}
      [ -n "$why" ] || take_address
      release_lock
      [ "$active" = "$node" ] || return 0
      [ -n "$why" ] || { tell "$address is back: no other node has taken over"; return 0; }
    elif [ "$verdict" = no ]; then
      tell "$address stays away: $why"
      return 0
    fi
    tell "$address stays away for now: $why"
    sleep 1
  done
}
