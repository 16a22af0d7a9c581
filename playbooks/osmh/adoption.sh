# Compares the site file with the owner's sections of HAProxy's configuration: its listeners, and its routes to the stations.
# Messages quote commands with backticks. hawiz sets the variables of the inputs and the nodes.
# shellcheck shell=sh disable=SC2016,SC2154

# _osmh_server_in NAMES BACKEND: prints the server's name there. NAMES is a value of `lb_server`.
_osmh_server_in() {
  printf '%s\n' "$1" | tr -d ' ' | tr , '\n' | awk -F / -v b="$2" 'NF == 2 && $1 == b && own == "" { own = $2 }
    NF == 1 && usual == "" { usual = $1 } END { print own == "" ? usual : own }'
}

# _osmh_owners_sections: prints the lines of _haproxy_sections for all files, without the block of hawiz.
_osmh_owners_sections() {
  owners_text=$(_haproxy_files "$lb_config" | _haproxy_text) || return 126
  printf '%s\n' "$owners_text" | sed '/^# hawiz: OS Management Hub, begin$/,/^# hawiz: OS Management Hub, end$/d' | _haproxy_sections
}

# _osmh_missing_backends: prints a line `BACKEND PORT` for each of the three backends that hawiz writes, because the owner has none.
_osmh_missing_backends() {
  owners=$(_osmh_owners_sections) || return 126
  printf '%s\n' "$proxy_backend $proxy_port" "$http_backend $http_port" "$https_backend $https_port" | while read -r wanted_name wanted_port; do
    printf '%s\n' "$owners" | grep -qxF "backend $wanted_name" || echo "$wanted_name $wanted_port"
  done
}

# _osmh_listeners_of PORT SECTIONS: prints a line `ADDRESS WHO` for each listener of that port but those of hawiz.
_osmh_listeners_of() {
  printf '%s\n' "$2" | awk -v port="$1" '$1 == "bind" && $3 != "?" && $4 <= port + 0 && port + 0 <= $5 {
    print $3, "the section " $2 " of HAProxy" }'
  # The kernel does not tell which section has a socket.
  ! sed -n '/^# hawiz: OS Management Hub, begin$/,/^# hawiz: OS Management Hub, end$/p' "$lb_config" | grep -q "^  bind .*:$1\$" || return 0
  open=$(_host_listeners tnp "$1") || return
  # A reload closes what the files no longer have. They do not tell a port that is in a variable.
  case $2 in *' ? 1 65535'*) reloaded= ;; *) reloaded=$(_haproxy_processes "$lb_config" | tr '\n' ' ') ;; esac
  printf '%s\n' "$open" | awk -v reloaded=" $reloaded" 'NF { split($6, user, /[",=]+/)
    if (user[4] != "" && index(reloaded, " " user[4] " ")) next
    at = $4; sub(/(%.*)?:[0-9]+$/, "", at); gsub(/[][]/, "", at)
    print (at ~ /^(0\.0\.0\.0|::)$/ ? "*" : at), (user[2] == "" ? "another program" : user[2] " (PID " user[4] ")") }'
}

# _osmh_adds_no_second_listener: fails if a port whose frontend hawiz writes has a listener already. HAProxy would accept both,
# and share the connections between them.
_osmh_adds_no_second_listener() {
  [ -e "$lb_config" ] || _node_skip "$lb_config does not exist yet"
  missing=$(_osmh_missing_backends) && sections=$(_osmh_owners_sections) || return 126
  [ -n "$missing" ] || { echo "the configuration has all three backends, so hawiz adds no listener"; return 0; }
  for listed in $(printf '%s\n' "$missing" | cut -d ' ' -f 2); do
    listeners=$(_osmh_listeners_of "$listed" "$sections") || return 126
    listener=$(printf '%s\n' "$listeners" | awk -v binds=",${lb_bind:-*}," 'BEGIN { gsub(/[][ ]/, "", binds) }
      NF && ($1 !~ /^[0-9.]+$|:/ || binds ~ /,(\*|0\.0\.0\.0|::)?,|,[^:,]*[a-z][^:,]*,/ || index(binds, "," $1 ",")) {
        print substr($0, length($1) + 2); exit }')
    [ -n "$listener" ] || continue
    case $listed in "$proxy_port") input=proxy_backend ;; "$http_port") input=http_backend ;; *) input=https_backend ;; esac
    case $listener in
      'the section '*) advice="Set $input to its backend; \`hawiz init osmh\` in an empty folder finds all names" ;;
      *) advice='Stop it, or set lb_bind to another address' ;;
    esac
    echo "$listener already listens on port $listed. $advice"
    return 1
  done
}

# _osmh_has_no_other_listener: the same for `status`. A site whose HAProxy has the owner's backends need not have set `lb_config`.
_osmh_has_no_other_listener() {
  [ -r "$lb_config" ] || _node_skip "$lb_config cannot be read"
  if ! grep -q '^# hawiz: OS Management Hub, begin$' "$lb_config" && routes=$(_haproxy_routes "$lb_socket" 2>/dev/null); then
    lacking=$(for named in "$proxy_backend" "$http_backend" "$https_backend"; do
      printf '%s\n' "$routes" | cut -d ' ' -f 1 | grep -qxF -e "$named" || echo "$named"
    done)
    [ -n "$lacking" ] || _node_skip "hawiz has written no listener"
  fi
  _osmh_adds_no_second_listener
}

# _osmh_has_admin_socket: prints the line of the configuration that lets hawiz change the states of servers.
_osmh_has_admin_socket() {
  sections=$(_osmh_owners_sections) || return 126
  sockets=$(printf '%s\n' "$sections" | sed -n 's/^socket \(.*\) admin$/\1/p')
  # /var/run is a link to /run.
  if [ -n "$sockets" ] && _haproxy_include "$sockets" "$lb_socket"; then echo "stats socket $lb_socket level admin"; return 0; fi
  if [ -n "$sockets" ]; then
    echo "the socket with \`level admin\` is $(printf '%s\n' "$sockets" | head -n 1): set lb_socket"
  else
    echo "add \`stats socket $lb_socket mode 660 level admin\` to \`global\` in $lb_config, and reload HAProxy"
  fi
  return 1
}

# _osmh_servers_of_target: prints `BACKEND SERVER` for each backend of the site file.
_osmh_servers_of_target() {
  for named in "$proxy_backend" "$http_backend" "$https_backend" $more_backends; do
    echo "$named $(_osmh_server_in "$target_lb_server" "$named")"
  done | sort -u
}

# _osmh_own_addresses: prints those of this node as one word. A station may have one in each of several networks.
_osmh_own_addresses() {
  { ip -o addr show scope global || hostname -I | tr ' ' '\n' | sed 's/^/- - - /'; } 2>/dev/null |
    awk 'NF > 3 { sub(/\/.*/, "", $4); printf "%s,", $4 } END { print "-" }'
}

# _osmh_has_no_route_to_target others|all [ADDRESSES]: fails if a server that is not in maintenance leads to a port of the target. One
# that is down gets requests as soon as the station answers, and a drained one gets those of clients with persistence. ADDRESSES has a
# line for each station, with its name and the output of _osmh_own_addresses.
_osmh_has_no_route_to_target() {
  routes=$(_haproxy_routes "$lb_socket" "$lb_config") || return 126
  servers=$(_osmh_servers_of_target)
  leading=$({
    [ -z "$target_ip" ] || { echo "$target_ip"; getent ahosts "$target_ip" || :; } | sed 's/^/target /'
    printf '%s\n' "$peers_ip" | while read -r _ at; do
      [ -z "$at" ] || { echo "$at"; getent ahosts "$at" || :; } | sed 's/^/peer /'
    done
    printf '%s\n' "${2-}" | awk -v "target=$target" '{ for (i = split($2, at, ",") - 1; i > 0; i--) print ($1 == target ? "target" : "peer"), at[i] }'
    printf '%s\n' "$servers" | sed 's/^/named /'
    printf '%s\n' "$routes" | sed 's/^/route /'
  } | awk -v which="$1" -v ports="$proxy_port $http_port $https_port" 'BEGIN { split(ports, port, " ") }
    $1 == "target" { is_target[$2] = 1 } $1 == "peer" { is_peer[$2] = 1 } $1 == "named" { named[$2, $3] = 1 }
    $1 == "route" { rows[++n] = $0; if (($2, $3) in named) is_target[$4] = 1 }
    END { for (i = 1; i <= n; i++) { $0 = rows[i]
      if (!($4 in is_target) || $4 in is_peer || $7 == "maint" || which == "others" && ($2, $3) in named) continue
      for (p in port) if ($5 <= port[p] && port[p] <= $6 && !seen[$2, $3]++) printf "%s%s/%s", found++ ? ", " : "", $2, $3 } }')
  [ -z "$leading" ] || {
    echo "HAProxy also sends requests to $target by $leading. Name each in more_backends and lb_server, or set it to maintenance"
    return 1
  }
  while read -r named _; do
    settings=$(_haproxy_settings "$lb_socket" "$named" 2>/dev/null) || continue
    persists=$(_haproxy_ignores_maintenance "$lb_socket" "$named" "$settings")
    if printf '%s\n' "$settings" | grep -q '^force-persist '; then
      echo "note: $named has \`force-persist\`: clients that match it still reach $target" >&2
    fi
    [ -z "$persists" ] || { printf '%s\n' "$persists"; return 1; }
  done <<END
$servers
END
}

# _osmh_warn_of_reload: names the backends that read no state file.
_osmh_warn_of_reload() {
  forgets=$(_osmh_servers_of_target | while read -r named _; do
    settings=$(_haproxy_settings "$lb_socket" "$named" 2>/dev/null) || continue
    [ -z "$(_haproxy_forgets "$named" "$lb_keep" "$settings")" ] || printf ' %s' "$named"
  done)
  [ -z "$forgets" ] || echo "warning: a reload or restart of HAProxy would put $target back into rotation." \
    "To prevent that, add \`load-server-state-from-file local\` and \`server-state-file-name $lb_keep/BACKEND.state\` to:$forgets" >&2
}

# _osmh_is_out_by_tracking: whether a server of the target is drained or in maintenance because one that it tracks is.
_osmh_is_out_by_tracking() {
  states=$(_osmh_servers_of_target | while read -r named server; do _haproxy_admin_state "$lb_socket" "$named" "$server" || exit; done) || return 126
  for state in $states; do [ $((state & 18)) = 0 ] || return 0; done
  return 1
}

# _osmh_set_everywhere ready|maint: sets all servers of the target. It never takes the last one of a backend out.
_osmh_set_everywhere() {
  _osmh_servers_of_target | while read -r named server; do _haproxy_set_state "$lb_socket" "$named" "$server" "$1" "$lb_keep" || exit; done
}

# _osmh_is_out BACKEND: whether an operator has drained the target there, or set it to maintenance.
_osmh_is_out() {
  state=$(_haproxy_admin_state "$lb_socket" "$1" "$(_osmh_server_in "$target_lb_server" "$1")") || return
  [ $((state & 59)) != 0 ]
}
