# The checks of `setup`. Each one that refuses names the cause and the remedy.

# xcat_certified [ROOT]: the short name that xCAT's certificate is made out to
xcat_certified() { awk '/Subject:/ { sub(/.*CN *= */, ""); sub(/[.,\/ ].*/, ""); print; exit }' "${1-}/etc/xcat/cert/server-cert.pem" 2>/dev/null; }

# inputs_fit: what a node's own disk or a label would make true by mistake
inputs_fit() {
  if [ "$shared" = / ]; then
    echo "shared = \"/\" is this node's own disk. Set it to the mount point of the shared file system, such as /HA" >&2
    return 1
  fi
  case $nic in
    *:*) echo "nic = \"$nic\" is a label, not an interface. Write nic = \"${nic%%:*}\" and label = \"$nic\"" >&2; return 1 ;;
  esac
}

# _xcat_no_mounts_below: fails if something is mounted inside a directory that is to be moved.
_xcat_no_mounts_below() {
  folder=/etc/xcat
  if [ "$db" != sqlite ]; then folder=$(xcat_db_dir); fi
  for d in $dirs "$folder"; do
    if echo "$mounts" | grep -qxF -e "$d" || xcat_linked "$d"; then continue; fi
    inside=$(awk -v top="$d/" 'index($2, top) == 1 { print $2; exit }' /proc/mounts)
    if [ -n "$inside" ]; then
      echo "$inside is a mount point, and $d is to be moved. Unmount it, and mount it again on each node after the setup" >&2
      exit 1
    fi
  done
}

# _xcat_engine_fits: fails if xCAT is set to another database than the site file names.
_xcat_engine_fits() {
  file=$(xcat_root /etc/xcat)/etc/xcat/cfgloc
  engine=$(engine_of "$file")
  if [ "$engine" = "$db" ]; then echo "$file is set to $engine"; exit 0; fi
  case $db in postgresql) switch="pgsqlsetup -i" ;; mariadb) switch="mysqlsetup -i" ;; *) switch="see xCAT's documentation" ;; esac
  echo "$file is set to $engine, but the site file has db = \"$db\". Switch xCAT ($switch; verify with lsxcatd -d), or change the site file" >&2
  exit 1
}

# _xcat_db_folders: prints the directory of the database and that of its configuration. Fails if this node cannot use them.
_xcat_db_folders() {
  folder=$(xcat_db_dir) conf=$db_conf
  if echo "$mounts" | grep -qxF -e "$folder"; then
    if [ "$folder" != "$db_dir" ]; then echo "$folder is one of the mounts. Write db_dir = \"$folder\" into the site file" >&2; exit 1; fi
    if on_mount "$folder" >/dev/null 2>&1 && has_files "$folder"; then xcat_db_fits; fi
  else
    if [ ! -L "$folder" ] && [ -d "$folder" ] && [ "$(stat -c %d "$folder")" != "$(stat -c %d "$folder/..")" ]; then
      echo "$folder is a mount point and cannot become a link. If it is shared storage, name it in mounts = [...]" >&2
      exit 1
    fi
    xcat_db_fits "$(xcat_root "$folder")"
  fi
  if [ "$db" = postgresql ]; then
    both=$(xcat_pg_folders)
    conf=${conf:-${both#* }}
    case $conf/ in "$folder"/*) file=$(xcat_root "$folder")$conf/pg_hba.conf ;; *) file=$conf/pg_hba.conf ;; esac
    if [ ! -f "$file" ] && ! echo "$mounts" | grep -qxF -e "$folder"; then
      echo "there is no $file. Name its folder in the site file: db_conf = \"...\"" >&2
      exit 1
    fi
  fi
  echo "$folder ${conf:-none}"
}

# _xcat_can_copy: fails if rsync is missing, or if the share is too small or does not belong to root.
_xcat_can_copy() {
  need=0 folder=/etc/xcat
  if [ "$db" != sqlite ]; then folder=$(xcat_db_dir); fi
  for d in $(printf '%s\n%s\n' "$dirs" "$folder" | sort -u); do
    if echo "$mounts" | grep -qxF -e "$d" || xcat_copied "$d"; then continue; fi
    command -v rsync >/dev/null || { echo "there is no rsync on $node. $(_node_how_to_install rsync)" >&2; exit 1; }
    if [ "$(stat -L -c %u "$shared")" != 0 ]; then
      echo "$shared does not belong to root, so the copies may not keep their owners. Export it with no_root_squash; chown root $shared" >&2
      exit 1
    fi
    need=$((need + $(du -sk "$d/" | cut -f 1)))
    if [ -d "$shared$d.hawiz-part" ]; then need=$((need - $(du -sk "$shared$d.hawiz-part" | cut -f 1))); fi
  done
  free=$(_host_free "$shared")
  [ "$need" -le "$free" ] || { echo "the data needs $((need / 1024)) MiB, and $shared has $((free / 1024)) MiB free" >&2; exit 1; }
}

# _xcat_permanent_address: prints this node's own address, then that and the virtual IP as pg_hba.conf writes them.
# shellcheck disable=SC2086
_xcat_permanent_address() {
  case $vip in *:*) bits=128 ;; *) bits=32 ;; esac
  found=$(xcat_own_address)
  own=${found% *}
  if [ -z "$own" ]; then
    echo "$nic has no address besides $vip. Write one into the interface's file (ifcfg-$nic: BOOTPROTO=static, IPADDR=..., NETMASK=..., ONBOOT=yes)," \
      "log in through it and restart the network. Verify with \`ip addr show $nic\`" >&2
    exit 1
  fi
  if [ "$prefix" -lt "${found#* }" ]; then
    echo "prefix = $prefix would route a larger network to $nic than $own/${found#* } does. Write prefix = ${found#* } into the site file" >&2
    exit 1
  fi
  files=$(boot_files)
  if [ -n "$files" ] && ! grep -rqwF -e "$own" $files; then
    echo "note: $own is in none of the files that this node reads at boot, as ifcfg-$nic (IPADDR=$own, ONBOOT=yes)." \
      "Unless something else assigns it, the node is unreachable after a reboot" >&2
  fi
  echo "$own $own/$bits $vip/$bits"
}

# _xcat_name_is_free NAME: fails if /etc/hosts gives the name of the certificate to another address than the virtual IP.
_xcat_name_is_free() {
  name=$1
  other=$(awk -v name="$name" -v moving="$vip" '{ l = $0; sub(/#.*/, "") } $1 != moving && ($1 ~ /:/) == (moving ~ /:/) {
    for (i = 2; i <= NF; i++) if (tolower($i) == tolower(name)) { print l; exit } }' /etc/hosts)
  if [ -n "$other" ]; then
    echo "the certificate is issued to $name, so $vip gets that name, but /etc/hosts has \"$other\". Rename that host (as $name-own)." \
      "If the cluster's data is on another node, set up that node first" >&2
    exit 1
  fi
}

# _xcat_certificate_names: prints the short and the long name that the virtual IP gets from xCAT's certificate.
_xcat_certificate_names() {
  root=$(xcat_root /etc/xcat)
  name=$(xcat_certified "$root") || name=
  # Storage that is mounted later may have another certificate.
  if [ -n "$hostname" ] && echo "$mounts" | grep -qx /etc/xcat && ! on_mount /etc/xcat >/dev/null 2>&1; then name=$hostname; fi
  if [ -z "$name" ]; then echo "$root/etc/xcat/cert/server-cert.pem is missing or has no host name. Create it with xcatconfig -c" >&2; exit 1; fi
  if [ "${hostname:-$name}" != "$name" ]; then
    echo "the certificate is issued to $name, not $hostname. Remove hostname from the site file, or write hostname = \"$name\"" >&2
    exit 1
  fi
  long=$domain
  if [ "$domain" = cluster.com ]; then
    if [ -z "$root" ] && runs xcatd && site=$(lsdef -t site -i domain 2>/dev/null); then long=$(echo "$site" | sed -n 's/^ *domain=//p')
    else long=$(sed -n 's/^domain //p' "$root/etc/xcat/hawiz-tables" 2>/dev/null) || long=; fi
    long=${long:-$(names_of "$vip" | sed -n "s/^$name\.//p" | head -n 1)}
  fi
  echo "$name $name.${long:-$domain}"
}

# _xcat_db_host_fits: fails if cfgloc names this node itself, or if MariaDB admits neither xCAT nor root.
_xcat_db_host_fits() {
  file=$(xcat_root /etc/xcat)/etc/xcat/cfgloc cfg_host=
  xcat_db_read "$file"
  if [ "$cfg_host" = "$own_address" ] || { [ "$cfg_host" != "$xcat_name" ] && names_of "$own_address" | grep -qxF -e "$cfg_host"; }; then
    echo "$file names $cfg_host, this node itself, so no other node could take over. If the cluster's data is on another node, set up" \
      "that node first. Otherwise write host=$vip there" >&2
    exit 1
  fi
  if [ "$db" = mariadb ] && [ "$file" = /etc/xcat/cfgloc ] && runs mariadb && ! xcat_mysql -u root -e 'select 1' >/dev/null 2>&1; then
    todo="GRANT ALL ON xcatdb.* TO 'xcatadmin'@'ADDRESS' IDENTIFIED BY '(as in $file)'"
    xcat_db_admits || { echo "MariaDB admits neither xCAT nor root. Run for the own address of each node: $todo" >&2; exit 1; }
    echo "note: root cannot log in to MariaDB, so hawiz cannot admit other nodes. Run for the own address of each: $todo" >&2
  fi
}

# _xcat_standby_name: prints the host name of this node as a standby; `none` if it has only that of the virtual IP.
_xcat_standby_name() {
  n=$(self_name)
  case $n in "$xcat_name" | "$xcat_long_name") echo none ;; *) echo "$n" ;; esac
  n=$(boots_as)
  case $n in
    "$xcat_name" | "$xcat_long_name")
      echo "note: this node boots with the name of $vip. \`hostnamectl set-hostname NAME\` gives it one of its own" >&2 ;;
  esac
}

# _xcat_trusts_name: whether the policy table has the name of the virtual IP.
_xcat_trusts_name() {
  names=$(lsdef -t policy -i name)
  printf '%s\n' "$names" | awk -v want="name=$xcat_name" '{ sub(/^ +/, "") } $0 == want { ok = 1 } END { exit !ok }'
}

# _xcat_note_kept: names what stays after `uninstall`.
_xcat_note_kept() {
  _files_note_former
  echo "warning: xCAT still needs the changes in /etc/hosts, /etc/resolv.conf, /root/.ssh and /etc/systemd/system, and what its own commands" \
    "have written for DNS (in /var/named or /var/cache/bind), DHCP and the consoles. Keep them" >&2
  kept=$(find /etc /root -xdev -name '?*.hawiz-*' -prune 2>/dev/null | sed 's/[.]hawiz-.*/.hawiz-*/' | sort -u | paste -s -d ' ' -)
  [ -z "$kept" ] || echo "warning: $node keeps backups of changed files as $kept. Delete them when you no longer need them" >&2
}

# _xcat_other_owner: whether the shared storage names another node as the active one. Sets owner.
_xcat_other_owner() {
  owner=$(sed -n 's/^node //p' "$shared/.hawiz/owner" 2>/dev/null) || owner=
  [ "${owner:-$node}" != "$node" ]
}

# _xcat_joins: whether this node can be set up while another one serves. A boot in between must start nothing on the shared data.
_xcat_joins() {
  _xcat_other_owner || return 1
  # shellcheck disable=SC2086 # Names of units.
  installed=$(xcat_installed $units "$db") && xcat_none xcat_others_at_boot >/dev/null || return 1
  for unit in $installed; do
    case $(systemctl is-enabled "$unit" 2>/dev/null) in disabled | masked* | static | indirect | alias) ;; *) return 1 ;; esac
  done
  ! runs xcatd && ! runs "$db"
}

# _xcat_can_join: fails if another node serves, and this one still has the services of its installation.
_xcat_can_join() {
  if _xcat_joins || ! _xcat_other_owner || ! ping -c 1 -W 1 "$vip" >/dev/null 2>&1; then return 0; fi
  echo "$owner is active. To add $node without an outage, first stop its own services: hawiz deactivate --on $node" >&2
  return 1
}

# _xcat_is_linked: fails if another node is active, and this one would take over with directories of its own.
_xcat_is_linked() {
  _xcat_other_owner || return 0
  for dir in $dirs; do
    if _xcat_is_own_mount "$dir" || _xcat_leads_to_share "$dir"; then continue; fi
    echo "$node is not set up: $dir is not linked to $shared$dir"
    return 1
  done
}

# _xcat_name_temporary_settings: warns of what the active node loses at its next boot, once hawiz is removed.
_xcat_name_temporary_settings() {
  mount=
  [ "$shared_on" = all ] || mount=", and mount $shared at boot"
  echo "warning: $node has $vip/$prefix and its host name only until its next boot. Configure both there$mount" >&2
  printf '%s\n' "$more_vips" | while read -r more width link; do
    [ -z "$more" ] || echo "warning: $node has $more/$width only until its next boot. Configure it on $link" >&2
  done
}

# _node_needed_programs: see node/packages.sh.
_node_needed_programs() { echo rsync; }

# _node_ports: see node/firewall.sh. xcatd listens at the first two, and compute nodes need HTTP, DNS, DHCP and TFTP.
_node_ports() { echo 3001:clients 3002:clients 80:clients 53:udp 67:udp 69:udp; }
