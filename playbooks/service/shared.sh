# _sv_in_share FOLDER COMMAND...: runs it, if necessary as the folder's owner. NFS gives root no rights by default (root_squash).
_sv_in_share() {
  sv_share=$1
  shift
  if "$@" 2>/dev/null; then return 0; fi
  sv_owner=$(stat -L -c %u:%g "$sv_share" 2>/dev/null) || sv_owner=0:0
  if [ "${sv_owner%:*}" = 0 ] || [ "$(id -u)" != 0 ] || ! command -v setpriv >/dev/null; then "$@"; return; fi
  setpriv --reuid "${sv_owner%:*}" --regid "${sv_owner#*:}" --clear-groups "$@"
}

# Whether the shared folders are there. An empty one on the node's own disk would start the service without its data.
_sv_has_folders() {
  printf '%s\n' "$folders" | while IFS= read -r sv_folder; do
    [ -n "$sv_folder" ] || continue
    sv_first=
    [ ! -d "$sv_folder" ] || sv_first=$(_sv_in_share "$sv_folder" find "$sv_folder/" -mindepth 1 -maxdepth 1 ! -name lost+found -print -quit) || exit 126
    if [ -z "$sv_first" ]; then
      echo "$sv_folder on $node is empty or missing. Is its storage mounted?" >&2
      exit 1
    fi
    sv_real=$(readlink -f "$sv_folder")
    sv_at=$(_host_mount "$sv_real" TARGET)
    sv_wanted=$(readlink -f "${mount:-$sv_at}")
    if [ "$sv_at" = / ] || [ "${sv_at#"$sv_wanted"}" = "$sv_at" ]; then
      echo "$sv_folder on $node is on $sv_at, not on ${mount:-shared storage}" >&2
      exit 1
    fi
  done
}

# _sv_each_mark COMMAND...: runs it for the source's mark in each folder.
_sv_each_mark() {
  printf '%s\n' "$folders" | while IFS= read -r sv_folder; do
    _sv_in_share "$sv_folder" "$@" -- "$sv_folder/.hawiz-mark-$from" >/dev/null || exit 1
  done
}

# Prints what this node mounts at `mount`, or how ZFS treats ACLs. A disk is known by its UUID. A share may have several names.
_sv_storage_facts() {
  [ "$data" != zfs ] || _sv_folders | while IFS= read -r sv_folder; do
    sv_value=$(zfs get -H -o value acltype "$sv_folder" 2>/dev/null) || continue
    _sv_fact warning "acltype of $sv_folder" "$sv_value" "this property is not copied: zfs set acltype=..."
  done
  [ "$data" = shared ] && [ -n "$mount" ] || return 0
  sv_source=${device:-$(findmnt -s -n -o SOURCE -M "$mount" 2>/dev/null | tail -n 1)}
  sv_disk=$(findfs "$sv_source" 2>/dev/null) || sv_disk=$sv_source
  if [ -b "$sv_disk" ] && sv_id=$(blkid -p -s UUID -o value "$sv_disk" 2>/dev/null) && [ -n "$sv_id" ]; then sv_source=UUID=$sv_id; fi
  _sv_fact required "storage for $mount" "$sv_source" "correct \`device\` or /etc/fstab, or accept this if it is the same storage"
}

# Adds a new mark to the storage, and prints it. The former ones stay, because other nodes expect them.
_sv_mark_storage() {
  sv_mark=$node-$(cat /proc/sys/kernel/random/uuid)
  # The service's user may own the mount point, so no link there is followed.
  [ ! -L "$mount/.hawiz-marks" ] && _sv_in_share "$mount" mkdir -p "$mount/.hawiz-marks/$sv_mark" &&
    _disk_flush "$mount/.hawiz-marks/$sv_mark" "$mount/.hawiz-marks" && echo "$sv_mark"
}

# _sv_expect_mark MARK: from now on this node starts the service only on storage with that mark.
_sv_expect_mark() {
  mkdir -p /var/lib/hawiz-folders && echo "$1" | _disk_write "/var/lib/hawiz-folders/$name.mark"
}

# Whether the mounted storage has that mark. A clone of the disk has its UUID and its folders, but no later mark.
_sv_has_mark() {
  sv_file=/var/lib/hawiz-folders/$name.mark
  if [ ! -s "$sv_file" ]; then echo "$node expects none before its first planned failover"; return 0; fi
  read -r sv_mark <"$sv_file" || return 126
  ! _sv_in_share "$mount" test -d "$mount/.hawiz-marks/$sv_mark" || return 0
  echo "$mount on $node lacks the mark of the last planned failover, so it is other storage or an older state." \
    "Mount the right storage there. If this is the right data, remove $sv_file" >&2
  return 1
}
