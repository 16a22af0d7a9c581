#!/bin/sh
# The guests of tests/system/service_with_folders/drbd. Without an argument it is their init; else it is the service `store`.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
case ${1-} in
  start) setsid sh -c 'echo $$ >/run/store.pid; exec nc -ll -p 7000 -e /init serve' </dev/null >/dev/null 2>&1 & exit ;;
  stop) exec kill -KILL "-$(cat /run/store.pid)" ;;
  running) [ -s /run/store.pid ] && kill -0 "-$(cat /run/store.pid)" 2>/dev/null; exit ;;
  serve)
    # A number is acknowledged only after its fsync.
    while read -r number; do echo "$number" >>/data/writes && sync /data/writes && echo "$number" || exit; done
    exit ;;
esac

set -e
/usr/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
depmod
for module in virtio_pci virtio_blk virtio_net loop drbd; do modprobe "$module"; done
# The records of hawiz survive a power cut, as on a real node.
mount -t ext4 /dev/vdb /var/lib
mkdir -p /var/lib/drbd
ln -s /var/lib /etc/dropbear

# The kernel passes NODE and NUMBER from its command line. DRBD has a link of its own, which the test can cut.
hostname "${NODE:?}"
ip address add "192.0.2.${NUMBER:?}/24" dev eth0
ip address add "198.51.100.$NUMBER/24" dev eth1
for link in lo eth0 eth1; do ip link set "$link" up; done

# DRBD's default timeouts. The test decides whether the resource is up after a boot.
cat >/etc/drbd.conf <<END
global { usage-count no; }
resource r0 {
  device /dev/drbd0; disk /dev/vda; meta-disk internal;
  net { protocol C; }
  disk { c-plan-ahead 0; c-min-rate 0; resync-rate 20M; } # else a resync yields to the client for half a minute
  on a { address 198.51.100.1:7789; }
  on b { address 198.51.100.2:7789; }
}
END

dropbear -F -R -s 2>/dev/null &
wait
