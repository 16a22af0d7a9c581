#!/bin/sh
# rootless.sh HAWIZ PLAYBOOK DIR: three PostgreSQL servers, each in a network of its own, hand over, lose a primary and get it back.
#
# Real servers show whether the playbook's statements and files are right, also without root. The
# script runs in a user namespace (`unshare`), where it may create networks, as an unprivileged
# user, because PostgreSQL refuses root.
set -eu
hawiz=$1 playbook=$2 dir=$3
for bin in "${HAWIZ_POSTGRES-/nowhere}" /usr/lib/postgresql/*/bin /usr/pgsql-*/bin /usr/bin; do [ ! -x "$bin/initdb" ] || break; done
vip=10.99.0.10
export PATH="$bin:$PATH:/usr/sbin:/sbin" PGCONNECT_TIMEOUT=2 HAWIZ_STATE_DIR="$dir/state" NO_COLOR=1 LC_ALL=C.UTF-8 HAWIZ_TMPFS_STATE=1

say() { printf '== %s\n' "$*"; }
in_net() { # NODE COMMAND...
  net=/proc/$(cat "$dir/$1.pid")/ns/net
  shift
  nsenter --net="$net" "$@"
}
end() {
  for node in a b c; do
    pg_ctl stop -s -m immediate -D "$dir/$node" >/dev/null 2>&1 || :
    kill "$(cat "$dir/$node.pid")" 2>/dev/null || :
  done
}
trap end EXIT
hz() { say "hawiz $*"; "$hawiz" --site "$dir/hawiz.toml" --playbook "$playbook" "$@"; }
# (Where there is no arping, nobody tells this place that the address has moved.)
rows() { ip neigh flush dev br0; psql -XAtqw -h "$vip" -U postgres -d postgres -c "$1"; }

ip link set lo up
ip link add br0 type bridge
ip link set br0 up
ip addr add 10.99.0.1/24 dev br0
printf 'playbook = "postgres"\n[inputs]\nvip = "%s"\nrepl_user = "postgres"\n' "$vip" >"$dir/hawiz.toml"
n=1
for node in a b c; do
  n=$((n + 1))
  mkdir "$dir/$node" "$dir/$node.state"
  chmod 700 "$dir/$node" "$dir/$node.state"
  unshare --net sh -c 'echo $$ >"$1.part" && mv "$1.part" "$1" && exec sleep 600' sh "$dir/$node.pid" </dev/null >/dev/null 2>&1 &
  until [ -e "$dir/$node.pid" ]; do sleep 0.05; done
  pid=$(cat "$dir/$node.pid")
  ip link add "to-$node" type veth peer name eth0 netns "$pid"
  ip link set "to-$node" master br0 up
  in_net "$node" ip link set lo up
  in_net "$node" ip addr add "10.99.0.$n/24" dev eth0
  in_net "$node" ip link set eth0 up
  printf '[nodes.%s]\naddress = "10.99.0.%s"\nvia = ["nsenter", "--net=/proc/%s/ns/net", "sh"]\nstate = "%s"\nvars = { data_dir = "%s", bin_dir = "%s" }\n' \
    "$node" "$n" "$pid" "$dir/$node.state" "$dir/$node" "$bin" >>"$dir/hawiz.toml"
done

initdb -D "$dir/a" -U postgres -A trust -N >/dev/null
printf "listen_addresses = '*'\nunix_socket_directories = ''\nwal_log_hints = on\nshared_buffers = 8MB\nmax_connections = 20\n" >>"$dir/a/postgresql.conf"
# Who is cut off notices it soon.
printf 'wal_receiver_timeout = 3s\nwal_sender_timeout = 3s\nwal_retrieve_retry_interval = 200ms\n' >>"$dir/a/postgresql.conf"
echo 'host all,replication all samenet trust' >>"$dir/a/pg_hba.conf"
in_net a pg_ctl start -s -w -D "$dir/a" -l "$dir/a.log"

hz activate --on a --yes
rows "create table t (n int); insert into t values (1)"
for node in b c; do
  printf '[gates]\n"clone/copy-the-primary-to-target" = "%s"\n' "$node" >"$dir/answers.toml"
  hz run clone --on "$node" --yes --answers "$dir/answers.toml"
done
hz failover --from a --to b --yes
rows "insert into t values (2)"
hz status
hz failover --from b --to a --yes
rows "insert into t values (3)"

say "c loses its network, then a as well, and its server; what only a has is lost"
ip link set to-c down
rows "insert into t values (4)"
ip link set to-a down
in_net a psql -XAtqw -h localhost -U postgres -d postgres -c "insert into t values (5)"
pg_ctl stop -s -m immediate -D "$dir/a"
in_net a ip addr del "$vip/24" dev eth0
mv "$dir/hawiz.toml" "$dir/whole.toml"
sed 's|^\(via = .*/'"$(cat "$dir/a.pid")"'/ns/net", \)"sh"|\1"false"|' "$dir/whole.toml" >"$dir/hawiz.toml"
ip link set to-c up
code=0
hz failover --from a --to c --unplanned --attest a --yes >"$dir/refused" || code=$?
cat "$dir/refused"
[ "$code" = 4 ]
grep -q "b has more than c" "$dir/refused"
hz failover --from a --unplanned --attest a --yes 2>"$dir/chosen"
grep 'b takes over: the highest "received WAL"' "$dir/chosen"
rows "insert into t values (6)"

say "a comes back"
mv "$dir/whole.toml" "$dir/hawiz.toml"
ip link set to-a up
code=0
hz status || code=$?
[ "$code" = 4 ]
printf '[gates]\n"rejoin/rewind-target" = "a"\n' >"$dir/answers.toml"
hz settle --yes --answers "$dir/answers.toml"
hz status
hz settle
[ "$(rows 'select string_agg(n::text, $$ $$ order by n) from t')" = "1 2 3 4 6" ]
[ "$(rows 'select count(*) from pg_stat_replication')" = 2 ]
say "well done"
