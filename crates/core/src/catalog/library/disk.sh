# shellcheck shell=sh
# Changes that outlive a power cut. The scripts of playbooks can call these functions too.

_disk_flush() {
  # PATH...: writes these files and folders to the disk, with their names; of a missing one, that it is gone
  _disk_last=
  for _disk_path; do
    shift
    case $_disk_path in /*) _disk_path=${_disk_path%/} ;; *) _disk_path=./${_disk_path%/} ;; esac
    if [ -r "$_disk_path" ] && { [ -f "$_disk_path" ] || [ -d "$_disk_path" ]; }; then set -- "$@" "$_disk_path"; fi
    _disk_path=${_disk_path%/*}/
    if [ -r "$_disk_path" ] && [ "$_disk_path" != "$_disk_last" ]; then set -- "$@" "$_disk_path"; fi
    _disk_last=$_disk_path
  done
  [ $# != 0 ] || return 0
  _disk_sync "$@"
}
_disk_sync() {
  # PATH...: flushes just these. Without -d, uutils waits for all file systems; with it, ext4 before Linux 5.10 may
  # leave a new name out. A `sync` that takes no files has no other way than to flush everything
  if [ -z "${_disk_how-}" ]; then case $(sync --version 2>&1) in *GNU*) _disk_how=-- ;; *) _disk_how=-d ;; esac; fi
  sync "$_disk_how" "$@" 2>/dev/null || sync -f "$@" 2>/dev/null || sync
}
_disk_write() {
  # FILE: replaces it by standard input, whole or not at all. Owner, mode, ACL and label stay, and so does a link to it
  [ ! -L "$1" ] || set -- "$(readlink -f "$1")"
  if [ -e "$1.hawiz-new" ] || [ -L "$1.hawiz-new" ]; then rm -f "$1.hawiz-new" || return; fi
  if { [ ! -e "$1" ] || cp -a "$1" "$1.hawiz-new"; } && cat >"$1.hawiz-new" && _disk_sync "$1.hawiz-new" &&
    mv -f "$1.hawiz-new" "$1"; then _disk_flush "$1"; else rm -f "$1.hawiz-new"; return 1; fi
}
_disk_write_from() {
  # FILE COMMAND...: replaces it by the output of the command, unless that fails. A pipe would hide the failure
  _disk_text=$(shift; set -e; "$@"; _disk_code=$?; echo .; exit "$_disk_code")
  # `||` would switch `set -e` off in the command.
  _disk_code=$?
  [ "$_disk_code" = 0 ] || return "$_disk_code"
  printf %s "${_disk_text%.}" | _disk_write "$1"
}
_disk_overwrite() {
  # FILE SOURCE: gives it the content of SOURCE in place, so that hard links and a mount of it stay. It is shortened
  # only afterwards: a power cut must not leave it empty
  cat "$2" 1<>"$1" && dd if=/dev/null of="$1" bs=1 seek=$(($(wc -c <"$2"))) 2>/dev/null && _disk_flush "$1"
}
_disk_is_network() {
  # TYPE, as findmnt prints it: whether several hosts can mount one such file system.
  # `stat -f` cannot tell FUSE mounts apart
  case $1 in
  nfs* | cifs | smb* | ceph | gfs* | gpfs | ocfs2 | lustre) ;;
  fuse.glusterfs | fuse.sshfs | fuse.ceph* | fuse.rclone | fuse.s3fs) ;;
  *) return 1 ;;
  esac
}
_disk_is_shared() {
  # PATH: whether it is on such a file system
  _disk_is_network "$(timeout 5 findmnt -n -o FSTYPE -T "$1" 2>/dev/null | tail -n 1)"
}
