#!/bin/sh
# ip-add, the undo of ip-del, and ip-free with the arping in PATH. What counts is the table of a neighbour, not arping's exit code.
# shellcheck source=tests/tools/lib.sh
. "${0%/*}/lib.sh"
unshare --net sh -c ': >apart; exec sleep 3600' &
client=$!
await test -e apart
at_client() { nsenter --net="/proc/$client/ns/net" "$@"; }
ip link add v0 address 02:00:00:00:00:02 type veth peer name v1 netns "$client"
ip link set v0 up
ip addr add 10.9.0.11/24 dev v0
at_client ip link set v1 up
at_client ip addr add 10.9.0.50/24 dev v1
knows_old_place() { at_client ip neigh replace 10.9.0.10 lladdr 02:00:00:00:00:01 dev v1 nud reachable; }
knows_new_place() { at_client ip neigh show 10.9.0.10 | grep -q 02:00:00:00:00:02; }

for how in true '"background"'; do
  say "announce = $how"
  ip addr flush dev v0 to 10.9.0.10/32
  knows_old_place
  steps 0 "run.ip-add = { address = '10.9.0.10', prefix = 24, dev = 'v0', announce = $how }"
  never_says "not announced"
  await knows_new_place
done

say "the undo of ip-del"
steps 0 "run.ip-del = { address = '10.9.0.10' }"
knows_old_place
undo
await knows_new_place

say "the undo of ip-del for an IPv6 address with nodad"
ip addr add fd00::10/64 dev v0 nodad
steps 0 "run.ip-del = { address = 'fd00::10' }"
at_client ip neigh replace fd00::10 lladdr 02:00:00:00:00:01 dev v1 nud stale
undo
knows_it_too() { at_client ip neigh show fd00::10 | grep -q 02:00:00:00:00:02; }
await knows_it_too
ip -o addr show to fd00::10/128 | grep nodad

say "a taken address and a free one"
steps 0 "check.not.ip-free = { address = '10.9.0.50', dev = 'v0' }" "check.ip-free = { address = '10.9.0.51', dev = 'v0' }"

say "silence proves nothing where there is no ARP"
ip link set v0 arp off
for dev in v0 lo; do
  steps 4 "check.ip-free = { address = '10.9.0.51', dev = '$dev' }"
  says "cannot tell"
done
ip link set v0 arp on

say "an arping that may not send is reported"
ip addr del 10.9.0.10/24 dev v0
mkdir bin
printf '#!/bin/sh\nexec unshare --user %s "$@"\n' "$(command -v arping)" >bin/arping
chmod +x bin/arping
PATH=$dir/bin:$PATH
steps 0 "run.ip-add = { address = '10.9.0.10', prefix = 24, dev = 'v0', announce = true }"
says "not announced (arping failed)"
say "well done"
