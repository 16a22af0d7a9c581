# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Whether a part of a service runs. Its check may be a health check, which also fails for a server that is only unwell.
# So its start command marks its processes, by `export HAWIZ_PART=$name/PART/$node/`.

# _part_check CHECK: prints `well`, `stopped` or the doubtful exit code of the check. Ends with 126 if it cannot run.
_part_check() {
  local said code=0
  said=$( ("$1") 2>&1 >/dev/null </dev/null) || code=$?
  case $code:$said in
    0:*) echo well ;;
    # A pipe hides the exit code of a missing program.
    126:* | 127:* | *': not found'* | *': command not found'*) printf '%s\n' "$1 cannot run: $said" >&2; exit 126 ;;
    # What pgrep, kill, init scripts, mountpoint and the clients of servers return if nothing is there.
    [12347]:* | 32:*) echo stopped ;;
    *) echo "$code" ;;
  esac
}

# _part_runs PART CHECK [UNIT...]: succeeds unless the check, the processes and the units all say that it is stopped.
# If only the exit code of the check leaves a doubt, it counts as running; with `needs_proof=1`, the result is unknown.
_part_runs() {
  local part result unit state found=0 pid
  part=$1
  result=$(_part_check "$2") || exit 126
  # A rollback compares this output with that before the stop.
  [ "$result" != well ] || { echo "the check of $part succeeds"; return 0; }
  shift 2
  for unit; do
    [ -d /run/systemd/system ] || break
    state=$(_host_unit "$unit" ActiveState) || exit 126
    case $state in inactive | failed) continue ;; esac
    printf '%s\n' "its check fails, but the unit $unit is $state" >&2
    return 0
  done
  pid=$(grep -lsF "HAWIZ_PART=$name/$part/$node/" /proc/[0-9]*/environ) || found=$?
  # grep ends with 2 because of the processes that it cannot read.
  [ "$found" -le 2 ] || exit 126
  if [ -n "$pid" ]; then
    pid=${pid#/proc/}
    pid=${pid%%[!0-9]*}
    printf '%s\n' "its check fails, but its process $(_part_label "$pid") still runs. If it hangs: kill $pid" >&2
    return 0
  fi
  pid=$(_part_noted "$part") || exit 126
  if [ -n "$pid" ]; then
    pid=${pid%%[!0-9]*}
    # Another program may have given up its port or its pid file at the same moment.
    printf '%s %s\n' "its check fails, but process $(_part_label "$pid") still runs, and a pid file or a port linked it to the service." \
      "If it hangs: kill $pid. If it belongs to another program: sed -i '/^$pid /d' '$(_part_notes "$part")'" >&2
    return 0
  fi
  [ "$result" != stopped ] || return 1
  echo "the check of $part ended with $result, so it may still be running. If it is stopped, use a check that looks for its process" >&2
  [ -z "${needs_proof-}" ] || exit 126
}

# _part_label PID
_part_label() { printf '%s\n' "$1 ($(cat "/proc/$1/comm" 2>/dev/null))"; }

# _part_await CHECK: waits up to a minute for it. A server that cannot start often ends a moment later, so it is asked again.
_part_await() {
  local tries=0
  until ("$1") >/dev/null 2>&1; do
    [ $((tries += 1)) -lt 60 ] || break
    sleep 1
  done
  sleep 1
  ("$1") >/dev/null || { echo "it was started, but $1 fails" >&2; return 1; }
}

# _part_restore CHECK RUNS [BEFORE]: before the start command of an undo. Ends the script if the stop had no effect, and else lets
# it fail unless the part is well afterwards. BEFORE, the output of RUNS before the stop, is empty if it was unwell then.
_part_restore() {
  if ("$1") >/dev/null 2>&1; then exit 0; fi
  if "$2"; then exit 1; fi
  [ -n "${3-well}" ] || return 0
  part_check=$1
  trap '[ $? = 0 ] && _part_await "$part_check" || exit 1' EXIT
}
