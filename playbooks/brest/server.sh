# The management service of this server: whether it runs or leads, and with which SERVER_ID.

# has_id ID: is that the SERVER_ID of this server, in raft.conf and in the running service? onezone shows neither. Two servers with one
# SERVER_ID follow like any other, and are then both elected. With -1 a server follows, too, but lacks the zone's settings.
has_id() {
  id_set=$(sed -n 's/^[[:space:]]*SERVER_ID[[:space:]]*=[[:space:]]*"\{0,1\}\(-\{0,1\}[0-9][0-9]*\).*/\1/p' "$node_one_etc/one.d/raft.conf") || return 126
  if [ "$id_set" != "$1" ]; then
    anew=
    if [ "$id_set" = -1 ]; then anew=". If it was reinstalled: hawiz run remove-server --on $node --set parity=any, then add-server"; fi
    echo "$node has SERVER_ID ${id_set:-none}, but ID $1 in the zone; set SERVER_ID in raft.conf of $node to $1, and restart opennebula there$anew"
    return 1
  fi
  id_used=$(running_id)
  if [ "${id_used:-$1}" != "$1" ]; then
    echo "$node runs with SERVER_ID $id_used, but has ID $1 in the zone; run systemctl restart opennebula there"
    return 1
  fi
  echo "SERVER_ID $1"
}

# running_id: the SERVER_ID with which the service was started; nothing without curl or an answer. The password is in no argument.
running_id() {
  {
    printf '<?xml version="1.0"?><methodCall><methodName>one.zone.raftstatus</methodName><params><param><value><string>'
    sed 's/&/\&amp;/g; s/</\&lt;/g; s/>/\&gt;/g; q' "$node_one_home/.one/one_auth" | tr -d '\n'
    printf '</string></value></param></params></methodCall>'
  } | curl -q -s -m 5 --noproxy '*' -H 'Content-Type: text/xml' --data-binary @- http://localhost:2633/RPC2 2>/dev/null |
    sed -n 's/.*SERVER_ID&gt;\(-\{0,1\}[0-9][0-9]*\)&lt;.*/\1/p'
}

# knows_itself: has_id, for a server that takes part in the zone
knows_itself() {
  if stopped; then echo "not applicable: opennebula is stopped" >&2; return 0; fi
  own_row=$(row_of "$node" "$node_fqdn") || return 126
  case $own_row in '' | *" solo "*) echo "$node is not an active member of the zone"; return 0 ;; esac
  has_id "${own_row%% *}"
}

# stopped: is the management service of this server not running? That is a known state, though onezone gets no answer.
stopped() { _host_unit_is opennebula ActiveState inactive failed; }

# without_id: a raft.conf on standard input, without the number of its server
without_id() { sed 's/^\([[:space:]]*SERVER_ID[[:space:]]*=[[:space:]]*\)-\{0,1\}[0-9]*/\1/'; }

# leads NODE FQDN: does this server lead a majority? One that is stopped or does not answer is not seen to, and that says nothing
# against another one that is.
leads() {
  if stopped; then echo "opennebula is stopped"; return 1; fi
  zone_rows=$(servers) || return 1
  leader_in "$zone_rows" "$1" "$2"
}

# still_leads NODE FQDN: like `leads`, but asked from another server
still_leads() {
  zone_rows=$(servers_by far "$1") || return 126
  leader_in "$zone_rows" "$1" "$2"
}

# newer_than UNIT FILE...: does it run, and was it started after these were last written? systemd tells whole seconds, but its link for the unit's start has the exact time.
newer_than() {
  unit_says=$(_host_unit "$1" ActiveState) || return
  if [ "$unit_says" != active ]; then echo "$1 is $unit_says"; return 1; fi
  since=$(systemctl show -p ExecMainStartTimestamp "$1") || return 126
  since=$(date -d "${since#*=}" +%s) || return 126
  exact=$(stat -c %.9Y "/run/systemd/units/invocation:${1%.service}.service" 2>/dev/null) || exact=
  [ "${exact%.*}" = "$since" ] || exact=$since.999999999
  unit=$1
  shift
  for f; do
    written=$(stat -c %.9Z "$f") || return 126
    if [ "${written%.*}${written#*.}" -gt "${exact%.*}${exact#*.}" ]; then echo "$f was written after $unit was started"; return 1; fi
  done
  echo "$unit was started after the files were written"
}

# site_enabled SITE: 32 and 33 are a2query's own words for "no"
site_enabled() {
  site_code=0
  a2query -q -s "$1" || site_code=$?
  case $site_code in
    0) ;;
    1 | 32 | 33) return 1 ;;
    *) return 126 ;;
  esac
}

# _brest_unit_runs UNIT: a broken web interface is a reason to leave a leader, so that of a failover's source is only a warning.
_brest_unit_runs() {
  unit_state=$(_host_unit "$1" ActiveState) || return
  case $unit_state in active | reloading) return 0 ;; esac
  if [ "$1" = opennebula ] || [ "$node" != "${from-}" ]; then echo "$1 is $unit_state"; return 1; fi
  echo "warning: $1 is $unit_state on $node, the source of the failover" >&2
}
