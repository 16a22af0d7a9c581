# What clients and compute nodes get at the virtual IP: xcatd, DNS, DHCP, TFTP and HTTP.

# xcat_serves: has this node the address, and does xcatd run?
xcat_serves() { _host_has_address "$vip" && runs xcatd; }

# _xcat_is_taking_over: false if this node is already the active one, also with a stopped xcatd. Its data is then the current data.
_xcat_is_taking_over() {
  if _xcat_other_owner; then return 0; fi
  _host_has_address "$vip" && { runs xcatd || [ "$address:$owner" = "add:$node" ]; } || return 0
  echo "$node is already active"
  return 1
}

# xcat_small_file DIR: the path below it of a file that everybody may read
xcat_small_file() { find "$1/" -maxdepth 2 -type f -size -1024k -size +0 -perm -o=r ! -path '*/.*' ! -name '*[!-A-Za-z0-9_.]*' -printf '%P\n' -quit 2>/dev/null || :; }

# xcat_leases ATTRIBUTES: up to three nodes that get their address in the network of the virtual IP, as words NODE,MAC,ADDRESS; else nothing
xcat_leases() {
  xcat_awk "$1" '
    END {
      for (k = 1; k <= n_nets; k++) if (is_ip(moving) && inside(moving, nets[k])) net = nets[k]
      for (k = 1; net != "" && k <= n_nodes; k++) {
        name = nodes[k]; short = tolower(name); sub(/\..*/, "", short)
        # Of several interfaces, the one without another name after `!` gets the address of the node.
        for (i = split(of["node", name, "mac"], macs, "|"); i; i--) if (macs[i] ~ /^[0-9A-Fa-f:]+$/ && length(macs[i]) == 17) break
        if (i && short in at && inside(at[short], net) && of["node", name, "servicenode"] == "") lease[++n] = name "," macs[i] "," at[short]
      }
      # An /etc/hosts without any node must not pass for a cluster without nodes.
      if (!n) for (k = split(noted, was, " "); k; k--) if (split(was[k], word, ",") && index(of["node", word[1], "mac"], word[2])) kept = was[k] (kept == "" ? "" : " ") kept
      if (kept != "") print kept
      if (n) print lease[1] (n > 2 ? " " lease[int((n + 1) / 2)] : "") (n > 1 ? " " lease[n] : "")
    }' "moving=$vip" "noted=$(xcat_noted leases)"
}

# xcat_offers NODE,MAC,ADDRESS...: does this node's DHCP server offer one of them its address? An offer changes no lease. The request is a
# frame to the interface's own hardware address: ISC dhcpd and Kea read it there, and no switch passes it on.
# shellcheck disable=SC2086
xcat_offers() {
  link=$(ip -o link show dev "$nic" | sed -n 's|^\([0-9]*\):.* link/ether \([0-9a-f:]*\).*|\1 \2|p')
  [ -n "$link" ] && [ $# != 0 ] && perl -MSocket -e '
    sub bytes { pack "C*", map hex, split /:/, shift }
    my ($index, $own) = splice @ARGV, 0, 2;
    my $place = sub { pack "S n i S C C a8", 17, shift, $index, 0, 0, 6, bytes($own) };
    socket(my $s, 17, SOCK_DGRAM, 0) or exit 1;
    # Only UDP to port 68, or the traffic of an installation would fill the buffer.
    my $filter = pack "(S C C L)*", 0x30, 0, 0, 9,  0x15, 0, 3, 17,  0x28, 0, 0, 22,  0x15, 0, 1, 68,  6, 0, 0, 1500,  6, 0, 0, 0;
    setsockopt($s, SOL_SOCKET, 26, pack "S x![P] P", 6, $filter) && bind($s, $place->(3)) or exit 1;
    my ($id, %wanted) = int rand 2 ** 31;
    for (@ARGV) {
      my (undef, $mac, $address) = split /,/;
      my $discover = pack "C4 N x20 a208 N C4 x56", 1, 1, 6, 0, ++$id, bytes($mac), 0x63825363, 53, 1, 1, 255;
      my $head = pack "n4 C2 n N2", 0x4500, 328, 0, 0, 64, 17, 0, 0, 0xffffffff;
      substr($head, 10, 2) = pack "n", 65535 - unpack("%32n*", $head) % 65535;
      send $s, $head . pack("n4", 68, 67, 308, 0) . $discover, 0, $place->(0x800);
      $wanted{$id} = inet_aton $address;
    }
    $SIG{ALRM} = sub { exit 1 };
    alarm 2;
    while (%wanted && defined recv $s, my $reply, 1500, 0) {
      my ($kind, $of, $address) = unpack "x28 C x3 N x8 a4", $reply;
      exit 0 if $kind == 2 && $address eq delete $wanted{$of};
    }
    exit 1' $link "$@"
}

# xcat_has_zone ZONE: does the name server at the virtual IP answer for it with authority?
xcat_has_zone() {
  perl -MSocket=:all -e '
    my ($fault, $at) = getaddrinfo $ARGV[0], 53, { flags => AI_NUMERICHOST, socktype => SOCK_DGRAM };
    my ($id, $s, $reply) = int rand 65536;
    !$fault && socket($s, $at->{family}, SOCK_DGRAM, 0) && connect($s, $at->{addr}) or exit 1;
    $SIG{ALRM} = sub { exit 1 };
    alarm 2;
    send $s, pack("n6", $id, 0, 1, 0, 0, 0) . pack("(C/a)*", split /\./, $ARGV[1]) . pack("x n2", 6, 1), 0;
    recv $s, $reply, 512, 0;
    my ($of, $flags, undef, $records) = unpack "n4", $reply;
    exit !($of == $id && ($flags & 0x840f) == 0x8400 && $records)' "$vip" "$1"
}

# xcat_asks dns|dhcp|tftp|http: does the virtual IP answer? Prints why not; nothing if this node lacks curl, or has no node to ask for.
# shellcheck disable=SC2046,SC2086
xcat_asks() {
  case $vip in *:*) at=[$vip] ;; *) at=$vip ;; esac
  case $1 in tftp | http) command -v curl >/dev/null || return 1 ;; esac
  case $1 in
    dns)
      zone=$(cat $(xcat_configs dns) /dev/null | awk -F '"' '/^zone "/ { zone = $2 } /key xcat_key/ && zone != "" { print zone; exit }')
      [ -n "$zone" ] && xcat_has_zone "$zone" && return 0
      echo "DNS at $vip does not know ${zone:-a zone of xCAT}" ;;
    dhcp)
      _host_listens u 67 || { echo "no DHCP server listens on $node"; return 1; }
      leases=$(xcat_noted leases)
      xcat_offers $leases && return 0
      # These nodes may have been removed or changed since the note. That of another node is renewed by the activation, which needs xcatd now.
      if [ "$(xcat_noted by)" = "$node" ] && attributes=$(xcat_read network node 2>/dev/null); then
        noted=$leases leases=$(xcat_leases "$attributes")
        [ "$leases" != "$noted" ] && xcat_offers $leases && return 0
      fi
      [ -n "$leases" ] || return 1
      leases=${leases%% *}
      echo "DHCP on $nic does not offer ${leases##*,} to ${leases%%,*}" ;;
    tftp)
      file=$(xcat_small_file /tftpboot)
      [ -n "$file" ] && _host_listens u 69 && curl -gs -m 3 -o /dev/null "tftp://$at/$file" && return 0
      _host_listens u 69 && remedy='' || remedy=". Its server is not running; xcatd starts it: systemctl restart xcatd"
      echo "TFTP at $vip does not deliver /tftpboot/$file$remedy" ;;
    http)
      file=$(xcat_small_file /install/postscripts)
      # site.httpport may name another port than 80.
      for port in $([ -z "$file" ] || _host_listeners tnp '*' | awk '/"(httpd|apache2)[^"]*"/ { sub(/.*:/, "", $4); print $4 }' | sort -nu); do
        if curl --noproxy '*' -gfs -m 3 -o /dev/null "http://$at:$port/install/postscripts/$file"; then return 0; fi
      done
      echo "HTTP at $vip does not deliver /install/postscripts/$file" ;;
  esac
  return 1
}

# _xcat_answers: whether xcatd answers at the virtual IP.
_xcat_answers() {
  xcat_is_up || exit 1
  # A failover repeats this several times a second, and each request forks xcatd. So its answer counts for five seconds.
  read -r now rest </proc/uptime
  last=$(cat /run/xcat/hawiz-answered 2>/dev/null) || last=
  if [ "${last#* }" = "$vip" ] && [ $((${now%.*} - ${last% *})) -lt 5 ] && xcat_serves; then exit 0; fi
  case $vip in *:*) at=[$vip] ;; *) at=$vip ;; esac
  XCATHOST=$at:3001 lsxcatd -v || exit 1
  { echo "${now%.*} $vip" >/run/xcat/hawiz-answered; } 2>/dev/null || :
}

# _xcat_server_runs dns|dhcp: fails if it is stopped although an activation would start it.
# shellcheck disable=SC2005,SC2046,SC2119
_xcat_server_runs() {
  present=$(xcat_units) || exit 126
  case $1:$present in dhcp:*" isc-dhcp-server active"*) _xcat_has_server isc-dhcp-server || exit 1 ;; esac
  stopped=$(printf '%s\n' "$present" | awk -v "kind=$1" '$1 == kind { unit = unit "/" $2; if ($3 == "active") runs = 1 }
    END { if (!runs) print substr(unit, 2) }')
  # Until this node has written its note, xcatd is busy with the activation, and the last active node's note says what must run.
  [ "$(xcat_noted by)" = "$node" ] && how='' || how=noted
  if [ -z "$stopped" ]; then [ "$1:$how" != dhcp:noted ] || _xcat_has_renewed_dhcp; exit; fi
  # As in the activation: both need a domain, and DNS the long name of the address.
  found=${how:+$(xcat_noted domain)}
  [ -n "$found" ] || found=$(xcat_site domain) || exit 126
  [ -n "$found" ] || exit 0
  if [ "$1" = dns ]; then
    _xcat_serves_dns "$how" || exit 0
    case " $(echo $(names_of "$vip")) " in *".$found "*) ;; *) exit 0 ;; esac
  fi
  echo "$stopped is stopped. If another host does that, remove it from units in the site file"
  exit 1
}

# _xcat_still_answers: fails if a service that has answered at the virtual IP no longer does.
# shellcheck disable=SC2119
_xcat_still_answers() {
  faults=$(for kind in $(xcat_noted answers); do
    fault=$(xcat_asks "$kind") || [ -z "$fault" ] || { [ "$kind" = dns ] && ! _xcat_serves_dns >/dev/null; } || echo "$fault"
  done | paste -s -d ';' - | sed 's/;/; /g')
  [ -z "$faults" ] || { echo "$faults"; return 1; }
}
