# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# The IP addresses from which the nodes connect to each other. A replication account admits only these.

# _node_resolve NAME...: prints the IP addresses of each.
_node_resolve() {
  local host
  for host; do
    case $host in *:*) echo "$host" ;; *[!0-9.]*) getent ahosts "$host" | cut -d ' ' -f 1 ;; *) echo "$host" ;; esac
  done | sort -u
}

# _node_words LINES: prints the words of the lines `NODE WORD,...`, without the `-` that stands for none.
_node_words() {
  local _lines="$1" _line words
  while _host_next_line; do
    case $_line in *' '*) words="${_line#* }," ;; *) continue ;; esac
    while [ -n "$words" ]; do
      case $words in -,* | ,*) ;; *) echo "${words%%,*}" ;; esac
      words=${words#*,}
    done
  done
}

# _node_sources: prints the addresses from which this node reaches those, with commas. It may use another network than its `address` is in.
_node_sources() {
  local address
  {
    for address in $(_node_site_addresses ""); do ip -o route get "$address" || :; done
    # While this node has the virtual IP, only its routes tell how it would reach that.
    [ -z "$vip" ] || ip -o route show match "$vip" || :
  } 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/\1/p' | sort -u | paste -s -d , - | grep . || echo -
}

# _node_site_addresses SOURCES: prints all addresses of the site. SOURCES has a line `NODE ADDRESS,...` for each node that has answered.
# shellcheck disable=SC2046,SC2086
_node_site_addresses() {
  _node_resolve $vip $(_node_words "$all_address
$1")
}

# _node_knows_all SOURCES: whether each node has answered. Otherwise no address is known to be unused.
_node_knows_all() { [ "$(printf '%s\n' "$1" | grep -c '[.:]')" = "$(printf '%s\n' "$all_address" | wc -l)" ]; }

# _node_strangers CLIENTS SOURCES: prints the addresses in the lines `NODE ADDRESS,...` of CLIENTS that belong to no node, with commas.
_node_strangers() {
  _node_words "$1" | grep -vxF -e "$(_node_site_addresses "$2")" | sort -u | paste -s -d , -
}
