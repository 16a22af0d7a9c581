# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Finds a process that has the port or the data of a service, and that a stop of its units does not end: one that was started by hand
# or by a package's script, or that has outlived its unit. A name alone proves nothing.
#
# PORTS are words: a TCP port, or PORT:NAMES for one that only programs with these names (a pattern of grep) hold for this service, also
# by UDP. FOLDERS has a line for each.

# _node_has_no_survivor UNITS PORTS FOLDERS [ADDRESSES]: for a service that should be stopped. It may have no units.
_node_has_no_survivor() {
  [ -z "$1" ] || _node_has_systemd_to_ask
  # shellcheck disable=SC2086
  [ -z "$1" ] || ! systemctl -q is-active -- $1 2>/dev/null || _node_skip "a unit of the service runs"
  _node_names_no_process '' "$@"
}

# _node_will_have_no_survivor UNITS PORTS FOLDERS [ADDRESSES]: the same before the stop.
# shellcheck disable=SC2086
_node_will_have_no_survivor() {
  _node_has_systemd_to_ask
  surv_shown=$(systemctl show -p Id,ActiveState,TasksCurrent,ExecStop,ConsistsOf,BoundBy,RequiredBy,Triggers -- $1) || return 126
  # An init script finds its server by a pid file, also in another cgroup.
  if printf '%s\n' "$surv_shown" | awk -v RS= '/ActiveState=active/ && /ExecStop=./ && !/TasksCurrent=[1-9]/ { n++ } END { exit !n }'; then
    _node_skip "the stop command of a unit may end a process outside it"
  fi
  _node_names_no_process "$(printf '%s\n' "$surv_shown" | awk -v RS= -F '\n' '!/ActiveState=(inactive|failed)/ {
    for (i = 1; i <= NF; i++) if (sub(/^(Id|ConsistsOf|BoundBy|RequiredBy|Triggers)=/, "", $i)) printf " %s ", $i }')" "$@"
}

# _node_has_systemd_to_ask: ends the check if there are no units.
_node_has_systemd_to_ask() { [ -d /run/systemd/system ] || command -v systemctl >/dev/null || _node_skip "$node has no systemd"; }

# _node_names_no_process STOPPING UNITS PORTS FOLDERS [ADDRESSES]: STOPPING are the units whose processes are about to end.
_node_names_no_process() {
  surv_found=$(_node_port_holders "$3" "${5-}" && _node_data_writers "$4") || return 126
  while read -r surv_pid surv_kind surv_what; do
    [ "${surv_pid:-1}" != 1 ] || continue
    _node_find_unit "$surv_pid" 2>/dev/null || continue
    case $1 in *" ${surv_unit:-/} "*) continue ;; esac
    # conmon holds the ports of its container.
    case $surv_group in *libpod-conmon*) continue ;; esac
    [ "/proc/$surv_pid/ns/pid" -ef /proc/self/ns/pid ] || continue
    ! _node_is_of_copier "$surv_pid" || continue
    [ "$surv_kind" = data ] || ! _node_is_other_server "$surv_pid" "$surv_unit" "$2" || continue
    surv_name=$(cat "/proc/$surv_pid/comm" 2>/dev/null) || continue
    printf '%s\n' "process $surv_pid ($surv_name) $surv_what, and a stop of the service does not end it. On $node: kill $surv_pid" >&2
    return 1
  done <<END
$surv_found
END
  [ "$(id -u)" = 0 ] || _node_skip "only root sees the files and ports of all processes"
}

# _node_find_unit PID: sets surv_group to its cgroups, and surv_unit to the innermost service among them. Fails if it has ended.
_node_find_unit() {
  local line
  surv_group='' surv_unit=''
  while IFS= read -r line; do
    surv_group="$surv_group $line" line=$line/
    case $line in *.service/*) line=${line%.service/*} surv_unit=${line##*/}.service ;; esac
  done <"/proc/$1/cgroup"
}

# _node_port_holders PORTS ADDRESSES: prints `PID port TEXT`. Another instance may have the same port at another address.
_node_port_holders() {
  for surv_port in $1; do
    case $surv_port in *:*) surv_names=${surv_port#*:} surv_options=tu ;; *) surv_names='.*' surv_options=t ;; esac
    surv_port=${surv_port%%:*}
    _host_listens "$surv_options" "$surv_port" || continue
    surv_rows=$(_host_listeners "${surv_options}np" "$surv_port") || return
    # shellcheck disable=SC2086
    printf '%s\n' "$surv_rows" | awk -v "port=$surv_port" -v "names=$surv_names" -v "own= * 0.0.0.0 :: $(_node_addresses_of $2) " '{
      at = $($1 ~ /^(tcp|udp)$/ ? 5 : 4); sub(/(%.*)?:[0-9]+$/, "", at); gsub(/[][]|::ffff:/, "", at)
      if (index(own, " " at " ")) for (n = split($0, users, /\("/); n > 1; n--) {
        name = pid = users[n]; sub(/",pid=.*/, "", name); sub(/.*",pid=/, "", pid)
        if (name ~ "^(" names ")$") print pid + 0, "port", "listens on port " port
      } }' | sort -nu
  done
}

# _node_addresses_of HOST...: prints their IP addresses in one line.
_node_addresses_of() {
  local host
  for host; do
    printf '%s ' "$host"
    # Only IPv6 addresses have several spellings.
    case $host in *[!0-9.]*) timeout 3 getent ahosts "$host" | awk '{ printf "%s ", $1 }' ;; esac
  done
}

# _node_data_writers FOLDERS: prints `PID data TEXT` for each file that is open for writing. Logs, locks and an editor's files are no data,
# unless surv_any_file is set.
_node_data_writers() {
  printf '%s\n' "$1" | while IFS= read -r surv_folder; do
    [ -n "$surv_folder" ] || continue
    # The folder may be on a share that hangs.
    surv_folder=$(timeout 3 readlink -m "$surv_folder" || printf '%s\n' "$surv_folder")
    command -v find >/dev/null || exit 126
    surv_pattern=${surv_folder%/}
    case $surv_pattern in *[][*?\\]*) surv_pattern=$(printf '%s\n' "$surv_pattern" | sed 's/[][*?\\]/\\&/g') ;; esac
    find /proc/[0-9]*/fd -maxdepth 1 -lname "$surv_pattern/*" -perm -u=w -printf '%p %l\n' 2>/dev/null |
      while read -r surv_link surv_path; do
        case ${surv_path#"$surv_folder"} in
          */log/* | */logs/* | *[._-]log | *.pid | *.lock | *.lck | */.*.sw? | */nohup.out | */.hawiz/*) [ -n "${surv_any_file-}" ] || continue ;;
        esac
        # In a container or a sandbox, the same path is another file.
        [ ! -f "$surv_link" ] || [ ! "$surv_link" -ef "$surv_path" ] || {
          surv_link=${surv_link#/proc/}
          printf '%s\n' "${surv_link%%/*} data has $surv_path open for writing"
        }
      done
  done | sort -nu
}

# _node_is_of_copier PID: whether hawiz's copier has started it.
_node_is_of_copier() {
  while [ "${1:-0}" -gt 1 ]; do
    ! grep -qsE '/etc/hawiz/folders/[^/]*/copier' "/proc/$1/cmdline" || return 0
    set -- "$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$1/status" 2>/dev/null)"
  done
  return 1
}

# _node_is_other_server PID UNIT UNITS: whether it is the server of another installed unit, such as a load balancer, and no program of these.
# What a login or cron has started is in their unit too, but has a session of its own.
# shellcheck disable=SC2086
_node_is_other_server() {
  [ -n "$2" ] && surv_shown=$(systemctl show -p Transient,ActiveState,MainPID -- "$2") || return 1
  case $surv_shown in *Transient=yes* | *ActiveState=inactive* | *ActiveState=failed*) return 1 ;; esac
  for surv_program in $([ -z "$3" ] || _host_units ExecStart $3 | sed -n 's/^{ path=\([^ ]*\) .*/\1/p'); do
    [ ! "/proc/$1/exe" -ef "$surv_program" ] || return 1
  done
  surv_main=$(printf '%s\n' "$surv_shown" | sed -n 's/^MainPID=//p')
  [ "$surv_main" = 0 ] ||
    awk '{ sub(/.*\) /, ""); session[NR] = $4 } END { exit NR != 2 || session[1] != session[2] }' "/proc/$1/stat" "/proc/$surv_main/stat" 2>/dev/null
}
