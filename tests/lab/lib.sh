# Names and places of the lab, and the few things that more than one of its scripts does.
#
# Everything that is started here must be found and ended again, also after a crash and by another
# process; so the names are defined in one place. Read with `.`; `here` must be set to this folder.
#
# Everything made at run time bears the run's token: network namespaces hzlab-TOKEN-*, cgroups hzlab-TOKEN-*, files in the
# run's folder. Nothing is ever signalled but a process whose pid and start time were recorded here.

lab_dir=${HAWIZ_LAB_DIR:-${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/hawiz-lab}
# The layer is made anew when what it is made of has changed.
lab_recipe=$(cat "$here/prepare" "$here/layer.sql" | cksum)
lab_layer=$lab_dir/layer-${lab_recipe%% *}
lab_system=${HAWIZ_LAB_SYSTEM-}
# Other hosts than the usual ones of the world.
lab_wanted=${HAWIZ_LAB_NODES-}
lab_stations='station1 station2'
# A node of the site file three.toml that no host stands for.
lab_absent=absent

# Reads the world: which hosts there are, their addresses, and what is on them before they boot. `worlds/NAME/world.sh` sets
# lab_nodes and lab_gateway, and has address NODE, binds RUN NODE, furnish_run RUN, furnish NODE ROOT; beside it lie the site
# file `hawiz.toml`, and in `guest` files for every host.
world() { # name
  lab_world=$here/worlds/$1
  [ -e "$lab_world/world.sh" ] || die "there is no world \`$1\`"
  # shellcheck disable=SC1091
  . "$lab_world/world.sh"
  lab_nodes=${lab_wanted:-$lab_nodes}
  system
}
# Reads the operating system of the hosts, if it is not Debian 12: its suite, its packages, and which hosts are virtual machines.
system() {
  lab_machines=
  [ -n "$lab_system" ] || return 0
  if [ "$lab_system" = el-9 ]; then
    lab_layer=$lab_dir/el-9-$(cd "$here" && find el-9 -type f ! -name worlds.sh | LC_ALL=C sort | xargs cat prepare layer.sql | cksum | cut -d ' ' -f 1)
    # shellcheck disable=SC1091
    . "$here/el-9/worlds.sh"
    return 0
  fi
  lab_packages=systemd,systemd-sysv,dbus,iproute2,iputils-ping,iputils-arping,procps,netbase,rsync,postgresql,openssh-server,openssh-client,curl,python3
  case $lab_system in
    debian-11) lab_suite=bullseye ;;
    debian-13) lab_suite=trixie ;;
    managers) lab_suite=trixie lab_packages=$lab_packages,sudo,libpam-systemd,network-manager,firewalld ;;
    uutils) lab_suite=testing lab_packages=$lab_packages,rust-coreutils,sudo-rs,util-linux-extra ;;
    machine)
      lab_suite=trixie lab_machines=${HAWIZ_LAB_MACHINES:-$lab_nodes}
      lab_packages=$lab_packages,udev,linux-image-cloud-amd64,selinux-policy-default,policycoreutils,nfs-kernel-server ;;
    *) die "there is no system \`$lab_system\`" ;;
  esac
  lab_layer=$lab_dir/$lab_system-$(echo "$lab_recipe $lab_suite $lab_packages" | cksum | cut -d ' ' -f 1)
  # From version 256 on, systemd needs cgroup v2.
  [ "$lab_suite" = bullseye ] || export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
}
furnish_system() { :; }
is_machine() { case " $lab_machines " in *" $1 "*) ;; *) return 1 ;; esac; }
# The world of a run.
world_of() { # run
  # (Without one it was torn down before it had any hosts.)
  lab_name=xcat
  { read -r lab_name <"$1/world"; } 2>/dev/null || :
  { read -r lab_system <"$1/system"; } 2>/dev/null || lab_system=
  { read -r lab_wanted <"$1/nodes"; } 2>/dev/null || lab_wanted=
  world "$lab_name"
}
# The address of a station: in the network of the world, from .201 on.
station_address() { # station
  echo "${lab_gateway%.*}.20${1#station}/${lab_gateway#*/}"
}

say() { printf 'lab: %s\n' "$*" >&2; }
die() { say "$*"; exit 1; }

# The start time of a process: with its pid, the name of one process and no other.
born() { # pid
  born_line=
  { read -r born_line <"/proc/$1/stat"; } 2>/dev/null || return 1
  # shellcheck disable=SC2086
  set -- ${born_line##*) }
  # A zombie has ended.
  [ "$1" != Z ] || return 1
  echo "${20}"
}
# Is the process of a note (`PID START`) still there?
lives() { # file
  note_pid='' note_born=''
  { read -r note_pid note_born <"$1"; } 2>/dev/null
  [ -n "$note_pid" ] && [ "$(born "$note_pid")" = "$note_born" ]
}
# Which processes can be seen from here.
pid_space() { readlink /proc/self/ns/pid; }
# Kills the process of a note, and waits until it is gone. The end of a host may wait for a busy disk.
finish() { # file
  tries=0
  while lives "$1" && [ "$tries" -lt 1200 ]; do
    kill -KILL "$note_pid" 2>/dev/null
    sleep 0.05
    tries=$((tries + 1))
  done
  ! lives "$1" && rm -f "$1"
}

# Starts a program that lives as long as the run: it is noted in `started`, where `down` finds it.
start() { # run name command...
  start_note=$1/started/$2
  mkdir -p "$1/started"
  shift 2
  setsid "$@" </dev/null >"$start_note.log" 2>&1 &
  echo "$! $(born $!)" >"$start_note"
}

# The roots of the cgroup hierarchies that systemd uses: unified, or both of a hybrid.
cgroup_roots() {
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then echo /sys/fs/cgroup; return; fi
  for root in /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
    if [ -d "$root" ]; then echo "$root"; fi
  done
}

# How a node loses its power, for a site file. The default deadline is short, for the tests with a device that hangs.
fence_of() { # run node
  printf '[nodes.%s.fence]\nagent    = "%s/fence_lab"\n' "$2" "$here"
  printf 'options  = { ip = "%s", plug = "%s", username = "admin", password = "sesame" }\n' "$1" "$2"
  printf 'deadline = "%s"\n\n' "${HAWIZ_LAB_FENCE_DEADLINE:-10s}"
}
