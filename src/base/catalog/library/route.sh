haproxy_uses_only() {
  # SOCKET BACKEND SERVER: is it up, and are all others in maintenance? Prints those
  # that are not in maintenance, as NAME=STATE
  _rows=$(haproxy_rows "$1" "$2") || return $?
  _used=$(printf '%s\n' "$_rows" | awk '$3 % 2 == 0 {
    printf "%s%s=%s", n++ ? " " : "", $1, int($3 / 8) % 2 ? "drain" : "ready" }')
  printf '%s\n' "$_used"
  if [ "$_used" != "$3=ready" ]; then echo "$2 uses: ${_used:-no server}" >&2; return 1; fi
  haproxy_is up "$1" "$2" "$3" >/dev/null
}
haproxy_set_states() {
  # SOCKET BACKEND STATES: sets these, written as NAME=STATE. Before that, all other
  # servers go into maintenance and lose their sessions
  _rows=$(haproxy_rows "$1" "$2") || return $?
  for _one in $(printf '%s\n' "$_rows" | awk '{ print $1 }'); do
    case " $3" in *" $_one="*) continue ;; esac
    haproxy_tell "$1" "set server $2/$_one state maint; shutdown sessions server $2/$_one" || return $?
  done
  for _one in $3; do
    haproxy_tell "$1" set server "$2/${_one%=*}" state "${_one##*=}" || return $?
  done
}
_haproxy_out_of_reach() {
  # SOCKET BACKEND is|is-not SERVER: prints the connections to these servers that the socket does
  # not reach. After a reload the former process keeps its own; with nbproc each process does
  _info=$(haproxy_ask "$1" 'show info') && _rows=$(haproxy_rows "$1" "$2") || return 126
  _pid=$(printf '%s\n' "$_info" | sed -n 's/^Pid: //p')
  printf '%s\n' "$_rows" | while read -r _name _runs _admin _weight _address _port; do
    case $3-$_name in "is-not-$4") continue ;; is-not-* | "is-$4") ;; *) continue ;; esac
    case $_address in *:*) _to="[$_address]" ;; [0-9]*) _to=$_address ;; *) continue ;; esac
    case $_port in [1-9]*) _to="$_to and dport = :$_port" ;; esac
    _open=$(ss -Htnp state established "dst $_to") || exit 126
    _held=$(printf '%s\n' "$_open" | awk -v own="$_pid" 'match($0, /"hap[^"]*",pid=[0-9]+/) {
        p = substr($0, RSTART, RLENGTH); sub(/.*=/, "", p); if (p != own && !seen[p]++) printf " %s", p }')
    if [ -n "$_held" ]; then
      printf '%s ' "A connection to $_name is left in a former process of HAProxy (PID$_held);" \
        'end that process, or set hard-stop-after.'
    elif printf '%s\n' "$_open" | grep -v users: | grep -q . && [ "$(id -u)" != 0 ] &&
      haproxy_linked "$_address" "$_port"; then
      printf '%s ' "A connection to $_name is left on this host, perhaps in a former process of HAProxy;" \
        '`ss -tnp` shows root which one.'
    fi
  done
}
_haproxy_note_reach() {
  # SOCKET BACKEND is|is-not SERVER: notes them. It is no failure: no order at the socket ends
  # them, and they may belong to another backend
  _left=$(_haproxy_out_of_reach "$@" 2>/dev/null) ||
    _left='Connections of a former process of HAProxy were not looked for; that needs `ss` (iproute2).'
  _many=$(haproxy_ask "$1" 'show info' | awk '$1 == "Nbproc:" && $2 > 1 { print $2 }')
  [ -z "$_many" ] || _left="HAProxy has $_many processes (nbproc), and $1 reaches only one. Use nbthread. $_left"
  [ -z "$_left" ] || echo "note: $_left" >&2
}
_haproxy_none_out_of_reach() {
  # SOCKET BACKEND SERVER: has no former process a connection to it? What cannot be seen is noted
  _left=$(_haproxy_out_of_reach "$1" "$2" is "$3" 2>/dev/null) || _left=
  case $_left in *'(PID '*) echo "$_left" >&2; return 1 ;; esac
  _haproxy_note_reach "$1" "$2" is "$3"
}
