# shellcheck shell=sh
# Starts the sandbox, runs commands in it, and starts its own systemd.

# Makes the sandbox. Its pid 1 then waits for `boot`, so no program of the node has started yet.
start() {
  read -r token <"$home/token"
  read -r memory <"$home/memory"
  mkdir "$home/layers"
  set -- unshare --mount --pid --fork sh "$program" build
  if has_systemd; then
    each private_folders >"$home/private"
    set -- systemd-run --quiet --scope --collect "--unit=hawiz-drill-$token" -p Delegate=yes -p "MemoryMax=${memory}K" \
      -p MemorySwapMax=0 -p CPUWeight=20 -p IOWeight=20 -p TasksMax=4096 -p KillSignal=SIGKILL "$@"
  fi
  setsid nice -n 5 "$@" </dev/null >"$home/log" 2>&1 &
  until lives init && ! [ "/proc/$pid/ns/user" -ef /proc/self/ns/user ]; do
    identify $! || die "the sandbox cannot be made: $(grep -v '^note: ' "$home/log" | tail -n 3)"
    sleep 0.02
  done
  grep '^note: ' "$home/log" >&2 || :
  # Each user stays the same, so that owners and modes have their effect.
  for map in uid_map gid_map; do awk '{ print $1, $1, $3 }' "/proc/self/$map" >"/proc/$pid/$map"; done
  groups=$(grep -E "^(0:|[0-9]+:name=systemd):.*/hawiz-drill-$token.scope\$" "/proc/$pid/cgroup" | sort -n | head -n 1)
  # What follows removes files. They must be those of the sandbox.
  test_mounts
  flock "$home/hosts" true
  inside sh /dev/sandbox furnish "$(interfaces)" "$(settings)" "$groups" <"$home/hosts"
  copy_firewall
}

# The folders of the control groups of the sandbox's pid 1.
control_groups() {
  while IFS=: read -r _ kind path; do
    case $path in */hawiz-drill-*) ;; *) continue ;; esac
    for top in "${kind#name=}" "${kind:-unified}"; do
      if [ -w "/sys/fs/cgroup/$top$path/cgroup.procs" ]; then printf '%s\n' "/sys/fs/cgroup/$top$path"; break; fi
    done
  done <"/proc/$pid/cgroup"
}

# inside COMMAND...: with the limits of the sandbox, and without the variables and open files of the login.
inside() (
  lives init || { echo "the sandbox does not run" >&2; exit 126; }
  for group in $(control_groups); do echo 0 >"$group/cgroup.procs"; done
  echo 1000 >/proc/self/oom_score_adj
  exec env -i "PATH=$PATH" LC_ALL=C "HOME=${HOME:-/root}" USER=root LOGNAME=root "_ran=${_ran-}" \
    nsenter -t "$pid" --user --mount --net --uts --ipc --pid --cgroup "$@" 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-
)

# In the sandbox. furnish INTERFACES SETTINGS CONTROL-GROUP; reads lines for /etc/hosts.
furnish() {
  { echo; cat; } >>/etc/hosts || :
  { rm -f /etc/resolv.conf && echo 'options timeout:1 attempts:1' >/etc/resolv.conf; } || :
  # Since util-linux 2.39, `mount` would make a writable one first, which the kernel refuses here.
  LIBMOUNT_FORCE_MOUNT2=always mount -n -t sysfs -o ro,nosuid,nodev,noexec hawiz-drill /sys
  mount -n -t mqueue hawiz-drill /dev/mqueue 2>/dev/null || :
  case $3 in
    0:*) mount -n -t cgroup2 hawiz-drill /sys/fs/cgroup ;;
    ?*)
      mount -n -t tmpfs -o mode=755 hawiz-drill /sys/fs/cgroup
      mkdir /sys/fs/cgroup/systemd
      mount -n -t cgroup -o none,name=systemd hawiz-drill /sys/fs/cgroup/systemd ;;
  esac
  make_network "$1" "$2"
  # These describe processes of the real node.
  for state in /run/systemd/* /run/udev /run/log /run/host /run/nscd /run/credentials /var/log/journal; do
    [ "$state" = /run/systemd/system ] || rm -rf "$state" 2>/dev/null || :
  done
  find /run /tmp -maxdepth 3 \( -type s -o -type f \( -name '*.pid' -o -name '*.lock' \) \) -delete 2>/dev/null || :
}

# In the sandbox: a unit starts what it depends on, but not the rest of a boot. Disks and the network are there already.
prepare_systemd() {
  for target in sysinit basic sockets timers paths local-fs remote-fs swap network network-pre network-online time-sync; do
    for units in /etc /run /lib /usr/lib; do
      set -- "$@" "$units/systemd/system/$target.target.wants" "$units/systemd/system/$target.target.requires"
    done
  done
  rm -rf "$@" 2>/dev/null || :
  # A unit that requires a mount must not start without it. The generator would drop the line of a device.
  if table=$(awk 'NF < 3 || $1 ~ /^#/ || $2 !~ /^\/./ || $4 ~ /automount/ { next }
    { print ($4 ~ /(^|,)r?bind(,|$)/ ? $1 : "none"), $2, $3, ($4 == "" ? "" : $4 ",") "noauto" }' /etc/fstab); then
    printf '%s\n' "$table" >/etc/fstab || :
  fi
  mkdir -p /run/systemd/system-generators
  for generator in /lib/systemd/system-generators/*; do
    case ${generator##*/} in
      systemd-sysv-generator | systemd-fstab-generator) ;;
      systemd-* | cloud-init* | netplan | zfs* | lvm* | nfs* | rpc*) : >"/run/systemd/system-generators/${generator##*/}" ;;
    esac
  done
  printf '%s\n' '[Unit]' 'Wants=basic.target systemd-journald.service systemd-journald-dev-log.socket dbus.socket' \
    'After=basic.target systemd-journald.service' AllowIsolate=yes >/run/systemd/system/hawiz-drill.target
}

# In the sandbox, as pid 1. init [SYSTEMD]
init() {
  if [ -n "$1" ]; then
    (set -- && prepare_systemd)
    exec "$1" --unit=hawiz-drill.target --log-target=journal
  fi
  # The shell collects the processes that have lost their parents.
  while :; do sleep 3600 & wait; done
}

# shellcheck disable=SC2016
boot() {
  systemd=
  if has_systemd; then systemd=$(readlink /proc/1/exe | sed 's/ (deleted)$//'); fi
  inside sh -c 'echo "$1" >/dev/hawiz-boot' sh "$systemd"
  [ -z "$systemd" ] || inside timeout 120 sh -c 'until systemctl -q is-active hawiz-drill.target 2>/dev/null; do sleep 0.03; done' ||
    die "systemd does not start in the sandbox"
}
