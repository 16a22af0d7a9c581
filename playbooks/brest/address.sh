# Who holds the floating address.

# holds: is the floating address on this server?
holds() { _host_has_address "$float_ip"; }

# nobody_else: did no server hold the address without leading, when it was looked?
nobody_else() {
  case $all_surplus in *yes*) return 1 ;; esac
  echo "no server other than the leader had the address"
}

# announce: whoever has talked to another server under this address learns that it is here. Without, that takes up to a minute.
# Neighbours learn from the sender's address. Habets' arping takes that from -S, not from -U, and fails when nobody answers, which nobody should.
announce() {
  dev=$(_host_address "$float_ip" | awk '{ print $2; exit }')
  case $(arping -V 2>&1) in
    *Habets*) arping -U -c 3 -i "$dev" -S "$float_ip" "$float_ip" | grep '[1-9] packets transmitted' ;;
    *) arping -U -c 3 -I "$dev" "$float_ip" ;;
  esac || echo "the ARP announcement failed; other machines find the address when their ARP caches expire" >&2
}

# _brest_address_is_released: fails if another machine answers an ARP request for the floating address.
_brest_address_is_released() {
  dev=$(_host_address "$float_ip" | awk '{ print $2; exit }')
  case $(arping -V 2>&1) in
    *Habets*) heard=$(arping -0 -c 2 -i "$dev" "$float_ip" 2>&1) || : ;;
    *) heard=$(arping -D -c 2 -w 2 -I "$dev" "$float_ip" 2>&1) || : ;;
  esac
  case $heard in
    *"reply from"* | *"bytes from"*) echo "another machine answers for $float_ip; switch $from off, or: hawiz run address"; echo "$heard"; exit 1 ;;
    *"Received 0"* | *" 0 packets received"*) echo "no other machine answers" ;;
    *) echo "warning: arping could not check whether another machine holds $float_ip: $heard" >&2 ;;
  esac
}

# _brest_holds_only_as_leader: whether this server holds the floating address only if it leads.
_brest_holds_only_as_leader() {
  if leads "$node" "$node_fqdn" >/dev/null 2>&1; then leading=yes; else leading=no; fi
  if holds; then has=yes; else has=no; fi
  case $leading-$has in
    no-yes) echo "the server holds the address, but is not known to lead a majority; if another server leads: hawiz run address"; exit 1 ;;
    yes-yes) echo "address present" ;;
    *-no) echo "address absent" ;;
  esac
}
