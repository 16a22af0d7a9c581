# Prints the TTL of the name's address at its name server; 0 if it has none. Only the family of the nodes' addresses moves.
_route_ttl() {
  case $all_address in *:*) route_type=AAAA ;; *) route_type=A ;; esac
  HOME=/dev/null dig "@$dns_server" ${dns_key:+-k "$dns_key"} +norecurse +noall +answer +time=2 +tries=1 "$dns_name." "$route_type" 2>&1 |
    awk '$4 ~ /^(A|AAAA)$/ && $2 > most { most = $2 } END { print most + 0 }'
}

# Fails if the name has a long TTL, and its server refuses updates. The guard of `dns-record` asks the same, but its refusal does
# not count after the steps for such a TTL, which name the record too. This update has only a condition, so it changes nothing.
_route_can_update() {
  [ "$(_route_ttl)" -gt "$dns_ttl" ] || return 0
  route_said=$(printf '%s\n' "server $dns_server" "prereq nxrrset $dns_name. CNAME" send | nsupdate -t 5 ${dns_key:+-k "$dns_key"} 2>&1) && return
  echo "$dns_server does not accept updates of $dns_name: $(printf '%s\n' "$route_said" | tail -n 1). See dns_key in the site file" >&2
  return 1
}

# Prints the file on this machine with the time until which resolvers may keep an answer with a former, longer TTL.
_route_ttl_file() { echo "${XDG_STATE_HOME:-${HOME:-}/.local/state}/hawiz/ttl/$dns_server/$dns_name"; }

# Prints for how long resolvers may keep the present address.
_route_kept_for() {
  route_until=$(cat "$(_route_ttl_file)" 2>/dev/null) || :
  route_seconds=$(_route_ttl) route_until=$((${route_until:-0} - $(date +%s)))
  echo $((route_until > route_seconds ? route_until : route_seconds))
}

# Records that time before the TTL is lowered. The name server does not tell it afterwards.
_route_remember_ttl() {
  route_file=$(_route_ttl_file) route_seconds=$(_route_kept_for)
  { (umask 077 && mkdir -p "${route_file%/*}") && echo $(($(date +%s) + route_seconds + 1)) | _disk_write "$route_file"; } ||
    echo "a failover in the next $route_seconds s would not wait for the former TTL" >&2
}

# Whether the name had a longer TTL than the site wants, when the failover began.
_route_ttl_is_long() {
  echo "its TTL is $route_former_ttl"
  [ "$route_former_ttl" -gt "$dns_ttl" ]
}

# _route_note_ttl SOURCE: names a TTL that prolongs the outage, or the wait before it.
_route_note_ttl() {
  route_seconds=$(_route_kept_for)
  if [ "$route_seconds" = 0 ]; then echo "no address was found"; return 0; fi
  echo "$route_seconds seconds"
  [ "$route_seconds" -gt "$dns_ttl" ] || return 0
  route_then="Clients may use the old address for that many seconds after a change"
  if [ "$dns_wait" = true ] && [ -n "$1" ]; then
    route_then="A planned failover first waits that many seconds. After an unplanned one, clients may use the old address for that long"
  fi
  echo "note: $dns_name has a TTL of $route_seconds, not $dns_ttl. $route_then" >&2
}

# _route_wait SECONDS
_route_wait() {
  route_seconds=$1
  while [ "$route_seconds" -gt 0 ]; do
    echo "$route_seconds s left"
    sleep $((route_seconds < 10 ? route_seconds : 10))
    route_seconds=$((route_seconds - 10))
  done
}

# _route_name_leads_to ADDRESS: whether this node's resolver gives that address. A node that does not know the name has no say.
_route_name_leads_to() {
  route_known=$(timeout 5 getent ahosts "$dns_name" | cut -d ' ' -f 1 | sort -u | paste -s -d ' ' -)
  echo "${route_known:-this node does not know the name}"
  [ -n "$route_known" ] || return 0
  for route_one in "$1" $(getent ahosts "$1" | cut -d ' ' -f 1); do
    case " $route_known " in *" $route_one "*) return 0 ;; esac
  done
  return 1
}

# _route_strands_nobody NODE: fails if another backend of HAProxy has the service only on other nodes than this one.
_route_strands_nobody() {
  route_left=$(_haproxy_left_behind "$haproxy_socket" "$haproxy_backend" "$1") || return 126
  route_left=$(printf '%s\n' "$route_left" | awk '$2 == "alone" { printf "%s%s", n++ ? ", " : "", $1 }')
  [ -z "$route_left" ] || { echo "the clients of $route_left do not reach $1: hawiz switches only $haproxy_backend. Let their frontend use that backend"; return 1; }
}

# Prints the id of the node that has the address. If the site's command fails, that is not known.
_route_where() {
  route_at=$(sh -ec "$route_where" </dev/null) || { echo "route_where failed with exit code $?" >&2; exit 126; }
  printf '%s\n' "$route_at"
}

# _route_is_at ID
_route_is_at() {
  _route_where
  [ "$route_at" = "$1" ]
}

# _route_move ID
_route_move() { sh -ec "$route_move" sh "$1" </dev/null; }

# _route_move_back ID IDS: an undo. IDS has a line `NODE ID` for each node.
_route_move_back() {
  route_at=$(printf '%s\n' "$1" | head -n 1)
  if ! printf '%s\n' "$2" | cut -d ' ' -f 2- | grep -qxF -- "$route_at"; then
    echo "the address was not on a reachable node before (${route_at:-nothing}). Remove it from $target by hand" >&2
    exit 1
  fi
  _route_move "$route_at"
}

# Fails if a restart of HAProxy would send the clients to the former active node again.
_route_is_remembered() {
  route_settings=$(_haproxy_settings "$haproxy_socket" "$haproxy_backend" 2>/dev/null) ||
    { echo "not applicable: the configuration of HAProxy cannot be read" >&2; return 0; }
  route_why=$(_haproxy_forgets "$haproxy_backend" "$haproxy_keep" "$route_settings")
  [ -z "$route_why" ] || { echo "a restart of HAProxy on $node would undo a failover: the backend $route_why" >&2; return 1; }
}
