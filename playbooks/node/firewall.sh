# Finds the ports that a firewall blocks between the nodes. `check failover` has `_node_is_filtered` for other playbooks too.
#
# Each playbook has `_node_ports`, which prints a word PORT:USE for each port. USE is `replication`, `clients`, `ssh`, or `udp`
# for one that cannot be tested.

# _node_is_filtered ADDRESS PORT: whether a connection from here is neither accepted nor refused by the other host's TCP.
_node_is_filtered() {
  # A rule that rejects looks like a closed port, except for its ICMP message. Other traffic may cause one too, but hardly each time.
  for _ in 1 2 3; do
    fw_code=0 fw_before=$(_node_rejections)
    # shellcheck disable=SC2016
    fw_said=$(LC_ALL=C timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1) || fw_code=$?
    case $fw_code-$fw_said in
      124-* | 1-*'o route to host'* | 1-*'connect: Permission denied'*) return 0 ;;
      0-*) return 1 ;;
      *refused*) ;;
      *) return 126 ;;
    esac
    [ "$(_node_rejections)" != "$fw_before" ] || return 1
  done
}

# _node_rejections: prints the counts of ICMP messages "destination unreachable" that have arrived.
_node_rejections() {
  set -- /proc/net/snmp*
  awk '$1 == "Icmp6InDestUnreachs" { print $2 } $1 == "Icmp:" && n++ { print $at }
    { for (i = 1; i <= NF; i++) if ($i == "InDestUnreachs") at = i }' "$@" 2>/dev/null || :
}

# _node_ssh_port: prints the word of `_node_ports` for the logins of the boot guards.
_node_ssh_port() { [ "$guard" != peers ] || _sshd_settings | awk '$1 == "port" { print $2 ":ssh"; exit }'; }

# _node_blocked_ports_of_others: prints one word with NODE:PORT for each port of another node that this one cannot reach.
_node_blocked_ports_of_others() {
  fw_ports=$(_node_ports | tr ' ' '\n' | sed /:udp/d)
  printf '%s\n' "${all_address-}" | while read -r fw_node fw_address; do
    if [ "$fw_node" = "$node" ] || [ -z "$fw_address" ]; then continue; fi
    for fw_port in $fw_ports; do
      if _node_is_filtered "$fw_address" "${fw_port%:*}"; then printf ',%s:%s' "$fw_node" "${fw_port%:*}"; fi
    done
  done
  echo ,
}

# _node_own_blocked_ports ANSWERS: warns of the ports of this node that others cannot reach. Prints `none`, or the sentence for that of
# the replication. Only the node itself knows its firewall, and one that is off has no blocked port.
_node_own_blocked_ports() {
  case $1 in *",$node:"*) fw_obstacle=none ;; *) echo none; return ;; esac
  fw_all=$(_node_ports)
  for fw_use in replication ssh clients; do
    fw_ports='' fw_others=''
    for fw_port in $fw_all; do
      [ "${fw_port#*:}" = "$fw_use" ] || continue
      fw_x=$(printf '%s\n' "$1" | awk -v "word=,$node:${fw_port%:*}," 'index($2, word) { printf "%s%s", n++ ? " and " : "", $1 }')
      [ -z "$fw_x" ] || fw_ports=${fw_ports:+$fw_ports,}${fw_port%:*} fw_others=$fw_x
    done
    [ -n "$fw_ports" ] || continue
    case $fw_use in ssh) fw_x=', where the nodes log in to each other' ;; clients) fw_x=', so perhaps clients cannot either' ;; *) fw_x= ;; esac
    fw_x="$fw_others cannot reach port $fw_ports of $node$fw_x. $(_node_how_to_open "$fw_ports")"
    printf '%s\n' "warning: $fw_x" >&2
    [ "$fw_use" != replication ] || fw_obstacle=$fw_x
  done
  printf '%s\n' "$fw_obstacle"
}

# _node_has_no_port_obstacle ANSWERS: names that of this node first.
_node_has_no_port_obstacle() {
  printf '%s\n' "$1" | awk -v "node=$node" '$2 != "none" && (text == "" || $1 == node) && sub(/^[^ ]+ /, "") { text = $0 }
    END { if (text != "") { print text; exit 1 } }' >&2
}

# _node_ports_of_target: on the source. Prints the start of a line: one word with PORT:blocked or PORT:open for each port of the target.
# It leaves out those of containers, which their engine opens when they start.
_node_ports_of_target() {
  for fw_port in ${to_address:+$(_node_ports)}; do
    case $fw_port in *:ssh | *:udp) continue ;; *) fw_port=${fw_port%:*} ;; esac
    if _node_is_filtered "${to_address-}" "$fw_port"; then
      _host_listeners tnp "$fw_port" 2>/dev/null | grep -qE '"(docker-proxy|dockerd|conmon)"' || printf ',%s:blocked' "$fw_port"
    elif [ $? = 1 ]; then
      printf ',%s:open' "$fw_port"
    fi
  done
  printf ', '
}

# _node_is_as_open_as_source WORD: on the target, with that word. If both nodes filter a port between them, that says nothing about clients.
# The source gets no needless connection: MariaDB and MySQL block a host that opens many without a login. The source itself logs in
# to the target in a later check.
_node_is_as_open_as_source() {
  [ "$1" != , ] || _node_skip "no port of $node could be tested"
  fw_ports=
  for fw_port in $(printf '%s\n' "$1" | tr , '\n' | sed -n 's/:blocked$//p'); do
    _node_is_filtered "${from_address-}" "$fw_port" || [ $? != 1 ] || fw_ports=${fw_ports:+$fw_ports,}$fw_port
  done
  [ -n "$fw_ports" ] || return 0
  printf '%s\n' "$from cannot reach port $fw_ports of $node, but the reverse works. $(_node_how_to_open "$fw_ports")" >&2
  return 1
}

# _node_how_to_open PORT,...: prints a sentence with the command for the firewall that runs here. A reload of firewalld would drop the
# rules that are not permanent.
_node_how_to_open() {
  PATH=$PATH:/usr/sbin:/sbin fw_words="To open its firewall until the next boot, on $node:"
  case ${node_address-} in *:*) fw_tables=ip6tables ;; *) fw_tables=iptables ;; esac
  _node_ports | tr ' ' '\n' | sed -n 's/:udp$//p' | paste -s -d , - | awk 'NF { printf "The UDP ports %s are needed too, and are not tested. ", $0 }'
  if firewall-cmd --state >/dev/null 2>&1; then
    fw_link=$(ip -o addr show to "$(getent ahosts "${node_address-}" | awk '{ print $1; exit }')" 2>/dev/null | awk '{ print $2; exit }')
    fw_zone=$(firewall-cmd "--get-zone-of-interface=$fw_link" 2>/dev/null) && [ "$fw_zone" != "$(firewall-cmd --get-default-zone)" ] || fw_zone=
    fw_options=${fw_zone:+ --zone=$fw_zone}$(echo ",$1" | sed 's|,\([0-9]*\)| --add-port=\1/tcp|g')
    echo "To open its firewall, on $node: firewall-cmd$fw_options && firewall-cmd --permanent$fw_options"
  elif LC_ALL=C ufw status 2>/dev/null | grep -q '^Status: active'; then
    echo "To open its firewall, on $node: ufw allow $1/tcp"
  elif fw_chain=$(nft -s list ruleset 2>/dev/null | _node_closed_chain) && [ -n "$fw_chain" ] && [ "${fw_chain#* }" != 'filter INPUT' ]; then
    case $1 in *,*) set -- "'{ $1 }'" ;; esac
    echo "$fw_words nft insert rule $fw_chain tcp dport $1 accept"
  elif "$fw_tables" -S 2>/dev/null | grep -qE '^-P INPUT DROP|-j (DROP|REJECT)'; then
    echo "$fw_words $fw_tables -I INPUT -p tcp -m multiport --dports $1 -j ACCEPT"
  else
    echo "hawiz finds no firewall on $node. Check its address, and the firewalls of the other nodes and of the network"
  fi
}

# _node_closed_chain: reads the rules of nftables, and prints FAMILY TABLE CHAIN of the first input chain that may stop a packet.
# `filter INPUT` belongs to iptables.
_node_closed_chain() {
  awk '$1 == "table" { table = $2 " " $3 } $1 == "chain" { chain = $2; is_input = 0 } /hook input/ { is_input = 1 }
    is_input && /(^|[ \t])(drop|reject|jump|goto)/ && !n++ { print table, chain }'
}
