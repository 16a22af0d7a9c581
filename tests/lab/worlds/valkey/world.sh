# Three hosts with Redis as Debian installs it, started at boot. `../mariadb/prepare` makes their root file system.

. "$here/worlds/mariadb/world.sh"

furnish() { # node root
  start_at_boot "$2" redis-server
  sed -i 's/^bind .*/bind * -::*/; s/^repl-diskless-sync-delay .*/repl-diskless-sync-delay 0/' "$2/etc/redis/redis.conf"
}
