# The node's lock, the replica of a run's journal and the system records. Follows frame.sh and
# look.sh at the first call that needs it; the client sets hz_leader before.

# Saves the login's umask. Files that hawiz writes from here on are readable only by their owner,
# unless the code says otherwise.
hz_umask='' hz_ns=''
hz_whoami
[ -n "$hz_umask" ] || hz_umask=$(umask)
umask 077

# --- the reserve -----------------------------------------------------------------------------------------------------
# STATE/reserve holds disk space for a run on a full disk. The program that has filled the disk may
# take what becomes free, so the space is given up in pieces, each right before a write. No program is
# started in between. hz_tight is set once the disk was found full.
hz_tight=
hz_spend() {
  for hz_piece in "$hz_state"/reserve/[0-9]*; do
    if [ -s "$hz_piece" ] && { true >"$hz_piece"; } 2>/dev/null; then return 0; fi
  done
  return 1
}
# Only a write tells whether there is room: root may have blocks of its own, and a user a quota.
hz_room() {
  [ -f "$hz_state/reserve/probe" ] || return 0
  until { printf %262144s '' >>"$hz_state/reserve/probe"; } 2>/dev/null; do
    hz_tight=1
    { true >"$hz_state/reserve/probe"; } 2>/dev/null
    hz_spend || break
  done
  { true >"$hz_state/reserve/probe"; } 2>/dev/null
}
# After a failed write. True if another try has more room.
hz_relieve() {
  hz_room
  [ -n "$hz_tight" ] && hz_spend
}
# Makes the missing pieces, if that leaves much room. Piece 10 is spent first and made last.
hz_refill() {
  set -- $(stat -f -c '%a %S' "$hz_state")
  [ "${#1}" -gt 8 ] || [ "${1:-0}" -gt $((134217728 / ${2:-1})) ] || return
  mkdir -p "$hz_state/reserve" && true >"$hz_state/reserve/probe" || return
  hz_piece=42
  while [ $((hz_piece -= 1)) -ge 10 ]; do
    [ -s "$hz_state/reserve/$hz_piece" ] || fallocate -l 524288 "$hz_state/reserve/$hz_piece" || return
  done
}

# --- the lock --------------------------------------------------------------------------------------------------------
# STATE/lock is created by mkdir and contains one directory for each system, the generation, named by
# the run that took the lock. Its file `keys` tells whom it concerns; the client sets hz_keys. Claims are created inside it. Renaming the generation takes the lock over. When the
# lock is released, the generation moves to STATE/run.RUN.
#
# A run may be continued on another control host, which has its own name. STATE/run.RUN/station has
# the name of the last one. A run whose journal does not mention that control host knows less than
# the node, so it does not get the lock.
hz_gen='' hz_gone=''
# Records when the lock holder last sent something. It is shown to others, and nothing is decided by
# it. Costs no program. If the generation is gone, the end of the check's answer says so. The file
# is not truncated, because ext4 would then write it to disk each time.
hz_beat() {
  [ -n "$hz_gen" ] || return 0
  umask 022
  { read -r hz_x hz_y </proc/uptime && hz_line "$hz_boot ${hz_x%.*}" 1<>"$hz_gen/heard"; } 2>/dev/null
  umask 077
  if [ ! -d "$hz_gen" ]; then hz_taken "${hz_gen##*/}" && hz_gone=" $hz_v"; fi
}
# Adds to hz_w how long the holder of the generation hz_g has been silent.
hz_silence() {
  hz_x='' hz_y='' hz_z=''
  { read -r hz_x hz_y <"$hz_g/heard" && read -r hz_z hz_e </proc/uptime; } 2>/dev/null
  [ -n "$hz_y" ] && [ -n "$hz_z" ] || return 0
  hz_y=$((${hz_z%.*} - hz_y))
  if [ "$hz_x" != "$hz_boot" ]; then
    hz_y="before this node rebooted"
  elif [ "$hz_y" -lt 60 ]; then
    hz_y="$hz_y s ago"
  elif [ "$hz_y" -lt 5400 ]; then
    hz_y="$((hz_y / 60)) min ago"
  elif [ "$hz_y" -lt 172800 ]; then
    hz_y="$((hz_y / 3600)) h ago"
  else
    hz_y="$((hz_y / 86400)) days ago"
  fi
  hz_w="$hz_w, last heartbeat $hz_y"
}
# Lists a folder, all above it, and the pid namespace. Replaces its shell.
hz_list() { # folder
  hz_p=$1
  PWD=
  cd -P "$hz_p" 2>/dev/null
  set --
  for hz_d in "$hz_p" "$PWD"; do
    while [ -n "$hz_d" ]; do
      set -- "$@" "$hz_d"
      hz_d=${hz_d%/*}
    done
  done
  exec ls -ldn / "$@" /proc/self/ns/pid 2>/dev/null
}
# Reads a line of hz_list. Sets hz_v if other users can write to the folder or replace it: it belongs
# neither to root nor to the login, or its mode allows it.
hz_foul() { # path mode links owner group
  case $1 in /proc/self/ns/pid*) hz_ns=${1##*\[} && hz_ns=${hz_ns%\]*} && return ;; esac
  [ -z "$hz_v" ] || return 0
  case ${4-} in
  0 | "$hz_uid") ;;
  # The owner of files whose user is unknown in this user namespace.
  65534) if [ "$1" = "$hz_state" ]; then hz_v="$1 belongs to uid $4" && return; fi ;;
  *) hz_v="${1%% -> *} belongs to uid ${4-}" && return ;;
  esac
  case $2.$hz_uid.$5 in
  l*) ;;
  ????????w[!tT]*) hz_v="everybody can write $1" ;;
  ?????w??[!w]*.0.0) ;;
  ????????w* | ?????w*.0.*) if [ "$1" = "$hz_state" ]; then hz_v="others can write $1"; fi ;;
  esac
}
# Sets hz_v: why the lock holder cannot be determined, or why these files must not be used. False if
# there is no such reason.
hz_closed() {
  hz_v=
  hz_p=$hz_state
  while [ ! -e "$hz_p" ]; do
    hz_p=${hz_p%/*}
    [ -n "$hz_p" ] || hz_p=/
  done
  if [ -d "$hz_p" ] && [ ! -x "$hz_p" ]; then
    hz_v="permission denied: $hz_p"
  elif [ -d "$hz_state/lock" ] && [ ! -r "$hz_state/lock" ]; then
    hz_v="permission denied: $hz_state/lock"
  elif [ -z "$hz_why" ]; then
    # A user who cannot write here does not start steps from here either.
    hz_y=$(hz_list "$hz_p")$hz_nl
    set -f
    while hz_x=${hz_y%%"$hz_nl"*} && [ -n "$hz_x" ]; do
      hz_y=${hz_y#*"$hz_nl"}
      hz_foul "/${hz_x#* /}" $hz_x
    done
    set +f
    hz_v=${hz_v:+the state directory is not safe: $hz_v}
  fi
  [ -n "$hz_v" ]
}
# Gives the sandbox of a drill an order, if there is one. The state directory must be safe.
hz_sandbox() { # order
  [ ! -e "$hz_state/drill/sandbox" ] || sh "$hz_state/drill/sandbox" "$1" </dev/null
}
hz_drill() { # seq make-way|remove
  hz_begin "$1"
  if hz_closed; then
    hz_line "$hz_v"
  elif hz_sandbox make-way 2>&1 && [ "$2" = remove ]; then
    # Another process may have removed the program meanwhile. Without it, the folder holds no copy.
    hz_x=$(hz_sandbox remove 2>&1)
    if [ -e "$hz_state/drill/sandbox" ]; then hz_line "${hz_x:-its files remain}"; else rm -rf "$hz_state/drill" "$hz_state/drill.ended" 2>&1; fi
  fi
  hz_end "$1" 0
}
# True if a generation concerns this system: they share a key, or one of them has none.
hz_related() { # generation
  hz_theirs=
  { read -r hz_theirs <"$1/keys"; } 2>/dev/null
  [ -n "$hz_theirs" ] && [ -n "${hz_keys-}" ] || return 0
  for hz_key in $hz_keys; do
    case " $hz_theirs " in *" $hz_key "*) return 0 ;; esac
  done
  return 1
}
# Sets hz_g to the current generation, hz_r to its run, and hz_w to the description of its holder.
# Sets hz_beside if there is one of another system.
hz_generation() {
  hz_g='' hz_r='' hz_w='' hz_beside=''
  for hz_x in "$hz_state"/lock/*; do
    if [ ! -d "$hz_x" ]; then continue; elif hz_related "$hz_x"; then hz_g=$hz_x; else hz_beside=1; fi
  done
  [ -n "$hz_g" ] || return 1
  { read -r hz_r && read -r hz_w; } 2>/dev/null <"$hz_g/info"
  hz_w=${hz_w:-somebody whose name cannot be read}
  hz_silence
}
# Sets hz_s to the last control host of a run, hz_z to the reason why its lock was broken, and hz_v to
# a description with both.
hz_station() { # run
  hz_s='' hz_v='' hz_z=''
  { read -r hz_s && IFS= read -r hz_v && IFS= read -r hz_z; } 2>/dev/null <"$hz_state/run.$1/station"
  { IFS= read -r hz_z <"$hz_state/run.$1/broken"; } 2>/dev/null
  hz_v=$hz_v${hz_z:+; $hz_z}
}
# Prints the lock holder. False if the lock is free, or if this run may take it.
hz_barred() { # run control-hosts
  hz_generation || return
  hz_station "$1"
  if [ "$hz_r" != "$1" ]; then
    hz_line "held $hz_w"
  elif [ -n "$hz_s" ] && [ "$hz_s" != "${2##* }" ]; then
    hz_line "taken it is held by $hz_w"
  else
    return 1
  fi
}
# Prints the holder of the lock in the usual folder, if the site file names another one. The login
# may not be able to write there, so that lock is only read. False if it is free, or this run's.
hz_usual() { # folder run
  if [ -z "$1" ] || [ ! -d "$1/lock" ] || [ "$1" -ef "$hz_state" ]; then return 1; fi
  (hz_state=$1 && hz_generation && [ "$hz_r" != "${2:--}" ] && hz_line "run $hz_r
held $hz_w (its lock is in $1; only a site file without \`state\` can unlock it)")
}
# The option is that of `_disk_sync` in the catalogue, which has the reasons. Supervisors get this function too.
case $(sync --version 2>&1) in *GNU*) hz_x=-- ;; *) hz_x=-d ;; esac
hz_x="hz_sync() {
  for hz_each; do shift; [ ! -e \"\$hz_each\" ] || set -- \"\$@\" \"\$hz_each\"; done
  sync $hz_x \"\$@\" 2>/dev/null || sync -f \"\$@\" 2>/dev/null || sync
}
"
eval "$hz_x"
hz_lib=$hz_lib$hz_x
# The run of another system may remove the empty folder at this moment. Then the caller begins again.
hz_enter() { # generation
  mv "$hz_own/$1" "$hz_state/lock/$1" 2>/dev/null || { [ -d "$hz_state/lock" ] && mv "$hz_own/$1" "$hz_state/lock/$1"; }
}
# Removes the folder of the lock, unless another system has a generation in it.
hz_leave() {
  rmdir "$hz_state/lock" 2>/dev/null || [ ! -d "$hz_state/lock" ] || {
    set -- "$hz_state"/lock/*/
    [ -d "$1" ] || rmdir "$hz_state/lock"
  }
}
hz_take() { # run marker generation id description control-hosts, this one last
  umask 022
  hz_own=$hz_state/run.$1
  # Each program takes about a millisecond, so there are few.
  [ -d "$hz_state" ] || mkdir -p "$hz_state" || return
  if [ ! -s "$hz_state/id" ]; then
    hz_line "$4" >"$hz_state/id.$3" || return
    ln "$hz_state/id.$3" "$hz_state/id" 2>/dev/null
    rm -f "$hz_state/id.$3"
    [ -s "$hz_state/id" ] || { echo "the node's identity could not be written to $hz_state/id"; return 1; }
    hz_sync "$hz_state/id" "$hz_state"
  fi
  # An earlier try may have entered the lock, and then found the disk full.
  if [ ! -d "$hz_state/lock/$3" ]; then
    # The mode is that of the last folder. The one above it is only for its owner.
    umask 077
    mkdir -p -m 711 "$hz_own/$3" || return
    umask 022
    hz_line "$1
$5" >"$hz_own/$3/info" && hz_line "$hz_lib$hz_leader" >"$hz_own/$3/leader" &&
      hz_line "${hz_keys-}" >"$hz_own/$3/keys" || return
    # A power cut must not leave a lock without a name.
    hz_sync "$hz_own/$3/info" "$hz_own/$3/keys"
  fi
  hz_tries=0
  until [ -d "$hz_state/lock/$3" ]; do
    if mkdir "$hz_state/lock" 2>/dev/null; then
      hz_enter "$3" && break
      [ ! -d "$hz_state/lock" ] || return
      continue
    fi
    if [ ! -d "$hz_state/lock" ]; then
      mkdir "$hz_state/lock" || return
      rmdir "$hz_state/lock"
      continue
    fi
    if hz_barred "$1" "$6"; then
      rm -rf "${hz_own:?}/$3"
      return
    elif [ -n "$hz_g" ]; then
      hz_old=${hz_g##*/}
      if mv "$hz_g" "$hz_own/gen.$hz_old" 2>/dev/null; then
        hz_enter "$3" && break
        [ ! -d "$hz_state/lock" ] || return
      fi
      [ ! -d "$hz_g" ] || { mv "$hz_g" "$hz_own/gen.$hz_old"; return 1; }
    elif [ -n "$hz_beside" ]; then
      hz_enter "$3" && break
      [ ! -d "$hz_state/lock" ] || return
    else
      # Another run is between two steps of taking or releasing the lock. If it has crashed there,
      # the empty lock is free.
      hz_tries=$((hz_tries + 1))
      sleep 1
      if [ "$hz_tries" -gt 1 ]; then rmdir "$hz_state/lock" 2>/dev/null; fi
    fi
    if [ "$hz_tries" -gt 5 ]; then echo "the lock $hz_state/lock is neither free nor held"; return 1; fi
  done
  # Two related runs meet here if one of them was frozen for seconds between its mkdir and its mv, or if
  # both came in beside another system. The later one gives up, or both do.
  for hz_x in "$hz_state"/lock/*; do
    if [ -d "$hz_x" ] && [ "$hz_x" != "$hz_state/lock/$3" ] && hz_related "$hz_x"; then
      mv "$hz_state/lock/$3" "$hz_own/gen.$3" && hz_leave
      hz_generation
      hz_line "held ${hz_w:-a run that began at the same moment}"
      return
    fi
  done
  hz_station "$1"
  case " $6 " in
  *" ${hz_s:-${6##* }} "*) ;;
  *)
    mv "$hz_state/lock/$3" "$hz_own/gen.$3" && hz_leave && hz_line "taken it went on with $hz_v"
    return
    ;;
  esac
  hz_line "${6##* }
$5
$hz_z" >"$hz_own/station" || return
  hz_number "$hz_state/lock/$3" || return
  hz_e=$hz_own/marker
  if [ ! -s "$hz_own/marker" ]; then hz_line "$2" >"$hz_own/marker" || return; hz_e=; fi
  if [ -e "$hz_own/broken" ] || [ -e "$hz_own/finished" ]; then rm -f "$hz_own/broken" "$hz_own/finished"; fi
  hz_sync "$hz_state/lock/$3/turn" "$hz_own/marker" "$hz_own/station" "$hz_own" "$hz_state" "$hz_state/lock"
  hz_line ours
  if [ -n "$hz_e" ]; then hz_later; fi
  if [ -s "$hz_own/plan" ]; then hz_line plan; fi
}
# Sets hz_t to the turn of a generation. False if it has none.
hz_turn() { # generation
  hz_t=
  { read -r hz_t <"$1/turn"; } 2>/dev/null
  case $hz_t in '' | *[!0-9]*) return 1 ;; esac
}
# Gives the new generation the highest turn, and sets hz_m to it. Turns order the generations without a
# clock. Older versions of hawiz write none: what they have left since the last turn shares the next one.
hz_number() { # generation
  hz_m=0 hz_y=$1
  set --
  for hz_x in "$hz_state"/run.*/gen.*; do
    if hz_turn "$hz_x"; then
      [ "$hz_t" -le "$hz_m" ] || hz_m=$hz_t
    elif [ -d "$hz_x" ]; then
      set -- "$@" "$hz_x/turn"
    fi
  done
  if [ "$#" -gt 0 ]; then
    hz_m=$((hz_m + 1))
    # The record of an old run may be removed at this moment.
    for hz_x; do hz_line "$hz_m" >"$hz_x"; done 2>/dev/null
    hz_sync "$@"
  fi
  hz_m=$((hz_m + 1))
  hz_line "$hz_m" >"$hz_y/turn"
}
hz_stepped() { # generation: true if a step was started in it
  for hz_a in "$1"/*.go; do
    if [ -e "$hz_a" ] && [ ! -s "$hz_a" ]; then return 0; fi
  done
  return 1
}
# Lists other runs that started a step here after this run's last one. If this run has none, after
# its first visit here. Within one turn only the times of the files can tell.
hz_later() {
  hz_y=$hz_own/marker hz_z=0
  for hz_x in "$hz_own"/gen.*; do
    hz_turn "$hz_x" || continue
    [ "$hz_t" -ge "$hz_m" ] || hz_m=$hz_t
    if [ "$hz_t" -gt "$hz_z" ] && hz_stepped "$hz_x"; then hz_z=$hz_t; fi
  done
  [ "$hz_z" = 0 ] || hz_m=$hz_z
  for hz_d in "$hz_state"/run.*; do
    [ "$hz_d" != "$hz_own" ] || continue
    for hz_x in "$hz_d"/gen.*; do
      if hz_turn "$hz_x" && [ "$hz_t" -lt "$hz_m" ]; then continue; fi
      if hz_related "$hz_x" && hz_stepped "$hz_x" && { [ "$hz_t" != "$hz_m" ] || hz_newer "$hz_x"; }; then
        hz_line "later ${hz_d##*/run.}"
        break
      fi
    done
  done
}
# True if a step of the generation is newer than this run's last one. hz_y keeps that one.
hz_newer() { # generation
  if [ "$hz_z" != 0 ]; then
    hz_z=0
    for hz_a in "$hz_own"/gen.*/*.go; do
      if [ -e "$hz_a" ] && [ -n "$(find "$hz_a" -prune -size 0 -newer "$hz_y")" ]; then hz_y=$hz_a; fi
    done
  fi
  [ -n "$(find "$1" -name '*.go' -size 0 -newer "$hz_y" 2>/dev/null)" ]
}
# Sets hz_x to the answer of hz_take, which gets the same arguments.
hz_obtain() {
  hz_room
  until hz_x=$(hz_take "$@" 2>&1); do
    hz_relieve && continue
    # The run goes on without this lock, and would never release it. That of an interrupted run stays.
    set -- "$hz_state/lock/$3" "$hz_state/run.$1"/gen.*
    if [ -d "$1" ] && [ ! -d "$2" ]; then { rm -rf "$1" && hz_leave; } 2>/dev/null; fi
    return 1
  done
}
hz_lock() { # seq run marker generation id description control-hosts usual-folder
  hz_begin "$1"
  hz_no=$hz_why
  if hz_closed; then
    hz_line "closed $hz_v"
  elif hz_usual "$8" "$2"; then
    :
  elif [ -z "$hz_no" ] && hz_obtain "$2" "$3" "$4" "$5" "$6" "$7"; then
    hz_line "$hz_x"
    hz_gen=$hz_state/lock/$4
    [ -d "$hz_gen" ] || hz_gen=
    hz_gone=
    hz_beat
    hz_sandbox make-way >/dev/null 2>&1
  else
    hz_no=${hz_no:-$hz_x}
    # A user who cannot write here may still read that another run has the lock.
    hz_barred "$2" "$7" || hz_line "impossible $hz_no"
  fi
  { read -r hz_id <"$hz_state/id"; } 2>/dev/null
  hz_line "id $hz_id"
  # Another run may have written system records since the greeting. While the lock is held, no other
  # run does.
  hz_registers
  hz_end "$1" 0
}
# Removes the output of a step that got a secret.
hz_hush() { # claim
  if [ -e "$1.secret" ]; then rm -f "$1".out* "$1".err*; fi
}
hz_release() { # directory for the record
  # Output that was never read.
  for hz_x in "$hz_g"/*.secret "$1"/gen.*/*.secret; do hz_hush "${hz_x%.secret}"; done
  hz_x=${hz_g##*/}
  mv "$hz_g" "$1/gen.$hz_x" && hz_leave
}
hz_who() { # seq usual-folder
  hz_begin "$1"
  if hz_closed; then
    hz_line "closed $hz_v"
  elif hz_generation; then
    hz_line "run $hz_r" && hz_line "held $hz_w"
  else
    hz_usual "$2" ''
  fi
  for hz_d in "$hz_state"/run.*/broken; do
    { IFS= read -r hz_y <"$hz_d"; } 2>/dev/null || continue
    hz_d=${hz_d%/broken}
    for hz_x in "$hz_d"/gen.*; do
      hz_related "$hz_x" || continue 2
      # Only its owner can list a generation.
      if [ ! -r "$hz_x" ] || hz_stepped "$hz_x"; then hz_line "stepped ${hz_d##*/run.}"; fi
    done
    hz_line "broken ${hz_d##*/run.} $hz_y"
  done
  hz_last
  hz_end "$1" 0
}
# Names the newest run of this system that has started a step here. The name of a run begins with its time.
hz_last() {
  set --
  for hz_x in "$hz_state"/run.*/gen.*; do set -- "$hz_x" "$@"; done
  for hz_x; do
    if [ -s "$hz_x/keys" ] && hz_related "$hz_x" && hz_stepped "$hz_x"; then
      hz_x=${hz_x%/*}
      hz_line "last ${hz_x##*/run.}"
      return
    fi
  done
}
hz_unlock() { # seq run generation
  hz_begin "$1"
  hz_gen='' hz_gone=''
  hz_y=
  hz_g=$hz_state/lock/$3
  if [ -d "$hz_g" ]; then
    [ -z "$hz_tight" ] || hz_room
    if hz_release "$hz_state/run.$2" 2>&1; then
      hz_y=$hz_state/run.$2/finished
      true >"$hz_y"
      hz_sync "$hz_state/run.$2/gen.$3/journal" "$hz_state/run.$2" "$hz_state"
    else
      echo failed
    fi
  fi
  # Data and logs fill /var. A state directory elsewhere, such as in a home, gets no reserve.
  case $hz_y in /var/lib/*) [ -s "$hz_state/reserve/10" ] || hz_refill >/dev/null 2>&1 ;; esac
  hz_end "$1" 0
  # The id of a run begins with its date, so this is done by the first run of a day.
  set -- "$hz_state/run.${2%%-*}"-*/finished
  if [ -n "$hz_y" ] && [ "$#" = 1 ]; then hz_tidy "$hz_y" >/dev/null 2>&1 & fi
}
# Removes the records of runs that ended more than 30 days ago. Nobody waits for it.
hz_tidy() { # the record of the run that has just ended
  for hz_x in "$hz_state"/run.*/finished; do
    if [ "$hz_x" != "$1" ]; then set -- "$@" "$hz_x"; fi
  done
  [ "$#" -gt 1 ] || return 0
  # The next lock may write a turn into a folder that is being removed.
  find "$@" -prune -mtime +30 | while IFS= read -r hz_x; do rm -rf "${hz_x%/finished}" || rm -rf "${hz_x%/finished}"; done
}
hz_ours() { # seq
  hz_beat
  hz_begin "$1"
  if [ -n "$hz_gone" ]; then hz_line "taken$hz_gone"; fi
  hz_end "$1" 0
}
hz_taken() { # generation: hz_v, who took its lock away
  hz_v=
  for hz_x in "$hz_state"/run.*/gen."$1"/broken; do
    { IFS= read -r hz_v <"$hz_x"; } 2>/dev/null
  done
  hz_v="the lock was taken over${hz_v:+; $hz_v}"
  if hz_generation; then hz_v="$hz_v; it is held by $hz_w"; fi
}

# --- the replica --------------------------------------------------------------------------------------------------------
# The replica of the run's journal is in the generation, so that a run that has lost its lock cannot
# write into a later replica. It has no answer and never stops a step. If a piece is missing, the
# numbers of the lines show it, and hz_torn makes the next step report it.
hz_torn=
hz_copy() { # run generation lines
  hz_x=$hz_state/lock/$2
  # The last records of a run arrive after it has released the lock, and only then.
  if [ ! -d "$hz_x" ]; then
    [ -e "$hz_state/run.$1/finished" ] || return 0
    hz_x=$hz_state/run.$1/gen.$2
  fi
  { hz_put "\n$3" >>"$hz_x/journal"; } 2>/dev/null || hz_torn=1
}
hz_plan() { # run text
  hz_x=$hz_state/run.$1/plan
  { hz_put "$2" >"$hz_x.$$" && mv "$hz_x.$$" "$hz_x" || rm -f "$hz_x.$$"; } 2>/dev/null
  (hz_sync "$hz_x" "${hz_x%/*}" </dev/null >/dev/null 2>&1 &)
}

# --- system records ---------------------------------------------------------------------------------------------------
# STATE/system.NAME says which node is active in a system, and what is owed. It begins with its
# epoch. An older record never replaces a newer one.
hz_inscribe() { # seq name epoch text
  hz_begin "$1"
  hz_y=$hz_state/system.$2
  hz_v=0
  { read -r hz_x hz_v <"$hz_y"; } 2>/dev/null
  if [ "${hz_v:-0}" -gt "$3" ]; then
    hz_line "newer $hz_v"
  elif hz_replace "$hz_y" "$4"; then
    echo written
  else
    hz_line "failed $hz_x"
  fi
  hz_end "$1" 0
}
hz_replace() { # file text: hz_x, why it failed
  until hz_x=$( (umask 022 && hz_put "$2" >"$1.new" && hz_sync "$1.new" && mv "$1.new" "$1" && hz_sync "$hz_state") 2>&1); do
    hz_relieve || return
  done
}
