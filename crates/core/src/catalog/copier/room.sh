# shellcheck shell=sh
# Whether a receiver has room for the next copy. It is an estimate, because file systems compress and share blocks. So
# hawiz asks before a copy of its own, where an operator can overrule it, and the timer does not.

# The KiB that the folder takes. Files vanish while the service runs, so only a missing sum is an error.
sum_blocks() {
  [ -d "$folder" ] || { echo 0; return 0; }
  look_in "$folder" -printf '%y %k %n\n' 2>/dev/null |
    awk '{ sum += $1 == "d" || $3 < 1 ? $2 : $2 / $3 } END { if (NR) printf "%.0f", sum }'
}

# On a standby, a copy that arrives may replace the folder itself. A sum that was made meanwhile is made again.
find_size() {
  for pause in 1 1 ''; do
    size=$(sum_blocks)
    load
    if [ -z "$pause" ] || { [ -n "$size" ] && [ -z "$partial" ]; }; then break; fi
    sleep "$pause"
  done
  [ -n "$size" ] || unknown "cannot tell the size of $folder on $node; see: du -s $folder"
}

# rsync writes a changed file anew, while the last complete copy still has the former one.
add_sizes() {
  find_size
  rewritten=0
  [ "$method" != rsync ] || rewritten=$(look_in "$folder" -type f -newermt "$sent" ! -newermt '1 hour' -printf '%i %k\n' |
    awk '!seen[$1]++ { sum += $2 } END { printf "%.0f", sum }')
  sizes="$sizes$size,$rewritten/"
}

ask_for_room() { # PEER
  peer=$1 sizes=''
  sent=@$(seconds_of "$(cut -d - -f 2 "$store/sent.$peer" 2>/dev/null | grep . || echo "$activated")")
  each add_sizes
  connect none
  ask room "$sizes" </dev/null
}

# Adds the line `NEEDED FREE MOUNT-POINT` for the first of `sizes`.
add_need() {
  theirs=${sizes%%,*} sizes=${sizes#*,} rewritten=${sizes%%/*} sizes=${sizes#*/}
  expect_numbers "$theirs" "$rewritten"
  check_place
  find_size
  free=$(df -k --output=avail "${mounted_at:-/}") || unknown "cannot tell the free space for $folder on $node"
  needs="$needs$((theirs - size > rewritten ? theirs - size : rewritten)) $((${free##*"$NL"})) ${mounted_at:-/}$NL"
}

# Folders on one file system share its room.
check_room() { # SIZE,REWRITTEN/...
  sizes=$1 needs=''
  each add_need
  lack=$(printf %s "$needs" | awk '{ at = $0; sub(/^[^ ]+ [^ ]+ /, "", at); needed[at] += $1; free[at] = $2 }
    END { for (at in free) if (needed[at] >= free[at]) {
      printf "%d MiB free in %s, and the copy needs about %d MiB", free[at] / 1024, at, needed[at] / 1024 + 1; exit } }')
  [ -z "$lack" ] || die "$node has $lack. Make room there"
}
