# The supervisor of a recorded step: a session of its own, so that it outlives the link. It is
# written after hz_lib into the lock's generation when the lock is taken, so that `ps` shows a short
# line.
# Arguments: claim, boot id, pid namespace, the login's umask, output limit, length of a pause, and
# - if there is no input.
# Events on standard output: c PID = claimed and starting, r REASON = refused, t = sign of life. End
# of file is the end.
umask 077
hz_d=$1 hz_b=$2 hz_n=$3 hz_u=$4 hz_cap=$5 hz_nap=$6 hz_i=$7
[ "$hz_i" = - ] || IFS= read -r hz_i || { echo "r the session ended before the step was whole"; exit 70; }
exec </dev/null
# HASH.go is created by its absolute path, which does not exist any more after a takeover. All other
# paths are relative, because the record of a running step moves with the lock's generation.
hz_f=${hz_d##*/}
cd "${hz_d%/*}" 2>/dev/null || { echo "r its record is gone"; exit 70; }
read -r hz_x </proc/$$/stat
set -- ${hz_x##*) }
hz_t=${20}
hz_line "leader $hz_b $hz_n $$ ${20}" 1<>"$hz_f.who" || { echo "r its record could not be written"; exit 70; }
hz_go() {
  :
}
set -C
if ! { hz_go >"$hz_d.go"; } 2>>"$hz_f.err"; then
  read -r hz_x <"$hz_f.err"
  if [ -e "$hz_f.go" ]; then echo "r it was revoked before it began"; else echo "r its record could not be made (${hz_x##*: })"; fi
  exit 70
fi
set +C
# The session may have ended already. The step runs all the same.
trap '' PIPE
echo "c $$"
exec 3>&1 >/dev/null 2>&1
# The signals are caught, not ignored: the step gets the defaults, and the supervisor survives to
# write the exit code.
trap : TERM INT HUP QUIT
hz_half=$((hz_cap / 8192 * 4096))
# The step writes its output files in append mode, so they can be shortened while it writes.
hz_cut() {
  [ -e "$1.head" ] || dd if="$1" of="$1.head" bs=4096 count=$((hz_half / 4096)) 2>/dev/null
  hz_x=0
  [ ! -e "$1.gap" ] || read -r hz_x hz_y <"$1.gap"
  set -- "$1" "$(wc -c <"$1")"
  echo "$((hz_x + $2)) $hz_half" >"$1.gap.t" && mv "$1.gap.t" "$1.gap"
  if [ "$2" -ge "$hz_half" ]; then tail -c "$hz_half" "$1" >"$1.tail.t"; else cat "$1.tail" "$1" | tail -c "$hz_half" >"$1.tail.t"; fi
  : >"$1"
  mv "$1.tail.t" "$1.tail"
}
hz_watch() {
  set -- $(wc -c "$hz_f.out" "$hz_f.err")
  [ "$1" -le "$hz_cap" ] || (hz_cut "$hz_f.out")
  [ "$3" -le "$hz_cap" ] || (hz_cut "$hz_f.err")
}
# Sends signs of life and checks the size of the output every two seconds. It is ended with KILL,
# because a TERM may arrive before its trap is set. If the supervisor was killed, it ends by itself.
hz_tick() {
  trap : TERM INT HUP QUIT
  hz_k=0
  # Where `sleep` knows no fractions, a pause is a second.
  while sleep "$hz_nap" 3>&- || [ $? -gt 128 ] || { [ "$hz_nap" = 0.1 ] && hz_nap=1; }; do
    hz_x=
    read -r hz_x hz_y <"$hz_f.rc"
    [ -z "$hz_x" ] && kill -0 $$ || break
    # The session does not read any more.
    echo t >&3 || hz_nap=2
    hz_k=$((hz_k + 1))
    case $hz_nap.$hz_k in
    0.1.20 | 1.2 | 2.*)
      hz_k=0
      (exec 3>&-; hz_watch)
      ;;
    esac
  done
}
# A daemon that the step has started still has its output files open and may write as long as it
# lives. The record keeps the output up to the end of the step. The daemon continues in a file
# without a name, which is cut back to that size every two seconds. The daemon is neither delayed
# nor ended by this, and this function ends with it.
hz_held() { # true if another process can write to one of the files; hz_o is its descriptor
  for hz_x in 3 4; do
    if [ "$hz_o" -ef "/proc/self/fd/$hz_x" ]; then return 0; fi
  done
  for hz_x in /proc/[0-9]*; do
    hz_y=${hz_x#/proc/}
    [ "$hz_y" -gt "$hz_old" ] && [ "$hz_y" != "$hz_k" ] || continue
    for hz_o in "$hz_x"/fd/[0-9]; do
      # Most descriptors are pipes and sockets, and this test costs a quarter of the next one.
      [ -f "$hz_o" ] || continue
      [ "$hz_o" -ef /proc/self/fd/3 ] || [ "$hz_o" -ef /proc/self/fd/4 ] || continue
      # The session that passes the output on only reads it: its flags end with 0.
      hz_y=
      { read -r hz_y && read -r hz_y; } <"$hz_x/fdinfo/${hz_o##*/}"
      # Flags that cannot be read now are read again next time.
      case $hz_y in *0) ;; '') hz_o= && return 0 ;; *) return 0 ;; esac
    done
  done
  hz_o=
  return 1
}
hz_short() { # file bytes. mksh keeps descriptors above 2 from programs.
  dd if=/dev/null of=/proc/self/fd/1 bs=1 seek="$2" 1<>"$1"
}
hz_apart() { # file bytes: what is kept gets a file of its own
  [ ! -e "$hz_f.secret" ] || return 0
  dd if="$1" of="$1.t" bs=65536 count=$(($2 / 65536 + 1)) && hz_short "$1.t" "$2" && mv "$1.t" "$1" || rm -f "$1.t"
}
hz_stay() {
  trap '' HUP INT QUIT
  read -r hz_k hz_x </proc/self/stat
  set -- ${hz_x##*) }
  # The processes of a step have higher ids than its supervisor, until the ids start again from the
  # beginning. That takes longer than ten seconds.
  hz_old=0 hz_o=
  if [ "$hz_k" -gt $$ ] && [ $((${20} - hz_t)) -lt 1000 ]; then hz_old=$$; fi
  exec 3<"$hz_f.out" 4<"$hz_f.err" || return
  hz_held || return
  set -- $(wc -c <"$hz_f.out") $(wc -c <"$hz_f.err")
  hz_apart "$hz_f.out" "$1"
  hz_apart "$hz_f.err" "$2"
  while hz_held; do
    hz_short /proc/self/fd/3 "$1"
    hz_short /proc/self/fd/4 "$2"
    sleep 2 3<&- 4<&-
  done
}
hz_tick &
hz_w=$!
hz_run() {
  trap - PIPE
  cd /
  umask "$hz_u"
  unset hz_x hz_i
  exec sh -eu -c '. "$1"; shift; hawiz_text' sh "$hz_d"
}
case $hz_i in
-) (hz_run) >>"$hz_f.out" 2>>"$hz_f.err" 3>&- ;;
*) hz_put "${hz_i#+}" 3>&- | (hz_run) >>"$hz_f.out" 2>>"$hz_f.err" 3>&- ;;
esac
hz_c=$?
kill -KILL $hz_w
if [ -s "$hz_f.out" ] || [ -s "$hz_f.err" ]; then hz_watch; fi
# The exit code is written once into its reserved space: by the supervisor, or by the session that
# has killed it.
hz_line "rc $hz_c $hz_c ." 1<>"$hz_f.rc"
# The session reads the code at once. After a power failure before the sync, the end of the step is unknown.
(exec 3>&-; hz_sync journal "$hz_f.rc" .; hz_stay) &
