# What a node says of itself, a word and its values a line, so that `hawiz init` can propose answers. Only looks; what cannot
# be found out is left out.
say() {
  printf '%s\n' "$*"
}
# With cgroup v1 the file has a line for each controller, and only that of systemd must name the unit.
unit_of() {
  sed -nE 's,^(0:|[0-9]+:name=systemd):.*/([^/]*)\.service(/.*)?$,\2,p' "$1/cgroup" 2>/dev/null | head -n 1
}
say host "$(uname -n)"
# A boot guard knows its node by the name in the first site file. The shared storage names the node that was active last.
sed -sn "s/^node='\(.*\)'\$/value node \1/p" /etc/hawiz/guard/* 2>/dev/null || :
sed -sn "s/^record='\(.*\)'\$/\1/p" /etc/hawiz/guard/* 2>/dev/null | head -n 1 | while read -r record; do
  timeout 5 sed -n 's/^node /value owner /p' "$record" 2>/dev/null || :
done
say uid "$(id -u)"
printf 'home\t%s\n' "${HOME-}"
# Two names with the same value are two shells on one system.
boot=
{ read -r boot </proc/sys/kernel/random/boot_id; } 2>/dev/null || :
say system "$boot-$(stat -c %d:%i / 2>/dev/null || :)"
ip -o addr show scope global 2>/dev/null | while read -r _ dev family address rest; do
  case $family-$rest in
  inet-*secondary*) say moved "$dev" "$address" ;;
  inet-*) say address "$dev" "$address" ;;
  esac
done
ip route show default 2>/dev/null | while read -r _ _ _ word dev _; do
  if [ "$word" = dev ]; then say route "$dev"; fi
done
systemctl list-units --type=service --state=running --plain --no-legend --no-pager 2>/dev/null |
  while read -r unit _; do say unit "${unit%.service}"; done
systemctl list-unit-files --plain --no-legend --no-pager 2>/dev/null |
  while read -r unit _; do say installed "${unit%.service}"; done
ip -o link show 2>/dev/null | while read -r _ dev _; do
  dev=${dev%:}
  say link "${dev%@*}"
done
ss -ltnpH 2>/dev/null | while read -r _ _ _ address _ users; do
  pid=${users#*pid=}
  unit=$(unit_of "/proc/${pid%%,*}")
  [ -z "$unit" ] || say port "$unit" "${address##*:}"
  case $address in 127.* | '[::1]'*) [ -z "$unit" ] || say trait local "$unit" yes ;; esac
done
# The clients of a database on this node.
ss -tnpH 'dst 127.0.0.1 or dst [::1]' 2>/dev/null | sed -nE 's/.*:(5432|3306) +users.*pid=([0-9]+).*/\2/p' | while read -r pid; do
  unit=$(unit_of "/proc/$pid")
  [ -z "$unit" ] || say trait client "$unit" yes
done | sort -u
# A unit needs another one if it is connected to a port of that on this node.
ss -ltnpH 2>/dev/null | sed -nE 's/^[^ ]+ +[^ ]+ +[^ ]+ +[^ ]*:([0-9]+) .*pid=([0-9]+).*/\1 \2/p' | sort -u | while read -r port pid; do
  server=$(unit_of "/proc/$pid")
  [ -n "$server" ] || continue
  ss -tnpH "dport = :$port" 2>/dev/null | awk '{ own = $4; other = $5; sub(/:[0-9]+$/, "", own); sub(/:[0-9]+$/, "", other) }
    (own == other || other ~ /^127[.]/) && sub(/.*pid=/, "") { print $0 + 0 }' | sort -u | while read -r pid; do
    unit=$(unit_of "/proc/$pid")
    [ -z "$unit" ] || say trait needs "$unit" "$server"
  done
done | sort -u
if [ -n "${SUDO_USER-}" ] && PATH=$PATH:/usr/sbin sshd -T 2>/dev/null | grep -qiE '^(permitrootlogin no$|allowusers |allowgroups )'; then
  say input service copy_user "$SUDO_USER"
fi
# data_below FOLDER: prints the folders with data in the tree of a program.
data_below() {
  find -H "$1" -mindepth 1 -maxdepth 3 -type d \( \( -name '*venv' -o -name node_modules -o -name vendor -o -name 'docs' -o -name '.*' \) -prune -o \
    \( -name media -o -name uploads -o -name data -o -name storage -o -name files \) -prune -printf '%u %g %p\n' \) 2>/dev/null | of_users
}
# Reads lines `USER GROUP PATH`, and prints the paths that belong to one of `users`.
of_users() {
  users=" $users" awk 'ENVIRON["users"] == " " || index(ENVIRON["users"], " " $1 " ") || index(ENVIRON["users"], " " $2 " ") {
    print substr($0, length($1 $2) + 3) }'
}
# recent_folders UNIT: prints the folders in which its users have written lately, outside the trees of its programs.
recent_folders() {
  trees=$(_sv_web_applications "$1" | cut -f 2; _sv_programs_of "$1" | sed -nE 's,^(/(var/www|var/lib|srv|opt)/[^/]+)/.*,\1,p')
  # shellcheck disable=SC2046
  _sv_recent_files "$trees" $(_sv_processes "$1") | sed 's,/[^/]*$,,' | sort -u | head -n 30 |
    while IFS= read -r folder; do _sv_top_folder "$folder" "$trees"; done | sort -u
}
# folders_of UNIT: prints where it may have its state.
folders_of() {
  users=$(_sv_users_of "$1" | tr '\n' ' ')
  _sv_web_applications "$1" | cut -f 2 | sort -u | while IFS= read -r folder; do
    case $folder in
    /usr/share/?* | /var/lib/?* | /var/cache/?*)
      folder=${folder#/*/*/}
      find "/var/lib/${folder%%/*}" -maxdepth 2 \( -name cache -o -name 'log*' -o -name 't*mp' \) -prune -o \
        -type d \( ! -user root -o -perm -g=w \) -prune -printf '%u %g %p\n' 2>/dev/null | of_users ;;
    *) data_below "$folder" ;;
    esac
  done
  {
    systemctl show -p User -p WorkingDirectory -p StateDirectory "$1" 2>/dev/null
    # A package has its state in one folder of /var/lib.
    # shellcheck disable=SC2046
    _sv_written_files $(_sv_processes "$1") | sed -E 's|/[^/]*$||; s|^(/var/lib/)(private/)?([^/]+).*|\1\3|; s/^/Written=/' | sort -u
    # shellcheck disable=SC2086
    _sv_sqlite_files $users | sed 's|/[^/]*$||; s/^/Written=/'
    recent_folders "$1" | sed 's/^/Written=/'
  } | while IFS='=' read -r key value; do
    case $key in
    User) value=$(getent passwd "$value" | cut -d : -f 6) ;;
    StateDirectory) value=${value:+/var/lib/${value%% *}} ;;
    esac
    case ${value#[-!]} in /var/www/?* | /var/lib/?* | /srv/?* | /opt/?* | /home/?* | /data* | /mnt/?* | /var/spool/?*) value=${value#[-!]} ;; *) continue ;; esac
    if _sv_program_in "$value" "$(_sv_programs_of "$1")" >/dev/null; then data_below "$value"; else say "${value%/}"; fi
  done
}
# say_folder UNIT FOLDER: with how it can be copied.
say_folder() {
  mount=$(findmnt -n -l -o TARGET -T "$2" 2>/dev/null | tail -n 1)
  if [ -z "$mount" ] || [ ! -d "$2" ]; then return 0; fi
  case $(findmnt -n -r -o FSTYPE,SOURCE -T "$2" | tail -n 1 | tr ' ' :):$(stat -c %i "$2") in
  *:/dev/drbd*) method=drbd ;;
  btrfs:*:256) if [ "$mount" = "$2" ]; then method=rsync; else method=btrfs; fi ;;
  zfs:* | fuse.zfs:*) if [ "$mount" = "$2" ]; then method=zfs; else method=rsync; fi ;;
  *) if _disk_is_shared "$2"; then method=shared; else method=rsync; fi ;;
  esac
  printf 'folder\t%s\t%s\t%s\t%s\n' "$1" "$2" "$method" "$mount"
}
findmnt -n -l -o TARGET 2>/dev/null | sed 's/^/trait\tmount\t-\t/'
grep -s -H -m 1 "^address='[0-9a-f]" /etc/hawiz/guard/* | sed "s,.*/\(.*\):address='\(.*\)',trait owner \2 \1,"
all_jobs=$(_sv_all_jobs 2>/dev/null) || :
systemctl list-units --type=service --state=running --plain --no-legend --no-pager 2>/dev/null | while read -r unit _; do
  unit=${unit%.service}
  case $unit in systemd-* | dbus* | *getty* | user@* | ssh | sshd | cron | crond) continue ;; esac
  if grep -qs '^ConditionPathExists=/run/hawiz-' "/etc/systemd/system/$unit.service.d"/*.conf; then say trait guarded "$unit" yes; fi
  systemctl show --value -p After "$unit" 2>/dev/null | tr ' ' '\n' | awk -v "unit=$unit" 'sub(/[.]service$/, "") { print "trait needs", unit, $0 }'
  folders=$(folders_of "$unit") || :
  say "$folders" | while IFS= read -r folder; do say_folder "$unit" "$folder"; done
  _sv_web_applications "$unit" | cut -f 1 | sed -n "s,^\(/[-_A-Za-z0-9]\+\)/\?$,trait page - \1,p"
  for job in $(say "$all_jobs" | _sv_jobs_of "$folders" "$unit"; say "$all_jobs" | _sv_jobs_of_packages "$unit"); do
    # These two have the jobs of the whole machine.
    case $job in /etc/crontab | /var/spool/*/root) ;; *) say trait job "$unit" "$job" ;; esac
  done
done
# The Compose projects that run. The port of a database or of SSH is seldom the one that clients use.
label=com.docker.compose.project.working_dir
{ ! systemctl -q is-active docker || _compose_docker ps --filter "label=$label" --format "{{.Label \"$label\"}}" || :; } 2>/dev/null | sort -u |
  while IFS= read -r project; do
    [ -d "$project" ] && description=$(_compose_describe "$project" 2>/dev/null) || continue
    printf 'trait\tproject\t-\t%s\n' "$project"
    printf 'trait\tproject_name\t%s\t%s\n' "$project" "$(say "$description" | awk -F '\t' '$1 == "project" { print $2; exit }')"
    ports=$(_compose_docker ps --filter "label=$label=$project" --format '{{.Ports}}' | tr -d ' ' | tr , '\n' |
      sed -nE '/^127[.]/d; s/.*:([0-9]+)->(22|3306|5432|6379|27017)\/tcp$/2 \1/p; s/.*:([0-9]+)->[0-9]+\/tcp$/1 \1/p' | sort -u -k 1,1 -k 2,2n | cut -d ' ' -f 2)
    # If it publishes no port for other hosts, its clients come through a web server of the node.
    [ -n "$ports" ] || ports=$(ss -ltnpH 'sport = :443 or sport = :80' 2>/dev/null | awk '!/"docker-proxy"/ && $4 !~ /^(127[.]|\[::1\])/ {
      sub(/.*:/, "", $4); print $4 }' | sort -u)
    for port in $ports; do printf 'port\t%s\t%s\n' "$project" "$port"; done
    folders=$(say "$description" | _compose_folders "$project" '')
    say "$folders" | while IFS= read -r folder; do say_folder "$project" "$folder"; done
    for job in $(say "$all_jobs" | _sv_jobs_of "$folders"); do
      case $job in /etc/crontab | /var/spool/*/root) ;; *) printf 'trait\tjob\t%s\t%s\n' "$project" "$job" ;; esac
    done
  done
# The servers for which hawiz has a playbook.
for process in /proc/[0-9]*; do
  { read -r program <"$process/comm"; } 2>/dev/null || continue
  case $program in
  postgres | postmaster) playbook=postgres ;;
  mariadbd) playbook=mariadb ;;
  mysqld) case $(readlink "$process/exe") in */mariadbd | */mariadbd\ *) playbook=mariadb ;; */mysqld | */mysqld\ *) playbook=mysql ;; *) continue ;; esac ;;
  valkey-server | redis-server) playbook=valkey ;;
  *) continue ;;
  esac
  # One in a container belongs to the service of that container.
  unit=$(sed -n 's|.*/\([^/]*\)\.service$|\1|p' "$process/cgroup" 2>/dev/null | head -n 1)
  # MariaDB 10.3 of RHEL 8 has only the name mysqld.
  case $unit in docker | containerd) continue ;; mariadb | mariadb@*) playbook=mariadb ;; esac
  if [ -n "$unit" ] || [ ! -d /run/systemd/system ]; then say server "$playbook" "${unit:--}"; fi
done | sort -u
awk '/^[a-z]/ { name = $1 == "backend" || $1 == "listen" ? $2 : "" }
  $1 == "server" && name != "" { print "value haproxy_backend", name; name = "" }' /etc/haproxy/haproxy.cfg 2>/dev/null || :
# A Pacemaker cluster: its name for this node, its nodes, and each group with its members.
if command -v crm_mon >/dev/null && { cluster_xml >/dev/null 2>&1 || systemctl -q is-active pacemaker 2>/dev/null; }; then
  say server pacemaker -
  timeout 10 crm_node --name 2>/dev/null </dev/null | sed 's/^/value cluster_name /'
  cluster_xml 2>/dev/null | tags node "type name" | sed -n 's/^member /value cluster_node /p'
  services=$(_pm_services 2>/dev/null) || :
  say "$services" | awk '$4 == "group" || $4 == "primitive" { print "trait cluster_member", $1, $2 }'
  # Where a group has a web server: its address, with each port of that server on this node.
  web='(httpd|apache2?|nginx|lighttpd|caddy)'
  for service in $(say "$services" | awk -v "web=:$web(@.*|[.]service)?\$" '$5 ~ web && !seen[$1]++ { print $1 }'); do
    address=$(_pm_addresses_of "$(say "$services" | sed -n "s/^$service //p")" 2>/dev/null | awk '$2 !~ /:/ { print $2; exit }')
    ss -ltnpH 2>/dev/null | awk -v "web=\"$web[^\"]*\"" -v "service=$service" -v "at=$address" '
      at != "" && $0 ~ web && $4 !~ /^(127[.]|\[::1\])/ { sub(/.*:/, "", $4); print "trait web", service, at ":" $4 }' | sort -u
  done
fi
# A management station of OS Management Hub, or a HAProxy that forwards to Oracle's ports.
if [ -e /opt/oracle/mgmt_agent/plugins/osmh/stateDir/station-setup.sh ] ||
  [ "$(ss -ltnpH 'sport = :16080 or sport = :17080 or sport = :17443' 2>/dev/null | grep -vc '"haproxy"')" -gt 1 ]; then
  say trait station - yes
  say server osmh -
elif grep -qsE '^[[:space:]]*server[[:space:]][^#]*:17(080|443)([[:space:]]|$)' /etc/haproxy/haproxy.cfg; then
  say server osmh -
fi
if command -v brestcloud-raft-configure >/dev/null; then say server brest -; fi
if [ -x /opt/xcat/bin/lsxcatd ]; then
  say server xcat -
  if [ -e /etc/xcat/cfgloc ]; then
    sed -n '1 { s/^Pg:.*/value db postgresql/p; s/^mysql:.*/value db mariadb/p; }' /etc/xcat/cfgloc 2>/dev/null
  elif [ -e /etc/xcat/site.sqlite ]; then
    say value db sqlite
  fi
  shared=$(readlink /etc/xcat | sed -n 's|^\(/..*\)/etc/xcat/*$|\1|p')
  for folder in /etc/xcat /install /root/.xcat /tftpboot /var/lib/pgsql /var/lib/postgresql /var/lib/mysql; do
    if [ -L "$folder" ] || ! mountpoint -q "$folder"; then continue; fi
    # Many sites have a local disk for /install.
    if [ -L /etc/xcat ] || ! mountpoint -q /etc/xcat; then continue; fi
    say input xcat mounts "$folder"
    [ "$folder" != /var/lib/postgresql ] || say input xcat db_dir "$folder"
    shared=/etc/xcat
  done
  [ -z "$shared" ] || say value shared "$shared"
  if ! mountpoint -q "${shared:=/HA}" && { [ -L /etc/xcat ] || findmnt -sn -o OPTIONS "$shared" | grep -qw noauto; }; then
    say input xcat shared_on active
  fi
  say input xcat own_lines /etc/xcat/own-lines
  master=$(timeout 10 /opt/xcat/bin/lsdef -t site -i master 2>/dev/null </dev/null | sed -n 's/^ *master=//p')
  networks=$(timeout 10 /opt/xcat/bin/lsdef -t network -l 2>/dev/null </dev/null) || :
  ip -o -4 addr show secondary | while read -r _ dev _ address _; do
    if [ "${address%/*}" = "$master" ]; then
      say value vip "$master"
    elif ip -o -4 addr show secondary | grep -qF " $master/" && say "$networks" | grep -qwF "${address%/*}"; then
      printf 'input\txcat\tmore_vips\t%s\n' "${address%/*} ${address#*/} $dev"
    fi
  done
  timeout 10 /opt/xcat/bin/lsdef -t site -i domain 2>/dev/null </dev/null | sed -n 's/^ *domain=\(..*\)/value domain \1/p'
fi
_manager_claims 2>/dev/null | sed 's/^/claim\t/'
if [ "$(timeout 5 mariadb --protocol=socket -NBe 'select @@wsrep_on' </dev/null 2>/dev/null)" = 1 ]; then
  printf 'claim\tsure\tserver\tmysql\t-\t%s\n' "MariaDB belongs to a Galera cluster (wsrep_on), in which each node takes writes. It needs no failover"
fi
# The user as whom a standby replicates from this node. The title of PostgreSQL's process has it.
for user in $(cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' '\n' | sed -n 's/^postgres: .*walsender \([^ ]*\) [^ ]*([0-9]*) streaming .*/\1/p'); do
  say input postgres repl_user "$user"
done
for user in $(timeout 5 mariadb --protocol=socket -NBe "select user from information_schema.processlist
  where command = 'Binlog Dump'" </dev/null 2>/dev/null); do
  say input mariadb repl_user "$user"
done
:
