# shellcheck shell=sh disable=SC2154
# What an administrator has done to the hosts of each world on the system `el-9`. The firewall still has its default zone.

# furnish_system NODE ROOT: the addresses of a container's interface would otherwise be no business of NetworkManager.
furnish_system() {
  printf '%s\n' '[device-eth0]' match-device=interface-name:eth0 managed=1 keep-configuration=no >"$2/etc/NetworkManager/conf.d/lab.conf"
  (umask 077 && printf '%s\n' '[connection]' id=eth0 type=ethernet interface-name=eth0 '[ipv4]' method=manual "address1=$(address "$1")" \
    '[ipv6]' method=disabled >"$2/etc/NetworkManager/system-connections/eth0.nmconnection")
}

# admit_clients DATA
admit_clients() {
  printf '%s\n' "listen_addresses = '*'" 'wal_log_hints = on' >>"$1/postgresql.conf"
  echo 'host xcatdb xcatadm 10.0.0.0/8 trust' >>"$1/pg_hba.conf"
}

case ${lab_world##*/} in
  postgres)
    furnish() {
      start_at_boot "$2" postgresql
      if [ "$1" = db1 ]; then admit_clients "$2/var/lib/pgsql/data"; else find "$2/var/lib/pgsql/data" -mindepth 1 -delete; fi
    } ;;
  mariadb)
    furnish() {
      start_at_boot "$2" mariadb
      for alias in mysql mysqld; do ln -s /usr/lib/systemd/system/mariadb.service "$2/etc/systemd/system/$alias.service"; done
    } ;;
  valkey)
    furnish() {
      start_at_boot "$2" redis
      sed -i 's/^repl-diskless-sync-delay .*/repl-diskless-sync-delay 0/' "$2/etc/redis/redis.conf"
    } ;;
  xcat)
    furnish_run() {
      share_folders "$1/share" /var/lib/pgsql
      admit_clients "$1/share/var/lib/pgsql/data"
    }
    furnish() {
      link_to_share "$2" /var/lib/pgsql
      mv "$2/etc/systemd/system/ntpd.service" "$2/etc/systemd/system/chronyd.service"
    } ;;
esac
