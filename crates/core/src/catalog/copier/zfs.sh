# shellcheck shell=sh
# The folder is the mount point of a dataset, which is read-only on a standby. ZFS receives a snapshot whole or not at all.

dataset() { findmnt -n -o SOURCE -M "$folder" | tail -n 1; }

# A dataset is busy for a moment after it was unmounted.
patiently() {
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    if "$@" 2>/dev/null; then return 0; fi
    sleep 0.2
  done
  "$@"
}

check_file_system() {
  case $type in zfs | fuse.zfs) ;; *) die "$folder on $node is on $type, not on ZFS. Create or mount its dataset" ;; esac
  [ "$mounted_at" = "$folder" ] || die "$folder on $node is not the mount point of a dataset: zfs create -o mountpoint=$folder"
}

check_sendable() { :; }

# zfs-fuse obeys the property, but reports it as overridden.
is_writable() {
  case $(zfs get -H -o value,source readonly "$(dataset)"):$(findmnt -n -o FSTYPE -M "$folder") in
    on* | *temporary:fuse.zfs) return 1 ;;
  esac
}

make_writable() {
  if is_writable; then return 0; fi
  into=$(dataset)
  # With zfs-fuse the kernel may have cached files as they were before the last copy.
  if [ "$(findmnt -n -o FSTYPE -M "$folder")" = fuse.zfs ]; then
    patiently zfs umount "$into"
    patiently zfs mount "$into"
  fi
  zfs set readonly=off "$into"
}

make_read_only() { ! is_writable || zfs set readonly=on "$(dataset)"; }

# The names after `@` of all snapshots, also those of other programs, the oldest first.
all_snapshots() {
  of=$(dataset)
  listed=$(zfs list -H -t snapshot -o name -s createtxg -r "$of" 2>/dev/null) || listed=$(zfs list -H -t snapshot -o name -r "$of")
  printf '%s\n' "$listed" | of=$of@ awk 'index($0, ENVIRON["of"]) == 1 { print substr($0, length(ENVIRON["of"]) + 1) }'
}

list_snapshots() { all_snapshots | sed -n 's/^hawiz-\([0-9]*-[0-9]*\)$/\1/p'; }
make_snapshot() { zfs snapshot "$(dataset)@hawiz-$1"; }
remove_snapshot() { zfs destroy "$(dataset)@hawiz-$1"; }
stream() { zfs send ${2:+-i "@hawiz-$2"} "$(dataset)@hawiz-$1"; }

# Those after this one; all without one.
snapshots_after() { all_snapshots | if [ -n "$1" ]; then sed "0,/^hawiz-$1\$/d"; else cat; fi; }

refuse_other_snapshots() {
  other=$(snapshots_after "$1" | grep -v '^hawiz-[0-9]*-[0-9]*$' | head -n 1)
  [ -z "$other" ] ||
    die "a copy would destroy $(dataset)@$other on $node. Destroy it yourself, and let no program make snapshots on a standby"
}

keep_own_changes() { # SNAPSHOT
  refuse_other_snapshots "$1"
  if is_empty; then return 0; fi
  if [ -z "$1" ]; then keep_aside "$folder" '' "$TIMES"; return; fi
  clone=$(dataset) clone=${clone%%/*}/hawiz-base-$name
  if zfs list "$clone" >/dev/null 2>&1; then patiently zfs destroy "$clone"; fi
  zfs clone -o readonly=on -o mountpoint="$work/base" "$(dataset)@hawiz-$1" "$clone"
  keep_aside "$folder" "$work/base" "$TIMES"
  patiently zfs destroy "$clone"
}

# ZFS receives only on top of the newest snapshot.
go_back_to() { # SNAPSHOT
  each refuse_other_snapshots "$1"
  if [ -z "$1" ]; then
    # The content stays until the first snapshot has arrived.
    each remove_all
    snapshot=
    return 0
  fi
  if [ "$1" != "$snapshot" ] || [ "$epoch" != "${1%-*}" ]; then began='' epoch=${1%-*} mark=${1#*-} snapshot=$1; fi
  partial=1
  save
  each restore_if_behind
}

remove_all() { for old in $(list_snapshots); do remove_snapshot "$old"; done; }

restore() { ! list_snapshots | grep -qxF "$snapshot" || patiently roll_back "$(dataset)@hawiz-$snapshot"; }

# In a container, zfs-fuse rolls back and then fails to empty the kernel's cache. `make_writable` does that.
roll_back() {
  said=$(zfs rollback -r "$1" 2>&1) || case $said in 'drop_caches failed'*) ;; *) echo "$said" >&2; return 1 ;; esac
}

restore_if_behind() { if [ -z "$began" ] || [ -n "$(snapshots_after "$snapshot")" ]; then restore; fi; }

receive_folder() {
  refuse_if_active
  into=$(dataset)
  if [ -n "$snapshot" ]; then exec zfs receive -F "$into" >&2; fi
  case $(zfs get -H -o value encryption "$into" 2>/dev/null) in
    '' | - | off) ;;
    *) die "$into on $node is encrypted, and ZFS puts no first copy in the place of such a dataset. Use data = \"rsync\"" ;;
  esac
  # zfs-fuse often fails to replace a mounted dataset.
  trap 'mountpoint -q "$folder" || patiently zfs mount "$into"' EXIT
  trap 'exit 1' HUP PIPE TERM
  zfs umount "$into"
  sleep 0.2
  zfs receive -F "$into" >&2
}

finish_folder() { expect_snapshot; }

make_complete() {
  partial=
  save
  [ "$mark" = "$END" ] || each tidy
}
