# Two xCAT management nodes with one shared folder, both standby, after a cluster was set up.
#
# The environment of the failover. Only the address, the database on the shared data and the
# management services (stub units, in `guest`) may be active on one node only.

lab_nodes='xcatmn1 xcatmn2'
lab_gateway=10.5.106.1/8

address() { # node
  case $1 in xcatmn1) echo 10.5.106.70/8 ;; xcatmn2) echo 10.5.106.5/8 ;; xcatmn3) echo 10.5.106.13/8 ;; esac
}
binds() { # run node
  echo "--bind=$1/share:/HA"
}
furnish_run() { share_folders "$1/share" /var/lib/postgresql; }
share_folders() { # share database-folder
  share=$1
  mkdir -p "$share/install" "$share/etc/xcat" "$share/root/.xcat" "$share/tftpboot" "$share/var/lib"
  cp -a "$lab_layer$2" "$share/var/lib/"
  echo 'Pg:dbname=xcatdb;host=10.5.106.7|xcatadm|secret' >"$share/etc/xcat/cfgloc"
}
furnish_xcat() { # root
  cp "$here/../scripts/xcat/stubs/xcat.sh" "$1/opt/xcat/lib/"
  mkdir -p "$1/opt/xcat/bin"
  for name in lsxcatd lsdef chdef mkdef rmdef nodeset makehosts makedns makedhcp makeconservercf makegocons; do
    ln -s ../lib/command "$1/opt/xcat/bin/$name"
  done
}
furnish() { link_to_share "$2" /var/lib/postgresql; }
link_to_share() { # root database-folder
  furnish_xcat "$1"
  # The world `document` has the web server.
  ln -s /dev/null "$1/etc/systemd/system/apache2.service"
  printf '%s\n' '127.0.0.1 localhost' '10.5.106.7 xcatmn1 xcatmn1.cluster.com' '10.5.106.70 mn70' '10.5.106.5 xcatmn2' >"$1/etc/hosts"
  printf 'search cluster.com\nnameserver 10.5.106.1' >"$1/etc/resolv.conf"
  mkdir -p "$1/HA"
  mv "$1$2" "$1$2.local"
  for path in /install /etc/xcat /root/.xcat /tftpboot "$2"; do
    ln -s "/HA$path" "$1$path"
  done
}
