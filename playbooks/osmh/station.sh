# The state of a station: ports, connections, firewall and storage.

# listens_here: does this station listen on the three ports of the table?
listens_here() {
  for port in "$proxy_port" "$http_port" "$https_port"; do
    _host_listens t "$port" || { echo "nothing listens on port $port"; return 1; }
  done
}

# _osmh_has_mirror_if_it_listens
_osmh_has_mirror_if_it_listens() {
  listens_here || case $? in 1) return 0 ;; *) return 126 ;; esac
  [ "$shared_mirror" = false ] || mountpoint -q "$mirror_path" || { echo "$mirror_path is not a mount point"; return 1; }
  [ -w "$mirror_path" ] || { echo "$mirror_path is not writable"; return 1; }
}

# idle_here: has this station no connection left on these ports? (A health check has one for a moment.)
idle_here() {
  left=$(ss -Htn state established "( sport = :$proxy_port or sport = :$http_port or sport = :$https_port )") || return 126
  [ -z "$left" ] || { printf '%s\n' "$left" | awk '{ print "connected: " $NF }'; return 1; }
}

# answering ADDRESS...: those of these stations that answer this one on all three ports
answering() {
  for other; do
    if answers "http://$other:$proxy_port/" && answers "http://$other:$http_port/" && answers "https://$other:$https_port/"; then
      others="${others-} $other"
    fi
  done >&2
  echo "${others:-none}"
}

# let_in PORT: does firewalld let it in, now and after the next boot? (Where none runs there is nothing to do.)
# shellcheck disable=SC2015
let_in() {
  wall_code=0
  wall_said=$(firewall-cmd --state 2>&1) || wall_code=$?
  case $wall_code in
    0) ;;
    127 | 252) echo "firewalld is not running"; return 0 ;;   # not installed, not running
    *) printf '%s\n' "$wall_said" >&2; return 126 ;;
  esac
  firewall-cmd -q --query-port="$1/tcp" && firewall-cmd -q --permanent --query-port="$1/tcp" || case $? in 1) return 1 ;; *) return 126 ;; esac
}

# no_selinux: is there none?
no_selinux() {
  if command -v selinuxenabled >/dev/null && selinuxenabled; then return 1; fi
  echo "SELinux is not enabled"
}

# _osmh_same_storage: fails if the stations have mounted different storage for the mirror.
_osmh_same_storage() {
  without=$(printf '%s\n' "$all_storage" | awk '$2 == "nothing" { printf " %s", $1 }')
  [ -z "$without" ] || echo "note: left to do: mount the volume on $mirror_path of$without" >&2
  printf '%s\n' "$all_storage" | awk '
    $2 != "nothing" { print; $1 = ""; if (!($0 in seen)) { seen[$0] = 1; n++ } }
    END { exit (n > 1) }'
}

# _osmh_free_space: prints the free space of the mirror.
_osmh_free_space() {
  if [ ! -e "$mirror_path" ]; then _node_skip "$mirror_path does not exist yet"; fi
  free=$(_host_free "$mirror_path") && echo "$free KiB free"
}

# _osmh_left_to_do: names the stations that are not set up yet, and the load balancer if it does not serve.
_osmh_left_to_do() {
  left=$(printf '%s\n' "$all_ready" | awk '$2 == "no" { printf " %s", $1 }')
  left=${left:+"create and register$left; "}
  if [ "$serves" = no ]; then left="${left}configure the load balancer $lb_host; "; fi
  if [ -z "$left" ]; then echo "nothing: it is set up"; exit 0; fi
  echo "note: left to do: ${left}then \`hawiz run preflight\` once more, to check everything" >&2
}

# _osmh_station_answers: whether this station answers a request on each of its ports. A frozen one still accepts connections.
_osmh_station_answers() {
  for url in "http://${node_ip:-localhost}:$proxy_port/" "http://${node_ip:-localhost}:$http_port/" "https://${node_ip:-localhost}:$https_port/"; do
    said=$(answers "$url") || { code=$?; printf '%s\n' "$said"; return "$code"; }
  done
}
