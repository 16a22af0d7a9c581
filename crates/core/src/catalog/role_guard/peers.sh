# shellcheck shell=sh
# Asks the other nodes, and answers them. A node logs in with the key of its SSH server, which can do nothing but ask.

# Sets user, ssh_port, key_type and public_key. Fails if the node has no SSH server.
select_login() { # NODE
  for login in $logins; do
    [ "${login%%=*}" = "$1" ] || continue
    IFS=, read -r user ssh_port key_type public_key <<END
${login#*=}
END
    [ -n "$public_key" ]
    return
  done
  return 1
}

# ask_guard NODE ADDRESS [record|position|complete]: prints the answer of its guard, or why there is none. The last word asks for less or more.
ask_guard() (
  channel=${channels:+$channels/$(echo "$1" | cksum | cut -d ' ' -f 1)}
  if [ -S "$channel" ]; then
    echo "${3-}" | timeout 15 ssh -F /dev/null -T -S "$channel" -o ProxyCommand=false -- "$2" "$name" 2>/dev/null && exit
  fi
  [ -n "$2" ] || die "$1 has no address in the site file"
  select_login "$node" || die "$node has no SSH host key"
  identity=$({ _sshd_settings | sed -n 's/^hostkey \(.*\)/\1.pub/p'; printf '%s\n' /etc/ssh/ssh_host_*.pub; } |
    xargs grep -lsF -e "$public_key" | head -n 1)
  [ -n "$identity" ] || die "$node has another SSH host key now"
  select_login "$1" || die "$1 had no SSH host key"
  folder=$(mktemp -d "$run.XXXXXX") || exit
  trap 'rm -rf "$folder"' EXIT
  # ssh refuses a key that a group may read, as Red Hat's are.
  install -m 600 "${identity%.pub}" "$folder/key"
  echo "$1 $key_type $public_key" >"$folder/known_hosts"
  exchange=$(quick_key_exchange "$2")
  # A connection that stays would keep a pipe open.
  echo "${3-}" | timeout 15 ssh -F /dev/null -T -x ${exchange:+"$exchange"} \
    -p "$ssh_port" -l "$user" -i "$folder/key" -o IdentitiesOnly=yes -o BatchMode=yes \
    -o LogLevel=ERROR -o "UserKnownHostsFile=$folder/known_hosts" -o GlobalKnownHostsFile=/dev/null -o StrictHostKeyChecking=yes \
    -o "HostKeyAlias=$1" -o CheckHostIP=no -o ConnectTimeout=3 -o ControlMaster=auto -o "ControlPath=${channel:-none}" \
    -o "ControlPersist=$((${every:-0} + 30))" -o ServerAliveInterval=3 -- "$2" "$name" 2>"$folder/said" || {
    [ $? != 124 ] || die "the request took more than 15 s"
    die "$(cat "$folder/said")"
  }
  # Each login that works ends the pause of the watcher, also that of `setup` or `status`.
  rm -f "$run.channels/refusal.$1"
)

# sshd takes the first line with a key, and the guards of all systems have the same keys.
answer() {
  case ${SSH_ORIGINAL_COMMAND:-$name} in
    "$name") ;;
    .* | *[!-A-Za-z0-9_.]*) die 'that is no name of a boot guard' ;;
    *)
      grep -qs '^set_values() {$' "${0%/*}/$SSH_ORIGINAL_COMMAND" || die "$node has no such boot guard"
      exec sh "${0%/*}/$SSH_ORIGINAL_COMMAND" answer ;;
  esac
  for folder in "$state" "$state/lock"; do
    [ ! -e "$folder" ] || { [ -r "$folder" ] && [ -x "$folder" ]; } || die "$(id -un) cannot read $folder"
  done
  read -r wanted || :
  [ "$wanted" != record ] || { echo "record $(read_record)"; return; }
  [ ! -e "$run.yields" ] || echo yields
  # The lock comes first: a run writes the record and starts the service before it gives the lock back.
  lock_holder | sed 's/^/locked /'
  if [ "$kind" = service ]; then
    script_active >/dev/null
    case $? in 0) printf '%s\n' active serves ;; 1) [ ! -e "$run.owner" ] || echo active ;; *) die "$node cannot tell whether $name runs" ;; esac
    if [ "$wanted" = complete ] && script_complete >/dev/null 2>&1; then echo complete; fi
  elif tell_role || { is_stopped_standby && echo stopped; }; then
    [ "$wanted" != position ] || tell_position
  fi
  echo "record $(read_record)"
}

# Some files have no position. A reader that fails with 127, or at a running server, has missed one.
tell_position() {
  if position=$(script_position 2>/dev/null); then
    [ -z "$position" ] || printf '%s\n' "$position" | sed 's/^/position /'
  elif { [ $? = 127 ] || [ -n "${role-}" ]; } && [ "$(id -u)" = 0 ]; then
    echo "unreadable $(script_position 2>&1 | sed -n '$s/^note: //; $p')"
  fi
}

# Whether the server is down, is not about to start, and would start as a standby. Only root can read all its files.
is_stopped_standby() {
  [ "$(id -u)" = 0 ] || return 1
  for unit in $units; do
    [ "$(systemctl show -p ActiveState -p Job "$unit" | grep -cxE 'ActiveState=(inactive|failed)|Job=0?')" = 2 ] || return 1
  done
  script_standby >/dev/null 2>&1
}

# Sets `verdict` to yes, no or wait, with the reason in `why`, and `active` to the node of the newest record.
# With `has_just_run`, a silent node is no obstacle: this one has been active beside it until a moment ago.
judge() {
  verdict=wait silent='' stopped='' needs_record='' is_contested='' unread=''
  if holder=$(lock_holder "$own_lock"); then why="$node is locked by $holder. See: hawiz status"; return; fi
  read -r epoch active unfinished <<END
$(read_record)
END
  for peer in $peers; do
    judge_peer "${peer%%=*}" "${peer#*=}" || return 0
  done
  if [ "$kind" = service ] && { [ "$active" != "$node" ] || [ -n "$is_contested" ]; }; then
    verdict=no why="$node is no longer the active node. See: hawiz status"
  elif [ "$kind" = service ] && [ "$unfinished" != - ]; then
    verdict=no why="the run $unfinished is not finished. See: hawiz status"
  elif [ "$active" = - ] && [ -z "$has_just_run" ]; then
    verdict=no why="hawiz has deactivated it, or the last active node. To start it: hawiz activate --on $node"
  elif [ -n "$silent" ] && [ -z "$has_just_run" ]; then
    why="no answer from$silent. If no other node has taken over: hawiz activate --on $node"
  elif [ -n "$unread" ] && [ -z "$has_just_run" ]; then
    why="$unread. If that node has no newer data: hawiz activate --on $node"
  elif [ -n "$needs_record" ] && { [ "$active" != "$node" ] || [ -n "$is_contested" ]; }; then
    verdict=no why="its data cannot be compared with that of $needs_record. See: hawiz status"
  elif [ -n "$stopped" ] && [ -z "$has_just_run" ] && { [ "$is_volatile" = true ] || [ "$active" != "$node" ] || [ -n "$is_contested" ]; }; then
    why="the server is down on$stopped, which may have newer data. Start it there"
  else
    verdict=yes
  fi
}

# Prints what a start would meet now.
explain() {
  if [ "$kind" = server ] && script_standby; then
    echo "$name starts as a standby, without a question"
  elif { [ "$kind" = server ] && has_active_unit; } || { [ "$kind" = service ] && script_active >/dev/null 2>&1; }; then
    echo "$name runs"
  else
    judge
    [ "$kind:$verdict" != service:yes ] || has_needs
    if [ "$verdict" = yes ] && needs_closed_start; then why=$closed_start; fi
    echo "${why:-$name may start}"
  fi
}

# judge_role NODE ROLE: what the script `ask` has printed. Fails if that decides.
judge_role() {
  case ${is_in_memory-},$2 in true,ahead | true,unsure) set -- "$1" unless-promoted ;; esac
  case $2 in
    primary) why="$1 is the primary. To make this node a standby, see: hawiz status" ;;
    ahead) why="$1 has newer data. To continue with that node, see: hawiz status" ;;
    apart) why="$1 has data that $node lacks, and $node has data that $1 lacks. See: hawiz status" ;;
    unsure) why="its data cannot be compared with that of $1. See: hawiz status" ;;
    unreadable*)
      # It has run until a moment ago, so its files are not of an earlier time.
      [ -z "$has_just_run" ] || { has_answered=1; return 0; }
      why="its own position cannot be read (${2#unreadable }), so $1 may have newer data. See: hawiz status" ;;
    unless-promoted) needs_record=$1; return 0 ;;
    *) return 0 ;;
  esac
  verdict=no
  return 1
}

# judge_peer NODE ADDRESS: fails if its answer decides.
judge_peer() {
  has_answered='' no_login=''
  if [ "$kind" = server ]; then
    role=$(script_ask "$2" "$saved" 2>/dev/null)
    judge_role "$1" "$role" || return 1
    [ "$role" != standby ] || has_answered=1
  fi
  if ! said=$(ask_guard "$1" "$2" "${question:-position}" 2>&1) || ! theirs=$(printf '%s\n' "$said" | grep '^record '); then
    # A server has answered for itself. Some sites have no SSH between their databases.
    no_login="$1 ($(printf '%s\n' "$said" | tr -d '\r' | tail -n 1))"
    [ -n "$has_answered" ] || silent="$silent $no_login"
    return 0
  fi
  if holder=$(printf '%s\n' "$said" | sed -n 's/^locked //p' | grep .); then
    why="$1 is locked by $holder, and may take over. See: hawiz status"
    return 1
  fi
  if printf '%s\n' "$said" | grep -qx active; then verdict=no why="$1 has taken over. See: hawiz status"; return 1; fi
  if [ -n "${tells_role-}" ] && role=$(printf '%s\n' "$said" | sed -n 's/^role //p' | grep .); then
    judge_role "$1" "$role" || return 1
    has_answered=1
    printf '%s\n' "$said" | grep -q '^position ' || needs_record=$1
  fi
  if [ "$kind" = server ] && [ -z "$has_answered" ] && [ "$needs_record" != "$1" ]; then
    if printf '%s\n' "$said" | grep -qx stopped; then stopped="$stopped $1"; else silent="$silent the server of $1"; fi
  fi
  read_position "$1"
  if [ -n "$position" ] || [ "$kind${question-}" = service ]; then
    judge_role "$1" "$(peer_name=$1 peer_position=$position script_ask "$2" "$saved" 2>/dev/null)" || return 1
  fi
  read -r _ their_epoch their_active their_run <<END
$theirs
END
  if [ "$their_epoch" -gt "$epoch" ]; then
    epoch=$their_epoch active=$their_active unfinished=$their_run is_contested=
  elif [ "$their_epoch" = "$epoch" ] && [ "$their_active" != "$active" ]; then
    is_contested=1
  fi
}

# read_position NODE: sets `position` from its answer in `said`, or else `unread` if its reader has failed.
read_position() {
  position=$(printf '%s\n' "$said" | sed -n 's/^position //p')
  if cause=$(printf '%s\n' "$said" | grep '^unreadable'); then unread="$1 cannot read its position (${cause#unreadable })"; fi
}

# On the active node: makes the requests of a boot, and fails if one gets no answer.
reach() {
  is_recorded_active && ! lock_holder >/dev/null || return 0
  question=role silent='' needs_record='' stopped=''
  fault=$(for peer in $peers; do reach_peer "${peer%%=*}" "${peer#*=}" & done | sort | head -n 1)
  [ -z "$fault" ] || die "$fault"
}

reach_peer() { # NODE ADDRESS
  # `status` names a lost node anyway, and must not wait for it again.
  ! grep -qsF "$(printf 'debt %s\t\t' "$1")" "$(record_file)" && judge_peer "$1" "$2" || return 0
  if [ -n "$silent" ]; then
    echo "after a boot, its boot guard would keep $name down: no answer from$silent. If its server is down, make it a standby again. If a key or a password has changed: hawiz setup all"
  elif [ -n "$no_login" ] && [ -e "$watch_settings" ]; then
    echo "its boot guard would miss a failover during a suspend: no login to $no_login. Without SSH between the nodes, set guard_every = 0." \
      "Then, or if a key has changed: hawiz setup all"
  fi
}

# try_logins TARGET: after the `setup` of that node, warns of a login from or to it that fails.
try_logins() {
  for peer in $peers; do
    case $1 in "$node" | "${peer%%=*}") ;; *) continue ;; esac
    said=$(ask_guard "${peer%%=*}" "${peer#*=}" 2>&1) && continue
    # The other node may not be set up yet. Its own `setup` tries this login again.
    case $1,$said in "$node",*'Permission denied'* | "$node",*'no such boot guard'*) continue ;; esac
    effect="After a boot, $name stays down on $node"
    [ "$kind" = service ] || effect="At a boot, $node cannot see a failover that has just begun"
    case $said in */etc/hawiz/guard/*'Permission denied'*) effect="$effect. On ${peer%%=*}: chmod o+x /etc/hawiz" ;; esac
    echo "warning: $node cannot ask ${peer%%=*} by SSH ($(printf '%s\n' "${said:-no answer}" | tr -d '\r' | tail -n 1)). $effect" >&2
    return
  done
}
