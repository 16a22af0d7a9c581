# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# One reader for each kind of fact about a node. None of them answers "no" for what it has not seen.
_host_next_line() {
  # moves the first line of the caller's variable _lines into _line; false if none is left. A loop over a here-document
  # would fail on a full disk, because some shells write it to a file, and a pipe would need processes
  [ -n "$_lines" ] || return 1
  _line=${_lines%%"
"*}
  _lines=${_lines#"$_line"}
  _lines=${_lines#?}
}
_host_unit() {
  # UNIT PROPERTY: prints its value. 126: systemd does not tell it
  local _said
  _said=$(systemctl show -p "$2" "$1") || return 126
  case $_said in
  "$2="*) printf '%s\n' "${_said#*=}" ;;
  *) printf 'systemd does not tell %s of %s\n' "$2" "$1" >&2; return 126 ;;
  esac
}
_host_unit_is() {
  # UNIT PROPERTY VALUE...: has it one of them? Ends the script with 126 if that is unknown
  local _value _wanted
  _value=$(_host_unit "$1" "$2") || exit 126
  shift 2
  for _wanted; do [ "$_value" != "$_wanted" ] || return 0; done
  return 1
}
_host_unit_runs() {
  # UNIT...: is one of them active? Ends the script with 126 if that is unknown
  local _said
  _said=$(systemctl is-active "$@") && return
  case $_said in inactive* | failed* | *activating* | maintenance* | unknown*) return 1 ;; esac
  echo "systemd does not tell whether $* runs" >&2
  exit 126
}
_host_unit_starts_at_boot() {
  # UNIT: the usual answer, no, needs only one request to systemd
  [ "$(systemctl is-enabled "$1" 2>/dev/null)" != disabled ] || { echo "$1 is disabled"; return 1; }
  service_boot_is enabled "$1"
}
_host_keep_units() {
  # PROPERTY,... UNIT...: reads them at once. _host_units then uses these values for the rest of this check
  local _properties="$1"
  shift
  [ $# != 0 ] && _host_said=$(systemctl show -p "$_properties" "$@" 2>/dev/null) || return 0
  _host_kept=",$_properties, $*"
}
_host_units() {
  # PROPERTY UNIT...: prints its values, one on each line. 126: systemd tells none
  local _property="$1" _lines='' _line _code=126
  shift
  [ $# != 0 ] || return 0
  case ${_host_kept-} in *",$_property,"*) [ "${_host_kept#* }" != "$*" ] || _lines=$_host_said ;; esac
  [ -n "$_lines" ] || _lines=$(systemctl show -p "$_property" "$@") || return 126
  while _host_next_line; do
    case $_line in "$_property="*) printf '%s\n' "${_line#*=}"; _code=0 ;; esac
  done
  # A list without items is left out.
  case $_property in Exec* | EnvironmentFiles) ;; *) return "$_code" ;; esac
}
_host_listeners() {
  # OPTIONS PORT [FILTER]: prints the rows of `ss` for the sockets that listen there. OPTIONS are `t`, `u` or both,
  # then `n`, and `p` for their processes. PORT may be `*`. 126: they cannot be listed
  if [ "$2" = '*' ]; then ss "-Hl$1"; else ss "-Hl$1" "sport = :$2${3:+ and $3}"; fi || return 126
}
_host_listens() {
  # t|u|tu PORT: does a program listen there? Ends the script with 126 if that is unknown.
  # The kernel needs 10 ms for each table of TCP in /proc, so those are read only without `ss`
  local _rows _tables
  if _rows=$(_host_listeners "${1}n" "$2" 2>/dev/null); then [ -n "$_rows" ]; return; fi
  case $1 in t) _tables=tcp ;; u) _tables=udp ;; *) _tables='tcp udp' ;; esac
  for _rows in $_tables; do
    [ -r "/proc/net/$_rows" ] || { echo "neither \`ss\` nor /proc/net lists the sockets" >&2; exit 126; }
    ! grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$2") 0+:0000 " "/proc/net/$_rows" "/proc/net/${_rows}6" || return 0
  done
  return 1
}
_host_processes() {
  # PATTERN: prints the ids of the visible processes whose whole name matches. 126: there is no /proc
  local _file
  [ -e /proc/self/comm ] || { echo '/proc does not list the processes' >&2; return 126; }
  for _file in $(grep -lsxE -e "$1" /proc/[0-9]*/comm || :); do
    _file=${_file#/proc/}
    echo "${_file%/comm}"
  done
}
_host_address() {
  # ADDRESS: prints a row of `ip` for each interface that has it. 126: they cannot be listed
  ip -o addr show to "$1" || return 126
}
_host_has_address() {
  # ADDRESS, which may be empty: has this node it? Ends the script with 126 if that is unknown
  local _rows
  [ -n "$1" ] || return 1
  _rows=$(_host_address "$1") || exit 126
  [ -n "$_rows" ]
}
_host_mount() {
  # PATH COLUMN: prints that column of `findmnt` for the file system that has the path. 126: it does not tell
  local _rows
  _rows=$(timeout 5 findmnt -n -o "$2" -T "$1") || return 126
  # The last mount at a place hides the others.
  printf '%s\n' "${_rows##*
}"
}
_host_free() {
  # PATH: prints the KiB that are free there, or where it would be made. 126: `df` does not tell
  local _rows _free
  while [ ! -e "$1" ]; do set -- "$(dirname "$1")"; done
  _rows=$(df -Pk "$1") || return 126
  # The name of the device and that of the mount point may have blanks.
  _rows="${_rows##*
}"
  _rows=${_rows%%[%] /*}
  _rows=${_rows% *}
  _rows=${_rows%"${_rows##*[! ]}"}
  _free=${_rows##* }
  case ${_free#-} in '' | *[!0-9]*) printf 'df does not tell the free space of %s\n' "$1" >&2; return 126 ;; esac
  echo "$_free"
}
