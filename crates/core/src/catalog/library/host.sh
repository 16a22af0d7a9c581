clock_is_right() {
  # is the clock synchronised, by the word of one of its keepers?
  _no=
  if command -v chronyc >/dev/null; then
    case $(chronyc -n tracking 2>&1) in
    *'Not synchronised'*) _no='chronyc: not synchronised' ;;
    *'Leap status     : '*) echo 'chronyc: synchronised'; return 0 ;;
    esac
  fi
  if command -v ntpstat >/dev/null; then
    _o=$(ntpstat 2>&1) || :
    case $_o in
    unsynchronised*) _no='ntpstat: unsynchronised' ;;
    synchronised*) printf '%s\n' "$_o" | head -n 1; return 0 ;;
    esac
  fi
  clock_is_right_by_others
}
clock_is_right_by_others() {
  # clock_is_right, where neither chronyc nor ntpstat says yes
  if command -v ntpq >/dev/null; then
    case $(ntpq -pn 2>&1) in
    *remote*refid*'
*'*) echo 'ntpq: synchronised to a peer'; return 0 ;;
    *remote*refid*) _no='ntpq: no peer is chosen' ;;
    esac
  fi
  if command -v timedatectl >/dev/null; then
    case $(timedatectl show -p NTPSynchronized 2>/dev/null || timedatectl status 2>&1) in
    *NTPSynchronized=yes* | *'ynchronized: yes'*) echo 'timedatectl: synchronised'; return 0 ;;
    *NTPSynchronized=no* | *'ynchronized: no'*) _no='timedatectl: not synchronised' ;;
    esac
  fi
  if [ -z "$_no" ]; then echo 'no chronyc, ntpstat, ntpq or timedatectl told anything' >&2; return 126; fi
  printf '%s\n' "$_no"
  return 1
}
process_runs() {
  # NAME: does a process of this name run? The kernel keeps 15 characters of
  # it
  _n=$(printf %.15s "$1")
  if command -v pgrep >/dev/null; then
    _q=$(printf '%s\n' "$_n" | sed 's/[.+]/\\&/g')
    _r=0; _o=$(pgrep -x "$_q" 2>&1) || _r=$?
    case $_r-$_o in 0-?* | 1-) ;; *) printf '%s\n' "$_o" >&2; return 126 ;; esac
  else
    _o=$(ps -e -o pid= -o comm=) || exit 126
    _o=$(printf '%s\n' "$_o" | _n=$_n awk '$2 == ENVIRON["_n"] { print $1 }') || exit 126
  fi
  _own=
  for _pid in $_o; do
    if _process_counts "$_pid"; then _own=${_own:+$_own }$_pid; fi
  done
  if [ -z "$_own" ]; then printf 'no process %s\n' "$1"; return 1; fi
  printf 'process %s: %s\n' "$1" "$_own"
}
_process_counts() {
  # PID: is it neither a zombie nor in a container? In doubt it counts. A zombie
  # with further threads still works, and a service may have its own process ids
  _kind=$(awk '$1 == "State:" { state = $2 } $1 == "Threads:" { threads = $2 }
    $1 == "NSpid:" { ids[FILENAME] = NF }
    END { if (state == "Z" && threads < 2) print "zombie"
      else if (ids[ARGV[2]] > ids[ARGV[1]]) print "apart"
    }' /proc/self/status "/proc/$1/status" 2>/dev/null) || return 0
  # Kernels before 4.1 have no NSpid.
  if [ -z "$_kind" ] && _ids=$(readlink "/proc/$1/ns/pid" 2>/dev/null); then
    [ "$_ids" = "$(readlink /proc/self/ns/pid)" ] || _kind=apart
  fi
  case $_kind in
  zombie) return 1 ;;
  apart) _unit=$(grep -E ':/system\.slice(/[^/]*\.slice)*/[^/]*\.service$' "/proc/$1/cgroup" 2>/dev/null) &&
    ! grep -qF "$_unit" /proc/self/cgroup ;;
  esac
}
_program_is_executable() {
  # NAME: is there such a program, in PATH or at this path? Prints its path. `command -v`
  # also finds functions and built-ins, and ends with 127 in dash if it finds nothing
  case $1 in
  */*) if [ -f "$1" ] && [ -x "$1" ]; then printf '%s\n' "$1"; return 0; fi
    printf 'there is no program %s\n' "$1"; return 1 ;;
  esac
  _rest=$PATH:
  while [ -n "$_rest" ]; do
    _in=${_rest%%:*} _rest=${_rest#*:}
    if [ -f "${_in:-.}/$1" ] && [ -x "${_in:-.}/$1" ]; then printf '%s\n' "${_in:-.}/$1"; return 0; fi
  done
  printf 'there is no program %s in %s\n' "$1" "$PATH"
  return 1
}
package_is_installed() {
  # NAME: by the word of rpm or dpkg
  _no=
  if command -v rpm >/dev/null; then
    _o=$(rpm -q "$1" 2>&1) || :
    case $_o in *'not installed'*) _no=rpm ;; error* | '') ;; *) printf '%s is installed\n' "$_o"; return 0 ;; esac
  fi
  if command -v dpkg-query >/dev/null; then
    _o=$(dpkg-query -W -f '${db:Status-Abbrev} ${Package} ${Version}\n' "$1" 2>&1) || :
    case $_o in
    ?i*) printf '%s is installed\n' "${_o#* }"; return 0 ;;
    *'no packages found'* | ?[nc]*) _no=dpkg ;;
    esac
  fi
  if [ -z "$_no" ]; then printf 'neither rpm nor dpkg told anything: %s\n' "${_o-}" >&2; return 126; fi
  printf 'package %s is not installed (%s)\n' "$1" "$_no"
  return 1
}
hostname_is() {
  # NAME: does the node answer to it?
  _h=$(hostname) || exit 126
  printf '%s\n' "$_h"
  [ "$_h" = "$1" ]
}
_sshd_settings() {
  # [OPTION...]: prints the SSH server's settings, if they can be read, with their names in lower case.
  # RHEL 8 has its crypto policy on the command line
  _options=$({ tr '\0' ' ' <"/proc/$(cat /run/sshd.pid)/cmdline"; } 2>/dev/null |
    sed -n 's/ \[listener\].*//; s/^[^-]*sshd -/-/p')
  # shellcheck disable=SC2086
  (set -f; PATH=$PATH:/usr/sbin; sshd -T $_options "$@" || sshd -T "$@") 2>/dev/null |
    awk '{ print tolower($1) substr($0, length($1) + 1) }'
}
_sshd_login() {
  # prints how the boot guards of other nodes log in to this one: USER,PORT,TYPE,KEY, with the key of its SSH server
  local _user _port _unfit _files _file _type _key _x
  read -r _user _port _unfit _files <<END
$(_sshd_settings | awk '
    /^(permitrootlogin no$|allowusers |allowgroups |denyusers root$)/ { user = "other" }
    $1 == "port" && !port { port = $2 }
    $1 == "hostkey" { for (i = ++n; i > 1 && file[i - 1] < $2; i--) file[i] = file[i - 1]; file[i] = $2 }
    # In FIPS mode sshd has no Ed25519.
    /^(hostkeyalgorithms|pubkeyaccepted)/ && !/[ ,]ssh-ed25519(,|$)/ { unfit = "ssh-ed25519" }
    END {
      for (i = 1; i <= n; i++) keys[file[i] ~ /ed25519/] = keys[file[i] ~ /ed25519/] " " file[i] ".pub"
      print (user ? user : "root"), (port ? port : 22), (unfit ? unfit : "-"), keys[1], keys[0] }')
END
  # sshd has admitted the login of hawiz. The guard's answer needs no rights.
  [ "$_user" = root ] ||
    _user=$(printenv SUDO_USER || printenv DOAS_USER || id -nu "$(cat /proc/self/loginuid)" 2>/dev/null || echo root)
  for _file in $_files /etc/ssh/ssh_host_ed25519_key.pub; do
    if [ -r "$_file" ] && read -r _type _key _x <"$_file" && [ "$_type" != "$_unfit" ]; then
      echo "$_user,$_port,$_type,$_key"
      return 0
    fi
  done
  echo none
}
_may_reboot() {
  # a guard. May this login reboot the node, and could hawiz see that it has?
  [ -r /proc/sys/kernel/random/boot_id ] || { echo 'the node has no boot id, so no reboot can be verified'; return 1; }
  may_run reboot 22
}
_boot_is_complete() {
  # has systemd started all units of this boot? 4: not yet. Names those that have failed
  [ -d /run/systemd/system ] || { echo 'the node has booted'; return 0; }
  _s=$(systemctl is-system-running 2>&1) || :
  case $_s in
  running) ;;
  degraded) _s=$(systemctl list-units --state=failed --plain --no-legend | awk '{ printf " %s", $1 }')
    echo "warning: these units have failed since the boot:$_s" >&2 ;;
  *) echo "its start has not ended ($_s). See: systemctl list-jobs"; return 4 ;;
  esac
  echo 'the node has booted'
}
