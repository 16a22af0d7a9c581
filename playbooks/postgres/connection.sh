# Connections to other nodes.
#
# A node keeps its own connection parameters; only host and port change. They
# are handled as lines KEY=VALUE, where the last line of a key counts. A step may
# set pg_links to the captured output of _pg_link: a node without parameters then
# takes those of another one.

# _pg_parameters: reads a connection string or URI, and prints its parameters.
_pg_parameters() {
  awk '
    function digit(c) { return index("123456789abcdef", tolower(c)) }
    function plain(s, out) {
      for (out = ""; match(s, /%[0-9A-Fa-f][0-9A-Fa-f]/); s = substr(s, RSTART + 3))
        out = out substr(s, 1, RSTART - 1) \
          sprintf("%c", digit(substr(s, RSTART + 1, 1)) * 16 + digit(substr(s, RSTART + 2, 1)))
      return out s
    }
    function put(key, value) { if (value != "") print key "=" plain(value) }
    function cut(mark, at, rest) {
      at = index($0, mark); if (!at) return ""
      rest = substr($0, at + 1); $0 = substr($0, 1, at - 1); return rest
    }
    sub(/^postgres(ql)?:\/\//, "") {
      n = split(cut("?"), pairs, "&"); put("dbname", cut("/"))
      if (index($0, "@")) { place = cut("@"); put("password", cut(":")); put("user", $0); $0 = place }
      if (!/,/ && match($0, /:[0-9]+$/)) { print "port=" substr($0, RSTART + 1); $0 = substr($0, 1, RSTART - 1) }
      gsub(/\[|\]/, ""); put("host", $0)
      for (i = 1; i <= n; i++) print plain(pairs[i])
      next
    }
    { for (s = $0; match(s, /^[ \t]*[A-Za-z_]+[ \t]*=[ \t]*/); s = substr(s, i + 1)) {
        key = substr(s, 1, RLENGTH); gsub(/[ \t]/, "", key); s = substr(s, RLENGTH + 1)
        quoted = s ~ /^\047/; value = ""
        for (i = 1 + quoted; i <= length(s); i++) {
          c = substr(s, i, 1)
          if (c == "\\") c = substr(s, ++i, 1)
          else if (quoted ? c == "\047" : c ~ /[ \t]/) break
          value = value c
        }
        print key value
    } }'
}

# _pg_string LINE...: prints parameters as a connection string. An empty value
# removes its key.
_pg_string() {
  printf '%s\n' "$@" | awk '
    (at = index($0, "=")) {
      key = substr($0, 1, at - 1)
      if (!(key in values)) keys[++n] = key
      values[key] = substr($0, at + 1)
    }
    END {
      for (i = 1; i <= n; i++) {
        if ((value = values[keys[i]]) == "") continue
        if (gsub(/[\\\047]/, "\\\\&", value) || value ~ /[ \t]/) value = "\047" value "\047"
        out = out " " keys[i] "=" value
      }
      print substr(out, 2)
    }'
}

# _pg_get KEY PARAMETERS: prints the value of this key.
_pg_get() {
  pg_x="
$2"
  case $pg_x in *"
$1="*) ;; *) return 0 ;; esac
  pg_x=${pg_x##*"
$1="}
  printf '%s\n' "${pg_x%%"
"*}"
}

# _pg_own: prints the parameters of this node's primary_conninfo, or those that
# another node can share.
_pg_own() {
  pg_x=$(_pg_standby_setting primary_conninfo 2>/dev/null) || pg_x=
  if [ -z "$pg_x" ] && [ -n "${pg_links-}" ]; then
    pg_x=$(printf '%s\n' "${pg_links-}" | awk '$2 ~ /[?]./ { print "postgresql://" $2; exit }')
  fi
  [ -z "$pg_x" ] || printf '%s\n' "$pg_x" | _pg_parameters
}

# _pg_link: prints, as one word, this node's parameters that are neither secret
# nor its own.
_pg_link() {
  _pg_own | awk '
    /^(host|dbname|ssl[a-z_]*|gss[a-z]*|krbsrvname|channel_binding|require_auth|keepalives[a-z_]*|tcp_user_timeout)=./ &&
    !/^sslpassword=/ { gsub(/%/, "%25"); gsub(/ /, "%20"); gsub(/&/, "%26"); out = out "&" $0 }
    END { print "?" substr(out, 2) }'
}

# _pg_leads_to HOST ADDRESS: are these the same machine's address, by name or number?
_pg_leads_to() {
  [ -n "$1" ] || return 1
  [ "$1" != "$2" ] || return 0
  case $1$2 in *[!0-9.]*) ;; *) return 1 ;; esac
  { getent ahosts "$1" | sed 's/^/a /'; getent ahosts "$2" | sed 's/^/b /'; } |
    awk '$1 == "a" { seen[$2] } $1 == "b" && $2 in seen { found = 1 } END { exit !found }'
}

# _pg_towards ADDRESS PARAMETERS: prints the parameters with this address. A name
# for it stays, because a certificate or a password file may need it.
_pg_towards() {
  printf '%s\n' "$2" "port=$port"
  pg_host=$(_pg_get hostaddr "$2")
  if ! _pg_leads_to "${pg_host:-$(_pg_get host "$2")}" "$1"; then printf '%s\n' "host=$1" hostaddr=; fi
}

# _pg_client PARAMETERS PROGRAM OPTION ARGUMENT...: runs a client with the
# connection string behind OPTION. The password is in no command line.
_pg_client() {
  pg_find || return
  (
    pg_x=$(_pg_get password "$1")
    if [ -n "$pg_x" ]; then export PGPASSWORD="$pg_x"; fi
    # A rewind or a copy would wait for hours if the primary lost its power, and keep the nodes locked.
    pg_x=$(_pg_string keepalives_idle=10 keepalives_interval=5 keepalives_count=4 tcp_user_timeout=30000 \
      "$1" password= sslpassword= target_session_attrs=) pg_program=$2 pg_option=$3
    shift 3
    set -- "$pg_bin/$pg_program" "$pg_option" "$pg_x" "$@"
    # The other programs write files, so they get the user's own session.
    if [ "$pg_program" = psql ]; then _pg_as_client "$@"; else as_pg "$@"; fi
  )
}

# _pg_ask PARAMETERS WHAT [off]: asks a server by a connection for replication,
# or (off) by an ordinary one. It is read-only only at a standby. pg_then may have a second command.
_pg_ask() {
  _pg_client "$1
dbname=postgres
replication=${3-on}
connect_timeout=5
options=-c default_transaction_read_only=off -c default_transaction_isolation=read\\ committed" psql -d -XAtqw -v ON_ERROR_STOP=1 -c "$2" ${pg_then:+-c "${pg_then-}"} </dev/null
}

# _pg_login ADDRESS [NAME [any]]: sets pg_login to parameters with which this node
# may replicate from that address as repl_user, or (any) as its present user.
# NAME is the address by which it will know that server. Prints the answer to
# pg_what (default: IDENTIFY_SYSTEM), for which pg_kind may be `off`.
_pg_login() {
  pg_find || return
  pg_mine=$(_pg_own)
  pg_base=$(_pg_towards "${2:-$1}" "$pg_mine") pg_detour=
  if [ "${2:-$1}" != "$1" ]; then
    pg_detour=$(getent ahosts "$1" | awk '{ print $1; exit }') pg_detour=hostaddr=${pg_detour:-$1}
  fi
  pg_plain=$(printf '%s\n' "$pg_base" "user=$repl_user" password= passfile=)
  pg_who=$(_pg_get user "$pg_mine")
  if [ -z "$pg_who" ] || { [ "$pg_who" != "$repl_user" ] && [ -z "${3-}" ]; }; then pg_base=$pg_plain; fi
  for pg_login in "$pg_base" "$pg_plain"; do
    pg_code=0
    { pg_why=$(_pg_ask "$pg_login
$pg_detour" "${pg_what:-IDENTIFY_SYSTEM}" "${pg_kind:-on}" 2>&1 >&3) || pg_code=$?; } 3>&1
    [ "$pg_code" != 0 ] || return 0
    # Another password helps only if a server has refused the login.
    case $pg_code$pg_why in [!2]* | *timeout* | *"Is the server running"*) break ;; esac
    [ "$pg_login" != "$pg_plain" ] || break
  done
  pg_login=$pg_base
  printf '%s\n' "$pg_why" >&2
  return "$pg_code"
}

# _pg_reach ADDRESS: like _pg_login, for a connection that is made now. The
# certificate of the primary may have only the name that its clients use.
_pg_reach() {
  pg_find || return
  _pg_login "$1" 2>/dev/null && return
  case $vip:$pg_why in
  ?*:*"does not match host name"*)
    _pg_login "$1" "$vip" || return
    pg_login="$pg_login
$pg_detour" ;;
  *) printf '%s\n' "$pg_why" >&2; return "$pg_code" ;;
  esac
}

# there ADDRESS WHAT [off]: asks the server at that address as repl_user, by a
# connection for replication or (off) an ordinary one.
there() { (pg_what=$2 pg_kind=${3-on}; _pg_reach "$1"); }

# _pg_primary [COMMAND]: prints the address of another node that is the primary, or its answer to COMMAND; pg_primary,
# if that is set. All are asked at the same time, so that a dead one costs no time.
_pg_primary() {
  if [ -n "${pg_primary-}" ] && [ $# = 0 ]; then echo "${pg_primary-}"; return; fi
  pg_find || return
  printf '%s\n' "$all_address" | while read -r pg_node pg_address; do
    [ "$pg_node" != "$node" ] || continue
    { pg_then=${1-}; pg_x=$(there "$pg_address" "SHOW transaction_read_only") &&
      case $pg_x in off) echo "$pg_address" ;; off?*) printf '%s\n' "${pg_x#off?}" ;; esac; } &
  done 2>/dev/null | grep -m 1 .
}

# _pg_can_answer_primary: false only if the primary asks for a password, and this node has none.
_pg_can_answer_primary() {
  pg_said=$(_pg_need_primary 2>&1) || case $pg_said in *fe_sendauth*) printf '%s\n' "$pg_said" >&2; return 1 ;; esac
}

# _pg_login_remedy ERROR: prints what helps against this refusal. `setup` does not unlock a role, because an administrator has locked it.
_pg_login_remedy() {
  case $1 in
  *'is not permitted to log in'*) echo "To allow that, on the primary: ALTER ROLE \"$repl_user\" LOGIN" ;;
  *) echo "To correct a password or an access rule: hawiz setup all" ;;
  esac
}

# _pg_connection_remedy ERROR: the same for any failed login. Only a server that has answered can have refused it.
_pg_connection_remedy() {
  case $1 in
  *FATAL:* | *fe_sendauth*) _pg_login_remedy "$1" ;;
  *) echo "Check that server's address, listen_addresses, TLS and firewall" ;;
  esac
}

# _pg_need_primary [COMMAND]: like _pg_primary, and says what each node has answered instead.
# shellcheck disable=SC2120 # Another file passes the command.
_pg_need_primary() {
  _pg_primary "$@" && return
  if [ "$route" = vip ] && _host_has_address "$vip" && ! pg_runs; then
    echo "$node cannot reach a primary, because it holds $vip while its own server is down. First run: hawiz deactivate --on $node" >&2
    return 1
  fi
  pg_x=$(printf '%s\n' "$all_address" | while read -r pg_node pg_address; do
    if [ "$pg_node" != "$node" ]; then there "$pg_address" IDENTIFY_SYSTEM 2>&1 >/dev/null | head -n 1; fi &
  done | sed 's/^psql: error: //; s/^connection to server at "\([^"]*\)".* failed: */\1: /' | paste -s -d ';' -)
  # Only a server that has answered can have refused the login.
  case $pg_x in
  *FATAL:* | *fe_sendauth*) echo "no primary lets $node replicate ($pg_x). $(_pg_login_remedy "$pg_x")" ;;
  *) echo "$node cannot connect to a primary${pg_x:+ ($pg_x)}" ;;
  esac >&2
  return 1
}

# primary_address: prints where standbys find the primary.
primary_address() {
  if [ "$route" = vip ]; then echo "$vip"; return; fi
  _pg_primary && return
  if pg_is primary >/dev/null; then echo "$node_address"; return; fi
  echo "no node answers as the primary" >&2
  return 1
}

# on_primary WHAT [off]: like `there`, at the primary.
on_primary() {
  pg_primary=$(_pg_primary || primary_address) && there "$pg_primary" "$@"
}

# _pg_primary_position ADDRESS: prints the position of the primary there.
_pg_primary_position() {
  pg_row=$(there "$1" IDENTIFY_SYSTEM) || return
  IFS='|' read -r pg_id pg_tl pg_end pg_x <<END
$pg_row
END
  pg_row=
  if [ "$pg_tl" -gt 1 ]; then pg_row=$(there "$1" "TIMELINE_HISTORY $pg_tl") || return; fi
  echo "$pg_tl:$pg_end:$pg_id:primary:$(printf '%s\n' "${pg_row#*|}" | _pg_history)"
}
