# shellcheck shell=sh
# The file systems of the sandbox. Its pid 1 makes them in a mount namespace of its own, and then enters a user
# namespace. There the kernel keeps root from changing these mounts, and from all that has no namespace: devices,
# modules, the clock.

# The node's mount points with files, the outer ones first.
mount_points() {
  awk '$3 !~ /^(autofs|nsfs|proc|sysfs|devtmpfs|devpts|cgroup2?|rpc_pipefs|hugetlbfs|mqueue|fuse.lxcfs)$/ &&
    $2 !~ /^\/((proc|sys|dev)(\/|$)|run\/(systemd|user|credentials|host|docker|containerd|netns|snapd)(\/|$))/ &&
    $2 !~ /^\/var\/lib\/(docker|containers|kubelet)\/./ { print $2 }' /proc/self/mounts | sort -u | sed 's/\\/\\0/g'
}

# cover PATH: the sandbox reads the node's files there, and its writes stay in memory. A socket or a FIFO below an
# overlay does not lead to its server. A share that does not answer must not hold the drill.
# shellcheck disable=SC2016
cover() {
  layer=$((layer + 1))
  if [ -f "$root$1" ] && [ ! -L "$root$1" ]; then
    [ ! -f "$1" ] || cp -p "$1" "$root$1"
    return
  fi
  timeout -s KILL 10 sh -ec 'mkdir "$3" "$3/node" "$3/up" "$3/work"
    mount -n --bind "$1" "$3/node"
    chown --reference="$1" "$3/up"
    chmod --reference="$1" "$3/up"
    options="nodev$4,lowerdir=$3/node,upperdir=$3/up,workdir=$3/work"
    case $4:$(stat -f -c " %a/%b %d/%c" "$1") in
      ,ro*) ;;
      *" 0/"[1-9]*) options=ro,$options; printf "note: %s is full, so the sandbox cannot write there\n" "$1" ;;
    esac
    # Without this option no folder of the node can be renamed. Older kernels lack it.
    mount -n -t overlay -o "$options,redirect_dir=on" hawiz-drill "$2" || mount -n -t overlay -o "$options" hawiz-drill "$2"' \
    sh "$1" "$root$1" "$layer" "$(restrictions "$1")"
}

# restrictions MOUNT-POINT
restrictions() {
  findmnt -n -o VFS-OPTIONS -M "$1" | tail -n 1 |
    awk -F , '{ for (i = 1; i <= NF; i++) if ($i ~ /^(ro|noexec|nosuid)$/) printf ",%s", $i }'
}

# Prints the folders that systemd keeps below `private`, because their units have a dynamic user.
# systemd does not answer a process of the sandbox, so this runs before.
private_folders() {
  case $folder in /var/lib/* | /var/cache/* | /var/log/*) ;; *) return 0 ;; esac
  grep -rlsiE '^ *DynamicUser *= *(yes|true|on|1)' /etc/systemd/system /run/systemd/system /usr/lib/systemd/system /lib/systemd/system |
    sed 's|[.]service[.]d/[^/]*$|.service|; s|.*/||' | sort -u | while read -r unit; do
    case $unit in *@.service) unit=${unit%.service}${folder##*/}.service ;; esac
    systemctl show -p StateDirectory -p CacheDirectory -p LogsDirectory -- "$unit" 2>/dev/null || :
  done | awk -F '[= ]' '{ for (i = 2; i <= NF; i++) if ($i != "") print "/var/" ($1 ~ /^S/ ? "lib" : $1 ~ /^C/ ? "cache" : "log") "/" $i }'
}

# At the first start systemd moves such a folder, which it cannot do with a mount point. So the sandbox does it before.
move_to_private() {
  grep -qsxF -- "$folder" "$home/private" || return 0
  below=${folder#/var/*/} top=${folder%"/$below"}
  [ -d "$root$top/private" ] || mkdir -m 700 "$root$top/private"
  mkdir -p "$root$top/private/$below"
  rm -rf --one-file-system "$root$folder"
  ln -sr "$root$top/private/$below" "$root$folder"
  folder=$top/private/$below
}

bind_copy() {
  move_to_private
  [ -d "$root$folder" ] || mkdir -p "$root$folder"
  mount -n --bind -o nodev "$copy" "$root$folder"
}

make_dev() {
  mount -n -t tmpfs -o mode=755,size=16m hawiz-drill "$root/dev"
  cd "$root/dev" || exit
  mkdir pts shm mqueue old
  for device in null zero full random urandom; do
    cp -a "/dev/$device" . 2>/dev/null || { : >"$device" && mount -n --bind "/dev/$device" "$device"; }
  done
  mount -n -t devpts -o newinstance,ptmxmode=666,mode=620 hawiz-drill pts
  # A database may fail if this one is small, so it has the node's size.
  size=$(findmnt -n -b -o SIZE -M /dev/shm | tail -n 1 | tr -d ' ')
  mount -n -t tmpfs -o "mode=1777,size=${size:-64m}$(restrictions /dev/shm)" hawiz-drill shm
  ln -s pts/ptmx /proc/self/fd .
  for link in 0:stdin 1:stdout 2:stderr; do ln -s "fd/${link%:*}" "${link#*:}"; done
  mkfifo -m 600 hawiz-boot
  cp "$program" sandbox
}

# Many files of /proc and /sys change the node's kernel, and ask only for uid 0.
make_proc() {
  mount -n -t proc -o nosuid,nodev,noexec hawiz-drill "$root/proc"
  mount -n --bind "$root/proc/sys/net" "$root/dev/old"
  for part in sys sysrq-trigger irq bus fs acpi scsi driver dynamic_debug; do
    [ ! -e "/proc/$part" ] || mount -n --bind -o ro "$root/proc/$part" "$root/proc/$part"
  done
  mount -n --move "$root/dev/old" "$root/proc/sys/net"
  LIBMOUNT_FORCE_MOUNT2=always mount -n -t sysfs -o ro,nosuid,nodev,noexec hawiz-drill "$root/sys"
}

# Runs as pid 1.
# shellcheck disable=SC2016
build() {
  register init
  [ "$$" = 1 ] || die "this is not the sandbox"
  echo 1000 >/proc/self/oom_score_adj
  # In the user namespace no unit can raise a hard limit.
  for limit in "nofile=:$(cat /proc/sys/fs/nr_open)" memlock=:unlimited nproc=:unlimited; do
    prlimit --pid 1 "--$limit" 2>/dev/null || :
  done
  read -r memory <"$home/memory"
  points=$(mount_points)
  mount -n -t tmpfs -o "size=$((memory / 2))k" hawiz-drill "$home/layers"
  cd "$home/layers" || exit
  root=$PWD/root layer=0
  mkdir "$root"
  cover /
  set -f
  for point in $points; do
    point=$(printf %b "$point")
    [ "$point" = / ] || cover "$point" 2>/dev/null || note "the sandbox cannot read $point, so it is empty there"
  done
  each bind_copy
  make_dev
  make_proc
  cd "$root" || exit
  pivot_root . dev/old
  umount -n -l /dev/old
  exec unshare --user --mount --propagation unchanged --net --uts --ipc --cgroup \
    sh -c 'read -r init </dev/hawiz-boot && exec env -i container=hawiz PATH="$PATH" sh /dev/sandbox init "$init"' >/dev/null 2>&1
}
