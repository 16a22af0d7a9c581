# shellcheck shell=sh
# What xCAT's document begins with, on Ubuntu: a management node on its own disks, another one where xCAT was just installed, and an
# empty share. The stand-ins are those of the world `xcat`. The files are as xcatconfig and pgsqlsetup of xCAT 2.18.2 leave them.

# shellcheck disable=SC1091,SC2154
. "$here/worlds/xcat/world.sh"

furnish_run() { # run
  mkdir -p "$1/share"
}
furnish() { # node root
  cp -R "$here/worlds/xcat/guest/." "$2/"
  furnish_xcat "$2"
  units=$2/etc/systemd/system
  for name in isc-dhcp-server kea-dhcp4-server kea-dhcp-ddns-server; do cp "$units/dhcpd.service" "$units/$name.service"; done
  mv "$units/ntpd.service" "$units/chrony.service"
  rm "$units/dhcpd.service"
  own=$(address "$1")
  mkdir -p "$2/HA" "$2/install/postscripts/_ssh" "$2/root/.xcat" "$2/root/.ssh" "$2/tftpboot" "$2/etc/network/interfaces.d" "$2/etc/xcat/cert"
  echo "made on $1" | tee "$2/install/postscripts/syslog" "$2/root/.xcat/client-cred.pem" >"$2/tftpboot/pxelinux.0"
  printf 'Certificate:\n        Subject: CN=%s\n' "$1" >"$2/etc/xcat/cert/server-cert.pem"
  # Each installation makes a key for root, and hands it to the nodes that it installs.
  echo "private key of $1" >"$2/root/.ssh/id_rsa"
  echo "ssh-rsa AAAA$1 root@$1" | tee "$2/root/.ssh/id_rsa.pub" >"$2/install/postscripts/_ssh/authorized_keys"
  printf 'auto eth0\niface eth0 inet static\n  address %s\n' "$own" >"$2/etc/network/interfaces.d/eth0"
  printf 'search cluster.com\nnameserver 10.5.106.1' >"$2/etc/resolv.conf"
  printf '%s\n' '127.0.0.1 localhost' '10.5.106.70 mn70' '10.5.106.5 xcatmn2' >"$2/etc/hosts"
  case $1 in
    xcatmn1) own=10.5.106.7 && echo '10.5.106.7 xcatmn1.cluster.com xcatmn1' >>"$2/etc/hosts" ;;
    xcatmn2) echo sqlite >"$2/etc/xcat/site.sqlite" ;;
  esac
  # The database admits only the address of the day of the installation: on the first node the one that is to move.
  echo "Pg:dbname=xcatdb;host=${own%/*}|xcatadm|secret" >"$2/etc/xcat/cfgloc"
  sed -i "s|^host xcatdb xcatadm .*|host    all          all        ${own%/*}/32      md5|" "$2/etc/postgresql/15/main/pg_hba.conf"
}
