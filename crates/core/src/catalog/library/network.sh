address_list() {
  # ADDRESS [DEV]: what `ip` knows of it on this node, a line for each
  # interface that has it
  case $1 in
  *:*) ip -o -6 addr show ${2:+dev "$2"} to "$1/128" ;;
  *) ip -o -4 addr show ${2:+dev "$2"} to "$1/32" ;;
  esac
}
address_on() {
  # ADDRESS [DEV]: does this node (the interface) hold it? 4: IPv6 is still
  # looking for duplicates
  _a=$(address_list "$@") || exit 126
  case $_a in
  '') printf '%s is not on %s\n' "$1" "${2:-any interface of this node}"; return 1 ;;
  *dadfailed*) printf '%s is here but unusable: another node holds it (dadfailed)\n' "$1"; return 1 ;;
  *tentative*) printf '%s is being checked for duplicates\n' "$1"; return 4 ;;
  esac
  printf '%s\n' "$_a" | awk '{ print $4 " is on " $2 }'
}
address_gone() {
  # ADDRESS: is it on no interface of this node? If not: prints for each place
  # what `ip addr add` would need, and the routes that go with the address
  _a=$(address_list "$1") || exit 126
  if [ -z "$_a" ]; then printf '%s is on no interface of this node\n' "$1"; return 0; fi
  printf '%s\n' "$_a" | awk '{
    s = $2 " " $4 ($0 ~ / secondary / && $3 == "inet" ? " secondary" : "")
    for (i = 5; i < NF; i++) {
      if ($i ~ /^(peer|metric|proto)$/ || $3 == "inet" && ($i == "brd" || $i == "scope")) s = s " " $i " " $(i + 1)
      if ($i ~ /^(noprefixroute|nodad|home|mngtmpaddr|autojoin|dynamic)$/) s = s " " $i
      if ($3 == "inet" && sub(/\\$/, "", $i)) s = s " label " $i
      if ($i == "preferred_lft" && $(i + 1) == "0sec") s = s " preferred_lft 0"
    }
    print s
  }'
  address_routes "$_a" || exit 126
  return 1
}
address_routes() {
  # PLACES: what address_list printed. Prints the routes that the kernel drops
  # with the address: those that have it as their source and, with IPv4, all
  # of an interface that keeps no other address. It makes connected ones itself
  _ip=${1#* inet}; _ip=${_ip#6}; _ip=${_ip# }; _ip=${_ip%%[/ ]*} _alone= _kernel='proto kernel'
  case $1 in *noprefixroute*) _kernel=none ;; esac
  case $_ip in
  *:*) _f=-6 ;;
  *) _f=-4
    _alone=$(ip -o -4 addr show | _a=$_ip awk '{ split($4, c, "/"); if (c[1] == ENVIRON["_a"]) me[$2]; else not[$2] }
      END { for (d in me) if (!(d in not)) printf " %s ", d }') || return ;;
  esac
  _r=$(ip -o "$_f" route show table all) || return
  printf '%s\n' "$_r" | _a=$_ip _d=$_alone _k=$_kernel awk '
    /^(local|broadcast|multicast|anycast) / || index($0, ENVIRON["_k"]) { next }
    { gsub(/\\/, " "); s = "route:"; with = 0
      for (i = 1; i <= NF; i++) {
        if ($i ~ /^(linkdown|dead|offload|trap|pervasive)$/) continue
        if ($i ~ /^(expires|nhid|error)$/) { i++; continue }
        if ($i == "src" && $(i + 1) == ENVIRON["_a"] || $i == "dev" && index(ENVIRON["_d"], " " $(i + 1) " ")) with = 1
        s = s " " $i }
      if (with) print s }'
}
address_asked() {
  # ADDRESS DEV: true when this node itself holds it; false when others must
  # be asked, and can be
  _a=$(address_list "$1") || exit 126
  if [ -n "$_a" ]; then printf 'this node itself holds %s\n' "$1"; return 0; fi
  _l=$(ip -o link show dev "$2") || exit 126
  case $_l in
  *NO-CARRIER* | *'state DOWN'*) printf '%s has no link: silence proves nothing\n' "$2" >&2; exit 126 ;;
  esac
  return 1
}
arping_free() {
  # ADDRESS DEV [COUNT]: does nobody but this node answer for it? By ARP, with
  # either kind of arping
  if address_asked "$1" "$2"; then return 0; fi
  command -v arping >/dev/null || { echo 'arping is missing: nobody can be asked' >&2; exit 126; }
  case $(arping -V 2>&1) in
  *Habets*) _o=$(arping -0 -c "${3-3}" -i "$2" "$1" 2>&1) || :
    case $_o in
    *' bytes from '*) _r=taken ;;
    *[1-9]' packets transmitted, 0 packets received'*) _r=free ;;
    *) _r='?' ;;
    esac
    # Unlike the others, it also asks where nobody can answer. $_l is from address_asked.
    case $_r-$_l in free-*[\<,]NOARP[,\>]* | free-*'<LOOPBACK'*) _r='?' _o="$2 has no ARP: silence proves nothing" ;;
    esac ;;
  *) _r=0; _o=$(arping -D -c "${3-3}" -I "$2" "$1" 2>&1) || _r=$?
    case $_r-$_o in
    *'not ARPable'*) _r='?' ;;
    0-*) _r=free ;;
    1- | 1-*eply*) _r=taken ;;
    *) _r='?' ;;
    esac ;;
  esac
  case $_r in
  free) printf 'nobody answers on %s\n' "$1" ;;
  taken) printf 'another node answers on %s\n' "$1"
    printf '%s\n' "$_o" | grep -i -e reply -e 'bytes from' | head -n 1; return 1 ;;
  *) printf '%s\n' "$_o" >&2; return 126 ;;
  esac
}
neighbour_free() {
  # ADDRESS DEV: the same for IPv6. The kernel asks: a question without an
  # answer leaves FAILED behind. It does not ask while it remembers a holder, which may be the former one
  if address_asked "$1" "$2"; then return 0; fi
  ip -6 neigh flush to "$1" dev "$2" >/dev/null 2>&1 || :
  _known=$(ip -6 neigh show to "$1" dev "$2") || exit 126
  _o=$(ping -6 -n -c 3 -w 4 -I "$2" "$1" 2>&1) || :
  _n=$(ip -6 neigh show to "$1" dev "$2") || exit 126
  case $_known-$_o$_n in
  *' bytes from '*) printf 'another node answers on %s\n' "$1"; return 1 ;;
  *lladdr*lladdr*) _o="this node still remembers a holder; run \`ip -6 neigh del $1 dev $2\` as root" ;;
  *transmitted*lladdr*) printf 'another node answers on %s\n' "$1"; return 1 ;;
  *transmitted*FAILED* | *transmitted*INCOMPLETE*) printf 'nobody answers on %s\n' "$1"; return 0 ;;
  *transmitted* | *nreachable*) _o="it is in no network of $2; add a route: ip -6 route add $1 dev $2" ;;
  esac
  printf 'cannot ask for %s: %s\n' "$1" "$_o" >&2
  return 126
}
may_run() {
  # TOOL CAPABILITY: is the tool here, and has this login the capability (its
  # number) that it needs? 4: it is missing. One that is not the system's own
  # may be a wrapper that becomes root by itself
  _t=$(command -v "$1") || { printf '%s is missing on this node\n' "$1"; return 4; }
  case $_t in /sbin/* | /usr/sbin/* | /bin/* | /usr/bin/*) ;; *) return 0 ;; esac
  _c=$(awk '/^CapEff:/ { print substr($2, length($2) - 7) }' /proc/self/status 2>/dev/null) || return 0
  if [ -z "$_c" ] || [ $((0x$_c >> $2 & 1)) = 1 ]; then return 0; fi
  printf '%s must run as root here, and this login is not (see `become`)\n' "$1"
  return 1
}
link_dead() {
  # DEV ADDRESS: is it sure that nobody can reach the address there, and why?
  # Loopback and dummy interfaces have no link to lose: others lead to them
  _l=$(ip -o link show dev "$1" 2>/dev/null) || { printf 'there is no interface %s\n' "$1"; return 0; }
  case $_l in *'<'*'>'*) _l=${_l#*<}; _l=,${_l%%>*}, ;; *) return 1 ;; esac
  case $2,$_l in *:*) ;; *,LOOPBACK,* | *,BROADCAST,NOARP,*) return 1 ;; esac
  case $_l in
  *,NO-CARRIER,*)
    # a bridge gets its ports later
    if [ -n "$(ip -o link show dev "$1" type bridge 2>/dev/null)" ] &&
      [ -z "$(ip -o link show master "$1" 2>/dev/null)" ]; then return 1; fi
    printf '%s has no link: nobody can reach an address there\n' "$1" ;;
  *,UP,*) return 1 ;;
  *) printf '%s is down: nobody can reach an address there (ip link set %s up)\n' "$1" "$1" ;;
  esac
}
address_serves() {
  # ADDRESS DEV: does the interface hold it, and can it be reached there? 4: it
  # is there, but cannot be used yet, or no more
  _said=$(address_on "$1" "$2") || { _r=$?; printf '%s\n' "$_said"; return "$_r"; }
  if _why=$(link_dead "$2" "$1"); then printf '%s, but %s\n' "$_said" "$_why"; return 4; fi
  printf '%s\n' "$_said"
}
address_fits() {
  # ADDRESS DEV: may it be added there? 1: no, and why. 4: not as long as the
  # interface is as it is
  may_run ip 12 || return
  _a=$(address_list "$1") || return 126
  case $_a in
  '') if link_dead "$2" "$1"; then return 4; fi
    case $1 in *:*) ! grep -qsx 1 "/proc/sys/net/ipv6/conf/$2/disable_ipv6" ||
      { printf 'IPv6 is disabled on %s (sysctl -w net/ipv6/conf/%s/disable_ipv6=0)\n' "$2" "$2"; return 4; } ;;
    esac ;;
  *": $2 "*dadfailed*)
    printf '%s\n' "$_a" | awk '/dadfailed/ {
      print $4 " is on " $2 ", but unusable (dadfailed): remove it with `ip addr del " $4 " dev " $2 "`"; exit }'
    return 1 ;;
  *": $2 "*) printf '%s is on %s already\n' "$1" "$2"; return 1 ;;
  *) printf '%s\n' "$_a" | awk '{ sub(/\/.*/, "", $4); print $4 " is on another interface of this node: " $2; exit }'
    return 1 ;;
  esac
}
address_may_come() {
  # ADDRESS DEV: ends the script if it may not be added there. A link that was
  # switched on just now has ten seconds to come up
  _n=0 _r=0
  _why=$(address_fits "$1" "$2") || _r=$?
  while [ "$_n" -lt 10 ]; do
    case $_why in *' has no link'*) ;; *) break ;; esac
    sleep 1
    _n=$((_n + 1)) _r=0
    _why=$(address_fits "$1" "$2") || _r=$?
  done
  if [ "$_r" != 0 ]; then printf '%s\n' "$_why" >&2; exit 125; fi
}
address_may_come_fast() {
  # ADDRESS DEV: the same for IPv4, with one call of `ip` if the link is up and
  # no interface has the address. Clients wait for this
  _l=$(printf 'addr show to %s/32\nlink show dev %s\n' "$1" "$2" | ip -o -batch - 2>/dev/null) || _l=
  case $_l in *' inet '* | *NO-CARRIER*) ;; *,UP,LOWER_UP[,\>]*) return 0 ;; esac
  address_may_come "$1" "$2"
}
address_settled() {
  # ADDRESS/PREFIX DEV: waits until IPv6 has looked for duplicates; removes it
  # again when another node has it
  _n=0
  while _a=$(address_list "${1%/*}" "$2"); do
    case $_a in
    *dadfailed*) ip -6 addr del "$1" dev "$2"
      printf 'another node holds %s: removed again\n' "${1%/*}" >&2; exit 125 ;;
    *tentative*) _n=$((_n + 1)); [ "$_n" -lt 15 ] || { printf '%s is still tentative\n' "$1" >&2; exit 1; }; sleep 1 ;;
    *) break ;;
    esac
  done
}
set_for_now() {
  # FILE VALUE [COMMAND]: a setting of the kernel, put back when the script ends,
  # after the command
  _old=$(cat "$1") || return
  [ "$_old" != "$2" ] || return 0
  echo "$2" >"$1" || return
  _back="${_back-}${3:+$3; }echo $_old >$1; "
  trap "$_back" EXIT
  trap 'exit 130' HUP INT TERM
}
kernel_announces() {
  # DEV: has the kernel tell the neighbours of each IPv6 address that is added
  # there, once duplicate detection is through, until the script ends
  set_for_now "/proc/sys/net/ipv6/conf/$1/ndisc_notify" 1 'sleep 1' ||
    echo 'note: not announced; neighbours may look for the address at its old place for half a minute' >&2
}
not_announced() {
  # after arping failed: a note, no failure. One kind fails when nobody
  # answers, which nobody should
  case $(arping -V 2>&1) in
  *Habets*) ;;
  *) _w='arping failed'
    command -v arping >/dev/null || _w='arping is missing'
    echo "note: not announced ($_w); neighbours may look for the address at its old place for minutes" >&2 ;;
  esac
}
_arping_announces() {
  # COUNT ADDRESS DEV: tells the neighbours that it is here. They learn from the sender's address.
  # Habets' arping takes that from -S, not from -U, and fails when nobody answers, which nobody should
  case $(arping -V 2>&1) in
  *Habets*) _o=$(arping -U -c "$1" -i "$3" -S "$2" "$2" 2>&1) || :
    case $_o in
    *[1-9]' packets transmitted'*) printf '%s\n' "$_o" ;;
    *) printf '%s\n' "$_o" >&2
      echo 'note: not announced (arping failed);' \
        'neighbours may look for the address at its old place for minutes' >&2 ;;
    esac ;;
  *) arping -U -c "$1" -I "$3" "$2" || not_announced ;;
  esac
}
address_at() {
  # ADDRESS/PREFIX DEV: is it there? If so, the other addresses of the
  # interface will stay when this one is removed: the kernel drops a primary
  # address's secondaries with it, unless promote_secondaries is on. It is,
  # till the end. One with a peer is `ADDRESS peer PEER/PREFIX`
  _a=$(address_list "${1%%[/ ]*}" "$2" | grep -F "/${1##*/} ") || return 1
  case $_a in *inet6* | *' secondary '*) return 0 ;; esac
  _a=$(ip -o -4 addr show dev "$2") || exit 1
  case $_a in *' secondary '*) ;; *) return 0 ;; esac
  set_for_now "/proc/sys/net/ipv4/conf/$2/promote_secondaries" 1 ||
    { echo 'it would take other addresses along' >&2; exit 125; }
}
each_place_of() {
  # ADDRESS COMMAND...: the command with `ADDRESS/PREFIX dev DEV` for each
  # interface that has it
  _places=$(address_list "$1") _read=now
  shift
  printf '%s\n' "$_places" | while read -r _i _dev _f _cidr _rest; do
    [ -n "$_cidr" ] || continue
    case $_rest in 'peer '*) _rest=${_rest#peer }; _cidr="$_cidr peer ${_rest%% *}" ;; esac
    # Clients wait for this. The kernel removes no other address with a secondary
    # one, so it needs no second check if it was read just now
    (case $_read:$_rest in now:*' secondary '*) ;; *) address_at "$_cidr" "$_dev" || exit 0 ;; esac
      set -f; "$@" $_cidr dev "$_dev")
    _read=earlier
  done
}
address_back() {
  # ADDRESS STATE: adds it again where address_gone found it, then the routes
  # that went with it, and tells the neighbours. IPv6 finds another holder by itself
  case $1 in *:*) ;; *) _address_not_taken "$1" "$2" ;; esac
  printf '%s\n' "$2" | while read -r _dev _how; do
    case $_dev in '' | route:) continue ;; esac
    (place_back "$1" "$_dev" "$_how")
  done
  routes_back "$1" "$2"
  case $1 in *:*) return ;; esac
  for _dev in $(printf '%s\n' "$2" | awk 'NF && !/^(lo|route:) / && !seen[$1]++ { print $1 }'); do
    announce_in_background "$1" "$_dev"
  done
}
_address_not_taken() {
  # ADDRESS STATE: ends the script if another host has taken it since. One that cannot be asked is no obstacle
  for _dev in $(printf '%s\n' "$2" | awk 'NF && !/^(lo|route:) / && !seen[$1]++ { print $1 }'); do
    _said=$(arping_free "$1" "$_dev" 1 2>/dev/null) || [ $? != 1 ] ||
      { echo $_said "- not added again; remove it there first" >&2; exit 125; }
  done
}
place_back() {
  # ADDRESS DEV HOW: adds it there if it is missing; HOW is for `ip addr add`, but
  # for the words `secondary` and `dynamic`
  case $(address_list "$1" "$2") in *" ${3%% *} "*)
    address_gone "$1" | grep -qxF "$2 $3" || echo "note: $1 is back on $2 already, but not as it was ($3)" >&2
    return ;;
  esac
  _cidr=${3%% *} _first=1 _how=$3
  case $_how in *' secondary'*) _first= _how=$_cidr${_how#* secondary} ;; esac
  case $_how in
  *' dynamic'*) _how="$(printf '%s\n' "$_how" | sed 's/ dynamic//') valid_lft 3600 preferred_lft 3600"
    echo "note: $_cidr was leased; it now ends in an hour unless its DHCP client renews it" >&2 ;;
  esac
  case $1 in *:*) kernel_announces "$2" ;; esac
  set -f # $_how is words
  case $_how in
  *' nodad'*) _place_back_nodad "$_cidr" "$2" "$_how" ;;
  *) ip addr add $_how dev "$2"
    case $1 in *:*) address_settled "$_cidr" "$2" ;; esac ;;
  esac
  case $_first-$(address_list "$1" "$2") in
  1-*" $_cidr "*' secondary '*) echo "note: $_cidr was the first address of its network on $2 and is not now:" \
    'connections from here have another one as their source' >&2 ;;
  esac
}
_place_back_nodad() {
  # ADDRESS/PREFIX DEV HOW: adds an address that had `nodad`. The kernel announces only after
  # duplicate detection, so the flag is set afterwards. With it, a duplicate was no obstacle
  _with_dad=${3%% nodad*}${3#* nodad} # mksh would join the words of two expansions
  ip addr add $_with_dad dev "$2"
  (address_settled "$1" "$2" 2>/dev/null) ||
    { echo "note: $1 is back with nodad, but not announced: another node may hold it" >&2
      ip addr del "$1" dev "$2" 2>/dev/null || :; }
  ip addr replace $3 dev "$2"
}
routes_back() {
  # ADDRESS STATE: adds the routes of address_gone's that are missing, as long
  # as that helps, since one may need another. IPv6 keeps them, without source
  case $1 in *:*) _verb='-6 route replace' ;; *) _verb='route add' ;; esac
  _left=
  while :; do
    _now=$(address_gone "$1") || :
    _was=$_left
    _left=$(printf '%s\n' "$2" | _now=$_now awk '/^route: / && !index("\n" ENVIRON["_now"] "\n", "\n" $0 "\n")')
    [ -n "$_left" ] || return 0
    if [ "$_left" = "$_was" ]; then printf 'not restored: %s\n' "$_left" >&2; exit 1; fi
    printf '%s\n' "$_left" | (set -f; while read -r _dev _how; do ip $_verb $_how || :; done)
  done
}
address_interface() {
  # ADDRESS DEV PREFIX: prints interface and prefix length for it, as of this node's
  # address in the same network. DEV and PREFIX override them unless they are empty
  case $1 in *:*) _f=-6 ;; *) _f=-4 ;; esac
  _a=$(address_list "$1") || exit 126
  if [ -n "$_a" ]; then
    _a=$(printf '%s\n' "$_a" | awk '{ sub(/.*\//, "", $4); print $2, $4; exit }')
  else
    _a=$(ip -o "$_f" route show match "$1") || exit 126
    _a=$(printf '%s\n' "$_a" | awk -v d="$2" '$2 == "dev" && (d == "" || $3 == d) && split($1, n, "/") == 2 &&
      n[2] + 0 > most { most = n[2] + 0; dev = $3 } END { if (most) print dev, most }')
  fi
  set -- "$1" "${2:-${_a% *}}" "${3:-${_a#* }}"
  if [ -z "$2" ] || [ -z "$3" ]; then
    echo "no interface is in the network of $1: correct the address, or set interface and prefix length" >&2
    return 1
  fi
  echo "$2 $3"
}
announce_in_background() {
  # ADDRESS DEV: announces it three times, a second apart, and does not wait for that.
  # It stops if the address leaves this node
  command -v arping >/dev/null || { not_announced; return; }
  for _n in 1 2 3; do
    [ "$_n" = 1 ] || [ -n "$(address_list "$1" "$2")" ] || break
    _arping_announces 1 "$1" "$2" &
    sleep 1
  done </dev/null >/dev/null 2>&1 &
}
