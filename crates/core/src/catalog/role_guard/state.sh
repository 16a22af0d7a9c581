# shellcheck shell=sh disable=SC3043 # All shells of the nodes know `local`.
# What hawiz keeps on this node: the lock and the system record.

export LC_ALL=C PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
umask 022
run=/run/hawiz-$name
own_lock=$state/lock/boot-$name
# It exists from the normal stop of a volatile primary until its next start.
saved=$state/stopped-$name

die() { printf '%s\n' "$*" >&2; exit 1; }

# A generation of the lock concerns this system if they share a key, or if it has none.
is_related() { # GENERATION
  theirs=$(cat "$1/keys" 2>/dev/null)
  [ -n "$theirs" ] && [ -n "$keys" ] || return 0
  for key in $keys; do
    case " $theirs " in *" $key "*) return 0 ;; esac
  done
  return 1
}

# lock_holder [GENERATION]: prints who has the lock, unless it is that generation.
lock_holder() {
  for generation in "$state"/lock/*; do
    if [ -d "$generation" ] && [ "$generation" != "${1-}" ] && is_related "$generation"; then
      sed -n 2p "$generation/info" 2>/dev/null | grep . || echo 'a run of hawiz'
      return 0
    fi
  done
  return 1
}

# The caller looks for another holder afterwards, as a run does. One of the two then sees the other.
take_lock() {
  mkdir -p "$state/lock" "$state/boot-$name" &&
    printf '%s\n' "boot-$name" "the boot guard of $name on $node" >"$state/boot-$name/info" &&
    echo "$keys" >"$state/boot-$name/keys" && mv -T "$state/boot-$name" "$own_lock"
}

release_lock() {
  [ -d "$own_lock" ] || return 0
  rm -rf "$own_lock"
  rmdir "$state/lock" 2>/dev/null || :
}

# A record of hawiz 0.1 has no marks.
record_file() {
  local file
  for mark in $marks; do
    file=$(grep -lsx "mark $mark" "$state"/system.*) || :
    [ -z "$file" ] || { printf '%s\n' "${file%%"
"*}"; return; }
  done
  [ -e "$state/system.$record" ] && ! grep -qs '^mark ' "$state/system.$record" && echo "$state/system.$record"
}

# Prints `EPOCH ACTIVE UNFINISHED`. `-` stands for no node and no run, and `?` for a system that was never activated.
read_record() {
  file=$(record_file) || { echo '0 ? -'; return; }
  awk '{ is[$1] = $2 }
    END { print is["epoch"] + 0, (is["active"] != "" ? is["active"] : is["since"] != "" ? "-" : "?"), (is["unfinished"] != "" ? is["unfinished"] : "-") }' "$file"
}
