# Three hosts with MySQL, BIND and OpenLDAP, none of which starts at boot. Names and addresses are those of the world `postgres`.
# HAWIZ_LAB_MYSQL chooses 8.0, 8.4 or 9. HAWIZ_MYSQL9 names the folder of the last one, which was made for the prefix /opt/mysql-9.

. "$here/worlds/postgres/world.sh"
lab_layer=$lab_dir/layer-${lab_recipe%% *}-$(cksum <"$here/worlds/replicated/prepare" | cut -d ' ' -f 1)

binds() { [ -z "${HAWIZ_MYSQL9-}" ] || echo "--bind-ro=$HAWIZ_MYSQL9:/opt/mysql-9"; }
furnish() { # node root
  printf '%s\n' '127.0.0.1 localhost' '10.5.106.11 db1' '10.5.106.12 db2' '10.5.106.13 db3' >"$2/etc/hosts"
  ln -s "mysql-${HAWIZ_LAB_MYSQL:-8.4}" "$2/opt/mysql"
  mkdir -p "$2/etc/mysql"
  { cat "$here/worlds/replicated/my.cnf"; echo "server_id = ${1#db}"; } >"$2/etc/mysql/my.cnf"
  cp "$here/worlds/replicated/mysql.service" "$2/usr/lib/systemd/system/"
}
