#!/bin/bash
# lower-bound.sh DIR near|far FROM TO [unplanned]: what the services themselves need. One message to each host over an open connection;
# the host checks every 5 ms. Nothing is proven or recorded, so nobody should move a service like this.
set -u
dir=$1
. "$(dirname "$0")/lib.sh"
reach_hosts "$2"
from=$3 to=$4 how=${5-planned}
open=$to
[ "$how" = unplanned ] || open="$open $from"
for n in $open; do "${ssh[@]}" -o ControlMaster=yes -fN "${at[$n]}"; done
trap 'for n in $open; do "${ssh[@]}" -O exit "${at[$n]}" 2>/dev/null; done' EXIT
wait_for='wait_for() { n=0; until "$@" >/dev/null 2>&1; do n=$((n + 1)); [ $n -lt 4000 ] || exit 1; sleep 0.005; done; }'
services="mount --bind $dir/shared /srv/data; db start; wait_for db running; web start; wait_for web running"
stop="web stop; wait_for web stopped; db stop; wait_for db stopped"
if [ "${TOGETHER-}" = true ]; then
  services="mount --bind $dir/shared /srv/data; db start & web start; wait; wait_for db running; wait_for web running"
fi
if [ "${STOP_TOGETHER-}" = true ]; then
  stop="web stop & db stop; wait; wait_for web stopped; wait_for db stopped"
fi
address="ip addr add $vip/24 brd + dev eth0; arping -q -U -c 3 -I eth0 $vip"
if [ "$how" = unplanned ]; then
  fence off "$from"
  fence status "$from"
else
  "${ssh[@]}" "${at[$from]}" "$wait_for; set -e; ip addr del $vip/24 dev eth0; $stop; umount /srv/data" || exit 1
fi
case ${ADDRESS-last} in
first) take="arping -q -D -c 3 -I eth0 $vip; $address; $services" ;;
with-web) take="${services%; wait_for web running}; $address; wait_for web running" ;;
*) take="$services; $address" ;;
esac
"${ssh[@]}" "${at[$to]}" "$wait_for; $take"
