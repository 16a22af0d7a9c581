# Reports what HAProxy on this node forwards, as values of the facts. It calls functions of the catalogue, and changes nothing.
# shellcheck shell=sh
(
  set +e
  pid=$(_haproxy_processes /etc/haproxy/haproxy.cfg | tail -n 1)
  [ -n "$pid" ] || pid=$(_haproxy_processes | tail -n 1)
  files=$(if [ -n "$pid" ]; then _haproxy_files_of "$pid"; else _haproxy_files_of_unit; fi)
  [ -n "$files" ] || files=/etc/haproxy/haproxy.cfg
  text=$(printf '%s\n' "$files" | _haproxy_text) || exit
  sections=$(printf '%s\n' "$text" | _haproxy_sections)
  config=$(printf '%s\n' "$files" | head -n 1)
  case $config in /proc/*) config=$(readlink -f "$config") ;; esac
  printf 'value\thaproxy_config\t%s\nvalue\tlb_kind\thaproxy\n' "$config"
  printf '%s\n' "$sections" | awk '$1 == "socket" { print "value\thaproxy_socket\t" $2, $3 }'
  # Only the process knows the servers of a template, and the addresses that it has resolved.
  routes=
  for socket in $(printf '%s\n' "$sections" | sed -n 's/^socket \([^ ]*\) .*/\1/p'); do
    [ -n "$routes" ] || routes=$(_haproxy_routes "$socket" "$config")
  done
  [ -n "$routes" ] || routes=$(printf '%s\n' "$sections" | _haproxy_reachable)
  printf '%s\n' "$text" | sed -n '/^# hawiz: .*, begin$/,/^# hawiz: .*, end$/s/^backend /value haproxy_written /p'
  printf '%s\n' "$routes" | while read -r backend server host first last _; do
    case $host in *:*) ;; *[a-zA-Z]*) host=$(getent ahosts "$host" | awk '!seen[$1]++ { print $1 }') ;; esac
    for address in $host; do
      printf 'value\thaproxy_route\t%s %s %s %s %s\n' "$backend" "$server" "$address" "$first" "$last"
    done
  done
) 2>/dev/null || :
