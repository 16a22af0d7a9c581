# Three hosts with MariaDB as Debian installs it, started at boot. Names and addresses are those of the world `postgres`.

. "$here/worlds/postgres/world.sh"
lab_layer=$lab_dir/layer-${lab_recipe%% *}-$(cksum <"$here/worlds/mariadb/prepare" | cut -d ' ' -f 1)

furnish() { # node root
  start_at_boot "$2" mariadb
}
