# shellcheck shell=sh
# Whether the node has what a sandbox needs, and room for it. All sizes are in KiB.

LEAST_MEMORY=262144

available_memory() { awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo; }

# spare_space PATH: what is free beyond the node's reserve, which is a tenth of the file system or 2 GiB.
spare_space() { stat -f -c '%a %b %S' "$1" | awk '{ r = $2 * $3 / 10240; printf "%.0f\n", $1 * $3 / 1024 - (r > 2^21 ? 2^21 : r) }'; }

# Prints what the node is about to run out of.
shortage() {
  [ "$(available_memory)" -gt $((memory / 2)) ] || { echo "the node is short of memory"; return; }
  while IFS= read -r place; do
    [ "$(spare_space "${place%/*}/")" -gt 0 ] || { echo "the disk with ${place%/*}/ is nearly full"; return; }
  done <"$home/places"
}

# real_folders LINES: without links, and without those that are in another one.
real_folders() {
  all=$(printf '%s\n' "$1" | while IFS= read -r folder; do
    case $folder in '') continue ;; /*) ;; *) die "the folder $folder is no absolute path" ;; esac
    [ -d "$folder" ] || die "there is no folder $folder"
    folder=$(readlink -f "$folder")
    case $(readlink -m "$home") in "${folder%/}"/*) die "$folder holds the state directory of hawiz, so it cannot be copied" ;; esac
    printf '%s/\n' "$folder"
  done) || exit
  printf '%s\n' "$all" | sort -u | awk 'NF && (top == "" || index($0, top) != 1) { top = $0; print substr($0, 1, length($0) - 1) }'
}

# disk_for FOLDER FOLDERS: sets `disk` to the folder below which its copy is made, and `type` to the file system of both.
# Snapshots and reflinks need the folder's own file system, but no copy may lie among the data or on a share.
disk_for() {
  disk=$home
  while [ ! -d "$disk" ]; do disk=$(dirname "$disk"); done
  found=$(findmnt -n -o FSTYPE,TARGET -T "$1" | tail -n 1)
  type=${found%% *} top=/${found#*/}
  case $type in ext? | xfs | btrfs | zfs | bcachefs | f2fs) ;; *) type=; return 0 ;; esac
  [ "$top" != "$(findmnt -n -o TARGET -T "$disk" | tail -n 1)" ] || return 0
  if [ -w "$top" ] && ! printf '%s\n' "$2" | grep -qxF -- "$top"; then disk=$top; else type=; fi
}

# fits FOLDERS: changes nothing.
fits() {
  [ "$(id -u)" = 0 ] || die "a sandbox needs root: set \`become\` for this node"
  for tool in unshare nsenter pivot_root findmnt flock setsid ionice prlimit ip; do
    command -v "$tool" >/dev/null || die "a sandbox needs the program $tool"
  done
  said=$(unshare --user --mount --net --uts --ipc --cgroup --pid --fork true 2>&1) ||
    die "a sandbox needs namespaces, also those for users (sysctl user.max_user_namespaces): $said"
  grep -qw overlay /proc/filesystems || unshare --mount mount -n -t overlay -o lowerdir=/etc:/usr overlay /etc 2>/dev/null ||
    die "a sandbox needs the kernel's module overlay. A line in /etc/modprobe.d may turn it off"
  ! grep -qs 1 /sys/fs/selinux/enforce ||
    echo "warning: SELinux does not confine the services in a sandbox. A wrong label or port passes a drill, and fails a failover" >&2
  refuse_other_drill
  refuse_if_locked
  memory=$(($(available_memory) / 2))
  [ "$memory" -ge "$LEAST_MEMORY" ] || die "$((memory / 512)) MiB of memory are available, and a drill needs $((LEAST_MEMORY / 512))"
  folders=$(real_folders "$1")
  needs=$(printf '%s\n' "$folders" | while IFS= read -r folder; do
    [ -n "$folder" ] || continue
    disk_for "$folder" "$folders"
    size=0
    [ "$type" = btrfs ] || size=$(du -sk "$folder" 2>/dev/null | cut -f 1)
    printf '%s\t%s\t%s\n' "$size" "$(spare_space "$disk")" "$disk"
  done)
  printf '%s\n' "$needs" | awk -F '\t' -v "memory=$memory" '
    NF { need[$3] += $1; spare[$3] = $2; sum += $1 }
    END {
      for (disk in need) if (need[disk] >= spare[disk]) {
        printf "the copy needs %d MiB below %s: free %d MiB there\n", need[disk] / 1024, disk, (need[disk] - spare[disk]) / 1024 + 1
        exit 1
      }
      printf "it needs about %d MiB of disk and may use %d MiB of memory\n", sum / 1024 + 1, memory / 1024
    }'
}
