# shellcheck shell=sh

# Sets `shell`: the command that reaches `peer`, without its address. A copy needs several commands, and the last
# one is made without service, so they share a connection. CHANNEL names it; `none` is for a single question.
connect() { # CHANNEL
  case $NL$peers in
    *"$NL$peer "*) address=$NL$peers address=${address#*"$NL$peer "} address=${address%%"$NL"*} ;;
    *) die "the copies on $node are not set up for $peer: hawiz setup $node" ;;
  esac
  shell="ssh -F /dev/null -T -x -p $port -l $user -i $home/key -o IdentitiesOnly=yes -o BatchMode=yes -o LogLevel=ERROR"
  shell="$shell -o UserKnownHostsFile=$home/known_hosts -o GlobalKnownHostsFile=/dev/null -o StrictHostKeyChecking=yes"
  shell="$shell -o HostKeyAlias=$peer -o CheckHostIP=no -o ConnectTimeout=${connect_timeout:-10} -o ServerAliveInterval=5"
  case $1 in
    none) shell="$shell $(quick_key_exchange "$address")" ;;
    *) shell="$shell -o ControlMaster=auto -o ControlPersist=30 -o ControlPath=$run/$1.$peer" ;;
  esac
}

ask() {
  code=0
  $shell -- "$address" "$@" 7<&- || code=$?
  [ "$code" != 255 ] ||
    die "$node cannot log in to $peer ($user@$address, port $port). If its sshd runs and admits $user (else set copy_user): hawiz setup $peer $node"
  return "$code"
}

check_source() {
  if [ "$mark" != "$END" ] || [ -n "$partial" ]; then die "$node has not been the active node: hawiz activate --on $node"; fi
  each check_place
  each check_content
  each check_sendable
}

# The words by which the receiver decides.
offer() { echo "$(layout_now) $epoch $base_epoch $base_mark $(offered)"; }

# marking FOLDERS COMMAND...: runs it with a lock on each folder. A receiver that sees the lock has the same storage.
marking() {
  unmarked=$1
  shift
  if [ -z "$unmarked" ]; then "$@"; return; fi
  if [ ! -e "${unmarked%%"$NL"*}" ]; then marking "${unmarked#*"$NL"}" "$@"; return; fi
  { flock -s -n 7 || :; marking "${unmarked#*"$NL"}" "$@"; } 7<"${unmarked%%"$NL"*}"
}

may_send() {
  peer=$1
  check_source
  connect none
  noted=$(issued_to "$peer") code=0
  { said=$(probe_peer "$noted" 2>&1 >&3) || code=$?; } 3>&1
  if [ "$code" != 0 ] && has_issued_since "$peer" "$noted"; then probe_peer ''; return; fi
  [ -z "$said" ] || printf '%s\n' "$said" >&2
  return "$code"
}

probe_peer() { marking "$folders$NL" ask probe "$(offer)" live "$1" </dev/null; } # ISSUED

# Prints the last line of progress in a file every two seconds, until `stop_progress`. The percentage of rsync is left
# out: it refers to the files that rsync has found so far, changed or not.
show_progress() { # FILE
  : >"$1"
  [ "$channel" = order ] || return 0
  (
    exec 8>&- 9>&- 2>/dev/null
    while sleep 2 >/dev/null && kill -0 $$; do
      tail -c 4096 "$1" | tr '\r' '\n' | awk -v to="$folder to $peer: " '
        $2 ~ /%$/ && $3 ~ /B\/s$/ { last = $1 " bytes, " $3 }
        $2 == "bytes" { last = $1 " bytes, " $(NF - 1) " " $NF }
        END { if (last != "") print to last }'
    done
  ) &
  ticker=$!
}

# Nothing of a copy goes on in the background afterwards.
stop_progress() {
  [ -z "${ticker-}" ] || kill "$ticker" 2>/dev/null || :
  ticker=
  wait
}

# attempt COMMAND: runs it for `peer`. Its failure is recorded for `hawiz status`, and does not stop the other peers.
attempt() {
  set +e
  (set -e; trap stop_progress EXIT; connect "$channel"; "$1") 2>"$run/said"
  result=$?
  set -e
  [ ! -s "$run/said" ] || cat "$run/said" >&2
  if [ "$result" != 0 ]; then
    failures=1
    cause=$(grep -v '^[[:space:]]*$\|^note: \|^rsync error: \|Broken pipe\|unexpectedly closed' "$run/said" | tail -n 1)
    hint "$store/failed.$peer" "${cause:-it ended with $result}"
    rm -f "$run/answer.$peer" "$run/has-sent.$peer"
  fi
}

greet() {
  # A run checks its copy again at its end. The timer may have begun the next one by then.
  [ "$channel" = timer ] || rm -f "$run/has-sent.$peer"
  marking "$folders$NL" ask begin "$(offer)" "$last" "$(issued_to "$peer")" </dev/null >"$run/answer.$peer"
}

transfer() {
  read -r _ ticket answer <"$run/answer.$peer"
  unsteady=0 message=/dev/null
  deliver
  [ "$last" = last ] || expect_described_project
  # After its last copy this node is a standby, and the outage need not wait for the note.
  [ "$last" = last ] || [ "${id%-*}" != "$epoch" ] || note_issue "$peer" "${id#*-}"
  ask commit "$ticket" "$([ "$last" = last ] && echo "$END" || echo "$start")" "$start" "$unsteady" "$id" 0 <"$message"
  wait
  hint "$store/sent.$peer" "$id"
  if [ "$last" = last ] && [ "$snapshot" != "$id" ]; then snapshot=$id unsteady=0; save; fi
  rm -f "$store/failed.$peer"
  : >"$run/has-sent.$peer"
}

# copy_to PEER...: the data is read after each of them has noted its time, so its age is never stated too low.
copy_to() {
  failures='' greeted=''
  describe_project
  [ -z "$compose" ] || each replace_retired
  for peer; do
    attempt greet
    [ ! -e "$run/answer.$peer" ] || greeted="$greeted $peer"
  done
  if [ -n "$greeted" ]; then
    start=$(now)
    for peer in $greeted; do attempt transfer; done
    [ "$last" = last ] || { each tidy; remember_content; }
  fi
  [ -z "$failures" ]
}

remember_content() {
  each remember_identity
  if all_empty; then rm -f "$store/filled"; else [ -e "$store/filled" ] || : >"$store/filled"; fi
}

send() {
  channel=order last=live
  begin_order
  check_source
  is_first=$([ -e "$store/sent.$1" ] || [ -e "$store/timer-works" ] || echo yes)
  copy_to "$1"
  [ -z "$is_first" ] || try_timer "$1"
  # A copy of the timer would delay the last one.
  now >"$run/pause"
}

# A unit has other rights than a login. The timer records a failure as that of any copy.
try_timer() { # PEER
  has_systemd || return 0
  rm -f "$run/pause"
  echo "$1" >"$run/only"
  flock -u 9
  if ! systemctl start "${unit##*/}.service" 2>/dev/null && [ ! -e "$store/failed.$1" ]; then
    hint "$store/failed.$1" "${unit##*/}.service fails: $(journalctl -q -n 1 -o cat -u "${unit##*/}.service" 2>&1)"
  fi
  rm -f "$run/only"
}

# This node is a standby before the other one has all data. So its next activation begins a new epoch in any case.
hand_over() {
  channel=order last=last
  begin_order
  if service_runs; then die "the service still runs on $node"; fi
  check_source
  each await_last_writer
  if [ "$role" = active ]; then
    role=standby from=$node began=$(now) unsteady=0
    [ "$method" != rsync ] || snapshot=
    save
  fi
  each make_read_only
  copy_to "$1"
}

# Whether the activation of this node may still be rolled back: its run has the lock, or a unit has not started yet. The
# former node must keep its data until then, because a failed start may have damaged those here.
may_be_rolled_back() {
  [ -e "$run/taken" ] || return 1
  if locking_runs | grep -qxF -f "$run/taken"; then return 0; fi
  # shellcheck disable=SC2086
  [ -z "$running" ] && (set -f; systemctl show -p ActiveState -- $units) | grep -qx 'ActiveState=\(.*activating\|failed\)'
}

# Tells the standbys that no copy is due, so that they miss none when the service starts again.
announce_pause() {
  exec 8>&- 9>&-
  for peer in $(printf '%s\n' "$peers" | cut -d ' ' -f 1); do
    (connect_timeout=2; connect none; ask paused) </dev/null >/dev/null 2>&1 || :
  done
}

timer() {
  channel=timer last=live
  open_locks
  flock -n 9 || return 0
  load
  [ "$role" = active ] || return 0
  # After a boot the role is still on disk, although another node may have taken over.
  if ! service_runs; then announce_pause; return 0; fi
  if may_be_rolled_back; then return 0; fi
  exec 8>&-
  rm -f "$run/taken"
  release_containers
  end_lost_pause
  run_due_command
  paused=$(($(now) - $(cat "$run/pause" 2>/dev/null || echo 0)))
  if [ "$paused" -ge 0 ] && [ "$paused" -lt $((every < 20 ? every * 1000 : 20000)) ]; then return 0; fi
  # The trial of the timer must not wait for a silent node.
  all=$(cat "$run/only" 2>/dev/null || printf '%s\n' "$peers" | cut -d ' ' -f 1)
  rm -f "$run/only"
  if ! said=$(check_source 2>&1); then
    for peer in $all; do hint "$store/failed.$peer" "${said##*"$NL"}"; done
    die "$said"
  fi
  # shellcheck disable=SC2086
  copy_to $all
  [ -e "$store/timer-works" ] || hint "$store/timer-works" ''
}
