# What the playbooks need around their boot guard. Each has these functions:
#   _guard_name          prints the guard's name
#   _guard_is_possible   tells whether this node can have one
#   _guard_stop_command  prints the site's command that stops the service, if it has one

# _guard_asks_peers: whether this node has the guard of `guard = "peers"`. The others take no orders.
_guard_asks_peers() { grep -qs '^set_values() {$' "/etc/hawiz/guard/$(_guard_name)"; }

# _guard_try: warns if a login between this node and the target fails. A guard for other nodes is about to be replaced.
_guard_try() {
  if _guard_asks_peers && _guard_fits "$@" 2>/dev/null; then sh "/etc/hawiz/guard/$(_guard_name)" try "$target"; fi
}

# _guard_fits [UNITS]: whether the guard was set up with the nodes and the addresses of the site file.
_guard_fits() {
  [ -d /run/systemd/system ] || return 0
  if _guard_asks_peers; then
    guard_x=$(sh "/etc/hawiz/guard/$(_guard_name)" fits "$vip" "$all" "${all_address:-}" "$@" 2>&1) && return 0
  elif [ -e "/etc/hawiz/guard/$(_guard_name)" ]; then
    guard_x="its boot guard does not bring the service back after a boot"
  else
    guard_x="it has no boot guard"
  fi
  echo "$guard_x: hawiz setup all" >&2
  return 1
}

# _guard_passes UNIT: prints the files that let this unit start once. Another server of the host has another guard.
_guard_passes() { systemctl show -p ExecStartPre "$1" | sed -n 's|.* /etc/hawiz/guard/\([^ ]*\) .*|/run/hawiz-\1|p'; }

# _guard_start_again CODE UNIT PASS...: after a start has failed so. systemd may have joined it to an earlier one, whose guard had decided
# already. That leaves the pass unused.
_guard_start_again() {
  [ -e "${3-}" ] || return "$1"
  systemctl start "$2"
}

# _guard_start UNIT: starts it without a question to the other nodes.
_guard_start() {
  guard_code=0 guard_passes=$(_guard_passes "$1")
  systemctl reset-failed "$1" 2>/dev/null || :
  for guard_file in $guard_passes; do touch "$guard_file"; done
  # shellcheck disable=SC2086
  systemctl start "$1" || _guard_start_again $? "$1" $guard_passes || guard_code=$?
  for guard_file in $guard_passes; do rm -f "$guard_file"; done
  return "$guard_code"
}

# _guard_can_watch: whether the guard of this node can ask the others at intervals.
_guard_can_watch() { grep -qs '^watch() {$' "/etc/hawiz/guard/$(_guard_name)"; }

# _guard_watch_settings: prints the file that makes it do so.
_guard_watch_settings() {
  [ "$guard_every" -le 0 ] || printf "every=%s\nstop_command='%s'\n" "$guard_every" "$(_guard_stop_command | sed "s/'/'\\\\''/g")"
}

# _guard_is_watching: whether it does so as the site file says.
_guard_is_watching() {
  [ "$(cat "/etc/hawiz/watch/$(_guard_name)" 2>/dev/null)" = "$(_guard_watch_settings)" ] || return 1
  [ "$guard_every" -le 0 ] || _host_unit_runs "hawiz-watch-$(_guard_name).service" || return 1
}

# _guard_needs_no_watch_change: the same, and true for a node without systemd. Prints the present settings.
_guard_needs_no_watch_change() {
  cat "/etc/hawiz/watch/$(_guard_name)" 2>/dev/null || :
  ! _guard_is_possible || _guard_is_watching
}

# _guard_watch SETTINGS: installs them. Without any, the guard stops asking.
_guard_watch() {
  guard_file=/etc/hawiz/watch/$(_guard_name)
  if [ -n "$1" ]; then
    (umask 022 && mkdir -p "${guard_file%/*}" && printf '%s\n' "$1" | _disk_write "$guard_file") || return
  else
    rm -f "$guard_file"
    rmdir "${guard_file%/*}" 2>/dev/null || :
  fi
  _disk_flush "${guard_file%/*}"
  sh "/etc/hawiz/guard/$(_guard_name)" restart-watch
}

# _guard_files: prints the files of the boot guard, of any kind.
_guard_files() {
  guard_x=$(_guard_name)
  for guard_file in /etc/systemd/system/*.d/"50-hawiz-guard-$guard_x.conf" "/etc/systemd/system/hawiz-guard-$guard_x.service" \
    /etc/systemd/system/*.d/"zzzz-hawiz-guard-$guard_x.conf" "/etc/tmpfiles.d/hawiz-guard-$guard_x.conf" "/etc/hawiz/watch/$guard_x" \
    "/etc/hawiz/guard/$guard_x" "/etc/hawiz/filtered-$guard_x" "/run/hawiz-$guard_x.owner" "/run/hawiz-$guard_x.waits" "/run/hawiz-$guard_x.stopped" \
    "/run/hawiz-$guard_x.stopping" "/run/hawiz-$guard_x.stray" /usr/local/lib/systemd/system/*.d/"zzzz-hawiz-guard-$guard_x.conf"; do
    [ ! -e "$guard_file" ] || echo "$guard_file"
  done
}

# _guard_remove: removes them, and the keys of the other nodes.
_guard_remove() {
  if _guard_asks_peers; then
    sh "/etc/hawiz/guard/$(_guard_name)" remove-keys
    # Nothing requires this kind of unit, and its stop ends no other process.
    systemctl stop "hawiz-guard-$(_guard_name).service"
    # A question of the watcher may have outlived its own clean-up.
    rm -rf "/run/hawiz-$(_guard_name).channels"
  fi
  _guard_files | while read -r guard_file; do
    rm "$guard_file"
    case $guard_file in */system/*.conf) rmdir "${guard_file%/*}" 2>/dev/null || : ;; esac
  done
  # All systems of the node share the note of the copied files.
  ! rmdir /etc/hawiz/guard 2>/dev/null || rm -f /etc/hawiz/synced
  rmdir /usr/local/lib/systemd/system /usr/local/lib/systemd /etc/hawiz/watch /etc/hawiz 2>/dev/null || :
  _disk_flush /etc/systemd/system/*.d /etc/hawiz /usr/local/lib/systemd
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
}

# _guard_note_address [REMARK]: tells how the node keeps the virtual IP without hawiz, if it has it.
_guard_note_address() {
  [ -n "$vip" ] || return 0
  _host_address "$vip" | awk -v node="$node" -v users="${1-}" '{ print "warning: " node " has " $4 " only until its next boot." \
    " Add it to the network configuration of " $2 " on " node " only" (users == "" ? "" : ". " users) }' >&2
}

# _guard_note_settings FILE...: names the files with the settings of the replication, which outlives hawiz.
_guard_note_settings() {
  guard_kept=$(for guard_file; do [ ! -e "$guard_file" ] || printf ' %s' "$guard_file"; done)
  [ -z "$guard_kept" ] || echo "warning: keep these files as long as the nodes replicate:$guard_kept" >&2
}

# _guard_note_kept PATTERN...: names the patterns for which data was kept aside. Without hawiz, nothing reminds of it.
_guard_note_kept() {
  guard_kept=
  for guard_pattern; do
    [ -z "$(find "${guard_pattern%/*}/" -mindepth 1 -maxdepth 1 -name "${guard_pattern##*/}" 2>/dev/null)" ] || guard_kept="$guard_kept $guard_pattern"
  done
  [ -z "$guard_kept" ] || echo "warning: $node keeps former data in$guard_kept. Delete it when you no longer need it" >&2
}
