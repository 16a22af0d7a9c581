haproxy_ask() {
  # SOCKET COMMAND: what HAProxy answers on its stats socket; 126: nobody answers
  _r=0
  if command -v socat >/dev/null; then
    _o=$(printf '%s\n' "$2" | socat -t 5 - "UNIX-CONNECT:$1" 2>&1) || _r=$?
  elif command -v python3 >/dev/null; then
    _o=$(python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX); s.settimeout(5); s.connect(sys.argv[1])
s.sendall(sys.argv[2].encode() + b"\n"); sys.stdout.writelines(iter(lambda: s.recv(65536).decode(), ""))' \
      "$1" "$2" 2>&1) || _r=$?
  elif command -v nc >/dev/null; then
    _o=$(printf '%s\n' "$2" | nc -U -w 5 "$1" 2>&1) || _r=$?
  else
    echo 'neither socat nor python3 nor nc is there to ask HAProxy' >&2; return 126
  fi
  case $_r-$_o in
  0-'Permission denied'* | 0-*'Unknown command'* | 0-*Traceback* | [!0]*)
    printf '%s: %s\n' "$1" "$_o" | tail -n 1 >&2; return 126 ;;
  esac
  printf '%s\n' "$_o"
}
haproxy_tell() {
  # SOCKET WORD...: gives an order; HAProxy is silent when it has obeyed
  _socket=$1
  shift
  set -- $* # one line, whatever line ends the words bring along
  _said=$(haproxy_ask "$_socket" "$*") || return $?
  [ -z "$_said" ] || { printf '%s\n' "$_said" >&2; return 1; }
}
haproxy_rows() {
  # SOCKET BACKEND: its servers, a line each: NAME OPERATIONAL ADMINISTRATIVE
  # WEIGHT ADDRESS PORT AGENT (1: it is asked), as HAProxy has them; 126: there is no such backend
  _rows=$(haproxy_ask "$1" "show servers state $2") || return $?
  case $_rows in
  1"
"*) printf '%s\n' "$_rows" | awk 'NR > 2 && NF > 14 { print $4, $6, $7, $8, $5, $19, int($15 / 4) % 2 }' ;;
  *) printf '%s: %s\n' "$2" "$_rows" >&2; return 126 ;;
  esac
}
_haproxy_admin_state() {
  # SOCKET BACKEND SERVER: the bits that haproxy_is describes. 2 and 16 come from a tracked server
  _rows=$(haproxy_rows "$1" "$2") || return $?
  printf '%s\n' "$_rows" | awk -v s="$3" '$1 == s { print $3; found = 1 } END { exit found ? 0 : 126 }'
}
_haproxy_set_state() {
  # SOCKET BACKEND SERVER STATE FOLDER: without waiting for it. The last server that is up stays in service
  [ "$4" = ready ] || haproxy_spare "$1" "$2" "$3" || return
  haproxy_tell "$1" set server "$2/$3" state "$4" && haproxy_keep "$1" "$2" "$5"
}
haproxy_obeys() {
  # SOCKET SERVER BACKEND...: a guard. Does HAProxy take orders here, about this
  # server? 1: never by this socket and login, 4: not as things are now
  _on=$1 _of=$2
  shift 2
  if [ -S "$_on" ] && [ ! -w "$_on" ]; then echo "this login may not write to $_on"; return 1; fi
  # `show cli level` came with 1.9. An order without a server changes nothing, but needs the level.
  _said=$(haproxy_ask "$_on" 'show cli level' 2>/dev/null) || _said=$(haproxy_ask "$_on" 'set server' 2>&1) ||
    case $_said in
    "$_on: Permission denied") _said='user or operator' ;;
    *) printf '%s\n' "$_said"; return 4 ;;
    esac
  case $_said in user* | operator) echo "$_on has \`level $_said\`; a change needs \`level admin\`"; return 1 ;; esac
  for _in; do
    _rows=$(haproxy_rows "$_on" "$_in" 2>&1) || { printf '%s\n' "$_rows"; return 4; }
    printf '%s\n' "$_rows" | awk -v s="$_of" '$1 == s { found = 1 } END { exit !found }' ||
      { echo "HAProxy has no server $_of in $_in"; return 4; }
  done
}
haproxy_others() {
  # SOCKET BACKEND SERVER: a guard. Has the backend another server that is up? The
  # change asks again
  _rows=$(haproxy_rows "$1" "$2" 2>&1) || { printf '%s\n' "$_rows"; return 4; }
  printf '%s\n' "$_rows" | awk -v s="$3" '$1 != s { found = 1 } END { exit !found }' ||
    { echo "$2 has no server but $3"; return 4; }
  _said=$(haproxy_spare "$1" "$2" "$3" 2>&1) && return
  [ $? != 126 ] || { printf '%s\n' "$_said" >&2; return 126; }
  printf '%s\n' "$_said" | tail -n 1
  return 4
}
_haproxy_may_return() {
  # SOCKET BACKEND SERVER [FOLDER]: a guard. Would `state ready` put it into service, at its port?
  _rows=$(haproxy_rows "$1" "$2") || return $?
  set -- "$1" "$2" "$3" "${4-}" $(printf '%s\n' "$_rows" | awk -v s="$3" '$1 == s { print $3, $5, $6 }')
  if [ $((${5-0} & 18)) != 0 ]; then
    echo "$3 in $2 is out of service because the server that it tracks (\`track\`) is: make that one ready first"
    return 4
  fi
  [ -n "$4" ] && [ -r "$4/$2.state" ] && _set=$(_haproxy_settings "$1" "$2" 2>/dev/null) || return 0
  _port=$(printf '%s\n' "backend $2" "$_set" | grep -v ':[-+][0-9]' | haproxy_servers - "$2" |
    awk -v s="$3" '$1 == s && $2 > 0 { print $2 }')
  [ -n "$_port" ] && [ "$_port" != "${7-}" ] &&
    awk -v s="$3" -v p="${7-}" '$4 == s && $19 == p { kept = 1 } END { exit !kept }' "$4/$2.state" || return 0
  echo "$3 in $2 has port $_port in the configuration, but keeps port $7 by $4/$2.state:" \
    "tell HAProxy \`set server $2/$3 addr $6 port $_port\`"
  return 1
}
_haproxy_may_keep() {
  # FOLDER: a guard. Can a file be written there? A missing folder would be made
  _in=$1
  until [ -e "$_in" ] || [ "$_in" = "${_in%/*}" ]; do _in=${_in%/*}; _in=${_in:-/}; done
  [ -d "$_in" ] || { echo "\`keep\` cannot be written: $_in is no folder"; return 1; }
  _said=$(may_change "$_in") || { echo "\`keep\` cannot be written: $_said"; return 1; }
}
haproxy_loads() {
  # SOCKET CONFIG UNIT: a guard. Would the unit load this configuration? HAProxy tests
  # it. 1: it has a fault, 4: not as things are now
  _said=$(haproxy_ask "$1" 'show info' 2>&1) || { printf '%s\n' "$_said"; return 4; }
  if [ ! -r "$2" ]; then echo "$2 is not there, or this login may not read it"; return 4; fi
  service_refused reload "$3" || return
  _p=$(PATH=$PATH:/usr/sbin:/usr/local/sbin command -v haproxy) ||
    { echo "no program haproxy is here to test $2" >&2; return 126; }
  _r=0; _said=$("$_p" -c -f "$2" 2>&1) || _r=$?
  # 2: no fault, but no listener: another file has it.
  case $_r in 0 | 2) return 0 ;; esac
  _said=$(printf '%s\n' "$_said" | sed -n 's/^\[ALERT\][^:]*: *//p' | head -n 1)
  # Another login may read more, and a configuration may have more files than this one.
  case $(id -u)-$(systemctl show -p ExecStart "$3" 2>/dev/null) in
  [!0]* | *' -f '*' -f '*' ; ignore_errors'*) printf '%s\n' "$_said" >&2; return 126 ;;
  esac
  printf '%s\n' "${_said:-HAProxy finds a fault in $2}"
  return 1
}
haproxy_sessions() {
  # SOCKET BACKEND SERVER: how many sessions it has, and how many wait for it
  _stat=$(haproxy_ask "$1" "show stat") || return $?
  printf '%s\n' "$_stat" | awk -F , -v b="$2" -v s="$3" '
    $1 == b && $2 == s { print $5, $3; found = 1; exit }
    END { if (!found) exit 126 }'
}
haproxy_takes() {
  # ADDRESS PORT: does a server take a connection now? (Of one that has just died,
  # or come back, the health check knows nothing yet.) Asked here; one that has no
  # port of its own is believed
  case $1@$2 in [0-9a-f]*@[1-9]*) port_is_open "$1" "$2" 2>&1 ;; esac
}
_haproxy_serves() {
  # SOCKET BACKEND SERVER ADDRESS PORT: does a server work that HAProxy has for up? Prints why not.
  # After maintenance or a start it is up unchecked. 4: only its health check can tell, and has not yet
  _set=$(_haproxy_settings "$1" "$2" 2>/dev/null) || _set='option unknown-check'
  _by=$(printf '%s\n' "$_set" | awk -v s="$3" '$1 == "option" && $2 ~ /(chk|-check)$/ { check = 1 }
    $1 == "source" { apart = 1 }
    $1 ~ /^(default-server|server-template)$/ || $1 == "server" && $2 == s {
      if (/ (source|namespace|socks4) |:[-+][0-9]/) apart = 1
      if (/ (port|addr|ssl|check-ssl)( |$)/) check = 1 }
    END { print apart ? "check" : check ? "both" : "connection" }')
  [ "$_by" = check ] || _said=$(haproxy_takes "$4" "$5") || { _r=$?; printf '%s\n' "$_said"; return "$_r"; }
  [ "$_by" != connection ] || return 0
  # `UP 1/3`: one failure takes it down. A check that is still missing after 20 seconds is not waited for.
  _stat=$(haproxy_ask "$1" 'show stat') || return $?
  printf '%s\n' "$_stat" | awk -F , -v b="$2" -v s="$3" '$1 != b || $2 != s || $37 == "" { next }
    $18 ~ /^UP 1\// || $18 == "UP" && $37 ~ /INI/ { print "its health check has not confirmed that yet"
      if ($24 < 20) exit 4
      print "no health check has confirmed yet that " s " in " b " is up" | "cat >&2" }'
}
haproxy_is() {
  # WHAT SOCKET BACKEND SERVER: up, down, drained or out (in maintenance)?
  # Prints what may be said to `set server … state` to have it as it is now. Of
  # the administrative state 1, 2 and 32 are maintenance, 8 and 16 a drain; 4
  # (`disabled` in the configuration) and 64 say nothing of what it is now
  _rows=$(haproxy_rows "$2" "$3") || return $?
  _row=$(printf '%s\n' "$_rows" | awk -v s="$4" '$1 == s { print $2, $3, $4, $5, $6, $7 }')
  if [ -z "$_row" ]; then echo "no server $4 in $3" >&2; return 126; fi
  _what=$1 _who="$4 in $3" _socket=$2 _backend=$3 _server=$4
  set -- $_row
  _is=ready
  [ $(($2 & 24)) = 0 ] || _is=drain
  [ $(($2 & 35)) = 0 ] || _is=maint
  case $1 in 0) _runs=down ;; 1) _runs=starting ;; 2) _runs=up ;; *) _runs=stopping ;; esac
  printf '%s\n' "$_is"
  echo "$_who: $_runs, admin state $_is, weight $3" >&2
  case $_what-$_is-$_runs in
  up-ready-stopping) return 4 ;;
  up-ready-up | up-ready-starting) # `slowstart` only lowers its weight
    [ "$3" != 0 ] || return 1
    _no=0
    _said=$(_haproxy_serves "$_socket" "$_backend" "$_server" "$4" "$5") || _no=$?
    [ "$_no" = 0 ] || printf 'HAProxy has %s for up, but %s\n' "$_who" "$_said" >&2
    return "$_no" ;;
  out-maint-*) [ "$6" = 0 ] || echo "note: $_who has an agent check: the answer \`ready\` ends its maintenance" >&2 ;;
  down-*-down | drained-drain-* | drained-maint-*) ;;
  *) return 1 ;;
  esac
}
haproxy_spare() {
  # SOCKET BACKEND SERVER: is another server of the backend up, and does it take
  # a connection now? 4: its health check has not told yet
  _rows=$(haproxy_rows "$1" "$2") || return $?
  _up=$(printf '%s\n' "$_rows" | awk -v s="$3" '
    $1 != s && ($2 == 1 || $2 == 2) && $3 % 4 == 0 && int($3 / 8) % 8 == 0 && $4 > 0 { print $1 "@" $5 "@" $6 }')
  if [ -z "$_up" ]; then echo "no server but $3 is up in $2" >&2; return 1; fi
  _spare='' _none=1
  for _one in $_up; do
    _name=${_one%%@*} _at=${_one#*@} _r=0
    _said=$(_haproxy_serves "$1" "$2" "$_name" "${_at%@*}" "${_at#*@}") || _r=$?
    case $_r in
    0) _spare="$_spare $_name" ;;
    1 | 4) echo "HAProxy has $_name in $2 for up, but $_said" >&2; [ "$_r" = 1 ] || _none=4 ;;
    *) printf '%s\n' "$_said" >&2; return 126 ;;
    esac
  done
  if [ -z "$_spare" ]; then echo "no server but $3 serves in $2" >&2; return "$_none"; fi
  echo "up in $2 besides $3:$_spare" >&2
}
haproxy_idle() {
  # SOCKET BACKEND SERVER: has it no session left?
  _left=$(haproxy_sessions "$1" "$2" "$3") || return $?
  echo "$3 in $2: sessions and waiting: $_left" >&2
  [ "$_left" = "0 0" ]
}
haproxy_linked() {
  # ADDRESS PORT: has this host had a connection to it for a second? (A health
  # check has one for a moment.) HAProxy does not tell of those that a reload left
  # to its former process
  command -v ss >/dev/null || return 1
  case $1 in *:*) _to="[$1]" ;; [0-9]*) _to=$1 ;; *) return 1 ;; esac
  _then=$(ss -Htn state established "dst $_to and dport = :$2" | awk '{ print $3 }')
  [ -n "$_then" ] && sleep 1 &&
    ss -Htn state established "dst $_to and dport = :$2" | awk '{ print $3 }' | grep -qxF -e "$_then"
}
haproxy_turn() {
  # SOCKET BACKEND SERVER: a line that stays the same as long as HAProxy chooses
  # the server for no new connection: BACKEND SERVER BOOT CHOSEN
  _stat=$(haproxy_ask "$1" "show stat") || return $?
  _boot=$(cat /proc/sys/kernel/random/boot_id) || return 126
  printf '%s\n' "$_stat" | awk -F , -v b="$2" -v s="$3" -v o="$_boot" '
    $1 == b && $2 == s { print b, s, o, $31; found = 1; exit }
    END { if (!found) exit 126 }'
}
haproxy_had() {
  # SOCKET BACKEND SERVER: for how many seconds its connections have been waited
  # for, by SOCKET.waits. HAProxy itself tells since 2.8 only when a server came up
  _turn=$(haproxy_turn "$1" "$2" "$3") || return $?
  [ -f "$1.waits" ] || { echo 0; return; }
  _t=$_turn awk 'NR == FNR { now = int($1); next }
    $1 " " $2 " " $3 " " $4 == ENVIRON["_t"] { had = now - $5 }
    END { print had + 0 }' /proc/uptime "$1.waits" || return 126
}
haproxy_waits() {
  # SOCKET SERVER BACKEND...: notes in SOCKET.waits that its connections are waited
  # for from now on, unless that stands there
  _on=$1 _of=$2
  shift 2
  for _in; do
    _turn=$(haproxy_turn "$_on" "$_in" "$_of") || return $?
    _had=''
    [ ! -f "$_on.waits" ] || _had=$(cat "$_on.waits") || return 1
    case "
$_had" in *"
$_turn "*) continue ;; esac
    _new=$(mktemp "$_on.XXXXXX") || return 1
    { printf '%s\n' "$_had" | awk -v b="$_in" -v s="$_of" 'NF && !($1 == b && $2 == s)'
      printf '%s ' "$_turn"; awk '{ print int($1) }' /proc/uptime; } >"$_new" &&
      mv -f "$_new" "$_on.waits" || { rm -f "$_new"; return 1; }
  done
}
haproxy_waited() {
  # SECONDS SOCKET SERVER BACKEND...: have the connections of a drained server
  # ended, or had so long to do so? Ends the script when it is in rotation:
  # somebody has put it back, and there is nothing to wait for
  _long=$1 _on=$2 _of=$3
  shift 3
  for _in; do
    _no=0
    haproxy_is drained "$_on" "$_in" "$_of" >/dev/null || _no=$?
    case $_no in 0) ;; 1) exit 1 ;; *) return "$_no" ;; esac
    _at=$(printf '%s\n' "$_row" | awk '{ print $4, $5 }')
    _had=$(haproxy_had "$_on" "$_in" "$_of") || return $?
    if [ "$_had" -ge "$_long" ]; then echo "$_of in $_in: had $_had seconds to end what it has" >&2; continue; fi
    haproxy_idle "$_on" "$_in" "$_of" || return $?
    if haproxy_linked "${_at% *}" "${_at#* }"; then echo "$_of in $_in: a connection is left" >&2; return 1; fi
  done
}
haproxy_alone() {
  # SOCKET SERVER BACKEND...: is no other server up any more, in one of them?
  _on=$1 _of=$2
  shift 2
  for _in; do
    _no=0
    haproxy_spare "$_on" "$_in" "$_of" || _no=$?
    [ "$_no" != 1 ] || return 0
  done
  return 1
}
haproxy_checks() {
  # SOCKET BACKEND SERVER: has it that server, and does it check its health?
  _rows=$(haproxy_ask "$1" "show servers state $2") || return $?
  # One that tracks another server (`track`) has the health of that one.
  _tracks=$(haproxy_ask "$1" 'show stat' | awk -F , -v b="$2" -v s="$3" '$1 == b && $2 == s { print $32 }')
  printf '%s\n' "$_rows" | awk -v b="$2" -v s="$3" -v t="$_tracks" '
    $4 == s && NF > 14 { there = 1; checked = int($14 / 2) % 2 || t != "" }
    END { print s " in " b ": " (checked ? "health is checked" : there ? "health is not checked" : "not there")
      exit !checked }' >&2
}
haproxy_servers() {
  # CONFIG BACKEND: the backend's servers as HAProxy reads them there, a line each:
  # NAME PORT DISABLED. Port 0 is the client's own, `-` one that is not written out
  awk -v b="$2" '
    { sub(/#.*/, ""); gsub(/["\047\\]/, "") }
    $1 ~ /^(backend|listen|defaults)$/ { here = $2 == b; off = $1 == "defaults" ? 0 : all }
    $1 ~ /^(global|frontend|peers|resolvers|mailers|ring|log-forward)$/ { here = 0; off = all }
    $1 == "defaults" { all = 0; shared = 1 } $1 ~ /^(backend|listen|frontend|global)$/ { shared = 0 }
    $1 ~ /^(default-server|server|server-template)$/ { now = off
      for (i = 2; i <= NF; i++) if ($1 == "default-server" || i > 3) {
        if ($i == "disabled") now = 1; if ($i == "enabled") now = 0 } }
    $1 == "default-server" { off = now; if (shared) all = now }
    here && !shared && $1 == "server" { print $2, port($3), now }
    here && !shared && $1 == "server-template" { n = split($3, r, "-"); at = port($4)
      for (i = n > 1 ? r[1] : 1; i <= r[n] + 0; i++) print $2 i, at, now }
    function port(a) {
      if (a ~ /^(\/|(unix|abnsz?|fd|sockpair|uxst|rhttp)@)/ || !match(a, /:[^:\]]*$/)) return 0
      a = substr(a, RSTART + 1)
      if (a !~ /^[-+]?[0-9]*$/) return "-"
      return (a + 65536) % 65536 }' "$1" || return 126
}
haproxy_keep() {
  # SOCKET BACKEND FOLDER [CONFIG]: writes down which servers of the backend are
  # out of service, for HAProxy to read when it starts. With CONFIG: as that has
  # their ports (those in the file would win), and only if it leaves one in service.
  # An address is left out, or it would win over a host name. A weight stays if the file had one
  _state=$(haproxy_ask "$1" "show servers state $2") || return $?
  case $_state in
  1"
"*) ;;
  *) _state=1 ;; # there is no such backend yet
  esac
  _ports=''
  [ -z "${4-}" ] || _ports=$(haproxy_servers "$4" "$2") || return $?
  mkdir -p "$3" && _new=$(mktemp "$3/$2.XXXXXX") || return 1
  _weighted=$(awk '!/^#/ && NF > 14 && $8 != $9 { printf " %s ", $4 }' "$3/$2.state" 2>/dev/null) || :
  { printf '%s\n' "$_ports" | sed 's/^./at &/'; printf '%s\n' "$_state"; } | awk -v b="$2" -v w="$_weighted" '
    $1 == "at" { port[$2] = $3; off[$2] = $4; all++; next }
    NF < 15 || /^#/ { if (NF) print; next }
    { maint = $7 % 2; was = int($7 / 4) % 2; drain = int($7 / 8) % 2 }
    $4 in port { if (port[$4] != "-") $19 = port[$4]
      # HAProxy forgets what was told of it where `disabled` has come or gone
      out += maint || drain || off[$4] > was; was = was && off[$4]
      $7 = maint + 4 * off[$4] + 8 * drain; delete off[$4] }
    maint || was || drain || $8 != $9 && index(w, " " $4 " ") { $5 = "-"; if ($19 > 65535) $19 %= 65536; print }
    END { for (s in off) out += off[s]
      if (all && out == all) { print "all servers of " b " are out of service" | "cat >&2"; exit 1 } }' >"$_new" &&
    chmod 644 "$_new" && _disk_sync "$_new" && mv -f "$_new" "$3/$2.state" || { rm -f "$_new"; return 1; }
  _disk_flush "$3"
}
haproxy_kept() {
  # SOCKET BACKEND FOLDER [SERVER]: does it stand there which of the backend's
  # servers (whether this one) are out of service?
  _rows=$(haproxy_rows "$1" "$2") || return $?
  _kept=''
  [ ! -e "$3/$2.state" ] || _kept=$(cat "$3/$2.state") || return 126
  printf '%s\n%s\n' "$_kept" "$_rows" | awk -v b="$2" -v s="${4-}" '
    function out(n) { return n % 2 + int(n / 4) % 4 * 4 }
    NF > 14 { kept[$4] = out($7) }
    NF < 5 || NF > 14 || s != "" && $1 != s { next }
    out($3) != kept[$1] + 0 { print "of " $1 " in " b " something else is kept"; no = 1 }
    END { exit no + 0 }' >&2
}
_haproxy_forgets() {
  # BACKEND FOLDER SETTINGS: prints what the backend lacks to read its file in that folder. A relative
  # name depends on `server-state-base`, so only its last part is compared
  _name=$(printf '%s\n' "$3" | awk '$1 == "load-server-state-from-file" { how = $2 }
    $1 == "server-state-file-name" { name = $2 } END { if (how == "local") print name }')
  case $_name in
  *'$'* | "$2/$1.state" | "$1.state" | [!/]*"/$1.state") return 0 ;;
  /*"/$1.state") [ ! "${_name%/*}" -ef "$2" ] || return 0 ;;
  esac
  echo "$1 needs \`load-server-state-from-file local\` and \`server-state-file-name $2/$1.state\`."
}
_haproxy_stays_out() {
  # SOCKET BACKEND FOLDER: are the servers that are out of service stored there, and does HAProxy read that?
  haproxy_kept "$1" "$2" "$3" || return
  printf '%s\n' "$_rows" | awk '$3 % 2 != int($3 / 4) % 2 || int($3 / 8) % 2 { any = 1 } END { exit !any }' || return 0
  _set=$(_haproxy_settings "$1" "$2" 2>/dev/null) ||
    { echo "note: the configuration of $2 could not be read; it may not load $3/$2.state" >&2; return 0; }
  _why=$(_haproxy_forgets "$2" "$3" "$_set")
  [ -z "$_why" ] || { echo "HAProxy would forget the states: $_why" >&2; return 1; }
}
haproxy_runs() {
  # SOCKET CONFIG SIGN: does it run what stands in CONFIG? One of its backends is
  # there for its name only: SIGN, and something that differs with the rest
  _sign=$(awk -v s="$3" '$1 == "backend" && index($2, s) == 1 { print $2 }' "$2") || return 126
  if [ -z "$_sign" ]; then echo "no backend in $2 has a name that begins with $3" >&2; return 126; fi
  _stat=$(haproxy_ask "$1" "show stat") || return $?
  printf '%s\n' "$_stat" | awk -F , -v n="$_sign" '$1 == n { found = 1 } END { exit !found }' && return
  echo "HAProxy runs by another configuration than $2" >&2
  return 1
}
