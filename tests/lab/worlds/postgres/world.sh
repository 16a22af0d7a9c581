# A PostgreSQL primary, and two hosts where it is installed and has no data yet.
#
# The environment of the playbook `postgres`: real servers, started at boot by Debian's units, each
# on its host's own disk.

lab_nodes='db1 db2 db3'
lab_gateway=10.5.106.1/8

address() { # node
  case $1 in db1) echo 10.5.106.11/8 ;; db2) echo 10.5.106.12/8 ;; db3) echo 10.5.106.13/8 ;; esac
}
binds() { :; }
furnish_run() { :; }
start_at_boot() { # root unit
  printf '%s\n' '127.0.0.1 localhost' '10.5.106.11 db1' '10.5.106.12 db2' '10.5.106.13 db3' >"$1/etc/hosts"
  ln -s "/lib/systemd/system/$2.service" "$1/etc/systemd/system/multi-user.target.wants/"
}
furnish() { # node root
  start_at_boot "$2" postgresql
  # A former primary is rewound, where its pages say what has changed.
  version=$(ls "$2/etc/postgresql")
  echo 'wal_log_hints = on' >>"$2/etc/postgresql/$version/main/conf.d/lab.conf"
  [ "$1" = db1 ] || find "$2/var/lib/postgresql/$version/main" -mindepth 1 -delete
}
