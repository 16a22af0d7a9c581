# What the playbooks need around their boot guard. Each has a function `_guard_name`, which prints the guard's name.

# _guard_login: prints how the other nodes log in to this one: USER,PORT,TYPE,KEY, with the key of its SSH server.
_guard_login() {
  guard_sshd=$(PATH=$PATH:/usr/sbin sshd -T 2>/dev/null) || guard_sshd=
  guard_user=root
  if printf '%s\n' "$guard_sshd" | grep -qE '^(permitrootlogin no$|allowusers |allowgroups |denyusers root$)'; then
    # sshd has admitted the login of hawiz. The guard's answer needs no rights.
    guard_user=${SUDO_USER:-${DOAS_USER:-$(id -nu "$(cat /proc/self/loginuid)" 2>/dev/null || echo root)}}
  fi
  guard_port=$(printf '%s\n' "$guard_sshd" | awk '$1 == "port" { print $2; exit }')
  guard_files=$(printf '%s\n' "$guard_sshd" | sed -n 's/^hostkey \(.*\)/\1.pub/p' | sort -r)
  # In FIPS mode sshd has no Ed25519.
  guard_unfit=$(printf '%s\n' "$guard_sshd" | awk '/^(hostkeyalgorithms|pubkeyaccepted)/ && !/[ ,]ssh-ed25519(,|$)/ { print "ssh-ed25519"; exit }')
  for guard_file in $(echo "$guard_files" | grep ed25519 || :) $guard_files /etc/ssh/ssh_host_ed25519_key.pub; do
    if [ -r "$guard_file" ] && read -r guard_type guard_key guard_x <"$guard_file" && [ "$guard_type" != "$guard_unfit" ]; then
      echo "$guard_user,${guard_port:-22},$guard_type,$guard_key"
      return 0
    fi
  done
  echo none
}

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

# _guard_files: prints the files of the boot guard, of any kind.
_guard_files() {
  guard_x=$(_guard_name)
  for guard_file in /etc/systemd/system/*.d/"50-hawiz-guard-$guard_x.conf" "/etc/systemd/system/hawiz-guard-$guard_x.service" \
    "/etc/hawiz/guard/$guard_x" "/run/hawiz-$guard_x".*; do
    [ ! -e "$guard_file" ] || echo "$guard_file"
  done
}

# _guard_remove: removes them, and the keys of the other nodes.
_guard_remove() {
  if _guard_asks_peers; then
    sh "/etc/hawiz/guard/$(_guard_name)" remove-keys
    # Nothing requires this kind of unit, and its stop ends no other process.
    systemctl stop "hawiz-guard-$(_guard_name).service"
  fi
  _guard_files | while read -r guard_file; do
    rm "$guard_file"
    case $guard_file in *.conf) rmdir "${guard_file%/*}" 2>/dev/null || : ;; esac
  done
  rmdir /etc/hawiz/guard /etc/hawiz 2>/dev/null || :
  _disk_flush /etc/systemd/system/*.d /etc/hawiz
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
}

# _guard_note_address [USERS]: tells how the node keeps the virtual IP without hawiz, if it has it.
_guard_note_address() {
  [ -n "$vip" ] || return 0
  ip -o addr show to "$vip" | awk -v node="$node" -v users="${1-}" '{ print "warning: " node " has " $4 " only until its next boot." \
    " Add it to the network configuration of " $2 " there" (users == "" ? "" : ", also for " users) }' >&2
}

# _guard_note_kept PATTERN...: names the patterns for which data was kept aside. Without hawiz, nothing reminds of it.
_guard_note_kept() {
  guard_kept=
  for guard_pattern; do
    [ -z "$(find "${guard_pattern%/*}/" -mindepth 1 -maxdepth 1 -name "${guard_pattern##*/}" 2>/dev/null)" ] || guard_kept="$guard_kept $guard_pattern"
  done
  [ -z "$guard_kept" ] || echo "warning: $node keeps former data in$guard_kept. Delete it when you no longer need it" >&2
}
