# What the scripts `plain RUN FROM TO` share: one SSH connection to each host, which is open before the outage.
set -eu
run=$1 from=$2 to=$3 vip=10.5.106.7
give_address="ip addr del $vip/8 dev eth0"
take_address="ip addr add $vip/8 brd + dev eth0 && arping -q -U -c 1 -I eth0 $vip"
on() { # NODE TEXT
  # shellcheck disable=SC2029
  ssh -n -F "$run/station1/config" -i "$run/station1/key" -o BatchMode=yes -o ControlMaster=auto -o ControlPersist=60 \
    -o ControlPath="$run/station1/%h" "root@$(sed 's|/.*||' "$run/$1/address")" "$2"
}
finish() {
  for node in "$from" "$to"; do
    ssh -F "$run/station1/config" -o ControlPath="$run/station1/%h" -O exit "root@$(sed 's|/.*||' "$run/$node/address")" 2>/dev/null
  done
}
trap finish EXIT
on "$from" true
on "$to" true
